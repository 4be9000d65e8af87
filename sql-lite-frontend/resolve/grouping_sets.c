/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grouping_sets.c: expands ROLLUP, CUBE and GROUPING SETS into distinct terms and a list of sets.
 *
 * GROUP BY becomes a tree whose nodes know how many sets they stand for. A list is the cross
 * product of its members, so the number of a set decomposes into one choice in each node.
 */
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/resolve/grouped_columns.h"
#include "sql-lite-frontend/types/typing.h"

enum { GROUPING_SETS_MAX = 4096, GROUPING_TERMS_MAX = 2000 };

enum set_kind { SET_TERM, SET_PRODUCT, SET_UNION, SET_ROLLUP, SET_CUBE };

struct set_node {
    enum set_kind kind;
    struct set_node *children;
    unsigned child_count, set_count;
    unsigned term; /* of SET_TERM: its position in the text */
};

static enum set_kind set_kind_of(const struct resolver *r, const struct expr *x)
{
    enum set_kind kind = SET_TERM;

    if (x->kind == EXPR_ROW) return SET_PRODUCT;
    if (x->kind != EXPR_CALL || !x->list.count || x->window || x->filter) return SET_TERM;
    if (x->name == sdb__grouping_sets) return SET_UNION;
    if (sdb__name_compare(x->name, "rollup") == 0) kind = SET_ROLLUP;
    if (sdb__name_compare(x->name, "cube") == 0) kind = SET_CUBE;
    return kind != SET_TERM && resolver_defines(r, x) ? SET_TERM : kind;
}

/* Also appends the terms to core->group. */
static void build_set_tree(struct resolver *r, struct select *core, struct expr *x,
                           struct set_node *node)
{
    node->kind = set_kind_of(r, x);
    node->set_count = node->kind != SET_UNION;
    if (node->kind == SET_TERM) {
        node->term = core->group.count;
        core->group = items_with(r->p, core->group, x);
        return;
    }
    node->children = sdb__parse_array(r->p, x->list.count, sizeof *node->children);
    for (const struct item *i = x->list.first; i && r->p->status == SDB_OK; i = i->next) {
        struct set_node *child = &node->children[node->child_count++];

        build_set_tree(r, core, i->expr, child);
        if (node->kind >= SET_ROLLUP && child->set_count != 1)
            sdb__parse_fail(r->p, SDB_INVALID, x->at,
                            "ROLLUP and CUBE cannot be nested; use GROUPING SETS");
        if (node->kind == SET_UNION || node->kind == SET_ROLLUP)
            node->set_count += child->set_count;
        else
            node->set_count *= node->kind == SET_CUBE ? 2 : child->set_count;
        if (node->set_count > GROUPING_SETS_MAX || core->group.count > GROUPING_TERMS_MAX)
            sdb__parse_fail(r->p, SDB_LIMIT, x->at, "too many grouping sets; the limit is %d, with "
                            "%d terms", GROUPING_SETS_MAX, GROUPING_TERMS_MAX);
    }
}

/* Marks the members of one set. `keys` maps each written term to its distinct term. */
static void mark_set(const struct set_node *node, unsigned set, const unsigned *keys, bool *members)
{
    assert(set < node->set_count);
    if (node->kind == SET_TERM) members[keys[node->term]] = true;
    for (unsigned i = 0; i < node->child_count; i++) {
        const struct set_node *child = &node->children[i];

        if (node->kind == SET_PRODUCT) {
            mark_set(child, set % child->set_count, keys, members);
            set /= child->set_count;
        } else if (node->kind != SET_UNION) {
            if (node->kind == SET_CUBE ? !(set >> i & 1) : i + set < node->child_count)
                mark_set(child, 0, keys, members);
        } else if (set < child->set_count) {
            mark_set(child, set, keys, members);
            return;
        } else {
            set -= child->set_count;
        }
    }
}

/* Whether `term` occurs in `x` outside of aggregates. */
static bool contains_term(const struct expr *x, const struct expr *term)
{
    if (!x || (x->owner && !x->window && x->function && !x->function->scalar)) return false;
    if (sdb__expr_same(x, term)) return true;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (contains_term(i->expr, term)) return true;
    return contains_term(x->left, term) || contains_term(x->right, term);
}

