/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_random.c: a leader and a follower against a database that is not replicated.
 *
 * The same random changes go to the leader and to the reference. In between the follower applies a
 * part of the log, crashes, gets a snapshot or becomes the leader.
 */
#include <sdb/load.h>
#include <sdb/text.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "tests/index/replication/replication_fixture.h"

enum { KEYSPACES = 4, KEYS = 300, VALUE_MAX = 6000 };

static struct group g;
static struct io *reference_io;
static sdb_db *reference;
static uint64_t seed;

static unsigned below(uint64_t *state, unsigned limit)
{
    return (unsigned)random_below(state, limit);
}

static void set_up(void)
{
    const sdb_options options = kv_options(4096);

    group_open(&g);
    reference_io = kv_disk(9);
    reference = kv_open(reference_io, &options);
    sdb__db_set_clock(reference, kv_tell_time);
}

static void tear_down(void)
{
    OK(sdb_close(reference));
    sdb__io_free(reference_io);
    group_close(&g);
}

static void disturb(void)
{
    struct member *m = g.follower;
    const unsigned choice = below(&seed, 40);
    const unsigned lag = (unsigned)(g.last_index - m->fed);

    if (choice < 20) member_apply_to(m, m->fed + below(&seed, lag + 1));
    if (choice == 20) member_crash(m, random_next(&seed));
    if (choice == 21 || choice == 22) {
        member_apply(g.leader);
        member_install(m, g.leader);
    }
    if (choice >= 23 && choice < 27) group_switch(&g);
    if (choice >= 36) group_use_pieces(&g, choice % 2 ? 0 : KIB / 2);
}

/* ---- keys --------------------------------------------------------------------------------- */

static sdb_slice random_key(uint64_t *state, char room[8])
{
    return (sdb_slice){room, (size_t)snprintf(room, 8, "%03u", below(state, KEYS))};
}

static sdb_slice random_value(uint64_t *state)
{
    static uint8_t value[VALUE_MAX];
    const size_t size = below(state, 20) ? below(state, 100) : below(state, VALUE_MAX);

    kv_fill(value, size, random_next(state));
    return (sdb_slice){value, size};
}

static sdb_keyspace *random_keyspace(uint64_t *state, sdb_db *db)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    const unsigned number = below(state, KEYSPACES);
    const char name[] = {'k', (char)('0' + number), '\0'};
    sdb_keyspace *keyspace;

    options.engine = number % 2 ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE;
    options.compression = below(state, 2) ? SDB_COMPRESSION_LZ4 : SDB_COMPRESSION_NONE;
    options.ttl_ms = below(state, 4) ? 0 : 500;
    if (sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace) != SDB_OK)
        MUST(sdb_keyspace_make(db, name, &options, &keyspace));
    return keyspace;
}

static void change_key(uint64_t *state, sdb_txn *txn, sdb_keyspace *keyspace)
{
    char room[8];
    const sdb_slice key = random_key(state, room);
    const sdb_range range = {.prefix = {room, 2}};
    const unsigned choice = below(state, 50);

    if (choice < 25)
        MUST(sdb_put(txn, keyspace, key, random_value(state)));
    else if (choice < 32)
        MUST(sdb_put_expiring(txn, keyspace, key, random_value(state),
                              kv_clock_ms + below(state, 300)));
    else if (choice < 40)
        MUST(sdb_merge(txn, keyspace, SDB_MERGE_APPEND, key, TEXT("+")));
    else if (choice < 49)
        MUST(sdb_del(txn, keyspace, key));
    else
        MUST(sdb_del_range(txn, keyspace, &range));
}

/* A former leader that is given a snapshot cannot tell that it contains its pending commits. */
static void check_outcome(void *context, sdb_status status)
{
    (void)context;
    if (status != SDB_IN_DOUBT) MUST(status);
}

/* Returns SDB_CONFLICT if it depends on a pending commit. */
static sdb_status commit_batch(uint64_t state, sdb_db *db)
{
    sdb_keyspace *first = random_keyspace(&state, db), *second = random_keyspace(&state, db);
    const unsigned count = below(&state, 15) ? 1 + below(&state, 5) : 400;
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);
    sdb_status status;

    for (unsigned i = 0; i < count; i++) change_key(&state, txn, below(&state, 2) ? first : second);
    if (below(&state, 4) == 0) return sdb_txn_commit(txn);
    status = sdb_txn_commit_async(txn, check_outcome, NULL);
    return status == SDB_END ? SDB_OK : status;
}

static void load(uint64_t *state, sdb_keyspace *keyspace)
{
    sdb_load *loading;
    char key[8];

    MUST(sdb_load_begin(keyspace, &loading));
    for (unsigned i = below(state, KEYS); i < KEYS; i += 1 + below(state, 9)) {
        (void)snprintf(key, sizeof key, "%03u", i);
        MUST(sdb_load_put(loading, kv_slice(key), random_value(state)));
    }
    MUST(sdb_load_commit(loading));
}

