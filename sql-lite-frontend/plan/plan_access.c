/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_access.c: chooses between searching a source for each row, and keeping its rows.
 *
 * A table offers its best path (plan_choose.c, plan_method.c). The alternative reads the source
 * once, and finds the kept rows by a hash table or a range index. Its cost is shared by the rows
 * before it and by the runs of a subquery.
 */
#include <math.h>

#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/plan/plan_search.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/types/spelled_keys.h"

enum { RUNS_SUPPOSED = 100 }; /* of a query that needs rows outside */
enum { SCAN_SHARE = 300 }; /* a search that costs this part of a scan grows with its table */
enum { ROW_BYTES = 64, VALUE_BYTES = 24 }; /* of a row that is kept */
enum { SCAN_COST_MIN = 64 }; /* a cheaper search is never taken for a scan */
enum { WIDE_SEARCH_ROWS = 16 };

/* The cost of reading all rows of a source. */
static double cost_of_scan(const struct from *f, unsigned i)
{
    for (const struct view_lookup *lookup = f->lookups; lookup; lookup = lookup->next)
        if (lookup->source == i) return lookup->scan_cost;
    return fmax(from_rows(f->sources[i]), ROWS_LEAST);
}

static void consider_lookups(const struct from *f, unsigned i, struct choice *best)
{
    for (const struct view_lookup *lookup = f->lookups; lookup; lookup = lookup->next)
        if (lookup->source == i && lookup->cost < best->cost &&
            (f->terms[lookup->term].needs & ~f->placed) == UINT64_C(1) << i)
            *best = (struct choice){.by_key = true, .cost = lookup->cost, .rows = lookup->rows};
}

static void consider_keys(const struct from *f, unsigned i, struct choice *best)
{
    if (f->sources[i]->table) f->sources[i]->table->method->consider(f, i, best);
    if (f->lookups) consider_lookups(f, i, best);
}

void sdb__from_alone(struct from *f, unsigned i, struct choice *out)
{
    uint64_t placed = f->placed;
    double rows = from_rows(f->sources[i]);

    f->placed = 0;
    f->alone = true;
    *out = (struct choice){.cost = cost_of_scan(f, i), .rows = rows * sdb__from_left(f, i, NULL)};
    consider_keys(f, i, out);
    f->alone = false;
    f->placed = placed;
}

/* Whether a search of an access method is a filtered scan, as of a column table by zone maps. */
static bool is_filtered_scan(const struct from *f, unsigned i, const struct choice *c)
{
    return c->method && !c->is_required && c->cost * SCAN_SHARE > from_rows(f->sources[i]) &&
           c->cost > SCAN_COST_MIN && !sdb__virtual_sorts_like_index(f->sources[i]->table);
}

/* Whether a path finds the rows of source `i` by a value of an earlier source or an outer row. */
static bool is_search(const struct from *f, unsigned i, const struct choice *c)
{
    for (unsigned k = 0; k < c->equal_count; k++)
        if (c->equal_by[k]->outside || c->equal_by[k]->needs & f->placed) return true;
    /* A search for a timestamp in a large index may be too slow to repeat without bound. */
    if (c->is_converted_equal && (c->converts != SPELLING_TIMESTAMP || c->cost < ROWS_LEAST))
        return c->lower_by->outside || c->lower_by->needs & f->placed;
    return c->by_key && !f->sources[i]->table;
}

/*
 * How many runs of a subquery share the cost of materializing source `i`. An index wins if their
 * number is unknown. A run that stops after its first rows counts by how far it reads.
 */
static double count_runs(const struct from *f, unsigned i)
{
    const double runs = f->planner->runs, count = runs > 0 ? fmax(runs, 1) : RUNS_SUPPOSED;
    struct choice c = {.cost = INFINITY};

    /* The number may be too low, and the first runs keep nothing anyway (sdb__keep_late). */
    if (!f->sources[i]->table && !f->placed && !f->lookups) return fmax(count, RUNS_FEW);
    if (runs > 0 && !(f->core && f->core->limit)) return count;
    consider_keys(f, i, &c);
    if (!is_search(f, i, &c)) return count;
    return runs > 0 ? fmax(runs * sdb__from_share_read(f, i, &c), 1) : 1;
}

/*
 * How often the rows of a source are asked for that are kept once: for each row before it, and, of
 * a query within another, again in each of its runs, unless the row outside says which they are.
 */
static double count_uses(const struct from *f, unsigned i)
{
    double uses = f->placed ? fmax(fmin(f->rows, f->wanted), 1) : 1;
    struct expr *mine;

    if (!f->cells || f->cells->runs_once) return uses;
    for (unsigned t = 0; f->placed && t < f->term_count; t++)
        if (f->terms[t].outside && f->terms[t].needs == UINT64_C(1) << i &&
            !sdb__from_finds(f, &f->terms[t], i, &mine))
            return uses;
    return uses * count_runs(f, i);
}

/* What it costs to keep a source's rows, as it is said of it alone which; and to ask for some. */
static double cost_of_keeping(const struct from *f, unsigned i, double *out_asking)
{
    const struct choice *alone = &f->own[i];
    const struct with *with = f->sources[i]->with;
    double bytes = ROW_BYTES;

    *out_asking = 0;
    if (with && with->recursive && f->wanted < INFINITY) return ENDLESS_COST; /* but for a LIMIT */
    for (unsigned k = 0; k < f->sources[i]->column_count; k++)
        bytes += f->sources[i]->columns[k].used ? VALUE_BYTES : 0;
    *out_asking = alone->rows * bytes > (double)f->planner->run->memory_most / 2 ? SPILL_COST : 0;
    return alone->cost + alone->rows * KEEP_COST;
}

