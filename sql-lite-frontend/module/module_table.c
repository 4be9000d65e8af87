/* SPDX-License-Identifier: Apache-2.0 */
/*
 * module_table.c: registers a program's module, and passes it table definitions, writes,
 * transaction events and function calls. module_scan.c has the reads.
 *
 * Each callback of struct method translates its arguments to the public types and calls the module.
 * instance->self is the module's own table pointer.
 */
#include <stddef.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/module/registered.h"

enum { ARGS_ON_STACK = 64 };

sdb_status sdb__module_result(const struct instance *instance, const char *callback,
                              sdb_status status)
{
    if (status <= SDB_OK) return status;
    return FAIL(SDB_INVALID, "module %s: %s returned %s; it must return SDB_OK or an error",
                instance->method->name, callback, sdb_status_name(status));
}

/* ---- definitions -------------------------------------------------------------------------- */

struct opening {
    sdb_vtab_info info; /* first, so that sdb_vtab_declare finds the rest */
    struct instance *instance;
    bool is_declared, is_innocuous;
};

sdb_status sdb_vtab_declare(sdb_vtab_info *info, const char *text)
{
    struct opening *opening = (struct opening *)info;

    if (!info || !text) return FAIL(SDB_INVALID, "sdb_vtab_declare: an argument is NULL");
    if (opening->is_declared)
        return FAIL(SDB_INVALID, "sdb_vtab_declare: the columns of %s are already declared",
                    opening->instance->name);
    TRY(sdb__method_declare(opening->instance, text));
    opening->is_declared = true;
    return SDB_OK;
}

void sdb_vtab_set_innocuous(sdb_vtab_info *info, int is_innocuous)
{
    if (info) ((struct opening *)info)->is_innocuous = is_innocuous != 0;
}

static void close_table(struct instance *instance)
{
    const sdb_module *module = &registered_of(instance)->module;

    if (module->close) module->close(instance->self);
}

static sdb_status open_table(struct instance *instance, bool is_new)
{
    const sdb_module *module = &registered_of(instance)->module;
    struct opening opening = {
        .info = {.size = sizeof opening.info, .sql = instance->sql, .module = module->name,
                 .database = instance->schema, .name = instance->name, .args = instance->args,
                 .arg_count = instance->arg_count, .is_new = is_new},
        .instance = instance};

    TRY(sdb__module_result(instance, "open",
                           module->open(module->context, &opening.info, &instance->self)));
    instance->is_direct_only = opening.info.direct_only != 0;
    instance->needs_trust = !opening.is_innocuous;
    return SDB_OK;
}

static sdb_status drop_table(struct instance *instance)
{
    const sdb_module *module = &registered_of(instance)->module;

    return sdb__module_result(instance, "drop", module->drop(instance->self));
}

static sdb_status rename_table(struct instance *instance, const char *name)
{
    const sdb_module *module = &registered_of(instance)->module;

    return sdb__module_result(instance, "rename", module->rename(instance->self, name));
}

static sdb_status check_table(struct instance *instance, struct run *run, struct method_rows *rows)
{
    const sdb_module *module = &registered_of(instance)->module;

    (void)rows;
    return sdb__module_result(instance, "check",
                              module->check(instance->self, instance->schema, instance->name,
                                            run->is_quick_check));
}

/* ---- writes ------------------------------------------------------------------------------- */

static const uint8_t conflicts[] = {
    [SDB_OR_ABORT] = CONFLICT_ABORT,   [SDB_OR_ROLLBACK] = CONFLICT_ROLLBACK,
    [SDB_OR_FAIL] = CONFLICT_FAIL,     [SDB_OR_IGNORE] = CONFLICT_IGNORE,
    [SDB_OR_REPLACE] = CONFLICT_REPLACE};

static sdb_on_conflict public_conflict(uint8_t conflict)
{
    for (size_t i = 0; i < sizeof conflicts; i++)
        if (conflicts[i] == conflict) return (sdb_on_conflict)i;
    return SDB_OR_ABORT;
}

