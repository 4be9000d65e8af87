/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_unnest.c: turns subqueries in WHERE into joins, so that each is read once.
 *
 *     x [NOT] IN (uncorrelated)             a semi join, or a NULL-aware anti join
 *     [NOT] EXISTS (one table, correlated)  a semi or anti join with that table
 *     [NOT] EXISTS (a join, correlated)     the same with SELECT keys FROM ...
 *     EXISTS (correlated), as under OR      a left join with SELECT keys GROUP BY keys
 *     (SELECT aggregates, correlated)       a left join with SELECT keys, aggregates GROUP BY keys
 *
 * The last three need a correlation made of equalities; the keys are their inner sides. A subquery
 * of any other form stays as it is, and a row operator checks its conjunct after the join.
 *
 * If no pipeline can take the last join, the subquery searches the groups, which are computed once.
 * That may happen too late for a second plan, so a group must not fail unless a row asks for it.
 *
 * Source: Kim, On Optimizing an SQL-like Nested Query, TODS 1982, with the left join that Ganski
 * and Wong (SIGMOD 1987) added for count().
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/select/plan_engines.h"
#include "sql-lite-frontend/plan/select/vector_planner.h"
#include "sql-lite-frontend/types/typing.h"

enum { CORRELATIONS_MAX = 8 };

static const struct token nameless = {NULL, 0};

/* A subquery that is being rewritten. */
struct unnesting {
    struct typed_query *query;
    struct parse *p;
    struct select *select; /* a copy */
    int number;            /* of the new source */
    struct items results;
    struct expr *where;    /* the conjuncts that are not correlated */
    struct expr *joins[CORRELATIONS_MAX];
    unsigned join_count;
};

static bool is_correlated(const struct typed_query *q, struct select *select)
{
    return sdb__from_needs(q->from, &(struct expr){.kind = EXPR_EXISTS, .select = select}) != 0;
}

static bool is_simple(const struct typed_query *q, const struct select *s)
{
    return !s->before && !s->with && !s->values && !s->limit && !s->group.count && !s->having &&
           !s->windowed && q->from->count < RELATIONS_MAX && sdb__vector_has_source(q->planner, s);
}

static unsigned add_relation(struct typed_query *q, struct source *source, enum role role)
{
    const unsigned i = q->from->count++;

    q->from->sources[i] = source;
    q->relations[i] = (struct relation){.source = source, .role = (uint8_t)role,
                                        .vectors = sdb__vector_source_of(q->planner, source)};
    return i;
}

/* A source for a SELECT, all of whose columns are read as they are. NULL: `p` has failed. */
static struct source *new_source(struct parse *p, struct select *select, int number, unsigned width)
{
    struct source *source = sdb__parse_array(p, 1, sizeof *source);
    struct fact *columns = sdb__parse_array(p, width, sizeof *columns);

    if (!source || !columns) return NULL;
    for (unsigned i = 0; i < width; i++) columns[i] = (struct fact){.name = "", .used = true};
    *source = (struct source){.select = select, .number = number, .columns = columns,
                              .column_count = width, .at = select->at};
    return source;
}

static struct expr *new_column(struct parse *p, int source, unsigned column)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    *x = (struct expr){.kind = EXPR_COLUMN, .source = source, .column = (int)column};
    return x;
}

/* ---- IN, and EXISTS of one table ---------------------------------------------------------- */

static bool unnest_in(struct typed_query *q, const struct expr *x, bool is_negated)
{
    struct parse *p = q->planner->p;
    struct source *source;
    struct expr *column;

    if (q->from->count == RELATIONS_MAX || x->left->kind == EXPR_ROW ||
        !sdb__from_needs(q->from, x->left) || !sdb__vector_can_compile(q, x->left) ||
        is_correlated(q, x->select))
        return false;
    source = new_source(p, x->select, q->planner->next_source++, 1);
    if (!source) return true;
    select_ignore_order(x->select);
    column = new_column(p, source->number, 0);
    column->affinity = x->select->columns->own_affinity;
    column->collation = x->select->columns->own_collation;
    sdb__from_say(q->from, sdb__parse_binary(p, OP_EQ, x->left, column),
                  (int)add_relation(q, source, is_negated ? ROLE_NOT_IN : ROLE_SEMI));
    return true;
}

