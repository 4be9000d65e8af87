/* SPDX-License-Identifier: Apache-2.0 */
/*
 * session.c: connections: their schema, and their transactions.
 *
 * Invariants: I1 whoever rolls back first ends what reads in the transaction. I2 keyspaces of
 *   definitions that came to nothing, and of what was dropped, go once the transaction has ended.
 */
#include "sql-lite-frontend/api/session.h"

#include <stdatomic.h>
#include <string.h>
#include <sdb/guard.h>
#include <sdb/id.h>

#include "engine/base/clock.h"
#include "engine/base/memory_limit.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/text/removed_settings.h"
#include "index/kv/core/above.h"
#include "index/kv/core/cache_size.h"
#include "index/kv/core/erasure.h"
#include "index/kv/core/txn_base.h"
#include "sql-lite-frontend/api/clean_backup.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/exec/blob_value.h"
#include "sql-lite-frontend/exec/taken_messages.h"
#include "sql-lite-frontend/method/uncommitted_rows.h"
#include "sql-lite-frontend/pragma/catalog.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/api/sql_locking.h"
#include "sql-lite-frontend/exec/parallel.h"
#include "sql-lite-frontend/method/kind_list.h"
#include "sql-lite-frontend/dml/foreign_pending.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/sample.h"
#include "sql-lite-frontend/pragma/secure_delete.h"
#include "sql-lite-frontend/pragma/settings.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/file_access.h"
#include "sql-lite-frontend/schema/held_reads.h"

/* ---- the schema --------------------------------------------------------------------------- */

size_t sdb__keyspace_owner_length(const char *name)
{
    const char *id = strrchr(name, '/'), *mark = id ? strchr(id, EXTRA_KEYSPACE_MARK) : NULL;

    return mark ? (size_t)(mark - name) : strlen(name);
}

/* Is a keyspace in the schema? */
static bool is_known(const struct schema *schema, int database, const char *name)
{
    const size_t length =
        MUTANT(extra_keyspace_swept) ? strlen(name) : sdb__keyspace_owner_length(name);

    return sdb__schema_has_keyspace(schema, database, (sdb_slice){name, length});
}

/* Is a keyspace of a table or an index? Only they have a number behind their name. */
bool sdb__keyspace_has_rows(const char *name)
{
    return strncmp(name, "sql/", 4) == 0 && strchr(name + 4, '/');
}

bool sdb__keyspace_is_orphan(const struct schema *schema, int database, const char *name)
{
    return sdb__keyspace_has_rows(name) && !is_known(schema, database, name);
}

/* Extra keyspaces are created after their owner and dropped before it, so they need no count. */
static bool is_owner(const char *name)
{
    return sdb__keyspace_has_rows(name) && !name[sdb__keyspace_owner_length(name)];
}

/* Has a database as many of them as the schema names? All of those are there. */
static bool is_swept(const struct sdb_sql *sql, int database)
{
    return sdb__keyspaces_count(sql->databases[database].db, is_owner) <=
           sdb__schema_keyspaces(sql->schema, database);
}

/* Its chunk keyspace goes first, so that a crash cannot leave that to a later table. */
static sdb_status sweep_keyspace(sdb_db *db, sdb_keyspace *keyspace)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_keyspace *chunks;

    sdb__chunk_keyspace_name(keyspace, name);
    chunks = sdb__keyspace_by_name(db, name);
    if (chunks && chunks != keyspace) TRY(sdb_keyspace_drop(chunks));
    return sdb_keyspace_drop(keyspace);
}

struct orphan_sweep {
    const struct schema *schema;
    int database;
    sdb_db *db;
    uint32_t mark;
};

