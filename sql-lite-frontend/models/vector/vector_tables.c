/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_tables.c: the table functions vector_top_k(index, vector, k[, effort]), as in libSQL, and
 * vector_index_stat(index).
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/models/vector/vector_model.h"

enum { TOP_ID, TOP_INDEX, TOP_VECTOR, TOP_K, TOP_EFFORT, TOP_DISTANCE, TOP_COLUMNS };
enum { STAT_FIGURES = 5, STAT_INDEX = STAT_FIGURES, STAT_COLUMNS };
static_assert((int)STAT_COLUMNS <= (int)TOP_COLUMNS, "both use struct vector_table_cursor");

struct vector_table_cursor {
    const sdb_allocator *allocator;
    struct instance *index;
    struct nearest_rows nearest;
    struct value row[TOP_COLUMNS];
    uint64_t left; /* rows */
};

/* ---- what both share ---------------------------------------------------------------------- */

static void close_vector_table(struct instance *instance) { (void)instance; }

/* Columns `first` to `last` are arguments, of which those before `optional` are required. */
static void plan_vector_arguments(struct method_path *path, int first, int optional, int last)
{
    bool is_given[TOP_COLUMNS] = {false};

    for (struct method_term *t = path->terms; t < path->terms + path->term_count; t++)
        if (t->op == TERM_EQ && t->column >= first && t->column <= last && !is_given[t->column])
            is_given[t->column] = t->used = t->exact = true;
    path->verdict = PATH_FOUND;
    for (int i = first; i < optional; i++)
        if (!is_given[i]) path->verdict = PATH_IMPOSSIBLE;
    path->rows = 10;
    path->cost = 1000;
}

static void release_vector_index(struct vector_table_cursor *c)
{
    sdb__nearest_done(&c->nearest);
    sdb__method_unuse(c->index);
    c->index = NULL;
}

static sdb_status use_vector_index(const struct instance *instance, struct run *run,
                                   const struct value *name, struct instance **out)
{
    struct arena arena = {.allocator = instance->allocator};
    const char *schema = instance_home(instance);
    sdb_status status = SDB_NOMEM;
    char *text, *dot;

    if (name->type != VALUE_TEXT)
        return FAIL(SDB_INVALID, "the first argument must be the name of a vector index");
    text = sdb__string_keep(&arena, name->data, name->size);
    if (text) status = sdb__method_use(run, schema, text, out);
    if (status == SDB_NOTFOUND && !schema && (dot = strchr(text, '.')) != NULL) {
        *dot = '\0';
        status = sdb__method_use(run, text, dot + 1, out);
    }
    sdb__arena_done(&arena);
    if (status == SDB_NOTFOUND || (status == SDB_OK && (*out)->method != &sdb__method_vector))
        return FAIL(SDB_INVALID, "no such vector index: %.*s",
                    (int)(name->size < 100 ? name->size : 100), (const char *)name->data);
    return status;
}

static sdb_status start_vector_table(struct instance *instance, const struct method_scan *scan,
                                     int index_column, void **cursor)
{
    const struct method_path *path = scan->path;
    struct vector_table_cursor *c = *cursor;

    if (!c) c = *cursor = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
    if (!c) return SDB_NOMEM;
    release_vector_index(c);
    *c = (struct vector_table_cursor){.allocator = instance->allocator};
    for (const struct method_term *t = path->terms; t < path->terms + path->term_count; t++)
        if (t->used) c->row[t->column] = *t->args[0];
    return use_vector_index(instance, scan->run, &c->row[index_column], &c->index);
}

static void add_vector_table_row(const struct vector_table_cursor *c, unsigned columns,
                                 int64_t rowid, struct method_batch *batch)
{
    for (unsigned i = 0; i < columns; i++)
        if (batch->columns[i]) batch->columns[i][batch->count] = c->row[i];
    batch->rowids[batch->count++] = rowid;
}

static void close_vector_table_cursor(void *cursor)
{
    struct vector_table_cursor *c = cursor;

    release_vector_index(c);
    sdb__mem_free(c->allocator, c);
}

static sdb_status blame_vector_table(const struct instance *instance, sdb_status status)
{
    return status == SDB_INVALID ? sdb__status_add(status, "%s()", instance->method->name) : status;
}

/* ---- vector_top_k ------------------------------------------------------------------------- */

static sdb_status open_top_k(struct instance *instance, bool is_new)
{
    (void)is_new;
    return sdb__method_declare(instance, "CREATE TABLE x(id INTEGER, idx HIDDEN, "
                                         "vector VECTOR_BLOB HIDDEN, k HIDDEN, effort HIDDEN, "
                                         "distance REAL HIDDEN)");
}

