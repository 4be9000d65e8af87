/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_rollup.c: CREATE VIRTUAL TABLE r USING series_rollup(table, interval[, retention = ...]).
 *
 * The rollup's rows are stored in the keyspace of the series table, so that one compaction step
 * updates both. This virtual table only adds, reads and drops that level.
 *
 * A bucket is final once its raw rows have expired. A dump cannot compute it again, so it copies
 * the hidden column bucket_state: the series key, followed by the bucket as a chunk of one row.
 * Only final buckets can be inserted and deleted, since the others follow their raw rows.
 */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/models/series/series_table.h"

enum { ROLE_STATISTICS = ROLE_LAST - ROLE_AVG + 1 };

/* ---- columns ------------------------------------------------------------------------------ */

struct declaration {
    struct series_table *table;
    struct sql_text text;
    const char **names;
};

/* Appends underscores to a name until no earlier column has it. */
static sdb_status declare(struct declaration *d, const char *name, const char *suffix,
                          const char *type, struct series_column column)
{
    struct series_table *t = d->table;
    size_t size = strlen(name) + strlen(suffix);
    char *own = sdb__arena_alloc(&t->arena, size + t->column_count + 1);

    if (!own) return SDB_NOMEM;
    (void)stpcpy(stpcpy(own, name), suffix);
    for (unsigned i = 0; i < t->column_count;) {
        if (sdb__name_compare(d->names[i++], own) != 0) continue;
        own[size++] = '_';
        own[size] = '\0';
        i = 0;
    }
    sdb__text_add(&d->text, t->column_count ? ", " : "CREATE TABLE x(");
    sdb__text_name(&d->text, own);
    sdb__text_add(&d->text, type);
    d->names[t->column_count] = own;
    t->columns[t->column_count++] = column;
    return SDB_OK;
}

static sdb_status declare_metric(struct declaration *d, const struct column *column,
                                 uint16_t number)
{
    static const char *const suffixes[ROLE_STATISTICS] = {"_avg",   "_min",   "_max", "_sum",
                                                          "_count", "_first", "_last"};
    const bool is_real = d->table->config.kinds[number] == METRIC_REAL;

    for (unsigned role = ROLE_AVG; role <= ROLE_LAST; role++)
        TRY(declare(d, column->name, suffixes[role - ROLE_AVG],
                    role == ROLE_AVG || (is_real && role != ROLE_COUNT) ? " REAL" : " INTEGER",
                    (struct series_column){.role = (uint8_t)role, .number = number}));
    return SDB_OK;
}

static const char *tag_type(const struct column *column)
{
    static const char *const names[STRICT_STRUCT + 1] = {
        [STRICT_INTEGER] = " INTEGER", [STRICT_REAL] = " REAL", [STRICT_TEXT] = " TEXT",
        [STRICT_BLOB] = " BLOB",       [STRICT_DATE] = " DATE", [STRICT_UUID] = " UUID",
        [STRICT_BOOLEAN] = " BOOLEAN"};

    return names[column->strict.type] ? names[column->strict.type] : " TEXT";
}

static sdb_status declare_columns(struct declaration *d, const struct table *base)
{
    struct series_table *t = d->table;
    const struct series_column *of_base = t->columns;
    const size_t count = 4 + t->config.tag_count + ROLE_STATISTICS * t->config.metric_count;

    t->columns = sdb__arena_alloc(&t->arena, count * sizeof *t->columns);
    d->names = sdb__arena_alloc(&t->arena, count * sizeof *d->names);
    if (!t->columns || !d->names) return SDB_NOMEM;
    t->column_count = 0;
    TRY(declare(d, base->columns[t->time_column].name, "", " TIMESTAMP", of_base[t->time_column]));
    t->time_column = 0;
    for (unsigned i = 0; i < base->column_count; i++)
        if (of_base[i].role == ROLE_TAG)
            TRY(declare(d, base->columns[i].name, "", tag_type(&base->columns[i]), of_base[i]));
    TRY(declare(d, "row_count", "", " INTEGER", (struct series_column){.role = ROLE_ROW_COUNT}));
    for (unsigned i = 0; i < base->column_count; i++)
        if (of_base[i].role == ROLE_METRIC)
            TRY(declare_metric(d, &base->columns[i], of_base[i].number));
    TRY(declare(d, "is_final", "", " INTEGER HIDDEN",
                (struct series_column){.role = ROLE_IS_FINAL}));
    TRY(declare(d, "bucket_state", "", " BLOB HIDDEN PRIMARY KEY",
                (struct series_column){.role = ROLE_STATE}));
    sdb__text_add(&d->text, ") STRICT, WITHOUT ROWID");
    return SDB_OK;
}

