/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nemesis.c: the schedule of faults.
 *
 * Faults come after a random number of steps, not of seconds, so their share does not depend on the
 * speed of the mix. Most hit a process while one of its threads is paused at a rare place. They
 * often come in quick succession, to meet the recovery from the one before.
 */
#include "tests/engine/sim/workload/nemesis.h"

#include "tests/engine/sim/workload/cluster/partial_failures.h"

#define POLL_NS (20 * SIM_MS)
#define EVENT_GAP_MAX_NS (3 * SIM_SECOND)
#define RUN_MAX_NS (60 * SIM_SECOND)
#define FAULT_MAX_NS (8 * SIM_SECOND)
#define PARTIAL_FAILURE_MAX_NS (40 * SIM_SECOND)
/* Twice this is less than the step back that the expiry clock hides. */
#define SKEW_MAX_NS (2 * SIM_SECOND)

enum { STEPS_AFTER_OUTAGE = 40 };

struct event {
    const char *name; /* of its knob and its counter */
    unsigned percent, fault;
    void (*inject)(struct participant *victim);
};

/* ---- events ---- */

static void idle(struct participant *victim)
{
    (void)victim;
    world->idle_until_ns = sim_now_ns() + sim_scale(10 * SIM_MS, 3 * SIM_SECOND);
}

static void leave(struct participant *victim)
{
    victim->client.is_leaving = true;
}

static void kill_process(struct participant *victim)
{
    sim_process_kill(victim->process);
    if (world->skips_log) models_lose_power();
}

static void stop_process(struct participant *victim)
{
    const uint64_t stop_ns = sim_scale(100 * SIM_MS, FAULT_MAX_NS);

    world->last_stop_moment = next_moment();
    if (victim->machine == world->leader_machine) world->leader_resume_ns = sim_now_ns() + stop_ns;
    sim_process_stop(victim->process, stop_ns);
}

static void lose_power(struct participant *victim)
{
    sim_machine_lose_power(victim->machine);
    if (!world->member_count ||
        (world->topology == TOPOLOGY_REPLICAS && victim->machine == DATABASE_MACHINE))
        models_lose_power();
}

static void fill_disk(struct participant *victim)
{
    sim_machine_limit_space(victim->machine, sim_one_in(2) ? 0 : sim_scale(4096, 1 << 20));
    victim->full_disk_end_ns = sim_now_ns() + sim_scale(20 * SIM_MS, 5 * SIM_SECOND);
}

static void set_faults(struct participant *victim, struct sim_fault_rates rates)
{
    sim_process_set_faults(victim->process, rates);
    victim->faults_end_ns = sim_now_ns() + sim_scale(10 * SIM_MS, 3 * SIM_SECOND);
}

static void fail_reads(struct participant *victim)
{
    set_faults(victim, (struct sim_fault_rates){.read = (unsigned)sim_scale(2, 50)});
}

static void fail_writes(struct participant *victim)
{
    set_faults(victim, (struct sim_fault_rates){.write = (unsigned)sim_scale(2, 50)});
}

static void fail_syncs(struct participant *victim)
{
    set_faults(victim, (struct sim_fault_rates){.sync = (unsigned)sim_scale(1, 10)});
}

static void fail_allocations(struct participant *victim)
{
    set_faults(victim, (struct sim_fault_rates){.allocation = (unsigned)sim_scale(5, 300)});
}

static void slow_down_disk(struct participant *victim)
{
    set_faults(victim, (struct sim_fault_rates){.sync_ns = sim_scale(50 * SIM_MS, 2 * SIM_SECOND)});
}

static void set_clock(struct participant *victim)
{
    const int64_t skew_ns = (int64_t)sim_scale(10 * SIM_MS, SKEW_MAX_NS);

    sim_machine_set_clock(victim->machine, sim_one_in(2) ? skew_ns : -skew_ns);
}

