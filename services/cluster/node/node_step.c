/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_step.c: drives the Raft core from the loop: messages in, output out, and the timers.
 *
 * Events only change the core and schedule a step. The step runs once at the end of the turn, so
 * all that arrived in the turn shares one write, one apply and one message for each member.
 */
#include <stdarg.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/cluster/raft/raft_read.h"
#include "services/cluster/node/node_state.h"

enum { MAX_MESSAGE_BYTES = 2 * NODE_MAX_CHUNK_BYTES, MAX_QUEUED_BYTES = 16 * 1024 * 1024 };

/* How long a stalled loop counts as alive: in election timeouts, plus this for a large apply. */
enum { MAX_STALL = 10 };

static const enum peer_channel channels[] = {PEER_CHANNEL_JOIN, PEER_CHANNEL_RAFT,
                                             PEER_CHANNEL_RAFT_LOG, PEER_CHANNEL_SNAPSHOT,
                                             PEER_CHANNEL_KEEPALIVE};

void sdb__node_log(struct raft_node *node, enum node_log_level level, const char *format, ...)
{
    char line[640];
    va_list arguments;

    if (!node->options.log) return;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    node->options.log(node->options.context, level, line);
}

void sdb__node_warn(struct raft_node *node, const char *what)
{
    if (node->warned_ns && node_now_ns(node) - node->warned_ns < NET_SECOND) return;
    node->warned_ns = node_now_ns(node);
    sdb__node_log(node, NODE_LOG_WARN, "%s: %s", what, sdb_errmsg());
}

void sdb__node_end(struct raft_node *node, enum node_state state, sdb_status status)
{
    if (!node_is_live(node)) return;
    node->status.state = state;
    node->status.failure = status < 0 ? status : SDB_IO;
    (void)snprintf(node->status.error, sizeof node->status.error, "%s",
                   status == SDB_NOMEM ? "out of memory" : sdb_errmsg());
    node->has_changed = true;
    if (state != NODE_STOPPED) node_schedule(node);
}

/* ---- Sending ---- */

static bool send_on(struct raft_node *node, enum peer_channel channel, const struct peer_node *to,
                    struct node_message *message)
{
    struct peer_part parts[2];

    message->group = node->options.group;
    node->header.size = 0;
    if (!to || !node->transport || !sdb__node_may_exchange(node, to->id, message->type) ||
        sdb__node_message_encode(node->allocator, message, &node->header) != SDB_OK)
        return false;
    parts[0] = (struct peer_part){node->header.data, node->header.size};
    parts[1] = (struct peer_part){message->data.data, message->data.size};
    if (node->options.send)
        return node->options.send(node->options.context, channel, to, parts) == SDB_OK;
    return sdb__peer_send_parts(node->transport, channel, to, parts,
                                message->data.size ? 2 : 1) == SDB_OK;
}

bool sdb__node_send(struct raft_node *node, const struct peer_node *to, struct node_message message)
{
    enum peer_channel channel = PEER_CHANNEL_RAFT;

    if (message.type == MESSAGE_JOIN || message.type == MESSAGE_JOIN_REPLY)
        channel = PEER_CHANNEL_JOIN;
    else if (message.type >= MESSAGE_SNAPSHOT_OFFER && message.type <= MESSAGE_SNAPSHOT_REPLY)
        channel = PEER_CHANNEL_SNAPSHOT;
    return send_on(node, channel, to, &message);
}

sdb_slice sdb__node_encode_raft(struct raft_node *node, const sdb_raft_message *message)
{
    const size_t size = sdb_raft_encoded_size(message);

    if (sdb__buffer_reserve(node->allocator, &node->encoded, size) != SDB_OK)
        return (sdb_slice){NULL, 0};
    sdb_raft_encode(message, node->encoded.data);
    return (sdb_slice){node->encoded.data, size};
}

