/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_from.c: the operators for FROM and WHERE.
 *
 * Idea: sources are joined in the order that plan_choose.c has them in. Each term is tried as soon
 *   as all it needs is there; but one that runs a query for each row comes last of all.
 * A RIGHT or FULL JOIN keeps the rows of its right side, and gives those at last that no row on the
 *   left went with. WHERE is not looked at before the last of these.
 * Invariants: I1 the order is one that outer joins allow (plan_joins.c). I2 a term that led to rows
 *   is tried on them, too, unless the keys have said it all, it may say something else, or it
 *   runs a query.
 * Not here: more than 64 tables.
 */
#include <math.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/subquery.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/ops/keep.h"
#include "sql-lite-frontend/ops/merge_join.h"
#include "sql-lite-frontend/plan/key_probe.h"
#include "sql-lite-frontend/plan/plan_search.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/plan/plan_sources.h"

enum { SIFTED_LEAST = 4096 }; /* rows that a scan reads, for joins to tell it which they want */

static struct code *compile(struct from *f, const struct expr *x, const struct scope *scope)
{
    struct code *code = NULL;

    return sdb__compile(f->planner, x, scope, &code) == SDB_OK ? code : NULL;
}

/* Is WHERE tried only once source `i` has been joined? */
static bool is_late(const struct from *f, unsigned i)
{
    return f->sources[i]->join & JOIN_FULL || (int)i <= f->last_right;
}

/*
 * Does a term wait until rows are found among those that are kept; or, since it runs a query for
 * each row, until the other tables have left as few of them as they can? `there`: the sources.
 */
static bool waits(const struct from *f, const struct term *term, unsigned i, uint64_t there)
{
    struct expr *mine, *other;

    if (term->runs && term->only < 0 && there != UINT64_MAX >> (64 - f->count)) return true;
    if (f->waiting == WAIT_ALL && sdb__from_calls(term->expr)) return true;
    if (!term->outside || f->waiting == WAIT_NONE) return false;
    return f->waiting == WAIT_ALL || sdb__from_equation(f, term, i, &mine, &other);
}

/* The terms that can be tried now. `needs`: only those that need source `i`; then they are done. */
static struct code **take_terms(struct from *f, unsigned i, uint64_t there, bool where,
                                const struct scope *scope, unsigned *out_count)
{
    struct code **codes = sdb__plan_alloc(f->planner, f->term_count, sizeof *codes);
    double runs = f->planner->runs;

    *out_count = 0;
    for (unsigned t = 0; codes && t < 2 * f->term_count; t++) { /* queries after all others */
        struct term *term = &f->terms[t % f->term_count];

        if (term->done || term->runs != (t >= f->term_count) || term->needs & ~there) continue;
        if ((term->only >= 0 && term->only != (int)i) || (term->only < 0 && !where) ||
            waits(f, term, i, there))
            continue;
        term->done = true;
        if (term->runs) f->planner->runs = fmin(f->rows, f->wanted);
        codes[(*out_count)++] = compile(f, term->expr, scope);
        f->planner->runs = runs;
    }
    return f->planner->p->status == SDB_OK ? codes : NULL;
}

/* With room for one more. */
static struct code **compile_known(struct from *f, const struct choice *c,
                                   const struct scope *scope)
{
    struct code **codes = sdb__plan_alloc(f->planner, c->equal_count + 1, sizeof *codes);

    for (unsigned i = 0; codes && i < c->equal_count; i++)
        codes[i] = compile(f, c->equal[i], scope);
    return codes;
}

/*
 * Is a term true of all rows whose keys lie where it says? The path has the column's affinity
 * applied to what is known, and so must the comparison. `at`: the part of the key.
 */
static bool keys_say_all(const struct choice *c, unsigned at, const struct expr *known,
                         const struct expr *x)
{
    enum affinity mine;

    if (c->skipped || c->pattern || x->kind != EXPR_BINARY) return false;
    if (c->converts && at == c->equal_count) return false;
    if (!c->parts) return true;
    if (c->index && at == c->index->count) return false; /* a bound on the row's key */
    if (c->parts[at].expr ||
        (c->parts[at].collation != ORDERED_BYTES && c->parts[at].collation != ORDERED_TIMESTAMP))
        return false;
    mine = sdb__expr_affinity(x->left == known ? x->right : x->left);
    return mine >= AFFINITY_NUMERIC || mine == sdb__compare_affinity(x->left, x->right) ||
           MUTANT(converted_bound_trusted);
}

