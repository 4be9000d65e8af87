/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_method.c: offers the terms and the order of a query to access methods.
 *
 * Join ordering asks for the path to a source many times, mostly with the same usable terms. The
 * answers are therefore cached for the FROM clause.
 */
#include <assert.h>
#include <math.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/ops/op_method.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/plan/key_probe.h"
#include "sql-lite-frontend/plan/method_offer.h"
#include "sql-lite-frontend/plan/method_order.h"
#include "sql-lite-frontend/plan/plan_sources.h"

enum { ROWS_DEFAULT = 1000, FUNCTION_NAME_MAX = 64 };

struct offers {
    const struct from *from;
    unsigned source;
    const struct index *index;
    struct offer list[OFFERS_MAX];
    unsigned terms, orders;
};

uint64_t sdb__virtual_estimate(struct table *table)
{
    struct method_ref ref = {.table = table};
    struct opened *o;
    sdb_status status;

    table->rows = ROWS_DEFAULT;
    ASIDE(status = sdb__instance_get(table->sql, &ref, false, &o));
    if (status != SDB_OK) return table->rows; /* planning its path reports the error */
    if (o->instance.method->estimate) table->rows = o->instance.method->estimate(&o->instance);
    sdb__instance_put(o);
    return table->rows;
}

/* ---- what can be offered ------------------------------------------------------------------ */

static unsigned operand_count(const struct expr *x)
{
    if (x->kind == EXPR_CALL) return x->list.count - sdb__function_is_method(x->function);
    return x->kind == EXPR_BINARY ? 2 : 1;
}

/* The method's number for an expression; below ROWID if it has none. */
static int column_number(const struct offers *o, const struct expr *x)
{
    const struct source *source = o->from->sources[o->source];

    if (x->kind == EXPR_COLUMN && x->source == source->number)
        return sdb__method_column_number(source, o->index, (unsigned)x->column);
    for (unsigned i = 0; o->index && i < o->index->count; i++) {
        const struct expr *key = o->index->parts[i].expr;

        if (key && sdb__expr_same(x, sdb__from_over(o->from, source, key))) return (int)i;
    }
    return o->index ? ROWID - 1 : sdb__virtual_number_expression(source, x);
}

static bool has_known_shape(const struct expr *x)
{
    if (x->kind == EXPR_BINARY) return x->op >= OP_EQ && x->op <= OP_IS_NOT;
    if (x->kind == EXPR_UNARY) return x->op == OP_IS_NULL || x->op == OP_NOT_NULL;
    return x->kind == EXPR_CALL && x->function && x->function->scalar && !x->window &&
           operand_count(x) <= METHOD_TERM_ARGS_MAX + 1 && strlen(x->name) < FUNCTION_NAME_MAX;
}

/* Is one operand a column of the method, and are the others independent of its table? */
static bool match_operands(const struct offers *o, const struct expr *x, struct offer *out)
{
    const uint64_t own = UINT64_C(1) << o->source;
    const struct from *f = o->from;

    *out = (struct offer){.expr = x, .only = -1, .usable = true};
    if (!has_known_shape(x)) return false;
    for (unsigned i = 0; i < operand_count(x); i++) {
        const struct expr *y = term_operand(x, i);
        const uint64_t needs = sdb__from_needs(f, y);

        if (!(needs & own)) {
            if (needs & ~f->placed) out->usable = false;
            continue;
        }
        if (out->column) return false;
        out->column = y;
        out->number = column_number(o, y->kind == EXPR_COLLATE && x->kind == EXPR_BINARY ? y->left
                                                                                         : y);
    }
    return out->column && out->number >= ROWID;
}

/*
 * Is it `column IN (…)`? For a method that takes no lists, IN on a hidden column becomes a join
 * with its values (plan_among.c). Until then it is offered as an unusable equality, so that the
 * method does not take its argument for missing.
 */
