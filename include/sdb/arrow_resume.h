/* SPDX-License-Identifier: Apache-2.0 */
/* sdb/arrow_resume.h: an Arrow stream (sdb/arrow.h) over a statement that has already started. */
#ifndef SDB_ARROW_RESUME_H
#define SDB_ARROW_RESUME_H

#include <sdb/arrow.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    /*
     * If the type of a column depends on its values, the first batch grows past `rows` until it has
     * all rows, 1 GiB of text or 2^30 rows. This suits a caller that keeps the whole result.
     */
    SDB_ARROW_INFER_FROM_ALL = 1 << 0,
    /* An INTERVAL is duration[us], unless a value in the first batch has months. */
    SDB_ARROW_INTERVALS_AS_DURATIONS = 1 << 1
};

/*
 * Like sdb_stmt_arrow, but does not run the statement again: the stream begins with its current
 * row. If the statement is not running, the stream has its columns and no rows.
 */
SDB_API SDB_MUST_USE sdb_status sdb_stmt_arrow_resume(sdb_stmt *stmt, uint64_t rows,
                                                      unsigned flags,
                                                      struct ArrowArrayStream *out_stream);

#ifdef __cplusplus
}
#endif
#endif
