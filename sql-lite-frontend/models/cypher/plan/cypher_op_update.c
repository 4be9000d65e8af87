/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_op_update.c: the operator for CREATE, MERGE, SET, REMOVE, DELETE and FOREACH.
 *
 * A clause must see all changes of the clauses before it, and none of those after it. So the
 * operator does all of its work when it is opened: it buffers its input, applies the clause to each
 * row, and buffers its output. Both buffers are SQL's row lists, which spill to the file. The input
 * is not buffered if nothing before the clause uses the graph. A large list that many rows share is
 * kept once, and the buffers hold references to it.
 */
#include <assert.h>

#include "engine/base/mutant.h"
#include "sql-lite-frontend/models/cypher/plan/cypher_write.h"
#include "sql-lite-frontend/models/cypher/value/cypher_records.h"
#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/parse/sql_text.h"

struct update_op {
    struct op op;
    struct op *child;
    struct cy_context *context;
    const struct cy_clause *clause;
    bool buffers_input;
    struct binding *inputs;  /* the child's columns that are needed */
    struct value *row;       /* their values in the current row */
    unsigned input_count;
    struct binding *outputs; /* into `row` and the creations' slots */
    struct rowlist input, output, matches;
    uint64_t output_count;
    CY_LIST_OF(struct cy_creation) creations;
    CY_LIST_OF(struct cy_update) updates;
    CY_LIST_OF(struct cy_expr) deletions;
    struct op *subplan;      /* the pattern of MERGE, or the body of FOREACH or CALL */
    struct cells *cells;
    /* For buffering a row of any of the three lists. */
    struct value *buffered;
    struct binding *buffered_columns;
    struct cy_repeats *repeats; /* by column, of each list in turn */
    unsigned max_width;
};

/* ---- buffers ------------------------------------------------------------------------------ */

static sdb_status buffer_row(struct update_op *u, struct rowlist *list,
                             const struct binding *columns, unsigned row)
{
    const unsigned first = (list == &u->input ? 0 : list == &u->output ? 1 : 2) * u->max_width;

    for (unsigned i = 0; i < list->rows.width; i++) {
        u->buffered[i] = columns[i].values[row & columns[i].mask];
        TRY(sdb__cy_share(u->context, &u->repeats[first + i], &u->buffered[i]));
    }
    return sdb__rowlist_add(list, u->context->run, u->buffered_columns, 0);
}

/* ---- one row ------------------------------------------------------------------------------ */

/* `list` may be NULL. */
static sdb_status drain(struct update_op *u, struct op *from, struct rowlist *list,
                        const struct binding *columns)
{
    sdb_status status;

    TRY(op_open(from));
    while ((status = op_drain(from)) == SDB_OK)
        for (unsigned row = 0; list && row < from->count; row++)
            TRY(buffer_row(u, list, columns, row));
    return status == SDB_END ? SDB_OK : status;
}

/* Applies the items of SET or REMOVE, or those of ON MATCH or ON CREATE, and outputs the row. */
static sdb_status finish_row(struct update_op *u, struct cy_eval *e, bool is_match)
{
    for (unsigned i = 0; i < u->updates.count; i++) {
        const struct cy_update *update = u->updates.at[i];

        if (!(is_match ? update->on_create : update->on_match)) TRY(sdb__cy_update(e, update));
    }
    u->output_count++;
    return u->op.width ? buffer_row(u, &u->output, u->outputs, 0) : SDB_OK;
}

/* SDB_END: MERGE found nothing, or the subquery returned nothing. */
static sdb_status update_matches(struct update_op *u, struct cy_eval *e)
{
    const struct value *match;
    bool has_match = false;
    sdb_status status;

    sdb__rowlist_done(&u->matches, e->context->run);
    TRY(drain(u, u->subplan, &u->matches, u->subplan->bindings));
    while ((status = sdb__rowlist_next(&u->matches, &match)) == SDB_OK) {
        for (unsigned i = 0; i < u->creations.count; i++)
            *u->creations.at[i]->slot = sdb__cy_unshare(u->context, match[i]);
        sdb__arena_reset(e->arena);
        TRY(cy_tick(e->context));
        TRY(finish_row(u, e, true));
        has_match = true;
    }
    return status == SDB_END && has_match ? SDB_OK : status;
}

