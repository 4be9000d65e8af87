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

static void end_subscription(struct resp_call *call, struct subscription *subscription)
{
    sdb__resp_change_subscriptions(call->service);
    sdb__topics_unsubscribe(topics_of(call), subscription);
    sdb__resp_unlock_subscriptions(call->service);
}

void sdb__resp_unsubscribe_all(struct resp_connection *connection)
{
    struct resp_service *service = connection->service;

    if (!resp_subscription_count(connection)) return;
    sdb__resp_change_subscriptions(service);
    sdb__topics_unsubscribe_all(&service->channels, &connection->channels);
    sdb__topics_unsubscribe_all(&service->patterns, &connection->patterns);
    sdb__resp_unlock_subscriptions(service);
}

static sdb_status reply_subscribers(struct resp_call *call, sdb_slice channel, bool by_patterns)
{
    struct resp_subscriptions all;
    const struct topic *topic;
    size_t count;

    TRY(sdb__resp_read_subscriptions(call->service, &all));
    topic = sdb__topics_find(all.channels, channel);
    count = topic ? topic->count : 0;
    for (topic = by_patterns ? all.patterns->first : NULL; topic; topic = topic->next)
        if (sdb__resp_glob_matches(topic->name, channel)) count += topic->count;
    sdb__resp_unlock_subscriptions(call->service);
    return sdb__reply_integer(call->reply, (int64_t)count);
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

    call->connection->is_muted = false; /* its confirmations are messages, not replies */
    for (size_t i = 1; i < call->count; i++) {
        TRY(check_name(call->args[i]));
        new_topics += !sdb__topics_find(topics, call->args[i]);
    }
    if (resp_subscription_count(c) + call->count - 1 > RESP_SUBSCRIPTIONS_MAX)
        return FAIL(SDB_LIMIT, "a connection can have %d subscriptions", RESP_SUBSCRIPTIONS_MAX);
    if (call->command->variant && topics->count + new_topics > RESP_PATTERNS_MAX)
        return FAIL(SDB_LIMIT, "the server can have %d patterns", RESP_PATTERNS_MAX);
    for (size_t i = 1; i < call->count; i++) {
        sdb_status status;

        sdb__resp_change_subscriptions(call->service);
        status = sdb__topics_subscribe(topics, call->args[i], subscriber_of(call));
        sdb__resp_unlock_subscriptions(call->service);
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

    call->connection->is_muted = false; /* its confirmations are messages, not replies */
    if (call->count == 1 && !subscriber->count)
        return confirm(call, NULL, resp_subscription_count(c));
    while (call->count == 1 && subscriber->first) {
        (void)confirm(call, &subscriber->first->topic->name, resp_subscription_count(c) - 1);
        end_subscription(call, subscriber->first);
    }
    for (size_t i = 1; i < call->count; i++) {
        struct subscription *found = sdb__topics_subscription(topics, call->args[i], subscriber);

        if (found) end_subscription(call, found);
        (void)confirm(call, &call->args[i], resp_subscription_count(c));
    }
    return call->reply->status;
}

sdb_status sdb__resp_add_message(struct resp_service *service, sdb_slice prefix, sdb_slice name,
                                 sdb_slice payload)
{
    uint8_t head[MESSAGE_HEAD];
    const sdb_slice parts[] = {{head, sizeof head}, prefix, name, payload};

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

static sdb_status run_publish(struct resp_call *call)
{
    struct resp_service *service = call->service;
    sdb_slice channel = call->args[1], payload = call->args[2];
    const size_t size = service->messages.size + channel.size + payload.size;
    struct fanout *fanout = service->server->fanout;

    TRY(check_name(channel));
    if (fanout)
        TRY(service->origin ? sdb__fanout_check_room(fanout, size, service->is_fanout_full)
                            : sdb__fanout_admit(fanout, size));
    TRY(sdb__resp_add_message(service, (sdb_slice){"", 0}, channel, payload));
    return reply_subscribers(call, channel, true);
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

/* Adds each name after its size, a size_t. They are matched later, without the lock. */
static sdb_status copy_channel_names(struct resp_service *service, struct buffer *to)
{
    const sdb_allocator *allocator = service->server->allocator;
    struct resp_subscriptions all;
    const struct topic *t;

    TRY(sdb__resp_read_subscriptions(service, &all));
    t = all.channels->first;
    while (t && sdb__buffer_append(allocator, to, &t->name.size, sizeof t->name.size) == SDB_OK &&
           sdb__buffer_append(allocator, to, t->name.data, t->name.size) == SDB_OK)
        t = t->next;
    sdb__resp_unlock_subscriptions(service);
    return t ? FAIL(SDB_NOMEM, "out of memory for the names of the channels") : SDB_OK;
}

static sdb_status list_channels(struct resp_call *call, sdb_slice pattern)
{
    struct resp_reply *reply = call->reply;
    struct buffer *names = &call->service->value;
    size_t start = reply->bytes.size, count = 0;

    TRY(check_name(pattern));
    names->size = 0;
    TRY(copy_channel_names(call->service, names));
    for (size_t at = 0; at < names->size;) {
        sdb_slice name = {names->data + at + sizeof(size_t), 0};

        memcpy(&name.size, names->data + at, sizeof name.size);
        at += sizeof name.size + name.size;
        if (!sdb__resp_glob_matches(pattern, name)) continue;
        TRY(sdb__reply_bulk(reply, name));
        count++;
    }
    return sdb__reply_end(reply, RESP_ARRAY, count, start);
}

static sdb_status count_patterns(struct resp_call *call)
{
    struct resp_subscriptions all;
    size_t count;

    TRY(sdb__resp_read_subscriptions(call->service, &all));
    count = all.patterns->count;
    sdb__resp_unlock_subscriptions(call->service);
    return sdb__reply_integer(call->reply, (int64_t)count);
}

static sdb_status run_pubsub(struct resp_call *call)
{
    if (call->count <= 3 && sdb__resp_is_word(call->args[1], "channels"))
        return list_channels(call, call->count == 3 ? call->args[2] : (sdb_slice){"*", 1});
    if (call->count == 2 && sdb__resp_is_word(call->args[1], "numpat")) return count_patterns(call);
    if (!sdb__resp_is_word(call->args[1], "numsub")) return sdb__resp_unknown_subcommand(call);
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, 2 * (call->count - 2)));
    for (size_t i = 2; i < call->count; i++) {
        TRY(sdb__reply_bulk(call->reply, call->args[i]));
        TRY(reply_subscribers(call, call->args[i], false));
    }
    return SDB_OK;
}

enum { SUBSCRIPTION = RESP_SESSION | RESP_SUBSCRIBED };

const struct resp_command sdb__resp_pubsub_commands[] = {
    {"psubscribe", run_subscribe, -2, SUBSCRIPTION, 0, 0, 0, BY_PATTERN},
    {"publish", run_publish, 3, RESP_PUBLISH, 0, 0, 0, 0},
    {"pubsub", run_pubsub, -2, RESP_INSPECTS, 0, 0, 0, 0},
    {"punsubscribe", run_unsubscribe, -1, SUBSCRIPTION, 0, 0, 0, BY_PATTERN},
    {"subscribe", run_subscribe, -2, SUBSCRIPTION, 0, 0, 0, 0},
    {"unsubscribe", run_unsubscribe, -1, SUBSCRIPTION, 0, 0, 0, 0},
    {0}};
