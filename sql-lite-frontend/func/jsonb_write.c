/* SPDX-License-Identifier: Apache-2.0 */
/* jsonb_write.c: making JSONB of text and of SQL values. */
#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "engine/text/json_scan.h"
#include "sql-lite-frontend/func/json5.h"
#include "sql-lite-frontend/func/jsonb.h"

/* ---- parsing -------------------------------------------------------------------------------- */

/*
 * The parse functions return the position after what they have read, or NULL if it is invalid.
 * They write at most two bytes for each that they read, and may write 16 more in passing.
 */
struct json_parser {
    const uint8_t *end;
    uint8_t *to;
};

static INLINE const uint8_t *skip_space(const uint8_t *at, const uint8_t *end)
{
    while (at < end && *at <= ' ' && (*at == ' ' || *at == '\n' || *at == '\t' || *at == '\r'))
        at++;
    return at;
}

static INLINE void put_scalar(struct json_parser *p, enum jsonb_kind kind, const uint8_t *from,
                              const uint8_t *to)
{
    const size_t size = (size_t)(to - from);
    uint8_t *body = p->to + jsonb_put_header(p->to, kind, size);

    if (size <= 16 && p->end - from >= 16)
        memcpy(body, from, 16);
    else
        memcpy(body, from, size);
    p->to = body + size;
}

static INLINE const uint8_t *parse_string(struct json_parser *p, const uint8_t *quote)
{
    enum jsonb_kind kind = JSONB_TEXT;
    const uint8_t *at = quote + 1;

    while ((at = json_plain_end(at, p->end, false)) == p->end || *at != '"') {
        if (!json_take(&at, p->end, '\\') || json_take_escape(&at, p->end) < 0) return NULL;
        kind = JSONB_TEXT_ESCAPED;
    }
    put_scalar(p, kind, quote + 1, at);
    return at + 1;
}

static INLINE const uint8_t *parse_number(struct json_parser *p, const uint8_t *from)
{
    const uint8_t *at = from, *digits_end;

    (void)json_take(&at, p->end, '-');
    if (!json_take(&at, p->end, '0') && !json_take_digits(&at, p->end)) return NULL;
    digits_end = at;
    if (at < p->end && (*at == '.' || (*at | 0x20) == 'e')) {
        at = from;
        if (!json_take_number(&at, p->end)) return NULL;
    }
    put_scalar(p, at == digits_end ? JSONB_INT : JSONB_FLOAT, from, at);
    return at;
}

static const uint8_t *parse_word(struct json_parser *p, const uint8_t *at)
{
    const enum jsonb_kind kind = *at == 'n' ? JSONB_NULL : *at == 't' ? JSONB_TRUE : JSONB_FALSE;

    *p->to++ = (uint8_t)kind;
    return json_take_word(&at, p->end, *at == 'n' ? "null" : *at == 't' ? "true" : "false") ? at
                                                                                            : NULL;
}

static const uint8_t *parse_nested(struct json_parser *p, const uint8_t *at, int depth);

static INLINE const uint8_t *parse_element(struct json_parser *p, const uint8_t *at, int depth)
{
    if (at == p->end) return NULL;
    switch (*at) {
    case '"': return parse_string(p, at);
    case '{': case '[': return depth < DEPTH_JSON ? parse_nested(p, at, depth + 1) : NULL;
    case 't': case 'f': case 'n': return parse_word(p, at);
    default: return parse_number(p, at);
    }
}

