/* SPDX-License-Identifier: Apache-2.0 */
/* rest_kv.h: reads the requests of /v1/kv, for local and for sharded keyspaces. Any thread. */
#ifndef SDB_SERVICES_PROTOCOLS_REST_REST_KV_H
#define SDB_SERVICES_PROTOCOLS_REST_REST_KV_H

#include "services/core/api.h"

#define CONTENT_BYTES "application/octet-stream"
#define MAX_TTL_SECONDS (UINT64_C(100) * 365 * 86400)

struct kv_scan_query {
    sdb_slice prefix, lower, upper; /* in the arena; `upper.data` is NULL if there is no bound */
    uint64_t limit;                 /* UINT64_MAX without one */
    bool is_reversed, keys_only, counts;
};

struct kv_change_query {
    uint64_t expiry_ms; /* 0 leaves it to the keyspace */
    bool is_delete, must_be_new;
};

sdb_status sdb__kv_read_scan_query(const struct api_request *request, struct arena *arena,
                                   struct kv_scan_query *out_query);
sdb_status sdb__kv_read_change_query(const struct api_request *request,
                                     struct kv_change_query *out_query);

/* The parts of a scan's reply. `value` may be NULL. */
#define KV_SCAN_OPENING "{\"entries\":["
void sdb__kv_write_entry(struct text_writer *out, uint64_t index, sdb_slice key,
                         const sdb_slice *value);
void sdb__kv_write_scan_end(struct text_writer *out, const struct kv_scan_query *query,
                            uint64_t count, bool has_more);

#endif