unsigned sdb__series_rollup_tag_count(const struct table *rollup)
{
    unsigned row_count = rollup->column_count - 3; /* before the two hidden columns */

    while (strstr(rollup->columns[row_count].name, "_last")) row_count -= ROLE_STATISTICS;
    return row_count - 1;
}

static sdb_status declare_table(struct series_table *t, const struct table *base)
{
    struct declaration d = {.table = t, .text.allocator = t->instance->allocator};
    const sdb_status status = declare_columns(&d, base);
    const char *text;

    TRY(sdb__text_keep(&d.text, &t->arena, &text));
    TRY(status);
    return sdb__method_declare(t->instance, text);
}

/* ---- creating and dropping ---------------------------------------------------------------- */

static sdb_status read_arguments(struct series_table *t, const struct table *base)
{
    const struct instance *instance = t->instance;

    t->base = sdb__string_keep(&t->arena, base->name, strlen(base->name));
    t->base_text = sdb__string_keep(&t->arena, base->text, strlen(base->text));
    if (!t->base || !t->base_text) return SDB_NOMEM;
    if (t->config.metric_count > SERIES_ROLLUP_METRICS_MAX)
        return FAIL(SDB_LIMIT, "a table with a rollup can have at most %d metrics",
                    SERIES_ROLLUP_METRICS_MAX);
    for (unsigned i = 1; i < instance->arg_count; i++) {
        const char *name, *value;

        TRY(sdb__series_split_option(&t->arena, instance->args[i], &name, &value));
        if (i == 1 && (!*name || ascii_casecmp(name, "interval") == 0))
            TRY(sdb__series_option_duration("interval", value, &t->rollup.width));
        else if (i == 2 && ascii_casecmp(name, "retention") == 0)
            TRY(sdb__series_option_duration(name, value, &t->rollup.retention));
        else
            return FAIL(SDB_INVALID, "unknown argument %.60s; use series_rollup(table, '1h') or "
                        "series_rollup(table, '1h', retention = '1y')", instance->args[i]);
    }
    return SDB_OK;
}

static sdb_status find_base(const struct instance *instance, struct table **out)
{
    struct arena arena = {.allocator = instance->allocator};
    const char *option, *name;
    sdb_status status;

    *out = NULL;
    if (instance->arg_count < 2)
        return FAIL(SDB_INVALID, "series_rollup needs a table and an interval, as in "
                    "series_rollup(cpu, '1h')");
    status = sdb__series_split_option(&arena, instance->args[0], &option, &name);
    if (status == SDB_OK)
        status = sdb__schema_use(instance->sql->schema, instance->database, name, out);
    if (status == SDB_OK && (*option || !table_is_series(*out)))
        status = FAIL(SDB_INVALID, "no such series table: %s.%.200s", instance->schema, name);
    sdb__arena_done(&arena);
    return status;
}

static sdb_status lock_base(const struct series_table *t, struct series_view *out_view)
{
    sdb_txn *txn = t->instance->sql->txns[t->instance->database];

    TRY(sdb__txn_claim(txn, t->keyspace));
    return sdb__series_table_view(t, txn, out_view);
}

static sdb_status rollup_open(struct instance *instance, bool is_new)
{
    struct series_view view;
    struct series_table *t;
    struct table *base;
    sdb_status status;

    TRY(find_base(instance, &base));
    sdb__keyspace_borrow(base->keyspace); /* the instance outlives the schema */
    TRY(sdb__series_table_new(instance, base, base->keyspace, &t));
    status = read_arguments(t, base);
    if (status == SDB_OK) status = declare_table(t, base);
    if (status == SDB_OK && is_new) status = lock_base(t, &view);
    if (status == SDB_OK && is_new)
        status = sdb__series_add_rollup(&view, t->rollup.width, t->rollup.retention);
    if (status != SDB_OK) sdb__series_table_free(t);
    instance->self = status == SDB_OK ? t : NULL;
    return status;
}

static void rollup_close(struct instance *instance) { sdb__series_table_free(instance->self); }

static bool rollup_is_outdated(const struct instance *instance)
{
    const struct series_table *t = instance->self;

    return !sdb__schema_defines(instance->sql->schema, instance->database, t->keyspace,
                                t->base_text);
}

