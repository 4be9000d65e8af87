/* SPDX-License-Identifier: Apache-2.0 */
/* queue_routes.c: /v1/queues. Short writes run in a write batch, and scans on workers. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/net/url.h"
#include "services/core/api_job.h"
#include "services/core/json_schema.h"
#include "services/core/request_write.h"
#include "services/messaging/queue/http/queue_service.h"
#include "services/protocols/rest/query_values.h"

enum { MAX_WAIT_MS = 300000, DEFAULT_PAGE = 100 };

/* The `argument` of a route. */
struct queue_action {
    struct api_job_type job; /* first, for sdb__api_job_handle */
    mq_fn *run;              /* its context is a struct queue_call */
    unsigned open_flags, selection;
    enum mq_verb verb;
};

struct queue_call {
    const struct api_request *request;
    const struct queue_action *action;
    struct text_writer *out;
    struct arena arena;
    sdb_mq_batch batch;
    struct json body;
    struct buffer *undo; /* of a receive */
};

static sdb_status parse_body(const struct api_request *request, struct json *out_body)
{
    const struct http_request *http = request->http;

    return http->body_size ? sdb__fields_parse(http->body, http->body_size, out_body)
                           : sdb__fields_parse("{}", 2, out_body);
}

static sdb_status run_action(const struct api_request *request, sdb_txn *txn,
                             struct text_writer *out, struct buffer *undo)
{
    struct queue_call call = {request, request->route->argument, out,
                              .arena.allocator = out->allocator,
                              .batch.arena.allocator = out->allocator, .undo = undo};
    sdb_status status;

    TRY(parse_body(request, &call.body));
    status = sdb__mq_with(request->server->db, txn, queue_name_of(request),
                          call.action->open_flags, call.action->run, &call);
    if (request->route->reply.type) write_text(out, "\n");
    sdb__arena_done(&call.arena);
    sdb__mq_batch_done(&call.batch);
    return status;
}

static sdb_status run_in_write(struct api_request *request, sdb_txn *txn, struct text_writer *out)
{
    const struct queue_action *action = request->route->argument;
    sdb_keyspace *keyspace;

    if (action->open_flags & MQ_CREATE)
        TRY(sdb__write_keyspace(request->server, MQ_KEYSPACE, &keyspace));
    return run_action(request, txn, out, NULL);
}

static void handle_write(struct api_request *request)
{
    sdb__api_write(request, run_in_write, NULL);
}

static sdb_status run_in_job(struct api_job *job)
{
    return run_action(job->request, job->txn, &job->out, NULL);
}

static sdb_status step_job(struct api_job *job)
{
    TRY(job->request->route->role == SDB_ROLE_READ
            ? run_in_job(job) : sdb__api_job_transaction(job, false, run_in_job));
    return SDB_END;
}

/* ---- queues ------------------------------------------------------------------------------- */

/* `prefix` has the punctuation and the name of the member. */
static void write_number(struct text_writer *out, const char *prefix, uint64_t number)
{
    write_text(out, prefix);
    sdb__write_int(out, (int64_t)number);
}

static sdb_status write_queue(void *context, const sdb_mq_info *info)
{
    const struct queue_call *call = context;
    struct text_writer *out = call->out;
    const sdb_mq_options *options = info->options;

    sdb__write_format(out, "{\"name\":\"%s\",\"ready\":%" PRIu64 ",\"delayed\":%" PRIu64
                      ",\"leased\":%" PRIu64 ",\"dead\":%" PRIu64 ",\"is_estimate\":%s", info->name,
                      info->ready, info->delayed, info->leased, info->dead,
                      info->is_estimate ? "true" : "false");
    if (!mq_is_outbox(info->name)) {
        write_number(out, ",\"options\":{\"visibility_ms\":", options->visibility_ms);
        write_number(out, ",\"max_attempts\":", options->max_attempts);
        write_number(out, ",\"retry_ms\":", options->retry_ms);
        write_number(out, ",\"max_retry_ms\":", options->max_retry_ms);
        write_number(out, ",\"ttl_ms\":", options->ttl_ms);
        write_number(out, ",\"dedupe_ms\":", options->dedupe_ms);
        sdb__write_format(out, ",\"at_most_once\":%s", options->at_most_once ? "true" : "false");
        if (*options->push_url) {
            if (!call->request->credential.is_scoped) {
                write_text(out, ",\"push_url\":");
                write_cstring(out, options->push_url);
            }
            write_number(out, ",\"push_concurrency\":", options->push_concurrency);
        }
        write_text(out, "}");
    }
    write_text(out, "}");
    return SDB_OK;
}

