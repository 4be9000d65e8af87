/* SPDX-License-Identifier: Apache-2.0 */
/*
 * guest_txn.c: beginning, ending and committing a guest's transactions.
 *
 * The write set, the read set, savepoints and hooks stay in the guest. The owner holds the snapshot
 * and the claims, and sees the changes only at the commit.
 *
 * A commit has one of three outcomes. If the owner replies, the reply tells. If it has gone before
 * it accepted the commit (share_channel.h), nothing was logged. Otherwise the next owner's copy of
 * the receipt tells (host_write.c). Only if no owner can be reached is the outcome unknown.
 */
#include "engine/base/status.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/share/share_guest.h"

enum { COMMIT_TRIES_MAX = 1000 };

/* ---- beginning and ending ----------------------------------------------------------------- */

/* Opens a transaction in the owner. *snapshot is the one that is wanted if `resume` has flags. */
static sdb_status open_remote(sdb_db *db, unsigned flags, sdb_txn *like, unsigned resume,
                              struct remote_txn *remote, struct snapshot *snapshot)
{
    struct call call;
    sdb_status status;

    TRY(sdb__call_begin(db, like, REQUEST_BEGIN, &call));
    sdb__wire_put(call.out, flags & SDB_TXN_BATCH ? SDB_TXN_BATCH : flags & SDB_TXN_WRITE);
    sdb__wire_put(call.out, resume);
    sdb__wire_put(call.out, resume ? snapshot->commit : 0);
    sdb__wire_put(call.out, resume ? snapshot->now_ms : 0);
    if (resume) {
        const struct board *board = db->guest->member.board;

        sdb__wire_put(call.out, remote->ticket ? remote->ticket->board_id : board ? board->id : 0);
    }
    call.takes_ticket = true;
    call.begins_writer = flags != SDB_TXN_READ;
    status = sdb__call_run(&call);
    if (status == SDB_OK) {
        sdb__ticket_drop(db->guest, remote->ticket);
        remote->ticket = call.ticket;
        remote->id = (uint32_t)sdb__wire_get(&call.in, TXNS_MAX);
        remote->epoch = call.epoch;
        remote->foreign = call.foreign;
        remote->has_prepared = call.flags & REPLY_HAS_PREPARED;
        remote->is_replicated = call.flags & REPLY_IS_REPLICATED;
        snapshot->commit = sdb__wire_get(&call.in, UINT64_MAX);
        snapshot->now_ms = sdb__wire_get(&call.in, UINT64_MAX);
    }
    TRY(sdb__call_end(&call, status));
    return sdb__guest_catch_up(db, call.catalog_version);
}

/* A new owner may assign the same ids again, so the caches of data models are dropped. */
static void reset_models(sdb_db *db, uint64_t epoch)
{
    struct maintenance *m = &db->maintenance;
    const bool locks = !maintenance_in_step(m);

    if (atomic_load(&db->guest->models_epoch) >= epoch) return;
    if (locks) sdb__maintenance_lock(m);
    if (atomic_load(&db->guest->models_epoch) < epoch) {
        sdb__attachments_clear(db);
        atomic_store(&db->guest->models_epoch, epoch);
    }
    if (locks) sdb__maintenance_unlock(m);
}

