/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_pushdown.c: pushes predicates and LIMIT into a subquery in FROM that was not flattened.
 *
 * Idea: a predicate on the subquery's columns is copied into the WHERE of each arm, over the
 *   expressions that the arm returns, where it can use an index. It also stays outside. If all
 *   predicates reach all arms, the outer ORDER BY and LIMIT are copied too.
 * Invariants: I1 an expression that replaces a column has the column's affinity and collation.
 *   I2 below GROUP BY, DISTINCT, a window or a compound other than UNION ALL, a predicate must not
 *   distinguish values that those treat as equal. So it may only compare the keys, each with its
 *   own collation.
 * Costs: one copy of a predicate for each arm.
 * Not here: join predicates, which are pushed only if that is cheaper (plan_lookups.c).
 */
#include "engine/base/mutant.h"
#include "sql-lite-frontend/plan/key_probe.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/plan/plan_sources.h"

enum { NODES_MAX = 64 }; /* of an expression that is copied in place of a column */

/* ---- what a predicate refers to ----------------------------------------------------------- */

struct references {
    const struct select *core; /* may be NULL */
    const struct source *source;
    unsigned own;     /* columns of `source` */
    bool has_sibling; /* a column of another source of `core` */
    bool has_outer;   /* a column of any other source */
    bool is_costly;   /* it has a subquery or a call, or depends on an outer row */
};

static bool note_reference(void *context, struct expr *x)
{
    struct references *r = context;

    if (x->kind != EXPR_COLUMN) {
        r->is_costly |= x->select || (x->kind == EXPR_CALL && !sdb__expr_is_constant(x));
    } else if (x->source == r->source->number) {
        r->own++;
    } else {
        r->is_costly = r->has_outer = true;
        for (const struct source *s = r->core ? r->core->from.first : NULL; s; s = s->next)
            r->has_sibling |= s->number == x->source;
    }
    return true;
}

static struct references references_of(const struct select *core, const struct source *s,
                                       const struct expr *x, bool deep)
{
    struct references r = {.core = core, .source = s};

    (void)(deep ? sdb__expr_walk_deep : sdb__expr_walk)((struct expr *)x, note_reference, &r);
    return r;
}

/* Whether `x` compares the operand `key` with values that do not depend on `s` (I2). */
static bool compares_key(const struct source *s, const struct expr *x, const struct expr *key)
{
    const struct expr *other = key == x->left ? x->right : x->left;

    if (key->kind != EXPR_COLUMN || key->source != s->number ||
        references_of(NULL, s, x, true).own != 1)
        return false;
    if (x->kind == EXPR_UNARY || (x->kind == EXPR_IN && !x->select)) return true;
    if (key->affinity == AFFINITY_NONE && (x->select || sdb__expr_affinity(other) == AFFINITY_TEXT))
        return false; /* as text, 1 and 1.0 differ */
    return x->select || sdb__compare_collation(x->left, x->right) == key->collation;
}

static bool only_compares_keys(const struct source *s, const struct expr *x)
{
    if (is_op(x, OP_AND) || is_op(x, OP_OR))
        return only_compares_keys(s, x->left) && only_compares_keys(s, x->right);
    if (x->kind == EXPR_IN || x->op == OP_IS_NULL || x->op == OP_NOT_NULL)
        return compares_key(s, x, x->left);
    return x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT &&
           (compares_key(s, x, x->left) || compares_key(s, x, x->right));
}

/* Whether `x` is key = ANY(list), for a key whose equal values are identical (I2). */
static bool tests_key_in_list(const struct source *s, const struct expr *x)
{
    const struct expr *key = sdb__membership_operand(x);

    return key && key->kind == EXPR_COLUMN && key->source == s->number &&
           key->collation == ORDERED_BYTES && key->affinity > AFFINITY_BLOB &&
           references_of(NULL, s, x, true).own == 1;
}

/* ---- one arm ------------------------------------------------------------------------------ */

static bool is_parted_by(void *key, struct expr *x)
{
    return !x->window || items_have(&x->window->partition, key) || MUTANT(any_column_parts);
}

/* Whether every window of a SELECT is partitioned by `key`. */
static bool parts_windows(const struct select *arm, struct expr *key)
{
    for (const struct item *i = arm->result.first; i; i = i->next)
        if (!sdb__expr_walk(i->expr, is_parted_by, key)) return false;
    for (const struct item *i = arm->order.first; i; i = i->next)
        if (!sdb__expr_walk(i->expr, is_parted_by, key)) return false;
    return true;
}

