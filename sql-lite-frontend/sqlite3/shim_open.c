/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_open.c: connections opened and closed.
 *
 * Idea: sdb has one handle of a file in a process, SQLite any number of connections: those of one
 *   file share a handle, which is closed with the last of them.
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "sql-lite-frontend/sqlite3/shim.h"

/* PRAGMA cache_size may ask for so much: there are addresses for a thousand such databases. */
#define CACHE_MOST_BYTES (UINT64_C(64) << 30)

static pthread_mutex_t databases_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct database *databases;

/* Where a database is, as sqlite3_open_v2 was told. */
struct place {
    char *name; /* with its options (shim_uri.c) */
    bool memory, joined, readonly, must_exist;
};

/* ---- names -------------------------------------------------------------------------------- */

/* "mode=ro": false: nobody knows this mode. */
static bool take_option(struct place *place, const char *name, const char *value)
{
    if (strcmp(name, "cache") == 0) place->joined = strcmp(value, "shared") == 0;
    if (strcmp(name, "immutable") == 0) place->readonly |= *value == '1';
    if (strcmp(name, "mode") != 0) return true;
    if (strcmp(value, "ro") == 0) place->readonly = place->must_exist = true;
    else if (strcmp(value, "rw") == 0) place->must_exist = true;
    else if (strcmp(value, "memory") == 0) place->memory = true;
    else return strcmp(value, "rwc") == 0;
    return true;
}

/* file:[//host]/path?option=value&…#… (sqlite.org/uri) */
static int read_uri(sqlite3 *db, const char *at, struct place *place)
{
    at += strlen("file:");
    if (strncmp(at, "//", 2) == 0) {
        at += 2;
        if (strncmp(at, "localhost/", 10) == 0) at += 9;
        if (*at != '/') return shim_fail(db, SQLITE_ERROR, "invalid uri authority");
    }
    place->name = shim_uri_read(at);
    if (!place->name) return shim_note(db, SDB_NOMEM);
    for (at = shim_behind(place->name); *at; at = shim_behind(shim_behind(at)))
        if (!take_option(place, at, shim_behind(at))) {
            char message[200];

            (void)sqlite3_snprintf(sizeof message, message, "no such %s mode: %s",
                                   strcmp(at, "mode") == 0 ? "access" : at, shim_behind(at));
            return shim_fail(db, SQLITE_ERROR, message);
        }
    return SQLITE_OK;
}

static int read_place(sqlite3 *db, const char *name, int flags, struct place *place)
{
    int code = SQLITE_OK;

    *place = (struct place){.readonly = flags & SQLITE_OPEN_READONLY,
                            .must_exist = !(flags & SQLITE_OPEN_CREATE),
                            .memory = flags & SQLITE_OPEN_MEMORY};
    if (!name) name = "";
    if (flags & SQLITE_OPEN_URI && strncmp(name, "file:", 5) == 0) {
        code = read_uri(db, name, place);
    } else {
        place->name = shim_uri_name(name, NULL);
        if (!place->name) code = shim_note(db, SDB_NOMEM);
    }
    if (code == SQLITE_OK && (!*place->name || strcmp(place->name, ":memory:") == 0))
        place->memory = true;
    if (place->memory) place->readonly = false;
    return code;
}

/* ---- handles ------------------------------------------------------------------------------ */

/* The child shares none of the parent's handles. */
void shim_databases_after_fork(void)
{
    (void)pthread_mutex_init(&databases_mutex, NULL);
    databases = NULL;
}

static void free_database(struct database *d)
{
    /* After a fork, the parent's threads may appear to be waiting on these. */
    if (d->process == getpid()) {
        (void)sdb_close(d->db);
        if (d->temporary) (void)unlink(d->temporary);
        (void)pthread_mutex_destroy(&d->mutex);
        (void)pthread_cond_destroy(&d->freed);
    }
    free(d->temporary);
    free(d->name);
    free(d);
}

static struct database *new_database(void)
{
    struct database *d = shim_new(sizeof *d);
    pthread_condattr_t how;

    if (!d) return NULL;
    (void)pthread_mutex_init(&d->mutex, NULL);
    (void)pthread_condattr_init(&how);
    (void)pthread_condattr_setclock(&how, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&d->freed, &how);
    (void)pthread_condattr_destroy(&how);
    d->uses = 1;
    d->process = getpid();
    return d;
}

