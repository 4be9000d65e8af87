/* SPDX-License-Identifier: Apache-2.0 */
/* test_replication.c: pending commits, their outcomes, roles, and the protection of the file. */
#include <sdb/txn.h>
#include <sdb/changes.h>
#include <sdb/locking.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/model/model.h"
#include "tests/index/replication/replication_fixture.h"

static struct group g;
static sdb_keyspace *data;

static void set_up(void)
{
    group_open(&g);
    data = kv_keyspace(g.leader->db, "data");
}

static void tear_down(void)
{
    group_close(&g);
}

struct outcome {
    unsigned calls;
    sdb_status status;
    char message[256];
};

static void note_outcome(void *context, sdb_status status)
{
    struct outcome *outcome = context;

    outcome->calls++;
    outcome->status = status;
    (void)snprintf(outcome->message, sizeof outcome->message, "%s", status ? sdb_errmsg() : "");
}

static sdb_txn *writing(unsigned flags, const char *key, const char *value)
{
    sdb_txn *txn = kv_begin(g.leader->db, flags);

    OK(sdb_put(txn, data, kv_slice(key), kv_slice(value)));
    return txn;
}

static void put_pending(const char *key, const char *value, struct outcome *outcome)
{
    *outcome = (struct outcome){0};
    IS(sdb_txn_commit_async(writing(SDB_TXN_WRITE, key, value), note_outcome, outcome), SDB_END);
}

START_TEST(dropped_tables_leave_no_handles)
{
    for (int i = 0; i < 20; i++)
        OK(sdb_sql_exec(g.leader->sql, "CREATE TABLE t(a UNIQUE) ENGINE = LSM;"
                        "INSERT INTO t VALUES(1); DROP TABLE t", NULL, NULL));
    member_apply(g.follower);
    OK(sdb_checkpoint(g.follower->db));
    OK(sdb_checkpoint(g.follower->db));
    ck_assert_uint_eq(g.follower->db->retired.waiting, 0);
    ck_assert_uint_eq(g.follower->db->retired.handle_count, 0);
    ck_assert_uint_le(g.follower->db->keyspace_count, 5);
    ck_assert_uint_eq(content_digest(g.follower->db), content_digest(g.leader->db));
}
END_TEST

START_TEST(nothing_is_visible_before_it_is_applied)
{
    struct outcome first, second, all = {0};

    put_pending("a", "1", &first);
    put_pending("b", "2", &second);
    IS(sdb_replication_notify(g.leader->replication, note_outcome, &all), SDB_END);
    ck_assert_uint_eq(member_info(g.leader).pending_commits, 2);
    kv_expect(data, "a", NULL);
    member_apply_to(g.leader, g.last_index - 1);
    ck_assert(first.calls == 1 && first.status == SDB_OK && !second.calls && !all.calls);
    kv_expect(data, "a", "1");
    kv_expect(data, "b", NULL);
    OK(sdb_replication_wait(g.leader->replication));
    ck_assert(second.calls == 1 && all.calls == 1 && all.status == SDB_OK);
    OK(sdb_replication_notify(g.leader->replication, note_outcome, &all));
    member_apply(g.follower);
    kv_expect(kv_keyspace(g.follower->db, "data"), "b", "2");
    ck_assert_uint_eq(member_info(g.follower).checksum, member_info(g.leader).checksum);
}
END_TEST

