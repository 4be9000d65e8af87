/* SPDX-License-Identifier: Apache-2.0 */
/*
 * varying_literals.h: finds the literals of a statement that its plan does not depend on.
 *
 * The statement is resolved and planned with its literals as they are written, so it gets the plan
 * that it would get anyway. A literal then varies if it went into that plan unread:
 *
 * 1. It is assigned to a column, or it is the operand of a bare column: in a comparison or IN list
 *    of WHERE or ON, or in the +, - or * of a SET. The column has no type of sdb's own, and the
 *    statement reads ordinary tables. In these places, the type rules see only a literal's class.
 * 2. It was compiled with its value unchanged, and nothing has pinned it (expr/literal_slot.h).
 *    Comparing two expressions, folding constants, sampling and counting a key range all do.
 *
 * Any literal of the same class and sign would have led to the same plan. So would any literal at
 * all, where SQLite's dialect assigns it to a table without types of sdb's own.
 */
#ifndef SDB_SQL_PLAN_VARYING_LITERALS_H
#define SDB_SQL_PLAN_VARYING_LITERALS_H

#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/expr/literal_slot.h"

struct varying_literals;

/* Gives slots to the candidates of a parsed statement. Returns NULL if there are none. */
struct varying_literals *sdb__varying_mark(struct parse *p);
/* Records that `x` was compiled to the constant `code`. */
void sdb__varying_note_constant(struct parse *p, const struct expr *x, const struct code *code);
/* After planning, returns the slots of the literals that vary, in the order of the text. */
struct literal_slot *sdb__varying_settle(const struct parse *p, struct varying_literals *marked);

/* Whether the type rules of SQLite's dialect leave every literal that is assigned to it alone. */
bool sdb__table_takes_literals_as_written(const struct table *table);
/* Whether a list of VALUES has only literals, so that no row gives a type to the others. */
bool sdb__rows_are_literals(const struct rows *rows);

#endif
