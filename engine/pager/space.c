/* SPDX-License-Identifier: Apache-2.0 */
/*
 * space.c
 *
 * Idea: a bitmap and a cursor (next fit). A checkpoint that writes many pages in a row gets blocks
 * in a row, so its writes are sequential on disk; a lap that finds nothing is remembered, so that a
 * full file grows without being searched again. While little of the file is free no lap begins:
 * what is small would be strewn among what is old, and keep its space from becoming holes.
 * Invariants: I1 bits at and beyond `end` are 0. I2 `owned` is the number of 1 bits in words, and
 *   `used` that of the blocks with one in words or in what is held. I3 if hopeless[0] is h > 0, no
 *   free run below end has h or more blocks; likewise [1] for runs from a multiple of SPACE_WHOLE
 *   on. I4 a unit that is not free is neither idle nor a hole.
 * Costs: memory 1/4000 of the file for each bitmap, of which 2 always exist; a search looks at 64
 *   blocks a step.
 * Source: next fit as in Knuth, TAOCP 1, 2.5. Not here: best fit, a tree of runs; durability.
 */
#include "engine/pager/space.h"

#include <assert.h>
#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"

enum { BITS = 64, LAP_PART = 16 };

static uint64_t held_word(const struct space *space, uint64_t index)
{
    return index < space->held.capacity ? space->held.words[index] : 0;
}

/* The bits of 64 blocks that are owned or held. */
static uint64_t used_word(const struct space *space, uint64_t index)
{
    return space->words[index] | held_word(space, index);
}

/* The bits of `count` blocks from `at` on in a word, as many as are in it. */
static uint64_t mask_of(uint64_t at, uint64_t count)
{
    return (count >= BITS ? ~(uint64_t)0 : ((uint64_t)1 << count) - 1) << at;
}

/* How many blocks of a run are held. */
static uint64_t count_held(const struct space *space, uint64_t first, uint64_t count)
{
    uint64_t held = 0;

    if (!space->held.capacity) return 0;
    while (count) {
        uint64_t at = first % BITS, here = BITS - at < count ? BITS - at : count;

        held += (uint64_t)__builtin_popcountll(held_word(space, first / BITS) &
                                               mask_of(at, here));
        first += here;
        count -= here;
    }
    return held;
}

/* Sets or clears a run, which lies within the bitmap. */
static void mark(uint64_t *words, uint64_t first, uint64_t count, bool used)
{
    while (count) {
        uint64_t at = first % BITS, here = BITS - at < count ? BITS - at : count;

        if (used)
            words[first / BITS] |= mask_of(at, here);
        else
            words[first / BITS] &= ~mask_of(at, here);
        first += here;
        count -= here;
    }
}

static void remove_blocks(struct block_set *set, uint64_t first, uint64_t count)
{
    if (first < set->end)
        mark(set->words, first, count < set->end - first ? count : set->end - first, false);
}

/* Somebody takes a run: its units are neither idle nor holes any more, nor erased. */
static void forget(struct space *space, uint64_t first, uint64_t count)
{
    for (uint64_t unit = first / SPACE_UNIT; unit <= (first + count - 1) / SPACE_UNIT; unit++) {
        space->holes -= space->idle[unit] == SPACE_HOLE;
        space->idle[unit] = 0;
    }
    remove_blocks(&space->erased, first, count);
    remove_blocks(&space->punched, first, count);
}

static void own_free_run(struct space *space, uint64_t first, uint64_t count)
{
    mark(space->words, first, count, true);
    mark(space->unwritten.words, first, count, true);
    forget(space, first, count);
    space->used += count;
    space->owned += count;
}

/* Makes a bitmap reach to block `end`. */
static sdb_status reach(const sdb_allocator *allocator, uint64_t **words, size_t *capacity,
                        uint64_t end)
{
    size_t old = *capacity, need = (size_t)(end / BITS + 1);

    TRY(sdb__mem_reserve(allocator, words, capacity, need, sizeof **words));
    if (*capacity > old) memset(*words + old, 0, (*capacity - old) * sizeof **words);
    return SDB_OK;
}

