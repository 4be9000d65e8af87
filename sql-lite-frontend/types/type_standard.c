/* SPDX-License-Identifier: Apache-2.0 */
/* type_standard.c: see type_standard.h. */
#include "sql-lite-frontend/types/type_standard.h"

#include <math.h>
#include <stdlib.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/value/real_text.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/schema/vector_column.h"
#include "sql-lite-frontend/types/param_literal.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_operand.h"
#include "sql-lite-frontend/types/type_text_number.h"
#include "sql-lite-frontend/types/type_vector.h"
#include "sql-lite-frontend/types/written_time.h"

/* ---- exact literals ----------------------------------------------------------------------- */

bool sdb__expr_is_decimal_literal(const struct expr *x)
{
    while (x->kind == EXPR_UNARY && (x->op == OP_NEGATE || x->op == OP_PLUS)) x = x->left;
    return x->kind == EXPR_VALUE && x->value.type == VALUE_REAL && x->is_standard && x->spelling &&
           !strpbrk(x->spelling, "eE");
}

static bool is_exact_number(const struct expr *x)
{
    const struct strict type = sdb__expr_type(x);

    return sdb__expr_is_decimal_literal(x) || expr_is_null_literal(x) ||
           ((strict_is_integer(type) || type.type == STRICT_DECIMAL) &&
            !(type.flags & TYPE_UNCERTAIN));
}

static void make_literal_exact(struct parse *p, struct expr *x)
{
    if (!sdb__expr_is_decimal_literal(x)) return;
    sdb__type_promote(&(struct typing){.p = p}, x, strict_of(STRICT_DECIMAL));
    /* A receiver without types then gets a number, not text. */
    if (x->strict.type == STRICT_DECIMAL) x->strict.flags = DECIMAL_COMPUTED;
}

void sdb__standard_literals(struct parse *p, const struct items *list)
{
    for (const struct item *i = list->first; i; i = i->next) {
        sdb__type_param_as_literal(p, i->expr);
        make_literal_exact(p, i->expr);
    }
}

/* ---- common types ------------------------------------------------------------------------- */

/* floor(n) and the like count as the integers that they are. */
static void strengthen_integer(struct parse *p, struct expr **at)
{
    if (strict_is_weak(sdb__expr_type(*at)) && certain_type(*at) == STRICT_INTEGER)
        *at = sdb__expr_plain_cast(p, *at, AFFINITY_INTEGER);
}

/*
 * Text beside numbers makes them text in a compound, and becomes a number everywhere else. Text
 * with a fraction makes integers decimals, so that it is not rounded.
 */
static struct strict unify_plain_types(const struct typing *t, struct expr **const *slots,
                                       size_t count, bool is_compound)
{
    struct parse *p = t->p;
    const unsigned numbers = 1U << STRICT_INTEGER | 1U << STRICT_REAL, text = 1U << STRICT_TEXT;
    unsigned seen = 0;
    bool is_exact = true;
    struct strict type;

    sdb__written_time_literals(p, slots, count);
    for (size_t i = 0; i < count; i++)
        if (sdb__param_is_literal(p, *slots[i]))
            sdb__type_plain_param(p, slots[i], strict_of(STRICT_NONE));
    for (size_t i = 0; i < count; i++) is_exact = is_exact && is_exact_number(*slots[i]);
    for (size_t i = 0; i < count; i++) {
        if (is_exact) make_literal_exact(p, *slots[i]);
        if (!expr_is_null_literal(*slots[i])) seen |= 1U << certain_type(*slots[i]);
    }
    for (size_t i = 0; i < count && seen & 1U << STRICT_DECIMAL; i++)
        strengthen_integer(p, slots[i]);
    if (!(seen & (seen - 1))) return strict_of(STRICT_NONE);
    if (is_compound && seen & text) seen &= ~(1U << STRICT_DECIMAL | 1U << STRICT_BOOLEAN);
    if (seen & ~(numbers | text)) return strict_of(STRICT_NONE);
    type = strict_of(is_compound && seen & text  ? STRICT_TEXT
                     : seen & 1U << STRICT_REAL ? STRICT_REAL : STRICT_INTEGER);
    for (size_t i = 0; i < count && type.type == STRICT_INTEGER; i++)
        if (sdb__text_may_spell_fraction(p, *slots[i]))
            type = (struct strict){.type = STRICT_DECIMAL, .flags = DECIMAL_COMPUTED};
    for (size_t i = 0; i < count; i++) sdb__expr_coerce(p, slots[i], type);
    return type;
}

