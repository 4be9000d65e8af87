/* SPDX-License-Identifier: Apache-2.0 */
/* test_bridge_readers.c: a reader answers as its main connection does, or asks for that. */
#include <pthread.h>
#include <sdb/cypher.h>
#include <sdb/doc.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/sqlite3/bridge.h"
#include "tests/sql/sqlite3/shim_fixture.h"

#define LENGTH(array) (sizeof(array) / sizeof *(array))
#define NEEDS_MAIN "the call needs the main connection"

static char folder[32], path[64];
static sqlite3 *db, *reader;

static void setup(void)
{
    bridge_init();
    (void)snprintf(folder, sizeof folder, "bridge-readers-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/db", folder);
}

static void teardown(void)
{
    OK(sqlite3_close(db));
    OK(sqlite3_close(reader));
    reader = NULL;
    (void)unlink(path);
    ck_assert_int_eq(rmdir(folder), 0);
}

static void renew_reader(void)
{
    OK(sqlite3_close(reader));
    bridge_publish(db);
    OK(bridge_open_reader(db, &reader));
}

static void run_on_main(const char *text)
{
    ck_assert_msg(!sqlite3_exec(db, text, NULL, NULL, NULL), "%s: %s", text, sqlite3_errmsg(db));
    bridge_publish(db);
}

static void open_pair(const char *name, const char *script)
{
    OK(sqlite3_open(name, &db));
    OK(sqlite3_extended_result_codes(db, true));
    run_on_main(script);
    renew_reader();
}

/* ---- what a program can define ------------------------------------------------------------ */

static void give_own(sqlite3_context *context, int count, sqlite3_value **args)
{
    (void)args;
    sqlite3_result_int(context, 40 + count);
}

static void define_function(const char *name, bool exists)
{
    OK(sqlite3_create_function(db, name, -1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, NULL,
                               exists ? give_own : NULL, NULL, NULL));
}

static int compare_sizes(void *context, int a_size, const void *a, int b_size, const void *b)
{
    (void)context, (void)a, (void)b;
    return a_size - b_size;
}

static int ignore_reads(void *context, int action, const char *a, const char *b, const char *c,
                        const char *d)
{
    (void)context, (void)a, (void)b, (void)c, (void)d;
    return action == SDB_READ ? SDB_IGNORE : SDB_ALLOW;
}

/* A copy of dbstat that hides a built-in function. */
static void define_module(bool exists)
{
    static struct method module;

    module = *sdb__method_find(bridge_sql(db), "dbstat", false);
    module.name = "generate_series";
    if (exists) ck_assert_int_eq(sdb__method_register(bridge_sql(db), &module, NULL), SDB_OK);
    else sdb__method_unregister(bridge_sql(db), module.name);
}

/* ---- the oracle --------------------------------------------------------------------------- */

static const char schema[] =
    "CREATE TABLE t(n INTEGER PRIMARY KEY, s TEXT); INSERT INTO t VALUES (1, 'Ab'), (2, 'a');"
    "CREATE TABLE plain(n); INSERT INTO plain VALUES (7);"
    "CREATE TABLE g(s, u AS (upper(s))); INSERT INTO g VALUES ('x');"
    "CREATE TABLE sized(s COLLATE size); INSERT INTO sized VALUES ('aa'), ('b');"
    "CREATE VIEW v AS SELECT n, upper(s) AS s FROM t; CREATE VIEW counts AS SELECT changes();";

static const char *const model_schemas[] = {
    ("CREATE VIRTUAL TABLE words USING fts5(s, content = v, content_rowid = n);"
     "INSERT INTO words(words) VALUES ('rebuild')"),
    "CREATE VIRTUAL TABLE docs USING collection; INSERT INTO docs(doc) VALUES ('{\"_id\":1}')",
    "CREATE VIRTUAL TABLE graph USING graph; SELECT * FROM cypher('CREATE (:A)')",
    "SELECT queue_create('q')"};

