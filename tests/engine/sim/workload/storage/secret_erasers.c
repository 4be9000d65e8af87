/* SPDX-License-Identifier: Apache-2.0 */
/*
 * secret_erasers.c: stores a unique text with secure delete on, removes it and makes a checkpoint.
 *
 * Unless that reports a delay, no file may have the text. The other activities verify that the
 * erasures beside them, and the crashes within those, lose nothing.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "index/kv/core/erasure.h"
#include "tests/engine/sim/workload/activities.h"

enum { SECRET_SIZE = 20, PADDING_MAX = 3000, KEYS_MAX = 60, RETRY_MS = 500 };

struct secret {
    sdb_keyspace *keyspace;
    char bytes[PADDING_MAX + SECRET_SIZE + 1]; /* padding, the text, and a key's number */
    size_t key_padding, value_padding;
    unsigned count;
    bool is_range;
};

static sdb_slice padded(const struct secret *s, size_t padding, size_t extra)
{
    return slice_of(s->bytes + PADDING_MAX - padding, padding + SECRET_SIZE + extra);
}

static sdb_status put_secret(sdb_txn *txn, void *context)
{
    struct secret *s = context;
    sdb_status status = SDB_OK;

    for (unsigned i = 0; i < s->count && status == SDB_OK; i++) {
        s->bytes[PADDING_MAX + SECRET_SIZE] = (char)i;
        status = sdb_put(txn, s->keyspace, padded(s, s->key_padding, 1),
                         padded(s, s->value_padding, 0));
    }
    return status;
}

static sdb_status delete_secret(sdb_txn *txn, void *context)
{
    struct secret *s = context;
    const sdb_range range = {.prefix = padded(s, s->key_padding, 0)};
    sdb_status status = SDB_OK;

    if (s->is_range) return sdb_del_range(txn, s->keyspace, &range);
    for (unsigned i = 0; i < s->count && status >= SDB_OK; i++) {
        s->bytes[PADDING_MAX + SECRET_SIZE] = (char)i;
        status = sdb_del(txn, s->keyspace, padded(s, s->key_padding, 1));
    }
    return status < SDB_OK ? status : SDB_OK;
}

static void erase_secret(struct client *client)
{
    struct secret s = {find_keyspace(client, "secrets"), .key_padding = sim_scale(1, 600),
                       .value_padding = sim_scale(1, PADDING_MAX),
                       .count = (unsigned)sim_scale(1, KEYS_MAX), .is_range = sim_one_in(3)};
    sdb_db *db = client->db;
    char text[SECRET_SIZE + 1];

    (void)snprintf(text, sizeof text, "S%018" PRIx64 "E",
                   ++world->last_name * UINT64_C(0x9e3779b97f4a7c15));
    memset(s.bytes, '-', PADDING_MAX);
    memcpy(s.bytes + PADDING_MAX, text, SECRET_SIZE);
    if (!s.keyspace || !SUCCEEDS(client, sdb_txn_run(db, SDB_TXN_WRITE, put_secret, &s, RETRY_MS)))
        return;
    if (sim_one_in(2)) (void)SUCCEEDS(client, sdb_checkpoint(db));
    if (!SUCCEEDS(client, sdb_txn_run(db, SDB_TXN_WRITE, delete_secret, &s, RETRY_MS))) return;
    client_sleep(client, sim_scale(SIM_US, SIM_SECOND));
    if (!SUCCEEDS(client, sdb_checkpoint(db))) return;
    if (sim_data_has_text(DATABASE_MACHINE, text))
        sim_fail("%s: a file still has the deleted text %s", client->name, text);
    sim_count("erasures");
}

static void erase_secrets(struct worker *worker)
{
    struct client *client = worker->client;

    if (SUCCEEDS(client, sdb__erasure_acquire(client->db))) {
        erase_secret(client);
        sdb__erasure_release(client->db);
    }
    client_sleep(client, sim_scale(10 * SIM_MS, 2 * SIM_SECOND));
}

bool erases_secrets(void)
{
    return world->topology == TOPOLOGY_ONE_FILE && !world->has_archive &&
           sim_flag("secure_delete", 30);
}

/* The check needs no model. */
static void *create_secrets(struct client *client)
{
    create_keyspace(client, "secrets");
    return world;
}

const struct activity secret_erasers = {
    "secret_erasers", 1, 1, .needs_writable = true, .is_chosen = erases_secrets,
    .create = create_secrets, .step = erase_secrets};
