/* SPDX-License-Identifier: Apache-2.0 */
/* test_locale.c: SQL gives the same results under a decimal comma and Turkish case rules. */
#include <locale.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/ascii.h"
#include "tests/sql/sql_fixture.h"

enum { SKIPPED = 77 };

/* Single-byte character sets: localedef needs seconds for UTF-8. */
static char names[][8] = {"de_DE", "tr_TR"};
static char charsets[][12] = {"ISO-8859-1", "ISO-8859-9"};

static bool run_program(char *const *arguments)
{
    pid_t child;
    int status;

    return posix_spawnp(&child, arguments[0], NULL, NULL, arguments, environ) == 0 &&
           waitpid(child, &status, 0) == child && status == 0;
}

static bool compile_locale(const struct kv_folder *folder, size_t number)
{
    char program[] = "localedef", input[] = "-i", charset[] = "-f", path[512];

    (void)snprintf(path, sizeof path, "%s", kv_in(folder, names[number]));
    return run_program(
        (char *[]){program, input, names[number], charset, charsets[number], path, NULL});
}

START_TEST(results_do_not_depend_on_the_locale)
{
    char text[8];
    sdb_db *db;
    sdb_sql *sql;

    ck_assert_ptr_nonnull(setlocale(LC_ALL, names[_i]));
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("SELECT printf('%.2f %!.3f %e %g %,.1f %.20f', 1.5, 1.5, 1.5, 1.5, 1234.25, 0.1)",
          "1.50 1.5 1.500000e+00 1.5 1,234.3 0.10000000000000000000");
    GIVES("SELECT quote(0.1 + 0.2), round(1.25, 1), 1.5e-30 || '', 0.12345678901234567890123 > 0.1",
          "0.30000000000000004|1.3|1.5e-30|1");
    GIVES("SELECT strftime('%J %s', '2020-01-01', 'subsec'), time('00:00', '+1.5 MINUTES')",
          "2458849.5 1577836800.000|00:01:30");
    GIVES("CREATE TABLE t(a integer, b decimal(4, 1), c uuid, d timestamp) STRICT;"
          "INSERT INTO t(a, b) VALUES(1, '2.5') RETURNING a, b", "1|2.5");
    GIVES("SELECT sqlite_compileoption_used('sqlite_max_function_arg'), 'I' LIKE 'i'", "1|1");
    ck_assert_int_eq(ascii_casecmp("BINARY", "binary"), 0);
    sdb_sql_close(sql);
    OK(sdb_close(db));
    (void)snprintf(text, sizeof text, "%.1f", 1.5); /* the program keeps its own locale */
    ck_assert_str_eq(text, "1,5");
    ck_assert_ptr_nonnull(setlocale(LC_ALL, "C"));
}
END_TEST

static int run_suite(void)
{
    Suite *suite = suite_create("locale");
    TCase *cases = tcase_create("locale");

    tcase_add_loop_test(cases, results_do_not_depend_on_the_locale, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}

int main(void)
{
    const char *temporary = getenv("TMPDIR");
    char program[] = "rm", recursive[] = "-r";
    struct kv_folder folder;
    int result = SKIPPED;

    (void)snprintf(folder.path, sizeof folder.path, "%s/sdb-locale.XXXXXX",
                   temporary ? temporary : "/tmp");
    if (!mkdtemp(folder.path) || setenv("LOCPATH", folder.path, 1) != 0) return EXIT_FAILURE;
    if (compile_locale(&folder, 0) && compile_locale(&folder, 1))
        result = run_suite();
    else
        puts("skipped: needs localedef and the locale sources (Debian: locales)");
    return run_program((char *[]){program, recursive, folder.path, NULL}) ? result : EXIT_FAILURE;
}