/* Readers run these, unless the main connection has changed what they mean. */
static const char *const shared_queries[] = {
    "SELECT * FROM plain", "SELECT * FROM T", "SELECT * FROM main.t", "SELECT * FROM v",
    "SELECT u FROM g", "SELECT s FROM t WHERE s LIKE 'a%'", "SELECT 7 / 2, CAST(1.0 / 3 AS TEXT)",
    "SELECT \"quoted\"", "SELECT 1 /* comment */", "SELECT length(zeroblob(2000) || 'x')",
    "SELECT 1, 2, 3 UNION SELECT 4, 5, 6 UNION SELECT 7, 8, 9", "SELECT count(*) FROM t",
    "SELECT * FROM generate_series(1, 2)", "SELECT value FROM json_each('[1]')",
    "SELECT name FROM sqlite_schema WHERE name < 'h'", "SELECT 7 IN plain, 1 IN (SELECT n FROM t)",
    "DESCRIBE t", "SELECT abs(-9223372036854775807 - n) FROM t"};

static const char *const other_queries[] = {
    "SELECT * FROM counts", "SELECT last_insert_rowid()", "SELECT total_changes()", "SELECT own()",
    "SELECT owm()", "SELECT * FROM temp.t", "SELECT name FROM sqlite_temp_master", "SHOW TABLES",
    "SELECT * FROM far", "SELECT * FROM aux.far", "SELECT * FROM json_each", "PRAGMA foreign_keys",
    "SELECT name FROM pragma_database_list", "SELECT name FROM pragma_table_info('t')",
    "SELECT setting('synchronous', 0)", "SELECT count(*) FROM dbstat('temp')",
    "EXPLAIN QUERY PLAN SELECT * FROM t", "SELECT queue_send('q', 'x') > 0",
    "SELECT count(*) FROM read_csv('absent.csv')", "SELECT s FROM words('ab')",
    "SELECT * FROM docs", "UPDATE plain SET n = n RETURNING n",
    /* These need a name only after their first row. */
    "SELECT 0 UNION ALL SELECT max(s) FROM sized", "SELECT 0 UNION ALL SELECT s FROM words",
    "SELECT 0 UNION ALL SELECT count(*) FROM doc_find('docs', '{}')",
    "SELECT 0 UNION ALL SELECT count(*) FROM doc_aggregate('docs', '[{\"$count\":\"n\"}]')",
    "SELECT 0 UNION ALL SELECT cypher('MATCH (n) RETURN count(n)')"};

static const char *const changes[] = {
    "CREATE TEMP TABLE t(n, s, more)", "DROP TABLE temp.t", "INSERT INTO t(s) VALUES ('A')",
    "ALTER TABLE temp.t RENAME TO g", "DROP TABLE temp.g", "CREATE TEMP VIEW V AS SELECT 5",
    "DROP VIEW temp.v", "BEGIN; DROP TABLE temp.t; ROLLBACK", "DELETE FROM t WHERE n > 2",
    "CREATE VIRTUAL TABLE temp.docs USING collection", "DROP TABLE temp.docs",
    "CREATE VIRTUAL TABLE temp.graph USING graph", "DROP TABLE temp.graph",
    "CREATE TEMP TRIGGER r AFTER UPDATE ON plain BEGIN SELECT 1; END", "DROP TRIGGER r",
    "ATTACH '' AS aux; CREATE TABLE aux.far(n); CREATE TABLE aux.json_each(n)", "DETACH aux",
    "PRAGMA dialect = standard", "PRAGMA dialect = sqlite",
    "PRAGMA case_sensitive_like = 1", "PRAGMA case_sensitive_like = 0"};

static void open_with_schema(void)
{
    open_pair(":memory:", "");
    OK(sqlite3_create_collation(db, "size", SQLITE_UTF8, NULL, compare_sizes));
    run_on_main(schema);
    for (size_t i = 0; i < LENGTH(model_schemas); i++) run_on_main(model_schemas[i]);
}

static void append_text(char *answer, const void *text)
{
    const size_t used = strlen(answer);

    (void)snprintf(answer + used, RESULT_MAX - used, "%s|", text ? (const char *)text : "NULL");
}