static sdb_status show_queue(struct mq *mq, void *context)
{
    return sdb_mq_list(mq->db, mq->txn, mq->name, write_queue, context);
}

static sdb_status list_queue(void *context, const sdb_mq_info *info)
{
    struct api_job *job = context;
    const struct buffer *text = &job->out.buffer;

    if (job->out.failed) return SDB_NOMEM;
    TRY(sdb__api_job_check(job));
    TRY(sdb__api_job_check_size(job, text->size));
    if (!sdb__scope_lists(job->data, SCOPE_QUEUE, info->name)) return SDB_OK;
    if (text->data[text->size - 1] != '[') write_text(&job->out, ",\n");
    return write_queue(&(struct queue_call){job->request, .out = &job->out}, info);
}

static sdb_status list_queues(struct api_job *job)
{
    TRY(sdb__auth_scope(job->server, job->request->credential, job->data));
    write_text(&job->out, "{\"queues\":[");
    TRY(sdb_mq_list(job->server->db, NULL, NULL, list_queue, job));
    write_text(&job->out, "]}\n");
    return SDB_END;
}

static sdb_status check_webhook_scope(const struct api_request *request, const struct url *url)
{
    char target[sizeof url->host + sizeof "[]:65535"];

    (void)snprintf(target, sizeof target, strchr(url->host, ':') ? "[%s]:%u" : "%s:%u", url->host,
                   (unsigned)url->port);
    return sdb__auth_require(
        request->server, request->credential,
        (struct scope_need){SCOPE_WEBHOOK, scope_name(target), .writes = true});
}

/* A scoped token cannot read the webhook to send it back, so what it omits is kept. */
static sdb_status keep_hidden_webhook(const struct api_request *request, const sdb_mq_options *old,
                                      sdb_mq_options *options)
{
    if (*old->push_url && (options->push_url || options->push_authorization)) {
        struct url url;
        sdb_status status = sdb__url_parse(old->push_url, &url);

        if (status == SDB_OK) status = check_webhook_scope(request, &url);
        if (status == SDB_DENIED || status == SDB_INVALID) /* their messages name the host */
            return FAIL(SDB_DENIED, "the token's scope does not allow changing this queue's "
                                    "webhook; omit push_url and push_authorization to keep it");
        TRY(status);
    }
    /* The credentials must not follow the queue to another URL. */
    if (options->push_url && strcmp(options->push_url, old->push_url) != 0) return SDB_OK;
    options->push_url = old->push_url;
    if (!options->push_authorization) options->push_authorization = old->push_authorization;
    if (!options->push_concurrency) options->push_concurrency = old->push_concurrency;
    return SDB_OK;
}

static sdb_status replace_queue_options(struct mq *mq, void *context)
{
    struct queue_call *call = context;
    const struct queue_service *service = call->request->state;
    sdb_mq_options options;
    const char *given_url;
    struct url url;

    TRY(sdb__mq_parse_options(call->body, &call->arena, &options));
    if (!json_has_members(call->body)) return sdb__mq_ensure(mq);
    given_url = options.push_url;
    if (call->request->credential.is_scoped)
        TRY(keep_hidden_webhook(call->request, &mq->options, &options));
    TRY(sdb__mq_configure(mq, options));
    if (!given_url || !*given_url) return SDB_OK;
    TRY(sdb__url_parse(given_url, &url));
    TRY(check_webhook_scope(call->request, &url));
    return sdb__outbound_precheck(service->outbound, url.host, url.port);
}

static sdb_status put_queue(struct mq *mq, void *context)
{
    const struct queue_call *call = context;

    if (!call->request->credential.is_scoped) return replace_queue_options(mq, context);
    TRY(sdb__mq_ensure(mq));
    /* Without MQ_CREATE, opening loads the stored options. */
    return sdb__mq_with(mq->db, mq->txn, mq->name, 0, replace_queue_options, context);
}

