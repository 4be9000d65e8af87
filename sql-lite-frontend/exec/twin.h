/* SPDX-License-Identifier: Apache-2.0 */
/*
 * twin.h: a part of a plan once more, for another thread.
 *
 * Idea: an operator that can have a twin makes it as the planner made itself, of the twins of its
 *   children and expressions. Where the original has its values is noted beside where the twin has
 *   them; so an expression's twin reads the twin's columns. What is not found there is of a row
 *   outside the part, and is copied as it is now.
 *
 *     scan: a → 0x10      a + 1: reads 0x10, → 0x20        noted   0x10 ↦ 0x90, 0x20 ↦ 0xa0
 *
 * Invariants: I1 a twin shares nothing that changes: it has a run of its own, with transactions
 *   that see the same. I2 it needs a fixed amount of memory, and never the database's file.
 * Costs: some microseconds, and a batch for each column and operation.
 * Not here: what keeps rows or sorts them; functions and collations of the program's own, and
 *   functions that are not PURE; statements that may write.
 */
#ifndef SDB_SQL_TWIN_H
#define SDB_SQL_TWIN_H

#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/parse/parse.h"

/*
 * It stays where it is. The first failure counts, and all that follows gives NULL: parse.status is
 * NOMEM then, or END if the part can have no twin.
 */
struct twin {
    struct planner planner; /* to make operators with */
    struct parse parse;
    struct arena arena;
    struct run run;
    struct watch watch;     /* the run's, unless whoever runs it puts another there */
    uint32_t limits[LIMITS];
    struct moved *moved;
    unsigned moved_count;
};

void sdb__twin_init(struct twin *t, const struct run *of);
/* Closes all that was made. */
void sdb__twin_done(struct twin *t);
/* There can be none; returns NULL. */
void *sdb__twin_refuse(struct twin *t);

struct op *sdb__twin_op(struct twin *t, const struct op *of);
/* Notes that `twin` has the columns of `of`; returns it. It may be NULL. */
struct op *sdb__twin_columns(struct twin *t, const struct op *of, struct op *twin);
/* Of NULL it is NULL. */
struct code *sdb__twin_code(struct twin *t, struct code *of);
struct code **sdb__twin_codes(struct twin *t, struct code *const *of, unsigned count);
/* Gives empty cells those of `of`: after the twin of the row outside, before that of their user. */
void sdb__twin_cells(struct twin *t, const struct cells *of, struct cells *cells);
/* What code->data is to be for the twin of a SELECT within an expression (subquery.c). */
void *sdb__twin_subquery(struct twin *t, const struct code *of, const struct code *code);

#endif
