/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fanout.c: go-back-N over the transport, with one log of messages for all targets.
 *
 * A receiver takes only the message that follows the last one it took, and acknowledges once per
 * turn. A sender goes back to the first unacknowledged message when a connection is lost. Each
 * message also names the oldest one that its sender still offers, so a receiver can skip those that
 * were given up. Numbers belong to a random epoch, which is new at each start.
 */
#include "services/cluster/peer/fanout.h"

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

/* See docs/format/peer.md. */
enum { TYPE_MESSAGE, TYPE_ACK };
enum { AT_EPOCH = 1, AT_NUMBER = 9, ACK_SIZE = 17 };
enum { AT_OLDEST = 17, AT_AGE = 25, AT_KIND = 29, AT_NAME_SIZE = 30, HEADER_SIZE = 34 };

#define RETRY_NS (50 * NET_MS)
#define FORGET_NS (3600 * NET_SECOND)

struct entry {
    uint64_t published_ns;
    enum fanout_kind kind;
    size_t name_size, size;
    uint8_t bytes[]; /* the name, then the payload */
};

/* Another node, as a target and as a source. */
struct remote {
    struct peer_node node;
    bool is_target, stays, owes_ack;
    uint64_t acked, sent; /* numbers of this node's messages */
    uint64_t progress_ns; /* the last acknowledgement, or when it last had nothing to acknowledge */
    uint64_t epoch, taken, heard_ns; /* of its messages */
};

struct fanout {
    struct net_loop *loop;
    const sdb_allocator *allocator;
    struct peer_transport *transport;
    size_t max_bytes;
    uint64_t epoch, started_ns;

    struct entry **log; /* log[start] has the number `first` */
    size_t start, count, capacity;
    uint64_t first;
    struct remote *remotes;
    size_t remote_count, remote_capacity, target_count;

    struct {
        fanout_receiver *run;
        void *context;
    } receivers[FANOUT_KINDS];
    struct net_task flush;
    struct net_timer retry;
    struct fanout_stats stats;
};

static uint64_t last_number(const struct fanout *fanout)
{
    return fanout->first + fanout->count - 1;
}

static struct remote *find_remote(const struct fanout *fanout, uint64_t id)
{
    for (size_t i = 0; i < fanout->remote_count; i++)
        if (fanout->remotes[i].node.id == id) return &fanout->remotes[i];
    return NULL;
}

static sdb_status reserve_remotes(struct fanout *fanout, size_t more)
{
    return sdb__mem_reserve(fanout->allocator, &fanout->remotes, &fanout->remote_capacity,
                            fanout->remote_count + more, sizeof *fanout->remotes);
}

/* There must be room for one more. */
static struct remote *get_remote(struct fanout *fanout, const struct peer_node *node)
{
    struct remote *remote = find_remote(fanout, node->id);

    if (remote) return remote;
    remote = &fanout->remotes[fanout->remote_count++];
    *remote = (struct remote){.node = *node};
    return remote;
}

/* The log */

static void free_first(struct fanout *fanout)
{
    struct entry *entry = fanout->log[fanout->start++];

    fanout->stats.buffered_bytes -= sizeof *entry + entry->size;
    sdb__mem_free(fanout->allocator, entry);
    fanout->first++;
    if (--fanout->count > fanout->start) return;
    memmove(fanout->log, fanout->log + fanout->start, fanout->count * sizeof(struct entry *));
    fanout->start = 0;
}

static void free_acknowledged(struct fanout *fanout)
{
    uint64_t lowest = last_number(fanout);

    for (size_t i = 0; i < fanout->remote_count; i++)
        if (fanout->remotes[i].is_target && fanout->remotes[i].acked < lowest)
            lowest = fanout->remotes[i].acked;
    while (fanout->first <= lowest) free_first(fanout);
}

