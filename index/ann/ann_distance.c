/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_distance.c: the kernels for exact distances.
 *
 * Each kernel is written once with the compiler's vector types, and compiled for the baseline (SSE2
 * or NEON) and for AVX2. Other formats than float32 are widened a block at a time.
 */
#include "index/ann/ann_distance.h"

#include <math.h>
#include <stdatomic.h>
#ifdef ANN_AVX2
#include <cpuid.h>
#include <immintrin.h>
#endif

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/status.h"

/* Without optimization, the inlined copies share no stack slots, and a frame would take 29 KiB. */
#ifdef __OPTIMIZE__
#define KERNEL_BODY static inline __attribute__((always_inline))
#else
#define KERNEL_BODY static inline
#endif

enum { FLOAT_LANES = 8, WIDENED_BLOCK = 1024 };
typedef float float_lanes __attribute__((vector_size(FLOAT_LANES * sizeof(float))));
typedef uint32_t float_lane_bits __attribute__((vector_size(sizeof(float_lanes))));

static const char *const metric_names[] = {[METRIC_L2] = "l2", [METRIC_COSINE] = "cosine",
                                           [METRIC_NEGATIVE_DOT] = "inner_product",
                                           [METRIC_HAMMING] = "hamming"};

bool sdb__ann_find_metric(const char *name, enum ann_metric *out)
{
    for (unsigned i = 0; i < sizeof metric_names / sizeof *metric_names; i++) {
        if (ascii_casecmp(name, metric_names[i]) != 0) continue;
        *out = (enum ann_metric)i;
        return true;
    }
    return false;
}

const char *sdb__ann_metric_name(enum ann_metric metric)
{
    assert(metric <= METRIC_HAMMING);
    return metric_names[metric];
}

enum { SIMD_UNKNOWN, SIMD_OFF, SIMD_ON };

static _Atomic int simd_state;

/* A virtual machine can hide each feature. Older compilers have no built-in test for F16C. */
static bool processor_has_simd(void)
{
#ifdef ANN_AVX2
    unsigned eax = 0, ebx = 0, ecx = 0, edx = 0;

    return __builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma") &&
           __get_cpuid(1, &eax, &ebx, &ecx, &edx) && (ecx & bit_F16C) && (ecx & bit_POPCNT);
#else
    return false;
#endif
}

bool sdb__ann_has_simd(void)
{
    if (atomic_load_explicit(&simd_state, memory_order_relaxed) == SIMD_UNKNOWN)
        sdb__ann_disable_simd(false);
    return atomic_load_explicit(&simd_state, memory_order_relaxed) == SIMD_ON;
}

void sdb__ann_disable_simd(bool is_disabled)
{
    atomic_store(&simd_state, !is_disabled && processor_has_simd() ? SIMD_ON : SIMD_OFF);
}

/* ---- floats ------------------------------------------------------------------------------- */

/* The metric's own sum. The cosine also needs both squared norms. */
struct distance_sums {
    double main, a, b;
};

struct lane_sums {
    float_lanes main, a, b;
};

KERNEL_BODY void add_lanes(enum ann_metric metric, const uint8_t *a, const uint8_t *b, size_t bytes,
                           struct lane_sums *sums)
{
    float_lanes x = {0}, y = {0};

    memcpy(&x, a, bytes);
    memcpy(&y, b, bytes);
    if (metric == METRIC_L2) sums->main += (x - y) * (x - y);
    else if (metric == METRIC_L1) sums->main += (float_lanes)((float_lane_bits)(x - y) & INT32_MAX);
    else sums->main += x * y;
    if (metric != METRIC_COSINE) return;
    sums->a += x * x;
    sums->b += y * y;
}

KERNEL_BODY double lane_total(const float_lanes *v)
{
    return (double)((((*v)[0] + (*v)[4]) + ((*v)[2] + (*v)[6])) +
                    (((*v)[1] + (*v)[5]) + ((*v)[3] + (*v)[7])));
}

