/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_pool.c: pooled SQL connections, and the policy for what clients may run on them.
 *
 * Three independent guards keep a read token from writing: the authorizer, PRAGMA query_only, and a
 * commit hook. Two keep SQL from files: the authorizer, and a limit of 0 attached databases, which
 * also disables read_csv and its like. The authorizer allows only what it lists, so a new action or
 * PRAGMA of the engine is refused until it is added here.
 */
#include "services/core/sql_pool.h"

#include <assert.h>
#include <sdb/function.h>
#include <sdb/hook.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/text/removed_settings.h"
#include "index/kv/core/cache_size.h"
#include "services/core/log.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/core/sql_scope.h"
#include "sql-lite-frontend/schema/connection.h"

#define IDLE_NS (60 * NET_SECOND)

/* ---- the policy --------------------------------------------------------------------------- */

/* These only report. Their argument names a table or an index, or limits the rows. */
static const char listing_pragmas[] =
    "collation_list, compile_options, foreign_key_check, foreign_key_list, function_list, "
    "index_info, index_list, index_xinfo, integrity_check, module_list, "
    "pragma_list, quick_check, table_engine, table_info, table_list, table_xinfo";
/* These may be read but not set. */
static const char readable_pragmas[] =
    "auto_vacuum, encoding, foreign_keys, freelist_count, journal_mode, "
    "page_count, page_size, schema_version";
/* Setting these is a write like any other. */
static const char stored_pragmas[] = "application_id, defer_foreign_keys, user_version";

static const char needs_write[] = "the token has the read role, which cannot write";
static const char needs_admin[] = "this statement needs the admin role";
static const char prepare_is_last[] = "PREPARE TRANSACTION must be the last statement of a request";

/* A shared connection grants no exceptions for a dump, but the dump's rows may need none. */
static bool is_ignored_pragma(const struct sql_connection *connection, const sdb_access *access)
{
    return !connection->is_interactive && access->action == SDB_PRAGMA && access->what &&
           access->detail && sdb__http_has_token("loading_dump", access->what);
}

static const char *check_pragma(struct sql_connection *connection, const sdb_access *access)
{
    const char *name = access->what ? access->what : "";

    if (sdb__http_has_token(listing_pragmas, name) || is_ignored_pragma(connection, access))
        return NULL;
    /* A removed pragma changes nothing, and its own error points to the changelog. */
    if (sdb__removed_setting_check(name, NULL) != SDB_OK) return NULL;
    /* sdb import of 0.6.0 reads this pragma, which is unknown and thus has no rows. */
    if (sdb__http_has_token("legacy_behaviors", name)) return NULL;
    if (sdb__http_has_token("database_list", name))
        return connection->role < SDB_ROLE_ADMIN ? needs_admin : NULL;
    if (sdb__http_has_token("vacuum, wal_checkpoint", name)) {
        connection->is_maintenance = true;
        return connection->role < SDB_ROLE_ADMIN ? needs_admin : NULL;
    }
    if (sdb__http_has_token("dialect", name)) /* it changes the meaning of all clients' SQL */
        return access->detail && connection->role < SDB_ROLE_ADMIN ? needs_admin : NULL;
    /* An argument that is not a literal is reported as none, so a setting may still change. */
    if (sdb__http_has_token("foreign_keys, defer_foreign_keys, loading_dump", name))
        connection->must_close = true;
    if (connection->is_interactive && sdb__http_has_token("foreign_keys, loading_dump", name))
        return NULL;
    if (sdb__http_has_token(stored_pragmas, name))
        return access->detail && connection->role < SDB_ROLE_WRITE ? needs_write : NULL;
    if (sdb__http_has_token(readable_pragmas, name) && !access->detail) return NULL;
    if (sdb__http_has_token("foreign_keys", name))
        return "PRAGMA foreign_keys cannot be set over the network; add \"foreign_keys\":true or "
               "false to the request, or change the setting sql.foreign_keys";
    return "this PRAGMA is not available over the network, because requests share connections";
}

