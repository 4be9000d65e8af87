/* SPDX-License-Identifier: Apache-2.0 */
/* shim_stmt.c: statements prepared and run. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <sdb/locking.h>

#include "engine/base/inline.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/sqlite3/bridge.h"
#include "sql-lite-frontend/sqlite3/shim_key.h"
#include "sql-lite-frontend/sqlite3/shim_reader.h"
#include "sql-lite-frontend/sqlite3/shim_vtab.h"

/* ---- preparing ---------------------------------------------------------------------------- */

static void free_stmt(sqlite3_stmt *s)
{
    sdb_stmt_reset(s->stmt);
    shim_release_results(s);
    shim_release_parameters(s);
    sdb_stmt_free(s->stmt);
    free(s->message);
    free((void *)s->numbered);
    for (unsigned i = 0; i < s->column_count; i++) free(s->columns[i].text.data);
    free(s->columns);
    for (unsigned i = 0; i < s->wide_count; i++) free(s->wides[i].data);
    free(s->wides);
    for (unsigned i = 0; i < s->value_count; i++) shim_value_done(&s->values[i]);
    free(s->values);
    shim_free_secret(s->new_key);
    free(s->original_text);
    free(s->text);
    free(s);
}

static sqlite3_stmt *new_stmt(sqlite3 *db, sdb_stmt *stmt, const char *text, size_t size)
{
    sqlite3_stmt *s = shim_new(sizeof *s);

    if (!s) {
        sdb_stmt_free(stmt);
        return NULL;
    }
    s->stmt = stmt;
    s->text = strndup(text, size);
    if (!s->text) {
        free_stmt(s);
        return NULL;
    }
    s->kind = shim_kind_of(s->text);
    shim_note_journal_mode(db, s->text);
    s->internal = db->internal;
    s->is_of_module = db->module_calls != 0;
    s->ignored = db->ignored;
    s->authorizers = db->authorizers;
    s->db = db;
    s->version = sdb__sql_version(db->sql);
    s->next = db->stmts;
    if (s->next) s->next->before = s;
    db->stmts = s;
    return s;
}

enum { ASKED_MOST = 100 }; /* collations, for one statement */

static bool call_collation_needed(sqlite3 *db, const char *name)
{
    struct shim_text wide = {0};
    size_t bytes;

    if (db->needed) {
        db->needed(db->needed_context, db, SQLITE_UTF8, name);
        return true;
    }
    if (!db->needed16 ||
        !shim_keep_16(&wide, (sdb_slice){name, strlen(name)}, SQLITE_UTF16, &bytes))
        return false;
    db->needed16(db->needed_context, db, SQLITE_UTF8, wide.data);
    free(wide.data);
    return true;
}

/* Has the program make the collation that a statement failed for. */
static bool ask_for_collation(sqlite3 *db)
{
    static const char begins[] = "no such collation sequence: ";
    char name[256];

    if (strncmp(db->message, begins, sizeof begins - 1) != 0) return false;
    (void)sqlite3_snprintf(sizeof name, name, "%s", db->message + sizeof begins - 1);
    if (!db->principal) return call_collation_needed(db, name);
    return call_collation_needed(db->principal, name) &&
           shim_lend_collations(db->principal, db) == SQLITE_OK;
}

