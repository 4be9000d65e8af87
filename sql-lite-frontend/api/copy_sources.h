/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copy_sources.h: keeps a file of query results as private as what the query can read.
 *
 * The sources are the local files of all of a connection's databases, and the regular files that
 * the query reads with read_csv and the like. `query` may be NULL, which leaves the databases.
 */
#ifndef SDB_SQL_API_COPY_SOURCES_H
#define SDB_SQL_API_COPY_SOURCES_H

#include <sdb/sql.h>
#include <sys/types.h>

/* The permissions that a new file must be created without. sdb__sources_narrow follows. */
SDB_MUST_USE sdb_status sdb__sources_denied(const sdb_sql *sql, const sdb_stmt *query,
                                            mode_t *out_denied);
/* sdb__access_narrow for each source. */
SDB_MUST_USE sdb_status sdb__sources_narrow(const sdb_sql *sql, const sdb_stmt *query, int fd,
                                            const char *path);
/* The same, with the connection of a query. */
SDB_MUST_USE sdb_status sdb__query_narrow(const sdb_stmt *query, int fd, const char *path);

#endif