sdb_status sdb__space_reach(struct space *space, uint64_t end)
{
    size_t old = space->idle_capacity;

    TRY(sdb__mem_reserve(space->allocator, &space->idle, &space->idle_capacity,
                         (size_t)(end / SPACE_UNIT + 1), 1));
    if (space->idle_capacity > old)
        memset(space->idle + old, 0, space->idle_capacity - old);
    TRY(reach(space->allocator, &space->unwritten.words, &space->unwritten.capacity, end));
    return reach(space->allocator, &space->words, &space->word_capacity, end);
}

sdb_status sdb__space_init(struct space *space, const sdb_allocator *allocator, uint64_t reserved)
{
    *space = (struct space){.allocator = allocator};
    TRY(sdb__space_reach(space, reserved));
    mark(space->words, 0, reserved, true);
    space->end = space->used = space->owned = space->cursor = reserved;
    return SDB_OK;
}

void sdb__space_done(struct space *space)
{
    if (space->allocator) {
        sdb__mem_free(space->allocator, space->words);
        sdb__mem_free(space->allocator, space->idle);
        sdb__blocks_done(space->allocator, &space->held);
        sdb__blocks_done(space->allocator, &space->erased);
        sdb__blocks_done(space->allocator, &space->punched);
        sdb__blocks_done(space->allocator, &space->unwritten);
        sdb__blocks_done(space->allocator, &space->due);
    }
    *space = (struct space){0};
}

enum state { OWNED, NOT_OWNED, USED, NOT_USED };

/*
 * The first block >= from, below `limit`, that is in a state; `limit` if there is none.
 */
static uint64_t find(const struct space *space, uint64_t from, uint64_t limit, enum state state)
{
    while (from < limit) {
        uint64_t word = space->words[from / BITS];

        if (state >= USED) word = used_word(space, from / BITS);
        if (state == NOT_OWNED || state == NOT_USED) word = ~word;
        word >>= from % BITS;
        if (word) {
            from += (uint64_t)__builtin_ctzll(word);
            return from < limit ? from : limit;
        }
        from += BITS - from % BITS;
    }
    return limit;
}

/* There may be longer free runs than before. */
static void hope(struct space *space) { space->hopeless[0] = space->hopeless[1] = 0; }

static uint64_t round_up(uint64_t block, uint64_t step) { return (block + step - 1) / step * step; }

/*
 * A free run of count blocks that begins at a multiple of `step` in [from, limit) and ends at or
 * before `end`; or `limit`.
 */
static uint64_t find_run(const struct space *space, uint64_t from, uint64_t limit, uint64_t count,
                         uint64_t step)
{
    if (from < space->floor) from = space->floor;
    while ((from = round_up(find(space, from, limit, NOT_USED), step)) < limit) {
        uint64_t most = from + count < space->end ? from + count : space->end;
        uint64_t stop = find(space, from, most, USED);

        if (stop - from >= count) return from;
        if (stop >= space->end) break;
        from = stop;
    }
    return limit;
}

sdb_status sdb__space_take(struct space *space, uint64_t count, uint64_t *out_first)
{
    uint64_t first = space->end, free_blocks = space->end - space->used;
    bool whole = count % SPACE_WHOLE == 0;
    uint64_t step = whole ? SPACE_WHOLE : 1, *hopeless = &space->hopeless[whole];

    assert(count > 0);
    if (!space->append && !space->keeps_zeros && free_blocks >= count &&
        (*hopeless == 0 || count < *hopeless)) {
        if (space->cursor > space->end) space->cursor = 0;
        first = find_run(space, space->cursor, space->end, count, step);
        if (first == space->end && (free_blocks >= space->end / LAP_PART || space->fills_gaps)) {
            uint64_t lap = find_run(space, 0, space->cursor, count, step);

            if (lap < space->cursor) first = lap;
            else *hopeless = count;
        }
    }
    if (first == space->end) {
        first = round_up(first < space->floor ? space->floor : first, step);
        TRY(sdb__space_reach(space, first + count));
        /* What is left out may make a free run at the old end longer. */
        if (first > space->end) hope(space);
        space->end = first + count;
    }
    own_free_run(space, first, count);
    space->cursor = first + count;
    *out_first = first;
    return SDB_OK;
}

