/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raft_output.c: what the Raft core asks of its host, and the host's reports that it is done.
 *
 * Output accumulates in one batch while the host uses the previous one; a poll swaps them. Votes
 * and acknowledgements are held back, each with the id of the write that must be durable first.
 */
#include <stdio.h>

#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/cluster/raft/raft_core.h"

void sdb__raft_defer_error(sdb_raft *raft, sdb_status status)
{
    raft->deferred_error = status;
    (void)snprintf(raft->deferred_message, sizeof raft->deferred_message, "%s",
                   status == SDB_NOMEM ? "out of memory in the Raft core" : sdb_errmsg());
}

static void address(const sdb_raft *raft, sdb_raft_message *message)
{
    message->from = raft->id;
    if (!message->term) message->term = raft->term;
}

bool sdb__raft_send(sdb_raft *raft, sdb_raft_message message)
{
    struct raft_batch *batch = &raft->next;
    sdb_status status =
        sdb__mem_reserve(&raft->allocator, &batch->messages, &batch->message_capacity,
                         batch->message_count + 1, sizeof *batch->messages);

    if (status != SDB_OK) {
        sdb__raft_defer_error(raft, status);
        return false;
    }
    address(raft, &message);
    batch->messages[batch->message_count++] = message;
    return true;
}

static bool vote_changed(const sdb_raft *raft)
{
    return raft->term != raft->written_term || raft->vote != raft->written_vote;
}

static bool needs_write(const sdb_raft *raft)
{
    return vote_changed(raft) || raft->snapshot_unwritten || raft->log.writing < raft->log.last;
}

static bool is_acknowledgement(const sdb_raft_message *message)
{
    return message->type == SDB_RAFT_APPEND_REPLY && !message->reject;
}

void sdb__raft_send_when_durable(sdb_raft *raft, sdb_raft_message message)
{
    uint64_t write_id = raft->write_id + needs_write(raft);
    sdb_status status;

    address(raft, &message);
    if (raft->held_count && is_acknowledgement(&message) && !raft->variant.unbatched) {
        struct raft_held *last = &raft->held[raft->held_count - 1];

        if (last->write_id == write_id && is_acknowledgement(&last->message) &&
            last->message.term == message.term && last->message.to == message.to) {
            last->message.index = raft_max(last->message.index, message.index);
            return;
        }
    }
    status = sdb__mem_reserve(&raft->allocator, &raft->held, &raft->held_capacity,
                              raft->held_count + 1, sizeof *raft->held);
    if (status != SDB_OK) sdb__raft_defer_error(raft, status);
    else raft->held[raft->held_count++] = (struct raft_held){write_id, message};
}

static void release_held(sdb_raft *raft)
{
    size_t count = 0;

    while (count < raft->held_count && raft->held[count].write_id <= raft->durable_write_id) {
        assert(raft->held[count].message.term <= raft->durable_term);
        sdb__raft_send(raft, raft->held[count++].message);
    }
    if (!count) return;
    raft->held_count -= count;
    memmove(raft->held, raft->held + count, raft->held_count * sizeof *raft->held);
}

void sdb__raft_batch_reset(sdb_raft *raft, struct raft_batch *batch)
{
    while (batch->retired) {
        struct raft_payload *payload = batch->retired;

        batch->retired = payload->next;
        sdb__mem_free(&raft->allocator, payload);
    }
    sdb__arena_reset(&batch->arena);
    batch->message_count = 0;
}

