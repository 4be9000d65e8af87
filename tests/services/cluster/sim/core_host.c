/* SPDX-License-Identifier: Apache-2.0 */
/*
 * core_host.c: the host of one simulated Raft core, and the invariants that need its disk.
 *
 * Writes and applies end after random delays. During chaos, allocations and reads of the log fail
 * at random, and the host must be able to go on.
 */
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/cluster/raft/raft_core.h"
#include "tests/services/cluster/sim/core_sim.h"

enum { MAX_POLLS = 1000 };

uint64_t core_clock(const struct core_node *node)
{
    return node->clock_offset_ms + node->sim->run->now_ms * node->clock_percent / 100;
}

static bool injects_error(struct core_node *node)
{
    struct core_sim *sim = node->sim;

    return sim->is_chaos && sim->plan.host_error_permille &&
           sim_below(sim->run, 1000) < sim->plan.host_error_permille;
}

/* Fails the run on an error that was not injected. */
static bool succeeded(struct core_node *node, sdb_status status, const char *what)
{
    if (node->sim->plan.host_error_permille && (status == SDB_NOMEM || status == SDB_IO))
        return false;
    return sim_ok(node->sim->run, status, what);
}

static void *resize(void *context, void *memory, size_t size)
{
    if (size) return injects_error(context) ? NULL : realloc(memory, size);
    free(memory);
    return NULL;
}

static sdb_status read_entry(void *context, uint64_t index, sdb_raft_entry *out_entry)
{
    struct core_node *node = context;

    if (!memory_log_at(&node->journal.log, index))
        sim_fail(node->sim->run, "node %zu read entry %" PRIu64 ", which is not on its disk",
                 node->number, index);
    if (injects_error(node)) return FAIL(SDB_IO, "injected read error");
    return memory_log_read(&node->journal.log, index, out_entry);
}

static sdb_status fetch_entry(void *context, uint64_t consumer, uint64_t index,
                              sdb_raft_entry *out_entry)
{
    const struct core_node *node = context;

    (void)consumer;
    return sim_chance(node->sim->run, 20) ? SDB_END : read_entry(context, index, out_entry);
}

static void check_state(struct core_node *node)
{
    const struct core_state *state = &node->state;
    uint64_t digest = sim_config_digest(&state->at.config);

    sim_check_state(node->sim->run, node->number, state->at.index,
                    sdb__digest(&state->data, sizeof state->data, digest));
}

void core_start(struct core_node *node)
{
    struct core_sim *sim = node->sim;
    sdb_allocator allocator = {.resize = resize, .context = node};
    sdb_raft_options options = sim->plan.limits;

    core_journal_recover(node);
    node->state = node->journal.checkpoint;
    node->apply_to = node->checked_commit = node->state.at.index;
    node->probe_ticket = 0;
    node->is_applying = false;
    node->timer_ms = UINT64_MAX;
    check_state(node);

    memory_log_describe(&node->journal.log, &options);
    options.id = node->id;
    options.seed = sim_below(sim->run, UINT64_MAX);
    options.allocator = &allocator;
    options.read_entry = read_entry;
    options.context = node;
    options.hard_state = node->journal.hard_state;
    options.applied = node->state.at.index;
    options.config = &node->state.at.config;
    if (!succeeded(node, sdb_raft_new(&options, core_clock(node), &node->raft), "start")) {
        core_journal_crash(node, false);
        core_schedule(node, 1, (struct core_event){.kind = CORE_RESTART});
        return;
    }
    if (options.seed % 4 == 0) sdb__raft_set_fetch(node->raft, fetch_entry);
    node->raft->variant.no_pre_vote = sim->plan.no_pre_vote;
    node->raft->variant.unbatched = sim->plan.unbatched;
    core_poll(node);
}

void core_stop(struct core_node *node)
{
    sdb_raft_free(node->raft);
    node->raft = NULL;
    node->incarnation++;
    node->paused_until_ms = 0;
    for (size_t i = 0; i < SIM_CLIENTS; i++)
        if (node->sim->waits[i].node == node) node->sim->waits[i].node = NULL;
}

