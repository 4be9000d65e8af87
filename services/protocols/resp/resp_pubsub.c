/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_pubsub.c: publish and subscribe. Messages are not stored.
 *
 * PUBLISH only records its message, because its transaction may still be aborted or run again. The
 * messages are sent after the commit, always by the node that has the publisher's connection, which
 * keeps them in order.
 */
#include "engine/base/bytes.h"
#include "services/core/log.h"
#include "services/protocols/resp/resp_snapshot.h"
#include "services/protocols/resp/resp_store.h"

enum { BY_PATTERN = 1 };

/* In service->messages: the size of the channel u32, that of the payload u32, and then both. */
enum { MESSAGE_HEAD = 8, MESSAGES_MAX = (1 << 30) + 2 * RESP_NAME_MAX };

static struct topics *topics_of(struct resp_call *call)
{
    return call->command->variant ? &call->service->patterns : &call->service->channels;
}

static struct subscriber *subscriber_of(struct resp_call *call)
{
    return call->command->variant ? &call->connection->patterns : &call->connection->channels;
}

static sdb_status confirm(struct resp_call *call, const sdb_slice *name, size_t count)
{
    TRY(sdb__reply_begin(call->reply, RESP_PUSH, 3));
    TRY(sdb__reply_text(call->reply, call->command->name));
    TRY(name ? sdb__reply_bulk(call->reply, *name) : sdb__reply_null(call->reply));
    return sdb__reply_integer(call->reply, (int64_t)count);
}

static sdb_status check_name(sdb_slice name)
{
    if (name.size <= RESP_NAME_MAX) return SDB_OK;
    return FAIL(SDB_LIMIT, "channel or pattern is longer than %d bytes", RESP_NAME_MAX);
}

static sdb_status run_subscribe(struct resp_call *call)
{
    struct resp_connection *c = call->connection;
    struct topics *topics = topics_of(call);
    size_t new_topics = 0;

    for (size_t i = 1; i < call->count; i++) {
        TRY(check_name(call->args[i]));
        new_topics += !sdb__topics_find(topics, call->args[i]);
    }
    if (resp_subscription_count(c) + call->count - 1 > RESP_SUBSCRIPTIONS_MAX)
        return FAIL(SDB_LIMIT, "a connection can have %d subscriptions", RESP_SUBSCRIPTIONS_MAX);
    if (call->command->variant && topics->count + new_topics > RESP_PATTERNS_MAX)
        return FAIL(SDB_LIMIT, "the server can have %d patterns", RESP_PATTERNS_MAX);
    sdb__resp_drop_snapshot(call->service);
    for (size_t i = 1; i < call->count; i++) {
        sdb_status status = sdb__topics_subscribe(topics, call->args[i], subscriber_of(call));

        if (status == SDB_OK) status = confirm(call, &call->args[i], resp_subscription_count(c));
        /* The client could not tell which of its subscriptions were made. */
        if (status != SDB_OK) c->is_quitting = true;
        TRY(status);
    }
    return SDB_OK;
}

static sdb_status run_unsubscribe(struct resp_call *call)
{
    struct resp_connection *c = call->connection;
    struct subscriber *subscriber = subscriber_of(call);
    struct topics *topics = topics_of(call);

    if (call->count == 1 && !subscriber->count)
        return confirm(call, NULL, resp_subscription_count(c));
    sdb__resp_drop_snapshot(call->service);
    while (call->count == 1 && subscriber->first) {
        (void)confirm(call, &subscriber->first->topic->name, resp_subscription_count(c) - 1);
        sdb__topics_unsubscribe(topics, subscriber->first);
    }
    for (size_t i = 1; i < call->count; i++) {
        struct subscription *found = sdb__topics_subscription(topics, call->args[i], subscriber);

        if (found) sdb__topics_unsubscribe(topics, found);
        (void)confirm(call, &call->args[i], resp_subscription_count(c));
    }
    return call->reply->status;
}

