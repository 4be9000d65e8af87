/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_joins.c: the order in which the sources of FROM are joined.
 *
 * Idea: what comes next costs as many rows as there are so far, times what it takes to find its own
 *   (plan_choose.c). The cheapest next one is taken first of all, which is quick to find out. Where
 *   that comes to much, rows are sampled, and the cheapest order of all is found: the best one for
 *   a set of sources is the best one for one source less, and that one. Sets that already cost more
 *   than the whole does otherwise are left out.
 * Invariants: I1 the right side of a LEFT JOIN comes behind all that is written before it. Up to a
 *   RIGHT one the order is that of the text; nothing passes a CROSS JOIN, either way, unless I2
 *   requires it. I2 a function or a search comes behind the sources of its arguments.
 * Costs: for n sources n² choices; 2ⁿ × n at most, of a query that takes longer than those.
 * Source: Selinger et al., Access path selection, SIGMOD 1979.
 * Not here: joins of joins: one side is always a single source. That may be a pipeline of vectors
 *   over several tables (plan_engines.c).
 */
#include <math.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/plan/plan_sources.h"

enum { ALL_TRIED = 12 }; /* sources */

uint64_t sdb__from_args_need(const struct from *f, unsigned i)
{
    const struct expr select = {.kind = EXPR_EXISTS, .select = f->sources[i]->select};
    uint64_t needs = f->sources[i]->lateral ? sdb__from_needs(f, &select) : 0;

    for (const struct item *x = f->sources[i]->args.first; x; x = x->next)
        needs |= sdb__from_needs(f, x->expr);
    return needs;
}

/* Whether a term over source `i` and the placed sources could be tested as soon as it joins. */
static bool is_joined(const struct from *f, unsigned i)
{
    for (unsigned t = 0; t < f->term_count; t++)
        if ((f->terms[t].needs & ~f->placed) == UINT64_C(1) << i && f->terms[t].needs & f->placed)
            return true;
    if (!f->sources[i]->table || !f->sources[i]->table->spec) return false;
    for (unsigned t = 0; t < f->term_count; t++)
        if (sdb__from_must_substitute(f, &f->terms[t], i)) return true;
    return false;
}

/* Whether the access method of source `i` needs a value from a source that is not placed yet. */
static bool lacks_argument(const struct from *f, unsigned i)
{
    struct choice c;

    if (f->own[i].cost < IMPOSSIBLE_COST) return false;
    sdb__from_consider(f, i, &c);
    return c.cost >= IMPOSSIBLE_COST;
}

/* The same, for a source of FROM. A list of values can be placed at any time. */
static bool waits_for_source(const struct from *f, unsigned i)
{
    struct from with_lists;

    if (f->own[i].cost < IMPOSSIBLE_COST) return false;
    with_lists = *f;
    for (unsigned k = f->named; k < f->count; k++) with_lists.placed |= UINT64_C(1) << k;
    return lacks_argument(&with_lists, i);
}

static uint64_t find_next(const struct from *f);

/* Whether source `i` is joined to others, but would be part of a cross product if it came next. */
static bool makes_product(const struct from *f, unsigned i)
{
    const uint64_t own = UINT64_C(1) << i;
    bool is_related = false;
    struct from after;
    uint64_t next;

    for (unsigned t = 0; t < f->term_count; t++)
        is_related |= f->terms[t].needs & own && f->terms[t].needs != own;
    if (!is_related || f->placed) return is_related && !is_joined(f, i);
    after = *f;
    after.placed = own;
    next = find_next(&after);
    for (unsigned k = 0; k < f->count; k++)
        if (next >> k & 1 && (is_joined(&after, k) || sdb__from_args_need(f, k))) return false;
    return true;
}

/* A required path only seems cheaper early, because it is kept later (plan_required.c). */
static uint64_t without_products(const struct from *f, uint64_t next)
{
    uint64_t left = next;

    for (unsigned i = 0; i < f->count; i++)
        if (next >> i & 1 && f->own[i].is_required && makes_product(f, i))
            left &= ~(UINT64_C(1) << i);
    for (unsigned i = 0; i < f->count && left != next; i++)
        if (left >> i & 1 && !lacks_argument(f, i)) return left;
    return next;
}

