/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_parts.c: moves some sources of a join, and the terms among them, into a subquery in FROM.
 *
 *     a, json_each(a.tags), b WHERE a.k = b.k     (SELECT a.tags FROM a, b WHERE a.k = b.k) p,
 *                                                 json_each(p.tags)
 *
 * Invariants: I1 the ON of an outer join, or of a join before a RIGHT one, moves whole with its
 *   source. I2 WHERE does not move below a RIGHT JOIN. I3 a term that a method must get moves with
 *   its table. I4 a term that is not deterministic stays outside, and so does one that may reject
 *   a row of a vector source, because the other sources may guard it.
 */
#include <math.h>

#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/select/plan_engines.h"
#include "sql-lite-frontend/resolve/method_resolve.h"

/* ---- moving sources into a subquery ------------------------------------------------------- */

/* Such a CTE is shared by all copies of the query, so its columns cannot be renumbered. */
static bool is_no_correlated_cte(void *context, struct source *s)
{
    (void)context;
    return !s->with || !s->with->reaches;
}

bool sdb__select_may_nest(const struct select *core)
{
    return sdb__select_walk((struct select *)core, is_no_correlated_cte, NULL, NULL);
}

struct source_nesting {
    struct parse *p;
    struct select *inner;
    int number; /* of the source that it becomes */
};

static bool read_from_subquery(void *context, struct expr *x)
{
    const struct source_nesting *n = context;
    struct select *inner = n->inner;
    const struct source *s = inner->from.first;
    const struct item *i = inner->result.first;
    int column = 0;

    if (x->kind != EXPR_COLUMN) return true;
    while (s && s->number != x->source) s = s->next;
    if (!s) return true;
    for (; i && !sdb__expr_same(i->expr, x); i = i->next) column++;
    if (!i) {
        inner->columns[column] = s->columns[x->column];
        inner->columns[column].needs_real = false; /* the inner source converts it */
        inner->columns[column].is_argument = false;
        inner->result = items_with(n->p, inner->result, sdb__expr_copy(n->p, x));
    }
    x->source = n->number;
    x->column = column;
    return n->p->status == SDB_OK;
}

static void append_source(struct sources *list, struct source *s)
{
    *(list->count++ ? &list->last->next : &list->first) = s;
    list->last = s;
    s->next = NULL;
}

struct source *sdb__nest_sources(struct planner *planner, struct select *core, uint64_t set)
{
    struct parse *p = planner->p;
    struct select *inner = sdb__plan_alloc(planner, 1, sizeof *inner);
    struct source *source = sdb__plan_alloc(planner, 1, sizeof *source);
    struct source_nesting n = {p, inner, planner->next_source++};
    struct sources rest = {0};
    struct select alone;
    size_t width = 1;

    assert(set);
    if (!inner || !source) return NULL;
    *source = (struct source){.number = n.number, .alias = "(join)", .at = core->at};
    *inner = (struct select){.at = core->at, .names = core->names};
    for (struct source *s = core->from.first, *next; s; s = next, set >>= 1) {
        next = s->next;
        if (set & 1 && !inner->from.count) append_source(&rest, source);
        if (set & 1) width += s->column_count;
        append_source(set & 1 ? &inner->from : &rest, s);
    }
    core->from = rest;
    source->columns = inner->columns = sdb__plan_alloc(planner, width, sizeof *inner->columns);
    alone = *core;
    alone.before = NULL;
    if (!inner->columns || !sdb__select_walk(&alone, NULL, read_from_subquery, &n)) return NULL;
    if (!inner->result.count) {
        inner->result = items_of_one(p, sdb__parse_constant(p, value_null(), core->at));
        inner->columns->name = "";
    }
    source->select = inner;
    source->column_count = inner->column_count = inner->result.count;
    return p->status == SDB_OK ? source : NULL;
}

/* ---- which terms move --------------------------------------------------------------------- */

static bool is_not_of_method(void *context, struct expr *x)
{
    const struct source *s = context;

    if (x->kind == EXPR_COLUMN) return x->source != s->number || !s->columns[x->column].is_argument;
    if (x->kind != EXPR_CALL || !sdb__function_is_method(x->function)) return true;
    for (const struct item *arg = x->list.first; arg; arg = arg->next)
        if (arg->expr->kind == EXPR_COLUMN && arg->expr->source == s->number) return false;
    return true;
}

bool sdb__expr_needs_method(const struct expr *x, const struct source *source)
{
    return source->table &&
           !sdb__expr_walk_deep((struct expr *)x, is_not_of_method, (void *)source);
}

bool sdb__source_wants_term(const struct source *source, const struct expr *x)
{
    /* A program's module may need a term on any column. */
    return source->table &&
           (sdb__virtual_is_user_defined(source->table) || sdb__expr_needs_method(x, source));
}

