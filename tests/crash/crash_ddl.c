/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crash_ddl.c: the power fails while tables and indexes are made, altered and dropped.
 *
 * Idea: a definition is several commits (ddl.c), and must look like one. A script is run in memory,
 *   and its *state*, a digest of schema and rows, noted behind each line. A *run* does the same on
 *   a simulated disk; its seed says which lines share a transaction, which are first done and
 *   rolled back, and where checkpoints are. After a crash (crash_explorer.c) the state is that of
 *   the last commit that was answered, or of the one under way; file and indexes are sound; no
 *   keyspace is nobody's; and the script can go on.
 * DDL_STEPS sets at how many steps of each run the power fails (2000: at all), SEED at which.
 */
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "tests/crash/outage.h"
#include "tests/sql/sql_fixture.h"

/* @ stands for the engine. */
static const char *const script[] = {
    "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT, b TEXT UNIQUE, c, d) ENGINE = @",
    ("WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 60) "
     "INSERT INTO t SELECT i, 'b' || i, i % 7, printf('%.*c', i * i * 2 * (i % 20 = 0), 'd') "
     "FROM n"),
    "CREATE INDEX tc ON t(c DESC, b)",
    "CREATE TABLE w(k, v, u UNIQUE, PRIMARY KEY(k, v)) WITHOUT ROWID, ENGINE = @",
    "INSERT INTO w SELECT c, b, a FROM t",
    "CREATE UNIQUE INDEX wv ON w(upper(v)) WHERE k > 2",
    "CREATE VIEW v AS SELECT b, c FROM t",
    "CREATE TRIGGER r AFTER DELETE ON t BEGIN DELETE FROM w WHERE u = old.a; END",
    "ALTER TABLE t ADD COLUMN e DEFAULT 'later'",
    "ALTER TABLE w ADD COLUMN g AS (u * 2)",
    "CREATE TABLE copy AS SELECT * FROM t",
    "ALTER TABLE t DROP COLUMN d",
    "ALTER TABLE t RENAME COLUMN c TO kind",
    "ALTER TABLE t RENAME TO s",
    "DELETE FROM s WHERE kind = 3",
    "ANALYZE s",
    "DROP INDEX tc",
    "CREATE INDEX tc ON s(e, kind)",
    "DROP TABLE copy",
    "CREATE TABLE t(x, y, z) ENGINE = @",
    "INSERT INTO t SELECT a * u % 101, printf('%s%40s', v, b), k FROM s, w WHERE u < 30",
    "CREATE INDEX large ON t(x, y)",
    "CREATE TABLE copy AS SELECT y FROM t",
    "ALTER TABLE t DROP COLUMN z",
    "DROP TABLE t",
    "DROP TABLE copy",
    "DROP TRIGGER r",
    "DROP VIEW v",
    "DROP TABLE w",
    "DROP TABLE s"};

enum { LINES = sizeof script / sizeof *script, FATES = 4 };

struct ddl_run {
    uint64_t seed, step;
    const char *engine, *what;
    sdb_options options;
    bool in_begin;
    uint64_t states[LINES + 1]; /* [n]: after n lines */
    unsigned answered, tried;   /* lines */
    bool index_spilled;
    unsigned recoveries, cuts, sweeps;
};

#define EXPECT(r, claim)                                                                           \
    ck_assert_msg(claim, "step %llu, lines %u to %u, %s: not %s (%s)",                             \
                  (unsigned long long)(r)->step, (r)->answered, (r)->tried, (r)->what, #claim,     \
                  sdb_errmsg())

/* ---- states ------------------------------------------------------------------------------- */

struct walk {
    sdb_sql *sql;
    uint64_t sum;
    unsigned keyspaces; /* that the schema needs */
};

static int add_row(void *context, sdb_stmt *stmt)
{
    struct walk *w = context;

    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        sdb_slice text = sdb_stmt_text(stmt, i);

        w->sum = sdb__digest(text.data, text.size, w->sum + sdb_stmt_type(stmt, i));
    }
    return 0;
}

