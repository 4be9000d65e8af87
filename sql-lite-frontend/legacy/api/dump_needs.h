/* SPDX-License-Identifier: Apache-2.0 */
/* dump_needs.h: whether a new text dump has to say PRAGMA loading_dump (exec/dump_mode.h). */
#ifndef SDB_SQL_LEGACY_API_DUMP_NEEDS_H
#define SDB_SQL_LEGACY_API_DUMP_NEEDS_H

#include <sdb/sql.h>
#include <stdbool.h>

/*
 * Whether a table or view of the main database would be refused outside a dump. It is also true if
 * damage or a missing function hides the answer. A transaction must be open. It scans a maintained
 * view's sources, and a table with an old key, a CHECK that can change, or a vector column.
 */
SDB_MUST_USE sdb_status sdb__dump_needs_exceptions(sdb_sql *sql, const char *name, bool *out_needs);

#endif
