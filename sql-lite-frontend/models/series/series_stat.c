/* SPDX-License-Identifier: Apache-2.0 */
/* series_stat.c: the table function series_stat(table[, schema]), which counts what is stored. */
#include "engine/base/status.h"
#include "sql-lite-frontend/models/series/series_table.h"

enum { FIGURES = 9, ARGUMENTS = 2 };

struct stat_cursor {
    const sdb_allocator *allocator;
    struct value row[FIGURES + ARGUMENTS];
    bool has_row;
};

static sdb_status stat_open(struct instance *instance, bool is_new)
{
    (void)is_new;
    return sdb__method_declare(
        instance, "CREATE TABLE x(series INTEGER, partitions INTEGER, chunks INTEGER, "
                  "row_count INTEGER, pending_chunks INTEGER, chunk_bytes INTEGER, "
                  "rollup_bytes INTEGER, index_bytes INTEGER, pending_bytes INTEGER, "
                  "table_name TEXT HIDDEN, schema_name TEXT HIDDEN)");
}

static void stat_close(struct instance *instance) { (void)instance; }

static sdb_status stat_plan(struct instance *instance, struct method_path *path)
{
    bool is_given[ARGUMENTS] = {false};

    (void)instance;
    for (struct method_term *term = path->terms; term < path->terms + path->term_count; term++) {
        if (term->op != TERM_EQ || term->column < FIGURES || is_given[term->column - FIGURES])
            continue;
        is_given[term->column - FIGURES] = term->used = term->exact = true;
    }
    path->verdict = is_given[0] ? PATH_FOUND : PATH_IMPOSSIBLE;
    path->rows = 1;
    path->cost = 1000;
    return SDB_OK;
}

static sdb_status count_table(struct run *run, const char *const names[ARGUMENTS],
                              struct series_stats *out)
{
    struct series_view view;
    struct series_table *t;
    sdb_status status;

    TRY(sdb__series_table_use(run, names[1], names[0] ? names[0] : "", &t));
    status = sdb__series_table_view(t, instance_txn(t->instance, run), &view);
    if (status == SDB_OK) status = sdb__series_inspect(&view, false, sdb__series_stop, run, out);
    sdb__method_unuse(t->instance);
    return status;
}

static void set_figures(struct stat_cursor *c, const struct series_stats *s)
{
    const uint64_t figures[FIGURES] = {s->series,       s->partitions,     s->chunks,
                                       s->rows,         s->pending_chunks, s->chunk_bytes,
                                       s->rollup_bytes, s->index_bytes,    s->pending_bytes};

    for (unsigned i = 0; i < FIGURES; i++) c->row[i] = value_int((int64_t)figures[i]);
    c->has_row = true;
}

static sdb_status stat_start(struct instance *instance, const struct method_scan *scan,
                             void **cursor)
{
    struct arena arena = {.allocator = instance->allocator};
    const struct method_path *path = scan->path;
    const char *names[ARGUMENTS] = {NULL, instance_home(instance)};
    struct stat_cursor *c = *cursor;
    struct series_stats stats = {0};
    sdb_status status = SDB_OK;

    if (!c) *cursor = c = sdb__mem_alloc(instance->allocator, sizeof *c);
    if (!c) return SDB_NOMEM;
    *c = (struct stat_cursor){.allocator = instance->allocator};
    for (const struct method_term *term = path->terms; term < path->terms + path->term_count;
         term++) {
        const struct value *v = term->args[0];

        if (!term->used || v->type != VALUE_TEXT) continue;
        c->row[term->column] = *v;
        names[term->column - FIGURES] = sdb__string_keep(&arena, v->data, v->size);
        if (!names[term->column - FIGURES]) status = SDB_NOMEM;
    }
    if (status == SDB_OK) status = count_table(scan->run, names, &stats);
    if (status == SDB_OK) set_figures(c, &stats);
    sdb__arena_done(&arena);
    return status;
}

static sdb_status stat_next(void *cursor, struct method_batch *batch)
{
    struct stat_cursor *c = cursor;

    if (!c->has_row) return SDB_END;
    for (unsigned i = 0; i < FIGURES + ARGUMENTS; i++)
        if (batch->columns[i]) batch->columns[i][0] = c->row[i];
    batch->rowids[batch->count++] = 1;
    c->has_row = false;
    return SDB_OK;
}

static void stat_close_cursor(void *cursor)
{
    sdb__mem_free(((struct stat_cursor *)cursor)->allocator, cursor);
}

const struct method sdb__method_series_stat = {
    .name = "series_stat",
    .is_eponymous_only = true,
    .open = stat_open,
    .close = stat_close,
    .plan = stat_plan,
    .start = stat_start,
    .next = stat_next,
    .close_cursor = stat_close_cursor,
};
