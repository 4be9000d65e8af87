/* SPDX-License-Identifier: Apache-2.0 */
/* type_vector.c: see type_vector.h. */
#include "sql-lite-frontend/types/type_vector.h"

#include "engine/text/embedding.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/vector_column.h"

static sdb_status convert_to_format(const struct call *call, const struct value *const *args,
                                    unsigned count, struct value *out);

#define CONVERSION {.name = "vector", 1, 1, PURE, convert_to_format}

static const struct format_conversion {
    struct function function; /* first: a call finds the format through it */
    enum embedding_format format;
} format_conversions[] = {{CONVERSION, EMBEDDING_FLOAT32}, {CONVERSION, EMBEDDING_FLOAT64},
                          {CONVERSION, EMBEDDING_BIT},     {CONVERSION, EMBEDDING_FLOAT8},
                          {CONVERSION, EMBEDDING_FLOAT16}, {CONVERSION, EMBEDDING_BFLOAT16},
                          {CONVERSION, EMBEDDING_INT8}};

#undef CONVERSION

/* Numbers, '' and vectors of another dimension equal nothing. */
static sdb_status convert_to_format(const struct call *call, const struct value *const *args,
                                    unsigned count, struct value *out)
{
    const struct format_conversion *conversion = (const void *)call->function;

    (void)count;
    *out = *args[0];
    if (!value_is_bytes(out) || !out->size) return SDB_OK;
    return sdb__embedding_cast(&(struct embedding){.format = conversion->format}, call->arena, out);
}

static bool is_vector_column(const struct expr *x)
{
    return x && x->kind == EXPR_COLUMN &&
           (strict_is_vector(x->strict) || strict_is_checked_vector(x->strict));
}

static bool yields_vector(const struct expr *x)
{
    return is_vector_column(x) ||
           (x && x->kind == EXPR_CALL &&
            sdb__expr_calls(x, " vector vector32 vector64 vector16 vectorb16 vector8 vector_int8 "
                               "vector1bit binary_quantize vector_from_blob l2_normalize subvector "
                               "vector_slice vector_concat "));
}

/* A column that was copied from an earlier release may hold numbers. */
static const char *other_data_hint(const struct expr *a, const struct expr *b)
{
    return strict_is_checked_vector(a->strict) || strict_is_checked_vector(b->strict)
               ? "; if the column holds other data, CAST it or change its type" : "";
}

/* Another column stays as it is, so that its indexes apply. */
static void meet_vector(struct parse *p, const struct expr *column, struct expr **at)
{
    const struct format_conversion *conversion = format_conversions;

    if (p->status != SDB_OK || !is_vector_column(column) || !strict_is_vector(column->strict) ||
        (*at)->kind == EXPR_COLUMN || (*at)->kind == EXPR_ROW || expr_is_null_literal(*at))
        return;
    while (conversion->format != column->strict.places) {
        conversion++;
        assert(conversion <
               format_conversions + sizeof format_conversions / sizeof *format_conversions);
    }
    *at = sdb__expr_internal_call(p, &conversion->function, *at, strict_of(STRICT_ANY));
}

static void refuse_vector_call(const struct typing *t, struct expr *x)
{
    const struct expr *first = x->list.first->expr, *last = x->list.last->expr;

    if (!yields_vector(first) && !yields_vector(last)) return;
    if (sdb__expr_calls(x, " <-> "))
        sdb__type_refuse(t, x, "<-> is not supported for vectors; use l2_distance(a, b)");
    else if (sdb__expr_calls(x, " sum total avg "))
        sdb__type_refuse(t, x, "%s() is not supported for vectors%s", x->function->name,
                         other_data_hint(first, last));
}

/* VECTOR(n), HALFVEC(n) and INT8VEC(n) have affinities that would turn every vector into 0. */
static void refuse_vector_cast(const struct typing *t, struct expr *x)
{
    struct embedding type;

    if ((x->affinity == AFFINITY_NUMERIC || x->affinity == AFFINITY_INTEGER) && x->name &&
        sdb__embedding_find_checked_type(x->name, &type) && type.format != EMBEDDING_BIT)
        sdb__type_refuse(t, x, "CAST is not supported for vectors; use vector(x), vector16(x) or "
                               "vector_int8(x)");
}

void sdb__type_vector_operands(const struct typing *t, struct expr *x)
{
    if (x->kind == EXPR_CALL) {
        if (x->list.first) refuse_vector_call(t, x);
    } else if (x->kind == EXPR_CAST) {
        refuse_vector_cast(t, x);
    } else if (x->kind == EXPR_IN && !x->select) {
        for (struct item *i = x->list.first; i; i = i->next) meet_vector(t->p, x->left, &i->expr);
    } else if (x->kind == EXPR_CASE && is_vector_column(x->left) && sdb__expr_is_choice(x)) {
        unsigned position = 0;

        for (struct item *i = x->list.first; i; i = i->next)
            if (!sdb__choice_returns(x, position++)) meet_vector(t->p, x->left, &i->expr);
    } else if (x->kind == EXPR_BINARY && (yields_vector(x->left) || yields_vector(x->right))) {
        if (x->op == OP_EQ || x->op == OP_NE || x->op == OP_IS || x->op == OP_IS_NOT) {
            meet_vector(t->p, x->left, &x->right);
            meet_vector(t->p, x->right, &x->left);
        } else if (expr_is_arithmetic(x)) {
            sdb__type_refuse(t, x, "arithmetic is not supported for vectors%s",
                             other_data_hint(x->left, x->right));
        }
    }
}
