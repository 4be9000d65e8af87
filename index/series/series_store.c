/* SPDX-License-Identifier: Apache-2.0 */
/* series_store.c: the settings and the keys of a time-series table. */
#include "index/series/series_store.h"

#include <inttypes.h>

#include "engine/base/status.h"
#include "index/kv/core/txn_state.h"

enum { FORMAT_VERSION = 2, NUMBER_FIELDS_MAX = 11 + 3 * SERIES_ROLLUPS_MAX };

static const uint8_t config_key[] = {PREFIX_CONFIG}, progress_key[] = {PREFIX_PROGRESS};

sdb_status sdb__series_open(sdb_keyspace *keyspace, struct model **out_model)
{
    return sdb__model_open(keyspace, &sdb__series_type, out_model);
}

/* ---- settings ----------------------------------------------------------------------------- */

sdb_status sdb__series_put_config(struct model *model, sdb_txn *txn,
                                  const struct series_config *config)
{
    uint8_t value[NUMBER_FIELDS_MAX * VARINT_MAX + SERIES_METRICS_MAX], *at = value;
    const unsigned slot_count = config->metric_count + config->dropped_count;

    at = codec_put(at, FORMAT_VERSION);
    at = codec_put(at, config->tag_count);
    at = codec_put(at, slot_count);
    at = codec_put(at, config->duplicates);
    at = codec_put(at, (uint64_t)config->partition);
    at = codec_put(at, config->last_level_id);
    at = codec_put(at, config->level_count);
    for (unsigned i = 0; i < config->level_count; i++) {
        at = codec_put(at, config->levels[i].id);
        at = codec_put(at, (uint64_t)config->levels[i].width);
        at = codec_put(at, (uint64_t)config->levels[i].retention);
    }
    memset(at, METRIC_DROPPED, slot_count);
    for (unsigned i = 0; i < config->metric_count; i++)
        at[config->dropped_count ? config->slots[i] : i] = config->kinds[i];
    return sdb_put(txn, model->keyspace, (sdb_slice){config_key, 1},
                   (sdb_slice){value, (size_t)(at - value) + slot_count});
}

static uint64_t get_bounded(struct codec_input *in, uint64_t min, uint64_t max)
{
    const uint64_t number = codec_get(in);

    if (number < min || number > max) in->is_bad = true;
    return in->is_bad ? min : number;
}

static sdb_status parse_config(struct codec_input in, struct series_config *config)
{
    const uint64_t version = codec_get(&in);
    const uint8_t *kinds;

    if (version > FORMAT_VERSION)
        return FAIL(SDB_INVALID, "the time series has format version %" PRIu64 ", but this release "
                    "reads up to version %d; upgrade sdb", version, FORMAT_VERSION);
    config->tag_count = (unsigned)get_bounded(&in, 0, SERIES_TAGS_MAX);
    config->metric_count = (unsigned)get_bounded(&in, 0, SERIES_METRICS_MAX);
    config->duplicates = (uint8_t)get_bounded(&in, 0, DUPLICATES_COUNT - 1);
    config->partition = (int64_t)get_bounded(&in, TIME_SECOND, TIME_WIDTH_MAX);
    config->last_level_id = (unsigned)get_bounded(&in, 0, UINT16_MAX);
    config->level_count = (unsigned)get_bounded(
        &in, 1, config->metric_count > SERIES_ROLLUP_METRICS_MAX ? 1 : 1 + SERIES_ROLLUPS_MAX);
    for (unsigned i = 0; i < config->level_count; i++) {
        struct series_level *level = &config->levels[i];

        level->id = (uint16_t)get_bounded(&in, i > 0, i ? config->last_level_id : 0);
        level->width = (int64_t)get_bounded(&in, i > 0, i ? TIME_WIDTH_MAX : 0);
        level->retention = (int64_t)get_bounded(&in, 0, TIME_WIDTH_MAX);
        if (level->width && config->partition % level->width) in.is_bad = true;
    }
    kinds = codec_take(&in, config->metric_count);
    if (version == 0 || !kinds || in.at != in.end)
        return sdb__series_corrupt("its settings are invalid");
    config->metric_count = config->dropped_count = 0;
    for (; kinds < in.end; kinds++) {
        if (*kinds > METRIC_DROPPED) return sdb__series_corrupt("its settings are invalid");
        if (*kinds == METRIC_DROPPED)
            config->dropped_count++;
        else
            series_add_metric(config, (enum metric_kind)*kinds);
    }
    return SDB_OK;
}

const struct series_level *sdb__series_level(const struct series_config *config, unsigned id)
{
    for (unsigned i = 0; i < config->level_count; i++)
        if (config->levels[i].id == id) return &config->levels[i];
    return NULL;
}

