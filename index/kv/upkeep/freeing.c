/* SPDX-License-Identifier: Apache-2.0 */
/*
 * freeing.c: the pages of dropped keyspaces, and of what deleted ranges cut off, given back.
 *
 * Idea: a tree that nobody reads any more is taken apart from its end backwards, a few hundred
 * pages at a time, so that what is left is a tree after every step. Its catalog entry, which is all
 * that leads to it, goes with the last page.
 *
 *     dropped, or cut off → unfreed ──a step──→ … ──a step──→ gone
 *                              └──a page of it cannot be read──→ leaked, until the next open
 *
 * Where a page is damaged the way ends. What is in front of it could be reached only by doubting
 * the rest of the tree too, and a page that is freed wrongly is somebody else's. So the rest stays
 * as it is, with its entry: nothing uses it, `sdb check` names the damage, and no data is lost,
 * only the space, until sdb__leaked_reclaim has read the whole file. It is tried again when
 * the database is opened again, since what could not be read may have been the disk's fault; that
 * costs reading a path of the tree, and no checkpoint.
 *
 * Invariants: I1 a dropped keyspace's pages are freed only when no snapshot is older than its drop,
 *   and its entry "d" goes with the last. I2 so are those of a subtree that was cut off, but at
 *   once: no snapshot was open then; its entry is "c". I3 a step that ends at damage has changed
 *   nothing (sdb__btree_free_some). I4 a keyspace's dictionaries outlive all of its pages, leaked
 *   ones as well.
 * Costs: a step holds commit_lock. Not here: how a tree is taken apart (index/btree/btree_write.c).
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/core/dict.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/keyspace_retire.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"

/* "d" + id of a keyspace (u32), or "c" + page id (u64), big-endian. */
struct entry_key {
    uint8_t data[9];
    size_t size;
};

static struct bytes bytes_of(const struct entry_key *key)
{
    return (struct bytes){key->data, key->size};
}

static struct entry_key drop_key(uint32_t id)
{
    struct entry_key key = {{'d'}, 5};

    put_u32(key.data + 1, htobe32(id));
    return key;
}

static struct entry_key cut_key(uint64_t root)
{
    struct entry_key key = {{'c'}, 9};

    put_u64(key.data + 1, htobe64(root));
    return key;
}

/* ---- what was cut off --------------------------------------------------------------------- */

sdb_status sdb__keyspace_note_cut(sdb_db *db, const struct btree *tree)
{
    TRY(sdb__mem_reserve(db->allocator, &db->cuts, &db->cut_capacity, db->cut_count + 1,
                         sizeof *db->cuts));
    db->cuts[db->cut_count++] = (struct keyspace_cut){tree->root, tree->id, tree->plain};
    atomic_fetch_add(&db->unfreed, 1);
    return SDB_OK;
}

sdb_status sdb__keyspace_keep_load(sdb_db *db, const struct btree *tree, uint64_t load)
{
    struct entry_key key = cut_key(tree->root);
    uint8_t data[CUT_MOST] = {[4] = tree->plain};
    struct btree_value value = {.data = {data, load ? CUT_MOST : tree->plain ? 5 : 4}};

    put_u32(data, tree->id);
    put_u64(data + 5, load);
    return sdb__btree_put(&db->catalog, bytes_of(&key), &value, sdb__btree_ignore, NULL);
}

sdb_status sdb__keyspace_keep_cut(sdb_db *db, const struct btree *tree)
{
    return sdb__keyspace_keep_load(db, tree, 0);
}

sdb_status sdb__keyspace_lose_cut(sdb_db *db, uint64_t root)
{
    struct entry_key key = cut_key(root);

    return sdb__btree_del(&db->catalog, bytes_of(&key), sdb__btree_ignore, NULL);
}

static sdb_status must_be_of_load(void *context, const struct btree_value *value)
{
    const uint64_t *load = context;

    return value && value->data.size == CUT_MOST && get_u64(value->data.data + 5) == *load
               ? SDB_OK : SDB_NOTFOUND;
}

sdb_status sdb__keyspace_reclaim_cut(sdb_db *db, uint64_t root, uint64_t load)
{
    struct entry_key key = cut_key(root);
    size_t at = 0;

    TRY(sdb__btree_del(&db->catalog, bytes_of(&key), must_be_of_load, &load));
    while (at < db->cut_count && db->cuts[at].root != root) at++;
    if (at == db->cut_count) return SDB_OK;
    db->cuts[at] = db->cuts[--db->cut_count]; /* only in recovery, where none is leaked yet */
    atomic_fetch_sub(&db->unfreed, 1);
    return SDB_OK;
}

