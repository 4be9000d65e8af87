/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filter_fuse.c: three cells of a key that say its tag together.
 *
 * Idea: the cells are chosen so that the exclusive or of a key's three is its tag. To find them,
 *   take away a key that has a cell for itself, then another, until none is left; and set those
 *   cells in the opposite order. The three lie in neighbouring segments, which makes that possible
 *   with an eighth more cells than keys.
 *
 *     segments  │····a····│··b······│······c··│·········│     a ^ b ^ c == tag
 *
 * Costs: to make one, some 100 ns and 50 bytes a key; to ask, three waits for memory at a time. Of
 *   the keys that are not there one in 2^bits finds its tag.
 * Source: Graf & Lemire, Binary fuse filters, ACM JEA 2022; the sizes of segments are theirs.
 */
#include <math.h>
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/filterpart.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"

enum { THREE = 3, SMALL = 8, LARGE = 16, LENGTH_BITS_MOST = 18, SEEDS = 100 };

static unsigned tag_bits(const struct filter_part *part) { return part->grade & 0xff; }
static unsigned length_bits(const struct filter_part *part) { return part->grade >> 8; }

static void plan(struct filter_part *part, double wrong)
{
    double keys = part->room > 2 ? (double)part->room : 2;
    double more = fmax(1.125, 0.875 + 0.25 * log(1e6) / log(keys));
    unsigned bits = (unsigned)(log(keys) / log(3.33) + 2.25);

    if (bits > LENGTH_BITS_MOST) bits = LENGTH_BITS_MOST;
    part->grade = bits << 8 | (wrong < 1.0 / (1 << SMALL) ? LARGE : SMALL);
    part->units = (uint64_t)ceil(keys * more / (double)(1u << bits));
    if (part->units < THREE) part->units = THREE;
}

static uint64_t size(const struct filter_part *part)
{
    bool can_be = (tag_bits(part) == SMALL || tag_bits(part) == LARGE) &&
                  length_bits(part) <= LENGTH_BITS_MOST && part->units >= THREE &&
                  part->units <= UINT32_MAX >> length_bits(part);

    return can_be ? (part->units << length_bits(part)) * (tag_bits(part) / 8) : 0;
}

/* ---- a key's cells and tag ---------------------------------------------------------------- */

static uint64_t seeded(const struct filter_part *part, uint64_t hash)
{
    return random_next(&(uint64_t){hash ^ part->stray});
}

static void places_of(const struct filter_part *part, uint64_t mixed, uint64_t places[THREE])
{
    uint64_t length = UINT64_C(1) << length_bits(part);

    places[0] = filter_choose(mixed, (part->units - 2) * length);
    places[1] = (places[0] + length) ^ (mixed >> LENGTH_BITS_MOST & (length - 1));
    places[2] = (places[0] + 2 * length) ^ (mixed & (length - 1));
}

static uint32_t tag_of(const struct filter_part *part, uint64_t mixed)
{
    return (uint32_t)(mixed ^ mixed >> 32) & ((1u << tag_bits(part)) - 1);
}

static uint32_t cell_at(const struct filter_part *part, uint64_t place)
{
    return tag_bits(part) == SMALL ? part->cells[place] : get_u16(part->cells + 2 * place);
}

static uint32_t sum_of(const struct filter_part *part, const uint64_t places[THREE])
{
    return cell_at(part, places[0]) ^ cell_at(part, places[1]) ^ cell_at(part, places[2]);
}

static bool has(const struct filter_part *part, uint64_t hash)
{
    uint64_t mixed = seeded(part, hash), places[THREE];

    places_of(part, mixed, places);
    return sum_of(part, places) == tag_of(part, mixed);
}

/* ---- making one --------------------------------------------------------------------------- */

/* Who has a cell: how many keys, and the exclusive or of what they are. */
struct owner {
    uint64_t mixed;
    uint32_t count;
};

/* A key that had a cell for itself. */
struct taken {
    uint64_t mixed, place;
};

