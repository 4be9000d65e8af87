/* SPDX-License-Identifier: Apache-2.0 */
/* core_sim.c: the event loop, network, faults and clients of the simulator of Raft cores. */
#include "tests/services/cluster/sim/core_sim.h"

#include <stdlib.h>

enum { CHAOS_MS = 1500, MAX_RECOVERY_MS = 100 * CORE_ELECTION_MS, CLIENT_TIMEOUT_MS = 40 };

enum fault {
    KILL, KILL_ALL, PAUSE, PARTITION, HEAL, CLOCK_JUMP, CHANGE, TRANSFER, FALSE_ALARM, FAULT_KINDS
};

static bool is_before(const struct core_event *a, const struct core_event *b)
{
    return a->time_ms != b->time_ms ? a->time_ms < b->time_ms : a->order < b->order;
}

static void push_event(struct core_sim *sim, struct core_event event)
{
    size_t at = sim->heap_count++;

    if (sdb__mem_reserve(&sdb__mem_default, &sim->heap, &sim->heap_capacity, sim->heap_count,
                         sizeof event) != SDB_OK)
        abort();
    event.order = sim->order++;
    for (; at && is_before(&event, &sim->heap[(at - 1) / 2]); at = (at - 1) / 2)
        sim->heap[at] = sim->heap[(at - 1) / 2];
    sim->heap[at] = event;
}

static struct core_event pop_event(struct core_sim *sim)
{
    struct core_event first = sim->heap[0], last = sim->heap[--sim->heap_count];
    size_t at = 0;

    for (size_t child = 1; child < sim->heap_count; at = child, child = 2 * at + 1) {
        child += child + 1 < sim->heap_count && is_before(&sim->heap[child + 1], &sim->heap[child]);
        if (!is_before(&sim->heap[child], &last)) break;
        sim->heap[at] = sim->heap[child];
    }
    sim->heap[at] = last;
    return first;
}

void core_schedule(struct core_node *node, uint64_t delay_ms, struct core_event event)
{
    event.time_ms = node->sim->run->now_ms + delay_ms;
    event.node = node->number;
    event.incarnation = node->incarnation;
    push_event(node->sim, event);
}

struct core_node *core_find(struct core_sim *sim, uint64_t id)
{
    for (size_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].id == id) return &sim->nodes[i];
    return NULL;
}

static uint64_t draw_delay(struct core_sim *sim)
{
    if (sim->is_chaos && sim_chance(sim->run, sim->plan.late_percent))
        return sim_below(sim->run, 4 * (uint64_t)CORE_ELECTION_MS);
    return sim_between(sim->run, 1, sim->plan.max_delay_ms);
}

void core_transmit(struct core_node *from, const sdb_raft_message *message,
                   const struct core_state *snapshot)
{
    struct core_sim *sim = from->sim;
    struct core_node *to = core_find(sim, message->to);
    size_t prefix = snapshot ? sizeof *snapshot : 0, size = sdb_raft_encoded_size(message);
    unsigned copies = sim->is_chaos && sim_chance(sim->run, sim->plan.duplicate_percent) ? 2 : 1;
    uint64_t delay_ms = CORE_HEARTBEAT_MS;

    if (sim->cut[from->number][to->number] ||
        (sim->is_chaos && sim_chance(sim->run, sim->plan.drop_percent)))
        copies = 0;
    for (unsigned i = 0; i < copies; i++) {
        struct core_event event = {.kind = snapshot ? CORE_SNAPSHOT : CORE_MESSAGE,
                                   .bytes = malloc(prefix + size),
                                   .size = prefix + size};

        if (!event.bytes) abort();
        if (snapshot) memcpy(event.bytes, snapshot, prefix);
        sdb_raft_encode(message, event.bytes + prefix);
        sim_mix(sim->run, event.bytes + prefix, size);
        delay_ms = draw_delay(sim);
        core_schedule(to, delay_ms, event);
    }
    if (snapshot)
        core_schedule(from, delay_ms + 1,
                      (struct core_event){
                          .kind = copies ? CORE_SNAPSHOT_DELIVERED : CORE_SNAPSHOT_LOST,
                          .number = to->id});
}

static bool is_running(const struct core_node *node)
{
    return node->raft && node->paused_until_ms <= node->sim->run->now_ms;
}

static struct core_node *any_node(struct core_sim *sim)
{
    return &sim->nodes[sim_below(sim->run, sim->node_count)];
}

