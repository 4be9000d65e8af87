/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check_slt.c [-v] FILE…: sqllogictest files, each on a database of its own. Prints TAP.
 *
 * A record is `statement ok` or `query TYPES [SORT] [LABEL]`, its SQL, and for a query "----" and
 * the values that it gives, one a line, or how many there are and their MD5. `statement error` is
 * run and not counted: who refuses everything would pass it. Conditions (skipif, onlyif) are
 * answered as SQLite answers them. With -v each record that fails is shown.
 */
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/sdb.h>
#include <sdb/sql.h>

#include "engine/base/md.h"

enum { TEXT_MOST = 1 << 20 };

/* What a query gave: texts, each ended by a line's end. */
struct output {
    char *text;
    size_t size, capacity;
    char **values; /* into text, made when it is whole */
    size_t count, columns;
};

static struct {
    uint64_t passed, failed;
    long threshold;
    bool verbose, stop;
    const char *file;
} run;

static void add(struct output *o, const char *text, size_t size)
{
    if (o->size + size + 1 > o->capacity) {
        o->capacity = 2 * (o->size + size) + 1024;
        o->text = realloc(o->text, o->capacity);
        if (!o->text) exit(2);
    }
    memcpy(o->text + o->size, text, size);
    o->size += size;
}

/* With three places, and no more digits than SQLite finds worth telling: 16. */
static size_t write_real(char *to, size_t room, double r)
{
    int size = snprintf(to, room, "%.3f", r), digits = 0;

    for (int i = 0; i < size && to[i] != '.'; i++)
        if (to[i] >= '0' && to[i] <= '9' && ++digits > 16) to[i] = '0';
    if (digits > 16) (void)snprintf(to, room, "%.15e", r);
    if (digits > 16) { /* 1.234567890123457e+20 */
        char text[40] = "";
        int at = 0, power = atoi(strchr(to, 'e') + 1);

        for (const char *p = to; *p != 'e'; p++)
            if (*p != '.' && at < 39) text[at++] = *p;
        size = snprintf(to, room, "%s", text);
        for (digits = (*text == '-') + power + 1; size < digits; size++) to[size] = '0';
        size += snprintf(to + size, room - (size_t)size, ".000");
    }
    return (size_t)size;
}

/* A value as the format has it. */
static void add_value(struct output *o, sdb_stmt *stmt, unsigned column, char type)
{
    char number[400];
    sdb_slice text;

    if (sdb_stmt_type(stmt, column) == SDB_NULL) {
        add(o, "NULL", 4);
    } else if (type == 'I') {
        add(o, number, (size_t)snprintf(number, sizeof number, "%d",
                                        (int)sdb_stmt_int(stmt, column)));
    } else if (type == 'R') {
        add(o, number, write_real(number, sizeof number, sdb_stmt_real(stmt, column)));
    } else {
        text = sdb_stmt_text(stmt, column);
        if (!text.size) add(o, "(empty)", 7);
        for (size_t i = 0; i < text.size; i++) {
            char c = ((const char *)text.data)[i];

            add(o, c >= ' ' && c <= '~' ? &c : "@", 1);
        }
    }
    add(o, "\n", 1);
    o->count++;
}

static size_t compared; /* values that qsort has in one element */

static int compare_values(const void *a, const void *b)
{
    char *const *x = a, *const *y = b;

    for (size_t i = 0; i < compared; i++) {
        int order = strcmp(x[i], y[i]);

        if (order) return order;
    }
    return 0;
}

static void sort(struct output *o, const char *how)
{
    char *at = o->text;

    o->values = malloc((o->count + 1) * sizeof *o->values);
    if (!o->values) exit(2);
    for (size_t i = 0; i < o->count; i++) {
        o->values[i] = at;
        at = strchr(at, '\n');
        *at++ = '\0';
    }
    compared = strcmp(how, "valuesort") == 0 ? 1 : o->columns;
    if (strcmp(how, "nosort") != 0 && compared && o->count)
        qsort(o->values, o->count / compared, compared * sizeof *o->values, compare_values);
}

/* Are these the values that were expected? */
static bool is_expected(const struct output *o, const char *expected)
{
    struct output all = {0};
    uint8_t digest[MD5_SIZE];
    char text[80];
    bool good;

    for (size_t i = 0; i < o->count; i++) {
        add(&all, o->values[i], strlen(o->values[i]));
        add(&all, "\n", 1);
    }
    if (strstr(expected, " values hashing to ")) {
        int at;

        sdb__md5(all.text ? all.text : "", all.size, "", 0, digest);
        at = snprintf(text, sizeof text, "%zu values hashing to ", o->count);
        for (int i = 0; i < MD5_SIZE; i++) at += snprintf(text + at, 3, "%02x", digest[i]);
        good = strncmp(expected, text, strlen(text)) == 0;
    } else {
        good = strlen(expected) == all.size && (!all.size || !memcmp(expected, all.text, all.size));
    }
    free(all.text);
    return good;
}

static void tell(bool good, const char *sql, const char *why)
{
    run.passed += good;
    run.failed += !good;
    if (!good && run.verbose) printf("# %s: %.400s\n#   %.300s\n", run.file, sql, why);
}