static sdb_status drop_if_orphan(void *context, sdb_keyspace *keyspace)
{
    const struct orphan_sweep *s = context;

    if (!sdb__keyspace_is_orphan(s->schema, s->database, sdb_keyspace_name(keyspace)) ||
        !(sdb__keyspace_is_before(keyspace, s->mark) || MUTANT(new_keyspace_swept)))
        return SDB_OK;
    const sdb_status status = sweep_keyspace(s->db, keyspace);

    /* Another connection has dropped it, or the file can be read but takes no commits. */
    return status == SDB_NOTFOUND || status == SDB_READONLY ? SDB_OK : status;
}

sdb_status sdb__session_sweep(struct sdb_sql *sql, int database, uint32_t mark)
{
    struct orphan_sweep sweep = {sql->schema, database, sql->databases[database].db, mark};

    if (is_swept(sql, database) || MUTANT(keyspace_of_nobody_stays)) return SDB_OK;
    TRY(sdb__schema_parse(sql->schema, NULL)); /* of a damaged one nothing is dropped */
    return sdb__sql_each_keyspace(sweep.db, drop_if_orphan, &sweep);
}

void sdb__session_settle(struct sdb_sql *sql)
{
    /* Orphans of an earlier leader go with the first definition; the schema is read after this. */
    const uint32_t mark =
        sql->loose ? sdb__replication_take_mark(sql->databases[DATABASE_MAIN].db) : 0;
    sdb_status status = SDB_OK;

    if (sql->loose) ASIDE(status = sdb__session_look(sql));
    while (sql->loose) {
        struct loose *loose = sql->loose;

        sql->loose = loose->next;
        /* If the drop fails or a power failure undoes it, the next open sweeps the keyspace. */
        if (status == SDB_OK &&
            !is_known(sql->schema, loose->database, sdb_keyspace_name(loose->keyspace))) {
            sdb__instances_retire(sql, loose->database, loose->keyspace);
            ASIDE(sdb__keyspace_drop_with_chunks(loose->keyspace, SDB_DURABILITY_NONE));
        }
        sdb__keyspace_release(loose->keyspace);
        sdb__mem_free(sql->allocator, loose);
    }
    if (mark && status == SDB_OK && !session_is_open(sql))
        ASIDE(sdb__session_sweep(sql, DATABASE_MAIN, mark));
}

/* ---- connections -------------------------------------------------------------------------- */

const struct session_calls sdb__session_calls = {
    .prepare = sdb_stmt_prepare_sqlite,
    .bind = sdb__stmt_bind,
    .step = sdb_stmt_step,
    .reset = sdb_stmt_reset,
    .release = sdb_stmt_free,
    .reads_only = sdb_stmt_reads_only,
    .drop_plans = sdb__plans_empty,
    .free_plans = sdb__plans_done,
    .warn = sdb_sql_warn,
};

/* A program that opens no connection may still own a file in which others delete rows. */
static __attribute__((constructor)) void offer_model_opener(void)
{
    sdb__erasure_set_model_opener(sdb__sql_open_models);
}