static bool unnest_table(struct typed_query *q, struct select *select, enum role role)
{
    struct source *source = select->from.first;
    unsigned i;

    if (select->from.count != 1 || source->on || !select->where ||
        is_correlated(q, &(struct select){.from = select->from}))
        return false;
    /* An alias of the subquery may have left a copy elsewhere, whose source has this number. */
    sdb__select_renumber(select, source, q->planner->next_source++);
    i = add_relation(q, source, role);
    if (sdb__vector_can_compile(q, select->where)) {
        sdb__from_say(q->from, select->where, (int)i);
        return true;
    }
    q->from->count--;
    return false;
}

/* ---- correlation by equalities ------------------------------------------------------------ */

static bool is_not_inner(void *select, struct expr *x)
{
    for (const struct source *s = ((const struct select *)select)->from.first; s; s = s->next)
        if (x->kind == EXPR_COLUMN && x->source == s->number) return false;
    return true;
}

/* Whether values of `inner` that the equality takes for the same fall into one group. */
static bool groups_as_compared(const struct expr *equality, const struct expr *inner)
{
    const enum affinity own = sdb__expr_affinity(inner);
    const enum affinity compared = sdb__compare_affinity(equality->left, equality->right);
    bool is_written;
    const enum ordered_text collation = sdb__expr_collation(inner, &is_written);

    if (is_written || collation != sdb__compare_collation(equality->left, equality->right))
        return false;
    return compared <= AFFINITY_BLOB || own >= AFFINITY_NUMERIC || own == compared;
}

/* Makes the inner side of a correlated equality a result column, and the equality a join. */
static bool take_correlation(struct unnesting *u, struct expr *x)
{
    const struct from *f = u->query->from;
    struct expr **inner, *outer, *column;
    bool is_written;

    if (!is_op(x, OP_EQ) || u->join_count == CORRELATIONS_MAX) return false;
    inner = sdb__from_needs(f, x->left) ? &x->right : &x->left;
    outer = inner == &x->left ? x->right : x->left;
    if (sdb__expr_has_select(x) || sdb__from_needs(f, *inner) ||
        !sdb__expr_walk(outer, is_not_inner, u->select) ||
        !sdb__vector_can_compile(u->query, outer) || !groups_as_compared(x, *inner) ||
        collation_is_own(sdb__compare_collation(x->left, x->right)))
        return false;
    column = new_column(u->p, u->number, u->results.count);
    column->affinity = (uint8_t)sdb__expr_affinity(*inner);
    column->collation = (uint8_t)sdb__expr_collation(*inner, &is_written);
    column->was_computed = !sdb__expr_has_collation(*inner);
    u->results = sdb__parse_add(u->p, u->results, *inner, nameless);
    *inner = column;
    u->joins[u->join_count++] = x;
    return u->p->status == SDB_OK;
}

static bool split_where(struct unnesting *u, struct expr *x)
{
    if (is_op(x, OP_AND)) return split_where(u, x->left) && split_where(u, x->right);
    if (sdb__from_needs(u->query->from, x)) return take_correlation(u, x);
    u->where = u->where ? sdb__parse_binary(u->p, OP_AND, u->where, x) : x;
    return true;
}

/* Works on a copy, so that the subquery is unchanged if it turns out not to qualify. */
static bool begin_unnesting(struct unnesting *u, struct typed_query *q, const struct select *select)
{
    *u = (struct unnesting){.query = q, .p = q->planner->p, .number = q->planner->next_source++};
    u->select = sdb__select_copy(u->p, select);
    if (u->p->status != SDB_OK) return false;
    /* It would also be computed for keys that no outer row has. */
    if (sdb__expr_may_reject(&(struct expr){.kind = EXPR_EXISTS, .select = u->select}))
        return false;
    return u->select->where && split_where(u, u->select->where) && u->join_count;
}

/* The subquery as a source. NULL: it is still correlated, or u->p has failed. */
static struct source *unnested_source(const struct unnesting *u)
{
    struct select *select = u->select;
    struct source *source = new_source(u->p, select, u->number, u->results.count);