static void change_owners(const struct filter_part *part, struct owner *owners, uint64_t mixed,
                          uint32_t by)
{
    uint64_t places[THREE];

    places_of(part, mixed, places);
    for (unsigned i = 0; i < THREE; i++) {
        owners[places[i]].mixed ^= mixed;
        owners[places[i]].count += by;
    }
}

/* Takes keys away as long as one has a cell for itself; how many were taken. */
static size_t take_away(const struct filter_part *part, struct owner *owners, uint32_t *alone,
                        struct taken *taken)
{
    uint64_t cells = part->units << length_bits(part), places[THREE];
    size_t alone_count = 0, count = 0;

    for (uint64_t i = 0; i < cells; i++) {
        if (owners[i].count == 1) alone[alone_count++] = (uint32_t)i;
        while (alone_count) {
            uint32_t place = alone[--alone_count];
            uint64_t mixed = owners[place].mixed;

            if (owners[place].count != 1) continue; /* its key was taken for another cell */
            taken[count++] = (struct taken){mixed, place};
            change_owners(part, owners, mixed, UINT32_MAX);
            places_of(part, mixed, places);
            for (unsigned k = 0; k < THREE; k++)
                if (owners[places[k]].count == 1) alone[alone_count++] = (uint32_t)places[k];
        }
    }
    return count;
}

static void set_cells(struct filter_part *part, const struct taken *taken, size_t count)
{
    while (count--) {
        uint64_t places[THREE];
        uint32_t tag = tag_of(part, taken[count].mixed);

        places_of(part, taken[count].mixed, places);
        tag ^= sum_of(part, places); /* its own cell is still 0 */
        if (tag_bits(part) == SMALL)
            part->cells[taken[count].place] = (uint8_t)tag;
        else
            put_u16(part->cells + 2 * taken[count].place, (uint16_t)tag);
    }
}

static int order(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;

    return (*x > *y) - (*x < *y);
}

static size_t leave_out_doubles(uint64_t *hashes, size_t count)
{
    size_t kept = 0;

    qsort(hashes, count, sizeof *hashes, order);
    for (size_t i = 0; i < count; i++)
        if (!kept || hashes[kept - 1] != hashes[i]) hashes[kept++] = hashes[i];
    return kept;
}

sdb_status sdb__fuse_make(const sdb_allocator *allocator, struct filter_part *part,
                          uint64_t *hashes, size_t count)
{
    size_t cells = (size_t)(part->units << length_bits(part)), taken_count = 0;
    struct owner *owners = sdb__mem_alloc(allocator, cells * sizeof *owners);
    uint32_t *alone = sdb__mem_alloc(allocator, cells * sizeof *alone);
    struct taken *taken = sdb__mem_alloc(allocator, (count + 1) * sizeof *taken);
    bool has_memory = owners && alone && taken, is_made = has_memory && !count;

    for (int seed = 1; has_memory && !is_made && seed <= SEEDS; seed++) {
        part->stray = (uint64_t)seed;
        memset(owners, 0, cells * sizeof *owners);
        for (size_t i = 0; i < count; i++)
            change_owners(part, owners, seeded(part, hashes[i]), 1);
        taken_count = take_away(part, owners, alone, taken);
        is_made = taken_count == count;
        if (!is_made && seed == 1) count = leave_out_doubles(hashes, count);
    }
    if (is_made) set_cells(part, taken, taken_count);
    sdb__mem_free(allocator, owners);
    sdb__mem_free(allocator, alone);
    sdb__mem_free(allocator, taken);
    if (!has_memory) return SDB_NOMEM;
    if (!is_made)
        return FAIL(
            SDB_LIMIT,
            "cannot build a FUSE filter for %zu keys after trying %d seeds: use another kind",
            count, SEEDS);
    return SDB_OK;
}

const struct filter_kind sdb__filter_fuse = {plan, size, NULL, has, NULL};
