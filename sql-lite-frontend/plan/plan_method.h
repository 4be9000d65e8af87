/* SPDX-License-Identifier: Apache-2.0 */
/* plan_method.h: the planner's side of each kind of table (schema/table_method.h). */
#ifndef SDB_SQL_PLAN_PLAN_METHOD_H
#define SDB_SQL_PLAN_PLAN_METHOD_H

#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/schema/table_method.h"

/* Compiles the terms that a scan of source `i` can check, and marks them done (plan_from.c). */
struct code **sdb__from_filters(struct from *f, unsigned i, const struct choice *c,
                                struct scan_place place, unsigned *out_count);

/* ---- row tables --------------------------------------------------------------------------- */

uint64_t sdb__rows_estimate(struct table *table);
void sdb__rows_consider(const struct from *f, unsigned i, struct choice *best);
struct op *sdb__rows_scan(struct from *f, unsigned i, const struct choice *c,
                          struct scan_place place);

/* ---- virtual tables, and indexes with a method -------------------------------------------- */

uint64_t sdb__virtual_estimate(struct table *table);
void sdb__virtual_consider(const struct from *f, unsigned i, struct choice *best);
/* Whether the joins let a term restrict a method's scan of source `i`. */
bool sdb__method_may_use(const struct from *f, const struct term *term, unsigned i);
/* Replaces *best if an index with a method is cheaper, or is required. */
void sdb__method_consider_indexes(const struct from *f, unsigned i, struct choice *best);
/* Replaces `c`, the path of the first source, if a method can sort. Returns how many terms. */
unsigned sdb__method_order(const struct from *f, const struct select *core, unsigned i,
                           struct choice *c);
/* The path of a choice, for the flags that sdb__method_order has left in it. */
const struct method_path *sdb__method_path(const struct method_choice *choice);
bool sdb__method_uses_term(const struct method_choice *choice, const struct term *term);
struct op *sdb__method_scan(struct from *f, unsigned i, const struct choice *c,
                            struct scan_place place);

#endif
