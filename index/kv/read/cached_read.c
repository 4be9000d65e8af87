/* SPDX-License-Identifier: Apache-2.0 */
/* cached_read.c: point reads through the optimistic path, which takes no latch and no lock. */
#include "index/kv/read/cached_read.h"

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/sharing.h"
#include "index/kv/read/read.h"

/* Whether the cache may be out of date, which only a thread that can wait finds out. */
static bool needs_other_thread(const sdb_db *db)
{
    return sdb__share_needs_owner(db) || sdb__io_check_current(db->io, false) != SDB_OK;
}

sdb_status sdb__keyspace_cached(sdb_db *db, const char *name, sdb_keyspace **out_keyspace)
{
    TRY(sdb__db_alive(db));
    if (needs_other_thread(db)) return SDB_BUSY;
    *out_keyspace = sdb__keyspace_by_name(db, name);
    return *out_keyspace ? SDB_OK : SDB_NOTFOUND;
}

static sdb_status copy_unversioned(void *context, const struct btree_value *value)
{
    struct copying *c = context;

    if (sdb__versions_may_have(&c->keyspace->db->versions, c->keyspace->tree.id, c->key,
                               c->visible))
        return SDB_BUSY;
    c->current = value;
    return sdb__copy_version(c, c->key, NULL);
}

/* True if the tree may have shown a change that is not published yet, and has left no version. */
static bool may_be_unpublished(const sdb_db *db)
{
    const uint64_t applying = atomic_load_explicit(&db->applying, memory_order_acquire);

    return sdb__snapshot_visible(db) < applying &&
           atomic_load_explicit(&db->quiet, memory_order_acquire);
}

static sdb_status get_cached(sdb_keyspace *keyspace, sdb_slice key, void *buffer, size_t capacity,
                             size_t *out_size)
{
    sdb_db *db = keyspace->db;
    struct copying c;
    sdb_status status = SDB_BUSY;
    uint64_t missing_page;

    TRY(sdb__db_alive(db));
    if (needs_other_thread(db) || keyspace->lsm) return SDB_BUSY;
    sdb__copy_begin(&c, keyspace, bytes_of(key), buffer, capacity);
    if (atomic_load(&keyspace->dropped) ||
        sdb__btree_get_step(&keyspace->tree, c.key, copy_unversioned, &c, &missing_page, &status) !=
            BTREE_DONE ||
        status != SDB_OK || c.is_extent || may_be_unpublished(db) || sdb__copy_is_overtaken(&c) ||
        atomic_load(&keyspace->dropped))
        return SDB_BUSY;
    if (!c.found) return SDB_NOTFOUND;
    *out_size = c.size;
    return c.size <= capacity ? SDB_OK : SDB_BUSY;
}

sdb_status sdb__get_cached(sdb_keyspace *keyspace, sdb_slice key, void *buffer, size_t capacity,
                           size_t *out_size)
{
    sdb_db *db = keyspace->db;
    const bool is_counted = db->host && sdb__share_count_mapped_read(db);
    const sdb_status status = get_cached(keyspace, key, buffer, capacity, out_size);

    if (is_counted) sdb__share_end_read(db);
    return status;
}
