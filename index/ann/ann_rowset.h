/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_rowset.h: sorted sets of rowids, delta-encoded in chunks (docs/format/vector.md).
 *
 * An index with derived codes keeps its entries and locations in them, at 2 or 3 bytes a row. A set
 * is named by a key prefix. In the set of locations, each rowid comes with its partition.
 */
#ifndef SDB_INDEX_ANN_ANN_ROWSET_H
#define SDB_INDEX_ANN_ANN_ROWSET_H

#include "index/ann/ann_store.h"

enum { ANN_CHUNK_ROWS = 128 };

/* It holds the rowids above the previous chunk's bound, up to its own. */
struct ann_chunk {
    int64_t bound;
    size_t count;
    int64_t rowids[ANN_CHUNK_ROWS];
    uint32_t partitions[ANN_CHUNK_ROWS];
};

/* Decodes a record with the tag ANN_ENTRY or ANN_LOCATION. SDB_CORRUPT if it is invalid. */
SDB_MUST_USE sdb_status sdb__ann_chunk_decode(sdb_slice key, sdb_slice value,
                                              struct ann_chunk *out);
/* Writes the next chunk of a set that is being built in rowid order, and empties `chunk`. */
SDB_MUST_USE sdb_status sdb__ann_chunk_flush(const struct ann_store *store, sdb_txn *txn,
                                             struct ann_key set, struct ann_chunk *chunk);

/* An untracked read. SDB_NOTFOUND has no message. */
SDB_MUST_USE sdb_status sdb__ann_rowset_get(const struct ann_store *store, sdb_txn *txn,
                                            struct ann_key set, int64_t rowid,
                                            uint32_t *out_partition);
/* Adds a rowid, or changes its partition. */
SDB_MUST_USE sdb_status sdb__ann_rowset_put(const struct ann_store *store, sdb_txn *txn,
                                            struct ann_key set, int64_t rowid, uint32_t partition);
/* SDB_CORRUPT if the set lacks the rowid. */
SDB_MUST_USE sdb_status sdb__ann_rowset_remove(const struct ann_store *store, sdb_txn *txn,
                                               struct ann_key set, int64_t rowid);

#endif
