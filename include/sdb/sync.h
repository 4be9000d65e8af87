/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/sync.h: work for several threads, and how they wait for each other. Works without a database.
 *
 *     workers   threads that run what is given to them
 *     fan       one piece of work in many parts, and one answer
 *     semaphore so many of something, for those who need it
 *     queue     elements on their way from threads to threads
 *     pool      connections, and whatever else is opened once and used often
 *
 * Times are nanoseconds of sdb_clock_ns (sdb/guard.h). Any thread may call anything here, but for
 * the one that frees something: it must be the last.
 */
#ifndef SDB_SYNC_H
#define SDB_SYNC_H

#include <sdb/db.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- workers ------------------------------------------------------------------------------ */

/*
 * A pool of threads, which start when there is work for them. Each has a queue of its own, and
 * takes from the others' when that is empty.
 */
typedef struct sdb_workers sdb_workers;

typedef struct sdb_workers_options {
    size_t size;           /* sizeof(sdb_workers_options) */
    unsigned threads;      /* at most SDB_WORKERS_MOST; 0: one for each processor */
    uint64_t waiting_most; /* tasks that may wait; 0: any number */
    /*
     * What sdb_workers_resize may raise `threads` to, at most SDB_WORKERS_MOST; 0: no more than
     * they are. Each has its queue from the start: some 200 bytes, and a look by who seeks a task.
     */
    unsigned threads_most;
} sdb_workers_options;

enum { SDB_WORKERS_MOST = 256 };

#ifdef __cplusplus
#define SDB_WORKERS_OPTIONS_INIT sdb_workers_options{sizeof(sdb_workers_options), 0, 0, 0}
#else
#define SDB_WORKERS_OPTIONS_INIT ((sdb_workers_options){.size = sizeof(sdb_workers_options)})
#endif

/* Who comes first. Of one priority the older do, nearly: there are several queues. */
typedef enum sdb_priority {
    SDB_PRIORITY_NORMAL = 0,
    SDB_PRIORITY_HIGH,
    SDB_PRIORITY_LOW
} sdb_priority;

/*
 * Something to do once, in the caller's storage: it must stay until `run` is called, or the task is
 * cancelled; `run` may free it. Set what is above the line, leave the rest 0.
 *
 * `run` is told SDB_OK: do it; SDB_TIMEOUT: its deadline had come before its turn; SDB_CANCELLED:
 * the pool was freed first.
 */
typedef struct sdb_task {
    void (*run)(void *context, sdb_status status);
    void *context;
    sdb_priority priority;
    uint64_t deadline_ns; /* 0: none */
    /* ---- the library's ---- */
    struct sdb_task *older, *newer;
    unsigned queue;
    int waits;
} sdb_task;

/* options NULL: defaults. *out_workers is owned: sdb_workers_free. */
SDB_API SDB_MUST_USE sdb_status sdb_workers_new(const sdb_allocator *allocator,
                                                const sdb_workers_options *options,
                                                sdb_workers **out_workers);
/* Waits for what is running; what still waits is told SDB_CANCELLED. NULL is allowed. */
SDB_API void sdb_workers_free(sdb_workers *workers);

/*
 * Has a task run. SDB_BUSY: waiting_most wait already. SDB_NOMEM: there is no thread, and the
 * system gives none. Either way it is not taken.
 */
SDB_API SDB_MUST_USE sdb_status sdb_workers_give(sdb_workers *workers, sdb_task *task);
/* Takes a task back. 1: it will not run. 0: it has begun. */
SDB_API int sdb_workers_cancel(sdb_workers *workers, sdb_task *task);
/* Runs one of the tasks that wait, on this thread; 0: none does. */
SDB_API int sdb_workers_help(sdb_workers *workers);
/* Waits until nothing waits or runs. Not from a task. */
SDB_API void sdb_workers_drain(sdb_workers *workers);
/*
 * From now on there are at most so many threads: 1 to options.threads_most, or the nearest that is.
 * Those that are too many end their task first.
 */
SDB_API void sdb_workers_resize(sdb_workers *workers, unsigned threads);

