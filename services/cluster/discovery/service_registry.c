/* SPDX-License-Identifier: Apache-2.0 */
/*
 * service_registry.c: the leader's view of the instances, with their TTLs and health checks.
 *
 * Only changes that a reader can see are stored. Renewals and the counts towards a threshold stay
 * in memory, so a new leader starts every TTL again and keeps every health until its own probes
 * change it.
 *
 * Invariant: each change of an instance writes its service's record and the global record too, with
 * a new index, in the same commit.
 */
#include <inttypes.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/core/log.h"
#include "services/cluster/discovery/discovery.h"

struct registered_service {
    uint64_t instances, healthy;
    char key[CATALOG_KEY_MAX];
};

struct registered_instance {
    sdb_pairing_node expiry; /* first, so that a node of the heap leads here */
    struct discovery *discovery;
    struct registered_service *service;
    struct health_check *check;
    enum instance_health health;
    uint32_t ttl_ms;
    unsigned passes, failures; /* in a row; one of them is 0 */
    struct buffer record;
    char key[CATALOG_KEY_MAX];
};

static sdb_slice slice_of_key(const char *key)
{
    return (sdb_slice){key, strlen(key)};
}

static sdb_slice record_of(const struct registered_instance *entry)
{
    return (sdb_slice){entry->record.data, entry->record.size};
}

/* ---- memory ------------------------------------------------------------------------------- */

static void count_health(struct registered_instance *entry, bool is_added)
{
    uint64_t *count = entry->health == HEALTH_PASSING ? &entry->service->healthy
                                                      : &entry->discovery->unhealthy_count;

    *count = is_added ? *count + 1 : *count - 1;
}

static void restart_ttl(struct registered_instance *entry)
{
    struct discovery *discovery = entry->discovery;

    if (!entry->ttl_ms) return;
    sdb_pairing_move(&discovery->expiries, &entry->expiry,
                     sdb__leader_state_now_ms(&discovery->stored) + entry->ttl_ms);
}

static void free_if_unused(struct discovery *discovery, struct registered_service *service)
{
    if (!service || service->instances) return;
    (void)sdb_table_del(discovery->services, slice_of_key(service->key));
    sdb__mem_free(discovery->server->allocator, service);
}

static struct registered_service *find_or_add_service(struct discovery *discovery, const char *name)
{
    struct registered_service wanted = {0};
    const sdb_slice key = sdb__catalog_key(name, NULL, wanted.key);
    struct registered_service *service = sdb_table_get(discovery->services, key);

    if (service) return service;
    service = sdb__mem_alloc(discovery->server->allocator, sizeof *service);
    if (!service || sdb_table_put(discovery->services, key, service, NULL) != SDB_OK) {
        sdb__mem_free(discovery->server->allocator, service);
        return NULL;
    }
    *service = wanted;
    return service;
}

static void free_entry(struct registered_instance *entry)
{
    const sdb_allocator *allocator = entry->discovery->server->allocator;

    sdb__health_check_free(entry->check);
    sdb__buffer_done(allocator, &entry->record);
    sdb__mem_free(allocator, entry);
}

/* The caller removes it from the table, and frees it and perhaps its service. */
static void unlink_entry(struct registered_instance *entry)
{
    count_health(entry, false);
    entry->service->instances--;
    sdb_pairing_remove(&entry->discovery->expiries, &entry->expiry);
}

static void on_probe(void *context, bool has_passed, const char *reason);

/* Adds an instance, or replaces the one with its key. After a failure nothing has changed. */
static sdb_status add_entry(struct discovery *discovery, const char *service, const char *id,
                            sdb_slice record, uint64_t probe_delay_ms)
{
    const sdb_allocator *allocator = discovery->server->allocator;
    struct registered_instance *entry;
    struct catalog_instance instance;
    sdb_status status;
    void *replaced = NULL;

    TRY(sdb__catalog_decode(record, &instance));
    entry = sdb__mem_zalloc(allocator, 1, sizeof *entry);
    if (!entry) return SDB_NOMEM;
    entry->discovery = discovery;
    entry->health = instance.health;
    entry->ttl_ms = instance.ttl_ms;
    entry->service = find_or_add_service(discovery, service);
    status = entry->service
                 ? sdb__buffer_append(allocator, &entry->record, record.data, record.size)
                 : SDB_NOMEM;
    if (status == SDB_OK && instance.check.type != CHECK_NONE)
        status = sdb__health_check_new(&discovery->checker, &instance.check,
                                       probe_delay_ms % instance.check.interval_ms, on_probe, entry,
                                       &entry->check);
    if (status == SDB_OK)
        status = sdb_table_put(discovery->instances, sdb__catalog_key(service, id, entry->key),
                               entry, &replaced);
    if (status != SDB_OK) {
        free_if_unused(discovery, entry->service);
        free_entry(entry);
        return status;
    }
    entry->service->instances++;
    count_health(entry, true);
    sdb_pairing_put(&discovery->expiries, &entry->expiry, UINT64_MAX);
    restart_ttl(entry);
    if (!replaced) return SDB_OK;
    unlink_entry(replaced);
    free_entry(replaced);
    return SDB_OK;
}

