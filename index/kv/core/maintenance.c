/* SPDX-License-Identifier: Apache-2.0 */
/* maintenance.c: the step lock and the lifetime of attachments. See maintenance.h. */
#include "index/kv/core/maintenance.h"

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
    if (m->free_cache) {
        m->free_cache(atomic_load(&m->cache));
        m->free_cache(atomic_load(&m->segment_cache));
    }
    (void)pthread_cond_destroy(&m->cond);
    (void)pthread_mutex_destroy(&m->mutex);
}

void sdb__maintenance_lock(struct maintenance *m)
{
    uint64_t ticket;

    (void)pthread_mutex_lock(&m->mutex);
    ticket = m->next_ticket++;
    while (m->serving != ticket) (void)pthread_cond_wait(&m->cond, &m->mutex);
    (void)pthread_mutex_unlock(&m->mutex);
}

bool sdb__maintenance_try_lock(struct maintenance *m)
{
    bool is_free;

    (void)pthread_mutex_lock(&m->mutex);
    is_free = m->serving == m->next_ticket;
    m->next_ticket += is_free;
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
    m->serving++;
    (void)pthread_cond_broadcast(&m->cond);
    (void)pthread_mutex_unlock(&m->mutex);
}

void sdb__maintenance_clear(struct maintenance *m)
{
    (void)pthread_mutex_lock(&m->mutex);
    m->must_clear = true;
    (void)pthread_mutex_unlock(&m->mutex);
    if (sdb__maintenance_try_lock(m)) sdb__maintenance_unlock(m);
}
