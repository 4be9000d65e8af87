/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_alter.c: emptying a table, dropping a metric, and adding and dropping rollups.
 *
 * A new rollup is not computed by the transaction that adds it, because compaction may commit in
 * the meantime. That transaction only leaves pending requests that cover all rows.
 * Queries read the raw rows wherever something is pending, so the rollup is complete at once.
 */
#include <assert.h>
#include <inttypes.h>

#include "engine/base/status.h"
#include "index/series/series_reader.h"

enum { REQUEST_ROWS = 64 * CHUNK_ROWS }; /* bounds the work of a compaction step */

sdb_status sdb__series_truncate(const struct series_view *view)
{
    static const uint8_t first[] = {PREFIX_CHUNK};
    const sdb_slice lower = {first, 1};

    TRY(sdb_del_range(view->txn, view->model->keyspace, &(sdb_range){.lower = &lower}));
    return sdb__series_note_flush(view, 0, NULL);
}

sdb_status sdb__series_drop_metric(struct series_view *view, unsigned metric)
{
    struct series_config *config = &view->config;

    assert(metric < config->metric_count);
    config->metric_count--;
    config->dropped_count++;
    for (unsigned i = metric; i < config->metric_count; i++) {
        config->kinds[i] = config->kinds[i + 1];
        config->slots[i] = config->slots[i + 1];
    }
    return sdb__series_put_config(view->model, view->txn, config);
}

static sdb_status put_request(const struct series_view *view, sdb_slice series,
                              struct pending *request)
{
    struct store_key k;

    request->id = sdb__model_next_id(view->model);
    sdb__series_pending_key(&k, series, request);
    return sdb_put(view->txn, view->model->keyspace, key_slice(&k), (sdb_slice){NULL, 0});
}

static sdb_status request_series(const struct series_view *view, struct series_reader *r,
                                 const struct series_ref *series)
{
    const struct series_level *raw = view->config.levels;
    struct pending request = {0};
    sdb_status status;
    size_t rows = 0;

    TRY(sdb__series_reader_start(r, series, raw, sdb__series_cutoff(view, raw), TIME_MAX));
    while ((status = sdb__series_reader_next(r)) == SDB_OK) {
        TRY(sdb__series_reader_load(r, NULL));
        if (r->from == r->to) continue;
        if (rows == 0) request.first = r->rows.times[r->from];
        request.last = r->rows.times[r->to - 1];
        rows += r->to - r->from;
        if (rows < REQUEST_ROWS) continue;
        TRY(put_request(view, series->key, &request));
        rows = 0;
    }
    if (status != SDB_END) return status;
    return rows ? put_request(view, series->key, &request) : SDB_OK;
}

static sdb_status request_all(const struct series_view *view)
{
    struct series_list *list = sdb__mem_zalloc(view->model->allocator, 1, sizeof *list);
    struct series_reader reader = {0};
    struct series_ref series;
    sdb_status status;

    if (!list) return SDB_NOMEM;
    status = sdb__series_reader_open(&reader, view, NULL, 0);
    if (status == SDB_OK) status = sdb__series_list_start(list, view, NULL, 0);
    while (status == SDB_OK && (status = sdb__series_list_next(list, &series)) == SDB_OK)
        status = request_series(view, &reader, &series);
    sdb__series_reader_done(&reader);
    sdb__series_list_done(list);
    sdb__mem_free(view->model->allocator, list);
    return status == SDB_END ? sdb__series_note_flush(view, SERIES_DUE_WEIGHT, NULL) : status;
}

static sdb_status validate_rollup(const struct series_config *config, int64_t width,
                                  int64_t retention)
{
    const int64_t raw_retention = config->levels[0].retention;

    if (sdb__series_rollup(config, width))
        return FAIL(SDB_INVALID, "the table already has a rollup with this interval");
    if (config->level_count > SERIES_ROLLUPS_MAX || config->last_level_id == UINT16_MAX)
        return FAIL(SDB_LIMIT, "a table can have %d rollups at a time, and %d in its life",
                    SERIES_ROLLUPS_MAX, UINT16_MAX);
    if (config->metric_count + config->dropped_count > SERIES_ROLLUP_METRICS_MAX)
        return FAIL(SDB_LIMIT, "a table with a rollup can have at most %d metrics, dropped ones "
                    "included",
                    SERIES_ROLLUP_METRICS_MAX);
    if (config->partition % width)
        return FAIL(SDB_INVALID, "the interval of a rollup must divide the table's partition "
                    "of %" PRId64 " seconds; ENGINE = SERIES(partition = ...) sets another",
                    config->partition / TIME_SECOND);
    if (retention && (!raw_retention || retention < raw_retention))
        return FAIL(SDB_INVALID, "the retention of a rollup cannot be shorter than its table's");
    return SDB_OK;
}

sdb_status sdb__series_add_rollup(struct series_view *view, int64_t width, int64_t retention)
{
    struct series_config *config = &view->config;

    TRY(validate_rollup(config, width, retention));
    config->levels[config->level_count++] =
        (struct series_level){(uint16_t)++config->last_level_id, width, retention};
    TRY(sdb__series_put_config(view->model, view->txn, config));
    return request_all(view);
}

sdb_status sdb__series_drop_rollup(struct series_view *view, int64_t width)
{
    struct series_config *config = &view->config;
    const struct series_level *level = sdb__series_rollup(config, width);
    struct store_key k;

    if (!level) return SDB_OK;
    key_of_level(&k, level->id);
    TRY(sdb_del_range(view->txn, view->model->keyspace, &(sdb_range){.prefix = key_slice(&k)}));
    config->levels[level - config->levels] = config->levels[config->level_count - 1];
    config->level_count--;
    return sdb__series_put_config(view->model, view->txn, config);
}
