/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_snapshot_send.c: sends a copy of the database to members whose entries were compacted.
 *
 * The leader offers the copy, and the receiver asks for one chunk at a time by its offset. After a
 * silence the leader offers it again, so lost messages and restarts of the receiver need no other
 * handling. All receivers share one copy, which is kept for a while so that they can resume.
 *
 * Commits go on while the copy is made. It is therefore described to the core by the position from
 * just before; the receiver's database skips the entries that it already has.
 */
#include "engine/base/status.h"
#include "services/cluster/node/node_state.h"

/* In election timeouts: how long a receiver may be silent, and an unused copy is kept. */
enum { MAX_SILENCE = 10, MAX_IDLE = 60 };
/* A receiver holds back compaction, so it may be busy for MAX_IDLE, and 1 second for each MB. */
enum { BUSY_NS_PER_BYTE = 1000 };

static struct snapshot_sender *find_sender(struct raft_node *node, uint64_t to)
{
    for (size_t i = 0; i < NODE_MAX_MEMBERS; i++) {
        struct snapshot_sender *sender = &node->source.senders[i];

        if (sender->to == to && (to || !sender->job.is_active)) return sender;
    }
    return NULL;
}

static void end_sender(struct raft_node *node, struct snapshot_sender *sender, bool is_delivered)
{
    sdb_raft_snapshot_sent(node->raft, sender->to, is_delivered);
    sender->to = 0;
    sender->uses_copy = false;
    if (!sender->job.is_active) sdb__buffer_done(node->allocator, &sender->chunk);
    node_schedule(node);
}

static bool copy_is_in_use(const struct raft_node *node)
{
    for (size_t i = 0; i < NODE_MAX_MEMBERS; i++)
        if (node->source.senders[i].uses_copy || node->source.senders[i].job.is_active) return true;
    return false;
}

uint64_t sdb__node_source_limit(const struct raft_node *node)
{
    const struct snapshot_source *source = &node->source;

    return source->job.is_active || copy_is_in_use(node) ? source->description.index : UINT64_MAX;
}

uint64_t sdb__node_source_progress(struct raft_node *node, uint64_t to)
{
    const struct snapshot_sender *sender = find_sender(node, to);

    if (!sender) return 0;
    return node->source.job.is_active ? node_now_ns(node) : sender->progress_ns;
}

/* ---- The copy ---- */

static sdb_status replace_copy(void *context)
{
    struct raft_node *node = context;
    struct snapshot_source *source = &node->source;

    sdb_transfer_close(source->transfer);
    source->transfer = NULL;
    if (!source->creates) return SDB_OK;
    return sdb_transfer_create(node->replication, &source->info, &source->transfer);
}

static void on_copy_replaced(void *context, sdb_status status)
{
    struct raft_node *node = context;

    node->source.is_stale = false;
    node->source.used_ns = node_now_ns(node);
    if (status != SDB_OK) {
        sdb__node_warn(node, "cannot create a snapshot");
        node->source.retry_ns = node_now_ns(node) + node_election_ns(node);
    }
    if (node_is_live(node)) sdb__node_source_tick(node);
}

static void create_copy(struct raft_node *node, const sdb_raft_info *core)
{
    struct snapshot_source *source = &node->source;
    uint64_t index = node->apply.stored_index;

    if (index > core->applied) index = core->applied;
    if (index < core->compacted_index) index = core->compacted_index;
    /* A membership change inside a large commit is later than the stored position. */
    if (index < node->table.index || node_now_ns(node) < source->retry_ns) return;
    source->description =
        (sdb_raft_snapshot){index, sdb_raft_term_at(node->raft, index), *core->config};
    source->table = node->table;
    source->creates = true;
    sdb__node_worker_submit(&node->copy_worker, &source->job);
}

static bool copy_suits(const struct raft_node *node, const sdb_raft_info *core, uint64_t to)
{
    const struct snapshot_source *source = &node->source;

    return source->transfer && !source->is_stale &&
           source->description.index >= core->compacted_index &&
           sdb_raft_config_roles(&source->description.config, to);
}

/* ---- Senders ---- */

static void send_offer(struct raft_node *node, struct snapshot_sender *sender, uint64_t term)
{
    const struct snapshot_source *source = &node->source;
    const sdb_raft_message message = {.type = SDB_RAFT_SNAPSHOT, .from = node->status.id,
                                      .to = sender->to, .term = term,
                                      .snapshot = &source->description};
    const struct node_message offer = {.type = MESSAGE_SNAPSHOT_OFFER, .id = source->info.id,
                                       .offset = source->info.bytes, .table = &source->table,
                                       .data = sdb__node_encode_raft(node, &message)};

    if (offer.data.size && sdb__node_send(node, sdb__node_find_peer(node, sender->to), offer))
        sender->sent_ns = node_now_ns(node);
}