sdb_status sdb__guest_begin(sdb_txn *txn, sdb_txn *like)
{
    sdb_db *db = txn->db;
    struct snapshot snapshot = {0};

    txn->remote = (struct remote_txn){.failures = atomic_load(&db->guest->failures)};
    if (db->guest->spill_pager) txn->writes.pager = db->guest->spill_pager;
    if (like && !like->snapshot.is_remote) return SDB_OK;
    if (txn->flags) sdb__share_end_laziness(db); /* a reader could not serve it */
    if (txn->flags && db->guest->is_bypassing) (void)sdb__guest_retry_owner(db->guest, false);
    if (!txn->has_snapshot) return sdb__guest_refresh(db); /* for the times to live */
    if (like || !sdb__guest_begin_unserved(txn, &snapshot))
        TRY(open_remote(db, txn->flags, like, 0, &txn->remote, &snapshot));
    (void)pthread_mutex_lock(&db->snapshot_lock);
    /* A deposed owner prunes up to the first snapshot in the list, so this one must move behind. */
    if (db->host) {
        const uint64_t limit = sdb__snapshot_close_locked(db, &txn->snapshot);

        (void)limit; /* the end of the transaction prunes */
        sdb__snapshot_open_locked(db, &txn->snapshot);
    }
    txn->snapshot.is_remote = true;
    txn->snapshot.commit = snapshot.commit;
    txn->snapshot.now_ms = snapshot.now_ms;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    reset_models(db, txn->remote.epoch);
    return SDB_OK;
}

static sdb_status reopen_remote(sdb_txn *txn)
{
    const struct guest *guest = txn->db->guest;
    struct snapshot snapshot = {.commit = txn->snapshot.commit, .now_ms = txn->snapshot.now_ms};
    unsigned resume = RESUME_WANTED;
    sdb_status status = SDB_CONFLICT;

    if (!txn->snapshot.is_remote) resume |= RESUME_READS_ITSELF;
    if (txn->has_fence || txn->remote.has_fence) resume |= RESUME_FENCED;
    if (txn->numbers || txn->remote.has_rowids) resume |= RESUME_HAS_ROWIDS;
    if (txn->flags && guest->own_ids_epoch > txn->remote.epoch) resume |= RESUME_HAS_OWN_IDS;
    /* A maintenance step relies on what only its owner knew of other steps. */
    if ((txn->flags == SDB_TXN_READ || txn->remote.failures == atomic_load(&guest->failures)) &&
        !txn->remote.step &&
        (txn->snapshot.is_remote || !maintenance_in_step(&txn->db->maintenance)))
        status = open_remote(txn->db, txn->flags, NULL, resume, &txn->remote, &snapshot);
    return status == SDB_CONFLICT ? sdb__guest_fail_lost(guest) : status;
}

sdb_status sdb__guest_resume(sdb_txn *txn)
{
    sdb_status status = SDB_END;

    if (txn->claims) TRY(sdb__guest_adopt_claims(txn));
    for (unsigned i = 0; status == SDB_END && i < COMMIT_TRIES_MAX; i++) {
        status = reopen_remote(txn);
        if (!txn->remote.has_claims) return status;
        if (status == SDB_OK) status = sdb__guest_renew_claims(txn);
    }
    if (status == SDB_OK) return SDB_OK;
    sdb__guest_end(txn, false);
    txn->remote.failures = UINT64_MAX; /* it must not go on without its claims */
    return status == SDB_END || status == SDB_CONFLICT || status == SDB_NOTFOUND
               ? sdb__guest_fail_lost(txn->db->guest) : status;
}

static void end_remote(sdb_txn *txn, bool commits)
{
    struct call call;
    sdb_status status = sdb__call_begin(txn->db, txn, REQUEST_END, &call);

    if (status == SDB_OK) {
        sdb__wire_put(call.out, commits);
        call.is_posted = !txn->remote.has_claims; /* others must not meet them after we return */
        call.is_final = true;
        status = sdb__call_end(&call, sdb__call_run(&call));
    }
    /* If the owner could not be told, only the end of the session frees the snapshot. */
    if (status != SDB_OK) sdb__guest_disconnect(txn->db->guest, txn->remote.epoch);
}

void sdb__guest_end(sdb_txn *txn, bool commits)
{
    sdb__status_aside_begin();
    if (txn->remote.id && !sdb__guest_end_unserved(txn)) end_remote(txn, commits);
    if (txn->remote.has_claims) sdb__guest_forget_claims(txn, 0);
    sdb__ticket_drop(txn->db->guest, txn->remote.ticket);
    txn->remote.ticket = NULL;
    sdb__guest_forget_session(txn->db->guest);
    txn->remote.id = 0;
    sdb__status_aside_end();
}

