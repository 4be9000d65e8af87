/* SPDX-License-Identifier: Apache-2.0 */
/* type_shape.c: see type_shape.h. */
#include "sql-lite-frontend/types/type_shape.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/schema/member_merge.h"
#include "sql-lite-frontend/types/typed_value.h"

void sdb__shape_cast(struct parse *p, struct expr **at, bool is_try)
{
    if (!*at || !strict_has_shape((*at)->strict)) return;
    const struct strict shape = json_shape_of((*at)->strict);

    if (!is_try) sdb__nested_guard(p, at, shape);
    sdb__nested_coerce(p, at, shape, is_try);
}

/* The node may also be an operand of another, as in BETWEEN. */
static void retype_document(struct parse *p, struct expr **at, struct strict type)
{
    struct expr *copy = sdb__expr_clone(p, *at);

    if (p->status != SDB_OK) return;
    copy->strict = type;
    *at = copy;
}

/* ---- members ------------------------------------------------------------------------------ */

/* A field's name matches in any case, as in a cast. */
static sdb_status find_document_field(struct arena *arena, struct json_steps steps,
                                      const char *name, struct json *out)
{
    const size_t size = strlen(name);

    for (struct json_steps exact = steps; !out->from && sdb__json_next(&exact);)
        if (sdb__json_is_key(exact.key, name, size)) *out = exact.value;
    while (!out->from && sdb__json_next(&steps)) {
        char *key = sdb__arena_alloc(arena, member_size(steps.key));

        if (!key) return SDB_NOMEM;
        if (sdb__json_unescape(steps.key, (uint8_t *)key) != size) continue;
        key[size] = '\0';
        if (sdb__name_compare(key, name) == 0) *out = steps.value;
    }
    return SDB_OK;
}

static bool has_struct(struct strict type)
{
    while (type.type == STRICT_LIST) type = list_element_type(type);
    return type.type == STRICT_STRUCT;
}

/* (document, position from 1, shape). A member that has structs stays a document. */
static sdb_status read_document_member(const struct call *call, const struct value *const *args,
                                       unsigned count, struct value *out)
{
    const struct strict shape = strict_from_code(args[2]->i);
    const bool is_list = shape.type == STRICT_LIST;
    const int64_t position = sdb__value_integer(args[1]);
    const struct nested_field *field = &sdb__nested_type(shape)->fields[is_list ? 0 : position - 1];
    struct json member = {NULL, NULL};
    struct json_steps steps;
    sdb_status status;
    int64_t length;

    (void)count;
    *out = value_null();
    if (args[0]->type == VALUE_NULL || args[1]->type == VALUE_NULL) return SDB_OK;
    ASIDE(status = sdb__nested_open(args[0], &steps));
    if (status != SDB_OK || *steps.of.from != (is_list ? '[' : '{'))
        return sdb__fail_conversion(args[0], shape);
    if (is_list) TRY(sdb__nested_count(args[0], position, &length, &member));
    else TRY(find_document_field(call->arena, steps, field->name, &member));
    if (is_list && position < 0)
        TRY(sdb__nested_count(args[0], position + length + 1, &length, &member));
    if (!member.from || member_is_null(member)) return SDB_OK;
    if (!has_struct(field->type)) {
        TRY(sdb__nested_check_loss(call->arena, member, field->type));
        return sdb__json_member_cast(call->arena, member, field, out);
    }
    *out = member_text(member);
    out->subtype = SUBTYPE_JSON;
    return SDB_OK;
}

/* Reads one member, so that the others need not fit the shape. False: `x` is another call. */
static bool type_document_member(struct parse *p, struct expr *x)
{
    static const struct function f = {.name = "document_member", 3, 3, PURE, read_document_member};
    struct expr *document = x->list.first->expr, *key = x->list.last->expr, *call;
    const struct nested_type *type;
    struct strict shape, member;
    unsigned field = 0;

    if (!strict_has_shape(document->strict) ||
        !sdb__words_contain("struct_extract list_extract array_extract list_element",
                            x->function->name))
        return false;
    shape = json_shape_of(document->strict);
    type = sdb__nested_type(shape);
    if (shape.type == STRICT_STRUCT) {
        if (!expr_is_text_literal(key) || !key->value.size) return false;
        field = sdb__nested_field_find(type->fields, type->count, (const char *)key->value.data);
        if (field == type->count) return false;
        key = sdb__expr_constant(p, value_int(field + 1));
    } else if (sdb__expr_type(key).type != STRICT_INTEGER ||
               strcmp(x->function->name, "struct_extract") == 0) {
        return false;
    }
    member = type->fields[field].type;
    call = sdb__expr_internal_call(p, &f, document, strict_of(STRICT_TEXT));
    if (p->status == SDB_OK) call->list = sdb__parse_add(p, call->list, key, (struct token){0});
    sdb__call_append(p, call, value_int(strict_to_code(shape)));
    if (p->status != SDB_OK) return true;
    *x = *call;
    if (has_struct(member)) x->strict = json_with_shape(member);
    else sdb__expr_from_member(p, x, member);
    return true;
}

