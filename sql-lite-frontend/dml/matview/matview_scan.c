/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_scan.c: the access method that reads a view's store as a table.
 *
 * Its columns are the keys, STATE_RESULTS for each state, and a primary key. Its arguments are the
 * strings of the layout. A path follows the store's own key or an index: equalities fix its leading
 * parts, comparisons bound the next one, and the following ones may give the order. SQL checks all
 * terms again.
 */
#include <math.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/matview/matview_query.h"
#include "sql-lite-frontend/dml/matview/matview_rows.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/plan/cost.h"

enum {
    ASSUMED_ENTRIES = 100,
    BOUND_SHARE = 8 /* an unknown bound leaves one in so many rows */
};

struct view_path {
    const struct matview_store_table *store;
    const struct matview_key *key;
    unsigned fixed; /* parts */
    bool has_lower, has_upper;
    struct matview_order order;
    unsigned sorted; /* terms of ORDER BY */
    double rows, cost;
};

struct view_cursor {
    const struct instance *instance;
    struct matview_rows rows;
    int64_t copies; /* of the current row that are still to be returned */
    uint64_t checked_run; /* 1 + the run that has checked the origin of the rows */
};

static struct matview_layout layout_of_instance(const struct instance *instance)
{
    const char *const *args = instance->args;
    const unsigned states = (unsigned)strlen(args[2]);

    return (struct matview_layout){
        {*args[0]}, args[1], args[2], (unsigned)strlen(args[1]) - states, states};
}

static sdb_status open_view(struct instance *instance, bool is_new)
{
    const struct matview_layout layout = layout_of_instance(instance);
    struct sql_text text = {.allocator = instance->allocator};
    sdb_status status;
    char name[16];

    (void)is_new;
    sdb__text_add(&text, "CREATE TABLE stored(");
    for (unsigned i = 0; i < matview_column_count(&layout); i++) {
        (void)snprintf(name, sizeof name, "c%u, ", i);
        sdb__text_add(&text, name);
    }
    sdb__text_add(&text, "id PRIMARY KEY) WITHOUT ROWID");
    sdb__text_add_bytes(&text, "", 1);
    status = text.status;
    if (status == SDB_OK) status = sdb__method_declare(instance, (const char *)text.buffer.data);
    sdb__buffer_done(text.allocator, &text.buffer);
    return status;
}

static void close_view(struct instance *instance)
{
    (void)instance;
}

/* ---- planning ----------------------------------------------------------------------------- */

static uint64_t estimate_view(struct instance *instance)
{
    static const uint8_t tag = MATVIEW_GROUP;
    const sdb_range range = {.prefix = {&tag, 1}};
    uint64_t count = 0;

    ASIDE(sdb_count_approx(instance->keyspaces[0], &range, &count));
    return count > ASSUMED_ENTRIES ? count : ASSUMED_ENTRIES;
}

static const struct matview_store_table *store_of(const struct source *source)
{
    assert(source->table->spec->name == sdb__matview_method.name);
    return (const struct matview_store_table *)source->table;
}

static bool move_to_source(void *number, struct expr *x)
{
    if (x->kind == EXPR_COLUMN) x->source = *(const int *)number;
    return true;
}

/* Copies of a query, as for the uses of a CTE, share the keys but not the source's number. */
static int number_indexed_result(const struct source *source, const struct expr *x)
{
    int number = source->number;

    for (const struct matview_key *key = store_of(source)->keys->next; key; key = key->next)
        for (unsigned i = 0; i < key->count; i++) {
            (void)sdb__expr_walk(key->parts[i].expr, move_to_source, &number);
            if (sdb__expr_same(key->parts[i].expr, without_collate(x))) return key->parts[i].column;
        }
    return ROWID - 1;
}

static bool is_term_of(const struct method_term *t, const struct matview_part *part)
{
    return t->column == part->column && t->usable && !t->converts_column &&
           (t->op == TERM_IS_NULL || t->op == TERM_NOT_NULL || t->collation == part->collation);
}