static void run_sender(struct raft_node *node, struct snapshot_sender *sender,
                       const sdb_raft_info *core)
{
    const uint64_t now_ns = node_now_ns(node), election_ns = node_election_ns(node);
    sdb_raft_progress progress = {.size = sizeof progress};

    if (!sdb_raft_get_progress(node->raft, sender->to, &progress) ||
        progress.flow != SDB_RAFT_SNAPSHOTTING ||
        (sender->uses_copy && now_ns - sender->heard_ns > MAX_SILENCE * election_ns)) {
        end_sender(node, sender, false);
    } else if (sender->uses_copy) {
        if (!sender->job.is_active && now_ns - sender->sent_ns >= election_ns / 2)
            send_offer(node, sender, core->term);
    } else if (node->source.job.is_active) {
        return;
    } else if (copy_suits(node, core, sender->to)) {
        sdb__node_log(node, NODE_LOG_INFO, "sending a snapshot of %" PRIu64 " bytes to member "
                      NODE_ID, node->source.info.bytes, sender->to);
        sender->uses_copy = true;
        sender->heard_ns = sender->advanced_ns = now_ns;
        send_offer(node, sender, core->term);
    } else if (!copy_is_in_use(node)) {
        create_copy(node, core);
    }
}

void sdb__node_source_tick(struct raft_node *node)
{
    struct snapshot_source *source = &node->source;
    const sdb_raft_info core = node_core(node);

    for (size_t i = 0; i < NODE_MAX_MEMBERS; i++)
        if (source->senders[i].to) run_sender(node, &source->senders[i], &core);
    if (source->job.is_active || !source->transfer) return;
    if (copy_is_in_use(node)) {
        source->used_ns = node_now_ns(node);
    } else if (source->is_stale ||
               node_now_ns(node) - source->used_ns > MAX_IDLE * node_election_ns(node)) {
        source->creates = false;
        sdb__node_worker_submit(&node->copy_worker, &source->job);
    }
}

void sdb__node_source_request(struct raft_node *node, uint64_t to)
{
    struct snapshot_sender *sender = find_sender(node, to);

    if (!sender) sender = find_sender(node, 0);
    if (!sender) {
        sdb_raft_snapshot_sent(node->raft, to, false);
        return;
    }
    sender->to = to;
    sdb__node_source_tick(node);
}

static sdb_status read_chunk(void *context)
{
    struct snapshot_sender *sender = context;
    const struct raft_node *node = sender->node;
    const uint64_t rest = node->source.info.bytes - sender->offset;

    sender->chunk.size = rest < node->options.chunk_bytes ? (size_t)rest
                                                          : node->options.chunk_bytes;
    TRY(sdb__buffer_reserve(node->allocator, &sender->chunk, sender->chunk.size));
    return sdb_transfer_read(node->source.transfer, sender->offset, sender->chunk.data,
                             sender->chunk.size);
}

static void on_chunk_read(void *context, sdb_status status)
{
    struct snapshot_sender *sender = context;
    struct raft_node *node = sender->node;
    const struct node_message message = {.type = MESSAGE_SNAPSHOT_CHUNK,
                                         .id = node->source.info.id, .offset = sender->offset,
                                         .data = {sender->chunk.data, sender->chunk.size}};

    if (!sender->to) {
        sdb__buffer_done(node->allocator, &sender->chunk);
    } else if (status != SDB_OK) {
        sdb__node_warn(node, "cannot read a snapshot");
        node->source.is_stale = true;
        end_sender(node, sender, false);
    } else if (sdb__node_send(node, sdb__node_find_peer(node, sender->to), message)) {
        sender->sent_ns = node_now_ns(node);
    }
}

void sdb__node_on_snapshot_reply(struct raft_node *node, const struct peer_node *from,
                                 const struct node_message *message)
{
    struct snapshot_sender *sender = find_sender(node, from->id);
    struct snapshot_source *source = &node->source;

    if (!sender || !sender->uses_copy || message->id != source->info.id) return;
    if (message->code != SNAPSHOT_BUSY) sender->advanced_ns = node_now_ns(node);
    if (node_now_ns(node) - sender->advanced_ns <
        MAX_IDLE * node_election_ns(node) + source->info.bytes * BUSY_NS_PER_BYTE)
        sender->heard_ns = node_now_ns(node);
    if (message->code == SNAPSHOT_BUSY || message->offset != sender->offset)
        sender->progress_ns = sender->heard_ns;
    if (message->code == SNAPSHOT_INSTALLED) {
        node->status.snapshots_sent++;
        source->is_stale = true; /* it takes disk space, and a later member wants a newer one */
        end_sender(node, sender, true);
    } else if (message->code == SNAPSHOT_FAILED) {
        source->is_stale = true;
        source->retry_ns = node_now_ns(node) + node_election_ns(node);
        end_sender(node, sender, false);
    } else if (message->code == SNAPSHOT_CONTINUE && !sender->job.is_active &&
               message->offset < source->info.bytes) {
        sender->offset = message->offset;
        sdb__node_worker_submit(&node->copy_worker, &sender->job);
    }
}

void sdb__node_source_init(struct raft_node *node)
{
    node->source.job =
        (struct node_job){.run = replace_copy, .done = on_copy_replaced, .context = node};
    for (size_t i = 0; i < NODE_MAX_MEMBERS; i++) {
        struct snapshot_sender *sender = &node->source.senders[i];

        sender->node = node;
        sender->job =
            (struct node_job){.run = read_chunk, .done = on_chunk_read, .context = sender};
    }
}
