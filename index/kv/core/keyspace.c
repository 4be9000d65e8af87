/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keyspace.c: the catalog: names, and the trees they stand for.
 *
 * Idea: a keyspace is made and dropped by a commit, logged like any other change. The
 * catalog is read once, when the database is opened; afterwards the table of handles answers, and
 * the tree only keeps.
 * Invariants: I1 a keyspace's id is never given again.
 * Costs: a handle in memory for each keyspace. Not here: nested names, what options mean
 *   (packing.c), freeing what was dropped (freeing.c, keyspace_retire.c).
 */
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/database.h"
#include "index/kv/core/dict.h"
#include "index/kv/core/edit_stamp.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/keyspace_retire.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/packing.h"
#include "index/kv/core/two_phase.h"

static struct bytes text(const char *s)
{
    return (struct bytes){(const uint8_t *)s, strlen(s)};
}

/* "k" + name, "n", "d", "t" or "b" + id. */
struct catalog_key {
    uint8_t data[1 + SDB_KEYSPACE_NAME_MAX];
    struct bytes bytes;
};

static void make_key(struct catalog_key *key, char kind, struct bytes rest)
{
    key->data[0] = (uint8_t)kind;
    if (rest.size) memcpy(key->data + 1, rest.data, rest.size);
    key->bytes = (struct bytes){key->data, rest.size + 1};
}

static void make_id_key(struct catalog_key *key, char kind, uint32_t id)
{
    uint8_t big[4] = {(uint8_t)(id >> 24), (uint8_t)(id >> 16), (uint8_t)(id >> 8), (uint8_t)id};

    make_key(key, kind, (struct bytes){big, sizeof big});
}

static void make_drop_key(struct catalog_key *key, uint32_t id)
{
    make_id_key(key, 'd', id);
}

static sdb_status catalog_put(sdb_db *db, const struct catalog_key *key, const uint8_t *data,
                              size_t size)
{
    struct btree_value value = {.data = {data, size}};

    return sdb__btree_put(&db->catalog, key->bytes, &value, sdb__btree_ignore, NULL);
}

static sdb_status catalog_del(sdb_db *db, const struct catalog_key *key)
{
    return sdb__btree_del(&db->catalog, key->bytes, sdb__btree_ignore, NULL);
}

