/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_table.h: the hash table of one thread's groups.
 *
 * A group is a record of fixed size that never moves: the values of its first row, then the
 * caller's state, zeroed. Groups are numbered in the order in which they appear.
 *
 * While a single integer key arrives in increasing order, as from a table that is clustered by it,
 * groups are only appended. The hash table is built when the first key is out of order.
 *
 * Tables are merged in place. A group that an earlier table also has is combined into that one and
 * marked, so merging needs no memory. The memory of a table is never freed: use a memory pool.
 */
#ifndef SDB_ENGINE_BATCH_GROUP_TABLE_H
#define SDB_ENGINE_BATCH_GROUP_TABLE_H

#include "engine/batch/vector_keys.h"

enum { GROUP_BLOCK_BITS = 8, GROUP_CACHED_KEYS_MAX = 4 };

#define GROUP_MERGED UINT64_MAX

struct group_layout {
    unsigned key_count;
    unsigned value_count;      /* the keys, then values that are kept but not compared */
    const uint8_t *collations; /* of the keys: enum ordered_text */
    size_t state_size;         /* a multiple of 8 */
};

struct group_record {
    uint64_t morsel; /* of its first row, or GROUP_MERGED */
    struct value values[];
};

struct group_table {
    struct group_layout layout;
    size_t record_size;
    uint32_t count;
    uint8_t **blocks; /* each holds 1 << GROUP_BLOCK_BITS records */
    size_t block_capacity;
    struct arena arena; /* the blocks, and the text of values */
    uint64_t *slots;    /* 32 bits of a hash, then a group's number plus 1; 0: free */
    unsigned slot_bits;
    bool is_ordered;    /* the keys are increasing integers, and the slots are all free */
    /* For keys that are all dictionary codes: the group of each combination, plus 1. */
    uint32_t *cache;
    uint64_t cached_ids[GROUP_CACHED_KEYS_MAX];
    struct group_scratch *scratch;
};

static inline struct group_record *group_at(const struct group_table *table, uint32_t number)
{
    return (void *)(table->blocks[number >> GROUP_BLOCK_BITS] +
                    (number & ((1u << GROUP_BLOCK_BITS) - 1)) * table->record_size);
}

static inline uint8_t *group_state(const struct group_layout *layout, struct group_record *group)
{
    return (uint8_t *)(group->values + layout->value_count);
}

SDB_MUST_USE sdb_status sdb__group_table_init(struct group_table *table, const sdb_allocator *a,
                                              const struct group_layout *layout);
/*
 * Finds or adds the group of each selected row, and stores its number by position. There is a
 * vector for each value of the layout. SDB_LIMIT: the table would exceed 2^30 groups.
 */
SDB_MUST_USE sdb_status sdb__group_table_find(struct group_table *table,
                                              const struct vector *vectors, struct selection s,
                                              uint64_t morsel, uint32_t *out_numbers);

/* Adds the state `from` to the state `into`. */
typedef void (*group_combine_fn)(const void *context, uint8_t *into, const uint8_t *from);

/* Must be called before tables are merged. Fails only with SDB_NOMEM or SDB_LIMIT. */
SDB_MUST_USE sdb_status sdb__group_tables_align(struct group_table *tables, unsigned count);
/*
 * Merges part number `part` of tables[last] into the tables before it, which must have been merged
 * already. Different threads may merge different parts of one table. `combine` may be NULL.
 */
void sdb__group_table_merge(struct group_table *tables, unsigned last, size_t part,
                            group_combine_fn combine, const void *context);
size_t sdb__group_table_parts(const struct group_table *table);

/* Sorts groups by their keys. Fails only with SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__groups_sort(const struct group_layout *layout, const sdb_allocator *a,
                                         struct group_record **groups, size_t count);

#endif
