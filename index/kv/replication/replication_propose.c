/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_propose.c: a local transaction's commit on a replicated database.
 *
 * A leader validates it, hands its entries over and waits until they are applied. A primary applies
 * it at once, and gives the entries to the observers once it is visible. A follower refuses it.
 */
#include "index/kv/replication/replication_state.h"

#include <inttypes.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/no_wait.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/sharing.h"
#include "index/kv/replication/replication_time.h"
#include "index/kv/txn/commit_steps.h"
#include "index/kv/txn/write_probe.h"

/* The entry buffer is kept between commits up to this size. */
enum { KEPT_BUFFER_BYTES = 1024 * 1024 };

struct proposal {
    sdb_replication *r;
    struct write_set *writes;
    const struct read_set *reads;
    struct snapshot *snapshot; /* NULL: it is a batch */
    struct commit_with *with;  /* never NULL */
    struct no_wait *no_wait;   /* of a thread that must not wait, or NULL */
    bool is_snapshot_closed;
    bool must_wait; /* it was refused because of pending commits */
    struct write_set merged;
    uint64_t piece_term;        /* in which its first piece was sent, or 0 */
    struct piece_ref pieces;    /* `count` is not 0 once all of them are committed */
    struct large_commit *large; /* or NULL */
};

static void close_snapshot(struct proposal *p)
{
    if (p->snapshot && !p->is_snapshot_closed) sdb__snapshot_close(p->r->db, p->snapshot);
    p->is_snapshot_closed = true;
}

static const struct write_set *merged_of(const struct proposal *p)
{
    return p->merged.count ? &p->merged : NULL;
}

/* Its write set, or NULL if it can pass no large commit. */
static const struct write_set *passing_writes(const struct proposal *p)
{
    return writes_may_pass(p->writes) && commit_is_plain(p->with) && !p->pieces.count &&
                   thread_may_borrow(p->r->db)
               ? p->writes : NULL;
}

/* The log gets the results of merges, which are not known yet, so those cannot be staged. */
static bool init_large(const struct proposal *p, struct large_commit *large)
{
    return sdb__large_commit_init(large, p->r->db, p->writes,
                                  p->writes->merges ? NULL : p->snapshot);
}

static sdb_status resolve_merges(struct proposal *p)
{
    sdb_db *db = p->r->db;

    if (!p->writes->merges) return SDB_OK;
    sdb__writes_reset(&p->merged);
    if (p->writes->spill)
        sdb__writes_may_spill(&p->merged, db->pager, db->options.txn_memory_bytes,
                              &db->spilled_bytes);
    TRY(sdb__merge_resolve(db, p->writes, &p->merged));
    return sdb__writes_settle(&p->merged);
}

/* Under commit_lock, as all up to propose_once. */
static sdb_status validate(struct proposal *p)
{
    sdb_replication *r = p->r;
    sdb_db *db = r->db;
    sdb_status status;

    db->commit_ms = sdb__db_now_ms(db);
    if (p->snapshot && p->snapshot->commit < atomic_load(&r->oldest_writer))
        return FAIL(SDB_CONFLICT, "the transaction began before a change of leader, or while a "
                                  "commit was in doubt: retry it");
    TRY(sdb__commit_validate(db, p->writes, p->reads, p->snapshot, p->large));
    status = sdb__pending_validate(r, p->writes, p->reads, p->snapshot, p->large);
    if (status == SDB_OK) status = resolve_merges(p);
    p->must_wait = status == SDB_CONFLICT;
    TRY(status);
    return MUTANT(damaged_page_proposed) ? SDB_OK : sdb__writes_probe(db, p->writes);
}

static struct entry_writer writer_after(sdb_replication *r, uint64_t sequence, uint64_t checksum)
{
    sdb_db *db = r->db;