size_t sdb__keyspace_position(sdb_keyspace *const *table, size_t count, uint32_t id)
{
    size_t low = 0, high = count;

    if (high && table[high - 1]->tree.id < id) return high; /* what is new comes last */
    while (low < high) {
        size_t middle = (low + high) / 2;

        if (table[middle]->tree.id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static size_t find_handle(const sdb_db *db, uint32_t id)
{
    return sdb__keyspace_position(db->keyspaces, db->keyspace_count, id);
}

static sdb_keyspace *search_table(sdb_keyspace *const *table, size_t count, uint32_t id)
{
    const size_t at = sdb__keyspace_position(table, count, id);

    return at < count && table[at]->tree.id == id ? table[at] : NULL;
}

sdb_keyspace *sdb__keyspace_by_id(sdb_db *db, uint32_t id)
{
    size_t at = id - (CATALOG_TREE + 1); /* as long as no number is missing before it */
    sdb_keyspace *found;

    if (at < db->keyspace_count && db->keyspaces[at]->tree.id == id) return db->keyspaces[at];
    found = search_table(db->keyspaces, db->keyspace_count, id);
    return found ? found : search_table(db->retired.handles, db->retired.handle_count, id);
}

sdb_status sdb__keyspace_gone(const sdb_keyspace *keyspace)
{
    if (id_is_provisional(keyspace->tree.id))
        return FAIL(SDB_NOTFOUND, "this handle of keyspace \"%s\" works only in the transaction "
                    "that creates it: open the keyspace by name after the commit", keyspace->name);
    return FAIL(SDB_NOTFOUND, "keyspace \"%s\" has been dropped", keyspace->name);
}

uint32_t sdb__keyspace_packing(sdb_db *db, uint32_t id, const struct dictionary **out_dictionary)
{
    const sdb_keyspace *keyspace;
    uint32_t packing;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    keyspace = sdb__keyspace_by_id(db, id);
    packing = keyspace ? keyspace->state->packing : 0;
    *out_dictionary = keyspace ? keyspace->state->dictionary : NULL;
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return packing;
}

static void adopt_prepared(sdb_keyspace *keyspace)
{
    prepared_invalidate(keyspace->db);
    atomic_store(&keyspace->db->prepared.keyspace, keyspace);
}

/*
 * Enters a keyspace in the table of handles, before the one at `at`: whole, for others may find it
 * at once. `large` is where an LSM keyspace has its large values, if that is known.
 */
static sdb_status add_handle(sdb_db *db, size_t at, uint32_t id, uint64_t root, struct bytes name,
                             uint32_t packing, sdb_keyspace *large, sdb_keyspace **out)
{
    /* A dropped keyspace may get its name back from an undo file. */
    const size_t room = name.size || id & LSM_LARGE ? name.size : SDB_KEYSPACE_NAME_MAX;
    sdb_keyspace *keyspace;
    sdb_status status;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    keyspace = sdb__keyspace_new(db, id, name, room, 0);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    status = keyspace ? SDB_OK : SDB_NOMEM;
    if (status == SDB_OK) {
        keyspace->tree = (struct btree){.pager = db->pager, .root = root, .id = id,
                                         .last_leaf = &keyspace->state->last_leaf};
        keyspace->state->packing = packing & PACKING_MASK;
        if (packing_engine(packing))
            status = sdb__lsm_new(keyspace, (enum lsm_strategy)(packing_engine(packing) - 1),
                                  large);
        if (keyspace->lsm) keyspace->lsm->filter_prefix = packing_prefix(packing);
    }
    if (status == SDB_OK) {
        (void)pthread_mutex_lock(&db->keyspace_lock);
        status = sdb__mem_reserve(db->allocator, &db->keyspaces, &db->keyspace_capacity,
                                  db->keyspace_count + 1, sizeof(sdb_keyspace *));
        if (status == SDB_OK && strcmp(keyspace->name, RECEIPTS_NAME) == 0)
            atomic_store(&db->receipts, keyspace); /* it is not found by its name */
        else if (status == SDB_OK && strcmp(keyspace->name, REPLICATION_NAME) == 0)
            atomic_store(&db->replication_keyspace, keyspace);
        else if (status == SDB_OK && strcmp(keyspace->name, PREPARED_NAME) == 0)
            adopt_prepared(keyspace);
        else if (status == SDB_OK && name.size)
            status = sdb_trie_put(db->names, (sdb_slice){name.data, name.size}, keyspace, NULL);
        if (status == SDB_OK) {
            memmove(db->keyspaces + at + 1, db->keyspaces + at,
                    (db->keyspace_count - at) * sizeof(sdb_keyspace *));
            db->keyspaces[at] = keyspace;
            db->keyspace_count++;
            keyspace->state->created = db->names_commit;
            sdb__stamps_link(keyspace);
            keyspace_note_change(keyspace);
            if (db->next_keyspace <= id && !keyspace_is_hidden(keyspace))
                db->next_keyspace = id + 1;
        }
        (void)pthread_mutex_unlock(&db->keyspace_lock);
    }
    if (status != SDB_OK) {
        if (keyspace) sdb__keyspace_free(keyspace, 0);
        return status;
    }
    *out = keyspace;
    return SDB_OK;
}

static sdb_status bad_entry(sdb_db *db)
{
    return FAIL(SDB_CORRUPT,
                "%s: the keyspace catalog is corrupt: run sdb check, then restore a backup",
                db->path);
}

/* Could a keyspace have this name? */
static bool is_name(struct bytes name)
{
    return name.size <= SDB_KEYSPACE_NAME_MAX && !sdb__keyspace_judge_name(name);
}

/* Could there be a tree with this number? */
static bool is_possible(const sdb_db *db, uint32_t id)
{
    return (id & ~LSM_LARGE) != CATALOG_TREE && (id & ~LSM_LARGE) < db->next_keyspace;
}

/* Takes over where an LSM keyspace has its large values. */
static sdb_status load_large(sdb_db *db, uint32_t id, uint64_t root)
{
    sdb_keyspace *large;

    if (!is_possible(db, id) || id & LSM_LARGE) return bad_entry(db);
    return add_handle(db, db->keyspace_count, id | LSM_LARGE, root, (struct bytes){NULL, 0}, 0,
                      NULL, &large);
}

/* Takes over one catalog entry. */
static sdb_status load_entry(sdb_db *db, const uint8_t *key, size_t key_size, struct bytes value)
{
    sdb_keyspace *keyspace;
    uint32_t id;

    if (key_size == 1 && key[0] == 'n' && value.size == 4) {
        if (db->next_keyspace < get_u32(value.data)) db->next_keyspace = get_u32(value.data);
        return SDB_OK;
    }
    if (key[0] == 'k' && value.size == CATALOG_VALUE) {
        const struct bytes name = {key + 1, key_size - 1};

        id = get_u32(value.data);
        if (!is_name(name) || id == CATALOG_TREE || id >= db->next_keyspace || id >= LSM_LARGE ||
            !sdb__packing_is_known(get_u32(value.data + 4)) ||
            (packing_engine(get_u32(value.data + 4)) &&
             !(sdb__pager_superblock(db->pager)->features & FEATURE_LSM)))
            return bad_entry(db);
        return add_handle(db, db->keyspace_count, id, get_u64(value.data + 8), name,
                          get_u32(value.data + 4), NULL, &keyspace);
    }
    if (key[0] == 'd' && key_size == 5 && value.size == 8) {
        id = (uint32_t)key[1] << 24 | (uint32_t)key[2] << 16 | (uint32_t)key[3] << 8 | key[4];
        if (!is_possible(db, id)) return bad_entry(db);
        TRY(add_handle(db, db->keyspace_count, id, get_u64(value.data), (struct bytes){NULL, 0},
                       0, NULL, &keyspace));
        atomic_store(&keyspace->dropped, 1);
        atomic_fetch_add(&db->unfreed, 1);
        return SDB_OK;
    }
    if (key[0] == 'c' && key_size == 9 && is_cut_size(value.size)) {
        const struct btree cut = {.id = get_u32(value.data), .root = be64toh(get_u64(key + 1)),
                                  .plain = value.size > 4 && value.data[4]};

        return is_possible(db, cut.id) ? sdb__keyspace_note_cut(db, &cut) : bad_entry(db);
    }
    if (key[0] == 'b' && key_size == 5 && (value.size == 8 || value.size == LSM_FIGURES))
        return load_large(db, be32toh(get_u32(key + 1)), get_u64(value.data));
    if (key[0] == 't' && key_size == 5 && value.size == 8) return SDB_OK; /* load_ttl */
    if (key[0] == 'l') return SDB_OK; /* sdb__lsm_load */
    return bad_entry(db);
}

/* Takes over a time to live, once the keyspaces are there. */
static sdb_status load_ttl(sdb_db *db, struct bytes key, enum node_kind kind, struct bytes value)
{
    sdb_keyspace *keyspace;

    if (key.data[0] != 't') return SDB_OK;
    (void)kind; /* load_any has judged its form */
    keyspace = sdb__keyspace_by_id(db, be32toh(get_u32(key.data + 1)));
    if (!keyspace || atomic_load(&keyspace->dropped)) return bad_entry(db);
    sdb__keyspace_take_ttl(keyspace, get_u64(value.data));
    return SDB_OK;
}

static sdb_status load_next_id(void *context, const struct btree_value *value)
{
    sdb_db *db = context;

    if (value && !value->is_extent && value->data.size == 4)
        db->next_keyspace = get_u32(value->data.data);
    return SDB_OK;
}

static int compare_ids(const void *a, const void *b)
{
    const sdb_keyspace *const *x = a, *const *y = b;

    return ((*x)->tree.id > (*y)->tree.id) - ((*x)->tree.id < (*y)->tree.id);
}

/* Puts the table, which was read in the order of names, into that of numbers. */
static sdb_status order_handles(sdb_db *db)
{
    if (db->keyspace_count)
        qsort(db->keyspaces, db->keyspace_count, sizeof(sdb_keyspace *), compare_ids);
    for (size_t i = 1; i < db->keyspace_count; i++)
        if (db->keyspaces[i]->tree.id == db->keyspaces[i - 1]->tree.id) return bad_entry(db);
    return SDB_OK;
}

typedef sdb_status (*entry_fn)(sdb_db *db, struct bytes key, enum node_kind kind,
                               struct bytes value);

static sdb_status load_any(sdb_db *db, struct bytes key, enum node_kind kind, struct bytes value)
{
    sdb_status status = SDB_CORRUPT;

    if (key.data[0] == 'z') status = sdb__dict_load(db, key, kind, value);
    else if (kind == NODE_INLINE) status = load_entry(db, key.data, key.size, value);
    return status == SDB_CORRUPT ? bad_entry(db) : status;
}

/* Takes over all entries of the catalog in their order. */
static sdb_status load_entries(sdb_db *db, entry_fn take)
{
    struct btree_leaf leaf = {.allocator = db->allocator};
    struct btree_place place = {{NULL, 0}, BTREE_NATURAL, false};
    HEAP_LOCAL(uint8_t, room, PAGE_SIZE_MOST / 8 + 8, db->allocator);
    HEAP_LOCAL(uint8_t, key, PAGE_SIZE_MOST / 8, db->allocator);
    sdb_status status = SDB_OK;

    if (!room || !key) return SDB_NOMEM;
    do {
        if (status == SDB_OK)
            status = sdb__btree_leaf_read(&db->catalog, place, false, 0, NULL, NULL, &leaf);
        for (unsigned i = 0; status == SDB_OK && i < node_count(leaf.node); i++) {
            enum node_kind kind;
            size_t size = sdb__node_key(leaf.node, i, key);
            struct bytes payload = node_payload(leaf.node, i, &kind);

            status = size ? take(db, (struct bytes){key, size}, kind, payload) : bad_entry(db);
        }
    } while (status == SDB_OK && sdb__btree_leaf_after(&leaf, room, &place));
    sdb__btree_leaf_done(&leaf);
    return status;
}

sdb_status sdb__keyspaces_load(sdb_db *db)
{
    struct catalog_key n;

    db->next_keyspace = CATALOG_TREE + 1;
    make_key(&n, 'n', (struct bytes){NULL, 0});
    TRY(sdb__btree_get(&db->catalog, n.bytes, load_next_id, db));
    TRY(load_entries(db, load_any));
    TRY(order_handles(db));
    if (sdb__pager_superblock(db->pager)->features & FEATURE_EXPIRY)
        TRY(load_entries(db, load_ttl));
    TRY(sdb__dicts_ready(db)); /* pages of LSM keyspaces are read next */
    return sdb__pager_superblock(db->pager)->features & FEATURE_LSM ? sdb__lsm_load(db) : SDB_OK;
}

void sdb__keyspaces_done(sdb_db *db)
{
    for (size_t i = 0; i < db->keyspace_count; i++) sdb__keyspace_free(db->keyspaces[i], 0);
    sdb__keyspaces_retired_done(db);
    sdb__mem_free(db->allocator, db->keyspaces);
    sdb_trie_free(db->names);
    sdb__mem_free(db->allocator, db->cuts);
}

/* Makes the tree for the large values of LSM keyspace `keyspace`. */
static sdb_status make_large(sdb_db *db, uint32_t keyspace, sdb_keyspace **out_large)
{
    uint32_t id = keyspace | LSM_LARGE;
    struct catalog_key key;
    uint8_t value[8];
    uint64_t root;

    TRY(sdb__btree_make(db->pager, id, &root));
    make_id_key(&key, 'b', keyspace);
    put_u64(value, root);
    TRY(catalog_put(db, &key, value, sizeof value));
    return add_handle(db, find_handle(db, id), id, root, (struct bytes){NULL, 0}, 0, NULL,
                      out_large);
}

static sdb_status copy_entry(void *context, const struct btree_value *value)
{
    if (!value || value->is_extent || value->data.size != CATALOG_VALUE) return SDB_CORRUPT;
    memcpy(context, value->data.data, CATALOG_VALUE);
    return SDB_OK;
}

sdb_status sdb__keyspace_apply_make(sdb_db *db, uint32_t id, struct bytes name, uint32_t packing,
                                    uint64_t commit)
{
    uint8_t value[CATALOG_VALUE] = {0}, next[4];
    struct catalog_key key, n;
    sdb_keyspace *keyspace, *large = NULL;
    uint64_t root;

    if (!is_name(name) || sdb__keyspace_by_id(db, id) || !sdb__packing_is_known(packing))
        return bad_entry(db);
    if (packing) sdb__pager_need_feature(db->pager, FEATURE_PACKING);
    if (packing_engine(packing)) sdb__pager_need_feature(db->pager, FEATURE_LSM);
    TRY(sdb__btree_make(db->pager, id, &root));
    put_u32(value, id);
    put_u32(value + 4, packing);
    put_u64(value + 8, root);
    put_u64(value + 16, commit);
    (void)pthread_mutex_lock(&db->keyspace_lock);
    /* A keyspace with a larger id may have been committed before. */
    put_u32(next, db->next_keyspace > id ? db->next_keyspace : id + 1);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    make_key(&key, 'k', name);
    make_key(&n, 'n', (struct bytes){NULL, 0});
    TRY(catalog_put(db, &key, value, sizeof value));
    TRY(catalog_put(db, &n, next, sizeof next));
    if (packing_engine(packing)) TRY(make_large(db, id, &large));
    return add_handle(db, find_handle(db, id), id, root, name, packing, large, &keyspace);
}

sdb_status sdb__keyspace_keep(const sdb_keyspace *keyspace)
{
    uint32_t engine = keyspace->lsm ? (uint32_t)SDB_ENGINE_LSM + keyspace->lsm->strategy : 0;
    uint32_t prefix = keyspace->lsm ? keyspace->lsm->filter_prefix : 0;
    uint8_t value[CATALOG_VALUE] = {0};
    struct catalog_key key;

    make_key(&key, 'k', text(keyspace->name));
    TRY(sdb__btree_get(&keyspace->db->catalog, key.bytes, copy_entry, value));
    put_u32(value + 4, keyspace->state->packing | engine << PACKING_ENGINE |
                           prefix << PACKING_PREFIX);
    put_u64(value + 8, keyspace->tree.root);
    return catalog_put(keyspace->db, &key, value, sizeof value);
}

/* Drops what an LSM keyspace has beside its top. */
static sdb_status drop_lsm(struct lsm *lsm, uint64_t commit)
{
    sdb_db *db = lsm->keyspace->db;
    struct catalog_key key;

    TRY(sdb__lsm_retire(lsm));
    make_id_key(&key, 'b', lsm->keyspace->tree.id);
    TRY(catalog_del(db, &key));
    sdb__keyspace_hold(lsm->large); /* until `lsm` is freed */
    return sdb__keyspace_apply_drop(db, lsm->large->tree.id, commit);
}

sdb_status sdb__keyspace_apply_drop(sdb_db *db, uint32_t id, uint64_t commit)
{
    sdb_keyspace *keyspace = sdb__keyspace_by_id(db, id);
    struct catalog_key key;
    uint8_t root[8];

    if (!keyspace || atomic_load(&keyspace->dropped)) return bad_entry(db);
    put_u64(root, keyspace->tree.root);
    make_drop_key(&key, id);
    TRY(catalog_put(db, &key, root, sizeof root));
    make_key(&key, 'k', text(keyspace->name));
    if (!keyspace_is_hidden(keyspace)) TRY(catalog_del(db, &key));
    if (keyspace->lsm) TRY(drop_lsm(keyspace->lsm, commit));
    make_id_key(&key, 't', id);
    if (atomic_load(&keyspace->state->expiring)) TRY(catalog_del(db, &key));
    (void)pthread_mutex_lock(&db->keyspace_lock);
    atomic_store(&keyspace->dropped, commit);
    db->last_drop = commit;
    keyspace_note_change(keyspace);
    if (!keyspace_is_hidden(keyspace))
        (void)sdb_trie_del(db->names, (sdb_slice){keyspace->name, strlen(keyspace->name)});
    sdb__stamps_link(keyspace);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    atomic_fetch_add(&db->unfreed, 1);
    return SDB_OK;
}

sdb_status sdb__keyspace_keep_ttl(sdb_keyspace *keyspace, uint64_t ttl_ms)
{
    struct catalog_key key;
    uint8_t value[8];

    make_id_key(&key, 't', keyspace->tree.id);
    put_u64(value, ttl_ms);
    return catalog_put(keyspace->db, &key, value, sizeof value);
}
