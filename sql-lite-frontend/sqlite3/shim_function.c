/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_function.c: functions of a program (sqlite3_create_function), as sdb/function.h has them.
 *
 * Text that an argument was asked for stays until the function returns.
 */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/inline.h"
#include "sql-lite-frontend/sqlite3/shim.h"

enum { ARGS_MOST = 1000 };

struct program {
    sqlite3 *db;
    void *context;
    sqlite3_call_fn each, step, inverse;
    sqlite3_outcome_fn finish, value;
    sqlite3_free_fn done;
    sqlite3 *host;        /* where it is defined: `db`, or a private connection */
    struct program *next; /* in host->functions */
    char *name;
    int args, flags;
};

/* ---- calls -------------------------------------------------------------------------------- */

/* Field by field: gcc clears the whole struct with a string instruction, which is slow to start. */
static inline void init_argument(sqlite3_value *value, sdb_call *call, unsigned arg, char *room)
{
    value->call = call;
    value->arg = arg;
    value->text = (struct shim_text){room, room ? ARG_TEXT_ON_STACK : 0, room != NULL};
    value->wide = (struct shim_text){0};
    value->pointer = NULL;
    value->is_unchanged = false;
    value->item = NULL;
}

static INLINE sdb_status init_args(struct shim_args *args, sdb_call *call)
{
    const unsigned count = sdb_call_args(call);

    args->count = 0;
    args->values = args->few_values;
    args->pointers = args->few_pointers;
    if (count > ARGS_ON_STACK) {
        args->values = sqlite3_malloc64(count * (sizeof *args->values + sizeof(sqlite3_value *)));
        if (!args->values) return sdb_call_fail(call, SDB_NOMEM, "out of memory");
        args->pointers = (sqlite3_value **)(void *)(args->values + count);
    }
    for (unsigned i = 0; i < count; i++) {
        init_argument(&args->values[i], call, i, i < ARGS_ON_STACK ? args->few_texts[i] : NULL);
        args->pointers[i] = &args->values[i];
    }
    args->count = count;
    return SDB_OK;
}

sdb_status shim_args_init(struct shim_args *args, sdb_call *call)
{
    return init_args(args, call);
}

static INLINE void free_args(struct shim_args *args)
{
    for (unsigned i = 0; i < args->count; i++) shim_value_done(&args->values[i]);
    if (args->values != args->few_values) sqlite3_free(args->values);
}

void shim_args_done(struct shim_args *args)
{
    free_args(args);
}

sdb_status shim_call(sdb_call *call, sqlite3 *db, void *user_data, sqlite3_call_fn fn)
{
    struct shim_args args;
    struct sqlite3_context context = {call, db, user_data, init_args(&args, call), fn};

    if (context.status == SDB_OK) fn(&context, (int)args.count, args.pointers);
    free_args(&args);
    return context.status;
}

static sdb_status call_each(sdb_call *call)
{
    const struct program *p = sdb_call_context(call);

    return shim_call(call, p->db, p->context, p->each);
}

static sdb_status call_step(sdb_call *call)
{
    const struct program *p = sdb_call_context(call);

    return shim_call(call, p->db, p->context, p->step);
}

static sdb_status call_inverse(sdb_call *call)
{
    const struct program *p = sdb_call_context(call);

    return shim_call(call, p->db, p->context, p->inverse);
}

static sdb_status ask(sdb_call *call, sqlite3_outcome_fn fn)
{
    const struct program *p = sdb_call_context(call);
    struct sqlite3_context context = {call, p->db, p->context, SDB_OK, NULL};

    fn(&context);
    return context.status;
}

static sdb_status call_finish(sdb_call *call)
{
    return ask(call, ((const struct program *)sdb_call_context(call))->finish);
}

static sdb_status call_value(sdb_call *call)
{
    return ask(call, ((const struct program *)sdb_call_context(call))->value);
}

/* ---- definitions -------------------------------------------------------------------------- */

static void free_program(void *context)
{
    struct program *p = context, **at = &p->host->functions;

    while (*at != p) at = &(*at)->next;
    *at = p->next;
    if (p->done) p->done(p->context);
    free(p->name);
    free(p);
}

