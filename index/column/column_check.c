/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_check.c: verifies a column table.
 *
 * Every segment is read from storage, not from the cache, and all its values are compared with its
 * zone map. The keyspace must hold no key besides those that the table accounts for.
 */
#include <inttypes.h>

#include "index/column/column_store.h"

struct column_check {
    struct column_view view;
    sdb_txn *txn;
    column_poll_fn poll;
    void *context;
    struct vector_buffer *buffer;
    struct output texts;
    uint64_t segments;
};

static bool is_within(const struct value *v, const struct vector_bounds *bounds)
{
    if (v->type == VALUE_NULL) return bounds->has_nulls;
    if (bounds->decimal_min.type != VALUE_NULL &&
        (sdb__value_compare(v, &bounds->decimal_min, ORDERED_DECIMAL) < 0 ||
         sdb__value_compare(v, &bounds->decimal_max, ORDERED_DECIMAL) > 0))
        return false;
    return bounds->has_values && sdb__value_compare(v, &bounds->min, ORDERED_BYTES) >= 0 &&
           (bounds->max.type == VALUE_NULL ||
            sdb__value_compare(v, &bounds->max, ORDERED_BYTES) <= 0);
}

static sdb_status mismatch(const struct row_group *group, int column)
{
    if (column == COLUMN_ROWID)
        return FAIL(SDB_CORRUPT, "the rowids from %" PRId64 " to %" PRId64 " are out of order",
                    group->first, group->last);
    return FAIL(SDB_CORRUPT, "the zone map of column %d is wrong for rowids %" PRId64
                " to %" PRId64, column + 1, group->first, group->last);
}

static sdb_status check_values(struct column_check *c, const struct row_group *group, int column,
                               const struct segment *segment)
{
    int64_t rowid = group->first - 1;
    uint8_t date[VECTOR_TEXT_MAX];
    struct vector vector;

    for (unsigned b = 0; b < block_count(group->rows); b++) {
        const unsigned rows = block_rows(group->rows, b);

        TRY(sdb__segment_read(segment, b, select_first(rows), c->buffer, &c->texts, &vector));
        for (unsigned i = 0; i < rows; i++) {
            const struct value v = sdb__vector_get(&vector, i, date);

            if (!is_within(&v, &group->segments[column].bounds)) return mismatch(group, column);
            if (column != COLUMN_ROWID) continue;
            if (v.type != VALUE_INT || v.i <= rowid) return mismatch(group, column);
            rowid = v.i;
        }
    }
    return column == COLUMN_ROWID && rowid != group->last ? mismatch(group, column) : SDB_OK;
}

static sdb_status check_group(struct column_check *c, const struct row_group *group)
{
    for (int i = COLUMN_ROWID; i < (int)c->view.layout.count; i++) {
        struct segment *segment;
        sdb_status status;

        if (!group->segments[i].size) continue;
        if (c->poll) TRY(c->poll(c->context));
        TRY(sdb__group_load_segment(&c->view, c->txn, group, i, &segment));
        status = check_values(c, group, i, segment);
        sdb__mem_free(c->view.model->allocator, segment);
        TRY(status);
        c->segments++;
    }
    return SDB_OK;
}

static sdb_status check_delta(struct column_check *c, sdb_slice key, struct value *row)
{
    struct buffer *record = &c->texts.buffer;
    int64_t rowid;

    TRY(sdb__column_delta_rowid(key, &rowid));
    TRY(sdb__model_get(c->txn, c->view.model->keyspace, key, record));
    return sdb__column_parse_delta((sdb_slice){record->data, record->size}, &c->view.layout, row);
}

static sdb_status check_keys(struct column_check *c, sdb_cursor *cursor, struct value *row)
{
    uint64_t others = 0;
    sdb_status status;
    sdb_slice key;

    while ((status = sdb_cursor_next(cursor, &key, NULL)) == SDB_OK) {
        if (c->poll) TRY(c->poll(c->context));
        if (key.size && *(const uint8_t *)key.data == KEY_DELTA)
            TRY(check_delta(c, key, row));
        else
            others++;
    }
    if (status != SDB_END) return status;
    if (others == 1 + c->view.group_count + c->segments) return SDB_OK;
    return FAIL(SDB_CORRUPT, "it has %" PRIu64 " segments and descriptors, and needs %" PRIu64,
                others - 1, c->view.group_count + c->segments);
}

static sdb_status check_view(struct column_check *c)
{
    struct value *row = sdb__arena_alloc(&c->view.arena, c->view.layout.count * sizeof *row);
    sdb_cursor *cursor;
    sdb_status status;
    unsigned tracking;

    c->buffer = sdb__arena_alloc(&c->view.arena, sizeof *c->buffer);
    if (!row || !c->buffer) return SDB_NOMEM;
    for (size_t g = 0; g < c->view.group_count; g++) TRY(check_group(c, &c->view.groups[g]));
    TRY(sdb_cursor_open(c->txn, c->view.model->keyspace, NULL, &cursor));
    tracking = sdb__model_untracked_begin(c->txn);
    status = check_keys(c, cursor, row);
    sdb__model_untracked_end(c->txn, tracking);
    sdb_cursor_close(cursor);
    return status;
}

sdb_status sdb__column_check(struct model *model, sdb_txn *txn, column_poll_fn poll, void *context)
{
    struct column_check c = {.txn = txn, .poll = poll, .context = context,
                             .texts.allocator = model->allocator};
    sdb_status status = sdb__column_view_open(&c.view, model, txn, 1, INT64_MAX);

    if (status == SDB_OK) status = check_view(&c);
    sdb__buffer_done(model->allocator, &c.texts.buffer);
    sdb__column_view_close(&c.view);
    return status;
}