static int prepare(sqlite3 *db, const char *text, size_t size, unsigned flags, sqlite3_stmt **out,
                   const char **tail)
{
    sdb_status (*const compile)(sdb_sql *, const char *, size_t, sdb_stmt **, size_t *) =
        db->internal                      ? sdb_stmt_prepare_sqlite
        : flags & SQLITE_PREPARE_FROM_DDL ? sdb_stmt_prepare_untrusted : sdb_stmt_prepare;
    size_t used = 0;
    sdb_stmt *stmt;
    int code;

    if (db->database->copy_stamp && shim_refresh_copy(db) != SQLITE_OK) return shim_code(db);
    db->ignored = false;
    code = shim_note(db, compile(db->sql, text, size, &stmt, &used));
    for (int asked = 0; code != SQLITE_OK && asked < ASKED_MOST && ask_for_collation(db); asked++)
        code = shim_note(db, compile(db->sql, text, size, &stmt, &used));
    if (code != SQLITE_OK) {
        size_t at = sdb_sql_wrong_at(db->sql);

        db->wrong_at = at == SDB_SQL_WHOLE ? -1 : (int)at;
        if (!db->internal && !(flags & SQLITE_PREPARE_DONT_LOG))
            sqlite3_log(db->code, "%s in \"%.*s\"", db->message, size < 500 ? (int)size : 500,
                        text);
        return shim_code(db);
    }
    if (tail) *tail = text + used;
    if (!stmt) return SQLITE_OK; /* nothing but blanks */
    *out = new_stmt(db, stmt, text, used);
    if (!*out) return shim_note(db, SDB_NOMEM);
    (*out)->flags = flags;
    return SQLITE_OK;
}

/* SQLCipher's pragmas never reach the parser, a trace or the log. */
static int prepare_unless_key(sqlite3 *db, const char *text, size_t size, unsigned flags,
                              sqlite3_stmt **out, const char **tail)
{
    const char *substitute = NULL;
    char *new_key = NULL;
    size_t used = 0;
    int code;

    if (db->reader) return shim_reader_prepare(prepare, db, text, size, flags, out, tail);
    code = shim_key_prepare(db, text, size, &substitute, &used, &new_key);
    if (code != SQLITE_OK) return code;
    if (!substitute) return prepare(db, text, size, flags, out, tail);
    code = prepare(db, substitute, strlen(substitute), flags, out, NULL);
    if (*out) (*out)->new_key = new_key;
    else shim_free_secret(new_key);
    if (tail) *tail = text + used;
    return code;
}

/* Prepares the first statement that is not empty, as in "; BEGIN". */
static int prepare_first(sqlite3 *db, const char *text, size_t size, unsigned flags,
                         sqlite3_stmt **out, const char **tail)
{
    for (const char *at = text, *next = text;; at = next) {
        const size_t skipped = (size_t)(at - text);
        const int code = prepare_unless_key(db, at, size == SDB_SQL_WHOLE ? size : size - skipped,
                                            flags, out, &next);

        if (code != SQLITE_OK && db->wrong_at >= 0) db->wrong_at += (int)skipped;
        if (tail) *tail = next;
        if (code != SQLITE_OK || *out || next == at || (size_t)(next - text) == size || !*next)
            return code;
    }
}

static int prepare_as(sqlite3 *db, bool internal, const char *text, int size, unsigned flags,
                      sqlite3_stmt **out, const char **tail)
{
    bool was_internal;
    int code;

    if (out) *out = NULL;
    if (!db || !text || !out || !db->sql) return SQLITE_MISUSE;
    if (tail) *tail = text;
    if (shim_refuses(db)) return SQLITE_MISUSE;
    shim_lock(db);
    was_internal = db->internal;
    db->internal = internal;
    /* The end of a script is not looked for with each of its statements. */
    code = prepare_first(db, text, size < 0 || (size && !text[size - 1])
                                       ? SDB_SQL_WHOLE : strnlen(text, (size_t)size),
                         flags, out, tail);
    db->internal = was_internal;
    shim_unlock(db);
    return code;
}

int sqlite3_prepare_v2(sqlite3 *db, const char *text, int size, sqlite3_stmt **out,
                       const char **tail)
{
    return prepare_as(db, false, text, size, 0, out, tail);
}

int sqlite3_prepare_v3(sqlite3 *db, const char *text, int size, unsigned flags, sqlite3_stmt **out,
                       const char **tail)
{
    int code;

    if (!(flags & SQLITE_PREPARE_NO_VTAB) || !out || shim_refuses(db))
        return prepare_as(db, false, text, size, flags, out, tail);
    *out = NULL;
    if (tail) *tail = text;
    shim_lock(db);
    code = shim_refuse_virtual_tables(db, text, size, flags);
    if (code == SQLITE_OK) code = prepare_as(db, false, text, size, flags, out, tail);
    shim_unlock(db);
    return code;
}

