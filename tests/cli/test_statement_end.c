/* SPDX-License-Identifier: Apache-2.0 */
/* test_statement_end.c: sdb_sql_is_whole and sqlite3_complete end statements where SQLite does. */
#include <dlfcn.h>
#include <string.h>
#include <sdb/sql.h>

#include "tests/lib/suite.h"

int sqlite3_complete(const char *text); /* the drop-in library's */

enum { TEXTS = 60000, PIECES_MAX = 14, TEXT_BYTES = 1024 };

static const struct {
    const char *text;
    int whole, complete; /* they differ only for text without a statement */
} fixed[] = {
    {"", 1, 0},
    {" -- a;\n/* b; */", 1, 0},
    {";", 1, 1},
    {"/*\n", 0, 0},
    {"/*\nDELETE FROM t;\n", 0, 0},
    {"/*/;", 0, 0},
    {"SELECT 1", 0, 0},
    {"SELECT 1 -- ;", 0, 0},
    {"SELECT 1; -- it's done", 1, 1},
    {"SELECT 1; /* open", 0, 0},
    {"SELECT 1; /* closed */\n", 1, 1},
    {"SELECT 'a'';", 0, 0},
    {"SELECT \"a;\", `b;`, [c;];", 1, 1},
    {"SELECT [a]];", 1, 1},
    {"SELECT 1x, !, \\, $;", 1, 1},
    {"CREATE TRIGGER r INSERT ON t BEGIN SELECT CASE WHEN 1 THEN 2 END;", 0, 0},
    {"create temporary trigger r insert on t begin select 1; /**/ end ;", 1, 1},
    {"EXPLAIN QUERY PLAN CREATE TRIGGER r INSERT ON t BEGIN SELECT 1;", 0, 0},
    {"CREATE TRIGGER r INSERT ON t BEGIN SELECT 1; END; SELECT 2;", 1, 1},
    {"CREATE TABLE trigger(a);", 1, 1},
};

START_TEST(fixed_texts_have_the_known_answer)
{
    const char *text = fixed[_i].text;

    ck_assert_msg(sdb_sql_is_whole(text, strlen(text)) == fixed[_i].whole, "%s", text);
    ck_assert_msg(sqlite3_complete(text) == fixed[_i].complete, "%s", text);
}
END_TEST

START_TEST(text_ends_at_its_size_or_at_a_nul)
{
    ck_assert(sdb_sql_is_whole("SELECT 1; /* */", 9));
    ck_assert(!sdb_sql_is_whole("SELECT 1; /* */", 14));
    ck_assert(!sdb_sql_is_whole("SELECT 1\0;", 10));
    ck_assert(sdb_sql_is_whole("SELECT 1;", SDB_SQL_WHOLE));
}
END_TEST

static size_t random_below(uint64_t *state, size_t limit)
{
    *state = *state * 6364136223846793005U + 1442695040888963407U;
    return (size_t)(*state >> 33) % limit;
}

/* Writes a random text after a leading semicolon, which makes both functions answer alike. */
static void generate(uint64_t *state, char text[TEXT_BYTES])
{
    static const char *const pieces[] = {
        ";", ";", ";", " ", "\n", "\r", "\f", "\v", "--", "/*", "*/", "/", "*", "-", "'", "\"",
        "`", "[", "]", "x", "1", "$", "_", "(", "\357\273\277", "'a;'", "/*;*/", "--;\n", "end",
        "END;", "; END ", "; End;", "create ", "CREATE TRIGGER ", "CREATE TEMP TRIGGER ", "temp ",
        "temporary ", "trigger ", "explain ", "EXPLAIN QUERY PLAN "};
    size_t size = 0;

    text[size++] = ';';
    for (size_t count = random_below(state, PIECES_MAX); count; count--) {
        const char *piece = pieces[random_below(state, sizeof pieces / sizeof *pieces)];

        while (*piece) text[size++] = *piece++;
    }
    if (random_below(state, 2)) text[size++] = ';';
    text[size] = '\0';
}

static int (*reference)(const char *text); /* the system's sqlite3_complete */

START_TEST(random_texts_agree_with_sqlite)
{
    uint64_t state = suite_seed("statement_end", 1);
    unsigned complete = 0;
    char text[TEXT_BYTES];

    for (unsigned i = 0; i < TEXTS; i++) {
        int expected;

        generate(&state, text);
        expected = reference(text);
        complete += expected != 0;
        if (sdb_sql_is_whole(text, strlen(text)) != expected)
            ck_abort_msg("sdb_sql_is_whole differs: %s", text);
        if (sqlite3_complete(text + 1) != reference(text + 1))
            ck_abort_msg("sqlite3_complete differs: %s", text + 1);
    }
    ck_assert_uint_gt(complete, TEXTS / 10);
    ck_assert_uint_lt(complete, TEXTS - TEXTS / 10);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("statement_end");
    TCase *cases = tcase_create("statement_end");
    void *library = dlopen("libsqlite3.so.0", RTLD_NOW | RTLD_LOCAL);

    if (library) *(void **)&reference = dlsym(library, "sqlite3_complete");
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, fixed_texts_have_the_known_answer, 0, sizeof fixed / sizeof *fixed);
    tcase_add_test(cases, text_ends_at_its_size_or_at_a_nul);
    if (reference && reference != sqlite3_complete)
        tcase_add_test(cases, random_texts_agree_with_sqlite);
    else
        (void)puts("statement_end: no system libsqlite3, so the comparison is skipped");
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
