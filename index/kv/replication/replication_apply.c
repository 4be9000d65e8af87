/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_apply.c: from entries to a local commit, on every member.
 *
 * The payload of each entry is appended to a stream, from which whole operations move to the stage.
 * That can stop at any operation and resume there, so a call that has failed for lack of memory or
 * space may be repeated.
 */
#include "index/kv/replication/replication_state.h"

#include <inttypes.h>

#include "engine/base/memory_limit.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/txn/commit.h"

/* ---- committing --------------------------------------------------------------------------- */

/* Returns true if upper layers have not been told of the commit. Under commit_lock. */
static bool finish_pending(sdb_replication *r, bool is_own, struct waiter_list *finished)
{
    bool is_news = true;

    if (is_own) {
        is_news = sdb__pending_finish(r, SDB_OK, NULL, finished);
        if (is_news) atomic_store(&r->oldest_writer, r->db->last_commit);
    }
    if (r->first_pending && (r->first_pending->term < r->record.position.term ||
                             r->first_pending->sequence <= r->record.sequence))
        sdb__pending_finish_all(r, SDB_BUSY, sdb__discarded_message, finished);
    return is_news;
}

/* Returns true if the last commit has prepared or finished a transaction. Under commit_lock. */
static bool notice_prepared(sdb_db *db)
{
    const sdb_keyspace *records = atomic_load(&db->prepared.keyspace);

    if (!records || records->state->last_user_commit != db->last_commit ||
        MUTANT(follower_misses_prepare))
        return false;
    prepared_invalidate(db);
    return true;
}

/* Does for a commit of another member what its transaction does for a local one. */
static void tell_upper_layers(sdb_db *db, const struct stage *stage, bool is_step)
{
    if (stage->has_drops) sdb__maintenance_clear(&db->maintenance);
    if (is_step) return;
    sdb__db_raise_data_version(db);
    if (db->host) sdb__host_committed(db->host, NULL);
}

struct entry_commit {
    struct replicated_commit replicated;
    struct stage *stage; /* NULL: only the position changes */
    struct waiter_list *finished;
    bool is_own;                /* it is the oldest pending commit of this member */
    bool is_news, has_prepared; /* set when it is published */
};

static sdb_status validate_entry(struct commit *commit)
{
    struct entry_commit *e = (struct entry_commit *)commit;
    const struct replication_record *record = &e->replicated.record;
    const sdb_replication *r = e->replicated.r;
    sdb_db *db = commit->db;

    e->is_own = e->stage && r->first_pending && r->first_pending->checksum == record->checksum;
    if (r->role == SDB_ROLE_PRIMARY || (r->role == SDB_ROLE_LEADER && e->stage && !e->is_own))
        return FAIL(SDB_INVALID, "%s accepts writes, so it cannot apply the commits of another "
                    "member: call sdb_replication_follow first", db->path);
    /* Its own commits were checked when they were proposed. */
    if (e->stage && !e->is_own) TRY(sdb__commit_check_versions(db, commit->options->writes));
    if (e->stage && record->time_ms) db->commit_ms = record->time_ms;
    return sdb__replicated_add_record(&e->replicated);
}

static void publish_entry(struct commit *commit)
{
    struct entry_commit *e = (struct entry_commit *)commit;

    sdb__replicated_adopt_record(commit);
    e->is_news = finish_pending(e->replicated.r, e->is_own, e->finished);
    e->has_prepared = e->is_news && notice_prepared(commit->db);
}

static void finish_entry(struct commit *commit)
{
    const struct entry_commit *e = (struct entry_commit *)commit;
    sdb_db *db = commit->db;

    if (!commit->options->is_done) return;
    if (e->stage && e->stage->has_drops)
        sdb__join_reset(&e->replicated.r->joined); /* it refers to keyspaces */
    if (e->is_news && e->is_own) sdb__replication_new_epoch(db);
    if (e->is_news && e->stage) tell_upper_layers(db, e->stage, commit->is_step);
    if (e->has_prepared) ASIDE(sdb__prepared_mark_file(db)); /* or else the next checkpoint does */
}

