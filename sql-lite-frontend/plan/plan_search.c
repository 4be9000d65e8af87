/* SPDX-License-Identifier: Apache-2.0 */
/* plan_search.c: turns comparisons, BETWEEN, IN and OR into the branches of a range index. */
#include "sql-lite-frontend/plan/plan_search.h"

#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/plan/expr_effects.h"

struct search_builder {
    const struct from *from;
    uint64_t own, known;
    struct join_search *search;
    bool speculates; /* the operator does without the index if computing a key or bound fails */
    bool is_joined;  /* the current branch has a bound that is not a constant */
};

/* Keys and bounds are computed for rows that other terms would have left out. */
static bool is_safe_operand(const struct search_builder *b, const struct expr *x)
{
    return x->kind != EXPR_ROW && !sdb__expr_has_select(x) && sdb__expr_is_steady(x, true) &&
           (!sdb__expr_may_reject(x) || (b->speculates && sdb__expr_may_speculate(x)));
}

static enum range_test test_of(enum expr_op op)
{
    switch (op) {
    case OP_LT: return RANGE_LT;
    case OP_LE: return RANGE_LE;
    case OP_GE: return RANGE_GE;
    case OP_GT: return RANGE_GT;
    default: return op == OP_IS ? RANGE_IS : RANGE_EQ;
    }
}

/* Adds `left op right` to the current branch, if one side is of the source alone. */
static void add_comparison(struct search_builder *b, enum expr_op op, const struct expr *left,
                           const struct expr *right, struct key_rule rule)
{
    struct join_search *s = b->search;
    const bool is_turned = sdb__from_needs(b->from, left) != b->own;
    const struct expr *own = is_turned ? right : left, *other = is_turned ? left : right;
    const uint64_t needs = sdb__from_needs(b->from, other);

    if (rule.affinity > AFFINITY_NUMERIC) rule.affinity = AFFINITY_NUMERIC; /* they compare alike */
    if (sdb__from_needs(b->from, own) != b->own || needs & ~b->known ||
        sdb__expr_is_constant(other) || collation_is_own(rule.collation) ||
        !is_safe_operand(b, own) || !is_safe_operand(b, other) ||
        s->bound_count == SEARCH_BOUNDS_MAX || sdb__expr_reads_outer_row(own, b->from->cells))
        return;
    for (unsigned key = 2 * s->branch_count; key < 2 * s->branch_count + 2; key++) {
        struct search_key *k = &s->keys[key];

        if (!k->own.expr) *k = (struct search_key){{.expr = own}, rule};
        if (!sdb__expr_same(k->own.expr, own) || k->rule.affinity != rule.affinity ||
            k->rule.collation != rule.collation)
            continue;
        s->bounds[s->bound_count++] = (struct search_bound){
            {.expr = other}, needs, (uint8_t)key, (uint8_t)test_of(is_turned ? turned(op) : op)};
        b->is_joined = true;
        return;
    }
}

static void add_binary(struct search_builder *b, enum expr_op op, const struct expr *left,
                       const struct expr *right)
{
    if (left->kind == EXPR_ROW || right->kind == EXPR_ROW) return;
    add_comparison(b, op, left, right,
                   (struct key_rule){.affinity = (uint8_t)sdb__compare_affinity(left, right),
                                     .collation = (uint8_t)sdb__compare_collation(left, right)});
}

static void add_conjuncts(struct search_builder *b, const struct expr *x)
{
    if (is_op(x, OP_AND)) {
        add_conjuncts(b, x->left);
        add_conjuncts(b, x->right);
    } else if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS && x->op != OP_NE) {
        add_binary(b, (enum expr_op)x->op, x->left, x->right);
    } else if (x->kind == EXPR_CASE && x->op == OP_AND) { /* BETWEEN */
        add_binary(b, OP_GE, x->left, x->list.first->expr);
        add_binary(b, OP_LE, x->left, x->list.last->expr);
    }
}

