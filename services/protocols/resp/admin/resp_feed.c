/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_feed.c: follows a change stream without making the event loop wait.
 *
 * The loop reads a short backlog if the system has cached it. A worker reads the rest. It also
 * opens and closes the stream, which takes the checkpoint and commit locks and may delete files.
 *
 * A commit can be durable before it is visible. Its changes are held back until then, because a
 * client that reacts to them would still read the old data.
 */
#include "services/protocols/resp/admin/resp_feed.h"

#include <assert.h>
#include <stdio.h>

#include "index/kv/read/loop_read.h"
#include "index/model/model.h"
#include "services/core/jobs.h"
#include "services/core/loop_reads.h"

enum { FEED_POLL_MS = 10, PARTS_PER_POLL = 256 };

#define KEPT_LOG_BYTES (UINT64_C(64) << 20)
#define LOOP_LOG_BYTES (UINT64_C(1) << 20)

struct resp_feed {
    sdb_server *server;
    const struct resp_feed_handler *handler;
    void *context;
    struct net_timer timer;
    struct buffer waiters; /* pointers to connections */
    bool is_open, has_gap, is_busy, is_closed;
    bool has_part;           /* `part` has been read, but not reported */
    uint64_t visible_commit; /* when it was last looked up */

    /* While `is_busy`, these belong to the job. */
    struct job job;
    sdb_changes *changes;
    sdb_committed part;
    sdb_status status;
    char error[256];
};

/* ---- on a worker -------------------------------------------------------------------------- */

static void close_feed_stream(void *context)
{
    struct resp_feed *feed = context;

    sdb_changes_close(feed->changes);
    feed->changes = NULL;
}

static void open_feed_stream(void *context)
{
    struct resp_feed *feed = context;

    close_feed_stream(feed);
    feed->status = sdb_changes_open(feed->server->db, 0, KEPT_LOG_BYTES, &feed->changes);
    if (feed->status != SDB_OK) (void)snprintf(feed->error, sizeof feed->error, "%s", sdb_errmsg());
}

static void read_feed_part(void *context)
{
    struct resp_feed *feed = context;

    feed->status = sdb_changes_next_part(feed->changes, 0, &feed->part);
}

/* ---- on the loop -------------------------------------------------------------------------- */

static void start_feed_job(struct resp_feed *feed, void (*run)(void *), void (*done)(void *))
{
    assert(!feed->is_busy);
    feed->is_busy = true;
    feed->job = (struct job){.run = run, .done = done, .context = feed};
    sdb__job_continue(feed->server, &feed->job);
}

static void wake_feed_waiters(struct resp_feed *feed, const char *error)
{
    struct buffer waiters = feed->waiters;
    void *connection;

    feed->waiters = (struct buffer){0};
    for (size_t at = 0; at < waiters.size; at += sizeof connection) {
        memcpy(&connection, waiters.data + at, sizeof connection);
        feed->handler->opened(connection, error);
    }
    sdb__buffer_done(feed->server->allocator, &waiters);
}

static void free_feed(void *context)
{
    struct resp_feed *feed = context;

    wake_feed_waiters(feed, "tracking has ended");
    sdb__mem_free(feed->server->allocator, feed);
}

void sdb__resp_feed_close(struct resp_feed *feed)
{
    if (!feed) return;
    feed->is_closed = true;
    sdb__timer_stop(feed->server->loop, &feed->timer);
    if (!feed->is_busy) start_feed_job(feed, close_feed_stream, free_feed);
}

/* `status` is that of the last call on the stream. After a failure, the next poll reopens it. */
static void finish_feed_poll(struct resp_feed *feed, sdb_status status)
{
    if (status != SDB_OK && status != SDB_TIMEOUT) {
        feed->is_open = false;
        feed->has_gap = true;
        feed->handler->changed(feed->context, NULL);
    }
    feed->handler->polled(feed->context);
    sdb__timer_start(feed->server->loop, &feed->timer,
                     status == SDB_OK ? 0 : FEED_POLL_MS * NET_MS);
}