static bool match_list(const struct offers *o, const struct expr *x, struct offer *out)
{
    const struct table *table = o->from->sources[o->source]->table;
    struct expr values = *x;
    uint64_t needs;

    if (x->kind != EXPR_IN || o->index) return false;
    *out = (struct offer){.expr = x, .column = x->left, .only = -1,
                          .number = column_number(o, without_collate(x->left))};
    if (!sdb__virtual_takes_lists(table))
        return x->left->kind == EXPR_COLUMN && out->number >= 0 &&
               table->columns[out->number].is_hidden;
    values.left = NULL;
    needs = sdb__from_needs(o->from, &values);
    out->is_list = true;
    out->usable = !(needs & ~o->from->placed);
    return out->number >= ROWID && !(needs >> o->source & 1);
}

bool sdb__method_may_use(const struct from *f, const struct term *term, unsigned i)
{
    const struct source *source = f->sources[i];

    if (!(term->needs >> i & 1) || !term_may_lead(f, term, i)) return false;
    /* The right side of a RIGHT JOIN is read whole, but its arguments define its rows. */
    return !(source->join & JOIN_RIGHT) || sdb__is_table_argument(source, term->expr);
}

/* A program's module may need any condition of the query, and may refuse all others. */
static bool may_offer(const struct offers *o, const struct offer *offer)
{
    const struct from *f = o->from;
    const struct table *table = f->sources[o->source]->table;

    if (sdb__virtual_is_user_defined(table))
        return !f->core || offer->expr != f->core->skips_nulls;
    return planner_optimizes(f->planner, OPTIMIZE_PUSHDOWN) || o->index ||
           offer->expr->kind == EXPR_CALL ||
           (offer->number >= 0 && offer->number < (int)table->column_count &&
            table->columns[offer->number].is_hidden);
}

/*
 * Whether to offer a term to the method of table `i`. Only a range on a materialized view is held
 * back: if it is guarded, and in a second plan, because its bound may have failed.
 */
static bool admit_range(const struct from *f, unsigned i, const struct term *term)
{
    if (is_op(term->expr, OP_EQ) || is_op(term->expr, OP_IS) ||
        !sdb__virtual_sorts_like_index(f->sources[i]->table))
        return true;
    if (sdb__from_is_guarded(f, i, term, term->expr) ||
        !sdb__probe_operands(f->planner, term->expr))
        return false;
    f->planner->retry.computes_ahead = true;
    return true;
}

static void collect_terms(struct offers *o)
{
    const struct from *f = o->from;

    for (unsigned t = 0; t < f->term_count && o->terms < OFFERS_MAX; t++) {
        const struct term *term = &f->terms[t];
        struct offer *offer = &o->list[o->terms];

        if (!sdb__method_may_use(f, term, o->source) ||
            (!match_operands(o, term->expr, offer) && !match_list(o, term->expr, offer)))
            continue;
        if (!may_offer(o, offer) || !admit_range(f, o->source, term)) continue;
        offer->only = term->only;
        offer->usable = offer->usable || sdb__from_must_substitute(f, term, o->source);
        /* The rows of a RIGHT JOIN are read again when the outer rows change. */
        if (f->alone && term->outside && !(f->sources[o->source]->join & JOIN_RIGHT))
            offer->usable = false;
        o->terms++;
    }
}

/* Offers the leading terms of ORDER BY that the method could sort by. */
static void collect_orders(struct offers *o, const struct select *core)
{
    const bool any_collation = sdb__virtual_sorts_like_index(o->from->sources[o->source]->table);

    for (const struct item *i = core->order.first; i && o->terms + o->orders < OFFERS_MAX;
         i = i->next) {
        struct offer *offer = &o->list[o->terms + o->orders];
        const int number = column_number(o, any_collation ? without_collate(i->expr) : i->expr);
        bool written, is_reversed = false;
        const struct expr *call = sdb__monotonic_call(i->expr, &is_reversed);

        if (sdb__expr_collation(i->expr, &written) != ORDERED_BYTES && !any_collation) return;
        if (number >= ROWID) {
            *offer = (struct offer){i->expr, i->expr, -1, number, .usable = true};
            o->orders++;
            continue;
        }
        if (!call || !match_operands(o, call, offer) || !offer->usable ||
            !sdb__expr_is_steady(call, true))
            return;
        offer->is_reversed = is_reversed;
        o->orders++;
        if (call != i->expr) return; /* rows that tie in the term may differ in the call */
    }
}

