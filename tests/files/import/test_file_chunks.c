/* SPDX-License-Identifier: Apache-2.0 */
/* test_file_chunks.c: a file that threads read in chunks gives what one thread gives. */
#include <stdio.h>
#include <string.h>
#include <sdb/import.h>

#include "tests/files/import/scratch_file.h"
#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

enum { FILE_BYTES = 1 << 17, ROWS_MAX = 1500, ANSWER_BYTES = 8000 };

#define PICK(list) ((list)[random_below(sizeof(list) / sizeof *(list))])

static uint64_t state;
static char file[FILE_BYTES], notices[ANSWER_BYTES];
static size_t file_size;
static sdb_db *dbs[2];
static sdb_sql *connections[2]; /* with one thread, and with three and small chunks */

static unsigned random_below(size_t limit)
{
    state = state * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)((state >> 33) % limit);
}

static void add(const char *text)
{
    file_size += (size_t)snprintf(file + file_size, FILE_BYTES - file_size, "%s", text);
    ck_assert_uint_lt(file_size, FILE_BYTES);
}

static void add_notice(void *context, sdb_import_notice kind, const char *text)
{
    const size_t size = strlen(notices);

    (void)context;
    (void)snprintf(notices + size, sizeof notices - size, "%d %s\n", (int)kind, text);
}

static void open_both(void)
{
    for (unsigned i = 0; i < 2; i++) {
        sdb_sql_options sql_options = SDB_SQL_OPTIONS_INIT;
        sdb_options options = SDB_OPTIONS_INIT;

        options.scan_threads = 1 + 2 * i;
        sql_options.morsel_rows = i;
        ck_assert_int_eq(sdb_open(":memory:", &options, &dbs[i]), SDB_OK);
        ck_assert_int_eq(sdb_sql_open(dbs[i], &sql_options, &connections[i]), SDB_OK);
        ck_assert_int_eq(sdb_import_on_notice(connections[i], add_notice, NULL), SDB_OK);
    }
}

static void close_both(void)
{
    for (int i = 0; i < 2; i++) {
        sdb_sql_close(connections[i]);
        ck_assert_int_eq(sdb_close(dbs[i]), SDB_OK);
    }
}

/* One row in `rarity` is unusual. Some have a line that looks like a row inside a quoted cell. */
static void add_csv_row(unsigned rarity, const char *line_end)
{
    static const char *const usual[] = {"1,word,2024-01-02", "22,\"a,b\",2024-03-04", ",x,",
                                        "333,\"y\n4,z,2024-05-06\n5,\"\"\",2024-07-08"};
    static const char *const unusual[] = {
        "1.5,x,2024-01-02", "n/a,x,2024-01-02", "1,x,2024-01-02 10:00", "", ",,", "1,x",
        "1,caf\xc3\xa9,", "1,\"Big\" Al,", "1,'=1+1,", "total,x,", "1,x,13/02/2024", "1,7,",
        "1,caf\xe9 au lait,", "1,\"open,", "NA,x,", "1,x,31.01.55", "1,\"a\\\"b\","};

    add(random_below(rarity) ? PICK(usual) : PICK(unusual));
    add(line_end);
}

static void add_json_row(unsigned rarity, const char *line_end)
{
    static const char *const usual[] = {
        "{\"a\":1,\"b\":\"x\",\"c\":[1, 2]}", "  {\"b\":\"\\u00e9\",\"a\":22}", "{}",
        "{\"a\":3,\"c\":[\n{\"a\":4}\n,{\"a\":5}]}"};
    static const char *const unusual[] = {"{\"a\":1.5}", "{\"d\":true}", "{\"a\":\"x\"}", "", "7",
                                          "{\"b\":\"caf\xc3\xa9\"} {\"e\":1}", "{\"a\":",
                                          "{\"o\":{\"p\":[1]}}", "{\"o\":{\"q\":0,\"p\":[0.5]}}"};

    add(random_below(rarity) ? PICK(usual) : PICK(unusual));
    add(line_end);
}

static const char *generate(bool is_json)
{
    const char *line_end = random_below(3) ? "\n" : "\r\n";
    const unsigned rarity = 20u << random_below(7);

    file_size = 0;
    if (!random_below(4)) add("\xef\xbb\xbf");
    add(is_json ? "{\"a\":0,\"b\":\"\",\"c\":[]}" : "a,b,c");
    add(line_end);
    for (unsigned rows = random_below(ROWS_MAX); rows; rows--)
        (is_json ? add_json_row : add_csv_row)(rarity, line_end);
    return scratch_file(file, file_size - random_below(2));
}

static void check_both_agree(const char *query)
{
    char answers[2][2 * ANSWER_BYTES];

    for (int i = 0; i < 2; i++) {
        const char *rows;

        *notices = '\0';
        rows = sql_rows(connections[i], query);
        (void)snprintf(answers[i], sizeof answers[i], "%s\n%s", rows, notices);
    }
    ck_assert_msg(strcmp(answers[0], answers[1]) == 0, "%s: %.900s\nbut in chunks: %.900s", query,
                  answers[0], answers[1]);
}

START_TEST(chunks_give_the_same_rows_notices_and_errors)
{
    static const char *const options[] = {"", ", keep_going = true", ", types = 'a:integer'",
                                          ", types = 'a:integer', keep_going = true"};
    static const char *const selections[] = {
        "count(*), sum(rowid), max(b)",
        "total(a), count(c), sum(unicode(quote(a)) * rowid), sum(length(b || c) * rowid)"};
    char query[600];

    state = (uint64_t)_i;
    for (unsigned round = 0; round < suite_count(60, 1000); round++) {
        const char *path = generate(_i % 2);

        (void)snprintf(query, sizeof query, "SELECT %s FROM %s('%s'%s)", PICK(selections),
                       _i % 2 ? "read_json" : "read_csv", path, PICK(options));
        check_both_agree(query);
        if (_i % 2 == 0 || round % 4) continue;
        (void)snprintf(query, sizeof query,
                       "SELECT * FROM read_json('%s', nested = true) ORDER BY rowid %% 97, rowid "
                       "LIMIT 20", path);
        check_both_agree(query);
    }
}
END_TEST

