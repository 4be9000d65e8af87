/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_vtab.c: connects a program's virtual tables, and passes them writes, transaction events and
 * overloaded functions. Source: sqlite.org/vtab.html.
 */
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/shim_vtab.h"

static sdb_status fail_no_memory(void)
{
    return sdb_call_fail(NULL, SDB_NOMEM, "out of memory");
}

/* ---- xCreate, xConnect and their opposites ------------------------------------------------ */

static int fail_misuse(sqlite3 *db)
{
    return shim_fail(db, SQLITE_MISUSE, sqlite3_errstr(SQLITE_MISUSE));
}

int sqlite3_declare_vtab(sqlite3 *db, const char *text)
{
    struct shim_vtab *table;
    int code;

    if (shim_refuses(db) || !text) return SQLITE_MISUSE;
    shim_lock(db);
    table = db->connecting;
    if (table && !table->is_declared) {
        code = shim_note(db, sdb_vtab_declare(table->info, text));
        table->is_declared = code == SQLITE_OK;
    } else {
        code = fail_misuse(db);
    }
    shim_unlock(db);
    return code;
}

/* Of SQLITE_VTAB_INNOCUOUS and SQLITE_VTAB_DIRECTONLY, the last one counts. */
static void set_risk(sdb_vtab_info *info, int what)
{
    info->direct_only = what == SQLITE_VTAB_DIRECTONLY;
    sdb_vtab_set_innocuous(info, what == SQLITE_VTAB_INNOCUOUS);
}

int sqlite3_vtab_config(sqlite3 *db, int what, ...)
{
    int code = SQLITE_OK;
    va_list list;

    if (shim_refuses(db)) return SQLITE_MISUSE;
    shim_lock(db);
    va_start(list, what);
    if (!db->connecting || what < SQLITE_VTAB_CONSTRAINT_SUPPORT ||
        what > SQLITE_VTAB_USES_ALL_SCHEMAS)
        code = fail_misuse(db);
    else if (what == SQLITE_VTAB_CONSTRAINT_SUPPORT)
        db->connecting->supports_constraints = va_arg(list, int) != 0;
    else if (what != SQLITE_VTAB_USES_ALL_SCHEMAS) /* every statement has a snapshot of all */
        set_risk(db->connecting->info, what);
    va_end(list);
    shim_unlock(db);
    return code;
}

static sdb_status fail_named(int code, const char *format, const char *name)
{
    char message[400];

    (void)sqlite3_snprintf(sizeof message, message, format, name);
    return shim_fail_callback(code, message);
}

/* `argv` has room for the three names and the arguments. */
static sdb_status construct(const struct shim_module *module, struct shim_vtab *table,
                            const char **argv)
{
    const sdb_vtab_info *info = table->info;
    const sqlite3_connect_fn fn = info->is_new ? table->methods->xCreate : table->methods->xConnect;
    struct shim_vtab *outer = table->db->connecting;
    char *error = NULL;
    sdb_status status = SDB_OK;
    int code;

    argv[0] = info->module;
    argv[1] = info->database;
    argv[2] = info->name;
    for (unsigned i = 0; i < info->arg_count; i++) argv[3 + i] = info->args[i];
    table->db->connecting = table;
    table->db->module_calls++;
    code = fn(table->db, module->context, (int)info->arg_count + 3, argv, &table->vtab, &error);
    table->db->module_calls--;
    table->db->connecting = outer;
    if (code != SQLITE_OK && error)
        status = shim_fail_callback(code, error);
    else if (code != SQLITE_OK || !table->vtab)
        status = fail_named(code ? code : SQLITE_ERROR, "vtable constructor failed: %s",
                            info->name);
    else
        *table->vtab = (sqlite3_vtab){.pModule = table->methods};
    sqlite3_free(error);
    return status;
}

static sdb_status open_table(void *context, sdb_vtab_info *info, void **out_table)
{
    const struct shim_module *module = context;
    const sqlite3_module *methods = module->methods;
    struct shim_vtab *table;
    const char **argv;
    sdb_status status;

    if (!methods || (info->is_new && (!methods->xCreate || !methods->xDestroy)))
        return fail_named(SQLITE_ERROR, "no such module: %s", module->name);
    table = shim_new(sizeof *table);
    if (!table) return fail_no_memory();
    argv = shim_new((info->arg_count + 4) * sizeof *argv);
    *table = (struct shim_vtab){.db = module->db, .methods = methods, .info = info};
    status = argv ? construct(module, table, argv) : fail_no_memory();
    free(argv);
    if (status != SDB_OK) {
        free(table);
        return status;
    }
    table->info = NULL;
    *out_table = table;
    return SDB_OK;
}

