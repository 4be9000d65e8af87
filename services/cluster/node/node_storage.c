/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_storage.c: writes the core's output to the Raft log, and compacts the log.
 *
 * Writes gather while the worker syncs the previous batch, so one sync covers all of them. The
 * commit index rides along and normally causes no sync. The exception is a membership change, which
 * takes effect only after its commit is on disk: otherwise a restart could bring back a
 * configuration whose quorum no longer exists.
 *
 * Compaction first makes the database durable, on another worker, and then drops whole segments.
 * It keeps `retained_log_bytes`, and for a member or a backup that lags, CATCH_UP_FACTOR times
 * that.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/cluster/node/node_state.h"

enum { CATCH_UP_FACTOR = 16, KEPT_BUFFER_BYTES = 8 * 1024 * 1024 };

sdb_status sdb__node_item_add(struct raft_node *node, struct buffer *items, struct node_item item,
                              const void *data)
{
    TRY(sdb__buffer_reserve(node->allocator, items, items->size + sizeof item + item.size));
    memcpy(items->data + items->size, &item, sizeof item);
    if (item.size) memcpy(items->data + items->size + sizeof item, data, item.size);
    items->size += sizeof item + item.size;
    return SDB_OK;
}

void sdb__node_items_clear(struct raft_node *node, struct buffer *items)
{
    if (items->capacity > KEPT_BUFFER_BYTES) sdb__buffer_done(node->allocator, items);
    items->size = 0;
}

/* ---- Reading ---- */

sdb_status sdb__node_read_entry(struct raft_node *node, uint64_t index, sdb_raft_entry *out_entry)
{
    struct raft_log_entry entry;

    if (!node->storage.log) return FAIL(SDB_INVALID, "this node has no Raft log");
    TRY(sdb__raft_log_read(node->storage.log, index, &entry));
    if (entry.kind > SDB_RAFT_ENTRY_CONFIG)
        return FAIL(SDB_CORRUPT, "Raft entry %" PRIu64 " has the unknown type %d", index,
                    entry.kind);
    *out_entry = (sdb_raft_entry){index, entry.term, (sdb_raft_entry_type)entry.kind, entry.data};
    return SDB_OK;
}

sdb_status sdb__node_metadata_at(struct raft_node *node, uint64_t index, struct node_metadata *out)
{
    const uint64_t found = sdb__raft_log_find_kind(node->storage.log, SDB_RAFT_ENTRY_CONFIG, index);
    sdb_raft_entry entry;

    TRY(sdb__node_metadata_decode(sdb__raft_log_base(node->storage.log).metadata, out));
    if (!found) return SDB_OK;
    TRY(sdb__node_read_entry(node, found, &entry));
    return sdb__membership_decode(&entry, &out->config, &out->table);
}

/* ---- On the worker ---- */

static sdb_status compact_log(struct raft_node *node, sdb_position position)
{
    struct node_metadata metadata;
    sdb_status status;

    (void)pthread_mutex_lock(&node->storage.read_lock);
    status = sdb__node_metadata_at(node, position.index, &metadata);
    (void)pthread_mutex_unlock(&node->storage.read_lock);
    return status == SDB_OK ? sdb__node_store_base(node, position, &metadata, true) : status;
}

static sdb_status write_item(struct raft_node *node, const struct node_item *item, sdb_slice data)
{
    struct raft_log *log = node->storage.log;
    const struct raft_log_base base = {item->index, item->term, data};
    struct raft_log_hard_state hard_state = sdb__raft_log_hard_state(log);

    switch (item->kind) {
    case ITEM_VOTE:
        hard_state.term = item->term;
        hard_state.vote = item->index;
        return sdb__raft_log_set_hard_state(log, &hard_state);
    case ITEM_RESET:
        return sdb__raft_log_reset(log, &base);
    case ITEM_COMPACT:
        return compact_log(node, (sdb_position){item->term, item->index});
    default:
        return sdb__raft_log_append(
            log, &(struct raft_log_entry){item->index, item->term, (uint8_t)item->kind, data});
    }
}

