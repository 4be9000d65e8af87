/* SPDX-License-Identifier: Apache-2.0 */
/* key_probe.c: row counts for key ranges whose bounds are known (key_probe.h). */
#include "sql-lite-frontend/plan/key_probe.h"

#include <math.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/sample.h"

enum {
    LISTED_MAX = 16,  /* values of an IN list that are counted; the rest are taken to be alike */
    PARAMS_MAX = 32,  /* parameters of one probe */
    RECHECK_RUNS = 64,
    CHEAP_ROWS = 200, /* a plan that reads so few rows is not worth replacing */
    SMALL_ROWS = 16,  /* a range of so few rows has not been rejected for its size */
    LARGE_ROWS = 1000,
    SHRUNK = 4,       /* the factors by which a count must change */
    GROWN = 8,
    LARGE_SHARE = 40  /* a range that grows GROWN-fold from this share loses to a table scan */
};

/* The change of a count that would lead to another plan. */
enum sensitivity { NEVER, IF_SMALLER, IF_LARGER, IF_OTHER = IF_SMALLER | IF_LARGER };

/* The choice between sorting and reading an index in order until the LIMIT. */
struct order_probe {
    struct table *table;
    const struct expr *limit, *offset;
    bool is_join;
    double wanted, max_rows; /* as planned; the index is used if wanted < max_rows */
    uint64_t table_rows;
};

struct key_probe {
    struct key_probe *next;
    const struct source *source;
    const struct expr *equal[PARTS_MOST], *lower, *upper; /* as in the choice */
    struct path path;
    struct code *codes[PARTS_MOST];  /* path.equal */
    struct code *listed[LISTED_MAX]; /* these take the place of codes[list_at] in turn */
    unsigned list_at, listed_count;
    const struct value *params[PARAMS_MAX];
    unsigned param_count;
    double rows, assumed;  /* as counted while planning, or -1; and as the plan has it */
    uint64_t state;        /* the parameters' digest or the commit count, when last counted */
    unsigned unchecked;    /* executions since then */
    enum sensitivity sensitivity;
    /* Instead of all that, for a partial index: whether params[0] was this value. */
    const struct value *literal;
    bool was_literal;
    /* Or, for the operand of a search: whether it failed. Its code is codes[0]. */
    const struct expr *operand;
    bool has_failed;
    const struct order_probe *order; /* or this alone */
};

/* ---- bounds ------------------------------------------------------------------------------- */

struct bound_walk {
    const struct planner *planner;
    struct key_probe *probe; /* collects the parameters; may be NULL */
    unsigned params;
};

static bool visit_bound(void *context, struct expr *x)
{
    struct bound_walk *w = context;
    const struct run *run = w->planner->run;

    if (x->kind != EXPR_PARAM)
        return x->kind != EXPR_COLUMN && sdb__planner_may_evaluate(w->planner, x);
    if (w->params++ == PARAMS_MAX || (unsigned)x->column > run_param_slots(run)) return false;
    if (w->probe) w->probe->params[w->probe->param_count++] = &run->params[x->column - 1];
    return true;
}

static bool is_known(struct bound_walk *w, const struct expr *x)
{
    return sdb__expr_walk((struct expr *)x, visit_bound, w);
}

/* The IN expression whose values key part `k` takes, or NULL. */
static const struct expr *list_of(const struct from *f, const struct choice *c, unsigned k)
{
    if (c->lists >> k & 1) return key_list_of(c->equal_by[k])->values->among;
    for (unsigned i = f->named; i < f->count && c->equal[k]->kind == EXPR_COLUMN; i++)
        if (f->sources[i]->number == c->equal[k]->source) return f->sources[i]->among;
    return NULL;
}

static bool has_known_bounds(const struct from *f, const struct choice *c, struct bound_walk w)
{
    unsigned lists = 0;

    for (unsigned k = 0; k < c->equal_count; k++) {
        const struct expr *in = list_of(f, c, k);
        unsigned count = 0;

        if (in ? in->select || !in->list.count || lists++ : !is_known(&w, c->equal[k]))
            return false;
        for (const struct item *i = in ? in->list.first : NULL; i && count++ < LISTED_MAX;
             i = i->next)
            if (!is_known(&w, i->expr)) return false;
    }
    return is_known(&w, c->lower) && is_known(&w, c->upper);
}