sdb_status sdb_sql_open(sdb_db *db, const sdb_sql_options *options, sdb_sql **out_sql)
{
    struct sdb_sql *sql;
    sdb_status status;

    if (!db || !out_sql) return FAIL(SDB_INVALID, "sdb_sql_open: an argument is NULL");
    if (sdb_is_inherited(db)) return fail_inherited();
    sql = sdb__mem_zalloc(sdb__db_allocator(db), 1, sizeof *sql);
    if (!sql) return SDB_NOMEM;
    sql->version = 1;
    sql->own_allocator = *sdb__db_allocator(db);
    sql->allocator = sql->collations.arena.allocator = &sql->own_allocator;
    sql->spares = SPARE_BLOCKS_INIT;
    sql->cache_spill = true;
    sql->random = sdb__random_seed();
    sdb__limits_init(sql->limits);
    if (options)
        memcpy(&sql->options, options,
               options->size < sizeof sql->options ? options->size : sizeof sql->options);
    /* A program that opens attached databases itself has not agreed to other file access. */
    if (sql->options.attach) sql->pragmas.disabled = 1u << SDB_FEATURE_FILES;
    if (MUTANT(recursive_triggers_by_default)) sql->pragmas.recursive_triggers = true;
    if (!sql->options.memory_bytes)
        sql->options.memory_bytes = sdb__memory_default(STATEMENT_MEMORY, 4);
    if (!sql->options.file_bytes) sql->options.file_bytes = UINT64_C(64) << 30;
    if (!sql->options.morsel_rows) sql->options.morsel_rows = WORK_MORSEL;
    if (!sql->options.plan_bytes) sql->options.plan_bytes = PLAN_BYTES;
    status = sql->options.compatibility
                 ? sdb__removed_setting_check("compatibility", sql->options.compatibility) : SDB_OK;
    sql->options.compatibility = NULL; /* the caller owns the text */
    if (status == SDB_OK) status = sdb__databases_begin(sql, db);
    if (status != SDB_OK) {
        sdb__schema_free(sql->schema, sql->allocator);
        sdb__mem_free(sql->allocator, sql);
        return status;
    }
    if (!sql->options.attach)
        sdb__file_access_reset(sql, sql->databases[DATABASE_MAIN].is_readonly);
    *out_sql = sql;
    return SDB_OK;
}

void sdb_sql_close(sdb_sql *sql)
{
    if (!sql) return;
    if (session_is_inherited(sql)) {
        if (!sdb_is_inherited(sql->databases[DATABASE_MAIN].db)) sdb__txns_abort(sql->txns);
        return;
    }
    assert(!sql->blobs);
    sql->hooks.rollback = NULL;
    sdb__session_rollback(sql);
    if (sql->taken) sdb__taken_close(sql);
    for (int i = 0; i < DATABASES_MOST; i++) sdb__secure_delete_before_close(sql, i);
    sdb__methods_done(sql); /* which frees statements of its own */
    sdb__plans_done(sql);
    assert(!sql->stmts && !sql->taken);
    sdb__functions_free(sql);
    sdb__arena_done(&sql->collations.arena);
    sdb__samples_free(sql->samples, sql->allocator);
    sdb_ids_free(sql->ids);
    sdb__schema_free(sql->schema, sql->allocator);
    sdb__databases_end(sql);
    sdb__spare_blocks_done(&sql->spares, sql->allocator);
    sdb__mem_free(sql->allocator, sql);
}

sdb_txn *sdb_sql_txn(const sdb_sql *sql)
{
    return sql->txns[DATABASE_MAIN];
}

int64_t sdb_sql_changes(const sdb_sql *sql)
{
    return sql->changes;
}

int64_t sdb_sql_total_changes(const sdb_sql *sql)
{
    return sql->total_changes;
}

int64_t sdb_sql_last_rowid(const sdb_sql *sql)
{
    return sql->last_rowid;
}

void sdb_sql_set_last_rowid(sdb_sql *sql, int64_t number)
{
    sql->last_rowid = number;
    for (struct sdb_stmt *s = sql->running ? sql->stmts : NULL; s; s = s->next)
        if (s->steps) s->run.last_rowid = number; /* a function of theirs says so */
}

const char *sdb_sql_database(const sdb_sql *sql, unsigned number, sdb_db **out_db)
{
    for (const struct database *d = sql->databases; d < sql->databases + DATABASES_MOST; d++) {
        if (!d->name || number--) continue;
        if (out_db) *out_db = d->db;
        return d->name;
    }
    return NULL;
}

uint64_t *sdb__sql_version(sdb_sql *sql)
{
    return &sql->version;
}

bool sdb__sql_is_in_begin(const sdb_sql *sql)
{
    return sql->is_explicit;
}

bool sdb__sql_has_readers(const sdb_sql *sql)
{
    return sql->held.readers > 0;
}

