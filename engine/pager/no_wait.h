/* SPDX-License-Identifier: Apache-2.0 */
/*
 * no_wait.h: reads by a thread that must not wait, such as an event loop.
 *
 * While a thread has set a struct no_wait, a read that needs the disk or the end of a large commit
 * fails with SDB_BUSY, and records what it lacks. Data that the system caches is still read. The
 * caller discards the result if `has_refused` is set, whatever status it got.
 */
#ifndef SDB_ENGINE_PAGER_NO_WAIT_H
#define SDB_ENGINE_PAGER_NO_WAIT_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sdb/status.h>

enum { NO_WAIT_MISSES = 128 };

struct extent;
struct fetch;
struct held_reads;
struct no_wait;
struct pager;

/* One version of a page or an extent. Without a place: a page to load. All 0: nothing to read. */
struct stored_ref {
    uint64_t page; /* 0 for an extent */
    uint64_t place, checksum, size;
};

/* Replaces the pager's reads (held_reads.c). Only a program that uses it has to link it. */
struct no_wait_reader {
    sdb_status (*read_page)(struct no_wait *no_wait, const struct fetch *fetch);
    sdb_status (*read_extent)(struct no_wait *no_wait, const struct extent *extent, uint64_t offset,
                              void *memory, size_t size);
    /* The page stays latched, or a frame for it would first have to be written. SDB_OK: wait. */
    sdb_status (*defer_page)(struct no_wait *no_wait, uint64_t id);
};

/* How far an attempt on a guest of a shared database came (index/kv/share/guest_loop.h). */
struct guest_attempt {
    uint64_t awaited;  /* the id of the background call that it was refused for, or 0 */
    unsigned answers;  /* calls and cached reads before that */
    bool was_late;     /* that call is its own, and has used up its time limit */
    bool missed_in_engine; /* the misses are those of an engine that the guest has opened */
};

struct no_wait {
    struct pager *pager; /* other databases are read as usual */
    const struct no_wait_reader *reader;
    struct held_reads *held; /* what was fetched after earlier attempts, or NULL */
    unsigned leaves_left;    /* that cursors may visit before they are refused too */
    bool has_refused;
    struct guest_attempt guest;
    unsigned miss_count;
    struct stored_ref misses[NO_WAIT_MISSES]; /* the first ones */
};

/* Sets the calling thread's, or clears it with NULL. Returns the previous one. */
struct no_wait *sdb__no_wait_set(struct no_wait *no_wait);
/* The calling thread's if it is for this pager, or else NULL. */
struct no_wait *sdb__no_wait_of(const struct pager *pager);
/* Sets `has_refused`, and returns SDB_BUSY. */
SDB_MUST_USE sdb_status sdb__no_wait_refuse(struct no_wait *no_wait);
/* Before a wait for a page's latch or frame: fails if this thread must not wait. */
SDB_MUST_USE sdb_status sdb__no_wait_for_page(const struct pager *pager, uint64_t id);
/* Locks a mutex that others may hold for long. A thread that must not wait only tries it. */
SDB_MUST_USE sdb_status sdb__no_wait_lock(const struct pager *pager, pthread_mutex_t *mutex);
/* After a call that cannot report a refusal: fails if its result must be discarded. */
SDB_MUST_USE sdb_status sdb__no_wait_check(const struct pager *pager);

/* For a cursor that moves to another leaf. */
SDB_MUST_USE static inline sdb_status no_wait_count_leaf(const struct pager *pager)
{
    struct no_wait *no_wait = sdb__no_wait_of(pager);

    if (!no_wait) return SDB_OK;
    if (!no_wait->leaves_left) return sdb__no_wait_refuse(no_wait);
    no_wait->leaves_left--;
    return SDB_OK;
}

#endif
