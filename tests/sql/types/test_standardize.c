/* SPDX-License-Identifier: Apache-2.0 */
/* test_standardize.c: ALTER TABLE and ALTER DATABASE … SET DIALECT standard. */
#include <stdarg.h>
#include <sdb/access.h>
#include <sdb/hook.h>

#include "engine/base/clock.h"
#include "tests/sql/sql_memory.h"

#define CONVERT "ALTER DATABASE SET DIALECT standard"
#define SCHEMA "SELECT name, sql FROM sqlite_schema ORDER BY name"

enum { TEXT_MAX = 1 << 14 };

struct text {
    char data[TEXT_MAX];
    size_t size;
};

__attribute__((format(printf, 2, 3))) static void add(struct text *t, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    t->size += (size_t)vsnprintf(t->data + t->size, TEXT_MAX - t->size, format, args);
    va_end(args);
    if (t->size >= TEXT_MAX) ck_abort_msg("the text is too long");
}

static int add_obstacle(void *context, sdb_stmt *row)
{
    static const unsigned shown[] = {0, 2, 3, 4}; /* severity, name, key, column */
    struct text *t = context;

    if (*(const char *)sdb_stmt_text(row, 0).data == 'n') return 0;
    for (unsigned i = 0; i < sizeof shown / sizeof *shown; i++) {
        const sdb_slice s = sdb_stmt_text(row, shown[i]);

        if (!s.size) continue;
        add(t, "%s%.*s", i ? " " : t->size ? ";" : "", (int)s.size, (const char *)s.data);
    }
    return 0;
}

/* The errors and changes of a dry run. */
static const char *obstacles(const char *alter)
{
    static struct text found, statement;

    found.size = statement.size = 0;
    *found.data = '\0';
    add(&statement, "%s DRY RUN", alter);
    OK(sdb_sql_exec(sql, statement.data, add_obstacle, &found));
    return found.data;
}

static void convert(const char *alter)
{
    OK(sdb_sql_exec(sql, alter, NULL, NULL));
    GIVES("PRAGMA integrity_check", "ok");
}

START_TEST(rows_that_do_not_fit_are_listed_and_nothing_changes)
{
    struct text before = {0};

    DO("CREATE TABLE t(i INT, s TINYINT, d DATE, ts DATETIME, p DECIMAL(5, 2), b BOOLEAN, x BLOB, "
       "j JSON, n NUMERIC);"
       "INSERT INTO t(i) VALUES (1), (1.5), ('x'); INSERT INTO t(s) VALUES (300);"
       "INSERT INTO t(d) VALUES ('2024-01-31 10:00'), ('2024-01-31 00:00:00');"
       "INSERT INTO t(ts) VALUES (1700000000), ('2024-01-31T10:00+02:00'), ('2024-01-31T10:00Z');"
       "INSERT INTO t(p) VALUES (9.995), (1000), (9.99); INSERT INTO t(b) VALUES (2), ('t');"
       "INSERT INTO t(x) VALUES ('text'); INSERT INTO t(j) VALUES ('{'), (5);"
       "INSERT INTO t(n) VALUES (0.1 + 0.2), (0.3);"
       "CREATE TABLE k(a TEXT PRIMARY KEY, n INT); INSERT INTO k VALUES (NULL, 1);"
       "CREATE TABLE w(a TEXT, b INT, c INT, PRIMARY KEY (a, b)) WITHOUT ROWID;"
       "INSERT INTO w VALUES ('it''s', 2, 'x');"
       "CREATE TABLE c(n INT CHECK (n > 0)); PRAGMA ignore_check_constraints = ON;"
       "INSERT INTO c VALUES (1), (0)");
    add(&before, "%s", sql_rows(sql, SCHEMA));
    ck_assert_str_eq(obstacles(CONVERT),
                     "error t 2 i;error t 3 i;error t 4 s;error t 5 d;error t 7 ts;error t 8 ts;"
                     "error t 10 p;error t 11 p;error t 13 b;error t 15 x;error t 16 j;"
                     "error k 1 a;error w 'it''s', 2 c;error c 2");
    BALKS(CONVERT " FORCE", "14 findings that DRY RUN lists; the first is in table t, row 2: 1.5");
    GIVES(SCHEMA, before.data);
    GIVES("PRAGMA dialect; SELECT count(*) FROM sqlite_temp_schema", "sqlite;0");
    BALKS("ALTER TABLE missing SET DIALECT standard", "no such table");
    BALKS("ALTER DATABASE missing SET DIALECT standard", "unknown database");
    BALKS("CREATE TEMP TABLE u(a); ALTER TABLE u SET DIALECT standard", "temporary");
}
END_TEST

