/* SPDX-License-Identifier: Apache-2.0 */
/* thrift.c: reads and writes Thrift's compact protocol. */
#include "engine/formats/parquet/thrift.h"

#include "engine/base/bytes.h"

enum { LONG_LIST = 15 }; /* in a list's header: the count follows as a varint */

struct cursor {
    const uint8_t *at, *end;
    unsigned depth;
};

static bool read_varint(struct cursor *c, uint64_t *out)
{
    const size_t size = sdb__varint_get(c->at, c->end, out);

    c->at += size;
    return size != 0;
}

static bool skip_bytes(struct cursor *c, uint64_t size)
{
    if (size > (uint64_t)(c->end - c->at)) return false;
    c->at += size;
    return true;
}

static bool read_list_header(struct cursor *c, unsigned *out_type, uint64_t *out_count)
{
    if (c->at == c->end) return false;
    *out_type = *c->at & 15u;
    *out_count = *c->at++ >> 4;
    if (*out_count == LONG_LIST && !read_varint(c, out_count)) return false;
    return *out_count <= (uint64_t)(c->end - c->at);
}

static bool read_value(struct cursor *c, unsigned type, struct thrift_field *out);

/* Every element takes at least one byte, so a false count ends with the input. */
static bool skip_element(struct cursor *c, unsigned type)
{
    struct thrift_field unused;

    return read_value(c, type == THRIFT_TRUE || type == THRIFT_FALSE ? THRIFT_BYTE : type, &unused);
}

static bool skip_list(struct cursor *c)
{
    unsigned type;
    uint64_t count;

    if (!read_list_header(c, &type, &count)) return false;
    while (count && skip_element(c, type)) count--;
    return !count;
}

static bool skip_map(struct cursor *c)
{
    uint64_t count;
    unsigned types;

    if (!read_varint(c, &count)) return false;
    if (!count) return true;
    if (c->at == c->end) return false;
    types = *c->at++;
    while (count && skip_element(c, types >> 4) && skip_element(c, types & 15)) count--;
    return !count;
}

static bool read_fields(struct cursor *c, struct thrift_field *fields, unsigned count)
{
    for (uint64_t id = 0; c->at < c->end;) {
        const unsigned header = *c->at++;
        struct thrift_field unused;

        if (!(header & 15)) return true;
        if (header >> 4) {
            id += header >> 4;
        } else {
            if (!read_varint(c, &id)) return false;
            id = (uint64_t)thrift_unzigzag(id);
        }
        if (!read_value(c, header & 15, id < count ? &fields[id] : &unused)) return false;
    }
    return false;
}

static bool skip_container(struct cursor *c, unsigned type)
{
    bool is_valid;

    if (++c->depth > THRIFT_DEPTH_MAX) return false;
    is_valid = type == THRIFT_STRUCT ? read_fields(c, NULL, 0)
               : type == THRIFT_MAP  ? skip_map(c)
                                     : skip_list(c);
    c->depth--;
    return is_valid;
}

static bool read_value(struct cursor *c, unsigned type, struct thrift_field *out)
{
    bool is_valid = true;
    uint64_t n = 0;

    *out = (struct thrift_field){.type = (uint8_t)type, .from = c->at};
    switch (type) {
    case THRIFT_TRUE:
    case THRIFT_FALSE: break;
    case THRIFT_BYTE:
        is_valid = skip_bytes(c, 1);
        if (is_valid) out->number = *out->from < 128 ? *out->from : *out->from - 256;
        break;
    case THRIFT_I16:
    case THRIFT_I32:
    case THRIFT_I64:
        is_valid = read_varint(c, &n);
        out->number = thrift_unzigzag(n);
        break;
    case THRIFT_DOUBLE: is_valid = skip_bytes(c, 8); break;
    case THRIFT_UUID: is_valid = skip_bytes(c, 16); break;
    case THRIFT_BINARY:
        is_valid = read_varint(c, &n);
        out->from = c->at;
        is_valid = is_valid && skip_bytes(c, n);
        break;
    case THRIFT_LIST:
    case THRIFT_SET:
    case THRIFT_MAP:
    case THRIFT_STRUCT: is_valid = skip_container(c, type); break;
    default: return false;
    }
    out->to = c->at;
    return is_valid;
}