    if (!source) return NULL;
    select->result = u->results;
    select->columns = source->columns;
    select->column_count = source->column_count;
    select->where = u->where;
    select->order = (struct items){0};
    select->distinct = false;
    return is_correlated(u->query, select) ? NULL : source;
}

static bool finish_unnesting(struct unnesting *u, enum role role)
{
    struct source *source = unnested_source(u);
    unsigned i;

    if (!source) return false;
    i = add_relation(u->query, source, role);
    u->query->relations[i].is_decorrelated = role == ROLE_LEFT;
    for (unsigned k = 0; k < u->join_count; k++)
        sdb__from_say(u->query->from, u->joins[k], (int)i);
    return true;
}

static bool unnest_exists(struct typed_query *q, struct select *select, bool is_negated)
{
    const enum role role = is_negated ? ROLE_ANTI : ROLE_SEMI;
    struct unnesting u;

    if (!is_simple(q, select) || select->aggregates || !is_correlated(q, select)) return false;
    return unnest_table(q, select, role) ||
           (begin_unnesting(&u, q, select) && finish_unnesting(&u, role));
}

/* ---- scalar aggregates -------------------------------------------------------------------- */

/* What an aggregate returns for no rows. False: that is not known here. */
static bool empty_result(const struct function *function, struct value *out)
{
    static const char *const null_if_empty[] = {"avg", "decimal_sum", "max", "min", "sum"};
    bool exists;

    *out = value_null();
    if (function == sdb__function_find(NULL, "count", 1, &exists)) *out = value_int(0);
    if (function == sdb__function_find(NULL, "total", 1, &exists)) *out = value_real(0);
    for (size_t i = 0; i < sizeof null_if_empty / sizeof *null_if_empty; i++)
        if (function == sdb__function_find(NULL, null_if_empty[i], 1, &exists)) return true;
    return out->type != VALUE_NULL;
}

/* The collation that a DECIMAL or INTERVAL has by its type stays with a subquery's result. */
static bool is_written_collate(const struct expr *x)
{
    return x->kind == EXPR_COLLATE && !(x->was_column && strict_is_own(x->strict));
}

/* Replaces each aggregate call by a column of the new source. False: something else needs a row. */
static bool take_aggregate(void *context, struct expr *x)
{
    struct unnesting *u = context;
    struct expr *call, *column, *empty;
    bool exists;

    if (x->select || is_written_collate(x)) return false;
    if (x->kind == EXPR_COLUMN) return x->source == u->number;
    if (x->kind != EXPR_CALL || x->function->scalar) return true;
    empty = sdb__parse_alloc(u->p, sizeof *empty);
    *empty = (struct expr){.kind = EXPR_VALUE};
    if (x->owner != u->select || !empty_result(x->function, &empty->value)) return false;
    column = new_column(u->p, u->number, u->results.count);
    column->was_computed = true;
    call = sdb__parse_alloc(u->p, sizeof *call);
    *call = *x;
    u->results = sdb__parse_add(u->p, u->results, call, nameless);
    if (empty->value.type == VALUE_NULL || MUTANT(count_of_no_rows_is_null)) {
        *x = *column;
    } else {
        struct items args = sdb__parse_add(u->p, (struct items){0}, column, nameless);

        *x = (struct expr){.kind = EXPR_CALL, .name = "coalesce",
                           .list = sdb__parse_add(u->p, args, empty, nameless),
                           .function = sdb__function_find(NULL, "coalesce", 2, &exists)};
    }
    return u->p->status == SDB_OK;
}

static bool has_no_collate(void *context, struct expr *x)
{
    (void)context;
    return !is_written_collate(x);
}

static void unnest_scalar(struct typed_query *q, struct expr *x)
{
    struct unnesting u;
    struct expr *result;

    if (!is_simple(q, x->select) || !x->select->aggregates || x->select->result.count != 1 ||
        !is_correlated(q, x->select) || !begin_unnesting(&u, q, x->select))
        return;
    result = u.select->result.first->expr;
    u.select->group = sdb__items_copy(u.p, &u.results);
    if (u.p->status == SDB_OK && sdb__expr_walk(result, has_no_collate, NULL) &&
        sdb__expr_walk(result, take_aggregate, &u) && finish_unnesting(&u, ROLE_LEFT))
        *x = *result;
}

