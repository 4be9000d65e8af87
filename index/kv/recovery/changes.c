/* SPDX-License-Identifier: Apache-2.0 */
/*
 * changes.c: the commits of an open database, read from its log as they become durable.
 *
 * Idea: the log is the stream. A stream is a place in it, and a wish that checkpoints leave what
 *   lies behind the place, up to a number of bytes. The log's parts of a commit (wal_stream.c)
 *   become whole operations (body.c), and those are listed some thousands at a time; a commit that
 *   shall come whole is gathered from its parts first.
 * Invariants: I1 commits come in order, each once, only when durable. I2 the log that streams keep
 *   is bounded by the largest keep_bytes; a stream that falls behind further loses its place and is
 *   told so. I3 so is memory: to a part of the log, the largest operation and the list of a part;
 *   or, for a commit that comes whole, to SDB_CHANGES_WHOLE_MAX beside them. I4 a call that fails
 *   leaves the place: either where it is in the commit, or at the commit's beginning.
 * Costs: writers pay nothing; a checkpoint looks through the list of streams. A commit of more than
 *   PART_BYTES is read from the log twice.
 * Not here: reading records (wal/wal_stream.c); finding them from a guest (shared_log.c).
 */
#include <inttypes.h>
#include <sdb/changes.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/io/cipher.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/keyspace_retire.h"
#include "index/kv/core/no_log.h"
#include "index/kv/writeset/body.h"
#include "index/kv/core/database.h"
#include "index/kv/core/range_lock.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/recovery/change_stream.h"
#include "index/kv/recovery/shared_log.h"
#include "wal/wal_stream.h"

#define PART_BYTES TUNABLE("change_part_bytes", 1 << 20, 1024)
enum { NO_LOG_WAIT_MS = 10 };
enum { PUBLISH_EVERY_BYTES = 64 * 1024 };
enum { OWNER_WAIT_MAX_MS = 250 }; /* nothing wakes a stream when its owner is deposed */

/* ---- the log that streams want ------------------------------------------------------------ */

/* Has any owner keep the stream's part of the log. */
static sdb_status publish_place(sdb_changes *c)
{
    const uint64_t bytes = c->keep_bytes < STREAM_LSN_MAX ? c->keep_bytes : STREAM_LSN_MAX;
    const int64_t start = stream_lock_base(c->kind) + (int64_t)c->resume;
    const int64_t size = (int64_t)bytes + PUBLISH_EVERY_BYTES;

    TRY(sdb__range_lock(c->db, &c->lock, F_RDLCK, start, size));
    TRY(sdb__range_lock(c->db, &c->lock, F_UNLCK, 0, start));
    c->published = c->resume;
    return sdb__range_lock(c->db, &c->lock, F_UNLCK, start + size, 0);
}

/* ---- opening and closing ------------------------------------------------------------------ */

static sdb_status fail_removed(const sdb_changes *c, uint64_t lsn)
{
    return FAIL(SDB_NOTFOUND, "LSN %" PRIu64 " of the log of %s has been removed: the oldest is %"
                PRIu64, lsn, c->db->path, c->log.first_lsn);
}

/* `given` is NULL for the end of the log. */
static sdb_status judge_place(sdb_changes *c, const uint64_t *given, uint64_t *from_lsn)
{
    sdb_db *db = c->db;
    uint64_t end;

    if (db->inode && c->keep_bytes) { /* all of the log, until the place is known */
        const sdb_status status = sdb__range_lock(db, &c->lock, F_RDLCK, stream_lock_base(c->kind),
                                                  (int64_t)STREAM_LSN_MAX);

        if (status != SDB_READONLY || db->guest) TRY(status);
    }
    TRY(sdb__log_state(db, false, &c->log));
    end = c->log.end_lsn;
    *from_lsn = given ? *given : end;
    if (c->log.restored_ms && *from_lsn > end && *from_lsn % 8 == 0)
        return FAIL(SDB_NOTFOUND, "LSN %" PRIu64 " is not in the history of %s, which has been "
                    "restored: the oldest is %" PRIu64, *from_lsn, db->path, c->log.first_lsn);
    if (*from_lsn > end || *from_lsn % 8)
        return FAIL(SDB_INVALID,
                    "LSN %" PRIu64
                    " is not a valid position in the log of %s, which ends at %" PRIu64,
                    *from_lsn, db->path, end);
    if (*from_lsn < c->log.first_lsn && c->log.restored_ms)
        TRY(sdb__streams_skip(db, c->log.log_id, from_lsn));
    if (*from_lsn < c->log.first_lsn) return fail_removed(c, *from_lsn);
    c->resume = *from_lsn;
    c->point = log_end_point(&c->log);
    return c->lock ? publish_place(c) : SDB_OK;
}

