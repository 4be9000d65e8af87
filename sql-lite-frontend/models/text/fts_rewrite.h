/* SPDX-License-Identifier: Apache-2.0 */
/* fts_rewrite.h: what fts_rewrite.c and fts_row_query.c share. */
#ifndef SDB_SQL_MODELS_TEXT_FTS_REWRITE_H
#define SDB_SQL_MODELS_TEXT_FTS_REWRITE_H

#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/models/text/fts_query.h"

/* A full-text table, or one full-text index of a table, as one source of a SELECT reads it. */
struct fts_target {
    struct fts_target *next;
    struct parse *p;
    struct select *core;
    struct source *source;
    struct method_ref ref;
    int text_count, rank_column; /* as in struct fts_table; the query columns lie between them */
    bool has_rank, has_language;
    struct expr *language; /* the operand of `languageid = …`, or NULL */
    bool gets_list;        /* its scan is run for each value of `t IN (…)` (plan_among.c) */
    struct items required; /* MATCH terms that every returned row of the source satisfies */
    /* Set by sdb__fts_row_query. */
    struct expr *query;         /* NULL: no MATCH gives the rows a query */
    struct expr *rank;          /* rank(query); set by fts_rewrite.c */
    uint32_t first_at;          /* where its first MATCH is in the statement */
    const struct expr *unknown; /* a MATCH whose operand cannot be evaluated elsewhere, or NULL */
};

/* The method's number for a column of the source. Negative for any other expression. */
static inline int fts_target_column(const struct fts_target *t, const struct expr *x)
{
    if (x->kind != EXPR_COLUMN || x->source != t->source->number) return ROWID;
    return sdb__method_column_number(t->source, t->ref.index, (unsigned)x->column);
}

static inline bool fts_is_match_call(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->list.count >= 2 && x->name &&
           sdb__name_compare(x->name, "match") == 0;
}

/* The text or query column that a MATCH searches. Negative for any other expression. */
static inline int fts_matched_column(const struct fts_target *t, const struct expr *x)
{
    const int column = fts_is_match_call(x) ? fts_target_column(t, x->list.first->next->expr)
                                            : ROWID;

    return column < t->rank_column ? column : ROWID;
}

/* These build expressions. After a failure, which t->p holds, the result must not be used. */

static inline void fts_append(struct parse *p, struct items *list, struct expr *x)
{
    *list = sdb__parse_add(p, *list, x, (struct token){0});
}

/* Also copies subqueries. The copy of a null pointer is the SQL value NULL. */
struct expr *sdb__fts_copy(const struct fts_target *t, struct expr *x);
/* The source's rowid, which is the last argument of a method's function. */
struct expr *sdb__fts_rowid(const struct fts_target *t);
/* function(first, second), selected by `column`. */
struct expr *sdb__fts_call_expr(const struct fts_target *t, enum fts_function function, int column,
                                struct expr *first, struct expr *second);
/* coalesce(first, second). Either may be a null pointer; the result is then the other. */
struct expr *sdb__fts_either(struct parse *p, struct expr *first, struct expr *second);
/* Sets t->query to an expression for the value of the query column of the current row. */
void sdb__fts_row_query(struct fts_target *t);

#endif
