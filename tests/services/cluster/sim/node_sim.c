/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_sim.c: the phases and faults of the simulator of whole nodes.
 *
 * Host 0 bootstraps and the others join, in half of the runs already under faults. A removed member
 * gets an empty disk and joins again. After the chaos, every host must become a voter and catch up.
 */
#include "tests/services/cluster/sim/node_sim.h"

#include <stdio.h>
#include <stdlib.h>

enum { CHAOS_MS = 1500, MAX_RECOVERY_MS = 100 * HOST_ELECTION_MS };

enum fault {
    KILL, KILL_ALL, KILL_IN_WRITE, RESTART, PAUSE, PARTITION, HEAL, RESET, SKEW, REMOVE, TRANSFER,
    FAULT_KINDS
};

static struct sim_host *any_host(struct node_sim *sim)
{
    return &sim->hosts[sim_below(sim->run, sim->host_count)];
}

static void restart_later(struct sim_host *host)
{
    struct sim_run *run = host->sim->run;

    host->start_ms = run->now_ms + sim_below(run, sim_one_of(run, 2, 100, 500));
}

static void kill_host(struct sim_host *host)
{
    if (!host->loop) return;
    host_kill(host, sim_chance(host->sim->run, 70));
    restart_later(host);
}

static void partition(struct node_sim *sim, const struct sim_host *victim)
{
    bool cut[SIM_MAX_NODES][SIM_MAX_NODES];

    sim_partition(sim->run, sim->host_count, victim->number, cut);
    sdb__netsim_heal(sim->network);
    for (size_t a = 0; a < sim->host_count; a++)
        for (size_t b = 0; b < sim->host_count; b++)
            if (cut[a][b])
                sim_ok(sim->run, sdb__netsim_partition(sim->network, &sim->hosts[a].address,
                                                       &sim->hosts[b].address), "partition");
}

/* Faults of a host that is up. */
static void disturb(struct node_sim *sim, enum fault fault, struct sim_host *host)
{
    struct sim_run *run = sim->run;

    if (!host->node) return;
    if (fault == KILL) {
        kill_host(host);
    } else if (fault == KILL_IN_WRITE) {
        sdb__sim_power_off_at(host->disk, sdb__sim_steps(host->disk) + sim_between(run, 1, 30));
    } else if (fault == RESTART) {
        sim_trace(run, "stop host %zu", host->number);
        sdb__sim_power_off_at(host->disk, 0);
        host_stop(host);
        restart_later(host);
    } else if (fault == PAUSE) {
        sim_trace(run, "pause host %zu", host->number);
        sdb__netsim_pause(host->loop, true);
        host->resume_ms = run->now_ms + sim_below(run, 4 * (uint64_t)HOST_ELECTION_MS);
        run->counters.pauses++;
    } else if (fault == SKEW) {
        int64_t seconds = (int64_t)sim_below(run, 120) - 60;

        sdb__netsim_skew_clock(host->loop, seconds * (int64_t)NET_SECOND);
    } else {
        node_sim_admin(node_sim_leader(sim), fault == REMOVE, sdb__node_status(host->node)->id);
    }
}

static void inject_fault(struct node_sim *sim)
{
    struct sim_run *run = sim->run;
    struct sim_host *victim = sim_chance(run, 40) ? node_sim_leader(sim) : any_host(sim);
    enum fault fault;

    do fault = (enum fault)sim_below(run, FAULT_KINDS);
    while (!(sim->fault_kinds >> fault & 1));
    if (fault == KILL_ALL) {
        for (size_t i = 0; i < sim->host_count; i++) kill_host(&sim->hosts[i]);
    } else if (fault == PARTITION) {
        partition(sim, victim);
    } else if (fault == HEAL) {
        sim_trace(run, "heal");
        sdb__netsim_heal(sim->network);
    } else if (fault == RESET) {
        sdb__netsim_reset(sim->network, &victim->address, &any_host(sim)->address);
    } else {
        disturb(sim, fault, victim);
    }
    sim->fault_ms = run->now_ms + sim_between(run, 1, 2 * sim->fault_gap_ms);
}