/* Four sets of sums hide the latency of the additions. */
KERNEL_BODY void sum_metric(enum ann_metric metric, const uint8_t *a, const uint8_t *b,
                            size_t count, struct distance_sums *out)
{
    const size_t step = sizeof(float_lanes), size = count * sizeof(float);
    struct lane_sums s0 = {0}, s1 = {0}, s2 = {0}, s3 = {0};
    size_t at = 0;

    for (; at + 4 * step <= size; at += 4 * step) {
        add_lanes(metric, a + at, b + at, step, &s0);
        add_lanes(metric, a + at + step, b + at + step, step, &s1);
        add_lanes(metric, a + at + 2 * step, b + at + 2 * step, step, &s2);
        add_lanes(metric, a + at + 3 * step, b + at + 3 * step, step, &s3);
    }
    for (; at + step <= size; at += step) add_lanes(metric, a + at, b + at, step, &s0);
    if (at < size) add_lanes(metric, a + at, b + at, size - at, &s1);
    s0.main = (s0.main + s1.main) + (s2.main + s3.main);
    out->main += lane_total(&s0.main);
    if (metric != METRIC_COSINE) return;
    s0.a = (s0.a + s1.a) + (s2.a + s3.a);
    s0.b = (s0.b + s1.b) + (s2.b + s3.b);
    out->a += lane_total(&s0.a);
    out->b += lane_total(&s0.b);
}

KERNEL_BODY void sum_floats(enum ann_metric metric, const void *a, const void *b, size_t count,
                            struct distance_sums *out)
{
    if (metric == METRIC_L2) sum_metric(METRIC_L2, a, b, count, out);
    else if (metric == METRIC_COSINE) sum_metric(METRIC_COSINE, a, b, count, out);
    else if (metric == METRIC_L1) sum_metric(METRIC_L1, a, b, count, out);
    else sum_metric(METRIC_NEGATIVE_DOT, a, b, count, out);
}

static void sum_floats_portable(enum ann_metric metric, const void *a, const void *b, size_t count,
                                struct distance_sums *out)
{
    sum_floats(metric, a, b, count, out);
}

#ifdef ANN_AVX2
ANN_AVX2 static void sum_floats_avx2(enum ann_metric metric, const void *a, const void *b,
                                     size_t count, struct distance_sums *out)
{
    sum_floats(metric, a, b, count, out);
}

/* Returns how many elements it has widened. */
ANN_AVX2 static uint32_t widen_avx2(const struct embedding *vector, size_t first, uint32_t count,
                                    float *out)
{
    uint32_t i = 0;

    for (; vector->format == EMBEDDING_FLOAT16 && i + FLOAT_LANES <= count; i += FLOAT_LANES) {
        const __m128i halves = _mm_loadu_si128((const void *)(vector->data + 2 * (first + i)));

        _mm256_storeu_ps(out + i, _mm256_cvtph_ps(halves));
    }
    for (; vector->format == EMBEDDING_INT8 && i + FLOAT_LANES <= count; i += FLOAT_LANES) {
        const __m128i bytes = _mm_cvtsi64_si128((long long)get_u64(vector->data + first + i));

        _mm256_storeu_ps(out + i, _mm256_cvtepi32_ps(_mm256_cvtepi8_epi32(bytes)));
    }
    return i;
}
#endif

void sdb__ann_widen(const struct embedding *vector, uint32_t first, uint32_t count, float *out)
{
    uint32_t done = 0;

#ifdef ANN_AVX2
    if (sdb__ann_has_simd()) done = widen_avx2(vector, first, count, out);
#endif
    sdb__embedding_floats(vector, first + done, count - done, out + done);
}

/* Returns the elements as floats, which are in the vector or in `room`. */
static const void *block_floats(const struct embedding *vector, uint32_t first, uint32_t count,
                                float *room)
{
    if (vector->format == EMBEDDING_FLOAT32 && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__)
        return vector->data + first * sizeof(float);
    sdb__ann_widen(vector, first, count, room);
    return room;
}

static struct distance_sums sum_blocks(enum ann_metric metric, const struct embedding *a,
                                       const struct embedding *b)
{
    void (*sum)(enum ann_metric, const void *, const void *, size_t, struct distance_sums *) =
        sum_floats_portable;
    float room_a[WIDENED_BLOCK], room_b[WIDENED_BLOCK];
    struct distance_sums sums = {0};

#ifdef ANN_AVX2
    if (sdb__ann_has_simd()) sum = sum_floats_avx2;
#endif
    for (uint32_t at = 0; at < a->dimensions; at += WIDENED_BLOCK) {
        const uint32_t left = a->dimensions - at,
                       count = left < WIDENED_BLOCK ? left : WIDENED_BLOCK;

        sum(metric, block_floats(a, at, count, room_a), block_floats(b, at, count, room_b), count,
            &sums);
    }
    return sums;
}