static bool is_copyable(void *nodes, struct expr *x)
{
    return !x->select && !x->window && !x->owner && ++*(unsigned *)nodes <= NODES_MAX;
}

static bool is_union_all(const struct select *s)
{
    while (s->before && s->compound == COMPOUND_UNION_ALL) s = s->before;
    return !s->before;
}

struct substitution {
    struct parse *p;
    const struct source *source;
    const struct select *arm;
    bool may_fail;   /* the statement is planned again if the predicate fails (api/stmt_retry.c) */
    bool keeps_rows; /* I2 does not apply */
    bool has_key;    /* an index of the arm may serve one of the columns */
    bool is_hashed;  /* the outer query searches the subquery's rows, so it should run only once */
};

/* Whether filtering the arm's input by this result column is the same as filtering its output. */
static bool check_column(void *context, struct expr *x)
{
    struct substitution *s = context;
    const struct select *arm = s->arm;
    unsigned nodes = 0;
    struct expr *own;
    bool written;

    if (x->kind != EXPR_COLUMN || x->source != s->source->number) return true;
    own = result_at(arm, x->column);
    if (!sdb__expr_walk(own, is_copyable, &nodes) || !sdb__expr_is_steady(own, false)) return false;
    if (sdb__expr_affinity(own) != x->affinity && !MUTANT(pushed_with_other_affinity) &&
        (own->kind != EXPR_VALUE || own->value.type != VALUE_NULL))
        return false;
    for (const struct source *from = arm->from.first; from; from = from->next)
        s->has_key |= !from->table || sdb__source_has_key_on(from, own) ||
                      sdb__expr_is_constant(own);
    if (s->keeps_rows) return true;
    if (sdb__expr_collation(own, &written) != x->collation ||
        (arm->windowed && !parts_windows(arm, own)))
        return false;
    return items_have(&arm->group, own) || (!arm->aggregates && !arm->group.count);
}

static bool replace_column(void *context, struct expr *x)
{
    const struct substitution *s = context;
    struct expr *own;

    if (x->kind != EXPR_COLUMN || x->source != s->source->number) return true;
    own = sdb__expr_copy(s->p, result_at(s->arm, x->column));
    if (s->p->status != SDB_OK) return false;
    if (own->kind == EXPR_COLUMN && own->collation == x->collation)
        *x = *own;
    else /* I1 */
        *x = (struct expr){.kind = EXPR_COLLATE, .was_column = true, .collation = x->collation,
                           .left = own, .at = x->at};
    return true;
}

static bool arm_accepts(struct substitution *s, const struct expr *x)
{
    const struct select *whole = s->source->select;

    if (whole->limit || s->arm->values || s->arm->rolled) return false;
    s->keeps_rows = select_keeps_rows(s->arm) && is_union_all(whole);
    return (s->keeps_rows || only_compares_keys(s->source, x) ||
            (s->may_fail && tests_key_in_list(s->source, x))) &&
           sdb__expr_walk((struct expr *)x, check_column, s);
}

/* Whether `x` may be pushed at all. Only the arms of a UNION ALL are independent of each other. */
static bool may_push(const struct source *source, const struct expr *x, bool may_fail)
{
    const unsigned own = references_of(NULL, source, x, false).own;

    if (!own || references_of(NULL, source, x, true).own != own || !sdb__expr_is_repeatable(x))
        return false;
    for (const struct select *arm = is_union_all(source->select) ? NULL : source->select; arm;
         arm = arm->before) {
        struct substitution s = {.source = source, .arm = arm, .may_fail = may_fail};

        if (!arm_accepts(&s, x)) return false;
    }
    return true;
}

static struct expr *substitute(struct substitution *s, const struct expr *x)
{
    struct item item = {.expr = (struct expr *)x};
    const struct items copy = sdb__items_copy(s->p, &(struct items){&item, &item, 1});

    if (s->p->status != SDB_OK || !sdb__expr_walk(copy.first->expr, replace_column, s)) return NULL;
    return copy.first->expr;
}

struct expr *sdb__predicate_for_arm(struct parse *p, const struct source *source,
                                    const struct select *arm, const struct expr *x)
{
    struct substitution s = {.p = p, .source = source, .arm = arm};

    return may_push(source, x, false) && arm_accepts(&s, x) ? substitute(&s, x) : NULL;
}

/* ---- predicates --------------------------------------------------------------------------- */

/* Whether the LIMIT of `core` is a candidate for being pushed into its only source. */
static bool has_pushable_limit(const struct select *core)
{
    const struct source *s = core->from.first;

    return core->limit && s && !s->next && s->select && !s->with && !s->select->limit &&
           !s->select->values && !core->before && select_keeps_rows(core) &&
           sdb__limit_is_fixed(core->limit) && sdb__limit_is_fixed(core->offset);
}

