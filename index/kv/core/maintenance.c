/* SPDX-License-Identifier: Apache-2.0 */
/* maintenance.c: the step lock and the lifetime of attachments. See maintenance.h. */
#include "index/kv/core/maintenance.h"

#include "engine/base/invariant.h"
#include "index/kv/core/database.h"
#include "index/kv/core/keyspace_hold.h"

struct step_waiter {
    struct step_waiter *next;
};

void sdb__maintenance_init(struct maintenance *m)
{
    sdb__worker_init(&m->worker);
    (void)pthread_mutex_init(&m->mutex, NULL);
    (void)pthread_cond_init(&m->cond, NULL);
}

void sdb__maintenance_stop(struct maintenance *m)
{
    atomic_store(&m->worker_state, MAINTENANCE_STOPPED);
    sdb__worker_stop(&m->worker);
}

static void free_attachments(struct attachment *attachment)
{
    while (attachment) {
        struct attachment *next = attachment->next;

        attachment->free(attachment);
        attachment = next;
    }
}

void sdb__maintenance_done(struct maintenance *m)
{
    sdb__worker_done(&m->worker);
    free_attachments(atomic_load(&m->attachments));
    free_attachments(m->retired_attachments);
    sdb_cache_free(atomic_load(&m->cache));
    sdb_cache_free(atomic_load(&m->segment_cache));
    (void)pthread_cond_destroy(&m->cond);
    (void)pthread_mutex_destroy(&m->mutex);
}

static struct step_waiter **end_of_waiters(struct maintenance *m)
{
    struct step_waiter **link = &m->waiters;

    while (*link) link = &(*link)->next;
    return link;
}

void sdb__maintenance_lock(struct maintenance *m)
{
    static _Thread_local struct step_waiter self;

    (void)pthread_mutex_lock(&m->mutex);
    self.next = NULL;
    *end_of_waiters(m) = &self;
    while (m->is_locked || m->waiters != &self) (void)pthread_cond_wait(&m->cond, &m->mutex);
    m->waiters = self.next;
    m->is_locked = true;
    (void)pthread_mutex_unlock(&m->mutex);
}

void sdb__maintenance_begin_step(struct maintenance *m)
{
    sdb__maintenance_lock(m);
    atomic_store_explicit(&m->step_thread, thread_self(), memory_order_relaxed);
}

void sdb__maintenance_end_step(struct maintenance *m)
{
    assert(maintenance_in_step(m));
    atomic_store_explicit(&m->step_thread, 0, memory_order_relaxed);
    sdb__maintenance_unlock(m);
}

static bool try_lock_steps(struct maintenance *m)
{
    bool is_free;

    (void)pthread_mutex_lock(&m->mutex);
    is_free = !m->is_locked;
    m->is_locked = true;
    (void)pthread_mutex_unlock(&m->mutex);
    return is_free;
}

void sdb__maintenance_unlock(struct maintenance *m)
{
    (void)pthread_mutex_lock(&m->mutex);
    while (m->must_clear) {
        m->must_clear = false;
        (void)pthread_mutex_unlock(&m->mutex);
        sdb__attachments_clear((sdb_db *)(void *)((char *)m - offsetof(sdb_db, maintenance)));
        (void)pthread_mutex_lock(&m->mutex);
    }
    m->is_locked = false;
    (void)pthread_cond_broadcast(&m->cond);
    (void)pthread_mutex_unlock(&m->mutex);
}

void sdb__maintenance_clear(struct maintenance *m)
{
    (void)pthread_mutex_lock(&m->mutex);
    m->must_clear = true;
    (void)pthread_mutex_unlock(&m->mutex);
    if (try_lock_steps(m)) sdb__maintenance_unlock(m);
}

/* ---- attachments ---------------------------------------------------------------------------- */

sdb_status sdb__attachment_add(struct attachment *attachment)
{
    sdb_keyspace *keyspace = attachment->keyspace;
    sdb_db *db = keyspace->db;
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    if (keyspace->state->attachment) {
        status = SDB_EXISTS;
    } else if (keyspace->state->is_retired || keyspace_is_tombstone(keyspace)) {
        status = sdb__keyspace_gone(keyspace);
    } else {
        attachment->next = db->maintenance.attachments;
        db->maintenance.attachments = attachment;
        keyspace->state->attachment = attachment;
    }
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return status;
}

struct attachment *sdb__attachment_hold_next(sdb_db *db, struct attachment *previous)
{
    (void)pthread_mutex_lock(&db->keyspace_lock);
    struct attachment *next = previous ? previous->next : db->maintenance.attachments;

    if (next) sdb__keyspace_hold(next->keyspace);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    if (previous) sdb__keyspace_release(previous->keyspace);
    return next;
}

void sdb__attachments_clear(sdb_db *db)
{
    for (struct attachment *a = NULL; (a = sdb__attachment_hold_next(db, a)) != NULL;)
        a->dropped(a);
}

void sdb__attachments_unlink_retired(sdb_db *db)
{
    struct maintenance *m = &db->maintenance;
    struct attachment *first = m->attachments;

    ASSERT_HELD(&db->keyspace_lock);
    for (struct attachment **link = &first, *a; (a = *link) != NULL;) {
        if (!a->keyspace->state->is_retired) {
            link = &a->next;
            continue;
        }
        *link = a->next;
        if (!keyspace_is_borrowed(a->keyspace)) continue; /* it is freed with its keyspace */
        a->next = m->retired_attachments;
        m->retired_attachments = a;
    }
    m->attachments = first;
}
