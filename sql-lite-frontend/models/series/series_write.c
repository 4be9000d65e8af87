/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_write.c: INSERT, UPDATE and DELETE on a series table.
 *
 * The tags and the time identify a row. INSERT looks for that row and claims it, unless the table
 * has a policy that merges duplicates: then it is a blind write. UPDATE and DELETE lock their rows,
 * so that two of them conflict.
 */
#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "engine/batch/vector.h"
#include "index/series/series_aliases.h"
#include "index/series/series_locks.h"
#include "index/series/series_lookup.h"
#include "sql-lite-frontend/dml/bulk_insert.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/models/series/series_append.h"
#include "sql-lite-frontend/models/series/series_table.h"
#include "sql-lite-frontend/schema/connection.h"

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
    return sdb__series_lock_row(t->instance->txn, t->keyspace, row->series, row->time);
}

sdb_status sdb__series_fail_expired(sdb_status status, const char *table, int64_t time,
                                    int64_t oldest_kept)
{
    char text[TIME_TEXT_MAX], oldest[TIME_TEXT_MAX];

    return FAIL(status, "the row at %.*s has expired: by its retention, %.100s keeps "
                "nothing before %.*s; check the time, or leave out older rows",
                (int)sdb__time_format(time, text), text, table,
                (int)sdb__time_format(oldest_kept, oldest), oldest);
}

sdb_status sdb__series_fail_expired_strings(sdb_status status, const char *table, int64_t time,
                                            int64_t cutoff)
{
    char text[TIME_TEXT_MAX], oldest[TIME_TEXT_MAX];

    return FAIL(status, "the row at %.*s has expired and has only strings, which no rollup of "
                "%.100s keeps; check the time, or leave out such rows before %.*s",
                (int)sdb__time_format(time, text), text, table,
                (int)sdb__time_format(cutoff, oldest), oldest);
}

static bool has_only_strings(const struct series_table *t, const struct value *values)
{
    bool has_string = false;

    for (unsigned i = 0; i < t->column_count; i++) {
        if (!role_is_metric(t->columns[i].role)) continue;
        if (value_is_number(&values[i])) return false;
        has_string |= value_is_bytes(&values[i]);
    }
    return has_string;
}

/* SDB_CONSTRAINT: no level keeps the time of the row, or any of its values. */
static sdb_status refuse_expired(struct series_table *t, const struct stored_row *row,
                                 const struct value *values)
{
    const struct series_buffer *buffer = &t->writer.buffer;
    const char *name = t->instance->name;
    const struct series_view *view;

    if (!t->config.levels[0].retention || !time_is_valid(row->time)) return SDB_OK;
    TRY(sdb__series_writer_view(&t->writer, t->instance->txn, &view));
    if (row->time < buffer->oldest_kept)
        return sdb__series_fail_expired(SDB_CONSTRAINT, name, row->time, buffer->oldest_kept);
    if (!has_only_strings(t, values)) return SDB_OK;
    const int64_t cutoff = sdb__series_cutoff(view, view->config.levels);

    return row->time < cutoff
               ? sdb__series_fail_expired_strings(SDB_CONSTRAINT, name, row->time, cutoff) : SDB_OK;
}

/* A row of a dump may have expired since it was dumped. The rollups that follow it need it. */
static bool admit_expired_from_dump(struct series_table *t)
{
    struct sdb_sql *sql = t->instance->sql;

    if (!sdb__dump_grants(sql, &(struct table){.keyspace = t->keyspace})) return false;
    if (!t->has_warned_of_expiry)
        sdb__dump_warn(sql, t->instance->name, "some of its rows have expired; the table drops "
                       "them, and only rollups that keep their time get their values");
    t->has_warned_of_expiry = true;
    return true;
}

static sdb_status fail_duplicate(const struct series_table *t, const struct stored_row *row,
                                 const char *advice)
{
    char text[TIME_TEXT_MAX];

    return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: %s already has a row with these tags "
                "at %.*s%s", t->instance->name, (int)sdb__time_format(row->time, text), text,
                t->has_policy ? "" : advice);
}

static sdb_status refuse_duplicate(struct series_table *t, const struct stored_row *row)
{
    struct series_found found;

    TRY(sdb__series_find_row(&t->writer, t->instance->txn, row->series, row->time, false, &found));
    if (!found.exists) return SDB_OK;
    return fail_duplicate(t, row, "; to make a numeric id a tag, list it in a PRIMARY KEY; to "
                          "overwrite, use OR REPLACE or ENGINE = SERIES(duplicates = last)");
}

static bool is_same_value(const struct value *v, const struct buffer *texts, union series_cell cell)
{
    if (!value_is_bytes(v)) return v->i == cell.i; /* the table is STRICT */
    const sdb_slice text = cell_string(texts, cell);

    return compare_bytes(v->data, v->size, text.data, text.size) == 0;
}

