/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_json.c: JSON text as a Cypher value, for parameters. engine/value does the parsing. */
#include "engine/sync/stack.h"
#include "sql-lite-frontend/models/cypher/value/cypher_value.h"

static sdb_status convert(struct cy_eval *e, struct json piece, unsigned depth, struct value *out);

static sdb_status convert_members(struct cy_eval *e, struct json piece, unsigned depth,
                                  struct value *out)
{
    const bool is_map = *piece.from == '{';
    struct json_steps steps = {.of = piece};
    struct cy_array array = {0};
    struct value item;

    if (depth >= CY_VALUE_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "a parameter may be nested at most %d levels deep",
                    CY_VALUE_DEPTH_MAX);
    TRY(stack_check((size_t)depth * STACK_PER_STEP, STACK_FOR_VALUES));
    while (sdb__json_next(&steps)) {
        if (is_map) {
            TRY(convert(e, steps.key, depth, &item));
            TRY(sdb__cy_array_add(e, &array, item));
        }
        TRY(convert(e, steps.value, depth + 1, &item));
        TRY(sdb__cy_array_add(e, &array, item));
    }
    return sdb__cy_pack(e, is_map ? CY_MAP : CY_LIST, array.items, array.count, out);
}

static sdb_status convert(struct cy_eval *e, struct json piece, unsigned depth, struct value *out)
{
    const size_t size = (size_t)(piece.to - piece.from);
    uint8_t *text;

    switch (*piece.from) {
    case '{':
    case '[': return convert_members(e, piece, depth, out);
    case 'n': *out = value_null(); return SDB_OK;
    case 't':
    case 'f': *out = cy_bool(*piece.from == 't'); return SDB_OK;
    case '"':
        TRY(sdb__cy_alloc(e, size, 1, &text));
        *out = value_text(text, sdb__json_unescape(piece, text));
        return SDB_OK;
    default: (void)sdb__numeral_read(piece.from, size, out); return SDB_OK;
    }
}

sdb_status sdb__cy_from_json(struct cy_eval *e, const char *text, size_t size, struct value *out)
{
    const uint8_t *start = (const uint8_t *)text, *at = start;
    struct json whole;

    if (sdb__json_whole(start, size, &whole)) return convert(e, whole, 0, out);
    (void)sdb__json_read(&at, start + size, &whole);
    return FAIL(SDB_INVALID, "malformed JSON at offset %zu of the parameter", (size_t)(at - start));
}
