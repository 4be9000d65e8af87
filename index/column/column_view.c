/* SPDX-License-Identifier: Apache-2.0 */
/* column_view.c: the row groups that a transaction sees, their zone maps, and statistics. */
#include <math.h>

#include "index/column/column_store.h"

/* Beyond this many deltas, reading them again costs about as much as scanning the group. */
enum { WIDEN_DELTAS_MAX = 32, WIDEN_BYTES_MAX = 64 * 1024 };

static sdb_status add_group(struct column_view *view, sdb_slice key, sdb_slice record)
{
    struct row_group group;

    TRY(sdb__group_parse(key, record, &view->layout, &view->arena, &group));
    if (view->group_count && group.first <= view->groups[view->group_count - 1].last)
        return sdb__column_corrupt("list of row groups");
    if (group.first > view->last) return SDB_END;
    TRY(sdb__mem_reserve(view->model->allocator, &view->groups, &view->group_capacity,
                         view->group_count + 1, sizeof group));
    view->groups[view->group_count++] = group;
    view->rows += group.rows;
    return group.last >= view->last ? SDB_END : SDB_OK;
}

static sdb_status read_groups(struct column_view *view, sdb_txn *txn)
{
    const struct column_key start = rowid_key(KEY_GROUP, view->first);
    sdb_slice key, record;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb__column_cursor(view->model, txn, KEY_GROUP, &cursor));
    status = sdb_cursor_seek(cursor, key_slice(&start), &key, &record);
    while (status == SDB_OK && (status = add_group(view, key, record)) == SDB_OK)
        status = sdb_cursor_next(cursor, &key, &record);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* Rowids in the tail have few gaps, so their range estimates their number. */
