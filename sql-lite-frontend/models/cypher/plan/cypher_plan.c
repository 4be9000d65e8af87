/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_plan.c: plans the clauses of a query in order.
 *
 * OPTIONAL MATCH is SQL's left join and CALL its inner join, each with a correlated right side.
 * UNION is SQL's UNION ALL, followed by DISTINCT on Cypher's keys.
 */
#include "engine/base/c_locale.h"
#include "sql-lite-frontend/models/cypher/plan/cypher_generator.h"
#include "sql-lite-frontend/ops/operators.h"

#define PLAN_BYTES_ALWAYS_ALLOWED (UINT64_C(64) << 20)

enum { STACK_PER_OPERATOR = 320 }; /* each one calls its input */

void *sdb__cy_add_op(struct cy_planner *p, void *op)
{
    const uint64_t bytes = p->c->parse->arena->used_bytes;

    (void)sdb__cy_need(p->c, op);
    if (++p->operator_count > CY_OPERATORS_MAX)
        sdb__cy_stop(p->c, 0, CY_E_LIMIT, "the plan needs more than %d operators; split the "
                     "statement, or pass its data as a list to UNWIND", CY_OPERATORS_MAX);
    sdb__cy_need_stack(p->c, 0, p->operator_count * (uint32_t)STACK_PER_OPERATOR);
    if (bytes > PLAN_BYTES_ALWAYS_ALLOWED && bytes > p->context->run->memory_most)
        sdb__cy_stop(p->c, 0, CY_E_LIMIT, "the plan needs more memory than memory_bytes allows");
    return op;
}

const char *sdb__cy_describe(struct cy_planner *p, const char *format, ...)
{
    enum { LINE_BYTES = 400 };
    va_list arguments;
    char *line;

    if (!p->describes) return NULL;
    line = sdb__cy_new(p->c, LINE_BYTES, 1);
    va_start(arguments, format);
    (void)c_vsnprintf(line, LINE_BYTES, format, arguments);
    va_end(arguments);
    return line;
}

/* ---- building blocks ---------------------------------------------------------------------- */

void sdb__cy_add_column(struct cy_planner *p, struct cy_columns *columns, struct code *code,
                        struct cy_variable *variable)
{
    CY_APPEND(p->c, columns->codes, code);
    CY_APPEND(p->c, columns->variables, variable);
}

static struct code *column_code(struct cy_planner *p, const struct binding *column)
{
    struct code *code = sdb__cy_new(p->c, 1, sizeof *code);

    code->out = column->values;
    code->mask = column->mask;
    return code;
}

void sdb__cy_add_live(struct cy_planner *p, struct cy_columns *columns, const struct cy_stream *s,
                      unsigned number)
{
    for (const struct binding *b = s->op->bindings; b < s->op->bindings + s->op->width; b++)
        if (cy_is_live(p, b, number))
            sdb__cy_add_column(p, columns, column_code(p, b), p->c->variables.at[b->column]);
}

void sdb__cy_project(struct cy_planner *p, struct cy_stream *s, const struct cy_columns *columns)
{
    s->op = sdb__cy_add_op(p, sdb__op_project(p->planner, s->op, columns->codes.at,
                                              columns->codes.count));
    for (unsigned i = 0; i < columns->variables.count; i++) {
        if (!columns->variables.at[i]) continue;
        s->op->bindings[i].source = CY_SOURCE;
        s->op->bindings[i].column = columns->variables.at[i]->id;
    }
}

void sdb__cy_filter(struct cy_planner *p, struct cy_stream *s, struct cy_expr *const *conditions,
                    unsigned count)
{
    const struct scope scope = cy_scope_of(s);
    struct code **codes;

    if (!count) return;
    codes = sdb__cy_new(p->c, count, sizeof(void *));
    for (unsigned i = 0; i < count; i++)
        codes[i] = sdb__cy_code(p, conditions[i], &scope, CY_CODE_VALUE);
    s->op = sdb__cy_add_op(p, sdb__op_filter(p->planner, s->op, codes, count, NULL, 0));
}

void sdb__cy_distinct(struct cy_planner *p, struct cy_stream *s, unsigned count)
{
    s->op = sdb__cy_add_op(p, sdb__op_distinct(p->planner, s->op, count,
                                               sdb__cy_new(p->c, count, 1), false));
}