bool sdb__sql_has_stale_read(const sdb_sql *sql)
{
    return held_reads_may_refuse(sql) && held_reads_apply(sql);
}

size_t sdb_sql_wrong_at(const sdb_sql *sql)
{
    return sql->wrong_at;
}

void sdb_sql_interrupt(sdb_sql *sql)
{
    atomic_store(&sql->watch.interrupted, true);
}

void sdb_sql_on_progress(sdb_sql *sql, int (*fn)(void *context), void *context)
{
    sql->watch.progress = fn;
    sql->watch.context = context;
}

void sdb_sql_on_row(sdb_sql *sql, sdb_row_change_fn fn, void *context)
{
    /* A hook can see the order of rows. */
    if (fn && !sql->hooks.row) session_expire_plans(sql);
    sql->hooks.row = fn;
    sql->hooks.row_context = context;
}

void sdb_sql_on_commit(sdb_sql *sql, int (*fn)(void *context), void *context)
{
    sql->hooks.commit = fn;
    sql->hooks.commit_context = context;
}

void sdb_sql_on_rollback(sdb_sql *sql, void (*fn)(void *context), void *context)
{
    sql->hooks.rollback = fn;
    sql->hooks.rollback_context = context;
}

/* ---- transactions ------------------------------------------------------------------------- */

static void free_marks(struct sdb_sql *sql, const struct mark *until)
{
    while (sql->marks != until) {
        struct mark *mark = sql->marks;

        sql->marks = mark->next;
        sdb__mem_free(sql->allocator, mark);
    }
}

/* Who still reads in the transaction gets the rest of the rows from memory. */
static void keep_rows(struct sdb_sql *sql)
{
    for (struct sdb_stmt *s = sql->stmts; s; s = s->next)
        if (s->state == STMT_ROWS && s->rows && !s->own_txns && !s->kept &&
            sdb__stmt_keep(s) != SDB_OK)
            sdb__stmt_stop(s, true);
}

/* The transaction is nobody's any more. */
static void end(struct sdb_sql *sql)
{
    memset(sql->txns, 0, sizeof sql->txns);
    sql->last_changer = NULL;
    sql->defer_references = sql->is_explicit = false;
    sql->dump = (struct dump_state){0};
    session_changed(sql);
    free_marks(sql, NULL);
    sdb__pending_undo(sql, (struct pending_mark){0});
}

void sdb__session_tell_rollback(const struct sdb_sql *sql)
{
    if (!sql->hooks.rollback) return;
    sdb__status_aside_begin(); /* what went wrong before is still to be told */
    sql->hooks.rollback(sql->hooks.rollback_context);
    sdb__status_aside_end();
}

void sdb__session_rollback(struct sdb_sql *sql)
{
    if (!session_is_open(sql)) return;
    keep_rows(sql);
    sdb__blobs_undo(sql);
    sdb__txns_abort(sql->txns);
    end(sql);
    sdb__methods_end_txn(sql, false);
    sql->serializable = false;
    if (sql->taken) sdb__taken_end_txn(sql, false);
    sdb__session_settle(sql);
    sdb__session_tell_rollback(sql);
}

sdb_status sdb__session_may_commit(const struct sdb_sql *sql, sdb_txn *const *txns)
{
    bool changed = false;

    for (int i = 0; sql->hooks.commit && i < DATABASES_MOST; i++)
        changed = changed || (txns[i] && sdb__txn_has_changed(txns[i]));
    if (!changed || sql->hooks.commit(sql->hooks.commit_context) == 0) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "constraint failed; the commit hook rejected the commit, so the "
                "transaction was rolled back");
}

