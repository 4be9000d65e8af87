/* SPDX-License-Identifier: Apache-2.0 */
/* job_sql.h: runs an attempt of a SQL job, for a runner or for the server. */
#ifndef SDB_SERVICES_MESSAGING_SCHEDULER_SQL_JOB_SQL_H
#define SDB_SERVICES_MESSAGING_SCHEDULER_SQL_JOB_SQL_H

#include "engine/text/warning_list.h"
#include "services/messaging/scheduler/store/job_attempt.h"

/* A connection whose authorizer keeps the job's statements from ending the transaction. */
struct job_connection {
    sdb_db *db;
    sdb_sql *sql;
    uint64_t max_timeout_ms; /* the server's limit */
    sdb_status (*begin)(void *context);
    /* Commits if `status` is SDB_OK, and otherwise rolls back. Returns the outcome. */
    sdb_status (*end)(void *context, sdb_status status);
    bool (*is_cancelled)(void *context); /* optional; a cancelled attempt does not count */
    void *context;
    /* Optional: called with the job's SQL before it runs, and then polled to fail the attempt. */
    void (*announce)(void *context, const char *text);
    sdb_status (*check)(void *context);
    struct warning_list *warnings; /* where those of `sql` arrive; the first joins the history */
    /* Optional: calls `fn`, whose transactions are its own, as a writer of this connection. */
    sdb_status (*with_lock)(void *context, sdb_status (*fn)(void *argument), void *argument);
};

static inline sdb_status job_with_lock(const struct job_connection *connection,
                                       sdb_status (*fn)(void *argument), void *argument)
{
    return connection->with_lock ? connection->with_lock(connection->context, fn, argument)
                                 : fn(argument);
}

static inline bool job_is_cancelled(const struct job_connection *connection)
{
    return connection->is_cancelled && connection->is_cancelled(connection->context);
}

/* Returns SDB_OK also if it recorded a failure, or if the job was left or no longer due. */
sdb_status sdb__job_run_sql(const struct job_connection *connection, const struct due_job *due,
                            struct job_counts *out_counts);

/* Like sdb_job_schedule, with a SQL job's settings or NULL. Returns sdb_job_info's `next_ms`. */
sdb_status sdb__job_schedule_next(sdb_db *db, sdb_txn *txn, const char *name, const sdb_job *job,
                                  const char *settings, uint64_t *out_next_ms);

#endif
