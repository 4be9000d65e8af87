/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_eval.c: evaluates an expression tree for one row.
 *
 * A loop over a list evaluates its body in a scratch arena that is reset for each item, so its
 * memory does not grow with the number of items. A subquery runs its own operators, after its cells
 * have taken the current row's values.
 */
#include "sql-lite-frontend/models/cypher/eval/cypher_temporal.h"

sdb_status sdb__cy_require(const struct cy_eval *e, const struct value *v, unsigned types,
                           const char *what)
{
    char wanted[CY_TYPES_TEXT_MAX];

    if (cy_is(v, types) || cy_is_null(v)) return SDB_OK;
    return CY_FAIL(e, CY_E_TYPE, "%s must be %s, not %s", what, sdb__cy_types_name(types, wanted),
                   sdb__cy_type_name(v));
}

static sdb_status eval_typed(struct cy_eval *e, const struct cy_expr *x, unsigned types,
                             const char *what, struct value *out)
{
    TRY(cy_eval(e, x, out));
    e->at = x->at;
    return cy_is(out, types) ? SDB_OK : sdb__cy_require(e, out, types, what);
}

sdb_status sdb__cy_test(struct cy_eval *e, const struct cy_expr *x, int *out_truth)
{
    struct value v;

    TRY(eval_typed(e, x, T_BOOL, "a condition", &v));
    *out_truth = cy_is_null(&v) ? CY_UNKNOWN : (int)v.i;
    return SDB_OK;
}

/* ---- logic and comparison ----------------------------------------------------------------- */

static sdb_status eval_logic(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    const int decisive = x->kind == X_OR;
    int result = x->kind == X_AND || x->kind == X_NOT, truth;

    for (unsigned i = 0; i < x->args.count; i++) {
        TRY(sdb__cy_test(e, x->args.at[i], &truth));
        if (truth == CY_UNKNOWN) {
            result = CY_UNKNOWN;
        } else if (x->kind >= X_XOR) {
            if (result != CY_UNKNOWN) result ^= truth;
        } else if (truth == decisive) {
            result = decisive;
            break;
        }
    }
    *out = cy_truth(result);
    return SDB_OK;
}

static int compare(const struct value *a, enum cy_comparison op, const struct value *b)
{
    enum cy_relation relation;

    if (op <= CY_NE) {
        const int equal = sdb__cy_equal(a, b);

        return equal == CY_UNKNOWN ? CY_UNKNOWN : equal == (op == CY_EQ);
    }
    relation = sdb__cy_compare(a, b);
    if (relation == CY_INCOMPARABLE) return CY_UNKNOWN;
    if (relation == CY_SAME) return op == CY_LE || op == CY_GE;
    return relation == (op <= CY_LE ? CY_LESS : CY_GREATER);
}

static sdb_status eval_comparison(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    struct value left, right;
    int result = 1;

    TRY(cy_eval(e, x->args.at[0], &left));
    for (unsigned i = 1; i < x->args.count && result; i++, left = right) {
        int truth;

        TRY(cy_eval(e, x->args.at[i], &right));
        truth = compare(&left, x->ops[i - 1], &right);
        if (truth != 1) result = truth;
    }
    *out = cy_truth(result);
    return SDB_OK;
}

sdb_status sdb__cy_choose(struct cy_eval *e, const struct cy_expr *x, const struct cy_expr **out)
{
    struct value operand, candidate;
    unsigned i = x->flag;
    int truth;

    if (x->flag) TRY(cy_eval(e, x->args.at[0], &operand));
    for (; i + 1 < x->args.count; i += 2) {
        if (x->flag) {
            TRY(cy_eval(e, x->args.at[i], &candidate));
            truth = sdb__cy_equal(&operand, &candidate);
        } else {
            TRY(sdb__cy_test(e, x->args.at[i], &truth));
        }
        if (truth == 1) break;
    }
    *out = x->args.at[i + 1 < x->args.count ? i + 1 : i];
    return SDB_OK;
}