sdb_status sdb__replication_apply_stage(sdb_replication *r, struct stage *stage,
                                        const struct replication_record *record, bool is_step,
                                        struct waiter_list *finished)
{
    static const struct commit_kind entry_kind = {
        .validate = validate_entry, .published = publish_entry, .leave = finish_entry,
        .is_replicated = true, .is_decided = true};
    sdb_db *db = r->db;
    /* The background sync is for change streams, which see only durable commits. */
    struct commit_options options = {
        .durability = db->has_workers ? SDB_DURABILITY_GROUP : SDB_DURABILITY_NONE};
    struct entry_commit e = {
        {{.kind = &entry_kind, .options = &options, .is_step = is_step}, r, *record, 0},
        .stage = stage, .finished = finished};
    struct commit *c = &e.replicated.commit;

    if (stage) {
        options.writes = stage->joined ? &stage->joined->stage.data : &stage->data;
        c->catalog = &stage->catalog;
        c->merged = stage->joined ? &stage->data : &stage->merged;
        c->tags = &stage->tags;
        c->may_block_readers = stage->is_snapshot;
    }
    e.replicated.record.flags |= RECORD_PROTECTED;
    TRY(sdb__replicated_run(&e.replicated));
    if (!db->has_workers && atomic_load(&db->unfreed)) ASIDE(sdb__keyspaces_tidy(db));
    return SDB_OK;
}

/* ---- entries ------------------------------------------------------------------------------ */

static sdb_status check_chain(const sdb_replication *r, const struct entry_head *head)
{
    const struct arrival *a = &r->arrival;

    if (!(head->flags & ENTRY_FIRST)) {
        if (a->is_active && !a->must_retry && head->previous == a->head.checksum) return SDB_OK;
        return FAIL(SDB_CONFLICT, "%s has missed the start of a large commit", r->db->path);
    }
    if (head->sequence != r->record.sequence + 1)
        return FAIL(SDB_CONFLICT, "%s is at replicated commit %" PRIu64 ", and cannot continue "
                    "with commit %" PRIu64, r->db->path, r->record.sequence, head->sequence);
    if (head->previous != r->record.checksum && !MUTANT(diverged_history_accepted))
        return FAIL(SDB_CONFLICT, "%s has diverged from its leader: their histories differ at "
                    "replicated commit %" PRIu64, r->db->path, r->record.sequence);
    return SDB_OK;
}

static sdb_status take_payload(sdb_replication *r, const struct entry_head *head,
                               struct bytes payload)
{
    struct arrival *a = &r->arrival;

    TRY(check_chain(r, head));
    if (head->flags & ENTRY_FIRST) {
        sdb__arrival_reset(r);
        a->head = *head;
        a->is_join = head->flags & ENTRY_JOIN;
        if (a->is_join) TRY(sdb__piece_ref_read(&payload, &a->pieces));
    } else if (a->taken) {
        a->stream.size -= a->taken;
        memmove(a->stream.data, a->stream.data + a->taken, a->stream.size);
        a->taken = 0;
    }
    TRY(sdb__buffer_append(r->db->allocator, &a->stream, payload.data, payload.size));
    a->is_active = a->must_retry = true;
    a->head.flags = head->flags;
    a->head.checksum = head->checksum;
    return SDB_OK;
}

static sdb_status commit_arrival(sdb_replication *r, sdb_position position,
                                 struct waiter_list *finished)
{
    struct arrival *a = &r->arrival;
    struct replication_record record = r->record;

    if (a->is_join && a->stage.data.merges)
        return FAIL(SDB_CORRUPT, "a replication entry joins pieces, but has an append");
    if (!a->stage.is_sealed) {
        const sdb_status status = sdb__stage_seal(&a->stage, a->head.time_ms);

        if (status != SDB_OK) {
            sdb__arrival_reset(r);
            return status;
        }
        /* The page cache is about to grow, and cannot use the memory that spilling has freed. */
        if (a->stage.data.spill) sdb__mem_trim(r->db->allocator);
    }
    TRY(sdb__replication_need_features(r, a->head.features));
    record.position = position;
    record.sequence = a->head.sequence;
    record.checksum = a->head.checksum;
    record.time_ms = a->head.time_ms;
    if (a->is_join) TRY(sdb__join_prepare(&r->joined, a->pieces, &a->stage));
    return sdb__replication_apply_stage(r, &a->stage, &record, a->head.flags & ENTRY_STEP,
                                        finished);
}

