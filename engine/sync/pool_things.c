/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pool_things.c: sdb_pool: what is opened once and used often.
 *
 * Idea: a semaphore says who may have one; a stack has those that are not out. The one that came
 *   back last is used first, so that the others grow old and are closed.
 * Invariants: I1 the caller's functions are called without the lock. I2 who opens or closes
 *   one, or has one out, has a place of the semaphore. I3 idle + out + moving is at most `most`:
 *   one is only opened when none is idle, or there are fewer than `least`.
 * Costs: two short locks; what opening takes. Not here: a thread that tends it.
 */
#include <pthread.h>
#include <sdb/guard.h>
#include <sdb/sync.h>

#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { MOST = 8, IDLE_S = 600, LIFE_S = 1800 };

/* A place for a thing: idle ones, and those that are out, stand in the order of since_ns. */
struct place {
    void *thing;
    uint64_t opened_ns, since_ns; /* since when it is idle, or out */
};

struct sdb_pool {
    const sdb_allocator *allocator;
    sdb_pool_options options;
    sdb_semaphore *free;
    pthread_mutex_t lock;
    struct place *idle, *out;
    unsigned idle_count, out_count;
    unsigned moving; /* being opened, looked at or closed */
    uint64_t opened, closed, taken, timeouts;
};

sdb_status sdb_pool_new(const sdb_allocator *allocator, const sdb_pool_options *options,
                        sdb_pool **out_pool)
{
    sdb_pool *p;

    if (!options || !out_pool) return FAIL(SDB_INVALID, "sdb_pool_new: an argument is NULL");
    if (options->size != sizeof *options || !options->open || !options->close)
        return FAIL(SDB_INVALID,
                    "sdb_pool_new: initialize with SDB_POOL_OPTIONS_INIT, and set open and close");
    if (!allocator) allocator = &sdb__mem_default;
    p = sdb__mem_zalloc(allocator, 1, sizeof *p);
    if (!p) return SDB_NOMEM;
    p->allocator = allocator;
    p->options = *options;
    if (!p->options.most) p->options.most = MOST;
    if (!p->options.idle_ns) p->options.idle_ns = IDLE_S * SDB_SECOND_NS;
    if (!p->options.life_ns) p->options.life_ns = LIFE_S * SDB_SECOND_NS;
    if (p->options.least > p->options.most) p->options.least = p->options.most;
    (void)pthread_mutex_init(&p->lock, NULL);
    p->idle = sdb__mem_zalloc(allocator, p->options.most, sizeof *p->idle);
    p->out = sdb__mem_zalloc(allocator, p->options.most, sizeof *p->out);
    if (!p->idle || !p->out ||
        sdb_semaphore_new(allocator, p->options.most, &p->free) != SDB_OK) {
        sdb_pool_free(p);
        return SDB_NOMEM;
    }
    *out_pool = p;
    return SDB_OK;
}

void sdb_pool_free(sdb_pool *p)
{
    if (!p) return;
    while (p->idle_count) p->options.close(p->options.context, p->idle[--p->idle_count].thing);
    sdb_semaphore_free(p->free);
    (void)pthread_mutex_destroy(&p->lock);
    sdb__mem_free(p->allocator, p->out);
    sdb__mem_free(p->allocator, p->idle);
    sdb__mem_free(p->allocator, p);
}

/* ---- one thing ---------------------------------------------------------------------------- */

/* Closes one that is moving. */
static void close_thing(sdb_pool *p, void *thing)
{
    p->options.close(p->options.context, thing);
    (void)pthread_mutex_lock(&p->lock);
    p->closed++;
    p->moving--;
    (void)pthread_mutex_unlock(&p->lock);
}

/* The idle one that came back last. False: there is none. Either way one is moving. */
static bool take_idle(sdb_pool *p, struct place *out)
{
    bool found;

    (void)pthread_mutex_lock(&p->lock);
    found = p->idle_count > 0;
    if (found) *out = p->idle[--p->idle_count];
    p->moving++;
    (void)pthread_mutex_unlock(&p->lock);
    return found;
}

/* One that is moving has come back. */
static void put_idle(sdb_pool *p, struct place place)
{
    (void)pthread_mutex_lock(&p->lock);
    place.since_ns = sdb__clock_now_ns();
    p->idle[p->idle_count++] = place;
    p->moving--;
    (void)pthread_mutex_unlock(&p->lock);
}

/* Takes one out of `places`, which are *count; the others keep their order. */
static struct place remove_place(struct place *places, unsigned *count, unsigned i)
{
    struct place place = places[i];

    for (--*count; i < *count; i++) places[i] = places[i + 1];
    return place;
}

/* Of one that was idle at that time. */
static bool is_old(const sdb_pool *p, const struct place *place, uint64_t now)
{
    return now - place->opened_ns >= p->options.life_ns ||
           now - place->since_ns >= p->options.idle_ns;
}

static bool is_good(const sdb_pool *p, const struct place *place, uint64_t now)
{
    return !is_old(p, place, now) &&
           (!p->options.is_sound || p->options.is_sound(p->options.context, place->thing));
}

