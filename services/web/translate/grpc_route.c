/* SPDX-License-Identifier: Apache-2.0 */
/* grpc_route.c: turns an HTTP request into a unary gRPC call, and its result into the reply. */
#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/net/url.h"
#include "services/web/balancer/balancer.h"
#include "services/core/log.h"
#include "services/web/translate/protobuf.h"
#include "services/web/translate/translate_call.h"

enum {
    MAX_ATTEMPTS = 3,
    MAX_INLINE_BYTES = 16 << 10,       /* larger messages are converted on a worker */
    MAX_INLINE_WITH_DEFAULTS = 1 << 10 /* emit_defaults expands 2 bytes to a whole object */
};

enum code {
    CODE_OK = 0,
    CODE_UNKNOWN = 2,
    CODE_INVALID_ARGUMENT = 3,
    CODE_DEADLINE_EXCEEDED = 4,
    CODE_PERMISSION_DENIED = 7,
    CODE_RESOURCE_EXHAUSTED = 8,
    CODE_UNIMPLEMENTED = 12,
    CODE_INTERNAL = 13,
    CODE_UNAVAILABLE = 14,
    CODE_UNAUTHENTICATED = 16,
    CODE_COUNT = 17
};

static const struct {
    const char *name;
    int http_status;
} codes[CODE_COUNT] = {
    {"OK", 200}, {"CANCELLED", 499}, {"UNKNOWN", 500}, {"INVALID_ARGUMENT", 400},
    {"DEADLINE_EXCEEDED", 504}, {"NOT_FOUND", 404}, {"ALREADY_EXISTS", 409},
    {"PERMISSION_DENIED", 403}, {"RESOURCE_EXHAUSTED", 429}, {"FAILED_PRECONDITION", 400},
    {"ABORTED", 409}, {"OUT_OF_RANGE", 400}, {"UNIMPLEMENTED", 501}, {"INTERNAL", 500},
    {"UNAVAILABLE", 503}, {"DATA_LOSS", 500}, {"UNAUTHENTICATED", 401}};

struct grpc_route {
    struct pb_mapping mapping;
    const struct pb_method *method; /* NULL if the path chooses one of `service` */
    const char *service, *body_path;
    uint64_t max_metadata_bytes;
};

struct grpc_call {
    struct translate_call base;
    const struct grpc_route *route;
    const struct pb_method *method;
    sdb_slice json; /* the request's body */
    struct text_writer parameters, message;
    struct backend_pool *pool;
    struct pool_waiter waiter;
    struct backend_pick pick;
    struct grpc_exchange exchange;
    bool is_idempotent, has_client_deadline, has_reconnected;
    bool was_delayed; /* over half of the time had passed when a worker finished the request */
};

/* Configuration */

/* With a NULL name, it returns any method of the service. */
static const struct pb_method *find_method(const struct pb_schema *schema, sdb_slice service,
                                           const char *name)
{
    for (const struct pb_method *method = schema->methods; method; method = method->next) {
        const char *path = method->path + 1;

        if (slices_equal(service, (sdb_slice){path, strcspn(path, "/")}) &&
            (!name || strcmp(path + service.size + 1, name) == 0))
            return method;
    }
    return NULL;
}

static sdb_status bind_method(struct grpc_route *route, const char *full_name)
{
    const struct pb_schema *schema = &route->mapping.schema;
    const char *name = full_name + (*full_name == '/');
    const sdb_slice service = {name, strcspn(name, "/")};

    if (!schema->methods) return FAIL(SDB_INVALID, "the descriptor set has no services");
    if (name[service.size]) route->method = find_method(schema, service, name + service.size + 1);
    if (!route->method)
        return FAIL(SDB_INVALID, "there is no method \"%.100s\"; an example is \"%s\"", name,
                    schema->methods->path + 1);
    if (route->method->is_streaming)
        return FAIL(SDB_INVALID, "%s streams, and only unary methods are supported", name);
    return SDB_OK;
}

