/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_counter_keys.c: tells rate() and increase() which series each sample belongs to.
 *
 * If a counter comes from a series table or a rollup, the call gets a third argument: a hash of the
 * tags that the query does not group by. A subquery passes that hash on in a further column. If
 * that would change its rows, as under DISTINCT, the tags among its results are used instead.
 *
 *     SELECT increase(n, time) FROM http GROUP BY site
 *  -> SELECT increase(n, time, series_key(pod)) FROM http GROUP BY site
 *
 * The hash has 64 bits, so a group of a million series has a collision once in 30 million queries.
 *
 * Other sources declare no tags. The call gets each column that could be one, and fails if that
 * divides its samples (series_counter_watch.h).
 */
#include "engine/base/bytes.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/models/series/series_counter_watch.h"
#include "sql-lite-frontend/models/series/series_functions.h"
#include "sql-lite-frontend/models/series/series_plan.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/types/typed_expr.h"

enum { CTE_VISITS_MAX = 256 }; /* a search that needs more assumes that it would find a series */

static SERIES_SCALAR(hash_tags)
{
    uint64_t hash = 0;

    (void)call;
    for (unsigned i = 0; i < count; i++) {
        const struct value *v = args[i];

        hash = sdb__digest(&v->type, sizeof v->type, hash);
        if (value_is_bytes(v)) hash = sdb__digest(v->data, v->size, hash);
        else if (v->type == VALUE_INT) hash = sdb__digest(&v->i, sizeof v->i, hash);
        else if (v->type == VALUE_REAL) hash = sdb__digest(&v->r, sizeof v->r, hash);
    }
    *out = value_int((int64_t)hash);
    return SDB_OK;
}

static const struct function series_key = {.name = "series key", 0, ARGS_MOST, PURE, hash_tags};

/* The tags of the series that an expression of `core` reads, as columns of its sources. */
struct tag_search {
    struct planner *planner;
    const struct select *core;
    struct items tags;
    bool has_series;
    bool lacks_tag; /* a subquery hides one */
};

static bool find_tags(void *context, struct expr *x);

static void add_tag(struct tag_search *s, const struct source *source, unsigned column)
{
    struct parse *p = s->planner->p;
    struct fact *fact = &source->columns[column];
    const struct expr tag = {.kind = EXPR_COLUMN, .source = source->number, .column = (int)column,
                             .name = fact->name, .affinity = fact->affinity,
                             .collation = fact->collation, .strict = fact->strict};

    if (items_have(&s->tags, &tag)) return;
    fact->used = true;
    s->tags = sdb__parse_add(p, s->tags, sdb__expr_clone(p, &tag), (struct token){0});
}

static bool is_rollup(const struct planner *planner, const struct table *table)
{
    return table && table->spec &&
           sdb__method_of(planner->run->sql, table->spec, false) == &sdb__method_series_rollup;
}

struct series_search {
    const struct planner *planner;
    unsigned ctes;
};

static bool is_no_series(void *context, struct source *source)
{
    struct series_search *search = context;
    const struct with *with = source->with;

    if (!with) return !table_is_series(source->table) && !is_rollup(search->planner, source->table);
    return with->recursive || (++search->ctes <= CTE_VISITS_MAX &&
                               sdb__select_walk(with->select, is_no_series, NULL, search));
}

static bool may_read_series(const struct planner *planner, struct select *select)
{
    return !sdb__select_walk(select, is_no_series, NULL, &(struct series_search){planner, 0});
}

static void find_table_tags(struct tag_search *s, const struct source *source)
{
    const struct table *table = source->table;

    if (table_is_series(table)) {
        s->has_series = true;
        for (unsigned i = 0; i < table->column_count; i++)
            if (series_role_of(&table->columns[i]) == ROLE_TAG) add_tag(s, source, i);
    } else if (is_rollup(s->planner, table)) {
        s->has_series = true;
        for (unsigned i = 1; i <= sdb__series_rollup_tag_count(table); i++) add_tag(s, source, i);
    }
}

static bool has_groups(const struct select *core) { return core->aggregates || core->group.count; }

/* Which tags a key is made of. After grouping, only those that are grouped still have a value. */
enum key_tags { TAGS_ALL, TAGS_GROUPED, TAGS_NOT_GROUPED };

static struct expr *key_of_tags(const struct tag_search *s, enum key_tags which)
{
    struct parse *p = s->planner->p;
    struct expr key = {.kind = EXPR_CALL, .name = series_key.name, .function = &series_key};

