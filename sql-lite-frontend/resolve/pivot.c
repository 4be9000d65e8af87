/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pivot.c: rewrites PIVOT and UNPIVOT into ordinary queries over their input.
 *
 *     SELECT * EXCLUDE (c, x), sum(x) FILTER (WHERE c IS 'a') AS a, … FROM input GROUP BY ALL
 *     SELECT * EXCLUDE (a, b), label, CASE position WHEN 1 THEN a … END
 *       FROM input CROSS JOIN (VALUES (1, 'a'), (2, 'b'))
 *
 * Copies of a query share its struct pivot, so the expressions in that are copied before use.
 */
#include "engine/base/ascii.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/resolve/extended_query.h"

static struct expr *named_column(struct parse *p, const char *name, uint32_t at)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    *x = (struct expr){.kind = EXPR_NAME, .name = name, .at = at};
    return x;
}

struct exclusion_list {
    struct parse *p;
    struct expr *star;
};

static bool exclude_column(void *context, struct expr *x)
{
    const struct exclusion_list *e = context;

    if (x->kind != EXPR_NAME || sdb__name_compare(x->name, "true") == 0 ||
        sdb__name_compare(x->name, "false") == 0)
        return true;
    for (const struct item *i = e->star->list.first; i; i = i->next)
        if (sdb__name_compare(i->expr->name, x->name) == 0) return true;
    e->star->list = items_with(e->p, e->star->list, named_column(e->p, x->name, x->at));
    return e->p->status == SDB_OK;
}

/* ---- PIVOT -------------------------------------------------------------------------------- */

/* An item's alias, its value if it is a word or a string, or else its text. */
static void add_item_name(struct sql_text *t, const struct parse *p, const struct item *item)
{
    const struct expr *x = item->expr;
    uint32_t size = item->size;

    while (size && ascii_is_space(p->text[item->at + size - 1])) size--;
    if (item->name || x->kind == EXPR_NAME)
        sdb__text_add(t, item->name ? item->name : x->name);
    else if (x->kind == EXPR_VALUE && x->value.type == VALUE_TEXT)
        sdb__text_add_bytes(t, (const char *)x->value.data, x->value.size);
    else
        sdb__text_add_bytes(t, p->text + item->at, size);
}

static const char *pivot_column_name(struct parse *p, const struct pivot *pivot,
                                     const struct item *value, const struct item *aggregate)
{
    struct sql_text t = {.allocator = p->arena->allocator};
    const char *name = "";

    add_item_name(&t, p, value);
    if (aggregate->name || pivot->aggregates.count > 1) {
        sdb__text_add(&t, "_");
        add_item_name(&t, p, aggregate);
    }
    if (sdb__text_keep(&t, p->arena, &name) != SDB_OK) p->status = SDB_NOMEM;
    return name;
}

struct pivot_filter {
    const struct resolver *r;
    const struct expr *column;
    const struct item *value;
    bool has_aggregate;
};

static struct expr *copy_of_item(struct parse *p, const struct item *item)
{
    struct item one = {.expr = item->expr};

    return sdb__items_copy(p, &(struct items){&one, &one, 1}).first->expr;
}

static bool filter_aggregate(void *context, struct expr *x)
{
    struct pivot_filter *f = context;
    struct parse *p = f->r->p;
    const struct function *function;
    struct expr *value, *test;
    bool exists;

    if (x->kind != EXPR_CALL || x->window) return true;
    function = sdb__function_find(f->r->schema->functions, x->name, expr_arg_count(x), &exists);
    if (!function || function->scalar) return true;
    value = copy_of_item(p, f->value);
    if (p->status != SDB_OK) return false;
    test = sdb__parse_binary(p, OP_IS, sdb__expr_copy(p, f->column), sdb__parse_word(value));
    x->filter = x->filter ? sdb__parse_binary(p, OP_AND, test, x->filter) : test;
    f->has_aggregate = true;
    return p->status == SDB_OK;
}

static void add_pivot_column(const struct resolver *r, const struct pivot *pivot,
                             const struct item *value, const struct item *aggregate,
                             struct select *core)
{
    struct parse *p = r->p;
    struct pivot_filter filter = {r, pivot->column, value, false};
    struct expr *x = copy_of_item(p, aggregate);

    if (p->status != SDB_OK || !sdb__expr_walk(x, filter_aggregate, &filter)) return;
    if (!filter.has_aggregate)
        sdb__parse_fail(p, SDB_INVALID, x->at, "PIVOT needs an aggregate, such as sum(x)");
    core->result =
        items_with_name(p, core->result, x, pivot_column_name(p, pivot, value, aggregate));
    sdb__parse_count(p, SDB_LIMIT_COLUMNS, core->result.count, core->at);
    if (core->result.count > COLUMNS_MOST)
        sdb__parse_fail(p, SDB_LIMIT, core->at, "too many columns in PIVOT; the limit is %d",
                        COLUMNS_MOST);
}