static bool has_on_disk(const struct core_node *node, uint64_t index, uint64_t term)
{
    const sdb_raft_entry *entry = memory_log_at(&node->journal.log, index);

    return entry ? entry->term == term : index <= node->journal.log.compacted_index;
}

/* Orders logs as an election does. */
static uint64_t log_rank(const struct core_node *node)
{
    const struct memory_log *log = &node->journal.log;
    uint64_t term = log->count ? log->entries[log->count - 1].term : log->compacted_term;

    return term << 32 | memory_log_last(log);
}

/* If all nodes lost power now, the entry must survive, and no node without it may be electable. */
static void check_new_commit(struct core_node *node, const sdb_raft_config *config, uint64_t index)
{
    struct core_sim *sim = node->sim;
    uint64_t term = sdb_raft_term_at(node->raft, index), holders = 0;

    for (size_t i = 0; i < config->count; i++) {
        const struct core_node *member = core_find(sim, config->members[i].id);
        uint64_t supporters = 0;

        if (has_on_disk(member, index, term)) {
            holders |= (uint64_t)1 << i;
            continue;
        }
        for (size_t j = 0; j < config->count; j++)
            if (log_rank(core_find(sim, config->members[j].id)) <= log_rank(member))
                supporters |= (uint64_t)1 << j;
        if (sim_is_quorum(config, supporters))
            sim_fail(sim->run, "node %zu committed entry %" PRIu64 ", but node %zu could be "
                     "elected without it", node->number, index, member->number);
    }
    if (!sim_is_quorum(config, holders))
        sim_fail(sim->run, "node %zu committed entry %" PRIu64 ", which no quorum has on disk",
                 node->number, index);
}

static void poll_soon(struct core_node *node)
{
    node->timer_ms = node->sim->run->now_ms;
    core_schedule(node, 0, (struct core_event){.kind = CORE_TIMER});
}

/* The client that is hardest to serve: it reads from a deposed leader right after a commit. */
static void probe_other_leaders(struct core_node *node, uint64_t index)
{
    for (size_t i = 0; i < node->sim->node_count; i++) {
        struct core_node *other = &node->sim->nodes[i];

        if (other == node || !other->raft || other->raft->role != SDB_RAFT_LEADER ||
            other->probe_ticket)
            continue;
        other->probe_ticket = sdb_raft_read(other->raft);
        other->probe_index = index;
        poll_soon(other);
    }
}

static void check_invariants(struct core_node *node)
{
    struct sim_run *run = node->sim->run;
    sdb_raft_info info = {.size = sizeof info};

    sdb_raft_get_info(node->raft, &info);
    if (info.role == SDB_RAFT_LEADER) sim_check_leader(run, node->number, node->raft, &info);
    if (info.commit > run->committed) {
        check_new_commit(node, info.config, info.commit);
        probe_other_leaders(node, info.commit);
    }
    sim_check_commit_index(run, node->number, node->raft, &info, &node->checked_commit);
}

static void apply_request(struct core_node *node, const struct sim_request *request)
{
    struct core_sim *sim = node->sim;
    struct core_data *data = &node->state.data;
    const struct sim_request *open = &sim->run->clients[request->client].request;

    if (request->sequence > data->last_sequence[request->client]) {
        data->last_sequence[request->client] = request->sequence;
        data->last_result[request->client] = data->values[request->key];
        data->values[request->key] = sim_request_effect(request, data->values[request->key]);
    }
    if (sim->waits[request->client].node == node && open->sequence == request->sequence)
        core_answer(sim, request->client, data->last_result[request->client]);
}

static void apply_entry(struct core_node *node, const sdb_raft_entry *entry)
{
    struct sim_request request;

    node->state.at.index = entry->index;
    node->state.at.term = entry->term;
    if (entry->type == SDB_RAFT_ENTRY_DATA) {
        memcpy(&request, entry->data.data, sizeof request);
        apply_request(node, &request);
    } else if (entry->type == SDB_RAFT_ENTRY_CONFIG) {
        sim_ok(node->sim->run, sdb_raft_config_decode(entry->data, &node->state.at.config, NULL),
               "configuration");
    }
    check_state(node);
}

