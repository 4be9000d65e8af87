/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_maintain.c: when and in what order compaction runs.
 *
 * Every flush leaves a marker with its weight. Once the weights reach SERIES_DUE_WEIGHT, a round
 * begins. It folds the pending chunks of all series in key order, deletes the markers, deletes
 * expired partitions, and removes the series that have no rows left. Each step stores how far it
 * got, so a round survives a failed commit and a restart.
 *
 * Retention uses the time at which the round began. By then every earlier change has been folded,
 * so the rollups are complete when the raw rows go.
 */
#include <stdatomic.h>

#include "engine/base/heap_local.h"
#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "index/kv/core/erasure.h"
#include "index/kv/core/above.h"
#include "index/series/series_fold.h"

enum { FLUSH_WEIGHT = 1024, KEY_WORK = 64 };
#define OVERDUE_WEIGHT (UINT64_C(32) * SERIES_DUE_WEIGHT)

struct series_state {
    _Atomic uint64_t weight; /* of the markers, as an estimate */
    _Atomic bool knows_weight;
    _Atomic uint64_t forced_id; /* a round must reach this id, whatever the weight */
    _Atomic unsigned purged_metrics; /* dropped ones that no chunk has any more */
};

static enum model_backlog backlog_of(uint64_t weight)
{
    return weight >= OVERDUE_WEIGHT ? MODEL_OVERDUE : weight >= SERIES_DUE_WEIGHT ? MODEL_DUE
                                                                                  : MODEL_IDLE;
}

/* ---- markers ------------------------------------------------------------------------------ */

/* Sums the markers, up to OVERDUE_WEIGHT, and notes the result as the model's backlog. */
static sdb_status weigh_markers(const struct series_view *view, uint64_t *out_weight)
{
    struct series_state *state = view->model->state;
    sdb_slice key, value;
    struct store_key k;
    sdb_cursor *cursor;
    sdb_status status;

    *out_weight = 0;
    key_begin(&k, PREFIX_MARKER, (sdb_slice){NULL, 0});
    TRY(sdb_cursor_open(view->txn, view->model->keyspace, NULL, &cursor));
    status = sdb__series_seek(view, cursor, &k, 1, &key, &value);
    for (; status == SDB_OK && *out_weight < OVERDUE_WEIGHT;
         status = sdb__series_advance(view, cursor, &k, 1, &key, &value))
        *out_weight += FLUSH_WEIGHT + (uint64_t)(value.size == 4 ? get_u32(value.data) : 0);
    sdb_cursor_close(cursor);
    if (status < SDB_OK) return status;
    atomic_store(&state->weight, *out_weight);
    atomic_store(&state->knows_weight, true);
    return SDB_OK;
}

/* Has a partition of the raw rows expired since the last round? Rollups expire with those. */
static bool is_expiry_due(const struct series_view *view)
{
    return sdb__series_cutoff(view, view->config.levels) > view->progress.horizon;
}

sdb_status sdb__series_note_flush(const struct series_view *view, uint64_t weight,
                                  uint64_t *out_marker)
{
    struct series_state *state = view->model->state;
    enum model_backlog backlog;
    struct store_key k;
    uint64_t total;
    uint8_t value[4];

    if (!atomic_load(&state->knows_weight)) TRY(weigh_markers(view, &total));
    put_u32(value, weight < UINT32_MAX ? (uint32_t)weight : UINT32_MAX);
    const uint64_t marker = sdb__model_next_id(view->model);

    if (out_marker) *out_marker = marker;
    key_of_id(&k, PREFIX_MARKER, marker);
    TRY(sdb_put(view->txn, view->model->keyspace, key_slice(&k), (sdb_slice){value, sizeof value}));
    total = atomic_fetch_add(&state->weight, FLUSH_WEIGHT + weight) + FLUSH_WEIGHT + weight;
    backlog = backlog_of(total);
    if (backlog == MODEL_IDLE && (is_expiry_due(view) || view->progress.phase != PHASE_IDLE))
        backlog = MODEL_DUE;
    return sdb__model_schedule(view->model, view->txn, backlog);
}

void sdb__series_track(const struct series_view *view)
{
    static const uint8_t first[] = {PREFIX_MARKER}, last[] = {PREFIX_MARKER + 1};

    sdb__model_track(view->txn, view->model->keyspace, (sdb_slice){first, 1}, (sdb_slice){last, 1});
}

/* ---- the phases of a round ---------------------------------------------------------------- */

/* Each phase returns SDB_END when it is complete, and SDB_OK when the step has done enough. */
struct step {
    struct series_view view;
    struct series_fold fold;
    sdb_cursor *cursor;
    struct buffer position;
};

static bool has_budget(const struct step *s) { return s->fold.work < MODEL_STEP_BYTES; }

static sdb_slice position_of(const struct step *s)
{
    return (sdb_slice){s->position.data, s->position.size};
}

