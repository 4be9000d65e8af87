/* SPDX-License-Identifier: Apache-2.0 */
/* shim_bridge.c: the calls of language bindings (bridge.h). */
#include "sql-lite-frontend/sqlite3/bridge.h"

#include <sdb/guard.h>
#include <sdb/locking.h>

#include "index/kv/core/above.h"
#include "index/kv/core/priority.h"
#include "sql-lite-frontend/schema/file_access.h"
#include "sql-lite-frontend/sqlite3/shim.h"
#include "sql-lite-frontend/sqlite3/shim_place.h"
#include "sql-lite-frontend/sqlite3/shim_reader.h"

struct bridged_call {
    bridge_fn fn;
    void *context;
    sdb_status status;
};

static bool has_binding;

void bridge_init(void)
{
    has_binding = true;
    shim_takes_turns = true;
}

bool bridge_is_inherited(sqlite3 *db)
{
    return shim_is_inherited(db);
}

sdb_sql *bridge_sql(const sqlite3 *db)
{
    return db->sql;
}

uint64_t bridge_handle_id(sqlite3 *db)
{
    if (db->reader) shim_lock(db); /* against shim_readers_evict */
    const uint64_t id = db->database->id;

    if (db->reader) shim_unlock(db);
    return id;
}

struct warning_list *bridge_warnings(sqlite3 *db)
{
    return &db->warnings;
}

void shim_warn(void *db, const char *message)
{
    struct warning_list *warnings = bridge_warnings(db);

    sqlite3_log(SQLITE_WARNING, "%s", message);
    if (!has_binding) return;
    warnings->allocator = &sdb__mem_default;
    sdb__warnings_collect(warnings, message);
}

int bridge_note(sqlite3 *db, sdb_status status)
{
    return shim_note(db, status);
}

int bridge_clone(sqlite3 *db, const char *schema, sqlite3 **out)
{
    const int code = shim_open_private(db, schema, out);

    if (code == SQLITE_OK) (*out)->principal = NULL;
    return code;
}

void bridge_set_file_access(sqlite3 *db, int on)
{
    if (on < 0) sdb__file_access_reset(db->sql, db->readonly);
    else (void)sdb_sql_feature(db->sql, SDB_FEATURE_FILES, on);
}

void bridge_on_wait(sqlite3 *db, int (*fn)(void *context), void *context)
{
    db->on_wait = (struct wait_observer){.fn = fn, .context = context};
}

sdb_stmt *bridge_stmt(const sqlite3_stmt *stmt)
{
    return stmt->stmt;
}

sdb_txn *bridge_writing_txn(const sqlite3 *db)
{
    return db->own.writes || db->own.has_changes ? sdb_sql_txn(db->sql) : NULL;
}

/* Runs transaction control that the program's callbacks do not see. */
static sdb_status control_txn(sqlite3 *db, const char *text)
{
    const bool was_internal = db->internal;
    sdb_status status;

    db->internal = true;
    status = sdb_sql_exec(db->sql, text, NULL, NULL);
    db->internal = was_internal;
    return status;
}

static int begin_concurrent(sqlite3 *db, bool is_serializable)
{
    const char *text = is_serializable ? "BEGIN ISOLATION LEVEL SERIALIZABLE" : "BEGIN";
    struct wait_scope waits;
    int code;

    if (!sqlite3_get_autocommit(db))
        return shim_fail(db, SQLITE_ERROR, "cannot start a transaction within a transaction");
    if (db->database->copy_stamp && shim_refresh_copy(db) != SQLITE_OK) return db->code;
    shim_waits_begin(db, &waits);
    code = shim_note(db, control_txn(db, text));
    shim_waits_end(&waits);
    db->is_concurrent = code == SQLITE_OK;
    return code;
}

int bridge_begin_concurrent(sqlite3 *db, bool is_serializable)
{
    struct reader_scope scope;
    int code;

    if (!db->reader) return begin_concurrent(db, is_serializable);
    shim_lock(db); /* against shim_readers_evict */
    code = shim_reader_begin(db, &scope);
    if (code == SQLITE_OK)
        code = shim_reader_end(db, &scope, begin_concurrent(db, is_serializable));
    shim_unlock(db);
    return code;
}

void bridge_request_priority(unsigned conflicts, uint32_t longest_ms)
{
    sdb__contention_request(&(struct contention){conflicts, .longest_ns = longest_ms * SDB_MS_NS});
}

static int run_call(sqlite3 *db, sdb_txn *txn, struct bridged_call *call)
{
    const struct bridge_scope scope = {db->database->db, db->sql, txn};

    db->steps++;
    call->status = call->fn(&scope, call->context);
    db->steps--;
    if (call->status >= SDB_OK) return SQLITE_OK;
    return shim_fail(db, shim_note(db, call->status), sdb_errmsg());
}

