/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resolve_call.c: which functions are called, and over what: one row, those of a group, a window.
 *
 * An aggregate is of the rows that its arguments are of. In (SELECT max(t.a)) within a select from
 * t that is the select around it: there all rows of t give one value.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/legacy/resolve/new_names.h"
#include "sql-lite-frontend/resolve/unknown_function.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/func/analytics/standard_functions.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/resolve/schema_trust.h"
#include "sql-lite-frontend/types/type_distance.h"
#include "sql-lite-frontend/types/typed_expr.h"

static void resolve_window(struct resolver *r, struct expr *x, struct select *core)
{
    if (x->distinct)
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "DISTINCT is not supported for window functions");
    else if (x->function->scalar || (x->function->drop && !x->function->value))
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "%s() may not be used as a window function",
                        x->name);
    else if (!core || !core->may_window)
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "misuse of window function %s()", x->name);
    if (r->p->status != SDB_OK) return;
    x->window = sdb__window_whole(r->p, x->window, core, 0);
    if (r->p->status != SDB_OK) return;
    x->owner = core;
    core->windowed = true;
    core->may_window = false;
    sdb__resolve_items(r, &x->window->partition, core);
    sdb__resolve_items(r, &x->window->order, core);
    if (r->p->status == SDB_OK) sdb__type_distance_order(x->window->order.first, core);
    sdb__resolve_over(r, x->window->from.offset, core);
    sdb__resolve_over(r, x->window->to.offset, core);
    core->may_window = true;
}

void sdb__resolve_windows(struct resolver *r, struct select *core)
{
    if (resolver_is_stored(r) && !r->watch) return;
    for (const struct window *w = core->windows; w && r->p->status == SDB_OK; w = w->next) {
        const struct window *whole = sdb__window_whole(r->p, w, core, 0);

        if (!r->watch || r->p->status != SDB_OK) continue;
        sdb__resolve_items(r, &whole->partition, core);
        sdb__resolve_items(r, &whole->order, core);
    }
}

const struct function *sdb__watch_any(const struct resolver *r)
{
    bool exists;

    if (!r->watch) return NULL;
    r->watch->is_unsure = true;
    return sdb__function_find(NULL, "char", 1, &exists); /* which takes any number of arguments */
}

void sdb__resolve_call(struct resolver *r, struct expr *x, struct select *core)
{
    const struct own_function *defined = r->builtins_only ? NULL : r->schema->functions;
    unsigned count = expr_arg_count(x);
    bool exists;

    x->function = sdb__function_find(defined, x->name, count, &exists);
    if (!x->function && x->is_standard) {
        x->name = sdb__standard_synonym(x->name, count);
        x->function = sdb__function_find(defined, x->name, count, &exists);
    }
    while (defined && &defined->function != x->function) defined = defined->next;
    if (defined) sdb__trust_function(r, defined, core, x->at);
    if (x->is_standard && !defined && sdb__standard_function(x->name, count))
        x->function = sdb__standard_function(x->name, count);
    if (r->is_definition && !r->watch && !defined) sdb__new_names_check(r, x);
    EACH_FEATURE(feature)
        if (x->function && (*feature)->bind_function)
            x->function = (*feature)->bind_function(r, x->function);
    if (!x->function) x->function = sdb__builtin_resolve(r, x->name, count, false, x->at, &exists);
    /* Expressions are computed in batches, before LIMIT drops any rows. */
    if (core && core->limit && core->from.first && sdb__builtin_writes(x))
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "%s() would also run for the rows that LIMIT "
                        "drops; put the LIMIT in a subquery", x->name);
    if (!x->function) {
        if (!x->window && count <= ARGS_MOST && (x->function = sdb__watch_any(r)) != NULL) return;
        sdb__fail_unknown_function(r, x, exists);
        return;
    }
    if (sdb__name_compare(x->name, "raise") == 0 && !r->row)
        sdb__parse_fail(r->p, SDB_INVALID, x->at,
                        "RAISE() may only be used within a trigger-program");
    if (x->sorted && (x->window || x->function->scalar))
        sdb__parse_fail(r->p, SDB_INVALID, x->at,
                        "ORDER BY may not be used with non-aggregate %s()",
                        x->name);
    if (x->window) {
        if (x->function->window && x->filter)
            sdb__parse_fail(r->p, SDB_INVALID, x->at,
                            "FILTER clause may only be used with aggregate window functions");
        resolve_window(r, x, core);
        return;
    }
    if (x->function->window) {
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "misuse of window function %s()", x->name);
        return;
    }
    if (x->function->scalar && (x->distinct || x->filter || (x->star && x->function->least)))
        sdb__parse_fail(r->p, SDB_INVALID, x->at,
                        x->filter     ? "FILTER may not be used with non-aggregate %s()"
                        : x->distinct ? "DISTINCT may not be used with non-aggregate %s()"
                                      : "wrong number of arguments to function %s()", x->name);
    if (!x->function->scalar && x->distinct && count != 1 &&
        !sdb__function_is_analytic(x->function) && !sdb__expr_calls(x, " string_agg "))
        sdb__parse_fail(r->p, SDB_INVALID, x->at,
                        "DISTINCT aggregates must have exactly one argument");
}

/* ---- whose rows an aggregate is of --------------------------------------------------------- */

struct looking {
    const struct select *core;
    bool any, found; /* a column; one of the core's */
};

