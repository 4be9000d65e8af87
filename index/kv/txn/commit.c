/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit.c: the commit pipeline. Every change to a database's content goes through it.
 *
 * TERMS
 *
 * Of the processes that share a file, the *owner* runs the engine, and the others are *guests*.
 * db->host is the owner's side of that. A guest may *depose* an owner that is stopped. An *extent*
 * holds a large value outside the tree, and a *frame* holds a page in the cache. A *merge* is the
 * operation of sdb_merge. A *version* is an old value that is kept for snapshots. To *flush* the
 * log is to hand it to the operating system; to *sync* it is to wait for the disk. A *killed*
 * handle refuses all calls. A MUTANT is a deliberate bug for tests, and is otherwise false.
 *
 * STAGES
 *
 *   admit     Waits while the log is full or compaction is behind. Writes large values to extents,
 *             and reads the pages that will probably be needed. A commit that will sync first
 *             checks that the file is still the database. Validation does so once a millisecond.
 *   -- kind->enter takes any outer lock; then commit_lock is taken --
 *   claim     Makes sure of the disk space for its log and its checkpoint (core/disk_room.h). If
 *             that is missing, it releases the locks, makes a checkpoint, and tries again.
 *   validate  kind->validate looks for conflicts and computes the results of merges. The stage then
 *             reads the leaves that will change, so that a damaged page refuses the commit, and
 *             reserves frames. The transaction's own snapshot is closed.
 *   log       options->confirm is the caller's last chance to refuse. The commit is appended to the
 *             log's buffer with the number db->last_commit + 1. Its LSN is its end in the log.
 *   apply     The trees change in the cache. Old values become versions if a reader may need them.
 *   publish   New snapshots see the commit, and kind->published is called.
 *   -- commit_lock is released; then kind->leave --
 *   sync      Flushes or syncs the log, as the durability asks. Concurrent commits share one sync.
 *             A handle without a log appends nothing, and syncs by a checkpoint (core/no_log.h).
 *
 * A failure before the append changes no content. A failure after it kills the handle, because
 * memory may hold a part of the commit; recovery applies all or none of it. SDB_IO from any stage
 * kills the handle too. An owner that finds itself deposed after the append applies nothing, and
 * its successor's recovery decides the outcome.
 *
 * Only validation returns a positive status: SDB_NOTFOUND for a dropped keyspace, or SDB_EXISTS.
 * A transaction's commit reports the former as SDB_CONFLICT or SDB_BUSY (txn.c).
 *
 * Log order, commit numbers and the order of each key's changes agree, since one lock fixes them.
 * A commit is visible before this log is synced. Nothing that depends on it can become durable
 * first, because the log is in order (early lock release: DeWitt et al. 1984, Johnson et al. 2010).
 *
 * KINDS
 *
 * commit_route.c takes a transaction's commit (struct commit_options) to the right place.
 *
 *   local     The owner runs the stages on the caller's thread. If the transaction creates or drops
 *             keyspaces, it first translates the write set (core/catalog_change.h).
 *   guest     A guest runs no stage, and holds none of the engine's locks. It sends its write set
 *             and read set to the owner, which holds its snapshot. The owner's sdb-guest thread
 *             adds a *receipt*, a put of a number that is unique to this commit, and runs a local
 *             commit. Its `confirm` fails if the guest has stopped waiting. The reply follows the
 *             sync stage. If the owner dies first, the guest looks for the receipt under the next
 *             one, and sends the commit again if it is not there (share/README.md).
 *   prepared  Each phase of a two-phase commit is a commit of its own: the first stores the changes
 *             and the second makes them. Validation observes its locks in between (prepared/).
 *   primary   A database with read replicas validates as a local commit does, and also encodes the
 *             commit as entries. `published` hands them to the replicas' senders.
 *   entry     A commit in a Raft cluster has two parts. First the caller's thread, on the leader,
 *             only validates it under commit_lock, hands its entries to Raft, and waits without a
 *             lock. It is now *pending*: a transaction that conflicts with it waits for its outcome
 *             and then fails. Second, when a majority has the entries on disk, the apply thread of
 *             each member decodes them and runs all stages under apply_lock. That run checks no
 *             conflicts, and does not wait for a sync. On the leader, `published` wakes the caller.
 *             If the leader is replaced first, the caller gets SDB_BUSY when the commit is known to
 *             be lost, or SDB_IN_DOUBT at its timeout. A read replica does only the second part.
 *   record    A commit that changes no content, only the *record* of a member's place in the
 *             replicated history. Primary and entry commits store that record too (replication/).
 *
 * LARGE COMMITS
 *
 * A commit holds commit_lock until it is published, whatever its size, so other commits wait.
 * Readers take no such lock. They see the state before it, through the versions that it keeps.
 *
 * If no snapshot is open, a commit may skip the versions, and new snapshots then wait for it. It
 * does so if it has few operations, if no other thread or process has used the database
 * (db->shared), or if it installs a replica's copy of the whole database (may_block_readers).
 *
 * LOCKS
 *
 * A thread takes them in this order, and only the thread that took a lock works under it. The
 * simulator fails if it sees two locks taken in both orders. Of several databases, the commit
 * locks are taken in the order of their files' identities (txn.c).
 *
 *   priority                 a retried transaction's lease; its waits are bounded (core/priority.h)
 *   write lock, turns.mutex  between processes, for handles that take turns (core/turns.h)
 *   guest->connect_mutex     finding an owner, or becoming one
 *   guest->catalog_mutex     a guest's copy of the list of keyspaces
 *   host->retire_mutex       an owner's change into a guest; the listener's two locks follow it
 *   reap_lock                one removal of expired values at a time
 *   step lock                one maintenance step of a data model at a time (core/maintenance.h)
 *   apply_lock               of replication: one applied commit or change of role at a time
 *   merge_lock               one thread at a time compacts LSM keyspaces
 *   checkpoint_lock          one checkpoint, backup or check at a time
 *   commit_lock              log order, changes to the trees and the catalog, a checkpoint's cut
 *   replication's lock       the position, and the threads that wait for pending commits
 *   host->mutex              the sessions of guests
 *   host->latest_mutex, host->orphan_mutex, host->cache_mutex   snapshots and values for guests
 *   wal->mutex               the log's buffer, segments and syncs
 *   page latches             from the root down
 *   lsm.gap_lock             the empty ranges of an LSM keyspace
 *   versions.run_lock, versions.lock   spilled versions, and those in memory
 *   dirty_extents.write_lock, dirty_extents.lock   results of merges that are not written yet
 *   pool_lock, map_lock, queue_lock    the pager's (engine/pager/pool.h)
 *   lsm.lock                 the views of an LSM keyspace
 *
 * No lock is taken under the expiry clock's, stream_lock, dead_lock, guest->mutex, or the lock of a
 * worker. Only the first is taken under snapshot_lock, and only lsm.lock under keyspace_lock.
 */
