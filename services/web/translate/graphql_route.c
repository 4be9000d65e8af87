/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graphql_route.c: runs a GraphQL request on several services, and merges their answers.
 *
 * A fetch is one request to a service. A query has one for each service that it uses, and they run
 * concurrently. A mutation has one for each field, in order: a failed non-null field makes a
 * service discard all its data, which would hide the results of the writes before it.
 */
#include "engine/base/mutant.h"
#include "engine/net/url.h"
#include "engine/text/json_fields.h"
#include "services/web/balancer/config_store.h"
#include "services/web/balancer/proxy.h"
#include "services/web/translate/graphql.h"
#include "services/web/translate/translate_call.h"

#define JSON_TYPE "application/json"

enum { MAX_ROUTED_FIELDS = 4096 };

struct routed_field {
    sdb_slice name;
    size_t service;
    const struct routed_field *next;
};

struct graphql_route {
    struct {
        const char *pool, *path;
    } services[GQL_MAX_SERVICES];
    size_t service_count, field_count;
    const struct routed_field *fields[2]; /* by the kind of operation */
    struct gql_limits limits;
    uint64_t max_query_bytes;
};

struct fetch {
    struct graphql_call *call;
    size_t service;
    bool is_for_schema;
    struct backend_pool *pool;
    struct proxy *running;
    struct text_writer request;
    struct buffer source_map;
    struct json data;
    int status; /* what the reply would have if this were the only fetch; 0 before it has ended */
    struct fetch *next;
};

struct root_field {
    const struct gql_field *field;
    struct fetch *fetch; /* NULL if the gateway answers */
    struct json value;
};

struct graphql_call {
    struct translate_call base;
    const struct graphql_route *route;
    struct gql_document document;
    struct root_field roots[GQL_MAX_KEYS];
    size_t root_count, received;
    struct fetch *fetches;
    struct text_writer errors; /* the elements of the array */
    bool is_private;
};

/* Configuration */

static size_t find_listed(const struct routed_field *list, sdb_slice name)
{
    while (list && !slices_equal(list->name, name)) list = list->next;
    return list ? list->service : SIZE_MAX;
}

static size_t find_owner(const void *context, enum gql_kind operation, sdb_slice name)
{
    const struct routed_field *list = ((const struct graphql_route *)context)->fields[operation];
    const size_t service = find_listed(list, name);

    return service != SIZE_MAX ? service : find_listed(list, slice_of_text("*"));
}

static bool is_field_name(sdb_slice name)
{
    const char *text = name.data;

    for (size_t i = 0; i < name.size; i++)
        if (!ascii_is_alnum(text[i]) && text[i] != '_') return false;
    return name.size && !ascii_is_digit(*text) && !has_prefix(text, "__");
}

static sdb_status parse_fields(struct graphql_route *route, struct arena *arena,
                               enum gql_kind operation, const struct json_field *list)
{
    if (!list->value.from) return SDB_OK;
    if (*list->value.from != '[') return FAIL(SDB_INVALID, "\"%s\" must be an array", list->name);
    for (struct json_steps steps = {.of = list->value}; sdb__json_next(&steps);) {
        struct routed_field *field = sdb__arena_alloc(arena, sizeof *field);

        if (!field) return SDB_NOMEM;
        if (++route->field_count > MAX_ROUTED_FIELDS)
            return FAIL(SDB_INVALID, "more than %d fields are listed", MAX_ROUTED_FIELDS);
        TRY(sdb__fields_decode_string(steps.value, arena, &field->name));
        if (!is_field_name(field->name) && !slice_is_text(field->name, "*"))
            return FAIL(SDB_INVALID, "\"%.*s\" is not a field name", SHOWN(field->name));
        if (find_listed(route->fields[operation], field->name) != SIZE_MAX)
            return FAIL(SDB_INVALID, "\"%.*s\" is listed twice", SHOWN(field->name));
        field->service = route->service_count;
        field->next = route->fields[operation];
        route->fields[operation] = field;
    }
    return SDB_OK;
}

static sdb_status parse_service(struct graphql_route *route, struct arena *arena,
                                struct json object)
{
    enum { POOL, PATH, QUERY, MUTATION, COUNT };
    struct json_field fields[COUNT] = {
        {.name = "pool"}, {.name = "path"}, {.name = "query"}, {.name = "mutation"}};
    const char *pool = "", *path = "/graphql", *end;
    const size_t fields_before = route->field_count;