static const uint8_t *parse_nested(struct json_parser *p, const uint8_t *at, int depth)
{
    enum { USUAL_HEADER = 2 };
    const bool is_object = *at == '{';
    const uint8_t *const end = p->end;
    uint8_t header[JSONB_HEADER_MAX], *const from = p->to;
    unsigned header_size;
    size_t size;

    if (!stack_admits_level(depth)) return NULL;
    p->to += USUAL_HEADER;
    at = skip_space(at + 1, end);
    for (bool has_more = at == end || *at != (is_object ? '}' : ']'); has_more;) {
        if (is_object) {
            at = at < end && *at == '"' ? parse_string(p, at) : NULL;
            if (at) at = skip_space(at, end);
            if (!at || !json_take(&at, end, ':')) return NULL;
            at = skip_space(at, end);
        }
        at = parse_element(p, at, depth);
        if (!at) return NULL;
        at = skip_space(at, end);
        has_more = json_take(&at, end, ',');
        at = skip_space(at, end);
    }
    if (!json_take(&at, end, is_object ? '}' : ']')) return NULL;
    size = (size_t)(p->to - from) - USUAL_HEADER;
    header_size = jsonb_put_header(header, is_object ? JSONB_OBJECT : JSONB_ARRAY, size);
    if (header_size != USUAL_HEADER) memmove(from + header_size, from + USUAL_HEADER, size);
    for (unsigned i = 0; i < header_size; i++) from[i] = header[i];
    p->to = from + header_size + size;
    return at;
}

size_t sdb__jsonb_parse(const uint8_t *text, size_t size, uint8_t *to)
{
    struct json_parser p = {size ? text + size : text, to};
    const uint8_t *at = size ? parse_element(&p, skip_space(text, p.end), 0) : NULL;

    return at && skip_space(at, p.end) == p.end ? (size_t)(p.to - to) : 0;
}

/* SDB_END: the text is not RFC 8259. */
static sdb_status parse_in_arena(const struct call *call, const uint8_t *text, size_t size,
                                 struct jsonb *out)
{
    uint8_t *memory = sdb__arena_alloc(call->arena, jsonb_parsed_max(size));

    if (!memory) return SDB_NOMEM;
    return jsonb_read_whole(memory, sdb__jsonb_parse(text, size, memory), out) ? SDB_OK : SDB_END;
}

sdb_status sdb__jsonb_of_text(const struct call *call, struct value text, struct jsonb *out)
{
    sdb_status status = parse_in_arena(call, text.data, text.size, out);
    struct grown strict = {0};
    size_t wrong;

    if (status != SDB_END) return status;
    *out = (struct jsonb){0};
    text = text_to_nul(text);
    TRY(sdb__json5_read(call, text.data, text.size, &strict, &wrong));
    if (wrong != JSON5_GOOD) return sdb__json_malformed();
    status = parse_in_arena(call, strict.data, strict.size, out);
    if (status != SDB_END) return status;
    return sdb__json_whole(strict.data, strict.size, &(struct json){0}) ? sdb__stack_fail()
                                                                        : sdb__json_malformed();
}

/* ---- building ------------------------------------------------------------------------------- */

/* The JSONB of a text can be the longer one, so the limit on values is left to the result. */
sdb_status sdb__jsonb_replace(const struct call *call, struct grown *g, size_t at, size_t removed,
                              const void *data, size_t size)
{
    const size_t total = g->size - removed + size, tail = g->size - at - removed;

    assert(at + removed <= g->size);
    if (total > g->capacity) TRY(sdb__grown_widen(call, g, total, SDB_VALUE_MAX));
    if (tail && size != removed) memmove(g->data + at + size, g->data + at + removed, tail);
    if (size) memcpy(g->data + at, data, size);
    g->size = total;
    return SDB_OK;
}

sdb_status sdb__jsonb_wrap(const struct call *call, struct grown *g, size_t at,
                           enum jsonb_kind kind)
{
    uint8_t header[JSONB_HEADER_MAX];

    return sdb__jsonb_replace(call, g, at, 0, header, jsonb_put_header(header, kind, g->size - at));
}

static sdb_status append_element(const struct call *call, struct grown *g, enum jsonb_kind kind,
                                 const void *body, size_t size)
{
    uint8_t header[JSONB_HEADER_MAX];

    TRY(sdb__grown_add(call, g, header, jsonb_put_header(header, kind, size)));
    return sdb__grown_add(call, g, body, size);
}

