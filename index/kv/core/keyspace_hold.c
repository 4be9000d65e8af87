/* SPDX-License-Identifier: Apache-2.0 */
/* keyspace_hold.c: reference counts on keyspace handles. See keyspace_hold.h. */
#include "index/kv/core/keyspace_hold.h"

#include "engine/base/invariant.h"
#include "index/kv/core/database.h"

void sdb__keyspace_hold(sdb_keyspace *keyspace)
{
    atomic_fetch_add(&keyspace->holds, 1);
}

void sdb__keyspace_release(sdb_keyspace *keyspace)
{
    if (!keyspace) return;
    assert(atomic_load(&keyspace->holds) & ~KEYSPACE_BORROWED);
    atomic_fetch_sub(&keyspace->holds, 1);
}

void sdb__keyspace_borrow(sdb_keyspace *keyspace)
{
    if (!keyspace_is_borrowed(keyspace)) atomic_fetch_or(&keyspace->holds, KEYSPACE_BORROWED);
}

/* Either this sees the drop, or the thread that would retire the keyspace sees the hold. */
sdb_status sdb__keyspace_hold_alive(sdb_keyspace *keyspace)
{
    sdb__keyspace_hold(keyspace);
    if (!atomic_load(&keyspace->dropped)) return SDB_OK;
    const sdb_status status = sdb__keyspace_gone(keyspace);

    sdb__keyspace_release(keyspace);
    return status;
}

sdb_keyspace *sdb__keyspace_hold_next(sdb_db *db, sdb_keyspace *previous,
                                      bool (*filter)(const sdb_keyspace *keyspace))
{
    sdb_keyspace *found = NULL;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    size_t at = previous ? sdb__keyspace_position(db->keyspaces, db->keyspace_count,
                                                  previous->tree.id) + 1 : 0;

    assert(!previous || db->keyspaces[at - 1] == previous);
    for (; at < db->keyspace_count && !found; at++)
        if (!filter || filter(db->keyspaces[at])) found = db->keyspaces[at];
    if (found) sdb__keyspace_hold(found);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    sdb__keyspace_release(previous);
    return found;
}

sdb_status sdb__keyspace_holds_add(struct keyspace_holds *holds, const sdb_allocator *allocator,
                                   sdb_keyspace *keyspace)
{
    const sdb_status status = sdb__mem_reserve(allocator, &holds->items, &holds->capacity,
                                               holds->count + 1, sizeof(sdb_keyspace *));

    if (status == SDB_OK) holds->items[holds->count++] = keyspace;
    else sdb__keyspace_release(keyspace);
    return status;
}

void sdb__keyspace_holds_end(struct keyspace_holds *holds, const sdb_db *db, bool borrows)
{
    size_t kept = 0;

    for (size_t i = 0; i < holds->count; i++) {
        sdb_keyspace *keyspace = holds->items[i];

        if (keyspace->db != db) {
            holds->items[kept++] = keyspace;
            continue;
        }
        if (borrows) sdb__keyspace_borrow(keyspace);
        sdb__keyspace_release(keyspace);
    }
    holds->count = kept;
}

void sdb__keyspace_holds_done(struct keyspace_holds *holds, const sdb_allocator *allocator)
{
    for (size_t i = 0; i < holds->count; i++) sdb__keyspace_release(holds->items[i]);
    sdb__mem_free(allocator, holds->items);
    *holds = (struct keyspace_holds){0};
}
