/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recover.c: the log back into the trees, after a crash.
 *
 * Idea: two batches go round between two threads. The reader checks the log's records, gathers
 *   their operations into one batch and sorts it; the thread that opens the database applies the
 *   other one (recover_batch.h) and tells of the progress.
 *
 *       log → judge, gather, sort → [full batch] → apply → [empty batch] → …
 *
 * Invariants: I1 batches are applied in the order of the log. I2 nothing of a body is applied
 *   before all of it was found in the log, nor an operation before those around it were judged: as
 *   many as come at once, which of a large body is a part. Damage that shows later than that ends
 *   the opening for good (`failed`). I3 nothing on disk that the last checkpoint needs is changed
 *   before the checkpoint at the end: a crash while recovering begins it anew.
 * Costs: each byte of the log is read, hashed and copied once; memory for two batches, each of
 *   cache_bytes / 8 and at most BATCH_MOST of operations and up to as much for their order, which
 *   the cache lends.
 * Not here: what a valid record is (wal/), checkpoints.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sdb/sync.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/cipher.h"
#include "engine/base/thread.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/disk_room.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/writeset/body.h"
#include "index/kv/recovery/db_history.h"
#include "index/kv/recovery/recover_batch.h"
#include "index/kv/recovery/shared_log.h"

static const uint64_t tell_every_ns = 100000000;

#define BATCH_MOST ((size_t)TUNABLE("replay_batch_bytes", 64 << 20, 512))
enum { BATCH_LEAST = 64 * 1024, PART_MOST = 1024 * 1024 };
enum { BATCHES_COST = 4 }; /* in limit_bytes: two batches, each with its order */

struct recovery {
    sdb_db *db;
    struct replay *what;
    uint64_t last_commit; /* that was gathered; the reader's */
    struct body body;     /* the reader's */
    bool within;          /* a body of which a part was gathered, and not all */
    size_t limit_bytes;   /* of a batch */
    struct recover_batch batches[2];
    struct recover_batch *filling; /* the reader's */
    sdb_queue *full, *empty;       /* of batches; closed by who puts. NULL: there is one thread */
    uint64_t next_tell_ns;

    _Atomic uint64_t done, total; /* bytes of the log */

    sdb_status status; /* that the reader has ended with */
    char sentence[512];
    int error; /* its errno */
};

/* ---- telling ------------------------------------------------------------------------------ */

static sdb_status tell(sdb_db *db, sdb_phase phase, uint64_t done, uint64_t total)
{
    const sdb_options *options = &db->options;

    if (options->progress && options->progress(options->progress_context, phase, done, total) != 0)
        return FAIL(SDB_CANCELLED, "%s: recovery was cancelled: open the database again", db->path);
    return SDB_OK;
}

/* Tells of the progress if it is time to. */
static sdb_status step(void *context)
{
    struct recovery *r = context;
    uint64_t now;

    if (!r->db->options.progress) return SDB_OK;
    now = sdb__clock_now_ns();
    if (now < r->next_tell_ns) return SDB_OK;
    r->next_tell_ns = now + tell_every_ns;
    return tell(r->db, SDB_PHASE_REPLAY, atomic_load(&r->done), atomic_load(&r->total));
}

/* ---- reading ------------------------------------------------------------------------------ */

/* Gives a sealed batch to the applier, and waits for the other one to be empty. */
static sdb_status give(struct recovery *r)
{
    (void)sdb_queue_put(r->full, &r->filling, 1, SDB_FOREVER);
    if (sdb_queue_take(r->empty, &r->filling, 1, SDB_FOREVER)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "log replay has stopped");
}

static sdb_status apply(struct recovery *r, struct recover_batch *batch)
{
    sdb_status status = sdb__recover_batch_apply(r->db, batch, step, r);

    r->what->failed = status != SDB_OK;
    sdb__recover_batch_reset(batch, 2 * r->limit_bytes);
    return status;
}

/* Ends the batch that is being filled. */
static sdb_status hand_over(struct recovery *r)
{
    struct recover_batch *batch = r->filling;

    if (batch->commits == 0) return SDB_OK;
    TRY(sdb__recover_batch_seal(batch));
    return r->full ? give(r) : apply(r, batch);
}

