/* SPDX-License-Identifier: Apache-2.0 */
/* frame_table.h: Arrow batches as a read-only table of one connection. */
#ifndef SDB_PYTHON_FRAME_TABLE_H
#define SDB_PYTHON_FRAME_TABLE_H

#include <sdb/arrow.h>

/*
 * Takes all batches of the stream, without copying them, and replaces any frame of that name. The
 * stream stays the caller's. SDB_INVALID: a type is not supported, or a module has the name.
 */
sdb_status frame_table_register(sdb_sql *sql, const char *name, struct ArrowArrayStream *stream);
/* Leaves a frame only to the statements that are running. SDB_INVALID: there is no such frame. */
sdb_status frame_table_hide(sdb_sql *sql, const char *name);
/* The batches are released after their last scan. SDB_INVALID: there is no such frame. */
sdb_status frame_table_unregister(sdb_sql *sql, const char *name);

#endif
