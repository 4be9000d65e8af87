/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_state.c: what a connection answers of itself: its errors, counts and settings.
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/share.h>

#include "index/kv/core/log_archive.h"
#include "sql-lite-frontend/sqlite3/shim_place.h"

void *shim_new(size_t size)
{
    void *memory = calloc(1, size);

    /* This clears sdb_errno(), which shim_note reads. */
    if (!memory) (void)sdb_call_fail(NULL, SDB_NOMEM, "out of memory");
    return memory;
}

/* ---- errors ------------------------------------------------------------------------------- */

static int code_of(sqlite3 *db, sdb_status status, const char *message)
{
    switch (status) {
    case SDB_OK: return SQLITE_OK;
    case SDB_NOMEM: return SQLITE_NOMEM;
    case SDB_IO: return SQLITE_IOERR;
    case SDB_CORRUPT: return SQLITE_CORRUPT;
    case SDB_FULL: return SQLITE_FULL;
    case SDB_BUSY: return SQLITE_BUSY;
    case SDB_CONFLICT: return shim_conflict_code(db);
    case SDB_READONLY:
        return (db->database && db->database->has_moved) || strstr(message, "deleted or replaced")
                   ? SQLITE_READONLY_DBMOVED : SQLITE_READONLY;
    case SDB_CANCELLED: return SQLITE_INTERRUPT;
    case SDB_TIMEOUT: return SQLITE_INTERRUPT;
    case SDB_CONSTRAINT:
        return shim_constraint_code(db->sql ? sdb_sql_violation(db->sql) : SDB_VIOLATION_OTHER,
                                    message);
    case SDB_INVALID: return shim_invalid_code(message);
    case SDB_DENIED: return SQLITE_AUTH;
    case SDB_WRONG_KEY: return SQLITE_NOTADB;
    case SDB_LIMIT:
        return strstr(message, "too long") || strstr(message, "too big") ? SQLITE_TOOBIG
                                                                         : SQLITE_ERROR;
    default: return SQLITE_ERROR;
    }
}

const char *shim_exhausted(int error)
{
    if (error == EMFILE) return "the process's file descriptor limit is reached";
    if (error == ENFILE) return "the system's file descriptor limit is reached";
    return error == EAGAIN ? "a thread cannot be started" : NULL;
}

/* The message of the last user-defined function that failed on this thread. */
static _Thread_local char function_error[512];

/* The code and message of the last callback of a virtual table that failed on this thread. */
static _Thread_local struct {
    int code;
    sdb_status status;
    char message[512];
} callback_error;

void shim_forget_callback_errors(void)
{
    function_error[0] = '\0';
    callback_error.status = SDB_OK;
}

void shim_note_function_error(void)
{
    shim_forget_callback_errors();
    (void)sqlite3_snprintf(sizeof function_error, function_error, "%s", sdb_errmsg());
}

sdb_status shim_fail_callback(int code, const char *message)
{
    const int primary = code & 0xff;
    const sdb_status status = primary == SQLITE_CONSTRAINT ? SDB_CONSTRAINT
                              : primary == SQLITE_NOMEM    ? SDB_NOMEM : SDB_INVALID;

    callback_error.code = code;
    callback_error.status = status;
    (void)sqlite3_snprintf(sizeof callback_error.message, callback_error.message, "%s",
                           message ? message : sqlite3_errstr(code));
    return sdb_call_fail(NULL, status, callback_error.message);
}

/* SQL may have put a position before the callback's message, or a full-text query after it. */
static bool is_callback_error(sdb_status status, const char *message)
{
    char plain[sizeof callback_error.message];

    if (status != callback_error.status) return false;
    shim_message(message, plain, sizeof plain);
    return strcmp(message, callback_error.message) == 0 ||
           strcmp(shim_skip_location(message), callback_error.message) == 0 ||
           strcmp(plain, callback_error.message) == 0;
}

/* SQLite has no archives. The packages also say more than SQLite about a deleted file. */
static bool needs_cause(const sqlite3 *db, const char *message)
{
    return strstr(message, NOT_ARCHIVED_TEXT) || strstr(message, "remember its archive") ||
           (shim_takes_turns && db->code == SQLITE_READONLY_DBMOVED);
}

