/* SPDX-License-Identifier: Apache-2.0 */
/* shim_config.c: sqlite3_db_config, sqlite3_db_status, sqlite3_file_control, and WAL settings. */
#include <limits.h>
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/shim.h"

/* ---- sqlite3_db_config -------------------------------------------------------------------- */

enum {
    CONFIG_LOOKASIDE = 1001, CONFIG_FOREIGN_KEYS, CONFIG_TRIGGERS, CONFIG_FTS3_TOKENIZER,
    CONFIG_LOAD_EXTENSION, CONFIG_NO_CHECKPOINT_ON_CLOSE, CONFIG_STABLE_PLANS, CONFIG_TRIGGER_PLANS,
    CONFIG_RESET_DATABASE, CONFIG_DEFENSIVE, CONFIG_WRITABLE_SCHEMA, CONFIG_LEGACY_ALTER_TABLE,
    CONFIG_DQS_DML, CONFIG_DQS_DDL, CONFIG_VIEWS, CONFIG_LEGACY_FILE_FORMAT, CONFIG_TRUSTED_SCHEMA,
    CONFIG_STMT_SCANSTATUS, CONFIG_REVERSE_SCANORDER, CONFIG_ATTACH_CREATE, CONFIG_ATTACH_WRITE,
    CONFIG_COMMENTS, CONFIG_FP_DIGITS
};

/* These return the option's state after the call, or -1 after an error. */
static int switch_pragma(sqlite3 *db, const char *name, int on)
{
    sqlite3_int64 state;

    if (on >= 0 && shim_run_internal(db, NULL, "PRAGMA %s = %d", name, on != 0) != SQLITE_OK)
        return -1;
    return shim_run_internal(db, &state, "PRAGMA %s", name) == SQLITE_OK ? state != 0 : -1;
}

/* Only SQLite's default is supported. A number outside of SQLite's range only asks. */
static int set_fp_digits(sqlite3 *db, int digits)
{
    enum { DIGITS_MIN = 4, DIGITS_DEFAULT = 17, DIGITS_MAX = 23 };

    if (digits < DIGITS_MIN || digits > DIGITS_MAX || digits == DIGITS_DEFAULT)
        return DIGITS_DEFAULT;
    (void)shim_failf(db, SQLITE_ERROR, "SQLITE_DBCONFIG_FP_DIGITS supports only 17 digits, got %d; "
                     "use format('%%!.%dg', x)", digits, digits);
    return -1;
}

static unsigned option_bit(int what)
{
    return 1u << (what - CONFIG_LOOKASIDE);
}

/* An option that is kept in db->toggled. */
static int switch_stored(sqlite3 *db, int what, int on, bool by_default)
{
    const unsigned bit = option_bit(what);

    if (on >= 0) db->toggled = (on > 0) != by_default ? db->toggled | bit : db->toggled & ~bit;
    return db->toggled & bit ? !by_default : by_default;
}

static int switch_option(sqlite3 *db, int what, int on)
{
    switch (what) {
    case CONFIG_FOREIGN_KEYS: return switch_pragma(db, "foreign_keys", on);
    case CONFIG_WRITABLE_SCHEMA: return switch_pragma(db, "writable_schema", on);
    case CONFIG_LEGACY_ALTER_TABLE: return switch_pragma(db, "legacy_alter_table", on);
    case CONFIG_TRIGGERS: return sdb_sql_feature(db->sql, SDB_FEATURE_TRIGGERS, on);
    case CONFIG_VIEWS: return sdb_sql_feature(db->sql, SDB_FEATURE_VIEWS, on);
    case CONFIG_DQS_DML: return sdb_sql_feature(db->sql, SDB_FEATURE_QUOTED_STRINGS, on);
    case CONFIG_TRUSTED_SCHEMA: return sdb_sql_feature(db->sql, SDB_FEATURE_TRUSTED_SCHEMA, on);
    case CONFIG_REVERSE_SCANORDER: return switch_pragma(db, "reverse_unordered_selects", on);
    case CONFIG_COMMENTS: return sdb_sql_feature(db->sql, SDB_FEATURE_COMMENTS, on);
    case CONFIG_FP_DIGITS: return set_fp_digits(db, on);
    case CONFIG_ATTACH_CREATE:
    case CONFIG_ATTACH_WRITE: return switch_stored(db, what, on, true);
    case CONFIG_DEFENSIVE:
        return !sdb_sql_feature(db->sql, SDB_FEATURE_SCHEMA_WRITES, on < 0 ? on : !on);
    case CONFIG_LOAD_EXTENSION:
        if (on >= 0) db->loads_extensions = on != 0;
        return db->loads_extensions;
    case CONFIG_RESET_DATABASE:
        if (on <= 0) return 0;
        (void)shim_fail(db, SQLITE_ERROR, "SQLITE_DBCONFIG_RESET_DATABASE is not supported");
        return -1;
    default: return switch_stored(db, what, on, what == CONFIG_DQS_DDL);
    }
}

