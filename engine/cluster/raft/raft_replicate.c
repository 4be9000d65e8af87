/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_replicate.c: Raft log replication and its flow control, on the leader.
 *
 * Each follower is in one of three states. PROBING sends one append at a time until one is
 * accepted. PIPELINING sends appends without waiting, up to the in-flight limits; a rejection
 * returns to PROBING. SNAPSHOTTING sends nothing while the host transfers a snapshot.
 *
 * Nothing is retransmitted on a timer. Once for each heartbeat, a follower that is behind gets an
 * append for the leader's next index, and rejects it if an earlier one was lost.
 */
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/cluster/raft/raft_core.h"

static void set_flow(struct raft_peer *peer, sdb_raft_flow flow, uint64_t next)
{
    peer->flow = flow;
    peer->next = next;
    peer->sent_commit = raft_min(peer->sent_commit, next - 1);
    peer->paused = false;
    peer->inflight_count = peer->inflight_bytes = 0;
}

void sdb__raft_stop_pipelining(struct raft_peer *peer)
{
    set_flow(peer, SDB_RAFT_PROBING, peer->match + 1);
}

bool sdb__raft_window_is_full(const sdb_raft *raft, const struct raft_peer *peer)
{
    return peer->inflight_count >= raft->options.max_inflight_messages ||
           peer->inflight_bytes >= raft->options.max_inflight_bytes;
}

static void release_window(struct raft_peer *peer)
{
    size_t count = 0;

    while (count < peer->inflight_count && peer->inflight[count].last_index <= peer->match)
        peer->inflight_bytes -= peer->inflight[count++].bytes;
    if (!count) return;
    peer->inflight_count -= count;
    memmove(peer->inflight, peer->inflight + count, peer->inflight_count * sizeof *peer->inflight);
}

/* A snapshot is costly, so only a follower that is known to be up gets one. */
static void send_snapshot(sdb_raft *raft, struct raft_peer *peer)
{
    uint64_t index = raft->log.applied;
    sdb_raft_snapshot *snapshot;
    sdb_raft_message message = {.type = SDB_RAFT_SNAPSHOT, .to = raft_peer_id(raft, peer)};

    if (!peer->active) return;
    snapshot = sdb__arena_alloc(&raft->next.arena, sizeof *snapshot);
    if (!snapshot) {
        sdb__raft_defer_error(raft, SDB_NOMEM);
        return;
    }
    *snapshot = (sdb_raft_snapshot){index, sdb_raft_term_at(raft, index), raft->config};
    message.snapshot = snapshot;
    if (!sdb__raft_send(raft, message)) return;
    set_flow(peer, SDB_RAFT_SNAPSHOTTING, index + 1);
    peer->sent_commit = index;
}

void sdb_raft_snapshot_sent(sdb_raft *raft, uint64_t to, bool delivered)
{
    struct raft_peer *peer = raft_peer(raft, to);

    if (raft->role != SDB_RAFT_LEADER || !peer || peer->flow != SDB_RAFT_SNAPSHOTTING) return;
    set_flow(peer, SDB_RAFT_PROBING, delivered ? peer->next : peer->match + 1);
    peer->paused = true;
}

static sdb_status next_entries(sdb_raft *raft, struct raft_peer *peer, struct raft_slice *out)
{
    *out = (struct raft_slice){0};
    if (peer->next > raft->log.last || sdb__raft_window_is_full(raft, peer)) return SDB_OK;
    TRY(sdb__mem_reserve(&raft->allocator, &peer->inflight, &peer->inflight_capacity,
                         peer->inflight_count + 1, sizeof *peer->inflight));
    return sdb__raft_entries_slice(raft, raft_peer_id(raft, peer), peer->next, raft->log.last,
                                   raft->options.max_message_bytes, SDB_RAFT_MAX_BATCH, out);
}

/* What to do if there are no entries to send. */
enum if_empty { SEND_NOTHING, SEND_PROBE, SEND_COMMIT };

/* Returns whether entries were sent. */
static bool send_append(sdb_raft *raft, struct raft_peer *peer, enum if_empty if_empty)
{
    sdb_raft_message message = {.type = SDB_RAFT_APPEND, .to = raft_peer_id(raft, peer)};
    struct raft_slice slice;
    sdb_status status;

    assert(raft->role == SDB_RAFT_LEADER);
    assert(peer->match < peer->next && peer->next <= raft->log.last + 1);
    if (peer->paused || peer->flow == SDB_RAFT_SNAPSHOTTING) return false;
    if (peer->next <= raft->log.compacted) {
        send_snapshot(raft, peer);
        return false;
    }
    status = next_entries(raft, peer, &slice);
    if (status != SDB_OK) {
        sdb__raft_defer_error(raft, status);
        peer->paused = true; /* the next heartbeat retries, and other followers proceed */
        return false;
    }
    if (!slice.count && if_empty == SEND_NOTHING) return false;

    message.index = peer->next - 1;
    message.log_term = sdb_raft_term_at(raft, message.index);
    message.commit = peer->sent_commit = raft->log.commit;
    message.entries = slice.entries;
    message.entry_count = slice.count;
    if (!slice.count && if_empty == SEND_COMMIT && !raft->variant.unbatched)
        message.context = RAFT_COMMIT_ONLY;
    sdb__raft_send(raft, message);

    if (peer->flow == SDB_RAFT_PIPELINING && slice.count) {
        peer->next += slice.count;
        peer->inflight[peer->inflight_count++] =
            (struct raft_inflight){peer->next - 1, slice.bytes};
        peer->inflight_bytes += slice.bytes;
    }
    peer->paused = peer->flow == SDB_RAFT_PROBING ? slice.count > 0
                                                  : sdb__raft_window_is_full(raft, peer);
    return slice.count > 0;
}

