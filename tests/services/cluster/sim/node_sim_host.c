/* SPDX-License-Identifier: Apache-2.0 */
/* node_sim_host.c: starts and kills a simulated host, and checks its invariants after each turn. */
#include <sdb/replication.h>
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "index/kv/core/database.h"
#include "tests/services/cluster/sim/node_sim.h"

bool host_ok(struct sim_host *host, sdb_status status, const char *what)
{
    if (status != SDB_OK && !sdb__sim_is_off(host->disk))
        sim_fail(host->sim->run, "host %zu: %s: %s: %s", host->number, what,
                 sdb_status_name(status), sdb_errmsg());
    return status == SDB_OK;
}

void host_format(struct sim_host *host)
{
    uint64_t seed = sim_below(host->sim->run, UINT64_MAX);

    sdb__io_free(host->disk);
    if (sdb__sim_new(&sdb__mem_default, seed, &host->disk) != SDB_OK) abort();
}

static void on_log(void *context, enum node_log_level level, const char *message)
{
    const struct sim_host *host = context;

    (void)level;
    sim_trace(host->sim->run, "host %zu: %s", host->number, message);
}

static void on_committed(void *context, uint64_t index, uint64_t term, sdb_slice data)
{
    const struct sim_host *host = context;

    sim_check_committed(host->sim->run, host->number, index, term, &data);
}

static bool open_database(struct sim_host *host, bool bootstraps)
{
    sdb_options options = SDB_OPTIONS_INIT;
    const char *extra = host->sim->extra_keyspace;
    sdb_keyspace *keyspace;

    options.flags = SDB_OPEN_NO_THREADS;
    options.page_size = 4096;
    options.cache_bytes = options.log_limit_bytes = 1 << 20;
    if (!host_ok(host, sdb__db_open(host->disk, "/db", &options, &host->db), "open")) return false;
    if (bootstraps && extra)
        host_ok(host, sdb_keyspace_open(host->db, extra, 0, &keyspace), "extra");
    return !bootstraps ||
           host_ok(host, sdb_keyspace_open(host->db, HOST_KEYSPACE, 0, &keyspace), "keyspace");
}

static sdb_status open_node(struct sim_host *host, bool bootstraps)
{
    struct node_sim *sim = host->sim;
    struct node_options options = {.db = host->db,
                                   .loop = host->loop,
                                   .bootstrap = bootstraps,
                                   .join = host->seeds,
                                   .heartbeat_ms = HOST_HEARTBEAT_MS,
                                   .election_timeout_ms = HOST_ELECTION_MS,
                                   .request_timeout_ms = 2 * HOST_ELECTION_MS,
                                   .retained_log_bytes = sim->retained_log_bytes,
                                   .chunk_bytes = 4096,
                                   .has_no_threads = true,
                                   .disk_delay_ns = sim->disk_delay_ns,
                                   .log = on_log,
                                   .committed = on_committed,
                                   .context = host};

    for (size_t i = 0; !bootstraps && i < sim->host_count; i++)
        if (i != host->number) host->seeds[options.join_count++] = sim->hosts[i].address;
    return sdb__node_open(&options, &host->node);
}

static bool start_node(struct sim_host *host)
{
    const struct node_status *status = sdb__node_status(host->node);
    struct peer_options options = {.listen = host->address,
                                   .node_id = status->id,
                                   .cluster_id = status->cluster_id,
                                   .timeout_ns = 4 * NET_MS * HOST_ELECTION_MS,
                                   .max_backoff_ns = 2 * NET_MS * HOST_HEARTBEAT_MS};

    sim_trace(host->sim->run, "host %zu starts as %016" PRIx64, host->number, status->id);
    return host_ok(host, sdb__peer_open(host->loop, &options, &host->transport), "transport") &&
           host_ok(host, sdb__node_start(host->node, host->transport, "client"), "start");
}

void host_start(struct sim_host *host, bool bootstraps)
{
    struct node_sim *sim = host->sim;
    sdb_status status;

    host->start_ms = host->resume_ms = UINT64_MAX;
    host->checked_commit = host->checked_applied = host->checked_stored = 0;
    if (!host_ok(host, sdb__netsim_add_host(sim->network, NULL, &host->address, &host->loop),
                 "network") ||
        !open_database(host, bootstraps))
        return;
    status = open_node(host, bootstraps);
    if (status == SDB_INVALID && strstr(sdb_errmsg(), "removed")) {
        host_stop(host);
        host_format(host);
        host->start_ms = sim->run->now_ms + 1;
    } else if (host_ok(host, status, "node")) {
        start_node(host);
    }
}

void host_stop(struct sim_host *host)
{
    sdb_status status;

    if (!host->loop) return;
    if (host->stopping) host->stopping(host, false);
    if (host->node) {
        host->sim->run->counters.snapshots += sdb__node_status(host->node)->snapshots_received;
        sdb__node_stop(host->node);
    }
    sdb__peer_close(host->transport);
    for (size_t i = 0; i < SIM_CLIENTS; i++) {
        sdb__timer_stop(host->loop, &host->attempts[i].timer);
        host->attempts[i].is_active = false;
    }
    sdb__timer_stop(host->loop, &host->admin_timer);
    host->admin_is_active = false;
    sdb__loop_free(host->loop);
    if (host->stopping) host->stopping(host, true);
    sdb__node_free(host->node);
    status = sdb_close(host->db);
    if (status == SDB_BUSY) sim_fail(host->sim->run, "host %zu: %s", host->number, sdb_errmsg());
    host_ok(host, status, "close");
    host->loop = NULL;
    host->db = NULL;
    host->node = NULL;
    host->transport = NULL;
    host->resume_ms = UINT64_MAX;
}