sdb_status sdb__keyspace_keep_cuts(sdb_db *db, size_t first)
{
    for (size_t i = first; i < db->cut_count; i++) {
        const struct keyspace_cut *cut = &db->cuts[i];
        const struct btree tree = {.id = cut->id, .root = cut->root, .plain = cut->plain};

        TRY(sdb__keyspace_keep_cut(db, &tree));
    }
    return SDB_OK;
}

/* ---- steps -------------------------------------------------------------------------------- */

enum outcome { MORE, FREED, LEAKED };

/* Frees some of a tree that nobody uses; its catalog entry goes with the last page. */
static sdb_status free_step(sdb_db *db, const struct btree *tree, const struct entry_key *key,
                            enum outcome *out)
{
    bool done = false;
    sdb_status status;

    TRY(sdb__db_alive(db));
    TRY(sdb__pager_reserve(db->pager, 64));
    status = sdb__btree_free_some(tree, &done);
    if (status == SDB_OK) db->changed = true;
    *out = done ? FREED : MORE;
    if ((status == SDB_CORRUPT || status == SDB_IO) && !done && !MUTANT(leaked_tree_kills)) {
        *out = LEAKED;
        atomic_fetch_add(&db->leaked, 1);
        atomic_fetch_sub(&db->unfreed, 1);
        return SDB_OK;
    }
    if (status == SDB_OK && done)
        status = sdb__btree_del(&db->catalog, bytes_of(key), sdb__btree_ignore, NULL);
    if (status != SDB_OK) return sdb__db_kill(db, status);
    if (done) atomic_fetch_sub(&db->unfreed, 1);
    return SDB_OK;
}

/*
 * Is there more to come of a dropped keyspace, or to go before its own tree? Its dictionaries are
 * needed until then.
 */
static bool is_early(const sdb_db *db, const sdb_keyspace *keyspace)
{
    const struct lsm *lsm = keyspace->lsm;

    if (lsm && (lsm->newest->count || lsm->newest->older)) return true;
    if (lsm && lsm->loads && !MUTANT(dictionary_goes_before_a_load_ends)) return true;
    for (size_t i = db->leaked_cuts; i < db->cut_count; i++)
        if (db->cuts[i].id == keyspace->tree.id) return true;
    return false;
}

/* Does a keyspace have pages that stay, which its dictionaries may have packed? */
static bool is_needed(const sdb_db *db, uint32_t id)
{
    for (size_t i = 0; i < db->leaked_cuts; i++)
        for (size_t j = 0; db->cuts[i].id == id && j < db->dict_count; j++)
            if (db->dicts[j].keyspace == id) return true;
    return false;
}

/* Frees a step of a dropped keyspace. *out_done: there is no more to do. */
static sdb_status free_dropped(sdb_db *db, sdb_keyspace *keyspace, bool *out_done)
{
    struct entry_key key = drop_key(keyspace->tree.id);
    enum outcome outcome = LEAKED;
    sdb_status status;

    *out_done = true;
    if (keyspace->state->freed || keyspace_is_tombstone(keyspace)) return sdb__db_alive(db);
    if (is_early(db, keyspace)) return sdb__db_alive(db);
    if (is_needed(db, keyspace->tree.id)) {
        atomic_fetch_add(&db->leaked, 1);
        atomic_fetch_sub(&db->unfreed, 1);
    } else {
        TRY(free_step(db, &keyspace->tree, &key, &outcome));
    }
    *out_done = keyspace->state->freed = outcome != MORE;
    if (outcome != FREED) return SDB_OK;
    sdb__keyspace_note_empty(keyspace);
    status = sdb__dicts_drop(db, keyspace->tree.id);
    return status == SDB_OK ? SDB_OK : sdb__db_kill(db, status);
}

/* Frees a step of what was cut off last. SDB_END: nothing can be, or it is of another one. */
static sdb_status free_cut(sdb_db *db, const sdb_keyspace *of)
{
    struct btree tree = {.pager = db->pager};
    struct keyspace_cut *last, swapped;
    enum outcome outcome;
    struct entry_key key;

    if (db->cut_count == db->leaked_cuts) return SDB_END;
    last = &db->cuts[db->cut_count - 1];
    if (of && last->id != of->tree.id) return SDB_END;
    tree.root = last->root;
    tree.id = last->id;
    tree.plain = last->plain;
    key = cut_key(tree.root);
    TRY(free_step(db, &tree, &key, &outcome));
    if (outcome == FREED) db->cut_count--;
    if (outcome != LEAKED) return SDB_OK;
    swapped = *last;
    *last = db->cuts[db->leaked_cuts];
    db->cuts[db->leaked_cuts++] = swapped;
    return SDB_OK;
}

