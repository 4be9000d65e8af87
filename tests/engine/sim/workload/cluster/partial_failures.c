/* SPDX-License-Identifier: Apache-2.0 */
/* partial_failures.c: losses by size or connection, stalls, and half-open connections. */
#include "tests/engine/sim/workload/cluster/partial_failures.h"

#include <string.h>

#include "tests/engine/sim/workload/cluster/http_session.h"

/* It reads no table, and its result has no end. */
#define ENDLESS_QUERY                                                                              \
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "                             \
    "SELECT i, zeroblob(30000) FROM n"

enum { MIN_SEGMENT_BYTES = 536, STALLED_READERS_MAX = 5, BOTH_WAYS = SIM_OUTBOUND | SIM_INBOUND };

struct partial_failure {
    const char *name; /* of its knob and its counter */
    enum survivors survivors;
    void (*inject)(unsigned machine, uint64_t ns);
};

static struct stalled_reader {
    struct http_session session;
    uint64_t end_ns;
} readers[STALLED_READERS_MAX];

/* ---- the network ---- */

static unsigned any_directions(void)
{
    return 1 + (unsigned)sim_below(BOTH_WAYS);
}

/* Applies a fault to these directions of the links between a member and the others. */
static void break_links(unsigned machine, unsigned directions,
                        void (*fault)(unsigned from, unsigned to, uint64_t ns), uint64_t ns)
{
    for (unsigned i = 0; i < world->member_count; i++) {
        const unsigned other = DATABASE_MACHINE + i;

        if (other != machine && directions & SIM_OUTBOUND) fault(machine, other, ns);
        if (other != machine && directions & SIM_INBOUND) fault(other, machine, ns);
    }
}

static void drop_large(unsigned from, unsigned to, uint64_t ns)
{
    sim_network_drop_large(
        from, to, (size_t)sim_knob("segment_bytes", MIN_SEGMENT_BYTES, SMALL_SEGMENT_BYTES), ns);
}

static void lose_by_size(unsigned machine, uint64_t ns)
{
    break_links(machine, any_directions(), drop_large, ns);
}

static void lose_by_size_everywhere(unsigned machine, uint64_t ns)
{
    (void)machine;
    for (unsigned i = 0; i < world->member_count; i++)
        break_links(DATABASE_MACHINE + i, SIM_OUTBOUND, drop_large, ns);
}

static void kill_connections(unsigned machine, uint64_t ns)
{
    sim_network_stall(machine, BOTH_WAYS, (unsigned)sim_scale(1, 4), ns);
}

static void stall_one_way(unsigned machine, uint64_t ns)
{
    const unsigned direction = sim_one_in(2) ? SIM_OUTBOUND : SIM_INBOUND;

    sim_network_stall(machine, direction, (unsigned)sim_scale(1, 4), ns);
}

static void cut_member_off(unsigned machine, uint64_t ns)
{
    break_links(machine, any_directions(), sim_network_cut, ns);
}

static void leave_half_open(unsigned machine, uint64_t ns)
{
    break_links(machine, BOTH_WAYS, sim_network_drop_closes, ns);
    sim_network_reset(machine);
}

/* ---- outputs ---- */

static void stall_log(unsigned machine, uint64_t ns)
{
    world->log_stalled_until_ns[machine] = sim_now_ns() + ns;
}

/* A client reads from its socket only inside its calls. */
static void stall_readers(unsigned machine, uint64_t ns)
{
    const sdb_client_statement statement = {ENDLESS_QUERY, NULL};
    const sdb_client_query query = {.size = sizeof query, .statements = &statement, .count = 1};
    const uint64_t end_ns = sim_now_ns() + ns;

    for (uint64_t i = sim_scale(1, STALLED_READERS_MAX); i--;) {
        struct http_session *session = &readers[i].session;

        if (session->connection || !http_open(session, NULL, machine)) continue;
        readers[i].end_ns = end_ns;
        session->patience_ns = SIM_SECOND;
        http_begin(session);
        if (http_judge(session, sdb_client_send(session->connection, &query)) != SDB_OK) return;
        sim_count("replies that were not read");
    }
}

static void close_readers(uint64_t time_ns)
{
    for (struct stalled_reader *r = readers; r < readers + STALLED_READERS_MAX; r++)
        if (r->session.connection && r->end_ns <= time_ns) http_close(&r->session);
}

/* ---- the choice ---- */

static const struct partial_failure failures[] = {
    {"size_loss", SURVIVORS_OTHERS, lose_by_size},
    {"size_loss_everywhere", SURVIVORS_NONE, lose_by_size_everywhere},
    {"dead_connections", SURVIVORS_ALL, kill_connections},
    {"one_way_stalls", SURVIVORS_ALL, stall_one_way},
    {"cut_off_members", SURVIVORS_OTHERS, cut_member_off},
    {"half_open_connections", SURVIVORS_ALL, leave_half_open},
    {"stalled_logs", SURVIVORS_ALL, stall_log},
    {"stalled_readers", SURVIVORS_ALL, stall_readers},
};

enum survivors inject_partial_failure(unsigned machine, uint64_t ns)
{
    const size_t count = sizeof failures / sizeof *failures;
    const struct partial_failure *chosen = &failures[sim_below(count)];
    uint64_t wanted = 0;

    for (const struct partial_failure *f = failures; f < failures + count; f++)
        if (sim_knob_if_set(f->name, 1) && sim_one_in(++wanted)) chosen = f;
    sim_trace("partial failure: %s, at machine %u for %u ms", chosen->name, machine,
              (unsigned)(ns / SIM_MS));
    sim_count(chosen->name);
    note_fault(FAULT_NETWORK, ns);
    chosen->inject(machine, ns);
    return chosen->survivors;
}

void tend_partial_failures(void)
{
    close_readers(sim_now_ns());
}

void end_partial_failures(void)
{
    close_readers(SIM_FOREVER);
    memset(world->log_stalled_until_ns, 0, sizeof world->log_stalled_until_ns);
}