/* Sometimes it stops early, so that the state machine lags behind the commit index. */
static void apply_committed(struct core_node *node)
{
    struct sim_run *run = node->sim->run;
    uint64_t from = node->state.at.index, gap = node->sim->plan.checkpoint_gap, compact_to;

    node->is_applying = false;
    while (node->state.at.index < node->apply_to) {
        apply_entry(node, memory_log_at(&node->journal.log, node->state.at.index + 1));
        if (sim_chance(run, 10)) break;
    }
    sdb_raft_applied(node->raft, node->state.at.index);
    if (from / gap == node->state.at.index / gap) return;
    compact_to = node->state.at.index - sim_below(run, gap);
    if (sim_ok(run, sdb_raft_compact(node->raft, compact_to), "compact"))
        core_journal_checkpoint(node, compact_to);
}

/* The host may send its current state, or an older checkpoint that the log still follows. */
static void send_snapshot(struct core_node *node, sdb_raft_message message)
{
    const struct core_state *state = &node->state, *older = &node->journal.checkpoint;

    if (older->at.index >= node->raft->log.compacted && sim_chance(node->sim->run, 50))
        state = older;
    if (message.snapshot->index != state->at.index) message.snapshot = &state->at;
    core_transmit(node, &message, state);
}

static void send_message(struct core_node *node, const sdb_raft_message *message)
{
    struct core_sim *sim = node->sim;

    if (message->type == SDB_RAFT_VOTE_REPLY && !message->reject) {
        sim_check_vote(sim->run, node->number, message->term, message->to);
        /* Kills at random times would rarely fall within an election. */
        if (sim->is_chaos && sim_chance(sim->run, sim->plan.kill_voter_percent))
            core_schedule(node, 0, (struct core_event){.kind = CORE_KILL});
    }
    if (message->type == SDB_RAFT_SNAPSHOT) send_snapshot(node, *message);
    else core_transmit(node, message, NULL);
}

static void check_entries(struct core_node *node, const sdb_raft_output *output)
{
    struct sim_run *run = node->sim->run;

    for (size_t i = 0; i < output->entry_count; i++)
        sim_check_stored(run, node->number, &output->entries[i],
                         sdb_raft_term_at(node->raft, output->entries[i].index - 1));
    for (size_t i = 0; i < output->committed_count; i++) {
        const sdb_raft_entry *entry = &output->committed[i];

        sim_check_committed(run, node->number, entry->index, entry->term, &entry->data);
        if (entry->index != ++node->apply_to || !has_on_disk(node, entry->index, entry->term))
            sim_fail(run, "node %zu is to apply entry %" PRIu64 " out of order or before it is "
                     "durable", node->number, entry->index);
    }
}

/* Leaders that fail one after another leave logs that differ in their terms. */
static void isolate(struct core_node *node)
{
    struct core_sim *sim = node->sim;

    sim_trace(sim->run, "isolate the new leader");
    memset(sim->cut, 0, sizeof sim->cut);
    for (size_t i = 0; i < sim->node_count; i++)
        sim->cut[i][node->number] = sim->cut[node->number][i] = true;
}

static void handle_output(struct core_node *node, const sdb_raft_output *output)
{
    struct core_sim *sim = node->sim;

    check_entries(node, output);
    if (output->role_changed && output->role == SDB_RAFT_LEADER && sim->is_chaos &&
        sim_chance(sim->run, sim->plan.isolate_leader_percent))
        isolate(node);
    if (node->probe_ticket && node->probe_ticket <= output->read_ticket) {
        node->probe_ticket = 0;
        if (node->state.at.index < node->probe_index)
            sim_fail(sim->run, "node %zu serves a read without committed entry %" PRIu64,
                     node->number, node->probe_index);
    }
    for (size_t i = 0; i < output->message_count; i++) send_message(node, &output->messages[i]);
    if (output->snapshot && output->snapshot->index != node->received.at.index)
        sim_fail(sim->run, "node %zu is to install a snapshot that it lacks", node->number);
    if (output->write_id) core_journal_write(node, output);
    for (size_t i = 0; i < SIM_CLIENTS; i++) {
        const struct sim_request *request = &sim->run->clients[i].request;

        if (sim->waits[i].node == node && request->verb == SIM_READ &&
            sim->waits[i].ticket <= output->read_ticket)
            core_answer(sim, i, node->state.data.values[request->key]);
    }
}