const struct series_level *sdb__series_rollup(const struct series_config *config, int64_t width)
{
    for (unsigned i = 1; i < config->level_count; i++)
        if (config->levels[i].width == width) return &config->levels[i];
    return NULL;
}

/* A rollup's partitions are wide enough for a full chunk. */
int64_t sdb__series_partition(const struct series_config *config, const struct series_level *level)
{
    return level->width > TIME_WIDTH_MAX / CHUNK_ROWS
               ? TIME_WIDTH_MAX : time_later(config->partition, level->width * CHUNK_ROWS);
}

int64_t sdb__series_cutoff(const struct series_view *view, const struct series_level *level)
{
    const int64_t oldest = view->now - level->retention;
    const int64_t cutoff = level->retention && oldest > TIME_MIN + view->config.partition
                               ? time_floor(oldest, view->config.partition) : TIME_MIN;

    return level->id ? cutoff : time_later(cutoff, view->progress.horizon);
}

int64_t sdb__series_oldest_kept(const struct series_view *view)
{
    int64_t oldest = TIME_MAX;

    for (unsigned i = 0; i < view->config.level_count; i++)
        oldest = time_earlier(oldest, sdb__series_cutoff(view, &view->config.levels[i]));
    return oldest;
}

/* ---- the state of compaction -------------------------------------------------------------- */

sdb_status sdb__series_put_progress(const struct series_view *view, sdb_slice position)
{
    const struct series_progress *p = &view->progress;
    uint8_t value[7 * VARINT_MAX + SERIES_KEY_MAX], *at = value;

    at = codec_put(at, p->last_id);
    at = codec_put(at, p->done_id);
    at = codec_put_signed(at, p->horizon);
    at = codec_put_signed(at, p->swept);
    at = codec_put(at, p->phase);
    if (p->phase != PHASE_IDLE) {
        at = codec_put(at, p->round_id);
        at = codec_put_signed(at, p->round_time);
        if (position.size) memcpy(at, position.data, position.size);
        at += position.size;
    }
    return sdb_put(view->txn, view->model->keyspace, (sdb_slice){progress_key, 1},
                   (sdb_slice){value, (size_t)(at - value)});
}

static struct codec_input input_of(const struct buffer *bytes)
{
    const uint8_t *data = bytes->size ? bytes->data : config_key;

    return (struct codec_input){data, data + bytes->size, false};
}

static bool parse_progress(struct codec_input *in, struct series_progress *out)
{
    out->last_id = get_bounded(in, 0, INT64_MAX);
    out->done_id = get_bounded(in, 0, out->last_id);
    out->horizon = codec_get_signed(in);
    out->swept = codec_get_signed(in);
    out->phase = (uint8_t)get_bounded(in, 0, PHASE_COUNT - 1);
    if (out->phase != PHASE_IDLE) {
        out->round_id = get_bounded(in, 0, out->last_id);
        out->round_time = codec_get_signed(in);
    }
    return !in->is_bad && time_is_valid(out->horizon) && out->round_time >= 0 &&
           out->round_time <= TIME_MAX && in->end - in->at <= SERIES_KEY_MAX;
}

sdb_status sdb__series_get_progress(sdb_txn *txn, sdb_keyspace *keyspace,
                                    struct series_progress *out, struct buffer *out_position)
{
    const sdb_allocator *allocator = keyspace->db->allocator;
    struct buffer bytes = {0};
    sdb_status status = sdb__model_get(txn, keyspace, (sdb_slice){progress_key, 1}, &bytes);
    struct codec_input in = input_of(&bytes);

