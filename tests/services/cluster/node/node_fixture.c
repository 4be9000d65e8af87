/* SPDX-License-Identifier: Apache-2.0 */
/* node_fixture.c: starts, stops and drives the hosts of node_fixture.h. */
#include "tests/services/cluster/node/node_fixture.h"

#include <stdio.h>
#include <stdlib.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"

struct net_sim *network;
struct host hosts[HOST_COUNT];

static long live_allocations;
static uint64_t next_disk_seed;

void fixture_require(bool holds, const char *text, const char *file, int line)
{
    if (holds) return;
    (void)fprintf(stderr, "%s:%d: failed: %s (last error: %s)\n", file, line, text, sdb_errmsg());
    abort();
}

static void *count_resize(void *context, void *memory, size_t size)
{
    (void)context;
    live_allocations += (size != 0) - (memory != NULL);
    if (size) return realloc(memory, size);
    free(memory);
    return NULL;
}

static const sdb_allocator counting = {count_resize, NULL};

static void print_line(void *context, enum node_log_level level, const char *message)
{
    (void)fprintf(stderr, "%7.3f host %d level %d: %s\n", (double)sdb__netsim_now_ns(network) / 1e9,
                  (int)((struct host *)context - hosts), (int)level, message);
}

/* ---- Hosts ---- */

void host_open_database(struct host *host)
{
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_NO_THREADS,
                                 .page_size = 4096, .cache_bytes = 1 << 20,
                                 .checkpoint_bytes = 1 << 18};

    if (!host->db) SUCCEEDS(sdb__db_open(host->disk, HOST_PATH, &options, &host->db));
}

static sdb_status open_transport(struct host *host)
{
    const struct peer_options options = {.listen = host->address, .node_id = status_of(host)->id,
                                         .cluster_id = status_of(host)->cluster_id,
                                         .timeout_ns = 5 * NET_MS * ELECTION_MS,
                                         .max_backoff_ns = NET_MS * ELECTION_MS / 2};

    return sdb__peer_open(host->loop, &options, &host->transport);
}

sdb_status host_start(struct host *host)
{
    char error[512];
    sdb_status status;

    host_open_database(host);
    SUCCEEDS(sdb__netsim_add_host(network, NULL, &host->address, &host->loop));
    host->options.db = host->db;
    host->options.loop = host->loop;
    status = sdb__node_open(&host->options, &host->node);
    if (status == SDB_OK) status = open_transport(host);
    if (status == SDB_OK)
        status = sdb__node_start(host->node, host->transport, host->client_address);
    if (status == SDB_OK) return SDB_OK;
    (void)snprintf(error, sizeof error, "%s", sdb_errmsg());
    host_stop(host);
    return FAIL(status, "%s", error);
}

void host_join(struct host *host, const struct host *seed)
{
    host->seed = seed->address;
    host->options.bootstrap = false;
    host->options.join = &host->seed;
    host->options.join_count = 1;
    SUCCEEDS(host_start(host));
}

void host_stop(struct host *host)
{
    sdb__node_stop(host->node);
    sdb__peer_close(host->transport);
    sdb__loop_free(host->loop);
    sdb__node_free(host->node);
    REQUIRE(sdb_close(host->db) != SDB_BUSY);
    host->node = NULL;
    host->transport = NULL;
    host->loop = NULL;
    host->db = NULL;
}

void host_kill(struct host *host, uint64_t seed)
{
    if (!sdb__sim_is_off(host->disk))
        sdb__sim_power_off_at(host->disk, sdb__sim_steps(host->disk) + 1);
    host_stop(host);
    SUCCEEDS(sdb__sim_restart(host->disk, seed));
}

void host_replace_disk(struct host *host)
{
    host_stop(host);
    if (host->disk) sdb__io_free(host->disk);
    SUCCEEDS(sdb__sim_new(NULL, random_next(&next_disk_seed), &host->disk));
}

/* ---- The cluster ---- */

void cluster_open(uint64_t seed)
{
    const struct net_sim_faults faults = {.min_delay_ns = NET_MS / 10, .max_delay_ns = NET_MS / 2};

    SUCCEEDS(sdb__netsim_new(NULL, seed, &network));
    sdb__netsim_set_faults(network, &faults);
    next_disk_seed = seed;
    for (size_t i = 0; i < HOST_COUNT; i++) {
        hosts[i] = (struct host){
            .address = {.ip = {10, 0, 0, (uint8_t)(i + 1)}, .port = 7000},
            .client_address = "first",
            .options = {.allocator = &counting, .heartbeat_ms = HEARTBEAT_MS,
                        .election_timeout_ms = ELECTION_MS, .retained_log_bytes = 16384,
                        .chunk_bytes = 4096, .has_no_threads = true, .disk_delay_ns = NET_MS,
                        .log = getenv("SDB_TEST_VERBOSE") ? print_line : NULL,
                        .context = &hosts[i]}};
        host_replace_disk(&hosts[i]);
    }
}

void cluster_close(void)
{
    for (size_t i = 0; i < HOST_COUNT; i++) {
        host_stop(&hosts[i]);
        sdb__io_free(hosts[i].disk);
    }
    sdb__netsim_free(network);
    REQUIRE(live_allocations == 0);
}