/* A key is not NULL if it has matched. */
static void unnest_inner_exists(struct typed_query *q, struct expr *x)
{
    struct unnesting u;

    if (!is_simple(q, x->select) || x->select->aggregates || !is_correlated(q, x->select) ||
        !begin_unnesting(&u, q, x->select))
        return;
    u.select->group = sdb__items_copy(u.p, &u.results);
    if (u.p->status == SDB_OK && finish_unnesting(&u, ROLE_LEFT))
        *x = (struct expr){.kind = EXPR_UNARY, .op = OP_NOT_NULL,
                           .left = new_column(u.p, u.number, 0), .at = x->at};
}

static bool unnest_scalars(void *query, struct expr *x)
{
    struct typed_query *q = query;

    if (x->kind == EXPR_SELECT) unnest_scalar(q, x);
    if (x->kind == EXPR_EXISTS) unnest_inner_exists(q, x);
    return q->planner->p->status == SDB_OK;
}

/* Whether the scan of a row source must get a conjunct as it is. */
static bool is_for_method(const struct typed_query *q, const struct expr *x)
{
    for (unsigned i = 0; i < q->from->named; i++)
        if (!q->relations[i].vectors && sdb__source_wants_term(q->relations[i].source, x) &&
            sdb__from_needs(q->from, x) == relation_bit(i))
            return true;
    return false;
}

void sdb__vector_add_where(struct typed_query *q, struct expr *where)
{
    bool is_negated;
    struct expr *x;

    if (!where || q->planner->p->status != SDB_OK) return;
    if (is_op(where, OP_AND)) {
        sdb__vector_add_where(q, where->left);
        sdb__vector_add_where(q, where->right);
        return;
    }
    if ((q->is_volatile && !sdb__expr_is_steady(where, true)) || is_for_method(q, where)) {
        sdb__from_say(q->from, where, -1);
        return;
    }
    is_negated = where->kind == EXPR_UNARY && where->op == OP_NOT;
    x = is_negated ? where->left : where;
    if (x->kind == EXPR_IN && x->select && unnest_in(q, x, is_negated)) return;
    if (x->kind == EXPR_EXISTS && unnest_exists(q, x->select, is_negated)) return;
    if (sdb__expr_walk(where, unnest_scalars, q)) sdb__from_say(q->from, where, -1);
}

/* ---- a subquery that stays where it is ---------------------------------------------------- */

/* Adds the source of a column of an outer row to query->from. */
static bool add_outer_source(void *query, struct expr *x)
{
    struct from *f = ((struct typed_query *)query)->from;
    struct source *source;

    if (x->kind != EXPR_COLUMN || !sdb__expr_reads_outer_row(x, f->cells) || sdb__from_needs(f, x))
        return true;
    source = f->count < RELATIONS_MAX ? sdb__plan_alloc(f->planner, 1, sizeof *source) : NULL;
    if (!source) return false;
    source->number = x->source;
    f->sources[f->count++] = source;
    return true;
}

/* sum(), with a blob as the result of an overflow. */
struct unchecked_sum {
    struct function function; /* first, so that its address is that of this struct */
    finish_fn finish;
};

static sdb_status finish_unchecked_sum(const struct call *call, void *state, struct value *out)
{
    sdb_status status;

    ASIDE(status = ((const struct unchecked_sum *)call->function)->finish(call, state, out));
    assert(status == SDB_OK || status == SDB_LIMIT);
    if (status != SDB_OK) *out = value_blob("", 0);
    return SDB_OK;
}

static sdb_status run_check_sum(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out)
{
    (void)call;
    (void)count;
    *out = *args[0];
    return out->type == VALUE_BLOB ? FAIL(SDB_LIMIT, "integer overflow") : SDB_OK;
}