/* With an `id`, the transaction is prepared instead. */
static sdb_status commit(struct sdb_sql *sql, const char *id)
{
    sdb_txn *txns[DATABASES_MOST];
    sdb_status status;

    TRY(sdb__pending_test(sql)); /* else it stays open, to be put right */
    if (sql->blobs) TRY(sdb__blobs_before_commit(sql));
    status = sdb__methods_sync(sql);
    if (status == SDB_OK) status = sdb__held_reads_admit_commit(sql, sql->txns);
    if (status == SDB_OK) status = sdb__session_may_commit(sql, sql->txns);
    if (status != SDB_OK) {
        sdb__status_aside_begin();
        sdb__session_rollback(sql);
        sdb__status_aside_end();
        return status;
    }
    keep_rows(sql);
    memcpy(txns, sql->txns, sizeof txns);
    end(sql);
    status = id ? sdb__txns_prepare(sql, txns, id) : sdb__txns_end(sql, txns);
    sdb__methods_end_txn(sql, status == SDB_OK && !id);
    sql->serializable = false;
    if (sql->taken) sdb__taken_end_txn(sql, status == SDB_OK && !id);
    if (status != SDB_OK || id) sdb__blobs_undo(sql);
    sdb__session_settle(sql);
    if (status != SDB_OK) sdb__session_tell_rollback(sql);
    else if (sql->blobs) sdb__blobs_after_commit(sql);
    return status;
}

static sdb_status begin(struct sdb_sql *sql, bool serializable, bool by_savepoint)
{
    sdb_status status;

    session_doubt_schema(sql);
    sql->serializable = serializable;
    sdb__uncommitted_reset(sql);
    status = sdb__txns_begin(sql, sdb__session_writing(sql), sql->txns);
    if (status != SDB_OK) sql->serializable = false;
    sql->txn_by_savepoint = by_savepoint;
    sql->is_explicit = status == SDB_OK;
    return status;
}

static sdb_status check_interrupt(void *sql)
{
    return atomic_load(&((struct sdb_sql *)sql)->watch.interrupted)
               ? FAIL(SDB_CANCELLED, "interrupted") : SDB_OK;
}

sdb_status sdb__sql_run_begin(sdb_sql *sql)
{
    TRY(session_check_process(sql));
    /* The statement reports the first, and has work to do before the transaction for the others. */
    if (session_is_open(sql) || sql->blobs || !sql->schema || sql->schema->outdated_entries)
        return sdb_sql_exec(sql, "BEGIN", NULL, NULL);
    if (!sql->running) session_begin_statement(sql);
    const struct priority_watch outer =
        sdb__priority_watch((struct priority_watch){check_interrupt, sql});
    const sdb_status status = begin(sql, false, false);

    (void)sdb__priority_watch(outer);
    return status;
}

static sdb_status set_mark(struct sdb_sql *sql, const char *name)
{
    const size_t name_size = strlen(name) + 1;
    struct mark *mark;
    sdb_status status;

    if (!session_is_open(sql)) TRY(begin(sql, false, true));
    TRY(sdb__methods_savepoint(sql));
    mark = sdb__mem_zalloc(sql->allocator, 1, sizeof *mark + name_size);
    if (!mark) return SDB_NOMEM;
    mark->name = memcpy(mark + 1, name, name_size);
    status = sdb__txns_mark(sql->txns, mark->savepoints);
    if (status != SDB_OK) {
        sdb__mem_free(sql->allocator, mark);
        return status;
    }
    mark->pending = sql->pending.size;
    mark->next = sql->marks;
    sql->marks = mark;
    return SDB_OK;
}

static sdb_status find_mark(const struct sdb_sql *sql, const char *name, struct mark **out)
{
    for (*out = sql->marks; *out; *out = (*out)->next)
        if (sdb__name_compare((*out)->name, name) == 0) return SDB_OK;
    return FAIL(SDB_INVALID, "no such savepoint: %s", name);
}

static sdb_status release(struct sdb_sql *sql, const char *name)
{
    struct mark *mark;

    TRY(find_mark(sql, name, &mark));
    if (!mark->next && sql->txn_by_savepoint) return commit(sql, NULL);
    sdb__txns_release(sql->txns, mark->savepoints);
    free_marks(sql, mark->next);
    sdb__methods_release(sql);
    if (sql->taken) sdb__taken_release(sql);
    return SDB_OK;
}

