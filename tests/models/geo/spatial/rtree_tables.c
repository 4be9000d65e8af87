/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_tables.c: the part of test_spatial_sql for the rtree virtual table. If SQLite is installed
 * with its R*Tree module, random statements must give the same rows and errors in both.
 */
#include "engine/base/clock.h"
#include "tests/models/geo/spatial/spatial_sql.h"
#include "tests/sql/sql_memory.h"

START_TEST(an_rtree_table_is_read_and_written)
{
    DO("CREATE VIRTUAL TABLE r USING rtree(id, x0, x1, \"y 0\" ignored, y1, +name TEXT);"
       "INSERT INTO r VALUES (1, 0, 10, 0, 10, 'one'), (NULL, 5, 6, '7', 8.5, x'32')");
    GIVES("SELECT last_insert_rowid()", "2");
    GIVES("SELECT rowid, x0, \"y 0\", y1, typeof(name) FROM r WHERE x1 < 10", "2|5.0|7.0|8.5|blob");
    GIVES("SELECT name FROM r WHERE id = '1'", "one");
    GIVES("SELECT group_concat(name || ' ' || type) FROM pragma_table_info('r')",
          "id INT,x0 REAL,x1 REAL,y 0 REAL,y1 REAL,name ");
    BALKS("INSERT INTO r VALUES (3, 0, 1, 2, 1, 0)", "rtree constraint failed: r.(y 0<=y1)");
    BALKS("UPDATE r SET id = 1 WHERE id = 2", "UNIQUE constraint failed: r.id");
    DO("BEGIN; UPDATE r SET x1 = 20 WHERE id = 2; ALTER TABLE r RENAME TO s");
    GIVES("SELECT id FROM s WHERE x1 > 10; COMMIT", "2");
    GIVES("SELECT rtreecheck('s'), rtreecheck('main', 's')", "ok|ok");
    BALKS("SELECT rtreecheck('r')", "no such rtree table");
    OK(sdb_del_range(NULL, keyspace_of(db, "r"), &(sdb_range){.prefix = {"r", 1}}));
    GIVES("SELECT rtreecheck('s') LIKE '%do not match its rows'", "1");
    DO("DROP TABLE s");
}
END_TEST

START_TEST(invalid_column_lists_are_refused)
{
    BALKS("CREATE VIRTUAL TABLE r USING rtree(id, a)", "Too few columns");
    BALKS("CREATE VIRTUAL TABLE r USING rtree(id, a, +b)", "Too few columns");
    BALKS("CREATE VIRTUAL TABLE r USING rtree(id, a, b, c)", "Wrong number of columns");
    BALKS("CREATE VIRTUAL TABLE r USING rtree(id, a, b, c, d, e, f, g, h, i, j, k, l)", "Too many");
    BALKS("CREATE VIRTUAL TABLE r USING rtree(id, a, b, +c, d, e)", "must be last");
    BALKS("CREATE VIRTUAL TABLE r USING rtree(id, a, a)", "duplicate column");
    GIVES("SELECT count(*) FROM sqlite_schema", "0");
}
END_TEST

#ifdef HAVE_SQLITE_FILES
#include <sqlite3.h>

/* Rows as text, with every bit of a number; or the error. */
struct answer {
    char text[64 * KIB];
    size_t size;
};

static void add_text(struct answer *a, const char *text)
{
    ck_assert_uint_lt(a->size + strlen(text), sizeof a->text);
    a->size = (size_t)(stpcpy(a->text + a->size, text) - a->text);
}

static void ask_sqlite(sqlite3 *peer, const char *text, struct answer *a)
{
    sqlite3_stmt *stmt;

    ck_assert_msg(sqlite3_prepare_v2(peer, text, -1, &stmt, NULL) == SQLITE_OK, "%s", text);
    while (sqlite3_step(stmt) == SQLITE_ROW) {
        for (int i = 0; i < sqlite3_column_count(stmt); i++) {
            int type = sqlite3_column_type(stmt, i);

            if (type == SQLITE_FLOAT)
                add_text(a, format("%a|", sqlite3_column_double(stmt, i) + 0)); /* not -0 */
            else if (type == SQLITE_NULL)
                add_text(a, "|");
            else
                add_text(a, format("%s|", (const char *)sqlite3_column_text(stmt, i)));
        }
    }
    if (sqlite3_finalize(stmt) != SQLITE_OK) add_text(a, sqlite3_errmsg(peer));
}

static int add_sdb_row(void *answer, sdb_stmt *stmt)
{
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        bool is_real = sdb_stmt_type(stmt, i) == SDB_REAL;
        sdb_slice text = is_real ? TEXT("") : sdb_stmt_text(stmt, i);

        if (is_real) add_text(answer, format("%a|", sdb_stmt_real(stmt, i) + 0));
        else add_text(answer, format("%.*s|", (int)text.size, text.data ? text.data : ""));
    }
    return 0;
}

