/* SPDX-License-Identifier: Apache-2.0 */
/*
 * read_mark.h: the rule of held_reads.h for a query that runs on another connection.
 *
 * An asynchronous connection of a package runs queries on read-only connections of the same handle,
 * and writes on its main one. A mark tells the main connection where such a query began.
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

/* The mark of the query that a connection has just run. It is unset if that read no table. */
struct read_mark sdb__read_mark_get(const sdb_sql *reader);
/* Until the next call, writes to the main database fail if others have committed since `mark`. */
void sdb__read_mark_set(sdb_sql *sql, struct read_mark mark);

#endif
