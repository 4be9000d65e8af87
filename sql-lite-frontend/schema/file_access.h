/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_access.h: whether a connection's own statements may reach files other than its databases.
 *
 * A connection that only reads reaches none, unless the program has turned SDB_FEATURE_FILES on.
 * Stored SQL has stricter rules (resolve/schema_trust.h).
 */
#ifndef SDB_SQL_SCHEMA_FILE_ACCESS_H
#define SDB_SQL_SCHEMA_FILE_ACCESS_H

#include <sdb/sql.h>
#include <stdbool.h>

/* Gives a new connection the defaults of one without an `attach` callback. */
void sdb__file_access_reset(sdb_sql *sql, bool is_read_only);
/* Gives a connection that works for `original` its restriction of ATTACH and VACUUM INTO. */
void sdb__file_access_inherit(sdb_sql *sql, const sdb_sql *original);

/* For COPY, read_csv and the like. Returns NULL, or the end of "... is disabled, because ". */
const char *sdb__file_access_obstacle(const sdb_sql *sql);
/* For ATTACH of a file, and VACUUM INTO. SDB_DENIED: the connection is confined. */
SDB_MUST_USE sdb_status sdb__file_access_check_database(const sdb_sql *sql, const char *statement);

#endif
