/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spillset.h: different keys, however many: for DISTINCT and IN.
 *
 * Idea: keys are in memory (keyset.h) until that is short. Those that come then and are not among
 *   them go to the file (spool.h), each with a row. Whether one was new is known when they are read
 *   back: `more` gives the first row of each key.
 * Invariants: I1 no key is in both: once one is in the file, memory takes no more.
 */
#ifndef SDB_SQL_SPILLSET_H
#define SDB_SQL_SPILLSET_H

#include "sql-lite-frontend/exec/spool.h"

struct spillset {
    struct keyset keys;
    struct spool more;
    struct buffer key; /* that is added or looked for next: the caller makes it; never empty */
};

void sdb__spillset_init(struct spillset *set, struct run *run);
/*
 * Adds set->key. *out_new: it is new, and in memory. If it goes to the file, so does row `row` of
 * a batch. `beside_bytes`: what else the caller holds.
 */
SDB_MUST_USE sdb_status sdb__spillset_add(struct spillset *set, struct run *run,
                                          uint64_t beside_bytes, const struct binding *bindings,
                                          unsigned width, unsigned row, bool *out_new);
/* Is set->key one of them? END: no. Nothing may be added any more. */
SDB_MUST_USE sdb_status sdb__spillset_find(struct spillset *set);
/* Leaves it empty. */
void sdb__spillset_done(struct spillset *set, struct run *run);

#endif
