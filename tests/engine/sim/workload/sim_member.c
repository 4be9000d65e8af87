/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_member.c: a process that embeds the server, and runs the activities on the same handle.
 *
 * When the work has ended, the member that leads commits a last key. Each member that sees this key
 * must also have all that was seen anywhere before.
 */
#include <inttypes.h>
#include <sdb/client.h>
#include <sdb/prepared.h>
#include <sdb/replica.h>
#include <string.h>

#include "index/kv/core/format_level.h"
#include "tests/engine/sim/workload/replicated.h"

#define POLL_NS (50 * SIM_MS)
#define LAST_KEY slice_of("last", 4)

enum { CATCH_UP_MS = 1000 };

struct running_member {
    struct member *member;
    struct client *client;
    sdb_server *server;   /* or NULL */
    sdb_replica *replica; /* instead of a server; or NULL */
    struct sim_thread *server_thread;
};

/* ---- settings ---- */

static void set_number(sdb_server_config *config, const char *name, int64_t value, const char *unit)
{
    char text[32];

    (void)snprintf(text, sizeof text, "%" PRId64 "%s", value, unit);
    REQUIRE(sdb_server_config_set(config, name, text));
}

static void configure_cluster(sdb_server_config *config)
{
    const int64_t election_ms = (int64_t)(election_timeout_ns() / SIM_MS);
    const unsigned number = sim_machine_self() - DATABASE_MACHINE;
    char addresses[MEMBERS_MAX][ADDRESS_BYTES], others[sizeof addresses];

    for (unsigned i = 0; i < MEMBERS_MAX; i++)
        format_address("", DATABASE_MACHINE + (number + i) % MEMBERS_MAX, CLUSTER_PORT,
                       addresses[i]);
    (void)snprintf(others, sizeof others, "%s,%s", addresses[1], addresses[2]);
    REQUIRE(sdb_server_config_set(config, "cluster.listen", addresses[0]));
    /* Without its disk, and cut off from the others, it would bootstrap a second cluster. */
    if (number == 0 && !world->has_lost_disk)
        REQUIRE(sdb_server_config_set(config, "cluster.bootstrap", "on"));
    else if (!world->has_lost_disk && sim_flag("single_seed", 50))
        REQUIRE(sdb_server_config_set(config, "cluster.join", addresses[MEMBERS_MAX - number]));
    else
        REQUIRE(sdb_server_config_set(config, "cluster.join", others));
    set_number(config, "cluster.election_timeout", election_ms, "ms");
    set_number(config, "cluster.heartbeat", election_ms / sim_knob("heartbeats", 4, 10), "ms");
    set_number(config, "cluster.retained_log", sim_knob_scale("retained_log_kib", 64, 1024), "KiB");
}

/* The second replica may follow the first. */
static bool is_chained(void)
{
    return !sim_flag("bare_replicas", 30) && sim_flag("chained_replicas", 25);
}

static char *upstream_url(char out_url[ADDRESS_BYTES])
{
    return format_address("http://", is_chained() ? sim_machine_self() - 1 : DATABASE_MACHINE,
                          HTTP_PORT, out_url);
}

static void configure_replication(sdb_server_config *config)
{
    static const char *const modes[] = {"async", "semi-sync", "sync"};
    char url[ADDRESS_BYTES];

    if (sim_machine_self() != DATABASE_MACHINE)
        REQUIRE(sdb_server_config_set(config, "replica.of", upstream_url(url)));
    REQUIRE(sdb_server_config_set(config, "replication.mode",
                                  modes[sim_knob("replication_mode", 0, 2)]));
    set_number(config, "io_threads", sim_knob("io_threads", 1, 2), "");
    set_number(config, "replication.backlog", sim_knob_scale("backlog_kib", 16, 16384), "KiB");
}

static sdb_server_config *new_config(void)
{
    char address[ADDRESS_BYTES];
    sdb_server_config *config;

    REQUIRE(sdb_server_config_new(&config));
    REQUIRE(sdb_server_config_set(config, "auth", "off"));
    REQUIRE(sdb_server_config_set(config, "listen",
                                  format_address("", sim_machine_self(), HTTP_PORT, address)));
    set_number(config, "workers", sim_knob("server_workers", 1, 4), "");
    set_number(config, "ready.min_free", 0, "");
    set_number(config, "log.slow_callback", 0, "");
    if (sim_flag("request_log", 30)) REQUIRE(sdb_server_config_set(config, "log.requests", "on"));
    if (world->topology == TOPOLOGY_CLUSTER) configure_cluster(config);
    else configure_replication(config);
    return config;
}

/* ---- older releases ---- */

static struct member *self; /* of this process */

