/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_members.c: lets an index on a member of type ANY serve comparisons with numbers.
 *
 * Such a comparison converts the member, which the index has unconverted. Only text changes by
 * that, and it sorts after all numbers. So the terms imply an OR whose branches the index finds:
 *
 *     number(m) >= 5 AND number(m) <= 9        (m >= 5 AND m <= 9) OR m >= ''
 */
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/types/type_operand.h"

/* The member that a term compares, and in *out_plain the same term without its conversion. */
static struct expr *compared_member(const struct from *f, const struct term *term,
                                    struct expr *out_plain)
{
    const struct expr *x = term->expr;
    const bool is_comparison =
        x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS && x->op != OP_NE;
    struct expr *member = NULL;

    if (term->done || (!is_comparison && x->kind != EXPR_IN)) return NULL;
    *out_plain = *x;
    if ((member = sdb__operand_mixed_member(x->left))) out_plain->left = member;
    else if (is_comparison && (member = sdb__operand_mixed_member(x->right)))
        out_plain->right = member;
    return member && !x->select && sdb__expr_is_repeatable(x) && sdb__from_needs(f, member)
               ? member : NULL;
}

static bool is_indexed(const struct from *f, const struct expr *member)
{
    const struct source *source = f->sources[__builtin_ctzll(sdb__from_needs(f, member))];

    for (const struct index *i = source->table ? source->table->indexes : NULL; i; i = i->next)
        for (unsigned k = 0; k < i->count && !i->spec; k++) {
            const struct expr *key = i->parts[k].expr;

            if (key && (key = sdb__from_over(f, source, key)) && sdb__expr_same(key, member))
                return true;
        }
    return false;
}

/* The plain forms of the terms from `first` on that compare `member`. NULL: an earlier one does. */
static struct expr *plain_terms(const struct from *f, unsigned first, const struct expr *member)
{
    struct parse *p = f->planner->p;
    struct expr *all = NULL, plain;

    for (unsigned t = 0; t < f->term_count && p->status == SDB_OK; t++) {
        const struct expr *own = compared_member(f, &f->terms[t], &plain);

        if (!own || f->terms[t].only != f->terms[first].only || !sdb__expr_same(own, member))
            continue;
        if (t < first) return NULL;
        all = conjunction(p, all, sdb__expr_clone(p, &plain));
    }
    return p->status == SDB_OK ? all : NULL;
}

void sdb__from_imply_members(struct from *f)
{
    struct parse *p = f->planner->p;
    const unsigned count = f->term_count;

    for (unsigned t = 0; t < count && p->status == SDB_OK; t++) {
        struct expr plain, *member = compared_member(f, &f->terms[t], &plain);
        struct expr *numbers = member && is_indexed(f, member) ? plain_terms(f, t, member) : NULL;
        struct expr *either;

        if (!numbers) continue;
        either = sdb__parse_binary(p, OP_GE, member, sdb__expr_constant(p, value_text("", 0)));
        either = sdb__parse_binary(p, OP_OR, numbers, either);
        if (p->status == SDB_OK) sdb__from_say(f, either, f->terms[t].only);
    }
    for (unsigned t = count; t < f->term_count; t++) f->terms[t].is_implied = true;
}
