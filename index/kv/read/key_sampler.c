/* SPDX-License-Identifier: Apache-2.0 */
/* key_sampler.c: a cursor over committed keys, or over a write set (key_sampler.h). */
#include "index/kv/read/key_sampler.h"

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/core/txn_state.h"

enum { SKIPPED_MAX = 1000 }; /* consecutive operations that are not puts */

struct key_sampler {
    sdb_keyspace *keyspace;
    /* Committed keys: */
    sdb_txn *reader;
    sdb_cursor *cursor;
    /* Or a transaction's own: */
    struct write_set *writes;
    struct write_lookahead entry;
    struct buffer key; /* a copy of the entry's, for a search that starts from it */
};

bool sdb__txn_may_have_written(const sdb_txn *txn, const sdb_keyspace *keyspace)
{
    return txn->writes.indexed && writes_may_have(&txn->writes, keyspace->tree.id);
}

sdb_status sdb__sampler_open(sdb_keyspace *keyspace, sdb_txn *writer, struct key_sampler **out)
{
    struct key_sampler *s = sdb__mem_zalloc(keyspace->db->allocator, 1, sizeof *s);
    sdb_status status = SDB_OK;

    if (!s) return SDB_NOMEM;
    assert(!writer || (writer->db == keyspace->db && writer->writes.indexed));
    s->keyspace = keyspace;
    s->writes = writer ? &writer->writes : NULL;
    if (!writer) status = sdb_txn_begin(keyspace->db, SDB_TXN_READ, &s->reader);
    if (!writer && status == SDB_OK)
        status = sdb_cursor_open(s->reader, keyspace, NULL, &s->cursor);
    if (status == SDB_OK)
        *out = s;
    else
        sdb__sampler_close(s);
    return status;
}

void sdb__sampler_close(struct key_sampler *sampler)
{
    const sdb_allocator *allocator = sampler->keyspace->db->allocator;

    sdb_cursor_close(sampler->cursor);
    if (sampler->reader) sdb_txn_abort(sampler->reader);
    sdb__buffer_done(allocator, &sampler->entry.copy);
    sdb__buffer_done(allocator, &sampler->key);
    sdb__mem_free(allocator, sampler);
}

sdb_txn *sdb__sampler_omit_large(struct key_sampler *sampler)
{
    if (sampler->cursor) sdb__cursor_omit_large(sampler->cursor);
    return sampler->reader;
}

static sdb_status pass_entry(struct key_sampler *s, bool backward, struct kv_op *out_op)
{
    const uint32_t id = s->keyspace->tree.id;
    const struct bytes key = s->entry.key;

    lookahead_pass(&s->entry, backward);
    if (s->entry.is_set)
        return s->entry.has_entry ? sdb__lookahead_op(&s->entry, s->writes, id, out_op) : SDB_OK;
    s->key.size = 0;
    TRY(sdb__buffer_append(s->writes->allocator, &s->key, key.data, key.size));
    return sdb__lookahead_seek(&s->entry, s->writes, id, &(struct bytes){s->key.data, s->key.size},
                               true, backward, out_op);
}

/* Goes on from the current entry, whose operation is `op`, to one that is a put. */
static sdb_status find_put(struct key_sampler *s, struct kv_op *op, bool backward,
                           sdb_slice *out_key, sdb_slice *out_value)
{
    for (unsigned skipped = 0; s->entry.has_entry && skipped < SKIPPED_MAX; skipped++) {
        if (op->code == OP_PUT) {
            *out_key = slice_of(s->entry.key);
            if (out_value) *out_value = slice_of(op->value);
            return SDB_OK;
        }
        TRY(pass_entry(s, backward, op));
    }
    return SDB_END;
}

sdb_status sdb__sampler_seek(struct key_sampler *sampler, sdb_slice key, sdb_slice *out_key,
                             sdb_slice *out_value)
{
    const struct bytes from = bytes_of(key);
    struct kv_op op = {0};

    if (!sampler->writes) return sdb_cursor_seek(sampler->cursor, key, out_key, out_value);
    TRY(sdb__lookahead_seek(&sampler->entry, sampler->writes, sampler->keyspace->tree.id, &from,
                            false, false, &op));
    return find_put(sampler, &op, false, out_key, out_value);
}

sdb_status sdb__sampler_next(struct key_sampler *sampler, sdb_slice *out_key, sdb_slice *out_value)
{
    struct kv_op op = {0};

    if (!sampler->writes) return sdb_cursor_next(sampler->cursor, out_key, out_value);
    assert(lookahead_is_valid(&sampler->entry, sampler->writes) && sampler->entry.has_entry);
    TRY(pass_entry(sampler, false, &op));
    return find_put(sampler, &op, false, out_key, out_value);
}

sdb_status sdb__sampler_last(struct key_sampler *sampler, sdb_slice *out_key)
{
    struct kv_op op = {0};

    if (!sampler->writes) return sdb_cursor_last(sampler->cursor, out_key, NULL);
    TRY(sdb__lookahead_seek(&sampler->entry, sampler->writes, sampler->keyspace->tree.id, NULL,
                            false, true, &op));
    return find_put(sampler, &op, true, out_key, NULL);
}

sdb_status sdb__sampler_count(struct key_sampler *sampler, const sdb_range *range, uint64_t max,
                              uint64_t *out_count)
{
    const sdb_slice *upper = range->upper;
    sdb_status status;
    sdb_slice key;

    if (!sampler->writes) return sdb_count_approx(sampler->keyspace, range, out_count);
    status = sdb__sampler_seek(sampler, range->lower ? *range->lower : (sdb_slice){"", 0}, &key,
                               NULL);
    for (*out_count = 0; status == SDB_OK && *out_count < max; ++*out_count) {
        if (upper && compare_bytes(key.data, key.size, upper->data, upper->size) >= 0) break;
        status = sdb__sampler_next(sampler, &key, NULL);
    }
    return status == SDB_END ? SDB_OK : status;
}
