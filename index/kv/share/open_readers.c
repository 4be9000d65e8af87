/* SPDX-License-Identifier: Apache-2.0 */
/*
 * open_readers.c: lists the open snapshots of all processes (sdb_readers_list).
 *
 * Transactions record nothing for this. The owner knows the snapshots of its guests from their
 * sessions, the board and the orphans. What else is in the engine's list of snapshots is its own.
 */
#include <sdb/monitor.h>
#include <stdlib.h>
#include <unistd.h>

#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/platform/os.h"
#include "index/kv/share/share_guest.h"

struct reader_list {
    const sdb_allocator *allocator;
    sdb_open_reader *items;
    size_t count, capacity;
    sdb_status status; /* after a failure, adding does nothing */
};

struct reader_census {
    struct host *host;
    struct reader_list *readers;
    struct reader_list for_guests; /* the engine's snapshots that are not its own */
};

static void add_reader(struct reader_list *list, uint64_t pid, uint64_t commit)
{
    if (list->status == SDB_OK)
        list->status = sdb__mem_reserve(list->allocator, &list->items, &list->capacity,
                                        list->count + 1, sizeof *list->items);
    if (list->status == SDB_OK) list->items[list->count++] = (sdb_open_reader){pid, commit, 0};
}

static int compare_readers(const void *a, const void *b)
{
    const sdb_open_reader *x = a, *y = b;

    return (x->commit > y->commit) - (x->commit < y->commit);
}

static void sort_readers(const struct reader_list *list)
{
    if (list->count) qsort(list->items, list->count, sizeof *list->items, compare_readers);
}

static uint64_t session_pid(const struct session *session)
{
    ASSERT_HELD(&session->host->mutex);
    if (session->is_local) return (uint64_t)getpid();
    for (const struct peer *peer = session->host->peers; peer; peer = peer->next) {
        pid_t pid;
        uid_t uid;

        if (!peer->has_ended && peer->hello.ticket == session->ticket &&
            sdb__os_local_peer(peer->channel.socket.fd, &pid, &uid) == 0)
            return (uint64_t)pid;
    }
    return 0;
}

static void count_session(struct reader_census *census, const struct session *session)
{
    const struct board *board = census->host->board;
    const uint64_t pid = session_pid(session);

    for (size_t i = 0; i < session->txn_count; i++) {
        if (session->txns[i]->commit == UINT64_MAX) continue;
        add_reader(census->readers, pid, session->txns[i]->commit);
        add_reader(&census->for_guests, pid, session->txns[i]->commit);
    }
    for (unsigned i = 0; board && i < board->snapshot_end && i < BOARD_SNAPSHOTS; i++) {
        const struct published_snapshot *entry = &board->snapshots[i];

        if (entry->ticket == session->ticket && entry->is_unserved)
            add_reader(census->readers, pid, entry->commit);
    }
}

static void count_orphan(void *context, uint64_t ticket, uint64_t commit)
{
    struct reader_census *census = context;
    const struct session *session = census->host->sessions;

    while (session && session->ticket != ticket) session = session->next;
    if (!session) add_reader(census->readers, 0, commit);
    add_reader(&census->for_guests, 0, commit);
}

static void count_own_snapshots(sdb_db *db, struct reader_census *census)
{
    const struct reader_list *others = &census->for_guests;
    const uint64_t pid = (uint64_t)getpid();
    size_t next = 0;

    sort_readers(others);
    (void)pthread_mutex_lock(&db->snapshot_lock);
    for (const struct snapshot *s = db->oldest; s; s = s->after) {
        while (next < others->count && others->items[next].commit < s->commit) next++;
        if (next < others->count && others->items[next].commit == s->commit) next++;
        else add_reader(census->readers, pid, s->commit);
    }
    (void)pthread_mutex_unlock(&db->snapshot_lock);
}

static sdb_status collect_readers(sdb_db *db, struct reader_list *list, uint64_t *out_newest)
{
    struct host *host = db->host;
    struct reader_census census = {host, list, {.allocator = db->allocator}};

    if (host) {
        sdb__host_drop_orphans(host, ORPHANS_ABANDONED);
        (void)pthread_mutex_lock(&host->mutex);
        for (const struct session *s = host->sessions; s; s = s->next) count_session(&census, s);
        sdb__host_each_orphan(host, count_orphan, &census);
    }
    count_own_snapshots(db, &census);
    if (host) (void)pthread_mutex_unlock(&host->mutex);
    sdb__mem_free(db->allocator, census.for_guests.items);
    *out_newest = sdb__snapshot_visible(db);
    return list->status == SDB_OK ? census.for_guests.status : list->status;
}

sdb_status sdb__serve_readers(struct request *r)
{
    struct reader_list list = {.allocator = r->db->allocator};
    uint64_t newest;
    sdb_status status;

    TRY(sdb__wire_finish(&r->in));
    status = collect_readers(r->db, &list, &newest);
    sdb__wire_put(r->out, newest);
    for (size_t i = 0; i < list.count; i++) {
        sdb__wire_put(r->out, list.items[i].pid);
        sdb__wire_put(r->out, list.items[i].commit);
    }
    sdb__mem_free(list.allocator, list.items);
    return status;
}

static sdb_status request_readers(sdb_db *db, struct reader_list *list, uint64_t *out_newest)
{
    struct call call;
    sdb_status status;

    TRY(sdb__call_begin(db, NULL, REQUEST_READERS, &call));
    status = sdb__call_run(&call);
    if (status == SDB_OK) *out_newest = sdb__wire_get(&call.in, UINT64_MAX);
    while (status == SDB_OK && wire_has_more(&call.in)) {
        const uint64_t pid = sdb__wire_get(&call.in, UINT64_MAX);

        add_reader(list, pid, sdb__wire_get(&call.in, UINT64_MAX));
    }
    TRY(sdb__call_end(&call, status));
    return list->status;
}

sdb_status sdb_readers_list(sdb_db *db, sdb_open_reader_fn fn, void *context)
{
    if (!db || !fn) return FAIL(SDB_INVALID, "sdb_readers_list: an argument is NULL");
    TRY(sdb__db_alive(db));
    struct reader_list list = {.allocator = db->allocator};
    uint64_t newest = 0;
    sdb_status status = (db_is_guest(db) ? request_readers : collect_readers)(db, &list, &newest);

    sort_readers(&list);
    for (size_t i = 0; status == SDB_OK && i < list.count; i++) {
        sdb_open_reader *reader = &list.items[i];

        reader->commits_behind = newest > reader->commit ? newest - reader->commit : 0;
        if (fn(context, reader)) status = FAIL(SDB_CANCELLED, "the list of readers was cancelled");
    }
    sdb__mem_free(list.allocator, list.items);
    return status;
}
