/* SPDX-License-Identifier: Apache-2.0 */
/* type_vector.c: see type_vector.h. */
#include "sql-lite-frontend/types/type_vector.h"

#include "engine/base/status.h"
#include "engine/text/embedding.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/schema/vector_column.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_param.h"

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
    return x && (x->kind == EXPR_COLUMN || x->kind == EXPR_SELECT) &&
           x->strict.places != PLACES_OF_BIT_FIELD &&
           (strict_is_vector(x->strict) || strict_is_checked_vector(x->strict));
}

static bool is_strict_vector(const struct expr *x)
{
    return strict_is_vector(x->strict) && is_vector_column(x);
}

/* The format of a STRICT vector, or of a choice among such vectors of one format. Otherwise 0. */
static unsigned vector_format_of(const struct expr *x)
{
    unsigned format = 0, position = 0;

    if (!x) return 0;
    if (is_strict_vector(x)) return x->strict.places;
    if (!sdb__expr_is_choice(x)) return 0;
    if (x->right && !expr_is_null_literal(x->right)) {
        format = vector_format_of(x->right);
        if (!format) return 0;
    }
    for (const struct item *i = x->list.first; i; i = i->next) {
        unsigned own;

        if (!sdb__choice_returns(x, position++) || expr_is_null_literal(i->expr)) continue;
        own = vector_format_of(i->expr);
        if (!own || (format && own != format)) return 0;
        format = own;
    }
    return format;
}

#define VECTOR_TRANSFORMS                                                                          \
    " vector vector32 vector64 vector16 vectorb16 vector8 vector_int8 vector1bit binary_quantize " \
    "l2_normalize subvector vector_slice vector_concat "

#define VECTOR_MEASURES                                                                            \
    "vector_extract vector_norm l2_norm l1_distance l2_distance vector_distance_l2 "               \
    "cosine_distance vector_distance_cos inner_product vector_negative_inner_product "             \
    "vector_distance_dot "

/* Aggregates and window functions that return one value of their first argument. */
#define VECTOR_PICKERS                                                                             \
    " min max any_value first last arg_min arg_max min_by max_by first_value last_value "          \
    "nth_value lag lead "

static bool yields_vector(const struct expr *x)
{
    return is_vector_column(x) ||
           (x && x->kind == EXPR_CALL && sdb__expr_calls(x, VECTOR_TRANSFORMS "vector_from_blob "));
}

/* A column that was copied from an earlier release may hold numbers. */
static const char *other_data_hint(const struct expr *a, const struct expr *b)
{
    return strict_is_checked_vector(a->strict) || strict_is_checked_vector(b->strict)
               ? "; if the column holds other data, CAST it or change its type" : "";
}

static bool needs_vector_conversion(const struct expr *x, unsigned format)
{
    return x->kind != EXPR_ROW && !expr_is_null_literal(x) && vector_format_of(x) != format;
}

static void convert_vector(struct parse *p, unsigned format, struct expr **at)
{
    const struct format_conversion *conversion = format_conversions;

    if (p->status != SDB_OK || !needs_vector_conversion(*at, format)) return;
    while (conversion->format != format) {
        conversion++;
        assert(conversion <
               format_conversions + sizeof format_conversions / sizeof *format_conversions);
    }
    *at = sdb__expr_internal_call(p, &conversion->function, *at, strict_of(STRICT_ANY));
}

/* Another column stays as it is, so that its indexes apply. */
static void meet_vector(struct parse *p, const struct expr *column, struct expr **at)
{
    const unsigned format = vector_format_of(column);

    if (format || yields_vector(column)) sdb__type_vector_param(p, *at);
    if (format && (*at)->kind != EXPR_COLUMN) convert_vector(p, format, at);
}

static bool tests_equality(const struct expr *x)
{
    return x->kind == EXPR_BINARY &&
           (x->op == OP_EQ || x->op == OP_NE || x->op == OP_IS || x->op == OP_IS_NOT);
}

static void meet_list(struct parse *p, const struct expr *vector, struct expr **at)
{
    const unsigned format = (*at)->strict.type == STRICT_LIST ? vector_format_of(vector) : 0;

    if (!format) return;
    sdb__nested_coerce(p, at, strict_of(STRICT_JSON), false);
    convert_vector(p, format, at);
}

void sdb__type_lists_beside_vectors(struct parse *p, struct expr *x)
{
    if (p->status != SDB_OK) return;
    if (x->kind == EXPR_IN) {
        for (struct item *i = x->list.first; i; i = i->next) meet_list(p, x->left, &i->expr);
    } else if (tests_equality(x)) {
        meet_list(p, x->left, &x->right);
        if (p->status == SDB_OK) meet_list(p, x->right, &x->left);
    }
}

