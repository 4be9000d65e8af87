/* SPDX-License-Identifier: Apache-2.0 */
/*
 * window_limit.c: reads only the input rows that the first results of window functions need.
 *
 * Idea: if all windows have the same keys (PARTITION BY, then ORDER BY), the query is ordered like
 *   them, and the input comes in that order, then the first N results depend on a prefix of the
 *   input: N rows, the peers of the last one, the rows that lead() or a frame looks ahead to, and
 *   their peers. For a frame that reaches the end of its partition, the whole partition counts as
 *   peers. An operator below the windows ends the input there.
 * Invariants: I1 rows after the first peers may get wrong values. They sort strictly after the
 *   first N rows, so the LIMIT drops them.
 * Costs: one key for each row from row N on.
 */
#include "sql-lite-frontend/plan/select/window_limit.h"

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/plan/plan_from.h"

enum { LOOKAHEAD_MAX = 1 << 20 };

/* ---- the operator ------------------------------------------------------------------------- */

enum phase { FIRST_ROWS, FIRST_PEERS, LOOKAHEAD, LAST_PEERS, ENDED };

struct prefix_op {
    struct op op;
    struct op *child;
    struct code *limit, *offset; /* offset may be NULL */
    struct code **keys;          /* equal in peers */
    uint8_t *collations;
    unsigned key_count;
    uint64_t lookahead;
    enum phase phase;
    uint64_t left;               /* rows in FIRST_ROWS or LOOKAHEAD */
    struct buffer key, last;
};

/* A LIMIT or OFFSET, or -1. The limit operator above reports an invalid one. */
static sdb_status read_count(struct prefix_op *x, struct code *code, int64_t *out)
{
    const struct value *value;
    struct value number;

    TRY(sdb__code_value(code, &x->op.eval, &value));
    number = *value;
    TRY(sdb__value_apply(&x->op.eval.texts, AFFINITY_INTEGER, &number));
    *out = number.type == VALUE_INT ? number.i : -1;
    return SDB_OK;
}

static sdb_status prefix_open(struct op *op)
{
    struct prefix_op *x = (struct prefix_op *)op;
    int64_t limit, offset = 0;

    TRY(read_count(x, x->limit, &limit));
    if (x->offset) TRY(read_count(x, x->offset, &offset));
    x->left = limit <= 0 ? UINT64_MAX : (uint64_t)limit + (uint64_t)(offset > 0 ? offset : 0);
    x->phase = FIRST_ROWS;
    return op_open(x->child);
}

static sdb_status make_key(struct prefix_op *x, unsigned row, struct buffer *to)
{
    to->size = 0;
    for (unsigned i = 0; i < x->key_count; i++)
        TRY(collate_key(x->op.eval.run, to, code_at(x->keys[i], row), x->collations[i]));
    return SDB_OK;
}

/* Takes one more row, unless that makes the phase ENDED. */
static sdb_status advance(struct prefix_op *x, unsigned row)
{
    if (x->phase == FIRST_PEERS || x->phase == LAST_PEERS) {
        TRY(make_key(x, row, &x->key));
        if (compare_bytes(x->key.data, x->key.size, x->last.data, x->last.size) == 0 &&
            !MUTANT(window_input_cut_among_peers))
            return SDB_OK;
        x->phase = x->phase == FIRST_PEERS && x->lookahead ? LOOKAHEAD : ENDED;
        x->left = x->lookahead;
    }
    if (x->phase == ENDED || --x->left) return SDB_OK;
    x->phase = x->phase == FIRST_ROWS ? FIRST_PEERS : LAST_PEERS;
    return make_key(x, row, &x->last);
}

static sdb_status prefix_next(struct op *op, unsigned want)
{
    struct prefix_op *x = (struct prefix_op *)op;

    if (x->phase == ENDED) return SDB_END;
    if (x->phase == FIRST_ROWS && x->left < want) want = (unsigned)x->left + 1;
    TRY(op_read(x->child, want, false));
    if (x->phase == FIRST_ROWS && x->left > x->child->count) {
        x->left -= op->count = x->child->count;
        return SDB_OK;
    }
    sdb__arena_reset(&op->eval.texts);
    for (unsigned i = 0; i < x->key_count; i++)
        TRY(code_run(x->keys[i], &op->eval, sdb__all_rows, x->child->count));
    for (op->count = 0; op->count < x->child->count; op->count++) {
        TRY(advance(x, op->count));
        if (x->phase == ENDED) break;
    }
    return op->count ? SDB_OK : SDB_END;
}

