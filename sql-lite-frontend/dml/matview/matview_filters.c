/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_filters.c: evaluates the filters that can fail after the join.
 *
 * The full query and each delta plan join in different orders. If one of them tested a row that
 * another had skipped, a row could be stored and then raise an error when it is deleted. So such
 * filters go into one CASE, which needs a row of every table and tests the other terms first.
 *
 * Join terms cannot wait, because indexes need them. A stored row may therefore fail one in a later
 * plan. Rows that fail a term were never added to the view, so a delete can skip them.
 */
#include "sql-lite-frontend/dml/matview/matview_query.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/types/typed_expr.h"

static void list_conjuncts(struct parse *p, struct items *list, struct expr *x)
{
    if (x && is_op(x, OP_AND)) {
        list_conjuncts(p, list, x->left);
        list_conjuncts(p, list, x->right);
    } else if (x) {
        *list = sdb__parse_add(p, *list, x, (struct token){0});
    }
}

static bool is_infallible_node(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_CALL && x->kind != EXPR_CAST && !expr_is_standard_arithmetic(x);
}

static bool has_same_source(void *context, struct expr *x)
{
    int *source = context;

    if (x->kind == EXPR_COLUMN && *source < 0) *source = x->source;
    return x->kind != EXPR_COLUMN || x->source == *source;
}

static bool is_join_term(struct expr *x)
{
    return !sdb__expr_walk(x, has_same_source, &(int){-1});
}

static bool differs_from_column(void *column, struct expr *x)
{
    return !sdb__expr_same(x, column);
}

static bool is_absent_from_term(void *term, struct expr *x)
{
    return x->kind != EXPR_COLUMN || sdb__expr_walk(term, differs_from_column, x);
}

/* Join terms stay, for indexes to use. So does a filter such as json_valid() that may guard one. */
static bool is_late_filter(const struct items *terms, struct expr *x)
{
    if (sdb__expr_walk(x, is_infallible_node, NULL) || is_join_term(x)) return false;
    for (const struct item *i = terms->first; i; i = i->next)
        if (is_join_term(i->expr) && !sdb__expr_walk(i->expr, is_infallible_node, NULL) &&
            !sdb__expr_walk(x, is_absent_from_term, i->expr))
            return false;
    return true;
}

/* Appends WHEN x IS NOT TRUE THEN 0. */
static void require_in_case(struct parse *p, struct expr *choice, struct expr *x)
{
    if (p->status != SDB_OK) return;
    list_conjuncts(p, &choice->list, expr_unary(p, OP_NOT, expr_unary(p, OP_IS_TRUE, x)));
    list_conjuncts(p, &choice->list, sdb__expr_constant(p, value_int(0)));
}

/* Returns a term that is true of every row of a source. */
static struct expr *term_needing_row(struct parse *p, const struct source *s)
{
    unsigned key = 0;

    while (key < s->table->column_count &&
           !(s->table->without_rowid && s->table->columns[key].is_key))
        key++;
    s->columns[key].used = true;
    return expr_unary(p, OP_NOT_NULL, sdb__expr_clone(p, &(struct expr){
        .kind = EXPR_COLUMN, .source = s->number, .column = (int)key, .name = ""}));
}

void sdb__matview_order_filters(struct parse *p, struct matview_query *query)
{
    struct select *input = query->input;
    struct expr choice = {.kind = EXPR_CASE};
    struct items terms = {0}, late = {0};

    list_conjuncts(p, &terms, input->where);
    input->where = NULL;
    for (struct source *s = input->from.first; s; s = s->next) {
        list_conjuncts(p, &terms, s->on);
        s->on = NULL;
    }
    for (const struct item *i = terms.first; i && p->status == SDB_OK; i = i->next) {
        if (is_late_filter(&terms, i->expr)) {
            list_conjuncts(p, &late, i->expr);
            continue;
        }
        query->join_may_fail |= !sdb__expr_walk(i->expr, is_infallible_node, NULL);
        require_in_case(p, &choice, sdb__expr_copy(p, i->expr));
        input->where = conjunction(p, input->where, i->expr);
    }
    if (!late.count || p->status != SDB_OK) return;
    for (const struct source *s = input->from.first; s; s = s->next)
        require_in_case(p, &choice, term_needing_row(p, s));
    for (const struct item *i = late.first; i; i = i->next) require_in_case(p, &choice, i->expr);
    choice.right = sdb__expr_constant(p, value_int(1));
    input->where = conjunction(p, input->where, sdb__expr_clone(p, &choice));
}

/* ---- skipping failures -------------------------------------------------------------------- */

/* An error must depend only on the row, so the memory of this connection does not limit it. */
static sdb_status eval_or_null(struct code *code, struct eval *e, const uint16_t *rows,
                               unsigned count)
{
    const uint64_t memory_most = e->run->memory_most;
    sdb_status status = SDB_OK;

    e->run->memory_most = INT64_MAX;
    for (unsigned i = 0; i < count && status == SDB_OK; i++) {
        status = code_run(code->args[0], e, &rows[i], 1);
        code->out[rows[i]] = status == SDB_OK ? *code_at(code->args[0], rows[i]) : value_null();
        if (matview_is_row_error(status)) status = SDB_OK;
    }
    e->run->memory_most = memory_most;
    return status;
}

static sdb_status first_argument(const struct call *call, const struct value *const *args,
                                 unsigned count, struct value *out)
{
    (void)call;
    (void)count;
    *out = *args[0];
    return SDB_OK;
}

static struct expr *null_on_failure(struct parse *p, struct expr *x)
{
    static const struct function or_null = {.name = "try", 1, 1, PURE, first_argument,
                                            .loop = eval_or_null};
    struct expr call = {.kind = EXPR_CALL, .name = or_null.name, .function = &or_null};

    if (sdb__expr_walk(x, is_infallible_node, NULL)) return x;
    call.list = sdb__parse_add(p, call.list, x, (struct token){0});
    return sdb__expr_clone(p, &call);
}

/* An equality stays one, for an index to use, if its operands still compare in the same way. */
static struct expr *tolerant_term(struct parse *p, struct expr *x)
{
    struct expr equality = *x;

    if (!is_op(x, OP_EQ)) return null_on_failure(p, x);
    equality.left = null_on_failure(p, x->left);
    equality.right = null_on_failure(p, x->right);
    if (p->status != SDB_OK ||
        sdb__compare_affinity(x->left, x->right) !=
            sdb__compare_affinity(equality.left, equality.right) ||
        sdb__compare_collation(x->left, x->right) !=
            sdb__compare_collation(equality.left, equality.right))
        return null_on_failure(p, x);
    return sdb__expr_clone(p, &equality);
}

void sdb__matview_skip_failures(struct parse *p, struct select *input)
{
    struct items terms = {0};

    list_conjuncts(p, &terms, input->where);
    input->where = NULL;
    for (const struct item *i = terms.first; i && p->status == SDB_OK; i = i->next)
        input->where = conjunction(p, input->where, tolerant_term(p, i->expr));
}
