/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_code.c: binds expressions to columns, and wraps them as code nodes for SQL's operators. */
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/models/cypher/plan/cypher_plan.h"

struct cy_code {
    struct code code;
    struct cy_context *context;
    const struct cy_expr *expr;
    enum cy_code_kind kind;
    struct op *writer;
    struct cy_repeats repeats;
};

/* ---- binding ------------------------------------------------------------------------------ */

static void bind_variable(struct cy_planner *p, struct cy_expr *x, const struct scope *scope)
{
    const struct binding *column;

    x->values = x->variable->slot;
    if (x->values) return;
    column = sdb__scope_find(p->planner, scope, CY_SOURCE, x->variable->id);
    if (!column && p->c->parse->status == SDB_OK)
        sdb__cy_stop(p->c, x->at, CY_E_UNDEFINED, "variable `%.80s` is not available here",
                     x->name ? x->name : "");
    column = sdb__cy_need(p->c, (void *)column);
    x->values = column->values;
    x->mask = column->mask;
}

/* Builds a large list of literals once, and not for each row. */
static void fold_list(struct cy_planner *p, struct cy_expr *x)
{
    struct cy_eval e = {p->context, p->c->parse->arena, 0, x->at};
    struct value *items = sdb__cy_new(p->c, x->args.count, sizeof *items);

    for (unsigned i = 0; i < x->args.count; i++) {
        if (x->args.at[i]->kind != X_LITERAL) return;
        items[i] = x->args.at[i]->value;
    }
    p->c->parse->status = sdb__cy_pack(&e, CY_LIST, items, x->args.count, &x->value);
    (void)sdb__cy_need(p->c, x);
    x->kind = X_LITERAL;
    x->args.count = 0;
}

static struct cy_expr *bind_tree(struct cy_planner *p, const struct cy_expr *x,
                                 const struct scope *scope)
{
    const unsigned random_count = p->random_count;
    struct cy_expr *copy;

    p->random_count += x->is_random || (x->kind == X_CALL && strstr(x->function->name, "realtime"));
    copy = memcpy(sdb__cy_new(p->c, 1, sizeof *copy), x, sizeof *copy);
    if (x->kind == X_VARIABLE) {
        bind_variable(p, copy, scope);
    } else if (x->variable) {
        x->variable->slot = copy->values = sdb__cy_new(p->c, CY_LOOP_VALUES, sizeof *copy->values);
        if (x->accumulator) x->accumulator->slot = copy->values + 1;
    }
    if (x->kind == X_LIST && x->args.count >= CY_LARGE_COUNT) fold_list(p, copy);
    if (x->query) {
        copy->cells = sdb__cy_cells(p, scope);
        copy->plan = sdb__cy_plan_query(p, x->query, copy->cells,
                                        x->kind == X_EXISTS  ? "EXISTS"
                                        : x->kind == X_COUNT ? "COUNT" : "COLLECT",
                                        x->kind == X_EXISTS);
    }
    if (copy->args.count) {
        copy->args.at = sdb__cy_new(p->c, x->args.count, sizeof(void *));
        for (unsigned i = 0; i < x->args.count; i++)
            copy->args.at[i] = bind_tree(p, x->args.at[i], scope);
    }
    copy->is_random = p->random_count != random_count;
    if (x->kind == X_REDUCE) sdb__cy_split_accumulator(copy);
    return copy;
}

struct cy_expr *sdb__cy_bind(struct cy_planner *p, const struct cy_expr *x,
                             const struct scope *scope)
{
    struct cy_expr *copy = x ? bind_tree(p, x, scope) : NULL;

    if (copy) sdb__cy_add_memos(p->c, copy, false);
    return copy;
}

struct cy_expr *sdb__cy_bind_variable(struct cy_planner *p, struct cy_variable *variable,
                                      const struct scope *scope, uint32_t at)
{
    struct cy_expr *x = sdb__cy_reference(p->c, variable, at);

    bind_variable(p, x, scope);
    return x;
}

/* ---- running ------------------------------------------------------------------------------ */

static sdb_status to_key(struct cy_eval *e, enum cy_code_kind kind, struct value *v)
{
    struct buffer *key = &e->context->scratch;

    TRY(kind == CY_CODE_KEY ? sdb__cy_group_key(e->context, v) : sdb__cy_sort_key(e, v));
    TRY(run_judge_size(e->context->run, key->size));
    *v = value_blob(key->data, key->size);
    return SDB_OK;
}

/* `spare` keeps the Cypher type, plus 1, for sdb_cypher_column_type. */
sdb_status sdb__cy_to_result(struct cy_eval *e, enum cy_code_kind kind, struct value *v)
{
    const struct value given = *v;
    const sdb_status status = cy_is(v, T_TEMPORAL) ? sdb__cy_to_string(e, &given, v) : SDB_OK;
    const enum cy_type type = cy_type_of(v);
    const bool is_nan = type == CY_FLOAT && v->r != v->r;

    TRY(status);
    if (kind == CY_CODE_JSON && (type == CY_BOOL || is_nan)) {
        *v = is_nan ? value_null() : value_int(v->i);
    } else if (kind == CY_CODE_LITERAL || v->subtype || is_nan) {
        const struct value whole = *v;

        TRY(sdb__cy_format(e, &whole, kind == CY_CODE_JSON, v));
        if (kind == CY_CODE_JSON) v->subtype = SUBTYPE_JSON;
    }
    v->spare = (uint16_t)(type + 1);
    return SDB_OK;
}