    return (struct entry_writer){
        .db = db, .buffer = &r->entry, .max_bytes = r->options.entry_max_bytes,
        .encoding = ++r->encodings, .context = r,
        .head = {.flags = maintenance_in_step(&db->maintenance) ? ENTRY_STEP : 0, .term = r->term,
                 .previous = checksum, .sequence = sequence + 1, .time_ms = db->commit_ms,
                 .features = atomic_load(&db->sql_features) & ~(uint32_t)LOCAL_FEATURES}};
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

/* Entries are applied in order, so one that had to wait for a large commit would stop the rest. */
static sdb_status check_large_pending(struct proposal *p)
{
    if (!sdb__pending_blocks(p->r, passing_writes(p), p->reads) || MUTANT(pending_span_proposed))
        return SDB_OK;
    if (p->no_wait) return sdb__no_wait_refuse(p->no_wait);
    p->must_wait = !p->with->pending;
    return p->must_wait ? SDB_BUSY : SDB_OK; /* a callback cannot wait, but may get a conflict */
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
    TRY(check_large_pending(p));
    (void)sdb__no_wait_set(p->no_wait);
    status = validate(p);
    (void)sdb__no_wait_set(NULL);
    TRY(status);
    close_snapshot(p);
    TRY(check_size(p));
    TRY(sdb__pending_new(r, p->writes, merged_of(p), p->large, &pending));
    status = p->with->fn ? p->with->fn(p->with->context) : SDB_OK;
    if (status != SDB_OK) {
        sdb__pending_discard(r, pending);
        return status;
    }
    pending->bytes = waiting_bytes(p) + p->merged.bytes;
    if (!p->pieces.count)
        return hand_over(r, pending, 0, (struct bytes){NULL, 0}, p->writes, merged_of(p), waiter);
    if (p->large) {
        pending->staged = p->large->stage;
        p->large->stage = NULL;
    }
    sdb__piece_head_write(head, p->pieces, PIECE_LAST);
    return hand_over(r, pending, ENTRY_JOIN, (struct bytes){head, PIECE_REF_BYTES}, NULL,
                     merged_of(p), waiter);
}

static sdb_status propose_once(struct proposal *p, struct commit_waiter *waiter)
{
    enum { PATIENCE_NS = 1000000 }; /* applying entries takes the lock often, usually for less */
    sdb_db *db = p->r->db;
    sdb_status status;
    bool is_lent;

    p->must_wait = false;
    if (!p->no_wait)
        is_lent = sdb__local_lock(db, &db->commit_lock, passing_writes(p), p->reads);
    else if (!sdb__commit_try_lock_or_borrow(db, passing_writes(p), p->reads, PATIENCE_NS,
                                             &is_lent))
        return sdb__no_wait_refuse(p->no_wait);
    status = is_lent && sdb__span_refusal.is_refused ? SDB_BUSY : prepare(p, waiter);
    release_commit_lock(db, is_lent);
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
        const bool is_final = status == SDB_CONFLICT && p->snapshot;

        if (is_final) close_snapshot(p);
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
    TRY(sdb__pending_new(r, &(struct write_set){0}, NULL, NULL, &pending));
    pending->is_step = true;
    return hand_over(r, pending, ENTRY_STEP | ENTRY_PIECE, payload, NULL, NULL, waiter);
}

/* Whatever becomes of a piece, its transaction is not committed without a join. */
static sdb_status commit_piece(void *context, struct bytes payload)
{
    struct proposal *p = context;
    sdb_replication *r = p->r;
    struct commit_waiter waiter = {0};
    const bool is_lent = sdb__local_lock(r->db, &r->db->commit_lock, &(struct write_set){0}, NULL);
    sdb_status status = check_leader(p);

    if (status == SDB_OK) status = queue_piece(r, payload, &waiter);
    if (status == SDB_OK) p->piece_term = r->term;
    release_commit_lock(r->db, is_lent);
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
    struct large_commit large;
    sdb_status status = sdb__split_write_set(&splitter, p->writes);

    if (status == SDB_OK) {
        p->pieces = splitter.ref;
        if (init_large(p, &large)) p->large = &large;
        status = propose_and_wait(p);
        if (p->large) sdb__large_commit_done(&large);
        p->large = NULL;
    }
    if (status != SDB_OK && p->piece_term) discard_pieces(p, splitter.ref.id);
    return status;
}

static sdb_status propose_whole(struct proposal *p)
{
    struct large_commit large = {.db = p->r->db};
    sdb_status status;

    if (p->writes->count >= LARGE_COMMIT_OPS && p->r->background.is_enabled &&
        !maintenance_in_step(&p->r->db->maintenance) && sdb__large_commit_add(&large, p->writes))
        p->large = &large;
    status = p->with->pending ? propose_once(p, p->with->pending) : propose_and_wait(p);
    if (p->large) sdb__large_commit_done(&large);
    p->large = NULL;
    return status;
}

static sdb_status commit_as_leader(struct proposal *p)
{
    sdb_replication *r = p->r;
    const uint64_t min_bytes = atomic_load(&r->piece_min_bytes), bytes = p->writes->bytes;

    if (p->with->pending) {
        TRY(propose_whole(p));
        return SDB_END;
    }
    if (!sdb__replication_may_block(r->db))
        return FAIL(SDB_INVALID, "not committed: the thread that applies entries cannot wait for "
                                 "a commit; use sdb_txn_commit_async or another thread");
    if (min_bytes && bytes >= min_bytes && bytes <= r->options.commit_max_bytes &&
        !maintenance_in_step(&r->db->maintenance))
        return commit_in_pieces(p);
    return propose_whole(p);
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

/* The encodings of a commit on a primary. */
struct announcement {
    struct proposal *p;
    struct entry_writer first, again;
};

static void announce(void *context)
{
    struct announcement *a = context;
    sdb_replication *r = a->p->r;

    a->again.emit = emit_to_observers;
    if (a->first.head.flags & ENTRY_FIRST)
        (void)emit_to_observers(r, &a->first.head, (sdb_slice){r->entry.data, r->entry.size});
    else if (r->observer_count) /* if this fails, they find a gap before the next commit */
        ASIDE(sdb__entries_write(&a->again, a->p->writes, merged_of(a->p)));
}

/*
 * The record needs the checksum of the last entry, but observers must not see entries of a commit
 * that then fails. A commit of several entries is therefore encoded twice. Under commit_lock.
 */
static sdb_status apply_locally(struct announcement *a, struct local_commit *c)
{
    struct proposal *p = a->p;
    sdb_replication *r = p->r;

    if (r->role != SDB_ROLE_PRIMARY) return sdb__replication_refuse(r->db);
    TRY(validate(p));
    close_snapshot(p);
    a->first = writer_after(r, r->record.sequence, r->record.checksum);
    a->again = writer_after(r, r->record.sequence, r->record.checksum);
    TRY(sdb__entries_write(&a->first, p->writes, merged_of(p)));
    TRY(add_tag(p, a->first.head.checksum, c->tags));
    c->record = r->record;
    c->record.position.index++;
    c->record.sequence++;
    c->record.checksum = a->first.head.checksum;
    c->record.time_ms = c->time_ms = a->first.head.time_ms;
    return sdb__local_commit(r, c);
}

static sdb_status lock_and_apply(struct announcement *a, struct local_commit *c)
{
    sdb_replication *r = a->p->r;
    const bool is_lent = sdb__local_lock(r->db, &r->apply_lock, passing_writes(a->p), a->p->reads);
    sdb_status status;

    if (is_lent) c->spare = NULL;
    else sdb__commit_lock(r->db);
    status = is_lent && sdb__span_refusal.is_refused ? SDB_BUSY : apply_locally(a, c);
    trim_buffer(r);
    release_commit_lock(r->db, is_lent);
    if (!is_lent) (void)pthread_mutex_unlock(&r->apply_lock);
    return status;
}

static sdb_status commit_as_primary(struct proposal *p, uint64_t *out_lsn)
{
    sdb_db *db = p->r->db;
    const bool may_lend = commit_is_plain(p->with) && !commit_is_phase(p->with);
    struct announcement announcement = {.p = p};
    struct large_commit large;
    struct write_set tags;
    struct local_commit c = {.data = p->writes, .merged = &p->merged, .tags = &tags,
                             .is_step = maintenance_in_step(&db->maintenance), .with = p->with,
                             .visible = announce, .context = &announcement};
    sdb_status status = sdb__local_begin(db, &c);

    sdb__writes_init(&tags, db->allocator, false);
    if (!c.is_step) note_writer(&db->unapplied);
    if (p->writes->range_ops && may_lend) c.spare = &large;
    if (status == SDB_OK && p->writes->count >= LARGE_COMMIT_OPS && may_lend &&
        init_large(p, &large)) {
        p->large = c.large = &large;
        c.staged = large.stage;
    }
    if (status == SDB_OK) status = lock_and_apply(&announcement, &c);
    if (c.large) sdb__large_commit_done(&large);
    p->large = NULL;
    sdb__writes_done(&tags);
    *out_lsn = c.lsn;
    return sdb__local_done(db, &c, status);
}

/* ---- any role ----------------------------------------------------------------------------- */

sdb_status sdb__replication_commit(sdb_db *db, struct write_set *writes,
                                   const struct read_set *reads, struct snapshot *snapshot,
                                   sdb_durability durability, struct commit_with *with,
                                   struct no_wait *no_wait)
{
    struct commit_with nobody = {0};
    struct proposal p = {.r = atomic_load(&db->replication_memory), .writes = writes,
                         .reads = reads, .snapshot = snapshot, .with = with ? with : &nobody,
                         .no_wait = no_wait};
    sdb_status status = sdb__db_alive(db);
    uint64_t lsn = 0;
    const sdb_replication_role role = p.r->role;

    sdb__writes_init(&p.merged, db->allocator, false);
    if (status == SDB_OK && role == SDB_ROLE_FOLLOWER) status = sdb__replication_refuse(db);
    if (status == SDB_OK) status = sdb__writes_settle(writes);
    if (status == SDB_OK)
        status = role == SDB_ROLE_LEADER ? commit_as_leader(&p) : commit_as_primary(&p, &lsn);
    close_snapshot(&p);
    sdb__writes_done(&p.merged);
    TRY(status);
    p.with->is_done = true;
    if (p.with->tells_host) sdb__host_committed(db->host, p.with->session);
    return role == SDB_ROLE_PRIMARY ? sdb__commit_conclude(db, lsn, durability) : SDB_OK;
}
