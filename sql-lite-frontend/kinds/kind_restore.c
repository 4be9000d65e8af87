/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kind_restore.c: fills keyspaces from a copy, in one transaction.
 *
 * Entries are replaced in the transaction. Creating, altering and dropping a keyspace are commits
 * of their own, so a transaction hook undoes the first two after an abort, and does the third after
 * the commit. A crash in between can leave an empty keyspace, but never a part of the entries.
 */
#include "index/kv/core/keyspace_settings.h"
#include "index/kv/core/txn_hook.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/kinds/kind_walk.h"

struct catalog_change {
    struct catalog_change *next;
    enum { CREATED, ALTERED, REMOVED } verb;
    sdb_keyspace *keyspace;
    sdb_keyspace_options before; /* of ALTERED */
};

struct restore {
    struct txn_hook hook;
    struct kind_scope target; /* `keyspace` is NULL while no entry is expected */
    sdb_keyspace *occupied;   /* was named last, but has entries of its own */
    struct catalog_change *changes;
    struct buffer parts;
    struct arena arena;
};

static const char hook_owner;

static sdb_status alter_keyspace(sdb_keyspace *keyspace, const sdb_keyspace_options *options)
{
    if (options->engine) TRY(sdb_keyspace_set_engine(keyspace, options->engine));
    return sdb_keyspace_set_ttl(keyspace, options->ttl_ms);
}

static sdb_status on_restore_event(struct txn_hook *hook, enum txn_hook_event event)
{
    struct restore *restore = (struct restore *)hook;
    const sdb_allocator *allocator = restore->arena.allocator;

    if (event == TXN_AFTER_ROLLBACK) restore->target.keyspace = NULL;
    if (event == TXN_BEFORE_COMMIT && restore->parts.size)
        return FAIL(SDB_INVALID, "the last restored value is incomplete");
    if (event != TXN_COMMITTED && event != TXN_ABORTED) return SDB_OK;
    for (const struct catalog_change *change = restore->changes; change; change = change->next) {
        if (change->verb == (event == TXN_COMMITTED ? REMOVED : CREATED))
            ASIDE(sdb__kind_drop_if_empty(restore->target.db, change->keyspace));
        else if (change->verb == ALTERED && event == TXN_ABORTED)
            ASIDE(alter_keyspace(change->keyspace, &change->before));
    }
    sdb__buffer_done(allocator, &restore->parts);
    sdb__arena_done(&restore->arena);
    sdb__mem_free(allocator, restore);
    return SDB_OK;
}

static struct restore *find_restore(const sdb_txn *txn)
{
    return (struct restore *)sdb__txn_hook_find(txn, &hook_owner);
}

static struct restore *open_restore(sdb_db *db, sdb_txn *txn)
{
    struct restore *restore = find_restore(txn);

    if (restore) return restore;
    restore = sdb__mem_alloc(sdb__db_allocator(db), sizeof *restore);
    if (!restore) return NULL;
    *restore = (struct restore){.hook = {.owner = &hook_owner, .notify = on_restore_event},
                                .target = {.db = db, .txn = txn},
                                .arena.allocator = sdb__db_allocator(db)};
    sdb__txn_hook_add(txn, &restore->hook);
    return restore;
}

static sdb_status record_change(struct restore *restore, struct catalog_change change)
{
    struct catalog_change *kept = sdb__arena_alloc(&restore->arena, sizeof *kept);

    if (!kept) return SDB_NOMEM;
    *kept = change;
    kept->next = restore->changes;
    restore->changes = kept;
    return SDB_OK;
}

static sdb_status clear_keyspace(sdb_txn *txn, sdb_keyspace *keyspace)
{
    TRY(sdb__txn_claim(txn, keyspace));
    return sdb_del_range(txn, keyspace, NULL);
}