bool sdb__thrift_read(const uint8_t **at, const uint8_t *end, struct thrift_field *fields,
                      unsigned count)
{
    struct cursor c = {*at, end, 0};
    bool is_valid;

    memset(fields, 0, count * sizeof *fields);
    is_valid = read_fields(&c, fields, count);
    *at = c.at;
    return is_valid;
}

bool sdb__thrift_open(const struct thrift_field *field, struct thrift_field *fields, unsigned count)
{
    const uint8_t *at = field->from;

    if (field->type == THRIFT_STRUCT) return sdb__thrift_read(&at, field->to, fields, count);
    memset(fields, 0, count * sizeof *fields);
    return false;
}

bool sdb__thrift_open_list(const struct thrift_field *field, struct thrift_list *out)
{
    struct cursor c = {field->from, field->to, 0};
    unsigned type;
    uint64_t count;

    if (field->type != THRIFT_LIST || !read_list_header(&c, &type, &count)) return false;
    *out = (struct thrift_list){c.at, c.end, (size_t)count};
    return type == THRIFT_STRUCT || !count;
}

/* ---- writing ------------------------------------------------------------------------------ */

void sdb__thrift_put_raw(struct thrift_writer *w, const void *data, size_t size)
{
    if (w->status == SDB_OK) w->status = sdb__buffer_append(w->allocator, &w->bytes, data, size);
}

static void put_byte(struct thrift_writer *w, uint64_t byte)
{
    sdb__thrift_put_raw(w, &(uint8_t){(uint8_t)byte}, 1);
}

static void put_varint(struct thrift_writer *w, uint64_t n)
{
    uint8_t bytes[VARINT_MAX];

    sdb__thrift_put_raw(w, bytes, sdb__varint_put(bytes, n));
}

static void put_header(struct thrift_writer *w, unsigned id, enum thrift_type type)
{
    const unsigned step = id - w->last_ids[w->depth];

    if (!id) return;
    put_byte(w, step <= 15 ? step << 4 | type : type);
    if (step > 15) put_varint(w, thrift_zigzag(id));
    w->last_ids[w->depth] = (uint8_t)id;
}

void sdb__thrift_put_int(struct thrift_writer *w, unsigned id, enum thrift_type type, int64_t n)
{
    put_header(w, id, type);
    if (type == THRIFT_BYTE)
        put_byte(w, (uint64_t)n);
    else
        put_varint(w, thrift_zigzag(n));
}

void sdb__thrift_put_bool(struct thrift_writer *w, unsigned id, bool value)
{
    put_header(w, id, value ? THRIFT_TRUE : THRIFT_FALSE);
}

void sdb__thrift_put_binary(struct thrift_writer *w, unsigned id, const void *data, size_t size)
{
    put_header(w, id, THRIFT_BINARY);
    put_varint(w, size);
    sdb__thrift_put_raw(w, data, size);
}

void sdb__thrift_put_list(struct thrift_writer *w, unsigned id, enum thrift_type type, size_t count)
{
    put_header(w, id, THRIFT_LIST);
    put_byte(w, (count < LONG_LIST ? count : LONG_LIST) << 4 | type);
    if (count >= LONG_LIST) put_varint(w, count);
}

void sdb__thrift_begin(struct thrift_writer *w, unsigned id)
{
    put_header(w, id, THRIFT_STRUCT);
    w->last_ids[++w->depth] = 0;
}

void sdb__thrift_end(struct thrift_writer *w)
{
    put_byte(w, THRIFT_STOP);
    w->depth--;
}
