/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geo_index_scan.c: queries that use a spatial or a quadtree index.
 *
 * A predicate becomes one window, or two across the antimeridian. The index returns candidates, and
 * SQL evaluates the predicate for each.
 * An order by distance must be exact. The index returns rows by a lower bound of their distance.
 * Each is read and measured, and waits in a heap until the bound has passed its distance (Seidl and
 * Kriegel, "Optimal multi-step k-nearest neighbor search", 1998). Ties come in rowid order.
 */
#include <float.h>
#include <math.h>

#include "engine/base/heap.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/geo/geometry/geography.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/models/geo/geo_sql.h"
#include "sql-lite-frontend/models/spatial/geo_index.h"
#include "sql-lite-frontend/plan/cost.h"
#include "sql-lite-frontend/method/drift.h"

enum use { USE_BOXES, USE_ROUNDED_BOXES, USE_EQUALS, USE_GLOBE, USE_RADIUS, USE_NEAREST };

/* A function that the index serves. Its column is one of the first two arguments. */
struct form {
    const char *function;
    enum use use;
    unsigned operands;  /* besides the column; with `has_flag`, use_spheroid may follow */
    bool has_flag;
    enum geo_metric metric;
};

static const struct form forms[] = {
    {"st_intersects", USE_BOXES, 1, false, GEO_PLANAR},
    {"st_contains", USE_BOXES, 1, false, GEO_PLANAR},
    {"st_within", USE_BOXES, 1, false, GEO_PLANAR},
    {"st_covers", USE_BOXES, 1, false, GEO_PLANAR},
    {"st_coveredby", USE_BOXES, 1, false, GEO_PLANAR},
    {"st_touches", USE_BOXES, 1, false, GEO_PLANAR},
    {"st_crosses", USE_BOXES, 1, false, GEO_PLANAR},
    {"st_overlaps", USE_BOXES, 1, false, GEO_PLANAR},
    {"&&&", USE_ROUNDED_BOXES, 1, false, GEO_PLANAR},
    {"&&", USE_ROUNDED_BOXES, 1, false, GEO_PLANAR},
    {"st_intersects_geography", USE_GLOBE, 1, false, GEO_SPHERE},
    {"st_covers_geography", USE_GLOBE, 1, false, GEO_SPHERE},
    {"st_coveredby_geography", USE_GLOBE, 1, false, GEO_SPHERE},
    {"st_contains_geography", USE_GLOBE, 1, false, GEO_SPHERE},
    {"st_within_geography", USE_GLOBE, 1, false, GEO_SPHERE},
    {"st_touches_geography", USE_GLOBE, 1, false, GEO_SPHERE},
    {"st_crosses_geography", USE_GLOBE, 1, false, GEO_SPHERE},
    {"st_overlaps_geography", USE_GLOBE, 1, false, GEO_SPHERE},
    {"st_equals", USE_EQUALS, 1, false, GEO_PLANAR},
    {"st_dwithin", USE_RADIUS, 2, true, GEO_PLANAR},
    {"st_distance", USE_NEAREST, 1, true, GEO_PLANAR},
    {"st_distancesphere", USE_NEAREST, 1, false, GEO_SPHERE},
    {"st_distancespheroid", USE_NEAREST, 1, false, GEO_SPHEROID}};

/* Covers the rounding of two bounds to single precision. */
static double bound_below(double x)
{
    return fmax(x - fabs(x) * 4 * FLT_EPSILON - FLT_MIN, -DBL_MAX);
}

static struct geo_box widened(struct geo_box b)
{
    return (struct geo_box){.min_x = bound_below(b.min_x), .min_y = bound_below(b.min_y),
                            .max_x = -bound_below(-b.max_x), .max_y = -bound_below(-b.max_y)};
}

/* Covers the last bits in which the stored key of a row may differ from the computed one. */
#define DRIFT_MARGIN 1e-9

