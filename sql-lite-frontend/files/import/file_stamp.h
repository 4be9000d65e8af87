/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_stamp.h: has a statement planned again if a file that it reads has changed.
 *
 * The types, the warnings and the files of a pattern are found when a statement is planned, and a
 * program may keep that statement for a long time.
 */
#ifndef SDB_SQL_FILES_IMPORT_FILE_STAMP_H
#define SDB_SQL_FILES_IMPORT_FILE_STAMP_H

#include <sdb/sql.h>

/*
 * Call it before the files of `path`, which may be a pattern, are read. It does nothing for a URL,
 * or unless a statement is being planned afresh. SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__file_stamp_plan(sdb_sql *sql, const char *path);

#endif
