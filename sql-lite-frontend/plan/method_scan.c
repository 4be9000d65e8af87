/* SPDX-License-Identifier: Apache-2.0 */
/* method_scan.c: builds the operators for the path that an access method has chosen. */
#include <assert.h>

#include "engine/base/mutant.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/plan/method_offer.h"

/* What a comparison converts its other operand to. It never converts the method's column. */
static enum affinity operand_affinity(const struct offer *offer)
{
    const struct expr *x = offer->expr;
    enum affinity mine, compared;

    if (x->kind != EXPR_BINARY) return AFFINITY_NONE;
    mine = sdb__expr_affinity(offer->column);
    compared = sdb__compare_affinity(x->left, x->right);
    if (mine >= AFFINITY_NUMERIC) return AFFINITY_NUMERIC;
    return mine == compared ? mine : AFFINITY_NONE;
}

/* A scan while it is built. */
struct scan_builder {
    struct from *from;
    unsigned source;
    const struct method_choice *choice;
    struct method_plan plan;
    struct scan_place place;
    /* By term, for one that is scanned per value: the loop, and `column = the current value`. */
    struct op *loops[OFFERS_MAX];
    struct expr *equations[OFFERS_MAX];
};

/* Plans the values of each IN that the path uses. */
static void plan_lists(struct scan_builder *b)
{
    struct planner *planner = b->from->planner;
    const struct method_path *path = &b->plan.path;

    b->plan.lists = sdb__plan_alloc(planner, path->term_count + 1, sizeof(struct op *));
    for (unsigned t = 0; t < path->term_count && planner->p->status == SDB_OK; t++) {
        struct expr *in = (struct expr *)b->choice->offers[t].expr;
        const struct source *values;

        if (!path->terms[t].used || !path->terms[t].is_list) continue;
        values = sdb__list_source(planner, in, sdb__list_rows(in), &b->equations[t]);
        if (!values) return;
        if (path->terms[t].wants_list)
            b->plan.lists[t] = sdb__op_among(planner, values, b->place.outer);
        else
            b->loops[t] = sdb__list_loop_begin(b->from, b->source, values, &b->place.outer);
    }
}

static void compile_operands(struct scan_builder *b)
{
    struct planner *planner = b->from->planner;
    struct method_plan *plan = &b->plan;
    const unsigned count = plan->path.term_count + plan->path.sorted;
    const struct scope known = {NULL, 0, b->place.outer};
    unsigned at = 0;

    plan->operands = sdb__plan_alloc(planner, count * METHOD_TERM_ARGS_MAX + 1,
                                     sizeof(struct code *));
    plan->affinities = sdb__plan_alloc(planner, count * METHOD_TERM_ARGS_MAX + 1, 1);
    for (unsigned t = 0; t < count && planner->p->status == SDB_OK; t++) {
        const struct offer *offer = &b->choice->offers[t];
        const struct method_term *term = &plan->path.terms[t];
        const struct expr *x = b->loops[t] ? b->equations[t] : offer->expr;

        if (term->wants_list || (!term->used && t < plan->path.term_count)) continue;
        for (unsigned k = 0; k < term->arg_count; k++) {
            plan->affinities[at] = (uint8_t)operand_affinity(offer);
            if (sdb__compile(planner, term_operand(x, k + (k >= term->position)), &known,
                             &plan->operands[at++]) != SDB_OK)
                return;
        }
    }
}

static void spend_terms(const struct scan_builder *b)
{
    struct from *f = b->from;

    for (unsigned i = 0; i < b->plan.path.term_count; i++) {
        const struct method_term *term = &b->plan.path.terms[i];
        const struct offer *offer = &b->choice->offers[i];

        if (!term->exact && !b->loops[i] && !(term->used && MUTANT(inexact_term_trusted)))
            continue;
        for (unsigned t = 0; t < f->term_count; t++)
            if (f->terms[t].expr == offer->expr && f->terms[t].only == offer->only)
                f->terms[t].done = true;
    }
}

/* The scan for one value of IN checks that value, or the next scan could return a row again. */
static struct op *build_filtered_scan(struct scan_builder *b, const struct choice *c)
{
    struct from *f = b->from;
    const struct source *source = f->sources[b->source];
    const struct scope scope = {source->bindings, source->binding_count, b->place.outer};
    unsigned count;
    struct code **filters = sdb__from_filters(f, b->source, c, b->place, &count);

    if (!filters) return NULL;
    for (unsigned t = 0; t < b->plan.path.term_count; t++) {
        if (!b->loops[t] || b->plan.path.terms[t].exact) continue;
        assert(count < f->term_count); /* the IN term is done, and has left its place */
        if (sdb__compile(f->planner, b->equations[t], &scope, &filters[count++]) != SDB_OK)
            return NULL;
    }
    if (b->choice->limit &&
        sdb__compile(f->planner, b->choice->limit, &scope, &b->plan.page_rows) != SDB_OK)
        return NULL;
    if (b->choice->threshold &&
        sdb__compile(f->planner, b->choice->threshold, &scope, &b->plan.threshold) != SDB_OK)
        return NULL;
    return sdb__op_method(f->planner, source, &b->plan, filters, count);
}

struct op *sdb__method_scan(struct from *f, unsigned i, const struct choice *c,
                            struct scan_place place)
{
    struct source *source = f->sources[i];
    struct scan_builder b = {.from = f, .source = i, .choice = c->method, .place = place};
    struct op *op;

    if (!c->method || c->method->plan.path.verdict == PATH_IMPOSSIBLE) {
        sdb__parse_fail(f->planner->p, SDB_INVALID, source->at, "no query solution; %s needs an "
                        "argument that is missing, or that no join order provides", source->name);
        return NULL;
    }
    b.plan = c->method->plan;
    if (!b.plan.expected && f->wanted < UINT32_MAX && !f->placed)
        b.plan.expected = (uint64_t)f->wanted;
    source->bindings = sdb__scan_bindings(f->planner, source, &source->binding_count);
    plan_lists(&b);
    compile_operands(&b);
    spend_terms(&b);
    op = build_filtered_scan(&b, c);
    for (unsigned t = b.plan.path.term_count; t-- > 0;)
        if (b.loops[t]) op = sdb__list_loop_end(f, b.loops[t], op);
    if (op) op->rows = c->rows;
    return op;
}