/*
 * Has a term that led to rows not be tried (I2). One with random() would not say the same again;
 * one with a query would have that planned and run a second time.
 */
static void spend(struct from *f, const struct choice *c, unsigned at, const struct expr *known,
                  const struct term *by)
{
    if (!known || (!keys_say_all(c, at, known, by->expr) && sdb__expr_is_steady(known, false) &&
                   !sdb__expr_has_select(known)))
        return;
    for (struct term *t = f->terms; t < terms_end(f); t++)
        t->done |= t->expr == by->expr && t->only == by->only;
}

struct code **sdb__from_filters(struct from *f, unsigned i, const struct choice *c,
                                struct scan_place place, unsigned *out_count)
{
    const struct scope scope = {f->sources[i]->bindings, f->sources[i]->binding_count, place.outer};

    if (f->planner->p->status != SDB_OK) return NULL;
    return take_terms(f, c->whole ? SOURCES_MOST : i, place.there, place.where, &scope, out_count);
}

/* The filters of a scan. A key list's equation takes the place of the IN term that it replaces. */
static struct code **scan_filters(struct from *f, unsigned i, const struct choice *c,
                                  struct scan_place place, unsigned *out_count)
{
    const struct scope scope = {f->sources[i]->bindings, f->sources[i]->binding_count, place.outer};
    struct code **filters;

    for (unsigned k = 0; k < c->equal_count || c->lists >> k; k++) {
        if (!(c->lists >> k & 1))
            spend(f, c, k, c->equal[k], c->equal_by[k]);
        else if (key_list_of(c->equal_by[k])->is_exact)
            f->terms[key_list_of(c->equal_by[k])->origin].done = true;
    }
    if (!c->converts) spend(f, c, c->equal_count, c->lower, c->lower_by);
    if (!c->converts) spend(f, c, c->equal_count, c->upper, c->upper_by);
    filters = sdb__from_filters(f, i, c, place, out_count);
    for (unsigned k = 0; filters && c->lists >> k; k++)
        if (c->lists >> k & 1 && key_list_of(c->equal_by[k])->is_exact &&
            !keys_say_all(c, k, c->equal[k], c->equal_by[k]->expr) && *out_count < f->term_count)
            filters[(*out_count)++] = compile(f, c->equal_by[k]->expr, &scope);
    return f->planner->p->status == SDB_OK ? filters : NULL;
}

static bool is_unconverted(const struct expr *known, const struct term *by)
{
    return known && sdb__expr_affinity(known) == AFFINITY_BLOB && by->expr->kind == EXPR_BINARY &&
           sdb__compare_affinity(by->expr->left, by->expr->right) <= AFFINITY_BLOB;
}

static uint32_t unconverted_values(const struct choice *c)
{
    uint32_t bits = (is_unconverted(c->lower, c->lower_by) ? UNCONVERTED_LOWER : 0) |
                    (is_unconverted(c->upper, c->upper_by) ? UNCONVERTED_UPPER : 0);

    for (unsigned k = 0; k < c->equal_count; k++)
        bits |= (uint32_t)is_unconverted(c->equal[k], c->equal_by[k]) << k;
    return bits;
}

/* A scan for one key. */
static struct op *build_path(struct from *f, unsigned i, const struct choice *c,
                             struct scan_place place)
{
    struct source *source = f->sources[i];
    const struct scope known = {NULL, 0, place.outer};
    struct path path = {.index = c->index, .one = c->one, .equal_count = c->equal_count,
                        .skipped = c->skipped, .pattern = c->pattern, .is = c->is,
                        .converts = c->converts, .is_converted_equal = c->is_converted_equal,
                        .later = sdb__later_parts(f, i, c), .lower_included = c->lower_included,
                        .upper_included = c->upper_included, .backwards = c->backwards,
                        .not_null = c->not_null && !c->pattern && !c->skipped,
                        .unconverted = unconverted_values(c)};
    struct code **filters;
    struct op *op;
    unsigned count;

    path.equal = compile_known(f, c, &known);
    if (c->lower) path.lower = compile(f, sdb__spelled_bound(f->planner->p, c, c->lower), &known);
    if (c->upper) path.upper = compile(f, sdb__spelled_bound(f->planner->p, c, c->upper), &known);
    filters = scan_filters(f, i, c, place, &count);
    if (!filters) return NULL;
    if (!count) path.distinct = c->distinct; /* a filter might reject a row */
    op = sdb__op_scan(f->planner, source, &path, filters, count);
    if (op) sdb__scan_set_order(op, c->order);
    return c->limits_each ? sdb__plan_first_rows(f->planner, op, f->core, place.outer) : op;
}

