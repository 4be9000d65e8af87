/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_append.c
 *
 * Idea: first make sure of the disk space, then copy. `reserve_locked` walks the cuts that the body
 *   will be given and makes the segments they reach into; only then are records built, right in the
 *   buffer they are written from.
 * Invariants: I1 once the first record of a body is in the buffer, only a failed write can keep the
 *   others out: FULL and NOMEM come before, unless the log writes through.
 *   I2 `wal_cut` alone decides sizes, so reserving and
 *   copying agree; a packed record is shorter than was reserved, so what follows it begins no later
 *   and needs no further segment. I3 a record lies in one buffer and one segment. I4 `end` moves
 *   over a body at once, with its last record.
 * Costs: one copy and one digest of each byte under the mutex, at most a record's worth at a time;
 *   packing (wal_pack.h) happens without it, between two copies.
 *   A body larger than the buffers streams through them; one that does not come from memory, by
 *   way of a record's worth of it.
 * Not here: writing (wal_group.c), making segments (wal_segment.c).
 */
#include "wal/wal_internal.h"

#include <assert.h>
#include <string.h>
#include "engine/base/invariant.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/prefetch.h"
#include "engine/base/status.h"
#include "wal/wal_cipher.h"

enum {
    SMALL_RECORD_RUN = 16,
    ASKED_MOST = 512 /* bytes brought near; of longer records the processor sees it coming */
};

/* What of a body is still to be appended. */
struct remains {
    const struct wal_piece *piece;
    size_t offset; /* in *piece */
    uint64_t left; /* bytes */
    bool begun;
};

/*
 * Whether another segment is to be made: there is none behind the current one, or a single one
 * while the log goes through large segments, or its largest: it may fill one while one is made.
 */
static bool lacks_segment_locked(const struct wal *wal)
{
    const struct wal_segment *current = wal->current;

    if (wal->saves_space) return false;
    return current == wal->tail ||
           (current->next == wal->tail && (current->file_bytes >= WAL_SEGMENT_LARGE ||
                                           current->file_bytes == wal->segment_bytes));
}

/* Makes the segment behind the last one, or waits until somebody has. */
static sdb_status add_segment_locked(struct wal *wal, uint64_t coming)
{
    struct wal_segment *tail = wal->tail, *segment;
    sdb_status status;

    ASSERT_HELD(&wal->mutex);
    while (wal->making) pthread_cond_wait(&wal->changed, &wal->mutex);
    TRY(sdb__wal_group_alive_locked(wal));
    if (wal->tail != tail) return SDB_OK;
    wal->making = true;
    pthread_mutex_unlock(&wal->mutex);
    status = sdb__wal_segment_make(wal, tail->number + 1, wal_segment_end(tail), coming, &segment);
    if (status == SDB_NOTFOUND) sdb__wal_note_missing(wal);
    pthread_mutex_lock(&wal->mutex);
    wal->making = false;
    pthread_cond_broadcast(&wal->changed);
    if (status == SDB_OK) {
        assert(wal->tail == tail && !tail->next);
        tail->next = segment;
        wal->tail = segment;
        wal->stats.segments++;
        atomic_store_explicit(&wal->wants_segment, lacks_segment_locked(wal),
                              memory_order_relaxed);
    } else if (status != SDB_FULL && status != SDB_NOMEM && !sdb__wal_is_missing(wal)) {
        sdb__wal_group_die_locked(wal);
        status = sdb__wal_group_alive_locked(wal);
    }
    return status;
}

bool sdb__wal_wants_more(struct wal *wal)
{
    if (atomic_load_explicit(&wal->end, memory_order_relaxed) < wal->prepare_from) return false;
    return atomic_load_explicit(&wal->wants_segment, memory_order_relaxed) ||
           atomic_load_explicit(&wal->wants_window, memory_order_relaxed);
}

sdb_status sdb__wal_prepare(struct wal *wal)
{
    sdb_status status = SDB_OK;

    sdb__wal_map_prepare(wal); /* first: it is needed sooner, and had in less time */
    pthread_mutex_lock(&wal->mutex);
    if (lacks_segment_locked(wal) && !wal->making && !wal->dead)
        status = add_segment_locked(wal, 0);
    pthread_mutex_unlock(&wal->mutex);
    return status;
}

/* Makes the segments that a body of `left` bytes will reach into. */
static sdb_status reserve_locked(struct wal *wal, uint64_t left)
{
    struct wal_segment *segment = wal->current;
    uint64_t room = wal_segment_end(segment) - wal->position;

    while (left) {
        size_t payload = wal_cut(wal, room, left);

        if (payload) {
            room -= wal_stored_bytes(wal, payload);
            left -= payload;
            continue;
        }
        if (segment == wal->tail) TRY(add_segment_locked(wal, left));
        segment = segment->next;
        room = segment->file_bytes - WAL_SEGMENT_HEADER;
    }
    return SDB_OK;
}

