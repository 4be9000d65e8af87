/* SPDX-License-Identifier: Apache-2.0 */
/* resolve_nested.c: resolves struct fields, lambdas, and comparisons with ANY or ALL of a list. */
#include "sql-lite-frontend/func/analytics/list_members.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/type_text_number.h"

/* ---- fields ------------------------------------------------------------------------------- */

/* The type of the nearest column of that name, which may be NULL, if it is a struct. */
static const struct nested_type *struct_column_type(const char *name, const struct select *core)
{
    for (; name && core; core = core->outer)
        for (const struct source *s = core->from.first; s; s = s->next)
            for (unsigned i = 0; i < s->column_count; i++) {
                const struct strict type = type_or_shape(s->columns[i].strict);

                if (type.type == STRICT_STRUCT && sdb__name_compare(s->columns[i].name, name) == 0)
                    return sdb__nested_type(type);
            }
    return NULL;
}

/* Rewrites the name a.b as the field b of a. */
static void split_off_field(struct parse *p, struct expr *x)
{
    const struct expr owner = {.kind = EXPR_NAME, .table = x->schema, .name = x->table,
                               .at = x->at};
    const struct expr *field = sdb__parse_field(p, sdb__expr_clone(p, &owner), x->name);

    if (p->status == SDB_OK) *x = *field;
}

bool sdb__resolve_field(struct resolver *r, struct expr *x, struct select *core)
{
    if (!struct_column_type(x->table, core) && !struct_column_type(x->schema, core)) return false;
    split_off_field(r->p, x);
    sdb__resolve_over(r, x, core);
    return true;
}

struct items sdb__expand_struct_star(struct parse *p, const struct expr *star,
                                     const struct select *core)
{
    const struct nested_type *type = struct_column_type(star->table, core);
    struct items list = {0};

    for (unsigned i = 0; type && i < type->count && p->status == SDB_OK; i++) {
        const struct expr field = {.kind = EXPR_NAME, .table = star->table, .at = star->at,
                                   .name = type->fields[i].name};

        list = items_with_name(p, list, sdb__expr_clone(p, &field), field.name);
    }
    return list;
}

static void name_result_after_field(const struct expr *x, const struct select *core)
{
    const struct expr *key = x->list.last->expr;

    for (struct item *i = core ? core->result.first : NULL; i; i = i->next)
        if (i->expr == x && !i->name && expr_is_text_literal(key))
            i->name = (const char *)key->value.data;
}

/* ---- lambdas ------------------------------------------------------------------------------ */

static bool is_lambda(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->name == sdb__lambda && !x->function;
}

/* Replaces a name throughout an unresolved body, except in a lambda that declares it again. */
static void substitute_parameter(struct parse *p, struct expr *x, const char *name,
                                 const struct expr *parameter)
{
    if (!x || x->strict.type || p->status != SDB_OK) return;
    if (x->select) sdb__parse_fail(p, SDB_INVALID, x->at, "a lambda cannot contain a subquery");
    if (x->kind == EXPR_NAME) {
        if (sdb__name_compare(x->schema ? x->schema : x->table ? x->table : x->name, name)) return;
        if (!x->table) {
            *x = *sdb__expr_copy(p, parameter);
            return;
        }
        if (parameter->strict.type == STRICT_STRUCT) split_off_field(p, x);
    }
    for (const struct item *i = x->list.first; i; i = i->next) {
        if (is_lambda(x) && sdb__name_compare(i->name, name) == 0) return;
        substitute_parameter(p, i->expr, name, parameter);
    }
    substitute_parameter(p, x->left, name, parameter);
    substitute_parameter(p, expr_is_written_between(x) ? x->right->right : x->right, name,
                         parameter);
}

static struct expr *lambda_parameter(struct parse *p, int lambda, unsigned position,
                                     struct strict type)
{
    struct expr *x;

    if (!type.type) type.type = STRICT_ANY;
    x = sdb__expr_internal_call(p, &sdb__function_lambda_parameter,
                                sdb__expr_constant(p, value_int(lambda)), type);
    sdb__call_append(p, x, value_int(position));
    if (type.type < STRICT_BLOB) x = sdb__expr_plain_cast(p, x, sdb__strict_affinity(type));
    sdb__expr_set_type(p, x, type);
    x->is_mixed_member = type.type == STRICT_ANY;
    return x;
}

/* Resolves the list, and any initial value, and casts them to one element type. */
static struct strict resolve_lambda_input(struct resolver *r, struct expr *call,
                                          struct select *core)
{
    struct expr **list = &call->list.first->expr, **initial = &call->list.last->expr;
    struct strict element;

    sdb__resolve_over(r, *list, core);
    element = sdb__expr_require_list(r->p, list, call->name);
    if (call->list.count == 2) return element;
    sdb__resolve_over(r, *initial, core);
    if (r->p->status != SDB_OK) return element;
    element = sdb__member_type_union(r->p, element, sdb__member_type_of(*initial), call->at);
    sdb__nested_coerce(r->p, list, sdb__list_type_of(r->p, element), false);
    return element;
}

