/* SPDX-License-Identifier: Apache-2.0 */
/* key_change.c: changes the key of the final database, and may crash in the middle of it. */
#include <sdb/encryption.h>

#include "tests/engine/sim/workload/nemesis.h"

struct key_change {
    struct world *world;
    bool has_succeeded;
};

static sdb_encryption_key *create_new_key(void)
{
    static const char bytes[SDB_RAW_KEY_BYTES + 1] = "another example key, also of 32.";
    sdb_encryption_key *key = NULL;

    if (!world->is_encrypted || !sim_flag("rekey_decrypts", 30))
        REQUIRE(sdb_encryption_key_from_bytes(bytes, SDB_RAW_KEY_BYTES, &key));
    return key;
}

/* It refuses a database with named snapshots or prepared transactions, which crashes leave. */
static void *change_key(void *context)
{
    struct key_change *change = context;

    world_enter(change->world);
    const sdb_options options = world_options(0);
    const sdb_status status =
        sdb_rekey(DATABASE_PATH, &options, create_new_key(),
                  sim_flag("rekey_rewrites", 50) ? SDB_REKEY_DATA_KEY : 0, NULL, NULL);

    if (status != SDB_INVALID) require_ok("sdb_rekey", status);
    change->has_succeeded = status == SDB_OK;
    if (change->has_succeeded) sim_count("key changes");
    return NULL;
}

static void *verify_with_either_key(void *context)
{
    const struct key_change *change = context;
    struct client client = {.name = "the database after sdb_rekey"};

    world_enter(change->world);
    const sdb_options old = world_options(SDB_OPEN_MUST_EXIST);
    sdb_options new = old;
    sdb_status status;

    new.encryption_key = create_new_key();
    status = sdb_open(DATABASE_PATH, &new, &client.db);
    if (status == SDB_WRONG_KEY && !change->has_succeeded)
        status = sdb_open(DATABASE_PATH, &old, &client.db);
    require_ok("sdb_open after sdb_rekey", status);
    if (!verify_and_close(&client, next_moment())) sim_fail("%s cannot be read", client.name);
    return NULL;
}

void run_key_change(void)
{
    struct key_change *change = sim_allocate(sizeof *change);
    struct sim_process *process;

    change->world = world;
    process = sim_process_start("rekey", DATABASE_MACHINE, change_key, change);
    for (uint64_t left = sim_scale(1, 300); left && sim_process_is_alive(process); left--)
        (void)sim_await_pause(SIM_MS);
    if (world->loses_power) sim_machine_lose_power(DATABASE_MACHINE);
    else sim_process_kill(process);
    await_process(sim_process_start("verifier", DATABASE_MACHINE, verify_with_either_key, change));
}
