/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_vtab.c: virtual tables through SQLite's interface. It is linked with the drop-in library,
 * and with libsqlite3 (test_vtab_sqlite), which confirms that the expectations are SQLite's.
 */
#include "tests/sql/module/sample_modules.h"
#include "tests/sql/sqlite3/shim_fixture.h"

#define EVENTS(wanted) ck_assert_str_eq(probe_events(&probe), wanted)
#define FAILS(text, code, message)                                                                 \
    do {                                                                                           \
        RETURNS(db, text, message);                                                                \
        ck_assert_int_eq(sqlite3_extended_errcode(db), code);                                      \
    } while (0)

static sqlite3 *db;
static struct probe probe;

static void count_destruction(void *context)
{
    ((struct probe *)context)->destructions++;
}

static sqlite3 *open_with_modules(void)
{
    sqlite3 *opened;

    OK(sqlite3_open(":memory:", &opened));
    OK(sqlite3_create_module(opened, "series", &series_module, &probe));
    OK(sqlite3_create_module_v2(opened, "store", &store_module, &probe, count_destruction));
    return opened;
}

static void setup(void)
{
    probe = (struct probe){.tables = 0};
    db = open_with_modules();
    RUN(db, "CREATE VIRTUAL TABLE t USING store;"
            "INSERT INTO t(k, v, secret) VALUES(1, 'one', 's'), (2, 'two', NULL), (3, 'three', 3)");
    (void)probe_events(&probe);
}

static void teardown(void)
{
    OK(sqlite3_close(db));
    ck_assert_int_eq(probe.tables, 0);
    ck_assert_int_eq(probe.cursors, 0);
    ck_assert_int_ge(probe.destructions, 1);
}

/* ---- reading ------------------------------------------------------------------------------ */

START_TEST(arguments_constrain_hidden_columns)
{
    RETURNS(db, "SELECT * FROM series(2, 4)", "2;3;4");
    RETURNS(db, "SELECT rowid, value, start, stop FROM series WHERE stop = 2 AND start = 2",
            "20|2|2|2");
    RETURNS(db, "SELECT sum(value), count(*) FROM series(1, 1000)", "500500|1000");
    RETURNS(db, "SELECT name FROM pragma_table_info('series')", "value");
    FAILS("SELECT * FROM series", SQLITE_ERROR, "series needs a start");
    FAILS("SELECT * FROM series(1, 2, 3)", SQLITE_ERROR, "too many arguments on series() - max 2");
    FAILS("CREATE VIRTUAL TABLE s USING series", SQLITE_ERROR, "no such module: series");
    FAILS("SELECT * FROM store", SQLITE_ERROR, "no such table: store");
    FAILS("DELETE FROM series", SQLITE_ERROR, "table series may not be modified");
    FAILS("SELECT * FROM series(-14, 0)", SQLITE_ERROR, "unlucky");
}
END_TEST

START_TEST(joins_supply_required_arguments)
{
    RETURNS(db, "SELECT a.value, b.value FROM series(a.value, 2) b, series(1, 2) a", "1|1;1|2;2|2");
    RETURNS(db, "SELECT k, value FROM t LEFT JOIN series(k, 2) ORDER BY 1, 2",
            "1|1;1|2;2|2;3|NULL");
    RETURNS(db, "SELECT (SELECT sum(value) FROM series(1, k)) FROM t", "1;3;6");
    RETURNS(db, "SELECT value FROM series WHERE start IN (1, 3, 1) AND stop = 3 ORDER BY 1",
            "1;2;3;3");
    FAILS("SELECT * FROM series(b.value) a, series(a.value) b", SQLITE_ERROR, "no query solution");
}
END_TEST

START_TEST(order_and_limit_are_pushed_down)
{
    RETURNS(db, "SELECT * FROM series(1, 1000000000) ORDER BY value DESC LIMIT 2",
            "1000000000;999999999");
    EVENTS("step -1 limit 2");
    ck_assert_int_le(probe.steps, 2);
    RETURNS(db, "SELECT * FROM series(1) LIMIT 2 OFFSET 3", "4;5");
    RETURNS(db, "SELECT * FROM series(1) WHERE value % 2 = 0 LIMIT 2", "2;4");
    RETURNS(db, "SELECT * FROM series(1, 9) ORDER BY -value LIMIT 2", "9;8");
    RETURNS(db, "SELECT count(*) FROM series(1, 9) LIMIT 2", "9");
    RETURNS(db, "SELECT DISTINCT value / 3 FROM series(1, 9) LIMIT 3", "0;1;2");
    RETURNS(db, "SELECT * FROM series(1, 2) LIMIT -1", "1;2");
}
END_TEST

