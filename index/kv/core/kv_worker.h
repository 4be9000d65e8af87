/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_worker.h: one kind of background work, with a thread that exists only while there is some.
 *
 * Work is done in rounds. sdb__worker_wake asks for a round at once, and sdb__worker_arm for one
 * after the job's interval. Either starts the thread if necessary. Timed rounds follow until two
 * intervals have passed without such a call, and then the thread exits. A timed round that fails,
 * or calls sdb__worker_repeat, gets another one.
 *
 * Threads: enable, start and stop by the thread that opens or closes the database; the rest by any.
 */
#ifndef SDB_INDEX_KV_KV_WORKER_H
#define SDB_INDEX_KV_KV_WORKER_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sdb/status.h>

enum { WORKER_WHY = 320 }; /* bytes of an error message */

/* `woken`: sdb__worker_wake asked for the round. The status goes to sdb__worker_wait. */
typedef sdb_status (*work_fn)(void *context, bool woken);

struct worker_job {
    const char *name;     /* the thread's: up to 15 bytes */
    bool gives_way;       /* sdb__thread_introduce */
    unsigned interval_ms;
    work_fn work;
};

struct worker {
    pthread_mutex_t lock;
    pthread_cond_t cond;
    pthread_cond_t ended;  /* a round that was asked for has */
    uint64_t rounds;       /* of those; the last one's answer: */
    sdb_status status;
    char why[WORKER_WHY];
    pthread_t thread;
    size_t stack_bytes;    /* 0: the default */
    bool started;          /* it has a job, and has not been stopped */
    bool joinable;         /* `thread` is running, or has exited and was not joined yet */
    /* These three change under the lock. */
    _Atomic bool running;  /* the thread will look at the next two before it exits */
    _Atomic bool woken;
    _Atomic bool armed;    /* since the last round began */
    uint64_t repeat_ms;    /* sdb__worker_repeat; the thread's own */
    uint64_t retry_ns;     /* after the system refused a thread: when to try again */
    struct worker_job job;
    void *context;
};

void sdb__worker_init(struct worker *worker);
/* Stops it first, if it was started. */
void sdb__worker_done(struct worker *worker);
/* Sets the job without starting a thread. stack_bytes 0: the default size. */
void sdb__worker_enable(struct worker *worker, const struct worker_job *job, void *context,
                        size_t stack_bytes);
/* Enables and arms it. False: there is no thread; see sdb__worker_wake. */
bool sdb__worker_start(struct worker *worker, const struct worker_job *job, void *context);
/* Lets the current round end, and ends the thread. Later requests do nothing. */
void sdb__worker_stop(struct worker *worker);

/*
 * Asks for a round as soon as the current one has ended, unless one was asked for and has not
 * ended. Returns false if there is no thread: the system refused one, or the caller has a low
 * priority that the thread would inherit. The caller then does the work itself, or leaves it.
 */
bool sdb__worker_wake(struct worker *worker);
/* Makes sure that a round begins within one interval. Returns false as above. */
bool sdb__worker_arm_slowly(struct worker *worker);
static inline bool sdb__worker_arm(struct worker *worker)
{
    return atomic_load(&worker->armed) || sdb__worker_arm_slowly(worker);
}
/* Called during a round: the next timed one is due after `delay_ms`, or as sdb__worker_arm says. */
void sdb__worker_repeat(struct worker *worker, uint64_t delay_ms);
/*
 * Wakes it and waits until a round that was asked for, perhaps earlier, has ended. Returns its
 * status, with its message in out_why. Returns SDB_END if there is no thread, or if the worker is
 * stopped before such a round ends. The caller must hold no lock that the round takes.
 */
SDB_MUST_USE sdb_status sdb__worker_wait(struct worker *worker, char out_why[WORKER_WHY]);

/* Marks a thread that works for an engine in the background, and not within a user's call. */
void sdb__worker_mark_engine_thread(void);
/* Takes the mark off a worker whose job uses the handle as a program does, under any owner. */
void sdb__worker_unmark_engine_thread(void);
bool sdb__worker_is_engine_thread(void);

#endif