static sdb_status check_body_path(const struct grpc_route *route)
{
    const struct pb_type *type = route->method ? route->method->input : NULL;

    for (const char *path = route->body_path; *path;) {
        const sdb_slice name = {path, strcspn(path, ".")};
        const struct pb_field *field = type ? sdb__pb_field_by_name(type, name) : NULL;

        if (!field) return FAIL(SDB_INVALID, "\"body\" must name a request field of \"method\"");
        type = field->kind == PB_MESSAGE && !field->is_repeated ? field->type : NULL;
        path += name.size + (path[name.size] && path[name.size + 1]);
    }
    return SDB_OK;
}

static sdb_status load_schema(struct arena *arena, struct json base64, struct pb_schema *out_schema)
{
    struct arena scratch = {.allocator = arena->allocator};
    sdb_slice bytes = {"", 0};
    sdb_status status = sdb__fields_decode_string(base64, &scratch, &bytes);

    if (status == SDB_OK) status = sdb__pb_parse_base64(bytes, &scratch, &bytes);
    if (status == SDB_OK) {
        bytes.data = arena_join(arena, "", bytes);
        status = bytes.data ? sdb__pb_load(arena, bytes, out_schema) : SDB_NOMEM;
    }
    sdb__arena_done(&scratch);
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "\"descriptor_set\"");
}

static sdb_status parse(struct translation *translation, struct json configuration)
{
    enum { SET, METHOD, SERVICE, BODY, IGNORE_UNKNOWN, EMIT_DEFAULTS, PROTO_NAMES, LIMIT, COUNT };
    struct json_field fields[COUNT] = {
        {.name = "descriptor_set"}, {.name = "method"}, {.name = "service"}, {.name = "body"},
        {.name = "ignore_unknown"}, {.name = "emit_defaults"}, {.name = "proto_names"},
        {.name = "max_metadata_bytes"}};
    struct arena *arena = &translation->arena;
    struct grpc_route *route = arena_array(arena, 1, sizeof *route);
    const char *method = NULL;

    if (!route) return SDB_NOMEM;
    translation->route = route;
    route->body_path = "";
    route->max_metadata_bytes = 8192;
    TRY(sdb__grpc_client_load());
    TRY(sdb__fields_find(configuration, fields, COUNT));
    TRY(sdb__field_require(&fields[SET]));
    TRY(sdb__field_text(&fields[METHOD], arena, &method));
    TRY(sdb__field_text(&fields[SERVICE], arena, &route->service));
    TRY(sdb__field_text(&fields[BODY], arena, &route->body_path));
    TRY(sdb__field_flag(&fields[IGNORE_UNKNOWN], &route->mapping.ignore_unknown));
    TRY(sdb__field_flag(&fields[EMIT_DEFAULTS], &route->mapping.emit_defaults));
    TRY(sdb__field_flag(&fields[PROTO_NAMES], &route->mapping.proto_names));
    TRY(sdb__field_number(&fields[LIMIT], 1024, 49152, &route->max_metadata_bytes));
    TRY(load_schema(arena, fields[SET].value, &route->mapping.schema));
    if (!method == !route->service)
        return FAIL(SDB_INVALID, "exactly one of \"method\" and \"service\" is required");
    if (method) TRY(bind_method(route, method));
    if (route->service && !find_method(&route->mapping.schema, slice_of_text(route->service), NULL))
        return FAIL(SDB_INVALID, "there is no service \"%.100s\"; include its package in the name",
                    route->service);
    return check_body_path(route);
}

/* The reply */

/* Writes the details of a google.rpc.Status. One that cannot be converted stays in base64. */
static void write_details(struct grpc_call *call, const char *base64)
{
    const struct pb_mapping *mapping = &call->route->mapping;
    struct pb_field fields[] = {{.number = 1, .kind = PB_STRING}, {.number = 2, .kind = PB_BYTES}};
    const struct pb_type any = {
        .name = slice_of_text("Any"), .form = PB_FORM_ANY, .fields = fields, .field_count = 2};
    struct text_writer *out = &call->base.body;
    struct pb_reader status = {0};

    if (sdb__pb_parse_base64(slice_of_text(base64), &call->base.arena, &status.rest) != SDB_OK)
        return;
    write_text(out, ",\"details\":[");
    while (sdb__pb_next(&status)) {
        const sdb_slice detail = pb_bytes(status.record);
        const sdb_slice url = pb_bytes(sdb__pb_last(detail, 1, PB_LEN));
        const sdb_slice value = pb_bytes(sdb__pb_last(detail, 2, PB_LEN));
        size_t start;

        if (status.record.number != 3) continue;
        write_separator(out);
        start = out->buffer.size;
        if (sdb__pb_to_json(mapping, &any, detail, out) == SDB_OK) continue;
        out->buffer.size = start;
        write_text(out, "{\"@type\":");
        sdb__write_string(out, url.data, url.size);
        write_text(out, ",\"value_base64\":");
        sdb__write_base64(out, value.data, value.size);
        write_text(out, "}");
    }
    write_text(out, "]");
}