bool sdb__part_takes(const struct join_part *part, const struct expr *x)
{
    const struct from *f = part->from;
    const uint64_t needs = sdb__from_needs(f, x);

    if (!needs || needs & ~part->set) return false;
    for (unsigned i = 0; i < f->count; i++)
        if (needs >> i & 1 && sdb__source_wants_term(f->sources[i], x)) return true; /* I3 */
    return sdb__expr_is_steady(x, true) && !(needs & part->vectors && sdb__expr_may_reject(x));
}

/* I1 */
static bool keeps_its_on(const struct from *f, unsigned i)
{
    return f->sources[i]->join & JOIN_LEFT || (int)i <= f->last_right;
}

bool sdb__part_may_add(const struct join_part *part, unsigned i)
{
    const struct from *f = part->from;
    const struct source *s = f->sources[i];
    const uint64_t bit = UINT64_C(1) << i;
    struct join_part larger = *part;

    if (s->join & JOIN_RIGHT || (s->join & JOIN_LEFT && !(part->set & (bit - 1)))) return false;
    if (f->last_right >= 0 && sdb__source_wants_term(s, part->core->where)) return false;
    larger.set |= bit;
    return !s->on || !keeps_its_on(f, i) || sdb__expr_is_constant(s->on) ||
           sdb__part_takes(&larger, s->on);
}

static struct expr *deep_copy(struct parse *p, struct expr *x)
{
    struct item item = {.expr = x};

    return x ? sdb__items_copy(p, &(struct items){&item, &item, 1}).first->expr : NULL;
}

/* Adds the conjuncts that the part takes to *inside, and the others to *outside. */
static void divide_terms(const struct join_part *part, struct expr *x, struct expr **inside,
                         struct expr **outside)
{
    struct parse *p = part->from->planner->p;

    if (!x || p->status != SDB_OK) return;
    if (is_op(x, OP_AND)) {
        divide_terms(part, x->left, inside, outside);
        divide_terms(part, x->right, inside, outside);
    } else if (sdb__part_takes(part, x)) {
        *inside = conjunction(p, *inside, x);
    } else {
        *outside = conjunction(p, *outside, x);
    }
}

/* Divides WHERE, and the ON clauses that mean the same. */
static void divide_where(const struct join_part *part, struct expr **inside, struct expr **outside)
{
    const struct from *f = part->from;

    *inside = NULL;
    *outside = f->last_right < 0 ? NULL : part->core->where; /* I2 */
    if (f->last_right < 0) divide_terms(part, part->core->where, inside, outside);
    for (unsigned i = 0; f->last_right < 0 && i < f->count; i++)
        if (!keeps_its_on(f, i)) divide_terms(part, f->sources[i]->on, inside, outside);
}

/* ---- the part ----------------------------------------------------------------------------- */

struct select *sdb__part_select(const struct join_part *part)
{
    const struct from *f = part->from;
    struct select *select = sdb__plan_alloc(f->planner, 1, sizeof *select);
    struct expr *outside;

    for (unsigned i = 0; select && i < f->count; i++) {
        struct source *s = part->set >> i & 1 ? sdb__plan_alloc(f->planner, 1, sizeof *s) : NULL;

        if (!s) continue;
        *s = *f->sources[i];
        if (!keeps_its_on(f, i)) s->on = NULL;
        append_source(&select->from, s);
    }
    if (select) divide_where(part, &select->where, &outside);
    return f->planner->p->status == SDB_OK ? select : NULL;
}

void sdb__part_nest(const struct join_part *part, enum select_engine engine, double rows)
{
    struct from *f = part->from;
    struct parse *p = f->planner->p;
    struct expr *inside, *outside;
    struct source *nested;
    uint64_t positions = 0; /* earlier parts have changed them */
    unsigned position = 0;

    divide_where(part, &inside, &outside);
    if (p->status != SDB_OK) return;
    part->core->where = outside;
    inside = deep_copy(p, inside);
    for (unsigned i = 0; f->last_right < 0 && i < f->count; i++)
        if (!keeps_its_on(f, i)) f->sources[i]->on = NULL;
    for (struct source *s = part->core->from.first; s; s = s->next, position++)
        for (unsigned i = 0; i < f->count; i++) {
            if (f->sources[i] != s || !(part->set >> i & 1)) continue;
            positions |= UINT64_C(1) << position;
            s->on = deep_copy(p, s->on);
            s->args = sdb__items_copy(p, &s->args);
        }
    nested = p->status == SDB_OK ? sdb__nest_sources(f->planner, part->core, positions) : NULL;
    if (!nested) return;
    nested->alias = engine == ENGINE_VECTORS ? "(vector pipeline)" : "(row join)";
    nested->among_rows = fmax(rows, 1);
    nested->select->where = inside;
    nested->select->engine = (uint8_t)engine;
    /* The next part must see which terms read this one. */
    if (f->count < SOURCES_MOST) f->sources[f->count++] = nested;
}