static sdb_status drop_queue(struct mq *mq, void *context)
{
    (void)context;
    return sdb__mq_drop(mq);
}

/* ---- sending ------------------------------------------------------------------------------ */

static sdb_status check_batch_size(size_t count)
{
    if (count <= SDB_MQ_BATCH_MAX) return SDB_OK;
    return FAIL(SDB_LIMIT, "a batch may have at most %d messages", SDB_MQ_BATCH_MAX);
}

static sdb_status send_one(struct mq *mq, struct queue_call *call, struct json object)
{
    struct json_field fields[] = {MQ_SEND_FIELDS, {.name = "body"}, {.name = "body_base64"}};
    const struct json_field *text = &fields[MQ_SEND_FIELD_COUNT], *base64 = text + 1;
    sdb_mq_send_options options;
    const char *digits = "";
    sdb_status status;
    sdb_slice body;
    uint64_t id;

    sdb__arena_reset(&call->arena);
    TRY(sdb__fields_find(object, fields, sizeof fields / sizeof *fields));
    TRY(sdb__mq_parse_send_options(fields, &call->arena, &options));
    if (!text->value.from == !base64->value.from)
        return FAIL(SDB_INVALID, "a message needs either \"body\" or \"body_base64\"");
    TRY(sdb__field_text(base64, &call->arena, &digits));
    if (!text->value.from)
        TRY(sdb__query_decode_base64((sdb_slice){digits, strlen(digits)}, &call->arena, &body));
    else if (*text->value.from == '"')
        TRY(sdb__fields_decode_string(text->value, &call->arena, &body));
    else
        body = (sdb_slice){text->value.from, json_size(text->value)};
    status = sdb__mq_send(mq, body, &options, &id);
    if (status != SDB_EXISTS) TRY(status);
    write_number(call->out, "{\"id\":", id);
    write_text(call->out, status == SDB_EXISTS ? ",\"duplicate\":true}" : "}");
    return SDB_OK;
}

static sdb_status send_messages(struct mq *mq, void *context)
{
    struct queue_call *call = context;
    struct json_steps items = {.of = call->body};

    if (*call->body.from != '[') return send_one(mq, call, call->body);
    write_text(call->out, "[");
    for (size_t count = 1; sdb__json_next(&items); count++) {
        sdb_status status;

        TRY(check_batch_size(count));
        if (count > 1) write_text(call->out, ",");
        status = send_one(mq, call, items.value);
        if (status != SDB_OK) return sdb__status_add(status, "message %zu", count);
    }
    write_text(call->out, "]");
    return SDB_OK;
}

/* ---- receiving ---------------------------------------------------------------------------- */

static void write_messages(struct queue_call *call, bool with_states)
{
    struct text_writer *out = call->out;

    write_text(out, "{\"messages\":[");
    for (size_t i = 0; i < call->batch.count; i++) {
        const sdb_mq_message *message = &call->batch.messages[i];

        write_number(out, i ? ",\n{\"id\":" : "{\"id\":", message->id);
        if (with_states || *message->receipt) {
            write_text(out, with_states ? ",\"state\":" : ",\"receipt\":");
            write_cstring(out, with_states ? sdb_mq_state_name(message->state) : message->receipt);
        }
        write_text(out, ",");
        sdb__write_bytes_member(out, "body", message->body);
        write_number(out, ",\"attempts\":", message->attempts);
        write_number(out, ",\"priority\":", message->priority);
        write_number(out, ",\"sent_ms\":", message->sent_ms);
        write_number(out, ",\"visible_ms\":", message->visible_ms);
        if (message->expires_ms) write_number(out, ",\"expires_ms\":", message->expires_ms);
        if (*message->error) {
            write_text(out, ",\"error\":");
            write_cstring(out, message->error);
        }
        write_text(out, "}");
    }
    write_text(out, "]}");
}

struct receive_options {
    uint64_t max, wait_ms, visibility_ms;
};

static sdb_status parse_receive(const struct http_request *http, struct receive_options *out)
{
    struct json_field fields[] = {{.name = "max"}, {.name = "wait_ms"}, {.name = "visibility_ms"}};

    *out = (struct receive_options){.max = 1};
    TRY(sdb__fields_of_body(http->body, http->body_size, fields, sizeof fields / sizeof *fields));
    TRY(sdb__field_number(&fields[0], 1, SDB_MQ_BATCH_MAX, &out->max));
    TRY(sdb__field_number(&fields[1], 0, MAX_WAIT_MS, &out->wait_ms));
    return sdb__field_number(&fields[2], 1, SDB_MQ_DURATION_MAX_MS, &out->visibility_ms);
}

