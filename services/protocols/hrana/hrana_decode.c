/* SPDX-License-Identifier: Apache-2.0 */
/* hrana_decode.c: turns the JSON of requests into structs. */
#include "services/protocols/hrana/hrana_decode.h"

#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "services/protocols/rest/query_values.h"

enum { BODY_ITEMS_MAX = 100000, STEP_ARGUMENTS_MAX = 250000, CONDITION_DEPTH_MAX = 32 };

const char *sdb__hrana_type_name(enum hrana_type type)
{
    static const char *const names[HRANA_TYPES] = {
        "execute", "batch", "sequence", "describe", "get_autocommit", "store_sql", "close_sql",
        "close", "open_stream", "close_stream", "open_cursor", "fetch_cursor", "close_cursor"};

    return names[type];
}

/* ---- members ------------------------------------------------------------------------------ */

static bool is_json_string(struct json json, const char *text)
{
    return json.from && *json.from == '"' && sdb__json_is_key(json, text, strlen(text));
}

bool sdb__hrana_has_type(struct json object, const char *name)
{
    return is_json_string(json_member(object, "type"), name);
}

struct json_field sdb__hrana_field(struct json object, const char *name)
{
    const struct json value = json_member(object, name);

    return (struct json_field){name, value.from && *value.from != 'n' ? value : (struct json){0}};
}

static sdb_status decode_text(struct hrana_body *body, struct json object, const char *name,
                              const char **out_text)
{
    const struct json_field field = sdb__hrana_field(object, name);

    return sdb__field_text(&field, &body->arena, out_text);
}

sdb_status sdb__hrana_decode_id(struct json object, const char *name, int32_t *out_id)
{
    const struct json json = json_member(object, name);
    int64_t id;

    if (!json.from || !sdb__fields_decode_integer(json.from, json_size(json), &id) ||
        id < INT32_MIN || id > INT32_MAX)
        return FAIL(SDB_INVALID, "\"%s\" must be a 32-bit integer", name);
    *out_id = (int32_t)id;
    return SDB_OK;
}

sdb_status sdb__hrana_decode_type(struct json request, enum hrana_type *out_type)
{
    const struct json name = json_member(request, "type");

    for (enum hrana_type type = 0; type < HRANA_TYPES; type++) {
        if (!is_json_string(name, sdb__hrana_type_name(type))) continue;
        *out_type = type;
        return SDB_OK;
    }
    return FAIL(SDB_INVALID, "the \"type\" of a request is missing or unknown");
}

static sdb_status count_array(struct json_field array, size_t *out_count)
{
    struct json_steps item = {.of = array.value};

    if (!array.value.from || *array.value.from != '[')
        return FAIL(SDB_INVALID, "\"%s\" must be an array", array.name);
    for (*out_count = 0; sdb__json_next(&item);) ++*out_count;
    return SDB_OK;
}

static void *allocate_zeroed(struct hrana_body *body, size_t count, size_t size)
{
    void *items = sdb__arena_alloc(&body->arena, count ? count * size : 1);

    return items ? memset(items, 0, count * size) : NULL;
}

static sdb_status add_body_items(struct hrana_body *body, size_t count)
{
    body->item_count += count;
    if (body->item_count <= BODY_ITEMS_MAX) return SDB_OK;
    return FAIL(SDB_INVALID, "a body may have at most %d requests and statements", BODY_ITEMS_MAX);
}

/* ---- statements --------------------------------------------------------------------------- */

static sdb_status decode_float(const struct json_field *field, struct arena *arena, double *out)
{
    const char *text = "";

    if (!strchr("-0123456789", *field->value.from))
        return FAIL(SDB_INVALID, "the \"value\" of a float must be a number");
    TRY(sdb__field_json(field, arena, &text));
    *out = c_strtod(text, NULL);
    return SDB_OK;
}

static sdb_status decode_value(struct arena *arena, struct json json, struct hrana_argument *out)
{
    static const char *const names[] = {"null", "integer", "float", "text", "blob"};
    const struct json type = json_member(json, "type");
    struct json_field field;
    sdb_slice text;

    for (out->type = SDB_NULL; !is_json_string(type, names[out->type]); out->type++)
        if (out->type == SDB_BLOB)
            return FAIL(SDB_INVALID, "a value needs the type null, integer, float, text or blob");
    if (out->type == SDB_NULL) return SDB_OK;
    field = sdb__hrana_field(json, out->type == SDB_BLOB ? "base64" : "value");
    if (!field.value.from) return sdb__field_require(&field);
    if (out->type == SDB_REAL) return decode_float(&field, arena, &out->real);
    text = (sdb_slice){field.value.from, json_size(field.value)};
    if (out->type != SDB_INTEGER || *field.value.from == '"')
        TRY(sdb__fields_decode_string(field.value, arena, &text));
    if (out->type == SDB_BLOB) return sdb__query_decode_base64(text, arena, &out->bytes);
    if (out->type == SDB_TEXT) out->bytes = text;
    else if (!sdb__fields_decode_integer(text.data, text.size, &out->integer))
        return FAIL(SDB_INVALID, "the \"value\" of an integer must be decimal and fit in 64 bits");
    return SDB_OK;
}

