/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_json.c: functions of JSON (sqlite.org/json1), over its text: json.h.
 *
 * Idea: what a function changes is a piece of the text that is replaced; the rest is copied,
 *   without the blanks between values. Text that came of such a function is known by its subtype,
 *   and is a value in another document, not a string.
 */
#include <string.h>

#include "engine/base/status.h"
#include "engine/text/json.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/func/json5.h"
#include "sql-lite-frontend/func/jsonb.h"

#define ARGS                                                                                       \
    const struct call *call, const struct value *const *args, unsigned count, struct value *out

/* A piece of a document, without blanks between values. */
static sdb_status put_json(const struct call *call, struct grown *g, const uint8_t *at,
                           const uint8_t *end)
{
    while (at < end) {
        const uint8_t *from = at;

        while (at < end && *at != '"' && *at > ' ') at++;
        if (at < end && *at == '"') {
            for (at++; *at != '"'; at++) at += *at == '\\';
            at++;
        }
        TRY(sdb__grown_add(call, g, from, (size_t)(at - from)));
        while (at < end && *at <= ' ') at++;
    }
    return SDB_OK;
}

sdb_status sdb__json_append(const struct call *call, struct grown *g, struct json piece)
{
    return put_json(call, g, piece.from, piece.to);
}

sdb_status sdb__json_string(const struct call *call, struct grown *g, const void *data, size_t size)
{
    const uint8_t *at = data;
    char escape[6];

    TRY(sdb__grown_add(call, g, "\"", 1));
    for (const uint8_t *end = at + size; at < end; at++) {
        unsigned escaped = sdb__json_escape(*at, escape);

        TRY(sdb__grown_add(call, g, escaped ? escape : (const char *)at, escaped ? escaped : 1));
    }
    return sdb__grown_add(call, g, "\"", 1);
}

/* A value of SQL, as one of JSON. */
static sdb_status put_value(const struct call *call, struct grown *g, const struct value *v)
{
    struct value text;

    if (v->type == VALUE_NULL) return sdb__grown_add(call, g, "null", 4);
    if (v->type == VALUE_BLOB) {
        sdb_status status = sdb__jsonb_read(call, v->data, v->size, g);

        return status == SDB_CORRUPT ? FAIL(SDB_INVALID, "JSON cannot hold BLOB values") : status;
    }
    if (v->type == VALUE_TEXT && v->subtype != SUBTYPE_JSON)
        return sdb__json_string(call, g, v->data, v->size);
    if (v->type == VALUE_REAL && v->r - v->r != 0) /* infinite: what is read as that */
        return sdb__grown_add(call, g, v->r > 0 ? "9.0e+999" : "-9.0e+999", v->r > 0 ? 8 : 9);
    TRY(sdb__value_to_text(call->arena, v, &text));
    return sdb__grown_add(call, g, text.data, text.size);
}

static struct value json_value(const struct grown *g)
{
    struct value v = value_text(g->data, g->size);

    v.subtype = SUBTYPE_JSON;
    return v;
}

/* END: the argument is nothing. JSON5 and blobs are made into JSON. */
static sdb_status read_document(const struct call *call, const struct value *arg, struct json *out)
{
    struct grown made = {0};
    sdb_status status = SDB_CORRUPT;
    size_t wrong = JSON5_GOOD;
    struct value text;

    TRY(sdb__value_to_text(call->arena, arg, &text));
    if (text.type == VALUE_NULL) return SDB_END;
    text = text_to_nul(text);
    if (arg->type == VALUE_BLOB) status = sdb__jsonb_read(call, arg->data, arg->size, &made);
    if (status == SDB_CORRUPT) {
        if (sdb__json_whole(text.data, text.size, out)) return SDB_OK;
        made.size = 0;
        status = sdb__json5_read(call, text.data, text.size, &made, &wrong);
    }
    if (status != SDB_OK) return status;
    if (wrong != JSON5_GOOD) return FAIL(SDB_INVALID, "malformed JSON");
    *out = (struct json){made.data, made.data + made.size};
    return SDB_OK;
}