int sqlite3_prepare(sqlite3 *db, const char *text, int size, sqlite3_stmt **out, const char **tail)
{
    const int code = sqlite3_prepare_v2(db, text, size, out, tail);

    if (code == SQLITE_OK && *out) (*out)->is_legacy = true;
    return code;
}

/* Gives `s` the text and plan of `other`, and `other` the old ones. */
static void exchange_plans(sqlite3_stmt *s, sqlite3_stmt *other)
{
    sdb_stmt *const old_plan = s->stmt;
    char *const old_text = s->text;

    s->stmt = other->stmt;
    s->text = other->text;
    s->kind = other->kind;
    s->ignored = other->ignored;
    s->authorizers = other->authorizers;
    s->checked_version = 0;
    other->stmt = old_plan;
    other->text = s->original_text ? old_text : NULL;
    if (!s->original_text) s->original_text = old_text;
}

int sqlite3_stmt_explain(sqlite3_stmt *stmt, int mode)
{
    sqlite3_stmt *other = NULL;
    char *text;
    int code;

    if (shim_refuses_stmt(stmt)) return SQLITE_MISUSE;
    if (mode == sqlite3_stmt_isexplain(stmt)) return SQLITE_OK;
    if (mode < 0 || mode > 2 || stmt->is_legacy || stmt->new_key) return SQLITE_ERROR;
    if (stmt->has_row || stmt->stepping) return SQLITE_BUSY;
    shim_lock(stmt->db);
    text = shim_explain_text(stmt->text, mode);
    code = text ? sqlite3_prepare_v3(stmt->db, text, -1, stmt->flags, &other, NULL)
                : shim_note(stmt->db, SDB_NOMEM);
    if (other) code = shim_note(stmt->db, sdb_stmt_copy_bindings(stmt->stmt, other->stmt));
    if (other && code == SQLITE_OK) exchange_plans(stmt, other);
    (void)sqlite3_finalize(other);
    free(text);
    shim_unlock(stmt->db);
    return code;
}

/* ---- running ------------------------------------------------------------------------------ */

static void trace(sqlite3_stmt *s)
{
    const sqlite3 *db = s->db;

    if (db->trace && db->trace_mask & SQLITE_TRACE_STMT)
        (void)db->trace(SQLITE_TRACE_STMT, db->trace_context, s, s->text);
    if (db->told) db->told(db->told_context, sdb_stmt_show(s->stmt).data);
}

bool shim_is_reading(const sqlite3 *db)
{
    const sqlite3_stmt *s = db->stmts;

    while (s && !s->has_row) s = s->next;
    return s != NULL;
}

static uint64_t now_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static APART void report_time(sqlite3_stmt *s)
{
    const sqlite3 *db = s->db;
    sqlite3_uint64 took = now_ns() - s->begun_ns;

    s->begun_ns = 0;
    if (db->profile) db->profile(db->profile_context, s->text, took);
    if (db->trace && db->trace_mask & SQLITE_TRACE_PROFILE)
        (void)db->trace(SQLITE_TRACE_PROFILE, db->trace_context, s, &took);
}

/* Tells who wants to know how long the run took that ends. */
static inline void tell_time(sqlite3_stmt *s)
{
    if (SELDOM(s->begun_ns)) report_time(s);
}

/* The collation of a column is missed only when the statement runs: then it begins anew. */
static sdb_status step_asking(sqlite3_stmt *s, sdb_status status)
{
    for (int asked = 0; status == SDB_INVALID && !s->has_row && asked < ASKED_MOST; asked++) {
        (void)shim_note(s->db, status);
        if (!ask_for_collation(s->db)) break;
        status = sdb_stmt_step(s->stmt);
    }
    return status;
}

/*
 * Transaction control may be deferred without stepping s->stmt (shim_txn.c). So an authorizer that
 * was set after the statement was prepared is consulted here, by preparing it again.
 */