static sdb_status eval_case(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    TRY(sdb__cy_choose(e, x, &x));
    return cy_eval(e, x, out);
}

static sdb_status eval_labels(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    struct value v;
    bool has = !x->flag;

    TRY(eval_typed(e, x->args.at[0], T_ENTITY, "the operand of a label test", &v));
    for (unsigned i = 0; !cy_is_null(&v) && i < x->names.count && has != x->flag; i++) {
        const uint32_t label = cy_find_name(e->context, x->names.at[i]);
        sdb_status status = SDB_OK;

        has = cy_type_of(&v) == CY_EDGE && cy_edge_of(&v).type == label;
        if (cy_type_of(&v) == CY_NODE && label)
            status = sdb__graph_has_label(e->context->graph, cy_id_of(&v), label, &has);
        if (status < SDB_OK) return status;
        has = has && status == SDB_OK; /* a deleted node has no labels */
    }
    *out = cy_is_null(&v) ? v : cy_bool(has);
    return SDB_OK;
}

/* ---- constructors ------------------------------------------------------------------------- */

static sdb_status eval_list(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    struct value *items;

    TRY(sdb__cy_alloc(e, x->args.count, sizeof *items, &items));
    for (unsigned i = 0; i < x->args.count; i++) TRY(cy_eval(e, x->args.at[i], &items[i]));
    e->at = x->at;
    return sdb__cy_pack(e, CY_LIST, items, x->args.count, out);
}

static sdb_status eval_map(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    const unsigned first = x->kind == X_PROJECTION;
    struct cy_array entries = {0};
    struct value v, all;

    if (first) {
        TRY(eval_typed(e, x->args.at[0], T_KEYED, "a value with properties", out));
        if (cy_is_null(out)) return SDB_OK;
        if (x->flag) TRY(sdb__cy_properties(e, out, &all));
        if (x->flag) TRY(sdb__cy_array_add_range(e, &entries, &all, 0, cy_count(&all)));
    }
    for (unsigned i = 0; i < x->names.count; i++) {
        TRY(sdb__cy_array_add(e, &entries, value_text(x->names.at[i]->text, x->names.at[i]->size)));
        TRY(cy_eval(e, x->args.at[first + i], &v));
        TRY(sdb__cy_array_add(e, &entries, v));
    }
    e->at = x->at;
    return sdb__cy_pack(e, CY_MAP, entries.items, entries.count, out);
}

static sdb_status extend_path(struct cy_eval *e, struct cy_array *path, struct value v)
{
    const struct graph_edge edge = cy_edge_of(&v);
    const uint64_t end = graph_other_end(&edge, cy_id_of(&path->items[path->count - 1]));

    TRY(sdb__cy_array_add(e, path, v));
    return sdb__cy_array_add(e, path, cy_node(end));
}

/* The operators that bound the pattern have checked the types. */
static sdb_status eval_path(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    struct cy_array path = {0};
    struct value v;

    TRY(eval_typed(e, x->args.at[0], T_NODE, "the start of a path", &v));
    TRY(sdb__cy_array_add(e, &path, v));
    for (unsigned i = 1; i < x->args.count; i++) {
        TRY(cy_eval(e, x->args.at[i], &v));
        if (cy_type_of(&v) == CY_EDGE) TRY(extend_path(e, &path, v));
        for (size_t j = 0; cy_type_of(&v) == CY_LIST && j < cy_count(&v); j++)
            TRY(extend_path(e, &path, cy_item(&v, j)));
    }
    return sdb__cy_pack(e, CY_PATH, path.items, path.count, out);
}

/* ---- loops -------------------------------------------------------------------------------- */

/* Each of these gets `inner`, whose arena it may reset, and returns its result in that of `e`. */

