/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_terms.c: what WHERE and ON say of the sources of FROM.
 *
 * Idea: they are taken apart into terms, of which each has to be true. What follows from them is
 *   added: what each side of an OR says, what it says of one source alone, and that columns are
 *   equal which equal a third one. None of these changes an answer; they lead to rows sooner.
 * Invariants: I1 nothing is concluded between columns that are compared in different ways. I2 no
 *   join term is added for a hidden column of a virtual table; the written one may be replaced.
 * Costs: the square of the terms, of which EQUAL_MOST are looked at.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/key_probe.h"
#include "sql-lite-frontend/types/type_operand.h"

enum { EQUAL_MOST = 40 }; /* terms, of which others are concluded */

struct needing {
    const struct from *from;
    uint64_t needs;
    unsigned count; /* of columns that are of sources */
    bool outside; /* a column is of no source here: of rows outside, or a query within */
};

static bool note_source(void *context, struct expr *x)
{
    struct needing *n = context;
    unsigned i = 0;

    if (x->kind != EXPR_COLUMN) return true;
    while (i < n->from->count && n->from->sources[i]->number != x->source) i++;
    n->outside = n->outside || i == n->from->count;
    if (i == n->from->count) return true;
    n->needs |= UINT64_C(1) << i;
    n->count++;
    return true;
}

uint64_t sdb__from_needs(const struct from *f, const struct expr *x)
{
    struct needing n = {.from = f};

    (void)sdb__expr_walk_deep((struct expr *)(uintptr_t)x, note_source, &n);
    return n.needs;
}

static bool is_not_outer(void *cells, struct expr *x)
{
    if (x->kind != EXPR_COLUMN) return true;
    for (const struct cells *c = cells; c && c->outside; c = c->outside->cells)
        for (unsigned i = 0; i < c->outside->count; i++)
            if (c->outside->bindings[i].source == x->source) return false;
    return true;
}

bool sdb__expr_reads_outer_row(const struct expr *x, struct cells *cells)
{
    return cells && !sdb__expr_walk_deep((struct expr *)x, is_not_outer, cells);
}

static bool is_no_call(void *context, struct expr *x)
{
    (void)context;
    return (x->kind != EXPR_CALL || sdb__time_cannot_fail(x) || sdb__operand_is_respelling(x)) &&
           !collation_is_own(x->collation);
}

bool sdb__from_calls(const struct expr *x)
{
    return !sdb__expr_walk((struct expr *)(uintptr_t)x, is_no_call, NULL);
}

/* Is `term` true wherever `x` is, since each side of its ORs says so? */
static bool says(const struct expr *x, const struct expr *term)
{
    if (is_op(x, OP_OR)) return says(x->left, term) && says(x->right, term);
    if (is_op(x, OP_AND)) return says(x->left, term) || says(x->right, term);
    return sdb__expr_same(x, term);
}

/* What an expression says of source `i` alone; NULL: nothing. */
static struct expr *said_of(const struct from *f, struct expr *x, unsigned i)
{
    struct expr *left, *right;

    if (!is_op(x, OP_OR) && !is_op(x, OP_AND))
        return sdb__from_needs(f, x) == UINT64_C(1) << i ? x : NULL;
    left = said_of(f, x->left, i);
    right = said_of(f, x->right, i);
    if (left && right) return sdb__parse_binary(f->planner->p, (enum expr_op)x->op, left, right);
    return is_op(x, OP_OR) ? NULL : left ? left : right;
}

/*
 * (a AND b) OR (a AND c) says a, by which rows may be found, and (t.x = 1 AND u.y = 2) OR t.x = 3
 * something of t alone, before u is joined. The whole is tried all the same.
 */
static void add_said(struct from *f, struct expr *x, int only)
{
    const struct expr *first = x->left;
    uint64_t needs = sdb__from_needs(f, x);
    struct expr *term;

    while (is_op(first, OP_OR)) first = first->left;
    for (; is_op(first, OP_AND); first = first->left)
        if (!is_op(first->right, OP_AND) && says(x, first->right))
            sdb__from_say(f, first->right, only);
    if (says(x, first)) sdb__from_say(f, (struct expr *)(uintptr_t)first, only);
    for (unsigned i = 0; needs & (needs - 1) && i < f->count; i++) {
        term = needs >> i & 1 ? said_of(f, x, i) : NULL;
        if (term && !says(x, term)) sdb__from_say(f, term, only);
    }
}

