/* SPDX-License-Identifier: Apache-2.0 */
/* fts3_table.c: the columns of an FTS3 or FTS4 table, and writes to `docid` and the language. */
#include "engine/base/status.h"
#include "index/inverted/store/inv_view.h"
#include "sql-lite-frontend/models/text/fts3.h"
#include "sql-lite-frontend/parse/sql_text.h"

sdb_status sdb__fts3_columns_of(struct arena *arena, sdb_stmt *query, struct fts_config *config)
{
    const char **names = sdb__arena_alloc(arena, sdb_stmt_columns(query) * sizeof(char *));
    unsigned count = 0;

    if (!names) return SDB_NOMEM;
    for (unsigned i = 0; i < sdb_stmt_columns(query); i++) {
        const char *name = sdb_stmt_name(query, i);

        if (config->language && !ascii_casecmp(name, config->language)) continue;
        names[count] = sdb__string_keep(arena, name, strlen(name));
        if (!names[count++]) return SDB_NOMEM;
    }
    return sdb__fts3_config_columns(arena, names, count, config);
}

sdb_status sdb__fts3_configure(struct fts_table *table, unsigned version)
{
    struct instance *instance = table->instance;
    struct sql_text text = {.allocator = instance->allocator};
    struct fts_config *config = &table->config;
    const char *select;
    sdb_status status;
    sdb_stmt *query;

    TRY(sdb__fts3_config(&table->arena, version, instance->args, instance->arg_count, config));
    if (config->column_count) return SDB_OK;
    sdb__text_add(&text, "SELECT * FROM ");
    sdb__text_place(&text, instance->schema, config->content_table);
    TRY(sdb__text_keep(&text, &table->scratch, &select));
    TRY(sdb__method_prepare(instance, select, &query));
    status = sdb__fts3_columns_of(&table->arena, query, config);
    sdb_stmt_free(query);
    return status;
}

sdb_status sdb__fts_stored_index(const struct fts_table *table, sdb_txn *txn, struct inv_index *out)
{
    struct inv_view *view;
    struct model *model;

    *out = table->index;
    if (!table->config.fts3_version || table->config.content != FTS_CONTENT_EXTERNAL) return SDB_OK;
    TRY(sdb__inv_model_open(out, &model));
    TRY(sdb__inv_view_open(model, txn, NULL, &view));
    out->column_count = view->count ? view->column_count : table->config.column_count;
    sdb__inv_view_release(view);
    if (out->column_count <= table->config.column_count) return SDB_OK;
    return FAIL(SDB_INVALID, "%s indexes a column that its content table %s no longer has; run its "
                "'rebuild' command", table->instance->name, table->config.content_table);
}

/* Makes a given docid the rowid of the change. */
static sdb_status apply_docid(struct fts_table *table, struct method_change *change)
{
    const struct value *docid = &change->values[table->rank_column];

    if (docid->type == VALUE_NULL) return SDB_OK;
    if (change->kind == CHANGE_INSERT && change->rowid.type != VALUE_NULL)
        return FAIL(SDB_INVALID, "an INSERT into %s cannot give both rowid and docid",
                    table->instance->name);
    change->rowid = *docid;
    sdb__arena_reset(&table->scratch);
    TRY(sdb__value_apply(&table->scratch, AFFINITY_INTEGER, &change->rowid));
    return sdb__fts_require_rowid(table, change);
}

/* Makes the values of the change a row as it is stored, with its language after the text. */
static sdb_status apply_language(struct fts_table *table, struct method_change *change,
                                 struct arena *arena)
{
    const unsigned count = table->config.column_count;
    const int column = fts_language_column(table);
    struct value *row = sdb__arena_alloc(arena, (count + 1) * sizeof *row);

    if (!row) return SDB_NOMEM;
    row[count] = change->values[column];
    if (change->kind == CHANGE_UPDATE && !change->assigned[column]) {
        const sdb_status status = sdb__fts_content_get(table, change->run, change->old_rowid.i,
                                                       &(struct fts_row){row, NULL, arena, false});

        if (status != SDB_NOTFOUND) TRY(status);
    }
    row[count] = value_int(fts_language_of(&row[count]));
    if (row[count].i < 0)
        return FAIL(SDB_CONSTRAINT, "constraint failed; %s is negative", table->config.language);
    change->values = memcpy(row, change->values, count * sizeof *row);
    return SDB_OK;
}

sdb_status sdb__fts3_write(struct instance *instance, struct method_change *change)
{
    struct fts_table *table = instance->self;
    struct arena arena = {.allocator = instance->allocator};
    const struct value *given = change->values;
    sdb_status status = SDB_OK;

    TRY(sdb__fts_check_recursion(table));
    if (change->kind == CHANGE_DELETE) return sdb__fts_change_row(table, change);
    TRY(apply_docid(table, change));
    if (fts_is_command(table, change)) return sdb__fts_command(table, change);
    if (change->rowid.type == VALUE_NULL && table->config.content != FTS_CONTENT_STORED)
        return FAIL(SDB_CONSTRAINT, "constraint failed; rowid or docid is required, because %s has "
                    "the content option", instance->name);
    if (table->config.language) status = apply_language(table, change, &arena);
    if (status == SDB_OK) status = sdb__fts_change_row(table, change);
    change->values = given;
    sdb__arena_done(&arena);
    return status;
}
