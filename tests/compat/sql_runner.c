/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_runner.c: runs the SQL of the corpus on corpus.sdb, and prints what each statement answers.
 *
 * It is also compiled against the release that is recorded. The count of visited rows is its only
 * use of an internal header.
 *
 * The first character of an input line is a command, and the rest is its argument:
 *     n  iINTEGER  rREAL  tTEXT  bHEX   set the next parameter of the next statement
 *     pTYPE=TEXT                        the same, for a value of a named type
 *     sSQL                              run a statement
 *     z                                 roll back the open transaction, if there is one
 * A statement prints a line "C" with its columns, a line "R" for each row, and then either
 * "D VISITED CHANGES BYTES_READ" or "E STATUS MESSAGE".
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/api/session.h"

enum { MAX_PARAMETERS = 1000 };

static char *parameters[MAX_PARAMETERS];
static unsigned parameter_count;

static void require(bool condition, const char *what)
{
    if (condition) return;
    (void)fprintf(stderr, "sql_runner: cannot %s: %s\n", what, sdb_errmsg());
    exit(1);
}

static void print_escaped(const void *text, size_t size)
{
    for (const unsigned char *c = text; size; c++, size--) {
        if (*c < ' ' || *c > '~' || *c == '\\' || *c == '\'') printf("\\x%02x", *c);
        else putchar(*c);
    }
}

static void print_value(sdb_stmt *stmt, unsigned column)
{
    const sdb_type type = sdb_stmt_type(stmt, column);

    if (type == SDB_NULL) {
        printf("NULL");
    } else if (type == SDB_INTEGER) {
        printf("%" PRId64, sdb_stmt_int(stmt, column));
    } else if (type == SDB_REAL) {
        /* The last digits depend on the order of additions and on the math library. */
        char digits[32];

        (void)snprintf(digits, sizeof digits, "%.13g", sdb_stmt_real(stmt, column));
        printf("%s%s", digits, strpbrk(digits, ".en") ? "" : ".0");
    } else {
        const sdb_slice value = sdb_stmt_text(stmt, column);

        printf(type == SDB_BLOB ? "b'" : "'");
        print_escaped(value.data, value.size);
        putchar('\'');
    }
}

/* The values show these, so a release may come to know them earlier. */
static bool is_storage_class(const char *type)
{
    return !strcmp(type, "INTEGER") || !strcmp(type, "REAL") || !strcmp(type, "TEXT") ||
           !strcmp(type, "BLOB");
}

static void print_columns(const sdb_stmt *stmt)
{
    putchar('C');
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const sdb_result_type type = sdb_stmt_result_type(stmt, i);
        const char *name = sdb_stmt_name(stmt, i);

        printf(i ? ", " : "");
        print_escaped(name, strlen(name));
        if (type.name && !is_storage_class(type.name)) printf(": %s", type.name);
        if (type.precision) printf("(%u, %u)", type.precision, type.scale);
    }
    putchar('\n');
}

static sdb_status bind_hex(sdb_stmt *stmt, unsigned number, char *hex)
{
    const size_t size = strlen(hex) / 2;

    for (size_t i = 0; i < size; i++) {
        const char pair[] = {hex[2 * i], hex[2 * i + 1], 0};

        hex[i] = (char)strtol(pair, NULL, 16);
    }
    return sdb_stmt_bind_blob(stmt, number, hex, size);
}

static sdb_status bind_typed(sdb_stmt *stmt, unsigned number, char *text)
{
    const char *type = strsep(&text, "=");

    require(text, "bind a type without a value");
    return sdb_stmt_bind_typed(stmt, number, type, text, strlen(text));
}

static sdb_status bind_parameter(sdb_stmt *stmt, unsigned number, char *line)
{
    char *value = line + 1;

    switch (*line) {
    case 'i': return sdb_stmt_bind_int(stmt, number, strtoll(value, NULL, 10));
    case 'r': return sdb_stmt_bind_real(stmt, number, strtod(value, NULL));
    case 't': return sdb_stmt_bind_text(stmt, number, value, strlen(value));
    case 'b': return bind_hex(stmt, number, value);
    case 'p': return bind_typed(stmt, number, value);
    default: return sdb_stmt_bind_null(stmt, number);
    }
}

/* Returns SDB_END after the last row. */
static sdb_status print_result(sdb_stmt *stmt)
{
    sdb_status status = SDB_OK;

    for (unsigned i = 0; i < parameter_count && status == SDB_OK; i++)
        status = bind_parameter(stmt, i + 1, parameters[i]);
    if (status != SDB_OK) return status;
    stmt->run.rows_read = 0;
    status = sdb_stmt_step(stmt);
    print_columns(stmt);
    for (; status == SDB_OK; status = sdb_stmt_step(stmt)) {
        putchar('R');
        for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
            printf(i ? ", " : "");
            print_value(stmt, i);
        }
        putchar('\n');
    }
    return status;
}

static uint64_t bytes_read(sdb_db *db)
{
    sdb_stats stats = {.size = sizeof stats};

    require(sdb_stat(db, &stats) == SDB_OK, "read the statistics");
    return stats.bytes_read;
}

static void run_statement(sdb_db *db, sdb_sql *sql, const char *text)
{
    const uint64_t bytes = bytes_read(db);
    const int64_t changes = sdb_sql_total_changes(sql);
    sdb_stmt *stmt = NULL;
    sdb_status status = sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL);

    require(status != SDB_OK || stmt, "run an empty statement");
    if (status == SDB_OK) status = print_result(stmt);
    if (status == SDB_END) {
        printf("D %" PRIu64 " %" PRId64 " %" PRIu64 "\n", stmt->run.rows_read,
               sdb_sql_total_changes(sql) - changes, bytes_read(db) - bytes);
    } else {
        printf("E %s ", sdb_status_name(status));
        print_escaped(sdb_errmsg(), strlen(sdb_errmsg()));
        putchar('\n');
    }
    sdb_stmt_free(stmt);
    while (parameter_count) free(parameters[--parameter_count]);
    require(fflush(stdout) == 0, "write"); /* shows which statement a crash belongs to */
}

static void run_line(sdb_db *db, sdb_sql *sql, const char *line)
{
    if (*line == 's') {
        run_statement(db, sql, line + 1);
    } else if (*line == 'z') {
        if (sdb_sql_txn(sql)) require(sdb_sql_exec(sql, "ROLLBACK", NULL, NULL) == SDB_OK, "undo");
    } else {
        require(*line && strchr("nirtbp", *line), "run an unknown command");
        require(parameter_count < MAX_PARAMETERS, "set more than 1000 parameters");
        parameters[parameter_count] = strdup(line);
        require(parameters[parameter_count++], "copy a parameter");
    }
}

int main(void)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;
    sdb_sql *sql;
    char *line = NULL;
    size_t capacity = 0;

    options.durability = SDB_DURABILITY_NONE;
    options.scan_threads = 1; /* only the rows of the connection's thread are counted */
    require(sdb_open("corpus.sdb", &options, &db) == SDB_OK, "open the database");
    require(sdb_sql_open(db, NULL, &sql) == SDB_OK, "connect");
    while (getline(&line, &capacity, stdin) > 0) {
        line[strcspn(line, "\n")] = 0;
        run_line(db, sql, line);
    }
    free(line);
    sdb_sql_close(sql);
    require(sdb_close(db) == SDB_OK, "close the database");
    return 0;
}
