/* SPDX-License-Identifier: Apache-2.0 */
/* plan_equations.c: which terms can be the keys of a hash join or of a subquery's hash table. */
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/plan_from.h"

bool sdb__from_speculates(const struct from *f, const struct expr *equation)
{
    return !f->placed && sdb__from_calls(equation) && sdb__expr_may_speculate(equation);
}

/* Whether another condition of the join with source `i` may keep a term from raising an error. */
static bool may_be_guarded(const struct from *f, const struct term *term, unsigned i)
{
    const uint64_t own = UINT64_C(1) << i;

    for (const struct term *t = f->terms; t < terms_end(f); t++)
        if (t != term && (t->needs & own || t->only == (int)i) && (t->needs != own || t->outside))
            return sdb__expr_may_reject(term->expr);
    return false;
}

bool sdb__from_equation(const struct from *f, const struct term *term, unsigned i,
                        struct expr **out_mine, struct expr **out_other)
{
    struct expr *x = term->expr;

    if ((!is_op(x, OP_EQ) && !is_op(x, OP_IS)) || !term_may_lead(f, term, i)) return false;
    if (term->only >= 0 && term->only != (int)i) return false;
    if (x->op == OP_IS && may_be_guarded(f, term, i) && !sdb__from_speculates(f, x)) return false;
    for (int side = 0; side < 2; side++) {
        *out_mine = side ? x->right : x->left;
        *out_other = side ? x->left : x->right;
        if (term->sides[side] == UINT64_C(1) << i && !(term->sides[!side] & ~f->placed))
            return true;
    }
    return false;
}

bool sdb__from_hashes(const struct from *f, const struct term *term, unsigned i,
                      struct expr **out_mine, struct expr **out_other)
{
    return sdb__from_equation(f, term, i, out_mine, out_other) &&
           (f->placed || !sdb__from_calls(*out_mine) || sdb__from_speculates(f, term->expr));
}

bool sdb__from_finds(const struct from *f, const struct term *term, unsigned i,
                     struct expr **out_mine)
{
    struct expr *other;

    return sdb__from_hashes(f, term, i, out_mine, &other) &&
           (term->outside || sdb__from_needs(f, other)); /* if not, it says which rows are kept */
}
