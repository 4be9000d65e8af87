/* SPDX-License-Identifier: Apache-2.0 */
/* shard_sim.c: see shard_sim.h. */
#include "tests/services/cluster/shard/shard_sim.h"

#include <stdio.h>
#include <stdlib.h>

static void on_log(void *context, enum node_log_level level, uint32_t group, const char *message)
{
    struct machine *machine = context;

    sim_trace(&machine->sim->run, "host %zu, group %u: %s", machine->host.number, group, message);
    if (level == NODE_LOG_WARN && strstr(message, "the replica:"))
        host_ok(&machine->host, SDB_IO, message);
}

static void on_failed(void *machine, sdb_status status, const char *message)
{
    host_ok(&((struct machine *)machine)->host, status, message);
}

static void add_stats(struct shard_stats *sum, const struct shard_host *host)
{
    sum->cross_commits += host->stats.cross_commits;
    sum->recoveries += host->stats.recoveries;
    sum->moves += host->stats.moves;
    sum->moved_rows += host->stats.moved_rows;
}

struct shard_stats shard_sim_stats(const struct shard_sim *sim)
{
    struct shard_stats sum = sim->ended;

    for (size_t i = 0; i < sim->count; i++)
        if (sim->machines[i].shards) add_stats(&sum, sim->machines[i].shards);
    return sum;
}

static void on_stopping(struct sim_host *host, bool is_loop_freed)
{
    struct machine *machine = CONTAINER_OF(host, struct machine, host);

    sdb__shard_host_stop(machine->shards);
    if (!is_loop_freed || !machine->shards) return;
    add_stats(&machine->sim->ended, machine->shards);
    sdb__shard_host_free(machine->shards);
    machine->shards = NULL;
}

static void start(struct machine *machine, bool bootstraps)
{
    struct shard_host_options options = {.cache_bytes = 1 << 20, .log = on_log, .failed = on_failed,
                                         .context = machine};

    host_start(&machine->host, bootstraps);
    options.main_node = machine->host.node;
    options.transport = machine->host.transport;
    if (options.transport)
        host_ok(&machine->host, sdb__shard_host_open(&options, &machine->shards), "shard host");
}

void shard_sim_stop(struct machine *machine, bool is_clean)
{
    struct sim_run *run = &machine->sim->run;

    if (!machine->host.loop) return;
    if (is_clean && !sdb__sim_is_off(machine->host.disk)) {
        sim_trace(run, "stop host %zu", machine->host.number);
        sdb__sim_power_off_at(machine->host.disk, 0);
        host_stop(&machine->host);
    } else {
        host_kill(&machine->host, sim_chance(run, 70));
    }
    machine->host.start_ms = run->now_ms + sim_below(run, sim_one_of(run, 2, 100, 500));
}

bool shard_sim_step(struct shard_sim *sim, uint64_t deadline_ms, const char *awaited)
{
    const uint64_t until_ns = sdb__netsim_now_ns(sim->base.network) + NET_MS;
    bool has_run;

    do { /* a machine whose power has failed gets no further turn */
        has_run = sdb__netsim_step(sim->base.network, until_ns);
        for (size_t i = 0; sim->base.is_chaos && i < sim->count; i++)
            if (sdb__sim_is_off(sim->machines[i].host.disk))
                shard_sim_stop(&sim->machines[i], false);
    } while (has_run);
    sdb__netsim_run(sim->base.network, until_ns - sdb__netsim_now_ns(sim->base.network));
    if (++sim->run.now_ms > deadline_ms) sim_fail(&sim->run, "timed out waiting for %s", awaited);
    for (size_t i = 0; i < sim->count; i++) {
        struct sim_host *host = &sim->machines[i].host;

        if (host->start_ms <= sim->run.now_ms) start(&sim->machines[i], false);
        if (host->resume_ms > sim->run.now_ms) continue;
        sdb__netsim_pause(host->loop, false);
        host->resume_ms = UINT64_MAX;
    }
    return sim_is_sound(&sim->run);
}

bool shard_sim_is_running(const struct machine *machine)
{
    return machine->shards && machine->host.resume_ms == UINT64_MAX;
}

void shard_sim_grow(struct shard_sim *sim, size_t count)
{
    const uint64_t deadline_ms = sim->run.now_ms + MAX_WAIT_MS;

    while (sim->count < count) {
        struct machine *machine = &sim->machines[sim->count];
        char address[32];

        machine->sim = sim;
        machine->host = (struct sim_host){.sim = &sim->base, .number = sim->count++,
                                          .stopping = on_stopping};
        (void)snprintf(address, sizeof address, "127.0.0.%zu:7000", sim->count);
        sim_ok(&sim->run, sdb__address_parse(address, &machine->host.address), "address");
        sim->base.hosts[0].address = sim->machines[0].host.address;
        host_format(&machine->host);
        start(machine, sim->count == 1);
    }
    for (size_t i = 0; i < count; i++)
        while (shard_sim_step(sim, deadline_ms, "the nodes to join") &&
               sdb__node_status(sim->machines[i].host.node)->role == NODE_LEARNER)
            continue;
}

void shard_sim_begin(struct shard_sim *sim, uint64_t seed)
{
    memset(sim, 0, sizeof *sim);
    sim_begin(&sim->run, seed);
    node_sim_replace_system(&sim->run);
    sim->base.run = &sim->run;
    sim->base.host_count = 1; /* the seed of the others */
    sim->base.extra_keyspace = SHARDS_KEYSPACE;
    sim->base.retained_log_bytes = 65536;
    if (sdb__netsim_new(NULL, seed, &sim->base.network) != SDB_OK) abort();
}

