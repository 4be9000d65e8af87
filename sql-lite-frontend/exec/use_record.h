/* SPDX-License-Identifier: Apache-2.0 */
/*
 * use_record.h: records what a query reports to the use guard, so that the guard of a later reader
 * of its stored results can judge the same uses. See docs/format/materialized-views.md.
 *
 * A record is bounded. When it is full, the most similar keys are replaced by their common prefix,
 * as are later keys that are as similar. So it may claim more than the query used, but never less.
 */
#ifndef SDB_SQL_EXEC_USE_RECORD_H
#define SDB_SQL_EXEC_USE_RECORD_H

#include <pthread.h>

#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/schema/connection.h"

enum { USE_RECORD_MAX = 256, USE_HINTS = 4096 };

struct use_recorder {
    sdb_sql *sql;
    struct use_guard guard;
    struct guard outer;
    const struct use_guard *outer_uses; /* or NULL */
    pthread_mutex_t lock;               /* guards the rest */
    struct buffer uses[USE_RECORD_MAX + 1]; /* sorted, and none is a prefix of another */
    unsigned count;
    int merge_bytes;       /* no two keys of one object have a common prefix of this size */
    struct buffer encoded; /* the use that is being added */
    uint8_t hints[USE_HINTS]; /* the entry to try first, by the hash of a use up to `merge_bytes` */
    bool has_overflowed;
    bool has_indirect_use; /* of something that may report more uses at run time */
};

/* Until sdb__use_recorder_free, records each use. The connection's own guard still decides. */
SDB_MUST_USE sdb_status sdb__use_recorder_new(sdb_sql *sql, struct use_recorder **out);
/* Appends the record to `out`, with the connection's allocator. */
SDB_MUST_USE sdb_status sdb__use_recorder_write(const struct use_recorder *recorder,
                                                struct buffer *out);
void sdb__use_recorder_free(struct use_recorder *recorder);

/* Reports the uses in the record of the view `name` to the connection's guard. */
SDB_MUST_USE sdb_status sdb__use_record_check(const sdb_sql *sql, const char *name,
                                              sdb_slice record);

#endif