static const char *set_prepare(struct sql_connection *connection, const char *id)
{
    char *to = connection->prepare;

    if (connection->role < SDB_ROLE_WRITE) return needs_write;
    if (*connection->scope.text) return SQL_SCOPED_PREPARE;
    if (*to) return prepare_is_last;
    to = stpcpy(to, "PREPARE TRANSACTION '");
    /* One byte past the limit is enough for the statement to report it. */
    for (size_t i = 0; id[i] && i <= SDB_PREPARED_ID_MAX; i++) {
        if (id[i] == '\'') *to++ = '\'';
        *to++ = id[i];
    }
    memcpy(to, "'", sizeof "'");
    return NULL;
}

sdb_status sdb__sql_end_with_prepare(struct sql_connection *connection, const char *id)
{
    const char *denial = set_prepare(connection, id);

    return denial ? FAIL(SDB_DENIED, "%s", denial) : SDB_OK;
}

static const char *check_two_phase(struct sql_connection *connection, const sdb_access *access)
{
    if (strcmp(access->what, "PREPARE") == 0) return set_prepare(connection, access->detail);
    connection->finishes_prepared = true;
    return connection->role < SDB_ROLE_WRITE ? needs_write : NULL;
}

/* Returns the reason to refuse, or NULL. */
static const char *check_action(struct sql_connection *connection, const sdb_access *access)
{
    const char *denial =
        *connection->scope.text ? sdb__sql_scope_check_action(connection, access) : NULL;

    if (connection->lacks_scope) return "the token's scope could not be read";
    if (denial) return denial;
    if (*connection->prepare) return prepare_is_last;
    if (connection->is_interactive && access->action == SDB_SAVEPOINT) return NULL;
    if (connection->is_interactive && access->action == SDB_TRANSACTION)
        return access->detail ? "two-phase commit is available only through /v1/sql" : NULL;
    switch (access->action) {
    case SDB_SELECT:
    case SDB_READ:
    case SDB_CALL:
    case SDB_RECURSIVE: return NULL;
    case SDB_PRAGMA: return check_pragma(connection, access);
    case SDB_INSERT:
    case SDB_UPDATE:
    case SDB_DELETE:
    case SDB_CREATE_TABLE:
    case SDB_CREATE_INDEX:
    case SDB_CREATE_VIEW:
    case SDB_CREATE_TRIGGER:
    case SDB_DROP_TABLE:
    case SDB_DROP_INDEX:
    case SDB_DROP_VIEW:
    case SDB_DROP_TRIGGER:
    case SDB_ALTER_TABLE:
    case SDB_ANALYZE:
    case SDB_REINDEX:
    case SDB_SAVEPOINT: return connection->role < SDB_ROLE_WRITE ? needs_write : NULL;
    case SDB_TRANSACTION:
        if (access->detail) return check_two_phase(connection, access);
        return "BEGIN, COMMIT and ROLLBACK are not accepted, because each request is one "
               "transaction; send the statements together";
    case SDB_ATTACH:
    case SDB_DETACH: return "SQL that arrives over the network cannot use the server's files";
    case SDB_CREATE_TEMP_TABLE:
    case SDB_CREATE_TEMP_INDEX:
    case SDB_CREATE_TEMP_VIEW:
    case SDB_CREATE_TEMP_TRIGGER:
        return "temporary objects are not available over the network; use a WITH clause";
    default: return "this statement is not available over the network";
    }
}

static sdb_verdict authorize(void *context, const sdb_access *access)
{
    struct sql_connection *connection = context;
    const char *denial;

    if (connection->is_internal) return SDB_ALLOW;
    denial = check_action(connection, access);
    /* The client's PREPARE TRANSACTION takes effect in sdb__sql_end. */
    if (!denial)
        return *connection->prepare || is_ignored_pragma(connection, access) ? SDB_IGNORE
                                                                             : SDB_ALLOW;
    connection->denial = denial;
    return SDB_DENY;
}

