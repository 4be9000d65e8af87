/* SPDX-License-Identifier: Apache-2.0 */
/*
 * topic_push.c: groups whose messages the server posts to a URL, through the outbox.
 *
 * One transaction moves the group past a batch and puts a reference to it in the outbox. The next
 * batch follows when that one is delivered or dead, so order is kept and a backlog is not copied.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/heap_local.h"
#include "engine/net/url.h"
#include "engine/remote/http/reply_policy.h"
#include "index/model/model.h"
#include "services/core/outbound_http.h"
#include "services/messaging/queue/http/dispatcher.h"
#include "services/messaging/topic/http/topic_service.h"

#define PUSH_KIND OUTBOX_PREFIX "topics"

enum { DEFAULT_ATTEMPTS = 10, TIMEOUT_MS = 30000, MAX_RUNNING = 64, BATCH_BYTES = 1024 * 1024 };
enum { TOPIC, GROUP, URL, AUTHORIZATION, TEXTS };

struct subscription {
    struct {
        uint64_t limit, max_attempts, outbox_id;
    } record;
    char texts[TEXTS][SDB_MQ_URL_MAX + 1];
};

static sdb_status decode_subscription(sdb_slice value, struct subscription *out_push)
{
    TRY(sdb__topic_decode(&value, &out_push->record, sizeof out_push->record));
    for (int i = 0; i < TEXTS; i++) {
        sdb_slice text;

        if (!topic_next_text(&value, &text) || text.size > SDB_MQ_URL_MAX)
            return topic_fail_damaged();
        memcpy(out_push->texts[i], text.data, text.size);
        out_push->texts[i][text.size] = '\0';
    }
    return SDB_OK;
}

static sdb_status load_subscription(const struct topic_store *store, uint64_t topic_id,
                                    const char *group, struct subscription *out_push)
{
    struct topic_key key;
    sdb_slice value;

    if (!store->keyspace) return SDB_NOTFOUND;
    TRY(sdb_get(store->txn, store->keyspace, sdb__topic_push_key(&key, topic_id, group), &value));
    return decode_subscription(value, out_push);
}

static sdb_status save_subscription(const struct topic_log *log, const struct subscription *push)
{
    uint8_t value[sizeof *push + (size_t)TOPIC_RECORD_NUMBERS * VARINT_MAX];
    size_t size = sdb__topic_encode(value, &push->record, sizeof push->record);
    struct topic_key key;

    for (int i = 0; i < TEXTS; i++) {
        const sdb_slice text = topic_text(push->texts[i]);

        size += sdb__varint_put(value + size, text.size);
        memcpy(value + size, text.data, text.size);
        size += text.size;
    }
    return sdb_put(log->store->txn, log->store->keyspace,
                   sdb__topic_push_key(&key, log->topic.id, push->texts[GROUP]),
                   (sdb_slice){value, size});
}

static sdb_status copy_printable(char *to, const char *text)
{
    size_t size = 0;

    while (ascii_is_print(text[size])) size++;
    if (text[size] || size > SDB_MQ_URL_MAX)
        return FAIL(SDB_INVALID, "\"url\" and \"authorization\" must be printable ASCII, of at "
                    "most %d bytes", SDB_MQ_URL_MAX);
    memcpy(to, text, size + 1);
    return SDB_OK;
}

sdb_status sdb__topic_apply_subscribe(struct topic_change *change)
{
    const struct topic_service *service = change->request->state;
    struct json_field fields[] = {
        {.name = "url"}, {.name = "authorization"}, {.name = "limit"}, {.name = "max_attempts"}};
    const char *texts[TEXTS] = {change->topic, change->group, "", ""};
    struct subscription push = {0};
    struct topic_store store;
    HEAP_LOCAL(struct topic_group, group, 1, change->arena.allocator);
    sdb_keyspace *outbox;
    struct url url;

    if (!group) return SDB_NOMEM;
    TRY(sdb__topic_store_open(change->db, change->txn, &store));
    TRY(sdb__topic_group_load(&store, change->topic, change->group, group));
    TRY(topic_errors_only(load_subscription(&store, group->log.topic.id, change->group, &push)));
    push.record.limit = TOPIC_DEFAULT_PAGE;
    push.record.max_attempts = DEFAULT_ATTEMPTS;
    TRY(sdb__fields_find(change->body, fields, sizeof fields / sizeof *fields));
    TRY(sdb__field_require(&fields[0]));
    TRY(sdb__field_text(&fields[0], &change->arena, &texts[URL]));
    TRY(sdb__field_text(&fields[1], &change->arena, &texts[AUTHORIZATION]));
    TRY(sdb__field_number(&fields[2], 1, SDB_TOPIC_BATCH_MAX, &push.record.limit));
    TRY(sdb__field_number(&fields[3], 1, SDB_MQ_ATTEMPTS_MAX, &push.record.max_attempts));
    for (int i = 0; i < TEXTS; i++) TRY(copy_printable(push.texts[i], texts[i]));
    if (strncmp(texts[URL], "http", 4) != 0)
        return FAIL(SDB_INVALID, "\"url\" must start with http:// or https://");
    TRY(sdb__url_parse(texts[URL], &url));
    TRY(sdb__outbound_precheck(service->outbound, url.host, url.port));
    TRY(sdb__write_keyspace(service->server, MQ_KEYSPACE, &outbox));
    TRY(sdb__topic_group_save(group));
    return save_subscription(&group->log, &push);
}

/* ---- filling the outbox ------------------------------------------------------------------- */