/* What a query gave, and what it should, as far as a line holds them. */
static const char *describe(const struct output *o, const char *expected)
{
    static char text[300];
    size_t size = (size_t)snprintf(text, sizeof text, "%.120s← are expected, not", expected);

    for (size_t i = 0; i < o->count && o->values && size < sizeof text; i++)
        size += (size_t)snprintf(text + size, sizeof text - size, " %s", o->values[i]);
    if (!o->values && size < sizeof text)
        (void)snprintf(text + size, sizeof text - size, " %zu columns", o->columns);
    for (char *c = text; *c; c++)
        if (*c == '\n') *c = ' ';
    return text;
}

static void query(sdb_sql *db, const char *head, const char *sql, const char *expected)
{
    char types[256] = "", how[32] = "nosort";
    struct output o = {0};
    sdb_stmt *stmt = NULL;
    sdb_status status;
    bool good;

    (void)sscanf(head, "query %255s %31s", types, how);
    status = sdb_stmt_prepare(db, sql, SDB_SQL_WHOLE, &stmt, NULL);
    if (status == SDB_OK && stmt) {
        o.columns = sdb_stmt_columns(stmt);
        while ((status = sdb_stmt_step(stmt)) == SDB_OK)
            for (unsigned i = 0; i < o.columns; i++)
                add_value(&o, stmt, i, i < strlen(types) ? types[i] : 'T');
    }
    good = status == SDB_END && o.columns == strlen(types);
    if (status < SDB_OK && !*expected) {
        good = true; /* it failed for them, too, and they wrote down that there was nothing */
    } else if (good) {
        sort(&o, how);
        good = is_expected(&o, expected);
    }
    tell(good, sql, good || status != SDB_END ? sdb_errmsg() : describe(&o, expected));
    sdb_stmt_free(stmt);
    free(o.values);
    free(o.text);
}

static void statement(sdb_sql *db, const char *head, const char *sql)
{
    sdb_status status = sdb_sql_exec(db, sql, NULL, NULL);

    if (strncmp(head, "statement ok", 12) == 0) tell(status == SDB_OK, sql, sdb_errmsg());
}

/* ---- records ------------------------------------------------------------------------------ */

/* Reads a record: lines up to an empty one. False: there is none. */
static bool read_record(FILE *in, char *text)
{
    size_t size = 0;

    while (size < TEXT_MOST - 4096 && fgets(text + size, 4096, in)) {
        if (text[size] == '\n' || strcmp(text + size, "\r\n") == 0) {
            if (size) break;
            continue;
        }
        size += strlen(text + size);
        if (size > 1 && text[size - 2] == '\r') text[--size - 1] = '\n';
    }
    text[size] = '\0';
    return size != 0;
}

/* Does a condition name the engine "sqlite"? "sqlite340" is another one. */
static bool names_sqlite(const char *engine)
{
    return strcspn(engine, " \t\r\n") == 6 && strncmp(engine, "sqlite", 6) == 0;
}

/* Does a condition leave the record out? */
static bool leaves_out(const char *line)
{
    return (strncmp(line, "skipif ", 7) == 0 && names_sqlite(line + 7)) ||
           (strncmp(line, "onlyif ", 7) == 0 && !names_sqlite(line + 7));
}

static void run_record(sdb_sql *db, char *text)
{
    char *line = text, *sql, *expected;
    bool skip = false;

    while (*line == '#' || strncmp(line, "skipif", 6) == 0 || strncmp(line, "onlyif", 6) == 0) {
        skip = skip || leaves_out(line);
        line = strchr(line, '\n');
        if (!line++) return;
    }
    if (skip) return;
    if (strncmp(line, "halt", 4) == 0) run.stop = true;
    sql = strchr(line, '\n');
    if (!sql) return;
    *sql++ = '\0';
    expected = strstr(sql, "\n----\n");
    if (expected) {
        *expected = '\0';
        expected += 6;
    }
    if (strncmp(line, "statement", 9) == 0) statement(db, line, sql);
    if (strncmp(line, "query", 5) == 0) query(db, line, sql, expected ? expected : "");
}

static void run_file(const char *path, char *text)
{
    FILE *in = fopen(path, "r");
    sdb_db *db;
    sdb_sql *sql;

    run.stop = false;
    run.file = path;
    if (!in || sdb_open(":memory:", NULL, &db) != SDB_OK ||
        sdb_sql_open(db, NULL, &sql) != SDB_OK) {
        printf("# %s: %s\n", path, in ? sdb_errmsg() : "it cannot be read");
        run.failed++;
        return;
    }
    while (!run.stop && read_record(in, text)) run_record(sql, text);
    (void)fclose(in);
    sdb_sql_close(sql);
    if (sdb_close(db) != SDB_OK) run.failed++;
}

int main(int argc, char **argv)
{
    uint64_t passed = 0, failed = 0;
    char *text = malloc(TEXT_MOST);
    int number = 0;

    if (!text) return 2;
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "-v") == 0) {
            run.verbose = true;
            continue;
        }
        run.passed = run.failed = 0;
        run_file(argv[i], text);
        printf("%sok %d - %s: %" PRIu64 " of %" PRIu64 "\n", run.failed ? "not " : "", ++number,
               argv[i], run.passed, run.passed + run.failed);
        (void)fflush(stdout);
        passed += run.passed;
        failed += run.failed;
    }
    printf("1..%d\n# %" PRIu64 " records passed, %" PRIu64 " failed\n", number, passed, failed);
    free(text);
    return failed != 0;
}
