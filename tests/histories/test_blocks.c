/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_blocks.c: what threads do to a building block at once could have happened one after the
 * other. Many short histories are recorded, and each is held against a model (wgl.h).
 */
#include <pthread.h>
#include <sched.h>
#include <sdb/blocks.h>
#include <sdb/lock.h>

#include "engine/base/clock.h"
#include "tests/histories/wgl.h"
#include "tests/lib/suite.h"

#define OK(call) ck_assert_int_eq(call, SDB_OK)

enum { THREADS = 3, OPS = 40, HISTORIES = 300 };
enum { KEYS = 4, VALUES = 255, CAPACITY = 4 }; /* so that a state is four bytes */

/* An operation has a key in `a` and a value, not 0, in `b`; `out` 0: nothing, or no. */
enum { PUT, TAKE, GET, KINDS_OF_OPS };

static sdb_queue *queue;
static sdb_semaphore *semaphore;
static sdb_cache *cache;
static sdb_shared_trie *trie;
static sdb_skiplist *list;
static sdb_rwlock *lock;
static sdb_pool *pool;

static struct wgl_op ops[THREADS * OPS];
/* What each thread has of the lock, and of the pool. */
static enum hold { NOTHING, READS, WRITES } holds[THREADS];
static void *things[THREADS];

/* A thing says whether somebody has it. */
static sdb_status open_thing(void *context, void **out_thing)
{
    (void)context;
    *out_thing = calloc(1, sizeof(atomic_bool));
    return *out_thing ? SDB_OK : SDB_NOMEM;
}

static void close_thing(void *context, void *thing)
{
    (void)context;
    free(thing);
}

static void begin_all(void)
{
    sdb_queue_options options = SDB_QUEUE_OPTIONS_INIT;
    sdb_cache_options few = SDB_CACHE_OPTIONS_INIT;
    const sdb_pool_options too_few = {.size = sizeof too_few, .most = THREADS - 1,
                                      .open = open_thing, .close = close_thing};

    options.element_size = sizeof(uint64_t);
    options.capacity = CAPACITY;
    few.parts = 2;
    OK(sdb_queue_new(NULL, &options, &queue));
    OK(sdb_semaphore_new(NULL, 0, &semaphore));
    OK(sdb_cache_new(NULL, &few, &cache));
    OK(sdb_shared_trie_new(NULL, &trie));
    OK(sdb_skiplist_new(NULL, &list));
    OK(sdb_rwlock_new(NULL, NULL, &lock));
    OK(sdb_pool_new(NULL, &too_few, &pool));
}

static void end_all(void)
{
    sdb_queue_free(queue);
    sdb_semaphore_free(semaphore);
    sdb_cache_free(cache);
    sdb_shared_trie_free(trie);
    sdb_skiplist_free(list);
    for (unsigned i = 0; i < THREADS; i++) {
        if (holds[i]) sdb_rwlock_end(lock);
        if (things[i]) sdb_pool_give(pool, things[i], 0);
        holds[i] = NOTHING;
        things[i] = NULL;
    }
    sdb_rwlock_free(lock);
    sdb_pool_free(pool);
}

/* ---- each block, and what it should answer -------------------------------------------------- */

static uint32_t use_queue(const struct wgl_op *op)
{
    uint64_t element = op->b;

    if (op->a % 2) return (uint32_t)sdb_queue_put(queue, &element, 1, 0);
    return sdb_queue_take(queue, &element, 1, 0) ? (uint32_t)element : 0;
}

/* The lowest byte is the oldest. */
static uint32_t model_queue(uint32_t *state, const struct wgl_op *op)
{
    uint32_t oldest = *state & VALUES, count = 0;

    if (op->a % 2 == 0) return *state >>= 8, oldest;
    while (count < CAPACITY && *state >> 8 * count) count++;
    if (count < CAPACITY) *state |= op->b << 8 * count;
    return count < CAPACITY;
}

static uint32_t use_semaphore(const struct wgl_op *op)
{
    if (op->f == PUT) return sdb_semaphore_give(semaphore, op->a), 0;
    return (uint32_t)sdb_semaphore_take(semaphore, op->a, 0);
}

static uint32_t model_semaphore(uint32_t *state, const struct wgl_op *op)
{
    if (op->f == PUT) return *state += op->a, 0;
    if (*state < op->a) return 0;
    *state -= op->a;
    return 1;
}

/* Each begins with those before it. */
static sdb_slice key_of(const struct wgl_op *op)
{
    return (sdb_slice){"keys", op->a + 1};
}

static uint32_t use_cache(const struct wgl_op *op)
{
    sdb_cached *cached = op->f == GET ? sdb_cache_pin(cache, key_of(op)) : NULL;
    uint32_t value = cached ? (uint32_t)(uintptr_t)cached->value : 0;

    if (cached) sdb_cache_unpin(cache, cached);
    if (op->f == PUT) OK(sdb_cache_put(cache, key_of(op), (void *)(uintptr_t)op->b, 1, 0, NULL));
    return op->f == TAKE ? (uint32_t)sdb_cache_del(cache, key_of(op)) : value;
}

static uint32_t use_trie(const struct wgl_op *op)
{
    void *value = op->f == PUT ? (void *)(uintptr_t)op->b : NULL;
    unsigned visit;

    if (op->f != GET) {
        OK(sdb_shared_trie_set(trie, key_of(op), value, &value));
        return op->f == TAKE && value;
    }
    value = sdb_trie_get(sdb_shared_trie_enter(trie, &visit), key_of(op));
    sdb_shared_trie_leave(trie, visit);
    return (uint32_t)(uintptr_t)value;
}