static sdb_status comprehend(struct cy_eval *e, struct cy_eval *inner, const struct cy_expr *x,
                             const struct value *list, struct value *out)
{
    struct cy_array result = {0};
    struct value v;
    int truth;

    for (size_t i = 0; i < cy_count(list); i++) {
        TRY(cy_tick(e->context));
        sdb__arena_reset(inner->arena);
        x->values[0] = cy_item(list, i);
        TRY(sdb__cy_test(inner, x->args.at[1], &truth));
        if (truth != 1) continue;
        TRY(cy_eval(inner, x->args.at[2], &v));
        if (x->args.at[2]->kind != X_VARIABLE) TRY(sdb__cy_keep(e, &v));
        TRY(sdb__cy_array_add(e, &result, v));
    }
    return sdb__cy_pack(e, CY_LIST, result.items, result.count, out);
}

/* Answers any(y IN list WHERE y = v) as v IN list. SDB_END: the caller must scan the list. */
static sdb_status search_equal(struct cy_eval *inner, const struct cy_expr *x,
                               const struct value *list, int *out_truth)
{
    const struct cy_expr *test = x->args.at[1];
    struct value v;

    if (test->kind != X_COMPARE || test->args.count != 2 || *test->ops != CY_EQ || test->is_random)
        return SDB_END;
    for (unsigned i = 0; i < 2; i++) {
        const struct cy_expr *item = test->args.at[i], *other = test->args.at[1 - i];

        if (item->kind != X_VARIABLE || item->variable != x->variable ||
            sdb__cy_uses(other, x->variable))
            continue;
        TRY(cy_eval(inner, other, &v));
        return sdb__cy_search_cached(inner->context, &v, list, out_truth);
    }
    return SDB_END;
}

static sdb_status quantify(struct cy_eval *inner, const struct cy_expr *x, const struct value *list,
                           struct value *out)
{
    const size_t decisive = x->kind == X_SINGLE ? 2 : 1; /* so many hits settle the result */
    size_t hits = 0;
    bool has_unknown = false;
    int truth;

    if ((x->kind == X_ANY || x->kind == X_NONE) && cy_count(list) >= CY_LARGE_COUNT) {
        const sdb_status status = search_equal(inner, x, list, &truth);

        if (status == SDB_OK)
            *out = truth == CY_UNKNOWN ? value_null() : cy_bool(truth == (x->kind == X_ANY));
        if (status != SDB_END) return status;
    }
    for (size_t i = 0; i < cy_count(list) && hits < decisive; i++) {
        TRY(cy_tick(inner->context));
        sdb__arena_reset(inner->arena);
        x->values[0] = cy_item(list, i);
        TRY(sdb__cy_test(inner, x->args.at[1], &truth));
        has_unknown |= truth == CY_UNKNOWN;
        hits += truth == (x->kind != X_ALL);
    }
    if (has_unknown && hits < decisive)
        *out = value_null();
    else
        *out = cy_bool(hits == (x->kind == X_ANY || x->kind == X_SINGLE));
    return SDB_OK;
}

static sdb_status eval_loop(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    struct arena scratch = {.allocator = e->context->run->allocator};
    struct cy_eval inner = {e->context, &scratch, e->row, x->at};
    struct value list;
    sdb_status status;

    TRY(eval_typed(e, x->args.at[0], T_LIST, "the operand after IN", &list));
    *out = value_null();
    if (cy_is_null(&list)) return SDB_OK;
    status = x->kind == X_REDUCE          ? sdb__cy_reduce(e, &inner, x, &list, out)
             : x->kind == X_COMPREHENSION ? comprehend(e, &inner, x, &list, out)
                                          : quantify(&inner, x, &list, out);
    sdb__arena_done(&scratch);
    return status;
}