static void supervise(struct sim_host *host)
{
    struct sim_run *run = host->sim->run;
    const struct node_status *status;

    if (!host->node) return;
    status = sdb__node_status(host->node);
    if (sdb__sim_is_off(host->disk)) {
        kill_host(host);
    } else if (status->state == NODE_REMOVED) {
        host_stop(host);
        host_format(host);
        restart_later(host);
    } else if (status->state > NODE_REMOVED) {
        sim_fail(run, "host %zu has failed: %s", host->number, status->error);
    } else {
        host_check(host);
    }
}

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Runs the simulator's own events that are due, and returns the time of the next. */
static uint64_t run_due(struct node_sim *sim)
{
    uint64_t now_ms = sim->run->now_ms, next_ms;

    if (sim->fault_ms <= now_ms) inject_fault(sim);
    next_ms = sim->fault_ms;
    for (size_t i = 0; i < sim->host_count; i++) {
        struct sim_host *host = &sim->hosts[i];

        if (host->start_ms <= now_ms) host_start(host, false);
        if (host->resume_ms <= now_ms) {
            sdb__netsim_pause(host->loop, false);
            host->resume_ms = UINT64_MAX;
        }
        next_ms = earlier(next_ms, earlier(host->start_ms, host->resume_ms));
    }
    for (size_t i = 0; i < SIM_CLIENTS; i++) {
        if (sim->client_ms[i] <= now_ms) node_sim_client(sim, i);
        next_ms = earlier(next_ms, sim->client_ms[i]);
    }
    return next_ms;
}

/* One turn of one host, or a jump to the simulator's next event. */
static void step(struct node_sim *sim)
{
    struct sim_run *run = sim->run;
    uint64_t until_ns = sim->start_ns + run_due(sim) * NET_MS;

    if (!sim_is_sound(run)) return;
    if (!sdb__netsim_step(sim->network, until_ns) && until_ns > sdb__netsim_now_ns(sim->network))
        sdb__netsim_run(sim->network, until_ns - sdb__netsim_now_ns(sim->network));
    run->now_ms = (sdb__netsim_now_ns(sim->network) - sim->start_ns) / NET_MS;
    run->counters.events++;
    for (size_t i = 0; i < sim->host_count; i++) supervise(&sim->hosts[i]);
}

/* Whether each host is a voter in its own view, knows a leader, and has applied up to `index`. */
static bool has_converged(struct node_sim *sim, uint64_t index)
{
    for (size_t i = 0; i < sim->host_count; i++) {
        const struct node_status *status =
            sim->hosts[i].node ? sdb__node_status(sim->hosts[i].node) : NULL;

        if (!status || status->state != NODE_RUNNING || status->role == NODE_LEARNER ||
            !status->leader || status->applied_index < index)
            return false;
    }
    return true;
}

static void describe_hosts(struct node_sim *sim)
{
    for (size_t i = 0; i < sim->host_count; i++) {
        const struct node_status *status =
            sim->hosts[i].node ? sdb__node_status(sim->hosts[i].node) : NULL;

        if (status)
            sim_trace(sim->run, "host %zu: %016" PRIx64 ", state %d, %s in term %" PRIu64 ", log "
                      "to %" PRIu64 ", applied %" PRIu64, i, status->id, status->state,
                      sdb__node_role_name(status->role), status->term, status->last_index,
                      status->applied_index);
    }
}

static void converge(struct node_sim *sim, const char *phase)
{
    struct sim_run *run = sim->run;
    uint64_t index = 0, deadline_ms = run->now_ms + MAX_RECOVERY_MS;

    sim_clients_clear_progress(run);
    while (sim_is_sound(run) && !(index && has_converged(sim, index))) {
        if (!index && sim_clients_progressed(run)) index = run->committed;
        if (run->now_ms > deadline_ms)
            sim_fail(run, "%s, %s", phase,
                     index ? "a host did not become a current voter" : "a client made no progress");
        step(sim);
    }
    describe_hosts(sim);
}

