/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_gapfill.c: GROUP BY time_bucket_gapfill(), with locf() and interpolate().
 *
 * The groups are sorted by their other keys and then by bucket. An operator reads them one row
 * ahead, and returns a row for each missing bucket: it has the keys, and NULL for the aggregates.
 * Each call of locf() or interpolate() becomes a further column of that operator. Where the range
 * (series_gap_range.c) is open, each series is filled up to its own first or last row.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/models/series/series_functions.h"
#include "sql-lite-frontend/models/series/series_plan.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/types/typed_expr.h"
#include "sql-lite-frontend/types/typed_value.h"

/* ---- the operator ------------------------------------------------------------------------- */

/* A column that locf() or interpolate() fills, and its last value in the series. */
struct fill {
    bool interpolates;
    struct value last;
    int64_t last_time;
    struct buffer bytes;
};

struct gapfill_op {
    struct op op;
    struct op *child;
    const struct gapfill *plan;
    struct code *width, *zone, **bounds;
    struct fill *fills; /* the last columns */
    unsigned fill_count;
    /* One run. */
    struct time_buckets buckets;
    int64_t first, last; /* the range; INT64_MIN where it is open */
    struct value like;   /* a time of the type that the buckets have */
    unsigned row;        /* of the child's batch: the next group */
    bool is_child_over, has_series, had_series;
    int64_t next; /* the first bucket of the series that has not been returned */
    struct value *keys;
    struct arena key_texts;
};

static const struct value *child_value(const struct gapfill_op *g, unsigned column)
{
    const struct binding *b = &g->child->bindings[column];

    return &b->values[g->row & b->mask];
}

static void gapfill_close(struct op *op)
{
    struct gapfill_op *g = (struct gapfill_op *)op;
    const sdb_allocator *allocator = op->eval.run->allocator;

    for (unsigned i = 0; i < g->fill_count; i++) sdb__buffer_done(allocator, &g->fills[i].bytes);
    sdb__arena_done(&g->key_texts);
    g->key_texts = (struct arena){.allocator = allocator};
}

/*
 * A bound may be written as any literal that a time is compared with, such as '2024-03'.
 * SDB_END: it is a date beyond all buckets, such as '9999-12-31', and so leaves the range open.
 */
static sdb_status time_of_bound(struct gapfill_op *g, struct value bound, int64_t *out_time)
{
    if (bound.type == VALUE_TEXT &&
        sdb__time_parse(bound.data, bound.size, out_time) == TIME_MALFORMED &&
        sdb__time_literal_parse(&g->op.eval.texts, true, &bound) == SDB_NOMEM)
        return SDB_NOMEM;
    if (bound.type == VALUE_TEXT &&
        sdb__time_parse(bound.data, bound.size, out_time) == TIME_OUT_OF_RANGE)
        return SDB_END;
    return sdb__series_time_of("time_bucket_gapfill", &bound, out_time);
}

static sdb_status read_range(struct gapfill_op *g)
{
    const char *name = "time_bucket_gapfill";
    const struct value *v, *zone = NULL;
    struct code *const *code = g->bounds;
    int64_t time, end;

    TRY(sdb__code_value(g->width, &g->op.eval, &v));
    if (g->zone) TRY(sdb__code_value(g->zone, &g->op.eval, &zone));
    TRY(sdb__series_buckets_of(g->op.eval.run, name, v, zone, &g->buckets));
    g->first = g->last = INT64_MIN;
    g->like = value_null();
    for (const struct gap_bound *bound = g->plan->bounds; bound; bound = bound->next) {
        const uint8_t op = bound->op;
        sdb_status status;

        TRY(sdb__code_value(*code++, &g->op.eval, &v));
        status = v->type == VALUE_NULL ? SDB_END : time_of_bound(g, *v, &time);
        if (status == SDB_END) continue;
        TRY(status);
        g->like.type = v->type;
        if (op == OP_GT || op == OP_GE) {
            sdb__time_bucket(&g->buckets, time, &time, &end);
            g->first = time_later(g->first, time);
        } else {
            time -= op == OP_LT;
            g->last = g->last == INT64_MIN ? time : time_earlier(g->last, time);
        }
    }
    return SDB_OK;
}

