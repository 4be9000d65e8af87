/* SPDX-License-Identifier: Apache-2.0 */
/* doc_expr.c: compiles and evaluates expressions. The operators are in doc_op_*.c. */
#include "index/document/query/doc_expr.h"

#include "engine/base/ascii.h"

/* ---- compiling ---------------------------------------------------------------------------- */

sdb_status sdb__doc_expr_reserve(struct doc_program *p, struct doc_expr *x, size_t count)
{
    x->count = (unsigned)count;
    x->args = (const struct doc_expr **)sdb__doc_alloc(p, (count + 1) * sizeof(struct doc_expr *));
    x->names = sdb__doc_alloc(p, (count + 1) * sizeof *x->names);
    return x->args && x->names ? SDB_OK : SDB_NOMEM;
}

sdb_status sdb__doc_declare(struct doc_program *p, sdb_slice name)
{
    struct doc_binding *binding = sdb__doc_alloc(p, sizeof *binding);
    const uint8_t *bytes = name.data;
    bool is_valid = name.size && (ascii_is_lower(*bytes) || *bytes >= 0x80);

    if (!binding) return SDB_NOMEM;
    for (size_t i = 0; i < name.size; i++)
        is_valid &= ascii_is_alnum(bytes[i]) || bytes[i] == '_' || bytes[i] >= 0x80;
    if (!is_valid)
        return FAIL(SDB_INVALID, "invalid variable name \"%.*s\"; it must be a lower-case letter "
                    "followed by letters, digits or underscores", SLICE_ARGS(name));
    *binding = (struct doc_binding){.outer = p->scope, .name = name};
    p->scope = binding;
    return SDB_OK;
}

/* Without a text, the path is the whole document. */
static sdb_status compile_field_path(struct doc_program *p, struct doc_expr *x, sdb_slice text)
{
    TRY(text.data ? sdb__doc_path(p, text, PATH_FIELD, &x->path) : sdb__doc_note_read(p, NULL));
    sdb__doc_allow_reference(p->reads);
    return SDB_OK;
}

/* `text` follows the first $. */
static sdb_status compile_path(struct doc_program *p, struct doc_expr *x, sdb_slice text)
{
    const char *at = text.data, *dot;
    const struct doc_binding *binding = p->scope;

    x->form = FORM_PATH;
    if (p->notes_reads) x->program = p;
    if (!slice_is_operator(text)) return compile_field_path(p, x, text);
    dot = memchr(at, '.', text.size);
    x->variable = (sdb_slice){at + 1, dot ? (size_t)(dot - at) - 1 : text.size - 1};
    if (dot) TRY(compile_field_path(p, x, (sdb_slice){dot + 1, text.size - x->variable.size - 2}));
    if (slice_is(x->variable, "ROOT") || slice_is(x->variable, "CURRENT")) {
        x->variable.size = 0;
        return dot ? SDB_OK : compile_field_path(p, x, (sdb_slice){NULL, 0});
    }
    if (slice_is(x->variable, "REMOVE")) x->form = FORM_LITERAL;
    while (binding && !slice_equals(binding->name, x->variable)) binding = binding->outer;
    if (binding) x->variables = UINT64_C(1) << sdb__doc_scope_depth(binding->outer);
    if (binding || x->form == FORM_LITERAL || slice_is(x->variable, "NOW")) return SDB_OK;
    return FAIL(SDB_INVALID, "undefined variable: $$%.*s", SLICE_ARGS(x->variable));
}

static sdb_status compile_elements(struct doc_program *p, struct doc_expr *x, doc_ref container)
{
    unsigned i = 0;

    TRY(sdb__doc_expr_reserve(p, x, sdb__doc_count(container)));
    for (struct doc_iter it = doc_iterate(container); doc_next(&it); i++) {
        if (it.has_names && (!it.name.size || slice_is_operator(it.name) ||
                             memchr(it.name.data, '.', it.name.size)))
            return FAIL(SDB_INVALID, "invalid field name \"%.*s\" in an expression: it is empty, "
                        "begins with $ or contains a dot", SLICE_ARGS(it.name));
        x->names[i] = it.name;
        TRY(sdb__doc_expr(p, it.value, &x->args[i]));
    }
    return SDB_OK;
}

static sdb_status compile_named(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    const char *names = x->op->names;

    TRY(sdb__doc_check_names(spec, x->op->name, names));
    TRY(sdb__doc_expr_reserve(p, x, x->op->max_args));
    for (unsigned i = 0; i < x->count; i++) {
        const sdb_slice name = {names, strcspn(names, " ")};
        const doc_ref v = sdb__doc_field(spec, name);

        if (v) TRY(sdb__doc_expr(p, v, &x->args[i]));
        else if (i < x->op->min_args)
            return FAIL(SDB_INVALID, "%s needs the argument %.*s", x->op->name, SLICE_ARGS(name));
        names += name.size + (names[name.size] == ' ');
    }
    return SDB_OK;
}