/* A SELECT can write, for example through cypher(). It must then run again in a transaction. */
static int veto_commit(void *context)
{
    struct sql_connection *connection = context;

    if (connection->role < SDB_ROLE_WRITE) {
        connection->denial = needs_write;
        return 1;
    }
    if (!connection->in_transaction && !connection->is_maintenance) {
        connection->needs_transaction = true;
        return 1;
    }
    connection->has_committed = true;
    return 0;
}

/* ---- connections -------------------------------------------------------------------------- */

sdb_status sdb__sql_run(struct sql_connection *connection, const char *text)
{
    sdb_status status;

    connection->is_internal = true;
    status = sdb_sql_exec(connection->sql, text, NULL, NULL);
    connection->is_internal = false;
    return status;
}

/* total_changes() and changes() count from the start of the request. */
static sdb_status total_changes(sdb_call *call)
{
    const struct sql_connection *connection = sdb_call_context(call);

    sdb_give_int(call, sdb_sql_total_changes(connection->sql) - connection->earlier_changes +
                           connection->resumed_total_changes);
    return SDB_OK;
}

static sdb_status last_changes(sdb_call *call)
{
    const struct sql_connection *connection = sdb_call_context(call);
    const bool has_changed = sdb_sql_total_changes(connection->sql) != connection->earlier_changes;

    sdb_give_int(call,
                 has_changed ? sdb_sql_changes(connection->sql) : connection->resumed_changes);
    return SDB_OK;
}

static sdb_status set_up(sdb_server *server, struct sql_connection *connection)
{
    const sdb_server_options *options = &server->parts->options;
    const sdb_function functions[] = {
        {.size = sizeof *functions, .name = "changes", .each = last_changes, .context = connection},
        {.size = sizeof *functions, .name = "total_changes", .each = total_changes,
         .context = connection}};
    sdb_sql_options sql_options = SDB_SQL_OPTIONS_INIT;

    sql_options.memory_bytes = sdb__setting_number(server, "sql.memory");
    sdb__cache_keep_default(server->db); /* one client must not slow the others down */
    TRY(sdb_sql_open(server->db, &sql_options, &connection->sql));
    connection->server = server;
    connection->warnings.allocator = server->allocator;
    sdb_sql_on_warning(connection->sql, sdb__warnings_collect, &connection->warnings);
    if (options->prepare_sql) TRY(options->prepare_sql(options->context, connection->sql));
    TRY(sdb_sql_define(connection->sql, &functions[0]));
    TRY(sdb_sql_define(connection->sql, &functions[1]));
    TRY(sdb__sql_run(connection, "PRAGMA synchronous = OFF; PRAGMA foreign_keys = OFF; "
                                 "PRAGMA query_only = OFF"));
    TRY(sdb_sql_set_limit(connection->sql, SDB_LIMIT_ATTACHED, 0));
    TRY(sdb_sql_set_limit(connection->sql, SDB_LIMIT_VALUE_BYTES, sql_options.memory_bytes));
    connection->guard = (struct use_guard){
        .authorize = authorize, .withhold = sdb__sql_scope_withhold, .context = connection};
    sdb__use_guard_install(connection->sql, &connection->guard);
    sdb_sql_on_commit(connection->sql, veto_commit, connection);
    return SDB_OK;
}

static void close_connection(void *context, void *pooled)
{
    const sdb_server *server = context;
    struct sql_connection *connection = pooled;

    sdb_sql_close(connection->sql);
    sdb__warnings_clear(&connection->warnings);
    sdb__mem_free(server->allocator, connection);
}

static sdb_status open_connection(void *context, void **out_pooled)
{
    sdb_server *server = context;
    struct sql_connection *connection = sdb__mem_zalloc(server->allocator, 1, sizeof *connection);
    sdb_status status;

    if (!connection) return SDB_NOMEM;
    status = set_up(server, connection);
    if (status == SDB_OK)
        *out_pooled = connection;
    else
        close_connection(server, connection);
    return status;
}

