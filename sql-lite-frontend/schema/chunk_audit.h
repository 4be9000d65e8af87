/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chunk_audit.h: compares a table's references with its chunks (chunks.h), for the checks and for
 * recovery. It needs no definition of the table, and holds one row and one chunk in memory.
 */
#ifndef SDB_SQL_SCHEMA_CHUNK_AUDIT_H
#define SDB_SQL_SCHEMA_CHUNK_AUDIT_H

#include "sql-lite-frontend/schema/chunks.h"

/* Everything is borrowed. A callback's error ends the audit. */
struct chunk_audit {
    const sdb_allocator *allocator;
    sdb_txn *txn;
    sdb_keyspace *rows;
    const struct table *table; /* only for names; may be NULL */
    /* Receives an entry of the keyspace, and a sentence that names the row and the column. */
    sdb_status (*report)(void *context, sdb_keyspace *keyspace, sdb_slice key, const char *problem);
    sdb_status (*poll)(void *context); /* called now and then */
    void *context;
};

/* Reports a row for each value that lacks a chunk, or has one of the wrong size or content. */
SDB_MUST_USE sdb_status sdb__audit_chunked_values(const struct chunk_audit *audit);
/* Reports each chunk that no value has. */
SDB_MUST_USE sdb_status sdb__audit_orphaned_chunks(const struct chunk_audit *audit);

/*
 * Runs both on an ordinary table, and passes up to 100 sentences to `problem`, which include
 * unreadable pages. SDB_CORRUPT: there was one. SDB_CANCELLED: `watch` says so.
 */
struct watch;
SDB_MUST_USE sdb_status sdb__table_check_chunks(sdb_txn *txn, const struct table *table,
                                                const struct watch *watch, sdb_problem_fn problem,
                                                void *context);

/* Decodes a record, references included. One that is malformed has no columns. */
SDB_MUST_USE sdb_status sdb__audit_decode_row(struct arena *arena, sdb_slice record,
                                              struct value **out, unsigned *out_count);

#endif