sdb_status sdb__doc_expr_args(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    const struct doc_operator *op = x->op;
    const size_t count = doc_is_array(spec) ? sdb__doc_count(spec) : 1;

    if (op->names) return compile_named(p, x, spec);
    if (count < op->min_args)
        return FAIL(SDB_INVALID, "%s needs %s%u arguments, got %zu", op->name,
                    op->min_args == op->max_args ? "" : "at least ", op->min_args, count);
    if (op->max_args != ANY_COUNT && count > op->max_args)
        return FAIL(SDB_INVALID, "%s takes at most %u arguments, got %zu", op->name, op->max_args,
                    count);
    if (doc_is_array(spec)) return compile_elements(p, x, spec);
    TRY(sdb__doc_expr_reserve(p, x, 1));
    return sdb__doc_expr(p, spec, &x->args[0]);
}

static const struct doc_operator *find_operator(sdb_slice name)
{
    static const struct doc_operator *const tables[] = {
        sdb__doc_ops_logic, sdb__doc_ops_math, sdb__doc_ops_string, sdb__doc_ops_array,
        sdb__doc_ops_convert, sdb__doc_ops_date, sdb__doc_ops_date_math, NULL};

    for (size_t i = 0; tables[i]; i++)
        for (const struct doc_operator *op = tables[i]; op->name; op++)
            if (slice_is(name, op->name)) return op;
    return NULL;
}

static sdb_status compile_call(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    const sdb_slice name = sdb__doc_first_name(spec);
    const doc_ref operand = sdb__doc_field(spec, name);

    if (sdb__doc_count(spec) != 1)
        return FAIL(SDB_INVALID, "%.*s must be the only field of its object", SLICE_ARGS(name));
    if (slice_is(name, "$literal") || slice_is(name, "$const")) {
        x->literal = operand;
        return SDB_OK;
    }
    x->form = FORM_CALL;
    x->op = find_operator(name);
    if (!x->op) return FAIL(SDB_INVALID, "unsupported expression operator: %.*s", SLICE_ARGS(name));
    return x->op->compile ? x->op->compile(p, x, operand) : sdb__doc_expr_args(p, x, operand);
}

static sdb_status compile_node(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    const sdb_slice text = doc_payload(spec);
    unsigned literals = 0;

    if (doc_is_string(spec) && slice_is_operator(text))
        return compile_path(p, x, (sdb_slice){(const char *)text.data + 1, text.size - 1});
    if (slice_is_operator(sdb__doc_first_name(spec))) return compile_call(p, x, spec);
    if (!doc_is_container(spec)) {
        x->literal = spec;
        return SDB_OK;
    }
    x->form = doc_is_array(spec) ? FORM_ARRAY : FORM_OBJECT;
    TRY(compile_elements(p, x, spec));
    if (x->form != FORM_ARRAY || !p->notes_reads || text.size <= UINT8_MAX) return SDB_OK;
    for (struct doc_iter it = doc_iterate(spec); doc_next(&it); literals++)
        if (x->args[literals]->form != FORM_LITERAL || x->args[literals]->literal != it.value)
            return SDB_OK;
    x->constant = sdb__doc_alloc(p, sizeof *x->constant);
    if (!x->constant) return SDB_NOMEM;
    *x->constant = (struct doc_view){.arena = &p->arena, .value = spec, .is_shared = true};
    return SDB_OK;
}

sdb_status sdb__doc_expr(struct doc_program *p, doc_ref spec, const struct doc_expr **out)
{
    const unsigned depth = sdb__doc_scope_depth(p->scope);
    struct doc_expr *x = sdb__doc_alloc(p, sizeof *x);

    if (!x) return SDB_NOMEM;
    *out = x;
    TRY(compile_node(p, x, spec));
    for (unsigned i = 0; i < x->count; i++)
        if (x->args[i]) x->variables |= x->args[i]->variables;
    if (depth < DOC_SCOPE_DEPTH_MAX) x->variables &= (UINT64_C(1) << depth) - 1;
    return p->notes_reads ? sdb__doc_add_memo(p, x) : SDB_OK;
}

/* ---- evaluating --------------------------------------------------------------------------- */