/* Prepares *stmt unless it exists. The answer has the names, the rows and any error. */
static int answer_query(sqlite3 *on, const char *text, sqlite3_stmt **stmt, char *answer)
{
    int code = *stmt ? SQLITE_OK : sqlite3_prepare_v2(on, text, -1, stmt, NULL);

    *answer = '\0';
    while (*stmt && (code = sqlite3_step(*stmt)) == SQLITE_ROW)
        for (int i = 0; i < sqlite3_column_count(*stmt); i++) {
            append_text(answer, sqlite3_column_name(*stmt, i));
            append_text(answer, sqlite3_column_text(*stmt, i));
        }
    ck_assert_msg(code != BRIDGE_NEEDS_MAIN || !*answer, "%s: refused after a row", text);
    if (code != SQLITE_DONE) append_text(answer, sqlite3_errmsg(on));
    (void)sqlite3_reset(*stmt);
    return code;
}

struct stmt_pair {
    sqlite3_stmt *of_main, *of_reader;
};

static void finalize_pair(struct stmt_pair *pair)
{
    (void)sqlite3_finalize(pair->of_main);
    (void)sqlite3_finalize(pair->of_reader);
    *pair = (struct stmt_pair){0};
}

/* Returns whether the reader has answered. */
static bool compare_kept(const char *text, struct stmt_pair *pair)
{
    char got[RESULT_MAX], wanted[RESULT_MAX];
    const int code = answer_query(reader, text, &pair->of_reader, got);
    const int wanted_code = answer_query(db, text, &pair->of_main, wanted);

    bridge_publish(db);
    if (!pair->of_main || !pair->of_reader) finalize_pair(pair);
    if (code == BRIDGE_NEEDS_MAIN) return false;
    ck_assert_msg(code == wanted_code && !strcmp(got, wanted), "%s: %s, not %s", text, got, wanted);
    return true;
}

static bool compare_query(const char *text)
{
    struct stmt_pair pair = {0};
    const bool has_answered = compare_kept(text, &pair);

    finalize_pair(&pair);
    return has_answered;
}

static sdb_status count_documents(const struct bridge_scope *scope, void *count)
{
    sdb_collection *docs = NULL;
    sdb_status status = sdb_collection_open(scope->sql, "docs", 0, &docs);

    if (status == SDB_OK) status = sdb_doc_count(docs, "{}", count);
    sdb_collection_close(docs);
    return status;
}

static sdb_status count_nodes(const struct bridge_scope *scope, void *count)
{
    sdb_stmt *stmt = NULL;
    sdb_status status =
        sdb_cypher_prepare(scope->sql, NULL, "MATCH (n) RETURN n", SDB_SQL_WHOLE, &stmt, NULL);

    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK) ++*(uint64_t *)count;
    sdb_stmt_free(stmt);
    return status;
}

static bool compare_call(bridge_fn fn)
{
    uint64_t got = 0, wanted = 0;
    sdb_status status = SDB_OK, wanted_status = SDB_OK;
    const int code = bridge_call(reader, BRIDGE_READ, fn, &got, &status);

    if (code == BRIDGE_NEEDS_MAIN) return false;
    ck_assert_int_eq(code, bridge_call(db, BRIDGE_READ, fn, &wanted, &wanted_status));
    ck_assert_int_eq(status, wanted_status);
    ck_assert_uint_eq(got, wanted);
    return true;
}