/* ---- committing --------------------------------------------------------------------------- */

struct sent_commit {
    sdb_txn *txn;
    struct write_set *writes; /* NULL: only its reads are validated */
    sdb_durability durability;
    struct commit_options *with;
    unsigned receipt;
    uint64_t nonce;
    unsigned tries;
    bool can_repeat; /* the session has ended, and nothing was committed */
    struct write_walk walk;
    uint8_t *piece; /* of the write set, that has not been sent */
    size_t piece_size;
};

/* A receipt number stays taken until the outcome is known, even across epochs. */
static void take_receipt(struct guest *guest, struct sent_commit *c)
{
    (void)pthread_mutex_lock(&guest->mutex);
    while (guest->receipts == UINT64_MAX) (void)pthread_cond_wait(&guest->changed, &guest->mutex);
    c->receipt = (unsigned)__builtin_ctzll(~guest->receipts);
    guest->receipts |= UINT64_C(1) << c->receipt;
    c->nonce = ++guest->nonce;
    (void)pthread_mutex_unlock(&guest->mutex);
}

static void free_receipt(struct guest *guest, const struct sent_commit *c)
{
    (void)pthread_mutex_lock(&guest->mutex);
    if (guest->receipts == UINT64_MAX) (void)pthread_cond_broadcast(&guest->changed);
    guest->receipts &= ~(UINT64_C(1) << c->receipt);
    (void)pthread_mutex_unlock(&guest->mutex);
}

/* Appends about PIECE_BYTES of the write set. SDB_END: that was the rest of it. */
static sdb_status put_piece(struct sent_commit *c, struct wire_out *out)
{
    const size_t start = out->buffer.size;

    while (c->writes && out->status == SDB_OK) {
        if (!c->piece_size) TRY(sdb__writes_next(&c->walk, &c->piece, &c->piece_size));
        if (out->buffer.size > start && out->buffer.size - start + c->piece_size > PIECE_BYTES)
            return SDB_OK;
        sdb__wire_raw(out, c->piece, c->piece_size);
        c->piece_size = 0;
    }
    return out->status == SDB_OK ? SDB_END : out->status;
}

static sdb_status send_pieces(struct sent_commit *c)
{
    sdb_status more = SDB_OK;

    while (more == SDB_OK) {
        struct call call;
        sdb_status status;

        TRY(sdb__call_begin(c->txn->db, c->txn, REQUEST_WRITE, &call));
        more = put_piece(c, call.out);
        call.is_final = true;
        status = sdb__call_end(&call, more < SDB_OK ? more : sdb__call_run(&call));
        c->can_repeat = call.is_lost;
        TRY(status);
    }
    return SDB_OK;
}

static void put_ranges(struct wire_out *out, const struct read_set *reads)
{
    const struct read_range *range = NULL;
    struct read_view v;

    while (reads->active && (range = sdb__reads_next(reads, range, &v)) != NULL) {
        sdb__wire_put(out, v.keyspace);
        wire_put_bound(out, v.lower);
        sdb__wire_put(out, v.has_upper);
        wire_put_bound(out, v.has_upper ? v.upper : (struct bytes){NULL, 0});
    }
    sdb__wire_put(out, 0);
}