    if (route->service_count == GQL_MAX_SERVICES)
        return FAIL(SDB_INVALID, "there are more than %d services", GQL_MAX_SERVICES);
    TRY(sdb__fields_find(object, fields, COUNT));
    TRY(sdb__field_require(&fields[POOL]));
    TRY(sdb__field_text(&fields[POOL], arena, &pool));
    TRY(sdb__stored_check_name("pool", slice_of_text(pool)));
    TRY(sdb__field_text(&fields[PATH], arena, &path));
    for (end = path; ascii_is_print(*end) && *end != ' ';) end++;
    if (*path != '/' || *end)
        return FAIL(SDB_INVALID, "\"path\" must start with '/' and be percent-encoded");
    TRY(parse_fields(route, arena, GQL_QUERY, &fields[QUERY]));
    TRY(parse_fields(route, arena, GQL_MUTATION, &fields[MUTATION]));
    if (route->field_count == fields_before)
        return FAIL(SDB_INVALID, "a service must list its fields in \"query\" or \"mutation\"");
    route->services[route->service_count].pool = pool;
    route->services[route->service_count++].path = path;
    return SDB_OK;
}

static sdb_status parse(struct translation *translation, struct json configuration)
{
    enum { SERVICES, INTROSPECTION, DEPTH, SELECTIONS, BYTES, COUNT };
    struct json_field fields[COUNT] = {
        {.name = "services"}, {.name = "introspection"}, {.name = "max_depth"},
        {.name = "max_selections"}, {.name = "max_query_bytes"}};
    struct graphql_route *route = sdb__arena_alloc(&translation->arena, sizeof *route);

    if (!route) return SDB_NOMEM;
    *route = (struct graphql_route){
        .limits = {.max_depth = 16, .max_selections = 2000, .allows_introspection = true},
        .max_query_bytes = 128 << 10};
    translation->route = route;
    TRY(sdb__fields_find(configuration, fields, COUNT));
    TRY(sdb__field_flag(&fields[INTROSPECTION], &route->limits.allows_introspection));
    TRY(sdb__field_number(&fields[DEPTH], 1, 100, &route->limits.max_depth));
    TRY(sdb__field_number(&fields[SELECTIONS], 1, 50000, &route->limits.max_selections));
    TRY(sdb__field_number(&fields[BYTES], 1, 1 << 20, &route->max_query_bytes));
    for (struct json_steps steps = {.of = fields[SERVICES].value};
         json_starts(steps.of, '[') && sdb__json_next(&steps);)
        TRY(parse_service(route, &translation->arena, steps.value));
    if (!route->service_count) return FAIL(SDB_INVALID, "\"services\" must be a non-empty array");
    return SDB_OK;
}

/* Errors */

static void write_location(struct text_writer *out, const struct gql_token *token)
{
    sdb__write_format(out, "{\"line\":%u,\"column\":%u}", token->line, token->column);
}

/* Adds an error of the gateway's own, for a top-level field or with NULL for the request. */
static void add_error(struct graphql_call *call, const struct gql_field *field, const char *code,
                      const char *message)
{
    const struct gql_token *token = field ? field->node->tokens.from : call->document.mistake;
    struct text_writer *out = &call->errors;

    write_separator(out);
    write_text(out, "{\"message\":");
    write_cstring(out, message);
    if (token) {
        write_text(out, ",\"locations\":[");
        write_location(out, token);
        write_text(out, "]");
    }
    if (field) {
        write_text(out, ",\"path\":[");
        sdb__write_string(out, field->node->key.data, field->node->key.size);
        write_text(out, "]");
    }
    sdb__write_format(out, ",\"extensions\":{\"code\":\"%s\"}}", code);
}

static void fail_fetch(struct fetch *fetch, int status, const char *code, const char *message)
{
    struct graphql_call *call = fetch->call;

    fetch->status = status;
    if (fetch->is_for_schema) add_error(call, NULL, code, message);
    for (size_t i = 0; i < call->root_count; i++)
        if (call->roots[i].fetch == fetch) add_error(call, call->roots[i].field, code, message);
}

static int64_t integer_member(struct json object, const char *name)
{
    const struct json value = json_member(object, name);
    int64_t number;

    return sdb__fields_decode_integer(value.from, json_size(value), &number) ? number : 0;
}

