/* SPDX-License-Identifier: Apache-2.0 */
/* series_fold.h: folds pending chunks into the main chunks and the rollups, in one transaction. */
#ifndef SDB_INDEX_SERIES_SERIES_FOLD_H
#define SDB_INDEX_SERIES_SERIES_FOLD_H

#include "index/series/series_reader.h"

/* What rewriting the chunks of one level needs. */
struct fold_level {
    const struct series_level *level;
    struct series_layout layout;
    struct series_rows changes, base, merged;
};

/* Zero it, and set `view`. */
struct series_fold {
    const struct series_view *view;
    uint64_t work; /* so far, in bytes or their equivalent */
    sdb_cursor *cursor;
    struct series_ref series;
    bool is_series_changed;
    struct fold_level own, rollup; /* the level that is folded; a rollup that this changes */
    struct bucket_reader buckets;
    struct buffer bytes;
};

/*
 * Folds a bounded number of the series' oldest pending chunks of one level, up to id `last_id`.
 * *out_is_done: no such chunk is left, of any level.
 */
SDB_MUST_USE sdb_status sdb__series_fold(struct series_fold *f, sdb_slice series, uint64_t last_id,
                                         bool *out_is_done);
void sdb__series_fold_done(struct series_fold *f);

/*
 * Unregisters f->series and deletes its chunks, if all of them had expired when the round began
 * (series_remove.c).
 */
SDB_MUST_USE sdb_status sdb__series_remove_if_empty(struct series_fold *f, bool is_registered,
                                                    bool *out_is_removed);
/* Unregisters every series that has no main chunk, in as many steps as that takes. */
SDB_MUST_USE sdb_status sdb__series_remove_chunkless(struct model *model);

/* These only read. They return SDB_OK if they find something, and otherwise SDB_END. */
SDB_MUST_USE sdb_status sdb__series_find_chunkless(struct series_fold *f);
SDB_MUST_USE sdb_status sdb__series_find_dropped_metrics(const struct series_view *view,
                                                         sdb_cursor *cursor);
/* model_type.find_deleted (series_deleted.c). */
SDB_MUST_USE sdb_status sdb__series_find_deleted(struct model *model, sdb_txn *txn);

#endif
