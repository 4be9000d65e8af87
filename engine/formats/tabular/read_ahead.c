/* SPDX-License-Identifier: Apache-2.0 */
/*
 * read_ahead.c: a ring of batches between a parsing thread and the caller.
 *
 * The caller fills the first batch itself, so a small file or a LIMIT starts no thread. If none can
 * be started, the caller fills them all. Each batch carries the notices, the position and the error
 * that arose while it was filled, and the caller reports them in that order.
 */
#include "engine/formats/tabular/read_ahead.h"

#include <stdatomic.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/thread.h"

enum { SLOTS = 8, BATCH_VALUES = 16384, BATCH_TEXT_BYTES = 256 << 10, WAIT_MS = 100 };
enum { NO_COLUMN = UINT16_MAX };

struct slot {
    struct row_batch batch;
    char *text;            /* BATCH_TEXT_BYTES for short values */
    size_t text_size;
    struct arena overflow; /* for the rest of the last row */
    struct buffer notices; /* each is its kind, its text and a NUL */
    sdb_status status;     /* what follows the rows */
    int error;
    char message[NOTICE_BYTES];
};

struct read_ahead {
    sdb_reader *reader;
    sdb_import_options options; /* the reader's own, with the caller's callbacks */
    bool wants_vectors;
    unsigned width;
    struct slot slots[SLOTS];
    struct slot *filling;
    _Atomic uint64_t position, size;
    _Atomic bool should_stop;
    bool has_thread, has_tried;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    /* Counts of batches, under the mutex. The caller holds number `released` if it has one. */
    uint64_t filled, released;
    size_t large_bytes; /* in the overflow of batches that are not released */
    bool is_holding;
    uint16_t copied[]; /* the needed columns, and then NO_COLUMN */
};

/* ---- filling ------------------------------------------------------------------------------ */

static void defer_notice(void *context, sdb_import_notice kind, const char *text)
{
    struct read_ahead *a = context;
    struct buffer *notices = &a->filling->notices;
    const size_t size = strlen(text) + 1;

    if (sdb__buffer_reserve(a->options.allocator, notices, notices->size + 1 + size) != SDB_OK) {
        a->filling->status = SDB_NOMEM;
        return;
    }
    notices->data[notices->size] = (uint8_t)kind;
    memcpy(notices->data + notices->size + 1, text, size);
    notices->size += 1 + size;
}

static int defer_progress(void *context, uint64_t done, uint64_t total)
{
    struct read_ahead *a = context;

    if (!a->has_thread)
        return a->options.progress && a->options.progress(a->options.context, done, total);
    atomic_store_explicit(&a->position, done, memory_order_relaxed);
    atomic_store_explicit(&a->size, total, memory_order_relaxed);
    return atomic_load_explicit(&a->should_stop, memory_order_relaxed);
}

static sdb_status prepare_slot(const struct read_ahead *a, struct slot *slot)
{
    const sdb_allocator *allocator = a->options.allocator;
    const unsigned rows = BATCH_VALUES / (a->width + 1);
    struct row_batch *batch = &slot->batch;
    size_t cells;

    batch->count = 0;
    slot->text_size = slot->notices.size = 0;
    slot->overflow.allocator = allocator;
    if (slot->text) return SDB_OK;
    /* An odd capacity keeps the columns out of each other's cache sets. */
    batch->capacity = (rows < VECTOR_ROWS ? rows : VECTOR_ROWS - 8) | 5;
    cells = (size_t)batch->capacity * (a->width + 1);
    batch->values = sdb__mem_alloc(allocator, cells * sizeof *batch->values);
    batch->lines = sdb__mem_alloc(allocator, batch->capacity * sizeof *batch->lines);
    if (a->wants_vectors) {
        batch->vectors = sdb__mem_alloc(allocator, (a->width + 1) * sizeof *batch->vectors);
        batch->nulls = sdb__mem_alloc(allocator, cells);
    }
    if (batch->values && batch->lines && (!a->wants_vectors || (batch->vectors && batch->nulls)))
        slot->text = sdb__mem_alloc(allocator, BATCH_TEXT_BYTES);
    return slot->text ? SDB_OK : SDB_NOMEM;
}

