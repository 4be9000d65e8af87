/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_cluster.c: 2-means for splitting a partition, and k-means for building an index.
 *
 * The k-means starts from repeated bisection, which gives clusters of similar sizes, and then
 * needs only a few of Lloyd's iterations.
 */
#include "index/ann/ann_cluster.h"

#include <math.h>

#include "engine/base/status.h"

enum { BISECT_SAMPLE = 128, BISECT_ROUNDS = 4, SCORE_BATCH = 64 };
enum { REFINING_ROUNDS = 2, TRAINING_ROUNDS = 5 }; /* of Lloyd's algorithm */

sdb_status sdb__ann_clusterer_init(struct ann_clusterer *c, const sdb_allocator *a,
                                   const struct ann_shape *shape)
{
    *c = (struct ann_clusterer){.shape = *shape, .random = 1};
    c->sums = sdb__mem_zalloc(a, shape->padded, 2 * sizeof *c->sums + sizeof *c->point.values);
    if (!c->sums) return SDB_NOMEM;
    c->point.values = (int8_t *)(c->sums + 2 * shape->padded);
    return SDB_OK;
}

void sdb__ann_clusterer_done(struct ann_clusterer *c, const sdb_allocator *a)
{
    sdb__mem_free(a, c->sums);
    c->sums = NULL;
}

uint64_t sdb__ann_random(struct ann_clusterer *c, uint64_t limit)
{
    assert(limit);
    c->random = c->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (c->random >> 16) % limit;
}

double sdb__ann_score(const struct ann_clusterer *c, const uint8_t *centroid)
{
    double product;

    sdb__ann_centroid_products(&c->shape, &c->point, centroid, 1, &product);
    return centroid_score(centroid, product);
}

size_t sdb__ann_nearest(const struct ann_clusterer *c, const uint8_t *centroids, size_t count,
                        double *out_score)
{
    const size_t stride = c->shape.centroid_bytes;
    double products[SCORE_BATCH], best_score = INFINITY;
    size_t best = 0;

    assert(count);
    for (size_t first = 0; first < count; first += SCORE_BATCH) {
        const size_t taken = count - first < SCORE_BATCH ? count - first : SCORE_BATCH;

        sdb__ann_centroid_products(&c->shape, &c->point, centroids + first * stride, taken,
                                   products);
        for (size_t i = 0; i < taken; i++) {
            const double score = centroid_score(centroids + (first + i) * stride, products[i]);

            if (score >= best_score) continue;
            best_score = score;
            best = first + i;
        }
    }
    if (out_score) *out_score = best_score;
    return best;
}

static void decode_member(struct ann_clusterer *c, const uint8_t *codes, size_t member)
{
    sdb__ann_decode(&c->shape, codes + member * c->shape.code_bytes, &c->point);
}

void sdb__ann_mean(struct ann_clusterer *c, const uint8_t *codes, const uint32_t *members,
                   size_t count, uint8_t *out_centroid)
{
    memset(c->sums, 0, c->shape.padded * sizeof *c->sums);
    for (size_t i = 0; i < count; i++) {
        decode_member(c, codes, members ? members[i] : i);
        sdb__ann_accumulate(&c->shape, &c->point, c->sums);
    }
    sdb__ann_make_centroid(&c->shape, c->sums, count, out_centroid);
}

/* ---- two clusters ------------------------------------------------------------------------- */

static void swap_members(uint32_t *members, size_t a, size_t b)
{
    const uint32_t kept = members[a];

    members[a] = members[b];
    members[b] = kept;
}

/* How much nearer a member is to the second centroid than to the first. */
static double second_margin(struct ann_clusterer *c, const uint8_t *codes, uint32_t member,
                            const uint8_t *centroids)
{
    double products[2];

    decode_member(c, codes, member);
    sdb__ann_centroid_products(&c->shape, &c->point, centroids, 2, products);
    return centroid_score(centroids, products[0]) -
           centroid_score(centroids + c->shape.centroid_bytes, products[1]);
}

/* Moves both centroids to the means of their sides of `threshold`, unless one side is empty. */
static void refine_pair(struct ann_clusterer *c, const uint8_t *codes, const uint32_t *members,
                        size_t count, double threshold, uint8_t *centroids)
{
    const size_t padded = c->shape.padded;
    size_t sizes[2] = {0};

    memset(c->sums, 0, 2 * padded * sizeof *c->sums);
    for (size_t i = 0; i < count; i++) {
        const size_t side = second_margin(c, codes, members[i], centroids) > threshold;

        sdb__ann_accumulate(&c->shape, &c->point, c->sums + side * padded);
        sizes[side]++;
    }
    for (size_t side = 0; side < 2 && sizes[0] && sizes[1]; side++)
        sdb__ann_make_centroid(&c->shape, c->sums + side * padded, sizes[side],
                               centroids + side * c->shape.centroid_bytes);
}

