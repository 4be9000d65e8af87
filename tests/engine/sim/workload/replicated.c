/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replicated.c: runs a primary with read replicas, or a Raft cluster of three.
 *
 * Members come and go while faults are injected. When the faults end, all are started, and must
 * converge. Last, the file of each is verified without its server.
 */
#include "tests/engine/sim/workload/replicated.h"

#include "tests/engine/sim/workload/cluster/outage_checks.h"

#define POLL_NS (20 * SIM_MS)
/* A snapshot has one chunk in flight, which takes minutes with tiny chunks on a slow network. */
#define CONVERGENCE_NS (1200 * SIM_SECOND)

static struct member *members; /* only in the supervisor */

static void start_member(struct participant *participant, unsigned number)
{
    participant->is_starting = true;
    participant->process =
        sim_process_start(participant->name, participant->machine, run_member, &members[number]);
}

static void await_members(struct nemesis *nemesis, bool until_converged)
{
    const uint64_t end_ns = sim_now_ns() + CONVERGENCE_NS;

    for (unsigned i = 0; i < nemesis->count; i++) {
        while (!(until_converged ? members[i].has_converged : members[i].has_joined)) {
            if (sim_now_ns() > end_ns)
                sim_fail("%s does not %s although there are no faults",
                         nemesis->participants[i].name, until_converged ? "converge" : "join");
            nemesis_tend(nemesis);
            sim_sleep(POLL_NS);
        }
    }
}

/* ---- the steps before and after, each in a process without faults ---- */

static void *create_database(void *shared)
{
    struct client client = {.name = "the creator", .is_live = true};

    world_enter(shared);
    const sdb_options options = world_options(0);

    REQUIRE(sdb_open(DATABASE_PATH, &options, &client.db));
    create_keyspace(&client, PROBE_KEYSPACE);
    create_models(&client);
    REQUIRE(sdb_close(client.db));
    note_durable(next_moment());
    return NULL;
}

static void *verify_member(void *context)
{
    const struct member *member = context;
    struct client client = {.name = "the final database", .is_live = true};

    world_enter(member->world);
    sim_progress();
    world->faults = 0;
    const sdb_options options = world_options(SDB_OPEN_MUST_EXIST);

    client.is_readonly = world->topology == TOPOLOGY_CLUSTER || world->promotion ||
                         sim_machine_self() != DATABASE_MACHINE;
    REQUIRE(sdb_open(DATABASE_PATH, &options, &client.db));
    if (sim_machine_self() == DATABASE_MACHINE) conclude_models(&client);
    if (!verify_and_close(&client, member->goal_moment))
        sim_fail("without any fault, a member's file cannot be read: %s", sdb_errmsg());
    return NULL;
}

static void end_run(struct nemesis *nemesis)
{
    if (sim_flag("final_crash", 30)) nemesis_crash_all(nemesis);
    nemesis_calm_down(nemesis);
    for (unsigned i = 0; i < nemesis->count; i++) members[i].goal_moment = next_moment();
    await_members(nemesis, true);
    if (world->topology == TOPOLOGY_REPLICAS && sim_flag("promotion", 40)) run_promotion(nemesis);
    world->phase = PHASE_END;
    for (unsigned i = 0; i < nemesis->count; i++) await_process(nemesis->participants[i].process);
    for (unsigned i = 0; i < nemesis->count; i++)
        await_process(sim_process_start("verifier", nemesis->participants[i].machine, verify_member,
                                        &members[i]));
}

void run_replicated(void)
{
    struct nemesis *nemesis = sim_allocate(sizeof *nemesis);

    world->member_count = world->topology == TOPOLOGY_CLUSTER
                              ? MEMBERS_MAX : 1 + (unsigned)sim_knob("replicas", 1, 2);
    members = sim_allocate(world->member_count * sizeof *members);
    nemesis->count = world->member_count;
    nemesis->start = start_member;
    if (world->topology == TOPOLOGY_CLUSTER && sim_flag("outage", 20))
        nemesis->run_outage = run_outage;
    for (unsigned i = 0; i < nemesis->count; i++) {
        struct participant *p = &nemesis->participants[i];

        p->machine = DATABASE_MACHINE + i;
        (void)snprintf(p->name, sizeof p->name, "member%u", p->machine);
        members[i] = (struct member){world, .participant = p};
        if (has_old_releases() && !sim_one_in(3)) {
            world->old_members |= 1U << p->machine;
            members[i].upgrade_step = sim_scale(5, 400);
        }
        if (world->loses_power) sim_machine_track_syncs(p->machine);
    }
    await_process(sim_process_start("creator", DATABASE_MACHINE, create_database, world));
    world->is_forming = !sim_flag("faults_while_joining", 25);
    if (world->is_forming) {
        await_members(nemesis, false);
        set_up_models();
    }
    world->has_formed = world->is_forming;
    world->is_forming = false;
    nemesis_run(nemesis);
    for (unsigned i = 0; world->is_encrypted && i < nemesis->count; i++)
        if (sim_machine_has_text(nemesis->participants[i].machine, SECRET_TEXT))
            sim_fail("a file has plain text of an encrypted database");
    end_run(nemesis);
}
