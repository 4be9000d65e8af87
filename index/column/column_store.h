/* SPDX-License-Identifier: Apache-2.0 */
/* column_store.h: the keys and records of a column table, and the state that its users share. */
#ifndef SDB_INDEX_COLUMN_COLUMN_STORE_H
#define SDB_INDEX_COLUMN_COLUMN_STORE_H

#include "engine/base/status.h"
#include "index/column/column_table.h"
#include "index/kv/core/txn_hook.h"

/* ---- keys (docs/format/column.md) --------------------------------------------------------- */

enum { COLUMN_FORMAT_FIRST = 1, COLUMN_FORMAT = 2 };

enum key_prefix {
    KEY_DELTA = 'd',       /* rowid, inverted version: a row, or a tombstone if it is empty */
    KEY_GROUP = 'g',       /* last rowid: the descriptor of a row group */
    KEY_INSERT_LOCK = 'i', /* first rowid of a flush; stores nothing */
    KEY_ROW_LOCK = 'l',    /* rowid; stores nothing */
    KEY_LAYOUT = 'm',
    KEY_SEGMENT = 's'      /* column id, or 0 for the rowids; group id */
};

enum { ROWID_KEY_SIZE = 9, DELTA_KEY_SIZE = 17, SEGMENT_KEY_SIZE = 11 };

/* Stored rowids and ids stay below this, so that sums of them cannot overflow. */
#define COLUMN_ROWID_MAX (INT64_C(1) << 62)

struct column_key {
    uint8_t bytes[DELTA_KEY_SIZE];
    size_t size;
};

static inline void key_put(struct column_key *key, uint64_t number, unsigned size)
{
    while (size--) key->bytes[key->size++] = (uint8_t)(number >> 8 * size);
}

static inline uint64_t key_number(sdb_slice key, size_t offset)
{
    return __builtin_bswap64(get_u64((const uint8_t *)key.data + offset));
}

static inline struct column_key rowid_key(enum key_prefix prefix, int64_t rowid)
{
    struct column_key key = {{(uint8_t)prefix}, 1};

    key_put(&key, (uint64_t)rowid, 8);
    return key;
}

static inline struct column_key segment_key(unsigned column_id, uint64_t group_id)
{
    struct column_key key = {{KEY_SEGMENT}, 1};

    key_put(&key, column_id, 2);
    key_put(&key, group_id, 8);
    return key;
}

static inline sdb_slice key_slice(const struct column_key *key)
{
    return (sdb_slice){key->bytes, key->size};
}

static inline unsigned column_id(const struct column_layout *layout, int column)
{
    return column == COLUMN_ROWID ? 0 : layout->columns[column].id;
}

/* ---- shared state, under model->lock ------------------------------------------------------ */

/* A transaction that may write row groups from rowid `first` on. Merges stay below it. */
struct barrier {
    struct txn_hook hook;
    struct model *model;
    struct barrier *next;
    int64_t first;
    bool has_ended;
    uint64_t ended_in_step;
};

#define COUNTER_LAST_ROWID MODEL_COUNTER_A /* that is stored or reserved */
#define COUNTER_COVERED MODEL_COUNTER_B    /* no merge has touched a higher rowid */

struct column_state {
    uint64_t epoch;    /* in which the counters were read from storage; 0: not yet */
    uint64_t backlog;  /* deltas written since the last step, and the equivalent of small groups */
    uint64_t steps;
    unsigned full_merges; /* calls of sdb__column_merge_all that are running */
    unsigned purges;      /* calls of sdb__column_purge that are running */
    struct barrier *barriers;
};

/* The backlog at which a merge is worth a look, and at which committing threads help. */
#define BACKLOG_DUE TUNABLE("column_backlog_due", 1024, 2)
#define BACKLOG_OVERDUE (UINT64_C(16) * BACKLOG_DUE)

static inline struct column_state *lock_state(struct model *model)
{
    (void)pthread_mutex_lock(&model->lock);
    return model->state;
}

static inline void unlock_state(struct model *model) { (void)pthread_mutex_unlock(&model->lock); }

/* ---- records (column_store.c) ------------------------------------------------------------- */

/* Returns SDB_CORRUPT, with a message that names the part. */
sdb_status sdb__column_corrupt(const char *part);
/* Reads the counters of the shared state, if that has not been done. Called before any write. */
SDB_MUST_USE sdb_status sdb__column_prepare(struct model *model);
SDB_MUST_USE sdb_status sdb__column_read_layout(struct model *model, sdb_txn *txn,
                                                struct arena *arena, struct column_layout *out);