struct cy_stream sdb__cy_start(struct cy_planner *p, struct cells *cells)
{
    return (struct cy_stream){sdb__cy_add_op(p, sdb__op_one(p->planner)), cells, false};
}

struct cells *sdb__cy_cells(struct cy_planner *p, const struct scope *scope)
{
    struct cells *cells = sdb__cy_new(p->c, 1, sizeof *cells);

    cells->outside = memcpy(sdb__cy_new(p->c, 1, sizeof *scope), scope, sizeof *scope);
    return cells;
}

static struct code *variable_code(struct cy_planner *p, const struct cy_stream *s,
                                  struct cy_variable *variable, enum cy_code_kind kind)
{
    const struct scope scope = cy_scope_of(s);

    return sdb__cy_code(p, sdb__cy_reference(p->c, variable, 0), &scope, kind);
}

/* Adds a code for each column of the stream, whose types are those of `query`'s results. */
static void add_converted(struct cy_planner *p, struct cy_columns *columns,
                          const struct cy_stream *s, const struct cy_query *query,
                          enum cy_code_kind kind)
{
    const struct cy_clause *result = cy_returned(query);

    for (unsigned i = 0; i < s->op->width; i++) {
        const struct cy_item *item = result->items.at[i];
        struct cy_variable *v = sdb__cy_variable(p->c, NULL,
                                                 query->next ? T_ANY : item->variable->types);
        const struct cy_expr *x = sdb__cy_reference(p->c, v, item->expr->at);
        struct binding column = s->op->bindings[i];
        const struct scope scope = {&column, 1, NULL};

        column.source = CY_SOURCE;
        column.column = v->id;
        sdb__cy_add_column(p, columns, sdb__cy_code(p, x, &scope, kind), NULL);
    }
}

/* ---- joins -------------------------------------------------------------------------------- */

static struct op *begin_join(struct cy_planner *p, const struct cy_stream *left,
                             enum join_kind kind, unsigned width, struct cells **out_cells)
{
    struct op *join = sdb__op_join(p->planner, left->op, left->cells, kind, width, out_cells);

    return sdb__cy_add_op(p, join);
}

static void plan_optional(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause,
                          bool is_set)
{
    struct cy_columns columns = {0};
    struct cy_stream right;
    struct group *group;
    struct cells *cells;
    struct op *join;

    for (unsigned i = 0; i < clause->parts.count; i++) {
        const struct cy_part *part = clause->parts.at[i];

        for (unsigned j = 0; j < part->elements.count + part->derived.count; j++) {
            struct cy_variable *v =
                j >= part->elements.count ? part->derived.at[j - part->elements.count]->variable
                : part->elements.at[j]->is_new ? part->elements.at[j]->variable : NULL;

            if (v && v->last_use > clause->last) sdb__cy_add_column(p, &columns, NULL, v);
        }
    }
    join = begin_join(p, s, JOIN_LEFT, columns.codes.count, &cells);
    group = sdb__group_begin(p->planner, "OPTIONAL", "");
    right = sdb__cy_start(p, cells);
    sdb__cy_plan_match(p, &right, clause, is_set);
    for (unsigned i = 0; i < columns.codes.count; i++)
        columns.codes.at[i] = variable_code(p, &right, columns.variables.at[i], CY_CODE_VALUE);
    sdb__cy_project(p, &right, &columns);
    sdb__group_end(p->planner, group);
    sdb__join_right(join, right.op);
    s->op = join;
}

static void plan_call(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause)
{
    const unsigned first = s->op->width;
    struct cells *cells;
    struct op *join = begin_join(p, s, clause->is_optional ? JOIN_LEFT : JOIN_INNER,
                                 clause->items.count, &cells);
    struct cy_stream right = {sdb__cy_plan_query(p, clause->query, cells, "CALL", false), cells,
                              false};
    struct cy_columns columns = {0};

    add_converted(p, &columns, &right, clause->query, CY_CODE_SHARE);
    sdb__cy_project(p, &right, &columns);
    sdb__join_right(join, right.op);
    for (unsigned i = 0; i < clause->items.count; i++) {
        join->bindings[first + i].source = CY_SOURCE;
        join->bindings[first + i].column = clause->items.at[i]->variable->id;
    }
    s->op = join;
    sdb__cy_resolve_shared(p, s);
}

