/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jsonb.c
 *
 * Functions of JSON work on its text (json.h): a blob is read into text, and written of it.
 * Not here: changing a blob where it lies.
 */
#include "sql-lite-frontend/func/jsonb.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/func/json5.h"

enum {
    B_NULL,
    B_TRUE,
    B_FALSE,
    B_INT,
    B_INT5,
    B_FLOAT,
    B_FLOAT5,
    B_TEXT,
    B_TEXTJ,
    B_TEXT5,
    B_TEXTRAW,
    B_ARRAY,
    B_OBJECT,
    KINDS
};

struct element {
    unsigned kind;
    const uint8_t *body, *end;
};

/* The value at `at`, which ends by `end`. */
static bool read_head(const uint8_t *at, const uint8_t *end, struct element *out)
{
    const uint8_t *from = at;
    uint64_t size;
    unsigned more;

    if (at >= end) return false;
    size = *at >> 4;
    out->kind = *at++ & 15;
    more = size < 12 ? 0 : 1u << (size - 12);
    if ((size_t)(end - at) < more) return false;
    if (more) size = 0;
    for (; more; more--) size = size << 8 | *at++;
    if (size > (uint64_t)(end - at)) return false;
    out->body = at;
    out->end = at + size;
    return out->kind < KINDS && (out->kind > B_FALSE || out->body == from + 1);
}

bool sdb__jsonb_looks_like(const void *data, size_t size)
{
    const uint8_t *at = data;
    struct element e;

    return size && read_head(at, at + size, &e) && e.end == at + size;
}

/* ---- reading ------------------------------------------------------------------------------ */

/* A number or a string, which are checked: whoever made the blob may have been wrong. */
static sdb_status read_scalar(const struct call *call, const struct element *e, struct grown *out)
{
    size_t size = (size_t)(e->end - e->body), from = out->size, wrong = JSON5_GOOD;
    bool is_text = e->kind >= B_TEXT;
    struct grown quoted = {0};
    struct json piece;
    uint8_t first;

    if (e->kind == B_TEXTRAW) return sdb__json_string(call, out, e->body, size);
    if (is_text) TRY(sdb__grown_add(call, &quoted, "\"", 1));
    TRY(sdb__grown_add(call, &quoted, e->body, size));
    if (is_text) TRY(sdb__grown_add(call, &quoted, "\"", 1));
    if (e->kind == B_INT5 || e->kind == B_FLOAT5 || e->kind == B_TEXT5)
        TRY(sdb__json5_read(call, quoted.data, quoted.size, out, &wrong));
    else
        TRY(sdb__grown_add(call, out, quoted.data, quoted.size));
    if (wrong != JSON5_GOOD || out->size == from ||
        !sdb__json_whole(out->data + from, out->size - from, &piece))
        return SDB_CORRUPT;
    first = out->data[from];
    return (is_text ? first == '"' : first == '-' || (first >= '0' && first <= '9')) ? SDB_OK
                                                                                     : SDB_CORRUPT;
}

static sdb_status read_element(const struct call *call, const struct element *e, int depth,
                               struct grown *out)
{
    static const char *const words[] = {"null", "true", "false"};
    const uint8_t *at = e->body;
    bool object = e->kind == B_OBJECT;
    struct element part;

    if (e->kind <= B_FALSE)
        return sdb__grown_add(call, out, words[e->kind], strlen(words[e->kind]));
    if (e->kind < B_ARRAY) return read_scalar(call, e, out);
    if (depth >= DEPTH_JSON) return SDB_CORRUPT;
    TRY(sdb__grown_add(call, out, object ? "{" : "[", 1));
    for (unsigned i = 0; at < e->end; i++, at = part.end) {
        bool name = object && i % 2 == 0;

        if (!read_head(at, e->end, &part)) return SDB_CORRUPT;
        if (name && (part.kind < B_TEXT || part.kind > B_TEXTRAW)) return SDB_CORRUPT;
        if (name && part.end == e->end) return SDB_CORRUPT; /* it has no value */
        if (i) TRY(sdb__grown_add(call, out, object && !name ? ":" : ",", 1));
        TRY(read_element(call, &part, depth + 1, out));
    }
    return sdb__grown_add(call, out, object ? "}" : "]", 1);
}

sdb_status sdb__jsonb_read(const struct call *call, const void *data, size_t size,
                           struct grown *out)
{
    struct element e;

    if (!size || !read_head(data, (const uint8_t *)data + size, &e) ||
        e.end != (const uint8_t *)data + size)
        return SDB_CORRUPT;
    return read_element(call, &e, 0, out);
}

/* ---- writing ------------------------------------------------------------------------------ */

/* Puts the head before a body, which is all that was written behind `from`. */
static sdb_status put_head(const struct call *call, struct grown *g, size_t from, unsigned kind)
{
    static const uint8_t room[8] = {0};
    size_t size = g->size - from, more = size < 12 ? 0 : size < 256 ? 1 : size < 65536 ? 2 : 4;
    uint8_t *head;

    TRY(sdb__grown_add(call, g, room, more + 1));
    head = g->data + from;
    memmove(head + more + 1, head, size);
    *head = (uint8_t)(kind | (more ? (more == 4 ? 14 : 11 + more) : size) << 4);
    for (size_t i = more; i; i--, size >>= 8) head[i] = (uint8_t)size;
    return SDB_OK;
}

static sdb_status write_scalar(const struct call *call, struct grown *g, struct json piece)
{
    unsigned kind = B_INT;
    size_t from = g->size;

    switch (*piece.from) {
    case 'n': return put_head(call, g, from, B_NULL);
    case 't': return put_head(call, g, from, B_TRUE);
    case 'f': return put_head(call, g, from, B_FALSE);
    case '"':
        piece.from++;
        piece.to--;
        kind = memchr(piece.from, '\\', (size_t)(piece.to - piece.from)) ? B_TEXTJ : B_TEXT;
        break;
    default:
        if (*sdb__json_type(piece) == 'r') kind = B_FLOAT;
    }
    TRY(sdb__grown_add(call, g, piece.from, (size_t)(piece.to - piece.from)));
    return put_head(call, g, from, kind);
}

/* The value at *at, which goes behind it, and blanks, commas and colons behind that. */
static sdb_status write_value(const struct call *call, struct grown *g, const uint8_t **at,
                              const uint8_t *end)
{
    size_t from = g->size;
    bool object = **at == '{';
    struct json piece;

    if (!object && **at != '[') {
        (void)sdb__json_read(at, end, &piece);
        return write_scalar(call, g, piece);
    }
    for (++*at;;) {
        while (**at <= ' ' || **at == ',' || **at == ':') ++*at;
        if (**at == ']' || **at == '}') break;
        TRY(write_value(call, g, at, end));
    }
    ++*at;
    return put_head(call, g, from, object ? B_OBJECT : B_ARRAY);
}

sdb_status sdb__jsonb_write(const struct call *call, struct json piece, struct value *out)
{
    struct grown g = {0};

    TRY(write_value(call, &g, &piece.from, piece.to));
    *out = value_blob(g.data, g.size);
    return SDB_OK;
}
