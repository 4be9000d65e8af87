/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keyspace_names.c: finding, creating and dropping keyspaces by name. keyspace.c has the catalog.
 */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/text/utf8.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/filter_hooks.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/leaked_trees.h"
#include "index/kv/core/packing.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/read.h"

static struct bytes text(const char *s)
{
    return (struct bytes){(const uint8_t *)s, strlen(s)};
}

const char *sdb__keyspace_judge_name(struct bytes name)
{
    const uint8_t *at = name.data, *end = at + name.size;

    if (name.size == 0) return "a keyspace needs a name";
    while (at < end) {
        size_t step = utf8_decode(at, (size_t)(end - at), NULL);

        if (!step) return "a keyspace name must be UTF-8";
        if (*at < 0x20 || *at == 0x7f)
            return "a keyspace name must not contain control characters";
        at += step;
    }
    return NULL;
}

sdb_status sdb__keyspace_check_name(const char *name)
{
    const char *wrong = sdb__keyspace_judge_name(text(name ? name : ""));

    if (wrong) return FAIL(SDB_INVALID, "%s", wrong);
    if (strcmp(name, RECEIPTS_NAME) == 0 || strcmp(name, REPLICATION_NAME) == 0 ||
        strcmp(name, PREPARED_NAME) == 0)
        return FAIL(SDB_INVALID, "the keyspace name \"%s\" is reserved", name);
    if (strlen(name) > SDB_KEYSPACE_NAME_MAX)
        return FAIL(SDB_LIMIT, "a keyspace name can have at most %u bytes, got %zu",
                    SDB_KEYSPACE_NAME_MAX, strlen(name));
    return SDB_OK;
}

uint64_t sdb__keyspace_unpublished_commit(const sdb_db *db)
{
    if (MUTANT(names_of_half_a_commit)) return UINT64_MAX;
    return db->names_commit > sdb__snapshot_visible(db) ? db->names_commit : UINT64_MAX;
}

uint64_t sdb__keyspace_published_version(const sdb_db *db)
{
    return sdb__keyspace_unpublished_commit(db) == UINT64_MAX ? atomic_load(&db->catalog_version)
                                                              : db->version_before_names;
}

/* The keyspace with the lowest name from `from` on, as it was before `commit`; or NULL. */
static sdb_keyspace *seek_before(const sdb_db *db, const char *from, bool skips_equal,
                                 uint64_t commit)
{
    sdb_keyspace *found = NULL;

    for (size_t i = 0; i < db->keyspace_count; i++) {
        sdb_keyspace *keyspace = db->keyspaces[i];
        const uint64_t dropped = atomic_load(&keyspace->dropped);

        if (!keyspace->name[0] || keyspace_is_internal(keyspace) ||
            keyspace->state->created >= commit || (dropped && dropped < commit) ||
            strcmp(keyspace->name, from) < (int)skips_equal)
            continue;
        if (!found || strcmp(keyspace->name, found->name) < 0) found = keyspace;
    }
    return found;
}

/* How a lookup keeps its result valid: sdb__keyspace_hold or sdb__keyspace_borrow. */
typedef void (*keep_fn)(sdb_keyspace *keyspace);

static sdb_keyspace *find_named(sdb_db *db, const char *name, keep_fn keep)
{
    sdb_keyspace *found;
    uint64_t unpublished;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    unpublished = sdb__keyspace_unpublished_commit(db);
    if (unpublished == UINT64_MAX) {
        found = sdb_trie_get(db->names, (sdb_slice){name, strlen(name)});
    } else {
        found = seek_before(db, name, false, unpublished);
        if (found && strcmp(found->name, name) != 0) found = NULL;
    }
    if (found) keep(found);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return found;
}

sdb_keyspace *sdb__keyspace_by_name(sdb_db *db, const char *name)
{
    return find_named(db, name, sdb__keyspace_borrow);
}

/* Gives up a result that is not wanted after all. */
static void discard_found(sdb_keyspace *keyspace, keep_fn keep)
{
    if (keep == sdb__keyspace_hold) sdb__keyspace_release(keyspace);
}

/*
 * A guest first learns what others have changed. SQL looks its keyspaces up for each statement, in
 * a transaction whose beginning has done that already.
 */
