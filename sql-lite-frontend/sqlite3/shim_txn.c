/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_txn.c: transactions as SQLite's users know them: one writes, others wait.
 *
 * Idea: sdb lets all write, and answers at COMMIT who was late. Programs written for SQLite expect
 *   to wait before they write instead (sqlite3_busy_timeout), so whoever writes holds the
 *   database's `writer` until its transaction ends. BEGIN by itself does nothing in SQLite; here it
 *   is put off until a statement needs it, so that a writer's snapshot is younger than what it
 *   waited for. A transaction that read before a later commit gets a busy error when it writes,
 *   as with SQLite's write-ahead log. A connection becomes the writer of a database when it first
 *   changes it, and of all by BEGIN IMMEDIATE. The writer within the process then takes the lock
 *   that processes take turns with (sdb/locking.h).
 * Two connections of a process that wait for each other fail at once. Other deadlocks end with the
 *   busy timeout, as in SQLite.
 */
#include <assert.h>
#include <errno.h>
#include <sdb/locking.h>
#include <string.h>
#include <time.h>

#include "engine/base/ascii.h"
#include "engine/base/inline.h"
#include "engine/platform/os.h"
#include "index/kv/core/lock_wait.h"
#include "index/kv/core/priority.h"
#include "sql-lite-frontend/sqlite3/shim.h"
#include "sql-lite-frontend/sqlite3/shim_place.h"

enum { EXCLUSION_POLL_NS = 5000000 };

bool shim_takes_turns;

/* ---- what a statement is ------------------------------------------------------------------ */

static const char *skip_blank(const char *at)
{
    for (;;) {
        while (ascii_is_space(*at)) at++;
        if (at[0] == '-' && at[1] == '-') {
            at += strcspn(at, "\n");
        } else if (at[0] == '/' && at[1] == '*') {
            const char *end = strstr(at + 2, "*/");

            if (!end) return at + strlen(at);
            at = end + 2;
        } else {
            return at;
        }
    }
}

static inline bool takes_word(const char **at, const char *word)
{
    size_t size;

    if (!ascii_is_alpha(**at)) *at = skip_blank(*at);
    if (ascii_to_lower(**at) != *word) return false;
    size = strlen(word);
    if (ascii_ncasecmp(*at, word, size) != 0 || ascii_is_alnum((*at)[size]) || (*at)[size] == '_')
        return false;
    *at += size;
    return true;
}

enum shim_kind shim_kind_of(const char *text)
{
    if (takes_word(&text, "select") || takes_word(&text, "insert") || takes_word(&text, "update"))
        return KIND_OTHER; /* as most are */
    if (takes_word(&text, "pragma"))
        return takes_word(&text, "busy_timeout") ? KIND_TIMEOUT : KIND_OTHER;
    if (takes_word(&text, "begin"))
        return takes_word(&text, "immediate") || takes_word(&text, "exclusive") ? KIND_BEGIN_NOW
                                                                                : KIND_BEGIN;
    if (takes_word(&text, "vacuum")) {
        if (takes_word(&text, "into")) return KIND_COPY;
        text += strcspn(text, " \t\r\n;"); /* the database's name */
        return takes_word(&text, "into") ? KIND_COPY : KIND_OTHER;
    }
    if (takes_word(&text, "savepoint")) return KIND_SAVEPOINT;
    if (takes_word(&text, "release")) return KIND_TO_SAVEPOINT;
    if (takes_word(&text, "commit") || takes_word(&text, "end"))
        return takes_word(&text, "prepared") ? KIND_OTHER : KIND_COMMIT;
    if (!takes_word(&text, "rollback") || takes_word(&text, "prepared")) return KIND_OTHER;
    (void)takes_word(&text, "transaction");
    if (takes_word(&text, "to")) return KIND_TO_SAVEPOINT;
    text += strcspn(text, " \t\r\n;"); /* the transaction's name */
    return takes_word(&text, "to") ? KIND_TO_SAVEPOINT : KIND_ROLLBACK;
}

