/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_group_input.c: computes the volatile expressions of a grouping once for each row.
 *
 * A grouping that is short of memory spills rows of its input, and computes its keys and arguments
 * again when it reads them back. So those that may give another result are made part of the row.
 */
#include "sql-lite-frontend/plan/plan_group_input.h"

#include "sql-lite-frontend/expr/exprs.h"

struct input_columns {
    struct planner *planner;
    struct code **codes;
    unsigned count;
};

/* A code that computes nothing, and has the values that something else has computed. */
static struct code *reference_to(struct planner *planner, struct value *values, uint32_t mask)
{
    struct code *code = sdb__plan_alloc(planner, 1, sizeof *code);

    if (code) *code = (struct code){.out = values, .mask = mask};
    return code;
}

static void move_if_volatile(struct input_columns *c, const struct expr *x, struct code **code)
{
    if (sdb__expr_is_steady(x, true)) return;
    c->codes[c->count++] = *code;
    *code = reference_to(c->planner, (*code)->out, (*code)->mask);
}

struct op *sdb__plan_group_input(struct planner *planner, struct op *child,
                                 const struct group_exprs *exprs)
{
    const struct grouping *by = exprs->by;
    struct input_columns c = {.planner = planner, .count = child->width};
    size_t max_count = child->width + by->key_count;

    if (!by->key_count) return child; /* a single group spills no rows */
    for (unsigned i = 0; i < by->count; i++) max_count += exprs->calls[i]->list.count + 1;
    c.codes = sdb__plan_alloc(planner, max_count, sizeof(struct code *));
    if (!c.codes) return NULL;
    for (unsigned i = 0; i < by->key_count; i++) move_if_volatile(&c, exprs->keys[i], &by->keys[i]);
    for (unsigned i = 0; i < by->count; i++) {
        struct code **arg = by->aggregates[i].args;

        move_if_volatile(&c, exprs->calls[i]->filter, &by->aggregates[i].filter);
        for (const struct item *item = exprs->calls[i]->list.first; item; item = item->next)
            move_if_volatile(&c, item->expr, arg++);
    }
    if (c.count == child->width) return child;
    for (unsigned i = 0; i < child->width; i++)
        c.codes[i] = reference_to(planner, child->bindings[i].values, child->bindings[i].mask);
    return planner->p->status == SDB_OK ? sdb__op_project(planner, child, c.codes, c.count) : NULL;
}
