/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keyspace_swappers.c: the calls of sdb/txn.h. Two invariants hold in every snapshot.
 *
 * The ledger has a generation, which names one of two keyspaces, and a list with one byte for each
 * key in it. Transactions add a key, rename the keyspace, or replace it under the same name.
 *
 * Each of two counters is set to the larger one plus 1, while a record is appended to a journal.
 * Only a locking read of the other counter keeps the larger one equal to the number of records.
 */
#include <inttypes.h>
#include <sdb/txn.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"

enum { RECORD_BYTES = 700, ENTRY_BYTES_MAX = 3000 };

static const char filler[ENTRY_BYTES_MAX] = SECRET_TEXT;

struct ledger {
    sdb_txn *txn;
    sdb_keyspace *keyspace;
    uint64_t generation; /* 0: there is no keyspace yet */
};

#define CHECK(call)                                                                                \
    do {                                                                                           \
        const sdb_status checked = (call);                                                         \
        if (checked != SDB_OK) return checked;                                                     \
    } while (0)

static const char *generation_name(uint64_t generation)
{
    return generation % 2 ? "odd" : "even";
}

static sdb_status read_counter(const struct ledger *l, const char *key, bool locks, uint64_t *out)
{
    sdb_slice value;
    const sdb_status status =
        (locks ? sdb_get_for_update : sdb_get)(l->txn, l->keyspace, slice_of(key, 1), &value);

    *out = 0;
    if (status == SDB_OK) memcpy(out, value.data, sizeof *out);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status read_maximum(const struct ledger *l, bool locks, uint64_t *out)
{
    uint64_t x, y;

    CHECK(read_counter(l, "x", locks, &x));
    CHECK(read_counter(l, "y", locks, &y));
    *out = x > y ? x : y;
    return SDB_OK;
}

static sdb_status advance_counter(struct ledger *l)
{
    uint64_t next = 0;

    CHECK(read_maximum(l, true, &next));
    next++;
    CHECK(sdb_put(l->txn, l->keyspace, slice_of(sim_one_in(2) ? "x" : "y", 1),
                  slice_of(&next, sizeof next)));
    return sdb_merge(l->txn, l->keyspace, SDB_MERGE_APPEND, slice_of("j", 1),
                     slice_of(filler, RECORD_BYTES));
}

static sdb_status change_keyspace(struct ledger *l)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    const uint64_t step = l->generation ? sim_below(3) : 2, next = l->generation + step;
    const uint64_t key = ++world->last_name;
    sdb_keyspace *keyspace = NULL;

    options.engine = allows_lsm() && sim_one_in(2) ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE;
    if (l->generation)
        CHECK(sdb_txn_keyspace_open(l->txn, generation_name(l->generation), &keyspace));
    if (step == 1)
        CHECK(sdb_txn_keyspace_rename(l->txn, keyspace, generation_name(next), &keyspace));
    if (step == 2) {
        if (keyspace) CHECK(sdb_txn_keyspace_drop(l->txn, keyspace));
        CHECK(sdb_txn_keyspace_create(l->txn, generation_name(next), &options, &keyspace));
        CHECK(sdb_put(l->txn, l->keyspace, slice_of("k", 1), slice_of("", 0)));
    }
    if (step) CHECK(sdb_put(l->txn, l->keyspace, slice_of("g", 1), slice_of(&next, sizeof next)));
    CHECK(sdb_put(l->txn, keyspace, slice_of(&key, sizeof key),
                  slice_of(filler, sim_scale(0, ENTRY_BYTES_MAX))));
    return sdb_merge(l->txn, l->keyspace, SDB_MERGE_APPEND, slice_of("k", 1), slice_of("+", 1));
}

static sdb_status expect_size(const struct ledger *l, const char *key, uint64_t size)
{
    sdb_slice value = {NULL, 0};
    const sdb_status status = sdb_get(l->txn, l->keyspace, slice_of(key, 1), &value);

    if (status >= SDB_OK && value.size != size)
        sim_fail("the ledger's key %s has %zu bytes, not %" PRIu64, key, value.size, size);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status check_ledger(struct ledger *l)
{
    sdb_keyspace *keyspace;
    uint64_t count = 0;

    CHECK(read_maximum(l, false, &count));
    CHECK(expect_size(l, "j", count * RECORD_BYTES));
    if (!l->generation) return SDB_OK;
    CHECK(sdb_txn_keyspace_open(l->txn, generation_name(l->generation), &keyspace));
    CHECK(sdb_count(l->txn, keyspace, NULL, &count));
    return expect_size(l, "k", count);
}

static bool use_ledger(struct client *client, sdb_status (*work)(struct ledger *l),
                       uint64_t hold_ns)
{
    struct ledger l = {.keyspace = find_keyspace(client, "swap-ledger")};
    const unsigned flags = work == check_ledger ? SDB_TXN_READ : SDB_TXN_WRITE;
    sdb_status status;

    if (!l.keyspace || !SUCCEEDS(client, sdb_txn_begin(client->db, flags, &l.txn))) return false;
    client_sleep(client, hold_ns);
    status = read_counter(&l, "g", false, &l.generation);
    if (status == SDB_OK) status = work(&l);
    if (status == SDB_OK && flags) return SUCCEEDS(client, sdb_txn_commit(l.txn));
    sdb_txn_abort(l.txn);
    /* Another transaction may have dropped the keyspace, or taken the name. */
    if (work == change_keyspace && status > SDB_OK) return false;
    return succeeds(client, "a transaction on the ledger", status);
}

static void swap_or_check(struct worker *worker)
{
    struct client *client = worker->client;
    const uint64_t hold_ns = sim_scale(1, SIM_SECOND);

    (void)sim_await(&world->steps, SIM_SECOND);
    if (client->is_readonly || sim_one_in(3)) {
        (void)use_ledger(client, check_ledger, hold_ns);
    } else if (world->topology != TOPOLOGY_ONE_FILE || sim_one_in(2)) {
        if (use_ledger(client, advance_counter, hold_ns)) sim_count("locking reads");
    } else if (use_ledger(client, change_keyspace, hold_ns)) {
        sim_count("swapped keyspaces");
    }
}

static bool verify_ledger(void *model, struct client *client, uint64_t moment)
{
    (void)model;
    (void)moment;
    return use_ledger(client, check_ledger, 0);
}

static void *create_ledger(struct client *client)
{
    create_keyspace(client, "swap-ledger");
    return world;
}

const struct activity keyspace_swappers = {"swappers", 0, 2, .create = create_ledger,
                                           .step = swap_or_check, .verify = verify_ledger};
