/* SPDX-License-Identifier: Apache-2.0 */
/*
 * queue_watch.c: waiting for messages: queue_watch.h, and sdb_mq_wait, which watches one queue.
 *
 * The waiting thread reads a queue only when it is *suspect*: when it is added, when a commit
 * signal names it, and when its first delay or lease ends. Other processes send no signal, so a
 * *sweep* every SIGNAL_POLL_MS suspects all queues, unless nothing has been committed.
 *
 * Invariant: a queue leaves the list of suspects before it is read, so no signal is lost.
 * Lock order: the lock of the commit signals, then watch->mutex, which is not held during a read.
 */
#include "services/messaging/queue/store/queue_watch.h"

#include <assert.h>
#include <pthread.h>
#include <sdb/guard.h>
#include <sdb/trie.h>

#include "engine/base/clock.h"
#include "engine/base/list.h"
#include "engine/base/status.h"
#include "engine/platform/futex.h"
#include "index/kv/core/above.h"
#include "index/model/signal_subjects.h"
#include "services/messaging/queue/store/mq.h"

enum watch_state {
    WATCH_SUSPECT,
    WATCH_DUE_SOON,  /* a delay or lease ends within SIGNAL_POLL_MS */
    WATCH_DUE_LATER, /* each sweep reads it, since the wall clock may be set */
    WATCH_EMPTY,
    WATCH_STATES
};

struct watched_queue {
    struct list_link link;
    enum watch_state state;
    sdb_status read_status; /* only the waiting thread uses it */
    uint64_t due_ns;        /* in WATCH_DUE_SOON */
    char name[];
};

struct queue_watch {
    sdb_db *db;
    const sdb_allocator *allocator;
    struct signal_listener listener;
    futex is_asleep;
    pthread_mutex_t mutex; /* of the rest */
    sdb_trie *by_name;
    struct list_link lists[WATCH_STATES];
    struct watched_queue *current; /* being read, or last returned; the waiting thread frees it */
    bool is_current_removed, is_stopped;
    uint64_t sweep_ns, swept_sight; /* of the next sweep; sdb__txn_sight at the last one */
};

/* ---- the set; the caller holds the mutex -------------------------------------------------- */

static sdb_slice watch_key(const char *name)
{
    return (sdb_slice){name, strlen(name)};
}

static struct watched_queue *first_watched(struct queue_watch *watch, enum watch_state state)
{
    assert(!link_is_alone(&watch->lists[state]));
    return CONTAINER_OF(watch->lists[state].next, struct watched_queue, link);
}

static void set_watch_state(struct queue_watch *watch, struct watched_queue *queue,
                            enum watch_state state)
{
    if (queue->state == state) return;
    link_remove(&queue->link);
    queue->state = state;
    link_append(&watch->lists[state], &queue->link);
}

static void suspect_up_to(struct queue_watch *watch, enum watch_state last)
{
    for (unsigned state = WATCH_DUE_SOON; state <= last; state++)
        while (!link_is_alone(&watch->lists[state]))
            set_watch_state(watch, first_watched(watch, state), WATCH_SUSPECT);
}

static sdb_status insert_watched(struct queue_watch *watch, const char *name)
{
    const size_t size = strlen(name) + 1;
    struct watched_queue *queue = sdb__mem_zalloc(watch->allocator, 1, sizeof *queue + size);

    if (!queue) return SDB_NOMEM;
    memcpy(queue->name, name, size);
    const sdb_status status = sdb_trie_put(watch->by_name, watch_key(name), queue, NULL);

    if (status == SDB_OK) link_append(&watch->lists[WATCH_SUSPECT], &queue->link);
    else sdb__mem_free(watch->allocator, queue);
    return status;
}

static void remove_watched(struct queue_watch *watch, const char *name)
{
    struct watched_queue *queue = sdb_trie_del(watch->by_name, watch_key(name));

    if (!queue) return;
    link_remove(&queue->link);
    if (queue == watch->current) watch->is_current_removed = true;
    else sdb__mem_free(watch->allocator, queue);
}

static void set_current_queue(struct queue_watch *watch, struct watched_queue *queue)
{
    if (watch->is_current_removed) sdb__mem_free(watch->allocator, watch->current);
    watch->is_current_removed = false;
    watch->current = queue;
}

static void unlock_and_wake_watch(struct queue_watch *watch)
{
    const bool has_work = watch->is_stopped || !link_is_alone(&watch->lists[WATCH_SUSPECT]);
    const bool wakes = has_work && atomic_exchange(&watch->is_asleep, false);

    (void)pthread_mutex_unlock(&watch->mutex);
    if (wakes) sdb__futex_wake(&watch->is_asleep, 1);
}

