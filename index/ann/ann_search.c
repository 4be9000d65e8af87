/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_search.c: finds the nearest rows, a round at a time.
 *
 * A round wants `window` rows. It reads partitions in the order of their centroids, until the last
 * one that improved the result lies far enough back. Easy queries so stop early, and data without
 * clusters is read as far as it needs to be.
 *
 * A code gives an estimate of the distance, and from its known error a likely lower bound. Rows are
 * measured exactly in the order of those bounds, until no bound is below the worst row of the
 * round. Nothing is discarded, so later rounds return all the other rows.
 *
 * A sketch gives a cheaper and looser bound. The rows of a partition that it rules out wait as one
 * group, and their codes are read only if the round's worst row comes to exceed that bound.
 *
 * All keys are distances, except that L2 distances are squared.
 */
#include <math.h>

#include "engine/base/mutant.h"
#include "index/ann/ann_heap.h"
#include "index/ann/ann_sketch.h"
#include "index/ann/ann_store.h"

enum { WINDOW_MIN = 10, ESTIMATE_BATCH = 64 };
#define PATIENCE_MIN 6.0
/* Codes of bits have no error, so no near miss prolongs their search. This makes up for it. */
#define PATIENCE_FACTOR_OF_BITS 3.0
#define DEVIATIONS_MAX 4.0

struct ann_search {
    struct ann *ann;
    struct ann_store *store;
    struct ann_query query;
    struct ann_point point;
    struct ann_sketch_query sketch;
    uint8_t *bits;  /* the query's code if it has bits, and otherwise its signs */
    double spread;  /* times an error vector's norm: how far it may move an inner product */
    uint64_t layout_stamp;
    bool is_derived;
    struct ann_list partitions; /* a heap of those not yet read */
    uint32_t probes, last_useful_probe;
    double patience; /* after an improvement at probe p, effort * (p + patience) probes follow */
    /* The rows with pending changes, in ascending order. Their entries are outdated. */
    int64_t *changed;
    size_t changed_count, changed_capacity;
    uint8_t *last_code; /* from the latest change of the last of those rows */
    bool has_last_code;

    size_t window;
    uint64_t returned;
    struct ann_list estimates; /* a reversed heap: the best of the first round */
    double threshold;          /* the worst of those, once there are enough */
    struct ann_list near;      /* a heap, by bound or by exact distance */
    struct ann_list far;       /* unordered, since most are never needed */
    double far_min;
    struct ann_list best;      /* a reversed heap: the exact result so far */
    struct ann_list ready;     /* the finished round, with the nearest row last */
};

bool sdb__ann_serves(enum ann_space space, enum ann_metric metric)
{
    if (space == SPACE_BITS) return metric == METRIC_HAMMING;
    return metric == METRIC_COSINE ||
           (space == SPACE_EUCLIDEAN && (metric == METRIC_L2 || metric == METRIC_NEGATIVE_DOT));
}

sdb_status sdb__ann_search_new(struct ann *ann, struct ann_search **out)
{
    const struct ann_shape *shape = &ann->store.shape;
    struct ann_search *s = sdb__mem_zalloc(ann->store.allocator, 1,
                                           sizeof *s + shape->padded + 2 * shape->code_bytes);

    if (!s) return SDB_NOMEM;
    s->ann = ann;
    s->store = &ann->store;
    s->point.values = (int8_t *)(s + 1);
    s->bits = s->sketch.signs = (uint8_t *)(s + 1) + shape->padded;
    s->last_code = s->bits + shape->code_bytes;
    s->estimates.is_reversed = s->best.is_reversed = true;
    *out = s;
    return SDB_OK;
}

void sdb__ann_search_free(struct ann_search *s)
{
    if (!s) return;
    void *const arrays[] = {s->partitions.items, s->estimates.items, s->near.items, s->far.items,
                            s->best.items, s->ready.items, s->changed};

    for (size_t i = 0; i < sizeof arrays / sizeof *arrays; i++)
        sdb__mem_free(s->store->allocator, arrays[i]);
    sdb__mem_free(s->store->allocator, s);
}

static sdb_status poll_search(const struct ann_search *s)
{
    const uint64_t items = s->partitions.capacity + s->estimates.capacity + s->near.capacity +
                           s->far.capacity + s->best.capacity + s->ready.capacity;

    return s->query.poll(s->query.context, items * sizeof(struct ann_item) +
                                               s->changed_capacity * sizeof *s->changed);
}

