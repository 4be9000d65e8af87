/* SPDX-License-Identifier: Apache-2.0 */
/* changeset_format.c: encodes changes, and decodes those that are known to be well-formed. */
#include <endian.h>
#include <limits.h>
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/session/changeset.h"

/* ---- bytes -------------------------------------------------------------------------------- */

int shim_bytes_reserve(struct change_bytes *bytes, size_t count)
{
    const size_t capacity = bytes->capacity + bytes->size + count;
    uint8_t *data;

    if (count > (size_t)INT_MAX - bytes->size) bytes->code = SQLITE_NOMEM;
    if (bytes->code != SQLITE_OK || bytes->size + count <= bytes->capacity) return bytes->code;
    data = realloc(bytes->data, capacity);
    if (!data) return bytes->code = SQLITE_NOMEM;
    bytes->data = data;
    bytes->capacity = capacity;
    return SQLITE_OK;
}

int shim_bytes_add(struct change_bytes *bytes, const void *data, size_t size)
{
    TRY_CODE(shim_bytes_reserve(bytes, size));
    if (size) memcpy(bytes->data + bytes->size, data, size);
    bytes->size += size;
    return SQLITE_OK;
}

static void add_change_byte(struct change_bytes *bytes, int byte)
{
    (void)shim_bytes_add(bytes, &(uint8_t){(uint8_t)byte}, 1);
}

/* 7 bits in each byte, the highest first. All bytes but the last have their top bit set. */
static void add_change_varint(struct change_bytes *bytes, size_t number)
{
    for (int shift = 7 * (CHANGESET_VARINT_MAX - 1); shift; shift -= 7)
        if (number >> shift) add_change_byte(bytes, (int)(number >> shift & 0x7f) | 0x80);
    add_change_byte(bytes, (int)(number & 0x7f));
}

const uint8_t *shim_varint_get(const uint8_t *at, uint64_t *out)
{
    *out = *at & 0x7f;
    while (*at++ & 0x80) *out = *out << 7 | (*at & 0x7f);
    return at;
}

/* ---- fields ------------------------------------------------------------------------------- */

union field_number {
    uint64_t bits;
    int64_t integer;
    double real;
};

static union field_number field_number(change_field field)
{
    uint64_t bits;

    memcpy(&bits, field + 1, sizeof bits);
    return (union field_number){.bits = be64toh(bits)};
}

/* What follows the type and the size. */
static sdb_slice field_content(change_field field)
{
    const uint8_t *data = field + 1;
    uint64_t size = *field == SQLITE_INTEGER || *field == SQLITE_FLOAT ? sizeof(uint64_t) : 0;

    if (*field == SQLITE_TEXT || *field == SQLITE_BLOB) data = shim_varint_get(data, &size);
    return (sdb_slice){data, (size_t)size};
}

size_t shim_field_size(change_field field)
{
    const sdb_slice content = field_content(field);

    return (size_t)((const uint8_t *)content.data - field) + content.size;
}

bool shim_field_equals(change_field a, change_field b)
{
    if (!a || !b) return a == b;
    return shim_field_size(a) == shim_field_size(b) && memcmp(a, b, shim_field_size(a)) == 0;
}

void shim_field_add(struct change_bytes *bytes, change_field field)
{
    if (field) (void)shim_bytes_add(bytes, field, shim_field_size(field));
    else add_change_byte(bytes, 0);
}

void shim_field_encode(struct change_bytes *bytes, sdb_type type, int64_t integer, double real,
                       sdb_slice text)
{
    union field_number number = {.integer = integer};

    add_change_byte(bytes, shim_type(type));
    if (type == SDB_TEXT || type == SDB_BLOB) {
        add_change_varint(bytes, text.size);
        (void)shim_bytes_add(bytes, text.data, text.size);
    } else if (type != SDB_NULL) {
        if (type == SDB_REAL) number.real = real;
        number.bits = htobe64(number.bits);
        (void)shim_bytes_add(bytes, &number, sizeof number);
    }
}

int shim_field_bind(change_field field, sqlite3_stmt *stmt, int number)
{
    const sdb_slice content = field_content(field);

    /* Binding copies the bytes. */
    switch (*field) {
    case SQLITE_INTEGER: return sqlite3_bind_int64(stmt, number, field_number(field).integer);
    case SQLITE_FLOAT: return sqlite3_bind_double(stmt, number, field_number(field).real);
    case SQLITE_TEXT: return sqlite3_bind_text(stmt, number, content.data, (int)content.size, NULL);
    case SQLITE_BLOB: return sqlite3_bind_blob(stmt, number, content.data, (int)content.size, NULL);
    default: return sqlite3_bind_null(stmt, number);
    }
}

sqlite3_value *shim_field_value(change_field field)
{
    if (*field == SQLITE_INTEGER) return shim_value_of_integer(field_number(field).integer);
    if (*field == SQLITE_FLOAT) return shim_value_of_real(field_number(field).real);
    return shim_value_of_bytes(*field == SQLITE_NULL ? SDB_NULL : (sdb_type)*field,
                               field_content(field));
}

const uint8_t *shim_record_decode(const uint8_t *at, size_t columns, change_field *out)
{
    for (size_t i = 0; i < columns; i++, at += shim_field_size(at)) out[i] = *at ? at : NULL;
    return at;
}

/* ---- changes ------------------------------------------------------------------------------ */

