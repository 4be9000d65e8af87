/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_group.c
 *
 * Idea: whoever wants the log on disk while nobody writes it becomes the *leader*: he swaps the two
 *   buffers and writes and syncs what all have appended, while appends go on into the other one.
 *   Those who come meanwhile wait; when he is done, most find that he has carried them, and one of
 *   the rest leads next. Where several have been served by one sync, the next leader gives them a
 *   moment to come back, so that batches do not fall apart into halves. When all has been written
 *   already, by others who do not wait for the disk, a sync needs no leader: they go on meanwhile.
 * Invariants: I1 one leader at a time, and one who syncs. I2 bytes are written once, in the order
 *   of their LSNs. I3 `durable` moves only after every file that holds bytes before it was synced.
 *   I4 after the first failure nothing is written or synced again: whether the kernel still has
 *   the pages is unknown, and a later "success" would lie.
 * Costs: a batch is one linked write + fdatasync per segment it touches, nearly always one. On a
 *   quick disk a follower spends up to 0.4 ms of a processor that nobody else wants.
 * Source: group commit, DeWitt et al. 1984, "Implementation Techniques for Main Memory Database
 *   Systems", section 5; leader and followers as in LevelDB's writer queue. Unlike there the batch
 *   is closed by the buffer swap alone, so no queue of waiters is kept. Failed syncs: Rebello et
 *   al. 2020, "Can Applications Recover from fsync Failures?".
 * Not here: filling buffers (wal_append.c).
 */
#include "wal/wal_erase.h"
#include "wal/wal_internal.h"

#include <assert.h>
#include <sched.h>
#include <string.h>
#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { GATHER_PART = 2, GATHER_NS = 2000000 }; /* of a sync's time, and at most so long */
enum { LOST_NS = 1000000, BUSY_NS = 100000000 }; /* by yielding; then nobody does for so long */
enum { SHORT_SYNC_NS = 400000 }; /* for which followers stay awake */
enum { FEW_RECORDS = 16, SMALL_SYNCS = 32 };

void sdb__wal_group_reason(char out_reason[512])
{
    const char *message = sdb_errmsg();
    size_t size = strnlen(message, 511);

    memcpy(out_reason, message, size);
    out_reason[size] = 0;
}

void sdb__wal_group_die_locked(struct wal *wal)
{
    ASSERT_HELD(&wal->mutex);
    if (!wal->dead) {
        sdb__wal_group_reason(wal->reason);
        wal->reason_errno = sdb_errno();
    }
    wal->dead = true;
    pthread_cond_broadcast(&wal->changed);
}

sdb_status sdb__wal_group_alive_locked(struct wal *wal)
{
    if (!wal->dead) return SDB_OK;
    (void)FAIL(SDB_IO, "the log stopped after an earlier failure: %s", wal->reason);
    return sdb__status_system(wal->reason_errno, SDB_IO);
}

/* Writes a buffer's runs, each linked to a sync of its file if wanted. The leader's. */
static sdb_status write_runs(struct wal *wal, const struct wal_buffer *buffer, bool sync,
                             uint64_t *syncs)
{
    struct io_op ops[2 * WAL_RUNS];
    size_t count = 0;

    for (unsigned i = 0; i < buffer->run_count; i++) {
        const struct wal_run *run = &buffer->runs[i];

        ops[count++] = (struct io_op){.file = run->segment->file,
                                      .kind = IO_WRITE,
                                      .memory = buffer->data + run->from,
                                      .size = run->size,
                                      .offset = run->offset,
                                      .flags = sync ? IO_LINK : 0};
        if (sync) ops[count++] = (struct io_op){.file = run->segment->file, .kind = IO_SYNC};
    }
    if (count == 0) return SDB_OK;
    TRY(sdb__io_run(wal->queue, ops, count));
    if (!sync) return SDB_OK;
    for (unsigned i = 0; i < buffer->run_count; i++) buffer->runs[i].segment->syncing = false;
    *syncs += buffer->run_count;
    return SDB_OK;
}

/*
 * Where commits wait for the disk, a buffer is written without a sync only because a large body has
 * filled it: the disk may begin with that while the rest is appended, and applied.
 */