void sdb__standard_columns(const struct typing *t, struct select *last)
{
    struct parse *p = t->p;

    for (unsigned column = 0; column < last->column_count && p->status == SDB_OK; column++) {
        size_t count = 0;
        struct expr ***slots = sdb__column_slots(p, last, column, &count);
        struct strict type;

        sdb__param_literal_column(p, slots, count);
        for (size_t i = 0; i < count && !last->is_stored; i++)
            sdb__type_param_as_literal(p, *slots[i]);
        type = unify_plain_types(t, slots, count, last->before != NULL);
        if (type.type) sdb__column_set_type(last, column, type);
    }
}

static bool is_bare_null(const struct expr *x)
{
    return expr_is_null_literal(x) && !x->strict.type;
}

/* The DECIMAL that holds a text literal as it is written. */
static struct strict type_of_digits(struct parse *p, const struct expr *text)
{
    const uint8_t *point;
    struct value v;

    if (!sdb__literal_converts(p, text, strict_of(STRICT_DECIMAL), &v) ||
        v.size > STRICT_PRECISION_PORTABLE)
        return strict_of(STRICT_DECIMAL);
    point = memchr(v.data, '.', v.size);
    return strict_decimal((unsigned)v.size, point ? (unsigned)(v.data + v.size - point - 1) : 0);
}

/* Text literals beside booleans or decimals get that type, if all of them convert. */
static void convert_text_branches(const struct typing *t, struct expr **const *slots, size_t count)
{
    struct parse *p = t->p;
    unsigned seen = 0;
    struct strict type;
    struct value v;

    for (size_t i = 0; i < count; i++)
        if (!expr_is_text_literal(*slots[i]) && !is_bare_null(*slots[i]))
            seen |= 1U << (sdb__expr_is_decimal_literal(*slots[i]) ? STRICT_DECIMAL
                                                                   : certain_type(*slots[i]));
    type = strict_of(seen == 1U << STRICT_BOOLEAN ? STRICT_BOOLEAN : STRICT_DECIMAL);
    if ((seen & ~(1U << STRICT_INTEGER)) != 1U << type.type) return;
    for (size_t i = 0; i < count; i++)
        if (expr_is_text_literal(*slots[i]) && !sdb__literal_converts(p, *slots[i], type, &v))
            return;
    for (size_t i = 0; i < count; i++) {
        if (!expr_is_text_literal(*slots[i])) continue;
        if (type.type == STRICT_DECIMAL) type = type_of_digits(p, *slots[i]);
        sdb__expr_coerce(p, slots[i], type);
    }
}

static void unify_branches(const struct typing *t, struct expr *x)
{
    size_t count;
    struct expr ***slots = sdb__chosen_slots(t->p, x, &count);

    convert_text_branches(t, slots, count);
    (void)unify_plain_types(t, slots, count, false);
}

/* ---- comparisons -------------------------------------------------------------------------- */

/* A shorter literal compares correctly as a real. */
static void keep_all_digits(struct parse *p, struct expr **at)
{
    const struct expr *x = *at;

    if (!sdb__expr_is_decimal_literal(x)) return;
    while (x->left) x = x->left;
    if (strlen(x->spelling) > REAL_EXACT_DIGITS) make_literal_exact(p, *at);
}

static void convert_compared(const struct typing *t, struct expr *x)
{
    struct parse *p = t->p;
    const bool has_results = sdb__expr_is_choice(x);
    unsigned column = 0;
    size_t count;
    struct expr ***slots = sdb__compared_slots(p, x, &count);

    sdb__written_time_literals(p, slots, count);
    if (x->kind == EXPR_BINARY) {
        if (is_exact_number(x->left) && is_exact_number(x->right)) {
            keep_all_digits(p, &x->left);
            keep_all_digits(p, &x->right);
        }
        sdb__text_number_pair(t, x, &x->left, &x->right);
        sdb__text_number_pair(t, x, &x->right, &x->left);
    } else if (x->select && x->left->kind != EXPR_ROW) {
        sdb__text_number_search(t, x, &x->left, 0);
    } else if (x->select) {
        for (struct item *i = x->left->list.first; i; i = i->next)
            sdb__text_number_search(t, x, &i->expr, column++);
    }
    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next)
        if (!sdb__expr_is_plain_number(i->expr) && !expr_is_null_literal(i->expr))
            x->left->is_mixed_member = false; /* it must still equal the text among them */
    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next)
        sdb__text_number_pair(t, x, &x->left, &i->expr);
    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next)
        sdb__text_number_pair(t, x, &i->expr, &x->left);
}

