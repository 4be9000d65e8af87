/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_election.c: Raft leader election, with pre-vote.
 *
 * A member first asks whether it would win (pre-vote), and raises its term only if a quorum agrees.
 * Members that have heard from a leader within election_ms do not answer, so a member that was cut
 * off cannot depose a working leader.
 *
 * When the host reports that the leader is down, its followers drop that protection and start
 * pre-votes early, in the order of their ids. Only timing changes: the votes follow the rules.
 */
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/cluster/raft/raft_core.h"

/* Early pre-votes of different members start this fraction of a heartbeat apart. */
enum { STAGGER_PER_HEARTBEAT = 4 };

static void restart_timer(sdb_raft *raft)
{
    uint32_t base_ms = raft->options.election_ms;

    raft->election_start_ms = raft->now_ms;
    raft->election_timeout_ms = base_ms + raft_random_below(raft, base_ms);
}

static void cancel_early_election(sdb_raft *raft)
{
    raft->early_ms = RAFT_NEVER;
    raft->early_until_ms = 0;
}

static void change_role(sdb_raft *raft, sdb_raft_role role, uint64_t term, uint64_t leader)
{
    assert(term >= raft->term);
    if (term != raft->term) {
        raft->term = term;
        raft->vote = 0;
        raft->takeover_until_ms = 0;
    }
    raft->role = role;
    raft->leader = leader;
    raft->transfer_to = 0;
    for (size_t i = 0; i < raft->config.count; i++) raft->peers[i].vote = RAFT_VOTE_PENDING;
    restart_timer(raft);
    sdb__raft_reads_restart(raft);
}

void sdb__raft_become_follower(sdb_raft *raft, uint64_t term, uint64_t leader)
{
    change_role(raft, SDB_RAFT_FOLLOWER, term, leader);
}

void sdb__raft_follow(sdb_raft *raft, uint64_t leader)
{
    if (raft->role != SDB_RAFT_FOLLOWER || raft->leader != leader)
        sdb__raft_become_follower(raft, raft->term, leader);
    raft->election_start_ms = raft->now_ms;
    cancel_early_election(raft);
}

void sdb__raft_forget_leader(sdb_raft *raft)
{
    if (raft->role == SDB_RAFT_FOLLOWER) raft->leader = 0;
}

bool sdb__raft_leader_is_recent(const sdb_raft *raft)
{
    if (raft->variant.no_check_quorum || !raft->leader) return false;
    return raft->role == SDB_RAFT_LEADER ||
           raft->now_ms - raft->election_start_ms < raft->options.election_ms;
}

/* A candidate must have applied every configuration that it knows to be committed. */
static bool may_campaign(const sdb_raft *raft)
{
    const struct raft_log *log = &raft->log;

    return raft->role != SDB_RAFT_LEADER && raft_is_voter(raft, raft->id) &&
           log->applied >= log->compacted && raft->term + 1 < RAFT_MAX_NUMBER &&
           !(log->config_count && log->configs[0].index <= log->commit);
}

/* Requests and replies carry the sender's commit index and its term; see sdb__raft_learn_commit. */
static sdb_raft_message election_message(const sdb_raft *raft, sdb_raft_message_type type,
                                         uint64_t to)
{
    return (sdb_raft_message){.type = type,
                              .to = to,
                              .commit = raft->log.commit,
                              .hint = sdb_raft_term_at(raft, raft->log.commit)};
}

/*
 * A configuration may have been committed by a leader that then left the group or failed. Without
 * this, the only member that can win might never learn that it is a voter, or whose votes count.
 */
void sdb__raft_learn_commit(sdb_raft *raft, const sdb_raft_message *message)
{
    struct raft_log *log = &raft->log;
    uint64_t index = log->config_count ? log->configs[log->config_count - 1].index : 0;

    if (raft->role != SDB_RAFT_LEADER && index > log->commit && index <= message->commit &&
        sdb__raft_entries_match(raft, message->commit, message->hint))
        log->commit = message->commit;
}

