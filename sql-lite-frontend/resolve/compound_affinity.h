/* SPDX-License-Identifier: Apache-2.0 */
/* compound_affinity.h: the affinity of a column whose values come from several expressions. */
#ifndef SDB_SQL_COMPOUND_AFFINITY_H
#define SDB_SQL_COMPOUND_AFFINITY_H

#include "sql-lite-frontend/parse/ast.h"

/* Corrects the columns of a resolved VALUES, which describe its first row, for its other rows. */
void sdb__affinity_of_values(struct select *values);

/*
 * Corrects `out`, a copy of the first arm's columns, for all `count` arms of a resolved compound.
 * `arms` lists them from last to first.
 */
void sdb__affinity_of_compound(struct select *const *arms, unsigned count, struct fact *out);

/*
 * Gives a resolved CTE, and its references to itself, the affinities of its whole SELECT. Until
 * then they have those of the first arm.
 */
void sdb__affinity_of_cte(struct with *with);

#endif
