/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_row_order.c: decides whether the result of a SELECT depends on the order of its input rows.
 *
 * The two engines return the rows of a join in different orders. Programs rely on the order that
 * a release gave. It also shows in group_concat(), in a bare column, in the ties of an ORDER BY,
 * and in the spelling that stands for equal values, such as 'a' and 'A' under NOCASE. So the
 * engines of such a SELECT are chosen as in release 0.4.0 (select/plan_engines.c), unless the
 * connection has set PRAGMA row_order = any.
 *
 * One test serves GROUP BY and each kind of ORDER BY: the order does not show in an expression
 * that has the same value in all rows with equal keys.
 *
 * What does not count: whether 1 or 1.0 stands for both, and by default the rounding of a sum.
 */
#include "engine/legacy/behaviors.h"
#include "sql-lite-frontend/expr/collate.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/key_probe.h"
#include "sql-lite-frontend/plan/plan_sources.h"

/* Whether texts that differ can be equal. */
static bool merges_spellings(const struct expr *x)
{
    bool is_written;
    const enum ordered_text collation = sdb__expr_collation(x, &is_written);

    return collation == ORDERED_NOCASE || collation == ORDERED_RTRIM || collation_is_own(collation);
}

static bool aggregate_ignores_order(const struct expr *call)
{
    const struct function *f = call->function;

    if (f->row_order == ROW_ORDER_BREAKS_TIES) return !merges_spellings(call->list.first->expr);
    return f->merge || f->row_order == ROW_ORDER_IGNORED;
}

/* ---- rows with equal keys ----------------------------------------------------------------- */

struct key_check {
    const struct select *core;
    const struct item *keys;
    uint64_t fixed;   /* by position: the sources of which all such rows have the same row */
    unsigned covered; /* the next so many columns are inside a key or an aggregate call */
};

/* The bit of the source of a column; 0 for any other expression. */
static uint64_t source_of_column(const struct select *core, const struct expr *x)
{
    uint64_t bit = 1;

    for (const struct source *s = core->from.first; s; s = s->next, bit <<= 1)
        if (x->kind == EXPR_COLUMN && s->number == x->source) return bit;
    return 0;
}

static bool is_exact_key(const struct key_check *check, const struct expr *x)
{
    for (const struct item *key = check->keys; key; key = key->next)
        if (sdb__expr_same(without_collate(key->expr), x) && !merges_spellings(key->expr))
            return true;
    return false;
}

/* Whether a conjunct of `x` equates the rowid of a table with a value that the keys fix. */
static bool equates_rowid(const struct key_check *check, const struct source *s,
                          const struct expr *x)
{
    const struct expr *other;

    if (!x) return false;
    if (is_op(x, OP_AND))
        return equates_rowid(check, s, x->left) || equates_rowid(check, s, x->right);
    if (!is_op(x, OP_EQ)) return false;
    other = sdb__from_column(x->left, s) == ROWID    ? x->right
            : sdb__from_column(x->right, s) == ROWID ? x->left : NULL;
    return other &&
           (is_exact_key(check, other) || source_of_column(check->core, other) & check->fixed);
}

static bool has_key_on(const struct key_check *check, const struct source *s,
                       const struct part *part)
{
    bool is_written;

    for (const struct item *key = check->keys; key; key = key->next)
        if (sdb__from_column(without_collate(key->expr), s) == part->column &&
            (!merges_spellings(key->expr) ||
             sdb__expr_collation(key->expr, &is_written) == part->collation))
            return true;
    return false;
}

static bool has_keys_on(const struct key_check *check, const struct source *s,
                        const struct part *parts, unsigned count)
{
    for (const struct part *part = parts; part < parts + count; part++)
        if (part->column < 0 || !has_key_on(check, s, part) ||
            !(parts == s->table->key || s->table->columns[part->column].not_null))
            return false;
    return true;
}

static bool is_one_row(const struct key_check *check, const struct source *s)
{
    const struct select *core = check->core;
    const struct table *table = s->table;

    if (!table || s->select || core->rolled) return false;
    if (table->without_rowid) return has_keys_on(check, s, table->key, table->key_count);
    for (const struct index *index = table->indexes; index; index = index->next)
        if (index->unique && !index->where && has_keys_on(check, s, index->parts, index->count))
            return true;
    for (const struct source *i = core->from.first; i; i = i->next)
        if ((!(i->join & JOIN_FULL) ||
             (i == s && !(i->join & JOIN_RIGHT) && i->on && is_op(i->on, OP_EQ))) &&
            equates_rowid(check, s, i->on))
            return true;
    return has_key_on(check, s, &(struct part){.column = ROWID}) ||
           equates_rowid(check, s, core->where);
}

static struct key_check check_of_keys(const struct select *core, const struct item *keys)
{
    struct key_check check = {core, keys, 0, 0};
    uint64_t before;

