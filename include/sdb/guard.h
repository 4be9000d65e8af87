/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/guard.h: what keeps one part of a program from taking more than another can give: limits,
 * breakers, retries. Works without a database.
 *
 *     limiter   so much in a time, and no more
 *     breaker   who fails again and again is left alone for a while
 *     retry     what failed is tried again, later and later
 *
 * Each can be asked directly; then the time is an argument, in nanoseconds of any clock that goes
 * forward (sdb_clock_ns), and nothing sleeps. Or each runs a call for you (sdb_…_call): these look
 * at the clock and wait. Calls nest, in any order:
 *
 *     static sdb_status ask(void *request);                    may fail
 *     static sdb_status ask_again(void *request)
 *     {
 *         return sdb_retry_call(NULL, (sdb_call){ask, request});
 *     }
 *     sdb_breaker_call(breaker, (sdb_call){ask_again, request});
 *
 * Threads: limiters, breakers and retry budgets are shared by any number.
 */
#ifndef SDB_GUARD_H
#define SDB_GUARD_H

#include <sdb/db.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Nanoseconds on a clock that only goes forward; its zero means nothing. */
SDB_API uint64_t sdb_clock_ns(void);

#define SDB_MS_NS UINT64_C(1000000)
#define SDB_SECOND_NS UINT64_C(1000000000)

/* Something that may fail, and is run by others. */
typedef struct sdb_call {
    sdb_status (*fn)(void *context);
    void *context;
} sdb_call;

/* ---- limits ------------------------------------------------------------------------------- */

/*
 *   BUCKET   a token bucket: what is not used is saved up, to pass in one burst later
 *   QUEUE    a leaky bucket: who comes early is let through, but told to wait for its turn
 *   WINDOW   counted anew in each period: cheap and plain, but around the end of one period twice
 *            as many may pass in a short time
 *   SLIDING  the period that has just gone, estimated out of two windows' counts
 *   LOG      the period that has just gone, exactly: remembers the time of each that passed
 */
typedef enum sdb_rate_kind {
    SDB_RATE_BUCKET = 0,
    SDB_RATE_QUEUE,
    SDB_RATE_WINDOW,
    SDB_RATE_SLIDING,
    SDB_RATE_LOG
} sdb_rate_kind;

/* `count` in `period_ns`; both at least 1. */
typedef struct sdb_rate {
    sdb_rate_kind kind;
    uint64_t count;     /* LOG: at most SDB_RATE_LOG_MOST */
    uint64_t period_ns;
    uint64_t burst;     /* BUCKET: saved at most; QUEUE: waiting at most; 0: `count` */
} sdb_rate;

enum { SDB_RATE_LOG_MOST = 1 << 20, SDB_LIMITER_RATES_MOST = 8, SDB_LIMITER_DEPTH_MOST = 8 };

/* What a limiter said. */
typedef struct sdb_rate_answer {
    uint64_t wait_ns; /* let through: before going on; refused: until it is worth asking again,
                         UINT64_MAX: never, so much does not pass at once */
    uint64_t left;    /* would pass now */
    uint64_t free_ns; /* until everything would */
} sdb_rate_answer;

typedef struct sdb_limiter sdb_limiter;

/*
 * A limiter of one rate, or of several that hold together ("10 a second and 100 a minute"; 1 to
 * SDB_LIMITER_RATES_MOST). Memory from `allocator` (NULL: malloc), 8 bytes for each of a LOG's
 * count. *out_limiter is owned: sdb_limiter_free.
 */
SDB_API SDB_MUST_USE sdb_status sdb_limiter_new(const sdb_allocator *allocator,
                                                const sdb_rate *rates, size_t count,
                                                sdb_limiter **out_limiter);
/*
 * The same within another: what it lets through the other has, too, and so on upwards ("10 a second
 * for each user, 100 for their company, 1000 in all"). Up to SDB_LIMITER_DEPTH_MOST lie within each
 * other: SDB_LIMIT. `outer` is borrowed until this one is freed, and gives the memory.
 */
SDB_API SDB_MUST_USE sdb_status sdb_limiter_within(sdb_limiter *outer, const sdb_rate *rates,
                                                   size_t count, sdb_limiter **out_limiter);
SDB_API void sdb_limiter_free(sdb_limiter *limiter); /* NULL is allowed */

