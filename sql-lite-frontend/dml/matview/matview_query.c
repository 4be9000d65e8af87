/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_query.c: splits a resolved query at its aggregation.
 *
 *     query    SELECT k, sum(x) / 2 FROM t WHERE x > 0 GROUP BY k HAVING max(y) > 1
 *     input    SELECT k, x, y FROM t WHERE x > 0
 *     output   SELECT key, sum / 2 FROM store WHERE max > 1
 *
 * It moves resolved expressions and writes no SQL, so types, collations and the dialect are those
 * of the definition. The order of keys and states is part of the file format.
 */
#include "sql-lite-frontend/dml/matview/matview_query.h"

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/dml/matview/matview_inputs.h"
#include "sql-lite-frontend/func/moving_aggregates.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/resolve/unknown_collation.h"
#include "sql-lite-frontend/types/typed_expr.h"
#include "sql-lite-frontend/types/typing.h"

enum { STATES_MAX = 256 };

struct splitter {
    struct parse *p;
    struct matview_query *query;
    struct items keys, arguments;
    char *states;
};

static void add_input(struct parse *p, struct items *list, struct expr *x)
{
    *list = sdb__parse_add(p, *list, x, (struct token){0});
    if (p->status == SDB_OK) list->last->name = "";
}

/* Replaces `x` with a column of the store that compares as `x` did. */
static void read_from_store(const struct splitter *s, struct expr *x, unsigned column)
{
    bool is_written;
    const uint8_t collation = (uint8_t)sdb__expr_collation(x, &is_written);

    *x = (struct expr){.kind = EXPR_COLUMN, .source = s->query->store, .column = (int)column,
                       .affinity = (uint8_t)sdb__expr_affinity(x), .collation = collation,
                       .was_computed = !sdb__expr_has_collation(x), .strict = x->strict,
                       .name = x->name ? x->name : "", .at = x->at};
    if (is_written)
        *x = (struct expr){.kind = EXPR_COLLATE, .collation = collation, .strict = x->strict,
                           .left = sdb__expr_clone(s->p, x), .at = x->at};
}

static bool is_from_store(const struct splitter *s, const struct expr *x)
{
    x = without_collate(x);
    return x->kind == EXPR_COLUMN && x->source == s->query->store;
}

/* The same for `x` under GROUP BY x COLLATE c. The column has the collation of the key. */
static void read_key_from_store(const struct splitter *s, struct expr *x, unsigned column,
                                const struct expr *key)
{
    bool is_written;
    const uint8_t collation = (uint8_t)sdb__expr_collation(key, &is_written);

    read_from_store(s, x, column);
    if (x->collation == collation) return;
    if (x->kind == EXPR_COLUMN)
        *x = (struct expr){.kind = EXPR_COLLATE, .collation = x->collation, .was_column = true,
                           .strict = x->strict, .left = sdb__expr_clone(s->p, x), .at = x->at};
    x->left->collation = collation;
}

/* A result of the view is a plain column if it can be, so that queries can search by it. */
static void simplify_result(struct expr *x)
{
    const struct expr *column = without_collate(x);

    if (column->kind != EXPR_COLUMN || column->collation != x->collation) return;
    if (column != x) *x = *column;
    x->was_computed = false;
}

/* ---- aggregates --------------------------------------------------------------------------- */

static const struct maintained_aggregate {
    const char *name;
    enum state_kind kind;
    unsigned result;
} maintained_aggregates[] = {
    {"count", STATE_COUNT, 0},          {"sum", STATE_SUM, OUTCOME_SUM},
    {"avg", STATE_SUM, OUTCOME_AVG},    {"total", STATE_SUM, OUTCOME_TOTAL},
    {"decimal_sum", STATE_DECIMAL, 0},  {"min", STATE_EXTREME, 0},
    {"max", STATE_EXTREME, 1},          {NULL, STATE_COUNT, 0}};

