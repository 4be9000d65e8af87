/* SPDX-License-Identifier: Apache-2.0 */
/*
 * extended_query.h: resolves the extended syntax (parse/extended.h). Failures go to r->p.
 *
 * Names are resolved in the query as it was written, so that scopes, the authorizer and ALTER TABLE
 * see what the user sees. Most constructs are then rewritten into ones that the planner knows.
 */
#ifndef SDB_SQL_RESOLVE_EXTENDED_QUERY_H
#define SDB_SQL_RESOLVE_EXTENDED_QUERY_H

#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/resolve/resolve.h"

/* ---- resolve.c, column_lookup.c ----------------------------------------------------------- */

/* Resolves one arm of a compound, without the rewrites of QUALIFY, DISTINCT ON and joins. */
void sdb__resolve_arm(struct resolver *r, struct select *core);
/* Resolves the ON clause and the arguments of a source. */
void sdb__resolve_source_terms(struct resolver *r, struct source *s, struct select *core);
/* A resolved reference to a column, which becomes used. */
struct expr *sdb__source_column(struct parse *p, const struct source *source, unsigned column);
/* Resolves x->select. */
void sdb__resolve_subquery(struct resolver *r, struct expr *x, struct select *core);
/* Resolves `x` early if it is a subquery with a star, whose width is needed. `x` may be NULL. */
void sdb__resolve_subquery_width(struct resolver *r, struct expr *x, struct select *core);

/* ---- shorthands.c ------------------------------------------------------------------------- */

/* Turns an unknown name into a literal if it starts `DATE '…'`, which was parsed as an alias. */
bool sdb__resolve_typed_literal(struct resolver *r, struct expr *x, struct select *core);
/* The end of the message for an unknown column. */
const char *sdb__column_hint(const struct resolver *r, const struct expr *x);
/* Rewrites a call whose one argument has an IN, if it is POSITION(a IN b). */
void sdb__resolve_position(struct resolver *r, struct expr *x);
/*
 * The item of EXCLUDE, REPLACE or RENAME for a column of `source`, or NULL. An item without a name
 * excludes the column, and expr->left replaces it.
 */
const struct item *sdb__star_modifier(struct resolver *r, const struct expr *star,
                                      const struct select *core, const struct source *source,
                                      unsigned column);
/* Fails if one of those items has matched no column. */
void sdb__star_check_modifiers(struct resolver *r, const struct expr *star);
void sdb__resolve_column_aliases(struct resolver *r, struct source *source);
/* These replace ALL with the numbers of result columns. */
void sdb__expand_group_all(struct resolver *r, struct select *core);
void sdb__expand_order_all(struct parse *p, struct select *select, unsigned column_count);

/* ---- grouping_sets.c, qualify.c, special_joins.c, inspection.c, pivot.c ------------------- */

/* Resolves a GROUP BY, which may have ALL, ROLLUP, CUBE and GROUPING SETS. */
void sdb__resolve_group(struct resolver *r, struct select *core);
/* Resolves and rewrites an arm that has QUALIFY or DISTINCT ON. */
void sdb__resolve_qualified(struct resolver *r, struct select *core);
/* Moves the clauses from SELECT to WINDOW into a new query, and ORDER BY unless a compound's. */
struct select *sdb__select_split(struct parse *p, struct select *core);
/* Resolves that query, with a QUALIFY that may be NULL, and the keys of DISTINCT ON. */
void sdb__resolve_lowest_level(struct resolver *r, struct select *inner, struct expr *qualify,
                               const struct items *keys);
/* Returns the position of `x` in the result, to which it is added if necessary. */
unsigned sdb__select_expose(struct parse *p, struct select *inner, struct expr *x);
/* Resolves a SEMI or ANTI join, and hides its right side from the rest of the query. */
void sdb__resolve_semi_join(struct resolver *r, struct select *core, struct source *right);
/* Rewrites ASOF, SEMI and ANTI joins, once all names of `core` are resolved. */
void sdb__rewrite_special_joins(struct resolver *r, struct select *core);
/* Replaces source->select with the resolved query for DESCRIBE, SUMMARIZE or SHOW TABLES. */
void sdb__resolve_inspection(struct resolver *r, struct source *source, struct select *core);
/* Rewrites source->select for PIVOT or UNPIVOT, before it is resolved. */
void sdb__expand_pivot(struct resolver *r, struct source *source);
/* Recognizes FROM (DESCRIBE t), which was parsed as an unknown table with an alias. */
bool sdb__recognize_inspection(struct resolver *r, struct source *source,
                               const struct select *core);

/* ---- resolve_nested.c, select_unnest.c ---------------------------------------------------- */

/* Sees each operation before its operands are resolved. Returns true if it has resolved it. */
bool sdb__resolve_nested(struct resolver *r, struct expr *x, struct select *core);
/* Resolves an unknown name such as s.a, if `s` is a struct. */
bool sdb__resolve_field(struct resolver *r, struct expr *x, struct select *core);
/* The unresolved fields of s.*, or none if `s` is not a struct. */
struct items sdb__expand_struct_star(struct parse *p, const struct expr *star,
                                     const struct select *core);
/* Whether `x` is a plain call of that name, which the program has not defined. */
bool sdb__calls_builtin(const struct resolver *r, const struct expr *x, const char *name,
                        unsigned count);
bool sdb__is_unnest_call(const struct resolver *r, const struct expr *x);
void sdb__resolve_unnest_call(struct resolver *r, struct expr *x, struct select *core);
bool sdb__select_has_unnest(const struct resolver *r, const struct select *core);
/* Resolves and rewrites an arm for which that is true. */
void sdb__resolve_unnested(struct resolver *r, struct select *core);

/* In the standard dialect, (a, b) is row(a, b) where one value is expected. `x` may be NULL. */
static inline void expr_row_to_struct(struct expr *x)
{
    if (!x || x->kind != EXPR_ROW || !x->is_standard) return;
    x->kind = EXPR_CALL;
    x->name = "row";
}

/* Both halves of a BETWEEN share an operand. A walk that visits it twice can be exponential. */
static inline bool expr_is_written_between(const struct expr *x)
{
    return x->op == OP_AND && x->right && x->left->left && x->left->left == x->right->left;
}

static inline bool resolver_defines(const struct resolver *r, const struct expr *call)
{
    bool exists;

    return sdb__function_own(r->schema->functions, call->name, call->list.count, false, &exists);
}
/* Whether a resolved SELECT list unnests a list, so that one row becomes several. */
bool sdb__select_multiplies_rows(const struct select *core);

#endif
