/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_build.h: tables made out of entries that come in the order of their keys.
 *
 * Begin, add entries, finish or throw away, done. One thread, with nothing locked.
 */
#ifndef SDB_INDEX_KV_LSM_BUILD_H
#define SDB_INDEX_KV_LSM_BUILD_H

#include "index/btree/btree_build.h"
#include "index/kv/lsm/lsm.h"
#include "index/lsm/halflife.h"

enum { LSM_TABLE_BYTES = 16 * 1024 * 1024 };

struct lsm_build {
    sdb_keyspace *keyspace;
    struct lsm_table **tables; /* that are done: nobody's yet */
    size_t table_count, table_capacity;
    unsigned filter_bits;
    uint64_t table_bytes; /* where a table ends; sdb__lsm_table_bytes unless it is changed */
    uint64_t unpaced; /* bytes that the pace has not been asked about */
    uint64_t load; /* number of the load that it is for; 0: a merge */
    struct lsm_common *common; /* it is told the keys; NULL: none is */
    const _Atomic bool *stopped; /* when that is true it does not wait any more; NULL: no matter */

    /* the table that is being made */
    struct bulk bulk;
    struct btree_build tree;
    uint64_t *hashes;          /* of its keys, and of what they begin with (filter_prefix) */
    size_t count, capacity;
    uint64_t shorter;          /* bytes that it is to have less than others */
    uint64_t entries;
    uint64_t bytes, deleted;
    struct halflife halflife;
    size_t lower_size;
    uint8_t lower[LSM_LOWER_MOST];
};

/* What a table comes to, about. */
uint64_t sdb__lsm_table_bytes(const sdb_db *db);

/* Filters shall have so many bits a key. */
void sdb__lsm_build_begin(struct lsm_build *b, sdb_keyspace *keyspace, unsigned filter_bits);
/* Where the first table begins; otherwise it has no lower bound. At most LSM_LOWER_MOST bytes. */
void sdb__lsm_build_lower(struct lsm_build *b, struct bytes lower);
/*
 * Adds an entry; `kind` and `payload` as a leaf has them. SDB_CORRUPT: its key is not greater than
 * the last.
 */
SDB_MUST_USE sdb_status sdb__lsm_build_add(struct lsm_build *b, struct bytes key,
                                           enum node_kind kind, struct bytes payload);
/* Ends the last table. */
SDB_MUST_USE sdb_status sdb__lsm_build_finish(struct lsm_build *b);
/* Adds keys to a common filter, which may be NULL (lsm_common.c). */
void sdb__lsm_common_add(struct lsm_common *common, const uint64_t *hashes, size_t count);
/* Hands the tables over to be freed. Under commit_lock. */
void sdb__lsm_build_discard(struct lsm_build *b);
/* Frees memory, but not the tables in `tables`, which are the caller's. */
void sdb__lsm_build_done(struct lsm_build *b);

#endif
