/* SPDX-License-Identifier: Apache-2.0 */
/*
 * discovery_client.c: the caching client of sdb/discovery.h.
 *
 * The thread parses each answer once, into an immutable snapshot that the cache and all the lists
 * handed out share by reference count. After a failure it asks without an index, so that it gets an
 * answer at once, and a right one even if the database has been replaced.
 */
#include <inttypes.h>
#include <sdb/discovery.h>
#include <stdatomic.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/net/url.h"
#include "engine/text/json_fields.h"
#include "services/client/failover_client.h"
#include "services/cluster/discovery/service_catalog.h"

enum { DEFAULT_POLL_MS = 5000, MAX_POLL_MS = 600000, REPLY_MS = 2000 };
enum { MIN_PAUSE_MS = 50, MAX_PAUSE_MS = 1000 };

struct instance_snapshot {
    atomic_size_t references;
    struct arena arena;
    uint64_t digest; /* of the JSON text */
    size_t count;
    const sdb_instance **instances;
};

struct instance_list {
    sdb_instances list; /* first, so that the public part leads here */
    struct instance_snapshot *snapshot;
};

struct sdb_discovery {
    struct failover_client servers; /* for the thread */
    char path[4 * CATALOG_NAME_MAX + 64];
    uint64_t poll_ms;
    pthread_t thread;
    atomic_bool is_closing;

    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t changed;
    struct instance_snapshot *snapshot; /* NULL before the first answer */
    uint64_t version, confirmed_ms;
    sdb_status status; /* of the last request that all servers have failed, until one succeeds */
    char message[256];
};

/* ---- snapshots ---------------------------------------------------------------------------- */

static void release_snapshot(struct instance_snapshot *snapshot)
{
    if (!snapshot || atomic_fetch_sub(&snapshot->references, 1) != 1) return;
    sdb__arena_done(&snapshot->arena);
    sdb__mem_free(&sdb__mem_default, snapshot);
}

/* Allocates a pointer for each item of an array or object, which must start with `bracket`. */
static sdb_status allocate_items(struct json items, uint8_t bracket, struct arena *arena,
                                 void **out_array, size_t *out_count)
{
    struct json_steps item = {.of = items};

    if (!items.from || *items.from != bracket) return SDB_PEER;
    for (*out_count = 0; sdb__json_next(&item);) ++*out_count;
    *out_array = sdb__arena_alloc(arena, (*out_count + 1) * sizeof(void *));
    return *out_array ? SDB_OK : SDB_NOMEM;
}

static sdb_status read_text(struct json value, struct arena *arena, const char **out_text)
{
    const struct json_field field = {"", value};

    return value.from ? sdb__field_text(&field, arena, out_text) : SDB_PEER;
}

static sdb_status read_texts(struct json items, uint8_t bracket, bool takes_keys,
                             struct arena *arena, const char *const **out_texts, size_t *out_count)
{
    struct json_steps item = {.of = items};
    void *texts = NULL;

    TRY(allocate_items(items, bracket, arena, &texts, out_count));
    for (const char **text = texts; sdb__json_next(&item); text++)
        TRY(read_text(takes_keys ? item.key : item.value, arena, text));
    *out_texts = texts;
    return SDB_OK;
}

static sdb_status read_instance(struct json object, struct arena *arena, sdb_instance *out)
{
    const struct json meta = json_member(object, "meta");
    const char *health = "";
    uint64_t port = 0, weight = 0;

    TRY(read_text(json_member(object, "id"), arena, &out->id));
    TRY(read_text(json_member(object, "address"), arena, &out->address));
    TRY(read_text(json_member(object, "health"), arena, &health));
    TRY(sdb__reply_number(object, "port", &port));
    TRY(sdb__reply_number(object, "weight", &weight));
    out->is_healthy = strcmp(health, "passing") == 0;
    out->port = (uint16_t)port;
    out->weight = (uint16_t)weight;
    TRY(read_texts(json_member(object, "tags"), '[', false, arena, &out->tags,
                   &out->tag_count));
    TRY(read_texts(meta, '{', true, arena, &out->meta_keys, &out->meta_count));
    return read_texts(meta, '{', false, arena, &out->meta_values, &out->meta_count);
}

static sdb_status read_instances(struct json array, struct instance_snapshot *snapshot)
{
    struct json_steps item = {.of = array};
    void *pointers = NULL;

    TRY(allocate_items(array, '[', &snapshot->arena, &pointers, &snapshot->count));
    snapshot->instances = pointers;
    snapshot->digest = sdb__digest(array.from, json_size(array), 0);
    for (size_t i = 0; sdb__json_next(&item); i++) {
        sdb_instance *instance = sdb__arena_alloc(&snapshot->arena, sizeof *instance);

        if (!instance) return SDB_NOMEM;
        TRY(read_instance(item.value, &snapshot->arena, instance));
        snapshot->instances[i] = instance;
    }
    return SDB_OK;
}

