/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_stream.h: the result of an operator as a vector source, so that typed operators compose.
 *
 * A stream is read like a table (vector_source.h): by morsels, which are in the order of the rows,
 * and perhaps by several threads. Columns are numbered like the operator's bindings, and are
 * computed only at the positions that are asked for. It differs from a table in four ways:
 * - `open` and `close` are not used. The stream lasts while its operator is open.
 * - `seek` may return SDB_END for a morsel without rows.
 * - `open_reader` ignores its transaction, and may return SDB_END if one reader is open already.
 *   The first reader must be used on the connection's thread.
 * - Within a batch, each `read` must select a subset of the positions of the one before.
 */
#ifndef SDB_SQL_BATCH_VECTOR_STREAM_H
#define SDB_SQL_BATCH_VECTOR_STREAM_H

#include <sdb/sync.h>

#include "sql-lite-frontend/batch/vector_plan.h"
#include "sql-lite-frontend/batch/vector_source.h"

enum { STREAM_SEATS_MAX = 64 };

struct vector_stream {
    const struct vector_source *source;
    void *scan;
    struct vector_scan_info info;
    bool is_sized; /* info.rows is exact, and a morsel may be read again; otherwise only once */
};

/* ---- producers ---------------------------------------------------------------------------- */

struct typed_query;

/* An operator whose `open` sets `stream`, and whose `next` is sdb__stream_next_rows. */
struct stream_op {
    struct op op;
    struct vector_stream stream;
    struct stream_cursor *cursor; /* NULL: no rows have been asked for */
    unsigned few_returned;        /* rows of a stream of few_rows.h, which needs no cursor */
    struct typed_query *root;     /* the query whose rows it has; may be NULL */
};

/* Converts the stream to rows. It closes the operator after the last row or a failure. */
SDB_MUST_USE sdb_status sdb__stream_next_rows(struct op *op, unsigned want);
/* The first thing that the `close` of such an operator does. */
void sdb__stream_op_close(struct op *op);
/* Closes the operator unless `status` is SDB_OK, and returns that status. */
sdb_status sdb__stream_op_end(struct op *op, sdb_status status);

static inline bool op_is_stream(const struct op *op)
{
    return op->kind->next == sdb__stream_next_rows;
}

/* ---- consumers ---------------------------------------------------------------------------- */

/* Opens any operator as a stream. The caller closes its readers, and then the operator. */
SDB_MUST_USE sdb_status sdb__open_stream(struct op *op, struct vector_stream *out);
/* Closes it again. A row operator is left as it is, because it may keep rows for its next use. */
static inline void close_stream(struct op *op)
{
    if (sdb__op_has_vectors(op)) op_close(op);
}

/* A stream of one morsel, whose `seek` opens the operator and whose batches are its rows. */
struct vector_stream sdb__stream_of_rows(struct op *op);
extern const struct vector_source sdb__row_source;

/* The current batch of one thread. */
struct stream_batch {
    unsigned seat; /* below STREAM_SEATS_MAX; 0 is the connection's thread */
    uint64_t morsel;
    struct selection selection; /* not empty; the consumer may narrow it */
    const struct vector_source *source;
    void *reader;
    struct vector_buffer *buffers; /* by column */
};

/* Computes a column at the selected positions, at most once for a batch. */
SDB_MUST_USE static inline sdb_status stream_read(const struct stream_batch *batch, unsigned column,
                                                  struct vector *out)
{
    return batch->source->read(batch->reader, (int)column, batch->selection,
                               &batch->buffers[column], out);
}

struct stream_sink {
    void *context;
    unsigned width; /* the columns that it reads are below this */
    sdb_status (*take)(void *context, struct stream_batch *batch);
    /* The rest may be NULL. `begin` is called first, on the connection's thread. */
    sdb_status (*begin)(void *context, unsigned seats);
    bool (*skips)(void *context, uint64_t morsel, unsigned seat);
    const uint64_t *morsels; /* the order in which to start them, if the stream is parallel */
};

/* Passes all batches to a sink, on several threads if that is possible and worthwhile. */
SDB_MUST_USE sdb_status sdb__stream_drain(struct run *run, const struct vector_stream *stream,
                                          const struct stream_sink *sink);
/* The database's scan threads, if work on so many rows should be shared; otherwise NULL. */
SDB_MUST_USE sdb_status sdb__stream_threads(struct run *run, uint64_t rows, sdb_workers **out);

#endif
