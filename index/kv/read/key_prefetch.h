/* SPDX-License-Identifier: Apache-2.0 */
/*
 * key_prefetch.h: reads together what the gets of several keys would read one after the other.
 *
 * It is a hint. It reports no error, and records nothing in the transaction.
 */
#ifndef SDB_INDEX_KV_READ_KEY_PREFETCH_H
#define SDB_INDEX_KV_READ_KEY_PREFETCH_H

#include "engine/pager/extent_prefetch.h"
#include "index/kv/core/txn_state.h"

/* What earlier prefetches have found. Zero-initialize it. */
struct prefetch_history {
    bool was_cached;      /* the last one had nothing to read */
    unsigned ready_reads; /* consecutive reads that the kernel's cache has served */
    size_t skipped_keys;  /* since there were too many of those */
};

/*
 * Prefetches for the first keys, and returns how many: at least 1. Their pages go to the cache, and
 * their large values replace those in `extents`. The transaction may read the keyspace, and does
 * not do so as a guest.
 */
size_t sdb__prefetch_keys(const sdb_txn *txn, sdb_keyspace *keyspace, const sdb_slice *keys,
                          size_t count, struct extent_prefetch *extents,
                          struct prefetch_history *history);

#endif