START_TEST(best_index_sees_operators_collations_and_literals)
{
    static const char *const cases[][2] = {
        {"value = 5", "2 BINARY 5"},         {"5 < value", "4 BINARY 5"},
        {"value <= ?", "8 BINARY ?"},        {"value < 2.5", "16 BINARY 2.5"},
        {"value COLLATE nocase >= 'a'", "32 NOCASE a"},
        {"value <> 1", "68 BINARY 1"},       {"value IS 1", "72 BINARY 1"},
        {"value IS NOT 1", "69 BINARY 1"},   {"value IS NULL", "71 BINARY ?"},
        {"value NOT NULL", "70 BINARY ?"},   {"value GLOB '*a'", "66 BINARY *a"},
        {"value LIKE '%a'", "65 BINARY %a"}, {"value BETWEEN 1 AND 2", "32 BINARY 1, 8 BINARY 2"}};
    char text[200];

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(text, sizeof text, "SELECT 1 FROM series(1) WHERE %s", cases[i][0]);
        OK(sqlite3_finalize(prepare(db, text)));
        ck_assert_msg(sqlite3_stricmp(strchr(probe.plan, ',') ? strchr(probe.plan, ',') + 2 : "",
                                      cases[i][1]) == 0, "%s: %s", cases[i][0], probe.plan);
    }
    RETURNS(db, "SELECT stop FROM series WHERE start = 1 AND stop = 1", "1");
    ck_assert_str_eq(probe.plan, "columns 6");
}
END_TEST

START_TEST(constraints_without_omit_are_checked_again)
{
    RETURNS(db, "SELECT * FROM t WHERE k > 2", "3|three");
    EVENTS("[WHERE k >= ?1] ");
    RETURNS(db, "SELECT secret FROM t WHERE rowid = 1", "s");
    EVENTS("[WHERE id = ?1] ");
    RETURNS(db, "SELECT k FROM t WHERE v MATCH 'e' AND k <> 1", "3");
    EVENTS("[WHERE instr(v, ?1)] ");
    RUN(db, "CREATE VIRTUAL TABLE g USING store(gap)");
    FAILS("SELECT * FROM g WHERE k = 1", SQLITE_ERROR, "g.xBestIndex malfunction");
}
END_TEST

START_TEST(tables_overload_functions)
{
    OK(sqlite3_overload_function(db, "starts", 2));
    OK(sqlite3_overload_function(db, "upper", 1));
    RETURNS(db, "SELECT UPPER(v), upper(v || ''), starts(v, 'tw') FROM t WHERE k > 1",
            "t:two|TWO|1;t:three|THREE|0");
    (void)probe_events(&probe);
    RETURNS(db, "SELECT k FROM t WHERE starts(v, 't')", "2;3");
    EVENTS("[WHERE instr(v, ?1) = 1] ");
    FAILS("SELECT starts('a', 'b')", SQLITE_ERROR,
          "unable to use function starts in the requested context");
    FAILS("SELECT * FROM t WHERE k MATCH 1", SQLITE_ERROR,
          "unable to use function MATCH in the requested context");
}
END_TEST

START_TEST(errors_keep_their_code_and_message)
{
    static const char *const callbacks[] = {"plan", "open", "filter", "next", "column", "rowid"};
    char message[40];

    for (size_t i = 0; i < sizeof callbacks / sizeof *callbacks; i++) {
        probe.fails = callbacks[i];
        (void)snprintf(message, sizeof message, "%s failed", callbacks[i]);
        FAILS("SELECT rowid, * FROM t", i ? SQLITE_IOERR_DELETE : SQLITE_ERROR, message);
        ck_assert_int_eq(probe.cursors, 0);
    }
}
END_TEST

/* ---- writing ------------------------------------------------------------------------------ */

