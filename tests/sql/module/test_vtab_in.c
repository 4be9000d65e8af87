/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_vtab_in.c: IN on the columns of a virtual table, as a whole list and value by value. It is
 * also linked with libsqlite3 (test_vtab_in_sqlite), which confirms the expectations.
 */
#include "sql-lite-frontend/sqlite3/abi_vtab.h"
#include "tests/sql/sqlite3/shim_fixture.h"

/*
 * The table `best` has the rows 1 to 99, with part = rowid % 3 and name = 'n' || rowid. Like a
 * nearest-neighbor search, a scan returns only the first 2 rows that pass its constraints. It takes
 * IN as a list, except on `part`. It claims `loose` = …, but ignores it; loose = rowid.
 */
enum { COLUMN_PART, COLUMN_NAME, COLUMN_LOOSE, COLUMN_IS_BOUND, LAST_ROW = 99, BEST = 2 };

struct cursor {
    sqlite3_vtab_cursor base;
    int rows[BEST], count, at, is_bound;
};

static sqlite3 *db;
static int scans, inequalities; /* the latter: constraints other than = that were offered */

static int connect_table(sqlite3 *connection, void *context, int count, const char *const *args,
                         sqlite3_vtab **out, char **error)
{
    static sqlite3_vtab table;

    (void)context, (void)count, (void)args, (void)error;
    *out = &table;
    return sqlite3_declare_vtab(connection,
                                "CREATE TABLE x(part INT, name TEXT, loose INT, is_bound)");
}

static int disconnect_table(sqlite3_vtab *table)
{
    (void)table;
    return SQLITE_OK;
}

/* idxStr has a letter for each argument: a for the rowid, b for column 0; capital for a list. */
static int best_index(sqlite3_vtab *table, sqlite3_index_info *info)
{
    char plan[8] = "";
    int count = 0;

    (void)table;
    for (int i = 0; i < info->nConstraint; i++) {
        const struct sqlite3_index_constraint *c = &info->aConstraint[i];
        const int is_list = sqlite3_vtab_in(info, i, -1);

        inequalities += c->op != SQLITE_INDEX_CONSTRAINT_EQ;
        if (c->op != SQLITE_INDEX_CONSTRAINT_EQ) ck_assert(!is_list);
        if (c->op != SQLITE_INDEX_CONSTRAINT_EQ || !c->usable) continue;
        ck_assert_int_eq(sqlite3_vtab_in(info, i, 1), is_list);
        if (c->iColumn == COLUMN_PART || c->iColumn == COLUMN_LOOSE) sqlite3_vtab_in(info, i, 0);
        plan[count++] = (char)((is_list && c->iColumn % 2 ? 'B' : 'b') + c->iColumn);
        info->aConstraintUsage[i].argvIndex = count;
        info->aConstraintUsage[i].omit = c->iColumn != COLUMN_LOOSE;
    }
    info->orderByConsumed = info->nOrderBy == 1 && info->aOrderBy->iColumn < 0 &&
                            !info->aOrderBy->desc;
    info->estimatedCost = count ? 10.0 / count : 1e6;
    info->estimatedRows = BEST;
    info->idxStr = sqlite3_mprintf("%s", plan);
    info->needToFreeIdxStr = 1;
    return SQLITE_OK;
}

static bool equals(int row, int column, sqlite3_value *value)
{
    char name[16];

    (void)snprintf(name, sizeof name, "n%d", row);
    if (sqlite3_value_type(value) == SQLITE_NULL) return false;
    if (column == COLUMN_NAME) return strcmp((const char *)sqlite3_value_text(value), name) == 0;
    return column == COLUMN_LOOSE ||
           sqlite3_value_int(value) == (column == COLUMN_PART ? row % 3 : row);
}

