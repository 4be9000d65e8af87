/* SPDX-License-Identifier: Apache-2.0 */
/*
 * changeset_iter.c: iterating over a changeset, and inverting one.
 *
 * A header or change is first measured, which checks it and brings all of it into memory, and only
 * then decoded. Memory grows with the bytes that arrive, never with a size that they claim.
 */
#include "sql-lite-frontend/sqlite3/session/changeset_iter.h"

#include <stdlib.h>

/* ---- measuring ---------------------------------------------------------------------------- */

/* Reads the stream until `count` unread bytes are in memory, or it ends. */
static int fill_window(sqlite3_changeset_iter *iter, uint64_t count)
{
    struct change_bytes *window = &iter->window;

    while (iter->input && iter->size < count) {
        const int asked = (int)shim_stream_bytes();
        int got = asked;

        if (iter->size && iter->data != window->data) memmove(window->data, iter->data, iter->size);
        window->size = iter->size;
        TRY_CODE(shim_bytes_reserve(window, (size_t)asked));
        iter->data = window->data;
        TRY_CODE(iter->input(iter->source, window->data + iter->size, &got));
        if (got < 0 || got > asked) return SQLITE_MISUSE;
        if (!got) iter->input = NULL;
        iter->size += (size_t)got;
    }
    return SQLITE_OK;
}

/* These advance *end, an offset into the unread input, past something that must be there. */
static int measure_bytes(sqlite3_changeset_iter *iter, size_t *end, uint64_t count)
{
    TRY_CODE(fill_window(iter, *end + count));
    if (*end + count > iter->size) return SQLITE_CORRUPT;
    *end += (size_t)count;
    return SQLITE_OK;
}

static int measure_varint(sqlite3_changeset_iter *iter, size_t *end, uint64_t *out)
{
    const size_t start = *end;

    do {
        if (*end - start == CHANGESET_VARINT_MAX) return SQLITE_CORRUPT;
        TRY_CODE(measure_bytes(iter, end, 1));
    } while (iter->data[*end - 1] & 0x80);
    (void)shim_varint_get(iter->data + start, out);
    return SQLITE_OK;
}

static int measure_field(sqlite3_changeset_iter *iter, size_t *end)
{
    uint64_t size = sizeof(uint64_t);
    int type;

    TRY_CODE(measure_bytes(iter, end, 1));
    type = iter->data[*end - 1];
    if (type > SQLITE_NULL) return SQLITE_CORRUPT;
    if (!type || type == SQLITE_NULL) return SQLITE_OK;
    if (type == SQLITE_TEXT || type == SQLITE_BLOB) TRY_CODE(measure_varint(iter, end, &size));
    return measure_bytes(iter, end, size);
}

/* ---- reading ------------------------------------------------------------------------------ */

static int read_table_header(sqlite3_changeset_iter *iter)
{
    const bool is_patchset = iter->data[0] == 'P';
    size_t end = 1, key;
    uint64_t columns = 0;

    TRY_CODE(measure_varint(iter, &end, &columns));
    if (!columns || columns > CHANGESET_COLUMNS_MAX) return SQLITE_CORRUPT;
    if (is_patchset && iter->inverts) return SQLITE_CORRUPT;
    key = end;
    TRY_CODE(measure_bytes(iter, &end, columns));
    do {
        TRY_CODE(measure_bytes(iter, &end, 1));
    } while (iter->data[end - 1]);
    free(iter->table);
    iter->table = shim_change_table_new((const char *)iter->data + key + columns, (size_t)columns,
                                        iter->data + key, is_patchset);
    iter->is_new_table = true;
    iter->data += end;
    iter->size -= end;
    return iter->table ? SQLITE_OK : SQLITE_NOMEM;
}

static void invert_change(struct change_table *table)
{
    struct row_change *c = &table->change;

    for (size_t i = 0; i < table->columns; i++) {
        const change_field old = c->old[i];
        const bool stays = c->op == SQLITE_UPDATE && table->key[i];

        c->old[i] = stays ? old : c->new[i];
        c->new[i] = stays ? NULL : old;
    }
    if (c->op != SQLITE_UPDATE) c->op = c->op == SQLITE_INSERT ? SQLITE_DELETE : SQLITE_INSERT;
}

