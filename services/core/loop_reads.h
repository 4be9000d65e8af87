/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop_reads.h: reading the database on the loop without waiting for the disk or a large commit.
 *
 * In an *attempt*, a read that would wait fails with SDB_BUSY instead, and the attempt is *void*. A
 * worker fetches what was missing, and the callback runs again:
 *
 *     sdb__reads_try(server, service);
 *     status = read_something(service);
 *     if (sdb__reads_postpone_timer(server, &service->timer)) return;
 *
 * The router makes an attempt of each handler (api.h). Nothing is logged during a void attempt.
 * sdb__reads_begin is the form for a caller that has a better way out, such as a worker.
 */
#ifndef SDB_SERVICES_CORE_LOOP_READS_H
#define SDB_SERVICES_CORE_LOOP_READS_H

#include "services/core/service.h"

enum { READS_RETRY_MS = 2 }; /* the pause before a timer tries again */

enum reads_outcome {
    READS_DONE,
    READS_NEED_DISK,   /* or a reply of the process that owns the file */
    READS_NEED_COMMIT, /* a large one, which is being applied */
    READS_TOO_LONG
};

/*
 * Begins an attempt. `owner` is any address that identifies the work: what is fetched for it is
 * held for its later attempts (engine/pager/held_reads.h). It suspends an attempt around it.
 *
 * A void attempt must not store a failure, or anything that it concludes from one. Whatever it did
 * before the read, such as adding a header or counting against a rate, happens again.
 */
void sdb__reads_try(sdb_server *server, const void *owner);
/* Any thread. True if this thread is in an attempt that is void. */
bool sdb__reads_are_void(void);

/*
 * Each of these ends the attempt. They return true if it was void, and will be repeated: by calling
 * `retry`, which cannot be cancelled, or by a restart of the timer. Without memory, the first
 * returns false, and the caller goes on with its failure.
 */
bool sdb__reads_postpone(sdb_server *server, void (*retry)(void *context), void *context);
bool sdb__reads_postpone_timer(sdb_server *server, struct net_timer *timer);
/* Ends an attempt that is not to be repeated. */
void sdb__reads_finish(sdb_server *server);

/* Cursors may visit `max_leaves` pages; 0 means any number. Calls nest only in an attempt. */
void sdb__reads_begin(sdb_server *server, unsigned max_leaves);
/* Lets those reads use what sdb__reads_retry has fetched for this `context`. */
void sdb__reads_resume(sdb_server *server, const void *context);
/* Raises a limit that has not been reached. */
void sdb__reads_allow(sdb_server *server, unsigned more_leaves);
enum reads_outcome sdb__reads_end(sdb_server *server);
/*
 * After READS_NEED_DISK: true if they wait for that process, and have had few late calls so far.
 * They should not occupy a worker then, because the process may be waiting for a commit itself.
 */
bool sdb__reads_await_process(const sdb_server *server);
/* For the metric: a read that was not refused has left the loop by its own choice. */
void sdb__reads_count_postponed(sdb_server *server);

/*
 * After READS_NEED_DISK or READS_NEED_COMMIT: calls `retry` on the loop, in a later task, when a
 * worker has fetched what was missing, or after a short pause. Fails with SDB_NOMEM.
 */
sdb_status sdb__reads_retry(sdb_server *server, void (*retry)(void *context), void *context);

/* Fails unless a transaction can begin, or would only have to wait for a commit or a live owner. */
sdb_status sdb__database_check(sdb_server *server);

#endif
