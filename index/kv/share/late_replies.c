/* SPDX-License-Identifier: Apache-2.0 */
#include "index/kv/share/late_replies.h"

#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "index/kv/core/range.h"

/* At either limit, the next reply replaces all. */
enum { LATE_REPLIES_BYTES = 64 << 20, LATE_REPLIES_MAX = 16384 };

struct late_reply {
    uint64_t epoch, commit, now_ms; /* of its snapshot */
    uint64_t until_ms;              /* the reply is valid through this Unix time */
    unsigned op;
    size_t size;
    uint8_t data[];
};

static bool reads_snapshot(const struct call *call)
{
    return call->txn && request_only_reads(call_op(call));
}

/* Only the reply to REQUEST_GET always tells when its value expires. */
static uint64_t last_valid_ms(const struct call *call, sdb_status status)
{
    struct wire_in results = call->in;
    uint64_t expiry_ms;

    if (call_op(call) != REQUEST_GET) return call->txn->snapshot.now_ms;
    expiry_ms = status == SDB_OK ? sdb__wire_get(&results, UINT64_MAX) : 0;
    return expiry_ms ? expiry_ms - 1 : UINT64_MAX;
}

struct late_reply *sdb__late_reply_new(const struct call *call, sdb_status status)
{
    const struct buffer *message = &call->lane->reply.buffer;
    struct late_reply *reply;

    if (!reads_snapshot(call) || !call->has_reply || (status != SDB_OK && status != SDB_NOTFOUND))
        return NULL;
    reply = sdb__mem_alloc(call->guest->db->allocator, sizeof *reply + message->size);
    if (!reply) return NULL;
    *reply = (struct late_reply){call->epoch, call->txn->snapshot.commit,
                                 call->txn->snapshot.now_ms, last_valid_ms(call, status),
                                 call_op(call), message->size};
    memcpy(reply->data, message->data, message->size);
    return reply;
}

void sdb__late_replies_clear(struct late_replies *replies, const sdb_allocator *allocator)
{
    sdb_table_walk walk = {0};
    void *reply;

    while (replies->table && sdb_table_next(replies->table, &walk, NULL, &reply))
        sdb__mem_free(allocator, reply);
    sdb_table_free(replies->table);
    replies->table = NULL;
    replies->bytes = 0;
}

void sdb__late_replies_add(struct late_replies *replies, const struct call *call,
                           struct late_reply *reply)
{
    const sdb_allocator *allocator = call->guest->db->allocator;
    const sdb_slice request = call_arguments(call);
    sdb_table *table;
    void *old = NULL;

    if (replies->table && (replies->bytes >= LATE_REPLIES_BYTES ||
                           sdb_table_count(replies->table) >= LATE_REPLIES_MAX))
        sdb__late_replies_clear(replies, allocator);
    if (!replies->table && sdb_table_new(allocator, &table) == SDB_OK) replies->table = table;
    if (!replies->table || sdb_table_put(replies->table, request, reply, &old) != SDB_OK) {
        sdb__mem_free(allocator, reply); /* the owner is asked again */
        return;
    }
    replies->added_ns = sdb__clock_now_ns();
    replies->bytes += request.size + reply->size;
    if (old) replies->bytes -= request.size + ((const struct late_reply *)old)->size;
    sdb__mem_free(allocator, old);
}

/* Across commits, only the stamps of the read cache can tell, and only for a single key. */
static bool has_same_result(const struct late_reply *reply, const struct call *call)
{
    const struct snapshot *snapshot = &call->txn->snapshot;
    const struct read_cache *cache = call->txn->remote.ticket->cache;
    const struct bytes arguments = bytes_of(call_arguments(call));
    struct wire_in in = {arguments.data, arguments.data + arguments.size, false};
    struct cache_key k;

    if (reply->op != call_op(call) || reply->epoch != call->epoch ||
        snapshot->now_ms < reply->now_ms || snapshot->now_ms > reply->until_ms)
        return false;
    if (reply->commit == snapshot->commit || MUTANT(late_reply_outlives_commit)) return true;
    if (!cache || reply->op == REQUEST_SCAN) return false;
    k.keyspace = (uint32_t)sdb__wire_get(&in, UINT32_MAX);
    k.key = sdb__wire_get_bytes(&in, SDB_KEY_MAX);
    k.commit = reply->commit < snapshot->commit ? reply->commit : snapshot->commit;
    assert(!in.is_bad);
    return sdb__read_cache_is_current(cache, &k);
}

bool sdb__late_replies_find(const struct late_replies *replies, const struct call *call)
{
    const struct late_reply *reply;

    if (!replies->table || !reads_snapshot(call)) return false;
    reply = sdb_table_get(replies->table, call_arguments(call));
    return reply && has_same_result(reply, call) &&
           sdb__buffer_set(call->guest->db->allocator, &call->lane->reply.buffer,
                           (struct bytes){reply->data, reply->size}) == SDB_OK;
}
