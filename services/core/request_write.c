/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_write.c: idempotent retries, and HTTP writes that run in a write batch.
 *
 * The key of a stored reply is the token's id (u64) and the Idempotency-Key, so clients with
 * different tokens cannot read each other's replies. Its value is the HTTP status (u16, 0 for the
 * route's usual one) and the body.
 */
#include "services/core/request_write.h"

#include <assert.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "services/core/fence.h"
#include "services/core/log.h"
#include "services/core/server_parts.h"

#define REQUEST_KEYSPACE "sdb/requests"

enum { TOKEN_ID_BYTES = 8, STATUS_BYTES = 2 };

/* ---- idempotency keys --------------------------------------------------------------------- */

struct stored_key {
    uint8_t bytes[TOKEN_ID_BYTES + IDEMPOTENCY_KEY_MAX];
    sdb_slice key;
    uint64_t fingerprint;
};

sdb_status sdb__idempotency_check_header(struct api_request *request)
{
    const char *key = http_request_header(request->http, "idempotency-key");
    size_t size = 0;

    if (!key) return SDB_OK;
    while (ascii_is_print(key[size])) size++;
    if (!size || key[size] || size > IDEMPOTENCY_KEY_MAX)
        return FAIL(SDB_INVALID, "Idempotency-Key must have 1 to %d printable ASCII characters",
                    IDEMPOTENCY_KEY_MAX);
    if (request->credential.role >= SDB_ROLE_WRITE) request->idempotency_key = key;
    return SDB_OK;
}

uint64_t sdb__idempotency_fingerprint(const struct api_request *request)
{
    const struct http_request *http = request->http;
    const char *const parts[] = {http->method, http->path, http->query};
    uint64_t digest = sdb__digest(http->body_size ? http->body : "", http->body_size, 0);

    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        digest = sdb__digest(parts[i], strlen(parts[i]), digest);
    return digest;
}

static void describe_request(const struct api_request *request, struct stored_key *out_stored)
{
    const size_t size = strlen(request->idempotency_key);

    put_u64(out_stored->bytes, request->credential.token_id);
    memcpy(out_stored->bytes + TOKEN_ID_BYTES, request->idempotency_key, size);
    out_stored->key = (sdb_slice){out_stored->bytes, TOKEN_ID_BYTES + size};
    out_stored->fingerprint = sdb__idempotency_fingerprint(request);
}

sdb_status sdb__idempotency_prepare(const struct api_request *request)
{
    return request->idempotency_key ? sdb__request_table_create(request->server->requests) : SDB_OK;
}

static sdb_status load_reply(struct write_attempt *attempt, sdb_txn *txn)
{
    struct stored_key stored;
    sdb_slice value;
    sdb_status status;

    describe_request(attempt->request, &stored);
    status = sdb__request_load(attempt->request->server->requests, txn, stored.key,
                               stored.fingerprint, &value);
    if (status == SDB_NOTFOUND || MUTANT(server_ignores_idempotency_key)) return SDB_OK;
    if (status == SDB_CONSTRAINT) {
        *attempt->http_status = 422;
        return FAIL(status, "this Idempotency-Key was already used for a different request");
    }
    TRY(status);
    if (value.size < STATUS_BYTES) return FAIL(SDB_CORRUPT, "a stored reply is damaged");
    attempt->is_replayed = true;
    attempt->out->buffer.size = 0;
    *attempt->http_status = get_u16(value.data);
    sdb__write_bytes(attempt->out, (const uint8_t *)value.data + STATUS_BYTES,
                     value.size - STATUS_BYTES);
    return attempt->out->failed ? SDB_NOMEM : SDB_OK;
}

sdb_status sdb__idempotency_replay(struct write_attempt *attempt, sdb_txn *txn)
{
    sdb_status status;

    attempt->is_replayed = false;
    if (!attempt->request->idempotency_key) return SDB_OK;
    if (txn) return load_reply(attempt, txn);
    TRY(sdb_txn_begin(attempt->request->server->db, SDB_TXN_WRITE, &txn));
    status = load_reply(attempt, txn);
    sdb_txn_abort(txn);
    return status;
}

