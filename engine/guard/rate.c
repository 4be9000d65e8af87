/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rate.c
 *
 * Idea: tokens that come in steadily are time, so a bucket is one number: when all that was taken
 *   will have come in. A refusal changes nothing but windows that are over.
 *
 *     BUCKET, burst 3     ├─────────┤ what a full one is worth
 *                     now ▼   at ▼        one more fits if `at` then stays within it
 *
 * Invariants: I1 `used` is at most the rate's count. I2 of a WINDOW no more than `count` pass in
 *   any aligned period, of a LOG in any period at all. I3 who asks again after wait_ns passes, if
 *   nobody else did. I4 a clock that is set back costs a bucket no more than its burst.
 * Costs: some ns; a LOG's time in the number of those that have gone since.
 * Source: the generic cell rate algorithm, ITU-T I.371 (BUCKET, QUEUE). SLIDING takes what passed
 *   in the window before as spread evenly over it.
 * Not here: locks, several rates together (limiter.c). Rates of more than 10^9 a second.
 */
#include "engine/guard/rate.h"

#include "engine/base/mutant.h"

__extension__ typedef unsigned __int128 wide;

#define LONGEST_NS (UINT64_C(1) << 62)

/* a × b / c, rounded down, or the most there is. */
static uint64_t scale(uint64_t a, uint64_t b, uint64_t c)
{
    wide result = (wide)a * b / c;

    return result > UINT64_MAX ? UINT64_MAX : (uint64_t)result;
}

static uint64_t add(uint64_t a, uint64_t b)
{
    return a > UINT64_MAX - b ? UINT64_MAX : a + b;
}

const char *sdb__rate_judge(const sdb_rate *rate)
{
    if ((unsigned)rate->kind > SDB_RATE_LOG) return "unknown rate kind";
    if (rate->count == 0 || rate->period_ns == 0)
        return "the count and the period must be at least 1";
    if (rate->kind == SDB_RATE_LOG && rate->count > SDB_RATE_LOG_MOST)
        return "the count of a LOG rate must be at most 1048576: use SLIDING instead";
    return NULL;
}

/* BUCKET and QUEUE: the burst as time. */
static uint64_t burst_ns(const sdb_rate *r)
{
    uint64_t ns = scale(r->burst ? r->burst : r->count, r->period_ns, r->count);

    return ns < LONGEST_NS ? ns : LONGEST_NS;
}

/*
 * A time that is a little before what was noted: another thread's, or a clock that was set back. It
 * counts as then.
 */
static uint64_t not_before(const sdb_rate *r, uint64_t now, uint64_t noted)
{
    return now < noted && noted - now <= r->period_ns ? noted : now;
}

static bool take_bucket(const sdb_rate *r, struct rate_state *s, uint64_t cost, uint64_t now,
                        sdb_rate_answer *out)
{
    uint64_t most = burst_ns(r), owed = s->at > now ? s->at - now : 0, takes;
    wide exact; /* in parts of a nanosecond, of `count` */
    bool passes;

    if (!owed) s->used = 0;
    exact = (wide)cost * r->period_ns + s->used;
    takes = exact / r->count > LONGEST_NS ? UINT64_MAX : (uint64_t)(exact / r->count);
    /* what is owed in parts of a nanosecond does not make a burst more than one */
    if (takes > most && cost <= (r->burst ? r->burst : r->count)) takes = most;
    if (owed > most) owed = most;
    passes = add(owed, takes) <= most;
    out->wait_ns = passes ? 0 : takes > most ? UINT64_MAX : owed + takes - most;
    if (passes) {
        owed += takes;
        s->used = (uint64_t)(exact % r->count); /* what was not paid yet */
    }
    s->at = now + owed;
    exact = (wide)(most - owed + 1) * r->count - 1 - s->used;
    out->left = exact / r->period_ns > UINT64_MAX ? UINT64_MAX : (uint64_t)(exact / r->period_ns);
    out->free_ns = owed;
    return passes;
}

static bool take_queue(const sdb_rate *r, struct rate_state *s, uint64_t cost, uint64_t now,
                       uint64_t most_wait, sdb_rate_answer *out)
{
    uint64_t most = burst_ns(r), owed = s->at > now ? s->at - now : 0;
    bool passes = owed <= most && owed <= most_wait;

    out->wait_ns = passes || owed > most_wait ? owed : owed - most;
    if (passes) owed = add(owed, scale(cost, r->period_ns, r->count));
    s->at = add(now, owed);
    out->left = owed > most ? 0 : add(scale(most - owed, r->count, r->period_ns), 1);
    out->free_ns = owed;
    return passes;
}

