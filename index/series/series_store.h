/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_store.h: the keyspace of a time-series table: its settings, its keys and its maintenance.
 *
 * A series is a combination of tag values, and its key is their encoding. A level is the raw rows
 * (level 0) or a rollup. Transactions write pending chunks, which are changes. Compaction folds
 * them into the main chunks, which do not overlap. See README.md and docs/format/series.md.
 */
#ifndef SDB_INDEX_SERIES_SERIES_STORE_H
#define SDB_INDEX_SERIES_SERIES_STORE_H

#include "index/model/model.h"
#include "index/series/series_rows.h"

enum { SERIES_TAGS_MAX = 200, SERIES_KEY_MAX = 4096, SERIES_ROLLUPS_MAX = 8 };

struct series_level {
    uint16_t id;       /* 0: the raw rows. The id of a dropped rollup is not used again. */
    int64_t width;     /* of a rollup's buckets, which divides the partition */
    int64_t retention; /* 0: for ever */
};

struct series_config {
    unsigned tag_count, metric_count;
    uint8_t duplicates; /* enum series_duplicates */
    int64_t partition;  /* of the raw rows; all levels expire in these steps */
    unsigned level_count, last_level_id;
    struct series_level levels[1 + SERIES_ROLLUPS_MAX];
    uint8_t kinds[SERIES_METRICS_MAX]; /* enum metric_kind */
    /* If metrics were dropped: how many, and the place of each remaining one in a chunk. */
    unsigned dropped_count;
    uint16_t slots[SERIES_METRICS_MAX];
};

/* The phases of a round of compaction. */
enum series_phase { PHASE_IDLE, PHASE_FOLD, PHASE_MARKERS, PHASE_EXPIRE, PHASE_SWEEP, PHASE_COUNT };

/* The state of compaction, which only its steps write. */
struct series_progress {
    uint64_t last_id;  /* no stored id, except those of newer transactions, is higher */
    uint64_t done_id;  /* the round_id of the last complete round */
    int64_t horizon;   /* raw rows before it are gone, or about to be */
    int64_t swept;     /* series that end before it have been removed */
    uint8_t phase;     /* enum series_phase */
    uint64_t round_id; /* the round folds pending chunks up to this id */
    int64_t round_time;
};

/* A table as one transaction sees it. */
struct series_view {
    struct model *model;
    sdb_txn *txn;
    int64_t now; /* set only if the table has a retention */
    struct series_config config;
    struct series_progress progress;
};

/* ---- series_store.c ----------------------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__series_open(sdb_keyspace *keyspace, struct model **out_model);
SDB_MUST_USE sdb_status sdb__series_view(struct model *model, sdb_txn *txn,
                                         struct series_view *out_view);
/* Creates a table, or changes its settings. For the latter the keyspace must be locked. */
SDB_MUST_USE sdb_status sdb__series_put_config(struct model *model, sdb_txn *txn,
                                               const struct series_config *config);
/* `position` is where the phase continues. The getter's may be NULL. */
SDB_MUST_USE sdb_status sdb__series_put_progress(const struct series_view *view,
                                                 sdb_slice position);
SDB_MUST_USE sdb_status sdb__series_get_progress(sdb_txn *txn, sdb_keyspace *keyspace,
                                                 struct series_progress *out,
                                                 struct buffer *out_position);

/* The level with this id, or the rollup with this width. NULL: there is none. */
const struct series_level *sdb__series_level(const struct series_config *config, unsigned id);
const struct series_level *sdb__series_rollup(const struct series_config *config, int64_t width);
/* The width of a level's partitions. */
int64_t sdb__series_partition(const struct series_config *config, const struct series_level *level);
/* Rows of the level before this time have expired. It is the start of a partition, or TIME_MIN. */
int64_t sdb__series_cutoff(const struct series_view *view, const struct series_level *level);
/* Neither the table nor a rollup keeps a row before this time. */
int64_t sdb__series_oldest_kept(const struct series_view *view);

/* Appends a metric. The caller checks the limit, towards which dropped ones count. */
static inline void series_add_metric(struct series_config *config, enum metric_kind kind)
{
    config->slots[config->metric_count] = (uint16_t)(config->metric_count + config->dropped_count);
    config->kinds[config->metric_count++] = (uint8_t)kind;
}

