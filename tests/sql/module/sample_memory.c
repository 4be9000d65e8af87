/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sample_memory.c: a table outside the database, which is transactional only through its callbacks.
 * Row i has the rowid i and the value values[i]; 0 marks a missing row.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/sql/module/sample_modules.h"

enum { LEVELS_MAX = 64 };

struct memory {
    sqlite3_vtab base;
    struct memory_rows *rows;
    struct memory_rows at_begin, saved[LEVELS_MAX];
    int levels; /* saved[0] to saved[levels - 1] are valid */
    int is_writing;
};

struct memory_cursor {
    sqlite3_vtab_cursor base;
    int row;
};

static struct memory *memory_of(sqlite3_vtab *vtab)
{
    return (struct memory *)vtab;
}

static int connect_memory(sqlite3 *db, void *context, int argc, const char *const *argv,
                          sqlite3_vtab **out, char **out_error)
{
    int code = sqlite3_declare_vtab(db, "CREATE TABLE x(v)");
    struct memory *memory;

    (void)argc, (void)argv, (void)out_error;
    if (code == SQLITE_OK) code = sqlite3_vtab_config(db, SQLITE_VTAB_CONSTRAINT_SUPPORT, 1);
    memory = code == SQLITE_OK ? calloc(1, sizeof *memory) : NULL;
    if (!memory) return SQLITE_NOMEM;
    memory->rows = context;
    *out = &memory->base;
    return SQLITE_OK;
}

static int disconnect_memory(sqlite3_vtab *vtab)
{
    free(vtab);
    return SQLITE_OK;
}

static int plan_memory(sqlite3_vtab *vtab, sqlite3_index_info *info)
{
    (void)vtab, (void)info;
    return SQLITE_OK;
}

static int open_memory(sqlite3_vtab *vtab, sqlite3_vtab_cursor **out)
{
    (void)vtab;
    *out = sqlite3_malloc(sizeof(struct memory_cursor));
    if (*out) memset(*out, 0, sizeof(struct memory_cursor));
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

static int close_memory(sqlite3_vtab_cursor *cursor)
{
    sqlite3_free(cursor);
    return SQLITE_OK;
}

static int next_memory(sqlite3_vtab_cursor *cursor)
{
    struct memory_cursor *c = (struct memory_cursor *)cursor;

    do c->row++;
    while (c->row < MEMORY_ROWS && !memory_of(cursor->pVtab)->rows->values[c->row]);
    return SQLITE_OK;
}

static int filter_memory(sqlite3_vtab_cursor *cursor, int number, const char *text, int argc,
                         sqlite3_value **argv)
{
    (void)number, (void)text, (void)argc, (void)argv;
    ((struct memory_cursor *)cursor)->row = -1;
    return next_memory(cursor);
}

static int memory_has_ended(sqlite3_vtab_cursor *cursor)
{
    return ((struct memory_cursor *)cursor)->row >= MEMORY_ROWS;
}

static int read_memory(sqlite3_vtab_cursor *cursor, sqlite3_context *context, int column)
{
    const int row = ((struct memory_cursor *)cursor)->row;

    (void)column;
    sqlite3_result_int(context, memory_of(cursor->pVtab)->rows->values[row]);
    return SQLITE_OK;
}

static int memory_rowid(sqlite3_vtab_cursor *cursor, sqlite3_int64 *out)
{
    *out = ((struct memory_cursor *)cursor)->row;
    return SQLITE_OK;
}

static int update_memory(sqlite3_vtab *vtab, int argc, sqlite3_value **argv, sqlite3_int64 *out)
{
    int *values = memory_of(vtab)->rows->values;
    const int inserts = sqlite3_value_type(argv[0]) == SQLITE_NULL;
    const int row = sqlite3_value_int(argv[inserts]);

    if (!memory_of(vtab)->is_writing || row < 0 || row >= MEMORY_ROWS) abort();
    if (inserts && values[row]) return SQLITE_CONSTRAINT;
    values[row] = argc == 1 ? 0 : sqlite3_value_int(argv[2]);
    *out = row;
    return SQLITE_OK;
}

static int begin_memory(sqlite3_vtab *vtab)
{
    struct memory *memory = memory_of(vtab);

    if (memory->is_writing) abort();
    memory->is_writing = 1;
    memory->levels = 0;
    memory->at_begin = *memory->rows;
    return SQLITE_OK;
}

static int commit_memory(sqlite3_vtab *vtab)
{
    memory_of(vtab)->is_writing = 0;
    return SQLITE_OK;
}

static int roll_back_memory(sqlite3_vtab *vtab)
{
    struct memory *memory = memory_of(vtab);

    if (memory->is_writing) *memory->rows = memory->at_begin;
    return commit_memory(vtab);
}

/* A table that joins a transaction late is told only of the innermost savepoint. */
static int save_memory(sqlite3_vtab *vtab, int level)
{
    struct memory *memory = memory_of(vtab);

    if (level < 0 || level >= LEVELS_MAX) abort();
    if (memory->levels > level) memory->levels = level;
    while (memory->levels <= level) memory->saved[memory->levels++] = *memory->rows;
    return SQLITE_OK;
}

static int release_memory(sqlite3_vtab *vtab, int level)
{
    if (memory_of(vtab)->levels > level) memory_of(vtab)->levels = level;
    return SQLITE_OK;
}

/* SQLite uses level -1 for a SAVEPOINT that began the transaction. */
static int restore_memory(sqlite3_vtab *vtab, int level)
{
    struct memory *memory = memory_of(vtab);

    if (level >= memory->levels) abort();
    *memory->rows = level < 0 ? memory->at_begin : memory->saved[level];
    memory->levels = level + 1;
    return SQLITE_OK;
}

const sqlite3_module memory_module = {
    .iVersion = 2, .xCreate = connect_memory, .xConnect = connect_memory, .xBestIndex = plan_memory,
    .xDisconnect = disconnect_memory, .xDestroy = disconnect_memory, .xOpen = open_memory,
    .xClose = close_memory, .xFilter = filter_memory, .xNext = next_memory,
    .xEof = memory_has_ended, .xColumn = read_memory, .xRowid = memory_rowid,
    .xUpdate = update_memory, .xBegin = begin_memory, .xCommit = commit_memory,
    .xRollback = roll_back_memory, .xSavepoint = save_memory, .xRelease = release_memory,
    .xRollbackTo = restore_memory};