static sdb_status find_current(sdb_db *db, const char *name, keep_fn keep,
                               sdb_keyspace **out_keyspace)
{
    assert(sdb__thread_may_wait());
    *out_keyspace = name ? find_named(db, name, keep) : NULL;
    if (!db_reads_as_guest(db) || !name ||
        (*out_keyspace && db->transaction_count && strncmp(name, "sql/", 4) == 0))
        return SDB_OK;
    discard_found(*out_keyspace, keep);
    TRY(sdb__guest_refresh(db));
    *out_keyspace = find_named(db, name, keep);
    return SDB_OK;
}

enum { SHARDED_ROW_MAX = sizeof "name/" + SDB_KEYSPACE_NAME_MAX };

/*
 * A cluster lists its sharded keyspaces in "sdb/shards" (docs/format/sharding.md). Their keys are
 * in other files, so a local keyspace of the same name would take writes that no client reads.
 * A file that was detached from its cluster may use the names again.
 *
 * Returns that list and the row that the name would have in it, or NULL if it cannot be sharded.
 */
static sdb_keyspace *find_sharded_row(sdb_db *db, const char *name, char out_row[SHARDED_ROW_MAX])
{
    if (strncmp(name, "sdb/", 4) == 0 || strncmp(name, "sql/", 4) == 0) return NULL;
    if (!db->guest && !db->readonly && !atomic_load(&db->replication) &&
        !atomic_load(&db->is_follower))
        return NULL;
    (void)snprintf(out_row, SHARDED_ROW_MAX, "name/%s", name);
    return sdb__keyspace_by_name(db, "sdb/shards");
}

/* `status` is that of the read of the name's row. */
static sdb_status refuse_if_sharded(sdb_status status, const char *name)
{
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    return FAIL(SDB_INVALID, "the keyspace %s is sharded, and its keys are not in this file; use "
                "the cluster's HTTP routes /v1/kv and /v1/shards/transaction", name);
}

static sdb_status check_not_sharded(sdb_db *db, const char *name)
{
    char row[SHARDED_ROW_MAX], value[1];
    sdb_keyspace *names = find_sharded_row(db, name, row);
    size_t size;

    if (!names) return SDB_OK;
    return refuse_if_sharded(
        sdb_get_copy(names, (sdb_slice){row, strlen(row)}, value, sizeof value, &size), name);
}

struct creation {
    sdb_db *db;
    const char *name;
};

/* The same under commit_lock. The commit that shards a name has a guard for the other order. */
static sdb_status confirm_not_sharded(void *context)
{
    const struct creation *c = context;
    char row[SHARDED_ROW_MAX];
    sdb_keyspace *names = find_sharded_row(c->db, c->name, row);
    struct stored_value stored = {0};

    if (!names || MUTANT(sharded_name_created)) return SDB_OK;
    const struct bytes key = text(row), after_key = {key.data, key.size + 1};

    TRY(refuse_if_sharded(sdb__read_unless_large(names, key, c->db->commit_ms, NULL, &stored),
                          c->name));
    if (!db_is_replicated(c->db) || !sdb__pending_touches(names, key, &after_key)) return SDB_OK;
    return FAIL(SDB_BUSY, "the keyspace %s is being sharded; try again", c->name);
}

/* Commits a single catalog operation, and a time to live if it is not 0. */
static sdb_status commit_op(sdb_db *db, enum op_code code, uint32_t id, struct bytes name,
                            struct bytes value, uint64_t ttl_ms, struct commit_options options)
{
    const struct kv_op ttl = {.code = OP_TTL, .keyspace = id, .time = ttl_ms};
    struct write_set writes;
    sdb_status status;

    sdb__writes_init(&writes, db->allocator, false);
    options.writes = &writes;
    status = sdb__writes_add(&writes, code, id, name, value, false);
    if (status == SDB_OK && ttl_ms) status = sdb__writes_add_timed(&writes, &ttl, false);
    if (status == SDB_OK) status = sdb__commit_with(db, &options);
    sdb__writes_done(&writes);
    return status;
}

