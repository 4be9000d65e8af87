/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_locking.c: sdb/locking.h, and PRAGMA locking_mode.
 *
 * BEGIN opens a snapshot of every database, whereas SQLite opens each at its first use. So a
 * snapshot that only planning has read is replaced if it has become stale by then.
 */
#include "sql-lite-frontend/api/sql_locking.h"

#include <sdb/locking.h>

#include "engine/base/status.h"
#include "index/kv/core/takeover.h"
#include "index/kv/core/turns.h"
#include "index/kv/core/txn_base.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/api/stmt_plan.h"
#include "sql-lite-frontend/pragma/settings.h"
#include "sql-lite-frontend/schema/held_reads.h"

/* DATABASES_MOST if the connection does not have the handle. */
static int place_of_handle(const struct sdb_sql *sql, const sdb_db *db)
{
    int place = db ? 0 : DATABASES_MOST;

    while (place < DATABASES_MOST && sql->databases[place].db != db) place++;
    return place;
}

void sdb_sql_use_locks(sdb_sql *sql)
{
    sql->locking.is_used = true;
}

void sdb__sql_set_write_turn(sdb_sql *sql, write_turn_fn *fn)
{
    assert(sql->locking.is_used);
    sql->locking.write_turn = fn;
}

/* ---- what a statement needs --------------------------------------------------------------- */

static bool names_database(const struct sdb_stmt *s, int place)
{
    const char *name = sdb_stmt_database(s);

    return !name || sdb__name_compare(name, s->sql->databases[place].name) == 0;
}

static bool writes_database(const struct sdb_stmt *s, int place)
{
    const struct statement *statement = s->parse.statement;

    switch (statement->kind) {
    case STATEMENT_BEGIN: return statement->immediate;
    case STATEMENT_COMMIT:
    case STATEMENT_ROLLBACK:
    case STATEMENT_SAVEPOINT:
    case STATEMENT_RELEASE:
    case STATEMENT_ROLLBACK_TO: return false;
    case STATEMENT_REINDEX: return true;
    case STATEMENT_COPY: return statement->copy->is_from && names_database(s, place);
    case STATEMENT_VACUUM:
        return !is_copy(s) && sdb__name_compare(statement->name ? statement->name : "main",
                                                s->sql->databases[place].name) == 0;
    default: break;
    }
    if (sdb_stmt_reads_only(s)) return false;
    if (s->uses.writes & 1u << place) return true;
    /* The actions of foreign keys, and the triggers that they fire, are planned when they run. */
    if (s->is_planned && s->changer && !s->sql->pragmas.references) return false;
    return names_database(s, place);
}

static bool reads_database(const struct sdb_stmt *s, int place)
{
    static const char *const reading_pragmas[] = {
        "application_id", "foreign_key_list", "index_info", "index_list", "index_xinfo",
        "journal_mode", "schema_version", "table_info", "table_list", "table_xinfo",
        "user_version"};
    const struct statement *statement = s->parse.statement;

    if (statement->kind != STATEMENT_PRAGMA)
        return s->uses.reads & 1u << place || (s->language && place == DATABASE_MAIN);
    const char *schema = sdb_stmt_database(s);

    if (schema ? !names_database(s, place) : place != DATABASE_MAIN) return false;
    for (size_t i = 0; i < sizeof reading_pragmas / sizeof *reading_pragmas; i++)
        if (sdb__name_compare(statement->name, reading_pragmas[i]) == 0) return true;
    return false;
}

unsigned sdb__locking_reads(const struct sdb_stmt *s)
{
    unsigned places = 0;

    for (int i = 0; i < DATABASES_MOST; i++)
        if (s->sql->databases[i].db && reads_database(s, i)) places |= 1u << i;
    return places;
}

/* The loaded schema may list dropped or detached tables. The step reports any failure. */
static void update_plan(struct sdb_stmt *s)
{
    sdb_status status;

    ASIDE(status = sdb__session_look(s->sql));
    if (status == SDB_OK && !stmt_is_current(s)) ASIDE(sdb__stmt_replan(s));
}