/* Gives up the oldest message, unless a target that makes progress still needs it. */
static bool drop_first(struct fanout *fanout, bool is_forced)
{
    uint64_t now_ns = sdb__loop_now_ns(fanout->loop);

    for (size_t i = 0; i < fanout->remote_count && !is_forced; i++) {
        const struct remote *remote = &fanout->remotes[i];

        if (remote->is_target && remote->acked < fanout->first &&
            now_ns - remote->progress_ns < FANOUT_STALL_MS * NET_MS)
            return false;
    }
    for (size_t i = 0; i < fanout->remote_count; i++) {
        struct remote *remote = &fanout->remotes[i];

        if (!remote->is_target || remote->acked >= fanout->first) continue;
        remote->acked = fanout->first;
        if (remote->sent < remote->acked) remote->sent = remote->acked;
        fanout->stats.dropped++;
    }
    free_first(fanout);
    return true;
}

sdb_status sdb__fanout_check_room(const struct fanout *fanout, size_t size, bool is_full)
{
    if (size > fanout->max_bytes)
        return FAIL(SDB_LIMIT, "a message of %zu bytes exceeds gossip.pubsub_buffer (%zu bytes)",
                    size, fanout->max_bytes);
    if (!is_full) return SDB_OK;
    return FAIL(SDB_BUSY, "another node is behind by gossip.pubsub_buffer (%zu bytes); the message "
                "was not published, try again", fanout->max_bytes);
}

sdb_status sdb__fanout_admit(struct fanout *fanout, size_t size)
{
    TRY(sdb__fanout_check_room(fanout, size, false));
    while (fanout->stats.buffered_bytes + size > fanout->max_bytes)
        TRY(sdb__fanout_check_room(fanout, size, !drop_first(fanout, false)));
    return SDB_OK;
}

sdb_status sdb__fanout_publish(struct fanout *fanout, enum fanout_kind kind, sdb_slice name,
                               sdb_slice payload)
{
    uint64_t now_ns = sdb__loop_now_ns(fanout->loop);
    struct entry *entry;

    if (!fanout->target_count) return SDB_OK;
    while (fanout->stats.buffered_bytes > fanout->max_bytes &&
           drop_first(fanout, fanout->stats.buffered_bytes > 2 * fanout->max_bytes))
        continue;
    TRY(sdb__mem_reserve(fanout->allocator, &fanout->log, &fanout->capacity,
                         fanout->start + fanout->count + 1, sizeof(struct entry *)));
    entry = sdb__mem_alloc(fanout->allocator, sizeof *entry + name.size + payload.size);
    if (!entry) return FAIL(SDB_NOMEM, "out of memory for a message to the other nodes");
    *entry = (struct entry){now_ns, kind, name.size, name.size + payload.size};
    if (name.size) memcpy(entry->bytes, name.data, name.size);
    if (payload.size) memcpy(entry->bytes + name.size, payload.data, payload.size);
    for (size_t i = 0; i < fanout->remote_count; i++)
        if (fanout->remotes[i].acked == last_number(fanout))
            fanout->remotes[i].progress_ns = now_ns;
    fanout->log[fanout->start + fanout->count++] = entry;
    fanout->stats.buffered_bytes += sizeof *entry + entry->size;
    fanout->stats.published++;
    sdb__loop_defer(fanout->loop, &fanout->flush);
    return SDB_OK;
}

/* Sending */

static sdb_status send_next(struct fanout *fanout, struct remote *remote)
{
    const struct entry *entry = fanout->log[fanout->start + (remote->sent + 1 - fanout->first)];
    uint64_t age_ms = (sdb__loop_now_ns(fanout->loop) - entry->published_ns) / NET_MS;
    uint8_t header[HEADER_SIZE] = {TYPE_MESSAGE};
    const struct peer_part parts[] = {{header, sizeof header}, {entry->bytes, entry->size}};

    put_u64(header + AT_EPOCH, fanout->epoch);
    put_u64(header + AT_NUMBER, remote->sent + 1);
    put_u64(header + AT_OLDEST, remote->acked + 1);
    put_u32(header + AT_AGE, age_ms < UINT32_MAX ? (uint32_t)age_ms : UINT32_MAX);
    header[AT_KIND] = (uint8_t)entry->kind;
    put_u32(header + AT_NAME_SIZE, (uint32_t)entry->name_size);
    TRY(sdb__peer_send_parts(fanout->transport, PEER_CHANNEL_PUBSUB, &remote->node, parts, 2));
    remote->sent++;
    return SDB_OK;
}

