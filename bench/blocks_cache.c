/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blocks_cache.c: the contest of caches. Beside sdb's stands LevelDB's: in sixteen parts too, with
 * values that are pinned, by LRU. Half of the keys fit into either. With two threads some keys are
 * asked for far more often than others, and who misses one puts it.
 */
#include "bench/blocks_cache.h"

#include <stdatomic.h>
#include <sdb/cache.h>
#include <sdb/guard.h>

#include "bench/blocks.h"
#include "engine/base/clock.h"

enum { VALUE = 1 << 20 }; /* bytes that a value is said to take: so that nothing else counts */

static sdb_cache *cache;
static sdb_cache_policy policy;

static void make_ours(uint64_t keys)
{
    const sdb_cache_options o = {.size = sizeof o, .bytes = keys * VALUE, .policy = policy};

    blocks_must(sdb_cache_new(NULL, &o, &cache) == SDB_OK);
}

static void put_ours(const uint64_t *key)
{
    blocks_must(sdb_cache_put(cache, (sdb_slice){key, 8}, cache, VALUE, 0, NULL) == SDB_OK);
}

static bool get_ours(const uint64_t *key)
{
    sdb_cached *cached = sdb_cache_pin(cache, (sdb_slice){key, 8});

    if (cached) sdb_cache_unpin(cache, cached);
    return cached != NULL;
}

static void free_ours(void) { sdb_cache_free(cache); }

static const struct some_cache ours = {make_ours, put_ours, get_ours, free_ours}, *running;
static _Atomic uint64_t threads;

/* A tenth of the keys has half of the questions, about. */
static void *get_or_put(void *context)
{
    const struct work *w = context;
    uint64_t random = ++threads;

    for (uint64_t i = 0; i < w->count; i++) {
        double x = (double)(random_next(&random) >> 32) / 0x1p32;
        const uint64_t *key = &w->keys[(uint64_t)(x * x * x * (double)w->count)];

        if (!running->get(key)) running->put(key);
    }
    return NULL;
}

static void run(const struct some_cache *c, struct work *w, double ns[OPS_MOST])
{
    uint64_t begin = sdb_clock_ns();

    c->make(w->count / 2);
    for (uint64_t i = 0; i < w->count; i++) c->put(&w->keys[i]);
    ns[0] = blocks_since(w, &begin);
    for (uint64_t i = 0; i < w->count; i++) w->sum += c->get(&w->keys[i * 7919 % w->count]);
    ns[1] = blocks_since(w, &begin);
    running = c;
    threads = 0;
    ns[2] = blocks_run_two(w, get_or_put);
    c->free();
}

static void run_default(struct work *w, double ns[OPS_MOST])
{
    policy = SDB_CACHE_DEFAULT;
    run(&ours, w, ns);
}

static void run_lru(struct work *w, double ns[OPS_MOST])
{
    policy = SDB_CACHE_LRU;
    run(&ours, w, ns);
}

#if HAVE_LEVELDB_CACHE
static void run_leveldb(struct work *w, double ns[OPS_MOST]) { run(&leveldb_lru, w, ns); }
#else
#define run_leveldb NULL
#endif

const struct contest cache_contests[] = {
    {"cache", {"put", "get", "either, 2 threads"}, run_default, {{"leveldb", run_leveldb}}},
    {"cache LRU", {"put", "get", "either, 2 threads"}, run_lru, {{"leveldb", run_leveldb}}},
    {.name = NULL}};