static sdb_status use_piece(sdb_replication *r, sdb_position position, struct waiter_list *finished)
{
    struct arrival *a = &r->arrival;
    const struct bytes payload = {a->stream.data, a->stream.size};

    if (!a->stage.data.count) TRY(sdb__piece_stage(&a->stage, payload));
    TRY(commit_arrival(r, position, finished));
    sdb__join_note_piece(&r->joined, payload);
    return SDB_OK;
}

static sdb_status use_payload(sdb_replication *r, sdb_position position, unsigned flags,
                              struct waiter_list *finished)
{
    struct arrival *a = &r->arrival;
    const bool is_last = flags & ENTRY_LAST;
    const bool is_piece = !is_last || !(flags & ENTRY_FIRST) || flags & (ENTRY_PIECE | ENTRY_JOIN);
    sdb_status status;

    if (is_piece) sdb__waiters_begin_piece(r);
    if (flags & ENTRY_PIECE) {
        status = use_piece(r, position, finished);
    } else {
        status = sdb__stage_add_stream(&a->stage, &a->stream, &a->taken, is_last,
                                       a->head.checksum | 1);
        if (status == SDB_OK && is_last) status = commit_arrival(r, position, finished);
    }
    if (is_piece) sdb__waiters_end_piece(r, status == SDB_OK);
    return status;
}

static sdb_status apply_position(sdb_replication *r, sdb_position position,
                                 struct waiter_list *finished)
{
    struct replication_record record = r->record;

    if (r->arrival.is_active && r->arrival.head.term >= position.term) return SDB_OK;
    sdb__arrival_reset(r);
    if (position.term > record.position.term) TRY(sdb__replication_drop_pieces(r));
    record.position = position;
    return sdb__replication_apply_stage(r, NULL, &record, true, finished);
}

static sdb_status apply_entry(sdb_replication *r, sdb_position position, sdb_slice entry,
                              struct waiter_list *finished)
{
    struct arrival *a = &r->arrival;
    struct entry_head head;
    struct bytes payload;
    sdb_status status;

    if (position.index <= r->record.position.index)
        return FAIL(SDB_EXISTS, "index %" PRIu64 " has been applied already", position.index);
    if (entry.size) TRY(sdb__entry_parse(entry, &head, &payload));
    if (position.term > r->term && r->role == SDB_ROLE_LEADER) sdb_replication_follow(r, NULL);
    if (!entry.size || head.term != position.term) return apply_position(r, position, finished);
    if (position.term > r->record.position.term && (head.flags & ENTRY_FIRST)) {
        TRY(check_chain(r, &head));
        TRY(sdb__replication_drop_pieces(r));
    }
    if (!a->must_retry || a->head.checksum != head.checksum) TRY(take_payload(r, &head, payload));
    status = use_payload(r, position, head.flags, finished);
    if (status == SDB_LIMIT || status == SDB_FULL || status == SDB_NOMEM) return status;
    a->must_retry = false;
    if (status == SDB_OK) sdb__replication_announce(r, position, &a->head, entry);
    if (status != SDB_OK || (head.flags & ENTRY_LAST)) sdb__arrival_reset(r);
    return status;
}

sdb_status sdb_replication_apply(sdb_replication *r, sdb_position position, sdb_slice entry)
{
    struct waiter_list finished = {0};
    sdb_status status;

    TRY(sdb__replication_check(r));
    if (entry.size && !entry.data) return FAIL(SDB_INVALID, "a slice has a size but no data");
    (void)pthread_mutex_lock(&r->apply_lock);
    status = apply_entry(r, position, entry, &finished);
    r->has_log_keyspaces = false;
    (void)pthread_mutex_unlock(&r->apply_lock);
    sdb__waiters_call(r, &finished);
    return status;
}
