/* SPDX-License-Identifier: Apache-2.0 */
/*
 * trace_interaction.c: the interaction traces, in which several cores exchange messages.
 *
 * A trace decides when each node handles its output, stores, applies and receives, so this host
 * runs the two halves of a poll separately, and takes over the replies that the core holds back.
 * The cores run unbatched, because the traces show one append for each proposal. Every message goes
 * through the codec, and the entry cache is off, so stored entries are read through the callback.
 */
#include <stdlib.h>

#include "tests/engine/raft/memory_log.h"
#include "tests/engine/raft/trace.h"

enum { MAX_NODES = 8, MAX_QUEUED = 512, ELECTION_TICKS = 3 };

/* A message; or, for asynchronous storage, the end of a write or of an apply. */
struct item {
    enum { MESSAGE, PERSISTED, APPLIED } kind;
    uint64_t to, number;
    sdb_slice bytes;
};

struct queue {
    struct item items[MAX_QUEUED];
    size_t count;
};

struct trace_node {
    sdb_raft *raft;
    struct memory_log log;
    bool is_async;
    struct queue append_thread, apply_thread; /* each job ends with PERSISTED or APPLIED */
    sdb_raft_info shown;
    sdb_raft_config shown_config;
};

static struct trace_node nodes[MAX_NODES + 1];
static uint64_t node_count;
static struct queue network;
static bool is_silent;

static void push(struct queue *queue, struct item item)
{
    if (queue->count == MAX_QUEUED) abort();
    queue->items[queue->count++] = item;
}

static struct item take(struct queue *queue, size_t at)
{
    struct item item = queue->items[at];

    memmove(queue->items + at, queue->items + at + 1, (--queue->count - at) * sizeof item);
    return item;
}

static void push_message(FILE *out, struct queue *queue, const sdb_raft_message *message)
{
    size_t size = sdb_raft_encoded_size(message);
    void *bytes = malloc(size);

    if (!bytes) abort();
    sdb_raft_encode(message, bytes);
    push(queue, (struct item){MESSAGE, message->to, 0, {bytes, size}});
    trace_print_message(out, message);
}

static sdb_raft_message print_item(FILE *out, const struct item *item)
{
    sdb_raft_message message;

    if (sdb_raft_decode(nodes[1].raft, item->bytes, &message) != SDB_OK) abort();
    trace_print_message(out, &message);
    return message;
}

static void show_config(FILE *out, struct trace_node *node, bool always)
{
    uint8_t now[SDB_RAFT_MAX_CONFIG_BYTES] = {0}, shown[SDB_RAFT_MAX_CONFIG_BYTES] = {0};

    sdb_raft_config_encode(&node->raft->config, now);
    sdb_raft_config_encode(&node->shown_config, shown);
    if (!always && !memcmp(now, shown, sizeof now)) return;
    node->shown_config = node->raft->config;
    put_fmt(out, "INFO %" PRIu64 " switched to configuration ", node->raft->id);
    trace_print_config(out, &node->shown_config);
}

static void add_node(struct directive *directive)
{
    struct trace_node *node = &nodes[++node_count];
    uint64_t index = directive_number(directive, "index");
    sdb_raft_config config = {0};
    sdb_raft_options options = {.size = sizeof options,
                                .id = node_count,
                                .applied = index,
                                .config = &config,
                                .heartbeat_ms = 1,
                                .election_ms = ELECTION_TICKS,
                                .max_inflight_messages = directive_number(directive, "inflight"),
                                .cache_bytes = 1};

    trace_add_members(directive, "voters", SDB_RAFT_VOTER, &config);
    trace_add_members(directive, "learners", SDB_RAFT_LEARNER, &config);
    memory_log_reset(&node->log, index, index ? 1 : 0);
    memory_log_describe(&node->log, &options);
    if (sdb_raft_new(&options, 0, &node->raft) != SDB_OK) abort();
    /* The traces begin in term 0, although their snapshot is of term 1. */
    node->raft->term = node->raft->reported.term = 0;
    node->is_async = directive_has(directive, "async-storage-writes", "true");
    node->raft->variant = (struct raft_variant){
        .no_pre_vote = !directive_has(directive, "prevote", "true"),
        .no_check_quorum = !directive_has(directive, "checkquorum", "true"),
        .unbatched = true,
        .apply_early = !node->is_async,
        .no_handover = true,
        .never_resigns = !directive_has(directive, "step-down-on-removal", "true")};
    node->shown.size = sizeof node->shown;
    sdb_raft_get_info(node->raft, &node->shown);
    show_config(directive->out, node, true);
}

static void add_nodes(struct directive *directive, uint64_t count)
{
    if (directive_option(directive, "read-only"))
        directive->unsupported = "sdb has no lease-based reads, which depend on clocks";
    if (directive_option(directive, "disable-conf-change-validation"))
        directive->unsupported = "sdb always refuses a second membership change in progress";
    while (count-- && node_count < MAX_NODES) add_node(directive);
}