static void finish_feed_job(struct resp_feed *feed)
{
    feed->is_busy = false;
    if (feed->is_closed) sdb__resp_feed_close(feed);
    else finish_feed_poll(feed, feed->status);
}

static void after_feed_open(void *context)
{
    struct resp_feed *feed = context;

    feed->is_open = feed->status == SDB_OK;
    feed->visible_commit = 0;
    /* A key may have been read, and changed again, while there was no stream. */
    if (feed->is_open && feed->has_gap && !feed->is_closed)
        feed->handler->changed(feed->context, NULL);
    wake_feed_waiters(feed, feed->is_open ? NULL : feed->error);
    finish_feed_job(feed);
}

/* Returns SDB_TIMEOUT, and keeps the part, if new transactions do not see its commit yet. */
static sdb_status report_if_visible(struct resp_feed *feed)
{
    sdb_status status = SDB_OK;

    if (feed->part.commit > feed->visible_commit) {
        sdb_txn *txn = NULL;

        sdb__reads_try(feed->server, feed);
        ASIDE(status = sdb_txn_begin(feed->server->db, SDB_TXN_READ, &txn));
        if (status == SDB_OK) feed->visible_commit = sdb__model_snapshot(txn);
        sdb_txn_abort(txn);
        if (status == SDB_OK ? feed->part.commit > feed->visible_commit
                             : status == SDB_BUSY || sdb__reads_are_void())
            status = SDB_TIMEOUT;
        (void)sdb__reads_postpone_timer(feed->server, &feed->timer); /* the next poll repeats it */
    }
    feed->has_part = status == SDB_TIMEOUT;
    if (status == SDB_OK) feed->handler->changed(feed->context, &feed->part);
    return status;
}

static void after_feed_read(void *context)
{
    struct resp_feed *feed = context;

    if (feed->status == SDB_OK && !feed->is_closed) feed->status = report_if_visible(feed);
    finish_feed_job(feed);
}

void sdb__resp_feed_poll(struct resp_feed *feed)
{
    sdb_status status = SDB_OK;

    assert(!feed->is_closed);
    if (feed->is_busy) return;
    if (!feed->is_open) {
        start_feed_job(feed, open_feed_stream, after_feed_open);
        return;
    }
    for (int i = 0; i < PARTS_PER_POLL && status == SDB_OK; i++) {
        if (!feed->has_part) {
            sdb__reads_try(feed->server, NULL); /* a guest asks its owner for the log's end */
            ASIDE(status = sdb__changes_next_cached(feed->changes, LOOP_LOG_BYTES, &feed->part));
            sdb__reads_finish(feed->server);
        }
        if (status == SDB_OK) status = report_if_visible(feed);
    }
    if (status != SDB_BUSY) {
        finish_feed_poll(feed, status);
        return;
    }
    feed->handler->polled(feed->context);
    sdb__reads_count_postponed(feed->server);
    start_feed_job(feed, read_feed_part, after_feed_read);
}

static void on_feed_timer(void *feed)
{
    sdb__resp_feed_poll(feed);
}

struct resp_feed *sdb__resp_feed_open(sdb_server *server, const struct resp_feed_handler *handler,
                                      void *context)
{
    struct resp_feed *feed = sdb__mem_alloc(server->allocator, sizeof *feed);

    if (!feed) return NULL;
    *feed = (struct resp_feed){server, handler, context,
                               .timer = {.run = on_feed_timer, .context = feed}};
    sdb__resp_feed_poll(feed);
    return feed;
}

sdb_status sdb__resp_feed_await(struct resp_feed *feed, struct resp_connection *connection)
{
    const void *waiter = connection;

    if (feed->is_open) return SDB_OK;
    if (sdb__buffer_append(feed->server->allocator, &feed->waiters, &waiter, sizeof waiter))
        return FAIL(SDB_NOMEM, "out of memory for tracking");
    connection->is_waiting = true;
    return SDB_OK;
}
