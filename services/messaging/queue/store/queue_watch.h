/* SPDX-License-Identifier: Apache-2.0 */
/*
 * queue_watch.h: lets one thread wait for a message in any of several queues.
 *
 * A commit of this handle is noticed at once, at a cost that does not depend on the number of
 * watched queues. Other commits are noticed within SIGNAL_POLL_MS (index/model/commit_signal.h).
 */
#ifndef SDB_SERVICES_MESSAGING_QUEUE_STORE_QUEUE_WATCH_H
#define SDB_SERVICES_MESSAGING_QUEUE_STORE_QUEUE_WATCH_H

#include <sdb/kv.h>

struct queue_watch;

/* Close the watch before `db`. */
sdb_status sdb__queue_watch_open(sdb_db *db, struct queue_watch **out);
/* Any thread may call these two, which do no I/O. Adding a name twice is adding it once. */
sdb_status sdb__queue_watch_add(struct queue_watch *watch, const char *queue);
void sdb__queue_watch_remove(struct queue_watch *watch, const char *queue);
/*
 * Waits until a watched queue has a ready message, which may be older than the add. Removes the
 * queue from the set and returns its name, which is valid until the next call. It does the same for
 * a queue that does not exist or cannot be read, so that only that queue's receiver gets the error.
 * Returns SDB_TIMEOUT after `timeout_ms`. One thread at a time may call it.
 */
sdb_status sdb__queue_watch_next(struct queue_watch *watch, uint64_t timeout_ms,
                                 const char **out_queue);
/* Makes the running and all later waits return SDB_CANCELLED. Any thread may call it. */
void sdb__queue_watch_stop(struct queue_watch *watch);
/* No other call may be running. NULL is allowed. */
void sdb__queue_watch_close(struct queue_watch *watch);

#endif
