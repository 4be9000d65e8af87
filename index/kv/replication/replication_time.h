/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_time.h: lets a leader order the times of its commits after events elsewhere.
 *
 * If each commit has a time no earlier than all that it depends on, the commits of several
 * databases up to one time are a consistent state. That is a hybrid logical clock. A time that is
 * more than REPLICATION_MAX_DRIFT_MS ahead is ignored, so that one wrong clock does no lasting
 * harm.
 */
#ifndef SDB_INDEX_KV_REPLICATION_TIME_H
#define SDB_INDEX_KV_REPLICATION_TIME_H

#include <sdb/replication.h>
#include <stdbool.h>

enum { REPLICATION_MAX_DRIFT_MS = 5 * 60 * 1000 };

/* The later of two times, unless `other_ms` is too far ahead of `now_ms`. */
static inline uint64_t later_time_ms(uint64_t time_ms, uint64_t other_ms, uint64_t now_ms)
{
    return other_ms > time_ms && other_ms <= now_ms + REPLICATION_MAX_DRIFT_MS ? other_ms : time_ms;
}

/*
 * From now on, a leader's commit is no earlier than the one before it, nor than `time_ms`, which is
 * not 0. With `replaces_clock` it is no later than these either. Any thread.
 */
void sdb__replication_set_time(sdb_replication *replication, uint64_t time_ms, bool replaces_clock);

/* The time of the commit that an entry of this term begins, or 0 if it begins none. */
uint64_t sdb__replication_entry_time(sdb_slice entry, uint64_t term);

#endif
