/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dice.c
 *
 * Idea: YCSB's choosers without state. A random number of operation i picks the action by the
 * mix's percentages, another the rank, and a one-to-one order scatters the ranks over the keys, so
 * that entries that are often used do not stand side by side.
 *
 * Invariants:
 *   I1  Two operations never insert the same key: bench_order_at is one to one.
 *
 * Costs: a rank is one pow(), 20 to 40 ns; a roll with it about 60 ns.
 *
 * Source: J. Gray et al., "Quickly Generating Billion-Record Synthetic Databases" (SIGMOD 1994),
 * section "Zipfian", for the rank of a random number by inverting an integral (exact for the first
 * two ranks, close for the others); B. Cooper et al., "Benchmarking Cloud Serving Systems with
 * YCSB" (SoCC 2010), for the mixes, theta 0.99, and scattering. YCSB scatters by a hash, under
 * which ranks may meet on one key; ours do not.
 */
#include "bench/dice.h"

#include <math.h>
#include <string.h>

static const double theta = 0.99;

enum { STREAM_ACTION = 1, STREAM_ENTRY, STREAM_LENGTH, STREAM_RANGE, SCATTER_PASS = 1 << 20 };
enum { ZETA_TERMS = 1000000 }; /* an integral replaces the rest of the sum */

void bench_zipf_init(bench_zipf *zipf, uint64_t count, double t)
{
    uint64_t terms = count < ZETA_TERMS ? count : ZETA_TERMS;
    double zeta = (pow((double)count + 0.5, 1 - t) - pow((double)terms + 0.5, 1 - t)) / (1 - t);
    double zeta2 = 1 + pow(0.5, t);

    for (uint64_t i = terms; i > 0; i--) zeta += pow(1 / (double)i, t);
    zipf->count = count;
    zipf->zeta = zeta;
    zipf->alpha = 1 / (1 - t);
    zipf->second = zeta2;
    zipf->eta = count > 2 ? (1 - pow(2 / (double)count, 1 - t)) / (1 - zeta2 / zeta) : 0;
}

uint64_t bench_zipf_rank(const bench_zipf *zipf, double u)
{
    double at = u * zipf->zeta;
    uint64_t rank;

    if (at < 1 || zipf->count == 1) return 0;
    if (at < zipf->second || zipf->count == 2) return 1;
    rank = (uint64_t)((double)zipf->count * pow(zipf->eta * u - zipf->eta + 1, zipf->alpha));
    return rank < zipf->count ? rank : zipf->count - 1;
}

void bench_dice_init(bench_dice *dice, const bench_mix *mix, const bench_generator *generator,
                     const bench_order *inserts)
{
    memset(dice, 0, sizeof *dice);
    dice->mix = mix;
    dice->generator = generator;
    dice->inserts = *inserts;
    if (mix->chooser != BENCH_UNIFORM) bench_zipf_init(&dice->zipf, generator->count, theta);
    /* The same entries are in demand in every workload, whatever ran before. */
    bench_order_init(&dice->scattered, generator, SCATTER_PASS, false);
}

/* Evenly spread over 0 <= u < 1. */
static double unit(uint64_t random)
{
    return (double)(random >> 11) * 0x1p-53;
}

static bench_action action_of(const bench_mix *mix, uint64_t random)
{
    unsigned percent = (unsigned)(((random >> 32) * 100) >> 32);

    if (percent < mix->read) return BENCH_READ;
    percent -= mix->read;
    if (percent < mix->update) return BENCH_UPDATE;
    percent -= mix->update;
    if (percent < mix->insert) return BENCH_INSERT;
    percent -= mix->insert;
    return percent < mix->scan ? BENCH_SCAN : BENCH_MODIFY;
}

static double range_weight(const bench_graph *g, uint64_t range)
{
    double x = (double)range + 1;

    return fmax(0, g->keyrange_a * exp(g->keyrange_b * x) + g->keyrange_c * exp(g->keyrange_d * x));
}

static double total_weight(const bench_graph *g)
{
    double total = 0;

    for (uint64_t i = 0; i < g->keyrange_num; i++) total += range_weight(g, i);
    return total;
}

