/* SPDX-License-Identifier: Apache-2.0 */
/* range_index.c: the sorted keys, and the summaries by which a search skips blocks. */
#include "engine/batch/range_index.h"

#include <stdlib.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"

/* A block of level n has 2^(BLOCK_BITS * (n + 1)) positions. */
enum { BLOCK_BITS = 3, BLOCK_LEVELS = 10 };

struct range_entry {
    struct value value;
    uint32_t row;
    uint8_t collation; /* for qsort, which passes no context */
};

struct range_key {
    struct key_rule rule;
    struct range_entry *entries; /* by position, once they are sorted; NULL comes first */
    uint32_t *positions;         /* by row */
    uint32_t null_count;
    /* By level and block: the positions that its rows have in the other key of the branch. */
    struct position_range *blocks[BLOCK_LEVELS];
};

static inline int compare_range_values(const struct value *a, const struct value *b,
                                       unsigned collation)
{
    if (a->type == VALUE_INT && b->type == VALUE_INT) return (a->i > b->i) - (a->i < b->i);
    return sdb__value_compare(a, b, (enum ordered_text)collation);
}

/* ---- building ----------------------------------------------------------------------------- */

void sdb__range_index_init(struct range_index *index, const sdb_allocator *a, uint32_t rows)
{
    *index = (struct range_index){.arena.allocator = a, .rows = rows};
}

sdb_status sdb__range_index_add_key(struct range_index *index, unsigned key, struct key_rule rule)
{
    struct range_key *k = sdb__arena_alloc(&index->arena, sizeof *k);
    const size_t rows = (size_t)index->rows + 1;

    assert(key < RANGE_KEYS_MAX && (key % 2 == 0 || index->keys[key - 1]));
    if (!k) return SDB_NOMEM;
    *k = (struct range_key){
        .rule = rule, .entries = sdb__arena_alloc(&index->arena, rows * sizeof *k->entries),
        .positions = sdb__arena_alloc(&index->arena, rows * sizeof *k->positions)};
    index->keys[key] = k;
    if (index->branch_count <= key / 2) index->branch_count = key / 2 + 1;
    return k->entries && k->positions ? SDB_OK : SDB_NOMEM;
}

sdb_status sdb__range_index_set(struct range_index *index, unsigned key, uint32_t row,
                                struct value value)
{
    struct range_key *k = index->keys[key];

    assert(row < index->rows);
    TRY(convert_for_comparison(&index->arena, k->rule.affinity, &value));
    TRY(sdb__value_keep(&index->arena, &value));
    k->entries[row] = (struct range_entry){value, row, k->rule.collation};
    k->null_count += value.type == VALUE_NULL;
    return SDB_OK;
}

static int compare_range_entries(const void *a, const void *b)
{
    const struct range_entry *x = a, *y = b;
    const int order = compare_range_values(&x->value, &y->value, x->collation);

    return order ? order : (x->row > y->row) - (x->row < y->row);
}

static sdb_status summarize_blocks(struct range_index *index, struct range_key *k,
                                   const struct range_key *other)
{
    for (unsigned level = 0; level < BLOCK_LEVELS; level++) {
        const uint32_t count = index->rows >> (BLOCK_BITS * (level + 1));

        if (!count) break;
        k->blocks[level] = sdb__arena_alloc(&index->arena, count * sizeof **k->blocks);
        if (!k->blocks[level]) return SDB_NOMEM;
        for (uint32_t i = 0; i < count << BLOCK_BITS; i++) {
            const uint32_t at = level ? 0 : other->positions[k->entries[i].row];
            const struct position_range part =
                level ? k->blocks[level - 1][i] : (struct position_range){at, at + 1};
            struct position_range *block = &k->blocks[level][i >> BLOCK_BITS];

            if (i % (1u << BLOCK_BITS) == 0) *block = part;
            if (part.from < block->from) block->from = part.from;
            if (part.to > block->to) block->to = part.to;
        }
    }
    return SDB_OK;
}

sdb_status sdb__range_index_build(struct range_index *index)
{
    for (unsigned key = 0; key < RANGE_KEYS_MAX; key++) {
        struct range_key *k = index->keys[key];

        if (!k) continue;
        qsort(k->entries, index->rows, sizeof *k->entries, compare_range_entries);
        for (uint32_t at = 0; at < index->rows; at++) k->positions[k->entries[at].row] = at;
    }
    for (unsigned key = 0; key < RANGE_KEYS_MAX; key++)
        if (index->keys[key] && index->keys[key ^ 1])
            TRY(summarize_blocks(index, index->keys[key], index->keys[key ^ 1]));
    return SDB_OK;
}

