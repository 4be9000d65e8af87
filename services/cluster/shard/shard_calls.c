/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shard_calls.c: requests to the leader of a group, on this node or another.
 *
 * A call is either waiting for its next attempt, or sent. It is sent again only if it is known not
 * to have run, or if its type may be repeated. Each attempt has a new id, so that a late reply is
 * ignored. A reply that refuses an attempt only starts a timer, so it may arrive during the send.
 */
#include <stdio.h>

#include "services/cluster/shard/host_state.h"

enum { MAX_CALLS = 65536, REASON_BYTES = 160 };

struct call {
    struct list_link link;
    struct shard_host *host;
    enum shard_message_type type;
    uint32_t group;  /* 0: it is only a pause */
    uint64_t target; /* the node that has it, or 0 while it waits */
    uint64_t relay;  /* the node through which it was sent, or 0 */
    uint64_t id, started_ns, deadline_ns;
    unsigned guesses;
    struct net_timer timer;
    struct text_writer request;
    shard_reply_fn *done;
    void *context;
    char reason[REASON_BYTES]; /* for the last refusal */
};

static struct call *call_of(struct list_link *link)
{
    return CONTAINER_OF(link, struct call, link);
}

static void finish(struct call *call, struct shard_message reply)
{
    struct shard_host *host = call->host;

    link_remove(&call->link);
    host->call_count--;
    sdb__timer_stop(host->loop, &call->timer);
    reply.type = call->type;
    reply.group = call->group;
    reply.node = call->target;
    call->done(call->context, &reply);
    writer_done(&call->request);
    sdb__mem_free(host->allocator, call);
}

static uint64_t pause_ns(const struct shard_host *host, uint64_t since_ns)
{
    const uint64_t pause = NET_MS / 2 + (host_now_ns(host) - since_ns) / 4;
    const uint64_t max = host->main->heartbeat_ms * NET_MS;

    return pause < max ? pause : max;
}

static void try_later(struct call *call, uint64_t leader, sdb_slice reason)
{
    struct shard_host *host = call->host;

    (void)snprintf(call->reason, sizeof call->reason, "%.*s", (int)reason.size,
                   (const char *)reason.data);
    host->slots[call->group].leader = leader;
    call->target = 0;
    sdb__timer_start(host->loop, &call->timer, pause_ns(host, call->started_ns));
}

static void lose_track(struct call *call, const char *reason)
{
    if (call->type > SHARD_DECIDE && !call->host->is_stopped) {
        try_later(call, 0, (sdb_slice){reason, strlen(reason)});
        return;
    }
    call->host->slots[call->group].leader = 0;
    finish(call, sdb__shard_failure(FAIL(SDB_IN_DOUBT, "the outcome in group %u is unknown: %s",
                                         call->group, reason)));
}

/* ---- Receiving ---- */

static void on_reply(struct shard_host *host, uint64_t from, const struct shard_message *reply)
{
    struct list_link *bucket = &host->calls[reply->call % CALL_BUCKETS], *at = bucket->next;
    struct call *call;

    while (at != bucket && call_of(at)->id != reply->call) at = at->next;
    if (at == bucket || call_of(at)->target != from) return;
    call = call_of(at);
    (void)sdb__shard_advance_clock(host, reply->txn.random);
    if (reply->epoch > host->catalog->epoch) sdb__shard_catch_up(host);
    if (reply->status == SDB_READONLY ||
        (reply->status == SDB_IN_DOUBT && call->type > SHARD_DECIDE)) {
        try_later(call, reply->node, reply->lower);
        return;
    }
    host->slots[call->group].leader = from;
    finish(call, *reply);
}

static void on_request(struct shard_host *host, const struct peer_node *from,
                       const struct shard_message *request, sdb_slice bytes)
{
    struct group_replica *replica = host_replica(host, request->group);
    sdb_status status;

    (void)sdb__shard_advance_clock(host, request->node);
    if (request->epoch > host->catalog->epoch &&
        request->epoch > sdb__shard_host_catalog(host)->epoch) {
        sdb__shard_catch_up(host);
        status = FAIL(SDB_READONLY, "its leader does not have the current shard catalog");
    } else if (!replica) {
        status = FAIL(SDB_READONLY, "its replica on node %016" PRIx64 " is not running", host->id);
    } else {
        status = sdb__group_submit(replica, from, request, bytes);
    }
    if (status != SDB_OK) sdb__shard_refuse(host, from, request, SDB_READONLY);
}

void sdb__shard_deliver(struct shard_host *host, const struct peer_node *from,
                        const struct shard_message *message, sdb_slice bytes)
{
    if (message->type == SHARD_REPLY) on_reply(host, from->id, message);
    else on_request(host, from, message, bytes);
}