static int add_entry(void *context, sdb_stmt *stmt)
{
    struct walk *w = context;
    sdb_slice type = sdb_stmt_text(stmt, 0), name = sdb_stmt_text(stmt, 1);
    char query[100];

    w->keyspaces += kv_is(type, "table") || kv_is(type, "index");
    (void)snprintf(query, sizeof query, "SELECT * FROM %.*s NOT INDEXED", (int)name.size,
                   (const char *)name.data);
    if (kv_is(type, "table")) MUST(sdb_sql_exec(w->sql, query, add_row, w));
    return add_row(w, stmt);
}

/* Whether it is the chunk keyspace of a keyspace that exists. */
static bool has_owner(sdb_db *db, const char *name)
{
    const char *suffix = strstr(name, "+chunks");
    char owner[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_keyspace *keyspace;

    if (!suffix) return false;
    (void)snprintf(owner, sizeof owner, "%.*s", (int)(suffix - name), name);
    return sdb_keyspace_open(db, owner, SDB_KEYSPACE_MUST_EXIST, &keyspace) == SDB_OK;
}

/* Those of tables and indexes, sql/NAME/ID, and chunk keyspaces that have outlived theirs. */
static unsigned count_keyspaces(sdb_db *db)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    unsigned count = 0;

    while (sdb_keyspace_next(db, name, name) == SDB_OK)
        count += strchr(name, '/') != strrchr(name, '/') && !has_owner(db, name);
    return count;
}

static uint64_t sound_state(const struct ddl_run *r, sdb_db *db, sdb_sql *sql)
{
    struct walk w = {.sql = sql};

    MUST(sdb_sql_exec(sql, "SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY name",
                      add_entry, &w));
    EXPECT(r, count_keyspaces(db) == w.keyspaces);
    EXPECT(r, strcmp(sql_rows(sql, "PRAGMA integrity_check"), "ok") == 0);
    return w.sum;
}

/* ---- runs --------------------------------------------------------------------------------- */

static bool does(sdb_sql *sql, const char *text)
{
    return sdb_sql_exec(sql, text, NULL, NULL) == SDB_OK;
}

static bool does_lines(struct ddl_run *r, sdb_db *db, sdb_sql *sql, unsigned from, unsigned end)
{
    for (unsigned i = from; i < end; i++) {
        int size = (int)strcspn(script[i], "@");
        uint64_t spilled = db->spilled_bytes;
        char text[300];

        (void)snprintf(text, sizeof text, "%.*s%s", size, script[i],
                       script[i][size] ? r->engine : "");
        if (!does(sql, text)) return false;
        if (strstr(text, "INDEX large") && db->spilled_bytes > spilled) r->index_spilled = true;
    }
    return true;
}