static bool commit_is_news(const sdb_raft *raft, const struct raft_peer *peer)
{
    return peer->sent_commit < raft_min(raft->log.commit, peer->next - 1);
}

static void flush_peer(sdb_raft *raft, struct raft_peer *peer)
{
    while (send_append(raft, peer, SEND_NOTHING)) continue;
    if (peer->flow == SDB_RAFT_PIPELINING && commit_is_news(raft, peer))
        send_append(raft, peer, SEND_COMMIT);
}

void sdb__raft_flush(sdb_raft *raft)
{
    for (size_t i = 0; i < raft->config.count; i++)
        if (raft->config.members[i].id != raft->id) flush_peer(raft, &raft->peers[i]);
}

/* Normally the next poll flushes, so that one message carries all that has accumulated. */
void sdb__raft_broadcast(sdb_raft *raft)
{
    for (size_t i = 0; raft->variant.unbatched && i < raft->config.count; i++)
        if (raft->config.members[i].id != raft->id) send_append(raft, &raft->peers[i], SEND_PROBE);
}

/* A heartbeat proves nothing about the follower's log, so it commits only what matches. */
void sdb__raft_send_heartbeat(sdb_raft *raft, struct raft_peer *peer)
{
    sdb__raft_send(raft, (sdb_raft_message){.type = SDB_RAFT_HEARTBEAT,
                                            .to = raft_peer_id(raft, peer),
                                            .commit = raft_min(peer->match, raft->log.commit),
                                            .context = raft->reads.round});
}

/* An entry of an earlier term may still be overwritten, even on a quorum (Raft paper, figure 8). */
bool sdb__raft_advance_commit(sdb_raft *raft)
{
    uint64_t match[SDB_RAFT_MAX_MEMBERS] = {0}, index;
    uint64_t own = MUTANT(raft_leader_counts_unsynced) ? raft->log.last : raft->log.durable;

    for (size_t i = 0; i < raft->config.count; i++)
        match[i] = raft->config.members[i].id == raft->id ? own : raft->peers[i].match;
    index = sdb__raft_quorum_value(&raft->config, match);
    if (index <= raft->log.commit || index > raft->log.last) return false;
    if (index < raft->term_start && !MUTANT(raft_commit_old_term)) return false;
    assert(raft->role == SDB_RAFT_LEADER && sdb_raft_term_at(raft, index) == raft->term);
    raft->log.commit = index;
    sdb__raft_broadcast(raft);
    return true;
}

/*
 * The follower names its last entry that might match, and that entry's term. Skipping the leader's
 * entries of later terms too makes the search take one round trip for each term, not each entry.
 */
static void on_rejection(sdb_raft *raft, struct raft_peer *peer, const sdb_raft_message *reply)
{
    uint64_t hint = reply->hint;

    if (peer->flow == SDB_RAFT_PIPELINING && reply->index > peer->match) {
        sdb__raft_stop_pipelining(peer);
    } else if (peer->flow == SDB_RAFT_PROBING && reply->index == peer->next - 1) {
        if (reply->log_term) hint = sdb__raft_entries_last_with_term(raft, hint, reply->log_term);
        set_flow(peer, SDB_RAFT_PROBING,
                 raft_max(raft_min(reply->index, hint + 1), peer->match + 1));
    } else {
        return;
    }
    send_append(raft, peer, SEND_PROBE);
}

static void on_acceptance(sdb_raft *raft, struct raft_peer *peer, uint64_t index)
{
    if (index < peer->match || (index == peer->match && peer->flow != SDB_RAFT_PROBING)) return;
    peer->match = index;
    peer->next = raft_max(peer->next, index + 1);
    peer->paused = false;
    if (peer->flow == SDB_RAFT_PIPELINING) release_window(peer);
    else if (peer->flow == SDB_RAFT_PROBING || index >= raft->log.compacted)
        set_flow(peer, SDB_RAFT_PIPELINING, index + 1);
    sdb__raft_advance_commit(raft);
    if (raft->variant.unbatched) flush_peer(raft, peer);
    if (raft->transfer_to == raft_peer_id(raft, peer) && index == raft->log.last)
        sdb__raft_offer_leadership(raft, peer);
}

sdb_status sdb__raft_on_append_reply(sdb_raft *raft, struct raft_peer *peer,
                                     const sdb_raft_message *message)
{
    if (message->index > raft->log.last)
        return FAIL(SDB_INVALID, "Raft reply for entry %" PRIu64 ", beyond the end of the log",
                    message->index);
    if (message->reject) on_rejection(raft, peer, message);
    else if (message->index) on_acceptance(raft, peer, message->index);
    return SDB_OK;
}

/* Reads cause many heartbeats, so only the periodic ones lead to a check for lost messages. */
sdb_status sdb__raft_on_heartbeat_reply(sdb_raft *raft, struct raft_peer *peer,
                                        const sdb_raft_message *message)
{
    if (message->context > raft->reads.round)
        return FAIL(SDB_INVALID, "Raft reply to a heartbeat that was not sent");
    peer->read_round = raft_max(peer->read_round, message->context);
    if (!peer->probe_due) return SDB_OK;
    peer->probe_due = peer->paused = false;
    if (peer->match < raft->log.last || peer->flow == SDB_RAFT_PROBING)
        send_append(raft, peer, SEND_PROBE);
    else if (raft->transfer_to == message->from) sdb__raft_offer_leadership(raft, peer);
    return SDB_OK;
}