static void change_keys(uint64_t state, sdb_db *db)
{
    const unsigned choice = below(&state, 40);
    sdb_keyspace *keyspace = choice < 5 ? random_keyspace(&state, db) : NULL;
    const bool is_lsm = keyspace && keyspace->lsm;

    if (choice == 0) MUST(sdb_keyspace_drop(keyspace));
    if (choice == 1) MUST(sdb_keyspace_set_ttl(keyspace, below(&state, 2) ? 0 : 400));
    if (choice == 2 && is_lsm) MUST(sdb_keyspace_set_engine(keyspace, SDB_ENGINE_LSM_TIERED));
    if (choice == 3 && is_lsm) load(&state, keyspace);
    if (choice == 4) MUST(sdb_compact(keyspace, 0, NULL, NULL));
    if (choice == 5) MUST(sdb_expire(db, 0, NULL));
    if (choice > 5 && commit_batch(state, db) != SDB_OK) {
        MUST(sdb_replication_wait(sdb_replication_of(db)));
        MUST(commit_batch(state, db));
    }
}

/* A pending commit delays expiry on its leader. The reference has none, so that is turned off. */
static void advance_clocks(unsigned ms)
{
    kv_clock_ms += ms;
    for (unsigned i = 0; i < MEMBERS; i++)
        sdb__expiry_follow(&g.members[i].db->expiry, kv_clock_ms);
}

START_TEST(keys_replicate)
{
    const unsigned steps = suite_counts(150, 400, 20000);

    seed = suite_seed("keys_replicate", 1);
    for (unsigned step = 1; step <= steps; step++) {
        const uint64_t state = random_next(&seed);
        uint64_t wanted;

        advance_clocks(below(&seed, 20));
        change_keys(state, g.leader->db);
        change_keys(state, reference);
        disturb();
        if (step % 25) continue;
        wanted = content_digest(reference);
        for (unsigned i = 0; i < MEMBERS; i++) {
            member_apply(&g.members[i]);
            ck_assert_msg(content_digest(g.members[i].db) == wanted, "step %u, member %u", step, i);
        }
    }
}
END_TEST

/* ---- SQL and the data models -------------------------------------------------------------- */

/* Each @ is replaced by one random number. */
static const struct workload {
    const char *table, *create, *changes[3], *query;
} workloads[] = {
    {"t", "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, a, b); CREATE INDEX ta ON t(a)",
     {"INSERT INTO t(a, b) SELECT value % 7, zeroblob(@) FROM generate_series(1, @)",
      "DELETE FROM t WHERE a = @ % 7; UPDATE t SET a = a + 1 WHERE id % 9 = @ % 9",
      "DROP INDEX ta; CREATE INDEX ta ON t(a, id); VACUUM"},
     "SELECT count(*), sum(a), sum(length(b)) FROM t WHERE a > 1"},
    {"n", "CREATE TABLE n(body); CREATE INDEX n_text ON n USING fulltext(body)",
     {"INSERT INTO n VALUES ('tea w@ x' || (@ % 3))", "DELETE FROM n WHERE n MATCH 'w@'",
      "UPDATE n SET body = 'cake x1' WHERE n MATCH 'w@'"},
     "SELECT count(*), sum(length(body)) FROM n WHERE n MATCH 'tea OR x1'"},
    {"p", "CREATE TABLE p(x, y); CREATE INDEX p_at ON p USING spatial(ST_Point(x, y))",
     {"INSERT INTO p SELECT value, @ FROM generate_series(1, 30)", "DELETE FROM p WHERE y = @",
      "UPDATE p SET x = x + 1 WHERE y = @"},
     "SELECT count(*), sum(x) FROM p WHERE ST_Intersects(ST_Point(x, y), "
     "ST_MakeEnvelope(3, 3, 20, 30))"},
    {"c", "CREATE TABLE c(a INTEGER, b TEXT) ENGINE = COLUMN",
     {"INSERT INTO c SELECT value, 'v@' FROM generate_series(1, @ * 5)",
      "DELETE FROM c WHERE a = @", "UPDATE c SET b = 'u' WHERE a = @"},
     "SELECT count(*), sum(a), count(DISTINCT b), count(DISTINCT rowid) FROM c"},
    {"s", "CREATE TABLE s(at TIMESTAMP, host TEXT, v INTEGER) ENGINE = SERIES(duplicates = last)",
     {"INSERT INTO s SELECT datetime(@ * 50 + value, 'unixepoch'), 'h' || (@ % 5), @ "
      "FROM generate_series(1, 60)",
      "INSERT INTO s VALUES (datetime(@, 'unixepoch'), 'new@', 1)",
      "DELETE FROM s WHERE host = 'h' || (@ % 9)"},
     "SELECT count(*), sum(v), count(DISTINCT host) FROM s"},
    {"d", "CREATE VIRTUAL TABLE d USING collection",
     {"INSERT INTO d(doc) VALUES ('{\"n\": @}')", "DELETE FROM d WHERE doc ->> 'n' = @",
      "INSERT INTO d(doc) VALUES ('{\"n\": 1, \"tags\": [@]}')"},
     "SELECT count(*), sum(doc ->> 'n') FROM d"},
    {"graph", "CREATE VIRTUAL TABLE graph USING graph",
     {"SELECT * FROM cypher('CREATE (:L@ {v: @})-[:R@]->(:M {v: 1})')",
      "SELECT * FROM cypher('MATCH (a:L@) DETACH DELETE a')",
      "SELECT * FROM cypher('MATCH (a:L@) CREATE (a)-[:SELF]->(a)')"},
     "SELECT cypher('MATCH (a)-[r]->(b) RETURN count(*), sum(a.v), count(DISTINCT type(r))'), "
     "(SELECT count(*) FROM graph_nodes a JOIN graph_nodes b ON b.id = a.id)"},
};
enum { WORKLOADS = sizeof workloads / sizeof *workloads };