START_TEST(transactions_conflict_with_pending_commits)
{
    const sdb_range range = {.prefix = TEXT("a")};
    struct outcome outcome, other = {0};
    sdb_slice value;
    sdb_txn *txn;

    put_pending("a", "1", &outcome);
    IS(sdb_txn_commit_async(writing(SDB_TXN_WRITE, "a", "2"), note_outcome, &other), SDB_CONFLICT);
    txn = writing(SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, "b", "2");
    IS(sdb_get(txn, data, TEXT("a"), &value), SDB_NOTFOUND);
    IS(sdb_txn_commit_async(txn, note_outcome, &other), SDB_CONFLICT);
    txn = writing(SDB_TXN_WRITE, "b", "2");
    OK(sdb_txn_guard(txn, data, TEXT("a")));
    IS(sdb_txn_commit_async(txn, note_outcome, &other), SDB_CONFLICT);
    txn = writing(SDB_TXN_WRITE, "b", "2");
    IS(sdb_get_for_update(txn, data, TEXT("a"), &value), SDB_NOTFOUND);
    IS(sdb_txn_commit_async(txn, note_outcome, &other), SDB_CONFLICT);
    txn = kv_begin(g.leader->db, SDB_TXN_WRITE);
    OK(sdb_del_range(txn, data, &range));
    IS(sdb_txn_commit_async(txn, note_outcome, &other), SDB_CONFLICT);
    ck_assert_uint_eq(other.calls, 0);

    /* A blocking commit reports its conflict only when a retry can succeed. */
    IS(sdb_txn_commit(writing(SDB_TXN_WRITE, "a", "2")), SDB_CONFLICT);
    ck_assert_uint_eq(outcome.calls, 1);
    txn = kv_begin(g.leader->db, SDB_TXN_BATCH);
    OK(sdb_del_range(txn, data, &range));
    IS(sdb_txn_commit_async(txn, note_outcome, &other), SDB_END);
    IS(sdb_txn_commit_async(writing(SDB_TXN_WRITE, "ab", "2"), note_outcome, &other), SDB_CONFLICT);
    OK(sdb_txn_commit(writing(SDB_TXN_WRITE, "b", "2")));
    kv_expect(data, "a", NULL);
}
END_TEST

static sdb_txn *sharding;

/* What the route that shards the keyspace "carts" does before its commit. */
static void begin_sharding(void)
{
    sdb_keyspace *names = kv_keyspace(g.leader->db, "sdb/shards");

    sharding = kv_begin(g.leader->db, SDB_TXN_WRITE);
    OK(sdb__model_guard_name(sharding, "carts"));
    OK(sdb_put(sharding, names, TEXT("name/carts"), TEXT("")));
}

static void lose_sharding(void)
{
    struct outcome outcome = {0};

    IS(sdb_txn_commit_async(sharding, note_outcome, &outcome), SDB_CONFLICT);
}

/* The creation is pending, or applied, when the sharding commits. */
START_TEST(sharding_conflicts_with_the_creation_of_its_name)
{
    begin_sharding();
    if (_i) g.meanwhile = lose_sharding;
    kv_put_text(kv_keyspace(g.leader->db, "carts"), "k", "v");
    if (!_i) lose_sharding();
    kv_expect(kv_keyspace(g.leader->db, "sdb/shards"), "name/carts", NULL);
}
END_TEST

/* Such a database creates a keyspace in a commit of its own kind, and not from an entry. */
START_TEST(a_name_is_guarded_outside_a_cluster_too)
{
    sdb_db *db;

    OK(sdb_open(":memory:", NULL, &db));
    sdb_keyspace *names = kv_keyspace(db, "names");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb__model_guard_name(txn, "carts"));
    OK(sdb_put(txn, names, TEXT("carts"), TEXT("")));
    (void)kv_keyspace(db, _i ? "carts" : "orders");
    IS(sdb_txn_commit(txn), _i ? SDB_CONFLICT : SDB_OK);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_name_that_is_being_sharded_is_not_created)
{
    struct outcome outcome = {0};
    sdb_keyspace *carts;

    begin_sharding();
    (void)kv_keyspace(g.leader->db, "carts2");
    IS(sdb_txn_commit_async(sharding, note_outcome, &outcome), SDB_END);
    SAYS(sdb_keyspace_open(g.leader->db, "carts", 0, &carts), SDB_BUSY, "is being sharded");
    member_apply(g.leader);
    ck_assert(outcome.calls == 1 && outcome.status == SDB_OK);
    SAYS(sdb_keyspace_open(g.leader->db, "carts", 0, &carts), SDB_INVALID, "is sharded");
}
END_TEST

