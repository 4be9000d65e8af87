/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_request.c: sends a request, and turns the reply into a status.
 *
 * A call passes the store's circuit breaker once, and makes up to `max_attempts` attempts with
 * exponential backoff. Only transient failures are retried and counted by the breaker: network
 * errors, timeouts, malformed replies, and the replies in which a store asks for a retry.
 *
 * A refusal can reveal the bucket's region, the store's clock, a need for Content-MD5, or keys that
 * have expired. Each of these is corrected at most once in a call, and costs it no attempt.
 */
#include "engine/remote/s3/s3_request.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/md.h"
#include "engine/base/status.h"
#include "engine/remote/http/reply_policy.h"
#include "engine/remote/s3/s3_signing.h"
#include "engine/text/ascii_text.h"
#include "engine/text/base64.h"

#define KEY_ERRORS                                                                                 \
    " InvalidAccessKeyId SignatureDoesNotMatch ExpiredToken InvalidToken InvalidTokenId "          \
    "TokenRefreshRequired "
#define THROTTLING_ERRORS                                                                          \
    " SlowDown SlowDownRead SlowDownWrite Throttling ThrottlingException RequestLimitExceeded "    \
    "TooManyRequests KMS.ThrottlingException "
#define LAST_DATE_MS UINT64_C(253402300800000) /* the end of the year 9999 */

enum {
    TIMEOUTS_MAX = 2, /* a silent store costs a whole timeout each time */
    THROTTLE_PAUSE_MAX_S = 20,
    SKEW_MIN_MS = 60 * 1000, /* a smaller difference is not the cause of a refusal */
    ERROR_BODY_MAX = 1 << 20,
    SECRET_WINDOW = 8
};

enum { CORRECTS_REGION = 1, CORRECTS_CLOCK = 2, CORRECTS_CHECKSUM = 4, CORRECTS_KEYS = 8 };

struct s3_call {
    struct s3_request *request;
    struct s3_exchange exchange;
    /* The next three are of one attempt. */
    struct arena arena;
    struct s3_config config;
    struct s3_learned learned;
    struct buffer reply;
    char payload_hash[SIGV4_HEX_SIZE], content_md5[BASE64_LENGTH(MD5_SIZE) + 1];
    sdb_status cancel_status;
    unsigned timeouts, corrections;
};

sdb_status sdb__s3_request_fail(const struct s3_request *request, sdb_status status)
{
    return sdb__status_add(status, "cannot %s %.150s/%.150s", request->verb,
                           request->store->base.url, request->key);
}

static sdb_status check_cancelled(void *context)
{
    struct s3_call *call = context;
    const struct object_cancel *cancel = call->request->cancel;
    const struct s3_store *store = call->request->store;

    if (cancel && cancel->check) call->cancel_status = cancel->check(cancel->context);
    if (call->cancel_status == SDB_OK && store->is_cancelled && !call->request->is_cleanup &&
        store->is_cancelled(store->context))
        call->cancel_status = SDB_CANCELLED;
    if (call->cancel_status == SDB_OK) return SDB_OK;
    return FAIL(call->cancel_status, "interrupted%s",
                call->cancel_status == SDB_TIMEOUT ? "; the time limit was exceeded" : "");
}

/* ---- the reply ---------------------------------------------------------------------------- */

static bool is_success(const struct s3_reply_head *head)
{
    return head->status >= 200 && head->status < 300;
}

static sdb_status receive(void *context, const void *data, size_t size)
{
    struct s3_call *call = context;
    struct object_read *read = call->request->read;
    const sdb_allocator *a = call->arena.allocator;
    const bool is_ok = is_success(&call->exchange.head);

    if (!read || !is_ok) {
        if (call->reply.size + size > (is_ok ? S3_XML_MAX : ERROR_BODY_MAX))
            return FAIL(SDB_IO, "the store sent an oversized reply with HTTP status %u",
                        call->exchange.head.status);
        return sdb__buffer_append(a, &call->reply, data, size);
    }
    if (size > read->size - read->done)
        return FAIL(SDB_IO, "the store sent more than the requested range");
    if (read->buffer)
        TRY(sdb__buffer_append(a, read->buffer, data, size));
    else
        memcpy((char *)read->memory + read->done, data, size);
    read->done += size;
    return SDB_OK;
}

