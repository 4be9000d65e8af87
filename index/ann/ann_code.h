/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_code.h: the compressed forms of a vector, and the inner products between them.
 *
 * A vector is padded with zeros to a multiple of 64 elements and rotated. It is then one of:
 *   a code      4 bits an element, stored for each row. A code of bits is the bits, unrotated.
 *   a point     8 bits an element, in memory: a query, or a decoded code
 *   a centroid  7 bits an element, stored for each partition
 * The rotation depends only on the size, so a code is valid in any partition and needs no training.
 */
#ifndef SDB_INDEX_ANN_ANN_CODE_H
#define SDB_INDEX_ANN_ANN_CODE_H

#include "engine/base/bytes.h"
#include "index/ann/ann_distance.h"

enum { ANN_BLOCK = 64 };

/* These numbers are stored. */
enum ann_space {
    SPACE_EUCLIDEAN = 1,
    SPACE_DIRECTIONS = 2, /* vectors are normalized first */
    SPACE_BITS = 3
};

static inline enum ann_space ann_space_of(enum ann_metric metric)
{
    if (metric == METRIC_HAMMING) return SPACE_BITS;
    return metric == METRIC_COSINE ? SPACE_DIRECTIONS : SPACE_EUCLIDEAN;
}

struct ann_shape {
    enum ann_space space;
    uint32_t dimensions;
    size_t padded; /* elements */
    size_t code_bytes, centroid_bytes;
};

struct ann_shape sdb__ann_shape(enum ann_space space, uint32_t dimensions);

/* The offsets of the floats that precede the elements. A code of bits has none. */
enum { CODE_NORM = 0, CODE_SCALE = 4, CODE_ERROR = 8, CODE_HEADER = 12 };
enum { CENTROID_NORM = 0, CENTROID_SCALE = 4, CENTROID_HEADER = 8 };

static inline double ann_get_float(const uint8_t *from)
{
    const uint32_t bits = get_u32(from);
    float number;

    memcpy(&number, &bits, sizeof number);
    return (double)number;
}

struct ann_point {
    int8_t *values; /* shape->padded of them; the owner provides the memory */
    int32_t sum;    /* of the values */
    double scale;   /* an element is scale * value */
    double norm, error; /* of the exact vector; its distance from this one. Only for a query. */
};

/* Scratch memory for rotating vectors of one shape. One thread at a time. */
struct ann_encoder {
    struct ann_shape shape;
    float *signs, *rotated, *spare;
};

SDB_MUST_USE sdb_status sdb__ann_encoder_init(struct ann_encoder *encoder, const sdb_allocator *a,
                                              const struct ann_shape *shape);
void sdb__ann_encoder_done(struct ann_encoder *encoder, const sdb_allocator *a);
/* SDB_INVALID: a wrong size, an element that is not finite, or a norm above 1e30. */
SDB_MUST_USE sdb_status sdb__ann_encode(struct ann_encoder *encoder, const struct embedding *vector,
                                        uint8_t *out_code);
/* The same without the limit on the norm. */
SDB_MUST_USE sdb_status sdb__ann_encode_query(struct ann_encoder *encoder,
                                              const struct embedding *vector,
                                              struct ann_point *out);

bool sdb__ann_code_is_valid(const struct ann_shape *shape, sdb_slice code);
bool sdb__ann_centroid_is_valid(const struct ann_shape *shape, sdb_slice centroid);
/* Whether two codes differ only as rounding on different processors could make them. */
bool sdb__ann_codes_agree(const struct ann_shape *shape, const uint8_t *a, const uint8_t *b);

void sdb__ann_decode(const struct ann_shape *shape, const uint8_t *code, struct ann_point *out);
/* Adds a point to `sums`, which has shape->padded elements. */
void sdb__ann_accumulate(const struct ann_shape *shape, const struct ann_point *point, float *sums);
/* Makes a centroid of the mean of `count` points, which is not 0. */
void sdb__ann_make_centroid(const struct ann_shape *shape, const float *sums, size_t count,
                            uint8_t *out_centroid);
void sdb__ann_centroid_point(const struct ann_shape *shape, const uint8_t *centroid,
                             struct ann_point *out);

/* The inner products of a point and the codes at some positions. They are not codes of bits. */
void sdb__ann_code_products(const struct ann_shape *shape, const struct ann_point *point,
                            const uint8_t *codes, const uint32_t *positions, size_t count,
                            double *out);
void sdb__ann_centroid_products(const struct ann_shape *shape, const struct ann_point *point,
                                const uint8_t *centroids, size_t count, double *out);

/* The squared distance of a point from a centroid, less the point's squared norm. */
static inline double centroid_score(const uint8_t *centroid, double product)
{
    const double norm = ann_get_float(centroid + CENTROID_NORM);

    return norm * norm - 2 * product;
}

#endif