/*
 * a > x OR (a = x AND b > y), which (a, b) > (x, y) is, says a >= x: that is where an index has the
 * next page of a list.
 */
static void add_bound(struct from *f, const struct expr *x, int only)
{
    struct parse *p = f->planner->p;
    const struct expr *first = x->left, *equal;

    if (!is_op(first, OP_GT) && !is_op(first, OP_LT)) return;
    equal = sdb__parse_binary(p, OP_EQ, first->left, first->right);
    if (p->status != SDB_OK || !says(x->right, equal)) return;
    sdb__from_say(f, sdb__parse_binary(p, first->op == OP_GT ? OP_GE : OP_LE, first->left,
                                       first->right), only);
}

/* Adds what one column equals on each side of an OR. False: it says something else. */
static bool add_listed(struct parse *p, struct expr *x, const struct expr **column,
                       struct items *list)
{
    struct expr *mine, *other;

    if (is_op(x, OP_OR))
        return add_listed(p, x->left, column, list) && add_listed(p, x->right, column, list);
    if (!is_op(x, OP_EQ)) return false;
    mine = x->left->kind == EXPR_COLUMN ? x->left : x->right;
    other = x->left->kind == EXPR_COLUMN ? x->right : x->left;
    if (mine->kind != EXPR_COLUMN || (other->kind != EXPR_VALUE && other->kind != EXPR_PARAM) ||
        (*column && !sdb__expr_same(*column, mine)))
        return false;
    *column = mine;
    *list = sdb__parse_add(p, *list, other, (struct token){0});
    return true;
}

struct expr *sdb__from_as_list(struct parse *p, struct expr *x)
{
    const struct expr *column = NULL;
    struct items list = {0};
    struct expr *in;

    if (!is_op(x, OP_OR) || !add_listed(p, x, &column, &list)) return x;
    in = sdb__parse_alloc(p, sizeof *in);
    *in = (struct expr){.kind = EXPR_IN, .left = (struct expr *)(uintptr_t)column, .list = list,
                        .at = x->at, .depth = x->depth};
    return in;
}

/* Whether `x` is `operand IS NULL`. */
static bool tests_null(const struct expr *x, const struct expr *operand)
{
    const bool is_test = (x->kind == EXPR_UNARY && x->op == OP_IS_NULL) ||
                         (is_op(x, OP_IS) && x->right->kind == EXPR_VALUE &&
                          x->right->value.type == VALUE_NULL);

    return is_test && sdb__expr_same(x->left, operand);
}

/* As a condition, a = b OR (a IS NULL AND b IS NULL) is a IS b, which a hash join can use. */
static struct expr *as_null_safe_equality(struct parse *p, struct expr *x)
{
    const struct expr *equal, *nulls;

    if (!is_op(x, OP_OR)) return x;
    equal = is_op(x->left, OP_EQ) ? x->left : x->right;
    nulls = equal == x->left ? x->right : x->left;
    if (!is_op(equal, OP_EQ) || !is_op(nulls, OP_AND) || !sdb__expr_is_repeatable(equal)) return x;
    if ((tests_null(nulls->left, equal->left) && tests_null(nulls->right, equal->right)) ||
        (tests_null(nulls->left, equal->right) && tests_null(nulls->right, equal->left)))
        return sdb__parse_binary(p, OP_IS, equal->left, equal->right);
    return x;
}

