/* SPDX-License-Identifier: Apache-2.0 */
/* jobs.h: the bounded worker pool, for work that must not hold up the event loop. */
#ifndef SDB_SERVICES_CORE_JOBS_H
#define SDB_SERVICES_CORE_JOBS_H

#include <sdb/sync.h>

#include "services/core/service.h"

/* The caller owns the memory, and sets the first three fields. */
struct job {
    void (*run)(void *context);  /* on a worker thread */
    void (*done)(void *context); /* afterwards on the loop's thread; may free or resubmit the job */
    void *context;
    sdb_server *server; /* private from here on */
    struct job_pool *pool;
    struct job *next;
    struct net_task completion;
};

/*
 * Queues the job; `run` and `done` are then called once each. Fails with SDB_BUSY if `max_queue`
 * jobs are waiting or the server has stopped, or with SDB_NOMEM, and then makes no callback.
 */
sdb_status sdb__job_submit(sdb_server *server, struct job *job);
/*
 * Queues the next part of work that was accepted earlier, whatever the length of the queue. If the
 * pool cannot take it, `run` is called on this thread.
 */
void sdb__job_continue(sdb_server *server, struct job *job);
/* The same with a job that it allocates and frees. Fails with SDB_NOMEM, without a callback. */
sdb_status sdb__job_spawn(sdb_server *server, void (*run)(void *context),
                          void (*done)(void *context), void *context);

/* Any thread. True once shutdown has given up waiting: a long job must poll it and return. */
bool sdb__jobs_cancelled(const sdb_server *server);

#endif