#include "index/kv/txn/commit.h"

#include "engine/base/clear.h"
#include "engine/base/clock.h"
#include "engine/base/inline.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/pager/dirty_extents.h"
#include "engine/pager/extent_batch.h"
#include "engine/pager/file_check.h"
#include "index/kv/core/latest_commit.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/optional_log.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/value_packing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/lsm/lsm_room.h"
#include "index/kv/txn/commit_destination.h"
#include "index/kv/txn/commit_room.h"
#include "index/kv/txn/write_probe.h"
#include "index/kv/writeset/spill_values.h"

enum { MISS_SAMPLE = 8 }; /* one commit in so many counts the pages that it had to read */

/* What the stages pass on. */
struct pipeline {
    struct commit *commit;
    struct commit_body body;
    struct prepared extents, merged_extents;
    struct spill *lender; /* owns `extents` until trees take them; NULL: the pipeline does */
    uint64_t lsn;
    bool lacks_room;
    enum { VERSIONS_UNDECIDED, VERSIONS_KEPT, VERSIONS_SKIPPED } versions;
};

/* The file system reports a missing directory or an existing file with a positive status. */
static sdb_status as_write_failure(sdb_status status)
{
    return status > SDB_OK ? sdb__status_add(SDB_READONLY, "not committed") : status;
}

static inline sdb_durability durability_of(const struct commit *c)
{
    return c->options->durability == SDB_DURABILITY_DEFAULT ? c->db->options.durability
                                                            : c->options->durability;
}

/* ---- admit -------------------------------------------------------------------------------- */