/* ---- blobs as text, with \xAB for a byte -------------------------------------------------- */

static sdb_status unescape_blob(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out)
{
    (void)count;
    *out = *args[0];
    return sdb__blob_unescape(call->arena, out);
}

static sdb_status try_unescape_blob(const struct call *call, const struct value *const *args,
                                    unsigned count, struct value *out)
{
    sdb_status status;

    ASIDE(status = unescape_blob(call, args, count, out));
    if (status == SDB_INVALID) *out = value_null();
    return status == SDB_INVALID ? SDB_OK : status;
}

static sdb_status escape_blob(const struct call *call, const struct value *const *args,
                              unsigned count, struct value *out)
{
    (void)count;
    *out = *args[0];
    return sdb__blob_escape(call->arena, call->run->limits[SDB_LIMIT_VALUE_BYTES], out);
}

/*
 * Prepares text that becomes a BLOB, and a BLOB that becomes text. The literal x'0d0a' is SQLite's,
 * and keeps its bytes: dumps write text that way.
 */
static void convert_escapes(struct parse *p, struct expr **at, struct strict to, bool may_fail)
{
    static const struct function try = {.name = "TRY_UNESCAPE_BLOB", 1, 1, PURE, try_unescape_blob};
    static const struct function unescape = {.name = "UNESCAPE_BLOB", 1, 1, PURE, unescape_blob};
    static const struct function escape = {.name = "ESCAPE_BLOB", 1, 1, PURE, escape_blob};
    const unsigned from = certain_type(*at);

    if (to.type == STRICT_BLOB && (from == STRICT_TEXT || sdb__param_is_text(p, *at)))
        *at = sdb__expr_internal_call(p, may_fail ? &unescape : &try, *at, strict_of(STRICT_BLOB));
    else if (from == STRICT_BLOB && to.type == STRICT_TEXT && (*at)->kind != EXPR_VALUE)
        *at = sdb__expr_internal_call(p, &escape, *at, strict_of(STRICT_ANY));
}

/* ---- numbers as text ---------------------------------------------------------------------- */

static sdb_status real_as_text(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    char text[REAL_TEXT_MAX];

    (void)count;
    *out = *args[0];
    if (out->type != VALUE_REAL) return SDB_OK;
    *out = value_text(text, sdb__real_write_standard(text, out->r));
    return sdb__value_keep(call->arena, out);
}

/* For a value that becomes text. SQLite's conversion does not give the shortest one. */
static void keep_digits_in_text(struct parse *p, struct expr **at)
{
    static const struct function f = {.name = "REAL_AS_TEXT", 1, 1, PURE, real_as_text};

    make_literal_exact(p, *at);
    if ((*at)->kind == EXPR_PARAM) sdb__type_param_as_text(p, *at);
    if (sdb__expr_type(*at).type == STRICT_REAL ||
        (has_any_type(*at) && (*at)->kind != EXPR_PARAM && (*at)->kind != EXPR_VALUE &&
         sdb__expr_affinity(*at) != AFFINITY_TEXT))
        *at = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY));
}

static sdb_status real_as_json(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    *out = *args[0];
    if (out->type != VALUE_REAL || !isfinite(out->r)) return SDB_OK;
    TRY(real_as_text(call, args, count, out));
    out->subtype = SUBTYPE_JSON;
    return SDB_OK;
}

static void keep_digits_in_json(struct parse *p, struct expr **at)
{
    static const struct function f = {.name = "REAL_AS_JSON", 1, 1, PURE, real_as_json};

    if (certain_type(*at) == STRICT_REAL)
        *at = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY));
}

