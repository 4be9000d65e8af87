/* SPDX-License-Identifier: Apache-2.0 */
/*
 * explore.c
 *
 * Idea: the threads are contexts of one thread, so what they do is repeated exactly by making the
 *   same choices. A run notes its choices; the next one makes the same, but for the last that had
 *   another way left.
 * Costs: a microsecond for each time another thread goes on.
 */
#include "tests/engine/sync/explore.h"

#include <stdio.h>
#include <string.h>
#include <ucontext.h>

#include "tests/lib/suite.h"

enum { STACK = 256 << 10, STEPS_MOST = 5000, LOCKS_MOST = 16 };
enum { WAYS_MOST = 3 * EXPLORE_THREADS_MOST, NOBODY = EXPLORE_THREADS_MOST };

enum state { READY, WAITS, WAITS_FOR_LOCK, ENDED };

/* What a thread that waits goes on with. */
enum event { GOES_ON, TIME_IS_OVER, WAKES_EARLY };

struct thread {
    ucontext_t context;
    enum state state;
    unsigned behind;   /* READY: those who yielded go on after these, a bit each, if they can */
    const void *at;    /* WAITS, WAITS_FOR_LOCK */
    bool has_deadline; /* WAITS */
    enum event event;
};

struct way {
    uint8_t thread, event, cost;
};

struct choice {
    uint8_t taken, count;
    struct way way; /* the one taken, for who reads it */
};

static const struct explore_case *running; /* NULL: nobody is, steps are free */
static struct thread threads[EXPLORE_THREADS_MOST + 1]; /* and NOBODY, who has ended */
static char stacks[EXPLORE_THREADS_MOST][STACK];
static ucontext_t outside;
static unsigned now, switches;
static struct choice path[STEPS_MOST];
static size_t step, planned;
static struct {
    const void *lock;
    unsigned owner;
} locks[LOCKS_MOST];
static unsigned lock_count;

static void tell_order(void)
{
    static const char *const events[] = {"", " (its time is over)", " (wakes early)"};

    printf("the order:");
    for (size_t i = 0; i < step; i++)
        if (i == 0 || path[i].way.thread != path[i - 1].way.thread || path[i].way.event)
            printf(" %zu:%u%s", i, path[i].way.thread, events[path[i].way.event]);
    printf("\n");
    (void)fflush(stdout);
}

void explore_fail(const char *what, const char *file, int line)
{
    tell_order();
    ck_abort_msg("%s:%d: %s", file, line, what);
}

/* ---- who is next -------------------------------------------------------------------------- */

static void add_way(struct way *ways, unsigned *count, unsigned thread, enum event event,
                    unsigned cost)
{
    if (switches + cost <= running->switches)
        ways[(*count)++] = (struct way){(uint8_t)thread, (uint8_t)event, (uint8_t)cost};
}

static bool can_go_on(unsigned thread)
{
    unsigned ready = 0;

    for (unsigned i = 0; i < running->threads; i++) {
        ready |= (unsigned)(threads[i].state == READY) << i;
    }
    return threads[thread].state == READY && !(threads[thread].behind & ready);
}

/* All that may happen next; the first is that this thread goes on, if it can. */
static unsigned find_ways(struct way *ways)
{
    bool can_stay = can_go_on(now);
    unsigned count = 0;

    if (can_stay) add_way(ways, &count, now, GOES_ON, 0);
    for (unsigned i = 0; i < running->threads; i++)
        if (i != now && can_go_on(i)) add_way(ways, &count, i, GOES_ON, can_stay);
    for (unsigned i = 0; i < running->threads; i++) {
        if (threads[i].state != WAITS) continue;
        if (threads[i].has_deadline) add_way(ways, &count, i, TIME_IS_OVER, count != 0);
        if (count) add_way(ways, &count, i, WAKES_EARLY, 1);
    }
    return count;
}

static struct way choose(void)
{
    struct way ways[WAYS_MOST];
    unsigned count = find_ways(ways);
    struct choice *c = &path[step];

    if (!count) explore_fail("all threads wait for each other", __FILE__, __LINE__);
    if (step + 1 == STEPS_MOST) explore_fail("there is no end", __FILE__, __LINE__);
    if (step >= planned)
        c->taken = 0;
    else if (c->count != count)
        explore_fail("the same steps led elsewhere: begin() has to make all anew", __FILE__,
                     __LINE__);
    c->count = (uint8_t)count;
    c->way = ways[c->taken];
    step++;
    return c->way;
}

