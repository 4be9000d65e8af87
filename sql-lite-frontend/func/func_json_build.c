/* SPDX-License-Identifier: Apache-2.0 */
/* func_json_build.c: the JSON functions that make arrays and objects of SQL values. */
#include "engine/base/status.h"
#include "sql-lite-frontend/func/json_document.h"

static sdb_status f_quote(JSON_ARGS)
{
    struct grown g = {0};

    (void)count;
    TRY(sdb__json_append_value(call, &g, args[0]));
    *out = json_text_of(&g);
    return SDB_OK;
}

/*
 * Adds an element of an array or, with a key, a member of an object. As text, `g` lacks only the
 * closing bracket; as JSONB, only the header.
 */
static sdb_status add_item(const struct call *call, struct grown *g, const struct value *key,
                           const struct value *value, bool is_binary)
{
    if (key && key->type != VALUE_TEXT)
        return FAIL(SDB_INVALID, "json_object() labels must be TEXT");
    if (is_binary) {
        if (key) TRY(sdb__jsonb_append_string(call, g, key->data, key->size));
        return sdb__jsonb_append_value(call, g, value);
    }
    TRY(sdb__grown_add(call, g, g->size ? "," : key ? "{" : "[", 1));
    if (key) {
        TRY(sdb__json_string(call, g, key->data, key->size));
        TRY(sdb__grown_add(call, g, ":", 1));
    }
    return sdb__json_append_value(call, g, value);
}

static sdb_status close_items(const struct call *call, struct grown *g, bool is_object,
                              bool is_binary, struct value *out)
{
    if (is_binary) {
        TRY(sdb__jsonb_wrap(call, g, 0, is_object ? JSONB_OBJECT : JSONB_ARRAY));
        *out = value_blob(g->data, g->size);
        return SDB_OK;
    }
    if (!g->size) TRY(sdb__grown_add(call, g, is_object ? "{" : "[", 1));
    TRY(sdb__grown_add(call, g, is_object ? "}" : "]", 1));
    *out = json_text_of(g);
    return SDB_OK;
}

static sdb_status make_array(JSON_ARGS, bool is_binary)
{
    struct grown g = {0};

    for (unsigned i = 0; i < count; i++) TRY(add_item(call, &g, NULL, args[i], is_binary));
    return close_items(call, &g, false, is_binary, out);
}
JSON_FORMS(make_array)

static sdb_status make_object(JSON_ARGS, bool is_binary)
{
    struct grown g = {0};

    if (count % 2) return FAIL(SDB_INVALID, "json_object() requires an even number of arguments");
    for (unsigned i = 0; i < count; i += 2)
        TRY(add_item(call, &g, args[i], args[i + 1], is_binary));
    return close_items(call, &g, true, is_binary, out);
}
JSON_FORMS(make_object)

/* ---- aggregates ----------------------------------------------------------------------------- */

static bool is_binary_aggregate(const struct call *call)
{
    return call->function->name[strlen("json")] == 'b';
}

static sdb_status step_items(const struct call *call, void *state, const struct value *const *args,
                             unsigned count)
{
    struct value key;

    if (count == 2 && args[0]->type == VALUE_NULL) return SDB_OK;
    if (count == 2) TRY(sdb__value_to_text(call->arena, args[0], &key));
    return add_item(call, state, count == 2 ? &key : NULL, args[count - 1],
                    is_binary_aggregate(call));
}

/* A window may add more items, so the result is a copy. */
static sdb_status finish_items(const struct call *call, void *state, struct value *out)
{
    const struct grown *items = state;
    struct grown copy = {0};

    TRY(sdb__grown_add(call, &copy, items->data, items->size));
    return close_items(call, &copy, call->function->least == 2, is_binary_aggregate(call), out);
}

#define ITEMS NULL, step_items, finish_items, sizeof(struct grown)

const struct function sdb__functions_json_build[] = {
    {.name = "json_array", 0, ARGS_MOST, PURE, text_make_array},
    {.name = "json_group_array", 1, 1, PURE, ITEMS},
    {.name = "json_group_object", 2, 2, PURE, ITEMS, .has_labels = true},
    {.name = "json_object", 0, ARGS_MOST, PURE, text_make_object, .has_labels = true},
    {.name = "json_quote", 1, 1, PURE, f_quote},
    {.name = "jsonb_array", 0, ARGS_MOST, PURE, binary_make_array},
    {.name = "jsonb_group_array", 1, 1, PURE, ITEMS},
    {.name = "jsonb_group_object", 2, 2, PURE, ITEMS, .has_labels = true},
    {.name = "jsonb_object", 0, ARGS_MOST, PURE, binary_make_object, .has_labels = true},
    {.name = NULL},
};