size_t sdb__ann_bisect(struct ann_clusterer *c, const uint8_t *codes, uint32_t *members,
                       size_t count, uint8_t *out_centroids)
{
    const size_t sample = count < BISECT_SAMPLE ? count : BISECT_SAMPLE;
    uint8_t *second = out_centroids + c->shape.centroid_bytes;
    double threshold = 0;
    size_t firsts = 0;

    assert(count >= 2);
    for (size_t i = 0; i < sample; i++) swap_members(members, i, i + sdb__ann_random(c, count - i));
    sdb__ann_mean(c, codes, members, sample / 2, out_centroids);
    sdb__ann_mean(c, codes, members + sample / 2, sample - sample / 2, second);
    /* The first cut goes through the mean, so that it does not just separate an outlier. */
    for (size_t i = 0; i < sample; i++)
        threshold += second_margin(c, codes, members[i], out_centroids) / (double)sample;
    for (int round = 0; round < BISECT_ROUNDS; round++)
        refine_pair(c, codes, members, sample, round ? 0 : threshold, out_centroids);
    for (size_t i = 0; i < count; i++)
        if (second_margin(c, codes, members[i], out_centroids) <= 0)
            swap_members(members, firsts++, i);
    if (firsts && firsts < count) return firsts;
    sdb__ann_mean(c, codes, members, count, out_centroids);
    memcpy(second, out_centroids, c->shape.centroid_bytes);
    return count / 2;
}

/* ---- many clusters ------------------------------------------------------------------------ */

static uint8_t better_cluster(struct ann_clusterer *c, const uint8_t *centroids, size_t count,
                              uint8_t present)
{
    const size_t stride = c->shape.centroid_bytes;
    double products[ANN_REFINED_MAX], best_score;
    uint8_t best = present;

    sdb__ann_centroid_products(&c->shape, &c->point, centroids, count, products);
    best_score = ann_clearly_below(centroid_score(centroids + present * stride, products[present]));
    for (size_t k = 0; k < count; k++) {
        const double score = centroid_score(centroids + k * stride, products[k]);

        if (score >= best_score) continue;
        best_score = score;
        best = (uint8_t)k;
    }
    return best;
}

void sdb__ann_refine(struct ann_clusterer *c, const uint8_t *codes, uint8_t *clusters, size_t count,
                     uint8_t *centroids, size_t centroid_count, uint32_t *scratch)
{
    assert(centroid_count <= ANN_REFINED_MAX);
    for (int round = 0;; round++) {
        for (size_t i = 0; i < count; i++) {
            decode_member(c, codes, i);
            clusters[i] = better_cluster(c, centroids, centroid_count, clusters[i]);
        }
        if (round == REFINING_ROUNDS) return;
        for (size_t k = 0; k < centroid_count; k++) {
            size_t size = 0;

            for (size_t i = 0; i < count; i++)
                if (clusters[i] == k) scratch[size++] = (uint32_t)i;
            if (size)
                sdb__ann_mean(c, codes, scratch, size, centroids + k * c->shape.centroid_bytes);
        }
    }
}

struct training {
    struct ann_clusterer *c;
    const struct ann_poll *poll;
    const uint8_t *codes;
};

/* Recurses only into the side with fewer clusters, so the depth is logarithmic. */
static sdb_status bisect_into(const struct training *t, uint32_t *members, size_t count,
                              size_t wanted, uint8_t *out)
{
    const size_t stride = t->c->shape.centroid_bytes;

    while (wanted > 1) {
        const size_t left = sdb__ann_bisect(t->c, t->codes, members, count, out);
        size_t share = (size_t)((double)wanted * (double)left / (double)count + 0.5);

        share = share < 1 ? 1 : share >= wanted ? wanted - 1 : share;
        if (share > left) share = left;
        if (wanted - share > count - left) share = wanted - (count - left);
        TRY(ann_poll(t->poll));
        if (share <= wanted / 2) {
            TRY(bisect_into(t, members, left, share, out));
            members += left;
            count -= left;
            wanted -= share;
            out += share * stride;
        } else {
            TRY(bisect_into(t, members + left, count - left, wanted - share, out + share * stride));
            count = left;
            wanted = share;
        }
    }
    sdb__ann_mean(t->c, t->codes, members, count, out);
    return SDB_OK;
}

/* One iteration. The members of a cluster are chained through `next`, so no sums are kept. */
static sdb_status lloyd_round(const struct training *t, size_t count, size_t wanted,
                              uint32_t *scratch, uint8_t *centroids)
{
    uint32_t *members = scratch, *next = members + count, *heads = next + count;

    memset(heads, 0xff, wanted * sizeof *heads);
    for (size_t i = 0; i < count; i++) {
        size_t nearest;

        TRY(ann_poll(t->poll));
        decode_member(t->c, t->codes, i);
        nearest = sdb__ann_nearest(t->c, centroids, wanted, NULL);
        next[i] = heads[nearest];
        heads[nearest] = (uint32_t)i;
    }
    for (size_t k = 0; k < wanted; k++) {
        size_t size = 0;

        for (uint32_t i = heads[k]; i != UINT32_MAX; i = next[i]) members[size++] = i;
        if (size)
            sdb__ann_mean(t->c, t->codes, members, size,
                          centroids + k * t->c->shape.centroid_bytes);
    }
    return SDB_OK;
}

sdb_status sdb__ann_train(struct ann_clusterer *c, const sdb_allocator *a,
                          const struct ann_poll *poll, const uint8_t *codes, size_t count,
                          size_t wanted, uint8_t *out_centroids)
{
    const struct training t = {c, poll, codes};
    uint32_t *scratch = sdb__mem_zalloc(a, 2 * count + wanted, sizeof *scratch);
    sdb_status status;

    assert(wanted >= 1 && wanted <= count && count < UINT32_MAX);
    if (!scratch) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) scratch[i] = (uint32_t)i;
    status = bisect_into(&t, scratch, count, wanted, out_centroids);
    for (int round = 0; round < TRAINING_ROUNDS && status == SDB_OK; round++)
        status = lloyd_round(&t, count, wanted, scratch, out_centroids);
    sdb__mem_free(a, scratch);
    return status;
}