static sdb_status prepare_write(sdb_raft *raft, sdb_raft_output *out)
{
    struct raft_log *log = &raft->log;
    struct raft_slice slice;

    if (!needs_write(raft)) return SDB_OK;
    TRY(sdb__mem_reserve(&raft->allocator, &log->writes, &log->write_capacity, log->write_count + 1,
                         sizeof *log->writes));
    TRY(sdb__raft_entries_slice(raft, raft->id, log->writing + 1, log->last, SIZE_MAX, SIZE_MAX,
                                &slice));
    if (slice.count != log->last - log->writing) /* only durable entries leave the cache */
        return FAIL(SDB_CORRUPT, "an unwritten Raft log entry is no longer in memory");
    if (raft->snapshot_unwritten) {
        sdb_raft_snapshot *snapshot = sdb__arena_alloc(&raft->next.arena, sizeof *snapshot);

        if (!snapshot) return FAIL(SDB_NOMEM, "out of memory for a Raft snapshot");
        *snapshot = (sdb_raft_snapshot){log->compacted, log->runs[0].term, raft->config};
        out->snapshot = snapshot;
    }
    out->write_id = raft->write_id + 1;
    out->vote_changed = vote_changed(raft);
    out->entries = slice.entries;
    out->entry_count = slice.count;
    return SDB_OK;
}

static void start_write(sdb_raft *raft, const sdb_raft_output *out)
{
    struct raft_log *log = &raft->log;

    log->writes[log->write_count++] =
        (struct raft_write){log->last, out->snapshot ? out->snapshot->index : 0, raft->term};
    log->writing = log->last;
    raft->write_id = out->write_id;
    raft->written_term = raft->term;
    raft->written_vote = raft->vote;
    raft->snapshot_unwritten = false;
}

/* Only durable entries are applied, so that a restart never finds the state ahead of the log. */
static sdb_status prepare_committed(sdb_raft *raft, struct raft_slice *out)
{
    const struct raft_log *log = &raft->log;
    size_t limit = raft->options.max_apply_bytes;
    uint64_t last = raft->variant.apply_early ? log->commit : raft_min(log->commit, log->durable);

    *out = (struct raft_slice){0};
    if (log->applied == log->applying) raft->applying_bytes = 0;
    if (log->applied < log->compacted || raft->applying_bytes >= limit) return SDB_OK;
    return sdb__raft_entries_slice(raft, raft->id, log->applying + 1, last,
                                   limit - raft->applying_bytes, SDB_RAFT_MAX_BATCH, out);
}

static void start_applying(sdb_raft *raft, const struct raft_slice *committed)
{
    raft->log.applying += committed->count;
    raft->applying_bytes += committed->bytes;
    for (size_t i = 0; raft->role == SDB_RAFT_LEADER && i < committed->count; i++)
        if (committed->entries[i].term == raft->term)
            raft->pending_bytes -= raft_entry_cost(&committed->entries[i]);
}

/* Fills in the fields that are not work, and returns whether the host must see a change. */
static bool report_state(sdb_raft *raft, sdb_raft_output *out)
{
    bool reads_ready = raft->reads.ready != raft->reported.read_ticket;

    /* A torn write may keep the hard state without the entries that replace uncommitted ones. */
    out->hard_state = (sdb_raft_hard_state){raft->term, raft->vote,
                                            raft_min(raft->log.commit, raft->log.durable)};
    out->role_changed = raft->role != raft->reported.role || raft->term != raft->reported.term ||
                        raft->leader != raft->reported.leader;
    out->role = raft->reported.role = raft->role;
    out->leader = raft->reported.leader = raft->leader;
    out->read_ticket = raft->reported.read_ticket = raft->reads.ready;
    raft->reported.term = raft->term;
    if (raft->role == SDB_RAFT_LEADER) out->deadline_ms = sdb__raft_leader_deadline(raft);
    else
        out->deadline_ms =
            raft_min(sdb__raft_election_deadline(raft), sdb__raft_reads_deadline(raft));
    return out->role_changed || reads_ready;
}

/* What holds between any two calls of the host. */
static void assert_consistent(const sdb_raft *raft)
{
    assert(raft->log.applied <= raft->log.applying && raft->log.applying <= raft->log.commit);
    assert(raft->log.compacted <= raft->log.commit && raft->log.commit <= raft->log.last);
    assert(raft->log.durable <= raft->log.writing && raft->log.writing <= raft->log.last);
    assert(raft->durable_term <= raft->written_term && raft->written_term <= raft->term);
    assert(raft->write_id - raft->durable_write_id == raft->log.write_count);
    assert(raft->role != SDB_RAFT_CANDIDATE || (raft->vote == raft->id && !raft->leader));
    assert(raft->role != SDB_RAFT_LEADER ||
           (raft->leader == raft->id && sdb_raft_term_at(raft, raft->log.last) == raft->term));
    (void)raft;
}