START_TEST(a_keyspace_with_a_pending_write_is_not_dropped_as_unchanged)
{
    const uint64_t seen = sdb__snapshot_visible(g.leader->db);
    struct outcome outcome;

    put_pending("a", "1", &outcome);
    IS(sdb__keyspace_drop_unchanged(data, seen, SDB_DURABILITY_DEFAULT), SDB_BUSY);
    member_apply(g.leader);
    kv_expect(data, "a", "1");
}
END_TEST

START_TEST(priority_begins_after_the_pending_commits)
{
    struct outcome outcome;
    sdb_txn *txn;

    put_pending("a", "1", &outcome);
    (void)sdb__priority_request((struct priority_request){.lease_ns = 1000 * SDB_MS_NS});
    txn = writing(SDB_TXN_WRITE, "a", "2");
    ck_assert(sdb__txn_has_priority(txn));
    OK(sdb_txn_commit(txn));
    kv_expect(data, "a", "2");
}
END_TEST

START_TEST(an_index_is_not_built_past_a_pending_row)
{
    sdb_sql *sql = g.leader->sql;

    DO("CREATE TABLE t(a)");
    g.has_no_quorum = true;
    BALKS("INSERT INTO t VALUES (1)", "SDB_IN_DOUBT");
    DO("BEGIN");
    BALKS("ALTER TABLE t ADD b", "SDB_CONFLICT");
    (void)sql_rows(sql, "ROLLBACK");
    g.has_no_quorum = false;
    member_apply(g.leader);
    DO("CREATE INDEX i ON t(a)");
    GIVES("SELECT count(*) FROM t WHERE a = 1; PRAGMA integrity_check", "1;ok");
}
END_TEST

START_TEST(merges_build_on_pending_values)
{
    struct outcome outcome = {0};

    for (const char *c = "abc"; *c; c++) {
        sdb_txn *txn = kv_begin(g.leader->db, SDB_TXN_WRITE);

        OK(sdb_merge(txn, data, SDB_MERGE_APPEND, TEXT("k"), (sdb_slice){c, 1}));
        IS(sdb_txn_commit_async(txn, note_outcome, &outcome), SDB_END);
    }
    g.refuses = true;
    SAYS(sdb_merge(NULL, data, SDB_MERGE_APPEND, TEXT("k"), TEXT("x")), SDB_FULL, "not committed");
    g.refuses = false;
    OK(sdb_merge(NULL, data, SDB_MERGE_APPEND, TEXT("k"), TEXT("d")));
    kv_expect(data, "k", "abcd");
    ck_assert_uint_eq(outcome.calls, 3);
}
END_TEST

static void reopen_with_appends(struct member *m)
{
    member_apply(m);
    member_close(m);
    m->options.flags |= SDB_OPEN_REPLICATE_APPENDS;
    member_open(m);
}