static sdb_status read_snapshot(struct json reply, struct instance_snapshot **out_snapshot)
{
    struct instance_snapshot *snapshot = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *snapshot);
    sdb_status status = SDB_NOMEM;

    if (snapshot) {
        atomic_init(&snapshot->references, 1);
        snapshot->arena.allocator = &sdb__mem_default;
        status = read_instances(json_member(reply, "instances"), snapshot);
    }
    if (status == SDB_OK) {
        *out_snapshot = snapshot;
        return SDB_OK;
    }
    release_snapshot(snapshot);
    return status == SDB_NOMEM ? FAIL(status, "out of memory")
                               : FAIL(SDB_PEER, "the server's list of instances is malformed");
}

/* ---- the thread --------------------------------------------------------------------------- */

static int is_closing(void *context)
{
    return atomic_load(&((sdb_discovery *)context)->is_closing);
}

/* Takes over the snapshot, which is NULL after a failure. */
static void publish(sdb_discovery *discovery, sdb_status status, struct instance_snapshot *snapshot)
{
    struct instance_snapshot *old;

    (void)pthread_mutex_lock(&discovery->lock);
    old = discovery->snapshot;
    if (snapshot ? !old || old->digest != snapshot->digest || discovery->status != SDB_OK
                 : old && discovery->status == SDB_OK)
        discovery->version++;
    discovery->status = status;
    if (snapshot) {
        discovery->snapshot = snapshot;
        discovery->confirmed_ms = sdb__failover_now_ms();
        release_snapshot(old);
    } else {
        (void)snprintf(discovery->message, sizeof discovery->message, "%s", sdb_errmsg());
    }
    (void)pthread_cond_broadcast(&discovery->changed);
    (void)pthread_mutex_unlock(&discovery->lock);
}

static sdb_status poll_server(sdb_discovery *discovery, uint64_t *index)
{
    char target[sizeof discovery->path + 64];
    struct failover_call call = {"GET", target,
                                 .timeout_ms = (*index ? discovery->poll_ms : 0) + REPLY_MS};
    struct instance_snapshot *snapshot = NULL;

    (void)snprintf(target, sizeof target, "%s&wait_ms=%" PRIu64 "&index=%" PRIu64, discovery->path,
                   discovery->poll_ms, *index);
    TRY(sdb__failover_ask(&discovery->servers, discovery->servers.current, &call));
    TRY(sdb__reply_number(call.reply, "index", index));
    TRY(read_snapshot(call.reply, &snapshot));
    publish(discovery, SDB_OK, snapshot);
    return SDB_OK;
}

static void *follow_service(void *context)
{
    sdb_discovery *discovery = context;
    struct failover_client *servers = &discovery->servers;
    uint64_t index = 0, pause_ms = MIN_PAUSE_MS, random = sdb__random_seed();
    size_t failures = 0;

    sdb__thread_introduce("sdb-discovery", false);
    while (!is_closing(discovery)) {
        const sdb_status status = poll_server(discovery, &index);

        if (status == SDB_OK) {
            failures = 0;
            pause_ms = MIN_PAUSE_MS;
            continue;
        }
        index = 0;
        servers->current = (servers->current + 1) % servers->count;
        if (++failures % servers->count) continue;
        publish(discovery, status, NULL);
        (void)sdb__failover_sleep(servers, pause_ms / 2 + random_below(&random, pause_ms / 2));
        pause_ms = 2 * pause_ms < MAX_PAUSE_MS ? 2 * pause_ms : MAX_PAUSE_MS;
    }
    return NULL;
}

/* ---- the handle --------------------------------------------------------------------------- */

static sdb_status set_up(sdb_discovery *discovery, const char *urls, const char *service,
                         const sdb_discovery_options *options)
{
    char tag[3 * CATALOG_NAME_MAX + 1] = "";

    TRY(sdb__catalog_check_name("a service name", (sdb_slice){service, strlen(service)}));
    if (options->tag && (!*options->tag || strlen(options->tag) > CATALOG_NAME_MAX))
        return FAIL(SDB_INVALID, "a tag must have 1 to %d bytes", CATALOG_NAME_MAX);
    if (options->poll_ms > MAX_POLL_MS)
        return FAIL(SDB_INVALID, "poll_ms may be at most %d", MAX_POLL_MS);
    if (options->tag) (void)sdb__url_encode(options->tag, strlen(options->tag), tag);
    (void)snprintf(discovery->path, sizeof discovery->path, "/v1/services/%s?all=%d%s%s", service,
                   options->includes_unhealthy != 0, *tag ? "&tag=" : "", tag);
    discovery->poll_ms = options->poll_ms ? options->poll_ms : DEFAULT_POLL_MS;
    TRY(sdb__failover_init(&discovery->servers, urls, options->client));
    discovery->servers.options.is_cancelled = is_closing;
    discovery->servers.options.context = discovery;
    if (sdb__thread_start(&discovery->thread, follow_service, discovery)) return SDB_OK;
    return sdb__thread_fail("service discovery");
}

