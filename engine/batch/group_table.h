/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_table.h: the hash table of one thread's groups.
 *
 * A group is a record of fixed size that never moves: the values of its first row as cells
 * (group_cell.h), then the caller's state, zeroed. Groups are numbered in the order in which they
 * appear. Rows must come in the order of their ranks, which decide between the rows of two tables.
 *
 * While a single integer key arrives in increasing order, as from a table that is clustered by it,
 * groups are only appended. The hash table is built when the first key is out of order. Such
 * ordered tables are merged in place. Others are absorbed into a new table, by ranges of hashes.
 *
 * The memory of a table is never freed: use a memory pool.
 */
#ifndef SDB_ENGINE_BATCH_GROUP_TABLE_H
#define SDB_ENGINE_BATCH_GROUP_TABLE_H

#include "engine/batch/group_cache.h"
#include "engine/batch/group_cell.h"

enum { GROUP_BLOCK_BITS = 8 };

#define GROUP_MERGED UINT64_MAX /* as a rank */
#define GROUP_ABSENT UINT32_MAX /* as a group's number */

struct group_layout {
    unsigned key_count;
    unsigned value_count;      /* the keys, then values that are kept but not compared */
    const uint8_t *collations; /* of the keys: enum ordered_text */
    size_t state_size;         /* a multiple of 8 */
    bool keeps_last;           /* a group has the values of its last row, not of its first */
};

struct group_record {
    uint64_t rank; /* of the row whose values it has, or GROUP_MERGED */
    struct value values[];
};

struct group_table {
    struct group_layout layout;
    size_t record_size;
    uint32_t count;
    uint8_t **blocks; /* each holds 1 << GROUP_BLOCK_BITS records */
    size_t block_capacity;
    struct arena arena; /* the text of values, and what states point to */
    uint64_t *slots;    /* a hash times `multiplier`, then a group's number plus 1; 0: free */
    unsigned slot_bits;
    uint32_t multiplier;
    bool is_ordered;    /* the keys are increasing integers, and the slots are all free */
    bool is_frozen;     /* set by the caller: no group is added */
    bool used_cache;    /* for the last batch */
    struct group_cache cache;
    struct group_scratch *scratch;
    uint32_t *hashes;   /* by position: of the rows that were last hashed or absent */
};

/* A batch of rows. */
struct group_rows {
    const struct vector *vectors;
    unsigned value_count; /* of the vectors: at least the keys. Further values are NULL. */
    struct selection selection;
    uint64_t rank;
    const uint32_t *hashes; /* by position, from sdb__group_table_hash; NULL: not known yet */
    /*
     * By key, or NULL: dictionary codes that determine the key, and replace it in the cache. Keys
     * may share them. A vector of another type is ignored.
     */
    const struct vector *surrogates;
};

/* The hashes from `first` to `last`. */
struct hash_range {
    uint32_t first, last;
};

/* Adds the state `from` to the state `into`. Memory comes from `arena`. */
struct group_combiner {
    sdb_status (*combine)(const void *context, struct arena *arena, uint8_t *into,
                          const uint8_t *from);
    const void *context;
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

/* The memory that the present groups need, with their share of the slots. */
static inline uint64_t group_table_bytes(const struct group_table *table)
{
    return table->count * (table->record_size + 3 * sizeof *table->slots) + table->arena.used_bytes;
}

/* All of these fail only with SDB_NOMEM, or with SDB_LIMIT beyond 2^30 groups. */

SDB_MUST_USE sdb_status sdb__group_table_init(struct group_table *table, const sdb_allocator *a,
                                              const struct group_layout *layout);
/* Empties a table, and prepares it for hashes from a narrow range. It cannot be absorbed then. */
void sdb__group_table_reset(struct group_table *table);
/* Computes table->hashes. They are the same in all tables of a layout. */
SDB_MUST_USE sdb_status sdb__group_table_hash(struct group_table *table,
                                              const struct group_rows *rows);
/* Finds or adds the group of each row, and stores its number, or GROUP_ABSENT, by position. */
SDB_MUST_USE sdb_status sdb__group_table_find(struct group_table *table,
                                              const struct group_rows *rows, uint32_t *out_numbers);

/* Builds the hash table of an ordered table. */
SDB_MUST_USE sdb_status sdb__group_table_end_order(struct group_table *table);
/*
 * Adds the groups of `from`, which is not ordered, whose hashes are in a range. `from` is only
 * read, and must outlive the groups of `into`. No rows may be added to `into` afterwards.
 */
SDB_MUST_USE sdb_status sdb__group_table_absorb(struct group_table *into,
                                                const struct group_table *from,
                                                struct hash_range range,
                                                const struct group_combiner *combiner);
/* Combines the groups that two ordered tables share into `earlier`, and marks them in `table`. */
SDB_MUST_USE sdb_status sdb__group_table_merge(struct group_table *earlier,
                                               struct group_table *table,
                                               const struct group_combiner *combiner);

#endif