static sdb_raft_info info_of(const struct core_node *node)
{
    sdb_raft_info info = {.size = sizeof info};

    if (node->raft) sdb_raft_get_info(node->raft, &info);
    return info;
}

/* A node that believes it leads, which need not be true; or any node. */
static struct core_node *some_leader(struct core_sim *sim)
{
    size_t first = sim_below(sim->run, sim->node_count);

    for (size_t i = 0; i < sim->node_count; i++) {
        struct core_node *node = &sim->nodes[(first + i) % sim->node_count];

        if (info_of(node).role == SDB_RAFT_LEADER) return node;
    }
    return &sim->nodes[first];
}

static void wake_client(struct core_sim *sim, size_t client, uint64_t delay_ms)
{
    push_event(sim, (struct core_event){.time_ms = sim->run->now_ms + delay_ms,
                                        .kind = CORE_CLIENT,
                                        .node = client,
                                        .number = ++sim->waits[client].attempt});
}

void core_answer(struct core_sim *sim, size_t client, uint32_t result)
{
    sim_client_return(sim->run, &sim->run->clients[client], result);
    sim->waits[client].node = NULL;
    wake_client(sim, client, sim_below(sim->run, sim->plan.think_ms));
}

/* A write is sent again until it has a result. Clients reach nodes on both sides of a partition. */
static void run_client(struct core_sim *sim, size_t number)
{
    struct sim_client *client = &sim->run->clients[number];
    uint8_t data[sizeof client->request + 200] = {0};
    struct core_node *node;

    if (!client->is_busy || client->request.verb == SIM_READ) sim_client_call(sim->run, client);
    else sim->run->counters.retries++;
    node = client->request.verb == SIM_READ && sim_chance(sim->run, 50) ? any_node(sim)
                                                                        : some_leader(sim);
    sim->waits[number].node = NULL;
    if (is_running(node) && client->request.verb == SIM_READ) {
        sim->waits[number].ticket = sdb_raft_read(node->raft);
        sim->waits[number].node = node;
    } else if (is_running(node)) {
        sdb_slice request = {data, sizeof data - sim_below(sim->run, 201)};

        memcpy(data, &client->request, sizeof client->request);
        if (sdb_raft_propose(node->raft, request, NULL) == SDB_OK) sim->waits[number].node = node;
    }
    wake_client(sim, number, !sim->waits[number].node ? CORE_HEARTBEAT_MS
                             : sim->is_chaos          ? CLIENT_TIMEOUT_MS
                                                      : 3 * CLIENT_TIMEOUT_MS);
    if (is_running(node)) core_poll(node);
}

static void kill_node(struct core_node *node, uint64_t down_ms)
{
    struct core_sim *sim = node->sim;
    bool power_fails = sim_chance(sim->run, 70);

    if (!node->raft) return;
    sim_trace(sim->run, "kill node %zu%s", node->number, power_fails ? " by power failure" : "");
    sim->run->counters.kills++;
    core_stop(node);
    core_journal_crash(node, power_fails);
    core_schedule(node, down_ms, (struct core_event){.kind = CORE_RESTART});
    for (size_t i = 0; !power_fails && i < sim->node_count; i++)
        core_schedule(&sim->nodes[i], draw_delay(sim),
                      (struct core_event){.kind = CORE_PEER_DOWN, .number = node->id});
}

static void change_members(struct core_sim *sim, struct core_node *leader)
{
    static const unsigned roles[] = {0, SDB_RAFT_LEARNER, SDB_RAFT_VOTER, SDB_RAFT_VOTER};
    sdb_raft_member changes[4];
    size_t count = sim_between(sim->run, 1, 4);

    for (size_t i = 0; i < count; i++) {
        changes[i].id = any_node(sim)->id;
        changes[i].roles = roles[sim_below(sim->run, 4)];
    }
    if (sdb_raft_change(leader->raft, changes, count, (sdb_slice){0}, NULL) != SDB_OK) return;
    sim->run->counters.changes++;
    for (size_t i = 0; i < count; i++)
        sim_trace(sim->run, "node %zu proposes role %u for node %zu", leader->number,
                  changes[i].roles, core_find(sim, changes[i].id)->number);
}

/* Faults that are calls into a running core. */
static void disturb(struct core_sim *sim, enum fault fault, struct core_node *node)
{
    struct sim_run *run = sim->run;

    if (!is_running(node)) return;
    if (fault == CLOCK_JUMP) {
        node->clock_offset_ms += sim_below(run, 4 * (uint64_t)CORE_ELECTION_MS);
    } else if (fault == CHANGE) {
        change_members(sim, node);
    } else if (fault == TRANSFER) {
        uint64_t to = sim_chance(run, 30) ? 0 : any_node(sim)->id;

        run->counters.transfers += sdb_raft_transfer(node->raft, core_clock(node), to) == SDB_OK;
    } else {
        sdb_raft_peer_down(node->raft, core_clock(node), info_of(node).leader);
    }
    core_poll(node);
}