static int reauthorize(sqlite3_stmt *s)
{
    sqlite3 *db = s->db;
    sdb_stmt *stmt;

    if (s->authorizers == db->authorizers) return SQLITE_OK;
    db->ignored = false;
    if (shim_note(db, sdb_stmt_prepare(db->sql, s->text, SDB_SQL_WHOLE, &stmt, NULL)) != SQLITE_OK)
        return db->code;
    sdb_stmt_free(s->stmt);
    s->stmt = stmt;
    s->ignored = db->ignored;
    s->authorizers = db->authorizers;
    s->checked_version = 0;
    return SQLITE_OK;
}

static bool controls_txn(const sqlite3_stmt *s)
{
    return s->kind != KIND_OTHER && s->kind != KIND_TIMEOUT && s->kind != KIND_COPY;
}

static unsigned find_needs(const sqlite3_stmt *s)
{
    const sqlite3 *db = s->db;
    unsigned needs = 0;
    int32_t id;

    if (db->collations || db->trace_mask || db->told || db->profile || db->progress)
        needs |= SHIM_NEEDS_CALLBACKS;
    if ((controls_txn(s) && (s->ignored || s->authorizers != db->authorizers)) ||
        db->database->is_evicted || db->database->copy_stamp || s->new_key ||
        s->flags & SQLITE_PREPARE_NO_VTAB || sdb_stmt_sets_application_id(s->stmt, &id))
        needs |= SHIM_NEEDS_SETUP;
    if (!shim_txn_covers(s)) needs |= SHIM_NEEDS_LOCKS;
    return db->wal_context ? needs | SHIM_NEEDS_WAL_HOOK : needs;
}

static APART void check_connection(sqlite3_stmt *s)
{
    s->needs = find_needs(s);
    s->may_hold_locks = true; /* the change may have ended a transaction */
    /* The locks that it is about to take in a transaction will serve its next execution too. */
    s->checked_version =
        s->needs & SHIM_NEEDS_LOCKS && sdb__sql_is_in_begin(s->db->sql) ? 0 : *s->version;
}

/* Checks the connection if it has changed. At the debug level it always does, and compares. */
static INLINE unsigned needs_of(sqlite3_stmt *s)
{
    if (SELDOM(s->checked_version != *s->version)) check_connection(s);
    assert(s->needs == find_needs(s));
    return s->needs;
}

/* Returns whether the progress handler cancels it: a short statement would never ask that. */
static APART bool announce_run(sqlite3_stmt *s)
{
    sqlite3 *db = s->db;

    if (db->collations && !db->steps && !shim_is_reading(db)) shim_collations_forget(db);
    if (!s->internal) trace(s);
    if (!s->internal && (db->profile || db->trace_mask & SQLITE_TRACE_PROFILE))
        s->begun_ns = now_ns();
    return db->progress && (s->kind == KIND_OTHER || s->kind == KIND_COPY) && shim_progress(db);
}

/* *out_done: the statement has nothing more to do. */
static APART int set_up(sqlite3_stmt *s, bool *out_done)
{
    if (controls_txn(s)) {
        int code = reauthorize(s);

        *out_done = s->ignored;
        if (code != SQLITE_OK || s->ignored) return code;
    }
    if (s->db->database->is_evicted && bridge_check_unlocked(s->db) != SQLITE_OK)
        return s->db->code;
    if (s->db->database->copy_stamp && shim_refresh_copy(s->db) != SQLITE_OK) return s->db->code;
    if (s->new_key &&
        sqlite3_rekey(s->db, s->new_key, (int)strnlen(s->new_key, SDB_PASSPHRASE_MAX + 1)) !=
            SQLITE_OK)
        return s->db->code;
    /* The schema may have changed since the statement was prepared. */
    if (s->flags & SQLITE_PREPARE_NO_VTAB && s->kind == KIND_OTHER &&
        shim_refuse_virtual_tables(s->db, s->text, -1, s->flags) != SQLITE_OK)
        return s->db->code;
    return shim_check_application_id(s) == SQLITE_OK ? SQLITE_OK : s->db->code;
}