typedef struct sdb_workers_stats {
    size_t size;      /* sizeof(sdb_workers_stats), set by the caller */
    unsigned most;    /* threads that there may be */
    unsigned threads; /* that there are */
    uint64_t waiting; /* tasks */
    uint64_t running;
    uint64_t begun;   /* ever */
    uint64_t taken;   /* of those, out of another thread's queue */
} sdb_workers_stats;

SDB_API void sdb_workers_stat(sdb_workers *workers, sdb_workers_stats *out_stats);

/* ---- fan ---------------------------------------------------------------------------------- */

/*
 * Part number `index` of the work. `seat` is below sdb_fan_seats, and no two parts that run at the
 * same time have the same one: for whatever each thread needs for itself.
 */
typedef sdb_status (*sdb_fan_fn)(void *context, size_t index, unsigned seat);

typedef struct sdb_fan {
    size_t size;  /* sizeof(sdb_fan) */
    size_t count; /* of parts; their indexes begin with 0 */
    sdb_fan_fn part;
    void *context;
    unsigned most_at_once; /* 0: as many as there can be threads, and the caller's */
    int all;               /* not 0: a part that fails does not keep others from beginning */
    /*
     * What came of each part that was begun, in the order of their indexes, one at a time, on any
     * thread. Parts that are far ahead of it wait, so that results do not pile up. May be NULL.
     */
    void (*ended)(void *context, size_t index, sdb_status status);
    int any_order; /* not 0: `ended` is told of each as it ends, and none waits for a slow one */
} sdb_fan;

#ifdef __cplusplus
#define SDB_FAN_INIT sdb_fan{sizeof(sdb_fan), 0, nullptr, nullptr, 0, 0, nullptr, 0}
#else
#define SDB_FAN_INIT ((sdb_fan){.size = sizeof(sdb_fan)})
#endif

/*
 * Runs all parts, on this thread and those of `workers` (NULL: this one alone), and returns when
 * all have ended. SDB_OK: all answered so. Otherwise the answer, and the sentence, of the failed
 * part with the lowest index; unless `all` is set nobody takes another part once one has failed.
 * May be called from a task or a part: nobody waits for a thread to be free.
 */
SDB_API SDB_MUST_USE sdb_status sdb_fan_run(sdb_workers *workers, const sdb_fan *fan);
/*
 * For a part that takes long, on its own thread. 1: another part of the same run has failed, and
 * `all` is not set. It may give up then with SDB_CANCELLED, which is told to `ended` but is not the
 * answer of the run. 0 outside of parts.
 */
SDB_API int sdb_fan_is_stopped(void);
/* How many seats a run can have. */
SDB_API unsigned sdb_fan_seats(const sdb_workers *workers, const sdb_fan *fan);

/* ---- semaphores --------------------------------------------------------------------------- */

/*
 * So many of something, of which each takes what he needs and gives it back. Who waits has his turn
 * before those who came later, however little they want.
 */
typedef struct sdb_semaphore sdb_semaphore;

#define SDB_SEMAPHORE_MOST (UINT64_C(1) << 62)
#define SDB_FOREVER UINT64_MAX /* as a deadline */

SDB_API SDB_MUST_USE sdb_status sdb_semaphore_new(const sdb_allocator *allocator, uint64_t count,
                                                  sdb_semaphore **out_semaphore);
SDB_API void sdb_semaphore_free(sdb_semaphore *semaphore); /* nobody waits; NULL is allowed */
/* Takes `count`: 1. 0: they were not free by the deadline (0: nobody waits). */
SDB_API int sdb_semaphore_take(sdb_semaphore *semaphore, uint64_t count, uint64_t deadline_ns);
SDB_API void sdb_semaphore_give(sdb_semaphore *semaphore, uint64_t count);
SDB_API uint64_t sdb_semaphore_count(const sdb_semaphore *semaphore); /* that are free */

/* ---- queues ------------------------------------------------------------------------------- */

/*
 * Elements of one size on their way from threads to threads, in order; a channel. Whatever the
 * deadline, a call waits for a thread that is just copying the element whose turn it is.
 */
typedef struct sdb_queue sdb_queue;

