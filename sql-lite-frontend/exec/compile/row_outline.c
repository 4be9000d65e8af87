/* SPDX-License-Identifier: Apache-2.0 */
/* row_outline.c: length(), typeof() and IS NULL of large values, without reading them. */
#include "sql-lite-frontend/exec/compile/row_outline.h"

#include <string.h>

#include "engine/base/mutant.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/typed_expr.h"

static bool is_builtin(const struct expr *x, const char *name)
{
    return x->kind == EXPR_CALL && x->list.count == 1 && x->function &&
           strcmp(x->function->name, name) == 0 && sdb__call_is_builtin(x);
}

static bool asks_size(const struct expr *x)
{
    return is_builtin(x, "length") || is_builtin(x, "octet_length");
}

static bool is_null_literal(const struct expr *x)
{
    return x->kind == EXPR_VALUE && x->value.type == VALUE_NULL;
}

const struct expr *sdb__typed_operand(const struct expr *x)
{
    if (x->kind == EXPR_CALL)
        return is_builtin(x, "typeof") || (is_builtin(x, "count") && !x->distinct && !x->window)
                   ? x->list.first->expr : NULL;
    if (x->op == OP_IS_NULL || x->op == OP_NOT_NULL) return x->left;
    return (x->op == OP_IS || x->op == OP_IS_NOT) && is_null_literal(x->right) ? x->left : NULL;
}

struct uses {
    const struct select *core;
    const struct source *source;
    const struct expr *allowed; /* the operand of the node that was just visited */
    uint64_t sized, valued, large; /* sets of columns */
    unsigned size_calls;
};

static bool is_stored_column(const struct uses *u, const struct expr *x)
{
    const struct table *table = u->source->table;

    return x && x->kind == EXPR_COLUMN && x->source == u->source->number &&
           x->column != table->rowid && x->column != (int)table->column_count;
}

static bool note_use(void *context, struct expr *x)
{
    struct uses *u = context;
    const struct expr *operand;
    bool is_size;

    if (x->kind == EXPR_COLUMN) {
        if (x != u->allowed && is_stored_column(u, x)) u->valued |= outline_bit(x->column);
        u->allowed = NULL;
        return true;
    }
    is_size = asks_size(x);
    operand = is_size ? x->list.first->expr : sdb__typed_operand(x);
    if (!is_stored_column(u, operand)) return true;
    if (is_size) u->sized |= outline_bit(operand->column);
    u->size_calls += is_size;
    if (is_size ? operand->affinity == AFFINITY_BLOB
                : operand->affinity < AFFINITY_NUMERIC || is_builtin(x, "typeof"))
        u->large |= outline_bit(operand->column);
    u->allowed = operand;
    return true;
}

static bool note_aggregate(void *context, struct expr *x)
{
    struct uses *u = context;

    return x->kind != EXPR_CALL || x->owner != u->core || x->window ||
           sdb__expr_walk_deep(x, note_use, u);
}

/*
 * Whether all length calls are computed before grouping. After it, a column belongs to the groups,
 * where nothing says that it holds stand-ins (I1).
 */
static bool sizes_before_grouping(const struct uses *all)
{
    const struct select *core = all->core;
    struct uses early = {.core = core, .source = all->source};

    (void)sdb__expr_walk_deep(core->where, note_use, &early);
    for (const struct item *i = core->result.first; i; i = i->next)
        (void)sdb__expr_walk(i->expr, note_aggregate, &early);
    (void)sdb__expr_walk(core->having, note_aggregate, &early);
    for (const struct item *i = core->before ? NULL : core->order.first; i; i = i->next)
        (void)sdb__expr_walk(i->expr, note_aggregate, &early);
    return early.size_calls == all->size_calls || MUTANT(stand_in_leaks_from_group);
}