/* ---- estimates ---------------------------------------------------------------------------- */

struct estimate {
    double key, margin;
};

static inline double root_of_positive(double x) { return sqrt(x > 0 ? x : 0); }

/* A code's error is orthogonal to its vector, so only the rest of the query is exposed to it. */
static inline struct estimate estimate_code(const struct ann_search *s, const uint8_t *code,
                                            double product)
{
    const double norm = ann_get_float(code + CODE_NORM), error = ann_get_float(code + CODE_ERROR);
    const double query = s->point.norm, rounding = norm * s->point.error;
    double key;

    if (s->query.metric == METRIC_L2) {
        key = norm * norm + query * query - 2 * product;
        return (struct estimate){key, 2 * s->spread * (error * root_of_positive(key) + rounding)};
    }
    if (s->query.metric == METRIC_NEGATIVE_DOT)
        return (struct estimate){-product, s->spread * (error * query + rounding)};
    if (norm * query == 0) return (struct estimate){1, 0};
    key = 1 - product / (norm * query);
    return (struct estimate){
        key, s->spread * (error * root_of_positive(2 * key) + rounding / query) / norm};
}

static sdb_status note_estimate(struct ann_search *s, struct estimate e)
{
    const struct ann_item item = {.key = e.key};

    if (s->estimates.count < s->window)
        TRY(ann_heap_push(s->store->allocator, &s->estimates, item));
    else ann_heap_replace(&s->estimates, 0, item);
    if (s->estimates.count == s->window) s->threshold = s->estimates.items[0].key;
    return SDB_OK;
}

static bool has_changed(const struct ann_search *s, int64_t rowid)
{
    size_t low = 0, high = s->changed_count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (s->changed[middle] < rowid) low = middle + 1;
        else high = middle;
    }
    return low < s->changed_count && s->changed[low] == rowid &&
           !MUTANT(vector_search_keeps_outdated_entries);
}

/* Estimates the entries at some positions, which probe number `probe` has found. */
static sdb_status add_candidates(struct ann_search *s, const struct ann_entries *entries,
                                 const uint32_t *positions, size_t count, uint32_t probe)
{
    const struct ann_shape *shape = &s->store->shape;
    const bool is_binary = shape->space == SPACE_BITS;
    const double doubt = s->query.effort < 1 ? s->query.effort : 1; /* how far near misses count */
    double products[ESTIMATE_BATCH];

    assert(count <= ESTIMATE_BATCH);
    if (!is_binary)
        sdb__ann_code_products(shape, &s->point, entries->codes, positions, count, products);
    TRY(ann_list_reserve(s->store->allocator, &s->far, count));
    for (size_t i = 0; i < count; i++) {
        const uint8_t *code = entries->codes + positions[i] * shape->code_bytes;
        const struct estimate e =
            is_binary ? (struct estimate){sdb__ann_hamming(s->bits, code, shape->code_bytes), 0}
                      : estimate_code(s, code, products[i]);
        const struct ann_item item = {
            .key = e.key - e.margin, .id = entries->rowids[positions[i]], .probe = probe};

        if (e.key - e.margin * doubt < s->threshold) {
            /* An outdated entry must not lower the threshold, or the search would stop early. */
            if (probe && has_changed(s, item.id)) continue;
            if (probe > s->last_useful_probe) s->last_useful_probe = probe;
            if (e.key < s->threshold) TRY(note_estimate(s, e));
        }
        s->far.items[s->far.count++] = item;
        s->far_min = item.key < s->far_min ? item.key : s->far_min;
    }
    return SDB_OK;
}

static sdb_status add_last_code(struct ann_search *s)
{
    if (!s->has_last_code) return SDB_OK;
    const struct ann_entries row = {1, &s->changed[s->changed_count - 1], s->last_code, NULL};

    return add_candidates(s, &row, &(uint32_t){0}, 1, 0);
}

/* The bounds of consecutive entries. For vectors of bits they are the exact distances. */
static void bound_entries(const struct ann_search *s, const struct ann_entries *entries,
                          size_t first, size_t count, double *out)
{
    const struct ann_shape *shape = &s->store->shape;
    const size_t size = ann_sketch_bytes(shape);

    if (size)
        sdb__ann_sketch_bounds(shape, &s->sketch, entries->sketches + first * size, count, out);
    for (size_t i = 0; !size && i < count; i++)
        out[i] = sdb__ann_hamming(s->bits, entries->codes + (first + i) * shape->code_bytes,
                                  shape->code_bytes);
}