static void close_table(void *self)
{
    struct shim_vtab *table = self;

    table->db->module_calls++;
    if (table->vtab) (void)table->methods->xDisconnect(table->vtab);
    table->db->module_calls--;
    while (table->overloads) {
        struct shim_overload *first = table->overloads;

        table->overloads = first->next;
        free(first);
    }
    free(table->plan_text.data);
    free(table);
}

static sdb_status drop_table(void *self)
{
    struct shim_vtab *table = self;
    const sqlite3_module *methods = table->methods;
    int code;

    shim_vtab_enter(table);
    code = (methods->xDestroy ? methods->xDestroy : methods->xDisconnect)(table->vtab);
    if (code == SQLITE_OK) table->vtab = NULL;
    return shim_vtab_result(table, code);
}

/* As in SQLite, xRename renames its shadow tables under PRAGMA legacy_alter_table. */
static sdb_status rename_table(void *self, const char *name)
{
    const struct shim_vtab *table = self;
    sqlite3_int64 was_legacy;
    int code = shim_run_internal(table->db, &was_legacy, "PRAGMA legacy_alter_table"), restored;

    if (code == SQLITE_OK)
        code = shim_run_internal(table->db, NULL, "PRAGMA legacy_alter_table = 1");
    if (code != SQLITE_OK) return shim_fail_callback(code, sqlite3_errmsg(table->db));
    shim_vtab_enter(table);
    code = table->methods->xRename(table->vtab, name);
    restored = shim_run_internal(table->db, NULL, "PRAGMA legacy_alter_table = %lld", was_legacy);
    return shim_vtab_result(table, code == SQLITE_OK ? restored : code);
}

static const struct sqlite3_module_v4 *as_version_4(const sqlite3_module *methods)
{
    return methods->iVersion >= 4 ? (const struct sqlite3_module_v4 *)methods : NULL;
}

/* A problem is a line of the report. A result code means that the check could not be done. */
static sdb_status check_table(void *self, const char *schema, const char *name, int is_quick)
{
    const struct shim_vtab *table = self;
    char *problem = NULL;
    sdb_status status;
    int code;

    shim_vtab_enter(table);
    code = as_version_4(table->methods)->xIntegrity(table->vtab, schema, name, is_quick, &problem);
    status = shim_vtab_result(table, code);
    if (status == SDB_OK && problem) status = sdb_call_fail(NULL, SDB_CORRUPT, problem);
    sqlite3_free(problem);
    return status;
}

/* ---- xUpdate and transactions ------------------------------------------------------------- */

int sqlite3_vtab_on_conflict(sqlite3 *db)
{
    return db->on_conflict ? db->on_conflict : SQLITE_ABORT;
}

int sqlite3_vtab_nochange(sqlite3_context *context)
{
    return sdb_call_is_unchanged(context->call);
}

int sqlite3_value_nochange(sqlite3_value *value)
{
    return value->is_unchanged;
}

static sdb_status write_row(void *self, sdb_call *call, sdb_write *write)
{
    static const int conflicts[] = {
        [SDB_OR_ABORT] = SQLITE_ABORT, [SDB_OR_ROLLBACK] = SQLITE_ROLLBACK,
        [SDB_OR_FAIL] = SQLITE_FAIL,   [SDB_OR_IGNORE] = SQLITE_IGNORE,
        [SDB_OR_REPLACE] = SQLITE_REPLACE};
    const struct shim_vtab *table = self;
    const int outer_conflict = table->db->on_conflict;
    sqlite3_int64 rowid = 0;
    struct shim_args args;
    sdb_status status = shim_args_init(&args, call);

    for (unsigned i = 2; write->assigned && i < args.count; i++)
        args.values[i].is_unchanged = !write->assigned[i - 2];
    if (status == SDB_OK) {
        table->db->on_conflict = conflicts[write->on_conflict];
        shim_vtab_enter(table);
        status = shim_vtab_result(table, table->methods->xUpdate(table->vtab, (int)args.count,
                                                                 args.pointers, &rowid));
        table->db->on_conflict = outer_conflict;
    }
    shim_args_done(&args);
    write->rowid = rowid;
    if (!table->supports_constraints) write->on_conflict = SDB_OR_ABORT;
    return status;
}

