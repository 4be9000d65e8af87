/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_window_plan.c: plans the window functions of a typed query.
 *
 * One projection computes the columns that the results read, and all keys and arguments. A chain of
 * sorts follows, with the last window first, as in the row operator: rows that tie keep the order
 * of the sort before, and the result has the order of the first window.
 */
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/batch/vector_window.h"
#include "sql-lite-frontend/ops/window.h"

struct window_planning {
    struct typed_query *query;
    const struct gathering *calls;
    const struct op *input;
    struct expr **exprs; /* the projection */
    unsigned count, passed; /* the first `passed` are read above the windows */
    unsigned *windows;   /* by call: its window, numbered as the row operator does */
    unsigned window_count;
};

static bool is_builtin(const struct function *function, const char *name)
{
    bool exists;

    return function == sdb__function_find(NULL, name, 1, &exists);
}

static enum window_kernel kernel_of(const struct function *f)
{
    if (f->window == WINDOW_LAG || f->window == WINDOW_LEAD) return KERNEL_SHIFT;
    if (f->window) return f->window <= WINDOW_NTILE ? KERNEL_RANKING : KERNEL_NTH;
    if (is_builtin(f, "count")) return KERNEL_COUNT;
    if (is_builtin(f, "min") || is_builtin(f, "max")) return KERNEL_EXTREME;
    return is_builtin(f, "sum") || is_builtin(f, "avg") || is_builtin(f, "total") ||
                   is_builtin(f, "decimal_sum")
               ? KERNEL_SUM : KERNEL_AGGREGATE;
}

static bool has_own_collation(const struct items *list)
{
    bool is_written;

    for (const struct item *i = list->first; i; i = i->next)
        if (collation_is_own(sdb__expr_collation(i->expr, &is_written))) return true;
    return false;
}

static bool is_no_column(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_COLUMN && !x->select;
}

static bool can_vectorize_call(const struct expr *x)
{
    const struct window *w = x->window;
    const struct function *f = x->function;
    const bool has_offset = w->from.offset || w->to.offset;

    if (w->exclude || f->drop || x->sorted || x->distinct) return false;
    if (has_own_collation(&w->partition) || has_own_collation(&w->order) ||
        has_own_collation(&x->list))
        return false;
    /* The row planner reports these errors. */
    if (!sdb__expr_walk(w->from.offset, is_no_column, NULL) ||
        !sdb__expr_walk(w->to.offset, is_no_column, NULL) ||
        (w->unit == FRAME_RANGE && has_offset && w->order.count != 1))
        return false;
    return kernel_of(f) != KERNEL_AGGREGATE || w->from.kind == BOUND_FIRST || sdb__moving_form(f);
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

static bool plan_call(struct window_planning *p, const struct expr *x, struct window_call *call)
{
    struct planner *planner = p->query->planner;
    const struct scope scope = {NULL, 0, p->query->from.cells};
    const struct window *w = x->window;
    const struct expr *const offsets[2] = {w->from.offset, w->to.offset};
    bool is_written;

    *call = (struct window_call){
        .function = x->function, .kernel = (uint8_t)kernel_of(x->function), .unit = w->unit,
        .args = sdb__plan_alloc(planner, x->list.count, sizeof *call->args),
        .filter = x->filter ? (int)project_once(p, x->filter) : -1,
        .bounds = {w->from.kind, w->to.kind}};
    if (!call->args) return false;
    for (const struct item *i = x->list.first; i; i = i->next) {
        const bool is_literal = i->expr->kind == EXPR_VALUE &&
                                (call->arg_count || call->kernel == KERNEL_RANKING);

        call->args[call->arg_count++] =
            is_literal ? (struct window_arg){-1, i->expr->value}
                       : (struct window_arg){.column = (int)project_once(p, i->expr)};
    }
    if (x->list.first)
        call->collation = (uint8_t)sdb__expr_collation(aggregate_compared_arg(x), &is_written);
    for (unsigned i = 0; i < 2; i++)
        if (offsets[i] &&
            sdb__compile(planner, offsets[i], &scope, &call->offset_codes[i]) != SDB_OK)
            return false;
    call->offset_unit = w->unit;
    if (call->kernel > KERNEL_SHIFT) return true;
    /* These ignore their frame, and only two of them need the peers. */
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
    struct planner *planner = p->query->planner;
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

/* Each sort passes on all columns, and adds those of its calls. */
static struct op *chain_steps(struct window_planning *p, struct op *op, struct window_step *steps,
                              unsigned count, int number)
{
    while (count--) {
        const struct window_step *step = &steps[count];
        struct op *child = op;

        op = sdb__op_vector_window(p->query->planner, child, &steps[count].plan);
        if (!op) return NULL;
        for (unsigned i = 0; i < op->width; i++) {
            const bool is_call = i >= child->width;

            op->bindings[i].source = is_call ? number : child->bindings[i].source;
            op->bindings[i].column =
                is_call ? (int)step->calls[i - child->width] : child->bindings[i].column;
        }
    }
    return op;
}

struct op *sdb__vector_windows(struct typed_query *q, const struct gathering *g, struct op *input)
{
    struct planner *planner = q->planner;
    struct window_planning p = {.query = q, .calls = g, .input = input};
    struct window_step *steps = sdb__plan_alloc(planner, g->count, sizeof *steps);
    size_t most = input->width;
    unsigned step_count;
    struct op *op;
    int number;

    if (!op_is_stream(input) || !g->count) return NULL;
    if (sdb__windows_need_no_sort(g)) {
        sdb__vector_explain_rows(planner, "WINDOW", "all calls can run in input order");
        return NULL;
    }
    for (unsigned i = 0; i < g->count; i++) {
        const struct expr *x = g->found[i];

        if (!can_vectorize_call(x)) {
            sdb__vector_explain_rows(planner, "WINDOW", "EXCLUDE, DISTINCT, ORDER BY in a call, or "
                                     "a function or collation without a typed form");
            return NULL;
        }
        most += x->list.count + 1 + x->window->partition.count + x->window->order.count;
    }
    p.exprs = sdb__plan_alloc(planner, most, sizeof(struct expr *));
    p.windows = sdb__plan_alloc(planner, g->count, sizeof *p.windows);
    if (!steps || !p.exprs || !p.windows || !find_passed_columns(&p)) return NULL;
    number_windows(&p);
    step_count = plan_window_steps(&p, steps);
    op = step_count ? sdb__vector_project(q, input, p.exprs, p.count, NULL) : NULL;
    if (!op) return NULL;
    q->is_drained = true;
    number = planner->next_source++;
    for (unsigned i = 0; i < p.count; i++) {
        op->bindings[i].source = i < p.passed ? p.exprs[i]->source : number;
        op->bindings[i].column = i < p.passed ? p.exprs[i]->column : (int)(g->count + i);
    }
    for (unsigned i = 0; i < g->count; i++)
        *g->found[i] = (struct expr){.kind = EXPR_COLUMN, .source = number, .column = (int)i,
                                     .was_computed = true, .at = g->found[i]->at};
    return chain_steps(&p, op, steps, step_count, number);
}