void shim_note_journal_mode(const sqlite3 *db, const char *text)
{
    const char *dot;

    if (!takes_word(&text, "pragma")) return;
    dot = text + strcspn(text, ".=(;");
    if (*dot == '.') text = dot + 1;
    if (!takes_word(&text, "journal_mode")) return;
    text += strspn(text, " \t\r\n=('\"");
    if (takes_word(&text, "wal")) db->database->wants_wal = true;
}

int shim_conflict_code(const sqlite3 *db)
{
    if (shim_takes_turns) return SQLITE_BUSY_SNAPSHOT; /* the bindings rely on it (bridge.h) */
    return db->database && db->database->wants_wal ? SQLITE_BUSY_SNAPSHOT : SQLITE_BUSY;
}

int sqlite3_stmt_isexplain(sqlite3_stmt *stmt)
{
    const char *text = stmt ? stmt->text : "";

    while (*(text = skip_blank(text)) == ';') text++;
    return !takes_word(&text, "explain") ? 0 : takes_word(&text, "query") ? 2 : 1;
}

/* `text` has been parsed, so a quote is closed. */
static const char *skip_name(const char *text)
{
    if (*text == '[') return strchr(text, ']') + 1;
    if (!*text || !strchr("\"'`", *text)) return text + strcspn(text, " \t\r\n\f.(;/-\"'`[");
    for (const char quote = *text; *text == quote;) text = strchr(text + 1, quote) + 1;
    return text;
}

sdb_slice shim_created_name(const char *text)
{
    const char *end;

    if (!takes_word(&text, "create")) return (sdb_slice){NULL, 0};
    (void)(takes_word(&text, "temp") || takes_word(&text, "temporary") ||
           takes_word(&text, "virtual"));
    if (!takes_word(&text, "table") && !takes_word(&text, "view") && !takes_word(&text, "trigger"))
        return (sdb_slice){NULL, 0};
    end = skip_name(text = skip_blank(text));
    if (*skip_blank(end) == '.') end = skip_name(text = skip_blank(skip_blank(end) + 1));
    return (sdb_slice){text, (size_t)(end - text)};
}

char *shim_explain_text(const char *text, int mode)
{
    static const char *const prefixes[] = {"", "EXPLAIN ", "EXPLAIN QUERY PLAN "};
    const char *start = text, *body;

    while (*(start = skip_blank(start)) == ';') start++; /* a dialect comment stays first */
    body = start;
    if (takes_word(&body, "explain") && takes_word(&body, "query")) (void)takes_word(&body, "plan");
    return sqlite3_mprintf("%.*s%s%s", (int)(start - text), text, prefixes[mode], skip_blank(body));
}

/* ---- the writer --------------------------------------------------------------------------- */

static struct timespec in_ms(int ms)
{
    struct timespec at;

    (void)clock_gettime(CLOCK_MONOTONIC, &at);
    at.tv_sec += ms / 1000;
    at.tv_nsec += (long)(ms % 1000) * 1000000;
    if (at.tv_nsec >= 1000000000) {
        at.tv_sec++;
        at.tv_nsec -= 1000000000;
    }
    return at;
}

/* A wait for the right to write, as the program has asked for it. */
struct busy_wait {
    struct timespec until; /* all 0 before it has had to wait */
    int tries;
};

static const struct timespec *deadline_of(const sqlite3 *db, struct busy_wait *wait)
{
    if (!wait->until.tv_sec && !wait->until.tv_nsec) wait->until = in_ms(db->busy_ms);
    return &wait->until;
}

static void set_awaited(const sqlite3 *db, const struct database *awaited)
{
    for (const struct hold *hold = db->holds; hold; hold = hold->next)
        if (hold->writes) hold->database->awaited = awaited;
}

/* Whether the writer of `d` waits for a database that this connection writes. */
static bool would_deadlock(const sqlite3 *db, const struct database *d)
{
    for (const struct hold *hold = db->holds; hold; hold = hold->next)
        if (hold->writes && hold->database == d->awaited) return true;
    return false;
}

static unsigned ms_left(const sqlite3 *db, const struct busy_wait *wait)
{
    struct timespec now;
    int64_t ms;

    if (db->busy || db->busy_ms <= 0) return 0;
    if (!wait->until.tv_sec && !wait->until.tv_nsec) return (unsigned)db->busy_ms;
    now = in_ms(0);
    ms = (wait->until.tv_sec - now.tv_sec) * 1000 + (wait->until.tv_nsec - now.tv_nsec) / 1000000;
    return ms > 0 ? (unsigned)ms : 0;
}