sdb_status sdb__raft_collect(sdb_raft *raft, sdb_raft_output *out)
{
    struct raft_slice committed;
    struct raft_batch spare;
    bool changed;

    assert_consistent(raft);
    *out = (sdb_raft_output){.size = sizeof *out};
    TRY(prepare_write(raft, out));
    TRY(prepare_committed(raft, &committed));

    if (out->write_id) start_write(raft, out);
    start_applying(raft, &committed);
    out->committed = committed.entries;
    out->committed_count = committed.count;
    out->messages = raft->next.messages;
    out->message_count = raft->next.message_count;
    changed = report_state(raft, out);

    sdb__raft_entries_evict(raft);
    sdb__raft_batch_reset(raft, &raft->returned);
    spare = raft->returned;
    raft->returned = raft->next;
    raft->next = spare;
    return changed || out->write_id || out->message_count || committed.count ? SDB_OK : SDB_END;
}

sdb_status sdb_raft_poll(sdb_raft *raft, uint64_t now_ms, sdb_raft_output *out_output)
{
    sdb_raft_output output;
    sdb_status status;

    if (out_output->size < sizeof output)
        return FAIL(SDB_INVALID, "sdb_raft_output.size must be set to the size of the struct");
    raft_set_time(raft, now_ms);
    if (raft->role == SDB_RAFT_LEADER) sdb__raft_leader_timers(raft);
    if (raft->role != SDB_RAFT_LEADER) sdb__raft_election_timer(raft);
    if (raft->role == SDB_RAFT_LEADER) {
        sdb__raft_auto_leave(raft);
        sdb__raft_flush(raft);
    }
    sdb__raft_reads_run(raft);
    release_held(raft);
    status = raft->deferred_error;
    raft->deferred_error = SDB_OK;
    if (status != SDB_OK) return FAIL(status, "%s", raft->deferred_message);
    status = sdb__raft_collect(raft, &output);
    if (status >= 0) sdb__mem_give(out_output, &output, sizeof output);
    return status;
}

void sdb_raft_persisted(sdb_raft *raft, uint64_t write_id)
{
    struct raft_log *log = &raft->log;
    size_t count;

    write_id = raft_min(write_id, raft->write_id);
    if (write_id <= raft->durable_write_id) return;
    count = (size_t)(write_id - raft->durable_write_id);
    for (size_t i = 0; i < count; i++)
        log->applied = raft_max(log->applied, log->writes[i].snapshot_index);
    log->durable = log->writes[count - 1].last_index;
    raft->durable_term = log->writes[count - 1].term;
    raft->durable_write_id = write_id;
    log->write_count -= count;
    memmove(log->writes, log->writes + count, log->write_count * sizeof *log->writes);

    if (raft->role == SDB_RAFT_LEADER) sdb__raft_advance_commit(raft);
    else sdb__raft_count_votes(raft);
}

void sdb_raft_applied(sdb_raft *raft, uint64_t index)
{
    struct raft_log *log = &raft->log;
    size_t count = 0;

    if (log->applied < log->compacted) return; /* a snapshot is replacing the state machine */
    log->applied = raft_max(log->applied, raft_min(index, log->applying));
    while (count < log->config_count && log->configs[count].index <= log->applied) count++;
    if (!count) return;
    sdb__raft_set_config(raft, &log->configs[count - 1].config);
    log->config_count -= count;
    memmove(log->configs, log->configs + count, log->config_count * sizeof *log->configs);

    if (raft->role == SDB_RAFT_LEADER) sdb__raft_leader_config_changed(raft);
    else sdb__raft_count_votes(raft);
}
