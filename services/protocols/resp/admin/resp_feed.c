/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_feed.c: follows a change stream without making the event loop wait.
 *
 * A reader collects the Redis keys of the changes. It also opens and closes the stream, which takes
 * the checkpoint and commit locks and may delete files.
 *
 * A commit can be durable before it is visible. Its changes are held back until then, because a
 * client that reacts to them would still read the old data.
 */
#include "services/protocols/resp/admin/resp_feed.h"

#include <assert.h>
#include <sdb/changes.h>
#include <stdio.h>

#include "index/model/model.h"
#include "services/core/leadership.h"
#include "services/kinds/redis_format.h"
#include "services/protocols/resp/resp_stream.h"

enum { FEED_POLL_MS = 10, PARTS_PER_POLL = 256, KEY_BYTES_PER_POLL = 256 * 1024 };

#define KEPT_LOG_BYTES (UINT64_C(64) << 20)

struct resp_feed {
    sdb_server *server;
    const struct resp_feed_handler *handler;
    void *context;
    struct net_timer timer;
    struct buffer waiters; /* pointers to connections */
    bool is_open, has_gap, is_closed, has_more, is_delayed, is_stale;
    bool is_holding; /* the next poll only reports the collected changes */
    bool is_busy; /* the read is running, or its result is being reported */

    /* While the read runs, these belong to it. */
    struct server_read read;
    sdb_changes *changes;
    sdb_committed part;
    bool has_part;           /* `part` has been read, but not collected */
    uint64_t visible_commit; /* when it was last looked up */
    struct buffer keys;
    bool changes_all;
};

/* ---- on a reader -------------------------------------------------------------------------- */

static sdb_status close_feed_stream(void *context)
{
    struct resp_feed *feed = context;

    sdb_changes_close(feed->changes);
    feed->changes = NULL;
    feed->has_part = false;
    feed->visible_commit = 0;
    return SDB_OK;
}

static sdb_status open_feed_stream(void *context)
{
    struct resp_feed *feed = context;

    TRY(close_feed_stream(feed));
    return sdb_changes_open(feed->server->db, 0, KEPT_LOG_BYTES, &feed->changes);
}

static void collect_change(struct resp_feed *feed, const sdb_change *change)
{
    const size_t prefix = strlen(RESP_PRIVATE_PREFIX);
    const char *space = change->keyspace_name, *key = change->key.data;
    const bool is_private = strncmp(space, RESP_PRIVATE_PREFIX, prefix) == 0;
    const int tag = change->key.size ? *key : 0;
    const sdb_allocator *allocator = feed->server->allocator;
    struct resp_change found = {feed->part.commit, .space = is_private ? space + prefix : space};

    /* A client can cache only the absence of a stream, so its entries do not matter. */
    if (strcmp(space, TOPIC_KEYSPACE) == 0 &&
        sdb__xstream_split_name_key(change->key, &found.space, &found.key))
        feed->changes_all |= !resp_append_change(allocator, &feed->keys, found);
    if (!is_private && !sdb__keyspace_is_public(space)) return;
    if (change->kind == SDB_CHANGE_PUT || change->kind == SDB_CHANGE_DEL ||
        change->kind == SDB_CHANGE_MERGE) {
        if (is_private && tag != RESP_TAG_HEADER) return;
        found.key = (sdb_slice){change->key.size ? key + is_private : "",
                                change->key.size - is_private};
        if (change->kind == SDB_CHANGE_PUT) found.expiry_ms = change->time_ms;
        feed->changes_all |= !resp_append_change(allocator, &feed->keys, found);
    } else if (change->kind != SDB_CHANGE_KEYSPACE_MAKE &&
               change->kind != SDB_CHANGE_KEYSPACE_TTL &&
               !(is_private && (tag == RESP_TAG_MEMBER || tag == RESP_TAG_FIELD))) {
        feed->changes_all |= !resp_append_change(allocator, &feed->keys, found);
    }
}

/* SDB_TIMEOUT: new transactions do not see the part's commit yet. */
static sdb_status check_part_visible(struct resp_feed *feed)
{
    sdb_txn *txn = NULL;
    sdb_status status;

    if (feed->part.commit <= feed->visible_commit) return SDB_OK;
    status = sdb_txn_begin(feed->server->db, SDB_TXN_READ, &txn);
    if (status != SDB_OK) return status == SDB_BUSY ? SDB_TIMEOUT : status;
    feed->visible_commit = sdb__model_snapshot(txn);
    sdb_txn_abort(txn);
    return feed->part.commit <= feed->visible_commit ? SDB_OK : SDB_TIMEOUT;
}