/* The layout of all columns of a level. */
static inline struct series_layout series_layout_of(const struct series_config *config,
                                                    const struct series_level *level)
{
    return (struct series_layout){config->kinds, NULL, config->metric_count, level->id != 0,
                                  config->duplicates, config->dropped_count ? config->slots : NULL};
}

/* ---- series keys -------------------------------------------------------------------------- */

/*
 * Appends a tag to a series key. Tags must be added in ascending order, and a NULL tag is left out.
 * SDB_CONSTRAINT: the value contains a NUL. SDB_LIMIT: the key would exceed SERIES_KEY_MAX.
 */
SDB_MUST_USE sdb_status sdb__series_key_add(uint8_t key[SERIES_KEY_MAX], size_t *size, unsigned tag,
                                            sdb_slice value);

static inline sdb_slice series_key_end(uint8_t key[SERIES_KEY_MAX], size_t size)
{
    key[size] = 0;
    return (sdb_slice){key, size + 1};
}

/* The size of the series key that `bytes` starts with, or 0 if it is malformed. */
size_t sdb__series_key_size(sdb_slice bytes);

/* Reads the next tag of a valid key, and advances *at. Returns false at the end. */
static inline bool series_key_next(const uint8_t **at, unsigned *out_tag, sdb_slice *out_value)
{
    if (**at == 0) return false;
    *out_tag = **at - 1u;
    *out_value = (sdb_slice){*at + 1, strlen((const char *)*at + 1)};
    *at += out_value->size + 2;
    return true;
}

/* ---- storage keys ------------------------------------------------------------------------- */

enum series_prefix {
    PREFIX_CONFIG = 'A',
    PREFIX_PROGRESS = 'B',
    PREFIX_CHUNK = 'C',   /* level, partition, series id, last time */
    PREFIX_ID = 'I',      /* series id; the value is the series key */
    PREFIX_LOCK = 'L',    /* series_locks.c, series_aliases.c; never stored */
    PREFIX_PENDING = 'P', /* series key, level, id, first time, last time, row count */
    PREFIX_SERIES = 'S',  /* series key; the value is its id and its time range */
    PREFIX_TAG = 'T',     /* tag, value, series id */
    PREFIX_MARKER = 'W'   /* id of a flush; the value is its weight */
};

enum { CHUNK_KEY_SIZE = 27, CHUNK_KEY_PREFIX = 19, PENDING_SUFFIX_SIZE = 28 };

struct store_key {
    size_t size;
    uint8_t bytes[SERIES_KEY_MAX + 32];
};

static inline sdb_slice key_slice(const struct store_key *k)
{
    return (sdb_slice){k->bytes, k->size};
}

static inline void key_begin(struct store_key *k, enum series_prefix prefix, sdb_slice rest)
{
    k->bytes[0] = (uint8_t)prefix;
    if (rest.size) memcpy(k->bytes + 1, rest.data, rest.size);
    k->size = 1 + rest.size;
}

/* Appends the low `size` bytes, big-endian. */
static inline void key_add_number(struct store_key *k, uint64_t number, unsigned size)
{
    while (size-- > 0) k->bytes[k->size++] = (uint8_t)(number >> 8 * size);
}

static inline void key_add_time(struct store_key *k, int64_t time)
{
    key_add_number(k, (uint64_t)time ^ UINT64_C(1) << 63, 8);
}

static inline uint64_t key_number(sdb_slice key, size_t offset, unsigned size)
{
    uint64_t number = 0;

    while (size-- > 0) number = number << 8 | ((const uint8_t *)key.data)[offset++];
    return number;
}

static inline int64_t key_time(sdb_slice key, size_t offset)
{
    return (int64_t)(key_number(key, offset, 8) ^ UINT64_C(1) << 63);
}

static inline bool key_has_prefix(sdb_slice key, const struct store_key *prefix, size_t size)
{
    return key.size >= size && memcmp(key.data, prefix->bytes, size) == 0;
}

static inline void key_of_id(struct store_key *k, enum series_prefix prefix, uint64_t id)
{
    key_begin(k, prefix, (sdb_slice){NULL, 0});
    key_add_number(k, id, 8);
}

static inline void key_of_level(struct store_key *k, unsigned level)
{
    key_begin(k, PREFIX_CHUNK, (sdb_slice){NULL, 0});
    key_add_number(k, level, 2);
}

