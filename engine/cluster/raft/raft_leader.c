/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_leader.c: what a Raft leader decides: proposals, membership changes, leadership transfer,
 * and stepping down without a quorum. raft_replicate.c sends the entries.
 *
 * A configuration takes effect when it is applied, and only one at a time may be unapplied.
 */
#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/cluster/raft/raft_core.h"
#include "engine/cluster/raft/raft_resign.h"

enum { PASSIVE_ELECTIONS = 3 }; /* the other members time out within 2 */

static sdb_status append(sdb_raft *raft, sdb_raft_entry_type type, sdb_slice data)
{
    sdb_raft_entry entry = {raft->log.last + 1, raft->term, type, data};

    TRY(sdb__raft_entries_put(raft, &entry));
    raft->pending_bytes += raft_entry_cost(&entry);
    return SDB_OK;
}

sdb_status sdb__raft_become_leader(sdb_raft *raft)
{
    assert(raft->role == SDB_RAFT_CANDIDATE && raft->vote == raft->id);
    assert(raft->durable_term == raft->term);
    raft->pending_bytes = 0;
    TRY(append(raft, SDB_RAFT_ENTRY_NOOP, (sdb_slice){0}));
    raft->role = SDB_RAFT_LEADER;
    raft->leader = raft->id;
    raft->term_start = raft->log.last;
    raft->election_start_ms = raft->now_ms;
    raft->heartbeat_due_ms = raft->now_ms + raft->options.heartbeat_ms;
    for (size_t i = 0; i < raft->config.count; i++) {
        struct raft_peer *peer = &raft->peers[i];

        *peer = (struct raft_peer){.next = raft->term_start,
                                   .inflight = peer->inflight,
                                   .inflight_capacity = peer->inflight_capacity};
    }
    sdb__raft_broadcast(raft);
    return SDB_OK;
}

static sdb_status check_leader(const sdb_raft *raft)
{
    if (raft->role == SDB_RAFT_LEADER && raft_is_voter(raft, raft->id)) return SDB_OK;
    return FAIL(SDB_READONLY, "this node is not the Raft leader");
}

static sdb_status check_size(size_t size, size_t max)
{
    if (size <= max) return SDB_OK;
    return FAIL(SDB_LIMIT, "a Raft entry holds at most %zu bytes, got %zu", max, size);
}

sdb_status sdb__raft_propose_entry(sdb_raft *raft, sdb_raft_entry_type type, sdb_slice data,
                                   uint64_t *out_index)
{
    size_t limit = raft->options.max_pending_bytes;

    TRY(check_leader(raft));
    TRY(check_size(data.size, SDB_RAFT_MAX_ENTRY_BYTES));
    if (raft->transfer_to) return FAIL(SDB_BUSY, "leadership is being transferred");
    if (type == SDB_RAFT_ENTRY_DATA && raft->pending_bytes &&
        raft->pending_bytes + data.size > limit)
        return FAIL(SDB_BUSY, "uncommitted entries have reached the limit of %zu bytes", limit);
    TRY(append(raft, type, data));
    if (out_index) *out_index = raft->log.last;
    sdb__raft_broadcast(raft);
    return SDB_OK;
}

sdb_status sdb_raft_propose(sdb_raft *raft, sdb_slice data, uint64_t *out_index)
{
    if (data.size && !data.data) return FAIL(SDB_INVALID, "the data of a proposal is NULL");
    return sdb__raft_propose_entry(raft, SDB_RAFT_ENTRY_DATA, data, out_index);
}

sdb_status sdb__raft_propose_config(sdb_raft *raft, const sdb_raft_config *config,
                                    sdb_slice context, uint64_t *out_index)
{
    uint8_t encoded[SDB_RAFT_MAX_CONFIG_BYTES];
    struct buffer data = {0};
    sdb_status status;

    if (raft->log.config_count) return FAIL(SDB_BUSY, "a membership change is in progress");
    TRY(check_size(context.size, SDB_RAFT_MAX_ENTRY_BYTES - SDB_RAFT_MAX_CONFIG_BYTES));
    status = sdb__buffer_append(&raft->allocator, &data, encoded,
                                sdb_raft_config_encode(config, encoded));
    if (status == SDB_OK)
        status = sdb__buffer_append(&raft->allocator, &data, context.data, context.size);
    if (status == SDB_OK)
        status = sdb__raft_propose_entry(raft, SDB_RAFT_ENTRY_CONFIG,
                                         (sdb_slice){data.data, data.size}, out_index);
    sdb__buffer_done(&raft->allocator, &data);
    return status;
}

sdb_status sdb_raft_change(sdb_raft *raft, const sdb_raft_member *changes, size_t count,
                           sdb_slice context, uint64_t *out_index)
{
    sdb_raft_config config;

    TRY(check_leader(raft));
    if ((count && !changes) || (context.size && !context.data))
        return FAIL(SDB_INVALID, "the members or the context of a membership change are NULL");
    if (raft->log.config_count || sdb__raft_config_is_joint(&raft->config))
        return FAIL(SDB_BUSY, "a membership change is in progress");
    TRY(sdb__raft_config_change(&raft->config, changes, count, &config));
    return sdb__raft_propose_config(raft, &config, context, out_index);
}

void sdb__raft_auto_leave(sdb_raft *raft)
{
    sdb_raft_config config;
    sdb_status status;

    if (!raft->config.auto_leave || raft->log.config_count || raft->transfer_to) return;
    status = sdb__raft_config_leave_joint(&raft->config, &config);
    if (status == SDB_OK) status = sdb__raft_propose_config(raft, &config, (sdb_slice){0}, NULL);
    if (status != SDB_OK) sdb__raft_defer_error(raft, status);
}