/* A subquery that writes and returns rows. */
static sdb_status apply_call(struct update_op *u, struct cy_eval *e)
{
    sdb_status status;

    cells_set(u->cells, 0);
    status = update_matches(u, e);
    if (status != SDB_END) return status;
    for (unsigned i = 0; i < u->creations.count; i++) *u->creations.at[i]->slot = value_null();
    return u->clause->is_optional ? finish_row(u, e, true) : SDB_OK;
}

static sdb_status apply_clause(struct update_op *u)
{
    struct cy_eval e = {u->context, &u->op.eval.texts, 0, u->clause->at};
    const bool is_merge = u->clause->kind == C_MERGE;
    struct value v;

    sdb__arena_reset(e.arena);
    if (u->clause->kind == C_EACH && u->creations.count) return apply_call(u, &e);
    if (u->subplan) {
        sdb_status status;

        cells_set(u->cells, 0);
        status = is_merge ? update_matches(u, &e) : drain(u, u->subplan, NULL, NULL);
        if (status != (is_merge ? SDB_END : SDB_OK)) return status;
    }
    for (unsigned i = 0; i < u->creations.count; i++) {
        TRY(cy_tick(e.context));
        TRY(sdb__cy_create(&e, u->creations.at[i], is_merge));
    }
    for (unsigned i = 0; i < u->deletions.count; i++) {
        TRY(cy_eval(&e, u->deletions.at[i], &v));
        e.at = u->deletions.at[i]->at;
        TRY(sdb__cy_delete(&e, &v, u->clause->is_detach));
    }
    TRY(cy_tick(e.context));
    return finish_row(u, &e, false);
}

static sdb_status apply(struct update_op *u)
{
    sdb_status status;

    u->context->update_depth++;
    status = apply_clause(u);
    u->context->update_depth--;
    return status;
}

/* ---- the operator ------------------------------------------------------------------------- */

static sdb_status apply_buffered(struct update_op *u)
{
    const struct value *row;
    sdb_status status;

    TRY(drain(u, u->child, &u->input, u->inputs));
    while ((status = sdb__rowlist_next(&u->input, &row)) == SDB_OK) {
        for (unsigned i = 0; i < u->input_count; i++)
            u->row[i] = sdb__cy_unshare(u->context, row[i]);
        TRY(apply(u));
    }
    sdb__rowlist_done(&u->input, u->context->run);
    return status;
}

static sdb_status apply_streamed(struct update_op *u)
{
    TRY(op_open(u->child));
    for (;;) {
        TRY(op_drain(u->child));
        for (unsigned row = 0; row < u->child->count; row++) {
            for (unsigned i = 0; i < u->input_count; i++)
                u->row[i] = u->inputs[i].values[row & u->inputs[i].mask];
            TRY(apply(u));
        }
    }
}

static void update_close(struct op *op)
{
    struct update_op *u = (struct update_op *)op;

    sdb__rowlist_done(&u->input, op->eval.run);
    sdb__rowlist_done(&u->output, op->eval.run);
    sdb__rowlist_done(&u->matches, op->eval.run);
    u->output_count = 0;
}

static sdb_status update_open(struct op *op)
{
    struct update_op *u = (struct update_op *)op;
    struct cy_eval e = {u->context, &op->eval.texts, 0, u->clause->at};
    sdb_status status;

    update_close(op);
    status = u->buffers_input && !MUTANT(cypher_update_sees_itself) ? apply_buffered(u)
                                                                    : apply_streamed(u);
    if (status != SDB_END) return status;
    if (!u->context->update_depth) TRY(sdb__cy_locate(&e, sdb__cy_records_flush(&e)));
    /* In a subquery, trying again for each outer row would take quadratic time. */
    if (op->group || (!u->deletions.count && u->clause->kind != C_EACH)) return SDB_OK;
    return sdb__cy_delete_postponed(u->context, false);
}

static sdb_status update_next(struct op *op, unsigned want)
{
    struct update_op *u = (struct update_op *)op;
    const struct value *row = NULL;

    if (!u->output_count) return SDB_END;
    sdb__arena_reset(&op->eval.texts);
    for (op->count = 0; op->count < want && u->output_count; op->count++, u->output_count--) {
        if (op->width) TRY(sdb__rowlist_next(&u->output, &row));
        for (unsigned i = 0; i < op->width; i++) {
            struct value *v = &op->bindings[i].values[op->count];

            *v = row[i];
            if (u->output.rest.sorter) TRY(sdb__value_keep(&op->eval.texts, v));
            *v = sdb__cy_unshare(u->context, *v);
        }
    }
    return SDB_OK;
}

