/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_no_wait.c: applies an entry only if that changes nothing but memory.
 *
 * Such an entry is a whole commit. It is given up before it is logged, so its stage is discarded,
 * and another thread can apply it from the start.
 */
#include "index/kv/replication/replication_no_wait.h"

#include <limits.h>

#include "engine/base/status.h"
#include "index/kv/read/loop_read.h"
#include "index/kv/replication/replication_state.h"
#include "index/kv/txn/loop_commit.h"
#include "index/kv/txn/write_probe.h"

enum { RECORD_OP_MAX_BYTES = 128 }; /* what the replication record adds to a commit */

static bool pages_are_cached(sdb_db *db, const struct write_set *writes)
{
    struct no_wait attempt;
    sdb_status status;

    sdb__loop_read_begin(db, &attempt, UINT_MAX);
    status = sdb__writes_probe(db, writes);
    return !sdb__loop_read_end() && status == SDB_OK;
}

/*
 * It replaces sdb__local_begin, which has nothing to do for a quick commit. A database without
 * threads does its background work in the commit, whichever thread that is.
 */
static sdb_status lock_if_quick(sdb_db *db, struct local_commit *c)
{
    if (!db->has_workers)
        TRY(sdb__local_begin(db, c));
    else if (c->catalog->count || !sdb__writes_are_quick(db, c->data, RECORD_OP_MAX_BYTES))
        return SDB_BUSY;
    if (pthread_mutex_trylock(&db->commit_lock) != 0) return SDB_BUSY;
    if (pages_are_cached(db, c->data)) return SDB_OK;
    (void)pthread_mutex_unlock(&db->commit_lock);
    return SDB_BUSY;
}

sdb_status sdb__replication_try_apply(sdb_replication *r, sdb_position position, sdb_slice entry)
{
    TRY(sdb__replication_check(r));
    if (r->db->has_workers && !sdb__writes_are_quick(r->db, &(struct write_set){0}, entry.size))
        return SDB_BUSY; /* without decoding it */
    if (pthread_mutex_trylock(&r->apply_lock) != 0) return SDB_BUSY;
    r->try_lock = lock_if_quick;
    return sdb__replication_apply_and_unlock(r, position, entry);
}

sdb_status sdb__replication_read_stored(sdb_db *db, sdb_replication_info *out_info)
{
    struct replication_record record;

    TRY(sdb__record_load(db, &record));
    out_info->time_ms = record.time_ms;
    memcpy(out_info->label, record.label, LABEL_BYTES);
    return SDB_OK;
}
