/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_write.c: a guest's changes and commits.
 *
 * The guest sends its write set when it commits. Each operation is checked and added to the owner's
 * transaction as if a local caller had made it, so nothing reaches the log that one could not log.
 *
 * A commit request is: COMMIT_ flags, durability, receipt number, nonce, the keyspace of a
 * maintenance step or 0, the filter of keys that were seen, the read set, the guards, and then
 * operations up to the end. The nonce is stored in the same commit, under the session's slot and
 * the receipt number. If the owner dies before it replies, the guest asks the next owner for it.
 * With COMMIT_IS_PHASE, the members of a struct phase_request come before the filter.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/edit_stamp.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/share/share_host.h"
#include "index/kv/txn/txn.h"

enum { RECEIPT_KEY_SIZE = 5 };

/* ---- the write set ------------------------------------------------------------------------ */

sdb_status sdb__host_add_op(sdb_txn *txn, sdb_keyspace *keyspace, const struct kv_op *op)
{
    if (op->code == OP_DELRANGE) {
        if (op->value.size > SDB_KEY_MAX ||
            (op->value.size && compare_keys(op->key, op->value) >= 0))
            return sdb__wire_fail();
        TRY(sdb__txn_may_change(txn, keyspace, slice_of(op->key), slice_of(op->value)));
        TRY(sdb__stamp_range(txn, keyspace));
        return sdb__writes_add_range(&txn->writes, keyspace->tree.id, op->key, op_upper(op));
    }
    if (op->code == OP_MERGE ? op->value.size == 0
                             : op->code != OP_PUT && (op->code != OP_DEL || op->value.size))
        return sdb__wire_fail();
    if (op->code == OP_MERGE) {
        const sdb_status status = sdb__merge_judge(
            txn->db, op->value.data[0], (struct bytes){op->value.data + 1, op->value.size - 1});

        if (status != SDB_OK) return sdb__status_add(status, "in the process that owns the file");
    }
    return sdb__txn_change(txn, keyspace, op->code, slice_of(op->key), slice_of(op->value),
                           op->time);
}

/* A stand-in for the handle gives it the usual checks. The commit checks the id. */
static sdb_status add_provisional_op(sdb_txn *txn, const struct kv_op *op)
{
    sdb_keyspace stand_in = {.db = txn->db, .tree.id = op->keyspace,
                             .state = &txn->db->retired.no_state};

    if (!txn->has_snapshot || op->code == OP_MERGE) return sdb__wire_fail();
    return sdb__host_add_op(txn, &stand_in, op);
}

sdb_status sdb__serve_write(struct request *r)
{
    sdb_keyspace *keyspace = NULL;

    if (r->in.is_bad) return sdb__wire_fail();
    while (wire_has_more(&r->in)) {
        struct kv_op op;
        const size_t size = sdb__op_read(r->in.at, r->in.end, &op);

        if (size == 0) return sdb__wire_fail();
        r->in.at += size;
        if (op.superseded) continue;
        if (id_is_provisional(op.keyspace)) {
            TRY(add_provisional_op(r->served->txn, &op));
            continue;
        }
        if (!keyspace || keyspace->tree.id != op.keyspace)
            TRY(sdb__request_find(r, op.keyspace, &keyspace));
        TRY(sdb__host_add_op(r->served->txn, keyspace, &op));
    }
    return SDB_OK;
}

/* ---- the read set ------------------------------------------------------------------------- */

/* Ranges are: keyspace, lower, has upper, upper. Keyspace 0 ends the list. */
static sdb_status take_ranges(struct request *r, struct read_set *reads)
{
    uint64_t id;

    while ((id = sdb__wire_get(&r->in, UINT32_MAX)) != 0) {
        const struct bytes lower = sdb__wire_get_bytes(&r->in, BOUND_MAX);
        const bool has_upper = sdb__wire_get(&r->in, 1);
        const struct bytes upper = sdb__wire_get_bytes(&r->in, BOUND_MAX);
        sdb_keyspace *keyspace;

        if (id != CATALOG_NAME_GUARDS) {
            if (id_is_provisional((uint32_t)id)) continue;
            TRY(sdb__request_find(r, id, &keyspace));
        }
        sdb__reads_add(reads, (uint32_t)id, lower, has_upper ? READ_WITHOUT : READ_TO_END, upper);
    }
    return SDB_OK;
}