static sdb_status flush_remote(struct fanout *fanout, struct remote *remote)
{
    if (remote->owes_ack) {
        uint8_t ack[ACK_SIZE] = {TYPE_ACK};

        put_u64(ack + AT_EPOCH, remote->epoch);
        put_u64(ack + AT_NUMBER, remote->taken);
        TRY(sdb__peer_send(fanout->transport, PEER_CHANNEL_PUBSUB, &remote->node, ack, sizeof ack));
        remote->owes_ack = false;
    }
    while (remote->is_target && remote->sent < last_number(fanout)) TRY(send_next(fanout, remote));
    return SDB_OK;
}

static void flush(void *context)
{
    struct fanout *fanout = context;

    for (size_t i = 0; i < fanout->remote_count; i++)
        if (flush_remote(fanout, &fanout->remotes[i]) != SDB_OK && !fanout->retry.active)
            sdb__timer_start(fanout->loop, &fanout->retry, RETRY_NS);
}

static void on_drained(void *context, const struct peer_node *node)
{
    (void)node;
    flush(context);
}

static void on_lost(void *context, const struct peer_node *node, enum peer_loss loss,
                    const char *reason)
{
    struct fanout *fanout = context;
    struct remote *remote = find_remote(fanout, node->id);

    (void)loss;
    (void)reason;
    if (!remote) return;
    if (!MUTANT(fanout_forgets_to_resend)) remote->sent = remote->acked;
    if (remote->is_target && remote->taken) remote->owes_ack = true;
    if (!fanout->retry.active) sdb__timer_start(fanout->loop, &fanout->retry, RETRY_NS);
}

/* Receiving */

static void take_ack(struct fanout *fanout, struct remote *remote, const uint8_t *data)
{
    uint64_t number = get_u64(data + AT_NUMBER);

    if (!remote->is_target || get_u64(data + AT_EPOCH) != fanout->epoch ||
        number <= remote->acked || number > last_number(fanout))
        return;
    remote->acked = number;
    if (remote->sent < number) remote->sent = number;
    remote->progress_ns = sdb__loop_now_ns(fanout->loop);
    free_acknowledged(fanout);
}

static void take_message(struct fanout *fanout, struct remote *remote, const uint8_t *data,
                         size_t size)
{
    uint64_t number = get_u64(data + AT_NUMBER), oldest = get_u64(data + AT_OLDEST);
    size_t name_size = get_u32(data + AT_NAME_SIZE), kind = data[AT_KIND];
    const uint8_t *name = data + HEADER_SIZE;

    if (name_size > size - HEADER_SIZE || !oldest || oldest > number) return;
    if (get_u64(data + AT_EPOCH) != remote->epoch) remote->taken = 0;
    remote->epoch = get_u64(data + AT_EPOCH);
    remote->heard_ns = sdb__loop_now_ns(fanout->loop);
    remote->owes_ack = true;
    sdb__loop_defer(fanout->loop, &fanout->flush);
    if (remote->taken < oldest - 1) remote->taken = oldest - 1;
    if (number != remote->taken + 1 && !MUTANT(fanout_delivers_duplicates)) return;
    remote->taken = number;
    /* A message from before this start may have been delivered by the previous run. */
    if (get_u32(data + AT_AGE) * NET_MS > remote->heard_ns - fanout->started_ns) return;
    if (kind >= FANOUT_KINDS || !fanout->receivers[kind].run) return;
    fanout->stats.received++;
    fanout->receivers[kind].run(fanout->receivers[kind].context, (sdb_slice){name, name_size},
                                (sdb_slice){name + name_size, size - HEADER_SIZE - name_size});
}