/* Calls the observer of waits, without the mutex of `d`, which the caller holds. */
static int check_wait_unlocked(struct database *d)
{
    (void)pthread_mutex_unlock(&d->mutex);
    const sdb_status status = sdb__wait_check();

    (void)pthread_mutex_lock(&d->mutex);
    return status == SDB_OK ? SQLITE_OK : SQLITE_INTERRUPT;
}

static bool is_observed(const sqlite3 *db)
{
    return (db->principal ? db->principal : db)->on_wait.fn != NULL;
}

/* One step of the wait that the program has asked for. Any result but SQLITE_OK ends the wait. */
static int wait_for_writer(sqlite3 *db, const struct hold *hold, struct busy_wait *wait)
{
    struct database *d = hold->database;
    bool again = true;

    set_awaited(db, d);
    if (would_deadlock(db, d) || (!db->busy && db->busy_ms <= 0)) return SQLITE_BUSY;
    const struct timespec deadline = *deadline_of(db, wait);

    if (is_observed(db) && check_wait_unlocked(d) != SQLITE_OK) return SQLITE_INTERRUPT;
    if (!d->writer) return SQLITE_OK;
    if (db->busy) {
        (void)pthread_mutex_unlock(&d->mutex); /* the program sleeps */
        again = db->busy(db->busy_context, wait->tries++) != 0;
        (void)pthread_mutex_lock(&d->mutex);
    } else if (is_observed(db) && ms_left(db, wait) > WAIT_SLICE_MS) {
        (void)sdb__os_cond_wait(&d->freed, &d->mutex, in_ms(WAIT_SLICE_MS));
    } else {
        again = sdb__os_cond_wait(&d->freed, &d->mutex, deadline);
    }
    return again ? SQLITE_OK : SQLITE_BUSY;
}

/* A committer may itself be waiting for another process. */
static int wait_for_committers(struct database *d)
{
    while (d->committers) {
        if (check_wait_unlocked(d) != SQLITE_OK) return SQLITE_INTERRUPT;
        if (d->committers) (void)sdb__os_cond_wait(&d->freed, &d->mutex, in_ms(WAIT_SLICE_MS));
    }
    return SQLITE_OK;
}

/* Waits for the writers of other processes. */
static int lock_file(sqlite3 *db, const struct hold *hold, struct busy_wait *wait,
                     struct expiry_hold *expiry)
{
    for (;;) {
        const sdb_status status = sdb__share_lock_at_once(hold->database->db, ms_left(db, wait));

        if (status == SDB_OK || status == SDB_READONLY) return SQLITE_OK; /* a write says that */
        if (status != SDB_BUSY || sdb_errno() == ETIMEDOUT) return shim_note(db, status);
        if (db->busy) sdb__lock_wait_begin(hold->database->db, expiry);
        if (sdb__wait_check() != SDB_OK) return shim_note(db, SDB_CANCELLED);
        if (!db->busy || !db->busy(db->busy_context, wait->tries++))
            return shim_fail(db, SQLITE_BUSY, "database is locked");
    }
}

/* Waits for connections in exclusive locking mode. */
static int await_admission(sqlite3 *db, sdb_sql *sql, const sdb_db *handle, sdb_use use,
                           struct busy_wait *wait)
{
    for (;;) {
        const sdb_status status = db->internal && use == SDB_USE_READ
                                      ? sdb__sql_admit_schema_read(sql, handle)
                                      : sdb_sql_admit(sql, handle, use);

        if (status == SDB_OK) return SQLITE_OK;
        if (status != SDB_BUSY || sdb_errno() == ETIMEDOUT) return shim_note(db, status);
        (void)deadline_of(db, wait);
        if (sdb__wait_check() != SDB_OK) return shim_note(db, SDB_CANCELLED);
        if (db->busy ? !db->busy(db->busy_context, wait->tries++) : !ms_left(db, wait))
            return shim_fail(db, SQLITE_BUSY, "database is locked");
        if (!db->busy) (void)nanosleep(&(struct timespec){0, EXCLUSION_POLL_NS}, NULL);
    }
}

