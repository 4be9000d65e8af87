/* SPDX-License-Identifier: Apache-2.0 */
/* typed_expr.c: builds the nodes of typed expressions. */
#include "sql-lite-frontend/types/typed_expr.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/typed_value.h"
#include "sql-lite-frontend/types/type_nested.h"

struct expr *sdb__expr_clone(struct parse *p, const struct expr *x)
{
    struct expr *made = sdb__parse_alloc(p, sizeof *made);

    if (p->status == SDB_OK) *made = *x;
    return made;
}

struct expr *sdb__expr_constant(struct parse *p, struct value v)
{
    return sdb__expr_clone(p, &(struct expr){.kind = EXPR_VALUE, .value = v});
}

struct expr *sdb__expr_plain_cast(struct parse *p, struct expr *x, enum affinity affinity)
{
    struct expr cast = {.kind = EXPR_CAST, .affinity = (uint8_t)affinity, .left = x, .at = x->at,
                        .strict = sdb__type_of_affinity(affinity, 0)};

    if (!cast.strict.type) cast.strict.type = STRICT_ANY;
    return sdb__expr_clone(p, &cast);
}

struct expr *sdb__expr_internal_call(struct parse *p, const struct function *f, struct expr *x,
                                     struct strict type)
{
    const struct expr call = {.kind = EXPR_CALL, .name = f->name, .function = f, .at = x->at,
                              .strict = type,
                              .list = sdb__parse_add(p, (struct items){0}, x, (struct token){0})};

    return sdb__expr_clone(p, &call);
}

void sdb__expr_set_type(struct parse *p, struct expr *x, struct strict type)
{
    const enum ordered_text collation = sdb__strict_collation(type);
    struct expr *inner;

    if (p->status != SDB_OK) return;
    x->strict = type;
    if (collation == ORDERED_BYTES) return;
    if (x->kind == EXPR_COLLATE && x->was_column && x->collation == collation) return;
    inner = sdb__expr_plain_cast(p, sdb__expr_clone(p, x), AFFINITY_TEXT);
    if (p->status != SDB_OK) return;
    *x = (struct expr){.kind = EXPR_COLLATE, .collation = (uint8_t)collation, .was_column = true,
                       .strict = type, .left = inner, .at = x->at};
}

const struct expr *sdb__expr_without_wrapper(const struct expr *x)
{
    const bool is_wrapped = x->kind == EXPR_COLLATE && x->was_column && strict_is_own(x->strict);

    return is_wrapped && x->left->kind == EXPR_CAST ? x->left->left : x;
}

/* An operation that fails stays in the plan, because it may never be evaluated. */
static void fold_typed_op(struct parse *p, struct expr *x)
{
    const struct call call = {.arena = p->arena, .function = x->function};
    struct value values[3], result;
    const struct value *const args[] = {&values[0], &values[1], &values[2]};
    unsigned count = 0;
    sdb_status status;

    for (const struct item *i = x->list.first; i; i = i->next) {
        const struct expr *operand = sdb__expr_without_wrapper(i->expr);

        if (!sdb__expr_is_literal(operand)) return;
        values[count++] = sdb__expr_literal(operand);
    }
    ASIDE(status = x->function->scalar(&call, args, count, &result));
    if (status == SDB_NOMEM) p->status = status;
    if (status == SDB_OK) *x = (struct expr){.kind = EXPR_VALUE, .value = result, .at = x->at};
}

struct expr *sdb__expr_typed_op(struct parse *p, enum typed_op op, struct strict type,
                                struct expr *first, struct expr *second, struct expr *third)
{
    struct expr *const operands[] = {first, second, third, NULL};
    struct expr call = {.kind = EXPR_CALL, .name = sdb__typed_ops[op].name,
                        .function = &sdb__typed_ops[op], .at = first->at};

    assert(type.type || p->status != SDB_OK); /* which marks the node as resolved */
    for (size_t i = 0; operands[i] && p->status == SDB_OK; i++)
        call.list = sdb__parse_add(p, call.list, operands[i], (struct token){0});
    if (p->status == SDB_OK) fold_typed_op(p, &call);
    sdb__expr_set_type(p, &call, type);
    return sdb__expr_clone(p, &call);
}

static bool has_form_of(struct strict from, struct strict to)
{
    if (from.type != to.type || from.flags & TYPE_UNCERTAIN) return false;
    if (to.type == STRICT_TIMESTAMP) return !from.flags || to.flags;
    return !to.precision ||
           (from.precision && from.precision <= to.precision && from.places == to.places);
}

void sdb__expr_coerce(struct parse *p, struct expr **at, struct strict to)
{
    struct strict from;
    struct expr *made;

    if (p->status != SDB_OK || strict_is_dynamic(to)) return;
    from = sdb__expr_type(*at);
    if (strict_is_nested(from) || strict_is_nested(to)) {
        sdb__nested_coerce(p, at, to, false);
        return;
    }
    if (has_form_of(from, to)) return;
    made = sdb__expr_constant(p, value_int(typed_cast_code(from, to)));
    to.flags &= DECIMAL_COMPUTED;
    made = sdb__expr_typed_op(p, TYPED_CAST, to, *at, made, NULL);
    if (p->status == SDB_OK) *at = made;
}

bool sdb__literal_converts(struct parse *p, const struct expr *x, struct strict to,
                           struct value *out)
{
    sdb_status status;

    assert(x->kind == EXPR_VALUE);
    *out = x->value;
    ASIDE(status = sdb__typed_cast(p->arena, x->strict, to, out));
    if (status == SDB_NOMEM) p->status = status;
    return status == SDB_OK;
}
