/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prepared_locks.c: validates commits against the locks of prepared transactions.
 *
 * A write conflicts with both kinds of lock, so what a prepared transaction was validated against
 * stays true. A tracked read conflicts with a write lock, because the prepared transaction may
 * already have committed in another database. Each key costs two searches per prepared transaction.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/takeover.h"
#include "index/kv/prepared/prepared_txn.h"
#include "index/kv/replication/replication_state.h"
#include "index/kv/txn/commit.h"
#include "index/kv/txn/sequence_rows.h"

struct lock_check {
    sdb_db *db;
    bool is_batch;
};

static sdb_status fail_locked(const struct lock_check *c, const struct prepared_txn *p, uint32_t id)
{
    const sdb_keyspace *keyspace = sdb__keyspace_by_id(c->db, id);
    const bool may_retry = !c->is_batch || (p->participant && !db_is_replicated(c->db));

    atomic_fetch_add_explicit(&c->db->conflicts, 1, memory_order_relaxed);
    return FAIL(may_retry ? SDB_CONFLICT : SDB_BUSY,
                "the prepared transaction \"%s\" holds a lock in \"%s\": retry after it is "
                "committed or rolled back", p->info.id, keyspace ? keyspace->name : c->db->path);
}

static sdb_status check_range(const struct lock_check *c, bool writes, uint32_t id,
                              struct bytes lower, enum read_end end, struct bytes upper)
{
    for (const struct prepared_txn *p = c->db->prepared.first; p; p = p->next)
        if (p->holds_locks && (sdb__reads_overlap(&p->write_locks, id, lower, end, upper) ||
                               (writes && !MUTANT(prepared_reads_not_locked) &&
                                sdb__reads_overlap(&p->read_locks, id, lower, end, upper))))
            return fail_locked(c, p, id);
    return SDB_OK;
}

static bool locks_key(const struct read_set *locks, uint32_t id, struct bytes key)
{
    return sdb__reads_overlap(locks, id, key, READ_WITH, key);
}

/* A range that only happens to contain the key also contains the next one. */
static bool only_raises(const struct prepared_txn *p, uint32_t id)
{
    static const uint8_t next[2];

    return locks_key(&p->read_locks, id, RAISES_ONLY_KEY) &&
           !locks_key(&p->read_locks, id, (struct bytes){next, sizeof next});
}

/* Outside the slots, two new rows with the same rowid may be those of different tables. */
static bool commutes_with_raises(const struct kv_op *op)
{
    return op_is_sequence(op) && op->key.size == sizeof(uint64_t) &&
           (!op_creates_sequence(op) || rowid_of_key(op->key) / SEQUENCE_SLOTS == 1);
}

static sdb_status check_raise(const struct lock_check *c, const struct kv_op *op)
{
    for (const struct prepared_txn *p = c->db->prepared.first; p; p = p->next)
        if (p->holds_locks && (locks_key(&p->read_locks, op->keyspace, op->key) ||
                               (locks_key(&p->write_locks, op->keyspace, op->key) &&
                                !only_raises(p, op->keyspace))))
            return fail_locked(c, p, op->keyspace);
    return SDB_OK;
}

static sdb_status check_op(void *context, const struct kv_op *op)
{
    const struct lock_check *c = context;
    const sdb_keyspace *keyspace = sdb__keyspace_by_id(c->db, op->keyspace);
    const struct bytes none = {NULL, 0};

    if (!keyspace || keyspace_is_internal(keyspace)) return SDB_OK;
    if (op_is_sequence(op) && op->superseded) return SDB_OK; /* its key was not redirected */
    if (commutes_with_raises(op)) return check_raise(c, op);
    switch (op->code) {
    case OP_PUT:
    case OP_DEL:
    case OP_MERGE: return check_range(c, true, op->keyspace, op->key, READ_WITH, op->key);
    case OP_DELRANGE:
        return check_range(c, true, op->keyspace, op->key,
                           op_upper(op) ? READ_WITHOUT : READ_TO_END, op->value);
    case OP_DROP:
    case OP_LOAD: return check_range(c, true, op->keyspace, none, READ_TO_END, none);
    default: return SDB_OK;
    }
}

static sdb_status check_reads(const struct lock_check *c, const struct read_set *reads)
{
    const struct read_range *range = NULL;
    struct read_view v;

    if (!reads || !reads->active) return SDB_OK;
    for (const struct prepared_txn *p = c->db->prepared.first; reads->everything && p; p = p->next)
        if (p->holds_locks && p->info.changes) return fail_locked(c, p, 0);
    while ((range = sdb__reads_next(reads, range, &v)) != NULL)
        TRY(check_range(c, false, v.keyspace, v.lower, v.has_upper ? READ_WITHOUT : READ_TO_END,
                        v.upper));
    return SDB_OK;
}

