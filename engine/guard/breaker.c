/* SPDX-License-Identifier: Apache-2.0 */
/*
 * breaker.c
 *
 * Idea: the calls that are judged stand in a ring of slots, of one call each or of a tenth of the
 *   window's time, and their sum is kept. Each change of state begins a new epoch; a call that
 *   began in another one says nothing any more.
 *
 *     CLOSED ──too many failed, or slow──→ OPEN ──open_ns──→ HALF_OPEN ──as many again──→ OPEN
 *        ↑                                                       └──few──→ CLOSED
 *
 * Invariants: I1 `sum` is the sum of the slots. I2 HALF_OPEN lets `probes` calls begin in each
 *   open_ns.
 * Costs: one lock; over a time, ten slots to look at.
 * Source: Nygard, Release It!, 2007; windows by number and by time, and slow calls, as users know
 *   them of resilience4j. Not here: making calls (guarded.c).
 */
#include <pthread.h>

#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/guard/guarded.h"

enum { TIME_SLOTS = 10, CALLS = 100, LEAST_CALLS = 20, PERCENT = 50, PROBES = 5, OPEN_S = 30 };

struct slot {
    uint64_t number; /* which tenth of a window; not used by call */
    uint32_t calls, failed, slow;
};

struct sdb_breaker {
    const sdb_allocator *allocator;
    sdb_breaker_options options;
    pthread_mutex_t lock;
    sdb_breaker_state state;
    unsigned epoch;          /* of this state; never 0 */
    uint64_t since_ns;       /* that it began */
    unsigned probes_left;    /* that may begin in HALF_OPEN */
    unsigned at_once;
    uint64_t refused, opened;
    struct slot sum;
    uint64_t next;           /* calls so far, in this state */
    unsigned slot_count;
    struct slot slots[];
};

static void set_defaults(sdb_breaker_options *o)
{
    if (!o->calls) o->calls = CALLS;
    if (!o->least_calls) o->least_calls = LEAST_CALLS;
    if (!o->window_ns && o->least_calls > o->calls) o->least_calls = o->calls;
    if (!o->failed_percent) o->failed_percent = PERCENT;
    if (!o->slow_percent) o->slow_percent = PERCENT;
    if (!o->open_ns) o->open_ns = OPEN_S * SDB_SECOND_NS;
    if (!o->probes) o->probes = PROBES;
}

sdb_status sdb_breaker_new(const sdb_allocator *allocator, const sdb_breaker_options *options,
                           sdb_breaker **out_breaker)
{
    sdb_breaker_options o = SDB_BREAKER_OPTIONS_INIT;
    sdb_breaker *b;
    unsigned count;

    if (!out_breaker) return FAIL(SDB_INVALID, "sdb_breaker_new: out_breaker is NULL");
    if (options && options->size != sizeof o)
        return FAIL(SDB_INVALID,
                    "sdb_breaker_new: options.size is %zu, not %zu: initialize with "
                    "SDB_BREAKER_OPTIONS_INIT",
                    options->size, sizeof o);
    if (options) o = *options;
    set_defaults(&o);
    if (o.failed_percent > 100 || o.slow_percent > 100)
        return FAIL(SDB_INVALID,
                    "a circuit breaker threshold must be between 1 and 100 percent, got %u",
                    o.failed_percent > 100 ? o.failed_percent : o.slow_percent);
    if (o.calls > SDB_RATE_LOG_MOST)
        return FAIL(
            SDB_INVALID,
            "a circuit breaker window can have at most %d calls, got %u: use window_ns instead",
            SDB_RATE_LOG_MOST, o.calls);
    if (!allocator) allocator = &sdb__mem_default;
    count = o.window_ns ? TIME_SLOTS : o.calls;
    b = sdb__mem_zalloc(allocator, 1, sizeof *b + count * sizeof(struct slot));
    if (!b) return SDB_NOMEM;
    b->allocator = allocator;
    b->options = o;
    b->slot_count = count;
    b->epoch = 1;
    (void)pthread_mutex_init(&b->lock, NULL);
    *out_breaker = b;
    return SDB_OK;
}

void sdb_breaker_free(sdb_breaker *b)
{
    if (!b) return;
    (void)pthread_mutex_destroy(&b->lock);
    sdb__mem_free(b->allocator, b);
}

/* ---- the window --------------------------------------------------------------------------- */

static void empty(sdb_breaker *b, struct slot *slot)
{
    b->sum.calls -= slot->calls;
    b->sum.failed -= slot->failed;
    b->sum.slow -= slot->slow;
    *slot = (struct slot){0};
}

/* Leaves out what is older than the window. Returns the slot that is now. */
static struct slot *advance(sdb_breaker *b, uint64_t now)
{
    uint64_t span = b->options.window_ns / TIME_SLOTS + 1, number = now / span;
    struct slot *slot = &b->slots[number % b->slot_count];