/* A scan returns the rows of each of its stages in turn. */
enum stage { STAGE_END, STAGE_EMPTY, STAGE_WINDOW, STAGE_SECOND_WINDOW, STAGE_NEAREST };

struct measured {
    double distance;
    int64_t rowid;
};

struct index_cursor {
    struct instance *instance;
    struct geo_index *index;
    struct run *run;
    struct rtree_io io;
    enum stage stages[3];
    unsigned stage;
    bool is_stage_open;

    struct buffer operand_bytes;
    struct geometry operand;
    unsigned position; /* of the column among the arguments */
    struct geo_origin origin;
    struct geo_env env;
    struct geo_box windows[2];

    sdb_cursor *empty_rows;
    struct rtree_cursor *rtree;
    struct quadtree_cursor quadtree;

    int64_t candidate;
    double bound; /* of `candidate` and all later rows; -1: there is no candidate */
    struct measured *heap;
    size_t heap_count, heap_capacity;
    uint64_t counted_bytes;
};

/* ---- planning ----------------------------------------------------------------------------- */

static const struct form *form_of(const struct method_term *term)
{
    if (term->op != TERM_CALL || !term->usable || term->is_user_function || term->column != 0 ||
        term->position > 1)
        return NULL;
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        const struct form *form = &forms[i];

        if (strcmp(form->function, term->function) == 0 && term->arg_count >= form->operands &&
            term->arg_count <= form->operands + form->has_flag)
            return form;
    }
    return NULL;
}

/* A window is preferred to an order: with both, the few rows that it selects are sorted. */
sdb_status sdb__geo_index_plan(struct instance *instance, struct method_path *path)
{
    enum { WINDOW_SELECTIVITY = 1000 };
    const struct form *form;

    (void)instance;
    for (unsigned i = 0; i < path->term_count; i++) {
        form = form_of(&path->terms[i]);
        if (!form || form->use == USE_NEAREST) continue;
        path->terms[i].used = true;
        path->verdict = PATH_FOUND;
        path->data = form;
        path->description = form->function;
        path->rows = 1 + path->table_rows / WINDOW_SELECTIVITY;
        path->cost = NEAR_SEARCH_COST + path->rows;
        return SDB_OK;
    }
    form = path->order_count ? form_of(&path->orders[0]) : NULL;
    if (!form || form->use != USE_NEAREST || path->orders[0].descending) return SDB_OK;
    path->orders[0].used = true;
    path->sorted = 1;
    path->verdict = PATH_FOUND;
    path->data = form;
    path->description = "nearest first";
    path->rows = path->table_rows;
    path->cost = NEAR_SEARCH_COST + DISTANCE_COST * path->rows;
    return SDB_OK;
}

/* ---- starting ----------------------------------------------------------------------------- */

static void set_stages(struct index_cursor *c, enum stage first, enum stage second)
{
    c->stages[0] = first;
    c->stages[1] = second;
    c->stages[2] = STAGE_END;
}

/* Reads the operands of a function whose result is not always NULL. */
static sdb_status read_operands(struct index_cursor *c, const struct form *form,
                                const struct method_term *term, enum geo_metric *out_metric)
{
    const struct value *flag = term->arg_count > form->operands ? term->args[form->operands] : NULL;

    TRY(sdb__geo_from_value(c->env.allocator, term->args[0], &c->operand_bytes, &c->operand));
    if (flag && (flag->type != VALUE_INT || (flag->i != 0 && flag->i != 1)))
        return FAIL(SDB_INVALID, "argument %u (use_spheroid) must be true or false",
                    form->operands + 2);
    *out_metric = !flag ? form->metric : flag->i ? GEO_SPHEROID : GEO_SPHERE;
    return SDB_OK;
}

static sdb_status start_radius(struct index_cursor *c, const struct value *radius,
                               enum geo_metric metric)
{
    struct geo_call call = {.args = {NULL, NULL, radius}, .count = 3};
    double distance;

