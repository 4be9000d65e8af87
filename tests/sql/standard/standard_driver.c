/* SPDX-License-Identifier: Apache-2.0 */
/* standard_driver.c: runs programs from standard input, and prints each step's answer as JSON. */
#include <sdb/import.h>
#include <sdb/sql.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/sql/standard/json_driver.h"

/* A program that takes longer is taken to hang, and SIGALRM ends the driver. */
enum { PROGRAM_SECONDS_MAX = 240 };

struct program {
    sdb_sql *sql;
    sdb_stmt *stmt;        /* the last statement, which the next step may reuse */
    const char *stmt_text; /* its text */
};

static void print_types(sdb_stmt *stmt)
{
    printf("\"types\":[");
    for (unsigned column = 0; column < sdb_stmt_columns(stmt); column++) {
        sdb_result_type type = sdb_stmt_result_type(stmt, column);
        const char *name = type.name ? type.name : "ANY";

        if (column) putchar(',');
        driver_print_string(name, strlen(name));
    }
    printf("],");
}

static sdb_status print_rows(sdb_stmt *stmt)
{
    sdb_status status;

    print_types(stmt);
    printf("\"rows\":[");
    for (bool is_first = true; (status = sdb_stmt_step(stmt)) == SDB_OK; is_first = false) {
        printf("%s[", is_first ? "" : ",");
        for (unsigned column = 0; column < sdb_stmt_columns(stmt); column++) {
            if (column) putchar(',');
            driver_print_value(stmt, column);
        }
        putchar(']');
    }
    printf("],");
    return status == SDB_END ? SDB_OK : status;
}

/* As in an application, a statement that is repeated is not prepared again. */
static sdb_status run_statement(struct program *p, char *line)
{
    const char *text = strsep(&line, "\t");
    sdb_status status = SDB_OK;

    if (p->stmt && strcmp(text, p->stmt_text) == 0) {
        sdb_stmt_reset(p->stmt);
    } else {
        sdb_stmt_free(p->stmt);
        p->stmt = NULL;
        p->stmt_text = text;
        status = sdb_stmt_prepare(p->sql, text, SDB_SQL_WHOLE, &p->stmt, NULL);
    }
    for (unsigned number = 1; status == SDB_OK && line; number++)
        status = driver_bind(p->stmt, number, strsep(&line, "\t"));
    return status == SDB_OK ? print_rows(p->stmt) : status;
}

/* The arguments are the path, the table, and optionally its engine. */
static sdb_status run_import(struct program *p, char *arguments)
{
    const char *path = strsep(&arguments, " "), *table = strsep(&arguments, " ");

    if (!table) driver_fail("an import has no table");
    return sdb_import_table(p->sql, path, table, arguments, NULL, NULL);
}

static void run_step(struct program *p, char *line)
{
    static const char import[] = ".import ";
    sdb_status status;

    putchar('{');
    if (strncmp(line, import, strlen(import)) == 0)
        status = run_import(p, line + strlen(import));
    else
        status = run_statement(p, line);
    if (status == SDB_OK) {
        printf("\"changes\":%lld", (long long)sdb_sql_changes(p->sql));
    } else {
        printf("\"error\":");
        driver_print_string(sdb_errmsg(), strlen(sdb_errmsg()));
    }
    printf("}\n");
    if (fflush(stdout) != 0) driver_fail("output"); /* so that a crash shows its step */
}

static void run_program(char *text)
{
    struct program p = {0};
    sdb_db *db;

    if (sdb_open(":memory:", NULL, &db) != SDB_OK || sdb_sql_open(db, NULL, &p.sql) != SDB_OK ||
        sdb_sql_exec(p.sql, "PRAGMA dialect = standard", NULL, NULL) != SDB_OK)
        driver_fail("open");
    while (text) run_step(&p, strsep(&text, "\n"));
    sdb_stmt_free(p.stmt);
    sdb_sql_close(p.sql);
    if (sdb_close(db) != SDB_OK) driver_fail("close");
}

/* A program has a step on each line, and ends with a zero byte. So does its output. */
int main(void)
{
    char *text = NULL;
    size_t capacity = 0;

    while (fflush(stdout) == 0 && getdelim(&text, &capacity, 0, stdin) > 0) {
        alarm(PROGRAM_SECONDS_MAX);
        run_program(text);
        alarm(0);
        putchar(0);
    }
    free(text);
    return ferror(stdout) || ferror(stdin);
}
