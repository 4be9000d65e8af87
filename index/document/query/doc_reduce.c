/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_reduce.c: the steps of $reduce.
 *
 * Most bodies return $$value with a small change, so building each result would take quadratic
 * time. Once $$value is large, a step has two phases. The first evaluates the operands against the
 * old value and lists the changes. The second applies them to the view of $$value (doc_view.h).
 *
 *     {sum: {$add: ["$$value.sum", 1]}, all: {$concatArrays: ["$$value.all", [7]]}}
 *
 * becomes: clear the object; assign to sum and put it back; append [7] to all and put it back.
 */
#include <assert.h>

#include "index/document/query/doc_expr.h"
#include "index/document/query/doc_stage.h"
#include "index/document/value/doc_key.h"

enum total_action {
    TOTAL_ASSIGN, TOTAL_ASSIGN_SET, TOTAL_PREPEND, TOTAL_APPEND, TOTAL_UNITE, TOTAL_CLEAR,
    TOTAL_PUT, TOTAL_PUT_FIRST
};

struct total_change {
    enum total_action action;
    struct doc_view *view;
    doc_ref value;
    struct doc_field_view *field;
};

struct reducer {
    struct doc_env *env;
    struct doc_builder changes; /* struct total_change */
    uint64_t step;
    bool has_grown; /* so a large value may lie in a buffer that a later step overwrites */
};

static bool is_large_value(doc_ref v) { return v && doc_payload(v).size > UINT8_MAX; }

static bool calls(const struct doc_expr *x, const char *name)
{
    return x->form == FORM_CALL && strcmp(x->op->name, name) == 0;
}

static void add_change(struct reducer *r, struct total_change change)
{
    if (doc_is_container(change.value)) (void)sdb__doc_checked(change.value, r->env);
    if (r->has_grown && is_large_value(change.value))
        change.value = sdb__doc_keep(r->env, change.value);
    doc_append(&r->changes, &change, sizeof change);
    sdb__doc_fail(r->env, r->changes.status);
}

/* ---- listing the changes. A function returns false if its result is missing. --------------- */

static bool plan_total(struct reducer *r, const struct doc_expr *x, struct doc_view *view);

static bool plan_assignment(struct reducer *r, struct doc_view *view, doc_ref v)
{
    if (v) add_change(r, (struct total_change){TOTAL_ASSIGN, view, v, NULL});
    return v != NULL;
}

static bool is_path_with_default(const struct doc_expr *x)
{
    return (calls(x, "$ifNull") ? x->args[0] : x)->form == FORM_PATH;
}

/* The first argument that is a path to `view`, or x->count. */
static unsigned find_total(const struct reducer *r, const struct doc_expr *x,
                           const struct doc_view *view)
{
    for (unsigned i = 0; i < x->count; i++)
        if (is_path_with_default(x->args[i]) && sdb__doc_operand(x->args[i], r->env).view == view)
            return i;
    return x->count;
}

/* The field gets the result of `x`, or else `v`. Only its first change may build on the old one. */
static void plan_field(struct reducer *r, struct doc_view *view, sdb_slice name,
                       const struct doc_expr *x, doc_ref v)
{
    struct doc_field_view *field = sdb__doc_view_slot(view, name, r->env);

    if (!field || !doc_env_step(r->env)) return;
    if (x && field->changed_in != r->step
            ? plan_total(r, x, &field->view)
            : plan_assignment(r, &field->view, x ? sdb__doc_eval(x, r->env) : v))
        add_change(r, (struct total_change){TOTAL_PUT, view, NULL, field});
    field->changed_in = r->step;
}

static struct doc_iter fields_to_merge(const struct doc_expr *x, struct doc_env *env)
{
    const doc_ref object = sdb__doc_eval(x, env);

    if (!doc_is_object(object) && !doc_is_nullish(object))
        EVAL_FAIL(env, "$mergeObjects needs objects, got %s", sdb__doc_type_name(doc_type(object)));
    return doc_iterate(doc_is_object(object) ? object : NULL);
}

static void plan_fields(struct reducer *r, const struct doc_expr *x, struct doc_view *view)
{
    if (x->form == FORM_OBJECT) {
        for (unsigned i = 0; i < x->count; i++) plan_field(r, view, x->names[i], x->args[i], NULL);
        return;
    }
    for (struct doc_iter it = fields_to_merge(x, r->env); doc_next(&it);)
        plan_field(r, view, it.name, NULL, it.value);
}

static void reverse_changes(struct reducer *r, size_t first)
{
    struct total_change *changes = (void *)r->changes.data;

    for (size_t end = r->changes.size / sizeof *changes; first + 1 < end; first++) {
        const struct total_change last = changes[--end];

        changes[end] = changes[first];
        changes[first] = last;
    }
}

/* These three return false if `x` must be evaluated as a whole. */
static bool plan_object_merge(struct reducer *r, const struct doc_expr *x, struct doc_view *view)
{
    const unsigned self = find_total(r, x, view);
    size_t planned;

    if (self == x->count) return false;
    for (unsigned i = self + 1; i < x->count; i++) plan_fields(r, x->args[i], view);
    planned = r->changes.size / sizeof(struct total_change);
    for (unsigned i = 0; i < self; i++)
        for (struct doc_iter it = fields_to_merge(x->args[i], r->env);
             doc_next(&it) && doc_env_step(r->env);)
            add_change(r, (struct total_change){TOTAL_PUT_FIRST, view, it.value,
                                                sdb__doc_view_slot(view, it.name, r->env)});
    reverse_changes(r, planned); /* a field has its first position and its last value */
    return true;
}

