/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sieve.h: what a hash join tells the scan at the bottom of its left side: a Bloom filter of the
 * numbers that it has rows for.
 *
 * Idea: a row that will find none is left out where it is read, by whichever thread does that,
 *   before its conditions are tried, and before other joins look for it and copy it.
 * Invariants: I1 only whole numbers are left out, and none that the join has. I2 threads read it
 *   without a lock: it is whole when `lines` is set, and the scan is closed before it goes.
 * Costs: 2 to 4 bytes a number, some 3 ns a row. One that lets most rows pass is given up.
 * Source: Zhu et al., Looking ahead makes query plans robust, VLDB 2017.
 * Not here: joins by texts or by several columns, and those that have rows in the file.
 */
#ifndef SDB_SQL_SIEVE_H
#define SDB_SQL_SIEVE_H

#include "sql-lite-frontend/exec/finder.h"

enum { SIEVES_MOST = 4 }; /* of a scan */

/* The join's. Zeroed: all passes. */
struct sieve {
    uint8_t *_Atomic lines;
    uint64_t mask; /* their count, less one */
    uint64_t counted;
};

/* A scan's use of one. */
struct sifting {
    const struct sieve *sieve;
    unsigned column; /* of its batch */
    uint64_t tried, passed;
};

/* Has it let the numbers of a finder pass. */
SDB_MUST_USE sdb_status sdb__sieve_fill(struct sieve *sieve, struct run *run,
                                        const struct finder *of);
void sdb__sieve_done(struct sieve *sieve, struct run *run);
/* Leaves those of rows[0 … *count) of a batch that pass. */
void sdb__sift(struct sifting *by, const struct op *op, uint16_t *rows, unsigned *count);

#endif
