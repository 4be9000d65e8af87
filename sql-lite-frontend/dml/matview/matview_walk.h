/* SPDX-License-Identifier: Apache-2.0 */
/* matview_walk.h: reads a range of the entries of a view or of its index, in a given order. */
#ifndef SDB_SQL_DML_MATVIEW_WALK_H
#define SDB_SQL_DML_MATVIEW_WALK_H

#include "sql-lite-frontend/dml/matview/matview_layout.h"

enum { MATVIEW_LEVELS_MAX = 16 };

/* The entries whose leading key parts are fixed, and whose next part may be bounded. */
struct matview_range {
    const sdb_allocator *allocator;
    bool is_shortened;                  /* long parts are hashed, as in a view but not an index */
    unsigned fixed;                     /* the number of parts in `prefix` */
    struct buffer prefix, lower, upper; /* the upper bound is exclusive */
    struct buffer bound;
};

/* Resets the range to the entries with a prefix. */
SDB_MUST_USE sdb_status sdb__matview_range_begin(struct matview_range *r, sdb_slice prefix);
/* Fixes the next part. Bounds come afterwards. */
SDB_MUST_USE sdb_status sdb__matview_range_fix(struct matview_range *r, const struct value *value,
                                               enum ordered_text collation);
/* Bounds the next part. Long values just beyond the bound may stay in the range. */
SDB_MUST_USE sdb_status sdb__matview_range_bound(struct matview_range *r, const struct value *value,
                                                 enum ordered_text collation, bool is_upper,
                                                 bool is_inclusive);
bool sdb__matview_range_is_empty(const struct matview_range *r);
void sdb__matview_range_done(struct matview_range *r);

/* The order of the parts that follow the fixed ones. Ties come in the order of their keys. */
struct matview_order {
    unsigned count;
    struct matview_level {
        uint8_t collation;
        bool descending, nulls_last;
    } levels[MATVIEW_LEVELS_MAX];
};

/* Entries with the same shortened part, of which a chunk is sorted in memory at a time. */
struct matview_run {
    struct buffer prefix, sort_key;
    struct buffer floor, ceiling; /* the chunk has the sort keys between them; empty: no bound */
    struct sorted_entry **entries;
    size_t count, capacity, next, bytes;
};

/* Zero it, and set range.allocator. */
struct matview_walk {
    struct matview_range range;
    const struct run *run;
    sdb_txn *txn;
    sdb_keyspace *keyspace;
    const struct matview_order *order;
    struct matview_reader reader;
    struct buffer values;   /* the prefix, and the current value of each stepped level */
    struct buffer from, to; /* the current block */
    unsigned stepped, open; /* levels that are stepped, and those that have begun */
    struct matview_step {
        size_t at; /* where its value begins */
        unsigned segment;
        bool has_value;
    } steps[MATVIEW_LEVELS_MAX];
    struct matview_run long_run;
};

/* Starts, or starts again, to read w->range. `order` may be NULL, and must outlast the walk. */
SDB_MUST_USE sdb_status sdb__matview_walk_start(struct matview_walk *w, const struct run *run,
                                                sdb_txn *txn, sdb_keyspace *keyspace,
                                                const struct matview_order *order);
/* The entry is valid until the next call. SDB_END after the last. */
SDB_MUST_USE sdb_status sdb__matview_walk_next(struct matview_walk *w, struct matview_entry *out);
void sdb__matview_walk_done(struct matview_walk *w);

#endif