static sdb_status gapfill_open(struct op *op)
{
    struct gapfill_op *g = (struct gapfill_op *)op;

    g->is_child_over = g->has_series = g->had_series = false;
    TRY(read_range(g));
    TRY(op_open(g->child));
    g->row = g->child->count = 0;
    return SDB_OK;
}

static sdb_status is_same_series(const struct gapfill_op *g, bool *out_is_same)
{
    int order = 0;

    for (unsigned i = 0; i < g->plan->key_count && order == 0; i++)
        if (i != g->plan->key)
            TRY(collate_compare(g->op.eval.run, child_value(g, i), &g->keys[i],
                                g->plan->collations[i], &order));
    *out_is_same = order == 0;
    return SDB_OK;
}

static sdb_status begin_series(struct gapfill_op *g)
{
    sdb__arena_reset(&g->key_texts);
    for (unsigned i = 0; !g->is_child_over && i < g->plan->key_count; i++) {
        g->keys[i] = *child_value(g, i);
        TRY(sdb__value_keep(&g->key_texts, &g->keys[i]));
    }
    for (unsigned i = 0; i < g->fill_count; i++) g->fills[i].last = value_null();
    g->has_series = g->had_series = true;
    g->next = g->first;
    return SDB_OK;
}

static int64_t bucket_after(const struct gapfill_op *g, int64_t time)
{
    int64_t first, last;

    sdb__time_bucket(&g->buckets, time, &first, &last);
    return last + 1;
}

static sdb_status put_value(struct gapfill_op *g, unsigned column, struct value v)
{
    struct value *out = &g->op.bindings[column].values[g->op.count];

    *out = v;
    return sdb__value_keep(&g->op.eval.texts, out);
}

/* Returns a missing bucket. `later` is the time of the child's row, if that is in the series. */
static sdb_status put_gap(struct gapfill_op *g, const int64_t *later)
{
    const unsigned fills = g->op.width - g->fill_count;

    for (unsigned i = 0; i < fills; i++)
        TRY(put_value(g, i,
                      i < g->plan->key_count && i != g->plan->key ? g->keys[i] : value_null()));
    TRY(sdb__series_time_like(&g->op.eval.texts, g->next, &g->like,
                              &g->op.bindings[g->plan->key].values[g->op.count]));
    for (unsigned i = 0; i < g->fill_count; i++) {
        const struct fill *f = &g->fills[i];
        struct value v = f->interpolates ? value_null() : f->last;

        if (f->interpolates && later && value_is_number(&f->last) &&
            value_is_number(child_value(g, fills + i))) {
            const double from = sdb__value_double(&f->last);
            const double to = sdb__value_double(child_value(g, fills + i));

            v = value_real(from + (to - from) * (double)time_between(f->last_time, g->next) /
                                      (double)time_between(f->last_time, *later));
        }
        TRY(put_value(g, fills + i, v));
    }
    g->next = bucket_after(g, g->next);
    g->op.count++;
    return SDB_OK;
}

static sdb_status remember(struct gapfill_op *g, struct fill *f, const struct value *v,
                           int64_t time)
{
    f->last = *v;
    f->last_time = time;
    if (!value_is_bytes(v)) return SDB_OK;
    f->bytes.size = 0;
    TRY(sdb__buffer_append(g->op.eval.run->allocator, &f->bytes, v->data, v->size));
    f->last.data = v->size ? f->bytes.data : (const uint8_t *)"";
    return SDB_OK;
}

