/* SPDX-License-Identifier: Apache-2.0 */
/*
 * finder.h: rows that are kept, found by what they are joined by.
 *
 * Idea: rows with the same key are a chain, in the order in which they came. Most joins are by one
 *   whole number: those have a table of their own, in which a search is one look at memory, and a
 *   batch of searches is begun before the first one ends. Other keys are bytes that are the same
 *   where the values are equal.
 * Invariants: I1 a number is found in the table of numbers whatever it was written as (1, 1.0, '1'
 *   beside a column of numbers), and never in the other one. I2 NULL matches only by IS.
 * Costs: 32 bytes a number, some 10 ns a search; for other keys their bytes and 16 more, 60 ns.
 */
#ifndef SDB_SQL_FINDER_H
#define SDB_SQL_FINDER_H

#include "sql-lite-frontend/exec/op.h"

#define NO_ROW UINT32_MAX

/* By what rows are found: those whose keys are what the probes are. */
struct hashing {
    struct code **keys, **probes; /* of a row that is kept; of the rows outside */
    uint8_t *collations, *affinities;
    bool *matches_null; /* by key: it is compared with IS */
    unsigned count;
    unsigned speculative; /* the last so many are given up if computing them fails (ops/keep.h) */
    unsigned computed;    /* so many of `keys` call a function */
};

/* The first row with a number, and the last one so far, each + 1; 0: there is none. */
struct number_rows {
    int64_t number;
    uint32_t first, last;
};

/* sdb__finder_init; sdb__finder_done. */
struct finder {
    const struct hashing *by;
    struct number_rows *numbers; /* open addressing, half of them in use at most */
    size_t slots, used;
    struct keyset keys;
    uint32_t *ends; /* by key, its first row and the last one so far */
    uint32_t *next; /* behind a row, the next with its key; NO_ROW */
    size_t end_capacity, next_capacity;
    struct buffer key;
    uint64_t counted;
};

void sdb__finder_init(struct finder *f, struct run *run, const struct hashing *by);
/* Has room for about so many rows; and what a batch of them will be entered by near. */
SDB_MUST_USE sdb_status sdb__finder_expect(struct finder *f, struct run *run, double rows);
void sdb__finder_look(const struct finder *f, struct code **codes, unsigned count);
/* Enters row `number`, which is row `row` of the batch that by->keys were run for. */
SDB_MUST_USE sdb_status sdb__finder_add(struct finder *f, struct eval *e, unsigned row,
                                        uint32_t number);
/* The first rows that go with rows 0 … count of a batch that `probes` were run for; NO_ROW. */
SDB_MUST_USE sdb_status sdb__finder_find(struct finder *f, struct eval *e, struct code **probes,
                                         unsigned count, uint32_t *first);
/* Has the key as bytes in f->key. *out_whole: it can match a row (I2). */
SDB_MUST_USE sdb_status sdb__finder_key(struct finder *f, struct eval *e, struct code **codes,
                                        unsigned row, bool *out_whole);
/* Bytes that it holds, and has told the run. */
static inline uint64_t finder_bytes(const struct finder *f) { return f->counted + f->keys.counted; }
void sdb__finder_done(struct finder *f, struct run *run);

#endif
