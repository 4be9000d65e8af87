/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_waits.c: operations that end with a callback: read barriers, removals and transfers.
 *
 * A wait that has ended moves to the list of outcomes, which the step empties. Callbacks therefore
 * never run inside a call of the caller's, or while the node is in the middle of a change.
 */
#include <stdatomic.h>

#include "engine/base/status.h"
#include "engine/cluster/raft/raft_read.h"
#include "services/cluster/node/node_state.h"

/* `id` is the member. `index` is the CONFIG entry of a removal, or the term of a transfer. */
enum wait_kind { WAIT_READ, WAIT_TO_REMOVE, WAIT_REMOVING, WAIT_TO_TRANSFER, WAIT_TRANSFERRING };

static struct node_wait *wait_of(struct list_link *link)
{
    return CONTAINER_OF(link, struct node_wait, link);
}

void sdb__node_finish_wait(struct raft_node *node, struct node_wait *wait, sdb_status status)
{
    wait->status = status;
    wait->error = status == SDB_OK ? NULL : sdb__mem_strdup(node->allocator, sdb_errmsg());
    (void)pthread_mutex_lock(&node->shared.lock);
    link_append(&node->shared.outcomes, &wait->link);
    (void)pthread_mutex_unlock(&node->shared.lock);
}

static void end_wait(struct raft_node *node, struct node_wait *wait, sdb_status status)
{
    link_remove(&wait->link);
    sdb__node_finish_wait(node, wait, status);
}

static void pass_reads(struct list_link *list, uint64_t ticket)
{
    while (!link_is_alone(list) && wait_of(list->next)->index <= ticket) {
        struct node_wait *wait = wait_of(link_pop(list));

        wait->done(wait->context, SDB_OK);
    }
}

uint64_t sdb__node_read_grace_ns(const struct raft_node *node)
{
    const bool has_grace =
        sdb__node_is_applying_large(node) || node_now_ns(node) < node->apply.grace_until_ns;

    return node->status.leader && has_grace ? MAX_LARGE_APPLY_NS : 0;
}

/* A leader whose apply hangs can serve no request, so its checks must time out as its reads do. */
static uint64_t quorum_ticket(const struct raft_node *node)
{
    const uint64_t limit_ns =
        node->options.request_timeout_ms * NET_MS + sdb__node_read_grace_ns(node);

    if (node->status.is_writable && node_now_ns(node) - node->apply.started_ns < limit_ns)
        return sdb__raft_confirmed_ticket(node->raft);
    return node->read_ticket;
}

void sdb__node_waits_run(struct raft_node *node)
{
    for (;;) {
        struct node_wait *wait;
        struct list_link *link;

        (void)pthread_mutex_lock(&node->shared.lock);
        link = link_pop(&node->shared.outcomes);
        (void)pthread_mutex_unlock(&node->shared.lock);
        if (!link) break;
        wait = wait_of(link);
        if (wait->status != SDB_OK)
            (void)FAIL(wait->status, "%s",
                       wait->error ? wait->error : sdb_status_text(wait->status));
        if (wait->error) sdb__mem_free(node->allocator, wait->error);
        wait->done(wait->context, wait->status);
    }
    pass_reads(&node->reads, node->read_ticket);
    if (!link_is_alone(&node->quorum_checks)) pass_reads(&node->quorum_checks, quorum_ticket(node));
}

/* Returns false, and ends the wait, if the node takes no part in a group. */
static bool begin_wait(struct raft_node *node, struct node_wait *wait, struct list_link *list,
                       enum wait_kind kind)
{
    node_schedule(node);
    if (!node_is_live(node) || !node->raft) {
        sdb__node_finish_wait(node, wait,
                              FAIL(SDB_READONLY, "%s", node_is_live(node)
                                       ? "this node has not joined a cluster yet"
                                       : node->status.error));
        return false;
    }
    wait->kind = kind;
    wait->deadline_ns = node_now_ns(node) + node->options.request_timeout_ms * NET_MS;
    link_append(list, &wait->link);
    return true;
}

void sdb__node_read_barrier(struct raft_node *node, struct node_wait *wait)
{
    if (begin_wait(node, wait, &node->reads, WAIT_READ)) wait->index = sdb_raft_read(node->raft);
}