/* Is there room in the active buffer for `need` bytes at `position`? Grows it when it may. */
static bool fits_locked(struct wal *wal, size_t need)
{
    struct wal_buffer *buffer = &wal->buffers[wal->active];

    if (buffer->run_count == WAL_RUNS) return false; /* rare: leave the last run to grow no more */
    while (buffer->capacity - buffer->used < need) {
        size_t capacity = buffer->capacity * 2;
        uint8_t *data;

        if (capacity > WAL_BUFFER_MOST) capacity = WAL_BUFFER_MOST;
        if (capacity == buffer->capacity || wal->saves_memory) return false;
        data = sdb__mem_resize(wal->allocator, buffer->data, capacity);
        if (!data) return false; /* goes on with what it has */
        buffer->data = data;
        buffer->capacity = capacity;
    }
    return true;
}

static sdb_status make_room_locked(struct wal *wal, size_t need)
{
    for (;;) {
        TRY(sdb__wal_group_alive_locked(wal));
        if (fits_locked(wal, need)) return SDB_OK;
        if (wal->leading)
            pthread_cond_wait(&wal->changed, &wal->mutex);
        else
            sdb__wal_group_lead_locked(wal, false);
    }
}

/*
 * Has the memory brought near that the record after the next one will take, if all are of one size:
 * nobody has touched it, and a lock that is let go of waits until what was stored has its line.
 */
static void ask_ahead(const uint8_t *end, size_t bytes)
{
    size_t size = bytes < ASKED_MOST ? bytes : ASKED_MOST;

    for (size_t i = 0; i <= size; i += 64) prefetch_to_write(end + bytes + i);
}

/*
 * Stores a sealed record, which stands in the buffer, through the map if that is possible. A large
 * one is written, and so is what comes behind it: the kernel need not fetch what is overwritten
 * whole.
 */
static bool store_locked(struct wal *wal, size_t offset, size_t bytes)
{
    const struct wal_buffer *buffer = &wal->buffers[wal->active];
    bool stores = wal->mapping && bytes <= WAL_STORE_MOST && !wal->saves_memory;
    uint8_t *place;
    bool storing;

    wal->unsynced_records++;
    /* A few small records between large ones do not repay zeroing and mapping ahead. */
    if (bytes > WAL_STORE_MOST) wal->storing_from = wal->stats.records + SMALL_RECORD_RUN;
    storing = stores && wal->stats.records >= wal->storing_from;
    if (atomic_load_explicit(&wal->storing, memory_order_relaxed) != storing)
        atomic_store_explicit(&wal->storing, storing, memory_order_relaxed);
    if (!stores) {
        if (wal->mapping && (offset + bytes) % WAL_PREFAULT < bytes) wal->wants_window = true;
        return false;
    }
    if (wal->written != wal->position && !MUTANT(map_overtakes_the_buffer)) return false;
    place = sdb__wal_map_locked(wal, offset, bytes);
    if (!place) return false;
    memcpy(place, buffer->data + buffer->used, bytes);
    ask_ahead(place + bytes, bytes);
    wal->current->fresh = true;
    wal->position += bytes;
    atomic_store_explicit(&wal->written, wal->position, memory_order_release);
    wal->stats.written_bytes += bytes;
    return true;
}

/*
 * Writes the sealed record that stands in the buffer. After SDB_FULL the log is usable: the next
 * record takes the same place, and earlier records of this body count as given up.
 */
static sdb_status write_through_locked(struct wal *wal, uint64_t offset, size_t bytes)
{
    static const uint8_t no_header[WAL_RECORD_HEADER];
    const struct wal_buffer *buffer = &wal->buffers[wal->active];
    struct wal_segment *segment = wal->current;
    struct io_op op = {.file = segment->file, .kind = IO_WRITE, .offset = offset, .size = bytes,
                       .memory = buffer->data + buffer->used};
    sdb_status status = sdb__io_run(wal->queue, &op, 1);

    /* If the missing end is all zeros, the record would be valid although it was refused. */
    if (status == SDB_FULL && op.done >= sizeof no_header &&
        sdb__io_write(wal->queue, segment->file, no_header, sizeof no_header, offset) != SDB_OK)
        status = SDB_IO;
    if (status == SDB_FULL) {
        segment->has_stale_tail = true;
        return status;
    }
    if (status != SDB_OK) {
        sdb__wal_group_die_locked(wal);
        return sdb__wal_group_alive_locked(wal);
    }
    segment->fresh = true;
    wal->position += bytes;
    atomic_store_explicit(&wal->written, wal->position, memory_order_release);
    wal->stats.batches++;
    wal->stats.written_bytes += bytes;
    return SDB_OK;
}

