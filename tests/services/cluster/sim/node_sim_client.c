/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_sim_client.c: the requests that the simulator's clients and operator send to hosts.
 *
 * A write is tried on one host after another, with one idempotency key, until it has a result. The
 * stored result names the attempt that committed, which must not be one that was reported as
 * failed. Requests start in a timer of the host's loop, so a paused host sees them late.
 */
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "services/cluster/node/requests.h"
#include "tests/services/cluster/sim/node_sim.h"

enum { RETRY_MS = 20, TIMEOUT_MS = 60, LARGE_VALUE_BYTES = 9000 };
enum { REPORTED_FAILED = 1, SEEN_COMMITTED = 2 };

struct sim_host *node_sim_leader(struct node_sim *sim)
{
    size_t first = sim_below(sim->run, sim->host_count);

    for (size_t i = 0; i < sim->host_count; i++) {
        struct sim_host *host = &sim->hosts[(first + i) % sim->host_count];

        if (host->node && sdb__node_status(host->node)->role == NODE_LEADER) return host;
    }
    return &sim->hosts[first];
}

static void note_outcome(struct node_sim *sim, uint32_t number, uint8_t outcome)
{
    sim->attempts.data[number] |= outcome;
    if (sim->attempts.data[number] == (REPORTED_FAILED | SEEN_COMMITTED))
        sim_fail(sim->run, "attempt %" PRIu32 " was reported as failed, but has committed", number);
}

static void finish(struct attempt *attempt, sdb_status status)
{
    struct node_sim *sim = attempt->host->sim;
    struct sim_run *run = sim->run;
    size_t number = attempt->request.client;
    struct sim_client *client = &run->clients[number];

    attempt->is_active = false;
    if (status != SDB_OK)
        sim_trace(run, "client %zu on host %zu: %s: %s", number, attempt->host->number,
                  sdb_status_name(status), sdb_errmsg());
    if (!client->is_busy || client->request.sequence != attempt->request.sequence) return;
    if (status == SDB_OK) sim_client_return(run, client, attempt->result);
    sim->client_ms[number] = run->now_ms + (status == SDB_OK ? sim_below(run, sim->think_ms)
                                                             : RETRY_MS);
}

