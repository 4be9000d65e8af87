/* SPDX-License-Identifier: Apache-2.0 */
/*
 * retry.c: how long to wait before something is tried again, and when to give up.
 *
 * Invariants: I1 no pause is longer than most_ns, and no try begins later than within_ns after the
 *   first. I2 of many calls that all fail, sharing a budget, no more are tried again than `most`
 *   and a tenth of those that ended well.
 * Source: Brooker, Exponential Backoff and Jitter, AWS 2015, for the kinds of jitter; budgets as in
 *   Finagle and gRPC. Not here: sleeping (guarded.c).
 */
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/guard/backoff.h"
#include "engine/guard/guarded.h"

enum { FIRST_MS = 10, MOST_S = 10, WITHIN_S = 30, BUDGET = 10 };
enum { RETRY_COST = 10 }; /* successes that earn one */

void sdb_retry_begin(sdb_retry *r, const sdb_retry_options *options, uint64_t now_ns, uint64_t seed)
{
    *r = (sdb_retry){.options = SDB_RETRY_OPTIONS_INIT, .begun_ns = now_ns, .random = seed};
    if (options) r->options = *options;
    if (!r->options.first_ns) r->options.first_ns = FIRST_MS * SDB_MS_NS;
    if (!r->options.most_ns) r->options.most_ns = MOST_S * SDB_SECOND_NS;
    if (!r->options.within_ns) r->options.within_ns = WITHIN_S * SDB_SECOND_NS;
    r->last_ns = r->options.first_ns;
}

/* The pause after so many failures, before chance has its say. */
static uint64_t grown(const sdb_retry_options *o, unsigned failed)
{
    uint64_t pause = o->first_ns, before = 0;

    if (o->backoff == SDB_BACKOFF_NONE) return 0;
    if (o->backoff == SDB_BACKOFF_LINEAR) return failed > o->most_ns / pause ? o->most_ns
                                                                             : pause * failed;
    while (--failed && pause < o->most_ns && o->backoff != SDB_BACKOFF_FIXED) {
        uint64_t next = pause + (o->backoff == SDB_BACKOFF_FIBONACCI ? before : pause);

        before = pause;
        pause = next < pause ? UINT64_MAX : next;
    }
    return pause < o->most_ns ? pause : o->most_ns;
}

uint64_t sdb__retry_backoff(uint64_t first, uint64_t max, uint64_t failures)
{
    enum { SATURATED = 65 }; /* 64 doublings reach any maximum */
    const sdb_retry_options options = {
        .backoff = SDB_BACKOFF_EXPONENTIAL, .first_ns = first, .most_ns = max};

    if (failures > SATURATED) failures = SATURATED;
    return grown(&options, failures ? (unsigned)failures : 1);
}

/* Anything from `least` to `most`. */
static uint64_t between(sdb_retry *r, uint64_t least, uint64_t most)
{
    uint64_t span = most > least ? most - least : 0;

    return span == UINT64_MAX ? random_next(&r->random)
                              : least + random_next(&r->random) % (span + 1);
}

static uint64_t choose_pause(sdb_retry *r)
{
    const sdb_retry_options *o = &r->options;
    uint64_t pause = grown(o, r->failed);

    switch (o->jitter) {
    case SDB_JITTER_FULL: return between(r, 0, pause);
    case SDB_JITTER_EQUAL: return between(r, pause - pause / 2, pause);
    case SDB_JITTER_DECORRELATED:
        pause = r->last_ns > o->most_ns / 3 ? o->most_ns : r->last_ns * 3;
        r->last_ns = between(r, o->first_ns < pause ? o->first_ns : pause, pause);
        return r->last_ns;
    case SDB_JITTER_NONE: break;
    }
    return pause;
}

static unsigned budget_most(const sdb_retry_budget *budget)
{
    return budget->most ? budget->most : BUDGET;
}

/* Takes a retry out of the budget. */
static bool spend(sdb_retry_budget *budget)
{
    uint64_t spent = __atomic_load_n(&budget->spent, __ATOMIC_RELAXED);

    do {
        if (spent + RETRY_COST > (uint64_t)budget_most(budget) * RETRY_COST) return false;
    } while (!__atomic_compare_exchange_n(&budget->spent, &spent, spent + RETRY_COST, true,
                                          __ATOMIC_RELAXED, __ATOMIC_RELAXED));
    return true;
}

int sdb_retry_again(sdb_retry *r, uint64_t now_ns, uint64_t *out_wait_ns)
{
    uint64_t gone = now_ns - r->begun_ns, wait;

    r->failed++;
    if (r->options.tries && r->failed >= r->options.tries) return 0;
    wait = choose_pause(r);
    if (gone > r->options.within_ns) return 0;
    if (wait > r->options.within_ns - gone && !MUTANT(pause_passes_the_deadline)) return 0;
    if (r->options.budget && !spend(r->options.budget)) return 0;
    *out_wait_ns = wait;
    return 1;
}

void sdb_retry_done(sdb_retry *r)
{
    uint64_t spent, *at;

    if (!r->options.budget) return;
    at = &r->options.budget->spent;
    spent = __atomic_load_n(at, __ATOMIC_RELAXED);
    while (spent && !__atomic_compare_exchange_n(at, &spent, spent - 1, true, __ATOMIC_RELAXED,
                                                 __ATOMIC_RELAXED))
        continue;
}

bool sdb__retry_is_passing(const sdb_retry *r, sdb_status status)
{
    if (r->options.is_passing) return r->options.is_passing(r->options.context, status) != 0;
    return status == SDB_CONFLICT || status == SDB_BUSY || status == SDB_TIMEOUT ||
           status == SDB_PEER;
}
