/* SPDX-License-Identifier: Apache-2.0 */
/* held_reads.c: answers a read from a held copy or the system's cache, or else records a miss. */
#include "engine/pager/held_reads.h"

#include <assert.h>
#include <limits.h>
#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/cached_read.h"
#include "engine/io/cipher.h"
#include "engine/pager/fetch.h"
#include "engine/pager/optimistic.h"
#include "engine/pager/pool.h"

enum {
    UNUSED_COPY_NS = 1000000000,
    /* A first attempt is refused a larger value, so that its caller can move to a worker. */
    FIRST_ATTEMPT_BYTES = 4 * 1024 * 1024,
    /* A fetch also fails if its place was reused meanwhile, so one failure proves no damage. */
    CONFIRMED_FAILURES = 3,
    DRY_RUN_FETCHES = 4 /* before a dry run; a point read needs fewer */
};

struct held_read {
    struct stored_ref ref;
    struct held_read *next, *previous; /* in a plan only `next`; when held, by last use */
    uint8_t *data; /* NULL after a failure, and for a ref without a place */
    sdb_status status;
    char *message;
    unsigned failures;
    bool is_used; /* by the running attempt */
    uint64_t used_ns;
    /* In the first of a plan: */
    struct dry_run dry_run;
    uint64_t planned_bytes; /* with those that are held */
};

static sdb_slice key_of_ref(const struct stored_ref *ref)
{
    return (sdb_slice){ref, sizeof *ref};
}

static void link_newest(struct held_reads *held, struct held_read *copy)
{
    copy->next = NULL;
    copy->previous = held->newest;
    *(held->newest ? &held->newest->next : &held->oldest) = copy;
    held->newest = copy;
}

static void unlink_copy(struct held_reads *held, const struct held_read *copy)
{
    *(copy == held->oldest ? &held->oldest : &copy->previous->next) = copy->next;
    *(copy == held->newest ? &held->newest : &copy->next->previous) = copy->previous;
}

/* ---- in an attempt ------------------------------------------------------------------------ */

static const struct held_read *use_copy(const struct no_wait *no_wait, const struct stored_ref *ref)
{
    struct held_read *copy;

    if (!no_wait->held || !no_wait->held->copies || MUTANT(held_copy_ignored)) return NULL;
    copy = sdb_table_get(no_wait->held->copies, key_of_ref(ref));
    if (!copy) return NULL;
    copy->is_used = true;
    unlink_copy(no_wait->held, copy);
    link_newest(no_wait->held, copy);
    return copy;
}

static sdb_status record_miss(struct no_wait *no_wait, const struct stored_ref *ref)
{
    const struct held_reads *held = no_wait->held;
    const struct held_read *copy = use_copy(no_wait, ref);

    if (copy && copy->failures >= CONFIRMED_FAILURES)
        return FAIL(copy->status, "%s", copy->message ? copy->message : "out of memory");
    if (held && (held->bytes >> 20 >= HELD_MAX_MIB || held->fetches >= HELD_MAX_FETCHES))
        return FAIL(SDB_BUSY, "the request needs more than %d reads or %d MiB from the disk: "
                    "split it", HELD_MAX_FETCHES, HELD_MAX_MIB);
    for (unsigned i = 0; i < no_wait->miss_count; i++)
        if (memcmp(&no_wait->misses[i], ref, sizeof *ref) == 0) return sdb__no_wait_refuse(no_wait);
    if (no_wait->miss_count < NO_WAIT_MISSES) no_wait->misses[no_wait->miss_count++] = *ref;
    return sdb__no_wait_refuse(no_wait);
}

static sdb_status read_page_now(struct no_wait *no_wait, const struct fetch *fetch)
{
    const struct stored_ref ref = {fetch->id, fetch->entry.place, fetch->entry.checksum,
                                   sdb__pager_page_size(no_wait->pager)};
    const struct held_read *copy = use_copy(no_wait, &ref);
    const struct io_op *op = &fetch->op;

    if (copy && copy->data) {
        memcpy(op->memory, copy->data, (size_t)ref.size);
        return SDB_OK;
    }
    return sdb__io_read_cached(op->file, op->memory, op->size, op->offset)
               ? sdb__fetch_verify(no_wait->pager, fetch) : record_miss(no_wait, &ref);
}