/* ---- asking ------------------------------------------------------------------------------- */

static enum term_op comparison(const struct expr *x, bool is_turned)
{
    switch (is_turned ? turned((enum expr_op)x->op) : (enum expr_op)x->op) {
    case OP_EQ: return TERM_EQ;
    case OP_NE: return TERM_NE;
    case OP_LT: return TERM_LT;
    case OP_LE: return TERM_LE;
    case OP_GT: return TERM_GT;
    case OP_GE: return TERM_GE;
    case OP_IS: return TERM_IS;
    case OP_IS_NOT: return TERM_IS_NOT;
    case OP_IS_NULL: return TERM_IS_NULL;
    default: return TERM_NOT_NULL;
    }
}

static const struct value *literal(struct planner *planner, const struct expr *x)
{
    struct value *value = sdb__expr_is_literal(x) ? sdb__plan_alloc(planner, 1, sizeof *value)
                                                  : NULL;

    if (value) *value = sdb__expr_literal(x);
    return value;
}

static void name_function(struct planner *planner, const struct expr *x, struct method_term *term)
{
    term->function = sdb__method_lower_case(planner->p, x->name);
    term->is_user_function = x->function->is_user_defined;
}

static struct method_term describe_offer(struct planner *planner, const struct offer *offer)
{
    const struct expr *x = offer->expr;
    struct method_term term = {.column = offer->number, .op = TERM_COLUMN, .usable = offer->usable};
    enum affinity mine, compared;
    bool is_written;

    if (x == offer->column) {
        term.collation = (uint8_t)sdb__expr_collation(x, &is_written);
        return term;
    }
    if (x->kind == EXPR_IN)
        return (struct method_term){.column = offer->number, .op = TERM_EQ, .arg_count = 1,
                                    .collation = (uint8_t)sdb__compare_collation(x->left, x->left),
                                    .usable = offer->usable, .is_list = offer->is_list};
    for (unsigned i = 0; i < operand_count(x); i++) {
        if (term_operand(x, i) == offer->column)
            term.position = i;
        else
            term.args[term.arg_count++] = literal(planner, term_operand(x, i));
    }
    term.op = (uint8_t)(x->kind == EXPR_CALL ? TERM_CALL : comparison(x, term.position == 1));
    if (x->kind == EXPR_CALL) name_function(planner, x, &term);
    if (x->kind != EXPR_BINARY) return term;
    term.collation = (uint8_t)sdb__compare_collation(x->left, x->right);
    compared = sdb__compare_affinity(x->left, x->right);
    mine = sdb__expr_affinity(offer->column);
    term.converts_column = mine < AFFINITY_NUMERIC && compared > AFFINITY_BLOB && compared != mine;
    term.converts_column |= term.collation == ORDERED_TIMESTAMP && /* plain text, read as a time */
                            offer->column->collation != ORDERED_TIMESTAMP;
    return term;
}

static const bool *needed_columns(struct planner *planner, const struct source *source,
                                  const struct index *index, unsigned count)
{
    bool *needed = sdb__plan_alloc(planner, count + 1, sizeof *needed);

    for (unsigned i = 0; needed && i < source->column_count; i++) {
        const int number = sdb__method_column_number(source, index, i);

        if (source->columns[i].used && number >= (index ? (int)index->count : 0))
            needed[number] = true;
    }
    return needed;
}