static void note_states(struct ddl_run *r)
{
    sdb_sql *sql;
    sdb_db *db;

    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    for (unsigned i = 0; i < LINES; i++) {
        EXPECT(r, does_lines(r, db, sql, i, i + 1));
        r->states[i + 1] = sound_state(r, db, sql);
    }
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

static bool commits_more(struct ddl_run *r, sdb_db *db, sdb_sql *sql, uint64_t *random)
{
    unsigned end = r->answered + 1 + (r->in_begin ? (unsigned)random_below(random, 4) : 0);

    if (end > LINES) end = LINES;
    if (r->in_begin && !does(sql, "BEGIN")) return false;
    if (random_below(random, 4) == 0 &&
        !(does(sql, "SAVEPOINT p") && does_lines(r, db, sql, r->answered, end) &&
          does(sql, r->in_begin ? "ROLLBACK TO p" : "ROLLBACK")))
        return false;
    if (r->in_begin && !does_lines(r, db, sql, r->answered, end)) return false;
    if (random_below(random, 6) == 0 && sdb_checkpoint(db) != SDB_OK) return false;
    r->tried = end;
    if (r->in_begin ? !does(sql, "COMMIT") : !does_lines(r, db, sql, r->answered, end))
        return false;
    r->answered = end;
    return true;
}

/* The disk that a run leaves whose power fails at r->step (0: never). Owned: sdb__io_free. */
static struct io *run_script(struct ddl_run *r)
{
    struct io *io = kv_disk(r->seed);
    uint64_t random = r->seed;
    sdb_sql *sql = NULL;
    sdb_db *db = NULL;

    r->answered = r->tried = 0;
    r->what = "before the crash";
    sdb__sim_power_off_at(io, r->step);
    if (sdb__db_open(io, KV_PATH, &r->options, &db) == SDB_OK &&
        sdb_sql_open(db, NULL, &sql) == SDB_OK)
        while (r->answered < LINES && commits_more(r, db, sql, &random)) continue;
    EXPECT(r, r->answered == LINES || sdb__sim_is_off(io));
    sdb_sql_close(sql);
    (void)!sdb_close(db);
    return io;
}

/* ---- crashes ------------------------------------------------------------------------------ */

/* The first connection drops the keyspaces that are nobody's. */
static void sweep(sdb_db *db)
{
    sdb_sql *sql;

    if (sdb_sql_open(db, NULL, &sql) == SDB_OK) sdb_sql_close(sql);
}

static void expect_recovery(struct ddl_run *r, struct io *io, bool goes_on)
{
    unsigned found, done;
    uint64_t state;
    sdb_sql *sql;
    sdb_db *db;

    EXPECT(r, sdb__db_open(io, KV_PATH, &r->options, &db) == SDB_OK);
    found = count_keyspaces(db);
    EXPECT(r, sdb_sql_open(db, NULL, &sql) == SDB_OK);
    r->sweeps += count_keyspaces(db) < found;
    state = sound_state(r, db, sql);
    EXPECT(r, state == r->states[r->answered] || state == r->states[r->tried]);
    done = state == r->states[r->tried] ? r->tried : r->answered;
    if (goes_on && done < LINES) {
        EXPECT(r, does_lines(r, db, sql, done, done + 1));
        EXPECT(r, sound_state(r, db, sql) == r->states[done + 1]);
    }
    sdb_sql_close(sql);
    MUST(sdb_close(db));
    kv_check_file_sound(io);
    r->recoveries++;
}

static void explore_step(struct ddl_run *r, uint64_t *random)
{
    struct io *io = run_script(r);

    for (int i = 0; i < FATES; i++) {
        struct io *copy = outage_fate(io, i, random, &r->what);

        if (i == FATES - 1) {
            r->what = "after a cut recovery";
            r->cuts += outage_cut_recovery(copy, &r->options, sweep, 30, random);
        }
        expect_recovery(r, copy, random_below(random, 4) == 0);
        sdb__io_free(copy);
    }
    sdb__io_free(io);
}

/* The bits of _i: the engine; within BEGIN or not; with so little memory that changes spill. */
START_TEST(a_definition_is_whole_or_not_there_after_a_crash)
{
    static const char *const merging[] = {"LSM", "LSM_LEVELED", "LSM_TIERED"};
    uint64_t random = suite_seed("crash_ddl", 1) * 8 + (uint64_t)_i, steps, stride;
    struct ddl_run r = {.seed = random, .engine = _i & 1 ? merging[random % 3] : "BTREE",
                        .what = "in memory", .options = kv_options(4096),
                        .in_begin = _i & 2};
    bool spills = _i & 4;
    struct io *io;

    r.options.checkpoint_bytes = 200 * KIB;
    r.options.lsm_memory_bytes = 16 * KIB;
    if (spills) r.options.txn_memory_bytes = 16 * KIB;
    note_states(&r);
    io = run_script(&r);
    steps = sdb__sim_steps(io);
    sdb__io_free(io);
    ck_assert(r.index_spilled == spills);
    stride = 1 + steps / (1 + kv_number("DDL_STEPS", suite_counts(6, 18, 18)));
    for (uint64_t from = 1; from <= steps + 1; from += stride) {
        r.step = from + random_below(&random, stride);
        explore_step(&r, &random);
    }
    printf("%u crash points in runs of about %llu steps; %u recoveries were cut short, %u were "
           "verified, %u found keyspaces of nobody\n", r.recoveries + r.cuts,
           (unsigned long long)steps, r.cuts, r.recoveries, r.sweeps);
    (void)fflush(stdout);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("crash_ddl");
    TCase *cases = tcase_create("power");

    outage_keep_memory();
    tcase_set_timeout(cases, 600);
    tcase_add_loop_test(cases, a_definition_is_whole_or_not_there_after_a_crash, 0, 8);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