/* Returns SDB_OK at the limit of one poll, and SDB_TIMEOUT if no part can be read yet. */
static sdb_status read_feed_parts(void *context)
{
    struct resp_feed *feed = context;

    for (int i = 0; i < PARTS_PER_POLL && feed->keys.size < KEY_BYTES_PER_POLL; i++) {
        if (!feed->has_part) TRY(sdb_changes_next_part(feed->changes, 0, &feed->part));
        feed->has_part = true;
        TRY(check_part_visible(feed));
        feed->has_part = false;
        for (size_t k = 0; k < feed->part.count; k++) collect_change(feed, &feed->part.changes[k]);
    }
    return SDB_OK;
}

/* ---- on the loop -------------------------------------------------------------------------- */

static void start_feed_read(struct resp_feed *feed, sdb_status (*run)(void *),
                            void (*done)(void *, sdb_status))
{
    assert(!feed->is_busy);
    feed->is_busy = true;
    feed->read = (struct server_read){.run = run, .done = done, .context = feed};
    sdb__read_submit(feed->server, &feed->read);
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

static void free_feed(void *context, sdb_status status)
{
    struct resp_feed *feed = context;

    (void)status;
    sdb__buffer_done(feed->server->allocator, &feed->keys);
    wake_feed_waiters(feed, "tracking has ended");
    sdb__mem_free(feed->server->allocator, feed);
}

void sdb__resp_feed_close(struct resp_feed *feed)
{
    if (!feed) return;
    feed->is_closed = true;
    sdb__timer_stop(feed->server->loop, &feed->timer);
    if (!feed->is_busy) start_feed_read(feed, close_feed_stream, free_feed);
}

/* A stale server cannot report changes in time, so its clients must not keep any key. */
static void report_feed_changes(struct resp_feed *feed)
{
    const bool is_stale = sdb__server_staleness(feed->server) != NULL;

    feed->changes_all |= is_stale && !feed->is_stale;
    feed->is_stale = is_stale;
    for (size_t at = 0; at < feed->keys.size;)
        feed->handler->changed(feed->context, resp_next_change(&feed->keys, &at));
    if (feed->changes_all) feed->handler->changed(feed->context, (struct resp_change){.space = ""});
    feed->changes_all = feed->is_holding = false;
    sdb__buffer_done(feed->server->allocator, &feed->keys);
    feed->handler->polled(feed->context);
    sdb__timer_start(feed->server->loop, &feed->timer, feed->has_more ? 0 : FEED_POLL_MS * NET_MS);
}

void sdb__resp_feed_delay(struct resp_feed *feed, bool is_delayed)
{
    feed->is_delayed = is_delayed;
}

/* `status` is that of the last call on the stream. After a failure, the next poll reopens it. */
static void finish_feed_read(void *context, sdb_status status)
{
    struct resp_feed *feed = context;

    feed->is_busy = false;
    if (feed->is_closed) {
        sdb__resp_feed_close(feed);
        return;
    }
    if (status != SDB_OK && status != SDB_TIMEOUT) {
        feed->is_open = false;
        feed->has_gap = feed->changes_all = true;
    }
    feed->has_more = status == SDB_OK;
    feed->is_holding = feed->is_delayed && feed->keys.size && !feed->has_more;
    if (feed->is_holding) sdb__timer_start(feed->server->loop, &feed->timer, FEED_POLL_MS * NET_MS);
    else report_feed_changes(feed);
}

static void after_feed_open(void *context, sdb_status status)
{
    struct resp_feed *feed = context;
    char error[256];

    (void)snprintf(error, sizeof error, "%s", sdb_errmsg());
    feed->is_open = status == SDB_OK;
    /* A key may have been read, and changed again, while there was no stream. */
    feed->changes_all = feed->has_gap;
    wake_feed_waiters(feed, feed->is_open ? NULL : error);
    finish_feed_read(feed, status);
}

void sdb__resp_feed_poll(struct resp_feed *feed)
{
    assert(!feed->is_closed);
    if (feed->is_busy) return;
    if (feed->is_holding) report_feed_changes(feed);
    else if (feed->is_open) start_feed_read(feed, read_feed_parts, finish_feed_read);
    else start_feed_read(feed, open_feed_stream, after_feed_open);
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
