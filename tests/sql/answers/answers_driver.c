/* SPDX-License-Identifier: Apache-2.0 */
/*
 * answers_driver.c: runs the lines of standard input on one database, and answers each in JSON.
 *
 * The arguments are the path and `morsel_rows`. A line is a statement, with a tab before each
 * parameter (json_driver.h), or ".limits ROWS MILLISECONDS ALLOCATION". Those apply to the next
 * statement, which is cancelled after visiting so many rows or using so much CPU time, and whose
 * allocation of that number fails. 0 sets no limit.
 */
#include <inttypes.h>
#include <sdb/function.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "sql-lite-frontend/exec/stmt_state.h"
#include "tests/sql/standard/json_driver.h"

enum { RESULT_ROWS_MAX = 40000, CALLS_PER_CLOCK_READ = 64, COLLATED_BYTES_MAX = 64 };

struct driver {
    sdb_sql *sql;
    sdb_stmt *stmt;
    uint64_t max_rows, max_ms, failing_allocation;
    uint64_t start_us;
};

/* The allocations of the main thread, since the statement began. */
static _Thread_local uint64_t allocations, failing_allocation;

static void *resize(void *context, void *memory, size_t size)
{
    (void)context;
    if (size) return ++allocations == failing_allocation ? NULL : realloc(memory, size);
    free(memory);
    return NULL;
}

static uint64_t cpu_us(void)
{
    struct timespec now;

    if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now) != 0) driver_fail("clock");
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static uint64_t rows_visited(const struct driver *d)
{
    return d->stmt ? d->stmt->run.rows_read + d->stmt->run.rows_tried : 0;
}

static int exceeds_limits(void *driver)
{
    static _Thread_local unsigned calls;
    const struct driver *d = driver;

    if (d->max_rows && rows_visited(d) > d->max_rows) return 1;
    return d->max_ms && ++calls % CALLS_PER_CLOCK_READ == 0 &&
           cpu_us() - d->start_us > d->max_ms * 1000;
}

/* SDB_CANCELLED: there are too many. */
static sdb_status print_rows(sdb_stmt *stmt)
{
    sdb_status status = SDB_OK;
    unsigned count = 0;

    while (count < RESULT_ROWS_MAX && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        printf("%s[", count++ ? "," : "");
        for (unsigned column = 0; column < sdb_stmt_columns(stmt); column++) {
            if (column) putchar(',');
            driver_print_value(stmt, column);
        }
        putchar(']');
    }
    return status == SDB_END ? SDB_OK : status == SDB_OK ? SDB_CANCELLED : status;
}

static void run_statement(struct driver *d, char *line)
{
    sdb_status status;

    d->start_us = cpu_us();
    allocations = 0;
    failing_allocation = d->failing_allocation;
    status = sdb_stmt_prepare(d->sql, strsep(&line, "\t"), SDB_SQL_WHOLE, &d->stmt, NULL);
    for (unsigned number = 1; status == SDB_OK && line; number++)
        status = driver_bind(d->stmt, number, strsep(&line, "\t"));
    if (d->stmt) d->stmt->run.rows_read = d->stmt->run.rows_tried = 0;
    printf("{\"rows\":[");
    if (status == SDB_OK) status = print_rows(d->stmt);
    failing_allocation = 0;
    printf("],\"status\":\"%s\",\"message\":", sdb_status_name(status));
    driver_print_string(sdb_errmsg(), status == SDB_OK ? 0 : strlen(sdb_errmsg()));
    printf(",\"changes\":%" PRId64 ",\"visited\":%" PRIu64 ",\"microseconds\":%" PRIu64
           ",\"allocations\":%" PRIu64,
           sdb_sql_changes(d->sql), rows_visited(d), cpu_us() - d->start_us, allocations);
    sdb_stmt_free(d->stmt);
    *d = (struct driver){.sql = d->sql};
    printf(",\"in_transaction\":%s}\n", sdb_sql_txn(d->sql) ? "true" : "false");
    if (fflush(stdout) != 0) driver_fail("output");
}