static struct registered_instance *find_entry(const struct discovery *discovery,
                                              const char *service, const char *id)
{
    char key[CATALOG_KEY_MAX];

    return sdb_table_get(discovery->instances, sdb__catalog_key(service, id, key));
}

/* ---- changes ------------------------------------------------------------------------------ */

/* An empty record deletes the instance. The counts of its service are already up to date. */
static void store_change(const struct registered_instance *entry, sdb_slice record)
{
    struct discovery *discovery = entry->discovery;
    const struct registered_service *service = entry->service;
    const char global_key = CATALOG_KEY_GLOBAL;
    uint8_t numbers[24];

    discovery->index++;
    if (!service->instances && !MUTANT(removal_keeps_index))
        discovery->removal_index = discovery->index;
    sdb__leader_state_write(&discovery->stored, slice_of_key(entry->key), record);
    put_u64(numbers, discovery->index);
    put_u64(numbers + 8, service->instances);
    put_u64(numbers + 16, service->healthy);
    sdb__leader_state_write(&discovery->stored, slice_of_key(service->key),
                            (sdb_slice){numbers, service->instances ? 24 : 0});
    put_u64(numbers + 8, discovery->removal_index);
    sdb__leader_state_write(&discovery->stored, (sdb_slice){&global_key, 1},
                            (sdb_slice){numbers, 16});
    sdb__leader_state_schedule(&discovery->stored);
}

static void remove_entry(struct registered_instance *entry)
{
    (void)sdb_table_del(entry->discovery->instances, slice_of_key(entry->key));
    unlink_entry(entry);
    store_change(entry, (sdb_slice){NULL, 0});
    free_if_unused(entry->discovery, entry->service);
    free_entry(entry);
}

/* If there is no memory for a change of health, the next probe tries again. */
static void on_probe(void *context, bool has_passed, const char *reason)
{
    struct registered_instance *entry = context;
    sdb_server *server = entry->discovery->server;
    const enum instance_health health = has_passed ? HEALTH_PASSING : HEALTH_FAILING;
    struct catalog_instance instance;
    uint8_t record[CATALOG_RECORD_MAX];
    size_t size = 0;

    entry->passes = has_passed ? entry->passes + 1 : 0;
    entry->failures = has_passed ? 0 : entry->failures + 1;
    if (health == entry->health || sdb__catalog_decode(record_of(entry), &instance) != SDB_OK ||
        (entry->passes < instance.check.successes && entry->failures < instance.check.failures))
        return;
    instance.health = health;
    instance.output = reason;
    if (sdb__catalog_encode(&instance, record, &size) != SDB_OK ||
        sdb__buffer_reserve(server->allocator, &entry->record, size) != SDB_OK)
        return;
    memcpy(entry->record.data, record, size);
    entry->record.size = size;
    count_health(entry, false);
    entry->health = health;
    count_health(entry, true);
    store_change(entry, record_of(entry));
    SERVER_LOG(server, LEVEL_INFO, has_passed ? "an instance is passing" : "an instance is failing",
               LOG_TEXT("instance", entry->key + 1), LOG_TEXT("reason", reason));
}

static sdb_status check_room(const struct discovery *discovery, const char *name)
{
    char key[CATALOG_KEY_MAX];
    const struct registered_service *service =
        sdb_table_get(discovery->services, sdb__catalog_key(name, NULL, key));

    if (sdb_table_count(discovery->instances) >= discovery->max_instances)
        return FAIL(SDB_FULL, "there are already %" PRIu64 " instances (discovery.max_instances)",
                    discovery->max_instances);
    if (service && service->instances >= discovery->max_service_instances)
        return FAIL(SDB_FULL, "the service already has %" PRIu64 " instances "
                    "(discovery.max_service_instances)", discovery->max_service_instances);
    return SDB_OK;
}

/* An instance keeps its health when it registers again, unless it has moved or its check has. */
static sdb_status inherit_health(const struct registered_instance *entry,
                                 struct catalog_instance *instance)
{
    struct catalog_instance old;

