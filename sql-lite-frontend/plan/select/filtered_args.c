/* SPDX-License-Identifier: Apache-2.0 */
/* filtered_args.c: see filtered_args.h. */
#include "sql-lite-frontend/plan/select/filtered_args.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/plan/expr_effects.h"

static bool needs_guard(const struct expr *call, const struct expr *arg)
{
    while (arg->kind == EXPR_COLLATE) arg = arg->left;
    return call->filter && arg->kind != EXPR_COLUMN && arg->kind != EXPR_PARAM &&
           !sdb__expr_is_literal(arg);
}

struct items sdb__guarded_args(struct parse *p, const struct expr *call)
{
    struct items args = {0};

    if (!call->filter) return call->list;
    for (const struct item *i = call->list.first; i && p->status == SDB_OK; i = i->next) {
        struct expr *arg = i->expr;

        if (needs_guard(call, arg)) {
            const struct items branch = items_with(p, items_of_one(p, call->filter), arg);

            arg = sdb__parse_alloc(p, sizeof *arg);
            *arg = (struct expr){.kind = EXPR_CASE, .op = OP_GUARD, .list = branch,
                                 .strict = i->expr->strict, .at = i->expr->at};
        }
        args = items_with(p, args, arg);
    }
    return p->status == SDB_OK ? args : call->list;
}

static bool is_not_user_defined(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_CALL || !x->function || !x->function->is_user_defined;
}

bool sdb__guards_allow_vectors(const struct expr *call)
{
    const struct item *arg = call->list.first;

    while (arg && !needs_guard(call, arg->expr)) arg = arg->next;
    return !arg || (sdb__expr_is_steady(call->filter, true) &&
                    sdb__expr_walk_deep(call->filter, is_not_user_defined, NULL));
}

sdb_status sdb__compile_guarded(struct planner *planner, const struct expr *arg,
                                const struct code *filter, const struct scope *scope,
                                struct code **out)
{
    struct code *code, **args;

    if (arg->op != OP_GUARD) return sdb__compile(planner, arg, scope, out);
    assert(filter);
    *out = code = sdb__plan_alloc(planner, 1, sizeof *code);
    args = sdb__plan_alloc(planner, 2, sizeof(struct code *));
    if (args) args[0] = sdb__code_result(planner, filter);
    if (!code || !args || !args[0]) return planner->p->status;
    *code = (struct code){.args = args, .arg_count = 2};
    TRY(sdb__compile(planner, arg->list.last->expr, scope, &args[1]));
    return sdb__code_finish(planner, code, sdb__eval_case, WHEN_EACH_BATCH);
}

/* A function that returns text or a blob may take any amount of time and memory. */
static bool calls_only_for_number(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_CALL || strict_is_number(x->strict);
}

bool sdb__guard_may_be_skipped(const struct expr *guard)
{
    struct expr *arg = guard->list.last->expr;

    assert(guard->op == OP_GUARD);
    return sdb__expr_may_speculate(arg) && sdb__expr_walk(arg, calls_only_for_number, NULL) &&
           !sdb__expr_may_reject(arg);
}