static const char *role_name(sdb_raft_role role)
{
    static const char *const names[] = {"StateFollower", "StatePreCandidate", "StateCandidate",
                                        "StateLeader"};

    return names[role];
}

static void print_entries(FILE *out, const char *title, const sdb_raft_entry *entries, size_t count)
{
    if (count) put_fmt(out, "%s", title);
    for (size_t i = 0; i < count; i++) {
        trace_print_entry(out, &entries[i]);
        put_fmt(out, "\n");
    }
}

static void print_ready(FILE *out, struct trace_node *node, const sdb_raft_output *output)
{
    sdb_raft_info info = {.size = sizeof info};

    sdb_raft_get_info(node->raft, &info);
    put_fmt(out, "Ready MustSync=%s:\n",
            output->vote_changed || output->entry_count ? "true" : "false");
    if (output->role != node->shown.role || output->leader != node->shown.leader)
        put_fmt(out, "Lead:%" PRIu64 " State:%s\n", output->leader, role_name(output->role));
    if (output->vote_changed || info.commit != node->shown.commit) {
        put_fmt(out, "HardState Term:%" PRIu64, output->hard_state.term);
        if (output->hard_state.vote) put_fmt(out, " Vote:%" PRIu64, output->hard_state.vote);
        put_fmt(out, " Commit:%" PRIu64 "\n", info.commit);
    }
    print_entries(out, "Entries:\n", output->entries, output->entry_count);
    if (output->snapshot) {
        put_fmt(out, "Snapshot ");
        trace_print_snapshot(out, output->snapshot);
    }
    print_entries(out, "CommittedEntries:\n", output->committed, output->committed_count);
    node->shown = info;
}

/* Returns false if the node has nothing to do. */
static bool handle_ready(FILE *out, uint64_t id, bool with_title)
{
    struct trace_node *node = &nodes[id];
    sdb_raft *raft = node->raft;
    sdb_raft_output output;
    sdb_status status = sdb__raft_collect(raft, &output);
    bool stores = output.write_id || raft->held_count || raft->log.commit != node->shown.commit;

    if (status < 0 || raft->deferred_error != SDB_OK) abort();
    if (status == SDB_END && !stores) return false;
    if (with_title) put_fmt(out, "> %" PRIu64 " handling Ready\n", id);
    print_ready(out, node, &output);
    memory_log_store(&node->log, &output);
    for (size_t i = 0; i < output.message_count; i++)
        push_message(out, &network, &output.messages[i]);
    for (size_t i = 0; i < raft->held_count; i++)
        push_message(out, node->is_async ? &node->append_thread : &network, &raft->held[i].message);
    raft->held_count = 0;
    if (node->is_async) {
        if (stores) push(&node->append_thread, (struct item){PERSISTED, id, raft->write_id, {0}});
        if (output.committed_count)
            push(&node->apply_thread, (struct item){APPLIED, id, raft->log.applying, {0}});
    } else {
        sdb_raft_applied(raft, raft->log.applying);
        sdb_raft_persisted(raft, raft->write_id);
        show_config(out, node, false);
    }
    return true;
}

static bool run_job(FILE *out, struct queue *thread)
{
    if (!thread->count) return false;
    for (;;) {
        struct item item = take(thread, 0);

        push(&network, item);
        if (item.kind != MESSAGE) return true;
        print_item(out, &item);
    }
}

static bool deliver(FILE *out, uint64_t id, bool drop)
{
    sdb_raft *raft = nodes[id].raft;
    bool found = false;

    for (size_t at = 0; at < network.count;) {
        struct item item;
        sdb_raft_message message;

        if (network.items[at].to != id) {
            at++;
            continue;
        }
        found = true;
        item = take(&network, at);
        if (item.kind == PERSISTED) sdb_raft_persisted(raft, item.number);
        if (item.kind == APPLIED) sdb_raft_applied(raft, item.number);
        if (item.kind != MESSAGE) continue;
        if (drop) put_fmt(out, "dropped: ");
        message = print_item(out, &item);
        if (!drop && sdb_raft_step(raft, raft->now_ms, &message) != SDB_OK)
            put_fmt(out, "%s\n", sdb_errmsg());
        if (!drop) show_config(out, &nodes[id], false);
        free((void *)item.bytes.data);
    }
    return found;
}

static void stabilize(FILE *out, const uint64_t *ids, size_t count)
{
    for (bool busy = true; busy;) {
        busy = false;
        for (size_t i = 0; i < count; i++) busy |= handle_ready(out, ids[i], true);
        for (size_t i = 0; i < count; i++) busy |= deliver(out, ids[i], false);
        for (size_t i = 0; i < count; i++)
            while (run_job(out, &nodes[ids[i]].append_thread)) busy = true;
        for (size_t i = 0; i < count; i++)
            while (run_job(out, &nodes[ids[i]].apply_thread)) busy = true;
    }
}