sdb_use sdb_stmt_use(sdb_stmt *stmt, const sdb_db *db)
{
    const int place = place_of_handle(stmt->sql, db);
    const bool is_unstarted = stmt->state == STMT_READY && !stmt->steps;

    if (place == DATABASES_MOST || place == DATABASE_TEMP) return SDB_USE_NONE;
    /* A new temporary table may hide the one that the plan writes. */
    if (is_unstarted && is_change(stmt) && !stmt_is_current(stmt) &&
        !session_has_only_main(stmt->sql))
        update_plan(stmt);
    if (writes_database(stmt, place)) return SDB_USE_WRITE;
    /* A name may mean another table by now. */
    if (is_unstarted && (is_change(stmt) || is_definition(stmt))) {
        if (place == DATABASE_MAIN || !stmt_is_current(stmt)) update_plan(stmt);
        if (writes_database(stmt, place)) return SDB_USE_WRITE;
    }
    return reads_database(stmt, place) ? SDB_USE_READ : SDB_USE_NONE;
}

/* ---- snapshots ---------------------------------------------------------------------------- */

/* As see_newest_commit. So many running statements have not used the snapshot yet. */
static sdb_status renew_if_stale(struct sdb_sql *sql, int place, int starting)
{
    struct database *d = &sql->databases[place];
    const uint64_t commits = sdb__db_data_version(d->db) - d->own_commits;
    sdb_txn *txn = sql->txns[place];
    uint64_t version;

    TRY(sdb_share_version(d->db, &version));
    if (!starting && commits == d->begun_commits && version == d->begun_version) return SDB_OK;
    if (sql->running > starting) return SDB_END;
    TRY(sdb__txn_renew(txn));
    d->begun_commits = commits;
    d->begun_version = version;
    d->seen_commits = commits + sdb__txn_foreign_commits(txn);
    if (d->epoch != sdb__txn_epoch(txn)) session_expire_schema(sql);
    d->epoch = sdb__txn_epoch(txn);
    sdb__held_reads_compare(sql, place, txn);
    session_doubt_schema(sql);
    return SDB_OK;
}

/* Has the open transaction see the newest commit. SDB_END: it depends on an older one. */
static sdb_status see_newest_commit(struct sdb_sql *sql, int place)
{
    return renew_if_stale(sql, place, 0);
}

static sdb_status check_run(void *run)
{
    return sdb__run_stop(run);
}

struct priority_watch sdb__locking_watch(struct sdb_stmt *s)
{
    return sdb__priority_watch((struct priority_watch){check_run, &s->run});
}

sdb_status sdb__locking_await_priority(struct sdb_stmt *s)
{
    struct sdb_sql *sql = s->sql;
    const struct database *d = &sql->databases[DATABASE_MAIN];
    const sdb_txn *txn = sql->txns[DATABASE_MAIN];

    /* The rows that an access method has buffered belong to the snapshot's schema too. */
    if (!sdb__priority_is_taken(d->db) || sql->running > 1 || sdb__txn_has_read(txn) ||
        sdb__txn_has_changed(txn) || sql->methods.writers || sdb__txn_has_priority(txn) ||
        sdb__share_is_locked_by_caller(d->db))
        return SDB_OK;
    const struct priority_watch outer = sdb__locking_watch(s);
    sdb_status status = sdb__priority_await(d->db);

    (void)sdb__priority_watch(outer);
    if (status == SDB_OK) status = renew_if_stale(sql, DATABASE_MAIN, 1);
    return status == SDB_END ? SDB_OK : status;
}

/* Replaces the stale snapshots from which nothing has been read. SDB_END: there is none. */
static sdb_status renew_unread(struct sdb_sql *sql)
{
    const unsigned unread = sdb__locking_unread(sql);
    bool has_renewed = false;

    for (int i = 0; unread >> i; i++) {
        const struct database *d = &sql->databases[i];
        const uint64_t commits = d->begun_commits, version = d->begun_version;
        sdb_status status;

        if (!(unread & 1u << i) || i == DATABASE_TEMP || d->is_readonly) continue;
        status = see_newest_commit(sql, i);
        if (status < SDB_OK) return status;
        has_renewed = has_renewed || commits != d->begun_commits || version != d->begun_version;
    }
    return has_renewed ? SDB_OK : SDB_END;
}

sdb_status sdb__locking_plan(struct sdb_stmt *s)
{
    sdb_status status = sdb__stmt_plan(s);

    if (status != SDB_INVALID) return status;
    status = renew_unread(s->sql);
    if (status != SDB_OK) return status == SDB_END ? SDB_INVALID : status;
    TRY(sdb__session_look(s->sql));
    return sdb__stmt_replan(s);
}