/* With _i, the follower has the flag too, and logs only the operands. */
START_TEST(appends_are_replicated_as_operands_on_request)
{
    enum { SIZE = 64 * KIB, APPENDS = 20 };
    static uint8_t list[SIZE + APPENDS];
    struct outcome outcome = {0};
    sdb_slice value;
    sdb_txn *txn;

    reopen_with_appends(g.follower);
    group_switch(&g);
    if (_i) reopen_with_appends(g.follower);
    data = kv_keyspace(g.leader->db, "data");
    kv_fill(list, sizeof list, 2);
    OK(sdb_put(NULL, data, TEXT("k"), (sdb_slice){list, SIZE}));
    OK(sdb_merge(NULL, data, SDB_MERGE_APPEND, TEXT("k"), TEXT("")));
    member_apply(g.follower);
    const uint64_t index = g.last_index, before = kv_stats(g.follower->db).bytes_written;

    for (unsigned i = 0; i < APPENDS; i++) {
        txn = kv_begin(g.leader->db, SDB_TXN_WRITE);
        OK(sdb_merge(txn, data, SDB_MERGE_APPEND, TEXT("k"), (sdb_slice){list + SIZE + i, 1}));
        IS(sdb_txn_commit_async(txn, note_outcome, &outcome), SDB_END);
    }
    ck_assert_uint_eq(g.last_index - index, APPENDS); /* an entry has at most 1 KiB */
    member_apply(g.follower);
    ck_assert_int_eq(kv_stats(g.follower->db).bytes_written - before < (uint64_t)4 * SIZE, _i);
    OK(sdb_sync(g.follower->db));
    member_crash(g.follower, 1);
    OK(sdb_merge(NULL, data, SDB_MERGE_MAX, TEXT("k"), TEXT(""))); /* it waits for the appends */
    ck_assert_uint_eq(outcome.calls, APPENDS);
    for (unsigned i = 0; i < MEMBERS; i++) {
        txn = kv_begin(g.members[i].db, SDB_TXN_READ);
        OK(sdb_get(txn, kv_keyspace(g.members[i].db, "data"), TEXT("k"), &value));
        ck_assert(value.size == sizeof list && memcmp(value.data, list, sizeof list) == 0);
        sdb_txn_abort(txn);
    }
}
END_TEST

START_TEST(a_timeout_leaves_the_outcome_unknown)
{
    sdb_txn *early = writing(SDB_TXN_WRITE, "early", "1");
    sdb_sql *sql = g.leader->sql;
    struct outcome outcome;

    put_pending("a", "1", &outcome);
    sdb_replication_tick(g.leader->replication, 100);
    sdb_replication_tick(g.leader->replication, 5099);
    ck_assert_uint_eq(outcome.calls, 0);
    sdb_replication_tick(g.leader->replication, 5100);
    ck_assert(outcome.status == SDB_IN_DOUBT && strstr(outcome.message, "unknown"));
    SAYS(sdb_put(NULL, data, TEXT("b"), TEXT("2")), SDB_BUSY, "not committed");
    member_apply(g.leader);
    ck_assert_uint_eq(outcome.calls, 1);
    kv_expect(data, "a", "1");
    IS(sdb_txn_commit(early), SDB_CONFLICT);

    DO("BEGIN; CREATE TABLE t(a); INSERT INTO t VALUES (7)");
    g.has_no_quorum = true;
    BALKS("COMMIT", "SDB_IN_DOUBT");
    g.has_no_quorum = false;
    member_apply(g.leader);
    GIVES("INSERT INTO t VALUES (8); SELECT sum(a) FROM t", "15");
}
END_TEST

START_TEST(a_large_commit_times_out_only_if_it_does_not_advance)
{
    static char value[5000];
    struct outcome outcome, next;
    uint64_t now_ms = 100;

    memset(value, 'v', sizeof value - 1);
    put_pending("a", value, &outcome);
    put_pending("b", "1", &next);
    ck_assert_uint_ge(g.last_index, g.leader->fed + 5);
    for (; g.leader->fed < g.last_index; now_ms += 4000) {
        sdb_replication_tick(g.leader->replication, now_ms);
        ck_assert_uint_eq(next.calls, 0);
        member_apply_to(g.leader, g.leader->fed + 1);
    }
    ck_assert(outcome.calls == 1 && outcome.status == SDB_OK && next.status == SDB_OK);

    put_pending("c", value, &outcome);
    member_apply_to(g.leader, g.leader->fed + 1);
    sdb_replication_tick(g.leader->replication, now_ms);
    sdb_replication_tick(g.leader->replication, now_ms + 5000);
    ck_assert(outcome.calls == 1 && outcome.status == SDB_IN_DOUBT);
    member_apply(g.leader);
}
END_TEST

