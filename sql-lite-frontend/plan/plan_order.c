/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_order.c: rows of the first source as ORDER BY wants them, so that nothing has to sort.
 *
 * Idea: a key or an index has its rows in an order, which may be followed either way. If the path
 *   that was chosen has the one that is wanted, it costs nothing. With a LIMIT another path may be
 *   better than the one that was chosen: it is left as soon as there are enough rows, or enough
 *   groups of them for GROUP BY or DISTINCT. That holds for a path that has only the first terms of
 *   ORDER BY, too: its rows are sorted, but none is read behind those that tie with the last one.
 *   Where NULL is wanted at the other end, the scan moves it there (ops/scan_order.c).
 *   Without a LIMIT, another path is taken only if the rows are so wide that a sort costs more.
 *   Of a join, the table that has the order may be made the first one for that.
 *   A path over a key list has no order, but each of its values needs to be read only up to the
 *   LIMIT if its rows come in order.
 * Invariants: I1 a column that the path has equal to something known is the same in all rows.
 * Costs: what choosing a path costs, once more with a LIMIT.
 */
#include <math.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/plan/key_probe.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/plan/plan_sources.h"
#include "sql-lite-frontend/plan/sample.h"

enum { LIMIT_SUPPOSED = 100 }; /* of one that is not known yet */
#define MAX_REGRET 16.0 /* a path in order may read at most so many times the rows of another */
enum { DISTINCT_ROWS = 32 }; /* for each value, from which a loose index scan pays */
#define DOUBT 2.0 /* rows that are wanted may all lie far behind: it has to be so much better */

/* The parts of a path's key; *out_unique: no two rows have all of them the same. */
static unsigned count_parts(const struct table *table, const struct choice *c, bool *out_unique)
{
    *out_unique = !c->index && table->without_rowid;
    return c->index ? c->index->count : table->without_rowid ? table->key_count : 0;
}

/* Is a part, or the row's number behind all of them (NULL), what an item of ORDER BY names? */
static bool is_item(const struct from *f, unsigned i, const struct part *part,
                    const struct item *item)
{
    const struct source *source = f->sources[i];
    const struct expr *x = without_collate(item->expr), *own;
    const int column = sdb__from_column(x, source);
    enum ordered_text collation;
    bool written;

    if (!part) return column == ROWID;
    if (part->expr) {
        own = column < ROWID ? sdb__from_over(f, source, part->expr) : NULL;
        if (!own || !sdb__expr_same(x, without_collate(own))) return false;
    } else if ((part->column == source->table->rowid ? ROWID : part->column) != column) {
        return false;
    }
    if (column == ROWID) return true;
    collation = sdb__expr_collation(item->expr, &written);
    return (int)sdb__collate_part(f->planner->schema, part) == (int)collation && !part->is_exact;
}

/* Does an item want NULL at the other end from where a key has it? */
static bool moves_nulls(const struct table *table, const struct part *part, const struct item *item)
{
    if (!part || !(item->descending ? item->nulls_first : item->nulls_last)) return false;
    return part->expr || (part->column != ROWID && part->column != table->rowid &&
                          !table->columns[part->column].not_null);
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
    uint16_t nulls;        /* as moved_nulls in struct scan_order */
    unsigned terms, parts; /* the first so many of the order, by so many of the key */
};

static struct match whole_if(struct match m, bool whole)
{
    m.whole = whole;
    return m;
}

/* Can the scan move the NULLs of key part `at`, if the path has any? */
static bool place_nulls(const struct choice *c, unsigned at, struct match *m)
{
    if (at == c->equal_count && (c->lower || c->upper || c->pattern || c->not_null)) return true;
    if (c->pattern || c->converts || at >= PARTS_MOST) return false;
    m->nulls |= (uint16_t)(1u << at);
    return true;
}

/* Whether an index already has a part of the primary key that follows its own parts. */
static bool is_repeated(const struct index *index, const struct part *key)
{
    for (unsigned k = 0; k < index->count; k++)
        if (parts_are_alike(&index->parts[k], key)) return true;
    return false;
}

