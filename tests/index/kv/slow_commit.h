/* SPDX-License-Identifier: Apache-2.0 */
/*
 * slow_commit.h: keeps a large commit in its apply stage until the test releases it.
 *
 * Such a commit allocates a version for each key. It cannot be stopped there, because it holds
 * locks that readers need. Each allocation sleeps instead, for about a minute in all. A read that
 * wrongly waits for the commit then sees its result.
 */
#ifndef SDB_TESTS_INDEX_KV_SLOW_COMMIT_H
#define SDB_TESTS_INDEX_KV_SLOW_COMMIT_H

#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "index/kv/core/database.h"

static struct {
    sdb_db *_Atomic db;       /* the engine whose commit is slowed, or NULL */
    _Atomic uint64_t after;   /* the number of versions from which it is */
    atomic_bool is_slowed;
    atomic_bool lacks_memory; /* the commit's allocations fail from then on */
} slow;

static inline void *slow_resize(void *context, void *memory, size_t size)
{
    sdb_db *db = slow.db;

    if (db && !memory && db_has_large_commit(db) && db->versions.count > slow.after &&
        sdb__mutex_may_be_held(&db->commit_lock)) {
        if (slow.lacks_memory) return NULL;
        slow.is_slowed = true;
        sdb__clock_sleep_ns(2 * SDB_MS_NS);
    }
    return sdb__mem_default.resize(context, memory, size);
}

static const sdb_allocator slow_allocator = {.resize = slow_resize};

/* Applies to the next large commit of a database that has slow_allocator. */
static inline void slow_arm(sdb_db *db)
{
    slow.is_slowed = slow.lacks_memory = false;
    slow.after = db->versions.count + 8;
    slow.db = db;
}

/* Returns when the commit has changed its first keys. */
static inline void slow_await(void)
{
    while (!slow.is_slowed) sdb__clock_sleep_ns(SDB_MS_NS);
}

static inline void slow_release(void)
{
    slow.db = NULL;
}

#endif