/* What a failure to open is called: SQLite's words, then sdb's, which say why. */
static int note_open(sqlite3 *db, sdb_status status)
{
    int code = shim_note(db, status);
    const bool is_full = status == SDB_FULL && sdb_errno() != EFBIG; /* EFBIG: RLIMIT_FSIZE */
    char why[sizeof db->message];

    if (status == SDB_OK || status == SDB_NOMEM) return code;
    if (status == SDB_INVALID && strstr(db->message, "not an sdb database")) code = SQLITE_NOTADB;
    else if (status != SDB_BUSY && status != SDB_CORRUPT && !is_full) code = SQLITE_CANTOPEN;
    db->system_error = sdb_errno();
    (void)sqlite3_snprintf(sizeof why, why, "%s: %s", sqlite3_errstr(code), sdb_errmsg());
    return shim_fail(db, code, why);
}

static int open_database(sqlite3 *db, const struct place *place, const char *path,
                         struct database **out)
{
    sdb_options options = SDB_OPTIONS_INIT;
    struct database *d = new_database();
    struct stat about;
    int code;

    if (!d) return shim_note(db, SDB_NOMEM);
    /* many are opened for a moment, which needs no threads */
    if (place->memory) options.flags = SDB_OPEN_NO_THREADS;
    if (!place->memory) options.cache_most_bytes = CACHE_MOST_BYTES;
    if (!place->memory) options.flags = SDB_OPEN_READONLY_FALLBACK | SDB_OPEN_EMPTY_OK;
    if (place->must_exist && !place->memory) options.flags |= SDB_OPEN_MUST_EXIST;
    /*
     * A read-only connection normally opens a writable handle, which writers can then share. But
     * that would initialize an empty file.
     */
    d->for_readers = place->readonly && stat(path, &about) == 0 && about.st_size == 0;
    if (d->for_readers) options.flags = SDB_OPEN_READONLY | SDB_OPEN_EMPTY_OK;
    code = note_open(db, sdb_open(place->memory ? ":memory:" : path, &options, &d->db));
    d->readonly = code == SQLITE_OK && sdb_is_readonly(d->db);
    if (code == SQLITE_OK && !place->memory && stat(path, &about) == 0) {
        d->device = about.st_dev;
        d->file = about.st_ino;
    }
    if (code != SQLITE_OK) {
        free_database(d);
        return code;
    }
    *out = d;
    return SQLITE_OK;
}

/* The name by which others find it: the real path, of a new file, too. NULL: no memory. */
static char *real_name(const struct place *place)
{
    return place->memory ? sqlite3_mprintf("memory:%s", place->name)
                         : shim_resolve_path(place->name);
}

/* May a connection share it that opens the name? */
static bool is_shared(const struct database *d, const struct place *place, const char *name)
{
    return strcmp(d->name, name) == 0 && (!d->for_readers || place->readonly);
}

/* Is there another file by now where its own was, or none? Its log is there still. */
static bool was_replaced(const struct database *d)
{
    struct stat about;

    return stat(d->name, &about) != 0 || about.st_dev != d->device || about.st_ino != d->file;
}

static int join_database(sqlite3 *db, const struct place *place, struct database **out)
{
    char *name = real_name(place);
    struct database *d = databases;
    int code = SQLITE_OK;

    if (!name) return shim_note(db, SDB_NOMEM);
    while (d && !is_shared(d, place, name)) d = d->next;
    if (d && !place->memory && was_replaced(d)) {
        free(name);
        return shim_fail(db, SQLITE_BUSY, "database is locked: the file was deleted or replaced "
                         "while another connection had it open; close that connection first");
    }
    if (d) {
        d->uses++;
        free(name);
    } else {
        code = open_database(db, place, name, &d);
        if (code != SQLITE_OK) {
            free(name);
            return code;
        }
        d->name = name;
        d->next = databases;
        databases = d;
    }
    *out = d;
    return SQLITE_OK;
}

/* The handle of a place: one that others have, too, or a new one. */
static int find_database(sqlite3 *db, const struct place *place, struct database **out)
{
    int code;

    if (place->memory && !place->joined) return open_database(db, place, NULL, out);
    (void)pthread_mutex_lock(&databases_mutex);
    code = join_database(db, place, out);
    (void)pthread_mutex_unlock(&databases_mutex);
    return code;
}