    for (unsigned i = 0; i < b->slot_count; i++)
        if (b->slots[i].calls && b->slots[i].number + b->slot_count <= number)
            empty(b, &b->slots[i]);
    slot->number = number;
    return slot;
}

static void count_call(sdb_breaker *b, uint64_t now, bool failed, bool slow)
{
    struct slot *slot = &b->slots[b->next++ % b->slot_count];

    if (b->state == SDB_BREAKER_CLOSED && b->options.window_ns)
        slot = advance(b, now);
    else if (b->state == SDB_BREAKER_CLOSED)
        empty(b, slot); /* probes all count */
    slot->calls++;
    slot->failed += failed;
    slot->slow += slow;
    b->sum.calls++;
    b->sum.failed += failed;
    b->sum.slow += slow;
}

/* ---- states ------------------------------------------------------------------------------- */

static void change(sdb_breaker *b, sdb_breaker_state to, uint64_t now)
{
    for (unsigned i = 0; i < b->slot_count; i++) empty(b, &b->slots[i]);
    b->next = 0;
    b->state = to;
    if (++b->epoch == 0) b->epoch = 1;
    b->probes_left = b->options.probes;
    b->since_ns = now;
    b->opened += to == SDB_BREAKER_OPEN;
}

/* Does what was counted say that it should change? */
static void judge(sdb_breaker *b, uint64_t now)
{
    const sdb_breaker_options *o = &b->options;
    bool probing = b->state == SDB_BREAKER_HALF_OPEN;
    uint64_t calls = b->sum.calls, failed = b->sum.failed, slow = b->sum.slow;

    if (calls < (probing ? o->probes : o->least_calls)) return;
    if (failed * 100 >= calls * o->failed_percent ||
        (slow && slow * 100 >= calls * o->slow_percent))
        change(b, SDB_BREAKER_OPEN, now);
    else if (probing)
        change(b, SDB_BREAKER_CLOSED, now);
}

/* Lets go of the lock, and tells of a change. */
static void unlock_and_tell(sdb_breaker *b, sdb_breaker_state from)
{
    sdb_breaker_state to = b->state;

    (void)pthread_mutex_unlock(&b->lock);
    if (from != to && b->options.changed) b->options.changed(b->options.context, from, to);
}

unsigned sdb_breaker_enter(sdb_breaker *b, uint64_t now_ns, uint64_t *out_wait_ns)
{
    sdb_breaker_state from;
    uint64_t wait = 0, gone;
    unsigned ticket;

    (void)pthread_mutex_lock(&b->lock);
    from = b->state;
    gone = now_ns > b->since_ns ? now_ns - b->since_ns : 0; /* another thread's time may be later */
    if (from == SDB_BREAKER_OPEN && gone < b->options.open_ns)
        wait = b->options.open_ns - gone;
    else if (from == SDB_BREAKER_OPEN)
        change(b, SDB_BREAKER_HALF_OPEN, now_ns);
    else if (from == SDB_BREAKER_HALF_OPEN && !b->probes_left && gone >= b->options.open_ns) {
        b->probes_left = b->options.probes; /* some may never come back */
        b->since_ns = now_ns;
    }
    ticket = b->state != SDB_BREAKER_OPEN &&
                     (b->state == SDB_BREAKER_CLOSED || b->probes_left) &&
                     (!b->options.most_at_once || b->at_once < b->options.most_at_once)
                 ? b->epoch : 0;
    b->probes_left -= ticket && b->state == SDB_BREAKER_HALF_OPEN;
    b->at_once += ticket != 0;
    b->refused += ticket == 0;
    unlock_and_tell(b, from);
    if (out_wait_ns) *out_wait_ns = wait;
    return ticket;
}

void sdb_breaker_leave(sdb_breaker *b, unsigned ticket, uint64_t now_ns, uint64_t took_ns,
                       int failed)
{
    bool slow = b->options.slow_ns && took_ns >= b->options.slow_ns;
    sdb_breaker_state from;

    (void)pthread_mutex_lock(&b->lock);
    from = b->state;
    b->at_once--;
    if (ticket == b->epoch || MUTANT(late_call_judged)) {
        count_call(b, now_ns, failed != 0, slow);
        judge(b, now_ns);
    }
    unlock_and_tell(b, from);
}

void sdb_breaker_stat(sdb_breaker *b, uint64_t now_ns, sdb_breaker_stats *out)
{
    sdb_breaker_stats s;

    (void)pthread_mutex_lock(&b->lock);
    if (b->options.window_ns && b->state == SDB_BREAKER_CLOSED) (void)advance(b, now_ns);
    s = (sdb_breaker_stats){sizeof s, b->state, b->at_once, b->sum.calls, b->sum.failed,
                            b->sum.slow, b->refused, b->opened};
    (void)pthread_mutex_unlock(&b->lock);
    sdb__mem_give(out, &s, sizeof s);
}
