/* SPDX-License-Identifier: Apache-2.0 */
/* mmap_size.c: see mmap_size.h. The requests share the lock of those for the cache. */
#include "index/kv/core/mmap_size.h"

#include "engine/base/status.h"
#include "engine/io/file_view.h"
#include "engine/pager/mapped_read.h"
#include "index/kv/core/sharing.h"

static uint64_t with_option(const sdb_db *db, uint64_t request)
{
    const bool counts = request > db->options.mmap_bytes && !db->cache_requests.keeps_default;

    return counts ? request : db->options.mmap_bytes;
}

uint64_t sdb__mmap_granted(const sdb_db *db, uint64_t request)
{
    const uint64_t bytes = with_option(db, request);

    if (!bytes) return 0;
    return (db->guest ? sdb__file_view_is_possible(db->file) : sdb__pager_can_map(db->pager))
               ? bytes
               : 0;
}

void sdb__mmap_follow(sdb_db *engine, const sdb_db *db)
{
    sdb__pager_set_mmap_limit(engine->pager, with_option(db, db->cache_requests.mmap.largest));
}

sdb_status sdb__mmap_request(sdb_db *db, uint64_t before, uint64_t bytes)
{
    struct mmap_requests *r = &db->cache_requests.mmap;
    sdb_status status = SDB_OK;

    if (bytes == before) return SDB_OK;
    (void)pthread_mutex_lock(&db->cache_requests.lock);
    if (before) size_list_remove(&r->sizes, before);
    if (bytes) status = size_list_add(&r->sizes, db->allocator, bytes);
    if (status == SDB_OK) {
        r->largest = size_list_largest(&r->sizes);
        if (db->guest) sdb__guest_visit_engine(db, sdb__mmap_follow);
        else sdb__mmap_follow(db, db);
    }
    (void)pthread_mutex_unlock(&db->cache_requests.lock);
    return status;
}
