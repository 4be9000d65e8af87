/* SPDX-License-Identifier: Apache-2.0 */
/* exprs.h: properties of syntax tree expressions, and copying and walking them. */
#ifndef SDB_SQL_EXPR_EXPRS_H
#define SDB_SQL_EXPR_EXPRS_H

#include "sql-lite-frontend/parse/parse.h"

struct table;

/* The column that a call of resolve/failed_values.c stands for. Any other expression is itself. */
static inline const struct expr *expr_unchecked(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->was_column ? x->list.first->expr : x;
}

enum affinity sdb__expr_affinity(const struct expr *x);
/* The type that a column of a select was declared with; NULL: it is none. */
const struct fact *sdb__expr_fact(const struct expr *x, const struct select *core);
/* Its collation; *out_written: somebody wrote COLLATE. */
enum ordered_text sdb__expr_collation(const struct expr *x, bool *out_written);
/* Has it one at all? What is computed has none. */
bool sdb__expr_has_collation(const struct expr *x);
/* How x and y are compared. */
enum affinity sdb__compare_affinity(const struct expr *x, const struct expr *y);
enum ordered_text sdb__compare_collation(const struct expr *x, const struct expr *y);

/* The collation of a stored TIMESTAMP. Those for plain text do not tell its values apart. */
static inline enum ordered_text time_collation(unsigned declared)
{
    return declared <= ORDERED_RTRIM ? ORDERED_TIMESTAMP : (enum ordered_text)declared;
}

bool sdb__expr_has_select(const struct expr *x); /* NULL has none */
/* Is it the same each time for the same rows, unlike random()? `deep`: the selects in it, too. */
bool sdb__expr_is_steady(const struct expr *x, bool deep);
/* Whether it is steady and reads no row, as in INTERVAL (2 * ?) DAY. */
bool sdb__expr_is_fixed(const struct expr *x);
/* Do they mean the same? Selects and calls like random() do only if they have one `identity`. */
bool sdb__expr_same(const struct expr *x, const struct expr *y);
/* Whether it is such a select or call. */
bool sdb__expr_needs_identity(const struct expr *x);
/* Whether it only checks its argument. It is the same as that, but must not be replaced by it. */
bool sdb__expr_is_check(const struct expr *x);
/* A copy without what was resolved in it; of a tree without selects. */
struct expr *sdb__expr_copy(struct parse *p, const struct expr *x);
struct items sdb__items_copy(struct parse *p, const struct items *items);
/* A number, text, blob or NULL as it is written, with a sign or without; then its value. */
bool sdb__expr_is_literal(const struct expr *x);
struct value sdb__expr_literal(const struct expr *x);
/* The value of such a one within any signs and CASTs. False: it is something else. */
bool sdb__expr_fold(struct parse *p, const struct expr *x, struct value *out);
/* A literal, or a parameter. */
bool sdb__expr_is_constant(const struct expr *x);
bool sdb__items_are_constant(const struct items *items);
/* Does it read a table, wherever in it? It has been resolved. */
bool sdb__select_reads(const struct select *select, const struct table *table);
/* Whether it calls last_insert_rowid() anywhere. `select` may be NULL. */
bool sdb__select_reads_last_rowid(struct select *select);
/* A select that has been resolved, whole: planning changes what it plans. */
struct select *sdb__select_copy(struct parse *p, const struct select *select);

/* Calls fn for an expression and all below it, but for selects in it, until it answers false. */
typedef bool (*expr_fn)(void *context, struct expr *x);
bool sdb__expr_walk(struct expr *x, expr_fn fn, void *context);
/* The same with all that is in selects in it, too. */
bool sdb__expr_walk_deep(struct expr *x, expr_fn fn, void *context);
/* The same without the frame offsets of its own select, which are computed before any row. */
bool sdb__expr_walk_per_row(struct expr *x, expr_fn fn, void *context);
/* The same for a select and its sources, without what names of WITH stand for. fn may be NULL. */
typedef bool (*source_fn)(void *context, struct source *source);
bool sdb__select_walk(struct select *select, source_fn source, expr_fn fn, void *context);
/* Visits the sources of a select, of its subqueries, and of each CTE that those read. */
void sdb__select_each_source(struct select *select, source_fn source, void *context);

/* a < b, seen from b */
static inline enum expr_op turned(enum expr_op op)
{
    switch (op) {
    case OP_LT: return OP_GT;
    case OP_LE: return OP_GE;
    case OP_GT: return OP_LT;
    case OP_GE: return OP_LE;
    default: return op;
    }
}

static inline bool is_op(const struct expr *x, enum expr_op op)
{
    return x->kind == EXPR_BINARY && x->op == op;
}

/* x AND y; either may be NULL. */
static inline struct expr *conjunction(struct parse *p, struct expr *x, struct expr *y)
{
    return x && y ? sdb__parse_binary(p, OP_AND, x, y) : x ? x : y;
}

static inline bool items_sort_alike(const struct item *a, const struct item *b)
{
    return a->descending == b->descending && a->nulls_first == b->nulls_first &&
           a->nulls_last == b->nulls_last;
}

/*
 * Whether `x` reads a term of GROUP BY, which a grouping set may make NULL. If the term names a
 * constant result by its alias or position, another constant only happens to equal it.
 */
static inline bool expr_reads_term(const struct expr *x, const struct expr *term)
{
    return sdb__expr_same(term, x) && ((x->kind != EXPR_VALUE && x->kind != EXPR_PARAM) ||
                                       !term->identity || term->identity == x->identity);
}

static inline bool items_have(const struct items *list, const struct expr *x)
{
    for (const struct item *i = list->first; i; i = i->next)
        if (sdb__expr_same(i->expr, x)) return true;
    return false;
}

#endif