    TRY(sdb__geo_sql_number(&call, 2, &distance));
    if (distance < 0) return FAIL(SDB_INVALID, "the distance must not be negative");
    if (geo_is_empty(&c->operand)) return SDB_OK;
    TRY(sdb__geo_origin(&c->operand, metric, &c->origin));
    set_stages(c, STAGE_WINDOW,
               sdb__geo_origin_boxes(&c->origin, distance, c->windows) == 2 ? STAGE_SECOND_WINDOW
                                                                            : STAGE_END);
    return SDB_OK;
}

static sdb_status choose_stages(struct index_cursor *c, const struct form *form,
                                const struct method_term *term)
{
    enum geo_metric metric = GEO_PLANAR;
    bool is_null = false;

    for (unsigned i = 0; i < term->arg_count; i++) is_null |= term->args[i]->type == VALUE_NULL;
    if (!is_null) TRY(read_operands(c, form, term, &metric));
    if (form->use == USE_NEAREST && (is_null || geo_is_empty(&c->operand))) {
        /* Every distance is NULL, so any order is right. */
        c->windows[0] = (struct geo_box){-INFINITY, -INFINITY, INFINITY, INFINITY};
        set_stages(c, STAGE_EMPTY, STAGE_WINDOW);
    } else if (form->use == USE_NEAREST) {
        TRY(sdb__geo_origin(&c->operand, metric, &c->origin));
        if (!geo_is_point(&c->operand)) TRY(sdb__geo_prepare(&c->env, &c->operand));
        if (term->nulls_last) set_stages(c, STAGE_NEAREST, STAGE_EMPTY);
        else set_stages(c, STAGE_EMPTY, STAGE_NEAREST);
    } else if (is_null) {
        return SDB_OK;
    } else if (form->use == USE_RADIUS) {
        return start_radius(c, term->args[1], metric);
    } else if (form->use == USE_GLOBE) {
        const struct value tolerance = value_real(GEOGRAPHY_TOLERANCE);

        return start_radius(c, &tolerance, metric);
    } else if (!geo_is_empty(&c->operand)) {
        c->windows[0] = form->use == USE_ROUNDED_BOXES ? widened(c->operand.box) : c->operand.box;
        set_stages(c, STAGE_WINDOW, STAGE_END);
    } else if (form->use == USE_EQUALS) {
        set_stages(c, STAGE_EMPTY, STAGE_END);
    }
    return SDB_OK;
}

static void release_operand(struct index_cursor *c)
{
    if (c->operand.prepared) sdb__geo_unprepare(&c->env, &c->operand);
    c->operand = (struct geometry){0};
}

sdb_status sdb__geo_index_start(struct instance *instance, const struct method_scan *scan,
                                void **cursor)
{
    const struct form *form = scan->path->data;
    const struct method_term *term =
        form->use == USE_NEAREST ? scan->path->orders : scan->path->terms;
    struct index_cursor *c = *cursor;

    if (!c) {
        c = *cursor = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
        if (!c) return SDB_NOMEM;
        c->instance = instance;
        c->index = instance->self;
        c->run = scan->run;
        c->env = (struct geo_env){.allocator = instance->allocator, .check = sdb__spatial_poll,
                                  .context = scan->run};
        c->quadtree = (struct quadtree_cursor){.poll = sdb__spatial_poll, .context = scan->run};
    }
    release_operand(c);
    set_stages(c, STAGE_END, STAGE_END);
    c->stage = 0;
    c->is_stage_open = false;
    c->io = instance_io(instance, scan->txn, scan->run);
    if (c->io.tree && !c->rtree) TRY(sdb__rtree_cursor_new(c->io.tree, &c->rtree));
    while (!term->used) term++;
    c->position = term->position;
    TRY(sdb__geo_sql_blame(form->function, choose_stages(c, form, term)));
    for (unsigned i = 0; instance->drift & DRIFT_KEYS && i < 2; i++)
        c->windows[i] = geo_index_widen(&c->windows[i], DRIFT_MARGIN);
    return SDB_OK;
}