static sdb_status add_row(const struct read_ahead *a, struct slot *slot)
{
    struct row_batch *batch = &slot->batch;
    const struct value *const values = a->reader->values;
    struct value *const row = batch->values + batch->count;
    const size_t capacity = batch->capacity;

    for (const uint16_t *column = a->copied; *column != NO_COLUMN; column++) {
        const struct value *from = &values[*column];
        struct value *to = row + *column * capacity;

        *to = *from;
        if (!value_is_bytes(from)) continue;
        if (from->size > BATCH_TEXT_BYTES - slot->text_size) {
            TRY(sdb__value_keep(&slot->overflow, to));
            continue;
        }
        to->data = memcpy(slot->text + slot->text_size, from->data, from->size);
        slot->text_size += from->size;
    }
    batch->lines[batch->count++] = reader_position(a->reader);
    return SDB_OK;
}

static void fill(struct read_ahead *a, struct slot *slot)
{
    sdb_status status = prepare_slot(a, slot);

    a->filling = slot;
    slot->status = SDB_OK;
    while (status == SDB_OK && slot->batch.count < slot->batch.capacity && !slot->overflow.head) {
        status = sdb__reader_step(a->reader);
        if (status == SDB_OK) status = add_row(a, slot);
    }
    /* The last row may have changed the formats, which then do not describe these values. */
    if (a->reader->must_restart || a->reader->phase == PHASE_FAILED) slot->batch.count = 0;
    if (a->wants_vectors && slot->batch.count)
        sdb__batch_to_vectors(a->reader, a->width, &slot->batch);
    if (slot->status == SDB_OK) slot->status = status;
    if (slot->status >= SDB_OK) return;
    slot->error = sdb_errno();
    (void)snprintf(slot->message, sizeof slot->message, "%s",
                   slot->status == SDB_NOMEM ? sdb_status_text(SDB_NOMEM) : sdb_errmsg());
}

/* Large rows are not read ahead, so that only two of them are in memory at a time. */
static bool is_full(const struct read_ahead *a)
{
    return a->filled - a->released == SLOTS || a->large_bytes > (size_t)SLOTS * BATCH_TEXT_BYTES;
}

static void *run(void *context)
{
    struct read_ahead *a = context;
    sdb_status status = SDB_OK;

    sdb__thread_introduce("sdb-import", false);
    (void)pthread_mutex_lock(&a->mutex);
    while (status == SDB_OK && !a->should_stop) {
        struct slot *slot = &a->slots[a->filled % SLOTS];

        if (is_full(a)) {
            (void)pthread_cond_wait(&a->changed, &a->mutex);
            continue;
        }
        (void)pthread_mutex_unlock(&a->mutex);
        fill(a, slot);
        status = slot->status;
        (void)pthread_mutex_lock(&a->mutex);
        a->filled++;
        a->large_bytes += slot->overflow.used_bytes;
        (void)pthread_cond_broadcast(&a->changed);
    }
    (void)pthread_mutex_unlock(&a->mutex);
    return NULL;
}

/* ---- the caller's side -------------------------------------------------------------------- */

sdb_status sdb__read_ahead_open(sdb_reader *reader, const bool *needed, bool wants_vectors,
                                struct read_ahead **out)
{
    sdb_import_options *options = &reader->input.options;
    struct read_ahead *a = sdb__mem_zalloc(
        options->allocator, 1, sizeof *a + (reader->shown_count + 1) * sizeof *a->copied);
    unsigned count = 0;

    if (!a) return SDB_NOMEM;
    if (!sdb__cond_init(&a->changed)) {
        sdb__mem_free(options->allocator, a);
        return SDB_NOMEM;
    }
    (void)pthread_mutex_init(&a->mutex, NULL);
    a->reader = reader;
    a->options = *options;
    a->wants_vectors = wants_vectors;
    a->has_tried = reader->stop_offset != 0;
    sdb__reader_select(reader, needed);
    a->width = reader->shown_count;
    for (unsigned i = 0; i < a->width; i++)
        if (!needed || needed[i]) a->copied[count++] = (uint16_t)i;
    a->copied[count] = NO_COLUMN;
    options->notice = options->notice ? defer_notice : NULL;
    options->progress = defer_progress;
    options->context = a;
    *out = a;
    return SDB_OK;
}