    for (const struct item *i = s->tags.first; i; i = i->next)
        if (which == TAGS_ALL || items_have(&s->core->group, i->expr) == (which == TAGS_GROUPED))
            key.list = sdb__parse_add(p, key.list, i->expr, (struct token){0});
    if (!key.list.count) return sdb__expr_constant(p, value_int(0));
    /* A series has one key in all arms of a compound, however deeply they are nested. */
    if (key.list.count == 1 && key.list.first->expr->name == series_key.name)
        return key.list.first->expr;
    return sdb__expr_clone(p, &key);
}

/* ---- subqueries --------------------------------------------------------------------------- */

/* The copies of a select share their facts, so this makes a new array. */
static struct fact *with_key_fact(struct parse *p, const struct fact *facts, unsigned count)
{
    struct fact *all = sdb__parse_array(p, count + 1, sizeof *all);

    if (!all) return NULL;
    memcpy(all, facts, count * sizeof *all);
    all[count] = (struct fact){.name = series_key.name, .used = true};
    return all;
}

/* `arms` has a search for each arm of the subquery, the last one first. */
static void append_key(struct tag_search *s, struct source *source, const struct tag_search *arms)
{
    struct parse *p = s->planner->p;
    struct fact *facts = with_key_fact(p, source->columns, source->column_count);

    for (struct select *arm = source->select; arm; arm = arm->before, arms++) {
        struct fact *own = with_key_fact(p, arm->columns, arm->column_count);
        struct expr *key = key_of_tags(arms, has_groups(arm) ? TAGS_GROUPED : TAGS_ALL);

        assert(arm->column_count == source->column_count);
        arm->result = sdb__parse_add(p, arm->result, key, (struct token){0});
        if (p->status != SDB_OK) return;
        arm->result.last->name = series_key.name;
        arm->columns = own;
        arm->column_count++;
    }
    source->columns = facts;
    add_tag(s, source, source->column_count++);
}

static void use_result_tags(struct tag_search *s, const struct source *source,
                            const struct tag_search *arm)
{
    for (const struct item *tag = arm->tags.first; tag; tag = tag->next) {
        const struct item *i = arm->core->result.first;
        unsigned column = 0;

        for (; i && !sdb__expr_same(i->expr, tag->expr); i = i->next) column++;
        if (i) add_tag(s, source, column);
        else s->lacks_tag |= !has_groups(arm->core);
    }
}

static void find_subquery_tags(struct tag_search *s, struct source *source, int column)
{
    struct parse *p = s->planner->p;
    struct tag_search *arms, *series = NULL;
    bool takes_key = true;
    unsigned count = 0;

    for (const struct select *arm = source->select; arm; arm = arm->before) count++;
    arms = sdb__parse_array(p, count, sizeof *arms);
    count = 0;
    for (struct select *arm = source->select; arm && p->status == SDB_OK; arm = arm->before) {
        struct tag_search *inner = &arms[count++];

        *inner = (struct tag_search){.planner = s->planner, .core = arm};
        if (arm->from.first && may_read_series(s->planner, arm)) sdb__plan_flatten(s->planner, arm);
        if (arm->from.first && p->status == SDB_OK)
            (void)sdb__expr_walk(result_at(arm, column), find_tags, inner);
        if (inner->has_series) series = inner;
        s->lacks_tag |= inner->lacks_tag;
        takes_key &= inner->has_series && !arm->distinct &&
                     (!arm->before || arm->compound == COMPOUND_UNION_ALL);
    }
    if (!series || p->status != SDB_OK) return;
    s->has_series = true;
    if (takes_key) append_key(s, source, arms);
    else use_result_tags(s, source, series);
}

/* The other readers of a CTE expect its columns, so this one gets a copy. False: it cannot. */
static bool copy_cte(struct tag_search *s, struct source *source)
{
    struct with *with = source->with, own = *with;

    own.keeping = KEEP_NEVER;
    source->with = &own;
    if (sdb__expr_is_steady(&(struct expr){.kind = EXPR_EXISTS, .select = with->select}, true))
        sdb__plan_unfold(s->planner, source);
    if (!source->with) return true;
    source->with = with;
    return false;
}

static bool find_tags(void *context, struct expr *x)
{
    struct tag_search *s = context;
    struct source *source = sdb__series_source_of(s->core, x);

    if (!source) return true;
    if (source->with && !source->with->recursive &&
        may_read_series(s->planner, source->with->select))
        s->lacks_tag |= !copy_cte(s, source);
    if (source->with || s->planner->p->status != SDB_OK) return s->planner->p->status == SDB_OK;
    if (source->select) find_subquery_tags(s, source, x->column);
    else find_table_tags(s, source);
    return s->planner->p->status == SDB_OK;
}