START_TEST(a_new_leader_decides_pending_commits)
{
    sdb_txn *old = writing(SDB_TXN_WRITE, "old", "1");
    struct outcome kept, lost;

    put_pending("kept", "1", &kept);
    put_pending("lost", "2", &lost);
    group_truncate(&g, g.last_index - 1);
    group_switch(&g);
    SAYS(sdb_put(NULL, data, TEXT("c"), TEXT("3")), SDB_READONLY, "ask the other one");
    ck_assert(!kept.calls && !lost.calls);
    member_apply(g.follower);
    ck_assert(kept.calls == 1 && kept.status == SDB_OK && lost.status == SDB_BUSY);
    ck_assert(strstr(lost.message, "not committed"));
    kv_expect(data, "lost", NULL);
    group_switch(&g);
    SAYS(sdb_txn_commit(old), SDB_CONFLICT, "change of leader");
}
END_TEST

START_TEST(an_unfinished_large_commit_is_discarded)
{
    static char large[5 * KIB];
    struct outcome outcome;
    uint64_t before = g.last_index;

    memset(large, 'x', sizeof large - 1);
    put_pending("large", large, &outcome);
    ck_assert_uint_gt(g.last_index, before + 4);
    group_truncate(&g, before + 3);
    member_apply(g.follower);
    ck_assert_uint_eq(member_info(g.follower).applied.index, before);
    group_switch(&g);
    kv_put_text(kv_keyspace(g.leader->db, "data"), "next", large);
    member_apply(g.follower);
    ck_assert_int_eq(outcome.status, SDB_BUSY);
    kv_expect(data, "large", NULL);
    kv_expect(data, "next", large);
}
END_TEST

START_TEST(the_loop_thread_never_blocks)
{
    sdb_keyspace *keyspace;

    sdb_replication_set_loop_thread(g.leader->replication, 1);
    SAYS(sdb_put(NULL, data, TEXT("a"), TEXT("1")), SDB_INVALID, "sdb_txn_commit_async");
    IS(sdb_keyspace_open(g.leader->db, "new", 0, &keyspace), SDB_INVALID);
    IS(sdb_replication_wait(g.leader->replication), SDB_INVALID);
}
END_TEST

START_TEST(gaps_damage_and_other_histories_are_refused)
{
    sdb_replication *r = g.follower->replication;
    const uint64_t first = g.last_index + 1;
    uint8_t copy[KIB];
    sdb_slice entry;

    member_apply(g.follower);
    kv_put_text(data, "a", "1");
    kv_put_text(data, "b", "2");
    entry = g.log[first].bytes;
    SAYS(sdb_replication_apply(r, (sdb_position){1, first + 1}, g.log[first + 1].bytes),
         SDB_CONFLICT, "cannot continue");
    memcpy(copy, entry.data, entry.size);
    copy[entry.size - 9] ^= 1;
    IS(sdb_replication_apply(r, (sdb_position){1, first}, (sdb_slice){copy, entry.size}),
       SDB_CORRUPT);
    put_u64(copy + entry.size - 8, sdb__digest(copy, entry.size - 8, 0));
    OK(sdb_replication_apply(r, (sdb_position){1, first}, (sdb_slice){copy, entry.size}));
    IS(sdb_replication_apply(r, (sdb_position){1, first}, entry), SDB_EXISTS);
    SAYS(sdb_replication_apply(r, (sdb_position){1, first + 1}, g.log[first + 1].bytes),
         SDB_CONFLICT, "diverged");
}
END_TEST

START_TEST(a_members_file_is_protected)
{
    static const uint8_t label[16] = "a cluster's id";
    struct member *m = g.follower;
    sdb_db *db;

    kv_put_text(data, "a", "1");
    member_apply(m);
    OK(sdb_replication_set_label(m->replication, label));
    member_close(m);
    db = kv_open(m->io, &m->options);
    kv_expect(kv_keyspace(db, "data"), "a", "1");
    SAYS(sdb_put(NULL, kv_keyspace(db, "data"), TEXT("a"), TEXT("2")), SDB_READONLY, "detach");
    IS(sdb_keyspace_drop(kv_keyspace(db, "data")), SDB_READONLY);
    OK(sdb_close(db));
    member_open(m);
    ck_assert_uint_eq(m->fed, g.last_index);
    ck_assert_mem_eq(member_info(m).label, label, sizeof label);
    IS(sdb_replication_detach(m->db), SDB_BUSY);
    sdb_replication_close(m->replication);
    OK(sdb_replication_detach(m->db));
    kv_put_text(kv_keyspace(m->db, "data"), "a", "2");
    member_close(m);
    member_open(m);
    ck_assert(m->fed == 0 && member_info(m).checksum != 0);
}
END_TEST

