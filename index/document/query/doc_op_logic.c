/* SPDX-License-Identifier: Apache-2.0 */
/* doc_op_logic.c: comparisons, conditions, variables, and the operators that bind variables. */
#include <math.h>

#include "index/document/query/doc_expr.h"

static doc_ref eval_arg(const struct doc_call *call, unsigned i)
{
    return sdb__doc_eval(call->expr->args[i], call->env);
}

/* ---- comparisons and conditions ----------------------------------------------------------- */

enum { LESS = 1, EQUAL = 2, GREATER = 4 };

static doc_ref run_compare(const struct doc_call *call)
{
    const int order = sdb__doc_compare(call->args[0], call->args[1]);

    if (!call->variant) return sdb__doc_return_integer(call, (order > 0) - (order < 0));
    return doc_of_bool(call->variant & (order < 0 ? LESS : order ? GREATER : EQUAL));
}

/* The variant is the truth value that decides. */
static doc_ref run_and_or(const struct doc_call *call)
{
    for (unsigned i = 0; i < call->count; i++)
        if (sdb__doc_is_true(eval_arg(call, i)) == call->variant) return doc_of_bool(call->variant);
    return doc_of_bool(!call->variant);
}

static doc_ref run_not(const struct doc_call *call)
{
    return doc_of_bool(!sdb__doc_is_true(call->args[0]));
}

static sdb_status compile_required(struct doc_program *p, struct doc_expr *x, doc_ref spec,
                                   const char *name, unsigned i)
{
    const doc_ref v = doc_get(spec, name);

    if (v) return sdb__doc_expr(p, v, &x->args[i]);
    return FAIL(SDB_INVALID, "%s needs the argument %s", x->op->name, name);
}

static sdb_status compile_cond(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    if (!doc_is_object(spec)) return sdb__doc_expr_args(p, x, spec);
    TRY(sdb__doc_check_names(spec, "$cond", "if then else"));
    TRY(sdb__doc_expr_reserve(p, x, 3));
    TRY(compile_required(p, x, spec, "if", 0));
    TRY(compile_required(p, x, spec, "then", 1));
    return compile_required(p, x, spec, "else", 2);
}

static sdb_status compile_switch(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    const doc_ref branches = doc_get(spec, "branches");
    unsigned i = 0;

    TRY(sdb__doc_check_names(spec, "$switch", "branches default"));
    if (!sdb__doc_element(branches, 0))
        return FAIL(SDB_INVALID, "$switch needs a non-empty array of branches");
    TRY(sdb__doc_expr_reserve(p, x, 2 * sdb__doc_count(branches) + 1));
    for (struct doc_iter it = doc_iterate(branches); doc_next(&it);) {
        TRY(sdb__doc_check_names(it.value, "a branch of $switch", "case then"));
        TRY(compile_required(p, x, it.value, "case", i++));
        TRY(compile_required(p, x, it.value, "then", i++));
    }
    return doc_get(spec, "default") ? compile_required(p, x, spec, "default", i) : SDB_OK;
}

/* ---- variables ---------------------------------------------------------------------------- */

static sdb_status compile_let(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    const struct doc_binding *outer = p->scope;
    const doc_ref variables = doc_get(spec, "vars");
    unsigned count = 0;

    TRY(sdb__doc_check_names(spec, "$let", "vars in"));
    if (!doc_is_object(variables)) return FAIL(SDB_INVALID, "$let needs an object of vars");
    TRY(sdb__doc_expr_reserve(p, x, sdb__doc_count(variables) + 1));
    for (struct doc_iter it = doc_iterate(variables); doc_next(&it); count++) {
        x->names[count] = it.name;
        TRY(sdb__doc_expr(p, it.value, &x->args[count]));
    }
    for (unsigned i = 0; i < count; i++) TRY(sdb__doc_declare(p, x->names[i]));
    TRY(compile_required(p, x, spec, "in", count));
    p->scope = outer;
    return SDB_OK;
}

/* Evaluates argument `i` with the variables from `innermost` outwards. */
static doc_ref eval_with(const struct doc_call *call, unsigned i,
                         const struct doc_binding *innermost)
{
    const struct doc_binding *outer = call->env->scope;
    doc_ref v;

    call->env->scope = innermost;
    v = eval_arg(call, i);
    call->env->scope = outer;
    return v;
}

/* The value for a variable. It may be wrapped again and again, so its depth must be checked. */
static struct doc_operand bound_operand(const struct doc_expr *x, struct doc_env *env)
{
    const struct doc_operand operand = sdb__doc_operand(x, env);

    if (doc_is_container(operand.value) && !operand.view && x->form != FORM_PATH &&
        env->status == SDB_OK)
        sdb__doc_fail(env, sdb__doc_validate(operand.value, doc_size(operand.value)));
    return operand;
}