/* What putting into a full queue does. */
typedef enum sdb_queue_full {
    SDB_QUEUE_WAIT = 0,
    SDB_QUEUE_DROP_NEWEST, /* what is put goes */
    SDB_QUEUE_DROP_OLDEST  /* what would be taken next goes */
} sdb_queue_full;

enum {
    SDB_QUEUE_ELEMENT_MOST = 4096,
    SDB_QUEUE_CAPACITY_MOST = 1 << 24,
    SDB_QUEUE_SELECT_MOST = 64
};

typedef struct sdb_queue_options {
    size_t size;         /* sizeof(sdb_queue_options) */
    size_t element_size; /* bytes */
    size_t capacity;     /* elements; rounded up to a power of two, at least 2 */
    sdb_queue_full full;
    /*
     * Not 0: one thread puts, and one takes. Neither needs an atomic exchange then, where the
     * system has membarrier(2); going to sleep costs more. Not with SDB_QUEUE_DROP_OLDEST.
     */
    int one_to_one;
} sdb_queue_options;

#ifdef __cplusplus
#define SDB_QUEUE_OPTIONS_INIT                                                                     \
    sdb_queue_options{sizeof(sdb_queue_options), 0, 0, SDB_QUEUE_WAIT, 0}
#else
#define SDB_QUEUE_OPTIONS_INIT ((sdb_queue_options){.size = sizeof(sdb_queue_options)})
#endif

SDB_API SDB_MUST_USE sdb_status sdb_queue_new(const sdb_allocator *allocator,
                                              const sdb_queue_options *options,
                                              sdb_queue **out_queue);
SDB_API void sdb_queue_free(sdb_queue *queue); /* with what is in it; NULL is allowed */

/*
 * Copies `count` elements in, waiting for room until the deadline (0: not at all). How many went
 * in, or were dropped: fewer if the time is over, or the queue closed.
 */
SDB_API size_t sdb_queue_put(sdb_queue *queue, const void *elements, size_t count,
                             uint64_t deadline_ns);
/*
 * Copies up to `most` elements out, as many as are at hand, and waits for the first until the
 * deadline. 0: the time is over; or the queue is closed, and empty.
 */
SDB_API size_t sdb_queue_take(sdb_queue *queue, void *elements, size_t most,
                              uint64_t deadline_ns);
/* Nothing more will be put: to be called when those who put have ended. */
SDB_API void sdb_queue_close(sdb_queue *queue);

SDB_API uint64_t sdb_queue_count(const sdb_queue *queue);
SDB_API uint64_t sdb_queue_dropped(const sdb_queue *queue);

/*
 * Waits until one of several queues (1 to SDB_QUEUE_SELECT_MOST) has something, or is closed: its
 * index. -1: none by the deadline. Others may be quicker to take it: take with deadline 0. Where
 * several are ready it is not always the same one.
 */
SDB_API int sdb_queue_select(sdb_queue *const *queues, unsigned count, uint64_t deadline_ns);
/*
 * The same for who takes from some and puts into others: where bit i of `putting` is set,
 * queues[i] is ready when it has room, drops, or is closed. Put with deadline 0. A queue may be
 * there twice.
 */
SDB_API int sdb_queue_select_both(sdb_queue *const *queues, unsigned count, uint64_t putting,
                                  uint64_t deadline_ns);

/*
 * A queue of one type, which the compiler checks. SDB_CHANNEL(orders, struct order) makes the type
 * `orders`, and orders_new, orders_put and orders_take, which answer as those above for one
 * element. All else is done with its member `queue`.
 */
#define SDB_CHANNEL(name, type)                                                                    \
    typedef struct name {                                                                          \
        sdb_queue *queue;                                                                          \
    } name;                                                                                        \
    static inline sdb_status name##_new(size_t capacity, name *out)                                \
    {                                                                                              \
        sdb_queue_options options = SDB_QUEUE_OPTIONS_INIT;                                        \
        options.element_size = sizeof(type);                                                       \
        options.capacity = capacity;                                                               \
        return sdb_queue_new(NULL, &options, &out->queue);                                         \
    }                                                                                              \
    static inline size_t name##_put(name channel, type element, uint64_t deadline_ns)              \
    {                                                                                              \
        return sdb_queue_put(channel.queue, &element, 1, deadline_ns);                             \
    }                                                                                              \
    static inline size_t name##_take(name channel, type *out, uint64_t deadline_ns)                \
    {                                                                                              \
        return sdb_queue_take(channel.queue, out, 1, deadline_ns);                                 \
    }

