/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wait_observer.h: a callback that can cancel a thread's waits for the write lock, for a turn, for
 * an exclusion and for priority.
 *
 * Each of those waits calls sdb__wait_check before it sleeps, with no mutex held, and sleeps for no
 * longer than sdb__wait_slice_ns. All of them come before the commit that they are for.
 */
#ifndef SDB_INDEX_KV_CORE_WAIT_OBSERVER_H
#define SDB_INDEX_KV_CORE_WAIT_OBSERVER_H

#include <stdbool.h>
#include <sdb/kv.h>

enum { WAIT_SLICE_MS = 5 };

/* It lasts for one call of the API. The caller sets the first two fields, and zeroes the rest. */
struct wait_observer {
    int (*fn)(void *context); /* nonzero cancels; it must not use the database */
    void *context;
    uint64_t due_ns;          /* of the next call; 0 before the first wait */
    bool is_cancelled;        /* later waits then fail at once */
};

/* Replaces the calling thread's observer, and returns the previous one. Either may be NULL. */
struct wait_observer *sdb__wait_observe(struct wait_observer *observer);
/* Calls the observer if that is due. Returns SDB_OK or SDB_CANCELLED. */
SDB_MUST_USE sdb_status sdb__wait_check(void);
/* Returns `sleep_ns`, but at most WAIT_SLICE_MS if the thread has an observer. */
uint64_t sdb__wait_slice_ns(uint64_t sleep_ns);

#endif