/*
 * Asks for `cost` at a time: 1 if it is let through, 0 if it is refused, and then nothing is
 * counted. *out_answer may be NULL.
 */
SDB_API int sdb_limiter_take(sdb_limiter *limiter, uint64_t cost, uint64_t now_ns,
                             sdb_rate_answer *out_answer);

/*
 * Runs a call, of cost 1, as soon as the limiter lets it, within `patience_ns`. SDB_LIMIT: that
 * would take longer; the call was not made. Otherwise the call's answer.
 */
SDB_API SDB_MUST_USE sdb_status sdb_limiter_call(sdb_limiter *limiter, uint64_t patience_ns,
                                                 sdb_call call);

/* ---- breakers ----------------------------------------------------------------------------- */

/*
 *   CLOSED     calls go through, and are judged
 *   OPEN       none does, for a while
 *   HALF_OPEN  a few do, to see whether it has become better
 */
typedef enum sdb_breaker_state {
    SDB_BREAKER_CLOSED = 0,
    SDB_BREAKER_OPEN,
    SDB_BREAKER_HALF_OPEN
} sdb_breaker_state;

/* A breaker has changed. Called by the thread that made it, which holds no lock. */
typedef void (*sdb_breaker_fn)(void *context, sdb_breaker_state from, sdb_breaker_state to);

typedef struct sdb_breaker_options {
    size_t size;             /* sizeof(sdb_breaker_options) */
    unsigned calls;          /* the last so many are judged; 100 */
    uint64_t window_ns;      /* not 0: those of this time are, however many */
    unsigned least_calls;    /* of fewer nothing is said; 20, or `calls` if that is less */
    unsigned failed_percent; /* it opens when so many of them have failed; 50 */
    unsigned slow_percent;   /* or have been slow; 50 */
    uint64_t slow_ns;        /* what takes as long is slow; 0: nothing is */
    uint64_t open_ns;        /* so long it stays open; 30 s */
    unsigned probes;         /* calls that it is judged by then, in the same way; 5 */
    unsigned most_at_once;   /* calls on their way at a time, a bulkhead; 0: any number */
    sdb_breaker_fn changed;  /* may be NULL */
    void *context;
} sdb_breaker_options;

/* Every member that is 0 has the value said above. */
#ifdef __cplusplus
#define SDB_BREAKER_OPTIONS_INIT                                                                   \
    sdb_breaker_options{sizeof(sdb_breaker_options), 0, 0, 0, 0, 0, 0, 0, 0, 0, nullptr, nullptr}
#else
#define SDB_BREAKER_OPTIONS_INIT ((sdb_breaker_options){.size = sizeof(sdb_breaker_options)})
#endif

typedef struct sdb_breaker sdb_breaker;

/* options NULL: defaults. *out_breaker is owned: sdb_breaker_free. */
SDB_API SDB_MUST_USE sdb_status sdb_breaker_new(const sdb_allocator *allocator,
                                                const sdb_breaker_options *options,
                                                sdb_breaker **out_breaker);
SDB_API void sdb_breaker_free(sdb_breaker *breaker); /* NULL is allowed */

/*
 * May a call begin? Not 0: yes, and sdb_breaker_leave must follow with this ticket when it has
 * ended. 0: no; *out_wait_ns (NULL is allowed) is how long it stays open, 0 if too many are on
 * their way.
 */
SDB_API unsigned sdb_breaker_enter(sdb_breaker *breaker, uint64_t now_ns, uint64_t *out_wait_ns);
/* A call that was let through has ended; it took so long, and failed or not. */
SDB_API void sdb_breaker_leave(sdb_breaker *breaker, unsigned ticket, uint64_t now_ns,
                               uint64_t took_ns, int failed);

typedef struct sdb_breaker_stats {
    size_t size;               /* sizeof(sdb_breaker_stats), set by the caller */
    sdb_breaker_state state;
    unsigned at_once;          /* calls on their way */
    uint64_t calls, failed, slow; /* that are judged now */
    uint64_t refused;          /* calls, ever */
    uint64_t opened;           /* how often it has */
} sdb_breaker_stats;

SDB_API void sdb_breaker_stat(sdb_breaker *breaker, uint64_t now_ns, sdb_breaker_stats *out_stats);

/*
 * Runs a call if the breaker lets it, and judges it: negative answers are failures, but for
 * SDB_INVALID, SDB_READONLY and SDB_CANCELLED, which are the caller's own doing. SDB_BUSY, with a
 * sentence: it was not made.
 */
