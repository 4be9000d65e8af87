/* SPDX-License-Identifier: Apache-2.0 */
/* job_attempt.h: finds due jobs, claims their attempts and records the outcomes. */
#ifndef SDB_SERVICES_MESSAGING_SCHEDULER_STORE_JOB_ATTEMPT_H
#define SDB_SERVICES_MESSAGING_SCHEDULER_STORE_JOB_ATTEMPT_H

#include "index/kv/core/above.h"
#include "services/messaging/scheduler/store/job_store.h"

/* A message is the instance and the fence as 8 bytes each, and the job's name. */
#define JOB_OUTBOX "sdb.jobs"

enum { JOB_IDEMPOTENCY_KEY_SIZE = 40, JOB_EXCLUSIONS_MAX = 128 };

/* ---- finding work (job_due.c) ------------------------------------------------------------- */

struct due_job {
    uint64_t due_ms; /* UINT64_MAX if there is no job */
    sdb_job_kind kind;
    char name[SDB_JOB_NAME_MAX + 1];
};

/* Jobs that a search passes over, so that they do not block their lane. Zero it. */
struct job_exclusions {
    size_t count;
    struct job_exclusion {
        uint64_t until_ns;
        char name[SDB_JOB_NAME_MAX + 1];
    } entries[JOB_EXCLUSIONS_MAX];
    /* Until passed_until_ns, the SQL jobs up to this one have been run or left to other runners. */
    struct due_job passed;
    uint64_t passed_until_ns;
};

/* Excludes a job while a thread runs it. */
void sdb__job_exclude(struct job_exclusions *exclusions, const char *name);
/* Ends that: at once if `status` is SDB_OK, and otherwise after a second. */
void sdb__job_readmit(struct job_exclusions *exclusions, const char *name, sdb_status status);
/* Passes over a SQL job that this runner cannot run. Any number of them take no entry. */
void sdb__job_pass_over(struct job_exclusions *exclusions, const struct due_job *due);
bool sdb__job_is_excluded(const struct job_exclusions *exclusions, const char *name);
/* Finds a job of the callback that holds a lease, by reading its lane. SDB_END: there is none. */
sdb_status sdb__job_find_leased(struct job_store *store, const char *callback,
                                char out_name[SDB_JOB_NAME_MAX + 1], struct stored_job *out_job);
/* Replaces *first if the lane has an earlier job. `exclusions` may be NULL. */
sdb_status sdb__job_find_due(struct job_store *store, sdb_job_kind kind, const char *callback,
                             const struct job_exclusions *exclusions, struct due_job *first);

/* ---- attempts (job_attempt.c) ------------------------------------------------------------- */

/* Identifies an attempt. */
struct job_lease {
    const char *name;
    uint64_t instance, fence;
};

struct job_outcome {
    struct job_lease lease;
    enum job_result {
        JOB_SUCCESS,
        JOB_FAILURE,
        JOB_FINAL_FAILURE,
        JOB_INTERRUPTED, /* by its runner: it is repeated at once, unless max_attempts is 1 */
        JOB_NOT_STARTED  /* it is repeated at once in any case */
    } result;
    uint64_t started_ms;   /* 0: when it was claimed */
    uint64_t min_delay_ms; /* before a retry */
    char message[JOB_MESSAGE_SIZE];
};

/* For metrics and reports: the attempts that have ended. At most one has failed. */
struct job_counts {
    uint64_t attempts, failures;
    char failed_job[SDB_JOB_NAME_MAX + 1], failure[JOB_MESSAGE_SIZE]; /* if there was one */
    bool is_left; /* the job needs another runner; see sdb__job_pass_over */
};

/* How long to repeat a claim that conflicts. A prepared transaction may lock the job for hours. */
static inline unsigned job_conflict_ms(const sdb_db *db)
{
    return sdb__db_has_prepared(db) ? 5 : 200;
}

static inline struct job_lease job_lease_of(const struct stored_job *job)
{
    return (struct job_lease){job->name, job->instance, job->fence};
}

/*
 * Loads the job and starts an attempt, in memory: the caller saves or ends it. SDB_END: there is
 * nothing to run, but the caller must commit, because a lease or an occurrence may have expired.
 */
sdb_status sdb__job_claim(struct job_store *store, const struct due_job *due,
                          struct stored_job *out_job);
/* SDB_NOTFOUND: the lease is no longer the job's. */
sdb_status sdb__job_load_leased(struct job_store *store, const struct job_lease *lease,
                                struct stored_job *out_job);
/* Ends the attempt in progress, and saves the job. */
sdb_status sdb__job_end(struct job_store *store, struct stored_job *job,
                        const struct job_outcome *outcome);
/* The last two together. `outcome` is a struct job_outcome. */
sdb_status sdb__job_record(struct job_store *store, void *outcome);

/* Makes it a failure, with sdb_errmsg() as the message. */
void sdb__job_note_failure(struct job_outcome *outcome, sdb_status status);
void sdb__job_count(struct job_counts *counts, const char *name, const struct job_outcome *outcome);
void sdb__job_idempotency_key(const struct stored_job *job, char out[JOB_IDEMPOTENCY_KEY_SIZE]);

/*
 * Sends the message of a queue job, or puts an HTTP job into the outbox. Further due jobs of its
 * kind, up to one that fails, share the commit, which is not synced if `defers_sync`.
 */
sdb_status sdb__job_send(sdb_db *db, const struct due_job *due, bool defers_sync,
                         struct job_counts *out_counts);
/* Reads a message of JOB_OUTBOX, which a NUL must follow. The lease borrows the name. */
sdb_status sdb__job_read_message(sdb_slice body, struct job_lease *out_lease);

#endif