static sdb_status take_reads(struct request *r, unsigned flags)
{
    struct read_set *reads = &r->served->txn->reads;
    const struct bytes read_merges = sdb__wire_get_bytes(&r->in, MESSAGE_MAX);

    sdb__reads_reset(reads, flags & COMMIT_TRACKS_RANGES, flags & COMMIT_TRACKS_KEYS);
    reads->everything = flags & COMMIT_READ_ALL;
    if (read_merges.size % sizeof(uint64_t)) return sdb__wire_fail();
    TRY(sdb__buffer_append(reads->allocator, &reads->read_merges, read_merges.data,
                           read_merges.size));
    TRY(take_ranges(r, reads));
    if (!(flags & COMMIT_HAS_GUARDS)) return SDB_OK;
    reads->guards = sdb__mem_alloc(reads->allocator, sizeof *reads->guards);
    if (!reads->guards) return SDB_NOMEM;
    sdb__reads_init(reads->guards, reads->allocator);
    reads->guards->active = true;
    reads->guards->everything = flags & COMMIT_GUARDS_ALL;
    return take_ranges(r, reads->guards);
}

/* ---- receipts ----------------------------------------------------------------------------- */

static sdb_slice receipt_key(uint32_t slot, uint64_t number, uint8_t key[RECEIPT_KEY_SIZE])
{
    put_u32(key, slot);
    key[4] = (uint8_t)number;
    return (sdb_slice){key, RECEIPT_KEY_SIZE};
}

static sdb_status add_receipt(struct request *r, sdb_txn *txn, uint64_t number, uint64_t nonce)
{
    uint8_t key[RECEIPT_KEY_SIZE], value[sizeof nonce];
    sdb_keyspace *receipts;

    if (!r->session->slot || !txn->writes.count || MUTANT(commit_leaves_no_receipt))
        return SDB_OK;
    TRY(sdb__keyspace_receipts(r->db, &receipts));
    put_u64(value, nonce);
    return sdb__txn_change(txn, receipts, OP_PUT,
                           receipt_key(r->session->slot, number, key),
                           (sdb_slice){value, sizeof value}, 0);
}

/*
 * A deposed owner may still append a record to its log. That is harmless once the file no longer
 * names the log, but a recovery that is deferred for lack of space leaves it in force.
 */
static bool old_log_is_void(const struct host *host)
{
    return !db_is_deferred(host->db) || !host->board || !host->board->has_deposed ||
           sdb__recover_store(host->db) == SDB_OK;
}

/* Whether a leader may still apply a commit that the guest has stopped waiting for. */
static bool is_receipt_pending(sdb_keyspace *receipts, struct bytes key)
{
    uint8_t next[RECEIPT_KEY_SIZE + 1] = {0};
    sdb_db *db = receipts->db;
    bool is_pending;

    memcpy(next, key.data, RECEIPT_KEY_SIZE);
    (void)pthread_mutex_lock(&db->commit_lock);
    is_pending = db_is_replicated(db) &&
                 sdb__pending_touches(receipts, key, &(struct bytes){next, sizeof next});
    (void)pthread_mutex_unlock(&db->commit_lock);
    return is_pending;
}

