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

    return bytes && sdb__file_view_is_possible(db->file) ? bytes : 0;
}

void sdb__mmap_follow(sdb_db *engine, const sdb_db *db)
{
    sdb__pager_set_mmap_limit(engine->pager, with_option(db, db->cache_requests.mmap.largest));
}

sdb_status sdb__mmap_request(sdb_db *db, uint64_t before, uint64_t bytes)
{
    struct mmap_requests *r = &db->cache_requests.mmap;
    sdb_status status = SDB_OK;
    uint64_t largest = 0;
    size_t at = 0;

    if (bytes == before) return SDB_OK;
    (void)pthread_mutex_lock(&db->cache_requests.lock);
    while (at < r->count && r->sizes[at] != before) at++;
    assert(at < r->count || !before);
    if (!before)
        status = sdb__mem_reserve(db->allocator, &r->sizes, &r->capacity, r->count + 1,
                                  sizeof *r->sizes);
    if (status == SDB_OK) {
        r->count += !before;
        r->count -= !bytes;
        r->sizes[at] = bytes ? bytes : r->sizes[r->count];
        for (size_t i = 0; i < r->count; i++)
            if (r->sizes[i] > largest) largest = r->sizes[i];
        r->largest = largest;
        if (db->guest) sdb__guest_visit_engine(db, sdb__mmap_follow);
        else sdb__mmap_follow(db, db);
    }
    (void)pthread_mutex_unlock(&db->cache_requests.lock);
    return status;
}
