/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_nested.c: operators, casts and general functions with a list or struct as an operand.
 *
 * Text functions, and operators whose other operand is text, read the value as its JSON text. That
 * is what programs get from a file or an import that was read without these types.
 */
#include "sql-lite-frontend/types/type_nested.h"

#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"
#include "sql-lite-frontend/types/type_shape.h"

#define TEXT_FUNCTIONS                                                                             \
    "like ilike glob regexp* instr strpos contains starts_with ends_with substr* left right "      \
    "replace translate lower upper trim ltrim rtrim lpad rpad split* str_split string_split "      \
    "string_to_array concat concat_ws length char_length character_length strlen octet_length "    \
    "hex encode md5 sha256"

static void read_as_json_text(struct parse *p, struct expr **at)
{
    if (strict_is_nested((*at)->strict)) sdb__nested_coerce(p, at, strict_of(STRICT_JSON), false);
    sdb__expr_coerce(p, at, strict_of(STRICT_TEXT));
}

/* Whether `x` is text that is not converted to a list or struct. */
static bool stays_text(const struct expr *x, bool is_compared)
{
    const unsigned type = sdb__expr_type(x).type;
    const struct value *v = &x->value;

    if (!expr_is_text_literal(x))
        return x->kind != EXPR_PARAM && (type == STRICT_TEXT || type == STRICT_JSON);
    /* Other words are refused in a comparison, since tags = 'red' is meant as a search. */
    if (is_compared)
        return !v->size || (v->size == strlen("null") && memcmp(v->data, "null", v->size) == 0);
    return !v->size || (!memchr(v->data, '[', v->size) && !memchr(v->data, '{', v->size));
}

static bool unify_with_nested(struct parse *p, struct expr **const *slots, size_t count,
                              bool is_compared, struct strict *out)
{
    size_t first = 0, text = 0;

    if (sdb__shape_unify(p, slots, count, out)) return true;
    while (first < count && !strict_is_nested((*slots[first])->strict)) first++;
    if (first == count) return false;
    while (text < count && !stays_text(*slots[text], is_compared)) text++;
    if (text < count) {
        *out = strict_of(STRICT_TEXT);
        for (size_t i = 0; i < count; i++) read_as_json_text(p, slots[i]);
        return true;
    }
    *out = sdb__member_type_common(p, (*slots[first])->strict, slots, count);
    for (size_t i = 0; i < count; i++) sdb__nested_coerce(p, slots[i], *out, false);
    return true;
}

bool sdb__nested_unify(struct parse *p, struct expr **const *slots, size_t count,
                       struct strict *out)
{
    return unify_with_nested(p, slots, count, false, out);
}

static const struct expr *nested_operand(const struct expr *x)
{
    if (x->left && strict_is_nested(x->left->strict)) return x->left;
    if (x->right && strict_is_nested(x->right->strict)) return x->right;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (strict_is_nested(i->expr->strict)) return i->expr;
    return NULL;
}

static bool type_nested_cast(struct parse *p, struct expr *x)
{
    const bool is_from_nested = strict_is_nested(x->left->strict);
    struct expr *made = x->left;
    struct strict to = {0};

    if (!x->name || (!x->op && !is_from_nested)) return false;
    if (!x->op && !x->is_standard && x->affinity <= AFFINITY_TEXT && !strchr(x->name, '['))
        return true; /* SQLite's CAST returns the stored text */
    if (sdb__type_name_is_nested(x->name, true))
        p->status = sdb__nested_type_parse(p->arena, x->name, &to);
    else if (!is_from_nested)
        return false;
    else if (!sdb__strict_find_alias(x->name, &to))
        sdb__parse_fail(p, SDB_INVALID, x->at, "no such type: %s", x->name);
    sdb__nested_coerce(p, &made, to, x->op == OP_TRY_CAST);
    if (p->status == SDB_OK) *x = *made;
    return true;
}

static void redirect_call(struct expr *x, const char *name)
{
    bool exists;

    x->function = sdb__function_find(NULL, name, x->list.count, &exists);
    assert(x->function);
}

static bool has_only_lists(const struct items *list)
{
    const struct item *i = list->first;

    while (i && sdb__expr_may_be_list(i->expr)) i = i->next;
    return !i;
}

static void type_call_of_nested(struct parse *p, struct expr *x)
{
    const char *name = x->function->name;
    const bool is_of_list = nested_operand(x)->strict.type == STRICT_LIST;
    unsigned count = expr_arg_count(x);
    bool exists;

    if (x->function != sdb__function_find(NULL, name, count, &exists) && !x->function->returns &&
        !x->function->bind && x->function != &sdb__function_exact_like)
        return; /* a user-defined function gets JSON */
    if (strcmp(name, "<->") == 0 && sdb__function_find(NULL, "l2_distance", count, &exists))
        redirect_call(x, name = x->name = "l2_distance");
    if (sdb__words_contain("length", name) && is_of_list) redirect_call(x, "array_length");
    if (sdb__words_contain("contains", name) && is_of_list) redirect_call(x, "list_contains");
    if (sdb__words_contain("concat", name) && is_of_list && has_only_lists(&x->list))
        redirect_call(x, "list_concat");
    if (sdb__function_is_nested(x->function) || sdb__expr_is_choice(x) ||
        sdb__semantics_is_vector_name(name) ||
        sdb__words_contain("count first last any_value arg_min arg_max min_by max_by mode "
                           "approx_count_distinct grouping quote typeof", name))
        return;
    /* Tools that are written for SQLite, such as .dump, apply these to every column. */
    if (!x->is_standard &&
        sdb__words_contain("instr replace substr hex like glob octet_length", name))
        return;
    for (struct item *i = x->list.first; count--; i = i->next) {
        if (!strict_is_nested(i->expr->strict)) continue;
        if (sdb__words_contain("json* -> ->> doc_* st_geomfromgeojson", name))
            sdb__nested_coerce(p, &i->expr, strict_of(STRICT_JSON), false);
        else if (sdb__words_contain("string_agg group_concat printf format", name) ||
                 (sdb__words_contain("concat", name) && !is_of_list))
            sdb__nested_coerce(p, &i->expr, strict_of(STRICT_TEXT), false);
        else if (sdb__words_contain(TEXT_FUNCTIONS, name))
            read_as_json_text(p, &i->expr);
        else
            sdb__parse_fail(p, SDB_INVALID, x->at, "%s() is not defined for %s", name,
                            sdb__nested_type(i->expr->strict)->name);
    }
}