struct waiting_writer {
    sqlite3 *db;
    sdb_db *handle;
    struct expiry_hold *expiry; /* NULL unless a wait for the write lock may follow */
};

static sdb_status check_waiting_writer(void *context)
{
    const struct waiting_writer *writer = context;
    sqlite3 *db = writer->db;

    if (writer->expiry) sdb__lock_wait_begin(writer->handle, writer->expiry);
    if (!db->internal && atomic_load(&db->interrupted)) return SDB_CANCELLED;
    return db->progress && shim_progress(db) ? SDB_CANCELLED : SDB_OK;
}

/* As for a large commit, the wait for a transaction with priority has no timeout. */
static int admit_writer(sqlite3 *db, sdb_sql *sql, sdb_db *handle, struct busy_wait *wait,
                        struct expiry_hold *expiry)
{
    struct waiting_writer writer = {db, handle, expiry};
    const struct priority_watch watch = {check_waiting_writer, &writer};
    const sdb_txn *txn = sdb_sql_txn(sql); /* which may have begun on another thread */

    if (!(txn && sdb__txn_has_priority(txn)) &&
        sdb__priority_await_before_lock(handle, watch) != SDB_OK)
        return shim_fail(db, SQLITE_INTERRUPT, "interrupted");
    return await_admission(db, sql, handle, SDB_USE_WRITE, wait);
}

/* A private connection works under the locking mode of its principal. */
static sdb_sql *locking_connection(const sqlite3 *db)
{
    return db->principal && db->principal->database == db->database ? db->principal->sql : db->sql;
}

static int begin_write(sqlite3 *db, const sdb_db *handle)
{
    const sdb_status status = sdb_sql_begin_write(locking_connection(db), handle);

    if (status == SDB_OK) return SQLITE_OK;
    if (status != SDB_CONFLICT) return shim_note(db, status);
    if (sdb__sql_has_stale_read(locking_connection(db))) {
        if (shim_takes_turns) return shim_note(db, status); /* a binding shows the cause */
        sqlite3_log(shim_conflict_code(db), "%s", sdb_errmsg());
    }
    return shim_fail(db, shim_conflict_code(db), "database is locked");
}

uint64_t shim_txn_commits(struct database *d)
{
    uint64_t commits;

    if (sdb_share_version(d->db, &commits) != SDB_OK) commits = 0; /* the next call fails too */
    (void)pthread_mutex_lock(&d->mutex);
    commits += d->commits;
    (void)pthread_mutex_unlock(&d->mutex);
    return commits;
}

static void free_writer(struct hold *hold, bool committed)
{
    struct database *d = hold->database;

    sdb_share_unlock(d->db);
    (void)pthread_mutex_lock(&d->mutex);
    hold->writes = false;
    d->writer = NULL;
    d->awaited = NULL;
    d->commits += committed;
    (void)pthread_cond_broadcast(&d->freed);
    (void)pthread_mutex_unlock(&d->mutex);
}

/* Waits for the other writers of this process. */
static int claim_writer(sqlite3 *db, const struct hold *hold, struct busy_wait *wait,
                        struct expiry_hold *expiry)
{
    struct database *d = hold->database;
    int code = admit_writer(db, locking_connection(db), d->db, wait, expiry);

    if (code != SQLITE_OK) return code;
    (void)pthread_mutex_lock(&d->mutex);
    if (d->writer || d->committers) sdb__lock_wait_begin(d->db, expiry);
    while (d->writer && code == SQLITE_OK) code = wait_for_writer(db, hold, wait);
    if (code != SQLITE_BUSY) set_awaited(db, NULL);
    if (code == SQLITE_OK) d->writer = db;
    if (code == SQLITE_OK && (code = wait_for_committers(d)) != SQLITE_OK) {
        d->writer = NULL; /* free_writer would release the committers' write lock */
        (void)pthread_cond_broadcast(&d->freed);
    }
    (void)pthread_mutex_unlock(&d->mutex);
    return code == SQLITE_OK ? code : shim_fail(db, code, sqlite3_errstr(code));
}