/* Each direction of each of the victim's links is cut with a chance of one in `one_in`. */
static void cut_links(const struct participant *victim, unsigned one_in)
{
    const uint64_t ns = sim_scale(50 * SIM_MS, FAULT_MAX_NS);

    for (unsigned other = 0; other < SIM_MACHINES_MAX; other++) {
        if (other == victim->machine) continue;
        if (sim_one_in(one_in)) sim_network_cut(victim->machine, other, ns);
        if (sim_one_in(one_in)) sim_network_cut(other, victim->machine, ns);
    }
}

static void isolate(struct participant *victim)
{
    cut_links(victim, 1);
}

static void cut_some_links(struct participant *victim)
{
    cut_links(victim, 2);
}

static void reset_connections(struct participant *victim)
{
    sim_network_reset(victim->machine);
}

static void fail_partly(struct participant *victim)
{
    (void)inject_partial_failure(victim->machine, sim_scale(200 * SIM_MS, PARTIAL_FAILURE_MAX_NS));
}

/* A cluster must survive the loss of one disk, and a replica that of its own. */
static void lose_disk(struct participant *victim)
{
    if (world->topology == TOPOLOGY_CLUSTER ? !world->has_formed || world->has_lost_disk
                                            : victim->machine == DATABASE_MACHINE)
        return;
    world->has_lost_disk = true;
    sim_machine_replace_disk(victim->machine);
}

static const struct event events[] = {
    {"idle_times", 70, 0, idle},
    {"closes", 50, FAULT_PROCESS, leave},
    {"kills", 55, FAULT_PROCESS, kill_process},
    {"stops", 35, FAULT_PROCESS, stop_process},
    {"power_loss", 35, FAULT_PROCESS, lose_power},
    {"slow_disks", 15, FAULT_PROCESS, slow_down_disk},
    {"clock_steps", CLOCK_STEPS_PERCENT, 0, set_clock},
    {"full_disks", 30, FAULT_SPACE, fill_disk},
    {"read_faults", 20, FAULT_DISK, fail_reads},
    {"write_faults", 20, FAULT_DISK, fail_writes},
    {"sync_faults", 20, FAULT_DISK, fail_syncs},
    {"allocation_faults", 20, FAULT_MEMORY, fail_allocations},
    {"partitions", 60, FAULT_NETWORK, isolate},
    {"partial_partitions", 50, FAULT_NETWORK, cut_some_links},
    {"resets", 40, FAULT_NETWORK, reset_connections},
    {"partial_failures", 60, FAULT_NETWORK, fail_partly},
    {"lost_disks", 25, FAULT_NETWORK, lose_disk},
};

/* ---- the schedule ---- */

static void end_faults(struct participant *p, uint64_t time_ns)
{
    if (p->faults_end_ns && p->faults_end_ns <= time_ns) {
        if (p->process) sim_process_set_faults(p->process, (struct sim_fault_rates){0});
        p->faults_end_ns = 0;
    }
    if (p->full_disk_end_ns && p->full_disk_end_ns <= time_ns) {
        sim_machine_limit_space(p->machine, SIM_FOREVER);
        p->full_disk_end_ns = 0;
    }
}

void nemesis_end_faults(struct nemesis *nemesis)
{
    end_partial_failures();
    sim_network_heal();
    for (unsigned i = 0; i < nemesis->count; i++) {
        struct participant *p = &nemesis->participants[i];

        end_faults(p, SIM_FOREVER);
        if (p->process) sim_process_stop(p->process, 0);
    }
}

void note_fault(unsigned kinds, uint64_t ns)
{
    world->faults |= kinds;
    world->last_event_moment = next_moment();
    if (kinds && world->faults_end_ns < sim_now_ns() + ns) world->faults_end_ns = sim_now_ns() + ns;
}

void nemesis_tend(struct nemesis *nemesis)
{
    tend_partial_failures();
    for (unsigned i = 0; i < nemesis->count; i++) {
        struct participant *p = &nemesis->participants[i];

        end_faults(p, sim_now_ns());
        if (p->process && !sim_process_is_alive(p->process)) {
            p->process = NULL;
            p->restart_ns = sim_now_ns() + sim_scale(SIM_MS, SIM_SECOND);
        }
        if (p->process || p->restart_ns > sim_now_ns()) continue;
        p->is_idle = false;
        nemesis->start(p, i);
    }
}

