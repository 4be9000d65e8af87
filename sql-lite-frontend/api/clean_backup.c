/* SPDX-License-Identifier: Apache-2.0 */
/*
 * clean_backup.c: backups without deleted data (sdb/backup.h).
 *
 * The key-value store copies the entries. Only the SQL schema tells which keyspaces are data
 * models, and which belong to a dropped table, so a private connection reads that of the copy.
 *
 * A model is purged only if it stores deleted data. A purge commits, after which the source's log
 * no longer applies to the copy. So the models of a source with a log archive are purged in the
 * source, before the copy begins. If that fails, or a keyspace has to be renamed (current_names.c),
 * the copy is still cleaned, and so cannot be rolled forward. sdb_backup_clean refuses that.
 */
#include "sql-lite-frontend/api/clean_backup.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/missing_objects.h"
#include "index/kv/extras/clean_copy.h"
#include "index/model/data_kind.h"
#include "index/model/model_deleted.h"
#include "sql-lite-frontend/api/current_names.h"
#include "sql-lite-frontend/pragma/secure_delete.h"

static sdb_status open_models_with(sdb_db *db, const sdb_sql_options *options)
{
    sdb_status status;
    sdb_sql *sql;

    TRY(sdb_sql_open(db, options, &sql));
    status = sdb__secure_delete_open_models(sql, DATABASE_MAIN);
    sdb__status_aside_begin();
    sdb_sql_close(sql);
    sdb__status_aside_end();
    return status;
}

static int always_reads_only(void *context, const sdb_db *db)
{
    (void)context;
    (void)db;
    return 1;
}

sdb_status sdb__sql_open_models(sdb_db *db)
{
    const sdb_sql_options options = {.size = sizeof options, .reads_only = always_reads_only,
                                     .asks_about_main = 1};

    return open_models_with(db, &options);
}

sdb_status sdb__sql_vacuum_and_erase(sdb_sql *sql, sdb_progress_fn progress, void *context)
{
    return sdb__secure_delete_vacuum(sql, DATABASE_MAIN, progress, context);
}

/* ---- shared with dumps -------------------------------------------------------------------- */

sdb_status sdb__sql_read_whole_schema(sdb_db *db, sdb_txn *txn, struct schema **out_schema)
{
    char name[] = "main";
    const struct database databases[DATABASES_MOST] = {[DATABASE_MAIN] = {.name = name, .db = db}};
    sdb_txn *const txns[DATABASES_MOST] = {[DATABASE_MAIN] = txn};

    TRY(sdb__schema_read(databases, txns, 0, db->allocator, NULL, out_schema));
    return sdb__schema_parse(*out_schema, NULL);
}

sdb_status sdb__sql_each_keyspace(sdb_db *db, keyspace_visit_fn visit, void *context)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "sql/";
    sdb_status status;

    while ((status = sdb_keyspace_next(db, name, name)) == SDB_OK && !strncmp(name, "sql/", 4)) {
        sdb_keyspace *keyspace;

        status = sdb__keyspace_open_held(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace);
        if (status == SDB_NOTFOUND) continue; /* it has just been dropped */
        TRY(status);
        status = visit(context, keyspace);
        sdb__keyspace_release(keyspace);
        TRY(status);
    }
    return status < SDB_OK ? status : SDB_OK;
}

static struct attachment *attachment_of(sdb_keyspace *keyspace)
{
    struct attachment *attachment = atomic_load(&keyspace->state->attachment);

    assert(attachment);
    return attachment;
}

static sdb_status busy_if_blocked(sdb_status status)
{
    if (status != SDB_END && status != SDB_CONFLICT) return status;
    return FAIL(SDB_BUSY, "an open or prepared transaction keeps a table or index from merging");
}

sdb_status sdb__sql_purge_model(sdb_keyspace *keyspace)
{
    return busy_if_blocked(sdb__erasure_purge_thoroughly(attachment_of(keyspace)));
}

