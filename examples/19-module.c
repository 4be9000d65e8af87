/* SPDX-License-Identifier: Apache-2.0 */
/*
 * 19-module.c: a virtual table over an array of the program's. A query for one name is answered by
 * binary search; any other query scans the array.
 *
 *     cc 19-module.c $(pkg-config --cflags --libs sdb) -o module && ./module
 *
 * Prints
 *
 *     Ada lives on Earth, which has 1 moon(s)
 *     Bob lives on Mars, which has 2 moon(s)
 *     no moons: Mercury,Venus
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/module.h>
#include <sdb/sdb.h>

static const struct planet {
    const char *name;
    int moons;
} planets[] = {{"Earth", 1}, {"Mars", 2}, {"Mercury", 0}, {"Venus", 0}}; /* sorted by name */

enum { PLANETS = sizeof planets / sizeof *planets };
enum { COLUMN_NAME, COLUMN_MOONS };
enum { FULL_SCAN, BY_NAME };

/* The rows from `next` to before `end` are still to come. */
struct cursor {
    const struct planet *next, *end;
};

static sdb_status open_table(void *context, sdb_vtab_info *info, void **out_table)
{
    *out_table = context;
    return sdb_vtab_declare(info, "CREATE TABLE x(name TEXT, moons INT)");
}

static sdb_status plan_scan(void *table, sdb_call *call, sdb_scan_plan *plan)
{
    (void)table, (void)call;
    plan->rows = plan->cost = PLANETS;
    for (unsigned i = 0; i < plan->term_count; i++) {
        sdb_term *term = &plan->terms[i];

        if (!term->usable || term->column != COLUMN_NAME || term->op != SDB_TERM_EQ ||
            strcmp(term->collation, "BINARY") != 0)
            continue;
        term->arg = 1; /* start_scan gets the name; without `exact`, SQL checks it again */
        plan->number = BY_NAME;
        plan->rows = plan->cost = 1;
        break;
    }
    return SDB_OK;
}

static int compare_name(const void *key, const void *planet)
{
    return strcmp(key, ((const struct planet *)planet)->name);
}

static sdb_status start_scan(void *table, sdb_call *call, int number, const char *text,
                             void **cursor)
{
    struct cursor *c = *cursor ? *cursor : (*cursor = malloc(sizeof *c));

    (void)table, (void)text;
    if (!c) return sdb_call_fail(call, SDB_NOMEM, "out of memory");
    *c = (struct cursor){planets, planets + PLANETS};
    if (number == BY_NAME) {
        const sdb_slice arg = sdb_arg_text(call, 0);
        char name[32] = "";

        if (arg.size && arg.size < sizeof name) memcpy(name, arg.data, arg.size);
        c->next = bsearch(name, planets, PLANETS, sizeof *planets, compare_name);
        c->end = c->next ? c->next + 1 : NULL;
    }
    return SDB_OK;
}

static sdb_status next_row(void *cursor)
{
    struct cursor *c = cursor;

    if (c->next == c->end) return SDB_END;
    c->next++;
    return SDB_OK;
}

static sdb_status read_column(void *cursor, sdb_call *call, unsigned column)
{
    const struct planet *planet = ((struct cursor *)cursor)->next - 1;

    if (column == COLUMN_NAME)
        sdb_give_text(call, planet->name, strlen(planet->name));
    else
        sdb_give_int(call, planet->moons);
    return SDB_OK;
}

static int print_row(void *context, sdb_stmt *row)
{
    const sdb_slice text = sdb_stmt_text(row, 0);

    (void)context;
    printf("%.*s\n", (int)text.size, (const char *)text.data);
    return 0;
}

static void must(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "%s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

int main(void)
{
    const sdb_module module = {
        .size = sizeof module, .name = "planets", .flags = SDB_MODULE_EPONYMOUS_ONLY,
        .open = open_table, .plan = plan_scan, .start = start_scan, .next = next_row,
        .column = read_column, .close_cursor = free};
    sdb_db *db;
    sdb_sql *sql;

    must(sdb_open(":memory:", NULL, &db));
    must(sdb_sql_open(db, NULL, &sql));
    must(sdb_module_register(sql, &module));
    must(sdb_sql_exec(sql,
                      "CREATE TABLE people(name TEXT, home TEXT);"
                      "INSERT INTO people VALUES('Ada', 'Earth'), ('Bob', 'Mars');"
                      "SELECT people.name || ' lives on ' || home || ', which has ' || moons ||"
                      "  ' moon(s)' FROM people JOIN planets ON planets.name = home ORDER BY 1;"
                      "SELECT 'no moons: ' || group_concat(name) FROM planets WHERE moons = 0",
                      print_row, NULL));
    sdb_sql_close(sql);
    must(sdb_close(db));
    return 0;
}
