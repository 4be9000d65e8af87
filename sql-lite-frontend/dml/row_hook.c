/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_hook.c: the pre-update hook.
 *
 * The hook may run queries, which can invalidate what was read from the transaction and can reload
 * the schema. It therefore gets copies of the rows and names.
 */
#include "sql-lite-frontend/dml/row_hook.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/own.h"

void sdb_sql_before_row(sdb_sql *sql, sdb_row_update_fn fn, void *context)
{
    /* With a hook, DELETE must read each row. */
    if (!fn != !sql->hooks.before_row) session_expire_plans(sql);
    sql->hooks.before_row = fn;
    sql->hooks.before_row_context = context;
}

static sdb_status row_as_arguments(const struct call *call, const struct table *table,
                                   const struct value *row, int64_t rowid, struct sdb_call **out)
{
    const unsigned count = table->column_count;
    const struct value **args = sdb__arena_alloc(call->arena, count * sizeof(struct value *));
    struct value *values = sdb__arena_alloc(call->arena, count * sizeof *values);

    *out = sdb__arena_alloc(call->arena, sizeof **out);
    if (!args || !values || !*out) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) {
        values[i] = (int)i == table->rowid ? value_int(rowid) : row[i];
        TRY(sdb__value_keep(call->arena, &values[i]));
        args[i] = &values[i];
    }
    **out = (struct sdb_call){.call = call, .args = args, .count = count};
    return SDB_OK;
}

static sdb_status call_row_hook(struct sdb_sql *sql, const struct table *table,
                                const struct value *old, const struct value *row,
                                sdb_row_update update)
{
    struct arena arena = {.allocator = sql->allocator};
    const struct call call = {.arena = &arena};
    sdb_status status;

    update.size = sizeof update;
    update.depth = MUTANT(preupdate_depth_is_zero) ? 0 : sql->trigger_depth;
    update.database = sdb__string_keep(&arena, table->schema, strlen(table->schema));
    update.table = sdb__string_keep(&arena, table->name, strlen(table->name));
    status = update.database && update.table ? SDB_OK : SDB_NOMEM;
    if (status == SDB_OK && old)
        status = row_as_arguments(&call, table, old, update.old_rowid, &update.old_row);
    if (status == SDB_OK && row)
        status = row_as_arguments(&call, table, row, update.new_rowid, &update.new_row);
    if (status == SDB_OK) sql->hooks.before_row(sql->hooks.before_row_context, &update);
    sdb__arena_done(&arena);
    return status;
}

/* As in SQLite, the rows of CREATE TABLE AS and the upkeep of sqlite_sequence are not reported. */
static bool is_part_of_definition(const struct writer *w)
{
    const struct statement *statement = w->planner->p->statement;

    return (statement && statement->kind == STATEMENT_CREATE_TABLE) ||
           (w->eval.run->sql->depth && strcmp(w->table->name, "sqlite_sequence") == 0);
}

sdb_status sdb__row_hook_write(const struct writer *w, const struct value *old,
                               const struct value *row)
{
    sdb_row_update update = {.action = !old ? SDB_INSERT : row ? SDB_UPDATE : SDB_DELETE,
                             .blob_column = -1};

    if (is_part_of_definition(w)) return SDB_OK;
    if (!w->table->without_rowid) {
        update.old_rowid = old ? old[w->table->column_count].i : w->number_at->i;
        update.new_rowid = row ? w->number_at->i : update.old_rowid;
    }
    return call_row_hook(w->eval.run->sql, w->table, old, row, update);
}

void sdb__row_hook_virtual(const struct writer *w)
{
    const struct sdb_sql *sql = w->eval.run->sql;
    struct sdb_call no_columns = {.count = 0};

    if (!sql->hooks.before_row || !sql->guard.is_sqlite) return;
    sql->hooks.before_row(sql->hooks.before_row_context, &(sdb_row_update){
        .size = sizeof(sdb_row_update), .action = SDB_UPDATE, .database = w->table->schema,
        .table = w->table->name, .old_row = &no_columns, .new_row = &no_columns,
        .depth = sql->trigger_depth, .blob_column = -1});
}

sdb_status sdb__row_hook_blob(struct sdb_sql *sql, const struct table *table,
                              const struct value *old, int64_t rowid, int column)
{
    return call_row_hook(sql, table, old, NULL,
                         (sdb_row_update){.action = SDB_UPDATE, .old_rowid = rowid,
                                          .new_rowid = rowid, .blob_column = column});
}
