/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit_signal.h: wakes waiting consumers when a transaction of this process commits.
 *
 * A signal is only a hint. Commits of other processes, of other nodes and of prepared transactions
 * send none, so a consumer also looks every SIGNAL_POLL_MS. A channel is a static string, usually
 * the name of a keyspace. Any thread may call these functions.
 */
#ifndef SDB_INDEX_MODEL_COMMIT_SIGNAL_H
#define SDB_INDEX_MODEL_COMMIT_SIGNAL_H

#include <sdb/kv.h>

enum { SIGNAL_POLL_MS = 100 };

/* Signals the channel after `txn` has committed. Repeating the call is cheap. */
sdb_status sdb__signal_on_commit(sdb_txn *txn, const char *channel);

/* The caller owns the memory and sets all fields but the last. */
struct signal_listener {
    const sdb_db *db;
    const char *channel;
    void (*notify)(void *context); /* on the committing thread, under a lock: it must be brief */
    void *context;
    struct signal_listener *next;
};

void sdb__signal_listen(struct signal_listener *listener);
/* After it returns, `notify` is not running and is not called again. */
void sdb__signal_unlisten(struct signal_listener *listener);

/*
 * Calls `check` at once, after each signal and every SIGNAL_POLL_MS while it returns SDB_END.
 * Returns its other result, or SDB_TIMEOUT. `check` may lower *pause_ms, to be called sooner.
 */
sdb_status sdb__signal_wait(const sdb_db *db, const char *channel, uint64_t timeout_ms,
                            sdb_status (*check)(void *context, uint64_t *pause_ms), void *context);

#endif