/* Translates locations in the service's query to the client's, and drops those without a match. */
static void copy_locations(const struct fetch *fetch, struct json locations)
{
    struct text_writer *out = &fetch->call->errors;
    struct json_steps steps = {.of = locations};
    size_t count = 0;

    while (json_starts(locations, '[') && sdb__json_next(&steps)) {
        const struct gql_token *token =
            sdb__gql_source_of(&fetch->source_map, integer_member(steps.value, "line"),
                               integer_member(steps.value, "column"));

        if (!token) continue;
        write_separator(out);
        if (!count++) write_text(out, "\"locations\":[");
        write_location(out, token);
    }
    if (count) write_text(out, "]");
}

static size_t copy_errors(const struct fetch *fetch, struct json errors)
{
    struct text_writer *out = &fetch->call->errors;
    struct json_steps list = {.of = errors};
    size_t count = 0;

    for (; json_starts(errors, '[') && sdb__json_next(&list); count++) {
        struct json_steps members = {.of = list.value};

        write_separator(out);
        write_text(out, "{");
        if (*list.value.from != '{') {
            write_text(out, "\"message\":");
            sdb__write_string(out, list.value.from, json_size(list.value));
        }
        while (*list.value.from == '{' && sdb__json_next(&members)) {
            if (json_key_is(members.key, "locations")) {
                copy_locations(fetch, members.value);
                continue;
            }
            write_separator(out);
            write_slice(out, slice_of_json((struct json){members.key.from, members.value.to}));
        }
        write_text(out, "}");
    }
    return count;
}

/* The reply */

static sdb_status merge_schemas(struct graphql_call *call, struct gql_schema **out_schema)
{
    struct json schemas[GQL_MAX_SERVICES] = {{NULL, NULL}};
    const struct gql_schema_sources sources = {schemas, call->route->service_count, find_owner,
                                               call->route};

    for (const struct fetch *fetch = call->fetches; fetch; fetch = fetch->next) {
        if (!fetch->is_for_schema) continue;
        schemas[fetch->service] = json_member(fetch->data, "__schema");
        if (!json_starts(schemas[fetch->service], '{'))
            return FAIL(SDB_PEER, "the service \"%s\" did not send its schema",
                        call->route->services[fetch->service].pool);
    }
    return sdb__gql_merge_schemas(&call->base.arena, &sources, out_schema);
}

static void write_data(struct graphql_call *call)
{
    struct text_writer *out = &call->base.body;
    struct gql_schema *schema = NULL;
    sdb_status introspection = SDB_OK; /* after one failure, the other fields are not tried */

    write_text(out, "\"data\":{");
    for (size_t i = 0; i < call->root_count; i++) {
        const struct root_field *root = &call->roots[i];
        size_t start;

        write_member_key(out, root->field->node->key);
        start = out->buffer.size;
        if (root->fetch) {
            write_slice(out, root->value.from ? slice_of_json(root->value) : slice_of_text("null"));
        } else if (!root->field->node->selections) {
            write_cstring(out, gql_root_type(call->document.operation->kind));
        } else {
            if (introspection == SDB_OK && !schema) introspection = merge_schemas(call, &schema);
            if (introspection == SDB_OK)
                introspection = sdb__gql_introspect(schema, root->field, out);
            if (introspection == SDB_OK) continue;
            out->buffer.size = start;
            write_text(out, "null");
            add_error(call, root->field, "INTROSPECTION_FAILED", sdb_errmsg());
        }
    }
    write_text(out, "}");
}

/* Only a 200 has "data". */
static sdb_status write_reply(struct translate_call *base)
{
    struct graphql_call *call = (struct graphql_call *)base;
    struct text_writer *out = &call->base.body;

    write_text(out, "{");
    if (base->status == 200) write_data(call);
    if (call->errors.buffer.size) {
        write_separator(out);
        write_text(out, "\"errors\":[");
        write_slice(out, slice_of_writer(&call->errors));
        write_text(out, "]");
    }
    write_text(out, "}");
    if (call->errors.buffer.size || call->is_private)
        sdb__translate_add_header(&call->base, "cache-control", "no-store");
    return call->errors.failed ? SDB_NOMEM : SDB_OK;
}

static void on_reply_written(struct translate_call *base, sdb_status status)
{
    base->body.failed |= status != SDB_OK;
    sdb__translate_finish(base, base->status);
}

