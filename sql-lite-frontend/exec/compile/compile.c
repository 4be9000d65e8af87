/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compile.c: expressions made into code (code.h).
 *
 * What depends on constants alone is computed here, and what depends on no row of the batch once a
 * batch.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/exec/subquery.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/exec/compile/row_outline.h"
#include "sql-lite-frontend/exec/compile/varying_literals.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/resolve/resolve.h"

const struct binding *sdb__scope_find(struct planner *planner, const struct scope *scope,
                                      int source, int column)
{
    struct cells *cells = scope->cells;
    const struct binding *from;
    struct binding *binding;
    struct cell *cell;

    for (unsigned i = 0; i < scope->count; i++)
        if (scope->bindings[i].source == source && scope->bindings[i].column == column)
            return &scope->bindings[i];
    if (!cells) return NULL;
    for (cell = cells->first; cell; cell = cell->next)
        if (cell->source == source && cell->column == column) return cell->binding;
    from = sdb__scope_find(planner, cells->outside, source, column);
    cell = from ? sdb__plan_alloc(planner, 1, sizeof *cell) : NULL;
    binding = cell ? sdb__plan_alloc(planner, 1, sizeof *binding) : NULL;
    if (!binding) return NULL;
    *binding = (struct binding){source, column, &cell->value, 0, from->settled};
    *cell = (struct cell){.next = cells->first, .source = source, .column = column, .from = from,
                          .binding = binding};
    cells->first = cell;
    return binding;
}

struct cells *sdb__cells_within(struct planner *planner, struct cells *outer)
{
    struct cells *cells = sdb__plan_alloc(planner, 1, sizeof *cells);
    struct scope *outside = sdb__plan_alloc(planner, 1, sizeof *outside);

    if (!cells || !outside) return NULL;
    *outside = (struct scope){NULL, 0, outer};
    cells->outside = outside;
    return cells;
}

static bool is_unobservable(void *context, struct expr *x)
{
    const struct function *f = x->kind == EXPR_CALL ? x->function : NULL;

    (void)context;
    return !x->select && !collation_is_own(x->collation) &&
           (!f || (f->scalar && f->purity != IMPURE && !f->is_user_defined &&
                   !sdb__function_is_method(f)));
}

bool sdb__expr_may_speculate(const struct expr *x)
{
    return sdb__expr_walk((struct expr *)x, is_unobservable, NULL);
}

enum { HASHED_FROM = 16 }; /* values behind IN */

static struct code *new_code(struct planner *planner, unsigned count)
{
    struct code *code = sdb__plan_alloc(planner, 1, sizeof *code);

    if (!code) return NULL;
    code->args = sdb__plan_alloc(planner, count, sizeof *code->args);
    code->arg_count = count;
    return code->args ? code : NULL;
}

static sdb_status run_once(struct code *code, struct eval *e, const uint16_t *rows, unsigned count)
{
    (void)rows;
    (void)count;
    return code->loop(code, e, sdb__all_rows, 1);
}

/* Computes it now; what fails is left to fail when it is run. */
static void fold(struct planner *planner, struct code *code)
{
    struct eval e = {planner->run, *planner->p->arena};

    sdb__status_aside_begin();
    if (code->loop(code, &e, sdb__all_rows, 1) == SDB_OK) {
        code->run = NULL;
        code->constant = true;
    }
    *planner->p->arena = e.texts;
    sdb__status_aside_end();
}

sdb_status sdb__code_finish(struct planner *planner, struct code *code, code_fn loop,
                            enum when when)
{
    bool constant = when == WHEN_PLANNED && !collation_is_own(code->collation);
    bool single = when != WHEN_EACH_ROW;

    for (unsigned i = 0; i < code->arg_count; i++) {
        constant = constant && code->args[i]->constant;
        single = single && !code->args[i]->mask;
    }
    code->loop = loop;
    code->run = single ? run_once : loop;
    code->mask = single ? 0 : UINT32_MAX;
    code->out = sdb__arena_alloc(planner->p->arena, (single ? 1 : ROWS) * sizeof *code->out);
    if (!code->out) return planner->p->status = SDB_NOMEM;
    if (constant) fold(planner, code);
    return SDB_OK;
}

static sdb_status compile_list(struct planner *planner, const struct items *list,
                               const struct scope *scope, struct code **args)
{
    for (const struct item *i = list->first; i; i = i->next)
        TRY(sdb__compile(planner, i->expr, scope, args++));
    return SDB_OK;
}

