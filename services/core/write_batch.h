/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write_batch.h: writes, which the loop hands to the writer thread.
 *
 * Writes run one after the other, in FIFO order, and each sees the changes of those before it. All
 * writes that gather while one batch is in flight form the next batch. They share a transaction,
 * and thus one log record and one sync or one Raft entry. They never conflict with each other, so a
 * write runs again only if its batch conflicts with another thread or process, or fails for another
 * write's sake. A slow write holds up the later ones, but nothing expires meanwhile: the database's
 * expiry clock stays at the arrival of the oldest write that is not done.
 */
#ifndef SDB_SERVICES_CORE_WRITE_BATCH_H
#define SDB_SERVICES_CORE_WRITE_BATCH_H

#include "services/core/service.h"

enum write_state {
    WRITE_IDLE,
    WRITE_QUEUED,  /* it waits for a batch; also after a `run` that has asked for another */
    WRITE_BATCHED, /* the writer has it, and has not run it yet */
    WRITE_RAN      /* it has its own result, and waits for the outcome of the batch */
};

/* The caller owns the memory, sets the public fields, and keeps it until `done` is called. */
struct server_write {
    /*
     * Optional. On the loop, before each `run` and after the `done` of all earlier batches: copies
     * what `run` needs of the loop's state. It must not fail.
     */
    void (*prepare)(void *context);
    /*
     * On the writer thread, while the loop goes on. It may wait. It reads and changes the database
     * through `txn`, which is serializable, and must close its cursors. Any other effect belongs in
     * `done`. A result other than SDB_OK undoes its changes only. After SDB_CONFLICT it runs again;
     * any other result is passed to `done` with its message.
     */
    sdb_status (*run)(void *context, sdb_txn *txn);
    /*
     * On the loop. SDB_OK: the changes are committed and durable. What `run` has read is
     * linearizable, also if it changed nothing or failed. SDB_READONLY: this server is not the
     * leader. After a failure nothing was committed, unless sdb__outcome_is_unknown.
     */
    void (*done)(void *context, sdb_status status);
    void *context;
    /* For `done`: the commit's number, if it is known and all its writes have this `run`; or 0. */
    uint64_t own_commit;

    enum write_state state; /* private from here on */
    struct server_write *next;
    sdb_status status; /* of `run` */
    char *message;
    unsigned conflicts;
    bool runs_alone; /* in a batch of its own */
    uint64_t submitted_ms, arrival_ms; /* the first excludes earlier waits, and adds its runs */
};

/* Queues the write. `done` is called once, never before this returns. It cannot be cancelled. */
void sdb__write_submit(sdb_server *server, struct server_write *write);

/* For `run`: opens a keyspace. If it is missing, a commit of its own creates it first. */
sdb_status sdb__write_keyspace(sdb_server *server, const char *name, sdb_keyspace **out_keyspace);

/* Any thread. True if a commit that failed with this status may still take effect. */
bool sdb__outcome_is_unknown(sdb_status status);

#endif