/* Refuses a row that would replace a value. SDB_END: the table already has all its values. */
static sdb_status compare_with_duplicate(struct series_table *t, const struct stored_row *row,
                                         const struct value *values, bool may_fill)
{
    struct series_found found;
    bool fills = false;

    TRY(sdb__series_find_row(&t->writer, t->instance->txn, row->series, row->time, true, &found));
    if (!found.exists) return SDB_OK;
    for (unsigned i = 0; i < t->column_count; i++) {
        const bool is_null = values[i].type == VALUE_NULL;
        const struct buffer *texts;
        union series_cell cell;

        if (!role_is_metric(t->columns[i].role) || (is_null && may_fill)) continue;
        texts = sdb__series_found_value(&t->writer, &found, t->columns[i].number, &cell);
        if (texts ? is_null || !is_same_value(&values[i], texts, cell) : !is_null && !may_fill)
            return fail_duplicate(t, row, ", with another value; to overwrite it, create the table "
                                  "with ENGINE = SERIES(duplicates = last)");
        fills |= !texts && !is_null;
    }
    return fills ? SDB_OK : SDB_END;
}

/* For a table without the option `duplicates`. */
static sdb_status insert_by_default(struct series_table *t, const struct stored_row *row,
                                    const struct value *values, enum conflict conflict)
{
    const enum series_repeats repeats = sdb__bulk_engine_mode(t->instance->sql);
    sdb_status status = SDB_OK;

    if (repeats == REPEATS_OVERWRITE) return put_row(t, row, values, SERIES_MERGE);
    if (repeats != REPEATS_REFUSED)
        status = compare_with_duplicate(t, row, values, repeats == REPEATS_FILL);
    else if (conflict == CONFLICT_IGNORE || (conflict != CONFLICT_REPLACE && !t->is_tallied))
        status = refuse_duplicate(t, row);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    TRY(put_row(t, row, values, conflict == CONFLICT_REPLACE ? SERIES_REPLACE : SERIES_MERGE));
    series_claim_last(&t->writer);
    return SDB_OK;
}

static sdb_status insert_by_policy(struct series_table *t, const struct stored_row *row,
                                   const struct value *values, enum conflict conflict)
{
    if (t->config.duplicates == DUPLICATES_REJECT || conflict == CONFLICT_IGNORE) {
        if (conflict != CONFLICT_REPLACE) TRY(refuse_duplicate(t, row));
        TRY(lock_row(t, row));
    }
    return put_row(t, row, values, conflict == CONFLICT_REPLACE ? SERIES_REPLACE : SERIES_MERGE);
}

static sdb_status insert_row(struct series_table *t, const struct value *values,
                             enum conflict conflict)
{
    struct stored_row row;

    TRY(locate(t, values, &row));
    const sdb_status age = refuse_expired(t, &row, values);
    const bool restores = age == SDB_CONSTRAINT && admit_expired_from_dump(t);

    if (!restores) TRY(age);
    if (t->locks_inserts) {
        TRY(lock_row(t, &row));
        if (t->guards_series)
            TRY(sdb__series_guard_series(t->instance->txn, t->keyspace, row.series));
    }
    TRY(t->has_policy ? insert_by_policy(t, &row, values, conflict)
                      : insert_by_default(t, &row, values, conflict));
    t->writer.buffer.restores |= restores;
    t->tally_expired += row.time < t->tally_cutoff;
    return SDB_OK;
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
        if (moves) {
            TRY(refuse_expired(t, &row, change->values));
            if (change->conflict != CONFLICT_REPLACE) TRY(refuse_duplicate(t, &row));
            TRY(lock_row(t, &row));
        }
    }
    TRY(lock_row(t, &old));
    if (moves)
        TRY(sdb__series_write(&t->writer, t->instance->txn, old.series, old.time, SERIES_DELETE,
                              NULL, NULL));
    if (change->kind != CHANGE_UPDATE) return SDB_OK;
    TRY(put_row(t, &row, change->values, SERIES_REPLACE));
    if (moves && !t->has_policy) series_claim_last(&t->writer);
    return SDB_OK;
}

/* Opens the model as late as possible, so that a damaged table can still be dropped. */
static sdb_status begin_writing(struct series_table *t)
{
    return t->writer.model ? SDB_OK : sdb__series_open(t->keyspace, &t->writer.model);
}

sdb_status sdb__series_write_change(struct instance *instance, struct method_change *change)
{
    struct series_table *t = instance->self;

    TRY(begin_writing(t));
    return change->kind == CHANGE_INSERT
               ? insert_row(t, change->values, (enum conflict)change->conflict)
               : change_row(t, change);
}

sdb_status sdb__series_append_vectors(struct instance *instance, const struct vector *columns,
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
