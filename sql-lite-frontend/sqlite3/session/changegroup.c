/* SPDX-License-Identifier: Apache-2.0 */
/* changegroup.c: combines changesets into one that has the effect of applying them in turn. */
#include "sql-lite-frontend/sqlite3/session/changegroup.h"

#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/session/session_table.h"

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

/* ---- tables ------------------------------------------------------------------------------- */

/* The group takes a copy of `header`. */
static int add_group_table(sqlite3_changegroup *group, const struct change_table *header,
                           struct indexed_table **out)
{
    TRY_CODE(shim_index_table(&group->changes, header->name, true, out));
    (*out)->header = shim_change_table_new(header->name, header->columns, header->key, false);
    return (*out)->header ? SQLITE_OK : SQLITE_NOMEM;
}

static int open_schema_table(const sqlite3_changegroup *group, const char *name,
                             struct session_table *t)
{
    TRY_CODE(shim_table_open(t, group->db, group->schema, name));
    return shim_table_key_by_rowid(t);
}

int shim_group_find_table(sqlite3_changegroup *group, const char *name, struct indexed_table **out)
{
    struct session_table t;
    int code;

    TRY_CODE(shim_index_table(&group->changes, name, false, out));
    if (*out && (*out)->header) return SQLITE_OK;
    *out = NULL;
    if (!group->db) return SQLITE_OK;
    code = open_schema_table(group, name, &t);
    if (code == SQLITE_OK && shim_table_has_key(t.header)) {
        code = add_group_table(group, t.header, out);
        if (code == SQLITE_OK) (*out)->has_rowid = t.has_rowid;
    }
    shim_table_close(&t);
    return code;
}

static int load_defaults(const sqlite3_changegroup *group, struct indexed_table *table,
                         size_t first)
{
    struct session_table t;
    int code;

    if (table->defaults && table->defaults_from <= first) return SQLITE_OK;
    code = open_schema_table(group, table->name, &t);
    if (code == SQLITE_OK && !shim_change_table_extends(t.header, table->header))
        code = SQLITE_SCHEMA;
    if (code == SQLITE_OK) code = shim_table_read_defaults(&t, first);
    if (code == SQLITE_OK) {
        free(table->defaults);
        table->defaults = t.row.data;
        table->defaults_from = first;
        t.row.data = NULL;
    }
    shim_table_close(&t);
    return code;
}

/* ---- adding changes ----------------------------------------------------------------------- */

/* Merging modifies the change, so it works on a copy of the addresses of its fields. */
static int merge_copy(sqlite3_changegroup *group, struct indexed_table *table,
                      const struct change_table *input)
{
    const size_t columns = table->header->columns;
    change_field *fields = shim_new(2 * columns * sizeof(change_field));
    struct row_change change = {input->change.op, input->change.is_indirect, fields, NULL};
    int code;

    if (!fields) return SQLITE_NOMEM;
    change.new = fields + columns;
    if (columns > input->columns) {
        shim_change_widen(input, table->header, table->defaults, &change);
    } else {
        memcpy((void *)change.old, (const void *)input->change.old, columns * sizeof *fields);
        memcpy((void *)change.new, (const void *)input->change.new, columns * sizeof *fields);
    }
    table->header->is_patchset = input->is_patchset;
    code = shim_index_merge_change(&group->changes, table, &change, combine_changes);
    free((void *)fields);
    return code;
}

int shim_group_add(sqlite3_changegroup *group, const struct change_table *input)
{
    struct indexed_table *table;

    if (group->has_changes && group->is_patchset != input->is_patchset) return SQLITE_ERROR;
    TRY_CODE(shim_group_find_table(group, input->name, &table));
    if (!table && group->db) return SQLITE_ERROR;
    if (!table) TRY_CODE(add_group_table(group, input, &table));
    if (!shim_change_tables_match(table->header, input)) {
        /* A first column that is the input's own key must not be taken for the rowid. */
        if (!group->db || table->has_rowid || !shim_change_table_extends(table->header, input))
            return SQLITE_SCHEMA;
        TRY_CODE(load_defaults(group, table, input->columns));
    }
    group->is_patchset = input->is_patchset;
    group->has_changes = true;
    return merge_copy(group, table, input);
}

static int add_changeset(sqlite3_changegroup *group, sqlite3_changeset_iter iter)
{
    int code = SQLITE_OK;

    while (code == SQLITE_OK && sqlite3changeset_next(&iter) == SQLITE_ROW)
        code = shim_group_add(group, iter.table);
    return shim_iter_done(&iter, code);
}

/* ---- the interface ------------------------------------------------------------------------ */

int sqlite3changegroup_new(sqlite3_changegroup **out)
{
    *out = shim_new(sizeof **out);
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

void sqlite3changegroup_delete(sqlite3_changegroup *group)
{
    if (!group) return;
    shim_group_discard_draft(group);
    shim_index_done(&group->changes);
    free(group->schema);
    free(group);
}

int sqlite3changegroup_config(sqlite3_changegroup *group, int what, void *argument)
{
    int *is_patchset = argument;

    if (what != SQLITE_CHANGEGROUP_CONFIG_PATCHSET) return SQLITE_MISUSE;
    if (*is_patchset >= 0 && !group->has_changes) group->is_patchset = *is_patchset != 0;
    *is_patchset = group->is_patchset;
    return SQLITE_OK;
}

int sqlite3changegroup_schema(sqlite3_changegroup *group, sqlite3 *db, const char *schema)
{
    if (group->db || group->changes.tables || shim_refuses(db) || !schema) return SQLITE_MISUSE;
    group->schema = strdup(schema);
    if (!group->schema) return SQLITE_NOMEM;
    group->db = db;
    return SQLITE_OK;
}

int sqlite3changegroup_add_change(sqlite3_changegroup *group, sqlite3_changeset_iter *iter)
{
    if (!iter->has_change || iter->inverts) return SQLITE_ERROR;
    return shim_group_add(group, iter->table);
}

int sqlite3changegroup_add(sqlite3_changegroup *group, int size, void *data)
{
    return add_changeset(group, iter_of_bytes(size, data));
}

int sqlite3changegroup_add_strm(sqlite3_changegroup *group, sqlite3_input_fn input, void *source)
{
    return add_changeset(group, iter_of_stream(input, source));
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