static int become_writer(sqlite3 *db, struct hold *hold, struct expiry_hold *expiry)
{
    struct busy_wait wait = {{0, 0}, 0};
    int code = claim_writer(db, hold, &wait, expiry);

    if (code != SQLITE_OK) return code;
    code = lock_file(db, hold, &wait, expiry);
    if (code == SQLITE_OK) code = begin_write(db, hold->database->db);
    hold->writes = hold->took = code == SQLITE_OK;
    if (code != SQLITE_OK) free_writer(hold, false);
    return code;
}

/* The write may renew a lease, so its waits hold the expiry clock. */
static int take_writer(sqlite3 *db, struct hold *hold)
{
    struct expiry_hold expiry = {0};
    const int code = become_writer(db, hold, &expiry);

    sdb__lock_wait_end(hold->database->db, &expiry, code == SQLITE_BUSY);
    return code;
}

sdb_status shim_txn_write_turn(void *context, sdb_db *handle, sdb_status (*write)(void *),
                               void *job)
{
    sqlite3 *db = context;
    struct hold *hold = shim_find_hold(db, handle);
    struct busy_wait wait = {{0, 0}, 0};
    struct expiry_hold expiry = {0};
    struct wait_scope waits;

    assert(hold); /* the temporary database has none, and no messages either */
    if (hold->writes) db->may_have_committed = true;
    if (hold->writes || hold->is_committing) return write(job);
    shim_waits_begin(db, &waits);
    const bool is_writer = claim_writer(db, hold, &wait, &expiry) == SQLITE_OK;

    sdb__lock_wait_end(handle, &expiry, !is_writer);
    const sdb_status status = is_writer ? write(job) : SDB_BUSY;

    shim_waits_end(&waits);
    if (is_writer) free_writer(hold, status == SDB_OK);
    return status;
}

static int join_committers(sqlite3 *db, struct hold *hold)
{
    struct database *d = hold->database;
    struct busy_wait wait = {{0, 0}, 0};
    int code = admit_writer(db, db->sql, d->db, &wait, NULL);

    if (code != SQLITE_OK) return code;
    (void)pthread_mutex_lock(&d->mutex);
    while (d->writer && code == SQLITE_OK) code = wait_for_writer(db, hold, &wait);
    hold->is_committing = !d->writer && code != SQLITE_INTERRUPT;
    d->committers += hold->is_committing;
    (void)pthread_mutex_unlock(&d->mutex);
    return hold->is_committing ? SQLITE_OK : shim_fail(db, code, sqlite3_errstr(code));
}

static void leave_committers(struct hold *hold, bool committed)
{
    struct database *d = hold->database;

    (void)pthread_mutex_lock(&d->mutex);
    hold->is_committing = false;
    d->commits += committed;
    if (--d->committers == 0 && d->writer) (void)pthread_cond_broadcast(&d->freed);
    (void)pthread_mutex_unlock(&d->mutex);
}

static bool is_called(const sqlite3 *db, const struct hold *hold, const char *schema)
{
    const char *name;
    sdb_db *handle;

    for (unsigned i = 0; (name = sdb_sql_database(db->sql, i, &handle)); i++)
        if (handle == hold->database->db) return sqlite3_stricmp(name, schema) == 0;
    return false;
}

static int lock_for_use(sqlite3 *db, struct hold *hold, sdb_use use)
{
    struct busy_wait wait = {{0, 0}, 0};

    if (use == SDB_USE_NONE) return SQLITE_OK;
    if (use == SDB_USE_WRITE && !(hold == &db->own && db->readonly)) {
        if (!db->is_concurrent) return take_writer(db, hold);
        hold->has_changes = true;
        return SQLITE_OK;
    }
    return await_admission(db, locking_connection(db), hold->database->db, SDB_USE_READ, &wait);
}