/* Encrypts the payload in the buffer. Only an end of segment may lack the room for a seal. */
static sdb_status encrypt_locked(struct wal *wal, size_t payload, size_t raw, unsigned *kind)
{
    const struct wal_buffer *buffer = &wal->buffers[wal->active];
    const struct cipher_label label =
        wal_label(wal->identity.log_id, wal->position, (enum wal_kind)*kind, raw);

    if (wal_segment_end(wal->current) - wal->position < wal_stored_bytes(wal, payload)) {
        assert(*kind == WAL_KIND_CLOSE);
        return SDB_OK;
    }
    *kind |= WAL_ENCRYPTED;
    if (cipher_seal(wal->identity.cipher, &label, buffer->data + buffer->used + WAL_RECORD_HEADER,
                    payload) == SDB_OK)
        return SDB_OK;
    sdb__wal_group_die_locked(wal);
    return sdb__wal_group_alive_locked(wal);
}

/* Seals the record whose payload stands in the buffer, and moves the position behind it. */
static sdb_status put_locked(struct wal *wal, size_t payload, size_t raw, unsigned kind)
{
    struct wal_buffer *buffer = &wal->buffers[wal->active];
    struct wal_segment *segment = wal->current;
    uint64_t offset = WAL_SEGMENT_HEADER + (wal->position - segment->first_lsn);
    uint64_t back = wal->position - wal->durable;
    struct wal_run *run = buffer->run_count ? &buffer->runs[buffer->run_count - 1] : NULL;
    size_t bytes;

    if (wal->identity.cipher) TRY(encrypt_locked(wal, payload, raw, &kind));
    bytes = sdb__wal_format_seal(buffer->data + buffer->used, payload, raw, kind,
                                 back < WAL_DURABLE_UNKNOWN ? (uint32_t)back : WAL_DURABLE_UNKNOWN,
                                 wal->identity.log_id, wal->position);
    ASSERT_HELD(&wal->mutex);
    assert(!wal->dead && segment->file);
    assert(wal->durable <= wal->written && wal->written <= wal->position);
    assert(buffer->used + bytes <= buffer->capacity);
    assert(offset + bytes <= segment->file_bytes);
    wal->stats.records++;
    wal->stats.body_bytes += raw ? raw : payload;
    if (wal->writes_through) return write_through_locked(wal, offset, bytes);
    if (store_locked(wal, (size_t)offset, bytes)) return SDB_OK;
    if (!run || run->segment != segment) {
        assert(buffer->run_count < WAL_RUNS);
        run = &buffer->runs[buffer->run_count++];
        *run = (struct wal_run){.segment = segment, .offset = offset, .from = buffer->used};
    }
    assert(run->offset + run->size == offset);
    run->size += bytes;
    buffer->used += bytes;
    wal->position += bytes;
    return SDB_OK;
}

static void copy_payload(uint8_t *to, struct remains *r, size_t size)
{
    r->left -= size;
    while (size) {
        size_t here = r->piece->size - r->offset;

        if (here == 0) {
            r->piece++;
            r->offset = 0;
            continue;
        }
        if (here > size) here = size;
        memcpy(to, (const uint8_t *)r->piece->data + r->offset, here);
        to += here;
        r->offset += here;
        size -= here;
    }
}

static sdb_status close_segment_locked(struct wal *wal)
{
    if (wal_segment_end(wal->current) - wal->position < WAL_RECORD_HEADER) return SDB_OK;
    TRY(make_room_locked(wal, wal_stored_bytes(wal, 0)));
    return put_locked(wal, 0, 0, WAL_KIND_CLOSE);
}

/* Leaves the current segment for the next, which is there: it was reserved. */
static sdb_status next_segment_locked(struct wal *wal)
{
    struct wal_segment *next = wal->current->next;

    assert(next);
    assert(next->file && next->number == wal->current->number + 1);
    assert(next->first_lsn == wal_segment_end(wal->current));
    TRY(close_segment_locked(wal));
    wal->current = next;
    wal->position = next->first_lsn;
    if (wal->writes_through)
        atomic_store_explicit(&wal->written, wal->position, memory_order_release);
    atomic_store_explicit(&wal->wants_segment, lacks_segment_locked(wal), memory_order_relaxed);
    return SDB_OK;
}