/* The argument, or NULL for a row that FILTER rejects. */
static struct expr *filtered_argument(struct parse *p, const struct expr *call)
{
    struct expr *x = expr_arg_count(call) ? sdb__expr_copy(p, call->list.first->expr)
                                          : sdb__expr_constant(p, value_int(1));
    struct expr choice = {.kind = EXPR_CASE};
    bool is_written;

    if (!call->filter || p->status != SDB_OK) return x;
    add_input(p, &choice.list, sdb__expr_copy(p, call->filter));
    add_input(p, &choice.list, x);
    return sdb__expr_clone(p, &(struct expr){
        .kind = EXPR_COLLATE, .collation = (uint8_t)sdb__expr_collation(x, &is_written),
        .left = sdb__expr_clone(p, &choice)});
}

static void split_aggregate(struct splitter *s, struct expr *call)
{
    const struct maintained_aggregate *a = maintained_aggregates;
    struct expr *argument = filtered_argument(s->p, call);
    const struct item *same = s->arguments.first;
    unsigned state = 0;
    bool exists;

    while (a->name && call->function != sdb__function_find(NULL, a->name, 1, &exists)) a++;
    if (!a->name) sdb__matview_refuse(s->p, "an unsupported aggregate", call->function->name);
    if (call->distinct && a->kind != STATE_EXTREME)
        sdb__matview_refuse(s->p, "an aggregate with DISTINCT", call->name);
    if (s->p->status != SDB_OK) return;
    for (; same; same = same->next, state++)
        if (s->states[state] == (char)a->kind && sdb__expr_same(same->expr, argument)) break;
    if (state == STATES_MAX) {
        sdb__parse_fail(s->p, SDB_LIMIT, NOWHERE, "more than %d aggregates", STATES_MAX);
        return;
    }
    if (!same) add_input(s->p, &s->arguments, argument);
    s->states[state] = (char)a->kind;
    read_from_store(s, call, s->keys.count + state * STATE_RESULTS + a->result);
}

/* ---- the three shapes --------------------------------------------------------------------- */

/* Rewrites an expression that is computed from groups. */
static bool split_grouped(void *context, struct expr *x)
{
    struct splitter *s = context;
    const struct item *key = s->keys.first;
    unsigned column = 0;

    if (s->p->status != SDB_OK) return false;
    if (x->kind == EXPR_VALUE || sdb__expr_is_check(x) || is_from_store(s, x)) return true;
    for (; key && !sdb__expr_same(without_collate(key->expr), x); key = key->next) column++;
    if (key)
        read_key_from_store(s, x, column, key->expr);
    else if (x->kind == EXPR_CALL && !x->function->scalar)
        split_aggregate(s, x);
    else if (x->kind == EXPR_COLUMN)
        sdb__matview_refuse(s->p, "a column that is neither grouped nor aggregated",
                            x->name ? x->name : "");
    return s->p->status == SDB_OK;
}

/* Whether a group has only one row of a source. SQLite lets other primary keys repeat NULL. */
static bool is_row_grouped(const struct items *keys, const struct source *source)
{
    const struct table *table = source->table;
    const bool forbids_null = table->without_rowid || table->strict;
    bool has_key = false;

    for (int i = 0; i < (int)table->column_count; i++) {
        const struct expr column = {.kind = EXPR_COLUMN, .source = source->number, .column = i};

        if (!table->columns[i].is_key) continue;
        if (i != table->rowid && !forbids_null) return false;
        /* The key may have a collation that is finer than its column's. */
        if (!items_have(keys, &column) || source->columns[i].collation == ORDERED_NOCASE ||
            source->columns[i].collation == ORDERED_RTRIM)
            return false;
        has_key = true;
    }
    return has_key;
}