/* ---- for any thread ----------------------------------------------------------------------- */

static void suspect_signalled(void *context)
{
    struct queue_watch *watch = context;
    const sdb_slice subjects = sdb__signal_subjects();
    const char *names = subjects.data;

    (void)pthread_mutex_lock(&watch->mutex);
    if (!subjects.size) suspect_up_to(watch, WATCH_EMPTY);
    for (size_t at = 0; at < subjects.size; at += strlen(names + at) + 1) {
        struct watched_queue *queue = sdb_trie_get(watch->by_name, watch_key(names + at));

        if (queue) set_watch_state(watch, queue, WATCH_SUSPECT);
    }
    unlock_and_wake_watch(watch);
}

sdb_status sdb__queue_watch_open(sdb_db *db, struct queue_watch **out)
{
    const sdb_allocator *allocator = sdb__db_allocator(db);
    struct queue_watch *watch = sdb__mem_zalloc(allocator, 1, sizeof *watch);

    if (!watch || sdb_trie_new(allocator, &watch->by_name) != SDB_OK) {
        sdb__mem_free(allocator, watch);
        return SDB_NOMEM;
    }
    watch->db = db;
    watch->allocator = allocator;
    watch->sweep_ns = sdb__clock_now_ns() + SIGNAL_POLL_MS * SDB_MS_NS;
    (void)pthread_mutex_init(&watch->mutex, NULL);
    for (unsigned state = 0; state < WATCH_STATES; state++) link_init(&watch->lists[state]);
    watch->listener = (struct signal_listener){db, MQ_KEYSPACE, suspect_signalled, watch, NULL};
    sdb__signal_listen(&watch->listener);
    *out = watch;
    return SDB_OK;
}

sdb_status sdb__queue_watch_add(struct queue_watch *watch, const char *queue)
{
    (void)pthread_mutex_lock(&watch->mutex);
    const sdb_status status =
        sdb_trie_get(watch->by_name, watch_key(queue)) ? SDB_OK : insert_watched(watch, queue);

    unlock_and_wake_watch(watch);
    return status;
}

void sdb__queue_watch_remove(struct queue_watch *watch, const char *queue)
{
    (void)pthread_mutex_lock(&watch->mutex);
    remove_watched(watch, queue);
    (void)pthread_mutex_unlock(&watch->mutex);
}

void sdb__queue_watch_stop(struct queue_watch *watch)
{
    (void)pthread_mutex_lock(&watch->mutex);
    watch->is_stopped = true;
    unlock_and_wake_watch(watch);
}

void sdb__queue_watch_close(struct queue_watch *watch)
{
    if (!watch) return;
    sdb__signal_unlisten(&watch->listener);
    set_current_queue(watch, NULL);
    for (unsigned state = 0; state < WATCH_STATES; state++)
        while (!link_is_alone(&watch->lists[state]))
            remove_watched(watch, first_watched(watch, state)->name);
    sdb_trie_free(watch->by_name);
    (void)pthread_mutex_destroy(&watch->mutex);
    sdb__mem_free(watch->allocator, watch);
}

/* ---- the waiting thread, which releases the mutex to read and to sleep --------------------- */

/* If no snapshot can be opened, the reads of the queues report why. */
static void sweep_watched(struct queue_watch *watch)
{
    uint64_t sight = 0;
    sdb_txn *txn;

    (void)pthread_mutex_unlock(&watch->mutex);
    if (sdb_txn_begin(watch->db, SDB_TXN_READ, &txn) == SDB_OK) {
        sight = sdb__txn_sight(txn);
        sdb_txn_abort(txn);
    }
    (void)pthread_mutex_lock(&watch->mutex);
    suspect_up_to(watch, sight && sight == watch->swept_sight ? WATCH_DUE_LATER : WATCH_EMPTY);
    watch->swept_sight = sight;
    watch->sweep_ns = sdb__clock_now_ns() + SIGNAL_POLL_MS * SDB_MS_NS;
}

/* Suspects the queues whose time has come, and returns when it must be called again. */
static uint64_t suspect_due(struct queue_watch *watch, uint64_t now_ns)
{
    if (!sdb_trie_count(watch->by_name)) return FUTEX_FOREVER;
    if (now_ns >= watch->sweep_ns) sweep_watched(watch);
    const struct list_link *due_soon = &watch->lists[WATCH_DUE_SOON];
    uint64_t wake_ns = watch->sweep_ns;

    for (struct list_link *link = due_soon->next; link != due_soon;) {
        struct watched_queue *queue = CONTAINER_OF(link, struct watched_queue, link);

        link = link->next;
        if (queue->due_ns <= now_ns) set_watch_state(watch, queue, WATCH_SUSPECT);
        else if (queue->due_ns < wake_ns) wake_ns = queue->due_ns;
    }
    return wake_ns;
}