/* Entries have their own connection, so that heartbeats and votes never queue behind them. */
static void send_raft(struct raft_node *node, const sdb_raft_message *message)
{
    const bool is_log = message->type == SDB_RAFT_APPEND || message->type == SDB_RAFT_APPEND_REPLY;
    struct node_message wrapper = {.type = MESSAGE_RAFT};
    sdb_raft_message stamped;

    if (message->type == SDB_RAFT_SNAPSHOT) {
        sdb__node_source_request(node, message->to);
        return;
    }
    if (message->type == SDB_RAFT_READ_REPLY) {
        stamped = *message;
        sdb__node_expiry_stamp(node, &stamped);
        message = &stamped;
    }
    wrapper.data = sdb__node_encode_raft(node, message);
    if (wrapper.data.size && send_on(node, is_log ? PEER_CHANNEL_RAFT_LOG : PEER_CHANNEL_RAFT,
                                     sdb__node_find_peer(node, message->to), &wrapper))
        return;
    if (message->type == SDB_RAFT_APPEND)
        sdb_raft_peer_down(node->raft, node_now_ms(node), message->to);
}

static void send_notices(void *context)
{
    struct raft_node *node = context;

    while (node->notice_count) send_raft(node, &node->notices[--node->notice_count]);
}

/*
 * A notice is an append that only carries a new commit index. It waits briefly, because the next
 * append usually makes it unnecessary. A follower that is serving a read gets it at once.
 */
static void send_or_hold(struct raft_node *node, const sdb_raft_message *message)
{
    const bool is_append = message->type == SDB_RAFT_APPEND;

    for (size_t i = 0; i < node->notice_count; i++) {
        if (node->notices[i].to != message->to || message->type == SDB_RAFT_HEARTBEAT) continue;
        if (!is_append) send_raft(node, &node->notices[i]);
        node->notices[i] = node->notices[--node->notice_count];
    }
    if (!is_append || message->entry_count || !message->context ||
        node->notice_count == NODE_MAX_MEMBERS) {
        send_raft(node, message);
        return;
    }
    node->notices[node->notice_count++] = *message;
    if (!node->notice_timer.active) sdb__timer_start(node->loop, &node->notice_timer, NODE_LAZY_NS);
}

/* ---- Receiving ---- */

/*
 * A member that has lost acknowledged entries could elect a leader that lacks them, so its id must
 * not vote again. The owner of a further group replaces such a replica like a removed one.
 */
static void end_rolled_back(struct raft_node *node, uint64_t acknowledged)
{
    node->is_rolled_back = true;
    sdb__node_end(node, node->options.send ? NODE_REMOVED : NODE_FAILED,
                  FAIL(SDB_INVALID, "these files are an old copy: member " NODE_ID " has confirmed "
                       "entry %" PRIu64 ", but its log ends at %" PRIu64 ". To join as a new "
                       "member, delete %s and start with --join", node->status.id, acknowledged,
                       node_core(node).last_index, node->folder));
}

static void on_raft(struct raft_node *node, const struct peer_node *from, sdb_slice bytes)
{
    sdb_raft_message message;
    sdb_status status = sdb_raft_decode(node->raft, bytes, &message);

    if (status == SDB_OK && (message.from != from->id || message.type == SDB_RAFT_SNAPSHOT))
        status = FAIL(SDB_INVALID, "it has the wrong sender or channel");
    if (status == SDB_OK) {
        const uint64_t confirmed = sdb__raft_confirmed_ticket(node->raft);

        status = sdb_raft_step(node->raft, node_now_ms(node), &message);
        if (message.type == SDB_RAFT_READ_REPLY &&
            sdb__raft_confirmed_ticket(node->raft) > confirmed)
            sdb__node_expiry_hear(node, &message);
        if (status == SDB_INVALID && message.type == SDB_RAFT_HEARTBEAT &&
            node_core(node).leader == from->id && message.commit > node_core(node).last_index) {
            end_rolled_back(node, message.commit);
            return;
        }
    }
    if (status != SDB_OK) sdb__node_warn(node, "dropped a Raft message");
}