/* Introspection runs on a worker, because even a short query can visit a million values. */
static void reply(struct graphql_call *call, int status)
{
    bool introspects = false;

    for (const struct fetch *fetch = call->fetches; fetch; fetch = fetch->next)
        introspects |= fetch->is_for_schema && status == 200;
    call->base.status = status;
    sdb__timer_stop(call->base.loop, &call->base.deadline);
    sdb__translate_convert(&call->base, (struct conversion){write_reply, on_reply_written},
                           introspects);
}

static void reply_with_results(struct graphql_call *call)
{
    int status = call->fetches ? call->fetches->status : 200;

    for (const struct fetch *fetch = call->fetches; fetch; fetch = fetch->next)
        if (fetch->status == 200) status = 200;
    reply(call, status);
}

/* Fetches */

static void copy_response_headers(struct graphql_call *call, const struct proxy_response *response)
{
    for (size_t i = 0; i < response->header_count; i++) {
        const char *name = response->headers[i].name, *value = response->headers[i].value;

        /* One place stays free for Cache-Control. */
        if (sdb__http_has_token("set-cookie,vary,www-authenticate", name) &&
            call->base.header_count + 1 < HTTP_MAX_HEADERS)
            sdb__translate_add_header(&call->base, name, value);
        if (strcmp(name, "cache-control") == 0)
            call->is_private |= sdb__http_has_token(value, "private") ||
                                sdb__http_has_token(value, "no-store") ||
                                sdb__http_has_token(value, "no-cache");
    }
}

/* A service can supply only the fields that it was asked for. */
static void assign_values(struct fetch *fetch)
{
    struct graphql_call *call = fetch->call;
    struct root_field *const end = call->roots + call->root_count;
    struct json_steps steps = {.of = fetch->data};

    for (size_t count = 0; count < GQL_MAX_KEYS && sdb__json_next(&steps); count++)
        for (struct root_field *root = call->roots; root < end; root++)
            if (root->fetch == fetch && sdb__json_is_key(steps.key, root->field->node->key.data,
                                                         root->field->node->key.size))
                root->value = steps.value;
    for (const struct root_field *root = call->roots; root < end; root++)
        if (root->fetch == fetch && !root->value.from)
            add_error(call, root->field, "SERVICE_FAILED", "the service left out this field");
}

static sdb_status read_answer(struct fetch *fetch, const struct proxy_response *response)
{
    struct graphql_call *call = fetch->call;
    struct json answer = {NULL, NULL}, data;
    const char *body;

    call->received += response->body.size;
    if (call->received > TRANSLATE_MAX_REPLY)
        return FAIL(SDB_LIMIT, "the answers are larger than %d bytes", TRANSLATE_MAX_REPLY);
    body = arena_join(&call->base.arena, "", response->body);
    if (!body) return SDB_NOMEM;
    copy_response_headers(call, response);
    if (sdb__fields_parse(body, response->body.size, &answer) != SDB_OK) answer.from = NULL;
    data = json_member(answer, "data");
    if (!copy_errors(fetch, json_member(answer, "errors")) && !json_starts(data, '{'))
        return FAIL(SDB_PEER, "the service answered with HTTP status %d and no GraphQL response",
                    response->status);
    fetch->data = data;
    if (json_starts(data, '{')) assign_values(fetch);
    if (json_starts(data, '{') || (data.from && response->status < 400))
        fetch->status = 200;
    else
        fetch->status = response->status < 400 ? 400 : response->status;
    return SDB_OK;
}

static void advance(struct graphql_call *call);

static void release_fetch(struct fetch *fetch)
{
    if (fetch->running) sdb__proxy_cancel(fetch->running);
    sdb__backend_pool_release(fetch->pool);
    fetch->running = NULL;
    fetch->pool = NULL;
    writer_done(&fetch->request);
    sdb__buffer_done(fetch->request.allocator, &fetch->source_map);
}

static void on_fetched(void *context, const struct proxy_result *result,
                       const struct proxy_response *response)
{
    struct fetch *fetch = context;

    fetch->running = NULL;
    /* The proxy has logged result->error, which may name internal addresses. */
    if (!response && result->status == 504)
        fail_fetch(fetch, 504, "TIMEOUT", "the service did not answer in time");
    else if (!response)
        fail_fetch(fetch, result->status, "SERVICE_FAILED",
                   result->status == 502 ? "the service did not send a usable response"
                                         : result->error);
    else if (read_answer(fetch, response) != SDB_OK)
        fail_fetch(fetch,
                   response->status == 401 || response->status == 403 ? response->status : 502,
                   "SERVICE_FAILED", sdb_errmsg());
    release_fetch(fetch);
    advance(fetch->call);
}

