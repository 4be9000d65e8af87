/* SPDX-License-Identifier: Apache-2.0 */
/* model_caches.c: creates and resizes the caches of the data models. See model_caches.h. */
#include "index/kv/core/model_caches.h"

#include "engine/base/status.h"
#include "engine/sync/cache_limit.h"
#include "index/kv/core/database.h"
#include "index/kv/core/shared_budget.h"

static sdb_cache *_Atomic *model_cache_slot(sdb_db *db, enum model_cache which)
{
    return which == MODEL_CACHE_SEGMENTS ? &db->maintenance.segment_cache : &db->maintenance.cache;
}

static uint64_t model_cache_bytes(const sdb_db *db, enum model_cache which)
{
    const uint64_t total = sdb__cache_bytes(db);
    const uint64_t bytes = which == MODEL_CACHE_SEGMENTS ? total / 4 * 3 : total / 8;

    if (db->budget_member) return bytes / 2; /* they are part of its share */
    return bytes < CACHE_BYTES_LEAST ? CACHE_BYTES_LEAST : bytes;
}

/* It repeats if the size has changed meanwhile, so concurrent calls end with the newest size. */
static void fit_model_cache(sdb_db *db, enum model_cache which)
{
    sdb_cache *cache = atomic_load(model_cache_slot(db, which));

    for (uint64_t bytes = 0; cache && bytes != model_cache_bytes(db, which);) {
        bytes = model_cache_bytes(db, which);
        sdb__cache_set_limit(cache, bytes);
    }
}

static void free_model_value(void *context, void *value)
{
    const sdb_db *db = context;

    sdb__mem_free(db->allocator, value);
}

sdb_status sdb__model_caches_open(sdb_db *db, enum model_cache which, sdb_cache **out_cache)
{
    sdb_cache_options options = SDB_CACHE_OPTIONS_INIT;
    sdb_cache *created;

    *out_cache = atomic_load(model_cache_slot(db, which));
    if (*out_cache) return SDB_OK;
    options.bytes = model_cache_bytes(db, which);
    options.drop = free_model_value;
    options.context = db;
    TRY(sdb_cache_new(db->allocator, &options, &created));
    if (atomic_compare_exchange_strong(model_cache_slot(db, which), out_cache, created))
        *out_cache = created;
    else
        sdb_cache_free(created);
    fit_model_cache(db, which); /* a concurrent resize may not have seen it */
    sdb__budget_apply(db);
    return SDB_OK;
}

uint64_t sdb__model_caches_bytes(sdb_db *db)
{
    uint64_t bytes = 0;

    for (enum model_cache which = 0; which < MODEL_CACHES; which++)
        if (atomic_load(model_cache_slot(db, which))) bytes += model_cache_bytes(db, which);
    return bytes;
}

void sdb__model_caches_resize(sdb_db *db)
{
    for (enum model_cache which = 0; which < MODEL_CACHES; which++) fit_model_cache(db, which);
}

void sdb__model_caches_release(sdb_db *db)
{
    for (enum model_cache which = 0; which < MODEL_CACHES; which++) {
        sdb_cache *cache = atomic_load(model_cache_slot(db, which));

        if (cache) sdb__cache_set_limit(cache, 0);
        fit_model_cache(db, which);
    }
}