static bool passes(int row, char letter, sqlite3_value *argument)
{
    sqlite3_value *value;
    bool is_found = false;
    int code;

    if (letter >= 'a') {
        ck_assert_int_ne(sqlite3_vtab_in_first(argument, &value), SQLITE_OK);
        ck_assert_ptr_null(value);
        return equals(row, letter - 'b', argument);
    }
    for (code = sqlite3_vtab_in_first(argument, &value); code == SQLITE_OK;
         code = sqlite3_vtab_in_next(argument, &value))
        is_found = is_found || equals(row, letter - 'B', value);
    ck_assert(code == SQLITE_DONE && !value && sqlite3_value_type(argument) == SQLITE_NULL);
    return is_found;
}

static int filter(sqlite3_vtab_cursor *base, int number, const char *plan, int count,
                  sqlite3_value **args)
{
    struct cursor *c = (struct cursor *)base;

    (void)number;
    scans++;
    c->count = c->at = 0;
    c->is_bound = count && sqlite3_value_frombind(args[0]);
    for (int row = 1; row <= LAST_ROW && c->count < BEST; row++) {
        int i = 0;

        while (i < count && passes(row, plan[i], args[i])) i++;
        if (i == count) c->rows[c->count++] = row;
    }
    return SQLITE_OK;
}

static int open_cursor(sqlite3_vtab *table, sqlite3_vtab_cursor **out)
{
    struct cursor *c = calloc(1, sizeof *c);

    (void)table;
    if (!c) return SQLITE_NOMEM;
    *out = &c->base;
    return SQLITE_OK;
}

static int close_cursor(sqlite3_vtab_cursor *cursor)
{
    free(cursor);
    return SQLITE_OK;
}

static int next_row(sqlite3_vtab_cursor *cursor)
{
    ((struct cursor *)cursor)->at++;
    return SQLITE_OK;
}

static int is_at_end(sqlite3_vtab_cursor *cursor)
{
    return ((struct cursor *)cursor)->at == ((struct cursor *)cursor)->count;
}

static int read_rowid(sqlite3_vtab_cursor *cursor, sqlite3_int64 *out)
{
    *out = ((struct cursor *)cursor)->rows[((struct cursor *)cursor)->at];
    return SQLITE_OK;
}

static int read_column(sqlite3_vtab_cursor *cursor, sqlite3_context *context, int column)
{
    const struct cursor *c = (struct cursor *)cursor;
    const int row = c->rows[c->at];

    if (column == COLUMN_NAME)
        sqlite3_result_text(context, sqlite3_mprintf("n%d", row), -1, sqlite3_free);
    else if (column == COLUMN_IS_BOUND)
        sqlite3_result_int(context, c->is_bound);
    else
        sqlite3_result_int(context, column == COLUMN_PART ? row % 3 : row);
    return SQLITE_OK;
}

static void setup(void)
{
    static const sqlite3_module module = {
        .xConnect = connect_table, .xBestIndex = best_index, .xDisconnect = disconnect_table,
        .xOpen = open_cursor, .xClose = close_cursor, .xFilter = filter, .xNext = next_row,
        .xEof = is_at_end, .xColumn = read_column, .xRowid = read_rowid};

    scans = 0;
    OK(sqlite3_open(":memory:", &db));
    OK(sqlite3_create_module(db, "best", &module, NULL));
    RUN(db, "CREATE TABLE d(g, id);"
            "INSERT INTO d VALUES (1, 9), (1, 8), (1, 7), (2, 70), (2, NULL)");
}

static void teardown(void)
{
    OK(sqlite3_close(db));
}

START_TEST(one_scan_gets_the_whole_list)
{
    RETURNS(db, "SELECT rowid FROM best WHERE rowid IN (80, 50, NULL, 60, 50)", "50;60");
    ck_assert_int_eq(scans, 1);
    RETURNS(db, "SELECT rowid FROM best WHERE rowid IN (SELECT id FROM d)", "7;8");
    RETURNS(db, "SELECT rowid FROM best WHERE rowid IN (SELECT id FROM d WHERE g = 3)", "");
    RETURNS(db, "SELECT rowid FROM best WHERE rowid = 30 OR rowid = 20 OR rowid = 40", "20;30");
    RETURNS(db, "SELECT name FROM best WHERE name IN ('n9', 'n5', 'n70', 'n8')"
                "AND rowid IN (SELECT id FROM d)", "n8;n9");
    RETURNS(db, "WITH RECURSIVE s(i) AS (SELECT 40 UNION ALL SELECT i + 1 FROM s WHERE i < 999)"
                "SELECT rowid FROM best WHERE rowid IN s", "40;41");
}
END_TEST