static sdb_status rollup_drop(struct instance *instance)
{
    const struct series_table *t = instance->self;
    struct series_view view;
    const sdb_status status = lock_base(t, &view);

    if (status == SDB_CORRUPT) return SDB_OK; /* so that the damaged table can be dropped next */
    TRY(status);
    return sdb__series_drop_rollup(&view, t->rollup.width);
}

/* ---- restoring and deleting buckets ------------------------------------------------------- */

/* Splits a state into its series key and its chunk of one row, which it decodes. */
static sdb_status read_state(const struct series_view *view, const struct series_level *level,
                             const struct value *state, sdb_slice *out_series,
                             struct series_rows *rows)
{
    struct series_layout layout = series_layout_of(&view->config, level);
    const size_t size =
        state->type == VALUE_BLOB ? sdb__series_key_size((sdb_slice){state->data, state->size}) : 0;
    struct series_chunk chunk = {0};
    struct buffer bytes = {0};
    sdb_status status = size ? SDB_OK : SDB_CORRUPT;
    unsigned tag = 0;
    sdb_slice value;

    for (const uint8_t *at = state->data; size && series_key_next(&at, &tag, &value);)
        if (tag >= view->config.tag_count) status = SDB_CORRUPT;
    layout.slots = NULL;
    *out_series = (sdb_slice){state->data, size};
    if (status == SDB_OK)
        status = sdb__series_chunk_copy(
            rows->allocator, (sdb_slice){state->data + size, state->size - size}, &bytes, &chunk);
    if (status == SDB_OK)
        status = chunk.count == 1 && chunk.width <= rows->width &&
                         time_floor(chunk.first, level->width) == chunk.first
                     ? sdb__series_chunk_decode(&chunk, &layout, rows, NULL) : SDB_CORRUPT;
    sdb__buffer_done(rows->allocator, &bytes);
    return status;
}

/* Replaces or deletes the bucket that a state names. SDB_END: that is no valid final bucket. */
static sdb_status change_bucket(const struct series_view *view, const struct series_level *level,
                                const struct value *state, enum series_op op)
{
    struct series_rows rows = {.allocator = view->model->allocator,
                               .width = rollup_column(view->config.metric_count)};
    uint64_t weight = 0;
    sdb_slice series;
    sdb_status status = read_state(view, level, state, &series, &rows);

    if (status == SDB_CORRUPT ||
        (status == SDB_OK && rows.times[0] >= sdb__series_cutoff(view, view->config.levels)))
        status = SDB_END;
    if (status == SDB_OK && op == SERIES_DELETE) { /* the change must not repeat the summary */
        rows.count = 0;
        status = sdb__series_rows_add(&rows, rows.times[0], op);
    }
    if (status == SDB_OK) {
        rows.ops[0] = (uint8_t)op;
        status = sdb__series_put_pending(view, series, level, &rows, 0, &weight);
    }
    sdb__series_rows_done(&rows);
    return status == SDB_OK ? sdb__series_note_flush(view, weight, NULL) : status;
}

static sdb_status rollup_write(struct instance *instance, struct method_change *change)
{
    const struct series_table *t = instance->self;
    const struct series_level *level;
    struct series_table *base;
    struct series_view view;
    sdb_status status = SDB_END;

    TRY(sdb__series_table_use(change->run, instance->schema, t->base, &base));
    sdb__method_unuse(base->instance);
    TRY(sdb__series_table_view(t, instance->txn, &view));
    level = sdb__series_rollup(&view.config, t->rollup.width);
    if (change->kind == CHANGE_INSERT && level)
        status = change_bucket(&view, level, &change->values[t->column_count - 1], SERIES_REPLACE);
    if (change->kind == CHANGE_DELETE && level)
        status = change_bucket(&view, level, &change->old_rowid, SERIES_DELETE);
    if (status != SDB_END) return status;
    return FAIL(SDB_INVALID, "%s follows table %s, so change that %s", instance->name, t->base,
                change->kind == CHANGE_DELETE
                    ? "first; DELETE only removes buckets whose rows have expired (is_final)"
                    : "instead; INSERT only restores the bucket_state of a final bucket");
}

const struct method sdb__method_series_rollup = {
    .name = "series_rollup",
    .open = rollup_open,
    .close = rollup_close,
    .is_outdated = rollup_is_outdated,
    .drop = rollup_drop,
    .estimate = sdb__series_estimate,
    .plan = sdb__series_plan,
    .start = sdb__series_start,
    .next = sdb__series_next,
    .close_cursor = sdb__series_close_cursor,
    .write = rollup_write,
};
