/* SPDX-License-Identifier: Apache-2.0 */
/* held_reads.c: answers a read from a held copy or the system's cache, or else records a miss. */
#include "engine/pager/held_reads.h"

#include <assert.h>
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
    CONFIRMED_FAILURES = 3
};

struct held_read {
    struct stored_ref ref;
    struct held_read *next;
    uint8_t *data; /* NULL after a failure, and for a ref without a place */
    sdb_status status;
    char *message;
    unsigned failures;
    bool is_used; /* by the running attempt */
    uint64_t used_ns;
};

static sdb_slice key_of_ref(const struct stored_ref *ref)
{
    return (sdb_slice){ref, sizeof *ref};
}

/* ---- in an attempt ------------------------------------------------------------------------ */

static const struct held_read *use_copy(const struct no_wait *no_wait, const struct stored_ref *ref)
{
    struct held_read *copy;

    if (!no_wait->held || !no_wait->held->copies || MUTANT(held_copy_ignored)) return NULL;
    copy = sdb_table_get(no_wait->held->copies, key_of_ref(ref));
    if (copy) copy->is_used = true;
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

/* ---- between attempts --------------------------------------------------------------------- */

static void free_copy(const sdb_allocator *allocator, struct held_read *copy)
{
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
    return list;
}

static sdb_status fetch_copy(const sdb_allocator *allocator, struct pager *pager,
                             struct held_read *copy)
{
    const struct stored_ref *ref = &copy->ref;
    const struct extent extent = {ref->place, ref->checksum, ref->size, false};
    struct fetch fetch = {.id = ref->page, .entry = {ref->place, ref->checksum}};

    if (!ref->place) return sdb__optimistic_fetch(pager, ref->page);
    copy->data = sdb__mem_alloc(allocator, (size_t)ref->size);
    if (!copy->data) return SDB_NOMEM;
    return ref->page ? sdb__fetch_read(pager, &fetch, copy->data)
                     : sdb__pager_extent_read(pager, &extent, copy->data);
}

void sdb__held_fetch(const sdb_allocator *allocator, struct pager *pager, struct held_read *list)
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

static void release_copy(struct held_reads *held, struct held_read *copy)
{
    if (copy->data) held->bytes -= copy->ref.size;
    free_copy(held->allocator, copy);
}

static sdb_status hold_copy(struct held_reads *held, struct held_read *copy)
{
    void *old = NULL;

    if (!held->copies) TRY(sdb_table_new(held->allocator, &held->copies));
    TRY(sdb_table_put(held->copies, key_of_ref(&copy->ref), copy, &old));
    if (copy->data) held->bytes += copy->ref.size;
    if (old && copy->failures) copy->failures += ((const struct held_read *)old)->failures;
    if (old) release_copy(held, old);
    return SDB_OK;
}

void sdb__held_add(struct held_reads *held, struct held_read *list, uint64_t now_ns)
{
    held->fetches++;
    for (struct held_read *next; list; list = next) {
        next = list->next;
        list->used_ns = now_ns;
        if (hold_copy(held, list) != SDB_OK) free_copy(held->allocator, list); /* missed again */
    }
}

/* A complete attempt keeps the recent copies that it has not used: its caller may make several. */
void sdb__held_trim(struct held_reads *held, bool is_complete, uint64_t now_ns)
{
    sdb_table_walk walk = {0};
    void *value;

    if (is_complete) held->fetches = 0;
    if (!held->copies) return;
    while (sdb_table_next(held->copies, &walk, NULL, &value)) {
        struct held_read *copy = value;

        if (copy->is_used ? is_complete : copy->used_ns + UNUSED_COPY_NS < now_ns) {
            (void)sdb_table_del(held->copies, key_of_ref(&copy->ref));
            release_copy(held, copy);
        } else if (copy->is_used) {
            copy->is_used = false;
            copy->used_ns = now_ns;
        }
    }
    if (!sdb_table_count(held->copies)) sdb__held_done(held);
}

void sdb__held_done(struct held_reads *held)
{
    sdb_table_walk walk = {0};
    void *copy;

    while (held->copies && sdb_table_next(held->copies, &walk, NULL, &copy))
        release_copy(held, copy);
    assert(!held->bytes);
    sdb_table_free(held->copies);
    held->copies = NULL;
}
