/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_index.h: the identity and the limits of a stored inverted index.
 *
 * An index maps terms to the documents that contain them. A document has an int64 rowid and a
 * fixed number of columns; a token is a term at a position (column, offset). The index lives in
 * one keyspace, which the caller creates and drops. A keyspace without index keys is an empty
 * index. The format is in docs/format/text.md.
 *
 * See inv_writer.h, inv_reader.h, inv_scan.h and inv_check.h for the operations.
 */
#ifndef SDB_INDEX_INVERTED_STORE_INV_INDEX_H
#define SDB_INDEX_INVERTED_STORE_INV_INDEX_H

#include <stdbool.h>
#include <stdint.h>
#include <sdb/kv.h>

enum {
    INV_COLUMNS_MAX = 2000,
    INV_TERM_MAX = 32768, /* bytes */
    /* The index owns the keys whose first byte is below this. All others are the caller's. */
    INV_FIRST_FREE_PREFIX = 0x10
};

/* What is stored for each token. Term frequencies and token counts are exact at every level. */
enum inv_detail {
    INV_DETAIL_FULL,   /* its column and offset */
    INV_DETAIL_COLUMN, /* its column */
    INV_DETAIL_NONE    /* nothing */
};

/*
 * A plain value that the caller fills in, the same way for the life of the index. Stored data that
 * disagrees with it gives SDB_CORRUPT.
 */
struct inv_index {
    sdb_keyspace *keyspace;
    unsigned column_count; /* 1 to INV_COLUMNS_MAX */
    enum inv_detail detail;
};

/* A position is a uint64_t that sorts by column, then by offset. */
static inline uint64_t inv_position(uint32_t column, uint32_t offset)
{
    return (uint64_t)column << 32 | offset;
}

static inline uint32_t inv_position_column(uint64_t position)
{
    return (uint32_t)(position >> 32);
}

static inline uint32_t inv_position_offset(uint64_t position)
{
    return (uint32_t)position;
}

#endif
