/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keyspace_copy.c: copies a keyspace by pages, or else by putting its entries in key order.
 *
 * Pages are not logged. A checkpoint makes them durable before the transaction commits, and a crash
 * in between leaves a keyspace that nothing refers to, as with any new table.
 *
 * Invariants: I1 the log is skipped only if no archive, replica, change stream or other process can
 *   depend on it, and the database had no commit at which a change stream could resume.
 *   I2 pages are copied only from a tree that has not changed since the source's snapshot.
 * Costs: a tree that changes while its pages are copied is copied again, by entries.
 */
#include "index/kv/extras/keyspace_copy.h"

#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/mapped_read.h"
#include "index/btree/btree_clone.h"
#include "index/kv/core/above.h"
#include "index/kv/core/disk_room.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/core/value_packing.h"
#include "index/kv/db/content_features.h"
#include "index/kv/extras/unlogged_copy.h"
#include "index/kv/read/read.h"
#include "index/kv/recovery/shared_log.h"
#include "index/kv/txn/commit.h"

static bool is_log_unread(sdb_db *db)
{
    bool has_streams;

    ASSERT_HELD(&db->commit_lock);
    (void)pthread_mutex_lock(&db->stream_lock);
    has_streams = db->streams != NULL;
    (void)pthread_mutex_unlock(&db->stream_lock);
    /* A lazy handle can have a stream before it becomes a guest. */
    return !has_streams && !db->archive && !db->shipper && !db_is_replicated(db) &&
           !sdb__share_has_others(db) && !sdb__streams_exist(db);
}

void sdb__keyspace_copy_begin(struct keyspace_copy *copy, sdb_txn *from, sdb_txn *to)
{
    enum erasure_delay unused = DELAY_NONE;
    sdb_db *db = to->db;

    *copy = (struct keyspace_copy){.from = from, .to = to};
    if (!db->is_memory && (db_is_guest(db) || to->snapshot.commit)) return;
    ASIDE(sdb__erasure_request(db, &unused)); /* saves the erasure after the copy a full pass */
    sdb__commit_lock(db);
    copy->may_skip_log = is_log_unread(db);
    (void)pthread_mutex_unlock(&db->commit_lock);
}

static bool may_copy_pages(const struct keyspace_copy *copy, const sdb_keyspace *source,
                           const sdb_keyspace *target)
{
    return copy->may_skip_log && !target->lsm && !sdb__txn_has_changed(copy->from) &&
           sdb__may_clone_tree(copy->from, source, target);
}

/* SDB_END: the log cannot be skipped any more. */
static sdb_status install_if_unread(struct keyspace_copy *copy, sdb_keyspace *target,
                                    struct btree_clone *clone)
{
    sdb_db *db = target->db;
    sdb_status status;

    sdb__commit_lock(db);
    status = db_may_commit(db);
    if (status == SDB_OK) status = sdb__keyspace_alive(target);
    copy->may_skip_log = is_log_unread(db);
    if (status == SDB_OK) status = copy->may_skip_log ? sdb__btree_clone_install(clone) : SDB_END;
    if (status == SDB_OK) db->changed = copy->has_skipped_log = true;
    if (status == SDB_OK && clone->has_remains) sdb__erasure_note_tree(target);
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}

/* SDB_END: nothing was copied. */
static sdb_status copy_tree_pages(struct keyspace_copy *copy, sdb_keyspace *source,
                                  sdb_keyspace *target)
{
    sdb_db *db = target->db;
    struct btree_clone clone = {.allocator = db->allocator, .source = &source->tree,
                                .target = &target->tree,
                                .value_packing = sdb__value_packing(db, target->tree.id)};
    sdb_status status;

    if (!sdb__share_hold(db)) return SDB_END;
    status = sdb__btree_clone_write(&clone);
    if (status == SDB_OK) status = sdb__disk_room_require(db, ROOM_ADD, 0);
    if (status == SDB_OK)
        status = may_copy_pages(copy, source, target) ? install_if_unread(copy, target, &clone)
                                                      : SDB_END;
    sdb__btree_clone_done(&clone);
    sdb__share_release(db);
    return status;
}

static sdb_status copy_tree_entries(const struct keyspace_copy *copy, sdb_keyspace *source,
                                    sdb_keyspace *target)
{
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(copy->from, source, NULL, &cursor));
    do {
        status = sdb_cursor_next(cursor, &key, &value);
        if (status == SDB_OK) status = sdb_put(copy->to, target, key, value);
    } while (status == SDB_OK);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__keyspace_copy(struct keyspace_copy *copy, sdb_keyspace *source,
                              sdb_keyspace *target)
{
    sdb_status status = SDB_END;

    assert(target->db == copy->to->db && source->db == copy->from->db);
    TRY(sdb__txn_may_read(copy->from, source));
    sdb__mapped_reads_suspend();
    if (may_copy_pages(copy, source, target)) status = copy_tree_pages(copy, source, target);
    if (status == SDB_END) status = copy_tree_entries(copy, source, target);
    sdb__mapped_reads_resume();
    return status;
}

sdb_status sdb__keyspace_copy_finish(struct keyspace_copy *copy, uint32_t features)
{
    sdb_db *db = copy->to->db;

    /* An owner sets all features with one checkpoint, which leaves nothing for the one below. */
    TRY(sdb__db_need_feature(db, features));
    if (!copy->has_skipped_log || db->is_memory || MUTANT(copied_pages_not_checkpointed))
        return SDB_OK;
    return sdb__db_checkpoint(db, false);
}