/* Whether converting the results of its arms could change which rows a subquery returns. */
static bool subquery_chooses_rows(const struct select *last)
{
    if (last->distinct && last->limit) return true;
    for (const struct select *s = last; s->before; s = s->before)
        if (s->limit || s->compound == COMPOUND_EXCEPT || s->compound == COMPOUND_INTERSECT)
            return true;
    return false;
}

/* The format of the last STRICT vector that an arm returns in that column, or 0. */
static unsigned vector_format_of_result(const struct select *last, unsigned column)
{
    for (const struct select *s = last; s; s = s->before) {
        const struct item *item = s->result.first;

        for (unsigned i = 0; item && i < column; i++) item = item->next;
        if (item && vector_format_of(item->expr)) return vector_format_of(item->expr);
    }
    return 0;
}

/* For one column of `left IN (select)`. Returns false if the subquery cannot be converted. */
static bool meet_vector_subquery(struct parse *p, struct expr **left, struct select *select,
                                 unsigned column)
{
    struct expr ***slots;
    unsigned format;
    size_t count;

    if (p->status != SDB_OK || column >= select->column_count) return true;
    format = vector_format_of(*left);
    if (!format) format = vector_format_of_result(select, column);
    if (!format) return true;
    convert_vector(p, format, left);
    slots = sdb__column_slots(p, select, column, &count);
    if (subquery_chooses_rows(select))
        for (size_t i = 0; slots && i < count; i++)
            if (needs_vector_conversion(*slots[i], format)) return false;
    for (size_t i = 0; slots && i < count; i++) convert_vector(p, format, slots[i]);
    return true;
}

static void meet_vectors_of_in(const struct typing *t, struct expr *x)
{
    unsigned column = 0;
    bool is_met = true;

    if (!x->select) {
        for (struct item *i = x->list.first; i; i = i->next) meet_vector(t->p, x->left, &i->expr);
    } else if (x->left->kind != EXPR_ROW) {
        is_met = meet_vector_subquery(t->p, &x->left, x->select, 0);
    } else {
        for (struct item *i = x->left->list.first; i; i = i->next)
            is_met &= meet_vector_subquery(t->p, &i->expr, x->select, column++);
    }
    if (!is_met)
        sdb__type_refuse(t, x, "EXCEPT, INTERSECT, and LIMIT after UNION or DISTINCT cannot be "
                               "converted to vectors; write IN (SELECT * FROM (...))");
}

/*
 * Outside STRICT tables, a column of bits keeps a JSON array as it was given. The Hamming and
 * Jaccard distances convert it themselves, and an index needs their argument unchanged.
 */
static void read_columns_as_bits(struct parse *p, const struct expr *call)
{
    for (struct item *i = call->list.first; i; i = i->next) {
        if (strict_is_plain_bits(i->expr->strict) &&
            sdb__expr_calls(call, VECTOR_TRANSFORMS VECTOR_MEASURES))
            convert_vector(p, EMBEDDING_BIT, &i->expr);
    }
}