/* The sources that may come next. */
static uint64_t find_next(const struct from *f)
{
    uint64_t next = 0, waiting = 0, joined = f->arguments & ~f->placed;

    for (unsigned i = f->named; i < f->count; i++) /* lists of values: whenever it is best */
        if (!(f->placed >> i & 1) && (!f->placed || is_joined(f, i))) joined |= UINT64_C(1) << i;
    for (unsigned i = 0; i < f->named; i++) {
        bool fixed = f->sources[i]->join & JOIN_CROSS || (int)i <= f->last_right;

        if (f->placed >> i & 1) continue;
        if (sdb__from_args_need(f, i) & ~f->placed) continue;
        if (fixed && next & ~waiting) break; /* those before it come first */
        if (f->sources[i]->join & JOIN_LEFT && ~f->placed & ((UINT64_C(1) << i) - 1) &&
            !MUTANT(left_join_comes_early))
            continue;
        /* The step of a recursion starts from its new rows. The other sources can be kept. */
        if (!f->placed && f->sources[i]->with && f->sources[i]->with->busy) return UINT64_C(1) << i;
        next |= UINT64_C(1) << i;
        if (is_joined(f, i) && !lacks_argument(f, i)) joined |= UINT64_C(1) << i;
        if ((int)i > f->last_right && waits_for_source(f, i)) waiting |= UINT64_C(1) << i;
        else if (fixed) break;
    }
    if (f->count > 2) next = without_products(f, next);
    return f->placed && joined & next ? joined : joined | next;
}

static double weigh(const struct choice *c)
{
    return (c->rows + 1) * (c->cost + 1); /* many rows make all that follows dear */
}

/* The next one that costs least; f->count: there is none. */
static unsigned choose(const struct from *f, struct choice *best)
{
    uint64_t next = find_next(f);
    unsigned chosen = f->count;
    double least = 0;
    struct choice c;

    for (unsigned i = 0; i < f->count; i++) {
        if (!(next >> i & 1)) continue;
        sdb__from_consider(f, i, &c);
        if (chosen == f->count || weigh(&c) < least) {
            least = weigh(&c);
            *best = c;
            chosen = i;
        }
    }
    return chosen;
}

/* Takes a source as the next one; returns what all comes to by then. */
static double take(struct from *f, unsigned i, const struct choice *c, double cost)
{
    cost += f->rows * c->cost;
    f->rows = fmax(f->rows * c->rows, 0.01);
    f->placed |= UINT64_C(1) << i;
    return cost;
}

static void begin(struct from *f)
{
    f->placed = 0;
    f->rows = 1;
}

/* Adds the cheapest next one each time, to those that are placed and cost so much. */
static double order_rest(struct from *f, double cost, uint8_t *order)
{
    for (unsigned n = (unsigned)__builtin_popcountll(f->placed); n < f->count; n++) {
        struct choice c = {0};
        const unsigned i = choose(f, &c);

        if (i == f->count) return -1; /* functions whose arguments are of each other */
        order[n] = (uint8_t)i;
        cost = take(f, i, &c, cost);
    }
    return cost;
}

/* The cheapest next one each time, behind `first`; f->count: behind none. */
static double order_simply(struct from *f, unsigned first, uint8_t *order)
{
    struct choice c;

    begin(f);
    if (first == f->count) return order_rest(f, 0, order);
    sdb__from_consider(f, first, &c);
    order[0] = (uint8_t)first;
    return order_rest(f, take(f, first, &c, 0), order);
}

double sdb__from_cost_behind(struct from *f, uint64_t placed, double rows)
{
    uint8_t order[SOURCES_MOST];
    double cost;

    f->placed = placed;
    f->rows = rows;
    cost = order_rest(f, 0, order);
    begin(f);
    return cost;
}

double sdb__from_order_behind(struct from *f, unsigned first, uint8_t *order,
                              struct choice *out_path, double *out_rows)
{
    double cost;

    begin(f);
    if (!(find_next(f) >> first & 1)) return -1;
    sdb__from_consider(f, first, out_path);
    cost = order_simply(f, first, order);
    *out_rows = f->rows;
    begin(f);
    return cost;
}