struct extent_writer {
    sdb_db *db;
    struct prepared *extents;
    bool are_results; /* of merges, which the next merge is likely to replace */
    struct extent_batch batch;
    const struct write_set *catalog; /* of the same commit; may be NULL */
    uint32_t keyspace;               /* that `how` is for; at first none */
    struct packing how;
};

/* Finds a compressed keyspace that a commit creates: writer->keyspace, or any if that is none. */
static sdb_status find_created_packing(void *context, const struct kv_op *op)
{
    struct extent_writer *writer = context;

    if (op->code == OP_MAKE && op->value.size == PACKING_SIZE && !writer->how.algorithm &&
        (writer->keyspace == CATALOG_TREE || writer->keyspace == op->keyspace))
        writer->how = packing_of_settings(get_u32(op->value.data));
    return SDB_OK;
}

static sdb_status choose_packing(struct extent_writer *writer, uint32_t keyspace)
{
    if (keyspace == writer->keyspace) return SDB_OK;
    writer->keyspace = keyspace;
    if (!sdb__keyspace_value_packing(writer->db, keyspace, &writer->how) && writer->catalog)
        TRY(sdb__commit_each_op(writer->catalog, find_created_packing, writer));
    if (writer->how.algorithm && !sdb__values_may_be_packed(writer->db))
        writer->how = packing_of_settings(0);
    return SDB_OK;
}

static sdb_status write_put_extent(struct extent_writer *writer, const struct kv_op *put,
                                   struct extent *out_extent)
{
    TRY(choose_packing(writer, put->keyspace & ~(uint32_t)LSM_LARGE));
    return sdb__extent_batch_add(&writer->batch, writer->how, put->value.data, put->value.size,
                                 out_extent);
}

static sdb_status write_extent(void *context, const struct kv_op *op)
{
    struct extent_writer *writer = context;
    struct pager *pager = writer->db->pager;
    struct extent *extent = &writer->extents->extents[writer->extents->count];

    if (op->superseded) return SDB_OK;
    if (op->code == OP_MERGE && writer->are_results)
        TRY(sdb__merge_write_append(writer->db, op, extent));
    else if (op->code != OP_PUT || sdb__op_is_inline(sdb__pager_page_size(pager), op))
        return SDB_OK;
    else if (writer->are_results)
        TRY(sdb__pager_extent_write_back(pager, op->value.data, op->value.size, extent));
    else
        TRY(write_put_extent(writer, op, extent));
    writer->extents->count++;
    return SDB_OK;
}

static sdb_status write_extents(const struct commit *c, const struct write_set *w, bool are_results,
                                struct prepared *extents)
{
    sdb_db *db = c->db;
    const size_t max_count = w->large + (are_results ? w->merges : 0);

    if (!max_count) return SDB_OK;
    TRY(sdb__db_alive(db));
    TRY(sdb__mem_reserve(db->allocator, &extents->extents, &extents->capacity, max_count,
                         sizeof *extents->extents));
    struct extent_writer writer = {db, extents, are_results, {.pager = db->pager},
                                   .catalog = c->catalog};

    return sdb__extent_batch_end(&writer.batch, sdb__commit_each_op(w, write_extent, &writer));
}

/* A spill does not compress the values of a replicated file, or of a keyspace that is new. */
static sdb_status spill_lacks_compression(const struct commit *c, const struct spill *spill,
                                          bool *out_lacks)
{
    struct extent_writer search = {0};

    if (c->catalog) TRY(sdb__commit_each_op(c->catalog, find_created_packing, &search));
    *out_lacks = (spill->has_raw_values || search.how.algorithm) &&
                 sdb__values_may_be_packed(c->db) && !MUTANT(spilled_values_stay_raw);
    return SDB_OK;
}

/* A spill in the database's own file has already written the extents. */
static sdb_status prepare_extents(struct pipeline *p, const struct write_set *w)
{
    sdb_db *db = p->commit->db;
    struct spill *spill = w->spill;
    bool writes_again = !spill || !w->large || spill->pager != db->pager ||
                        spill->runs->value_count != w->large || p->commit->kind->rereads_writes;

    if (!writes_again) TRY(spill_lacks_compression(p->commit, spill, &writes_again));
    if (writes_again) return write_extents(p->commit, w, false, &p->extents);
    TRY(sdb__mem_reserve(db->allocator, &p->extents.extents, &p->extents.capacity, w->large,
                         sizeof *p->extents.extents));
    sdb__spill_list_values(spill, p->extents.extents);
    p->extents.count = w->large;
    p->lender = spill;
    return SDB_OK;
}

