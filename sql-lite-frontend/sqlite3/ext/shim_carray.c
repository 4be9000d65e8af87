/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_carray.c: carray(), a table-valued function that reads a C array (sqlite.org/carray.html).
 *
 *     carray(?1)                 an array that sqlite3_carray_bind has bound
 *     carray(?1, count[, type])  a pointer of the type "carray"
 *
 * SQL cannot forge a pointer. Any other first argument gives no rows.
 */
#include <stdlib.h>
#include <sys/uio.h>

#include "sql-lite-frontend/sqlite3/abi_vtab.h"
#include "sql-lite-frontend/sqlite3/shim.h"

#define BOUND_ARRAY_TYPE "sdb-carray"

enum { CARRAY_VALUE, CARRAY_POINTER, CARRAY_COUNT, CARRAY_TYPE, CARRAY_COLUMNS };
enum { ELEMENT_TYPES = SQLITE_CARRAY_BLOB + 1 };

static const struct {
    const char *name;
    size_t size;
} element_types[ELEMENT_TYPES] = {
    {"int32", sizeof(int32_t)}, {"int64", sizeof(int64_t)},            {"double", sizeof(double)},
    {"char*", sizeof(char *)},  {"struct iovec", sizeof(struct iovec)}};

struct carray {
    const void *data;
    int64_t count;
    int type;
    sqlite3_free_fn done; /* of a bound array */
    void *owner;
};

struct carray_cursor {
    sqlite3_vtab_cursor base;
    struct carray array;
    int64_t row;
};

/* ---- binding ------------------------------------------------------------------------------ */

/* The bytes that a text or blob element points to. */
static sdb_slice element_content(const struct carray *array, int64_t i)
{
    if (array->type == SQLITE_CARRAY_TEXT) {
        const char *text = ((char *const *)array->data)[i];

        return (sdb_slice){text, text ? strlen(text) + 1 : 0};
    }
    if (array->type == SQLITE_CARRAY_BLOB) {
        const struct iovec *blob = (const struct iovec *)array->data + i;

        return (sdb_slice){blob->iov_base, blob->iov_base ? blob->iov_len : 0};
    }
    return (sdb_slice){NULL, 0};
}

/* Returns the elements and their contents in one allocation. NULL: no memory. */
static void *copy_elements(const struct carray *array)
{
    const size_t elements_size = (size_t)array->count * element_types[array->type].size;
    size_t size = elements_size + 1;
    char *copy, *at;

    for (int64_t i = 0; i < array->count; i++)
        if (__builtin_add_overflow(size, element_content(array, i).size, &size)) return NULL;
    copy = shim_new(size);
    if (!copy || !array->count) return copy;
    memcpy(copy, array->data, elements_size);
    at = copy + elements_size;
    for (int64_t i = 0; i < array->count; i++) {
        const sdb_slice content = element_content(array, i);

        if (!content.data) continue;
        memcpy(at, content.data, content.size);
        if (array->type == SQLITE_CARRAY_TEXT) ((char **)(void *)copy)[i] = at;
        else ((struct iovec *)(void *)copy)[i].iov_base = at;
        at += content.size;
    }
    return copy;
}

static void free_bound_array(void *bound)
{
    const struct carray *array = bound;

    if (array->done != SQLITE_STATIC && array->done != SQLITE_TRANSIENT) array->done(array->owner);
    free(bound);
}

int sqlite3_carray_bind_v2(sqlite3_stmt *stmt, int number, void *data, int count, int type,
                           sqlite3_free_fn done, void *owner)
{
    const bool is_valid = type >= 0 && type < ELEMENT_TYPES && count >= 0 && (data || !count);
    struct carray *array = is_valid ? shim_new(sizeof *array) : NULL;

    if (!array) {
        if (done != SQLITE_STATIC && done != SQLITE_TRANSIENT) done(owner);
        return is_valid ? SQLITE_NOMEM : SQLITE_ERROR;
    }
    *array = (struct carray){data, count, type, done, owner};
    if (done == SQLITE_TRANSIENT) {
        array->data = array->owner = copy_elements(array);
        array->done = sqlite3_free;
        if (!array->data) {
            free(array);
            return SQLITE_NOMEM;
        }
    }
    return sqlite3_bind_pointer(stmt, number, array, BOUND_ARRAY_TYPE, free_bound_array);
}

int sqlite3_carray_bind(sqlite3_stmt *stmt, int number, void *data, int count, int type,
                        sqlite3_free_fn done)
{
    return sqlite3_carray_bind_v2(stmt, number, data, count, type, done, data);
}

/* ---- the table ---------------------------------------------------------------------------- */