/* A store may quote a part of the request, so any piece of a secret counts. */
static bool quotes_secret(const char *text, const char *secret)
{
    const size_t size = secret ? strlen(secret) : 0;
    const size_t window = size < SECRET_WINDOW ? size : SECRET_WINDOW, text_size = strlen(text);

    for (size_t i = 0; window && i + window <= text_size; i++)
        if (memmem(secret, size, text + i, window)) return true;
    return false;
}

static void copy_without_secrets(const struct s3_config *config, char *to, size_t capacity,
                                 const char *text)
{
    ascii_copy_printable(to, capacity, text ? text : "");
    if (quotes_secret(to, config->keys.secret) || quotes_secret(to, config->keys.token)) *to = '\0';
}

static bool is_one_of(const char *code, const char *list)
{
    const char *at = *code ? strstr(list, code) : NULL;

    return at && at[-1] == ' ' && at[strlen(code)] == ' ';
}

/* Returns the status for a failed reply, and the cause in our own words. */
static sdb_status classify(unsigned http, const char *code, const char **out_cause,
                           bool *out_is_transient)
{
    /* NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): conditions, then results */
    static const struct {
        unsigned http;
        const char *codes;
        sdb_status status;
        const char *cause;
    } rules[] = {
        {0, " NoSuchBucket ", SDB_INVALID, "the bucket does not exist"},
        {0, " NoSuchUpload ", SDB_NOTFOUND, "the multipart upload was aborted"},
        {0, " RequestTimeTooSkewed ", SDB_DENIED, "this machine's clock differs from the store's"},
        {401, KEY_ERRORS, SDB_DENIED, "the store rejected the credentials"},
        {507, " QuotaExceeded XMinioStorageFull XMinioAdminBucketQuotaExceeded ", SDB_FULL,
         "the store is full"},
        {403, " ", SDB_DENIED, "access denied; check the credentials and the bucket's policy"},
        {404, " ", SDB_NOTFOUND, "no such object"},
        {412, " PreconditionFailed ", SDB_EXISTS, "the object already exists"},
        {416, " ", SDB_END, "the range is past the end of the object"}};

    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        if ((!http || http != rules[i].http) && !is_one_of(code, rules[i].codes)) continue;
        *out_cause = rules[i].cause;
        return rules[i].status;
    }
    /* A store answers 501 for a feature that it lacks. */
    *out_is_transient = (http && http != 501 && http_reply_is_transient(http)) ||
                        is_one_of(code, THROTTLING_ERRORS) ||
                        is_one_of(code, " InternalError RequestTimeout OperationAborted "
                                        "ConditionalRequestConflict IncompleteBody BadDigest "
                                        "XAmzContentSHA256Mismatch ");
    *out_cause = http / 100 == 3 ? "the store sent a redirect; check AWS_REGION and the endpoint"
                                 : "the store reported an error";
    return SDB_PEER;
}

static sdb_status fail_reply(struct s3_call *call)
{
    const struct s3_request *request = call->request;
    const struct s3_config *config = &call->config;
    const char *configured = request->store->config.region;
    const struct s3_reply_head *head = &request->head;
    const char *cause, *raw_code = request->document.code;
    char code[48], message[160], region[sizeof head->region];
    const sdb_status status =
        classify(head->status, raw_code ? raw_code : "", &cause, &call->exchange.is_transient);

    copy_without_secrets(config, code, sizeof code, raw_code);
    copy_without_secrets(config, message, sizeof message, request->document.message);
    copy_without_secrets(config, region, sizeof region, head->region);
    if (status > 0 && raw_code) atomic_store(&request->store->has_seen_bucket, true);
    if (status > 0) return FAIL(status, "%s", cause);
    if (*region && strcmp(region, configured) != 0 &&
        (head->status / 100 == 3 || (head->status == 400 && strcmp(region, config->region) != 0)))
        return FAIL(SDB_INVALID, "the bucket is in region %s, not %s; set AWS_REGION", region,
                    configured);
    return FAIL(status, "%s (HTTP %u%s%s%s%s)", cause, head->status, *code ? " " : "", code,
                *message ? ": " : "", message);
}

