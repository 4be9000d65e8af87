/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_eviction.c: keeps the numbered databases within maxmemory.
 *
 * An sdb_cache holds the name of each key, charged with the size of its data, and so decides by its
 * policy which key goes next. A name that the cache drops is a victim, whose key is then deleted.
 * The cache is rebuilt by a scan when a server becomes the leader, and after a flush. While writes
 * are refused, the scan is repeated, because keys can also expire or be deleted unnoticed.
 *
 * The table belongs to the upkeep. Others note the keys that they change or read in a list, which
 * each survey takes whole: a u8 with the database and WAS_READ, the size as a u32, and the key.
 */
#include "services/protocols/resp/resp_eviction.h"

#include <sdb/cache.h>

#include "engine/base/clock.h"
#include "services/protocols/resp/resp_store.h"

enum { KEYS_PER_STEP = 256, CHANGE_HEAD = 5, WAS_READ = 0x80 };
/* Reads start a survey at the first size of the list, and are no longer noted at the second. */
enum { READS_DUE_BYTES = 256 * 1024, READS_MAX_BYTES = 16 * 1024 * 1024 };
/* Between repeated scans, the pause is this many times as long as a scan, and a second more. */
enum { RESCAN_PAUSE_FACTOR = 10 };

struct sized_key {
    struct sized_key *next_victim;
    uint64_t bytes;
    bool is_withdrawn; /* it leaves the cache without being a victim */
    uint8_t database;
    size_t size;
    uint8_t name[];
};

struct resp_eviction {
    const sdb_allocator *allocator;
    struct resp_config config;
    sdb_cache *cache;
    struct sized_key *victims, **last_victim;
    unsigned deleted; /* of the first victims, by the write in flight */
    bool is_stopping;

    /* Where the scan goes on. */
    int database;
    enum resp_type type;
    struct buffer from;
    unsigned budget;
    uint64_t start_ns, rescan_ns; /* the second is 0 until the scan has ended */
    bool was_full;                /* before a repeated scan */
};

static void drop_sized_key(void *context, void *value)
{
    struct resp_eviction *eviction = context;
    struct sized_key *key = value;

    if (key->is_withdrawn || eviction->is_stopping) {
        sdb__mem_free(eviction->allocator, key);
        return;
    }
    *eviction->last_victim = key;
    eviction->last_victim = &key->next_victim;
}

static void forget_victim(struct resp_eviction *eviction)
{
    struct sized_key *key = eviction->victims;

    eviction->victims = key->next_victim;
    if (!eviction->victims) eviction->last_victim = &eviction->victims;
    sdb__mem_free(eviction->allocator, key);
}

void sdb__eviction_stop(struct resp_service *survey)
{
    struct resp_eviction *eviction = survey->eviction;

    survey->is_full = false;
    survey->eviction = NULL;
    survey->changed.size = 0;
    if (!eviction) return;
    eviction->is_stopping = true;
    sdb_cache_free(eviction->cache);
    while (eviction->victims) forget_victim(eviction);
    sdb__buffer_done(eviction->allocator, &eviction->from);
    sdb__mem_free(eviction->allocator, eviction);
}

static sdb_status start_eviction(struct resp_service *service)
{
    const struct resp_config *config = &service->config;
    const sdb_allocator *allocator = service->server->allocator;
    struct resp_eviction *eviction = sdb__mem_alloc(allocator, sizeof *eviction);
    const sdb_cache_options options = {
        sizeof options, config->policy == RESP_NO_EVICTION ? INT64_MAX : config->max_bytes,
        config->policy == RESP_EVICT_LFU ? SDB_CACHE_LFU : SDB_CACHE_LRU, .parts = 1,
        .drop = drop_sized_key, .context = eviction};
    sdb_status status;

    if (!eviction) return FAIL(SDB_NOMEM, "out of memory for the size limit");
    *eviction = (struct resp_eviction){allocator, *config, .last_victim = &eviction->victims,
                                       .type = RESP_STRING, .start_ns = sdb__clock_now_ns()};
    status = sdb_cache_new(allocator, &options, &eviction->cache);
    if (status == SDB_OK) service->eviction = eviction;
    else sdb__mem_free(allocator, eviction);
    return status;
}

/* ---- measuring ---------------------------------------------------------------------------- */

static uint64_t cache_id(int database, sdb_slice key)
{
    return sdb__digest(key.data, key.size, (uint64_t)database);
}