/* A path through an array gives the array of what it reaches in each object. */
static doc_ref follow(doc_ref v, const struct doc_path *path, unsigned from, struct doc_env *env)
{
    struct doc_builder b = doc_env_builder(env);

    for (; from < path->count && !doc_is_array(v); from++)
        v = sdb__doc_field(v, path->parts[from].name);
    if (from == path->count) return v;
    sdb__doc_open(&b, TAG_ARRAY);
    for (struct doc_iter it = doc_iterate(v); doc_next(&it);) {
        const doc_ref found = doc_is_object(it.value) ? follow(it.value, path, from, env) : NULL;

        if (found) sdb__doc_add(&b, found);
    }
    return doc_env_close(env, &b);
}

static struct doc_operand plain_operand(doc_ref v) { return (struct doc_operand){v, NULL}; }

/* Replaces a reference by its shared value. */
static struct doc_operand resolved_operand(const struct doc_expr *x, struct doc_operand operand)
{
    struct doc_view *shared = x->program ? sdb__doc_find_shared(x->program, operand.value) : NULL;

    return shared ? doc_operand_of(shared) : operand;
}

static struct doc_operand read_variable(const struct doc_expr *x, struct doc_env *env)
{
    const sdb_slice name = x->variable;
    struct doc_number now;

    if (!name.size) return plain_operand(env->root);
    for (const struct doc_binding *b = env->scope; b; b = b->outer)
        if (slice_equals(b->name, name))
            return b->view ? doc_operand_of(b->view) : plain_operand(b->value);
    if (!slice_is(name, "NOW"))
        return resolved_operand(x, plain_operand(sdb__doc_field(env->variables, name)));
    return plain_operand(sdb__doc_keep(env, number_of_int64(&now, TAG_DATE, env->host->now_ms)));
}

/* What a path gives for the first `count` elements of an array. */
struct doc_mapped {
    struct doc_mapped *next;
    const struct doc_expr *path;
    unsigned from;
    size_t count;
    struct doc_view view;
};

/* As follow(), but it visits only the elements that were appended since the last call. */
static struct doc_view *follow_in_view(struct doc_view *array, const struct doc_expr *x,
                                       unsigned from, struct doc_env *env)
{
    const size_t count = sdb__doc_view_count(array, env);
    struct doc_builder b = doc_env_builder(env);
    struct doc_mapped *m = array->mapped;
    sdb_slice known;
    doc_ref more;

    while (m && (m->path != x || m->from != from)) m = m->next;
    if (!m) {
        m = sdb__doc_view_alloc(env->arena, sizeof *m, env);
        if (!m) return NULL;
        *m = (struct doc_mapped){array->mapped, x, from, 0, {.value = sdb__doc_empty_array}};
        array->mapped = m;
    }
    if (m->count == count) return &m->view;
    known = doc_payload(m->view.value);
    sdb__doc_open(&b, TAG_ARRAY);
    if (known.size <= UINT8_MAX) doc_append(&b, known.data, known.size);
    for (; m->count < count; m->count++) {
        const doc_ref element = sdb__doc_view_element(array, m->count, env);
        const doc_ref found = doc_is_object(element) ? follow(element, &x->path, from, env) : NULL;

        if (found) sdb__doc_add(&b, found);
    }
    more = doc_env_close(env, &b);
    if (!more) return NULL;
    if (known.size <= UINT8_MAX) m->view = (struct doc_view){.arena = env->arena, .value = more};
    else sdb__doc_view_extend(&m->view, more, false, env);
    return &m->view;
}

static struct doc_operand read_path(const struct doc_expr *x, struct doc_env *env)
{
    struct doc_operand at = read_variable(x, env);
    struct doc_view *known;
    unsigned from = 0;

    if (x->program && !x->variable.size && !x->path.count)
        return plain_operand(sdb__doc_unshare(x->program, at.value, env));
    for (; from < x->path.count && !doc_is_array(at.value); from++) {
        const sdb_slice name = x->path.parts[from].name;

        if (at.view && doc_is_object(at.value) && sdb__doc_view_is_indexed(at.view))
            at = doc_operand_of(sdb__doc_view_field(at.view, name, env));
        else
            at = plain_operand(sdb__doc_field(at.value, name));
        at = resolved_operand(x, at);
    }
    if (from == x->path.count) return at;
    if (at.view && !at.view->is_shared && !at.view->is_set && sdb__doc_view_is_indexed(at.view))
        return doc_operand_of(follow_in_view(at.view, x, from, env));
    known = at.view ? sdb__doc_find_derived(at.view, &x->path.parts[from]) : NULL;
    if (known) return doc_operand_of(known);
    at.value = follow(doc_operand_value(at, env), &x->path, from, env);
    if (at.view) sdb__doc_keep_derived(at.view, &x->path.parts[from], at.value, env);
    return plain_operand(at.value);
}