/* Whether a term of a condition tests the type of a column. */
static bool has_type_test(const struct uses *u, const struct expr *x)
{
    if (!x) return false;
    if (x->kind == EXPR_BINARY && x->op == OP_AND)
        return has_type_test(u, x->left) || has_type_test(u, x->right);
    return is_stored_column(u, sdb__typed_operand(x));
}

/*
 * A quick test that spares most queries the walk: a possible blob is used, but not returned, or the
 * condition tests a type.
 */
static bool may_need_outline(const struct uses *u)
{
    const struct table *table = u->source->table;
    uint64_t returned = 0;

    for (const struct item *i = u->core->result.first; i; i = i->next)
        if (is_stored_column(u, i->expr)) returned |= outline_bit(i->expr->column);
    for (int i = 0; i < (int)table->column_count; i++)
        if (u->source->columns[i].used && i != table->rowid && outline_bit(i) & ~returned &&
            (!returned || table->columns[i].affinity == AFFINITY_BLOB))
            return true;
    return has_type_test(u, u->core->where);
}

static bool needs_only_outline(struct uses *u)
{
    const struct table *table = u->source->table;
    struct select alone;

    if (!table || table->method != &sdb__row_tables || !may_need_outline(u)) return false;
    alone = *u->core;
    alone.before = NULL;
    for (unsigned i = 0; i < table->key_count; i++) /* a plan may add terms on the key */
        u->valued |= outline_bit(table->key[i].column);
    if (!sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = &alone}, note_use, u) ||
        !(u->large & ~u->valued))
        return false;
    for (const struct index *index = table->indexes; index; index = index->next)
        if (index->spec) return false; /* its scan is not a scan_op */
    return (!u->core->aggregates && !u->core->group.count) || sizes_before_grouping(u);
}

void sdb__outline_sources(struct planner *planner, const struct select *core)
{
    for (const struct source *s = core->from.first; s; s = s->next) {
        struct uses u = {.core = core, .source = s};
        const struct value_guard *guards = sdb__value_guards(planner->p, core, s);
        const bool is_outlined = needs_only_outline(&u);
        struct outlined *entry =
            is_outlined || guards ? sdb__plan_alloc(planner, 1, sizeof *entry) : NULL;

        if (!entry) continue;
        if (!is_outlined) u.valued = UINT64_MAX;
        *entry = (struct outlined){planner->outlined, s->number, u.sized & ~u.valued, u.valued,
                                   guards};
        planner->outlined = entry;
    }
}

const struct outlined *sdb__outline_of(const struct planner *planner, int source)
{
    const struct outlined *entry = planner->outlined;

    while (entry && entry->source != source) entry = entry->next;
    return entry;
}

/* A function that returns the size in a stand-in, and leaves other values to the built-in one. */
struct size_function {
    struct function function;
    scalar_fn builtin;
};

static sdb_status decode_size(const struct call *call, const struct value *const *args,
                              unsigned count, struct value *out)
{
    uint32_t size;

    /* The rows of a planner's sample have real blobs; only an estimate depends on those. */
    if (args[0]->type != VALUE_BLOB || args[0]->size != sizeof size)
        return ((const struct size_function *)call->function)->builtin(call, args, count, out);
    memcpy(&size, args[0]->data, sizeof size);
    *out = value_int(size);
    return SDB_OK;
}

const struct function *sdb__outline_function(struct planner *planner, const struct expr *call)
{
    const struct expr *arg = asks_size(call) ? call->list.first->expr : NULL;
    const struct outlined *entry =
        arg && arg->kind == EXPR_COLUMN ? sdb__outline_of(planner, arg->source) : NULL;
    struct size_function *f;

    if (!entry || !(entry->sized & outline_bit(arg->column))) return call->function;
    f = sdb__plan_alloc(planner, 1, sizeof *f);
    if (!f) return NULL;
    *f = (struct size_function){*call->function, call->function->scalar};
    f->function.scalar = decode_size;
    return &f->function;
}