sdb_status sdb__keyspace_take_id(sdb_db *db, uint32_t *out_id)
{
    uint32_t id;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    id = db->next_keyspace; /* the loser of a race for the name wastes a number */
    if (id < UINT32_MAX) db->next_keyspace++;
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    if (id >= CATALOG_REQUESTS)
        return FAIL(SDB_LIMIT, "%s has run out of keyspace ids: copy its data to a new database",
                    db->path);
    *out_id = id;
    return SDB_OK;
}

static sdb_status make_as_owner(sdb_db *db, const char *name, uint32_t packing, uint64_t ttl_ms,
                                sdb_durability durability)
{
    uint8_t options[PACKING_SIZE];
    uint32_t id = 0;

    put_u32(options, packing);
    TRY(sdb__keyspace_take_id(db, &id));
    return commit_op(db, OP_MAKE, id, text(name),
                     (struct bytes){options, packing ? sizeof options : 0}, ttl_ms,
                     (struct commit_options){.confirm = confirm_not_sharded,
                                             .context = &(struct creation){db, name},
                                             .durability = durability});
}

/*
 * SDB_EXISTS if another thread or process was first. The owner must stay the owner from choosing
 * the id to the commit, because a guest cannot send OP_MAKE or OP_DROP.
 */
static sdb_status make(sdb_db *db, const char *name, uint32_t packing, uint64_t ttl_ms,
                       sdb_durability durability)
{
    sdb_status status;

    if (!sdb__share_hold(db))
        return db->guest ? GUEST_ADMIN(db, ADMIN_MAKE, .name = name, .a = packing, .b = ttl_ms,
                                       .durability = durability)
                         : sdb__share_fail_deposed(db);
    status = make_as_owner(db, name, packing, ttl_ms, durability);
    sdb__share_release(db);
    return status;
}

struct conditional_drop {
    const sdb_keyspace *keyspace;
    uint64_t seen_commit;
};

static sdb_status confirm_unchanged(void *context)
{
    const struct conditional_drop *c = context;
    const sdb_keyspace *keyspace = c->keyspace;
    const bool has_changed = keyspace->state->last_user_commit > c->seen_commit ||
                             (db_is_replicated(keyspace->db) &&
                              sdb__pending_touches(keyspace, (struct bytes){NULL, 0}, NULL));

    if (!has_changed || MUTANT(changed_keyspace_dropped)) return SDB_OK;
    return FAIL(SDB_BUSY, "keyspace \"%s\" was not dropped: another transaction has written to it",
                keyspace->name);
}

/* `seen_commit` is UINT64_MAX, or else the last commit that may have changed the keyspace. */
static sdb_status drop(sdb_keyspace *keyspace, uint64_t seen_commit, sdb_durability durability)
{
    const struct bytes none = {NULL, 0};
    struct conditional_drop condition = {keyspace, seen_commit};
    const struct commit_options options = {
        .confirm = seen_commit == UINT64_MAX ? NULL : confirm_unchanged, .context = &condition,
        .durability = durability};
    sdb_db *db = keyspace->db;
    sdb_status status;

    if (!sdb__share_hold(db))
        return db->guest ? GUEST_ADMIN(db, ADMIN_DROP, .keyspace = keyspace, .a = seen_commit + 1,
                                       .durability = durability)
                         : sdb__share_fail_deposed(db);
    status = commit_op(db, OP_DROP, keyspace->tree.id, none, none, 0, options);
    sdb__share_release(db);
    return status;
}

sdb_keyspace *sdb__keyspace_unlisted(const sdb_db *db, struct bytes name)
{
    if (compare_keys(name, text(RECEIPTS_NAME)) == 0) return atomic_load(&db->receipts);
    return compare_keys(name, text(PREPARED_NAME)) ? NULL : atomic_load(&db->prepared.keyspace);
}

static sdb_status open_unlisted(sdb_db *db, const char *name, sdb_keyspace *_Atomic *handle,
                                sdb_keyspace **out_keyspace)
{
    const sdb_status status =
        atomic_load(handle) ? SDB_OK : make(db, name, 0, 0, SDB_DURABILITY_NONE);

    *out_keyspace = atomic_load(handle);
    return status == SDB_EXISTS ? SDB_OK : status;
}

sdb_status sdb__keyspace_receipts(sdb_db *db, sdb_keyspace **out_keyspace)
{
    return open_unlisted(db, RECEIPTS_NAME, &db->receipts, out_keyspace);
}