START_TEST(keys_that_collide_or_no_longer_match_are_listed)
{
    DO("CREATE TABLE u(at DATETIME UNIQUE, e TEXT, g TEXT AS (upper(e)));"
       "CREATE UNIQUE INDEX by_e ON u(lower(e) DESC) WHERE e <> '';"
       "INSERT INTO u VALUES ('2024-01-31T10:00', 'é'), ('2024-01-31 10:00:00', 'É'), (NULL, ''),"
       "(NULL, '')");
    ck_assert_str_eq(obstacles(CONVERT), "change u;change by_e;change u 1 g;error u 1 at;"
                                         "error u 2 at;error by_e 1;error by_e 2");
    DO("DROP TABLE u; CREATE TABLE p(at DATETIME PRIMARY KEY);"
       "CREATE TABLE c(at DATETIME REFERENCES p ON DELETE CASCADE ON UPDATE CASCADE);"
       "INSERT INTO p VALUES ('2024-01-31T10:00'); INSERT INTO c SELECT * FROM p;"
       "INSERT INTO c VALUES ('2020-01-01 00:00:00'); PRAGMA foreign_keys = ON");
    ck_assert_str_eq(obstacles("ALTER TABLE p SET DIALECT standard"), "error p 1 at");
    ck_assert_str_eq(obstacles("ALTER TABLE c SET DIALECT standard"), "error c 1 at");
    ck_assert_str_eq(obstacles(CONVERT), "change c 2");
    convert(CONVERT " FORCE");
    GIVES("SELECT * FROM c JOIN p USING (at); PRAGMA foreign_keys", "2024-01-31 10:00:00;1");
    GIVES("DELETE FROM p; SELECT * FROM c", "2020-01-01 00:00:00");
}
END_TEST

static const char application[] =
    "PRAGMA user_version = 7; PRAGMA foreign_keys = ON;"
    "CREATE TABLE [my users](id INTEGER PRIMARY KEY AUTOINCREMENT, name VARCHAR(20) COLLATE NOCASE "
    "  UNIQUE CHECK (name <> \"root\"), n UNSIGNED BIG INT DEFAULT 7, half INT AS (n / 2), "
    "  made DATETIME DEFAULT CURRENT_TIMESTAMP, seen TEXT DEFAULT (date('now')), any_value, "
    "  cash MONEY, serial SERIAL, at DATETIME(6) DEFAULT (datetime('now')), big BLOB);"
    "CREATE TABLE post(user INT REFERENCES [my users] ON DELETE CASCADE, price DECIMAL(8, 2), "
    "  ok BOOLEAN DEFAULT 0);"
    "CREATE TABLE log(what TEXT) STRICT; CREATE TABLE w(k TEXT PRIMARY KEY, d DATE) TYPED, "
    "  WITHOUT ROWID; CREATE TABLE u AS SELECT DATE '2024-01-31' AS d;"
    "CREATE INDEX cheap ON post(user / 2) WHERE price < 10;"
    "CREATE VIEW v AS SELECT name, n / 2 AS h, (SELECT user FROM post) AS u FROM [my users] "
    "  WHERE name LIKE 'a%' OR name IS NULL ORDER BY name;"
    "CREATE MATERIALIZED VIEW m AS SELECT user / 2 AS h, count(*) AS n FROM post GROUP BY 1;"
    "CREATE TRIGGER added AFTER INSERT ON post BEGIN INSERT INTO log VALUES ('+' || "
    "  (new.user / 2)); END;"
    "CREATE TRIGGER gone AFTER DELETE ON post BEGIN INSERT INTO log VALUES (\"gone\"); END;"
    "INSERT INTO [my users](id, name, cash, big, serial) VALUES "
    "  (3, 'Ann', 1.5, zeroblob(300000), 1), (5, NULL, 'n/a', NULL, 2), (9, 'x', 0, NULL, 3);"
    "DELETE FROM [my users] WHERE id = 9;"
    "INSERT INTO post(rowid, user, price) VALUES (10, 3, 9.5), (20, 5, 20);"
    "INSERT INTO w VALUES ('a', '2024-01-31'); ANALYZE";

