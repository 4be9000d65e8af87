/* SPDX-License-Identifier: Apache-2.0 */
/* prepared_sql_cases.c: the statements, with a crash, a failover or a new owner between phases. */
#include "tests/services/cluster/prepared/prepared_cases.h"

#include "index/kv/core/above.h"
#include "index/model/model.h"

enum event { NOTHING, CRASH, FAILOVER, INSTALL, GUEST, TAKEOVER, EVENTS };

static enum event event;
static struct group group;
static struct kv_folder folder;
static struct io *io;
static sdb_options options;
static sdb_db *db, *owner;
static sdb_sql *sql;

static void start(int chosen)
{
    event = (enum event)chosen;
    options = kv_options(4096);
    if (event <= CRASH) {
        io = kv_disk(2);
        db = kv_open(io, &options);
    } else if (event <= INSTALL) {
        group_open(&group);
        db = group.leader->db;
    } else {
        kv_folder_make(&folder);
        options.flags = SDB_OPEN_SHARED;
        options.durability = SDB_DURABILITY_NONE;
        OK(sdb_open(kv_in(&folder, KV_PATH), &options, &owner));
        OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
        ck_assert_ptr_nonnull(db->guest);
    }
    OK(sdb_sql_open(db, NULL, &sql));
}

static void disturb(void)
{
    if (event == NOTHING || event == GUEST) return;
    sdb_sql_close(sql);
    if (event == CRASH) {
        db = kv_lose_power(io, &options, db);
    } else if (event == TAKEOVER) {
        OK(sdb_close(owner));
        owner = NULL;
    } else {
        if (event == INSTALL) member_install(group.follower, group.leader);
        group_switch(&group);
        db = group.leader->db;
    }
    OK(sdb_sql_open(db, NULL, &sql));
}

static void stop(void)
{
    GIVES("PRAGMA integrity_check", "ok");
    ck_assert_uint_eq(count_prepared(db), 0);
    sdb_sql_close(sql);
    if (event == FAILOVER || event == INSTALL) {
        member_apply(group.follower);
        ck_assert_uint_eq(count_prepared(group.follower->db), 0);
        ck_assert_uint_eq(content_digest(db), content_digest(group.follower->db));
        group_close(&group);
        return;
    }
    OK(sdb_close(db));
    if (event <= CRASH) {
        sdb__io_free(io);
        return;
    }
    OK(sdb_close(owner));
    kv_folder_remove(&folder);
}

static void expect_locked(const char *statement)
{
    char text[200];

    (void)snprintf(text, sizeof text, "BEGIN; %s; COMMIT", statement);
    BALKS(text, "holds a lock");
    if (sdb_sql_txn(sql)) DO("ROLLBACK");
}

START_TEST(rows_and_schema_are_locked)
{
    sdb_sql *early;

    start(_i);
    DO("PRAGMA foreign_keys = ON; CREATE TABLE parent(id INTEGER PRIMARY KEY);"
       "CREATE TABLE t(id INTEGER PRIMARY KEY, name UNIQUE, parent REFERENCES parent);"
       "INSERT INTO parent VALUES (1);"
       "BEGIN; INSERT INTO t VALUES (1, 'a', 1); PREPARE TRANSACTION 'it''s'");
    disturb();
    GIVES("SELECT id, changes FROM sdb_prepared_transactions", "it's|2");
    DO("PRAGMA foreign_keys = ON; SELECT * FROM t");
    expect_locked("INSERT INTO t(id, name) VALUES (9, 'a')");
    expect_locked("DELETE FROM parent");
    expect_locked("CREATE INDEX i ON t(parent)");
    expect_locked("ALTER TABLE t DROP COLUMN parent");
    expect_locked("DROP TABLE t");
    DO("PRAGMA foreign_keys = OFF; BEGIN; INSERT INTO t(name) VALUES ('c'); COMMIT");
    DO("COMMIT PREPARED 'it''s'");
    GIVES("SELECT name FROM t ORDER BY id", "a;c");

    DO("BEGIN; CREATE TABLE empty(x); CREATE INDEX i ON t(parent); DROP TABLE parent;"
       "PREPARE TRANSACTION 'ddl'");
    disturb();
    BALKS("SELECT * FROM empty", "no such table");
    expect_locked("INSERT INTO t(name) VALUES ('d')");
    expect_locked("CREATE TABLE empty(y)");
    OK(sdb_sql_open(db, NULL, &early));
    OK(sdb_sql_exec(early, "BEGIN; INSERT INTO t(name) VALUES ('unindexed')", NULL, NULL));
    DO("COMMIT PREPARED 'ddl'");
    IS(sdb_sql_exec(early, "COMMIT", NULL, NULL), SDB_CONFLICT);
    sdb_sql_close(early);
    GIVES("INSERT INTO empty(x) VALUES (1); SELECT count(*) FROM t WHERE parent = 1", "1");
    stop();
}
END_TEST

static void write_models(int n, const char *end)
{
    char text[800];

    (void)snprintf(text, sizeof text,
                   "BEGIN; INSERT INTO words(rowid, body) VALUES (%d, 'word');"
                   "INSERT INTO boxes VALUES (%d, 0, 1); INSERT INTO points "
                   "VALUES ('2026-01-0%d', 'h%d', 1);"
                   "INSERT INTO facts SELECT %d FROM generate_series(1, 9000);"
                   "SELECT * FROM cypher('CREATE (n:Node {n: %d}) RETURN 1 AS x'); %s",
                   n, n, n, n, n, n, end);
    GIVES(text, "1");
}

