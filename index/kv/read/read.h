/* SPDX-License-Identifier: Apache-2.0 */
/* read.h: point reads of committed values, and the cursors of a transaction. */
#ifndef SDB_INDEX_KV_READ_READ_H
#define SDB_INDEX_KV_READ_READ_H

#include "engine/base/status.h"
#include "index/kv/core/txn_state.h"

/*
 * SDB_OK if the transaction may read this keyspace: alive, not a batch, not dropped before its
 * snapshot.
 */
SDB_MUST_USE sdb_status sdb__txn_may_read(sdb_txn *txn, const sdb_keyspace *keyspace);

/*
 * The committed value that is there at `now_ms` for a snapshot (NULL: the newest), into `value`
 * (NULL: only whether there is one). *out_expiry, which may be NULL: its expiry, or 0. SDB_NOTFOUND
 * if none.
 */
SDB_MUST_USE sdb_status sdb__read_entry(sdb_keyspace *keyspace, struct bytes key,
                                        const struct snapshot *snapshot, uint64_t now_ms,
                                        struct buffer *value, uint64_t *out_expiry);

struct stored_value {
    uint64_t extent_id; /* PAGE_NONE: the value is in its leaf */
    uint64_t size;      /* of an extent */
    uint64_t expiry;
};

/* sdb__read_entry of the newest value, which does not read a large one. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__read_unless_large(sdb_keyspace *keyspace, struct bytes key,
                                               uint64_t now_ms, struct buffer *value,
                                               struct stored_value *out_stored);

/*
 * The value behind a version of an LSM keyspace that is VERSION_ABSENT: what the tables had when
 * `commit` first put the key into the memtable. It ignores the time and the tree of large values.
 */
SDB_MUST_USE sdb_status sdb__read_shadowed(sdb_keyspace *keyspace, struct bytes key,
                                           const struct snapshot *snapshot, uint64_t commit,
                                           struct buffer *value, uint64_t *out_expiry);

/* sdb__read_entry with the snapshot's own time. */
SDB_MUST_USE sdb_status sdb__read_committed(sdb_keyspace *keyspace, struct bytes key,
                                            const struct snapshot *snapshot,
                                            struct buffer *value);

/* The same, but a large value is pinned in the cache or the mapping. `value` has no pin yet. */
SDB_MUST_USE sdb_status sdb__read_pinned_at(sdb_keyspace *keyspace,
                                            const struct btree_expected *place, struct bytes key,
                                            const struct snapshot *snapshot, bool omits_large,
                                            struct read_value *value, uint64_t *out_expiry);

/* The same without the key's place in a B+tree. */
SDB_MUST_USE static inline sdb_status sdb__read_pinned(sdb_keyspace *keyspace, struct bytes key,
                                                       const struct snapshot *snapshot,
                                                       bool omits_large, struct read_value *value,
                                                       uint64_t *out_expiry)
{
    return sdb__read_pinned_at(keyspace, NULL, key, snapshot, omits_large, value, out_expiry);
}

/*
 * True if the snapshot's value in a local B+tree is a large one that is neither cached nor mapped.
 * This reads the key's leaf, but not the value. A failure gives false.
 */
bool sdb__read_find_uncached(sdb_keyspace *keyspace, struct bytes key,
                             const struct snapshot *snapshot, struct extent *out_extent);

/* Frees txn->value for the next read. The last value stays, because the key may lie in it. */
static inline void rotate_values(sdb_txn *txn)
{
    const struct read_value last = txn->value;

    txn->value = txn->before;
    txn->before = last;
    value_unpin(txn->db->allocator, &txn->value.pinned);
}

/* Computes in txn->value.copy the value of a key that the transaction has merged into. */
SDB_MUST_USE sdb_status sdb__read_merged(sdb_txn *txn, sdb_keyspace *keyspace, struct bytes key,
                                         uint64_t *out_expiry);

/* sdb_get, and (NULL: not asked) the value's expiry, 0 for none. */
SDB_MUST_USE sdb_status sdb__txn_get(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                     sdb_slice *out_value, uint64_t *out_expiry);

/*
 * Sets aside the value that sdb_get has lent to the program, while others are read for something
 * else; and gives it back.
 */
static inline struct read_value sdb__txn_lend(sdb_txn *txn)
{
    const struct read_value lent = txn->value;

    txn->value = (struct read_value){0};
    return lent;
}
static inline void sdb__txn_lent(sdb_txn *txn, struct read_value lent)
{
    read_value_release(txn->db->allocator, &txn->value, 0);
    txn->value = lent;
}

/* A destination that a value either fits into whole or not at all. */
struct copying {
    sdb_keyspace *keyspace;
    struct bytes key; /* borrowed */
    uint64_t visible; /* the newest visible commit when it began */
    void *to;
    size_t capacity, size;
    const struct btree_value *current; /* the tree's, while it is looked at */
    bool found, is_extent, has_expired;
};

/* Sets up a copy of the newest committed value. */
void sdb__copy_begin(struct copying *c, sdb_keyspace *keyspace, struct bytes key, void *to,
                     size_t capacity);
/* A btree_visit_fn: an inline value into a struct copying; of a large one, its size. */
SDB_MUST_USE sdb_status sdb__copy_value(void *context, const struct btree_value *value);
/*
 * What sdb_get_copy answers once the tree has: reads a large value, and looks whether the keyspace
 * is still there.
 */
SDB_MUST_USE sdb_status sdb__copy_end(struct copying *c, sdb_status status, size_t *out_size);
/* The step of sdb__copy_value after it has found the key's version, or NULL for c->current. */
sdb_status sdb__copy_version(void *context, struct bytes key, const struct version *version);
/* True if the copy may hold a value that was never committed. */
bool sdb__copy_is_overtaken(const struct copying *c);
/* SDB_LIMIT for a key that is too long. */
SDB_MUST_USE sdb_status sdb__key_judge(sdb_slice key);

/* Cuts open cursors off from their transaction, which is about to end; they can still be closed. */
void sdb__cursors_orphan(sdb_txn *txn);

/* For tests: about how many dead entries and versions a cursor has visited since it was opened. */
uint64_t sdb__cursor_steps(const struct sdb_cursor *cursor);

/* Frees the closed cursors that a transaction keeps. */
void sdb__cursors_free(sdb_txn *txn);
/*
 * Makes open cursors look anew, from where they stand, at their next step: changes were taken back,
 * so what they passed over may be there again.
 */
void sdb__cursors_unsettle(sdb_txn *txn);

/* sdb__get_part of a committed value, in the owner and in a guest. */
struct large_value;
SDB_MUST_USE sdb_status sdb__read_part(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                       uint64_t offset, size_t size, sdb_slice *out_part,
                                       struct large_value *out_value);
SDB_MUST_USE sdb_status sdb__guest_read_part(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                             uint64_t offset, size_t size, sdb_slice *out_part,
                                             struct large_value *out_value);

#endif