sdb_status sdb__resp_add_message(struct resp_service *service, sdb_slice prefix, sdb_slice name,
                                 sdb_slice payload)
{
    uint8_t head[MESSAGE_HEAD];
    const sdb_slice parts[] = {{head, sizeof head}, prefix, name, payload};

    if (!service->origin && !service->server->fanout && !service->channels.count &&
        !service->patterns.count)
        return SDB_OK;
    if (service->messages.size + name.size + payload.size > MESSAGES_MAX)
        return FAIL(SDB_LIMIT, "the messages of one transaction exceed 1 GiB");
    put_u32(head, (uint32_t)(prefix.size + name.size));
    put_u32(head + 4, (uint32_t)payload.size);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        if (sdb__buffer_append(service->server->allocator, &service->messages, parts[i].data,
                               parts[i].size) != SDB_OK)
            return FAIL(SDB_NOMEM, "out of memory for a message");
    return SDB_OK;
}

sdb_status sdb__resp_admit_messages(const struct resp_service *detached)
{
    struct fanout *fanout = detached->server->fanout;

    if (!fanout || !detached->unadmitted_bytes) return SDB_OK;
    return sdb__fanout_admit(fanout, detached->unadmitted_bytes);
}

/* Counts the work of matching `name` with each topic of a list. */
static sdb_status check_match_work(const struct resp_call *call, const struct topic *list,
                                   sdb_slice name)
{
    uint64_t bytes = 0;

    for (; list; list = list->next) bytes += list->name.size;
    return sdb__string_check_work(call, bytes * name.size / RESP_GLOB_BLOCK);
}

static sdb_status run_publish(struct resp_call *call)
{
    struct resp_service *service = call->service;
    sdb_slice channel = call->args[1], payload = call->args[2];
    const size_t size = service->messages.size + channel.size + payload.size;
    size_t count;

    TRY(check_name(channel));
    TRY(check_match_work(call, sdb__resp_first_pattern(service), channel));
    if (service->origin) service->unadmitted_bytes = size;
    else if (service->server->fanout) TRY(sdb__fanout_admit(service->server->fanout, size));
    TRY(sdb__resp_count_subscribers(service, channel, &count));
    for (const struct topic *t = sdb__resp_first_pattern(service); t; t = t->next)
        if (sdb__resp_glob_matches(t->name, channel)) count += t->count;
    TRY(sdb__resp_add_message(service, (sdb_slice){"", 0}, channel, payload));
    return sdb__reply_integer(call->reply, (int64_t)count);
}

/* Encodes a message once for all subscribers that speak one protocol. Returns NULL on failure. */
static struct net_blob *encode(struct resp_service *service, bool is_resp3,
                               const sdb_slice *pattern, const sdb_slice parts[2])
{
    struct resp_reply *reply = &service->reply;
    struct net_blob *blob;

    reply->bytes.size = 0;
    reply->status = SDB_OK;
    reply->is_resp3 = is_resp3;
    (void)sdb__reply_begin(reply, RESP_PUSH, pattern ? 4 : 3);
    (void)sdb__reply_text(reply, pattern ? "pmessage" : "message");
    if (pattern) (void)sdb__reply_bulk(reply, *pattern);
    (void)sdb__reply_bulk(reply, parts[0]);
    if (sdb__reply_bulk(reply, parts[1]) != SDB_OK) return NULL;
    blob = sdb__blob_new(service->server->loop, reply->bytes.size);
    if (blob) memcpy(blob->data, reply->bytes.data, reply->bytes.size);
    return blob;
}

/* A subscriber that would miss a message is disconnected, so that it knows. */
static void send_to_topic(struct resp_service *service, const struct topic *topic, bool is_pattern,
                          const sdb_slice parts[2])
{
    struct net_blob *blobs[2] = {NULL, NULL};

    for (const struct subscription *s = topic->first; s; s = s->next_in_topic) {
        const struct resp_connection *c = s->subscriber->context;
        struct net_blob **blob = &blobs[c->is_resp3];
        size_t backlog = sdb__stream_queued(c->stream);

        if (!sdb__stream_is_open(c->stream)) continue;
        if (!*blob) *blob = encode(service, c->is_resp3, is_pattern ? &topic->name : NULL, parts);
        if (*blob && backlog <= service->max_backlog) {
            sdb__stream_write_blob(c->stream, *blob);
            continue;
        }
        SERVER_LOG(service->server, LEVEL_WARN, "disconnected a Redis subscriber",
                   LOG_NUMBER("client", c->id), LOG_NUMBER("backlog_bytes", backlog));
        metric_add(&service->dropped_count, 1);
        sdb__stream_abort(c->stream);
    }
    for (int i = 0; i < 2; i++)
        if (blobs[i]) sdb__blob_release(service->server->loop, blobs[i]);
}