sdb_status sdb__json_value(const struct call *call, struct json piece, struct value *out)
{
    struct grown g = {0};
    uint8_t *text;

    switch (*piece.from) {
    case '{': case '[':
        TRY(put_json(call, &g, piece.from, piece.to));
        *out = json_value(&g);
        return SDB_OK;
    case '"':
        text = sdb__arena_alloc(call->arena, (size_t)(piece.to - piece.from));
        if (!text) return SDB_NOMEM;
        *out = value_text(text, sdb__json_unescape(piece, text));
        return SDB_OK;
    case 't': *out = value_int(1); return SDB_OK;
    case 'f': *out = value_int(0); return SDB_OK;
    case 'n': *out = value_null(); return SDB_OK;
    default:
        (void)sdb__numeral_read(piece.from, (size_t)(piece.to - piece.from), out);
        return SDB_OK;
    }
}

/* The same, as JSON whatever it is. */
static sdb_status give(const struct call *call, struct json piece, struct value *out)
{
    struct grown g = {0};

    TRY(put_json(call, &g, piece.from, piece.to));
    *out = json_value(&g);
    return SDB_OK;
}

static sdb_status f_subtype(ARGS)
{
    (void)call;
    (void)count;
    *out = value_int(value_subtype(args[0]));
    return SDB_OK;
}

/* ---- looking ------------------------------------------------------------------------------ */

/* END: it leads nowhere, or is nothing. */
static sdb_status find(const struct call *call, struct json document, const struct value *path,
                       struct json_place *out)
{
    struct value text;

    TRY(sdb__value_to_text(call->arena, path, &text));
    if (text.type == VALUE_NULL) return SDB_END;
    text = text_to_nul(text);
    switch (sdb__json_find(document, (const char *)text.data, text.size, out)) {
    case JSON_FOUND: return SDB_OK;
    case JSON_MISSING: return SDB_END;
    default:
        return FAIL(SDB_INVALID, "bad JSON path: '%.*s'", (int)text.size,
                    (const char *)text.data);
    }
}

sdb_status sdb__json_argument(const struct call *call, const struct value *const *args,
                              unsigned count, struct json *piece)
{
    struct json_place place;

    TRY(read_document(call, args[0], piece));
    if (count < 2) return SDB_OK;
    TRY(find(call, *piece, args[1], &place));
    *piece = place.value;
    return SDB_OK;
}

static sdb_status f_json(ARGS)
{
    struct json piece;
    sdb_status status = sdb__json_argument(call, args, count, &piece);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    return give(call, piece, out);
}

const char *sdb__json_type(struct json piece)
{
    switch (*piece.from) {
    case '{': return "object";
    case '[': return "array";
    case '"': return "text";
    case 't': return "true";
    case 'f': return "false";
    case 'n': return "null";
    default: break;
    }
    for (const uint8_t *at = piece.from; at < piece.to; at++)
        if (*at == '.' || (*at | 0x20) == 'e') return "real";
    return "integer";
}

static sdb_status f_type(ARGS)
{
    const char *type;
    struct json piece;
    sdb_status status = sdb__json_argument(call, args, count, &piece);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    type = sdb__json_type(piece);
    *out = value_text(type, strlen(type));
    return SDB_OK;
}

static sdb_status f_array_length(ARGS)
{
    struct json_steps steps = {0};
    int64_t length = 0;
    sdb_status status = sdb__json_argument(call, args, count, &steps.of);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    while (*steps.of.from == '[' && sdb__json_next(&steps)) length++;
    *out = value_int(length);
    return SDB_OK;
}

