/* SPDX-License-Identifier: Apache-2.0 */
/*
 * select_unnest.c: rewrites unnest() in a SELECT list as a join, which follows any grouping.
 *
 *     SELECT a, unnest(l) + 1 FROM t ORDER BY o
 *
 *     SELECT a, u.unnest + 1 FROM (SELECT a, l, o FROM t) CROSS JOIN unnest(l) AS u ORDER BY o
 */
#include "sql-lite-frontend/func/analytics/list_members.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/parse/nested_syntax.h"
#include "sql-lite-frontend/resolve/extended_query.h"

#define MISPLACED_UNNEST                                                                           \
    "unnest() is allowed only in FROM, or in a SELECT list without QUALIFY or DISTINCT ON and "    \
    "outside aggregates, windows, lambdas and other calls of unnest()"

/* It runs only if the rewrite could not remove the call, as when WHERE names its alias. */
static sdb_status refuse_unnest(SCALAR_PARAMS)
{
    (void)out;
    return FAIL(SDB_INVALID, MISPLACED_UNNEST);
}

static const struct function unnest_marker = {.name = "unnest", 1, 1, PURE, refuse_unnest};

static bool is_not_parameter(void *context MAY_BE_UNUSED, struct expr *x)
{
    return x->function != &sdb__function_lambda_parameter;
}

static bool is_repeatable(void *context MAY_BE_UNUSED, struct expr *x)
{
    return !x->function || x->function->purity != IMPURE ||
           x->function == &sdb__function_lambda_parameter;
}

/* Appends a resolved expression for each field of the struct `x`. */
static void add_field_columns(struct resolver *r, struct expr *x, struct select *core,
                              bool is_recursive, struct items *out)
{
    const struct nested_type *type = sdb__nested_type(type_or_shape(x->strict));
    struct parse *p = r->p;

    for (unsigned i = 0; i < type->count && p->status == SDB_OK; i++) {
        struct item one = {.expr = x};
        const struct items copy = sdb__items_copy(p, &(struct items){&one, &one, 1});
        struct expr *field = sdb__parse_named_call(p, "struct_extract", copy, x->at);
        const char *name = type->fields[i].name;

        sdb__call_append(p, field, *name ? value_text(name, strlen(name)) : value_int(i + 1));
        sdb__resolve_over(r, field, core);
        if (p->status != SDB_OK) return;
        if (is_recursive && type_or_shape(field->strict).type == STRICT_STRUCT)
            add_field_columns(r, field, core, true, out);
        else
            *out = items_with_name(p, *out, field, name);
    }
}

/* Replaces the result column `call` with the fields of `value`. */
static void unnest_struct(struct resolver *r, const struct expr *call, struct expr *value,
                          struct select *core, bool is_recursive)
{
    struct item *item = core->result.first;
    struct items fields = {0};

    while (item && item->expr != call) item = item->next;
    if (!item || !sdb__expr_walk_deep(value, is_repeatable, NULL)) {
        sdb__parse_fail(r->p, SDB_INVALID, call->at, "unnest() of a struct must be a whole result "
                        "column, without a function like random()");
        return;
    }
    add_field_columns(r, value, core, is_recursive, &fields);
    if (r->p->status != SDB_OK || !fields.first) return;
    fields.last->next = item->next;
    if (!item->next && fields.count > 1) core->result.last = fields.last;
    core->result.count += fields.count - 1;
    *item = *fields.first;
}

/* Removes the second argument, if there is one, and returns its value. */
static bool take_recursive_option(struct resolver *r, struct expr *x, struct select *core)
{
    const struct item *option = x->list.first->next;

    if (!option) return false;
    sdb__resolve_over(r, option->expr, core);
    if (!option->name || sdb__name_compare(option->name, "recursive") != 0 ||
        option->expr->kind != EXPR_VALUE || option->expr->value.type != VALUE_INT)
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "unnest() takes one option: recursive := true");
    x->list.first->next = NULL;
    x->list = (struct items){x->list.first, x->list.first, 1};
    return option->expr->value.i != 0;
}

