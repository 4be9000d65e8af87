/* SPDX-License-Identifier: Apache-2.0 */
/* call_cache.c: patterns are replaced in FIFO order. Zones stay, as tzdata has only about 600. */
#include "sql-lite-frontend/func/analytics/call_cache.h"

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/status.h"

enum { CACHED_REGEXES = 32, ZONE_CHAINS = 64, CACHED_ZONES_MAX = 2000 };

struct cached_zone {
    struct cached_zone *next;
    struct time_zone *zone;
    char name[TIME_ZONE_NAME_MAX + 1];
};

struct call_cache {
    struct run_cache base;
    struct arena arena;
    struct cached_regex {
        struct regex *regex;
        struct buffer pattern;
        unsigned flags;
    } regexes[CACHED_REGEXES];
    struct cached_zone *zones[ZONE_CHAINS];
    unsigned next_regex, zone_count;
    struct buffer key;
};

static void free_call_cache(struct run_cache *base)
{
    struct call_cache *cache = (struct call_cache *)base;
    const sdb_allocator *allocator = cache->arena.allocator;

    for (size_t i = 0; i < CACHED_REGEXES; i++) {
        sdb__regex_free(cache->regexes[i].regex);
        sdb__buffer_done(allocator, &cache->regexes[i].pattern);
    }
    for (size_t i = 0; i < ZONE_CHAINS; i++)
        for (struct cached_zone *z = cache->zones[i]; z; z = z->next) sdb__time_zone_free(z->zone);
    sdb__buffer_done(allocator, &cache->key);
    sdb__arena_done(&cache->arena);
    sdb__mem_free(allocator, cache);
}

static struct call_cache *call_cache_of(struct run *run)
{
    struct call_cache *cache = (struct call_cache *)run->call_cache;

    if (cache) return cache;
    cache = sdb__mem_zalloc(run->allocator, 1, sizeof *cache);
    if (!cache) return NULL;
    cache->base.free = free_call_cache;
    cache->arena.allocator = run->allocator;
    run->call_cache = &cache->base;
    return cache;
}

sdb_status sdb__cached_regex(struct run *run, struct value pattern, unsigned flags,
                             struct regex **out)
{
    struct call_cache *cache = call_cache_of(run);
    struct cached_regex *entry;

    if (!cache) return SDB_NOMEM;
    for (entry = cache->regexes; entry < cache->regexes + CACHED_REGEXES; entry++) {
        *out = entry->regex;
        if (entry->regex && entry->flags == flags && entry->pattern.size == pattern.size &&
            (!pattern.size || memcmp(entry->pattern.data, pattern.data, pattern.size) == 0))
            return SDB_OK;
    }
    entry = &cache->regexes[cache->next_regex++ % CACHED_REGEXES];
    sdb__regex_free(entry->regex);
    entry->regex = NULL;
    entry->flags = flags;
    entry->pattern.size = 0;
    TRY(sdb__buffer_append(run->allocator, &entry->pattern, pattern.data, pattern.size));
    TRY(sdb__regex_new(run->allocator, (sdb_slice){pattern.data, pattern.size}, flags, out));
    entry->regex = *out;
    return SDB_OK;
}

/* Also finds "utc" and "america/new_york", by trying the usual capitals. */
static sdb_status load_zone_in_any_case(const sdb_allocator *allocator, const char *name,
                                        struct time_zone **out)
{
    char usual[TIME_ZONE_NAME_MAX + 1] = "";
    const bool is_acronym = strlen(name) <= 3;
    sdb_status status;

    for (size_t i = 0; name[i]; i++)
        usual[i] = (char)(is_acronym || !i || !ascii_is_alpha(name[i - 1])
                              ? ascii_to_upper(name[i]) : ascii_to_lower(name[i]));
    ASIDE(status = sdb__time_zone_load(allocator, usual, out));
    return status == SDB_OK || status == SDB_NOMEM ? status
                                                   : sdb__time_zone_load(allocator, name, out);
}

/* Adds a zone at the head of a chain. */
static sdb_status add_cached_zone(struct call_cache *cache, const struct value *name,
                                  struct cached_zone **chain)
{
    struct cached_zone loaded = {.next = *chain}, *entry;

    if (cache->zone_count == CACHED_ZONES_MAX)
        return FAIL(SDB_LIMIT, "a statement may name at most %d time zones", CACHED_ZONES_MAX);
    memcpy(loaded.name, name->data, name->size);
    TRY(load_zone_in_any_case(cache->arena.allocator, loaded.name, &loaded.zone));
    entry = sdb__arena_alloc(&cache->arena, sizeof *entry);
    if (!entry) {
        sdb__time_zone_free(loaded.zone);
        return SDB_NOMEM;
    }
    *entry = loaded;
    *chain = entry;
    cache->zone_count++;
    return SDB_OK;
}

sdb_status sdb__cached_zone(struct run *run, const struct value *name, const struct time_zone **out)
{
    struct call_cache *cache = call_cache_of(run);
    struct cached_zone **chain, *entry;

    if (!cache) return SDB_NOMEM;
    if (name->type != VALUE_TEXT || !name->size || name->size > TIME_ZONE_NAME_MAX ||
        memchr(name->data, 0, name->size))
        return FAIL(SDB_INVALID, "a time zone must be a name such as 'Europe/Berlin' or 'UTC'");
    chain = &cache->zones[sdb__digest(name->data, name->size, 0) % ZONE_CHAINS];
    for (entry = *chain; entry; entry = entry->next) {
        *out = entry->zone;
        if (!entry->name[name->size] && !memcmp(entry->name, name->data, name->size)) return SDB_OK;
    }
    TRY(add_cached_zone(cache, name, chain));
    *out = (*chain)->zone;
    return SDB_OK;
}

sdb_status sdb__collated_hash(const struct call *call, const struct value *v, uint64_t *out)
{
    struct call_cache *cache = call_cache_of(call->run);

    if (!cache) return SDB_NOMEM;
    cache->key.size = 0;
    TRY(collate_key(call->run, &cache->key, v, call->collation));
    *out = sdb__digest(cache->key.data, cache->key.size, 0);
    *out += !*out;
    return SDB_OK;
}