static bool look_for_column(void *context, struct expr *x)
{
    struct looking *l = context;

    if (x->kind != EXPR_COLUMN) return true;
    l->any = true;
    for (const struct source *s = l->core->from.first; s && !l->found; s = s->next)
        l->found = s->number == x->source;
    return !l->found;
}

static bool is_other(void *wanted, struct expr *x)
{
    return x != wanted;
}

static void fail_misused_aggregate(struct resolver *r, struct expr *x, const struct select *core)
{
    const struct item *term = core ? core->group.first : NULL;

    while (term && sdb__expr_walk(term->expr, is_other, x)) term = term->next;
    if (term)
        sdb__parse_fail(r->p, SDB_INVALID, x->at,
                        "aggregate functions are not allowed in the GROUP BY clause");
    else
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "misuse of aggregate function %s()", x->name);
}

void sdb__resolve_aggregate(struct resolver *r, struct expr *x, struct select *core)
{
    struct select *owner = core;

    sdb__type_distance_order(expr_sort_terms(x), core);
    for (; owner; owner = owner->outer) {
        struct looking l = {owner, false, false};

        for (const struct item *i = x->list.first; i && !l.found; i = i->next)
            (void)sdb__expr_walk_deep(i->expr, look_for_column, &l);
        if (!l.found && x->filter) (void)sdb__expr_walk_deep(x->filter, look_for_column, &l);
        if (l.found || !l.any) break;
    }
    if (!owner || !owner->may_aggregate) owner = core; /* such as a trigger's row: one value */
    if (!owner || !owner->may_aggregate) {
        fail_misused_aggregate(r, x, core);
        return;
    }
    x->owner = owner;
    owner->aggregates = true;
}

/* ---- JSON that has come through a query in FROM ------------------------------------------- */

static sdb_status f_plain(const struct call *call, const struct value *const *args, unsigned count,
                          struct value *out)
{
    (void)call;
    (void)count;
    *out = *args[0];
    out->subtype = 0;
    return SDB_OK;
}

const struct function sdb__function_plain = {.name = "plain", 1, 1, PURE, f_plain};

static bool is_among(const char *name, const char *const *names)
{
    while (*names && strcmp(*names, name) != 0) names++;
    return *names != NULL;
}

/* At each column that may become the value of *at, which is replaced: others may have it, too. */
static void drop_json(struct parse *p, struct expr **at, const struct select *core)
{
    static const char *const choosing[] = {"coalesce", "ifnull", "iif", "nullif", NULL};
    struct expr *x = *at, *made;
    const struct fact *fact = sdb__expr_fact(x, core);
    unsigned n = 0;

    if (x->kind == EXPR_CASE && x->right) drop_json(p, &x->right, core);
    for (struct item *i = x->list.first; i; i = i->next, n++)
        if (x->kind == EXPR_CASE ? n % 2 && x->op != OP_AND
                                 : x->function && is_among(x->function->name, choosing))
            drop_json(p, &i->expr, core);
    if (!fact || !fact->drops_json) return;
    made = sdb__parse_alloc(p, sizeof *made);
    *made = (struct expr){.kind = EXPR_CALL, .name = sdb__function_plain.name,
                          .function = &sdb__function_plain, .at = x->at,
                          .list = sdb__parse_add(p, (struct items){0}, x, (struct token){0})};
    if (p->status == SDB_OK) *at = made;
}

void sdb__resolve_json(struct parse *p, struct expr *x, const struct select *core)
{
    static const char *const telling[] = {"_array", "_object", "_group_array", "_group_object",
                                          "_insert", "_replace", "_set", "_quote", NULL};
    const char *name = x->function ? x->function->name : "";
    struct item *i = x->list.first;

    if (strcmp(name, "subtype") != 0 &&
        (strncmp(name, "json", 4) != 0 || !is_among(name + 4 + (name[4] == 'b'), telling)))
        return;
    for (unsigned n = expr_arg_count(x); n--; i = i->next) drop_json(p, &i->expr, core);
}

struct window *sdb__window_whole(struct parse *p, const struct window *w,
                                 const struct select *core, int depth)
{
    struct window *whole = sdb__parse_alloc(p, sizeof *whole);
    const struct window *base = core->windows;

    if (p->status != SDB_OK) return whole;
    *whole = *w;
    whole->base = NULL;
    whole->partition = sdb__items_copy(p, &w->partition);
    whole->order = sdb__items_copy(p, &w->order);
    if (!w->base) return whole;
    while (base && sdb__name_compare(base->name, w->base) != 0) base = base->next;
    if (!base || depth > 50) {
        sdb__parse_fail(p, SDB_INVALID, w->at, "no such window: %s", w->base);
        return whole;
    }
    base = sdb__window_whole(p, base, core, depth + 1);
    if (w->is_base || p->status != SDB_OK) return (struct window *)base;
    if (base->has_frame)
        sdb__parse_fail(p, SDB_INVALID, w->at, "cannot override frame specification of window: %s",
                        w->base);
    if (w->partition.count || (w->order.count && base->order.count))
        sdb__parse_fail(p, SDB_INVALID, w->at, "cannot override %s clause of window: %s",
                        w->partition.count ? "PARTITION" : "ORDER BY", w->base);
    whole->partition = base->partition;
    if (!w->order.count) whole->order = base->order;
    return whole;
}
