/* SPDX-License-Identifier: Apache-2.0 */
/*
 * queue.c
 *
 * Idea: a ring of cells, each with a number that says whose turn it is: that of the round's writer,
 *   or of its reader. Writers and readers each have a counter from which they take a cell with one
 *   atomic exchange; then the cell is theirs until they write the next number.
 *
 *     cell i, round r, of n cells:   r·n + i      free, for the writer with that number
 *                                    r·n + i + 1  full, for the reader with the number before
 *
 * Invariants: I1 a cell's number only grows. I2 who waits listens before he looks (bell.h). I3 once
 *   closed nothing more is put; what is in it can be taken. I4 it is empty, or full, by its
 *   counters: who finds a cell that is still being copied waits for that. I5 between two threads
 *   alone counters are stored without a fence, and who listens makes one in both.
 * Costs: some 10 ns to put or take; waits cost a wake-up.
 * Source: Vyukov, Bounded MPMC queue, 2010. Not here: queues without a bound.
 */
#include <pthread.h>
#include <sched.h>
#include <stdalign.h>
#include <string.h>
#include <sdb/sync.h>

#include "engine/base/clock.h"
#include "engine/base/inline.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/sync/bell.h"

enum { LINE = 64, WORD = sizeof(uint64_t), YIELDS_MOST = 64, NAP_NS = 20000 };

struct cell {
    _Atomic uint64_t turn;
    uint8_t element[];
};

/* Who waits for one of several queues. */
struct watcher {
    struct watcher *next;
    struct bell *bell;
    bool wants_room;
};

struct sdb_queue {
    const sdb_allocator *allocator;
    void *memory; /* what the allocator gave: this is aligned within it */
    size_t element_size;
    uint64_t mask;
    sdb_queue_full full;
    bool is_unfenced; /* I5 */
    _Atomic bool closed;
    pthread_mutex_t lock; /* watchers */
    struct watcher *watchers;
    _Atomic unsigned watcher_count; /* of those who want an element */
    alignas(LINE) _Atomic uint64_t put; /* the next writer's number */
    alignas(LINE) _Atomic uint64_t taken; /* the next reader's */
    alignas(LINE) struct bell has_room;
    struct bell has_some;
    _Atomic unsigned room_watcher_count; /* in the line that who takes looks at anyway */
    _Atomic uint64_t dropped;
    alignas(LINE) uint8_t cells[];
};

static INLINE size_t cell_size(size_t element_size)
{
    return (sizeof(struct cell) + element_size + WORD - 1) / WORD * WORD;
}

/* `size`, here and below, is q->element_size: a constant where the caller knows it. */
static INLINE struct cell *cell_of(sdb_queue *q, uint64_t number, size_t size)
{
    return (struct cell *)(void *)(q->cells + (number & q->mask) * cell_size(size));
}

sdb_status sdb_queue_new(const sdb_allocator *allocator, const sdb_queue_options *options,
                         sdb_queue **out_queue)
{
    const sdb_queue_options *o = options;
    size_t count = 2;
    sdb_queue *q;
    void *memory;

    if (!o || !out_queue) return FAIL(SDB_INVALID, "sdb_queue_new: an argument is NULL");
    if (o->size != sizeof *o)
        return FAIL(
            SDB_INVALID,
            "sdb_queue_new: options.size is %zu, not %zu: initialize with SDB_QUEUE_OPTIONS_INIT",
            o->size, sizeof *o);
    if (!o->element_size || o->element_size > SDB_QUEUE_ELEMENT_MOST || !o->capacity ||
        o->capacity > SDB_QUEUE_CAPACITY_MOST)
        return FAIL(SDB_INVALID,
                    "a queue must have 1 to 2^24 elements of 1 to 4096 bytes, got %zu elements of "
                    "%zu bytes",
                    o->capacity, o->element_size);
    if (o->one_to_one && o->full == SDB_QUEUE_DROP_OLDEST)
        return FAIL(SDB_INVALID, "a one_to_one queue cannot use SDB_QUEUE_DROP_OLDEST: the "
                                 "producer would also be a consumer");
    while (count < o->capacity) count *= 2;
    if (!allocator) allocator = &sdb__mem_default;
    memory = sdb__mem_zalloc(allocator, 1, sizeof *q + count * cell_size(o->element_size) + LINE);
    if (!memory) return SDB_NOMEM;
    q = (sdb_queue *)(((uintptr_t)memory + LINE - 1) & ~(uintptr_t)(LINE - 1));
    q->allocator = allocator;
    q->memory = memory;
    q->element_size = o->element_size;
    q->mask = count - 1;
    q->full = o->full;
    q->is_unfenced = o->one_to_one && sdb__fences_begin();
    (void)pthread_mutex_init(&q->lock, NULL);
    for (size_t i = 0; i < count; i++) atomic_init(&cell_of(q, i, q->element_size)->turn, i);
    *out_queue = q;
    return SDB_OK;
}