/* Gives up those that no tree has taken. */
static void drop_extents(sdb_db *db, const struct prepared *extents)
{
    if (!extents->extents) return;
    if (extents->next < extents->count) db->erasure.removals++;
    for (size_t i = extents->next; i < extents->count; i++)
        sdb__pager_extent_discard(db->pager, &extents->extents[i]);
    sdb__mem_free(db->allocator, extents->extents);
}

/* The space for a log may lie in the gaps of the file. */
static APART sdb_status create_log(sdb_db *db)
{
    const sdb_status status = sdb__commit_create_log(db);

    if (status != SDB_FULL || db_is_deferred(db) ||
        sdb__io_free_space(db->file) > UINT64_C(2) * WAL_SEGMENT_LEAST)
        return status;
    TRY(sdb__disk_room_require(db, ROOM_DROP, 0));
    return sdb__commit_create_log(db);
}

sdb_status sdb__commit_admit(sdb_db *db)
{
    if (!db->is_memory && !db_has_begun_commits(db)) TRY(as_write_failure(create_log(db)));
    TRY(as_write_failure(sdb__db_wait_for_log(db)));
    sdb__lsm_slow_down(db);
    return SDB_OK;
}

static sdb_status admit(struct pipeline *p)
{
    sdb_db *db = p->commit->db;
    const struct write_set *writes = p->commit->options->writes;

    TRY(sdb__commit_admit(db));
    if (durability_of(p->commit) == SDB_DURABILITY_FULL && !db->is_memory)
        TRY(sdb__commit_check_contents(db));
    if (!writes) return SDB_OK;
    if (writes->count > QUIET_MOST && !db->shared && sdb__share_has_others(db))
        db_expect_readers(db);
    /* This only frees space for the extents, which may be compressed. The claim decides. */
    if (writes->large && !writes->spill && writes->bytes >= db->room.credit)
        ASIDE(sdb__disk_room_require(db, ROOM_ADD, writes->bytes));
    TRY(prepare_extents(p, writes));
    sdb__commit_bring(db, writes);
    return SDB_OK;
}

/* ---- validate ----------------------------------------------------------------------------- */

static inline void add_set(struct commit_body *body, struct write_set *w)
{
    if (!w || !w->count) return;
    body->sets[body->set_count++] = w;
    body->op_count += w->count;
    body->range_count += w->range_ops;
}

/* The size of a large result is known only now, when it is too late to try again. */
static sdb_status claim_merged_extents(struct pipeline *p)
{
    sdb_db *db = p->commit->db;
    const struct write_set *writes = p->commit->options->writes;
    struct room_claim claim = {ROOM_DELETE, .log_bytes = writes->bytes, .writes = writes};
    uint64_t bytes = 0;

    for (size_t i = 0; i < p->merged_extents.count; i++) bytes += p->merged_extents.extents[i].size;
    if (!bytes || commit_is_decided(p->commit) || disk_room_spend(db, bytes) ||
        sdb__disk_room_measure(db, &claim))
        return SDB_OK;
    return sdb__disk_room_refuse(db, &claim);
}

static sdb_status validate(struct pipeline *p)
{
    struct commit *c = p->commit;
    struct write_set *writes = c->options->writes;
    struct commit_body *body = &p->body;
    sdb_db *db = c->db;

    TRY(db_may_commit(db));
    TRY(sdb__commit_set_time(db, writes));
    TRY(sdb__commit_check_destination(db, durability_of(c) == SDB_DURABILITY_FULL));
    TRY(c->kind->validate(c));
    add_set(body, c->catalog);
    add_set(body, writes);
    add_set(body, c->merged);
    add_set(body, c->tags);
    add_set(body, c->record);
    if (writes && !MUTANT(damaged_page_applied)) TRY(sdb__writes_probe(db, writes));
    if (c->merged && c->merged->count) {
        TRY(sdb__writes_probe(db, c->merged));
        TRY(write_extents(c, c->merged, true, &p->merged_extents));
        TRY(claim_merged_extents(p));
    }
    if (db->log_is_optional && !c->is_step) TRY(db_set_log_optional(db, false));
    return sdb__pager_reserve(db->pager, RESERVE_PAGES * (body->op_count + 2) +
                                             RESERVE_RANGE * body->range_count);
}

