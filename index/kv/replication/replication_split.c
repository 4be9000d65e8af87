/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_split.c: cuts a write set into pieces, and holds the switches for them.
 *
 * It runs without commit_lock, before validation. That is safe because validation changes only
 * merges, whose results travel in the join.
 */
#include "index/kv/replication/replication_pieces.h"

#include <assert.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/replication/replication_state.h"
#include "index/kv/txn/commit.h"

void sdb__replication_use_pieces(sdb_replication *r, uint64_t min_bytes)
{
    atomic_store(&r->piece_min_bytes, min_bytes);
}

bool sdb__replication_entry_joins(sdb_slice entry)
{
    return entry.size > 1 && ((const uint8_t *)entry.data)[1] & ENTRY_JOIN;
}

void sdb__piece_head_write(uint8_t out_head[PIECE_HEAD_BYTES], struct piece_ref ref,
                           enum piece_kind kind)
{
    put_u64(out_head, ref.id);
    put_u32(out_head + sizeof ref.id, ref.count);
    out_head[PIECE_REF_BYTES] = (uint8_t)kind;
}

static sdb_status send_piece(struct splitter *s, enum piece_kind kind)
{
    sdb__piece_head_write(s->payload.data, s->ref, kind);
    TRY(s->send(s->context, (struct bytes){s->payload.data, s->payload.size}));
    s->ref.count++;
    s->payload.size = PIECE_HEAD_BYTES;
    return SDB_OK;
}

static sdb_status split_bytes(void *context, const uint8_t *data, size_t size)
{
    struct splitter *s = context;

    while (size) {
        if (s->payload.size == s->max_bytes) TRY(send_piece(s, PIECE_MORE));
        const size_t room = s->max_bytes - s->payload.size, some = size < room ? size : room;

        memcpy(s->payload.data + s->payload.size, data, some);
        s->payload.size += some;
        data += some;
        size -= some;
    }
    return SDB_OK;
}

static sdb_status add_slot(struct splitter *s, uint32_t id)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    struct kv_op op = {.code = OP_NAME, .key = {(const uint8_t *)name, 0}};
    const sdb_keyspace *keyspace;

    (void)pthread_mutex_lock(&s->db->keyspace_lock);
    keyspace = sdb__keyspace_by_id(s->db, id);
    if (keyspace) op.key.size = strlen(keyspace->name);
    if (keyspace) memcpy(name, keyspace->name, op.key.size);
    (void)pthread_mutex_unlock(&s->db->keyspace_lock);
    if (!keyspace) return FAIL(SDB_NOTFOUND, "a keyspace of this transaction has been dropped");
    TRY(sdb__mem_reserve(s->db->allocator, &s->keyspaces, &s->slot_capacity, s->slot_count + 1,
                         sizeof *s->keyspaces));
    s->keyspaces[s->slot_count++] = id;
    return sdb__entry_put_op(split_bytes, s, &op, 0);
}

static sdb_status split_op(void *context, const struct kv_op *op)
{
    struct splitter *s = context;

    if (op->superseded || op->code == OP_MERGE) return SDB_OK;
    if (op->code == OP_LOAD)
        return FAIL(SDB_BUSY, "replication was started during this bulk load: repeat it");
    if (!s->slot_count || s->keyspaces[s->last_slot] != op->keyspace) {
        s->last_slot = 0;
        while (s->last_slot < s->slot_count && s->keyspaces[s->last_slot] != op->keyspace)
            s->last_slot++;
        if (s->last_slot == s->slot_count) TRY(add_slot(s, op->keyspace));
    }
    return sdb__entry_put_op(split_bytes, s, op, (uint32_t)s->last_slot);
}

sdb_status sdb__split_write_set(struct splitter *s, const struct write_set *writes)
{
    sdb_status status = sdb__buffer_reserve(s->db->allocator, &s->payload, s->max_bytes);

    assert(s->max_bytes > PIECE_HEAD_BYTES);
    if (status == SDB_OK) {
        s->payload.size = PIECE_HEAD_BYTES;
        status = sdb__commit_each_op(writes, split_op, s);
    }
    if (status == SDB_OK) status = send_piece(s, PIECE_LAST);
    sdb__buffer_done(s->db->allocator, &s->payload);
    sdb__mem_free(s->db->allocator, s->keyspaces);
    return status;
}
