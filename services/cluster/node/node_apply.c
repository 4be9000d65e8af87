/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_apply.c: the path of a commit: from the database to the core, and back once it is committed.
 *
 * Any thread may commit. Its entries wait in a queue until the loop passes them to the core, which
 * takes only so many at a time. The database bounds the queue by `max_pending_bytes`, except for a
 * single commit. If a large one is not sent in pieces, most of its entries wait in a file.
 *
 * Committed entries go to the apply worker in batches. It also changes the role of the database,
 * so that the loop never waits for a long apply. Until it does, the queue refuses stale commits.
 * The loop's own transactions run there too. To save thread switches, a follower without a
 * waiting read lets entries gather.
 */
#include <assert.h>
#include <stdatomic.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/replication/replication_pieces.h"
#include "services/cluster/node/node_state.h"

enum { SMALL_BYTES = 256 * 1024, LARGE_BYTES = 2 * 1024 * 1024 };

/* ---- Proposals ---- */

/* A steady load of large commits never empties the spool, so a full one is left to drain. */
static sdb_status new_proposal(struct raft_node *node, sdb_slice entry,
                               struct proposal **out_proposal)
{
    const size_t chunk_bytes = node->options.chunk_bytes;
    const bool is_spooled = entry.size > chunk_bytes / 2 &&
                            atomic_load_explicit(&node->shared.bytes, memory_order_relaxed) >=
                                NODE_CHUNKS_IN_MEMORY * chunk_bytes &&
                            sdb__node_spool_bytes(&node->shared.spool) < NODE_MAX_TXN_BYTES;
    struct proposal *proposal =
        sdb__mem_alloc(node->allocator, sizeof *proposal + (is_spooled ? 0 : entry.size));
    sdb_status status = SDB_OK;

    if (!proposal) return SDB_NOMEM;
    *proposal = (struct proposal){.size = entry.size, .is_spooled = is_spooled};
    if (is_spooled)
        status = sdb__node_spool_write(&node->shared.spool, entry, &proposal->offset);
    else
        memcpy(proposal->data, entry.data, entry.size);
    if (status == SDB_OK)
        *out_proposal = proposal;
    else
        sdb__mem_free(node->allocator, proposal);
    return status;
}

static void free_proposal(struct raft_node *node, struct proposal *proposal)
{
    if (proposal->is_spooled) sdb__node_spool_release(&node->shared.spool);
    sdb__mem_free(node->allocator, proposal);
}

sdb_status sdb__node_replicate(void *context, uint64_t term, sdb_slice entry)
{
    struct raft_node *node = context;
    struct node_shared *shared = &node->shared;
    struct proposal *proposal;
    bool is_accepted;

    TRY(new_proposal(node, entry, &proposal));
    (void)pthread_mutex_lock(&shared->lock);
    is_accepted = term == shared->accepted_term;
    if (is_accepted) {
        if (shared->first)
            shared->last->next = proposal;
        else
            shared->first = proposal;
        shared->last = proposal;
        atomic_fetch_add_explicit(&shared->bytes, entry.size, memory_order_relaxed);
        sdb__loop_post(node->loop, &node->wake_task);
    }
    (void)pthread_mutex_unlock(&shared->lock);
    if (is_accepted) return SDB_OK;
    free_proposal(node, proposal);
    return FAIL(SDB_READONLY, "this member is no longer the leader; the write was not committed");
}

/* Frees the first proposal, and returns the next one. */
static struct proposal *pop_proposal(struct raft_node *node, struct proposal *first)
{
    struct node_shared *shared = &node->shared;
    struct proposal *next;

    (void)pthread_mutex_lock(&shared->lock);
    next = shared->first = first->next;
    atomic_fetch_sub_explicit(&shared->bytes, first->size, memory_order_relaxed);
    (void)pthread_mutex_unlock(&shared->lock);
    if (first->is_spooled) sdb__node_unspool_pop(node);
    sdb__mem_free(node->allocator, first);
    return next;
}

/* Returns the first proposal. */
static struct proposal *accept_term(struct raft_node *node, uint64_t term)
{
    struct proposal *first;

