/* SPDX-License-Identifier: Apache-2.0 */
/*
 * changeset_rebase.c: rewrites a local changeset so that it follows remote ones, whose conflicts
 * with it were resolved here (sqlite.org/session/rebaser.html).
 *
 * A rebase buffer is a changeset with a resolution for each conflict: the remote delete, or an
 * insert with the key and the new values of the remote insert or update. Its "indirect" flag means
 * that the remote change won.
 */
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/session/change_index.h"

struct sqlite3_rebaser {
    struct change_index resolutions;
};

/* In the rebaser, this field marks a column whose local value was replaced. */
static const uint8_t replaced_field[] = {0xff};

static bool is_replaced(change_field field)
{
    return field && *field == *replaced_field;
}

static const struct row_change *combine_resolutions(const struct change_table *table,
                                                    struct row_change *first,
                                                    struct row_change *second)
{
    change_field *fields = change_key_record(second);

    if (first && first->op == SQLITE_DELETE && first->is_indirect) return first;
    for (size_t i = 0; i < table->columns; i++) {
        const change_field earlier = first ? change_key_record(first)[i] : NULL;

        if (table->key[i]) continue;
        if (is_replaced(earlier) || (second->is_indirect && (first || fields[i])))
            fields[i] = replaced_field;
        else if (!fields[i])
            fields[i] = earlier;
    }
    second->is_indirect = second->is_indirect || (first && first->is_indirect);
    return second;
}

/* These rewrite table->change. False: nothing is left of it. */
static bool rebase_on_delete(struct change_table *table, const struct row_change *remote)
{
    struct row_change *local = &table->change;

    if (local->op == SQLITE_INSERT) return true;
    if (local->op == SQLITE_DELETE || remote->is_indirect) return false;
    local->op = SQLITE_INSERT;
    for (size_t i = 0; i < table->columns; i++)
        if (!local->new[i]) local->new[i] = remote->old[i];
    return true;
}

static bool rebase_on_write(struct change_table *table, const struct row_change *remote)
{
    struct row_change *local = &table->change;
    bool remains = local->op == SQLITE_DELETE;

    if (local->op == SQLITE_INSERT) {
        local->op = SQLITE_UPDATE;
        for (size_t i = 0; i < table->columns; i++) local->old[i] = change_key_record(remote)[i];
        return !remote->is_indirect;
    }
    for (size_t i = 0; i < table->columns; i++) {
        const change_field theirs = remote->new[i];

        if (table->key[i] || !local->old[i]) continue;
        if (theirs && !is_replaced(theirs)) local->old[i] = theirs;
        else if (theirs && local->op == SQLITE_UPDATE) local->old[i] = local->new[i] = NULL;
        remains = remains || local->old[i];
    }
    return remains;
}

static bool rebase_change(struct change_table *table, const struct row_change *remote)
{
    return remote->op == SQLITE_DELETE ? rebase_on_delete(table, remote)
                                       : rebase_on_write(table, remote);
}

static int rebase_changes(struct change_index *resolutions, sqlite3_changeset_iter *iter,
                          struct change_writer *writer)
{
    struct indexed_table *table = NULL;

    while (sqlite3changeset_next(iter) == SQLITE_ROW) {
        struct change_table *local = iter->table;
        struct indexed_row *row = NULL;

        if (iter->is_new_table) {
            if (local->is_patchset) return SQLITE_ERROR;
            TRY_CODE(shim_index_table(resolutions, local->name, false, &table));
            if (table && (!table->header || !shim_change_tables_match(table->header, local)))
                return SQLITE_SCHEMA;
            writer->has_header = false;
        }
        if (table)
            TRY_CODE(shim_index_row(resolutions, table, change_key_record(&local->change), false,
                                    &row));
        if (row && row->change) {
            (void)shim_change_decode(table->header, row->change);
            if (!rebase_change(local, &table->header->change)) continue;
        }
        TRY_CODE(shim_writer_add(writer, local, &local->change));
    }
    return SQLITE_OK;
}

static int rebase_changeset(sqlite3_rebaser *rebaser, sqlite3_changeset_iter iter,
                            struct change_writer writer)
{
    const int code = rebase_changes(&rebaser->resolutions, &iter, &writer);

    return shim_writer_finish(&writer, shim_iter_done(&iter, code));
}

int sqlite3rebaser_create(sqlite3_rebaser **out)
{
    *out = shim_new(sizeof **out);
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

void sqlite3rebaser_delete(sqlite3_rebaser *rebaser)
{
    if (rebaser) shim_index_done(&rebaser->resolutions);
    free(rebaser);
}

int sqlite3rebaser_configure(sqlite3_rebaser *rebaser, int size, const void *data)
{
    return shim_index_merge(&rebaser->resolutions, iter_of_bytes(size, data), combine_resolutions);
}

int sqlite3rebaser_rebase(sqlite3_rebaser *rebaser, int size, const void *data, int *out_size,
                          void **out)
{
    return rebase_changeset(rebaser, iter_of_bytes(size, data),
                            (struct change_writer){.out_size = out_size, .out = out});
}

int sqlite3rebaser_rebase_strm(sqlite3_rebaser *rebaser, sqlite3_input_fn input, void *source,
                               sqlite3_output_fn output, void *sink)
{
    return rebase_changeset(rebaser, iter_of_stream(input, source),
                            (struct change_writer){.output = output, .sink = sink});
}