static struct distance_sums sum_doubles(enum ann_metric metric, const struct embedding *a,
                                        const struct embedding *b)
{
    struct distance_sums sums = {0};

    for (uint32_t i = 0; i < a->dimensions; i++) {
        const double x = sdb__embedding_at(a, i), y = sdb__embedding_at(b, i);

        sums.main += metric == METRIC_L2 ? (x - y) * (x - y) : metric == METRIC_L1 ? fabs(x - y)
                                                                                   : x * y;
        sums.a += x * x;
        sums.b += y * y;
    }
    return sums;
}

/* False for NaN and infinity, and for a sum whose terms may have underflowed. */
static bool is_safe_sum(double sum) { return fabs(sum) > 1e-30 && isfinite(sum); }

static sdb_status float_distance(enum ann_metric metric, const struct embedding *a,
                                 const struct embedding *b, double *out)
{
    struct distance_sums sums = sum_blocks(metric, a, b);

    if (metric == METRIC_COSINE ? !is_safe_sum(sums.a) || !is_safe_sum(sums.b)
                                : !is_safe_sum(sums.main)) {
        TRY(sdb__embedding_check(a));
        TRY(sdb__embedding_check(b));
        sums = sum_doubles(metric, a, b);
    }
    if (metric == METRIC_L2) *out = sqrt(sums.main);
    else if (metric == METRIC_L1) *out = sums.main;
    else if (metric == METRIC_NEGATIVE_DOT) *out = 0 - sums.main;
    else if (sums.a * sums.b == 0) *out = 1;
    else *out = 1 - fmax(-1, fmin(1, sums.main / sqrt(sums.a * sums.b)));
    return SDB_OK;
}

/* ---- bits --------------------------------------------------------------------------------- */

KERNEL_BODY uint32_t count_different_bits(const uint8_t *a, const uint8_t *b, size_t bytes)
{
    int count = 0;
    size_t at = 0;

    for (; at + 8 <= bytes; at += 8)
        count += __builtin_popcountll(get_u64(a + at) ^ get_u64(b + at));
    for (; at < bytes; at++) count += __builtin_popcount(a[at] ^ b[at]);
    return (uint32_t)count;
}

#ifdef ANN_AVX2
ANN_AVX2 static uint32_t hamming_popcnt(const uint8_t *a, const uint8_t *b, size_t bytes)
{
    return count_different_bits(a, b, bytes);
}
#endif

uint32_t sdb__ann_hamming(const uint8_t *a, const uint8_t *b, size_t bytes)
{
#ifdef ANN_AVX2
    if (sdb__ann_has_simd()) return hamming_popcnt(a, b, bytes);
#endif
    return count_different_bits(a, b, bytes);
}

/* The bits after the last element may be anything. */
static double different_bits(const uint8_t *a, const uint8_t *b, uint32_t count)
{
    const uint32_t whole = count / 8, mask = (1u << count % 8) - 1;

    return sdb__ann_hamming(a, b, whole) +
           (mask ? (uint32_t)__builtin_popcount((a[whole] ^ b[whole]) & mask) : 0);
}

static double bit_distance(enum ann_metric metric, const struct embedding *a,
                           const struct embedding *b)
{
    static const uint8_t zeros[EMBEDDING_DIMENSIONS_MAX / 8];
    const double different = different_bits(a->data, b->data, a->dimensions);
    double either;

    if (metric == METRIC_HAMMING) return different;
    either = (different_bits(a->data, zeros, a->dimensions) +
              different_bits(b->data, zeros, a->dimensions) + different) / 2;
    return either > 0 ? different / either : 1;
}

sdb_status sdb__ann_read_operand(enum ann_metric metric, const struct value *value,
                                 struct arena *arena, struct embedding *out)
{
    struct value bits;

    TRY(sdb__embedding_read(value, arena, out));
    if (metric_is_binary(metric) == (out->format == EMBEDDING_BIT)) return SDB_OK;
    if (!metric_is_binary(metric))
        return FAIL(SDB_INVALID, "bit vectors need hamming_distance() or jaccard_distance()");
    TRY(sdb__embedding_write(out, EMBEDDING_BIT, arena, &bits));
    return sdb__embedding_read(&bits, arena, out);
}

sdb_status sdb__ann_distance(enum ann_metric metric, const struct embedding *a,
                             const struct embedding *b, double *out)
{
    if (a->dimensions != b->dimensions)
        return FAIL(SDB_INVALID, "the vectors have different dimensions: %u and %u", a->dimensions,
                    b->dimensions);
    if (!metric_is_binary(metric)) return float_distance(metric, a, b, out);
    assert(a->format == EMBEDDING_BIT && b->format == EMBEDDING_BIT);
    *out = bit_distance(metric, a, b);
    return SDB_OK;
}