static void change_main(uint64_t *seed)
{
    static const char *const functions[] = {"own", "UPPER", "like", "count", "abs"};
    const bool is_unusual = random_below(seed, 3) == 0;
    const uint64_t pick = random_next(seed);

    switch (random_below(seed, 12)) {
    case 0:
    case 1: define_function(functions[pick % LENGTH(functions)], is_unusual); break;
    case 2: define_module(is_unusual); break;
    case 3:
        (void)sdb_sql_feature(bridge_sql(db), pick % (SDB_FEATURE_FOREIGN_KEY_ACTIONS + 1),
                              !is_unusual);
        break;
    case 4:
        for (unsigned i = 0; i < LIMITS; i++)
            OK(sdb_sql_set_limit(bridge_sql(db), i, i == pick % LIMITS ? 2 : UINT64_MAX));
        break;
    case 5: OK(sqlite3_set_authorizer(db, pick % 8 ? NULL : ignore_reads, NULL)); break;
    default: (void)query(db, changes[pick % LENGTH(changes)]); /* which may not apply now */
    }
    if (!sqlite3_get_autocommit(db)) RUN(db, "ROLLBACK");
    bridge_publish(db);
}

START_TEST(a_reader_equals_main_or_asks_for_it)
{
    enum { SHARED = LENGTH(shared_queries), QUERIES = SHARED + LENGTH(other_queries) };
    uint64_t seed = suite_seed("bridge_readers", 1) + (uint64_t)_i;
    struct stmt_pair kept[QUERIES] = {0};
    unsigned answered = 0;

    open_with_schema();
    for (unsigned step = 0; step < 60; step++) {
        for (size_t i = 0; i < QUERIES; i++) {
            const char *text = i < SHARED ? shared_queries[i] : other_queries[i - SHARED];

            answered += random_below(&seed, 2) ? compare_query(text) : compare_kept(text, &kept[i]);
        }
        answered += compare_call(count_documents) + compare_call(count_nodes);
        change_main(&seed);
    }
    for (size_t i = 0; i < QUERIES; i++) finalize_pair(&kept[i]);
    ck_assert_uint_ge(answered, SHARED);
}
END_TEST

START_TEST(private_names_leave_other_queries_to_readers)
{
    open_with_schema();
    define_function("own", true);
    run_on_main("CREATE TEMP TABLE scratch(n); PRAGMA foreign_keys = ON; PRAGMA journal_mode = WAL;"
                "PRAGMA synchronous = NORMAL; PRAGMA cache_size = 500; PRAGMA busy_timeout = 9");
    for (size_t i = 0; i < LENGTH(shared_queries); i++)
        ck_assert_msg(compare_query(shared_queries[i]), "%s", shared_queries[i]);
    ck_assert(compare_call(count_documents));
    ck_assert(compare_call(count_nodes));
    ck_assert(compare_query("SELECT s FROM words('ab')"));
    run_on_main("ATTACH '' AS aux");
    ck_assert(compare_query("SELECT * FROM v, plain"));
    ck_assert_uint_eq(bridge_sql(db)->databases[DATABASE_MAIN].counters->writers, 1);
}
END_TEST

/* ---- no setting or function is forgotten -------------------------------------------------- */

/* These affect only writes, or the cache, which all connections share. */
#define UNFOLLOWED_PRAGMAS                                                                         \
    "cache_size cache_spill defer_foreign_keys legacy_alter_table max_page_count "                \
    "loading_dump read_uncommitted secure_delete synchronous"
/* These describe their connection, and cannot be set. */
#define REPORTING_PRAGMAS "collation_list data_version module_list"

static int append_first_column(void *answer, sdb_stmt *stmt)
{
    const sdb_slice text = sdb_stmt_text(stmt, 0);
    char copy[RESULT_MAX];

    (void)snprintf(copy, sizeof copy, "%.*s", (int)text.size,
                   text.size ? (const char *)text.data : "");
    append_text(answer, copy);
    return 0;
}

/* It asks the reader's SQL connection directly, since the reader itself refuses any PRAGMA. */
static void compare_pragma(const char *name)
{
    char text[100], got[RESULT_MAX] = "", wanted[RESULT_MAX] = "";

    (void)snprintf(text, sizeof text, "PRAGMA %s", name);
    RETURNS(reader, text, NEEDS_MAIN);
    if (!compare_query("SELECT 1") ||
        sdb__words_contain(UNFOLLOWED_PRAGMAS " " REPORTING_PRAGMAS, name))
        return;
    ck_assert_int_eq(sdb_sql_exec(bridge_sql(reader), text, append_first_column, got),
                     sdb_sql_exec(bridge_sql(db), text, append_first_column, wanted));
    ck_assert_msg(!strcmp(got, wanted), "readers do not follow %s: %s, not %s", text, got, wanted);
}

