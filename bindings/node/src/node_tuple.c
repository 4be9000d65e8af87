/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_tuple.c: calls the tuple codec, on a link without a database.
 *
 * A field crosses as two values: whether it is descending, and its value.
 */
#include <sdb/tuple.h>
#include <stdlib.h>

#include "bindings/node/src/node_session.h"

static sdb_tuple_field take_field(struct wire_reader *in)
{
    static const sdb_tuple_type types[] = {
        [SDB_NULL] = SDB_TUPLE_NULL, [SDB_INTEGER] = SDB_TUPLE_INTEGER, [SDB_REAL] = SDB_TUPLE_REAL,
        [SDB_TEXT] = SDB_TUPLE_TEXT, [SDB_BLOB] = SDB_TUPLE_BYTES};
    const bool descending = take_flag(in);
    const struct wire_value value = take_value(in);

    return (sdb_tuple_field){types[value.type], descending, value.integer, value.real, value.bytes};
}

/* count, fields. Replies with the key. */
static sdb_status encode_tuple(struct session *s, struct wire_reader *in)
{
    const size_t count = (size_t)take_count(in);
    sdb_tuple_field *fields = calloc(count + 1, sizeof *fields);
    uint8_t *key = malloc(SDB_KEY_MAX);
    size_t size = 0;

    for (size_t i = 0; fields && i < count; i++) fields[i] = take_field(in);
    const sdb_status status =
        fields && key ? sdb_tuple_encode(fields, count, key, SDB_KEY_MAX, &size) : out_of_memory();

    if (status == SDB_OK) put_blob(&s->reply, (sdb_slice){key, size});
    free(key);
    free(fields);
    return status;
}

static void put_field(struct wire_writer *out, const sdb_tuple_field *field)
{
    put_int(out, field->descending);
    switch (field->type) {
    case SDB_TUPLE_NULL: put_tag(out, TAG_NULL); break;
    case SDB_TUPLE_INTEGER: put_int(out, field->integer); break;
    case SDB_TUPLE_REAL: put_real(out, field->real); break;
    case SDB_TUPLE_TEXT: put_text(out, field->bytes); break;
    case SDB_TUPLE_BYTES: put_blob(out, field->bytes); break;
    }
}

/* key. Replies with a list of fields. */
static sdb_status decode_tuple(struct session *s, struct wire_reader *in)
{
    const sdb_slice key = take_bytes(in);
    sdb_tuple_field *fields;
    size_t count = 0;

    PROPAGATE(sdb_tuple_decode(key, NULL, NULL, 0, &count));
    fields = malloc(count * sizeof *fields + key.size + 1); /* their content follows them */
    if (!fields) return out_of_memory();
    const sdb_status status = sdb_tuple_decode(key, fields + count, fields, count, &count);

    for (size_t i = 0; status == SDB_OK && i < count; i++) put_field(&s->reply, &fields[i]);
    put_tag(&s->reply, TAG_END);
    free(fields);
    return status;
}

const struct operation tuple_operations[] = {
    {"encodeTuple", encode_tuple, ACCESS_NO_DATABASE},
    {"decodeTuple", decode_tuple, ACCESS_NO_DATABASE},
    {0},
};