SDB_API SDB_MUST_USE sdb_status sdb_breaker_call(sdb_breaker *breaker, sdb_call call);

/* ---- retries ------------------------------------------------------------------------------ */

/* How pauses grow, out of the first one, p: */
typedef enum sdb_backoff {
    SDB_BACKOFF_EXPONENTIAL = 0, /* p 2p 4p 8p … */
    SDB_BACKOFF_LINEAR,          /* p 2p 3p 4p … */
    SDB_BACKOFF_FIBONACCI,       /* p p 2p 3p 5p … */
    SDB_BACKOFF_FIXED,           /* p p p p … */
    SDB_BACKOFF_NONE             /* no pauses */
} sdb_backoff;

/*
 * How chance parts those who failed together: with a pause of d,
 *   FULL          anything up to d: the least load, and the shortest pauses
 *   EQUAL         anything from d/2 to d
 *   DECORRELATED  anything from p to three times the last pause, whatever the backoff
 *   NONE          d
 */
typedef enum sdb_jitter {
    SDB_JITTER_FULL = 0,
    SDB_JITTER_EQUAL,
    SDB_JITTER_DECORRELATED,
    SDB_JITTER_NONE
} sdb_jitter;

/*
 * What may be tried again, for many callers together: each call that ends well earns a tenth of a
 * retry, and `most` are saved up. So a service that is down is asked a tenth more often, and not
 * three times as often. Set `most`, leave the rest 0; it begins full.
 */
typedef struct sdb_retry_budget {
    unsigned most;
    uint64_t spent; /* the library's */
} sdb_retry_budget;

typedef struct sdb_retry_options {
    size_t size;              /* sizeof(sdb_retry_options) */
    sdb_backoff backoff;
    sdb_jitter jitter;
    uint64_t first_ns;        /* the first pause, p; 10 ms */
    uint64_t most_ns;         /* no pause is longer; 10 s */
    unsigned tries;           /* with the first; 0: as many as fit into the time */
    uint64_t within_ns;       /* no try begins later than that after the first; 30 s */
    sdb_retry_budget *budget; /* shared by many; NULL: none */
    /* Is it worth trying again after this answer? NULL: after CONFLICT, BUSY, TIMEOUT and PEER. */
    int (*is_passing)(void *context, sdb_status status);
    /* Asked every 10 ms while sdb_retry_call waits: not 0 ends it. NULL: nothing does. */
    int (*is_cancelled)(void *context);
    void *context;            /* for both */
} sdb_retry_options;

/* Every member that is 0 has the value said above. */
#ifdef __cplusplus
#define SDB_RETRY_OPTIONS_INIT                                                                     \
    sdb_retry_options{sizeof(sdb_retry_options), SDB_BACKOFF_EXPONENTIAL, SDB_JITTER_FULL, 0, 0,   \
                      0, 0, nullptr, nullptr, nullptr, nullptr}
#else
#define SDB_RETRY_OPTIONS_INIT ((sdb_retry_options){.size = sizeof(sdb_retry_options)})
#endif

/*
 * Tries that belong together, where you wait yourself: in an event loop, say. The caller's
 * storage; there is nothing to free.
 */
typedef struct sdb_retry {
    sdb_retry_options options;
    uint64_t begun_ns, last_ns, random; /* the library's */
    unsigned failed;                    /* tries so far */
} sdb_retry;

/*
 * The first try is about to begin. options NULL: defaults; copied. `seed`: any number, another one
 * for each.
 */
SDB_API void sdb_retry_begin(sdb_retry *retry, const sdb_retry_options *options, uint64_t now_ns,
                             uint64_t seed);
/* A try has failed. 1: try again after *out_wait_ns. 0: it is no use, or no time. */
SDB_API int sdb_retry_again(sdb_retry *retry, uint64_t now_ns, uint64_t *out_wait_ns);
/* A try has ended well: that earns for the budget, if there is one. */
SDB_API void sdb_retry_done(sdb_retry *retry);

/*
 * Runs a call until it ends well, or with an answer that trying again does not change, or it is no
 * use any more: then its last answer. SDB_CANCELLED: is_cancelled said so while it waited.
 */
SDB_API SDB_MUST_USE sdb_status sdb_retry_call(const sdb_retry_options *options, sdb_call call);

#ifdef __cplusplus
}
#endif
#endif