static sdb_status compile_binary(struct planner *planner, const struct expr *x,
                                 const struct scope *scope, struct code *code)
{
    TRY(sdb__compile(planner, x->left, scope, &code->args[0]));
    TRY(sdb__compile(planner, x->right, scope, &code->args[1]));
    if (x->op >= OP_EQ && x->op <= OP_IS_NOT) {
        code->affinity = (uint8_t)sdb__compare_affinity(x->left, x->right);
        code->collation = (uint8_t)sdb__compare_collation(x->left, x->right);
    }
    TRY(sdb__code_finish(planner, code, sdb__eval_operator(x), WHEN_PLANNED));
    if (code->mask) code->filter = sdb__eval_filter((enum expr_op)x->op);
    return SDB_OK;
}

struct code *sdb__code_result(struct planner *planner, const struct code *code)
{
    struct code *values = new_code(planner, 0);

    if (values)
        *values = (struct code){.out = code->out, .mask = code->mask, .constant = code->constant,
                                .settled = code->settled};
    return values;
}

/* CASE a WHEN b: CASE WHEN a = b. Only the first comparison computes a. */
static sdb_status compile_case(struct planner *planner, const struct expr *x,
                               const struct scope *scope, struct code *code)
{
    bool is_between = x->op == OP_AND;
    struct code *base = NULL;
    unsigned at = 0;

    if (x->left) TRY(sdb__compile(planner, x->left, scope, &base));
    for (const struct item *i = x->list.first; i; i = i->next, at++) {
        enum expr_op op = !is_between ? OP_EQ : at ? OP_LE : OP_GE;
        struct code *test;

        TRY(sdb__compile(planner, i->expr, scope, &code->args[at]));
        if (!base || (at % 2 && !is_between)) continue;
        if (at) base = sdb__code_result(planner, base);
        test = base ? new_code(planner, 2) : NULL;
        if (!test) return planner->p->status;
        test->op = (uint8_t)op;
        test->args[0] = base;
        test->args[1] = code->args[at];
        test->affinity = (uint8_t)sdb__compare_affinity(x->left, i->expr);
        test->collation = (uint8_t)sdb__compare_collation(x->left, i->expr);
        TRY(sdb__code_finish(planner, test, sdb__eval_binary(op), WHEN_PLANNED));
        code->args[at] = test;
    }
    if (x->right) TRY(sdb__compile(planner, x->right, scope, &code->args[at]));
    return sdb__code_finish(planner, code, is_between ? sdb__eval_and : sdb__eval_case,
                            WHEN_PLANNED);
}

static sdb_status compile_call(struct planner *planner, const struct expr *x,
                               const struct scope *scope, struct code *code)
{
    const struct item *first = x->list.first;
    bool written;

    if (!x->function || !x->function->scalar) {
        sdb__parse_fail(planner->p, SDB_INVALID, x->at, "misuse of aggregate: %s()", x->name);
        return planner->p->status;
    }
    TRY(compile_list(planner, &x->list, scope, code->args));
    if (x->function->loop)
        return sdb__code_finish(planner, code, x->function->loop,
                                x->function->purity == IMPURE ? WHEN_EACH_ROW : WHEN_PLANNED);
    code->data = sdb__function_is_method(x->function) ? sdb__method_call_site(planner, x->function)
                 : planner->outlined                  ? sdb__outline_function(planner, x)
                                                      : x->function;
    if (!code->data) return planner->p->status;
    while (first && !sdb__expr_has_collation(first->expr)) first = first->next;
    if (first) code->collation = (uint8_t)sdb__expr_collation(first->expr, &written);
    return sdb__code_finish(planner, code, sdb__eval_call,
                            x->function->purity == PURE      ? WHEN_PLANNED
                            : x->function->purity == IMPURE ? WHEN_EACH_ROW
                                                            : WHEN_EACH_BATCH);
}

static sdb_status compile_operation(struct planner *planner, const struct expr *x,
                                    const struct scope *scope, struct code *code)
{
    code->op = x->op;
    switch (x->kind) {
    case EXPR_BINARY: return compile_binary(planner, x, scope, code);
    case EXPR_UNARY:
        TRY(sdb__compile(planner, x->left, scope, &code->args[0]));
        return sdb__code_finish(planner, code, sdb__eval_unary((enum expr_op)x->op), WHEN_PLANNED);
    case EXPR_CAST:
        code->affinity = x->affinity;
        TRY(sdb__compile(planner, x->left, scope, &code->args[0]));
        return sdb__code_finish(planner, code, sdb__eval_cast, WHEN_PLANNED);
    case EXPR_CASE: return compile_case(planner, x, scope, code);
    case EXPR_CALL: return compile_call(planner, x, scope, code);
    default:
        code->affinity = (uint8_t)sdb__expr_affinity(x->left);
        code->collation = (uint8_t)sdb__compare_collation(x->left, x->left);
        TRY(sdb__compile(planner, x->left, scope, &code->args[0]));
        TRY(compile_list(planner, &x->list, scope, code->args + 1));
        return sdb__code_finish(planner, code, sdb__eval_in, WHEN_PLANNED);
    }
}

