/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prepared_table.c: the list of a database's prepared transactions, which caches their headers.
 *
 * A phase that succeeds updates the list itself. Anything else that may change the records, such as
 * recovery, another member's commit or a failed phase, marks it stale, and its next use reloads it.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/sharing.h"
#include "index/kv/prepared/prepared_txn.h"
#include "index/kv/read/scan.h"
#include "index/kv/txn/commit.h"

/* ---- the list ----------------------------------------------------------------------------- */

/* Counters start from the committed data, and would otherwise return the transaction's ids. */
static void reserve_ids(sdb_db *db, const struct prepared_txn *p)
{
    if (MUTANT(prepared_ids_reused)) return;
    if (p->schema_version) (void)sdb__db_next_schema(db, p->schema_version - 1);
    for (size_t i = 0; i < p->keyspace_count; i++) {
        const struct prepared_keyspace *k = &p->keyspaces[i];

        if (!k->keyspace) continue;
        if (atomic_load(&k->keyspace->state->number) < k->last_rowid)
            atomic_store(&k->keyspace->state->number, k->last_rowid);
        for (unsigned j = 0; j < KEYSPACE_COUNTERS; j++)
            (void)sdb__share_counter(k->keyspace, j, COUNTER_RAISE, k->counters[j]);
    }
}

void sdb__prepared_add(sdb_db *db, struct prepared_txn *p)
{
    struct prepared_txn **link = &db->prepared.first;

    while (*link && strcmp((*link)->info.id, p->info.id) < 0) link = &(*link)->next;
    p->next = *link;
    *link = p;
    db->prepared.is_active = true;
    atomic_fetch_add(&db->prepared.count, 1);
    atomic_fetch_add(&db->numbering, 1); /* it counts as an open transaction that has rowids */
    reserve_ids(db, p);
}

void sdb__prepared_remove(sdb_db *db, struct prepared_txn *p)
{
    struct prepared_txn **link = &db->prepared.first;

    while (*link != p) link = &(*link)->next;
    *link = p->next;
    for (size_t i = 0; p->holds_locks && i < p->keyspace_count; i++) {
        sdb_keyspace *keyspace = p->keyspaces[i].keyspace;

        if (keyspace && p->keyspaces[i].is_claimed && !MUTANT(prepared_claim_forgotten))
            keyspace->state->claim.ended = db->last_commit;
    }
    if (p->has_fence) db->prepared.fence_ended = db->last_commit;
    db->prepared.is_active = db->prepared.first || db->prepared.is_stale;
    atomic_fetch_sub(&db->prepared.count, 1);
    atomic_store(&db->numbered, db->last_commit);
    atomic_fetch_sub(&db->numbering, 1);
    sdb__prepared_free(db, p);
}

void sdb__prepared_done(sdb_db *db)
{
    while (db->prepared.first) sdb__prepared_remove(db, db->prepared.first);
}

bool sdb__db_has_prepared(const sdb_db *db)
{
    return atomic_load(&db->prepared.count) && !MUTANT(prepared_keyspace_swept);
}

struct prepared_txn *sdb__prepared_find(const sdb_db *db, struct bytes id)
{
    struct prepared_txn *p = db->prepared.first;

    while (p && !(p->holds_locks && compare_keys(bytes_of_text(p->info.id), id) == 0)) p = p->next;
    return p;
}

struct prepared_txn *sdb__prepared_running(const sdb_db *db, const struct write_set *writes)
{
    struct prepared_txn *p = writes ? db->prepared.first : NULL;

    while (p && p->running != writes) p = p->next;
    return p;
}

/* ---- reloading ---------------------------------------------------------------------------- */

static sdb_status load_header(sdb_db *db, struct bytes id, struct bytes header)
{
    struct prepared_txn *p = sdb__prepared_find(db, id);
    sdb_status status;

    if (p && compare_bytes(p->header.data, p->header.size, header.data, header.size) == 0) {
        p->is_stored = true;
        return SDB_OK;
    }
    if (id.size > SDB_PREPARED_ID_MAX || sdb__keyspace_judge_name(id) ||
        atomic_load(&db->prepared.count) >= 4 * SDB_PREPARED_MAX)
        return FAIL(SDB_CORRUPT, "%s: the list of prepared transactions is corrupt: restore a "
                    "backup", db->path);
    p = sdb__prepared_new(db, id);
    if (!p) return SDB_NOMEM;
    status = sdb__prepared_decode(db, p, header);
    p->is_stored = p->holds_locks = true;
    if (status == SDB_OK) sdb__prepared_add(db, p);
    else sdb__prepared_free(db, p);
    return status;
}