static void on_message(void *host, const struct peer_node *from, const uint8_t *data, size_t size)
{
    struct shard_message message;

    if (sdb__shard_read_message((sdb_slice){data, size}, &message) == SDB_OK)
        sdb__shard_deliver(host, from, &message, (sdb_slice){data, size});
    else
        sdb__shard_warn(host, 0, "dropped a message");
}

static sdb_status send_to(struct shard_host *host, const struct peer_node *to, uint64_t relay,
                          sdb_slice bytes)
{
    if (relay) return sdb__shard_relay(host, relay, to->id, bytes);
    if (to->id != host->id)
        return sdb__peer_send(host->options.transport, PEER_CHANNEL_SHARD_CALL, to, bytes.data,
                              bytes.size);
    on_message(host, to, bytes.data, bytes.size);
    return SDB_OK;
}

void sdb__shard_write_reply(struct shard_host *host, uint64_t call, struct shard_message reply,
                            struct text_writer *out)
{
    reply.call = call;
    reply.epoch = host->catalog->epoch;
    reply.txn.random = host->clock_ms;
    out->allocator = host->allocator;
    sdb__shard_write_message(out, &reply);
}

/* A reply that cannot be sent is lost, and the caller times out. */
void sdb__shard_send_reply(struct shard_host *host, const struct peer_node *to, sdb_slice reply)
{
    (void)send_to(host, to, sdb__shard_find_reply_relay(host, to->id), reply);
}

void sdb__shard_refuse(struct shard_host *host, const struct peer_node *to,
                       const struct shard_message *request, sdb_status status)
{
    const struct group_replica *replica = host_replica(host, request->group);
    struct shard_message reply = sdb__shard_failure(status);
    struct text_writer out = {0};

    if (replica) reply.node = sdb__group_leader_node(replica);
    sdb__shard_write_reply(host, request->call, reply, &out);
    if (!out.failed) sdb__shard_send_reply(host, to, written_bytes(&out));
    writer_done(&out);
}

/* The callbacks may send new calls, which this loss does not concern. */
void sdb__shard_calls_lost(struct shard_host *host, uint64_t node, bool is_relay,
                           enum peer_loss loss, const char *reason)
{
    const uint64_t last_call = host->last_call;

    for (struct list_link *bucket = host->calls; bucket < host->calls + CALL_BUCKETS; bucket++)
        for (struct list_link *at = bucket->next, *next; at != bucket; at = next) {
            struct call *call = call_of(at);

            next = at->next;
            if (!call->target || call->id > last_call ||
                (is_relay ? call->relay != node : call->relay || call->target != node))
                continue;
            if (loss >= PEER_RESET) lose_track(call, reason);
            else try_later(call, 0, (sdb_slice){reason, strlen(reason)});
        }
}

static void on_lost(void *host, const struct peer_node *node, enum peer_loss loss,
                    const char *reason)
{
    sdb__shard_calls_lost(host, node->id, false, loss, reason);
}

/* ---- Sending ---- */

static bool seems_down(struct shard_host *host, uint64_t node)
{
    const struct node_member *member = sdb__node_member(host->options.main_node, node);
    size_t count;

    (void)sdb__node_members(host->options.main_node, &count); /* it updates `is_reachable` */
    if (!member) return true;
    return !member->is_reachable && sdb__node_status(host->options.main_node)->leader &&
           !sdb__shard_find_relay(host, node);
}

static uint64_t choose_target(struct call *call)
{
    struct shard_host *host = call->host;
    const struct shard_group *group = &host->catalog->groups[call->group];
    const struct group_replica *replica = host_replica(host, call->group);
    uint64_t node = replica ? sdb__group_leader_node(replica) : 0;

    if (node) return node;
    node = host->slots[call->group].leader;
    if (node && !seems_down(host, node)) return node;
    for (uint32_t i = 0; group->node_count && i <= group->node_count; i++) {
        node = group->nodes[call->guesses++ % group->node_count];
        if (!seems_down(host, node)) break;
    }
    return node;
}

static void attempt(struct call *call)
{
    struct shard_host *host = call->host;
    const struct node_member *member;
    sdb_status status;

    call->target = choose_target(call);
    call->relay = sdb__shard_find_relay(host, call->target);
    call->id = ++host->last_call;
    put_u64(call->request.buffer.data, call->id);
    link_remove(&call->link);
    link_append(&host->calls[call->id % CALL_BUCKETS], &call->link);
    sdb__timer_start(host->loop, &call->timer, host_election_ns(host));
    member = sdb__node_member(host->options.main_node, call->target);
    status = member ? send_to(host, &member->peer, call->relay, written_bytes(&call->request))
                    : FAIL(SDB_IO, "its node is not a member of the cluster");
    if (status != SDB_OK) try_later(call, 0, sdb__shard_failure(status).lower);
}

