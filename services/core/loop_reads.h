/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop_reads.h: reading the database on the loop without waiting for the disk or a large commit.
 *
 *     sdb__reads_begin(server, 0);
 *     status = read_something();
 *     if (sdb__reads_end(server) != READS_DONE) ... discard the result, and sdb__reads_retry
 */
#ifndef SDB_SERVICES_CORE_LOOP_READS_H
#define SDB_SERVICES_CORE_LOOP_READS_H

#include "services/core/service.h"

/* After so many fetches the data does not stay cached, and the caller should read as usual. */
enum { READS_MAX_FETCHES = 16 };

enum reads_outcome {
    READS_DONE,
    READS_NEED_DISK,
    READS_NEED_COMMIT, /* a large one, which is being applied */
    READS_TOO_LONG
};

/* Cursors may visit `max_leaves` pages; 0 means any number. Calls do not nest. */
void sdb__reads_begin(sdb_server *server, unsigned max_leaves);
/* Raises a limit that has not been reached. */
void sdb__reads_allow(sdb_server *server, unsigned more_leaves);
enum reads_outcome sdb__reads_end(sdb_server *server);

/*
 * After READS_NEED_DISK or READS_NEED_COMMIT: calls `retry` on the loop, in a later task, when a
 * worker has fetched what was missing, or after a short pause. Fails with SDB_NOMEM.
 */
sdb_status sdb__reads_retry(sdb_server *server, void (*retry)(void *context), void *context);

/* Fails unless a transaction can begin, or would only have to wait for a commit. */
sdb_status sdb__database_check(sdb_server *server);

#endif
