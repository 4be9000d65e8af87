/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_vtab_joins.c: joins in which a module's argument comes from another source.
 *
 * Every combination of order, join operators, provider and condition is compared with the same
 * query over an ordinary table. SQLite has no plan for some of them, and so is not the reference.
 */
#include "tests/sql/module/sample_modules.h"
#include "tests/sql/sqlite3/shim_fixture.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum { START = 1, QUERY_MAX = 400 };

static sqlite3 *db;
static struct probe probe;

/* As modules did before SQLITE_CONSTRAINT could refuse a plan: it only reports a high cost. */
static int plan_at_any_cost(sqlite3_vtab *vtab, sqlite3_index_info *info)
{
    (void)vtab;
    info->estimatedCost = 1e12;
    for (int i = 0; i < info->nConstraint; i++) {
        const struct sqlite3_index_constraint *c = &info->aConstraint[i];

        if (!c->usable || c->op != SQLITE_INDEX_CONSTRAINT_EQ || c->iColumn != START) continue;
        info->aConstraintUsage[i] = (struct sqlite3_index_constraint_usage){1, 1};
        info->estimatedCost = 1;
        info->idxNum = 1;
        break;
    }
    return SQLITE_OK;
}

static int plan_or_refuse(sqlite3_vtab *vtab, sqlite3_index_info *info)
{
    const int code = plan_at_any_cost(vtab, info);

    return info->idxNum ? code : SQLITE_CONSTRAINT;
}

/* The series of `start` alone. */
static int filter_one_value(sqlite3_vtab_cursor *cursor, int number, const char *text, int argc,
                            sqlite3_value **argv)
{
    (void)number;
    if (!argc) return SQLITE_MISUSE;
    return series_module.xFilter(cursor, SERIES_HAS_STOP, text, 2,
                                 (sqlite3_value *[]){argv[0], argv[0]});
}

/* Like the hidden column of a full-text table, `start` does not return its argument. */
static int read_without_start(sqlite3_vtab_cursor *cursor, sqlite3_context *context, int column)
{
    return column == START ? SQLITE_OK : series_module.xColumn(cursor, context, column);
}

static void setup(void)
{
    static sqlite3_module costly, refusing;

    costly = series_module;
    costly.xBestIndex = plan_at_any_cost;
    costly.xFilter = filter_one_value;
    costly.xColumn = read_without_start;
    refusing = costly;
    refusing.xBestIndex = plan_or_refuse;
    OK(sqlite3_open(":memory:", &db));
    OK(sqlite3_create_module(db, "costly", &costly, &probe));
    OK(sqlite3_create_module(db, "refusing", &refusing, &probe));
    RUN(db, "CREATE TABLE a(x); INSERT INTO a VALUES(1), (2), (2), (4), (NULL);"
            "CREATE TABLE plain(x); INSERT INTO plain VALUES(1), (1), (2), (3), (NULL);"
            "CREATE TABLE keyed(x); INSERT INTO keyed SELECT * FROM plain;"
            "CREATE INDEX keyed_x ON keyed(x);"
            "CREATE TABLE columns(x) ENGINE = COLUMN; INSERT INTO columns SELECT * FROM plain;"
            "CREATE TABLE model(value INT, start);"
            "INSERT INTO model VALUES(1, 1), (2, 2), (3, 3), (4, 4)");
}

static void teardown(void)
{
    OK(sqlite3_close(db));
    ck_assert_int_eq(probe.cursors, 0);
}

/* `from` has a %s for the table v. */
static const char *run_join(const char *from, const char *table, const char *where)
{
    char *sources = sqlite3_mprintf(from, table);
    char *text = sqlite3_mprintf("SELECT v.value, a.x, b.x FROM %s WHERE %s ORDER BY 1", sources,
                                 where);
    const char *rows = query(db, text);

    sqlite3_free(text);
    sqlite3_free(sources);
    return rows;
}

static void compare_with_model(const char *from)
{
    static const char *const modules[] = {"costly", "refusing"};
    static const char *const conditions[] = {
        "v.start = b.x AND b.x = a.x", "a.x = b.x AND b.x = v.start",
        "v.start = b.x AND b.x = a.x AND v.value = b.x",
        "v.start = a.x AND a.x = b.x AND v.value < 2"};
    char wanted[RESULT_MAX];

    for (unsigned c = 0; c < COUNT(conditions); c++) {
        memcpy(wanted, run_join(from, "model", conditions[c]), sizeof wanted);
        ck_assert_msg(!strncmp(wanted, "1|1|1", strlen("1|1|1")), "%s: %s", from, wanted);
        for (unsigned m = 0; m < COUNT(modules); m++) {
            const char *rows = run_join(from, modules[m], conditions[c]);

            ck_assert_msg(!strcmp(rows, wanted), "%s WHERE %s, with %s: %s, not %s", from,
                          conditions[c], modules[m], rows, wanted);
        }
    }
}