static sdb_status start_fetch(struct fetch *fetch)
{
    struct graphql_call *call = fetch->call;
    struct proxy_options options = {
        .method = "POST", .target = call->route->services[fetch->service].path,
        .headers = call->base.forwarded, .header_count = call->base.forwarded_count,
        .host = sdb__http_find_header(call->base.forwarded, call->base.forwarded_count, "host"),
        .has_body = true, .body = slice_of_text(sdb__gql_schema_request()),
        .is_idempotent = call->document.operation->kind == GQL_QUERY};
    const struct gql_field *fields[GQL_MAX_KEYS];
    size_t count = 0;

    for (size_t i = 0; i < call->root_count; i++)
        if (call->roots[i].fetch == fetch) fields[count++] = call->roots[i].field;
    if (count) {
        TRY(sdb__gql_write_request(&call->document, fields, count, &fetch->request,
                                   &fetch->source_map));
        options.body = slice_of_writer(&fetch->request);
    }
    TRY(sdb__balancer_pool(call->base.translator->balancer,
                           call->route->services[fetch->service].pool, &fetch->pool));
    return sdb__proxy_call(fetch->pool, call->base.origin, &options, on_fetched, fetch,
                           &fetch->running);
}

/* Starts the fetches that may run now, and replies if none is left. */
static void advance(struct graphql_call *call)
{
    const bool is_serial =
        call->document.operation->kind == GQL_MUTATION && !MUTANT(graphql_mutations_overlap);
    bool is_waiting = false, is_stopped = false;

    for (struct fetch *fetch = call->fetches; fetch; fetch = fetch->next) {
        if (is_stopped)
            fail_fetch(fetch, 424, "NOT_EXECUTED", "not executed, because an earlier field failed");
        else if (!fetch->status && !fetch->running && start_fetch(fetch) != SDB_OK)
            fail_fetch(fetch, 503, "SERVICE_FAILED", sdb_errmsg());
        is_waiting |= !fetch->status;
        if (is_serial && is_waiting) return;
        is_stopped = is_serial && !json_starts(fetch->data, '{');
    }
    if (!is_waiting) reply_with_results(call);
}

static void expire(void *context)
{
    struct graphql_call *call = context;

    for (struct fetch *fetch = call->fetches; fetch; fetch = fetch->next) {
        if (fetch->running) fail_fetch(fetch, 504, "TIMEOUT", "the service did not answer in time");
        release_fetch(fetch);
    }
    advance(call);
}

static void destroy(struct translate_call *base)
{
    struct graphql_call *call = (struct graphql_call *)base;

    for (struct fetch *fetch = call->fetches; fetch; fetch = fetch->next) release_fetch(fetch);
    gql_document_done(&call->document);
    writer_done(&call->errors);
}

/* The request */

/* Returns the fetch that a field joins, or NULL without memory. */
static struct fetch *fetch_for(struct graphql_call *call, size_t service, bool is_for_schema)
{
    struct fetch **at = &call->fetches;

    for (; *at; at = &(*at)->next)
        if (call->document.operation->kind == GQL_QUERY && (*at)->service == service &&
            (*at)->is_for_schema == is_for_schema)
            return *at;
    *at = sdb__arena_alloc(&call->base.arena, sizeof **at);
    if (*at)
        **at = (struct fetch){.call = call, .service = service, .is_for_schema = is_for_schema,
                              .request.allocator = call->base.arena.allocator};
    return *at;
}

static sdb_status plan_field(struct graphql_call *call, struct gql_field *field)
{
    struct gql_document *document = &call->document;
    const enum gql_kind kind = document->operation->kind;
    const struct gql_node *node = field->node;
    struct root_field *root = &call->roots[call->root_count++];
    size_t service;

    root->field = field;
    if (has_prefix(node->name.data, "__")) {
        TRY(sdb__gql_plan_introspection(document, gql_root_type(kind), field));
        for (size_t i = 0; node->selections && i < call->route->service_count; i++)
            if (!fetch_for(call, i, true)) return SDB_NOMEM;
        return SDB_OK;
    }
    service = find_owner(call->route, kind, node->name);
    if (service == SIZE_MAX)
        return GQL_FAIL(document, node->tokens.from, "%s has no field \"%.*s\"",
                        gql_root_type(kind), SHOWN(node->name));
    root->fetch = fetch_for(call, service, false);
    return root->fetch ? SDB_OK : SDB_NOMEM;
}