/*
 * If the commit skips versions, no snapshot opens until sdb__snapshot_publish. It may have more
 * operations if it deletes a range, because to keep versions it must visit every key of that.
 */
static void decide_on_versions(struct pipeline *p)
{
    const struct commit *c = p->commit;
    const size_t max_unseen_ops = p->body.range_count ? LARGE_COMMIT_OPS : QUIET_MOST;
    const bool expects_readers = c->options->writes && c->options->writes->count > max_unseen_ops &&
                                 !c->may_block_readers && c->db->shared;

    p->versions = sdb__snapshot_apply(c->db, expects_readers, c->keys) ? VERSIONS_KEPT
                                                                       : VERSIONS_SKIPPED;
}

/* The frames that range deletions need depend on that decision, so it precedes the log for them. */
static sdb_status reserve_for_ranges(struct pipeline *p)
{
    const struct commit *c = p->commit;

    if (!c->options->writes || !c->options->writes->range_ops) return SDB_OK;
    decide_on_versions(p);
    return p->versions == VERSIONS_KEPT ? sdb__ranges_reserve(c->db, c->options->writes) : SDB_OK;
}

/* ---- log ---------------------------------------------------------------------------------- */

static sdb_status log_commit(struct pipeline *p)
{
    const struct commit *c = p->commit;
    const struct commit_options *options = c->options;
    sdb_db *db = c->db;

    if (options->confirm) TRY(options->confirm(options->context));
    if (db->host)
        TRY(sdb__host_before_log(db, options->writes ? options->writes : p->body.sets[0],
                                 options->durability, options->tells_host));
    TRY(as_write_failure(sdb__commit_append(c, &p->body, &p->lsn)));
    return db->host ? sdb__host_after_log(db, p->lsn) : SDB_OK;
}

/* ---- apply -------------------------------------------------------------------------------- */

/* Applies the operations in the order of the log, as recovery does. */
static sdb_status apply_in_order(const struct pipeline *p, const struct write_set *w,
                                 struct prepared *extents, uint64_t number)
{
    const struct commit *c = p->commit;
    struct write_walk walk = {.w = w, .omits_values = w->spill == p->lender};
    sdb_status status;
    uint8_t *ops;
    size_t size;

