/* SPDX-License-Identifier: Apache-2.0 */
/* test_convert.c: sdb's reader of SQLite files returns what SQLite does. */
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/backup.h>

#include "engine/sync/stack.h"
#include "tests/files/convert/convert_fixture.h"

static uint64_t seed;
static sqlite3 *lite;
static sdb_db *db;
static sdb_sql *sql;
static char notes[2000];

static uint32_t next_random(uint32_t bound)
{
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(seed >> 33) % bound;
}

static void note_skipped(void *context, const char *message)
{
    (void)context;
    (void)snprintf(notes + strlen(notes), sizeof notes - strlen(notes), "%s\n", message);
}

/* Copies "a.db", which `lite` has open, into memory. */
static void copy_in(unsigned flags)
{
    const sdb_convert_options options = {sizeof options, flags, NULL, note_skipped, NULL};

    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_convert_into("a.db", db, &options));
    OK(sdb_sql_open(db, NULL, &sql));
}

static void close_both(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    ck_assert_int_eq(sqlite3_close(lite), SQLITE_OK);
}

#define SAME(query) ck_assert_uint_gt(expect_same(lite, sql, query), 0)

static void run_both(const char *script)
{
    lite_run(lite, script);
    OK(sdb_sql_exec(sql, script, NULL, NULL));
}

/* ---- rows --------------------------------------------------------------------------------- */

/* any(): a value of any type, with sizes around every overflow threshold. */
static void give_any(sqlite3_context *context, int count, sqlite3_value **args)
{
    static const char *const pieces[] = {"a", "Z", " ", "\xc3\xa9", "\xe2\x82\xac", "7",
                                         "\xf0\x9f\x98\x80"};
    const uint32_t size = next_random(8) ? next_random(300) : next_random(9000);
    const int64_t integer = (int64_t)seed >> next_random(64);
    sqlite3_str *text = sqlite3_str_new(NULL);

    (void)count, (void)args;
    for (uint32_t i = 0; i < size / 2; i++) sqlite3_str_appendall(text, pieces[next_random(7)]);
    switch (next_random(5)) {
    case 0: sqlite3_result_int64(context, integer); break;
    case 1: sqlite3_result_double(context, (double)integer / (1 + next_random(3))); break;
    case 2: sqlite3_result_text(context, size > 1 ? sqlite3_str_value(text) : "", -1,
                                SQLITE_TRANSIENT); break;
    case 3: sqlite3_result_blob(context, size > 1 ? sqlite3_str_value(text) : "",
                                sqlite3_str_length(text), SQLITE_TRANSIENT); break;
    default: break;
    }
    sqlite3_free(sqlite3_str_finish(text));
}

START_TEST(random_tables_are_equal)
{
    static const char *const encodings[] = {"UTF-8", "UTF-16le", "UTF-16be"};
    int reserved = _i % 2 * 13;
    char *script;

    seed += (uint64_t)_i;
    lite = lite_open("a.db");
    ck_assert(!sqlite3_create_function(lite, "any", 0, SQLITE_UTF8, NULL, give_any, NULL, NULL));
    ck_assert(!sqlite3_file_control(lite, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved));
    script = sqlite3_mprintf(
        "PRAGMA page_size = %d; PRAGMA encoding = '%s'; PRAGMA auto_vacuum = %d; BEGIN;"
        "CREATE TABLE plain(a, b TEXT, c REAL, d NUMERIC);"
        "CREATE TABLE keyed(a, id INTEGER PRIMARY KEY, v AS (id %% 7), s AS (id / 2) STORED, b);"
        "CREATE TABLE clustered(a, n, k, b, PRIMARY KEY(k DESC, n, k)) WITHOUT ROWID;"
        "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %u) "
        "INSERT INTO plain SELECT any(), any(), any(), any() FROM n;"
        "INSERT INTO keyed(a, id, b) SELECT any(), (rowid - 50) * 1234567890123, any() FROM plain;"
        "INSERT INTO clustered SELECT any(), rowid, ifnull(any(), 0), any() FROM plain;"
        "DELETE FROM plain WHERE rowid %% 3 = 0; DELETE FROM clustered WHERE n %% 5 = 0;"
        "ALTER TABLE plain ADD e REAL DEFAULT 3; ALTER TABLE clustered ADD e DEFAULT 'new';"
        "UPDATE plain SET e = NULL WHERE rowid %% 2; COMMIT",
        512 << _i * 7 % 8, encodings[_i % 3], _i % 3, suite_count(120, 1500));
    lite_run(lite, script);
    sqlite3_free(script);
    copy_in(0);
    SAME("SELECT rowid, * FROM plain");
    SAME("SELECT * FROM keyed");
    SAME("SELECT * FROM clustered ORDER BY n");
    close_both();
}
END_TEST