/* For the functions that read a number as text. The pattern of LIKE and GLOB comes first. */
static void keep_digits_in_text_argument(struct parse *p, struct expr *x)
{
    const char *name = x->function->name;
    const bool has_pattern = sdb__words_contain("like ilike glob", name);
    struct item *text = has_pattern ? x->list.first->next : x->list.first;

    if (!text || certain_type(text->expr) != STRICT_REAL || x->function->is_user_defined) return;
    if (has_pattern ||
        sdb__words_contain("contains ends_with instr json json_pretty jsonb left length lower lpad "
                           "ltrim md5 regexp_extract regexp_full_match regexp_like regexp_matches "
                           "regexp_replace replace reverse right rpad rtrim split_part starts_with "
                           "strpos substr substring trim upper", name))
        keep_digits_in_text(p, &text->expr);
}

/* ---- before the other rules --------------------------------------------------------------- */

/* The operator reads any text that is a number. An integer also gives the result its type. */
static void read_integer_text(struct parse *p, struct expr **at, const struct expr *other)
{
    if (sdb__expr_is_plain_number(other) && !sdb__expr_is_decimal_literal(other) &&
        sdb__expr_spelled_type(p, *at) == STRICT_INTEGER)
        sdb__expr_coerce(p, at, strict_of(STRICT_INTEGER));
}

static void convert_arithmetic(struct parse *p, struct expr *x)
{
    assert(x->left && x->right);
    read_integer_text(p, &x->left, x->right);
    read_integer_text(p, &x->right, x->left);
    if (certain_type(x->left) == STRICT_INTEGER &&
        (is_bare_null(x->right) || sdb__param_is_null(p, x->right)))
        x->right = sdb__expr_plain_cast(p, x->right, AFFINITY_INTEGER);
    if (x->op == OP_DIV || !is_exact_number(x->left) || !is_exact_number(x->right)) return;
    make_literal_exact(p, x->left);
    make_literal_exact(p, x->right);
    if (x->right->strict.type == STRICT_DECIMAL) strengthen_integer(p, &x->left);
    if (x->left->strict.type == STRICT_DECIMAL) strengthen_integer(p, &x->right);
}

static sdb_status check_numeric_value(const struct value *v)
{
    enum { SHOWN_MAX = 40 };
    struct value number;

    if (v->type != VALUE_TEXT || sdb__numeral_read(v->data, v->size, &number) == NUMERAL_WHOLE)
        return SDB_OK;
    return FAIL(SDB_INVALID, "a position or length must be a number, got '%.*s'; to search for a "
                "pattern, use regexp_extract()",
                (int)(v->size < SHOWN_MAX ? v->size : SHOWN_MAX), (const char *)v->data);
}

static sdb_status check_numeric_text(const struct call *call, const struct value *const *args,
                                     unsigned count, struct value *out)
{
    (void)count;
    *out = *args[0];
    return sdb__call_loads_dump(call) ? SDB_OK : check_numeric_value(out);
}

static bool may_be_text(struct parse *p, const struct expr *x)
{
    return certain_type(x) == STRICT_TEXT || x->is_mixed_member || sdb__param_is_text(p, x) ||
           (x->kind == EXPR_COLUMN && x->affinity < AFFINITY_NUMERIC && has_any_type(x));
}

/* SQLite's functions take text that is not a number for 0, as in substring(s FROM 'pattern'). */
static void check_integer_arguments(const struct typing *t, const struct expr *x)
{
    static const struct function f = {.name = "NUMERIC_TEXT", 1, 1, PURE, check_numeric_text,
                                      .only_checks = true};
    unsigned bits = t->origin == TYPING_LENIENT ? 0 : x->function->integer_args;

    for (struct item *i = x->list.first; i && bits; i = i->next, bits >>= 1) {
        if (!(bits & 1) || !may_be_text(t->p, i->expr)) continue;
        if (!expr_is_text_literal(i->expr))
            i->expr = sdb__expr_internal_call(t->p, &f, i->expr, strict_of(STRICT_ANY));
        else if (check_numeric_value(&i->expr->value) != SDB_OK)
            sdb__type_refuse(t, i->expr = sdb__expr_clone(t->p, i->expr), "%s", sdb_errmsg());
    }
}