/* A costly predicate is evaluated twice only if that may save reading rows. */
static bool goes_into_arm(const struct select *core, struct substitution *s, const struct expr *x,
                          bool is_costly)
{
    return arm_accepts(s, x) &&
           (!is_costly || s->has_key ||
            (has_pushable_limit(core) && !s->arm->group.count && !s->is_hashed));
}

static bool calls_nothing_on(void *source, struct expr *x)
{
    return x->kind != EXPR_CALL || !references_of(NULL, source, x, false).own;
}

/* Whether a call in `x` might fail for a row of `source` that another predicate leaves out. */
static bool may_be_protected(const struct select *core, const struct source *source,
                             const struct expr *x)
{
    const unsigned uses = references_of(NULL, source, core->where, true).own +
                          references_of(NULL, source, source->on, true).own;

    return !sdb__expr_may_speculate(x) ||
           (uses > references_of(NULL, source, x, true).own &&
            !sdb__expr_walk((struct expr *)x, calls_nothing_on, (void *)source));
}

/*
 * An outer reference in one arm has the whole subquery run again for each outer row. The other arms
 * then need the predicate too, to search their kept rows instead of returning all of their rows.
 */
static bool correlates_arms(const struct select *core, const struct source *source,
                            const struct expr *x, bool may_fail)
{
    if (sdb__expr_has_select(x) || (sdb__from_calls(x) && may_be_protected(core, source, x)))
        return false;
    for (const struct select *arm = source->select; arm; arm = arm->before) {
        struct substitution s = {.source = source, .arm = arm, .may_fail = may_fail};

        if (goes_into_arm(core, &s, x, true)) return true;
    }
    return false;
}

/* Whether `x` has an equation with an outer row that stays outside the subquery. */
static bool needs_hashing(const struct select *core, const struct source *source,
                          const struct expr *x)
{
    struct substitution s = {.source = source, .arm = source->select};
    struct references r;

    if (x && is_op(x, OP_AND))
        return needs_hashing(core, source, x->left) || needs_hashing(core, source, x->right);
    if (!x || (!is_op(x, OP_EQ) && !is_op(x, OP_IS))) return false;
    r = references_of(core, source, x, true);
    return r.own && r.has_outer && !r.has_sibling &&
           !(may_push(source, x, false) && arm_accepts(&s, x));
}

static void push(struct planner *planner, const struct select *core, const struct source *source,
                 const struct expr *x, bool is_hashed)
{
    struct parse *p = planner->p;
    struct references r;
    bool may_fail;

    if (!x || p->status != SDB_OK) return;
    if (is_op(x, OP_AND)) {
        push(planner, core, source, x->left, is_hashed);
        push(planner, core, source, x->right, is_hashed);
        return;
    }
    r = references_of(core, source, x, true);
    /* A malformed list is an error only if the outer query tests a row. */
    may_fail = tests_key_in_list(source, x) && sdb__probe_operands(planner, x);
    if (r.has_sibling || !may_push(source, x, may_fail)) return;
    if (r.has_outer && is_hashed && (is_op(x, OP_NE) || is_op(x, OP_IS_NOT))) return;
    if (r.has_outer && correlates_arms(core, source, x, may_fail)) r.is_costly = false;
    for (struct select *arm = source->select; arm; arm = arm->before) {
        struct substitution s = {.p = p, .source = source, .arm = arm, .may_fail = may_fail,
                                 .is_hashed = is_hashed && r.has_outer};

        if (!goes_into_arm(core, &s, x, r.is_costly)) continue;
        arm->where = conjunction(p, arm->where, substitute(&s, x));
        planner->retry.computes_ahead |= may_fail;
    }
}

void sdb__push_predicates(struct planner *planner, const struct select *core,
                          const struct source *s)
{
    const bool is_hashed = !planner->live && needs_hashing(core, s, core->where);

    push(planner, core, s, s->on, is_hashed);
    if (!(s->join & JOIN_LEFT)) push(planner, core, s, core->where, is_hashed);
}

/* The operand that a predicate compares with constants by its own collation, or NULL. */
static const struct expr *compared_operand(const struct expr *x)
{
    const struct expr *key;
    bool written;

    if (x->select || !sdb__items_are_constant(&x->list)) return NULL;
    if (x->kind == EXPR_IN) return x->left;
    if (x->kind != EXPR_BINARY || x->op < OP_EQ || x->op > OP_IS) return NULL;
    key = sdb__expr_is_constant(x->right) ? x->left
          : sdb__expr_is_constant(x->left) ? x->right : NULL;
    return key && sdb__compare_collation(x->left, x->right) == sdb__expr_collation(key, &written)
               ? key : NULL;
}