static void send_ahead(struct wal *wal, const struct wal_buffer *buffer)
{
    if (atomic_load_explicit(&wal->mapping, memory_order_relaxed)) return;
    for (const struct wal_run *run = buffer->runs; run < buffer->runs + buffer->run_count; run++)
        sdb__io_will_sync(run->segment->file, run->offset, run->size);
}

/* Notes which segments have something that a sync has to make durable. */
static void mark_locked(struct wal *wal, bool sync)
{
    ASSERT_HELD(&wal->mutex);
    for (struct wal_segment *s = wal->settled; s; s = s == wal->current ? NULL : s->next) {
        s->dirty = s->dirty || s->fresh;
        s->fresh = false;
        if (!sync) continue;
        s->syncing = s->dirty;
        s->dirty = false;
    }
}

/* A sync that has begun, and reaches to `end`. */
struct sync {
    struct wal_segment *first, *last;
    uint64_t end, begun, count;
    bool is_paced; /* it is of more than the disk is to get at once */
};

/* Syncs the marked segments. His who has set `syncing`. */
static sdb_status sync_marked(struct wal *wal, struct sync *sync)
{
    for (struct wal_segment *s = sync->first; s; s = s == sync->last ? NULL : s->next) {
        if (!s->syncing) continue;
        TRY(sync->is_paced ? sdb__io_sync_paced(wal->sync_queue, s->file)
                           : sdb__io_sync(wal->sync_queue, s->file));
        s->syncing = false;
        sync->count++;
    }
    return SDB_OK;
}

/* Moves `settled` over segments that need the leader no more. */
static void settle_locked(struct wal *wal)
{
    assert(wal->durable <= wal->written && wal->written <= wal->position);
    assert(wal->end <= wal->position);
    while (!wal->syncing && wal->settled != wal->current && wal->settled != wal->preparing &&
           !wal->settled->dirty && !wal->settled->fresh &&
           wal_segment_end(wal->settled) <= wal->durable) {
        sdb__wal_segment_close(wal->settled);
        wal->settled = wal->settled->next;
    }
}

/*
 * True for a caller that commits without a sync and then syncs at once, as the server does. The map
 * would cost it a page fault for each sync, and segments that are not zeroed a journal commit.
 */
static bool syncs_often_locked(const struct wal *wal)
{
    return wal->small_syncs == SMALL_SYNCS && wal->unsynced_records <= FEW_RECORDS;
}

static void count_sync_locked(struct wal *wal)
{
    if (wal->unsynced_records > FEW_RECORDS)
        wal->small_syncs = 0;
    else if (wal->small_syncs < SMALL_SYNCS)
        wal->small_syncs++;
    wal->unsynced_records = 0;
    if (wal->mapping && syncs_often_locked(wal)) wal->mapping = false;
}

static struct sync begin_sync_locked(struct wal *wal)
{
    assert(!wal->syncing);
    assert(!wal->dead); /* I4 */
    count_sync_locked(wal);
    wal->syncing = true;
    wal->crowd = wal->waiting;
    wal->waiting = 0;
    return (struct sync){.first = wal->settled, .last = wal->current, .end = wal->position,
                         .begun = sdb__clock_now_ns(),
                         .is_paced = wal->position - wal->durable > IO_BURST};
}

static void end_sync_locked(struct wal *wal, const struct sync *sync, sdb_status status)
{
    ASSERT_HELD(&wal->mutex);
    assert(wal->syncing);
    assert(wal->durable <= sync->end && sync->end <= wal->position);
    wal->stats.syncs += sync->count;
    wal->sync_ns = sdb__clock_now_ns() - sync->begun;
    wal->syncing = false;
    atomic_fetch_add_explicit(&wal->syncs_ended, 1, memory_order_relaxed);
    wal->crowd += wal->waiting;
    if (status == SDB_OK || MUTANT(failed_sync_forgotten)) wal->durable = sync->end;
}

