/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_propose.c: a local transaction's commit on a replicated database.
 *
 * A leader validates it, hands its entries over and waits until they are applied. A primary applies
 * it at once, and gives the entries to the observers once it is visible. A follower refuses it.
 */
#include "index/kv/replication/replication_state.h"

#include <assert.h>
#include <inttypes.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/format_level.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/sharing.h"
#include "index/kv/replication/replication_time.h"
#include "index/kv/txn/commit.h"
#include "index/kv/txn/write_probe.h"

/* The entry buffer is kept between commits up to this size. */
enum { KEPT_BUFFER_BYTES = 1024 * 1024 };

struct proposal {
    sdb_replication *r;
    struct commit_options *options;
    struct write_set *writes; /* of the options */
    bool must_wait; /* it was refused because of pending commits */
    bool may_send_appends;
    struct write_set merged;
    uint64_t piece_term;        /* in which its first piece was sent, or 0 */
    struct piece_ref pieces;    /* `count` is not 0 once all of them are committed */
};

static const struct write_set *merged_of(const struct proposal *p)
{
    return p->merged.count ? &p->merged : NULL;
}

/* Under commit_lock, as all up to propose_once. */
static sdb_status validate(struct proposal *p)
{
    const struct commit_options *o = p->options;
    sdb_replication *r = p->r;
    sdb_status status;

    if (o->snapshot && o->snapshot->commit < atomic_load(&r->oldest_writer))
        return FAIL(SDB_CONFLICT, "the transaction began before a change of leader, or while a "
                                  "commit was in doubt: retry it");
    TRY(sdb__commit_validate(r->db, p->writes, o->reads, o->snapshot, &(uint64_t){0}));
    status = sdb__pending_validate(r, p->writes, o->reads, o->snapshot);
    if (status == SDB_OK && p->writes->merges) {
        /* A new term forgets a feature that no entry has stated. */
        if (!(atomic_load(&r->db->needed_features) & FEATURE_REPLICATED_APPENDS))
            p->may_send_appends = false;
        sdb__writes_reset(&p->merged);
        status = sdb__commit_resolve_merges(r->db, p->writes,
                                            p->may_send_appends && !p->pieces.count, &p->merged);
    }
    p->must_wait = status == SDB_CONFLICT;
    return status;
}

static struct entry_writer writer_after(sdb_replication *r, uint64_t sequence, uint64_t checksum)
{
    sdb_db *db = r->db;

    return (struct entry_writer){
        .db = db, .buffer = &r->entry, .max_bytes = r->options.entry_max_bytes,
        .encoding = ++r->encodings, .context = r,
        .head = {.flags = maintenance_in_step(&db->maintenance) ? ENTRY_STEP : 0, .term = r->term,
                 .previous = checksum, .sequence = sequence + 1, .time_ms = db->commit_ms,
                 .features = atomic_load(&db->needed_features) & REPLICATED_FEATURES}};
}

static void trim_buffer(sdb_replication *r)
{
    if (r->entry.capacity > KEPT_BUFFER_BYTES) sdb__buffer_done(r->db->allocator, &r->entry);
}

/* ---- a leader ----------------------------------------------------------------------------- */

/* The pieces of a spilled commit have arrived, and its keys are not indexed. */
static uint64_t waiting_bytes(const struct proposal *p)
{
    return p->pieces.count && p->writes->spill ? 0 : p->writes->bytes;
}

static sdb_status check_leader(const struct proposal *p)
{
    sdb_replication *r = p->r;
    bool is_stalled;

    if (r->role != SDB_ROLE_LEADER) return sdb__replication_refuse(r->db);
    if (p->piece_term && p->piece_term != r->term && !MUTANT(join_outlives_its_term))
        return FAIL(SDB_BUSY, "not committed: %s", sdb__discarded_message);
    (void)pthread_mutex_lock(&r->lock);
    is_stalled = r->finished_serial < r->abandoned_serial;
    (void)pthread_mutex_unlock(&r->lock);
    if (is_stalled)
        return FAIL(SDB_BUSY, "not committed: earlier commits still wait for a majority of the "
                              "members");
    return SDB_OK;
}

static sdb_status check_room(struct proposal *p)
{
    sdb_replication *r = p->r;

    p->must_wait = r->first_pending &&
                   r->pending_bytes + waiting_bytes(p) > r->options.pending_max_bytes;
    if (p->must_wait)
        return FAIL(SDB_BUSY, "not committed: %" PRIu64 " bytes of commits wait for replication, "
                    "and the limit is %" PRIu64, r->pending_bytes, r->options.pending_max_bytes);
    return SDB_OK;
}

