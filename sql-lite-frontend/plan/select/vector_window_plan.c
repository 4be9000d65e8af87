/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_window_plan.c: plans the window functions of a SELECT.
 *
 * One projection computes the columns that the results read, and all keys and arguments. A chain of
 * sorts follows, with the last window first, as in SQLite: rows that tie keep the order
 * of the sort before, and the result has the order of the first window.
 */
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/batch/window/vector_window.h"
#include "sql-lite-frontend/plan/select/filtered_args.h"
#include "sql-lite-frontend/plan/select/vector_planner.h"
#include "sql-lite-frontend/plan/select/window.h"

struct window_planning {
    struct planner *planner;
    struct cells *cells;
    const struct gathering *calls;
    const struct op *input;
    struct expr **exprs; /* the projection */
    unsigned count, passed; /* the first `passed` are read above the windows */
    unsigned *windows;   /* by call: the number of its window */
    unsigned window_count;
};

static bool is_builtin(const struct function *function, const char *name)
{
    bool exists;

    return function == sdb__function_find(NULL, name, 1, &exists);
}

static enum window_kernel kernel_of(const struct window_call *call)
{
    const struct function *f = call->function;

    if (f->window == WINDOW_LAG || f->window == WINDOW_LEAD) return KERNEL_SHIFT;
    if (f->window) return f->window <= WINDOW_NTILE ? KERNEL_RANKING : KERNEL_NTH;
    if (call->exclude || collation_is_own(call->collation)) return KERNEL_AGGREGATE;
    if (is_builtin(f, "count")) return KERNEL_COUNT;
    if (f->extreme && is_builtin(f, f->name)) return KERNEL_EXTREME;
    return is_builtin(f, "sum") || is_builtin(f, "avg") || is_builtin(f, "total") ||
                   is_builtin(f, "decimal_sum")
               ? KERNEL_SUM : KERNEL_AGGREGATE;
}

/* ---- the projection ----------------------------------------------------------------------- */

static unsigned project_once(struct window_planning *p, struct expr *x)
{
    for (unsigned i = 0; i < p->count; i++)
        if (sdb__expr_same(without_collate(p->exprs[i]), without_collate(x))) return i;
    p->exprs[p->count] = x;
    return p->count++;
}

static bool pass_column(void *context, struct expr *x)
{
    struct window_planning *p = context;

    for (unsigned i = 0; x->kind == EXPR_COLUMN && i < p->input->width; i++) {
        const struct binding *b = &p->input->bindings[i];
        unsigned known = 0;

        if (b->source != x->source || b->column != x->column) continue;
        while (known < p->count &&
               (p->exprs[known]->source != x->source || p->exprs[known]->column != x->column))
            known++;
        if (known == p->count) p->exprs[p->count++] = x;
    }
    return true;
}

/* Finds the columns that are read outside the calls, which are hidden meanwhile. */
static bool find_passed_columns(struct window_planning *p)
{
    const struct gathering *g = p->calls;
    struct expr *saved = sdb__plan_alloc(g->planner, g->count, sizeof *saved);

    if (!saved) return false;
    for (unsigned i = 0; i < g->count; i++) {
        saved[i] = *g->found[i];
        *g->found[i] = (struct expr){.kind = EXPR_VALUE};
    }
    for (const struct item *i = g->core->result.first; i; i = i->next)
        (void)sdb__expr_walk_deep(i->expr, pass_column, p);
    for (const struct item *i = g->core->order.first; i && !g->core->before; i = i->next)
        (void)sdb__expr_walk_deep(i->expr, pass_column, p);
    for (unsigned i = 0; i < g->count; i++) *g->found[i] = saved[i];
    p->passed = p->count;
    return true;
}

static void plan_keys(struct window_planning *p, const struct items *list, struct order *out)
{
    bool is_written;

    for (const struct item *i = list->first; i; i = i->next)
        *out++ = (struct order){project_once(p, i->expr),
                                (uint8_t)sdb__expr_collation(i->expr, &is_written), i->descending,
                                i->nulls_last, i->nulls_first};
}

static bool is_not_of_input(void *context, struct expr *x)
{
    const struct op *input = ((const struct window_planning *)context)->input;

    for (unsigned i = 0; x->kind == EXPR_COLUMN && i < input->width; i++)
        if (input->bindings[i].source == x->source) return false;
    return true;
}