static void leave_database(struct database *d)
{
    struct database **at = &databases;

    (void)pthread_mutex_lock(&databases_mutex);
    if (--d->uses == 0) {
        while (*at && *at != d) at = &(*at)->next;
        if (*at) *at = d->next;
        free_database(d); /* within the lock: who opens the file next finds it closed */
    }
    (void)pthread_mutex_unlock(&databases_mutex);
}

/* What sqlite3_db_filename gives of it: of one in memory an empty name. */
static int name_database(sqlite3 *db, const struct place *place, const struct database *d,
                         char **out)
{
    *out = shim_uri_name(place->memory ? "" : d->name, place->name);
    return *out ? SQLITE_OK : shim_note(db, SDB_NOMEM);
}

/* ---- ATTACH ------------------------------------------------------------------------------- */

/* One that a connection has beside its own. */
struct attached {
    struct attached *next;
    struct database *database;
    char *filename;
    bool readonly;
    struct hold hold;
};

static sdb_status attach(void *context, const char *path, sdb_db **out_db)
{
    sqlite3 *db = context;
    struct attached *a = shim_new(sizeof *a);
    struct place place = {.name = NULL};
    int code = a ? read_place(db, path, db->flags, &place) : shim_note(db, SDB_NOMEM);

    if (code == SQLITE_OK) code = find_database(db, &place, &a->database);
    if (code == SQLITE_OK) code = name_database(db, &place, a->database, &a->filename);
    free(place.name);
    if (code != SQLITE_OK) {
        if (a && a->database) leave_database(a->database);
        free(a);
        if (code == SQLITE_FULL || code == SQLITE_NOMEM ||
            (code == SQLITE_CANTOPEN && shim_exhausted(db->system_error)))
            db->attach_code = code;
        return sdb_call_fail(NULL, code == SQLITE_BUSY ? SDB_BUSY : SDB_INVALID, db->message);
    }
    a->readonly = place.readonly || a->database->readonly;
    a->next = db->attached;
    db->attached = a;
    if (!a->readonly) shim_txn_join(db, &a->hold, a->database);
    *out_db = a->database->db;
    return SDB_OK;
}

/* NULL: it is the main database, or the temporary one. */
static const struct attached *attached_as(const sqlite3 *db, const sdb_db *handle)
{
    const struct attached *a = db->attached;

    while (a && a->database->db != handle) a = a->next;
    return a;
}

static int reads_only(void *db, const sdb_db *handle)
{
    return attached_as(db, handle)->readonly;
}

static void detach(void *context, sdb_db *of)
{
    struct attached **at = &((sqlite3 *)context)->attached, *a;

    while ((*at)->database->db != of) at = &(*at)->next;
    a = *at;
    *at = a->next;
    shim_txn_leave(context, &a->hold);
    leave_database(a->database);
    free(a->filename);
    free(a);
}

const char *sqlite3_db_name(sqlite3 *db, int number)
{
    const char *name;

    if (!db || !db->sql || number < 0) return NULL;
    shim_lock(db);
    name = sdb_sql_database(db->sql, (unsigned)number, NULL);
    shim_unlock(db);
    return name;
}

/* The number of a database (NULL: of the main one), or -1; *out as attached_as has it. */
static int find_schema(const sqlite3 *db, const char *schema, const struct attached **out)
{
    const char *name;
    sdb_db *handle;

    for (int i = 0; (name = sdb_sql_database(db->sql, (unsigned)i, &handle)); i++) {
        if (schema && sqlite3_stricmp(name, schema) != 0) continue;
        *out = attached_as(db, handle);
        return i;
    }
    return -1;
}

static const char *filename_of(const sqlite3 *db, const char *schema)
{
    static const char nameless[2]; /* and without options */
    const struct attached *a;
    int number = find_schema(db, schema, &a);

    if (number < 0) return NULL;
    return a ? a->filename : !number && db->filename ? db->filename : nameless;
}

