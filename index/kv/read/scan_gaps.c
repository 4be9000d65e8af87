/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan_gaps.c: moving a scan past a long run of dead entries (writeset/gaps.h).
 *
 * Idea: an ordinary move gives up after DEAD_BATCH dead entries. The loop here continues it batch
 *   by batch, stops at the scan's limit, jumps over known gaps, and records the run as a new gap.
 *   There are two sets of gaps:
 *
 *   - The transaction's hold for its snapshot, which never changes. They serve an old snapshot
 *     that keeps meeting the keys inserted after it.
 *   - An LSM keyspace's hold for its newest state, and serve all transactions. A snapshot can see
 *     a key in such a gap only if a later commit deleted it. That commit left a version, so a jump
 *     ends at the next key that was changed after the snapshot.
 *
 * Invariants: I1 only keys inside the scan's limits are recorded, because LSM runs may be left out
 *   beyond them. I2 a key that was changed after the snapshot is not recorded in the keyspace's
 *   set. A commit leaves its version before it removes the key from that set (lsm_top.c), so it
 *   either removes the key or is noticed here.
 * Costs: one lookup in each set for DEAD_BATCH dead entries; one seek for each jump.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/range.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/scan.h"

/* A run is shared only up to so many keys that were changed after the snapshot. */
enum { CHANGED_KEYS_MAX = 16 };

/* ---- the gaps of an LSM keyspace ---------------------------------------------------------- */

/* Locks the keyspace's gaps if the scan can use them. A bulk load leaves no versions. */
static bool lock_shared_gaps(const struct scan *scan)
{
    struct lsm *lsm = scan->keyspace->lsm;

    if (!lsm || !scan->gaps) return false;
    (void)pthread_mutex_lock(&lsm->gap_lock);
    if (scan->snapshot->commit >= lsm->gaps_from) return true;
    (void)pthread_mutex_unlock(&lsm->gap_lock);
    return false;
}

struct clipping {
    struct scan *scan;
    bool backward;
};

/* Ends a jump before the first key that was changed after the snapshot. */
static sdb_status clip_jump(void *context, struct bytes key, const struct version *version)
{
    const struct clipping *clipping = context;
    struct dead_run *run = &clipping->scan->run;
    struct buffer *bound = clipping->backward ? &run->lower : &run->upper;

    (void)version;
    TRY(sdb__buffer_set(clipping->scan->keyspace->db->allocator, bound, key));
    if (clipping->backward) bound->data[bound->size++] = 0;
    return SDB_END;
}

/* Extends the run over the keyspace's gap at its last key. SDB_END: there is none. */
static sdb_status jump_shared(struct scan *scan, bool backward)
{
    sdb_keyspace *keyspace = scan->keyspace;
    struct clipping clipping = {scan, backward};
    sdb_status status = SDB_END;
    const struct gap *gap;

    if (!lock_shared_gaps(scan)) return SDB_END;
    gap = sdb__gaps_find(keyspace->lsm->gaps, keyspace->tree.id, view(&scan->dead_key));
    if (gap && gap->expiry <= scan->snapshot->now_ms) {
        struct version_walk walk = {.keyspace = keyspace->tree.id,
                                    .snapshot = scan->snapshot->commit, .backward = backward,
                                    .start = view(&scan->dead_key),
                                    .side = backward ? START_BEFORE_KEY : START_AFTER_KEY,
                                    .end = backward ? &gap->lower : &gap->upper};

        status = sdb__dead_run_jump(&scan->run, keyspace->db->allocator, gap, backward);
        if (status == SDB_OK && !MUTANT(jump_ignores_versions))
            status = sdb__versions_walk(&keyspace->db->versions, &walk, clip_jump, &clipping);
        if (status == SDB_END) status = SDB_OK;
        scan->steps += walk.steps;
    }
    (void)pthread_mutex_unlock(&keyspace->lsm->gap_lock);
    return status;
}

struct sharing {
    sdb_keyspace *keyspace;
    struct buffer *lower; /* of the part of the run that comes next */
    uint64_t expiry;
    unsigned changed;
};

