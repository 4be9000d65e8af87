/* SPDX-License-Identifier: Apache-2.0 */
/* changegroup_build.c: adds a change to a changegroup value by value. */
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/session/changegroup.h"

/* Returns SQLITE_ERROR. `error` may be NULL. */
static int refuse_draft(char **error, const char *format, ...)
{
    va_list list;

    va_start(list, format);
    if (error) *error = sqlite3_vmprintf(format, list);
    va_end(list);
    return SQLITE_ERROR;
}

void shim_group_discard_draft(sqlite3_changegroup *group)
{
    struct change_draft *draft = &group->draft;

    for (size_t i = 0; draft->table && draft->fields && i < 2 * draft->table->columns; i++)
        free(draft->fields[i].data);
    free(draft->fields);
    free(draft->table);
    *draft = (struct change_draft){0};
}

int sqlite3changegroup_change_begin(sqlite3_changegroup *group, int op, const char *table,
                                    int is_indirect, char **error)
{
    struct change_draft *draft = &group->draft;
    struct indexed_table *found;

    if (error) *error = NULL;
    if (draft->table || !table) return SQLITE_MISUSE;
    if (op != SQLITE_INSERT && op != SQLITE_UPDATE && op != SQLITE_DELETE)
        return refuse_draft(error, "invalid change: %d is not an operation", op);
    TRY_CODE(shim_group_find_table(group, table, &found));
    if (!found) return refuse_draft(error, "no such table: %s", table);
    draft->table = shim_change_table_new(table, found->header->columns, found->header->key, false);
    draft->fields = shim_new(2 * found->header->columns * sizeof *draft->fields);
    if (!draft->table || !draft->fields) {
        shim_group_discard_draft(group);
        return SQLITE_NOMEM;
    }
    draft->table->change.op = op;
    draft->table->change.is_indirect = is_indirect != 0;
    return SQLITE_OK;
}

/* ---- values ------------------------------------------------------------------------------- */

struct draft_value {
    sdb_type type;
    int64_t integer;
    double real;
    sdb_slice bytes;
};

static int set_draft_value(sqlite3_changegroup *group, int is_new, int column,
                           struct draft_value value)
{
    const struct change_table *table = group->draft.table;
    struct change_bytes *field;

    if (!table) return SQLITE_MISUSE;
    if (column < 0 || (size_t)column >= table->columns) return SQLITE_RANGE;
    if (table->change.op == (is_new ? SQLITE_DELETE : SQLITE_INSERT)) return SQLITE_ERROR;
    field = &group->draft.fields[(is_new ? table->columns : 0) + (size_t)column];
    field->size = 0;
    shim_field_encode(field, value.type, value.integer, value.real, value.bytes);
    return field->code;
}

int sqlite3changegroup_change_null(sqlite3_changegroup *group, int is_new, int column)
{
    return set_draft_value(group, is_new, column, (struct draft_value){.type = SDB_NULL});
}

int sqlite3changegroup_change_int64(sqlite3_changegroup *group, int is_new, int column,
                                    sqlite3_int64 value)
{
    return set_draft_value(group, is_new, column,
                           (struct draft_value){.type = SDB_INTEGER, .integer = value});
}

int sqlite3changegroup_change_double(sqlite3_changegroup *group, int is_new, int column,
                                     double value)
{
    return set_draft_value(group, is_new, column,
                           (struct draft_value){.type = SDB_REAL, .real = value});
}

int sqlite3changegroup_change_text(sqlite3_changegroup *group, int is_new, int column,
                                   const char *text, int size)
{
    if (!text && size) return SQLITE_MISUSE;
    return set_draft_value(group, is_new, column, (struct draft_value){
        .type = SDB_TEXT, .bytes = {text, size < 0 ? strlen(text) : (size_t)size}});
}

int sqlite3changegroup_change_blob(sqlite3_changegroup *group, int is_new, int column,
                                   const void *data, int size)
{
    if (size < 0 || (!data && size)) return SQLITE_MISUSE;
    return set_draft_value(group, is_new, column,
                           (struct draft_value){.type = SDB_BLOB, .bytes = {data, (size_t)size}});
}

/* ---- finishing ---------------------------------------------------------------------------- */

/* Returns a format for what is wrong with a column, or NULL. */
static const char *find_column_problem(const struct change_table *table, size_t column)
{
    const struct row_change *c = &table->change;
    const change_field field = change_key_record(c)[column];

    if (table->key[column] && c->op == SQLITE_UPDATE && c->new[column])
        return "invalid change: defined value in PK of new.* record";
    if (table->key[column] && !field)
        return c->op == SQLITE_UPDATE ? "invalid change: undefined value in PK of old.* record"
                                      : "invalid change: column %d is undefined";
    if (table->key[column] && *field == SQLITE_NULL)
        return c->op == SQLITE_UPDATE ? "invalid change: null value in PK of old.* record"
                                      : "invalid change: null value in PK";
    if (table->key[column]) return NULL;
    if (table->is_patchset && c->op != SQLITE_INSERT) return NULL;
    if (c->op != SQLITE_UPDATE) return field ? NULL : "invalid change: column %d is undefined";
    if (!c->old[column] == !c->new[column]) return NULL;
    return c->old[column]
               ? "invalid change: column %d - old.* value is defined but new.* is undefined"
               : "invalid change: column %d - old.* value is undefined but new.* is defined";
}

static int add_draft(sqlite3_changegroup *group, char **error)
{
    struct change_table *table = group->draft.table;

    table->is_patchset = group->is_patchset;
    for (size_t i = 0; i < table->columns; i++) {
        const struct change_bytes *old = &group->draft.fields[i], *new = old + table->columns;
        const char *problem;

        TRY_CODE(old->code);
        TRY_CODE(new->code);
        table->change.old[i] = table->is_patchset && !table->key[i] ? NULL : old->data;
        table->change.new[i] = new->data;
        problem = find_column_problem(table, i);
        if (problem) return refuse_draft(error, problem, (int)i);
    }
    return shim_group_add(group, table);
}

int sqlite3changegroup_change_finish(sqlite3_changegroup *group, int discards, char **error)
{
    int code = SQLITE_OK;

    if (error) *error = NULL;
    if (!group->draft.table) return SQLITE_MISUSE;
    if (!discards) code = add_draft(group, error);
    shim_group_discard_draft(group);
    return code;
}
