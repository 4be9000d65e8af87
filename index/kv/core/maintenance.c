/* SPDX-License-Identifier: Apache-2.0 */
/* maintenance.c: the step lock and the lifetime of attachments. See maintenance.h. */
#include "index/kv/core/maintenance.h"

#include <assert.h>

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

void sdb__maintenance_done(struct maintenance *m)
{
    struct attachment *attachment = atomic_load(&m->attachments);

    sdb__worker_done(&m->worker);
    while (attachment) {
        struct attachment *next = attachment->next;

        attachment->free(attachment);
        attachment = next;
    }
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
        for (struct attachment *a = atomic_load(&m->attachments); a; a = a->next) a->dropped(a);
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