static bool result_has_term(const struct select *core, const struct expr *term)
{
    for (const struct item *i = core->result.first; i; i = i->next)
        if (contains_term(i->expr, term)) return true;
    return false;
}

static bool is_no_subquery_node(void *context, struct expr *x)
{
    (void)context;
    return !x->select;
}

/*
 * CAST(text AS DATE) is a date in year(CAST(text AS DATE)), and n * 1.5 is exact beside a decimal.
 * A term that the result uses with such a meaning must have it too.
 */
static void resolve_typed_terms(struct resolver *r, struct select *core, bool has_sets)
{
    const struct typing lenient = {r->p, .origin = TYPING_LENIENT};

    sdb__resolve_group_terms(r, core, has_sets);
    for (struct item *i = core->group.first; i && r->p->status == SDB_OK; i = i->next) {
        struct expr *typed;

        if (i->expr->strict.type || (!has_sets && i->expr->kind != EXPR_CAST) ||
            !sdb__expr_walk(i->expr, is_no_subquery_node, NULL))
            continue;
        typed = sdb__expr_copy(r->p, i->expr);
        sdb__type_promote(&lenient, typed, strict_of(STRICT_DECIMAL));
        if (r->p->status != SDB_OK || !strict_is_own(typed->strict) ||
            !result_has_term(core, typed))
            continue;
        if (has_sets)
            sdb__parse_fail(r->p, SDB_INVALID, i->expr->at, "this grouping term has another type "
                            "in the result; cast it with :: in both places");
        i->expr = typed;
    }
}

/* Removes duplicates from core->group, and returns the new position of each term. */
static const unsigned *merge_equal_terms(struct parse *p, struct select *core)
{
    unsigned *keys = sdb__parse_array(p, core->group.count, sizeof *keys), *key = keys;
    struct items distinct = {0};

    for (const struct item *i = core->group.first; i && p->status == SDB_OK; i = i->next, key++) {
        const struct item *same = distinct.first;

        for (; same && !expr_reads_term(i->expr, same->expr); same = same->next) ++*key;
        if (!same) distinct = items_with(p, distinct, i->expr);
    }
    core->group = distinct;
    return keys;
}

static void resolve_grouping_sets(struct resolver *r, struct select *core)
{
    struct expr all = {.kind = EXPR_ROW, .list = core->group, .at = core->group.first->expr->at};
    struct set_node root = {0};
    const unsigned *keys;
    bool *sets;

    core->group = (struct items){0};
    build_set_tree(r, core, &all, &root);
    if (!core->group.count) /* the planner groups only if there is a term; no set has this one */
        core->group = items_of_one(r->p, sdb__parse_constant(r->p, value_null(), all.at));
    resolve_typed_terms(r, core, true);
    keys = merge_equal_terms(r->p, core);
    sets = sdb__parse_array(r->p, (size_t)root.set_count * core->group.count, sizeof *sets);
    if (!sets) return;
    for (unsigned set = 0; set < root.set_count; set++)
        mark_set(&root, set, keys, &sets[(size_t)set * core->group.count]);
    core->sets = sets;
    core->rolled = root.set_count;
}

static bool items_are_steady(const struct items *list)
{
    for (const struct item *i = list->first; i; i = i->next)
        if (!sdb__expr_is_steady(i->expr, true)) return false;
    return true;
}

void sdb__resolve_group(struct resolver *r, struct select *core)
{
    if (r->p->status == SDB_OK && items_are_all(&core->group)) sdb__expand_group_all(r, core);
    if (r->p->status != SDB_OK) return;
    for (const struct item *i = core->group.first; i; i = i->next) {
        /* A row value alone is an error, as in SQLite. */
        if (i->expr->kind == EXPR_ROW ? i->expr->list.count : set_kind_of(r, i->expr) == SET_TERM)
            continue;
        resolve_grouping_sets(r, core);
        return;
    }
    resolve_typed_terms(r, core, false);
    /* Computed twice, a term like random() would split its own groups. */
    if (r->p->status == SDB_OK && !items_are_steady(&core->group))
        (void)merge_equal_terms(r->p, core);
}