static void convert_arguments(const struct typing *t, struct expr *x)
{
    struct expr *first = x->list.first->expr;

    check_integer_arguments(t, x);
    keep_digits_in_text_argument(t->p, x);
    if (sdb__expr_calls(x, " abs ceil ceiling floor trunc sum ") ||
        (x->function->bind && sdb__words_contain("round typeof", x->function->name)))
        sdb__standard_literals(t->p, &x->list);
    if (x->function->returns == RETURNS_FIRST || sdb__expr_calls(x, " median quantile_cont ")) {
        sdb__type_param_as_literal(t->p, first);
        make_literal_exact(t->p, first);
    }
    for (struct item *i = x->list.first; i && sdb__expr_calls(x, " concat concat_ws "); i = i->next)
        keep_digits_in_text(t->p, &i->expr);
    if (sdb__expr_calls(x, " group_concat string_agg "))
        keep_digits_in_text(t->p, &x->list.first->expr);
    if (sdb__expr_calls(x, " group_concat string_agg ") && first->strict.type == STRICT_BOOLEAN)
        sdb__expr_coerce(t->p, &x->list.first->expr, strict_of(STRICT_TEXT));
    for (struct item *i = x->list.first; i && sdb__expr_builds_json(x); i = i->next)
        if (i->expr->strict.type == STRICT_BOOLEAN || i->expr->strict.type == STRICT_DECIMAL)
            sdb__expr_coerce(t->p, &i->expr, strict_of(STRICT_JSON));
        else
            keep_digits_in_json(t->p, &i->expr);
    for (const struct item *i = x->list.first; i; i = i->next)
        if (i->expr->kind == EXPR_COLLATE && !i->expr->was_column &&
            (x->function == &sdb__function_exact_like ||
             sdb__expr_calls(x, " contains instr strpos starts_with ends_with ")))
            sdb__parse_fail(t->p, SDB_INVALID, i->expr->at, "%s does not support COLLATE; use "
                            "lower() or ILIKE", x->name);
    if (sdb__expr_calls(x, " sum avg abs ceil ceiling floor trunc sign ") &&
        first->kind == EXPR_PARAM && spells_number(t->p, first))
        sdb__operand_convert(t->p, &x->list.first->expr, strict_of(STRICT_REAL), OPERAND_ACCEPTED);
    else if (sdb__expr_calls(x, " sum avg abs ceil ceiling floor trunc sign ") &&
             certain_type(first) == STRICT_TEXT)
        sdb__type_refuse(t, x, "%s() is not defined for TEXT; cast it to a number", x->name);
    else if (x->function->scalar && sdb__expr_calls(x, " min max "))
        sdb__type_refuse(t, x, "%s() takes one argument; use least() or greatest()", x->name);
}

static void require_integer(struct parse *p, struct expr **at)
{
    if (*at && certain_type(*at) == STRICT_TEXT) sdb__expr_coerce(p, at, strict_of(STRICT_INTEGER));
}

static void make_binary(struct expr *x, enum expr_op op, struct expr *left, struct expr *right)
{
    *x = (struct expr){.kind = EXPR_BINARY, .op = (uint8_t)op, .left = left, .right = right,
                       .is_standard = true, .at = x->at};
}

static sdb_status shift_left(const struct call *call, const struct value *const *args,
                             unsigned count, struct value *out)
{
    const int64_t x = sdb__value_integer(args[0]), by = sdb__value_integer(args[1]);

    (void)call;
    (void)count;
    if (args[0]->type == VALUE_NULL || args[1]->type == VALUE_NULL) return SDB_OK;
    if (x < 0 || by < 0) return FAIL(SDB_INVALID, "the operands of << must not be negative");
    if (x && (by >= 63 || x > INT64_MAX >> by)) return FAIL(SDB_LIMIT, "integer overflow");
    *out = value_int(x ? x << by : 0);
    return SDB_OK;
}

static void make_checked_shift(struct parse *p, struct expr *x)
{
    static const struct function f = {.name = "SHIFT_LEFT", 2, 2, PURE, shift_left};
    struct expr *call = sdb__expr_internal_call(p, &f, x->left, strict_of(STRICT_INTEGER));

    if (p->status != SDB_OK) return;
    call->list = sdb__parse_add(p, call->list, x->right, (struct token){0});
    *x = *call;
}