static sdb_status f_extract(ARGS)
{
    struct grown g = {0};
    struct json document;
    struct json_place place;
    sdb_status status = count < 2 ? SDB_END : read_document(call, args[0], &document);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    for (unsigned i = 1; i < count; i++) {
        if (args[i]->type == VALUE_NULL) return SDB_OK;
        status = find(call, document, args[i], &place);
        if (status < SDB_OK) return status;
        if (count == 2) return status == SDB_OK ? sdb__json_value(call, place.value, out) : SDB_OK;
        TRY(sdb__grown_add(call, &g, i > 1 ? "," : "[", 1));
        TRY(status == SDB_OK ? put_json(call, &g, place.value.from, place.value.to)
                             : sdb__grown_add(call, &g, "null", 4));
    }
    TRY(sdb__grown_add(call, &g, "]", 1));
    *out = json_value(&g);
    return SDB_OK;
}

/* -> and ->>: the right side is a path, a name, or a place in an array. */
static sdb_status follow(ARGS, bool plain)
{
    struct grown path = {0};
    struct json document;
    struct json_place place;
    struct value text, made;
    sdb_status status = read_document(call, args[0], &document);

    (void)count;
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    TRY(sdb__value_to_text(call->arena, args[1], &text));
    if (text.type == VALUE_NULL) return SDB_OK;
    text = text_to_nul(text);
    if (text.size && *text.data == '$') {
        made = text;
    } else if (text.size > 2 && *text.data == '[' && text.data[text.size - 1] == ']') {
        TRY(sdb__grown_add(call, &path, "$", 1));
        TRY(sdb__grown_add(call, &path, text.data, text.size));
        made = value_text(path.data, path.size);
    } else if (args[1]->type == VALUE_INT) {
        TRY(sdb__grown_add(call, &path, args[1]->i < 0 ? "$[#" : "$[", args[1]->i < 0 ? 3 : 2));
        TRY(sdb__grown_add(call, &path, text.data, text.size));
        TRY(sdb__grown_add(call, &path, "]", 1));
        made = value_text(path.data, path.size);
    } else {
        TRY(sdb__grown_add(call, &path, "$.\"", 3));
        TRY(sdb__grown_add(call, &path, text.data, text.size));
        TRY(sdb__grown_add(call, &path, "\"", 1));
        made = value_text(path.data, path.size);
    }
    status = find(call, document, &made, &place);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (!plain) return give(call, place.value, out);
    TRY(sdb__json_value(call, place.value, out));
    out->subtype = 0; /* an array or object is a text like another */
    return SDB_OK;
}

static sdb_status f_arrow(ARGS) { return follow(call, args, count, out, false); }
static sdb_status f_arrow2(ARGS) { return follow(call, args, count, out, true); }

/* ---- making ------------------------------------------------------------------------------- */

static sdb_status f_quote(ARGS)
{
    struct grown g = {0};

    (void)count;
    TRY(put_value(call, &g, args[0]));
    *out = json_value(&g);
    return SDB_OK;
}

static sdb_status f_array(ARGS)
{
    struct grown g = {0};

    TRY(sdb__grown_add(call, &g, "[", 1));
    for (unsigned i = 0; i < count; i++) {
        if (i) TRY(sdb__grown_add(call, &g, ",", 1));
        TRY(put_value(call, &g, args[i]));
    }
    TRY(sdb__grown_add(call, &g, "]", 1));
    *out = json_value(&g);
    return SDB_OK;
}

static sdb_status put_member(const struct call *call, struct grown *g, const struct value *name,
                             const struct value *value)
{
    if (name->type != VALUE_TEXT) return FAIL(SDB_INVALID, "json_object() labels must be TEXT");
    TRY(sdb__json_string(call, g, name->data, name->size));
    TRY(sdb__grown_add(call, g, ":", 1));
    return put_value(call, g, value);
}

static sdb_status f_object(ARGS)
{
    struct grown g = {0};

    if (count % 2) return FAIL(SDB_INVALID, "json_object() requires an even number of arguments");
    TRY(sdb__grown_add(call, &g, "{", 1));
    for (unsigned i = 0; i < count; i += 2) {
        if (i) TRY(sdb__grown_add(call, &g, ",", 1));
        TRY(put_member(call, &g, args[i], args[i + 1]));
    }
    TRY(sdb__grown_add(call, &g, "}", 1));
    *out = json_value(&g);
    return SDB_OK;
}

