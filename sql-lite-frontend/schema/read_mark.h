/* SPDX-License-Identifier: Apache-2.0 */
/*
 * read_mark.h: the rule of held_reads.h for the iterators of the packages.
 *
 * An iterator can outlast its statement, because it reads ahead, or have none, as a range of keys.
 * It then counts as a reader itself, or keeps a *mark*: the state at which its read began. A mark
 * also carries a read from one of an asynchronous connection's readers to its main connection.
 */
#ifndef SDB_SQL_SCHEMA_READ_MARK_H
#define SDB_SQL_SCHEMA_READ_MARK_H

#include <sdb/sql.h>
#include <stdbool.h>
#include <stdint.h>

struct read_mark {
    bool is_set;
    uint64_t commits;  /* the count of all connections' commits to the main database */
    uint64_t snapshot; /* the number of the last commit that the query sees */
};

/* Between these calls, the connection has one more unfinished reader. */
void sdb__reader_add(sdb_sql *sql);
void sdb__reader_remove(sdb_sql *sql);
/* Begins a read transaction on the main database, which counts as a query. The caller ends it. */
SDB_MUST_USE sdb_status sdb__reader_begin_snapshot(sdb_sql *sql, sdb_txn **out_txn);

/* The mark of the query that a connection has just run. It is unset if that read no table. */
struct read_mark sdb__read_mark_get(const sdb_sql *reader);
/* Until the next call, writes to the main database fail if others have committed since `mark`. */
void sdb__read_mark_set(sdb_sql *sql, struct read_mark mark);

#endif