/* Refuses now what the open readers would keep from being applied. */
static sdb_status check_size(const struct proposal *p)
{
    sdb_db *db = p->r->db;
    const uint64_t bytes = p->writes->bytes + p->merged.bytes;

    if (bytes > p->r->options.commit_max_bytes)
        return FAIL(SDB_LIMIT, "a replicated commit can have at most %" PRIu64 " bytes, got %"
                    PRIu64 ": split the transaction", p->r->options.commit_max_bytes, bytes);
    return sdb__commit_check_versions(db, p->writes);
}

static sdb_status emit_to_log(void *context, const struct entry_head *head, sdb_slice entry)
{
    const sdb_replication *r = context;
    const sdb_status status = r->options.replicate(r->options.context, head->term, entry);

    if (status == SDB_OK) return SDB_OK;
    return FAIL(status < SDB_OK && status != SDB_IN_DOUBT ? status : SDB_BUSY,
                "not committed: the replication log has refused the commit (%s)",
                sdb_status_text(status));
}

void sdb__replication_set_time(sdb_replication *r, uint64_t time_ms, bool replaces_clock)
{
    atomic_store(&r->ignores_clock, replaces_clock);
    atomic_store(&r->min_time_ms, time_ms);
}

static uint64_t choose_time(const sdb_replication *r)
{
    const uint64_t now_ms = r->db->commit_ms, min_ms = atomic_load(&r->min_time_ms);
    const uint64_t last_ms = r->last_pending ? r->last_pending->time_ms : r->record.time_ms;

    if (!min_ms) return now_ms;
    return later_time_ms(atomic_load(&r->ignores_clock) ? min_ms
                                                        : later_time_ms(now_ms, min_ms, now_ms),
                         last_ms, now_ms);
}

/* Hands the entries over, and queues the pending commit or discards it. */
static sdb_status hand_over(sdb_replication *r, struct pending_commit *pending, unsigned flags,
                            struct bytes prefix, const struct write_set *writes,
                            const struct write_set *merged, struct commit_waiter *waiter)
{
    const struct pending_commit *last = r->last_pending;
    struct entry_writer writer = last ? writer_after(r, last->sequence, last->checksum)
                                      : writer_after(r, r->record.sequence, r->record.checksum);
    sdb_status status;

    writer.emit = emit_to_log;
    writer.prefix = prefix;
    writer.head.flags |= flags;
    pending->time_ms = writer.head.time_ms = choose_time(r);
    status = sdb__entries_write(&writer, writes, merged);
    trim_buffer(r);
    if (status != SDB_OK) {
        sdb__pending_discard(r, pending);
        return status;
    }
    pending->term = r->term;
    pending->sequence = writer.head.sequence;
    pending->checksum = writer.head.checksum;
    sdb__pending_queue(r, pending, waiter);
    return SDB_OK;
}

static sdb_status prepare(struct proposal *p, struct commit_waiter *waiter)
{
    sdb_replication *r = p->r;
    uint8_t head[PIECE_HEAD_BYTES];
    struct pending_commit *pending;
    sdb_status status;

    TRY(check_leader(p));
    TRY(check_room(p));
    TRY(db_may_commit(r->db));
    TRY(sdb__commit_set_time(r->db, p->writes));
    TRY(validate(p));
    if (!MUTANT(damaged_page_proposed)) TRY(sdb__writes_probe(r->db, p->writes));
    commit_close_snapshot(r->db, p->options);
    TRY(check_size(p));
    TRY(sdb__pending_new(r, p->writes, merged_of(p), &pending));
    status = p->options->confirm ? p->options->confirm(p->options->context) : SDB_OK;
    if (status != SDB_OK) {
        sdb__pending_discard(r, pending);
        return status;
    }
    pending->bytes = waiting_bytes(p) + p->merged.bytes;
    if (!p->pieces.count)
        return hand_over(r, pending, 0, (struct bytes){NULL, 0}, p->writes, merged_of(p), waiter);
    sdb__piece_head_write(head, p->pieces, PIECE_LAST);
    return hand_over(r, pending, ENTRY_JOIN, (struct bytes){head, PIECE_REF_BYTES}, NULL,
                     merged_of(p), waiter);
}

static sdb_status propose_once(struct proposal *p, struct commit_waiter *waiter)
{
    sdb_db *db = p->r->db;
    sdb_status status;

    p->must_wait = false;
    sdb__commit_lock(db);
    status = prepare(p, waiter);
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}