static sdb_status check_range(const struct s3_reply_head *head, struct object_read *read)
{
    const bool is_partial = head->status == 206;
    const uint64_t total = is_partial ? head->range_total : read->done;

    if (is_partial ? !head->has_range || head->range_first != read->offset ||
                         head->range_last - head->range_first + 1 != read->done ||
                         (read->done < read->size && head->range_last + 1 != total)
                   : head->status != 200 || (read->offset && read->done))
        return FAIL(SDB_IO, "the store sent another range than the requested one");
    read->info = (struct object_info){total, head->modified_ms, head->etag};
    return SDB_OK;
}

static sdb_status interpret(struct s3_call *call)
{
    struct s3_request *request = call->request;
    struct s3_document *document = &request->document;
    sdb_status status = SDB_OK;

    if (!is_success(&request->head)) {
        /* The body is optional, and a proxy may send HTML. */
        if (sdb__s3_xml_parse(call->reply.data, call->reply.size, document) == SDB_NOMEM)
            return SDB_NOMEM;
        return fail_reply(call);
    }
    if (request->read) status = check_range(&request->head, request->read);
    if (request->expected_root) {
        status = sdb__s3_xml_parse(call->reply.data, call->reply.size, document);
        /* An upload can fail after its status line was sent. */
        if (status == SDB_OK && !strcmp(document->root, "Error")) return fail_reply(call);
        if (status == SDB_OK && strcmp(document->root, request->expected_root) != 0)
            status = FAIL(SDB_IO, "the store's reply is not a %s", request->expected_root);
    }
    call->exchange.is_transient = status == SDB_IO;
    if (status == SDB_OK) atomic_store(&request->store->has_seen_bucket, true);
    return status;
}

/* ---- attempts ----------------------------------------------------------------------------- */

static sdb_status send_on_idle_connection(struct s3_store *store, struct s3_exchange *exchange)
{
    struct s3_connection connection = {0};
    sdb_status status;
    bool is_kept;

    (void)pthread_mutex_lock(&store->mutex);
    if (store->idle_count) connection = store->idle[--store->idle_count];
    (void)pthread_mutex_unlock(&store->mutex);
    status = sdb__s3_http_run(&connection, exchange);
    (void)pthread_mutex_lock(&store->mutex);
    is_kept = status == SDB_OK && store->idle_count < S3_IDLE_CONNECTIONS_MAX;
    if (is_kept) store->idle[store->idle_count++] = connection;
    (void)pthread_mutex_unlock(&store->mutex);
    if (!is_kept) sdb__s3_connection_done(&connection);
    return status;
}

static uint64_t store_time_ms(const struct s3_call *call)
{
    return (uint64_t)((int64_t)sdb__clock_unix_ms() + call->learned.clock_offset_ms);
}

static sdb_status load_keys(struct s3_call *call, const struct s3_keys *rejected,
                            struct s3_keys *out_keys)
{
    struct s3_store *store = call->request->store;
    struct s3_lookup lookup = {.config = &store->config, .arena = &call->arena,
                               .cancel = {check_cancelled, call}};
    const sdb_status status =
        sdb__s3_keys_get(&store->keys, &lookup, store_time_ms(call), rejected);

    call->exchange.is_transient = lookup.is_transient;
    *out_keys = lookup.keys;
    return status;
}

/* Each attempt is signed again, with the current time, keys and region. */
static sdb_status sign(struct s3_call *call)
{
    const struct s3_request *request = call->request;
    struct s3_store *store = request->store;
    struct s3_signing signing = {request, &call->config, call->payload_hash, NULL, 0};

    (void)pthread_mutex_lock(&store->mutex);
    call->learned = store->learned;
    (void)pthread_mutex_unlock(&store->mutex);
    call->config = store->config;
    if (*call->learned.region) call->config.region = call->learned.region;
    if (*call->learned.region && call->config.is_amazon)
        call->config.endpoint = sdb__s3_amazon_endpoint(&call->config);
    TRY(load_keys(call, NULL, &call->config.keys));
    if (call->learned.needs_md5 && !strcmp(request->method, "PUT")) {
        uint8_t digest[MD5_SIZE];

        if (!*call->content_md5) {
            sdb__md5(request->body_size ? request->body : "", request->body_size, "", 0, digest);
            (void)sdb__base64_write(digest, sizeof digest, call->content_md5);
        }
        signing.content_md5 = call->content_md5;
    }
    signing.now_ms = store_time_ms(call);
    return sdb__s3_sign_request(&call->arena, &signing, &call->exchange);
}

