/* SPDX-License-Identifier: Apache-2.0 */
/*
 * format_users.c: tries a new storage format while some members stand in for an older release.
 *
 * It must be refused while a member that the leader knows is old. sim_member.c upgrades the
 * members, and checks what they are sent.
 */
#include <string.h>

#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/sql_connection.h"

static bool is_granted(struct client *client)
{
    const sdb_status status = sdb__db_need_feature(client->db, NEXT_RELEASE_FEATURE);

    if (status != SDB_INVALID || !strstr(sdb_errmsg(), "needs the storage format"))
        return succeeds(client, "sdb__db_need_feature", status);
    sim_count("refused formats");
    return false;
}

static void use_formats(struct worker *worker)
{
    const sdb_sql_options options = connection_options(worker->client);
    const unsigned known_before = world->known_members;
    struct connection connection = {.client = worker->client};

    if (!is_granted(worker->client)) return;
    sim_count("uses of a new format");
    /* A cluster removes a member that has lost its disk. */
    if (world->old_members & known_before &&
        !(world->topology == TOPOLOGY_CLUSTER && world->has_lost_disk))
        sim_fail("%s has used a format that a member cannot read", worker->client->name);
    if (!connection_open(&connection, &options)) return;
    /* A commit carries the feature to the other members. */
    if (run_sql(&connection, "DROP TABLE IF EXISTS derived") == SDB_OK)
        (void)run_sql(&connection, "CREATE TABLE IF NOT EXISTS derived AS "
                                   "SELECT DATE '2026-01-01' AS day");
    connection_close(&connection);
}

const struct activity format_users = {"format_users", 1, 1, .writes = true, .needs_writable = true,
                                      .is_chosen = has_old_releases, .step = use_formats};