/* ---- all of it ---------------------------------------------------------------------------- */

/* A mutex is taken again before whoever waits for it is awake: he would wait for all steps. */
static void end_step(sdb_db *db)
{
    enum { WAKING_NS = 50000 };

    (void)pthread_mutex_unlock(&db->commit_lock);
    if (atomic_load(&db->commits_waiting)) sdb__clock_sleep_ns(WAKING_NS);
}

/* Frees all that was cut off; `of` NULL: whatever keyspace. */
static sdb_status free_cuts(sdb_db *db, const sdb_keyspace *of)
{
    sdb_status status = SDB_OK;

    while (status == SDB_OK) {
        (void)pthread_mutex_lock(&db->commit_lock);
        status = free_cut(db, of);
        end_step(db);
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status free_keyspace(sdb_db *db, sdb_keyspace *keyspace)
{
    sdb_status status = SDB_OK;

    for (bool done = false; status == SDB_OK && !done;) {
        (void)pthread_mutex_lock(&db->commit_lock);
        status = free_dropped(db, keyspace, &done);
        end_step(db);
    }
    return status;
}

static bool has_dropped_pages(const sdb_keyspace *keyspace)
{
    return atomic_load(&keyspace->dropped) && !keyspace->state->is_empty;
}

static sdb_status free_all(sdb_db *db)
{
    sdb_keyspace *k = NULL;
    sdb_status status = SDB_OK;
    uint64_t oldest;

    if (atomic_load(&db->unfreed) == 0 || !db_is_writable(db)) return SDB_OK;
    /*
     * Asked first: a keyspace that was dropped by then has no part that is cut off later, and goes
     * after those that were. Its dictionaries go with it.
     */
    oldest = sdb__snapshot_oldest(db);
    TRY(free_cuts(db, NULL));
    while (status == SDB_OK && (k = sdb__keyspace_hold_next(db, k, has_dropped_pages)) != NULL)
        if (atomic_load(&k->dropped) <= oldest) status = free_keyspace(db, k);
    sdb__keyspace_release(k);
    return status;
}

/* Hands over the tables that nobody reads any more, of dropped keyspaces all. */
static void release_tables(sdb_db *db)
{
    uint64_t oldest = sdb__snapshot_oldest(db);

    (void)pthread_mutex_lock(&db->commit_lock);
    for (size_t i = 0; i < db->keyspace_count; i++) { /* it changes under commit_lock only */
        sdb_keyspace *keyspace = db->keyspaces[i];
        uint64_t dropped = atomic_load(&keyspace->dropped);

        if (keyspace->lsm && dropped && dropped <= oldest)
            sdb__lsm_empty(keyspace->lsm);
        else if (keyspace->lsm)
            sdb__lsm_release(keyspace->lsm);
    }
    (void)pthread_mutex_unlock(&db->commit_lock);
}

sdb_status sdb__keyspaces_tidy(sdb_db *db)
{
    sdb_status status;

    /* A deposed handle lists the next owner's keyspaces, and changes that list without our lock. */
    if (!sdb__share_hold_quietly(db)) return SDB_OK;
    if (db_is_writable(db)) release_tables(db);
    status = free_all(db);
    sdb__keyspaces_retire(db, true);
    sdb__share_release(db);
    return sdb__db_alive(db) == SDB_OK ? SDB_OK : status;
}

sdb_status sdb__keyspace_free_dropped(sdb_keyspace *keyspace)
{
    sdb_db *db = keyspace->db;
    sdb_status status;

    if (keyspace->lsm || !db_is_writable(db)) return sdb__keyspaces_tidy(db);
    if (atomic_load(&keyspace->dropped) > sdb__snapshot_oldest(db)) return SDB_OK;
    status = free_keyspace(db, keyspace);
    if (status == SDB_OK && atomic_load(&db->unfreed)) return sdb__keyspaces_tidy(db);
    sdb__keyspaces_retire(db, false);
    return sdb__db_alive(db) == SDB_OK ? SDB_OK : status;
}

sdb_status sdb__db_tidy(sdb_db *db)
{
    return db_is_guest(db) ? GUEST_ADMIN(db, ADMIN_TIDY) : sdb__keyspaces_tidy(db);
}

sdb_status sdb__keyspace_tidy(sdb_keyspace *keyspace)
{
    sdb_status status;

    if (!sdb__share_hold_quietly(keyspace->db)) return SDB_OK;
    release_tables(keyspace->db);
    status = free_cuts(keyspace->db, keyspace);
    sdb__share_release(keyspace->db);
    return sdb__db_alive(keyspace->db) == SDB_OK ? SDB_OK : status;
}
