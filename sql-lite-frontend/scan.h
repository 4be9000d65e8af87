/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan.h: reading a table (op_scan.c), the keys that a path leads to (scan_keys.c), by several
 * threads if it is large (op_parallel.c).
 */
#ifndef SDB_SQL_SCAN_H
#define SDB_SQL_SCAN_H

#include "sql-lite-frontend/sieve.h"

/* What a part of a key begins with: at each place one of two bytes, which may be the same. */
struct spellings {
    uint8_t low[1 + BEGINNING_MOST], high[1 + BEGINNING_MOST];
    unsigned size;
};

struct scan_op {
    struct op op;
    const struct table *table;
    const char *name;          /* as the statement calls it */
    struct path path;
    struct code **filters;
    unsigned filter_count, sieve_count;
    struct sifting sieves[SIEVES_MOST];
    uint16_t *wanted;          /* columns of the record, rising */
    uint16_t *places;          /* the batch's columns that have them */
    struct value **at;         /* where the present row's go */
    unsigned wanted_count;
    int number;                /* the column that has the row's number; -1: nobody needs it */
    struct value *missing;
    int *parts;                /* by part of the index, the batch's column that has it; -1: none */
    unsigned part_count;       /* up to the last one that is wanted; parts NULL: rows are read */
    struct buffer lower, upper; /* of what stands behind the parts that are skipped */
    bool has_lower, has_upper;
    size_t equal_size;         /* bytes of the parts that are known; behind them: */
    struct spellings spellings;
    struct buffer target;      /* of a jump */
    bool done;                 /* nothing (more) is there */
    sdb_cursor *cursor;        /* NULL: the row whose key is `lower` */
    unsigned size;             /* of the next batch */
    bool has_entry;            /* its first row is of an entry that begins as all others do */
    bool lent;                 /* texts of the batch are the cursor's */
    bool full;                 /* and it is about to let go of them */
    uint64_t seen, passed;     /* rows that were read since it was opened; and given */
    int64_t last;              /* the number of the last one */
    struct parallel *parallel; /* which goes on; NULL: it does not */
    bool alone;                /* it never will */
    /* It is read for another one, on whatever thread: a batch may be empty, and nobody is asked. */
    bool helps;
};

/* Computes what its path needs, and opens its cursor, unless there is at most one row. */
SDB_MUST_USE sdb_status sdb__scan_begin(struct scan_op *s);
/* Goes on from the entry where the cursor is to the first that fits a path that jumps. END. */
SDB_MUST_USE sdb_status sdb__scan_jump(struct scan_op *s, sdb_slice *key, sdb_slice *value);
/* Opens it for rows with the numbers from `low` to `high`. */
SDB_MUST_USE sdb_status sdb__scan_between(struct scan_op *s, int64_t low, int64_t high);

/* Has several threads read what comes behind the last row. END: that is not possible here. */
SDB_MUST_USE sdb_status sdb__parallel_begin(struct scan_op *s, struct parallel **out);
/* The next rows of those that pass the scan's filters, in order, as its batch. END. */
SDB_MUST_USE sdb_status sdb__parallel_next(struct parallel *p, struct op *op);
void sdb__parallel_end(struct parallel *p); /* NULL is allowed */

#endif
