/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_module.c: what sdb/module.h offers beyond SQLite's interface, which test_vtab.c covers:
 * optional callbacks, validation of a module's answers, cancellation and failed allocations.
 */
#include <sdb/module.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

static sdb_db *db;
static sdb_sql *sql;

/* The table has the rows 1 to `rows`, with the columns n and word. */
static struct counter {
    int64_t rows, written;
    int open_tables, open_cursors, done;
    sdb_status next_status;
    const char *declaration;
} counter;

static sdb_status open_table(void *context, sdb_vtab_info *info, void **out_table)
{
    const sdb_status status = sdb_vtab_declare(info, counter.declaration);

    *out_table = context;
    counter.open_tables += status == SDB_OK;
    return status;
}

static void close_table(void *table)
{
    ((struct counter *)table)->open_tables--;
}

static sdb_status start(void *table, sdb_call *call, int number, const char *text, void **cursor)
{
    ck_assert_ptr_eq(sdb_call_context(call), table);
    ck_assert_ptr_eq(sdb_call_sql(call), sql);
    ck_assert(number == 0 && !text);
    if (!*cursor) {
        *cursor = malloc(sizeof(int64_t));
        counter.open_cursors++;
    }
    *(int64_t *)*cursor = 0;
    return SDB_OK;
}

static sdb_status next(void *cursor)
{
    return ++*(int64_t *)cursor > counter.rows ? SDB_END : counter.next_status;
}

static sdb_status column(void *cursor, sdb_call *call, unsigned number)
{
    const int64_t n = *(int64_t *)cursor;
    char word[24];

    if (number == 0) sdb_give_int(call, n);
    if (number == 1 && n % 2)
        sdb_give_text(call, word, (size_t)snprintf(word, sizeof word, "w%lld", (long long)n));
    return SDB_OK;
}

static void close_cursor(void *cursor)
{
    counter.open_cursors--;
    free(cursor);
}

static sdb_status write_row(void *table, sdb_call *call, sdb_write *write)
{
    (void)table;
    counter.written += sdb_call_args(call);
    write->rowid = 77;
    return SDB_OK;
}

static void done(void *context)
{
    ((struct counter *)context)->done++;
}

static const sdb_module module = {
    .size = sizeof module, .name = "counter", .flags = SDB_MODULE_EPONYMOUS, .context = &counter,
    .done = done, .open = open_table, .close = close_table, .start = start, .next = next,
    .column = column, .close_cursor = close_cursor, .write = write_row};

static void setup(void)
{
    counter = (struct counter){.rows = 3, .declaration = "CREATE TABLE x(n, word)"};
    ck_assert_int_eq(sdb_open(":memory:", NULL, &db), SDB_OK);
    ck_assert_int_eq(sdb_sql_open(db, NULL, &sql), SDB_OK);
    ck_assert_int_eq(sdb_module_register(sql, &module), SDB_OK);
}

static void teardown(void)
{
    sdb_sql_close(sql);
    ck_assert_int_eq(sdb_close(db), SDB_OK);
    ck_assert(counter.open_tables == 0 && counter.open_cursors == 0 && counter.done >= 1);
}

START_TEST(optional_callbacks_have_defaults)
{
    GIVES("SELECT rowid, * FROM counter ORDER BY n DESC", "3|3|w3;2|2|NULL;1|1|w1");
    counter.rows = 1000;
    GIVES("SELECT count(*), max(word), sum(rowid) FROM counter WHERE n > 0", "1000|w999|500500");
    GIVES("CREATE VIRTUAL TABLE t USING counter; ALTER TABLE t RENAME TO u;"
          "INSERT INTO u VALUES(1, 2); SELECT last_insert_rowid(); DROP TABLE u", "77");
    ck_assert_int_eq(counter.written, 4);
}
END_TEST

START_TEST(an_incomplete_module_is_refused_and_released)
{
    sdb_module bad = module;

    bad.next = NULL;
    ck_assert_int_eq(sdb_module_register(sql, &bad), SDB_INVALID);
    bad = module;
    bad.flags = 1 << 9;
    ck_assert_int_eq(sdb_module_register(sql, &bad), SDB_INVALID);
    ck_assert_int_eq(counter.done, 2);
    bad.size = 0;
    ck_assert_int_eq(sdb_module_register(sql, &bad), SDB_INVALID);
    GIVES("SELECT count(*) FROM counter", "3");
}
END_TEST

START_TEST(bad_answers_of_a_module_are_errors)
{
    static const char *const declarations[] = {"", "SELECT 1", "CREATE TABLE x AS SELECT 1",
        "CREATE TABLE x(a, a)", "CREATE TABLE x(a, b, PRIMARY KEY(a, b)) WITHOUT ROWID"};

    counter.next_status = SDB_NOTFOUND;
    BALKS("SELECT * FROM counter", "module counter: next returned");
    for (size_t i = 0; i < sizeof declarations / sizeof *declarations; i++) {
        counter.declaration = declarations[i];
        BALKS("CREATE VIRTUAL TABLE t USING counter", "SDB_INVALID");
    }
    GIVES("SELECT count(*) FROM sqlite_schema", "0");
}
END_TEST