/* ---- operands ----------------------------------------------------------------------------- */

static bool is_list_or_its_document(const struct expr *x)
{
    return type_or_shape(x->strict).type == STRICT_LIST;
}

static sdb_status mark_as_document(const struct call *call, const struct value *const *args,
                                   unsigned count, struct value *out)
{
    (void)call;
    (void)count;
    *out = *args[0];
    if (out->type == VALUE_TEXT) out->subtype = SUBTYPE_JSON;
    return SDB_OK;
}

static bool type_shaped_call(struct parse *p, struct expr *x)
{
    static const struct function mark = {.name = "document", 1, 1, PURE, mark_as_document};
    struct expr **first = &x->list.first->expr;
    const char *name = x->function->name;
    const bool is_nested = sdb__function_is_nested(x->function);
    const bool reads_json = sdb__words_contain("json* -> ->> to_json", name);
    bool has_only_lists = true;

    if (is_nested && type_document_member(p, x)) return true;
    /* These need the type, but work on the text as it is. */
    if (strict_has_shape((*first)->strict) &&
        ((x->function->bind && strcmp(name, "typeof") == 0) ||
         (is_list_or_its_document(*first) &&
          (is_nested ? strcmp(name, "array_length") == 0 : sdb__expr_calls(x, " length ")))))
        retype_document(p, first, json_shape_of((*first)->strict));
    for (const struct item *i = x->list.first; i; i = i->next)
        has_only_lists &= is_list_or_its_document(i->expr);
    for (struct item *i = x->list.first; i; i = i->next) {
        if (!strict_has_shape(i->expr->strict)) continue;
        if (sdb__expr_builds_json(x)) /* it embeds the document, and does not quote it */
            i->expr = sdb__expr_internal_call(p, &mark, i->expr, strict_of(STRICT_JSON));
        else if (reads_json)
            retype_document(p, &i->expr, strict_of(STRICT_JSON));
        else if (is_nested || (has_only_lists && sdb__expr_calls(x, " concat ")) ||
                 (strict_is_nested(x->list.last->expr->strict) && sdb__expr_calls(x, " contains ")))
            sdb__shape_cast(p, &i->expr, false);
    }
    return false;
}

bool sdb__shape_operands(struct parse *p, struct expr *x)
{
    if (x->kind == EXPR_CAST && strict_has_shape(x->left->strict)) {
        if (x->name && sdb__type_name_is_nested(x->name, true))
            sdb__shape_cast(p, &x->left, x->op == OP_TRY_CAST);
        else
            retype_document(p, &x->left, strict_of(STRICT_JSON));
    } else if (x->op == OP_CONCAT && is_list_or_its_document(x->left) &&
               is_list_or_its_document(x->right)) {
        sdb__shape_cast(p, &x->left, false);
        sdb__shape_cast(p, &x->right, false);
    }
    if (x->kind != EXPR_CALL || !x->function) return false;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (strict_has_shape(i->expr->strict)) return type_shaped_call(p, x);
    return false;
}

/* ---- a common type ------------------------------------------------------------------------ */

static bool merge_shape_member(struct nested_field *member, struct strict other)
{
    if (strict_to_code(member->type) == strict_to_code(other)) return true;
    if (member->type.type == STRICT_ANY || other.type == STRICT_ANY) {
        if (strict_is_nested(other) || other.type == STRICT_ANY) member->type = other;
        return true;
    }
    return !strict_is_nested(member->type) && !strict_is_nested(other) &&
           sdb__type_common(member->type, other, &member->type);
}

/* As in coalesce(items, '[]'). */
static bool is_document_literal(const struct expr *x)
{
    struct json whole;

    return expr_is_text_literal(x) && sdb__json_whole(x->value.data, x->value.size, &whole) &&
           (*whole.from == '[' || *whole.from == '{');
}

bool sdb__shape_unify(struct parse *p, struct expr **const *slots, size_t count,
                      struct strict *out)
{
    bool has_nested = false;
    struct strict all = {0};
    sdb_status status = SDB_OK;

    for (size_t i = 0; i < count; i++) has_nested |= strict_is_nested((*slots[i])->strict);
    for (size_t i = 0; i < count && has_nested; i++) sdb__shape_cast(p, slots[i], false);
    for (size_t i = 0; i < count && status == SDB_OK; i++) {
        const struct strict type = (*slots[i])->strict, shape = type_or_shape(type);

        if (type.type != STRICT_JSON && !expr_is_null_literal(*slots[i]) &&
            !is_document_literal(*slots[i]))
            return false;
        if (!strict_has_shape(type)) continue;
        if (!all.type) all = shape;
        if (all.type != shape.type) return false;
        ASIDE(status = sdb__members_merge(p->arena, all, shape, merge_shape_member, &all));
    }
    if (status == SDB_NOMEM) p->status = status;
    if (status != SDB_OK || !all.type) return false;
    *out = json_with_shape(all);
    return true;
}