uint64_t sdb__node_first_read_ticket(const struct raft_node *node)
{
    return link_is_alone(&node->reads) ? UINT64_MAX : wait_of(node->reads.next)->index;
}

void sdb__node_check_quorum(struct raft_node *node, struct node_wait *wait)
{
    struct list_link *list = node->status.is_writable ? &node->quorum_checks : &node->reads;

    if (begin_wait(node, wait, list, WAIT_READ)) wait->index = sdb_raft_read(node->raft);
}

void sdb__node_remove_member_if(struct raft_node *node, uint64_t id,
                                sdb_status (*may_remove)(void *context), struct node_wait *wait)
{
    wait->id = id;
    wait->may_remove = may_remove;
    (void)begin_wait(node, wait, &node->changes, WAIT_TO_REMOVE);
}

void sdb__node_remove_member(struct raft_node *node, uint64_t id, struct node_wait *wait)
{
    sdb__node_remove_member_if(node, id, NULL, wait);
}

void sdb__node_transfer(struct raft_node *node, uint64_t id, struct node_wait *wait)
{
    wait->id = id;
    (void)begin_wait(node, wait, &node->changes, WAIT_TO_TRANSFER);
}

/* ---- Removals and transfers: one at a time. Their steps return SDB_END to go on waiting. ---- */

bool sdb__node_is_handing_over(const struct raft_node *node)
{
    const struct node_wait *wait;

    /* Commits that were accepted before are proposed first. */
    if (link_is_alone(&node->changes) || (node->commit_job.is_active && node->status.is_writable))
        return false;
    wait = wait_of(node->changes.next);
    return wait->kind >= WAIT_TO_TRANSFER || wait->id == node->status.id;
}

/* A leader that leaves first gets the writes that it has accepted into the log. */
static bool has_drained(const struct raft_node *node)
{
    return !node->status.is_writable &&
           !atomic_load_explicit(&node->shared.bytes, memory_order_relaxed);
}

static sdb_status check_member(const struct raft_node *node, const sdb_raft_info *core, uint64_t id)
{
    if (core->role != SDB_RAFT_LEADER) return FAIL(SDB_READONLY, "this member is not the leader");
    if (!id || sdb_raft_config_roles(core->config, id)) return SDB_OK;
    if (core->applied < core->term_start || node->table.index > core->applied) return SDB_END;
    return FAIL(SDB_NOTFOUND, "there is no member " NODE_ID, id);
}

/* A failed check is repeated while the leader is new, or a change may still make it pass. */
static sdb_status unless_too_early(const struct raft_node *node, sdb_status status)
{
    const uint64_t grace_ns = node->options.heartbeat_ms * NET_MS * 2;

    if (status == SDB_OK) return SDB_OK;
    if (node_now_ns(node) - node->elected_ns < grace_ns) return SDB_END;
    return node_core(node).change_pending ? SDB_END : status;
}

static sdb_status start_removal(struct raft_node *node, const sdb_raft_info *core,
                                struct node_wait *wait)
{
    const struct member_record record = {.peer.id = wait->id};

    TRY(check_member(node, core, wait->id));
    if (!wait->id) return FAIL(SDB_NOTFOUND, "there is no member 0");
    if (!sdb__node_may_change(node)) return SDB_END;
    if (wait->may_remove) TRY(wait->may_remove(wait->context));
    TRY(unless_too_early(node, sdb__node_check_removal(node, wait->id)));
    if (wait->id == node->status.id && !has_drained(node)) return SDB_END;
    TRY(sdb__node_change(node, &record, 0, &wait->index));
    wait->kind = WAIT_REMOVING;
    return SDB_END;
}

static sdb_status await_removal(const struct raft_node *node, const sdb_raft_info *core,
                                const struct node_wait *wait)
{
    /* A removal of this member ends when the node does. */
    if (!node_lists(node, wait->id)) return wait->id == node->status.id ? SDB_END : SDB_OK;
    if (core->applied < wait->index) return SDB_END;
    return FAIL(SDB_BUSY, "the leader changed, and the member was not removed");
}

static sdb_status start_transfer(struct raft_node *node, const sdb_raft_info *core,
                                 struct node_wait *wait)
{
    uint64_t to = wait->id;