static bool compile_bound(struct planner *planner, const struct expr *x, struct code **out)
{
    return !x || sdb__compile(planner, x, &(struct scope){0}, out) == SDB_OK;
}

static struct key_probe *new_probe(const struct from *f, unsigned i, const struct choice *c)
{
    struct planner *planner = f->planner;
    struct key_probe *p = sdb__plan_alloc(planner, 1, sizeof *p);

    if (!p || !has_known_bounds(f, c, (struct bound_walk){planner, p, 0})) return NULL;
    p->source = f->sources[i];
    memcpy(p->equal, c->equal, sizeof p->equal);
    p->lower = c->lower;
    p->upper = c->upper;
    p->path = (struct path){.index = c->index, .equal = p->codes, .equal_count = c->equal_count,
                            .is = c->is, .lower_included = c->lower_included,
                            .upper_included = c->upper_included};
    for (unsigned k = 0; k < c->equal_count; k++) {
        const struct expr *in = list_of(f, c, k);

        if (!in && !compile_bound(planner, c->equal[k], &p->codes[k])) return NULL;
        if (!in) continue;
        p->list_at = k;
        for (const struct item *v = in->list.first; v && p->listed_count < LISTED_MAX; v = v->next)
            if (!compile_bound(planner, v->expr, &p->listed[p->listed_count++])) return NULL;
    }
    return compile_bound(planner, c->lower, &p->path.lower) &&
                   compile_bound(planner, c->upper, &p->path.upper) ? p : NULL;
}

/* ---- counting ----------------------------------------------------------------------------- */

/* The mean rows for one key. -1: unknown, as before any parameter is bound. */
static double count_rows(struct key_probe *p, struct run *run)
{
    unsigned nulls = 0;
    double sum = 0;

    for (unsigned i = 0; i < p->param_count; i++) nulls += p->params[i]->type == VALUE_NULL;
    if (nulls && nulls == p->param_count) return -1;
    if (!p->listed_count) return sdb__scan_estimate(run, p->source->table, &p->path);
    for (unsigned i = 0; i < p->listed_count; i++) {
        double rows;

        p->codes[p->list_at] = p->listed[i];
        rows = sdb__scan_estimate(run, p->source->table, &p->path);
        if (rows < 0) return -1;
        sum += rows;
    }
    return sum / p->listed_count;
}

/* A number that changes when the count may have. */
static uint64_t state_of(const struct key_probe *p)
{
    uint64_t digest = 0;

    if (!p->param_count) return sdb__keyspace_commits(p->source->table->keyspace);
    for (unsigned i = 0; i < p->param_count; i++) {
        const struct value *v = p->params[i];

        if (v->type == VALUE_NULL) continue;
        digest = value_is_bytes(v) ? sdb__digest(v->data, v->size, digest + i)
                                   : sdb__digest(&v->i, sizeof v->i, digest + i);
    }
    return digest;
}

static bool is_probe_of(const struct key_probe *p, const struct source *source,
                        const struct choice *c)
{
    if (p->source != source || p->path.index != c->index ||
        p->path.equal_count != c->equal_count || p->lower != c->lower || p->upper != c->upper)
        return false;
    for (unsigned k = 0; k < c->equal_count; k++)
        if (p->equal[k] != c->equal[k]) return false;
    return true;
}

double sdb__probe_rows(const struct from *f, unsigned i, const struct choice *c, double guess)
{
    struct planner *planner = f->planner;
    struct key_probe *p = planner->probes;

    if (!has_known_bounds(f, c, (struct bound_walk){.planner = planner})) return -1;
    while (p && !is_probe_of(p, f->sources[i], c)) p = p->next;
    if (p) return p->rows;
    p = new_probe(f, i, c);
    if (!p) return -1;
    p->rows = count_rows(p, planner->run);
    p->assumed = p->rows < 0 ? guess : p->rows;
    p->state = state_of(p);
    p->sensitivity = IF_SMALLER; /* stays so if it belongs to an alternative that is dropped */
    p->next = planner->probes;
    planner->probes = p;
    return p->rows;
}

