/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blind_overwriters.c: puts into more leaves than the cache holds, which fills the change buffer.
 *
 * Each commit gives one stamp to a pair of keys that lie far apart. A put that is lost, or applied
 * out of order, makes the two differ. The activity is slow, so only a mix chooses it.
 */
#include <endian.h>
#include <inttypes.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"

enum { PAIRS = 3000, VALUE_BYTES = 300, LOAD_STRIDE = 1237, COMMITS_MAX = 400 };

static sdb_status put_pair(sdb_db *db, sdb_keyspace *keyspace, uint32_t pair)
{
    const uint64_t stamp = next_moment();
    uint8_t value[VALUE_BYTES] = {0};
    sdb_txn *txn;
    sdb_status status = sdb_txn_begin(db, SDB_TXN_BATCH, &txn);

    if (status != SDB_OK) return status;
    memcpy(value, &stamp, sizeof stamp);
    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    for (uint32_t n = pair; status == SDB_OK && n < 2 * PAIRS; n += PAIRS) {
        const uint32_t key = htobe32(n);

        status = sdb_put(txn, keyspace, slice_of(&key, sizeof key), slice_of(value, sizeof value));
    }
    if (status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

/* A leaf that was just read through the mapping must not hide the put that is then buffered. */
static bool replace_pair(struct client *client, sdb_keyspace *keyspace, uint32_t pair)
{
    const uint32_t number = htobe32(pair);
    const sdb_slice key = slice_of(&number, sizeof number);
    uint8_t before[VALUE_BYTES], after[VALUE_BYTES];
    size_t size;

    if (!SUCCEEDS(client, sdb_get_copy(keyspace, key, before, sizeof before, &size)) ||
        !SUCCEEDS(client, put_pair(client->db, keyspace, pair)) ||
        !SUCCEEDS(client, sdb_get_copy(keyspace, key, after, sizeof after, &size)))
        return false;
    if (memcmp(before, after, sizeof after) == 0)
        sim_fail("%s: pair %u has its old stamp after a commit", client->name, pair);
    return true;
}

static void overwrite_pairs(struct worker *worker)
{
    struct client *client = worker->client;
    sdb_keyspace *keyspace = find_keyspace(client, "pairs");
    const bool reads = maps_file() && world->topology == TOPOLOGY_ONE_FILE;

    for (uint64_t left = 1 + sim_below(COMMITS_MAX); keyspace && left; left--) {
        const uint32_t pair = (uint32_t)sim_below(PAIRS);

        if (reads && sim_one_in(4) ? !replace_pair(client, keyspace, pair)
                                   : !SUCCEEDS(client, put_pair(client->db, keyspace, pair)))
            return;
    }
}

/* The stamp is 0 if the key has no value. Returns false after an error. */
static bool read_stamp(struct client *client, sdb_txn *txn, sdb_keyspace *keyspace, uint32_t n,
                       uint64_t *out_stamp)
{
    const uint32_t key = htobe32(n);
    sdb_slice value;
    const sdb_status status =
        CALL(client, sdb_get(txn, keyspace, slice_of(&key, sizeof key), &value));

    *out_stamp = 0;
    if (status != SDB_OK) return status > 0;
    if (value.size != VALUE_BYTES)
        sim_fail("%s: key %u of the pairs has %zu bytes", client->name, n, value.size);
    memcpy(out_stamp, value.data, sizeof *out_stamp);
    return true;
}

static bool verify_pairs(void *model, struct client *client, uint64_t moment)
{
    sdb_keyspace *keyspace = find_keyspace(client, "pairs");
    bool is_ok = true;
    sdb_txn *txn;

    (void)model;
    (void)moment;
    if (!keyspace || !SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_READ, &txn))) return false;
    for (uint32_t pair = 0; is_ok && pair < PAIRS; pair++) {
        uint64_t first, second;

        is_ok = read_stamp(client, txn, keyspace, pair, &first) &&
                read_stamp(client, txn, keyspace, pair + PAIRS, &second);
        if (is_ok && first != second)
            sim_fail("%s: pair %u has the stamps %" PRIu64 " and %" PRIu64, client->name, pair,
                     first, second);
    }
    sdb_txn_abort(txn);
    return is_ok;
}

/* Loads the pairs out of order, which leaves room in the leaves. The invariant needs no model. */
static void *create_pairs(struct client *client)
{
    create_keyspace(client, "pairs");
    sdb_keyspace *keyspace = find_keyspace(client, "pairs");

    for (uint32_t i = 0; i < PAIRS; i++)
        if (!keyspace || !SUCCEEDS(client, put_pair(client->db, keyspace, i * LOAD_STRIDE % PAIRS)))
            sim_fail("%s: cannot load the pairs", client->name);
    return world;
}

static bool pairs_are_chosen(void)
{
    return sim_flag("blind_overwrites", 0);
}

const struct activity blind_overwriters = {
    "blind_overwriters", 1, 2, .writes = true, .needs_writable = true,
    .is_chosen = pairs_are_chosen, .create = create_pairs, .step = overwrite_pairs,
    .verify = verify_pairs};
