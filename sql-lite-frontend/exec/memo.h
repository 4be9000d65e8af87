/* SPDX-License-Identifier: Apache-2.0 */
/*
 * memo.h: what a search by a unique key gave, for rows that search for the same again.
 *
 * Idea: of many rows that refer to few (orders to customers, events to kinds), most search for a
 *   row that was found before. Whether that is so here is looked at first, by a few hashes; if not,
 *   nothing is kept, and nobody asks any more.
 * Invariants: I1 what is kept is of one run (code.h). I2 rows stay where they are until
 *   sdb__memo_begin, which only who has given all of them away may call.
 * Costs: some 10 ns a search while it is found out, 40 for a row that is known, 5 if it is that of
 *   a whole number that was searched for lately.
 * Source: the Memoize node of PostgreSQL 14, which decides by statistics.
 */
#ifndef SDB_SQL_MEMO_H
#define SDB_SQL_MEMO_H

#include "sql-lite-frontend/exec/op.h"

enum memo_state { MEMO_LOOKS, MEMO_KEEPS, MEMO_OFF };

/* Zero-initialise; sdb__memo_done. */
struct memo {
    enum memo_state state;
    uint32_t *seen;         /* hashes of what was searched for, while it looks */
    uint32_t asked, again;  /* searches; those whose hash was there */
    uint64_t run;           /* run.runs when the first row was kept */
    struct buffer key;      /* what is searched for */
    struct keyset keys;
    uint32_t *found;        /* by key, its row; UINT32_MAX: there is none */
    size_t found_capacity;
    bool full;              /* what else is searched for is not kept */
    struct rowset rows;
    struct near *near;      /* by its last bits, a whole number that was found lately */
};

/* Before a batch: forgets what is not good any more. */
void sdb__memo_begin(struct memo *m, struct run *run);
/*
 * Is it known what a search by these cells gives? *out_row: the values of the row; NULL: there is
 * none.
 */
bool sdb__memo_find(struct memo *m, struct run *run, const struct cells *cells,
                    const struct value **out_row);
/* What the search gave for which that was asked last: the first row of `op`, or none. */
void sdb__memo_add(struct memo *m, const struct op *op, bool has_row);
void sdb__memo_done(struct memo *m, struct run *run);

#endif
