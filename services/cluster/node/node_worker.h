/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_worker.h: runs the disk work of a node, one job at a time and in FIFO order.
 *
 * In production a worker is a thread. In the simulator it is a timer of the loop with a random
 * delay, so that the same code sees a slow disk. Functions are for the loop's thread by default.
 */
#ifndef SDB_SERVICES_CLUSTER_NODE_NODE_WORKER_H
#define SDB_SERVICES_CLUSTER_NODE_NODE_WORKER_H

#include <pthread.h>

#include "engine/net/loop.h"

/* The caller owns the memory, and sets the first three fields. */
struct node_job {
    sdb_status (*run)(void *context); /* on the worker */
    /* Afterwards on the loop's thread, with sdb_errmsg() set. It may submit the job again. */
    void (*done)(void *context, sdb_status status);
    void *context;
    bool is_active;        /* read-only: submitted, and `done` has not been called */
    struct node_job *next; /* private */
};

struct node_worker {
    struct net_loop *loop;
    const char *name;
    uint64_t max_delay_ns;
    struct node_job *first, *last; /* the first one is running */
    struct net_timer timer;
    struct net_task completion;
    bool has_thread;
    pthread_t thread;
    pthread_mutex_t lock; /* for the fields below */
    pthread_cond_t wake;
    struct node_job *handed;
    bool is_stopped;
    sdb_status status;
    char error[512];
};

/* Prepares a zeroed worker that runs jobs in timers, after a delay of up to `max_delay_ns`. */
void sdb__node_worker_init(struct node_worker *worker, struct net_loop *loop,
                           uint64_t max_delay_ns);
/* Gives it a thread with a static name, before the first job. Fails with SDB_NOMEM. */
sdb_status sdb__node_worker_start_thread(struct node_worker *worker, const char *name);
/* Drops the jobs that have not started. No `done` is called from then on. */
void sdb__node_worker_cancel(struct node_worker *worker);
/* Any thread, after sdb__node_worker_cancel. Waits for the running job. */
void sdb__node_worker_join(struct node_worker *worker);
/* Both of the above. */
void sdb__node_worker_stop(struct node_worker *worker);

/* The job must not be active. */
void sdb__node_worker_submit(struct node_worker *worker, struct node_job *job);

#endif
