/* SPDX-License-Identifier: Apache-2.0 */
/*
 * value_borrowers.c: keeps borrowed values for a while, as their blocks are replaced and moved.
 *
 * Each commit writes all keys with one version, from which every byte follows. The cache is emptied
 * often, so that reads go through the file's mapping if there is one.
 */
#include <inttypes.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/storage/eviction.h"

enum { KEYS = 40, VALUE_MAX = 20000, RETRY_MS = 500 };

/* Every fourth value is large. The sizes vary, so that the file grows and shrinks. */
static size_t size_of(uint8_t key, uint64_t version)
{
    return key % 4 ? 200 + version % 7 * 100 : 3000 + version % 3 * 8000;
}

static uint8_t byte_of(uint8_t key, uint64_t version, size_t at)
{
    return (uint8_t)(version * 31 + (uint64_t)key * 7 + at + (at >> 8));
}

static sdb_status write_all(sdb_txn *txn, void *keyspace)
{
    const uint64_t version = ++world->last_name;
    uint8_t value[VALUE_MAX];
    sdb_status status = SDB_OK;

    for (unsigned i = 0; i < KEYS && status == SDB_OK; i++) {
        const uint8_t key = (uint8_t)i;

        for (size_t at = 0; at < size_of(key, version); at++) value[at] = byte_of(key, version, at);
        memcpy(value, &version, sizeof version);
        status = sdb_put(txn, keyspace, slice_of(&key, 1), slice_of(value, size_of(key, version)));
    }
    return status;
}

/* *version is 0 if any one will do, and is set. */
static void check_value(const struct client *client, uint8_t key, sdb_slice value,
                        uint64_t *version)
{
    const uint8_t *bytes = value.data;
    uint64_t found = 0;

    if (value.size >= sizeof found) memcpy(&found, bytes, sizeof found);
    bool is_right = (!*version || found == *version) && value.size == size_of(key, found);

    for (size_t at = sizeof found; is_right && at < value.size; at++)
        is_right = bytes[at] == byte_of(key, found, at);
    if (!is_right)
        sim_fail("%s: borrowed key %u has wrong bytes, of version %" PRIu64 " in a snapshot of %"
                 PRIu64, client->name, key, found, *version);
    *version = found;
}

static void keep_value(const struct client *client, uint8_t key, sdb_slice value, uint64_t *version)
{
    check_value(client, key, value, version);
    if (!sim_one_in(KEYS / 4)) return;
    client_sleep(client, sim_scale(SIM_MS, 2 * SIM_SECOND));
    check_value(client, key, value, version);
}

/* Walks over the keys, and turns round now and then. */
static void borrow_from_cursor(struct client *client, sdb_cursor *cursor, uint64_t *version)
{
    uint8_t at = (uint8_t)sim_below(KEYS);
    bool is_forward = true;
    sdb_slice key, value;
    sdb_status status = CALL(client, sdb_cursor_seek(cursor, slice_of(&at, 1), &key, &value));

    for (unsigned i = 0; i < KEYS && status >= SDB_OK; i++) {
        if (status != SDB_OK || key.size != 1 || *(const uint8_t *)key.data != at)
            sim_fail("%s: a cursor has missed borrowed key %u", client->name, at);
        keep_value(client, at, value, version);
        if (at == 0 || at == KEYS - 1) is_forward = at == 0;
        else if (sim_one_in(8)) is_forward = !is_forward;
        at = (uint8_t)(is_forward ? at + 1 : at - 1);
        status = is_forward ? CALL(client, sdb_cursor_next(cursor, &key, &value))
                            : CALL(client, sdb_cursor_prev(cursor, &key, &value));
    }
}

static void borrow_values(struct client *client, sdb_keyspace *keyspace)
{
    uint64_t version = 0;
    sdb_cursor *cursor;
    sdb_slice value;
    sdb_txn *txn;

    if (!SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_READ, &txn))) return;
    for (unsigned i = 0; i < 4; i++) {
        const uint8_t key = (uint8_t)sim_below(KEYS);

        if (!SUCCEEDS(client, sdb_get(txn, keyspace, slice_of(&key, 1), &value))) break;
        keep_value(client, key, value, &version);
    }
    if (SUCCEEDS(client, sdb_cursor_open(txn, keyspace, NULL, &cursor))) {
        borrow_from_cursor(client, cursor, &version);
        sdb_cursor_close(cursor);
    }
    sdb_txn_abort(txn);
}

static void copy_values(struct client *client, sdb_keyspace *keyspace)
{
    uint8_t value[VALUE_MAX];
    size_t size;

    for (unsigned i = 0; i < KEYS; i++) {
        const uint8_t key = (uint8_t)sim_below(KEYS);

        if (!SUCCEEDS(client, sdb_get_copy(keyspace, slice_of(&key, 1), value, VALUE_MAX, &size)))
            return;
        check_value(client, key, slice_of(value, size), &(uint64_t){0});
    }
}

static void change_values(struct client *client, sdb_keyspace *keyspace)
{
    if (!SUCCEEDS(client, sdb_txn_run(client->db, SDB_TXN_WRITE, write_all, keyspace, RETRY_MS)))
        return;
    if (sim_one_in(2)) (void)SUCCEEDS(client, sdb_checkpoint(client->db));
    if (!sim_one_in(4)) return;
    const sdb_status status = sdb_vacuum(client->db, 0, NULL, NULL);

    if (status != SDB_CORRUPT || !(world->faults & FAULT_DISK)) /* it skips unreadable data */
        (void)succeeds(client, "sdb_vacuum", status);
}

static void use_values(struct worker *worker)
{
    struct client *client = worker->client;
    sdb_keyspace *keyspace = find_keyspace(client, "borrowed");

    if (keyspace && sim_one_in(2)) evict_all_pages(client->db);
    if (keyspace && sim_one_in(3) && !client->is_readonly && !client->reading_ns)
        change_values(client, keyspace);
    else if (keyspace)
        (sim_one_in(3) ? copy_values : borrow_values)(client, keyspace);
    client_sleep(client, sim_scale(SIM_MS, SIM_SECOND));
}

/* The check needs no model. */
static void *create_values(struct client *client)
{
    create_keyspace(client, "borrowed");
    REQUIRE(sdb_txn_run(client->db, SDB_TXN_WRITE, write_all, find_keyspace(client, "borrowed"),
                        RETRY_MS));
    return world;
}

static bool borrowers_are_chosen(void)
{
    return world->topology == TOPOLOGY_ONE_FILE && maps_file() && sim_flag("borrowed_values", 50);
}

const struct activity value_borrowers = {"value_borrowers", 2, 3, .is_chosen = borrowers_are_chosen,
                                         .create = create_values, .step = use_values};