static sdb_status write_items(void *context)
{
    const struct node_storage *storage = &((struct raft_node *)context)->storage;
    const struct write_batch *batch = &storage->writing;
    struct raft_log_hard_state hard_state;

    for (size_t offset = 0; offset < batch->items.size;) {
        struct node_item item;
        const sdb_slice data = node_item_next(&batch->items, &offset, &item);

        TRY(write_item(context, &item, data));
    }
    hard_state = sdb__raft_log_hard_state(storage->log);
    if (batch->commit > hard_state.commit) {
        hard_state.commit = batch->commit;
        TRY(sdb__raft_log_set_hard_state(storage->log, &hard_state));
    }
    return sdb__raft_log_flush(storage->log);
}

static sdb_status sync_database(void *context)
{
    struct raft_node *node = context;

    return sdb_replication_sync(node->replication, &node->storage.sync_result);
}

/* ---- On the loop ---- */

static sdb_status add_reset(struct raft_node *node, sdb_position position,
                            const struct node_metadata *metadata)
{
    struct buffer bytes = {0};
    sdb_status status = sdb__node_metadata_encode(node->allocator, metadata, &bytes);
    const struct node_item item = {position.index, position.term, (uint32_t)bytes.size, ITEM_RESET};

    if (status == SDB_OK)
        status = sdb__node_item_add(node, &node->storage.gathering.items, item, bytes.data);
    sdb__buffer_done(node->allocator, &bytes);
    return status;
}

/* The database already has the snapshot, durably. */
static sdb_status add_snapshot(struct raft_node *node, const sdb_raft_snapshot *snapshot)
{
    const struct node_metadata metadata = {.id = node->status.id,
                                           .cluster_id = node->status.cluster_id,
                                           .table = node->receiver.stepped_table,
                                           .config = snapshot->config};

    sdb__node_set_table(node, &metadata.table);
    return add_reset(node, (sdb_position){snapshot->term, snapshot->index}, &metadata);
}

sdb_status sdb__node_storage_add(struct raft_node *node, const sdb_raft_output *output)
{
    struct write_batch *batch = &node->storage.gathering;
    const sdb_raft_hard_state *hard_state = &output->hard_state;

    if (hard_state->commit > batch->commit) batch->commit = hard_state->commit;
    if (!output->write_id) return SDB_OK;
    batch->write_id = output->write_id;
    if (output->vote_changed)
        TRY(sdb__node_item_add(node, &batch->items,
                               (struct node_item){hard_state->vote, hard_state->term, 0, ITEM_VOTE},
                               NULL));
    if (output->snapshot) TRY(add_snapshot(node, output->snapshot));
    for (size_t i = 0; i < output->entry_count; i++) {
        const sdb_raft_entry *entry = &output->entries[i];
        const struct node_item item = {entry->index, entry->term, (uint32_t)entry->data.size,
                                       entry->type};

        TRY(sdb__node_item_add(node, &batch->items, item, entry->data.data));
    }
    return SDB_OK;
}

static uint64_t compaction_point(const struct raft_node *node, uint64_t max_index)
{
    const struct raft_log *log = node->storage.log;
    const uint64_t keep_bytes = node->options.retained_log_bytes;
    const uint64_t applied = node_core(node).applied, transfers = sdb__node_source_limit(node);
    uint64_t needed, point, forced;

    if (max_index > applied) max_index = applied;
    if (max_index > transfers) max_index = transfers;
    needed = sdb__node_export_limit(node);
    if (needed > max_index) needed = max_index;
    for (size_t i = 0; i < node->table.count; i++) {
        const uint64_t id = node->table.records[i].peer.id;
        sdb_raft_progress progress = {.size = sizeof progress};

        if (sdb_raft_get_progress(node->raft, id, &progress) && progress.match < needed &&
            sdb__node_is_reachable(node, id))
            needed = progress.match;
    }
    point = sdb__raft_log_compaction_point(log, needed, keep_bytes);
    forced = sdb__raft_log_compaction_point(log, max_index, keep_bytes * CATCH_UP_FACTOR);
    return point > forced ? point : forced;
}

