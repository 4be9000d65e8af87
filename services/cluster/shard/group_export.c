/* SPDX-License-Identifier: Apache-2.0 */
/* group_export.c: answers SHARD_COPY and SHARD_LOG, for a shard group or for the main one. */
#include "index/kv/replication/replication_time.h"
#include "services/cluster/node/node_export.h"
#include "services/cluster/shard/host_state.h"

static sdb_status export_copy(struct raft_node *node, const struct shard_message *request,
                              struct shard_message *reply, struct text_writer *data)
{
    sdb_transfer_info info = {0};
    const sdb_status status = sdb__node_export_copy(node, request->txn.random, request->version,
                                                    request->number, &data->buffer, &info);

    reply->version = info.id;
    reply->number = info.position.index;
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status export_log(struct raft_node *node, const struct shard_message *request,
                             struct shard_message *reply, struct text_writer *data)
{
    sdb_raft_entry entry;

    if (request->version != sdb__node_status(node)->cluster_id)
        return FAIL(SDB_NOTFOUND, "the group has been founded again");
    sdb__node_export_hold(node, request->txn.random, request->number);
    reply->flags = SHARD_MORE;
    for (reply->number = request->number; request->number && data->buffer.size < NODE_EXPORT_BYTES;
         reply->number++) {
        const sdb_status status =
            sdb__node_export_entry(node, request->txn.random, reply->number, &entry);

        if (status == SDB_BUSY && !request->group) reply->flags |= SHARD_READING;
        if (status != SDB_OK) return status == SDB_END || status == SDB_BUSY ? SDB_OK : status;
        if (sdb__replication_entry_time(entry.data, entry.term) > request->txn.time) {
            reply->flags = 0;
            break;
        }
        sdb__shard_write_number(data, entry.term);
        sdb__shard_write_number(data, entry.index);
        sdb__shard_write_bytes(data, entry.data);
    }
    return data->failed ? SDB_NOMEM : SDB_OK;
}

struct shard_message sdb__group_export(struct raft_node *node, const struct shard_message *request,
                                       struct text_writer *ops)
{
    struct text_writer data = {.allocator = ops->allocator};
    struct shard_message reply = {0};
    sdb_status status;

    if (!request->txn.random) status = FAIL(SDB_INVALID, "a backup needs an id");
    else if (request->type == SHARD_COPY) status = export_copy(node, request, &reply, &data);
    else status = export_log(node, request, &reply, &data);
    for (size_t at = 0; status == SDB_OK && at < data.buffer.size; at += SHARD_MAX_VALUE) {
        const size_t rest = data.buffer.size - at;
        const sdb_slice piece = {data.buffer.data + at,
                                 rest < SHARD_MAX_VALUE ? rest : SHARD_MAX_VALUE};

        sdb__shard_write_op(ops, &(struct shard_op){.type = SHARD_PUT, .value = piece});
    }
    if (data.failed || ops->failed) status = SDB_NOMEM;
    writer_done(&data);
    reply.ops = written_bytes(ops);
    return status == SDB_OK ? reply : sdb__shard_failure(status);
}