static sdb_status reuse_keyspace(struct restore *restore, sdb_keyspace *keyspace,
                                 const sdb_keyspace_options *options)
{
    const struct data_kind *kind = restore->target.kind;
    const char *name = sdb_keyspace_name(keyspace);
    sdb_keyspace_options now = SDB_KEYSPACE_OPTIONS_INIT;

    if (kind->is_cached && sdb__keyspace_has_model(keyspace))
        return FAIL(SDB_EXISTS, "cannot replace keyspace \"%s\", which is in use as a graph or an "
                    "index; close the destination in all programs first", name);
    TRY(sdb_keyspace_settings(keyspace, &now));
    if (!now.engine != !options->engine || now.filter_prefix != options->filter_prefix ||
        now.compression != options->compression || now.level != options->level)
        return FAIL(SDB_EXISTS, "keyspace \"%s\" of the destination has another engine or "
                    "compression; drop it, or copy into a new database", name);
    if (now.engine == options->engine && now.ttl_ms == options->ttl_ms) return SDB_OK;
    TRY(record_change(restore, (struct catalog_change){NULL, ALTERED, keyspace, now}));
    return alter_keyspace(keyspace, options);
}

sdb_status sdb__restore_keyspace(sdb_db *db, sdb_txn *txn, const char *name,
                                 const sdb_keyspace_options *options, bool replaces)
{
    struct restore *restore = open_restore(db, txn);
    sdb_keyspace *keyspace;
    sdb_status status;

    if (!restore) return SDB_NOMEM;
    restore->target.keyspace = restore->occupied = NULL;
    restore->target.kind = sdb__kind_of_keyspace(name);
    if (restore->parts.size) return FAIL(SDB_INVALID, "the last restored value is incomplete");
    if (!restore->target.kind->keyspaces)
        return FAIL(SDB_INVALID, "keyspace \"%s\" belongs to SQL, and cannot be restored", name);
    /* No sync: commits survive in order, so that of the entries makes it durable. */
    status = sdb__keyspace_make(db, name, options, SDB_DURABILITY_NONE, &keyspace);
    if (status == SDB_EXISTS) {
        TRY(sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace));
        status = replaces ? SDB_END : sdb__kind_has_entries(txn, keyspace);
        if (status == SDB_OK) restore->occupied = keyspace;
        if (status != SDB_END) return status;
        TRY(reuse_keyspace(restore, keyspace, options));
    } else {
        TRY(status);
        TRY(record_change(restore, (struct catalog_change){.verb = CREATED, keyspace}));
    }
    TRY(clear_keyspace(txn, keyspace));
    restore->target.keyspace = keyspace;
    return SDB_OK;
}

static sdb_status find_open_restore(const sdb_txn *txn, struct restore **out_restore)
{
    *out_restore = find_restore(txn);
    if (*out_restore && (*out_restore)->target.keyspace) return SDB_OK;
    if (*out_restore && (*out_restore)->occupied)
        (void)FAIL(SDB_INVALID, "cannot restore the %s in \"%s\", which is not empty; load the "
                   "dump into a new database, or write only the tables with .dump %%",
                   (*out_restore)->target.kind->facts.name,
                   sdb_keyspace_name((*out_restore)->occupied));
    else
        (void)FAIL(SDB_INVALID, "an entry must follow a PRAGMA restore_keyspace that succeeded");
    return SDB_INVALID;
}

sdb_status sdb__restore_part(sdb_txn *txn, sdb_slice part)
{
    struct restore *restore;

    TRY(find_open_restore(txn, &restore));
    if (part.size > SDB_VALUE_MAX - restore->parts.size)
        return FAIL(SDB_LIMIT, "a value can have at most %u bytes", SDB_VALUE_MAX);
    return sdb__buffer_append(restore->arena.allocator, &restore->parts, part.data, part.size);
}

sdb_status sdb__restore_entry(sdb_txn *txn, sdb_slice key, sdb_slice value, uint64_t expiry_ms)
{
    struct restore *restore;

    TRY(find_open_restore(txn, &restore));
    if (restore->parts.size) {
        TRY(sdb__restore_part(txn, value));
        value = (sdb_slice){restore->parts.data, restore->parts.size};
        restore->parts.size = 0;
    }
    if (restore->target.kind->restore)
        TRY(restore->target.kind->restore(&restore->target, key, value));
    return sdb_put_expiring(txn, restore->target.keyspace, key, value, expiry_ms);
}