/* A column that a grouped primary key determines becomes a key too, which splits no group. */
static void add_determined_keys(struct splitter *s, const struct select *select, struct expr *x)
{
    if (!x || s->p->status != SDB_OK || items_have(&s->keys, x) ||
        (x->kind == EXPR_CALL && !x->function->scalar))
        return;
    for (const struct source *t = select->from.first; t && x->kind == EXPR_COLUMN; t = t->next)
        if (t->number == x->source && is_row_grouped(&select->group, t))
            add_input(s->p, &s->keys, sdb__expr_copy(s->p, x));
    add_determined_keys(s, select, x->left);
    for (const struct item *i = x->list.first; i; i = i->next)
        add_determined_keys(s, select, i->expr);
    add_determined_keys(s, select, x->right);
}

static void split_groups(struct splitter *s, struct select *select, const struct items *keys)
{
    *s->query->layout.shape = MATVIEW_GROUPS;
    s->query->group_terms = keys->count;
    for (const struct item *i = keys->first; i; i = i->next)
        add_input(s->p, &s->keys, sdb__expr_copy(s->p, i->expr));
    for (const struct item *i = select->result.first; i; i = i->next)
        add_determined_keys(s, select, i->expr);
    add_determined_keys(s, select, select->having);
    for (const struct item *i = select->order.first; i; i = i->next)
        add_determined_keys(s, select, i->expr);
    for (const struct item *i = select->result.first; i; i = i->next)
        (void)sdb__expr_walk(i->expr, split_grouped, s);
    (void)sdb__expr_walk(select->having, split_grouped, s);
    for (const struct item *i = select->order.first; i; i = i->next)
        (void)sdb__expr_walk(i->expr, split_grouped, s);
}

static void split_rows(struct splitter *s, const struct items *list)
{
    *s->query->layout.shape = MATVIEW_ROWS;
    for (const struct item *i = list->first; i && s->p->status == SDB_OK; i = i->next) {
        if (is_from_store(s, i->expr)) continue; /* ORDER BY shares it with the result */
        add_input(s->p, &s->keys, sdb__expr_copy(s->p, i->expr));
        read_from_store(s, i->expr, s->keys.count - 1);
    }
}

static void split_maintained(struct splitter *s, struct resolver *r, struct select *select)
{
    struct select *input = sdb__parse_alloc(s->p, sizeof *input);

    if (select->aggregates || select->group.count) {
        split_groups(s, select, &select->group);
    } else if (select->distinct) {
        split_groups(s, select, &select->result);
        select->distinct = false;
    } else {
        split_rows(s, &select->result);
        split_rows(s, &select->order);
    }
    if (s->p->status != SDB_OK) return;
    *input = (struct select){.result = s->keys, .from = select->from, .where = select->where,
                             .names = select->names, .is_part = true,
                             .is_standard = select->is_standard};
    if (s->arguments.count) input->result = sdb__parse_append(s->keys, s->arguments);
    sdb__resolve_facts(r, input);
    for (const struct item *i = select->result.first; i; i = i->next) simplify_result(i->expr);
    select->from = (struct sources){0};
    select->where = select->having;
    select->having = NULL;
    select->group = (struct items){0};
    select->aggregates = false;
    s->query->input = input;
    s->query->output = select;
}

static void split_snapshot(struct splitter *s, struct select *select)
{
    struct select *output = sdb__parse_alloc(s->p, sizeof *output);

    *s->query->layout.shape = MATVIEW_SNAPSHOT;
    for (unsigned i = 0; i < select->column_count; i++) {
        const struct fact *fact = &select->columns[i];

        add_input(s->p, &s->keys, sdb__expr_clone(s->p, &(struct expr){
            .kind = EXPR_COLUMN, .source = s->query->store, .column = (int)i, .name = fact->name,
            .affinity = fact->affinity, .collation = fact->collation, .strict = fact->strict}));
    }
    *output = (struct select){.result = s->keys, .columns = select->columns,
                              .column_count = select->column_count,
                              .reads_typed_table = select->reads_typed_table};
    s->query->input = select;
    s->query->output = output;
}

