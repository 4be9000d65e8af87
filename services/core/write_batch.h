/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write_batch.h: short write transactions on the loop thread, without blocking.
 *
 * Writes run one after the other, in FIFO order, and each sees the changes of those before it. All
 * writes that gather while one commit is in flight share the next transaction, and thus one log
 * record and one sync or one Raft entry. They never conflict with each other. A write that
 * conflicts with another thread, or waits for a keyspace or the disk, runs again and may be
 * overtaken.
 */
#ifndef SDB_SERVICES_CORE_WRITE_BATCH_H
#define SDB_SERVICES_CORE_WRITE_BATCH_H

#include "services/core/service.h"

#define WRITE_TOO_LONG SDB_TIMEOUT

/* The caller owns the memory, sets the public fields, and keeps it until `done` is called. */
struct server_write {
    /*
     * Reads and changes the database through `txn`, which is serializable. It must close its
     * cursors. It may run several times, so any other effect belongs in `done`. A result other than
     * SDB_OK undoes its changes only. After SDB_CONFLICT it runs again; any other result is passed
     * to `done` with its message.
     */
    sdb_status (*run)(void *context, sdb_txn *txn);
    /*
     * SDB_OK: the changes are committed and durable. What `run` has read is linearizable, also if
     * it changed nothing or failed. SDB_READONLY: this server is not the leader. After a failure
     * nothing was committed, unless sdb__outcome_is_unknown.
     */
    void (*done)(void *context, sdb_status status);
    void *context;
    /*
     * Optional. With it, a `run` that reads many pages or returns WRITE_TOO_LONG is undone. This is
     * then called on the loop, and `run` on a worker. Later writes overtake its first run there,
     * and wait for some of the further ones.
     */
    sdb_status (*leave_loop)(void *context);
    /*
     * Optional. On the loop, between such a run and its commit. A failure counts as the run's. If
     * `was_overtaken`, it must return SDB_CONFLICT if an input other than `txn` is out of date.
     */
    sdb_status (*return_to_loop)(void *context);
    /*
     * Set this instead of `leave_loop` if `run` may read many keys and uses nothing of the loop's.
     * A worker may then call it for a dry run (engine/pager/held_reads.h), while others go on.
     */
    bool allows_dry_run;
    unsigned extra_attempts; /* `leave_loop` adds one for a conflict that the write itself caused */
    bool is_exclusive;  /* for a run on a worker: other writes wait for it */
    bool was_overtaken; /* for `return_to_loop`: other writes have run since `leave_loop` */

    struct server_write *next; /* private from here on */
    sdb_status status;
    char *message;
    sdb_server *server;
    unsigned attempts, fetches, long_runs;
    bool is_confirmed, is_long;
};

/* Queues the write. `done` is called once, never before this returns. It cannot be cancelled. */
void sdb__write_submit(sdb_server *server, struct server_write *write);

/*
 * For `run`: opens a keyspace, and creates it if needed. If that has to happen on a worker, this
 * fails, `run` must return the failure, and the write runs again when the keyspace exists.
 */
sdb_status sdb__write_keyspace(sdb_server *server, const char *name, sdb_keyspace **out_keyspace);

/* Any thread. True if a commit that failed with this status may still take effect. */
bool sdb__outcome_is_unknown(sdb_status status);

#endif