bool sdb__idempotency_is_repeated(const struct api_request *request)
{
    struct text_writer out = {.allocator = request->server->allocator};
    struct write_attempt attempt = {.request = request, .out = &out, .http_status = &(int){0}};
    const sdb_status status = sdb__idempotency_replay(&attempt, NULL);

    writer_done(&out);
    return status != SDB_OK || attempt.is_replayed;
}

static sdb_status store_reply(const struct write_attempt *attempt, sdb_txn *txn)
{
    const sdb_server *server = attempt->request->server;
    const struct buffer *body = &attempt->out->buffer;
    const size_t size = STATUS_BYTES + body->size;
    struct stored_key stored;
    uint8_t *value;
    sdb_status status;

    if (size > REQUEST_RESULT_MAX)
        return FAIL(SDB_LIMIT, "with an Idempotency-Key, the reply may have at most %d bytes",
                    REQUEST_RESULT_MAX - STATUS_BYTES);
    value = sdb__mem_alloc(server->allocator, size);
    if (!value) return SDB_NOMEM;
    put_u16(value, (uint16_t)*attempt->http_status);
    if (body->size) memcpy(value + STATUS_BYTES, body->data, body->size);
    describe_request(attempt->request, &stored);
    status = sdb__request_record(server->requests, txn, stored.key, stored.fingerprint,
                                 (sdb_slice){value, size}, sdb__clock_unix_ms());
    sdb__mem_free(server->allocator, value);
    return status;
}

sdb_status sdb__api_attempt(struct write_attempt *attempt, sdb_txn *txn)
{
    sdb_status status;

    attempt->out->buffer.size = 0;
    TRY(sdb__idempotency_replay(attempt, txn));
    if (attempt->is_replayed) return SDB_OK;
    status = sdb__fence_check_request(attempt->request->http, txn);
    if (status == SDB_DENIED) *attempt->http_status = 412;
    TRY(status);
    TRY(attempt->run(attempt->context));
    if (attempt->out->failed) return SDB_NOMEM;
    if (attempt->is_prepared) return SDB_OK;
    return attempt->request->idempotency_key ? store_reply(attempt, txn) : SDB_OK;
}

void sdb__api_mark_replayed(struct api_request *request)
{
    (void)sdb__http_add_header(request->http, "Idempotent-Replayed", "true");
}

/* ---- writes in a batch -------------------------------------------------------------------- */

struct batched_request {
    struct server_write write;
    struct write_attempt attempt;
    struct api_request *request;
    sdb_status (*fn)(struct api_request *request, sdb_txn *txn, struct text_writer *out);
    void (*committed)(struct api_request *request);
    sdb_txn *txn;
    struct text_writer out;
    void (*declined)(struct api_request *request);
};

static sdb_status call_handler(void *context)
{
    struct batched_request *batched = context;

    return batched->fn(batched->request, batched->txn, &batched->out);
}

static sdb_status run_in_batch(void *context, sdb_txn *txn)
{
    struct batched_request *batched = context;
    sdb_keyspace *table;

    if (batched->request->idempotency_key)
        TRY(sdb__write_keyspace(batched->request->server, REQUEST_KEYSPACE, &table));
    if (http_request_header(batched->request->http, EXTERNAL_FENCE_HEADER))
        TRY(sdb__write_keyspace(batched->request->server, FENCES_KEYSPACE, &table));
    batched->txn = txn;
    batched->request->http_status = 0;
    return sdb__api_attempt(&batched->attempt, txn);
}