static sdb_status receive_messages(struct mq *mq, void *context)
{
    struct queue_call *call = context;
    struct receive_options options;

    TRY(parse_receive(call->request->http, &options));
    mq->undo = call->undo;
    if (!call->request->must_take_nothing)
        TRY(sdb__mq_receive(mq, options.max, options.visibility_ms, &call->batch));
    write_messages(call, false);
    return SDB_OK;
}

static sdb_status take_messages(struct api_request *request, sdb_txn *txn, struct text_writer *out,
                                struct buffer *taken)
{
    return run_action(request, txn, out, taken);
}

static sdb_status give_back_messages(struct api_request *request, sdb_txn *txn, sdb_slice taken)
{
    return sdb__mq_with(request->server->db, txn, queue_name_of(request), 0, sdb__mq_give_back,
                        &taken);
}

void sdb__queue_receive(struct api_request *request)
{
    static const struct api_take_type type = {take_messages, give_back_messages,
                                              QUEUE_NO_MESSAGES "\n"};

    sdb__api_take(request, &type);
}

static void handle_receive(struct api_request *request)
{
    struct receive_options options;
    const sdb_status status = parse_receive(request->http, &options);

    if (status == SDB_OK) sdb__queue_poll(request, options.max, options.wait_ms);
    else sdb__api_fail(request, status);
}

static sdb_status settle_list(struct mq *mq, struct queue_call *call, struct json list,
                              struct mq_settlement how)
{
    struct json_steps items = {.of = list};
    size_t stale = 0;

    if (*list.from != '[') return FAIL(SDB_INVALID, "\"receipts\" must be an array of strings");
    for (size_t count = 1; sdb__json_next(&items); count++) {
        sdb_status status;

        TRY(check_batch_size(count));
        TRY(sdb__field_text(&(struct json_field){"receipt", items.value}, &call->arena,
                            &how.receipt));
        status = sdb__mq_settle(mq, &how);
        if (status == SDB_OK) continue;
        if (status != SDB_NOTFOUND) return status;
        if (stale++) write_text(call->out, ",");
        write_cstring(call->out, how.receipt);
    }
    return SDB_OK;
}

static sdb_status settle_messages(struct mq *mq, void *context)
{
    static const size_t field_counts[] = {[MQ_ACK] = 2, [MQ_NACK] = 4, [MQ_REJECT] = 3,
                                          [MQ_EXTEND] = 3};
    struct queue_call *call = context;
    const bool extends = call->action->verb == MQ_EXTEND;
    struct mq_settlement how = {call->action->verb, .duration_ms = extends ? 0 : SDB_MQ_BACKOFF};
    struct json_field fields[] = {{.name = "receipt"}, {.name = "receipts"},
                                  {.name = extends ? "visibility_ms" : "error"},
                                  {.name = "delay_ms"}};
    sdb_status status;

    TRY(sdb__fields_find(call->body, fields, field_counts[how.verb]));
    if (!fields[0].value.from == !fields[1].value.from)
        return FAIL(SDB_INVALID, "the request needs either \"receipt\" or \"receipts\"");
    TRY(sdb__field_text(&fields[0], &call->arena, &how.receipt));
    if (!extends) TRY(sdb__field_text(&fields[2], &call->arena, &how.error));
    TRY(sdb__field_number(&fields[extends ? 2 : 3], extends, SDB_MQ_DURATION_MAX_MS,
                          &how.duration_ms));
    write_text(call->out, "{\"stale\":[");
    status = fields[1].value.from ? settle_list(mq, call, fields[1].value, how)
                                  : sdb__mq_settle(mq, &how);
    write_text(call->out, "]}");
    return status == SDB_NOTFOUND ? SDB_CONSTRAINT : status;
}

/* ---- operators ---------------------------------------------------------------------------- */

