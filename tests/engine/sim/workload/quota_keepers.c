/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quota_keepers.c: serializable transactions add a key to a range only if it has fewer than QUOTA.
 *
 * A range with more keys shows a phantom that validation has missed.
 */
#include <inttypes.h>

#include "tests/engine/sim/workload/activities.h"

enum { QUOTA = 2, BUCKETS = 2 };

static bool count_bucket(struct client *client, sdb_txn *txn, sdb_keyspace *quotas, uint8_t bucket,
                         uint64_t *out_count)
{
    const sdb_range range = {.prefix = slice_of(&bucket, 1)};

    if (!SUCCEEDS(client, sdb_count(txn, quotas, &range, out_count))) return false;
    if (*out_count > QUOTA)
        sim_fail("%s: serializable transactions have put %" PRIu64
                 " keys into a range with room for %d",
                 client->name, *out_count, QUOTA);
    return true;
}

static void keep_quota(struct worker *worker)
{
    struct client *client = worker->client;
    sdb_keyspace *quotas = find_keyspace(client, "quotas");
    const uint8_t key[2] = {(uint8_t)sim_below(BUCKETS), (uint8_t)sim_below(256)};
    const sdb_slice bound = slice_of(key, sizeof key);
    sdb_range range = {.prefix = slice_of(key, 1)};
    uint64_t count;
    sdb_txn *txn;
    bool is_ok;

    if (!quotas ||
        !SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, &txn)))
        return;
    *(sim_one_in(2) ? &range.lower : &range.upper) = &bound;
    is_ok = count_bucket(client, txn, quotas, key[0], &count);
    client_sleep(client, sim_scale(SIM_US, sim_one_in(10) ? SIM_SECOND : 10 * SIM_MS));
    if (is_ok)
        is_ok = count < QUOTA ? SUCCEEDS(client, sdb_put(txn, quotas, bound, slice_of("", 0)))
                              : SUCCEEDS(client, sdb_del_range(txn, quotas, &range));
    if (is_ok) (void)CALL(client, sdb_txn_commit(txn));
    sdb_txn_abort(txn); /* after a commit, it must not hit the transaction of another thread */
}

static bool verify_quotas(void *model, struct client *client, uint64_t moment)
{
    sdb_keyspace *quotas = find_keyspace(client, "quotas");
    uint64_t count;
    sdb_txn *txn;
    bool is_ok = true;

    (void)model;
    (void)moment;
    if (!quotas || !SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_READ, &txn))) return false;
    for (uint8_t bucket = 0; is_ok && bucket < BUCKETS; bucket++)
        is_ok = count_bucket(client, txn, quotas, bucket, &count);
    sdb_txn_abort(txn);
    return is_ok;
}

/* The invariant needs no model. */
static void *create_quotas(struct client *client)
{
    create_keyspace(client, "quotas");
    return world;
}

const struct activity quota_keepers = {
    "quota_keepers", 0, 1, .writes = true, .needs_writable = true, .create = create_quotas,
    .step = keep_quota, .verify = verify_quotas};
