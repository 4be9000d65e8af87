/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nested_canonical.c: see nested_canonical.h.
 *
 * Programs mostly write JSON as sdb__member_write does, so one pass replaces the conversion of each
 * member. The functions here return the position after a canonical value, and otherwise NULL.
 */
#include "sql-lite-frontend/types/nested_canonical.h"

#include "engine/base/ascii.h"
#include "engine/batch/vector.h"
#include "engine/text/json_walk.h"
#include "sql-lite-frontend/schema/standard_table.h"

static bool is_canonical_integer(const uint8_t *text, size_t size,
                                 const struct integer_range *range)
{
    int64_t n = 0;

    return sdb__vector_parse(VECTOR_DECIMAL, 0, text, size, &n) &&
           (!range || (n >= range->min && n <= range->max));
}

/* A number of JSON with a point and at most 15 digits is its own shortest form, unless padded. */
static bool is_canonical_real(const uint8_t *text, size_t size)
{
    enum { DIGITS_MAX = 15 };
    const uint8_t *const first = text + (*text == '-'), *const end = text + size, *point = NULL;

    if (end - first > DIGITS_MAX + 1) return false;
    for (const uint8_t *at = first; at < end; at++) {
        if (*at == '.') point = at;
        if (*at > '9') return false;
    }
    if (!point || (end[-1] == '0' && end - 2 != point)) return false;
    /* Below 0.0001 it gets an exponent, and zero loses its sign. */
    return *first != '0' || (end - first == 3 ? first == text || end[-1] != '0'
                                              : end - first < 6 || memcmp(first, "0.0000", 6) != 0);
}

/* Only the escapes of a quote, a backslash and five control characters are certain to stay. */
static bool has_canonical_escapes(const uint8_t *at, const uint8_t *end)
{
    for (; (at = memchr(at, '\\', (size_t)(end - at))) != NULL; at += 2)
        if (at[1] == 'u' || at[1] == '/') return false;
    return true;
}

static const uint8_t *canonical_items_end(const uint8_t *at, const uint8_t *end,
                                          struct strict type, struct json_notes *notes);

static const uint8_t *canonical_end(const uint8_t *at, const uint8_t *end,
                                    const struct nested_field *field, struct json_notes *notes)
{
    const uint8_t first = *at, *to;
    size_t size;

    if (json_opens_items(first))
        return field->type.type == (first == '[' ? STRICT_LIST : STRICT_STRUCT)
                   ? canonical_items_end(at, end, field->type, notes) : NULL;
    to = json_value_end(at, end, 0, notes);
    if (!to || first == 'n') return to;
    size = (size_t)(to - at);
    switch (field->type.type) {
    case STRICT_BOOLEAN: return first == 't' || first == 'f' ? to : NULL;
    case STRICT_INTEGER: return is_canonical_integer(at, size, field->range) ? to : NULL;
    case STRICT_REAL: return first != '"' && is_canonical_real(at, size) ? to : NULL;
    case STRICT_TEXT:
        return first == '"' && (!notes->is_escaped || has_canonical_escapes(at, to)) ? to : NULL;
    case STRICT_DATE:
        return first == '"' && sdb__vector_date_parse(at + 1, size - 2, &(int64_t){0}) ? to : NULL;
    default: return NULL;
    }
}

static const uint8_t *canonical_items_end(const uint8_t *at, const uint8_t *end,
                                          struct strict type, struct json_notes *notes)
{
    const struct nested_type *nested = sdb__nested_type(type);
    const struct nested_field *field = nested->fields, *const last = field + nested->count;
    struct json_items items = json_items_at(at);

    for (; json_advance(&at, end, &items, notes); field += items.is_object) {
        if (items.is_object && (field == last || notes->is_escaped ||
                                !json_key_equals(&items, notes, field->name, strlen(field->name))))
            return NULL;
        at = notes->has_blanks ? NULL : canonical_end(at, end, field, notes);
    }
    return items.is_object && field != last ? NULL : at;
}

bool sdb__json_is_canonical_member(struct json text, const struct nested_field *field)
{
    struct json_notes notes = {0};

    assert(text.from < text.to);
    return canonical_end(text.from, text.to, field, &notes) == text.to && !notes.has_blanks;
}