/* An offset that reads the row counts as NULL, which is an error if there is a row. */
static bool plan_frame(struct window_planning *p, const struct window *w, struct window_call *call)
{
    const struct scope scope = {NULL, 0, p->cells};
    struct parse *parse = p->planner->p;

    for (unsigned i = 0; i < 2; i++) {
        struct expr *offset = i ? w->to.offset : w->from.offset;

        if (!offset) continue;
        if (!sdb__expr_walk(offset, is_not_of_input, p))
            offset = sdb__parse_alloc(parse, sizeof *offset);
        if (parse->status != SDB_OK ||
            sdb__compile(p->planner, offset, &scope, &call->offset_codes[i]) != SDB_OK)
            return false;
        if (w->unit == FRAME_RANGE && w->order.count != 1)
            sdb__parse_fail(parse, SDB_INVALID, w->at, "RANGE with offset PRECEDING/FOLLOWING "
                            "requires one ORDER BY expression");
    }
    return parse->status == SDB_OK;
}

static bool plan_call(struct window_planning *p, const struct expr *x, struct window_call *call)
{
    const struct window *w = x->window;
    bool is_written;

    *call = (struct window_call){
        .function = x->function, .unit = w->unit, .offset_unit = w->unit, .exclude = w->exclude,
        .args = sdb__plan_alloc(p->planner, x->list.count, sizeof *call->args),
        .filter = x->filter ? (int)project_once(p, x->filter) : -1,
        .bounds = {w->from.kind, w->to.kind}};
    if (!call->args || !plan_frame(p, w, call)) return false;
    if (x->list.first)
        call->collation = (uint8_t)sdb__expr_collation(aggregate_compared_arg(x), &is_written);
    call->kernel = (uint8_t)kernel_of(call);
    for (const struct item *i = sdb__guarded_args(p->planner->p, x).first; i; i = i->next) {
        const bool is_literal = i->expr->kind == EXPR_VALUE &&
                                (call->arg_count || call->kernel == KERNEL_RANKING);

        call->args[call->arg_count++] =
            is_literal ? (struct window_arg){-1, i->expr->value}
                       : (struct window_arg){.column = (int)project_once(p, i->expr)};
    }
    if (call->kernel > KERNEL_SHIFT) return true;
    /* These ignore their frame, and only two of them need the peers. */
    call->exclude = 0;
    call->bounds[0] = call->bounds[1] = BOUND_CURRENT;
    call->unit = x->function->window == WINDOW_PERCENT_RANK ||
                         x->function->window == WINDOW_CUME_DIST
                     ? FRAME_RANGE : FRAME_ROWS;
    return true;
}

/* ---- the chain of sorts ------------------------------------------------------------------- */

struct window_step {
    struct window_plan plan;
    unsigned *calls; /* their numbers in the gathering */
};

static void number_windows(struct window_planning *p)
{
    struct expr *const *found = p->calls->found;

    for (unsigned i = 0; i < p->calls->count; i++) {
        unsigned same = 0;

        while (same < i && !sdb__windows_are_same(found[same]->window, found[i]->window)) same++;
        p->windows[i] = same < i ? p->windows[same] : p->window_count++;
    }
}

static bool begin_step(struct window_planning *p, const struct window *w, struct window_step *step)
{
    struct planner *planner = p->planner;
    struct window_plan *plan = &step->plan;

    plan->partition_count = w->partition.count;
    plan->order_count = w->order.count;
    plan->orders =
        sdb__plan_alloc(planner, w->partition.count + w->order.count, sizeof *plan->orders);
    plan->calls = sdb__plan_alloc(planner, p->calls->count, sizeof *plan->calls);
    step->calls = sdb__plan_alloc(planner, p->calls->count, sizeof *step->calls);
    if (!plan->orders || !plan->calls || !step->calls) return false;
    plan_keys(p, &w->partition, plan->orders);
    plan_keys(p, &w->order, plan->orders + w->partition.count);
    return true;
}

