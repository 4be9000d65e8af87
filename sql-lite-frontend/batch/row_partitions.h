/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_partitions.h: one thread's rows, partitioned by the top bits of their hashes.
 *
 * Rows are staged by column, and then written out as blocks of one partition and one rank each.
 * Integers are narrowed to their range. When the blocks exceed their limit, those of each partition
 * go to a spill file as one segment. A partition's rows are read in the order of their arrival.
 *
 * Blocks have this process's layout, and are not validated. Use a memory pool: nothing is freed.
 */
#ifndef SDB_SQL_OPS_ROW_PARTITIONS_H
#define SDB_SQL_OPS_ROW_PARTITIONS_H

#include "engine/batch/vector.h"
#include "index/kv/extras/spill_file.h"

enum { PARTITION_BITS = 7, PARTITION_COUNT = 1 << PARTITION_BITS };

struct row_partitions;

struct row_block {
    struct row_block *next; /* in memory; unused in a segment */
    uint64_t size, rank;    /* `size` includes this header */
    uint64_t count;
    uint32_t hashes[];      /* followed by the columns */
};

/* Reads one partition. Zero-initialize it; it may be reused for others. */
struct partition_cursor {
    const struct row_block *block; /* NULL: there are no more */
    const struct row_partitions *rows;
    const struct row_segment *next_segment;
    const struct row_block *resident;
    struct buffer segment;
    size_t offset;
};

/* `max_bytes` is exceeded only without `file`, or by a single batch. NULL: there is no memory. */
struct row_partitions *sdb__row_partitions_new(const sdb_allocator *a, unsigned width,
                                               uint64_t max_bytes, struct spill_file *file);
/* `hashes` are by position. Ranks must not decrease. */
SDB_MUST_USE sdb_status sdb__row_partitions_add(struct row_partitions *p,
                                                const struct vector *vectors, struct selection s,
                                                const uint32_t *hashes, uint64_t rank);
/* Ends the input. Several threads may read afterwards. */
SDB_MUST_USE sdb_status sdb__row_partitions_finish(struct row_partitions *p);

/* Both set cursor->block, which lasts until the next call. */
SDB_MUST_USE sdb_status sdb__partition_first(struct partition_cursor *cursor,
                                             const struct row_partitions *p, unsigned partition);
SDB_MUST_USE sdb_status sdb__partition_next(struct partition_cursor *cursor);
/* Decodes the cursor's block into a vector and a buffer for each column. */
void sdb__partition_read(const struct partition_cursor *cursor, struct vector_buffer *buffers,
                         struct vector *out);

#endif