static sdb_status transfer_cached(const struct sealed_run *run, enum io_kind kind, uint64_t offset,
                                  void *memory, size_t size)
{
    const struct pager *pager = run->context;

    assert(kind == IO_READ);
    (void)kind;
    return sdb__io_read_cached(pager->options.file, memory, size, offset) ? SDB_OK : SDB_BUSY;
}

static sdb_status read_extent_now(struct no_wait *no_wait, const struct extent *extent,
                                  uint64_t offset, void *memory, size_t size)
{
    const struct stored_ref ref = {0, extent->place, extent->checksum, extent->size};
    const struct held_read *copy = use_copy(no_wait, &ref);
    struct io_file *file = no_wait->pager->options.file;
    struct cipher *cipher = sdb__io_cipher(file);
    const struct sealed_run run = {transfer_cached, no_wait->pager, file, place_offset(ref.place),
                                   place_bytes(ref.place), ref.checksum};
    sdb_status status = SDB_BUSY;

    assert(offset + size <= extent->size);
    if (copy && copy->data) {
        memcpy(memory, copy->data + offset, size);
        return SDB_OK;
    }
    if (size <= FIRST_ATTEMPT_BYTES || (no_wait->held && no_wait->held->fetches))
        status = cipher ? cipher->read_run(cipher, &run, offset, memory, size)
                        : transfer_cached(&run, IO_READ, run.offset + offset, memory, size);
    return status == SDB_BUSY ? record_miss(no_wait, &ref) : status;
}

static sdb_status defer_page(struct no_wait *no_wait, uint64_t id)
{
    return record_miss(no_wait, &(struct stored_ref){.page = id});
}

const struct no_wait_reader sdb__held_reader = {read_page_now, read_extent_now, defer_page};

/* ---- dry runs ----------------------------------------------------------------------------- */

/* Returns false if the last read has missed nothing, or cannot be tried again. */
static bool fetch_at_once(struct no_wait *no_wait)
{
    struct held_reads *held = no_wait->held;
    struct held_read *list;

    if (!no_wait->miss_count) {
        held->fetches = 1; /* their limit applies to each read, as they cost no further attempt */
        return false;
    }
    list = sdb__held_plan(held->allocator, no_wait);
    no_wait->miss_count = 0;
    if (!list) return false;
    no_wait->has_refused = false;
    (void)sdb__no_wait_set(NULL);
    sdb__held_fetch(held->allocator, no_wait->pager, list);
    (void)sdb__no_wait_set(no_wait);
    sdb__held_add(held, list, 0);
    return true;
}

static sdb_status wait_for_page(struct no_wait *no_wait, const struct fetch *fetch)
{
    sdb_status status;

    do status = read_page_now(no_wait, fetch);
    while (fetch_at_once(no_wait));
    return status;
}

static sdb_status wait_for_extent(struct no_wait *no_wait, const struct extent *extent,
                                  uint64_t offset, void *memory, size_t size)
{
    sdb_status status;

    do status = read_extent_now(no_wait, extent, offset, memory, size);
    while (fetch_at_once(no_wait));
    return status;
}

/* The caller goes on waiting. It may need a frame, and would not write a dirty page to get one. */
static sdb_status vacate_frame(struct no_wait *no_wait, uint64_t id)
{
    sdb_status status;
    uint32_t frame;
    bool is_taken;

    (void)sdb__no_wait_set(NULL);
    status = sdb__pool_try_frame(no_wait->pager, id, &is_taken, &frame);
    if (is_taken) sdb__pool_frame_return(no_wait->pager, frame);
    (void)sdb__no_wait_set(no_wait);
    return status;
}

static const struct no_wait_reader dry_reader = {wait_for_page, wait_for_extent, vacate_frame};

