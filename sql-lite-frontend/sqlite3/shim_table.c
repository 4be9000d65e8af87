/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_table.c: runs a script (sqlite3_exec), and collects its rows as one list of texts
 * (sqlite3_get_table).
 *
 *     count | names of the columns | first row | second row …
 *           ^ what the program gets; sqlite3_free_table finds the count before it
 */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/shim.h"

/* ---- all of a text ------------------------------------------------------------------------ */

/* Tells a function of a row; false: it wants no more. */
static bool tell(sqlite3_stmt *s, sqlite3_row_fn fn, void *context)
{
    int count = sqlite3_column_count(s);
    char **values = shim_new((2 * (size_t)count + 2) * sizeof *values), **names;
    bool more;

    if (!values) return false;
    names = values + count + 1;
    for (int i = 0; i < count; i++) {
        values[i] = (char *)sqlite3_column_text(s, i);
        names[i] = (char *)sqlite3_column_name(s, i);
    }
    more = fn(context, count, values, names) == 0;
    free(values);
    return more;
}

/* `dropper` names the call if it may drop rows, and is otherwise NULL. */
static int run_all(sqlite3 *db, const char *text, sqlite3_row_fn fn, void *context,
                   const char *dropper)
{
    int code = SQLITE_OK;

    if (!shim_is_inherited(db)) shim_note_ok(db);
    while (text && *text && code == SQLITE_OK) {
        sqlite3_stmt *s;

        code = sqlite3_prepare_v2(db, text, -1, &s, &text);
        if (code != SQLITE_OK) break;
        if (!s) continue;
        const sdb_status status =
            dropper ? sdb__stmt_check_may_drop_rows(s->stmt, dropper) : SDB_OK;

        if (status != SDB_OK) {
            (void)sqlite3_finalize(s);
            return shim_note(db, status);
        }
        while ((code = sqlite3_step(s)) == SQLITE_ROW)
            if (fn && !tell(s, fn, context)) {
                if (sdb__stmt_returns_messages(s->stmt)) sdb__stmt_withhold_rows(s->stmt, 1);
                (void)sqlite3_finalize(s);
                return shim_fail(db, SQLITE_ABORT, "query aborted");
            }
        (void)sqlite3_finalize(s);
        if (code == SQLITE_DONE) code = SQLITE_OK;
    }
    return code;
}

int sqlite3_exec(sqlite3 *db, const char *text, sqlite3_row_fn fn, void *context, char **error)
{
    int code;

    if (error) *error = NULL;
    if (!db || !db->sql) return SQLITE_MISUSE;
    shim_lock(db);
    code = run_all(db, text, fn, context, fn ? NULL : "sqlite3_exec() without a callback");
    if (code != SQLITE_OK && error) *error = sqlite3_mprintf("%s", sqlite3_errmsg(db));
    shim_unlock(db);
    return code;
}

/* ---- sqlite3_get_table -------------------------------------------------------------------- */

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
        code = run_all(db, text, add_row, &g, "sqlite3_get_table()");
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
