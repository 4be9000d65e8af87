/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_order.c: rows of the first source as ORDER BY wants them, so that nothing has to sort.
 *
 * Idea: a key or an index has its rows in an order, which may be followed either way. If the path
 *   that was chosen has the one that is wanted, it costs nothing. With a LIMIT another path may be
 *   better than the one that was chosen: it is left as soon as there are enough rows, or enough
 *   groups of them for GROUP BY or DISTINCT. That holds for a path that has only the first terms of
 *   ORDER BY, too: its rows are sorted, but none is read behind those that tie with the last one.
 *   Where NULL is wanted at the other end, its rows are read apart from the others.
 *   Of a join, the table that has the order may be made the first one for that.
 * Invariants: I1 a column that the path has equal to something known is the same in all rows.
 * Costs: what choosing a path costs, once more with a LIMIT.
 * Not here: orders of expressions in an index; NULL at the other end of a later part.
 */
#include <math.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "sql-lite-frontend/method/table_method.h"

enum { LIMIT_SUPPOSED = 100 }; /* of one that is not known yet */
#define DOUBT 2.0 /* rows that are wanted may all lie far behind: it has to be so much better */

/* The parts of a path's key; *out_unique: no two rows have all of them the same. */
static unsigned count_parts(const struct table *table, const struct choice *c, bool *out_unique)
{
    *out_unique = !c->index && table->without_rowid;
    return c->index ? c->index->count : table->without_rowid ? table->key_count : 0;
}

/* Is a part, or the row's number behind all of them (NULL), what an item of ORDER BY names? */
static bool is_item(const struct table *table, const struct part *part, int column,
                    const struct item *item)
{
    bool written;

    if (!part) return column == ROWID;
    if (part->expr || (part->column == table->rowid ? ROWID : part->column) != column) return false;
    return column == ROWID ||
           (int)part->collation == (int)sdb__expr_collation(item->expr, &written);
}

/* Does an item want NULL at the other end from where a key has it? */
static bool moves_nulls(const struct table *table, int column, const struct item *item)
{
    return (item->descending ? item->nulls_first : item->nulls_last) && column != ROWID &&
           !table->columns[column].not_null;
}

/* Is all that is left of ORDER BY the same for a row of source `i`, whatever it is joined with? */
static bool is_own(const struct from *f, unsigned i, const struct item *rest)
{
    for (; rest; rest = rest->next)
        if (sdb__from_needs(f, rest->expr) & ~(UINT64_C(1) << i)) return false;
    return true;
}

/* How far a path has an order. */
struct match {
    bool whole, backwards;
    uint8_t nulls;         /* enum nulls */
    unsigned terms, parts; /* the first so many of the order, by so many of the key */
};

static struct match whole_if(struct match m, bool whole)
{
    m.whole = whole;
    return m;
}

/* Can NULL be where an item wants it, in the next part of the key? */
static bool place_nulls(const struct choice *c, const struct item *item, struct match *m)
{
    if (m->parts > c->equal_count) return false;
    if (c->lower || c->upper || c->pattern) return true; /* there is none */
    for (unsigned k = 0; k < c->equal_count; k++)
        if (!sdb__expr_is_steady(c->equal[k], true)) return false; /* it is computed twice */
    m->nulls = item->descending ? NULLS_BEFORE : NULLS_BEHIND;
    return true;
}

static struct match match_order(const struct from *f, unsigned i, const struct choice *c,
                                const struct items *order)
{
    const struct table *table = f->sources[i]->table;
    const struct part *parts = c->index ? c->index->parts : table->key;
    bool unique;
    unsigned count = count_parts(table, c, &unique);
    struct match m = {.parts = c->equal_count};

    if (c->skipped || c->method) return m;
    if (c->one) return whole_if(m, is_own(f, i, order->first));
    for (const struct item *o = order->first; o; o = o->next, m.terms++) {
        const struct expr *x = o->expr->kind == EXPR_COLLATE ? o->expr->left : o->expr;
        int column = sdb__from_column(x, f->sources[i]);
        const struct part *part = m.parts < count ? &parts[m.parts] : NULL;
        bool turned, same = false;

        if (column < ROWID) return m;
        for (unsigned k = 0; k < c->equal_count && !same; k++)
            same = is_item(table, &parts[k], column, o);
        if (same) continue; /* I1 */
        if (!part && unique) return whole_if(m, is_own(f, i, o));
        if ((!part && table->without_rowid) || !is_item(table, part, column, o)) return m;
        turned = o->descending != (part && part->descending);
        if ((m.parts > c->equal_count && turned != m.backwards) || (turned && c->pattern)) return m;
        if (moves_nulls(table, column, o) && !place_nulls(c, o, &m)) return m;
        m.backwards = turned;
        m.parts++;
        if (part) continue;
        m.terms++;
        return whole_if(m, is_own(f, i, o->next)); /* there is but one row with each number */
    }
    return whole_if(m, true);
}