static void on_keepalive(struct raft_node *node, const struct peer_node *from,
                         const struct node_message *message)
{
    const sdb_raft_info core = node_core(node);
    const sdb_raft_message empty = {
        .type = message->code ? SDB_RAFT_HEARTBEAT : SDB_RAFT_HEARTBEAT_REPLY,
        .from = from->id, .to = node->status.id, .term = core.term};

    if (message->id != core.term || core.leader != (message->code ? from->id : node->status.id))
        return;
    (void)sdb_raft_step(node->raft, node_now_ms(node), &empty);
    sdb__node_health_note_busy(node, from->id);
}

static void dispatch(struct raft_node *node, const struct peer_node *from,
                     const struct node_message *message)
{
    sdb__node_learn_route(node, from);
    sdb__node_expect_level(node, from, message->type);
    if (!sdb__node_may_exchange(node, from->id, message->type)) return;
    switch (message->type) {
    case MESSAGE_RAFT:
        on_raft(node, from, message->data);
        break;
    case MESSAGE_ANNOUNCE:
        sdb__node_on_announce(node, from, message);
        break;
    case MESSAGE_NOT_MEMBER:
        sdb__node_on_not_member(node, message);
        break;
    case MESSAGE_PROGRESS:
        sdb__node_on_progress(node, message);
        break;
    case MESSAGE_FEATURES:
        sdb__node_on_features(node, from, message);
        break;
    case MESSAGE_SNAPSHOT_OFFER:
        sdb__node_on_snapshot_offer(node, from, message);
        break;
    case MESSAGE_SNAPSHOT_CHUNK:
        sdb__node_on_snapshot_chunk(node, message);
        break;
    case MESSAGE_SNAPSHOT_REPLY:
        sdb__node_on_snapshot_reply(node, from, message);
        break;
    case MESSAGE_KEEPALIVE:
        on_keepalive(node, from, message);
        break;
    case MESSAGE_DUPLICATE:
        sdb__node_on_duplicate(node, message);
        break;
    default:
        break;
    }
}

static bool decode(struct raft_node *node, const uint8_t *data, size_t size,
                   struct node_message *out)
{
    if (!node_is_live(node)) return false;
    if (sdb__node_message_decode((sdb_slice){data, size}, &node->decoded_table, out) != SDB_OK) {
        sdb__node_warn(node, "dropped a message");
        return false;
    }
    node_schedule(node);
    return out->group == node->options.group;
}

static void on_member_message(void *context, const struct peer_node *from, const uint8_t *data,
                              size_t size)
{
    struct raft_node *node = context;
    struct node_message message;

    if (decode(node, data, size, &message) && node->raft) dispatch(node, from, &message);
}

/* The sender may belong to no cluster, so nothing but joining is handled on this channel. */
static void on_join_message(void *context, const struct peer_node *from, const uint8_t *data,
                            size_t size)
{
    struct raft_node *node = context;
    struct node_message message;

    if (!decode(node, data, size, &message)) return;
    if (message.type == MESSAGE_JOIN && node->status.state == NODE_RUNNING)
        sdb__node_on_join(node, from, &message);
    else if (message.type == MESSAGE_JOIN_REPLY && !node->raft && !node->join.job.is_active)
        sdb__node_on_join_reply(node, &message);
}

static void on_join_lost(void *context, const struct peer_node *peer, enum peer_loss loss,
                         const char *reason)
{
    struct raft_node *node = context;

    (void)peer;
    if (!node->raft && !node->join.job.is_active) sdb__node_on_join_lost(node, loss, reason);
}

/* A follower starts an early election only if the leader's process is known to be gone. */
static void on_raft_lost(void *context, const struct peer_node *peer, enum peer_loss loss,
                         const char *reason)
{
    struct raft_node *node = context;

    (void)reason;
    if (!node->raft || !node_is_live(node)) return;
    if (loss == PEER_REFUSED || loss == PEER_RESET || node->status.leader == node->status.id) {
        sdb_raft_peer_down(node->raft, node_now_ms(node), peer->id);
        node_schedule(node);
    }
}

