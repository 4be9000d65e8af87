/* SPDX-License-Identifier: Apache-2.0 */
/* read_ahead.h: runs a reader on a second thread, so that parsing overlaps the caller's work. */
#ifndef SDB_ENGINE_FORMATS_TABULAR_READ_AHEAD_H
#define SDB_ENGINE_FORMATS_TABULAR_READ_AHEAD_H

#include "engine/formats/tabular/row_reader.h"
#include "engine/batch/vector.h"

/* Rows by column: value `row` of column `c` is values[c * capacity + row]. */
struct row_batch {
    struct value *values;
    uint64_t *lines;
    unsigned count, capacity; /* at most VECTOR_ROWS */
    /* If vectors were asked for, they replace the values. */
    struct vector *vectors;
    uint8_t *nulls;
};

/* Converts the columns that the reader needs. */
void sdb__batch_to_vectors(const sdb_reader *reader, unsigned width, struct row_batch *batch);

struct read_ahead;

/*
 * Takes over the reader until sdb__read_ahead_close. Its callbacks still run on the caller's
 * thread, from sdb__read_ahead_next. `needed`, by column, says which values are wanted, and must
 * outlive the result; NULL asks for all. A reader of one chunk gets no second thread.
 */
SDB_MUST_USE sdb_status sdb__read_ahead_open(sdb_reader *reader, const bool *needed,
                                             bool wants_vectors, struct read_ahead **out);
void sdb__read_ahead_close(struct read_ahead *ahead); /* NULL is allowed */
/* Returns at least one row, valid until the next call; or SDB_END or the reader's error. */
SDB_MUST_USE sdb_status sdb__read_ahead_next(struct read_ahead *ahead,
                                             const struct row_batch **out_batch);

#endif
