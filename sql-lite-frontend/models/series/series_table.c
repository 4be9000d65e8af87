/* SPDX-License-Identifier: Apache-2.0 */
/* series_table.c: the SERIES table engine: opening, transactions and altering. */
#include "sql-lite-frontend/models/series/series_table.h"

#include <assert.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"

sdb_status sdb__series_stop(void *run) { return run_check(run); }

/* ---- opening ------------------------------------------------------------------------------ */

static enum metric_kind kind_of(const struct column *column)
{
    return series_role_of(column) == ROLE_STRING ? METRIC_STRING
           : column->strict.type == STRICT_REAL  ? METRIC_REAL : METRIC_INTEGER;
}

static void map_columns(struct series_table *t, const struct table *table)
{
    for (unsigned i = 0; i < table->column_count; i++) {
        const enum series_role role = series_role_of(&table->columns[i]);
        unsigned number = 0;

        if (role == ROLE_TIME) t->time_column = i;
        if (role == ROLE_TAG) {
            number = t->config.tag_count++;
            t->tag_types[number] = table->columns[i].strict.type;
        }
        if (role_is_metric(role)) {
            number = t->config.metric_count;
            series_add_metric(&t->config, kind_of(&table->columns[i]));
        }
        t->columns[i] = (struct series_column){(uint8_t)role, (uint16_t)number,
                                               table->columns[i].strict.type == STRICT_BLOB};
    }
    t->column_count = table->column_count;
}

sdb_status sdb__series_table_new(struct instance *instance, const struct table *table,
                                 sdb_keyspace *keyspace, struct series_table **out)
{
    struct series_table *t = sdb__mem_zalloc(instance->allocator, 1, sizeof *t);
    sdb_status status;

    if (!t) return SDB_NOMEM;
    t->instance = instance;
    t->keyspace = keyspace;
    t->arena.allocator = instance->allocator;
    t->columns = sdb__arena_alloc(&t->arena, table->column_count * sizeof *t->columns);
    if (t->columns) map_columns(t, table);
    sdb__series_writer_init(&t->writer, sdb__db_allocator(instance->db), t->config.metric_count);
    status = t->columns
                 ? sdb__series_read_options(&t->arena, table->spec, &t->config, &t->has_policy)
                 : SDB_NOMEM;
    if (status != SDB_OK) sdb__series_table_free(t);
    *out = status == SDB_OK ? t : NULL;
    return status;
}

void sdb__series_table_free(struct series_table *t)
{
    sdb__series_writer_done(&t->writer);
    sdb__arena_done(&t->arena);
    sdb__mem_free(t->instance->allocator, t);
}

sdb_status sdb__series_table_view(const struct series_table *t, sdb_txn *txn,
                                  struct series_view *out_view)
{
    struct series_config *stored = &out_view->config;
    struct model *model;
    unsigned common;

    TRY(sdb__series_open(t->keyspace, &model));
    TRY(sdb__series_view(model, txn, out_view));
    common = stored->metric_count < t->config.metric_count ? stored->metric_count
                                                           : t->config.metric_count;
    if (memcmp(stored->kinds, t->config.kinds, common) != 0)
        return sdb__series_corrupt("its settings do not match its columns");
    /* The transaction may be older than ADD COLUMN. */
    if (t->config.metric_count + stored->dropped_count > SERIES_METRICS_MAX)
        return sdb__series_corrupt("its settings do not match its columns");
    while (stored->metric_count < t->config.metric_count)
        series_add_metric(stored, (enum metric_kind)t->config.kinds[stored->metric_count]);
    return SDB_OK;
}

sdb_status sdb__series_table_use(struct run *run, const char *schema, const char *name,
                                 struct series_table **out)
{
    struct instance *instance = NULL;
    const sdb_status status = sdb__method_use(run, schema, name, &instance);

    if (status == SDB_OK && instance->method == &sdb__method_series) {
        *out = instance->self;
        return SDB_OK;
    }
    sdb__method_unuse(instance);
    return status < SDB_OK ? status : FAIL(SDB_INVALID, "no such series table: %.200s", name);
}

static sdb_status series_open(struct instance *instance, bool is_new)
{
    struct series_table *t;
    struct model *model;
    sdb_status status;

    TRY(sdb__series_table_new(instance, instance->definition, instance->keyspaces[0], &t));
    status = is_new ? sdb__series_open(t->keyspace, &model) : SDB_OK;
    if (is_new && status == SDB_OK)
        status = sdb__series_put_config(model, instance->txn, &t->config);
    if (status != SDB_OK) sdb__series_table_free(t);
    instance->self = status == SDB_OK ? t : NULL;
    return status;
}

static void series_close(struct instance *instance) { sdb__series_table_free(instance->self); }

/* ---- transactions ------------------------------------------------------------------------- */

static struct series_writer *writer_of(const struct instance *instance)
{
    return &((struct series_table *)instance->self)->writer;
}

static sdb_status series_flush(struct instance *instance)
{
    return sdb__series_flush(writer_of(instance), instance->txn);
}

static void series_mark(struct instance *instance) { sdb__series_writer_mark(writer_of(instance)); }

static void series_rollback(struct instance *instance)
{
    sdb__series_writer_rollback(writer_of(instance));
}

static void series_release(struct instance *instance)
{
    sdb__series_writer_release(writer_of(instance));
}

static void series_discard(struct instance *instance)
{
    sdb__series_writer_discard(writer_of(instance));
}

/* ---- the whole table ---------------------------------------------------------------------- */

