/* SPDX-License-Identifier: Apache-2.0 */
/* packed_values.h: plans the packed rows of an INSERT ... VALUES (parse/packed_rows.h). */
#ifndef SDB_SQL_PLAN_PACKED_VALUES_H
#define SDB_SQL_PLAN_PACKED_VALUES_H

#include "sql-lite-frontend/exec/op.h"

/*
 * Call before the VALUES are resolved. Returns the rows that stay packed, or NULL. Rows that a type
 * rule or an error may concern are added to the syntax tree instead.
 */
const struct packed_rows *sdb__packed_values_take(struct parse *p, const struct change *change);
/* The rows of `values`, which may be NULL, and then the packed ones. */
struct op *sdb__op_packed_values(struct planner *planner, struct op *values,
                                 const struct packed_rows *packed);

#endif
