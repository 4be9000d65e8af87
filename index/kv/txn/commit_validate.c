/* SPDX-License-Identifier: Apache-2.0 */
/* commit_validate.c: checks a transaction against the commits since its snapshot. */
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/txn/commit.h"
#include "index/kv/txn/sequence_rows.h"
#include "index/kv/txn/txn.h"

enum { FILTERED_KEYS_MAX = 16 }; /* a larger commit counts as one that may change any key */

static inline sdb_status walk_ops(const struct write_set *w, bool omits_values,
                                  sdb_status (*fn)(void *context, const struct kv_op *op),
                                  void *context)
{
    struct write_walk walk = {.w = w, .omits_values = omits_values};
    sdb_status status;
    uint8_t *at;
    size_t size;

    while ((status = sdb__writes_next(&walk, &at, &size)) == SDB_OK) {
        const uint8_t *end = at + size;
        struct kv_op op;

        while (at < end && status == SDB_OK) {
            at += sdb__op_read(at, end, &op);
            status = fn(context, &op);
        }
        if (status != SDB_OK) break;
    }
    sdb__writes_walk_done(&walk);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__commit_each_op(const struct write_set *w,
                               sdb_status (*fn)(void *context, const struct kv_op *op),
                               void *context)
{
    return walk_ops(w, false, fn, context);
}

sdb_status sdb__commit_each_key(const struct write_set *w,
                                sdb_status (*fn)(void *context, const struct kv_op *op),
                                void *context)
{
    return walk_ops(w, true, fn, context);
}

static bool has_model(const sdb_keyspace *keyspace)
{
    return atomic_load(&keyspace->state->attachment) || atomic_load(&keyspace->state->has_steps);
}

bool sdb__keyspace_touched(const sdb_keyspace *keyspace, struct bytes lower,
                           const struct bytes *upper, uint64_t since)
{
    if (has_model(keyspace) && keyspace->state->last_user_commit <= since &&
        !MUTANT(maintenance_counts_as_change))
        return atomic_load(&keyspace->dropped) != 0;
    return atomic_load(&keyspace->dropped) || lsm_is_loaded_since(keyspace->lsm, since) ||
           sdb__versions_touched(&keyspace->db->versions, keyspace->tree.id, lower, upper, since);
}

sdb_status sdb__keyspace_conflict(const sdb_keyspace *keyspace)
{
    atomic_fetch_add_explicit(&keyspace->db->conflicts, 1, memory_order_relaxed);
    return FAIL(SDB_CONFLICT,
                "write conflict: another transaction has changed a key in keyspace \"%s\" since "
                "this one began: retry it",
                keyspace->name);
}

struct validation {
    sdb_db *db;
    const struct read_set *reads;
    const struct snapshot *own;      /* NULL for a batch */
    const struct snapshot *snapshot; /* the same, or NULL if nothing was committed since */
    uint64_t keys;                   /* for commit.keys */
    uint64_t last_put;               /* the keyspace of the previous put; UINT64_MAX: none */
    const struct write_set *writes;
};

/* The name may have been taken while the commit waited for the lock. */
static sdb_status validate_name(sdb_db *db, struct bytes name)
{
    const sdb_keyspace *taken = sdb_trie_get(db->names, (sdb_slice){name.data, name.size});

    if (!taken) taken = sdb__keyspace_unlisted(db, name);
    return taken ? FAIL(SDB_EXISTS, "keyspace \"%s\" already exists", taken->name) : SDB_OK;
}

/* Whether a commit since the snapshot has changed what the operation changes. */
static bool has_conflict(const struct validation *v, const sdb_keyspace *keyspace,
                         const struct kv_op *op)
{
    const uint64_t since = v->snapshot->commit;
    struct versions *versions = &v->db->versions;

    if (op->code == OP_MERGE && (!v->reads || op_is_sequence(op) ||
                                 !sdb__reads_may_have_seen(v->reads, op->keyspace, op->key)))
        return false; /* it combines with whatever is there */
    if (lsm_is_loaded_since(keyspace->lsm, since) && !MUTANT(load_conflicts_with_nobody))
        return true;
    if (op->code == OP_DELRANGE) /* under a keyspace lock, only maintenance steps have committed */
        return !(keyspace->state->claim.by == v->snapshot && has_model(keyspace)) &&
               sdb__versions_touched(versions, op->keyspace, op->key, op_upper(op), since);
    return !op->superseded && !MUTANT(conflict_not_noticed) &&
           sdb__versions_changed(versions, op->keyspace, op->key, since) &&
           !keyspace_is_internal(keyspace); /* a receipt replaces one of an earlier commit */
}

static sdb_status validate_op(void *context, const struct kv_op *op)
{
    struct validation *v = context;
    const sdb_keyspace *keyspace;

    if (v->keys != UINT64_MAX) v->keys |= sdb__snapshot_key(op->keyspace, op->key);
    /* Without a commit to conflict with, a put needs only its keyspace, which has passed. */
    if (op->keyspace == v->last_put && !v->snapshot && op->code == OP_PUT) return SDB_OK;
    if (op->code == OP_PUT) v->last_put = op->keyspace;
    if (op->code == OP_MAKE) return validate_name(v->db, op->key);
    keyspace = sdb__keyspace_by_id(v->db, op->keyspace);
    if (!keyspace && !id_is_provisional(op->keyspace) &&
        (op->code == OP_TTL || writes_change_catalog(v->writes)))
        return SDB_OK; /* this commit creates it */
    if (keyspace && v->own) TRY(sdb__claim_judge_locked(keyspace, v->own));
    if (!keyspace || atomic_load(&keyspace->dropped))
        return FAIL(SDB_NOTFOUND, "keyspace \"%s\" has been dropped",
                    keyspace ? keyspace->name : "?");
    if (op->code == OP_LOAD) { /* it replaces whatever is there */
        v->keys = UINT64_MAX;
        return SDB_OK;
    }
    return v->snapshot && has_conflict(v, keyspace, op) ? sdb__keyspace_conflict(keyspace) : SDB_OK;
}

/* The transaction has found the name free, so any keyspace that has it now is new. */
static sdb_status validate_name_guard(sdb_db *db, struct bytes name)
{
    const sdb_keyspace *taken = sdb_trie_get(db->names, (sdb_slice){name.data, name.size});

    if (!taken || MUTANT(name_guard_ignored)) return SDB_OK;
    atomic_fetch_add_explicit(&db->conflicts, 1, memory_order_relaxed);
    return FAIL(SDB_CONFLICT, "keyspace \"%s\" has been created since this transaction began: "
                "retry it", taken->name);
}

/* Refuses a serializable transaction that read what was changed meanwhile. */
static sdb_status validate_reads(sdb_db *db, const struct read_set *reads, uint64_t snapshot)
{
    const struct read_range *range = NULL;
    struct read_view v;

    ASSERT_HELD(&db->commit_lock);
    if (db->last_user_commit <= snapshot) return SDB_OK;
    if (reads->everything) {
        atomic_fetch_add_explicit(&db->conflicts, 1, memory_order_relaxed);
        return FAIL(SDB_CONFLICT, "this transaction has read too much to track its read set, and "
                                  "another one has committed since it began: retry it");
    }
    while ((range = sdb__reads_next(reads, range, &v)) != NULL) {
        const sdb_keyspace *keyspace = sdb__keyspace_by_id(db, v.keyspace);

        if (v.keyspace == CATALOG_NAME_GUARDS) TRY(validate_name_guard(db, v.lower));
        if (id_is_provisional(v.keyspace) || MUTANT(read_ranges_not_validated)) continue;
        if (sdb__keyspace_touched(keyspace, v.lower, v.has_upper ? &v.upper : NULL, snapshot)) {
            atomic_fetch_add_explicit(&db->conflicts, 1, memory_order_relaxed);
            return FAIL(SDB_CONFLICT,
                        "another transaction has changed what this one read in keyspace \"%s\" "
                        "since it began: retry it",
                        keyspace->name);
        }
    }
    return SDB_OK;
}

static sdb_status validate_writes(struct validation *v, const struct write_set *w)
{
    if (v->keys != UINT64_MAX) return sdb__commit_each_key(w, validate_op, v);
    /* Such a batch can only fail because its keyspace was dropped. */
    if (!v->own && writes_have_one_keyspace(w) && sdb__keyspace_by_id(v->db, w->id_ones))
        return MUTANT(one_keyspace_batch_not_validated)
                   ? SDB_OK
                   : validate_op(v, &(struct kv_op){.code = OP_PUT, .keyspace = w->id_ones});
    /* Without a commit since a transaction began, the keyspaces that it changed still exist. */
    if (w->indexed && v->own && !v->snapshot && !v->db->claims) return SDB_OK;
    return sdb__commit_each_key(w, validate_op, v);
}

sdb_status sdb__commit_validate(sdb_db *db, const struct write_set *w, const struct read_set *reads,
                                const struct snapshot *snapshot, uint64_t *out_keys)
{
    const bool has_any_key =
        w->count > FILTERED_KEYS_MAX || (w->range_ops && !MUTANT(range_counts_as_one_key));
    struct validation v = {db, reads, snapshot, snapshot, .keys = has_any_key ? UINT64_MAX : 0,
                           .last_put = UINT64_MAX, .writes = w};

    ASSERT_HELD(&db->commit_lock);
    if (snapshot && snapshot->commit == db->last_commit) v.snapshot = NULL;
    if (w->merges && (v.snapshot || !snapshot || db_is_replicated(db)))
        TRY(sdb__sequence_redirect(db, w, snapshot));
    if (v.snapshot && reads && reads->active) TRY(validate_reads(db, reads, v.snapshot->commit));
    if (v.snapshot && reads && reads->guards)
        TRY(validate_reads(db, reads->guards, v.snapshot->commit));
    TRY(validate_writes(&v, w));
    *out_keys = v.keys;
    return db->prepared.is_active ? sdb__prepared_validate(db, w, reads, snapshot) : SDB_OK;
}

sdb_status sdb__commit_check_versions(sdb_db *db, const struct write_set *w)
{
    ASSERT_HELD(&db->commit_lock);
    if (atomic_load_explicit(&db->versions.bytes, memory_order_relaxed) <=
            db->options.version_bytes ||
        sdb__prepared_is_finishing(db, w) || sdb__versions_spill(db) == SDB_OK)
        return SDB_OK;
    return sdb__status_add(SDB_LIMIT, "old versions cannot be spilled, and exceed version_bytes: "
                           "free disk space, or end long-running readers");
}

sdb_status sdb__commit_resolve_merges(sdb_db *db, const struct write_set *w, bool keeps_appends,
                                      struct write_set *merged)
{
    ASSERT_HELD(&db->commit_lock);
    if (w->spill)
        sdb__writes_may_spill(merged, db->pager, db->options.txn_memory_bytes, &db->spilled_bytes);
    TRY(sdb__merge_resolve(db, w, keeps_appends, merged));
    return sdb__writes_settle(merged);
}

sdb_status sdb__commit_reads(sdb_db *db, const struct commit_options *options)
{
    const struct snapshot *snapshot = options->snapshot;
    sdb_status status;

    sdb__commit_lock(db);
    status = sdb__db_alive(db);
    if (status == SDB_OK && snapshot->commit != db->last_commit)
        status = validate_reads(db, options->reads, snapshot->commit);
    if (status == SDB_OK && db->prepared.is_active)
        status = sdb__prepared_validate(db, NULL, options->reads, snapshot);
    if (status == SDB_OK && options->confirm) status = options->confirm(options->context);
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}