void sdb__from_say(struct from *f, struct expr *x, int only)
{
    struct term *terms = f->terms;
    struct needing deep = {.from = f}, flat = {.from = f};

    if (!x || f->planner->p->status != SDB_OK) return;
    if (x->kind == EXPR_CALL) x = (struct expr *)(uintptr_t)sdb__expr_bare(x);
    if (is_op(x, OP_AND)) {
        sdb__from_say(f, x->left, only);
        sdb__from_say(f, x->right, only);
        return;
    }
    x = sdb__from_as_list(f->planner->p, as_null_safe_equality(f->planner->p, x));
    if (f->planner->p->status == SDB_OK && is_op(x, OP_OR) && sdb__expr_is_steady(x, false)) {
        add_said(f, x, only);
        add_bound(f, x, only);
    }
    if (f->planner->p->status != SDB_OK) return;
    terms = f->terms;
    if (f->term_count == f->capacity) {
        f->capacity = f->capacity ? 2 * f->capacity : 16;
        f->terms = sdb__plan_alloc(f->planner, f->capacity, sizeof *terms);
        if (!f->terms) {
            f->capacity = f->term_count = 0;
            return;
        }
        if (f->term_count) memcpy(f->terms, terms, f->term_count * sizeof *terms);
    }
    (void)sdb__expr_walk_deep(x, note_source, &deep);
    (void)sdb__expr_walk(x, note_source, &flat);
    if (!deep.needs && f->count && !sdb__expr_is_steady(x, false)) /* it is asked for each row */
        deep.needs = UINT64_MAX >> (63 - (only < 0 ? (int)f->count - 1 : only));
    f->terms[f->term_count++] = (struct term){.expr = x, .needs = deep.needs, .only = only,
                                              .outside = deep.outside && f->cells,
                                              .runs = deep.count > flat.count};
    if (x->kind == EXPR_BINARY) {
        f->terms[f->term_count - 1].sides[0] = sdb__from_needs(f, x->left);
        f->terms[f->term_count - 1].sides[1] = sdb__from_needs(f, x->right);
    }
}

/* Is it a column that equals something, whatever row of the others is there? *out_other: that. */
static const struct expr *equal_column(const struct term *term, int side, struct expr **out_other)
{
    struct expr *x = term->expr;

    if (!is_op(x, OP_EQ) || term->only >= 0) return NULL;
    *out_other = side ? x->left : x->right;
    return (side ? x->right : x->left)->kind == EXPR_COLUMN ? (side ? x->right : x->left) : NULL;
}

/* Are values of both compared in the same way? */
static bool are_alike(const struct expr *x, const struct expr *y)
{
    return sdb__expr_affinity(x) == sdb__expr_affinity(y) &&
           sdb__compare_collation(x, y) == sdb__compare_collation(y, x);
}

/* Whether `x` is a hidden column of a virtual table. Its module decides what `=` means there. */
static bool is_module_argument(const struct from *f, const struct expr *x)
{
    for (unsigned i = 0; i < f->count; i++)
        if (f->sources[i]->number == x->source)
            return f->sources[i]->table && f->sources[i]->columns[x->column].is_argument;
    return false;
}

void sdb__from_conclude(struct from *f)
{
    struct expr *x, *y, *equal;

    for (unsigned i = 0; i < f->term_count && f->term_count < EQUAL_MOST; i++)
        for (unsigned k = 0; k < i && f->term_count < EQUAL_MOST; k++)
            for (int sides = 0; sides < 4; sides++) {
                const struct expr *a = equal_column(&f->terms[i], sides & 1, &x);
                const struct expr *b = equal_column(&f->terms[k], sides >> 1, &y);
                bool known = false;

                if (!a || !b || !sdb__expr_same(a, b) || x->kind != EXPR_COLUMN ||
                    y->kind != EXPR_COLUMN || sdb__expr_same(x, y) || is_module_argument(f, a) ||
                    is_module_argument(f, x) || is_module_argument(f, y) ||
                    ((!are_alike(a, x) || !are_alike(a, y)) && !MUTANT(unlike_columns_concluded)))
                    continue;
                equal = sdb__parse_binary(f->planner->p, OP_EQ, x, y);
                for (unsigned t = 0; equal && t < f->term_count && !known; t++)
                    known = is_op(f->terms[t].expr, OP_EQ) &&
                            ((sdb__expr_same(f->terms[t].expr->left, x) &&
                              sdb__expr_same(f->terms[t].expr->right, y)) ||
                             (sdb__expr_same(f->terms[t].expr->left, y) &&
                              sdb__expr_same(f->terms[t].expr->right, x)));
                if (equal && !known) sdb__from_say(f, equal, -1);
            }
}

/*
 * A column of a placed source or of an enclosing query that WHERE equates with `column`, directly
 * or by a chain. `seen` has a bit for each term that was followed. A chain does not pass the hidden
 * column of a built-in method, where `=` may be a search.
 */