static void compare_all_operators(const char *first, const char *second, const char *third)
{
    static const char *const joins[] = {",", "CROSS JOIN", "LEFT JOIN"};
    char from[QUERY_MAX];

    for (unsigned j = 0; j < COUNT(joins) * COUNT(joins); j++) {
        (void)sqlite3_snprintf(sizeof from, from, "%s %s %s %s %s", first, joins[j % COUNT(joins)],
                               second, joins[j / COUNT(joins)], third);
        compare_with_model(from);
    }
}

START_TEST(an_argument_comes_from_any_equal_column)
{
    static const char *const providers[] = {"plain b", "keyed b", "columns b",
                                            "(SELECT DISTINCT x FROM keyed) b"};

    for (unsigned p = 0; p < COUNT(providers); p++) {
        compare_all_operators("a", "%s v", providers[p]);
        compare_all_operators("a", providers[p], "%s v");
        compare_all_operators(providers[p], "%s v", "a");
        compare_all_operators(providers[p], "a", "%s v");
    }
}
END_TEST

START_TEST(the_written_provider_may_depend_on_the_module)
{
    compare_all_operators("a", "%s v", "LATERAL (SELECT x FROM keyed WHERE x = v.value LIMIT 1) b");
    RETURNS(db, "SELECT v.value FROM a, costly v, costly(v.value) b "
                "WHERE v.start = b.stop AND b.stop = a.x ORDER BY 1", "1;2;2;4");
}
END_TEST

START_TEST(an_enclosing_query_supplies_an_argument)
{
    RETURNS(db, "SELECT (SELECT count(*) FROM costly v CROSS JOIN plain b CROSS JOIN keyed c "
                "WHERE v.start = b.x AND b.x = a.x) FROM a", "10;5;5;0;0");
}
END_TEST

START_TEST(a_hidden_column_supplies_an_argument)
{
    RETURNS(db, "SELECT w.value, v.value FROM costly(3) w CROSS JOIN costly v CROSS JOIN plain b"
                " WHERE v.start = b.x AND b.x = w.stop", "3|3");
}
END_TEST

START_TEST(modules_supply_each_other)
{
    static const char *const joins[] = {
        "a CROSS JOIN costly v, costly w, plain b "
        "WHERE v.start = w.start AND w.start = b.x AND b.x = a.x",
        "a, costly w, costly v WHERE v.start = w.stop AND w.stop = a.x AND w.start = v.value",
        "a, costly v, costly w "
        "WHERE v.start = w.stop AND w.stop = a.x AND w.start IN (v.value, 9)"};
    static const char *const wanted[] = {"1;1;2;2", "1;2;2;4", "1;2;2;4"};

    for (unsigned j = 0; j < COUNT(joins); j++) {
        char text[QUERY_MAX];

        (void)sqlite3_snprintf(sizeof text, text, "SELECT v.value FROM %s ORDER BY 1", joins[j]);
        RETURNS(db, text, wanted[j]);
    }
}
END_TEST

/* Reading the value -13 fails, and b does not have it. */
START_TEST(a_free_order_passes_only_values_of_the_written_provider)
{
    RUN(db, "CREATE TABLE few(x); INSERT INTO few VALUES(1), (-13);"
            "INSERT INTO keyed SELECT value FROM generate_series(100, 2000)");
    RETURNS(db, "SELECT value FROM few a, refusing v, keyed b WHERE start = b.x AND b.x = a.x",
            "1;1");
}
END_TEST

START_TEST(an_outer_argument_is_not_the_key_of_a_hash_join)
{
    RUN(db, "CREATE VIRTUAL TABLE f USING fts5(w); INSERT INTO f VALUES('1 2'), ('2')");
    RETURNS(db, "SELECT (SELECT count(*) FROM plain CROSS JOIN f WHERE f = a.x) FROM a WHERE x",
            "5;10;10;0");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vtab_joins");
    TCase *cases = tcase_create("vtab_joins");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, suite_count(30, 300));
    tcase_add_test(cases, an_argument_comes_from_any_equal_column);
    tcase_add_test(cases, the_written_provider_may_depend_on_the_module);
    tcase_add_test(cases, an_enclosing_query_supplies_an_argument);
    tcase_add_test(cases, a_hidden_column_supplies_an_argument);
    tcase_add_test(cases, a_free_order_passes_only_values_of_the_written_provider);
    tcase_add_test(cases, an_outer_argument_is_not_the_key_of_a_hash_join);
    tcase_add_test(cases, modules_supply_each_other);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