static void put_commit(struct wire_out *out, const struct sent_commit *c)
{
    const struct read_set *reads = &c->txn->reads, *guards = reads->guards;
    const struct phase_request *phase = c->with->phase;
    const bool deletes_rows =
        c->writes && c->writes->deletes_rows && !c->txn->remote.ticket->has_old_owner;

    sdb__wire_put(out, (c->with->confirm ? COMMIT_PREPARES : 0u) |
                           (deletes_rows ? COMMIT_DELETES_ROWS : 0u) |
                           (phase ? COMMIT_IS_PHASE : 0u) |
                           (commit_ends_turns(c->txn->db) ? 0u : COMMIT_KEEPS_LOCK) |
                           (reads->active ? COMMIT_TRACKS_RANGES : 0u) |
                           (reads->sees ? COMMIT_TRACKS_KEYS : 0u) |
                           (reads->everything ? COMMIT_READ_ALL : 0u) |
                           (guards ? COMMIT_HAS_GUARDS : 0u) |
                           (guards && guards->everything ? COMMIT_GUARDS_ALL : 0u));
    sdb__wire_put(out, (uint64_t)c->durability);
    sdb__wire_put(out, c->receipt);
    sdb__wire_put(out, c->nonce);
    sdb__wire_put(out, c->txn->remote.step);
    if (phase) {
        sdb__wire_put(out, phase->phase);
        sdb__wire_put_bytes(out, phase->id);
        sdb__wire_put(out, phase->participant);
        sdb__wire_put_bytes(out, phase->folder);
    }
    sdb__wire_put_bytes(out, (struct bytes){reads->read_merges.data, reads->read_merges.size});
    put_ranges(out, reads);
    if (guards) put_ranges(out, guards);
}

/* Turns the current error into one that says so. */
static sdb_status fail_unknown(void)
{
    return sdb__status_add(SDB_IO, "the commit may or may not have been made");
}

/* Asks the current owner. SDB_NOTFOUND: the commit was not made, and never will be. */
static sdb_status find_receipt(const struct sent_commit *c)
{
    uint64_t nonce = 0;
    bool is_final = false;
    struct call call;
    sdb_status status = sdb__call_begin(c->txn->db, NULL, REQUEST_RECEIPT, &call);

    if (status != SDB_OK) return fail_unknown();
    sdb__wire_put(call.out, call.guest->slot);
    sdb__wire_put(call.out, c->receipt);
    status = sdb__call_run(&call);
    if (status == SDB_OK) nonce = sdb__wire_get(&call.in, UINT64_MAX);
    if (status == SDB_OK) is_final = sdb__wire_get(&call.in, 1);
    if (sdb__call_end(&call, status) != SDB_OK) return fail_unknown();
    /* Until the log is replaced, a record may still appear in it, and one may lack its sync. */
    if (nonce == c->nonce && (is_final || c->durability != SDB_DURABILITY_FULL)) return SDB_OK;
    if (is_final) return SDB_NOTFOUND;
    (void)FAIL(SDB_FULL, "%s: its owner was stopped or has failed, and the disk is too full to "
               "replace its log", c->txn->db->path);
    return fail_unknown();
}

/* Works out what became of a commit, from its call. */
static sdb_status conclude(struct sent_commit *c, const struct call *call, sdb_status status)
{
    struct guest *guest = call->guest;
    bool is_done = call->flags & REPLY_COMMITTED;

    if (call->is_in_doubt && !c->writes) {
        status = SDB_OK; /* it had been validated, and that was all */
    } else if (call->is_in_doubt) {
        status = call->is_lost || status == SDB_NOMEM ? find_receipt(c) : fail_unknown();
        if (status == SDB_NOTFOUND) status = sdb__guest_fail_lost(guest);
    }
    is_done = is_done || status == SDB_OK;
    c->with->is_done = is_done;
    c->can_repeat = call->is_lost && status == SDB_CONFLICT && !call->has_prepared;
    if (is_done && !call->has_reply && c->writes && c->txn->has_snapshot && !c->txn->remote.step &&
        commit_ends_turns(guest->db))
        sdb__write_lock_release(guest->member.board, guest->member.id);
    if (!is_done && call->has_prepared && call->prepared == SDB_OK)
        return sdb__status_add(SDB_IO, "the transaction may have been committed only in its other "
                               "databases");
    return status;
}

