/* SPDX-License-Identifier: Apache-2.0 */
/*
 * forget.c: decides which created and deleted keys a transaction forgets (writeset/forgetting.h).
 *
 * A scan of the snapshot finds the next existing key, so one seek answers for all keys before that.
 *
 * If another transaction commits a forgotten key meanwhile, its value stays. Under snapshot
 * isolation that is the same as if this transaction had only found the key absent. A serializable
 * transaction adds the key to its read set, and so still conflicts.
 *
 * These deletions are kept:
 *   - KEPT_DELETIONS of them, so that a small transaction can put and delete keys as locks.
 *   - That of the first key written, so that a transaction with writes never becomes empty.
 *   - Those in the keyspace of a data model or of a sync, which rely on their conflicts.
 *   - Those that an owner replays for a guest. The guest has decided, and sent its read set.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/range.h"
#include "index/kv/core/sharing.h"
#include "index/kv/read/scan.h"
#include "index/kv/txn/txn.h"

#define KEPT_DELETIONS TUNABLE("kept_deletions", 1024, 1)

/* A guest's seek is a round trip. After the first ones, each must have answered for many keys. */
enum { GUEST_FREE_SEEKS = 64, GUEST_KEYS_PER_SEEK = 16 };

struct key_probe {
    sdb_keyspace *keyspace; /* held; NULL: `scan` is not initialized */
    struct scan scan;
    struct buffer sought; /* the key of the last seek */
    sdb_status status;    /* of that seek; SDB_INVALID before the first */
    uint64_t questions, seeks;
};

static void leave_keyspace(struct key_probe *probe)
{
    if (!probe->keyspace) return;
    sdb__scan_rest(&probe->scan);
    sdb__scan_done(&probe->scan);
    sdb__keyspace_release(probe->keyspace);
    probe->keyspace = NULL;
}

static bool enter_keyspace(struct key_probe *probe, sdb_txn *txn, uint32_t id)
{
    sdb_db *db = txn->db;

    if (probe->keyspace && probe->keyspace->tree.id == id) return true;
    leave_keyspace(probe);
    (void)pthread_mutex_lock(&db->keyspace_lock);
    probe->keyspace = sdb__keyspace_by_id(db, id);
    if (probe->keyspace) sdb__keyspace_hold(probe->keyspace);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    if (!probe->keyspace) return false;
    sdb__scan_init(&probe->scan, probe->keyspace, &txn->snapshot);
    probe->scan.gaps = &txn->snapshot_gaps;
    probe->scan.omits_values = true;
    probe->status = SDB_INVALID;
    return true;
}

static bool needs_deletions(const sdb_keyspace *keyspace)
{
    return atomic_load(&keyspace->dropped) || atomic_load(&keyspace->state->attachment) ||
           atomic_load(&keyspace->state->edit_stamps) || keyspace_is_internal(keyspace);
}

static bool is_answered(const struct key_probe *probe, struct bytes key)
{
    return probe->status >= SDB_OK && compare_keys(key, view(&probe->sought)) >= 0 &&
           (probe->status == SDB_END || compare_keys(key, view(&probe->scan.key)) <= 0);
}

/* An expired value counts as present, because only its deletion removes it before the reaper. */
static bool is_absent(struct key_probe *probe, sdb_txn *txn, struct bytes key)
{
    sdb_keyspace *keyspace = probe->keyspace;
    const bool is_remote = reads_as_guest(keyspace, &txn->snapshot);

    if (atomic_load(&keyspace->state->expiring))
        return !is_remote &&
               sdb__read_entry(keyspace, key, &txn->snapshot, 0, NULL, NULL) == SDB_NOTFOUND;
    probe->questions++;
    if (!is_answered(probe, key)) {
        if (is_remote && probe->seeks >= GUEST_FREE_SEEKS + probe->questions / GUEST_KEYS_PER_SEEK)
            return false;
        probe->seeks++;
        probe->status = sdb__buffer_set(txn->db->allocator, &probe->sought, key);
        if (probe->status == SDB_OK)
            probe->status = sdb__scan_seek(&probe->scan, view(&probe->sought), false);
    }
    return probe->status == SDB_END ||
           (probe->status == SDB_OK && compare_keys(key, view(&probe->scan.key)) < 0);
}

static bool changes_nothing(struct forgetting *f, uint32_t id, struct bytes key)
{
    if (id_is_provisional(id)) return id != CATALOG_REQUESTS;
    if (!f->probe) f->probe = sdb__mem_zalloc(f->txn->db->allocator, 1, sizeof *f->probe);
    return f->probe && enter_keyspace(f->probe, f->txn, id) &&
           !needs_deletions(f->probe->keyspace) &&
           (is_absent(f->probe, f->txn, key) || MUTANT(committed_key_forgotten));
}

/* A data model suspends the read set of a serializable transaction during its own work. */
static bool is_read_set_suspended(const sdb_txn *txn)
{
    return !txn->reads.active && ((txn->flags & SDB_TXN_SERIALIZABLE) ||
                                  (txn->db->options.flags & SDB_OPEN_SERIALIZABLE));
}

bool sdb__may_forget(struct forgetting *f, uint32_t keyspace, struct bytes key)
{
    sdb_txn *txn = f->txn;
    bool is_useless;

    if (!txn || !txn->has_snapshot || txn->session || is_read_set_suspended(txn) ||
        write_hash(keyspace, key) == f->first_hash)
        return false;
    ASIDE(is_useless = changes_nothing(f, keyspace, key));
    if (!is_useless) return false;
    if (f->kept < (uint32_t)KEPT_DELETIONS) {
        f->kept++;
        return false;
    }
    if (txn->reads.active && !MUTANT(forgotten_key_not_validated))
        sdb__reads_add(&txn->reads, keyspace, key, READ_WITH, key);
    return true;
}

void sdb__forgetting_end_pass(struct forgetting *f)
{
    if (!f->probe) return;
    leave_keyspace(f->probe);
    sdb__buffer_done(f->txn->db->allocator, &f->probe->sought);
    sdb__mem_free(f->txn->db->allocator, f->probe);
    f->probe = NULL;
}

void sdb__txn_keep_deletions(sdb_txn *txn)
{
    txn->writes.forgetting.txn = NULL;
}