static const struct doc_expr *enter_let(const struct doc_expr *x, struct doc_env *env)
{
    const unsigned count = x->count - 1;
    struct doc_binding *bindings = sdb__doc_view_alloc(env->arena, count * sizeof *bindings + 1,
                                                       env);
    const struct doc_binding *innermost = env->scope;

    for (unsigned i = 0; bindings && i < count; i++) {
        const struct doc_operand operand = bound_operand(x->args[i], env);

        bindings[i] = (struct doc_binding){innermost, x->names[i], operand.value, operand.view};
        innermost = &bindings[i];
    }
    env->scope = innermost;
    return x->args[count];
}

/* The arguments are pairs of a condition and a result, and then the default. */
static const struct doc_expr *enter_switch(const struct doc_expr *x, struct doc_env *env)
{
    for (unsigned i = 0; i + 1 < x->count; i += 2)
        if (sdb__doc_is_true(sdb__doc_eval(x->args[i], env))) return x->args[i + 1];
    if (x->args[x->count - 1]) return x->args[x->count - 1];
    EVAL_FAIL(env, "no branch of $switch matches, and it has no default");
    return x;
}

enum { SELECT_BRANCH, SELECT_LET, SELECT_NOT_NULL };

static const struct doc_expr *enter_selector(const struct doc_expr *x, struct doc_env *env)
{
    return x->op->variant == SELECT_LET ? enter_let(x, env) : enter_switch(x, env);
}

const struct doc_expr *sdb__doc_enter_branch(const struct doc_expr *x, struct doc_env *env)
{
    while (x->form == FORM_CALL && x->op->flags & CALL_SELECTS && !x->invariant &&
           x->op->variant != SELECT_NOT_NULL && doc_env_step(env))
        x = enter_selector(x, env);
    return x;
}

struct doc_operand sdb__doc_select(const struct doc_expr *x, struct doc_env *env)
{
    const struct doc_binding *outer = env->scope;
    struct doc_operand result = {NULL, NULL};

    if (!doc_env_step(env)) return result;
    if (x->op->variant != SELECT_NOT_NULL)
        result = sdb__doc_operand(enter_selector(x, env), env);
    else
        for (unsigned i = 0; i < x->count && doc_is_nullish(result.value); i++)
            result = sdb__doc_operand(x->args[i], env);
    env->scope = outer;
    return result;
}

enum { LOOP_MAP, LOOP_FILTER, LOOP_REDUCE };
enum { LOOP_INPUT, LOOP_BODY, LOOP_EXTRA /* the limit or the initial value */, LOOP_ARGS };

static sdb_status compile_loop(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    const struct doc_binding *outer = p->scope;
    const doc_ref as = doc_get(spec, "as");
    const int loop = x->op->variant;

    TRY(sdb__doc_check_names(spec, x->op->name, x->op->names));
    TRY(sdb__doc_expr_reserve(p, x, LOOP_ARGS));
    TRY(compile_required(p, x, spec, "input", LOOP_INPUT));
    if (loop == LOOP_REDUCE || doc_get(spec, "limit"))
        TRY(compile_required(p, x, spec, loop == LOOP_REDUCE ? "initialValue" : "limit",
                             LOOP_EXTRA));
    if (as && !doc_is_string(as))
        return FAIL(SDB_INVALID, "the argument as of %s must be a string", x->op->name);
    x->names[0] = as ? doc_payload(as) : slice_of("this");
    TRY(sdb__doc_declare(p, x->names[0]));
    if (loop == LOOP_REDUCE) TRY(sdb__doc_declare(p, slice_of("value")));
    TRY(compile_required(p, x, spec, loop == LOOP_FILTER ? "cond" : "in", LOOP_BODY));
    p->scope = outer;
    x->compiled = sdb__doc_alloc(p, sizeof(uint64_t)); /* counts its runs */
    if (!x->compiled) return SDB_NOMEM;
    return sdb__doc_mark_invariants(p, x->args[LOOP_BODY], x->compiled);
}

static doc_ref bound_arg(const struct doc_call *call, unsigned i)
{
    const struct doc_expr *x = call->expr->args[i];

    return x ? doc_operand_value(bound_operand(x, call->env), call->env) : NULL;
}