/* Returns false without memory. */
static bool note_key_use(struct resp_call *call, sdb_slice key, int flag)
{
    struct resp_service *service = call->service;
    const int database = sdb__resp_database_number(service, call->space);
    const size_t size = service->changed.size + CHANGE_HEAD + key.size;
    uint8_t *to;

    if (database < 0) return true;
    if (sdb__buffer_reserve(service->server->allocator, &service->changed, size) != SDB_OK)
        return false;
    to = service->changed.data + service->changed.size;
    to[0] = (uint8_t)(database | flag);
    put_u32(to + 1, (uint32_t)key.size);
    if (key.size) memcpy(to + CHANGE_HEAD, key.data, key.size);
    service->changed.size = size;
    return true;
}

void sdb__eviction_note_change(struct resp_call *call, sdb_slice key)
{
    if (!note_key_use(call, key, 0)) call->service->must_remeasure = true;
}

void sdb__eviction_note_read(struct resp_call *call, sdb_slice key)
{
    struct resp_service *service = call->service;

    if (service->changed.size < READS_MAX_BYTES) (void)note_key_use(call, key, WAS_READ);
    if (service->changed.size >= READS_DUE_BYTES) sdb__resp_schedule_upkeep(service, 0);
}

/* Marks a key as used. Returns whether the cache has it. */
static bool use_sized_key(const struct resp_eviction *eviction, int database, sdb_slice key)
{
    const uint64_t id = cache_id(database, key);
    sdb_cached *cached = sdb_cache_pin(eviction->cache, (sdb_slice){&id, sizeof id});

    if (cached) sdb_cache_unpin(eviction->cache, cached);
    return cached != NULL;
}

/* The database must be selected. */
static sdb_status measure_key(struct resp_call *call, int database, sdb_slice name)
{
    struct resp_eviction *eviction = call->service->eviction;
    const uint64_t id = cache_id(database, name);
    const sdb_slice cache_key = {&id, sizeof id};
    struct resp_entry entry;
    struct sized_key *key;
    sdb_cached *cached;
    sdb_status status;
    uint64_t bytes = 0;

    TRY(sdb__resp_find(call, name, &entry));
    if (entry.type != RESP_NONE) TRY(sdb__resp_measure(call, &entry, &bytes));
    cached = sdb_cache_pin(eviction->cache, cache_key);
    if (cached) {
        key = cached->value;
        key->is_withdrawn = entry.type == RESP_NONE || key->bytes != bytes;
        sdb_cache_unpin(eviction->cache, cached);
        if (!key->is_withdrawn) return SDB_OK;
        if (entry.type == RESP_NONE) (void)sdb_cache_del(eviction->cache, cache_key);
    }
    if (entry.type == RESP_NONE) return SDB_OK;
    key = sdb__mem_alloc(eviction->allocator, sizeof *key + name.size);
    if (!key) return FAIL(SDB_NOMEM, "out of memory for the size limit");
    *key = (struct sized_key){.bytes = bytes, .database = (uint8_t)database, .size = name.size};
    if (name.size) memcpy(key->name, name.data, name.size);
    status = sdb_cache_put(eviction->cache, cache_key, key, bytes, 0, NULL);
    if (status != SDB_OK) sdb__mem_free(eviction->allocator, key);
    return status;
}

static sdb_status measure_changed(struct resp_call *call, const struct resp_eviction *eviction)
{
    const struct buffer *changed = &call->service->changed;

    for (size_t at = 0; at < changed->size;) {
        const uint8_t *change = changed->data + at;
        const sdb_slice key = {change + CHANGE_HEAD, get_u32(change + 1)};

        at += CHANGE_HEAD + key.size;
        if (change[0] & WAS_READ) {
            (void)use_sized_key(eviction, change[0] - WAS_READ, key);
            continue;
        }
        if (sdb__resp_database_number(call->service, call->space) != change[0])
            sdb__resp_use_database(call, change[0]);
        TRY(measure_key(call, change[0], key));
    }
    return SDB_OK;
}

static sdb_status measure_visited(struct resp_call *call, sdb_slice name, sdb_slice value,
                                  void *context)
{
    struct resp_eviction *eviction = context;

    (void)value;
    if (eviction->budget) {
        eviction->budget--;
        return measure_key(call, eviction->database, name);
    }
    TRY(sdb__resp_keep(call, &eviction->from, &name));
    return SDB_END;
}