static sdb_status count_rows(struct series_list *list, struct bucket_reader *reader,
                             const struct series_view *view, struct run *run, uint64_t *out_count)
{
    static const uint8_t no_wants[1] = {0};
    const struct bucket_query query = {.wants = no_wants, .first = TIME_MIN, .last = TIME_MAX,
                                       .stop = sdb__series_stop, .context = run};
    struct series_ref series;

    TRY(sdb__bucket_reader_open(reader, view, &query));
    TRY(sdb__series_list_start(list, view, NULL, 0));
    for (;;) {
        sdb_status status;

        TRY(sdb__series_list_next(list, &series));
        TRY(sdb__bucket_reader_start(reader, &series));
        status = sdb__bucket_reader_next(reader);
        if (status < SDB_OK) return status;
        if (status == SDB_OK) *out_count += (uint64_t)reader->bucket.rows;
    }
}

static sdb_status series_truncate(struct instance *instance, struct run *run, uint64_t *out_count)
{
    struct series_list *list = sdb__mem_zalloc(instance->allocator, 1, sizeof *list);
    struct bucket_reader reader = {0};
    struct series_view view;
    sdb_status status;

    if (!list) return SDB_NOMEM;
    status = sdb__series_table_view(instance->self, instance->txn, &view);
    if (status == SDB_OK) status = count_rows(list, &reader, &view, run, out_count);
    sdb__bucket_reader_done(&reader);
    sdb__series_list_done(list);
    sdb__mem_free(instance->allocator, list);
    return status == SDB_END ? sdb__series_truncate(&view) : status;
}

static sdb_status series_add_column(struct instance *instance, const struct column *column)
{
    struct series_view view;
    struct series_config *config = &view.config;

    if (column->generated || column->missing.type != VALUE_NULL || column->standard)
        return FAIL(SDB_INVALID, "a column that is added to a series table cannot have a default "
                    "or be generated");
    TRY(sdb__series_table_view(instance->self, instance->txn, &view));
    if (series_role_of(column) == ROLE_TAG) {
        config->tag_count++;
    } else if (config->metric_count + config->dropped_count >=
               (config->level_count > 1 ? SERIES_ROLLUP_METRICS_MAX : SERIES_METRICS_MAX)) {
        return FAIL(SDB_LIMIT, "a series table can have at most %d metrics, or %d with a "
                    "rollup, dropped ones included",
                    SERIES_METRICS_MAX, SERIES_ROLLUP_METRICS_MAX);
    } else {
        series_add_metric(config, kind_of(column));
    }
    return sdb__series_put_config(view.model, instance->txn, config);
}

/* SQL refuses to drop a tag or the time, which are the key. */
static sdb_status series_drop_column(struct instance *instance, unsigned column)
{
    const struct series_table *t = instance->self;
    struct series_view view;

    assert(role_is_metric(t->columns[column].role));
    TRY(sdb__series_table_view(t, instance->txn, &view));
    return sdb__series_drop_metric(&view, t->columns[column].number);
}

/* A rollup names its table. A table whose settings cannot be read has none that would work. */
static sdb_status refuse_with_rollups(struct instance *instance, const char *action)
{
    struct series_view view;
    sdb_status status;

    ASIDE(status = sdb__series_table_view(instance->self, instance->sql->txns[instance->database],
                                          &view));
    if (status != SDB_OK || view.config.level_count == 1)
        return status == SDB_NOMEM ? status : SDB_OK;
    return FAIL(SDB_INVALID, "cannot %s %s, because it has rollups; drop them first", action,
                instance->name);
}

static sdb_status series_drop(struct instance *instance)
{
    return refuse_with_rollups(instance, "drop");
}

static sdb_status series_rename(struct instance *instance, const char *name)
{
    return sdb__name_compare(name, instance->name) == 0 ? SDB_OK
                                                        : refuse_with_rollups(instance, "rename");
}

static sdb_status series_check(struct instance *instance, struct run *run, struct method_rows *rows)
{
    const struct series_table *t = instance->self;
    struct series_stats stats;
    struct series_view view;
    struct model *model;

    (void)rows;
    TRY(sdb__series_open(t->keyspace, &model));
    TRY(sdb__series_view(model, instance_txn(instance, run), &view));
    if (view.config.tag_count != t->config.tag_count ||
        view.config.metric_count != t->config.metric_count ||
        memcmp(view.config.kinds, t->config.kinds, t->config.metric_count) != 0)
        return sdb__series_corrupt("its settings do not match its columns");
    return sdb__series_inspect(&view, true, sdb__series_stop, run, &stats);
}

static sdb_status series_open_model(sdb_keyspace *keyspace)
{
    struct model *model;

    return sdb__series_open(keyspace, &model);
}

const struct method sdb__method_series = {
    .name = "series",
    .is_engine = true,
    .vectors = &sdb__series_vectors,
    .define = sdb__series_define,
    .has_expiry = sdb__series_has_expiry,
    .open = series_open,
    .close = series_close,
    .open_models = series_open_model,
    .drop = series_drop,
    .rename = series_rename,
    .estimate = sdb__series_estimate,
    .plan = sdb__series_plan,
    .start = sdb__series_start,
    .next = sdb__series_next,
    .close_cursor = sdb__series_close_cursor,
    .write = sdb__series_write_change,
    .append = sdb__series_append_vectors,
    .truncate = series_truncate,
    .add_column = series_add_column,
    .drop_column = series_drop_column,
    .check = series_check,
    .flush = series_flush,
    .mark = series_mark,
    .rollback_to_mark = series_rollback,
    .release = series_release,
    .discard = series_discard,
};