/* The request names the slot, because the session of a guest that has taken over has none. */
sdb_status sdb__serve_receipt(struct request *r)
{
    const uint32_t slot = (uint32_t)sdb__wire_get(&r->in, SLOTS_MAX);
    const uint64_t number = sdb__wire_get(&r->in, RECEIPTS_MAX - 1);
    sdb_keyspace *receipts = atomic_load(&r->db->receipts);
    uint8_t key[RECEIPT_KEY_SIZE], value[sizeof(uint64_t)] = {0};
    sdb_status status = SDB_OK;
    size_t size;

    TRY(sdb__wire_finish(&r->in));
    if (receipts && is_receipt_pending(receipts, bytes_of(receipt_key(slot, number, key))))
        return FAIL(SDB_IN_DOUBT, "%s is replicated, and the commit still waits for a majority",
                    r->db->path);
    if (receipts)
        status = sdb_get_copy(receipts, receipt_key(slot, number, key), value, sizeof value, &size);
    if (status != SDB_NOTFOUND) TRY(status);
    if (atomic_load(&r->db->is_follower))
        return FAIL(SDB_IN_DOUBT, "%s is replicated, and another member may have the commit",
                    r->db->path);
    sdb__wire_put(r->out, get_u64(value));
    sdb__wire_put(r->out, old_log_is_void(r->session->host));
    return sdb_sync(r->db);
}

/* ---- the commit --------------------------------------------------------------------------- */

struct guest_commit {
    struct request *r;
    sdb_txn *txn;
    unsigned flags;
    sdb_keyspace *step; /* in which it is a maintenance step, or NULL */
    uint64_t receipt, nonce;
    struct phase_request phase;
};

/* Its write lock may have passed to a handle that expects no other commit (write_lock.c). */
static bool has_died_without_lock(const struct session *session)
{
    const struct host *host = session->host;

    return session->slot && session->member && host->board &&
           !write_lock_hold(host->board, session->member) &&
           !sdb__file_lock_conflicts(host->fd, F_WRLCK, LOCKS_ALIVE, session->member);
}

static sdb_status confirm(void *context)
{
    const struct guest_commit *c = context;

    if (has_died_without_lock(c->r->session))
        return FAIL(SDB_CANCELLED, "the process that sent the commit has ended");
    return c->r->caller->confirm(c->r->caller, c->flags & COMMIT_PREPARES);
}

/* Reads the rest of the request into the transaction. */
static sdb_status take_commit(struct guest_commit *c)
{
    struct request *r = c->r;
    sdb_txn *txn = r->served->txn;
    uint64_t step;

    c->flags = (unsigned)sdb__wire_get(&r->in, COMMIT_FLAGS);
    r->session->ending_hold = c->flags & COMMIT_KEEPS_LOCK
                                  ? 0 : write_lock_hold(r->db->host->board, r->session->member);
    txn->durability = (sdb_durability)sdb__wire_get(&r->in, SDB_DURABILITY_NONE);
    c->receipt = sdb__wire_get(&r->in, RECEIPTS_MAX - 1);
    c->nonce = sdb__wire_get(&r->in, UINT64_MAX);
    step = sdb__wire_get(&r->in, UINT32_MAX);
    if (txn->flags == SDB_TXN_READ || (step && !txn->has_snapshot)) return sdb__wire_fail();
    if (step) {
        TRY(sdb__request_find(r, step, &c->step));
        r->step_keyspace = c->step;
        sdb__keyspace_hold(c->step);
    }
    if (c->flags & COMMIT_IS_PHASE) {
        c->phase.phase = (enum phase)sdb__wire_get(&r->in, PHASE_ABORT);
        c->phase.id = sdb__wire_get_bytes(&r->in, SDB_PREPARED_ID_MAX);
        c->phase.participant = (unsigned)sdb__wire_get(&r->in, PARTICIPANTS_MAX);
        c->phase.folder = sdb__wire_get_bytes(&r->in, DECISION_FOLDER_MAX);
    }
    TRY(take_reads(r, c->flags));
    TRY(sdb__serve_write(r));
    txn->writes.deletes_rows = c->flags & COMMIT_DELETES_ROWS;
    if (c->flags & COMMIT_IS_PHASE) {
        if (step || (c->phase.phase == PHASE_PREPARE ? !txn->has_snapshot
                                                     : txn->has_snapshot || txn->writes.count))
            return sdb__wire_fail();
        return sdb__phase_begin(txn, &c->phase);
    }
    if (!txn->has_snapshot && !txn->writes.count) return sdb__wire_fail();
    return add_receipt(r, txn, c->receipt, c->nonce);
}

