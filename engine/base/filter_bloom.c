/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filter_bloom.c: Bloom filters of bits, and of counters.
 *
 * Idea: a key has some cells in one line of memory (bloom.h); it may be there if all of them are
 *   set. With four bits a cell they can be counted down again.
 * Invariants: I1 a counter that has come to its most stays: nobody knows how often it was passed.
 * Costs: one wait for memory. As keys gather in some lines by chance, more bits than if they were
 *   spread over all: one in eight at one wrong answer in a hundred, a fourth at one in a thousand.
 * Source: Bloom, CACM 1970; Fan et al., Summary cache, 1998; lines: Putze et al., WEA 2007.
 */
#include <math.h>

#include "engine/base/bloom.h"
#include "engine/base/filterpart.h"

enum { BITS = 8 * BLOOM_LINE, COUNTERS = 2 * BLOOM_LINE, COUNT_MOST = 15, PROBES_MOST = 14 };

/*
 * How many of the keys that are not there find all their cells set, if `load` are in each of many
 * lines of `cells`: the lines have more or fewer by chance (Poisson).
 */
static double rate_of(double load, unsigned probes, unsigned cells)
{
    double most = load + 10 * sqrt(load) + 10, part = exp(-load), rate = 0;
    double unset = 1, unset_each = pow(1 - 1.0 / cells, probes);

    for (unsigned keys = 0; keys <= most; part *= load / ++keys, unset *= unset_each)
        rate += part * pow(1 - unset, probes);
    return rate;
}

/* The fullest lines that are right often enough, and with how many probes. */
static void plan(struct filter_part *part, double wrong, unsigned cells)
{
    double best = 1;

    part->grade = PROBES_MOST;
    for (unsigned probes = 1; probes <= PROBES_MOST; probes++) {
        double low = best, high = cells;

        if (rate_of(best, probes, cells) > wrong) continue; /* fuller ones would be worse */
        while (high - low > high / 256) {
            double middle = (low + high) / 2;

            if (rate_of(middle, probes, cells) > wrong)
                high = middle;
            else
                low = middle;
        }
        best = low;
        part->grade = probes;
    }
    part->units = (uint64_t)((double)part->room / best) + 1;
}

/* No line is planned to have as many keys as bits: so a small file cannot ask for much memory. */
static uint64_t size(const struct filter_part *part)
{
    bool can_be = part->units && part->units <= UINT32_MAX && part->grade &&
                  part->grade <= PROBES_MOST && part->room / BITS < part->units;

    return can_be ? part->units * BLOOM_LINE : 0;
}

static uint8_t *line_of(const struct filter_part *part, uint64_t hash)
{
    return part->cells + filter_choose(hash, part->units) * BLOOM_LINE;
}

/* ---- bits --------------------------------------------------------------------------------- */

static void plan_bits(struct filter_part *part, double wrong) { plan(part, wrong, BITS); }

static bool add_bits(struct filter_part *part, uint64_t hash)
{
    bloom_set(line_of(part, hash), hash, part->grade);
    return true;
}

static bool has_bits(const struct filter_part *part, uint64_t hash)
{
    return sdb__bloom_has(line_of(part, hash), hash, part->grade);
}

const struct filter_kind sdb__filter_bloom = {plan_bits, size, add_bits, has_bits, NULL};

/* ---- counters ----------------------------------------------------------------------------- */

static void plan_counters(struct filter_part *part, double wrong) { plan(part, wrong, COUNTERS); }

/* The counters of a key, by their numbers in its line. */
static void spread_counters(uint64_t hash, unsigned probes, uint8_t places[PROBES_MOST])
{
    uint64_t mixed = bloom_mix(hash);

    for (unsigned i = 0; i < probes; i++, mixed >>= 7) {
        if (i && i % 9 == 0) mixed = bloom_mix(hash += BLOOM_STEP);
        places[i] = mixed % COUNTERS;
    }
}

static unsigned count_at(const uint8_t *line, unsigned place)
{
    return line[place / 2] >> place % 2 * 4 & COUNT_MOST;
}

/* Adds `by` to all counters of a key that are not at their most. */
static void count(struct filter_part *part, uint64_t hash, int by)
{
    uint8_t places[PROBES_MOST], *line = line_of(part, hash);

    spread_counters(hash, part->grade, places);
    for (unsigned i = 0; i < part->grade; i++) {
        int now = (int)count_at(line, places[i]);

        if (now < COUNT_MOST && now + by >= 0)
            line[places[i] / 2] = (uint8_t)(line[places[i] / 2] + by * (1 << places[i] % 2 * 4));
    }
}

static bool has_counters(const struct filter_part *part, uint64_t hash)
{
    const uint8_t *line = line_of(part, hash);
    uint8_t places[PROBES_MOST];

    spread_counters(hash, part->grade, places);
    for (unsigned i = 0; i < part->grade; i++)
        if (!count_at(line, places[i])) return false;
    return true;
}

static bool add_counters(struct filter_part *part, uint64_t hash)
{
    count(part, hash, 1);
    return true;
}

static bool del_counters(struct filter_part *part, uint64_t hash)
{
    if (!has_counters(part, hash)) return false;
    count(part, hash, -1);
    return true;
}

const struct filter_kind sdb__filter_counting = {plan_counters, size, add_counters, has_counters,
                                                 del_counters};