static sdb_status step_array(const struct call *call, void *state, const struct value *const *args,
                             unsigned count)
{
    struct grown *g = state;

    (void)count;
    TRY(sdb__grown_add(call, g, g->size ? "," : "[", 1));
    return put_value(call, g, args[0]);
}

static sdb_status step_object(const struct call *call, void *state, const struct value *const *args,
                              unsigned count)
{
    struct grown *g = state;
    struct value name = *args[0];

    (void)count;
    TRY(sdb__grown_add(call, g, g->size ? "," : "{", 1));
    if (name.type != VALUE_NULL) TRY(sdb__value_to_text(call->arena, args[0], &name));
    return put_member(call, g, &name, args[1]);
}

/* The state may go on to grow: what is given is a copy. */
static sdb_status finish(const struct call *call, const struct grown *g, const char *empty,
                         struct value *out)
{
    struct grown whole = {0};

    TRY(sdb__grown_add(call, &whole, g->size ? (const char *)g->data : empty,
                       g->size ? g->size : 1));
    TRY(sdb__grown_add(call, &whole, empty + 1, 1));
    *out = json_value(&whole);
    return SDB_OK;
}

static sdb_status finish_array(const struct call *call, void *state, struct value *out)
{
    return finish(call, state, "[]", out);
}

static sdb_status finish_object(const struct call *call, void *state, struct value *out)
{
    return finish(call, state, "{}", out);
}

/* ---- changing ----------------------------------------------------------------------------- */

/* The key of the member that a step adds, and its colon; nothing for an array element. */
static sdb_status put_key(const struct call *call, struct grown *g, const struct json_step *step)
{
    if (!step->name) return SDB_OK;
    TRY(step->string.from ? sdb__json_append(call, g, step->string)
                          : sdb__json_string(call, g, step->name, step->size));
    return sdb__grown_add(call, g, ":", 1);
}

/*
 * The value for a place that is to be made, within what the rest of its path is made of. `depth`:
 * steps so far.
 */
static sdb_status put_wrapped(const struct call *call, struct grown *g, const char *at,
                              const char *end, const struct value *value, int depth, bool *out_good)
{
    struct json_step step;

    *out_good = true;
    if (at == end) return put_value(call, g, value);
    if (depth > DEPTH_JSON) return FAIL(SDB_LIMIT, "JSON path too deep; the limit is %d steps",
                                        DEPTH_JSON);
    if (!sdb__json_step(&at, end, &step) ||
        (!step.name && step.number && step.number != INT64_MAX)) {
        *out_good = false;
        return SDB_OK;
    }
    TRY(sdb__grown_add(call, g, step.name ? "{" : "[", 1));
    TRY(put_key(call, g, &step));
    TRY(put_wrapped(call, g, at, end, value, depth + 1, out_good));
    return sdb__grown_add(call, g, step.name ? "}" : "]", 1);
}

/* Adds what is missing at the end of the array or object that it belongs in. */
static sdb_status add_place(const struct call *call, struct grown *g, struct json document,
                            const struct json_place *place, const struct value *value,
                            bool *out_good)
{
    const uint8_t *close = place->inside.to - 1;
    struct json_steps steps = {.of = place->inside};
    const char *at = place->rest;
    struct json_step step;

    (void)sdb__json_step(&at, place->end, &step);
    TRY(put_json(call, g, document.from, close));
    if (sdb__json_next(&steps)) TRY(sdb__grown_add(call, g, ",", 1));
    TRY(put_key(call, g, &step));
    TRY(put_wrapped(call, g, at, place->end, value, 0, out_good));
    return put_json(call, g, close, document.to);
}