static sdb_status decode_arguments(struct hrana_body *body, struct json stmt,
                                   struct hrana_step *step)
{
    const struct json_field positional = sdb__hrana_field(stmt, "args");
    const struct json_field named = sdb__hrana_field(stmt, "named_args");
    size_t positional_count = 0, named_count = 0;
    struct hrana_argument *argument;

    if (positional.value.from) TRY(count_array(positional, &positional_count));
    if (named.value.from) TRY(count_array(named, &named_count));
    step->argument_count = positional_count + named_count;
    if (step->argument_count > STEP_ARGUMENTS_MAX)
        return FAIL(SDB_INVALID, "a statement may have at most %d arguments", STEP_ARGUMENTS_MAX);
    argument = step->arguments = allocate_zeroed(body, step->argument_count, sizeof *argument);
    if (!argument) return SDB_NOMEM;
    for (struct json_steps item = {.of = positional.value}; item.of.from && sdb__json_next(&item);)
        TRY(decode_value(&body->arena, item.value, argument++));
    for (struct json_steps item = {.of = named.value}; item.of.from && sdb__json_next(&item);) {
        TRY(decode_text(body, item.value, "name", &argument->name));
        if (!argument->name) return FAIL(SDB_INVALID, "a named argument needs a \"name\"");
        TRY(decode_value(&body->arena, json_member(item.value, "value"), argument++));
    }
    return SDB_OK;
}

static sdb_status decode_sql_text(struct hrana_body *body, struct json json, sdb_slice *out_sql)
{
    const char *text = NULL;

    TRY(decode_text(body, json, "sql", &text));
    *out_sql = (sdb_slice){text, text ? strlen(text) : 0};
    return SDB_OK;
}

static sdb_status decode_sql(struct hrana_body *body, struct json json, struct hrana_step *step)
{
    TRY(decode_sql_text(body, json, &step->sql));
    if (!step->sql.data == !sdb__hrana_field(json, "sql_id").value.from)
        return FAIL(SDB_INVALID, "a statement needs exactly one of \"sql\" and \"sql_id\"");
    return step->sql.data ? SDB_OK : sdb__hrana_decode_id(json, "sql_id", &step->sql_id);
}

static sdb_status decode_stored(struct hrana_body *body, struct json json, struct hrana_step *step)
{
    TRY(decode_sql_text(body, json, &step->sql));
    if (!step->sql.data) return FAIL(SDB_INVALID, "\"sql\" is required");
    return sdb__hrana_decode_id(json, "sql_id", &step->sql_id);
}

static sdb_status decode_stmt(struct hrana_body *body, struct json parent, struct hrana_step *step)
{
    const struct json stmt = json_member(parent, "stmt");
    const struct json_field wants_rows = sdb__hrana_field(stmt, "want_rows");

    step->wants_rows = true;
    TRY(sdb__field_flag(&wants_rows, &step->wants_rows));
    TRY(decode_sql(body, stmt, step));
    return decode_arguments(body, stmt, step);
}

/* ---- batches ------------------------------------------------------------------------------ */

static sdb_status decode_condition(struct hrana_body *body, struct json json, size_t own_step,
                                   unsigned depth, struct hrana_condition **out)
{
    static const char *const names[] = {"ok", "error", "not", "and", "or", "is_autocommit"};
    const struct json type = json_member(json, "type");
    struct hrana_condition *condition = *out = allocate_zeroed(body, 1, sizeof *condition);
    struct json_steps item = {0};
    int32_t step = 0;

    if (!condition) return SDB_NOMEM;
    if (depth == CONDITION_DEPTH_MAX)
        return FAIL(SDB_INVALID, "a condition may have at most %d levels", CONDITION_DEPTH_MAX);
    for (; !is_json_string(type, names[condition->type]); condition->type++)
        if (condition->type == HRANA_IF_AUTOCOMMIT)
            return FAIL(SDB_INVALID, "the \"type\" of a condition is missing or unknown");
    out = &condition->first_operand;
    switch (condition->type) {
    case HRANA_IF_AUTOCOMMIT: return SDB_OK;
    case HRANA_IF_NOT:
        return decode_condition(body, json_member(json, "cond"), own_step, depth + 1, out);
    case HRANA_IF_AND:
    case HRANA_IF_OR:
        item.of = json_member(json, "conds");
        if (!item.of.from || *item.of.from != '[')
            return FAIL(SDB_INVALID, "\"conds\" must be an array");
        for (; sdb__json_next(&item); out = &(*out)->next)
            TRY(decode_condition(body, item.value, own_step, depth + 1, out));
        return SDB_OK;
    default:
        TRY(sdb__hrana_decode_id(json, "step", &step));
        condition->step = (size_t)step;
        if (condition->step < own_step) return SDB_OK;
        return FAIL(SDB_INVALID, "the condition of step %zu must name an earlier step", own_step);
    }
}