static sdb_status peek_messages(struct mq *mq, void *context)
{
    struct queue_call *call = context;
    uint64_t after = 0, limit = DEFAULT_PAGE;

    TRY(sdb__api_query_number(call->request, "after", 0, INT64_MAX, &after));
    TRY(sdb__api_query_number(call->request, "limit", 1, SDB_MQ_BATCH_MAX, &limit));
    TRY(sdb__mq_peek(mq, call->action->selection, after, limit, &call->batch));
    write_messages(call, true);
    return SDB_OK;
}

static sdb_status redrive_messages(struct mq *mq, void *context)
{
    struct queue_call *call = context;
    struct json_field fields[] = {{.name = "id"}, {.name = "max"}};
    uint64_t id = 0, max = UINT64_MAX, count;

    TRY(sdb__fields_find(call->body, fields, sizeof fields / sizeof *fields));
    TRY(sdb__field_number(&fields[0], 1, INT64_MAX, &id));
    TRY(sdb__field_number(&fields[1], 1, INT64_MAX, &max));
    TRY(sdb__mq_redrive(mq, id, max, &count));
    sdb__write_format(call->out, "{\"redriven\":%" PRIu64 "}", count);
    return SDB_OK;
}

static sdb_status delete_message(struct mq *mq, void *context)
{
    const sdb_slice text = ((struct queue_call *)context)->request->captures[1];
    int64_t id;

    if (!sdb__fields_decode_integer(text.data, text.size, &id) || id < 1)
        return FAIL(SDB_INVALID, "a message id is a positive integer");
    return sdb__mq_delete(mq, &(uint64_t){(uint64_t)id});
}

static sdb_status purge_messages(struct mq *mq, void *context)
{
    return sdb__mq_purge(mq, ((struct queue_call *)context)->action->selection);
}

/* ---- the routes --------------------------------------------------------------------------- */

#define QUEUE "/v1/queues/{queue}"
#define IN_BATCH(...)                                                                              \
    SDB_ROLE_WRITE, ROUTE_WRITE_BATCH, handle_write,                                               \
        &(const struct queue_action){.run = __VA_ARGS__}
#define ON_WORKER(role, fn, which)                                                                 \
    (role), 0, sdb__api_job_handle,                                                                \
        &(const struct queue_action){{.step = step_job}, (fn), MQ_ALLOW_OUTBOX,                    \
                                     .selection = (which)}

#define INTEGER(name) ",\"" name "\":" SCHEMA_INTEGER
#define STRING(name) ",\"" name "\":" SCHEMA_STRING
#define ONE_OR_MANY(schema) "{\"oneOf\":[" schema "," SCHEMA_ARRAY(schema) "]}"
#define OPTIONS                                                                                    \
    SCHEMA_OBJECT("\"at_most_once\":" SCHEMA_BOOLEAN INTEGER("visibility_ms")                      \
                  INTEGER("max_attempts") INTEGER("retry_ms") INTEGER("max_retry_ms")              \
                  INTEGER("ttl_ms") INTEGER("dedupe_ms") STRING("push_url")                        \
                  STRING("push_authorization") INTEGER("push_concurrency"))
#define INFO                                                                                       \
    SCHEMA_OBJECT("\"is_estimate\":" SCHEMA_BOOLEAN STRING("name") INTEGER("ready")                \
                  INTEGER("delayed") INTEGER("leased") INTEGER("dead") ",\"options\":" OPTIONS)
#define NEW_MESSAGE                                                                                \
    SCHEMA_OBJECT("\"body\":{}" STRING("body_base64") INTEGER("priority") INTEGER("delay_ms")      \
                  INTEGER("ttl_ms") STRING("dedupe_key"))
#define MESSAGES                                                                                   \
    SCHEMA_OBJECT("\"messages\":" SCHEMA_ARRAY(SCHEMA_OBJECT(                                      \
        "\"id\":" SCHEMA_INTEGER STRING("receipt") STRING("state") STRING("body")                  \
        STRING("body_base64") INTEGER("attempts") INTEGER("priority") INTEGER("sent_ms")           \
        INTEGER("visible_ms") INTEGER("expires_ms") STRING("error"))))
#define SETTLES(members)                                                                           \
    .body = {CONTENT_JSON, SCHEMA_OBJECT("\"receipt\":{\"type\":\"string\"}" members               \
                                         ",\"receipts\":" SCHEMA_ARRAY(SCHEMA_STRING))},           \
    .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"stale\":" SCHEMA_ARRAY(SCHEMA_STRING))}

