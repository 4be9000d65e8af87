/* SPDX-License-Identifier: Apache-2.0 */
/* rowvalue.c: comparisons of rows of values, as comparisons of what is in them; and IS TRUE. */
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/resolve/resolve.h"

/* An operator in the dialect of its operands. */
static struct expr *combine(struct parse *p, enum expr_op op, struct expr *a, struct expr *b)
{
    struct expr *x = sdb__parse_binary(p, op, a, b);

    x->is_standard = a->is_standard;
    return x;
}

/* (a, b) = (c, d): a = c AND b = d; (a, b) < (c, d): a < c OR (a = c AND b < d) */
static struct expr *compare_rows(struct parse *p, enum expr_op op, const struct item *a,
                                 const struct item *b)
{
    bool ordered = op >= OP_LT && op <= OP_GE;
    enum expr_op strict = op == OP_LE ? OP_LT : op == OP_GE ? OP_GT : op;
    struct expr *first, *rest, *same;

    if (!a->next) return combine(p, op, a->expr, b->expr);
    first = combine(p, strict, a->expr, b->expr);
    rest = compare_rows(p, op, a->next, b->next);
    if (!ordered)
        return combine(p, op == OP_NE || op == OP_IS_NOT ? OP_OR : OP_AND, first, rest);
    same = combine(p, OP_EQ, a->expr, b->expr);
    return combine(p, OP_OR, first, combine(p, OP_AND, same, rest));
}

/* How many values it has, as far as that is written. */
static unsigned width_of(const struct expr *x)
{
    if (x->kind == EXPR_ROW) return x->list.count;
    if (x->kind != EXPR_SELECT || x->among) return 1;
    if (x->select->columns) return x->select->column_count;
    return x->select->values ? x->select->values->items.count : x->select->result.count;
}

/* The values of a row, one by one. NULL: it is none. */
static const struct item *row_of(struct parse *p, const struct expr *x, unsigned width)
{
    struct items list = {0};

    if (x->kind == EXPR_ROW) return x->list.count == width ? x->list.first : NULL;
    if (x->kind != EXPR_SELECT) return NULL;
    for (unsigned i = 0; i < width; i++)
        list = sdb__parse_add(p, list, sdb__parse_pick(p, x, i, width),
                              (struct token){0});
    return list.first;
}

/* Replaces a subquery on the left of `x` with the row of its columns, which keep collations. */
static void take_apart(struct parse *p, struct expr *x)
{
    unsigned width = width_of(x->left);
    struct expr *row;

    if (width == 1 || x->left->kind != EXPR_SELECT) return;
    row = sdb__parse_alloc(p, sizeof *row);
    row->kind = EXPR_ROW;
    row->at = x->left->at;
    for (unsigned i = 0; i < width; i++)
        row->list = sdb__parse_add(p, row->list, sdb__parse_pick(p, x->left, i, width),
                                   (struct token){0});
    x->left = row;
}

/* Is a row one of the next `count`? In halves, so that the tree of a long list is not deep. */
static struct expr *is_one_of(struct parse *p, struct expr *row, const struct item **next,
                              unsigned count)
{
    struct expr *x = (*next)->expr;

    if (count == 1) {
        *next = (*next)->next;
        return combine(p, OP_EQ, row, x);
    }
    x = is_one_of(p, row, next, count / 2);
    return combine(p, OP_OR, x, is_one_of(p, row, next, count - count / 2));
}

/* (a, b) IN ((1, 2), (3, 4)): (a, b) = (1, 2) OR (a, b) = (3, 4) */
static void look_for_each(struct parse *p, struct expr *x)
{
    const struct item *next = x->list.first;

    if (next)
        *x = *is_one_of(p, x->left, &next, x->list.count);
    else
        *x = (struct expr){.kind = EXPR_VALUE, .at = x->at, .value = value_int(0)};
}

/* CASE (a, b) WHEN (1, 2): CASE WHEN (a, b) = (1, 2) */
static void compare_each(struct parse *p, struct expr *x)
{
    if (!x->left || width_of(x->left) == 1) return;
    take_apart(p, x);
    for (struct item *i = x->list.first; i; i = i->next ? i->next->next : NULL)
        i->expr = combine(p, OP_EQ, x->left, i->expr);
    x->left = NULL;
}

static bool is_no_call(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_CALL;
}

/* x IN () is false whatever x is, which is not looked at unless it may be an aggregate. */
static void look_for_none(struct parse *p, struct expr *x)
{
    if (sdb__expr_walk(x->left, is_no_call, NULL)) x->left = sdb__parse_alloc(p, sizeof *x->left);
}

void sdb__resolve_row_truths(struct resolver *r, struct expr *x, struct select *core)
{
    if (x->kind != EXPR_BINARY || (x->op != OP_IS && x->op != OP_IS_NOT) ||
        x->right->kind != EXPR_ROW)
        return;
    for (const struct item *i = x->right->list.first; i; i = i->next) {
        struct expr *word = i->expr;

        while (word->kind == EXPR_COLLATE) word = word->left;
        if (word->kind == EXPR_NAME && !word->star && sdb__words_contain("true false", word->name))
            sdb__resolve_column_name(r, word, core);
    }
}

