/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_model.c: random statements change a column table and a row table alike.
 *
 * The two must then return the same rows in the same order, whatever was merged, rolled back or
 * reopened in between. An open snapshot must keep returning what it returned at first.
 */
#include "tests/models/column/column_tests.h"

static uint64_t random_state;

static unsigned dice(unsigned sides) { return (unsigned)random_below(&random_state, sides); }

#define PICK(choices) ((choices)[dice(sizeof(choices) / sizeof *(choices))])

/* Replaces each @ by a table's name. Valid until the next call. */
static const char *naming(const char *text, char table)
{
    static char copy[2000];
    size_t i = 0;

    do {
        copy[i] = (char)(text[i] == '@' ? table : text[i]);
    } while (text[i++]);
    return copy;
}

static void change_both(const char *text)
{
    const sdb_status status = sdb_sql_exec(sql, naming(text, 'r'), NULL, NULL);
    const int64_t changes = sdb_sql_changes(sql);

    if (status != SDB_OK && status != SDB_CONSTRAINT) ck_abort_msg("%s: %s", text, sdb_errmsg());
    if (sdb_sql_exec(sql, naming(text, 'c'), NULL, NULL) != status ||
        (sdb_sql_changes(sql) != changes && strncmp(text, "ALTER", 5) != 0))
        ck_abort_msg("%s: %s", text, sdb_errmsg());
}

static void compare_both(const char *query)
{
    const uint64_t rows = query_digest(sql, naming(query, 'r'));

    if (query_digest(sql, naming(query, 'c')) != rows) ck_abort_msg("they differ in %s", query);
}

static const char *random_condition(unsigned ids)
{
    static const char *const operators[] = {"=", "<>", "<", "<=", ">", ">="};
    static const char *const pairs[][2] = {
        {"price", "12.5"}, {"price", "7"},   {"price", "'30'"}, {"day", "'2026-01-20'"},
        {"day", "'2026'"}, {"day", "5"},     {"tag", "'t3'"},   {"tag", "3"},
        {"x", "2.0"},      {"x", "'1'"},     {"x", "NULL"},     {"x", "x'00'"},
        {"tag", "id % 9"}, {"tag", "(SELECT CAST(3 AS INTEGER))"}, {"tag", "'T3' COLLATE NOCASE"}};
    static char text[200];
    const unsigned low = dice(ids + 1), way = dice(8);
    const char *const *pair = PICK(pairs);

    if (way < 2)
        (void)snprintf(text, sizeof text, "id BETWEEN %u AND %u", low, low + dice(way ? 5 : 900));
    else if (way == 2)
        (void)snprintf(text, sizeof text, "id %% %u = 1", 2 + dice(400));
    else if (way == 3)
        (void)snprintf(text, sizeof text, "%s IS %sNULL AND id > %u", pair[0],
                       dice(2) ? "NOT " : "", low);
    else
        (void)snprintf(text, sizeof text, "%s %s %s AND id %s %u", pair[0], PICK(operators),
                       pair[1], PICK(operators), low);
    return text;
}

static void insert_rows(unsigned *ids, unsigned count)
{
    static const char *const others[] = {"NULL", "i % 3", "i % 3 * 1.0", "(i % 4) || ''", "x'00'",
                                         "iif(i % 2, i % 3, 2.0)", "iif(i % 5, 1, 'one')"};

    change_both(format("WITH RECURSIVE n(i) AS (VALUES (%u) UNION ALL SELECT i + 1 FROM n WHERE "
                       "i < %u) INSERT INTO @(id, price, day, tag, x) SELECT nullif(i, %u), "
                       "i * 37 %% 400 / 8.0, date('2026-01-01', (i / 90) || ' days'), "
                       "iif(i %% 11, 't', '') || nullif(i %% 7, 0), %s FROM n",
                       *ids + 1, *ids + count, dice(8) ? 0 : *ids + count, PICK(others)));
    *ids += count;
}

