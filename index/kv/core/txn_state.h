/* SPDX-License-Identifier: Apache-2.0 */
/* txn_state.h: the state of a transaction, shared by the read path and the write path. */
#ifndef SDB_INDEX_KV_CORE_TXN_STATE_H
#define SDB_INDEX_KV_CORE_TXN_STATE_H

#include "engine/base/status.h"
#include "engine/pager/extent_cache.h"
#include "engine/pager/mapped_read.h"
#include "index/kv/core/database.h"
#include "index/kv/core/txn_expiry.h"
#include "index/kv/core/txn_hook.h"
#include "index/kv/core/txn_owner.h"

/* What a guest's transaction is in the owner (sharing.h). All 0 in other handles. */
struct remote_txn {
    uint32_t id;       /* 0: it has ended there */
    uint32_t step;     /* the keyspace whose maintenance step it is, or 0 */
    uint64_t epoch;    /* of the session that `id` belongs to */
    struct ticket *ticket; /* of that session; NULL: no owner knows the transaction */
    uint64_t foreign;  /* sdb_share_version when it began */
    uint64_t failures; /* calls of sdb__guest_fail_all by then */
    bool has_claims, has_fence, has_rowids;
    bool has_prepared, is_replicated; /* the database, when it began */
};

/* A large value that is pinned in the cache or in the file's mapping, or in neither. */
struct value_pin {
    struct cached_extent *cached;
    struct mapped_slot *mapped;
};

static inline bool value_is_pinned(const struct value_pin *pin)
{
    return pin->cached || pin->mapped;
}

static inline struct bytes pinned_bytes(const sdb_db *db, const struct value_pin *pin)
{
    return pin->cached ? (struct bytes){pin->cached->data, pin->cached->size}
                       : (struct bytes){mapped_data(db->pager, pin->mapped), pin->mapped->size};
}

static inline void value_unpin(const sdb_allocator *allocator, struct value_pin *pin)
{
    if (!value_is_pinned(pin)) return;
    extent_unpin(allocator, &pin->cached);
    mapped_unpin(&pin->mapped);
}

/* The memory of a value that was read: a copy, or else a pinned large value. */
struct read_value {
    struct buffer copy;
    struct value_pin pinned;
};

static inline struct bytes read_value_bytes(const sdb_db *db, const struct read_value *value)
{
    return value_is_pinned(&value->pinned) ? pinned_bytes(db, &value->pinned)
                                           : (struct bytes){value->copy.data, value->copy.size};
}

/* Releases the pin, and frees the copy's memory if it has more than `kept_bytes`. */
static inline void read_value_release(const sdb_allocator *allocator, struct read_value *value,
                                      size_t kept_bytes)
{
    value_unpin(allocator, &value->pinned);
    if (value->copy.capacity > kept_bytes) sdb__buffer_done(allocator, &value->copy);
}

struct sdb_txn {
    sdb_db *db;
    unsigned flags;
    bool has_snapshot;
    bool has_read, has_turn;  /* see sdb__txn_has_read and turns.h */
    bool is_turn_long;
    struct snapshot snapshot;
    uint64_t own_ms;          /* the time for own values, if the snapshot has none; 0: not yet */
    struct write_set writes;  /* unindexed for a batch */
    uint64_t rollbacks;       /* a counter of those to a savepoint */
    struct read_set reads;    /* kept in a transaction that may write and read */
    struct read_value value;  /* what the last sdb_get lent out */
    sdb_durability durability;
    struct sdb_cursor *cursors; /* open ones */
    struct sdb_cursor *spare;   /* a closed one, for the next to open */
    struct sdb_cursor *closed;  /* the other closed ones, without their buffers */
    struct evicted_txn {        /* txn_pool.h */
        struct sdb_txn *next;
        uintptr_t thread; /* that has ended it */
        uint64_t order;
    } evicted;
    sdb_keyspace *claims;     /* the last one that it has claimed (claim.c) */
    bool numbers;             /* it has taken some (numbers.c) */
    struct read_value before; /* `value` of the sdb_get before: the next one's key may lie there */
    struct txn_hook *hooks;
    struct gaps *snapshot_gaps; /* ranges in which the snapshot has no entry (writeset/gaps.h) */
    struct remote_txn remote;
    struct session *session; /* of the guest that it is served for, or NULL */
    struct published_snapshot *published; /* its entry on the board of a shared file, or NULL */
    bool has_fence;
    bool holds_file; /* sdb__share_end_read must follow */
    uint64_t fenced_after; /* 1 + the snapshot in which a fence was last set; never reset */
    const struct txn_owner *owner; /* NULL: the caller of sdb_txn_begin */
    void *owner_context;
    bool must_abort; /* sdb_txn_abort was called while the owner was using it */
    uint32_t stored_features; /* those that it has found in the file (txn_features.h) */
    uint32_t priority_hold; /* 0: it has no priority (priority.h) */
    struct txn_expiry expiry; /* zero between transactions */
    struct get_many *many; /* NULL before the first sdb_get_many; later transactions reuse it */
};

/* Whether it has been committed or aborted. A read-only one has its snapshot until then. */
static inline bool txn_has_ended(const sdb_txn *txn)
{
    return !txn->flags && !txn->has_snapshot;
}

static inline sdb_status txn_fail_ended(void)
{
    return FAIL(SDB_INVALID, "the transaction has ended: a commit ends it even if it fails");
}

/* Whether the public calls that end the transaction or use its savepoints go to its owner. */
static inline bool txn_is_lent(const sdb_txn *txn)
{
    return txn->owner && !txn->db->inherited && txn->owner->holds(txn->owner_context, txn);
}

/* The one time of a transaction: what expires by then is not there for it. */
static inline uint64_t txn_now_ms(const sdb_txn *txn)
{
    return txn->snapshot.now_ms ? txn->snapshot.now_ms : txn->own_ms;
}

static inline struct bytes bytes_of(sdb_slice slice)
{
    return (struct bytes){slice.data, slice.size};
}

static inline sdb_slice slice_of(struct bytes bytes)
{
    return (sdb_slice){bytes.data, bytes.size};
}

#endif
