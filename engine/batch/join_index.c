/* SPDX-License-Identifier: Apache-2.0 */
/* join_index.c: a ranked bitmap or a hash table of keys, and row lists made by a counting sort. */
#include "engine/batch/join_index.h"

#include "engine/base/inline.h"

/* The most bits that a bitmap may take for each entry. A small one may take more. */
enum { BITS_PER_ENTRY = 128, SMALL_BITMAP_BITS = 1 << 23, SMALL_BITS_PER_ENTRY = 1 << 18 };

struct rank_word {
    uint32_t bits;
    uint32_t rank; /* the set bits in all earlier words */
};

struct join_slot {
    int64_t key;
    uint32_t number; /* the key's number plus 1; 0: the slot is free */
};

/* __builtin_popcount is a library call unless the build targets a processor that has it. */
static inline uint32_t count_bits(uint32_t x)
{
    x -= x >> 1 & 0x55555555;
    x = (x & 0x33333333) + (x >> 2 & 0x33333333);
    return ((x + (x >> 4)) & 0x0f0f0f0f) * 0x01010101 >> 24;
}

static inline uint64_t offset_of(const struct join_index *index, int64_t key)
{
    return (uint64_t)key - (uint64_t)index->range.low;
}

static inline uint32_t rank_of(const struct rank_word *words, uint64_t offset)
{
    const struct rank_word word = words[offset / 32];

    return word.rank + count_bits(word.bits & ((1u << offset % 32) - 1));
}

static inline struct join_slot *slot_of(const struct join_index *index, int64_t key)
{
    const uint64_t mask = UINT64_MAX >> index->shift;
    uint64_t at = key_hash((uint64_t)key) >> index->shift;

    while (index->slots[at].number && index->slots[at].key != key) at = (at + 1) & mask;
    return &index->slots[at];
}

static INLINE void prefetch_later_slot(const struct join_index *index, uint32_t entry)
{
    enum { AHEAD = 16 };

    if (index->count - entry > AHEAD)
        __builtin_prefetch(
            &index->slots[key_hash((uint64_t)index->keys[entry + AHEAD]) >> index->shift]);
}

static sdb_status build_bitmap(struct join_index *index, const sdb_allocator *a)
{
    /* One spare bit after the range stays 0, and stands for every key outside the range. */
    const size_t count = (offset_of(index, index->range.high) + 1) / 32 + 1;
    struct rank_word *words = sdb__mem_zalloc(a, count, sizeof *words);
    uint32_t rank = 0;

    if (!words) return SDB_NOMEM;
    for (uint32_t i = 0; i < index->count; i++) {
        const uint64_t offset = offset_of(index, index->keys[i]);

        words[offset / 32].bits |= 1u << offset % 32;
    }
    for (size_t i = 0; i < count; i++) {
        words[i].rank = rank;
        rank += count_bits(words[i].bits);
    }
    index->words = words;
    index->distinct = rank;
    return SDB_OK;
}

static sdb_status build_hash_table(struct join_index *index, const sdb_allocator *a)
{
    /* A small table is kept sparse, so that a missing key seldom meets another. */
    const uint64_t wanted = (uint64_t)index->count * (index->count < 8192 ? 8 : 2) + 2;

    index->shift = (unsigned)__builtin_clzll(wanted - 1);
    index->slots = sdb__mem_zalloc(a, (UINT64_MAX >> index->shift) + 1, sizeof *index->slots);
    if (!index->slots) return SDB_NOMEM;
    for (uint32_t i = 0; i < index->count; i++) {
        struct join_slot *slot = slot_of(index, index->keys[i]);

        prefetch_later_slot(index, i);
        if (!slot->number) *slot = (struct join_slot){index->keys[i], ++index->distinct};
    }
    return SDB_OK;
}