static int connect_carray(sqlite3 *db, void *context, int count, const char *const *args,
                          sqlite3_vtab **out, char **out_error)
{
    const int code = sqlite3_declare_vtab(db, "CREATE TABLE x(value, pointer HIDDEN, count HIDDEN, "
                                              "ctype HIDDEN)");

    (void)context;
    (void)count;
    (void)args;
    (void)out_error;
    if (code != SQLITE_OK) return code;
    *out = shim_new(sizeof **out);
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

static int disconnect_carray(sqlite3_vtab *table)
{
    free(table);
    return SQLITE_OK;
}

/* The arguments reach xFilter in their order, up to the first that is absent. */
static int plan_carray(sqlite3_vtab *table, sqlite3_index_info *info)
{
    int terms[CARRAY_COLUMNS] = {-1, -1, -1, -1};
    bool is_given[CARRAY_COLUMNS] = {false};

    (void)table;
    for (int i = 0; i < info->nConstraint; i++) {
        const struct sqlite3_index_constraint *term = &info->aConstraint[i];

        if (term->op != SQLITE_INDEX_CONSTRAINT_EQ || term->iColumn < CARRAY_POINTER) continue;
        is_given[term->iColumn] = true;
        if (term->usable) terms[term->iColumn] = i;
    }
    for (int column = CARRAY_POINTER; column < CARRAY_COLUMNS && is_given[column]; column++) {
        if (terms[column] < 0) return SQLITE_CONSTRAINT;
        info->aConstraintUsage[terms[column]] = (struct sqlite3_index_constraint_usage){column, 1};
    }
    info->estimatedCost = 1;
    info->estimatedRows = 100;
    return SQLITE_OK;
}

static int open_carray(sqlite3_vtab *table, sqlite3_vtab_cursor **out)
{
    (void)table;
    *out = shim_new(sizeof(struct carray_cursor));
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

static int close_carray(sqlite3_vtab_cursor *cursor)
{
    free(cursor);
    return SQLITE_OK;
}

static int start_carray(sqlite3_vtab_cursor *base, int number, const char *text, int count,
                        sqlite3_value **args)
{
    struct carray_cursor *cursor = (struct carray_cursor *)base;
    const struct carray *bound =
        count == 1 ? sqlite3_value_pointer(args[0], BOUND_ARRAY_TYPE) : NULL;
    const char *name = count > 2 ? (const char *)sqlite3_value_text(args[2]) : "int32";

    (void)number;
    (void)text;
    cursor->row = 0;
    cursor->array = bound ? *bound : (struct carray){0};
    if (count < 2) return SQLITE_OK;
    for (int type = 0; name && type < ELEMENT_TYPES; type++) {
        if (sqlite3_stricmp(name, element_types[type].name) != 0) continue;
        cursor->array.data = sqlite3_value_pointer(args[0], "carray");
        cursor->array.count = cursor->array.data ? sqlite3_value_int64(args[1]) : 0;
        cursor->array.type = type;
        return SQLITE_OK;
    }
    base->pVtab->zErrMsg = sqlite3_mprintf("unknown datatype: %Q", name);
    return SQLITE_ERROR;
}

static int advance_carray(sqlite3_vtab_cursor *base)
{
    ((struct carray_cursor *)base)->row++;
    return SQLITE_OK;
}

static int is_carray_done(sqlite3_vtab_cursor *base)
{
    const struct carray_cursor *cursor = (struct carray_cursor *)base;

    return cursor->row >= cursor->array.count;
}

static void return_element(sqlite3_context *result, const struct carray *array, int64_t i)
{
    const sdb_slice content = element_content(array, i);

    if (array->type == SQLITE_CARRAY_INT32)
        sqlite3_result_int(result, ((const int32_t *)array->data)[i]);
    else if (array->type == SQLITE_CARRAY_INT64)
        sqlite3_result_int64(result, ((const int64_t *)array->data)[i]);
    else if (array->type == SQLITE_CARRAY_DOUBLE)
        sqlite3_result_double(result, ((const double *)array->data)[i]);
    else if (array->type == SQLITE_CARRAY_TEXT)
        sqlite3_result_text(result, content.data, -1, SQLITE_TRANSIENT);
    else
        sqlite3_result_blob64(result, content.data, content.size, SQLITE_TRANSIENT);
}

static int read_carray_column(sqlite3_vtab_cursor *base, sqlite3_context *result, int column)
{
    const struct carray_cursor *cursor = (struct carray_cursor *)base;

    if (column == CARRAY_VALUE) return_element(result, &cursor->array, cursor->row);
    if (column == CARRAY_COUNT) sqlite3_result_int64(result, cursor->array.count);
    if (column == CARRAY_TYPE)
        sqlite3_result_text(result, element_types[cursor->array.type].name, -1, SQLITE_STATIC);
    return SQLITE_OK;
}

static int read_carray_rowid(sqlite3_vtab_cursor *base, sqlite3_int64 *out)
{
    *out = ((struct carray_cursor *)base)->row + 1;
    return SQLITE_OK;
}

int shim_add_carray(sqlite3 *db)
{
    static const sqlite3_module module = {
        .iVersion = 1, .xConnect = connect_carray, .xBestIndex = plan_carray,
        .xDisconnect = disconnect_carray, .xOpen = open_carray, .xClose = close_carray,
        .xFilter = start_carray, .xNext = advance_carray, .xEof = is_carray_done,
        .xColumn = read_carray_column, .xRowid = read_carray_rowid};

    return sqlite3_create_module(db, "carray", &module, NULL);
}
