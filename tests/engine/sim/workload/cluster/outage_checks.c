/* SPDX-License-Identifier: Apache-2.0 */
/*
 * outage_checks.c: probes each member from outside, while one partial failure lasts.
 *
 * The outage begins when all members work. In each window of it:
 *
 * - each member answers /health,
 * - each member gets a small and a large write through, unless its /ready fails at least once,
 * - the members that the failure spares get them through, whatever /ready says, and also a large
 *   write to a shard.
 *
 * The activities are idle meanwhile, or their steps would make tens of seconds too costly. The
 * requests that they have begun go on.
 */
#include "tests/engine/sim/workload/cluster/outage_checks.h"

#include <inttypes.h>

#include "tests/engine/sim/workload/cluster/http_session.h"
#include "tests/engine/sim/workload/cluster/partial_failures.h"

#define POLL_NS (100 * SIM_MS)
#define SETTLE_MAX_NS (20 * SIM_SECOND)
/* A silent connection between members is closed after 5 s. This allows for that twice. */
#define WINDOW_BASE_NS (10 * SIM_SECOND)

enum { WINDOW_ELECTIONS = 20, PROBES_PER_WINDOW = 20, TIMEOUTS_PER_WINDOW = 6 };
enum { LARGE_BYTES = 4 * SMALL_SEGMENT_BYTES };

enum probe_kind {
    PROBE_HEALTH,
    PROBE_READY,
    PROBE_SMALL_WRITE,
    PROBE_LARGE_WRITE,
    PROBE_SHARDED_WRITE,
    PROBE_KINDS
};

static const struct {
    const char *method, *target;
    size_t body_bytes;
} requests[PROBE_KINDS] = {{"GET", "/health", 0},
                           {"GET", "/ready", 0},
                           {"PUT", "/v1/kv/" PROBE_KEYSPACE "/small", 8},
                           {"PUT", "/v1/kv/" PROBE_KEYSPACE "/large", LARGE_BYTES},
                           {"PUT", "/v1/kv/" SHARDED_PROBE_KEYSPACE "/large", LARGE_BYTES}};

struct probe {
    struct sim_thread *thread;
    enum probe_kind kind;
    unsigned machine;
    uint64_t end_ns;
    uint64_t success_ns, failure_ns; /* the latest of each */
};

struct outage {
    struct nemesis *nemesis;
    const struct sim_process *processes[MEMBERS_MAX];
    uint64_t start_ns;
    enum survivors survivors;
    struct probe probes[MEMBERS_MAX][PROBE_KINDS];
};

static uint64_t window_ns(void)
{
    return WINDOW_BASE_NS + WINDOW_ELECTIONS * election_timeout_ns();
}

/* ---- probes ---- */

/* A prepared transaction that a client has left may lock the key. That is a proper answer. */
static bool gets_through(unsigned machine, const char *method, const char *target, size_t size)
{
    uint8_t body[LARGE_BYTES];
    struct http_session session;

    for (size_t i = 0; i < size; i++) body[i] = (uint8_t)sim_below(256); /* incompressible */
    if (!http_open(&session, NULL, machine)) return false;
    session.patience_ns = window_ns() / TIMEOUTS_PER_WINDOW;
    const sdb_status status =
        http_judge(&session, http_request(&session, method, target, slice_of(body, size), NULL));
    const bool is_through = status == SDB_OK || is_locked_by_prepared();

    http_close(&session);
    return is_through;
}

static bool probe_once(unsigned machine, enum probe_kind kind)
{
    if (kind == PROBE_SHARDED_WRITE && !world->has_sharded_probe) return true;
    return gets_through(machine, requests[kind].method, requests[kind].target,
                        requests[kind].body_bytes);
}

static void *run_probe(void *context)
{
    struct probe *probe = context;

    while (sim_now_ns() < probe->end_ns) {
        const bool is_through = probe_once(probe->machine, probe->kind);

        *(is_through ? &probe->success_ns : &probe->failure_ns) = sim_now_ns();
        (void)sim_await(probe, sim_below(2 * window_ns() / PROBES_PER_WINDOW));
    }
    return NULL;
}

/* ---- before the failure ---- */

/* The read shows that the member has caught up. */
static bool member_works(unsigned machine)
{
    return probe_once(machine, PROBE_READY) && probe_once(machine, PROBE_SMALL_WRITE) &&
           gets_through(machine, "GET", requests[PROBE_SMALL_WRITE].target, 0) &&
           probe_once(machine, PROBE_SHARDED_WRITE);
}