static bool is_not_lambda_parameter(void *lambda, struct expr *x)
{
    return x->function != &sdb__function_lambda_parameter ||
           x->list.first->expr->value.i != *(const int *)lambda;
}

/* An aggregate or a window function runs outside the lambda, where parameters have no values. */
static bool keeps_parameters_inside(void *lambda, struct expr *x)
{
    if (x->kind != EXPR_CALL || !x->function || x->function->scalar) return true;
    return !x->window && !x->filter && sdb__expr_walk(x, is_not_lambda_parameter, lambda);
}

/* Returns whether the other arguments were resolved without an error. */
static bool resolve_lambda(struct resolver *r, struct expr *call, struct select *core)
{
    struct parse *p = r->p;
    const struct expr *lambda = call->list.first->next->expr;
    const unsigned values = sdb__name_compare(strchr(call->name, '_'), "_reduce") == 0 ? 2 : 1;
    const struct strict element = resolve_lambda_input(r, call, core);
    const bool has_input = p->status == SDB_OK;
    unsigned position = 0;

    if (lambda->list.count < values || lambda->list.count > values + 1)
        sdb__parse_fail(p, SDB_INVALID, lambda->at, "the lambda of %s() takes %u or %u parameters",
                        call->name, values, values + 1);
    call->source = ++r->next_source;
    for (const struct item *i = lambda->list.first; i; i = i->next, position++) {
        const struct strict type = position < values ? element : strict_of(STRICT_INTEGER);

        substitute_parameter(p, lambda->left, i->name,
                             lambda_parameter(p, call->source, position, type));
    }
    call->list.first->next->expr = lambda->left;
    sdb__resolve_over(r, lambda->left, core);
    if (p->status == SDB_OK &&
        !sdb__expr_walk(lambda->left, keeps_parameters_inside, &call->source))
        sdb__parse_fail(p, SDB_INVALID, lambda->at, "a lambda cannot contain a window function, "
                        "or an aggregate of its parameters");
    return has_input;
}

/* ---- the hook ----------------------------------------------------------------------------- */

bool sdb__calls_builtin(const struct resolver *r, const struct expr *x, const char *name,
                        unsigned count)
{
    return x->kind == EXPR_CALL && x->list.count == count && !x->window && !x->filter &&
           !x->distinct && !x->sorted && x->name && sdb__name_compare(x->name, name) == 0 &&
           !resolver_defines(r, x);
}

static bool resolve_quantified_list(struct resolver *r, struct expr *x, struct select *core)
{
    const bool is_all = sdb__calls_builtin(r, x->right, "all", 1), is_standard = x->is_standard;
    struct expr *call;

    if (!is_all && !sdb__calls_builtin(r, x->right, "any", 1) &&
        !sdb__calls_builtin(r, x->right, "some", 1))
        return false;
    call = sdb__parse_call_of_two(r->p, "any or all", x->left, x->right->list.first->expr);
    sdb__call_append(r->p, call, value_int(x->op));
    sdb__call_append(r->p, call, value_int(is_all));
    if (r->p->status != SDB_OK) return true;
    *x = *call;
    x->function = &sdb__function_quantified;
    for (const struct item *i = x->list.first; i; i = i->next) {
        expr_row_to_struct(i->expr);
        sdb__resolve_over(r, i->expr, core);
    }
    if (is_standard && r->p->status == SDB_OK) sdb__text_number_quantified(r->p, x);
    sdb__resolve_strict(r, x);
    return true;
}

bool sdb__resolve_nested(struct resolver *r, struct expr *x, struct select *core)
{
    bool may_defer, has_plain_body;

    if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_GE &&
        resolve_quantified_list(r, x, core))
        return true;
    if (x->kind == EXPR_CAST) expr_row_to_struct(x->left);
    if (x->kind == EXPR_BINARY && x->left->kind != EXPR_ROW && x->left->kind != EXPR_SELECT)
        expr_row_to_struct(x->right);
    if (x->kind != EXPR_CALL) return false;
    if (x->is_standard && sdb__calls_builtin(r, x, "len", 1)) x->name = "length";
    if (sdb__calls_builtin(r, x, "struct_extract", 2)) name_result_after_field(x, core);
    if (sdb__is_unnest_call(r, x)) {
        sdb__resolve_unnest_call(r, x, core);
        return true;
    }
    if (x->list.count < 2 || !is_lambda(x->list.first->next->expr)) return false;
    if (resolver_defines(r, x))
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "a user-defined function cannot take a lambda");
    if (!sdb__ask_plain(r, SDB_CALL, x->name, x->at)) {
        *x = (struct expr){.kind = EXPR_VALUE, .at = x->at};
        return true;
    }
    /* A failure in a subquery leaves it half resolved, so only the others can be deferred. */
    may_defer = r->p->status == SDB_OK && !sdb__expr_has_select(x);
    has_plain_body = !sdb__expr_has_select(x->list.first->next->expr);
    sdb__resolve_call(r, x, core);
    if (r->p->status == SDB_OK && resolve_lambda(r, x, core)) may_defer = has_plain_body;
    may_defer &= x->is_standard;
    sdb__resolve_strict(r, x);
    if (may_defer) sdb__type_defer_error(r->p, x);
    return true;
}
