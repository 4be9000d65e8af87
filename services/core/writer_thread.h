/* SPDX-License-Identifier: Apache-2.0 */
/* writer_thread.h: the thread that runs, commits and syncs one batch of writes at a time. */
#ifndef SDB_SERVICES_CORE_WRITER_THREAD_H
#define SDB_SERVICES_CORE_WRITER_THREAD_H

#include <pthread.h>

#include "index/kv/core/expiry_clock.h"
#include "services/core/write_batch.h"

/* It belongs to the writer from sdb__writer_submit until `finish_task` runs on the loop. */
struct write_batch {
    struct server_write *first;
    bool syncs; /* the writer syncs the log after the commit */
    struct net_task finish_task;

    enum {
        BATCH_FAILED,    /* `status` is that of the transaction or its commit */
        BATCH_UNCHANGED, /* no write has changed anything */
        BATCH_COMMITTED
    } outcome;
    uint64_t snapshot; /* the last commit that the writes saw */
    sdb_status status; /* unless it has failed: that of the sync */
    char message[512];
    struct deadline_range deadlines; /* that the writes have set */
    uint64_t run_ms;                 /* when the first write that set one had run */
};

struct writer {
    bool is_running;
    pthread_t thread;
    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t wake;
    struct write_batch *batch; /* until the thread takes it */
    bool is_stopping;
};

/* Counts a conflict of the write, and returns whether it runs again. */
bool sdb__write_retries(struct server_write *write);

sdb_status sdb__writer_start(sdb_server *server);
/*
 * The writes are WRITE_BATCHED. Each ends as WRITE_RAN or WRITE_QUEUED, unless the batch fails.
 * Only one batch may be in flight.
 */
void sdb__writer_submit(sdb_server *server, struct write_batch *batch);
/* Ends the thread, if it runs. Later batches run on the loop. */
void sdb__writer_stop(sdb_server *server);

#endif
