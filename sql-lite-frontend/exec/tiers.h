/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tiers.h: rows in the database file, each with a key, to which more are added while they are read.
 *
 * Idea: a spool (spool.h) takes no rows once it is read. So each lot of rows is a spool of its own,
 *   a *tier*; and so that there are few, it takes over the rows of those that are not much larger.
 *   They are either looked up by their keys, or taken out in the order of those: a queue.
 * Invariants: I1 each tier began with more than TIERS_RATIO times the rows of the next, and has
 *   older ones. I2 a key of SDB_KEY_MAX bytes or more is a set's, and its row is that key once
 *   more: spools shorten such a one, and it has to be added again.
 * Costs: of n rows that come m at a time there are log4(n / m) tiers, and each row is written a few
 *   times for each. A search asks each tier's filter, which takes some ten bits a row.
 * Source: Bentley and Saxe, Decomposable searching problems I, 1980: the logarithmic method.
 */
#ifndef SDB_SQL_TIERS_H
#define SDB_SQL_TIERS_H

#include "sql-lite-frontend/exec/spool.h"

/* Zeroed but for the first two, it is empty. */
struct tiers {
    unsigned width; /* of its rows; 0: it is a set of keys */
    bool is_queue;
    struct tier {
        struct spool spool;
        uint64_t count;
        sdb_slice key;           /* of a queue: its first, */
        const struct value *row; /* with this row */
    } *list;                     /* the oldest first */
    size_t count, capacity;
};

/* A lot of `count` rows, at least one, is begun, added and ended. After a failure: only done. */
SDB_MUST_USE sdb_status sdb__tiers_begin(struct tiers *t, struct run *run, uint64_t count);
SDB_MUST_USE sdb_status sdb__tiers_add(struct tiers *t, struct run *run, sdb_slice key,
                                       const struct value *row);
SDB_MUST_USE sdb_status sdb__tiers_end(struct tiers *t);

/* The row of a key, borrowed until the next call. END: there is none. Not of a queue. */
SDB_MUST_USE sdb_status sdb__tiers_find(struct tiers *t, sdb_slice key,
                                        const struct value **out_row);
/* Of a queue, the tier that has the least key; of equal ones the oldest. NULL: it is empty. */
struct tier *sdb__tiers_first(const struct tiers *t);
/* Takes that row out. */
SDB_MUST_USE sdb_status sdb__tiers_pop(struct tiers *t, struct tier *first);
/* Leaves it empty. */
void sdb__tiers_done(struct tiers *t, struct run *run);

#endif
