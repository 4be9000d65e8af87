/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_join.c: joining a group, moving to another address, and learning of one's removal.
 *
 * A new node repeats its request on every tick, and members keep no state for it: the leader
 * proposes the change, and any member that has applied it accepts the request. The node writes
 * nothing to disk until then, so a failed join leaves no trace.
 *
 * A member announces itself while its addresses differ from the table, or while it knows no leader.
 * The leader then updates the table, and a voter that no longer lists the sender tells it so.
 *
 * A member that has applied its own removal keeps running until it is told. Until a remaining voter
 * has that change on disk, the group may still need this member's vote.
 */
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/cluster/node/node_state.h"

enum { DUPLICATE_ELECTIONS = 2 };

static void send_record(struct raft_node *node, const struct peer_node *to,
                        struct node_message message, const struct member_record *record)
{
    struct member_table table;

    table.index = 0;
    table.count = record != NULL;
    if (record) table.records[0] = *record;
    message.table = &table;
    (void)sdb__node_send(node, to, message);
}

/* ---- The new node ---- */

static void request_join(struct raft_node *node, const struct peer_node *to)
{
    const struct node_message request = {.type = MESSAGE_JOIN, .id = node->join.label,
                                         .offset = sdb__format_level_own()};

    send_record(node, to, request, &node->self);
}

void sdb__node_set_seeds(struct raft_node *node, const struct net_address *seeds, size_t count)
{
    for (size_t i = 0; i < count; i++) node->join.seeds[i] = seeds[i];
    if (count) node->join.seed_count = count;
}

static void note_problem(struct raft_node *node, const char *problem)
{
    (void)snprintf(node->join.problem, sizeof node->join.problem, "%s", problem);
}

static void retry_join(struct raft_node *node)
{
    struct node_join *join = &node->join;

    if (node_now_ns(node) >= join->deadline_ns) {
        sdb__node_end(node, NODE_FAILED,
                      FAIL(SDB_TIMEOUT, "could not join the cluster within %" PRIu32 " ms: %s",
                           node->options.join_timeout_ms,
                           *join->problem ? join->problem : "no member answered"));
        return;
    }
    if (*join->problem && node_now_ns(node) >= join->announce_ns) {
        sdb__node_log(node, NODE_LOG_WARN, "still trying to join: %s", join->problem);
        join->announce_ns = node_now_ns(node) + 5 * NET_SECOND;
    }
    join->is_redirected = false;
    request_join(node,
                 &(struct peer_node){.address = join->seeds[join->next_seed++ % join->seed_count]});
}

/* A member that stops in a handshake closes the connection just like one that refuses it. */
void sdb__node_on_join_lost(struct raft_node *node, enum peer_loss loss, const char *reason)
{
    note_problem(node, reason);
    node->join.refusals = peer_is_rejection(loss) ? node->join.refusals + 1 : 0;
    if (node->join.refusals >= (MUTANT(join_ends_at_one_close) ? 1 : NODE_FINAL_REFUSALS) &&
        node->join.seed_count == 1)
        sdb__node_end(node, NODE_FAILED, FAIL(SDB_DENIED, "cannot join the cluster: %s", reason));
}

static sdb_status check_label(const struct raft_node *node, uint64_t cluster_id)
{
    if (!node->join.label || node->join.label == cluster_id) return SDB_OK;
    return FAIL(SDB_INVALID, "cannot join cluster " NODE_ID ": %s holds the data of cluster "
                NODE_ID "; join with a new file", cluster_id, sdb_path(node->options.db),
                node->join.label);
}

static sdb_status follow_reply(struct raft_node *node, const struct node_message *reply)
{
    TRY(check_label(node, reply->id));
    switch (reply->code) {
    case JOIN_ACCEPTED:
        if (sdb__member_table_find(reply->table, node->status.id) == reply->table->count) break;
        sdb__node_create_joined(node, reply->id, reply->table);
        if (!node->options.send) sdb__peer_set_cluster_id(node->transport, reply->id);
        break;
    case JOIN_REDIRECT:
        if (!node->join.is_redirected) request_join(node, &reply->table->records[0].peer);
        node->join.is_redirected = true;
        break;
    case JOIN_FULL:
        return FAIL(SDB_LIMIT, "cannot join: a cluster may have at most %d members",
                    NODE_MAX_MEMBERS);
    case JOIN_TOO_OLD:
        return FAIL(SDB_INVALID, "cannot join: the cluster uses format level %" PRIu64 ", and this "
                    "version of sdb reads only up to level %u; upgrade this node", reply->offset,
                    sdb__format_level_own());
    case JOIN_ADDRESS_IN_USE:
        note_problem(node, "another member has this address, and cannot be replaced now");
        break;
    case JOIN_NO_LEADER:
        note_problem(node, "the cluster has no leader");
        break;
    default:
        *node->join.problem = 0;
    }
    return SDB_OK;
}