struct change_table *shim_change_table_new(const char *name, size_t columns, const uint8_t *key,
                                           bool is_patchset)
{
    const size_t name_size = strlen(name) + 1;
    struct change_table *table =
        shim_new(sizeof *table + columns * (2 * sizeof(change_field) + 1) + name_size);

    if (!table) return NULL;
    table->columns = columns;
    table->is_patchset = is_patchset;
    table->change.old = (change_field *)(table + 1);
    table->change.new = table->change.old + columns;
    table->key = (uint8_t *)(table->change.new + columns);
    if (columns) memcpy(table->key, key, columns);
    table->name = memcpy(table->key + columns, name, name_size);
    return table;
}

bool shim_change_tables_match(const struct change_table *a, const struct change_table *b)
{
    return a->columns == b->columns && memcmp(a->key, b->key, a->columns) == 0;
}

bool shim_change_table_extends(const struct change_table *wide, const struct change_table *narrow)
{
    for (size_t i = 0; i < wide->columns; i++)
        if (wide->key[i] != (i < narrow->columns ? narrow->key[i] : 0)) return false;
    return wide->columns >= narrow->columns;
}

void shim_change_widen(const struct change_table *narrow, const struct change_table *wide,
                       const uint8_t *defaults, struct row_change *out)
{
    const struct row_change *c = &narrow->change;

    out->op = c->op;
    out->is_indirect = c->is_indirect;
    for (size_t i = 0; i < wide->columns; i++) out->old[i] = out->new[i] = NULL;
    if (c->op != SQLITE_UPDATE)
        (void)shim_record_decode(defaults, wide->columns, change_key_record(out));
    for (size_t i = 0; i < narrow->columns; i++) {
        out->old[i] = c->old[i];
        out->new[i] = c->new[i];
    }
}

const uint8_t *shim_change_decode(struct change_table *table, const uint8_t *at)
{
    struct row_change *c = &table->change;

    c->op = *at++;
    c->is_indirect = *at++ != 0;
    for (size_t i = 0; i < table->columns; i++) c->old[i] = c->new[i] = NULL;
    if (c->op == SQLITE_INSERT) return shim_record_decode(at, table->columns, c->new);
    if (!table->is_patchset) {
        at = shim_record_decode(at, table->columns, c->old);
        return c->op == SQLITE_UPDATE ? shim_record_decode(at, table->columns, c->new) : at;
    }
    for (size_t i = 0; i < table->columns; i++)
        if (table->key[i] || c->op == SQLITE_UPDATE)
            at = shim_record_decode(at, 1, table->key[i] ? &c->old[i] : &c->new[i]);
    return at;
}

int shim_change_encode(struct change_bytes *bytes, const struct change_table *table,
                       const struct row_change *c)
{
    add_change_byte(bytes, c->op);
    add_change_byte(bytes, c->is_indirect);
    if (table->is_patchset && c->op != SQLITE_INSERT) {
        for (size_t i = 0; i < table->columns; i++)
            if (table->key[i] || c->op == SQLITE_UPDATE)
                shim_field_add(bytes, table->key[i] ? c->old[i] : c->new[i]);
        return bytes->code;
    }
    for (size_t i = 0; c->op != SQLITE_INSERT && i < table->columns; i++)
        shim_field_add(bytes, c->old[i]);
    for (size_t i = 0; c->op != SQLITE_DELETE && i < table->columns; i++)
        shim_field_add(bytes, c->new[i]);
    return bytes->code;
}

bool shim_change_minimize(const struct change_table *table, struct row_change *change)
{
    bool differs = false;

    change->op = SQLITE_UPDATE;
    for (size_t i = 0; i < table->columns; i++) {
        if (table->key[i])
            change->new[i] = NULL;
        else if (shim_field_equals(change->old[i], change->new[i]))
            change->old[i] = change->new[i] = NULL;
        else
            differs = true;
    }
    return differs;
}

/* ---- writing ------------------------------------------------------------------------------ */

static atomic_int stream_bytes = 1024;

size_t shim_stream_bytes(void)
{
    return (size_t)atomic_load(&stream_bytes);
}

int sqlite3session_config(int what, void *argument)
{
    int *size = argument;

    if (what != SQLITE_SESSION_CONFIG_STRMSIZE) return SQLITE_MISUSE;
    if (*size > 0) atomic_store(&stream_bytes, *size);
    *size = atomic_load(&stream_bytes);
    return SQLITE_OK;
}

static int flush_changes(struct change_writer *writer)
{
    const int size = (int)writer->bytes.size;

    writer->bytes.size = 0;
    return size ? writer->output(writer->sink, writer->bytes.data, size) : SQLITE_OK;
}

int shim_writer_add(struct change_writer *writer, const struct change_table *table,
                    const struct row_change *change)
{
    struct change_bytes *bytes = &writer->bytes;

    if (!writer->has_header) {
        add_change_byte(bytes, table->is_patchset ? 'P' : 'T');
        add_change_varint(bytes, table->columns);
        (void)shim_bytes_add(bytes, table->key, table->columns);
        (void)shim_bytes_add(bytes, table->name, strlen(table->name) + 1);
        writer->has_header = true;
    }
    TRY_CODE(shim_change_encode(bytes, table, change));
    return writer->output && bytes->size >= shim_stream_bytes() ? flush_changes(writer) : SQLITE_OK;
}

int shim_writer_finish(struct change_writer *writer, int code)
{
    if (code == SQLITE_OK && writer->output) code = flush_changes(writer);
    if (code != SQLITE_OK || !writer->out) {
        free(writer->bytes.data);
        writer->bytes = (struct change_bytes){0};
    }
    if (writer->out) *writer->out = writer->bytes.data;
    if (writer->out_size) *writer->out_size = (int)writer->bytes.size;
    return code;
}
