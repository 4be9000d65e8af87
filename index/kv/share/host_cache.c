/* SPDX-License-Identifier: Apache-2.0 */
/* host_cache.c: the owner fills the read cache with what guests ask for. See read_cache.h. */
#include "index/kv/core/range.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/share/share_host.h"

int sdb__host_cache_fd(struct host *host)
{
    int fd;

    (void)pthread_mutex_lock(&host->cache_mutex);
    if (!host->cache) host->cache = sdb__read_cache_create(&host->cache_memory);
    fd = host->cache_memory.fd;
    (void)pthread_mutex_unlock(&host->cache_mutex);
    return fd;
}

/* Adds the next part after the `*count` that the record has. */
static void add_record_part(struct cache_record *record, unsigned *count, struct bytes part)
{
    const size_t start = *count ? record->ends[*count - 1] : 0;

    if (part.size) memcpy(record->data + start, part.data, part.size);
    record->ends[(*count)++] = (uint16_t)(start + part.size);
}

/* False if the record does not get the value of `key`. */
static bool scan_cache_group(struct scan *scan, struct bytes key, struct cache_record *record)
{
    uint8_t first[CACHE_GROUP_KEY_SIZE], group[CACHE_GROUP_KEY_SIZE];
    uint8_t end[CACHE_GROUP_KEY_SIZE + 1] = {0};
    const unsigned wanted = cache_group_of(key.data, first);
    const struct bytes none = {NULL, 0};
    struct bytes value = none;
    bool has_value = false;
    unsigned count = 0;
    sdb_status status;

    memcpy(end, first, sizeof first);
    end[CACHE_GROUP_KEY_SIZE - 1] |= CACHE_GROUP_KEYS - 1;
    add_record_part(record, &count, (struct bytes){first, sizeof first});
    sdb__scan_limit(scan, NULL, &(struct bytes){end, sizeof end});
    status = sdb__scan_seek(scan, (struct bytes){first, sizeof first}, false);
    while (status == SDB_OK && scan->key.size == CACHE_GROUP_KEY_SIZE) {
        const unsigned place = cache_group_of(scan->key.data, group);

        if (memcmp(group, first, sizeof first) != 0 || count > place + 1 ||
            (!has_value && sdb__scan_value(scan, NULL, &value) != SDB_OK))
            break;
        while (count <= place) add_record_part(record, &count, none);
        add_record_part(record, &count, value.size <= CACHE_GROUP_VALUE_MAX ? value : none);
        if (count > CACHE_GROUP_KEYS) break;
        has_value = sdb__scan_step(scan, false, &value);
        if (!has_value) status = sdb__scan_next(scan);
    }
    sdb__scan_rest(scan);
    while (count <= CACHE_GROUP_KEYS) add_record_part(record, &count, none);
    return record->ends[wanted] < record->ends[wanted + 1];
}

static void add_to_cache(struct host *host, const struct cache_record *record)
{
    (void)pthread_mutex_lock(&host->cache_mutex);
    sdb__read_cache_add(host->cache, record);
    (void)pthread_mutex_unlock(&host->cache_mutex);
}

/* Adds the missing groups of the keys that differ from that of `record` in the last byte. */
static void cache_nearby_groups(struct request *r, sdb_keyspace *keyspace,
                                struct cache_record *record)
{
    struct host *host = r->session->host;
    uint8_t first[CACHE_GROUP_KEY_SIZE];
    const struct bytes key = {first, sizeof first};

    memcpy(first, record->data, sizeof first);
    for (unsigned last = 0; last <= UINT8_MAX; last += CACHE_GROUP_KEYS) {
        first[sizeof first - 1] = (uint8_t)last;
        if (sdb__read_cache_has_group(host->cache, record->keyspace, key)) continue;
        (void)scan_cache_group(sdb__request_scan(r, keyspace), key, record);
        if (record->ends[CACHE_GROUP_KEYS] > key.size) add_to_cache(host, record);
    }
}

void sdb__host_cache_value(struct request *r, sdb_keyspace *keyspace, struct bytes key,
                           struct bytes value)
{
    const struct snapshot *snapshot = &r->served->txn->snapshot;
    const struct cache_key k = {keyspace->tree.id, key, snapshot->commit};
    struct host *host = r->session->host;
    struct cache_record record;
    unsigned count = 0;

    if (!host->cache || r->session->is_local || snapshot->now_ms || !value.size ||
        key.size + value.size > CACHE_RECORD_BYTES || !sdb__read_cache_is_current(host->cache, &k))
        return;
    memset(&record, 0, offsetof(struct cache_record, data));
    record.commit = k.commit;
    record.keyspace = k.keyspace;
    record.is_group = key.size == CACHE_GROUP_KEY_SIZE && value.size <= CACHE_GROUP_VALUE_MAX &&
                      !keyspace->lsm &&
                      scan_cache_group(sdb__request_scan(r, keyspace), key, &record);
    if (!record.is_group) {
        add_record_part(&record, &count, key);
        add_record_part(&record, &count, value);
    }
    add_to_cache(host, &record);
    /* Reading ahead pays while keys are dense, and it displaces nothing. */
    if (record.is_group && record.ends[CACHE_GROUP_KEYS] > key.size + value.size &&
        host->cache->head < CACHE_RING_BYTES)
        cache_nearby_groups(r, keyspace, &record);
}