START_TEST(schema_and_settings_are_kept)
{
    lite = lite_open("a.db");
    lite_run(lite,
        "PRAGMA user_version = -7; PRAGMA application_id = 99; PRAGMA ignore_check_constraints = 1;"
        "CREATE VIEW early AS SELECT a FROM t; CREATE VIEW broken AS SELECT f(x) FROM gone;"
        "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, a UNIQUE CHECK(a > 0), "
        "               p REFERENCES missing);"
        "CREATE TABLE log(rowid, oid); CREATE TABLE \"odd\n\"\"name\"(id INTEGER PRIMARY KEY DESC);"
        "CREATE TABLE twice(a, b, PRIMARY KEY(a COLLATE NOCASE, a)) WITHOUT ROWID;"
        "CREATE TABLE s(a INT, b ANY) STRICT; INSERT INTO s VALUES(1, '2');"
        "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES(new.a, 0); END;"
        "CREATE INDEX i ON t(a + 1) WHERE a < 9; INSERT INTO twice VALUES('x', 'y');"
        "INSERT INTO t(a, p) VALUES(-1, 5), (2, 6), (3, 7); DELETE FROM t WHERE a = 3;"
        "DELETE FROM log WHERE _rowid_ = 1; INSERT INTO \"odd\n\"\"name\" VALUES(5), (3); ANALYZE");
    copy_in(0);
    SAME("SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE name NOT LIKE 'sqlite_stat%' "
         "AND name <> 'sqlite_sequence' ORDER BY name");
    SAME("SELECT * FROM pragma_user_version, pragma_application_id");
    SAME("SELECT * FROM sqlite_stat1 ORDER BY 1, 2");
    SAME("SELECT * FROM twice, s, early ORDER BY 5");
    SAME("SELECT rowid, * FROM \"odd\n\"\"name\" ORDER BY 1");
    run_both("INSERT INTO t(a) VALUES(8)");
    SAME("SELECT * FROM t");
    SAME("SELECT _rowid_, * FROM log");
    close_both();
}
END_TEST

/* ---- virtual tables ----------------------------------------------------------------------- */

static void make_sentence(char *to, size_t size)
{
    const uint32_t words = next_random(20) ? next_random(8) : 150;

    *to = '\0';
    for (uint32_t i = 0; i < words; i++)
        (void)snprintf(to + strlen(to), size - strlen(to), " w%u",
                       next_random(1 + next_random(40)));
}