/* ---- keeping a plan current --------------------------------------------------------------- */

static bool has_rival(const struct key_probe *list, const struct key_probe *of)
{
    for (const struct key_probe *p = list; p; p = p->next)
        if (p->source == of->source && p->path.index != of->path.index) return true;
    return false;
}

static enum sensitivity sensitivity_of(const struct from *f, const struct key_probe *p,
                                       const struct choice *chosen, bool stops_early)
{
    const double rows = (double)p->source->table->rows;

    if (!is_probe_of(p, p->source, chosen))
        return chosen->by_key && chosen->visited <= CHEAP_ROWS && f->count == 1 ? NEVER
                                                                                : IF_SMALLER;
    if (f->count > 1) return p->assumed > CHEAP_ROWS ? IF_OTHER : IF_LARGER;
    if (has_rival(f->planner->probes, p)) return IF_LARGER;
    if (stops_early) return NEVER;
    return from_is_top_n(f) || p->assumed * LARGE_SHARE >= rows ? IF_LARGER : NEVER;
}

void sdb__probes_settle(const struct from *f, bool stops_early)
{
    for (struct key_probe *p = f->planner->probes; p; p = p->next)
        for (unsigned n = 0; n < f->count; n++) {
            if (f->sources[f->order[n]] != p->source) continue;
            p->sensitivity = sensitivity_of(f, p, &f->steps[n], stops_early);
            /* An index is preferred for a guess, however large that is. */
            if (p->sensitivity == IF_LARGER && p->rows < 0)
                p->assumed = fmin(p->assumed, (double)p->source->table->rows / LARGE_SHARE);
        }
}

static bool is_same_value(const struct value *a, const struct value *b)
{
    return a->type == b->type && sdb__value_compare(a, b, ORDERED_BYTES) == 0;
}

bool sdb__probe_parameter(struct planner *planner, const struct expr *parameter,
                          const struct value *literal)
{
    struct key_probe *p = planner->probes;
    const struct value *bound;

    if ((unsigned)parameter->column > run_param_slots(planner->run)) return false;
    bound = &planner->run->params[parameter->column - 1];
    while (p && (p->literal != literal || p->params[0] != bound)) p = p->next;
    if (p) return p->was_literal;
    p = sdb__plan_alloc(planner, 1, sizeof *p);
    if (!p) return false;
    *p = (struct key_probe){.next = planner->probes, .params = {bound}, .param_count = 1,
                            .literal = literal, .was_literal = is_same_value(bound, literal)};
    planner->probes = p;
    return p->was_literal;
}

static bool operand_fails(const struct key_probe *p, struct run *run)
{
    struct eval e = {run, {.allocator = run->allocator}};
    const struct value *value;
    sdb_status status;

    ASIDE(status = sdb__code_value(p->codes[0], &e, &value));
    sdb__arena_done(&e.texts);
    return status != SDB_OK;
}

static bool probe_operand(struct planner *planner, const struct expr *x)
{
    struct key_probe *p = planner->probes;

    if (!x || x->kind == EXPR_VALUE || x->kind == EXPR_PARAM) return true;
    if (!is_known(&(struct bound_walk){.planner = planner}, x))
        return !planner->retry.is_impossible || !sdb__expr_has_select(x) ||
               !sdb__expr_may_reject(x);
    while (p && p->operand != x) p = p->next;
    if (p) return !p->has_failed;
    p = sdb__plan_alloc(planner, 1, sizeof *p);
    if (!p || !is_known(&(struct bound_walk){planner, p, 0}, x) ||
        !compile_bound(planner, x, &p->codes[0]))
        return false;
    p->operand = x;
    p->has_failed = operand_fails(p, planner->run);
    p->next = planner->probes;
    planner->probes = p;
    return !p->has_failed;
}