static sdb_status attempt(struct s3_call *call)
{
    struct s3_request *request = call->request;
    const uint64_t factor = request->timeout_factor ? request->timeout_factor : 1;

    call->exchange = (struct s3_exchange){
        .config = &call->config, .method = request->method, .body = request->body,
        .body_size = request->body_size, .timeout_ms = request->store->config.timeout_ms * factor,
        .cancel = {check_cancelled, call}, .receive = receive, .context = call};
    call->reply.size = 0;
    request->head = call->exchange.head;
    sdb__arena_reset(&call->arena);
    sdb__s3_document_done(&request->document);
    if (request->read) request->read->done = 0;
    if (request->read && request->read->buffer) request->read->buffer->size = 0;
    TRY(sign(call));
    TRY(send_on_idle_connection(request->store, &call->exchange));
    request->head = call->exchange.head;
    return interpret(call);
}

/* ---- corrections -------------------------------------------------------------------------- */

/* Stores what a refusal reveals about the bucket. Returns the correction, or 0. */
static unsigned learn_from_refusal(struct s3_call *call, struct s3_learned *learned)
{
    const struct s3_request *request = call->request;
    const struct s3_reply_head *head = &request->head;
    const char *code = s3_first(request->document.code, "");
    const char *region = s3_first(head->region, s3_first(request->document.region, ""));
    const int64_t error_ms = (int64_t)head->date_ms - (int64_t)store_time_ms(call);

    if (!(call->corrections & CORRECTS_REGION) && head->status <= 400 &&
        sdb__s3_is_region(region) && strcmp(region, call->config.region) != 0) {
        (void)snprintf(learned->region, sizeof learned->region, "%.*s", S3_REGION_MAX, region);
        return CORRECTS_REGION;
    }
    if (!(call->corrections & CORRECTS_CLOCK) && head->date_ms && head->date_ms < LAST_DATE_MS &&
        (head->status == 400 || head->status == 403) &&
        (error_ms > SKEW_MIN_MS || error_ms < -SKEW_MIN_MS)) {
        learned->clock_offset_ms = call->learned.clock_offset_ms + error_ms;
        return CORRECTS_CLOCK;
    }
    if (!call->learned.needs_md5 && head->status == 400 && !strcmp(request->method, "PUT") &&
        is_one_of(code, " InvalidRequest InvalidArgument MissingContentMD5 ")) {
        learned->needs_md5 = true;
        return CORRECTS_CHECKSUM;
    }
    return 0;
}

/* A reply to HEAD has no code, so any refusal may be about the keys. */
static bool may_reject_keys(const struct s3_request *request)
{
    const unsigned http = request->head.status;

    return http == 401 || is_one_of(s3_first(request->document.code, ""), KEY_ERRORS) ||
           ((http == 400 || http == 403) && !strcmp(request->method, "HEAD"));
}

/* A refused request had no effect, and is sent again at once if something can be corrected. */
static sdb_status attempt_with_corrections(struct s3_call *call)
{
    struct s3_store *store = call->request->store;

    for (;;) {
        const sdb_status status = attempt(call);
        const unsigned http = call->request->head.status;
        unsigned correction;
        struct s3_keys keys;

        if (http < 300 || http >= 500) return status;
        (void)pthread_mutex_lock(&store->mutex);
        correction = learn_from_refusal(call, &store->learned);
        (void)pthread_mutex_unlock(&store->mutex);
        if (!correction && !(call->corrections & CORRECTS_KEYS) && may_reject_keys(call->request)) {
            TRY(load_keys(call, &call->config.keys, &keys));
            if (!sdb__s3_keys_equal(&keys, &call->config.keys)) correction = CORRECTS_KEYS;
        }
        if (!correction) return status;
        assert(!(call->corrections & correction));
        call->corrections |= correction;
    }
}

/* ---- retries ------------------------------------------------------------------------------ */

static bool is_throttled(const struct s3_request *request)
{
    const unsigned http = request->head.status;

    return http == 429 || (http == 503 && !strcmp(request->method, "HEAD")) ||
           is_one_of(s3_first(request->document.code, ""), THROTTLING_ERRORS);
}

static bool stops_waiting(void *context)
{
    return check_cancelled(context) != SDB_OK;
}