/* Refuses now what would fail the commit. Merges will meet the same values, which are locked. */
static sdb_status check_can_commit(sdb_db *db, const struct write_set *writes)
{
    struct write_set merged;
    sdb_status status = SDB_OK;

    TRY(sdb__commit_check_versions(db, writes));
    if (!writes->merges) return SDB_OK;
    sdb__writes_init(&merged, db->allocator, false);
    if (writes->spill)
        sdb__writes_may_spill(&merged, db->pager, writes->limit_bytes, &db->spilled_bytes);
    status = sdb__merge_resolve(db, writes, false, &merged);
    if (status == SDB_OK && db_is_replicated(db) &&
        writes->bytes + merged.bytes > atomic_load(&db->replication)->options.commit_max_bytes)
        status = FAIL(SDB_LIMIT, "the merged values exceed the size of a replicated commit");
    sdb__writes_done(&merged);
    return status;
}

static sdb_status validate_prepare(sdb_db *db, struct prepared_txn *p, const struct read_set *reads,
                                   const struct snapshot *snapshot)
{
    const struct prepared_txn *other;

    p->holds_locks = false; /* a leader may validate a commit again */
    other = sdb__prepared_find(db, bytes_of_text(p->info.id));
    if (other)
        return FAIL(other->running ? SDB_BUSY : SDB_EXISTS,
                    "transaction identifier \"%s\" is already in use", p->info.id);
    TRY(sdb__commit_validate(db, &p->original, reads, snapshot, &(uint64_t){0}));
    if (db_is_replicated(db))
        TRY(sdb__pending_validate(atomic_load(&db->replication), &p->original, reads, snapshot));
    TRY(check_can_commit(db, &p->original));
    p->holds_locks = true;
    return SDB_OK;
}

sdb_status sdb__prepared_validate(sdb_db *db, const struct write_set *writes,
                                  const struct read_set *reads, const struct snapshot *snapshot)
{
    struct lock_check c = {db, !snapshot};
    struct prepared_txn *own;

    TRY(sdb__prepared_refresh(db));
    own = sdb__prepared_running(db, writes);
    if (own && own->phase == PHASE_PREPARE) return validate_prepare(db, own, reads, snapshot);
    if (own && !own->is_stored)
        return FAIL(SDB_NOTFOUND, "another leader has finished the prepared transaction \"%s\"",
                    own->info.id);
    if (own) return SDB_OK;
    if (snapshot && reads) {
        TRY(check_reads(&c, reads));
        TRY(check_reads(&c, reads->guards));
    }
    return writes ? sdb__commit_each_op(writes, check_op, &c) : SDB_OK;
}

sdb_status sdb__prepared_check_claim(const sdb_keyspace *keyspace)
{
    const struct lock_check c = {keyspace->db, false};
    const struct bytes none = {NULL, 0};

    TRY(sdb__prepared_refresh(c.db));
    return check_range(&c, true, keyspace->tree.id, none, READ_TO_END, none);
}

void sdb__prepared_each_claim(const sdb_db *db, const struct write_set *writes,
                              void (*fn)(const sdb_keyspace *keyspace))
{
    const struct prepared_txn *p = sdb__prepared_running(db, writes);

    for (size_t i = 0; p && p->phase != PHASE_PREPARE && i < p->keyspace_count; i++)
        if (p->keyspaces[i].is_claimed && p->keyspaces[i].keyspace) fn(p->keyspaces[i].keyspace);
}

/* Other members could not apply a commit that exceeds the limit, so a leader observes it. */
bool sdb__prepared_is_finishing(const sdb_db *db, const struct write_set *writes)
{
    const struct prepared_txn *p = sdb__prepared_running(db, writes);

    return p && p->phase != PHASE_PREPARE && !db_is_replicated(db);
}

bool sdb__prepared_is_fenced(const sdb_txn *step)
{
    sdb_db *db = step->db;
    bool is_fenced;

    if (!atomic_load(&db->prepared.keyspace)) return false;
    sdb__commit_lock(db);
    is_fenced =
        sdb__prepared_refresh(db) != SDB_OK || db->prepared.fence_ended > step->snapshot.commit;
    for (const struct prepared_txn *p = db->prepared.first; p; p = p->next)
        is_fenced |= p->has_fence;
    (void)pthread_mutex_unlock(&db->commit_lock);
    return is_fenced && !MUTANT(prepared_fence_ignored);
}
