/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_sketch.h: sign sketches, which rule out most rows of a partition before their codes are read.
 *
 * A sketch is a code's norm and the sign of each element. After a random rotation, two vectors at
 * an angle a differ in a fraction a / pi of their signs, as in SimHash. A Hamming distance so gives
 * a likely lower bound on the real one. Sketches exist only in memory, and not for vectors of bits.
 */
#ifndef SDB_INDEX_ANN_ANN_SKETCH_H
#define SDB_INDEX_ANN_ANN_SKETCH_H

#include "index/ann/ann_code.h"

enum { SKETCH_HEADER = sizeof(float), SKETCH_ANGLES = 128 };

static inline size_t ann_sketch_bytes(const struct ann_shape *shape)
{
    return shape->space == SPACE_BITS ? 0 : SKETCH_HEADER + shape->padded / 8;
}

void sdb__ann_sketch_codes(const struct ann_shape *shape, const uint8_t *codes, size_t count,
                           uint8_t *out_sketches);

struct ann_sketch_query {
    uint8_t *signs; /* shape->padded bits; the owner provides the memory */
    enum ann_metric metric;
    double norm;
    float cosines[SKETCH_ANGLES + 1]; /* upper bounds, by the fraction of signs that differ */
};

/*
 * Fills in `signs` and `cosines` for the vector that was encoded last. Bounds will lie so many
 * standard deviations below their estimates.
 */
void sdb__ann_sketch_query(const struct ann_encoder *encoder, double deviations,
                           struct ann_sketch_query *query);
/* The bounds of consecutive sketches, with L2 distances squared. A repeated call gives the same. */
void sdb__ann_sketch_bounds(const struct ann_shape *shape, const struct ann_sketch_query *query,
                            const uint8_t *sketches, size_t count, double *out);

#endif