/* Most files have a row on each line, with cells in any order, and a few have one that differs. */
static const char *generate_lines(bool is_json)
{
    static const char *const usual[2][5] = {
        {"1,x,2.5,y", "22,\"a,b\",,\"c\"\"\"", ",,3,", "-4,\"\",1e3,\"d\"", "5,z,6,a long tail"},
        {"{\"a\":1,\"b\":\"x\",\"c\":2.5,\"d\":[1]}", "{\"a\":22,\"b\":\"\\n\"}", "{}",
         "{\"b\":\"y\", \"d\":[2, 3]} ", "{\"a\":3,\"c\":4}"}};
    static const char *const unusual[2][5] = {
        {"6,x,1,\"two\n7,lines\"", ",,,", "", "8,x", "9,x,1,y,z"},
        {"{\"d\":[],\"c\":1,\"b\":\"z\",\"a\":5}", "{\"a\":6,\"b\":\"\"} {\"a\":7}",
         "{\"a\":8,\"b\":\"\",\n\"c\":9}", "{\"e\":0,\"a\":9}", "{\"a\":1,\"b\":\"\",\"c\":"}};
    static const char *const line_ends[] = {"\n", "\n", "\r\n", "\r"};
    const char *line_end = PICK(line_ends);
    const unsigned rows = 40 + random_below(100), odd_row = 20 + random_below(rows);

    file_size = 0;
    add(is_json ? usual[1][0] : "a,b,c,d");
    for (unsigned row = 0; row < rows; row++) {
        add(line_end);
        add(row == odd_row ? PICK(unusual[is_json]) : PICK(usual[is_json]));
    }
    if (random_below(2)) add(line_end);
    return scratch_file(file, file_size);
}

/* A scan stops at the last column that it needs, and the second query needs the last of all. */
START_TEST(a_few_columns_are_read_as_among_all)
{
    static const char *const results[] = {"count(*)", "sum(a * rowid)", "sum(length(b) * rowid)",
                                          "count(a), sum(c * rowid)"};
    char query[600], answer[ANSWER_BYTES];

    state = (uint64_t)_i;
    for (unsigned round = 0; round < suite_count(60, 3000); round++) {
        const char *path = generate_lines(_i), *result = PICK(results);

        for (int reads_all = 0; reads_all < 2; reads_all++) {
            const char *rows;

            (void)snprintf(query, sizeof query, "SELECT %s FROM %s('%s', keep_going = true)%s",
                           result, _i ? "read_json" : "read_csv", path,
                           reads_all ? " WHERE quote(d) <> ''" : "");
            rows = sql_rows(connections[round % 2], query);
            if (!reads_all) (void)snprintf(answer, sizeof answer, "%s", rows);
            ck_assert_msg(*rows != 'S' && strcmp(rows, answer) == 0, "%s, not %s: %.1500s", answer,
                          rows, file);
        }
    }
}
END_TEST

static const char *write_numbers(const char *row, unsigned count)
{
    file_size = 0;
    add("a,b\n");
    while (count--) add(row);
    return scratch_file(file, file_size);
}

START_TEST(the_first_of_many_errors_is_reported)
{
    char query[600];

    (void)write_numbers("1,x\n", 3000);
    for (int i = 0; i < 3000; i++) add("n/a,x\n");
    (void)snprintf(query, sizeof query, "SELECT sum(a) FROM read_csv('%s', types = 'a:integer')",
                   scratch_file(file, file_size));
    for (int i = 0; i < 20; i++)
        ck_assert_ptr_nonnull(strstr(sql_rows(connections[1], query), "line 3002:"));
}
END_TEST

START_TEST(a_prepared_statement_reads_a_file_that_has_been_rewritten)
{
    sdb_stmt *stmt = NULL;
    const char *select;
    char query[600];

    (void)snprintf(query, sizeof query, "EXPLAIN ANALYZE SELECT sum(a) FROM read_csv('%s')",
                   write_numbers("100,x\n", 1000));
    ck_assert_ptr_nonnull(strstr(sql_rows(connections[1], query), "VECTOR"));
    select = strstr(query, "SELECT");
    ck_assert_int_eq(sdb_stmt_prepare(connections[1], select, strlen(select), &stmt, NULL), SDB_OK);
    for (int64_t sum = 100000; sum; sum = sum == 100000 ? 2000 : 0) {
        ck_assert_int_eq(sdb_stmt_step(stmt), SDB_OK);
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), sum);
        sdb_stmt_reset(stmt);
        (void)write_numbers("1,word\n", 2000);
    }
    sdb_stmt_free(stmt);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("file chunks");
    TCase *chunks = tcase_create("chunks");

    tcase_set_timeout(chunks, 600);
    tcase_add_checked_fixture(chunks, open_both, close_both);
    tcase_add_loop_test(chunks, chunks_give_the_same_rows_notices_and_errors, 0, 4);
    tcase_add_loop_test(chunks, a_few_columns_are_read_as_among_all, 0, 2);
    tcase_add_test(chunks, the_first_of_many_errors_is_reported);
    tcase_add_test(chunks, a_prepared_statement_reads_a_file_that_has_been_rewritten);
    suite_add_tcase(suite, chunks);
    return suite_run(suite);
}