int shim_note(sqlite3 *db, sdb_status status)
{
    const char *message = status == SDB_OK ? "" : sdb_errmsg();
    const bool is_verbatim = status == SDB_INVALID && strcmp(message, function_error) == 0;

    if (status != SDB_OK && is_callback_error(status, message))
        return shim_fail(db, callback_error.code, callback_error.message);
    if (status == SDB_NOMEM && shim_exhausted(sdb_errno())) {
        db->system_error = sdb_errno();
        db->wrong_at = -1;
        (void)sqlite3_snprintf(sizeof db->message, db->message, "%s: %s: %s",
                               sqlite3_errstr(SQLITE_CANTOPEN), shim_exhausted(sdb_errno()),
                               message);
        return db->code = SQLITE_CANTOPEN;
    }
    db->code = is_verbatim ? SQLITE_ERROR : code_of(db, status, message);
    db->wrong_at = -1;
    if (status == SDB_OK) return SQLITE_OK;
    if (status == SDB_IO || status == SDB_FULL) db->system_error = sdb_errno();
    if (is_verbatim || db->code == SQLITE_CONSTRAINT_TRIGGER)
        (void)sqlite3_snprintf(sizeof db->message, db->message, "%s", message);
    else if (status == SDB_READONLY && needs_cause(db, message))
        (void)sqlite3_snprintf(sizeof db->message, db->message, "%s: %s", sqlite3_errstr(db->code),
                               message);
    else if (status == SDB_NOMEM || (status == SDB_READONLY && !sdb_errno()))
        (void)sqlite3_snprintf(sizeof db->message, db->message, "%s", sqlite3_errstr(db->code));
    else if (status == SDB_CONFLICT || (status == SDB_BUSY && sdb_errno() == ETIMEDOUT))
        (void)sqlite3_snprintf(sizeof db->message, db->message, "%s: %s",
                               sqlite3_errstr(SQLITE_BUSY), shim_skip_location(message));
    else
        shim_message(message, db->message, sizeof db->message);
    return db->code;
}

/* The message is SQLite's if the errno explains the failure. Otherwise sdb's follows it. */
int shim_note_open(sqlite3 *db, sdb_status status)
{
    int code = shim_note(db, status);
    const int error = sdb_errno();
    const bool is_full = status == SDB_FULL && error != EFBIG; /* EFBIG: RLIMIT_FSIZE */

    if (status == SDB_OK || status == SDB_NOMEM) return code;
    if (status == SDB_WRONG_KEY)
        return shim_failf(db, code, "%s: %s", sqlite3_errstr(code), sdb_errmsg());
    if (status == SDB_INVALID && strstr(db->message, "not an sdb database")) code = SQLITE_NOTADB;
    else if (status != SDB_BUSY && status != SDB_CORRUPT && !is_full) code = SQLITE_CANTOPEN;
    db->system_error = error;
    if (code == SQLITE_NOTADB || (code == SQLITE_CANTOPEN && (error == ENOENT || error == EISDIR)))
        return shim_fail(db, code, sqlite3_errstr(code));
    return shim_failf(db, code, "%s: %s", sqlite3_errstr(code), sdb_errmsg());
}

int shim_fail(sqlite3 *db, int code, const char *message)
{
    db->code = code;
    db->wrong_at = -1;
    (void)sqlite3_snprintf(sizeof db->message, db->message, "%s", message);
    return code;
}

int shim_failf(sqlite3 *db, int code, const char *format, ...)
{
    char message[sizeof db->message];
    va_list list;

    va_start(list, format);
    (void)sqlite3_vsnprintf(sizeof message, message, format, list);
    va_end(list);
    return shim_fail(db, code, message);
}

int shim_code(const sqlite3 *db)
{
    return db->extended ? db->code : db->code & 0xff;
}

int sqlite3_errcode(sqlite3 *db)
{
    return db ? shim_code(db) : SQLITE_NOMEM;
}

int sqlite3_extended_errcode(sqlite3 *db)
{
    return db ? db->code : SQLITE_NOMEM;
}

const char *sqlite3_errmsg(sqlite3 *db)
{
    if (!db) return sqlite3_errstr(SQLITE_NOMEM);
    if (db->code == SQLITE_OK || db->code == SQLITE_ROW || db->code == SQLITE_DONE)
        return sqlite3_errstr(db->code);
    if (db->long_message && strlen(db->message) >= sizeof function_error - 1 &&
        strncmp(db->long_message, db->message, strlen(db->message)) == 0)
        return db->long_message;
    return db->message;
}

