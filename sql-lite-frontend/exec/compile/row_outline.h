/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_outline.h: length(), typeof() and IS NULL of large values, without reading them.
 *
 * Idea: a reference to a chunked value has its type and size, the outline (schema/chunks.h). If a
 *   query needs no more, its scan returns stand-ins for such values (ops/scan_chunks.c), and for
 *   those inside a large row (ops/scan_large_rows.c). Where length() or octet_length() is asked
 *   for, each blob becomes a blob that contains its size, and those calls are compiled to read it.
 * Invariants: I1 no stand-in reaches any other expression.
 * Not here: length() of text, which counts characters; columns after the 64th.
 */
#ifndef SDB_SQL_PLAN_ROW_OUTLINE_H
#define SDB_SQL_PLAN_ROW_OUTLINE_H

#include "sql-lite-frontend/exec/compile/value_guards.h"
#include "sql-lite-frontend/exec/op.h"

/* A source of which some columns are needed only in outline, while its SELECT is being planned. */
struct outlined {
    const struct outlined *next;
    int source;
    uint64_t sized;  /* a bit for each column of which only the length is needed */
    uint64_t valued; /* and for each whose value is */
    const struct value_guard *guards; /* of columns whose values only some rows need */
};

enum { SIZED_COLUMNS_MAX = 64 };

static inline uint64_t outline_bit(int column)
{
    return column < SIZED_COLUMNS_MAX ? UINT64_C(1) << column : 0;
}

/* The operand of which `x` needs only the type, or NULL. */
const struct expr *sdb__typed_operand(const struct expr *x);
/* Adds the sources of `core` that qualify to planner->outlined. The caller restores that later. */
void sdb__outline_sources(struct planner *planner, const struct select *core);
/* The entry of a source, or NULL. */
const struct outlined *sdb__outline_of(const struct planner *planner, int source);
/* The function that computes `call`: its own, or one that decodes stand-ins. NULL: no memory. */
const struct function *sdb__outline_function(struct planner *planner, const struct expr *call);

#endif
