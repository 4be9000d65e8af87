/* SPDX-License-Identifier: Apache-2.0 */
/*
 * outage_checks.c: probes each member from outside, while one partial failure lasts.
 *
 * The outage begins when all members work. In each window of it:
 *
 * - each member answers /health,
 * - each member gets a small write, a large one and a large one to a shard through, unless its
 *   /ready has failed for half of the time since the last such write, less 10 s for noticing,
 * - the members that the failure spares get them through, whatever /ready says.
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
    uint64_t success_ns;       /* the latest */
    uint64_t failing_ns;       /* in all, counting the pause before each failure */
    const struct probe *ready; /* of the same member */
    uint64_t unready_ns;       /* its failing_ns at `success_ns` */
};

struct outage {
    struct nemesis *nemesis;
    const struct sim_process *processes[MEMBERS_MAX];
    uint64_t start_ns;
    unsigned machine; /* at which the failure is */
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

    for (uint64_t last_ns = sim_now_ns(); sim_now_ns() < probe->end_ns;) {
        if (probe_once(probe->machine, probe->kind)) {
            probe->success_ns = sim_now_ns();
            probe->unready_ns = probe->ready->failing_ns;
        } else {
            probe->failing_ns += sim_now_ns() - last_ns;
        }
        last_ns = sim_now_ns();
        (void)sim_await(probe, sim_below(2 * window_ns() / PROBES_PER_WINDOW));
    }
    return NULL;
}

/* ---- before the failure ---- */

/* A group that is still replacing a lost replica cannot stand another failure. */
static bool has_settled_shards(unsigned machine)
{
    struct http_session session;
    struct json reply;

    if (!world->has_sharded_probe) return true;
    if (!http_open(&session, NULL, machine)) return false;
    const bool is_settled =
        http_get_json(&session, "/v1/shards", &reply) == SDB_OK && !reply_number(reply, "pending");

    http_close(&session);
    return is_settled;
}

/* The read shows that the member has caught up. */
static bool member_works(unsigned machine)
{
    return probe_once(machine, PROBE_READY) && probe_once(machine, PROBE_SMALL_WRITE) &&
           gets_through(machine, "GET", requests[PROBE_SMALL_WRITE].target, 0) &&
           probe_once(machine, PROBE_SHARDED_WRITE) && has_settled_shards(machine);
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

static void check_probe(const struct outage *outage, const struct probe *probe, const char *name)
{
    static const char *const writes[PROBE_KINDS] = {
        [PROBE_SMALL_WRITE] = "small", [PROBE_LARGE_WRITE] = "large",
        [PROBE_SHARDED_WRITE] = "sharded"};
    const uint64_t stuck_ns = sim_now_ns() - probe->success_ns, seconds = stuck_ns / SIM_SECOND;
    const uint64_t unready_ns = probe->ready->failing_ns - probe->unready_ns;
    const char *write = writes[probe->kind];

    if (stuck_ns < window_ns() || probe->kind == PROBE_READY) return;
    if (!write) sim_fail("%s has not answered /health for %" PRIu64 " s", name, seconds);
    if (outage->survivors == SURVIVORS_ALL ||
        (outage->survivors == SURVIVORS_OTHERS && probe->machine != outage->machine))
        sim_fail("%s has got no %s write through for %" PRIu64 " s, although %s", name, write,
                 seconds, outage->survivors == SURVIVORS_ALL ? "new connections work"
                                                             : "a majority is healthy");
    if (unready_ns < (stuck_ns - WINDOW_BASE_NS) / 2)
        sim_fail("%s has been ready for %" PRIu64 " of %" PRIu64 " s, in which no %s write got "
                 "through", name, (stuck_ns - unready_ns) / SIM_SECOND, seconds, write);
}

static void check_window(const struct outage *outage)
{
    for (unsigned i = 0; i < MEMBERS_MAX * PROBE_KINDS; i++)
        check_probe(outage, &outage->probes[i / PROBE_KINDS][i % PROBE_KINDS],
                    outage->nemesis->participants[i / PROBE_KINDS].name);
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
                                .machine = DATABASE_MACHINE + i / PROBE_KINDS, .end_ns = end_ns,
                                .success_ns = outage->start_ns,
                                .ready = &outage->probes[i / PROBE_KINDS][PROBE_READY]};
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
    outage.machine = choose_machine();
    outage.survivors = inject_partial_failure(outage.machine, ns);
    outage.start_ns = sim_now_ns();
    start_probes(&outage, end_ns);
    for (; sim_now_ns() < end_ns; sim_sleep(POLL_NS)) {
        if (has_same_members(&outage)) check_window(&outage);
        nemesis_tend(nemesis);
    }
    if (has_same_members(&outage)) sim_count("judged outages");
    stop_probes(&outage);
}