/* ---- pools -------------------------------------------------------------------------------- */

/*
 * Things that are costly to open and can be used again: connections, say. Who comes when all are
 * out waits, and has the next one before those who came later.
 */
typedef struct sdb_pool sdb_pool;

typedef struct sdb_pool_options {
    size_t size;      /* sizeof(sdb_pool_options) */
    unsigned most;    /* things at a time; 8 */
    unsigned least;   /* kept open by sdb_pool_tend, used or not; 0 */
    uint64_t idle_ns; /* unused for so long, one is closed; 10 minutes */
    uint64_t life_ns; /* nor is one used longer than that after it was opened; 30 minutes */
    sdb_status (*open)(void *context, void **out_thing);
    void (*close)(void *context, void *thing);
    /* Is it still good? Asked before one is used again; not 0: yes. NULL: nobody asks. */
    int (*is_sound)(void *context, void *thing);
    void *context;
    /*
     * Makes one that is given back as new: empties a channel, ends a transaction. 0: that has
     * failed, and it is closed. NULL: there is nothing to do.
     */
    int (*reset)(void *context, void *thing);
} sdb_pool_options;

#ifdef __cplusplus
#define SDB_POOL_OPTIONS_INIT                                                                      \
    sdb_pool_options{sizeof(sdb_pool_options), 0, 0, 0, 0, nullptr, nullptr, nullptr, nullptr,     \
                     nullptr}
#else
#define SDB_POOL_OPTIONS_INIT ((sdb_pool_options){.size = sizeof(sdb_pool_options)})
#endif

SDB_API SDB_MUST_USE sdb_status sdb_pool_new(const sdb_allocator *allocator,
                                             const sdb_pool_options *options, sdb_pool **out_pool);
/* Closes what is not out; nothing may be. NULL is allowed. */
SDB_API void sdb_pool_free(sdb_pool *pool);

/*
 * Takes a thing out, opened if need be. SDB_TIMEOUT, with a sentence: all were out until the
 * deadline. Otherwise what `open` answers.
 */
SDB_API SDB_MUST_USE sdb_status sdb_pool_take(sdb_pool *pool, uint64_t deadline_ns,
                                              void **out_thing);
/* Gives it back; `broken` not 0: to be closed. */
SDB_API void sdb_pool_give(sdb_pool *pool, void *thing, int broken);
/*
 * Closes what is not out and is past idle_ns or life_ns, and opens what is missing to `least`: to
 * be called from time to time.
 */
SDB_API SDB_MUST_USE sdb_status sdb_pool_tend(sdb_pool *pool);

typedef struct sdb_pool_stats {
    size_t size;        /* sizeof(sdb_pool_stats), set by the caller */
    unsigned open, out; /* things that there are; those that are in use */
    uint64_t out_ns;    /* how long the one is out that has been longest: sdb_pool_overdue */
    uint64_t opened, closed, taken, timeouts; /* ever */
} sdb_pool_stats;

SDB_API void sdb_pool_stat(sdb_pool *pool, sdb_pool_stats *out_stats);

typedef struct sdb_pool_loan {
    void *thing;     /* to know it by: it may be given back, and closed, at any time */
    uint64_t out_ns; /* how long it has been out */
} sdb_pool_loan;

/*
 * Which have been forgotten? How many things have been out for `out_ns` or longer. Up to `most` of
 * them are written to out_loans (NULL if that is 0), the one that was taken first in front.
 */
SDB_API unsigned sdb_pool_overdue(sdb_pool *pool, uint64_t out_ns, unsigned most,
                                  sdb_pool_loan *out_loans);

#ifdef __cplusplus
}
#endif
#endif
