/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_members.c: lets an index on a member of type ANY serve comparisons with numbers.
 *
 * Such a comparison converts the member, which the index has unconverted. Only text changes by
 * that, and it sorts after all numbers. So the terms imply an OR whose branches the index finds:
 *
 *     number(m) >= 5 AND number(m) <= 9        (m >= 5 AND m <= 9) OR m >= ''
 */
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/types/type_operand.h"

struct member_search {
    const struct from *from;
    const struct expr *member; /* without COLLATE; NULL: none has been found */
};

static bool is_key_of_index(const struct from *f, const struct expr *member)
{
    const uint64_t needs = sdb__from_needs(f, member);
    const struct source *source = needs ? f->sources[__builtin_ctzll(needs)] : NULL;

    if (!source || !source->table || source->indexed_by) return false;
    for (const struct index *i = source->table->indexes; i; i = i->next)
        for (unsigned k = 0; k < i->count && !i->spec; k++)
            if (i->parts[k].expr &&
                sdb__expr_same(sdb__from_over(f, source, i->parts[k].expr), member))
                return true;
    return false;
}

static bool converts_no_indexed_member(void *context, struct expr *x)
{
    struct member_search *s = context;
    const struct expr *member = sdb__operand_number_input(x);

    if (member && without_collate(member)->is_mixed_member &&
        is_key_of_index(s->from, without_collate(member)))
        s->member = without_collate(member);
    return !s->member;
}

static bool is_other_node(void *node, struct expr *x)
{
    return !sdb__expr_same(node, x);
}

static bool converts_other_than(void *member, struct expr *x)
{
    const struct expr *input = sdb__operand_number_input(x);

    return !input || !sdb__expr_same(without_collate(input), member);
}

/* False at a call that may reject a row of the member's table, unless it compares the member. */
static bool accepts_every_row(void *context, struct expr *x)
{
    const struct member_search *s = context;

    return x->kind != EXPR_CALL || sdb__operand_is_respelling(x) || !sdb__expr_may_reject(x) ||
           !(sdb__from_needs(s->from, x) & sdb__from_needs(s->from, s->member)) ||
           !sdb__expr_walk(x, converts_other_than, (void *)s->member) ||
           !sdb__expr_walk((struct expr *)s->member, is_other_node, x);
}

/* The first indexed member that a term converts, or NULL. */
static const struct expr *converted_member(const struct from *f, const struct term *term)
{
    struct member_search search = {.from = f};

    if (term->done || sdb__expr_walk(term->expr, converts_no_indexed_member, &search)) return NULL;
    return !sdb__expr_has_select(term->expr) && sdb__expr_is_repeatable(term->expr) ? search.member
                                                                                    : NULL;
}

static bool drop_conversion(void *member, struct expr *x)
{
    if (!converts_other_than(member, x)) *x = *sdb__operand_number_input(x);
    return true;
}

/*
 * A copy of `x` with TRUE for each condition that may fail, which would run without its guards.
 * NULL if only TRUE is left.
 */
static struct expr *safe_part(struct member_search *s, struct expr *x)
{
    struct parse *p = s->from->planner->p;
    struct expr *left, *right;

    if (x->kind != EXPR_BINARY || (x->op != OP_AND && x->op != OP_OR))
        return sdb__expr_walk(x, accepts_every_row, s) ? sdb__expr_copy(p, x) : NULL;
    left = safe_part(s, x->left);
    right = safe_part(s, x->right);
    if (left && right) return sdb__parse_binary(p, x->op, left, right);
    return x->op == OP_OR ? NULL : left ? left : right;
}

/* The terms from `first` on that convert `member`, without that. NULL: an earlier one does. */
static struct expr *plain_terms(const struct from *f, unsigned first, const struct expr *member)
{
    struct parse *p = f->planner->p;
    struct member_search search = {f, member};
    struct expr *all = NULL, *part;

    for (unsigned t = 0; t < f->term_count && p->status == SDB_OK; t++) {
        if (f->terms[t].only != f->terms[first].only ||
            !sdb__expr_same(converted_member(f, &f->terms[t]), member))
            continue;
        if (t < first) return NULL;
        part = safe_part(&search, f->terms[t].expr);
        if (part) all = conjunction(p, all, part);
    }
    if (p->status != SDB_OK || !all) return NULL;
    (void)sdb__expr_walk(all, drop_conversion, (void *)member);
    return all;
}

static bool has_expression_index(const struct from *f)
{
    for (unsigned k = 0; k < f->count; k++)
        for (const struct index *i = f->sources[k]->table ? f->sources[k]->table->indexes : NULL; i;
             i = i->next)
            if (i->has_expressions) return true;
    return false;
}

void sdb__from_imply_members(struct from *f)
{
    struct parse *p = f->planner->p;
    const unsigned count = f->term_count;

    if (!has_expression_index(f)) return;
    for (unsigned t = 0; t < count && p->status == SDB_OK; t++) {
        const struct expr *member = converted_member(f, &f->terms[t]);
        struct expr *numbers = member ? plain_terms(f, t, member) : NULL, *either;

        if (!numbers) continue;
        either = sdb__parse_binary(p, OP_GE, sdb__expr_copy(p, member),
                                   sdb__expr_constant(p, value_text("", 0)));
        either = sdb__parse_binary(p, OP_OR, either, numbers);
        if (p->status == SDB_OK) sdb__from_say(f, either, f->terms[t].only);
    }
    for (unsigned t = count; t < f->term_count; t++) f->terms[t].is_implied = true;
}