void sdb__resp_relay(void *context, sdb_slice channel, sdb_slice payload)
{
    struct resp_service *service = context;
    const struct topic *topic = sdb__topics_find(&service->channels, channel);
    const sdb_slice parts[2] = {channel, payload};

    if (topic) send_to_topic(service, topic, false, parts);
    for (topic = service->patterns.first; topic; topic = topic->next)
        if (sdb__resp_glob_matches(topic->name, channel))
            send_to_topic(service, topic, true, parts);
}

void sdb__resp_deliver(struct resp_service *service, sdb_slice messages)
{
    struct fanout *fanout = service->server->fanout;

    for (size_t at = 0; messages.size - at >= MESSAGE_HEAD;) {
        const uint8_t *head = (const uint8_t *)messages.data + at;
        const sdb_slice channel = {head + MESSAGE_HEAD, get_u32(head)};
        const size_t payload_size = get_u32(head + 4);
        sdb_slice payload;

        if (channel.size + payload_size > messages.size - at - MESSAGE_HEAD) return;
        payload = (sdb_slice){head + MESSAGE_HEAD + channel.size, payload_size};
        at += MESSAGE_HEAD + channel.size + payload.size;
        sdb__resp_relay(service, channel, payload);
        if (fanout && sdb__fanout_publish(fanout, FANOUT_REDIS, channel, payload) != SDB_OK)
            SERVER_LOG(service->server, LEVEL_ERROR, "cannot publish to the other nodes",
                       LOG_TEXT("error", sdb_errmsg()));
    }
}

static sdb_status list_channels(struct resp_call *call, sdb_slice pattern)
{
    struct resp_reply *reply = call->reply;
    size_t start = reply->bytes.size, count = 0;

    TRY(check_name(pattern));
    TRY(check_match_work(call, sdb__resp_first_channel(call->service), pattern));
    for (const struct topic *t = sdb__resp_first_channel(call->service); t; t = t->next) {
        if (!sdb__resp_glob_matches(pattern, t->name)) continue;
        TRY(sdb__reply_bulk(reply, t->name));
        count++;
    }
    return sdb__reply_end(reply, RESP_ARRAY, count, start);
}

static sdb_status run_pubsub(struct resp_call *call)
{
    if (call->count <= 3 && sdb__resp_is_word(call->args[1], "channels"))
        return list_channels(call, call->count == 3 ? call->args[2] : (sdb_slice){"*", 1});
    if (call->count == 2 && sdb__resp_is_word(call->args[1], "numpat"))
        return sdb__reply_integer(call->reply, (int64_t)sdb__resp_stats(call->service).patterns);
    if (!sdb__resp_is_word(call->args[1], "numsub")) return sdb__resp_unknown_subcommand(call);
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, 2 * (call->count - 2)));
    for (size_t i = 2; i < call->count; i++) {
        size_t count;

        TRY(sdb__resp_count_subscribers(call->service, call->args[i], &count));
        TRY(sdb__reply_bulk(call->reply, call->args[i]));
        TRY(sdb__reply_integer(call->reply, (int64_t)count));
    }
    return SDB_OK;
}

enum { SUBSCRIPTION = RESP_SESSION | RESP_SUBSCRIBED };

const struct resp_command sdb__resp_pubsub_commands[] = {
    {"psubscribe", run_subscribe, -2, SUBSCRIPTION, 0, 0, 0, BY_PATTERN},
    {"publish", run_publish, 3, RESP_PUBLISH | RESP_USES_PUBSUB, 0, 0, 0, 0},
    {"pubsub", run_pubsub, -2, RESP_INSPECTS | RESP_USES_PUBSUB, 0, 0, 0, 0},
    {"punsubscribe", run_unsubscribe, -1, SUBSCRIPTION, 0, 0, 0, BY_PATTERN},
    {"subscribe", run_subscribe, -2, SUBSCRIPTION, 0, 0, 0, 0},
    {"unsubscribe", run_unsubscribe, -1, SUBSCRIPTION, 0, 0, 0, 0},
    {0}};