/* Returns the child's row. `time` is its bucket, or NULL if it has none. */
static sdb_status put_group(struct gapfill_op *g, const int64_t *time)
{
    const unsigned fills = g->op.width - g->fill_count;

    for (unsigned i = 0; i < g->op.width; i++) {
        const struct value *v = child_value(g, i);
        struct fill *f = i >= fills && time ? &g->fills[i - fills] : NULL;

        if (f && v->type != VALUE_NULL) TRY(remember(g, f, v, *time));
        TRY(put_value(g, i, f && !f->interpolates ? f->last : *v));
    }
    if (time) g->next = time_later(g->next, bucket_after(g, *time));
    g->row++;
    g->op.count++;
    return SDB_OK;
}

static sdb_status continue_series(struct gapfill_op *g)
{
    const struct value *bucket = child_value(g, g->plan->key);
    int64_t time;

    if (bucket->type == VALUE_NULL) return put_group(g, NULL);
    TRY(sdb__series_time_of("time_bucket_gapfill", bucket, &time));
    g->like.type = bucket->type;
    if (g->next != INT64_MIN && g->next < time && (g->last == INT64_MIN || g->next <= g->last))
        return put_gap(g, &time);
    return put_group(g, &time);
}

/* Adds at most one row, or returns SDB_END. */
static sdb_status advance(struct gapfill_op *g)
{
    bool is_same = false;

    if (!g->is_child_over && g->row == g->child->count) {
        const sdb_status status = op_next(g->child, ROWS);

        if (status != SDB_END) TRY(status);
        g->is_child_over = status == SDB_END;
        g->row = 0;
    }
    if (!g->has_series) {
        /* Without other keys, the buckets are returned even if there are no rows. */
        if (g->is_child_over && (g->had_series || g->plan->key_count > 1)) return SDB_END;
        return begin_series(g);
    }
    if (!g->is_child_over) TRY(is_same_series(g, &is_same));
    if (is_same) return continue_series(g);
    g->has_series = g->next != INT64_MIN && g->next <= g->last;
    return g->has_series ? put_gap(g, NULL) : SDB_OK;
}

static sdb_status gapfill_next(struct op *op, unsigned want)
{
    sdb_status status = SDB_OK;

    sdb__arena_reset(&op->eval.texts);
    for (op->count = 0; op->count < want && status == SDB_OK;)
        status = advance((struct gapfill_op *)op);
    return status == SDB_END && op->count ? SDB_OK : status;
}

static void gapfill_describe(const struct op *op, struct sql_text *to)
{
    (void)op;
    sdb__text_add(to, "FILL GAPS");
}

/* ---- planning ----------------------------------------------------------------------------- */

/* The columns of the groups, and then the argument of each fill. */
struct fill_columns {
    struct planner *planner;
    struct scope scope;
    struct code **codes;
    struct fill *fills;
    unsigned count;
    int source;
};

static bool is_fill(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->function && x->function->scalar == sdb__series_fill_misused;
}

static bool count_fill(void *count, struct expr *x)
{
    *(unsigned *)count += is_fill(x);
    return true;
}

static bool take_fill(void *context, struct expr *x)
{
    struct fill_columns *c = context;
    struct expr *value;

    if (!is_fill(x)) return true;
    value = x->list.first->expr;
    c->fills[c->count].interpolates = strcmp(x->function->name, "interpolate") == 0;
    if (c->fills[c->count].interpolates && value->strict.type == STRICT_DECIMAL)
        value = sdb__expr_plain_cast(c->planner->p, value, AFFINITY_REAL);
    if (c->planner->p->status != SDB_OK ||
        sdb__compile(c->planner, value, &c->scope, &c->codes[c->scope.count + c->count]) != SDB_OK)
        return false;
    *x = (struct expr){.kind = EXPR_COLUMN, .source = c->source, .column = (int)c->count++,
                       .was_computed = true, .at = x->at, .name = x->name};
    return true;
}

