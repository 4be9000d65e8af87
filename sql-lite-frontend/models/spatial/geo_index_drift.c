/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geo_index_drift.c: finds the stored entry of a row whose box may have drifted (method/drift.h).
 *
 * Neither index can be read by rowid. It is searched around the computed box, within ever wider
 * margins, so the worst case is one pass over the index.
 *
 * If WHERE may drift as well as the keys, each excluded row would need that pass. Such an index
 * therefore *marks* the rows that have an entry. The prefix alone is the marker which says that no
 * mark is missing. Emptying the index removes it, and a write adds it again. Connections can
 * disagree on what drifts, so each maintains the marks if it finds the marker.
 */
#include <stdlib.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/geo/spatial/id_key.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_features.h"
#include "index/model/model.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/method/drift.h"
#include "sql-lite-frontend/models/spatial/geo_index.h"
#include "sql-lite-frontend/schema/connection.h"

/* ---- the rows that have an entry ---------------------------------------------------------- */

/* The rowids of all entries. */
struct listed_rows {
    const sdb_allocator *allocator;
    int64_t *rowids;
    size_t count, capacity;
};

static sdb_status list_row(const struct rtree_io *io, int64_t rowid, const int32_t *box,
                           void *context)
{
    struct listed_rows *list = context;

    (void)io;
    (void)box;
    TRY(sdb__mem_reserve(list->allocator, &list->rowids, &list->capacity, list->count + 1,
                         sizeof rowid));
    list->rowids[list->count++] = rowid;
    return SDB_OK;
}

static sdb_status list_rows(const struct instance *instance, struct run *run,
                            struct listed_rows *list)
{
    const struct rtree_io io = instance_io(instance, instance_txn(instance, run), run);
    struct quadtree_cursor points = {.poll = sdb__spatial_poll, .context = run};
    struct geo_index *index = instance->self;
    sdb_cursor *empty;
    sdb_status status;
    int64_t rowid = 0;
    uint64_t cell;

    TRY(sdb__geo_index_open_empty(instance, io.txn, &empty));
    do status = sdb__geo_index_next_empty(instance, empty, &rowid);
    while (status == SDB_OK && (status = list_row(&io, rowid, NULL, list)) == SDB_OK);
    sdb_cursor_close(empty);
    if (status != SDB_END) return status;
    if (index->rtree) return sdb__rtree_each(&io, list_row, list);
    status = sdb__quadtree_search(&points, &index->quadtree, io.txn,
                                  (struct cell_window){0, UINT64_MAX});
    while (status == SDB_OK && (status = sdb__quadtree_next(&points, &rowid, &cell)) == SDB_OK)
        status = list_row(&io, rowid, NULL, list);
    sdb__quadtree_cursor_done(&points);
    return status == SDB_END ? SDB_OK : status;
}

static int compare_listed_rows(const void *a, const void *b)
{
    const int64_t *x = a, *y = b;

    return (*x > *y) - (*x < *y);
}

static sdb_status find_listed_row(void *context, int64_t rowid)
{
    const struct listed_rows *list = context;

    return list->count && bsearch(&rowid, list->rowids, list->count, sizeof rowid,
                                  compare_listed_rows) ? SDB_OK : SDB_NOTFOUND;
}

sdb_status sdb__geo_index_judge(struct instance *instance, struct run *run)
{
    struct listed_rows list = {.allocator = instance->allocator};
    sdb_status status = list_rows(instance, run, &list);

    if (list.count) qsort(list.rowids, list.count, sizeof *list.rowids, compare_listed_rows);
    if (status == SDB_OK)
        status = sdb__method_judge_index(instance, run, list.count, find_listed_row, &list);
    sdb__mem_free(list.allocator, list.rowids);
    return status;
}

/* ---- marks -------------------------------------------------------------------------------- */

enum { MARK_KEY_SIZE = 9 };

static const uint8_t mark_prefix[1] = {'h'};
static const sdb_slice marker = {mark_prefix, sizeof mark_prefix};

static sdb_slice mark_key(uint8_t bytes[MARK_KEY_SIZE], int64_t rowid)
{
    bytes[0] = mark_prefix[0];
    id_key_put(bytes + 1, rowid);
    return (sdb_slice){bytes, MARK_KEY_SIZE};
}

