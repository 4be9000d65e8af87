/* SPDX-License-Identifier: Apache-2.0 */
/*
 * format_users.c: tries a new storage format while some members stand in for an older release.
 *
 * It must be refused while a member that the leader knows is old. A statement that has an older
 * form must work all the time. sim_member.c upgrades the members, and checks what they are sent.
 */
#include <string.h>

#include "index/kv/core/format_level.h"
#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/sql_connection.h"

/* These two return true if the database has a format above the old members' level. */
static bool try_new_syntax(struct connection *connection)
{
    struct statement statement = {
        "CREATE VIEW IF NOT EXISTS merged AS SELECT 1 AS a UNION BY NAME SELECT 2 AS b",
        .expected_error = SDB_INVALID};
    const sdb_status status = run_statement(connection, &statement);

    if (status == SDB_INVALID && !strstr(sdb_errmsg(), "needs the storage format"))
        sim_fail("%s: %s: %s", connection->client->name, statement.text, sdb_errmsg());
    if (status == SDB_INVALID) sim_count("refused formats");
    return status == SDB_OK;
}

/* A large value stays in its row until chunks are allowed. */
static bool try_chunks(struct connection *connection)
{
    return run_sql(connection, "CREATE TABLE IF NOT EXISTS large(v)") == SDB_OK &&
           run_sql(connection, "REPLACE INTO large(rowid, v) VALUES (1, zeroblob(20000))") ==
               SDB_OK &&
           sdb__db_format_level_in_use(connection->client->db) > FORMAT_LEVEL_0_4;
}

static void try_new_format(struct connection *connection)
{
    const unsigned known_before = world->known_members;

    if (!(old_format_level() == FORMAT_LEVEL_0_3 ? try_new_syntax : try_chunks)(connection)) return;
    sim_count("uses of a new format");
    /* A cluster removes a member that has lost its disk. */
    if (world->old_members & known_before &&
        !(world->topology == TOPOLOGY_CLUSTER && world->has_lost_disk))
        sim_fail("%s has used a format that a member cannot read", connection->client->name);
}

static void use_formats(struct worker *worker)
{
    const sdb_sql_options options = connection_options(worker->client);
    struct connection connection = {.client = worker->client};

    if (!connection_open(&connection, &options)) return;
    if (sim_one_in(2))
        try_new_format(&connection);
    else if (run_sql(&connection, "DROP TABLE IF EXISTS derived") == SDB_OK)
        (void)run_sql(&connection, "CREATE TABLE IF NOT EXISTS derived AS "
                                   "SELECT DATE '2026-01-01' AS day");
    connection_close(&connection);
}

const struct activity format_users = {"format_users", 1, 1, .writes = true, .needs_writable = true,
                                      .is_chosen = has_old_releases, .step = use_formats};