static sdb_status estimate_tail(struct column_view *view, sdb_txn *txn)
{
    const int64_t after = view->group_count ? view->groups[view->group_count - 1].last : 0;
    const struct column_key start = rowid_key(KEY_DELTA, after + 1);
    int64_t first = 0, last = 0;
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice key;

    TRY(sdb__column_cursor(view->model, txn, KEY_DELTA, &cursor));
    status = sdb_cursor_seek(cursor, key_slice(&start), &key, NULL);
    if (status == SDB_OK) status = sdb__column_delta_rowid(key, &first);
    if (status == SDB_OK) status = sdb_cursor_last(cursor, &key, NULL);
    if (status == SDB_OK) status = sdb__column_delta_rowid(key, &last);
    if (status == SDB_OK) view->rows += (uint64_t)(last - first + 1);
    view->has_tail = status == SDB_OK;
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* A serializable transaction depends on the rows in the range, and on the absence of new ones. */
static void track(const struct column_view *view, sdb_txn *txn, enum key_prefix prefix,
                  int64_t first, int64_t last)
{
    const struct column_key low = rowid_key(prefix, first), high = rowid_key(prefix, last);

    sdb__model_track(txn, view->model->keyspace, key_slice(&low), key_slice(&high));
}

sdb_status sdb__column_view_open(struct column_view *view, struct model *model, sdb_txn *txn,
                                 int64_t first, int64_t last)
{
    sdb_status status;
    unsigned tracking;

    *view = (struct column_view){.model = model, .arena.allocator = model->allocator,
                                 .first = first < 1 ? 1 : first,
                                 .last = last > COLUMN_ROWID_MAX ? COLUMN_ROWID_MAX : last};
    TRY(sdb__column_read_layout(model, txn, &view->arena, &view->layout));
    if (view->first > view->last) return SDB_OK;
    track(view, txn, KEY_ROW_LOCK, view->first, view->last);
    track(view, txn, KEY_INSERT_LOCK, 0, view->last);
    tracking = sdb__model_untracked_begin(txn);
    status = read_groups(view, txn);
    if (status == SDB_OK && view->last == COLUMN_ROWID_MAX) status = estimate_tail(view, txn);
    sdb__model_untracked_end(txn, tracking);
    return status;
}

void sdb__column_view_close(struct column_view *view)
{
    if (!view->model) return;
    sdb__mem_free(view->model->allocator, view->groups);
    sdb__arena_done(&view->arena);
    *view = (struct column_view){0};
}

/* ---- zone maps ---------------------------------------------------------------------------- */

static void widen_decimals(struct vector_bounds *to, const struct vector_bounds *other)
{
    if (!to->has_values || other->decimal_min.type == VALUE_NULL) {
        to->decimal_min = other->decimal_min;
        to->decimal_max = other->decimal_max;
    } else if (to->decimal_min.type != VALUE_NULL) {
        if (sdb__value_compare(&other->decimal_min, &to->decimal_min, ORDERED_DECIMAL) < 0)
            to->decimal_min = other->decimal_min;
        if (sdb__value_compare(&other->decimal_max, &to->decimal_max, ORDERED_DECIMAL) > 0)
            to->decimal_max = other->decimal_max;
    }
}

/* An unknown bound stays unknown. */
static void widen(struct vector_bounds *to, const struct vector_bounds *other)
{
    to->has_nulls |= other->has_nulls;
    if (!other->has_values) return;
    widen_decimals(to, other);
    if (!to->has_values || sdb__value_compare(&other->min, &to->min, ORDERED_BYTES) < 0)
        to->min = other->min;
    if (!to->has_values || other->max.type == VALUE_NULL ||
        (to->max.type != VALUE_NULL &&
         sdb__value_compare(&other->max, &to->max, ORDERED_BYTES) > 0))
        to->max = other->max;
    to->has_values = true;
}

static sdb_status widen_by_row(struct column_view *view, struct row_group *group, int64_t rowid,
                               sdb_slice record, struct value *row)
{
    record.data = sdb__string_keep(&view->arena, record.data, record.size);
    if (!record.data) return SDB_NOMEM;
    TRY(sdb__column_parse_delta(record, &view->layout, row));
    for (int i = COLUMN_ROWID; i < (int)view->layout.count; i++) {
        const struct vector_bounds own =
            vector_bounds_of(i == COLUMN_ROWID ? value_int(rowid) : row[i]);

        widen(&group->segments[i].bounds, &own);
    }
    return SDB_OK;
}

static sdb_status widen_groups(struct column_view *view, sdb_cursor *cursor, struct value *row)
{
    struct column_key start = rowid_key(KEY_DELTA, view->first);
    sdb_slice key, record;
    sdb_status status = sdb_cursor_seek(cursor, key_slice(&start), &key, &record);

    for (size_t g = 0, seen = 0; status == SDB_OK; seen++) {
        int64_t rowid;

        TRY(sdb__column_delta_rowid(key, &rowid));
        for (; g < view->group_count && rowid > view->groups[g].last; seen = 0) g++;
        if (g == view->group_count) break;
        if (seen == WIDEN_DELTAS_MAX || record.size > WIDEN_BYTES_MAX) {
            view->groups[g].has_unknown_deltas = true;
            start = rowid_key(KEY_DELTA, view->groups[g].last + 1);
            status = sdb_cursor_seek(cursor, key_slice(&start), &key, &record);
            continue;
        }
        if (record.size) TRY(widen_by_row(view, &view->groups[g], rowid, record, row));
        status = sdb_cursor_next(cursor, &key, &record);
    }
    return status < SDB_OK ? status : SDB_OK;
}

sdb_status sdb__column_view_widen(struct column_view *view, sdb_txn *txn)
{
    struct value *row = sdb__arena_alloc(&view->arena, view->layout.count * sizeof *row);
    sdb_cursor *cursor;
    sdb_status status;
    unsigned tracking;

    if (!row) return SDB_NOMEM;
    if (!view->group_count) return SDB_OK;
    TRY(sdb__column_cursor(view->model, txn, KEY_DELTA, &cursor));
    tracking = sdb__model_untracked_begin(txn);
    status = widen_groups(view, cursor, row);
    sdb__model_untracked_end(txn, tracking);
    sdb_cursor_close(cursor);
    return status;
}

/* ---- statistics --------------------------------------------------------------------------- */

/* Solves distinct = domain * (1 - e^(-rows / domain)), for rows drawn at random from a domain. */
static double estimate_domain(double distinct, double rows)
{
    double low = distinct, high = 1e15;

    for (unsigned i = 0; i < 24; i++) {
        const double middle = sqrt(low * high);

        if (-middle * expm1(-rows / middle) < distinct)
            low = middle;
        else
            high = middle;
    }
    return low;
}

/*
 * Groups whose ranges follow each other hold different values, so their counts add up. Otherwise
 * they are taken for random samples of one domain.
 */
bool sdb__column_view_statistics(const struct column_view *view, int column,
                                 struct vector_bounds *out)
{
    const struct row_group *richest = view->groups;
    double sum = 0, rows = 0, domain;
    size_t in_order = 1;

    if (!view->group_count) return false;
    *out = (struct vector_bounds){0};
    for (size_t g = 0; g < view->group_count; g++) {
        const struct row_group *group = &view->groups[g];
        const struct vector_bounds *bounds = &group->segments[column].bounds;

        widen(out, bounds);
        sum += (double)bounds->distinct;
        rows += group->rows;
        if (bounds->distinct > richest->segments[column].bounds.distinct) richest = group;
        in_order += g && bounds->distinct > 1 &&
                    sdb__value_compare(&bounds->min, &group[-1].segments[column].bounds.max,
                                       ORDERED_BYTES) >= 0;
    }
    domain = estimate_domain((double)richest->segments[column].bounds.distinct + 1e-9,
                             richest->rows);
    if (in_order * 4 < view->group_count * 3) sum = fmin(sum, -domain * expm1(-rows / domain));
    if (richest->segments[column].kind == SEGMENT_INT && out->min.type == VALUE_INT &&
        out->max.type == VALUE_INT)
        sum = fmin(sum, (double)out->max.i - (double)out->min.i + 1);
    out->distinct = (uint64_t)fmax(sum + 0.5, 1);
    return true;
}