/* `args` has room for the two rowids and the columns. */
static sdb_status call_write(struct instance *instance, struct method_change *change,
                             const struct value **args, struct arena *arena)
{
    static const struct value null = {.type = VALUE_NULL};
    const bool inserts = change->kind == CHANGE_INSERT, deletes = change->kind == CHANGE_DELETE;
    const struct call context = module_call(instance, change->run, arena);
    struct sdb_call call = {.call = &context, .args = args, .count = 1};
    sdb_write write = {
        .size = sizeof write, .on_conflict = public_conflict(change->conflict),
        .kind = inserts ? SDB_WRITE_INSERT : deletes ? SDB_WRITE_DELETE : SDB_WRITE_UPDATE,
        .assigned = inserts || deletes ? NULL : (const unsigned char *)change->assigned};
    sdb_status status;

    args[0] = inserts ? &null : &change->old_rowid;
    if (!deletes) {
        args[call.count++] = inserts && instance->without_rowid ? &null : &change->rowid;
        for (unsigned i = 0; i < instance->column_count; i++)
            args[call.count++] = &change->values[i];
    }
    status = registered_of(instance)->module.write(instance->self, &call, &write);
    if (write.on_conflict == SDB_OR_ABORT && !MUTANT(module_ignores_abort))
        change->conflict = CONFLICT_ABORT;
    if (inserts && change->rowid.type == VALUE_NULL) change->rowid = value_int(write.rowid);
    return sdb__module_result(instance, "write", status);
}

static sdb_status write_row(struct instance *instance, struct method_change *change)
{
    const size_t count = (size_t)instance->column_count + 2;
    struct arena arena = {.allocator = instance->allocator};
    const struct value *few[ARGS_ON_STACK];
    const struct value **args =
        count <= ARGS_ON_STACK ? few : sdb__arena_alloc(&arena, count * sizeof(struct value *));
    const sdb_status status = args ? call_write(instance, change, args, &arena) : SDB_NOMEM;

    sdb__arena_done(&arena);
    return status;
}

static sdb_status send_event(struct instance *instance, enum txn_event event, unsigned level)
{
    static const sdb_vtab_event events[] = {
        [TXN_BEGIN] = SDB_VTAB_BEGIN,         [TXN_SYNC] = SDB_VTAB_SYNC,
        [TXN_COMMIT] = SDB_VTAB_COMMIT,       [TXN_ROLLBACK] = SDB_VTAB_ROLLBACK,
        [TXN_SAVEPOINT] = SDB_VTAB_SAVEPOINT, [TXN_RELEASE] = SDB_VTAB_RELEASE,
        [TXN_ROLLBACK_TO] = SDB_VTAB_ROLLBACK_TO};
    const sdb_module *module = &registered_of(instance)->module;

    if (event == TXN_BEGIN || event == TXN_SYNC || event == TXN_SAVEPOINT)
        return sdb__module_result(instance, "on_txn",
                                  module->on_txn(instance->self, events[event], level));
    ASIDE(module->on_txn(instance->self, events[event], level));
    return SDB_OK;
}

/* ---- overloaded functions ----------------------------------------------------------------- */

/* The identifier is the function's name. If that cannot be copied, the call reports it. */
static const char name_not_copied[] = "";

static const void *find_function(struct instance *instance, const char *name, unsigned count,
                                 int column, struct arena *arena)
{
    const char *copy;

    if (column == ROWID || !registered_of(instance)->module.overloads(instance->self, name, count))
        return NULL;
    copy = sdb__string_keep(arena, name, strlen(name));
    return copy ? copy : name_not_copied;
}

static sdb_status call_function(struct instance *instance, const struct method_call *request,
                                struct value *out)
{
    const struct call context = module_call(instance, request->call->run, request->call->arena);
    struct sdb_call call = {.call = &context, .args = request->args, .count = request->count};
    sdb_status status;

