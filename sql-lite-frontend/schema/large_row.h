/* SPDX-License-Identifier: Apache-2.0 */
/*
 * large_row.h: verified reads of parts of a large row.
 *
 * The key-value layer has one checksum for a whole value. So the record of a large row is followed
 * by a checksum for each of its blocks (docs/format/sql.md), which other readers ignore.
 *
 * SDB_END from any of these calls means that the row has to be read whole: an earlier release wrote
 * it without block checksums, or it is damaged, which that read then reports.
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
    sdb_slice key;
    struct large_value stored;
    uint64_t size;      /* of the record */
    bool has_checksums; /* without them, only types and sizes can be read */
    sdb_slice part;     /* the last blocks read; valid until another read in the transaction */
    uint64_t part_at;
};

/* Appends the block checksums to a record, if it is large. */
SDB_MUST_USE sdb_status sdb__large_row_seal(const sdb_allocator *allocator, sdb_slice key,
                                            struct buffer *record);

/* Finds the row. If it is not large, stored.size is 0 and `part` is all of it. SDB_NOTFOUND. */
SDB_MUST_USE sdb_status sdb__large_row_open(struct large_row *row);

/* As sdb__record_outline. */
SDB_MUST_USE sdb_status sdb__large_row_outline(struct large_row *row, const uint16_t *wanted,
                                               unsigned count, struct value *const *out,
                                               unsigned *out_found);

/* Copies a range of the record. */
SDB_MUST_USE sdb_status sdb__large_row_read(struct large_row *row, uint64_t offset, void *to,
                                            size_t size);

#endif