sdb_status sdb__join_index_build(struct join_index *index, const sdb_allocator *a,
                                 const int64_t *keys, uint32_t count)
{
    struct int_range range = {INT64_MAX, INT64_MIN};
    uint64_t width;

    for (uint32_t i = 0; i < count; i++) {
        if (keys[i] < range.low) range.low = keys[i];
        if (keys[i] > range.high) range.high = keys[i];
    }
    *index = (struct join_index){.keys = keys, .count = count, .range = range};
    width = offset_of(index, range.high);
    if (count && (width < (uint64_t)count * BITS_PER_ENTRY ||
                  (width < SMALL_BITMAP_BITS && width < (uint64_t)count * SMALL_BITS_PER_ENTRY)))
        return build_bitmap(index, a);
    return build_hash_table(index, a);
}

static inline uint32_t number_of(const struct join_index *index, uint32_t entry)
{
    const int64_t key = index->keys[entry];

    if (index->words) return rank_of(index->words, offset_of(index, key));
    if (index->distinct == index->count) return entry; /* keys are numbered as they appear */
    prefetch_later_slot(index, entry);
    return slot_of(index, key)->number - 1;
}

sdb_status sdb__join_index_list(struct join_index *index, const sdb_allocator *a,
                                const uint32_t *rows)
{
    uint32_t *listed, *starts;

    if (index->rows) return SDB_OK;
    listed = sdb__mem_alloc(a, index->count * sizeof *listed);
    if (!listed) return SDB_NOMEM;
    index->rows = listed;
    if (index->distinct == index->count) {
        for (uint32_t i = 0; i < index->count; i++)
            listed[number_of(index, i)] = rows ? rows[i] : i;
        return SDB_OK;
    }
    starts = sdb__mem_zalloc(a, (size_t)index->distinct + 2, sizeof *starts);
    if (!starts) return SDB_NOMEM;
    /* Counts are stored two places on. Filling the lists then moves each start into its place. */
    for (uint32_t i = 0; i < index->count; i++) starts[(size_t)number_of(index, i) + 2]++;
    for (size_t n = 2; n < (size_t)index->distinct + 2; n++) starts[n] += starts[n - 1];
    for (uint32_t i = 0; i < index->count; i++)
        listed[starts[number_of(index, i) + 1]++] = rows ? rows[i] : i;
    index->starts = starts;
    return SDB_OK;
}

static unsigned find_in_bitmap(const struct join_index *index, const int64_t *keys,
                               struct selection s, uint16_t *out, uint32_t *out_numbers)
{
    const struct rank_word *words = index->words;
    const uint64_t low = (uint64_t)index->range.low;
    const uint64_t spare = offset_of(index, index->range.high) + 1;
    unsigned count = 0;

    for (unsigned i = 0; i < s.count; i++) {
        const uint16_t row = s.rows[i];
        uint64_t offset = (uint64_t)keys[row] - low;

        offset = offset < spare ? offset : spare;
        out[count] = row;
        count += words[offset / 32].bits >> offset % 32 & 1;
    }
    for (unsigned i = 0; out_numbers && i < count; i++)
        out_numbers[out[i]] = rank_of(words, (uint64_t)keys[out[i]] - low);
    return count;
}

unsigned sdb__join_index_find(const struct join_index *index, const int64_t *keys,
                              struct selection s, uint16_t *out, uint32_t *out_numbers)
{
    enum { CACHED_KEYS = 8192 };
    unsigned count = 0;

    if (index->words) return find_in_bitmap(index, keys, s, out, out_numbers);
    for (unsigned i = 0; index->distinct > CACHED_KEYS && i < s.count; i++)
        __builtin_prefetch(&index->slots[key_hash((uint64_t)keys[s.rows[i]]) >> index->shift]);
    for (unsigned i = 0; i < s.count; i++) {
        const uint16_t row = s.rows[i];
        const uint32_t number = slot_of(index, keys[row])->number;

        if (out_numbers) out_numbers[row] = number - 1;
        out[count] = row;
        count += number != 0;
    }
    return count;
}