/* The timeout is for a missing majority, so it starts again whenever earlier commits finish. */
static sdb_status propose_and_wait(struct proposal *p)
{
    sdb_replication *r = p->r;
    struct commit_waiter waiter = {0};
    sdb_status status;

    while ((status = propose_once(p, &waiter)) != SDB_OK && p->must_wait) {
        /* A transaction that has conflicted must begin again. It waits so that it need not spin. */
        const bool is_final = status == SDB_CONFLICT && p->options->snapshot;

        if (is_final) commit_close_snapshot(r->db, p->options);
        if (!sdb__pending_await(r, sdb__replication_deadline(r)))
            return FAIL(SDB_BUSY, "not committed: it depends on earlier commits, which still wait "
                                  "for a majority of the members");
        if (is_final)
            return FAIL(SDB_CONFLICT, "write conflict: another transaction has changed the same "
                                      "data since this one began: retry it");
    }
    TRY(status);
    return sdb__waiter_block(r, &waiter, sdb__replication_deadline(r));
}

/* Under commit_lock. A thread has one piece pending at a time, so there is room for it. */
static sdb_status queue_piece(sdb_replication *r, struct bytes payload,
                              struct commit_waiter *waiter)
{
    struct pending_commit *pending;

    r->db->commit_ms = sdb__db_now_ms(r->db);
    TRY(sdb__pending_new(r, &(struct write_set){0}, NULL, &pending));
    pending->is_step = true;
    return hand_over(r, pending, ENTRY_STEP | ENTRY_PIECE, payload, NULL, NULL, waiter);
}

/* Whatever becomes of a piece, its transaction is not committed without a join. */
static sdb_status commit_piece(void *context, struct bytes payload)
{
    struct proposal *p = context;
    sdb_replication *r = p->r;
    struct commit_waiter waiter = {0};
    sdb_status status;

    sdb__commit_lock(r->db);
    status = check_leader(p);
    if (status == SDB_OK) status = queue_piece(r, payload, &waiter);
    if (status == SDB_OK) p->piece_term = r->term;
    (void)pthread_mutex_unlock(&r->db->commit_lock);
    TRY(status);
    status = sdb__waiter_block(r, &waiter, sdb__replication_deadline(r));
    if (status != SDB_IN_DOUBT) return status;
    return FAIL(SDB_BUSY, "not committed: %s", waiter.message);
}

/* It follows a join that is in doubt, so it cannot harm it. Or else the next term deletes them. */
static void discard_pieces(const struct proposal *p, uint64_t id)
{
    sdb_replication *r = p->r;
    uint8_t head[PIECE_HEAD_BYTES];

    sdb__piece_head_write(head, (struct piece_ref){id, 0}, PIECE_DISCARD);
    sdb__commit_lock(r->db);
    if (r->role == SDB_ROLE_LEADER && r->term == p->piece_term)
        ASIDE(queue_piece(r, (struct bytes){head, sizeof head}, NULL));
    (void)pthread_mutex_unlock(&r->db->commit_lock);
}

static sdb_status commit_in_pieces(struct proposal *p)
{
    sdb_replication *r = p->r;
    struct splitter splitter = {.db = r->db, .send = commit_piece, .context = p,
                                .max_bytes = r->options.entry_max_bytes - ENTRY_OVERHEAD_MAX,
                                .ref.id = atomic_fetch_add(&r->piece_ids, 1) + 1};
    sdb_status status = sdb__split_write_set(&splitter, p->writes);

    if (status == SDB_OK) {
        p->pieces = splitter.ref;
        status = propose_and_wait(p);
    }
    if (status != SDB_OK && p->piece_term) discard_pieces(p, splitter.ref.id);
    return status;
}

static sdb_status commit_as_leader(struct proposal *p)
{
    sdb_replication *r = p->r;
    const uint64_t min_bytes = atomic_load(&r->piece_min_bytes), bytes = p->writes->bytes;

    if (p->options->pending) {
        TRY(propose_once(p, p->options->pending));
        return SDB_END;
    }
    if (!sdb__replication_may_block(r->db))
        return FAIL(SDB_INVALID, "not committed: the thread that applies entries cannot wait for "
                                 "a commit; use sdb_txn_commit_async or another thread");
    if (min_bytes && bytes >= min_bytes && bytes <= r->options.commit_max_bytes &&
        !maintenance_in_step(&r->db->maintenance))
        return commit_in_pieces(p);
    return propose_and_wait(p);
}

/* ---- a primary ---------------------------------------------------------------------------- */

static sdb_status emit_to_observers(void *context, const struct entry_head *head, sdb_slice entry)
{
    sdb_replication *r = context;

    sdb__replication_announce(r, r->record.position, head, entry);
    return SDB_OK;
}

/* A commit that creates or drops a keyspace begins with that operation. */
static sdb_status add_tag(const struct proposal *p, uint64_t checksum, struct write_set *tags)
{
    const struct write_chunk *chunk = p->writes->spill ? NULL : p->writes->first;
    sdb_db *db = p->r->db;
    struct kv_op op;

    if (!chunk || !sdb__op_read(chunk->data, chunk->data + chunk->used, &op)) return SDB_OK;
    if (op.code == OP_MAKE) return sdb__tag_write(db, tags, op.key, checksum | 1);
    if (op.code != OP_DROP) return SDB_OK;
    return sdb__tag_write(db, tags, name_of(sdb__keyspace_by_id(db, op.keyspace)), 0);
}

