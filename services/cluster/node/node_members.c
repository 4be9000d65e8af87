/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_members.c: the members of the group: their addresses, promotion, and the status.
 *
 * The core knows ids and roles. Addresses are in a table that every CONFIG entry carries whole, so
 * the last such entry is the membership. A change touches one member, which never needs joint
 * consensus. A member may move before the table says so; messages therefore go to the address that
 * its own last message came from.
 */
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "services/cluster/node/node_state.h"

enum { STRANGER_COUNT = sizeof((struct raft_node *)0)->strangers / sizeof(struct peer_node) };
enum { PROBLEM_LIFETIME = 3 }; /* in election timeouts; a member repeats its problem in each */

static struct node_member *find_member(struct raft_node *node, uint64_t id)
{
    const size_t i = sdb__member_table_find(&node->table, id);

    return i < node->table.count ? &node->members[i] : NULL;
}

/* ---- Routes ---- */

static struct peer_node *find_route(struct raft_node *node, uint64_t id)
{
    struct node_member *member = find_member(node, id);

    if (member) return &member->peer;
    for (size_t i = 0; i < STRANGER_COUNT; i++)
        if (node->strangers[i].id == id) return &node->strangers[i];
    return NULL;
}

const struct peer_node *sdb__node_find_peer(struct raft_node *node, uint64_t id)
{
    return id ? find_route(node, id) : NULL;
}

void sdb__node_learn_route(struct raft_node *node, const struct peer_node *from)
{
    struct peer_node *route = find_route(node, from->id);

    if (!route) {
        route = &node->strangers[node->next_stranger++ % STRANGER_COUNT];
    } else if (!address_equals(&route->address, &from->address)) {
        node->has_changed = true;
        sdb__node_note_move(node, from);
    }
    *route = (struct peer_node){.id = from->id, .address = from->address};
}

/* ---- The table ---- */

static void describe_member(struct raft_node *node, const struct member_record *record,
                            struct node_member *out)
{
    const size_t old = sdb__member_table_find(&node->table, record->peer.id);
    char address[NET_ADDRESS_TEXT_MAX];

    if (old < node->table.count) {
        *out = node->members[old];
        if (!address_equals(&node->table.records[old].peer.address, &record->peer.address))
            out->peer = record->peer;
    } else {
        *out = (struct node_member){.peer = record->peer, .silence_ms = UINT64_MAX};
        if (node->transport && node->table.count)
            sdb__node_log(node, NODE_LOG_INFO, "member " NODE_ID " at %s has joined",
                          record->peer.id, sdb__address_format(&record->peer.address, address));
    }
    if (record->peer.id == node->status.id && node->transport) {
        record = &node->self;
        out->peer = record->peer;
    }
    memcpy(out->client_address, record->client_address, sizeof out->client_address);
    out->is_permanent_learner = record->is_permanent_learner;
}

void sdb__node_set_table(struct raft_node *node, const struct member_table *table)
{
    struct node_member members[NODE_MAX_MEMBERS];
    struct peer_node removed[NODE_MAX_MEMBERS];
    const size_t old_count = node->table.count;
    size_t removed_count = 0;

    if (table->index < node->table.index) return;
    for (size_t i = 0; i < table->count; i++)
        describe_member(node, &table->records[i], &members[i]);
    for (size_t i = 0; i < old_count; i++)
        if (sdb__member_table_find(table, node->members[i].peer.id) == table->count)
            removed[removed_count++] = node->members[i].peer;
    memcpy(node->members, members, table->count * sizeof *members);
    node->table = *table;
    node->has_changed = true;
    if (old_count && table->count + removed_count > old_count) node->levels.is_unsaved = true;
    sdb__node_levels_apply(node);
    for (size_t i = 0; i < removed_count; i++) {
        sdb__node_log(node, NODE_LOG_INFO, "member " NODE_ID " was removed", removed[i].id);
        sdb__node_send_not_member(node, &removed[i]);
    }
    if (table->count > old_count && node->status.leader == node->status.id)
        sdb__node_accept_join(node, &node->members[table->count - 1].peer);
}

/* ---- Changes, on the leader ---- */

bool sdb__node_is_reachable(const struct raft_node *node, uint64_t id)
{
    sdb_raft_progress progress = {.size = sizeof progress};

    if (!sdb_raft_get_progress(node->raft, id, &progress)) return false;
    return id == node->status.id ||
           (progress.heard_ms &&
            node_now_ms(node) - progress.heard_ms < node->options.election_timeout_ms);
}

/* The table is current only once all entries of earlier terms are applied. */
bool sdb__node_may_change(const struct raft_node *node)
{
    const sdb_raft_info core = node_core(node);

    return core.role == SDB_RAFT_LEADER && core.applied >= core.term_start &&
           !core.change_pending && !core.transfer_to;
}

