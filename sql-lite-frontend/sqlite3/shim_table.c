/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_table.c: all that statements give, as one list of texts (sqlite3_get_table).
 *
 *     count | names of the columns | first row | second row …
 *           ^ what the program gets; sqlite3_free_table finds the count before it
 */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/shim.h"

struct table {
    size_t count;
    char *cells[];
};

struct gathering {
    struct table *table;
    size_t capacity;
    int rows, columns;
    int code; /* why no more rows were wanted */
};

static int add_cells(struct gathering *g, char **texts)
{
    size_t count = g->table->count + (size_t)g->columns;

    if (count > INT_MAX) return SQLITE_TOOBIG;
    if (count > g->capacity) {
        struct table *larger = realloc(g->table, sizeof *larger + 2 * count * sizeof(char *));

        if (!larger) return SQLITE_NOMEM;
        g->table = larger;
        g->capacity = 2 * count;
    }
    for (int i = 0; i < g->columns; i++) {
        char *own = texts[i] ? strdup(texts[i]) : NULL;

        if (texts[i] && !own) return SQLITE_NOMEM;
        g->table->cells[g->table->count++] = own;
    }
    return SQLITE_OK;
}

static int add_row(void *context, int count, char **values, char **names)
{
    struct gathering *g = context;

    if (!g->rows) {
        g->columns = count;
        g->code = add_cells(g, names);
    }
    if (!g->code) g->code = count == g->columns ? add_cells(g, values) : SQLITE_ERROR;
    g->rows++;
    return g->code;
}

void sqlite3_free_table(char **cells)
{
    struct table *table;

    if (!cells) return;
    table = (void *)((char *)cells - offsetof(struct table, cells));
    for (size_t i = 0; i < table->count; i++) free(table->cells[i]);
    free(table);
}

int sqlite3_get_table(sqlite3 *db, const char *text, char ***out_cells, int *out_rows,
                      int *out_columns, char **error)
{
    struct gathering g = {.table = NULL};
    int code = SQLITE_OK;

    if (error) *error = NULL;
    if (!db || !db->sql || !out_cells) return SQLITE_MISUSE;
    shim_lock(db);
    g.table = shim_new(sizeof *g.table);
    if (g.table)
        code = sqlite3_exec(db, text, add_row, &g, NULL);
    else
        g.code = SQLITE_NOMEM;
    if (g.code)
        code = shim_fail(db, g.code, g.code == SQLITE_ERROR
                                         ? "sqlite3_get_table() called with two or more "
                         "incompatible queries"
                                         : sqlite3_errstr(g.code));
    if (code != SQLITE_OK) {
        if (error) *error = sqlite3_mprintf("%s", sqlite3_errmsg(db));
        if (g.table) sqlite3_free_table(g.table->cells);
        g = (struct gathering){.table = NULL};
    }
    shim_unlock(db);
    *out_cells = g.table ? g.table->cells : NULL;
    if (out_rows) *out_rows = g.rows;
    if (out_columns) *out_columns = g.columns;
    return code;
}