sdb_status sdb__geo_index_mark(const struct instance *instance, int64_t rowid)
{
    uint8_t key[MARK_KEY_SIZE];

    return sdb_put(instance->txn, instance->keyspaces[0], mark_key(key, rowid),
                   (sdb_slice){NULL, 0});
}

sdb_status sdb__geo_index_unmark(const struct instance *instance, int64_t rowid)
{
    uint8_t key[MARK_KEY_SIZE];

    return sdb_del(instance->txn, instance->keyspaces[0], mark_key(key, rowid));
}

sdb_status sdb__geo_index_unmark_all(const struct instance *instance)
{
    return sdb_del_range(instance->txn, instance->keyspaces[0], &(sdb_range){.prefix = marker});
}

static const struct table *indexed_table(const struct instance *instance)
{
    const struct table *table =
        sdb__schema_table(instance->sql->schema, instance->database, instance->table);

    assert(table);
    return table;
}

static sdb_status mark_all(const struct instance *instance, struct run *run)
{
    struct listed_rows list = {.allocator = instance->allocator};

    TRY(sdb__txn_claim(instance->txn, indexed_table(instance)->keyspace));
    sdb_status status = list_rows(instance, run, &list);

    for (size_t i = 0; status == SDB_OK && i < list.count; i++) {
        status = run_check(run);
        if (status == SDB_OK) status = sdb__geo_index_mark(instance, list.rowids[i]);
    }
    sdb__mem_free(list.allocator, list.rowids);
    TRY(status);
    return sdb_put(instance->txn, instance->keyspaces[0], marker, (sdb_slice){NULL, 0});
}

/* An index that is being created is not in the schema yet. */
static bool may_have_marks(const struct instance *instance)
{
    struct geo_index *self = instance->self;

    if (instance->drift == DRIFT_BOTH) return true;
    if (self->lacks_marks || instance->keys[0]) return false;
    const struct index *index = indexed_table(instance)->indexes;

    while (index && index->keyspace != instance->keyspaces[0]) index = index->next;
    self->lacks_marks = index && !sdb__index_both_may_drift(index);
    return !self->lacks_marks;
}

sdb_status sdb__geo_index_ensure_marks(struct instance *instance, struct run *run,
                                       bool *out_has_marks)
{
    sdb_slice value;

    *out_has_marks = false;
    if (!may_have_marks(instance)) return SDB_OK;
    const sdb_status status = sdb_get(instance->txn, instance->keyspaces[0], marker, &value);

    *out_has_marks = status == SDB_OK;
    if (status != SDB_NOTFOUND) return status;
    if (instance->drift != DRIFT_BOTH) return SDB_OK;
    TRY(sdb__txn_need_feature(instance->txn, FEATURE_SQL_RECORDED_RESULTS));
    *out_has_marks = true;
    return mark_all(instance, run);
}

sdb_status sdb__geo_index_check_marks(const struct instance *instance, struct run *run)
{
    struct listed_rows list = {.allocator = instance->allocator};
    sdb_txn *txn = instance_txn(instance, run);
    uint8_t key[MARK_KEY_SIZE];
    sdb_slice value;
    sdb_status status = sdb_get(txn, instance->keyspaces[0], marker, &value);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    status = list_rows(instance, run, &list);
    for (size_t i = 0; status == SDB_OK && i < list.count; i++) {
        status = run_check(run);
        if (status == SDB_OK)
            status = sdb_get(txn, instance->keyspaces[0], mark_key(key, list.rowids[i]), &value);
    }
    sdb__mem_free(list.allocator, list.rowids);
    if (status != SDB_NOTFOUND) return status;
    return FAIL(SDB_CORRUPT, "index %s has an entry whose row is not marked", instance->name);
}

/* ---- searching ---------------------------------------------------------------------------- */

/* Relative to a latitude: thousands of times more than math libraries differ. */
#define LATITUDE_ERROR 1e-12

/* Only the side of a box that faces a pole is computed, and never beyond that. */
static bool is_near_rounding_step(double latitude)
{
    return latitude > 0 && sdb__rtree_round_up(fmin(latitude * (1 - LATITUDE_ERROR), 90)) !=
                               sdb__rtree_round_up(fmin(latitude * (1 + LATITUDE_ERROR), 90));
}