static void push_having(struct parse *p, struct select *core, const struct expr *x)
{
    const struct expr *key = p->status == SDB_OK ? compared_operand(x) : NULL;

    if (is_op(x, OP_AND)) {
        push_having(p, core, x->left);
        push_having(p, core, x->right);
    } else if (key && items_have(&core->group, key) &&
               (key->kind == EXPR_COLUMN ||
                (core->from.count == 1 && core->from.first->table &&
                 sdb__source_has_key_on(core->from.first, key)))) {
        core->where = conjunction(p, core->where, sdb__expr_copy(p, x));
    }
}

void sdb__push_having(struct parse *p, struct select *core)
{
    push_having(p, core, core->having);
}

/* ---- LIMIT -------------------------------------------------------------------------------- */

/* LIMIT plus OFFSET, or -1 for all rows. The outer query reports an invalid one. */
static sdb_status add_offset(const struct call *call, const struct value *const *args,
                             unsigned count, struct value *out)
{
    struct value limit = *args[0], offset = *args[1];
    sdb_status status = sdb__value_apply(call->arena, AFFINITY_INTEGER, &limit);
    int64_t sum;

    (void)count;
    if (status == SDB_OK) status = sdb__value_apply(call->arena, AFFINITY_INTEGER, &offset);
    if (limit.type != VALUE_INT || offset.type != VALUE_INT || limit.i < 0 ||
        __builtin_add_overflow(limit.i, offset.i > 0 ? offset.i : 0, &sum))
        sum = -1;
    *out = value_int(sum);
    return status;
}

static const struct function limit_plus_offset = {.name = "limit_plus_offset", 2, 2, PURE,
                                                  add_offset};

bool sdb__limit_is_fixed(const struct expr *x)
{
    return !x || x->kind == EXPR_VALUE || x->kind == EXPR_PARAM ||
           x->function == &limit_plus_offset;
}

static struct expr *rows_needed(struct parse *p, const struct select *core)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);
    struct items args = sdb__parse_add(p, (struct items){0}, core->limit, (struct token){0});

    if (!core->offset) return core->limit;
    args = sdb__parse_add(p, args, core->offset, (struct token){0});
    *x = (struct expr){.kind = EXPR_CALL, .name = limit_plus_offset.name, .list = args,
                       .function = &limit_plus_offset, .at = core->limit->at};
    return x;
}

/* Whether push has copied all of `x` into all arms of the only source of `core`. */
static bool is_applied_inside(const struct select *core, const struct expr *x)
{
    const struct source *source = core->from.first;

    if (!x) return true;
    if (is_op(x, OP_AND))
        return is_applied_inside(core, x->left) && is_applied_inside(core, x->right);
    if (!may_push(source, x, false)) return false;
    for (const struct select *arm = source->select; arm; arm = arm->before)
        if (!goes_into_arm(core, &(struct substitution){.source = source, .arm = arm}, x,
                           references_of(core, source, x, true).is_costly))
            return false;
    return true;
}

/* The ORDER BY of `core` for the compound that is its source. Empty if it is not over columns. */
static struct items order_of_compound(struct parse *p, const struct select *core)
{
    const struct source *s = core->from.first;
    struct items order = sdb__items_copy(p, &core->order);

    for (struct item *i = order.first; i && p->status == SDB_OK; i = i->next) {
        struct expr *x = i->expr->kind == EXPR_COLLATE ? i->expr->left : i->expr;

        /* Converting large integers to reals may create ties. */
        if (x->kind != EXPR_COLUMN || x->source != s->number || s->columns[x->column].needs_real)
            return (struct items){0};
        x->source = ORDER_SOURCE;
    }
    return p->status == SDB_OK ? order : (struct items){0};
}

void sdb__plan_push_limit(struct planner *planner, const struct select *core)
{
    struct select *inner;

    if (!has_pushable_limit(core) || !planner_optimizes(planner, OPTIMIZE_PUSHDOWN) ||
        (!is_applied_inside(core, core->where) && !MUTANT(limit_pushed_below_filter)))
        return;
    inner = core->from.first->select;
    if (core->order.count) {
        if (!inner->before || inner->order.count) return;
        inner->order = order_of_compound(planner->p, core);
        if (!inner->order.count) return;
    }
    inner->limit = rows_needed(planner->p, core);
}