/* A cursor over the keys with a prefix. */
SDB_MUST_USE sdb_status sdb__column_cursor(struct model *model, sdb_txn *txn,
                                           enum key_prefix prefix, sdb_cursor **out);
/* The rowid in the key of a delta. */
SDB_MUST_USE sdb_status sdb__column_delta_rowid(sdb_slice key, int64_t *out_rowid);
void sdb__column_write_delta(struct output *out, const struct column_layout *layout,
                             const struct value *row);
/* Text in `out_row` points into the record or the layout. */
SDB_MUST_USE sdb_status sdb__column_parse_delta(sdb_slice record,
                                                const struct column_layout *layout,
                                                struct value *out_row);

/* ---- row groups (column_group.c) ---------------------------------------------------------- */

/* Rows that are to become a group. Zero-initialize it. */
struct group_builder {
    struct segment_builder *columns; /* columns[COLUMN_ROWID] is valid */
    unsigned column_count;
    uint32_t rows;
    uint64_t raw_bytes;
    uint64_t bytes_limit; /* from GROUP_ROWS_MIN rows on; below GROUP_BYTES_MAX on a small disk */
};

SDB_MUST_USE sdb_status sdb__group_builder_init(const sdb_allocator *allocator,
                                                struct group_builder *builder, unsigned columns);
void sdb__group_builder_done(const sdb_allocator *allocator, struct group_builder *builder);
/* Appends a row whole, or not at all. Rowids must increase. */
SDB_MUST_USE sdb_status sdb__group_add_row(const sdb_allocator *allocator,
                                           struct group_builder *builder, int64_t rowid,
                                           const struct value *row);
/*
 * Appends `count` positions of a vector for each column, with consecutive rowids, or nothing.
 * SDB_END: they would make the group too large.
 */
SDB_MUST_USE sdb_status sdb__group_add_vectors(const sdb_allocator *allocator,
                                               struct group_builder *builder, int64_t rowid,
                                               const struct vector *columns, unsigned first,
                                               unsigned count);
/* Keeps the first `rows` rows. */
void sdb__group_truncate(struct group_builder *builder, uint32_t rows);

static inline bool group_is_full(const struct group_builder *builder)
{
    return builder->rows == GROUP_ROWS_MAX || builder->raw_bytes >= GROUP_BYTES_MAX ||
           (builder->raw_bytes >= builder->bytes_limit && builder->rows >= GROUP_ROWS_MIN);
}

static inline int64_t group_rowid(const struct group_builder *builder, size_t row)
{
    return builder->columns[COLUMN_ROWID].words[row];
}

/* Encodes and stores at least one row. */
SDB_MUST_USE sdb_status sdb__group_write(struct model *model, sdb_txn *txn,
                                         const struct column_layout *layout,
                                         const struct group_builder *builder);
SDB_MUST_USE sdb_status sdb__group_delete(struct model *model, sdb_txn *txn,
                                          const struct column_layout *layout,
                                          const struct row_group *group);
/* Copies what it needs into `arena`. */
SDB_MUST_USE sdb_status sdb__group_parse(sdb_slice key, sdb_slice record,
                                         const struct column_layout *layout, struct arena *arena,
                                         struct row_group *out);
/* Reads and validates a segment, without the cache. Free it with sdb__mem_free. */
SDB_MUST_USE sdb_status sdb__group_load_segment(const struct column_view *view, sdb_txn *txn,
                                                const struct row_group *group, int column,
                                                struct segment **out);

/* ---- merging (column_merge.c) ------------------------------------------------------------- */

sdb_status sdb__column_step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog);
SDB_MUST_USE sdb_status sdb__column_purge(struct model *model);
/* model_type.find_deleted (column_deleted.c). */
SDB_MUST_USE sdb_status sdb__column_find_deleted(struct model *model, sdb_txn *txn);
/*
 * Keeps merges below `first` until they can see what the transaction wrote. *out_is_set is false
 * if a merge has been there already, so that these rows cannot be a group.
 */
SDB_MUST_USE sdb_status sdb__column_set_barrier(struct model *model, sdb_txn *txn, int64_t first,
                                                bool *out_is_set);
/* Frees the barriers of transactions that have ended. */
void sdb__column_clear_barriers(struct model *model);

#endif