static void free_handle(sdb_discovery *discovery)
{
    sdb__failover_done(&discovery->servers);
    release_snapshot(discovery->snapshot);
    (void)pthread_cond_destroy(&discovery->changed);
    (void)pthread_mutex_destroy(&discovery->lock);
    sdb__mem_free(&sdb__mem_default, discovery);
}

sdb_status sdb_discovery_open(const char *urls, const char *service,
                              const sdb_discovery_options *options, sdb_discovery **out_discovery)
{
    sdb_discovery_options own = {0};
    sdb_discovery *discovery;
    sdb_status status;

    if (!urls || !service || !out_discovery || (options && options->size < sizeof options->size))
        return FAIL(SDB_INVALID, "sdb_discovery_open: an argument is NULL, or the size of the "
                                 "options is not set");
    if (options) memcpy(&own, options, options->size < sizeof own ? options->size : sizeof own);
    discovery = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *discovery);
    if (!discovery || !sdb__cond_init(&discovery->changed)) {
        sdb__mem_free(&sdb__mem_default, discovery);
        return SDB_NOMEM;
    }
    (void)pthread_mutex_init(&discovery->lock, NULL);
    status = set_up(discovery, urls, service, &own);
    if (status == SDB_OK)
        *out_discovery = discovery;
    else
        free_handle(discovery);
    return status;
}

void sdb_discovery_close(sdb_discovery *discovery)
{
    if (!discovery) return;
    atomic_store(&discovery->is_closing, true);
    (void)pthread_join(discovery->thread, NULL);
    free_handle(discovery);
}

static sdb_status wait_for_version(sdb_discovery *discovery, uint64_t after_version,
                                   uint64_t timeout_ms)
{
    const uint64_t century_ms = UINT64_C(100) * 365 * 86400000;
    const uint64_t deadline_ns =
        sdb__clock_now_ns() + (timeout_ms < century_ms ? timeout_ms : century_ms) * 1000000;

    for (bool has_time = true; discovery->version <= after_version;) {
        const bool has_only_failed = !discovery->snapshot && discovery->status != SDB_OK;

        if (has_only_failed && !sdb__failover_is_transient(discovery->status))
            return FAIL(discovery->status, "%s", discovery->message);
        if (!has_time)
            return FAIL(SDB_TIMEOUT, "no new list of instances within %" PRIu64 " ms%s%s",
                        timeout_ms, has_only_failed ? ": " : "",
                        has_only_failed ? discovery->message : "");
        has_time = sdb__cond_wait_until(&discovery->changed, &discovery->lock, deadline_ns);
    }
    return SDB_OK;
}

sdb_status sdb_discovery_get(sdb_discovery *discovery, uint64_t after_version, uint64_t timeout_ms,
                             sdb_instances **out_list)
{
    struct instance_list *copy;
    sdb_status status;

    if (!discovery || !out_list) return FAIL(SDB_INVALID, "sdb_discovery_get: an argument is NULL");
    copy = sdb__mem_alloc(&sdb__mem_default, sizeof *copy);
    if (!copy) return SDB_NOMEM;
    (void)pthread_mutex_lock(&discovery->lock);
    status = wait_for_version(discovery, after_version, timeout_ms);
    if (status == SDB_OK) {
        copy->snapshot = discovery->snapshot;
        atomic_fetch_add(&copy->snapshot->references, 1);
        copy->list = (sdb_instances){discovery->version, discovery->status != SDB_OK,
                                     sdb__failover_now_ms() - discovery->confirmed_ms,
                                     copy->snapshot->count, copy->snapshot->instances};
        *out_list = &copy->list;
    }
    (void)pthread_mutex_unlock(&discovery->lock);
    if (status != SDB_OK) sdb__mem_free(&sdb__mem_default, copy);
    return status;
}

void sdb_instances_free(sdb_instances *list)
{
    if (!list) return;
    release_snapshot(((struct instance_list *)list)->snapshot);
    sdb__mem_free(&sdb__mem_default, list);
}