static sdb_status set_position(struct step *s, sdb_slice series)
{
    s->position.size = 0;
    return sdb__buffer_append(s->view.model->allocator, &s->position, series.data, series.size);
}

/* Moves the position from a series to the smallest key after it. */
static void pass_series(struct step *s) { s->position.data[s->position.size - 1] = 1; }

static APART sdb_status seek_pending_series(struct step *s)
{
    sdb_slice key, series;
    struct pending pending;
    struct store_key k;

    key_begin(&k, PREFIX_PENDING, position_of(s));
    TRY(sdb__series_seek(&s->view, s->cursor, &k, 1, &key, NULL));
    TRY(sdb__series_pending_parse(key, &series, &pending));
    return set_position(s, series);
}

static sdb_status fold_all(struct step *s)
{
    while (has_budget(s)) {
        bool is_done;

        TRY(seek_pending_series(s));
        TRY(sdb__series_fold(&s->fold, position_of(s), s->view.progress.round_id, &is_done));
        if (is_done) pass_series(s);
        s->fold.work += KEY_WORK / 4;
    }
    return SDB_OK;
}

/* Deletes the keys that start with `prefix` and sort before `limit`, which extends it. */
static sdb_status delete_before(struct step *s, const struct store_key *limit, size_t prefix_size)
{
    struct store_key k;
    sdb_slice key;

    key_begin(&k, (enum series_prefix)limit->bytes[0],
              (sdb_slice){limit->bytes + 1, prefix_size - 1});
    TRY(sdb__series_seek(&s->view, s->cursor, &k, prefix_size, &key, NULL));
    for (; has_budget(s); s->fold.work += KEY_WORK) {
        if (compare_bytes(key.data, key.size, limit->bytes, limit->size) >= 0) return SDB_END;
        if (key.size > CHUNK_KEY_SIZE) return sdb__series_corrupt("a key is too long");
        memcpy(k.bytes, key.data, key.size);
        TRY(sdb__del_known(s->view.txn, s->view.model->keyspace, (sdb_slice){k.bytes, key.size}));
        TRY(sdb__series_advance(&s->view, s->cursor, &k, prefix_size, &key, NULL));
    }
    return SDB_OK;
}

static sdb_status delete_markers(struct step *s)
{
    struct store_key limit;

    key_of_id(&limit, PREFIX_MARKER, s->view.progress.round_id + 1);
    return delete_before(s, &limit, 1);
}

static sdb_status delete_expired(struct step *s)
{
    const struct series_config *config = &s->view.config;

    for (const struct series_level *l = config->levels; l < config->levels + config->level_count;
         l++) {
        struct store_key limit;
        sdb_status status;

        if (!l->retention) continue;
        key_of_level(&limit, l->id);
        key_add_time(&limit, time_floor(sdb__series_cutoff(&s->view, l),
                                        sdb__series_partition(config, l)));
        status = delete_before(s, &limit, 3);
        if (status != SDB_END) return status;
    }
    return SDB_END;
}

/* No level has a chunk that ends before this time. */
static int64_t oldest_kept(const struct series_view *view)
{
    const struct series_config *config = &view->config;
    int64_t oldest = TIME_MAX;

    for (const struct series_level *l = config->levels; l < config->levels + config->level_count;
         l++)
        oldest = time_earlier(oldest, time_floor(sdb__series_cutoff(view, l),
                                                 sdb__series_partition(config, l)));
    return oldest;
}

static sdb_status sweep_series(struct step *s)
{
    const int64_t oldest = oldest_kept(&s->view);

    if (oldest <= s->view.progress.swept) return SDB_END;
    for (; has_budget(s); s->fold.work += KEY_WORK) {
        struct series_ref series;
        struct store_key k;
        sdb_slice key, value;
        sdb_status status;

        key_begin(&k, PREFIX_SERIES, position_of(s));
        status = sdb__series_seek(&s->view, s->cursor, &k, 1, &key, &value);
        if (status == SDB_END) s->view.progress.swept = oldest;
        TRY(status);
        TRY(sdb__series_parse_ref(key, value, &series));
        TRY(set_position(s, series.key));
        series.key = position_of(s);
        if (series.last < oldest) TRY(sdb__series_unregister(&s->view, &series));
        pass_series(s);
    }
    return SDB_OK;
}

static sdb_status run_phases(struct step *s)
{
    static sdb_status (*const phases[PHASE_COUNT])(struct step *) = {
        [PHASE_FOLD] = fold_all, [PHASE_MARKERS] = delete_markers,
        [PHASE_EXPIRE] = delete_expired, [PHASE_SWEEP] = sweep_series};
    struct series_progress *progress = &s->view.progress;

    while (progress->phase != PHASE_IDLE) {
        sdb_status status;

        /* Folding must see every raw row that has not been deleted. */
        s->view.now = progress->phase == PHASE_FOLD ? TIME_MIN : progress->round_time;
        if (progress->phase == PHASE_EXPIRE)
            progress->horizon = sdb__series_cutoff(&s->view, s->view.config.levels);
        status = phases[progress->phase](s);
        if (status != SDB_END) return status;
        progress->phase = (uint8_t)((progress->phase + 1) % PHASE_COUNT);
        s->position.size = 0;
    }
    return SDB_OK;
}