sdb_status sdb__node_change(struct raft_node *node, const struct member_record *record,
                            unsigned roles, uint64_t *out_index)
{
    const sdb_raft_member change = {record->peer.id, roles};
    struct member_table table = node->table;
    const size_t at = sdb__member_table_find(&table, record->peer.id);
    struct buffer context = {0};
    sdb_status status;

    if (!roles && at < table.count) {
        table.count--;
        memmove(&table.records[at], &table.records[at + 1], (table.count - at) * sizeof *record);
    } else if (roles) {
        if (at == NODE_MAX_MEMBERS)
            return FAIL(SDB_LIMIT, "a cluster may have at most %d members", NODE_MAX_MEMBERS);
        if (at == table.count) table.count++;
        table.records[at] = *record;
    }
    status = sdb__member_table_encode(node->allocator, &table, &context);
    if (status == SDB_OK)
        status = sdb_raft_change(node->raft, &change, 1, (sdb_slice){context.data, context.size},
                                 out_index);
    sdb__buffer_done(node->allocator, &context);
    node_schedule(node);
    return status;
}

sdb_status sdb__node_check_removal(const struct raft_node *node, uint64_t id)
{
    const sdb_raft_config *config = node_core(node).config;
    size_t voters = 0, reachable = 0;

    if (!(sdb_raft_config_roles(config, id) & SDB_RAFT_VOTER)) return SDB_OK;
    for (size_t i = 0; config && i < config->count; i++) {
        if (config->members[i].id == id || !(config->members[i].roles & SDB_RAFT_VOTER)) continue;
        voters++;
        reachable += sdb__node_is_reachable(node, config->members[i].id);
    }
    if (!voters) return FAIL(SDB_INVALID, "the last voter cannot be removed");
    if (reachable > voters / 2) return SDB_OK;
    return FAIL(SDB_INVALID, "removing member " NODE_ID " would lose the quorum: only %zu of the "
                "other %zu voters are reachable", id, reachable, voters);
}

sdb_status sdb__node_choose_successor(const struct raft_node *node, uint64_t *out_id)
{
    const sdb_raft_config *config = node_core(node).config;
    uint64_t best_match = 0;
    bool best_is_well = false;

    for (size_t i = 0; config && i < config->count; i++) {
        const sdb_raft_member *member = &config->members[i];
        const size_t at = sdb__member_table_find(&node->table, member->id);
        const bool is_well = at < node->table.count && !node->members[at].problem;
        sdb_raft_progress progress = {.size = sizeof progress};

        if (member->id != node->status.id && (member->roles & SDB_RAFT_VOTER) &&
            sdb__node_is_reachable(node, member->id) &&
            sdb_raft_get_progress(node->raft, member->id, &progress) && progress.match &&
            (is_well == best_is_well ? progress.match > best_match : is_well || !best_match)) {
            best_match = progress.match;
            best_is_well = is_well;
            *out_id = member->id;
        }
    }
    if (best_match) return SDB_OK;
    return FAIL(SDB_INVALID, "there is no other reachable voter to transfer the leadership to");
}

/* A learner has caught up if it has all that was committed one tick ago. */
static void promote_learner(struct raft_node *node, const sdb_raft_config *config)
{
    for (size_t i = 0; i < node->table.count; i++) {
        const struct member_record *record = &node->table.records[i];
        const uint64_t id = record->peer.id;
        sdb_raft_progress progress = {.size = sizeof progress};

        if (record->is_permanent_learner || sdb_raft_config_roles(config, id) != SDB_RAFT_LEARNER ||
            !sdb_raft_get_progress(node->raft, id, &progress) ||
            progress.flow != SDB_RAFT_PIPELINING || progress.match < node->promotion_index ||
            !sdb__node_is_reachable(node, id))
            continue;
        if (sdb__node_change(node, record, SDB_RAFT_VOTER, NULL) == SDB_OK)
            sdb__node_log(node, NODE_LOG_INFO, "promoting member " NODE_ID " to a voter", id);
        return;
    }
}

/* ---- Progress, which the leader shares so that every member can report it ---- */

static void read_progress(struct raft_node *node, const sdb_raft_info *core)
{
    for (size_t i = 0; i < node->table.count; i++) {
        struct node_member *member = &node->members[i];
        sdb_raft_progress progress = {.size = sizeof progress};

        if (!sdb_raft_get_progress(node->raft, member->peer.id, &progress)) continue;
        member->match_index = progress.match;
        member->is_receiving_snapshot = progress.flow == SDB_RAFT_SNAPSHOTTING;
        member->silence_ms = progress.heard_ms ? node_now_ms(node) - progress.heard_ms : UINT64_MAX;
        if (member->peer.id == node->status.id) member->silence_ms = 0;
    }
    node->reported_commit = core->commit;
    node->reported_ns = node->aged_ns = node_now_ns(node);
}