/* In SQLite's dialect, a compared subquery has collations only in CASE and before BETWEEN. */
static void drop_collations(struct expr *operand)
{
    if (operand->kind == EXPR_SELECT) operand->was_computed = true;
}

void sdb__resolve_rows(struct parse *p, struct expr *x)
{
    unsigned width;
    const struct item *left, *right;

    if (x->kind == EXPR_IN && !x->select && !x->list.count) look_for_none(p, x);
    if (p->status != SDB_OK) return;
    if (x->kind == EXPR_IN && x->select) take_apart(p, x);
    if (x->kind == EXPR_IN && !x->select && x->left->kind == EXPR_ROW) look_for_each(p, x);
    if (x->kind == EXPR_CASE) compare_each(p, x);
    if (x->kind != EXPR_BINARY) return;
    width = x->left->kind == EXPR_ROW ? x->left->list.count : width_of(x->right);
    if (width == 1) width = width_of(x->left);
    if (width == 1) return;
    if (!x->is_standard) {
        drop_collations(x->left);
        drop_collations(x->right);
    }
    left = row_of(p, x->left, width);
    right = row_of(p, x->right, width);
    if (p->status != SDB_OK) return;
    if (x->op < OP_EQ || x->op > OP_IS_NOT || !left || !right)
        sdb__parse_fail(p, SDB_INVALID, x->at, "row value misused");
    else
        *x = *compare_rows(p, (enum expr_op)x->op, left, right);
}

/* Gives one column of a subquery's row the COLLATE of its last arm, or notes that it has none. */
static void lift_collate(struct parse *p, struct expr **at)
{
    struct expr *x = *at;
    const struct item *result;
    enum ordered_text how;
    bool is_written;

    if (x->kind != EXPR_SELECT || x->among < 2 || x->was_computed) return;
    result = x->select->values ? x->select->values->last->items.first : x->select->result.first;
    for (int i = 0; i < x->column; i++) result = result->next;
    how = sdb__expr_collation(result->expr, &is_written);
    if (!x->is_standard && !sdb__expr_has_collation(result->expr)) x->was_computed = true;
    if (!is_written) return;
    *at = sdb__parse_alloc(p, sizeof *x);
    **at = (struct expr){.kind = EXPR_COLLATE, .collation = (uint8_t)how, .left = x, .at = x->at};
}

void sdb__resolve_row_collations(struct parse *p, struct expr *x)
{
    if (x->kind == EXPR_BINARY) {
        lift_collate(p, &x->left);
        lift_collate(p, &x->right);
    }
    if (x->kind != EXPR_IN || x->left->kind != EXPR_ROW) return;
    for (struct item *i = x->left->list.first; i; i = i->next) lift_collate(p, &i->expr);
}

/* As it is read, it is two comparisons that share their left side. */
static bool is_no_between(void *context, struct expr *x)
{
    (void)context;
    if (x->op != OP_AND) return true;
    return x->kind == EXPR_BINARY && (x->left->op != OP_GE || x->right->op != OP_LE ||
                                      x->left->left != x->right->left);
}

void sdb__resolve_between_row(struct resolver *r, struct expr *x, struct select *core)
{
    if (x->kind != EXPR_BINARY || is_no_between(NULL, x)) return;
    sdb__resolve_subquery_width(r, x->left->left, core);
    if (r->p->status != SDB_OK) return;
    take_apart(r->p, x->left);
    x->right->left = x->left->left;
}

void sdb__resolve_between(struct parse *p, struct expr *x, bool is_resolved)
{
    struct items bounds = {0};
    struct expr *left;

    if (x->kind != EXPR_BINARY || is_no_between(NULL, x)) return;
    left = x->left->left;
    if (!is_resolved && (left->kind == EXPR_ROW || left->kind == EXPR_SELECT)) return;
    /* of one within another, each would double the work of all who go through the tree */
    if (sdb__expr_walk_deep(left, is_no_between, NULL) &&
        (!is_resolved || sdb__expr_is_steady(left, true)))
        return;
    bounds = sdb__parse_add(p, bounds, x->left->right, (struct token){0});
    bounds = sdb__parse_add(p, bounds, x->right->right, (struct token){0});
    *x = (struct expr){.kind = EXPR_CASE, .op = OP_AND, .left = x->left->left, .list = bounds,
                       .at = x->at, .depth = x->depth, .strict = x->strict};
}

const struct expr *sdb__truth_word(const struct expr *x)
{
    const struct expr *word = x->right;

    if (x->kind != EXPR_BINARY || (x->op != OP_IS && x->op != OP_IS_NOT)) return NULL;
    while (word->kind == EXPR_COLLATE) word = word->left;
    return word->kind == EXPR_NAME && !word->table && !word->quoted ? word : NULL;
}

void sdb__ask_truth(struct parse *p, struct expr *x, const struct expr *word)
{
    struct expr *y = sdb__parse_alloc(p, sizeof *y);
    bool negated = x->op == OP_IS_NOT;

    *y = *x;
    y->kind = EXPR_UNARY;
    y->op = word->value.i ? OP_IS_TRUE : OP_IS_FALSE;
    y->right = NULL;
    *x = *sdb__parse_not(p, negated, y);
    x->is_standard = y->is_standard;
}