void sdb__node_on_join_reply(struct raft_node *node, const struct node_message *message)
{
    const sdb_status status = follow_reply(node, message);

    if (status != SDB_OK) sdb__node_end(node, NODE_FAILED, status);
}

/* ---- A member that is asked ---- */

void sdb__node_accept_join(struct raft_node *node, const struct peer_node *to)
{
    (void)sdb__node_send(node, to,
                         (struct node_message){.type = MESSAGE_JOIN_REPLY, .code = JOIN_ACCEPTED,
                                               .id = node->status.cluster_id,
                                               .table = &node->table});
}

/*
 * A new id at a member's address means that the member has lost its disk. Its id must not vote
 * again, so it is removed, and the new node joins like any other.
 */
static enum join_result replace_member(struct raft_node *node, const struct member_record *old)
{
    const uint64_t id = old->peer.id;

    if (node_now_ns(node) - node->elected_ns < node_election_ns(node) ||
        sdb__node_is_reachable(node, id) || sdb__node_check_removal(node, id) != SDB_OK)
        return JOIN_ADDRESS_IN_USE;
    if (sdb__node_change(node, old, 0, NULL) == SDB_OK)
        sdb__node_log(node, NODE_LOG_WARN,
                      "removing member " NODE_ID ": a new node has taken its address", id);
    return JOIN_PENDING;
}

static enum join_result add_learner(struct raft_node *node, const struct member_record *record,
                                    uint64_t level)
{
    if (!sdb__node_may_change(node)) return JOIN_PENDING;
    if (level > UINT8_MAX) level = UINT8_MAX;
    if (!sdb__node_admits_level(node, &record->peer, (unsigned)level)) return JOIN_TOO_OLD;
    for (size_t i = 0; i < node->table.count; i++)
        if (address_equals(&node->members[i].peer.address, &record->peer.address))
            return replace_member(node, &node->table.records[i]);
    return sdb__node_change(node, record, SDB_RAFT_LEARNER, NULL) == SDB_LIMIT ? JOIN_FULL
                                                                               : JOIN_PENDING;
}

void sdb__node_on_join(struct raft_node *node, const struct peer_node *from,
                       const struct node_message *message)
{
    const struct member_record *record = &message->table->records[0];
    const struct peer_node *leader = sdb__node_find_peer(node, node->status.leader);
    struct node_message reply = {.type = MESSAGE_JOIN_REPLY, .id = node->status.cluster_id};

    if (record->peer.id != from->id) return;
    const bool is_too_old = sdb__node_refuses_joiner(node, from, message->offset);

    if (!is_too_old && node_lists(node, from->id)) {
        sdb__node_accept_join(node, from);
        return;
    }
    if (is_too_old)
        reply.code = JOIN_TOO_OLD;
    else if (message->id && message->id != node->status.cluster_id)
        reply.code = JOIN_OTHER_CLUSTER;
    else if (node->status.leader == node->status.id)
        reply.code = (uint8_t)add_learner(node, record, message->offset);
    else
        reply.code = leader ? JOIN_REDIRECT : JOIN_NO_LEADER;
    if (reply.code == JOIN_TOO_OLD) reply.offset = sdb__db_format_level_in_use(node->options.db);
    send_record(node, from, reply,
                reply.code == JOIN_REDIRECT ? &(struct member_record){.peer = *leader} : NULL);
}

/* ---- Announcements ---- */

static bool is_current(const struct raft_node *node, const struct member_record *record)
{
    const size_t i = sdb__member_table_find(&node->table, record->peer.id);

    return i < node->table.count &&
           address_equals(&node->table.records[i].peer.address, &record->peer.address) &&
           strcmp(node->table.records[i].client_address, record->client_address) == 0;
}

static bool is_wandering(const struct raft_node *node, uint64_t id)
{
    return node->wanderer.id == id && node->wanderer.last_ns > node->wanderer.first_ns &&
           node_now_ns(node) - node->wanderer.last_ns <=
               DUPLICATE_ELECTIONS * node_election_ns(node);
}

static void update_addresses(struct raft_node *node, struct member_record record)
{
    const uint64_t id = record.peer.id;

    if (!node_lists(node, id) || is_current(node, &record) || !sdb__node_may_change(node) ||
        is_wandering(node, id))
        return;
    record.is_permanent_learner = sdb__node_member(node, id)->is_permanent_learner;
    if (sdb__node_change(node, &record, sdb_raft_config_roles(node_core(node).config, id), NULL) ==
        SDB_OK)
        sdb__node_log(node, NODE_LOG_INFO, "recording the addresses of member " NODE_ID, id);
}