struct pump {
    sdb_db *db;
    struct topic_store *store;
    bool only_checks;
    struct offset_range batch;
    size_t bytes; /* of the batch; 0 while it is empty */
};

static sdb_status extend_batch(void *context, const sdb_topic_message *message)
{
    struct pump *pump = context;

    if (!pump->bytes) pump->batch = (struct offset_range){message->partition, message->offset, 0};
    if (message->partition != pump->batch.partition) return SDB_END;
    pump->batch.last = message->offset;
    pump->bytes += 1 + message->key.size + message->value.size;
    for (size_t i = 0; i < message->header_count; i++)
        pump->bytes += 1 + message->headers[i].name.size + message->headers[i].value.size;
    return pump->only_checks || pump->bytes >= BATCH_BYTES ? SDB_END : SDB_OK;
}

static sdb_status is_in_flight(const struct pump *pump, uint64_t id, bool *out_in_flight)
{
    const sdb_mq_message *message;
    sdb_mq_batch *found;
    const sdb_status status =
        id ? sdb_mq_peek(pump->db, pump->store->txn, PUSH_KIND, 0, id - 1, 1, &found) : SDB_END;

    *out_in_flight = false;
    if (status != SDB_OK) return topic_errors_only(status);
    message = sdb_mq_batch_at(found, 0);
    *out_in_flight = message && message->id == id && message->state != SDB_MQ_DEAD;
    sdb_mq_batch_free(found);
    return SDB_OK;
}

static sdb_status pump_subscription(void *context, sdb_slice key, sdb_slice value)
{
    struct pump *pump = context;
    const struct offset_range *batch = &pump->batch;
    sdb_txn *txn = pump->store->txn;
    struct subscription push;
    sdb_topic_consumer consumer = {sizeof consumer, push.texts[TOPIC], .group = push.texts[GROUP]};
    char body[sizeof push];
    struct topic_log log;
    sdb_status status;
    bool is_busy;

    (void)key;
    TRY(decode_subscription(value, &push));
    TRY(is_in_flight(pump, push.record.outbox_id, &is_busy));
    if (is_busy) return SDB_OK;
    consumer.limit = push.record.limit;
    pump->bytes = 0;
    status = sdb_topic_poll(pump->db, txn, &consumer, extend_batch, pump);
    if (status != SDB_OK || !pump->bytes) return topic_errors_only(status); /* it may be expired */
    if (pump->only_checks) return SDB_END;
    TRY(sdb__topic_open(pump->store, consumer.topic, &log));
    TRY(sdb_topic_commit(pump->db, txn, consumer.topic, consumer.group, (unsigned)batch->partition,
                         batch->first, batch->last));
    (void)snprintf(body, sizeof body, "{\"topic\":\"%s\",\"group\":\"%s\",\"topic_id\":%" PRIu64
                   ",\"partition\":%" PRIu64 ",\"first\":%" PRIu64 ",\"last\":%" PRIu64 "}",
                   consumer.topic, consumer.group, log.topic.id, batch->partition, batch->first,
                   batch->last);
    TRY(sdb__outbox_send(pump->db, txn, PUSH_KIND, topic_text(body), NULL, &push.record.outbox_id));
    return save_subscription(&log, &push);
}

/* Its reads are untracked, so that it does not conflict with publishers. */
sdb_status sdb__topic_pump(sdb_db *db, struct topic_store *store, bool only_checks)
{
    struct pump pump = {db, store, .only_checks = only_checks};
    const unsigned tracking = sdb__model_untracked_begin(store->txn);
    const sdb_status status = sdb__topic_scan(store, (sdb_slice){&(uint8_t){TOPIC_PUSHES}, 1},
                                              topic_text(""), pump_subscription, &pump);

    sdb__model_untracked_end(store->txn, tracking);
    return status;
}

/* ---- delivering --------------------------------------------------------------------------- */

struct push_attempt {
    struct outbox_delivery *delivery;
    struct outbound_call *call;
    struct subscription push;
    struct offset_range batch;
    struct arena arena;
    struct text_writer body;
    struct message_page page;
};

static void end_attempt(struct push_attempt *attempt, const char *error, uint64_t delay_ms)
{
    struct outbox_delivery *delivery = attempt->delivery;
    struct topic_service *service = delivery->context;
    const bool is_last = delivery->message->attempts >= attempt->push.record.max_attempts;

    metric_add(&service->push_count, 1);
    metric_add(&service->push_failure_count, error != NULL);
    sdb__outbox_finish(delivery, !error ? OUTBOX_DONE : is_last ? OUTBOX_DEAD : OUTBOX_RETRY,
                       delay_ms ? delay_ms : SDB_MQ_BACKOFF, error);
}