void host_kill(struct sim_host *host, bool power_fails)
{
    struct sim_run *run = host->sim->run;

    sim_trace(run, "kill host %zu%s", host->number, power_fails ? " by power failure" : "");
    run->counters.kills++;
    if (!sdb__sim_is_off(host->disk))
        sdb__sim_power_off_at(host->disk, sdb__sim_steps(host->disk) + 1);
    host_stop(host);
    if (power_fails)
        sim_ok(run, sdb__sim_restart(host->disk, sim_crash_seed(run)), "restart");
    sdb__sim_power_off_at(host->disk, 0);
}

static const sdb_raft *core_of(const struct sim_host *host)
{
    return host->node ? sdb__node_raft(host->node) : NULL;
}

/* Hosts that are down get the benefit of the doubt; their restart shows what they had. */
static bool may_have_stored(struct node_sim *sim, uint64_t id, uint64_t index, uint64_t term)
{
    for (size_t i = 0; i < sim->host_count; i++) {
        const sdb_raft *raft = core_of(&sim->hosts[i]);
        sdb_raft_info info = {.size = sizeof info};

        if (!raft || sdb__node_status(sim->hosts[i].node)->id != id) continue;
        sdb_raft_get_info(raft, &info);
        return index <= info.compacted_index ||
               (index <= info.durable_index && sdb_raft_term_at(raft, index) == term);
    }
    return true;
}

static void check_commit(struct sim_host *host, const sdb_raft *raft, const sdb_raft_info *info)
{
    struct sim_run *run = host->sim->run;
    uint64_t term = sdb_raft_term_at(raft, info->commit), holders = 0;

    /* If the configuration changed in this turn, either one may have counted. */
    if (info->commit > run->committed && host->checked_config == sim_config_digest(info->config)) {
        for (size_t i = 0; i < info->config->count; i++)
            if (may_have_stored(host->sim, info->config->members[i].id, info->commit, term))
                holders |= (uint64_t)1 << i;
        if (!sim_is_quorum(info->config, holders))
            sim_fail(run, "host %zu committed entry %" PRIu64 ", which no quorum has on disk",
                     host->number, info->commit);
    }
    host->checked_config = sim_config_digest(info->config);
    sim_check_commit_index(run, host->number, raft, info, &host->checked_commit);
}

/* Reads the log back from the disk. Only entries that were not committed can have changed. */
static void check_log(struct sim_host *host, const sdb_raft *raft, const sdb_raft_info *info)
{
    uint64_t index = host->checked_stored;

    if (sdb_raft_term_at(raft, index) != host->checked_stored_term && host->checked_commit < index)
        index = host->checked_commit;
    if (index < info->compacted_index) index = info->compacted_index;
    for (index++; index <= info->durable_index; index++) {
        sdb_raft_entry entry;

        if (!host_ok(host, sdb__node_read_entry(host->node, index, &entry), "read")) return;
        if (entry.term != sdb_raft_term_at(raft, index))
            sim_fail(host->sim->run, "host %zu has another entry %" PRIu64 " on disk", host->number,
                     index);
        sim_check_stored(host->sim->run, host->number, &entry, sdb_raft_term_at(raft, index - 1));
        host->checked_stored = index;
        host->checked_stored_term = entry.term;
    }
}

static sdb_status digest_keyspace(sdb_db *db, sdb_txn *txn, const char *name, uint64_t *digest)
{
    sdb_keyspace *keyspace;
    sdb_cursor *cursor;
    sdb_slice key, value;
    sdb_status status = sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace);

    if (status == SDB_OK) status = sdb_cursor_open(txn, keyspace, NULL, &cursor);
    if (status != SDB_OK) return status;
    while ((status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK)
        *digest = sdb__digest(value.data, value.size, sdb__digest(key.data, key.size, *digest));
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

static void check_database(struct sim_host *host)
{
    sdb_replication_info info = {.size = sizeof info};
    uint64_t digest = 0;
    sdb_status status = sdb_replication_peek(host->db, &info);
    sdb_txn *txn;

    if (status == SDB_NOTFOUND || !host_ok(host, status, "position") || !info.applied.index ||
        !host_ok(host, sdb_txn_begin(host->db, SDB_TXN_READ, &txn), "begin"))
        return;
    if (host_ok(host, digest_keyspace(host->db, txn, HOST_KEYSPACE, &digest), "scan") &&
        host_ok(host, digest_keyspace(host->db, txn, "sdb/requests", &digest), "scan"))
        sim_check_state(host->sim->run, host->number, info.applied.index, digest);
    sdb_txn_abort(txn);
}

void host_check(struct sim_host *host)
{
    const sdb_raft *raft = core_of(host);
    sdb_raft_info info = {.size = sizeof info};

    if (!raft) return;
    sdb_raft_get_info(raft, &info);
    if (info.role == SDB_RAFT_LEADER) sim_check_leader(host->sim->run, host->number, raft, &info);
    check_log(host, raft, &info);
    check_commit(host, raft, &info);
    if (info.applied != host->checked_applied) check_database(host);
    host->checked_applied = info.applied;
}