static void expand_pivot(const struct resolver *r, const struct pivot *pivot, struct select *core)
{
    struct parse *p = r->p;
    struct exclusion_list excluded = {p, core->result.first->expr};
    struct item count = {.expr = sdb__parse_named_call(p, "count", (struct items){0}, core->at)};
    const struct item *first = pivot->aggregates.first ? pivot->aggregates.first : &count;

    count.expr->star = true;
    if (pivot->group.count) {
        core->result = sdb__items_copy(p, &pivot->group);
        core->group = sdb__items_copy(p, &pivot->group);
    } else {
        core->group = items_of_one(p, sdb__expr_copy(p, excluded.star));
        (void)exclude_column(&excluded, pivot->column);
        for (const struct item *a = first; a && p->status == SDB_OK; a = a->next)
            (void)sdb__expr_walk(a->expr, exclude_column, &excluded);
    }
    for (const struct item *value = pivot->list.first; value; value = value->next)
        for (const struct item *a = first; a && p->status == SDB_OK; a = a->next)
            add_pivot_column(r, pivot, value, a, core);
}

/* ---- UNPIVOT ------------------------------------------------------------------------------ */

static const char *const label_columns[] = {"sdb unpivot position", "sdb unpivot label"};

/* Joins one row for each listed column. Returns the pairs of a CASE that chooses its value. */
static struct items join_labels(struct parse *p, const struct pivot *pivot, struct select *core)
{
    struct source *labels = sdb__parse_alloc(p, sizeof *labels);
    struct select *list = sdb__parse_alloc(p, sizeof *list);
    struct rows **end = &list->values;
    struct items cases = {0};
    int64_t position = 0;

    *list = (struct select){.value_names = label_columns, .at = core->at};
    for (const struct item *i = pivot->list.first; i && p->status == SDB_OK; i = i->next) {
        const char *label = i->name ? i->name : i->expr->name;
        struct rows *row = sdb__parse_alloc(p, sizeof *row);

        if (i->expr->kind != EXPR_NAME) {
            sdb__parse_fail(p, SDB_INVALID, i->at, "UNPIVOT takes column names; compute other "
                            "values in a subquery");
            break;
        }
        row->items = items_of_one(p, sdb__parse_constant(p, value_int(++position), i->at));
        row->items = items_with(p, row->items,
                                sdb__parse_constant(p, value_text(label, strlen(label)), i->at));
        cases = items_with(p, cases, sdb__parse_constant(p, value_int(position), i->at));
        cases = items_with(p, cases, sdb__expr_copy(p, i->expr));
        if (p->status != SDB_OK) break;
        *end = row;
        end = &row->next;
        list->values->last = row;
    }
    if (p->status != SDB_OK) return cases;
    *labels = (struct source){.select = list, .at = core->at};
    core->from = sdb__parse_join(p, core->from, labels, JOIN_CROSS);
    return cases;
}

static void expand_unpivot(struct parse *p, const struct pivot *pivot, struct select *core)
{
    const struct token at = {p->text + core->at, 0};
    struct exclusion_list excluded = {p, core->result.first->expr};
    struct expr *position = named_column(p, label_columns[0], core->at);
    struct expr *label = named_column(p, label_columns[1], core->at), *value;
    struct items cases;

    if (pivot->list.count > COLUMNS_MOST)
        sdb__parse_fail(p, SDB_LIMIT, core->at, "too many columns in UNPIVOT; the limit is %d",
                        COLUMNS_MOST);
    cases = join_labels(p, pivot, core);
    if (p->status != SDB_OK) return;
    value = sdb__parse_list(p, EXPR_CASE, at, position, cases);
    if (p->status != SDB_OK || !sdb__expr_walk(value, exclude_column, &excluded) ||
        !exclude_column(&excluded, label))
        return;
    core->result = items_with_name(p, core->result, label, pivot->column->name);
    core->result = items_with_name(p, core->result, value, pivot->value_name);
    if (!pivot->keeps_nulls)
        core->where = sdb__parse_unary(p, OP_NOT_NULL, at, sdb__expr_copy(p, value));
}

void sdb__expand_pivot(struct resolver *r, struct source *source)
{
    const struct pivot *pivot = source->pivot;

    source->pivot = NULL;
    if (pivot->value_name)
        expand_unpivot(r->p, pivot, source->select);
    else
        expand_pivot(r, pivot, source->select);
}
