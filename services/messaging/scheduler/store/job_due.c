/* SPDX-License-Identifier: Apache-2.0 */
/* job_due.c: finds the job that is due first, with one seek in the index for each lane. */
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "services/messaging/scheduler/store/job_attempt.h"

#define ERROR_PAUSE_NS UINT64_C(1000000000)
#define PASS_NS UINT64_C(10000000000)

void sdb__job_exclude(struct job_exclusions *exclusions, const char *name)
{
    struct job_exclusion *entry = exclusions->entries;

    for (size_t i = 1; i < exclusions->count; i++)
        if (exclusions->entries[i].until_ns < entry->until_ns) entry = &exclusions->entries[i];
    if (!exclusions->count ||
        (exclusions->count < JOB_EXCLUSIONS_MAX && entry->until_ns > sdb__clock_now_ns()))
        entry = &exclusions->entries[exclusions->count++];
    entry->until_ns = UINT64_MAX;
    (void)snprintf(entry->name, sizeof entry->name, "%s", name);
}

void sdb__job_readmit(struct job_exclusions *exclusions, const char *name, sdb_status status)
{
    const uint64_t until_ns = status == SDB_OK ? 0 : sdb__clock_now_ns() + ERROR_PAUSE_NS;

    for (size_t i = 0; i < exclusions->count; i++)
        if (strcmp(exclusions->entries[i].name, name) == 0)
            exclusions->entries[i].until_ns = until_ns;
}

static bool is_passing(const struct job_exclusions *exclusions)
{
    return exclusions && exclusions->passed_until_ns &&
           exclusions->passed_until_ns > sdb__clock_now_ns();
}

/* Later jobs do not prolong a pass, so one that is scheduled for the past waits at most PASS_NS. */
void sdb__job_pass_over(struct job_exclusions *exclusions, const struct due_job *due)
{
    assert(due->kind == SDB_JOB_SQL);
    if (!is_passing(exclusions)) exclusions->passed_until_ns = sdb__clock_now_ns() + PASS_NS;
    exclusions->passed = *due;
}

bool sdb__job_is_excluded(const struct job_exclusions *exclusions, const char *name)
{
    for (size_t i = 0; exclusions && i < exclusions->count; i++)
        if (strcmp(exclusions->entries[i].name, name) == 0 &&
            exclusions->entries[i].until_ns > sdb__clock_now_ns())
            return true;
    return false;
}

sdb_status sdb__job_find_leased(struct job_store *store, const char *callback,
                                char out_name[SDB_JOB_NAME_MAX + 1], struct stored_job *out_job)
{
    struct job_key prefix;
    const sdb_range lane = {.prefix = sdb__job_lane(&prefix, SDB_JOB_CALLBACK, callback)};
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice key;

    if (!store->keyspace) return SDB_END;
    TRY(sdb_cursor_open(store->txn, store->keyspace, &lane, &cursor));
    do {
        status = sdb_cursor_next(cursor, &key, NULL);
        if (status == SDB_OK)
            status = sdb__job_name_in_key(key, prefix.size + sizeof(uint64_t), out_name);
        if (status == SDB_OK) status = sdb__job_load(store, out_name, out_job);
    } while (status == SDB_OK && !out_job->lease_ms);
    sdb_cursor_close(cursor);
    return status;
}

/*
 * Moves the time of a job whose lease has ended by the wall clock, but not by the expiry clock. The
 * claim reports a job that cannot be loaded.
 */
static bool postpone_if_leased(struct job_store *store, struct due_job *due)
{
    struct stored_job job;

    if (due->due_ms <= store->lease_now_ms || due->due_ms > store->now_ms ||
        sdb__job_load(store, due->name, &job) != SDB_OK || !job.lease_ms)
        return false;
    due->due_ms = store->now_ms + sdb__expiry_remaining_ms(&store->db->expiry, job.lease_ms) + 1;
    return true;
}

sdb_status sdb__job_find_due(struct job_store *store, sdb_job_kind kind, const char *callback,
                             const struct job_exclusions *exclusions, struct due_job *first)
{
    struct job_key prefix, passed;
    sdb_range lane = {.prefix = sdb__job_lane(&prefix, kind, callback)};
    struct due_job found = {.kind = kind};
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice key, start;

    if (!store->keyspace) return SDB_OK;
    if (kind == SDB_JOB_SQL && is_passing(exclusions)) {
        start = sdb__job_after_sql_entry(&passed, exclusions->passed.due_ms,
                                         exclusions->passed.name);
        lane = (sdb_range){lane.prefix, &start, NULL};
    }
    TRY(sdb_cursor_open(store->txn, store->keyspace, &lane, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, NULL)) == SDB_OK) {
        status = sdb__job_name_in_key(key, prefix.size + sizeof found.due_ms, found.name);
        if (status != SDB_OK) break;
        if (sdb__job_is_excluded(exclusions, found.name)) continue;
        found.due_ms = __builtin_bswap64(get_u64((const char *)key.data + prefix.size));
        const bool is_postponed = postpone_if_leased(store, &found);

        if (found.due_ms < first->due_ms) *first = found;
        if (!is_postponed) break;
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}