    TRY(check_member(node, core, to));
    if (to == node->status.id) return SDB_OK;
    if (!to && core->config->count == 1)
        return FAIL(SDB_INVALID, "there is no other member to transfer the leadership to");
    if (!to) TRY(unless_too_early(node, sdb__node_choose_successor(node, &to)));
    if (!(sdb_raft_config_roles(core->config, to) & SDB_RAFT_VOTER))
        return unless_too_early(
            node, FAIL(SDB_INVALID, "member " NODE_ID " is a learner, and cannot lead", to));
    if (!sdb__node_is_reachable(node, to))
        return unless_too_early(node, FAIL(SDB_INVALID, "member " NODE_ID " is not reachable", to));
    if (!has_drained(node)) return SDB_END;
    TRY(sdb_raft_transfer(node->raft, node_now_ms(node), to));
    wait->kind = WAIT_TRANSFERRING;
    wait->index = core->term;
    return SDB_END;
}

static sdb_status await_transfer(const struct raft_node *node, const sdb_raft_info *core,
                                 const struct node_wait *wait)
{
    if (core->term == wait->index ? core->transfer_to != 0 : !core->leader) return SDB_END;
    if (!core->leader) return FAIL(SDB_TIMEOUT, "the quorum was lost during the transfer");
    if (core->leader == node->status.id)
        return FAIL(SDB_TIMEOUT, "the other member did not take over; this one still leads");
    if (!wait->id || core->leader == wait->id) return SDB_OK;
    return FAIL(SDB_BUSY, "member " NODE_ID " became the leader instead", core->leader);
}

void sdb__node_changes_run(struct raft_node *node)
{
    while (!link_is_alone(&node->changes)) {
        struct node_wait *wait = wait_of(node->changes.next);
        const sdb_raft_info core = node_core(node);
        sdb_status status;

        sdb__node_propose(node); /* it notices a hand-over, and drains the queue */
        if (wait->kind == WAIT_TO_REMOVE)
            status = start_removal(node, &core, wait);
        else if (wait->kind == WAIT_REMOVING)
            status = await_removal(node, &core, wait);
        else if (wait->kind == WAIT_TO_TRANSFER)
            status = start_transfer(node, &core, wait);
        else
            status = await_transfer(node, &core, wait);
        if (status == SDB_END) return;
        end_wait(node, wait, status);
    }
}

/* ---- Timeouts ---- */

static sdb_status expiry_status(const struct raft_node *node, const struct node_wait *wait)
{
    const uint32_t timeout_ms = node->options.request_timeout_ms;

    if (wait->kind == WAIT_REMOVING && wait->id == node->status.id &&
        (node->status.state == NODE_REMOVED || !node_lists(node, wait->id)))
        return SDB_OK;
    if (wait->kind == WAIT_REMOVING)
        return FAIL(SDB_IN_DOUBT, "no quorum has confirmed the removal; it may still happen");
    if (node->is_halted) return FAIL(SDB_READONLY, "%s", node->status.error);
    if (wait->kind == WAIT_READ)
        return FAIL(SDB_TIMEOUT, "no quorum has confirmed the read within %" PRIu32 " ms",
                    timeout_ms);
    if (wait->kind == WAIT_TO_REMOVE)
        return FAIL(SDB_TIMEOUT, "the member was not removed: another change is in progress");
    return FAIL(SDB_TIMEOUT, "no other member became the leader within %" PRIu32 " ms", timeout_ms);
}

static void expire(struct raft_node *node, struct list_link *list, uint64_t grace_ns)
{
    while (!link_is_alone(list)) {
        struct node_wait *wait = wait_of(list->next);

        if (!node->is_halted && wait->deadline_ns + grace_ns > node_now_ns(node)) return;
        end_wait(node, wait, expiry_status(node, wait));
    }
}

void sdb__node_waits_expire(struct raft_node *node)
{
    if (!node->is_halted && sdb__node_is_applying_large(node))
        node->apply.grace_until_ns = node_now_ns(node) + node->options.request_timeout_ms * NET_MS;
    expire(node, &node->reads, sdb__node_read_grace_ns(node));
    expire(node, &node->quorum_checks, sdb__node_read_grace_ns(node));
    expire(node, &node->changes, 0);
    sdb__node_commits_expire(node, sdb__node_read_grace_ns(node));
}