static void prefix_close(struct op *op)
{
    struct prefix_op *x = (struct prefix_op *)op;

    sdb__buffer_done(op->eval.run->allocator, &x->key);
    sdb__buffer_done(op->eval.run->allocator, &x->last);
}

/* ---- planning ----------------------------------------------------------------------------- */

/* How far the calls look beyond the current row. */
struct reach {
    struct items keys;
    unsigned peer_keys; /* the rows that are equal in so many leading keys, */
    uint64_t lookahead; /* and so many more */
};

static bool same_direction(const struct item *a, const struct item *b)
{
    return a->descending == b->descending && a->nulls_first == b->nulls_first &&
           a->nulls_last == b->nulls_last;
}

/* Whether the shorter list is a prefix of the longer one. */
static bool have_same_start(const struct items *a, const struct items *b)
{
    for (const struct item *x = a->first, *y = b->first; x && y; x = x->next, y = y->next)
        if (!sdb__expr_same(x->expr, y->expr) || !same_direction(x, y)) return false;
    return true;
}

static bool are_same(const struct items *a, const struct items *b)
{
    for (const struct item *x = a->first, *y = b->first; x && y; x = x->next, y = y->next)
        if (x->expr->collation != y->expr->collation) return false;
    return a->count == b->count && have_same_start(a, b);
}

/* Adds a literal number of rows to look ahead. False: it is something else. */
static bool look_ahead(const struct expr *rows, struct reach *r)
{
    if (rows->kind != EXPR_VALUE || rows->value.type != VALUE_INT || rows->value.i < 0 ||
        rows->value.i > LOOKAHEAD_MAX)
        return false;
    if ((uint64_t)rows->value.i > r->lookahead) r->lookahead = (uint64_t)rows->value.i;
    return true;
}

/* Whether a call needs less than its whole partition. */
static bool has_bounded_reach(const struct expr *call, struct reach *r)
{
    static const struct expr one = {.kind = EXPR_VALUE, .value = {.i = 1, .type = VALUE_INT}};
    const struct window *w = call->window;
    const struct expr *distance = call->list.count > 1 ? call->list.first->next->expr : &one;

    switch (call->function->window) {
    case WINDOW_ROW_NUMBER: case WINDOW_RANK: case WINDOW_DENSE_RANK: return true;
    case WINDOW_PERCENT_RANK: case WINDOW_CUME_DIST: case WINDOW_NTILE: return false;
    case WINDOW_LAG: return look_ahead(distance, &(struct reach){.lookahead = 0});
    case WINDOW_LEAD: return look_ahead(distance, r);
    default:
        return w->to.kind <= BOUND_CURRENT ||
               (w->to.kind == BOUND_FOLLOWING && w->unit == FRAME_ROWS &&
                look_ahead(w->to.offset, r));
    }
}

/* Whether op_running.c computes a call, which needs no help to stop early. */
static bool is_running(const struct expr *call)
{
    const struct window *w = call->window;

    return !w->partition.count && w->order.count <= 1 &&
           (call->function->window == WINDOW_ROW_NUMBER ||
            (call->function->step && w->unit == FRAME_ROWS && !w->exclude &&
             w->from.kind == BOUND_FIRST && w->to.kind == BOUND_CURRENT));
}

/* Partitions may come in any order, so their NULLs go where the query wants them. */
static void place_nulls_as(struct items *partition, const struct items *order)
{
    const struct item *wanted = order->first;

    for (struct item *key = partition->first; key && wanted; key = key->next) {
        key->nulls_first = wanted->nulls_first;
        key->nulls_last = wanted->nulls_last;
        wanted = wanted->next;
    }
}