static sdb_status allocate_steps(struct hrana_body *body, struct hrana_request *request,
                                 size_t count)
{
    TRY(add_body_items(body, count));
    request->step_count = count;
    request->steps = allocate_zeroed(body, count, sizeof *request->steps);
    return request->steps ? SDB_OK : SDB_NOMEM;
}

static sdb_status decode_batch(struct hrana_body *body, struct json parent,
                               struct hrana_request *request)
{
    const struct json_field steps = sdb__hrana_field(json_member(parent, "batch"), "steps");
    struct json_steps item = {.of = steps.value};
    size_t count = 0;

    TRY(count_array(steps, &count));
    TRY(allocate_steps(body, request, count));
    for (size_t i = 0; sdb__json_next(&item); i++) {
        const struct json condition = sdb__hrana_field(item.value, "condition").value;
        struct hrana_step *step = &request->steps[i];

        if (condition.from) TRY(decode_condition(body, condition, i, 0, &step->condition));
        TRY(decode_stmt(body, item.value, step));
    }
    return SDB_OK;
}

/* ---- bodies ------------------------------------------------------------------------------- */

sdb_status sdb__hrana_decode_request(struct hrana_body *body, struct json json,
                                     struct hrana_request *out_request)
{
    enum hrana_type type = HRANA_EXECUTE;

    TRY(sdb__hrana_decode_type(json, &type));
    *out_request = (struct hrana_request){.type = type};
    if (type == HRANA_BATCH || type == HRANA_OPEN_CURSOR)
        return decode_batch(body, json, out_request);
    if (type == HRANA_GET_AUTOCOMMIT || type >= HRANA_CLOSE) return SDB_OK;
    TRY(allocate_steps(body, out_request, 1));
    switch (type) {
    case HRANA_EXECUTE: return decode_stmt(body, json, out_request->steps);
    case HRANA_STORE_SQL: return decode_stored(body, json, out_request->steps);
    case HRANA_CLOSE_SQL: return sdb__hrana_decode_id(json, "sql_id", &out_request->steps->sql_id);
    default: return decode_sql(body, json, out_request->steps);
    }
}

static sdb_status begin_body(struct hrana_body *body, struct json json, size_t request_count)
{
    TRY(decode_text(body, json, "baton", &body->baton));
    TRY(add_body_items(body, request_count));
    body->request_count = request_count;
    body->requests = allocate_zeroed(body, request_count, sizeof *body->requests);
    return body->requests ? SDB_OK : SDB_NOMEM;
}

sdb_status sdb__hrana_decode_pipeline(struct hrana_body *body, struct json json)
{
    const struct json_field requests = sdb__hrana_field(json, "requests");
    struct json_steps item = {.of = requests.value};
    size_t count = 0;

    TRY(count_array(requests, &count));
    TRY(begin_body(body, json, count));
    for (struct hrana_request *request = body->requests; sdb__json_next(&item); request++) {
        TRY(sdb__hrana_decode_request(body, item.value, request));
        if (request->type >= HRANA_OPEN_STREAM)
            return FAIL(SDB_INVALID, "\"%s\" exists only over WebSocket",
                        sdb__hrana_type_name(request->type));
    }
    return SDB_OK;
}

sdb_status sdb__hrana_decode_cursor(struct hrana_body *body, struct json json)
{
    TRY(begin_body(body, json, 1));
    body->requests->type = HRANA_OPEN_CURSOR;
    return decode_batch(body, json, body->requests);
}

sdb_status sdb__hrana_decode_single(struct hrana_body *body, struct json json)
{
    struct json_steps item = {.of = json_member(json, "stored")};

    TRY(begin_body(body, (struct json){0}, 1));
    TRY(sdb__hrana_decode_request(body, json_member(json, "request"), body->requests));
    while (item.of.from && *item.of.from == '[' && sdb__json_next(&item)) {
        struct hrana_step stored = {0}, *steps = body->requests->steps;

        TRY(decode_stored(body, item.value, &stored));
        for (size_t i = 0; i < body->requests->step_count; i++)
            if (!steps[i].sql.data && steps[i].sql_id == stored.sql_id) steps[i].sql = stored.sql;
    }
    return SDB_OK;
}