/* Temporary values go to a scratch arena. Only the result of each row stays with the batch. */
static sdb_status compute(struct cy_code *c, struct cy_eval *e, struct cy_eval *batch,
                          struct value *out)
{
    TRY(cy_eval(e, c->expr, out));
    e->at = c->expr->at;
    if (c->kind == CY_CODE_SHARE) return sdb__cy_share(c->context, &c->repeats, out);
    if (c->kind == CY_CODE_UNSHARE || (c->kind == CY_CODE_VALUE && cy_stamp(out))) {
        if (c->kind == CY_CODE_VALUE) {
            TRY(sdb__cy_share(c->context, &c->repeats, out));
            TRY(sdb__cy_keep(batch, out));
        }
        *out = sdb__cy_unshare(c->context, *out);
        return SDB_OK;
    }
    if (c->kind == CY_CODE_KEY || c->kind == CY_CODE_ORDER)
        TRY(to_key(e, c->kind, out));
    else if (c->kind != CY_CODE_VALUE)
        TRY(sdb__cy_to_result(e, c->kind, out));
    return value_is_bytes(out) ? sdb__cy_keep(batch, out) : SDB_OK;
}

static sdb_status run_code(struct code *code, struct eval *eval, const uint16_t *rows,
                           unsigned count)
{
    struct cy_code *c = (struct cy_code *)code;
    struct arena scratch = {.allocator = eval->run->allocator};
    struct cy_eval e = {c->context, &scratch, 0, 0}, batch = {c->context, &eval->texts, 0, 0};
    sdb_status status = SDB_OK;

    for (unsigned i = 0; i < count && status == SDB_OK; i++) {
        sdb__arena_reset(&scratch);
        e.row = rows[i];
        status = compute(c, &e, &batch, &code->out[e.row]);
    }
    if (scratch.head) sdb__arena_done(&scratch);
    return status;
}

static sdb_status run_filter(struct code *code, struct eval *eval, uint16_t *rows, unsigned *count)
{
    const struct cy_code *c = (const struct cy_code *)code;
    struct cy_eval e = {c->context, &eval->texts, 0, 0};
    unsigned passed = 0;
    int truth;

    for (unsigned i = 0; i < *count; i++) {
        sdb__arena_reset(e.arena);
        e.row = rows[i];
        TRY(sdb__cy_test(&e, c->expr, &truth));
        if (truth == 1) rows[passed++] = rows[i];
    }
    *count = passed;
    return SDB_OK;
}

static sdb_status run_count(struct code *code, struct eval *eval, const uint16_t *rows,
                            unsigned count)
{
    const struct cy_code *c = (const struct cy_code *)code;
    struct cy_eval e = {c->context, &eval->texts, 0, 0};

    (void)rows;
    (void)count;
    sdb__arena_reset(e.arena);
    TRY(cy_eval(&e, c->expr, code->out));
    e.at = c->expr->at;
    if (!cy_is(code->out, T_INT))
        return CY_FAIL(&e, CY_E_STATIC_TYPE, "SKIP and LIMIT must be integers, not %s",
                       sdb__cy_type_name(code->out));
    if (code->out->i < 0) return CY_FAIL(&e, CY_E_NEGATIVE, "SKIP and LIMIT must not be negative");
    return c->writer && !code->out->i ? op_open(c->writer) : SDB_OK;
}

/* ---- construction ------------------------------------------------------------------------- */

/* Is the value already what a code of this kind would make of it? */
static bool needs_no_conversion(unsigned types, enum cy_code_kind kind)
{
    if (kind == CY_CODE_KEY || kind == CY_CODE_ORDER)
        return types == T_INT || types == T_STRING || types == T_BOOL || types == T_NODE;
    if (kind == CY_CODE_SHARE || kind == CY_CODE_UNSHARE) return !(types & T_CONTAINER);
    return kind == CY_CODE_VALUE ||
           (kind != CY_CODE_LITERAL && !(types & ~(unsigned)(T_INT | T_STRING)));
}

struct code *sdb__cy_code(struct cy_planner *p, const struct cy_expr *x, const struct scope *scope,
                          enum cy_code_kind kind)
{
    struct cy_code *c = sdb__cy_new(p->c, 1, sizeof *c);
    struct cy_expr *bound = bind_tree(p, x, scope);

    sdb__cy_add_memos(p->c, bound, true);
    c->context = p->context;
    c->expr = bound;
    c->kind = needs_no_conversion(x->types, kind) ? CY_CODE_VALUE : kind;
    c->code.filter = run_filter;
    if (c->kind == CY_CODE_VALUE && x->kind <= X_VARIABLE) {
        c->code.out = x->kind == X_LITERAL     ? &bound->value
                      : x->kind == X_PARAMETER ? &p->context->run->params[x->value.i]
                                               : bound->values;
        c->code.mask = bound->mask;
    } else {
        c->code.run = run_code;
        c->code.out = sdb__cy_need(p->c, sdb__arena_alloc(p->c->parse->arena,
                                                          ROWS * sizeof(struct value)));
        c->code.mask = UINT32_MAX;
    }
    return &c->code;
}

struct code *sdb__cy_count_code(struct cy_planner *p, const struct cy_expr *x, struct op *writer)
{
    const struct scope nothing = {0};
    struct cy_code *c;

    if (!x) return NULL;
    c = sdb__cy_new(p->c, 1, sizeof *c);
    *c = (struct cy_code){{.run = run_count, .out = sdb__cy_new(p->c, 1, sizeof(struct value))},
                          p->context, sdb__cy_bind(p, x, &nothing), CY_CODE_VALUE, writer, {0, 0}};
    return &c->code;
}