/* An announcement to an earlier member at this address is answered, as if this were a seed. */
void sdb__node_deliver(struct raft_node *node, bool is_join, const struct peer_node *from,
                       uint64_t to, sdb_slice message)
{
    const bool is_mine = !to || to == node->status.id;
    struct node_message decoded;

    if (is_join && is_mine)
        on_join_message(node, from, message.data, message.size);
    else if (!is_join && decode(node, message.data, message.size, &decoded) && node->raft &&
             (is_mine || decoded.type == MESSAGE_ANNOUNCE))
        dispatch(node, from, &decoded);
}

void sdb__node_report_loss(struct raft_node *node, const struct net_address *address,
                           enum peer_loss loss)
{
    const struct peer_node *peer = sdb__node_member_at(node, address);

    if (peer) on_raft_lost(node, peer, loss, NULL);
}

void sdb__node_open_channels(struct raft_node *node)
{
    const struct peer_channel_options joining = {
        .message = on_join_message, .lost = on_join_lost, .context = node,
        .max_message = (size_t)64 * 1024, .max_queued = NET_HIGH_WATER, .allows_joining = true};
    struct peer_channel_options members = {.message = on_member_message, .context = node,
                                           .max_message = MAX_MESSAGE_BYTES,
                                           .max_queued = MAX_QUEUED_BYTES};

    sdb__peer_open_channel(node->transport, PEER_CHANNEL_JOIN, &joining);
    sdb__peer_open_channel(node->transport, PEER_CHANNEL_SNAPSHOT, &members);
    sdb__peer_open_channel(node->transport, PEER_CHANNEL_KEEPALIVE, &members);
    members.lost = on_raft_lost;
    sdb__peer_open_channel(node->transport, PEER_CHANNEL_RAFT_LOG, &members);
    members.max_queued = NET_HIGH_WATER;
    sdb__peer_open_channel(node->transport, PEER_CHANNEL_RAFT, &members);
}

void sdb__node_close_channels(struct raft_node *node)
{
    if (node->options.send) node->transport = NULL;
    for (size_t i = 0; node->transport && i < sizeof channels / sizeof *channels; i++)
        sdb__peer_close_channel(node->transport, channels[i]);
    node->transport = NULL;
}

/* ---- The step ---- */

static void note_leader(struct raft_node *node, const sdb_raft_output *output)
{
    node->has_changed = true;
    if (output->leader == node->status.leader) return;
    node->status.leader = output->leader;
    if (!output->leader) {
        sdb__node_log(node, NODE_LOG_INFO, "no leader is known in term %" PRIu64,
                      output->hard_state.term);
        return;
    }
    node->status.leader_changes++;
    node->elected_ns = node_now_ns(node);
    node->promotion_index = UINT64_MAX;
    sdb__node_log(node, NODE_LOG_INFO, "member " NODE_ID "%s leads term %" PRIu64, output->leader,
                  output->leader == node->status.id ? " (this one)" : "", output->hard_state.term);
}

static sdb_status handle_output(struct raft_node *node, const sdb_raft_output *output)
{
    if (output->role_changed) note_leader(node, output);
    for (size_t i = 0; i < output->message_count; i++) send_or_hold(node, &output->messages[i]);
    if (output->read_ticket != node->read_ticket) node->status.read_rounds++;
    node->read_ticket = output->read_ticket;
    sdb__node_expiry_run(node, output->role_changed);
    TRY(sdb__node_storage_add(node, output));
    return sdb__node_apply_add(node, output);
}

/* A follower's deadline moves with every message. An early timer only costs one more poll. */
void sdb__node_wake_at(struct raft_node *node, uint64_t deadline_ns)
{
    if (!node->core_timer.active || deadline_ns < node->core_timer.deadline_ns)
        sdb__timer_start(node->loop, &node->core_timer, deadline_ns - node_now_ns(node));
}