static sdb_status open_changes(sdb_db *db, const uint64_t *given_lsn, uint64_t keep_bytes,
                               enum stream_kind kind, sdb_changes **out_changes)
{
    uint64_t from_lsn = 0;
    sdb_changes *c;
    sdb_status status;

    if (!db || !out_changes) return FAIL(SDB_INVALID, "sdb_changes_open: an argument is NULL");
    TRY(sdb__db_alive(db));
    if (db->is_memory) return FAIL(SDB_INVALID, ":memory: has no log to read changes from");
    if (db->readonly)
        return FAIL(SDB_READONLY, "%s is open read-only, so it has no changes to stream", db->path);
    TRY(db_require_log(db, "a change stream"));
    (void)db_reads_as_guest(db); /* a deposed owner becomes one before it locks anything */
    c = sdb__mem_zalloc(db->allocator, 1, sizeof *c);
    if (!c) return SDB_NOMEM;
    c->db = db;
    c->body.allocator = db->allocator;
    c->keep_bytes = keep_bytes;
    c->kind = kind;
    (void)pthread_mutex_lock(&db->checkpoint_lock); /* nothing is trimmed meanwhile */
    status = judge_place(c, given_lsn, &from_lsn);
    if (status == SDB_OK) {
        atomic_store(&c->place, from_lsn);
        (void)pthread_mutex_lock(&db->stream_lock);
        c->next = db->streams;
        db->streams = c;
        (void)pthread_mutex_unlock(&db->stream_lock);
    }
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    if (status != SDB_OK) {
        sdb__range_lock_free(c->lock);
        sdb__mem_free(db->allocator, c);
        return status;
    }
    *out_changes = c;
    return SDB_OK;
}

sdb_status sdb_changes_open(sdb_db *db, uint64_t from_lsn, uint64_t keep_bytes,
                            sdb_changes **out_changes)
{
    return open_changes(db, from_lsn ? &from_lsn : NULL, keep_bytes, STREAM_FIRM, out_changes);
}

sdb_status sdb__changes_open_at(sdb_db *db, uint64_t lsn, uint64_t keep_bytes,
                                sdb_changes **out_changes)
{
    return open_changes(db, &lsn, keep_bytes, STREAM_FIRM, out_changes);
}

sdb_status sdb__changes_open_yielding(sdb_db *db, uint64_t keep_bytes, sdb_changes **out_changes)
{
    return open_changes(db, NULL, keep_bytes, STREAM_YIELDING, out_changes);
}

uint64_t sdb_changes_position(const sdb_changes *c)
{
    return c->resume;
}

struct history_point sdb__changes_point(const sdb_changes *c)
{
    return c->point.lsn == c->resume ? c->point : (struct history_point){.lsn = c->resume};
}

void sdb_changes_close(sdb_changes *c)
{
    sdb_changes **link;
    sdb_db *db;

    if (!c || c->db->inherited) return;
    db = c->db;
    sdb__range_lock_free(c->lock);
    sdb__streams_tidy(db);
    (void)pthread_mutex_lock(&db->stream_lock);
    for (link = &db->streams; *link != c; link = &(*link)->next) continue;
    *link = c->next;
    (void)pthread_mutex_unlock(&db->stream_lock);
    sdb__wal_stream_close(c->stream);
    sdb__body_done(&c->body);
    sdb__buffer_done(db->allocator, &c->whole);
    sdb__mem_free(db->allocator, c->changes);
    sdb__mem_free(db->allocator, c);
}

/* ---- reading ------------------------------------------------------------------------------ */

/* What is told of an operation: of a put that has expired meanwhile, that there is nothing. */
static sdb_change change_of(sdb_db *db, const struct kv_op *op, uint64_t now_ms)
{
    sdb_change change = {.kind = (sdb_change_kind)op->code, .keyspace = op->keyspace,
                         .keyspace_name = sdb__keyspace_name_by_id(db, op->keyspace),
                         .key = {op->key.data, op->key.size}};

    if (op->code == OP_LOAD) return change;
    if (op->code == OP_TTL) {
        change.kind = SDB_CHANGE_KEYSPACE_TTL;
        change.time_ms = op->time;
    } else if (op->code == OP_PUT && op_is_gone(op, now_ms)) {
        change.kind = SDB_CHANGE_DEL;
    } else {
        change.value = (sdb_slice){op->value.data, op->value.size};
        change.time_ms = op->time;
    }
    return change;
}

