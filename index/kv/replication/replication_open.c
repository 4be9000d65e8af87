/* SPDX-License-Identifier: Apache-2.0 */
/* replication_open.c: starts the replication of a database, or takes the database out of it. */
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
#include "index/kv/txn/commit_steps.h"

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

/* Stores the first record, and takes over all commits. Under apply_lock and commit_lock. */
static sdb_status attach(sdb_replication *r, const sdb_replication_options *options,
                         struct local_commit *c)
{
    static const struct bytes name = {(const uint8_t *)REPLICATION_NAME,
                                      sizeof REPLICATION_NAME - 1};
    sdb_db *db = r->db;
    bool is_primary;

    TRY(current_record(db, &c->record));
    is_primary = options->is_primary && !(c->record.flags & RECORD_PROTECTED);
    c->record.flags = is_primary ? 0 : c->record.flags | RECORD_PROTECTED;
    if (!atomic_load(&db->replication_keyspace)) {
        (void)pthread_mutex_lock(&db->keyspace_lock);
        c->record_keyspace = db->next_keyspace++;
        (void)pthread_mutex_unlock(&db->keyspace_lock);
        TRY(sdb__writes_add(c->catalog, OP_MAKE, c->record_keyspace, name,
                            (struct bytes){NULL, 0}, false));
    }
    if (db->host) sdb__latest_disable(db->host);
    TRY(sdb__local_commit(r, c));
    (void)pthread_mutex_lock(&r->lock);
    r->options = *options;
    r->hint[0] = '\0';
    (void)pthread_mutex_unlock(&r->lock);
    r->term = c->record.position.term;
    sdb__replication_set_role(r, is_primary ? SDB_ROLE_PRIMARY : SDB_ROLE_FOLLOWER);
    atomic_store(&db->replication, r);
    atomic_store(&r->is_open, true);
    return SDB_OK;
}

static sdb_status open_locked(sdb_replication *r, const sdb_replication_options *options)
{
    sdb_db *db = r->db;
    struct write_set catalog;
    struct local_commit c = {.catalog = &catalog, .is_step = true, .is_own = true};
    sdb_status status;

    if (atomic_load(&r->is_open))
        return FAIL(SDB_BUSY, "replication of %s is already open", db->path);
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    r->stored_features = sdb__pager_superblock(db->pager)->features;
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    atomic_fetch_or(&db->sql_features, r->stored_features & ~(uint32_t)LOCAL_FEATURES);
    sdb__writes_init(&catalog, db->allocator, false);
    status = sdb__local_begin(db, &c);
    if (status == SDB_OK) {
        sdb__commit_lock(db);
        status = attach(r, options, &c);
        (void)pthread_mutex_unlock(&db->commit_lock);
    }
    sdb__writes_done(&catalog);
    TRY(sdb__local_done(db, &c, status));
    if (db_is_follower(db)) sdb__replication_new_epoch(db);
    sdb__transfers_clean(r);
    return sdb__commit_conclude(db, c.lsn, SDB_DURABILITY_FULL);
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