void sdb__wal_group_lead_locked(struct wal *wal, bool syncs)
{
    struct wal_buffer *buffer = &wal->buffers[wal->active];
    uint64_t end = wal->position;
    struct sync sync = {.count = 0};
    sdb_status status;

    assert(!wal->leading);
    assert(!wal->dead);
    assert(!wal->buffers[wal->active ^ 1].used && !wal->buffers[wal->active ^ 1].run_count);
    assert(buffer->used <= end - wal->written); /* I2 */
    wal->leading = true;
    if (syncs) sync = begin_sync_locked(wal);
    wal->active ^= 1; /* the other one is empty: I2 of wal_internal.h */
    mark_locked(wal, syncs);
    pthread_mutex_unlock(&wal->mutex);

    status = write_runs(wal, buffer, syncs && !sync.is_paced, &sync.count);
    if (status == SDB_OK && !syncs) send_ahead(wal, buffer);
    for (unsigned i = 0; sync.is_paced && i < buffer->run_count; i++)
        buffer->runs[i].segment->syncing = true;
    if (status == SDB_OK && syncs) status = sync_marked(wal, &sync);

    pthread_mutex_lock(&wal->mutex);
    if (syncs) end_sync_locked(wal, &sync, status);
    if (status == SDB_OK || MUTANT(failed_sync_forgotten)) {
        /* another may be syncing meanwhile: not before the lock is held */
        for (unsigned i = 0; !syncs && i < buffer->run_count; i++)
            buffer->runs[i].segment->dirty = true;
        wal->stats.batches += buffer->used > 0;
        wal->stats.written_bytes += buffer->used;
        if (wal->written < end) /* the map may be further by now */
            atomic_store_explicit(&wal->written, end, memory_order_release);
        settle_locked(wal);
    } else {
        sdb__wal_group_die_locked(wal);
    }
    assert(wal->leading && buffer != &wal->buffers[wal->active]); /* I1 */
    buffer->used = 0;
    buffer->run_count = 0;
    wal->leading = false;
    pthread_cond_broadcast(&wal->changed);
}

/* Syncs what has been written, which is all there is, while others write more. */
static void sync_written_locked(struct wal *wal)
{
    struct sync sync = begin_sync_locked(wal);
    sdb_status status;

    assert(!wal->leading);
    assert(wal->written == wal->position);
    mark_locked(wal, true);
    pthread_mutex_unlock(&wal->mutex);
    status = sync_marked(wal, &sync);
    pthread_mutex_lock(&wal->mutex);
    end_sync_locked(wal, &sync, status);
    if (status == SDB_OK || MUTANT(failed_sync_forgotten))
        settle_locked(wal);
    else
        sdb__wal_group_die_locked(wal);
    pthread_cond_broadcast(&wal->changed);
}

/*
 * Lets others have the processor: once, and on until a sync ends or `until` has come. That is
 * quicker than sleeping, unless a busy program takes the processor for milliseconds.
 */
static void yield_locked(struct wal *wal, uint64_t now, uint64_t until)
{
    const unsigned ended = atomic_load_explicit(&wal->syncs_ended, memory_order_relaxed);
    uint64_t before;

    pthread_mutex_unlock(&wal->mutex);
    do {
        before = now;
        (void)sched_yield();
        now = sdb__clock_now_ns();
    } while (now < until && atomic_load_explicit(&wal->syncs_ended, memory_order_relaxed) == ended);
    pthread_mutex_lock(&wal->mutex);
    if (now - before > LOST_NS) wal->busy_until_ns = before + BUSY_NS;
}

/*
 * Waits while another one writes or syncs. Waking a thread may take half as long as a short sync:
 * for such a one he stays awake. *until: 0, when the waiting begins.
 */
static void follow_locked(struct wal *wal, uint64_t *until)
{
    const uint64_t now = sdb__clock_now_ns();

    if (!*until) *until = now + SHORT_SYNC_NS;
    if (wal->syncing && wal->sync_ns < SHORT_SYNC_NS && now < *until && now >= wal->busy_until_ns)
        yield_locked(wal, now, *until);
    else
        pthread_cond_wait(&wal->changed, &wal->mutex);
}