/* A comparison, IN with a list, or the tests of a CASE with an operand. */
static void unify_compared(struct parse *p, struct expr *x)
{
    size_t count;
    struct expr ***slots = sdb__compared_slots(p, x, &count);
    struct strict type;

    if (!slots) return;
    (void)unify_with_nested(p, slots, count, true, &type);
}

static void unify_searched(struct parse *p, struct expr **left, struct select *select,
                           unsigned column)
{
    struct expr ***slots;
    struct strict type;
    size_t count;

    if (column >= select->column_count ||
        (!strict_is_nested((*left)->strict) && !strict_is_nested(select->columns[column].strict)))
        return;
    slots = sdb__column_slots(p, select, column, &count);
    sdb__shape_cast(p, left, false);
    for (size_t i = 0; i < count; i++) sdb__shape_cast(p, slots[i], false);
    type = sdb__member_type_common(p, sdb__member_type_of(*left), slots, count);
    sdb__nested_coerce(p, left, type, false);
    for (size_t i = 0; i < count; i++) sdb__nested_coerce(p, slots[i], type, false);
    if (p->status == SDB_OK) sdb__column_set_type(select, column, type);
}

/* Whether `||` has a list and then a value like its elements, which PostgreSQL would append. */
static bool appends_element(const struct expr *x)
{
    struct strict element, value;

    if (!x->is_standard || x->op != OP_CONCAT || x->left->strict.type != STRICT_LIST ||
        sdb__expr_may_be_list(x->right) || expr_is_text_literal(x->right))
        return false;
    element = sdb__nested_type(x->left->strict)->fields->type;
    value = sdb__member_type_of(x->right);
    return element.type == value.type || (strict_is_number(element) && strict_is_number(value));
}

static void type_nested_operator(const struct typing *t, struct expr *x, struct strict type)
{
    struct parse *p = t->p;

    if (x->kind == EXPR_IN || x->kind == EXPR_CASE || (x->op >= OP_EQ && x->op <= OP_IS_NOT)) {
        if (x->left) unify_compared(p, x);
    } else if (appends_element(x) && t->origin != TYPING_LENIENT) {
        sdb__type_refuse(t, x, "|| does not append to a list; use list_append(), or cast the list "
                         "to TEXT");
    } else if (x->op == OP_CONCAT && expr_is_text_literal(x->right) && !x->is_standard) {
        sdb__nested_coerce(p, &x->left, strict_of(STRICT_TEXT), false);
    } else if (x->op == OP_CONCAT && type.type == STRICT_STRUCT &&
               x->right->strict.type != STRICT_LIST) {
        if (strict_is_nested(x->left->strict))
            sdb__nested_coerce(p, &x->left, strict_of(STRICT_TEXT), false);
        if (strict_is_nested(x->right->strict))
            sdb__nested_coerce(p, &x->right, strict_of(STRICT_TEXT), false);
    } else if (x->op == OP_CONCAT &&
               (!sdb__expr_may_be_list(x->left) || !sdb__expr_may_be_list(x->right))) {
        read_as_json_text(p, &x->left);
        read_as_json_text(p, &x->right);
    } else if (x->op == OP_CONCAT) {
        *x = (struct expr){.kind = EXPR_CALL, .name = "||", .at = x->at,
                           .list = items_with(p, items_of_one(p, x->left), x->right)};
        if (p->status == SDB_OK) redirect_call(x, "||");
    } else if (x->op != OP_IS_NULL && x->op != OP_NOT_NULL && x->kind != EXPR_ROW &&
               (x->is_standard || x->kind != EXPR_COLLATE)) {
        sdb__parse_fail(p, SDB_INVALID, x->at, "this operator is not defined for %s",
                        sdb__nested_type(type)->name);
    }
}

bool sdb__type_nested(const struct typing *t, struct expr *x)
{
    const struct expr *operand;
    unsigned column = 0;

    if (sdb__shape_operands(t->p, x) || t->p->status != SDB_OK) return true;
    operand = nested_operand(x);
    if (operand && x->op == OP_PLUS && !x->is_standard) return true;
    if (x->kind == EXPR_CAST) return type_nested_cast(t->p, x);
    if (x->kind == EXPR_IN && x->select && x->left->kind == EXPR_ROW) {
        for (struct item *i = x->left->list.first; i; i = i->next)
            unify_searched(t->p, &i->expr, x->select, column++);
    } else if (x->kind == EXPR_IN && x->select) {
        unify_searched(t->p, &x->left, x->select, 0);
    } else if (operand && x->kind == EXPR_CALL) {
        if (x->function) type_call_of_nested(t->p, x);
    } else if (operand) {
        type_nested_operator(t, x, operand->strict);
    }
    return t->p->status != SDB_OK;
}