void shard_sim_end(struct shard_sim *sim)
{
    const uint64_t hash = sdb__netsim_hash(sim->base.network);

    sim_mix(&sim->run, &hash, sizeof hash);
    for (size_t i = 0; i < sim->count; i++) {
        host_stop(&sim->machines[i].host);
        sdb__io_free(sim->machines[i].host.disk);
    }
    sdb__netsim_free(sim->base.network);
    node_sim_replace_system(NULL);
    sim_end(&sim->run);
}

/* ---- The catalog ---- */

static struct machine *main_leader(struct shard_sim *sim)
{
    for (size_t i = 0; i < sim->count; i++)
        if (shard_sim_is_running(&sim->machines[i]) &&
            sdb__node_status(sim->machines[i].host.node)->is_writable)
            return &sim->machines[i];
    return NULL;
}

static void on_edited(void *context, sdb_status status)
{
    struct shard_sim *sim = context;

    sim->edit_status = status;
    sdb__shard_catalog_free(sim->edited);
    sim->edited = NULL;
}

static sdb_status store_edited(void *context, sdb_txn *txn)
{
    const struct shard_sim *sim = context;
    sdb_keyspace *store = NULL;
    uint64_t epoch = 0;

    TRY(sdb_keyspace_open(sim->edited_db, SHARDS_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &store));
    TRY(sdb__shard_catalog_epoch(store, &epoch));
    if (epoch != sim->edited->epoch) return SDB_CONFLICT;
    return sdb__shard_catalog_store(sim->edited, txn, store, CATALOG_MAX_BYTES);
}

bool shard_sim_try_edit(struct shard_sim *sim, sim_edit_fn *edit)
{
    struct machine *leader = main_leader(sim);

    if (!leader || sim->edit_status == SDB_END ||
        sdb__shard_catalog_copy(sdb__shard_host_catalog(leader->shards), &sim->edited) != SDB_OK)
        return false;
    const struct node_set nodes = sdb__shard_eligible_nodes(leader->host.node);

    if (edit && edit(sim, sim->edited, &nodes) != SDB_OK) {
        on_edited(sim, sim->edit_status);
        return false;
    }
    sim->edited_db = leader->host.db;
    sim->edit_status = SDB_END;
    sim->edit_wait = (struct node_wait){.done = on_edited, .context = sim};
    sdb__node_commit(leader->host.node, store_edited, &sim->edit_wait);
    return true;
}

/* Whether it has the final catalog, exactly its replicas, and leads exactly its groups. */
static bool is_settled(const struct machine *machine, uint64_t epoch)
{
    const struct shard_host *host = machine->shards;

    if (!host || host->catalog->epoch != epoch || sdb__shard_catalog_pending(host->catalog))
        return false;
    for (uint32_t g = 1; g <= host->catalog->group_count; g++) {
        const struct shard_group *group = &host->catalog->groups[g];
        const struct group_replica *replica = host_replica(host, g);

        if (group_wants(group, host->id) ? !replica : !host->slots[g].has_no_files) return false;
        if (replica && sdb__group_leader_node(replica) != group->nodes[0]) return false;
    }
    return true;
}

void shard_sim_settle(struct shard_sim *sim, sim_edit_fn *edit)
{
    const uint64_t deadline_ms = sim->run.now_ms + MAX_WAIT_MS;
    bool has_started = false;
    size_t settled = 0;

    while (shard_sim_step(sim, deadline_ms, "an edit") && !(has_started && !sim->edit_status))
        has_started |= shard_sim_try_edit(sim, edit);
    while (settled < sim->count && shard_sim_step(sim, deadline_ms, "groups and moves")) {
        const struct machine *leader = main_leader(sim);
        const bool is_known = leader && sdb__shard_check_catalog(leader->shards) == SDB_OK;
        const uint64_t epoch = is_known ? leader->shards->catalog->epoch : UINT64_MAX;

        settled = 0;
        while (settled < sim->count && is_settled(&sim->machines[settled], epoch)) settled++;
    }
}

static void count_row(struct shard_catalog *catalog, uint32_t group, sdb_slice row,
                      struct group_census *census)
{
    const uint8_t kind = ((const uint8_t *)row.data)[ROW_PREFIX_BYTES - 1];
    const size_t prefix = ROW_PREFIX_BYTES + (kind == ROW_RECEIPT ? RECEIPT_ID_BYTES : 0);
    const struct sharded_keyspace *keyspace =
        sdb__shard_keyspace(catalog, __builtin_bswap32(get_u32(row.data)));

    if (keyspace && (kind == ROW_DATA || kind == ROW_RECEIPT) &&
        shard_of_key(&keyspace->map, slice_after(row, prefix))->group == group)
        census->keys += kind == ROW_DATA;
    else
        census->leftovers += kind != ROW_STATE && kind != ROW_DEPENDENCY;
}

struct group_census shard_sim_census(struct shard_sim *sim, uint32_t group)
{
    const struct machine *machine = sim->machines;
    struct group_census census = {0};
    const struct group_replica *replica;
    sdb_keyspace *rows = NULL;
    sdb_cursor *cursor = NULL;
    sdb_txn *txn = NULL;
    sdb_slice row;

    while (machine->shards->id != machine->shards->catalog->groups[group].nodes[0]) machine++;
    replica = machine->shards->slots[group].replica;
    if (sdb__group_rows(replica, &rows) || sdb_txn_begin(replica->db, SDB_TXN_READ, &txn) ||
        sdb_cursor_open(txn, rows, NULL, &cursor))
        abort();
    while (sdb_cursor_next(cursor, &row, NULL) == SDB_OK)
        count_row(machine->shards->catalog, group, row, &census);
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    return census;
}
