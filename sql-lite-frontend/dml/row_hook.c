/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_hook.c: the pre-update hook.
 *
 * The hook may run queries, which can invalidate what was read from the transaction and can reload
 * the schema. It therefore gets copies of the rows and names.
 */
#include "sql-lite-frontend/dml/row_hook.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/own.h"

void sdb_sql_before_row(sdb_sql *sql, sdb_row_update_fn fn, void *context)
{
    /* With a hook, DELETE must read each row. */
    if (!fn != !sql->hooks.before_row) sql->settings++;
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
    update.depth = sql->trigger_depth;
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

sdb_status sdb__row_hook_write(const struct writer *w, const struct value *old,
                               const struct value *row)
{
    sdb_row_update update = {.action = !old ? SDB_INSERT : row ? SDB_UPDATE : SDB_DELETE,
                             .blob_column = -1};

    if (!w->table->without_rowid) {
        update.old_rowid = old ? old[w->table->column_count].i : w->number_at->i;
        update.new_rowid = row ? w->number_at->i : update.old_rowid;
    }
    return call_row_hook(w->eval.run->sql, w->table, old, row, update);
}

sdb_status sdb__row_hook_blob(struct sdb_sql *sql, const struct table *table,
                              const struct value *old, int64_t rowid, int column)
{
    return call_row_hook(sql, table, old, NULL,
                         (sdb_row_update){.action = SDB_UPDATE, .old_rowid = rowid,
                                          .new_rowid = rowid, .blob_column = column});
}