static bool is_full(const struct recovery *r, size_t more)
{
    const struct recover_batch *batch = r->filling;

    return batch->bodies.size + more > r->limit_bytes ||
           batch->count > r->limit_bytes / sizeof(struct placed);
}

/* True when a commit is not to be taken any more. */
static bool is_beyond(struct replay *what, uint64_t lsn, const struct body *body)
{
    what->reached = what->reached || lsn >= what->until_lsn ||
                    body->commit > what->until_commit || body->time_ms > what->until_ms;
    return what->reached;
}

/* Takes operations of the commit that is being read. */
static sdb_status gather_ops(struct recovery *r, const uint8_t *ops, size_t size)
{
    struct recover_batch *batch;
    size_t count;
    bool keyed;

    if (sdb__recover_batch_judge(ops, size, &keyed, &count) != SDB_OK)
        return FAIL(SDB_CORRUPT,
                    "%s: commit %" PRIu64 " contains an invalid operation: restore a backup",
                    r->db->path, r->body.commit);
    if (is_full(r, size) || !keyed) TRY(hand_over(r));
    batch = r->filling;
    TRY(sdb__recover_batch_take(batch, r->body.commit, r->body.time_ms, ops, size,
                                count));
    batch->in_order = !keyed;
    return keyed ? SDB_OK : hand_over(r);
}

/* Takes a part of a body of the log. SDB_END: it is beyond what is wanted. */
static sdb_status gather(void *context, const struct wal_part *part)
{
    struct recovery *r = context;
    sdb_status status = sdb__body_take(&r->body, part);

    if (part->first && part->size >= BODY_HEAD && r->body.commit == r->last_commit + 1) {
        if (is_beyond(r->what, part->lsn, &r->body)) return SDB_END;
    } else if (part->first) {
        return FAIL(SDB_CORRUPT,
                    "%s: the log at LSN %" PRIu64 " does not continue from commit %" PRIu64
                    ": restore a backup",
                    r->what->folders[0], part->lsn, r->last_commit);
    }
    if (status == SDB_CORRUPT)
        return FAIL(SDB_CORRUPT, "%s: commit %" PRIu64 " %s: restore a backup", r->db->path,
                    r->body.commit, r->body.wrong);
    TRY(status);
    TRY(gather_ops(r, r->body.ops, r->body.size));
    r->within = !part->last;
    if (!part->last) return SDB_OK;
    r->last_commit++;
    r->what->last_ms = r->body.time_ms;
    return SDB_OK;
}

static int note_progress(void *context, uint64_t done, uint64_t total)
{
    struct recovery *r = context;

    atomic_store(&r->total, total);
    atomic_store(&r->done, done);
    return 0;
}

/* Of a body, what is gathered at once. */
static size_t part_bytes(const struct recovery *r)
{
    return r->limit_bytes / 4 < PART_MOST ? r->limit_bytes / 4 : PART_MOST;
}

/* Reads the log to its end. What came before damage is handed over too: it may be all there is. */
static void read_all(struct recovery *r)
{
    struct replay *what = r->what;
    struct wal_replay replay = {.end_lsn = what->from_lsn};
    struct wal_identity identity = what->identity;
    sdb_status status, last;

    identity.cipher = sdb__io_cipher(r->db->file);
    status = sdb__wal_replay_parts(r->db->io, r->db->allocator, what->folders, &identity,
                                   what->from_lsn, part_bytes(r), gather, note_progress, r,
                                   &replay);
    what->end_lsn = replay.end_lsn;
    (void)snprintf(r->sentence, sizeof r->sentence, "%s", sdb_errmsg());
    r->error = sdb_errno();
    if (status == SDB_END) status = SDB_OK;
    if (status == SDB_OK || status == SDB_CORRUPT) {
        last = hand_over(r);
        if (last != SDB_OK && (status == SDB_OK || last == SDB_NOMEM)) {
            status = last;
            r->error = sdb_errno();
            (void)snprintf(r->sentence, sizeof r->sentence, "%s", sdb_errmsg());
        }
    }
    r->status = status;
}

