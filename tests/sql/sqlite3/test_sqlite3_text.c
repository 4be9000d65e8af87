/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_sqlite3_text.c: the text functions of libsdb-sqlite3. The tests run in the locale of the
 * environment; shim_locale.sh runs them again in Turkish, which has a decimal comma and its own
 * case rules for "i".
 */
#include <locale.h>

#include "tests/sql/sqlite3/shim_fixture.h"

START_TEST(numbers_have_a_decimal_point)
{
    char text[80];

    ck_assert_str_eq(sqlite3_snprintf(sizeof text, text, "%.1f %.2e %g %07.2f %-5.1f|", 1.5, 1250.0,
                                      0.25, -1.5, 2.5), "1.5 1.25e+03 0.25 -001.50 2.5  |");
}
END_TEST

/* Frees `text`. */
static void assert_shape(char *text, size_t size, const char *head, const char *tail)
{
    ck_assert_uint_eq(strlen(text), size);
    ck_assert_mem_eq(text, head, strlen(head));
    ck_assert_str_eq(text + size - strlen(tail), tail);
    sqlite3_free(text);
}

START_TEST(long_output_is_not_cut)
{
    enum { LONG = 3 << 20 };

    assert_shape(sqlite3_mprintf("%0*d", LONG, -42), LONG, "-000", "00042");
    assert_shape(sqlite3_mprintf("%.600x", 255), 600, "000", "0ff");
    assert_shape(sqlite3_mprintf("%0400.1f", 1.5), 400, "000", "01.5");
    assert_shape(sqlite3_mprintf("%.1000f", 0.5), 1002, "0.50", "000");
    assert_shape(sqlite3_mprintf("%.300f", 1e300), 602, "1000", "000");
    assert_shape(sqlite3_mprintf("%*s", LONG, "end"), LONG, "   ", " end");
    assert_shape(sqlite3_mprintf("%z|%Q", sqlite3_mprintf("%.*c", LONG, 'x'), "'"), LONG + 5, "xx",
                 "x|''''");
    ck_assert_ptr_null(sqlite3_mprintf("%99999999999s", "too big"));
}
END_TEST

START_TEST(only_ascii_letters_have_a_case)
{
    sqlite3 *db;

    ck_assert_int_eq(sqlite3_stricmp("MAIN", "main"), 0);
    ck_assert_int_eq(sqlite3_strnicmp("INDEX", "into", 2), 0);
    ck_assert_int_ne(sqlite3_stricmp("\xc4", "\xe4"), 0);
    ck_assert_int_eq(sqlite3_strlike("%I_", "this", 0), 0);
    ck_assert_int_eq(sqlite3_keyword_check("limit", 5), 1);
    OK(sqlite3_open(":memory:", &db));
    RUN(db, "BEGIN IMMEDIATE");
    ck_assert_int_eq(sqlite3_txn_state(db, NULL), 2);
    RUN(db, "COMMIT; BEGIN");
    ck_assert_int_eq(sqlite3_txn_state(db, NULL), 0);
    OK(sqlite3_close(db));
}
END_TEST

/* sqlite3_strglob against the GLOB operator, on random patterns. */
START_TEST(strglob_agrees_with_the_glob_operator)
{
    static const char *const pieces[] = {"a", "B", "c", "\xc3\xa9", "-", "]", "!", "^",
                                         "*", "?", "[", "[^", "[a-c]", "\\"};
    uint64_t state = suite_seed("strglob", 1);
    sqlite3_stmt *stmt;
    sqlite3 *db;

    OK(sqlite3_open(":memory:", &db));
    /* A leading "]" is a member of the set, and does not start a range. */
    ck_assert(sqlite3_strglob("[]-z]", "a") != 0 && sqlite3_strglob("[]-z]", "-") == 0);
    stmt = prepare(db, "SELECT ?2 GLOB ?1");
    for (int round = 0; round < 30000; round++) {
        char texts[2][40] = {"", ""};

        for (int k = 0; k < 2; k++) {
            for (int n = round % (k ? 4 : 7); n > 0; n--) {
                state = state * 6364136223846793005u + 1442695040888963407u;
                (void)sqlite3_snprintf(8, texts[k] + strlen(texts[k]), "%s",
                                       pieces[(state >> 33) % (k ? 8 : 14)]);
            }
            OK(sqlite3_bind_text(stmt, k + 1, texts[k], -1, SQLITE_STATIC));
        }
        if (strstr(texts[0], "]-")) continue; /* checked above */
        ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
        ck_assert_msg(sqlite3_column_int(stmt, 0) == !sqlite3_strglob(texts[0], texts[1]),
                      "'%s' GLOB '%s'", texts[1], texts[0]);
        OK(sqlite3_reset(stmt));
    }
    OK(sqlite3_finalize(stmt));
    OK(sqlite3_close(db));
}
END_TEST

START_TEST(text_without_a_statement_is_incomplete)
{
    static const char *const blank[] = {"", " \n", "-- a;", "/* ; */", "/* ;"};

    for (size_t i = 0; i < sizeof blank / sizeof *blank; i++)
        ck_assert_int_eq(sqlite3_complete(blank[i]), 0);
    ck_assert_int_eq(sqlite3_complete("/**/; -- a"), 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlite3_text");
    TCase *cases = tcase_create("sqlite3_text");

    (void)setlocale(LC_ALL, "");
    printf("decimal point: %s\n", localeconv()->decimal_point);
    (void)fflush(stdout);
    tcase_add_test(cases, numbers_have_a_decimal_point);
    tcase_add_test(cases, long_output_is_not_cut);
    tcase_add_test(cases, only_ascii_letters_have_a_case);
    tcase_add_test(cases, strglob_agrees_with_the_glob_operator);
    tcase_add_test(cases, text_without_a_statement_is_incomplete);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
