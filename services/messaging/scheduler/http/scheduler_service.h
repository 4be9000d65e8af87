/* SPDX-License-Identifier: Apache-2.0 */
/* scheduler_service.h: the scheduler in the server. See services/messaging/scheduler/README.md. */
#ifndef SDB_SERVICES_MESSAGING_SCHEDULER_HTTP_SCHEDULER_SERVICE_H
#define SDB_SERVICES_MESSAGING_SCHEDULER_HTTP_SCHEDULER_SERVICE_H

#include <pthread.h>

#include "services/messaging/scheduler/store/job_attempt.h"
#include "services/core/api.h"
#include "services/core/jobs.h"
#include "services/core/metrics.h"
#include "services/core/outbound.h"
#include "services/core/wakeup.h"
#include "services/core/poller/poller.h"

extern const struct service sdb__service_scheduler;
extern const struct route sdb__scheduler_routes[];

/* Runs one job at a time on the worker pool. */
struct scheduler_slot {
    struct scheduler *scheduler;
    struct job task;
    enum { SLOT_MESSAGES, SLOT_TASKS, SLOT_SQL } kind; /* the first: queue and HTTP jobs */
    bool is_busy;   /* a worker has the fields below */
    bool is_polled; /* the poller's read has them */
    struct due_job due;
    uint64_t wait_ms; /* until that job is due */
    struct job_lease abandoned; /* if it has a name, the slot ends this attempt instead */
};

struct scheduler {
    sdb_server *server;
    struct outbound *outbound;
    struct wakeup wakeup;
    struct poller poller;
    struct durable_wait sync;
    atomic_bool is_active; /* the server leads, and is not shutting down */
    bool is_syncing, needs_sync;
    uint64_t max_sql_ms, next_task_check_ns;
    struct metric attempts, failures;

    pthread_mutex_t lock; /* for the next two; not for the loop, because its holder reads */
    _Atomic bool may_have_abandoned_tasks; /* the loop sets it without the lock */
    struct job_exclusions exclusions;
    size_t slot_count;
    struct scheduler_slot slots[];
};

/* Registers the outbox handler that makes the requests of HTTP jobs. */
sdb_status sdb__scheduler_register_http(struct scheduler *scheduler);
/* Fails with SDB_INVALID if this server is not set up for the task. */
sdb_status sdb__scheduler_check_task(const struct scheduler *scheduler, const char *task);
/* Whether any server that shares the database file is running a task. */
sdb_status sdb__scheduler_task_is_running(const struct scheduler *scheduler, bool *out_is_running);
/* Runs the task that is due first, on a worker. */
sdb_status sdb__scheduler_run_task(struct scheduler *scheduler);

#endif