static struct method_term *find_equality(const struct method_path *path,
                                         const struct matview_part *part)
{
    for (struct method_term *t = path->terms; t < path->terms + path->term_count; t++)
        if ((t->op == TERM_EQ || t->op == TERM_IS || t->op == TERM_IS_NULL) && is_term_of(t, part))
            return t;
    return NULL;
}

/* IS NOT NULL counts only beside an order, where min() needs it. */
static bool is_bound(const struct method_term *t, const struct view_path *v)
{
    return v->fixed < v->key->count && is_term_of(t, &v->key->parts[v->fixed]) &&
           ((t->op >= TERM_LT && t->op <= TERM_GE) || (t->op == TERM_NOT_NULL && v->order.count));
}

/* While planning, only literals are known, and lack their affinity. SDB_END: it is not known. */
static sdb_status read_operand(const struct method_path *path, const struct method_term *t,
                               const struct matview_part *part, struct value *out)
{
    enum affinity affinity;

    if (t->arg_count && !t->args[0]) return SDB_END;
    *out = t->arg_count ? *t->args[0] : value_null();
    if (path->verdict == PATH_FOUND) return SDB_OK;
    affinity = part->expr ? sdb__expr_affinity(part->expr)
                          : (enum affinity)path->source->columns[part->column].affinity;
    return sdb__value_apply(path->arena, affinity, out);
}

static sdb_status set_range(const struct method_path *path, const struct view_path *v,
                            struct matview_range *range)
{
    static const uint8_t tag = MATVIEW_GROUP;
    const struct matview_part *part = v->key->parts;
    const struct value null = value_null();
    bool equals_null = false;
    struct value value;

    range->is_shortened = !v->key->index;
    TRY(sdb__matview_range_begin(range, (sdb_slice){&tag, 1}));
    for (; part < v->key->parts + v->fixed; part++) {
        const struct method_term *t = find_equality(path, part);

        TRY(read_operand(path, t, part, &value));
        TRY(sdb__matview_range_fix(range, &value, (enum ordered_text)part->collation));
        equals_null |= t->op == TERM_EQ && value.type == VALUE_NULL;
    }
    if (equals_null) range->upper.size = 0; /* no key is below that */
    for (const struct method_term *t = path->terms; t < path->terms + path->term_count; t++) {
        if (!is_bound(t, v)) continue;
        TRY(sdb__matview_range_bound(range, &null, ORDERED_BYTES, false, false));
        if (!t->arg_count) continue;
        TRY(read_operand(path, t, part, &value));
        TRY(sdb__matview_range_bound(range, &value, (enum ordered_text)part->collation,
                                     t->op <= TERM_LE || value.type == VALUE_NULL,
                                     t->op == TERM_LE || t->op == TERM_GE));
    }
    return SDB_OK;
}

/* A term on a fixed part, or on one that is sorted already, changes nothing. */
static void match_orders(const struct method_path *path, struct view_path *v)
{
    for (const struct method_term *t = path->orders; t < path->orders + path->order_count; t++) {
        const unsigned next = v->fixed + v->order.count;
        unsigned at = 0;

        while (at < v->key->count && !is_term_of(t, &v->key->parts[at])) at++;
        if (t->op != TERM_COLUMN || at > next || at == v->key->count ||
            v->order.count == MATVIEW_LEVELS_MAX)
            return;
        if (at == next)
            v->order.levels[v->order.count++] =
                (struct matview_level){t->collation, t->descending, t->nulls_last};
        v->sorted++;
    }
}

/*
 * Counts the entries of a range in the latest commit. It leaves v->rows if an operand is not known,
 * or if the index or view was dropped after the snapshot of the transaction.
 */