static void run_in_both(sqlite3 *peer, const char *statement)
{
    static struct answer theirs, ours;
    char *text = strdup(statement);

    theirs.size = ours.size = 0;
    theirs.text[0] = ours.text[0] = '\0';
    ask_sqlite(peer, text, &theirs);
    if (sdb_sql_exec(sql, text, add_sdb_row, &ours) != SDB_OK) add_text(&ours, sdb_errmsg());
    ck_assert_msg(!strcmp(ours.text, theirs.text), "%s\nsdb: %.900s\nSQLite: %.900s", text,
                  ours.text, theirs.text);
    free(text);
}

static const char *random_number(uint64_t *random, int around)
{
    static const char *const odd[] = {"NULL", "'12.5'", "'x'", "x'31'", "1e39", "-1e39", "1e-50",
                                      "16777217", "2147483648", "-2147483649", "-0.0", "0"};
    uint64_t kind = random_below(random, 12);
    int whole = around + (int)random_below(random, 40) - 20;

    if (kind == 0) return odd[random_below(random, sizeof odd / sizeof *odd)];
    return kind < 6 ? format("%d", whole) : format("%d.%d", whole, (int)random_below(random, 10));
}

static const char *random_condition(uint64_t *random)
{
    static const char *const columns[] = {"x0", "x1", "y0", "y1", "x0", "y1", "id", "rowid"};
    static const char *const operators[] = {"<", "<=", ">", ">=", "=", "<", ">=", "<>"};
    const char *column = columns[random_below(random, 8)];
    const char *op = operators[random_below(random, 8)];

    return format("%s %s %s", column, op, random_number(random, column[1] == '1' ? 15 : 0));
}

static const char *random_statement(uint64_t *random)
{
    static const char *const clauses[] = {"", "", "OR IGNORE", "OR REPLACE", "OR FAIL"};
    const char *clause = clauses[random_below(random, 5)];
    int id = (int)random_below(random, 300) - 20;
    const char *a = random_number(random, -10), *b = random_number(random, 15);
    const char *c = random_number(random, -10), *d = random_number(random, 15);
    const char *first = random_condition(random), *second = random_condition(random);

    switch (random_below(random, 12)) {
    case 0: return format("DELETE FROM r WHERE %s AND id %% 50 = %d", first, id % 50);
    case 1: return format("UPDATE %s r SET x1 = %s, note = %s WHERE id = %d", clause, b, a, id);
    case 2: return format("UPDATE %s r SET id = id + 1 WHERE rowid = %d", clause, id);
    case 3: return format("UPDATE OR IGNORE r SET y0 = y0 + 0.1 WHERE %s AND %s", first, second);
    case 4: return format("INSERT %s INTO r(x0, x1, y0, y1) VALUES (%s, %s, 1, 2)", clause, a, b);
    case 5:
        return format("SELECT count(*), sum(q.id) FROM r p, r q WHERE p.id BETWEEN %d AND %d AND "
                      "q.x0 <= p.x1 AND q.x1 >= p.x0 AND q.y0 < p.y0", id, id + 9);
    case 6:
    case 7: return format("SELECT * FROM r WHERE %s AND %s ORDER BY id", first, second);
    default:
        return format("INSERT %s INTO r VALUES (%d, %s, %s, %s, %s, 'a'), (%d.5, %s, %s, 0, 0, %s)",
                      clause, id, a, b, c, d, id + 7, c, b, d);
    }
}

START_TEST(random_statements_agree_with_sqlite)
{
    uint64_t random = suite_seed("rtree_tables", 1) * 2 + (uint64_t)_i;
    sqlite3 *peer;

    ck_assert_int_eq(sqlite3_open(":memory:", &peer), SQLITE_OK);
    run_in_both(peer, format("CREATE VIRTUAL TABLE r USING %s(id, x0, x1, y0, y1, +note)",
                             _i ? "rtree_i32" : "rtree"));
    for (unsigned round = 0; round < suite_count(1000, 30000); round++) {
        if (round % 100 == 50) run_in_both(peer, "BEGIN");
        if (round % 100 == 70) run_in_both(peer, "SAVEPOINT s");
        if (round % 100 == 80) run_in_both(peer, "ROLLBACK TO s");
        if (round % 100 == 99) run_in_both(peer, "COMMIT");
        if (round % 1000 == 0) run_in_both(peer, "DELETE FROM r");
        run_in_both(peer, random_statement(&random));
    }
    run_in_both(peer, "SELECT *, rtreecheck('r') FROM r WHERE id < 10 ORDER BY id");
    ck_assert_int_eq(sqlite3_close(peer), SQLITE_OK);
}
END_TEST
#endif

void add_rtree_table_cases(Suite *suite)
{
    TCase *cases = tcase_create("tables");

    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, an_rtree_table_is_read_and_written);
    tcase_add_test(cases, invalid_column_lists_are_refused);
#ifdef HAVE_SQLITE_FILES
    if (sqlite3_compileoption_used("ENABLE_RTREE"))
        tcase_add_loop_test(cases, random_statements_agree_with_sqlite, 0, 2);
    else
#endif
        printf("skipped: the comparison with SQLite, which is absent or lacks R*Tree\n");
    suite_add_tcase(suite, cases);
}