/* ---- calls -------------------------------------------------------------------------------- */

static enum key_tags tags_for_call(const struct select *core, const struct expr *call)
{
    if (call->window) return has_groups(core) ? TAGS_GROUPED : TAGS_ALL;
    return core->rolled ? TAGS_ALL : TAGS_NOT_GROUPED;
}

/* Makes a call one of `rate` or `increase`, which take `added` after the time. */
static void extend_call(struct parse *p, struct expr *call, struct items added,
                        const struct function *rate, const struct function *increase)
{
    struct items args = {0};

    for (const struct item *i = call->list.first; i && p->status == SDB_OK; i = i->next) {
        args = sdb__parse_add(p, args, i->expr, (struct token){0});
        for (const struct item *k = args.count == 2 ? added.first : NULL; k; k = k->next)
            args = sdb__parse_add(p, args, k->expr, (struct token){0});
    }
    if (p->status != SDB_OK) return;
    call->list = args;
    call->function = call->function->finish == sdb__series_rate_finish ? rate : increase;
}

static void add_key(const struct tag_search *s, struct expr *call)
{
    struct parse *p = s->planner->p;
    struct expr *key = key_of_tags(s, tags_for_call(s->core, call));

    extend_call(p, call, sdb__parse_add(p, (struct items){0}, key, (struct token){0}),
                &sdb__series_keyed_rate, &sdb__series_keyed_increase);
}

static bool identifies_row(const struct table *table, int column)
{
    bool is_unique = column == table->rowid ||
                     (table->key_count == 1 && table->key[0].column == column);

    for (const struct index *i = table->indexes; i; i = i->next)
        is_unique |= i->unique && i->state == INDEX_READY && !i->where && i->count == 1 &&
                     i->parts[0].column == column;
    return is_unique;
}

/* A time does not name a counter, and neither does the key of the table that has the samples. */
static bool may_be_tag(const struct source *source, unsigned column)
{
    const struct fact *fact = &source->columns[column];
    struct strict type = fact->strict;

    if (fact->hidden || !fact->name || type.hint) return false;
    if (!type.type && fact->type && !sdb__strict_find_alias(fact->type, &type)) type = fact->strict;
    return !strict_is_temporal(type) &&
           !(source->table && !source->select && identifies_row(source->table, (int)column));
}

static bool is_other_column(void *context, struct expr *x)
{
    const struct expr *column = context;

    return x->kind != EXPR_COLUMN || x->source != column->source || x->column != column->column;
}

static bool find_possible_tags(void *context, struct expr *x);

static bool is_in_results(const struct select *arm, struct expr *column)
{
    const struct item *i = arm->result.first;

    while (i && sdb__expr_walk(i->expr, is_other_column, column)) i = i->next;
    return i != NULL;
}

/* `arms` is as for append_key(). An arm that has no tag of that name returns NULL for it. */
static void append_possible_tag(struct parse *p, struct source *source,
                                const struct tag_search *arms, const struct expr *tag)
{
    struct fact *facts = with_key_fact(p, source->columns, source->column_count);

    for (struct select *arm = source->select; arm; arm = arm->before, arms++) {
        struct fact *own = with_key_fact(p, arm->columns, arm->column_count);
        const struct item *i = arms->tags.first;

        assert(arm->column_count == source->column_count);
        while (i && sdb__name_compare(i->expr->name, tag->name) != 0) i = i->next;
        arm->result = sdb__parse_add(p, arm->result,
                                     i ? i->expr : sdb__expr_constant(p, value_null()),
                                     (struct token){0});
        if (p->status != SDB_OK) return;
        arm->result.last->name = tag->name;
        arm->columns = own;
        arm->column_count++;
    }
    facts[source->column_count].name = tag->name;
    facts[source->column_count++].strict = tag->strict;
    source->columns = facts;
}

/* Appends the possible tags that a subquery leaves out, if that cannot change its rows. */
static void expose_possible_tags(struct planner *planner, struct source *source, int column)
{
    struct parse *p = planner->p;
    struct tag_search *arms;
    unsigned count = 0;

    for (const struct select *arm = source->select; arm; arm = arm->before, count++)
        if (arm->distinct || has_groups(arm) || arm->values ||
            (arm->before && arm->compound != COMPOUND_UNION_ALL))
            return;
    arms = sdb__parse_array(p, count, sizeof *arms);
    count = 0;
    for (struct select *arm = source->select; arm && p->status == SDB_OK; arm = arm->before) {
        arms[count] = (struct tag_search){.planner = planner, .core = arm};
        if (arm->from.first) sdb__plan_flatten(planner, arm);
        if (arm->from.first && p->status == SDB_OK)
            (void)sdb__expr_walk(result_at(arm, column), find_possible_tags, &arms[count]);
        count++;
    }
    for (unsigned k = 0; k < count; k++)
        for (const struct item *i = arms[k].tags.first; i && p->status == SDB_OK; i = i->next)
            if (!is_in_results(arms[k].core, i->expr))
                append_possible_tag(p, source, arms, i->expr);
}