static void reply_error(struct grpc_call *call, int http_status, enum code code,
                        const char *message, const char *details)
{
    struct text_writer *out = &call->base.body;

    /* As a 504, a client's own short deadline would count towards the circuit breakers. */
    if (code == CODE_DEADLINE_EXCEEDED && call->has_client_deadline) http_status = 408;
    writer_done(out);
    write_text(out, "{\"error\":");
    write_cstring(out, message);
    sdb__write_format(out, ",\"code\":%d,\"status\":\"%s\"", (int)code, codes[code].name);
    if (details) write_details(call, details);
    write_text(out, "}");
    sdb__translate_finish(&call->base, http_status);
}

static const char *response_header(const struct grpc_call *call, const char *name)
{
    return sdb__http_find_header(call->exchange.headers, call->exchange.header_count, name);
}

/* True for what gRPC allows as an application's metadata. */
static bool is_metadata(struct http_header header)
{
    for (const char *at = header.value; *at; at++)
        if (!ascii_is_print(*at)) return false;
    return !header.name[strspn(header.name, "abcdefghijklmnopqrstuvwxyz0123456789-_.")] &&
           !has_prefix(header.name, "grpc-") && !has_prefix(header.name, "content-");
}

static void copy_response_metadata(struct grpc_call *call)
{
    for (size_t i = 0; i < call->exchange.header_count; i++) {
        const struct http_header header = call->exchange.headers[i];
        const char *name = i < call->exchange.first_trailer ? "grpc-metadata-" : "grpc-trailer-";

        if (!is_metadata(header)) continue;
        if (sdb__http_has_token("cache-control,cache-tag,vary", header.name)) name = "";
        name = arena_join(&call->base.arena, name, slice_of_text(header.name));
        if (name)
            sdb__translate_add_header(&call->base, name, header.value);
        else
            call->base.body.failed = true;
    }
}

static void reply_with_status(struct grpc_call *call, enum code code)
{
    const char *encoded = response_header(call, "grpc-message");
    const char *message = encoded ? encoded : codes[code].name;
    size_t size = strlen(message);
    char *decoded = sdb__arena_alloc(&call->base.arena, size + 1);

    if (decoded && sdb__url_decode(message, size, false, decoded, &size) == SDB_OK)
        message = decoded;
    reply_error(call, codes[code].http_status, code, message,
                response_header(call, "grpc-status-details-bin"));
}

static void reply_bad_response(struct grpc_call *call)
{
    (void)sdb__status_add(SDB_PEER, "bad response from the back end");
    sdb__backend_release(&call->pick, BACKEND_ERRORED);
    reply_error(call, 502, CODE_INTERNAL, sdb_errmsg(), NULL);
}

static sdb_status decode_response(struct translate_call *base)
{
    const struct grpc_call *call = (struct grpc_call *)base;
    const struct buffer *body = &call->exchange.response;
    const sdb_slice message = {body->data + GRPC_PREFIX_SIZE, body->size - GRPC_PREFIX_SIZE};

    return sdb__pb_to_json(&call->route->mapping, call->method->output, message, &base->body);
}

static void on_decoded(struct translate_call *base, sdb_status status)
{
    struct grpc_call *call = (struct grpc_call *)base;

    if (status != SDB_OK) {
        reply_bad_response(call);
        return;
    }
    sdb__backend_release(&call->pick, BACKEND_SUCCEEDED);
    sdb__translate_finish(base, 200);
}