static const char application_queries[] =
    "/* sdb:sqlite */ SELECT id, name, n, half, cash, length(big), made, seen FROM \"my users\";"
    "SELECT rowid, user FROM post; SELECT * FROM v; SELECT * FROM m ORDER BY 1; SELECT * FROM log;"
    "SELECT * FROM w, u; SELECT * FROM sqlite_sequence; "
    "SELECT * FROM sqlite_stat1 ORDER BY 1, 2 NULLS FIRST; PRAGMA user_version";

static void count_change(void *context, sdb_action change, const char *database,
                         const char *table, int64_t rowid)
{
    (void)change, (void)database, (void)table, (void)rowid;
    ++*(int *)context;
}

START_TEST(a_file_keeps_its_results_and_its_behavior)
{
    const sdb_options options = kv_options(4096);
    struct io *disk = kv_disk(1);
    struct text before = {0}, schema = {0};
    sdb_stmt *prepared;
    sdb_sql *other;
    int changes = 0;

    close_memory();
    db = kv_open(disk, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    OK(sdb_sql_open(db, NULL, &other));
    DO(application);
    add(&before, "%s", sql_rows(sql, application_queries));
    add(&schema, "%s", sql_rows(sql, SCHEMA));
    OK(sdb_stmt_prepare(other, "SELECT price FROM post", SDB_SQL_WHOLE, &prepared, NULL));
    sdb_sql_on_row(sql, count_change, &changes);
    convert("BEGIN;" CONVERT);
    ck_assert_int_eq(changes, 0);
    GIVES("PRAGMA dialect; ROLLBACK; PRAGMA dialect", "standard;sqlite");
    GIVES(SCHEMA, schema.data);

    convert(CONVERT);
    GIVES(application_queries, before.data);
    OK(sdb_stmt_step(prepared));
    ck_assert(kv_is(sdb_stmt_text(prepared, 0), "9.50"));
    sdb_stmt_free(prepared);
    sdb_sql_close(other);
    sdb_sql_close(sql);
    db = kv_reopen(disk, &options, db);
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES(application_queries, before.data);
    GIVES("SELECT name FROM sqlite_schema WHERE sql NOT LIKE '%sdb:standard%' ORDER BY 1",
          "sqlite_sequence;sqlite_stat1");
    schema.size = 0;
    add(&schema, "%s", sql_rows(sql, "PRAGMA schema_version"));
    DO(CONVERT);
    GIVES("PRAGMA schema_version", schema.data);

    GIVES("INSERT INTO \"my users\"(name) VALUES ('b') RETURNING id, half, length(seen)",
          "10|3|10");
    BALKS("INSERT INTO \"my users\"(name) VALUES ('ANN')", "UNIQUE");
    BALKS("INSERT INTO \"my users\"(name) VALUES ('root')", "CHECK");
    BALKS("INSERT INTO post(user) VALUES ('x')", "cannot store");
    GIVES("INSERT INTO post(user) VALUES (3); DELETE FROM \"my users\" WHERE id = 5;"
          "SELECT * FROM log; SELECT * FROM m", "+1;+2;+1;gone;1|2");
    close_memory();
    sdb__io_free(disk);
    open_memory();
}
END_TEST

static int fail_later(void *context)
{
    return --*(int *)context < 0;
}

/* The overflow shows only when the last view is filled, after all tables have been copied. */
START_TEST(a_failure_midway_changes_nothing)
{
    struct text before = {0}, schema = {0};
    int polls = 0;

    DO(application);
    DO("CREATE TABLE z(a INT); INSERT INTO z VALUES (1);"
       "CREATE MATERIALIZED VIEW last AS SELECT a * 9223372036854775807 * 2 AS n FROM z");
    add(&before, "%s", sql_rows(sql, application_queries));
    add(&schema, "%s", sql_rows(sql, SCHEMA));
    BALKS(CONVERT, "cannot convert view last");
    GIVES(SCHEMA, schema.data);
    DO("BEGIN; INSERT INTO z VALUES (2)");
    BALKS(CONVERT, "overflow");
    GIVES("COMMIT; SELECT count(*) FROM z; PRAGMA dialect", "2;sqlite");
    DO("INSERT INTO z SELECT 0 FROM generate_series(1, 5000)");
    sdb_sql_on_progress(sql, fail_later, &polls);
    BALKS(CONVERT, "SDB_CANCELLED");
    sdb_sql_on_progress(sql, NULL, NULL);
    GIVES(SCHEMA, schema.data);
    GIVES(application_queries, before.data);
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(one_table_takes_along_what_names_it)
{
    DO("ATTACH ':memory:' AS aux; CREATE TABLE t(a TEXT); CREATE TABLE aux.t(a INT, d DATE);"
       "CREATE TABLE aux.other(a INT); CREATE VIEW aux.v AS SELECT a / 2 AS h FROM t;"
       "CREATE VIEW aux.vv AS SELECT h / 2 FROM v; CREATE VIEW aux.apart AS SELECT 7 / 2;"
       "CREATE TRIGGER aux.copy AFTER INSERT ON other BEGIN "
       "INSERT INTO t(a) VALUES (new.rowid / 2); END; INSERT INTO aux.t VALUES (15, NULL)");
    convert("ALTER TABLE aux.t SET DIALECT standard");
    GIVES("SELECT name FROM aux.sqlite_schema WHERE sql LIKE '%sdb:standard%' ORDER BY 1",
          "copy;t;v;vv");
    GIVES("INSERT INTO other VALUES (0); SELECT * FROM vv; PRAGMA aux.dialect", "3;0;sqlite");
    convert("ALTER DATABASE aux SET DIALECT standard");
    GIVES("SELECT * FROM apart; PRAGMA aux.dialect; PRAGMA dialect; SELECT sql FROM sqlite_schema",
          "3;standard;sqlite;CREATE TABLE t(a TEXT)");
}
END_TEST

START_TEST(definitions_that_would_differ_are_named)
{
    static const char *const views[] = {
        "SELECT lower(s) FROM t", "SELECT CAST(r AS INT) FROM t", "SELECT i + i || s FROM t",
        "SELECT d + 1 FROM t", "SELECT p / 2 FROM t", "SELECT b || '' FROM t",
        "SELECT 1 FROM t WHERE d > '2024'", "SELECT 1 FROM t WHERE s LIKE 'é'",
        "SELECT r % 2 FROM t", "SELECT i FROM t UNION SELECT s FROM t", "SELECT s ->> 'a' FROM t",
        "SELECT 1 UNION SELECT 2 INTERSECT SELECT 3", "SELECT * FROM missing",
        "SELECT 1 FROM t NATURAL JOIN (SELECT s AS d FROM t)",
        "SELECT quote(nullif(i, 0.5)) FROM t",
        "SELECT sum(i) AS i FROM t GROUP BY s HAVING i > 1",
        "WITH c(x) AS (SELECT * FROM (SELECT d FROM t)) SELECT x - 1 FROM c"};

    DO("CREATE TABLE t(i INT, r REAL, s TEXT, d DATE, p DECIMAL(8, 2), b BOOLEAN)");
    for (size_t i = 0; i < sizeof views / sizeof *views; i++) {
        struct text create = {0};

        add(&create, "DROP VIEW IF EXISTS v; CREATE VIEW v AS %s", views[i]);
        DO(create.data);
        ck_assert_msg(strncmp(obstacles(CONVERT), "change v", 8) == 0, "%s", views[i]);
    }
    DO("DROP VIEW v; CREATE VIEW v AS SELECT i, s FROM t GROUP BY i;"
       "CREATE TABLE e(d DATE DEFAULT '', at DATE DEFAULT CURRENT_TIMESTAMP);"
       "CREATE TRIGGER g AFTER INSERT ON t BEGIN UPDATE t SET i = r; END");
    ck_assert_str_eq(obstacles(CONVERT), "change g;error e;change e;error v");
    DO("DROP VIEW v; DROP TABLE e");
    BALKS(CONVERT, "trigger g: t.i may convert");
    convert(CONVERT " FORCE");
    GIVES("INSERT INTO t(r) VALUES (1.75); SELECT i FROM t", "2");
}
END_TEST

START_TEST(readers_of_values_that_change_are_named)
{
    DO("CREATE TABLE t(a TIMESTAMP, b TIMESTAMP, n INT);"
       "INSERT INTO t VALUES ('2024-01-01 09:00:00', '2024-01-01 10:00:00', 1);"
       "CREATE VIEW early AS SELECT n FROM t WHERE a < b;"
       "CREATE VIEW other AS SELECT count(*), max(b) FROM t;"
       "CREATE VIEW whole AS SELECT DISTINCT * FROM t");
    ck_assert_str_eq(obstacles(CONVERT), "");
    GIVES("UPDATE t SET a = '2024-01-01T09:00:00'; SELECT count(*) FROM early", "0");
    ck_assert_str_eq(obstacles(CONVERT), "change early a;change whole a");
    BALKS(CONVERT, "may compare differently");
    convert(CONVERT " FORCE");
    GIVES("SELECT count(*) FROM early", "1");
}
END_TEST

/* Each column's name, and then its value. */
static int add_named_values(void *context, sdb_stmt *row)
{
    for (unsigned i = 0; i < sdb_stmt_columns(row); i++) {
        const sdb_slice s = sdb_stmt_text(row, i);

        add(context, "%s=%.*s;", sdb_stmt_name(row, i), (int)s.size, (const char *)s.data);
    }
    return 0;
}

START_TEST(results_keep_their_names_and_only_strings_change_quotes)
{
    static const char *const views[] = {
        "SELECT a/b, a * 0.5, date('2020-01-31') /* note */, \"word\", [a] FROM t",
        "SELECT \"a/b\" FROM halves", "SELECT \"count(*)\" FROM (SELECT count(*) FROM t)",
        "SELECT \"c\" FROM (SELECT c COLLATE NOCASE FROM t)",
        "SELECT \"a:1\" FROM (SELECT a, a FROM t)", "SELECT \"p\" FROM t AS z(p)",
        "SELECT a AS \"x\" FROM t UNION SELECT b FROM t ORDER BY \"x\"",
        "SELECT t.a AS n FROM t JOIN t AS u ON \"n\" = 7",
        "SELECT c FROM t WHERE \"t\" MATCH \"fox\"", "SELECT \"word\" AS w FROM json_each('1')"};
    struct text queries = {0}, before = {0}, after = {0};

    DO("CREATE TABLE t(a INT, b INT, c TEXT CHECK (c <> \"none\"));"
       "CREATE TABLE log(x, flag TEXT DEFAULT false);"
       "CREATE INDEX words ON t USING fulltext(c); CREATE VIEW halves AS SELECT a/b FROM t;"
       "INSERT INTO t VALUES (7, 2, 'fox');"
       "CREATE TRIGGER g AFTER INSERT ON log BEGIN INSERT INTO t(b, c) "
       "SELECT 1, \"max(c)\" || \"es\" FROM (SELECT max(c) FROM t); END");
    for (size_t i = 0; i < sizeof views / sizeof *views; i++) {
        struct text create = {0};

        add(&create, "CREATE VIEW v%zu AS %s", i, views[i]);
        DO(create.data);
        add(&queries, "SELECT * FROM v%zu;", i);
    }
    OK(sdb_sql_exec(sql, queries.data, add_named_values, &before));
    convert(CONVERT " FORCE");
    OK(sdb_sql_exec(sql, queries.data, add_named_values, &after));
    ck_assert_str_eq(after.data, before.data);
    GIVES("INSERT INTO log(x) VALUES (1) RETURNING flag; SELECT c FROM t WHERE b = 1", "0;foxes");
}
END_TEST

static sdb_verdict hide_secret(void *context, const sdb_access *access)
{
    (void)context;
    return access->action == SDB_READ && strcmp(access->detail, "secret") == 0 ? SDB_IGNORE
                                                                               : SDB_ALLOW;
}

START_TEST(findings_show_nothing_that_may_not_be_read)
{
    DO("CREATE TABLE t(secret INT); INSERT INTO t VALUES ('x')");
    sdb_sql_on_access(sql, hide_secret, NULL);
    BALKS(CONVERT " DRY RUN", "SDB_DENIED");
    BALKS("ALTER TABLE t SET DIALECT standard", "SDB_DENIED");
}
END_TEST

/* ---- random views ------------------------------------------------------------------------- */

#define PICK(seed, list) (list)[random_below(seed, sizeof(list) / sizeof *(list))]

/* In a form, @ stands for an expression. */
static void add_form(struct text *t, uint64_t *seed, const char *form, int depth)
{
    static const char *const leaves[] = {
        "i", "i", "k", "k", "r", "s", "s", "d", "ts", "p", "b", "x", "[i]", "\"s\"", "\"word\"",
        "0", "2", "-7", "0.1", "2.5", "'a'", "'12'", "'2024-01-31'", "NULL", "true"};
    static const char *const forms[] = {
        "@ + @", "@ - @", "@ * @", "@ / @", "@/(@)", "@ % @", "@ || @", "(@)", "- @", "@ & @",
        "@ = @", "@ < @", "@ >= @", "@ IS @", "@ AND @", "NOT (@)", "@ IS NULL", "@ LIKE 'A%'",
        "@ LIKE '%1%'", "@ IN (@, @)", "(@) BETWEEN (@) AND (@)", "coalesce(@, @)", "nullif(@, @)",
        "CASE WHEN @ THEN @ ELSE @ END", "CASE @ WHEN @ THEN @ END", "iif(@, @, @)", "abs(@)",
        "length(@)", "substr(@, 1, 4)", "upper(@)", "round(@)", "round(@, 1)", "hex(@)", "date(@)",
        "date(@, '+1 day')", "strftime('%Y', @)", "typeof(@)", "quote(@)", "json_array(@)",
        "CAST(@ AS TEXT)", "CAST(@ AS INTEGER)", "CAST(@ AS REAL)", "CAST(@ AS NUMERIC)",
        "(SELECT @ FROM t ORDER BY k, id)", "(SELECT max(@) FROM t)", "@ IN (SELECT @ FROM t)",
        "concat(@, @)", "replace(@, '1', 'x')", "instr(@, '1')", "sign(@)", "max(@, @)"};

    for (; *form; form++) {
        if (*form != '@') add(t, "%c", *form);
        else if (!depth || !random_below(seed, 4)) add(t, "%s", PICK(seed, leaves));
        else add_form(t, seed, PICK(seed, forms), depth - 1);
    }
}

/* Numbers are compared by value, because an integer may become a real or a decimal. */
static int add_result(void *context, sdb_stmt *row)
{
    for (unsigned i = 0; i < sdb_stmt_columns(row); i++) {
        const sdb_type type = sdb_stmt_type(row, i);
        const char *declared = sdb_stmt_result_type(row, i).name;
        const sdb_slice s = sdb_stmt_text(row, i);

        if (type == SDB_NULL) add(context, "NULL|");
        else if (type == SDB_INTEGER || type == SDB_REAL ||
                 (declared && strcmp(declared, "DECIMAL") == 0))
            add(context, "%.9f|", sdb_stmt_real(row, i) + 0.0);
        else add(context, "'%.*s'|", (int)s.size, s.size ? (const char *)s.data : "");
    }
    return 0;
}

/* Returns whether the view was converted, and then has the same rows. */
static bool converts_alike(const char *view)
{
    struct text before = {0}, after = {0};
    bool is_converted = false;

    DO("BEGIN");
    if (sdb_sql_exec(sql, view, NULL, NULL) == SDB_OK &&
        sdb_sql_exec(sql, "SELECT * FROM v", add_result, &before) == SDB_OK) {
        const sdb_status status = sdb_sql_exec(sql, CONVERT, NULL, NULL);

        is_converted = status == SDB_OK;
        ck_assert_msg(is_converted || strstr(sdb_errmsg(), "first is in view v"), "%s: %s", view,
                      sdb_errmsg());
    }
    if (is_converted && sdb_sql_exec(sql, "SELECT * FROM v", add_result, &after) != SDB_OK)
        add(&after, "%s", sdb_errmsg());
    if (is_converted && strcmp(before.data, after.data) != 0)
        ck_abort_msg("%s\n%s\n%s", view, before.data, after.data);
    DO("ROLLBACK");
    return is_converted;
}

START_TEST(a_random_view_keeps_its_rows_or_is_reported)
{
    static const char *const queries[] = {
        "SELECT @ FROM t", "SELECT id FROM t WHERE @", "SELECT id FROM t ORDER BY (@) + 0, id",
        "SELECT id, @ AS e FROM t ORDER BY e, id", "SELECT @ FROM t UNION ALL SELECT @ FROM t",
        "SELECT @ FROM t a NATURAL JOIN (SELECT @ AS s FROM t) ORDER BY id",
        "SELECT sum(@), min(@), count(@) FROM t", "SELECT avg(@), group_concat(@) FROM t",
        "SELECT @ AS e, count(*) FROM t GROUP BY e ORDER BY 1",
        "SELECT rank() OVER (ORDER BY @) FROM t ORDER BY id",
        "WITH c AS (SELECT id, @ AS i, k, r, @ AS s, d, ts, p, b, x FROM t) SELECT @ FROM c"};
    const unsigned count = suite_counts(40, 300, 10000);
    uint64_t seed = suite_seed("standardize", 1);
    unsigned converted = 0;

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, i INT, k UNSIGNED BIG INT, r DOUBLE, s VARCHAR(9), "
       "d DATE, ts DATETIME, p DECIMAL(8, 2), b BOOLEAN, x);"
       "INSERT INTO t VALUES (1, 7, 2, 2.5, 'ab', '2024-01-31', '2024-01-31 00:00:00', 5, 1, 1),"
       "(2, -3, 0, 0.1, '12', '2023-12-01', '2024-02-01 10:30:00', 9.99, 0, 'a'),"
       "(3, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL),"
       "(4, 0, 12, -4, 'Aé', '2024-02-29', '2020-01-01 23:59:59', -0.5, 1, 2.5)");
    for (unsigned i = 0; i < count; i++) {
        struct text view = {0};

        add(&view, "CREATE VIEW v AS ");
        add_form(&view, &seed, PICK(&seed, queries), 1 + (int)random_below(&seed, 2));
        converted += converts_alike(view.data);
    }
    printf("converted %u of %u views\n", converted, count);
    ck_assert_uint_gt(converted, count / 8);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("standardize");
    TCase *cases = tcase_create("standardize");

    tcase_set_timeout(cases, 300);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, rows_that_do_not_fit_are_listed_and_nothing_changes);
    tcase_add_test(cases, keys_that_collide_or_no_longer_match_are_listed);
    tcase_add_test(cases, a_file_keeps_its_results_and_its_behavior);
    tcase_add_test(cases, a_failure_midway_changes_nothing);
    tcase_add_test(cases, one_table_takes_along_what_names_it);
    tcase_add_test(cases, definitions_that_would_differ_are_named);
    tcase_add_test(cases, readers_of_values_that_change_are_named);
    tcase_add_test(cases, results_keep_their_names_and_only_strings_change_quotes);
    tcase_add_test(cases, findings_show_nothing_that_may_not_be_read);
    tcase_add_test(cases, a_random_view_keeps_its_rows_or_is_reported);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