START_TEST(a_running_scan_keeps_its_module)
{
    sdb_stmt *stmt;
    int rows = 1;

    counter.rows = 300;
    ck_assert_int_eq(sdb_stmt_prepare(sql, "SELECT n FROM counter", SDB_SQL_WHOLE, &stmt, NULL),
                     SDB_OK);
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_OK);
    sdb_module_unregister(sql, "COUNTER");
    sdb_module_close_tables(sql);
    ck_assert(counter.done == 0 && counter.open_tables == 1);
    while (sdb_stmt_step(stmt) == SDB_OK) rows++;
    ck_assert_int_eq(rows, 300);
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_INVALID);
    sdb_stmt_free(stmt);
}
END_TEST

static int stop_soon(void *calls)
{
    return ++*(int *)calls > 5;
}

START_TEST(an_endless_scan_can_be_cancelled)
{
    int calls = 0;

    counter.rows = INT64_MAX;
    sdb_sql_on_progress(sql, stop_soon, &calls);
    BALKS("SELECT count(*) FROM counter WHERE n < 0", "SDB_CANCELLED");
}
END_TEST

/* Allocation number `countdown` fails. */
static long countdown;

static void *resize(void *context, void *memory, size_t size)
{
    (void)context;
    if (size) return --countdown == 0 ? NULL : realloc(memory, size);
    free(memory);
    return NULL;
}

/* Takes each IN as a list, and leaves it to SQL to check it. */
static sdb_status plan_lists(void *table, sdb_call *call, sdb_scan_plan *plan)
{
    unsigned args = 0;

    (void)table;
    (void)call;
    for (unsigned i = 0; i < plan->term_count; i++) {
        if (!plan->terms[i].usable || plan->terms[i].op != SDB_TERM_EQ) continue;
        plan->terms[i].arg = ++args;
        plan->wants_list[i] = plan->is_list[i] && plan->terms[i].column == 0;
    }
    return SDB_OK;
}

/* Returns rows up to the largest value of the list in argument 0. */
static sdb_status start_list(void *table, sdb_call *call, int number, const char *text,
                             void **cursor)
{
    const sdb_call *list = sdb_arg_list(call, 0);

    ck_assert_ptr_null(sdb_arg_list(call, 1));
    counter.rows = 0;
    for (unsigned i = 0; i < sdb_call_args(list); i++)
        if (sdb_arg_int(list, i) > counter.rows) counter.rows = sdb_arg_int(list, i);
    return start(table, call, number, text, cursor);
}

static sdb_status register_lister(void)
{
    sdb_module lister = module;

    lister.name = "lister";
    lister.done = NULL;
    lister.plan = plan_lists;
    lister.start = start_list;
    return sdb_module_register(sql, &lister);
}

#define LIST_QUERY "SELECT n FROM lister WHERE n IN (SELECT 9 UNION VALUES (NULL), (2), (5)) " \
                   "AND word IN ('w1', 'w5', 'w9')"

START_TEST(a_scan_reads_the_values_of_in)
{
    ck_assert_int_eq(register_lister(), SDB_OK);
    GIVES(LIST_QUERY, "5;9");
}
END_TEST

START_TEST(any_allocation_may_fail)
{
    const sdb_allocator allocator = {resize, NULL};
    sdb_options options = SDB_OPTIONS_INIT;
    long failing = 0;
    bool has_failed;

    options.allocator = &allocator;
    options.flags = SDB_OPEN_NO_THREADS;
    teardown();
    do {
        sdb_status status;

        counter.done = 0;
        ck_assert_int_eq(sdb_open(":memory:", &options, &db), SDB_OK);
        ck_assert_int_eq(sdb_sql_open(db, NULL, &sql), SDB_OK);
        countdown = ++failing;
        status = sdb_module_register(sql, &module);
        if (status == SDB_OK) status = register_lister();
        if (status == SDB_OK) status = sdb_sql_exec(sql, LIST_QUERY, NULL, NULL);
        if (status == SDB_OK)
            status = sdb_sql_exec(sql, "CREATE VIRTUAL TABLE t USING counter(a, b);"
                                  "UPDATE t SET n = 1 WHERE word > 'a'; DROP TABLE t", NULL, NULL);
        ck_assert_msg(status == SDB_OK || strstr(sdb_errmsg(), "out of memory"), "%ld: %s", failing,
                      sdb_errmsg());
        has_failed = countdown <= 0;
        countdown = 0;
        sdb_sql_close(sql);
        (void)sdb_close(db); /* it reports a write to its memory that failed */
        ck_assert(counter.open_tables == 0 && counter.open_cursors == 0 && counter.done == 1);
    } while (has_failed);
    ck_assert_int_gt(failing, 10);
    setup();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("module");
    TCase *cases = tcase_create("module");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, optional_callbacks_have_defaults);
    tcase_add_test(cases, an_incomplete_module_is_refused_and_released);
    tcase_add_test(cases, bad_answers_of_a_module_are_errors);
    tcase_add_test(cases, a_running_scan_keeps_its_module);
    tcase_add_test(cases, an_endless_scan_can_be_cancelled);
    tcase_add_test(cases, a_scan_reads_the_values_of_in);
    tcase_add_test(cases, any_allocation_may_fail);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