static inline void prefetch_entry(const struct ann_entries *entries, size_t position, size_t size)
{
    enum { CACHE_LINE = 64 };
    const uint8_t *code = entries->codes + position * size;

    for (size_t at = 0; at < size; at += CACHE_LINE) __builtin_prefetch(code + at);
    __builtin_prefetch(code + size - 1);
    __builtin_prefetch(entries->rowids + position);
}

/* Makes candidates of a group's rows whose bounds are at most `limit`. The rest stay a group. */
static sdb_status add_group_rows(struct ann_search *s, const struct ann_entries *entries,
                                 struct ann_item group, double limit)
{
    double bounds[ESTIMATE_BATCH], rest_min = INFINITY;
    uint32_t positions[ESTIMATE_BATCH];
    size_t chosen = 0;

    assert(group.is_group && group.key <= limit);
    for (size_t first = 0; first < entries->count; first += ESTIMATE_BATCH) {
        const size_t left = entries->count - first;
        const size_t count = left < ESTIMATE_BATCH ? left : ESTIMATE_BATCH;

        bound_entries(s, entries, first, count, bounds);
        for (size_t i = 0; i < count; i++) {
            if (bounds[i] > limit) {
                rest_min = bounds[i] < rest_min ? bounds[i] : rest_min;
            } else if (bounds[i] >= group.key) {
                prefetch_entry(entries, first + i, s->store->shape.code_bytes);
                positions[chosen++] = (uint32_t)(first + i);
                if (chosen < ESTIMATE_BATCH) continue;
                TRY(add_candidates(s, entries, positions, chosen, group.probe));
                chosen = 0;
            }
        }
    }
    if (chosen) TRY(add_candidates(s, entries, positions, chosen, group.probe));
    if (isinf(rest_min) || MUTANT(vector_search_drops_far_rows)) return SDB_OK;
    group.key = rest_min;
    return ann_heap_push(s->store->allocator, &s->near, group);
}

/* Only a row's last change counts, so its code is held until the next row's changes begin. */
static sdb_status add_pending(void *context, sdb_slice key, sdb_slice value)
{
    struct ann_search *s = context;
    int64_t rowid;

    TRY(sdb__ann_check_pending(s->store, key, value));
    rowid = ann_key_rowid(key, 1);
    if (!s->changed_count || s->changed[s->changed_count - 1] != rowid) {
        TRY(add_last_code(s));
        TRY(sdb__mem_reserve(s->store->allocator, &s->changed, &s->changed_capacity,
                             s->changed_count + 1, sizeof rowid));
        s->changed[s->changed_count++] = rowid;
        if (s->changed_count % 1024 == 0) TRY(poll_search(s));
    }
    s->has_last_code = ann_is_insertion(s->store, value.size);
    if (s->has_last_code) memcpy(s->last_code, value.data, value.size);
    return SDB_OK;
}

/* ---- partitions --------------------------------------------------------------------------- */

static double partition_key(const struct ann_search *s, const uint8_t *centroid, double product)
{
    const double norm = ann_get_float(centroid + CENTROID_NORM);

    if (s->query.metric == METRIC_NEGATIVE_DOT) return -product;
    if (s->query.metric == METRIC_COSINE && s->store->shape.space == SPACE_EUCLIDEAN)
        return norm > 0 ? -product / norm : 0;
    return centroid_score(centroid, product);
}

static sdb_status rank_partitions(struct ann_search *s, const struct ann_directory *d)
{
    const size_t stride = s->store->shape.centroid_bytes;
    double products[ESTIMATE_BATCH];

    TRY(ann_list_reserve(s->store->allocator, &s->partitions, d->count));
    for (size_t first = 0; first < d->count; first += ESTIMATE_BATCH) {
        const size_t count = d->count - first < ESTIMATE_BATCH ? d->count - first : ESTIMATE_BATCH;
        const uint8_t *centroids = d->centroids + first * stride;

        sdb__ann_centroid_products(&s->store->shape, &s->point, centroids, count, products);
        for (size_t i = 0; i < count; i++)
            s->partitions.items[s->partitions.count++] = (struct ann_item){
                .key = partition_key(s, centroids + i * stride, products[i]),
                .id = d->ids[first + i]};
    }
    ann_heap_arrange(&s->partitions);
    s->patience = fmax(sqrt((double)d->count) / 4, PATIENCE_MIN);
    if (s->store->shape.space == SPACE_BITS) s->patience *= PATIENCE_FACTOR_OF_BITS;
    return SDB_OK;
}