static void run_maintenance(void)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";

    while (sdb_keyspace_next(db, name, name) == SDB_OK) {
        const sdb_status status = sdb__model_maintain(kv_keyspace(db, name), 0);

        if (status != SDB_CONFLICT) OK(status);
    }
}

START_TEST(data_models_do_not_reuse_its_ids)
{
    start(_i);
    DO("CREATE VIRTUAL TABLE words USING fts5(body); CREATE TABLE facts(n INT) ENGINE = COLUMN;"
       "CREATE VIRTUAL TABLE boxes USING rtree(id, low, high);"
       "CREATE TABLE points(time TIMESTAMP, host TEXT, v REAL) ENGINE = SERIES");
    write_models(1, "COMMIT");
    write_models(2, "PREPARE TRANSACTION 'kept'");
    write_models(4, "PREPARE TRANSACTION 'dropped'");
    disturb();
    write_models(8, "COMMIT");
    run_maintenance();
    BALKS("VACUUM", "a prepared transaction is loading");
    DO("COMMIT PREPARED 'kept'; ROLLBACK PREPARED 'dropped'");
    GIVES("BEGIN; SELECT * FROM cypher('CREATE (:Fresh) RETURN 1 AS x'); PREPARE TRANSACTION 'g'",
          "1");
    disturb();
    GIVES("SELECT * FROM cypher('MATCH (n:Fresh) RETURN count(n) AS c')", "0");
    GIVES("COMMIT PREPARED 'g'; SELECT * FROM cypher('MATCH (n:Fresh) RETURN count(n) AS c')", "1");
    run_maintenance();
    GIVES("SELECT sum(rowid) FROM words('word'); SELECT sum(id) FROM boxes WHERE low < 1;"
          "SELECT host FROM points ORDER BY 1; SELECT sum(n) FROM facts;"
          "SELECT * FROM cypher('MATCH (n:Node) RETURN sum(n.n) AS s')",
          "11;11;h1;h2;h8;99000;11");
    stop();
}
END_TEST

static bool is_table(const char *name)
{
    return strncmp(name, "sql/gone/", 9) == 0;
}

START_TEST(statements_report_mistakes)
{
    start(NOTHING);
    DO("CREATE TABLE prepare(prepared, rollback prepared); BEGIN; COMMIT TRANSACTION prepared");
    BALKS("PREPARE x", "near \"PREPARE\": syntax error");
    BALKS("COMMIT PREPARED", "incomplete input");
    BALKS("PREPARE TRANSACTION 'x'", "no transaction is active");
    BALKS("ROLLBACK PREPARED 'x'", "does not exist");
    BALKS("BEGIN; PREPARE TRANSACTION ''", "not empty");
    DO("SAVEPOINT s; CREATE TABLE gone(x); prepare /* it */ transaction 'x'");
    BALKS("BEGIN; COMMIT PREPARED 'x'", "inside a transaction");
    BALKS("PREPARE TRANSACTION 'x'", "already in use");
    BALKS("BEGIN; CREATE TEMP TABLE t(x); PREPARE TRANSACTION 'y'", "only main");
    ck_assert_ptr_null(sdb_sql_txn(sql));
    BALKS("PRAGMA query_only = 1; COMMIT PREPARED 'x'", "READONLY");
    ck_assert_uint_eq(sdb__keyspaces_count(db, is_table), 1);
    DO("PRAGMA query_only = 0; ROLLBACK PREPARED 'x'");
    ck_assert_uint_eq(sdb__keyspaces_count(db, is_table), 0);
    stop();
}
END_TEST

/* Bit 0: the entry that was in doubt is lost. Bit 1: it is the commit, not the prepare. */
START_TEST(phase_in_doubt_follows_the_log)
{
    static const char prepare[] = "BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'x'";
    const bool is_lost = _i & 1, commits = _i & 2;
    uint64_t index;

    start(FAILOVER);
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY)");
    DO(prepare);
    if (!commits) DO("ROLLBACK PREPARED 'x'");
    index = group.last_index;
    group.has_no_quorum = true;
    BALKS(commits ? "COMMIT PREPARED 'x'" : prepare, "IN_DOUBT");
    ck_assert_uint_eq(count_prepared(db), commits);
    group.has_no_quorum = false;
    if (is_lost) {
        group_truncate(&group, index);
        disturb();
        disturb();
    }
    member_apply(group.leader);
    IS(sdb_prepared_commit(group.follower->db, "x"), SDB_READONLY);
    if (is_lost == commits) expect_locked("INSERT INTO t VALUES (1)");
    IS(sdb_prepared_commit(db, "x"), is_lost == commits ? SDB_OK : SDB_NOTFOUND);
    GIVES("SELECT count(*) FROM t", is_lost && !commits ? "0" : "1");
    stop();
}
END_TEST

TCase *sql_cases(void)
{
    TCase *cases = tcase_create("sql");

    tcase_set_timeout(cases, 300);
    tcase_add_loop_test(cases, rows_and_schema_are_locked, 0, EVENTS);
    tcase_add_loop_test(cases, data_models_do_not_reuse_its_ids, 0, EVENTS);
    tcase_add_test(cases, statements_report_mistakes);
    tcase_add_loop_test(cases, phase_in_doubt_follows_the_log, 0, 4);
    return cases;
}
