/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_inputs.h: the recorded input rows of a view whose functions may drift (method/drift.h).
 *
 * A delete must subtract exactly what the insert has added, even if another build computed that.
 * Such a view therefore keeps each input row, under the identities of the base rows that it came
 * from, and a delete subtracts those instead of running the query. A view without the marker was
 * filled by an earlier release, and has no recorded rows.
 */
#ifndef SDB_SQL_DML_MATVIEW_INPUTS_H
#define SDB_SQL_DML_MATVIEW_INPUTS_H

#include "sql-lite-frontend/dml/matview/matview_query.h"

/* Zero it, and set the first four fields. */
struct matview_inputs {
    const sdb_allocator *allocator; /* the database's */
    const struct matview_query *query;
    sdb_txn *txn;
    sdb_keyspace *keyspace;
    bool may_repeat;   /* a row can be added twice, and then counts once */
    uint64_t *checksum; /* if set, rows are not stored, and their identities are added to this */
    struct buffer identities, key, record;
};

/* Appends the identity of each base row to the input's columns, if the query may drift. */
void sdb__matview_plan_inputs(struct resolver *r, struct matview_query *query);

/* These two are for the keyspace of a view, or of one of its indexes. */
SDB_MUST_USE sdb_status sdb__matview_is_recorded(sdb_txn *txn, sdb_keyspace *keyspace, bool *out);
/* Marks an empty keyspace as one that has recorded rows. */
SDB_MUST_USE sdb_status sdb__matview_begin_recording(sdb_txn *txn, sdb_keyspace *keyspace);

/* For `record` of an encoder: stores an input row with its identities. SDB_END: it was there. */
SDB_MUST_USE sdb_status sdb__matview_inputs_add(void *inputs, const struct value *row);
/* Deletes the input rows that came from a row of `table`, and has `encoder` subtract them. */
SDB_MUST_USE sdb_status sdb__matview_inputs_remove(struct matview_inputs *inputs,
                                                   const struct table *table,
                                                   const struct value *row,
                                                   struct matview_encoder *encoder);
/* Passes all input rows to `encoder`, and adds to the checksum as sdb__matview_inputs_add does. */
SDB_MUST_USE sdb_status sdb__matview_inputs_replay(struct matview_inputs *inputs,
                                                   const struct run *run,
                                                   struct matview_encoder *encoder);
void sdb__matview_inputs_done(struct matview_inputs *inputs);

#endif