/* An interrupt stops all active statements, and those that start before the last has ended. */
static bool is_interrupted(const sqlite3_stmt *s)
{
    return atomic_load_explicit(&s->db->interrupted, memory_order_relaxed) && !s->internal;
}

static APART int fail_interrupted(sqlite3_stmt *s)
{
    sdb_stmt_reset(s->stmt);
    s->has_row = false;
    shim_txn_after(s->db, false);
    return s->code = shim_fail(s->db, SQLITE_INTERRUPT, "interrupted");
}

/*
 * In a transaction, a statement that failed on a row keeps the write lock, as in SQLite: the usual
 * next step, such as an UPDATE after a duplicate key, must not find its snapshot stale. Outside a
 * transaction, INSERT OR FAIL commits the rows before the failure.
 */
static bool counts_as_write(const sqlite3_stmt *s)
{
    const int code = s->code & 0xff;

    if (code != SQLITE_CONSTRAINT && code != SQLITE_MISMATCH)
        return code == SQLITE_OK && s->kind != KIND_ROLLBACK;
    if (s->kind == KIND_OTHER && sdb_sql_txn(s->db->sql)) return true;
    return code == SQLITE_CONSTRAINT && sdb_sql_changes(s->db->sql) > 0;
}

/* Starts an execution. SQLITE_OK: its statement is to be stepped. */
static INLINE int start(sqlite3_stmt *s)
{
    sqlite3 *db = s->db;
    unsigned needs = needs_of(s);
    bool done = false;
    int code = SQLITE_OK;

    s->has_run = true;
    s->runs += s->runs < INT32_MAX;
    if (SELDOM(needs & SHIM_NEEDS_CALLBACKS)) {
        if (announce_run(s)) return s->code = shim_fail(db, SQLITE_INTERRUPT, "interrupted");
        needs = needs_of(s);
    }
    if (SELDOM(needs & SHIM_NEEDS_SETUP)) {
        code = set_up(s, &done);
        needs = needs_of(s);
    }
    if (!(needs & SHIM_NEEDS_LOCKS)) shim_set_owner_timeout(db);
    else if (code == SQLITE_OK && !done) code = shim_txn_before(s, &done);
    s->code = code;
    if (SELDOM(code != SQLITE_OK)) {
        sdb_stmt_refused(s->stmt);
        shim_txn_after(db, false);
        return shim_code(db);
    }
    if (done) tell_time(s);
    if (done) return SQLITE_DONE;
    return SELDOM(is_interrupted(s)) ? fail_interrupted(s) : SQLITE_OK; /* while it waited */
}

/* Ends a step that has failed, or may have to release locks. */
static APART int settle_step(sqlite3_stmt *s, sdb_status status, bool watches_commit)
{
    sqlite3 *db = s->db;

    if (status == SDB_OK || status == SDB_END) shim_note_ok(db);
    else (void)shim_note(db, status);
    s->code = db->code;
    if (db->attach_code != SQLITE_OK && s->code != SQLITE_OK) s->code = db->code = db->attach_code;
    db->attach_code = SQLITE_OK;
    if (!s->has_row) tell_time(s);
    watches_commit = watches_commit && s->code == SQLITE_OK && !sdb_sql_txn(db->sql);
    if (watches_commit) shim_wal_note_commits(db, true);
    s->may_hold_locks = false;
    shim_txn_after(db, counts_as_write(s));
    if (watches_commit) shim_wal_call_hook(s);
    if (s->code != SQLITE_OK) return shim_code(db);
    return s->has_row ? SQLITE_ROW : SQLITE_DONE;
}

