/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_store.h: the records of a vector index (docs/format/vector.md), and their cached forms.
 *
 * Users' transactions write only pending changes and NULL rows. All else is written by maintenance
 * steps, or by a transaction that has the keyspace to itself.
 *
 * With derived codes, entries and locations are rowid sets (ann_rowset.h), and a pending deletion
 * holds the old code and one more byte.
 */
#ifndef SDB_INDEX_ANN_ANN_STORE_H
#define SDB_INDEX_ANN_ANN_STORE_H

#include "index/ann/ann.h"
#include "index/model/model.h"

enum ann_tag {
    ANN_CENTROID = 'c',  /* partition -> centroid */
    ANN_PARTITION = 'd', /* partition -> size, stamp */
    ANN_ENTRY = 'e',     /* partition, rowid -> code */
    ANN_LOCATION = 'l',  /* rowid -> partition */
    ANN_META = 'm',
    ANN_NULL = 'n',      /* rowid -> nothing */
    ANN_PENDING = 'p'    /* rowid, sequence -> code, or nothing for a deletion */
};

enum { ANN_ROW_KEY_SIZE = 9, ANN_PARTITION_KEY_SIZE = 5, ANN_ENTRY_KEY_SIZE = 13,
       ANN_PENDING_KEY_SIZE = 17 };
/* Numbers of pending changes. */
enum { ANN_MERGE_DUE = 16, ANN_MERGE_OVERDUE = 512 };

struct ann_store {
    struct model *model;
    const sdb_allocator *allocator;
    sdb_keyspace *keyspace;
    struct ann_shape shape;
    struct buffer value; /* of the last record that was read */
    bool is_derived;     /* as the header said when it was last read or written */
    struct ann_deriver *deriver; /* from the first derived code until sdb__ann_release_table */
};

/* The state of the model. */
struct ann_shared {
    _Atomic(const struct ann_table_reader *) reader;
};

struct ann {
    struct ann_store store;
    struct ann_encoder encoder;
    uint8_t *code; /* scratch, followed by a zero byte */
    bool wants_derived;
};

/* A stamp is an id of the model. It identifies one state of something, and so its cached form. */
struct ann_meta {
    uint64_t stamp;        /* the highest that is stored */
    uint64_t layout_stamp; /* of the set of centroids */
    uint64_t entries;
    uint32_t next_partition;
    uint32_t sweep_slot, sweep_credit; /* the next partition to revisit; entries that may be */
};

struct ann_partition {
    uint32_t size;
    uint64_t stamp;
};

/* The partitions with their centroids. */
struct ann_directory {
    size_t count;
    uint32_t *ids;
    uint8_t *centroids;
};

/* The entries of one partition. */
struct ann_entries {
    size_t count;
    int64_t *rowids;
    uint8_t *codes, *sketches;
};

extern const struct model_type sdb__ann_model_type;

/* The size that partitions should have on average. One is split at twice that. */
uint32_t sdb__ann_target_size(const struct ann_shape *shape, uint64_t entries);
/* Returns SDB_CORRUPT. */
sdb_status sdb__ann_corrupt(const char *what);

/* ---- keys --------------------------------------------------------------------------------- */

struct ann_key {
    uint8_t bytes[ANN_PENDING_KEY_SIZE];
    size_t size;
};

static inline sdb_slice ann_key_slice(const struct ann_key *key)
{
    return (sdb_slice){key->bytes, key->size};
}

static inline struct ann_key ann_tag_key(enum ann_tag tag)
{
    return (struct ann_key){{(uint8_t)tag}, 1};
}

static inline struct ann_key ann_key_add_number(struct ann_key key, uint64_t number)
{
    put_u64(key.bytes + key.size, __builtin_bswap64(number));
    key.size += sizeof number;
    return key;
}

static inline struct ann_key ann_key_add_rowid(struct ann_key key, int64_t rowid)
{
    return ann_key_add_number(key, (uint64_t)rowid ^ UINT64_C(1) << 63);
}

static inline struct ann_key ann_row_key(enum ann_tag tag, int64_t rowid)
{
    return ann_key_add_rowid(ann_tag_key(tag), rowid);
}

static inline struct ann_key ann_partition_key(enum ann_tag tag, uint32_t partition)
{
    struct ann_key key = {{(uint8_t)tag}, ANN_PARTITION_KEY_SIZE};

    put_u32(key.bytes + 1, __builtin_bswap32(partition));
    return key;
}

static inline struct ann_key ann_entry_key(uint32_t partition, int64_t rowid)
{
    return ann_key_add_rowid(ann_partition_key(ANN_ENTRY, partition), rowid);
}

static inline uint64_t ann_key_number(sdb_slice key, size_t offset)
{
    return __builtin_bswap64(get_u64((const uint8_t *)key.data + offset));
}

static inline int64_t ann_key_rowid(sdb_slice key, size_t offset)
{
    return (int64_t)(ann_key_number(key, offset) ^ UINT64_C(1) << 63);
}

static inline uint32_t ann_key_partition(sdb_slice key)
{
    return __builtin_bswap32(get_u32((const uint8_t *)key.data + 1));
}

