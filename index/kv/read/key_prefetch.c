/* SPDX-License-Identifier: Apache-2.0 */
/*
 * key_prefetch.c: see key_prefetch.h.
 *
 * Each round finds the first missing page of every key, and reads those pages in one submission. So
 * there is a round for each level that is not cached, and then one for the large values. The keys
 * of a call are as many as a read-ahead may have in flight, so their pages fit into the cache.
 *
 * Reads from the kernel's cache do not wait, so prefetching them only adds searches. After
 * READY_READS_MAX such reads in a row, prefetching stops, except for a sample now and then.
 */
#include "index/kv/read/key_prefetch.h"

#include <assert.h>

#include "engine/pager/optimistic.h"
#include "engine/pager/readahead.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/read.h"

enum { ROUNDS_MAX = 8 };
enum { READY_READS_MAX = 256, SAMPLE_READS = 32, KEYS_BETWEEN_SAMPLES = 1024 };

struct prefetch {
    sdb_db *db;
    sdb_keyspace *keyspace;
    const struct snapshot *snapshot;
    struct prefetch_history *history;
    const sdb_slice *keys;
    size_t count;
    bool uses_kernel_cache;
};

static void note_reads(const struct prefetch *p, size_t count, bool has_waited)
{
    struct prefetch_history *history = p->history;

    history->was_cached = false;
    history->ready_reads =
        has_waited || !p->uses_kernel_cache ? 0 : history->ready_reads + (unsigned)count;
}

static uint64_t missing_page(const struct prefetch *p, sdb_slice key)
{
    if (key.size > SDB_KEY_MAX) return PAGE_NONE;
    return p->keyspace->lsm ? sdb__lsm_missing_to_get(p->keyspace->lsm, p->snapshot, bytes_of(key))
                            : sdb__btree_missing_to_read(&p->keyspace->tree, bytes_of(key), false);
}

/* Returns false if another round would get no further. */
static bool read_pages(const struct prefetch *p, struct readahead *ahead, const uint64_t *ids,
                       unsigned count)
{
    if (count == 1 && !p->uses_kernel_cache) { /* a ring's thread would only add latency */
        note_reads(p, 1, true);
        return sdb__optimistic_fetch(p->db->pager, ids[0]) == SDB_OK;
    }
    const unsigned begun = sdb__readahead_begin(ahead, ids, count);

    (void)sdb__readahead_begin(ahead, NULL, 0); /* takes in those that are complete */
    note_reads(p, begun, ahead->flying != 0);
    sdb__readahead_stop(ahead);
    return begun > 0;
}

/* Returns a bit for each key that still lacks a page. */
static uint64_t prefetch_pages(const struct prefetch *p, struct readahead *ahead)
{
    uint64_t pending = UINT64_MAX >> (64 - p->count), ids[READAHEAD_MOST];

    for (unsigned round = 0; round < ROUNDS_MAX; round++) {
        unsigned count = 0;

        for (size_t i = 0; i < p->count; i++) {
            if (!(pending >> i & 1)) continue;
            ids[count] = missing_page(p, p->keys[i]);
            if (ids[count] == PAGE_NONE) pending &= ~(UINT64_C(1) << i);
            else if (!count || ids[count] != ids[count - 1]) count++;
        }
        if (!count || !read_pages(p, ahead, ids, count)) break;
    }
    return pending;
}

/* Returns how many keys are done: their values may not all fit. */
static size_t prefetch_large_values(const struct prefetch *p, uint64_t omitted,
                                    struct extent_prefetch *extents)
{
    const struct lsm *lsm = p->keyspace->lsm;
    size_t done = 0;

    if (lsm && !atomic_load(&lsm->has_large)) return p->count;
    for (; done < p->count; done++) {
        struct extent extent;

        if (!(omitted >> done & 1) && p->keys[done].size <= SDB_KEY_MAX &&
            sdb__read_find_uncached(lsm ? lsm->large : p->keyspace, bytes_of(p->keys[done]),
                                    p->snapshot, &extent) &&
            !sdb__extent_prefetch_add(extents, &extent))
            break;
    }
    if (extents->count > 1)
        note_reads(p, extents->count, sdb__extent_prefetch_read(extents));
    else
        extent_prefetch_clear(extents);
    return done;
}

/* Whether these keys are left to their gets, because the kernel's cache has served recent reads. */
static bool skips_keys(struct prefetch_history *history, size_t count)
{
    if (history->ready_reads < READY_READS_MAX) return false;
    history->skipped_keys += count;
    if (history->skipped_keys >= KEYS_BETWEEN_SAMPLES)
        *history = (struct prefetch_history){.ready_reads = READY_READS_MAX - SAMPLE_READS};
    return true;
}

size_t sdb__prefetch_keys(const sdb_txn *txn, sdb_keyspace *keyspace, const sdb_slice *keys,
                          size_t count, struct extent_prefetch *extents,
                          struct prefetch_history *history)
{
    sdb_db *db = txn->db;
    struct readahead ahead = {.pager = db->pager};
    const size_t count_max = sdb__readahead_most(&ahead);

    static_assert(READAHEAD_MOST <= 64, "a word has a bit for each key");
    assert(count > 0 && txn->has_snapshot && !reads_as_guest(keyspace, &txn->snapshot));
    extent_prefetch_clear(extents);
    if (count_max < 2) return count;
    if (count > count_max) count = count_max;
    if (skips_keys(history, count)) return count;
    const struct prefetch p = {db, keyspace, &txn->snapshot, history, keys, count,
                               sdb__io_is_native(db->io) && !sdb__io_is_direct(db->file)};

    history->was_cached = true;
    sdb__status_aside_begin();
    count = prefetch_large_values(&p, prefetch_pages(&p, &ahead), extents);
    sdb__readahead_done(&ahead);
    sdb__status_aside_end();
    assert(count > 0);
    return count;
}