static sdb_status send_commit(struct sent_commit *c)
{
    const bool is_large = c->writes && c->writes->bytes > PIECE_BYTES;
    sdb_status status = SDB_END;
    struct call call;

    if (is_large) TRY(send_pieces(c));
    TRY(sdb__call_begin(c->txn->db, c->txn, REQUEST_COMMIT, &call));
    put_commit(call.out, c);
    if (!is_large) status = put_piece(c, call.out);
    call.is_commit = true;
    call.is_slow = c->durability == SDB_DURABILITY_FULL;
    call.with = c->with->confirm ? c->with : NULL;
    if (status == SDB_END) status = sdb__call_run(&call);
    if (call.has_reply) c->txn->remote.id = 0; /* the owner has ended it */
    return conclude(c, &call, sdb__call_end(&call, status));
}

static sdb_status commit_txn(struct sent_commit *c)
{
    struct guest *guest = c->txn->db->guest;
    sdb_status status;

    do {
        c->walk = (struct write_walk){.w = c->writes};
        c->piece_size = 0;
        c->can_repeat = false;
        take_receipt(guest, c);
        status = send_commit(c);
        free_receipt(guest, c);
        if (c->writes) sdb__writes_walk_done(&c->walk);
    } while (c->can_repeat && c->txn->has_snapshot && ++c->tries < COMMIT_TRIES_MAX &&
             (status = sdb__guest_resume(c->txn)) == SDB_OK);
    sdb__guest_end(c->txn, false);
    return status;
}

/* A batch has read nothing, so it can be sent to the next owner as it is. */
static sdb_status commit_batch(sdb_db *db, struct sent_commit *c)
{
    sdb_txn batch = {.db = db, .flags = SDB_TXN_BATCH};
    sdb_status status;

    c->txn = &batch;
    do {
        status = open_remote(db, SDB_TXN_BATCH, NULL, 0, &batch.remote, &batch.snapshot);
        if (status == SDB_OK)
            status = commit_txn(c);
        else
            sdb__guest_end(&batch, false);
    } while (status == SDB_CONFLICT && !c->with->confirm && ++c->tries < COMMIT_TRIES_MAX);
    c->txn = NULL;
    return status;
}

sdb_status sdb__guest_commit(sdb_db *db, struct commit_options *options)
{
    struct sent_commit c = {.txn = txn_of_snapshot(options->snapshot), .writes = options->writes,
                            .durability = options->durability, .with = options};

    if (!c.durability) c.durability = db->options.durability;
    if (c.durability < SDB_DURABILITY_FULL || c.durability > SDB_DURABILITY_NONE)
        c.durability = SDB_DURABILITY_FULL;
    if (c.writes) TRY(sdb__writes_settle(c.writes));
    return c.txn ? commit_txn(&c) : commit_batch(db, &c);
}

/* ---- rowids ------------------------------------------------------------------------------- */

static sdb_status ask_number(sdb_txn *txn, const sdb_keyspace *keyspace, int64_t highest,
                             int64_t *out_next)
{
    struct call call;
    sdb_status status;

    TRY(sdb__call_begin(txn->db, txn, REQUEST_NUMBER, &call));
    sdb__wire_put(call.out, keyspace->tree.id);
    sdb__wire_put(call.out, (uint64_t)highest);
    status = sdb__call_run(&call);
    if (status == SDB_OK) *out_next = (int64_t)sdb__wire_get(&call.in, UINT64_MAX);
    return sdb__call_end(&call, status);
}

/* Any number above `highest` is correct: the same one twice is a write conflict. */
int64_t sdb__guest_number(sdb_txn *txn, sdb_keyspace *keyspace, int64_t highest)
{
    int64_t next = highest;

    if (txn->has_snapshot && (!sdb__share_holds_lock(txn->db) || txn->remote.has_prepared)) {
        ASIDE(ask_number(txn, keyspace, highest, &next));
        txn->remote.has_rowids = true;
    }
    return next > highest ? next : highest + 1;
}