static void update_describe(const struct op *op, struct sql_text *to)
{
    static const char *const names[] = {[C_CREATE] = "CREATE", [C_MERGE] = "MERGE", [C_SET] = "SET",
                                        [C_DELETE] = "DELETE", [C_EACH] = "RUN FOR EACH ROW"};

    sdb__text_add(to, names[((const struct update_op *)op)->clause->kind]);
}

/* ---- planning ----------------------------------------------------------------------------- */

static void add_creation(struct cy_planner *p, struct update_op *u, struct cy_variable *variable,
                         const struct cy_element *element)
{
    struct cy_creation *c;

    if (!variable || (element && !element->is_new)) return;
    c = sdb__cy_new(p->c, 1, sizeof *c);
    *c = (struct cy_creation){variable, sdb__cy_new(p->c, 1, sizeof *c->slot), .element = element};
    CY_APPEND(p->c, u->creations, c);
}

/* Lists what the clause creates, with a relationship after both of its nodes. */
static void list_creations(struct cy_planner *p, struct update_op *u)
{
    for (unsigned i = 0; u->clause->kind == C_EACH && i < u->clause->items.count; i++)
        add_creation(p, u, u->clause->items.at[i]->variable, NULL);
    for (unsigned i = 0; i < u->clause->parts.count; i++) {
        const struct cy_part *part = u->clause->parts.at[i];
        struct cy_element *const *elements = part->elements.at;

        add_creation(p, u, elements[0]->variable, elements[0]);
        for (unsigned j = 1; j < part->elements.count; j += 2) {
            const bool is_backward = elements[j]->direction == SDB_GRAPH_IN;
            const struct cy_element *source = elements[is_backward ? j + 1 : j - 1];
            const struct cy_element *target = elements[is_backward ? j - 1 : j + 1];
            struct cy_creation *edge;

            add_creation(p, u, elements[j + 1]->variable, elements[j + 1]);
            add_creation(p, u, elements[j]->variable, elements[j]);
            edge = u->creations.at[u->creations.count - 1];
            edge->source = sdb__cy_reference(p->c, source->variable, source->at);
            edge->target = sdb__cy_reference(p->c, target->variable, target->at);
        }
        add_creation(p, u, part->variable, NULL);
        if (part->variable) u->creations.at[u->creations.count - 1]->value = part->path;
    }
}

/* The rows of the pattern have a column for each creation. */
static struct op *plan_merge(struct cy_planner *p, const struct update_op *u)
{
    struct group *group = sdb__group_begin(p->planner, "MATCH FOR MERGE", "");
    struct cy_stream s = sdb__cy_start(p, u->cells);
    struct cy_columns columns = {0};
    struct scope scope;

    sdb__cy_plan_match(p, &s, u->clause, false);
    scope = cy_scope_of(&s);
    for (unsigned i = 0; i < u->creations.count; i++) {
        const struct cy_expr *x = sdb__cy_reference(p->c, u->creations.at[i]->variable, 0);

        sdb__cy_add_column(p, &columns, sdb__cy_code(p, x, &scope, CY_CODE_VALUE), NULL);
    }
    sdb__cy_project(p, &s, &columns);
    sdb__group_end(p->planner, group);
    return s.op;
}

/* Within the clause, its new variables are slots. After it they are columns. */
static void bind_actions(struct cy_planner *p, struct update_op *u, const struct scope *scope)
{
    const struct cy_clause *clause = u->clause;

    for (unsigned i = 0; i < u->creations.count; i++)
        u->creations.at[i]->variable->slot = u->creations.at[i]->slot;
    for (unsigned i = 0; i < u->creations.count; i++) {
        struct cy_creation *c = u->creations.at[i];

        c->value = sdb__cy_bind(p, c->element ? c->element->properties : c->value, scope);
        c->source = sdb__cy_bind(p, c->source, scope);
        c->target = sdb__cy_bind(p, c->target, scope);
    }
    for (unsigned i = 0; i < clause->updates.count; i++) {
        struct cy_update *update = sdb__cy_new(p->c, 1, sizeof *update);

        *update = *clause->updates.at[i];
        update->target = sdb__cy_bind(p, update->target, scope);
        update->key = sdb__cy_bind(p, update->key, scope);
        update->value = sdb__cy_bind(p, update->value, scope);
        CY_APPEND(p->c, u->updates, update);
    }
    for (unsigned i = 0; clause->kind == C_DELETE && i < clause->items.count; i++)
        CY_APPEND(p->c, u->deletions, sdb__cy_bind(p, clause->items.at[i]->expr, scope));
    for (unsigned i = 0; i < u->creations.count; i++) u->creations.at[i]->variable->slot = NULL;
}