/* Small pages and single commits give many segments, with lists that span pages and deletes. */
START_TEST(full_text_indexes_are_equal)
{
    static const char *const options[] = {
        "content=''", "content=src, prefix='1 2'", "content='', detail=column",
        "content=src, detail=none", "content='', columnsize=0", "tokenize=porter"};
    char a[1000], b[1000], *script;

    seed += (uint64_t)_i;
    lite = lite_open("a.db");
    script = sqlite3_mprintf("PRAGMA journal_mode = MEMORY; CREATE TABLE src(a, u, b);"
                             "CREATE VIRTUAL TABLE f USING fts5(a, u UNINDEXED, b, %s);"
                             "CREATE VIRTUAL TABLE v USING fts5vocab(f, instance);"
                             "INSERT INTO f(f, rank) VALUES('pgsz', 64), ('rank', 'bm25(3, 1, 2)')",
                             options[_i % 6]);
    for (unsigned i = 0; i < suite_count(60, 1500); i++) {
        const int id = ((int)next_random(suite_count(40, 400)) - 5) * 100;

        lite_run(lite, script);
        sqlite3_free(script);
        make_sentence(a, sizeof a);
        make_sentence(b, sizeof b);
        script = sqlite3_mprintf(
            _i % 6 == 5 ? "DELETE FROM f WHERE rowid = %d;"
                        : "BEGIN; INSERT INTO f(f, rowid, a, u, b) SELECT 'delete', rowid, * "
                          "FROM src WHERE rowid = %d;", id);
        script = sqlite3_mprintf("%z DELETE FROM src WHERE rowid = %d;"
                                 "INSERT INTO src(rowid, a, u, b) SELECT %d, %Q, 'u', %Q WHERE %d;"
                                 "INSERT INTO f(rowid, a, u, b) SELECT rowid, * FROM src WHERE "
                                 "rowid = %d; %s", script, id, id, a, b, next_random(5), id,
                                 _i % 6 == 5 ? "" : "COMMIT");
    }
    sqlite3_free(script);
    lite_run(lite, "INSERT INTO src VALUES('not indexed', 0, 0)");
    copy_in(0);
    SAME("SELECT * FROM v ORDER BY 1, 2, 3, 4");
    SAME("SELECT rowid, a, u FROM f('w1* NOT w2') ORDER BY 1");
    if (_i % 6 < 2 || _i % 6 == 5) SAME("SELECT rowid, round(rank, 6) FROM f('w3') ORDER BY 1");
    SAME("SELECT count(*) FROM sqlite_schema WHERE name NOT LIKE 'f\\_%' ESCAPE '\\'");
    close_both();
}
END_TEST

START_TEST(rtrees_are_equal)
{
    lite = lite_open("a.db");
    lite_run(lite, "PRAGMA page_size = 512; CREATE VIRTUAL TABLE r USING rtree(id, a, b, c, d, +e);"
                   "CREATE VIRTUAL TABLE n USING rtree_i32(id, a, b);"
                   "WITH s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 300) "
                   "INSERT INTO r SELECT i - 9, i / 7.0, i, -i * 1e9, i % 13, 'x' || i FROM s;"
                   "INSERT INTO n SELECT id, -b, b FROM r; DELETE FROM r WHERE id % 4 = 0; VACUUM");
    copy_in(0);
    SAME("SELECT * FROM r ORDER BY id");
    SAME("SELECT * FROM n WHERE a < -100 ORDER BY id");
    close_both();
}
END_TEST

/* ---- what belongs to the application ------------------------------------------------------ */

static int compare_sizes(void *context, int a_size, const void *a, int b_size, const void *b)
{
    (void)context, (void)a, (void)b;
    return a_size - b_size;
}

static void give_argument(sqlite3_context *context, int count, sqlite3_value **args)
{
    sqlite3_result_value(context, args[count - 1]);
}

static void *refuse_image(void *context, uint64_t size)
{
    (void)context, (void)size;
    ck_abort_msg("an incomplete image was made");
}

static void assert_has_no_backup(const char *cause)
{
    const sdb_convert_options lenient = {.size = sizeof lenient,
                                         .flags = SDB_CONVERT_SKIP_UNSUPPORTED};
    sdb_db *copy;

    ck_assert_int_eq(sdb_convert_open("before", &lenient, &copy), SDB_OK);
    ck_assert_int_eq(sdb_backup(copy, "backup", NULL, NULL), SDB_INVALID);
    ck_assert_msg(strstr(sdb_errmsg(), cause), "%s", sdb_errmsg());
    ck_assert_int_eq(sdb_backup_to_memory(copy, 0, refuse_image, NULL), SDB_INVALID);
    ck_assert_int_eq(sdb_close(copy), SDB_OK);
    ck_assert_str_eq(listing(), "a.db before");
}