/* Inserts what it has read into the plan, after the first entry. */
void sdb__held_run_dry(const sdb_allocator *allocator, struct pager *pager, struct held_read *plan)
{
    struct held_reads held = {allocator, .bytes = plan->planned_bytes};
    struct no_wait no_wait = {pager, &dry_reader, &held, .leaves_left = UINT_MAX};
    struct no_wait *around;

    if (!plan->dry_run.run) return;
    around = sdb__no_wait_set(&no_wait);
    plan->dry_run.run(plan->dry_run.context);
    (void)sdb__no_wait_set(around);
    sdb_table_free(held.copies);
    if (!held.newest) return;
    held.newest->next = plan->next;
    plan->next = held.oldest;
}

static void release_dry_run(struct dry_run *dry_run)
{
    if (dry_run->release) dry_run->release(dry_run->context);
    *dry_run = (struct dry_run){0};
}

const struct no_wait *sdb__no_wait_current(void)
{
    struct no_wait *no_wait = sdb__no_wait_set(NULL);

    (void)sdb__no_wait_set(no_wait);
    return no_wait;
}

bool sdb__dry_run_is_due(void)
{
    const struct no_wait *no_wait = sdb__no_wait_current();

    return no_wait && no_wait->miss_count && no_wait->held && !MUTANT(dry_run_never_due) &&
           no_wait->held->fetches >= no_wait->held->dry_run_delay + DRY_RUN_FETCHES;
}

void sdb__dry_run_offer(struct dry_run dry_run)
{
    struct held_reads *held = sdb__no_wait_current()->held;

    assert(sdb__dry_run_is_due());
    release_dry_run(&held->offer);
    held->offer = dry_run;
    held->is_offer_new = true;
}

bool sdb__in_dry_run(void)
{
    const struct no_wait *no_wait = sdb__no_wait_current();

    return no_wait && no_wait->reader == &dry_reader;
}

/* ---- between attempts --------------------------------------------------------------------- */

static void free_copy(const sdb_allocator *allocator, struct held_read *copy)
{
    release_dry_run(&copy->dry_run);
    sdb__mem_free(allocator, copy->data);
    sdb__mem_free(allocator, copy->message);
    sdb__mem_free(allocator, copy);
}

void sdb__held_free_list(const sdb_allocator *allocator, struct held_read *list)
{
    for (struct held_read *next; list; list = next) {
        next = list->next;
        free_copy(allocator, list);
    }
}

struct held_read *sdb__held_plan(const sdb_allocator *allocator, const struct no_wait *no_wait)
{
    struct held_read *list = NULL, **end = &list;
    uint64_t bytes = no_wait->held ? no_wait->held->bytes : 0;

    assert(no_wait->miss_count);
    for (unsigned i = 0; i < no_wait->miss_count && bytes >> 20 < HELD_MAX_MIB; i++) {
        *end = sdb__mem_zalloc(allocator, 1, sizeof **end);
        if (!*end) break; /* the next attempt misses the rest again */
        (*end)->ref = no_wait->misses[i];
        bytes += (*end)->ref.size;
        end = &(*end)->next;
    }
    if (list && no_wait->held && no_wait->held->offer.run) {
        list->dry_run = no_wait->held->offer;
        list->planned_bytes = bytes;
        no_wait->held->offer = (struct dry_run){0};
        no_wait->held->dry_run_delay = 2 * no_wait->held->fetches;
    }
    return list;
}

static sdb_status fetch_copy(const sdb_allocator *allocator, struct pager *pager,
                             struct held_read *copy)
{
    const struct stored_ref *ref = &copy->ref;
    const struct extent extent = {ref->place, ref->checksum, ref->size, false};
    struct fetch fetch = {.id = ref->page, .entry = {ref->place, ref->checksum}};