static sdb_status get_register(struct attempt *attempt, sdb_txn *txn, sdb_keyspace **out_keyspace)
{
    const uint32_t *key = &attempt->request.key;
    sdb_slice value;
    sdb_status status;

    TRY(sdb_keyspace_open(attempt->host->db, HOST_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, out_keyspace));
    status = sdb_get(txn, *out_keyspace, (sdb_slice){key, sizeof *key}, &value);
    attempt->result = status == SDB_OK ? get_u32(value.data) : 0;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static void on_barrier(void *context, sdb_status status)
{
    struct attempt *attempt = context;
    sdb_keyspace *keyspace;
    sdb_txn *txn = NULL;

    if (status == SDB_OK) {
        status = sdb_txn_begin(attempt->host->db, SDB_TXN_READ, &txn);
        if (status == SDB_OK) status = get_register(attempt, txn, &keyspace);
        host_ok(attempt->host, status, "read after a barrier");
        sdb_txn_abort(txn);
    }
    finish(attempt, status);
}

static void on_commit(void *context, sdb_status status)
{
    struct attempt *attempt = context;

    if (status == SDB_EXISTS)
        status = SDB_OK;
    else if (status != SDB_IN_DOUBT)
        note_outcome(attempt->host->sim, attempt->number,
                     status == SDB_OK ? SEEN_COMMITTED : REPORTED_FAILED);
    finish(attempt, status);
}

/* Returns SDB_EXISTS if an earlier attempt has committed. */
static sdb_status prepare_write(void *context, sdb_txn *txn)
{
    static uint8_t value[LARGE_VALUE_BYTES];
    struct attempt *attempt = context;
    struct sim_host *host = attempt->host;
    struct sim_run *run = host->sim->run;
    struct request_table *table = sdb__node_requests(host->node);
    const struct sim_request *request = &attempt->request;
    sdb_slice key = {request, 2 * sizeof(uint32_t)}, stored;
    size_t size = sim_chance(run, host->sim->large_percent) ? sizeof value : 200;
    sdb_status status = sdb__request_load(table, txn, key, request->a, &stored);
    sdb_keyspace *keyspace;
    uint8_t result[8];

    if (status == SDB_OK) {
        attempt->result = get_u32(stored.data);
        note_outcome(host->sim, get_u32((const uint8_t *)stored.data + 4), SEEN_COMMITTED);
        return SDB_EXISTS;
    }
    if (status != SDB_NOTFOUND) return status;
    TRY(get_register(attempt, txn, &keyspace));
    put_u32(value, sim_request_effect(request, attempt->result));
    TRY(sdb_put(txn, keyspace, (sdb_slice){&request->key, sizeof request->key},
                (sdb_slice){value, size}));
    put_u32(result, attempt->result);
    put_u32(result + 4, attempt->number);
    return sdb__request_record(table, txn, key, request->a, (sdb_slice){result, sizeof result},
                               sdb__loop_unix_ns(host->loop) / NET_MS);
}

static void start_write(struct attempt *attempt)
{
    struct sim_host *host = attempt->host;

    attempt->number = (uint32_t)host->sim->attempts.size;
    if (sdb__buffer_append(&sdb__mem_default, &host->sim->attempts, "", 1) != SDB_OK) abort();
    attempt->wait = (struct node_wait){.done = on_commit, .context = attempt};
    sdb__node_commit(host->node, prepare_write, &attempt->wait);
}

static void start_attempt(void *context)
{
    struct attempt *attempt = context;

    if (attempt->request.verb != SIM_READ) {
        start_write(attempt);
        return;
    }
    attempt->wait = (struct node_wait){.done = on_barrier, .context = attempt};
    sdb__node_read_barrier(attempt->host->node, &attempt->wait);
}

void node_sim_client(struct node_sim *sim, size_t number)
{
    struct sim_run *run = sim->run;
    struct sim_client *client = &run->clients[number];
    struct sim_host *host = node_sim_leader(sim);
    struct attempt *attempt;

    if (!client->is_busy || client->request.verb == SIM_READ) sim_client_call(run, client);
    else run->counters.retries++;
    if (sim_chance(run, client->request.verb == SIM_READ ? 50 : 10))
        host = &sim->hosts[sim_below(run, sim->host_count)];
    attempt = &host->attempts[number];
    sim->client_ms[number] = run->now_ms + RETRY_MS;
    if (!host->node || attempt->is_active) return;
    *attempt = (struct attempt){.host = host, .request = client->request, .is_active = true,
                                .timer = {.run = start_attempt, .context = attempt}};
    sdb__timer_start(host->loop, &attempt->timer, 0);
    sim->client_ms[number] = run->now_ms + (sim->is_chaos ? TIMEOUT_MS : 3 * TIMEOUT_MS);
}

static void on_admin_done(void *context, sdb_status status)
{
    struct sim_host *host = context;
    struct sim_run *run = host->sim->run;

    host->admin_is_active = false;
    sim_trace(run, "host %zu: %s %016" PRIx64 ": %s", host->number,
              host->admin_removes ? "remove" : "transfer to", host->admin_target,
              status == SDB_OK ? "done" : sdb_errmsg());
    if (host->admin_removes) run->counters.changes += status == SDB_OK;
    else run->counters.transfers += status == SDB_OK;
}

static void start_admin(void *context)
{
    struct sim_host *host = context;

    host->admin_wait = (struct node_wait){.done = on_admin_done, .context = host};
    if (host->admin_removes)
        sdb__node_remove_member(host->node, host->admin_target, &host->admin_wait);
    else sdb__node_transfer(host->node, host->admin_target, &host->admin_wait);
}

void node_sim_admin(struct sim_host *host, bool removes, uint64_t target)
{
    if (!host->node || host->admin_is_active) return;
    host->admin_is_active = true;
    host->admin_removes = removes;
    host->admin_target = target;
    host->admin_timer = (struct net_timer){.run = start_admin, .context = host};
    sdb__timer_start(host->loop, &host->admin_timer, 0);
}
