/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_table.h: a table stored by columns, in one keyspace. See README.md for the design.
 *
 * A view describes the row groups that a transaction sees. Readers decode them, and merge in the
 * deltas: the rows that were inserted, updated or deleted since the groups were written. A writer
 * buffers one transaction's inserts. Columns are numbered from 0, and COLUMN_ROWID is the rowid.
 */
#ifndef SDB_INDEX_COLUMN_COLUMN_TABLE_H
#define SDB_INDEX_COLUMN_COLUMN_TABLE_H

#include "index/column/encoding/segment.h"
#include "index/model/model.h"

enum {
    COLUMN_ROWID = -1,
    COLUMN_ID_MAX = 32767,              /* columns over a table's life, dropped ones included */
    GROUP_ROWS_MAX = SEGMENT_ROWS_MAX,
    GROUP_BYTES_MAX = 32 * 1024 * 1024, /* uncompressed; the row that reaches it ends the group */
};

/* A flush of fewer rows writes deltas. */
#define GROUP_ROWS_MIN TUNABLE("column_group_rows_min", 512, 2)

/* ---- definition (column_store.c) ---------------------------------------------------------- */

struct column_layout {
    unsigned count, last_id;
    struct stored_column {
        unsigned id;          /* from 1, increasing; never reused */
        struct value missing; /* its value in the rows that are older than the column */
        uint8_t coded_kind;   /* as in struct segment_builder */
    } *columns;
};

SDB_MUST_USE sdb_status sdb__column_open(sdb_keyspace *keyspace, struct model **out_model);
SDB_MUST_USE sdb_status sdb__column_create(struct model *model, sdb_txn *txn,
                                           const uint8_t *coded_kinds, unsigned columns);
/* These three need the keyspace locked (sdb__txn_claim), and all writers flushed. */
SDB_MUST_USE sdb_status sdb__column_add(struct model *model, sdb_txn *txn,
                                        const struct value *missing, uint8_t coded_kind);
SDB_MUST_USE sdb_status sdb__column_drop(struct model *model, sdb_txn *txn, unsigned column);
SDB_MUST_USE sdb_status sdb__column_truncate(struct model *model, sdb_txn *txn);

/* ---- views (column_view.c) ---------------------------------------------------------------- */

struct stored_segment {
    uint32_t size; /* 0: the group is older than the column, or its rowids have no gaps */
    uint8_t kind, encoding;
    struct vector_bounds bounds;
};

struct row_group {
    uint64_t id;
    int64_t first, last; /* rowids */
    uint32_t rows;
    uint64_t raw_bytes;
    struct stored_segment *segments; /* by column; segments[COLUMN_ROWID] is valid */
    bool has_dropped_columns;        /* its descriptor still has their zone maps */
    bool has_unknown_deltas;         /* sdb__column_view_widen could not account for all */
};

/*
 * Morsel i is group i, with the deltas after group i - 1 and up to its last rowid. Morsel
 * group_count is the tail: the deltas after all groups. Any thread may read an open view.
 */
struct column_view {
    struct model *model;
    struct arena arena;
    struct column_layout layout;
    int64_t first, last; /* the rowids that readers return */
    struct row_group *groups;
    size_t group_count, group_capacity;
    uint64_t rows; /* an estimate, for the whole of the groups and the tail */
    bool has_tail; /* known only if `last` is unbounded */
};

/* sdb__column_view_close follows, also after a failure. It accepts a zeroed view. */
SDB_MUST_USE sdb_status sdb__column_view_open(struct column_view *view, struct model *model,
                                              sdb_txn *txn, int64_t first, int64_t last);
void sdb__column_view_close(struct column_view *view);
/* Widens the zone map of each group to hold for its whole morsel, or sets has_unknown_deltas. */
SDB_MUST_USE sdb_status sdb__column_view_widen(struct column_view *view, sdb_txn *txn);
/* Combines the zone maps of all groups. False: there are no groups. */
bool sdb__column_view_statistics(const struct column_view *view, int column,
                                 struct vector_bounds *out);

/* ---- reading (column_reader.c) ------------------------------------------------------------ */

/* It returns rows in rowid order. One thread at a time uses it and its transaction. */
struct column_reader;

/* `needed` is by column and is copied; NULL: all. The rowid can always be read. */
SDB_MUST_USE sdb_status sdb__column_reader_open(const struct column_view *view, sdb_txn *txn,
                                                const bool *needed, struct column_reader **out);
void sdb__column_reader_close(struct column_reader *reader);
/* `only_deltas`: leave out the stored rows of the group, as when its zone map excludes them. */
SDB_MUST_USE sdb_status sdb__column_reader_seek(struct column_reader *reader, size_t morsel,
                                                bool only_deltas);
/* Moves to the morsel's next batch, which may be empty, or returns SDB_END. */
SDB_MUST_USE sdb_status sdb__column_reader_next(struct column_reader *reader,
                                                struct selection *out);
/*
 * Decodes a column of the batch at the positions in `s`. The result points into `buffer` and the
 * reader, and lasts until the reader moves or reads that column again.
 */
SDB_MUST_USE sdb_status sdb__column_reader_read(struct column_reader *reader, int column,
                                                struct selection s, struct vector_buffer *buffer,
                                                struct vector *out);

/* ---- writing (column_writer.c) ------------------------------------------------------------ */

/* It serves one transaction at a time. The calls follow the contract in SQL's method.h. */
struct column_writer;

SDB_MUST_USE sdb_status sdb__column_writer_new(struct model *model, unsigned columns,
                                               struct column_writer **out);
void sdb__column_writer_free(struct column_writer *writer);
SDB_MUST_USE sdb_status sdb__column_insert(struct column_writer *writer, sdb_txn *txn,
                                           const struct value *row, int64_t *out_rowid);
/* Inserts the first `count` positions of a vector for each column. */
SDB_MUST_USE sdb_status sdb__column_append(struct column_writer *writer, sdb_txn *txn,
                                           const struct vector *columns, unsigned count,
                                           int64_t *out_last_rowid);
/* Replaces a row that exists and is flushed; if `row` is NULL, deletes it. */
SDB_MUST_USE sdb_status sdb__column_replace(struct column_writer *writer, sdb_txn *txn,
                                            int64_t rowid, const struct value *row);
SDB_MUST_USE sdb_status sdb__column_flush(struct column_writer *writer, sdb_txn *txn);
void sdb__column_mark(struct column_writer *writer);
void sdb__column_rollback_to_mark(struct column_writer *writer);
void sdb__column_release(struct column_writer *writer);
void sdb__column_discard(struct column_writer *writer);
/* About how many rows it has inserted in its transaction. */
uint64_t sdb__column_inserted(const struct column_writer *writer);

/* ---- maintenance (column_merge.c, column_check.c) ----------------------------------------- */

/* Is called now and then, unless it is NULL. An error that it returns ends the work. */
typedef sdb_status (*column_poll_fn)(void *context);

/* Merges all committed deltas and small groups, in transactions of its own. */
SDB_MUST_USE sdb_status sdb__column_merge_all(struct model *model, column_poll_fn poll,
                                              void *context);
/* Verifies all that is stored. */
SDB_MUST_USE sdb_status sdb__column_check(struct model *model, sdb_txn *txn, column_poll_fn poll,
                                          void *context);

/* The number and stored size of the deltas. */
SDB_MUST_USE sdb_status sdb__column_count_deltas(struct model *model, sdb_txn *txn,
                                                 uint64_t *out_count, uint64_t *out_bytes);

#endif