sdb_status sdb__space_claim(struct space *space, uint64_t first, uint64_t count)
{
    TRY(sdb__space_reach(space, first + count));
    if (find(space, first, first + count, OWNED) < first + count) return SDB_CORRUPT;
    mark(space->words, first, count, true);
    forget(space, first, count);
    space->used += count - count_held(space, first, count);
    space->owned += count;
    if (first + count > space->end) space->end = first + count;
    return SDB_OK;
}

void sdb__space_give(struct space *space, uint64_t first, uint64_t count)
{
    assert(count > 0 && first + count <= space->end);
    assert(find(space, first, first + count, NOT_OWNED) == first + count);
    mark(space->words, first, count, false);
    mark(space->unwritten.words, first, count, false);
    space->used -= count - count_held(space, first, count);
    space->owned -= count;
    if (space->cursor == first + count) space->cursor = first; /* it was taken last */
    hope(space);
}

sdb_status sdb__space_take_free(struct space *space, uint64_t from, uint64_t least,
                                uint64_t *out_first, uint64_t *out_count)
{
    uint64_t first = find_run(space, from, space->end, least ? least : 1, 1), stop;

    if (first == space->end) return SDB_END;
    stop = find(space, first, space->end, USED);
    own_free_run(space, first, stop - first);
    *out_first = first;
    *out_count = stop - first;
    return SDB_OK;
}

static bool has_all(const struct block_set *set, uint64_t first, uint64_t stop)
{
    if (stop > set->end) return false;
    for (uint64_t at = first; at < stop; at += BITS - at % BITS)
        if (~set->words[at / BITS] & mask_of(at % BITS, stop - at)) return false;
    return true;
}

sdb_status sdb__space_take_unpunched(struct space *space, uint64_t from, uint64_t *out_first,
                                     uint64_t *out_count)
{
    TRY(reach(space->allocator, &space->punched.words, &space->punched.capacity, space->end));
    while ((from = find_run(space, from, space->end, SPACE_WHOLE, 1)) < space->end) {
        const uint64_t stop = find(space, from, space->end, USED);

        if (!has_all(&space->punched, from, stop))
            return sdb__space_take_free(space, from, SPACE_WHOLE, out_first, out_count);
        from = stop;
    }
    return SDB_END;
}

void sdb__space_give_punched(struct space *space, uint64_t first, uint64_t count)
{
    assert((first + count) / BITS < space->punched.capacity);
    sdb__space_give_hole(space, first, count);
    mark(space->punched.words, first, count, true);
    if (first + count > space->punched.end) space->punched.end = first + count;
}

uint64_t sdb__space_count_gaps(const struct space *space, uint64_t count)
{
    uint64_t gaps = 0;

    for (uint64_t at = 0; (at = find_run(space, at, space->end, count, SPACE_WHOLE)) < space->end;
         at += count)
        gaps++;
    return gaps;
}

uint64_t sdb__space_fewer(const struct space *space, uint64_t least, uint64_t most)
{
    uint64_t first, stop, lengths[BITS] = {0}, count = 0;
    unsigned times = BITS;

    for (stop = 0; (first = find(space, stop, space->end, NOT_USED)) < space->end;) {
        stop = find(space, first, space->end, USED);
        if (stop - first < least) continue;
        lengths[BITS - 1 - __builtin_clzll((stop - first) / least)]++;
    }
    while (times && count + lengths[times - 1] <= most) count += lengths[--times];
    return least << times;
}

/* ---- what is held -------------------------------------------------------------------------- */

sdb_status sdb__blocks_add(const sdb_allocator *allocator, struct block_set *set, uint64_t first,
                           uint64_t count)
{
    TRY(reach(allocator, &set->words, &set->capacity, first + count));
    mark(set->words, first, count, true);
    if (first + count > set->end) set->end = first + count;
    return SDB_OK;
}

