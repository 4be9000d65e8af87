/* SPDX-License-Identifier: Apache-2.0 */
/* blocks_lone.c: what blocks cost that are measured without another library beside them. */
#include "bench/blocks.h"

#include <stdlib.h>
#include <sdb/blocks.h>
#include <sdb/promise.h>

/* Times what is done with the i-th key. */
#define TIME(w, out, ...)                                                                          \
    do {                                                                                           \
        uint64_t begin = sdb_clock_ns();                                                           \
                                                                                                   \
        for (uint64_t i = 0; i < (w)->count; i++) {                                                \
            __VA_ARGS__;                                                                           \
        }                                                                                          \
        (out) = blocks_since(w, &begin);                                                           \
    } while (0)
#define MUST(call) blocks_must((call) == SDB_OK)

static sdb_slice key_at(const struct work *w, uint64_t i) { return (sdb_slice){&w->keys[i], 8}; }

/* ---- heaps -------------------------------------------------------------------------------- */

static void run_heap(struct work *w, double ns[OPS_MOST])
{
    sdb_heap *h;

    MUST(sdb_heap_new(NULL, SDB_HEAP_NO_PLACE, &h));
    TIME(w, ns[0], MUST(sdb_heap_put(h, w->keys[i], w)));
    TIME(w, ns[1], w->sum += sdb_heap_take(h, NULL) != NULL);
    sdb_heap_free(h);
}

static void run_minmax(struct work *w, double ns[OPS_MOST])
{
    sdb_minmax *h;

    MUST(sdb_minmax_new(NULL, &h));
    TIME(w, ns[0], MUST(sdb_minmax_put(h, w->keys[i], w)));
    TIME(w, ns[1], w->sum += sdb_minmax_take(h, (sdb_minmax_end)(i % 2), NULL) != NULL);
    sdb_minmax_free(h);
}

static void run_pairing(struct work *w, double ns[OPS_MOST])
{
    sdb_pairing_node *nodes = calloc(w->count, sizeof *nodes);
    sdb_pairing h = {NULL};

    blocks_must(nodes != NULL);
    TIME(w, ns[0], sdb_pairing_put(&h, &nodes[i], w->keys[i]));
    TIME(w, ns[1], sdb_pairing_remove(&h, h.first));
    free(nodes);
}

/* ---- keys --------------------------------------------------------------------------------- */

static void run_filters(struct work *w, double ns[OPS_MOST])
{
    sdb_filter_options options = {.size = sizeof options, .keys = w->count};
    sdb_filter *f;

    for (options.kind = SDB_FILTER_FUSE; options.kind <= SDB_FILTER_COUNTING; options.kind++) {
        MUST(sdb_filter_new(NULL, &options, &f));
        for (uint64_t i = 0; i < w->count; i++) MUST(sdb_filter_add(f, key_at(w, i)));
        MUST(sdb_filter_seal(f));
        TIME(w, *ns++, w->sum += (uint64_t)sdb_filter_has(f, key_at(w, w->count + i)));
        sdb_filter_free(f);
    }
}

static void run_rings(struct work *w, double ns[OPS_MOST])
{
    static const sdb_ring_node nodes[] = {{"a", 1}, {"b", 1}, {"c", 1}, {"d", 1},
                                          {"e", 1}, {"f", 1}, {"g", 1}, {"h", 1}};
    const uint32_t count = sizeof nodes / sizeof *nodes;
    sdb_ring *ring;

    for (sdb_ring_kind kind = SDB_RING_RENDEZVOUS; kind <= SDB_RING_KETAMA; kind++) {
        MUST(sdb_ring_new(NULL, kind, nodes, count, &ring));
        TIME(w, *ns++, w->sum += sdb_ring_find(ring, key_at(w, i)));
        sdb_ring_free(ring);
    }
    TIME(w, *ns, w->sum += sdb_ring_jump(w->keys[i], count));
}

/* ---- calls -------------------------------------------------------------------------------- */

