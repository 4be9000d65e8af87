/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_lazy_free.c: deletes the members of large deleted keys in background steps.
 *
 * While a snapshot is open, a range deletion takes time for each key. Other commands could not pass
 * it, because its span would reach from the key's header over other headers to the members. Members
 * without a header are unreachable, so the command only leaves a record with their id.
 *
 * That is a record of the expiry index with the time 0, so it is always due. Its value is where the
 * next step begins, which saves it from skipping the old versions of deleted members.
 */
#include <assert.h>

#include "services/protocols/resp/resp_store.h"

enum {
    LAZY_MEMBERS_MIN = 8192,
    LAZY_KEYS_MAX = 16, /* in a keyspace; it bounds the space if commands outrun the steps */
    LAZY_STEP_ENTRIES = 1024,
    LAZY_BYTES_PER_ENTRY = 256, /* a longer name counts as several entries */
    LAZY_PREFIX_SIZE = RESP_MEMBER_PREFIX_SIZE - 1 /* of all sections */
};

static sdb_status open_lazy_records(struct resp_call *call, sdb_cursor **out_cursor)
{
    const uint8_t prefix[RESP_DUE_ID_AT] = {RESP_TAG_DUE};

    assert(call->keyspaces[RESP_PRIVATE]);
    return sdb_cursor_open(call->txn, call->keyspaces[RESP_PRIVATE],
                           &(sdb_range){.prefix = {prefix, sizeof prefix}}, out_cursor);
}

sdb_status sdb__lazy_free_add(struct resp_call *call, uint64_t id, uint64_t count)
{
    uint8_t record[RESP_DUE_SIZE] = {RESP_TAG_DUE}, prefix[RESP_MEMBER_PREFIX_SIZE];
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;
    sdb_slice key;

    if (count < LAZY_MEMBERS_MIN) return SDB_END;
    TRY(open_lazy_records(call, &cursor));
    for (int i = 0; i < LAZY_KEYS_MAX && status == SDB_OK; i++)
        status = sdb_cursor_next(cursor, &key, NULL);
    sdb_cursor_close(cursor);
    if (status != SDB_END) return status == SDB_OK ? SDB_END : status;
    resp_put_ordered(record + RESP_DUE_ID_AT, id);
    resp_put_member_prefix(prefix, id, 0);
    resp_expect_expiry(call->service, 0);
    return sdb_put(call->txn, call->keyspaces[RESP_PRIVATE], (sdb_slice){record, sizeof record},
                   (sdb_slice){prefix, LAZY_PREFIX_SIZE});
}

/* Finds the first key of the range that is left for the next step. SDB_END: there is none. */
static sdb_status find_step_end(struct resp_call *call, const sdb_range *range, sdb_slice *out_key)
{
    sdb_status status;
    sdb_cursor *cursor;
    size_t cost = 0;

    TRY(sdb_cursor_open(call->txn, call->keyspaces[RESP_PRIVATE], range, &cursor));
    while ((status = sdb_cursor_next(cursor, out_key, NULL)) == SDB_OK && cost < LAZY_STEP_ENTRIES)
        cost += 1 + out_key->size / LAZY_BYTES_PER_ENTRY;
    if (status == SDB_OK) status = sdb__resp_keep(call, &call->service->key, out_key);
    sdb_cursor_close(cursor);
    return status;
}

sdb_status sdb__lazy_free_step(struct resp_call *call)
{
    uint8_t bytes[RESP_DUE_SIZE] = {0}, prefix[RESP_MEMBER_PREFIX_SIZE];
    const sdb_slice record = {bytes, sizeof bytes};
    sdb_slice lower = RESP_EMPTY, upper = RESP_EMPTY;
    sdb_range range = {.prefix = {prefix, LAZY_PREFIX_SIZE}, .lower = &lower};
    sdb_keyspace *keyspace;
    sdb_status status;

    TRY(sdb__expiry_first(call, 0, bytes, &lower));
    if (resp_get_ordered(bytes + 1)) return SDB_END;
    keyspace = call->keyspaces[RESP_PRIVATE];
    resp_put_member_prefix(prefix, resp_get_ordered(bytes + RESP_DUE_ID_AT), 0);
    status = find_step_end(call, &range, &upper);
    if (status == SDB_OK) range.upper = &upper;
    else if (status != SDB_END) return status;
    TRY(sdb_del_range(call->txn, keyspace, &range));
    return range.upper ? sdb_put(call->txn, keyspace, record, upper)
                       : sdb_del(call->txn, keyspace, record);
}