/* gRPC's mapping for a reply without grpc-status, as from a proxy. CODE_OK: it has none. */
static enum code code_for_http_status(const char *status)
{
    if (sdb__http_has_token("429,502,503,504", status)) return CODE_UNAVAILABLE;
    if (strcmp(status, "401") == 0) return CODE_UNAUTHENTICATED;
    if (strcmp(status, "403") == 0) return CODE_PERMISSION_DENIED;
    return strcmp(status, "404") == 0 ? CODE_UNIMPLEMENTED : CODE_OK;
}

/* Finishes the call now or later, unless the response is invalid. */
static sdb_status reply_with_response(struct grpc_call *call)
{
    const char *status = response_header(call, "grpc-status");
    const struct buffer *body = &call->exchange.response;
    const size_t size = body->size - GRPC_PREFIX_SIZE;
    int64_t code;

    if (!status || !sdb__fields_decode_integer(status, strlen(status), &code)) {
        status = response_header(call, ":status");
        code = status ? code_for_http_status(status) : CODE_OK;
        if (code == CODE_OK)
            return FAIL(SDB_PEER, "HTTP status %s without a gRPC status", status ? status : "none");
    }
    copy_response_metadata(call);
    if (code != CODE_OK) {
        reply_with_status(call, code > 0 && code < CODE_COUNT ? (enum code)code : CODE_UNKNOWN);
        if (call->base.status != 408)
            sdb__backend_release(&call->pick,
                                 call->base.status < 500 ? BACKEND_SUCCEEDED : BACKEND_ERRORED);
        return SDB_OK;
    }
    if (body->size < GRPC_PREFIX_SIZE || __builtin_bswap32(get_u32(body->data + 1)) != size)
        return FAIL(SDB_PEER, "expected exactly one message");
    if (body->data[0]) return FAIL(SDB_PEER, "the message is compressed, which was not offered");
    sdb__timer_stop(call->base.loop, &call->base.deadline);
    sdb__translate_convert(
        &call->base, (struct conversion){decode_response, on_decoded},
        size > (call->route->mapping.emit_defaults ? MAX_INLINE_WITH_DEFAULTS : MAX_INLINE_BYTES));
    return SDB_OK;
}

/* Attempts */

/* Rounds up, so that the gateway's timer fires first. The value may have at most 8 digits. */
static void format_timeout(const struct translate_call *call, char *text, size_t capacity)
{
    const uint64_t now_ns = sdb__loop_now_ns(call->loop), end_ns = call->deadline.deadline_ns;
    const uint64_t ms = (end_ns > now_ns ? end_ns - now_ns : 0) / NET_MS + 1;
    const bool fits = ms < 100000000;

    (void)snprintf(text, capacity, "%" PRIu64 "%c", fits ? ms : ms / 1000 + 1, fits ? 'm' : 'S');
}

/* The size as HTTP/2 defines it. Past their limit, some servers break the shared connection. */
static size_t header_list_size(const struct http_header *headers, size_t count)
{
    size_t size = 32 * count;

    for (size_t i = 0; i < count; i++) size += strlen(headers[i].name) + strlen(headers[i].value);
    return size;
}

/* Only a route can supply a header that the gateway also sets. It replaces the gateway's. */
static bool replace_header(struct http_header *own, size_t count, struct http_header header)
{
    const char *name = strcmp(header.name, "host") == 0 ? ":authority" : header.name;

    for (size_t i = 0; i < count; i++) {
        if (strcmp(own[i].name, name) != 0) continue;
        own[i].value = header.value;
        return true;
    }
    return false;
}