/* A byte for each key. */
static uint32_t model_map(uint32_t *state, const struct wgl_op *op)
{
    uint32_t old = *state >> 8 * op->a & VALUES;

    if (op->f == GET) return old;
    *state ^= (old ^ (op->f == PUT ? op->b : 0)) << 8 * op->a;
    return op->f == TAKE && old;
}

static uint32_t use_list(const struct wgl_op *op)
{
    const sdb_slice key = {&(uint8_t){op->b % 32}, 1};

    return op->f == PUT ? sdb_skiplist_add(list, key, key, NULL) == SDB_EXISTS
                        : sdb_skiplist_find(list, key) != NULL;
}

/* A bit for each key. */
static uint32_t model_set(uint32_t *state, const struct wgl_op *op)
{
    uint32_t old = *state >> op->b % 32 & 1;

    *state |= (uint32_t)(op->f == PUT) << op->b % 32;
    return old;
}

/* What a thread does depends on what it has: so `out` says what that was, too. */
enum { REFUSED, GRANTED, ENDED, DOWNGRADED, SHARED };

static uint32_t use_lock(const struct wgl_op *op)
{
    enum hold *hold = &holds[(op - ops) / OPS];

    if (*hold == WRITES && op->f == GET) {
        sdb_rwlock_downgrade(lock);
        *hold = READS;
        return DOWNGRADED;
    }
    if (*hold) {
        sdb_rwlock_end(lock);
        *hold = NOTHING;
        return ENDED;
    }
    if ((op->f == PUT ? sdb_rwlock_write : sdb_rwlock_read)(lock, 0) != SDB_OK) return REFUSED;
    *hold = op->f == PUT ? WRITES : READS;
    return GRANTED;
}

/* How many read; more than there are: one writes. */
static uint32_t model_lock(uint32_t *state, const struct wgl_op *op)
{
    const uint32_t written = THREADS + 1;

    if (op->out == DOWNGRADED && *state == written) return *state = 1, DOWNGRADED;
    if (op->out == ENDED && *state) return *state -= *state == written ? written : 1, ENDED;
    if (op->f == PUT ? *state != 0 : *state == written) return REFUSED;
    *state += op->f == PUT ? written : 1;
    return GRANTED;
}

static uint32_t use_pool(const struct wgl_op *op)
{
    void **thing = &things[(op - ops) / OPS];

    if (!*thing) {
        if (sdb_pool_take(pool, 0, thing) != SDB_OK) return REFUSED;
        return atomic_exchange((atomic_bool *)*thing, true) ? SHARED : GRANTED;
    }
    atomic_store((atomic_bool *)*thing, false);
    sdb_pool_give(pool, *thing, op->a == 0);
    *thing = NULL;
    return ENDED;
}

/* How many are out. */
static uint32_t model_pool(uint32_t *state, const struct wgl_op *op)
{
    if (op->out == ENDED && *state) return --*state, ENDED;
    if (*state == THREADS - 1) return REFUSED;
    ++*state;
    return GRANTED;
}

static const struct block {
    const char *name;
    uint32_t (*use)(const struct wgl_op *op);
    uint32_t (*model)(uint32_t *state, const struct wgl_op *op);
} blocks[] = {{"queue", use_queue, model_queue},
              {"semaphore", use_semaphore, model_semaphore},
              {"cache", use_cache, model_map},
              {"shared trie", use_trie, model_map},
              {"skip list", use_list, model_set},
              {"read-write lock", use_lock, model_lock},
              {"pool", use_pool, model_pool}}, *block;

/* ---- histories ------------------------------------------------------------------------------ */

static _Atomic uint64_t ticks;

static void *record(void *context)
{
    struct wgl_op *own = context;

    for (ticks++; ticks < THREADS;) (void)sched_yield(); /* all begin together */
    for (unsigned i = 0; i < OPS; i++) {
        own[i].call = ticks++;
        own[i].out = block->use(&own[i]);
        own[i].ret = ticks++;
    }
    return NULL;
}

static bool step(void *context, uint32_t state, const struct wgl_op *op, uint32_t *out_state)
{
    (void)context;
    *out_state = state;
    return block->model(out_state, op) == op->out;
}

START_TEST(what_threads_do_at_once_is_linearizable)
{
    const struct wgl_model model = {.step = step};
    const struct wgl_limits limits = {0};
    uint64_t random = suite_seed("blocks", sdb__random_seed()), overlaps = 0;
    pthread_t threads[THREADS];

    block = &blocks[_i];
    for (unsigned n = 0; n < HISTORIES; n++) {
        for (unsigned i = 0; i < THREADS * OPS; i++)
            ops[i] = (struct wgl_op){.f = (uint32_t)random_below(&random, KINDS_OF_OPS),
                                     .a = (uint32_t)random_below(&random, KEYS),
                                     .b = (uint32_t)random_below(&random, VALUES) + 1};
        begin_all();
        ticks = 0;
        for (unsigned i = 0; i < THREADS; i++)
            ck_assert_int_eq(pthread_create(&threads[i], NULL, record, &ops[i * OPS]), 0);
        for (unsigned i = 0; i < THREADS; i++) (void)pthread_join(threads[i], NULL);
        end_all();
        for (unsigned i = 0; i < THREADS * OPS; i++) overlaps += ops[i].ret > ops[i].call + 1;
        ck_assert_msg(wgl_check(&model, ops, THREADS * OPS, &limits, NULL) == WGL_LINEARIZABLE,
                      "%s: history %u has no order", block->name, n);
    }
    printf("%s: %llu operations overlapped others\n", block->name, (unsigned long long)overlaps);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("histories of blocks");
    TCase *tcase = tcase_create("blocks");

    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, what_threads_do_at_once_is_linearizable, 0,
                        sizeof blocks / sizeof *blocks);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