double sdb__from_limit(const struct select *core)
{
    const struct expr *parts[] = {core->limit, core->offset};
    double rows = 0;

    if (!core->limit) return 0;
    for (unsigned i = 0; i < 2; i++) {
        if (!parts[i]) continue;
        if (parts[i]->kind == EXPR_UNARY) return 0; /* -1: all of them */
        rows += parts[i]->kind == EXPR_VALUE && parts[i]->value.type == VALUE_INT
                    ? (double)parts[i]->value.i : LIMIT_SUPPOSED;
    }
    return rows + 1;
}

static bool has_order_forwards(const struct from *f, unsigned i, const struct choice *c,
                               const struct items *order)
{
    const struct match m = match_order(f, i, c, order);

    return m.whole && !m.backwards && !m.nulls;
}

bool sdb__from_comes_by(const struct from *f, const struct items *order)
{
    const struct match m = match_order(f, f->order[0], f->steps, order);

    return m.whole && m.backwards == f->steps->backwards;
}

/* Does one list name all that the other does? */
static bool has_all(const struct items *list, const struct items *of)
{
    for (const struct item *wanted = of->first; wanted; wanted = wanted->next)
        if (!items_have(list, wanted->expr)) return false;
    return true;
}

/* About how many rows of a path go into one of the result. */
static double rows_each(const struct from *f, const struct select *core, unsigned i,
                        const struct choice *c)
{
    const struct table *table = f->sources[i]->table;
    bool unique;
    unsigned count = count_parts(table, c, &unique);
    unsigned parts = c->equal_count + (core->group.count ? core->group.count : core->order.count);

    if ((!core->group.count && !core->distinct) || !count) return 1;
    return sdb__estimate_alike(f->planner, table, c->index, parts < count ? parts : count);
}

/* Can the rows of a path be left early, though they have to be sorted? */
static bool is_presorted(const struct select *core, const struct choice *c, const struct match *m)
{
    return m->parts > c->equal_count && !core->group.count && !core->distinct &&
           sdb__from_limit(core) > 0;
}

/* Is a path better that is left after `limit` results, beside that which was chosen without one? */
static void consider(const struct from *f, const struct select *core, unsigned i,
                     struct index *index, const struct choice *chosen, struct choice *best)
{
    const struct table *table = f->sources[i]->table;
    struct choice c;
    struct match m;
    double left, part;

    if (chosen->is_required || !from_has_keys(f, i, index)) return;
    sdb__from_path(f, i, index, &c);
    m = match_order(f, i, &c, &core->order);
    c.backwards = m.backwards;
    if ((!m.whole && !is_presorted(core, &c, &m)) ||
        (core->group.count &&
         (c.backwards || m.nulls || !has_order_forwards(f, i, &c, &core->group))))
        return;
    left = fmin(chosen->rows, c.rows); /* by the rest of WHERE */
    if (f->count > 1) left *= f->yield;
    part = sdb__from_limit(core) * rows_each(f, core, i, &c) / fmax(left, 1);
    if (!m.whole && (index || table->without_rowid)) /* and those that tie with the last one */
        part += sdb__estimate_alike(f->planner, table, index,
                                    index && m.parts > index->count ? index->count : m.parts) /
                fmax(c.rows, 1);
    c.cost *= fmin(part, 1);
    c.rows = chosen->rows;
    if (c.cost < best->cost) *best = c;
}