static void await_steps(struct nemesis *nemesis, uint64_t count)
{
    const uint64_t end = world->steps + count, end_ns = sim_now_ns() + EVENT_GAP_MAX_NS;

    do {
        nemesis_tend(nemesis);
        (void)sim_await(&world->steps, POLL_NS);
    } while (world->steps < end && sim_now_ns() < end_ns);
}

static struct participant *choose_victim(struct nemesis *nemesis)
{
    const struct sim_process *paused = sim_one_in(4) ? NULL : sim_await_pause(POLL_NS);
    struct participant *victim = &nemesis->participants[sim_below(nemesis->count)];

    for (unsigned i = 0; paused && i < nemesis->count; i++)
        if (nemesis->participants[i].process == paused) victim = &nemesis->participants[i];
    return sim_process_is_alive(victim->process) && !victim->is_starting ? victim : NULL;
}

static void inject_one(struct nemesis *nemesis)
{
    const struct event *chosen = NULL;
    struct participant *victim;
    uint64_t count = 0;

    for (const struct event *e = events; e < events + sizeof events / sizeof *events; e++)
        if ((e->fault != FAULT_NETWORK || world->member_count) && sim_flag(e->name, e->percent) &&
            sim_one_in(++count))
            chosen = e;
    victim = chosen ? choose_victim(nemesis) : NULL;
    if (!victim) return;
    sim_trace("event: %s, for %s", chosen->name, victim->name);
    sim_count(chosen->name);
    note_fault(chosen->fault, FAULT_MAX_NS);
    chosen->inject(victim);
}

static bool has_faults(void)
{
    return sim_flag("faults", 85);
}

static void run_until(struct nemesis *nemesis, uint64_t step, uint64_t gap, uint64_t end_ns)
{
    while (world->steps < step && sim_now_ns() < end_ns) {
        await_steps(nemesis, sim_one_in(3) ? 0 : sim_below(gap));
        if (has_faults()) inject_one(nemesis);
    }
}

void nemesis_run(struct nemesis *nemesis)
{
    const uint64_t steps = (uint64_t)sim_knob("steps", 10, 500);
    const uint64_t gap = 2 * steps / (uint64_t)sim_knob("events", 1, 30) + 1;
    uint64_t end_ns = RUN_MAX_NS;

    for (unsigned i = 0; has_clock_steps() && i < world->member_count; i++)
        set_clock(&nemesis->participants[i]);
    if (nemesis->run_outage && has_faults()) {
        run_until(nemesis, sim_below(steps), gap, RUN_MAX_NS / 2);
        nemesis->run_outage(nemesis);
        await_steps(nemesis, STEPS_AFTER_OUTAGE);
        end_ns = sim_now_ns() + RUN_MAX_NS / 2;
    }
    run_until(nemesis, steps, gap, end_ns);
}

void nemesis_crash_all(struct nemesis *nemesis)
{
    world->faults |= FAULT_PROCESS;
    for (unsigned i = 0; i < nemesis->count; i++) {
        struct participant *p = &nemesis->participants[i];

        if (!sim_process_is_alive(p->process)) continue;
        if (world->loses_power) lose_power(p);
        else kill_process(p);
    }
}

void nemesis_calm_down(struct nemesis *nemesis)
{
    sim_trace("the faults end");
    world->phase = PHASE_PROBE;
    world->faults_end_ns = sim_now_ns();
    nemesis_end_faults(nemesis);
    for (unsigned i = 0; i < nemesis->count; i++)
        while (sim_process_is_alive(nemesis->participants[i].process) &&
               !nemesis->participants[i].is_idle)
            sim_sleep(POLL_NS);
}

void await_process(struct sim_process *process)
{
    while (sim_process_is_alive(process)) (void)sim_await(process, SIM_FOREVER);
}