static sdb_status append_text(const struct call *call, struct grown *g, struct value json)
{
    struct jsonb parsed;

    TRY(sdb__jsonb_of_text(call, json, &parsed));
    return sdb__grown_add(call, g, parsed.from, jsonb_size(&parsed));
}

sdb_status sdb__jsonb_append(const struct call *call, struct grown *g, const struct jsonb *e)
{
    struct value text;

    if (sdb__jsonb_is_canonical(e, 0)) return sdb__grown_add(call, g, e->from, jsonb_size(e));
    TRY(sdb__jsonb_to_text(call, e, 0, &text));
    return append_text(call, g, text);
}

sdb_status sdb__jsonb_append_string(const struct call *call, struct grown *g, const void *data,
                                    size_t size)
{
    const uint8_t *text = data;
    struct grown quoted = {0};

    if (!size || json_plain_end(text, text + size, false) == text + size)
        return append_element(call, g, JSONB_TEXT, data, size);
    TRY(sdb__json_string(call, &quoted, data, size));
    return append_element(call, g, JSONB_TEXT_ESCAPED, quoted.data + 1, quoted.size - 2);
}

sdb_status sdb__json_string(const struct call *call, struct grown *g, const void *data, size_t size)
{
    const uint8_t *at = data, *const end = size ? at + size : at;
    char escape[6];

    TRY(sdb__grown_add(call, g, "\"", 1));
    while (at < end) {
        const uint8_t *plain_end = json_plain_end(at, end, false);

        TRY(sdb__grown_add(call, g, at, (size_t)(plain_end - at)));
        at = plain_end;
        if (at < end) TRY(sdb__grown_add(call, g, escape, sdb__json_escape(*at++, escape)));
    }
    return sdb__grown_add(call, g, "\"", 1);
}

/* ---- SQL values ----------------------------------------------------------------------------- */

static sdb_status append_blob(const struct call *call, struct grown *g, const struct value *v,
                              bool is_binary)
{
    struct jsonb e;
    sdb_status status = SDB_INVALID;

    if (jsonb_read_whole(v->data, v->size, &e))
        status = is_binary ? sdb__jsonb_append(call, g, &e) : sdb__jsonb_render(call, &e, 0, g);
    return status == SDB_INVALID ? FAIL(SDB_INVALID, "JSON cannot hold BLOB values") : status;
}

/* JSON has no infinity, so that is written as a number that reads as one. */
static sdb_status number_to_text(const struct call *call, const struct value *v, struct value *out)
{
    if (v->type != VALUE_REAL || v->r - v->r == 0) return sdb__value_to_text(call->arena, v, out);
    *out = v->r > 0 ? value_text("9.0e+999", 8) : value_text("-9.0e+999", 9);
    return SDB_OK;
}

sdb_status sdb__jsonb_append_value(const struct call *call, struct grown *g, const struct value *v)
{
    struct value text;

    if (v->type == VALUE_NULL) return append_element(call, g, JSONB_NULL, NULL, 0);
    if (v->type == VALUE_BLOB) return append_blob(call, g, v, true);
    if (v->type == VALUE_TEXT)
        return v->subtype == SUBTYPE_JSON ? append_text(call, g, *v)
                                          : sdb__jsonb_append_string(call, g, v->data, v->size);
    TRY(number_to_text(call, v, &text));
    return append_element(call, g, v->type == VALUE_INT ? JSONB_INT : JSONB_FLOAT, text.data,
                          text.size);
}

sdb_status sdb__json_append_value(const struct call *call, struct grown *g, const struct value *v)
{
    struct value text = *v;

    if (v->type == VALUE_NULL) return sdb__grown_add(call, g, "null", 4);
    if (v->type == VALUE_BLOB) return append_blob(call, g, v, false);
    if (v->type == VALUE_TEXT && v->subtype != SUBTYPE_JSON)
        return sdb__json_string(call, g, v->data, v->size);
    if (v->type != VALUE_TEXT) TRY(number_to_text(call, v, &text));
    return sdb__grown_add(call, g, text.data, text.size);
}