/* ---- admission ---------------------------------------------------------------------------- */

static sdb_status pass_exclusion(struct sdb_sql *sql, int place, bool writes)
{
    struct database *d;

    if (place == DATABASES_MOST)
        return FAIL(SDB_INVALID, "the handle is not a database of this connection");
    TRY(session_check_process(sql));
    d = &sql->databases[place];
    writes = writes && !d->is_readonly;
    return sdb__locking_is_exclusive(d) ? sdb__exclusion_take(d->db, writes, &d->exclusion)
                                        : sdb__exclusion_check(d->db, writes);
}

/* Such a transaction was admitted at its first read. */
static bool has_begun_reading(const struct sdb_sql *sql, int place)
{
    return sql->txns[place] && !sql->databases[place].is_readonly &&
           sdb__txn_has_read(sql->txns[place]);
}

sdb_status sdb_sql_admit(sdb_sql *sql, const sdb_db *db, sdb_use use)
{
    const int place = place_of_handle(sql, db);
    sdb_status status;

    if (use == SDB_USE_NONE) return SDB_OK;
    if (use == SDB_USE_READ && place < DATABASES_MOST && has_begun_reading(sql, place))
        return SDB_OK;
    TRY(pass_exclusion(sql, place, use == SDB_USE_WRITE));
    if (use == SDB_USE_WRITE || !sql->txns[place] || sql->databases[place].is_readonly)
        return SDB_OK;
    status = see_newest_commit(sql, place);
    if (status != SDB_OK && status != SDB_END) return status;
    sdb__txn_note_read(sql->txns[place]); /* even if the statement reads only the schema */
    return SDB_OK;
}

sdb_status sdb__sql_admit_schema_read(sdb_sql *sql, const sdb_db *db)
{
    const unsigned unread = sdb__locking_unread(sql);

    TRY(sdb_sql_admit(sql, db, SDB_USE_READ));
    sdb__locking_keep_unread(sql, unread);
    return SDB_OK;
}

static inline bool may_read_now(const struct sdb_sql *sql, int place)
{
    const struct database *d = &sql->databases[place];

    if (session_is_open(sql)) return has_begun_reading(sql, place);
    return d->db && !d->is_exclusive && sdb__exclusion_check(d->db, false) == SDB_OK;
}

int sdb_stmt_is_admitted(const sdb_stmt *stmt)
{
    const struct sdb_sql *sql = stmt->sql;

    if (stmt->parse.statement->kind != STATEMENT_SELECT || is_writing_select(stmt)) return false;
    if (session_has_only_main(sql)) return may_read_now(sql, DATABASE_MAIN);
    for (int place = 0; place < DATABASES_MOST; place++)
        if (place != DATABASE_TEMP && reads_database(stmt, place) && !may_read_now(sql, place))
            return false;
    return stmt_is_current(stmt);
}

sdb_status sdb_sql_begin_write(sdb_sql *sql, const sdb_db *db)
{
    const int place = place_of_handle(sql, db);
    sdb_status status;

    TRY(pass_exclusion(sql, place, true));
    if (sql->databases[place].is_readonly) return SDB_OK;
    if (!sql->txns[place]) return sdb__held_reads_admit_writer(sql, place);
    TRY(sdb__share_admit_writer(sql->databases[place].db));
    status = see_newest_commit(sql, place); /* which may find that the owner is stopped */
    if (status == SDB_OK || status == SDB_END)
        TRY(sdb__share_admit_writer(sql->databases[place].db));
    if (status == SDB_OK) return sdb__held_reads_admit_writer(sql, place);
    if (status != SDB_END) return status;
    return FAIL(SDB_CONFLICT, "database is locked; \"%s\" has changed since this transaction read "
                "it: roll back and retry, or use BEGIN IMMEDIATE", sql->databases[place].name);
}

/* ---- PRAGMA locking_mode ------------------------------------------------------------------ */

void sdb_stmt_refused(sdb_stmt *stmt)
{
    if (is_change(stmt) && !stmt->parse.statement->explain) stmt->sql->changes = 0;
}

int sdb_sql_is_query_only(const sdb_sql *sql)
{
    return sql && sql->pragmas.query_only;
}
