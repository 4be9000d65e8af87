/* SPDX-License-Identifier: Apache-2.0 */
/* queue_push.c: one HTTP delivery of a message. A 2xx reply acknowledges it. */
#include "services/messaging/queue/http/queue_push.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/remote/http/reply_policy.h"
#include "engine/text/json.h"
#include "engine/text/utf8.h"
#include "services/core/api.h"
#include "services/core/outbound_http.h"

static void on_reply(void *context, const struct outbound_reply *reply)
{
    struct outbox_delivery *delivery = context;

    delivery->user = NULL;
    sdb__outbox_finish(delivery,
                       http_reply_is_success(reply->http_status) ? OUTBOX_DONE : OUTBOX_RETRY,
                       reply->retry_after_ms ? reply->retry_after_ms : SDB_MQ_BACKOFF,
                       reply->summary);
}

static const char *content_type(sdb_slice body)
{
    struct json value;

    if (!utf8_is_valid(body.data, body.size)) return "application/octet-stream";
    return sdb__json_whole(body.data, body.size, &value) ? CONTENT_JSON
                                                         : "text/plain; charset=utf-8";
}

static sdb_status post_message(struct outbox_delivery *delivery)
{
    const struct push_target *target = delivery->context;
    const sdb_mq_message *message = delivery->message;
    char id[24], attempt[12], key[SDB_MQ_NAME_MAX + 2 * sizeof id];
    const struct http_header headers[] = {{"User-Agent", "sdb-queue"},
                                          {"Content-Type", content_type(message->body)},
                                          {"Idempotency-Key", key},
                                          {"Sdb-Queue", delivery->kind},
                                          {"Sdb-Message-Id", id},
                                          {"Sdb-Attempt", attempt},
                                          {"Authorization", target->authorization}};
    const struct outbound_request request = {
        "POST", target->url, headers,
        sizeof headers / sizeof *headers - !*target->authorization, message->body,
        target->timeout_ms, on_reply, delivery, 0};
    struct outbound_call *call;

    (void)snprintf(id, sizeof id, "%" PRIu64, message->id);
    (void)snprintf(attempt, sizeof attempt, "%u", message->attempts);
    /* The time tells apart the messages of different databases. */
    (void)snprintf(key, sizeof key, "%s-%s-%" PRIu64, delivery->kind, id, message->sent_ms);
    TRY(sdb__outbound_http(delivery->server, delivery->outbound, &request, &call));
    delivery->user = call;
    return SDB_OK;
}

void sdb__queue_push_configure(struct push_target *target, const sdb_mq_options *options)
{
    (void)snprintf(target->url, sizeof target->url, "%s", options->push_url);
    (void)snprintf(target->authorization, sizeof target->authorization, "%s",
                   options->push_authorization);
    target->timeout_ms = options->visibility_ms;
    target->max_attempts = options->max_attempts;
}

void sdb__queue_push_start(struct outbox_delivery *delivery)
{
    if (post_message(delivery) != SDB_OK)
        sdb__outbox_finish(delivery, OUTBOX_RETRY, SDB_MQ_BACKOFF, sdb_errmsg());
}

void sdb__queue_push_release(struct outbox_delivery *delivery)
{
    sdb__outbound_http_cancel(delivery->user);
}
