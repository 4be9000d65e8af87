/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_buffer.h: collects the rows that a sort or a window reads, and makes a table of them.
 *
 * Each thread appends batches to a buffer of its own. Every row has a sequence number, which is its
 * place in the input; the table has the rows in the order of their batches' first numbers. Unlike
 * a join's table (vector_table.h), it copies a dictionary entry only once, so text that repeats
 * costs 4 bytes a row and is ranked once for each entry.
 */
#ifndef SDB_ENGINE_BATCH_ROW_BUFFER_H
#define SDB_ENGINE_BATCH_ROW_BUFFER_H

#include <sdb/sync.h>

#include "engine/batch/vector.h"

#define ROW_TABLE_ROWS_MAX (UINT32_C(1) << 31)
#define ROW_NONE UINT32_MAX

struct row_buffer {
    unsigned width;
    struct slab_list {
        const sdb_allocator *allocator;
        struct slab *last;
        size_t left, bytes;
    } arrays, texts;
    struct row_chunk *chunks; /* the newest first */
    size_t chunk_count;
    uint64_t rows, entries;
    struct column_entries *columns;
};

/* A column is a vector of words, or of codes into a dictionary of any values. */
struct row_column {
    struct vector vector;
    struct vector_dictionary dictionary;
    bool has_numbers; /* in its dictionary */
    size_t row_bytes; /* the largest size of a value's text */
};

struct row_table {
    const sdb_allocator *allocator;
    struct row_column *columns;
    unsigned width;
    uint32_t rows;
    struct slab *texts;
};

void sdb__row_buffer_init(struct row_buffer *buffer, const sdb_allocator *a, unsigned width);
/* Leaves it empty and usable. */
void sdb__row_buffer_done(struct row_buffer *buffer);
/*
 * Copies the selected rows, which are at least one. Their sequence numbers count up from `first`,
 * unless `numbers` has them by position. Fails only with SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__row_buffer_append(struct row_buffer *buffer,
                                               const struct vector *vectors, struct selection s,
                                               uint64_t first, const int64_t *numbers);

/*
 * Moves the rows of all buffers into a table. With `is_numbered`, the sequence numbers become one
 * more column. `threads` may be NULL. *out needs sdb__row_table_done even after a failure.
 */
SDB_MUST_USE sdb_status sdb__row_table_make(struct row_buffer *const *buffers, unsigned count,
                                            bool is_numbered, sdb_workers *threads,
                                            struct row_table *out);
/* A zeroed table is allowed. */
void sdb__row_table_done(struct row_table *table);
/* Makes *out a vector that has row rows[i] of a column at each selected position i. */
void sdb__row_table_gather(const struct row_column *column, const uint32_t *rows,
                           struct selection s, struct vector_buffer *buffer, struct vector *out);

#endif