static int run_reading_call(sqlite3 *db, bool needs_txn, struct bridged_call *call)
{
    int code = shim_txn_read(db);
    sdb_txn *txn = sdb_sql_txn(db->sql);

    if (code != SQLITE_OK) return code;
    if (txn || !needs_txn) return run_call(db, txn, call);
    code = shim_note(db, sdb_txn_begin(db->database->db, SDB_TXN_READ, &txn));
    if (code == SQLITE_OK) code = run_call(db, txn, call);
    sdb_txn_abort(txn);
    return code;
}

/* The transaction is SQL's, so that PRAGMA synchronous and data_version apply to it. */
static int run_and_commit(sqlite3 *db, struct bridged_call *call)
{
    int code = shim_note(db, control_txn(db, "BEGIN"));

    if (code != SQLITE_OK) return code;
    code = run_call(db, sdb_sql_txn(db->sql), call);
    if (call->status == SDB_OK) code = shim_note(db, control_txn(db, "COMMIT"));
    if (sdb_sql_txn(db->sql)) (void)control_txn(db, "ROLLBACK");
    return code;
}

static int run_writing_call(sqlite3 *db, bool needs_txn, struct bridged_call *call)
{
    const bool commits = needs_txn && sqlite3_get_autocommit(db);
    int code;

    if (db->readonly) return shim_fail(db, SQLITE_READONLY, sqlite3_errstr(SQLITE_READONLY));
    if (sdb_sql_is_query_only(db->sql))
        return shim_fail(db, SQLITE_READONLY, "attempt to write a readonly database; set PRAGMA "
                         "query_only = OFF to allow writes");
    if (commits) { /* first without the write lock, so that threads share their syncs */
        db->own.has_changes = true;
        code = shim_txn_join_committers(db);
        if (code == SQLITE_OK) code = run_and_commit(db, call);
        shim_txn_after(db, code == SQLITE_OK);
        if (code != SQLITE_BUSY_SNAPSHOT) return code;
    }
    code = shim_txn_enter(db, true, "main");
    if (code == SQLITE_OK)
        code = commits ? run_and_commit(db, call) : run_call(db, sdb_sql_txn(db->sql), call);
    shim_txn_after(db, code == SQLITE_OK);
    return code;
}

static int run_reader_call(sqlite3 *reader, bool needs_txn, struct bridged_call *call)
{
    struct reader_scope scope;
    int code;

    shim_lock(reader); /* against shim_readers_evict */
    code = shim_reader_begin(reader, &scope);
    if (code == SQLITE_OK)
        code = shim_reader_end(reader, &scope, run_reading_call(reader, needs_txn, call));
    shim_unlock(reader);
    return code;
}

int bridge_call(sqlite3 *db, enum bridge_use use, bridge_fn fn, void *context,
                sdb_status *out_status)
{
    struct bridged_call call = {fn, context, SDB_OK};
    struct wait_scope waits;
    int code = bridge_check_unlocked(db);

    if (code != SQLITE_OK) return code;
    shim_waits_begin(db, &waits);
    if (use == BRIDGE_READ || use == BRIDGE_READ_TXN)
        code = (db->reader ? run_reader_call : run_reading_call)(db, use == BRIDGE_READ_TXN, &call);
    else if (db->reader)
        code = shim_needs_main(db);
    else
        code = run_writing_call(db, use == BRIDGE_WRITE_TXN, &call);
    shim_waits_end(&waits);
    if (code == SQLITE_OK) *out_status = call.status;
    return code;
}

void bridge_expect_abrupt_exit(void)
{
    shim_expect_abrupt_exit();
}

/* For a database that was opened with sdb_no_log=1. */
static bool must_sync(const sqlite3 *db, const struct hold *hold)
{
    return !hold->has_lost_commits && !(hold == &db->own && db->readonly) &&
           sdb__db_options(hold->database->db)->durability == SDB_DURABILITY_NONE;
}

int bridge_sync_before_close(sqlite3 *db)
{
    int code = SQLITE_OK;

    if (!db || db->is_private || shim_is_inherited(db)) return SQLITE_OK;
    shim_lock(db);
    for (struct hold *hold = db->holds; hold && code == SQLITE_OK; hold = hold->next) {
        const sdb_status status = must_sync(db, hold) ? sdb_sync(hold->database->db) : SDB_OK;

        if (status == SDB_OK) continue;
        hold->has_lost_commits = status != SDB_FULL && status != SDB_NOMEM;
        code = shim_note(db, status);
    }
    shim_unlock(db);
    return code;
}