/* The key of a table without rowids also identifies the row. */
static const bool *carried_columns(struct planner *planner, const struct source *source,
                                   unsigned count)
{
    const struct table *table = source->table;
    bool *carried = sdb__plan_alloc(planner, count + 1, sizeof *carried);

    for (unsigned i = 0; carried && table->spec && i < count; i++)
        carried[i] = source->columns[i].is_carried &&
                     !(table->without_rowid && table->key[0].column == (int)i);
    return carried;
}

static bool has_limit(const struct offers *o, const struct select *core)
{
    const struct from *f = o->from;

    if (f->count > 1 || (f->core && f->core->finds_extreme)) return false;
    return core ? core->limit && o->orders == core->order.count : f->wanted < INFINITY;
}

static struct method_choice *new_choice(const struct offers *o, const struct select *core)
{
    struct planner *planner = o->from->planner;
    const struct source *source = o->from->sources[o->source];
    const unsigned count = o->terms + o->orders;
    struct method_choice *c = sdb__plan_alloc(planner, 1, sizeof *c);
    struct method_term *terms = sdb__plan_alloc(planner, count + 1, sizeof *terms);
    struct offer *offers = sdb__plan_alloc(planner, count + 1, sizeof *offers);
    const struct item *order = core ? core->order.first : NULL;

    if (!c || !terms || !offers) return NULL;
    for (unsigned i = 0; i < count; i++) terms[i] = describe_offer(planner, &o->list[i]);
    for (unsigned i = o->terms; order && i < count; i++, order = order->next) {
        terms[i].descending = order->descending != o->list[i].is_reversed;
        terms[i].nulls_last = order->descending ? !order->nulls_first : order->nulls_last;
    }
    c->source = source;
    c->offers = memcpy(offers, o->list, count * sizeof *offers);
    c->plan.ref = (struct method_ref){.table = source->table, .index = o->index};
    c->plan.column_count = o->index ? o->index->count + o->index->column_count
                                    : source->table->column_count;
    c->plan.path = (struct method_path){
        .source = source, .limit = core ? sdb__from_limit(core) : 0,
        .run = planner->run, .terms = terms, .orders = terms + o->terms, .term_count = o->terms,
        .order_count = o->orders, .table_rows = from_rows(source), .arena = planner->p->arena,
        .needed = needed_columns(planner, source, o->index, c->plan.column_count),
        .carried = carried_columns(planner, source, c->plan.column_count),
        .has_limit = has_limit(o, core)};
    return planner->p->status == SDB_OK ? c : NULL;
}

static bool is_scanned_per_value(const struct method_term *term)
{
    return term->used && term->is_list && !term->wants_list;
}

/* Makes an answer consistent, whatever the method wrote. */
static void check_answer(struct method_choice *c)
{
    struct method_path *path = &c->plan.path;
    const struct table *table = c->plan.ref.table;

    if (path->sorted > path->order_count) path->sorted = path->order_count;
    if (!(path->rows >= 0)) path->rows = 1;
    if (!(path->cost >= 0)) path->cost = 1;
    if (!c->plan.ref.index && path->verdict == PATH_NONE) path->verdict = PATH_FOUND;
    for (unsigned i = 0; i < path->term_count; i++) {
        struct method_term *term = &path->terms[i];

        if (term->used && !term->usable) path->verdict = PATH_IMPOSSIBLE;
        term->exact = term->exact && term->used;
        term->wants_list = term->wants_list && term->used && term->is_list;
        c->uses_terms = c->uses_terms || term->used;
        if (is_scanned_per_value(term)) {
            const double scans = fmax(sdb__list_rows(c->offers[i].expr), 1);

            path->rows *= scans;
            path->cost *= scans;
            path->sorted = 0;
        }
        /* A term on a hidden column is an argument, which a hash join could not replace. */
        if (term->used && table->spec && term->column >= 0 && path->verdict == PATH_FOUND &&
            term->column < (int)table->column_count && table->columns[term->column].is_hidden)
            path->verdict = PATH_REQUIRED;
    }
    path->rows = fmin(path->rows, IMPOSSIBLE_COST / 1e15);
    path->cost = fmin(path->cost, IMPOSSIBLE_COST / 1e15);
}