sdb_status sdb__blocks_copy(const sdb_allocator *allocator, const struct block_set *from,
                            struct block_set *to)
{
    if (from->end == 0) return SDB_OK;
    TRY(reach(allocator, &to->words, &to->capacity, from->end));
    memcpy(to->words, from->words, (size_t)((from->end - 1) / BITS + 1) * sizeof *to->words);
    to->end = from->end;
    return SDB_OK;
}

sdb_status sdb__blocks_add_owned(const sdb_allocator *allocator, struct block_set *set,
                                 const struct space *space)
{
    TRY(reach(allocator, &set->words, &set->capacity, space->end));
    for (uint64_t i = 0; i * BITS < space->end; i++) set->words[i] |= space->words[i];
    if (space->end > set->end) set->end = space->end;
    return SDB_OK;
}

bool sdb__blocks_has(const struct block_set *set, uint64_t block)
{
    return block < set->end && (set->words[block / BITS] >> (block % BITS) & 1);
}

void sdb__blocks_done(const sdb_allocator *allocator, struct block_set *set)
{
    sdb__mem_free(allocator, set->words);
    *set = (struct block_set){0};
}

void sdb__space_hold(struct space *space, struct block_set *held)
{
    assert(held->end <= space->word_capacity * BITS);
    sdb__blocks_done(space->allocator, &space->held);
    space->held = *held;
    memset(space->idle, 0, space->idle_capacity); /* what was free may be held now */
    space->holes = 0;
    *held = (struct block_set){0};
    if (space->held.end > space->end) space->end = space->held.end;
    space->used = 0;
    for (uint64_t i = 0; i * BITS < space->end; i++)
        space->used += (uint64_t)__builtin_popcountll(used_word(space, i));
    hope(space);
}

bool sdb__space_is_held(const struct space *space, uint64_t first, uint64_t count)
{
    return count_held(space, first, count) > 0;
}

/* ---- free space that nobody takes --------------------------------------------------------- */

uint64_t sdb__space_units(const struct space *space)
{
    return space->end / SPACE_UNIT;
}

void sdb__space_age(struct space *space, uint64_t from, uint64_t count)
{
    uint64_t units = sdb__space_units(space);

    for (uint64_t unit = from; unit < from + count && unit < units; unit++) {
        uint64_t first = unit * SPACE_UNIT;

        if (space->idle[unit] >= SPACE_IDLE) continue;
        space->idle[unit] =
            find(space, first, first + SPACE_UNIT, USED) == first + SPACE_UNIT
                ? (uint8_t)(space->idle[unit] + 1) : 0;
    }
}

sdb_status sdb__space_take_idle(struct space *space, uint64_t from, uint64_t count,
                                uint64_t least, uint64_t most, uint64_t *out_first,
                                uint64_t *out_count)
{
    uint64_t units = sdb__space_units(space), unit = from, run = 0;

    for (; unit < from + count && unit < units && run < most; unit++) {
        if (space->idle[unit] == SPACE_IDLE && unit * SPACE_UNIT >= space->floor)
            run++;
        else if (run >= least)
            break;
        else
            run = 0;
    }
    if (run == 0 || run < least) return SDB_END;
    *out_first = unit - run;
    *out_count = run;
    own_free_run(space, *out_first * SPACE_UNIT, run * SPACE_UNIT);
    return SDB_OK;
}

void sdb__space_give_hole(struct space *space, uint64_t first, uint64_t count)
{
    uint64_t unit = (first + SPACE_UNIT - 1) / SPACE_UNIT;

    sdb__space_give(space, first, count);
    for (; (unit + 1) * SPACE_UNIT <= first + count; unit++) {
        space->holes += space->idle[unit] != SPACE_HOLE;
        space->idle[unit] = SPACE_HOLE;
    }
}

/* ---- erasing ------------------------------------------------------------------------------ */