/* The best order for a set of sources. */
struct best {
    double cost, rows; /* cost 0: there is none yet */
    uint8_t last;
};

/* Tries each source that may come behind a set. */
static void extend(struct from *f, struct best *sets, uint64_t set, double most)
{
    uint64_t next;
    struct choice c;

    f->placed = set;
    next = find_next(f);
    for (unsigned i = 0; i < f->count; i++) {
        struct best *to = &sets[set | UINT64_C(1) << i];
        double cost;

        if (!(next >> i & 1)) continue;
        f->placed = set;
        f->rows = set ? sets[set].rows : 1;
        sdb__from_consider(f, i, &c);
        cost = take(f, i, &c, sets[set].cost);
        if (cost < most && (to->cost <= 0 || cost < to->cost))
            *to = (struct best){cost, f->rows, (uint8_t)i};
    }
}

/* Finds the cheapest order, if it costs less than that of `order`; returns what it costs. */
static double order_best(struct from *f, double cost, uint8_t *order)
{
    const sdb_allocator *allocator = f->planner->run->allocator;
    uint64_t all = (UINT64_C(1) << f->count) - 1;
    struct best *sets = sdb__mem_zalloc(allocator, all + 1, sizeof *sets);

    if (!sets) return cost; /* that one will do */
    for (uint64_t set = 0; set < all; set++)
        if (!set || sets[set].cost > 0) extend(f, sets, set, cost * 0.999);
    if (sets[all].cost > 0) {
        cost = sets[all].cost;
        for (unsigned n = f->count; n--; all &= ~(UINT64_C(1) << order[n]))
            order[n] = sets[all].last;
    }
    sdb__mem_free(allocator, sets);
    return cost;
}

/* How each is found that is there alone: what does not change with the order. */
static bool look_alone(struct from *f)
{
    f->own = sdb__plan_alloc(f->planner, f->count, sizeof *f->own);
    for (unsigned i = 0; f->own && i < f->count; i++) sdb__from_alone(f, i, &f->own[i]);
    return f->own != NULL;
}

/* There is no order to be chosen. */
static double take_only(struct from *f)
{
    if (sdb__from_args_need(f, 0)) return -1;
    if (!f->steps) f->steps = sdb__plan_alloc(f->planner, 1, sizeof *f->steps);
    if (!f->steps) return -1;
    begin(f);
    f->order[0] = 0;
    sdb__from_consider(f, 0, f->steps);
    if (f->steps->cost > SAMPLED_COST && !f->is_sampled && f->sources[0]->table) {
        sdb__from_sample(f);
        f->is_sampled = true;
        sdb__from_consider(f, 0, f->steps);
    }
    return f->steps->cost;
}

double sdb__from_order_joins(struct from *f)
{
    uint8_t order[SOURCES_MOST];
    double cost;

    if (f->count == 1 && !f->cells) return take_only(f);
    cost = look_alone(f) ? order_simply(f, f->count, order) : -1;
    if (cost < 0) return cost;
    if (cost > SAMPLED_COST && !f->is_sampled) {
        sdb__from_sample(f);
        f->is_sampled = true;
        return sdb__from_order_joins(f);
    }
    if (f->count > 1 && f->count <= ALL_TRIED &&
        (f->count < 4 || CHOICE_COST * f->count * exp2(f->count) < cost))
        cost = order_best(f, cost, order);
    memcpy(f->order, order, sizeof order);
    begin(f);
    return cost;
}

bool sdb__from_take_steps(struct from *f)
{
    if (f->count > 1 || !f->steps) {
        f->steps = sdb__plan_alloc(f->planner, f->count, sizeof *f->steps);
    } else {
        memset(f->samples, 0, sizeof f->samples);
        return true;
    }
    begin(f);
    for (unsigned n = 0; f->steps && n < f->count; n++) {
        sdb__from_consider(f, f->order[n], &f->steps[n]);
        sdb__from_keep_required(f, n);
        (void)take(f, f->order[n], &f->steps[n], 0);
    }
    begin(f);
    memset(f->samples, 0, sizeof f->samples); /* others may be read while this is planned */
    return f->steps != NULL;
}