static void send_attempt(struct grpc_call *call)
{
    struct translate_call *base = &call->base;
    const struct net_connect_options target = sdb__backend_connect_options(call->pick.backend);
    const struct net_address *peer = &base->origin->peer;
    char timeout[24], client[INET6_ADDRSTRLEN] = "";
    const struct http_header own[] = {
        {":method", "POST"}, {":scheme", target.tls ? "https" : "http"},
        {":path", call->method->path}, {":authority", sdb__backend_authority(call->pick.backend)},
        {"te", "trailers"}, {"grpc-timeout", timeout}, {"content-type", "application/grpc"},
        {"grpc-accept-encoding", "identity"}, {"x-forwarded-for", client},
        {"x-forwarded-proto", base->origin->is_tls ? "https" : "http"},
        {"x-forwarded-host", base->origin->host}};
    size_t count = sizeof own / sizeof *own;
    struct http_header *all = arena_array(&base->arena, count + base->forwarded_count, sizeof *all);

    if (!all) {
        reply_error(call, 503, CODE_RESOURCE_EXHAUSTED, "out of memory", NULL);
        return;
    }
    format_timeout(base, timeout, sizeof timeout);
    (void)inet_ntop(peer->is_v6 ? AF_INET6 : AF_INET, peer->ip, client, sizeof client);
    memcpy(all, own, sizeof own);
    for (size_t i = 0; i < base->forwarded_count; i++)
        if (is_metadata(base->forwarded[i]) &&
            !replace_header(all, sizeof own / sizeof *own, base->forwarded[i]))
            all[count++] = base->forwarded[i];
    if (header_list_size(all, count) > call->route->max_metadata_bytes) {
        reply_error(call, 431, CODE_RESOURCE_EXHAUSTED,
                    "the headers are larger than the route's max_metadata_bytes", NULL);
        return;
    }
    sdb__grpc_exchange_reset(&base->translator->grpc, &call->exchange, false);
    sdb__grpc_exchange_start(&base->translator->grpc, &call->exchange, target, all, count);
}

static bool pick_backend(struct grpc_call *call)
{
    const struct http_request *origin = call->base.origin;

    return sdb__backend_pick(call->pool, &origin->peer, origin, &call->pick) == SDB_OK;
}

static void send_first_attempt(void *context)
{
    struct grpc_call *call = context;

    if (pick_backend(call))
        send_attempt(call);
    else if (!sdb__backend_wait(call->pool, &call->waiter))
        reply_error(call, 503, CODE_UNAVAILABLE, sdb_errmsg(), NULL);
}

/* Chooses the back end for another attempt, if one is safe. */
static bool prepare_retry(struct grpc_call *call)
{
    const enum grpc_outcome outcome = call->exchange.outcome;
    const bool is_safe = outcome == GRPC_UNREACHABLE || outcome == GRPC_REFUSED ||
                         (outcome == GRPC_BROKEN && call->is_idempotent) ||
                         MUTANT(grpc_repeats_any_call);

    if (outcome == GRPC_UNREACHABLE &&
        sdb__backend_next_address(&call->pick, call->exchange.problem))
        return true;
    /* A connection that the server has retired says nothing about the server's health. */
    if (is_safe && !call->has_reconnected &&
        (outcome == GRPC_REFUSED || call->exchange.was_reused)) {
        call->has_reconnected = true;
        return true;
    }
    sdb__backend_release(&call->pick, outcome == GRPC_RESET ? BACKEND_ERRORED : BACKEND_FAILED);
    return is_safe && call->pick.attempts < MAX_ATTEMPTS && pick_backend(call);
}

static void on_exchange_done(void *context)
{
    struct grpc_call *call = context;
    const struct grpc_exchange *exchange = &call->exchange;

    if (exchange->outcome == GRPC_TOO_LARGE) {
        reply_error(call, 502, CODE_RESOURCE_EXHAUSTED, exchange->problem, NULL);
    } else if (exchange->outcome == GRPC_ANSWERED) {
        if (reply_with_response(call) != SDB_OK) reply_bad_response(call);
    } else if (prepare_retry(call)) {
        send_attempt(call);
    } else {
        /* The reason may name internal addresses, so only the log gets it. */
        SERVER_LOG(call->base.translator->server, LEVEL_WARN, "cannot make a gRPC call",
                   LOG_TEXT("pool", sdb__backend_pool_name(call->pool)),
                   LOG_TEXT("error", exchange->problem));
        reply_error(call, 502, CODE_UNAVAILABLE, "the back end did not send a usable response",
                    NULL);
    }
}

/* A client must not be able to eject back ends with short deadlines or slow conversions. */
static void expire(void *context)
{
    struct grpc_call *call = context;
    const bool blames_backend = !call->has_client_deadline && !call->was_delayed;

    sdb__backend_cancel_wait(call->pool, &call->waiter);
    sdb__grpc_exchange_reset(&call->base.translator->grpc, &call->exchange, blames_backend);
    sdb__backend_release(&call->pick, blames_backend ? BACKEND_FAILED : BACKEND_ABANDONED);
    reply_error(call, 504, CODE_DEADLINE_EXCEEDED, "the back end did not answer in time", NULL);
}