void sdb__geo_index_close_cursor(void *cursor)
{
    struct index_cursor *c = cursor;
    const sdb_allocator *a = c->env.allocator;

    release_operand(c);
    sdb__geo_env_done(&c->env);
    sdb_cursor_close(c->empty_rows);
    sdb__rtree_cursor_free(c->rtree);
    sdb__quadtree_cursor_done(&c->quadtree);
    if (c->counted_bytes) ASIDE(sdb__run_hold(c->run, &c->counted_bytes, 0));
    sdb__buffer_done(a, &c->operand_bytes);
    sdb__mem_free(a, c->heap);
    sdb__mem_free(a, c);
}

/* ---- windows ------------------------------------------------------------------------------ */

static struct rtree_filter filter_for(const struct geo_box *window)
{
    int32_t box[GEO_INDEX_COLUMNS];
    struct rtree_filter filter;

    geo_index_round(window, box);
    sdb__rtree_filter_all(&filter);
    sdb__rtree_filter_intersects(&filter, box, GEO_INDEX_COLUMNS);
    return filter;
}

static sdb_status open_window(struct index_cursor *c, const struct geo_box *window)
{
    struct quadtree *q = &c->index->quadtree;
    struct rtree_filter filter;

    if (!c->rtree)
        return sdb__quadtree_search(&c->quadtree, q, c->io.txn, sdb__quadtree_window(q, window));
    filter = filter_for(window);
    return sdb__rtree_search(c->rtree, &c->io, &filter);
}

/* The second window skips what the first one has returned. */
static sdb_status next_in_window(struct index_cursor *c, bool is_second, int64_t *out_rowid)
{
    struct rtree_filter first;
    int32_t box[GEO_INDEX_COLUMNS];
    unsigned count;
    uint64_t cell;

    if (!c->rtree) {
        do TRY(sdb__quadtree_next(&c->quadtree, out_rowid, &cell));
        while (is_second &&
               sdb__cell_window_has(sdb__quadtree_window(&c->index->quadtree, c->windows), cell));
        return SDB_OK;
    }
    first = filter_for(c->windows);
    do TRY(sdb__rtree_next(c->rtree, 1, out_rowid, box, &count));
    while (is_second && rtree_filter_accepts(&first, box, GEO_INDEX_COLUMNS));
    return SDB_OK;
}

/* ---- nearest first ------------------------------------------------------------------------ */

struct heap_context {
    struct measured *items, held;
};

static bool item_before(const void *context, size_t a, size_t b)
{
    const struct heap_context *h = context;
    struct measured x = a == HEAP_HELD ? h->held : h->items[a];
    struct measured y = b == HEAP_HELD ? h->held : h->items[b];

    return x.distance < y.distance || (x.distance == y.distance && x.rowid < y.rowid);
}

static void item_move(void *context, size_t to, size_t from)
{
    struct heap_context *h = context;

    h->items[to] = h->items[from];
}

static void settle(struct index_cursor *c, size_t at, struct measured item)
{
    static const struct heap_rules rules = {item_before, item_move};
    struct heap_context h = {c->heap, item};

    c->heap[heap_settle(&rules, &h, c->heap_count, at)] = item;
}

static double bound_box(void *origin, const double *box)
{
    return sdb__geo_origin_bound(origin, &(struct geo_box){box[0], box[2], box[1], box[3]});
}