/* If `x` reads a sum of the groups, makes it report the overflow in place of the aggregate. */
static bool defer_overflow(void *context, struct expr *x)
{
    static const struct function check = {.name = "check_sum", 1, 1, PURE, run_check_sum};
    const struct unnesting *u = context;
    const struct item *result = u->results.first;
    struct unchecked_sum *sum;
    struct expr *call;
    bool exists;

    if (x->kind != EXPR_COLUMN) return true;
    assert(x->source == u->number && (unsigned)x->column < u->results.count);
    for (int i = 0; i < x->column; i++) result = result->next;
    call = result->expr;
    if (call->function != sdb__function_find(NULL, "sum", 1, &exists)) return true;
    sum = sdb__parse_alloc(u->p, sizeof *sum);
    *sum = (struct unchecked_sum){*call->function, call->function->finish};
    sum->function.finish = finish_unchecked_sum;
    call->function = &sum->function;
    call->strict = strict_of(STRICT_NONE);
    *x = *sdb__expr_internal_call(u->p, &check, sdb__expr_clone(u->p, x), x->strict);
    return u->p->status == SDB_OK;
}

/* SQLite's operators never fail. Standard arithmetic may, and so may a function, such as abs(). */
static bool cannot_overflow(void *context, struct expr *x)
{
    (void)context;
    if (x->kind == EXPR_CALL) return !x->function->scalar || sdb__expr_is_choice(x);
    return !x->select && !(x->is_standard && x->op >= OP_ADD && x->op <= OP_NEGATE);
}

/* The row plan also computes the keys and filters of a single source for all of its rows. */
static bool may_compute_all_groups(const struct unnesting *u)
{
    struct select computed = {.result = u->results};

    if (u->select->from.count > 1) {
        computed.from = u->select->from;
        computed.where = u->where;
    } else {
        for (unsigned k = 0; k < u->join_count; k++)
            computed.result.first = computed.result.first->next;
    }
    return sdb__select_walk(&computed, NULL, cannot_overflow, NULL);
}

/* Replaces FROM by (SELECT NULL) LEFT JOIN groups. */
static void search_groups(const struct unnesting *u, struct select *core, struct source *groups)
{
    struct select *one = sdb__parse_alloc(u->p, sizeof *one);
    struct source *unit = new_source(u->p, one, u->query->planner->next_source++, 1);

    if (!unit) return;
    *one = (struct select){.result = items_of_one(u->p, sdb__parse_constant(u->p, value_null(), 0)),
                           .columns = unit->columns, .column_count = 1};
    unit->next = groups;
    groups->alias = "(groups)";
    groups->join = JOIN_LEFT;
    for (unsigned k = 0; k < u->join_count; k++)
        groups->on = conjunction(u->p, groups->on, u->joins[k]);
    core->from = (struct sources){unit, groups, 2};
    core->where = NULL;
    core->order = (struct items){0};
    core->aggregates = false;
}

bool sdb__vector_group_once(struct planner *planner, struct select *core, struct cells *cells)
{
    struct typed_query *outer = sdb__plan_alloc(planner, 1, sizeof *outer);
    struct from *from = sdb__plan_alloc(planner, 1, sizeof *from);
    struct source *groups;
    struct items results;
    struct unnesting u;

    if (!outer || !from || !core->aggregates) return false;
    outer->planner = planner;
    outer->from = from;
    *from = (struct from){.planner = planner, .cells = cells};
    if (!is_simple(outer, core) ||
        !sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = core}, add_outer_source,
                             outer) ||
        !begin_unnesting(&u, outer, core))
        return false;
    results = u.select->result;
    u.select->group = sdb__items_copy(u.p, &u.results);
    for (struct item *i = results.first; i && u.p->status == SDB_OK; i = i->next)
        if (!sdb__expr_walk(i->expr, has_no_collate, NULL) ||
            !sdb__expr_walk(i->expr, take_aggregate, &u) ||
            !sdb__expr_walk(i->expr, defer_overflow, &u))
            return false;
    groups = u.p->status == SDB_OK && may_compute_all_groups(&u) ? unnested_source(&u) : NULL;
    if (!groups) return false;
    core->result = results;
    search_groups(&u, core, groups);
    return true;
}