START_TEST(update_gets_rowids_and_columns)
{
    RUN(db, "INSERT INTO t VALUES(4, 'four')");
    EVENTS("begin (NULL,NULL,4,four,NULL) sync commit ");
    ck_assert_int_eq(sqlite3_last_insert_rowid(db), 4);
    RUN(db, "BEGIN; INSERT INTO t(rowid, k) VALUES(9, 5)");
    EVENTS("begin (NULL,9,5,NULL,NULL) ");
    ck_assert_int_eq(sqlite3_last_insert_rowid(db), 9);
    RUN(db, "UPDATE t SET v = v || '!', rowid = 7 WHERE k = 1");
    EVENTS("[WHERE k = ?1] skip (1,7,1,one!,same) ");
    RUN(db, "DELETE FROM t WHERE k % 2 = 0");
    EVENTS("(2) (4) ");
    ck_assert_int_eq(sqlite3_changes(db), 2);
    RETURNS(db, "SELECT rowid, *, secret FROM t", "3|3|three|3;7|1|one!|s;9|5|NULL|NULL");
    RUN(db, "ROLLBACK");
    EVENTS("rollback ");
    RUN(db, "INSERT INTO t SELECT k + 10, v FROM t; UPDATE t SET v = value FROM series(12, 12) "
            "WHERE k = value");
    RETURNS(db, "SELECT group_concat(v) FROM t", "one,two,three,four,one,12,three,four");
}
END_TEST

START_TEST(without_rowid_tables_are_written_by_key)
{
    RUN(db, "CREATE VIRTUAL TABLE w USING store(keyed); BEGIN; INSERT INTO w VALUES('z', 0)");
    (void)probe_events(&probe);
    RUN(db, "INSERT INTO w VALUES('a', 1); UPDATE w SET k = 'b' WHERE k = 'a';"
            "DELETE FROM w WHERE v = 0");
    EVENTS("(NULL,NULL,a,1,NULL) [WHERE k = ?1] skip (a,b,b,1,same) (z) ");
    RETURNS(db, "SELECT * FROM w", "b|1");
    FAILS("SELECT rowid FROM w", SQLITE_ERROR, "no such column: rowid");
}
END_TEST

START_TEST(conflict_clauses_need_constraint_support)
{
    FAILS("INSERT INTO t VALUES(8, 'a'), (1, 'b')", SQLITE_CONSTRAINT, "duplicate key");
    FAILS("INSERT OR FAIL INTO t VALUES(4, 'c'), (1, 'd')", SQLITE_CONSTRAINT, "duplicate key");
    RUN(db, "INSERT OR IGNORE INTO t VALUES(1, 'e'), (5, 'f')");
    ck_assert_int_eq(sqlite3_changes(db), 1);
    RUN(db, "REPLACE INTO t VALUES(2, 'g')");
    RETURNS(db, "SELECT * FROM t ORDER BY k", "1|one;2|g;3|three;4|c;5|f");
    FAILS("BEGIN; DELETE FROM t WHERE k = 5; INSERT OR ROLLBACK INTO t VALUES(1, 'h')",
          SQLITE_CONSTRAINT, "duplicate key");
    ck_assert(sqlite3_get_autocommit(db));
    RUN(db, "CREATE VIRTUAL TABLE p USING store(plain)");
    FAILS("INSERT OR IGNORE INTO p VALUES(1, 'a'), (1, 'b')", SQLITE_CONSTRAINT, "duplicate key");
    RETURNS(db, "SELECT (SELECT count(*) FROM t), count(*) FROM p", "5|0");
}
END_TEST

START_TEST(a_failed_callback_rolls_the_write_back)
{
    static const char *const callbacks[] = {"begin", "update", "sync"};
    char message[40];

    for (size_t i = 0; i < sizeof callbacks / sizeof *callbacks; i++) {
        probe.fails = callbacks[i];
        (void)snprintf(message, sizeof message, "%s failed", callbacks[i]);
        FAILS("INSERT INTO t VALUES(4, 4)", SQLITE_IOERR_DELETE, message);
        RETURNS(db, "SELECT count(*) FROM t", "3");
    }
    EVENTS("begin begin (NULL,NULL,4,4,NULL) rollback begin (NULL,NULL,4,4,NULL) sync rollback ");
    probe.fails = "commit";
    RETURNS(db, "INSERT INTO t VALUES(4, 4); SELECT count(*) FROM t", "4");
}
END_TEST