static void walk_results(const struct select *core, expr_fn fn, void *context)
{
    for (const struct item *i = core->result.first; i; i = i->next)
        (void)sdb__expr_walk(i->expr, fn, context);
    for (const struct item *i = core->order.first; i; i = i->next)
        (void)sdb__expr_walk(i->expr, fn, context);
    (void)sdb__expr_walk(core->having, fn, context);
}

/* The groups with their fills, in the order in which gaps are found. */
static struct op *plan_input(struct fill_columns *c, const struct gapfill *plan,
                             const struct select *core, struct op *groups)
{
    struct planner *planner = c->planner;
    const unsigned keys = plan->key_count;
    struct order *orders = sdb__plan_alloc(planner, keys, sizeof *orders);
    unsigned count = 0;

    walk_results(core, count_fill, &count);
    c->codes = sdb__plan_alloc(planner, groups->width + count, sizeof(struct code *));
    c->fills = sdb__plan_alloc(planner, count + 1, sizeof *c->fills);
    if (planner->p->status != SDB_OK) return NULL;
    for (unsigned i = 0; i < groups->width; i++) {
        const struct expr column = {.kind = EXPR_COLUMN, .source = groups->bindings[i].source,
                                    .column = groups->bindings[i].column};

        if (sdb__compile(planner, &column, &c->scope, &c->codes[i]) != SDB_OK) return NULL;
    }
    walk_results(core, take_fill, c);
    if (planner->p->status != SDB_OK) return NULL;
    for (unsigned i = 0; i < keys; i++) {
        const unsigned column = i == keys - 1 ? plan->key : i + (i >= plan->key);

        orders[i] = (struct order){.column = column, .collation = plan->collations[column]};
    }
    groups = sdb__op_project(planner, groups, c->codes, groups->width + c->count);
    return groups ? sdb__op_sort(planner, groups, orders, keys, 0, groups->width) : NULL;
}

struct op *sdb__series_gapfill(struct planner *planner, const void *state,
                               const struct select *core, struct op *groups, struct cells *cells)
{
    const struct gapfill *gapfill = state;
    static const struct op_kind kind = {.name = "gapfill", gapfill_open, gapfill_next,
                                        gapfill_close, gapfill_describe};
    struct fill_columns c = {.planner = planner, .scope = {groups->bindings, groups->width, cells},
                             .source = planner->next_source++};
    const struct scope constants = {NULL, 0, cells};
    struct op *child = plan_input(&c, gapfill, core, groups);
    struct gapfill_op *g = child ? sdb__op_new(planner, &kind, sizeof *g, child->width, true)
                                 : NULL;
    struct code **code;

    if (!g) return NULL;
    g->child = child;
    g->plan = gapfill;
    g->fills = c.fills;
    g->fill_count = c.count;
    g->key_texts.allocator = planner->run->allocator;
    g->keys = sdb__plan_alloc(planner, gapfill->key_count, sizeof *g->keys);
    g->op.rows = 2 * child->rows;
    for (unsigned i = 0; i < child->width; i++) {
        const bool is_group = i < groups->width;

        g->op.bindings[i].source = is_group ? groups->bindings[i].source : c.source;
        g->op.bindings[i].column = is_group ? groups->bindings[i].column : (int)(i - groups->width);
    }
    if (!g->keys || sdb__compile(planner, gapfill->width, &constants, &g->width) != SDB_OK)
        return NULL;
    if (gapfill->zone && sdb__compile(planner, gapfill->zone, &constants, &g->zone) != SDB_OK)
        return NULL;
    code = g->bounds = sdb__plan_alloc(planner, gapfill->bound_count + 1, sizeof(struct code *));
    for (const struct gap_bound *bound = gapfill->bounds; code && bound; bound = bound->next)
        if (sdb__compile(planner, bound->expr, &constants, code++) != SDB_OK) return NULL;
    return code ? &g->op : NULL;
}