    (void)pthread_mutex_lock(&node->shared.lock);
    node->shared.accepted_term = term;
    first = node->shared.first;
    (void)pthread_mutex_unlock(&node->shared.lock);
    if (node->status.is_writable != (term != 0)) node->has_changed = true;
    node->status.is_writable = term != 0;
    return first;
}

/* Their commits stay pending, and fail when an entry of a later term is applied. */
void sdb__node_drop_proposals(struct raft_node *node)
{
    for (struct proposal *first = accept_term(node, 0); first;) first = pop_proposal(node, first);
}

static bool propose_first(struct raft_node *node, const struct proposal *first, uint64_t *out_index)
{
    const sdb_slice bytes = {first->is_spooled ? sdb__node_unspool(node, first) : first->data,
                             first->size};

    return bytes.data && sdb_raft_propose(node->raft, bytes, out_index) == SDB_OK;
}

void sdb__node_propose(struct raft_node *node)
{
    const sdb_raft_info core = node_core(node);
    struct proposal *first;
    uint64_t index = 0;

    if (core.role != SDB_RAFT_LEADER || core.term != node->apply.leading_term) {
        sdb__node_drop_proposals(node);
        return;
    }
    first = accept_term(node, core.transfer_to || sdb__node_is_handing_over(node) ? 0 : core.term);
    while (first && propose_first(node, first, &index)) {
        node->status.proposals++;
        first = pop_proposal(node, first);
    }
}

/* ---- On the worker ---- */

static sdb_status apply_items(struct raft_node *node)
{
    struct node_apply *apply = &node->apply;

    while (apply->offset < apply->applying.size) {
        size_t next = apply->offset;
        struct node_item item;
        sdb_slice data = node_item_next(&apply->applying, &next, &item);
        sdb_status status;

        if (item.kind != SDB_RAFT_ENTRY_DATA) data = (sdb_slice){NULL, 0};
        status = sdb_replication_apply(node->replication, (sdb_position){item.term, item.index},
                                       data);
        if (status != SDB_OK && status != SDB_EXISTS)
            return sdb__status_add(status, "cannot apply Raft entry %" PRIu64, item.index);
        apply->offset = next;
    }
    return SDB_OK;
}

static sdb_status run_apply(void *context)
{
    struct raft_node *node = context;
    struct node_apply *apply = &node->apply;
    sdb_replication_info info = {.size = sizeof info};

    if (apply->role_term && apply->role_term != apply->lead_term) {
        sdb_replication_follow(node->replication, NULL);
        apply->role_term = 0;
    }
    TRY(apply_items(node));
    if (apply->observer) apply->observer(apply->observer_context);
    if (apply->role_term != apply->lead_term) {
        TRY(sdb_replication_lead(node->replication, SDB_ROLE_LEADER, apply->lead_term));
        apply->role_term = apply->lead_term;
    }
    sdb_replication_stat(node->replication, &info);
    apply->position = info.applied.index;
    return SDB_OK;
}

/* ---- On the loop ---- */

sdb_status sdb__node_apply_add(struct raft_node *node, const sdb_raft_output *output)
{
    if (!node->apply.gathering.size) node->apply.gathered_ns = node_now_ns(node);
    for (size_t i = 0; i < output->committed_count; i++) {
        const sdb_raft_entry *entry = &output->committed[i];
        const struct node_item item = {entry->index, entry->term, (uint32_t)entry->data.size,
                                       entry->type};

        if (node->options.committed)
            node->options.committed(node->options.context, entry->index, entry->term, entry->data);
        if (entry->type == SDB_RAFT_ENTRY_CONFIG) node->storage.required_commit = entry->index;
        if (entry->type == SDB_RAFT_ENTRY_DATA && sdb__replication_entry_joins(entry->data))
            node->apply.join_index = entry->index;
        TRY(sdb__node_item_add(node, &node->apply.gathering, item, entry->data.data));
        node->apply.gathered_index = entry->index;
    }
    return SDB_OK;
}