/* json_array_insert(): makes room before an element, and refuses a path that ends in a key. */
static sdb_status insert_element(const struct call *call, struct grown *g, struct json document,
                                 const struct json_place *place, bool is_found,
                                 const struct value *value)
{
    if (is_found && place->value.from == document.from) return SDB_OK;
    if (is_found ? *place->inside.from != '[' : place->can_add && place->end[-1] != ']')
        return FAIL(SDB_INVALID, "not an array element; json_array_insert() requires a path that "
                    "ends in an array index");
    if (!is_found) return SDB_OK;
    TRY(put_json(call, g, document.from, place->value.from));
    TRY(put_value(call, g, value));
    TRY(sdb__grown_add(call, g, ",", 1));
    return put_json(call, g, place->value.from, document.to);
}

enum { CHANGE_REPLACE = 1, CHANGE_INSERT = 2, CHANGE_SHIFT = 4 };

static sdb_status change(ARGS, int what)
{
    struct json document;
    sdb_status status = read_document(call, args[0], &document);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (count % 2 == 0)
        return FAIL(SDB_INVALID, "json_%s() needs an odd number of arguments",
                    strchr(call->function->name, '_') + 1);
    for (unsigned i = 1; i < count; i += 2) {
        struct grown g = {0};
        struct json_place place;
        bool good = true;

        if (args[i]->type == VALUE_NULL) continue;
        status = find(call, document, args[i], &place);
        if (status < SDB_OK) return status;
        if (what & CHANGE_SHIFT)
            TRY(insert_element(call, &g, document, &place, status == SDB_OK, args[i + 1]));
        if (status == SDB_OK && what & CHANGE_REPLACE) {
            TRY(put_json(call, &g, document.from, place.value.from));
            TRY(put_value(call, &g, args[i + 1]));
            TRY(put_json(call, &g, place.value.to, document.to));
        } else if (status == SDB_END && what & CHANGE_INSERT && place.can_add) {
            TRY(add_place(call, &g, document, &place, args[i + 1], &good));
        }
        if (g.size && good) document = (struct json){g.data, g.data + g.size};
    }
    return give(call, document, out);
}

static sdb_status f_set(ARGS) { return change(call, args, count, out, 3); }
static sdb_status f_insert(ARGS) { return change(call, args, count, out, CHANGE_INSERT); }
static sdb_status f_replace(ARGS) { return change(call, args, count, out, CHANGE_REPLACE); }

static sdb_status f_array_insert(ARGS)
{
    return change(call, args, count, out, CHANGE_INSERT | CHANGE_SHIFT);
}

/* Without the member or element that is `value`. */
static sdb_status remove_one(const struct call *call, struct grown *g, struct json document,
                             const struct json_place *place)
{
    struct json_steps steps = {.of = place->inside};
    const uint8_t *open = place->inside.from + 1;
    bool any = false;

    TRY(put_json(call, g, document.from, open));
    while (sdb__json_next(&steps)) {
        if (steps.value.from == place->value.from) continue;
        if (any) TRY(sdb__grown_add(call, g, ",", 1));
        any = true;
        TRY(put_json(call, g, steps.key.from ? steps.key.from : steps.value.from, steps.value.to));
    }
    return put_json(call, g, place->inside.to - 1, document.to);
}

static sdb_status f_remove(ARGS)
{
    struct json document;
    sdb_status status = read_document(call, args[0], &document);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    for (unsigned i = 1; i < count; i++) {
        struct grown g = {0};
        struct json_place place;

        if (args[i]->type == VALUE_NULL) return SDB_OK;
        status = find(call, document, args[i], &place);
        if (status < SDB_OK) return status;
        if (status == SDB_END) continue;
        if (place.value.from == document.from) return SDB_OK; /* all of it */
        TRY(remove_one(call, &g, document, &place));
        document = (struct json){g.data, g.data + g.size};
    }
    return give(call, document, out);
}

static sdb_status f_patch(ARGS)
{
    struct grown g = {0};
    struct json target, with;
    sdb_status status = read_document(call, args[0], &target);

    (void)count;
    if (status == SDB_OK) status = read_document(call, args[1], &with);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    TRY(sdb__json_patch(call, &g, target, with));
    *out = json_value(&g);
    return SDB_OK;
}

/* ---- the same, as blobs ------------------------------------------------------------------- */

