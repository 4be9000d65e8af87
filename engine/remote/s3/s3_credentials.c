/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_credentials.c: keeps the keys of a store, and decides when to renew them.
 *
 * Keys are renewed by the request that finds them close to their expiry, or that the store has
 * rejected. There is no thread for it. The mutex is not held while a source is asked.
 */
#include "engine/remote/s3/s3_credentials.h"

#include <assert.h>
#include <sdb/guard.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"

enum { RENEW_AHEAD_MS = 5 * 60 * 1000, RENEW_PAUSE_MS = 1000, RETRY_PAUSE_MS = 10000, WAIT_MS = 5 };

static bool same_text(const char *a, const char *b)
{
    return a && b ? !strcmp(a, b) : a == b;
}

bool sdb__s3_keys_equal(const struct s3_keys *a, const struct s3_keys *b)
{
    return same_text(a->id, b->id) && same_text(a->secret, b->secret) &&
           same_text(a->token, b->token);
}

static sdb_status ask_source(struct s3_lookup *lookup)
{
    const struct s3_source *source = &lookup->config->source;

    switch (source->kind) {
    case S3_SOURCE_FILES: return sdb__s3_reread_keys(lookup->arena, lookup->config, &lookup->keys);
    case S3_SOURCE_WEB_IDENTITY: return sdb__s3_ask_sts(lookup);
    case S3_SOURCE_PROCESS: return sdb__s3_ask_process(lookup);
    case S3_SOURCE_CONTAINER: return sdb__s3_ask_container(lookup);
    default: assert(source->kind == S3_SOURCE_INSTANCE); return sdb__s3_ask_instance(lookup);
    }
}

/* Short-lived keys are renewed halfway. A source may also hand out keys that have expired. */
static uint64_t renewal_time(const struct s3_keys *keys, uint64_t now_ms)
{
    const uint64_t left_ms = keys->expires_ms > now_ms ? keys->expires_ms - now_ms : 0;

    if (!keys->expires_ms) return UINT64_MAX;
    if (left_ms / 2 > RENEW_AHEAD_MS) return keys->expires_ms - RENEW_AHEAD_MS;
    return now_ms + (left_ms / 2 > RENEW_PAUSE_MS ? left_ms / 2 : RENEW_PAUSE_MS);
}

static bool has_valid_keys(const struct s3_key_cache *cache, uint64_t now_ms,
                           const struct s3_keys *rejected)
{
    return cache->keys.id && (!cache->keys.expires_ms || now_ms < cache->keys.expires_ms) &&
           !(rejected && sdb__s3_keys_equal(&cache->keys, rejected));
}

/* Keys that are simply wrong must not make every request ask the source. */
static bool is_renewal_due(const struct s3_key_cache *cache, uint64_t now_ms,
                           const struct s3_keys *rejected)
{
    if (!cache->keys.id || now_ms >= cache->renew_at_ms) return true;
    return rejected && sdb__s3_keys_equal(&cache->keys, rejected) &&
           (!cache->rejected_ns ||
            sdb__clock_now_ns() - cache->rejected_ns >= RENEW_PAUSE_MS * SDB_MS_NS);
}

/* Called and returns with the mutex held. */
static sdb_status renew_keys(struct s3_key_cache *cache, struct s3_lookup *lookup, uint64_t now_ms,
                             const struct s3_keys *rejected)
{
    struct arena arena = {.allocator = cache->arena.allocator};
    struct s3_keys keys;
    sdb_status status;

    assert(!cache->is_renewing);
    cache->is_renewing = true;
    (void)pthread_mutex_unlock(&cache->mutex);
    status = ask_source(lookup);
    if (status == SDB_OK) status = sdb__s3_copy_keys(&arena, &lookup->keys, &keys);
    (void)pthread_mutex_lock(&cache->mutex);
    cache->is_renewing = false;
    if (status == SDB_OK) {
        if (rejected) cache->rejected_ns = sdb__clock_now_ns();
        sdb__arena_done(&cache->arena);
        cache->arena = arena;
        cache->keys = keys;
        cache->renew_at_ms = renewal_time(&keys, now_ms);
        return SDB_OK;
    }
    sdb__arena_done(&arena);
    if (!has_valid_keys(cache, now_ms, rejected)) return status;
    cache->renew_at_ms = now_ms + RETRY_PAUSE_MS;
    if (cache->keys.expires_ms && cache->renew_at_ms > cache->keys.expires_ms)
        cache->renew_at_ms = cache->keys.expires_ms;
    lookup->is_transient = false;
    return SDB_OK;
}

sdb_status sdb__s3_keys_get(struct s3_key_cache *cache, struct s3_lookup *lookup, uint64_t now_ms,
                            const struct s3_keys *rejected)
{
    const struct s3_config *config = lookup->config;
    sdb_status status = SDB_OK;

    lookup->keys = config->keys;
    if (config->source.kind == S3_SOURCE_FIXED) return SDB_OK;
    (void)pthread_mutex_lock(&cache->mutex);
    if (!cache->keys.id && config->keys.id) { /* the files were read when the store was opened */
        cache->keys = config->keys;
        cache->renew_at_ms = UINT64_MAX;
    }
    while (status == SDB_OK && cache->is_renewing && !has_valid_keys(cache, now_ms, rejected)) {
        (void)pthread_mutex_unlock(&cache->mutex);
        sdb__clock_sleep_ns(WAIT_MS * SDB_MS_NS);
        status = lookup->cancel.check(lookup->cancel.context);
        (void)pthread_mutex_lock(&cache->mutex);
    }
    if (status == SDB_OK && !cache->is_renewing && is_renewal_due(cache, now_ms, rejected))
        status = renew_keys(cache, lookup, now_ms, rejected);
    if (status == SDB_OK) status = sdb__s3_copy_keys(lookup->arena, &cache->keys, &lookup->keys);
    (void)pthread_mutex_unlock(&cache->mutex);
    return status;
}