/* Lets the one who is next go on; returns when it is this one's turn again. */
static void pass(void)
{
    unsigned from = now;
    struct way way = choose();

    switches += way.cost;
    now = way.thread;
    threads[now].state = READY;
    threads[now].event = way.event;
    for (unsigned i = 0; i < running->threads; i++) threads[i].behind &= ~(1U << now);
    if (now != from) (void)swapcontext(&threads[from].context, &threads[now].context);
}

void explore_step(void)
{
    if (running) pass();
}

/* ---- waiting ------------------------------------------------------------------------------ */

int explore_yield(void)
{
    if (!running) return 0;
    threads[now].behind = ~(1U << now); /* so nobody is kept waiting by those who look in turn */
    pass();
    return 0;
}

bool explore_wait(_Atomic uint32_t *at, uint32_t seen, uint64_t deadline_ns)
{
    explore_step();
    if (!running || EXPLORE_LOAD(at) != seen) return true;
    if (deadline_ns == 0) return false;
    threads[now].at = (const void *)at;
    threads[now].has_deadline = deadline_ns != UINT64_MAX;
    threads[now].state = WAITS;
    pass();
    return threads[now].event != TIME_IS_OVER;
}

void explore_wake(_Atomic uint32_t *at, int count)
{
    explore_step();
    for (unsigned i = 0; running && i < running->threads && count > 0; i++)
        if (threads[i].state == WAITS && threads[i].at == (const void *)at) {
            threads[i].state = READY;
            count--;
        }
}

static unsigned find_lock(const void *lock)
{
    unsigned i = 0;

    while (i < lock_count && locks[i].lock != lock) i++;
    return i;
}

int explore_lock(const void *lock)
{
    explore_step();
    if (!running) return 0;
    while (find_lock(lock) < lock_count) {
        threads[now].at = lock;
        threads[now].state = WAITS_FOR_LOCK;
        pass();
    }
    if (lock_count == LOCKS_MOST) explore_fail("too many locks", __FILE__, __LINE__);
    locks[lock_count].owner = now;
    locks[lock_count++].lock = lock;
    return 0;
}

int explore_unlock(const void *lock)
{
    unsigned i = find_lock(lock);

    if (!running) return 0;
    if (i == lock_count || locks[i].owner != now)
        explore_fail("a lock is given back by who has it not", __FILE__, __LINE__);
    locks[i] = locks[--lock_count];
    for (i = 0; i < running->threads; i++)
        if (threads[i].state == WAITS_FOR_LOCK && threads[i].at == lock) threads[i].state = READY;
    explore_step();
    return 0;
}

/* ---- runs --------------------------------------------------------------------------------- */

static void live(int thread)
{
    running->run((unsigned)thread);
    threads[thread].state = ENDED;
    for (unsigned i = 0; i < running->threads; i++)
        if (threads[i].state != ENDED) pass(); /* never comes back */
    (void)setcontext(&outside);
}

static void run_once(const struct explore_case *c)
{
    c->begin();
    step = switches = lock_count = 0;
    for (unsigned i = 0; i < c->threads; i++) {
        (void)getcontext(&threads[i].context);
        threads[i].context.uc_stack.ss_sp = stacks[i];
        threads[i].context.uc_stack.ss_size = STACK;
        threads[i].context.uc_link = NULL;
        threads[i].state = READY;
        threads[i].behind = 0;
        makecontext(&threads[i].context, (void (*)(void))live, 1, (int)i);
    }
    threads[NOBODY].state = ENDED;
    running = c;
    now = NOBODY;
    now = choose().thread;
    (void)swapcontext(&outside, &threads[now].context);
    running = NULL;
    c->end();
}

uint64_t explore(const struct explore_case *c)
{
    uint64_t orders = 0;

    planned = 0;
    do {
        run_once(c);
        orders++;
        for (planned = step; planned && path[planned - 1].taken + 1 == path[planned - 1].count;)
            planned--;
        if (planned) path[planned - 1].taken++;
    } while (planned);
    return orders;
}