static unsigned own_bit(void)
{
    return 1U << sim_machine_self();
}

static bool is_old(void)
{
    return has_old_releases() && sdb__format_level_own() < FORMAT_LEVEL_END;
}

static void choose_release(struct member *member)
{
    self = member;
    if (world->old_members & own_bit() && world->steps >= member->upgrade_step) {
        world->old_members &= ~own_bit();
        sim_count("upgrades");
    }
    if (!has_old_releases()) return;
    sdb__format_level_set_next(NEXT_RELEASE_FEATURE);
    sdb__format_level_set_own(world->old_members & own_bit() ? FORMAT_LEVEL_CURRENT
                                                             : FORMAT_LEVEL_END);
}

/* The next process has the current release. */
static void leave_to_upgrade(void)
{
    self->upgrade_step = 0;
    self->participant->client.is_leaving = true;
    world->faults |= FAULT_PROCESS;
}

/* An old member that comes after the first use of a format is turned away, and is sent nothing. */
static bool is_turned_away(const char *message)
{
    if (strstr(message, "needs a newer version"))
        sim_fail("%s was sent a format above its level: %s", self->participant->name, message);
    if (!is_old() ||
        (!strstr(message, "upgrade this node") && !strstr(message, "upgrade the replica")))
        return false;
    sim_count("old members that were turned away");
    leave_to_upgrade();
    return true;
}

static bool goes_well(struct client *client, const char *call, sdb_status status)
{
    return (status == SDB_OK || !is_turned_away(sdb_errmsg())) && succeeds(client, call, status);
}

#define GOES_WELL(client, call) goes_well(client, #call, call)

/* ---- starting and stopping ---- */

static void log_line(void *context, const char *line)
{
    (void)context;
    sim_trace("%s", line);
    if (strstr(line, "installed a snapshot")) sim_count("snapshots of members");
    /* A primary registers a replica before it streams. A replica does not register its own. */
    if (strstr(line, "streaming") && !is_chained()) world->known_members |= own_bit();
    (void)is_turned_away(line);
    if (strstr(line, "copying")) sim_count("snapshots of replicas");
    while (world->log_stalled_until_ns[sim_machine_self()] > sim_now_ns()) sim_sleep(POLL_NS);
}

static void log_replica_line(void *context, int is_warning, const char *line)
{
    (void)is_warning;
    log_line(context, line);
}

static void *run_server(void *context)
{
    struct running_member *m = context;

    if (!GOES_WELL(m->client, sdb_server_run(m->server))) sim_count("failed servers");
    else if (client_goes_on(m->client)) sim_fail("%s: the server has stopped", m->client->name);
    m->client->is_leaving = true;
    return NULL;
}

static bool start_replication(struct running_member *m, const sdb_server_config *config)
{
    const sdb_server_options options = {sizeof options, config, .log = log_line};
    const sdb_replica_options replica = {sizeof replica, .log = log_replica_line};
    struct client *client = m->client;
    char url[ADDRESS_BYTES];

    if (client->is_readonly && sim_flag("bare_replicas", 30))
        return SUCCEEDS(client,
                        sdb_replica_open(client->db, upstream_url(url), &replica, &m->replica));
    if (!GOES_WELL(client, sdb_server_open(client->db, &options, &m->server))) return false;
    if (world->topology == TOPOLOGY_CLUSTER) client->cluster_server = m->server;
    m->server_thread = sim_thread_start("server", run_server, m);
    return true;
}

static void stop_server(struct running_member *m)
{
    if (!m->server_thread) return;
    sdb_server_stop(m->server);
    sim_thread_join(m->server_thread);
    m->server_thread = NULL;
}

/* ---- working ---- */

static bool stays(const struct client *client)
{
    return world->phase != PHASE_END && !client->is_unusable && !client->is_leaving;
}

static void wait_a_little(void)
{
    sim_sleep(POLL_NS);
    sim_progress();
}

/* A new member has no keyspaces until it has installed its first snapshot. */
static bool has_data(struct client *client)
{
    sdb_keyspace *keyspace;

    return CALL(client, sdb_keyspace_open(client->db, PROBE_KEYSPACE, SDB_KEYSPACE_MUST_EXIST,
                                          &keyspace)) == SDB_OK;
}

/* A member of a cluster is ready once it votes. */
static bool is_ready(void)
{
    char url[ADDRESS_BYTES];
    sdb_client *http;
    sdb_status status;

    if (world->topology != TOPOLOGY_CLUSTER) return true;
    REQUIRE(sdb_client_open(format_address("http://", sim_machine_self(), HTTP_PORT, url), NULL,
                            &http));
    status = sdb_client_call(http, "GET", "/ready", slice_of("", 0), NULL);
    sdb_client_close(http);
    return status == SDB_OK;
}