/* generate_subscripts(l, d) is unnest(generate_series(1, array_length(l, d))). */
static void expand_subscripts(struct parse *p, struct expr *x)
{
    struct expr *length = sdb__parse_named_call(p, "array_length", x->list, x->at);
    struct expr *one = sdb__parse_constant(p, value_int(1), x->at);

    if (p->status != SDB_OK) return;
    x->list = items_of_one(p, sdb__parse_call_of_two(p, "generate_series", one, length));
    x->name = "unnest";
}

void sdb__resolve_unnest_call(struct resolver *r, struct expr *x, struct select *core)
{
    struct expr **list;
    struct strict type;
    bool is_recursive;

    if (sdb__name_compare(x->name, "generate_subscripts") == 0) expand_subscripts(r->p, x);
    if (r->p->status != SDB_OK) return;
    list = &x->list.first->expr;
    is_recursive = take_recursive_option(r, x, core);
    /* The parameters that it has before it is resolved are those of a lambda around it. */
    if (!core || !core->may_window || !sdb__expr_walk(*list, is_not_parameter, NULL)) {
        sdb__parse_fail(r->p, SDB_INVALID, x->at, MISPLACED_UNNEST);
        return;
    }
    sdb__resolve_items(r, &x->list, core);
    if (r->p->status != SDB_OK) return;
    if (type_or_shape((*list)->strict).type == STRICT_STRUCT) {
        unnest_struct(r, x, *list, core, is_recursive);
        return;
    }
    type = sdb__expr_require_list(r->p, list, "unnest");
    for (; is_recursive && type.type == STRICT_LIST; type = list_element_type(type)) {
        *list = sdb__parse_named_call(r->p, "flatten", items_of_one(r->p, *list), x->at);
        sdb__resolve_over(r, *list, core);
        x->column++; /* the levels that are flattened */
    }
    x->function = &unnest_marker;
    sdb__expr_set_type(r->p, x, type.type ? type : strict_of(STRICT_ANY));
    x->is_mixed_member = type.type == STRICT_ANY;
    if (r->p->status == SDB_OK && is_recursive && type.type == STRICT_STRUCT)
        unnest_struct(r, x, x, core, true);
}

bool sdb__is_unnest_call(const struct resolver *r, const struct expr *x)
{
    return sdb__calls_builtin(r, x, "unnest", 1) || sdb__calls_builtin(r, x, "unnest", 2) ||
           sdb__calls_builtin(r, x, "generate_subscripts", 2);
}

static bool calls_unnest(const struct resolver *r, const struct expr *x)
{
    if (!x || x->kind <= EXPR_COLUMN) return false;
    if (sdb__is_unnest_call(r, x) || calls_unnest(r, x->left)) return true;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (calls_unnest(r, i->expr)) return true;
    return calls_unnest(r, expr_is_written_between(x) ? x->right->right : x->right);
}

bool sdb__select_has_unnest(const struct resolver *r, const struct select *core)
{
    for (const struct item *i = core->result.first; i; i = i->next)
        if (calls_unnest(r, i->expr)) return true;
    return false;
}

static bool is_not_unnest(void *context MAY_BE_UNUSED, struct expr *x)
{
    return x->function != &unnest_marker;
}

bool sdb__select_multiplies_rows(const struct select *core)
{
    for (const struct item *i = core->result.first; i; i = i->next)
        if (!sdb__expr_walk(i->expr, is_not_unnest, NULL)) return true;
    return false;
}

/* The columns of both sources exist only after all terms are known, so there are two passes. */
struct unnest_rewrite {
    struct parse *p;
    struct source *input, *unnest;
    struct select lists; /* its result has the distinct arguments of unnest() */
    bool has_flattened;
};

static bool can_precede_unnest(void *context MAY_BE_UNUSED, struct expr *x)
{
    return x->function != &unnest_marker && (!x->function || x->function->purity != IMPURE);
}

static struct expr *column_for_term(struct parse *p, const struct source *source,
                                    struct select *terms, struct expr *x)
{
    const unsigned position = sdb__select_expose(p, terms, x);

    return source->columns && p->status == SDB_OK ? sdb__source_column(p, source, position) : x;
}

