/* SPDX-License-Identifier: Apache-2.0 */
/*
 * large_row.h: verified reads of parts of a large row, whose values are not in chunks (chunks.h).
 *
 * The key-value layer has one checksum for a whole value. So the record of a large row is followed
 * by a checksum for each of its blocks (docs/format/sql.md), which other readers ignore.
 *
 * SDB_END from any of these calls means that the row has to be read whole: it has no block
 * checksums, a wanted column is a reference, or it is corrupt, which that read then reports.
 */
#ifndef SDB_SQL_SCHEMA_LARGE_ROW_H
#define SDB_SQL_SCHEMA_LARGE_ROW_H

#include "engine/value/record.h"
#include "index/kv/core/above.h"

enum { LARGE_ROW_MIN = 16384, LARGE_ROW_BLOCK = RECORD_PIECE_MIN };

/* Set the first three members, which are borrowed, and call sdb__large_row_open. */
struct large_row {
    sdb_txn *txn;
    sdb_keyspace *keyspace;
    sdb_slice key; /* must stay valid across reads of `txn` */
    struct large_value stored;
    uint64_t size;      /* of the record */
    bool has_checksums; /* without them, only types and sizes may be used */
    sdb_slice part;     /* the last blocks read; valid until another read in the transaction */
    uint64_t part_at;
};

/* Appends the block checksums to a record, if it is large. */
SDB_MUST_USE sdb_status sdb__large_row_seal(const sdb_allocator *allocator, sdb_slice key,
                                            struct buffer *record);

/* Finds the row, and reads its first block. SDB_NOTFOUND. SDB_END also if the row is small. */
SDB_MUST_USE sdb_status sdb__large_row_open(struct large_row *row);

/* As sdb__record_outline. */
SDB_MUST_USE sdb_status sdb__large_row_outline(struct large_row *row,
                                               const struct record_columns *columns,
                                               unsigned *out_found);

/* Copies a range of the record. */
SDB_MUST_USE sdb_status sdb__large_row_read(struct large_row *row, uint64_t offset, void *to,
                                            size_t size);
/* Reads the first v->size bytes of an outlined text or blob into `arena`. Other values stay. */
SDB_MUST_USE sdb_status sdb__large_row_load(struct large_row *row, struct arena *arena,
                                            struct value *v);

#endif