void sdb_queue_free(sdb_queue *q)
{
    if (!q) return;
    (void)pthread_mutex_destroy(&q->lock);
    sdb__mem_free(q->allocator, q->memory);
}

/*
 * Takes the next number of a counter, and returns its cell, if that is at turn number + `behind`.
 * NULL: it is not, or somebody was quicker.
 */
static INLINE struct cell *take_cell(sdb_queue *q, _Atomic uint64_t *counter, uint64_t behind,
                                     size_t size, uint64_t *out_number)
{
    uint64_t number = atomic_load_explicit(counter, memory_order_relaxed);
    struct cell *cell = cell_of(q, number, size);

    *out_number = number;
    if (atomic_load_explicit(&cell->turn, memory_order_acquire) != number + behind) return NULL;
    if (!q->is_unfenced) /* I2 */
        return atomic_compare_exchange_strong(counter, &number, number + 1) ? cell : NULL;
    atomic_store_explicit(counter, number + 1, memory_order_release);
    atomic_signal_fence(memory_order_seq_cst);
    return cell;
}

static INLINE bool put_one(sdb_queue *q, const void *element, size_t size)
{
    uint64_t number;
    struct cell *cell = take_cell(q, &q->put, 0, size, &number);

    if (!cell) return false;
    memcpy(cell->element, element, size);
    atomic_store_explicit(&cell->turn, number + 1, memory_order_release);
    return true;
}

/* `element` NULL: it is dropped. */
static INLINE bool take_one(sdb_queue *q, void *element, size_t size)
{
    uint64_t number;
    struct cell *cell = take_cell(q, &q->taken, 1, size, &number);

    if (!cell) return false;
    if (element) memcpy(element, cell->element, size);
    atomic_store_explicit(&cell->turn, number + q->mask + 1, memory_order_release);
    return true;
}

static void ring_watchers(sdb_queue *q, bool for_room)
{
    (void)pthread_mutex_lock(&q->lock);
    for (struct watcher *w = q->watchers; w; w = w->next)
        if (w->wants_room == for_room) bell_ring(w->bell, FUTEX_ALL);
    (void)pthread_mutex_unlock(&q->lock);
}

/* There is something to take, or never will be. */
static APART void ring(sdb_queue *q, int count)
{
    bell_ring(&q->has_some, count);
    if (atomic_load(&q->watcher_count)) ring_watchers(q, false);
}

static APART void ring_for_room(sdb_queue *q, int count)
{
    bell_ring(&q->has_room, count);
    if (atomic_load(&q->room_watcher_count)) ring_watchers(q, true);
}

/* Are all cells taken by writers, and none given back by readers? */
static bool is_full(sdb_queue *q)
{
    uint64_t put_ = atomic_load(&q->put); /* first: so it is not too high */

    return (int64_t)(put_ - atomic_load(&q->taken)) > (int64_t)q->mask;
}