static struct expr *known_equal(const struct from *f, const struct expr *column, uint64_t *seen)
{
    for (unsigned t = 0; t < f->term_count; t++)
        for (int side = 0; side < 2; side++) {
            struct expr *other;
            const struct expr *same = equal_column(&f->terms[t], side, &other);
            const uint64_t needs = f->terms[t].sides[!side];

            if (!same || other->kind != EXPR_COLUMN || !sdb__expr_same(same, column) ||
                !are_alike(column, other))
                continue;
            if (!(needs & ~f->placed)) return other;
            if (t >= EQUAL_MOST || *seen >> t & 1 ||
                (is_module_argument(f, other) &&
                 !sdb__virtual_is_user_defined(f->sources[__builtin_ctzll(needs)]->table)))
                continue;
            *seen |= UINT64_C(1) << t;
            other = known_equal(f, other, seen);
            if (other) return other;
        }
    return NULL;
}

/* For `h = b`, where h is a hidden column of source `i` and b is not placed: what b equals. */
static struct expr *substitute(const struct from *f, const struct term *term, unsigned i)
{
    const uint64_t own = UINT64_C(1) << i;
    const int side = term->sides[1] == own;
    const ptrdiff_t number = term - f->terms;
    uint64_t seen = number < EQUAL_MOST ? UINT64_C(1) << number : 0;
    struct expr *value;
    const struct expr *argument = equal_column(term, side, &value);

    if (!argument || term->sides[side] != own || !(term->sides[!side] & ~(f->placed | own)) ||
        value->kind != EXPR_COLUMN || !is_module_argument(f, argument) ||
        !are_alike(argument, value) || !term_may_lead(f, term, i) || f->alone)
        return NULL;
    return known_equal(f, value, &seen);
}

static bool is_no_argument_of(void *context, struct expr *x)
{
    const struct source *s = context;

    return x->kind != EXPR_COLUMN || x->source != s->number || !s->columns[x->column].is_argument;
}

/* Whether CROSS JOIN or its arguments keep source `later` behind source `i`. */
static bool must_follow(const struct from *f, unsigned later, unsigned i)
{
    uint64_t needs = UINT64_C(1) << later, done = 0;

    for (unsigned k = i; k <= later; k++)
        if (f->sources[k]->join & JOIN_CROSS) return true;
    while (needs & ~done) {
        const unsigned k = (unsigned)__builtin_ctzll(needs & ~done);

        done |= UINT64_C(1) << k;
        needs |= sdb__from_args_need(f, k);
        for (const struct term *t = f->terms; t < terms_end(f); t++)
            if (!sdb__expr_walk(t->expr, is_no_argument_of, f->sources[k])) needs |= t->needs;
    }
    return needs >> i & 1;
}

bool sdb__from_must_substitute(const struct from *f, const struct term *term, unsigned i)
{
    return substitute(f, term, i) &&
           must_follow(f, (unsigned)__builtin_ctzll(term->needs & ~(UINT64_C(1) << i)), i);
}

static void substitute_for_source(struct from *f, unsigned i)
{
    for (unsigned t = 0; t < f->term_count; t++) {
        const struct term *term = &f->terms[t];
        struct expr *value = substitute(f, term, i), *x;

        if (!value) continue;
        x = term->sides[0] >> i & 1 ? term->expr->left : term->expr->right;
        x = sdb__parse_binary(f->planner->p, OP_EQ, x, value);
        if (f->planner->p->status == SDB_OK) sdb__from_say(f, x, -1);
        if (f->planner->p->status != SDB_OK) return;
        f->terms[t] = f->terms[--f->term_count];
    }
}

void sdb__from_substitute_arguments(struct from *f)
{
    f->placed = 0;
    for (unsigned n = 0; n < f->count; n++) {
        if (f->sources[f->order[n]]->table && f->sources[f->order[n]]->table->spec)
            substitute_for_source(f, f->order[n]);
        f->placed |= UINT64_C(1) << f->order[n];
    }
    f->placed = 0;
}