/* ---- records ------------------------------------------------------------------------------ */

/* These read into store->value, untracked. SDB_NOTFOUND has no message. */
SDB_MUST_USE sdb_status sdb__ann_get(struct ann_store *store, sdb_txn *txn, struct ann_key key);
SDB_MUST_USE sdb_status sdb__ann_put(const struct ann_store *store, sdb_txn *txn,
                                     struct ann_key key, const void *value, size_t size);
SDB_MUST_USE sdb_status sdb__ann_del(const struct ann_store *store, sdb_txn *txn,
                                     struct ann_key key);
SDB_MUST_USE sdb_status sdb__ann_cursor(const struct ann_store *store, sdb_txn *txn,
                                        struct ann_key prefix, sdb_cursor **out);
/* Visits the records with a prefix, untracked. SDB_END from `fn` stops without an error. */
typedef sdb_status ann_record_fn(void *context, sdb_slice key, sdb_slice value);
SDB_MUST_USE sdb_status sdb__ann_scan(const struct ann_store *store, sdb_txn *txn,
                                      struct ann_key prefix, ann_record_fn *fn, void *context);

/* Sets store->shape if its `dimensions` is 0, and otherwise verifies it. Sets `is_derived`. */
SDB_MUST_USE sdb_status sdb__ann_read_meta(struct ann_store *store, sdb_txn *txn,
                                           struct ann_meta *out);
SDB_MUST_USE sdb_status sdb__ann_write_meta(const struct ann_store *store, sdb_txn *txn,
                                            const struct ann_meta *meta);
SDB_MUST_USE sdb_status sdb__ann_read_partition(struct ann_store *store, sdb_txn *txn, uint32_t id,
                                                struct ann_partition *out);
SDB_MUST_USE sdb_status sdb__ann_write_partition(const struct ann_store *store, sdb_txn *txn,
                                                 uint32_t id, struct ann_partition partition);
SDB_MUST_USE sdb_status sdb__ann_read_location(struct ann_store *store, sdb_txn *txn,
                                               int64_t rowid, uint32_t *out_partition);
/* Writes an entry and its location. */
SDB_MUST_USE sdb_status sdb__ann_write_entry(const struct ann_store *store, sdb_txn *txn,
                                             uint32_t partition, int64_t rowid,
                                             const uint8_t *code);
SDB_MUST_USE sdb_status sdb__ann_remove_entry(const struct ann_store *store, sdb_txn *txn,
                                              uint32_t partition, int64_t rowid);
SDB_MUST_USE sdb_status sdb__ann_remove_location(const struct ann_store *store, sdb_txn *txn,
                                                 int64_t rowid);
SDB_MUST_USE sdb_status sdb__ann_check_pending(const struct ann_store *store, sdb_slice key,
                                               sdb_slice value);

/* Whether a pending change with a value of this size adds a vector. */
static inline bool ann_is_insertion(const struct ann_store *store, size_t value_size)
{
    return value_size == store->shape.code_bytes;
}

/* ---- decoded forms ------------------------------------------------------------------------ */

/* Each of these is one allocation. The directory has room for `spare` more partitions. */
SDB_MUST_USE sdb_status sdb__ann_load_directory(const struct ann_store *store, sdb_txn *txn,
                                                struct ann_directory **out);
SDB_MUST_USE sdb_status sdb__ann_copy_directory(const struct ann_store *store,
                                                const struct ann_directory *from, size_t spare,
                                                struct ann_directory **out);
SDB_MUST_USE sdb_status sdb__ann_load_entries(struct ann_store *store, sdb_txn *txn,
                                              uint32_t id, uint32_t size, struct ann_entries **out);

/* The same from the cache. (*out)->value stays valid until sdb__ann_unpin, which accepts NULL. */
SDB_MUST_USE sdb_status sdb__ann_pin_directory(struct ann_store *store, sdb_txn *txn,
                                               const struct ann_meta *meta, sdb_cached **out);
SDB_MUST_USE sdb_status sdb__ann_pin_entries(struct ann_store *store, sdb_txn *txn,
                                             uint32_t id, struct ann_partition partition,
                                             sdb_cached **out);
void sdb__ann_unpin(const struct ann_store *store, sdb_cached *pinned);

/* ---- derived codes (ann_derive.c) --------------------------------------------------------- */

void sdb__ann_set_reader(struct model *model, const struct ann_table_reader *reader);
/* Fills in the codes for ascending rowids. The table stays open for further partitions. */
SDB_MUST_USE sdb_status sdb__ann_derive_entries(struct ann_store *store, sdb_txn *txn,
                                                struct ann_entries *entries);
/* Any operation that may have loaded entries ends with this, since the schema can change later. */
void sdb__ann_release_table(struct ann_store *store);

/* The maintenance step (ann_merge.c). */
sdb_status sdb__ann_merge_step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog);
sdb_status sdb__ann_purge(struct model *model);
sdb_status sdb__ann_find_deleted(struct model *model, sdb_txn *txn);
sdb_status sdb__ann_recompute_centroids(struct model *model, sdb_txn *txn, model_put_fn put,
                                        void *context);

#endif