static int read_row_change(sqlite3_changeset_iter *iter)
{
    struct change_table *table = iter->table;
    const int op = iter->data[0];
    size_t end = 0;

    if (!table || (op != SQLITE_INSERT && op != SQLITE_UPDATE && op != SQLITE_DELETE))
        return SQLITE_CORRUPT;
    TRY_CODE(measure_bytes(iter, &end, 2));
    for (size_t i = 0; i < table->columns; i++) {
        if (table->is_patchset && op == SQLITE_DELETE && !table->key[i]) continue;
        TRY_CODE(measure_field(iter, &end));
        if (!table->is_patchset && op == SQLITE_UPDATE) TRY_CODE(measure_field(iter, &end));
    }
    iter->data = shim_change_decode(table, iter->data);
    iter->size -= end;
    if (iter->inverts) invert_change(table);
    for (size_t i = 0; i < table->columns; i++) {
        if (table->key[i] && !change_key_record(&table->change)[i]) return SQLITE_CORRUPT;
        /* Early versions of SQLite's rebaser wrote old values of columns that do not change. */
        if (!table->key[i] && op == SQLITE_UPDATE && !table->change.new[i])
            table->change.old[i] = NULL;
    }
    iter->has_change = true;
    return SQLITE_OK;
}

static int read_next_change(sqlite3_changeset_iter *iter)
{
    for (;;) {
        TRY_CODE(fill_window(iter, 1));
        if (!iter->size) return SQLITE_OK;
        if (iter->data[0] != 'T' && iter->data[0] != 'P') return read_row_change(iter);
        TRY_CODE(read_table_header(iter));
    }
}

int sqlite3changeset_next(sqlite3_changeset_iter *iter)
{
    if (iter->conflict_type) return SQLITE_MISUSE;
    shim_iter_free_values(iter);
    iter->has_change = iter->is_new_table = false;
    if (iter->code == SQLITE_OK) iter->code = read_next_change(iter);
    if (iter->code == SQLITE_ROW) iter->code = SQLITE_MISUSE; /* the stream returned that */
    return iter->code != SQLITE_OK ? iter->code : iter->has_change ? SQLITE_ROW : SQLITE_DONE;
}

/* ---- the current change ------------------------------------------------------------------- */

enum iter_record { RECORD_OLD, RECORD_NEW, RECORD_CONFLICTING, RECORD_COUNT };

void shim_iter_free_values(sqlite3_changeset_iter *iter)
{
    for (size_t i = 0; iter->values && i < RECORD_COUNT * iter->table->columns; i++)
        sqlite3_value_free(iter->values[i]);
    free((void *)iter->values);
    iter->values = NULL;
}

