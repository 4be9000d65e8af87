/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_entry.c: the encoding of entries.
 *
 * The payloads of a commit's entries form one stream of operations (ops.h), cut anywhere. An
 * operation refers to its keyspace by a slot, which an earlier OP_NAME or OP_MAKE has assigned.
 */
#include "index/kv/replication/replication_entry.h"

#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/replication/replication_time.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/txn/commit.h"

enum { FIXED_HEAD = 10, HEAD_MAX = FIXED_HEAD + 4 * VARINT_MAX, CHECKSUM_BYTES = 8 };
_Static_assert(HEAD_MAX + CHECKSUM_BYTES <= ENTRY_OVERHEAD_MAX, "a piece must fit in one entry");

/* ---- reading ------------------------------------------------------------------------------ */

static bool take_number(const uint8_t **at, const uint8_t *end, uint64_t *out)
{
    const size_t size = sdb__varint_get(*at, end, out);

    *at += size;
    return size != 0;
}

sdb_status sdb__entry_parse(sdb_slice entry, struct entry_head *out_head, struct bytes *out_payload)
{
    const uint8_t *start = entry.data, *at, *end;
    struct entry_head head = {0};
    uint64_t features = 0;

    if (entry.size < FIXED_HEAD + CHECKSUM_BYTES)
        return FAIL(SDB_CORRUPT, "a replication entry of %zu bytes is too short", entry.size);
    end = start + entry.size - CHECKSUM_BYTES;
    head.checksum = get_u64(end);
    if (sdb__digest(start, (size_t)(end - start), 0) != head.checksum)
        return FAIL(SDB_CORRUPT, "a replication entry has a wrong checksum");
    head.flags = start[1];
    head.previous = get_u64(start + 2);
    at = start + FIXED_HEAD;
    if (start[0] == ENTRY_VERSION &&
        (!take_number(&at, end, &head.term) ||
         ((head.flags & ENTRY_FIRST) &&
          !(take_number(&at, end, &head.sequence) && take_number(&at, end, &head.time_ms) &&
            take_number(&at, end, &features)))))
        return FAIL(SDB_CORRUPT, "a replication entry has a malformed head");
    if (start[0] != ENTRY_VERSION || (head.flags & ~(unsigned)ENTRY_FLAGS) ||
        (features & ~(uint64_t)REPLICATED_FEATURES))
        return FAIL(SDB_INVALID, "a replication entry needs a newer version of sdb: upgrade this "
                                 "member");
    if ((head.flags & ENTRY_PIECE) &&
        head.flags != (ENTRY_FIRST | ENTRY_LAST | ENTRY_STEP | ENTRY_PIECE))
        return FAIL(SDB_CORRUPT, "a replication entry has a malformed head");
    head.features = (uint32_t)features;
    *out_head = head;
    *out_payload = (struct bytes){at, (size_t)(end - at)};
    return SDB_OK;
}

/* ---- writing ------------------------------------------------------------------------------ */

static size_t encode_head(const struct entry_head *head, uint8_t out[HEAD_MAX])
{
    size_t size = FIXED_HEAD;

    out[0] = ENTRY_VERSION;
    out[1] = (uint8_t)head->flags;
    put_u64(out + 2, head->previous);
    size += sdb__varint_put(out + size, head->term);
    if (head->flags & ENTRY_FIRST) {
        size += sdb__varint_put(out + size, head->sequence);
        size += sdb__varint_put(out + size, head->time_ms);
        size += sdb__varint_put(out + size, head->features);
    }
    return size;
}

static sdb_status begin_entry(struct entry_writer *w)
{
    uint8_t head[HEAD_MAX];

    w->buffer->size = 0;
    return sdb__buffer_append(w->db->allocator, w->buffer, head, encode_head(&w->head, head));
}

static sdb_status end_entry(struct entry_writer *w)
{
    struct buffer *buffer = w->buffer;
    uint8_t checksum[CHECKSUM_BYTES];

    buffer->data[1] = (uint8_t)w->head.flags;
    w->head.checksum = sdb__digest(buffer->data, buffer->size, 0);
    put_u64(checksum, w->head.checksum);
    TRY(sdb__buffer_append(w->db->allocator, buffer, checksum, sizeof checksum));
    return w->emit ? w->emit(w->context, &w->head, (sdb_slice){buffer->data, buffer->size})
                   : SDB_OK;
}

