/* SPDX-License-Identifier: Apache-2.0 */
/* doc_print.c: encoded values to Extended JSON text. */
#include "index/document/value/doc_json.h"

#include <math.h>

#include "engine/base/ascii.h"
#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "engine/text/json.h"
#include "engine/text/json_scan.h"
#include "index/document/value/doc_extended.h"
#include "index/document/value/doc_number.h"

static inline void put(struct doc_builder *b, const char *text)
{
    doc_append(b, text, strlen(text));
}

/* DEL and the C1 controls are escaped too, because terminals act on them. */
static void print_escaped(struct doc_builder *b, const uint8_t *at, const uint8_t *end)
{
    for (char escape[6]; at < end; at++) {
        const unsigned size = *at < ' ' || *at == '"' || *at == '\\' ? sdb__json_escape(*at, escape)
                                                                     : 0;

        if (size) {
            doc_append(b, escape, size);
        } else if (*at == 0x7f || (*at == 0xc2 && end - at > 1 && at[1] < 0xa0)) {
            at += *at == 0xc2;
            doc_append(b, escape, json_escape_code(*at, escape));
        } else {
            doc_append_byte(b, *at);
        }
    }
}

/* Is any byte a quote, a backslash, a control character or outside ASCII? */
static inline bool has_special(uint64_t word)
{
    const uint64_t ones = 0x0101010101010101;

    return (word | (word + ones) | (word - ones * ' ') | ((word ^ ones * '"') - ones) |
            ((word ^ ones * '\\') - ones)) & ones * 0x80;
}

/* Copies text in overlapping words. Returns false if it may need escapes. */
static INLINE bool copy_plain(uint8_t *to, const uint8_t *from, size_t size)
{
    bool is_special = false;

    if (size >= 8) {
        for (size_t i = 0; i < size; i += 8) {
            const size_t at = i + 8 <= size ? i : size - 8;

            is_special |= has_special(get_u64(from + at));
            memcpy(to + at, from + at, 8);
        }
        return !is_special;
    }
    if (size >= 4) {
        memcpy(to, from, 4);
        memcpy(to + size - 4, from + size - 4, 4);
        return !has_special((uint64_t)get_u32(from) << 32 | get_u32(from + size - 4));
    }
    if (!size) return true;
    to[0] = from[0];
    to[size / 2] = from[size / 2];
    to[size - 1] = from[size - 1];
    return !has_special(0x2020202020000000 | (uint64_t)from[0] << 16 |
                        (uint64_t)from[size / 2] << 8 | from[size - 1]);
}

static INLINE void print_text(struct doc_builder *b, sdb_slice text)
{
    uint8_t *to = doc_extend(b, text.size + 2);

    if (!to) return;
    to[0] = to[text.size + 1] = '"';
    if (copy_plain(to + 1, text.data, text.size)) return;
    b->size -= text.size + 1;
    print_escaped(b, text.data, (const uint8_t *)text.data + text.size);
    put(b, "\"");
}

static void print_string(struct doc_builder *b, sdb_slice text) { print_text(b, text); }

static void print_digits(struct doc_builder *b, doc_ref v)
{
    char *to = (char *)doc_extend(b, DOC_NUMBER_TEXT);
    size_t size, end;

    if (!to) return;
    size = end = sdb__number_text(v, to);
    b->size -= DOC_NUMBER_TEXT - size;
    if (*v != TAG_DOUBLE) return;
    while (end && ascii_is_digit(to[end - 1])) end--;
    if (end == (*to == '-')) put(b, ".0");
}

static void print_number(struct doc_builder *b, doc_ref v, enum doc_syntax syntax)
{
    const bool is_wrapped = syntax == DOC_JSON_CANONICAL || *v == TAG_DECIMAL ||
                            (*v == TAG_DOUBLE && !isfinite(sdb__doc_double(v))) ||
                            (syntax == DOC_JSON_EXACT && *v == TAG_LONG &&
                             doc_integer(v) >= INT32_MIN && doc_integer(v) <= INT32_MAX);

    if (is_wrapped)
        put(b, *v == TAG_DECIMAL  ? "{\"$numberDecimal\":\""
               : *v == TAG_DOUBLE ? "{\"$numberDouble\":\""
               : doc_type(v) == DOC_INT ? "{\"$numberInt\":\"" : "{\"$numberLong\":\"");
    print_digits(b, v);
    if (is_wrapped) put(b, "\"}");
}