static bool plan_object_edit(struct reducer *r, const struct doc_expr *x, struct doc_view *view)
{
    if (x->form == FORM_OBJECT) {
        add_change(r, (struct total_change){TOTAL_CLEAR, view, NULL, NULL});
        plan_fields(r, x, view);
    } else if (calls(x, "$mergeObjects")) {
        return plan_object_merge(r, x, view);
    } else if (calls(x, "$setField") && find_total(r, x, view) == 1) {
        const doc_ref name = sdb__doc_eval(x->args[0], r->env);
        const doc_ref v = sdb__doc_eval(x->args[2], r->env);

        if (!doc_is_string(name) || !v) return false;
        plan_field(r, view, doc_payload(name), NULL, v);
    } else {
        return false;
    }
    return true;
}

static bool plan_growth(struct reducer *r, const struct doc_expr *x, struct doc_view *view)
{
    const bool is_union = view->is_set && calls(x, "$setUnion");
    const size_t planned = r->changes.size;
    unsigned self;

    if (!is_union && !calls(x, doc_is_array(view->value) ? "$concatArrays" : "$concat"))
        return false;
    self = find_total(r, x, view);
    if (self == x->count) return false;
    for (unsigned i = 0; i < x->count; i++) {
        const enum total_action side = i < self ? TOTAL_PREPEND : TOTAL_APPEND;
        doc_ref v;

        if (i == self) continue;
        v = sdb__doc_eval(x->args[i < self ? self - 1 - i : i], r->env);
        if (doc_type(v) != doc_type(view->value)) { /* the operator gives null or an error */
            r->changes.size = planned;
            return false;
        }
        add_change(r, (struct total_change){is_union ? TOTAL_UNITE : side, view, v, NULL});
    }
    return r->has_grown = true;
}

static bool plan_branch_result(struct reducer *r, const struct doc_expr *x, struct doc_view *view)
{
    struct doc_operand result;

    if (doc_is_object(view->value) && (view->fields || is_large_value(view->value)) &&
        plan_object_edit(r, x, view))
        return true;
    if ((doc_is_array(view->value) || doc_is_string(view->value)) && is_large_value(view->value) &&
        plan_growth(r, x, view))
        return true;
    result = sdb__doc_operand(x, r->env);
    if (result.view == view) return result.value != NULL;
    result.value = doc_operand_value(result, r->env);
    if (!calls(x, "$setUnion") || !doc_is_array(result.value))
        return plan_assignment(r, view, result.value);
    add_change(r, (struct total_change){TOTAL_ASSIGN_SET, view, result.value, NULL});
    return true;
}

static bool plan_total(struct reducer *r, const struct doc_expr *x, struct doc_view *view)
{
    const struct doc_binding *outer = r->env->scope;
    const bool is_present = plan_branch_result(r, sdb__doc_enter_branch(x, r->env), view);

    r->env->scope = outer;
    return is_present;
}

/* ---- applying them ------------------------------------------------------------------------ */

static void apply_change(const struct total_change *change, struct doc_env *env)
{
    struct doc_view *view = change->view;

    assert(view->arena == env->arena);
    switch (change->action) {
    case TOTAL_ASSIGN: case TOTAL_ASSIGN_SET:
        *view = (struct doc_view){.arena = env->arena, .value = change->value,
                                  .is_set = change->action == TOTAL_ASSIGN_SET};
        break;
    case TOTAL_PREPEND: case TOTAL_APPEND:
        sdb__doc_view_extend(view, change->value, change->action == TOTAL_PREPEND, env);
        break;
    case TOTAL_UNITE: sdb__doc_view_unite(view, change->value, env); break;
    case TOTAL_CLEAR: sdb__doc_view_clear(view, env); break;
    case TOTAL_PUT: sdb__doc_view_put(view, change->field); break;
    case TOTAL_PUT_FIRST: sdb__doc_view_put_first(view, change->field, change->value); break;
    }
}

doc_ref sdb__doc_reduce(const struct doc_expr *body, doc_ref input, doc_ref initial,
                        struct doc_env *env)
{
    struct reducer r = {env, {.arena = env->arena, .max_size = DOC_KEY_BYTES_MAX}, 0, false};
    struct doc_view view = {.arena = env->arena, .value = initial};
    struct doc_binding element = {.outer = env->scope, .name = slice_of("this")};
    const struct doc_binding total = {&element, slice_of("value"), NULL, &view};

    env->scope = &total;
    for (struct doc_iter it = doc_iterate(input); doc_next(&it) && doc_env_step(env);) {
        element.value = it.value;
        r.step++;
        doc_builder_reset(&r.changes);
        if (!plan_total(&r, body, &view))
            add_change(&r, (struct total_change){TOTAL_ASSIGN, &view, NULL, NULL});
        for (size_t at = 0; at < r.changes.size && env->status == SDB_OK;
             at += sizeof(struct total_change))
            apply_change((const void *)(r.changes.data + at), env);
    }
    env->scope = element.outer;
    return sdb__doc_checked(sdb__doc_view_value(&view, env), env);
}