static sdb_status compile_leaf(struct planner *planner, const struct expr *x,
                               const struct scope *scope, struct code *code)
{
    const struct binding *binding;

    if (x->kind == EXPR_VALUE) {
        code->out = (struct value *)&x->value;
        code->constant = true;
        return SDB_OK;
    }
    if (x->kind == EXPR_PARAM && (unsigned)x->column <= run_param_slots(planner->run)) {
        code->out = &planner->run->params[x->column - 1];
        return SDB_OK;
    }
    binding = x->kind == EXPR_COLUMN ? sdb__scope_find(planner, scope, x->source, x->column) : NULL;
    if (!binding) {
        if (x->kind == EXPR_ROW)
            sdb__parse_fail(planner->p, SDB_INVALID, x->at,
                            "row value misused; a single value is required: to count distinct "
                            "rows, use count(*) FROM (SELECT DISTINCT a, b ...)");
        else
            sdb__parse_fail(planner->p, SDB_INVALID, x->at, "%s cannot be used in this context",
                            x->name ? x->name : "the expression");
        return planner->p->status;
    }
    code->out = binding->values;
    code->mask = binding->mask;
    code->settled = binding->settled;
    return SDB_OK;
}

/* x IN (many constants): x IN (VALUES …), which finds them by a hash. */
static const struct expr *as_query(struct planner *planner, const struct expr *x)
{
    struct parse *p = planner->p;
    struct rows *rows = sdb__parse_array(p, x->list.count, sizeof *rows);
    struct select *select = sdb__parse_alloc(p, sizeof *select);
    struct expr *in = sdb__parse_alloc(p, sizeof *in);
    unsigned at = 0;

    if (!rows) return x;
    for (const struct item *i = x->list.first; i; i = i->next, at++) {
        rows[at].items = sdb__parse_add(p, (struct items){0}, i->expr, (struct token){0});
        rows[at].next = i->next ? &rows[at + 1] : NULL;
    }
    rows->last = &rows[at - 1];
    *select = (struct select){.values = rows, .column_count = 1, .at = x->at,
                              .columns = sdb__parse_alloc(p, sizeof(struct fact))};
    *select->columns = (struct fact){.name = "column1", .used = true};
    *in = *x;
    in->select = select;
    in->list = (struct items){0};
    return in;
}

sdb_status sdb__compile(struct planner *planner, const struct expr *x, const struct scope *scope,
                        struct code **out)
{
    unsigned count;
    struct code *code;

    if (x->kind == EXPR_IN && x->list.count > HASHED_FROM && sdb__items_are_constant(&x->list))
        x = as_query(planner, x);
    count = x->list.count + (x->left != NULL) + (x->right != NULL);
    if (x->kind == EXPR_COLLATE) return sdb__compile(planner, x->left, scope, out);
    if (x->kind == EXPR_CASE) count = x->list.count + (x->right != NULL);
    if (x->select && x->left && x->left->kind == EXPR_ROW) count = x->left->list.count;
    code = new_code(planner, count);
    if (!code) return planner->p->status;
    *out = code;
    if (x->select) {
        if (x->left && x->left->kind == EXPR_ROW)
            TRY(compile_list(planner, &x->left->list, scope, code->args));
        else if (x->left)
            TRY(sdb__compile(planner, x->left, scope, &code->args[0]));
        return sdb__subquery_planner.compile(planner, x, scope, code);
    }
    switch (x->kind) {
    case EXPR_VALUE:
    case EXPR_PARAM:
    case EXPR_COLUMN:
    case EXPR_NAME:
    case EXPR_ROW: TRY(compile_leaf(planner, x, scope, code)); break;
    default: TRY(compile_operation(planner, x, scope, code));
    }
    if (code->constant)
        sdb__varying_note_constant(planner->p, x, code);
    else
        expr_pin_literal(x);
    return SDB_OK;
}

struct code **sdb__plan_codes(struct planner *planner, const struct items *list, unsigned extra,
                              const struct scope *scope)
{
    struct code **codes = sdb__plan_alloc(planner, list->count + extra, sizeof *codes);
    const struct expr *before = NULL;
    unsigned at = 0;

    for (const struct item *i = list->first; codes && i; before = i->expr, i = i->next, at++) {
        const struct expr *x = i->expr;
        bool goes_on = before && x->kind == EXPR_SELECT && before->kind == EXPR_SELECT &&
                       x->select == before->select && x->column > before->column;

        if ((goes_on ? sdb__compile_beside(planner, x, codes[at - 1], &codes[at])
                     : sdb__compile(planner, x, scope, &codes[at])) != SDB_OK)
            return NULL;
    }
    return codes;
}