static bool take_window(const sdb_rate *r, struct rate_state *s, uint64_t cost, uint64_t now,
                        sdb_rate_answer *out)
{
    uint64_t begin, rest;
    bool passes;

    now = not_before(r, now, s->at);
    begin = now - now % r->period_ns;
    rest = r->period_ns - (now - begin);
    if (s->at != begin) s->used = 0;
    s->at = begin;
    passes = cost <= r->count - s->used;
    out->wait_ns = passes ? 0 : cost > r->count ? UINT64_MAX : rest;
    if (passes) s->used += cost;
    out->left = r->count - s->used;
    out->free_ns = s->used ? rest : 0;
    return passes;
}

/* When, from the beginning of a window on, no more than `room` of those before it still count. */
static uint64_t until_room(uint64_t period, uint64_t before, uint64_t room)
{
    return before <= room ? 0 : period - scale(room, period, before);
}

static bool take_sliding(const sdb_rate *r, struct rate_state *s, uint64_t cost, uint64_t now,
                         sdb_rate_answer *out)
{
    uint64_t passed, begin, period = r->period_ns, counts;
    bool passes;

    now = not_before(r, now, s->at);
    passed = now % period;
    begin = now - passed;
    if (s->at != begin) {
        s->before = begin - s->at == period && !MUTANT(window_before_forgotten) ? s->used : 0;
        s->used = 0;
        s->at = begin;
    }
    counts = s->before - scale(s->before, passed, period); /* rounded up: I3 */
    passes = cost <= r->count && counts <= r->count - cost && s->used <= r->count - cost - counts;
    if (passes) {
        out->wait_ns = 0;
        s->used += cost;
    } else if (cost > r->count) {
        out->wait_ns = UINT64_MAX;
    } else if (s->used <= r->count - cost) {
        out->wait_ns = until_room(period, s->before, r->count - cost - s->used) - passed;
    } else {
        out->wait_ns = period - passed + until_room(period, s->used, r->count - cost);
    }
    counts += s->used;
    out->left = counts < r->count ? r->count - counts : 0;
    out->free_ns = s->used ? 2 * period - passed : s->before ? period - passed : 0;
    return passes;
}

/* The time of the one that passed as the i-th of those in the log; 0: the oldest. */
static uint64_t logged(const sdb_rate *r, const struct rate_state *s, uint64_t i)
{
    return s->log[(s->at + r->count - s->used + i) % r->count];
}

static bool take_log(const sdb_rate *r, struct rate_state *s, uint64_t cost, uint64_t now,
                     sdb_rate_answer *out)
{
    bool passes;

    if (s->used) now = not_before(r, now, logged(r, s, s->used - 1));
    while (s->used && now - logged(r, s, 0) >= r->period_ns) s->used--;
    passes = cost <= r->count - s->used;
    out->wait_ns = 0;
    if (cost > r->count)
        out->wait_ns = UINT64_MAX;
    else if (!passes)
        out->wait_ns = logged(r, s, s->used + cost - r->count - 1) + r->period_ns - now;
    for (uint64_t i = 0; passes && i < cost; i++) {
        s->log[s->at] = now;
        s->at = (s->at + 1) % r->count;
        s->used++;
    }
    out->left = r->count - s->used;
    out->free_ns = s->used ? logged(r, s, s->used - 1) + r->period_ns - now : 0;
    return passes;
}

bool sdb__rate_take(const sdb_rate *rate, struct rate_state *state, uint64_t cost, uint64_t now_ns,
                    uint64_t most_wait_ns, sdb_rate_answer *out)
{
    switch (rate->kind) {
    case SDB_RATE_BUCKET: return take_bucket(rate, state, cost, now_ns, out);
    case SDB_RATE_QUEUE: return take_queue(rate, state, cost, now_ns, most_wait_ns, out);
    case SDB_RATE_WINDOW: return take_window(rate, state, cost, now_ns, out);
    case SDB_RATE_SLIDING: return take_sliding(rate, state, cost, now_ns, out);
    case SDB_RATE_LOG: break;
    }
    return take_log(rate, state, cost, now_ns, out);
}