static const struct route_parameter page[] = {
    {"after", "integer", "The last id of the previous page"},
    {"limit", "integer", "1 to 1000; by default 100"},
    {NULL, NULL, NULL}};

const struct route sdb__queue_routes[] = {
    {"GET", "/v1/queues", SDB_ROLE_READ, 0, sdb__api_job_handle,
     &(const struct api_job_type){.step = list_queues, .data_size = sizeof(struct token_scope)},
     "List queues and their message counts",
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"queues\":" SCHEMA_ARRAY(INFO))},
     .scope = {.rule = SCOPE_BY_HANDLER}},
    {"GET", QUEUE, ON_WORKER(SDB_ROLE_READ, show_queue, 0), "Show a queue",
     .reply = {CONTENT_JSON, INFO}, .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"PUT", QUEUE, IN_BATCH(put_queue, MQ_CREATE), "Create a queue, or replace its options",
     .body = {CONTENT_JSON, OPTIONS}, .status = 204, .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"DELETE", QUEUE, IN_BATCH(drop_queue), "Delete a queue and its messages", .status = 204,
     .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"POST", QUEUE "/messages", IN_BATCH(send_messages), "Send a message, or an array of them",
     .body = {CONTENT_JSON, ONE_OR_MANY(NEW_MESSAGE)},
     .reply = {CONTENT_JSON,
               ONE_OR_MANY(SCHEMA_OBJECT("\"duplicate\":" SCHEMA_BOOLEAN INTEGER("id")))},
     .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"POST", QUEUE "/receive", SDB_ROLE_WRITE, ROUTE_WRITE_BATCH | ROUTE_TAKES, handle_receive,
     &(const struct queue_action){.run = receive_messages},
     "Lease messages, waiting up to wait_ms for the first",
     .body = {CONTENT_JSON,
              SCHEMA_OBJECT("\"max\":" SCHEMA_INTEGER INTEGER("wait_ms") INTEGER("visibility_ms"))},
     .reply = {CONTENT_JSON, MESSAGES}, .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"POST", QUEUE "/ack", IN_BATCH(settle_messages, .verb = MQ_ACK), "Acknowledge messages",
     SETTLES(""), .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"POST", QUEUE "/nack", IN_BATCH(settle_messages, .verb = MQ_NACK), "Report failed attempts",
     SETTLES(STRING("error") INTEGER("delay_ms")), .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"POST", QUEUE "/reject", IN_BATCH(settle_messages, .verb = MQ_REJECT),
     "Make leased messages dead letters", SETTLES(STRING("error")),
     .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"POST", QUEUE "/extend", IN_BATCH(settle_messages, .verb = MQ_EXTEND), "Renew leases",
     SETTLES(INTEGER("visibility_ms")), .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"GET", QUEUE "/messages", ON_WORKER(SDB_ROLE_READ, peek_messages, 0),
     "List messages without leasing them", page, .reply = {CONTENT_JSON, MESSAGES},
     .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"DELETE", QUEUE "/messages", IN_BATCH(purge_messages), "Delete all messages", .status = 204,
     .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"DELETE", QUEUE "/messages/{id}", IN_BATCH(delete_message, MQ_ALLOW_OUTBOX),
     "Delete a message in any state", .status = 204, .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"GET", QUEUE "/dead", ON_WORKER(SDB_ROLE_READ, peek_messages, SDB_MQ_DEAD_ONLY),
     "List dead letters", page, .reply = {CONTENT_JSON, MESSAGES},
     .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"DELETE", QUEUE "/dead", ON_WORKER(SDB_ROLE_WRITE, purge_messages, SDB_MQ_DEAD_ONLY),
     "Delete all dead letters", .status = 204, .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {"POST", QUEUE "/redrive", ON_WORKER(SDB_ROLE_WRITE, redrive_messages, 0),
     "Make one dead letter, or all of them, ready again",
     .body = {CONTENT_JSON, SCHEMA_OBJECT("\"id\":" SCHEMA_INTEGER INTEGER("max"))},
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"redriven\":" SCHEMA_INTEGER)},
     .scope = {SCOPE_BY_NAME, SCOPE_QUEUE}},
    {.method = NULL}};