static sdb_status plan_top_k(struct instance *instance, struct method_path *path)
{
    (void)instance;
    plan_vector_arguments(path, TOP_INDEX, TOP_EFFORT, TOP_EFFORT);
    return SDB_OK;
}

static sdb_status search_top_k(struct vector_table_cursor *c, struct run *run)
{
    const struct vector_index *index = c->index->self;
    const struct value *k = &c->row[TOP_K];
    struct ann_query settings = {.metric = index->metric, .effort = index->effort};

    /* Some drivers bind every number as a real. */
    if (!value_is_number(k) || sdb__value_integer(k) < 0 ||
        sdb__value_double(k) != (double)sdb__value_integer(k))
        return FAIL(SDB_INVALID, "k must be an integer, and not negative");
    settings.first = (uint64_t)sdb__value_integer(k);
    TRY(sdb__vector_read_effort(&c->row[TOP_EFFORT], &settings.effort));
    TRY(sdb__nearest_start(&c->nearest, c->index, run, &c->row[TOP_VECTOR], settings));
    c->left = settings.first;
    return SDB_OK;
}

static sdb_status start_top_k(struct instance *instance, const struct method_scan *scan,
                              void **cursor)
{
    sdb_status status = start_vector_table(instance, scan, TOP_INDEX, cursor);

    if (status == SDB_OK) status = search_top_k(*cursor, scan->run);
    return blame_vector_table(instance, status);
}

static sdb_status next_top_k(void *cursor, struct method_batch *batch)
{
    struct vector_table_cursor *c = cursor;

    for (; c->left && batch->count < batch->want; c->left--) {
        double distance = 0;
        int64_t rowid = 0;
        sdb_status status = sdb__ann_search_next(c->nearest.search, &rowid);

        if (status == SDB_END) break;
        if (status == SDB_OK && batch->columns[TOP_DISTANCE])
            status = sdb__nearest_measure(&c->nearest, rowid, &distance);
        if (status == SDB_NOTFOUND) continue;
        TRY(status);
        c->row[TOP_ID] = value_int(rowid);
        c->row[TOP_DISTANCE] = value_real(distance);
        add_vector_table_row(c, TOP_COLUMNS, rowid, batch);
    }
    return batch->count ? SDB_OK : SDB_END;
}

const struct method sdb__method_vector_top_k = {
    .name = "vector_top_k",
    .is_eponymous_only = true,
    .open = open_top_k,
    .close = close_vector_table,
    .plan = plan_top_k,
    .start = start_top_k,
    .next = next_top_k,
    .close_cursor = close_vector_table_cursor,
};

/* ---- vector_index_stat -------------------------------------------------------------------- */

static sdb_status open_index_stat(struct instance *instance, bool is_new)
{
    (void)is_new;
    return sdb__method_declare(
        instance, "CREATE TABLE x(entries INTEGER, partitions INTEGER, largest_partition INTEGER, "
                  "pending INTEGER, bytes INTEGER, idx HIDDEN)");
}

static sdb_status plan_index_stat(struct instance *instance, struct method_path *path)
{
    (void)instance;
    plan_vector_arguments(path, STAT_INDEX, STAT_COLUMNS, STAT_INDEX);
    path->rows = 1;
    return SDB_OK;
}

static sdb_status count_vector_index(struct vector_table_cursor *c, struct run *run)
{
    struct ann_stats s;

    TRY(sdb__ann_stat(((struct vector_index *)c->index->self)->ann, instance_txn(c->index, run),
                      &(struct ann_poll){sdb__vector_poll, run}, &s));
    const uint64_t figures[STAT_FIGURES] = {s.entries, s.partitions, s.largest_partition, s.pending,
                                            s.bytes};

    for (unsigned i = 0; i < STAT_FIGURES; i++) c->row[i] = value_int((int64_t)figures[i]);
    c->left = 1;
    return SDB_OK;
}

static sdb_status start_index_stat(struct instance *instance, const struct method_scan *scan,
                                   void **cursor)
{
    sdb_status status = start_vector_table(instance, scan, STAT_INDEX, cursor);

    if (status == SDB_OK) status = count_vector_index(*cursor, scan->run);
    return blame_vector_table(instance, status);
}

static sdb_status next_index_stat(void *cursor, struct method_batch *batch)
{
    struct vector_table_cursor *c = cursor;

    if (!c->left) return SDB_END;
    c->left = 0;
    add_vector_table_row(c, STAT_COLUMNS, 1, batch);
    return SDB_OK;
}

const struct method sdb__method_vector_index_stat = {
    .name = "vector_index_stat",
    .is_eponymous_only = true,
    .open = open_index_stat,
    .close = close_vector_table,
    .plan = plan_index_stat,
    .start = start_index_stat,
    .next = next_index_stat,
    .close_cursor = close_vector_table_cursor,
};