void sdb__restore_stop(sdb_txn *txn)
{
    struct restore *restore = find_restore(txn);

    if (restore) restore->target.keyspace = NULL;
}

sdb_status sdb__restore_remove(struct kind_scope *scope)
{
    struct restore *restore = open_restore(scope->db, scope->txn);

    if (!restore) return SDB_NOMEM;
    TRY(clear_keyspace(scope->txn, scope->keyspace));
    return record_change(restore, (struct catalog_change){.verb = REMOVED, scope->keyspace});
}

/* ---- from another database ---------------------------------------------------------------- */

/* In these, scope->context is the scope of the other database. */

static sdb_status remove_unless_in_source(struct kind_scope *scope)
{
    const struct kind_scope *source = scope->context;
    sdb_keyspace *found;

    if (scope->kind->stays_unless_copied) return SDB_OK;
    if (source->txn &&
        sdb__keyspace_seen(source->txn, sdb_keyspace_name(scope->keyspace), &found) == SDB_OK)
        return SDB_OK;
    return sdb__restore_remove(scope);
}

static sdb_status copy_entry(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    const struct kind_scope *destination = scope->context;
    uint64_t expiry_ms;

    TRY(sdb_expiry_get(scope->txn, scope->keyspace, key, &expiry_ms));
    return sdb__restore_entry(destination->txn, key, value, expiry_ms);
}

static sdb_status copy_keyspace(struct kind_scope *scope)
{
    const struct kind_scope *destination = scope->context;
    const char *name = sdb_keyspace_name(scope->keyspace);
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_keyspace *own;

    if (scope->kind->stays_unless_copied &&
        sdb__keyspace_seen(destination->txn, name, &own) == SDB_OK) {
        const sdb_status has = sdb__kind_has_entries(scope->txn, scope->keyspace);

        if (has != SDB_OK) return has == SDB_END ? SDB_OK : has;
    }
    TRY(sdb_keyspace_settings(scope->keyspace, &options));
    TRY(sdb__restore_keyspace(destination->db, destination->txn, name, &options, true));
    return sdb__kind_scan(scope, (sdb_slice){0}, copy_entry);
}

static sdb_status copy_keyspaces(struct kind_walk *source, struct kind_walk *destination)
{
    sdb_status status;

    source->scope.context = &destination->scope;
    destination->scope.context = &source->scope;
    if (source->scope.db) TRY(sdb_kinds_require_local(source->scope.db));
    status = sdb_kinds_require_local(destination->scope.db);
    if (status == SDB_INVALID)
        return FAIL(SDB_INVALID, "cannot replace a database that may have sharded keyspaces or "
                                 "object drives");
    TRY(status);
    TRY(sdb__walk_all_keyspaces(source, copy_keyspace));
    sdb__restore_stop(destination->scope.txn);
    return sdb__walk_all_keyspaces(destination, remove_unless_in_source);
}

sdb_status sdb_kinds_copy(sdb_sql *from, const char *schema, sdb_sql *to, sdb_omission_fn omitted,
                          void *context)
{
    struct kind_walk source, destination = {0};
    sdb_status status;

    if (!to || to == from || !session_is_open(to))
        return FAIL(SDB_INVALID, "the destination must be another connection, in a transaction");
    TRY(sdb__session_may_write(to));
    status = sdb__walk_begin(&source, from, schema);
    if (status == SDB_OK) status = sdb__walk_begin(&destination, to, NULL);
    if (status == SDB_OK) status = copy_keyspaces(&source, &destination);
    if (status == SDB_OK && omitted && source.scope.db)
        status = sdb_kinds_omitted(source.scope.db, SDB_COPY_LOGICAL, omitted, context);
    return sdb__walk_end(&source, sdb__walk_end(&destination, status));
}