static bool has_lost_leadership(struct call *call)
{
    const struct group_replica *replica = host_replica(call->host, call->group);
    const uint64_t leader = replica ? sdb__group_leader_node(replica) : 0;

    return leader ? leader != call->target : seems_down(call->host, call->target);
}

static bool has_lost_route(struct call *call)
{
    const uint64_t relay = sdb__shard_find_relay(call->host, call->target);

    return relay && relay != call->relay;
}

static void on_timer(void *context)
{
    struct call *call = context;
    struct shard_host *host = call->host;
    const bool is_late = host_now_ns(host) >= call->deadline_ns;

    (void)sdb__shard_host_catalog(host);
    if (!call->group)
        finish(call, (struct shard_message){0});
    else if (call->target && (is_late || has_lost_leadership(call) || has_lost_route(call)))
        lose_track(call, "its leader has not answered");
    else if (call->target)
        sdb__timer_start(host->loop, &call->timer, host_election_ns(host));
    else if (is_late)
        finish(call, sdb__shard_failure(
                         FAIL(SDB_BUSY, "group %u is unavailable: %s", call->group, call->reason)));
    else
        attempt(call);
}

static sdb_status new_call(struct shard_host *host, shard_reply_fn *done, void *context,
                           struct call **out_call)
{
    struct call *call;

    if (host->is_stopped) return FAIL(SDB_CANCELLED, "the server is shutting down");
    if (host->call_count == MAX_CALLS)
        return FAIL(SDB_BUSY, "%d requests to shard groups are in progress", MAX_CALLS);
    call = sdb__mem_alloc(host->allocator, sizeof *call);
    if (!call) return SDB_NOMEM;
    *call = (struct call){.host = host, .started_ns = host_now_ns(host), .done = done,
                          .context = context, .timer = {.run = on_timer, .context = call}};
    link_append(&host->calls[++host->last_call % CALL_BUCKETS], &call->link);
    host->call_count++;
    *out_call = call;
    return SDB_OK;
}

sdb_status sdb__shard_call(struct shard_host *host, struct shard_message request,
                           uint64_t deadline_ns, shard_reply_fn *done, void *context)
{
    struct text_writer out = {.allocator = host->allocator};
    struct call *call = NULL;
    sdb_status status;

    if (group_is_lost(&host->catalog->groups[request.group]))
        return FAIL(SDB_BUSY, "the data of group %u is missing; " GROUP_LOST_ADVICE, request.group);
    request.epoch = host->catalog->epoch;
    request.node = host->clock_ms;
    sdb__shard_write_message(&out, &request);
    status = out.failed ? SDB_NOMEM : new_call(host, done, context, &call);
    if (!call) {
        writer_done(&out);
        return status;
    }
    call->request = out;
    call->type = request.type;
    call->group = request.group;
    call->deadline_ns = deadline_ns;
    attempt(call);
    return SDB_OK;
}

sdb_status sdb__shard_back_off(struct shard_host *host, uint64_t since_ns, shard_reply_fn *done,
                               void *context)
{
    struct call *call = NULL;

    TRY(new_call(host, done, context, &call));
    host->stats.retries++;
    sdb__timer_start(host->loop, &call->timer, pause_ns(host, since_ns));
    return SDB_OK;
}

void sdb__shard_calls_open(struct shard_host *host)
{
    const struct peer_channel_options channel = {
        .message = on_message, .lost = on_lost, .context = host, .max_message = SHARD_MAX_MESSAGE,
        .max_queued = (size_t)16 * SHARD_MAX_MESSAGE};

    for (size_t i = 0; i < CALL_BUCKETS; i++) link_init(&host->calls[i]);
    /* A reply to a call from before a restart must not match a new one. */
    sdb__loop_random(host->loop, &host->last_call, sizeof host->last_call);
    host->last_call /= 2;
    sdb__peer_open_channel(host->options.transport, PEER_CHANNEL_SHARD_CALL, &channel);
}

void sdb__shard_calls_stop(struct shard_host *host)
{
    static const char reason[] = "the server is shutting down";

    for (size_t i = 0; i < CALL_BUCKETS; i++)
        for (struct list_link *link; (link = link_pop(&host->calls[i]));) {
            if (call_of(link)->target) lose_track(call_of(link), reason);
            else finish(call_of(link), sdb__shard_failure(FAIL(SDB_CANCELLED, "%s", reason)));
        }
    sdb__peer_close_channel(host->options.transport, PEER_CHANNEL_SHARD_CALL);
}