static int iter_value(sqlite3_changeset_iter *iter, enum iter_record record,
                      const change_field *fields, int column, sqlite3_value **out)
{
    const size_t columns = iter->table->columns;
    sqlite3_value **value;

    *out = NULL;
    if (column < 0 || (size_t)column >= columns) return SQLITE_RANGE;
    if (!fields[column]) return SQLITE_OK;
    if (!iter->values) iter->values = shim_new(RECORD_COUNT * columns * sizeof(sqlite3_value *));
    if (!iter->values) return SQLITE_NOMEM;
    value = &iter->values[record * columns + (size_t)column];
    if (!*value) *value = shim_field_value(fields[column]);
    *out = *value;
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

int sqlite3changeset_old(sqlite3_changeset_iter *iter, int column, sqlite3_value **out)
{
    if (!iter->has_change || iter->table->change.op == SQLITE_INSERT) return SQLITE_MISUSE;
    return iter_value(iter, RECORD_OLD, iter->table->change.old, column, out);
}

int sqlite3changeset_new(sqlite3_changeset_iter *iter, int column, sqlite3_value **out)
{
    if (!iter->has_change || iter->table->change.op == SQLITE_DELETE) return SQLITE_MISUSE;
    return iter_value(iter, RECORD_NEW, iter->table->change.new, column, out);
}

int sqlite3changeset_conflict(sqlite3_changeset_iter *iter, int column, sqlite3_value **out)
{
    if (!iter->conflicting_row) return SQLITE_MISUSE;
    return iter_value(iter, RECORD_CONFLICTING, iter->conflicting_row, column, out);
}

/* As in SQLite, any number of violations counts as 1. */
int sqlite3changeset_fk_conflicts(sqlite3_changeset_iter *iter, int *out)
{
    if (iter->conflict_type != SQLITE_CHANGESET_FOREIGN_KEY) return SQLITE_MISUSE;
    *out = 1;
    return SQLITE_OK;
}

int sqlite3changeset_op(sqlite3_changeset_iter *iter, const char **out_table, int *out_columns,
                        int *out_op, int *out_indirect)
{
    static const struct change_table none;
    const struct change_table *table = iter->has_change ? iter->table : &none;

    *out_table = table->name;
    *out_columns = (int)table->columns;
    *out_op = table->change.op;
    if (out_indirect) *out_indirect = table->change.is_indirect;
    return iter->has_change || iter->conflict_type ? SQLITE_OK : SQLITE_MISUSE;
}

int sqlite3changeset_pk(sqlite3_changeset_iter *iter, unsigned char **out, int *out_columns)
{
    *out = iter->has_change ? iter->table->key : NULL;
    if (out_columns) *out_columns = iter->has_change ? (int)iter->table->columns : 0;
    return iter->has_change ? SQLITE_OK : SQLITE_MISUSE;
}

/* ---- iterators ---------------------------------------------------------------------------- */

static int start_iter(sqlite3_changeset_iter iter, int flags, sqlite3_changeset_iter **out)
{
    *out = shim_new(sizeof **out);
    if (!*out) return SQLITE_NOMEM;
    iter.inverts = flags & SQLITE_CHANGESETSTART_INVERT;
    **out = iter;
    return SQLITE_OK;
}

int sqlite3changeset_start_v2(sqlite3_changeset_iter **out, int size, void *data, int flags)
{
    return start_iter(iter_of_bytes(size, data), flags, out);
}

int sqlite3changeset_start(sqlite3_changeset_iter **out, int size, void *data)
{
    return start_iter(iter_of_bytes(size, data), 0, out);
}

int sqlite3changeset_start_v2_strm(sqlite3_changeset_iter **out, sqlite3_input_fn input,
                                   void *source, int flags)
{
    return start_iter(iter_of_stream(input, source), flags, out);
}

int sqlite3changeset_start_strm(sqlite3_changeset_iter **out, sqlite3_input_fn input, void *source)
{
    return start_iter(iter_of_stream(input, source), 0, out);
}

int shim_iter_done(sqlite3_changeset_iter *iter, int code)
{
    shim_iter_free_values(iter);
    free(iter->table);
    free(iter->window.data);
    return code != SQLITE_OK ? code : iter->code;
}

int sqlite3changeset_finalize(sqlite3_changeset_iter *iter)
{
    int code;

    if (!iter) return SQLITE_OK;
    if (iter->conflict_type) return SQLITE_MISUSE;
    code = shim_iter_done(iter, SQLITE_OK);
    free(iter);
    return code;
}

/* ---- inverting ---------------------------------------------------------------------------- */

static int invert_changeset(sqlite3_changeset_iter iter, struct change_writer writer)
{
    int code = SQLITE_OK;

    iter.inverts = true;
    while (code == SQLITE_OK && sqlite3changeset_next(&iter) == SQLITE_ROW) {
        if (iter.is_new_table) writer.has_header = false;
        code = shim_writer_add(&writer, iter.table, &iter.table->change);
    }
    return shim_writer_finish(&writer, shim_iter_done(&iter, code));
}

int sqlite3changeset_invert(int size, const void *data, int *out_size, void **out)
{
    return invert_changeset(iter_of_bytes(size, data),
                            (struct change_writer){.out_size = out_size, .out = out});
}

int sqlite3changeset_invert_strm(sqlite3_input_fn input, void *source, sqlite3_output_fn output,
                                 void *sink)
{
    return invert_changeset(iter_of_stream(input, source),
                            (struct change_writer){.output = output, .sink = sink});
}
