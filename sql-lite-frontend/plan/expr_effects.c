/* SPDX-License-Identifier: Apache-2.0 */
/* expr_effects.c: finds the calls in an expression that may reject a value or have side effects. */
#include "sql-lite-frontend/plan/expr_effects.h"

#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/types/typed_ops.h"

/* These functions accept values of every type, and change nothing. */
static bool is_harmless(const struct function *function)
{
    static const struct function *const lists[] = {sdb__functions_core, sdb__functions_text,
                                                   sdb__functions_math, sdb__functions_time,
                                                   sdb__functions_id};

    for (size_t i = 0; i < sizeof lists / sizeof(struct function *); i++)
        for (const struct function *f = lists[i]; f->name; f++)
            if (f == function) return true;
    return function == &sdb__typed_ops[TYPED_TRY_CAST] || function == &sdb__function_plain;
}

/* Whether the static type of an argument leaves its values to be validated. */
static bool is_unvalidated(const struct expr *x)
{
    const uint8_t type = x->strict.type;

    return !sdb__expr_is_fixed(x) &&
           (type == STRICT_NONE || type == STRICT_TEXT || type == STRICT_BLOB ||
            type == STRICT_ANY || type == STRICT_JSON || x->strict.flags & TYPE_UNCERTAIN);
}

static bool call_may_reject(const struct expr *call)
{
    for (const struct item *i = call->list.first; i; i = i->next)
        if (is_unvalidated(i->expr)) return true;
    return call->function->purity != PURE;
}

static bool cannot_reject(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_CALL || !x->function || !x->function->scalar ||
           is_harmless(x->function) || !call_may_reject(x);
}

static bool cte_cannot_reject(void *context, struct source *source)
{
    return !source->with || with_is_kept(source->with) ||
           sdb__select_walk(source->with->select, cte_cannot_reject, cannot_reject, context);
}

bool sdb__expr_may_reject(const struct expr *x)
{
    struct select holder = {.where = (struct expr *)x};

    return !sdb__select_walk(&holder, cte_cannot_reject, cannot_reject, NULL);
}