int shim_attach_flags(const sqlite3 *db)
{
    if (db->stepping && db->stepping->kind == KIND_COPY) return db->flags;
    if (db->toggled & option_bit(CONFIG_ATTACH_WRITE))
        return (db->flags & ~(SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE)) | SQLITE_OPEN_READONLY;
    return db->toggled & option_bit(CONFIG_ATTACH_CREATE) ? db->flags & ~SQLITE_OPEN_CREATE
                                                          : db->flags;
}

int sqlite3_db_config(sqlite3 *db, int what, ...)
{
    int on, *out, state;
    va_list list;

    if (shim_refuses(db) || !db->sql) return SQLITE_MISUSE;
    if (what == CONFIG_LOOKASIDE) return SQLITE_OK;
    if (what < CONFIG_FOREIGN_KEYS || what > CONFIG_FP_DIGITS)
        return shim_fail(db, SQLITE_ERROR, "unsupported sqlite3_db_config option");
    va_start(list, what);
    on = va_arg(list, int);
    out = va_arg(list, int *);
    va_end(list);
    shim_lock(db);
    state = switch_option(db, what, on);
    shim_unlock(db);
    if (state < 0) return shim_code(db);
    if (out) *out = state;
    return SQLITE_OK;
}

/* ---- sqlite3_db_status -------------------------------------------------------------------- */

enum { STATUS_CACHE = 1, STATUS_DEFERRED_FKS = 10, STATUS_CACHE_SHARED, STATUS_TEMPBUF_SPILL = 13 };

int sqlite3_db_status64(sqlite3 *db, int what, sqlite3_int64 *now, sqlite3_int64 *most, int reset)
{
    sdb_stats stats = {.size = sizeof stats};
    sdb_status status = SDB_OK;
    int code;

    *now = *most = 0;
    if (shim_refuses(db) || !db->sql) return SQLITE_MISUSE;
    if (what < 0 || what > STATUS_TEMPBUF_SPILL) return SQLITE_ERROR;
    shim_lock(db);
    if (what == STATUS_CACHE || what == STATUS_CACHE_SHARED) {
        status = sdb_stat(db->database->db, &stats);
        *now = (sqlite3_int64)stats.cache_bytes;
    } else if (what == STATUS_TEMPBUF_SPILL) {
        status = sdb_stat(db->database->db, &stats);
        if (stats.spilled_bytes > db->spilled_at_reset)
            *now = (sqlite3_int64)(stats.spilled_bytes - db->spilled_at_reset);
        if (reset && status == SDB_OK) db->spilled_at_reset = stats.spilled_bytes;
    } else if (what == STATUS_DEFERRED_FKS) {
        status = sdb_sql_check_foreign_keys(db->sql);
        *now = status == SDB_CONSTRAINT;
    }
    code = status == SDB_OK || status == SDB_CONSTRAINT ? SQLITE_OK : shim_note(db, status);
    shim_unlock(db);
    return code;
}

int sqlite3_db_status(sqlite3 *db, int what, int *now, int *most, int reset)
{
    sqlite3_int64 wide_now, wide_most;
    const int code = sqlite3_db_status64(db, what, &wide_now, &wide_most, reset);

    *now = wide_now < INT_MAX ? (int)wide_now : INT_MAX;
    *most = wide_most < INT_MAX ? (int)wide_most : INT_MAX;
    return code;
}

/* ---- sqlite3_file_control ----------------------------------------------------------------- */

