/* SPDX-License-Identifier: Apache-2.0 */
/* replication_open.c: starts the replication of a database, or takes the database out of it. */
#include "index/kv/core/no_log.h"
#include "index/kv/replication/replication_state.h"

#include <inttypes.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/above.h"
#include "index/kv/core/latest_commit.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/takeover.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/txn/commit.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

#define DEFAULT_ENTRY_BYTES ((uint32_t)TUNABLE("entry_bytes", 256 << 10, ENTRY_BYTES_MIN))

static sdb_status fill_options(const sdb_replication_options *given, sdb_replication_options *out)
{
    *out = (sdb_replication_options){0};
    if (given && given->size < sizeof given->size)
        return FAIL(SDB_INVALID, "set options.size to sizeof(sdb_replication_options)");
    if (given) memcpy(out, given, given->size < sizeof *out ? given->size : sizeof *out);
    if (!out->timeout_ms) out->timeout_ms = DEFAULT_TIMEOUT_MS;
    if (!out->entry_max_bytes) out->entry_max_bytes = DEFAULT_ENTRY_BYTES;
    if (!out->commit_max_bytes) out->commit_max_bytes = UINT64_C(1) << 30;
    if (!out->pending_max_bytes) out->pending_max_bytes = UINT64_C(64) << 20;
    if (out->entry_max_bytes < ENTRY_BYTES_MIN)
        return FAIL(SDB_INVALID, "entry_max_bytes must be at least %d, got %" PRIu32,
                    ENTRY_BYTES_MIN, out->entry_max_bytes);
    return SDB_OK;
}

/* After SDB_OK, the handle cannot be deposed until sdb__share_release. */
static sdb_status check_handle(sdb_db *db)
{
    TRY(sdb__db_alive(db));
    if (db->readonly) return FAIL(SDB_READONLY, "%s is open read-only", db->path);
    if (!sdb__share_hold(db))
        return FAIL(SDB_BUSY, "%s is in use by another process, which must close it first",
                    db->path);
    return SDB_OK;
}

static bool has_name(const char *name)
{
    return *name && strcmp(name, REPLICATION_NAME) != 0;
}

/* The stored record, or that of a new history. Under commit_lock. */
static sdb_status current_record(sdb_db *db, struct replication_record *out)
{
    const sdb_status status = sdb__record_load(db, out);

    if (status == SDB_NOTFOUND) {
        *out = (struct replication_record){0};
        if (sdb__keyspaces_count(db, has_name)) out->checksum = sdb__random_seed() | 1;
        return SDB_OK;
    }
    if (status == SDB_OK && out->local_commit != db->last_commit) {
        out->sequence++; /* followers are then behind, and have not diverged themselves */
        out->checksum = sdb__random_seed() | 1;
        out->flags |= RECORD_MODIFIED;
    }
    return status;
}

/* The commit that stores the first record, and takes over all later ones. */
struct attach_commit {
    struct replicated_commit replicated;
    const sdb_replication_options *options;
};

static sdb_status validate_attach(struct commit *commit)
{
    static const struct bytes name = {(const uint8_t *)REPLICATION_NAME,
                                      sizeof REPLICATION_NAME - 1};
    const sdb_replication_options *options = ((struct attach_commit *)commit)->options;
    struct replicated_commit *c = (struct replicated_commit *)commit;
    sdb_db *db = commit->db;

    TRY(current_record(db, &c->record));
    c->record.flags = options->is_primary && !(c->record.flags & RECORD_PROTECTED)
                          ? 0 : c->record.flags | RECORD_PROTECTED;
    if (!atomic_load(&db->replication_keyspace)) {
        (void)pthread_mutex_lock(&db->keyspace_lock);
        c->record_keyspace = db->next_keyspace++;
        (void)pthread_mutex_unlock(&db->keyspace_lock);
        TRY(sdb__writes_add(commit->catalog, OP_MAKE, c->record_keyspace, name,
                            (struct bytes){NULL, 0}, false));
    }
    if (db->host) sdb__latest_disable(db->host);
    return sdb__replicated_add_record(c);
}