/* Whether no two rows have the same values in an index, not even by NULL. */
static bool is_row_key(const struct index *index)
{
    for (unsigned k = 0; k < index->count; k++)
        if (index->parts[k].column < 0 || !index->table->columns[index->parts[k].column].not_null)
            return false;
    return index->unique && index->state == INDEX_READY;
}

/* How far the rows for one key of a path have an order. */
static struct match match_each(const struct from *f, unsigned i, const struct choice *c,
                               const struct items *order)
{
    const struct table *table = f->sources[i]->table;
    const unsigned own = c->index ? c->index->count : 0;
    const unsigned count = own + (table->without_rowid ? table->key_count : 0);
    struct match m = {.parts = c->equal_count};
    unsigned at = c->equal_count;

    if (c->skipped || c->method) return m;
    if (c->one) return whole_if(m, is_own(f, i, order->first));
    for (const struct item *o = order->first; o; o = o->next, m.terms++) {
        const struct part *part;
        bool turned, same = false;

        for (unsigned k = 0; k < c->equal_count && !same; k++)
            same = is_item(f, i, key_part_at(table, c->index, k), o);
        if (same) continue; /* I1 */
        while (own && at >= own && at < count && is_repeated(c->index, &table->key[at - own])) at++;
        if ((at == count && table->without_rowid) || (own && at >= own && is_row_key(c->index)))
            return whole_if(m, is_own(f, i, o));
        part = key_part_at(table, c->index, at);
        if (!is_item(f, i, part, o)) return m;
        turned = o->descending != (part && part->descending);
        if ((m.parts > c->equal_count && turned != m.backwards) || (turned && c->pattern)) return m;
        if (moves_nulls(table, part, o) && ((own && at >= own) || !place_nulls(c, at, &m)))
            return m;
        m.backwards = turned;
        m.parts++;
        at++;
        if (part) continue;
        m.terms++;
        return whole_if(m, is_own(f, i, o->next)); /* there is but one row with each number */
    }
    return whole_if(m, true);
}

static struct match match_order(const struct from *f, unsigned i, const struct choice *c,
                                const struct items *order)
{
    return c->lists && !MUTANT(key_list_taken_for_ordered) ? (struct match){.whole = false}
                                                           : match_each(f, i, c, order);
}

double sdb__limit_rows(const struct expr *limit, const struct expr *offset, const struct run *run)
{
    const struct expr *parts[] = {limit, offset};
    double rows = 0;

    if (!limit) return 0;
    for (unsigned i = 0; i < 2; i++) {
        if (!parts[i]) continue;
        if (parts[i]->kind == EXPR_UNARY) return 0; /* -1: all of them */
        if (run && parts[i]->kind == EXPR_PARAM &&
            (unsigned)parts[i]->column <= run_param_slots(run) &&
            value_is_number(&run->params[parts[i]->column - 1])) {
            const double bound = sdb__value_double(&run->params[parts[i]->column - 1]);

            if (bound < 0 && i == 0) return 0;
            rows += fmax(bound, 0);
            continue;
        }
        rows += parts[i]->kind == EXPR_VALUE && parts[i]->value.type == VALUE_INT
                    ? (double)parts[i]->value.i : LIMIT_SUPPOSED;
    }
    return rows + 1;
}