sdb_status sdb__sql_set_foreign_keys(struct sql_connection *connection, bool enforce)
{
    if (connection->foreign_keys == enforce) return SDB_OK;
    TRY(sdb__sql_run(connection, enforce ? "PRAGMA foreign_keys = ON" : "PRAGMA foreign_keys = 0"));
    connection->foreign_keys = enforce;
    return SDB_OK;
}

static void apply_connection_scope(struct sql_connection *connection)
{
    if (!connection->guard.check && !*connection->scope.text) return;
    connection->guard.check = *connection->scope.text ? sdb__sql_scope_check_use : NULL;
    sdb__use_guard_install(connection->sql, &connection->guard);
}

sdb_status sdb__sql_restrict(const sdb_server *server, struct sql_connection *connection,
                             struct credential credential)
{
    const sdb_status status = sdb__auth_scope(server, credential, &connection->scope);

    connection->lacks_scope = status != SDB_OK;
    apply_connection_scope(connection);
    return status;
}

void sdb__sql_cache_plans(struct sql_connection *connection)
{
    assert(connection->role == SDB_ROLE_WRITE && !*connection->scope.text);
    connection->guard.caches_plans = true;
}

static sdb_status set_role(struct sql_connection *connection, sdb_role role)
{
    const bool query_only = role < SDB_ROLE_WRITE;

    connection->role = role;
    if (connection->query_only == query_only) return SDB_OK;
    TRY(sdb__sql_run(connection, query_only ? "PRAGMA query_only = 1" : "PRAGMA query_only = 0"));
    connection->query_only = query_only;
    return SDB_OK;
}

sdb_status sdb__sql_forbid_writes(struct sql_connection *connection)
{
    return connection->role > SDB_ROLE_READ ? set_role(connection, SDB_ROLE_READ) : SDB_OK;
}

bool sdb__sql_lacks_role(const struct sql_connection *connection, sdb_status status)
{
    return status == SDB_READONLY ||
           (status < 0 && (connection->denial == needs_write || connection->denial == needs_admin));
}

static sdb_status reset(struct sql_connection *connection, sdb_role role, bool foreign_keys)
{
    connection->guard.caches_plans = false;
    connection->lacks_scope = false;
    *connection->scope.text = '\0';
    apply_connection_scope(connection);
    connection->denial = NULL;
    connection->finishes_prepared = false;
    *connection->prepare = '\0';
    connection->is_maintenance = connection->needs_transaction = connection->has_committed = false;
    connection->earlier_changes = sdb_sql_total_changes(connection->sql);
    if (!MUTANT(server_leaks_last_rowid)) sdb_sql_set_last_rowid(connection->sql, 0);
    TRY(set_role(connection, role));
    return sdb__sql_set_foreign_keys(connection, foreign_keys);
}

sdb_status sdb__sql_take_from(sdb_pool *pool, sdb_role role, bool foreign_keys,
                              struct sql_connection **out_connection)
{
    void *pooled;
    sdb_status status = sdb_pool_take(pool, 0, &pooled);

    if (status == SDB_TIMEOUT)
        return FAIL(SDB_BUSY, "the server is busy: all SQL connections are in use (max_streams)");
    TRY(status);
    status = reset(pooled, role, foreign_keys);
    if (status == SDB_OK)
        *out_connection = pooled;
    else
        sdb_pool_give(pool, pooled, 1);
    return status;
}

void sdb__sql_write_warnings(struct text_writer *out, struct warning_list *warnings)
{
    const char *separator = ",\"warnings\":[";

    if (warnings_are_empty(warnings)) return;
    for (const char *line = NULL; (line = sdb__warnings_next(warnings, line)); separator = ",") {
        write_text(out, separator);
        write_cstring(out, line);
    }
    write_text(out, "]");
    sdb__warnings_clear(warnings);
}