sdb_status sdb__keyspace_prepared(sdb_db *db, sdb_keyspace **out_keyspace)
{
    return open_unlisted(db, PREPARED_NAME, &db->prepared.keyspace, out_keyspace);
}

enum { CREATE_ATTEMPTS_MAX = 1000 };

/* Opens a keyspace, or makes one with a packing and a time to live. */
static sdb_status open_or_make(sdb_db *db, const char *name, unsigned flags, uint32_t packing,
                               uint64_t ttl_ms, sdb_durability durability, keep_fn keep,
                               sdb_keyspace **out_keyspace)
{
    sdb_keyspace *keyspace;
    sdb_status status;

    TRY(sdb__db_alive(db));
    for (unsigned attempt = 0; attempt < CREATE_ATTEMPTS_MAX; attempt++) {
        TRY(find_current(db, name, keep, &keyspace));
        if (keyspace && (flags & SDB_KEYSPACE_MUST_MAKE)) {
            discard_found(keyspace, keep);
            return FAIL(SDB_EXISTS, "keyspace \"%s\" already exists", name);
        }
        if (keyspace) {
            *out_keyspace = keyspace;
            return SDB_OK;
        }
        TRY(sdb__keyspace_check_name(name)); /* one that is found has been validated */
        TRY(check_not_sharded(db, name));
        if (flags & SDB_KEYSPACE_MUST_EXIST)
            return FAIL(SDB_NOTFOUND, "there is no keyspace \"%s\" in %s", name, db->path);
        if (db->readonly)
            return FAIL(SDB_READONLY, "there is no keyspace \"%s\", and %s is open read-only", name,
                        db->path);
        status = make(db, name, packing, ttl_ms, durability);
        if (status != SDB_OK && status != SDB_EXISTS) return status;
        if (status == SDB_OK) flags &= ~(unsigned)SDB_KEYSPACE_MUST_MAKE;
    }
    return FAIL(SDB_BUSY, "keyspace \"%s\" was gone again after each of %d attempts to create it: "
                "others keep dropping it, or %s was overwritten", name, CREATE_ATTEMPTS_MAX,
                db->path);
}

sdb_status sdb__keyspace_create(sdb_db *db, const char *name, uint32_t packing, uint64_t ttl_ms,
                                sdb_durability durability, sdb_keyspace **out_keyspace)
{
    return open_or_make(db, name, SDB_KEYSPACE_MUST_MAKE, packing, ttl_ms, durability,
                        sdb__keyspace_borrow, out_keyspace);
}

sdb_status sdb__keyspace_create_held(sdb_db *db, const char *name, uint32_t packing,
                                     uint64_t ttl_ms, sdb_durability durability,
                                     sdb_keyspace **out_keyspace)
{
    return open_or_make(db, name, SDB_KEYSPACE_MUST_MAKE, packing, ttl_ms, durability,
                        sdb__keyspace_hold, out_keyspace);
}

sdb_status sdb_keyspace_open(sdb_db *db, const char *name, unsigned flags,
                             sdb_keyspace **out_keyspace)
{
    if (!db || !out_keyspace) return FAIL(SDB_INVALID, "sdb_keyspace_open: an argument is NULL");
    return open_or_make(db, name, flags, 0, 0, SDB_DURABILITY_DEFAULT, sdb__keyspace_borrow,
                        out_keyspace);
}

sdb_status sdb__keyspace_open_held(sdb_db *db, const char *name, unsigned flags,
                                   sdb_keyspace **out_keyspace)
{
    return open_or_make(db, name, flags, 0, 0, SDB_DURABILITY_DEFAULT, sdb__keyspace_hold,
                        out_keyspace);
}

uint64_t sdb__keyspace_options_ttl(const sdb_keyspace_options *options)
{
    const size_t end = offsetof(sdb_keyspace_options, ttl_ms) + sizeof options->ttl_ms;

    return options && options->size >= end ? options->ttl_ms : 0;
}

sdb_status sdb__keyspace_make_held(sdb_db *db, const char *name,
                                   const sdb_keyspace_options *options, sdb_durability durability,
                                   sdb_keyspace **out_keyspace)
{
    uint32_t packing;

    if (!db || !out_keyspace) return FAIL(SDB_INVALID, "sdb_keyspace_make: an argument is NULL");
    TRY(sdb__packing_of_options(options, &packing));
    return sdb__keyspace_create_held(db, name, packing, sdb__keyspace_options_ttl(options),
                                     durability, out_keyspace);
}