static bool compares_operands(const struct expr *x)
{
    return x->left && (x->list.first || x->select || (x->op >= OP_EQ && x->op <= OP_IS_NOT));
}

/* The rules of a type go by the value of a plain operand. Decimal arithmetic needs its scale. */
static bool goes_by_value(const struct expr *x, const struct expr *operand)
{
    return expr_is_typed(operand) &&
           !(expr_is_standard_arithmetic(x) && operand->strict.type == STRICT_DECIMAL);
}

static void type_param_operand(struct parse *p, struct expr *x, bool is_beside_typed)
{
    if (!is_beside_typed || sdb__param_has_type(p, x)) sdb__type_param_as_literal(p, x);
}

/* Those that are compared take their types from type_param.c, which keeps indexes usable. */
static void type_param_operands(struct parse *p, struct expr *x)
{
    const bool compares = compares_operands(x), has_results = sdb__expr_is_choice(x);
    bool has_typed = (!compares && goes_by_value(x, x->left)) || goes_by_value(x, x->right);
    unsigned position = 0;

    if (!p->param_types || x->kind == EXPR_ROW || (compares && !has_results)) return;
    for (const struct item *i = x->list.first; i; i = i->next)
        has_typed |= (!has_results || sdb__choice_returns(x, position++)) && expr_is_typed(i->expr);
    if (!compares && x->left) type_param_operand(p, x->left, has_typed);
    if (x->right) type_param_operand(p, x->right, has_typed);
    position = 0;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (!compares || sdb__choice_returns(x, position++))
            type_param_operand(p, i->expr, has_typed);
}

void sdb__standard_operands(const struct typing *t, struct expr *x)
{
    struct parse *p = t->p;
    const struct integer_range *range;
    struct strict to;

    type_param_operands(p, x);
    if (sdb__expr_calls(x, " mod "))
        make_binary(x, OP_REM, x->list.first->expr, x->list.last->expr);
    if (x->list.count == 1 && sdb__expr_calls(x, " date "))
        *x = (struct expr){.kind = EXPR_CAST, .op = OP_CAST, .name = "DATE", .is_standard = true,
                           .left = x->list.first->expr, .at = x->at};
    if (x->op >= OP_BIT_AND && x->op <= OP_BIT_NOT) {
        require_integer(p, &x->left);
        require_integer(p, &x->right);
    }
    if (x->op == OP_SHIFT_LEFT) make_checked_shift(p, x);
    if (x->op == OP_NEGATE && !sdb__expr_is_literal(x) && certain_type(x->left) == STRICT_INTEGER)
        make_binary(x, OP_SUB, sdb__expr_constant(p, value_int(0)), x->left); /* may overflow */
    if (p->status != SDB_OK) return;
    if (expr_is_standard_arithmetic(x)) {
        convert_arithmetic(p, x);
    } else if (x->kind == EXPR_CAST) {
        assert(x->left);
        if (x->name) x->name = sdb__standard_type_name(x->name, &range);
        if (!x->name || !sdb__strict_find_alias(x->name, &to)) return;
        sdb__type_vector_as_text(p, x);
        if (to.type == STRICT_TEXT) keep_digits_in_text(p, &x->left);
        if (to.type == STRICT_JSON) keep_digits_in_json(p, &x->left);
        convert_escapes(p, &x->left, to, x->op != OP_TRY_CAST);
    } else if (x->op == OP_CONCAT) {
        keep_digits_in_text(p, &x->left);
        keep_digits_in_text(p, &x->right);
    } else if (compares_operands(x)) {
        convert_compared(t, x);
    } else if (x->kind == EXPR_CALL && x->function && x->list.first) {
        if (sdb__function_is_nested(x->function)) sdb__standard_literals(p, &x->list);
        convert_arguments(t, x);
    }
    if (p->status == SDB_OK && sdb__expr_is_choice(x)) unify_branches(t, x);
}

/* ---- after them --------------------------------------------------------------------------- */