static sdb_status count_range(const struct instance *instance, const struct method_path *path,
                              struct view_path *v)
{
    struct matview_range range = {.allocator = instance->allocator};
    sdb_status status = set_range(path, v, &range);
    const sdb_slice lower = matview_slice(&range.lower), upper = matview_slice(&range.upper);
    uint64_t count = 0;

    if (status == SDB_OK && !sdb__matview_range_is_empty(&range))
        status = sdb_count_approx(v->key->index ? v->key->index->keyspace : instance->keyspaces[0],
                                  &(sdb_range){.lower = &lower, .upper = &upper}, &count);
    if (status == SDB_OK) v->rows = fmin(fmax((double)count, 1), path->table_rows);
    sdb__matview_range_done(&range);
    return status == SDB_END || status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status follow_key(const struct instance *instance, const struct method_path *path,
                             const struct matview_key *key, struct view_path *v)
{
    const bool is_unique = key->index ? key->index->unique
                                      : key->count == layout_of_instance(instance).key_count;

    *v = (struct view_path){.key = key};
    while (v->fixed < key->count && find_equality(path, &key->parts[v->fixed])) v->fixed++;
    match_orders(path, v);
    for (const struct method_term *t = path->terms; t < path->terms + path->term_count; t++) {
        v->has_lower |= (t->op == TERM_GT || t->op == TERM_GE) && is_bound(t, v);
        v->has_upper |= (t->op == TERM_LT || t->op == TERM_LE) && is_bound(t, v);
    }
    v->rows = v->fixed == key->count && is_unique ? 1
                                                  : pow(path->table_rows, 1.0 / (1 + 2 * v->fixed));
    v->rows = fmax(v->rows / pow(BOUND_SHARE, v->has_lower + v->has_upper), 1);
    if ((v->has_lower || v->has_upper || (key->index && v->fixed)) &&
        path->table_rows > ASSUMED_ENTRIES)
        TRY(count_range(instance, path, v));
    v->cost = SEEK_COST + v->rows * (VIEW_ENTRY_COST + (key->index ? FETCH_COST : 0));
    return SDB_OK;
}

/* The cost of a path and of any sort, if `results` of its rows satisfy the query. */
static double cost_with_order(const struct method_path *path, const struct view_path *v,
                              double results)
{
    const double sorting = v->sorted < path->order_count ? results * VIEW_SORT_COST : 0;
    const double share = v->order.count && path->limit > 0 ? fmin(path->limit / results, 1) : 1;

    return (v->cost + sorting) * share;
}

static bool may_follow(const struct method_path *path, const struct matview_key *key)
{
    const struct matview_store_table *store = store_of(path->source);

    if (!key->index) return true;
    if (key->locks_groups && path->run->exact_like) return false; /* it may hold other results */
    return !store->not_indexed &&
           (!store->indexed_by || sdb__name_compare(store->indexed_by, key->index->name) == 0);
}

static sdb_status choose_path(const struct instance *instance, const struct method_path *path,
                              struct view_path *best)
{
    const struct matview_store_table *store = store_of(path->source);
    struct view_path v;
    double results;