/*
 * Lists the operations from *at on that count, up to `most`, and moves *at behind them. What else
 * the changes may take is `room`; SDB_LIMIT, without a sentence: they need more.
 */
static sdb_status list(sdb_changes *c, const uint8_t **at, const uint8_t *end, size_t most,
                       size_t room, size_t *out_count)
{
    uint64_t now_ms = sdb__db_now_ms(c->db);
    const uint32_t *internal = c->log.internal_ids;
    const uint8_t *here = *at;
    size_t count = 0;

    if (!c->source.locate) sdb__log_internal_ids(c->db, &c->log);
    while (here < end && count < most) {
        struct kv_op op;
        size_t step = sdb__op_read(here, end, &op);

        if (step == 0)
            return FAIL(SDB_CORRUPT,
                        "the commit at LSN %" PRIu64
                        " of the log of %s contains an invalid operation",
                        c->part.part.lsn, c->db->path);
        here += step;
        if (op.keyspace == internal[1] && op.code == OP_PUT)
            TRY(sdb__replication_decode_point(c->db, &op, &c->next_point));
        if (op.superseded || op.code == OP_REAP || op.code == OP_STRATEGY ||
            op.keyspace == internal[0] || op.keyspace == internal[1] || op.keyspace == internal[2])
            continue; /* that changes nothing for anybody */
        if (count >= room / sizeof *c->changes) return SDB_LIMIT;
        TRY(sdb__mem_reserve(c->db->allocator, &c->changes, &c->capacity, count + 1,
                             sizeof *c->changes));
        c->changes[count++] = change_of(c->db, &op, now_ms);
    }
    *at = here;
    *out_count = count;
    return SDB_OK;
}

/* Goes back to the beginning of the commit that is being read. */
static void rewind_commit(sdb_changes *c)
{
    sdb__wal_stream_rewind(c->stream);
    c->at = NULL;
    c->within = false;
}

/* A guest reads the segments itself. Only the owner can tell erased records from damaged ones. */
static sdb_status explain_bad_record(sdb_changes *c, sdb_status failure)
{
    struct log_state now;
    sdb_status status;

    ASIDE(status = sdb__log_state(c->db, false, &now));
    if (status != SDB_OK) return FAIL(status, "cannot read the log of %s, or ask why", c->db->path);
    if (c->resume >= now.first_lsn) return failure;
    c->log.first_lsn = now.first_lsn;
    return fail_removed(c, c->resume);
}

/* Reads the next part of the log. SDB_END: it is not durable yet. */
static sdb_status read_part(sdb_changes *c, struct wal *wal)
{
    sdb_status status;

    if (!c->stream)
        TRY(wal ? sdb__wal_stream_open(wal, c->resume, PART_BYTES, &c->stream)
                : sdb__wal_stream_open_source(&c->source, c->resume, PART_BYTES, &c->stream));
    status = sdb__wal_stream_next(c->stream, &c->part);
    if ((status == SDB_CORRUPT || status == SDB_INVALID) && db_is_guest(c->db))
        return explain_bad_record(c, status);
    TRY(status);
    status = sdb__body_take(&c->body, &c->part.part);
    if (status == SDB_OK) {
        c->at = c->body.ops;
        return SDB_OK;
    }
    rewind_commit(c);
    if (status != SDB_CORRUPT) return status;
    return FAIL(SDB_CORRUPT, "the commit at LSN %" PRIu64 " of the log of %s %s", c->part.part.lsn,
                c->db->path, c->body.wrong);
}

/* The commit that is being read, without its changes. */
static sdb_committed committed(const sdb_changes *c, size_t count, bool first, bool last)
{
    return (sdb_committed){.commit = c->body.commit, .time_ms = c->body.time_ms,
                           .lsn = c->part.part.lsn,
                           .next_lsn = last ? c->part.next_lsn : c->part.part.lsn,
                           .changes = c->changes, .count = count, .first = first, .last = last};
}

/* Moves the stream past the commit that has just been listed to its end. */
static void pass_commit(sdb_changes *c)
{
    c->resume = c->part.next_lsn;
    c->point = c->next_point;
    c->point.lsn = c->resume;
    c->next_point = (struct history_point){0};
}