/*
 * The steps of a model must run one after the other. A guest's step runs without the owner's step
 * lock, so it fails if another one has committed in its keyspace meanwhile.
 */
static sdb_status commit_step(sdb_txn *txn, sdb_keyspace *keyspace, struct commit_options *with)
{
    struct maintenance *m = &txn->db->maintenance;
    sdb_status status;

    sdb__maintenance_begin_step(m);
    if (keyspace_is_tombstone(keyspace)) {
        sdb_txn_abort(txn);
        status = sdb__keyspace_gone(keyspace);
    } else if (keyspace->state->step_commit > txn->snapshot.commit &&
               !MUTANT(guest_steps_overlap)) {
        sdb_txn_abort(txn);
        status = sdb__keyspace_conflict(keyspace);
    } else {
        atomic_store(&keyspace->state->has_steps, true);
        status = sdb__txn_commit_with(txn, with);
        if (with->is_done) keyspace->state->step_commit = sdb__snapshot_visible(keyspace->db);
    }
    sdb__maintenance_end_step(m);
    return status;
}

sdb_status sdb__serve_commit(struct request *r)
{
    struct guest_commit c = {.r = r, .txn = r->served->txn};
    struct commit_options with = {.confirm = confirm, .context = &c};
    sdb_txn *txn = r->served->txn;
    sdb_status status = take_commit(&c);

    r->served->txn = NULL;
    if (status != SDB_OK) {
        sdb_txn_abort(txn);
        return status;
    }
    if (c.flags & COMMIT_IS_PHASE) {
        status = sdb__phase_end(txn, &c.phase, &with, add_receipt(r, txn, c.receipt, c.nonce));
        status = sdb__txn_finish(txn, status);
    } else {
        status = c.step ? commit_step(txn, c.step, &with) : sdb__txn_commit_with(txn, &with);
    }
    if (with.is_done) r->flags |= REPLY_COMMITTED;
    /* A leader's commit returns before the thread that has applied it flushes the log. */
    return status == SDB_OK && db_is_replicated(r->db) ? sdb__host_flush_log(r->db) : status;
}

/* ---- claims and rowids -------------------------------------------------------------------- */

sdb_status sdb__serve_claim(struct request *r)
{
    const enum claim_op op = (enum claim_op)sdb__wire_get(&r->in, CLAIM_RELEASE);
    const uint64_t id = sdb__wire_get(&r->in, UINT32_MAX);
    const uint64_t savepoint = sdb__wire_get(&r->in, UINT64_MAX);
    sdb_txn *txn = r->served->txn;
    sdb_keyspace *keyspace;

    TRY(sdb__wire_finish(&r->in));
    if (txn->flags != SDB_TXN_WRITE) return sdb__wire_fail();
    if (op == CLAIM_RELEASE) {
        sdb__claims_end(txn, savepoint, false);
        return SDB_OK;
    }
    TRY(sdb__request_find(r, id, &keyspace));
    if (op == CLAIM_TEST) return sdb__claim_judge(txn, keyspace);
    txn->writes.serial = savepoint; /* which the claim records */
    return sdb__txn_claim(txn, keyspace);
}

sdb_status sdb__serve_number(struct request *r)
{
    sdb_keyspace *keyspace;
    int64_t highest;

    TRY(sdb__request_keyspace(r, &keyspace));
    highest = (int64_t)sdb__wire_get(&r->in, UINT64_MAX);
    TRY(sdb__wire_finish(&r->in));
    if (highest == INT64_MAX || r->served->txn->flags == SDB_TXN_READ) return sdb__wire_fail();
    sdb__wire_put(r->out, (uint64_t)sdb__number_next(r->served->txn, keyspace, highest));
    return SDB_OK;
}