/* The other voter with the longest log, and of those the one heard from last; or NULL. */
static struct raft_peer *best_successor(sdb_raft *raft)
{
    struct raft_peer *best = NULL;

    for (size_t i = 0; i < raft->config.count; i++) {
        const sdb_raft_member *member = &raft->config.members[i];
        struct raft_peer *peer = &raft->peers[i];

        if (member->id == raft->id || !(member->roles & SDB_RAFT_VOTER)) continue;
        if (!best || peer->match > best->match ||
            (peer->match == best->match && peer->heard_ms > best->heard_ms))
            best = peer;
    }
    return best;
}

/* The successor must know of a committed change, and will ignore appends of this term from now. */
void sdb__raft_offer_leadership(sdb_raft *raft, const struct raft_peer *peer)
{
    sdb__raft_send(raft, (sdb_raft_message){.type = SDB_RAFT_TIMEOUT_NOW,
                                            .to = raft_peer_id(raft, peer),
                                            .commit = raft_min(peer->match, raft->log.commit)});
}

static void start_transfer(sdb_raft *raft, const struct raft_peer *peer)
{
    raft->transfer_to = raft_peer_id(raft, peer);
    raft->transfer_until_ms = raft->now_ms + raft->options.election_ms;
    if (peer->match == raft->log.last) sdb__raft_offer_leadership(raft, peer);
}

sdb_status sdb_raft_transfer(sdb_raft *raft, uint64_t now_ms, uint64_t to)
{
    struct raft_peer *peer = to ? raft_peer(raft, to) : best_successor(raft);

    raft_set_time(raft, now_ms);
    TRY(check_leader(raft));
    if (!to && !peer) return FAIL(SDB_INVALID, "there is no other voter to transfer leadership to");
    if (!peer || !raft_is_voter(raft, raft_peer_id(raft, peer)))
        return FAIL(SDB_INVALID, "cannot transfer leadership to %016" PRIx64 ": not a voter", to);
    if (to == raft->id) raft->transfer_to = 0;
    else if (raft_peer_id(raft, peer) != raft->transfer_to) start_transfer(raft, peer);
    return SDB_OK;
}

static void resign(sdb_raft *raft)
{
    struct raft_peer *successor = best_successor(raft);

    if (successor && !raft->variant.no_handover) {
        sdb__raft_flush(raft);
        sdb__raft_offer_leadership(raft, successor);
    }
    sdb__raft_become_follower(raft, raft->term, 0);
}

void sdb__raft_resign(sdb_raft *raft, uint64_t now_ms)
{
    assert(raft->role == SDB_RAFT_LEADER);
    raft_set_time(raft, now_ms);
    raft->passive_until_ms = raft->now_ms + (uint64_t)PASSIVE_ELECTIONS * raft->options.election_ms;
    resign(raft);
}

void sdb__raft_leader_config_changed(sdb_raft *raft)
{
    if (!raft_is_voter(raft, raft->id)) {
        if (!raft->variant.never_resigns) resign(raft);
        return;
    }
    if (!raft_is_voter(raft, raft->transfer_to)) raft->transfer_to = 0;
    /* The quorum may have shrunk, and new members are waiting for their first append. */
    if (!sdb__raft_advance_commit(raft)) sdb__raft_flush(raft);
    sdb__raft_auto_leave(raft);
}

/* Whether a quorum has replied since the previous call. */
static bool quorum_is_active(sdb_raft *raft)
{
    uint64_t active[SDB_RAFT_MAX_MEMBERS] = {0};

    for (size_t i = 0; i < raft->config.count; i++) {
        active[i] = raft->peers[i].active || raft->config.members[i].id == raft->id;
        raft->peers[i].active = false;
    }
    return sdb__raft_quorum_value(&raft->config, active) > 0;
}

uint64_t sdb__raft_leader_deadline(const sdb_raft *raft)
{
    uint64_t deadline_ms =
        raft_min(raft->heartbeat_due_ms, raft->election_start_ms + raft->options.election_ms);

    return raft->transfer_to ? raft_min(deadline_ms, raft->transfer_until_ms) : deadline_ms;
}

/*
 * Heartbeats do not wait for the disk, so followers would never replace a leader whose disk hangs,
 * although it can apply nothing. It hands over once it lags a quorum by an election timeout.
 */
static void check_own_disk(sdb_raft *raft)
{
    struct raft_peer *successor = best_successor(raft);

    if (raft->log.durable < raft->commit_at_check && successor && !raft->transfer_to &&
        !raft->variant.no_handover)
        start_transfer(raft, successor);
    raft->commit_at_check = raft->log.commit;
}

void sdb__raft_leader_timers(sdb_raft *raft)
{
    if (raft->now_ms >= raft->transfer_until_ms) raft->transfer_to = 0;
    if (raft->now_ms - raft->election_start_ms >= raft->options.election_ms) {
        raft->election_start_ms = raft->now_ms;
        if (!raft->variant.no_check_quorum && !quorum_is_active(raft)) {
            sdb__raft_become_follower(raft, raft->term, 0);
            return;
        }
        check_own_disk(raft);
    }
    if (raft->now_ms < raft->heartbeat_due_ms) return;
    raft->heartbeat_due_ms = raft->now_ms + raft->options.heartbeat_ms;
    for (size_t i = 0; i < raft->config.count; i++) {
        if (raft->config.members[i].id == raft->id) continue;
        raft->peers[i].probe_due = true;
        sdb__raft_send_heartbeat(raft, &raft->peers[i]);
    }
}