static void deliver_notices(const struct read_ahead *a, struct slot *slot)
{
    for (size_t at = 0; at < slot->notices.size;) {
        const char *text = (const char *)slot->notices.data + at + 1;

        a->options.notice(a->options.context, (sdb_import_notice)slot->notices.data[at], text);
        at += strlen(text) + 2;
    }
    slot->notices.size = 0;
}

void sdb__read_ahead_close(struct read_ahead *ahead)
{
    const sdb_allocator *allocator;

    if (!ahead) return;
    allocator = ahead->options.allocator;
    if (ahead->has_thread) {
        (void)pthread_mutex_lock(&ahead->mutex);
        ahead->should_stop = true;
        (void)pthread_cond_broadcast(&ahead->changed);
        (void)pthread_mutex_unlock(&ahead->mutex);
        (void)pthread_join(ahead->thread, NULL);
    }
    for (struct slot *slot = ahead->slots; slot < ahead->slots + SLOTS; slot++) {
        if (slot->batch.values) sdb__mem_free(allocator, slot->batch.values);
        if (slot->batch.lines) sdb__mem_free(allocator, slot->batch.lines);
        if (slot->batch.vectors) sdb__mem_free(allocator, slot->batch.vectors);
        if (slot->batch.nulls) sdb__mem_free(allocator, slot->batch.nulls);
        if (slot->text) sdb__mem_free(allocator, slot->text);
        sdb__arena_done(&slot->overflow);
        sdb__buffer_done(allocator, &slot->notices);
    }
    ahead->reader->input.options = ahead->options;
    sdb__reader_select(ahead->reader, NULL);
    (void)pthread_cond_destroy(&ahead->changed);
    (void)pthread_mutex_destroy(&ahead->mutex);
    sdb__mem_free(allocator, ahead);
}

static void release(struct read_ahead *a, struct slot *slot)
{
    const size_t large_bytes = slot->overflow.used_bytes;

    sdb__arena_done(&slot->overflow);
    slot->overflow = (struct arena){0};
    (void)pthread_mutex_lock(&a->mutex);
    a->released++;
    if (a->has_thread && a->released > 1) a->large_bytes -= large_bytes;
    /* Waking the thread for several batches at a time saves context switches. */
    if (a->filled - a->released <= SLOTS / 2) (void)pthread_cond_broadcast(&a->changed);
    (void)pthread_mutex_unlock(&a->mutex);
    a->is_holding = false;
    if (a->has_tried) return;
    a->has_tried = a->has_thread = true;
    if (!sdb__thread_start(&a->thread, run, a)) a->has_thread = false;
}

/* Reports progress at least every WAIT_MS, so that a wait for a pipe can be cancelled. */
static sdb_status wait_for_batch(struct read_ahead *a)
{
    const sdb_import_options *o = &a->options;

    for (bool is_ready = false; !is_ready;) {
        (void)pthread_mutex_lock(&a->mutex);
        if (a->filled == a->released)
            (void)sdb__cond_wait_until(&a->changed, &a->mutex,
                                       sdb__clock_now_ns() + UINT64_C(1000000) * WAIT_MS);
        is_ready = a->filled > a->released;
        (void)pthread_mutex_unlock(&a->mutex);
        if (o->progress && o->progress(o->context, a->position, a->size))
            return IMPORT_FAIL(o, SDB_CANCELLED, "reading was cancelled");
    }
    return SDB_OK;
}

sdb_status sdb__read_ahead_next(struct read_ahead *ahead, const struct row_batch **out_batch)
{
    struct slot *slot = &ahead->slots[ahead->has_thread ? ahead->released % SLOTS : 0];

    if (!ahead->is_holding || slot->status == SDB_OK) {
        if (ahead->is_holding) release(ahead, slot);
        slot = &ahead->slots[ahead->has_thread ? ahead->released % SLOTS : 0];
        if (ahead->has_thread) {
            TRY(wait_for_batch(ahead));
        } else {
            fill(ahead, slot);
            ahead->filled++;
        }
        ahead->is_holding = true;
        deliver_notices(ahead, slot);
        *out_batch = &slot->batch;
        if (slot->batch.count) return SDB_OK;
    }
    if (slot->status == SDB_END) return SDB_END;
    return sdb__status_system(slot->error, FAIL(slot->status, "%s", slot->message));
}