/* ---- purging ------------------------------------------------------------------------------ */

struct purge {
    const sdb_allocator *allocator; /* of the caller's handle, which outlasts a guest's reader */
    bool is_archived;
    bool must_roll_forward; /* if the source is archived */
    bool has_left_archive;  /* the copy has changes that the archive lacks */
    char cause[400];        /* why the source could not be cleaned, or empty */
    struct current_names names;
    struct unlogged_copy *copy;
    struct schema *schema; /* of the copy */
    bool has_orphans;
};

static sdb_status look_in(sdb_keyspace *keyspace, sdb_status (*find)(sdb_txn *, sdb_keyspace *))
{
    sdb_txn *txn;

    TRY(sdb_txn_begin(keyspace->db, SDB_TXN_READ, &txn));
    const sdb_status status = find(txn, keyspace);

    sdb_txn_abort(txn);
    return status;
}

static void note_cause(struct purge *p, const char *cause)
{
    (void)snprintf(p->cause, sizeof p->cause, "%.*s", (int)sizeof p->cause - 1, cause);
}

/* Comes before any change to the copy that the source's log does not have. */
static sdb_status leave_archive(struct purge *p)
{
    if (!p->is_archived) return SDB_OK;
    assert(p->cause[0]);
    p->has_left_archive = true;
    if (!p->must_roll_forward) return SDB_OK;
    return FAIL(SDB_INVALID, "a clean backup could not be rolled forward with the log archive, "
                "because the database itself cannot be cleaned: %s. Make an ordinary backup for "
                "that, or an independent clean copy with VACUUM INTO", p->cause);
}

/* A model that fails or lacks room does not keep the others from being purged. */
static sdb_status purge_in_source(void *context, sdb_keyspace *keyspace)
{
    sdb_status status = look_in(keyspace, sdb__model_find_deleted);

    if (status == SDB_OK)
        status = busy_if_blocked(sdb__erasure_purge_within_room(attachment_of(keyspace), true));
    if (status < SDB_OK) note_cause(context, sdb_errmsg());
    return SDB_OK;
}

/* What stays in the source is found in the copy. A connection that may write drops orphans. */
static sdb_status prepare_source(sdb_db *db, bool may_write, struct purge *p)
{
    sdb_log_archive_info archive = {.size = sizeof archive};
    const sdb_status status = sdb__log_archive_find_own(db);

    p->allocator = db->allocator;
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    p->is_archived = true;
    TRY(sdb_log_archive_stat(db, &archive));
    if (db->readonly || !may_write) {
        note_cause(p, "it is open read-only");
        return SDB_OK;
    }
    if (archive.warning[0]) { /* such commits would leave a gap in the archive */
        note_cause(p, archive.warning);
        return SDB_OK;
    }
    if (open_models_with(db, NULL) != SDB_OK) note_cause(p, sdb_errmsg());
    return sdb__sql_each_keyspace(db, purge_in_source, p);
}

