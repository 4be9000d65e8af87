/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_read.c: linearizable reads through the read index (Ongaro's thesis, section 6.4).
 *
 * The leader notes its commit index and sends a numbered round of heartbeats. If a quorum
 * acknowledges the round, no later leader existed when it began, so that index covers every write
 * that finished before. One round is open at a time, and the next serves all reads that arrived
 * meanwhile. A follower likewise has one request open, for all its reads so far.
 *
 * A request carries its ticket plus a random nonce, so that a reply delayed from before a restart
 * confirms nothing.
 */
#include "engine/cluster/raft/raft_read.h"

#include "engine/base/mutant.h"
#include "engine/cluster/raft/raft_core.h"

uint64_t sdb_raft_read(sdb_raft *raft)
{
    return ++raft->reads.issued;
}

uint64_t sdb__raft_confirmed_ticket(const sdb_raft *raft)
{
    return raft->reads.confirmed;
}

void sdb__raft_reads_restart(sdb_raft *raft)
{
    raft->reads.requested = raft->reads.confirmed;
    raft->reads.round_open = false;
}

/* If the queue is full, the newest batch joins this one and waits for the higher index. */
static void confirm(struct raft_reads *reads, uint64_t ticket, uint64_t index)
{
    if (ticket <= reads->confirmed || ticket > reads->issued) return;
    if (reads->queue_count == RAFT_READ_QUEUE)
        index = raft_max(index, reads->queue[--reads->queue_count].index);
    reads->queue[reads->queue_count].ticket = ticket;
    reads->queue[reads->queue_count++].index = index;
    reads->confirmed = ticket;
    reads->requested = raft_max(reads->requested, ticket);
}

void sdb__raft_on_read_reply(sdb_raft *raft, const sdb_raft_message *message)
{
    confirm(&raft->reads, message->context - raft->reads.nonce, message->index);
}

static bool round_is_acknowledged(const sdb_raft *raft)
{
    uint64_t rounds[SDB_RAFT_MAX_MEMBERS] = {0}, round = raft->reads.round;

    for (size_t i = 0; i < raft->config.count; i++)
        rounds[i] = raft->config.members[i].id == raft->id ? round : raft->peers[i].read_round;
    return sdb__raft_quorum_value(&raft->config, rounds) >= round ||
           MUTANT(raft_read_without_quorum);
}

static void close_round(sdb_raft *raft)
{
    struct raft_reads *reads = &raft->reads;

    if (!reads->round_open || !round_is_acknowledged(raft)) return;
    reads->round_open = false;
    confirm(reads, reads->requested, reads->round_index);
    for (size_t i = 0; i < raft->config.count; i++)
        if (raft->peers[i].read_in_round)
            sdb__raft_send(raft, (sdb_raft_message){.type = SDB_RAFT_READ_REPLY,
                                                    .to = raft->config.members[i].id,
                                                    .index = reads->round_index,
                                                    .context = raft->peers[i].read_in_round});
}

/* Until its NOOP is committed, a leader may not know all that earlier leaders committed. */
static void open_round(sdb_raft *raft)
{
    struct raft_reads *reads = &raft->reads;
    bool wanted = reads->issued > reads->confirmed;

    if (reads->round_open) return;
    if (raft->log.commit < raft->term_start && !MUTANT(raft_read_before_noop)) return;
    for (size_t i = 0; i < raft->config.count; i++) wanted |= raft->peers[i].read_waiting != 0;
    if (!wanted) return;

    reads->round++;
    reads->round_open = true;
    reads->round_index = raft->log.commit;
    reads->requested = reads->issued;
    for (size_t i = 0; i < raft->config.count; i++) {
        const sdb_raft_member *member = &raft->config.members[i];
        struct raft_peer *peer = &raft->peers[i];

        peer->read_in_round = peer->read_waiting;
        peer->read_waiting = 0;
        if (member->id != raft->id && (member->roles & RAFT_VOTING))
            sdb__raft_send_heartbeat(raft, peer);
    }
}

uint64_t sdb__raft_reads_deadline(const sdb_raft *raft)
{
    const struct raft_reads *reads = &raft->reads;

    if (raft->role != SDB_RAFT_FOLLOWER || !raft->leader || reads->issued == reads->confirmed)
        return RAFT_NEVER;
    return reads->requested > reads->confirmed ? reads->retry_ms : raft->now_ms;
}

void sdb__raft_reads_run(sdb_raft *raft)
{
    struct raft_reads *reads = &raft->reads;

    if (raft->role == SDB_RAFT_LEADER) {
        close_round(raft);
        open_round(raft);
        close_round(raft); /* a sole voter is its own quorum */
    } else if (raft->now_ms >= sdb__raft_reads_deadline(raft)) {
        reads->requested = reads->issued;
        reads->retry_ms = raft->now_ms + raft->options.heartbeat_ms;
        sdb__raft_send(raft, (sdb_raft_message){.type = SDB_RAFT_READ,
                                                .to = raft->leader,
                                                .context = reads->issued + reads->nonce});
    }
    while (reads->queue_count && reads->queue[0].index <= raft->log.applied) {
        reads->ready = reads->queue[0].ticket;
        memmove(reads->queue, reads->queue + 1, --reads->queue_count * sizeof reads->queue[0]);
    }
}