/* What came out as JSON becomes a blob; what json_extract gives of a number or text stays. */
static sdb_status as_blob(const struct call *call, sdb_status status, struct value *out)
{
    if (status != SDB_OK || out->type != VALUE_TEXT || out->subtype != SUBTYPE_JSON) return status;
    return sdb__jsonb_write(call, (struct json){out->data, out->data + out->size}, out);
}

#define BINARY(name, text)                                                                         \
    static sdb_status name(ARGS)                                                                   \
    {                                                                                              \
        return as_blob(call, text(call, args, count, out), out);                                   \
    }

BINARY(b_json, f_json)
BINARY(b_array, f_array)
BINARY(b_array_insert, f_array_insert)
BINARY(b_extract, f_extract)
BINARY(b_insert, f_insert)
BINARY(b_object, f_object)
BINARY(b_patch, f_patch)
BINARY(b_remove, f_remove)
BINARY(b_replace, f_replace)
BINARY(b_set, f_set)

static sdb_status finish_array_blob(const struct call *call, void *state, struct value *out)
{
    return as_blob(call, finish_array(call, state, out), out);
}

static sdb_status finish_object_blob(const struct call *call, void *state, struct value *out)
{
    return as_blob(call, finish_object(call, state, out), out);
}

const struct function sdb__functions_json[] = {
    {.name = "->", 2, 2, PURE, f_arrow},
    {.name = "->>", 2, 2, PURE, f_arrow2},
    {.name = "json", 1, 1, PURE, f_json},
    {.name = "json_array", 0, ARGS_MOST, PURE, f_array},
    {.name = "json_array_insert", 1, ARGS_MOST, PURE, f_array_insert},
    {.name = "json_array_length", 1, 2, PURE, f_array_length},
    {.name = "json_extract", 0, ARGS_MOST, PURE, f_extract},
    {.name = "json_group_array", 1, 1, PURE, NULL, step_array, finish_array, sizeof(struct grown)},
    {.name = "json_group_object",
     2,
     2,
     PURE,
     NULL,
     step_object,
     finish_object,
     sizeof(struct grown)},
    {.name = "json_insert", 1, ARGS_MOST, PURE, f_insert},
    {.name = "json_object", 0, ARGS_MOST, PURE, f_object},
    {.name = "json_patch", 2, 2, PURE, f_patch},
    {.name = "json_quote", 1, 1, PURE, f_quote},
    {.name = "json_remove", 1, ARGS_MOST, PURE, f_remove},
    {.name = "json_replace", 1, ARGS_MOST, PURE, f_replace},
    {.name = "json_set", 1, ARGS_MOST, PURE, f_set},
    {.name = "json_type", 1, 2, PURE, f_type},
    {.name = "jsonb", 1, 1, PURE, b_json},
    {.name = "jsonb_array", 0, ARGS_MOST, PURE, b_array},
    {.name = "jsonb_array_insert", 1, ARGS_MOST, PURE, b_array_insert},
    {.name = "jsonb_extract", 0, ARGS_MOST, PURE, b_extract},
    {.name = "jsonb_group_array",
     1,
     1,
     PURE,
     NULL,
     step_array,
     finish_array_blob,
     sizeof(struct grown)},
    {.name = "jsonb_group_object",
     2,
     2,
     PURE,
     NULL,
     step_object,
     finish_object_blob,
     sizeof(struct grown)},
    {.name = "jsonb_insert", 1, ARGS_MOST, PURE, b_insert},
    {.name = "jsonb_object", 0, ARGS_MOST, PURE, b_object},
    {.name = "jsonb_patch", 2, 2, PURE, b_patch},
    {.name = "jsonb_remove", 1, ARGS_MOST, PURE, b_remove},
    {.name = "jsonb_replace", 1, ARGS_MOST, PURE, b_replace},
    {.name = "jsonb_set", 1, ARGS_MOST, PURE, b_set},
    {.name = "subtype", 1, 1, PURE, f_subtype},
    {.name = NULL},
};