    if (request->function == name_not_copied) return FAIL(SDB_NOMEM, "out of memory");
    status = registered_of(instance)->module.call(instance->self, &call, request->function);
    *out = call.out;
    return status == SDB_OK ? call.status : sdb__module_result(instance, "call", status);
}

/* ---- registration ------------------------------------------------------------------------- */

static void release(const struct method *method)
{
    struct registered *registered = (struct registered *)method;

    if (registered->module.done) registered->module.done(registered->module.context);
    sdb__mem_free(registered->allocator, registered);
}

static sdb_status check_module(const struct sdb_sql *sql, const sdb_module *m)
{
    if (!sql) return FAIL(SDB_INVALID, "sdb_module_register: the connection is NULL");
    TRY(session_check_process(sql));
    if (!m->name || !m->open || !m->start || !m->next || !m->column)
        return FAIL(SDB_INVALID, "sdb_module_register: a module must set 'name', 'open', 'start', "
                    "'next' and 'column'");
    if (!m->overloads != !m->call)
        return FAIL(SDB_INVALID, "sdb_module_register: module %s must set both 'overloads' and "
                    "'call', or neither", m->name);
    if (m->flags & ~(unsigned)(SDB_MODULE_EPONYMOUS | SDB_MODULE_EPONYMOUS_ONLY))
        return FAIL(SDB_INVALID, "sdb_module_register: module %s has unknown flags 0x%x", m->name,
                    m->flags);
    return SDB_OK;
}

static struct method method_of(const sdb_module *m)
{
    return (struct method){
        .name = m->name,
        .is_eponymous = (m->flags & (SDB_MODULE_EPONYMOUS | SDB_MODULE_EPONYMOUS_ONLY)) != 0,
        .is_eponymous_only = (m->flags & SDB_MODULE_EPONYMOUS_ONLY) != 0,
        .takes_lists = true, .is_user_defined = true,
        .open = open_table,
        .close = close_table,
        .drop = m->drop ? drop_table : NULL,
        .rename = m->rename ? rename_table : NULL,
        .check = m->check ? check_table : NULL,
        .plan = sdb__module_plan,
        .start = sdb__module_start,
        .next = sdb__module_next,
        .close_cursor = sdb__module_close_cursor,
        .find_function = m->overloads ? find_function : NULL,
        .call = m->call ? call_function : NULL,
        .write = m->write ? write_row : NULL,
        .on_txn = m->on_txn ? send_event : NULL,
    };
}

sdb_status sdb_module_register(sdb_sql *sql, const sdb_module *module)
{
    struct registered *registered = NULL;
    sdb_status status;

    if (!module || module->size < offsetof(sdb_module, check))
        return FAIL(SDB_INVALID, "sdb_module_register: the module is NULL or has no 'size'");
    status = check_module(sql, module);
    if (status == SDB_OK)
        registered = sdb__mem_zalloc(sql->allocator, 1,
                                     sizeof *registered + strlen(module->name) + 1);
    if (!registered) {
        if (module->done) module->done(module->context);
        return status == SDB_OK ? SDB_NOMEM : status;
    }
    memcpy(registered->name, module->name, strlen(module->name) + 1);
    registered->allocator = sql->allocator;
    memcpy(&registered->module, module,
           module->size < sizeof *module ? offsetof(sdb_module, check) : sizeof *module);
    registered->module.name = registered->name;
    registered->method = method_of(&registered->module);
    registered->function = (struct own_function){
        .function = {.name = registered->name}, .sql = sql,
        .own = {.name = registered->name, .context = module->context}};
    return sdb__method_register(sql, &registered->method, release);
}

void sdb_module_unregister(sdb_sql *sql, const char *name)
{
    if (sql && name && !session_is_inherited(sql)) sdb__method_unregister(sql, name);
}

void sdb_module_close_tables(sdb_sql *sql)
{
    if (sql && !session_is_inherited(sql)) sdb__methods_close_idle(sql);
}