/* Throttled attempts have a budget of time, and the others one of attempts. */
static sdb_status attempt_with_retries(struct s3_call *call)
{
    const struct s3_request *request = call->request;
    const unsigned throttle_ms = request->is_cleanup ? 0 : request->store->config.throttle_ms;
    sdb_retry_options options = SDB_RETRY_OPTIONS_INIT, patient;
    sdb_retry retry, throttled;
    uint64_t last_ns = sdb__clock_now_ns();

    options.jitter = SDB_JITTER_EQUAL;
    options.first_ns = 50 * SDB_MS_NS;
    patient = options;
    patient.most_ns = THROTTLE_PAUSE_MAX_S * SDB_SECOND_NS;
    patient.within_ns = throttle_ms * SDB_MS_NS;
    options.most_ns = 5 * SDB_SECOND_NS;
    options.within_ns = 86400 * SDB_SECOND_NS;
    options.tries = request->is_cleanup ? 1 : request->store->config.max_attempts;
    sdb_retry_begin(&retry, &options, last_ns, sdb__random_seed());
    sdb_retry_begin(&throttled, &patient, last_ns, sdb__random_seed());
    last_ns += patient.within_ns;
    for (;;) {
        const sdb_status status = attempt_with_corrections(call);
        const bool is_patient = throttle_ms && is_throttled(request);
        const uint64_t now_ns = sdb__clock_now_ns();
        const uint64_t asked_ns = is_patient ? request->head.retry_after_s * SDB_SECOND_NS : 0;
        uint64_t wait_ns;

        call->timeouts += status == SDB_TIMEOUT;
        if (!call->exchange.is_transient || call->timeouts == TIMEOUTS_MAX ||
            (asked_ns && now_ns + asked_ns > last_ns) ||
            !sdb_retry_again(is_patient ? &throttled : &retry, now_ns, &wait_ns))
            return status;
        if (wait_ns < asked_ns) wait_ns = asked_ns;
        if (!sdb__clock_sleep_unless(wait_ns, stops_waiting, call)) return call->cancel_status;
    }
}

static sdb_status call_through_breaker(struct s3_call *call)
{
    struct s3_store *store = call->request->store;
    const uint64_t begun_ns = sdb__clock_now_ns();
    const unsigned ticket = sdb_breaker_enter(store->breaker, begun_ns, NULL);
    sdb_status status = ticket ? attempt_with_retries(call) : SDB_BUSY;
    const bool has_failed = call->exchange.is_transient && call->cancel_status == SDB_OK;
    const uint64_t now_ns = sdb__clock_now_ns();

    (void)pthread_mutex_lock(&store->mutex);
    if (has_failed) (void)snprintf(store->last_failure, sizeof store->last_failure, "%s",
                                   sdb_errmsg());
    if (!ticket)
        status = FAIL(SDB_BUSY, "the circuit breaker is open after repeated failures: %s",
                      store->last_failure);
    (void)pthread_mutex_unlock(&store->mutex);
    if (ticket) sdb_breaker_leave(store->breaker, ticket, now_ns, now_ns - begun_ns, has_failed);
    return status;
}

sdb_status sdb__s3_request_run(struct s3_request *request)
{
    const sdb_allocator *a = request->store->base.allocator;
    struct s3_call call = {.request = request, .arena.allocator = a};
    const size_t key_size = strlen(request->store->prefix) + strlen(request->key);
    sdb_status status;

    request->document.arena.allocator = a;
    if (key_size > OBJECT_KEY_MAX || (!*request->key && !request->is_for_bucket)) {
        status = FAIL(SDB_INVALID, "an object's key has 1 to %d bytes", OBJECT_KEY_MAX);
    } else {
        sdb__s3_hash_payload(request->body, request->body_size, call.payload_hash);
        status = call_through_breaker(&call);
    }
    sdb__arena_done(&call.arena);
    sdb__buffer_done(a, &call.reply);
    if (!request->expected_root) sdb__s3_request_done(request);
    if (status == SDB_NOMEM) status = FAIL(SDB_NOMEM, "out of memory");
    return status == SDB_OK ? SDB_OK : sdb__s3_request_fail(request, status);
}

void sdb__s3_request_done(struct s3_request *request)
{
    sdb__s3_document_done(&request->document);
}