bool sdb__probe_operands(struct planner *planner, const struct expr *predicate)
{
    if (planner->retry.is_second_plan) return false;
    for (const struct item *i = predicate->list.first; i; i = i->next)
        if (!probe_operand(planner, i->expr)) return false;
    return probe_operand(planner, predicate->left) && probe_operand(planner, predicate->right);
}

static bool is_parameter(const struct expr *x)
{
    return x && x->kind == EXPR_PARAM;
}

/* A join's order depends on the limit too, so its limit is rounded up to make changes rare. */
static double wanted_rows(const struct run *run, const struct expr *limit,
                          const struct expr *offset, bool is_join)
{
    const double rows = sdb__limit_rows(limit, offset, run);

    if (rows <= 0) return INFINITY;
    return is_join && (is_parameter(limit) || is_parameter(offset)) ? exp2(ceil(log2(rows)))
                                                                    : rows;
}

double sdb__probe_limit(const struct from *f, const struct select *core)
{
    return wanted_rows(f->planner->run, core->limit, core->offset, f->count > 1);
}

bool sdb__probe_order(const struct from *f, unsigned i, const struct select *core, double max_rows)
{
    struct planner *planner = f->planner;
    struct table *table = f->sources[i]->table;
    struct key_probe *p;
    struct order_probe *order;

    if (sdb__from_limit(core) <= 0) return false;
    if (f->count == 1 && !is_parameter(core->limit) && !is_parameter(core->offset) &&
        sdb__from_limit(core) < max_rows)
        return true;
    p = sdb__plan_alloc(planner, 1, sizeof *p);
    order = sdb__plan_alloc(planner, 1, sizeof *order);
    if (!p || !order) return false;
    *order = (struct order_probe){
        .table = table, .limit = core->limit, .offset = core->offset, .is_join = f->count > 1,
        .wanted = sdb__probe_limit(f, core), .max_rows = max_rows, .table_rows = table->rows};
    *p = (struct key_probe){.next = planner->probes, .order = order};
    planner->probes = p;
    return order->wanted < max_rows;
}

static bool is_order_stale(const struct order_probe *p, const struct run *run)
{
    const double wanted = wanted_rows(run, p->limit, p->offset, p->is_join);
    const bool uses_index = p->wanted < p->max_rows;

    if (p->is_join ? wanted > p->wanted || wanted < p->wanted
                   : (wanted < p->max_rows) != uses_index)
        return true;
    return (p->is_join || !uses_index) &&
           sdb__estimate_rows(p->table) > 2 * p->table_rows + CHEAP_ROWS;
}

static bool is_stale(struct key_probe *p, struct run *run)
{
    const double values = fmax(p->listed_count, 1);
    uint64_t state;
    double rows;

    if (p->order) return is_order_stale(p->order, run);
    if (p->operand) return p->param_count && operand_fails(p, run) != p->has_failed;
    if (p->literal)
        return is_same_value(p->params[0], p->literal) != p->was_literal &&
               !MUTANT(partial_index_kept_for_other_value);
    if (p->sensitivity == NEVER ||
        (p->sensitivity == IF_SMALLER && p->assumed * values <= SMALL_ROWS))
        return false;
    state = state_of(p);
    if (state == p->state && (!p->param_count || ++p->unchecked < RECHECK_RUNS)) return false;
    p->state = state;
    p->unchecked = 0;
    rows = count_rows(p, run);
    if (rows < 0) return false;
    return (p->sensitivity & IF_SMALLER && rows * SHRUNK < p->assumed) ||
           (p->sensitivity & IF_LARGER && rows > p->assumed * GROWN && rows * values > LARGE_ROWS);
}

bool sdb__probes_are_stale(const struct planner *planner, bool of_parameters)
{
    for (struct key_probe *p = planner->probes; p; p = p->next)
        if ((p->param_count || p->order) == of_parameters && is_stale(p, planner->run)) return true;
    return false;
}