static doc_ref run_loop(const struct doc_call *call)
{
    const doc_ref input = bound_arg(call, LOOP_INPUT), extra = bound_arg(call, LOOP_EXTRA);
    struct doc_binding element = {.outer = call->env->scope, .name = call->expr->names[0]};
    struct doc_builder b = doc_env_builder(call->env);
    int64_t limit = INT64_MAX;

    if (doc_is_nullish(input)) return sdb__doc_null;
    if (!doc_is_array(input)) return sdb__doc_wrong_type(call, "an array as input", input);
    if (call->variant == LOOP_FILTER && !doc_is_nullish(extra) &&
        (!sdb__number_exact(extra, &limit) || limit < 1))
        return EVAL_FAIL(call->env, "the limit of $filter must be a positive integer");
    ++*(uint64_t *)call->expr->compiled;
    if (call->variant == LOOP_REDUCE)
        return sdb__doc_reduce(call->expr->args[LOOP_BODY], input, extra, call->env);
    sdb__doc_open(&b, TAG_ARRAY);
    for (struct doc_iter it = doc_iterate(input);
         limit && doc_next(&it) && doc_env_step(call->env);) {
        element.value = it.value;
        if (call->variant == LOOP_MAP) {
            sdb__doc_add(&b, eval_with(call, LOOP_BODY, &element));
        } else if (sdb__doc_is_true(eval_with(call, LOOP_BODY, &element))) {
            sdb__doc_add(&b, it.value);
            limit--;
        }
    }
    return doc_env_close(call->env, &b);
}

/* ---- metadata ----------------------------------------------------------------------------- */

static sdb_status compile_meta(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    static const char *const names[] = {"textScore", "geoNearDistance", "vectorSearchScore",
                                        "version", "created", "updated"};
    char excerpt[DOC_EXCERPT_SIZE];

    (void)p;
    x->literal = spec;
    for (size_t i = 0; doc_is_string(spec) && i < sizeof names / sizeof *names; i++)
        if (slice_is(doc_payload(spec), names[i])) return SDB_OK;
    return FAIL(SDB_INVALID, "unsupported $meta: %s (it takes textScore, geoNearDistance, "
                "vectorSearchScore, version, created and updated)",
                sdb__doc_excerpt(spec, excerpt));
}

static doc_ref run_meta(const struct doc_call *call)
{
    const struct doc_meta *meta = &call->env->meta;
    const sdb_slice name = doc_payload(call->expr->literal);
    struct doc_number date;

    if (!meta->version) return NULL;
    if (slice_is(name, "version")) return sdb__doc_return_integer(call, (int64_t)meta->version);
    if (slice_is(name, "textScore"))
        return meta->text_score > 0 ? sdb__doc_return_double(call, meta->text_score) : NULL;
    if (slice_is(name, "vectorSearchScore")) return sdb__doc_return_double(call, meta->text_score);
    if (slice_is(name, "geoNearDistance"))
        return signbit(meta->text_score) ? sdb__doc_return_double(call, -meta->text_score) : NULL;
    number_of_int64(&date, TAG_DATE, slice_is(name, "created") ? meta->created_ms
                                                               : meta->updated_ms);
    return sdb__doc_keep(call->env, date.bytes);
}

const struct doc_operator sdb__doc_ops_logic[] = {
    {"$eq", run_compare, 2, 2, .variant = EQUAL},
    {"$ne", run_compare, 2, 2, .variant = LESS | GREATER},
    {"$lt", run_compare, 2, 2, .variant = LESS},
    {"$lte", run_compare, 2, 2, .variant = LESS | EQUAL},
    {"$gt", run_compare, 2, 2, .variant = GREATER},
    {"$gte", run_compare, 2, 2, .variant = GREATER | EQUAL},
    {"$cmp", run_compare, 2, 2, .variant = 0},
    {"$and", run_and_or, 0, ANY_COUNT, CALL_LAZY, .variant = false},
    {"$or", run_and_or, 0, ANY_COUNT, CALL_LAZY, .variant = true},
    {"$not", run_not, 1, 1, .flags = 0},
    {"$ifNull", NULL, 2, ANY_COUNT, CALL_SELECTS, .variant = SELECT_NOT_NULL},
    {"$cond", NULL, 3, 3, CALL_SELECTS, SELECT_BRANCH, .compile = compile_cond},
    {"$switch", NULL, 0, 0, CALL_SELECTS, SELECT_BRANCH, .compile = compile_switch},
    {"$let", NULL, 0, 0, CALL_SELECTS, SELECT_LET, .compile = compile_let},
    {"$map", run_loop, 0, 0, CALL_LAZY, LOOP_MAP, "input as in", compile_loop},
    {"$filter", run_loop, 0, 0, CALL_LAZY, LOOP_FILTER, "input as cond limit", compile_loop},
    {"$reduce", run_loop, 0, 0, CALL_LAZY, LOOP_REDUCE, "input initialValue in", compile_loop},
    {"$meta", run_meta, .compile = compile_meta},
    {.name = NULL}};