static bool find_reach(const struct gathering *g, struct reach *r)
{
    const struct select *core = g->core;
    const struct window *first = g->found[0]->window;
    struct parse *p = g->planner->p;
    bool all_running = true;

    r->peer_keys = first->partition.count + first->order.count;
    for (unsigned i = 0; i < g->count; i++) {
        const struct window *w = g->found[i]->window;

        if (!are_same(&w->partition, &first->partition) || !are_same(&w->order, &first->order))
            return false;
        if (!has_bounded_reach(g->found[i], r)) r->peer_keys = first->partition.count;
        all_running = all_running && is_running(g->found[i]);
    }
    if (all_running || !r->peer_keys) return false;
    r->keys = sdb__items_copy(p, &first->partition);
    if (p->status == SDB_OK) place_nulls_as(&r->keys, &core->order);
    if (first->order.count) r->keys = sdb__parse_append(r->keys, sdb__items_copy(p, &first->order));
    if (p->status != SDB_OK || !have_same_start(&core->order, &r->keys)) return false;
    if (core->order.count && core->order.count < r->peer_keys) r->peer_keys = core->order.count;
    for (const struct item *key = r->keys.first; key; key = key->next)
        if (!sdb__expr_is_repeatable(key->expr)) return false;
    return true;
}

static struct op *new_prefix(const struct gathering *g, struct op *child, const struct reach *r,
                             struct cells *cells)
{
    static const struct op_kind kind = {.name = "window prefix", prefix_open, prefix_next,
                                        prefix_close};
    const struct scope rows = {child->bindings, child->width, cells}, outer = {NULL, 0, cells};
    struct planner *planner = g->planner;
    struct prefix_op *x = sdb__op_new(planner, &kind, sizeof *x, 0, false);
    const struct item *key = r->keys.first;
    bool written;

    if (!x) return NULL;
    sdb__op_pass(&x->op, child);
    x->child = child;
    x->lookahead = r->lookahead;
    x->key_count = r->peer_keys;
    x->keys = sdb__plan_alloc(planner, x->key_count, sizeof(struct code *));
    x->collations = sdb__plan_alloc(planner, x->key_count, 1);
    if (!x->keys || !x->collations) return NULL;
    for (unsigned i = 0; i < x->key_count; i++, key = key->next) {
        x->collations[i] = (uint8_t)sdb__expr_collation(key->expr, &written);
        if (sdb__compile(planner, key->expr, &rows, &x->keys[i]) != SDB_OK) return NULL;
    }
    if (sdb__compile(planner, g->core->limit, &outer, &x->limit) != SDB_OK ||
        (g->core->offset && sdb__compile(planner, g->core->offset, &outer, &x->offset) != SDB_OK))
        return NULL;
    return &x->op;
}

static bool may_end_early(const struct gathering *g)
{
    const struct select *core = g->core;

    return g->count && core->limit && sdb__limit_is_fixed(core->limit) &&
           sdb__limit_is_fixed(core->offset) && !core->aggregates && !core->group.count &&
           !core->distinct && !core->before;
}

bool sdb__window_prefix_order(struct planner *planner, struct select *core, struct items *out)
{
    struct gathering g = {.planner = planner, .core = core};
    struct reach reach = {.lookahead = 0};

    if (!core->limit || !sdb__windows_gather(&g) || !may_end_early(&g)) return false;
    if (find_reach(&g, &reach)) {
        *out = reach.keys;
        return true;
    }
    *out = g.found[0]->window->order;
    for (unsigned i = 0; i < g.count; i++)
        if (!is_running(g.found[i]) || !are_same(&g.found[i]->window->order, out)) return false;
    return out->count && have_same_start(&core->order, out) && core->order.count <= out->count;
}

struct op *sdb__plan_window_input(const struct gathering *g, struct cells *cells, bool *out_ordered)
{
    const struct select *core = g->core;
    struct reach reach = {.lookahead = 0};
    struct select input;
    struct op *op;
    bool is_ordered;

    if (!may_end_early(g) || !find_reach(g, &reach))
        return sdb__plan_windows_from(g, cells, out_ordered);
    input = *core;
    input.windowed = false;
    input.order = reach.keys;
    op = sdb__plan_from(g->planner, &input, cells, &is_ordered);
    *out_ordered = false;
    if (!is_ordered && input.presorted < reach.peer_keys) reach.peer_keys = input.presorted;
    return op && reach.peer_keys ? new_prefix(g, op, &reach, cells) : op;
}