bool sdb__geo_index_rounding_may_drift(const struct geometry *g, const struct geo_box *exact)
{
    return sdb__geo_index_box_may_drift(g) &&
           (is_near_rounding_step(exact->max_y) || is_near_rounding_step(-exact->min_y));
}

/* Relative to a coordinate. On the globe they are about 10 metres and 10 kilometres. */
#define NEAR_MARGIN 1e-6
#define FAR_MARGIN 1e-3

/* Each side of the stored box must be within the margin of the computed one. */
static sdb_status locate_box(const struct rtree_io *io, int64_t rowid, double margin,
                             struct geo_entry *entry)
{
    struct rtree_filter filter;

    sdb__rtree_filter_all(&filter);
    if (isfinite(margin)) {
        const struct geo_box outer = geo_index_widen(&entry->exact, margin);
        const struct geo_box inner = geo_index_widen(&entry->exact, -margin);
        int32_t box[GEO_INDEX_COLUMNS];

        geo_index_round(&outer, box);
        sdb__rtree_filter_within(&filter, box, GEO_INDEX_COLUMNS);
        geo_index_round(&inner, box);
        sdb__rtree_filter_covers(&filter, box, GEO_INDEX_COLUMNS);
    }
    return sdb__rtree_locate(io, rowid, &filter, entry->box);
}

static sdb_status locate_cell(struct quadtree *q, const struct rtree_io *io, int64_t rowid,
                              double margin, struct geo_entry *entry)
{
    struct quadtree_cursor cursor = {.poll = io->poll, .context = io->context};
    struct cell_window window = {0, UINT64_MAX};
    sdb_status status;

    if (isfinite(margin)) {
        const struct geo_box outer = geo_index_widen(&entry->exact, margin);

        window = sdb__quadtree_window(q, &outer);
    }
    status = sdb__quadtree_search(&cursor, q, io->txn, window);
    if (status == SDB_OK) status = sdb__quadtree_locate(&cursor, rowid, &entry->cell);
    sdb__quadtree_cursor_done(&cursor);
    return status == SDB_END ? SDB_NOTFOUND : status;
}

static sdb_status locate_within(struct geo_index *index, const struct rtree_io *io, int64_t rowid,
                                double margin, struct geo_entry *entry)
{
    return index->rtree ? locate_box(io, rowid, margin, entry)
                        : locate_cell(&index->quadtree, io, rowid, margin, entry);
}

static sdb_status locate_entry(const struct instance *instance, const struct rtree_io *io,
                               int64_t rowid, bool has_any_key, struct geo_entry *entry)
{
    struct geo_index *index = instance->self;
    const bool has_box = !entry->is_empty;
    sdb_status status = SDB_NOTFOUND;

    if (has_box)
        status = index->rtree ? locate_box(io, rowid, NEAR_MARGIN, entry)
                              : sdb__quadtree_find(&index->quadtree, io->txn, entry->cell, rowid);
    if (status != SDB_NOTFOUND || (has_box && !has_any_key)) return status;
    status = sdb__geo_index_find_empty(instance, io->txn, rowid);
    entry->is_empty = status == SDB_OK;
    if (status != SDB_NOTFOUND || !has_any_key) return status;
    if (has_box && !index->rtree)
        status = locate_cell(&index->quadtree, io, rowid, NEAR_MARGIN, entry);
    if (has_box && status == SDB_NOTFOUND)
        status = locate_within(index, io, rowid, FAR_MARGIN, entry);
    return status == SDB_NOTFOUND ? locate_within(index, io, rowid, INFINITY, entry) : status;
}

/* The reads are untracked, because transactions that change the same row conflict on that. */
sdb_status sdb__geo_index_locate(const struct instance *instance, const struct rtree_io *io,
                                 int64_t rowid, bool has_any_key, struct geo_entry *entry)
{
    const unsigned tracking = sdb__model_untracked_begin(io->txn);
    const sdb_status status = locate_entry(instance, io, rowid, has_any_key, entry);

    sdb__model_untracked_end(io->txn, tracking);
    return status;
}