/* The transaction may have cleared the index since the search began. */
static sdb_status explain_missing_partition(struct ann_search *s)
{
    struct ann_meta meta = {0};

    TRY(sdb__ann_read_meta(s->store, s->query.txn, &meta));
    if (meta.layout_stamp == s->layout_stamp) return sdb__ann_corrupt("a partition is missing");
    s->partitions.count = 0;
    return SDB_OK;
}

static sdb_status expand_group(struct ann_search *s, struct ann_item group, double limit)
{
    const uint32_t id = (uint32_t)group.id;
    struct ann_partition partition = {0};
    sdb_status status = sdb__ann_read_partition(s->store, s->query.txn, id, &partition);
    sdb_cached *pinned;

    if (status != SDB_OK) return status == SDB_NOTFOUND ? explain_missing_partition(s) : status;
    TRY(sdb__ann_pin_entries(s->store, s->query.txn, id, partition, &pinned));
    status = add_group_rows(s, pinned->value, group, limit);
    sdb__ann_unpin(s->store, pinned);
    return status == SDB_OK ? poll_search(s) : status;
}

static sdb_status probe_partition(struct ann_search *s)
{
    const struct ann_item all = {.key = -INFINITY, .id = ann_heap_pop(&s->partitions).id,
                                 .probe = ++s->probes, .is_group = true};

    return expand_group(s, all, s->best.count == s->window ? s->best.items[0].key : s->threshold);
}

static bool wants_probe(const struct ann_search *s)
{
    const double patience = s->query.effort * (s->last_useful_probe + s->patience);

    return s->partitions.count && (s->probes == 0 || s->probes + 0.5 < s->last_useful_probe +
                                   (MUTANT(vector_search_stops_early) ? 0 : patience));
}

/* ---- exact distances ---------------------------------------------------------------------- */

/* Moves the far candidates whose bound is at most `limit` into the heap. */
static sdb_status bring_near(struct ann_search *s, double limit)
{
    double far_min = INFINITY;
    size_t kept = 0;

    for (size_t i = 0; i < s->far.count; i++) {
        const struct ann_item item = s->far.items[i];

        if (item.key <= limit) {
            TRY(ann_heap_push(s->store->allocator, &s->near, item));
        } else {
            s->far.items[kept++] = item;
            far_min = item.key < far_min ? item.key : far_min;
        }
    }
    s->far.count = kept;
    s->far_min = far_min;
    return SDB_OK;
}

static sdb_status measure_item(struct ann_search *s, struct ann_item *item)
{
    if (item->probe && has_changed(s, item->id)) return SDB_NOTFOUND;
    TRY(s->query.measure(s->query.context, item->id, &item->key));
    if (s->query.metric == METRIC_L2) item->key *= item->key;
    item->is_exact = true;
    return SDB_OK;
}

/* A row that does not fit in the result, or is displaced from it, waits for a later round. */
static sdb_status offer_item(struct ann_search *s, struct ann_item item)
{
    if (s->best.count < s->window) return ann_heap_push(s->store->allocator, &s->best, item);
    if (ann_item_is_less(&item, &s->best.items[0])) {
        const struct ann_item displaced = s->best.items[0];

        ann_heap_replace(&s->best, 0, item);
        item = displaced;
    }
    return ann_heap_push(s->store->allocator, &s->near, item);
}

static sdb_status rerank(struct ann_search *s)
{
    for (;;) {
        const bool is_full = s->best.count == s->window;
        const double worst = is_full ? s->best.items[0].key : (double)INFINITY;
        struct ann_item item;
        sdb_status status;

        if (s->far.count && s->far_min <= worst &&
            (!s->near.count || s->far_min <= s->near.items[0].key))
            TRY(bring_near(s, is_full ? worst : s->far_min <= s->threshold ? s->threshold : worst));
        assert(s->near.count || !s->far.count || is_full); /* a short round has left no row out */
        if (!s->near.count || (is_full && !ann_item_is_less(s->near.items, s->best.items)))
            return SDB_OK;
        item = ann_heap_pop(&s->near);
        if (item.is_group) {
            TRY(expand_group(s, item, worst));
            continue;
        }
        status = item.is_exact ? SDB_OK : measure_item(s, &item);
        if (status == SDB_OK) status = offer_item(s, item);
        if (status != SDB_OK && status != SDB_NOTFOUND) return status;
    }
}