static void ship(void *context, const sdb_applied_entry *applied)
{
    OK(sdb_replication_apply(context, applied->position, applied->entry));
}

START_TEST(a_primary_ships_what_it_has_committed)
{
    static char large[3 * KIB];
    struct member *m = g.leader;
    uint64_t checksum;
    sdb_sql *sql = m->sql;
    sdb_db *db;

    memset(large, 'x', sizeof large - 1);
    member_apply(g.follower);
    OK(sdb_replication_lead(m->replication, SDB_ROLE_PRIMARY, 2));
    OK(sdb_replication_observe(m->replication, ship, g.follower->replication, NULL));
    kv_put_text(data, "large", large);
    OK(sdb_merge(NULL, data, SDB_MERGE_APPEND, TEXT("large"), TEXT("y")));
    DO("CREATE TABLE t(a); INSERT INTO t VALUES (1); CREATE TABLE u(a); DROP TABLE u");
    ck_assert_uint_eq(content_digest(g.follower->db), content_digest(m->db));
    checksum = member_info(m).checksum;
    ck_assert_uint_eq(member_info(g.follower).checksum, checksum);
    member_close(m);
    db = kv_open(m->io, &m->options);
    kv_put_text(kv_keyspace(db, "data"), "written", "without replication");
    OK(sdb_close(db));
    member_open(m);
    ck_assert(member_info(m).was_modified && member_info(m).checksum != checksum);
}
END_TEST

START_TEST(a_follower_keeps_snapshots_and_feeds_changes)
{
    sdb_db *db = g.follower->db;
    sdb_committed commit;
    sdb_changes *changes;
    sdb_txn *reader;
    uint64_t removed;

    OK(sdb_put_expiring(NULL, data, TEXT("brief"), TEXT("1"), kv_clock_ms + 10));
    member_apply(g.follower);
    reader = kv_begin(db, SDB_TXN_READ);
    OK(sdb_changes_open(db, 0, MIB, &changes));
    kv_put_text(data, "a", "1");
    kv_clock_ms += 20;
    IS(sdb_expire(db, 0, NULL), SDB_READONLY);
    OK(sdb_expire(g.leader->db, 0, &removed));
    ck_assert_uint_eq(removed, 1);
    member_apply(g.follower);
    ck_assert_uint_eq(kv_stats(db).expired_removed, 1);
    kv_expect_in(reader, kv_keyspace(db, "data"), "brief", "1");
    kv_expect_in(reader, kv_keyspace(db, "data"), "a", NULL);
    sdb_txn_abort(reader);
    OK(sdb_replication_sync(g.follower->replication, NULL));
    OK(sdb_changes_next(changes, 0, &commit));
    ck_assert(commit.count == 1 && kv_is(commit.changes[0].key, "a"));
    sdb_changes_close(changes);
}
END_TEST

START_TEST(an_apply_spills_what_readers_need)
{
    uint64_t count;
    struct member *m = g.follower;
    sdb_txn *txn = kv_begin(g.leader->db, SDB_TXN_BATCH);

    for (uint32_t i = 0; i < 6000; i++) MUST(sdb_put(txn, data, (sdb_slice){&i, 4}, TEXT("v")));
    OK(sdb_txn_commit(txn));
    member_apply(m);
    m->db->options.version_bytes = 100000;
    txn = kv_begin(m->db, SDB_TXN_READ);
    OK(sdb_del_range(NULL, data, NULL));
    member_apply(m);
    OK(sdb_count(txn, kv_keyspace(m->db, sdb_keyspace_name(data)), NULL, &count));
    ck_assert_uint_eq(count, 6000);
    sdb_txn_abort(txn);
    ck_assert_uint_eq(content_digest(m->db), content_digest(g.leader->db));
}
END_TEST

