/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_distance.h: exact distances between vectors.
 *
 * Elements are multiplied as 32-bit floats, so the last digits depend on the processor. A sum that
 * overflows or underflows is computed again in 64 bits.
 */
#ifndef SDB_INDEX_ANN_ANN_DISTANCE_H
#define SDB_INDEX_ANN_ANN_DISTANCE_H

#include "engine/text/embedding.h"

#if defined(__x86_64__) && defined(__GNUC__)
#define ANN_AVX2 __attribute__((target("avx2,fma,f16c,popcnt")))
#endif

/* A smaller distance is always nearer. An index serves the first four. */
enum ann_metric {
    METRIC_L2,
    METRIC_COSINE,      /* 1 if either vector is zero */
    METRIC_NEGATIVE_DOT,
    METRIC_HAMMING,
    METRIC_L1,
    METRIC_JACCARD
};

static inline bool metric_is_binary(enum ann_metric metric)
{
    return metric == METRIC_HAMMING || metric == METRIC_JACCARD;
}

/* The names of the metrics that an index serves: l2, cosine, inner_product and hamming. */
bool sdb__ann_find_metric(const char *name, enum ann_metric *out);
const char *sdb__ann_metric_name(enum ann_metric metric);

/* A score that grows with nearness, as in MongoDB. It is from 0 to 1 for vectors of unit length. */
static inline double ann_similarity(enum ann_metric metric, double distance)
{
    if (metric == METRIC_NEGATIVE_DOT) return (1 - distance) / 2;
    return metric == METRIC_COSINE ? 1 - distance / 2 : 1 / (1 + distance);
}

/* Whether the ANN_AVX2 kernels are used. */
bool sdb__ann_has_simd(void);
/* For tests: makes the whole process use the portable kernels, or undoes that. */
void sdb__ann_disable_simd(bool is_disabled);

/* sdb__embedding_floats, with SIMD for 16-bit floats and 8-bit integers. */
void sdb__ann_widen(const struct embedding *vector, uint32_t first, uint32_t count, float *out);
/* Reads an operand of a metric. For a binary one, an array of 0 and 1 becomes bits. */
SDB_MUST_USE sdb_status sdb__ann_read_operand(enum ann_metric metric, const struct value *value,
                                              struct arena *arena, struct embedding *out);
/* SDB_INVALID: the sizes differ, or an element is not finite. */
SDB_MUST_USE sdb_status sdb__ann_distance(enum ann_metric metric, const struct embedding *a,
                                          const struct embedding *b, double *out);
/* The number of bits that differ. */
uint32_t sdb__ann_hamming(const uint8_t *a, const uint8_t *b, size_t bytes);

#endif
