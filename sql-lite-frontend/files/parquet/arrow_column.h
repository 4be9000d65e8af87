/* SPDX-License-Identifier: Apache-2.0 */
/*
 * arrow_column.h: builds one column of a result in Arrow's layout, from values or typed vectors.
 *
 * A value is converted only if that is exact. Until the type is settled, an undeclared column may
 * change from int64 to float64, and a timestamp from microseconds to nanoseconds.
 */
#ifndef SDB_SQL_FILES_PARQUET_ARROW_COLUMN_H
#define SDB_SQL_FILES_PARQUET_ARROW_COLUMN_H

#include <sdb/arrow.h>

#include "engine/batch/vector.h"
#include "sql-lite-frontend/files/parquet/type_hint.h"
#include "sql-lite-frontend/schema/strict.h"

/* The buffers come from sdb__mem_default, because a batch may outlive the database. */
struct arrow_column {
    /*
     * Arrow's l, g, f, u, z, b or d; D for a date, T a time, t a timestamp, i an interval, L a list
     * and S a struct; 0 until a value is not NULL.
     */
    char format;
    char expected;        /* l, g, u or z: the static type of an expression, or 0 */
    struct strict strict; /* if the values have one of sdb's own types */
    bool is_declared;     /* `format` comes from the column's declaration */
    bool has_nanos;
    bool has_documents;   /* the values are JSON, and `strict` is their shape */
    bool is_duration;     /* intervals are handed over as microseconds */
    uint8_t vector_format; /* the values are vectors, which become lists of floats; or 0 */
    char *name;
    char type_hint[TYPE_HINT_SIZE];
    uint8_t *there;       /* the validity bitmap */
    int64_t *numbers;     /* or reals, bits, days; two for a decimal or an interval */
    int32_t *ends;        /* offsets into `bytes` or the elements, one more than rows */
    char *bytes;
    size_t size, capacity;
    int64_t nulls;
    struct arena texts;   /* scratch */
    struct arrow_column *children; /* the elements of a list, or the fields of a struct */
    unsigned child_count;
    uint64_t length, room; /* of a child: its rows in this batch, and what its buffers hold */
};

/* Allocates the buffers for a batch. Clear the column afterwards, also after a failure. */
SDB_MUST_USE sdb_status sdb__arrow_column_begin(struct arrow_column *c, uint64_t rows);
/* Enlarges the buffers of a batch that has `rows` rows, to hold `capacity`. */
SDB_MUST_USE sdb_status sdb__arrow_column_grow(struct arrow_column *c, uint64_t rows,
                                               uint64_t capacity);
/* Frees the buffers that have not been taken, and keeps the name and type. */
void sdb__arrow_column_clear(struct arrow_column *c);

/* Rows are added in order. SDB_INVALID: the value does not fit the column's type. */
SDB_MUST_USE sdb_status sdb__arrow_column_add(struct arrow_column *c, struct value v, uint64_t row,
                                              bool is_settled);
SDB_MUST_USE sdb_status sdb__arrow_column_add_vector(struct arrow_column *c, const struct vector *v,
                                                     struct selection s, uint64_t row,
                                                     bool is_settled);

/*
 * Fixes the type after the first batch, which has `rows` rows. It is the expected one, unless the
 * batch has a value that this cannot hold.
 */
SDB_MUST_USE sdb_status sdb__arrow_column_settle(struct arrow_column *c, uint64_t rows);
/* Whether a further value in the first batch could change the column's Arrow type. */
bool sdb__arrow_column_is_inferred(const struct arrow_column *c);
/*
 * Converts a finished batch of intervals to microseconds. A first batch with months is left as it
 * is, and clears `is_duration`; in a later one they are SDB_INVALID.
 */
SDB_MUST_USE sdb_status sdb__arrow_column_to_durations(struct arrow_column *c, uint64_t rows,
                                                       bool is_settled);

/* ---- api/arrow.c -------------------------------------------------------------------------- */

/*
 * As sdb_stmt_arrow, but a batch also ends after `bytes` bytes of text. With `uses_nanos`, times
 * are in nanoseconds whatever the first batch holds.
 */
SDB_MUST_USE sdb_status sdb__arrow_open(sdb_stmt *stmt, uint64_t rows, uint64_t bytes,
                                        bool uses_nanos, struct ArrowArrayStream *out_stream);
/* As get_next of that stream, with a status. It must not be called again after a failure. */
SDB_MUST_USE sdb_status sdb__arrow_next(struct ArrowArrayStream *stream, struct ArrowArray *out);
/* The names and types of its columns. */
const struct arrow_column *sdb__arrow_columns(const struct ArrowArrayStream *stream);

#endif
