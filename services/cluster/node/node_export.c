/* SPDX-License-Identifier: Apache-2.0 */
/* node_export.c: the copies and the log that a node keeps for backups. */
#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/cluster/raft/raft_fetch.h"
#include "services/cluster/node/node_state.h"

/* A reader may be busy with other groups for long, but not in the middle of a copy. */
#define HOLD_NS (3600 * NET_SECOND)
#define COPY_NS (600 * NET_SECOND)

static sdb_status replace_export(void *context)
{
    struct export_reader *reader = context;

    sdb_transfer_close(reader->transfer);
    reader->transfer = NULL;
    if (!reader->creates) return SDB_OK;
    return sdb_transfer_create(reader->node->replication, &reader->info, &reader->transfer);
}

static void after_export_job(void *context, sdb_status status)
{
    struct export_reader *reader = context;

    reader->used_ns = node_now_ns(reader->node);
    reader->failure = status;
    if (status != SDB_OK) (void)snprintf(reader->error, sizeof reader->error, "%s", sdb_errmsg());
}

static void start_export_job(struct export_reader *reader, bool creates)
{
    assert(!reader->job.is_active && !reader->read_job.is_active);
    sdb__buffer_done(reader->node->allocator, &reader->chunk);
    reader->creates = creates;
    reader->job =
        (struct node_job){.run = replace_export, .done = after_export_job, .context = reader};
    sdb__node_worker_submit(&reader->node->copy_worker, &reader->job);
}

static sdb_status read_export_chunk(void *context)
{
    struct export_reader *reader = context;
    const uint64_t rest = reader->info.bytes - reader->chunk_offset;
    const size_t size = rest < NODE_EXPORT_BYTES ? (size_t)rest : NODE_EXPORT_BYTES;

    TRY(sdb__buffer_reserve(reader->node->allocator, &reader->chunk, size));
    TRY(sdb_transfer_read(reader->transfer, reader->chunk_offset, reader->chunk.data, size));
    reader->chunk.size = size;
    return SDB_OK;
}

/* Copies the chunk at `offset`, and reads ahead. Returns SDB_END if it has to be read first. */
static sdb_status take_export_chunk(struct export_reader *reader, uint64_t offset,
                                    struct buffer *out)
{
    const size_t size = reader->chunk_offset == offset ? reader->chunk.size : 0;

    if (size) TRY(sdb__buffer_append(reader->node->allocator, out, reader->chunk.data, size));
    reader->chunk_offset = offset + size;
    reader->chunk.size = 0;
    reader->read_job = (struct node_job){read_export_chunk, after_export_job, .context = reader};
    if (reader->chunk_offset < reader->info.bytes)
        TRY(sdb__node_submit_read(reader->node, &reader->read_job));
    return size ? SDB_OK : SDB_END;
}

static bool has_copy(const struct export_reader *reader)
{
    return reader->job.is_active || reader->transfer;
}

/* A new reader replaces the idlest one that has no copy. Returns NULL if all have one. */
static struct export_reader *find_reader(struct raft_node *node, uint64_t id)
{
    struct export_reader *idlest = NULL;

    for (struct export_reader *at = node->readers; at < node->readers + NODE_MAX_READERS; at++) {
        if (at->id == id) {
            at->used_ns = node_now_ns(node);
            return at;
        }
        if (!has_copy(at) && (!idlest || (idlest->id && (!at->id ||
                                                         at->used_ns < idlest->used_ns))))
            idlest = at;
    }
    if (idlest)
        *idlest = (struct export_reader){.node = node, .id = id, .used_ns = node_now_ns(node)};
    return idlest;
}

sdb_status sdb__node_export_copy(struct raft_node *node, uint64_t id, uint64_t copy_id,
                                 uint64_t offset, struct buffer *out, sdb_transfer_info *out_info)
{
    struct export_reader *reader = find_reader(node, id);

    if (!reader) return FAIL(SDB_LIMIT, "at most %d backups can run at a time", NODE_MAX_READERS);
    if (copy_id && (reader->job.is_active || !reader->transfer || reader->info.id != copy_id))
        return FAIL(SDB_NOTFOUND, "the copy of the database is gone");
    if (reader->job.is_active || reader->read_job.is_active) return SDB_END;
    if (reader->failure != SDB_OK) {
        reader->id = 0;
        return FAIL(reader->failure, "cannot copy the database: %s", reader->error);
    }
    if (!reader->transfer) {
        reader->held_index = node->apply.stored_index + 1;
        start_export_job(reader, true);
        return SDB_END;
    }
    if (offset > reader->info.bytes)
        return FAIL(SDB_INVALID, "a read is beyond the end of the copy");
    out->size = 0;
    if (offset < reader->info.bytes) TRY(take_export_chunk(reader, offset, out));
    *out_info = reader->info;
    if (!out->size) start_export_job(reader, false);
    return SDB_OK;
}

void sdb__node_export_hold(struct raft_node *node, uint64_t id, uint64_t index)
{
    struct export_reader *reader = find_reader(node, id);

    if (!reader) return;
    reader->held_index = index;
    if (!index) reader->id = 0;
}

sdb_status sdb__node_export_entry(struct raft_node *node, uint64_t id, uint64_t index,
                                  sdb_raft_entry *out_entry)
{
    sdb_replication_info info = {.size = sizeof info};
    const sdb_raft_info core = node_core(node);
    const sdb_raft_entry *cached;
    sdb_status status = SDB_OK;

    sdb_replication_stat(node->replication, &info);
    if (index <= core.compacted_index)
        return FAIL(SDB_NOTFOUND, "entry %" PRIu64 " is no longer in the Raft log", index);
    if (index > info.applied.index || index > core.commit || index > core.durable_index)
        return SDB_END;
    cached = sdb__raft_cached_entry(node->raft, index);
    if (cached) *out_entry = *cached;
    else status = sdb__node_fetch_entry(node, id, index, out_entry);
    if (status == SDB_END) return SDB_BUSY;
    if (status == SDB_OK && out_entry->type != SDB_RAFT_ENTRY_DATA)
        out_entry->data = (sdb_slice){NULL, 0};
    return status;
}

uint64_t sdb__node_export_limit(const struct raft_node *node)
{
    uint64_t limit = UINT64_MAX;

    for (size_t i = 0; i < NODE_MAX_READERS; i++) {
        const struct export_reader *reader = &node->readers[i];

        if (reader->id && reader->held_index && reader->held_index <= limit)
            limit = reader->held_index - 1;
    }
    return limit;
}

/* Readers only ask the leader, so a follower keeps nothing for them. */
void sdb__node_export_tick(struct raft_node *node)
{
    for (struct export_reader *at = node->readers; at < node->readers + NODE_MAX_READERS; at++) {
        const uint64_t idle_ns = node_now_ns(node) - at->used_ns;

        if (at->job.is_active || at->read_job.is_active) continue;
        if (idle_ns > HOLD_NS || node->status.leader != node->status.id) at->id = 0;
        if (at->transfer && (!at->id || idle_ns > COPY_NS)) start_export_job(at, false);
    }
}