void shim_txn_after(sqlite3 *db, bool changed)
{
    bool open = db->sql && sdb_sql_txn(db->sql), writes = false;

    if (db->writing_blobs && !open) db->may_have_committed = true;
    for (struct hold *hold = db->holds; hold; hold = hold->next) {
        if (hold->writes && !db->writing_blobs && (!open || (!changed && hold->took)))
            free_writer(hold, (changed && !open) || db->may_have_committed);
        if (hold->is_committing) leave_committers(hold, changed);
        if (!open) hold->has_changes = false;
        hold->took = false;
        writes |= hold->writes;
    }
    if (!open) db->is_concurrent = false;
    if (!writes) db->may_have_committed = false;
}

void shim_txn_join(sqlite3 *db, struct hold *hold, struct database *database)
{
    struct hold **at = &db->holds;

    while (*at && (uintptr_t)(*at)->database < (uintptr_t)database) at = &(*at)->next;
    *hold = (struct hold){.next = *at, .database = database};
    *at = hold;
}

void shim_txn_leave(sqlite3 *db, struct hold *hold)
{
    struct hold **at = &db->holds;

    while (*at && *at != hold) at = &(*at)->next;
    if (*at) *at = hold->next;
    if (hold->writes) free_writer(hold, db->may_have_committed);
}

/* ---- what was put off --------------------------------------------------------------------- */

static int put_off_savepoint(sqlite3 *db, const char *text)
{
    /* The separator ends a trailing comment of either kind. */
    char *pending = sqlite3_mprintf("%s%s\n/**/;",
                                    db->pending_savepoints ? db->pending_savepoints : "", text);

    if (!pending) return shim_note(db, SDB_NOMEM);
    sqlite3_free(db->pending_savepoints);
    db->pending_savepoints = pending;
    shim_changed(db);
    return SQLITE_OK;
}

void shim_forget_pending(sqlite3 *db)
{
    if (db->pending_savepoints) sqlite3_free(db->pending_savepoints);
    db->pending_savepoints = NULL;
    db->has_pending_begin = false;
    shim_changed(db);
}

/*
 * The program was told that these statements succeeded, so no callback may veto them now. If they
 * fail anyway they stay pending: dropping them would autocommit the rest of the transaction.
 */
static int begin_pending(sqlite3 *db)
{
    const bool was_internal = db->internal;
    sdb_status status;
    int code;

    if (!shim_has_pending(db)) return SQLITE_OK;
    db->internal = true;
    status = db->has_pending_begin ? sdb__sql_run_begin(db->sql) : SDB_OK;
    if (status == SDB_OK && db->pending_savepoints)
        status = sdb_sql_exec(db->sql, db->pending_savepoints, NULL, NULL);
    code = shim_note(db, status);
    if (code != SQLITE_OK && sdb_sql_txn(db->sql)) {
        sdb_sql_on_rollback(db->sql, NULL, NULL);
        (void)!sdb_sql_exec(db->sql, "ROLLBACK", NULL, NULL);
        shim_hook(db, db->sql);
    }
    db->internal = was_internal;
    if (code == SQLITE_OK || sdb_sql_txn(db->sql)) shim_forget_pending(db);
    return code;
}

/* Takes the locks that `stmt` needs. If that is NULL, `schema` tells what is written. */
static int lock_and_begin(sqlite3 *db, sdb_stmt *stmt, bool writes, const char *schema)
{
    int code = SQLITE_OK;

    shim_set_owner_timeout(db);
    for (struct hold *hold = db->holds; hold; hold = hold->next) {
        if (writes) hold->took = false;
        if (code != SQLITE_OK || hold->writes) continue;
        if (stmt)
            code = lock_for_use(db, hold, sdb_stmt_use(stmt, hold->database->db));
        else if (writes && (!schema || is_called(db, hold, schema)))
            code = lock_for_use(db, hold, SDB_USE_WRITE);
    }
    if (code != SQLITE_OK || !shim_has_pending(db)) return code;
    code = begin_pending(db);
    /* The new transaction must know that it reads, even if the statement needs only the schema. */
    for (struct hold *hold = db->holds; stmt && hold && code == SQLITE_OK; hold = hold->next)
        if (!hold->writes && sdb_stmt_use(stmt, hold->database->db) == SDB_USE_READ)
            code = lock_for_use(db, hold, SDB_USE_READ);
    return code;
}