/* Returns the scope of the current row. */
static struct scope plan_inputs(struct cy_planner *p, struct update_op *u,
                                const struct cy_stream *s)
{
    struct binding *current = sdb__cy_new(p->c, s->op->width, sizeof *current);

    u->inputs = sdb__cy_new(p->c, s->op->width, sizeof *u->inputs);
    u->row = sdb__cy_new(p->c, s->op->width, sizeof *u->row);
    for (const struct binding *b = s->op->bindings; b < s->op->bindings + s->op->width; b++) {
        if (!cy_is_live(p, b, u->clause->first)) continue;
        current[u->input_count] = (struct binding){CY_SOURCE, b->column,
                                                   .values = &u->row[u->input_count]};
        u->inputs[u->input_count++] = *b;
    }
    return (struct scope){current, u->input_count, s->cells};
}

static unsigned plan_outputs(struct cy_planner *p, struct update_op *u, const struct scope *scope)
{
    unsigned width = 0;

    u->outputs = sdb__cy_new(p->c, scope->count + u->creations.count, sizeof *u->outputs);
    for (unsigned i = 0; i < scope->count + u->creations.count; i++) {
        const struct cy_creation *c = i < scope->count ? NULL : u->creations.at[i - scope->count];

        u->outputs[width] = c ? (struct binding){CY_SOURCE, c->variable->id, .values = c->slot}
                              : scope->bindings[i];
        width += cy_is_live(p, &u->outputs[width], u->clause->last + 1);
    }
    return width;
}

static void plan_buffers(struct cy_planner *p, struct update_op *u)
{
    u->max_width = u->input_count + u->creations.count;
    u->buffered = sdb__cy_new(p->c, u->max_width, sizeof *u->buffered);
    u->buffered_columns = sdb__cy_new(p->c, u->max_width, sizeof *u->buffered_columns);
    u->repeats = sdb__cy_new(p->c, 3 * (size_t)u->max_width, sizeof *u->repeats);
    for (unsigned i = 0; i < u->max_width; i++) u->buffered_columns[i].values = &u->buffered[i];
}

void sdb__cy_plan_update(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause)
{
    static const struct op_kind kind = {.name = "update", update_open, update_next, update_close,
                                        update_describe};
    struct update_op plan = {.child = s->op, .context = p->context, .clause = clause,
                             .buffers_input = p->uses_graph};
    const struct scope scope = plan_inputs(p, &plan, s);
    struct run *run = p->context->run;
    struct update_op *u;

    /* The limit omits the three operators that group the updates of one FOREACH item. */
    if (clause->is_foreach && clause->query->clauses.at[0]->kind != C_UNWIND) {
        assert(p->operator_count >= 3);
        p->operator_count -= 3;
    }
    p->uses_graph = true;
    plan.cells = sdb__cy_cells(p, &scope);
    list_creations(p, &plan);
    if (clause->kind == C_MERGE) plan.subplan = plan_merge(p, &plan);
    if (clause->kind == C_EACH)
        plan.subplan = sdb__cy_plan_query(p, clause->query, plan.cells, "SUBQUERY", false);
    bind_actions(p, &plan, &scope);
    plan_buffers(p, &plan);
    u = sdb__cy_add_op(p, sdb__op_new(p->planner, &kind, sizeof *u, plan_outputs(p, &plan, &scope),
                                      true));
    plan.op = u->op;
    *u = plan;
    for (unsigned i = 0; i < u->op.width; i++) {
        u->op.bindings[i].source = CY_SOURCE;
        u->op.bindings[i].column = u->outputs[i].column;
    }
    sdb__rowset_init(&u->input.rows, run, u->input_count);
    sdb__rowset_init(&u->output.rows, run, u->op.width);
    sdb__rowset_init(&u->matches.rows, run, u->creations.count);
    s->op = &u->op;
    s->has_writes = true;
}
