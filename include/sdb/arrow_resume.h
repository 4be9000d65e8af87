/* SPDX-License-Identifier: Apache-2.0 */
/* sdb/arrow_resume.h: an Arrow stream (sdb/arrow.h) over a statement that has already started. */
#ifndef SDB_ARROW_RESUME_H
#define SDB_ARROW_RESUME_H

#include <sdb/arrow.h>

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Like sdb_stmt_arrow, but does not run the statement again: the stream begins with its current
 * row. If the statement is not running, the stream has its columns and no rows.
 */
SDB_API SDB_MUST_USE sdb_status sdb_stmt_arrow_resume(sdb_stmt *stmt, uint64_t rows,
                                                      struct ArrowArrayStream *out_stream);

#ifdef __cplusplus
}
#endif
#endif