/* ---- waiting ------------------------------------------------------------------------------ */

/* Is there an element, or (wants_room) room for one? */
static bool is_ready(sdb_queue *q, bool wants_room)
{
    return wants_room ? !is_full(q) : sdb_queue_count(q) != 0;
}

/* I4. Yielding does not let a thread of a lower priority go on; sleeping does. */
static void wait_for_copy(uint64_t tries)
{
    if (tries % YIELDS_MOST)
        (void)sched_yield();
    else
        sdb__clock_sleep_ns(NAP_NS);
}

/*
 * After so many tries in vain: waits until another is worth it, in place for some microseconds,
 * then asleep. False: the queue is closed, or the time is over.
 */
static bool wait_for(sdb_queue *q, bool wants_room, uint64_t tries, uint64_t *deadline_ns)
{
    struct bell *bell = wants_room ? &q->has_room : &q->has_some;
    bool is_over = atomic_load(&q->closed) || *deadline_ns == 0;
    uint32_t heard;

    if (is_over && (!is_ready(q, wants_room) || MUTANT(slow_writer_hides_the_others))) return false;
    if (tries <= LOOKS_MOST) {
        pause_between_looks();
    } else if (is_over || is_ready(q, wants_room)) {
        wait_for_copy(tries);
    } else {
        heard = bell_listen(bell);
        if (q->is_unfenced) sdb__fence_all();
        if (!is_ready(q, wants_room) && !atomic_load(&q->closed) &&
            !bell_wait(bell, heard, *deadline_ns))
            *deadline_ns = 0;
        bell_leave(bell);
    }
    return true;
}

/* ---- putting and taking ------------------------------------------------------------------- */

/* Puts an element, or does what the queue does when it is full. False: there is no room in time. */
static bool put(sdb_queue *q, const void *element, uint64_t deadline_ns)
{
    if (q->full != SDB_QUEUE_WAIT) deadline_ns = 0;
    for (uint64_t tries = 1; !atomic_load(&q->closed); tries++) {
        if (put_one(q, element, q->element_size)) return true;
        if (wait_for(q, true, tries, &deadline_ns)) continue;
        if (q->full == SDB_QUEUE_WAIT) break;
        if (q->full == SDB_QUEUE_DROP_OLDEST && !take_one(q, NULL, q->element_size)) {
            wait_for_copy(tries);
            continue;
        }
        atomic_fetch_add(&q->dropped, 1);
        if (q->full == SDB_QUEUE_DROP_NEWEST) return true;
    }
    return false;
}

static APART size_t put_all(sdb_queue *q, const uint8_t *elements, size_t count,
                            uint64_t deadline_ns)
{
    size_t done = 0;

    for (; done < count && put(q, elements + done * q->element_size, deadline_ns); done++)
        ring(q, 1);
    return done;
}

static APART size_t take_all(sdb_queue *q, uint8_t *elements, size_t most, uint64_t deadline_ns)
{
    size_t done = 0;

    for (uint64_t tries = 1; done < most;) {
        if (take_one(q, elements + done * q->element_size, q->element_size))
            done++;
        else if (done || !wait_for(q, false, tries++, &deadline_ns))
            break;
    }
    if (done) ring_for_room(q, done < INT_MAX ? (int)done : FUTEX_ALL);
    return done;
}

/* Mostly it is one pointer or number, and nobody waits: that takes no other call. */
size_t sdb_queue_put(sdb_queue *q, const void *elements, size_t count, uint64_t deadline_ns)
{
    if (SELDOM(count != 1 || q->element_size != WORD || atomic_load(&q->closed) ||
               !put_one(q, elements, WORD)))
        return put_all(q, elements, count, deadline_ns);
    if (bell_is_awaited(&q->has_some) || atomic_load(&q->watcher_count)) ring(q, 1);
    return 1;
}