static sdb_status put_bytes(void *context, const uint8_t *data, size_t size)
{
    struct entry_writer *w = context;

    while (size) {
        const size_t room = w->max_bytes - CHECKSUM_BYTES - w->buffer->size;
        const size_t some = size < room ? size : room;

        if (some == 0) {
            TRY(end_entry(w));
            w->head.flags &= ~(unsigned)ENTRY_FIRST;
            w->head.previous = w->head.checksum;
            TRY(begin_entry(w));
            continue;
        }
        TRY(sdb__buffer_append(w->db->allocator, w->buffer, data, some));
        data += some;
        size -= some;
    }
    return SDB_OK;
}

sdb_status sdb__entry_put_op(sdb_status (*put)(void *context, const uint8_t *data, size_t size),
                             void *context, const struct kv_op *op, uint32_t slot)
{
    uint8_t head[OP_HEAD_MOST], timed[OP_TIMED_HEAD];
    const size_t timed_size = sdb__op_timed_head(timed, op->code, op->time);
    const size_t head_size = sdb__op_head(head, timed_size ? OP_TIMED : (unsigned)op->code, slot,
                                          op->key.size, timed_size + op->value.size);

    TRY(put(context, head, head_size));
    TRY(put(context, op->key.data, op->key.size));
    TRY(put(context, timed, timed_size));
    return put(context, op->value.data, op->value.size);
}

/* A plain put that fits is copied at once, because a large commit does this under the lock. */
static sdb_status put_op(struct entry_writer *w, const struct kv_op *op, uint32_t slot)
{
    struct buffer *b = w->buffer;
    const size_t end = b->size + OP_HEAD_MOST + op->key.size + op->value.size;

    if (op->code != OP_PUT || op->time || end > b->capacity || end > w->max_bytes - CHECKSUM_BYTES)
        return sdb__entry_put_op(put_bytes, w, op, slot);
    b->size += sdb__op_head(b->data + b->size, OP_PUT, slot, op->key.size, op->value.size);
    if (op->key.size) memcpy(b->data + b->size, op->key.data, op->key.size);
    if (op->value.size) memcpy(b->data + b->size + op->key.size, op->value.data, op->value.size);
    b->size += op->key.size + op->value.size;
    return SDB_OK;
}

static sdb_status name_keyspace(struct entry_writer *w, sdb_keyspace *keyspace)
{
    static const uint8_t large = NAME_LARGE;
    const char *name = sdb__keyspace_by_id(w->db, keyspace->tree.id & ~(uint32_t)LSM_LARGE)->name;
    const struct kv_op op = {.code = OP_NAME, .key = {(const uint8_t *)name, strlen(name)},
                             .value = {&large, keyspace_is_hidden(keyspace)}};

    keyspace->state->encoding = w->encoding;
    keyspace->state->encoding_slot = w->slots++;
    return put_op(w, &op, 0);
}

static sdb_status write_op(void *context, const struct kv_op *op)
{
    struct entry_writer *w = context;
    sdb_keyspace *keyspace;

    if (op->superseded) return SDB_OK;
    if (op->code == OP_LOAD)
        return FAIL(SDB_BUSY, "replication was started during this bulk load: repeat it");
    if (op->code == OP_MAKE) { /* it is the first operation of its commit */
        w->made_id = op->keyspace;
        w->slots++;
    }
    if (op->keyspace == w->made_id) return put_op(w, op, 0);
    keyspace = sdb__keyspace_by_id(w->db, op->keyspace);
    if (keyspace->state->encoding != w->encoding) TRY(name_keyspace(w, keyspace));
    return put_op(w, op, keyspace->state->encoding_slot);
}

static sdb_status write_unless_merge(void *context, const struct kv_op *op)
{
    return op->code == OP_MERGE ? SDB_OK : write_op(context, op);
}

sdb_status sdb__entries_write(struct entry_writer *w, const struct write_set *writes,
                              const struct write_set *merged)
{
    w->head.flags |= ENTRY_FIRST;
    TRY(begin_entry(w));
    TRY(put_bytes(w, w->prefix.data, w->prefix.size));
    if (writes) TRY(sdb__commit_each_op(writes, write_unless_merge, w));
    if (merged) TRY(sdb__commit_each_op(merged, write_op, w));
    w->head.flags |= ENTRY_LAST;
    return end_entry(w);
}

uint64_t sdb__replication_entry_time(sdb_slice entry, uint64_t term)
{
    struct entry_head head = {0};
    struct bytes payload;

    if (!entry.size || sdb__entry_parse(entry, &head, &payload) != SDB_OK) return 0;
    return head.term == term && head.flags & ENTRY_FIRST ? head.time_ms : 0;
}
