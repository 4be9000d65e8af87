/* SPDX-License-Identifier: Apache-2.0 */
/* quorum_sim.c: see quorum_sim.h. */
#include "tests/services/replication/multileader/quorum_sim.h"

#include "engine/base/bytes.h"

enum { MEAN_SYNC_MS = 8 };

struct sim_packet {
    struct sim_packet *next;
    unsigned from, to;
    uint64_t due_ms;
    size_t size;
    uint8_t data[];
};

static void free_packets(struct sim_packet **list)
{
    while (*list) {
        struct sim_packet *packet = *list;

        *list = packet->next;
        free(packet);
    }
}

static void push(struct sim_packet **list, struct sim_packet *packet)
{
    packet->next = *list;
    *list = packet;
}

void sim_open(struct quorum_sim *sim)
{
    static const char *const names[SIM_MEMBERS] = {"a", "b", "c", "d", "e"};
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_NO_THREADS,
                                 .cache_bytes = 4 << 20};

    sim->options.size = sizeof sim->options;
    sim->options.members = names;
    sim->options.timeout_ms = SIM_TIMEOUT_MS;
    for (unsigned i = 0; i < SIM_MEMBERS; i++) {
        OK(sdb_open(":memory:", &options, &sim->members[i].db));
        OK(sdb_keyspace_open(sim->members[i].db, KEYSPACE, 0, &sim->members[i].storage));
        if (i < sim->options.member_count) sim_start(sim, i);
    }
}

void sim_close(struct quorum_sim *sim)
{
    for (unsigned i = 0; i < SIM_MEMBERS; i++) {
        sim_crash(sim, i);
        OK(sdb_close(sim->members[i].db));
    }
    free_packets(&sim->in_flight);
}

void sim_start(struct quorum_sim *sim, unsigned member)
{
    if (sim->members[member].quorum) return;
    sim->options.self = member;
    sim->options.seed = random_next(&sim->random);
    sim->members[member].skew_ms = random_below(&sim->random, 600000);
    sim->members[member].tick_ms = 0;
    OK(sdb_quorum_new(&sim->options, &sim->members[member].quorum));
}

void sim_crash(struct quorum_sim *sim, unsigned member)
{
    struct sim_member *m = &sim->members[member];

    sdb_quorum_free(m->quorum);
    sdb_txn_abort(m->unsynced);
    free_packets(&m->held);
    m->quorum = NULL;
    m->unsynced = NULL;
}

static bool has_fault(struct quorum_sim *sim)
{
    return random_below(&sim->random, 100) < sim->fault_percent;
}

static void send_packet(struct quorum_sim *sim, unsigned from, const sdb_quorum_message *message)
{
    struct sim_packet *packet = malloc(sizeof *packet + message->data.size);
    const uint64_t max_delay_ms = has_fault(sim) ? 2 * SIM_TIMEOUT_MS : 4;

    ck_assert(packet);
    *packet = (struct sim_packet){.from = from, .to = message->to, .size = message->data.size,
                                  .due_ms = sim->now_ms + random_below(&sim->random, max_delay_ms)};
    memcpy(packet->data, message->data.data, packet->size);
    push(message->needs_sync ? &sim->members[from].held : &sim->in_flight, packet);
}

sdb_status sim_step(struct quorum_sim *sim, unsigned member, sdb_quorum_event event)
{
    struct sim_member *m = &sim->members[member];
    sdb_quorum_output output;
    uint64_t savepoint;
    sdb_status status;

    if (!m->unsynced) OK(sdb_txn_begin(m->db, SDB_TXN_WRITE, &m->unsynced));
    OK(sdb_savepoint_set(m->unsynced, &savepoint));
    event.now_ms = sim->now_ms;
    event.unix_ms = sim->now_ms + m->skew_ms;
    status = sdb_quorum_step_txn(m->quorum, m->unsynced, m->storage, &event, &output);
    if (status != SDB_OK) OK(sdb_savepoint_rollback(m->unsynced, savepoint));
    for (const sdb_quorum_message *message = output.messages; message; message = message->next) {
        if (!has_fault(sim)) send_packet(sim, member, message);
        if (has_fault(sim)) send_packet(sim, member, message);
    }
    for (const sdb_quorum_result *result = output.results; result; result = result->next)
        sim->report(sim, result);
    m->tick_ms = output.tick_ms;
    return status;
}

static void deliver(struct quorum_sim *sim, const struct sim_packet *packet)
{
    sdb_status status;

    if (!sim->members[packet->to].quorum || sim->cut[packet->from][packet->to]) return;
    sim->trace = sdb__digest(packet->data, packet->size, sim->trace + sim->now_ms);
    status = sim_step(sim, packet->to,
                      (sdb_quorum_event){SDB_QUORUM_MESSAGE, .member = packet->from,
                                         .data = {packet->data, packet->size}});
    if (status != SDB_OK && !strstr(sdb_errmsg(), "at most 32 siblings")) OK(status);
}

/* Delivers the packets of a list that are due, and puts the others in flight. */
static void route(struct quorum_sim *sim, struct sim_packet **list)
{
    struct sim_packet *packet = *list, *next;

    for (*list = NULL; packet; packet = next) {
        next = packet->next;
        if (packet->due_ms > sim->now_ms) {
            push(&sim->in_flight, packet);
        } else {
            deliver(sim, packet);
            free(packet);
        }
    }
}

void sim_run(struct quorum_sim *sim, uint64_t duration_ms)
{
    for (; duration_ms; duration_ms--, sim->now_ms++) {
        route(sim, &sim->in_flight);
        for (unsigned i = 0; i < SIM_MEMBERS; i++) {
            struct sim_member *m = &sim->members[i];

            if (m->quorum && m->tick_ms <= sim->now_ms) OK(sim_step(sim, i, (sdb_quorum_event){0}));
            if (!m->unsynced || random_below(&sim->random, MEAN_SYNC_MS)) continue;
            OK(sdb_txn_commit(m->unsynced));
            m->unsynced = NULL;
            route(sim, &m->held);
        }
    }
}