static sdb_status measure_unknown(struct resp_call *call, struct resp_eviction *eviction)
{
    eviction->budget = KEYS_PER_STEP;
    while (eviction->database < RESP_DATABASES) {
        const struct resp_walk walk = {.from = {eviction->from.data, eviction->from.size},
                                       .visit = measure_visited, .context = eviction};
        sdb_status status;

        sdb__resp_use_database(call, eviction->database);
        status = sdb__resp_walk_keys(call, eviction->type, &walk);
        if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
        eviction->from.size = 0;
        if (eviction->type++ < RESP_STREAM) continue;
        eviction->type = RESP_STRING;
        eviction->database++;
    }
    return SDB_OK;
}

bool sdb__eviction_used_bytes(const struct resp_service *survey, uint64_t *out_bytes)
{
    sdb_cache_stats stats = {.size = sizeof stats};

    if (survey->eviction) sdb_cache_stat(survey->eviction->cache, &stats);
    *out_bytes = stats.bytes;
    return survey->eviction != NULL;
}

/* Whether a context knows of a flush or a configuration that makes the sizes and victims void. */
static bool is_outdated(const struct resp_eviction *eviction, const struct resp_service *context)
{
    return context->must_remeasure || !resp_has_same_limit(&eviction->config, &context->config);
}

static sdb_status repeat_scan(struct resp_service *service)
{
    sdb__eviction_stop(service);
    TRY(start_eviction(service));
    service->is_full = service->eviction->was_full = true;
    return SDB_OK;
}

sdb_status sdb__eviction_update(struct resp_call *call, bool *has_more)
{
    struct resp_service *service = call->service;
    const struct resp_config *config = &service->config;
    struct resp_eviction *eviction = service->eviction;
    uint64_t bytes, now_ns = sdb__clock_now_ns();

    if (!config->max_bytes || (eviction && is_outdated(eviction, service)))
        sdb__eviction_stop(service);
    else if (eviction && service->is_full && eviction->rescan_ns && now_ns > eviction->rescan_ns)
        TRY(repeat_scan(service));
    service->must_remeasure = false;
    if (!config->max_bytes) return SDB_OK;
    if (!service->eviction) TRY(start_eviction(service));
    eviction = service->eviction;
    TRY(measure_changed(call, eviction));
    TRY(measure_unknown(call, eviction));
    *has_more |= eviction->database < RESP_DATABASES;
    if (eviction->database == RESP_DATABASES && !eviction->rescan_ns) {
        now_ns = sdb__clock_now_ns();
        eviction->rescan_ns =
            now_ns + NET_SECOND + RESCAN_PAUSE_FACTOR * (now_ns - eviction->start_ns);
        eviction->was_full = false;
    }
    (void)sdb__eviction_used_bytes(service, &bytes);
    service->is_full =
        config->policy == RESP_NO_EVICTION && (eviction->was_full || bytes > config->max_bytes);
    return SDB_OK;
}

/* ---- evicting ----------------------------------------------------------------------------- */

bool sdb__eviction_has_victims(const struct resp_service *survey)
{
    return survey->eviction && survey->eviction->victims;
}

sdb_status sdb__eviction_delete_victims(struct resp_call *call, const struct resp_service *survey)
{
    struct resp_eviction *eviction = survey->eviction;

    if (!eviction) return SDB_OK;
    eviction->deleted = 0;
    if (is_outdated(eviction, call->service) || is_outdated(eviction, survey)) return SDB_OK;
    for (const struct sized_key *key = eviction->victims;
         key && eviction->deleted < 16 * KEYS_PER_STEP; key = key->next_victim) {
        const sdb_slice name = {key->name, key->size};
        const bool is_rewritten = use_sized_key(eviction, key->database, name);
        bool existed = false;

        sdb__resp_use_database(call, key->database);
        if (!is_rewritten) TRY(sdb__resp_delete(call, name, &existed));
        if (existed) TRY(sdb__resp_notify(call, 'e', "evicted", name));
        eviction->deleted++;
    }
    return SDB_OK;
}

void sdb__eviction_commit(const struct resp_service *survey)
{
    struct resp_eviction *eviction = survey->eviction;

    for (; eviction && eviction->deleted; eviction->deleted--) {
        forget_victim(eviction);
        metric_add(&survey->origin->evicted_count, 1);
    }
}