static void finish_layout(const struct splitter *s)
{
    struct matview_layout *layout = &s->query->layout;
    const struct select *input = s->query->input;
    char *collations = sdb__parse_array(s->p, input->column_count + 1, 1);

    assert(input->column_count == s->keys.count + s->arguments.count);
    for (unsigned i = 0; collations && i < input->column_count; i++) {
        const int collation = *layout->shape == MATVIEW_SNAPSHOT ? 0 : input->columns[i].collation;

        collations[i] = (char)(MATVIEW_FIRST_COLLATION + collation);
    }
    layout->collations = collations;
    layout->states = s->states;
    layout->key_count = s->keys.count;
    layout->state_count = s->arguments.count;
    if (matview_column_count(layout) >= COLUMNS_MOST)
        sdb__parse_fail(s->p, SDB_LIMIT, NOWHERE, "more than %d stored columns, counting %d for "
                        "each aggregate", COLUMNS_MOST - 1, STATE_RESULTS);
}

/* ---- resolving ---------------------------------------------------------------------------- */

/* Stored rows cannot be computed again without a column that the authorizer hides. */
static sdb_verdict deny_if_ignored(void *context, const sdb_access *access)
{
    const struct guard *guard = context;
    const sdb_verdict verdict = guard->fn(guard->context, access);

    return verdict == SDB_IGNORE ? SDB_DENY : verdict;
}

static void resolve_definition(struct resolver *r, struct select *select)
{
    const struct guard *outer = r->guard;
    const struct guard strict = {deny_if_ignored, (void *)outer, outer && outer->is_sqlite};

    if (outer) r->guard = &strict;
    sdb__resolve_select(r, select, NULL, NULL);
    sdb__collation_check_result(r, select);
    r->guard = outer;
}

/*
 * After the query has failed to resolve: parses it again, and tries the names of release 0.6.0
 * (resolve/from_columns.h). Returns the first error if that succeeds. Otherwise that error stands.
 */
static APART const char *resolve_with_old_names(struct resolver *r)
{
    struct parse *p = r->p;
    const char *error = sdb__string_keep(p->arena, sdb_errmsg(), strlen(sdb_errmsg()));
    size_t size;

    assert(p->status == SDB_INVALID && !r->has_old_names);
    if (!error) {
        p->status = SDB_NOMEM;
        return NULL;
    }
    sdb__status_aside_begin();
    r->has_old_names = true;
    p->status = sdb__parse_statement(p->arena, p->text, (size_t)(p->end - p->text), p, &size);
    if (p->status == SDB_OK) resolve_definition(r, p->statement->definition->select);
    sdb__status_aside_end();
    if (p->status == SDB_OK) return error;
    p->status = p->status == SDB_NOMEM ? FAIL(SDB_NOMEM, "out of memory resolving the view")
                                       : SDB_INVALID;
    return NULL;
}

static bool has_no_refusal(void *query, struct expr *x)
{
    struct matview_query *q = query;

    if (x->kind == EXPR_CALL && x->function == &sdb__typed_ops[TYPED_ERROR])
        q->refusal = sdb__expr_refusal(x);
    return !q->refusal;
}

static sdb_status split_view(struct resolver *r, struct matview_query *out)
{
    const struct definition *d = r->p->statement->definition;
    const bool is_maintained = d->materialization == MATERIALIZED_CURRENT;
    struct splitter s = {r->p, out, .states = sdb__parse_array(r->p, STATES_MAX + 1, 1)};

    *out = (struct matview_query){.store = r->next_source++};
    r->is_materialized = true;
    r->has_old_names = false; /* a view that reads this one may have them */
    r->builtins_only = r->is_maintained = is_maintained;
    if (is_maintained) sdb__matview_check_syntax(r, d->select);
    TRY(r->p->status);
    resolve_definition(r, d->select);
    if (r->p->status == SDB_INVALID) out->name_error = resolve_with_old_names(r);
    TRY(r->p->status);
    d = r->p->statement->definition;
    if (d->keys.count && d->keys.count != d->select->column_count)
        sdb__parse_fail(r->p, SDB_INVALID, NOWHERE, "expected %u columns but got %u", d->keys.count,
                        d->select->column_count);
    if (is_maintained) sdb__matview_check_resolved(r, d->select);
    TRY(r->p->status);
    if (is_maintained) (void)sdb__select_walk(d->select, NULL, has_no_refusal, out);
    if (is_maintained) split_maintained(&s, r, d->select);
    else split_snapshot(&s, d->select);
    TRY(r->p->status);
    finish_layout(&s);
    if (is_maintained) sdb__matview_check_split(r->p, out);
    out->next_source = r->next_source;
    return r->p->status;
}