/* Lists the next changes of a commit. *out_last: there are no more. */
static sdb_status list_part(sdb_changes *c, struct wal *wal, size_t *out_count, bool *out_last)
{
    do { /* a part in which nothing counts is passed over */
        const uint8_t *end;

        if (!c->at) TRY(read_part(c, wal));
        end = c->body.ops + c->body.size;
        TRY(list(c, &c->at, end, SDB_CHANGES_PART_MAX, SIZE_MAX, out_count));
        *out_last = c->at == end && c->part.part.last;
        if (c->at == end) c->at = NULL;
    } while (*out_count == 0 && !*out_last);
    return SDB_OK;
}

/* Gives the next part of a commit if it is durable; SDB_END otherwise. */
static sdb_status look_part(sdb_changes *c, struct wal *wal, sdb_committed *out_part)
{
    size_t count = 0;
    bool last;
    sdb_status status = list_part(c, wal, &count, &last);

    if (status != SDB_OK && status != SDB_END && !c->within && c->stream) rewind_commit(c);
    TRY(status);
    *out_part = committed(c, count, !c->within, last);
    c->within = !last;
    if (last) pass_commit(c);
    return SDB_OK;
}

/* Puts a commit together of which the first part was read. SDB_LIMIT without a sentence. */
static sdb_status gather(sdb_changes *c, struct wal *wal, size_t most)
{
    c->whole.size = 0;
    for (;;) {
        if (c->body.size > most - c->whole.size) return SDB_LIMIT;
        TRY(sdb__buffer_append(c->db->allocator, &c->whole, c->body.ops, c->body.size));
        if (c->part.part.last) return SDB_OK;
        TRY(read_part(c, wal));
    }
}

/* Lists all of a commit of which the first part was read; it is larger than `most`: SDB_LIMIT. */
static sdb_status list_whole(sdb_changes *c, struct wal *wal, size_t most, size_t *out_count)
{
    const uint8_t *at = c->body.ops;
    size_t size = c->body.size;

    if (!c->part.part.last) {
        TRY(gather(c, wal, most));
        at = c->whole.data;
        size = c->whole.size;
    }
    return size > most ? SDB_LIMIT : list(c, &at, at + size, SIZE_MAX, most - size, out_count);
}

/* Gives the next commit whole if it is durable; SDB_END otherwise. */
static sdb_status look_whole(sdb_changes *c, struct wal *wal, sdb_committed *out_commit)
{
    size_t count = 0;
    sdb_status status;

    if (c->within)
        return FAIL(SDB_INVALID,
                    "the commit at LSN %" PRIu64
                    " is being read in parts: read its remaining parts first",
                    c->part.part.lsn);
    TRY(read_part(c, wal));
    status = list_whole(c, wal, SDB_CHANGES_WHOLE_MAX, &count);
    if (status != SDB_OK) rewind_commit(c);
    if (status == SDB_LIMIT)
        return FAIL(
            SDB_LIMIT,
            "the commit at LSN %" PRIu64
            " of the log of %s is larger than %zu MiB: read it in parts with sdb_changes_next_part",
            c->part.part.lsn, c->db->path, SDB_CHANGES_WHOLE_MAX >> 20);
    TRY(status);
    c->at = NULL;
    pass_commit(c);
    *out_commit = committed(c, count, true, true);
    return SDB_OK;
}

typedef sdb_status (*look_fn)(sdb_changes *, struct wal *, sdb_committed *);

/* Gives back what only a large commit needed. */
static void release(sdb_changes *c)
{
    sdb__buffer_done(c->db->allocator, &c->whole);
    if (c->capacity > 2 * SDB_CHANGES_PART_MAX) {
        sdb__mem_free(c->db->allocator, c->changes);
        c->changes = NULL;
        c->capacity = 0;
    }
    if (!c->within && c->body.room.capacity > 4 * PART_BYTES) sdb__body_done(&c->body);
}

static sdb_status locate_segment(const struct wal_source *source, uint64_t lsn,
                                 struct wal_located *out)
{
    const sdb_changes *c = (const sdb_changes *)source;
    const sdb_status status = sdb__streams_locate(c->db, c->log.log_id, lsn, out);

    return status == SDB_NOTFOUND ? fail_removed(c, c->resume) : status;
}

static void close_log_stream(sdb_changes *c)
{
    sdb__wal_stream_close(c->stream);
    c->stream = NULL;
    c->at = NULL;
    c->within = false;
}