static void run_on_both(sdb_sql *plain, const char *pattern, unsigned number)
{
    char text[512], wanted[512];
    size_t size = 0;

    for (const char *c = pattern; *c; c++)
        size += (size_t)(*c == '@' ? snprintf(text + size, sizeof text - size, "%u", number)
                                   : snprintf(text + size, sizeof text - size, "%c", *c));
    (void)snprintf(wanted, sizeof wanted, "%s", sql_rows(plain, text));
    ck_assert_msg(!strstr(wanted, "SDB_"), "%s: %s", text, wanted);
    ck_assert_str_eq(sql_rows(g.leader->sql, text), wanted);
}

static void compare_queries(sdb_sql *plain, const struct workload *w)
{
    char wanted[512];

    member_apply(g.follower);
    run_on_both(plain, w->query, 0);
    (void)snprintf(wanted, sizeof wanted, "%s", sql_rows(plain, w->query));
    ck_assert_str_eq(sql_rows(g.follower->sql, w->query), wanted);
}

/* The pending document needs the id counter, which the change of role has made stale. */
START_TEST(a_failure_to_seed_ids_after_a_change_of_role_is_an_error)
{
    struct member *former = g.leader;
    uint64_t savepoint;
    sdb_text *text;
    sdb_txn *txn;

    OK(sdb_text_create(former->db, "text", NULL, &text));
    OK(sdb_txn_begin(former->db, SDB_TXN_WRITE, &txn));
    OK(sdb_text_add(txn, text, 1, &(sdb_slice){"word", 4}, 1));
    sdb_replication_follow(former->replication, NULL);
    IS(sdb__db_kill(former->db, FAIL(SDB_IO, "a write has failed")), SDB_IO);
    ck_assert_int_lt(sdb_savepoint_set(txn, &savepoint), SDB_OK);
    sdb_txn_abort(txn);
    sdb_text_close(text);
    member_crash(former, 1);
}
END_TEST

START_TEST(sql_and_models_replicate)
{
    const unsigned steps = suite_counts(100, 300, 6000);
    char text[256];
    sdb_sql *plain;

    seed = suite_seed("sql_and_models_replicate", 1);
    OK(sdb_sql_open(reference, NULL, &plain));
    for (unsigned i = 0; i < WORKLOADS; i++) run_on_both(plain, workloads[i].create, 0);
    for (unsigned step = 0; step < steps; step++) {
        const struct workload *w = &workloads[below(&seed, WORKLOADS)];
        const unsigned choice = below(&seed, 30), number = 1 + below(&seed, 40);

        if (choice == 0) {
            (void)snprintf(text, sizeof text, "DROP TABLE %s; %s", w->table, w->create);
            run_on_both(plain, text, 0);
        } else if (choice < 4) { /* caches see data whose ids another leader will use again */
            run_on_both(plain, "BEGIN", 0);
            run_on_both(plain, w->changes[0], number);
            run_on_both(plain, w->query, 0);
            run_on_both(plain, "ROLLBACK", 0);
        } else {
            run_on_both(plain, w->changes[choice < 20 ? 0 : 1 + choice % 2], number);
        }
        if (below(&seed, 2)) compare_queries(plain, w);
        disturb();
    }
    for (unsigned i = 0; i < WORKLOADS; i++) compare_queries(plain, &workloads[i]);
    ck_assert_uint_eq(content_digest(g.follower->db), content_digest(g.leader->db));
    ck_assert_str_eq(sql_rows(g.follower->sql, "PRAGMA integrity_check"), "ok");
    sdb_sql_close(plain);
}
END_TEST

TCase *random_cases(void)
{
    TCase *cases = tcase_create("random");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_set_timeout(cases, suite_count(60, 600));
    tcase_add_test(cases, keys_replicate);
    tcase_add_test(cases, sql_and_models_replicate);
    tcase_add_test(cases, a_failure_to_seed_ids_after_a_change_of_role_is_an_error);
    return cases;
}
