/* SPDX-License-Identifier: Apache-2.0 */
/* func_json_text.c: is it JSON, where is it not, and how does it read well? */
#include <string.h>

#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/func/json5.h"
#include "sql-lite-frontend/func/json_document.h"

/* What json_valid is asked for. */
enum { VALID_JSON = 1, VALID_JSON5 = 2, VALID_LIKE_BLOB = 4, VALID_BLOB = 8, VALID_ALL = 15 };

/* Where a text is no JSON5: a byte of it. */
static sdb_status find_wrong(const struct call *call, const struct value *text, size_t *out)
{
    size_t size = text->size ? strnlen((const char *)text->data, text->size) : 0;
    struct grown ignored = {0};
    struct json piece;

    *out = JSON5_GOOD;
    if (sdb__json_whole(text->data, size, &piece)) return SDB_OK;
    return sdb__json5_read(call, text->data, size, &ignored, out);
}

static sdb_status check_blob(const struct call *call, const struct value *blob, bool *out_is_valid)
{
    struct grown ignored = {0};
    sdb_status status = SDB_INVALID;
    struct jsonb e;

    if (jsonb_read_whole(blob->data, blob->size, &e))
        status = sdb__jsonb_is_canonical(&e, 0) ? SDB_OK : sdb__jsonb_render(call, &e, 0, &ignored);
    *out_is_valid = status == SDB_OK;
    return status == SDB_INVALID ? SDB_OK : status;
}

static sdb_status f_valid(JSON_ARGS)
{
    int64_t wanted = count > 1 ? sdb__value_integer(args[1]) : VALID_JSON;
    struct jsonb blob;
    struct json piece;
    struct value text;
    size_t wrong = 0;

    if (wanted < 1 || wanted > VALID_ALL)
        return FAIL(SDB_INVALID, "FLAGS parameter to json_valid() must be between 1 and %d",
                    VALID_ALL);
    if (args[0]->type == VALUE_NULL) return SDB_OK;
    if (args[0]->type == VALUE_BLOB && jsonb_read_whole(args[0]->data, args[0]->size, &blob)) {
        bool good = wanted & VALID_LIKE_BLOB;

        if (!good && wanted & VALID_BLOB) TRY(check_blob(call, args[0], &good));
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
static sdb_status f_error_position(JSON_ARGS)
{
    bool is_valid_blob = false;
    struct value text;
    int64_t place = 1;
    size_t wrong;

    (void)count;
    TRY(sdb__value_to_text(call->arena, args[0], &text));
    if (text.type == VALUE_NULL) return SDB_OK;
    if (args[0]->type == VALUE_BLOB) TRY(check_blob(call, args[0], &is_valid_blob));
    wrong = JSON5_GOOD;
    if (!is_valid_blob) TRY(find_wrong(call, &text, &wrong));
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

static sdb_status lay_out(struct layout *l, const struct jsonb *e, int depth)
{
    struct jsonb_members members = jsonb_members_of(e);
    sdb_status status;

    if (!jsonb_is_nested(e) || e->body == e->end || depth == DEPTH_JSON)
        return sdb__jsonb_render(l->call, e, depth, &l->text);
    TRY(stack_check_level(depth));
    TRY(sdb__grown_add(l->call, &l->text, members.is_object ? "{" : "[", 1));
    while ((status = jsonb_next(&members)) == SDB_OK) {
        TRY(new_line(l, depth + 1));
        if (members.is_object) {
            TRY(sdb__jsonb_render(l->call, &members.key, depth, &l->text));
            TRY(sdb__grown_add(l->call, &l->text, ": ", 2));
        }
        TRY(lay_out(l, &members.value, depth + 1));
        if (members.at < members.end) TRY(sdb__grown_add(l->call, &l->text, ",", 1));
    }
    TRY(json_result(status));
    TRY(new_line(l, depth));
    return sdb__grown_add(l->call, &l->text, members.is_object ? "}" : "]", 1);
}

static sdb_status f_pretty(JSON_ARGS)
{
    static const struct value four = {
        .data = (const uint8_t *)"    ", .size = 4, .type = VALUE_TEXT};
    struct layout l = {.call = call, .indent = &four};
    struct value indent;
    struct jsonb document;
    sdb_status status = sdb__json_document(call, args[0], &document);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (count > 1 && args[1]->type != VALUE_NULL) {
        TRY(sdb__value_to_text(call->arena, args[1], &indent));
        indent = text_to_nul(indent);
        l.indent = &indent;
    }
    TRY(lay_out(&l, &document, 0));
    *out = value_text(l.text.data, l.text.size);
    return SDB_OK;
}

const struct function sdb__functions_json_text[] = {
    {.name = "json_error_position", 1, 1, PURE, f_error_position},
    {.name = "json_pretty", 1, 2, PURE, f_pretty},
    {.name = "json_valid", 1, 2, PURE, f_valid},
    {.name = NULL},
};
