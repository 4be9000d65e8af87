/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ordered_call.h: functions of many rows that are told of them in an order: f(x ORDER BY y).
 *
 * Idea: the calls of one group are sorted by the function's number and then by its ORDER BY. If
 *   memory is short, all of them go through the file (spool.h).
 * Costs: a row's arguments and key, and a sort.
 */
#ifndef SDB_SQL_ORDERED_CALL_H
#define SDB_SQL_ORDERED_CALL_H

#include "sql-lite-frontend/exec/sortkeys.h"
#include "sql-lite-frontend/exec/spool.h"

/* A call is a row: the number of its function, arguments, ORDER BY. */
struct ordered_calls {
    struct rowset rows;
    struct sort_keys keys;
    struct spool spool;       /* has all of them, once it has any */
    size_t at;
    const struct value *next; /* that is made; NULL: there is none */
};

void sdb__ordered_init(struct ordered_calls *o, struct run *run, const struct grouping *by);
/* Has a call wait, of `f`, which is function number `function`. */
SDB_MUST_USE sdb_status sdb__ordered_wait(struct ordered_calls *o, struct run *run,
                                          unsigned function, const struct aggregate *f,
                                          const struct binding *call);
/* No more will come. */
SDB_MUST_USE sdb_status sdb__ordered_sort(struct ordered_calls *o);
/* Makes the next calls, as long as they have this number. */
SDB_MUST_USE sdb_status sdb__ordered_tell(struct ordered_calls *o, int64_t number,
                                          const struct call *call, unsigned arg_count, void *state);
/* Leaves it empty. */
void sdb__ordered_done(struct ordered_calls *o, struct run *run);

#endif
