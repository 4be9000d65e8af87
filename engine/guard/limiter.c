/* SPDX-License-Identifier: Apache-2.0 */
/*
 * limiter.c: rates that hold together, for any number of threads.
 *
 * Idea: each rate is asked with a copy of its state; the copies count if all of them say yes.
 * Invariants: I1 a limiter is locked before the one that it lies within.
 * Costs: one lock for each of these; under 50 ns for one rate.
 * Not here: the rates (rate.c), waiting (guarded.c).
 */
#include <pthread.h>
#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/guard/guarded.h"
#include "engine/guard/rate.h"

struct sdb_limiter {
    const sdb_allocator *allocator;
    sdb_limiter *outer; /* NULL: it lies within none */
    pthread_mutex_t lock;
    uint64_t last_ns; /* the latest time of all: who read the clock before may come after */
    size_t count;
    sdb_rate rates[SDB_LIMITER_RATES_MOST];
    struct rate_state states[SDB_LIMITER_RATES_MOST];
};

sdb_status sdb_limiter_new(const sdb_allocator *allocator, const sdb_rate *rates, size_t count,
                           sdb_limiter **out_limiter)
{
    sdb_limiter *l;

    if (!rates || !out_limiter) return FAIL(SDB_INVALID, "sdb_limiter_new: an argument is NULL");
    if (count == 0 || count > SDB_LIMITER_RATES_MOST)
        return FAIL(SDB_INVALID, "a limiter must have 1 to %d rates, got %zu",
                    SDB_LIMITER_RATES_MOST, count);
    for (size_t i = 0; i < count; i++) {
        const char *wrong = sdb__rate_judge(&rates[i]);

        if (wrong) return FAIL(SDB_INVALID, "rate %zu of the limiter: %s", i, wrong);
    }
    if (!allocator) allocator = &sdb__mem_default;
    l = sdb__mem_zalloc(allocator, 1, sizeof *l);
    if (!l) return SDB_NOMEM;
    l->allocator = allocator;
    l->count = count;
    (void)pthread_mutex_init(&l->lock, NULL);
    for (size_t i = 0; i < count; i++) {
        l->rates[i] = rates[i];
        if (rates[i].kind != SDB_RATE_LOG) continue;
        l->states[i].log = sdb__mem_alloc(allocator, (size_t)rates[i].count * sizeof(uint64_t));
        if (l->states[i].log) continue;
        sdb_limiter_free(l);
        return SDB_NOMEM;
    }
    *out_limiter = l;
    return SDB_OK;
}

sdb_status sdb_limiter_within(sdb_limiter *outer, const sdb_rate *rates, size_t count,
                              sdb_limiter **out_limiter)
{
    unsigned depth = 1;

    if (!outer) return FAIL(SDB_INVALID, "sdb_limiter_within: outer is NULL");
    for (const sdb_limiter *l = outer; l; l = l->outer) depth++;
    if (depth > SDB_LIMITER_DEPTH_MOST)
        return FAIL(SDB_LIMIT, "limiters can be nested at most %d deep", SDB_LIMITER_DEPTH_MOST);
    TRY(sdb_limiter_new(outer->allocator, rates, count, out_limiter));
    (*out_limiter)->outer = outer;
    return SDB_OK;
}

void sdb_limiter_free(sdb_limiter *l)
{
    if (!l) return;
    for (size_t i = 0; i < l->count; i++) sdb__mem_free(l->allocator, l->states[i].log);
    (void)pthread_mutex_destroy(&l->lock);
    sdb__mem_free(l->allocator, l);
}

/* What the rates have said so far: those that let it through, and the others. */
struct verdict {
    sdb_rate_answer passed, refused;
    uint64_t free_ns;
    bool passes;
};

/* Asks a limiter and those around it; each counts it if all of them have let it through. */
static void ask(sdb_limiter *l, uint64_t cost, uint64_t now_ns, uint64_t most_wait_ns,
                struct verdict *v)
{
    struct rate_state states[SDB_LIMITER_RATES_MOST];

    (void)pthread_mutex_lock(&l->lock);
    if (now_ns < l->last_ns) now_ns = l->last_ns;
    l->last_ns = now_ns;
    memcpy(states, l->states, l->count * sizeof *states);
    for (size_t i = 0; i < l->count; i++) {
        sdb_rate_answer one;
        sdb_rate_answer *all;
        bool lets;

        if (l->rates[i].kind == SDB_RATE_LOG) { /* what is over goes for good: the log is no copy */
            (void)sdb__rate_take(&l->rates[i], &l->states[i], 0, now_ns, most_wait_ns, &one);
            states[i] = l->states[i];
        }
        lets = sdb__rate_take(&l->rates[i], &states[i], cost, now_ns, most_wait_ns, &one);
        all = lets ? &v->passed : &v->refused;
        v->passes = v->passes && lets;
        if (one.wait_ns > all->wait_ns) all->wait_ns = one.wait_ns;
        if (one.left < all->left) all->left = one.left;
        if (one.free_ns > v->free_ns) v->free_ns = one.free_ns;
    }
    if (l->outer) ask(l->outer, cost, now_ns, most_wait_ns, v);
    if (v->passes) memcpy(l->states, states, l->count * sizeof *states);
    (void)pthread_mutex_unlock(&l->lock);
}

bool sdb__limiter_take(sdb_limiter *l, uint64_t cost, uint64_t now_ns, uint64_t most_wait_ns,
                       sdb_rate_answer *out)
{
    struct verdict v = {.passed.left = UINT64_MAX, .refused.left = UINT64_MAX, .passes = true};

    ask(l, cost, now_ns, most_wait_ns, &v);
    *out = v.passes ? v.passed : v.refused;
    out->free_ns = v.free_ns;
    return v.passes;
}

int sdb_limiter_take(sdb_limiter *limiter, uint64_t cost, uint64_t now_ns,
                     sdb_rate_answer *out_answer)
{
    sdb_rate_answer answer;
    bool passes = sdb__limiter_take(limiter, cost, now_ns, UINT64_MAX, &answer);

    if (out_answer) *out_answer = answer;
    return passes;
}
