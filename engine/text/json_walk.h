/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_walk.h: the steps of the scanner in json.c, for code that visits a document in one pass.
 *
 * Each step validates what it passes, by RFC 8259. It returns the position after that, or NULL if
 * the text is malformed. The usual tokens are read inline, 16 bytes at a time. No byte at or after
 * `end` is read.
 *
 *     struct json_items items = json_items_at(at);
 *
 *     while (json_advance(&at, end, &items, &notes)) at = json_value_end(at, end, 1, &notes);
 */
#ifndef SDB_ENGINE_TEXT_JSON_WALK_H
#define SDB_ENGINE_TEXT_JSON_WALK_H

#include "engine/base/inline.h"
#include "engine/base/lanes.h"
#include "engine/text/json.h"

/* What the steps have met. Zero it. */
struct json_notes {
    const uint8_t *fault; /* after a failure: where the scanner has stopped */
    uint64_t lines;       /* LF, CR LF and CR */
    bool has_blanks;      /* between tokens */
    bool has_lone_surrogate;
    bool is_escaped; /* the last string has a backslash */
};

/* The general forms of the inline steps. */
const uint8_t *sdb__json_blanks_end(const uint8_t *at, const uint8_t *end, struct json_notes *n);
const uint8_t *sdb__json_string_rest(const uint8_t *at, const uint8_t *end, struct json_notes *n);
const uint8_t *sdb__json_scalar_end(const uint8_t *at, const uint8_t *end, struct json_notes *n);
const uint8_t *sdb__json_nested_end(const uint8_t *at, const uint8_t *end, int depth,
                                    struct json_notes *n);

/* Copies a valid value without the blanks between its tokens. `to` may be value.from. */
size_t sdb__json_minify(struct json value, uint8_t *to);

static INLINE const uint8_t *json_fault(const uint8_t *at, struct json_notes *n)
{
    n->fault = at;
    return NULL;
}

/* Never fails. */
static INLINE const uint8_t *json_blanks_end(const uint8_t *at, const uint8_t *end,
                                             struct json_notes *n)
{
    if (!SELDOM(at == end || *at <= ' ')) return at;
    if (end - at < 2 || *at != ' ' || at[1] <= ' ') return sdb__json_blanks_end(at, end, n);
    n->has_blanks = true;
    return at + 1;
}

/* Marks the quotes, backslashes and control characters in 16 bytes. */
static INLINE unsigned json_string_stops(const uint8_t *at)
{
    const lanes v = lanes_at(at);

    /* Flipping that bit exchanges the quote and the space. */
    return lanes_bits((lanes)((lanes)(v ^ 2) <= ' ') | (lanes)(v == '\\'));
}

/* `at` is the opening quote. */
static INLINE const uint8_t *json_string_end(const uint8_t *at, const uint8_t *end,
                                             struct json_notes *n)
{
    n->is_escaped = false;
    for (at++; end - at >= (ptrdiff_t)sizeof(lanes); at += sizeof(lanes)) {
        const unsigned stops = json_string_stops(at);

        if (SELDOM(!stops)) continue;
        at += (unsigned)__builtin_ctz(stops);
        if (SELDOM(*at != '"')) break;
        return at + 1;
    }
    return sdb__json_string_rest(at, end, n);
}

/* A number, true, false or null. */
static INLINE const uint8_t *json_scalar_end(const uint8_t *at, const uint8_t *end,
                                             struct json_notes *n)
{
    if (end - at > (ptrdiff_t)sizeof(lanes)) {
        const unsigned digits = lanes_bits((lanes)((lanes)(lanes_at(at) - '0') <= 9));
        const unsigned sign = *at == '-';
        unsigned size = (unsigned)__builtin_ctz(~(digits | sign));

        if (size > sign && (at[sign] != '0' || size == sign + 1)) {
            if (at[size] == '.' && digits >> size & 2)
                size = (unsigned)__builtin_ctz(~(digits | ((2u << size) - 1)));
            if (size < sizeof(lanes) && at[size] != '.' && (at[size] | 0x20) != 'e')
                return at + size;
        }
    }
    return sdb__json_scalar_end(at, end, n);
}

