/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filter_users.c: a compaction filter runs beside the writers of its entries.
 *
 * Each slot has an item and a guard, which says whether the item is live. The filter marks an
 * unmarked item without reading anything, and removes a marked one whose guard says that it is
 * dead. A writer replaces both, or changes only the guard. A live guard must always find the item
 * that has its stamp.
 */
#include <errno.h>
#include <inttypes.h>
#include <sdb/compaction_filter.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"

enum { SLOTS = 8, GUARD = 'g', ITEM = 'i' };

/* All 0 if the key has no value. */
struct record {
    uint64_t stamp;
    uint64_t is_set;  /* a guard's item is live; an item is marked */
    uint64_t version; /* of a guard: each write has another */
};

struct slot {
    struct record guard, item;
};

static bool is_cleared; /* in this process */

static sdb_status get_record(sdb_txn *txn, sdb_keyspace *keyspace, uint8_t kind, uint8_t number,
                             struct record *out_record)
{
    const uint8_t key[2] = {kind, number};
    sdb_slice value;
    const sdb_status status = sdb_get(txn, keyspace, slice_of(key, sizeof key), &value);

    *out_record = (struct record){0};
    if (status != SDB_OK) return status < SDB_OK ? status : SDB_OK;
    if (value.size != sizeof *out_record) sim_fail("a filtered record has %zu bytes", value.size);
    memcpy(out_record, value.data, value.size);
    return SDB_OK;
}

static sdb_status put_record(sdb_txn *txn, sdb_keyspace *keyspace, uint8_t kind, uint8_t number,
                             struct record record)
{
    const uint8_t key[2] = {kind, number};

    return sdb_put(txn, keyspace, slice_of(key, sizeof key), slice_of(&record, sizeof record));
}

static sdb_status get_slot(sdb_txn *txn, sdb_keyspace *keyspace, uint8_t number, struct slot *out)
{
    sdb_status status = get_record(txn, keyspace, GUARD, number, &out->guard);

    if (status == SDB_OK) status = get_record(txn, keyspace, ITEM, number, &out->item);
    if (status == SDB_OK && out->guard.is_set && out->item.stamp != out->guard.stamp)
        sim_fail("filtered slot %u is live with the stamp %" PRIu64 ", but its item has %" PRIu64,
                 number, out->guard.stamp, out->item.stamp);
    return status;
}

static sdb_status filter_item(void *keyspace, sdb_txn *txn, sdb_slice key, sdb_slice value,
                              sdb_compaction_decision *decision)
{
    const uint8_t *name = key.data;
    struct record item, guard;

    if (sim_one_in(4)) sim_sleep(sim_scale(SIM_US, 30 * SIM_MS));
    if (is_cleared) sim_fail("the compaction filter runs after it was cleared");
    if (name[0] != ITEM) return SDB_OK;
    memcpy(&item, value.data, sizeof item);
    if (!item.is_set) {
        item.is_set = true;
        return sdb_compaction_change(decision, slice_of(&item, sizeof item));
    }
    const sdb_status status = get_record(txn, keyspace, GUARD, name[1], &guard);

    if (status != SDB_OK || guard.is_set) return status;
    sdb_compaction_remove(decision);
    sim_count("filter removals");
    return SDB_OK;
}

/* Replaces a slot, or kills or revives its item. */
static sdb_status change_slot(sdb_txn *txn, void *keyspace)
{
    const uint8_t number = (uint8_t)sim_below(SLOTS);
    const uint64_t moment = next_moment();
    struct slot slot;
    sdb_status status = get_slot(txn, keyspace, number, &slot);

    if (status != SDB_OK) return status;
    if (slot.item.stamp && !sim_one_in(4))
        return put_record(txn, keyspace, GUARD, number,
                          (struct record){slot.item.stamp, !slot.guard.is_set, moment});
    status = put_record(txn, keyspace, ITEM, number, (struct record){.stamp = moment});
    if (status != SDB_OK) return status;
    return put_record(txn, keyspace, GUARD, number, (struct record){moment, true, moment});
}