static sdb_status run_step(struct step *s, enum model_backlog *out_backlog)
{
    struct series_progress *progress = &s->view.progress;
    struct model *model = s->view.model;
    struct series_state *state = model->state;
    uint64_t weight = 0;

    if (progress->phase == PHASE_IDLE) {
        TRY(weigh_markers(&s->view, &weight));
        if (progress->done_id >= atomic_load(&state->forced_id) && weight < SERIES_DUE_WEIGHT &&
            !is_expiry_due(&s->view))
            return SDB_OK;
        progress->phase = PHASE_FOLD;
        progress->round_id = sdb__model_current_id(model);
        progress->round_time = s->view.now;
    }
    TRY(sdb_cursor_open(s->view.txn, model->keyspace, NULL, &s->cursor));
    TRY(run_phases(s));
    if (progress->phase == PHASE_IDLE) {
        progress->done_id = progress->round_id;
        TRY(weigh_markers(&s->view, &weight));
    }
    *out_backlog = backlog_of(atomic_load(&state->weight));
    if (*out_backlog == MODEL_IDLE && progress->phase != PHASE_IDLE) *out_backlog = MODEL_DUE;
    progress->last_id = sdb__model_current_id(model);
    return sdb__series_put_progress(&s->view, position_of(s));
}

static sdb_status step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog)
{
    HEAP_LOCAL(struct step, s, 1, model->allocator);
    sdb_status status;

    if (!s) return SDB_NOMEM;
    *s = (struct step){.fold.view = &s->view};
    TRY(sdb__series_view(model, txn, &s->view));
    status = sdb__series_get_progress(txn, model->keyspace, &s->view.progress, &s->position);
    if (status == SDB_OK) status = run_step(s, out_backlog);
    sdb_cursor_close(s->cursor);
    sdb__series_fold_done(&s->fold);
    sdb__buffer_done(model->allocator, &s->position);
    return status;
}

static sdb_status last_id(sdb_txn *txn, sdb_keyspace *keyspace, uint64_t *out_id)
{
    struct series_progress progress;

    TRY(sdb__series_get_progress(txn, keyspace, &progress, NULL));
    *out_id = progress.last_id;
    return sdb__model_scan_ids(txn, keyspace, PREFIX_MARKER, out_id);
}

static sdb_status purge_series(struct model *model);

const struct model_type sdb__series_type = {.name = "time series",
                                            .state_size = sizeof(struct series_state),
                                            .last_id = last_id, .step = step,
                                            .purge = purge_series,
                                            .find_deleted = sdb__series_find_deleted};

/* ---- compaction on request ---------------------------------------------------------------- */

/* Has a round that began after `id` was handed out come to its end? */
static sdb_status is_compacted(struct model *model, uint64_t id, bool *out_is_done)
{
    struct series_progress progress = {0};
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb_txn_begin(model->db, SDB_TXN_READ, &txn));
    status = sdb__series_get_progress(txn, model->keyspace, &progress, NULL);
    sdb_txn_abort(txn);
    *out_is_done = progress.done_id >= id;
    return status;
}

/* A table whose CREATE is not committed has nothing to compact. */
static sdb_status is_uncommitted(struct model *model, bool *out)
{
    static const uint8_t key[] = {PREFIX_CONFIG};
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb_txn_begin(model->db, SDB_TXN_READ, &txn));
    status = sdb__model_is_committed(txn, model->keyspace, (sdb_slice){key, sizeof key});
    sdb_txn_abort(txn);
    *out = status == SDB_NOTFOUND;
    return *out ? SDB_OK : status;
}

sdb_status sdb__series_compact(struct model *model, sdb_status (*stop)(void *context),
                               void *context)
{
    struct series_state *state = model->state;
    const uint64_t id = sdb__model_next_id(model);
    bool is_done = false;

    TRY(is_uncommitted(model, &is_done));
    while (!is_done && !sdb__model_is_dropped(model)) {
        sdb_status status;

        sdb__model_reserve_id(model, id); /* a new owner knows only the ids that are stored */
        atomic_store(&state->forced_id, id);
        status = sdb__model_maintain(model->keyspace, 1);
        if (status != SDB_END) TRY(status);
        if (stop) TRY(stop(context));
        TRY(is_compacted(model, id, &is_done));
    }
    return SDB_OK;
}

static sdb_status purge_series(struct model *model)
{
    struct series_state *state = model->state;
    unsigned purged = state->purged_metrics;

    TRY(sdb__series_compact(model, NULL, NULL));
    TRY(sdb__series_purge_metrics(model, &purged));
    state->purged_metrics = purged;
    return sdb__erasure_is_thorough(model->db) ? sdb__series_remove_chunkless(model) : SDB_OK;
}