/* Loops over the values of the key lists in `lists`, around the scan. */
static struct op *build_lists(struct from *f, unsigned i, const struct choice *c, unsigned lists,
                              struct scan_place place)
{
    const struct key_list *list = key_list_of(c->equal_by[__builtin_ctz(lists)]);
    struct op *loop = sdb__list_loop_begin(f, i, list->values, &place.outer);

    if (!loop) return NULL;
    lists &= lists - 1;
    return sdb__list_loop_end(f, loop, lists ? build_lists(f, i, c, lists, place)
                                             : build_path(f, i, c, place));
}

struct op *sdb__rows_scan(struct from *f, unsigned i, const struct choice *c,
                          struct scan_place place)
{
    struct source *source = f->sources[i];
    struct op *op;

    if (c->exact) return sdb__exact_search_scan(f, i, c, place);
    if (c->method) return sdb__method_scan(f, i, c, place);
    source->bindings = sdb__scan_bindings(f->planner, source, &source->binding_count);
    op = c->lists ? build_lists(f, i, c, c->lists, place) : build_path(f, i, c, place);
    if (op) op->rows = c->rows;
    return op;
}

/* A table's rows by a path, which begins with what `outer` has. */
static struct op *build_scan(struct from *f, unsigned i, const struct choice *c,
                             struct cells *outer, uint64_t there, bool where)
{
    return f->sources[i]->table->method->scan(f, i, c, (struct scan_place){outer, there, where});
}

/* Rows of a function, called with what `outer` has. */
static struct op *build_call(struct from *f, unsigned i, struct cells *outer, uint64_t there,
                             bool where)
{
    const struct scope known = {NULL, 0, outer};
    struct op *op = sdb__op_call(f->planner, f->sources[i], &known);
    struct scope scope;
    struct code **filters;
    unsigned count;

    if (!op) return NULL;
    f->sources[i]->bindings = op->bindings;
    f->sources[i]->binding_count = op->width;
    scope = (struct scope){op->bindings, op->width, outer};
    filters = take_terms(f, i, there, where, &scope, &count);
    return filters ? sdb__op_filter(f->planner, op, filters, count, NULL, 0) : NULL;
}

/* Rows of a select, a view or a name of WITH; all those of a function. */
static struct op *build_select(struct from *f, struct source *source, struct cells *outer)
{
    struct op *op;
    const char *name;
    struct group *group;

    if (source->among) {
        op = sdb__op_among(f->planner, source, NULL);
        if (!op) return NULL;
        source->bindings = op->bindings;
        source->binding_count = op->width;
        return op;
    }
    name = source->alias ? source->alias : source->name ? source->name : "(subquery)";
    if (source->is_call) {
        op = sdb__op_call(f->planner, source, &(struct scope){NULL, 0, outer});
    } else if (source->with) {
        op = sdb__op_with(f->planner, source->with, source->number, !f->cells, outer);
    } else {
        group = sdb__group_begin(f->planner, "CO-ROUTINE ", name);
        if (!group) return NULL;
        op = sdb__subquery_planner.select(f->planner, source->select, outer, source->number);
        sdb__group_end(f->planner, group);
    }
    if (op) op = sdb__plan_real_affinity(f->planner, source, op);
    if (!op) return NULL;
    source->bindings = op->bindings;
    source->binding_count = op->width;
    return op;
}

