/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jsonb.h: SQLite's binary JSON (sqlite.org/jsonb.html), on which all JSON functions work.
 *
 * An element is a header and a body. The header's low four bits are the kind. The high four are the
 * size of the body or, from 12 on, say that 1, 2, 4 or 8 bytes with that size follow. A body is the
 * text of a number or string, or the elements of an array or object.
 *
 * A blob may hold anything, so each function validates what it reads, and fails with "malformed
 * JSON". *Canonical* JSONB is what the parser writes: shortest headers, and no JSON5 or raw text.
 */
#ifndef SDB_SQL_JSONB_H
#define SDB_SQL_JSONB_H

#include "sql-lite-frontend/expr/function.h"

enum jsonb_kind {
    JSONB_NULL, JSONB_TRUE, JSONB_FALSE, JSONB_INT, JSONB_INT5, JSONB_FLOAT, JSONB_FLOAT5,
    JSONB_TEXT, JSONB_TEXT_ESCAPED, JSONB_TEXT5, JSONB_TEXT_RAW, JSONB_ARRAY, JSONB_OBJECT
};
enum { JSONB_HEADER_MAX = 5 }; /* of a body below 4 GiB */

struct jsonb {
    const uint8_t *from, *body, *end;
    enum jsonb_kind kind;
};

static inline size_t jsonb_size(const struct jsonb *e) { return (size_t)(e->end - e->from); }
static inline size_t jsonb_body_size(const struct jsonb *e) { return (size_t)(e->end - e->body); }
static inline bool jsonb_is_nested(const struct jsonb *e) { return e->kind >= JSONB_ARRAY; }

/* Reads the header at `at`. False: it is invalid, or the element would pass `end`. */
static inline bool jsonb_read(const uint8_t *at, const uint8_t *end, struct jsonb *out)
{
    uint64_t size;

    if (at >= end) return false;
    out->from = at;
    out->kind = (enum jsonb_kind)(*at & 15);
    size = *at++ >> 4;
    if (size >= 12) {
        unsigned more = 1U << (size - 12);

        if ((size_t)(end - at) < more || out->kind <= JSONB_FALSE) return false;
        for (size = 0; more; more--) size = size << 8 | *at++;
    }
    if (size > (uint64_t)(end - at)) return false;
    out->body = at;
    out->end = at + size;
    return out->kind <= JSONB_OBJECT;
}

/* Whether the first header spans exactly these bytes. */
static inline bool jsonb_read_whole(const uint8_t *data, size_t size, struct jsonb *out)
{
    return size && jsonb_read(data, data + size, out) && out->end == data + size;
}

/* Writes the shortest header, and returns its size. */
static inline unsigned jsonb_put_header(uint8_t *to, enum jsonb_kind kind, size_t size)
{
    const unsigned more = size < 12 ? 0 : size < 256 ? 1 : size < 65536 ? 2 : 4;

    *to = (uint8_t)((unsigned)kind | (more == 4 ? 14 : more ? 11 + more : size) << 4);
    for (unsigned i = more; i; i--, size >>= 8) to[i] = (uint8_t)size;
    return more + 1;
}

sdb_status sdb__json_malformed(void); /* SDB_INVALID */
#ifdef __clang_analyzer__ /* which cannot see the result */
#define sdb__json_malformed() (sdb__json_malformed(), SDB_INVALID)
#endif

/* Iterates over an array or object. Start with jsonb_members_of. */
struct jsonb_members {
    struct jsonb key, value; /* an array has no keys */
    const uint8_t *at, *end;
    bool is_object;
};

static inline struct jsonb_members jsonb_members_of(const struct jsonb *e)
{
    return (struct jsonb_members){.at = e->body, .end = e->end,
                                  .is_object = e->kind == JSONB_OBJECT};
}