START_TEST(unsupported_objects_are_refused_or_reported)
{
    static const char *const objects[][2] = {
        {"CREATE TABLE o(a COLLATE sized, b, PRIMARY KEY(a, b)) WITHOUT ROWID;"
         "INSERT INTO o VALUES('x', 1), ('y', 2)", "table \"o\": it needs"},
        {"CREATE INDEX o ON t(mine(a))", "index \"o\": it needs the application's function mine"},
        {"CREATE INDEX o ON t(md5(a))", "index \"o\": it needs the application's function md5"},
        {"CREATE TABLE o(a, b AS (mine(a))); INSERT INTO o VALUES(1)", "table \"o\": it needs"},
        {"CREATE VIRTUAL TABLE o USING fts4(a, compress=trim, uncompress=trim)",
         "table \"o\": the FTS4 options compress"}};

    lite = lite_open("a.db");
    ck_assert(!sqlite3_create_collation(lite, "sized", SQLITE_UTF8, NULL, compare_sizes));
    ck_assert(!sqlite3_create_function(lite, "md5", 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, NULL,
                                       give_argument, NULL, NULL));
    ck_assert(!sqlite3_create_function(lite, "mine", 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, NULL,
                                       give_argument, NULL, NULL));
    lite_run(lite, "CREATE TABLE t(a CHECK(mine(a)), b COLLATE sized DEFAULT (mine('x')));"
                   "INSERT INTO t(a) VALUES(1)");
    lite_run(lite, objects[_i][0]);
    copy_file("a.db", "before");
    ck_assert_int_eq(sdb_convert("before", NULL, NULL), SDB_INVALID);
    ck_assert_msg(strstr(sdb_errmsg(), objects[_i][1]), "%s", sdb_errmsg());
    ck_assert(same_bytes("a.db", "before"));
    ck_assert_str_eq(listing(), "a.db before");
    assert_has_no_backup(objects[_i][1]);
    copy_in(SDB_CONVERT_SKIP_UNSUPPORTED);
    ck_assert_msg(strstr(notes, objects[_i][1]) == notes, "%s", notes);
    SAME("SELECT * FROM t");
    close_both();
}
END_TEST

static int cancel_on_other_thread(void *caller, uint64_t done, uint64_t total)
{
    (void)done, (void)total;
    return !pthread_equal(*(pthread_t *)caller, pthread_self());
}

static void *open_converted(void *out_status)
{
    pthread_t self = pthread_self();
    const sdb_convert_options lenient = {.size = sizeof lenient, .context = &self,
                                         .progress = cancel_on_other_thread,
                                         .flags = SDB_CONVERT_SKIP_UNSUPPORTED};

    *(sdb_status *)out_status = db ? sdb_convert_into("a.db", db, &lenient)
                                   : sdb_convert_open("a.db", &lenient, &db);
    return NULL;
}

static void *create_in_sqlite(void *script)
{
    ck_assert_int_eq(sqlite3_open("a.db", &lite), SQLITE_OK);
    ck_assert_int_eq(sqlite3_exec(lite, script, NULL, NULL, NULL), SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(lite), SQLITE_OK);
    return NULL;
}