static void consider_all(const struct from *f, const struct select *core, unsigned i,
                         const struct choice *chosen, struct choice *best)
{
    consider(f, core, i, NULL, chosen, best);
    for (struct index *index = f->sources[i]->table->indexes; index; index = index->next)
        consider(f, core, i, index, chosen, best);
}

/* Makes `c` a path in the order of ORDER BY, if a LIMIT makes that better. */
static bool take_limited(const struct from *f, const struct select *core, unsigned i,
                         struct choice *c)
{
    struct choice best = *c;

    if (sdb__from_limit(core) <= 0 || (f->count > 1 && f->yield <= 0)) return false;
    consider_all(f, core, i, c, &best);
    if (best.cost >= c->cost) return false;
    *c = best;
    return true;
}

/* May an order of the first source's rows be that of the result? */
static bool may_order(const struct from *f, const struct select *core, unsigned i,
                      const struct choice *c)
{
    return core->order.count && !core->before && !core->windowed && f->last_right < 0 &&
           f->sources[i]->table && !c->hash;
}

/* What a join costs that begins with source `i`, in the order of ORDER BY, and is left early. */
static double cost_in_order(struct from *f, const struct select *core, unsigned i, uint8_t *order)
{
    struct choice first, best = {.cost = INFINITY};
    double rows, part, cost = sdb__from_order_behind(f, i, order, &first, &rows);

    if (cost < 0 || !may_order(f, core, i, &first)) return INFINITY;
    f->yield = rows / fmax(first.rows, 0.01);
    consider_all(f, core, i, &first, &best);
    if (best.cost >= INFINITY) return INFINITY;
    part = fmin(sdb__from_limit(core) / rows, 1);
    f->wanted = fmax(first.rows * part, 1); /* for so few it does not pay to keep other tables */
    cost = sdb__from_order_behind(f, i, order, &first, &rows);
    return cost < 0 ? INFINITY : best.cost + (cost - first.cost) * part;
}

void sdb__from_try_order(struct from *f, const struct select *core, double cost)
{
    uint8_t order[SOURCES_MOST];
    uint64_t needs;

    if (f->count < 2 || !core->order.count || sdb__from_limit(core) <= 0 || core->aggregates ||
        core->group.count || core->distinct)
        return;
    needs = sdb__from_needs(f, core->order.first->expr);
    if (!needs || needs & (needs - 1)) return;
    if (cost_in_order(f, core, (unsigned)__builtin_ctzll(needs), order) * DOUBT < cost) {
        memcpy(f->order, order, f->count);
    } else {
        f->wanted = INFINITY;
        f->yield = 0;
    }
}

bool sdb__from_groups(const struct from *f, const struct select *core, unsigned i, struct choice *c)
{
    if (!core->group.count || core->rolled || f->last_right >= 0 || !f->sources[i]->table ||
        c->hash)
        return false;
    for (const struct item *key = core->group.first; key; key = key->next)
        if (!sdb__expr_is_steady(key->expr, true)) return false;
    if (has_order_forwards(f, i, c, &core->group) || MUTANT(any_rows_stream)) return true;
    return may_order(f, core, i, c) && !core->having && !core->distinct &&
           take_limited(f, core, i, c);
}

bool sdb__from_order(const struct from *f, struct select *core, unsigned i, struct choice *c)
{
    struct match m;

    core->presorted = 0;
    if (!may_order(f, core, i, c)) return false;
    if (core->aggregates || core->group.count)
        return core->streams && !core->distinct && has_order_forwards(f, i, c, &core->order);
    if (core->distinct && !(has_all(&core->result, &core->order) &&
                            (has_all(&core->order, &core->result) || MUTANT(equal_rows_apart))))
        return false;
    m = match_order(f, i, c, &core->order);
    if (!m.whole && take_limited(f, core, i, c)) m = match_order(f, i, c, &core->order);
    if (!m.whole && !core->distinct) {
        const unsigned sorted = sdb__method_order(f, core, i, c);

        if (sorted < core->order.count) core->presorted = sorted;
        if (sorted) return sorted == core->order.count;
    }
    if (!m.whole && is_presorted(core, c, &m)) core->presorted = m.terms;
    if (!m.whole && !core->presorted) return false;
    c->backwards = m.backwards;
    c->nulls = m.nulls;
    return m.whole;
}