    TRY(sdb__catalog_decode(record_of(entry), &old));
    if (old.port != instance->port || strcmp(old.address, instance->address) != 0 ||
        strcmp(old.check.target, instance->check.target) != 0)
        return SDB_OK;
    instance->health = old.health;
    instance->output = old.output;
    return SDB_OK;
}

sdb_status sdb__registry_put(struct discovery *discovery, const char *service, const char *id,
                             struct catalog_instance *instance)
{
    struct registered_instance *entry = find_entry(discovery, service, id);
    uint8_t record[CATALOG_RECORD_MAX];
    size_t size = 0;

    instance->health = instance->check.type == CHECK_NONE ? HEALTH_PASSING : HEALTH_STARTING;
    TRY(entry ? inherit_health(entry, instance) : check_room(discovery, service));
    TRY(sdb__catalog_encode(instance, record, &size));
    if (entry && compare_bytes(record, size, entry->record.data, entry->record.size) == 0) {
        restart_ttl(entry);
    } else {
        TRY(add_entry(discovery, service, id, (sdb_slice){record, size}, 0));
        entry = find_entry(discovery, service, id);
        store_change(entry, record_of(entry));
    }
    return sdb__catalog_decode(record_of(entry), instance);
}

bool sdb__registry_renew(struct discovery *discovery, const char *service, const char *id)
{
    struct registered_instance *entry = find_entry(discovery, service, id);

    if (entry) restart_ttl(entry);
    return entry != NULL;
}

bool sdb__registry_remove(struct discovery *discovery, const char *service, const char *id)
{
    struct registered_instance *entry = find_entry(discovery, service, id);

    if (!entry) return false;
    remove_entry(entry);
    return true;
}

/* ---- the stored state --------------------------------------------------------------------- */

static sdb_status create_registry(void *context)
{
    struct discovery *discovery = context;

    discovery->index = discovery->removal_index = 1;
    TRY(sdb_table_new(discovery->server->allocator, &discovery->instances));
    return sdb_table_new(discovery->server->allocator, &discovery->services);
}

static sdb_status restore_instance(struct discovery *discovery, sdb_slice key, sdb_slice value)
{
    char names[CATALOG_KEY_MAX] = "", *id;

    if (key.size < sizeof names) memcpy(names, key.data, key.size);
    id = strchr(names, '/');
    if (id) *id++ = '\0';
    if (!id || sdb__catalog_check_name("", slice_of_key(names + 1)) != SDB_OK ||
        sdb__catalog_check_name("", slice_of_key(id)) != SDB_OK)
        return FAIL(SDB_CORRUPT, "a key of " CATALOG_KEYSPACE " is damaged");
    /* The delay spreads the first probes over their interval. */
    return add_entry(discovery, names + 1, id, value, sdb__digest(key.data, key.size, 0));
}

static sdb_status restore_record(void *context, sdb_slice key, sdb_slice value)
{
    struct discovery *discovery = context;
    const int kind = key.size ? *(const uint8_t *)key.data : 0;
    uint64_t numbers[2];

    if (kind == CATALOG_KEY_SERVICE) return SDB_OK; /* its counts follow from the instances */
    if (kind != CATALOG_KEY_GLOBAL) return restore_instance(discovery, key, value);
    TRY(sdb__catalog_decode_numbers(value, numbers, 2));
    discovery->index = numbers[0];
    discovery->removal_index = numbers[1];
    return SDB_OK;
}

static void drop_registry(void *context)
{
    struct discovery *discovery = context;
    sdb_table_walk instances = {0}, services = {0};
    void *found;

    while (discovery->instances && sdb_table_next(discovery->instances, &instances, NULL, &found))
        free_entry(found);
    while (discovery->services && sdb_table_next(discovery->services, &services, NULL, &found))
        sdb__mem_free(discovery->server->allocator, found);
    sdb_table_free(discovery->instances);
    sdb_table_free(discovery->services);
    discovery->instances = discovery->services = NULL;
    discovery->expiries.first = NULL;
    discovery->unhealthy_count = 0;
}

static uint64_t next_expiry(void *context)
{
    const sdb_pairing_node *first = ((const struct discovery *)context)->expiries.first;

    return first ? first->rank : UINT64_MAX;
}

static void expire_first(void *context)
{
    struct discovery *discovery = context;
    struct registered_instance *entry = (struct registered_instance *)discovery->expiries.first;

    SERVER_LOG(discovery->server, LEVEL_INFO, "an instance has expired",
               LOG_TEXT("instance", entry->key + 1));
    discovery->expiry_count++;
    remove_entry(entry);
}

const struct leader_state_type sdb__registry_type = {
    CATALOG_KEYSPACE, create_registry, restore_record, drop_registry, next_expiry, expire_first};