static void set_timer(struct core_node *node, uint64_t deadline_ms)
{
    uint64_t now_ms = node->sim->run->now_ms, delay_ms;

    if (deadline_ms == UINT64_MAX) return;
    if (deadline_ms <= core_clock(node))
        sim_fail(node->sim->run, "node %zu has a timer that is due, but no work", node->number);
    delay_ms = ((deadline_ms - core_clock(node)) * 100 + node->clock_percent - 1) /
               node->clock_percent;
    if (now_ms + delay_ms >= node->timer_ms) return;
    node->timer_ms = now_ms + delay_ms;
    core_schedule(node, delay_ms, (struct core_event){.kind = CORE_TIMER});
}

void core_poll(struct core_node *node)
{
    struct core_sim *sim = node->sim;
    sdb_raft_output output = {.size = sizeof output};
    sdb_status status = SDB_OK;

    for (unsigned polls = 0; status != SDB_END && sim_is_sound(sim->run); polls++) {
        check_invariants(node);
        if (polls == MAX_POLLS) sim_fail(sim->run, "node %zu never runs out of work", node->number);
        status = sdb_raft_poll(node->raft, core_clock(node), &output);
        if (status != SDB_END && succeeded(node, status, "poll")) handle_output(node, &output);
    }
    if (status == SDB_END) set_timer(node, output.deadline_ms);
    if (node->state.at.index < node->apply_to && !node->is_applying) {
        node->is_applying = true;
        core_schedule(node, sim_below(sim->run, sim->plan.max_apply_ms + 1),
                      (struct core_event){.kind = CORE_APPLY});
    }
}

static void receive(struct core_node *node, const uint8_t *bytes, size_t size)
{
    sdb_raft_message message;

    if (!succeeded(node, sdb_raft_decode(node->raft, (sdb_slice){bytes, size}, &message), "decode"))
        return;
    sim_trace(node->sim->run, "%zu -> %zu: type %d%s, term %" PRIu64 ", entry %" PRIu64 "/%" PRIu64
              " + %zu, commit %" PRIu64, core_find(node->sim, message.from)->number, node->number,
              message.type, message.reject ? " rejected" : "", message.term, message.log_term,
              message.index, message.entry_count, message.commit);
    succeeded(node, sdb_raft_step(node->raft, core_clock(node), &message), "step");
}

static void finish_write(struct core_node *node)
{
    uint64_t write_id = core_journal_synced(node);

    if (node->journal.checkpoint.at.index > node->state.at.index) {
        node->state = node->journal.checkpoint;
        node->apply_to = node->state.at.index;
        node->sim->run->counters.snapshots++;
        check_state(node);
    }
    sdb_raft_persisted(node->raft, write_id);
}

void core_handle(struct core_node *node, const struct core_event *event)
{
    struct sim_run *run = node->sim->run;

    switch (event->kind) {
    case CORE_TIMER:
        if (run->now_ms < node->timer_ms) return;
        node->timer_ms = UINT64_MAX;
        break;
    case CORE_SYNCED:
        finish_write(node);
        break;
    case CORE_APPLY:
        apply_committed(node);
        break;
    case CORE_SNAPSHOT_DELIVERED:
    case CORE_SNAPSHOT_LOST:
        sdb_raft_snapshot_sent(node->raft, event->number, event->kind == CORE_SNAPSHOT_DELIVERED);
        break;
    case CORE_MESSAGE:
        receive(node, event->bytes, event->size);
        if (!sim_chance(run, 25)) break;
        check_invariants(node); /* and poll later, so that several inputs share one output */
        poll_soon(node);
        return;
    case CORE_SNAPSHOT:
        memcpy(&node->received, event->bytes, sizeof node->received);
        receive(node, event->bytes + sizeof node->received, event->size - sizeof node->received);
        break;
    default:
        sdb_raft_peer_down(node->raft, core_clock(node), event->number);
    }
    core_poll(node);
}