static INLINE int step(sqlite3_stmt *s)
{
    sqlite3 *db = s->db;
    const bool had_row = s->has_row;
    bool watches_commit = false;
    sdb_status status;

    /* The rest of a result of taken messages is ready, and its caller may be in mid-fetch. */
    if (SELDOM(is_interrupted(s)) && !(s->has_row && sdb__stmt_takes_messages(s->stmt))) {
        if (db->steps || shim_is_reading(db)) return fail_interrupted(s);
        atomic_store(&db->interrupted, false);
    }
    if (!had_row) {
        const int code = start(s);

        if (code != SQLITE_OK) return code;
        watches_commit = SELDOM(s->needs & SHIM_NEEDS_WAL_HOOK) && !db->steps &&
                         (s->kind != KIND_OTHER || !sdb_sql_txn(db->sql));
        if (watches_commit) shim_wal_note_commits(db, false);
    }
    db->steps++;
    status = sdb_stmt_step(s->stmt);
    if (SELDOM(status == SDB_INVALID)) status = step_asking(s, status);
    db->steps--;
    s->has_row = status == SDB_OK;
    /* A further row changes nothing of the transaction. */
    if (!(had_row && s->has_row) &&
        ((status != SDB_OK && status != SDB_END) || s->may_hold_locks || watches_commit ||
         s->checked_version != *s->version || s->begun_ns || db->writing_blobs))
        return settle_step(s, status, watches_commit);
    shim_note_ok(db);
    return s->has_row ? SQLITE_ROW : SQLITE_DONE;
}

static APART int step_as_reader(sqlite3_stmt *s)
{
    return step(s);
}

/* A write to the copy of a SQLite file gets a message that says how to make it writable. */
static void explain_readonly(const sqlite3_stmt *s)
{
    const char *schema = sdb_stmt_database(s->stmt);
    const struct database *d = schema ? shim_database_named(s->db, schema) : NULL;

    if (d && d->copy_stamp && !s->db->readonly) shim_explain_copy(s->db, d->name);
}

/* In "table [t] already exists", SQLite repeats the name as the statement has it. */
static void quote_existing_name(const sqlite3_stmt *s)
{
    static const char *const kinds[] = {"table", "view", "trigger"};
    const sdb_slice name = shim_created_name(s->text);
    const char *message = s->db->message;

    if (!name.size || !strchr("[\"'`", *(const char *)name.data) ||
        sqlite3_strglob("* already exists", message) != 0)
        return;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (strncmp(message, kinds[i], strlen(kinds[i])) == 0)
            (void)shim_failf(s->db, s->db->code, "%s %.*s already exists", kinds[i], (int)name.size,
                             (const char *)name.data);
}

/* Returns what sqlite3_step returns for a statement that has failed with `code`. */
static APART int end_with_error(sqlite3_stmt *s, int code)
{
    sqlite3 *db = s->db;

    if (!db->steps) shim_forget_callback_errors();
    if (s->internal || code == BRIDGE_NEEDS_MAIN) return code;
    if (code == SQLITE_INTERRUPT && !db->steps && s->kind == KIND_OTHER &&
        !sdb_stmt_reads_only(s->stmt) && !sqlite3_get_autocommit(db)) {
        (void)shim_run_internal(db, NULL, "ROLLBACK");
        (void)shim_fail(db, code, "interrupted");
    }
    if (s->code == SQLITE_READONLY) explain_readonly(s);
    if (s->code == SQLITE_ERROR) quote_existing_name(s);
    free(s->message);
    s->message = strdup(sqlite3_errmsg(db));
    sqlite3_log(db->code, "%s in \"%.500s\"", db->message, s->text);
    if (!s->is_legacy || (code & 0xff) == SQLITE_BUSY) return code;
    return shim_fail(db, SQLITE_ERROR, sqlite3_errstr(SQLITE_ERROR));
}

