/* SPDX-License-Identifier: Apache-2.0 */
/* cache_size.c: the size of the page cache that SQL connections share. See cache_size.h. */
#include "index/kv/core/cache_size.h"

#include "engine/base/invariant.h"
#include "engine/base/memory_limit.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/model_caches.h"
#include "index/kv/core/shared_budget.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"

/* Spilling less than this costs more time than the memory is worth. */
enum { SPILL_BYTES_LEAST = 4 * 1024 * 1024 };
enum { SPILL_SPACE_FACTOR = 4 }; /* merging runs takes twice their size, and the log takes more */

void sdb__cache_requests_init(sdb_db *db)
{
    (void)pthread_mutex_init(&db->cache_requests.lock, NULL);
    db->cache_requests.bytes = db->options.cache_bytes;
}

void sdb__cache_requests_done(sdb_db *db)
{
    sdb__mem_free(db->allocator, db->cache_requests.sizes.items);
    sdb__mem_free(db->allocator, db->cache_requests.mmap.sizes.items);
    (void)pthread_mutex_destroy(&db->cache_requests.lock);
}

uint64_t sdb__cache_bytes(const sdb_db *db)
{
    uint64_t bytes = atomic_load_explicit(&db->cache_requests.bytes, memory_order_relaxed);

    if (db->budget_member && sdb__budget_share(db) < bytes) bytes = sdb__budget_share(db);
    return bytes < db->options.cache_bytes ? bytes : db->options.cache_bytes;
}

uint64_t sdb__cache_spill_bytes(sdb_db *db, uint64_t request, uint64_t usual)
{
    const uint64_t bytes = request > SPILL_BYTES_LEAST ? request : SPILL_BYTES_LEAST;

    if (request == CACHE_DEFAULT_SIZE || bytes >= usual || db->is_memory || !db_is_writable(db))
        return usual;
    return sdb__pager_free_space(db->pager) / SPILL_SPACE_FACTOR >= usual ? bytes : usual;
}

void sdb__txn_follow_cache(sdb_txn *txn, uint64_t cache_bytes)
{
    txn->writes.limit_bytes = sdb__cache_spill_bytes(txn->db, cache_bytes, txn->writes.limit_bytes);
}

static void resize_engine(sdb_db *engine, const sdb_db *db)
{
    sdb__cache_resize(engine, db->cache_requests.bytes);
}

void sdb__cache_resize(sdb_db *db, uint64_t bytes)
{
    if (atomic_exchange(&db->cache_requests.bytes, bytes) == bytes) return;
    sdb__model_caches_resize(db);
    if (db->guest) sdb__guest_visit_engine(db, resize_engine);
    else sdb__pager_resize(db->pager, bytes);
}

static void follow_requests(sdb_db *db)
{
    const struct cache_requests *r = &db->cache_requests;
    const uint64_t usual = db->options.cache_bytes;
    uint64_t bytes = size_list_largest(&r->sizes);

    ASSERT_HELD(&db->cache_requests.lock);
    if (bytes < CACHE_BYTES_LEAST) bytes = CACHE_BYTES_LEAST;
    /* The next connection probably wants a large cache again, and its pages. */
    if (!r->sizes.count && !r->defaults) bytes = r->bytes;
    if (bytes < usual && (!r->sizes.count || r->defaults || r->keeps_default || db->is_memory))
        bytes = usual;
    sdb__cache_resize(db, bytes);
}

sdb_status sdb__cache_request(sdb_db *db, uint64_t bytes)
{
    struct cache_requests *r = &db->cache_requests;
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&r->lock);
    if (bytes == CACHE_DEFAULT_SIZE) r->defaults++;
    else status = size_list_add(&r->sizes, db->allocator, bytes);
    /* A new connection has had no chance to set its size, so it does not shrink the cache. */
    if (status == SDB_OK && (bytes != CACHE_DEFAULT_SIZE || r->bytes < db->options.cache_bytes))
        follow_requests(db);
    (void)pthread_mutex_unlock(&r->lock);
    return status;
}

void sdb__cache_withdraw(sdb_db *db, uint64_t bytes)
{
    struct cache_requests *r = &db->cache_requests;

    (void)pthread_mutex_lock(&r->lock);
    if (bytes == CACHE_DEFAULT_SIZE) {
        assert(r->defaults > 0);
        r->defaults--;
    } else {
        size_list_remove(&r->sizes, bytes);
    }
    follow_requests(db);
    (void)pthread_mutex_unlock(&r->lock);
}

void sdb__cache_keep_default(sdb_db *db)
{
    (void)pthread_mutex_lock(&db->cache_requests.lock);
    db->cache_requests.keeps_default = true;
    follow_requests(db);
    (void)pthread_mutex_unlock(&db->cache_requests.lock);
}

static void empty_engine(sdb_db *engine, const sdb_db *db)
{
    (void)db;
    if (!engine->is_memory) sdb__pager_release_memory(engine->pager);
}

void sdb__cache_release(sdb_db *db)
{
    (void)pthread_mutex_lock(&db->cache_requests.lock);
    if (!db->cache_requests.keeps_default) {
        if (db->guest) sdb__guest_visit_engine(db, empty_engine);
        else empty_engine(db, db);
        sdb__model_caches_release(db);
        sdb__mem_trim(db->allocator);
    }
    (void)pthread_mutex_unlock(&db->cache_requests.lock);
}