/* Neighbouring windows with the same keys share a step. Returns the number of steps, or 0. */
static unsigned plan_window_steps(struct window_planning *p, struct window_step *steps)
{
    const struct window *last = NULL;
    unsigned count = 0;

    for (unsigned window = 0; window < p->window_count; window++)
        for (unsigned i = 0; i < p->calls->count; i++) {
            const struct expr *x = p->calls->found[i];
            struct window_step *step;

            if (p->windows[i] != window) continue;
            if ((!last || !sdb__windows_sort_alike(last, x->window)) &&
                !begin_step(p, x->window, &steps[count++]))
                return 0;
            last = x->window;
            step = &steps[count - 1];
            step->calls[step->plan.call_count] = i;
            if (!plan_call(p, x, &step->plan.calls[step->plan.call_count++])) return 0;
        }
    return count;
}

/* Each step passes on all columns, and adds those of its calls. */
static struct op *chain_steps(struct window_planning *p, struct op *op, struct window_step *steps,
                              unsigned count, int number, bool is_running)
{
    while (op && count--) {
        struct window_step *step = &steps[count];

        op = is_running ? sdb__op_running(p->planner, op, &step->plan)
                        : sdb__op_vector_window(p->planner, op, &step->plan);
        for (unsigned i = 0; op && i < step->plan.call_count; i++) {
            struct binding *column = &op->bindings[op->width - step->plan.call_count + i];

            column->source = number;
            column->column = (int)step->calls[i];
        }
    }
    return op;
}

/* Computes p->exprs: on vectors if `typed` is not NULL and can, and otherwise by ordinary code. */
static struct op *project_input(struct window_planning *p, struct op *input,
                                struct typed_query *typed)
{
    const struct scope scope = {input->bindings, input->width, p->cells};
    struct op *op = typed ? sdb__vector_project(typed, input, p->exprs, p->count, NULL) : NULL;
    struct code **codes;

    if (op) {
        typed->is_drained = true;
        return op;
    }
    codes = sdb__plan_alloc(p->planner, p->count, sizeof(struct code *));
    for (unsigned i = 0; codes && i < p->count; i++) {
        const struct expr *x = p->exprs[i];
        const struct code *filter =
            x->op == OP_GUARD ? codes[project_once(p, x->list.first->expr)] : NULL;

        if (sdb__compile_guarded(p->planner, x, filter, &scope, &codes[i]) != SDB_OK) return NULL;
    }
    return p->planner->p->status == SDB_OK ? sdb__op_project(p->planner, input, codes, p->count)
                                           : NULL;
}

struct op *sdb__plan_windows(const struct gathering *g, struct op *input, struct cells *cells,
                             struct typed_query *typed)
{
    struct planner *planner = g->planner;
    struct window_planning p = {.planner = planner, .cells = cells, .calls = g, .input = input};
    struct window_step *steps = sdb__plan_alloc(planner, g->count, sizeof *steps);
    const bool is_running = sdb__windows_need_no_sort(g);
    const int number = planner->next_source++;
    size_t most = input->width;
    unsigned step_count;
    struct op *op;

    if (!g->count) return input;
    if (typed && is_running)
        sdb__vector_explain_rows(planner, "WINDOW", "all calls can run in input order");
    for (struct expr **x = g->found; x < g->found + g->count; x++)
        most += (*x)->list.count + 1 + (*x)->window->partition.count + (*x)->window->order.count;
    p.exprs = sdb__plan_alloc(planner, most, sizeof(struct expr *));
    p.windows = sdb__plan_alloc(planner, g->count, sizeof *p.windows);
    if (!steps || !p.exprs || !p.windows || !find_passed_columns(&p)) return NULL;
    number_windows(&p);
    step_count = plan_window_steps(&p, steps);
    if (is_running || !is_stream_of(input, typed)) typed = NULL;
    for (unsigned i = 0; typed && i < g->count; i++)
        if (!sdb__guards_allow_vectors(g->found[i])) typed = NULL;
    op = step_count ? project_input(&p, input, typed) : NULL;
    if (!op) return NULL;
    for (unsigned i = 0; i < p.count; i++) {
        op->bindings[i].source = i < p.passed ? p.exprs[i]->source : number;
        op->bindings[i].column = i < p.passed ? p.exprs[i]->column : (int)(g->count + i);
    }
    for (unsigned i = 0; i < g->count; i++)
        *g->found[i] = (struct expr){.kind = EXPR_COLUMN, .source = number, .column = (int)i,
                                     .was_computed = true, .at = g->found[i]->at};
    return chain_steps(&p, op, steps, step_count, number, is_running);
}
