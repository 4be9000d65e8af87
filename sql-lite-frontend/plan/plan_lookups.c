/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_lookups.c: joins a subquery in FROM by searching its tables for each row on the left.
 *
 * Idea: a UNION ALL or a grouped subquery is normally computed whole and hashed. If a join term can
 *   be pushed into its arms and uses an index there, running the subquery for each left row may be
 *   cheaper. Both costs are estimated from the arms, and the join order decides (plan_choose.c).
 *
 *     p JOIN (SELECT * FROM a UNION ALL SELECT * FROM b) w ON w.id = p.id
 *     p JOIN LATERAL (SELECT * FROM a WHERE id = p.id UNION ALL SELECT * FROM b WHERE id = p.id)
 *
 * Invariants: I1 a pushed term also stays in the outer query.
 * Costs: each arm's joins are ordered once, and once more for each join term.
 * Not here: subqueries nested in an arm that cannot be flattened; queries with a RIGHT JOIN.
 */
#include <math.h>

#include "sql-lite-frontend/plan/plan_from.h"

enum { TERMS_MAX = 4, ARM_SOURCES_MAX = 8 };

struct estimate {
    double cost, rows;
};

/* Adds what one arm costs with an `extra` predicate, which may be NULL. False: it is not known. */
static bool add_arm(const struct from *f, const struct select *arm, struct expr *extra,
                    struct estimate *sum)
{
    struct from g = {.planner = f->planner, .rows = 1, .last_right = -1, .wanted = INFINITY,
                     .resolved = f->resolved, .is_sampled = true};
    double cost, rows = 1;

    if (arm->from.count > ARM_SOURCES_MAX) return false;
    for (struct source *s = arm->from.first; s; s = s->next) {
        if (!s->table || s->table->spec || s->join & JOIN_RIGHT) return false;
        (void)sdb__estimate_rows(s->table);
        g.sources[g.count++] = s;
    }
    g.named = g.count;
    if (!g.count) {
        sum->rows++;
        return !arm->values || (!arm->values->next && !arm->generator);
    }
    sdb__from_say(&g, conjunction(f->planner->p, arm->where, extra), -1);
    for (unsigned i = 0; i < g.count; i++)
        sdb__from_say(&g, g.sources[i]->on, g.sources[i]->join & JOIN_LEFT ? (int)i : -1);
    sdb__from_add_key_lists(&g);
    cost = f->planner->p->status == SDB_OK ? sdb__from_order_joins(&g) : -1;
    if (cost < 0 || !sdb__from_take_steps(&g)) return false;
    for (unsigned n = 0; n < g.count; n++) rows *= g.steps[n].rows;
    sum->cost += cost;
    sum->rows += select_keeps_rows(arm) ? rows : fmin(rows, extra ? 1 : ROWS_SUPPOSED);
    return true;
}

double sdb__from_estimate_select(const struct from *f, const struct select *select)
{
    struct estimate sum = {0, 0};

    return !select->before && select->from.count == 1 && add_arm(f, select, NULL, &sum) ? sum.rows
                                                                                        : INFINITY;
}

/* Estimates subquery `s` with a `term` pushed into it, or whole if that is NULL. */
static bool estimate_subquery(const struct from *f, const struct source *s, const struct expr *term,
                              struct estimate *out)
{
    struct parse *p = f->planner->p;
    bool is_pushed = !term;

    *out = (struct estimate){0, 0};
    for (struct select *arm = s->select; arm; arm = arm->before) {
        struct expr *extra;

        sdb__plan_flatten(f->planner, arm);
        extra = term && p->status == SDB_OK ? sdb__predicate_for_arm(p, s, arm, term) : NULL;
        is_pushed = is_pushed || extra;
        if (p->status != SDB_OK || !add_arm(f, arm, extra, out)) return false;
    }
    return is_pushed;
}

static bool is_join_term(const struct from *f, const struct term *term, unsigned i)
{
    return term->needs >> i & 1 && term->needs != UINT64_C(1) << i && term_may_lead(f, term, i);
}

static void add_lookups(struct from *f, unsigned i)
{
    struct source *s = f->sources[i];
    struct estimate whole = {.cost = -1}, search;
    unsigned tried = 0;

    for (unsigned t = 0; t < f->term_count && tried < TERMS_MAX; t++) {
        struct view_lookup *lookup;

        if (!is_join_term(f, &f->terms[t], i)) continue;
        tried++;
        if (!estimate_subquery(f, s, f->terms[t].expr, &search)) continue;
        if (whole.cost < 0 && !estimate_subquery(f, s, NULL, &whole)) return;
        if (search.cost >= whole.cost) continue;
        lookup = sdb__plan_alloc(f->planner, 1, sizeof *lookup);
        if (!lookup) return;
        *lookup = (struct view_lookup){f->lookups, i, t, search.cost, search.rows, whole.cost};
        f->lookups = lookup;
        s->among_rows = whole.rows;
    }
}

void sdb__from_add_view_lookups(struct from *f)
{
    for (unsigned i = 0; i < f->count && f->last_right < 0; i++) {
        const struct source *s = f->sources[i];

        if (s->select && !s->with && !s->lateral && !s->select->limit && !s->select->with &&
            sdb__expr_is_repeatable(&(struct expr){.kind = EXPR_EXISTS, .select = s->select}))
            add_lookups(f, i);
    }
}

void sdb__from_push_lookups(struct from *f, unsigned i)
{
    struct parse *p = f->planner->p;
    const struct source *s = f->sources[i];

    for (const struct term *term = f->terms; term < terms_end(f); term++) {
        if (!is_join_term(f, term, i) || (term->needs & ~f->placed) != UINT64_C(1) << i) continue;
        for (struct select *arm = s->select; arm && p->status == SDB_OK; arm = arm->before)
            arm->where = conjunction(p, arm->where, sdb__predicate_for_arm(p, s, arm, term->expr));
    }
}
