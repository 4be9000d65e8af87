/* SPDX-License-Identifier: Apache-2.0 */
/* unapplied.c: readers that wait for a span of a large commit. */
#include "index/kv/core/unapplied.h"

#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/thread.h"
#include "engine/pager/no_wait.h"
#include "index/kv/core/database.h"
#include "index/kv/core/range.h"

size_t sdb__spans_search(const struct key_span *spans, size_t count, uint32_t keyspace)
{
    size_t low = 0;

    for (size_t high = count; low < high;) {
        const size_t middle = low + (high - low) / 2;

        if (spans[middle].keyspace < keyspace) low = middle + 1;
        else high = middle;
    }
    return low;
}

bool sdb__spans_overlap(const struct key_span *spans, size_t count, const struct read_set *ranges)
{
    for (size_t i = 0; ranges && i < count; i++)
        if (!spans[i].is_applied &&
            sdb__reads_overlap(ranges, spans[i].keyspace, view(&spans[i].lower), READ_WITHOUT,
                               view(&spans[i].upper)))
            return true;
    return false;
}

bool sdb__unapplied_has(const struct unapplied *u, uint32_t keyspace, const struct bytes *key)
{
    const size_t at = sdb__spans_search(u->spans, u->span_count, keyspace);
    const struct key_span *span = at < u->span_count ? &u->spans[at] : NULL;

    return span && span->keyspace == keyspace && !span->is_applied &&
           (!key || (compare_keys(*key, view(&span->lower)) >= 0 &&
                     compare_keys(*key, view(&span->upper)) < 0));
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

bool sdb__commit_lock_is_held(const sdb_db *db)
{
    return atomic_load_explicit(&db->unapplied.borrower, memory_order_relaxed) == thread_self() ||
           sdb__mutex_may_be_held(&db->commit_lock);
}