void sdb__sql_give_to(sdb_pool *pool, struct sql_connection *connection)
{
    sdb_db *temporary = NULL;

    for (const char *line = NULL; (line = sdb__warnings_next(&connection->warnings, line));)
        SERVER_LOG(connection->server, LEVEL_WARN, "a statement has a warning",
                   LOG_TEXT("warning", line));
    sdb__warnings_clear(&connection->warnings);
    sdb_sql_on_progress(connection->sql, NULL, NULL);
    (void)sdb_sql_database(connection->sql, 1, &temporary);
    sdb_pool_give(pool, connection,
                  connection->must_close || temporary || sdb_sql_txn(connection->sql));
}

sdb_status sdb__sql_take(sdb_server *server, sdb_role role, struct sql_connection **out_connection)
{
    struct sql_pool *sql = &server->parts->sql;

    TRY(sdb__sql_take_from(sql->pool, role, sql->foreign_keys, out_connection));
    /* Every other connection to such a file enforces them by default. */
    if (!sql->foreign_keys && (*out_connection)->sql->is_standard &&
        !atomic_load(&sql->has_warned_of_foreign_keys) &&
        !atomic_exchange(&sql->has_warned_of_foreign_keys, true))
        SERVER_LOG(server, LEVEL_WARN, "foreign keys are not enforced, although the database is in "
                   "the standard dialect", LOG_TEXT("hint", "set sql.foreign_keys = on"));
    return SDB_OK;
}

void sdb__sql_give(sdb_server *server, struct sql_connection *connection)
{
    sdb__sql_give_to(server->parts->sql.pool, connection);
}

sdb_status sdb__sql_begin(struct sql_connection *connection, bool is_serializable)
{
    *connection->prepare = '\0';
    TRY(sdb__sql_run(connection, is_serializable ? "BEGIN ISOLATION LEVEL SERIALIZABLE" : "BEGIN"));
    connection->in_transaction = true;
    return SDB_OK;
}

sdb_status sdb__sql_end(struct sql_connection *connection, sdb_status status)
{
    const bool prepares = *connection->prepare != '\0';

    if (status == SDB_OK)
        status = sdb__sql_run(connection, prepares ? connection->prepare : "COMMIT");
    connection->has_committed |= prepares;
    if (sdb_sql_txn(connection->sql)) ASIDE(sdb__sql_run(connection, "ROLLBACK"));
    connection->in_transaction = false;
    if (status != SDB_OK) connection->has_committed = false;
    return status;
}

/* ---- the pool ----------------------------------------------------------------------------- */

static void trim_pool(void *context)
{
    sdb_server *server = context;

    (void)!sdb_pool_tend(server->parts->sql.pool); /* it fails only to open, and opens none here */
    sdb__timer_start(server->loop, &server->parts->sql.trim_timer, IDLE_NS);
}

sdb_status sdb__sql_pool_new(sdb_server *server, unsigned size, sdb_pool **out_pool)
{
    sdb_pool_options options = SDB_POOL_OPTIONS_INIT;

    options.most = size;
    options.idle_ns = IDLE_NS;
    options.open = open_connection;
    options.close = close_connection;
    options.context = server;
    return sdb_pool_new(server->allocator, &options, out_pool);
}

sdb_status sdb__sql_pool_init(sdb_server *server)
{
    struct sql_pool *sql = &server->parts->sql;
    /* A streamed result keeps its connection while it waits for the client. */
    const unsigned size =
        server->parts->jobs.max_threads + (unsigned)sdb__setting_number(server, "max_streams");

    TRY(sdb__sql_pool_new(server, size, &sql->pool));
    sql->foreign_keys = sdb__setting_number(server, "sql.foreign_keys") != 0;
    sql->trim_timer = (struct net_timer){.run = trim_pool, .context = server};
    sdb__timer_start(server->loop, &sql->trim_timer, IDLE_NS);
    return SDB_OK;
}

void sdb__sql_pool_done(sdb_server *server)
{
    sdb_pool_free(server->parts->sql.pool);
}
