/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_table.c: the SERIES table engine: opening, writing and altering.
 *
 * The tags and the time identify a row. INSERT is a blind write, unless it must find out whether
 * the row exists. UPDATE and DELETE lock their rows, so that two of them conflict.
 */
#include "sql-lite-frontend/models/series/series_table.h"

#include <assert.h>

#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "index/series/series_aliases.h"
#include "engine/batch/vector.h"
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
    status = t->columns ? sdb__series_read_options(&t->arena, table->spec, &t->config) : SDB_NOMEM;
    if (status != SDB_OK) sdb__series_table_free(t);
    *out = status == SDB_OK ? t : NULL;
    return status;
}

void sdb__series_table_free(struct series_table *t)
{
    sdb__series_writer_release(&t->writer);
    sdb__series_writer_discard(&t->writer);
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

/* ---- writing ------------------------------------------------------------------------------ */

/* Where a row is stored. */
struct stored_row {
    sdb_slice series;
    int64_t time;
    uint8_t key[SERIES_KEY_MAX];
};

static sdb_status locate(const struct series_table *t, const struct value *values,
                         struct stored_row *out)
{
    const struct value *time = &values[t->time_column];
    size_t size = 0;

    for (unsigned i = 0; i < t->column_count; i++)
        if (t->columns[i].role == ROLE_TAG)
            TRY(sdb__series_add_tag(out->key, &size, t->columns[i].number, &values[i]));
    out->series = series_key_end(out->key, size);
    if (time->type == VALUE_TEXT && sdb__time_parse(time->data, time->size, &out->time) == TIME_OK)
        return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "the time of a row of %s must be a timestamp in " TIME_RANGE_TEXT,
                t->instance->name);
}

static sdb_status put_row(struct series_table *t, const struct stored_row *row,
                          const struct value *values, enum series_op op)
{
    union series_cell cells[SERIES_METRICS_MAX];
    uint8_t nulls[SERIES_METRICS_MAX];
    size_t strings = 0, bytes = 0;

    cells[0].i = nulls[0] = 0; /* a table may have no metrics */
    for (unsigned i = 0; i < t->column_count; i++) {
        if (!role_is_metric(t->columns[i].role)) continue;
        cells[t->columns[i].number].i = values[i].i; /* the table is STRICT */
        nulls[t->columns[i].number] = !value_is_number(&values[i]);
        if (!value_is_bytes(&values[i])) continue;
        strings++;
        bytes += values[i].size;
        if (values[i].size > SERIES_STRING_MAX || bytes > SERIES_ROW_STRINGS_MAX)
            return FAIL(SDB_LIMIT, SERIES_STRINGS_TOO_LONG);
    }
    TRY(sdb__series_write(&t->writer, t->instance->txn, row->series, row->time, op, cells, nulls));
    for (unsigned i = 0; strings && i < t->column_count; i++)
        if (t->columns[i].role == ROLE_STRING && value_is_bytes(&values[i]))
            TRY(sdb__series_write_string(&t->writer, t->columns[i].number,
                                         (sdb_slice){values[i].data, values[i].size}));
    return SDB_OK;
}

static sdb_status lock_row(struct series_table *t, const struct stored_row *row)
{
    return sdb__series_lock_row(&t->writer, t->instance->txn, row->series, row->time);
}

static sdb_status claim_new_row(struct series_table *t, const struct stored_row *row)
{
    char text[TIME_TEXT_MAX];
    bool exists;

    TRY(sdb__series_row_exists(&t->writer, t->instance->txn, row->series, row->time, &exists));
    if (!exists) return lock_row(t, row);
    return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: %s already has a row with these tags "
                "at %.*s", t->instance->name, (int)sdb__time_format(row->time, text), text);
}

static sdb_status insert_row(struct series_table *t, const struct value *values,
                             enum conflict conflict)
{
    const bool rejects = t->config.duplicates == DUPLICATES_REJECT;
    struct stored_row row;

    TRY(locate(t, values, &row));
    if (t->locks_inserts) {
        TRY(lock_row(t, &row));
        if (t->guards_series)
            TRY(sdb__series_guard_series(t->instance->txn, t->keyspace, row.series));
    }
    if (conflict == CONFLICT_REPLACE) {
        if (rejects) TRY(lock_row(t, &row));
        return put_row(t, &row, values, SERIES_REPLACE);
    }
    if (rejects || conflict == CONFLICT_IGNORE) TRY(claim_new_row(t, &row));
    t->tally_expired += row.time < t->tally_cutoff;
    return put_row(t, &row, values, SERIES_MERGE);
}

static sdb_status change_row(struct series_table *t, const struct method_change *change)
{
    struct stored_row old, row;
    bool moves = true;

    TRY(locate(t, change->old, &old));
    if (change->kind == CHANGE_UPDATE) {
        TRY(locate(t, change->values, &row));
        moves = row.time != old.time || compare_bytes(row.series.data, row.series.size,
                                                      old.series.data, old.series.size) != 0;
        if (moves)
            TRY(change->conflict == CONFLICT_REPLACE ? lock_row(t, &row) : claim_new_row(t, &row));
    }
    TRY(lock_row(t, &old));
    if (moves)
        TRY(sdb__series_write(&t->writer, t->instance->txn, old.series, old.time, SERIES_DELETE,
                              NULL, NULL));
    return change->kind == CHANGE_UPDATE ? put_row(t, &row, change->values, SERIES_REPLACE)
                                         : SDB_OK;
}

/* Opens the model as late as possible, so that a damaged table can still be dropped. */
static sdb_status begin_writing(struct series_table *t)
{
    return t->writer.model ? SDB_OK : sdb__series_open(t->keyspace, &t->writer.model);
}

static sdb_status series_write(struct instance *instance, struct method_change *change)
{
    struct series_table *t = instance->self;

    TRY(begin_writing(t));
    return change->kind == CHANGE_INSERT
               ? insert_row(t, change->values, (enum conflict)change->conflict)
               : change_row(t, change);
}

static sdb_status series_append(struct instance *instance, const struct vector *columns,
                                unsigned count, int64_t *out_last_rowid)
{
    struct series_table *t = instance->self;
    HEAP_LOCAL(uint8_t[VECTOR_TEXT_MAX], dates, t->column_count, t->arena.allocator);
    HEAP_LOCAL(struct value, row, t->column_count, t->arena.allocator);

    (void)out_last_rowid;
    if (!dates || !row) return SDB_NOMEM;
    TRY(begin_writing(t));
    for (unsigned r = 0; r < count; r++) {
        for (unsigned i = 0; i < t->column_count; i++) {
            const struct vector *v = &columns[i];

            if (v->type == VECTOR_MIXED || (v->type == VECTOR_TEXT && !v->nulls))
                row[i] = v->values[r];
            else if (v->type == VECTOR_INT && !v->nulls)
                row[i] = value_int(v->ints[r]);
            else
                row[i] = sdb__vector_get(v, r, dates[i]);
        }
        TRY(insert_row(t, row, CONFLICT_ABORT));
    }
    return SDB_OK;
}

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
    .write = series_write,
    .append = series_append,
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