/* Turns the hold that a successful lookup has taken into a borrow. */
static sdb_status borrow_held(sdb_status status, sdb_keyspace *const *keyspace)
{
    if (status != SDB_OK) return status;
    sdb__keyspace_borrow(*keyspace);
    sdb__keyspace_release(*keyspace);
    return SDB_OK;
}

sdb_status sdb__keyspace_make(sdb_db *db, const char *name, const sdb_keyspace_options *options,
                              sdb_durability durability, sdb_keyspace **out_keyspace)
{
    return borrow_held(sdb__keyspace_make_held(db, name, options, durability, out_keyspace),
                       out_keyspace);
}

sdb_status sdb_keyspace_make(sdb_db *db, const char *name, const sdb_keyspace_options *options,
                             sdb_keyspace **out_keyspace)
{
    return sdb__keyspace_make(db, name, options, SDB_DURABILITY_DEFAULT, out_keyspace);
}

sdb_status sdb__keyspace_drop_unchanged(sdb_keyspace *keyspace, uint64_t seen_commit,
                                        sdb_durability durability)
{
    struct attachment *attachment;
    uint32_t leaked;

    if (!keyspace) return FAIL(SDB_INVALID, "sdb_keyspace_drop: keyspace is NULL");
    TRY(sdb__db_alive(keyspace->db));
    if (keyspace->db->readonly)
        return FAIL(SDB_READONLY, "%s is open read-only", keyspace->db->path);
    leaked = atomic_load(&keyspace->db->leaked);
    TRY(drop(keyspace, seen_commit, durability));
    attachment = atomic_load(&keyspace->state->attachment);
    if (attachment) {
        sdb__maintenance_lock(&keyspace->db->maintenance);
        attachment->dropped(attachment);
        sdb__maintenance_unlock(&keyspace->db->maintenance);
    }
    if (db_is_guest(keyspace->db)) return SDB_OK;
    TRY(sdb__keyspace_free_dropped(keyspace));
    /* The drop has committed. If this fails, the next vacuum or backup tries again. */
    if (atomic_load(&keyspace->db->leaked) > leaked) ASIDE(sdb__leaked_reclaim(keyspace->db));
    return SDB_OK;
}

sdb_status sdb__keyspace_drop(sdb_keyspace *keyspace, sdb_durability durability)
{
    return sdb__keyspace_drop_unchanged(keyspace, UINT64_MAX, durability);
}

sdb_status sdb_keyspace_drop(sdb_keyspace *keyspace)
{
    bool has_turn = false;
    sdb_status status;

    if (keyspace) TRY(sdb__filters_check_drop(keyspace));
    if (keyspace) TRY(sdb__turn_begin(keyspace->db, &has_turn));
    status = sdb__keyspace_drop(keyspace, SDB_DURABILITY_DEFAULT);
    if (keyspace) sdb__turn_end(keyspace->db, &has_turn);
    if (keyspace && status == SDB_OK) sdb__filters_remove(keyspace);
    return status;
}

static sdb_keyspace *find_seen(const sdb_txn *txn, const char *name, bool holds)
{
    const uint64_t seen = MUTANT(keyspace_by_its_present_name) ? UINT64_MAX : txn->snapshot.commit;
    uint64_t first = UINT64_MAX; /* of the drops since: numbers are drawn before the commit */
    sdb_keyspace *found = NULL;
    sdb_db *db = txn->db;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    for (size_t i = 0; db->last_drop > seen && *name && i < db->keyspace_count; i++) {
        const uint64_t dropped = atomic_load(&db->keyspaces[i]->dropped);

        if (dropped <= seen || dropped > first || strcmp(db->keyspaces[i]->name, name) != 0)
            continue;
        found = db->keyspaces[i];
        first = dropped;
    }
    if (!found) found = sdb_trie_get(db->names, (sdb_slice){name, strlen(name)});
    if (found && holds) sdb__keyspace_hold(found);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return found;
}

sdb_keyspace *sdb__keyspace_find_seen(const sdb_txn *txn, const char *name)
{
    return find_seen(txn, name, false);
}