static void on_reply(void *context, const struct outbound_reply *reply)
{
    struct push_attempt *attempt = context;

    attempt->call = NULL;
    end_attempt(attempt, http_reply_is_success(reply->http_status) ? NULL : reply->summary,
                reply->retry_after_ms);
}

static sdb_status add_to_body(void *context, const sdb_topic_message *message)
{
    struct push_attempt *attempt = context;

    if (message->offset > attempt->batch.last) return SDB_END;
    return topic_errors_only(sdb__topic_write_message(&attempt->page, message));
}

/* SDB_NOTFOUND: the group or all messages of the batch have been removed. */
static sdb_status build_body(struct topic_store *store, void *context)
{
    struct push_attempt *attempt = context;
    struct json_field fields[] = {{.name = "topic_id"}, {.name = "partition"}, {.name = "first"},
                                  {.name = "last"},     {.name = "group"},     {.name = "topic"}};
    uint64_t id = 0, *const numbers[] = {&id, &attempt->batch.partition, &attempt->batch.first,
                                         &attempt->batch.last};
    const sdb_slice reference = attempt->delivery->message->body;
    const char *group = "", *topic = attempt->push.texts[TOPIC];

    TRY(sdb__fields_of_body(reference.data, reference.size, fields, 6));
    for (int i = 0; i < 4; i++) TRY(sdb__field_number(&fields[i], 0, INT64_MAX, numbers[i]));
    TRY(sdb__field_text(&fields[4], &attempt->arena, &group));
    TRY(load_subscription(store, id, group, &attempt->push));
    sdb__write_format(&attempt->body, "{\"topic\":\"%s\",\"group\":\"%s\",\"messages\":[", topic,
                      group);
    TRY(sdb_topic_read(attempt->delivery->server->db, store->txn, topic,
                       (unsigned)attempt->batch.partition, attempt->batch.first, add_to_body,
                       attempt));
    write_text(&attempt->body, "]}\n");
    return attempt->body.failed ? SDB_NOMEM : attempt->page.count ? SDB_OK : SDB_NOTFOUND;
}

static sdb_status post_body(struct push_attempt *attempt)
{
    const struct outbox_delivery *delivery = attempt->delivery;
    const char *authorization = attempt->push.texts[AUTHORIZATION];
    char key[64];
    const struct http_header headers[] = {{"User-Agent", "sdb-topic"},
                                          {"Content-Type", CONTENT_JSON},
                                          {"Idempotency-Key", key},
                                          {"Authorization", authorization}};
    const struct outbound_request request = {
        "POST", attempt->push.texts[URL], headers,
        sizeof headers / sizeof *headers - !*authorization,
        {attempt->body.buffer.data, attempt->body.buffer.size}, TIMEOUT_MS, on_reply, attempt, 0};

    (void)snprintf(key, sizeof key, "topic-%" PRIu64 "-%" PRIu64, delivery->message->id,
                   delivery->message->sent_ms);
    return sdb__outbound_http(delivery->server, delivery->outbound, &request, &attempt->call);
}

static sdb_status read_batch(struct outbox_delivery *delivery)
{
    return sdb__topic_transact(delivery->server->db, NULL, SDB_TXN_READ, build_body,
                               delivery->user);
}

static void post_batch(struct outbox_delivery *delivery, sdb_status status)
{
    struct push_attempt *attempt = delivery->user;

    if (status == SDB_OK) status = post_body(attempt);
    if (status != SDB_OK) end_attempt(attempt, status == SDB_NOTFOUND ? NULL : sdb_errmsg(), 0);
    writer_done(&attempt->body); /* the call has a copy */
}

static void start_push(struct outbox_delivery *delivery)
{
    struct push_attempt *attempt = sdb__mem_alloc(delivery->server->allocator, sizeof *attempt);

    if (!attempt) {
        sdb__outbox_finish(delivery, OUTBOX_RETRY, SDB_MQ_BACKOFF, "out of memory");
        return;
    }
    *attempt = (struct push_attempt){delivery, .push.record.max_attempts = DEFAULT_ATTEMPTS,
                                     .arena.allocator = delivery->server->allocator,
                                     .body.allocator = delivery->server->allocator,
                                     .page.out = &attempt->body};
    delivery->user = attempt;
    sdb__outbox_read(delivery, read_batch, post_batch);
}

static void release_push(struct outbox_delivery *delivery)
{
    struct push_attempt *attempt = delivery->user;

    if (attempt) {
        sdb__outbound_http_cancel(attempt->call);
        writer_done(&attempt->body);
        sdb__arena_done(&attempt->arena);
    }
    sdb__mem_free(delivery->server->allocator, attempt);
    sdb__poller_wake(&((struct topic_service *)delivery->context)->background);
}

sdb_status sdb__topic_register_push(struct topic_service *service)
{
    const struct outbox_handler handler = {
        PUSH_KIND, .max_attempts = SDB_MQ_ATTEMPTS_MAX, .max_running = MAX_RUNNING,
        .context = service, .start = start_push, .release = release_push};

    return sdb__outbox_register(service->server, &handler);
}
