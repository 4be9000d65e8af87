/* SPDX-License-Identifier: Apache-2.0 */
/* prepared_txn.h: a prepared transaction in memory. docs/format/prepared.md has its records. */
#ifndef SDB_INDEX_KV_PREPARED_PREPARED_TXN_H
#define SDB_INDEX_KV_PREPARED_PREPARED_TXN_H

#include <endian.h>

#include "engine/base/bytes.h"
#include "index/kv/core/two_phase.h"

/* The first byte of a record's key. */
enum { KEY_HEADER = 'h', KEY_CHUNK = 'c' };

/* A keyspace that the transaction locks a part of. */
struct prepared_keyspace {
    uint32_t label;         /* its id in the database that prepared the transaction */
    sdb_keyspace *keyspace; /* NULL: it does not exist here */
    bool is_claimed;
    bool has_raises, has_edits; /* MERGE_SEQUENCE, and other operations; only while it prepares */
    int64_t last_rowid;
    uint64_t counters[KEYSPACE_COUNTERS];
};

struct prepared_txn {
    sdb_prepared_info info;
    struct buffer header;
    uint64_t chunks, checksum; /* of its operations */
    uint64_t key_count;        /* that they change; 0: unknown */
    uint64_t schema_version;
    bool has_fence, is_damaged;
    unsigned participant;      /* these two: as in struct phase_request */
    struct bytes folder;
    struct prepared_keyspace *keyspaces; /* sorted by label */
    size_t keyspace_count, keyspace_capacity;
    struct read_set write_locks, read_locks;

    /* Under commit_lock, once it is in the table. */
    struct prepared_txn *next; /* sorted by id */
    bool is_stored, holds_locks;
    const struct write_set *running; /* of the phase that is in progress, or NULL */
    enum phase phase;
    bool was_reloaded;         /* during that phase */
    struct write_set original; /* its own changes, during PHASE_PREPARE */
};

/*
 * A read lock on exactly this key, which is no rowid, says that the transaction's only changes in
 * the keyspace are MERGE_SEQUENCE. Those commute, so other such merges may pass its write locks.
 */
#define RAISES_ONLY_KEY ((struct bytes){(const uint8_t *)"", 1})

static inline struct bytes bytes_of_text(const char *text)
{
    return (struct bytes){(const uint8_t *)text, strlen(text)};
}

/* The key has 8 bytes. */
static inline int64_t rowid_of_key(struct bytes key)
{
    return (int64_t)(be64toh(get_u64(key.data)) ^ UINT64_C(1) << 63);
}

/* ---- prepared_header.c ---- */
/* The id has at most SDB_PREPARED_ID_MAX bytes. NULL: out of memory. */
struct prepared_txn *sdb__prepared_new(const sdb_db *db, struct bytes id);
void sdb__prepared_free(const sdb_db *db, struct prepared_txn *p);
/* Derives the locks from p->original and from what `txn` has read, and encodes p->header. */
SDB_MUST_USE sdb_status sdb__prepared_encode(struct prepared_txn *p, const sdb_txn *txn);
/* Fills a new one. A malformed header makes it damaged, and it then locks everything. */
SDB_MUST_USE sdb_status sdb__prepared_decode(sdb_db *db, struct prepared_txn *p,
                                             struct bytes header);
/* The keyspace that a stored operation names, or NULL. */
sdb_keyspace *sdb__prepared_keyspace(const struct prepared_txn *p, uint32_t label);

/* ---- prepared_table.c, under commit_lock ---- */
/* Makes the table agree with the records, if it is stale. */
SDB_MUST_USE sdb_status sdb__prepared_refresh(sdb_db *db);
void sdb__prepared_add(sdb_db *db, struct prepared_txn *p);
/* Also frees it. */
void sdb__prepared_remove(sdb_db *db, struct prepared_txn *p);
/* The one that holds locks under this id, and the one whose phase has this write set; or NULL. */
struct prepared_txn *sdb__prepared_find(const sdb_db *db, struct bytes id);
struct prepared_txn *sdb__prepared_running(const sdb_db *db, const struct write_set *writes);

/* ---- prepared_phase.c, for the owner ---- */
typedef sdb_status (*stored_op_fn)(void *context, sdb_keyspace *keyspace, const struct kv_op *op);
/* Visits the stored operations. SDB_CORRUPT: the records are damaged, or not in the snapshot. */
SDB_MUST_USE sdb_status sdb__prepared_each_op(sdb_db *db, const struct prepared_txn *p,
                                              const struct snapshot *snapshot, stored_op_fn visit,
                                              void *context);

/* ---- prepared_phase.c, for any handle ---- */
/* Prepares and ends `txn`, whose hooks have run. On success the caller sends their final event. */
SDB_MUST_USE sdb_status sdb__phase_prepare(sdb_txn *txn, struct phase_request request,
                                           struct txn_hook **out_hooks);
SDB_MUST_USE sdb_status sdb__phase_finish(sdb_db *db, struct phase_request request,
                                          sdb_durability durability);

#endif