/* A conversion to a file gets a thread. One into the caller's handle gets an error. */
START_TEST(a_deep_definition_is_never_left_out)
{
    sqlite3_str *text = sqlite3_str_new(NULL);
    sdb_status status;
    char *script;

    sqlite3_str_appendall(text, "CREATE TABLE deep(a CHECK (a = 0");
    for (int i = 1; i < 900; i++) sqlite3_str_appendf(text, " OR a = %d", i);
    sqlite3_str_appendall(text, ")); INSERT INTO deep VALUES (7)");
    script = sqlite3_str_finish(text);
    suite_call_on_stack(8192, create_in_sqlite, script);
    sqlite3_free(script);
    db = NULL;
    if (_i) OK(sdb_open(":memory:", NULL, &db));
    suite_call_on_stack(128 * sdb__stack_scale(), open_converted, &status);
    ck_assert_int_eq(status, _i ? SDB_LIMIT : SDB_OK);
    OK(sdb_sql_open(db, NULL, &sql));
    NESTS_DEEPLY();
    if (!_i) OK(sdb_sql_exec(sql, "SELECT a FROM deep", NULL, NULL));
    sdb_sql_close(sql);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_forged_definition_is_not_run)
{
    lite_script("a.db", "CREATE TABLE t(a); PRAGMA writable_schema = ON;"
                        "UPDATE sqlite_schema SET sql = 'ATTACH ''forged'' AS t'");
    ck_assert_int_eq(sdb_convert("a.db", NULL, NULL), SDB_CORRUPT);
    ck_assert_str_eq(listing(), "a.db");
}
END_TEST

/* ---- logs and journals -------------------------------------------------------------------- */

START_TEST(only_committed_changes_are_kept)
{
    const char *sidecar = _i ? "a.db-wal" : "a.db-journal";
    const char *kept = _i ? "a.db.sqlite-wal" : "a.db.sqlite-journal";
    sdb_convert_result result = {.size = sizeof result};
    struct stat about;

    leave_crashed(_i);
    copy_file("a.db", "main");
    copy_file(sidecar, "sidecar");
    ck_assert(chmod("a.db", 0640) == 0 && (geteuid() != 0 || chown("a.db", 12, 34) == 0));
    ck_assert_int_eq(symlink("a.db", "link"), 0);
    OK(sdb_convert("link", NULL, &result));
    ck_assert(result.tables == 1 && result.rows == 200 && !sdb_convert_is_sqlite("a.db"));
    ck_assert(lstat("a.db", &about) == 0 && about.st_mode == (S_IFREG | 0640));
    ck_assert(geteuid() != 0 || (about.st_uid == 12 && about.st_gid == 34));
    ck_assert_str_eq(result.original_suffix, ".sqlite");
    ck_assert(same_bytes("a.db.sqlite", "main") && same_bytes(kept, "sidecar"));
    expect_committed("a.db");
    expect_committed("a.db.sqlite");
    ck_assert_int_eq(sdb_convert("a.db", NULL, NULL), SDB_EXISTS);
    ck_assert_str_eq(listing(), "a.db a.db.sqlite link main sidecar");
}
END_TEST

START_TEST(a_live_writer_is_not_seen)
{
    sqlite3 *writer = lite_open("a.db");

    lite_run(writer, _i ? "PRAGMA journal_mode = WAL" : "PRAGMA journal_mode = PERSIST");
    lite_run(writer, "CREATE TABLE t(a); INSERT INTO t VALUES(1); BEGIN; INSERT INTO t VALUES(2)");
    lite = lite_open("a.db");
    copy_in(0);
    ck_assert_uint_eq(expect_same(lite, sql, "SELECT * FROM t"), 1);
    lite_run(writer, "COMMIT");
    ck_assert_int_eq(sqlite3_close(writer), SQLITE_OK);
    close_both();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("convert");
    TCase *cases = convert_case(suite, "content");

    seed = suite_seed("convert", 1);
    tcase_add_loop_test(cases, random_tables_are_equal, 0, (int)suite_count(3, 24));
    tcase_add_test(cases, schema_and_settings_are_kept);
    tcase_add_loop_test(cases, full_text_indexes_are_equal, 0, (int)suite_count(6, 18));
    tcase_add_test(cases, rtrees_are_equal);
    tcase_add_loop_test(cases, unsupported_objects_are_refused_or_reported, 0, 5);
    tcase_add_loop_test(cases, a_deep_definition_is_never_left_out, 0, 2);
    tcase_add_test(cases, a_forged_definition_is_not_run);
    tcase_add_loop_test(cases, only_committed_changes_are_kept, 0, 2);
    tcase_add_loop_test(cases, a_live_writer_is_not_seen, 0, 2);
    add_fault_cases(suite);
    return suite_run(suite);
}