/* SDB_END after the last member. */
static inline sdb_status jsonb_next(struct jsonb_members *m)
{
    if (m->at == m->end) return SDB_END;
    if (m->is_object) {
        if (!jsonb_read(m->at, m->end, &m->key) || m->key.kind < JSONB_TEXT ||
            jsonb_is_nested(&m->key))
            return sdb__json_malformed();
        m->at = m->key.end;
    }
    if (!jsonb_read(m->at, m->end, &m->value)) return sdb__json_malformed();
    m->at = m->value.end;
    return SDB_OK;
}

/* ---- jsonb.c: reading ----------------------------------------------------------------------- */

/* Appends an element as JSON text. `depth` levels of DEPTH_JSON count as used. */
SDB_MUST_USE sdb_status sdb__jsonb_render(const struct call *call, const struct jsonb *e, int depth,
                                          struct grown *out);
/* The same as an SQL value with the JSON subtype. */
SDB_MUST_USE sdb_status sdb__jsonb_to_text(const struct call *call, const struct jsonb *e,
                                           int depth, struct value *out);
/* The characters of a string. They may lie in the element. */
SDB_MUST_USE sdb_status sdb__jsonb_string(const struct call *call, const struct jsonb *e,
                                          struct value *out);
/* An element as an SQL value that does not point into it. Arrays and objects become JSON text. */
SDB_MUST_USE sdb_status sdb__jsonb_value(const struct call *call, const struct jsonb *e,
                                         struct value *out);
/* The result of json_type(). */
SDB_MUST_USE sdb_status sdb__jsonb_type(const struct call *call, const struct jsonb *e,
                                        struct value *out);
/* Whether all of an element is valid and canonical. */
bool sdb__jsonb_is_canonical(const struct jsonb *e, int depth);

/* ---- jsonb_write.c -------------------------------------------------------------------------- */

/* The most bytes that sdb__jsonb_parse writes for a text. */
static inline size_t jsonb_parsed_max(size_t text_size) { return 2 * text_size + 16; }
/* Converts RFC 8259 text to canonical JSONB, and returns its size; 0 if the text is invalid. */
size_t sdb__jsonb_parse(const uint8_t *text, size_t size, uint8_t *to);
/* Parses JSON or JSON5 into the call's arena. The text ends at its first NUL. */
SDB_MUST_USE sdb_status sdb__jsonb_of_text(const struct call *call, struct value text,
                                           struct jsonb *out);

/* Replaces `removed` bytes at `at` with others, which lie elsewhere. */
SDB_MUST_USE sdb_status sdb__jsonb_replace(const struct call *call, struct grown *g, size_t at,
                                           size_t removed, const void *data, size_t size);
/* Makes the bytes from `at` on the body of an element. */
SDB_MUST_USE sdb_status sdb__jsonb_wrap(const struct call *call, struct grown *g, size_t at,
                                        enum jsonb_kind kind);
/* These append canonical JSONB: of an element, of characters as a string, and of an SQL value. */
SDB_MUST_USE sdb_status sdb__jsonb_append(const struct call *call, struct grown *g,
                                          const struct jsonb *e);
SDB_MUST_USE sdb_status sdb__jsonb_append_string(const struct call *call, struct grown *g,
                                                 const void *data, size_t size);
SDB_MUST_USE sdb_status sdb__jsonb_append_value(const struct call *call, struct grown *g,
                                                const struct value *v);
/* Appends an SQL value as JSON text. */
SDB_MUST_USE sdb_status sdb__json_append_value(const struct call *call, struct grown *g,
                                               const struct value *v);

/* Appends `target` with the merge patch `changes` applied (jsonb_patch.c). */
SDB_MUST_USE sdb_status sdb__jsonb_patch(const struct call *call, struct grown *g,
                                         const struct jsonb *target, const struct jsonb *changes);

static inline struct value json_text_of(const struct grown *g)
{
    struct value v = value_text(g->data, g->size);

    v.subtype = SUBTYPE_JSON;
    return v;
}

#endif
