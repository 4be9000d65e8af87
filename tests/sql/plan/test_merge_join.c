/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_merge_join.c: tables that come in the order of what they are joined by are merged. Answers
 * are those of copies without keys.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

/* Column k of tables a and b, which have indexes of it, and what it has in row `value`. */
static const struct shape {
    const char *types[2], *orders[2], *keys[2];
    bool merges;
} shapes[] = {
    {{"INT", "INT"}, {"", ""}, {"value / 3", "value / 2 + 50"}, true},
    {{"INT", "INT"}, {"DESC", "DESC"}, {"value / 3", "value / 2 + 50"}, true},
    {{"INT", "INT"}, {"", ""}, {"value / 2", "value / 400 * 7"}, true},
    {{"INT", "INT"}, {"", ""}, {"value % 4 * 700", "value"}, true},
    {{"INT", "INT"}, {"DESC", "DESC"}, {"value % 4 * 700", "value"}, true},
    {{"INT", "REAL"}, {"", ""},
     {"iif(value % 99, value, 'x')", "iif(value % 77, value / 2.0, 'x')"}, true},
    {{"", ""}, {"", ""}, {"iif(value % 2, value, '' || value)", "iif(value % 3, value, x'32')"},
     true},
    {{"TEXT COLLATE NOCASE", "TEXT COLLATE NOCASE"}, {"", ""},
     {"char(65 + value % 58) || (value % 9)", "char(65 + value % 57) || (value % 11)"}, true},
    {{"TEXT COLLATE RTRIM", "TEXT"}, {"", "COLLATE RTRIM"}, {"value || ' '", "value / 2"}, true},
    {{"INT", "INT"}, {"", "DESC"}, {"value", "value"}, false},
    {{"INT", "TEXT"}, {"", ""}, {"value", "value"}, false},
    {{"", "INT"}, {"", ""}, {"'' || value", "value"}, false},
    {{"TEXT COLLATE NOCASE", "TEXT"}, {"", ""}, {"'a' || value", "'A' || value"}, false},
    {{"TEXT", "TEXT"}, {"COLLATE NOCASE", ""},
     {"char(65 + value % 58) || value", "char(65 + value % 58) || value"}, false},
};

static void fill(const struct shape *s)
{
    char text[800];

    for (int i = 0; i < 2; i++) {
        char t = "ab"[i];

        (void)snprintf(text, sizeof text,
                       "CREATE TABLE %c(id INTEGER PRIMARY KEY, k %s, n INT, s TEXT);"
                       "CREATE INDEX %c_k ON %c(k %s, n, s); INSERT INTO %c SELECT value + %d, "
                       "iif(value %% 31, %s, NULL), nullif(value %% 4, 3), 'row ' || value "
                       "FROM generate_series(1, 3000);"
                       "CREATE TABLE plain_%c(id INT, k %s, n INT, s TEXT);"
                       "INSERT INTO plain_%c SELECT * FROM %c",
                       t, s->types[i], t, t, s->orders[i], t, 100 * i, s->keys[i], t, s->types[i],
                       t, t);
        DO(text);
    }
}

static const char *ask(const char *before, const char *left, const char *join, const char *right,
                       const char *on)
{
    char text[500];

    (void)snprintf(text, sizeof text, "%s count(*), count(b.id), sum(a.id * b.id), "
                   "sum(substr(a.s, 5) * substr(b.s, 5)) FROM %s %s JOIN %s ON %s",
                   before, left, join, right, on);
    return sql_rows(sql, text);
}

enum way { ANY_WAY, BY_INDEXES };

/* Holds a join against that of the copies. Was it merged? */
static bool is_merged(enum way way, const char *join, const char *on)
{
    const char *left = way == BY_INDEXES ? "a INDEXED BY a_k" : "a";
    const char *right = way == BY_INDEXES ? "b INDEXED BY b_k" : "b";
    char *wanted = strdup(ask("SELECT", "plain_a a", join, "plain_b b", on));

    ck_assert_msg(!strstr(wanted, "SDB_"), "%s", wanted);
    ck_assert_msg(strcmp(ask("SELECT", left, join, right, on), wanted) == 0, "%s %s", join, on);
    free(wanted);
    return strstr(ask("EXPLAIN SELECT", left, join, right, on), "MERGE FOR JOIN") != NULL;
}

