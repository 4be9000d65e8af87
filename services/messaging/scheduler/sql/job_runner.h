/* SPDX-License-Identifier: Apache-2.0 */
/* job_runner.h: a runner on a connection that has locking rules of its own, as a package's has. */
#ifndef SDB_SERVICES_MESSAGING_SCHEDULER_SQL_JOB_RUNNER_H
#define SDB_SERVICES_MESSAGING_SCHEDULER_SQL_JOB_RUNNER_H

#include "services/messaging/scheduler/sql/job_sql.h"

struct job_host {
    /* The runner restricts its `sql`, and sets `warnings`. A cancellation also ends a wait. */
    struct job_connection connection;
    /*
     * Replaces the `run` of every callback. It gets an attempt whose lease is durable, and copies
     * what it needs. The host records the outcome with sdb__job_record.
     */
    sdb_status (*adopt)(void *context, const char *callback, const sdb_job_call *call,
                        struct job_lease lease);
};

/* As sdb_job_runner_open. Nothing else may run SQL on the connection, then or later. */
sdb_status sdb__job_runner_open_hosted(const struct job_host *host,
                                       const sdb_job_runner_options *options,
                                       sdb_job_runner **out_runner);
/* The first part of a step. SDB_TIMEOUT: no job became due. */
sdb_status sdb__job_runner_wait(sdb_job_runner *runner, uint64_t wait_ms);
/* Whether the restrictions of jobs are lifted, for the host's own transaction control. */
void sdb__job_runner_set_internal(sdb_job_runner *runner, bool is_internal);
/* Adds the restrictions of jobs to the message of SDB_DENIED. Returns `status`. */
sdb_status sdb__job_runner_explain(sdb_status status);

#endif