static doc_ref build_container(const struct doc_expr *x, struct doc_env *env)
{
    struct doc_builder b = doc_env_builder(env);

    sdb__doc_open(&b, x->form == FORM_ARRAY ? TAG_ARRAY : TAG_OBJECT);
    for (unsigned i = 0; i < x->count && doc_env_step(env); i++) {
        const doc_ref v = sdb__doc_eval(x->args[i], env);

        if (x->form == FORM_ARRAY) sdb__doc_add(&b, v);
        else sdb__doc_add_field(&b, x->names[i], v);
    }
    return doc_env_close(env, &b);
}

static struct doc_operand run_operator(const struct doc_call *call)
{
    struct doc_view *source = call->count == 1 ? call->views[0] : NULL;
    struct doc_view *known = source ? sdb__doc_find_derived(source, call->expr) : NULL;
    doc_ref result;

    if (known) return doc_operand_of(known);
    result = call->expr->op->run(call);
    if (source) sdb__doc_keep_derived(source, call->expr, result, call->env);
    return plain_operand(result);
}

static struct doc_operand run_call(const struct doc_expr *x, struct doc_env *env)
{
    enum { FEW = 4 };
    const unsigned flags = x->op->flags;
    doc_ref few[FEW] = {NULL}, *args = few;
    struct doc_call call = {x, env, few, x->count, x->op->name, x->op->variant, {NULL, NULL}};
    bool has_null = false;

    if (x->count > FEW && !(flags & CALL_LAZY)) {
        call.args = args = (doc_ref *)sdb__doc_view_alloc(env->arena, x->count * sizeof *args, env);
        if (!args) return plain_operand(NULL);
    }
    for (unsigned i = 0; i < x->count && !(flags & CALL_LAZY); i++) {
        const struct doc_operand operand = sdb__doc_operand(x->args[i], env);

        if (i < 2) call.views[i] = operand.view;
        args[i] = flags & LAST_MAY_BE_STALE && i + 1 == x->count && operand.view
                      ? operand.view->value : doc_operand_value(operand, env);
        has_null |= x->args[i] && doc_is_nullish(args[i]);
    }
    if (!doc_env_step(env)) return plain_operand(NULL);
    if ((flags & NULL_IF_ANY && has_null) || (flags & NULL_IF_FIRST && doc_is_nullish(*args)))
        return plain_operand(sdb__doc_null);
    return run_operator(&call);
}

doc_ref sdb__doc_eval(const struct doc_expr *x, struct doc_env *env)
{
    return doc_operand_value(sdb__doc_operand(x, env), env);
}

struct doc_operand sdb__doc_operand(const struct doc_expr *x, struct doc_env *env)
{
    if (!x || env->status != SDB_OK) return plain_operand(NULL);
    if (x->invariant) return sdb__doc_eval_invariant(x, env);
    return x->memo ? sdb__doc_eval_memoized(x, env) : sdb__doc_compute(x, env);
}

struct doc_operand sdb__doc_compute(const struct doc_expr *x, struct doc_env *env)
{
    if (x->constant) return doc_operand_of(x->constant);
    switch (x->form) {
    case FORM_LITERAL: return plain_operand(x->literal);
    case FORM_PATH: return read_path(x, env);
    case FORM_CALL: return x->op->flags & CALL_SELECTS ? sdb__doc_select(x, env) : run_call(x, env);
    default: return plain_operand(build_container(x, env));
    }
}

/* ---- for operators ------------------------------------------------------------------------ */

doc_ref sdb__doc_wrong_type(const struct doc_call *call, const char *what, doc_ref v)
{
    return EVAL_FAIL(call->env, "%s needs %s, got %s", call->name, what,
                     sdb__doc_type_name(doc_type(v)));
}

bool sdb__doc_integer_arg(const struct doc_call *call, unsigned i, int64_t min, int64_t *out)
{
    char excerpt[DOC_EXCERPT_SIZE];

    if (i >= call->count || !call->expr->args[i]) return true;
    if (sdb__number_exact(call->args[i], out) && *out >= min && *out <= INT32_MAX) return true;
    EVAL_FAIL(call->env, "argument %u of %s must be an integer from %lld to %d, got %s", i + 1,
              call->name, (long long)min, INT32_MAX, sdb__doc_excerpt(call->args[i], excerpt));
    return false;
}

doc_ref sdb__doc_return_integer(const struct doc_call *call, int64_t value)
{
    struct doc_number n;

    return sdb__doc_keep(call->env, sdb__number_of_integer(&n, value));
}

doc_ref sdb__doc_return_double(const struct doc_call *call, double value)
{
    struct doc_number n;

    return sdb__doc_keep(call->env, number_of_double(&n, value));
}

doc_ref sdb__doc_return_string(const struct doc_call *call, sdb_slice text)
{
    struct doc_builder b = doc_env_builder(call->env);

    sdb__doc_add_string(&b, text);
    return doc_env_finish(call->env, &b);
}