static void inject_fault(struct core_sim *sim)
{
    struct sim_run *run = sim->run;
    struct core_node *leader = some_leader(sim), *victim = any_node(sim);
    uint64_t span_ms = sim_below(run, (sim_chance(run, 50) ? 1 : 5) * (uint64_t)CORE_ELECTION_MS);
    enum fault fault;

    do fault = (enum fault)sim_below(run, FAULT_KINDS);
    while (!(sim->plan.fault_kinds >> fault & 1));
    if (fault == CHANGE || fault == TRANSFER || (fault != FALSE_ALARM && sim_chance(run, 50)))
        victim = leader;
    if (fault == KILL) {
        kill_node(victim, span_ms);
    } else if (fault == KILL_ALL) {
        for (size_t i = 0; i < sim->node_count; i++)
            if (sim_chance(run, 70)) kill_node(&sim->nodes[i], sim_below(run, CORE_ELECTION_MS));
    } else if (fault == PAUSE) {
        sim_trace(run, "pause node %zu for %" PRIu64 " ms", victim->number, span_ms);
        victim->paused_until_ms = run->now_ms + span_ms;
        run->counters.pauses++;
    } else if (fault == PARTITION) {
        sim_partition(run, sim->node_count, victim->number, sim->cut);
    } else if (fault == HEAL) {
        memset(sim->cut, 0, sizeof sim->cut);
    } else {
        disturb(sim, fault, victim);
    }
    core_schedule(victim, sim_between(run, 1, 2 * sim->plan.fault_gap_ms),
                  (struct core_event){.kind = CORE_FAULT});
}

static void step(struct core_sim *sim)
{
    struct core_event event = pop_event(sim);
    struct core_node *node = &sim->nodes[event.node];
    const uint64_t summary[] = {event.time_ms, event.kind, event.node};

    sim->run->now_ms = event.time_ms;
    sim->run->counters.events++;
    sim_mix(sim->run, summary, sizeof summary);
    if (event.kind < CORE_KILL && node->paused_until_ms > event.time_ms) {
        event.time_ms = node->paused_until_ms;
        push_event(sim, event);
        return;
    }
    if (event.kind == CORE_FAULT) {
        if (sim->is_chaos) inject_fault(sim);
    } else if (event.kind == CORE_CLIENT) {
        if (event.number == sim->waits[event.node].attempt) run_client(sim, event.node);
    } else if (event.kind == CORE_RESTART) {
        core_start(node);
    } else if (event.kind == CORE_KILL) {
        kill_node(node, sim_below(sim->run, 2));
    } else if (node->raft &&
               (event.kind >= CORE_MESSAGE || event.incarnation == node->incarnation)) {
        core_handle(node, &event);
    }
    free(event.bytes);
}

static void draw_plan(struct sim_run *run, struct core_plan *plan)
{
    plan->drop_percent = (unsigned)sim_one_of(run, 0, 2, 15);
    plan->duplicate_percent = (unsigned)sim_one_of(run, 0, 2, 20);
    plan->late_percent = (unsigned)sim_one_of(run, 0, 1, 8);
    plan->kill_voter_percent = (unsigned)sim_one_of(run, 0, 20, 70);
    plan->isolate_leader_percent = (unsigned)sim_one_of(run, 0, 0, 60);
    plan->host_error_permille = (unsigned)sim_one_of(run, 0, 0, 10);
    plan->max_delay_ms = sim_one_of(run, 1, 3, 8);
    plan->max_sync_ms = sim_one_of(run, 0, 2, 8);
    plan->max_apply_ms = sim_one_of(run, 0, 1, 10);
    plan->fault_gap_ms = sim_one_of(run, 15, 40, 100);
    plan->checkpoint_gap = sim_one_of(run, 4, 20, 1000);
    plan->think_ms = sim_one_of(run, 10, 20, 40);
    plan->fault_kinds = 1U << HEAL;
    for (unsigned i = 0; i < FAULT_KINDS; i++)
        plan->fault_kinds |= (unsigned)sim_chance(run, 65) << i;
    plan->stores_commit = sim_chance(run, 50);
    plan->no_pre_vote = sim_chance(run, 25); /* more elections, and more of them contested */
    plan->unbatched = sim_chance(run, 10);
    plan->limits = (sdb_raft_options){.size = sizeof plan->limits,
                                      .heartbeat_ms = CORE_HEARTBEAT_MS,
                                      .election_ms = CORE_ELECTION_MS};
    plan->limits.max_message_bytes = sim_one_of(run, 1, 400, 0);
    plan->limits.max_inflight_messages = sim_one_of(run, 1, 4, 0);
    plan->limits.max_inflight_bytes = sim_one_of(run, 300, 0, 0);
    plan->limits.max_pending_bytes = sim_one_of(run, 600, 0, 0);
    plan->limits.max_apply_bytes = sim_one_of(run, 1, 500, 0);
    plan->limits.cache_bytes = sim_one_of(run, 1, 600, 0);
}

