/* SPDX-License-Identifier: Apache-2.0 */
/*
 * promise.c
 *
 * Idea: a promise has a list of those that follow it, to which anybody may add until it is closed
 *   with the end. A follower is a promise itself, and says what is to be called for it. Whose turn
 *   has come goes to a pool, or to a list of the thread's own, which its lowest call works off: so
 *   a chain of any length takes the stack of one.
 *
 *     kept ──followers──▶ then(parse) ──followers──▶ then(count)
 *
 *   Nobody refers to a promise that has not ended but who may end it or waits for it: so when there
 *   is nobody left it is known, and those that follow are told.
 *
 * Invariants: I1 who takes the state from PENDING alone writes the outcome. I2 a promise that ended
 *   as another did refers to the one whose outcome it really is, never to one between. I3 whoever
 *   is in a list is referred to by it.
 * Costs: some 100 bytes and two atomic exchanges a promise; a pool's, where there is one.
 * Not here: threads (workers.c).
 */
#include <stdatomic.h>
#include <sdb/promise.h>

#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/platform/futex.h"
#include "engine/sync/promise.h"

enum { PENDING, ENDING, ENDED };

struct sdb_promise {
    const sdb_allocator *allocator;
    _Atomic uint32_t references;
    futex state;
    sdb_outcome outcome;   /* what follows: once ENDED */
    char *sentence;        /* of a broken one; NULL: there is none, or was no memory */
    sdb_promise *source;   /* not NULL: whose outcome it has */
    _Atomic(sdb_promise *) followers; /* the last first; &closed: there will be no more */
    sdb_promise *next;     /* in such a list, or in a thread's */
    /* what is to be called for it */
    sdb_promise *before;   /* a reference to what it is told of, from its end on */
    sdb_promise_when when;
    sdb_promise_fn fn;     /* NULL: it ends as `before` did */
    void *context;
    sdb_workers *workers;
    sdb_task task;
};

static sdb_promise closed;

sdb_status sdb_promise_new(const sdb_allocator *allocator, sdb_promise **out_promise)
{
    sdb_promise *p;

    if (!out_promise) return FAIL(SDB_INVALID, "sdb_promise_new: out_promise is NULL");
    if (!allocator) allocator = &sdb__mem_default;
    p = sdb__mem_zalloc(allocator, 1, sizeof *p);
    if (!p) return SDB_NOMEM;
    p->allocator = allocator;
    atomic_init(&p->references, 1);
    *out_promise = p;
    return SDB_OK;
}

sdb_promise *sdb_promise_retain(sdb_promise *p)
{
    atomic_fetch_add_explicit(&p->references, 1, memory_order_relaxed);
    return p;
}

int sdb_promise_has_ended(const sdb_promise *p)
{
    return atomic_load(&((sdb_promise *)(uintptr_t)p)->state) == ENDED;
}

void sdb_promise_release(sdb_promise *p)
{
    if (!p || atomic_fetch_sub(&p->references, 1) != 1) return;
    if (!sdb_promise_has_ended(p)) {
        atomic_store(&p->references, 1);
        (void)FAIL(SDB_CANCELLED, "the promise was abandoned before it was fulfilled or rejected");
        (void)sdb_promise_end(p, SDB_CANCELLED, NULL, NULL);
        sdb_promise_release(p); /* unless those that follow still need it */
        return;
    }
    if (p->outcome.drop) p->outcome.drop(p->outcome.value);
    sdb_promise_release(p->source); /* which has none itself (I2) */
    sdb__mem_free(p->allocator, p->sentence);
    sdb__mem_free(p->allocator, p);
}

/* ---- whose turn has come ------------------------------------------------------------------ */

static void settle(sdb_promise *p, sdb_outcome outcome);

void sdb__promise_end_as(sdb_promise *p, sdb_promise *ended)
{
    uint32_t pending = PENDING;

    if (!atomic_compare_exchange_strong(&p->state, &pending, ENDING)) return;
    p->source = sdb_promise_retain(ended->source ? ended->source : ended);
    settle(p, (sdb_outcome){.status = p->source->outcome.status,
                            .value = p->source->outcome.value});
}

static bool is_called(const sdb_promise *p, sdb_status status)
{
    if (!p->fn) return false;
    if (p->when == SDB_THEN_ENDED) return true;
    return (status == SDB_OK) == (p->when == SDB_THEN_KEPT) &&
           (!sdb_promise_has_ended(p) || MUTANT(cancelled_promise_followed));
}

static void follow(sdb_promise *p, sdb_promise *before);

/* Calls what is to be called now that the one before has ended. The list's reference ends here. */
static void take_turn(sdb_promise *p)
{
    sdb_promise *before = p->before, *source = before->source ? before->source : before;
    sdb_outcome told = before->outcome, answer;

    if (!is_called(p, told.status)) {
        sdb__promise_end_as(p, before);
    } else {
        if (told.status != SDB_OK)
            (void)FAIL(told.status, "%s", source->sentence ? source->sentence : "");
        answer = p->fn(p->context, told.status, told.value);
        p->fn = NULL;
        if (answer.promise) {
            follow(p, answer.promise);
            sdb_promise_release(answer.promise);
        } else if (answer.status == SDB_OK && answer.value && answer.value == told.value) {
            sdb__promise_end_as(p, before);
        } else {
            (void)sdb_promise_end(p, answer.status, answer.value, answer.drop);
        }
    }
    sdb_promise_release(before);
    sdb_promise_release(p);
}