static void reply_after_batch(void *context, sdb_status status)
{
    struct batched_request *batched = context;
    struct api_request *request = batched->request;
    const sdb_server *server = request->server;
    const struct route *route = request->route;
    const int chosen = request->http_status, usual = route->status ? route->status : 200;

    if (status == SDB_OK) {
        if (batched->attempt.is_replayed) sdb__api_mark_replayed(request);
        else if (batched->committed) batched->committed(request);
        sdb__http_reply(request->http, chosen ? chosen : usual, route->reply.type,
                        batched->out.buffer.data, batched->out.buffer.size);
    } else if (status == SDB_END && batched->declined) {
        batched->declined(request);
    } else if (status == SDB_READONLY && server->parts->leadership.is_replicated) {
        sdb__api_reroute(request);
    } else if (chosen >= 400 && status == batched->write.status) {
        sdb__api_error(request, chosen, status, "%s", sdb_errmsg());
    } else {
        sdb__api_fail(request, status);
    }
    writer_done(&batched->out);
    sdb__mem_free(server->allocator, batched);
}

static void init_batched(struct batched_request *batched, struct api_request *request)
{
    *batched = (struct batched_request){
        .write = {.run = run_in_batch, .done = reply_after_batch, .context = batched},
        .attempt = {.request = request, .out = &batched->out, .http_status = &request->http_status,
                    .run = call_handler, .context = batched},
        .request = request,
        .out.allocator = request->server->allocator};
}

void sdb__api_write_or_decline(struct api_request *request,
                               sdb_status (*fn)(struct api_request *request, sdb_txn *txn,
                                                struct text_writer *out),
                               void (*committed)(struct api_request *request),
                               void (*declined)(struct api_request *request))
{
    struct batched_request *batched = sdb__mem_alloc(request->server->allocator, sizeof *batched);

    if (!batched) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    init_batched(batched, request);
    batched->fn = fn;
    batched->committed = committed;
    batched->declined = declined;
    sdb__write_submit(request->server, &batched->write);
}

void sdb__api_write(struct api_request *request,
                    sdb_status (*fn)(struct api_request *request, sdb_txn *txn,
                                     struct text_writer *out),
                    void (*committed)(struct api_request *request))
{
    sdb__api_write_or_decline(request, fn, committed, NULL);
}

/* ---- writes that take something ----------------------------------------------------------- */

struct take_request {
    struct batched_request batched; /* first, so that reply_after_batch frees all */
    const struct api_take_type *type;
    struct buffer taken;
    size_t max_reply;
    bool is_too_large;          /* its last run was undone for that */
    struct list_link link;      /* in router.takes, in the order of their commits */
    struct take_request *older; /* it gives back after this one has ended */
    struct net_task give_back_task;
    void (*next_step)(struct take_request *take); /* after the pending confirmation */
};

static bool has_client_left(const struct take_request *take)
{
    return sdb__http_client_has_left(take->batched.request->http) &&
           !MUTANT(forwarded_work_outlives_requester);
}

static void prepare_take(void *context)
{
    struct take_request *take = context;

    take->batched.request->must_take_nothing = has_client_left(take);
    take->taken.size = 0;
    take->is_too_large = false;
}

static sdb_status run_take(void *context)
{
    struct take_request *take = context;
    struct batched_request *batched = &take->batched;

    take->taken.size = 0;
    TRY(take->type->take(batched->request, batched->txn, &batched->out, &take->taken));
    take->is_too_large = take->taken.size && batched->out.buffer.size > take->max_reply;
    return take->is_too_large ? SDB_END : SDB_OK;
}

static sdb_status run_give_back(void *context, sdb_txn *txn)
{
    const struct take_request *take = context;

    return take->type->give_back(take->batched.request, txn,
                                 (sdb_slice){take->taken.data, take->taken.size});
}

static void submit_take(struct take_request *take)
{
    take->max_reply = sdb__http_max_safe_reply(take->batched.request->http);
    sdb__write_submit(take->batched.request->server, &take->batched.write);
}