static void destroy(struct translate_call *base)
{
    struct grpc_call *call = (struct grpc_call *)base;

    sdb__grpc_exchange_reset(&base->translator->grpc, &call->exchange, false);
    sdb__backend_release(&call->pick, BACKEND_ABANDONED);
    if (call->pool) sdb__backend_cancel_wait(call->pool, &call->waiter);
    sdb__backend_pool_release(call->pool);
    writer_done(&call->parameters);
    writer_done(&call->message);
}

/* The request */

static sdb_status shorten_deadline(struct grpc_call *call, const char *text)
{
    static const char units[] = "HMSmun";
    static const uint64_t unit_ns[] = {3600 * NET_SECOND, 60 * NET_SECOND, NET_SECOND, NET_MS, 1000,
                                       1};
    const size_t digits = strspn(text, "0123456789");
    const char *unit = strlen(text) == digits + 1 ? strchr(units, text[digits]) : NULL;
    struct translate_call *base = &call->base;
    uint64_t timeout_ns;
    int64_t count;

    if (!unit || digits > 8 || !sdb__fields_decode_integer(text, digits, &count))
        return FAIL(SDB_INVALID, "Grpc-Timeout must be 1 to 8 digits and one of H, M, S, m, u, n");
    if (__builtin_mul_overflow((uint64_t)count, unit_ns[unit - units], &timeout_ns) ||
        timeout_ns >= base->deadline.deadline_ns - sdb__loop_now_ns(base->loop))
        return SDB_OK;
    call->has_client_deadline = true;
    sdb__timer_start(base->loop, &base->deadline, timeout_ns);
    return SDB_OK;
}

/* A server may close the shared connection over bad base64, so it gets the canonical form. */
static sdb_status normalize_binary(struct arena *arena, struct http_header *header)
{
    struct text_writer string = {.allocator = arena->allocator};
    sdb_slice bytes;
    const sdb_status status = sdb__pb_parse_base64(slice_of_text(header->value), arena, &bytes);

    if (status != SDB_OK) return sdb__status_add(status, "the header %.100s", header->name);
    sdb__write_base64(&string, bytes.data, bytes.size);
    header->value = string.failed ? NULL : arena_join(arena, "", (sdb_slice){
                                               string.buffer.data + 1, string.buffer.size - 2});
    writer_done(&string);
    return header->value ? SDB_OK : SDB_NOMEM;
}

static sdb_status read_headers(struct grpc_call *call)
{
    for (size_t i = 0; i < call->base.forwarded_count; i++) {
        struct http_header *header = &call->base.forwarded[i];
        const char *suffix = strrchr(header->name, '-');

        if (strcmp(header->name, "grpc-timeout") == 0)
            TRY(shorten_deadline(call, header->value));
        else if (i >= call->base.client_header_count && !is_metadata(*header))
            return FAIL(SDB_INVALID, "the header %.100s is not valid gRPC metadata", header->name);
        if (suffix && strcmp(suffix, "-bin") == 0) TRY(normalize_binary(&call->base.arena, header));
    }
    return SDB_OK;
}

static sdb_status encode_query(struct grpc_call *call, const char *query)
{
    for (struct url_parameter pair; query && sdb__url_query_next(&query, &pair);) {
        char *name = sdb__arena_alloc(&call->base.arena, pair.name_size + 1);
        char *value = sdb__arena_alloc(&call->base.arena, pair.value_size + 1);
        size_t size;

        if (!name || !value) return SDB_NOMEM;
        TRY(sdb__url_decode(pair.name, pair.name_size, true, name, &size));
        if (strlen(name) != size) return FAIL(SDB_INVALID, "a parameter's name has a NUL byte");
        TRY(sdb__url_decode(pair.value, pair.value_size, true, value, &size));
        TRY(sdb__pb_from_parameter(&call->route->mapping, call->method->input, name,
                                   (sdb_slice){value, size}, &call->parameters));
    }
    return SDB_OK;
}