static void request_votes(sdb_raft *raft, sdb_raft_message_type type, uint64_t term,
                          uint64_t context)
{
    for (size_t i = 0; i < raft->config.count; i++) {
        const sdb_raft_member *member = &raft->config.members[i];
        sdb_raft_message request = election_message(raft, type, member->id);

        if (member->id == raft->id || !(member->roles & RAFT_VOTING)) continue;
        request.term = term;
        request.index = raft->log.last;
        request.log_term = sdb_raft_term_at(raft, raft->log.last);
        request.context = context;
        sdb__raft_send(raft, request);
    }
}

static void start_election(sdb_raft *raft, uint64_t context)
{
    assert(raft->role != SDB_RAFT_LEADER && raft_is_voter(raft, raft->id));
    change_role(raft, SDB_RAFT_CANDIDATE, raft->term + 1, 0);
    cancel_early_election(raft);
    raft->vote = raft->id;
    request_votes(raft, SDB_RAFT_VOTE, raft->term, context);
}

static void start_campaign(sdb_raft *raft)
{
    if (raft->variant.no_pre_vote) {
        start_election(raft, 0);
        return;
    }
    change_role(raft, SDB_RAFT_PRE_CANDIDATE, raft->term, 0);
    request_votes(raft, SDB_RAFT_PRE_VOTE, raft->term + 1, 0);
    sdb__raft_count_votes(raft);
}

void sdb_raft_campaign(sdb_raft *raft, uint64_t now_ms)
{
    raft_set_time(raft, now_ms);
    if (may_campaign(raft)) start_campaign(raft);
}

/*
 * Even with enough other votes, a candidate waits until its term is durable. Otherwise it could
 * restart, win the same term again, and append different entries under the same term and index.
 */
void sdb__raft_count_votes(sdb_raft *raft)
{
    enum raft_vote votes[SDB_RAFT_MAX_MEMBERS] = {0}, result;
    bool pre_vote = raft->role == SDB_RAFT_PRE_CANDIDATE;

    if (!pre_vote && raft->role != SDB_RAFT_CANDIDATE) return;
    for (size_t i = 0; i < raft->config.count; i++)
        votes[i] = raft->config.members[i].id == raft->id ? RAFT_VOTE_YES : raft->peers[i].vote;
    result = sdb__raft_quorum_vote(&raft->config, votes);
    if (result == RAFT_VOTE_NO || !raft_is_voter(raft, raft->id)) {
        sdb__raft_become_follower(raft, raft->term, 0);
    } else if (result == RAFT_VOTE_YES && pre_vote) {
        start_election(raft, 0);
    } else if (result == RAFT_VOTE_YES && raft->durable_term == raft->term) {
        sdb_status status = sdb__raft_become_leader(raft);

        if (status != SDB_OK) sdb__raft_defer_error(raft, status);
    }
}

void sdb__raft_on_vote_reply(sdb_raft *raft, const sdb_raft_message *message)
{
    struct raft_peer *peer = raft_peer(raft, message->from);
    bool pre_vote = message->type == SDB_RAFT_PRE_VOTE_REPLY;

    if (!peer || raft->role != (pre_vote ? SDB_RAFT_PRE_CANDIDATE : SDB_RAFT_CANDIDATE)) return;
    if (pre_vote && !message->reject && message->term != raft->term + 1) return;
    if (peer->vote == RAFT_VOTE_PENDING)
        peer->vote = message->reject ? RAFT_VOTE_NO : RAFT_VOTE_YES;
    sdb__raft_count_votes(raft);
}

static void reply_to_vote(sdb_raft *raft, const sdb_raft_message *request, bool grant)
{
    bool pre_vote = request->type == SDB_RAFT_PRE_VOTE;
    sdb_raft_message reply = election_message(
        raft, pre_vote ? SDB_RAFT_PRE_VOTE_REPLY : SDB_RAFT_VOTE_REPLY, request->from);

    reply.reject = !grant;
    reply.term = grant ? request->term : raft->term;
    if (pre_vote || MUTANT(raft_vote_before_fsync)) sdb__raft_send(raft, reply);
    else sdb__raft_send_when_durable(raft, reply);
}

void sdb__raft_reject_vote(sdb_raft *raft, const sdb_raft_message *request)
{
    reply_to_vote(raft, request, false);
}