/* Adds `bound` for the column that term `t` equates with the bound's own. */
static void imply_bound(struct from *f, const struct expr *bound, unsigned t)
{
    for (int side = 0; side < 2; side++) {
        struct expr *other;
        const struct expr *column = equal_column(&f->terms[t], side, &other);
        const uint64_t needs = f->terms[t].sides[!side];
        const unsigned count = f->term_count;
        const struct source *source;

        if (!column || !sdb__expr_same(column, bound->left) || other->kind != EXPR_COLUMN ||
            !needs || !are_alike(column, other) || is_module_argument(f, column))
            continue;
        source = f->sources[__builtin_ctzll(needs)];
        if (!source->table || source->table->spec || !sdb__source_has_key_on(source, other))
            continue;
        other = sdb__parse_binary(f->planner->p, (enum expr_op)bound->op, other, bound->right);
        if (f->planner->p->status != SDB_OK) return;
        sdb__from_say(f, other, -1);
        if (f->term_count > count) f->terms[count].is_implied = true;
        return;
    }
}

void sdb__from_imply_bounds(struct from *f)
{
    const unsigned count = f->term_count;

    for (unsigned b = 0; b < count && f->last_right < 0; b++) {
        const struct expr *x = f->terms[b].expr;

        if (x->kind != EXPR_BINARY || x->op < OP_LT || x->op > OP_GE || f->terms[b].only >= 0 ||
            x->left->kind != EXPR_COLUMN || !sdb__expr_is_constant(x->right))
            continue;
        for (unsigned t = 0; t < count && t < f->term_count && f->term_count < EQUAL_MOST; t++)
            imply_bound(f, x, t);
    }
}

static bool has_equality(const struct from *f, const struct expr *column, const struct expr *value)
{
    for (const struct term *t = f->terms; t < terms_end(f); t++)
        if (is_op(t->expr, OP_EQ) && sdb__expr_same(t->expr->left, column) &&
            sdb__expr_same(t->expr->right, value))
            return true;
    return false;
}

/* Term `t` equates `argument` with `other`, of the same source. Gives it the values of `other`. */
static void imply_argument(struct from *f, unsigned t, struct expr *argument,
                           const struct expr *other)
{
    for (unsigned k = 0; k < f->term_count && f->term_count < EQUAL_MOST; k++)
        for (int side = 0; side < 2; side++) {
            const struct term known = f->terms[k];
            const unsigned count = f->term_count;
            struct expr *value;

            if (!is_op(known.expr, OP_EQ) || known.only != f->terms[t].only ||
                !sdb__expr_same(side ? known.expr->right : known.expr->left, other))
                continue;
            value = side ? known.expr->left : known.expr->right;
            if (known.sides[!side] & f->terms[t].needs || !sdb__expr_is_steady(value, true) ||
                known.runs || has_equality(f, argument, value))
                continue;
            value = sdb__parse_binary(f->planner->p, OP_EQ, argument, value);
            if (f->planner->p->status != SDB_OK) return;
            sdb__from_say(f, value, known.only);
            if (f->term_count > count) f->terms[count].is_implied = true;
        }
}

void sdb__from_imply_arguments(struct from *f)
{
    const unsigned given = f->term_count;
    unsigned before;

    do {
        before = f->term_count;
        for (unsigned t = 0; t < given; t++) {
            struct expr *x = f->terms[t].expr;
            const uint64_t needs = f->terms[t].needs;
            const struct source *source;

            if (!is_op(x, OP_EQ) || x->left->kind != EXPR_COLUMN || x->right->kind != EXPR_COLUMN ||
                x->left->source != x->right->source || !needs || !are_alike(x->left, x->right))
                continue;
            source = f->sources[__builtin_ctzll(needs)];
            if (source->columns[x->left->column].is_argument)
                imply_argument(f, t, x->left, x->right);
            if (source->columns[x->right->column].is_argument)
                imply_argument(f, t, x->right, x->left);
        }
    } while (f->term_count > before);
}

/* The constant that WHERE says a column equals, or NULL. */
static struct expr *constant_of(const struct from *f, const struct expr *column)
{
    for (const struct term *t = f->terms; t < terms_end(f); t++)
        if (t->only < 0 && t->needs && is_op(t->expr, OP_EQ) &&
            sdb__expr_same(t->expr->left, column) && sdb__expr_is_constant(t->expr->right))
            return t->expr->right;
    return NULL;
}

