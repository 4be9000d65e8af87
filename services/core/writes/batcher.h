/* SPDX-License-Identifier: Apache-2.0 */
/* batcher.h: what the files of this folder share. All of it runs on the event loop. */
#ifndef SDB_SERVICES_CORE_WRITES_BATCHER_H
#define SDB_SERVICES_CORE_WRITES_BATCHER_H

#include "services/core/server_parts.h"
#include "services/core/write_batch.h"

static inline void add_write(struct write_list *list, struct server_write *write)
{
    write->next = NULL;
    *(list->first ? &list->last->next : &list->first) = write;
    list->last = write;
}

static inline struct server_write *take_write(struct write_list *list)
{
    struct server_write *write = list->first;

    if (write) list->first = write->next;
    return write;
}

/* Moves all of `list` to the front of the queue. */
static inline void requeue(struct batcher *batcher, struct write_list *list)
{
    if (!list->first) return;
    list->last->next = batcher->queue.first;
    if (!batcher->queue.first) batcher->queue.last = list->last;
    batcher->queue.first = list->first;
    list->first = NULL;
}

/* Whether a long write has computed its changes, and should be the next batch. */
static inline bool long_write_is_due(const sdb_server *server)
{
    return server->parts->batcher.long_write.is_computed;
}

/* Has the next batch started, if there is one and nothing prevents it. */
void sdb__batcher_schedule(sdb_server *server);
/* Commits, retries or fails the running batch, which is one long write. Takes the transaction. */
void sdb__batcher_end_long_write(sdb_server *server, sdb_txn *txn);

/*
 * Runs the first queued write on a worker. After a failure, that write is the running batch, and
 * the caller still owns the transaction.
 */
sdb_status sdb__long_write_start(sdb_server *server, sdb_txn *txn);
/* Makes the write that is due the running batch, and ends it. */
void sdb__long_write_resume(sdb_server *server);

#endif
