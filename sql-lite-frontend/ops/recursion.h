/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recursion.h: what a name of WITH that reads itself keeps (op_with.c): the rows that it has given,
 * those that it has seen, and those that wait in the order of its ORDER BY.
 *
 * Idea: each of the three is read while it grows. It is in memory until that is short; then what
 *   is there becomes a tier in the file (tiers.h), and the memory is filled anew.
 * Invariants: I1 rows that are in memory are newer than those in tiers, but for `first`.
 *   I2 `first` stays where it is: batches of readers point into it, while others add rows.
 * Costs: as long as there is room, a comparison for each row. Then a search in the file for each
 *   that is read from there, or that may have been seen.
 */
#ifndef SDB_SQL_RECURSION_H
#define SDB_SQL_RECURSION_H

#include "sql-lite-frontend/exec/sortkeys.h"
#include "sql-lite-frontend/exec/tiers.h"

/* Rows by their numbers: 0, 1, 2 … as they came. */
struct given {
    struct rowset first;
    struct tiers filed; /* behind those */
    struct rowset last;
    size_t count;
};

void sdb__given_init(struct given *g, struct run *run, unsigned width);
SDB_MUST_USE sdb_status sdb__given_add(struct given *g, struct run *run, const struct value *row);

/* Where the next row goes, as it is; NULL: through sdb__given_add. */
static inline struct rowset *given_room(struct given *g, const struct run *run)
{
    return g->count == g->first.count && !run_is_short(run, g->first.counted) ? &g->first : NULL;
}

/* One that was added; unless it is of `first`, borrowed until the next call. */
SDB_MUST_USE sdb_status sdb__given_get(struct given *g, size_t number,
                                       const struct value **out_row);
/* Forgets all but the last `kept`, which are the first then. Nobody may have a batch of them. */
SDB_MUST_USE sdb_status sdb__given_forget(struct given *g, struct run *run, size_t kept);
/* Leaves it empty, as do the others of that name. */
void sdb__given_done(struct given *g, struct run *run);

/* Different keys. Unlike a spillset it says at once whether one is new. */
struct seen {
    struct keyset keys; /* sdb__keyset_init */
    struct tiers filed;
};

SDB_MUST_USE sdb_status sdb__seen_add(struct seen *s, struct run *run, sdb_slice key,
                                      bool *out_new);
void sdb__seen_done(struct seen *s, struct run *run);

/* Rows that are taken out in an order; equal ones as they came. */
struct waiting {
    struct sort_keys heap;
    struct rowset rows; /* by the numbers that the heap has */
    struct tiers filed;
};

void sdb__waiting_init(struct waiting *w, struct run *run, unsigned width,
                       const struct order *orders, unsigned count);
/* Adds row `row` of a batch. */
SDB_MUST_USE sdb_status sdb__waiting_add(struct waiting *w, struct run *run,
                                         const struct binding *bindings, unsigned row);
/* Moves the first one behind those that were given. END: none waits. */
SDB_MUST_USE sdb_status sdb__waiting_give(struct waiting *w, struct run *run, struct given *to);
void sdb__waiting_done(struct waiting *w, struct run *run);

#endif
