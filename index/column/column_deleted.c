/* SPDX-License-Identifier: Apache-2.0 */
/* column_deleted.c: tells whether a column table stores deleted rows or dropped columns. */
#include "index/column/column_store.h"

/* A delta hides nothing only if it is the first version of a row after all row groups. */
static sdb_status find_hiding_delta(const struct column_view *view, sdb_cursor *cursor)
{
    int64_t previous = view->group_count ? view->groups[view->group_count - 1].last : 0;

    for (;;) {
        sdb_slice key, value;
        int64_t rowid;

        TRY(sdb_cursor_next(cursor, &key, &value));
        TRY(sdb__column_delta_rowid(key, &rowid));
        if (!value.size || rowid <= previous || view->layout.count != view->layout.last_id)
            return SDB_OK;
        previous = rowid;
    }
}

static bool has_dropped_columns(const struct column_view *view)
{
    for (size_t g = 0; g < view->group_count; g++)
        if (view->groups[g].has_dropped_columns) return true;
    return false;
}

sdb_status sdb__column_find_deleted(struct model *model, sdb_txn *txn)
{
    struct column_view view = {0};
    sdb_cursor *cursor = NULL;
    sdb_status status = sdb__column_view_open(&view, model, txn, 1, INT64_MAX);

    if (status == SDB_OK) status = sdb__column_cursor(model, txn, KEY_DELTA, &cursor);
    if (status == SDB_OK && !has_dropped_columns(&view)) status = find_hiding_delta(&view, cursor);
    sdb_cursor_close(cursor);
    sdb__column_view_close(&view);
    return status;
}
