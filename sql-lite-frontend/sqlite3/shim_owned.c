/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_owned.c: the program's objects that a statement holds, and when their destructors run.
 *
 *   a bound text, blob or pointer     when the parameter is rebound, cleared or finalized
 *   a pointer that a function returns when the statement ends or is reset
 *   auxiliary data                    the same, or when it is replaced or evicted
 *
 * Auxiliary data is found by the function, the argument's number and its value. So it is kept for
 * as long as the argument does not change, without knowing whether it is a constant.
 */
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/shim.h"

enum { AUXDATA_MAX = 32 }; /* entries in a statement; the least recently used is evicted */

struct shim_owned {
    sdb_pointer pointer;
    sqlite3_free_fn done;
    struct shim_owned *next;
    /* Of auxiliary data: */
    sqlite3_call_fn function;
    const void *user_data;
    int arg;
    sqlite3_value *value; /* NULL if `arg` is not an argument */
};

static void release(struct shim_owned *owned)
{
    if (!owned) return;
    shim_done(owned->done, owned->pointer.object);
    sqlite3_value_free(owned->value);
    free(owned);
}

static void release_list(struct shim_owned **list)
{
    for (struct shim_owned *owned; (owned = *list);) {
        *list = owned->next;
        release(owned);
    }
}

/* Runs the destructor if there is no memory. */
static struct shim_owned *new_owned(void *object, const char *type, sqlite3_free_fn done)
{
    struct shim_owned *owned = shim_new(sizeof *owned);

    if (owned) *owned = (struct shim_owned){.pointer = {object, type ? type : ""}, .done = done};
    else shim_done(done, object);
    return owned;
}

void shim_release_results(sqlite3_stmt *stmt)
{
    release_list(&stmt->results);
    release_list(&stmt->auxdata);
}

/* ---- parameters --------------------------------------------------------------------------- */

void shim_release_parameter(sqlite3_stmt *stmt, int number)
{
    struct shim_owned *owned = stmt->bound[number - 1];

    stmt->bound[number - 1] = NULL;
    release(owned);
}

void shim_release_parameters(sqlite3_stmt *stmt)
{
    for (int i = stmt->bound ? sqlite3_bind_parameter_count(stmt) : 0; i > 0; i--)
        shim_release_parameter(stmt, i);
    free(stmt->bound);
    stmt->bound = NULL;
}

/* The parameter has just been bound. Returns NULL, after the destructor, if there is no memory. */
static struct shim_owned *hold(sqlite3_stmt *stmt, int number, void *object, const char *type,
                               sqlite3_free_fn done)
{
    if (!stmt->bound)
        stmt->bound = shim_new(sdb_stmt_params(stmt->stmt) * sizeof(struct shim_owned *));
    if (stmt->bound) return stmt->bound[number - 1] = new_owned(object, type, done);
    shim_done(done, object);
    return NULL;
}

void shim_hold_parameter(sqlite3_stmt *stmt, int number, const void *data, sqlite3_free_fn done)
{
    (void)hold(stmt, number, (void *)data, NULL, done);
}

int sqlite3_bind_pointer(sqlite3_stmt *stmt, int number, void *object, const char *type,
                         sqlite3_free_fn done)
{
    int code = sqlite3_bind_null(stmt, number);
    const struct shim_owned *owned;

    if (code != SQLITE_OK) {
        shim_done(done, object);
        return code;
    }
    shim_lock(stmt->db);
    shim_expect_pointer(stmt->db, type);
    owned = hold(stmt, number, object, type, done);
    code = shim_note(stmt->db, owned ? sdb_stmt_bind_pointer(stmt->stmt, (unsigned)number,
                                                             &owned->pointer) : SDB_NOMEM);
    shim_unlock(stmt->db);
    return code;
}

/* ---- results ------------------------------------------------------------------------------ */

void sqlite3_result_pointer(sqlite3_context *context, void *object, const char *type,
                            sqlite3_free_fn done)
{
    sqlite3_stmt *stmt = context->db->stepping;
    struct shim_owned *owned = new_owned(object, type, done);

    sqlite3_result_null(context);
    if (!owned) {
        sqlite3_result_error_nomem(context);
    } else if (!stmt) { /* it is called for a backup, or while a statement is being reset */
        release(owned);
    } else {
        owned->next = stmt->results;
        stmt->results = owned;
        sdb_give_pointer(context->call, &owned->pointer);
    }
}

/* ---- auxiliary data ----------------------------------------------------------------------- */

static bool has_value(const struct shim_owned *entry, sdb_call *call)
{
    sqlite3_value now = {.call = call, .arg = (unsigned)entry->arg};
    const int type = sqlite3_value_type(&now);
    sdb_slice bytes;

    if (!entry->value) return true;
    if (type != sqlite3_value_type(entry->value) || sdb_arg_pointer(call, now.arg)) return false;
    if (type == SQLITE_INTEGER) return sqlite3_value_int64(&now) == entry->value->integer;
    if (type == SQLITE_FLOAT) return sqlite3_value_double(&now) == entry->value->real;
    bytes = shim_value_bytes(&now);
    return bytes.size == entry->value->size &&
           (!bytes.size || memcmp(bytes.data, entry->value->text.data, bytes.size) == 0);
}

/* Unlinks the entry of an argument, if there is one. All functions share a negative `arg`. */
static struct shim_owned *take_auxdata(const sqlite3_context *context, int arg)
{
    sqlite3_stmt *stmt = context->db->stepping;

    for (struct shim_owned **at = stmt ? &stmt->auxdata : NULL; at && *at; at = &(*at)->next) {
        struct shim_owned *entry = *at;

        if (entry->arg != arg) continue;
        if (arg >= 0 && (entry->function != context->function ||
                         entry->user_data != context->user_data ||
                         !has_value(entry, context->call)))
            continue;
        *at = entry->next;
        return entry;
    }
    return NULL;
}

static void push_auxdata(sqlite3_stmt *stmt, struct shim_owned *entry)
{
    entry->next = stmt->auxdata;
    stmt->auxdata = entry;
}

void *sqlite3_get_auxdata(sqlite3_context *context, int arg)
{
    struct shim_owned *entry = take_auxdata(context, arg);

    if (!entry) return NULL;
    push_auxdata(context->db->stepping, entry);
    return entry->pointer.object;
}

void sqlite3_set_auxdata(sqlite3_context *context, int arg, void *data, sqlite3_free_fn done)
{
    const bool is_argument = arg >= 0 && (unsigned)arg < sdb_call_args(context->call);
    sqlite3_stmt *stmt = context->db->stepping;
    struct shim_owned *entry = new_owned(data, NULL, done);

    if (!entry) return;
    release(take_auxdata(context, arg));
    entry->function = context->function;
    entry->user_data = context->user_data;
    entry->arg = arg;
    if (is_argument)
        entry->value = sqlite3_value_dup(&(sqlite3_value){.call = context->call,
                                                          .arg = (unsigned)arg});
    if (!stmt || (is_argument && !entry->value)) {
        release(entry);
        return;
    }
    push_auxdata(stmt, entry);
    for (int count = 1; entry && count < AUXDATA_MAX; count++) entry = entry->next;
    if (entry) release_list(&entry->next);
}