int sqlite3_step(sqlite3_stmt *stmt)
{
    sqlite3 *db = stmt ? stmt->db : NULL;
    struct wait_scope waits;
    sqlite3_stmt *outer;
    bool was_internal;
    int code;

    if (shim_refuses(db)) return SQLITE_MISUSE;
    (void)pthread_mutex_lock(&db->mutex);
    was_internal = db->internal;
    outer = db->stepping;
    db->internal = stmt->internal;
    db->stepping = stmt;
    stmt->stepping = true;
    atomic_store_explicit(&stmt->row_columns, 0, memory_order_relaxed);
    shim_waits_begin(db, &waits);
    code = SELDOM(db->reader) ? shim_reader_step(step_as_reader, stmt) : step(stmt);
    shim_waits_end(&waits);
    if (code == SQLITE_ROW) shim_copy_row(stmt);
    stmt->stepping = false;
    db->stepping = outer;
    db->internal = was_internal;
    if (code != SQLITE_ROW && (stmt->results || stmt->auxdata)) shim_release_results(stmt);
    if (stmt->must_clear) (void)sqlite3_clear_bindings(stmt);
    if (code != SQLITE_ROW && code != SQLITE_DONE) {
        code = end_with_error(stmt, code);
    } else if (!stmt->internal) {
        if (db->trace_mask & SQLITE_TRACE_ROW && code == SQLITE_ROW)
            (void)db->trace(SQLITE_TRACE_ROW, db->trace_context, stmt, NULL);
        db->code = code;
    }
    shim_unlock(db);
    return code;
}

/* Makes the outcome of the last run the connection's, and returns it. */
static inline int report_outcome(sqlite3_stmt *s)
{
    sqlite3 *db = s->db;

    if (s->has_run && !s->internal) {
        if (s->code == SQLITE_OK) shim_note_ok(db);
        else (void)shim_fail(db, s->code, s->message ? s->message : sqlite3_errstr(s->code));
    }
    s->has_run = false;
    return db->extended ? s->code : s->code & 0xff;
}

int sqlite3_reset(sqlite3_stmt *stmt)
{
    sqlite3 *db = stmt ? stmt->db : NULL;
    int code;

    if (!stmt) return SQLITE_OK;
    if (shim_refuses(db)) return SQLITE_MISUSE;
    (void)pthread_mutex_lock(&db->mutex);
    if (stmt->has_row || stmt->stepping) sdb_stmt_reset(stmt->stmt); /* otherwise it has stopped */
    tell_time(stmt);
    stmt->has_row = false;
    atomic_store_explicit(&stmt->row_columns, 0, memory_order_relaxed);
    if (stmt->results || stmt->auxdata) shim_release_results(stmt);
    if (stmt->must_clear) (void)sqlite3_clear_bindings(stmt);
    code = report_outcome(stmt);
    stmt->code = SQLITE_OK;
    shim_unlock(db);
    return code;
}

int sqlite3_finalize(sqlite3_stmt *stmt)
{
    sqlite3 *db = stmt ? stmt->db : NULL;
    int code;

    if (!stmt || shim_is_inherited(db)) return SQLITE_OK;
    shim_lock(db);
    tell_time(stmt);
    sdb_stmt_reset(stmt->stmt); /* first, since giving messages back may note a busy lock */
    code = report_outcome(stmt);
    if (stmt->next) stmt->next->before = stmt->before;
    if (stmt->before)
        stmt->before->next = stmt->next;
    else
        db->stmts = stmt->next;
    free_stmt(stmt);
    shim_let_go(db);
    return code;
}

/* ---- the library's own statements --------------------------------------------------------- */

static int prepare_formatted(sqlite3 *db, sqlite3_stmt **out, const char *format, va_list list)
{
    char *text = sqlite3_vmprintf(format, list);
    int code;

    *out = NULL;
    code = text ? prepare_as(db, true, text, -1, 0, out, NULL) : shim_note(db, SDB_NOMEM);
    sqlite3_free(text);
    return code;
}

int shim_prepare_internal(sqlite3 *db, sqlite3_stmt **out, const char *format, ...)
{
    va_list list;
    int code;

    va_start(list, format);
    code = prepare_formatted(db, out, format, list);
    va_end(list);
    return code;
}

int shim_run_internal(sqlite3 *db, sqlite3_int64 *out_value, const char *format, ...)
{
    sqlite3_stmt *stmt;
    va_list list;
    int code;

    if (out_value) *out_value = 0;
    va_start(list, format);
    code = prepare_formatted(db, &stmt, format, list);
    va_end(list);
    if (code != SQLITE_OK) return code;
    if (sqlite3_step(stmt) == SQLITE_ROW && out_value) *out_value = sqlite3_column_int64(stmt, 0);
    return sqlite3_finalize(stmt);
}
