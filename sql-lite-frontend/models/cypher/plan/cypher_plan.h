/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_plan.h: lowers a checked query onto operators (exec/op.h).
 *
 * A variable is a column of the operator below, or a cell of an enclosing query, and is found as
 * SQL finds a column. The planner leaves by longjmp on an error, and does not change the tree, so
 * it may plan a subquery more than once.
 */
#ifndef SDB_SQL_MODELS_CYPHER_PLAN_CYPHER_PLAN_H
#define SDB_SQL_MODELS_CYPHER_PLAN_CYPHER_PLAN_H

#include "sql-lite-frontend/models/cypher/eval/cypher_eval.h"

enum { CY_SOURCE = 1 /* of the columns that are variables */, CY_OPERATORS_MAX = 2000 };

struct cy_planner {
    struct cy_compiler *c;
    struct planner *planner;
    struct cy_context *context;
    const struct graph_index *indexes;
    size_t index_count;
    unsigned operator_count;
    unsigned random_count; /* of the bound expressions whose results can vary */
    bool describes;    /* for EXPLAIN */
    bool uses_graph;   /* some operator so far reads or writes the graph */
};

/* The rows of a query up to some clause. */
struct cy_stream {
    struct op *op;
    struct cells *cells; /* of the enclosing query, or NULL */
    bool has_writes;
};

static inline struct scope cy_scope_of(const struct cy_stream *s)
{
    return (struct scope){s->op->bindings, s->op->width, s->cells};
}

/* Is the column a variable that clause `number` or a later one uses? */
static inline bool cy_is_live(const struct cy_planner *p, const struct binding *b, unsigned number)
{
    return b->source == CY_SOURCE && p->c->variables.at[b->column]->last_use >= number;
}

/* ---- expressions (cypher_code.c) ---------------------------------------------------------- */

/* Returns a copy that reads the columns of `scope`, with its subqueries planned. NULL stays. */
struct cy_expr *sdb__cy_bind(struct cy_planner *p, const struct cy_expr *x,
                             const struct scope *scope);
struct cy_expr *sdb__cy_bind_variable(struct cy_planner *p, struct cy_variable *variable,
                                      const struct scope *scope, uint32_t at);

/* What a code node computes from its expression. */
enum cy_code_kind {
    CY_CODE_VALUE,
    CY_CODE_KEY,   /* a value that SQL groups as Cypher does the expression */
    CY_CODE_ORDER, /* one that it also sorts so */
    CY_CODE_SHARE, CY_CODE_UNSHARE, /* a variable, before and after an operator that buffers it */
    CY_CODE_JSON, CY_CODE_DISPLAY, CY_CODE_LITERAL /* a result column, by sdb_cypher_notation */
};

/* Converts *v for a result column of that kind. */
SDB_MUST_USE sdb_status sdb__cy_to_result(struct cy_eval *e, enum cy_code_kind kind,
                                          struct value *v);

/* Wraps an expression for the SQL operators. It can also be used as a filter. */
struct code *sdb__cy_code(struct cy_planner *p, const struct cy_expr *x, const struct scope *scope,
                          enum cy_code_kind kind);
/* SKIP or LIMIT. A count of 0 opens `writer`, if given, which the limit operator would not do. */
struct code *sdb__cy_count_code(struct cy_planner *p, const struct cy_expr *x, struct op *writer);

/* ---- building blocks (cypher_plan.c) ------------------------------------------------------ */

/* Takes the result of an operator's constructor, which may be NULL, and enforces the limits. */
void *sdb__cy_add_op(struct cy_planner *p, void *op) __attribute__((returns_nonnull));
/* A line for EXPLAIN, or NULL if none is needed. */
const char *sdb__cy_describe(struct cy_planner *p, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The columns of a projection. A column without a variable has no name. */
struct cy_columns {
    CY_LIST_OF(struct code) codes;
    CY_LIST_OF(struct cy_variable) variables;
};

void sdb__cy_add_column(struct cy_planner *p, struct cy_columns *columns, struct code *code,
                        struct cy_variable *variable);
/* Adds the stream's columns that clause `number` or a later one uses. */
void sdb__cy_add_live(struct cy_planner *p, struct cy_columns *columns, const struct cy_stream *s,
                      unsigned number);
void sdb__cy_project(struct cy_planner *p, struct cy_stream *s, const struct cy_columns *columns);
void sdb__cy_filter(struct cy_planner *p, struct cy_stream *s, struct cy_expr *const *conditions,
                    unsigned count);
/* Leaves the first row for each combination of the first `count` columns. */
void sdb__cy_distinct(struct cy_planner *p, struct cy_stream *s, unsigned count);
/* A stream of one row without columns. */
struct cy_stream sdb__cy_start(struct cy_planner *p, struct cells *cells);
/* Returns cells through which a subquery reads `scope`. */
struct cells *sdb__cy_cells(struct cy_planner *p, const struct scope *scope);

/*
 * Returns the operator whose columns are those of RETURN. `title` heads a subquery in EXPLAIN.
 * `is_set`: the reader does not care how often a row occurs.
 */
struct op *sdb__cy_plan_query(struct cy_planner *p, const struct cy_query *query,
                              struct cells *cells, const char *title, bool is_set);
/* The operator for a statement's rows, in a notation. NULL: p->c->parse has the error. */
struct op *sdb__cy_plan(struct cy_planner *p, const struct cy_query *query,
                        sdb_cypher_notation notation);

/* ---- clauses ------------------------------------------------------------------------------ */

/* The patterns and conditions of MATCH or MERGE (cypher_plan_match.c). */
void sdb__cy_plan_match(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause,
                        bool is_set);
/* WITH and RETURN (cypher_plan_projection.c). */
void sdb__cy_plan_projection(struct cy_planner *p, struct cy_stream *s,
                             const struct cy_clause *clause);
/* Follows an operator whose input has CY_CODE_SHARE. */
void sdb__cy_resolve_shared(struct cy_planner *p, struct cy_stream *s);
/* Does the result of WITH or RETURN stay the same if input rows are repeated? */
bool sdb__cy_ignores_duplicates(const struct cy_clause *clause);
/* The clauses that write (cypher_op_update.c). */
void sdb__cy_plan_update(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause);

#endif
