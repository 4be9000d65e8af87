/* SPDX-License-Identifier: Apache-2.0 */
/*
 * change_index.c: changes by table and primary key.
 *
 * One hash table finds both. Its keys begin with the address of a row's table, or with NULL.
 */
#include "sql-lite-frontend/sqlite3/session/change_index.h"

#include <stdlib.h>

#include "engine/base/ascii.h"

void shim_index_done(struct change_index *index)
{
    for (struct indexed_table *table; (table = index->tables);) {
        for (struct indexed_row *row; (row = table->rows);) {
            table->rows = row->next;
            free(row->change);
            free(row);
        }
        index->tables = table->next;
        free(table->is_generated);
        free(table->defaults);
        free(table->header);
        free(table);
    }
    sdb_table_free(index->lookup);
    free(index->scratch.data);
}

static void begin_lookup_key(struct change_index *index, const void *table)
{
    index->scratch.size = 0;
    (void)shim_bytes_add(&index->scratch, (const void *)&table, sizeof table);
}

static void *find_by_key(const struct change_index *index)
{
    const sdb_slice key = {index->scratch.data, index->scratch.size};

    return index->lookup ? sdb_table_get(index->lookup, key) : NULL;
}

/* Returns a zeroed object, or NULL if there is no memory. */
static void *add_by_key(struct change_index *index, size_t size)
{
    const sdb_slice key = {index->scratch.data, index->scratch.size};
    void *object = shim_new(size), *replaced;

    if (object && (index->lookup || sdb_table_new(NULL, &index->lookup) == SDB_OK) &&
        sdb_table_put(index->lookup, key, object, &replaced) == SDB_OK) {
        index->bytes += key.size + size;
        return object;
    }
    free(object);
    return NULL;
}

int shim_index_table(struct change_index *index, const char *name, bool adds,
                     struct indexed_table **out)
{
    struct change_bytes *key = &index->scratch;
    const size_t size = strlen(name) + 1;
    struct indexed_table *table;

    begin_lookup_key(index, NULL);
    TRY_CODE(shim_bytes_reserve(key, size));
    for (size_t i = 0; i < size; i++) key->data[key->size++] = (uint8_t)ascii_to_lower(name[i]);
    *out = find_by_key(index);
    if (*out || !adds) return SQLITE_OK;
    table = add_by_key(index, sizeof *table + size);
    if (!table) return SQLITE_NOMEM;
    memcpy(table->name, name, size);
    table->rows_end = &table->rows;
    *(index->last_table ? &index->last_table->next : &index->tables) = table;
    *out = index->last_table = table;
    return SQLITE_OK;
}

int shim_index_row(struct change_index *index, struct indexed_table *table,
                   const change_field *record, bool adds, struct indexed_row **out)
{
    begin_lookup_key(index, table);
    for (size_t i = 0; i < table->header->columns; i++)
        if (table->header->key[i]) shim_field_add(&index->scratch, record[i]);
    TRY_CODE(index->scratch.code);
    *out = find_by_key(index);
    if (*out || !adds) return SQLITE_OK;
    *out = *table->rows_end = add_by_key(index, sizeof **out);
    if (!*out) return SQLITE_NOMEM;
    table->rows_end = &(*out)->next;
    return SQLITE_OK;
}

int shim_index_store(struct change_index *index, const struct indexed_table *table,
                     struct indexed_row *row, const struct row_change *change)
{
    uint8_t *copy = NULL;

    if (change) {
        index->scratch.size = 0;
        TRY_CODE(shim_change_encode(&index->scratch, table->header, change));
        copy = shim_new(index->scratch.size);
        if (!copy) return SQLITE_NOMEM;
        memcpy(copy, index->scratch.data, index->scratch.size);
        if (!row->change) index->bytes += index->scratch.size;
    }
    free(row->change);
    row->change = copy;
    return SQLITE_OK;
}

static int merge_header(struct change_index *index, const struct change_table *header,
                        struct indexed_table **out)
{
    const struct change_table *first = index->tables ? index->tables->header : NULL;

    if (first && first->is_patchset != header->is_patchset) return SQLITE_ERROR;
    TRY_CODE(shim_index_table(index, header->name, true, out));
    if (!(*out)->header)
        (*out)->header = shim_change_table_new(header->name, header->columns, header->key,
                                               header->is_patchset);
    if (!(*out)->header) return SQLITE_NOMEM;
    return shim_change_tables_match((*out)->header, header) ? SQLITE_OK : SQLITE_SCHEMA;
}

int shim_index_merge_change(struct change_index *index, struct indexed_table *table,
                            struct row_change *change, change_merge_fn merge)
{
    struct row_change *first = NULL;
    struct indexed_row *row;

    TRY_CODE(shim_index_row(index, table, change_key_record(change), true, &row));
    if (row->change) {
        (void)shim_change_decode(table->header, row->change);
        first = &table->header->change;
    }
    return shim_index_store(index, table, row, merge(table->header, first, change));
}

static int merge_changes(struct change_index *index, sqlite3_changeset_iter *iter,
                         change_merge_fn merge)
{
    struct indexed_table *table = NULL;

    while (sqlite3changeset_next(iter) == SQLITE_ROW) {
        if (!table || iter->is_new_table) TRY_CODE(merge_header(index, iter->table, &table));
        TRY_CODE(shim_index_merge_change(index, table, &iter->table->change, merge));
    }
    return SQLITE_OK;
}

int shim_index_merge(struct change_index *index, sqlite3_changeset_iter iter, change_merge_fn merge)
{
    const int code = merge_changes(index, &iter, merge);

    return shim_iter_done(&iter, code);
}