static sdb_status note_orphan(void *context, sdb_keyspace *keyspace)
{
    struct purge *p = context;

    if (!sdb__keyspace_is_orphan(p->schema, DATABASE_MAIN, keyspace->name)) return SDB_OK;
    /* After the source has been cleaned, an empty one is being created or dropped right now. */
    const sdb_status status =
        p->is_archived && !p->cause[0] ? look_in(keyspace, sdb__kind_has_entries) : SDB_OK;

    if (status == SDB_OK) p->has_orphans = true;
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status find_orphans(struct purge *p, sdb_db *db)
{
    sdb_txn *txn;

    TRY(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    p->schema = NULL;
    p->has_orphans = false;
    sdb_status status = sdb__sql_read_whole_schema(db, txn, &p->schema);

    if (status == SDB_OK) status = sdb__sql_each_keyspace(db, note_orphan, p);
    sdb__schema_free(p->schema, db->allocator);
    sdb_txn_abort(txn);
    return status;
}

static sdb_status put_hint(void *copy, sdb_keyspace *keyspace, sdb_slice key, sdb_slice value)
{
    return sdb__unlogged_copy_put(copy, keyspace, key, value);
}

static sdb_status replace_hints(struct unlogged_copy *copy, sdb_keyspace *keyspace)
{
    sdb_txn *txn;

    TRY(sdb_txn_begin(copy->to, SDB_TXN_READ, &txn));
    const sdb_status status = sdb__model_recompute_hints(keyspace, txn, put_hint, copy);

    sdb_txn_abort(txn);
    return status == SDB_OK ? sdb__flush_unlogged(copy->to, &copy->batch) : status;
}

/* If the source has been cleaned, what is left was deleted after the call began, and may stay. */
static sdb_status purge_in_copy(void *context, sdb_keyspace *keyspace)
{
    struct purge *p = context;
    const sdb_status status = look_in(keyspace, sdb__model_find_deleted);

    if (status < SDB_OK) return status;
    if (status != SDB_OK || (p->is_archived && !p->cause[0]))
        return replace_hints(p->copy, keyspace);
    TRY(leave_archive(p));
    const sdb_status purged = sdb__sql_purge_model(keyspace);

    if (purged != SDB_BUSY) return purged;
    return FAIL(SDB_BUSY, "a prepared transaction keeps deleted rows in the copy: commit it or "
                "roll it back, or make an ordinary backup");
}

static sdb_status put_unused_name(void *context, sdb_keyspace *keyspace, sdb_slice key,
                                  sdb_slice value)
{
    struct purge *p = context;

    if (keyspace->db->prepared.count) /* it may use the name */
        return FAIL(SDB_BUSY, "a prepared transaction keeps a graph's unused names in the copy: "
                    "commit it or roll it back, or make an ordinary backup");
    note_cause(p, "it keeps the unused names of a graph");
    TRY(leave_archive(p));
    return sdb_put(NULL, keyspace, key, value);
}

static sdb_status replace_unused_names(void *context, sdb_keyspace *keyspace)
{
    sdb_txn *txn;

    TRY(sdb_txn_begin(keyspace->db, SDB_TXN_READ, &txn));
    const sdb_status status =
        sdb__model_replace_unused_names(keyspace, txn, put_unused_name, context);

    sdb_txn_abort(txn);
    return status;
}

static sdb_status purge_copy(void *context, struct unlogged_copy *copy)
{
    struct purge *p = context;

    if (MUTANT(copy_not_purged)) return SDB_OK;
    p->copy = copy;
    const uint64_t commit = copy->to->last_commit;

    TRY(find_orphans(p, copy->to));
    /* The first connection that may write drops the orphans, except those of a prepared one. */
    TRY(p->has_orphans ? open_models_with(copy->to, NULL) : sdb__sql_open_models(copy->to));
    if (copy->to->last_commit != commit) {
        if (!p->cause[0]) note_cause(p, "a table is being created or dropped");
        TRY(leave_archive(p));
    }
    TRY(sdb__sql_each_keyspace(copy->to, purge_in_copy, p));
    return sdb__sql_each_keyspace(copy->to, replace_unused_names, p);
}

/* ---- old names ---------------------------------------------------------------------------- */

static sdb_status find_old_names(void *context, sdb_db *source, sdb_txn *txn)
{
    struct purge *p = context;

    sdb__current_names_done(&p->names); /* a guest's copy may begin again */
    TRY(sdb__current_names_read(&p->names, p->allocator, txn));
    if (!p->names.renamed) return SDB_OK;
    /* A prepared transaction refers to its keyspaces by name. */
    sdb_keyspace *prepared = atomic_load(&source->prepared.keyspace);
    const sdb_status status = prepared ? sdb__kind_has_entries(txn, prepared) : SDB_END;

    if (status < SDB_OK) return status;
    if (status == SDB_OK)
        return FAIL(SDB_BUSY, "a prepared transaction keeps the old name of %s in the copy: commit "
                    "it or roll it back, or make an ordinary backup", p->names.renamed);
    (void)snprintf(p->cause, sizeof p->cause, "it keeps the old name of %.200s", p->names.renamed);
    return leave_archive(p);
}

/* An orphan is copied too, and then dropped unless a prepared transaction needs it. */
static void name_in_copy(void *context, const char *stored, char out[SDB_KEYSPACE_NAME_MAX + 1])
{
    const struct purge *p = context;

    (void)sdb__current_names_keyspace(&p->names, stored, out);
}

static sdb_status put_renamed_entries(struct purge *p, struct unlogged_copy *copy,
                                      sdb_cursor *cursor, sdb_keyspace *target)
{
    sdb_slice key, value;
    sdb_status status;

    while ((status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK) {
        TRY(sdb__current_names_record(&p->names, key, &value));
        TRY(sdb__unlogged_copy_put(copy, target, key, value));
    }
    return status == SDB_END ? sdb__flush_unlogged(copy->to, &copy->batch) : status;
}

static sdb_status fill_renamed_schema(void *context, struct unlogged_copy *copy,
                                      sdb_keyspace *source, sdb_keyspace *target)
{
    struct purge *p = context;
    sdb_cursor *cursor;

    if (!p->names.renamed || strcmp(source->name, SCHEMA_KEYSPACE) != 0) return SDB_END;
    TRY(sdb_cursor_open(copy->from, source, NULL, &cursor));
    const sdb_status status = put_renamed_entries(p, copy, cursor, target);

    sdb_cursor_close(cursor);
    return status;
}

static const struct clean_copy_renaming current_name_renaming = {find_old_names, name_in_copy,
                                                                 fill_renamed_schema};

/* ---- the copies --------------------------------------------------------------------------- */

static sdb_status end_purge(struct purge *p, sdb_status status)
{
    sdb__current_names_done(&p->names);
    if (status != SDB_OK || !p->has_left_archive) return status;
    return FAIL(SDB_END, "the copy is a new database, which the log archive cannot roll forward, "
                "because the database itself cannot be cleaned: %s", p->cause);
}

static sdb_status write_clean_file(sdb_db *db, bool may_write, struct purge *p, const char *path,
                                   sdb_progress_fn progress, void *context)
{
    const struct clean_copy_options options = {purge_copy, p, progress, context,
                                               &current_name_renaming};

    TRY(prepare_source(db, may_write, p));
    return end_purge(p, sdb__clean_copy_to_file(db, path, &options));
}

sdb_status sdb__backup_clean(sdb_db *db, bool may_write, const char *path, sdb_progress_fn progress,
                             void *context)
{
    return write_clean_file(db, may_write, &(struct purge){0}, path, progress, context);
}

sdb_status sdb_backup_clean(sdb_db *db, const char *path, sdb_progress_fn progress, void *context)
{
    if (!db) return FAIL(SDB_INVALID, "sdb_backup_clean: db is NULL");
    return write_clean_file(db, true, &(struct purge){.must_roll_forward = true}, path, progress,
                            context);
}

sdb_status sdb_backup_to_memory(sdb_db *db, unsigned flags, sdb_image_fn allocate, void *context)
{
    struct purge purge = {0};
    const struct clean_copy_options options = {.purge = purge_copy, .purge_context = &purge,
                                               .renaming = &current_name_renaming};

    if (!db || !allocate) return FAIL(SDB_INVALID, "sdb_backup_to_memory: an argument is NULL");
    if (flags & ~(unsigned)SDB_BACKUP_READONLY)
        return FAIL(SDB_INVALID, "sdb_backup_to_memory: unknown flags 0x%x", flags);
    TRY(sdb__db_require_whole(db));
    TRY(prepare_source(db, !(flags & SDB_BACKUP_READONLY), &purge));
    return end_purge(&purge, sdb__clean_copy_to_memory(db, allocate, context, &options));
}