/* Loads all headers, or stops at the first with SDB_EXISTS. They are the last keys. */
static sdb_status scan_headers(sdb_db *db, bool loads)
{
    static const uint8_t first = KEY_HEADER;
    const struct snapshot newest = {.commit = db->last_commit};
    struct buffer large = {0};
    struct gaps *gaps = NULL;
    struct bytes header;
    struct scan scan;
    sdb_status status;

    sdb__scan_init(&scan, atomic_load(&db->prepared.keyspace), &newest);
    scan.gaps = &gaps;
    status = sdb__scan_seek(&scan, (struct bytes){&first, 1}, false);
    while (status == SDB_OK && scan.key.size && scan.key.data[0] == KEY_HEADER) {
        status = loads ? sdb__scan_value(&scan, &large, &header) : SDB_EXISTS;
        if (status == SDB_OK)
            status = load_header(db, (struct bytes){scan.key.data + 1, scan.key.size - 1}, header);
        if (status == SDB_OK) status = sdb__scan_next(&scan);
    }
    sdb__scan_done(&scan);
    sdb__gaps_clear(&gaps);
    sdb__buffer_done(db->allocator, &large);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__prepared_refresh(sdb_db *db)
{
    if (!db->prepared.is_stale) return SDB_OK;
    for (struct prepared_txn *p = db->prepared.first; p; p = p->next) {
        p->is_stored = false;
        p->was_reloaded = true;
    }
    if (!MUTANT(participant_forgets_prepare)) TRY(scan_headers(db, true));
    for (struct prepared_txn *p = db->prepared.first, *next; p; p = next) {
        next = p->next;
        if (!p->is_stored && !p->running) sdb__prepared_remove(db, p);
    }
    db->prepared.is_stale = false;
    db->prepared.is_active = db->prepared.first != NULL;
    return SDB_OK;
}

sdb_status sdb__prepared_load(sdb_db *db)
{
    sdb_status status;

    if (!atomic_load(&db->prepared.keyspace)) return SDB_OK;
    sdb__commit_lock(db);
    status = sdb__prepared_refresh(db);
    (void)pthread_mutex_unlock(&db->commit_lock);
    /* The rest stays readable. The list stays stale, so every commit reports the damage. */
    return status == SDB_CORRUPT ? SDB_OK : status;
}

sdb_status sdb_prepared_next(sdb_db *db, const char *after, sdb_prepared_info *out_info)
{
    const struct prepared_txn *p;
    sdb_status status;

    if (!db || !out_info || out_info->size < sizeof *out_info)
        return FAIL(SDB_INVALID, "sdb_prepared_next: an argument is NULL, or size is not set");
    TRY(sdb__db_alive(db));
    if (!sdb__share_stay_local(db))
        return GUEST_ADMIN(db, ADMIN_PREPARED_NEXT, .name = after, .result = out_info);
    sdb__commit_lock(db);
    status = sdb__prepared_refresh(db);
    for (p = db->prepared.first; p; p = p->next)
        if (p->is_stored && (!after || strcmp(p->info.id, after) > 0)) break;
    if (status == SDB_OK && p) sdb__mem_give(out_info, &p->info, sizeof p->info);
    (void)pthread_mutex_unlock(&db->commit_lock);
    db_leave(db);
    return status == SDB_OK && !p ? SDB_END : status;
}

/* ---- the feature bit ---------------------------------------------------------------------- */

static bool needs_feature(sdb_db *db)
{
    sdb_status status;

    for (const struct prepared_txn *p = db->prepared.first; p; p = p->next)
        if (p->running) return true;
    ASIDE(status = scan_headers(db, false));
    return status != SDB_OK;
}

void sdb__prepared_checkpoint(sdb_db *db, bool may_clear, struct superblock *state)
{
    if (!atomic_load(&db->prepared.keyspace)) return;
    if (needs_feature(db)) {
        state->features |= FEATURE_PREPARED;
        sdb__pager_need_feature(db->pager, FEATURE_PREPARED);
    } else if (may_clear) {
        db->changed |= (state->features & FEATURE_PREPARED) != 0;
        db->prepared.is_marked = false;
        state->features &= ~(uint32_t)FEATURE_PREPARED;
        sdb__pager_drop_feature(db->pager, FEATURE_PREPARED);
    }
}

/* The caller's running phase, or the apply lock, keeps the need from ending meanwhile. */
sdb_status sdb__prepared_mark_file(sdb_db *db)
{
    bool is_needed;

    sdb__commit_lock(db);
    is_needed = !db->prepared.is_marked && !db->is_memory && needs_feature(db);
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (!is_needed || MUTANT(prepared_file_not_marked)) return SDB_OK;
    TRY(sdb__db_need_feature(db, FEATURE_PREPARED));
    sdb__commit_lock(db);
    db->prepared.is_marked = needs_feature(db);
    (void)pthread_mutex_unlock(&db->commit_lock);
    return SDB_OK;
}