struct parameters {
    const char *query, *operation_name;
    struct json variables;
};

static sdb_status read_url(struct arena *arena, const char *url_query, struct parameters *out)
{
    static const char *const names[] = {"query", "operationName", "variables"};
    const char *variables = "", **values[] = {&out->query, &out->operation_name, &variables};
    const size_t capacity = strlen(url_query) + 1;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char *value = sdb__arena_alloc(arena, capacity);
        const sdb_status status =
            value ? sdb__url_query_get(url_query, names[i], value, capacity, NULL) : SDB_NOMEM;

        if (status == SDB_NOTFOUND) continue;
        TRY(status);
        *values[i] = value;
    }
    return *variables ? sdb__fields_parse(variables, strlen(variables), &out->variables) : SDB_OK;
}

static sdb_status read_body(struct arena *arena, sdb_slice body, struct parameters *out)
{
    enum { QUERY, NAME, VARIABLES, EXTENSIONS, COUNT };
    struct json_field fields[COUNT] = {{.name = "query"}, {.name = "operationName"},
                                       {.name = "variables"}, {.name = "extensions"}};
    const char *copy = arena_join(arena, "", body);

    if (!copy) return SDB_NOMEM;
    TRY(sdb__fields_of_body(copy, body.size, fields, COUNT));
    out->variables = fields[VARIABLES].value;
    TRY(sdb__field_text(&fields[QUERY], arena, &out->query));
    return sdb__field_text(&fields[NAME], arena, &out->operation_name);
}

static sdb_status plan(struct graphql_call *call, const struct translate_request *request,
                       bool is_post)
{
    struct parameters given = {.query = "", .operation_name = ""};
    struct arena *arena = &call->base.arena;
    struct gql_field *fields;

    TRY(is_post ? read_body(arena, (sdb_slice){request->body, request->body_size}, &given)
                : read_url(arena, request->query ? request->query : "", &given));
    if (!*given.query) return FAIL(SDB_INVALID, "\"query\" is required");
    if (strlen(given.query) > call->route->max_query_bytes)
        return FAIL(SDB_LIMIT, "the query is larger than %zu bytes (max_query_bytes)",
                    (size_t)call->route->max_query_bytes);
    TRY(sdb__gql_parse(&call->document, slice_of_text(given.query)));
    TRY(sdb__gql_prepare(&call->document, given.operation_name, given.variables,
                         call->route->limits, &fields));
    for (; fields; fields = fields->next) TRY(plan_field(call, fields));
    return SDB_OK;
}

static void refuse(struct graphql_call *call, int status, const char *allow, const char *message)
{
    if (allow) sdb__translate_add_header(&call->base, "allow", allow);
    add_error(call, NULL, "BAD_REQUEST", message);
    reply(call, status);
}

/* Services receive JSON POSTs, so the gateway must refuse the writes that any web page can send. */
static void start(struct translate_call *base, const struct translate_request *request)
{
    struct graphql_call *call = (struct graphql_call *)base;
    const char *type = http_request_header(request->origin, "content-type");
    const bool is_post = strcmp(request->method, "POST") == 0;
    sdb_status status;

    call->route = base->translation->route;
    call->document.arena = &base->arena;
    call->errors.allocator = base->arena.allocator;
    base->forwarded[base->forwarded_count++] = (struct http_header){"content-type", JSON_TYPE};
    base->forwarded[base->forwarded_count++] = (struct http_header){"accept", JSON_TYPE};
    status = plan(call, request, is_post);
    base->body.failed = status == SDB_NOMEM;
    if (!is_post && !sdb__http_has_token("GET,HEAD", request->method))
        refuse(call, 405, "GET, POST", "a GraphQL request must be a GET or a POST");
    else if (is_post && (!type || !has_prefix(type, JSON_TYPE)))
        refuse(call, 415, NULL, "Content-Type must be " JSON_TYPE);
    else if (status != SDB_OK)
        refuse(call, 400, NULL, sdb_errmsg());
    else if (!is_post && call->document.operation->kind == GQL_MUTATION)
        refuse(call, 405, "POST", "a mutation must be a POST");
    else
        advance(call);
}

const struct translate_protocol sdb__translate_graphql = {
    .name = "graphql", .call_size = sizeof(struct graphql_call), .parse = parse, .start = start,
    .expire = expire, .destroy = destroy};