static sdb_status eval_subquery(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    const bool drains = x->kind != X_EXISTS;
    struct op *plan = x->plan;
    struct cy_array items = {0};
    int64_t count = 0;
    sdb_status status;

    cells_set(x->cells, e->row);
    TRY(op_open(plan));
    while ((status = op_read(plan, drains ? ROWS : 1, drains)) == SDB_OK && drains) {
        count += plan->count;
        for (unsigned row = 0; x->kind == X_COLLECT && row < plan->count; row++) {
            struct value v = plan->bindings[0].values[row & plan->bindings[0].mask];

            TRY(sdb__cy_keep(e, &v));
            TRY(sdb__cy_array_add(e, &items, v));
        }
    }
    if (status < SDB_OK) return status;
    if (x->kind == X_COLLECT) return sdb__cy_pack(e, CY_LIST, items.items, items.count, out);
    *out = drains ? value_int(count) : cy_bool(status == SDB_OK);
    return SDB_OK;
}

/* ---- calls and operators ------------------------------------------------------------------ */

__attribute__((noinline)) static sdb_status reject_argument(const struct cy_eval *e,
                                                            const struct cy_call *call, unsigned i)
{
    char wanted[CY_TYPES_TEXT_MAX];

    return CY_FAIL(e, CY_E_VALUE, "argument %u of %s() must be %s, not %s", i + 1,
                   call->function->name, sdb__cy_types_name(call->function->arg_types[i], wanted),
                   sdb__cy_type_name(&call->args[i]));
}

/* IN, a subscript, size(), head() and last() read a slice without copying it. */
static sdb_status eval_slice(struct cy_eval *e, const struct cy_expr *x, struct cy_slice *out)
{
    struct value args[CY_ARGS_MAX] = {0};

    for (unsigned i = 0; i < x->args.count; i++) TRY(cy_eval(e, x->args.at[i], &args[i]));
    e->at = x->at;
    return sdb__cy_slice(e, args, out);
}

static bool is_call_on_slice(const struct cy_expr *x)
{
    const char *name = x->function->name;

    return x->args.count == 1 && x->args.at[0]->kind == X_SLICE &&
           (strcmp(name, "size") == 0 || strcmp(name, "head") == 0 || strcmp(name, "last") == 0);
}

/* For such a call, and for X_INDEX. */
static sdb_status read_from_slice(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    struct value index = value_int(x->kind == X_CALL ? x->function->variant : 0);
    struct cy_slice slice;
    int64_t count;

    TRY(eval_slice(e, x->args.at[0], &slice));
    if (x->kind == X_INDEX) TRY(cy_eval(e, x->args.at[1], &index));
    e->at = x->at;
    *out = value_null();
    if (cy_is_null(&slice.list) || cy_is_null(&index)) return SDB_OK;
    TRY(sdb__cy_require(e, &index, T_INT, "the index of a list"));
    count = (int64_t)(slice.end - slice.start);
    if (index.i < 0) index.i += count;
    if (x->kind == X_CALL && x->function->types == T_INT)
        *out = value_int(count);
    else if (index.i >= 0 && index.i < count)
        *out = cy_item(&slice.list, slice.start + (size_t)index.i);
    return sdb__cy_keep(e, out); /* the list may lie in a memo */
}

static sdb_status eval_in_slice(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    struct cy_slice slice;
    struct value item;

    TRY(cy_eval(e, x->args.at[0], &item));
    TRY(eval_slice(e, x->args.at[1], &slice));
    return sdb__cy_find_in_slice(e, &item, &slice, out);
}

static sdb_status eval_call(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    struct cy_call call;
    bool has_null = false;

    if (is_call_on_slice(x)) return read_from_slice(e, x, out);
    call.function = x->function;
    call.count = x->args.count;
    for (unsigned i = 0; i < call.count; i++) {
        TRY(cy_eval(e, x->args.at[i], &call.args[i]));
        e->at = x->args.at[i]->at;
        if (cy_is_null(&call.args[i]))
            has_null = true;
        else if (!cy_is(&call.args[i], x->function->arg_types[i]))
            return reject_argument(e, &call, i);
    }
    e->at = x->at;
    *out = value_null();
    if (has_null && !(x->function->flags & F_TAKES_NULL)) return SDB_OK;
    return x->function->scalar(e, &call, out);
}