/* False: the branch would match all rows. */
static bool end_branch(struct search_builder *b)
{
    const bool is_joined = b->is_joined;

    b->search->branch_count++;
    b->is_joined = false;
    return is_joined;
}

static bool add_branches(struct search_builder *b, const struct expr *x)
{
    if (is_op(x, OP_OR)) return add_branches(b, x->left) && add_branches(b, x->right);
    if (x->kind != EXPR_IN || x->select || x->left->kind == EXPR_ROW) {
        if (b->search->branch_count == RANGE_BRANCHES_MAX) return false;
        add_conjuncts(b, x);
        return end_branch(b);
    }
    for (const struct item *i = x->list.first; i; i = i->next) {
        if (b->search->branch_count == RANGE_BRANCHES_MAX) return false;
        add_comparison(
            b, OP_EQ, x->left, i->expr,
            (struct key_rule){.affinity = (uint8_t)sdb__expr_affinity(x->left),
                              .collation = (uint8_t)sdb__compare_collation(x->left, x->left)});
        if (!end_branch(b)) return false;
    }
    return x->list.count > 0;
}

static bool find_search(struct search_builder b, unsigned i, search_term_fn applies,
                        const void *context)
{
    const struct from *f = b.from;
    struct join_search *out = b.search;
    const struct term *end = terms_end(f);
    bool has_terms = false;

    /* An OR is mostly made of equalities, which select fewer rows than ranges do. */
    for (const struct term *t = f->terms; t < end; t++) {
        if (!(t->needs & b.own) || (t->needs == b.own && !t->outside) || !applies(f, t, i, context))
            continue;
        has_terms = true;
        if (!is_op(t->expr, OP_OR) && t->expr->kind != EXPR_IN) continue;
        *out = (struct join_search){.branch_count = 0};
        if (add_branches(&b, t->expr)) return true;
    }
    if (!has_terms) return false;
    *out = (struct join_search){.branch_count = 0};
    for (int equations = 0; equations < 2; equations++) /* last, since a hash table has them too */
        for (const struct term *t = f->terms; t < end; t++)
            if (is_op(t->expr, OP_EQ) == equations && t->needs & b.own &&
                (t->needs != b.own || t->outside) && applies(f, t, i, context))
                add_conjuncts(&b, t->expr);
    return end_branch(&b);
}

bool sdb__find_join_search(const struct from *f, unsigned i, uint64_t known, search_term_fn applies,
                           const void *context, struct join_search *out)
{
    const struct search_builder b = {f, UINT64_C(1) << i, known, out, .speculates = false};

    return find_search(b, i, applies, context);
}

static bool leads_to_rows(const struct from *f, const struct term *term, unsigned i,
                          const void *context)
{
    (void)context;
    return term_may_lead(f, term, i);
}

bool sdb__from_search(const struct from *f, unsigned i, bool speculates, struct join_search *out)
{
    const struct search_builder b = {f, UINT64_C(1) << i, f->placed, out, .speculates = speculates};

    return !f->planner->live && find_search(b, i, leads_to_rows, NULL);
}

bool sdb__from_is_independent(const struct from *f, unsigned i)
{
    const struct source *source = f->sources[i];
    const struct expr select = {.kind = EXPR_EXISTS, .select = source->select};

    if (source->lateral || source->among) return false;
    if (source->with)
        return with_is_kept(source->with) && !source->with->busy && !source->with->reaches;
    if (!source->is_call)
        return !sdb__expr_reads_outer_row(&select, f->cells) && sdb__expr_is_steady(&select, true);
    for (const struct item *arg = source->args.first; arg; arg = arg->next)
        if (sdb__from_needs(f, arg->expr) ||
            (!f->placed && sdb__expr_reads_outer_row(arg->expr, f->cells)))
            return false;
    /* A program's function is not asked for rows that a LIMIT makes needless. */
    return !f->core || !f->core->limit || !source->function->own;
}
