/* SPDX-License-Identifier: Apache-2.0 */
#include "index/kv/read/loop_read.h"

#include <assert.h>

#include "index/kv/core/database.h"

void sdb__loop_read_begin(sdb_db *db, struct no_wait *no_wait, unsigned max_leaves)
{
    const struct no_wait *previous = sdb__no_wait_set(no_wait);

    assert(!previous);
    (void)previous;
    /* The first change after a recovery in memory stores it, which cannot be given up midway. */
    no_wait->pager = db_is_deferred(db) ? NULL : db->pager;
    no_wait->leaves_left = max_leaves;
    no_wait->has_refused = false;
    no_wait->reader = &sdb__held_reader;
    no_wait->held = NULL;
    no_wait->guest = (struct guest_attempt){0};
    no_wait->miss_count = 0;
}

bool sdb__loop_read_end(void)
{
    return sdb__no_wait_set(NULL)->has_refused;
}

void sdb__loop_read_fetch(sdb_db *db, const sdb_allocator *allocator, struct held_read *list)
{
    sdb__held_fetch(allocator, db->pager, list);
}

uint64_t sdb__commit_backlog(const sdb_db *db)
{
    return atomic_load(&db->commits_waiting) ? atomic_load(&db->commits) + 1 : 0;
}