/* What kept rows are found by: the columns that equal something known. */
static const struct hashing *build_hashing(struct from *f, unsigned i, const struct scope *mine,
                                           const struct scope *known)
{
    struct hashing *by = sdb__plan_alloc(f->planner, 1, sizeof *by);
    unsigned most = f->term_count;

    if (!by) return NULL;
    by->keys = sdb__plan_alloc(f->planner, most, sizeof *by->keys);
    by->probes = sdb__plan_alloc(f->planner, most, sizeof *by->probes);
    by->affinities = sdb__plan_alloc(f->planner, most, 1);
    by->collations = sdb__plan_alloc(f->planner, most, 1);
    by->matches_null = sdb__plan_alloc(f->planner, most, sizeof *by->matches_null);
    for (unsigned t = 0; f->planner->p->status == SDB_OK && t < 2 * most; t++) {
        const struct expr *x = f->terms[t % most].expr;
        struct expr *own, *other;

        if (!sdb__from_hashes(f, &f->terms[t % most], i, &own, &other) ||
            sdb__from_speculates(f, x) != (t >= most))
            continue;
        by->speculative += t >= most;
        by->computed += sdb__from_calls(own);
        by->affinities[by->count] = (uint8_t)sdb__compare_affinity(x->left, x->right);
        by->collations[by->count] = (uint8_t)sdb__compare_collation(x->left, x->right);
        by->matches_null[by->count] = x->op == OP_IS;
        by->keys[by->count] = compile(f, own, mine);
        by->probes[by->count++] = compile(f, other, known);
    }
    return by->count && f->planner->p->status == SDB_OK ? by : NULL;
}

/* The rows of a select of which all is true that is said of them and what is `there`. */
static struct op *build_filtered(struct from *f, unsigned i, struct cells *outer, uint64_t there,
                                 bool where)
{
    struct op *op = build_select(f, f->sources[i], outer);
    struct code **filters;
    struct scope scope;
    unsigned count;

    if (!op) return NULL;
    scope = (struct scope){op->bindings, op->width, outer};
    filters = take_terms(f, i, there, where, &scope, &count);
    return filters ? sdb__op_filter(f->planner, op, filters, count, NULL, 0) : NULL;
}

/* All rows of a source, read once; *out_mine: them, for what they are found by. */
static struct op *keep_rows(struct from *f, unsigned i, bool where, struct scope *out_mine)
{
    struct cells *cells = sdb__cells_within(f->planner, f->cells);
    struct choice all = f->own[i];
    struct op *child, *keep;

    if (!cells) return NULL;
    all.whole = f->sources[i]->join & JOIN_RIGHT;
    f->waiting = !f->placed || sdb__from_is_searched_from_outside(f, i) ? WAIT_ALL : WAIT_EQUATIONS;
    child = f->sources[i]->table ? build_scan(f, i, &all, cells, UINT64_C(1) << i, where)
            : all.whole          ? build_select(f, f->sources[i], cells)
                                 : build_filtered(f, i, cells, UINT64_C(1) << i, where);
    if (child && f->waiting == WAIT_ALL && where) child = sdb__from_prefilter(f, i, child);
    f->waiting = WAIT_NONE;
    keep = sdb__op_keep(f->planner, child, cells);
    if (keep && !f->sources[i]->with) sdb__keep_follow_writes(f->planner, keep);
    if (keep) *out_mine = (struct scope){child->bindings, child->width, cells};
    return keep;
}

static void build_search_of_kept(struct from *f, unsigned i, struct op *keep,
                                 const struct scope *known)
{
    const struct scope kept = {keep->bindings, keep->width, NULL};
    struct join_search found, *search;

    if (!sdb__from_search(f, i, true, &found)) return;
    search = sdb__plan_alloc(f->planner, 1, sizeof *search);
    if (!search) return;
    *search = found;
    for (struct search_key *k = search->keys; k < search->keys + RANGE_KEYS_MAX; k++)
        if (k->own.expr) k->own.code = compile(f, k->own.expr, &kept);
    for (struct search_bound *b = search->bounds; b < search->bounds + search->bound_count; b++)
        b->other.code = compile(f, b->other.expr, known);
    sdb__keep_search(keep, search, f->core && f->core->only_exists ? KEEP_ANY
                                   : f->wanted < INFINITY          ? KEEP_FIRST : KEEP_ALL);
}

static bool may_be_endless(const struct source *source)
{
    return source->is_call && source->function->list != sdb__json_each &&
           !(source->join & JOIN_RIGHT);
}

/* Whether a source can return its first rows without reading all of its input. */
static bool streams(const struct source *source)
{
    if (source->with && with_is_kept(source->with)) return true;
    for (const struct select *arm = source->select; arm; arm = arm->before) {
        const struct source *from = arm->from.first;

        if (!select_keeps_rows(arm) || arm->order.count ||
            (arm->before && arm->compound != COMPOUND_UNION_ALL) ||
            (from && (from->next || !streams(from))))
            return false;
    }
    return true;
}