static void change_rows(unsigned *ids, bool is_large)
{
    static const char *const sets[] = {"price = price + 0.25", "price = 'free'", "day = NULL",
                                       "tag = tag || '!'", "x = id * 0.5", "x = x",
                                       "id = nullif(id, id / 50 * 50)"};
    const unsigned way = dice(40);

    if (way < 18)
        insert_rows(ids, 1 + dice(way < 9 ? 4 : way < 17 || !is_large ? 1500 : 90000));
    else if (way < 30)
        change_both(format("UPDATE @ SET %s WHERE %s", PICK(sets), random_condition(*ids)));
    else if (way < 39)
        change_both(format("DELETE FROM @ WHERE %s", random_condition(*ids)));
    else
        change_both("DELETE FROM @");
}

static void change_state(unsigned step)
{
    const bool is_open = sdb_sql_txn(sql) != NULL;
    const unsigned way = dice(5);

    if (way == 0 && !is_open) {
        MUST(sdb_column_merge(sql, NULL, "c"));
    } else if (way == 1) {
        change_both(format("ALTER TABLE @ ADD a%u DEFAULT %u.5", step, step));
        if (dice(2)) change_both(format("ALTER TABLE @ DROP a%u", step));
    } else if (way == 2 && is_open) {
        expect_rows(sql, dice(2) ? "ROLLBACK TO s" : "SAVEPOINT s", "");
    } else {
        expect_rows(sql, !is_open ? "BEGIN; SAVEPOINT s" : dice(4) ? "COMMIT" : "ROLLBACK", "");
    }
}

/* Rowids may differ after a rollback, so the column table is compared with itself. */
static void compare_rowid_range(unsigned ids)
{
    const unsigned low = dice(ids + 2), high = low + dice(2) * dice(1500);
    const uint64_t rows = query_digest(
        sql, format("SELECT rowid, * FROM c WHERE rowid + 0 BETWEEN %u AND %u", low, high));

    ck_assert(rows == query_digest(sql, format("SELECT rowid, * FROM c WHERE rowid BETWEEN %u AND "
                                               "%u ORDER BY rowid", low, high)));
}

static void run_steps(unsigned count, bool is_large, unsigned *ids, unsigned *step)
{
    sdb_sql *reader = new_connection();
    const uint64_t snapshot = query_digest(reader, "BEGIN; SELECT * FROM c");

    for (unsigned end = *step + count; *step < end; ++*step) {
        if (dice(4))
            change_rows(ids, is_large);
        else
            change_state(*step);
        if (dice(2)) continue; /* reads flush the buffer */
        compare_both(format("SELECT * FROM @ WHERE %s", random_condition(*ids)));
        compare_both(format("SELECT tag, count(*), total(price), max(day) FROM @ WHERE %s "
                            "GROUP BY tag", random_condition(*ids)));
        compare_rowid_range(*ids);
    }
    if (sdb_sql_txn(sql)) expect_rows(sql, "COMMIT", "");
    ck_assert(query_digest(reader, "SELECT * FROM c") == snapshot);
    sdb_sql_close(reader);
}

START_TEST(a_column_table_behaves_like_a_row_table)
{
    unsigned ids = 0, step = 0;

    random_state = suite_seed("column_model", 1) * 100 + (unsigned)_i;
    expect_rows(sql, "CREATE TABLE r(id INT NOT NULL, price DECIMAL(9, 2), day DATE, tag TEXT, x);"
                     "CREATE TABLE c(id INT NOT NULL, price DECIMAL(9, 2), day DATE, tag TEXT, x) "
                     "ENGINE = COLUMN", "");
    for (unsigned round = 0; round < suite_count(3, 6); round++) {
        run_steps(40, _i % 8 == 7, &ids, &step);
        reopen_database();
        compare_both("SELECT * FROM @");
        expect_rows(sql, "PRAGMA quick_check(c)", "ok");
    }
}
END_TEST

void add_model_cases(Suite *suite)
{
    tcase_add_loop_test(new_case(suite, "model"), a_column_table_behaves_like_a_row_table, 0,
                        (int)suite_counts(2, 4, 8));
}
