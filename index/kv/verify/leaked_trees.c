/* SPDX-License-Identifier: Apache-2.0 */
/*
 * leaked_trees.c: a mark-and-sweep collector for dropped trees that have a damaged page.
 *
 * Every id in a checkpoint has exactly one reference, and a leaked tree no longer changes. So the
 * ids that a verification reaches from no other tree belong to the leaked ones. They are freed
 * unread, together with the catalog entries, so that a checkpoint has all of that or none.
 */
#include "index/kv/core/leaked_trees.h"

#include "engine/base/status.h"
#include "engine/pager/stored.h"
#include "index/kv/core/dict.h"
#include "index/kv/core/keyspace_retire.h"
#include "index/kv/core/sharing.h"
#include "index/kv/verify/verify_run.h"

enum { DROP_KEY_SIZE = 5 };

static struct bytes dropped_entry_key(const sdb_keyspace *keyspace, uint8_t key[DROP_KEY_SIZE])
{
    key[0] = 'd';
    put_u32(key + 1, htobe32(keyspace->tree.id));
    return (struct bytes){key, DROP_KEY_SIZE};
}

static sdb_status note_presence(void *context, const struct btree_value *value)
{
    *(bool *)context = value != NULL;
    return SDB_OK;
}

static sdb_status find_leaked(sdb_db *db, const sdb_keyspace *keyspace, bool *out_leaked)
{
    uint8_t key[DROP_KEY_SIZE];

    *out_leaked = false;
    if (!keyspace->state->freed) return SDB_OK;
    return sdb__btree_get(&db->catalog, dropped_entry_key(keyspace, key), note_presence,
                          out_leaked);
}

/* Appends the root of each leaked tree as a uint64_t. The caller holds commit_lock. */
static sdb_status list_leaked_roots(sdb_db *db, struct buffer *roots)
{
    for (size_t i = 0; i < db->leaked_cuts; i++)
        TRY(sdb__buffer_append(db->allocator, roots, &db->cuts[i].root, sizeof(uint64_t)));
    for (size_t i = 0; i < db->keyspace_count; i++) {
        const sdb_keyspace *keyspace = db->keyspaces[i];
        bool is_leaked;

        TRY(find_leaked(db, keyspace, &is_leaked));
        if (is_leaked)
            TRY(sdb__buffer_append(db->allocator, roots, &keyspace->tree.root, sizeof(uint64_t)));
    }
    return SDB_OK;
}

static sdb_status mark_reachable(sdb_db *db, struct verify_run *run)
{
    sdb_status status;

    TRY(sdb__db_checkpoint(db, false));
    TRY(sdb__io_queue_new(db->io, VERIFY_BATCH, &run->queue));
    sdb__pager_pin(db->pager, &run->superblock);
    run->page_size = run->superblock.page_size;
    status = sdb__verify_checkpoint(run);
    sdb__pager_unpin(db->pager);
    sdb__io_queue_free(run->queue);
    return status;
}

static sdb_status free_unreached(sdb_db *db, const struct verify_run *run)
{
    for (uint64_t id = 1; id < run->id_limit; id++) {
        const uint64_t place = sdb__map_get(&run->map, id).place;
        struct extent extent;

        if (!place || verify_bit(run->reached, id)) continue;
        if (place_is_page(place)) {
            TRY(sdb__pager_page_drop(db->pager, id));
            continue;
        }
        TRY(sdb__pager_extent_detach(db->pager, id,
                                     run_capacity(sdb__io_cipher(db->file), place_bytes(place)),
                                     &extent));
        sdb__pager_extent_release(db->pager, &extent);
    }
    return SDB_OK;
}

static sdb_status remove_leaked_entries(sdb_db *db)
{
    while (db->leaked_cuts) {
        struct keyspace_cut *cut = &db->cuts[--db->leaked_cuts];

        TRY(sdb__keyspace_lose_cut(db, cut->root));
        *cut = db->cuts[--db->cut_count];
    }
    for (size_t i = 0; i < db->keyspace_count; i++) {
        sdb_keyspace *keyspace = db->keyspaces[i];
        uint8_t key[DROP_KEY_SIZE];
        bool is_leaked;

        TRY(find_leaked(db, keyspace, &is_leaked));
        if (!is_leaked) continue;
        TRY(sdb__btree_del(&db->catalog, dropped_entry_key(keyspace, key), sdb__btree_ignore,
                           NULL));
        sdb__keyspace_note_empty(keyspace);
        TRY(sdb__dicts_drop(db, keyspace->tree.id));
    }
    atomic_store(&db->leaked, 0);
    return SDB_OK;
}

/* Does nothing if another thread has leaked or reclaimed a tree since `marked` was listed. */
static sdb_status sweep_leaked(sdb_db *db, const struct verify_run *run,
                               const struct buffer *marked)
{
    struct buffer roots = {0};
    sdb_status status = list_leaked_roots(db, &roots);
    const bool is_current = roots.size && roots.size == marked->size &&
                            memcmp(roots.data, marked->data, roots.size) == 0;

    sdb__buffer_done(db->allocator, &roots);
    if (status != SDB_OK || !is_current) return status;
    TRY(sdb__db_alive(db));
    TRY(sdb__pager_reserve(db->pager, RESERVE_RANGE));
    db->changed = true;
    status = free_unreached(db, run);
    if (status == SDB_OK) status = remove_leaked_entries(db);
    return status == SDB_OK ? SDB_OK : sdb__db_kill(db, status);
}

sdb_status sdb__leaked_reclaim(sdb_db *db)
{
    const struct verify what = {.allocator = db->allocator, .io = db->io, .file = db->file,
                                .alone = true};
    struct verify_run run = {.what = &what};
    struct buffer roots = {0};
    sdb_status status;

    if (!atomic_load(&db->leaked) || !db_is_writable(db) || !sdb__share_hold_quietly(db))
        return SDB_OK;
    (void)pthread_mutex_lock(&db->commit_lock);
    status = list_leaked_roots(db, &roots);
    (void)pthread_mutex_unlock(&db->commit_lock);
    run.skipped_roots = (const void *)roots.data;
    run.skipped_count = roots.size / sizeof *run.skipped_roots;
    if (status == SDB_OK) status = mark_reachable(db, &run);
    if (status == SDB_OK && !run.incomplete && !run.map_damaged) {
        (void)pthread_mutex_lock(&db->commit_lock);
        status = sweep_leaked(db, &run, &roots);
        (void)pthread_mutex_unlock(&db->commit_lock);
    }
    sdb__share_release(db);
    sdb__verify_checkpoint_done(&run);
    sdb__buffer_done(db->allocator, &roots);
    return status;
}