static void take_turn_in_pool(void *context, sdb_status status)
{
    (void)status; /* though the pool is closing: what has begun is brought to its end */
    take_turn(context);
}

/* Those whose turn has come on this thread. */
static _Thread_local struct {
    sdb_promise *first, *last;
    bool is_working;
} turns;

static void work_off(void)
{
    sdb_promise *p;

    if (turns.is_working) return;
    turns.is_working = true;
    while ((p = turns.first) != NULL) {
        turns.first = p->next;
        take_turn(p);
    }
    turns.is_working = false;
}

/* Has p take its turn: `before` has ended. */
static void give_turn(sdb_promise *p, sdb_promise *before)
{
    p->before = sdb_promise_retain(before);
    if (p->workers && p->fn) {
        p->task = (sdb_task){.run = take_turn_in_pool, .context = p};
        if (sdb_workers_give(p->workers, &p->task) == SDB_OK) return;
    }
    p->next = NULL;
    *(turns.first ? &turns.last->next : &turns.first) = p;
    turns.last = p;
}

/* Has p take its turn when `before` has ended. */
static void follow(sdb_promise *p, sdb_promise *before)
{
    sdb_promise *first = atomic_load(&before->followers);

    (void)sdb_promise_retain(p); /* I3 */
    do {
        if (first == &closed) {
            give_turn(p, before);
            work_off();
            return;
        }
        p->next = first;
    } while (!atomic_compare_exchange_weak(&before->followers, &first, p));
}

/* ---- ends --------------------------------------------------------------------------------- */

/* Writes the outcome of a promise that this thread has taken from PENDING, and tells everybody. */
static void settle(sdb_promise *p, sdb_outcome outcome)
{
    sdb_promise *last, *in_order = NULL, *next;

    p->outcome = outcome;
    if (outcome.status != SDB_OK && !p->source)
        p->sentence = sdb__mem_strdup(p->allocator, sdb_errmsg());
    atomic_store(&p->state, ENDED);
    last = atomic_exchange(&p->followers, &closed);
    sdb__futex_wake(&p->state, FUTEX_ALL);
    for (; last; last = next) {
        next = last->next;
        last->next = in_order;
        in_order = last;
    }
    for (; in_order; in_order = next) {
        next = in_order->next;
        give_turn(in_order, p);
    }
    work_off();
}

int sdb_promise_end(sdb_promise *p, sdb_status status, void *value, void (*drop)(void *value))
{
    uint32_t pending = PENDING;
    bool ends = atomic_compare_exchange_strong(&p->state, &pending, ENDING);

    if (ends)
        settle(p, status == SDB_OK ? (sdb_outcome){.value = value, .drop = drop}
                                   : (sdb_outcome){.status = status});
    if (drop && (!ends || status != SDB_OK)) drop(value); /* it may change the sentence */
    return ends;
}

sdb_status sdb_promise_wait(sdb_promise *p, uint64_t deadline_ns, void **out_value)
{
    const sdb_promise *source;
    bool in_time = true;
    uint32_t state;

    while ((state = atomic_load(&p->state)) != ENDED && in_time)
        in_time = deadline_ns != 0 && sdb__futex_wait(&p->state, state, deadline_ns);
    if (state != ENDED) return FAIL(SDB_TIMEOUT, "timed out waiting for the promise");
    source = p->source ? p->source : p;
    if (p->outcome.status != SDB_OK)
        return FAIL(p->outcome.status, "%s", source->sentence ? source->sentence : "");
    if (out_value) *out_value = p->outcome.value;
    return SDB_OK;
}

/* ---- what follows ------------------------------------------------------------------------- */

sdb_status sdb_promise_then(sdb_promise *p, sdb_workers *workers, sdb_promise_when when,
                            sdb_promise_fn fn, void *context, sdb_promise **out_next)
{
    sdb_promise *next;

    if (!p || !fn) return FAIL(SDB_INVALID, "sdb_promise_then: an argument is NULL");
    if ((unsigned)when > SDB_THEN_ENDED)
        return FAIL(SDB_INVALID, "sdb_promise_then: unknown condition %d", (int)when);
    TRY(sdb_promise_new(p->allocator, &next));
    next->workers = workers;
    next->when = when;
    next->fn = fn;
    next->context = context;
    follow(next, p);
    if (out_next)
        *out_next = next;
    else
        sdb_promise_release(next);
    return SDB_OK;
}

sdb_status sdb_promise_run(const sdb_allocator *allocator, sdb_workers *workers, sdb_promise_fn fn,
                           void *context, sdb_promise **out_promise)
{
    sdb_promise *start;
    sdb_status status;

    TRY(sdb_promise_new(allocator, &start));
    (void)sdb_promise_end(start, SDB_OK, NULL, NULL);
    status = sdb_promise_then(start, workers, SDB_THEN_KEPT, fn, context, out_promise);
    sdb_promise_release(start);
    return status;
}
