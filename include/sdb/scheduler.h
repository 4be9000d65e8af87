/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/scheduler.h: durable one-off, interval and cron jobs. See docs/messaging/scheduler.md.
 *
 * A job's schedule produces occurrences, and each occurrence gets one or more attempts. `sdb serve`
 * runs SQL, queue and HTTP jobs, and tasks. A runner in your program runs SQL, queue and callback
 * jobs.
 *
 * Each function works in `txn`, or in a transaction of its own if that is NULL, and changes nothing
 * unless it returns SDB_OK. A missing job is SDB_NOTFOUND, and a bad argument is SDB_INVALID or
 * SDB_LIMIT. Any thread may call them. Strings are UTF-8, and times are Unix milliseconds.
 */
#ifndef SDB_SCHEDULER_H
#define SDB_SCHEDULER_H

#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SDB_JOB_NAME_MAX 128   /* letters, digits and "-_.:", starting with a letter or digit */
#define SDB_JOB_TEXT_MAX 65536 /* bytes of SQL, and of a payload */
/* The callback of a task. Its payload is "backup", "check", "checkpoint" or "vacuum". */
#define SDB_JOB_TASK "sdb.task"
#define SDB_JOB_HISTORY_MAX 100
#define SDB_JOB_ATTEMPTS_MAX 1000000
#define SDB_JOB_TIME_MAX_MS 7258118399999ull /* the end of 2199 */

/* ---- defining jobs ------------------------------------------------------------------------ */

typedef enum sdb_job_kind {
    SDB_JOB_SQL,     /* statements in one transaction, exactly once */
    SDB_JOB_QUEUE,   /* a message to a queue of sdb/message_queue.h, exactly once */
    SDB_JOB_HTTP,    /* a request, which may be repeated */
    SDB_JOB_CALLBACK /* a function of a runner, which may be repeated */
} sdb_job_kind;

/* What happens to overdue occurrences. */
typedef enum sdb_job_misfire {
    SDB_JOB_MISFIRE_ONCE, /* one run replaces them all */
    SDB_JOB_MISFIRE_SKIP, /* the same, after dropping those that are more than grace_ms late */
    SDB_JOB_MISFIRE_ALL   /* each one runs, in order */
} sdb_job_misfire;

/* Zero, NULL or "" selects a field's default. Without every_ms and cron, the job runs once. */
typedef struct sdb_job {
    size_t size; /* sizeof(sdb_job) */
    sdb_job_kind kind;
    sdb_job_misfire misfire;
    const char *target;  /* the SQL, the queue, the URL or the name of the callback */
    const char *payload; /* the parameter :payload, or the body of the message or request */

    uint64_t at_ms;    /* when the schedule starts; now, or for an interval job after every_ms */
    uint64_t delay_ms; /* instead of at_ms: this long from now */
    uint64_t every_ms; /* at least 10 */
    const char *cron;
    const char *time_zone; /* of `cron`; "UTC" */
    uint64_t until_ms;     /* no occurrence is later; no end */

    uint64_t timeout_ms;   /* of an attempt; 30 s, at most 24 hours */
    uint64_t max_attempts; /* of an occurrence; 5 */
    uint64_t retry_ms;     /* the delay after the first failure, which then doubles; 1 s */
    uint64_t max_retry_ms; /* the longest such delay; 15 minutes, or retry_ms if that is more */
    uint64_t grace_ms;     /* for SDB_JOB_MISFIRE_SKIP; 1 minute */
    uint64_t retention_ms; /* of history entries, and of the job after its end; 30 days */

    const char *method, *content_type, *authorization; /* HTTP only; POST, application/json */
    const char *headers; /* HTTP only: lines of "Name: value", each ending in "\n" */
} sdb_job;

/*
 * Creates or replaces a job. Repeating the current definition changes nothing, unless its start is
 * relative to now. A replacement abandons the occurrence in progress, and stays paused.
 * SDB_INVALID: also for a syntax error in the SQL. That runs under the runner's settings; the SQL
 * function job_schedule() stores those of its connection.
 */
SDB_API SDB_MUST_USE sdb_status sdb_job_schedule(sdb_db *db, sdb_txn *txn, const char *name,
                                                 const sdb_job *job);
/* Deletes the job and its history. */
SDB_API SDB_MUST_USE sdb_status sdb_job_delete(sdb_db *db, sdb_txn *txn, const char *name);
/* No attempt starts while a job is paused, except through sdb_job_run_now. */
SDB_API SDB_MUST_USE sdb_status sdb_job_pause(sdb_db *db, sdb_txn *txn, const char *name);
/* A recurring job continues with its first occurrence in the future. */
SDB_API SDB_MUST_USE sdb_status sdb_job_resume(sdb_db *db, sdb_txn *txn, const char *name);
/* Brings a waiting retry or one-off job forward. Any other job gets one extra occurrence. */
SDB_API SDB_MUST_USE sdb_status sdb_job_run_now(sdb_db *db, sdb_txn *txn, const char *name);

/* The first occurrence after after_ms. `time_zone` may be NULL. SDB_END: none before 2200. */
SDB_API SDB_MUST_USE sdb_status sdb_cron_next(const char *cron, const char *time_zone,
                                              uint64_t after_ms, uint64_t *out_ms);

/* ---- inspecting jobs ---------------------------------------------------------------------- */