/*
 * Before leading a sync: waits for those who were served by the last one and have not come back
 * yet, for a part of the time that a sync takes; the last of them leads. *until: 0, when the
 * waiting begins. True: look again.
 */
static bool gather_locked(struct wal *wal, uint64_t *until)
{
    uint64_t now;

    if (wal->waiting >= wal->crowd) return false;
    now = sdb__clock_now_ns();
    if (!*until)
        *until = now + (wal->sync_ns / GATHER_PART < GATHER_NS ? wal->sync_ns / GATHER_PART
                                                                : GATHER_NS);
    if (now >= *until) return false;
    if (now < wal->busy_until_ns)
        (void)wal_wait_locked(wal, *until); /* each by his own time: others may be gone by then */
    else
        yield_locked(wal, now, 0);
    return true;
}

/* Waits or leads until everything before `lsn` that has been appended is written, or durable. */
static sdb_status reach(struct wal *wal, uint64_t lsn, bool sync)
{
    uint64_t until = 0, awake_until = 0;
    sdb_status status;

    pthread_mutex_lock(&wal->mutex);
    wal->mapping = wal->mapping || (!sync && !syncs_often_locked(wal));
    if (lsn > wal->end) lsn = wal->end;
    if (sync && lsn > wal->durable) wal->waiting++;
    for (;;) {
        status = sdb__wal_group_alive_locked(wal);
        if (status != SDB_OK) break;
        if ((sync && !MUTANT(sync_answered_when_written) ? wal->durable : wal->written) >= lsn)
            break;
        if (wal->leading || (sync && wal->syncing)) {
            follow_locked(wal, &awake_until);
        } else if (sync && wal->written == wal->position) {
            if (!wal->writes_through || !gather_locked(wal, &until)) sync_written_locked(wal);
        } else if (!sync || !gather_locked(wal, &until)) {
            sdb__wal_group_lead_locked(wal, sync);
        }
    }
    pthread_mutex_unlock(&wal->mutex);
    return status;
}

sdb_status sdb__wal_flush(struct wal *wal, uint64_t lsn)
{
    if (atomic_load_explicit(&wal->written, memory_order_acquire) >= lsn && !wal->dead)
        return SDB_OK;
    return reach(wal, lsn, false);
}

sdb_status sdb__wal_sync(struct wal *wal, uint64_t lsn)
{
    return reach(wal, lsn, true);
}

uint64_t sdb__wal_end(struct wal *wal)
{
    return atomic_load_explicit(&wal->end, memory_order_acquire);
}

uint64_t sdb__wal_durable(struct wal *wal)
{
    uint64_t durable;

    pthread_mutex_lock(&wal->mutex);
    durable = wal->durable;
    pthread_mutex_unlock(&wal->mutex);
    return durable;
}

void sdb__wal_stats(struct wal *wal, struct wal_stats *out_stats)
{
    pthread_mutex_lock(&wal->mutex);
    *out_stats = wal->stats;
    out_stats->first_lsn = wal_first_lsn(wal);
    pthread_mutex_unlock(&wal->mutex);
}

static unsigned spares_max_locked(const struct wal *wal)
{
    return wal->saves_space ? 1 : WAL_SPARES;
}

static bool keep_as_spare_locked(struct wal *wal, struct wal_segment *segment)
{
    if (wal->avoids_reuse) return false;
    if (segment->file_bytes < wal->made_bytes) return false; /* the log has outgrown it */
    if (segment->file_bytes > wal->segment_bytes) return false;
    for (unsigned i = 0; i < spares_max_locked(wal); i++) {
        if (wal->spares[i]) continue;
        wal->spares[i] = segment;
        return true;
    }
    return false;
}

/*
 * Takes the segments before `lsn` off the list; returns those that shall be removed. What a leader
 * may be working on (from `settled` on) is left for the next trim, and so is what is not yet
 * written.
 */
static struct wal_segment *detach_locked(struct wal *wal, uint64_t lsn)
{
    uint64_t limit = lsn < wal->written || MUTANT(unwritten_segment_trimmed) ? lsn : wal->written;
    struct wal_segment *gone = NULL;