static bool should_gather(struct raft_node *node, const sdb_raft_info *core)
{
    const struct node_apply *apply = &node->apply;
    const uint64_t until_ns = apply->gathered_ns + NODE_LAZY_NS;

    if (node->storage.stored_commit < node->storage.required_commit) return true;
    if (!core->leader || core->role == SDB_RAFT_LEADER || !link_is_alone(&node->reads) ||
        apply->gathering.size >= SMALL_BYTES || node_now_ns(node) >= until_ns)
        return false;
    sdb__node_wake_at(node, until_ns);
    return true;
}

void sdb__node_apply_run(struct raft_node *node)
{
    struct node_apply *apply = &node->apply;
    const sdb_status status = sdb__db_alive(node->options.db);
    sdb_raft_info core;

    if (status != SDB_OK) { /* a leader would get no further entry that could report it */
        sdb__node_end(node, NODE_FAILED, status);
        return;
    }
    if (apply->job.is_active || node_now_ns(node) < apply->retry_ns) return;
    core = node_core(node);
    if (!apply->applying.size && apply->gathering.size && !should_gather(node, &core)) {
        const struct buffer spare = apply->applying;

        apply->applying = apply->gathering;
        apply->gathering = spare;
        apply->applying_index = apply->gathered_index;
        apply->started_ns = node_now_ns(node);
    }
    apply->lead_term = 0;
    if (core.role == SDB_RAFT_LEADER && apply->applying_index >= core.term_start)
        apply->lead_term = core.term;
    if (!apply->applying.size && apply->lead_term == apply->role_term) return;
    sdb__node_worker_submit(&node->apply_worker, &apply->job);
}

static sdb_status adopt_memberships(struct raft_node *node)
{
    const struct buffer *items = &node->apply.applying;

    for (size_t offset = 0; offset < items->size;) {
        struct node_item item;
        const sdb_slice data = node_item_next(items, &offset, &item);
        const sdb_raft_entry entry = {item.index, item.term, SDB_RAFT_ENTRY_CONFIG, data};
        sdb_raft_config config;

        if (item.kind != SDB_RAFT_ENTRY_CONFIG) continue;
        TRY(sdb__membership_decode(&entry, &config, &node->decoded_table));
        sdb__node_set_table(node, &node->decoded_table);
    }
    return SDB_OK;
}

static void on_applied(void *context, sdb_status status)
{
    struct raft_node *node = context;
    struct node_apply *apply = &node->apply;

    node_schedule(node);
    apply->leading_term = apply->role_term;
    if (status == SDB_LIMIT || status == SDB_NOMEM) { /* readers may end, and free memory */
        sdb__node_warn(node, "replication is paused");
        apply->retry_ns = node_now_ns(node) + node->options.heartbeat_ms * NET_MS;
        return;
    }
    if (status == SDB_OK) status = adopt_memberships(node);
    if (status != SDB_OK) {
        sdb__node_end(node, NODE_FAILED, status);
        return;
    }
    if (apply->position != apply->stored_index) apply->partial_bytes = 0;
    if (apply->position < apply->applying_index) apply->partial_bytes += apply->applying.size;
    apply->stored_index = apply->position;
    apply->offset = 0;
    sdb__node_items_clear(node, &apply->applying);
    sdb_raft_applied(node->raft, apply->applying_index);
}

bool sdb__node_is_applying_large(const struct raft_node *node)
{
    const struct node_apply *apply = &node->apply;

    return apply->partial_bytes + apply->applying.size + apply->gathering.size >= LARGE_BYTES ||
           atomic_load_explicit(&node->shared.bytes, memory_order_relaxed) >= LARGE_BYTES ||
           apply->join_index > apply->stored_index || sdb__node_is_installing(node) ||
           db_has_large_commit(node->options.db);
}

void sdb__node_observe_applies(struct raft_node *node, void (*applied)(void *context),
                               void *context)
{
    assert(!node->apply.observer && !node->apply_worker.first);
    node->apply.observer = applied;
    node->apply.observer_context = context;
}

void sdb__node_apply_init(struct raft_node *node)
{
    node->apply.job = (struct node_job){.run = run_apply, .done = on_applied, .context = node};
}
