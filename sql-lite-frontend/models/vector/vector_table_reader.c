/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_table_reader.c: reads the indexed column by rowid, for an index with derived codes.
 *
 * A maintenance step has no connection. The column is therefore looked up in the schema that the
 * transaction sees, which also keeps it right after ALTER TABLE.
 */
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/model/model.h"
#include "sql-lite-frontend/models/vector/vector_model.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/schema/schema_entry.h"

struct indexed_column {
    struct schema *schema;
    const struct table *table;
    uint16_t column;
    struct value *defaults; /* by column, for rows that are older than the column */
    struct buffer record;
    struct arena texts;
};

static sdb_status find_indexed_column(struct indexed_column *c, const sdb_keyspace *index)
{
    const struct made_list *list = &c->schema->made[DATABASE_MAIN];

    for (size_t i = 0; i < list->count; i++) {
        const struct made *made = &list->items[i];

        if (made->keyspace != index) continue;
        TRY(sdb__schema_parse(c->schema, made->entry.table));
        if (!made->index || made->index->parts[0].column < 0)
            return FAIL(SDB_CORRUPT, "the schema has no column for the vector index in %s",
                        sdb_keyspace_name(index));
        c->table = made->index->table;
        c->column = (uint16_t)made->index->parts[0].column;
        c->defaults = sdb__mem_zalloc(c->texts.allocator, c->column + 1u, sizeof *c->defaults);
        if (!c->defaults) return SDB_NOMEM;
        c->defaults[c->column] = c->table->columns[c->column].missing;
        return SDB_OK;
    }
    /* A step can begin between the commit of DROP INDEX and the drop of the keyspace. */
    return FAIL(SDB_CONFLICT, "another transaction has dropped the vector index in %s: retry",
                sdb_keyspace_name(index));
}

static void close_indexed_column(void *table)
{
    struct indexed_column *c = table;
    const sdb_allocator *a = c->texts.allocator;

    sdb__schema_free(c->schema, a);
    sdb__mem_free(a, c->defaults);
    sdb__buffer_done(a, &c->record);
    sdb__arena_done(&c->texts);
    sdb__mem_free(a, c);
}

static sdb_status open_indexed_column(sdb_db *db, sdb_txn *txn, const sdb_keyspace *index,
                                      void **out_table)
{
    char name[] = "main";
    const struct database databases[DATABASES_MOST] = {[DATABASE_MAIN] = {.name = name, .db = db}};
    sdb_txn *const txns[DATABASES_MOST] = {[DATABASE_MAIN] = txn};
    const sdb_allocator *a = sdb__db_allocator(db);
    struct indexed_column *c = sdb__mem_zalloc(a, 1, sizeof *c);
    sdb_status status;

    if (!c) return SDB_NOMEM;
    c->texts.allocator = a;
    status = sdb__schema_read(databases, txns, 0, a, NULL, &c->schema);
    if (status == SDB_OK) status = find_indexed_column(c, index);
    if (status == SDB_OK) *out_table = c;
    else close_indexed_column(c);
    return status;
}

static sdb_status read_indexed_column(void *table, sdb_txn *txn, int64_t rowid,
                                      enum ann_space space, struct embedding *out)
{
    struct indexed_column *c = table;
    uint8_t key[ROW_NUMBER_SIZE];
    struct chunked_row row = {.txn = txn, .table = c->table, .key = {key, sizeof key}};
    struct value value, *const to = &value;
    sdb_status status;
    unsigned tracking;

    put_row_number(key, rowid);
    TRY(sdb__model_get(txn, c->table->keyspace, (sdb_slice){key, sizeof key}, &c->record));
    sdb__arena_reset(&c->texts);
    tracking = sdb__model_untracked_begin(txn);
    status = sdb__row_load(&row, (sdb_slice){c->record.data, c->record.size},
                           &(struct record_columns){&c->column, 1, c->defaults, &to}, &c->texts);
    sdb__model_untracked_end(txn, tracking);
    TRY(status);
    if (value.type == VALUE_NULL) return SDB_NOTFOUND;
    return sdb__ann_read_operand(space == SPACE_BITS ? METRIC_HAMMING : METRIC_L2, &value,
                                 &c->texts, out);
}

const struct ann_table_reader sdb__vector_table_reader = {open_indexed_column, read_indexed_column,
                                                          close_indexed_column};