size_t sdb_queue_take(sdb_queue *q, void *elements, size_t most, uint64_t deadline_ns)
{
    if (SELDOM(most != 1 || q->element_size != WORD || !take_one(q, elements, WORD)))
        return take_all(q, elements, most, deadline_ns);
    if (bell_is_awaited(&q->has_room) || atomic_load(&q->room_watcher_count)) ring_for_room(q, 1);
    return 1;
}

void sdb_queue_close(sdb_queue *q)
{
    atomic_store(&q->closed, true);
    ring_for_room(q, FUTEX_ALL);
    ring(q, FUTEX_ALL);
}

uint64_t sdb_queue_count(const sdb_queue *queue)
{
    sdb_queue *q = (sdb_queue *)(uintptr_t)queue;
    uint64_t taken = atomic_load(&q->taken), put_ = atomic_load(&q->put);

    return put_ > taken ? put_ - taken : 0;
}

uint64_t sdb_queue_dropped(const sdb_queue *queue)
{
    return atomic_load(&((sdb_queue *)(uintptr_t)queue)->dropped);
}

/* ---- one of several ----------------------------------------------------------------------- */

/* The first of them, from one on that changes, for which nobody would have to wait. */
static int find_ready(sdb_queue *const *queues, unsigned count, uint64_t putting)
{
    static _Thread_local unsigned from;

    from++;
    for (unsigned i = 0; i < count; i++) {
        unsigned at = (from + i) % count;
        bool wants_room = putting >> at & 1;
        sdb_queue *q = queues[at];

        if (is_ready(q, wants_room) || atomic_load(&q->closed) ||
            (wants_room && q->full != SDB_QUEUE_WAIT))
            return (int)at;
    }
    return -1;
}

static void watch(sdb_queue *q, struct watcher *w)
{
    (void)pthread_mutex_lock(&q->lock);
    w->next = q->watchers;
    q->watchers = w;
    atomic_fetch_add(w->wants_room ? &q->room_watcher_count : &q->watcher_count, 1);
    (void)pthread_mutex_unlock(&q->lock);
}

static void unwatch(sdb_queue *q, struct watcher *w)
{
    struct watcher **at = &q->watchers;

    (void)pthread_mutex_lock(&q->lock);
    while (*at != w) at = &(*at)->next;
    *at = w->next;
    atomic_fetch_sub(w->wants_room ? &q->room_watcher_count : &q->watcher_count, 1);
    (void)pthread_mutex_unlock(&q->lock);
}

int sdb_queue_select(sdb_queue *const *queues, unsigned count, uint64_t deadline_ns)
{
    return sdb_queue_select_both(queues, count, 0, deadline_ns);
}

int sdb_queue_select_both(sdb_queue *const *queues, unsigned count, uint64_t putting,
                          uint64_t deadline_ns)
{
    struct watcher watchers[SDB_QUEUE_SELECT_MOST];
    struct bell bell = {0};
    int ready = count && count <= SDB_QUEUE_SELECT_MOST ? find_ready(queues, count, putting) : -1;
    bool in_time = deadline_ns != 0, is_unfenced = false;

    if (ready >= 0 || !in_time || !count || count > SDB_QUEUE_SELECT_MOST) return ready;
    for (unsigned i = 0; i < count; i++) {
        is_unfenced |= queues[i]->is_unfenced;
        watchers[i] = (struct watcher){.bell = &bell, .wants_room = putting >> i & 1};
        watch(queues[i], &watchers[i]);
    }
    while (ready < 0 && in_time) {
        uint32_t heard = bell_listen(&bell);

        if (is_unfenced) sdb__fence_all();
        ready = find_ready(queues, count, putting);
        if (ready < 0) in_time = bell_wait(&bell, heard, deadline_ns);
        bell_leave(&bell);
    }
    for (unsigned i = 0; i < count; i++) unwatch(queues[i], &watchers[i]);
    return ready;
}