static void run_chaos(struct node_sim *sim, struct net_sim_faults faults)
{
    struct sim_run *run = sim->run;
    uint64_t end_ms = run->now_ms + CHAOS_MS;

    sim->is_chaos = true;
    sim->fault_ms = run->now_ms + sim_below(run, sim->fault_gap_ms);
    faults.resets_per_million = (uint32_t)sim_one_of(run, 0, 0, 2000);
    sdb__netsim_set_faults(sim->network, &faults);
    while (sim_is_sound(run) && run->now_ms < end_ms) step(sim);

    sim_trace(run, "end of chaos");
    sim->is_chaos = false;
    sim->fault_ms = UINT64_MAX;
    faults.resets_per_million = 0;
    sdb__netsim_set_faults(sim->network, &faults);
    sdb__netsim_heal(sim->network);
    for (size_t i = 0; i < sim->host_count; i++) sdb__sim_power_off_at(sim->hosts[i].disk, 0);
}

static void create_hosts(struct node_sim *sim)
{
    sim->host_count = sim_one_of(sim->run, 3, 3, MAX_HOSTS);
    for (size_t i = 0; i < sim->host_count; i++) {
        struct sim_host *host = &sim->hosts[i];
        char address[32];

        *host = (struct sim_host){.sim = sim, .number = i, .resume_ms = UINT64_MAX};
        (void)snprintf(address, sizeof address, "127.0.0.%zu:7000", i + 1);
        sim_ok(sim->run, sdb__address_parse(address, &host->address), "address");
        host_format(host);
    }
    host_start(&sim->hosts[0], true);
}

static struct net_sim_faults draw_plan(struct node_sim *sim)
{
    struct sim_run *run = sim->run;
    struct net_sim_faults faults = {.min_delay_ns = NET_MS / 10};

    faults.max_delay_ns = sim_one_of(run, 1, 2, 6) * NET_MS;
    faults.max_segment = sim_one_of(run, 0, 0, 3000);
    sim->fault_kinds = 1U << HEAL;
    for (unsigned i = 0; i < FAULT_KINDS; i++)
        sim->fault_kinds |= (unsigned)sim_chance(run, 60) << i;
    sim->fault_gap_ms = sim_one_of(run, 30, 80, 200);
    sim->think_ms = sim_one_of(run, 20, 40, 80);
    sim->disk_delay_ns = sim_one_of(run, 1, 3, 10) * NET_MS;
    sim->retained_log_bytes = sim_one_of(run, 1024, 8192, 1 << 20);
    sim->large_percent = (unsigned)sim_one_of(run, 0, 5, 30);
    sim->fault_ms = UINT64_MAX;
    return faults;
}

void node_sim_run(struct sim_run *run, uint64_t seed)
{
    struct node_sim *sim = calloc(1, sizeof *sim);
    struct net_sim_faults faults;
    uint64_t hash;

    if (!sim || sdb__netsim_new(NULL, seed, &sim->network) != SDB_OK) abort();
    sim_begin(run, seed);
    node_sim_replace_system(run);
    sim->run = run;
    sim->start_ns = sdb__netsim_now_ns(sim->network);
    faults = draw_plan(sim);
    sdb__netsim_set_faults(sim->network, &faults);
    create_hosts(sim);
    if (sim_chance(run, 50)) converge(sim, "without faults");
    run_chaos(sim, faults);
    converge(sim, "after the faults ended");

    hash = sdb__netsim_hash(sim->network);
    sim_mix(run, &hash, sizeof hash);
    for (size_t i = 0; i < sim->host_count; i++) {
        host_stop(&sim->hosts[i]);
        sdb__io_free(sim->hosts[i].disk);
    }
    sdb__netsim_free(sim->network);
    sdb__buffer_done(&sdb__mem_default, &sim->attempts);
    free(sim);
    node_sim_replace_system(NULL);
    sim_end(run);
}
