/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wait_cancellers.c: writers whose observer (core/wait_observer.h) cancels their waits for the
 * write lock, for a turn and for priority. They hold those for a while, so that the others wait.
 *
 * A call is cancelled exactly if its observer says so, and has then committed nothing. A lock that
 * it left behind would stop the other activities.
 */
#include <sdb/share.h>

#include "index/kv/core/priority.h"
#include "index/kv/core/wait_observer.h"
#include "tests/engine/sim/workload/activities.h"

enum { PATIENCE_MAX = 30, HOLD_MAX_MS = 60, LOCK_TIMEOUT_MS = 500 };

static int lose_patience(void *calls_left)
{
    return --*(uint64_t *)calls_left == 0;
}

static sdb_status put_in_txn(sdb_db *db, sdb_keyspace *keyspace, sdb_slice key)
{
    const struct priority_request request = {.lease_ns = sim_one_in(3) ? 300 * SIM_MS : 0};
    sdb_txn *txn;

    (void)sdb__priority_request(request);
    sdb_status status = sdb_txn_begin(db, SDB_TXN_WRITE, &txn);

    (void)sdb__priority_request((struct priority_request){0});
    if (status != SDB_OK) return status;
    sim_sleep(sim_scale(SIM_MS, HOLD_MAX_MS * SIM_MS));
    status = sdb_put(txn, keyspace, key, key);
    if (status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

static sdb_status put_somehow(sdb_db *db, sdb_keyspace *keyspace, sdb_slice key)
{
    if (sim_one_in(3)) return sdb_put(NULL, keyspace, key, key);
    if (sim_one_in(2)) return put_in_txn(db, keyspace, key);
    sdb_status status = sdb_share_lock(db, LOCK_TIMEOUT_MS);

    if (status != SDB_OK) return status;
    status = put_in_txn(db, keyspace, key);
    sdb_share_unlock(db);
    return status;
}

static void require_absent(struct client *client, sdb_keyspace *keyspace, sdb_slice key)
{
    sdb_slice value;
    sdb_txn *txn;

    if (!SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_READ, &txn))) return;
    if (CALL(client, sdb_get(txn, keyspace, key, &value)) == SDB_OK)
        sim_fail("%s: a write whose wait was cancelled has committed", client->name);
    sdb_txn_abort(txn);
}

static void write_impatiently(struct worker *worker)
{
    struct client *client = worker->client;
    sdb_keyspace *keyspace = find_keyspace(client, "impatient");
    const uint64_t number = ++*(uint64_t *)worker->model;
    const sdb_slice key = slice_of(&number, sizeof number);
    uint64_t calls_left = sim_scale(1, PATIENCE_MAX);
    struct wait_observer observer = {lose_patience, .context = &calls_left};

    if (!keyspace) return;
    (void)sdb__wait_observe(&observer);
    const sdb_status status = put_somehow(client->db, keyspace, key);

    (void)sdb__wait_observe(NULL);
    if (calls_left || status != SDB_CANCELLED) {
        if (succeeds(client, "an observed write", status) && !calls_left)
            sim_fail("%s: a write went on after its wait was cancelled", client->name);
        return;
    }
    sim_count("cancelled waits");
    require_absent(client, keyspace, key);
}

/* The model is the last key. */
static void *create_impatient(struct client *client)
{
    create_keyspace(client, "impatient");
    return sim_allocate(sizeof(uint64_t));
}

static bool cancelled_waits_are_chosen(void)
{
    return world->topology == TOPOLOGY_ONE_FILE && sim_flag("cancelled_waits", 25);
}

const struct activity wait_cancellers = {
    "wait_cancellers", 1, 2, .writes = true, .needs_writable = true,
    .is_chosen = cancelled_waits_are_chosen, .create = create_impatient, .step = write_impatiently};
