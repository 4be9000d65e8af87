/* SPDX-License-Identifier: Apache-2.0 */
/* matview_rows.h: adds up the entries of a view to rows of keys and aggregates. */
#ifndef SDB_SQL_DML_MATVIEW_ROWS_H
#define SDB_SQL_DML_MATVIEW_ROWS_H

#include "sql-lite-frontend/dml/matview/matview_walk.h"
#include "sql-lite-frontend/schema/schema.h"

struct matview_rows {
    struct matview_layout layout;
    sdb_txn *txn;
    sdb_keyspace *keyspace;
    const struct index *index; /* that `walk` reads; NULL: it reads the view */
    struct matview_walk walk;
    struct matview_reader found, extremes;
    struct matview_entry ahead; /* the first entry that is not part of the current row */
    bool has_ahead, has_empty_group;
    bool is_locked; /* set by the caller: the transaction has locked the groups that it reads */
    /* The current row. Its entries are those that begin with `identity`. */
    struct buffer identity, record, counters, spare;
    int64_t inputs; /* the number of input rows that it stands for */
    struct arena arena;
    struct value *keys, **key_places, *nulls;
    uint16_t *key_numbers;
};

/* `rows` is zeroed. Call sdb__matview_rows_done also after a failure. */
SDB_MUST_USE sdb_status sdb__matview_rows_init(struct matview_rows *rows,
                                               const sdb_allocator *allocator,
                                               const struct matview_layout *layout,
                                               sdb_keyspace *keyspace);
/* Starts to read rows->walk.range of the view, or of `index`. That and `order` may be NULL. */
SDB_MUST_USE sdb_status sdb__matview_rows_start(struct matview_rows *rows, const struct run *run,
                                                sdb_txn *txn, const struct index *index,
                                                const struct matview_order *order);
/* Loads the next row, or returns SDB_END. Identical rows of an ungrouped view come once. */
SDB_MUST_USE sdb_status sdb__matview_rows_next(struct matview_rows *rows);
/* Reads a key, or a result of a state, with its text in `texts`. */
SDB_MUST_USE sdb_status sdb__matview_rows_column(struct matview_rows *rows, unsigned column,
                                                 struct arena *texts, struct value *out);
void sdb__matview_rows_done(struct matview_rows *rows);

#endif