static void print_date(struct doc_builder *b, doc_ref v, enum doc_syntax syntax)
{
    const int64_t ms = doc_integer(v), year_10000_ms = 253402300800000;
    char text[DOC_DATE_TEXT];

    put(b, "{\"$date\":");
    if (syntax == DOC_JSON_CANONICAL || ms < 0 || ms >= year_10000_ms)
        print_number(b, v, DOC_JSON_CANONICAL);
    else
        print_string(b, (sdb_slice){text, sdb__doc_date_text(ms, true, text)});
    put(b, "}");
}

static void print_wrapper(struct doc_builder *b, doc_ref v)
{
    const sdb_slice payload = doc_payload(v);
    sdb_slice pattern, options;
    struct doc_number n;

    switch (doc_type(v)) {
    case DOC_OID:
        put(b, "{\"$oid\":\"");
        sdb__doc_append_hex(b, payload);
        put(b, "\"}");
        break;
    case DOC_BINARY:
        put(b, "{\"$binary\":{\"base64\":\"");
        sdb__doc_append_base64(b, (sdb_slice){(const char *)payload.data + 1, payload.size - 1});
        put(b, "\",\"subType\":\"");
        sdb__doc_append_hex(b, (sdb_slice){payload.data, 1});
        put(b, "\"}}");
        break;
    case DOC_TIMESTAMP:
        put(b, "{\"$timestamp\":{\"t\":");
        print_digits(b, sdb__number_of_integer(&n, get_u32(v + 5)));
        put(b, ",\"i\":");
        print_digits(b, sdb__number_of_integer(&n, get_u32(v + 1)));
        put(b, "}}");
        break;
    case DOC_REGEX:
        doc_regex_parts(v, &pattern, &options);
        put(b, "{\"$regularExpression\":{\"pattern\":");
        print_string(b, pattern);
        put(b, ",\"options\":");
        print_string(b, options);
        put(b, "}}");
        break;
    default:
        put(b, doc_type(v) == DOC_CODE ? "{\"$code\":" : "{\"$symbol\":");
        print_string(b, payload);
        put(b, "}");
    }
}

static void print_container(struct doc_builder *b, doc_ref v, enum doc_syntax syntax)
{
    struct doc_iter it = doc_iterate(v);

    doc_append_byte(b, it.has_names ? '{' : '[');
    while (doc_next(&it) && b->status == SDB_OK) {
        if (it.has_names) {
            print_text(b, it.name);
            put(b, ":");
        }
        if (*it.value < TAG_SMALL_INT) print_text(b, doc_payload(it.value));
        else sdb__doc_print(b, it.value, syntax);
        if (it.at != it.end) put(b, ",");
    }
    doc_append_byte(b, it.has_names ? '}' : ']');
}

void sdb__doc_print(struct doc_builder *b, doc_ref v, enum doc_syntax syntax)
{
    switch (doc_type(v)) {
    case DOC_STRING: print_string(b, doc_payload(v)); break;
    case DOC_OBJECT: case DOC_ARRAY: print_container(b, v, syntax); break;
    case DOC_INT: case DOC_LONG: case DOC_DOUBLE: case DOC_DECIMAL:
        print_number(b, v, syntax);
        break;
    case DOC_DATE: print_date(b, v, syntax); break;
    case DOC_BOOL: put(b, *v == TAG_TRUE ? "true" : "false"); break;
    case DOC_MISSING: case DOC_NULL: put(b, "null"); break;
    case DOC_UNDEFINED: put(b, "{\"$undefined\":true}"); break;
    case DOC_MIN_KEY: put(b, "{\"$minKey\":1}"); break;
    case DOC_MAX_KEY: put(b, "{\"$maxKey\":1}"); break;
    default: print_wrapper(b, v);
    }
}

const char *sdb__doc_excerpt(doc_ref v, char to[DOC_EXCERPT_SIZE])
{
    enum { ROOM = 4096, SHOWN = DOC_EXCERPT_SIZE - 4 };
    uint8_t text[ROOM];
    struct doc_builder b = {.data = text, .capacity = ROOM, .max_size = ROOM - 1};
    size_t size;

    sdb__status_aside_begin();
    sdb__doc_print(&b, v, DOC_JSON_RELAXED);
    sdb__status_aside_end();
    size = b.size < SHOWN ? b.size : SHOWN;
    while (size && size < b.size && (text[size] & 0xc0) == 0x80) size--;
    memcpy(to, text, size);
    memcpy(to + size, size < b.size || b.status != SDB_OK ? "..." : "\0\0\0", 4);
    return to;
}