bool bench_graph_has_ranges(const bench_graph *g, const bench_generator *generator)
{
    return g->keyrange_num <= generator->count && isnormal(total_weight(g));
}

void bench_dice_use_graph(bench_dice *dice, const bench_graph *g)
{
    bench_generator ranges = {.seed = dice->generator->seed, .count = g->keyrange_num};
    double total = total_weight(g), sum = 0;

    dice->graph = g;
    if (!bench_graph_has_ranges(g, dice->generator)) return;
    for (; dice->ranges < ranges.count; dice->ranges++) {
        sum += range_weight(g, dice->ranges);
        dice->range_ends[dice->ranges] = (float)(sum / total);
    }
    bench_order_init(&dice->range_order, &ranges, SCATTER_PASS, false);
}

/* Moves an entry into a key range that is drawn by its weight. */
static uint64_t cluster(const bench_dice *dice, uint64_t index, uint64_t number)
{
    double u = unit(bench_generator_random(dice->generator, STREAM_RANGE, index));
    uint64_t size = dice->generator->count / dice->ranges, low = 0, high = dice->ranges - 1;

    while (low < high) {
        uint64_t middle = (low + high) / 2;

        if ((double)dice->range_ends[middle] <= u)
            low = middle + 1;
        else
            high = middle;
    }
    return bench_order_at(&dice->range_order, low) * size + number % size;
}

/*
 * Z. Cao et al., "Characterizing, Modeling, and Benchmarking RocksDB Key-Value Workloads at
 * Facebook" (FAST 2020): a power law for keys, a generalized Pareto distribution for scan lengths.
 */
static bench_roll graph_roll(const bench_dice *dice, uint64_t index)
{
    const bench_graph *g = dice->graph;
    double count = (double)dice->generator->count;
    double action = unit(bench_generator_random(dice->generator, STREAM_ACTION, index)) *
                    (g->get_ratio + g->put_ratio + g->seek_ratio);
    double u = unit(bench_generator_random(dice->generator, STREAM_ENTRY, index));
    double rank = g->key_dist_a > 0 && g->key_dist_b != 0
                      ? fmin(pow(u / g->key_dist_a, 1 / g->key_dist_b), 0x1p53) : u * count;
    bench_roll roll = {.action = action < g->get_ratio ? BENCH_READ : BENCH_UPDATE,
                       .number = bench_order_at(&dice->scattered, (uint64_t)fmod(rank, count))};
    double length;

    if (dice->ranges) roll.number = cluster(dice, index, roll.number);
    if (action < g->get_ratio + g->put_ratio) return roll;
    u = 1 - unit(bench_generator_random(dice->generator, STREAM_LENGTH, index));
    length = g->iter_theta +
             g->iter_sigma * (g->iter_k == 0 ? -log(u) : (pow(u, -g->iter_k) - 1) / g->iter_k);
    roll.action = BENCH_SCAN;
    roll.length = (unsigned)fmax(1, fmod(ceil(length), (double)g->max_scan_len));
    return roll;
}

bench_roll bench_dice_roll(const bench_dice *dice, uint64_t index)
{
    const bench_generator *generator = dice->generator;
    bench_roll roll = {
        .action = action_of(dice->mix, bench_generator_random(generator, STREAM_ACTION, index))};
    double u;

    if (dice->graph) return graph_roll(dice, index);
    if (roll.action == BENCH_INSERT) {
        roll.number = bench_order_at(&dice->inserts, index);
        return roll;
    }
    u = unit(bench_generator_random(generator, STREAM_ENTRY, index));
    switch (dice->mix->chooser) {
    case BENCH_UNIFORM: roll.number = (uint64_t)(u * (double)generator->count); break;
    case BENCH_ZIPFIAN:
        roll.number = bench_order_at(&dice->scattered, bench_zipf_rank(&dice->zipf, u));
        break;
    case BENCH_LATEST: roll.number = bench_zipf_rank(&dice->zipf, u); break;
    }
    if (roll.action == BENCH_SCAN) {
        u = unit(bench_generator_random(generator, STREAM_LENGTH, index));
        roll.length = 1 + (unsigned)(u * BENCH_SCAN_MAX);
    }
    return roll;
}