int sqlite3_db_readonly(sqlite3 *db, const char *schema)
{
    const struct attached *a;
    int number, answer = -1;

    if (!db || !db->sql) return -1;
    shim_lock(db);
    number = find_schema(db, schema, &a);
    if (number >= 0) answer = db->readonly || (a ? a->readonly : !number && db->database->readonly);
    shim_unlock(db);
    return answer;
}

const char *sqlite3_db_filename(sqlite3 *db, const char *schema)
{
    const char *name;

    if (!db || !db->sql) return NULL;
    shim_lock(db);
    name = filename_of(db, schema);
    shim_unlock(db);
    return name;
}

/* ---- connections -------------------------------------------------------------------------- */

static int busy_timeout(void *context, int ms)
{
    sqlite3 *db = context;

    if (ms >= 0) (void)sqlite3_busy_timeout(db, ms);
    return db->busy_ms;
}

static int open_sql(sqlite3 *db, const struct database *database, sdb_sql **out)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_status status;

    options.attach = attach;
    options.detach = detach;
    options.reads_only = reads_only;
    options.busy_timeout = busy_timeout;
    options.context = db;
    status = sdb_sql_open(database->db, &options, out);
    if (status == SDB_OK) shim_watch(db, *out);
    return shim_note(db, status);
}

static int open_connection(sqlite3 *db, const char *name, int flags)
{
    struct place place;
    int code = read_place(db, name, flags, &place);

    if (code == SQLITE_OK) code = find_database(db, &place, &db->database);
    if (code == SQLITE_OK) code = name_database(db, &place, db->database, &db->filename);
    db->flags = flags;
    db->readonly = place.readonly || flags & SQLITE_OPEN_READONLY;
    free(place.name);
    if (code == SQLITE_OK) shim_txn_join(db, &db->own, db->database);
    if (code == SQLITE_OK) code = open_sql(db, db->database, &db->sql);
    return code == SQLITE_OK ? shim_start_extensions(db) : code;
}

void shim_init_mutex(sqlite3 *db)
{
    pthread_mutexattr_t how;

    (void)pthread_mutexattr_init(&how);
    (void)pthread_mutexattr_settype(&how, PTHREAD_MUTEX_RECURSIVE);
    (void)pthread_mutex_init(&db->mutex, &how);
    (void)pthread_mutexattr_destroy(&how);
}

static sqlite3 *new_connection(void)
{
    sqlite3 *db = shim_new(sizeof *db);

    if (!db) return NULL;
    shim_init_mutex(db);
    atomic_init(&db->forks, shim_forks);
    db->wrong_at = -1;
    db->instructions = INSTRUCTIONS_MOST;
    return db;
}

int shim_open_private(sqlite3 *db, sqlite3 **out)
{
    sqlite3 *own = new_connection();
    int code;

    if (!own) return shim_note(db, SDB_NOMEM);
    own->principal = db;
    own->database = db->database;
    own->readonly = db->readonly;
    own->extended = db->extended;
    own->busy_ms = db->busy_ms;
    own->busy = db->busy;
    own->busy_context = db->busy_context;
    (void)pthread_mutex_lock(&databases_mutex);
    own->database->uses++;
    (void)pthread_mutex_unlock(&databases_mutex);
    shim_txn_join(own, &own->own, own->database);
    code = open_sql(own, own->database, &own->sql);
    code = code == SQLITE_OK ? shim_pass_limits(db, own->sql) : shim_fail(db, code, own->message);
    if (code == SQLITE_OK)
        *out = own;
    else
        (void)sqlite3_close(own);
    return code;
}

int sqlite3_open_v2(const char *name, sqlite3 **out, int flags, const char *vfs)
{
    sqlite3 *db;

    if (!out) return SQLITE_MISUSE;
    *out = db = new_connection();
    if (!db) return SQLITE_NOMEM;
    if (vfs && strncmp(vfs, "unix", 4) != 0) {
        char message[200];

        (void)sqlite3_snprintf(sizeof message, message, "no such vfs: %s", vfs);
        (void)shim_fail(db, SQLITE_ERROR, message);
        return SQLITE_ERROR;
    }
    if (open_connection(db, name, flags) != SQLITE_OK) sqlite3_log(db->code, "%s", db->message);
    return shim_code(db);
}

int sqlite3_open(const char *name, sqlite3 **out)
{
    return sqlite3_open_v2(name, out, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, NULL);
}

