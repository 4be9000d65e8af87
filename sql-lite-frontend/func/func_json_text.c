/* SPDX-License-Identifier: Apache-2.0 */
/* func_json_text.c: is it JSON, where is it not, and how does it read well? */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/func/json5.h"
#include "sql-lite-frontend/func/jsonb.h"

#define ARGS                                                                                       \
    const struct call *call, const struct value *const *args, unsigned count, struct value *out

/* What json_valid is asked for. */
enum { VALID_JSON = 1, VALID_JSON5 = 2, VALID_LIKE_BLOB = 4, VALID_BLOB = 8, VALID_ALL = 15 };

/* Where a text is no JSON5: a byte of it. */
static sdb_status find_wrong(const struct call *call, const struct value *text, size_t *out)
{
    size_t size = text->size ? strnlen((const char *)text->data, text->size) : 0;
    struct grown ignored = {0};

    return sdb__json5_read(call, text->data, size, &ignored, out);
}

static sdb_status f_valid(ARGS)
{
    int64_t wanted = count > 1 ? sdb__value_integer(args[1]) : VALID_JSON;
    struct grown ignored = {0};
    struct json piece;
    struct value text;
    size_t wrong = 0;

    if (wanted < 1 || wanted > VALID_ALL)
        return FAIL(SDB_INVALID, "FLAGS parameter to json_valid() must be between 1 and %d",
                    VALID_ALL);
    if (args[0]->type == VALUE_NULL) return SDB_OK;
    if (args[0]->type == VALUE_BLOB && sdb__jsonb_looks_like(args[0]->data, args[0]->size)) {
        bool good = wanted & VALID_LIKE_BLOB;

        if (!good && wanted & VALID_BLOB) {
            sdb_status status = sdb__jsonb_read(call, args[0]->data, args[0]->size, &ignored);

            if (status != SDB_OK && status != SDB_CORRUPT) return status;
            good = status == SDB_OK;
        }
        *out = value_int(good);
        return SDB_OK;
    }
    TRY(sdb__value_to_text(call->arena, args[0], &text));
    text = text_to_nul(text);
    if (wanted & VALID_JSON5) TRY(find_wrong(call, &text, &wrong));
    *out = value_int((wanted & VALID_JSON && sdb__json_whole(text.data, text.size, &piece)) ||
                     wrong == JSON5_GOOD);
    return SDB_OK;
}

/* The first character that is wrong, from 1 on; 0: none is. */
static sdb_status f_error_position(ARGS)
{
    struct grown ignored = {0};
    struct value text;
    int64_t place = 1;
    size_t wrong;

    (void)count;
    TRY(sdb__value_to_text(call->arena, args[0], &text));
    if (text.type == VALUE_NULL) return SDB_OK;
    if (args[0]->type == VALUE_BLOB) {
        sdb_status status = sdb__jsonb_read(call, args[0]->data, args[0]->size, &ignored);

        if (status == SDB_OK) *out = value_int(0);
        if (status != SDB_CORRUPT) return status;
    }
    TRY(find_wrong(call, &text, &wrong));
    for (size_t i = 0; i < wrong && wrong != JSON5_GOOD; i++)
        place += (text.data[i] & 0xc0) != 0x80;
    *out = value_int(wrong == JSON5_GOOD ? 0 : place);
    return SDB_OK;
}

/* ---- json_pretty -------------------------------------------------------------------------- */

struct layout {
    const struct call *call;
    const struct value *indent;
    struct grown text;
};

static sdb_status new_line(struct layout *l, int depth)
{
    TRY(sdb__grown_add(l->call, &l->text, "\n", 1));
    for (; depth > 0; depth--)
        TRY(sdb__grown_add(l->call, &l->text, l->indent->data, l->indent->size));
    return SDB_OK;
}

static sdb_status lay_out(struct layout *l, struct json piece, int depth)
{
    struct json_steps steps = {.of = piece};
    bool any = false;

    if (*piece.from != '{' && *piece.from != '[')
        return sdb__grown_add(l->call, &l->text, piece.from, (size_t)(piece.to - piece.from));
    TRY(sdb__grown_add(l->call, &l->text, piece.from, 1));
    for (; sdb__json_next(&steps); any = true) {
        if (any) TRY(sdb__grown_add(l->call, &l->text, ",", 1));
        TRY(new_line(l, depth + 1));
        if (steps.key.from) {
            TRY(sdb__grown_add(l->call, &l->text, steps.key.from,
                               (size_t)(steps.key.to - steps.key.from)));
            TRY(sdb__grown_add(l->call, &l->text, ": ", 2));
        }
        TRY(lay_out(l, steps.value, depth + 1));
    }
    if (any) TRY(new_line(l, depth));
    return sdb__grown_add(l->call, &l->text, piece.to - 1, 1);
}

static sdb_status f_pretty(ARGS)
{
    static const struct value four = {
        .data = (const uint8_t *)"    ", .size = 4, .type = VALUE_TEXT};
    struct layout l = {.call = call, .indent = &four};
    struct value indent;
    struct json piece;
    sdb_status status = sdb__json_argument(call, args, 1, &piece);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (count > 1 && args[1]->type != VALUE_NULL) {
        TRY(sdb__value_to_text(call->arena, args[1], &indent));
        indent = text_to_nul(indent);
        l.indent = &indent;
    }
    TRY(lay_out(&l, piece, 0));
    *out = value_text(l.text.data, l.text.size);
    return SDB_OK;
}

const struct function sdb__functions_json_text[] = {
    {.name = "json_error_position", 1, 1, PURE, f_error_position},
    {.name = "json_pretty", 1, 2, PURE, f_pretty},
    {.name = "json_valid", 1, 2, PURE, f_valid},
    {.name = NULL},
};