static int define(sqlite3 *db, const char *name, int args, int flags, const struct program *what)
{
    struct program *p = shim_new(sizeof *p);
    char *own_name = p && !shim_is_inherited(db) ? sqlite3_mprintf("%s", name) : NULL;
    int code;

    if (!own_name) {
        free(p);
        if (what->done) what->done(what->context);
        return shim_refuses(db) ? SQLITE_MISUSE : shim_note(db, SDB_NOMEM);
    }
    *p = *what;
    p->host = db;
    p->name = own_name;
    p->args = args;
    p->flags = flags;
    shim_lock(db);
    p->next = db->functions;
    db->functions = p;
    code = shim_note(db, sdb_sql_define(db->sql, &(sdb_function){
        .size = sizeof(sdb_function), .name = name, .args = args < 0 ? SDB_ARGS_ANY : args,
        .flags = (flags & SQLITE_DETERMINISTIC ? SDB_FUNCTION_PURE : 0u) |
                 (flags & SQLITE_DIRECTONLY ? SDB_FUNCTION_DIRECT_ONLY : 0u) |
                 (flags & SQLITE_INNOCUOUS ? SDB_FUNCTION_INNOCUOUS : 0u),
        .each = p->each ? call_each : NULL, .step = p->step ? call_step : NULL,
        .finish = p->finish ? call_finish : NULL, .value = p->value ? call_value : NULL,
        .inverse = p->inverse ? call_inverse : NULL, .context = p, .done = free_program}));
    shim_unlock(db);
    return code;
}

int shim_lend_functions(const sqlite3 *from, sqlite3 *to)
{
    int code = SQLITE_OK;

    for (const struct program *p = from->functions; p && code == SQLITE_OK; p = p->next) {
        struct program lent = *p;

        lent.done = NULL;
        code = define(to, p->name, p->args, p->flags, &lent);
    }
    return code;
}

bool shim_has_function(const sqlite3 *db, const char *name)
{
    const struct program *p = db->functions;

    while (p && sqlite3_stricmp(p->name, name) != 0) p = p->next;
    return p != NULL;
}

/* Is that what SQLite would take? */
static bool is_sound(const sqlite3 *db, const char *name, int args)
{
    return db && db->sql && name && strlen(name) < 256 && args >= -1 && args <= ARGS_MOST;
}

int sqlite3_create_function_v2(sqlite3 *db, const char *name, int args, int flags, void *context,
                               sqlite3_call_fn each, sqlite3_call_fn step,
                               sqlite3_outcome_fn finish, sqlite3_free_fn done)
{
    if (!is_sound(db, name, args) || (each && (step || finish)) || !step != !finish) {
        if (done) done(context);
        return db ? shim_fail(db, SQLITE_MISUSE, "bad parameter or other API misuse")
                  : SQLITE_MISUSE;
    }
    return define(db, name, args, flags,
                  &(struct program){.db = db, .context = context, .each = each, .step = step,
                                    .finish = finish, .done = done});
}

int sqlite3_create_function(sqlite3 *db, const char *name, int args, int flags, void *context,
                            sqlite3_call_fn each, sqlite3_call_fn step, sqlite3_outcome_fn finish)
{
    return sqlite3_create_function_v2(db, name, args, flags, context, each, step, finish, NULL);
}

int sqlite3_create_window_function(sqlite3 *db, const char *name, int args, int flags,
                                   void *context, sqlite3_call_fn step, sqlite3_outcome_fn finish,
                                   sqlite3_outcome_fn value, sqlite3_call_fn inverse,
                                   sqlite3_free_fn done)
{
    if (!is_sound(db, name, args) || !step != !finish || !value != !inverse || (value && !step)) {
        if (done) done(context);
        return db ? shim_fail(db, SQLITE_MISUSE, "bad parameter or other API misuse")
                  : SQLITE_MISUSE;
    }
    return define(db, name, args, flags,
                  &(struct program){.db = db, .context = context, .step = step, .finish = finish,
                                    .value = value, .inverse = inverse, .done = done});
}

/* ---- what a function asks ----------------------------------------------------------------- */

void *sqlite3_user_data(sqlite3_context *context)
{
    return context->user_data;
}

sqlite3 *sqlite3_context_db_handle(sqlite3_context *context)
{
    return context->db;
}

void *sqlite3_aggregate_context(sqlite3_context *context, int size)
{
    return sdb_call_state(context->call, size > 0 ? (size_t)size : 0);
}

/* ---- what it gives ------------------------------------------------------------------------ */

void sqlite3_result_null(sqlite3_context *context)
{
    sdb_give_null(context->call);
}

void sqlite3_result_int64(sqlite3_context *context, sqlite3_int64 value)
{
    sdb_give_int(context->call, value);
}