/* The first block in [from, limit) that is free and not erased, or that is not so; or `limit`. */
static uint64_t find_unerased(const struct space *space, uint64_t from, uint64_t limit, bool is_so)
{
    for (; from < limit; from += BITS - from % BITS) {
        const uint64_t other = used_word(space, from / BITS) | space->erased.words[from / BITS];
        const uint64_t word = (is_so ? ~other : other) >> from % BITS;

        if (!word) continue;
        from += (uint64_t)__builtin_ctzll(word);
        break;
    }
    return from < limit ? from : limit;
}

/* The run's units stay idle or holes, since erasing writes only where there is data. */
sdb_status sdb__space_take_unerased(struct space *space, uint64_t from, uint64_t most,
                                    uint64_t *out_first, uint64_t *out_count)
{
    uint64_t first, limit;

    TRY(reach(space->allocator, &space->erased.words, &space->erased.capacity, space->end));
    first = find_unerased(space, from > space->floor ? from : space->floor, space->end, true);
    if (first == space->end) return SDB_END;
    limit = space->end - first < most ? space->end : first + most;
    *out_first = first;
    *out_count = find_unerased(space, first, limit, false) - first;
    mark(space->words, first, *out_count, true);
    space->used += *out_count;
    space->owned += *out_count;
    return SDB_OK;
}

void sdb__space_give_erased(struct space *space, uint64_t first, uint64_t count)
{
    assert((first + count) / BITS < space->erased.capacity);
    sdb__space_give(space, first, count);
    mark(space->erased.words, first, count, true);
    if (first + count > space->erased.end) space->erased.end = first + count;
    remove_blocks(&space->due, first, count);
}

sdb_status sdb__space_assume_erased(struct space *space)
{
    sdb__space_shrink(space);
    TRY(reach(space->allocator, &space->erased.words, &space->erased.capacity, space->end));
    for (uint64_t at = 0; at < space->end; at += BITS)
        space->erased.words[at / BITS] = ~used_word(space, at / BITS) & mask_of(0, space->end - at);
    space->erased.end = space->end;
    return SDB_OK;
}

bool sdb__space_note_written(struct space *space, uint64_t first, uint64_t count)
{
    assert(count > 0 && first + count <= space->end);
    const bool was_unwritten = space->unwritten.words[first / BITS] >> first % BITS & 1;

    mark(space->unwritten.words, first, count, false);
    remove_blocks(&space->due, first, count);
    return was_unwritten;
}

sdb_status sdb__space_mark_due(struct space *space)
{
    TRY(reach(space->allocator, &space->erased.words, &space->erased.capacity, space->end));
    TRY(reach(space->allocator, &space->due.words, &space->due.capacity, space->end));
    for (uint64_t i = 0; i * BITS < space->end; i++)
        space->due.words[i] =
            space->unwritten.words[i] | ~(space->words[i] | space->erased.words[i]);
    space->due.end = space->end;
    return SDB_OK;
}

bool sdb__space_has_due(const struct space *space)
{
    const uint64_t end = space->due.end < space->end ? space->due.end : space->end;

    for (uint64_t at = space->floor; at < end; at += BITS - at % BITS)
        if (space->due.words[at / BITS] & ~held_word(space, at / BITS) &
            mask_of(at % BITS, end - at))
            return true;
    return false;
}

/* -------------------------------------------------------------------------------------------- */

void sdb__space_set_floor(struct space *space, uint64_t bytes)
{
    space->floor = round_up(bytes, SPACE_BLOCK) / SPACE_BLOCK;
    hope(space);
}

void sdb__space_rewind(struct space *space)
{
    space->cursor = 0;
    hope(space);
}

void sdb__space_shrink(struct space *space)
{
    uint64_t old = space->end;

    while (space->end) {
        uint64_t word = (space->end - 1) / BITS;

        if (used_word(space, word) >> ((space->end - 1) % BITS) & 1) break;
        if (used_word(space, word) == 0)
            space->end = word * BITS;
        else
            space->end--;
    }
    if (space->cursor > space->end) space->cursor = 0;
    if (space->end < old) forget(space, space->end, old - space->end);
}