START_TEST(triggers_and_views_use_tables_unless_direct_only)
{
    RUN(db, "CREATE VIRTUAL TABLE d USING store(direct); CREATE TABLE log(a);"
            "CREATE VIEW of_t AS SELECT k FROM t; CREATE VIEW of_d AS SELECT k FROM d;"
            "CREATE TRIGGER copy AFTER INSERT ON log BEGIN INSERT INTO t VALUES(new.a, 0); END;"
            "CREATE TRIGGER clear AFTER DELETE ON log BEGIN DELETE FROM d; END;"
            "INSERT INTO log VALUES(7), (8); INSERT INTO d VALUES(1, 1)");
    RETURNS(db, "SELECT max(k) FROM of_t", "8");
    FAILS("SELECT * FROM of_d", SQLITE_ERROR, "unsafe use of virtual table \"d\"");
    FAILS("DELETE FROM log", SQLITE_ERROR, "unsafe use of virtual table \"d\"");
    RETURNS(db, "PRAGMA trusted_schema = OFF; SELECT max(k) FROM of_t", "8"); /* it is innocuous */
}
END_TEST

/* The same statements run on the virtual table and on an ordinary one, in one transaction. */
START_TEST(savepoint_callbacks_follow_an_ordinary_table)
{
    static const char *const control[] = {"BEGIN", "COMMIT", "ROLLBACK", "SAVEPOINT s%d",
        "SAVEPOINT s%d", "SAVEPOINT s%d", "RELEASE s%d", "ROLLBACK TO s%d", "ROLLBACK TO s%d"};
    static const char *const changes[] = {
        "INSERT INTO %s(rowid, v) VALUES(%d, 1), (%d, 2)",
        "INSERT OR FAIL INTO %s(rowid, v) VALUES(%d, 3), (%d, 4)",
        "INSERT OR IGNORE INTO %s(rowid, v) VALUES(%d, 5), (%d, 6)",
        "UPDATE %s SET v = v + 1 WHERE rowid IN (%d, %d)",
        "DELETE FROM %s WHERE rowid BETWEEN %d AND %d"};
    unsigned seed = (unsigned)suite_seed("test_vtab", 31);
    static struct memory_rows rows;
    char text[200], wanted[RESULT_MAX];

    OK(sqlite3_create_module(db, "memory", &memory_module, &rows));
    RUN(db, "CREATE TABLE model(v)");
    for (unsigned i = 0; i < suite_count(1500, 100000); i++) {
        const int kind = rand_r(&seed), a = rand_r(&seed) % MEMORY_ROWS;
        const int b = rand_r(&seed) % MEMORY_ROWS;

        if (kind % 2 && sqlite3_get_autocommit(db) + kind / 2 % 4) {
            (void)sqlite3_snprintf(sizeof text, text, control[kind / 8 % 9], a % 3);
            if (strstr(text, "SAVEPOINT") && i % 200 > 180) continue;
            (void)query(db, i % 200 == 199 ? "COMMIT" : text);
        } else {
            (void)sqlite3_snprintf(sizeof text, text, changes[kind / 8 % 5], "memory", a, b);
            (void)query(db, text);
            (void)sqlite3_snprintf(sizeof text, text, changes[kind / 8 % 5], "model", a, b);
            (void)query(db, text);
        }
        memcpy(wanted, query(db, "SELECT rowid, v FROM model"), sizeof wanted);
        RETURNS(db, "SELECT rowid, v FROM memory", wanted);
    }
}
END_TEST

/* ---- definitions and lifetimes ------------------------------------------------------------ */

START_TEST(create_gets_the_text_of_its_arguments)
{
    RUN(db, "CREATE VIRTUAL TABLE temp.\"a b\" USING store( x  y , 'p,q', f(1, 2),, z='')");
    ck_assert_ptr_nonnull(strstr(probe_events(&probe),
                                 "<store> <temp> <a b> <x  y> <'p,q'> <f(1, 2)> <z=''> "));
    RUN(db, "CREATE VIRTUAL TABLE indexed USING store;"
            "CREATE VIRTUAL TABLE IF NOT EXISTS t USING x");
    FAILS("CREATE VIRTUAL TABLE r USING store(refuse)", SQLITE_PERM, "r is refused");
    FAILS("CREATE VIRTUAL TABLE u USING store(undeclared)", SQLITE_ERROR,
          "vtable constructor did not declare schema: u");
    RETURNS(db, "SELECT name FROM sqlite_schema WHERE sql NOT NULL ORDER BY 1",
            "by_v;indexed;indexed_rows;t;t_rows");
    ck_assert_int_eq(sqlite3_declare_vtab(db, "CREATE TABLE x(a)"), SQLITE_MISUSE);
    ck_assert_int_eq(sqlite3_vtab_config(db, SQLITE_VTAB_INNOCUOUS), SQLITE_MISUSE);
}
END_TEST