typedef enum sdb_job_state {
    SDB_JOB_SCHEDULED,
    SDB_JOB_RUNNING, /* an HTTP or callback job holds a lease */
    SDB_JOB_RETRYING,
    SDB_JOB_PAUSED,
    /* The outcomes of an attempt. A job with no occurrence left has that of its last attempt. */
    SDB_JOB_SUCCEEDED,
    SDB_JOB_FAILED,
    SDB_JOB_SKIPPED
} sdb_job_state;

/* The lower-case name, or NULL if there is no such state. */
SDB_API const char *sdb_job_state_name(sdb_job_state state);

typedef struct sdb_job_info {
    const char *name;
    const sdb_job *job; /* with the defaults filled in; absent strings are "" */
    sdb_job_state state;
    uint64_t next_ms, last_ms;    /* the start of the next and the last attempt, or 0 */
    uint64_t successes, failures; /* of occurrences */
    const char *error;            /* of the last attempt, or "" */
} sdb_job_info;

typedef struct sdb_job_attempt {
    uint64_t scheduled_ms, started_ms, ended_ms;
    uint64_t attempt; /* from 1; 0 if occurrences were skipped */
    uint64_t fence;
    sdb_job_state outcome;
    const char *message;
} sdb_job_attempt;

/* The item is valid during the call. A result other than SDB_OK ends a listing and is returned. */
typedef sdb_status (*sdb_job_info_fn)(void *context, const sdb_job_info *info);
typedef sdb_status (*sdb_job_attempt_fn)(void *context, const sdb_job_attempt *attempt);

SDB_API SDB_MUST_USE sdb_status sdb_job_get(sdb_db *db, sdb_txn *txn, const char *name,
                                            sdb_job_info_fn fn, void *context);
/* Reports the jobs whose names follow `after`, which may be NULL, in that order. */
SDB_API SDB_MUST_USE sdb_status sdb_job_list(sdb_db *db, sdb_txn *txn, const char *after,
                                             sdb_job_info_fn fn, void *context);
/* Reports up to SDB_JOB_HISTORY_MAX attempts, newest first. */
SDB_API SDB_MUST_USE sdb_status sdb_job_history(sdb_db *db, sdb_txn *txn, const char *name,
                                                sdb_job_attempt_fn fn, void *context);

/* ---- running jobs without a server -------------------------------------------------------- */

/* An attempt in progress. Only the library creates one. It is valid until the callback returns. */
typedef struct sdb_job_call {
    const char *name, *payload;
    const char *key; /* an idempotency key: the same in all attempts of the occurrence */
    uint64_t scheduled_ms, attempt;
    uint64_t fence;       /* greater in each later attempt of the job */
    uint64_t deadline_ms; /* the end of the lease, after which another runner may take over */
    void *context;        /* the runner's */
} sdb_job_call;

typedef struct sdb_job_callback {
    const char *name;
    /* A result other than SDB_OK fails the attempt, with sdb_errmsg() as its message. */
    sdb_status (*run)(const sdb_job_call *call);
} sdb_job_callback;

/* Sets sdb_errmsg(), and returns `status`. */
SDB_API sdb_status sdb_job_fail(sdb_status status, const char *message);
/*
 * Optional: records the callback's success in `txn`, whose other changes then happen exactly once.
 * SDB_NOTFOUND: the attempt has lost its lease, and the caller must abort `txn`.
 */
SDB_API SDB_MUST_USE sdb_status sdb_job_complete(const sdb_job_call *call, sdb_txn *txn);

typedef struct sdb_job_runner_options {
    size_t size;                       /* sizeof(sdb_job_runner_options) */
    const sdb_job_callback *callbacks; /* borrowed until the runner is closed */
    size_t callback_count;
    int callbacks_only; /* leave SQL and queue jobs to a server or another runner */
    /* Optional. Sets up the runner's connection. Every SQL job can call what this defines. */
    sdb_status (*prepare_sql)(void *context, sdb_sql *sql);
    void *context;
} sdb_job_runner_options;

/* A runner starts no thread, and is for one thread at a time. A database may have many runners. */
typedef struct sdb_job_runner sdb_job_runner;

/* `options` may be NULL. Close the runner before the database. */
SDB_API SDB_MUST_USE sdb_status sdb_job_runner_open(sdb_db *db,
                                                    const sdb_job_runner_options *options,
                                                    sdb_job_runner **out_runner);
/*
 * Runs the job that is due first. SDB_TIMEOUT: none became due within wait_ms. A failed attempt is
 * SDB_OK. Other errors are the database's, such as SDB_READONLY on a follower; the runner stays
 * usable, and passes over that job for a second.
 */
SDB_API SDB_MUST_USE sdb_status sdb_job_runner_step(sdb_job_runner *runner, uint64_t wait_ms);
/*
 * Has a step call `fn` with each warning of a SQL job, and with the message of an attempt that has
 * failed. `fn` may be NULL, and must not use the runner.
 */
typedef void (*sdb_job_report_fn)(void *context, const char *job, int has_failed,
                                  const char *message);
SDB_API void sdb_job_runner_on_report(sdb_job_runner *runner, sdb_job_report_fn fn, void *context);
/* Accepts NULL. */
SDB_API void sdb_job_runner_close(sdb_job_runner *runner);

#ifdef __cplusplus
}
#endif
#endif
