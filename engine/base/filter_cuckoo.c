/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filter_cuckoo.c: tags of keys, in one of two buckets each.
 *
 * Idea: a tag of some bits stands for a key. It is in one of two buckets of four, and either can be
 *   found from the other and the tag: so tags can be moved to make room, and taken out again.
 * Invariants: I1 a tag is never 0: that is a free place. I2 at most one tag is nowhere: the stray,
 *   which is looked at, too. While there is one nothing is added.
 * Costs: two waits for memory. Of the keys that are not there 8 / 2^bits find their tag, by chance.
 * Source: Fan et al., Cuckoo filter, CoNEXT 2014; the other bucket is found by a difference, so
 *   that their number need not be a power of two.
 */
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/filterpart.h"
#include "engine/base/mutant.h"

enum { SLOTS = 4, MOVES = 500, BITS_LEAST = 6, BITS_MOST = 16 };

static const double fullest = 0.95; /* above that there is hardly a way to make room */

static void plan(struct filter_part *part, double wrong)
{
    double load;

    part->grade = BITS_LEAST;
    while (part->grade < BITS_MOST && 2 * SLOTS * fullest / (1 << part->grade) > wrong)
        part->grade += 2; /* so that a bucket has whole bytes */
    load = wrong * (1 << part->grade) / (2 * SLOTS);
    part->units = (uint64_t)((double)part->room / SLOTS / (load < fullest ? load : fullest)) + 2;
}

static uint64_t size(const struct filter_part *part)
{
    bool can_be = part->units && part->units <= UINT32_MAX && part->grade >= BITS_LEAST &&
                  part->grade <= BITS_MOST && part->grade % 2 == 0 && part->stray < part->units &&
                  part->stray_tag >> part->grade == 0;

    return can_be ? part->units * (part->grade / 2) : 0;
}

/* ---- buckets: four tags, as one number ---------------------------------------------------- */

static uint64_t bucket_at(const struct filter_part *part, uint64_t at)
{
    return get_u64(part->cells + at * (part->grade / 2)) & UINT64_MAX >> (64 - SLOTS * part->grade);
}

/* The place of a tag in a bucket; -1: it is not there. */
static int find(uint64_t bucket, unsigned bits, uint64_t tag)
{
    for (int i = 0; i < SLOTS; i++, bucket >>= bits)
        if ((bucket & ((1u << bits) - 1)) == tag) return i;
    return -1;
}

/* Puts a tag into a place of a bucket, and returns the one that was there. */
static uint64_t exchange(struct filter_part *part, uint64_t at, int place, uint64_t tag)
{
    unsigned bits = part->grade, shift = (unsigned)place * bits;
    uint64_t bucket = bucket_at(part, at), old = bucket >> shift & ((1u << bits) - 1);
    uint8_t bytes[8];

    put_u64(bytes, bucket ^ (old ^ tag) << shift);
    memcpy(part->cells + at * (bits / 2), bytes, bits / 2);
    return old;
}

/* Puts `tag` where `old` is in a bucket. */
static bool replace(struct filter_part *part, uint64_t at, uint64_t old, uint64_t tag)
{
    int place = find(bucket_at(part, at), part->grade, old);

    if (place >= 0) (void)exchange(part, at, place, tag);
    return place >= 0;
}

/* ---- keys --------------------------------------------------------------------------------- */

static uint32_t tag_of(const struct filter_part *part, uint64_t hash)
{
    return (uint32_t)hash % ((1u << part->grade) - 1) + 1;
}

static uint64_t other(const struct filter_part *part, uint64_t at, uint64_t tag)
{
    uint64_t sum = filter_choose(tag * UINT64_C(0x9e3779b97f4a7c15), part->units);

    return sum >= at ? sum - at : sum + part->units - at;
}

static void add_tag(struct filter_part *part, uint64_t at, uint64_t tag)
{
    uint64_t random = tag ^ at << 16;

    if (replace(part, at, 0, tag)) return;
    for (int i = 0; i < MOVES; i++) {
        at = other(part, at, tag);
        if (replace(part, at, 0, tag)) return;
        tag = exchange(part, at, (int)random_below(&random, SLOTS), tag);
    }
    if (MUTANT(stray_tag_dropped)) return;
    part->stray = at;
    part->stray_tag = (uint32_t)tag;
}

static bool add(struct filter_part *part, uint64_t hash)
{
    if (part->stray_tag) return false;
    add_tag(part, filter_choose(hash, part->units), tag_of(part, hash));
    return true;
}

static bool is_stray(const struct filter_part *part, uint64_t at, uint32_t tag)
{
    return part->stray_tag == tag && (part->stray == at || part->stray == other(part, at, tag));
}

static bool has(const struct filter_part *part, uint64_t hash)
{
    uint64_t at = filter_choose(hash, part->units);
    uint32_t tag = tag_of(part, hash);

    return find(bucket_at(part, at), part->grade, tag) >= 0 ||
           find(bucket_at(part, other(part, at, tag)), part->grade, tag) >= 0 ||
           is_stray(part, at, tag);
}

static bool del(struct filter_part *part, uint64_t hash)
{
    uint64_t at = filter_choose(hash, part->units);
    uint32_t tag = tag_of(part, hash), stray = part->stray_tag;

    if (is_stray(part, at, tag)) {
        part->stray_tag = 0;
        return true;
    }
    if (!replace(part, at, tag, 0) && !replace(part, other(part, at, tag), tag, 0)) return false;
    part->stray_tag = 0;
    if (stray) add_tag(part, part->stray, stray);
    return true;
}

const struct filter_kind sdb__filter_cuckoo = {plan, size, add, has, del};