/* ---- searching ---------------------------------------------------------------------------- */

void sdb__range_cursor_init(const struct range_index *index, struct range_cursor *cursor)
{
    for (unsigned key = 0; key < 2 * index->branch_count; key++)
        cursor->ranges[key] = (struct position_range){0, index->rows};
    cursor->branch = cursor->at = 0;
}

/* The first position of a range whose value is above `value`, or with `or_equal` not below it. */
static uint32_t find_position(const struct range_key *k, struct position_range range,
                              const struct value *value, bool or_equal)
{
    uint32_t first = range.from;

    for (uint32_t count = range.to - range.from; count;) {
        const uint32_t half = count / 2;
        const bool is_before = compare_range_values(&k->entries[first + half].value, value,
                                                    k->rule.collation) < !or_equal;

        first += is_before ? half + 1 : 0;
        count = is_before ? count - half - 1 : half;
    }
    return first;
}

sdb_status sdb__range_cursor_narrow(const struct range_index *index, struct range_cursor *cursor,
                                    unsigned key, enum range_test test, struct value value,
                                    struct arena *texts)
{
    const struct range_key *k = index->keys[key];
    struct position_range *range = &cursor->ranges[key];

    if (value.type == VALUE_NULL && test != RANGE_IS) range->to = range->from;
    if (value.type != VALUE_NULL && range->from < k->null_count)
        range->from = k->null_count < range->to ? k->null_count : range->to;
    TRY(convert_for_comparison(texts, k->rule.affinity, &value));
    if (test >= RANGE_EQ) range->from = find_position(k, *range, &value, test != RANGE_GT);
    if (test <= RANGE_IS) range->to = find_position(k, *range, &value, test == RANGE_LT);
    return SDB_OK;
}

static inline bool is_in_range(const struct range_index *index, const struct range_cursor *cursor,
                               unsigned key, uint32_t row)
{
    const struct position_range range = cursor->ranges[key];

    return !index->keys[key] ||
           index->keys[key]->positions[row] - range.from < range.to - range.from;
}

/* The size of the largest block that begins at a position and has no row in `other`; or 0. */
static uint32_t skipped_rows(const struct range_index *index, const struct range_key *k,
                             uint32_t at, struct position_range other)
{
    uint32_t skipped = 0;

    for (unsigned level = 0, bits = BLOCK_BITS; level < BLOCK_LEVELS; level++, bits += BLOCK_BITS) {
        const struct position_range *block;

        if (at % (1u << bits) || at >> bits >= index->rows >> bits) break;
        block = &k->blocks[level][at >> bits];
        if (block->from < other.to && block->to > other.from) break;
        skipped = 1u << bits;
    }
    return skipped;
}

static uint32_t next_of_branch(const struct range_index *index, struct range_cursor *cursor)
{
    const unsigned first = 2 * cursor->branch;
    const struct position_range *ranges = cursor->ranges;
    const bool has_two = index->keys[first + 1] != NULL;
    const unsigned key = first + (has_two && ranges[first + 1].to - ranges[first + 1].from <
                                                 ranges[first].to - ranges[first].from);
    const struct range_key *k = index->keys[key];

    for (uint32_t at = ranges[key].from + cursor->at; at < ranges[key].to;) {
        const uint32_t skipped = has_two ? skipped_rows(index, k, at, ranges[key ^ 1]) : 0;
        const uint32_t row = k->entries[at].row;

        at += skipped ? skipped : 1;
        if (skipped || !is_in_range(index, cursor, key ^ 1, row)) continue;
        cursor->at = at - ranges[key].from;
        return row;
    }
    return RANGE_END;
}

uint32_t sdb__range_cursor_next(const struct range_index *index, struct range_cursor *cursor)
{
    while (cursor->branch < index->branch_count) {
        const uint32_t row = next_of_branch(index, cursor);
        bool was_returned = false;

        if (row == RANGE_END) {
            cursor->branch++;
            cursor->at = 0;
            continue;
        }
        for (unsigned key = 0; key < 2 * cursor->branch && !was_returned; key += 2)
            was_returned = is_in_range(index, cursor, key, row) &&
                           is_in_range(index, cursor, key + 1, row);
        if (!was_returned || MUTANT(range_join_repeats_row)) return row;
    }
    return RANGE_END;
}