START_TEST(lists_may_depend_on_other_rows)
{
    RETURNS(db, "SELECT id, best.rowid FROM best, d WHERE best.rowid IN (id, id + 1, id + 2)"
                "AND g = 2", "70|70;70|71");
    RETURNS(db, "SELECT id, best.rowid FROM d LEFT JOIN best ON best.rowid IN (id, id + 1, id + 2)"
                "WHERE g = 2", "70|70;70|71;NULL|NULL");
    RETURNS(db, "SELECT (SELECT sum(rowid) FROM best WHERE rowid IN (SELECT id FROM d "
                "WHERE g = column1)) FROM (VALUES (1), (2), (3))", "15;70;NULL");
    RETURNS(db, "SELECT id, best.rowid FROM d LEFT JOIN best ON part IN (id % 3, 0) WHERE id = 70 "
                "ORDER BY 2", "70|1;70|3;70|4;70|6");
}
END_TEST

START_TEST(other_lists_are_scanned_for_each_value)
{
    RETURNS(db, "SELECT rowid FROM best WHERE part IN (2, 1, 2, NULL) ORDER BY rowid", "1;2;4;5");
    ck_assert_int_eq(scans, 2);
    RETURNS(db, "SELECT rowid FROM best WHERE part IN (0, 1) ORDER BY rowid LIMIT 2", "1;3");
    RETURNS(db, "SELECT rowid FROM best WHERE part IN (0, 1) AND rowid IN (SELECT id FROM d)"
                "ORDER BY rowid", "7;9;70");
    RETURNS(db, "SELECT rowid FROM best WHERE loose IN (1, 2, 3)", "1;2");
    RETURNS(db, "SELECT rowid FROM best WHERE loose IN (1, 2) AND part IN (1, 2) ORDER BY 1",
            "1;2");
}
END_TEST

START_TEST(lists_follow_their_parameters)
{
    sqlite3_stmt *stmt = prepare(db, "SELECT sum(rowid) FROM best WHERE rowid IN (?1, ?1 + 1, 90)");

    for (int first = 10; first <= 20; first += 10) {
        OK(sqlite3_bind_int(stmt, 1, first));
        ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
        ck_assert_int_eq(sqlite3_column_int(stmt, 0), first + first + 1);
        OK(sqlite3_reset(stmt));
    }
    OK(sqlite3_finalize(stmt));
}
END_TEST

START_TEST(a_scan_knows_that_its_argument_was_bound)
{
    sqlite3_stmt *stmt = prepare(db, "SELECT is_bound FROM best WHERE name = ?");

    OK(sqlite3_bind_text(stmt, 1, "n5", -1, NULL));
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert_int_eq(sqlite3_column_int(stmt, 0), 1);
    OK(sqlite3_finalize(stmt));
    RETURNS(db, "SELECT is_bound FROM best WHERE name = 'n5'", "0");
}
END_TEST

START_TEST(min_and_max_offer_no_constraint_of_their_own)
{
    inequalities = 0;
    RETURNS(db, "SELECT min(loose) FROM best", "1");
    RETURNS(db, "SELECT max(rowid) FROM best", "2");
    ck_assert_int_eq(inequalities, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vtab_in");
    TCase *cases = tcase_create("vtab_in");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, one_scan_gets_the_whole_list);
    tcase_add_test(cases, lists_may_depend_on_other_rows);
    tcase_add_test(cases, other_lists_are_scanned_for_each_value);
    tcase_add_test(cases, lists_follow_their_parameters);
    tcase_add_test(cases, a_scan_knows_that_its_argument_was_bound);
    tcase_add_test(cases, min_and_max_offer_no_constraint_of_their_own);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