sdb_status sdb__matview_query(struct arena *arena, const struct schema *schema,
                              const struct table *view, const struct guard *guard, int first_source,
                              struct matview_query *out)
{
    struct parse p;
    struct resolver r = {.p = &p, .schema = schema, .next_source = first_source, .guard = guard,
                         .only = resolver_only(view->database), .within = view->name,
                         .at.queries = 1, .view_queries = 1};
    size_t size;

    TRY(sdb__parse_statement(arena, view->text, strlen(view->text), &p, &size));
    TRY(split_view(&r, out));
    if (*out->layout.shape == MATVIEW_SNAPSHOT) return SDB_OK;
    sdb__matview_order_filters(&p, out);
    if (p.status == SDB_OK) sdb__matview_plan_inputs(&r, out);
    return p.status;
}

/* ---- the store as a source ---------------------------------------------------------------- */

struct store_source {
    struct source source;
    struct matview_store_table store;
    struct method_spec spec;
    const char *args[3];
    struct matview_query query;
};

static bool describe_store_column(void *context, struct expr *x)
{
    const struct source *source = context;

    if (x->kind != EXPR_COLUMN) return true;
    assert(x->source == source->number && (unsigned)x->column < source->column_count);
    source->columns[x->column] = (struct fact){.name = x->name, .affinity = x->affinity,
                                               .collation = x->collation, .strict = x->strict,
                                               .used = true};
    return true;
}

struct select *sdb__matview_resolve(struct resolver *r, const struct source *named,
                                    const struct table *view)
{
    struct store_source *s = sdb__parse_array(r->p, 1, sizeof *s);

    if (!s || split_view(r, &s->query) != SDB_OK) return NULL;
    s->args[0] = s->query.layout.shape;
    s->args[1] = s->query.layout.collations;
    s->args[2] = s->query.layout.states;
    s->spec = (struct method_spec){.name = sdb__matview_method.name, .args = s->args,
                                   .arg_count = sizeof s->args / sizeof *s->args};
    s->store = (struct matview_store_table){
        .table = {.name = view->name, .text = view->text, .schema = view->schema, .id = view->id,
                  .database = view->database, .rowid = ROWID, .keyspace = view->keyspace,
                  .spec = &s->spec, .method = &sdb__virtual_tables},
        .keys = sdb__matview_own_key(r->p, &s->query.layout),
        .indexed_by = named->indexed_by, .not_indexed = named->not_indexed};
    if (s->store.keys) s->store.keys->next = sdb__matview_index_keys(r->p, view, &s->query);
    if (r->p->status != SDB_OK) return NULL;
    r->p->status = sdb__method_connect(r->schema, r->p->arena, &s->store.table, NULL);
    if (r->p->status != SDB_OK) return NULL;
    s->source = (struct source){
        .name = view->name, .number = s->query.store, .table = &s->store.table,
        .column_count = s->store.table.column_count,
        .columns = sdb__parse_array(r->p, s->store.table.column_count, sizeof(struct fact))};
    if (!s->source.columns) return NULL;
    for (unsigned i = 0; i < s->source.column_count; i++) s->source.columns[i].name = "";
    s->query.output->from = (struct sources){&s->source, &s->source, 1};
    (void)sdb__select_walk(s->query.output, NULL, describe_store_column, &s->source);
    return s->query.output;
}
