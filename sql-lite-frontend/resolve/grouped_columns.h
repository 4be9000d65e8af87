/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grouped_columns.h: decides which expressions after GROUP BY read one of its terms.
 *
 * The planner replaces an expression by a group's key if sdb__expr_same holds for it and the term.
 * That never holds for two subqueries, or two calls of a function like random(), unless they have
 * one `identity` (struct expr). So the results and the terms get identities, which the copy for an
 * alias keeps. An expression that is written like a term (expr/alike.h) becomes a copy of it.
 *
 * A term that names a result by its alias, its position or its text is that result's own node.
 *
 * In SQLite's dialect without grouping sets, only a whole result is matched by its text, as in
 * SQLite. Otherwise two parameters are alike if their values are, like the literals that they
 * stand for. Such a statement is planned again when they begin or cease to be equal.
 */
#ifndef SDB_SQL_RESOLVE_GROUPED_COLUMNS_H
#define SDB_SQL_RESOLVE_GROUPED_COLUMNS_H

#include "sql-lite-frontend/resolve/resolve.h"

/* Gives a resolved result an identity, and also the subqueries and such calls in it. */
void sdb__identify_result(struct resolver *r, struct expr *x);
/* Resolves the terms in core->group. `has_sets`: they are those of grouping sets. */
void sdb__resolve_group_terms(struct resolver *r, struct select *core, bool has_sets);
/* SQLite has no GROUPING(), so such a call may have aliases as arguments in both dialects. */
void sdb__allow_grouping_aliases(const struct resolver *r, const struct expr *call);
/* Whether a resolved expression is a term of GROUP BY. */
bool sdb__expr_is_group_term(const struct select *core, const struct expr *x);
/* Makes the parts of `x` that are written like a term read that term. `x` may be NULL. */
void sdb__match_group_terms(struct parse *p, const struct select *core, struct expr *x);
/* The same for the results, HAVING and ORDER BY. */
void sdb__match_grouped_clauses(struct parse *p, const struct select *core);
/* The standard dialect's rule: fails `p` if those clauses need a value that varies in a group. */
void sdb__check_grouped_columns(struct parse *p, const struct select *core);

#endif