size_t cluster_voters(struct host *host)
{
    size_t count = 0, voters = 0;
    const struct node_member *members = sdb__node_members(host->node, &count);

    for (size_t i = 0; i < count; i++) voters += members[i].is_voter;
    return voters;
}

void cluster_form(size_t count)
{
    sdb_keyspace *keyspace = NULL;

    host_open_database(&hosts[0]);
    SUCCEEDS(sdb_keyspace_open(hosts[0].db, "k", 0, &keyspace));
    hosts[0].options.bootstrap = true;
    SUCCEEDS(host_start(&hosts[0]));
    for (size_t i = 1; i < count; i++) host_join(&hosts[i], &hosts[0]);
    for (size_t i = 0; i < count; i++) RUN_UNTIL(cluster_voters(&hosts[i]) == count);
    (void)cluster_leader();
}

static struct host *find_leader(void)
{
    struct host *leader = NULL;

    for (struct host *host = hosts; host < hosts + HOST_COUNT; host++)
        if (host->node && status_of(host)->role == NODE_LEADER &&
            (!leader || status_of(host)->term > status_of(leader)->term))
            leader = host;
    return leader && status_of(leader)->is_writable ? leader : NULL;
}

struct host *cluster_leader(void)
{
    RUN_UNTIL(find_leader() != NULL);
    return find_leader();
}

struct host *cluster_other(const struct host *host)
{
    struct host *other = hosts;

    while (other == host || !other->node || status_of(other)->state != NODE_RUNNING)
        REQUIRE(++other < hosts + HOST_COUNT);
    return other;
}

void cluster_isolate(const struct host *host)
{
    for (const struct host *other = hosts; other < hosts + HOST_COUNT; other++) {
        if (other == host) continue;
        SUCCEEDS(sdb__netsim_partition(network, &host->address, &other->address));
        SUCCEEDS(sdb__netsim_partition(network, &other->address, &host->address));
    }
}

/* ---- Requests ---- */

static void end_outcome(void *context, sdb_status status)
{
    struct outcome *outcome = context;

    REQUIRE(!outcome->is_done);
    outcome->is_done = true;
    outcome->status = status;
    (void)snprintf(outcome->error, sizeof outcome->error, "%s", status ? sdb_errmsg() : "");
}

struct node_wait *outcome_begin(struct outcome *outcome)
{
    *outcome = (struct outcome){.wait = {.done = end_outcome, .context = outcome}};
    return &outcome->wait;
}

sdb_status outcome_await(struct outcome *outcome)
{
    RUN_UNTIL(outcome->is_done);
    return FAIL(outcome->status, "%s", outcome->error);
}

sdb_keyspace *host_keyspace(struct host *host)
{
    sdb_keyspace *keyspace = NULL;

    SUCCEEDS(sdb_keyspace_open(host->db, "k", SDB_KEYSPACE_MUST_EXIST, &keyspace));
    return keyspace;
}

static uint8_t *new_value(unsigned key, size_t size)
{
    uint8_t *value = malloc(size + sizeof(uint64_t));
    uint64_t state = key;

    REQUIRE(value != NULL);
    for (size_t i = 0; i < size; i += sizeof(uint64_t))
        memcpy(value + i, &(uint64_t){random_next(&state)}, sizeof(uint64_t));
    return value;
}

static sdb_status run_put(void *context, sdb_txn *txn)
{
    const struct outcome *put = context;
    uint8_t *value = new_value(put->key, put->size);
    const sdb_status status =
        sdb_put(txn, host_keyspace(put->host), (sdb_slice){&put->key, sizeof put->key},
                (sdb_slice){value, put->size});

    free(value);
    return status;
}

void host_begin_put(struct host *host, unsigned key, size_t size, struct outcome *outcome)
{
    struct node_wait *wait = outcome_begin(outcome);

    outcome->host = host;
    outcome->key = key;
    outcome->size = size;
    sdb__node_commit(host->node, run_put, wait);
}

sdb_status host_put(struct host *host, unsigned key, size_t size)
{
    struct outcome outcome;

    host_begin_put(host, key, size, &outcome);
    return outcome_await(&outcome);
}

sdb_status host_barrier(struct host *host)
{
    struct outcome outcome;

    sdb__node_read_barrier(host->node, outcome_begin(&outcome));
    return outcome_await(&outcome);
}

bool host_has(struct host *host, unsigned key)
{
    sdb_txn *txn = NULL;
    sdb_slice value;
    sdb_status status;

    SUCCEEDS(sdb_txn_begin(host->db, SDB_TXN_READ, &txn));
    status = sdb_get(txn, host_keyspace(host), (sdb_slice){&key, sizeof key}, &value);
    REQUIRE(status == SDB_OK || status == SDB_NOTFOUND);
    if (status == SDB_OK) {
        uint8_t *expected = new_value(key, value.size);

        REQUIRE(memcmp(value.data, expected, value.size) == 0);
        free(expected);
    }
    sdb_txn_abort(txn);
    return status == SDB_OK;
}
