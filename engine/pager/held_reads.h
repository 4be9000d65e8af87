/* SPDX-License-Identifier: Apache-2.0 */
/*
 * held_reads.h: data that a worker has read for a thread that must not wait (no_wait.h).
 *
 * That thread repeats its work until no read is refused. No cache is certain to keep the data until
 * then, so the work holds copies of its own, and each attempt gets further than the one before.
 * A copy is verified, and is found by its place and checksum, so an outdated one is never used.
 *
 * With one attempt for each read, the time would be quadratic. So work with many reads offers a
 * *dry run*: the worker runs it too, waits for the disk, holds what it had to wait for, and
 * discards the result. The result that counts always comes from an attempt.
 */
#ifndef SDB_ENGINE_PAGER_HELD_READS_H
#define SDB_ENGINE_PAGER_HELD_READS_H

#include <sdb/table.h>

#include "engine/pager/no_wait.h"

/* Beyond either, a read that needs the disk fails with SDB_BUSY, and does not count as refused. */
enum { HELD_MAX_MIB = 1024, HELD_MAX_FETCHES = 65536 };

struct held_read;

struct dry_run {
    void (*run)(void *context);     /* on the worker; it must commit nothing */
    void (*release)(void *context); /* optional; called once on any thread, even without a run */
    void *context;
};

/* The attempts that a guest has refused since the last one that was complete. */
struct guest_waits {
    uint64_t awaited;  /* by the last of them; 0: there was none */
    uint64_t since_ns; /* the time of the first */
    unsigned furthest; /* the highest position of a late call in its attempt, from 1 */
    unsigned stalls;   /* late calls that were no further than an earlier one */
};

/* For one piece of work. It starts zeroed, except for the allocator. */
struct held_reads {
    const sdb_allocator *allocator;
    sdb_table *copies; /* struct held_read by struct stored_ref; NULL if there are none */
    struct held_read *oldest, *newest; /* by their last use */
    uint64_t bytes;
    unsigned fetches; /* since the last attempt that was complete */
    unsigned dry_run_delay; /* the fetches that do not count towards the next dry run */
    struct dry_run offer;   /* for the next plan */
    bool is_offer_new;      /* the running attempt has made it */
    struct guest_waits guest;
};

extern const struct no_wait_reader sdb__held_reader;

/* The calling thread's, for any pager; or NULL. */
const struct no_wait *sdb__no_wait_current(void);

/* True if this thread's attempt needs the disk, and several before it did too. */
bool sdb__dry_run_is_due(void);
/* Only if one is due: adds it to the fetch that follows this attempt. */
void sdb__dry_run_offer(struct dry_run dry_run);
/* True if this thread is in one. */
bool sdb__in_dry_run(void);

/* Lists what an attempt has missed, which must be something. Returns NULL without memory. */
struct held_read *sdb__held_plan(const sdb_allocator *allocator, const struct no_wait *no_wait);
/* On a worker: reads the list. A failure is kept, and reported to the attempt that needs it. */
void sdb__held_fetch(const sdb_allocator *allocator, struct pager *pager, struct held_read *list);
/* Its two steps, for a caller whose attempts and misses belong to different pagers. */
void sdb__held_read_list(const sdb_allocator *allocator, struct pager *pager,
                         struct held_read *list);
void sdb__held_run_dry(const sdb_allocator *allocator, struct pager *pager, struct held_read *plan);
/* Takes over a list that was fetched. */
void sdb__held_add(struct held_reads *held, struct held_read *list, uint64_t now_ns);
void sdb__held_free_list(const sdb_allocator *allocator, struct held_read *list);

/* After an attempt: frees the copies that it has finished with, and those unused for a second. */
void sdb__held_trim(struct held_reads *held, bool is_complete, uint64_t now_ns);
void sdb__held_done(struct held_reads *held);

#endif