/* twice(x) and the collation `backwards` are a program's own, which plans must treat with care. */
static sdb_status call_twice(sdb_call *call)
{
    if (sdb_arg_type(call, 0) != SDB_NULL) sdb_give_int(call, 2 * sdb_arg_int(call, 0));
    return SDB_OK;
}

/* nonzero(x) returns the integer x, and fails for 0. */
static sdb_status call_nonzero(sdb_call *call)
{
    sdb_give_int(call, sdb_arg_int(call, 0));
    return sdb_arg_int(call, 0) ? SDB_OK : sdb_call_fail(call, SDB_INVALID, "the argument is 0");
}

/* unsteady(x) returns the integer x, and draw(x) a number from 0 to 6. Neither is declared pure. */
static sdb_status call_unsteady(sdb_call *call)
{
    if (sdb_arg_type(call, 0) != SDB_NULL) sdb_give_int(call, sdb_arg_int(call, 0));
    return SDB_OK;
}

static sdb_status call_draw(sdb_call *call)
{
    static unsigned calls;

    sdb_give_int(call, (++calls * 2654435761U >> 16) % 7);
    return SDB_OK;
}

static sdb_status key_backwards(sdb_call *call)
{
    const sdb_slice text = sdb_arg_text(call, 0);
    const size_t size = text.size < COLLATED_BYTES_MAX ? text.size : COLLATED_BYTES_MAX;
    char key[COLLATED_BYTES_MAX];

    for (size_t i = 0; i < size; i++) key[i] = ((const char *)text.data)[text.size - 1 - i];
    sdb_give_blob(call, key, size);
    return SDB_OK;
}

static void define_function(sdb_sql *sql, const char *name, unsigned flags, sdb_call_fn each)
{
    const sdb_function function = {sizeof function, name, 1, flags, .each = each};

    if (sdb_sql_define(sql, &function) != SDB_OK) driver_fail(name);
}

static void set_limits(struct driver *d, char *numbers)
{
    d->max_rows = strtoull(numbers, &numbers, 10);
    d->max_ms = strtoull(numbers, &numbers, 10);
    d->failing_allocation = strtoull(numbers, NULL, 10);
}

int main(int argc, char **argv)
{
    static const char limits[] = ".limits ";
    static const sdb_allocator allocator = {resize, NULL};
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_sql_options sql_options = {.size = sizeof sql_options};
    struct driver d = {0};
    char *line = NULL;
    size_t capacity = 0;
    sdb_db *db;

    if (argc != 3) driver_fail("usage: answers_driver PATH MORSEL_ROWS");
    options.allocator = &allocator;
    options.durability = SDB_DURABILITY_NONE;
    options.scan_threads = 3;
    sql_options.morsel_rows = strtoull(argv[2], NULL, 10);
    if (sdb_open(argv[1], &options, &db) != SDB_OK ||
        sdb_sql_open(db, &sql_options, &d.sql) != SDB_OK)
        driver_fail("open");
    define_function(d.sql, "twice", SDB_FUNCTION_PURE, call_twice);
    define_function(d.sql, "nonzero", SDB_FUNCTION_PURE, call_nonzero);
    define_function(d.sql, "unsteady", 0, call_unsteady);
    define_function(d.sql, "draw", 0, call_draw);
    define_function(d.sql, "collate backwards", SDB_FUNCTION_PURE, key_backwards);
    sdb_sql_on_progress(d.sql, exceeds_limits, &d);
    while (getline(&line, &capacity, stdin) > 0) {
        line[strcspn(line, "\n")] = '\0';
        if (strncmp(line, limits, strlen(limits)) == 0)
            set_limits(&d, line + strlen(limits));
        else
            run_statement(&d, line);
    }
    free(line);
    sdb_sql_close(d.sql);
    if (sdb_close(db) != SDB_OK) driver_fail("close");
    return ferror(stdout) || ferror(stdin);
}