/* The path comes last, so that neither the body nor the query can override it. */
static sdb_status encode_parameters(struct grpc_call *call, const struct translate_request *request)
{
    const struct grpc_route *route = call->route;
    struct text_writer *out = &call->parameters;

    TRY(encode_query(call, request->query));
    for (size_t i = 0; i < request->parameter_count; i++)
        if (route->method || strcmp(request->parameters[i].name, "method") != 0)
            TRY(sdb__pb_from_parameter(&route->mapping, call->method->input,
                                       request->parameters[i].name,
                                       slice_of_text(request->parameters[i].value), out));
    return SDB_OK;
}

static sdb_status encode_request(struct translate_call *base)
{
    struct grpc_call *call = (struct grpc_call *)base;
    const struct grpc_route *route = call->route;
    struct text_writer *out = &call->message;
    struct json body;

    sdb__write_bytes(out, (uint8_t[GRPC_PREFIX_SIZE]){0}, GRPC_PREFIX_SIZE);
    if (call->json.size) {
        TRY(sdb__fields_parse(call->json.data, call->json.size, &body));
        TRY(sdb__pb_from_json(&route->mapping, call->method->input, route->body_path, body, out));
    }
    write_slice(out, slice_of_writer(&call->parameters));
    if (out->failed) return SDB_NOMEM;
    if (out->buffer.size > GRPC_PREFIX_SIZE + GRPC_MAX_MESSAGE)
        return FAIL(SDB_LIMIT, "the encoded message is larger than %d bytes", GRPC_MAX_MESSAGE);
    put_u32(out->buffer.data + 1, __builtin_bswap32((uint32_t)out->buffer.size - GRPC_PREFIX_SIZE));
    return SDB_OK;
}

static void on_encoded(struct translate_call *base, sdb_status status)
{
    struct grpc_call *call = (struct grpc_call *)base;
    const uint64_t halfway_ns = base->origin->start_ns / 2 + base->deadline.deadline_ns / 2;

    call->was_delayed = call->json.size > MAX_INLINE_BYTES &&
                        sdb__loop_now_ns(base->loop) > halfway_ns;
    call->exchange.request = slice_of_writer(&call->message);
    if (status == SDB_NOMEM)
        reply_error(call, 503, CODE_RESOURCE_EXHAUSTED, "out of memory", NULL);
    else if (status != SDB_OK)
        reply_error(call, 400, CODE_INVALID_ARGUMENT, sdb_errmsg(), NULL);
    else
        send_first_attempt(call);
}

static void start(struct translate_call *base, const struct translate_request *request)
{
    struct grpc_call *call = (struct grpc_call *)base;
    const struct grpc_route *route = base->translation->route;
    const char *name =
        sdb__http_find_header(request->parameters, request->parameter_count, "method");
    sdb_status status;

    call->route = route;
    call->method = route->method;
    if (!call->method && name)
        call->method = find_method(&route->mapping.schema, slice_of_text(route->service), name);
    if (!call->method || call->method->is_streaming) {
        reply_error(call, 404, CODE_UNIMPLEMENTED,
                    "the path parameter {method} names no unary method of the service", NULL);
        return;
    }
    call->pool = request->pool;
    sdb__backend_pool_retain(call->pool);
    link_init(&call->waiter.link);
    call->waiter.task = (struct net_task){.run = send_first_attempt, .context = call};
    call->is_idempotent = sdb__http_has_token("GET,HEAD,PUT,DELETE", request->method);
    call->parameters.allocator = call->message.allocator = base->arena.allocator;
    call->exchange.arena = &base->arena;
    call->exchange.done = (struct net_task){.run = on_exchange_done, .context = call};
    call->json = (sdb_slice){request->body, request->body_size};
    call->json.data = arena_join(&base->arena, "", call->json); /* a job may outlive the client */
    status = call->json.data ? read_headers(call) : SDB_NOMEM;
    if (status == SDB_OK) status = encode_parameters(call, request);
    if (status == SDB_OK)
        sdb__translate_convert(base, (struct conversion){encode_request, on_encoded},
                               call->json.size > MAX_INLINE_BYTES);
    else
        on_encoded(base, status);
}

const struct translate_protocol sdb__translate_grpc = {
    .name = "grpc", .call_size = sizeof(struct grpc_call), .parse = parse, .start = start,
    .expire = expire, .destroy = destroy};