    TRY(follow_key(instance, path, store->keys, best));
    results = best->rows;
    for (const struct matview_key *key = store->keys->next; key && path->order_count;
         key = key->next) {
        TRY(follow_key(instance, path, key, &v));
        results = fmin(results, v.rows);
    }
    for (const struct matview_key *key = store->keys->next; key; key = key->next) {
        if (!may_follow(path, key)) continue;
        TRY(follow_key(instance, path, key, &v));
        if (store->indexed_by ||
            cost_with_order(path, &v, results) < cost_with_order(path, best, results))
            *best = v;
    }
    return SDB_OK;
}

static sdb_status describe_path(struct method_path *path, const struct view_path *v)
{
    struct sql_text text = {.allocator = path->arena->allocator};
    const bool is_bounded = v->has_lower || v->has_upper;

    sdb__text_add(&text, v->key->index ? "materialized, by index " : "materialized");
    if (v->key->index) sdb__text_add(&text, v->key->index->name);
    if (v->fixed || is_bounded)
        sdb__text_add(&text, is_bounded ? ", by key range" : v->key->index ? "" : ", by key");
    if (v->order.count) sdb__text_add(&text, ", in order");
    return sdb__text_keep(&text, path->arena, &path->description);
}

static sdb_status plan_view_scan(struct instance *instance, struct method_path *path)
{
    struct view_path *v = sdb__arena_alloc(path->arena, sizeof *v);

    if (!v) return SDB_NOMEM;
    TRY(choose_path(instance, path, v));
    for (unsigned i = 0; i < v->fixed; i++) find_equality(path, &v->key->parts[i])->used = true;
    for (struct method_term *t = path->terms; t < path->terms + path->term_count; t++)
        t->used |= is_bound(t, v);
    v->store = store_of(path->source);
    path->data = v;
    path->sorted = v->sorted;
    path->rows = v->rows;
    path->cost = v->cost;
    path->verdict = PATH_FOUND;
    return describe_path(path, v);
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status start_view_scan(struct instance *instance, const struct method_scan *scan,
                                  void **cursor)
{
    const struct view_path *v = scan->path->data;
    struct view_cursor *c = *cursor;

    if (!c) {
        const struct matview_layout layout = layout_of_instance(instance);

        *cursor = c = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
        if (!c) return SDB_NOMEM;
        c->instance = instance;
        TRY(sdb__matview_rows_init(&c->rows, instance->allocator, &layout, instance->keyspaces[0]));
    }
    c->copies = 0;
    if (v->store->check_origin && c->checked_run != scan->run->runs + 1) {
        TRY(v->store->check_origin(scan->run, &v->store->table));
        c->checked_run = scan->run->runs + 1;
    }
    TRY(set_range(scan->path, v, &c->rows.walk.range));
    return sdb__matview_rows_start(&c->rows, scan->run, scan->txn, v->key->index, &v->order);
}

static sdb_status read_primary_key(struct view_cursor *c, struct arena *texts, struct value *out)
{
    struct buffer *key = &c->rows.spare;

    key->size = 0;
    TRY(sdb__buffer_append(c->instance->allocator, key, c->rows.identity.data,
                           c->rows.identity.size));
    TRY(sdb__ordered_int(c->instance->allocator, key, c->copies));
    *out = value_blob(key->data, key->size);
    return sdb__value_keep(texts, out);
}

static sdb_status next_view_rows(void *cursor, struct method_batch *batch)
{
    struct view_cursor *c = cursor;
    const unsigned width = matview_column_count(&c->rows.layout);

    for (; batch->count < batch->want; batch->count++, c->copies--) {
        if (!c->copies) {
            const sdb_status status = sdb__matview_rows_next(&c->rows);

            if (status != SDB_OK) return status == SDB_END && batch->count ? SDB_OK : status;
            c->copies = *c->rows.layout.shape == MATVIEW_GROUPS ? 1 : c->rows.inputs;
        }
        for (unsigned i = 0; i < width; i++)
            if (batch->columns[i])
                TRY(sdb__matview_rows_column(&c->rows, i, batch->texts,
                                             &batch->columns[i][batch->count]));
        if (batch->columns[width])
            TRY(read_primary_key(c, batch->texts, &batch->columns[width][batch->count]));
    }
    return SDB_OK;
}

static void close_view_cursor(void *cursor)
{
    struct view_cursor *c = cursor;

    sdb__matview_rows_done(&c->rows);
    sdb__mem_free(c->instance->allocator, c);
}

const struct method sdb__matview_method = {
    .name = "materialized view", .sorts_like_index = true, .open = open_view, .close = close_view,
    .estimate = estimate_view, .plan = plan_view_scan, .number_expression = number_indexed_result,
    .start = start_view_scan, .next = next_view_rows, .close_cursor = close_view_cursor};
