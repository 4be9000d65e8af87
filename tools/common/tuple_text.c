/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tuple_text.c: parses and formats the notation of tuple keys.
 *
 *     tuple = "(" [field {"," field} [","]] ")"
 *     field = (null | NUMBER | STRING | 0xHEX) [asc | desc]
 *
 * Parsing what was formatted gives the same key. Both take linear time.
 */
#include "tools/common/tuple_text.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/c_locale.h"
#include "engine/text/json.h"
#include "engine/text/json_scan.h"
#include "tools/common/encode.h"

struct tuple_parser {
    const uint8_t *at, *end;
    struct bytebuf fields; /* an array of sdb_tuple_field */
    uint8_t *content;      /* free room for text and bytes: at least end - at */
};

static void skip_blanks(struct tuple_parser *p)
{
    while (p->at < p->end && ascii_is_space(*p->at)) p->at++;
}

/* Skips white space, and then `token`, in either letter case, if it is next. */
static bool take_token(struct tuple_parser *p, const char *token)
{
    const size_t size = strlen(token);

    skip_blanks(p);
    if ((size_t)(p->end - p->at) < size || ascii_ncasecmp((const char *)p->at, token, size) != 0)
        return false;
    p->at += size;
    return true;
}

static void keep_content(struct tuple_parser *p, sdb_tuple_type type, size_t size,
                         sdb_tuple_field *field)
{
    field->type = type;
    field->bytes = (sdb_slice){p->content, size};
    p->content += size;
}

/* The opening quote has been taken. */
static const char *parse_text(struct tuple_parser *p, sdb_tuple_field *field)
{
    const uint8_t *quote = p->at - 1;

    for (;;) {
        p->at = json_plain_end(p->at, p->end, false);
        if (json_take(&p->at, p->end, '"')) break;
        if (p->at == p->end) return "unterminated string";
        if (!json_take(&p->at, p->end, '\\') || json_take_escape(&p->at, p->end) < 0)
            return "a string must use JSON's escapes, such as \\n and \\u0000";
    }
    keep_content(p, SDB_TUPLE_TEXT, sdb__json_unescape((struct json){quote, p->at}, p->content),
                 field);
    return NULL;
}

static const char *parse_bytes(struct tuple_parser *p, sdb_tuple_field *field)
{
    const size_t size = hex_decode(p->at, (size_t)(p->end - p->at), p->content);

    p->at += 2 * size;
    keep_content(p, SDB_TUPLE_BYTES, size, field);
    return ascii_is_alnum(*p->at) ? "0x must be followed by two hex digits per byte" : NULL;
}

static const char *parse_number(struct tuple_parser *p, sdb_tuple_field *field)
{
    const char *start = (const char *)p->at;
    char *stop;

    if (!json_take_number(&p->at, p->end) || ascii_is_alnum(*p->at))
        return "expected a number, text in double quotes, 0x and hex digits, or null";
    errno = 0;
    field->integer = strtoll(start, &stop, 10);
    if (stop == (const char *)p->at) {
        field->type = SDB_TUPLE_INTEGER;
        return errno ? "an integer must fit in 64 bits" : NULL;
    }
    field->type = SDB_TUPLE_REAL;
    field->real = c_strtod(start, NULL);
    return NULL;
}

static const char *parse_field(struct tuple_parser *p)
{
    sdb_tuple_field field = {.type = SDB_TUPLE_NULL};
    const char *problem = NULL;

    if (take_token(p, "\""))
        problem = parse_text(p, &field);
    else if (take_token(p, "0x"))
        problem = parse_bytes(p, &field);
    else if (!take_token(p, "null"))
        problem = parse_number(p, &field);
    if (problem) return problem;
    if (!take_token(p, "asc")) field.descending = take_token(p, "desc");
    bytebuf_add(&p->fields, &field, sizeof field);
    return p->fields.failed == BYTEBUF_FULL ? "too many fields for a key of 65536 bytes" : NULL;
}

static const char *parse_fields(struct tuple_parser *p)
{
    if (!take_token(p, "(")) return "expected '('";
    while (!take_token(p, ")")) {
        const char *problem = parse_field(p);

        if (problem) return problem;
        if (!take_token(p, ",") && *p->at != ')') return "expected ',' or ')' after a field";
    }
    skip_blanks(p);
    return p->at == p->end ? NULL : "unexpected text after ')'";
}

static const char *append_key(struct bytebuf *out, const sdb_tuple_field *fields, size_t count)
{
    size_t size = 0;

    if (!bytebuf_reserve(out, SDB_KEY_MAX)) return NULL;
    if (sdb_tuple_encode(fields, count, out->data + out->size, SDB_KEY_MAX, &size) != SDB_OK)
        return sdb_errmsg();
    out->size += size;
    out->data[out->size] = '\0';
    return NULL;
}

const char *tuple_text_parse(struct bytebuf *out, const char *text, size_t size)
{
    uint8_t *content = malloc(size + 1);
    struct tuple_parser p = {.at = (const uint8_t *)text, .end = (const uint8_t *)text + size,
                             .fields = {.limit = SDB_KEY_MAX * sizeof(sdb_tuple_field)},
                             .content = content};
    const char *problem = content ? parse_fields(&p) : NULL;

    assert(text[size] == '\0' && p.at <= p.end);
    if (!content || p.fields.failed == BYTEBUF_NOMEM)
        out->failed = BYTEBUF_NOMEM;
    else if (!problem)
        problem = append_key(out, (const void *)p.fields.data,
                             p.fields.size / sizeof(sdb_tuple_field));
    bytebuf_done(&p.fields);
    free(content);
    return problem;
}

static void format_field(struct bytebuf *out, const sdb_tuple_field *field)
{
    switch (field->type) {
    case SDB_TUPLE_NULL: bytebuf_add_text(out, "null"); break;
    case SDB_TUPLE_INTEGER: bytebuf_add_format(out, "%lld", (long long)field->integer); break;
    case SDB_TUPLE_REAL: encode_real(out, field->real); break;
    case SDB_TUPLE_TEXT: encode_json(out, field->bytes.data, field->bytes.size); break;
    case SDB_TUPLE_BYTES:
        bytebuf_add_text(out, "0x");
        encode_hex(out, field->bytes.data, field->bytes.size);
        break;
    }
    if (field->descending) bytebuf_add_text(out, " desc");
}

bool tuple_text_format(struct bytebuf *out, sdb_slice key)
{
    sdb_tuple_field *fields;
    size_t count = 0;

    if (sdb_tuple_decode(key, NULL, NULL, 0, &count) != SDB_OK) return false;
    fields = malloc(count * sizeof *fields + key.size + 1); /* their content follows them */
    if (fields && sdb_tuple_decode(key, fields + count, fields, count, &count) == SDB_OK) {
        bytebuf_add_byte(out, '(');
        for (size_t i = 0; i < count; i++) {
            if (i) bytebuf_add_text(out, ", ");
            format_field(out, &fields[i]);
        }
        bytebuf_add_byte(out, ')');
    } else {
        assert(!fields);
        out->failed = BYTEBUF_NOMEM;
    }
    free(fields);
    return true;
}