/* Each round doubles the number of rows that have been returned. */
static size_t round_window(const struct ann_search *s)
{
    const uint64_t wanted = s->returned ? s->returned : s->query.first;

    return wanted < WINDOW_MIN ? WINDOW_MIN : wanted < SIZE_MAX ? (size_t)wanted : SIZE_MAX;
}

static sdb_status run_search_round(struct ann_search *s)
{
    bool is_short = false;

    s->window = round_window(s);
    if (s->returned) s->threshold = -INFINITY; /* later rounds go by exact distances alone */
    do {
        if (is_short) {
            TRY(probe_partition(s));
            s->last_useful_probe = s->probes;
        }
        while (wants_probe(s)) TRY(probe_partition(s));
        TRY(rerank(s));
        for (size_t i = 0; i < s->best.count; i++)
            if (s->best.items[i].probe > s->last_useful_probe)
                s->last_useful_probe = s->best.items[i].probe;
        is_short = s->best.count < s->window && s->partitions.count;
    } while (is_short || wants_probe(s));
    TRY(ann_list_reserve(s->store->allocator, &s->ready, s->best.count));
    while (s->best.count) s->ready.items[s->ready.count++] = ann_heap_pop(&s->best);
    return poll_search(s);
}

/* ---- the interface ------------------------------------------------------------------------ */

/* Every change of content writes a key in this range, and a step does not count as a change. */
static void track_content(const struct ann_search *s)
{
    const uint8_t first = ANN_NULL, last = ANN_PENDING + 1;

    if (MUTANT(vector_search_is_untracked)) return;
    sdb__model_track(s->query.txn, s->store->keyspace, (sdb_slice){&first, 1},
                     (sdb_slice){&last, 1});
}

static sdb_status read_directory(struct ann_search *s)
{
    struct ann_meta meta = {0};
    sdb_cached *pinned;
    sdb_status status;

    TRY(sdb__ann_read_meta(s->store, s->query.txn, &meta));
    TRY(sdb__ann_pin_directory(s->store, s->query.txn, &meta, &pinned));
    s->layout_stamp = meta.layout_stamp;
    s->is_derived = s->store->is_derived;
    status = rank_partitions(s, pinned->value);
    sdb__ann_unpin(s->store, pinned);
    return status;
}

sdb_status sdb__ann_search_start(struct ann_search *s, const struct ann_query *query)
{
    const struct ann_shape *shape = &s->store->shape;

    assert(sdb__ann_serves(shape->space, query->metric) && query->effort > 0);
    s->query = *query;
    s->query.vector = NULL;
    s->partitions.count = s->estimates.count = s->near.count = s->far.count = 0;
    s->best.count = s->ready.count = s->changed_count = 0;
    s->probes = s->last_useful_probe = 0;
    s->returned = 0;
    s->has_last_code = false;
    s->threshold = s->far_min = INFINITY;
    s->window = round_window(s);
    s->spread = fmin(1 + sqrt(query->effort), DEVIATIONS_MAX) / sqrt((double)shape->padded);
    TRY(sdb__ann_encode_query(&s->ann->encoder, query->vector, &s->point));
    s->sketch.metric = query->metric;
    s->sketch.norm = s->point.norm;
    if (shape->space == SPACE_BITS) TRY(sdb__ann_encode(&s->ann->encoder, query->vector, s->bits));
    else sdb__ann_sketch_query(&s->ann->encoder, 1 + sqrt(query->effort), &s->sketch);
    track_content(s);
    TRY(read_directory(s));
    TRY(sdb__ann_scan(s->store, query->txn, ann_tag_key(ANN_PENDING), add_pending, s));
    return add_last_code(s);
}

bool sdb__ann_search_has_ready(const struct ann_search *s) { return s->ready.count; }

sdb_status sdb__ann_search_next(struct ann_search *s, int64_t *out_rowid)
{
    if (!s->ready.count && !(s->returned && MUTANT(vector_search_has_one_round))) {
        sdb_status status;

        s->store->is_derived = s->is_derived; /* the store may have seen another snapshot since */
        status = run_search_round(s);
        sdb__ann_release_table(s->store);
        TRY(status);
    }
    if (!s->ready.count) return SDB_END;
    *out_rowid = s->ready.items[--s->ready.count].id;
    s->returned++;
    return SDB_OK;
}
