/* SPDX-License-Identifier: Apache-2.0 */
/* method_order.c: finds a call inside arithmetic with constants, and a bound on it. */
#include "sql-lite-frontend/plan/method_order.h"

#include <math.h>

#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/plan/key_probe.h"
#include "sql-lite-frontend/plan/plan_method.h"

/* The sign of a finite numeric literal; 0 for any other expression. */
static int literal_sign(const struct expr *x)
{
    const struct value value = sdb__expr_is_literal(x) ? sdb__expr_literal(x) : value_null();
    const double number = value_is_number(&value) ? sdb__value_double(&value) : 0;

    return isfinite(number) ? (number > 0) - (number < 0) : 0;
}

const struct expr *sdb__monotonic_call(const struct expr *x, bool *is_reversed)
{
    while (x->kind != EXPR_CALL) {
        const bool is_arithmetic = is_op(x, OP_ADD) || is_op(x, OP_SUB) || is_op(x, OP_MUL) ||
                                   is_op(x, OP_DIV);
        const int left = is_arithmetic ? literal_sign(x->left) : 0;
        const int right = is_arithmetic ? literal_sign(x->right) : 0;

        if (x->kind == EXPR_COLLATE && x->was_column) {
            x = x->left;
        } else if (x->kind == EXPR_UNARY && x->op == OP_NEGATE) {
            *is_reversed = !*is_reversed;
            x = x->left;
        } else if (right || (left && x->op != OP_DIV)) {
            *is_reversed ^= x->op == OP_ADD   ? false
                            : x->op == OP_SUB ? !right : (right ? right : left) < 0;
            x = right ? x->left : x->right;
        } else {
            return NULL;
        }
    }
    return x;
}

static bool is_simple_lookup(const struct select *s)
{
    return select_keeps_rows(s) && !s->before && !s->with && !s->order.count && !s->offset &&
           s->from.count == 1 && s->from.first->table && !s->from.first->select;
}

/* As sdb__expr_same, but also for two spellings of a subquery that reads one table. */
static bool is_same_operand(struct parse *p, const struct expr *x, const struct expr *y)
{
    const struct item *i = x->list.first, *k = y->list.first;
    struct select *copy;

    if (x->kind == EXPR_CALL && y->kind == EXPR_CALL && x->function == y->function) {
        for (; i && k && is_same_operand(p, i->expr, k->expr); i = i->next) k = k->next;
        return !i && !k;
    }
    if (x->kind != EXPR_SELECT || y->kind != EXPR_SELECT) return sdb__expr_same(x, y);
    if (x->select == y->select) return x->column == y->column;
    if (!is_simple_lookup(x->select) || !is_simple_lookup(y->select) ||
        x->select->from.first->table != y->select->from.first->table)
        return false;
    copy = sdb__select_copy(p, y->select);
    if (p->status != SDB_OK) return false;
    sdb__select_renumber(copy, copy->from.first, x->select->from.first->number);
    return sdb__expr_same(copy->result.first->expr, x->select->result.first->expr) &&
           sdb__expr_same(copy->where, x->select->where) &&
           sdb__expr_same(copy->limit, x->select->limit);
}

struct term *sdb__threshold_term(const struct from *f, unsigned i, const struct expr *call,
                                 bool is_descending)
{
    for (struct term *t = f->terms; t < terms_end(f); t++) {
        const struct expr *x = t->expr;

        if (t->only >= 0 || t->needs != UINT64_C(1) << i || x->kind != EXPR_BINARY ||
            x->op < OP_LT || x->op > OP_GE || !sdb__expr_is_steady(x, true))
            continue;
        for (int side = 0; side < 2; side++) {
            const enum expr_op op = side ? turned((enum expr_op)x->op) : (enum expr_op)x->op;
            bool falls = is_descending;
            const struct expr *own = sdb__monotonic_call(side ? x->right : x->left, &falls);

            if (own && !t->sides[!side] && is_same_operand(f->planner->p, own, call) &&
                falls == (op == OP_GT || op == OP_GE) &&
                sdb__compare_affinity(x->left, x->right) != AFFINITY_TEXT)
                return t;
        }
    }
    return NULL;
}

bool sdb__order_pays(const struct from *f, unsigned i, const struct select *core,
                     const struct choice *c, const struct choice *sorted, struct term *threshold)
{
    double results = fmin(c->rows, sorted->rows) * (f->count > 1 && f->yield > 0 ? f->yield : 1);
    double max_rows;

    if (threshold) {
        const double with = sdb__from_left(f, i, NULL);

        threshold->is_implied = true;
        results *= sdb__from_left(f, i, NULL) / fmax(with, 1e-12);
        threshold->is_implied = false;
    }
    if (c->by_key && !c->method && sdb__method_path(sorted->method)->is_approximate)
        results /= APPROXIMATE_MARGIN;
    max_rows = sorted->cost < c->cost ? INFINITY : fmax(results, 1) * c->cost / sorted->cost;
    if (!f->sources[i]->table->spec) return sdb__probe_order(f, i, core, max_rows);
    return sdb__from_limit(core) > 0 && sdb__from_limit(core) < max_rows;
}
