/* SPDX-License-Identifier: Apache-2.0 */
/* func_json.c: the JSON functions that read a document (sqlite.org/json1.html). */
#include "engine/base/status.h"
#include "sql-lite-frontend/func/json_document.h"

static sdb_status f_subtype(JSON_ARGS)
{
    (void)call;
    (void)count;
    *out = value_int(value_subtype(args[0]));
    return SDB_OK;
}

/* The document, or the element at the path in a second argument. */
static sdb_status find_element(const struct call *call, const struct value *const *args,
                               unsigned count, struct jsonb *out)
{
    struct jsonb_place place;

    TRY(sdb__json_document(call, args[0], out));
    if (count < 2) return SDB_OK;
    TRY(sdb__jsonb_find(call, out, args[1], NULL, &place));
    *out = place.value;
    return SDB_OK;
}

static sdb_status as_json(const struct call *call, const struct jsonb *e, bool is_binary,
                          struct value *out)
{
    struct grown g = {0};

    if (!is_binary) return sdb__jsonb_to_text(call, e, 0, out);
    TRY(sdb__jsonb_append(call, &g, e));
    *out = value_blob(g.data, g.size);
    return SDB_OK;
}

static sdb_status convert(JSON_ARGS, bool is_binary)
{
    struct jsonb document;

    TRY(find_element(call, args, count, &document));
    return as_json(call, &document, is_binary, out);
}
JSON_FORMS(convert)

static sdb_status f_type(JSON_ARGS)
{
    struct jsonb e;
    const sdb_status status = find_element(call, args, count, &e);

    return status == SDB_OK ? sdb__jsonb_type(call, &e, out) : json_result(status);
}

static sdb_status f_array_length(JSON_ARGS)
{
    struct jsonb_members members;
    int64_t length = 0;
    struct jsonb e;
    sdb_status status = find_element(call, args, count, &e);

    if (status != SDB_OK) return json_result(status);
    members = jsonb_members_of(&e);
    while (e.kind == JSONB_ARRAY && (status = jsonb_next(&members)) == SDB_OK) length++;
    *out = value_int(length);
    return json_result(status);
}

static sdb_status extract(JSON_ARGS, bool is_binary)
{
    const struct value null = value_null();
    struct grown array = {0};
    struct jsonb_place place;
    struct jsonb e;

    if (count < 2) return SDB_END;
    if (count == 2) {
        TRY(find_element(call, args, count, &e));
        return jsonb_is_nested(&e) ? as_json(call, &e, is_binary, out)
                                   : sdb__jsonb_value(call, &e, out);
    }
    TRY(sdb__json_document(call, args[0], &e));
    for (unsigned i = 1; i < count; i++) {
        const sdb_status status = sdb__jsonb_find(call, &e, args[i], NULL, &place);

        if (status < SDB_OK || args[i]->type == VALUE_NULL) return status;
        TRY(status == SDB_OK ? sdb__jsonb_append(call, &array, &place.value)
                             : sdb__jsonb_append_value(call, &array, &null));
    }
    TRY(sdb__jsonb_wrap(call, &array, 0, JSONB_ARRAY));
    return sdb__json_edited(call, &array, is_binary, out);
}
JSON_FORMS(extract)

sdb_status sdb__json_arrow_path(const struct call *call, const struct value *right,
                                struct value *out)
{
    const char *before = "$.\"", *after = "\"";
    struct grown path = {0};

    TRY(sdb__value_to_text(call->arena, right, out));
    *out = text_to_nul(*out);
    if (out->type == VALUE_NULL || (out->size && *out->data == '$')) return SDB_OK;
    if (out->size > 2 && *out->data == '[' && out->data[out->size - 1] == ']') {
        before = "$";
        after = "";
    } else if (right->type == VALUE_INT) {
        before = right->i < 0 ? "$[#" : "$[";
        after = "]";
    }
    TRY(sdb__grown_add(call, &path, before, strlen(before)));
    TRY(sdb__grown_add(call, &path, out->data, out->size));
    TRY(sdb__grown_add(call, &path, after, strlen(after)));
    *out = value_text(path.data, path.size);
    return SDB_OK;
}

static sdb_status follow_arrow(const struct call *call, const struct value *const *args,
                               struct jsonb *out)
{
    struct value path;

    TRY(sdb__json_arrow_path(call, args[1], &path));
    return find_element(call, (const struct value *const[]){args[0], &path}, 2, out);
}

static sdb_status f_arrow(JSON_ARGS)
{
    struct jsonb e;
    const sdb_status status = follow_arrow(call, args, &e);

    (void)count;
    return status == SDB_OK ? sdb__jsonb_to_text(call, &e, 0, out) : json_result(status);
}

static sdb_status f_long_arrow(JSON_ARGS)
{
    struct jsonb e;
    sdb_status status = follow_arrow(call, args, &e);

    (void)count;
    if (status == SDB_OK) status = sdb__jsonb_value(call, &e, out);
    out->subtype = 0; /* an array or object becomes plain text */
    return json_result(status);
}

sdb_status sdb__json_extract_string(JSON_ARGS)
{
    struct jsonb e;
    sdb_status status = follow_arrow(call, args, &e);

    (void)count;
    if (status != SDB_OK) return json_result(status);
    status = e.kind == JSONB_NULL || e.kind >= JSONB_TEXT ? sdb__jsonb_value(call, &e, out)
                                                          : sdb__jsonb_to_text(call, &e, 0, out);
    out->subtype = 0;
    return status;
}

const struct function sdb__functions_json[] = {
    {.name = "->", 2, 2, PURE, f_arrow},
    {.name = "->>", 2, 2, PURE, f_long_arrow},
    {.name = "json", 1, 1, PURE, text_convert},
    {.name = "json_array_length", 1, 2, PURE, f_array_length},
    {.name = "json_extract", 0, ARGS_MOST, PURE, text_extract},
    {.name = "json_type", 1, 2, PURE, f_type},
    {.name = "jsonb", 1, 1, PURE, binary_convert},
    {.name = "jsonb_extract", 0, ARGS_MOST, PURE, binary_extract},
    {.name = "subtype", 1, 1, PURE, f_subtype},
    {.name = NULL},
};