/* Ends what a connection has of its database. */
static void leave(sqlite3 *db)
{
    sdb_sql_close(db->sql);
    db->sql = NULL;
    sqlite3_free(db->pending);
    db->pending = NULL;
    free(db->filename);
    db->filename = NULL;
    if (!db->database) return;
    shim_txn_leave(db, &db->own);
    leave_database(db->database);
    db->database = NULL;
}

static void release(sqlite3 *db)
{
    if (db->trace && db->trace_mask & SQLITE_TRACE_CLOSE)
        (void)db->trace(SQLITE_TRACE_CLOSE, db->trace_context, db, NULL);
    db->closing = false; /* a virtual table may still finalize a statement */
    leave(db);
    shim_free_modules(db);
    (void)pthread_mutex_destroy(&db->mutex);
    free(db->wide_message.data);
    free(db);
}

void shim_let_go(sqlite3 *db)
{
    bool last = db->closing && !db->inherited && !db->module_calls && !db->blobs && !db->backups;

    if (last) shim_disconnect_tables(db);
    last = last && !db->stmts;
    shim_unlock(db);
    if (last) release(db);
}

/* Prepares the connection's statements for another; what fails has changed nothing. */
static int move_statements(sqlite3 *db, sdb_sql *to)
{
    sqlite3_stmt *const first = db->stmts; /* virtual tables may add theirs before it */
    sdb_stmt **moved;
    unsigned count = 0;
    sdb_status status = SDB_OK;

    for (const sqlite3_stmt *s = first; s; s = s->next) count++;
    moved = shim_new((count + 1) * sizeof *moved);
    if (!moved) return shim_note(db, SDB_NOMEM);
    count = 0;
    for (const sqlite3_stmt *s = first; s && status == SDB_OK; s = s->next)
        status = sdb_stmt_prepare(to, s->text, SDB_SQL_WHOLE, &moved[count++], NULL);
    count = 0;
    for (sqlite3_stmt *s = first; s; s = s->next, count++) {
        sdb_stmt_free(status == SDB_OK ? s->stmt : moved[count]);
        if (status == SDB_OK) s->stmt = moved[count];
    }
    free(moved);
    return shim_note(db, status);
}

/* Gives `sql` the connection's limits, modules and statements. Closes it if that fails. */
static int take_over(sqlite3 *db, sdb_sql *sql)
{
    sdb_sql *const old = db->sql;
    int code = shim_pass_limits(db, sql);

    sdb_module_close_tables(old);
    db->sql = sql; /* for the statements of xConnect */
    if (code == SQLITE_OK) code = shim_register_modules(db, sql);
    if (code == SQLITE_OK) code = move_statements(db, sql);
    if (code != SQLITE_OK) sdb_sql_close(sql);
    db->sql = old;
    return code;
}

int shim_replace(sqlite3 *db, char *temporary)
{
    const struct place place = {.must_exist = true};
    struct database *d;
    sdb_sql *sql;
    int code = open_database(db, &place, temporary, &d);

    if (code != SQLITE_OK) return code;
    code = open_sql(db, d, &sql);
    if (code == SQLITE_OK) code = take_over(db, sql);
    if (code != SQLITE_OK) {
        free_database(d);
        return code;
    }
    leave(db);
    d->temporary = temporary;
    db->database = d;
    shim_txn_join(db, &db->own, d);
    db->sql = sql;
    db->readonly = false;
    return SQLITE_OK;
}

int sqlite3_close(sqlite3 *db)
{
    if (!db || shim_is_inherited(db)) return SQLITE_OK;
    shim_lock(db);
    shim_disconnect_tables(db);
    shim_unlock(db);
    if (db->stmts || db->blobs)
        return shim_fail(db, SQLITE_BUSY,
                         "unable to close due to unfinalized statements or unfinished backups");
    if (db->backups) return shim_fail(db, SQLITE_BUSY, "unable to close due to unfinalized "
                                      "statements or unfinished backups");
    release(db);
    return SQLITE_OK;
}

int sqlite3_close_v2(sqlite3 *db)
{
    if (!db || shim_is_inherited(db)) return SQLITE_OK;
    shim_lock(db);
    db->closing = true;
    shim_let_go(db);
    return SQLITE_OK;
}