void sdb__node_send_not_member(struct raft_node *node, const struct peer_node *to)
{
    const struct node_member *self = sdb__node_member(node, node->status.id);

    if (!self || !self->is_voter || node->storage.stored_commit < node->table.index) return;
    (void)sdb__node_send(
        node, to, (struct node_message){.type = MESSAGE_NOT_MEMBER, .offset = node->table.index});
}

/* Ids are never reused, so a later table without this one is final. A leader hands over first. */
void sdb__node_on_not_member(struct raft_node *node, const struct node_message *message)
{
    if (message->offset < node->table.index || node_core(node).role == SDB_RAFT_LEADER) return;
    if (message->offset > node->table.index || !node_lists(node, node->status.id))
        sdb__node_end(node, NODE_REMOVED, sdb__node_removed_error(node));
}

sdb_status sdb__node_removed_error(const struct raft_node *node)
{
    return FAIL(SDB_INVALID, "member " NODE_ID " was removed from cluster " NODE_ID ", or had lost "
                "writes; to join again, delete %s", node->status.id, node->status.cluster_id,
                node->folder);
}

void sdb__node_on_announce(struct raft_node *node, const struct peer_node *from,
                           const struct node_message *message)
{
    const struct member_record *record = &message->table->records[0];
    const struct peer_node *leader = sdb__node_find_peer(node, node->status.leader);
    struct node_message reply = {.type = MESSAGE_ANNOUNCE, .code = ANNOUNCE_REPLY};

    if (message->code == ANNOUNCE_HINT) send_record(node, &record->peer, reply, &node->self);
    if (record->peer.id != from->id) return;
    if (!node_lists(node, from->id)) {
        sdb__node_send_not_member(node, from);
        return;
    }
    update_addresses(node, *record);
    if (message->code != ANNOUNCE_REQUEST) return;
    /* The sender may have come through a seed, and know neither this address nor the leader's. */
    send_record(node, from, reply, &node->self);
    reply.code = ANNOUNCE_HINT;
    if (leader && leader->id != node->status.id && leader->id != from->id)
        send_record(node, from, reply, &(struct member_record){.peer = *leader});
}

/*
 * A member that has moved changes its address once. If the address keeps changing, two processes
 * have the id. The transport may pick either, so the message names the one that may stay.
 */
void sdb__node_note_move(struct raft_node *node, const struct peer_node *from)
{
    const size_t i = sdb__member_table_find(&node->table, from->id);
    const uint64_t now_ns = node_now_ns(node);
    const uint64_t span_ns = DUPLICATE_ELECTIONS * node_election_ns(node);

    if (i == node->table.count || node->options.send) return;
    if (node->wanderer.id != from->id || now_ns - node->wanderer.last_ns > span_ns)
        node->wanderer.first_ns = now_ns;
    node->wanderer.id = from->id;
    node->wanderer.last_ns = now_ns;
    if (now_ns - node->wanderer.first_ns > span_ns && sdb__node_may_change(node))
        send_record(node, from, (struct node_message){.type = MESSAGE_DUPLICATE},
                    &node->table.records[i]);
}

void sdb__node_on_duplicate(struct raft_node *node, const struct node_message *message)
{
    const struct peer_node *recorded = &message->table->records[0].peer;
    char address[NET_ADDRESS_TEXT_MAX];

    if (recorded->id != node->status.id ||
        address_equals(&recorded->address, &node->self.peer.address))
        return;
    sdb__node_end(node, NODE_FAILED,
                  FAIL(SDB_INVALID, NODE_COPY_MESSAGE, recorded->id,
                       sdb__address_format(&recorded->address, address)));
}

/* The seeds help if all members have moved, or have been replaced at their addresses. */
static void announce(struct raft_node *node)
{
    const struct node_message message = {.type = MESSAGE_ANNOUNCE};

    for (size_t i = 0; i < node->table.count; i++)
        if (node->members[i].peer.id != node->status.id)
            send_record(node, &node->members[i].peer, message, &node->self);
    for (size_t i = 0; !node->status.leader && i < node->join.seed_count; i++) {
        const struct net_address *seed = &node->join.seeds[i];

        if (!address_equals(&node->self.peer.address, seed))
            send_record(node, &(struct peer_node){.address = *seed}, message, &node->self);
    }
}

void sdb__node_join_tick(struct raft_node *node)
{
    if (!node->raft) {
        if (!node->join.job.is_active) retry_join(node);
    } else if (node->status.leader == node->status.id) {
        update_addresses(node, node->self);
    } else if ((!node->status.leader || !is_current(node, &node->self)) &&
               node_now_ns(node) >= node->join.announce_ns) {
        node->join.announce_ns = node_now_ns(node) + node_election_ns(node) / 4;
        announce(node);
    }
}