sdb_status sdb__keyspace_seen_held(const sdb_txn *txn, const char *name, sdb_keyspace **out)
{
    sdb_keyspace *found = find_seen(txn, name, true);

    if (!found) return FAIL(SDB_NOTFOUND, "there is no keyspace \"%s\" in %s", name, txn->db->path);
    *out = found;
    return SDB_OK;
}

sdb_status sdb__keyspace_seen(const sdb_txn *txn, const char *name, sdb_keyspace **out)
{
    return borrow_held(sdb__keyspace_seen_held(txn, name, out), out);
}

uint64_t sdb__txn_catalog_version(const sdb_txn *txn)
{
    return atomic_load(&txn->db->catalog_version) + 1;
}

bool sdb__keyspace_may_expire(const sdb_keyspace *keyspace)
{
    return atomic_load(&keyspace->state->ttl_ms) || atomic_load(&keyspace->state->expiring);
}

sdb_db *sdb__keyspace_db(const sdb_keyspace *keyspace)
{
    return keyspace->db;
}

sdb_status sdb__keyspace_companion_held(const sdb_keyspace *first, const char *name,
                                        sdb_keyspace **out)
{
    sdb_db *db = first->db;
    sdb_status status = sdb__keyspace_open_held(db, name, SDB_KEYSPACE_MUST_EXIST, out);

    if (status < SDB_OK || (status == SDB_OK && !atomic_load(&first->dropped))) return status;
    if (status == SDB_OK) sdb__keyspace_release(*out);
    status = FAIL(SDB_NOTFOUND, "there is no keyspace \"%s\"", name);
    (void)pthread_mutex_lock(&db->keyspace_lock);
    for (size_t i = 0; i < db->keyspace_count; i++) {
        sdb_keyspace *later = db->keyspaces[i]; /* they are in the order of their creation */

        if (later->tree.id <= first->tree.id) continue;
        if (strcmp(later->name, first->name) == 0) break;
        if (strcmp(later->name, name) != 0) continue;
        sdb__keyspace_hold(later);
        *out = later;
        status = SDB_OK;
        break;
    }
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return status;
}

sdb_status sdb__keyspace_companion(const sdb_keyspace *first, const char *name, sdb_keyspace **out)
{
    return borrow_held(sdb__keyspace_companion_held(first, name, out), out);
}

uint32_t sdb__keyspaces_mark(sdb_db *db)
{
    uint32_t mark;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    mark = db->next_keyspace;
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return mark;
}

bool sdb__keyspace_is_before(const sdb_keyspace *keyspace, uint32_t mark)
{
    return keyspace->tree.id < mark;
}

size_t sdb__keyspaces_count(sdb_db *db, bool (*counts)(const char *name))
{
    size_t count = 0;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    for (size_t i = 0; i < db->keyspace_count; i++)
        count += !atomic_load(&db->keyspaces[i]->dropped) && counts(db->keyspaces[i]->name);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return count;
}

const char *sdb_keyspace_name(const sdb_keyspace *keyspace)
{
    return keyspace->name;
}

sdb_status sdb_keyspace_next(sdb_db *db, const char *after,
                             char out_name[SDB_KEYSPACE_NAME_MAX + 1])
{
    const sdb_slice from = {after, after ? strlen(after) : 0};
    sdb_slice name;
    uint64_t unpublished;
    int found;

    if (!db || !out_name) return FAIL(SDB_INVALID, "sdb_keyspace_next: an argument is NULL");
    TRY(sdb__db_alive(db));
    TRY(sdb__guest_refresh(db));
    (void)pthread_mutex_lock(&db->keyspace_lock);
    unpublished = sdb__keyspace_unpublished_commit(db);
    if (unpublished == UINT64_MAX) {
        found = sdb_trie_seek(db->names, from, after != NULL, &name, NULL);
    } else {
        const sdb_keyspace *next = seek_before(db, after ? after : "", true, unpublished);

        found = next != NULL;
        if (next) name = (sdb_slice){next->name, strlen(next->name)};
    }
    if (found) {
        memcpy(out_name, name.data, name.size);
        out_name[name.size] = 0;
    }
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return found ? SDB_OK : SDB_END;
}