static void on_message(void *context, const struct peer_node *from, const uint8_t *data,
                       size_t size)
{
    struct fanout *fanout = context;

    if (reserve_remotes(fanout, 1) != SDB_OK)
        sdb__peer_disconnect(fanout->transport, PEER_CHANNEL_PUBSUB, from); /* it sends again */
    else if (size == ACK_SIZE && data[0] == TYPE_ACK)
        take_ack(fanout, get_remote(fanout, from), data);
    else if (size >= HEADER_SIZE && data[0] == TYPE_MESSAGE)
        take_message(fanout, get_remote(fanout, from), data, size);
}

/* Targets */

sdb_status sdb__fanout_set_targets(struct fanout *fanout, const struct peer_node *nodes,
                                   size_t count)
{
    uint64_t now_ns = sdb__loop_now_ns(fanout->loop);

    TRY(reserve_remotes(fanout, count));
    for (size_t i = 0; i < count; i++) {
        struct remote *remote = get_remote(fanout, &nodes[i]);

        if (!remote->is_target) remote->acked = remote->sent = last_number(fanout);
        remote->node = nodes[i];
        remote->stays = true;
    }
    fanout->target_count = count;
    for (size_t i = fanout->remote_count; i--;) {
        struct remote *remote = &fanout->remotes[i];

        if (remote->is_target && !remote->stays) {
            fanout->stats.dropped += last_number(fanout) - remote->acked;
            remote->owes_ack = false;
        }
        remote->is_target = remote->stays;
        remote->stays = false;
        if (!remote->is_target && now_ns - remote->heard_ns > FORGET_NS)
            *remote = fanout->remotes[--fanout->remote_count];
    }
    free_acknowledged(fanout);
    return SDB_OK;
}

void sdb__fanout_listen(struct fanout *fanout, enum fanout_kind kind, fanout_receiver *receiver,
                        void *context)
{
    fanout->receivers[kind].run = receiver;
    fanout->receivers[kind].context = context;
}

const struct fanout_stats *sdb__fanout_stats(const struct fanout *fanout) { return &fanout->stats; }

sdb_status sdb__fanout_open(struct net_loop *loop, const sdb_allocator *allocator,
                            struct peer_transport *transport, size_t max_bytes,
                            struct fanout **out_fanout)
{
    struct fanout *fanout = sdb__mem_alloc(allocator, sizeof *fanout);
    const struct peer_channel_options channel = {.message = on_message,
                                                 .lost = on_lost,
                                                 .drained = on_drained,
                                                 .context = fanout,
                                                 .max_message = FANOUT_BUFFER_MAX + HEADER_SIZE,
                                                 .max_queued = 4 * (size_t)NET_HIGH_WATER};

    if (!fanout) return SDB_NOMEM;
    *fanout = (struct fanout){.loop = loop,
                              .allocator = allocator,
                              .transport = transport,
                              .max_bytes = max_bytes,
                              .started_ns = sdb__loop_now_ns(loop),
                              .first = 1,
                              .flush = {.run = flush, .context = fanout},
                              .retry = {.run = flush, .context = fanout}};
    sdb__loop_random(loop, &fanout->epoch, sizeof fanout->epoch);
    sdb__peer_open_channel(transport, PEER_CHANNEL_PUBSUB, &channel);
    *out_fanout = fanout;
    return SDB_OK;
}

void sdb__fanout_close(struct fanout *fanout)
{
    if (!fanout) return;
    sdb__peer_close_channel(fanout->transport, PEER_CHANNEL_PUBSUB);
    sdb__loop_undefer(fanout->loop, &fanout->flush);
    sdb__timer_stop(fanout->loop, &fanout->retry);
    while (fanout->count) free_first(fanout);
    if (fanout->log) sdb__mem_free(fanout->allocator, fanout->log);
    if (fanout->remotes) sdb__mem_free(fanout->allocator, fanout->remotes);
    sdb__mem_free(fanout->allocator, fanout);
}