static void finish_take(struct take_request *take, sdb_status status)
{
    link_remove(&take->link);
    if (take->older) submit_take(take->older);
    sdb__buffer_done(take->batched.request->server->db->allocator, &take->taken);
    reply_after_batch(&take->batched, status);
}

/* If the take stands for certain, its reply is the last chance of what it has taken. */
static void after_give_back(void *context, sdb_status status)
{
    struct take_request *take = context;
    struct batched_request *batched = &take->batched;
    struct api_request *request = batched->request;

    if (status == SDB_OK) {
        batched->out.buffer.size = 0;
        write_text(&batched->out, take->type->empty_reply); /* it fits: the reply was longer */
    } else {
        SERVER_LOG(request->server, LEVEL_WARN, "cannot give back what a lost client has taken",
                   LOG_TEXT("path", request->http->path), LOG_TEXT("error", sdb_errmsg()));
    }
    finish_take(take, sdb__outcome_is_unknown(status) ? status : SDB_OK);
}

/* The next unanswered take from the same queue or group, or NULL. */
static struct take_request *find_newer_take(const struct take_request *take)
{
    const struct api_request *request = take->batched.request;
    const struct list_link *list = &request->server->parts->router.takes;

    for (struct list_link *at = take->link.next; at != list; at = at->next) {
        struct take_request *newer = CONTAINER_OF(at, struct take_request, link);

        if (strcmp(newer->batched.request->http->path, request->http->path) == 0) return newer;
    }
    return NULL;
}

/* Takes are undone newest first, because a group's offset can only step back over its last one. */
static void start_give_back(void *context)
{
    struct take_request *take = context, *newer = find_newer_take(take);

    take->batched.write =
        (struct server_write){.run = run_give_back, .done = after_give_back, .context = take};
    assert(!newer || !newer->older);
    if (newer) newer->older = take;
    else submit_take(take);
}

/* A give-back starts in a task, when the later takes of the same commit are listed too. */
static void deliver_or_give_back(struct take_request *take)
{
    if (!has_client_left(take)) {
        finish_take(take, SDB_OK);
        return;
    }
    take->give_back_task = (struct net_task){.run = start_give_back, .context = take};
    sdb__loop_defer(take->batched.request->server->loop, &take->give_back_task);
}

static void after_confirmation(struct http_request *http, enum http_event event)
{
    struct take_request *take = ((struct api_request *)http->user)->user;

    (void)event;
    sdb__http_watch(http, NULL);
    take->next_step(take);
}

static void confirm_client(struct take_request *take, enum http_reply_size size,
                           void (*next_step)(struct take_request *take))
{
    struct http_request *http = take->batched.request->http;

    take->next_step = next_step;
    if (sdb__http_confirm_client(http, size)) next_step(take);
    else sdb__http_watch(http, after_confirmation);
}

/* Unless the commit was slow, the first confirmation still holds. */
static void after_take(void *context, sdb_status status)
{
    struct take_request *take = context;
    const struct api_request *request = take->batched.request;

    if (status == SDB_END && take->is_too_large) {
        confirm_client(take, HTTP_LARGE_REPLY, submit_take);
    } else if (status == SDB_OK && take->taken.size && !request->idempotency_key) {
        link_append(&request->server->parts->router.takes, &take->link);
        confirm_client(take, HTTP_UNKNOWN_REPLY, deliver_or_give_back);
    } else {
        finish_take(take, status);
    }
}

void sdb__api_take(struct api_request *request, const struct api_take_type *type)
{
    struct take_request *take = sdb__mem_alloc(request->server->allocator, sizeof *take);

    if (!take) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    init_batched(&take->batched, request);
    take->batched.write.prepare = prepare_take;
    take->batched.write.done = after_take;
    take->batched.attempt.run = run_take;
    take->type = type;
    take->taken = (struct buffer){0};
    take->older = NULL;
    link_init(&take->link);
    request->user = take;
    confirm_client(take, HTTP_UNKNOWN_REPLY, submit_take);
}