enum {
    FCNTL_LAST_ERRNO = 4, FCNTL_SIZE_HINT, FCNTL_CHUNK_SIZE, FCNTL_PERSIST_WAL = 10,
    FCNTL_VFSNAME = 12, FCNTL_TEMPFILENAME = 16, FCNTL_HAS_MOVED = 20, FCNTL_VFS_POINTER = 27,
    FCNTL_DATA_VERSION = 35
};

static int name_temporary(char **out)
{
    sqlite3_uint64 random;

    sqlite3_randomness(sizeof random, &random);
    *out = sqlite3_mprintf("%s/sdb-%llx", shim_temporary_folder(), random);
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

/* Unlike the pragma, this also changes with the connection's own commits. */
static int read_data_version(sqlite3 *db, const char *schema, struct database *d, unsigned *out)
{
    sqlite3_int64 others;
    const int code = shim_run_internal(db, &others, "PRAGMA \"%w\".data_version", schema);

    (void)pthread_mutex_lock(&d->mutex);
    *out = (unsigned)((uint64_t)others + d->commits);
    (void)pthread_mutex_unlock(&d->mutex);
    return code;
}

static int control(sqlite3 *db, const char *schema, int what, void *argument)
{
    struct database *d = shim_database_named(db, schema);

    if (sqlite3_db_readonly(db, schema) < 0) return SQLITE_ERROR;
    if (what == FCNTL_VFS_POINTER) {
        *(sqlite3_vfs **)argument = db->vfs;
        return SQLITE_OK;
    }
    if (d && what == FCNTL_DATA_VERSION) return read_data_version(db, schema, d, argument);
    if (!d || !*sqlite3_db_filename(db, schema)) return SQLITE_NOTFOUND; /* it has no file */
    switch (what) {
    case FCNTL_SIZE_HINT:
    case FCNTL_CHUNK_SIZE: return SQLITE_OK; /* hints */
    case FCNTL_LAST_ERRNO: *(int *)argument = db->system_error; return SQLITE_OK;
    case FCNTL_HAS_MOVED: *(int *)argument = shim_has_moved(d); return SQLITE_OK;
    case FCNTL_TEMPFILENAME: return name_temporary(argument);
    case FCNTL_VFSNAME:
        *(char **)argument = sqlite3_mprintf("%s", db->vfs->name);
        return *(char **)argument ? SQLITE_OK : SQLITE_NOMEM;
    case FCNTL_PERSIST_WAL: /* readers never need the log of a closed database */
        if (*(int *)argument < 0) *(int *)argument = 0;
        return SQLITE_OK;
    default: return SQLITE_NOTFOUND;
    }
}

int sqlite3_file_control(sqlite3 *db, const char *schema, int what, void *argument)
{
    int code;

    if (shim_refuses(db) || !db->sql) return SQLITE_MISUSE;
    shim_lock(db);
    code = control(db, schema ? schema : "main", what, argument);
    shim_unlock(db);
    return code;
}

/* ---- SQLite's pager and WAL, which sdb replaces ------------------------------------------- */

int sqlite3_wal_autocheckpoint(sqlite3 *db, int frames)
{
    (void)frames;
    (void)sqlite3_wal_hook(db, NULL, NULL);
    return SQLITE_OK;
}

/* Uncommitted changes are not in the page cache. */
int sqlite3_db_cacheflush(sqlite3 *db)
{
    return shim_refuses(db) ? SQLITE_MISUSE : SQLITE_OK;
}

/* There is no auto-vacuum, so the callback is not needed from the start. */
int sqlite3_autovacuum_pages(sqlite3 *db,
                             unsigned (*fn)(void *, const char *, unsigned, unsigned, unsigned),
                             void *context, sqlite3_free_fn done)
{
    (void)fn;
    if (done) done(context);
    return shim_refuses(db) ? SQLITE_MISUSE : SQLITE_OK;
}

/* There are no table locks, so a connection is never blocked in this way and is told at once. */
int sqlite3_unlock_notify(sqlite3 *db, void (*fn)(void **, int), void *context)
{
    if (shim_refuses(db)) return SQLITE_MISUSE;
    if (fn) fn(&context, 1);
    return SQLITE_OK;
}
