/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_rewrite.c: lets a vector index search for a vector that comes from a join.
 *
 *     FROM t, t AS x WHERE x.id = 5 ORDER BY l2_distance(t.e, x.e) LIMIT 10
 *
 * The index needs its query before the join begins. If the source of that has at most one row, the
 * argument becomes a scalar subquery over a copy of the source.
 */
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/method_order.h"
#include "sql-lite-frontend/models/vector/vector_model.h"

/* The sources of a SELECT that an expression reads. */
struct read_sources {
    const struct select *core;
    struct source *only;
    bool has_several;
};

static bool note_read_source(void *context, struct expr *x)
{
    struct read_sources *read = context;

    for (struct source *s = read->core->from.first; s && x->kind == EXPR_COLUMN; s = s->next) {
        if (s->number != x->source) continue;
        read->has_several |= read->only && read->only != s;
        read->only = s;
    }
    return true;
}

static struct read_sources sources_of(const struct select *core, struct expr *x)
{
    struct read_sources read = {.core = core};

    (void)sdb__expr_walk_deep(x, note_read_source, &read);
    return read;
}

static bool is_unique_column(const struct source *source, const struct expr *x)
{
    const int column = sdb__from_column(x, source);
    const struct table *table = source->table;

    if (column < ROWID) return false;
    if (column == ROWID || (table->key_count == 1 && table->key->column == column)) return true;
    for (const struct index *index = table->indexes; index; index = index->next)
        if (index->unique && index->count == 1 && !index->where &&
            index->parts->column == column && index->parts->collation == x->collation)
            return true;
    return false;
}

/* A conjunct of `x` that compares a unique column of a table with a value, or NULL. */
static struct expr *find_key_term(const struct select *core, const struct source *source,
                                  struct expr *x)
{
    if (!x) return NULL;
    if (is_op(x, OP_AND)) {
        struct expr *term = find_key_term(core, source, x->left);

        return term ? term : find_key_term(core, source, x->right);
    }
    for (int side = 0; side < 2 && is_op(x, OP_EQ); side++) {
        const struct expr *column = side ? x->right : x->left;
        struct expr *value = side ? x->left : x->right;

        if (is_unique_column(source, column) && !sources_of(core, value).only &&
            sdb__compare_collation(x->left, x->right) == column->collation &&
            (sdb__expr_affinity(value) < AFFINITY_NUMERIC ||
             sdb__expr_affinity(column) >= AFFINITY_NUMERIC))
            return x;
    }
    return NULL;
}

static bool has_one_row(const struct select *s)
{
    const bool has_limit = s->limit && s->limit->kind == EXPR_VALUE &&
                           s->limit->value.type == VALUE_INT && s->limit->value.i == 1;

    if (has_limit || s->before) return has_limit;
    if (s->values) return !s->values->next && !s->generator;
    return !s->group.count && (s->aggregates || !s->from.count);
}

/* Whether a source has at most one row. For a table, *out_term is the term that says so. */
static bool is_single_row(const struct select *core, const struct source *source,
                          struct expr **out_term)
{
    const struct select *select = source->with ? source->with->select : source->select;

    *out_term = NULL;
    if (source->lateral || source->is_call || source->join & JOIN_LEFT) return false;
    if (select) return !(source->with && source->with->recursive) && has_one_row(select);
    *out_term = find_key_term(core, source, core->where);
    for (const struct source *s = core->from.first; s && !*out_term; s = s->next)
        if (!(s->join & JOIN_LEFT)) *out_term = find_key_term(core, source, s->on);
    return *out_term != NULL;
}

/* SELECT operand FROM source WHERE term. NULL: it is not deterministic, or planning has failed. */
static struct select *select_operand(struct planner *planner, const struct source *source,
                                     struct expr *term, struct expr *operand)
{
    struct parse *p = planner->p;
    struct source alone = *source;
    struct select model = {.from = {&alone, &alone, 1}, .where = term, .at = operand->at,
                           .columns = sdb__plan_alloc(planner, 1, sizeof(struct fact)),
                           .column_count = 1};
    struct select *copy;

    alone.next = NULL;
    alone.on = NULL;
    alone.join = JOIN_INNER;
    model.result = sdb__parse_add(p, model.result, operand, (struct token){0});
    if (p->status != SDB_OK ||
        !sdb__expr_is_steady(&(struct expr){.kind = EXPR_EXISTS, .select = &model}, true))
        return NULL;
    *model.columns = (struct fact){.name = "", .used = true};
    copy = sdb__select_copy(p, &model);
    if (p->status != SDB_OK) return NULL;
    sdb__select_renumber(copy, copy->from.first, planner->next_source++);
    return copy;
}

struct operand_change {
    const struct expr *operand;
    struct select *select;
};

/* In ORDER BY, and in WHERE so that a threshold still has the same call. */
static bool replace_operand(void *context, struct expr *x)
{
    const struct operand_change *change = context;

    if (x->kind != EXPR_CALL || !x->function || !sdb__vector_find_distance(x->function->name))
        return true;
    for (struct item *arg = x->list.first; arg; arg = arg->next)
        if (sdb__expr_same(arg->expr, change->operand))
            *arg->expr = (struct expr){.kind = EXPR_SELECT, .select = change->select,
                                       .at = arg->expr->at};
    return true;
}

static bool has_vector_index(const struct planner *planner, const struct source *source)
{
    for (const struct index *i = source->table ? source->table->indexes : NULL; i; i = i->next)
        if (i->spec && sdb__method_of(planner->run->sql, i->spec, true) == &sdb__method_vector)
            return true;
    return false;
}

static void take_out_of_join(struct planner *planner, struct select *core, struct expr *operand,
                             const struct source *source, struct expr *term)
{
    struct parse *p = planner->p;
    struct operand_change change = {sdb__expr_copy(p, operand),
                                    select_operand(planner, source, term, operand)};
    struct expr *exists = sdb__parse_alloc(p, sizeof *exists);

    if (!change.select || p->status != SDB_OK) return;
    if (source->with) source->with->uses += 4; /* the search, the sort, a threshold and EXISTS */
    (void)sdb__expr_walk(core->order.first->expr, replace_operand, &change);
    (void)sdb__expr_walk(core->where, replace_operand, &change);
    /* Without that row, the search would go through the whole index for a match. */
    *exists = (struct expr){.kind = EXPR_EXISTS, .select = change.select, .at = operand->at};
    core->where = conjunction(p, core->where, exists);
}

bool sdb__vector_rewrite_select(struct planner *planner, struct select *core)
{
    const struct expr *call;

    if (core->from.count < 2 || !core->limit || !core->order.count || core->before ||
        !select_keeps_rows(core))
        return true;
    for (const struct source *s = core->from.first; s; s = s->next)
        if (s->join & JOIN_RIGHT) return true;
    call = sdb__monotonic_call(core->order.first->expr, &(bool){false});
    if (!call || call->list.count < 2 || !sdb__vector_find_distance(call->function->name))
        return true;
    for (int side = 0; side < 2; side++) {
        struct expr *first = call->list.first->expr, *second = call->list.first->next->expr, *term;
        const struct read_sources indexed = sources_of(core, side ? second : first);
        const struct read_sources query = sources_of(core, side ? first : second);

        if (!indexed.only || !query.only || query.has_several || indexed.only == query.only ||
            !has_vector_index(planner, indexed.only) || !is_single_row(core, query.only, &term))
            continue;
        take_out_of_join(planner, core, side ? first : second, query.only, term);
        break;
    }
    return planner->p->status == SDB_OK;
}
