/* SPDX-License-Identifier: Apache-2.0 */
/*
 * service_catalog.h: the stored form of services and their instances, and how to read it.
 *
 * Any thread of any node may read the catalog; it needs no leader. A consumer inside the server,
 * such as a load balancer, polls sdb__catalog_service and rescans when the index has changed.
 *
 *     "g"                  the last index, and that of the last removal of a service (u64 each)
 *     "i" SERVICE "/" ID   an instance
 *     "s" SERVICE          the index of its last change, its instances and healthy ones (u64 each)
 *
 * An instance is: version 1, health, check type, successes, failures, the numbers of tags and of
 * metadata pairs (u8 each); port and weight (u16); ttl_ms, interval_ms and timeout_ms (u32); then
 * address, check target, check output, tags, and metadata keys and values, each followed by a NUL.
 * Numbers are little-endian.
 */
#ifndef SDB_SERVICES_CLUSTER_DISCOVERY_SERVICE_CATALOG_H
#define SDB_SERVICES_CLUSTER_DISCOVERY_SERVICE_CATALOG_H

#include <sdb/kv.h>
#include <stdbool.h>

#define CATALOG_KEYSPACE "sdb/services"

enum { CATALOG_KEY_GLOBAL = 'g', CATALOG_KEY_INSTANCE = 'i', CATALOG_KEY_SERVICE = 's' };
enum {
    CATALOG_NAME_MAX = 63, /* of a service or an id: one DNS label */
    CATALOG_KEY_MAX = 2 * CATALOG_NAME_MAX + 3,
    CATALOG_MAX_TAGS = 32,
    CATALOG_MAX_META = 32,
    CATALOG_OUTPUT_MAX = 200,
    CATALOG_TEXT_MAX = 4096, /* of all strings of a registration */
    CATALOG_RECORD_MAX = CATALOG_TEXT_MAX + CATALOG_OUTPUT_MAX + 32
};

enum instance_health { HEALTH_PASSING, HEALTH_STARTING, HEALTH_FAILING };
enum check_type { CHECK_NONE, CHECK_HTTP, CHECK_TCP };

struct check_spec {
    enum check_type type;
    const char *target; /* a URL, or HOST:PORT; "" for none */
    uint32_t interval_ms, timeout_ms;
    uint8_t successes, failures; /* in a row, that change the health */
};

struct catalog_instance {
    const char *address; /* an IP address or a host name */
    uint16_t port, weight;
    uint32_t ttl_ms; /* 0: it does not expire */
    size_t tag_count, meta_count;
    const char *tags[CATALOG_MAX_TAGS];
    const char *meta[CATALOG_MAX_META][2];
    struct check_spec check;
    enum instance_health health;
    const char *output; /* why the check is failing, or "" */
};

struct catalog_service {
    uint64_t index; /* increases with each change; at least 1 */
    uint64_t instances, healthy;
};

/* Fails with SDB_INVALID, and names `what`, unless the name is a lower-case DNS label. */
sdb_status sdb__catalog_check_name(const char *what, sdb_slice name);

/* ---- encoding; the names must have passed that check -------------------------------------- */

sdb_slice sdb__catalog_key(const char *service, const char *id, char out[CATALOG_KEY_MAX]);
/* Fails with SDB_LIMIT if the strings exceed CATALOG_TEXT_MAX. */
sdb_status sdb__catalog_encode(const struct catalog_instance *instance,
                               uint8_t out[CATALOG_RECORD_MAX], size_t *out_size);
/* The strings point into `value`. Fails with SDB_CORRUPT. */
sdb_status sdb__catalog_decode(sdb_slice value, struct catalog_instance *out_instance);
/* Reads a value of `count` numbers. Fails with SDB_CORRUPT. */
sdb_status sdb__catalog_decode_numbers(sdb_slice value, uint64_t *out_numbers, size_t count);

/* ---- reading ------------------------------------------------------------------------------ */

/* One snapshot of the catalog. */
struct catalog {
    sdb_txn *txn;
    sdb_keyspace *keyspace; /* NULL if nothing was ever registered */
    uint64_t index;         /* of the last change; at least 1 */
    uint64_t removal_index; /* the index of every service that has no instance */
};

/* Close it also after a failure. */
sdb_status sdb__catalog_open(sdb_db *db, struct catalog *out_catalog);
void sdb__catalog_close(struct catalog *catalog);

/* An unknown service is one with no instances. */
sdb_status sdb__catalog_service(const struct catalog *catalog, const char *name,
                                struct catalog_service *out_service);

struct catalog_filter {
    const char *service;
    const char *id;  /* optional */
    const char *tag; /* optional; ASCII case is ignored, as in DNS */
    bool includes_unhealthy;
};

/* The arguments are borrowed during the call. A result other than SDB_OK ends the scan with it. */
typedef sdb_status catalog_instance_fn(void *context, const char *id,
                                       const struct catalog_instance *instance);
typedef sdb_status catalog_service_fn(void *context, const char *name,
                                      const struct catalog_service *service);

/* Both scan in the order of the names. */
sdb_status sdb__catalog_scan_instances(const struct catalog *catalog,
                                       const struct catalog_filter *filter,
                                       catalog_instance_fn *fn, void *context);
sdb_status sdb__catalog_scan_services(const struct catalog *catalog, catalog_service_fn *fn,
                                      void *context);

#endif
