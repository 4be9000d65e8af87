/* SPDX-License-Identifier: Apache-2.0 */
/* unapplied.c: readers that wait for a span of a large commit. */
#include "index/kv/core/unapplied.h"

#include "engine/base/mutant.h"
#include "engine/pager/no_wait.h"
#include "index/kv/core/database.h"

bool sdb__unapplied_has(const struct unapplied *u, uint32_t keyspace, const struct bytes *key)
{
    for (size_t i = 0; i < u->span_count; i++) {
        const struct key_span *span = &u->spans[i];

        if (span->keyspace != keyspace) continue;
        return !span->is_applied &&
               (!key ||
                (compare_bytes(key->data, key->size, span->lower.data, span->lower.size) >= 0 &&
                 compare_bytes(key->data, key->size, span->upper.data, span->upper.size) < 0));
    }
    return false;
}

sdb_status sdb__unapplied_wait(sdb_db *db, uint32_t keyspace, const struct bytes *key)
{
    struct unapplied *u = &db->unapplied;
    struct no_wait *no_wait = sdb__no_wait_of(db->pager);
    const uint64_t commit = atomic_load(&u->commit);
    bool must_wait;

    if (!commit || MUTANT(unapplied_span_read)) return sdb__db_alive(db);
    (void)pthread_mutex_lock(&u->lock);
    while ((must_wait = u->commit == commit && sdb__unapplied_has(u, keyspace, key)) && !no_wait)
        (void)pthread_cond_wait(&u->changed, &u->lock);
    (void)pthread_mutex_unlock(&u->lock);
    return must_wait ? sdb__no_wait_refuse(no_wait) : sdb__db_alive(db);
}