static struct items lift_items(struct unnest_rewrite *u, struct items items);

/* A copy of `x`, which may be NULL, that reads the two sources. */
static struct expr *lift_expr(struct unnest_rewrite *u, struct expr *x)
{
    struct expr copy;

    if (!x || x->kind == EXPR_VALUE || u->p->status != SDB_OK) return x;
    u->has_flattened |= x->function == &unnest_marker && x->column;
    if (x->function == &unnest_marker)
        return column_for_term(u->p, u->unnest, &u->lists, x->list.first->expr);
    if (x->select || (x->function && !x->function->scalar) ||
        sdb__expr_walk(x, can_precede_unnest, NULL))
        return column_for_term(u->p, u->input, u->input->select, x);
    copy = *x;
    copy.left = lift_expr(u, x->left);
    copy.right = lift_expr(u, x->right);
    copy.list = lift_items(u, x->list);
    return sdb__expr_clone(u->p, &copy);
}

static struct items lift_items(struct unnest_rewrite *u, struct items items)
{
    struct items lifted = {0};

    for (const struct item *i = items.first; i; i = i->next) {
        struct expr *x = lift_expr(u, i->expr);
        struct item *copy = sdb__parse_alloc(u->p, sizeof *copy);

        if (u->p->status != SDB_OK) break;
        *copy = *i;
        copy->expr = x;
        copy->next = NULL;
        lifted = sdb__parse_append(lifted, (struct items){copy, copy, 1});
    }
    return lifted;
}

static void describe_unnest_sources(struct resolver *r, struct unnest_rewrite *u)
{
    struct select *inner = u->input->select;

    for (const struct item *i = u->lists.result.first; i; i = i->next)
        (void)sdb__select_expose(r->p, inner, i->expr);
    if (u->has_flattened && u->lists.result.count > 1) /* DuckDB pairs them level by level */
        sdb__parse_fail(r->p, SDB_INVALID, inner->at, "a recursive unnest() of a list of lists "
                        "cannot be combined with another; use flatten()");
    if (r->p->status == SDB_OK) sdb__resolve_facts(r, inner);
    if (r->p->status != SDB_OK) return;
    u->input->columns = inner->columns;
    u->input->column_count = inner->column_count;
    for (const struct item *i = u->lists.result.first; i; i = i->next)
        u->unnest->args =
            items_with(r->p, u->unnest->args, column_for_term(r->p, u->input, inner, i->expr));
    sdb__unnest_set_columns(r->p, u->unnest);
}

void sdb__resolve_unnested(struct resolver *r, struct select *core)
{
    struct parse *p = r->p;
    struct select *inner = sdb__select_split(p, core);
    struct source *sources = sdb__parse_array(p, 2, sizeof *sources);
    struct unnest_rewrite *u = sdb__parse_array(p, 1, sizeof *u);
    struct items result, order;
    unsigned column = 0;

    if (p->status == SDB_OK) sdb__resolve_lowest_level(r, inner, NULL, &(struct items){0});
    if (p->status != SDB_OK) return;
    result = inner->result;
    order = inner->order;
    inner->result = inner->order = (struct items){0};
    for (struct item *i = result.first; i; i = i->next) i->name = inner->columns[column++].name;
    sources[0] = (struct source){&sources[1], .select = inner, .number = r->next_source++};
    sources[1] = (struct source){.name = "unnest", .is_call = true, .join = JOIN_CROSS,
                                 .number = r->next_source++,
                                 .function = &sdb__unnest_function};
    *u = (struct unnest_rewrite){.p = p, &sources[0], &sources[1]};
    (void)lift_items(u, result);
    (void)lift_items(u, order);
    if (p->status == SDB_OK) describe_unnest_sources(r, u);
    core->from = (struct sources){u->input, u->unnest, 2};
    if (!u->lists.result.count) { /* only structs were unnested */
        core->from = (struct sources){u->input, u->input, 1};
        u->input->next = NULL;
    }
    core->result = lift_items(u, result);
    if (!core->before) core->order = lift_items(u, order);
    if (p->status == SDB_OK) sdb__resolve_facts(r, core);
}