int sqlite3_set_errmsg(sqlite3 *db, int code, const char *message)
{
    char *copy;

    if (shim_refuses(db)) return SQLITE_MISUSE;
    copy = strdup(message ? message : sqlite3_errstr(code)); /* it may be the current message */
    if (!copy) return SQLITE_NOMEM;
    shim_lock(db);
    (void)shim_fail(db, code, copy);
    free(db->long_message);
    db->long_message = copy;
    shim_unlock(db);
    return SQLITE_OK;
}

const char *sqlite3_errstr(int code)
{
    static const char *const texts[] = {
        "not an error", "SQL logic error", "unknown error", "access permission denied",
        "query aborted", "database is locked", "database table is locked", "out of memory",
        "attempt to write a readonly database", "interrupted", "disk I/O error",
        "database disk image is malformed", "unknown operation", "database or disk is full",
        "unable to open database file", "locking protocol", "unknown error",
        "database schema has changed", "string or blob too big", "constraint failed",
        "datatype mismatch", "bad parameter or other API misuse", "unknown error",
        "authorization denied", "unknown error", "column index out of range",
        "file is not a database", "notification message", "warning message",
    };

    if (code == SQLITE_ABORT_ROLLBACK) return "abort due to ROLLBACK";
    if (code == SQLITE_ROW) return "another row available";
    if (code == SQLITE_DONE) return "no more rows available";
    code &= 0xff;
    return code < (int)(sizeof texts / sizeof *texts) ? texts[code] : "unknown error";
}

int sqlite3_error_offset(sqlite3 *db)
{
    return db && db->code != SQLITE_OK ? db->wrong_at : -1;
}

int sqlite3_system_errno(sqlite3 *db)
{
    return db ? db->system_error : 0;
}

int sqlite3_extended_result_codes(sqlite3 *db, int on)
{
    db->extended = on != 0;
    return SQLITE_OK;
}

/* ---- counts ------------------------------------------------------------------------------- */

sqlite3_int64 sqlite3_changes64(sqlite3 *db)
{
    return db->sql ? sdb_sql_changes(db->sql) : 0;
}

int sqlite3_changes(sqlite3 *db)
{
    return (int)sqlite3_changes64(db);
}

sqlite3_int64 sqlite3_total_changes64(sqlite3 *db)
{
    return db->sql ? sdb_sql_total_changes(db->sql) : 0;
}

int sqlite3_total_changes(sqlite3 *db)
{
    return (int)sqlite3_total_changes64(db);
}

sqlite3_int64 sqlite3_last_insert_rowid(sqlite3 *db)
{
    return db->sql ? sdb_sql_last_rowid(db->sql) : 0;
}

void sqlite3_set_last_insert_rowid(sqlite3 *db, sqlite3_int64 number)
{
    shim_lock(db);
    sdb_sql_set_last_rowid(db->sql, number);
    shim_unlock(db);
}

int sqlite3_get_autocommit(sqlite3 *db)
{
    return !db->sql || (!shim_has_pending(db) && !sdb_sql_txn(db->sql));
}

struct hold *shim_find_hold(const sqlite3 *db, const sdb_db *handle)
{
    struct hold *hold = db->holds;

    while (hold && hold->database->db != handle) hold = hold->next;
    return hold;
}

/* ---- settings ----------------------------------------------------------------------------- */

/* The busy timeout also bounds the wait for an owner that is stopped. */
void shim_set_owner_timeout(const sqlite3 *db)
{
    enum { OWNER_TIMEOUT_MIN_MS = 1000 }; /* a loaded machine is not a stopped owner */
    const int ms = db->busy_ms > OWNER_TIMEOUT_MIN_MS ? db->busy_ms : OWNER_TIMEOUT_MIN_MS;

    for (const struct hold *hold = db->holds; hold; hold = hold->next)
        sdb_share_set_timeout(hold->database->db, db->busy_ms > 0 ? (unsigned)ms : 0);
}

int sqlite3_busy_timeout(sqlite3 *db, int ms)
{
    db->busy_ms = ms > 0 ? ms : 0;
    db->busy = NULL;
    return SQLITE_OK;
}

/* As in a SQLite without SQLITE_ENABLE_SETLK_TIMEOUT, only the busy timeout decides about waits. */
int sqlite3_setlk_timeout(sqlite3 *db, int ms, int flags)
{
    (void)flags;
    return shim_refuses(db) ? SQLITE_MISUSE : ms < -1 ? SQLITE_RANGE : SQLITE_OK;
}