static sdb_status add_request_key(void *context, sdb_txn *txn)
{
    return sdb_insert(txn, data, kv_slice(context), TEXT("done"));
}

START_TEST(metadata_rides_in_the_commit_of_sql)
{
    static char key[] = "request 1";
    sdb_sql *sql = g.leader->sql;
    uint64_t sequence;

    DO("CREATE TABLE t(a)");
    sequence = member_info(g.leader).sequence;
    sdb_commit_hook_set(g.leader->db, add_request_key, key);
    DO("INSERT INTO t VALUES (1)");
    BALKS("INSERT INTO t VALUES (1)", "already exists");
    GIVES("SELECT count(*) FROM t", "1");
    sdb_commit_hook_set(g.leader->db, NULL, NULL);
    ck_assert_uint_eq(member_info(g.leader).sequence, sequence + 1);
    kv_expect(data, key, "done");
}
END_TEST

START_TEST(a_rolled_back_schema_is_not_taken_for_the_new_leaders)
{
    sdb_sql *sql = g.leader->sql;
    uint32_t features;

    DO("CREATE TABLE t(a); BEGIN; ALTER TABLE t ADD old; SELECT old FROM t; ROLLBACK");
    group_switch(&g);
    ck_assert_str_eq(sql_rows(g.leader->sql, "ALTER TABLE t ADD new DEFAULT 5; INSERT INTO t(a) "
                                             "VALUES (1); CREATE TABLE c(a INT) ENGINE = COLUMN"),
                     "");
    member_apply(g.follower);
    GIVES("SELECT new FROM t", "5");
    BALKS("INSERT INTO t(a) VALUES (2)", "not the leader");
    DO("CREATE TEMP TABLE mine(a); INSERT INTO mine SELECT a FROM t");
    features = sdb__pager_superblock(g.follower->db->pager)->features;
    ck_assert(features & FEATURE_SQL_ENGINES);
}
END_TEST

START_TEST(a_new_leader_drops_the_keyspace_of_an_unfinished_table)
{
    sdb_sql *sql = g.leader->sql;
    char name[SDB_KEYSPACE_NAME_MAX + 1];

    DO("CREATE TABLE kept(a); BEGIN; CREATE TABLE lost(a)");
    group_switch(&g);
    BALKS("COMMIT", "not the leader");
    sql = g.leader->sql;
    OK(sdb_keyspace_next(g.leader->db, "sql/l", name));
    ck_assert(strncmp(name, "sql/lost/", 9) == 0);
    DO("CREATE TABLE new(a); INSERT INTO kept VALUES (1)");
    OK(sdb_keyspace_next(g.leader->db, "sql/l", name));
    ck_assert(strncmp(name, "sql/new/", 8) == 0);
}
END_TEST

static sdb_sql *two[2];

static void commit_second(void)
{
    OK(sdb_sql_exec(two[1], "COMMIT", NULL, NULL));
}

/* _i: which of the two uses the write lock; and whether the first commit is applied or pending. */
START_TEST(first_autoincrement_rows_do_not_conflict)
{
    sdb_sql *sql = g.leader->sql;

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT)");
    for (int i = 0; i < 2; i++) {
        OK(sdb_sql_open(g.leader->db, NULL, &two[i]));
        if (i == _i % 2) sdb_sql_use_locks(two[i]);
        ck_assert_str_eq(sql_rows(two[i], "BEGIN; INSERT INTO t DEFAULT VALUES"), "");
    }
    if (_i / 2) g.meanwhile = commit_second;
    OK(sdb_sql_exec(two[0], "COMMIT", NULL, NULL));
    if (_i / 2 == 0) commit_second();
    for (int i = 0; i < 2; i++) sdb_sql_close(two[i]);
    GIVES("SELECT name, seq FROM sqlite_sequence", "t|2");
    member_apply(g.follower);
    ck_assert_uint_eq(content_digest(g.follower->db), content_digest(g.leader->db));
}
END_TEST