/* Above 0 if the candidate's log is more up to date than this one; 0 if they end alike. */
static int compare_logs(const sdb_raft *raft, const sdb_raft_message *request)
{
    uint64_t last = raft->log.last, term = sdb_raft_term_at(raft, last);

    if (request->log_term != term) return request->log_term > term ? 1 : -1;
    return (request->index > last) - (request->index < last);
}

/* Learners vote too: a candidate that asks knows of a promotion that they have not yet applied. */
void sdb__raft_on_vote(sdb_raft *raft, const sdb_raft_message *message)
{
    bool pre_vote = message->type == SDB_RAFT_PRE_VOTE;
    bool vote_is_free = raft->vote == message->from || (!raft->vote && !raft->leader) ||
                        (pre_vote && message->term > raft->term);
    int order = compare_logs(raft, message);
    bool grant = vote_is_free && order >= 0;

    if (grant && !pre_vote) {
        assert(message->term == raft->term && (!raft->vote || raft->vote == message->from));
        raft->vote = message->from;
        raft->election_start_ms = raft->now_ms;
        cancel_early_election(raft);
    } else if (grant && raft->role == SDB_RAFT_PRE_CANDIDATE &&
               (order > 0 || message->from < raft->id)) {
        /* Of two pre-candidates one withdraws, or both might go on to split the vote. */
        sdb__raft_become_follower(raft, raft->term, 0);
    } else if (pre_vote && order < 0 && raft->now_ms < raft->early_until_ms) {
        raft->early_ms = raft->now_ms; /* the sender has lost the leader too, but cannot win */
    }
    reply_to_vote(raft, message, grant);
}

static bool is_sole_voter(const sdb_raft *raft)
{
    for (size_t i = 0; i < raft->config.count; i++)
        if (raft->config.members[i].id != raft->id && (raft->config.members[i].roles & RAFT_VOTING))
            return false;
    return true;
}

uint64_t sdb__raft_election_deadline(const sdb_raft *raft)
{
    uint64_t timeout_ms = raft->election_start_ms + raft->election_timeout_ms;

    if (!may_campaign(raft)) return raft->leader ? timeout_ms : RAFT_NEVER;
    if (raft->now_ms < raft->takeover_until_ms) return raft->now_ms;
    if (raft->role == SDB_RAFT_FOLLOWER && is_sole_voter(raft)) return raft->now_ms;
    return raft_max(raft_min(timeout_ms, raft->early_ms), raft->passive_until_ms);
}

void sdb__raft_election_timer(sdb_raft *raft)
{
    uint32_t heartbeat_ms = raft->options.heartbeat_ms;

    if (raft->now_ms < sdb__raft_election_deadline(raft)) return;
    if (!may_campaign(raft)) {
        sdb__raft_forget_leader(raft);
    } else if (raft->now_ms < raft->takeover_until_ms) {
        start_election(raft, RAFT_FOR_TRANSFER);
    } else {
        /* The others may not have noticed yet that the leader is down, so try again soon. */
        raft->early_ms = RAFT_NEVER;
        if (raft->now_ms < raft->early_until_ms)
            raft->early_ms = raft->now_ms + heartbeat_ms + raft_random_below(raft, heartbeat_ms);
        start_campaign(raft);
    }
}

static void schedule_early_election(sdb_raft *raft)
{
    uint64_t rank = 0, stagger_ms = raft_max(raft->options.heartbeat_ms / STAGGER_PER_HEARTBEAT, 1);

    for (size_t i = 0; i < raft->config.count; i++) {
        const sdb_raft_member *member = &raft->config.members[i];

        rank += member->id < raft->id && member->id != raft->leader &&
                (member->roles & RAFT_VOTING);
    }
    raft->early_ms = raft->now_ms + rank * stagger_ms;
    raft->early_until_ms = raft->now_ms + raft->options.election_ms;
}

void sdb_raft_peer_down(sdb_raft *raft, uint64_t now_ms, uint64_t id)
{
    struct raft_peer *peer = raft_peer(raft, id);

    raft_set_time(raft, now_ms);
    if (!id || id == raft->id) return;
    if (raft->role == SDB_RAFT_LEADER && peer && peer->flow == SDB_RAFT_PIPELINING) {
        sdb__raft_stop_pipelining(peer);
        peer->paused = true;
    } else if (raft->leader == id) {
        schedule_early_election(raft);
        sdb__raft_forget_leader(raft);
    }
}