    if (!ref->place) return ref->page ? sdb__optimistic_fetch(pager, ref->page) : SDB_OK;
    copy->data = sdb__mem_alloc(allocator, (size_t)ref->size);
    if (!copy->data) return SDB_NOMEM;
    return ref->page ? sdb__fetch_read(pager, &fetch, copy->data)
                     : sdb__pager_extent_read(pager, &extent, copy->data);
}

void sdb__held_read_list(const sdb_allocator *allocator, struct pager *pager,
                         struct held_read *list)
{
    for (struct held_read *copy = list; copy; copy = copy->next) {
        copy->status = fetch_copy(allocator, pager, copy);
        if (copy->status == SDB_OK) continue;
        copy->failures = 1;
        if (copy->status != SDB_NOMEM) copy->message = sdb__mem_strdup(allocator, sdb_errmsg());
        sdb__mem_free(allocator, copy->data);
        copy->data = NULL;
    }
}

void sdb__held_fetch(const sdb_allocator *allocator, struct pager *pager, struct held_read *list)
{
    sdb__held_read_list(allocator, pager, list);
    if (list) sdb__held_run_dry(allocator, pager, list);
}

static void release_copy(struct held_reads *held, struct held_read *copy)
{
    unlink_copy(held, copy);
    if (copy->data) held->bytes -= copy->ref.size;
    free_copy(held->allocator, copy);
}

static sdb_status hold_copy(struct held_reads *held, struct held_read *copy)
{
    void *old = NULL;

    if (!held->copies) TRY(sdb_table_new(held->allocator, &held->copies));
    TRY(sdb_table_put(held->copies, key_of_ref(&copy->ref), copy, &old));
    link_newest(held, copy);
    if (copy->data) held->bytes += copy->ref.size;
    if (old && copy->failures) copy->failures += ((const struct held_read *)old)->failures;
    if (old) release_copy(held, old);
    return SDB_OK;
}

static size_t count_copies(const struct held_reads *held)
{
    return held->copies ? sdb_table_count(held->copies) : 0;
}

/* A plan doubles the wait for the next dry run. That is undone if it has read mostly new data. */
void sdb__held_add(struct held_reads *held, struct held_read *list, uint64_t now_ns)
{
    const bool has_run_dry = list && list->dry_run.run;
    const size_t before = count_copies(held);
    size_t count = 0;

    held->fetches++;
    if (has_run_dry) release_dry_run(&list->dry_run);
    for (struct held_read *next; list; list = next, count++) {
        next = list->next;
        list->is_used = false;
        list->used_ns = now_ns;
        if (hold_copy(held, list) != SDB_OK) free_copy(held->allocator, list); /* missed again */
    }
    if (has_run_dry && count_copies(held) - before > count / 2 + DRY_RUN_FETCHES)
        held->dry_run_delay = held->fetches;
}

static void drop_copy(struct held_reads *held, struct held_read *copy)
{
    (void)sdb_table_del(held->copies, key_of_ref(&copy->ref));
    release_copy(held, copy);
}

/*
 * A complete attempt keeps the recent copies that it has not used: its caller may make several.
 * This visits only the copies that were used, which are the newest, and those that expire.
 */
void sdb__held_trim(struct held_reads *held, bool is_complete, uint64_t now_ns)
{
    if (is_complete) held->fetches = held->dry_run_delay = 0;
    if (is_complete) held->guest = (struct guest_waits){0};
    if (is_complete || !held->is_offer_new) release_dry_run(&held->offer);
    held->is_offer_new = false;
    for (struct held_read *copy = held->newest, *older; copy && copy->is_used; copy = older) {
        older = copy->previous;
        copy->is_used = false;
        copy->used_ns = now_ns;
        if (is_complete) drop_copy(held, copy);
    }
    while (held->oldest && held->oldest->used_ns + UNUSED_COPY_NS < now_ns)
        drop_copy(held, held->oldest);
    if (held->oldest) return;
    assert(!held->bytes);
    sdb_table_free(held->copies);
    held->copies = NULL;
}

void sdb__held_done(struct held_reads *held)
{
    sdb__held_trim(held, true, UINT64_MAX);
    assert(!held->copies);
}