static sdb_status next_candidate(struct index_cursor *c)
{
    sdb_status status = c->rtree
                            ? sdb__rtree_next_nearest(c->rtree, &c->candidate, NULL, &c->bound)
                            : sdb__quadtree_next_nearest(&c->quadtree, &c->candidate, &c->bound);

    if (status == SDB_END) c->bound = -1;
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status open_nearest(struct index_cursor *c)
{
    c->heap_count = 0;
    if (c->rtree)
        TRY(sdb__rtree_search_nearest(
            c->rtree, &c->io, &(struct rtree_metric){.bound = bound_box, .context = &c->origin}));
    else
        TRY(sdb__quadtree_search_nearest(&c->quadtree, &c->index->quadtree, c->io.txn, &c->origin));
    return next_candidate(c);
}

/* Skips a row that this transaction has deleted or emptied since the scan began. */
static sdb_status measure_candidate(struct index_cursor *c)
{
    struct measured item = {.rowid = c->candidate};
    const struct value *keys;
    struct geometry g;
    sdb_status status = sdb__method_read_keys(c->instance, c->run, c->candidate, &keys);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    TRY(sdb__geo_index_read(c->instance, keys, &g));
    if (geo_is_empty(&g)) return SDB_OK;
    TRY(sdb__geo_distance(&c->env, c->position ? &c->operand : &g, c->position ? &g : &c->operand,
                          c->origin.metric, &item.distance));
    if (c->heap_count == c->heap_capacity) {
        TRY(sdb__mem_reserve(c->env.allocator, &c->heap, &c->heap_capacity, c->heap_count + 1,
                             sizeof item));
        TRY(sdb__run_hold(c->run, &c->counted_bytes, c->heap_capacity * sizeof item));
    }
    settle(c, c->heap_count++, item);
    return SDB_OK;
}

static sdb_status next_nearest(struct index_cursor *c, int64_t *out_rowid)
{
    while (c->bound >= 0 && (!c->heap_count || (c->heap[0].distance >= c->bound &&
                                                !MUTANT(nearest_trusts_the_bound)))) {
        TRY(run_check(c->run));
        TRY(measure_candidate(c));
        TRY(next_candidate(c));
    }
    if (!c->heap_count) return SDB_END;
    *out_rowid = c->heap[0].rowid;
    if (--c->heap_count) settle(c, 0, c->heap[c->heap_count]);
    return SDB_OK;
}

/* ---- stages ------------------------------------------------------------------------------- */

static sdb_status open_stage(struct index_cursor *c, enum stage stage)
{
    if (stage == STAGE_NEAREST) return open_nearest(c);
    if (stage != STAGE_EMPTY) return open_window(c, &c->windows[stage == STAGE_SECOND_WINDOW]);
    sdb_cursor_close(c->empty_rows);
    c->empty_rows = NULL;
    return sdb__geo_index_open_empty(c->instance, c->io.txn, &c->empty_rows);
}

/* Adds at least one row to the batch, or returns SDB_END. */
static sdb_status read_stage(struct index_cursor *c, enum stage stage, struct method_batch *batch)
{
    int64_t *rowids = batch->rowids + batch->count;
    unsigned count = 1;

    if (stage == STAGE_EMPTY) TRY(sdb__geo_index_next_empty(c->instance, c->empty_rows, rowids));
    else if (stage == STAGE_NEAREST) TRY(next_nearest(c, rowids));
    else if (stage == STAGE_WINDOW && c->rtree)
        TRY(sdb__rtree_next(c->rtree, batch->want - batch->count, rowids, NULL, &count));
    else TRY(next_in_window(c, stage == STAGE_SECOND_WINDOW, rowids));
    batch->count += count;
    return SDB_OK;
}

sdb_status sdb__geo_index_next(void *cursor, struct method_batch *batch)
{
    struct index_cursor *c = cursor;

    while (batch->count < batch->want && c->stages[c->stage] != STAGE_END) {
        sdb_status status;

        if (!c->is_stage_open) TRY(open_stage(c, c->stages[c->stage]));
        status = read_stage(c, c->stages[c->stage], batch);
        if (status < SDB_OK) return status;
        c->is_stage_open = status == SDB_OK;
        c->stage += status != SDB_OK;
    }
    return batch->count ? SDB_OK : SDB_END;
}