/* Three or five nodes found the group. The others are empty until a change adds them. */
static void create_nodes(struct core_sim *sim)
{
    struct sim_run *run = sim->run;
    size_t founders = sim_one_of(run, 3, 3, 5);
    struct core_state initial = {.at = {.index = 1, .term = 1, .config.count = founders}};
    bool is_skewed = sim_chance(run, 50);

    sim->node_count = founders + (sim->plan.fault_kinds >> CHANGE & 1 ? 2 : 0);
    for (size_t i = 0; i < sim->node_count; i++) {
        struct core_node *node = &sim->nodes[i];

        *node = (struct core_node){.sim = sim, .number = i, .clock_percent = 100};
        node->id = (uint64_t)(i + 1) << 61 | sim_below(run, (uint64_t)1 << 61);
        node->clock_offset_ms = sim_below(run, (uint64_t)1 << 40);
        if (is_skewed) node->clock_percent = sim_between(run, 70, 140);
        if (i < founders)
            initial.at.config.members[i] = (sdb_raft_member){node->id, SDB_RAFT_VOTER};
    }
    run->committed = initial.at.index;
    for (size_t i = 0; i < sim->node_count; i++) {
        core_journal_create(&sim->nodes[i], i < founders ? &initial : NULL);
        core_schedule(&sim->nodes[i], 0, (struct core_event){.kind = CORE_RESTART});
    }
}

/* Whether one configuration is final, and all its members have applied up to `index`. */
static bool has_converged(struct core_sim *sim, uint64_t index)
{
    for (size_t i = 0; i < sim->node_count; i++) {
        sdb_raft_info info = info_of(&sim->nodes[i]);

        if (info.role != SDB_RAFT_LEADER || info.term != sim->run->last_term) continue;
        for (size_t j = 0; j < info.config->count; j++)
            if (core_find(sim, info.config->members[j].id)->state.at.index < index) return false;
        return !info.change_pending;
    }
    return false;
}

static void recover(struct core_sim *sim)
{
    struct sim_run *run = sim->run;
    uint64_t index = 0;

    sim_trace(run, "end of chaos");
    sim->is_chaos = false;
    memset(sim->cut, 0, sizeof sim->cut);
    sim_clients_clear_progress(run);
    while (sim_is_sound(run) && !(index && has_converged(sim, index))) {
        if (!index && sim_clients_progressed(run)) index = run->committed;
        if (run->now_ms > CHAOS_MS + MAX_RECOVERY_MS)
            sim_fail(run, "after the faults ended, %s",
                     index ? "a member did not catch up" : "a client made no progress");
        step(sim);
    }
}

void core_sim_run(struct sim_run *run, uint64_t seed)
{
    struct core_sim *sim = calloc(1, sizeof *sim);

    if (!sim) abort();
    sim_begin(run, seed);
    sim->run = run;
    sim->is_chaos = true;
    draw_plan(run, &sim->plan);
    create_nodes(sim);
    for (size_t i = 0; i < SIM_CLIENTS; i++) wake_client(sim, i, CORE_ELECTION_MS);
    core_schedule(&sim->nodes[0], CORE_ELECTION_MS, (struct core_event){.kind = CORE_FAULT});
    while (sim_is_sound(run) && run->now_ms < CHAOS_MS) step(sim);
    recover(sim);

    for (size_t i = 0; i < sim->node_count; i++) {
        core_stop(&sim->nodes[i]);
        core_journal_destroy(&sim->nodes[i]);
    }
    for (size_t i = 0; i < sim->heap_count; i++) free(sim->heap[i].bytes);
    sdb__mem_free(&sdb__mem_default, sim->heap);
    free(sim);
    sim_end(run);
}
