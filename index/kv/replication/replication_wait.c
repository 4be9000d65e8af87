/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_wait.c: threads and callbacks that wait for pending commits.
 *
 * A commit whose caller has stopped waiting is abandoned. Its transaction has ended as if it had
 * failed, and its keyspace locks are gone, although it may still be applied. The leader therefore
 * accepts no further commit until it has an outcome, and then none that began before.
 *
 * The timeout is for a missing majority. Each applied entry of a large commit shows that there is
 * one, and starts the timeout again.
 */
#include "index/kv/replication/replication_state.h"

#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/sharing.h"
#include "index/kv/txn/txn.h"

enum { MESSAGE_BYTES = 512, BYTES_PER_MS = 10000 };

const char sdb__discarded_message[] = "the leader changed before it was replicated";
static const char timeout_message[] = "a majority of the members has not confirmed it in time";

/* Callbacks run in the thread that applies entries, which must not wait for another entry. */
static _Thread_local bool is_in_callback;

static void append(struct waiter_list *list, struct commit_waiter *waiter)
{
    waiter->next = NULL;
    *(list->last ? &list->last->next : &list->first) = waiter;
    list->last = waiter;
}

void sdb__waiter_queue(sdb_replication *r, struct commit_waiter *waiter)
{
    waiter->serial = r->last_serial;
    waiter->extra_ms = r->pending_bytes / BYTES_PER_MS;
    waiter->pieces = r->pieces;
    append(&r->waiters, waiter);
}

void sdb__waiters_begin_piece(sdb_replication *r)
{
    (void)pthread_mutex_lock(&r->lock);
    r->is_applying_piece = true;
    (void)pthread_mutex_unlock(&r->lock);
}

void sdb__waiters_end_piece(sdb_replication *r, bool is_applied)
{
    (void)pthread_mutex_lock(&r->lock);
    r->is_applying_piece = false;
    r->pieces += is_applied;
    (void)pthread_mutex_unlock(&r->lock);
}

/* Whether a large commit has advanced since the last call. Under r->lock. */
static bool notice_progress(const sdb_replication *r, struct commit_waiter *waiter)
{
    const bool has_advanced =
        r->is_applying_piece || db_has_large_commit(r->db) || waiter->pieces != r->pieces;

    waiter->pieces = r->pieces;
    return has_advanced;
}

static void unlink_waiter(struct waiter_list *list, struct commit_waiter *before,
                          const struct commit_waiter *waiter)
{
    *(before ? &before->next : &list->first) = waiter->next;
    if (list->last == waiter) list->last = before;
}

static void set_outcome(struct commit_waiter *waiter, sdb_status status, const char *message)
{
    waiter->status = status;
    waiter->message = message;
    waiter->is_finished = true;
}

static sdb_status outcome_of(const struct commit_waiter *waiter)
{
    if (waiter->status == SDB_OK) return SDB_OK;
    if (waiter->status == SDB_IN_DOUBT)
        return FAIL(SDB_IN_DOUBT, "the outcome of the commit is unknown, and it may still take "
                                  "effect: %s", waiter->message);
    return FAIL(waiter->status, "not committed: %s", waiter->message);
}

void sdb__waiters_finish(sdb_replication *r, sdb_status status, const char *message,
                         struct waiter_list *finished)
{
    struct commit_waiter *waiter;
    bool has_sleeper = false;

    while ((waiter = r->waiters.first) != NULL && waiter->serial <= r->finished_serial) {
        unlink_waiter(&r->waiters, NULL, waiter);
        set_outcome(waiter, status, message);
        if (waiter->is_armed)
            append(finished, waiter);
        else
            has_sleeper = true;
    }
    if (has_sleeper) (void)pthread_cond_broadcast(&r->finished);
}

static void call(sdb_db *db, struct commit_waiter *waiter)
{
    const struct commit_waiter copy = *waiter;
    sdb_status status = outcome_of(waiter);

    sdb__mem_free(db->allocator, waiter);
    if (status == SDB_OK && copy.tells_host) sdb__host_committed(db->host, NULL);
    if (copy.txn) status = sdb__txn_finish(copy.txn, status);
    copy.done(copy.context, status);
}