static void *run_activities(void *client)
{
    client_work(client);
    return NULL;
}

static void check_write_is_refused(struct client *client)
{
    sdb_keyspace *keyspace = find_keyspace(client, PROBE_KEYSPACE);
    const sdb_status status = keyspace ? sdb_put(NULL, keyspace, LAST_KEY, LAST_KEY) : SDB_READONLY;

    if (status != SDB_READONLY && SUCCEEDS(client, status))
        sim_fail("%s: a replica has accepted a write", client->name);
}

/* sdb_replica_wait gives the replica all that the primary had at the call. */
static void check_catching_up(struct running_member *m)
{
    const uint64_t moment = next_moment();
    const sdb_status status = sdb_replica_wait(m->replica, CATCH_UP_MS);

    if (status == SDB_TIMEOUT || !GOES_WELL(m->client, status)) return;
    note_caught_up(moment);
    sim_count("waits of replicas");
}

/* A server that is told to leave stops while the activities are still in their calls. */
static void work(struct running_member *m)
{
    struct client *client = m->client;
    struct sim_thread *activities_thread = sim_thread_start("activities", run_activities, client);

    for (; client_goes_on(client); wait_a_little()) {
        if (client->cluster_server && client_leads(client))
            world->leader_machine = sim_machine_self();
        if (client->is_readonly && sim_one_in(10)) check_write_is_refused(client);
        if (m->replica && sim_one_in(4)) check_catching_up(m);
        if (is_old() && world->steps >= m->member->upgrade_step) leave_to_upgrade();
    }
    if (!stays(client)) stop_server(m);
    sim_thread_join(activities_thread);
}

/* ---- converging ---- */

/* One that a killed client has left may lock every keyspace. */
static void abort_prepared(struct client *client)
{
    sdb_prepared_info info = {.size = sizeof info};

    while (CALL(client, sdb_prepared_next(client->db, NULL, &info)) == SDB_OK &&
           CALL(client, sdb_prepared_abort(client->db, info.id)) == SDB_OK)
        continue;
}

static bool has_converged(struct client *client, uint64_t moment)
{
    sdb_keyspace *keyspace = has_data(client) ? find_keyspace(client, PROBE_KEYSPACE) : NULL;
    char value[8];
    size_t size;

    if (!keyspace) return false;
    const sdb_status status =
        CALL(client, sdb_get_copy(keyspace, LAST_KEY, value, sizeof value, &size));

    if (status == SDB_NOTFOUND && !client->is_readonly && client_leads(client)) {
        abort_prepared(client);
        (void)SUCCEEDS(client, sdb_put(NULL, keyspace, LAST_KEY, LAST_KEY));
    }
    if (status != SDB_OK) return false;
    note_caught_up(moment);
    return verify_models(client, next_moment());
}

static void serve(struct running_member *m)
{
    struct member *member = m->member;

    for (; client_goes_on(m->client); wait_a_little()) {
        if (!has_data(m->client)) continue;
        if (world->topology == TOPOLOGY_CLUSTER) world->known_members |= own_bit();
        if (!world->is_forming) work(m);
        else if (!member->has_joined) member->has_joined = is_ready();
    }
    if (world->phase == PHASE_PROBE && !member->goal_moment && has_data(m->client))
        require_progress(m->client);
    member->participant->is_idle = true;
    for (; stays(m->client); wait_a_little()) {
        if (member->goal_moment && !member->has_converged)
            member->has_converged = has_converged(m->client, member->goal_moment);
        if (world->promotion) take_part_in_promotion(m->client, m->replica);
    }
    m->client->is_leaving = true;
    stop_server(m);
}

void *run_member(void *context)
{
    struct member *member = context;
    struct client *client = &member->participant->client;
    struct running_member m = {member, .client = client};
    const bool is_first = sim_machine_self() == DATABASE_MACHINE;

    world_enter(member->world);
    choose_release(member);
    sim_progress();
    *client = (struct client){.name = member->participant->name, .is_live = true,
                              .is_readonly = world->topology == TOPOLOGY_REPLICAS && !is_first};
    reads_may_lag = world->topology == TOPOLOGY_CLUSTER || !is_first;
    const sdb_options options = world_options(0);
    sdb_server_config *config = new_config();

    member->participant->is_starting = false;
    if (SUCCEEDS(client, sdb_open(DATABASE_PATH, &options, &client->db))) {
        if (start_replication(&m, config)) serve(&m);
        sdb_server_close(m.server);
        sdb_replica_close(m.replica);
        close_client(client);
    }
    sdb_server_config_free(config);
    check_for_leaks();
    return NULL;
}