static bool is_same_request(const struct method_choice *c, const struct offers *o)
{
    if (c->source != o->from->sources[o->source] || c->plan.ref.index != o->index ||
        c->plan.path.term_count != o->terms)
        return false;
    for (unsigned i = 0; i < o->terms; i++)
        if (c->offers[i].expr != o->list[i].expr || c->offers[i].only != o->list[i].only ||
            c->offers[i].usable != o->list[i].usable)
            return false;
    return true;
}

/* `core`: its ORDER BY is offered too. NULL: planning has failed, or there is nothing to offer. */
static struct method_choice *ask(const struct from *f, unsigned i, struct index *index,
                                 const struct select *core)
{
    struct planner *planner = f->planner;
    struct offers o = {.from = f, .source = i, .index = index};
    struct method_choice *c = core ? NULL : planner->method_choices;
    struct opened *opened;
    sdb_status status;

    if (planner->p->status != SDB_OK) return NULL;
    collect_terms(&o);
    if (core) collect_orders(&o, core);
    if (core ? !o.orders : index && !o.terms) return NULL;
    while (c && !is_same_request(c, &o)) c = c->next;
    if (c) return c;
    if (index)
        planner->p->status = sdb__method_connect(planner->schema,
                                                 (struct arena *)&planner->schema->arena,
                                                 index->table, index);
    c = new_choice(&o, core);
    if (!c) return NULL;
    status = sdb__instance_get(planner->run->sql, &c->plan.ref, false, &opened);
    if (status == SDB_OK) {
        status = opened->instance.method->plan(&opened->instance, &c->plan.path);
        sdb__instance_put(opened);
    }
    if (status != SDB_OK) {
        planner->p->status = status;
        return NULL;
    }
    check_answer(c);
    if (core) return c;
    c->next = planner->method_choices;
    planner->method_choices = c;
    return c;
}

/* ---- choosing ----------------------------------------------------------------------------- */

bool sdb__method_uses_term(const struct method_choice *choice, const struct term *term)
{
    for (unsigned i = 0; i < choice->plan.path.term_count; i++)
        if (choice->offers[i].expr == term->expr && choice->plan.path.terms[i].used) return true;
    return false;
}

const struct method_path *sdb__method_path(const struct method_choice *choice)
{
    return &choice->plan.path;
}

static struct choice choice_of(const struct from *f, unsigned i, const struct method_choice *m)
{
    const struct method_path *path = &m->plan.path;
    struct choice c = {.method = m, .by_key = m->uses_terms,
                       .is_required = path->verdict >= PATH_REQUIRED};

    c.rows = path->rows * sdb__from_left(f, i, &c);
    c.cost = path->cost + (m->plan.ref.index ? path->rows * FETCH_COST : 0);
    if (path->verdict == PATH_IMPOSSIBLE) c.cost = IMPOSSIBLE_COST;
    return c;
}

void sdb__virtual_consider(const struct from *f, unsigned i, struct choice *best)
{
    const struct method_choice *m = ask(f, i, NULL, NULL);
    struct choice c;

    if (!m) return;
    c = choice_of(f, i, m);
    /* On the inner side of a join, *best keeps the rows of one scan, which may be cheaper. */
    if (!f->placed || c.is_required || (c.by_key && c.cost < best->cost)) *best = c;
}

/* A full scan calls the function for each row. Under a LEFT JOIN, WHERE removes none before. */
static double rival_cost(const struct from *f, unsigned i, const struct choice *c)
{
    const double rows = f->sources[i]->join & JOIN_LEFT ? from_rows(f->sources[i]) : 0;

    return c->by_key ? c->cost : fmax(c->cost, rows) * CALL_COST;
}