/* Whether the result may lie in a memo, which the next evaluation can replace. */
static bool may_lend(const struct cy_expr *x)
{
    return x->memo || x->kind == X_CASE || x->kind == X_COALESCE;
}

static sdb_status eval_operator(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    struct value args[CY_ARGS_MAX] = {0};

    if (x->kind == X_INDEX && x->args.at[0]->kind == X_SLICE) return read_from_slice(e, x, out);
    if (x->kind == X_IN && x->args.at[1]->kind == X_SLICE) return eval_in_slice(e, x, out);
    for (unsigned i = 0; i < x->args.count; i++) TRY(cy_eval(e, x->args.at[i], &args[i]));
    e->at = x->at;
    if (x->kind == X_INDEX && may_lend(x->args.at[0])) {
        TRY(sdb__cy_operate(e, X_INDEX, args, out));
        return sdb__cy_keep(e, out);
    }
    if (x->kind != X_IS_NULL && x->kind != X_IS_NOT_NULL)
        return sdb__cy_operate(e, (enum cy_expr_kind)x->kind, args, out);
    *out = cy_bool(cy_is_null(&args[0]) == (x->kind == X_IS_NULL));
    return SDB_OK;
}

static sdb_status eval_property(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    struct value v;

    TRY(cy_eval(e, x->args.at[0], &v));
    e->at = x->at;
    if (cy_is(&v, T_TEMPORAL)) return sdb__cy_temporal_field(e, &v, x->names.at[0], out);
    if (!cy_is(&v, T_KEYED)) TRY(sdb__cy_require(e, &v, T_KEYED, "a value with properties"));
    *out = value_null();
    return cy_is_null(&v) ? SDB_OK : sdb__cy_property(e, &v, x->names.at[0], out);
}

static sdb_status eval_coalesce(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    *out = value_null();
    for (unsigned i = 0; i < x->args.count && cy_is_null(out); i++)
        TRY(cy_eval(e, x->args.at[i], out));
    return SDB_OK;
}

sdb_status sdb__cy_eval(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    return x->memo ? sdb__cy_eval_memo(e, x, out) : sdb__cy_compute(e, x, out);
}

sdb_status sdb__cy_compute(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    /* A table and not a switch, so that the recursion has the small frame of one case. */
    static sdb_status (*const cases[])(struct cy_eval *, const struct cy_expr *, struct value *) = {
        [X_LIST] = eval_list, [X_MAP] = eval_map, [X_PROJECTION] = eval_map,
        [X_PROPERTY] = eval_property, [X_LABELS] = eval_labels,
        [X_AND] = eval_logic, [X_OR] = eval_logic, [X_XOR] = eval_logic, [X_NOT] = eval_logic,
        [X_COMPARE] = eval_comparison, [X_CASE] = eval_case, [X_CALL] = eval_call,
        [X_COALESCE] = eval_coalesce, [X_COMPREHENSION] = eval_loop, [X_ALL] = eval_loop,
        [X_ANY] = eval_loop, [X_NONE] = eval_loop, [X_SINGLE] = eval_loop, [X_REDUCE] = eval_loop,
        [X_EXISTS] = eval_subquery, [X_COUNT] = eval_subquery, [X_COLLECT] = eval_subquery,
        [X_PATH] = eval_path,
    };

    if (x->kind > X_VARIABLE) return (cases[x->kind] ? cases[x->kind] : eval_operator)(e, x, out);
    *out = x->kind == X_LITERAL     ? x->value
           : x->kind == X_PARAMETER ? e->context->run->params[x->value.i]
                                    : x->values[e->row & x->mask];
    return SDB_OK;
}
