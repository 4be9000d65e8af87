/* SPDX-License-Identifier: Apache-2.0 */
/* plan_equations.c: which terms find kept rows, as the keys of a join or of a subquery. */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/plan/plan_search.h"

enum { WINDOWED_ROWS = 8 }; /* for each key, above which a range on them may be worth an index */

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

bool sdb__from_is_searched_from_outside(const struct from *f, unsigned i)
{
    struct join_search search;
    bool has_equation = false, has_outer_key = false;
    struct expr *mine;

    if (!f->cells || f->planner->live || f->last_right >= 0 || f->sources[i]->join & JOIN_LEFT)
        return false;
    for (const struct term *t = f->terms; t < terms_end(f); t++) {
        if (!sdb__from_finds(f, t, i, &mine)) continue;
        if (sdb__from_calls(mine)) return false; /* another term may keep it from failing */
        has_outer_key |= t->outside;
        has_equation = true;
    }
    if (has_equation) return has_outer_key;
    return sdb__from_search(f, i, true, &search) && !search.bounds->needs;
}

bool sdb__from_has_window(const struct from *f, unsigned i)
{
    struct join_search search;
    bool has_lower = false, has_upper = false;

    if (!sdb__from_search(f, i, true, &search) || search.branch_count > 1) return false;
    for (const struct search_bound *b = search.bounds; b < search.bounds + search.bound_count;
         b++) {
        has_lower |= b->test >= RANGE_GE;
        has_upper |= b->test <= RANGE_LE;
    }
    return has_lower && has_upper;
}

bool sdb__from_can_batch(const struct from *f, unsigned i, const struct choice *c)
{
    const struct table *table = f->sources[i]->table;
    const bool is_guess = !table || table->spec; /* only row tables have samples */
    struct expr *mine;
    bool equal = false;

    if (f->planner->live || f->sources[i]->is_call || f->sources[i]->lateral ||
        f->sources[i]->join & JOIN_RIGHT)
        return false;
    for (unsigned t = 0; t < f->term_count; t++) {
        const struct term *term = &f->terms[t];

        if (sdb__from_finds(f, term, i, &mine))
            equal = true;
        else if (!term->done && term->only == (int)i && term->needs & f->placed)
            return false;
    }
    return equal &&
           !(c->hash && (c->rows > WINDOWED_ROWS || is_guess) && sdb__from_has_window(f, i));
}

/* If its argument fails, all rows pass. */
static sdb_status filter_speculatively(struct code *code, struct eval *e, uint16_t *rows,
                                       unsigned *count)
{
    uint16_t passed[ROWS];
    unsigned left = *count;
    sdb_status status;

    memcpy(passed, rows, left * sizeof *rows);
    ASIDE(status = sdb__code_filter(code->args[0], e, passed, &left));
    if (status != SDB_OK) return SDB_OK;
    memcpy(rows, passed, left * sizeof *rows);
    *count = left;
    return SDB_OK;
}

struct op *sdb__from_prefilter(struct from *f, unsigned i, struct op *child)
{
    struct code **filters = sdb__plan_alloc(f->planner, f->term_count, sizeof(void *));
    unsigned count = 0;

    for (const struct term *t = f->terms; filters && t < terms_end(f); t++) {
        struct code *code, **condition;

        if (t->needs != UINT64_C(1) << i || t->outside || !term_may_lead(f, t, i) ||
            !sdb__expr_may_speculate(t->expr))
            continue;
        code = sdb__plan_alloc(f->planner, 1, sizeof *code);
        condition = sdb__plan_alloc(f->planner, 1, sizeof(void *));
        if (!code || !condition ||
            sdb__compile(f->planner, t->expr, &(struct scope){child->bindings, child->width, NULL},
                         condition) != SDB_OK)
            return NULL;
        *code = (struct code){.mask = UINT32_MAX, .filter = filter_speculatively, .arg_count = 1,
                               .args = condition};
        filters[count++] = code;
    }
    if (!filters) return NULL;
    return count ? sdb__op_filter(f->planner, child, filters, count, NULL, 0) : child;
}

bool sdb__from_lacks_equation(const struct from *f, unsigned i, const struct choice *c)
{
    struct expr *mine;

    for (const struct term *t = f->terms; t < terms_end(f); t++) {
        bool is_used = c->method && sdb__method_uses_term(c->method, t);

        for (unsigned k = 0; k < c->equal_count; k++) is_used |= c->equal_by[k] == t;
        if (!is_used && t->needs & f->placed && sdb__from_finds(f, t, i, &mine)) return true;
    }
    return false;
}