void sdb__waiters_call(sdb_replication *r, struct waiter_list *finished)
{
    const bool was_in_callback = is_in_callback;
    char message[MESSAGE_BYTES];
    int error;

    if (!finished->first) return;
    (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    error = sdb_errno();
    is_in_callback = true;
    for (struct commit_waiter *waiter = finished->first, *next; waiter; waiter = next) {
        next = waiter->next;
        call(r->db, waiter);
    }
    is_in_callback = was_in_callback;
    (void)sdb__status_system(error, FAIL(SDB_OK, "%s", message));
}

/* Under r->lock. */
static void time_out(sdb_replication *r, struct commit_waiter *before, struct commit_waiter *waiter)
{
    unlink_waiter(&r->waiters, before, waiter);
    set_outcome(waiter, SDB_IN_DOUBT, timeout_message);
    if (waiter->is_own && waiter->serial > r->abandoned_serial)
        r->abandoned_serial = waiter->serial;
}

/* ---- blocking ----------------------------------------------------------------------------- */

bool sdb__replication_may_block(const sdb_db *db)
{
    sdb_replication *r = atomic_load(&db->replication);

    return !r || r->role != SDB_ROLE_LEADER ||
           (!is_in_callback && atomic_load(&r->loop_thread) != thread_self());
}

void sdb_replication_set_loop_thread(sdb_replication *r, int is_loop)
{
    if (r) atomic_store(&r->loop_thread, is_loop ? thread_self() : 0);
}

uint64_t sdb__replication_deadline(sdb_replication *r)
{
    unsigned timeout_ms;

    (void)pthread_mutex_lock(&r->lock);
    timeout_ms = r->options.timeout_ms;
    (void)pthread_mutex_unlock(&r->lock);
    return sdb__clock_now_ns() + timeout_ms * SDB_MS_NS;
}

/* Under r->lock. While options.drive makes progress, it alone decides when to give up. */
static void block(sdb_replication *r, struct commit_waiter *waiter, uint64_t deadline_ns)
{
    const sdb_replication_options options = r->options;
    struct commit_waiter *before = NULL;
    int progress = options.drive != NULL;

    while (!waiter->is_finished && progress > 0) {
        (void)pthread_mutex_unlock(&r->lock);
        progress = options.drive(options.context);
        (void)pthread_mutex_lock(&r->lock);
    }
    deadline_ns += waiter->extra_ms * SDB_MS_NS;
    while (!waiter->is_finished && progress == 0) {
        if (sdb__cond_wait_until(&r->finished, &r->lock, deadline_ns)) continue;
        if (!notice_progress(r, waiter)) break;
        deadline_ns = sdb__clock_now_ns() + options.timeout_ms * SDB_MS_NS;
    }
    if (waiter->is_finished) return;
    for (struct commit_waiter *at = r->waiters.first; at != waiter; at = at->next) before = at;
    time_out(r, before, waiter);
}

sdb_status sdb__waiter_block(sdb_replication *r, struct commit_waiter *waiter, uint64_t deadline_ns)
{
    (void)pthread_mutex_lock(&r->lock);
    block(r, waiter, deadline_ns);
    (void)pthread_mutex_unlock(&r->lock);
    return outcome_of(waiter);
}

bool sdb__pending_await(sdb_replication *r, uint64_t deadline_ns)
{
    struct commit_waiter waiter = {0};

    (void)pthread_mutex_lock(&r->lock);
    if (r->finished_serial < r->last_serial) {
        sdb__waiter_queue(r, &waiter);
        block(r, &waiter, deadline_ns);
    }
    (void)pthread_mutex_unlock(&r->lock);
    return waiter.message != timeout_message;
}

sdb_status sdb_replication_wait(sdb_replication *r)
{
    TRY(sdb__replication_check(r));
    if (!sdb__replication_may_block(r->db))
        return FAIL(SDB_INVALID, "the thread that applies entries cannot wait for them");
    if (sdb__pending_await(r, sdb__replication_deadline(r))) return SDB_OK;
    return FAIL(SDB_TIMEOUT, "the pending commits have not finished in time");
}

/* ---- callbacks ---------------------------------------------------------------------------- */

static struct commit_waiter *new_waiter(sdb_db *db, sdb_outcome_fn done, void *context)
{
    struct commit_waiter *waiter = sdb__mem_alloc(db->allocator, sizeof *waiter);

    if (waiter) *waiter = (struct commit_waiter){.done = done, .context = context};
    return waiter;
}

sdb_status sdb_replication_notify(sdb_replication *r, sdb_outcome_fn done, void *context)
{
    struct commit_waiter *waiter;
    bool is_pending;

    if (!r || !done) return FAIL(SDB_INVALID, "sdb_replication_notify: an argument is NULL");
    waiter = new_waiter(r->db, done, context);
    if (!waiter) return SDB_NOMEM;
    waiter->is_armed = true;
    (void)pthread_mutex_lock(&r->lock);
    is_pending = r->finished_serial < r->last_serial;
    if (is_pending) sdb__waiter_queue(r, waiter);
    (void)pthread_mutex_unlock(&r->lock);
    if (is_pending) return SDB_END;
    sdb__mem_free(r->db->allocator, waiter);
    return SDB_OK;
}

/* Hands a queued waiter over. False if another thread has applied its commit already. */
static bool arm(sdb_replication *r, struct commit_waiter *waiter)
{
    bool is_armed;

    (void)pthread_mutex_lock(&r->lock);
    is_armed = waiter->is_armed = !waiter->is_finished;
    (void)pthread_mutex_unlock(&r->lock);
    return is_armed;
}

/* Ends a transaction whose outcome has come before its waiter was armed. */
static sdb_status finish_here(sdb_txn *txn, const struct commit_waiter *waiter)
{
    const bool was_in_callback = is_in_callback;
    sdb_status status = outcome_of(waiter);

    if (status == SDB_OK && waiter->tells_host) sdb__host_committed(txn->db->host, NULL);
    is_in_callback = true;
    status = sdb__txn_finish(txn, status);
    is_in_callback = was_in_callback;
    return status;
}

sdb_status sdb_txn_commit_async(sdb_txn *txn, sdb_outcome_fn done, void *context)
{
    struct commit_options with = {0};
    sdb_status status;
    sdb_db *db;

    if (!txn) return FAIL(SDB_INVALID, "sdb_txn_commit_async: txn is NULL");
    if (txn_has_ended(txn)) return txn_fail_ended();
    if (done && txn_is_lent(txn)) return sdb_txn_commit(txn);
    db = txn->db;
    /* A holder of priority waits for other members, and perhaps for this thread to reach them. */
    const bool ignored = sdb__priority_ignore(true);

    status = done ? sdb__txn_before_commit(txn)
                  : FAIL(SDB_INVALID, "sdb_txn_commit_async: done is NULL");
    (void)sdb__priority_ignore(ignored);
    if (status == SDB_OK && !txn->writes.count) return sdb__txn_commit_with(txn, NULL);
    if (status == SDB_OK && !(with.pending = new_waiter(db, done, context))) status = SDB_NOMEM;
    if (status != SDB_OK) {
        sdb_txn_abort(txn);
        return status;
    }
    with.pending->txn = txn;
    db_enter(db); /* for the allocator */
    status = sdb__txn_commit_with(txn, &with);
    if (status == SDB_END) {
        with.pending->tells_host = with.tells_host;
        if (!arm(atomic_load(&db->replication_memory), with.pending))
            status = finish_here(txn, with.pending);
    }
    if (status != SDB_END) sdb__mem_free(db->allocator, with.pending);
    db_leave(db);
    return status;
}

void sdb_replication_tick(sdb_replication *r, uint64_t now_ms)
{
    struct commit_waiter *before = NULL, *next;
    struct waiter_list finished = {0};

    if (!r) return;
    (void)pthread_mutex_lock(&r->lock);
    for (struct commit_waiter *waiter = r->waiters.first; waiter; waiter = next) {
        next = waiter->next;
        if ((waiter->is_armed && notice_progress(r, waiter)) || !waiter->since_ms)
            waiter->since_ms = now_ms + 1;
        if (waiter->is_armed &&
            now_ms + 1 >= waiter->since_ms + r->options.timeout_ms + waiter->extra_ms) {
            time_out(r, before, waiter);
            append(&finished, waiter);
        } else {
            before = waiter;
        }
    }
    (void)pthread_mutex_unlock(&r->lock);
    sdb__waiters_call(r, &finished);
}