static void type_vector_arguments(struct parse *p, const struct expr *call)
{
    if (!p->param_types ||
        !sdb__expr_calls(call, VECTOR_TRANSFORMS VECTOR_MEASURES "vector_dims hamming_distance "
                               "jaccard_distance "))
        return;
    for (struct item *i = call->list.first; i; i = i->next) sdb__type_vector_param(p, i->expr);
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

/* Outside STRICT tables, the vector may be text already, or other data. */
static sdb_status vector_as_text(const struct call *call, const struct value *const *args,
                                 unsigned count, struct value *out)
{
    struct embedding vector;
    sdb_status status;

    (void)count;
    *out = *args[0];
    if (out->type != VALUE_BLOB) return SDB_OK;
    ASIDE(status = sdb__embedding_read(args[0], call->arena, &vector));
    if (status != SDB_OK) return status == SDB_INVALID ? SDB_OK : status;
    return sdb__embedding_to_json(&vector, call->arena, out);
}

void sdb__type_vector_as_text(struct parse *p, struct expr *x)
{
    static const struct function f = {.name = "VECTOR_AS_TEXT", 1, 1, PURE, vector_as_text};
    struct strict to;

    if (x->op && x->name && yields_vector(x->left) && sdb__strict_find_alias(x->name, &to) &&
        to.type == STRICT_TEXT)
        x->left = sdb__expr_internal_call(p, &f, x->left, strict_of(STRICT_ANY));
}

/* ---- vectors as lists --------------------------------------------------------------------- */

unsigned sdb__vector_format_returned(const struct expr *x, const struct select *core)
{
    const struct fact *from = sdb__expr_fact(x, core);
    unsigned format = 0, position = 0;

    if (x->kind == EXPR_SELECT && (unsigned)x->column < x->select->column_count)
        from = &x->select->columns[x->column];
    if (from && from->vector_format) return from->vector_format;
    if (is_vector_column(x) || strict_is_vector(x->strict)) return x->strict.places;
    if (sdb__expr_is_choice(x) || sdb__expr_calls(x, VECTOR_PICKERS)) {
        for (const struct item *i = x->list.first; i; i = i->next, position++)
            if (sdb__expr_is_choice(x) ? sdb__choice_returns(x, position) : !position)
                format = vector_format_of_both(format, sdb__vector_format_returned(i->expr, core));
        return vector_format_of_both(format,
                                     x->right ? sdb__vector_format_returned(x->right, core) : 0);
    }
    if (!yields_vector(x)) return 0;
    if (sdb__expr_calls(x, " vector64 vector_from_blob ")) return EMBEDDING_FLOAT64;
    if (sdb__expr_calls(x, " l2_normalize subvector vector_slice vector_concat "))
        format = sdb__vector_format_returned(x->list.first->expr, core);
    return vector_format_of_both(format, EMBEDDING_FLOAT32);
}

sdb_status sdb__vector_column_read(unsigned format, struct value value, struct arena *arena,
                                   struct embedding *out)
{
    if (value.type == VALUE_TEXT && (format == EMBEDDING_BIT || format == EMBEDDING_FLOAT64))
        TRY(sdb__embedding_cast(&(struct embedding){.format = format}, arena, &value));
    return sdb__embedding_read(&value, arena, out);
}

/* The second argument is the format of the column. */
static sdb_status vector_as_list(const struct call *call, const struct value *const *args,
                                 unsigned count, struct value *out)
{
    struct embedding vector;

    (void)count;
    *out = value_null();
    if (args[0]->type == VALUE_NULL) return SDB_OK;
    TRY(sdb__vector_column_read((unsigned)args[1]->i, *args[0], call->arena, &vector));
    return sdb__embedding_to_json(&vector, call->arena, out);
}

void sdb__type_vector_as_list(struct parse *p, struct expr **at, const struct select *core)
{
    static const struct function f = {.name = "VECTOR_AS_LIST", 2, 2, PURE, vector_as_list};
    unsigned format;
    struct expr *call;

    if (p->status != SDB_OK) return;
    format = strict_is_plain_bits((*at)->strict) ? EMBEDDING_BIT
                                                 : sdb__vector_format_returned(*at, core);
    if (!format) return;
    call = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY));
    sdb__call_append(p, call, value_int(format));
    if (p->status == SDB_OK) *at = call;
}

void sdb__type_vector_cast_to_list(struct parse *p, struct expr *x, const struct select *core)
{
    assert(x->kind == EXPR_CAST);
    if (x->op && x->name && sdb__type_name_is_nested(x->name, true))
        sdb__type_vector_as_list(p, &x->left, core);
}

/* ---- the rules of operations -------------------------------------------------------------- */

void sdb__type_vector_operands(const struct typing *t, struct expr *x)
{
    if (x->kind == EXPR_CALL) {
        type_vector_arguments(t->p, x);
        read_columns_as_bits(t->p, x);
        if (x->list.first && t->p->status == SDB_OK) refuse_vector_call(t, x);
    } else if (x->kind == EXPR_CAST) {
        refuse_vector_cast(t, x);
        sdb__type_vector_as_text(t->p, x);
    } else if (x->kind == EXPR_IN) {
        meet_vectors_of_in(t, x);
    } else if (x->kind == EXPR_CASE && (is_vector_column(x->left) || vector_format_of(x->left)) &&
               sdb__expr_is_choice(x)) {
        unsigned position = 0;

        for (struct item *i = x->list.first; i; i = i->next)
            if (!sdb__choice_returns(x, position++)) meet_vector(t->p, x->left, &i->expr);
    } else if (tests_equality(x)) {
        meet_vector(t->p, x->left, &x->right);
        if (t->p->status == SDB_OK) meet_vector(t->p, x->right, &x->left);
    } else if (x->kind == EXPR_BINARY && expr_is_arithmetic(x) &&
               (yields_vector(x->left) || yields_vector(x->right))) {
        sdb__type_refuse(t, x, "arithmetic is not supported for vectors%s",
                         other_data_hint(x->left, x->right));
    }
}