void sqlite3_result_int(sqlite3_context *context, int value)
{
    sdb_give_int(context->call, value);
}

void sqlite3_result_double(sqlite3_context *context, double value)
{
    sdb_give_real(context->call, value);
}

void sqlite3_result_text64(sqlite3_context *context, const char *text, sqlite3_uint64 size,
                           sqlite3_free_fn done, unsigned char encoding)
{
    if (!text)
        sdb_give_null(context->call);
    else if (size > INT_MAX)
        sqlite3_result_error_toobig(context);
    else if (encoding >= SQLITE_UTF16LE && encoding <= SQLITE_UTF16)
        shim_result_16(context, text, size, encoding);
    else
        sdb_give_text(context->call, text, size);
    shim_done(done, text);
}

void sqlite3_result_text(sqlite3_context *context, const char *text, int size, sqlite3_free_fn done)
{
    sqlite3_result_text64(context, text, size < 0 && text ? strlen(text) : (sqlite3_uint64)size,
                          done, SQLITE_UTF8);
}

void sqlite3_result_blob64(sqlite3_context *context, const void *data, sqlite3_uint64 size,
                           sqlite3_free_fn done)
{
    if (!data)
        sdb_give_null(context->call);
    else if (size > INT_MAX)
        sqlite3_result_error_toobig(context);
    else
        sdb_give_blob(context->call, data, size);
    shim_done(done, data);
}

void sqlite3_result_blob(sqlite3_context *context, const void *data, int size, sqlite3_free_fn done)
{
    sqlite3_result_blob64(context, data, size < 0 ? 0 : (sqlite3_uint64)size, done);
}

int sqlite3_result_zeroblob64(sqlite3_context *context, sqlite3_uint64 size)
{
    void *zeros;

    if (size > sdb_sql_limit(context->db->sql, SDB_LIMIT_VALUE_BYTES)) {
        sqlite3_result_error_toobig(context);
        return SQLITE_TOOBIG;
    }
    zeros = shim_new(size + 1);
    if (!zeros) {
        sqlite3_result_error_nomem(context);
        return SQLITE_NOMEM;
    }
    sqlite3_result_blob64(context, zeros, size, free);
    return SQLITE_OK;
}

void sqlite3_result_zeroblob(sqlite3_context *context, int size)
{
    (void)sqlite3_result_zeroblob64(context, size < 0 ? 0 : (sqlite3_uint64)size);
}

void sqlite3_result_value(sqlite3_context *context, sqlite3_value *value)
{
    sdb_slice text = shim_value_bytes(value);

    switch (sqlite3_value_type(value)) {
    case SQLITE_INTEGER: sqlite3_result_int64(context, sqlite3_value_int64(value)); break;
    case SQLITE_FLOAT: sqlite3_result_double(context, sqlite3_value_double(value)); break;
    case SQLITE_TEXT: sdb_give_text(context->call, text.data, text.size); break;
    case SQLITE_BLOB: sdb_give_blob(context->call, text.data, text.size); break;
    default: sdb_give_null(context->call);
    }
    if (shim_value_pointer(value)) sdb_give_pointer(context->call, shim_value_pointer(value));
    else if (sqlite3_value_subtype(value))
        sqlite3_result_subtype(context, sqlite3_value_subtype(value));
}

void sqlite3_result_subtype(sqlite3_context *context, unsigned subtype)
{
    sdb_give_subtype(context->call, subtype);
}

void sqlite3_result_error(sqlite3_context *context, const char *text, int size)
{
    char *sentence = text ? strndup(text, size < 0 ? strlen(text) : (size_t)size) : NULL;

    context->status = sdb_call_fail(context->call, SDB_INVALID, sentence ? sentence : "");
    shim_note_function_error();
    free(context->db->long_message);
    context->db->long_message = sentence;
}

void sqlite3_result_error_nomem(sqlite3_context *context)
{
    context->status = sdb_call_fail(context->call, SDB_NOMEM, "out of memory");
}

void sqlite3_result_error_toobig(sqlite3_context *context)
{
    context->status = sdb_call_fail(context->call, SDB_LIMIT, "string or blob too big");
}

/* Keeps the message of an earlier sqlite3_result_error. */
void sqlite3_result_error_code(sqlite3_context *context, int code)
{
    context->status = code == SQLITE_OK ? SDB_OK
                      : shim_fail_callback(code, context->status == SDB_OK ? NULL : sdb_errmsg());
}