/* Those that go with the row in `outer`. */
static struct op *build_kept(struct from *f, unsigned i, struct cells *outer, bool where)
{
    const struct table *table = f->sources[i]->table;
    const struct scope known = {NULL, 0, outer};
    struct scope mine, kept;
    const struct hashing *by;
    struct code **filters;
    struct op *keep = keep_rows(f, i, where, &mine);
    unsigned count;

    if (!keep) return NULL;
    by = build_hashing(f, i, &mine, &known);
    if (!by || sdb__from_has_window(f, i)) build_search_of_kept(f, i, keep, &known);
    kept = (struct scope){keep->bindings, keep->width, outer};
    filters = take_terms(f, i, f->placed | UINT64_C(1) << i, where, &kept, &count);
    if (!filters) return NULL;
    sdb__keep_by(keep, by, filters, count);
    if (may_be_endless(f->sources[i]) && f->core && f->core->limit) {
        sdb__keep_if_short(keep);
    } else if (!f->placed) {
        sdb__keep_late(keep, f->planner->runs > RUNS_FEW);
        if (by && by->computed == by->count && streams(f->sources[i]))
            sdb__keep_after_a_scan(keep, table && !table->spec ? 1 : ROWS);
    }
    if (f->sources[i]->join & JOIN_RIGHT && !sdb__keep_marks(f->planner, keep)) return NULL;
    return keep;
}

/* Has the first scan leave out rows for which source `i` has none that equals `probe`. */
static void push_down(struct from *f, struct op *join, unsigned i, const struct expr *probe)
{
    const struct source *first = f->sources[f->order[0]];

    if (f->scan && !f->cells && f->last_right < 0 && !(f->sources[i]->join & JOIN_LEFT) &&
        f->steps[0].cost > SIFTED_LEAST && probe->kind == EXPR_COLUMN &&
        probe->source == first->number && sdb__expr_affinity(probe) != AFFINITY_TEXT)
        sdb__hash_sift(join, f->scan, probe->column);
}

static struct op *build_hash(struct from *f, struct op *left, unsigned i, bool where)
{
    const struct scope known = {left->bindings, left->width, f->cells};
    struct scope mine, joined;
    struct op *join, *keep = keep_rows(f, i, where, &mine);
    const struct hashing *by = keep ? build_hashing(f, i, &mine, &known) : NULL;
    struct code **filters;
    struct expr *own, *other;
    unsigned count;

    if (!by) return NULL;
    sdb__keep_for_batches(keep, by);
    join = sdb__op_hash(f->planner, left, keep, by, f->sources[i]->join & JOIN_LEFT);
    if (!join) return NULL;
    for (unsigned t = 0; t < f->term_count; t++) {
        if (!sdb__from_equation(f, &f->terms[t], i, &own, &other)) continue;
        f->terms[t].done = true; /* it is true of what is found */
        if (by->count == 1) push_down(f, join, i, other);
    }
    joined = (struct scope){join->bindings, join->width, f->cells};
    filters = take_terms(f, i, f->placed | UINT64_C(1) << i, where, &joined, &count);
    if (!filters) return NULL;
    sdb__hash_filters(join, filters, count);
    return join;
}

static const struct binding *column_of(struct from *f, const struct op *op, const struct expr *x)
{
    const struct scope scope = {op->bindings, op->width, NULL};

    return sdb__scope_find(f->planner, &scope, x->source, x->column);
}

static struct op *build_merge(struct from *f, struct op *left, unsigned i, const struct merge *m,
                              bool where)
{
    struct scope *known = sdb__plan_alloc(f->planner, 1, sizeof *known);
    struct merging by = {.keys = sdb__plan_alloc(f->planner, m->count, sizeof *by.keys),
                         .cells = sdb__plan_alloc(f->planner, 1, sizeof *by.cells),
                         .count = m->count, .unique = m->unique,
                         .outer = f->sources[i]->join & JOIN_LEFT};
    struct op *right;

    if (!known || !by.keys || !by.cells) return NULL;
    *known = (struct scope){left->bindings, left->width, NULL};
    by.cells->outside = known;
    right = build_scan(f, i, &m->path, by.cells, UINT64_C(1) << i, where);
    if (!right) return NULL;
    for (unsigned k = 0; k < m->count; k++) {
        const struct merged *key = &m->keys[k];

        by.keys[k] = (struct merge_key){column_of(f, left, key->left),
                                        column_of(f, right, key->right), key->part->collation,
                                        key->part->descending};
        key->term->done = true;
    }
    return sdb__op_merge(f->planner, left, right, &by);
}