static void read_beside(void *context, sdb_status status)
{
    struct recovery *r = context;

    (void)status; /* it has no deadline, and the applier waits for it */
    read_all(r);
    sdb_queue_close(r->full);
}

/* ---- applying ----------------------------------------------------------------------------- */

/* Has a worker read, and applies what comes. */
static sdb_status apply_all(struct recovery *r, sdb_workers *workers)
{
    sdb_task reading = {.run = read_beside, .context = r};
    struct recover_batch *batch = &r->batches[1];
    sdb_status status = SDB_OK;

    if (sdb_workers_give(workers, &reading) != SDB_OK) return SDB_END; /* there is no thread */
    while (status == SDB_OK && sdb_queue_put(r->empty, &batch, 1, SDB_FOREVER) &&
           sdb_queue_take(r->full, &batch, 1, SDB_FOREVER))
        status = apply(r, batch);
    sdb_queue_close(r->empty);
    sdb_workers_drain(workers);
    return status;
}

static sdb_status run_threads(struct recovery *r)
{
    const sdb_queue_options two = {.size = sizeof two, .element_size = sizeof r->filling,
                                   .capacity = 2};
    const sdb_workers_options one = {.size = sizeof one, .threads = 1};
    sdb_workers *workers = NULL;
    sdb_status status = sdb_workers_new(r->db->allocator, &one, &workers);

    if (status == SDB_OK) status = sdb_queue_new(r->db->allocator, &two, &r->full);
    if (status == SDB_OK) status = sdb_queue_new(r->db->allocator, &two, &r->empty);
    if (status == SDB_OK) status = apply_all(r, workers);
    sdb_workers_free(workers);
    sdb_queue_free(r->full);
    sdb_queue_free(r->empty);
    r->full = r->empty = NULL;
    return status;
}

static sdb_status run(struct recovery *r)
{
    sdb_status status = SDB_END;

    r->filling = &r->batches[0];
    if (!(r->db->options.flags & SDB_OPEN_NO_THREADS)) status = run_threads(r);
    if (status == SDB_END)
        read_all(r);
    else
        TRY(status);
    if (r->status == SDB_OK) return SDB_OK;
    return sdb__status_system(r->error, FAIL(r->status, "%s", r->sentence));
}

/* What to say when the log is not what the superblock promised. */
static sdb_status log_trouble(sdb_db *db, sdb_status status)
{
    if (status != SDB_NOTFOUND) return status;
    const struct log_name name = sdb__log_folder_expected(db->io, db->old_log.folder,
                                                          sdb__pager_superblock(db->pager)->log_id);

    return FAIL(SDB_CORRUPT,
                "%s was not closed cleanly, and its log %.*s%s is missing or belongs to another "
                "database: put the log back, or open with the log discarded (commits since the "
                "last checkpoint are then lost)",
                db->path, name.kept, db->old_log.folder, name.suffix);
}

sdb_status sdb__replay(sdb_db *db, struct replay *what)
{
    struct recovery r = {.db = db, .what = what, .last_commit = db->last_commit};
    uint64_t limit = sdb__cache_bytes(db) / 8;
    sdb_status status;

    what->end_lsn = what->from_lsn;
    what->failed = false;
    if (limit < BATCH_LEAST) limit = BATCH_LEAST;
    r.limit_bytes = limit > BATCH_MOST ? BATCH_MOST : (size_t)limit;
    sdb__pager_lend(db->pager, BATCHES_COST * (uint64_t)r.limit_bytes);
    r.batches[0].allocator = r.batches[1].allocator = r.body.allocator = db->allocator;
    status = run(&r);
    /* Beside an owner that appends, the second read of a large body can end before the first. */
    if (status == SDB_OK && r.within)
        status = FAIL(SDB_CORRUPT, "the log in %s changed while it was read", what->folders[0]);
    if (status == SDB_OK) status = sdb__lsm_freeze_full(db);
    sdb__recover_batch_done(&r.batches[0]);
    sdb__recover_batch_done(&r.batches[1]);
    sdb__body_done(&r.body);
    sdb__pager_unlend(db->pager, BATCHES_COST * (uint64_t)r.limit_bytes);
    if (r.within && db->log_until && *db->log_until > r.last_commit) *db->log_until = r.last_commit;
    what->failed = what->failed || r.within;
    db->visible = db->last_commit;
    atomic_store(&db->expired_removed, 0); /* what the log removed again does not count */
    db->lsn = what->end_lsn;
    db->changed = true;
    return status;
}

