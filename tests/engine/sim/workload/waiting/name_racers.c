/* SPDX-License-Identifier: Apache-2.0 */
/*
 * name_racers.c: a first write to a keyspace, beside a commit that has checked that there is none.
 *
 * One such commit shards the name. It makes the calls of the server's route, and starts no shard.
 * A name must never be both sharded and a keyspace. The other drops the keyspace if it is empty,
 * which must never take an acknowledged key.
 */
#include <inttypes.h>
#include <sdb/replication.h>
#include <stdio.h>
#include <string.h>

#include "index/model/data_kind.h"
#include "index/model/model.h"
#include "services/core/sharded.h"
#include "tests/engine/sim/workload/activities.h"

#define DELAY_MAX_NS (20 * SIM_MS)

struct race {
    struct client *client;
    char row[40];
    const char *name;       /* the end of `row` */
    sdb_keyspace *keyspace; /* NULL until it has been created */
    bool is_written;
};

static void *write_first_key(void *context)
{
    struct race *race = context;
    sdb_status status = SDB_OK;

    sim_sleep(sim_scale(SIM_US, DELAY_MAX_NS));
    if (!race->keyspace)
        status = sdb_keyspace_open(race->client->db, race->name, 0, &race->keyspace);
    if (status != SDB_OK) race->keyspace = NULL;
    else status = sdb_put(NULL, race->keyspace, slice_of("k", 1), slice_of("", 0));
    if (status == SDB_OK) race->is_written = true;
    else if (strstr(sdb_errmsg(), "is sharded") || strstr(sdb_errmsg(), "dropped"))
        sim_count("first writes that came too late");
    else (void)succeeds(race->client, "a first write", status);
    return NULL;
}

/* Returns true if it has sharded the name. */
static bool shard(const struct race *race)
{
    struct client *client = race->client;
    sdb_keyspace *names = find_keyspace(client, SHARDS_KEYSPACE), *local;
    sdb_txn *txn;

    if (!names || !SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_WRITE, &txn))) return false;
    if (CALL(client, sdb_keyspace_open(client->db, race->name, SDB_KEYSPACE_MUST_EXIST, &local)) !=
            SDB_NOTFOUND ||
        !SUCCEEDS(client, sdb__model_guard_name(txn, race->name)) ||
        !SUCCEEDS(client,
                  sdb_put(txn, names, slice_of(race->row, strlen(race->row)), slice_of("", 0)))) {
        sdb_txn_abort(txn);
        return false;
    }
    sim_sleep(sim_scale(SIM_US, DELAY_MAX_NS));
    return SUCCEEDS(client, sdb_txn_commit(txn));
}

static void race_with_sharding(struct race *race)
{
    struct sim_thread *writer = sim_thread_start("first write", write_first_key, race);
    const bool is_sharded = shard(race);

    sim_thread_join(writer);
    if (is_sharded && race->keyspace)
        sim_fail("%s: the name %s was both sharded and created", race->client->name, race->name);
    if (is_sharded) sim_count("sharded names");
}

static void race_with_drop(struct race *race)
{
    struct client *client = race->client;
    sdb_keyspace *keyspace;

    if (!SUCCEEDS(client, sdb_keyspace_open(client->db, race->name, 0, &race->keyspace))) return;
    struct sim_thread *writer = sim_thread_start("first write", write_first_key, race);

    sim_sleep(sim_scale(SIM_US, DELAY_MAX_NS));
    (void)CALL(client, sdb__kind_drop_if_empty(client->db, race->keyspace));
    sim_thread_join(writer);
    if (race->is_written &&
        CALL(client, sdb_keyspace_open(client->db, race->name, SDB_KEYSPACE_MUST_EXIST,
                                       &keyspace)) == SDB_NOTFOUND)
        sim_fail("%s: %s was dropped as empty, with an acknowledged key", client->name, race->name);
}

static void race_for_name(struct worker *worker)
{
    struct race race = {.client = worker->client};
    struct client *client = race.client;

    client_await_steps(client, sim_scale(2, 40));
    if (!client_goes_on(client) || !client_leads(client)) return;
    (void)snprintf(race.row, sizeof race.row, SHARDED_NAME_PREFIX "raced%" PRIu64,
                   ++world->last_name);
    race.name = race.row + strlen(SHARDED_NAME_PREFIX);
    if (sdb_replication_of(client->db) && !sim_one_in(4)) race_with_sharding(&race);
    else race_with_drop(&race);
    if (race.is_written) (void)CALL(client, sdb_keyspace_drop(race.keyspace));
}

static bool name_races_are_chosen(void)
{
    return sim_flag("name_races", world->topology == TOPOLOGY_ONE_FILE ? 10 : 40);
}

bool shards_names(void)
{
    return world->topology != TOPOLOGY_ONE_FILE && name_races_are_chosen();
}

static void *create_names(struct client *client)
{
    if (shards_names()) create_keyspace(client, SHARDS_KEYSPACE);
    return world;
}

const struct activity name_racers = {"name_racers", 1, 1, .needs_writable = true,
                                     .is_chosen = name_races_are_chosen, .create = create_names,
                                     .step = race_for_name};
