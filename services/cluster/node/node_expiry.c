/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_expiry.c: makes a linearizable read on a follower use the leader's expiry clock.
 *
 * The leader puts a reading of that clock in the `hint` of each read reply, or 0 if nothing
 * expires. The reply's index covers each renewal that the clock had waited for, so the follower
 * adopts the reading when it has applied that index, and before its reads go on.
 * A reading whose reads have timed out is dropped: it may be any age, and would revive values.
 */
#include "engine/base/mutant.h"
#include "engine/cluster/raft/raft_read.h"
#include "index/kv/core/database.h"
#include "services/cluster/node/node_state.h"

void sdb__node_expiry_stamp(const struct raft_node *node, sdb_raft_message *reply)
{
    sdb_db *db = node->options.db;

    if (!atomic_load(&db->expiring) && !atomic_load(&db->has_deadlines)) return;
    reply->hint = sdb__expiry_now_ms(&db->expiry);
    /* Any committed index that is not lower is a valid read index too. */
    const uint64_t commit = node_core(node).commit;

    if (commit > reply->index) reply->index = commit;
}

/* The oldest reading is kept too, because the newest may always be ahead of what is applied. */
void sdb__node_expiry_hear(struct raft_node *node, const sdb_raft_message *reply)
{
    if (!reply->hint || reply->from != node_core(node).leader) return;
    node->newest_time =
        (struct leader_time){reply->index, reply->hint, sdb__raft_confirmed_ticket(node->raft)};
    if (!node->oldest_time.time_ms) node->oldest_time = node->newest_time;
}

static void drop_abandoned_times(struct raft_node *node)
{
    const uint64_t ticket = sdb__node_first_read_ticket(node);

    if (!node->oldest_time.time_ms || MUTANT(abandoned_leader_time_adopted)) return;
    if (node->oldest_time.ticket < ticket) node->oldest_time = node->newest_time;
    if (node->oldest_time.ticket < ticket) node->oldest_time.time_ms = 0;
}

void sdb__node_expiry_run(struct raft_node *node, bool has_new_role)
{
    struct expiry_clock *clock = &node->options.db->expiry;

    if (has_new_role) {
        node->oldest_time.time_ms = 0;
        sdb__expiry_follow(clock, 0);
    }
    drop_abandoned_times(node);
    if (!node->oldest_time.time_ms) return;
    const uint64_t applied = node_core(node).applied;

    if (node->newest_time.index <= applied) {
        sdb__expiry_follow(clock, node->newest_time.time_ms);
        node->oldest_time.time_ms = 0;
    } else if (node->oldest_time.index <= applied) {
        sdb__expiry_follow(clock, node->oldest_time.time_ms);
        node->oldest_time = node->newest_time;
    }
}