static struct op *build_first(struct from *f, unsigned i, const struct choice *c)
{
    const struct source *source = f->sources[i];
    uint64_t there = UINT64_C(1) << i;

    if (c->hash) return build_kept(f, i, f->cells, !is_late(f, i));
    if (c->method || c->lists) return build_scan(f, i, c, f->cells, there, !is_late(f, i));
    if (source->table) return f->scan = build_scan(f, i, c, f->cells, there, !is_late(f, i));
    if (source->is_call) return build_call(f, i, f->cells, there, !is_late(f, i));
    return build_filtered(f, i, f->cells, there, !is_late(f, i));
}

/* Are its rows made of those of other sources? */
static bool is_lateral(const struct from *f, const struct source *source)
{
    for (const struct item *arg = source->args.first; arg; arg = arg->next)
        if (sdb__from_needs(f, arg->expr)) return true;
    return source->lateral;
}

/* The rows of a table or subquery that a search finds for the row in `outer`. */
static struct op *build_search(struct from *f, unsigned i, const struct choice *c,
                               struct scan_place place)
{
    const double runs = f->planner->runs;
    struct op *op;

    if (f->sources[i]->table) return build_scan(f, i, c, place.outer, place.there, place.where);
    sdb__from_push_lookups(f, i);
    f->planner->runs = 0;
    op = build_filtered(f, i, place.outer, place.there, place.where);
    f->planner->runs = runs;
    return op;
}

/* Joins source `i`, whose rows are looked for anew for each row on the left. */
static struct op *build_join(struct from *f, struct op *left, unsigned i, const struct choice *c,
                             bool where)
{
    struct source *source = f->sources[i];
    uint64_t there = f->placed | UINT64_C(1) << i;
    const bool is_kept = source->join & JOIN_RIGHT || (source->is_call && c->hash);
    const bool runs_often = f->planner->runs_often;
    struct op *join, *right;
    struct cells *cells;
    unsigned width = 0;

    for (unsigned k = 0; k < source->column_count; k++)
        width += !source->table || source->columns[k].used;
    join = sdb__op_join(f->planner, left, f->cells, (enum join_kind)source->join, width, &cells);
    if (!join) return NULL;
    if (source->join & JOIN_RIGHT && is_lateral(f, source)) {
        sdb__parse_fail(f->planner->p, SDB_INVALID, source->at,
                        "%s references tables to its left, so it cannot be the right side of a "
                        "RIGHT or FULL JOIN",
                        source->lateral ? "LATERAL" : source->name);
        return NULL;
    }
    f->planner->runs_often |= source->lateral && fmin(left->rows, f->wanted) > RUNS_FEW;
    right = is_kept                   ? build_kept(f, i, cells, where)
            : source->is_call         ? build_call(f, i, cells, there, where)
            : source->lateral         ? build_filtered(f, i, cells, there, where)
            : c->by_key ? build_search(f, i, c, (struct scan_place){cells, there, where})
                        : build_kept(f, i, cells, where);
    f->planner->runs_often = runs_often;
    if (!right) return NULL;
    sdb__join_right(join, right);
    return join;
}

/* `rows`: of the left side, about. */
static struct op *build_next(struct from *f, struct op *left, double rows, unsigned i,
                             const struct choice *c)
{
    struct merge merge;
    bool late = is_late(f, i), batches = sdb__from_can_batch(f, i, c);
    bool merges = batches && sdb__from_merges(f, i, c, rows, &merge);
    struct code **filters;
    struct scope scope;
    struct op *join;
    unsigned count;

    if (!left) return NULL;
    join = merges                  ? build_merge(f, left, i, &merge, !late)
           : batches && !c->by_key ? build_hash(f, left, i, !late)
                                   : build_join(f, left, i, c, !late);
    if (!join || (!late && !merges) || (int)i < f->last_right) return join;
    scope = (struct scope){join->bindings, join->width, f->cells};
    filters = take_terms(f, i, f->placed | UINT64_C(1) << i, true, &scope, &count);
    return filters ? sdb__op_filter(f->planner, join, filters, count, NULL, 0) : NULL;
}

/* Terms that need no source: they are tried once, before anything is read. */
static struct op *build_gate(struct from *f, struct op *op, struct code **once, unsigned count)
{
    return count ? sdb__op_filter(f->planner, op, NULL, 0, once, count) : op;
}

