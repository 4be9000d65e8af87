/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_source.h: how an access method feeds typed pipelines.
 *
 * A scan divides a table into morsels, such as row groups, which threads read independently. A
 * reader steps through one morsel in batches, and decodes a column only when it is asked for, and
 * only at the positions that earlier filters and joins have left (late materialization).
 *
 * A source need not evaluate predicates. The executor skips morsels by their bounds, and filters on
 * dictionary codes and typed values. Rows come in the table's order: morsel by morsel.
 *
 * A table has a source if `vectors` is set in its struct table_method or its struct method. It
 * must still support ordinary scans, for the statements that typed pipelines do not run. Values
 * must already have the affinity of their column.
 *
 * Buffered writes are flushed before `open`. A statement closes its scans of a table before it
 * writes to that table. But between two calls of `next` it may write to others, and another
 * statement of the same transaction may write to any.
 */
#ifndef SDB_SQL_BATCH_VECTOR_SOURCE_H
#define SDB_SQL_BATCH_VECTOR_SOURCE_H

#include <sdb/kv.h>

#include "engine/batch/vector.h"

struct instance;
struct planner;
struct run;
struct select;
struct table;

/* A comparison of a column with a constant, in the BINARY collation, that every result passes. */
struct vector_hint {
    int column;
    uint8_t accept; /* of kernels.h: equality, or one of the four inequalities */
    struct value value;
};

/* It stays valid until the scan is closed. Columns are numbered as declared. */
struct vector_request {
    struct run *run;
    struct table *table;
    struct instance *instance; /* of a struct method; otherwise NULL */
    sdb_txn *txn;
    const bool *needed;        /* by column: `read` and `bounds` may be called for it */
    bool needs_rowids;         /* they may also be called for ROWID (-1) */
    const struct value *args;  /* FROM t(a, b): the values of the first hidden columns */
    unsigned arg_count;
    const struct vector_hint *hints; /* the source may leave out the rows that fail one */
    unsigned hint_count;
};

struct vector_scan_info {
    uint64_t morsel_count;
    uint64_t rows;    /* an estimate */
    bool is_parallel; /* readers may run on other threads, at the same time */
};

struct vector_source {
    /* On the connection's thread. After a failure, `close` is not called. */
    sdb_status (*open)(const struct vector_request *request, void **out_scan,
                       struct vector_scan_info *out_info);
    void (*close)(void *scan);
    /*
     * The zone map of a morsel, without I/O. False: there is none. Text lasts until `close`. Any
     * thread may call it if the scan is parallel. May be NULL.
     */
    bool (*bounds)(void *scan, uint64_t morsel, int column, struct vector_bounds *out);

    /*
     * On the connection's thread; all readers are closed before their scan. One thread at a time
     * uses a reader. `txn` sees what request->txn sees, and no other thread uses it meanwhile.
     */
    sdb_status (*open_reader)(void *scan, sdb_txn *txn, void **out_reader);
    void (*close_reader)(void *reader);
    /* Moves to the start of a morsel. Morsels come in any order, and may be left unfinished. */
    sdb_status (*seek)(void *reader, uint64_t morsel);
    /*
     * Moves to the morsel's next batch, or returns SDB_END. *out lists the positions that hold
     * rows, which may be none; without deleted rows that is {sdb__vector_all, count}.
     */
    sdb_status (*next)(void *reader, struct selection *out);
    /*
     * Decodes a column of the batch, at least at the positions in `s`. It is called at most once
     * for a column and batch, and for many batches not at all. *out may point into `buffer` or into
     * the reader. It and its text must last until the next call of `next` or `seek`.
     */
    sdb_status (*read)(void *reader, int column, struct selection s, struct vector_buffer *buffer,
                       struct vector *out);
    /*
     * Whether its feature rewrites a SELECT of this table alone, for row operators. If not, that
     * rewrite must leave the SELECT unchanged. May be NULL.
     */
    bool (*has_own_plan)(struct planner *planner, struct select *core);
};

#endif