static inline void key_of_chunk(struct store_key *k, unsigned level, int64_t partition,
                                uint64_t series_id, int64_t last)
{
    key_of_level(k, level);
    key_add_time(k, partition);
    key_add_number(k, series_id, 8);
    key_add_time(k, last);
}

/* The index key of a tag value, without the series id. */
static inline void key_of_tag(struct store_key *k, unsigned tag, sdb_slice value)
{
    key_begin(k, PREFIX_TAG, (sdb_slice){NULL, 0});
    key_add_number(k, tag + 1, 1);
    if (value.size) memcpy(k->bytes + k->size, value.data, value.size);
    k->size += value.size;
    key_add_number(k, 0, 1);
}

/* What the key of a pending chunk says. Without rows, it asks to recompute the rollups. */
struct pending {
    uint64_t id;
    int64_t first, last;
    uint16_t level, count;
};

void sdb__series_pending_key(struct store_key *k, sdb_slice series, const struct pending *pending);
SDB_MUST_USE sdb_status sdb__series_pending_parse(sdb_slice key, sdb_slice *out_series,
                                                  struct pending *out);

/* Finds the first key from `from` on that shares its first `prefix_size` bytes, or SDB_END. */
SDB_MUST_USE sdb_status sdb__series_seek(const struct series_view *view, sdb_cursor *cursor,
                                         const struct store_key *from, size_t prefix_size,
                                         sdb_slice *out_key, sdb_slice *out_value);
/* The same for the key after the cursor's. Neither enters the transaction's read set. */
SDB_MUST_USE sdb_status sdb__series_advance(const struct series_view *view, sdb_cursor *cursor,
                                            const struct store_key *from, size_t prefix_size,
                                            sdb_slice *out_key, sdb_slice *out_value);
/* Reads the chunk at a key that must exist, and checks that it ends at `last`. */
SDB_MUST_USE sdb_status sdb__series_load(const struct series_view *view, sdb_slice key,
                                         int64_t last, struct buffer *bytes,
                                         struct series_chunk *out);

/* ---- maintenance (series_maintain.c) ------------------------------------------------------ */

extern const struct model_type sdb__series_type;

/* Compaction starts when the weights of all flushes reach this. */
#define SERIES_DUE_WEIGHT TUNABLE("series_due_weight", 256 << 10, 1024)

/*
 * Records that the transaction has written `weight` bytes of pending chunks, after writing them.
 * `out_marker` gets the id of that record, and may be NULL.
 */
SDB_MUST_USE sdb_status sdb__series_note_flush(const struct series_view *view, uint64_t weight,
                                               uint64_t *out_marker);
/* Makes a serializable transaction depend on the whole table. */
void sdb__series_track(const struct series_view *view);
/*
 * Rewrites the chunks that have values of dropped metrics, unless the table has *dropped_count of
 * those, and updates that number (series_purge.c).
 */
SDB_MUST_USE sdb_status sdb__series_purge_metrics(struct model *model, unsigned *dropped_count);
/* Folds all that is committed and applies retention. `stop` may be NULL; its error ends this. */
SDB_MUST_USE sdb_status sdb__series_compact(struct model *model, sdb_status (*stop)(void *context),
                                            void *context);

/* ---- changes of the whole table, with the keyspace locked (series_alter.c) ---------------- */

SDB_MUST_USE sdb_status sdb__series_truncate(const struct series_view *view);
/* The metric's values stay in each chunk until compaction rewrites it. */
SDB_MUST_USE sdb_status sdb__series_drop_metric(struct series_view *view, unsigned metric);
/* Adds a rollup, which includes the existing rows. SDB_INVALID, SDB_LIMIT: see the message. */
SDB_MUST_USE sdb_status sdb__series_add_rollup(struct series_view *view, int64_t width,
                                               int64_t retention);
SDB_MUST_USE sdb_status sdb__series_drop_rollup(struct series_view *view, int64_t width);

/* ---- statistics and verification (series_check.c) ----------------------------------------- */

struct series_stats {
    uint64_t series, partitions, chunks, rows, pending_chunks;
    uint64_t chunk_bytes, rollup_bytes, index_bytes, pending_bytes; /* keys and values */
};

/* Reads every key. With `verify` it also decodes and cross-checks everything. */
SDB_MUST_USE sdb_status sdb__series_inspect(const struct series_view *view, bool verify,
                                            sdb_status (*stop)(void *context), void *context,
                                            struct series_stats *out_stats);

#endif