START_TEST(indexes_in_the_same_order_are_merged)
{
    static const char *const more[] = {
        "a.k = b.k AND a.n = b.n", "a.k = b.k AND b.n <> 1", "a.k = b.k AND a.id < b.id",
        "a.k = b.k AND b.k > 70", "a.k = b.k AND b.k < 700", "a.k = b.k AND a.s = b.s",
        "a.k = b.k WHERE b.id IS NULL", "a.k = b.k AND a.n", "b.k = a.k", "a.k = b.id"};
    const unsigned stride = suite_counts(3, 1, 1);

    fill(&shapes[_i]);
    ck_assert(is_merged(BY_INDEXES, "LEFT", "a.k = b.k") == shapes[_i].merges);
    ck_assert(is_merged(BY_INDEXES, "CROSS", "a.k = b.k") == shapes[_i].merges);
    for (unsigned i = (unsigned)_i % stride; i < 2 * sizeof more / sizeof *more; i += stride)
        (void)is_merged(BY_INDEXES, i % 2 ? "LEFT" : "CROSS", more[i / 2]);
}
END_TEST

START_TEST(keys_are_merged_where_that_costs_least)
{
    fill(shapes);
    ck_assert(is_merged(ANY_WAY, "", "a.id = b.id"));
    ck_assert(is_merged(ANY_WAY, "", "a.id = b.id AND a.n = b.n AND a.s < b.s"));
    ck_assert(is_merged(ANY_WAY, "LEFT", "a.id = b.id AND b.n"));
    ck_assert(is_merged(BY_INDEXES, "LEFT", "a.n = b.n AND a.k = b.k"));
    ck_assert(!is_merged(ANY_WAY, "LEFT", "a.id = b.id AND a.n = b.n"));
    ck_assert(!is_merged(ANY_WAY, "LEFT", "a.id = b.id WHERE a.id = 500"));
    ck_assert(!is_merged(ANY_WAY, "LEFT", "a.n = b.id"));
    ck_assert(!is_merged(ANY_WAY, "FULL", "a.id = b.id"));
}
END_TEST

START_TEST(the_order_of_the_left_side_stays)
{
    fill(shapes);
    GIVES("SELECT b.id FROM a LEFT JOIN b USING(id) ORDER BY a.id LIMIT 99, 3", "NULL;101;102");
    GIVES("SELECT b.id FROM a LEFT JOIN b USING(id) ORDER BY a.id DESC LIMIT 999, 2", "2001;2000");
}
END_TEST

START_TEST(what_lies_between_left_rows_is_not_read)
{
    const char *plan;

    fill(shapes);
    plan = ask("EXPLAIN ANALYZE SELECT", "a", "LEFT", "b", "a.id = b.id WHERE a.id % 1000 < 9");
    ck_assert_msg(strstr(plan, "MERGE") && strstr(plan, "opened=4"), "%s", plan);
}
END_TEST

START_TEST(the_first_part_of_a_key_is_enough)
{
    fill(shapes);
    DO("DROP TABLE b; CREATE TABLE b(id INT, k INT, n INT, s, PRIMARY KEY(k, id)) WITHOUT ROWID;"
       "DELETE FROM plain_b WHERE k IS NULL; INSERT INTO b SELECT * FROM plain_b");
    ck_assert(is_merged(ANY_WAY, "LEFT", "a.id = b.k"));
    (void)is_merged(ANY_WAY, "LEFT", "a.id = b.k AND a.k = b.id");
}
END_TEST

START_TEST(a_key_of_texts_has_as_many_values_as_rows)
{
    DO("CREATE TABLE x(s TEXT PRIMARY KEY) WITHOUT ROWID;"
       "INSERT INTO x SELECT 'name' || value FROM generate_series(1, 30000)");
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, "EXPLAIN SELECT 1 FROM x JOIN x y USING(s)"),
                                 "MERGE FOR JOIN"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("merge_join");
    TCase *cases = tcase_create("merge_join");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, indexes_in_the_same_order_are_merged, 0,
                        sizeof shapes / sizeof *shapes);
    tcase_add_test(cases, keys_are_merged_where_that_costs_least);
    tcase_add_test(cases, the_order_of_the_left_side_stays);
    tcase_add_test(cases, what_lies_between_left_rows_is_not_read);
    tcase_add_test(cases, the_first_part_of_a_key_is_enough);
    tcase_add_test(cases, a_key_of_texts_has_as_many_values_as_rows);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