/* (value, minimum, maximum, type). Without the type, a value outside the range gives NULL. */
static sdb_status check_integer_range(const struct call *call, const struct value *const *args,
                                      unsigned count, struct value *out)
{
    (void)call;
    *out = *args[0];
    if (out->type != VALUE_INT || (out->i >= args[1]->i && out->i <= args[2]->i)) return SDB_OK;
    *out = value_null();
    if (count < 4) return SDB_OK;
    return FAIL(SDB_INVALID, "%lld is out of range for %.*s", (long long)args[0]->i,
                (int)args[3]->size, (const char *)args[3]->data);
}

static void limit_to_range(struct parse *p, struct expr *x, const struct integer_range *range,
                           bool may_fail)
{
    static const struct function f = {.name = "CHECK_RANGE", 3, 4, PURE, check_integer_range};
    const struct value bounds[] = {value_int(range->min), value_int(range->max),
                                   value_text(range->name, strlen(range->name))};
    struct expr *call = sdb__expr_internal_call(p, &f, sdb__expr_clone(p, x), x->strict);

    for (int i = 0; i < 2 + may_fail && p->status == SDB_OK; i++)
        call->list =
            sdb__parse_add(p, call->list, sdb__expr_constant(p, bounds[i]), (struct token){0});
    call = sdb__expr_plain_cast(p, call, AFFINITY_INTEGER);
    if (p->status == SDB_OK) *x = *call;
}

void sdb__standard_result(const struct typing *t, struct expr *x, const struct expr *written)
{
    const struct integer_range *range = NULL;

    if (t->p->status != SDB_OK) return;
    if (written->kind == EXPR_CAST && written->name)
        (void)sdb__standard_type_name(written->name, &range);
    if (range) limit_to_range(t->p, x, range, written->op != OP_TRY_CAST);
    if (x->strict.type) return;
    if (sdb__expr_is_predicate(x)) {
        x->strict = strict_of(STRICT_BOOLEAN);
    } else if (x->op == OP_CONCAT && certain_type(x->left) == STRICT_BLOB &&
               certain_type(x->right) == STRICT_BLOB) {
        *x = *sdb__expr_plain_cast(t->p, sdb__expr_clone(t->p, x), AFFINITY_BLOB);
        x->strict = strict_of(STRICT_BLOB);
    } else if (x->op == OP_DIV) {
        x->strict = strict_of(STRICT_REAL);
    } else if (sdb__expr_calls(x, " current_date current_time current_timestamp date ")) {
        sdb__type_promote(t, x, strict_of(STRICT_DATE));
    }
}

void sdb__standard_assignment(struct parse *p, struct expr **at, const struct column *column)
{
    const struct strict type = column->strict;

    if (type.type == STRICT_TEXT) sdb__type_param_as_text(p, *at);
    if (!column->is_spatial && !column_is_vector(column, &(struct embedding){0}))
        convert_escapes(p, at, type, true);
    if (strict_is_nested((*at)->strict) && type.type == STRICT_JSON) sdb__expr_coerce(p, at, type);
    if (type.type == STRICT_JSON) {
        sdb__type_param_as_text(p, *at);
        keep_digits_in_json(p, at);
    }
    if (!strict_is_integer(type) && type.type != STRICT_TEXT && type.type != STRICT_DECIMAL) return;
    if (strict_is_nested((*at)->strict)) sdb__expr_coerce(p, at, type);
    if (sdb__expr_is_decimal_literal(*at)) make_literal_exact(p, *at = sdb__expr_copy(p, *at));
    if (type.type == STRICT_TEXT) keep_digits_in_text(p, at);
    /* The column's affinity would make a real of a decimal, and a digit of a BOOLEAN. */
    if (strict_is_integer(type) ? (*at)->strict.type == STRICT_DECIMAL
                                : (*at)->strict.type == STRICT_BOOLEAN)
        sdb__expr_coerce(p, at, type);
}

struct expr *sdb__standard_cast_for(struct parse *p, struct expr *x, const struct column *column)
{
    const struct integer_range *range;
    struct strict type;

    if (column->policy != POLICY_ROUND || strict_is_dynamic(column->strict) ||
        !sdb__strict_find_alias(sdb__standard_type_name(column->type, &range), &type))
        return x;
    return sdb__expr_clone(p, &(struct expr){.kind = EXPR_CAST, .op = OP_CAST, .left = x,
                                             .name = column->type, .affinity = column->affinity,
                                             .is_standard = true, .at = x->at});
}
