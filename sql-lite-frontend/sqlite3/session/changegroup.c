/* SPDX-License-Identifier: Apache-2.0 */
/* changegroup.c: combines changesets into one that has the effect of applying them in turn. */
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/session/change_index.h"

struct sqlite3_changegroup {
    struct change_index changes;
};

/* The result has each column's earliest old value and its latest new one. */
static const struct row_change *combine_changes(const struct change_table *table,
                                                struct row_change *first, struct row_change *second)
{
    if (!first) return second;
    /* An insert of a row that exists is ignored, as is any other change of one that does not. */
    if ((first->op == SQLITE_DELETE) != (second->op == SQLITE_INSERT)) return first;
    first->is_indirect = first->is_indirect && second->is_indirect;
    for (size_t i = 0; i < table->columns; i++) {
        if (!first->old[i]) first->old[i] = second->old[i];
        if (second->new[i]) first->new[i] = second->new[i];
    }
    if (first->op == SQLITE_INSERT) return second->op == SQLITE_DELETE ? NULL : first;
    if (second->op != SQLITE_DELETE) return shim_change_minimize(table, first) ? first : NULL;
    first->op = SQLITE_DELETE;
    return first;
}

static int write_group(const struct change_index *changes, struct change_writer *writer)
{
    for (const struct indexed_table *table = changes->tables; table; table = table->next) {
        writer->has_header = false;
        for (const struct indexed_row *row = table->rows; row; row = row->next) {
            if (!row->change) continue;
            (void)shim_change_decode(table->header, row->change);
            TRY_CODE(shim_writer_add(writer, table->header, &table->header->change));
        }
    }
    return SQLITE_OK;
}

int sqlite3changegroup_new(sqlite3_changegroup **out)
{
    *out = shim_new(sizeof **out);
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

void sqlite3changegroup_delete(sqlite3_changegroup *group)
{
    if (group) shim_index_done(&group->changes);
    free(group);
}

int sqlite3changegroup_add(sqlite3_changegroup *group, int size, void *data)
{
    return shim_index_merge(&group->changes, iter_of_bytes(size, data), combine_changes);
}

int sqlite3changegroup_add_strm(sqlite3_changegroup *group, sqlite3_input_fn input, void *source)
{
    return shim_index_merge(&group->changes, iter_of_stream(input, source), combine_changes);
}

int sqlite3changegroup_output(sqlite3_changegroup *group, int *out_size, void **out)
{
    struct change_writer writer = {.out_size = out_size, .out = out};

    return shim_writer_finish(&writer, write_group(&group->changes, &writer));
}

int sqlite3changegroup_output_strm(sqlite3_changegroup *group, sqlite3_output_fn output, void *sink)
{
    struct change_writer writer = {.output = output, .sink = sink};

    return shim_writer_finish(&writer, write_group(&group->changes, &writer));
}

static int concat_changesets(sqlite3_changeset_iter a, sqlite3_changeset_iter b,
                             struct change_writer writer)
{
    struct change_index changes = {0};
    int code = shim_index_merge(&changes, a, combine_changes);

    if (code == SQLITE_OK) code = shim_index_merge(&changes, b, combine_changes);
    if (code == SQLITE_OK) code = write_group(&changes, &writer);
    shim_index_done(&changes);
    return shim_writer_finish(&writer, code);
}

int sqlite3changeset_concat(int a_size, void *a, int b_size, void *b, int *out_size, void **out)
{
    return concat_changesets(iter_of_bytes(a_size, a), iter_of_bytes(b_size, b),
                             (struct change_writer){.out_size = out_size, .out = out});
}

int sqlite3changeset_concat_strm(sqlite3_input_fn a, void *a_source, sqlite3_input_fn b,
                                 void *b_source, sqlite3_output_fn output, void *sink)
{
    return concat_changesets(iter_of_stream(a, a_source), iter_of_stream(b, b_source),
                             (struct change_writer){.output = output, .sink = sink});
}