/* Opens one that is moving; then it is the last of `places`, which are *count. */
static sdb_status open_thing(sdb_pool *p, struct place *places, unsigned *count, void **out_thing)
{
    struct place place;
    sdb_status status = p->options.open(p->options.context, &place.thing);

    (void)pthread_mutex_lock(&p->lock);
    p->moving--;
    if (status == SDB_OK) {
        p->opened++;
        place.opened_ns = place.since_ns = sdb__clock_now_ns();
        places[(*count)++] = place;
        p->taken += out_thing != NULL;
        if (out_thing) *out_thing = place.thing;
    }
    (void)pthread_mutex_unlock(&p->lock);
    return status;
}

sdb_status sdb_pool_take(sdb_pool *p, uint64_t deadline_ns, void **out_thing)
{
    struct place place = {0};
    bool found;

    if (!p || !out_thing) return FAIL(SDB_INVALID, "sdb_pool_take: an argument is NULL");
    if (!sdb_semaphore_take(p->free, 1, deadline_ns)) {
        (void)pthread_mutex_lock(&p->lock);
        p->timeouts++;
        (void)pthread_mutex_unlock(&p->lock);
        return FAIL(SDB_TIMEOUT, "timed out waiting for a pooled resource: all %u are in use",
                    p->options.most);
    }
    while ((found = take_idle(p, &place)) && !is_good(p, &place, sdb__clock_now_ns()))
        close_thing(p, place.thing);
    if (!found) {
        sdb_status status = open_thing(p, p->out, &p->out_count, out_thing);

        if (status != SDB_OK) sdb_semaphore_give(p->free, 1);
        return status;
    }
    (void)pthread_mutex_lock(&p->lock);
    place.since_ns = sdb__clock_now_ns();
    p->out[p->out_count++] = place;
    p->moving--;
    p->taken++;
    (void)pthread_mutex_unlock(&p->lock);
    *out_thing = place.thing;
    return SDB_OK;
}

void sdb_pool_give(sdb_pool *p, void *thing, int broken)
{
    struct place place;
    unsigned i = 0;

    (void)pthread_mutex_lock(&p->lock);
    while (i < p->out_count && p->out[i].thing != thing) i++;
    if (i == p->out_count) { /* it is not ours, or was given back before */
        (void)pthread_mutex_unlock(&p->lock);
        return;
    }
    place = remove_place(p->out, &p->out_count, i);
    p->moving++;
    (void)pthread_mutex_unlock(&p->lock);
    if (broken || (p->options.reset && !p->options.reset(p->options.context, thing)))
        close_thing(p, thing);
    else
        put_idle(p, place);
    sdb_semaphore_give(p->free, 1);
}

/* ---- all of them -------------------------------------------------------------------------- */

/* Takes out an idle one that was too old at a time. False: there is none. */
static bool take_old(sdb_pool *p, uint64_t now, struct place *out)
{
    unsigned i = 0;
    bool found;

    (void)pthread_mutex_lock(&p->lock);
    /* any may be the one: their order says nothing of when they were opened */
    while (i < p->idle_count && (p->idle[i].since_ns > now || !is_old(p, &p->idle[i], now))) i++;
    found = i < p->idle_count && !(i && MUTANT(old_thing_hides_behind_a_young_one));
    if (found) {
        *out = remove_place(p->idle, &p->idle_count, i);
        p->moving++;
    }
    (void)pthread_mutex_unlock(&p->lock);
    return found;
}

/* Are there too few? Then one is moving. */
static bool has_too_few(sdb_pool *p)
{
    bool too_few;

    (void)pthread_mutex_lock(&p->lock);
    too_few = p->idle_count + p->out_count + p->moving < p->options.least;
    p->moving += too_few;
    (void)pthread_mutex_unlock(&p->lock);
    return too_few;
}

sdb_status sdb_pool_tend(sdb_pool *p)
{
    uint64_t now = sdb__clock_now_ns(); /* what is opened from now on is not too old */
    sdb_status status = SDB_OK;
    struct place place;
    bool more = true;

    if (!p) return FAIL(SDB_INVALID, "sdb_pool_tend: pool is NULL");
    while (more && status == SDB_OK && sdb_semaphore_take(p->free, 1, 0)) { /* or all are out */
        more = take_old(p, now, &place);
        if (more) {
            close_thing(p, place.thing);
        } else if (has_too_few(p)) {
            status = open_thing(p, p->idle, &p->idle_count, NULL);
            more = true;
        }
        sdb_semaphore_give(p->free, 1);
    }
    return status;
}

void sdb_pool_stat(sdb_pool *p, sdb_pool_stats *out)
{
    uint64_t longest;
    sdb_pool_stats s;

    (void)pthread_mutex_lock(&p->lock);
    longest = p->out_count ? sdb__clock_now_ns() - p->out[0].since_ns : 0;
    s = (sdb_pool_stats){sizeof s, p->idle_count + p->out_count, p->out_count, longest,
                         p->opened, p->closed, p->taken, p->timeouts};
    (void)pthread_mutex_unlock(&p->lock);
    sdb__mem_give(out, &s, sizeof s);
}

unsigned sdb_pool_overdue(sdb_pool *p, uint64_t out_ns, unsigned most, sdb_pool_loan *out_loans)
{
    unsigned i;
    uint64_t now;

    (void)pthread_mutex_lock(&p->lock);
    now = sdb__clock_now_ns();
    for (i = 0; i < p->out_count && now - p->out[i].since_ns >= out_ns; i++)
        if (i < most) out_loans[i] = (sdb_pool_loan){p->out[i].thing, now - p->out[i].since_ns};
    (void)pthread_mutex_unlock(&p->lock);
    return i;
}