/* A guest asks the owner only when it has read all that it knows to be durable. */
static sdb_status look_as_guest(sdb_changes *c, look_fn look, sdb_committed *out)
{
    sdb_db *db = c->db;
    struct log_state now = {0};
    sdb_status status;

    if (!c->source.locate) {
        const bool was_within = c->within;

        close_log_stream(c);
        c->source = (struct wal_source){db->io, db->allocator, db->wal_folder, 0, locate_segment,
                                        sdb__io_cipher(db->file)};
        if (was_within)
            return FAIL(SDB_CONFLICT, "%s has a new owner: read this commit again", db->path);
    }
    status = look(c, NULL, out);
    if (status != SDB_END) return status;
    TRY(sdb__log_state(db, true, &now));
    if (now.log_id != c->log.log_id && !MUTANT(stream_stays_in_ended_log)) close_log_stream(c);
    c->log = now;
    c->source.durable = now.durable_lsn;
    return look(c, NULL, out);
}

/* Like `look`, but follows a history that has begun at the stream's position. */
static sdb_status look_across_skip(sdb_changes *c, struct wal *wal, look_fn look,
                                   sdb_committed *out)
{
    const sdb_status status = wal ? look(c, wal, out) : look_as_guest(c, look, out);
    uint64_t lsn = c->resume;

    if (status != SDB_NOTFOUND) return status;
    ASIDE(sdb__streams_skip(c->db, wal ? c->db->log_id : c->log.log_id, &lsn));
    if (lsn == c->resume) return status;
    close_log_stream(c);
    if (c->point.lsn == c->resume) c->point.lsn = lsn;
    c->resume = lsn;
    atomic_store(&c->place, lsn);
    if (c->lock) TRY(publish_place(c));
    return wal ? look(c, wal, out) : look_as_guest(c, look, out);
}

/* Looks until there is something, or the time is up. */
static sdb_status wait_for(sdb_changes *c, unsigned timeout_ms, look_fn look, sdb_committed *out)
{
    uint64_t begun = sdb__clock_now_ns();

    if (c->db->inherited) return sdb__db_alive(c->db);
    release(c);
    atomic_store(&c->place, c->resume);
    if (c->lock && c->resume - c->published >= PUBLISH_EVERY_BYTES) TRY(publish_place(c));
    for (;;) {
        const bool is_guest = db_is_guest(c->db);
        struct wal *wal = is_guest ? NULL : atomic_load(&c->db->wal);
        uint64_t durable = wal ? sdb__wal_durable(wal) : 0;
        uint64_t waited_ms;

        if (wal || is_guest) {
            sdb_status status = look_across_skip(c, wal, look, out);

            /* The next owner removes this log, and gives its own segments the same names. */
            if (status != SDB_OK && !is_guest && db_is_guest(c->db)) continue;
            /* Another thread may still be turning the handle into a guest. */
            if (status != SDB_OK && !is_guest && sdb__share_is_deposed(c->db)) status = SDB_END;
            if (status != SDB_END) return status;
        }
        TRY(sdb__db_alive(c->db));
        const sdb_status currency = sdb__io_check_current(c->db->io, false);

        if (currency != SDB_BUSY) TRY(currency); /* after a take-over, no commit can come */
        waited_ms = (sdb__clock_now_ns() - begun) / 1000000;
        if (waited_ms >= timeout_ms)
            return FAIL(SDB_TIMEOUT, "no commit became durable within %u ms", timeout_ms);
        if (wal && c->db->host && timeout_ms - waited_ms > OWNER_WAIT_MAX_MS)
            sdb__wal_stream_wait(wal, durable, OWNER_WAIT_MAX_MS);
        else if (wal)
            sdb__wal_stream_wait(wal, durable, timeout_ms - waited_ms);
        else
            sdb__clock_sleep_ns((waited_ms < NO_LOG_WAIT_MS ? 1 : NO_LOG_WAIT_MS) * SDB_MS_NS);
    }
}

sdb_status sdb_changes_next(sdb_changes *c, unsigned timeout_ms, sdb_committed *out_commit)
{
    if (!c || !out_commit) return FAIL(SDB_INVALID, "sdb_changes_next: an argument is NULL");
    return wait_for(c, timeout_ms, look_whole, out_commit);
}

sdb_status sdb_changes_next_part(sdb_changes *c, unsigned timeout_ms, sdb_committed *out_part)
{
    if (!c || !out_part) return FAIL(SDB_INVALID, "sdb_changes_next_part: an argument is NULL");
    return wait_for(c, timeout_ms, look_part, out_part);
}