    while ((status = sdb__writes_next(&walk, &ops, &size)) == SDB_OK) {
        if (w->spill && commit_hides_merges(c, w)) sdb__merge_hide(ops, size);
        if (w->spill && !c->kind->rereads_writes)
            sdb__spill_drop_blocks(w->spill, w->spill->runs, walk.block);
        status = sdb__apply(c->db, ops, size, number, p->versions == VERSIONS_KEPT, extents);
        if (status != SDB_OK) break;
    }
    sdb__writes_walk_done(&walk);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status apply_set(struct pipeline *p, struct write_set *w, uint64_t number)
{
    const struct commit *c = p->commit;
    struct prepared *extents = w == c->options->writes ? &p->extents
                               : w == c->merged        ? &p->merged_extents : NULL;
    sdb_status status = SDB_END;

    if (commit_hides_merges(c, w)) sdb__commit_hide_merges(w);
    if (w->count > QUIET_MOST && !w->spill && extents)
        status = sdb__apply_sorted(c->db, w, number, p->versions == VERSIONS_KEPT);
    return status == SDB_END ? apply_in_order(p, w, extents, number) : status;
}

/* Until the commit is published, lookups by name ignore the keyspaces that it creates or drops. */
static void hide_catalog_changes(sdb_db *db, uint64_t number)
{
    (void)pthread_mutex_lock(&db->keyspace_lock);
    db->names_commit = number;
    db->version_before_names = atomic_load(&db->catalog_version);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
}

static sdb_status apply(struct pipeline *p)
{
    const struct commit *c = p->commit;
    sdb_db *db = c->db;
    const uint64_t number = db->last_commit + 1;

    if (!c->is_step) db->last_user_commit = number;
    if (p->body.op_count > 1) atomic_store(&db->last_multiple, number);
    if (p->versions == VERSIONS_UNDECIDED) decide_on_versions(p);
    if (c->catalog && c->catalog->count) hide_catalog_changes(db, number);
    for (size_t i = 0; i < p->body.set_count; i++) {
        const sdb_status status = apply_set(p, p->body.sets[i], number);

        if (status == SDB_OK) continue;
        (void)sdb__db_kill(db, status);
        return SDB_IO;
    }
    db->last_commit = number;
    return SDB_OK;
}

/* ---- publish ------------------------------------------------------------------------------ */

/* After a failure this publishes the previous commit again, so that waiting snapshots go on. */
static void publish(const struct pipeline *p, sdb_status status)
{
    struct commit *c = p->commit;

    if (p->versions != VERSIONS_UNDECIDED) sdb__snapshot_publish(c->db, c->db->last_commit);
    if (status != SDB_OK) return;
    c->options->is_done = true;
    if (c->kind->published) c->kind->published(c);
}

/* ---- sync --------------------------------------------------------------------------------- */

/* Leaves the sync of a GROUP commit to a thread. Without one, it is due once per interval. */
static bool is_group_sync_due(sdb_db *db)
{
    uint64_t now_ns, last_ns;

    atomic_store(&db->group_waiting, true);
    if (db->has_workers && (MUTANT(group_commit_starts_no_timer) || sdb__worker_arm(&db->keeper)))
        return false;
    now_ns = sdb__clock_now_ns();
    last_ns = atomic_load(&db->last_sync_ns);
    if (last_ns && now_ns - last_ns < db->options.group_interval_ms * SDB_MS_NS) return false;
    atomic_store(&db->last_sync_ns, now_ns);
    return true;
}

/*
 * A GROUP commit must survive a crash of the process too, which only a checkpoint ensures. The
 * commit is already visible, so any failure kills the handle, as a failed sync of the log does.
 */
static APART sdb_status sync_without_log(sdb_db *db, uint64_t lsn)
{
    if (db->is_memory || MUTANT(unlogged_full_commit_not_synced)) return SDB_OK;
    const sdb_status status = sdb__commit_sync_unlogged(db, lsn);

    if (status == SDB_OK) return SDB_OK;
    (void)sdb__db_kill(db, status);
    return SDB_IO;
}

static sdb_status sync_log(const struct pipeline *p)
{
    sdb_db *db = p->commit->db;
    struct wal *wal = atomic_load_explicit(&db->wal, memory_order_acquire);
    sdb_durability durability = durability_of(p->commit);
    sdb_status status;

    ASSERT_NOT_HELD(&db->commit_lock);
    if (!wal) return durability == SDB_DURABILITY_NONE ? SDB_OK : sync_without_log(db, p->lsn);
    if (durability == SDB_DURABILITY_GROUP && is_group_sync_due(db))
        durability = SDB_DURABILITY_FULL;
    status = durability == SDB_DURABILITY_FULL ? sdb__wal_sync(wal, p->lsn)
                                               : sdb__wal_flush(wal, p->lsn);
    return status == SDB_OK ? SDB_OK : sdb__db_kill(db, SDB_IO);
}

/* On a short disk, the commit that frees space waits for it, so that the next one can use it. */
static APART void free_space(sdb_db *db, const struct room_claim *claim)
{
    sdb__lsm_free_space(db);
    if (claim->level == ROOM_DROP || claim->uses_reserve) sdb__disk_room_reclaim(db);
}

static sdb_status start_background_work(sdb_db *db, uint64_t lsn, const struct room_claim *claim)
{
    if (db->host) sdb__host_finished(db, lsn);
    if (disk_is_short(db)) free_space(db, claim);
    sdb__reaper_need(db);
    sdb__lsm_tend(db);
    return sdb__db_maybe_checkpoint(db);
}

/* ---- the pipeline ------------------------------------------------------------------------- */

void sdb__commit_lock(sdb_db *db)
{
    if (pthread_mutex_trylock(&db->commit_lock) == 0) return;
    ASSERT_NOT_HELD(&db->commit_lock);
    atomic_fetch_add_explicit(&db->commits_waiting, 1, memory_order_relaxed);
    (void)pthread_mutex_lock(&db->commit_lock);
    atomic_fetch_sub_explicit(&db->commits_waiting, 1, memory_order_relaxed);
}

void sdb__commit_note_large(sdb_db *db)
{
    struct wal *wal = atomic_load(&db->wal);

    if (db_has_large_commit(db)) return;
    db->large_commit_start_ns = sdb__clock_now_ns();
    db->large_commit_lsn = wal ? sdb__wal_end(wal) : 0;
    db->large_commit = db->last_commit + 1;
}

static void end_large_commit(sdb_db *db)
{
    const uint64_t now_ns = sdb__clock_now_ns();

    db->last_large_duration_ns = now_ns - db->large_commit_start_ns;
    db->last_large_end_ns = now_ns;
    db->large_commit = 0;
}

static sdb_status run_locked_stages(struct pipeline *p)
{
    const struct commit *c = p->commit;
    const struct write_set *writes = c->options->writes;
    sdb_db *db = c->db;
    sdb_status status;
    bool must_announce;

    ASSERT_HELD(&db->commit_lock);
    if (writes && (writes->count >= LARGE_COMMIT_OPS || writes->spill))
        sdb__commit_note_large(db);
    const sdb_status verdict = validate(p);

    status = verdict;
    commit_close_snapshot(db, c->options);
    must_announce = status == SDB_OK && db->host && !c->kind->is_replicated &&
                    sdb__latest_withdraw(db->host, writes);
    if (status == SDB_OK) status = reserve_for_ranges(p);
    if (status == SDB_OK) status = log_commit(p);
    if (status == SDB_OK || (p->body.set_count && MUTANT(applied_though_not_logged)))
        status = apply(p);
    assert(status <= SDB_OK || (status == verdict && status != SDB_END));
    publish(p, status);
    if (must_announce) sdb__latest_announce(db->host);
    if (db_has_large_commit(db)) end_large_commit(db);
    return status;
}

/* Pages that are read under the lock hold up other commits, so later ones then read ahead. */
static sdb_status lock_and_run(struct pipeline *p, struct room_claim *claim)
{
    sdb_db *db = p->commit->db;
    uint64_t misses = 0;
    sdb_status status;
    bool is_sample;

    sdb__commit_lock(db);
    is_sample = db->last_commit % MISS_SAMPLE == 0;
    if (is_sample) misses = sdb__pager_own_misses(db->pager);
    status = commit_claim_room(p->commit, claim);
    p->lacks_room = status == SDB_END;
    if (status == SDB_OK) status = run_locked_stages(p);
    drop_extents(db, &p->merged_extents); /* before the next append to one of these values */
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (is_sample) sdb__commit_has_read(db, sdb__pager_own_misses(db->pager) - misses);
    return status;
}

/* A range of an LSM keyspace needs far less room once no merge is running (commit_room.c). */
static APART void await_compaction(sdb_db *db)
{
    (void)pthread_mutex_lock(&db->merge_lock);
    (void)pthread_mutex_unlock(&db->merge_lock);
}

static APART sdb_status fail_commit(sdb_db *db, sdb_status status)
{
    if (status == SDB_FULL) sdb__disk_room_reclaim(db); /* for the blocks of its large values */
    if (status == SDB_READONLY && sdb__wal_is_missing(atomic_load(&db->wal)))
        TRY(sdb__db_checkpoint(db, false)); /* the earlier commits are only in memory */
    return status == SDB_IO ? sdb__db_kill(db, status) : status;
}

sdb_status sdb__commit_run(struct commit *c)
{
    const struct commit_options *options = c->options;
    sdb_db *db = c->db;
    struct room_claim claim;
    struct pipeline p;
    sdb_status status;

    clear_memory(&p, sizeof p);
    p.commit = c;
    claim.level = ROOM_ADD;
    claim.uses_reserve = false;
    status = admit(&p);
    for (unsigned attempt = 0; status == SDB_OK; attempt++) {
        if (c->kind->enter) c->kind->enter(c);
        status = lock_and_run(&p, &claim);
        if (status == SDB_OK && options->tells_host)
            sdb__host_committed(db->host, options->session);
        if (c->kind->leave) c->kind->leave(c);
        if (!p.lacks_room) break;
        if (options->writes && options->writes->range_ops) await_compaction(db);
        status = as_write_failure(sdb__disk_room_recover(db, &claim, attempt));
    }
    if (p.lender) {
        sdb__spill_disown_values(p.lender, p.extents.next);
        p.extents.count = p.extents.next;
    }
    drop_extents(db, &p.extents);
    if (status != SDB_OK) return fail_commit(db, status);
    atomic_fetch_add_explicit(&db->commits, 1, memory_order_relaxed);
    TRY(sync_log(&p));
    return start_background_work(db, p.lsn, &claim);
}