/* Returns false if that takes too long, as it may when a member needs a snapshot. */
static bool await_working_members(struct outage *outage)
{
    const uint64_t end_ns = sim_now_ns() + SETTLE_MAX_NS;

    for (unsigned i = 0; i < MEMBERS_MAX; i++) {
        const struct participant *p = &outage->nemesis->participants[i];

        do {
            if (sim_now_ns() > end_ns) return false;
            world->idle_until_ns = sim_now_ns() + SIM_SECOND;
            sim_sleep(POLL_NS);
            nemesis_tend(outage->nemesis);
            outage->processes[i] = p->process;
        } while (!member_works(p->machine));
    }
    return true;
}

/* ---- verdicts ---- */

/* A member may still leave for an upgrade, or because of an earlier fault. */
static bool has_same_members(const struct outage *outage)
{
    for (unsigned i = 0; i < MEMBERS_MAX; i++) {
        const struct participant *p = &outage->nemesis->participants[i];

        if (!sim_process_is_alive(outage->processes[i]) || !client_goes_on(&p->client))
            return false;
    }
    return true;
}

static bool is_recent(const struct outage *outage, uint64_t time_ns)
{
    return sim_now_ns() < (time_ns > outage->start_ns ? time_ns : outage->start_ns) + window_ns();
}

static void check_window(const struct outage *outage)
{
    const uint64_t seconds = window_ns() / SIM_SECOND;
    unsigned writers = 0;

    for (unsigned i = 0; i < MEMBERS_MAX; i++) {
        const struct probe *probes = outage->probes[i];
        const char *name = outage->nemesis->participants[i].name;
        const char *stuck = !is_recent(outage, probes[PROBE_SMALL_WRITE].success_ns)   ? "small"
                            : !is_recent(outage, probes[PROBE_LARGE_WRITE].success_ns) ? "large"
                                                                                       : NULL;

        if (!is_recent(outage, probes[PROBE_HEALTH].success_ns))
            sim_fail("%s has not answered /health for %" PRIu64 " s", name, seconds);
        if (stuck && !is_recent(outage, probes[PROBE_READY].failure_ns))
            sim_fail("%s has been ready for %" PRIu64 " s, in which no %s write got through", name,
                     seconds, stuck);
        if (!stuck && !is_recent(outage, probes[PROBE_SHARDED_WRITE].success_ns)) stuck = "sharded";
        if (stuck && outage->survivors == SURVIVORS_ALL)
            sim_fail("%s has got no %s write through for %" PRIu64
                     " s, although new connections work", name, stuck, seconds);
        writers += !stuck;
    }
    if (!writers && outage->survivors == SURVIVORS_SOME)
        sim_fail("no member has got its writes through for %" PRIu64
                 " s, although a majority is healthy", seconds);
}

/* ---- the outage ---- */

static unsigned choose_machine(void)
{
    const unsigned leader = world->leader_machine ? world->leader_machine - DATABASE_MACHINE : 0;
    const unsigned offset =
        sim_flag("outage_at_leader", 50) ? 0 : 1 + (unsigned)sim_below(MEMBERS_MAX - 1);

    return DATABASE_MACHINE + (leader + offset) % MEMBERS_MAX;
}

static void start_probes(struct outage *outage, uint64_t end_ns)
{
    for (unsigned i = 0; i < MEMBERS_MAX * PROBE_KINDS; i++) {
        struct probe *probe = &outage->probes[i / PROBE_KINDS][i % PROBE_KINDS];

        *probe = (struct probe){.kind = (enum probe_kind)(i % PROBE_KINDS),
                                .machine = DATABASE_MACHINE + i / PROBE_KINDS, .end_ns = end_ns};
        probe->thread = sim_thread_start("probe", run_probe, probe);
    }
}

static void stop_probes(struct outage *outage)
{
    for (unsigned i = 0; i < MEMBERS_MAX * PROBE_KINDS; i++) {
        struct probe *probe = &outage->probes[i / PROBE_KINDS][i % PROBE_KINDS];

        sim_signal(probe);
        sim_thread_join(probe->thread);
    }
}

void run_outage(struct nemesis *nemesis)
{
    struct outage outage = {.nemesis = nemesis};
    const uint64_t ns = window_ns() + sim_scale(window_ns() / 8, window_ns());

    sim_trace("the faults pause for an outage");
    nemesis_end_faults(nemesis);
    if (!await_working_members(&outage)) return;
    const uint64_t end_ns = sim_now_ns() + ns;

    world->idle_until_ns = end_ns;
    outage.survivors = inject_partial_failure(choose_machine(), ns);
    outage.start_ns = sim_now_ns();
    start_probes(&outage, end_ns);
    for (; sim_now_ns() < end_ns; sim_sleep(POLL_NS)) {
        if (has_same_members(&outage)) check_window(&outage);
        nemesis_tend(nemesis);
    }
    if (has_same_members(&outage)) sim_count("judged outages");
    stop_probes(&outage);
}