static void share_part(const struct sharing *sharing, struct bytes upper)
{
    sdb_keyspace *keyspace = sharing->keyspace;

    if (compare_keys(view(sharing->lower), upper) < 0)
        sdb__gaps_add(&keyspace->lsm->gaps, keyspace->db->allocator, keyspace->tree.id,
                      (struct gap){view(sharing->lower), upper, sharing->expiry});
}

/* Shares the part of the run before a changed key, and starts the next part after it. */
static sdb_status share_before(void *context, struct bytes key, const struct version *version)
{
    struct sharing *sharing = context;

    (void)version;
    share_part(sharing, key);
    if (++sharing->changed == CHANGED_KEYS_MAX) return SDB_END;
    TRY(sdb__buffer_set(sharing->keyspace->db->allocator, sharing->lower, key));
    sharing->lower->data[sharing->lower->size++] = 0;
    return SDB_OK;
}

/* Adds the run to the keyspace's gaps. Returns false if a part of it was left out. */
static bool share_run(struct scan *scan)
{
    sdb_keyspace *keyspace = scan->keyspace;
    const struct gap gap = dead_run_gap(&scan->run);
    struct sharing sharing = {keyspace, &scan->dead_key, gap.expiry, 0};
    struct version_walk walk = {.keyspace = keyspace->tree.id, .snapshot = scan->snapshot->commit,
                                .start = gap.lower, .side = START_BEFORE_KEY, .end = &gap.upper};
    sdb_status status;

    if (!lock_shared_gaps(scan)) return false;
    atomic_store(&keyspace->lsm->has_gaps, true); /* before the walk takes its lock (I2) */
    status = sdb__buffer_set(keyspace->db->allocator, sharing.lower, gap.lower);
    if (status == SDB_OK)
        status = sdb__versions_walk(&keyspace->db->versions, &walk, share_before, &sharing);
    if (status == SDB_OK) share_part(&sharing, gap.upper);
    (void)pthread_mutex_unlock(&keyspace->lsm->gap_lock);
    scan->steps += walk.steps;
    return status == SDB_OK && sharing.changed == 0;
}

/* ---- the move ----------------------------------------------------------------------------- */

/* Extends the run over a gap at its last key. SDB_END: there is none. */
static sdb_status jump(struct scan *scan, bool backward)
{
    const struct gap *gap =
        scan->gaps ? sdb__gaps_find(*scan->gaps, scan->keyspace->tree.id, view(&scan->dead_key))
                   : NULL;

    return gap ? sdb__dead_run_jump(&scan->run, scan->keyspace->db->allocator, gap, backward)
               : jump_shared(scan, backward);
}

static void record_run(struct scan *scan)
{
    uint64_t expiry = scan->lsm && scan->keyspace->lsm ? sdb__lsm_scan_expiry(scan) : scan->expiry;

    if (expiry > scan->run.expiry) scan->run.expiry = expiry;
    if (!share_run(scan))
        sdb__gaps_add(scan->gaps, scan->keyspace->db->allocator, scan->keyspace->tree.id,
                      dead_run_gap(&scan->run));
}

static bool is_beyond_limit(const struct scan *scan, struct bytes key, bool backward)
{
    return backward ? scan->has_lower && compare_keys(key, scan->lower) < 0
                    : scan->has_upper && compare_keys(key, scan->upper) >= 0;
}

sdb_status sdb__scan_pass_dead(struct scan *scan, bool backward)
{
    struct dead_run *run = &scan->run;
    sdb_status status = SCAN_PAUSED;

    run->steps = 0;
    while (status == SCAN_PAUSED) {
        struct bytes bound;

        if (is_beyond_limit(scan, view(&scan->dead_key), backward)) {
            status = SDB_END;
            break;
        }
        TRY(sdb__dead_run_pass(run, scan->keyspace->db->allocator, view(&scan->dead_key),
                               backward));
        status = jump(scan, backward);
        bound = view(backward ? &run->lower : &run->upper);
        if (status == SDB_OK)
            status = sdb__scan_restart(scan, &bound, backward);
        else if (status == SDB_END)
            status = sdb__scan_resume(scan, backward);
    }
    if (status < SDB_OK) return status;
    if (scan->gaps && run->steps > 1) record_run(scan);
    if (run->steps && run->expiry > scan->expiry) scan->expiry = run->expiry;
    return status;
}