static sdb_status rollback_to(struct sdb_sql *sql, const char *name)
{
    struct mark *mark;
    sdb_status status;

    TRY(find_mark(sql, name, &mark));
    keep_rows(sql);
    sql->last_changer = NULL;
    free_marks(sql, mark);
    sdb__pending_undo(sql, mark->pending);
    status = sdb__txns_rollback(sql->txns, mark->savepoints);
    sdb__methods_rollback_to(sql);
    if (sql->taken) sdb__taken_roll_back_to(sql);
    return status;
}

/* On a full disk, the data models may find room to merge only after the file has been repacked. */
static sdb_status vacuum_database(struct sdb_sql *sql, int database)
{
    sdb_status status = sdb__kinds_vacuum(sql, database);

    if (status == SDB_FULL) {
        TRY(sdb__secure_delete_vacuum(sql, database, NULL, NULL));
        status = sdb__kinds_vacuum(sql, database);
    }
    return status == SDB_OK ? sdb__secure_delete_vacuum(sql, database, NULL, NULL) : status;
}

static sdb_status vacuum(struct sdb_sql *sql, const char *name)
{
    if (session_is_open(sql))
        return FAIL(SDB_INVALID, "cannot VACUUM from within a transaction");
    for (const struct database *d = sql->databases; d < sql->databases + DATABASES_MOST; d++) {
        if (!d->name || sdb__name_compare(d->name, name) != 0) continue;
        TRY(sdb__database_may_write(d));
        if (!d->db) return SDB_OK; /* temp may not be there yet */
        return vacuum_database(sql, (int)(d - sql->databases));
    }
    return FAIL(SDB_INVALID, "unknown database %s", name);
}

bool sdb__session_is_called(const struct sdb_sql *sql)
{
    unsigned count = 0;

    if (sql->running <= 1) return false; /* a connection may have thousands of statements */
    for (const struct sdb_stmt *s = sql->stmts; s; s = s->next) count += s->steps && !s->own_txns;
    return count > 1; /* one of them is who asks */
}

sdb_status sdb__session_run(struct sdb_sql *sql, const struct statement *statement)
{
    if (sdb__session_is_called(sql)) /* BEGIN would find one open, too */
        return FAIL(SDB_BUSY,
                    "cannot change the transaction or its savepoints from within an SQL function");
    switch (statement->kind) {
    case STATEMENT_VACUUM: return vacuum(sql, statement->name ? statement->name : "main");
    case STATEMENT_BEGIN:
        if (session_is_open(sql))
            return FAIL(SDB_INVALID, "cannot start a transaction within a transaction");
        return begin(sql, statement->serializable, false);
    case STATEMENT_SAVEPOINT: return set_mark(sql, statement->name);
    case STATEMENT_RELEASE: return release(sql, statement->name);
    case STATEMENT_ROLLBACK_TO: return rollback_to(sql, statement->name);
    case STATEMENT_PREPARE:
        return session_is_open(sql)
                   ? commit(sql, statement->name)
                   : FAIL(SDB_INVALID, "cannot prepare - no transaction is active");
    case STATEMENT_COMMIT_PREPARED: return sdb__session_finish_prepared(sql, statement->name, true);
    case STATEMENT_ROLLBACK_PREPARED:
        return sdb__session_finish_prepared(sql, statement->name, false);
    default: break;
    }
    if (!session_is_open(sql))
        return FAIL(SDB_INVALID, "cannot %s - no transaction is active",
                    statement->kind == STATEMENT_COMMIT ? "commit" : "rollback");
    if (statement->kind == STATEMENT_COMMIT) return commit(sql, NULL);
    sdb__session_rollback(sql);
    return SDB_OK;
}