static void send_progress(struct raft_node *node, const sdb_raft_info *core)
{
    uint8_t items[NODE_MAX_MEMBERS * PROGRESS_ITEM_BYTES];
    const struct node_message message = {
        .type = MESSAGE_PROGRESS, .id = core->term, .offset = core->commit,
        .data = {items, node->table.count * PROGRESS_ITEM_BYTES}};

    read_progress(node, core);
    sdb__node_features_tick(node, true);
    for (size_t i = 0; i < node->table.count; i++) {
        uint8_t *item = items + i * PROGRESS_ITEM_BYTES;

        put_u64(item, node->members[i].peer.id);
        put_u64(item + 8, node->members[i].match_index);
        put_u64(item + 16, node->members[i].silence_ms);
        item[24] = node->members[i].is_receiving_snapshot;
    }
    for (size_t i = 0; i < node->table.count; i++) {
        const struct peer_node *peer = &node->members[i].peer;

        if (peer->id != node->status.id) (void)sdb__node_send(node, peer, message);
    }
}

void sdb__node_on_progress(struct raft_node *node, const struct node_message *message)
{
    if (message->id != node_core(node).term) return;
    for (size_t offset = 0; offset < message->data.size; offset += PROGRESS_ITEM_BYTES) {
        const uint8_t *item = (const uint8_t *)message->data.data + offset;
        struct node_member *member = find_member(node, get_u64(item));

        if (!member) continue;
        member->match_index = get_u64(item + 8);
        member->silence_ms = get_u64(item + 16);
        member->is_receiving_snapshot = item[24];
        if (member->peer.id == node->status.id &&
            member->silence_ms < node->options.election_timeout_ms)
            sdb__node_health_note_report(node, message->offset);
    }
    node->reported_commit = message->offset;
    node->reported_ns = node->aged_ns = node_now_ns(node);
}

void sdb__node_members_tick(struct raft_node *node)
{
    const sdb_raft_info core = node_core(node);

    if (core.role != SDB_RAFT_LEADER) {
        sdb__node_features_tick(node, false);
        return;
    }
    if (sdb__node_may_change(node) && link_is_alone(&node->changes))
        promote_learner(node, core.config);
    node->promotion_index = core.commit;
    send_progress(node, &core);
}

/* ---- Status ---- */

const struct node_member *sdb__node_member(struct raft_node *node, uint64_t id)
{
    struct node_member *member = find_member(node, id);

    if (member)
        member->is_voter =
            node->raft && (sdb_raft_config_roles(node_core(node).config, id) & SDB_RAFT_VOTER);
    return member;
}

const struct peer_node *sdb__node_member_at(const struct raft_node *node,
                                            const struct net_address *address)
{
    for (size_t i = 0; i < node->table.count; i++)
        if (address_equals(&node->members[i].peer.address, address)) return &node->members[i].peer;
    return NULL;
}

const struct node_member *sdb__node_members(struct raft_node *node, size_t *out_count)
{
    const sdb_raft_info core = node_core(node);
    const uint64_t election_ms = node->options.election_timeout_ms;
    uint64_t age_ms;

    if (core.role == SDB_RAFT_LEADER) read_progress(node, &core);
    /* Without news from a leader, the silences grow. */
    age_ms = (node_now_ns(node) - node->aged_ns) / NET_MS;
    node->aged_ns += age_ms * NET_MS;
    for (size_t i = 0; i < node->table.count; i++) {
        struct node_member *member = &node->members[i];

        (void)sdb__node_member(node, member->peer.id);
        if (member->silence_ms < UINT64_MAX - age_ms) member->silence_ms += age_ms;
        if (member->peer.id == node->status.id) member->silence_ms = 0;
        member->is_reachable = member->silence_ms < election_ms;
        if (node_now_ns(node) - member->problem_ns > PROBLEM_LIFETIME * node_election_ns(node))
            member->problem = 0;
        member->lag = node->reported_commit > member->match_index
                          ? node->reported_commit - member->match_index : 0;
    }
    *out_count = node->table.count;
    return node->members;
}

const struct node_status *sdb__node_status(struct raft_node *node)
{
    const sdb_raft_info core = node_core(node);
    struct node_status *status = &node->status;

    if (!node_is_live(node))
        status->role = NODE_FOLLOWER;
    else if (!node->raft || !(sdb_raft_config_roles(core.config, status->id) & SDB_RAFT_VOTER))
        status->role = NODE_LEARNER;
    else if (core.role == SDB_RAFT_LEADER)
        status->role = NODE_LEADER;
    else
        status->role = core.role == SDB_RAFT_FOLLOWER ? NODE_FOLLOWER : NODE_CANDIDATE;
    status->report_age_ms = core.role == SDB_RAFT_LEADER ? 0
                            : node->reported_ns ? (node_now_ns(node) - node->reported_ns) / NET_MS
                                                : UINT64_MAX;
    status->term = core.term;
    status->first_index = core.compacted_index + 1;
    status->last_index = core.last_index;
    status->commit_index = core.commit;
    status->applied_index = core.applied;
    return status;
}

const char *sdb__node_role_name(enum node_role role)
{
    static const char *const names[] = {"follower", "candidate", "leader", "learner"};

    return names[role];
}

const struct node_options *sdb__node_options(const struct raft_node *node)
{
    return &node->options;
}

sdb_raft *sdb__node_raft(struct raft_node *node) { return node->raft; }

struct request_table *sdb__node_requests(struct raft_node *node) { return &node->requests; }