static void take_over_commits(struct commit *commit)
{
    const struct attach_commit *c = (struct attach_commit *)commit;
    sdb_replication *r = c->replicated.r;

    sdb__replicated_adopt_record(commit);
    (void)pthread_mutex_lock(&r->lock);
    r->options = *c->options;
    r->hint[0] = '\0';
    (void)pthread_mutex_unlock(&r->lock);
    r->term = r->record.position.term;
    sdb__replication_set_role(r, r->record.flags & RECORD_PROTECTED ? SDB_ROLE_FOLLOWER
                                                                    : SDB_ROLE_PRIMARY);
    atomic_store(&r->db->replication, r);
    atomic_store(&r->is_open, true);
}

static void finish_attach(struct commit *commit)
{
    if (!commit->options->is_done) return;
    if (db_is_follower(commit->db)) sdb__replication_new_epoch(commit->db);
    sdb__transfers_clean(((struct replicated_commit *)commit)->r);
}

static sdb_status open_locked(sdb_replication *r, const sdb_replication_options *options)
{
    static const struct commit_kind attach_kind = {
        .validate = validate_attach, .published = take_over_commits, .leave = finish_attach,
        .is_replicated = true};
    sdb_db *db = r->db;
    struct write_set catalog;
    struct commit_options durable = {.durability = SDB_DURABILITY_FULL};
    struct attach_commit c = {
        {{.kind = &attach_kind, .options = &durable, .catalog = &catalog, .is_step = true}, .r = r},
        options};
    sdb_status status;

    if (atomic_load(&r->is_open))
        return FAIL(SDB_BUSY, "replication of %s is already open", db->path);
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    r->stored_features = sdb__pager_superblock(db->pager)->features;
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    atomic_fetch_or(&db->needed_features, r->stored_features & REPLICATED_FEATURES);
    if (sdb__pager_has_feature(db->pager, FEATURE_COMPRESSED_VALUES)) /* it may not be stored yet */
        atomic_fetch_or(&db->needed_features, FEATURE_COMPRESSED_VALUES);
    sdb__writes_init(&catalog, db->allocator, false);
    status = sdb__replicated_run(&c.replicated);
    sdb__writes_done(&catalog);
    return status;
}

sdb_status sdb_replication_open(sdb_db *db, const sdb_replication_options *options,
                                sdb_replication **out_replication)
{
    sdb_replication_options filled;
    sdb_replication *r;
    sdb_status status;

    if (!db || !out_replication)
        return FAIL(SDB_INVALID, "sdb_replication_open: an argument is NULL");
    TRY(fill_options(options, &filled));
    TRY(db_require_log(db, "replication"));
    TRY(check_handle(db)); /* for good: no other process could take its place */
    sdb__share_note_role(db);
    TRY(sdb__replication_find(db, &r));
    (void)pthread_mutex_lock(&r->apply_lock);
    status = open_locked(r, &filled);
    (void)pthread_mutex_unlock(&r->apply_lock);
    if (status == SDB_OK) *out_replication = r;
    return status;
}

static sdb_status detach_held(sdb_db *db)
{
    sdb_keyspace *keyspace = atomic_load(&db->replication_keyspace);
    sdb_replication *r;
    bool is_open;

    if (!keyspace) return SDB_OK;
    TRY(sdb__replication_find(db, &r));
    TRY(sdb__prepared_load(db));
    (void)pthread_mutex_lock(&r->apply_lock);
    is_open = atomic_load(&r->is_open);
    if (!is_open) {
        sdb__replication_new_epoch(db);
        sdb__commit_lock(db);
        atomic_store(&db->replication, NULL);
        atomic_store(&db->is_follower, false);
        (void)pthread_mutex_unlock(&db->commit_lock);
    }
    (void)pthread_mutex_unlock(&r->apply_lock);
    if (is_open) return FAIL(SDB_BUSY, "replication of %s is open: close it first", db->path);
    TRY(sdb_del(NULL, keyspace, (sdb_slice){&(uint8_t){RECORD_KEY}, 1}));
    return sdb_sync(db);
}

sdb_status sdb_replication_detach(sdb_db *db)
{
    sdb_status status;

    if (!db) return FAIL(SDB_INVALID, "sdb_replication_detach: db is NULL");
    TRY(check_handle(db));
    status = detach_held(db);
    sdb__share_release(db);
    return status;
}