int sqlite3_busy_handler(sqlite3 *db, int (*fn)(void *, int), void *context)
{
    db->busy_ms = 0;
    db->busy = fn;
    db->busy_context = context;
    return SQLITE_OK;
}

void sqlite3_interrupt(sqlite3 *db)
{
    atomic_store(&db->interrupted, true);
    if (db->sql) sdb_sql_interrupt(db->sql);
}

int sqlite3_is_interrupted(sqlite3 *db)
{
    return db && atomic_load(&db->interrupted);
}

static sdb_verdict authorize(void *context, const sdb_access *access)
{
    sqlite3 *db = context;
    sdb_verdict verdict;

    if (db->internal) return SDB_ALLOW;
    verdict = (sdb_verdict)db->authorize(db->authorize_context, (int)access->action, access->what,
                                         access->detail, access->database, access->within);
    db->ignored = verdict == SDB_IGNORE;
    return verdict;
}

/* There are no instructions to be counted: each time that sdb asks stands for so many. */
enum { INSTRUCTIONS_EACH = 100 };

int shim_progress(void *context)
{
    sqlite3 *db = context;

    if (db->internal) return 0;
    db->progress_left -= INSTRUCTIONS_EACH;
    if (db->progress_left > 0) return 0;
    db->progress_left = db->progress_steps;
    return db->progress(db->progress_context);
}

void shim_watch(sqlite3 *db, sdb_sql *sql)
{
    if (!sql) return; /* the open has failed */
    shim_changed(db);
    sdb_sql_on_progress(sql, db->progress ? shim_progress : NULL, db);
    sdb_sql_on_sqlite_access(sql, db->authorize ? authorize : NULL, db);
    shim_hook(db, sql);
}

void sqlite3_progress_handler(sqlite3 *db, int steps, int (*fn)(void *), void *context)
{
    shim_lock(db);
    db->progress = steps > 0 ? fn : NULL;
    db->progress_context = context;
    db->progress_steps = db->progress_left = steps;
    shim_watch(db, db->sql);
    shim_unlock(db);
}

/* By SQLite's numbers; two of its limits are none of sdb's. */
enum { INSTRUCTIONS = -1, THREADS = -2, THREADS_MAX = 8, LIMITS = 15 };
static const int limits[LIMITS] = {
    SDB_LIMIT_VALUE_BYTES,   SDB_LIMIT_SQL_BYTES,      SDB_LIMIT_COLUMNS,
    SDB_LIMIT_EXPR_DEPTH,    SDB_LIMIT_COMPOUND_TERMS, INSTRUCTIONS,
    SDB_LIMIT_FUNCTION_ARGS, SDB_LIMIT_ATTACHED,       SDB_LIMIT_PATTERN_BYTES,
    SDB_LIMIT_PARAM_NUMBER,  SDB_LIMIT_TRIGGER_DEPTH,  THREADS,
    SDB_LIMIT_PARSER_DEPTH,  SDB_LIMIT_SCHEMA_OBJECTS, SDB_LIMIT_TRIGGER_STEPS,
};

int shim_pass_limits(sqlite3 *db, sdb_sql *to)
{
    sdb_status status = SDB_OK;

    for (int i = 0; i < LIMITS && status == SDB_OK; i++) {
        sdb_limit which = (sdb_limit)limits[i];

        if (limits[i] >= 0) status = sdb_sql_set_limit(to, which, sdb_sql_limit(db->sql, which));
    }
    return shim_note(db, status);
}

static int swap_limit(sdb_sql *sql, sdb_limit which, int value)
{
    int before = (int)sdb_sql_limit(sql, which);

    return value < 0 || sdb_sql_set_limit(sql, which, (uint64_t)value) == SDB_OK ? before : -1;
}

int sqlite3_limit(sqlite3 *db, int which, int value)
{
    int before = 0;

    if (!db || !db->sql || which < 0 || which >= LIMITS) return -1;
    shim_lock(db);
    if (limits[which] == INSTRUCTIONS) {
        before = db->instructions;
        if (value >= 0) db->instructions = value < INSTRUCTIONS_MOST ? value : INSTRUCTIONS_MOST;
    } else if (limits[which] == THREADS) {
        before = db->threads;
        if (value >= 0) db->threads = value < THREADS_MAX ? value : THREADS_MAX;
    } else {
        before = swap_limit(db->sql, (sdb_limit)limits[which], value);
    }
    shim_unlock(db);
    return before;
}