START_TEST(a_delay_of_an_earlier_term_revives_no_value)
{
    struct expiry_hold hold = {0};

    kv_clock_ms = sdb__clock_unix_ms();
    for (size_t i = 0; i < MEMBERS; i++) sdb__db_set_clock(g.members[i].db, kv_tell_time);
    OK(sdb_put_expiring(NULL, data, TEXT("key"), TEXT("value"), kv_clock_ms + 1000));
    sdb__expiry_wait_begin(&g.leader->db->expiry, &hold);
    kv_clock_ms += 1000;
    kv_expect(data, "key", "value");
    group_switch(&g);
    kv_expect(kv_keyspace(g.leader->db, "data"), "key", NULL);
    group_switch(&g);
    kv_expect(data, "key", NULL);
    sdb__expiry_release(&g.leader->db->expiry, &hold);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replication");
    TCase *commits = tcase_create("commits");

    tcase_add_checked_fixture(commits, set_up, tear_down);
    tcase_set_timeout(commits, 30);
    tcase_add_test(commits, nothing_is_visible_before_it_is_applied);
    tcase_add_test(commits, dropped_tables_leave_no_handles);
    tcase_add_test(commits, transactions_conflict_with_pending_commits);
    tcase_add_loop_test(commits, sharding_conflicts_with_the_creation_of_its_name, 0, 2);
    tcase_add_loop_test(commits, a_name_is_guarded_outside_a_cluster_too, 0, 2);
    tcase_add_test(commits, a_name_that_is_being_sharded_is_not_created);
    tcase_add_test(commits, a_keyspace_with_a_pending_write_is_not_dropped_as_unchanged);
    tcase_add_test(commits, priority_begins_after_the_pending_commits);
    tcase_add_test(commits, an_index_is_not_built_past_a_pending_row);
    tcase_add_test(commits, merges_build_on_pending_values);
    tcase_add_loop_test(commits, appends_are_replicated_as_operands_on_request, 0, 2);
    tcase_add_test(commits, a_timeout_leaves_the_outcome_unknown);
    tcase_add_test(commits, a_large_commit_times_out_only_if_it_does_not_advance);
    tcase_add_test(commits, a_new_leader_decides_pending_commits);
    tcase_add_test(commits, an_unfinished_large_commit_is_discarded);
    tcase_add_test(commits, the_loop_thread_never_blocks);
    tcase_add_test(commits, gaps_damage_and_other_histories_are_refused);
    tcase_add_test(commits, a_members_file_is_protected);
    tcase_add_test(commits, a_primary_ships_what_it_has_committed);
    tcase_add_test(commits, a_follower_keeps_snapshots_and_feeds_changes);
    tcase_add_test(commits, an_apply_spills_what_readers_need);
    tcase_add_test(commits, metadata_rides_in_the_commit_of_sql);
    tcase_add_test(commits, a_rolled_back_schema_is_not_taken_for_the_new_leaders);
    tcase_add_test(commits, a_new_leader_drops_the_keyspace_of_an_unfinished_table);
    tcase_add_loop_test(commits, first_autoincrement_rows_do_not_conflict, 0, 4);
    tcase_add_test(commits, a_delay_of_an_earlier_term_revives_no_value);
    suite_add_tcase(suite, commits);
    suite_add_tcase(suite, damage_cases());
    suite_add_tcase(suite, format_cases());
    suite_add_tcase(suite, piece_cases());
    suite_add_tcase(suite, random_cases());
    suite_add_tcase(suite, snapshot_cases());
    return kv_main(suite);
}