static bool follows_only_tables(const struct from *f)
{
    for (unsigned i = 0; i < f->count; i++)
        if (f->placed >> i & 1 && !f->sources[i]->table) return false;
    return true;
}

static bool varies(const struct from *f, const struct term *term)
{
    return term->outside || term->needs & f->placed;
}

/* Whether a path is the same for all rows of earlier sources, and for all outer rows. */
static bool is_fixed_path(const struct from *f, unsigned i, const struct choice *c)
{
    for (const struct term *t = f->terms; c->method && t < terms_end(f); t++)
        if (varies(f, t) && sdb__method_uses_term(c->method, t)) return false;
    return !c->lists && !c->one && !is_search(f, i, c) && !(c->lower && varies(f, c->lower_by)) &&
           !(c->upper && varies(f, c->upper_by));
}

/* A search of an index's range does not yield to speculative keys, which may prove useless. */
static bool yields_to_speculation(const struct from *f, unsigned i, const struct choice *c)
{
    return !c->by_key || is_filtered_scan(f, i, c) || is_fixed_path(f, i, c) ||
           (c->equal_count && !c->lower && !c->upper);
}

/* Whether a method's search finds several rows, of which other join terms may leave few. */
static bool is_partial_search(const struct from *f, unsigned i, const struct choice *c)
{
    const double found = c->method && c->by_key ? sdb__method_path(c->method)->rows : 0;

    return found > 1 && (sdb__from_lacks_equation(f, i, c) ||
                         (found > WIDE_SEARCH_ROWS && sdb__from_has_window(f, i)));
}

/* Whether a range index of the kept rows would find fewer of them than the best path so far. */
static bool has_better_search(const struct from *f, unsigned i, const struct choice *best)
{
    const bool speculates = yields_to_speculation(f, i, best);
    struct join_search search;

    if ((best->converts && !best->is_converted_equal) || is_fixed_path(f, i, best) ||
        is_partial_search(f, i, best))
        return sdb__from_search(f, i, speculates, &search);
    if (best->by_key && !is_filtered_scan(f, i, best) &&
        (best->method || best->equal_count || !best->lower == !best->upper))
        return false;
    return sdb__from_search(f, i, speculates, &search) &&
           (!best->by_key || best->method || search.keys[1].own.expr);
}

/*
 * A hash or a range index of all rows pays if it is used more than once: for the rows so far, or
 * for the outer rows of a subquery.
 */
static void consider_hash(const struct from *f, unsigned i, double rows, struct choice *best)
{
    struct choice hash = {.hash = true, .rows = rows};
    double asking, uses;
    struct expr *mine;
    bool found = false;

    if (!f->placed && !f->cells) return;
    /* Between writes, only the rows of a materialized CTE stay the same. */
    if (f->planner->live && !(f->sources[i]->with && sdb__from_is_independent(f, i))) return;
    for (unsigned t = 0; t < f->term_count && !found; t++)
        found = sdb__from_finds(f, &f->terms[t], i, &mine) &&
                (f->placed || !sdb__from_calls(mine) || yields_to_speculation(f, i, best));
    if (!found && !has_better_search(f, i, best)) return;
    if (!f->placed && !f->sources[i]->table && !sdb__from_is_independent(f, i)) return;
    uses = count_uses(f, i);
    /* If the number of uses is a guess, repeated scans could cost without bound. */
    if ((is_filtered_scan(f, i, best) || is_partial_search(f, i, best)) &&
        (f->placed ? !follows_only_tables(f) : uses > 1))
        uses = fmax(uses, 4 * SCAN_SHARE);
    if (is_filtered_scan(f, i, best) && best->by_key) hash.rows = fmin(rows, best->rows);
    hash.cost = cost_of_keeping(f, i, &asking) / uses;
    hash.cost += (found ? HASH_COST : SEEK_COST) + asking + hash.rows * GIVE_COST;
    if (hash.cost < best->cost) *best = hash;
}

/* The rows of an independent function are kept, if a term can find them. */
static struct choice consider_call(const struct from *f, unsigned i)
{
    struct choice c = {.by_key = true, .rows = ROW_FUNCTION_ROWS, .cost = SEEK_COST};
    struct join_search search;
    struct expr *mine;

    if (f->planner->live || !f->sources[i]->is_call || (!f->placed && !f->cells)) return c;
    for (unsigned t = 0; t < f->term_count && !c.hash; t++)
        c.hash = sdb__from_finds(f, &f->terms[t], i, &mine);
    c.hash = (c.hash || sdb__from_search(f, i, true, &search)) && sdb__from_is_independent(f, i);
    if (c.hash)
        c.rows = 1;
    else if (!follows_only_tables(f) && sdb__from_is_independent(f, i))
        c.cost *= SCAN_SHARE; /* a cross product of sources whose sizes are unknown */
    return c;
}

void sdb__from_consider(const struct from *f, unsigned i, struct choice *best)
{
    double rows, asking;

    if (f->sources[i]->is_call || f->sources[i]->lateral) {
        *best = consider_call(f, i);
        return;
    }
    rows = sdb__from_fan(f, i) * sdb__from_left(f, i, NULL);
    *best = (struct choice){.rows = rows, .cost = cost_of_scan(f, i)};
    if (f->placed) {
        best->cost = cost_of_keeping(f, i, &asking) / count_uses(f, i);
        /* A cross product with a source of unknown size could cost without bound. */
        best->cost += f->own[i].rows * (follows_only_tables(f) ? 1 : SCAN_SHARE) + asking;
    }
    consider_keys(f, i, best);
    if (!best->is_required) consider_hash(f, i, rows, best);
    best->rows = fmin(best->rows, rows);
    if (best->rows < 1 && f->sources[i]->join & JOIN_LEFT) best->rows = 1;
}