/* Where sdb returns an error for a change that is not allowed, etcd appends an empty entry. */
static void propose_change(const struct directive *directive, sdb_raft *raft)
{
    sdb_raft_member changes[TRACE_MAX_ITEMS];
    size_t count = directive_changes(directive, changes);
    bool is_explicit = directive_has(directive, "transition", "explicit");
    sdb_slice context = {directive->input, strlen(directive->input)};
    sdb_raft_config config;
    sdb_status status;

    if (count && !is_explicit && !directive_has(directive, "transition", "implicit")) {
        status = sdb_raft_change(raft, changes, count, context, NULL);
    } else {
        status = count ? sdb__raft_config_enter_joint(&raft->config, changes, count, !is_explicit,
                                                      &config)
                       : sdb__raft_config_leave_joint(&raft->config, &config);
        if (status == SDB_OK) status = sdb__raft_propose_config(raft, &config, context, NULL);
    }
    if (status != SDB_OK &&
        sdb__raft_propose_entry(raft, SDB_RAFT_ENTRY_NOOP, (sdb_slice){0}, NULL) != SDB_OK)
        put_fmt(directive->out, "raft proposal dropped\n");
}

static bool run_on_node(struct directive *directive, uint64_t id, bool with_title)
{
    struct trace_node *node = &nodes[id];
    const char *last_word = strrchr(directive->line, ' ') + 1;
    sdb_raft *raft = node->raft;
    FILE *out = directive->out;

    if (directive_is(directive, "campaign")) {
        sdb_raft_campaign(raft, raft->now_ms);
    } else if (directive_is(directive, "propose")) {
        if (sdb_raft_propose(raft, (sdb_slice){last_word, strlen(last_word)}, NULL) != SDB_OK)
            put_fmt(out, "raft proposal dropped\n");
    } else if (directive_is(directive, "propose-conf-change")) {
        propose_change(directive, raft);
    } else if (directive_is(directive, "process-ready")) {
        if (handle_ready(out, id, with_title)) return true;
        if (with_title) put_fmt(out, "> %" PRIu64 " handling Ready\n", id);
        put_fmt(out, "<empty Ready>\n");
    } else if (directive_is(directive, "process-append-thread")) {
        run_job(out, &node->append_thread);
    } else if (directive_is(directive, "process-apply-thread")) {
        run_job(out, &node->apply_thread);
    } else if (directive_is(directive, "tick-heartbeat")) {
        raft->now_ms++;
        if (raft->role == SDB_RAFT_LEADER) sdb__raft_leader_timers(raft);
        else sdb__raft_election_timer(raft);
    } else if (directive_is(directive, "set-randomized-election-timeout")) {
        raft->election_timeout_ms = directive_number(directive, "timeout");
    } else if (directive_is(directive, "forget-leader")) {
        sdb__raft_forget_leader(raft);
    } else if (directive_is(directive, "raft-log")) {
        print_entries(out, "", node->log.entries, node->log.count);
    } else if (directive_is(directive, "status")) {
        trace_print_progress(out, raft);
    } else {
        return false;
    }
    return true;
}

static void print_states(FILE *out)
{
    for (uint64_t id = 1; id <= node_count; id++) {
        const sdb_raft *raft = nodes[id].raft;

        put_fmt(out, "%" PRIu64 ": %s (%sVoter) Term:%" PRIu64 " Lead:%" PRIu64 "\n", id,
                role_name(raft->role), raft_is_voter(raft, id) ? "" : "Non-", raft->term,
                raft->leader);
    }
}

bool trace_run_interaction(struct directive *directive)
{
    uint64_t ids[TRACE_MAX_ITEMS] = {0};
    size_t count = directive_ids(directive, ids);

    directive->is_silent = is_silent || directive_has(directive, "log-level", "none");
    if (directive_is(directive, "log-level")) {
        is_silent = strstr(directive->line, "none");
    } else if (directive_is(directive, "add-nodes")) {
        add_nodes(directive, ids[0]);
    } else if (directive_is(directive, "raft-state")) {
        print_states(directive->out);
    } else if (directive_is(directive, "compact")) {
        if (sdb_raft_compact(nodes[ids[0]].raft, ids[1]) != SDB_OK) abort();
        memory_log_compact(&nodes[ids[0]].log, ids[1]);
    } else if (directive_is(directive, "stabilize")) {
        for (bool all = !count; all && count < node_count; count++) ids[count] = count + 1;
        stabilize(directive->out, ids, count);
    } else if (directive_is(directive, "deliver-msgs")) {
        for (size_t i = 0; i < count; i++) deliver(directive->out, ids[i], false);
        count = directive_list(directive, "drop", ids);
        for (size_t i = 0; i < count; i++) deliver(directive->out, ids[i], true);
    } else {
        for (size_t i = 0; i < count; i++)
            if (!run_on_node(directive, ids[i], count > 1)) return false;
        return count > 0;
    }
    return true;
}