static bool find_possible_tags(void *context, struct expr *x)
{
    struct tag_search *s = context;
    struct source *source = sdb__series_source_of(s->core, x);

    if (source && source->with && !source->with->recursive) (void)copy_cte(s, source);
    if (source && source->select && !source->with)
        expose_possible_tags(s->planner, source, x->column);
    for (unsigned i = 0; source && i < source->column_count; i++)
        if (may_be_tag(source, i)) add_tag(s, source, i);
    return s->planner->p->status == SDB_OK;
}

static bool is_counter_call(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->function &&
           (x->function->finish == sdb__series_rate_finish ||
            x->function->finish == sdb__series_increase_finish);
}

static bool measures_other_column(void *column, struct expr *x)
{
    return (!is_counter_call(x) && !sdb__expr_calls(x, " sum total avg ")) ||
           !sdb__expr_same(x->list.first->expr, column);
}

/* Whether the query itself takes a column for a quantity, or the call computes with it. */
static bool is_measured(const struct select *core, const struct expr *call, struct expr *column)
{
    for (const struct item *i = core->result.first; i; i = i->next)
        if (!sdb__expr_walk(i->expr, measures_other_column, column)) return true;
    return !sdb__expr_walk(call->list.first->expr, is_other_column, column) ||
           !sdb__expr_walk(call->list.first->next->expr, is_other_column, column);
}

static void watch_possible_tags(struct tag_search *s, struct expr *call)
{
    struct parse *p = s->planner->p;
    const enum key_tags which = tags_for_call(s->core, call);
    struct expr *count = sdb__expr_constant(p, value_int(0));
    struct items added = sdb__parse_add(p, (struct items){0}, count, (struct token){0});

    (void)sdb__expr_walk(call->list.first->expr, find_possible_tags, s);
    for (const struct item *i = s->tags.first; i && p->status == SDB_OK; i = i->next) {
        const struct value name = value_text(i->expr->name, strlen(i->expr->name));
        struct expr *value = i->expr;

        if ((which != TAGS_ALL && items_have(&s->core->group, value) != (which == TAGS_GROUPED)) ||
            is_measured(s->core, call, value))
            continue;
        if (value->strict.type == STRICT_DECIMAL)
            value = sdb__expr_plain_cast(p, value, AFFINITY_NUMERIC);
        added = sdb__parse_add(p, added, sdb__expr_constant(p, name), (struct token){0});
        added = sdb__parse_add(p, added, value, (struct token){0});
        if (++count->value.i > WATCHED_COLUMNS_MAX)
            sdb__parse_fail(p, SDB_LIMIT, call->at, "%s() checks at most %d other columns for "
                            "tags; " COUNTER_SUBQUERY_ADVICE, call->name, WATCHED_COLUMNS_MAX);
    }
    if (added.count > 1)
        extend_call(p, call, added, &sdb__series_watched_rate, &sdb__series_watched_increase);
}

static bool key_counter(void *context, struct expr *x)
{
    struct tag_search s = *(const struct tag_search *)context;

    if (x->kind != EXPR_CALL || !x->function || x->function->step != sdb__series_counter_step)
        return true;
    (void)sdb__expr_walk(x->list.first->expr, find_tags, &s);
    if (s.has_series) add_key(&s, x);
    else if (s.planner->p->status == SDB_OK) watch_possible_tags(&s, x);
    if (s.lacks_tag)
        sdb__parse_fail(s.planner->p, SDB_INVALID, x->at, "%s() would mix several series, because "
                        "a subquery hides a tag; select all tags in it", x->name);
    return s.planner->p->status == SDB_OK;
}

void sdb__series_key_counters(struct planner *planner, struct select *core)
{
    struct tag_search search = {.planner = planner, .core = core};

    for (const struct item *i = core->result.first; i; i = i->next)
        (void)sdb__expr_walk(i->expr, key_counter, &search);
    for (const struct item *i = core->order.first; i; i = i->next)
        (void)sdb__expr_walk(i->expr, key_counter, &search);
    (void)sdb__expr_walk(core->having, key_counter, &search);
}