/* ---- queries ------------------------------------------------------------------------------ */

/* May the clauses before number `next` produce a row fewer times than they should, but once? */
static bool feeds_set(const struct cy_query *branch, unsigned next, bool is_set)
{
    for (; next < branch->clauses.count; next++) {
        const struct cy_clause *clause = branch->clauses.at[next];

        if (clause->kind == C_WITH || clause->kind == C_RETURN)
            return sdb__cy_ignores_duplicates(clause);
        if (clause->kind != C_MATCH || (clause->where && clause->where->is_random)) return false;
    }
    return is_set;
}

static struct op *plan_branch(struct cy_planner *p, const struct cy_query *branch,
                              struct cells *cells, bool is_set)
{
    const struct cy_clause *result = cy_returned(branch);
    struct cy_stream s = sdb__cy_start(p, cells);
    struct cy_columns columns = {0};

    for (unsigned i = 0; i < branch->clauses.count; i++) {
        const struct cy_clause *clause = branch->clauses.at[i];

        if (clause->kind == C_MATCH)
            (clause->is_optional ? plan_optional : sdb__cy_plan_match)(
                p, &s, clause, feeds_set(branch, i + 1, is_set));
        else if (clause->kind == C_LOAD)
            sdb__cy_plan_csv(p, &s, clause);
        else if (clause->kind == C_UNWIND || clause->kind == C_PROCEDURE)
            sdb__cy_plan_unwind(p, &s, clause);
        else if (clause->kind == C_CALL)
            plan_call(p, &s, clause);
        else if (clause->kind < C_CREATE)
            sdb__cy_plan_projection(p, &s, clause);
        else
            sdb__cy_plan_update(p, &s, clause);
    }
    for (unsigned i = 0; result && i < result->items.count; i++)
        sdb__cy_add_column(p, &columns,
                           variable_code(p, &s, result->items.at[i]->variable, CY_CODE_VALUE),
                           NULL);
    sdb__cy_project(p, &s, &columns);
    return s.op;
}

static void remove_duplicates(struct cy_planner *p, struct cy_stream *s,
                              const struct cy_query *query)
{
    const unsigned width = s->op->width;
    struct cy_columns keyed = {0}, plain = {0};

    add_converted(p, &keyed, s, query, CY_CODE_KEY);
    add_converted(p, &keyed, s, query, CY_CODE_VALUE);
    sdb__cy_project(p, s, &keyed);
    sdb__cy_distinct(p, s, width);
    for (unsigned i = 0; i < width; i++)
        sdb__cy_add_column(p, &plain, column_code(p, &s->op->bindings[width + i]), NULL);
    sdb__cy_project(p, s, &plain);
}

struct op *sdb__cy_plan_query(struct cy_planner *p, const struct cy_query *query,
                              struct cells *cells, const char *title, bool is_set)
{
    struct group *outer = title ? sdb__group_begin(p->planner, title, "") : NULL;
    struct cy_stream s = {plan_branch(p, query, cells, is_set), cells, false};

    for (const struct cy_query *branch = query->next; branch; branch = branch->next) {
        struct group *group = sdb__group_begin(p->planner, "UNION",
                                               query->is_union_all ? " ALL" : "");
        struct op *right = plan_branch(p, branch, cells, is_set);

        sdb__group_end(p->planner, group);
        s.op = sdb__cy_add_op(p, sdb__op_union_all(p->planner, s.op, right));
    }
    if (query->next && !query->is_union_all && s.op->width) remove_duplicates(p, &s, query);
    sdb__group_end(p->planner, outer);
    return s.op;
}

static struct op *plan_results(struct cy_planner *p, const struct cy_query *query,
                               sdb_cypher_notation notation)
{
    struct cy_stream s = {sdb__cy_plan_query(p, query, NULL, NULL, false), NULL, false};
    struct cy_columns columns = {0};

    add_converted(p, &columns, &s, query, (enum cy_code_kind)(CY_CODE_JSON + notation));
    sdb__cy_project(p, &s, &columns);
    return s.op;
}

struct op *sdb__cy_plan(struct cy_planner *p, const struct cy_query *query,
                        sdb_cypher_notation notation)
{
    if (setjmp(p->c->escape)) return NULL;
    return plan_results(p, query, notation);
}