START_TEST(every_pragma_is_followed_or_cannot_affect_a_query)
{
    static const char *const values[] = {"1", "17", "100000", "'0.3'", "standard", "exclusive",
                                         "'0.4'", "sqlite", "normal", "0"};
    sqlite3 *lister;
    char text[100];

    open_with_schema();
    OK(sqlite3_open(":memory:", &lister));
    sqlite3_stmt *names = prepare(lister, "PRAGMA pragma_list");

    while (sqlite3_step(names) == SQLITE_ROW) {
        const char *name = (const char *)sqlite3_column_text(names, 0);

        for (size_t v = 0; v < LENGTH(values); v++) {
            (void)snprintf(text, sizeof text, "PRAGMA %s = %s", name, values[v]);
            if (sqlite3_exec(db, text, NULL, NULL, NULL) != SQLITE_OK) continue;
            bridge_publish(db);
            compare_pragma(name);
            for (size_t i = 0; i < LENGTH(shared_queries); i++)
                (void)compare_query(shared_queries[i]);
        }
        ck_assert_msg(compare_query("SELECT 1"), "PRAGMA %s has turned readers off", name);
    }
    OK(sqlite3_finalize(names));
    OK(sqlite3_close(lister));
}
END_TEST

START_TEST(every_impure_function_is_refused_or_known_to_be_independent)
{
    static const char independent[] = "cypher raise random randomblob rtreecheck sdb_doc_* "
                                      "sqlite_* uuid";
    const struct function *list;

    open_pair(":memory:", "");
    for (size_t i = 0; (list = sdb__function_list(i)); i++)
        for (const struct function *f = list; f->name; f++) {
            char text[100];

            if (f->purity != IMPURE || !f->scalar || sdb__words_contain(independent, f->name))
                continue;
            (void)snprintf(text, sizeof text, "SELECT %s(%.*s)", f->name,
                           f->least ? 2 * f->least - 1 : 0, "0,0,0,0,0,0,0,0");
            ck_assert_msg(!strcmp(query(reader, text), NEEDS_MAIN), "a reader runs %s", text);
        }
}
END_TEST

/* ---- transactions, files and threads ------------------------------------------------------ */

START_TEST(a_reader_prepares_writes_but_does_not_run_them)
{
    sdb_status status;

    open_pair(path, "CREATE TABLE t(n)");
    sqlite3_stmt *insert = prepare(reader, "INSERT INTO t VALUES (?) RETURNING n, 1");

    ck_assert_int_eq(sqlite3_column_count(insert), 2);
    ck_assert_int_eq(sqlite3_step(insert), BRIDGE_NEEDS_MAIN);
    (void)sqlite3_finalize(insert);
    RETURNS(reader, "CREATE TEMP TABLE t(n)", NEEDS_MAIN);
    RETURNS(reader, "ATTACH '' AS aux", NEEDS_MAIN);
    RETURNS(reader, "BEGIN IMMEDIATE", NEEDS_MAIN);
    RETURNS(reader, "PRAGMA key = 'secret'", NEEDS_MAIN);
    ck_assert_int_eq(bridge_call(reader, BRIDGE_WRITE, NULL, NULL, &status), BRIDGE_NEEDS_MAIN);
    RETURNS(reader, "SELECT count(*) FROM t", "0");
}
END_TEST