static INLINE bool json_opens_items(uint8_t first) { return (first | 0x20) == '{'; }

/* `at` is before `end`, and inside `depth` arrays and objects. */
static INLINE const uint8_t *json_value_end(const uint8_t *at, const uint8_t *end, int depth,
                                            struct json_notes *n)
{
    if (*at == '"') return json_string_end(at, end, n);
    return json_opens_items(*at) ? sdb__json_nested_end(at, end, depth, n)
                                 : json_scalar_end(at, end, n);
}

/* A position in an array or object. */
struct json_items {
    bool is_object, has_begun;
    struct json key; /* with its quotes */
};

static INLINE struct json_items json_items_at(const uint8_t *bracket)
{
    return (struct json_items){.is_object = *bracket == '{'};
}

static INLINE bool json_stop(const uint8_t **at, const uint8_t *position)
{
    *at = position;
    return false;
}

/*
 * Moves *at from the opening bracket, or from the end of a value, to the next value. n->is_escaped
 * then describes the key. False: *at is after the closing bracket, or is NULL. It may already be.
 */
static INLINE bool json_advance(const uint8_t **at, const uint8_t *end, struct json_items *items,
                                struct json_notes *n)
{
    const uint8_t closer = items->is_object ? '}' : ']';
    const uint8_t *p = *at;

    if (SELDOM(!p)) return false;
    if (!items->has_begun) {
        items->has_begun = true;
        p = json_blanks_end(p + 1, end, n);
        if (p < end && *p == closer) return json_stop(at, p + 1);
    } else {
        if (SELDOM(p == end || *p != ',')) {
            p = json_blanks_end(p, end, n);
            if (p == end) return json_stop(at, json_fault(p, n));
            if (*p != ',') return json_stop(at, *p == closer ? p + 1 : json_fault(p + 1, n));
        }
        p = json_blanks_end(p + 1, end, n);
    }
    if (items->is_object) {
        if (SELDOM(p == end || *p != '"')) return json_stop(at, json_fault(p, n));
        items->key.from = p;
        items->key.to = p = json_string_end(p, end, n);
        if (SELDOM(!p)) return json_stop(at, NULL);
        if (SELDOM(p == end || *p != ':')) {
            p = sdb__json_blanks_end(p, end, n);
            if (p == end || *p != ':') return json_stop(at, json_fault(p + (p < end), n));
        }
        p = json_blanks_end(p + 1, end, n);
    }
    if (SELDOM(p == end)) return json_stop(at, json_fault(p, n));
    *at = p;
    return true;
}

/* Compares short texts, such as keys, without a call. */
static INLINE bool json_same_bytes(const void *first, const void *second, size_t size)
{
    const uint8_t *a = first, *b = second;

    if (size > 16) return memcmp(a, b, size) == 0;
    if (size >= 8)
        return get_u64(a) == get_u64(b) && get_u64(a + size - 8) == get_u64(b + size - 8);
    if (size >= 4)
        return get_u32(a) == get_u32(b) && get_u32(a + size - 4) == get_u32(b + size - 4);
    return !size || (a[0] == b[0] && a[size / 2] == b[size / 2] && a[size - 1] == b[size - 1]);
}

/* Whether the key that json_advance has just passed is this name. */
static INLINE bool json_key_equals(const struct json_items *items, const struct json_notes *n,
                                   const char *name, size_t size)
{
    if (SELDOM(n->is_escaped)) return sdb__json_is_key(items->key, name, size);
    return (size_t)(items->key.to - items->key.from) == size + 2 &&
           json_same_bytes(items->key.from + 1, name, size);
}

#endif
