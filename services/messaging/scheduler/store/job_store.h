/* SPDX-License-Identifier: Apache-2.0 */
/* job_store.h: jobs, their due-time index and their history. See docs/format/scheduler.md. */
#ifndef SDB_SERVICES_MESSAGING_SCHEDULER_STORE_JOB_STORE_H
#define SDB_SERVICES_MESSAGING_SCHEDULER_STORE_JOB_STORE_H

#include <sdb/scheduler.h>
#include <stdbool.h>

#include "engine/base/mem.h"
#include "services/messaging/scheduler/store/cron.h"

#define JOB_KEYSPACE "sdb/jobs" /* also the channel of commit_signal.h */

enum { JOB_MESSAGE_SIZE = 256, JOB_KEY_SIZE = 2 * SDB_JOB_NAME_MAX + 16 };
enum job_table { JOB_DUE_INDEX = 'd', JOB_HISTORY = 'h', JOB_RECORDS = 'j', JOB_SETTINGS = 's' };

struct job_key {
    size_t size;
    char bytes[JOB_KEY_SIZE];
};

/* A time of 0 means "none". */
struct stored_job {
    sdb_job spec;
    const char *name;
    uint64_t instance; /* random; changes with the definition */
    uint64_t is_paused;
    enum cron_day_rule day_rule;
    bool stores_day_rule; /* its record does; otherwise it is inferred */
    uint64_t next_ms;   /* the first occurrence that has not begun */
    uint64_t manual_ms; /* when sdb_job_run_now was called */

    /* The current occurrence. `attempt` is 0 between occurrences. */
    uint64_t scheduled_ms, attempt, started_ms, fence, lease_ms, retry_at_ms;

    uint64_t history_count, successes, failures;
    sdb_job_state outcome; /* of the last attempt */
    const char *error;

    const char *settings; /* of a SQL job (../sql/job_settings.h); NULL: the runner's apply */
    bool has_settings_record, must_save_settings;

    struct job_key index_key; /* its stored entry in the index; may be empty */
};

struct job_store {
    sdb_db *db;
    sdb_txn *txn;
    sdb_keyspace *keyspace; /* NULL before the first job */
    uint64_t now_ms;
    struct arena arena;    /* holds the strings of loaded records */
    uint64_t lease_now_ms; /* by the expiry clock; schedules follow now_ms */
};

typedef sdb_status job_store_fn(struct job_store *store, void *context);

/* Runs `fn` atomically in `txn`, or in a new transaction. `flags` is SDB_TXN_READ or _WRITE. */
sdb_status sdb__job_transact(sdb_db *db, sdb_txn *txn, unsigned flags, job_store_fn *fn,
                             void *context);
/* The same in a new write transaction, which gives up on conflicts after timeout_ms. */
sdb_status sdb__job_write_within(sdb_db *db, unsigned timeout_ms, job_store_fn *fn, void *context);

/* Moves the loaded strings to an arena that outlasts the store, and frees what that held. */
static inline void job_keep_strings(struct job_store *store, struct arena *arena)
{
    sdb__arena_done(arena);
    *arena = store->arena;
    store->arena = (struct arena){.allocator = arena->allocator};
}

/* When a runner must next look at the job, or 0. */
static inline uint64_t job_due_ms(const struct stored_job *job)
{
    if (job->lease_ms) return job->lease_ms;
    if (job->manual_ms || job->is_paused) return job->manual_ms;
    return job->attempt ? job->retry_at_ms : job->next_ms;
}

static inline bool job_has_ended(const struct stored_job *job)
{
    return !job->next_ms && !job->manual_ms && !job->attempt;
}

/* The prefix of a lane: the part of the index for one kind of job, or for one callback. */
sdb_slice sdb__job_lane(struct job_key *key, sdb_job_kind kind, const char *callback);
/* The least key after the entry of a SQL job in the index. */
sdb_slice sdb__job_after_sql_entry(struct job_key *key, uint64_t due_ms, const char *name);
/* Copies the name that ends a key. Fails with SDB_CORRUPT. */
sdb_status sdb__job_name_in_key(sdb_slice key, size_t offset, char out_name[SDB_JOB_NAME_MAX + 1]);

/* The job borrows `name`. */
sdb_status sdb__job_load(struct job_store *store, const char *name, struct stored_job *out_job);
/* The job borrows `name` and `record`. Fails with SDB_CORRUPT. */
sdb_status sdb__job_decode(const char *name, sdb_slice record, struct stored_job *out_job);
/* Writes the record and updates the index. */
sdb_status sdb__job_save(struct job_store *store, struct stored_job *job);
sdb_status sdb__job_erase(struct job_store *store, struct stored_job *job);
bool sdb__job_same_spec(const sdb_job *a, const sdb_job *b);

/* Adds the current attempt and job->outcome to the history. The caller then saves the job. */
sdb_status sdb__job_add_history(struct job_store *store, struct stored_job *job,
                                const char *message);
sdb_status sdb__job_read_history(struct job_store *store, const struct stored_job *job,
                                 sdb_job_attempt_fn fn, void *context);

#endif