/* Chooses the path of the first source, now that the join order is fixed. */
static void order_first(struct from *f, struct select *core, bool *out_ordered)
{
    const unsigned i = f->order[0];

    core->presorted = 0;
    core->is_approximate = false;
    core->streams = sdb__from_groups(f, core, i, f->steps, out_ordered);
    if (!core->aggregates && !core->group.count)
        *out_ordered = sdb__from_order(f, core, i, f->steps);
    if (core->distinct && sdb__from_distinct(f, core, f->steps)) *out_ordered = false;
    if (*out_ordered && core->limit && f->count == 1 && select_keeps_rows(core) &&
        sdb__from_limit(core) > 0)
        f->wanted = sdb__from_limit(core);
    if (f->planner->probes) sdb__probes_settle(f, f->wanted < INFINITY);
}

static struct op *build_all(struct from *f, struct select *core, bool *out_ordered)
{
    struct op *op = NULL;

    for (unsigned n = 0; n < f->count && f->planner->p->status == SDB_OK; n++) {
        unsigned i = f->order[n];
        double rows = f->rows;

        f->rows *= f->steps[n].rows;
        if (!n) order_first(f, core, out_ordered);
        op = n ? build_next(f, op, rows, i, &f->steps[n]) : build_first(f, i, &f->steps[n]);
        f->placed |= UINT64_C(1) << i;
        if (!op) return NULL;
    }
    return op;
}

bool sdb__from_read(struct from *f, const struct select *core)
{
    for (struct source *s = core->from.first; s; s = s->next) {
        if (f->count == SOURCES_MOST) {
            sdb__parse_fail(f->planner->p, SDB_LIMIT, s->at, "at most 64 tables in a join");
            return false;
        }
        if (s->join & JOIN_RIGHT) f->last_right = (int)f->count;
        f->sources[f->count++] = s;
    }
    sdb__from_say(f, core->where, -1);
    for (unsigned i = 0; i < f->count; i++)
        sdb__from_say(f, f->sources[i]->on, is_late(f, i) ? (int)i : -1);
    return f->planner->p->status == SDB_OK;
}

struct op *sdb__from_plan(struct from *f, struct select *core, bool *out_ordered)
{
    struct planner *planner = f->planner;
    struct cells *cells = f->cells;
    const struct scope none = {NULL, 0, cells};
    struct code **once;
    struct op *op;
    double cost;
    unsigned count;

    if (!sdb__from_read(f, core)) return NULL;
    sdb__from_note_sizes(f);
    for (const struct term *t = f->terms; t < terms_end(f); t++)
        if (t->only >= 0 && t->needs >> t->only > 1)
            sdb__parse_fail(planner->p, SDB_INVALID, t->expr->at,
                            "ON clause references tables to its right");
    if (f->term_count > 1) sdb__from_propagate_constants(f);
    if (f->term_count > 1) sdb__from_imply_arguments(f);
    if (f->count > 2) sdb__from_conclude(f);
    if (f->count > 1) sdb__from_imply_bounds(f);
    sdb__from_imply_members(f);
    sdb__from_judge_indexed(f, core);
    once = take_terms(f, SOURCES_MOST, 0, true, &none, &count);
    if (!once) return NULL;
    if (!f->count) return build_gate(f, sdb__op_one(planner), once, count);
    if (!core->order.count && !core->aggregates && !core->group.count && !core->distinct &&
        !core->windowed && core->limit)
        f->wanted = fmax(sdb__from_limit(core), 1);
    f->named = f->count;
    sdb__from_add_key_lists(f);
    if (f->count > 1 && planner_optimizes(planner, OPTIMIZE_PUSHDOWN))
        sdb__from_add_view_lookups(f);
    sdb__from_add_argument_lists(f);
    cost = sdb__from_order_joins(f);
    if (cost >= 0) cost = sdb__from_try_lists(f, cost);
    if (cost < 0) {
        sdb__parse_fail(planner->p, SDB_INVALID, core->at,
                        "a table-valued function or LATERAL subquery references tables to its "
                        "right");
        return NULL;
    }
    sdb__from_try_order(f, core, cost);
    if (f->count > 1) sdb__from_substitute_arguments(f);
    if (!sdb__from_take_steps(f)) return NULL;
    sdb__from_try_searches(f);
    sdb__from_sort_lists(f);
    op = build_all(f, core, out_ordered);
    return op ? build_gate(f, op, once, count) : NULL;
}