    ASSERT_HELD(&wal->mutex);
    for (unsigned i = 0; i < WAL_SPARES; i++) {
        if (!wal->spares[i] ||
            (wal->spares[i]->file_bytes <= wal->segment_bytes && i < spares_max_locked(wal)))
            continue;
        wal->spares[i]->next = gone;
        gone = wal->spares[i];
        wal->spares[i] = NULL;
    }
    while (wal->head != wal->current && wal_segment_end(wal->head) <= limit) {
        struct wal_segment *segment = wal->head;

        if (wal->archive && !segment->archived) break;
        if (segment == wal->settled) {
            if (wal->leading || wal->syncing || wal->preparing == segment) break;
            wal->settled = segment->next;
        }
        assert(segment->next->first_lsn == wal_segment_end(segment));
        wal->head = segment->next;
        wal->stats.segments--;
        sdb__wal_segment_close(segment);
        if (keep_as_spare_locked(wal, segment)) continue;
        segment->next = gone;
        gone = segment;
    }
    return gone;
}

/* Frees the segments of a list whose files can be removed, and adds the others to wal->trimmed. */
static sdb_status remove_segments(struct wal *wal, struct wal_segment *gone)
{
    sdb_status status = SDB_OK;

    while (gone) {
        struct wal_segment *next = gone->next;
        char path[WAL_PATH_MAX];
        sdb_status removed = sdb__wal_segment_path(wal->folder, gone->number, path);

        if (removed == SDB_OK) removed = sdb__io_remove(wal->io, path);
        if (removed == SDB_NOTFOUND) removed = SDB_OK;
        if (status == SDB_OK) status = removed;
        if (removed == SDB_OK || MUTANT(unremoved_segment_forgotten)) {
            sdb__wal_segment_free(wal, gone);
        } else {
            gone->next = wal->trimmed;
            wal->trimmed = gone;
        }
        gone = next;
    }
    return status;
}

sdb_status sdb__wal_remove_trimmed(struct wal *wal)
{
    struct wal_segment *first = wal->trimmed;

    wal->trimmed = NULL;
    return remove_segments(wal, first);
}

sdb_status sdb__wal_trim(struct wal *wal, uint64_t lsn)
{
    struct wal_segment *gone = NULL;
    sdb_status status, archived = SDB_OK;

    pthread_mutex_lock(&wal->mutex);
    status = sdb__wal_group_alive_locked(wal);
    pthread_mutex_unlock(&wal->mutex);
    if (status == SDB_OK && wal->archive) archived = sdb__wal_archive_before(wal, lsn);
    pthread_mutex_lock(&wal->mutex);
    if (status == SDB_OK) gone = detach_locked(wal, lsn);
    pthread_mutex_unlock(&wal->mutex);
    TRY(status);
    status = remove_segments(wal, gone);
    return archived == SDB_OK ? status : archived;
}

bool sdb__wal_group_check_locked(const struct wal *wal)
{
    const struct wal_segment *segment = wal->head;
    bool settled = false, current = false, pending = wal->leading || wal->syncing;
    uint64_t count = 0;

    if (wal->durable > wal->written || wal->written > wal->position) return false;
    if (wal->end > wal->position) return false;
    if (!wal->leading && wal->buffers[wal->active ^ 1].used) return false;
    if (!wal->leading && (wal->written < wal->position) != (wal->buffers[wal->active].used > 0))
        return false;
    for (; segment; segment = segment->next, count++) {
        settled = settled || segment == wal->settled;
        current = current || segment == wal->current;
        if (settled != (segment->file != NULL)) return false;
        if (current && !settled) return false;
        pending = pending || segment->dirty || segment->fresh;
        if (!segment->next) break;
        if (segment->next->number != segment->number + 1) return false;
        if (segment->next->first_lsn != wal_segment_end(segment)) return false;
    }
    if (wal->durable < wal->written && !pending) return false; /* nobody would sync it */
    return segment == wal->tail && settled && current && count + 1 == wal->stats.segments &&
           wal->position >= wal->current->first_lsn &&
           wal->position <= wal_segment_end(wal->current);
}