    *out = (struct series_progress){.horizon = TIME_MIN, .swept = TIME_MIN};
    if (status == SDB_OK && !parse_progress(&in, out))
        status = sdb__series_corrupt("its compaction state is invalid");
    if (status == SDB_OK && out_position)
        status = sdb__buffer_append(allocator, out_position, in.at, (size_t)(in.end - in.at));
    sdb__buffer_done(allocator, &bytes);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* A transaction reads the clock once, so that nothing expires while it is open. */
static int64_t time_of_txn(sdb_txn *txn)
{
    const uint64_t max_ms = TIME_MAX / 1000000;

    if (txn_now_ms(txn) == 0) txn->own_ms = sdb__db_now_ms(txn->db);
    return (int64_t)(txn_now_ms(txn) < max_ms ? txn_now_ms(txn) : max_ms) * 1000000;
}

sdb_status sdb__series_view(struct model *model, sdb_txn *txn, struct series_view *out_view)
{
    struct buffer bytes = {0};
    sdb_status status = sdb__model_get(txn, model->keyspace, (sdb_slice){config_key, 1}, &bytes);

    out_view->model = model;
    out_view->txn = txn;
    if (status == SDB_OK) status = parse_config(input_of(&bytes), &out_view->config);
    sdb__buffer_done(model->allocator, &bytes);
    if (status == SDB_NOTFOUND) return sdb__series_corrupt("its settings are missing");
    TRY(status);
    out_view->now = out_view->config.levels[0].retention ? time_of_txn(txn) : 0;
    return sdb__series_get_progress(txn, model->keyspace, &out_view->progress, NULL);
}

/* ---- keys --------------------------------------------------------------------------------- */

sdb_status sdb__series_key_add(uint8_t key[SERIES_KEY_MAX], size_t *size, unsigned tag,
                               sdb_slice value)
{
    if (value.size > SERIES_KEY_MAX || *size + value.size + 3 > SERIES_KEY_MAX)
        return FAIL(SDB_LIMIT, "the tags of a row are too long; the limit is %d bytes in all",
                    SERIES_KEY_MAX);
    if (value.size && memchr(value.data, 0, value.size))
        return FAIL(SDB_CONSTRAINT, "a tag cannot contain a NUL character");
    key[*size] = (uint8_t)(tag + 1);
    if (value.size) memcpy(key + *size + 1, value.data, value.size);
    key[*size + 1 + value.size] = 0;
    *size += value.size + 2;
    return SDB_OK;
}

size_t sdb__series_key_size(sdb_slice bytes)
{
    const size_t size = bytes.size < SERIES_KEY_MAX ? bytes.size : SERIES_KEY_MAX;
    const uint8_t *key = bytes.data;
    unsigned previous = 0;

    for (size_t at = 0; at < size;) {
        const uint8_t *end = memchr(key + at, 0, size - at);

        if (key[at] == 0) return at + 1;
        if (!end || key[at] <= previous || key[at] > SERIES_TAGS_MAX) break;
        previous = key[at];
        at = (size_t)(end - key) + 1;
    }
    return 0;
}

void sdb__series_pending_key(struct store_key *k, sdb_slice series, const struct pending *pending)
{
    key_begin(k, PREFIX_PENDING, series);
    key_add_number(k, pending->level, 2);
    key_add_number(k, pending->id, 8);
    key_add_time(k, pending->first);
    key_add_time(k, pending->last);
    key_add_number(k, pending->count, 2);
}

sdb_status sdb__series_pending_parse(sdb_slice key, sdb_slice *out_series, struct pending *out)
{
    const sdb_slice rest = {(const uint8_t *)key.data + 1, key.size - 1};
    const size_t size = sdb__series_key_size(rest);

    *out_series = (sdb_slice){rest.data, size};
    *out = (struct pending){0};
    if (size && rest.size == size + PENDING_SUFFIX_SIZE) {
        *out = (struct pending){.level = (uint16_t)key_number(rest, size, 2),
                                .id = key_number(rest, size + 2, 8),
                                .first = key_time(rest, size + 10),
                                .last = key_time(rest, size + 18),
                                .count = (uint16_t)key_number(rest, size + 26, 2)};
        if (time_is_valid(out->first) && time_is_valid(out->last) && out->first <= out->last)
            return SDB_OK;
    }
    return sdb__series_corrupt("a pending chunk has an invalid key");
}

sdb_status sdb__series_seek(const struct series_view *view, sdb_cursor *cursor,
                            const struct store_key *from, size_t prefix_size, sdb_slice *out_key,
                            sdb_slice *out_value)
{
    const unsigned tracking = sdb__model_untracked_begin(view->txn);
    const sdb_status status = sdb_cursor_seek(cursor, key_slice(from), out_key, out_value);

    sdb__model_untracked_end(view->txn, tracking);
    return status == SDB_OK && !key_has_prefix(*out_key, from, prefix_size) ? SDB_END : status;
}

sdb_status sdb__series_advance(const struct series_view *view, sdb_cursor *cursor,
                               const struct store_key *from, size_t prefix_size, sdb_slice *out_key,
                               sdb_slice *out_value)
{
    const unsigned tracking = sdb__model_untracked_begin(view->txn);
    const sdb_status status = sdb_cursor_next(cursor, out_key, out_value);

    sdb__model_untracked_end(view->txn, tracking);
    return status == SDB_OK && !key_has_prefix(*out_key, from, prefix_size) ? SDB_END : status;
}

sdb_status sdb__series_load(const struct series_view *view, sdb_slice key, int64_t last,
                            struct buffer *bytes, struct series_chunk *out)
{
    const sdb_status status = sdb__model_get(view->txn, view->model->keyspace, key, bytes);

    if (status == SDB_NOTFOUND)
        return FAIL(SDB_INVALID, "the rows that a time-series scan was reading were rolled back");
    TRY(status);
    TRY(sdb__series_chunk_open(view->model->allocator, bytes, out));
    return out->last == last ? SDB_OK : sdb__series_corrupt("a chunk does not match its key");
}