static void run_guards(struct work *w, double ns[OPS_MOST])
{
    const sdb_rate rate = {SDB_RATE_BUCKET, 1, 2, 0};
    sdb_limiter *limiter;
    sdb_breaker *breaker;
    uint64_t wait_ns;
    sdb_retry retry;

    MUST(sdb_limiter_new(NULL, &rate, 1, &limiter));
    MUST(sdb_breaker_new(NULL, NULL, &breaker));
    TIME(w, ns[0], w->sum += (uint64_t)sdb_limiter_take(limiter, 1, i, NULL));
    TIME(w, ns[1], sdb_breaker_leave(breaker, sdb_breaker_enter(breaker, i, NULL), i, 1, 0));
    TIME(w, ns[2], sdb_retry_begin(&retry, NULL, i, i); (void)sdb_retry_again(&retry, i, &wait_ns));
    sdb_limiter_free(limiter);
    sdb_breaker_free(breaker);
}

static sdb_outcome pass_on(void *context, sdb_status status, void *value)
{
    (void)context;
    return (sdb_outcome){.status = status, .value = value};
}

static void run_promises(struct work *w, double ns[OPS_MOST])
{
    sdb_promise *p;

    TIME(w, ns[0], MUST(sdb_promise_new(NULL, &p));
         MUST(sdb_promise_then(p, NULL, SDB_THEN_KEPT, pass_on, NULL, NULL));
         (void)sdb_promise_end(p, SDB_OK, w, NULL); sdb_promise_release(p));
}

static sdb_status do_part(void *context, size_t index, unsigned seat)
{
    (void)context, (void)index, (void)seat;
    return SDB_OK;
}

static void run_fan(struct work *w, double ns[OPS_MOST])
{
    const sdb_fan fan = {.size = sizeof fan, .count = w->count, .part = do_part, .most_at_once = 2};
    uint64_t begin = sdb_clock_ns();
    sdb_workers *workers;

    MUST(sdb_workers_new(NULL, NULL, &workers));
    MUST(sdb_fan_run(workers, &fan));
    ns[0] = blocks_since(w, &begin);
    sdb_workers_free(workers);
}

static sdb_status open_thing(void *context, void **out_thing)
{
    *out_thing = context;
    return SDB_OK;
}

static void close_thing(void *context, void *thing)
{
    (void)context, (void)thing;
}

static void run_pool(struct work *w, double ns[OPS_MOST])
{
    const sdb_pool_options options = {.size = sizeof options, .open = open_thing,
                                      .close = close_thing, .context = w};
    sdb_pool *pool;
    void *thing;

    MUST(sdb_pool_new(NULL, &options, &pool));
    TIME(w, ns[0], MUST(sdb_pool_take(pool, 0, &thing)); sdb_pool_give(pool, thing, 0));
    sdb_pool_free(pool);
}

/* What no block can be quicker than, and a library whose code is in its header can. */
static void run_call(struct work *w, double ns[OPS_MOST])
{
    sdb_table *t;

    MUST(sdb_table_new(NULL, &t));
    TIME(w, ns[0], w->sum += sdb_table_count(t) + sdb_table_count(t));
    sdb_table_free(t);
}

const struct contest lone_contests[] = {
    {"calls", {"two, for nothing"}, .ours = run_call},
    {"heap", {"put", "take"}, .ours = run_heap},
    {"minmax", {"put", "take"}, .ours = run_minmax},
    {"pairing", {"put", "take"}, .ours = run_pairing},
    {"filters", {"fuse, has", "cuckoo, has", "counting, has"}, .ours = run_filters},
    {"ring", {"rendezvous", "maglev", "ketama", "jump"}, .ours = run_rings},
    {"guard", {"limiter", "breaker", "retry"}, .ours = run_guards},
    {"promise", {"new, then, end"}, .ours = run_promises},
    {"fan", {"part, 2 threads"}, .ours = run_fan},
    {"pool", {"take and give"}, .ours = run_pool},
    {.name = NULL}};