struct primary_commit {
    struct replicated_commit replicated;
    struct proposal *p;
    struct entry_writer first, again;
};

static void lock_apply(struct commit *commit)
{
    (void)pthread_mutex_lock(&((struct replicated_commit *)commit)->r->apply_lock);
}

static void unlock_apply(struct commit *commit)
{
    sdb_replication *r = ((struct replicated_commit *)commit)->r;

    trim_buffer(r);
    (void)pthread_mutex_unlock(&r->apply_lock);
}

/*
 * The record needs the checksum of the last entry, but observers must not see entries of a commit
 * that then fails. A commit of several entries is therefore encoded twice.
 */
static sdb_status validate_and_encode(struct commit *commit)
{
    struct primary_commit *c = (struct primary_commit *)commit;
    struct replication_record *record = &c->replicated.record;
    struct proposal *p = c->p;
    sdb_replication *r = p->r;

    if (r->role != SDB_ROLE_PRIMARY) return sdb__replication_refuse(r->db);
    TRY(validate(p));
    TRY(sdb__commit_check_versions(r->db, p->writes));
    c->first = writer_after(r, r->record.sequence, r->record.checksum);
    c->again = c->first; /* with the same head: another thread may add a feature at any time */
    c->again.encoding = ++r->encodings;
    TRY(sdb__entries_write(&c->first, p->writes, merged_of(p)));
    TRY(add_tag(p, c->first.head.checksum, commit->tags));
    *record = r->record;
    record->position.index++;
    record->sequence++;
    record->checksum = c->first.head.checksum;
    record->time_ms = c->first.head.time_ms;
    return sdb__replicated_add_record(&c->replicated);
}

static void announce(struct commit *commit)
{
    struct primary_commit *c = (struct primary_commit *)commit;
    sdb_replication *r = c->p->r;

    sdb__replicated_adopt_record(commit);
    c->again.emit = emit_to_observers;
    if (c->first.head.flags & ENTRY_FIRST) {
        (void)emit_to_observers(r, &c->first.head, (sdb_slice){r->entry.data, r->entry.size});
    } else if (r->observer_count) { /* if this fails, they find a gap before the next commit */
        sdb_status status;

        ASIDE(status = sdb__entries_write(&c->again, c->p->writes, merged_of(c->p)));
        assert(status != SDB_OK || c->again.head.checksum == c->first.head.checksum);
        (void)status;
    }
}

static sdb_status commit_as_primary(struct proposal *p)
{
    static const struct commit_kind primary_kind = {
        .enter = lock_apply, .validate = validate_and_encode, .published = announce,
        .leave = unlock_apply, .is_replicated = true, .rereads_writes = true};
    sdb_db *db = p->r->db;
    struct write_set tags;
    struct primary_commit c = {
        {{.kind = &primary_kind, .options = p->options, .merged = &p->merged, .tags = &tags,
          .is_step = maintenance_in_step(&db->maintenance)}, .r = p->r},
        .p = p};
    sdb_status status;

    sdb__writes_init(&tags, db->allocator, false);
    status = sdb__replicated_run(&c.replicated);
    sdb__writes_done(&tags);
    return status;
}

/* ---- any role ----------------------------------------------------------------------------- */

sdb_status sdb__replication_commit(sdb_db *db, struct commit_options *options)
{
    struct proposal p = {atomic_load(&db->replication_memory), options, .writes = options->writes};
    const sdb_replication_role role = p.r->role;
    sdb_status status;

    TRY(sdb__db_alive(db));
    if (role == SDB_ROLE_FOLLOWER) return sdb__replication_refuse(db);
    p.may_send_appends = p.writes->merges && (db->options.flags & SDB_OPEN_REPLICATE_APPENDS);
    if (p.may_send_appends && !(atomic_load(&db->needed_features) & FEATURE_REPLICATED_APPENDS))
        TRY(sdb__db_need_feature(db, FEATURE_REPLICATED_APPENDS));
    if (p.writes->large) TRY(sdb__replication_request_compression(db, p.writes));
    sdb__writes_init(&p.merged, db->allocator, false);
    status = role == SDB_ROLE_LEADER ? commit_as_leader(&p) : commit_as_primary(&p);
    sdb__writes_done(&p.merged);
    if (status != SDB_OK || role != SDB_ROLE_LEADER) return status;
    options->is_done = true;
    if (options->tells_host) sdb__host_committed(db->host, options->session);
    return SDB_OK;
}