/* True if the first suspect is to be returned. It is then watch->current. */
static bool read_suspect(struct queue_watch *watch)
{
    struct watched_queue *queue = first_watched(watch, WATCH_SUSPECT);
    struct mq_due due = {.max = 1};

    set_current_queue(watch, queue);
    set_watch_state(watch, queue, WATCH_EMPTY);
    (void)pthread_mutex_unlock(&watch->mutex);
    queue->read_status = sdb__mq_with(watch->db, NULL, queue->name, 0, sdb__mq_find_due, &due);
    (void)pthread_mutex_lock(&watch->mutex);
    if (watch->is_current_removed) return false;
    if (queue->read_status != SDB_OK || due.count) {
        remove_watched(watch, queue->name);
        return true;
    }
    if (queue->state == WATCH_SUSPECT || due.wait_ms == UINT64_MAX) return false;
    queue->due_ns = sdb__clock_now_ns() + due.wait_ms * SDB_MS_NS;
    set_watch_state(watch, queue, due.wait_ms <= SIGNAL_POLL_MS ? WATCH_DUE_SOON : WATCH_DUE_LATER);
    return false;
}

static sdb_status await_watched(struct queue_watch *watch, uint64_t deadline_ns)
{
    for (;;) {
        const uint64_t now_ns = sdb__clock_now_ns(), wake_ns = suspect_due(watch, now_ns);
        const bool has_suspects = !link_is_alone(&watch->lists[WATCH_SUSPECT]);

        /* The round is bounded, because signals may keep adding suspects. */
        for (uint64_t left = sdb_trie_count(watch->by_name);
             left && !watch->is_stopped && !link_is_alone(&watch->lists[WATCH_SUSPECT]); left--)
            if (read_suspect(watch)) return SDB_OK;
        if (watch->is_stopped) return FAIL(SDB_CANCELLED, "the wait for a message was cancelled");
        if (now_ns >= deadline_ns) return FAIL(SDB_TIMEOUT, "nothing arrived before the timeout");
        if (has_suspects) continue;
        watch->is_asleep = true;
        (void)pthread_mutex_unlock(&watch->mutex);
        (void)sdb__futex_wait(&watch->is_asleep, true,
                              wake_ns < deadline_ns ? wake_ns : deadline_ns);
        (void)pthread_mutex_lock(&watch->mutex);
        watch->is_asleep = false;
    }
}

sdb_status sdb__queue_watch_next(struct queue_watch *watch, uint64_t timeout_ms,
                                 const char **out_queue)
{
    const uint64_t now_ns = sdb__clock_now_ns();
    const bool is_endless = timeout_ms >= (INT64_MAX - now_ns) / SDB_MS_NS;

    (void)pthread_mutex_lock(&watch->mutex);
    const sdb_status status =
        await_watched(watch, is_endless ? FUTEX_FOREVER : now_ns + timeout_ms * SDB_MS_NS);

    if (status == SDB_OK) *out_queue = watch->current->name;
    (void)pthread_mutex_unlock(&watch->mutex);
    return status;
}

/* It reads the queue once more at the timeout, which may come before the first sweep. */
static sdb_status wait_for_one_queue(struct queue_watch *watch, const char *queue,
                                     uint64_t timeout_ms)
{
    const char *ready;

    TRY(sdb__queue_watch_add(watch, queue));
    sdb_status status = sdb__queue_watch_next(watch, timeout_ms, &ready);

    if (status == SDB_TIMEOUT && timeout_ms) {
        sdb__queue_watch_remove(watch, queue);
        TRY(sdb__queue_watch_add(watch, queue));
        status = sdb__queue_watch_next(watch, 0, &ready);
    }
    return status == SDB_OK ? watch->current->read_status : status;
}

sdb_status sdb_mq_wait(sdb_db *db, const char *queue, uint64_t timeout_ms)
{
    struct queue_watch *watch;

    if (!db || !queue) return FAIL(SDB_INVALID, "the database or the queue name is NULL");
    TRY(sdb__queue_watch_open(db, &watch));
    const sdb_status status = wait_for_one_queue(watch, queue, timeout_ms);

    sdb__queue_watch_close(watch);
    return status;
}
