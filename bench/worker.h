/* SPDX-License-Identifier: Apache-2.0 */
/*
 * worker.h: one thread of a workload: its share of the operations, its session, its clock.
 */
#ifndef SDB_BENCH_WORKER_H
#define SDB_BENCH_WORKER_H

#include "bench/checkpointer.h"
#include "bench/dice.h"

#include <pthread.h>
#include <stdatomic.h>

/* What the threads of a workload have in common. */
typedef struct bench_job {
    bench_stage *stage;
    const bench_workload *workload;
    bench_order order;       /* of the changes */
    uint64_t generation;     /* that the changes write; the first of them in a MIXED job */
    uint64_t batch;          /* WRITE: changes in a commit */
    bench_generator draws;   /* the data set, with a seed of this job for choosing keys */
    uint64_t scan_digest;    /* MIXED, and SCAN of heads: of a full scan */
    uint64_t start_ns;
    atomic_ullong read_due_ns, write_due_ns; /* the schedules of the rate limits, from start_ns */
    bench_mix mix;           /* MIX */
    bench_dice dice;         /* MIX */
    uint64_t operations;     /* over all threads; of a scan: entries, for each thread */
    uint64_t duration_s;     /* 0: `operations` ends the job */
    pthread_rwlock_t start;  /* write-locked until all workers are ready */
    atomic_uint running;     /* workers that are ready and have not ended */
    atomic_bool stop;
    bench_timeline timeline;
    atomic_uint reading;     /* MIXED: readers that are not done */
    atomic_ullong newest;    /* MIXED: the newest generation that a reader may see */
    bench_checkpointer checkpointer; /* WRITE with checkpoints beside it */
} bench_job;

typedef struct bench_worker {
    bench_job *job;
    bool writer;   /* it changes, in whatever kind of job */
    uint64_t from; /* its share: operations from … to-1 */
    uint64_t to;
    uint64_t done;
    uint64_t quota;          /* operations to do; a writer cycles through its share */
    uint64_t steps, aborts;  /* bench_result */
    uint64_t absent;         /* bench_result */
    atomic_ullong published; /* a recent count of operations, for the monitor */
    uint64_t least_per_sec; /* bench_result */
    uint64_t digest; /* of what it read */
    uint64_t end_ns; /* when it was done */
    uint64_t cpu_ns; /* that this thread used */
    bench_answer answer;
    char error[512];
    bench_session *session;
    unsigned char *key;
    unsigned char *value;
    bench_histogram latency;
    bench_histogram by_op[BENCH_OPS]; /* MIX: in place of `latency` */
    bench_histogram beside;     /* of the commits beside which a checkpoint ran … */
    uint64_t done_beside;       /* … and their operations; neither is in `latency` or `done` */
    pthread_t thread;
} bench_worker;

/* Publishes that `count` operations are done, and returns whether to begin another. */
static inline bool bench_worker_continues(bench_worker *worker, uint64_t count)
{
    atomic_store_explicit(&worker->published, count, memory_order_relaxed);
    return count < worker->quota && !atomic_load_explicit(&worker->job->stop, memory_order_relaxed);
}

/* The code that the get or seek with this index looks for. */
uint64_t bench_job_draw(const bench_job *job, uint64_t index);

/* How many reads each reader of the job keeps in flight: 1 where the engine cannot have more. */
unsigned bench_worker_inflight(const bench_job *job);

/* Counts the time since *since as one operation, and begins the next. */
void bench_worker_lap(bench_worker *worker, uint64_t *since);

/* Verifies a get of `code`, whose key is in worker->key, or adds it to the digest. */
bench_answer bench_worker_check(bench_worker *worker, uint64_t code, bench_answer answer,
                                bench_bytes value);

/* The thread's function; `argument` is the bench_worker, its first four members set. */
void *bench_worker_main(void *argument);

#endif
