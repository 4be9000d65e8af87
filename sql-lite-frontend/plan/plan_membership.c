/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_membership.c: plans x = ANY(list), x IN [list] and list_contains(list, x) like IN.
 *
 * These compare members (types/nested_value.h), and some ignore the collation of `x`. So the
 * list's values only find candidates in an index, and the predicate is still checked. Walking the
 * list for each candidate would be quadratic, so a constant list is sorted once and searched.
 */
#include "engine/base/inline.h"
#include "sql-lite-frontend/func/analytics/list_members.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/key_probe.h"
#include "sql-lite-frontend/plan/plan_sources.h"

enum { LIST_ELEMENTS_SUPPOSED = 10 };

static struct strict element_type(const struct list_membership *m)
{
    return list_element_type(sdb__expr_type(m->list));
}

struct expr *sdb__membership_operand(const struct expr *predicate)
{
    struct list_membership m;
    struct strict type;

    if (!sdb__call_is_membership(predicate, &m)) return NULL;
    type = element_type(&m);
    if (strict_is_nested(type) || type.type == STRICT_JSON) return NULL;
    /* A column without that type may have a value in another spelling. */
    return !strict_is_own(type) || m.operand->strict.type == type.type ? m.operand : NULL;
}

/* left IN (SELECT value FROM unnest(list)), where `fact` describes the value. */
static struct expr *in_elements(struct planner *planner, struct expr *left, struct expr *list,
                                struct fact fact)
{
    struct parse *p = planner->p;
    struct source *source = sdb__parse_alloc(p, sizeof *source);
    struct fact *column = sdb__parse_alloc(p, sizeof *column);
    struct select *select = sdb__parse_alloc(p, sizeof *select);
    struct expr *value = sdb__parse_alloc(p, sizeof *value), *in = sdb__parse_alloc(p, sizeof *in);

    if (p->status != SDB_OK) return NULL;
    fact.name = "unnest";
    fact.used = true;
    *column = fact;
    *source = (struct source){.name = "unnest", .is_call = true, .columns = column,
                              .function = &sdb__unnest_function, .column_count = 1,
                              .args = sdb__parse_add(p, (struct items){0}, list, (struct token){0}),
                              .number = planner->next_source++, .at = list->at,
                              .among_rows = LIST_ELEMENTS_SUPPOSED};
    *value = (struct expr){.kind = EXPR_COLUMN, .source = source->number, .at = list->at,
                           .name = fact.name, .affinity = fact.affinity,
                           .collation = fact.collation};
    *select = (struct select){.from = {source, source, 1}, .at = list->at,
                              .result = sdb__parse_add(p, (struct items){0}, value,
                                                       (struct token){0})};
    if (p->status == SDB_OK) select = sdb__select_copy(p, select); /* the term keeps its list */
    if (p->status != SDB_OK) return NULL;
    sdb__resolve_facts(&(struct resolver){.p = p, .schema = planner->schema}, select);
    *in = (struct expr){.kind = EXPR_IN, .left = left, .select = select, .at = left->at};
    return p->status == SDB_OK ? in : NULL;
}

struct expr *sdb__membership_as_in(struct planner *planner, const struct expr *predicate)
{
    struct expr *operand = sdb__membership_operand(predicate);
    struct list_membership m;
    struct strict type;

    if (!operand || !sdb__call_is_membership(predicate, &m) ||
        !sdb__expr_is_repeatable(predicate) || !sdb__probe_operands(planner, predicate))
        return NULL;
    planner->retry.computes_ahead = true; /* a scan reads a malformed list only if it tests a row */
    type = element_type(&m);
    return in_elements(planner, operand, m.list,
                       (struct fact){.strict = type,
                                     .collation = (uint8_t)sdb__strict_collation(type)});
}

static bool is_constant_list(const struct from *f, const struct expr *list)
{
    return !sdb__from_needs(f, list) && !sdb__expr_reads_outer_row(list, f->cells) &&
           sdb__expr_is_repeatable(list) && !(f->planner->live && sdb__expr_has_select(list));
}

/* (SELECT x), which is computed once and not for each batch. */
static struct expr *computed_once(struct planner *planner, struct expr *x)
{
    struct parse *p = planner->p;
    const struct select model = {.result = items_of_one(p, x), .at = x->at};
    struct select *select = p->status == SDB_OK ? sdb__select_copy(p, &model) : NULL;

    if (p->status != SDB_OK) return x;
    sdb__resolve_facts(&(struct resolver){.p = p, .schema = planner->schema}, select);
    return sdb__expr_clone(p, &(struct expr){.kind = EXPR_SELECT, .select = select, .at = x->at,
                                             .strict = x->strict});
}

/* This and the next are not inlined, to keep their nodes off the stack of the recursion. */
static APART struct expr *with_sorted_list(struct from *f, struct expr *x)
{
    struct parse *p = f->planner->p;
    struct list_membership m;
    const struct function *search = sdb__sorted_list_search(x, &m);
    struct expr copy = *x, *sorted;

    if (!search || !is_constant_list(f, m.list)) return x;
    sorted = sdb__expr_internal_call(p, &sdb__function_sorted_list, m.list, strict_of(STRICT_BLOB));
    copy.function = search;
    copy.list = items_with(p, items_of_one(p, computed_once(f->planner, sorted)), m.member);
    return sdb__expr_clone(p, &copy);
}

static APART struct expr *with_operands(struct parse *p, const struct expr *x, struct expr *left,
                                        struct expr *right)
{
    struct expr copy = *x;

    copy.left = left;
    copy.right = right;
    return sdb__expr_clone(p, &copy);
}

/* Returns `x` itself if it tests no constant list. Other plans may share it, so it is copied. */
static struct expr *with_sorted_lists(struct from *f, struct expr *x)
{
    struct expr *left, *right;

    if (!is_op(x, OP_AND) && !is_op(x, OP_OR) && !(x->kind == EXPR_UNARY && x->op == OP_NOT))
        return with_sorted_list(f, x);
    left = with_sorted_lists(f, x->left);
    right = x->right ? with_sorted_lists(f, x->right) : NULL;
    return left == x->left && right == x->right ? x : with_operands(f->planner->p, x, left, right);
}

void sdb__from_sort_lists(struct from *f)
{
    /* After a failed allocation, a term may contain a cycle. */
    for (unsigned t = 0; t < f->term_count && f->planner->p->status == SDB_OK; t++) {
        struct expr *x = f->terms[t].done ? NULL : with_sorted_lists(f, f->terms[t].expr);

        if (x && f->planner->p->status == SDB_OK) f->terms[t].expr = x;
    }
}

bool sdb__from_is_guarded(const struct from *f, unsigned i, const struct term *term,
                          const struct expr *operand)
{
    const uint64_t own = UINT64_C(1) << i;

    for (const struct term *t = f->terms; t < term; t++)
        if (t->needs & term->needs & ~own && (t->only == (int)i || t->needs & own))
            return sdb__expr_may_reject(operand);
    return false;
}