static sdb_status add_compaction(struct raft_node *node, uint64_t index)
{
    const struct node_item item = {index, sdb_raft_term_at(node->raft, index), 0, ITEM_COMPACT};

    TRY(sdb_raft_compact(node->raft, index));
    return sdb__node_item_add(node, &node->storage.gathering.items, item, NULL);
}

/* No write is active. A waiting reset has moved the core's compacted index past the whole log. */
static sdb_status consider_compaction(struct raft_node *node)
{
    struct node_storage *storage = &node->storage;
    uint64_t compacted, point;

    if (node->status.log_bytes <= node->options.retained_log_bytes || storage->sync_job.is_active)
        return SDB_OK;
    compacted = node_core(node).compacted_index;
    if (compacted != sdb__raft_log_base(storage->log).index) return SDB_OK;
    point = compaction_point(node, MUTANT(node_compacts_unsynced) ? node->apply.stored_index
                                                                  : storage->synced_index);
    if (point > compacted) return add_compaction(node, point);
    if (compaction_point(node, node->apply.stored_index) > compacted)
        sdb__node_worker_submit(&node->copy_worker, &storage->sync_job);
    return SDB_OK;
}

void sdb__node_storage_run(struct raft_node *node)
{
    struct node_storage *storage = &node->storage;
    struct buffer spare;
    sdb_status status;

    if (storage->job.is_active) return;
    status = consider_compaction(node);
    if (status != SDB_OK) {
        sdb__node_end(node, NODE_FAILED, status);
        return;
    }
    if (!storage->gathering.items.size && storage->stored_commit >= storage->required_commit)
        return;
    spare = storage->writing.items;
    storage->writing = storage->gathering;
    storage->gathering.items = spare;
    storage->started_ns = node_now_ns(node);
    sdb__node_worker_submit(&node->log_worker, &storage->job);
}

static void on_written(void *context, sdb_status status)
{
    struct raft_node *node = context;
    struct node_storage *storage = &node->storage;
    const uint64_t base = sdb__raft_log_base(storage->log).index;

    if (status != SDB_OK) {
        sdb__node_end(node, NODE_FAILED, sdb__status_add(status, "cannot write the Raft log"));
        return;
    }
    sdb__node_items_clear(node, &storage->writing.items);
    storage->stored_commit = storage->writing.commit > base ? storage->writing.commit : base;
    node->status.log_syncs++;
    if (node->options.synced)
        node->options.synced(node->options.context, node_now_ns(node) - storage->started_ns);
    node->status.log_bytes = sdb__raft_log_bytes(storage->log);
    sdb_raft_persisted(node->raft, storage->writing.write_id);
    if (node->status.state == NODE_JOINING && base) {
        node->status.state = NODE_RUNNING;
        node->has_changed = true;
    }
    node_schedule(node);
}

static void on_synced(void *context, sdb_status status)
{
    struct raft_node *node = context;

    if (status == SDB_OK)
        node->storage.synced_index = node->storage.sync_result.index;
    else
        sdb__node_end(node, NODE_FAILED, sdb__status_add(status, "cannot sync the database"));
    node_schedule(node);
}

void sdb__node_storage_init(struct raft_node *node)
{
    (void)pthread_mutex_init(&node->storage.read_lock, NULL);
    node->storage.job = (struct node_job){.run = write_items, .done = on_written, .context = node};
    node->storage.sync_job =
        (struct node_job){.run = sync_database, .done = on_synced, .context = node};
}
