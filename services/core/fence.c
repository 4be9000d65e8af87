/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fence.c: checks fencing tokens in the transaction of the write that they protect.
 *
 * A check reads one key and guards it, so the commit conflicts if the key has changed since the
 * snapshot. Grants, releases and expiries are commits to the holder's key. The commit order thus
 * decides whether a write came before the end of its lease, and no clock is involved.
 */
#include "services/core/fence.h"

#include <inttypes.h>
#include <sdb/fence.h>
#include <sdb/lock_table.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "engine/text/json_fields.h"
#include "index/kv/core/txn_state.h"
#include "index/model/model.h"

enum { MAX_FENCES = 16 };

struct fence {
    sdb_keyspace *keyspace;
    char key_bytes[SDB_LOCK_KEY_MAX];
    sdb_slice key, value; /* the value is empty if the key is absent */
};

static sdb_status read_guarded(sdb_txn *txn, const char *keyspace, unsigned open_flags,
                               const char *name, struct fence *fence)
{
    sdb_status status;

    if (!txn || (txn->flags & (SDB_TXN_WRITE | SDB_TXN_BATCH)) != SDB_TXN_WRITE)
        return FAIL(SDB_INVALID, "a fencing token needs a transaction with SDB_TXN_WRITE");
    fence->key.data = fence->key_bytes;
    TRY(sdb_lock_holder_key(name, fence->key_bytes, &fence->key.size));
    status = sdb_keyspace_open(txn->db, keyspace, open_flags, &fence->keyspace);
    if (status == SDB_OK && !MUTANT(fence_not_checked_at_commit))
        status = sdb__model_guard(txn, fence->keyspace, fence->key, fence->key);
    if (status == SDB_OK) status = sdb_get(txn, fence->keyspace, fence->key, &fence->value);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb_fence_check(sdb_txn *txn, const char *name, uint64_t token)
{
    struct fence fence = {0};
    sdb_status status;

    TRY(read_guarded(txn, LOCKS_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, name, &fence));
    status = sdb_lock_holder_check(fence.value, token);
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "lock \"%s\"", name);
}

sdb_status sdb_fence_advance(sdb_txn *txn, const char *name, uint64_t token)
{
    struct fence fence = {0};
    uint8_t bytes[sizeof token];
    uint64_t highest;

    if (!token) return FAIL(SDB_INVALID, "a fencing token may not be 0");
    TRY(read_guarded(txn, FENCES_KEYSPACE, 0, name, &fence));
    if (fence.value.size && fence.value.size != sizeof bytes)
        return FAIL(SDB_CORRUPT, "the record of fence \"%s\" is damaged", name);
    highest = fence.value.size ? get_u64(fence.value.data) : 0;
    if (token < highest)
        return FAIL(SDB_DENIED, "lock \"%s\": fencing token %" PRIu64 " is stale: token %" PRIu64
                    " has already written", name, token, highest);
    if (token == highest) return SDB_OK;
    put_u64(bytes, token);
    return sdb_put(txn, fence.keyspace, fence.key, (sdb_slice){bytes, sizeof bytes});
}

bool sdb__fence_is_requested(const struct http_request *http)
{
    return http_request_header(http, FENCE_HEADER) ||
           http_request_header(http, EXTERNAL_FENCE_HEADER);
}

/* Checks one NAME=TOKEN, which may have blanks around it. */
static sdb_status check_item(sdb_txn *txn, const char *item, size_t size, bool is_external)
{
    const char *end = item + size, *digits;
    char name[3 * SDB_LOCK_NAME_MAX + 1];
    int64_t token;

    item += strspn(item, " \t");
    while (end > item && (end[-1] == ' ' || end[-1] == '\t')) end--;
    for (digits = end; digits > item && digits[-1] != '=';) digits--;
    size = (size_t)(digits - item);
    if (size < 2 || size > sizeof name ||
        !sdb__fields_decode_integer(digits, (size_t)(end - digits), &token) || token <= 0 ||
        sdb__url_decode(item, size - 1, false, name, &size) != SDB_OK || strlen(name) != size)
        return FAIL(SDB_INVALID, "the header %s must be NAME=TOKEN, with a percent-encoded lock "
                    "name and a positive number", is_external ? "Sdb-External-Fence" : "Sdb-Fence");
    return is_external ? sdb_fence_advance(txn, name, (uint64_t)token)
                       : sdb_fence_check(txn, name, (uint64_t)token);
}

sdb_status sdb__fence_check_request(const struct http_request *http, sdb_txn *txn)
{
    unsigned count = 0;

    for (size_t i = 0; i < http->header_count; i++) {
        const bool is_external = strcmp(http->headers[i].name, EXTERNAL_FENCE_HEADER) == 0;
        const char *item = http->headers[i].value;

        if (!is_external && strcmp(http->headers[i].name, FENCE_HEADER) != 0) continue;
        do {
            const size_t size = strcspn(item, ",");

            if (++count > MAX_FENCES)
                return FAIL(SDB_INVALID, "a request may have at most %d fencing tokens",
                            MAX_FENCES);
            TRY(check_item(txn, item, size, is_external));
            item += size;
        } while (*item++);
    }
    return SDB_OK;
}