/* As when a statement starts: an interrupt that was meant for an earlier one ends no wait. */
static void forget_interrupt(sqlite3 *db)
{
    if (atomic_load(&db->interrupted) && !db->steps && !shim_is_reading(db))
        atomic_store(&db->interrupted, false);
}

int shim_txn_enter(sqlite3 *db, bool writes, const char *schema)
{
    struct wait_scope waits;
    int code;

    if (writes) forget_interrupt(db);
    shim_waits_begin(db, &waits);
    code = lock_and_begin(db, NULL, writes, schema);
    shim_waits_end(&waits);
    return code;
}

int shim_txn_read(sqlite3 *db)
{
    const int code = db->own.writes ? SQLITE_OK : lock_for_use(db, &db->own, SDB_USE_READ);

    return code == SQLITE_OK ? begin_pending(db) : code;
}

static int join_all_committers(sqlite3 *db)
{
    int code = SQLITE_OK;

    shim_set_owner_timeout(db);
    for (struct hold *hold = db->holds; hold && code == SQLITE_OK; hold = hold->next)
        if (hold->has_changes && !hold->writes && !hold->is_committing)
            code = join_committers(db, hold);
    return code;
}

int shim_txn_join_committers(sqlite3 *db)
{
    forget_interrupt(db);
    return join_all_committers(db);
}

/* A transaction keeps what unfinished statements have read, even if they end before it writes. */
static int begin_beside_readers(sqlite3 *db)
{
    if (!sdb__sql_has_readers(db->sql)) return SQLITE_OK;
    const int code = begin_pending(db);

    if (code != SQLITE_OK) shim_forget_pending(db); /* the program is told that it has failed */
    return code;
}

static APART int admit_statement(sqlite3_stmt *stmt, bool *out_done)
{
    sqlite3 *db = stmt->db;
    bool writes = stmt->kind == KIND_BEGIN_NOW ||
                  (stmt->kind == KIND_OTHER && !sdb_stmt_reads_only(stmt->stmt));

    stmt->may_hold_locks = true;
    *out_done = stmt->kind != KIND_TIMEOUT;
    if (stmt->kind == KIND_TIMEOUT) return SQLITE_OK; /* it needs no snapshot: BEGIN still waits */
    if (stmt->kind == KIND_BEGIN && !shim_has_pending(db) && !sdb_sql_txn(db->sql)) {
        db->has_pending_begin = true;
        shim_changed(db);
        return begin_beside_readers(db);
    }
    if (stmt->kind == KIND_SAVEPOINT && !sdb_sql_txn(db->sql)) {
        const int code = put_off_savepoint(db, stmt->text);

        return code == SQLITE_OK ? begin_beside_readers(db) : code;
    }
    if (shim_has_pending(db) && (stmt->kind == KIND_COMMIT || stmt->kind == KIND_ROLLBACK)) {
        shim_forget_pending(db);
        if (stmt->kind == KIND_ROLLBACK && db->rolled_back)
            db->rolled_back(db->rolled_back_context);
        return SQLITE_OK;
    }
    *out_done = false;
    if (db->is_concurrent && stmt->kind == KIND_COMMIT) return join_all_committers(db);
    return lock_and_begin(db, stmt->stmt, writes, NULL);
}

/* Whether an earlier statement of the open transaction has taken every lock that there is. */
static bool holds_all_locks(const sqlite3 *db)
{
    for (const struct hold *hold = db->holds; hold; hold = hold->next)
        if (!hold->writes || hold->took) return false;
    return sdb_sql_txn(db->sql) && !db->is_concurrent;
}

static inline bool is_admitted(const sqlite3_stmt *stmt)
{
    return !shim_has_pending(stmt->db) &&
           (holds_all_locks(stmt->db) || sdb_stmt_is_admitted(stmt->stmt));
}

bool shim_txn_covers(const sqlite3_stmt *stmt)
{
    return sdb__sql_is_in_begin(stmt->db->sql) && is_admitted(stmt);
}

int shim_txn_before(sqlite3_stmt *stmt, bool *out_done)
{
    if (!is_admitted(stmt)) return admit_statement(stmt, out_done);
    shim_set_owner_timeout(stmt->db);
    *out_done = false;
    return SQLITE_OK;
}