double sdb__from_limit(const struct select *core)
{
    return core->limit ? sdb__limit_rows(core->limit, core->offset, NULL) : 0;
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

    return m.whole && m.backwards == f->steps->backwards &&
           m.nulls == f->steps->order.moved_nulls;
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

/* Whether the rows for each value of a key list may be cut off at the LIMIT. */
static bool may_limit_each(const struct from *f, const struct select *core)
{
    return f->count == 1 && f->planner->limited == core && select_keeps_rows(core) &&
           sdb__limit_is_fixed(core->limit) && sdb__limit_is_fixed(core->offset);
}

/* A search for a path that is left after the LIMIT. */
struct limited_search {
    const struct select *core;
    const struct choice *chosen; /* the best path without a LIMIT */
    double max_visited;          /* the wanted rows may all come last, so the worst case counts */
    struct choice best;
    bool is_found;               /* `best` is one that is left early */
};

/* A path without an equality must pass the rows that one with it skips, such as a queue's past. */
static double risked_cost(const struct choice *c)
{
    return c->equal_count ? c->cost : c->cost * MAX_REGRET;
}

static void consider(const struct from *f, unsigned i, struct index *index, bool with_lists,
                     struct limited_search *s)
{
    const struct table *table = f->sources[i]->table;
    const struct select *core = s->core;
    struct choice c;
    struct match m;
    double left, part;

    if (s->chosen->is_required || !from_has_keys(f, i, index)) return;
    sdb__from_path(f, i, index, with_lists, &c);
    if (c.lists) consider(f, i, index, false, s);
    m = match_each(f, i, &c, &core->order);
    c.backwards = m.backwards;
    c.order.moved_nulls = m.nulls;
    c.limits_each = c.lists != 0;
    if (!m.whole && (c.lists || !is_presorted(core, &c, &m))) return;
    if (c.visited > s->max_visited) return;
    left = fmin(s->chosen->rows, c.rows); /* by the rest of WHERE */
    if (f->count > 1) left *= select_keeps_rows(core) ? f->yield : fmin(f->yield, 1);
    part = sdb__from_limit(core) * rows_each(f, core, i, &c) / fmax(left, 1);
    for (unsigned k = 0; c.lists >> k; k++)
        if (c.lists >> k & 1) part *= fmax(key_list_of(c.equal_by[k])->values->among_rows, 1);
    if (!m.whole && (index || table->without_rowid)) /* and those that tie with the last one */
        part += sdb__estimate_alike(f->planner, table, index,
                                    index && m.parts > index->count ? index->count : m.parts) /
                fmax(c.rows, 1);
    c.cost *= fmin(part, 1);
    c.rows = s->chosen->rows;
    if (s->is_found ? risked_cost(&c) >= risked_cost(&s->best) : c.cost >= s->best.cost) return;
    s->best = c;
    s->is_found = true;
}

static void consider_all(const struct from *f, unsigned i, struct limited_search *s)
{
    const bool with_lists = f->lists && may_limit_each(f, s->core);

    consider(f, i, NULL, with_lists, s);
    for (struct index *index = f->sources[i]->table->indexes; index; index = index->next)
        consider(f, i, index, with_lists, s);
}

/* The most rows that a path in order may have, beside a plan of this cost that reads `rows`. */
static double max_visited(double cost, double rows)
{
    return MAX_REGRET * fmax(cost / FETCH_COST, rows);
}

/* Makes `c` a path in the order of ORDER BY, if a LIMIT makes that better. */
static bool take_limited(const struct from *f, const struct select *core, unsigned i,
                         struct choice *c)
{
    struct limited_search s = {core, c, INFINITY, *c, false};

    if (sdb__from_limit(core) <= 0 || (f->count > 1 && f->yield <= 0)) return false;
    if (f->count == 1 && c->by_key && !c->method) /* an unknown value may be a rare one */
        s.max_visited = c->is_guess && (c->equal_count || c->is_converted_equal) && !c->skipped
                            ? c->visited : max_visited(c->cost, c->visited);
    consider_all(f, i, &s);
    if (s.best.cost >= c->cost) return false;
    *c = s.best;
    return true;
}

/*
 * Makes `c` an index in the order of ORDER BY, if sorting the bytes of the result costs more than
 * fetching its rows.
 */
static bool take_for_wide_rows(const struct from *f, const struct select *core, unsigned i,
                               struct choice *c)
{
    const struct table *table = f->sources[i]->table;
    const double reading = c->by_key ? c->cost : (double)table->rows;
    struct choice best = {.cost = INFINITY};
    double bytes;

    if (c->method || c->one || table->method != &sdb__row_tables) return false;
    for (struct index *index = table->indexes; index; index = index->next) {
        struct choice other;

        if (!from_has_keys(f, i, index)) continue;
        sdb__from_path(f, i, index, false, &other);
        if (!match_order(f, i, &other, &core->order).whole || other.cost >= best.cost ||
            other.converts || other.equal_count == index->count ||
            (c->by_key && other.visited > 2 * c->visited))
            continue;
        best = other;
        best.order.has_wide_rows = true;
    }
    if (!best.index) return false;
    bytes = sdb__sample_result_bytes(f->planner, f->sources[i], &core->result);
    /* A sort for a LIMIT copies few rows, but it does read the chunks of all. */
    if ((sdb__from_limit(core) > 0 && bytes < CHUNKED_VALUE_MIN) ||
        fmax(best.cost - reading, c->rows * FETCH_COST / 2) * SORTED_BYTES >= c->rows * bytes)
        return false;
    best.rows = c->rows;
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

/* ---- groups and DISTINCT ------------------------------------------------------------------ */

static bool may_stream(const struct from *f, const struct select *core)
{
    if (!core->group.count || core->rolled || f->last_right >= 0) return false;
    for (const struct item *key = core->group.first; key; key = key->next)
        if (!sdb__expr_is_steady(key->expr, true)) return false;
    return true;
}

static bool append_item(struct parse *p, struct items *list, const struct item *item)
{
    *list = sdb__parse_add(p, *list, item->expr, (struct token){0});
    if (p->status != SDB_OK) return false;
    *list->last = *item;
    list->last->next = NULL;
    return true;
}

/*
 * For a grouped query with a LIMIT, sets *out to a copy whose ORDER BY has exactly the group keys,
 * in an order that satisfies the query's own. False: there is none.
 */
static bool order_by_groups(const struct from *f, const struct select *core, struct select *out)
{
    const struct item *o = core->order.first;
    struct parse *p = f->planner->p;
    struct items order = {0};

    if (sdb__from_limit(core) <= 0 || core->before || core->windowed || core->distinct ||
        !may_stream(f, core))
        return false;
    for (; o && items_have(&core->group, o->expr); o = o->next)
        if (!append_item(p, &order, o)) return false;
    if (o && !has_all(&order, &core->group)) return false;
    for (const struct item *key = core->group.first; key; key = key->next)
        if (!items_have(&order, key->expr) && !append_item(p, &order, key)) return false;
    *out = *core;
    out->order = order;
    return true;
}

bool sdb__from_groups(const struct from *f, const struct select *core, unsigned i, struct choice *c,
                      bool *out_ordered)
{
    struct select by_keys;

    if (!core->group.count || !f->sources[i]->table || c->hash || !may_stream(f, core))
        return false;
    if (order_by_groups(f, core, &by_keys)) {
        struct match m = match_order(f, i, c, &by_keys.order);
        struct choice sorted = *c;

        if (!m.whole && take_limited(f, &by_keys, i, c)) m = match_order(f, i, c, &by_keys.order);
        if (m.whole) {
            c->backwards = m.backwards;
            c->order.moved_nulls = m.nulls;
            return *out_ordered = true;
        }
        if (sdb__virtual_sorts_like_index(f->sources[i]->table) &&
            sdb__method_order(f, &by_keys, i, &sorted) == by_keys.order.count) {
            *c = sorted;
            return *out_ordered = true;
        }
    }
    if (!has_order_forwards(f, i, c, &core->group) && !MUTANT(any_rows_stream)) return false;
    *out_ordered = may_order(f, core, i, c) && !core->distinct &&
                   has_order_forwards(f, i, c, &core->order);
    return true;
}

/* Whether a list has all parts of a key; NULL stands for the rowid. */
static bool has_parts(const struct from *f, unsigned i, const struct items *list,
                      const struct part *parts, unsigned count)
{
    for (unsigned k = 0; k < count; k++) {
        const struct item *x = list->first;

        while (x && !is_item(f, i, parts ? &parts[k] : NULL, x)) x = x->next;
        if (!x) return false;
    }
    return true;
}

/* Whether equal rows of a DISTINCT are adjacent when source `i` comes in the order of ORDER BY. */
static bool has_duplicates_adjacent(const struct from *f, const struct select *core, unsigned i)
{
    const struct table *table = f->sources[i]->table;

    if (has_all(&core->result, &core->order) &&
        (has_all(&core->order, &core->result) || MUTANT(equal_rows_apart)))
        return true;
    if (!is_own(f, i, core->result.first) || !is_own(f, i, core->order.first)) return false;
    for (const struct item *x = core->result.first; x; x = x->next)
        if (!sdb__expr_is_steady(x->expr, true)) return false;
    if (table->without_rowid ? has_parts(f, i, &core->result, table->key, table->key_count)
                             : has_parts(f, i, &core->result, NULL, 1))
        return true;
    for (const struct index *index = table->indexes; index; index = index->next)
        if (!index->where && !index->spec && is_row_key(index) &&
            has_parts(f, i, &core->result, index->parts, index->count))
            return true;
    return false;
}

/* The number of leading key parts that are exactly the result's expressions, or 0. */
static unsigned count_distinct_parts(const struct from *f, const struct select *core,
                                     const struct choice *c)
{
    bool unique;
    const unsigned count = count_parts(f->sources[0]->table, c, &unique);
    uint32_t named = ((uint32_t)1 << c->equal_count) - 1;

    for (const struct item *x = core->result.first; x; x = x->next) {
        unsigned k = 0;

        while (k < count && k < PARTS_MOST && !is_item(f, 0, &c->parts[k], x)) k++;
        if (k == count || k == PARTS_MOST) return 0;
        named |= (uint32_t)1 << k;
    }
    return named & (named + 1) ? 0 : (unsigned)__builtin_popcount(named);
}

static bool try_distinct(const struct from *f, const struct select *core, struct choice *c)
{
    const unsigned used = c->equal_count + (c->lower != NULL) + (c->upper != NULL);
    unsigned parts;

    if (!c->parts || c->one || c->backwards || c->order.moved_nulls || c->lists || c->skipped ||
        c->pattern || c->method || c->converts || f->term_count > used)
        return false;
    parts = count_distinct_parts(f, core, c);
    if (!parts ||
        sdb__estimate_alike(f->planner, f->sources[0]->table, c->index, parts) < DISTINCT_ROWS)
        return false;
    c->distinct = parts;
    return true;
}

bool sdb__from_distinct(const struct from *f, const struct select *core, struct choice *c)
{
    const struct table *table = f->sources[0]->table;
    struct index *index = NULL;

    if (f->count > 1 || !table || core->aggregates || core->group.count || core->windowed ||
        c->hash || c->method || !has_all(&core->result, &core->order) ||
        c->one || try_distinct(f, core, c))
        return false;
    do {
        struct choice other = {.by_key = false};

        if (from_has_keys(f, 0, index)) sdb__from_path(f, 0, index, false, &other);
        if (other.by_key && try_distinct(f, core, &other)) {
            *c = other;
            return true;
        }
        index = index ? index->next : table->indexes;
    } while (index);
    return false;
}

/* ---- the first source --------------------------------------------------------------------- */

/* All pages of an approximate order must come from one plan, so the OFFSET does not count. */
static double page_rows(const struct from *f, const struct select *core)
{
    struct select page = *core;

    page.offset = NULL;
    return sdb__probe_limit(f, &page);
}

/* The exact alternative to an approximate order reads every row, so it can decide a join order. */
static void consider_method_order(const struct from *f, unsigned i, double rows,
                                  struct limited_search *s)
{
    const bool is_like_index = sdb__virtual_sorts_like_index(f->sources[i]->table);
    struct choice c = *s->chosen;

    if (s->core->distinct || !select_keeps_rows(s->core) ||
        (f->sources[i]->table->spec && !is_like_index) || !sdb__method_order(f, s->core, i, &c) ||
        !(is_like_index || sdb__method_path(c.method)->is_approximate))
        return;
    c.cost *= fmin((is_like_index ? sdb__from_limit(s->core) : page_rows(f, s->core)) /
                   fmax(rows, 1), 1);
    if (c.cost < s->best.cost) s->best = c;
}

/* What a join costs that begins with source `i`, in the order of ORDER BY, and is left early. */
static double cost_in_order(struct from *f, const struct select *core, unsigned i, double other,
                            uint8_t *order)
{
    struct choice first;
    struct limited_search s = {core, &first, max_visited(other, 0), {.cost = INFINITY}, false};
    double rows, part, cost = sdb__from_order_behind(f, i, order, &first, &rows);

    if (cost < 0 || !may_order(f, core, i, &first)) return INFINITY;
    if (core->distinct && !has_duplicates_adjacent(f, core, i)) return INFINITY;
    f->yield = rows / fmax(first.rows, 0.01);
    consider_all(f, i, &s);
    consider_method_order(f, i, rows, &s);
    if (s.best.cost >= INFINITY) return INFINITY;
    if (!select_keeps_rows(core)) rows = fmin(rows, first.rows) / rows_each(f, core, i, &s.best);
    part = fmin(sdb__from_limit(core) / rows, 1);
    f->wanted = fmax(first.rows * part, 1); /* for so few it does not pay to keep other tables */
    cost = sdb__from_order_behind(f, i, order, &first, &rows);
    return cost < 0 ? INFINITY : s.best.cost + (cost - first.cost) * part;
}

void sdb__from_try_order(struct from *f, const struct select *core, double cost)
{
    uint8_t order[SOURCES_MOST];
    struct select by_keys;
    uint64_t needs;

    if (f->count < 2 || sdb__from_limit(core) <= 0) return;
    if (order_by_groups(f, core, &by_keys))
        core = &by_keys;
    else if (!core->order.count || core->aggregates || core->group.count)
        return;
    needs = sdb__from_needs(f, core->order.first->expr);
    if (!needs || needs & (needs - 1)) return;
    if (cost_in_order(f, core, (unsigned)__builtin_ctzll(needs), cost, order) * DOUBT < cost) {
        memcpy(f->order, order, f->count);
    } else {
        f->wanted = INFINITY;
        f->yield = 0;
    }
}

bool sdb__from_order(const struct from *f, struct select *core, unsigned i, struct choice *c)
{
    struct match m;

    if (!may_order(f, core, i, c) || (core->distinct && !has_duplicates_adjacent(f, core, i)))
        return false;
    m = match_order(f, i, c, &core->order);
    if ((!m.whole || (!c->equal_count && f->term_count && f->sources[i]->table->indexes)) &&
        take_limited(f, core, i, c))
        m = match_order(f, i, c, &core->order);
    if (c->limits_each) return false;
    if (!m.whole && take_for_wide_rows(f, core, i, c)) m = match_order(f, i, c, &core->order);
    if (!m.whole && !core->distinct) {
        const struct choice unordered = *c;
        const unsigned sorted = sdb__method_order(f, core, i, c);
        const bool is_whole = sorted == core->order.count &&
                              !sdb__method_path(c->method)->is_resorted;

        if (!is_whole) core->presorted = sorted;
        core->is_approximate = sorted && sdb__method_path(c->method)->is_resorted;
        if (core->is_approximate) c->exact = sdb__exact_search(f, core, i, c, &unordered);
        if (sorted) return is_whole;
    }
    if (!m.whole && is_presorted(core, c, &m)) core->presorted = m.terms;
    if (!m.whole && !core->presorted) return false;
    c->backwards = m.backwards;
    c->order.moved_nulls = m.nulls;
    return m.whole;
}