void sdb__method_consider_indexes(const struct from *f, unsigned i, struct choice *best)
{
    bool is_impossible = false;

    for (struct index *index = f->sources[i]->table->indexes; index; index = index->next) {
        const struct method_choice *m;
        struct choice c;

        if (!index->spec || !sdb__from_has_rows(f, i, index)) continue;
        m = ask(f, i, index, NULL);
        if (!m || m->plan.path.verdict == PATH_NONE) continue;
        if (m->plan.path.verdict == PATH_IMPOSSIBLE) {
            is_impossible = true;
            continue;
        }
        c = choice_of(f, i, m);
        c.is_required = c.is_required || f->sources[i]->indexed_by;
        if (!c.is_required && !planner_optimizes(f->planner, OPTIMIZE_INDEXES)) continue;
        if (c.is_required > best->is_required ||
            (c.is_required == best->is_required && c.cost < rival_cost(f, i, best)))
            *best = c;
    }
    /* Any path would still be right, because the method's function checks each row. */
    if (is_impossible && !best->is_required) best->cost = IMPOSSIBLE_COST;
}

static bool is_not_window_call(void *context, struct expr *x)
{
    (void)context;
    return !x->window;
}

/* The input of windows is planned as a copy of their SELECT, in which `windowed` is false. */
static bool feeds_windows(const struct select *core)
{
    for (const struct item *result = core->result.first; result; result = result->next)
        if (result->expr && !sdb__expr_walk(result->expr, is_not_window_call, NULL)) return true;
    return false;
}

static unsigned try_order(const struct from *f, const struct select *core, unsigned i,
                          struct index *index, struct choice *c)
{
    const bool is_chosen = c->method && c->method->plan.ref.index == index;
    struct method_choice *m = is_chosen || !c->is_required ? ask(f, i, index, core) : NULL;
    const unsigned sorted = m ? m->plan.path.sorted : 0;
    struct select page = *core;
    struct term *threshold = NULL;
    struct choice found;

    if (!sorted || m->plan.path.verdict == PATH_NONE || m->plan.path.verdict == PATH_IMPOSSIBLE)
        return 0;
    if ((sorted < core->order.count || m->plan.path.is_approximate) && sdb__from_limit(core) <= 0)
        return 0;
    if (m->plan.path.is_approximate && feeds_windows(core)) return 0;
    if (m->plan.path.is_approximate) {
        const struct offer *first = &m->offers[m->plan.path.term_count];

        /* All pages must come from the same search, so the OFFSET decides nothing. */
        page.offset = NULL;
        m->plan.path.is_resorted = !m->plan.path.has_limit || f->term_count || core->offset ||
                                   sorted < core->order.count;
        m->limit = sdb__limit_is_fixed(core->limit) ? core->limit : NULL;
        threshold = sdb__threshold_term(f, i, first->expr, m->plan.path.orders->descending);
        m->threshold = threshold ? threshold->expr : NULL;
    }
    found = choice_of(f, i, m);
    if (!is_chosen && !f->sources[i]->indexed_by &&
        (!planner_optimizes(f->planner, OPTIMIZE_INDEXES) ||
         !sdb__order_pays(f, i, &page, c, &found, threshold)))
        return 0;
    m->plan.expected = (uint64_t)fmin(sdb__from_limit(&page), UINT32_MAX);
    *c = found;
    return sorted;
}

unsigned sdb__method_order(const struct from *f, const struct select *core, unsigned i,
                           struct choice *c)
{
    const struct table *table = f->sources[i]->table;
    unsigned sorted = 0;

    if (table->spec) return try_order(f, core, i, NULL, c);
    for (struct index *index = table->indexes; index && !sorted; index = index->next)
        if (index->spec && sdb__from_has_rows(f, i, index))
            sorted = try_order(f, core, i, index, c);
    return sorted;
}