START_TEST(rename_and_drop_reach_the_shadow_table)
{
    probe.fails = "rename";
    FAILS("ALTER TABLE t RENAME TO u", SQLITE_IOERR_DELETE, "rename failed");
    probe.fails = "destroy";
    ck_assert_int_ne(sqlite3_exec(db, "DROP TABLE t", NULL, NULL, NULL), SQLITE_OK);
    probe.fails = NULL;
    RUN(db, "CREATE VIEW w AS SELECT k FROM t; ALTER TABLE t RENAME TO u");
    RETURNS(db, "DELETE FROM u WHERE k = 1; SELECT k FROM w; DROP VIEW w", "2;3");
    RETURNS(db, "PRAGMA legacy_alter_table", "0");
    RETURNS(db, "BEGIN; DROP TABLE u; ROLLBACK; SELECT count(*) FROM u, u_rows", "4");
    RUN(db, "BEGIN; INSERT INTO u VALUES(9, 9); DROP TABLE u; COMMIT; SELECT * FROM sqlite_schema");
    ck_assert_int_eq(probe.tables, 0);
}
END_TEST

START_TEST(close_disconnects_tables_that_hold_statements)
{
    sqlite3_stmt *own = prepare(db, "SELECT 1");

    RUN(db, "BEGIN; DELETE FROM t");
    ck_assert_int_eq(sqlite3_close(db), SQLITE_BUSY);
    OK(sqlite3_finalize(own));
    OK(sqlite3_close(db));
    ck_assert_ptr_nonnull(strstr(probe_events(&probe), "rollback"));
    ck_assert_int_eq(probe.destructions, 1);

    setup();
    own = prepare(db, "SELECT k FROM t");
    ck_assert_int_eq(sqlite3_step(own), SQLITE_ROW);
    OK(sqlite3_close_v2(db));
    ck_assert_int_eq(probe.destructions, 0);
    OK(sqlite3_finalize(own));
    db = NULL;
}
END_TEST

START_TEST(modules_are_replaced_and_dropped)
{
    OK(sqlite3_create_module_v2(db, "unused", &store_module, &probe, count_destruction));
    OK(sqlite3_create_module(db, "UNUSED", &series_module, &probe));
    ck_assert_int_eq(probe.destructions, 1);
    RETURNS(db, "SELECT * FROM unused(1, 1)", "1");
    OK(sqlite3_create_module(db, "unused", NULL, NULL));
    FAILS("SELECT * FROM unused(2, 2)", SQLITE_ERROR, "no such table: unused");
    OK(sqlite3_drop_modules(db, (const char *[]){"series", NULL}));
    RETURNS(db, "SELECT * FROM series(1, 1)", "1");
    FAILS("CREATE VIRTUAL TABLE u USING store", SQLITE_ERROR, "no such module: store");
    FAILS("CREATE VIRTUAL TABLE u USING rtree(id, a, b)", SQLITE_ERROR, "no such module: rtree");
}
END_TEST

START_TEST(copies_carry_tables_without_calling_the_module)
{
    sqlite3 *plain, *other = open_with_modules();
    sqlite3_int64 size;
    unsigned char *image;

    OK(sqlite3_open(":memory:", &plain));
    ck_assert_int_eq(back_up(db, plain), SQLITE_DONE);
    ck_assert_int_eq(back_up(db, plain), SQLITE_DONE);
    EVENTS("");
    RETURNS(plain, "SELECT count(*) FROM t_rows", "3");
    RETURNS(plain, "SELECT * FROM t", "no such module: store");
    RETURNS(plain, "DROP TABLE t", "no such module: store");
    RETURNS(plain, "PRAGMA integrity_check", "ok");
    RUN(other, "CREATE VIRTUAL TABLE t USING store; INSERT INTO t VALUES(0, 0)");
    ck_assert_int_eq(back_up(plain, other), SQLITE_DONE);
    RETURNS(other, "DELETE FROM t WHERE k = 1; SELECT k FROM t", "2;3");
    image = sqlite3_serialize(other, "main", &size, 0);
    OK(sqlite3_deserialize(db, "main", image, size, size, SQLITE_DESERIALIZE_FREEONCLOSE));
    RETURNS(db, "DELETE FROM t WHERE k = 2; SELECT k FROM t", "3");
    OK(sqlite3_close(plain));
    OK(sqlite3_close(other));
}
END_TEST

