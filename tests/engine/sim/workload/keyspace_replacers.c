/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keyspace_replacers.c: creates and drops keyspaces beside snapshots that use them.
 *
 * One transaction fills a new keyspace and makes a pointer key name it. The keyspace that it named
 * before is then dropped. In every snapshot, the pointer leads to a keyspace with all its keys.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"

enum { NAME_BYTES = 24, KEYS = 20, PADDING_BYTES = 3000 };

/* Sets `out_name` to "" if there is no pointer yet. */
static bool read_pointer(struct client *client, sdb_txn *txn, char out_name[NAME_BYTES])
{
    sdb_keyspace *pointers = find_keyspace(client, "pointers");
    sdb_slice value;
    const sdb_status status =
        pointers ? CALL(client, sdb_get(txn, pointers, slice_of("p", 1), &value)) : SDB_IO;

    if (status != SDB_OK) value = slice_of("", 0);
    (void)snprintf(out_name, NAME_BYTES, "%.*s", (int)value.size, (const char *)value.data);
    return status >= 0;
}

static bool check_snapshot(struct client *client, uint64_t hold_ns)
{
    sdb_keyspace *keyspace;
    char name[NAME_BYTES];
    sdb_status status;
    uint64_t count = KEYS;
    sdb_txn *txn;

    if (!SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_READ, &txn))) return false;
    status =
        !read_pointer(client, txn, name) ? SDB_IO
        : !name[0]
            ? SDB_END
            : CALL(client, sdb_keyspace_open(client->db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    if (status == SDB_NOTFOUND && !client->is_live)
        sim_fail("%s: the keyspace %s is missing", client->name, name);
    if (status == SDB_OK) {
        client_sleep(client, hold_ns);
        status = CALL(client, sdb_count(txn, keyspace, NULL, &count));
        if (status > 0 || (status == SDB_OK && count != KEYS))
            sim_fail("%s: a snapshot counts %" PRIu64 " keys in %s, not %d: %s", client->name,
                     count, name, KEYS, sdb_status_name(status));
    }
    sdb_txn_abort(txn);
    return status >= 0;
}

static bool fill_and_point(struct client *client, sdb_keyspace *keyspace, char out_old[NAME_BYTES])
{
    static const char padding[PADDING_BYTES];
    const char *name = sdb_keyspace_name(keyspace);
    sdb_keyspace *pointers = find_keyspace(client, "pointers");
    bool is_ok = true;
    sdb_txn *txn;

    if (!pointers || !SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_WRITE, &txn)))
        return false;
    for (uint8_t key = 0; is_ok && key < KEYS; key++)
        is_ok = SUCCEEDS(client, sdb_put(txn, keyspace, slice_of(&key, 1),
                                         slice_of(padding, sim_scale(0, PADDING_BYTES))));
    if (is_ok && read_pointer(client, txn, out_old) &&
        SUCCEEDS(client, sdb_put(txn, pointers, slice_of("p", 1), slice_of(name, strlen(name)))))
        return SUCCEEDS(client, sdb_txn_commit(txn));
    sdb_txn_abort(txn);
    return false;
}

static void replace_keyspace(struct client *client)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    char name[NAME_BYTES];
    sdb_keyspace *keyspace;

    options.engine = allows_lsm() && sim_one_in(2) ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE;
    (void)snprintf(name, sizeof name, "scratch%" PRIu64, ++world->last_name);
    if (CALL(client, sdb_keyspace_make(client->db, name, &options, &keyspace)) != SDB_OK) return;
    if (!fill_and_point(client, keyspace, name) || !name[0]) return;
    keyspace = find_keyspace(client, name);
    if (keyspace && CALL(client, sdb_keyspace_drop(keyspace)) == SDB_OK)
        sim_count("dropped keyspaces");
}

static void replace_or_check(struct worker *worker)
{
    (void)sim_await(&world->steps, SIM_SECOND);
    if (!worker->client->is_readonly && sim_one_in(2)) replace_keyspace(worker->client);
    else (void)check_snapshot(worker->client, sim_scale(SIM_MS, 2 * SIM_SECOND));
}

static bool verify_pointer(void *model, struct client *client, uint64_t moment)
{
    (void)model;
    (void)moment;
    return check_snapshot(client, 0);
}

/* The invariant needs no model. */
static void *create_pointer(struct client *client)
{
    create_keyspace(client, "pointers");
    return world;
}

const struct activity keyspace_replacers = {"replacers", 0, 1, .create = create_pointer,
                                            .step = replace_or_check, .verify = verify_pointer};