static bool read_slots(struct client *client, sdb_keyspace *keyspace, struct slot out_slots[SLOTS])
{
    bool is_ok = true;
    sdb_txn *txn;

    if (!SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_READ, &txn))) return false;
    for (uint8_t i = 0; is_ok && i < SLOTS; i++)
        is_ok = SUCCEEDS(client, get_slot(txn, keyspace, i, &out_slots[i]));
    sdb_txn_abort(txn);
    return is_ok;
}

/* A pass that skips nothing removes each item that was dead and marked throughout. */
static void run_pass(struct client *client, sdb_keyspace *keyspace, uint64_t skipped)
{
    sdb_compaction_filter_stats stats = {.size = sizeof stats};
    struct slot before[SLOTS], after[SLOTS];

    if (!read_slots(client, keyspace, before) ||
        !SUCCEEDS(client, sdb_compaction_filter_run(keyspace, NULL, NULL, NULL)) ||
        !SUCCEEDS(client, sdb_compaction_filter_stat(keyspace, &stats)) ||
        !read_slots(client, keyspace, after))
        return;
    if (stats.skipped != skipped || (world->faults & FAULT_DISK)) return;
    for (unsigned i = 0; i < SLOTS; i++)
        if (before[i].item.is_set && !before[i].guard.is_set && after[i].item.stamp &&
            before[i].guard.version == after[i].guard.version)
            sim_fail("%s: a pass has left the dead item of slot %u", client->name, i);
}

static void set_filter(struct client *client, sdb_keyspace *keyspace)
{
    sdb_compaction_filter_options options = SDB_COMPACTION_FILTER_OPTIONS_INIT;

    options.interval_ms = sim_scale(20, 2000);
    options.bytes_per_second = sim_one_in(3) ? sim_scale(1000, 100000) : 0;
    is_cleared = false;
    sdb_status status = sdb_compaction_filter_set(keyspace, filter_item, keyspace, &options);

    if (status == SDB_NOMEM && sdb_errno() == EAGAIN) { /* the system refuses the thread */
        options.flags = SDB_COMPACTION_FILTER_MANUAL;
        status = sdb_compaction_filter_set(keyspace, filter_item, keyspace, &options);
    }
    (void)succeeds(client, "sdb_compaction_filter_set", status);
}

static void clear_filter(sdb_keyspace *keyspace)
{
    REQUIRE(sdb_compaction_filter_clear(keyspace));
    is_cleared = true;
}

static void use_filter(struct worker *worker)
{
    sdb_compaction_filter_stats stats = {.size = sizeof stats};
    struct client *client = worker->client;
    sdb_keyspace *keyspace = find_keyspace(client, "filtered");
    struct slot slots[SLOTS];

    if (!keyspace) return;
    worker->state = keyspace;
    const sdb_status status = CALL(client, sdb_compaction_filter_stat(keyspace, &stats));

    if (status == SDB_NOTFOUND || sim_one_in(16)) set_filter(client, keyspace);
    else if (status == SDB_OK && sim_one_in(4)) run_pass(client, keyspace, stats.skipped);
    for (uint64_t left = sim_scale(1, 8); left; left--)
        if (!SUCCEEDS(client, sdb_txn_run(client->db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE,
                                          change_slot, keyspace, 500)))
            return;
    (void)read_slots(client, keyspace, slots);
    if (sim_one_in(16)) clear_filter(keyspace);
}

/* On one file, sdb_close may meet a running filter. Replicas are compared when nothing writes. */
static void leave_filter(struct worker *worker)
{
    if (worker->state && (world->topology != TOPOLOGY_ONE_FILE || sim_one_in(2)))
        clear_filter(worker->state);
}

static bool verify_slots(void *model, struct client *client, uint64_t moment)
{
    sdb_keyspace *keyspace = find_keyspace(client, "filtered");
    struct slot slots[SLOTS];

    (void)model;
    (void)moment;
    return keyspace && read_slots(client, keyspace, slots);
}

/* The invariant needs no model. */
static void *create_slots(struct client *client)
{
    create_keyspace(client, "filtered");
    return world;
}

static bool filters_are_chosen(void)
{
    return sim_flag("compaction_filters", 30);
}

const struct activity filter_users = {
    "filter_users", 1, 1, .writes = true, .needs_writable = true, .is_chosen = filters_are_chosen,
    .create = create_slots, .step = use_filter, .leave = leave_filter, .verify = verify_slots};