static void set_core_timer(struct raft_node *node, uint64_t deadline_ms)
{
    const uint64_t now_ms = node_now_ms(node);

    if (deadline_ms != UINT64_MAX)
        sdb__node_wake_at(node, (deadline_ms > now_ms ? deadline_ms - 1 : now_ms) * NET_MS);
}

static void poll_core(struct raft_node *node)
{
    sdb_raft_output output = {.size = sizeof output};
    sdb_status status;

    do {
        sdb__node_changes_run(node);
        sdb__node_propose(node);
        status = sdb_raft_poll(node->raft, node_now_ms(node), &output);
        if (status == SDB_NOMEM) { /* nothing is lost, and the next tick polls again */
            sdb__node_warn(node, "cannot run Raft");
            return;
        }
        if (status == SDB_OK) status = handle_output(node, &output);
    } while (status == SDB_OK && node_is_live(node));
    if (status < 0) sdb__node_end(node, NODE_FAILED, status);
    if (!node_is_live(node)) return;
    set_core_timer(node, output.deadline_ms);
    sdb__node_unspool_run(node);
    sdb__node_storage_run(node);
    sdb__node_apply_run(node);
}

void sdb__node_set_loop_thread(struct raft_node *node, bool is_loop)
{
    sdb_replication_set_loop_thread(node->replication, is_loop);
}

static void step(void *context)
{
    struct raft_node *node = context;

    if (node_is_live(node) && node->transport) {
        sdb__node_set_loop_thread(node, true);
        if (node->raft) poll_core(node);
    }
    if (!node_is_live(node)) sdb__node_halt(node);
    if (node->has_changed && node->status.state != NODE_STOPPED) {
        node->has_changed = false;
        if (node->options.changed) node->options.changed(node->options.context);
    }
    sdb__node_waits_run(node);
}

static void wake(void *context)
{
    struct raft_node *node = context;

    if (!node->is_halted) node_schedule(node);
}

static void report_alive(struct raft_node *node)
{
    const sdb_raft_info core = node_core(node);
    struct keepalive_report report = {
        .message = {.type = MESSAGE_KEEPALIVE, .group = node->options.group,
                    .code = core.role == SDB_RAFT_LEADER, .id = core.term},
        .max_stall_ns = MAX_STALL * node_election_ns(node)};

    if (!node->keepalive &&
        sdb__keepalive_start(node->allocator, node->transport, node->options.heartbeat_ms * NET_MS,
                             &node->keepalive) != SDB_OK) {
        sdb__node_warn(node, "cannot start the keepalive thread");
        return;
    }
    if (sdb__node_is_applying_large(node)) report.max_stall_ns += MAX_LARGE_APPLY_NS;
    for (size_t i = 0; i < node->table.count; i++) {
        const struct peer_node *peer = &node->members[i].peer;

        if (peer->id != node->status.id && (report.message.code || peer->id == core.leader))
            report.members[report.count++] = *peer;
    }
    sdb__keepalive_report(node->keepalive, &report);
}

static void tick(void *context)
{
    struct raft_node *node = context;

    node_schedule(node);
    if (!node_is_live(node)) return;
    sdb__timer_start(node->loop, &node->tick_timer, node->options.heartbeat_ms * NET_MS);
    sdb_replication_tick(node->replication, node_now_ms(node));
    sdb__node_waits_expire(node);
    sdb__node_join_tick(node);
    if (!node->raft) return;
    sdb__node_health_tick(node);
    sdb__node_members_tick(node);
    sdb__node_source_tick(node);
    sdb__node_export_tick(node);
    sdb__node_fetch_tick(node);
    if (!node->options.has_no_threads && !node->options.send) report_alive(node);
}

void sdb__node_step_init(struct raft_node *node)
{
    node->step_task = (struct net_task){.run = step, .context = node};
    node->wake_task = (struct net_task){.run = wake, .context = node};
    node->core_timer = (struct net_timer){.run = wake, .context = node};
    node->notice_timer = (struct net_timer){.run = send_notices, .context = node};
    node->tick_timer = (struct net_timer){.run = tick, .context = node};
}