    do {
        uint64_t bit = 1;

        before = check.fixed;
        for (const struct source *s = core->from.first; s; s = s->next, bit <<= 1)
            if (!(check.fixed & bit) && is_one_row(&check, s)) check.fixed |= bit;
    } while (check.fixed != before);
    return check;
}

static bool count_covered(void *context, struct expr *x)
{
    struct key_check *check = context;

    check->covered += source_of_column(check->core, x) != 0;
    return true;
}

static bool is_fixed_by_keys(void *context, struct expr *x);

/* Whether the rows that tie in the ORDER BY of an aggregate call have the same arguments. */
static bool sorts_its_arguments(const struct select *core, const struct expr *call)
{
    const struct item *keys = call->list.first;
    struct key_check check;

    if (!call->sorted) return false;
    for (unsigned i = call->sorted; i < call->list.count; i++) keys = keys->next;
    check = check_of_keys(core, keys);
    for (const struct item *arg = call->list.first; arg != keys; arg = arg->next)
        if ((call->distinct && merges_spellings(arg->expr)) ||
            !sdb__expr_walk_deep(arg->expr, is_fixed_by_keys, &check))
            return false;
    return true;
}

static bool is_fixed_by_keys(void *context, struct expr *x)
{
    struct key_check *check = context;
    const bool is_aggregate = x->kind == EXPR_CALL && x->owner == check->core && !x->window;
    const uint64_t source = source_of_column(check->core, x);

    if (is_aggregate && !aggregate_ignores_order(x) && !sorts_its_arguments(check->core, x))
        return false;
    if (!check->covered && (is_aggregate || is_exact_key(check, x)))
        (void)sdb__expr_walk_deep(x, count_covered, check);
    if (!source) return true;
    if (!check->covered) return (check->fixed & source) != 0;
    check->covered--;
    return true;
}

static bool keys_fix(const struct select *core, const struct items *keys, struct select *outputs)
{
    struct key_check check = check_of_keys(core, keys->first);

    return sdb__select_walk(outputs, NULL, is_fixed_by_keys, &check);
}

/* ---- the SELECT --------------------------------------------------------------------------- */

static bool window_ignores_order(void *core, struct expr *x)
{
    if (!x->window || (x->function->window && x->function->row_order == ROW_ORDER_IGNORED) ||
        (x->window->unit != FRAME_ROWS && !x->function->window && aggregate_ignores_order(x)))
        return true;
    return (unsigned)__builtin_popcountll(check_of_keys(core, x->window->order.first).fixed) ==
           ((const struct select *)core)->from.count;
}

bool sdb__select_shows_row_order(const struct select *core)
{
    struct select outputs = {.result = core->result, .having = core->having,
                             .order = core->before ? (struct items){0} : core->order};

    if (core->from.count > SOURCES_MOST) return true;
    if (core->aggregates || core->group.count) return !keys_fix(core, &core->group, &outputs);
    for (const struct item *i = core->distinct ? core->result.first : NULL; i; i = i->next)
        if (merges_spellings(i->expr)) return true;
    if (core->windowed && !sdb__select_walk(&outputs, NULL, window_ignores_order, (void *)core))
        return true;
    if (core->is_unordered) return false;
    return !outputs.order.count ||
           !keys_fix(core, &core->order, &(struct select){.result = core->result});
}

bool sdb__plan_keeps_row_order(const struct planner *planner, const struct select *core)
{
    const struct sdb_sql *sql = planner->run->sql;

    if (sql->pragmas.allows_any_order) return false;
    return ((core->aggregates || core->windowed) && core->from.count > 1 &&
            legacy(sql, LEGACY_SUM_ORDER)) ||
           sdb__select_shows_row_order(core);
}

bool sdb__from_keeps_released_order(const struct from *f)
{
    const struct select *core = f->core;

    if (!core || core->only_exists) return false;
    return (legacy(f->planner->run->sql, LEGACY_TIE_ORDER) ||
            (!from_is_top_n(f) &&
             (!core->order.count || core->before || core->aggregates || core->group.count))) &&
           sdb__plan_keeps_row_order(f->planner, core);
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

bool sdb__from_admit_range(const struct from *f, unsigned i, const struct term *term)
{
    const bool is_ordering_joins = f->named > 1 && !f->steps;

    if (is_op(term->expr, OP_EQ) || is_op(term->expr, OP_IS) ||
        !sdb__virtual_sorts_like_index(f->sources[i]->table))
        return true;
    if ((is_ordering_joins && sdb__from_keeps_released_order(f)) ||
        sdb__from_is_guarded(f, i, term, term->expr) ||
        !sdb__probe_operands(f->planner, term->expr))
        return false;
    f->planner->retry.computes_ahead = true;
    return true;
}

void sdb__select_ignore_order(struct select *select)
{
    for (struct select *arm = select->limit ? NULL : select; arm; arm = arm->before)
        arm->is_unordered = true;
}