sdb_status sdb__recover_archive(sdb_db *db)
{
    const sdb_status status = sdb__log_archive_end(db, db->old_log.folder, db->old_log.id, db->lsn);

    /* Damage before the last checkpoint: the database is sound, and a restore will find the gap. */
    return status == SDB_CORRUPT ? SDB_OK : status;
}

/* Pauses at each commit of which another process has a snapshot, and opens that again. */
static sdb_status replay_for_guests(sdb_db *db, struct replay *what)
{
    const uint64_t from_lsn = what->from_lsn, last = what->until_commit;
    sdb_status status;

    do {
        const uint64_t next = sdb__share_next_snapshot(db, db->last_commit + 1);

        what->until_commit = next < last ? next : last;
        what->reached = false;
        status = sdb__replay(db, what);
        if (status == SDB_OK && db->last_commit == next) sdb__share_adopt_snapshots(db, next);
        what->from_lsn = what->end_lsn;
    } while (status == SDB_OK && what->reached && what->until_commit < last);
    what->from_lsn = from_lsn;
    return status;
}

sdb_status sdb__recover(sdb_db *db, uint64_t log_id)
{
    const struct superblock *superblock = sdb__pager_superblock(db->pager);
    struct replay what = {.folders = {db->old_log.folder, NULL}, .identity = {.log_id = log_id},
                          .from_lsn = superblock->lsn, .until_lsn = UINT64_MAX,
                          .until_commit = sdb__share_replay_limit(db), .until_ms = UINT64_MAX};
    uint64_t begun = sdb__clock_now_ns();
    struct pager_stats pager;
    bool is_discarded;
    sdb_status status;

    memcpy(what.identity.database_id, superblock->database_id, sizeof what.identity.database_id);
    if (db->log_until) what.until_commit = *db->log_until;
    sdb__disk_room_before_replay(db);
    status = replay_for_guests(db, &what);
    /* A damaged superblock may be a newer one, in which the log was no longer optional. */
    if (status == SDB_NOTFOUND && superblock->log_is_optional && !sdb__pager_is_lame(db->pager) &&
        what.end_lsn == what.from_lsn && !what.failed) {
        status = SDB_OK;
        log_id = 0; /* there is nothing to archive */
    }
    is_discarded = (status == SDB_NOTFOUND || status == SDB_CORRUPT) &&
                   (db->options.flags & SDB_OPEN_DISCARD_LOG) && !what.failed;
    if (status != SDB_OK && !is_discarded) return log_trouble(db, status);
    if (is_discarded || (what.reached && db->log_until)) sdb__history_end(db);
    if (what.end_lsn > what.from_lsn && !MUTANT(recovered_log_forgotten)) db->history = log_id;
    db->old_log.id = log_id;
    if (!db->recovers_in_memory) TRY(sdb__recover_archive(db));
    sdb__pager_stats(db->pager, &pager);
    if (sdb__clock_now_ns() - begun >= tell_every_ns)
        TRY(tell(db, SDB_PHASE_CHECKPOINT, 0, pager.dirty_pages * db->options.page_size));
    if (MUTANT(log_removed_before_the_checkpoint)) TRY(sdb__wal_remove(db->io, db->old_log.folder));
    TRY(sdb__db_checkpoint(db, true));
    sdb__streams_retain(db, db->old_log.folder, log_id);
    if (!db->recovers_in_memory) TRY(sdb__wal_remove(db->io, db->old_log.folder));
    const sdb_activity recovery = {.kind = SDB_ACTIVITY_RECOVERY,
                                   .duration_ns = sdb__clock_now_ns() - begun,
                                   .bytes = what.end_lsn - what.from_lsn,
                                   .commits = db->recovered_commits};

    db->recovery_ms = recovery.duration_ns / 1000000;
    sdb__listeners_notify(db, recovery);
    return SDB_OK;
}