START_TEST(backup_carries_builtin_tables)
{
    static const char ask[] =
        "SELECT rowid, round(rank, 9), * FROM stored('cat') ORDER BY rank;"
        "SELECT rowid, round(rank, 9) FROM bare('\"big cat\" OR b:dog') ORDER BY rank;"
        "SELECT rowid, v FROM whole('t*'); SELECT rowid, v FROM part('t*');"
        "SELECT * FROM boxes WHERE a < 2; SELECT count(*) FROM words";
    char wanted[RESULT_MAX];
    sqlite3 *copy;

    RUN(db, "CREATE VIRTUAL TABLE stored USING fts5(a, b UNINDEXED);"
            "INSERT INTO stored(stored, rank) VALUES('rank', 'bm25(3.0)');"
            "INSERT INTO stored(rowid, a, b) VALUES(5, 'a cat', 1), (-2, 'cat cat', 2.5);"
            "CREATE VIRTUAL TABLE bare USING fts5(a, b, content='', tokenize=porter);"
            "INSERT INTO bare(rowid, a, b) VALUES(1, 'big cats', 'x'), (2, 'cat big', 'x'),"
            "  (3, '', ''), (4, NULL, 'dogs'), (5, 'y', 'z');"
            "CREATE VIRTUAL TABLE whole USING fts5(v, content=later, content_rowid=id);"
            "CREATE VIEW later AS SELECT * FROM t_rows; INSERT INTO whole(whole) VALUES('rebuild');"
            "CREATE VIRTUAL TABLE part USING fts5(v, content=t_rows, content_rowid=id);"
            "INSERT INTO part(rowid, v) VALUES(3, 'three');"
            "CREATE VIRTUAL TABLE words USING fts5vocab(bare, row);"
            "CREATE VIRTUAL TABLE boxes USING rtree(id, a, b, +c);"
            "INSERT INTO boxes VALUES(7, 0.1, 0.3, 'x'), (8, 2, 3, 'y')");
    memcpy(wanted, query(db, ask), sizeof wanted);
    ck_assert_ptr_nonnull(strstr(wanted, ";2|two;3|three;3|three;7|0.0999"));
    OK(sqlite3_open(":memory:", &copy));
    RUN(db, "PRAGMA query_only = ON");
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(back_up(db, copy), SQLITE_DONE);
        RETURNS(copy, ask, wanted);
    }
    OK(sqlite3_close(copy));
    ck_assert(sqlite3_compileoption_used("ENABLE_FTS5"));
    ck_assert(sqlite3_compileoption_used("ENABLE_RTREE"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vtab");
    TCase *cases = tcase_create("vtab");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, suite_count(30, 300));
    tcase_add_test(cases, arguments_constrain_hidden_columns);
    tcase_add_test(cases, joins_supply_required_arguments);
    tcase_add_test(cases, order_and_limit_are_pushed_down);
    tcase_add_test(cases, best_index_sees_operators_collations_and_literals);
    tcase_add_test(cases, constraints_without_omit_are_checked_again);
    tcase_add_test(cases, tables_overload_functions);
    tcase_add_test(cases, errors_keep_their_code_and_message);
    tcase_add_test(cases, update_gets_rowids_and_columns);
    tcase_add_test(cases, without_rowid_tables_are_written_by_key);
    tcase_add_test(cases, conflict_clauses_need_constraint_support);
    tcase_add_test(cases, a_failed_callback_rolls_the_write_back);
    tcase_add_test(cases, triggers_and_views_use_tables_unless_direct_only);
    tcase_add_test(cases, savepoint_callbacks_follow_an_ordinary_table);
    tcase_add_test(cases, create_gets_the_text_of_its_arguments);
    tcase_add_test(cases, rename_and_drop_reach_the_shadow_table);
    tcase_add_test(cases, close_disconnects_tables_that_hold_statements);
    tcase_add_test(cases, modules_are_replaced_and_dropped);
    tcase_add_test(cases, copies_carry_tables_without_calling_the_module);
    tcase_add_test(cases, backup_carries_builtin_tables);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