static int call_event(const sqlite3_module *m, sqlite3_vtab *vtab, sdb_vtab_event event, int level)
{
    int (*with_level)(sqlite3_vtab *, int);

    switch (event) {
    case SDB_VTAB_BEGIN: return m->xBegin(vtab);
    case SDB_VTAB_SYNC: return m->xSync ? m->xSync(vtab) : SQLITE_OK;
    case SDB_VTAB_COMMIT: return m->xCommit ? m->xCommit(vtab) : SQLITE_OK;
    case SDB_VTAB_ROLLBACK: return m->xRollback ? m->xRollback(vtab) : SQLITE_OK;
    default: break;
    }
    if (m->iVersion < 2) return SQLITE_OK;
    with_level = event == SDB_VTAB_SAVEPOINT ? m->xSavepoint
                 : event == SDB_VTAB_RELEASE ? m->xRelease : m->xRollbackTo;
    return with_level ? with_level(vtab, level) : SQLITE_OK;
}

static sdb_status send_event(void *self, sdb_vtab_event event, unsigned level)
{
    const struct shim_vtab *table = self;
    const bool may_fail =
        event == SDB_VTAB_BEGIN || event == SDB_VTAB_SYNC || event == SDB_VTAB_SAVEPOINT;
    int code;

    if (!table->vtab) return SDB_OK;
    shim_vtab_enter(table);
    code = call_event(table->methods, table->vtab, event, (int)level);
    return shim_vtab_result(table, may_fail ? code : SQLITE_OK);
}

/* ---- xFindFunction ------------------------------------------------------------------------ */

static struct shim_overload *find_overload(const struct shim_vtab *table, const char *name,
                                           unsigned arg_count)
{
    struct shim_overload *o = table->overloads;

    while (o && (o->arg_count != arg_count || strcmp(o->name, name) != 0)) o = o->next;
    return o;
}

const struct shim_overload *shim_vtab_overload(struct shim_vtab *table, const char *name,
                                               unsigned arg_count)
{
    struct shim_overload *o = find_overload(table, name, arg_count);

    if (!o) {
        o = shim_new(sizeof *o + strlen(name) + 1);
        if (!o) return NULL;
        memcpy(o->name, name, strlen(name) + 1);
        o->arg_count = arg_count;
        o->next = table->overloads;
        table->overloads = o;
    }
    if (table->methods->xFindFunction)
        o->result = table->methods->xFindFunction(table->vtab, (int)arg_count, o->name, &o->fn,
                                                  &o->user_data);
    return o;
}

/* Without memory the answer is unknown. call_function then asks again, and fails if it was no. */
static int overloads(void *self, const char *name, unsigned arg_count)
{
    const struct shim_overload *o = shim_vtab_overload(self, name, arg_count);

    return !o || o->result;
}

static sdb_status call_function(void *self, sdb_call *call, const char *name)
{
    struct shim_vtab *table = self;
    const struct shim_overload *o = find_overload(table, name, sdb_call_args(call));
    sdb_status status;

    /* The table may have been reconnected since the statement was prepared. */
    if (!o) o = shim_vtab_overload(table, name, sdb_call_args(call));
    if (!o) return fail_no_memory();
    if (!o->result)
        return fail_named(SQLITE_ERROR, "unable to use function %s in the requested context", name);
    table->db->module_calls++;
    status = shim_call(call, table->db, o->user_data, o->fn);
    table->db->module_calls--;
    return status;
}

void shim_vtab_fill(const sqlite3_module *methods, sdb_module *out)
{
    out->open = open_table;
    out->close = close_table;
    shim_vtab_fill_scan(out);
    if (!methods) return;
    if (!methods->xCreate || methods->xCreate == methods->xConnect)
        out->flags = SDB_MODULE_EPONYMOUS;
    out->drop = drop_table;
    if (methods->xRename) out->rename = rename_table;
    if (as_version_4(methods) && as_version_4(methods)->xIntegrity) out->check = check_table;
    if (methods->xUpdate) out->write = write_row;
    if (methods->xBegin) out->on_txn = send_event; /* SQLite tells the others nothing either */
    if (!methods->xFindFunction) return;
    out->overloads = overloads;
    out->call = call_function;
}