int sqlite3_set_authorizer(sqlite3 *db,
                           int (*fn)(void *, int, const char *, const char *, const char *,
                                     const char *),
                           void *context)
{
    if (shim_refuses(db)) return SQLITE_MISUSE;
    shim_lock(db);
    db->authorize = fn;
    db->authorize_context = context;
    db->authorizers++;
    shim_watch(db, db->sql);
    shim_unlock(db);
    return SQLITE_OK;
}

int sqlite3_trace_v2(sqlite3 *db, unsigned mask, int (*fn)(unsigned, void *, void *, void *),
                     void *context)
{
    shim_lock(db);
    db->told = NULL; /* each kind of trace replaces the other */
    db->trace_mask = fn ? mask : 0;
    db->trace = mask ? fn : NULL;
    db->trace_context = context;
    shim_changed(db);
    shim_unlock(db);
    return SQLITE_OK;
}

/* As in SQLite, it cannot fail, and leaves the last error alone. */
int sqlite3_db_release_memory(sqlite3 *db)
{
    char message[sizeof db->message];

    if (!db || !db->sql || shim_is_inherited(db)) return SQLITE_OK;
    shim_lock(db);
    const int code = db->code;

    memcpy(message, db->message, sizeof message);
    (void)shim_run_internal(db, NULL, "PRAGMA shrink_memory");
    memcpy(db->message, message, sizeof message);
    db->code = code;
    shim_unlock(db);
    return SQLITE_OK;
}

/* All modes but NOOP do the same, and no frames are counted: as PRAGMA wal_checkpoint. */
int sqlite3_wal_checkpoint_v2(sqlite3 *db, const char *schema, int mode, int *out_frames,
                              int *out_written)
{
    sqlite3_int64 busy = 0;
    int code;

    if (out_frames) *out_frames = -1;
    if (out_written) *out_written = -1;
    if (!db || !db->sql || mode < SQLITE_CHECKPOINT_NOOP || mode > SQLITE_CHECKPOINT_TRUNCATE)
        return SQLITE_MISUSE;
    if (mode == SQLITE_CHECKPOINT_NOOP)
        code = schema && *schema && sqlite3_db_readonly(db, schema) < 0
                   ? shim_failf(db, SQLITE_ERROR, "unknown database: %s", schema) : SQLITE_OK;
    else if (schema && *schema)
        code = shim_run_internal(db, &busy, "PRAGMA \"%w\".wal_checkpoint", schema);
    else
        code = shim_run_internal(db, &busy, "PRAGMA wal_checkpoint");
    if (code == SQLITE_OK && out_frames) *out_frames = 0;
    if (code == SQLITE_OK && out_written) *out_written = 0;
    if (code != SQLITE_OK || !busy || mode == SQLITE_CHECKPOINT_PASSIVE) return code;
    return shim_fail(db, SQLITE_BUSY, "database is locked");
}

int sqlite3_wal_checkpoint(sqlite3 *db, const char *schema)
{
    return sqlite3_wal_checkpoint_v2(db, schema, SQLITE_CHECKPOINT_PASSIVE, NULL, NULL);
}

void *sqlite3_trace(sqlite3 *db, void (*fn)(void *, const char *), void *context)
{
    void *before = db->told_context;

    shim_lock(db);
    db->trace = NULL;
    db->trace_mask = 0;
    db->told = fn;
    db->told_context = context;
    shim_changed(db);
    shim_unlock(db);
    return before;
}

void shim_init_mutex(sqlite3 *db)
{
    pthread_mutexattr_t how;

    (void)pthread_mutexattr_init(&how);
    (void)pthread_mutexattr_settype(&how, PTHREAD_MUTEX_RECURSIVE);
    (void)pthread_mutex_init(&db->mutex, &how);
    (void)pthread_mutexattr_destroy(&how);
}

sqlite3 *shim_new_connection(void)
{
    sqlite3 *db = shim_new(sizeof *db);

    if (!db) return NULL;
    shim_init_mutex(db);
    atomic_init(&db->forks, shim_forks);
    db->wrong_at = -1;
    db->instructions = INSTRUCTIONS_MOST;
    return db;
}