/* The payload of the body's next record; leaves the segment if nothing more goes into it. */
static sdb_status next_cut_locked(struct wal *wal, uint64_t left, size_t *out_payload)
{
    *out_payload = wal_cut(wal, wal_segment_end(wal->current) - wal->position, left);
    if (*out_payload) return SDB_OK;
    TRY(next_segment_locked(wal));
    *out_payload = wal_cut(wal, wal_segment_end(wal->current) - wal->position, left);
    return SDB_OK;
}

/* Where the payload of the record that comes next stands. */
static uint8_t *payload_place(const struct wal *wal)
{
    const struct wal_buffer *buffer = &wal->buffers[wal->active];

    return buffer->data + buffer->used + WAL_RECORD_HEADER;
}

/* The same as append_plain_locked, packed if that is worth it. Lets go of the mutex meanwhile. */
static sdb_status append_packed_locked(struct wal *wal, struct remains *r, size_t raw,
                                       enum wal_kind kind)
{
    const uint8_t *payload = wal->packer.raw;
    size_t size;

    /* position and current are this thread's: the cut remains as it is */
    pthread_mutex_unlock(&wal->mutex);
    copy_payload(wal->packer.raw, r, raw);
    size = sdb__wal_pack(&wal->packer, raw);
    pthread_mutex_lock(&wal->mutex);
    if (size)
        payload = wal->packer.packed;
    else
        size = raw;
    TRY(make_room_locked(wal, wal_stored_bytes(wal, size)));
    memcpy(payload_place(wal), payload, size);
    return put_locked(wal, size, size < raw ? raw : 0, kind);
}

static sdb_status append_plain_locked(struct wal *wal, struct remains *r, size_t payload,
                                      enum wal_kind kind)
{
    TRY(make_room_locked(wal, wal_stored_bytes(wal, payload)));
    copy_payload(payload_place(wal), r, payload);
    return put_locked(wal, payload, 0, kind);
}

/* Appends the next record of a body. */
static sdb_status append_record_locked(struct wal *wal, struct remains *r)
{
    enum wal_kind kind;
    size_t payload;
    bool last;

    TRY(next_cut_locked(wal, r->left, &payload));
    last = payload == r->left;
    kind = r->begun ? (last ? WAL_KIND_LAST : WAL_KIND_MIDDLE)
                    : (last ? WAL_KIND_WHOLE : WAL_KIND_FIRST);
    if (wal->packing && payload >= WAL_PACK_LEAST)
        TRY(append_packed_locked(wal, r, payload, kind));
    else
        TRY(append_plain_locked(wal, r, payload, kind));
    r->begun = true;
    if (last) atomic_store_explicit(&wal->end, wal->position, memory_order_release);
    return SDB_OK;
}

sdb_status sdb__wal_append(struct wal *wal, const struct wal_piece *pieces, size_t count,
                           uint64_t *out_end)
{
    struct remains r = {.piece = pieces};
    sdb_status status;

    for (size_t i = 0; i < count; i++) {
        if (__builtin_add_overflow(r.left, pieces[i].size, &r.left))
            return FAIL(SDB_LIMIT, "a log record's payload is larger than 2^64 bytes");
    }
    if (r.left == 0) return FAIL(SDB_INVALID, "a log record's payload must not be empty");
    pthread_mutex_lock(&wal->mutex);
    status = reserve_locked(wal, r.left);
    while (status == SDB_OK && r.left) status = append_record_locked(wal, &r);
    if (status == SDB_OK) *out_end = wal->end;
    pthread_mutex_unlock(&wal->mutex);
    return status;
}

sdb_status sdb__wal_append_from(struct wal *wal, uint64_t size, wal_give_fn give, void *context,
                                uint64_t *out_end)
{
    struct wal_piece piece = {sdb__mem_alloc(wal->allocator, WAL_RECORD_MAX), 0};
    struct remains r = {.left = size};
    sdb_status status;

    if (!piece.data) return SDB_NOMEM;
    pthread_mutex_lock(&wal->mutex);
    status = reserve_locked(wal, size);
    while (status == SDB_OK && r.left) {
        status = next_cut_locked(wal, r.left, &piece.size);
        if (status != SDB_OK) break;
        /* position and current are this thread's: the cut will be the same */
        pthread_mutex_unlock(&wal->mutex);
        status = give(context, (uint8_t *)(uintptr_t)piece.data, piece.size);
        pthread_mutex_lock(&wal->mutex);
        r.piece = &piece;
        r.offset = 0;
        if (status == SDB_OK) status = append_record_locked(wal, &r);
    }
    if (status == SDB_OK) *out_end = wal->end;
    pthread_mutex_unlock(&wal->mutex);
    sdb__mem_free(wal->allocator, (uint8_t *)(uintptr_t)piece.data);
    return status;
}