START_TEST(a_reader_sees_only_what_main_has_committed)
{
    open_pair(path, "CREATE TABLE t(n); CREATE TABLE u(n)");
    run_on_main("CREATE TEMP TABLE u(n); BEGIN; DROP TABLE temp.u; INSERT INTO t VALUES (1)");
    RETURNS(reader, "SELECT * FROM u", NEEDS_MAIN);
    if (_i) OK(bridge_begin_concurrent(reader, false));
    else RUN(reader, "BEGIN");
    RETURNS(reader, "SELECT count(*) FROM t", "0");
    run_on_main("COMMIT");
    RETURNS(reader, "SELECT count(*) FROM t; SELECT * FROM u", "0");
    run_on_main("PRAGMA locking_mode = EXCLUSIVE");
    RETURNS(reader, "SELECT 1", NEEDS_MAIN);
    RUN(reader, "COMMIT");
    run_on_main("PRAGMA locking_mode = NORMAL");
    RETURNS(reader, "SELECT count(*) FROM t", "1");
}
END_TEST

#ifdef HAVE_SODIUM
START_TEST(an_idle_reader_does_not_prevent_a_change_of_key)
{
#define RAW_KEY(digit)                                                                             \
    "\"x'" digit "123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef'\""
    static const char *const scripts[] = {
        "PRAGMA key = " RAW_KEY("0") "; CREATE TABLE t AS SELECT 1",
        "PRAGMA rekey = " RAW_KEY("1")};

    open_pair(path, "");
    for (size_t i = 0; i < LENGTH(scripts); i++) {
        ck_assert(!bridge_reader_is_stale(reader));
        run_on_main(scripts[i]);
        ck_assert(bridge_reader_is_stale(reader));
        RETURNS(reader, "SELECT 1", NEEDS_MAIN);
        renew_reader();
        RETURNS(reader, "SELECT * FROM t", "1");
    }
}
END_TEST
#endif

START_TEST(a_reader_outlives_main_and_serves_one_that_is_read_only)
{
    open_pair(path, "CREATE TABLE t AS SELECT 1");
    OK(sqlite3_close(db));
    RETURNS(reader, "SELECT * FROM t", NEEDS_MAIN);
    OK(sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, NULL));
    renew_reader();
    RETURNS(reader, "SELECT * FROM t", "1");
}
END_TEST

static void *open_and_read(void *is_done)
{
    for (unsigned i = 0; i < 200; i++) {
        char answer[RESULT_MAX];
        sqlite3_stmt *stmt = NULL;
        sqlite3 *own;

        OK(bridge_open_reader(db, &own));
        if (answer_query(own, "SELECT n FROM t", &stmt, answer) != BRIDGE_NEEDS_MAIN)
            ck_assert_str_eq(answer, "n|1|");
        (void)sqlite3_finalize(stmt);
        OK(sqlite3_close_v2(own));
    }
    *(atomic_bool *)is_done = true;
    return NULL;
}

START_TEST(readers_come_and_go_while_main_works)
{
    atomic_bool is_done = false;
    pthread_t thread;

    open_pair(_i ? path : ":memory:", "CREATE TABLE t AS SELECT 1 AS n");
    OK(pthread_create(&thread, NULL, open_and_read, &is_done));
    while (!is_done) {
        run_on_main("CREATE TEMP TABLE t(n)");
        run_on_main("DROP TABLE temp.t; UPDATE t SET n = 1");
    }
    OK(pthread_join(thread, NULL));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("bridge_readers");
    TCase *cases = tcase_create("bridge_readers");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, a_reader_equals_main_or_asks_for_it, 0,
                        (int)suite_counts(2, 10, 100));
    tcase_add_test(cases, private_names_leave_other_queries_to_readers);
    tcase_add_test(cases, every_pragma_is_followed_or_cannot_affect_a_query);
    tcase_add_test(cases, every_impure_function_is_refused_or_known_to_be_independent);
    tcase_add_test(cases, a_reader_prepares_writes_but_does_not_run_them);
    tcase_add_loop_test(cases, a_reader_sees_only_what_main_has_committed, 0, 2);
#ifdef HAVE_SODIUM
    tcase_add_test(cases, an_idle_reader_does_not_prevent_a_change_of_key);
#endif
    tcase_add_test(cases, a_reader_outlives_main_and_serves_one_that_is_read_only);
    tcase_add_loop_test(cases, readers_come_and_go_while_main_works, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