/* Rewrites the conjuncts of a subquery's WHERE. Returns whether any has changed. */
static bool propagate(const struct from *f, struct expr *x)
{
    if (!x || x->kind != EXPR_BINARY) return false;
    if (x->op == OP_AND) {
        const bool has_changed = propagate(f, x->left);

        return propagate(f, x->right) || has_changed;
    }
    if (x->op != OP_EQ || x->left->kind != EXPR_COLUMN || x->right->kind != EXPR_COLUMN ||
        !are_alike(x->left, x->right))
        return false;
    for (int side = 0; side < 2; side++) {
        struct expr **outer = side ? &x->left : &x->right;
        struct expr *constant = constant_of(f, *outer);

        if (!constant) continue;
        *outer = constant;
        return true;
    }
    return false;
}

void sdb__from_propagate_constants(struct from *f)
{
    const unsigned count = f->term_count;

    for (unsigned t = 0; t < count && t < f->term_count && count < EQUAL_MOST; t++) {
        struct expr *x = f->terms[t].expr;

        if (!f->terms[t].runs || f->terms[t].only >= 0 || f->last_right >= 0 || !is_op(x, OP_EQ) ||
            x->right->kind != EXPR_SELECT || !sdb__expr_is_steady(x, true))
            continue;
        /* The subquery may be shared with a term that does not have the constant beside it. */
        x = sdb__expr_copy(f->planner->p, x);
        if (f->planner->p->status != SDB_OK) return;
        x->right->select = sdb__select_copy(f->planner->p, x->right->select);
        if (f->planner->p->status != SDB_OK || !propagate(f, x->right->select->where)) continue;
        f->terms[t].done = true;
        sdb__from_say(f, x, -1);
    }
}

/* ---- patterns ----------------------------------------------------------------------------- */

struct planned_pattern {
    struct planned_pattern *next;
    const struct expr *call;
    struct pattern pattern;
    bool leads; /* it did when it was planned */
};

const struct expr *sdb__from_matched(const struct expr *x)
{
    return x->kind == EXPR_CALL && sdb__function_is_pattern(x->function) ? x->list.first->next->expr
                                                                         : NULL;
}

/* Where the value of a literal or a parameter is; NULL: it is neither. */
static const struct value *given(const struct run *run, const struct expr *x)
{
    if (x->kind == EXPR_VALUE) return &x->value;
    if (x->kind != EXPR_PARAM || (unsigned)x->column > run_param_slots(run)) return NULL;
    return &run->params[x->column - 1];
}

/* NULL, which a parameter is at first, leads to no rows at once. */
static bool leads(const struct pattern *pattern, const struct run *run)
{
    return pattern->text->type == VALUE_NULL || sdb__pattern_beginning(pattern, run).size;
}

const struct pattern *sdb__from_pattern(struct planner *planner, const struct expr *x)
{
    const struct expr *first = x->list.first->expr;
    struct planned_pattern *p = planner->patterns;
    struct pattern pattern = {.function = x->function};

    while (p && p->call != x) p = p->next;
    if (p) return p->leads ? &p->pattern : NULL;
    while (is_op(first, OP_CONCAT)) first = first->left; /* ? || '%' */
    pattern.text = given(planner->run, first);
    pattern.escape = x->list.count > 2 ? given(planner->run, x->list.last->expr) : NULL;
    pattern.of_numbers = sdb__expr_affinity(sdb__from_matched(x)) != AFFINITY_TEXT;
    if (!pattern.text || (x->list.count > 2 && !pattern.escape)) return NULL;
    p = sdb__plan_alloc(planner, 1, sizeof *p);
    if (!p) return NULL;
    *p = (struct planned_pattern){planner->patterns, x, pattern, leads(&pattern, planner->run)};
    planner->patterns = p;
    return p->leads ? &p->pattern : NULL;
}

bool sdb__planner_misled(const struct planner *planner)
{
    for (const struct planned_pattern *p = planner->patterns; p; p = p->next)
        if (leads(&p->pattern, planner->run) != p->leads) return true;
    return planner->probes && sdb__probes_are_stale(planner, true);
}
