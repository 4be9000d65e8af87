/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lease.c: numbers that are somebody's for a time.
 *
 * Idea: a key is a number, two bytes with the high one first; its value is the owner's name, and
 *   expires with the lease. So a number that is free has no key.
 * Invariants: I1 two who take the same number put the same key: one of them has a conflict.
 * Costs: a pass over the numbers that are taken, and a commit.
 */
#include <sdb/lease.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/txn/txn.h"

enum { KEY_SIZE = 2, OWNER_MOST = 1024, NUMBER_MOST = UINT16_MAX };

struct lease {
    sdb_keyspace *keyspace;
    sdb_slice owner;
    unsigned most;
    uint64_t ms, until_ms;
    unsigned number;
};

static sdb_slice key_of(unsigned number, uint8_t data[KEY_SIZE])
{
    put_u16(data, htobe16((uint16_t)number));
    return (sdb_slice){data, KEY_SIZE};
}

/* Finds the owner's number, or, with SDB_NOTFOUND, the lowest that is free. */
static sdb_status find(struct lease *l, sdb_cursor *cursor)
{
    sdb_slice key, owner;
    sdb_status status = sdb_cursor_first(cursor, &key, &owner);
    unsigned free_ = 0;

    for (; status == SDB_OK; status = sdb_cursor_next(cursor, &key, &owner)) {
        if (key.size != KEY_SIZE)
            return FAIL(SDB_INVALID,
                        "keyspace \"%s\" has a key of %zu bytes that is not a lease key",
                        l->keyspace->name, key.size);
        l->number = be16toh(get_u16(key.data));
        if (owner.size == l->owner.size && memcmp(owner.data, l->owner.data, owner.size) == 0)
            return SDB_OK;
        if (l->number == free_) free_++;
    }
    l->number = free_;
    return status == SDB_END ? SDB_NOTFOUND : status;
}

static sdb_status find_in(sdb_txn *txn, struct lease *l)
{
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(txn, l->keyspace, NULL, &cursor));
    status = find(l, cursor);
    sdb_cursor_close(cursor);
    return status;
}

static sdb_status take(sdb_txn *txn, void *context)
{
    struct lease *l = context;
    uint64_t now_ms = sdb__expiry_start_ms(&l->keyspace->db->expiry), old_ms;
    uint8_t data[KEY_SIZE];
    sdb_status status = find_in(txn, l);

    if (status != SDB_OK && status != SDB_NOTFOUND) return status;
    if (l->number > l->most)
        return FAIL(SDB_LIMIT,
                    status == SDB_OK ? "the owner holds number %u in keyspace \"%s\", which "
                                       "exceeds the maximum: release it first"
                                     : "all lease numbers below %u in keyspace \"%s\" are taken",
                    l->number, l->keyspace->name);
    if (status == SDB_OK) /* so that the put counts as a renewal */
        TRY(sdb_expiry_get(txn, l->keyspace, key_of(l->number, data), &old_ms));
    l->until_ms = l->ms < UINT64_MAX - now_ms ? now_ms + l->ms : UINT64_MAX;
    return sdb_put_expiring(txn, l->keyspace, key_of(l->number, data), l->owner, l->until_ms);
}

static sdb_status give(sdb_txn *txn, void *context)
{
    struct lease *l = context;
    uint8_t data[KEY_SIZE];
    sdb_status status = find_in(txn, l);

    if (status == SDB_NOTFOUND)
        return FAIL(SDB_NOTFOUND, "the owner holds no lease in keyspace \"%s\"", l->keyspace->name);
    TRY(status);
    return sdb_del(txn, l->keyspace, key_of(l->number, data));
}

/* In the caller's transaction, or in one of its own. */
static sdb_status run(sdb_txn *txn, sdb_txn_fn fn, struct lease *l)
{
    if (!l->keyspace || !l->owner.data) return FAIL(SDB_INVALID, "lease: an argument is NULL");
    if (!l->owner.size || l->owner.size > OWNER_MOST)
        return FAIL(SDB_INVALID, "a lease owner name must have 1 to %d bytes, got %zu",
                    OWNER_MOST, l->owner.size);
    return txn ? fn(txn, l) : sdb_txn_run(l->keyspace->db, SDB_TXN_WRITE, fn, l, 0);
}

sdb_status sdb_lease_take(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice owner, unsigned most,
                          uint64_t ms, unsigned *out_number, uint64_t *out_until_ms)
{
    struct lease l = {.keyspace = keyspace, .owner = owner, .most = most, .ms = ms};

    if (!out_number || !ms || most > NUMBER_MOST)
        return FAIL(SDB_INVALID, "sdb_lease_take: %s",
                    !out_number ? "out_number is NULL"
                    : !ms       ? "the lease duration must not be 0"
                                : "the maximum lease number is 65535");
    TRY(run(txn, take, &l));
    *out_number = l.number;
    if (out_until_ms) *out_until_ms = l.until_ms;
    return SDB_OK;
}

sdb_status sdb_lease_give(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice owner)
{
    struct lease l = {.keyspace = keyspace, .owner = owner};

    return run(txn, give, &l);
}
