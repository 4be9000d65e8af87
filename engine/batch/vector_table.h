/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_table.h: rows that are materialized column by column, such as the build side of a join.
 *
 * Each thread appends compacted batches to a builder of its own. sdb__vector_table_finish then
 * copies them, in morsel order, into one array for each column. A column keeps its type if all
 * batches agree on it, and otherwise holds tagged values.
 *
 * The memory of a table is never freed: use a memory pool.
 */
#ifndef SDB_ENGINE_BATCH_VECTOR_TABLE_H
#define SDB_ENGINE_BATCH_VECTOR_TABLE_H

#include "engine/batch/vector.h"

#define VECTOR_TABLE_ROWS_MAX (UINT32_MAX - 2)

struct table_column {
    struct vector vector;                /* of all rows */
    struct vector_dictionary dictionary; /* the same as tagged values, if any of them is text */
    const uint32_t *codes;               /* by row, if that has each value once; otherwise NULL */
};

struct vector_table {
    struct table_column *columns;
    uint32_t rows;
};

/* Zero-initialize it, and set the allocators of both arenas. */
struct table_builder {
    struct arena batches; /* freed by sdb__vector_table_finish */
    struct arena texts;   /* the table points to them */
    struct table_batch *first, *last;
};

/* Copies the selected positions of `width` vectors. A builder's morsels must not decrease. */
SDB_MUST_USE sdb_status sdb__vector_table_append(struct table_builder *builder, uint64_t morsel,
                                                 const struct vector *vectors, unsigned width,
                                                 struct selection s);
/*
 * Makes a table of the rows of all builders, and empties them. With `has_null_row`, row number
 * out->rows is NULL in every column. SDB_LIMIT: there are more than VECTOR_TABLE_ROWS_MAX rows.
 */
SDB_MUST_USE sdb_status sdb__vector_table_finish(struct table_builder *builders, unsigned count,
                                                 unsigned width, bool has_null_row,
                                                 struct vector_table *out);

typedef sdb_status (*table_batch_fn)(void *context, uint64_t morsel, const struct vector *vectors,
                                     struct selection s);
/* Passes the batches of a builder to `take` in their order, and frees them and their text. */
SDB_MUST_USE sdb_status sdb__vector_table_unload(struct table_builder *builder, table_batch_fn take,
                                                 void *context);

/* Makes *out a vector that has element rows[i] of `from` at each selected position i. */
void sdb__vector_gather(const struct vector *from, const uint32_t *rows, struct selection s,
                        struct vector_buffer *buffer, struct vector *out);
/* Starts to load the selected entries of a large dictionary, and their text, into the cache. */
void sdb__vector_prefetch_entries(const struct vector *v, struct selection s);
/* Gathers from a table. Text comes as a dictionary, whose codes may be `rows` itself. */
void sdb__vector_table_gather(const struct table_column *column, const uint32_t *rows,
                              struct selection s, struct vector_buffer *buffer, struct vector *out);

#endif
