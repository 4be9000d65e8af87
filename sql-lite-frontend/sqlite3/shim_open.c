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
#include <sdb/backup.h>
#include <sdb/convert.h>
#include <sdb/locking.h>
#include <sdb/replace.h>
#include <sdb/share.h>

#include "index/kv/core/log_archive.h"
#include "sql-lite-frontend/sqlite3/bridge.h"
#include "sql-lite-frontend/sqlite3/shim_key.h"
#include "engine/platform/os.h"
#include "sql-lite-frontend/schema/file_access.h"
#include "sql-lite-frontend/sqlite3/shim_reader.h"

/* PRAGMA cache_size may ask for so much: there are addresses for a thousand such databases. */
#define CACHE_MOST_BYTES (UINT64_C(64) << 30)

static pthread_mutex_t databases_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct database *databases;
static struct database *unusable; /* the parent's, which the child of a fork() has not adopted */

/* ---- handles ------------------------------------------------------------------------------ */

/* The list is well formed at any moment, even if a thread of the parent held its mutex. */
void shim_databases_after_fork(void)
{
    (void)pthread_mutex_init(&databases_mutex, NULL);
    for (struct database **at = &databases, *d = *at; d; d = *at) {
        if (shim_adopt_database(d)) at = &d->next;
        else *at = d->next;
        if (at == &d->next || !d->uses) continue;
        d->uses++; /* so that it is never freed */
        d->next = unusable;
        unusable = d;
    }
    shim_connections_after_fork();
}

static void free_database(struct database *d)
{
    /* After a fork, the parent's threads may appear to be waiting on these. */
    if (d->forks == shim_forks) {
        sdb_db *second = d->archiver == d->db ? NULL : d->archiver;
        const sdb_status closed = sdb_close(d->db);

        if (closed != SDB_OK) sqlite3_log(SQLITE_IOERR, "%s", sdb_errmsg());
        if (sdb_close(second) != SDB_OK) sqlite3_log(SQLITE_IOERR, "%s", sdb_errmsg());
        if (d->temporary && (!d->scratch_vfs || shim_scratch_end(d, closed)))
            (void)unlink(d->temporary);
        (void)pthread_mutex_destroy(&d->mutex);
        (void)pthread_cond_destroy(&d->freed);
    }
    free(d->lock_reason);
    free(d->temporary);
    free(d->name);
    free(d);
}

static struct database *new_database(void)
{
    static _Atomic uint64_t last_id;
    struct database *d = shim_new(sizeof *d);

    if (!d) return NULL;
    d->id = ++last_id;
    (void)pthread_mutex_init(&d->mutex, NULL);
    (void)sdb__os_cond_init(&d->freed);
    d->uses = 1;
    d->forks = shim_forks;
    return d;
}

static sdb_status open_handle(const struct place *place, const char *path, sdb_options *options,
                              sdb_db **out)
{
    if (place->archive) return shim_open_archived(place, path, options, out);
    const sdb_status status = sdb_open(place->memory ? ":memory:" : path, options, out);
    const int error = status == SDB_OK ? 0 : sdb_errno();

    if (!place->may_skip_locks || (error != ENOLCK && !os_is_unsupported(error)))
        return status;
    options->flags |= SDB_OPEN_NO_LOCKS | (place->readonly ? SDB_OPEN_READONLY : 0);
    return sdb_open(path, options, out);
}

static int open_database(sqlite3 *db, const struct place *place, const char *path,
                         struct database **out)
{
    sdb_options options = SDB_OPTIONS_INIT;
    struct database *d = new_database();
    struct stat about;
    int code;

    if (!d) return shim_note(db, SDB_NOMEM);
    options.encryption_key = place->key;
    options.backend = place->backend ? place->backend : db->backend;
    /* many are opened for a moment, which needs no threads */
    if (place->memory) options.flags = SDB_OPEN_NO_THREADS;
    if (!place->memory) options.cache_most_bytes = CACHE_MOST_BYTES;
    if (!place->memory) options.flags = SDB_OPEN_READONLY_FALLBACK | SDB_OPEN_EMPTY_OK;
    if (place->must_exist && !place->memory) options.flags |= SDB_OPEN_MUST_EXIST;
    /*
     * A read-only connection normally opens a writable handle, which writers can then share. But
     * that would initialize an empty file.
     */
    d->for_readers = !place->memory && place->readonly && stat(path, &about) == 0 &&
                     about.st_size == 0;
    if (d->for_readers) options.flags = SDB_OPEN_READONLY | SDB_OPEN_EMPTY_OK;
    if (!place->memory) options.flags |= SDB_OPEN_SQLITE_NAMES | shim_sharing_flags(place);
    if (place->skips_log && !place->memory && !place->readonly)
        options.durability = SDB_DURABILITY_NONE;
    code = shim_open_sqlite_file(db, place, path, d);
    if (code == SQLITE_OK && !d->db)
        code = shim_note_open(db, open_handle(place, path, &options, &d->db));
    if (place->archive) d->archiver = d->db;
    d->for_readers |= place->readonly && options.flags & SDB_OPEN_NO_LOCKS;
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
    return place->memory ? sqlite3_mprintf(MEMORY_NAME_PREFIX "%s", place->name)
                         : shim_resolve_path(place->name);
}

/* May a connection share it that opens the name? */
static bool is_shared(const struct database *d, const struct place *place, const char *name)
{
    if (strcmp(d->name, name) != 0 || d->has_moved || sdb_is_inherited(d->db)) return false;
    if (d->copy_stamp)
        return shim_reads_copy(place, name) && d->copy_stamp == shim_file_stamp(name) &&
               sdb_encryption_key_check(d->db, place->key) == SDB_OK;
    return !d->for_readers || place->readonly;
}

bool shim_has_moved(const struct database *d)
{
    struct stat about;

    return stat(d->name, &about) != 0 || about.st_dev != d->device || about.st_ino != d->file;
}

/* As in SQLite, the connections of a deleted or replaced file can still read it. */
static int release_path(sqlite3 *db, struct database *d)
{
    /* A guest has no log of its own. */
    const int code = sdb_share_is_guest(d->db) ? SQLITE_OK
                                               : shim_note_open(db, sdb_release_path(d->db));

    d->has_moved = code == SQLITE_OK;
    return code;
}

static int join_database(sqlite3 *db, const struct place *place, struct database **out)
{
    char *name = real_name(place);
    struct database *d = databases;
    int code = SQLITE_OK;

    if (!name) return shim_note(db, SDB_NOMEM);
    for (const struct database *u = unusable; u && place->memory; u = u->next)
        if (strcmp(u->name, name) == 0)
            code = shim_fail(db, SQLITE_CANTOPEN, "this in-memory database was in use during "
                             "fork(), so the child process cannot open it");
    for (; d && code == SQLITE_OK; d = d->next) {
        if (!is_shared(d, place, name) || sdb_is_overwritten(d->db)) continue;
        if (place->memory || !shim_has_moved(d)) break;
        code = release_path(db, d);
    }
    if (d && code == SQLITE_OK && (!place->memory || place->has_uri_key))
        code = shim_note_open(db, sdb_encryption_key_check(d->db, place->key));
    if (d && code == SQLITE_OK) code = shim_check_log(db, place, d);
    if (code != SQLITE_OK) {
        free(name);
        return code;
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
        atomic_signal_fence(memory_order_release); /* for shim_databases_after_fork */
        databases = d;
    }
    *out = d;
    return SQLITE_OK;
}

/* With a key, shim_write_image has encrypted the file, unless it is empty. */
static sdb_status open_image(const char *path, bool readonly, const sdb_encryption_key *key,
                             sdb_db **out)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status;

    if (key && (!readonly || sdb_file_is_encrypted(path))) options.encryption_key = key;
    if (!sdb_convert_is_sqlite(path)) {
        options.flags = SDB_OPEN_EMPTY_OK | (readonly ? SDB_OPEN_READONLY : SDB_OPEN_MUST_EXIST);
        options.cache_most_bytes = CACHE_MOST_BYTES;
        options.backend = SDB_BACKEND_POSIX;
        status = sdb_open(path, &options, out);
        if (status == SDB_OK) sdb__log_archive_ignore(*out);
        return status;
    }
    if (readonly) return sdb_convert_open(path, NULL, out);
    options.flags = SDB_OPEN_NO_THREADS;
    status = sdb_open(":memory:", &options, out);
    return status == SDB_OK ? sdb_convert_into(path, *out, NULL) : status;
}

/* Takes the file `image`, its path and `name`, also if it fails. */
static int open_fetched(sqlite3 *db, const struct place *place, char *image, char *name,
                        struct database **out)
{
    struct database *d = new_database();
    int code;

    if (d) d->name = name;
    else free(name);
    code = shim_note_open(db, d ? open_image(image, place->readonly, place->key, &d->db)
                                : SDB_NOMEM);
    if (d && code == SQLITE_OK && !place->readonly) {
        d->temporary = image;
        code = shim_scratch_begin(db, place->vfs, d);
    } else {
        (void)unlink(image); /* at once: the VFS may have decrypted it */
        free(image);
        if (d) d->readonly = true;
    }
    if (code == SQLITE_OK) *out = d;
    else if (d) free_database(d);
    return code;
}

/* The handle of a place: one that others have, too, or a new one. */
int shim_find_database(sqlite3 *db, const struct place *place, struct database **out)
{
    char *image, *name;
    int code = shim_vfs_fetch(db, place, &image, &name);

    if (code != SQLITE_OK) return code;
    if (image) return open_fetched(db, place, image, name, out);
    if (place->memory && !place->joined) return open_database(db, place, NULL, out);
    (void)pthread_mutex_lock(&databases_mutex);
    code = join_database(db, place, out);
    (void)pthread_mutex_unlock(&databases_mutex);
    return code;
}

void shim_leave_database(struct database *d)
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
    int code = a ? shim_read_place(db, path, shim_attach_flags(db), NULL, &place)
                 : shim_note(db, SDB_NOMEM);

    place.is_attached = true;
    place.readonly = place.readonly && !place.memory;
    if (code == SQLITE_OK) code = shim_open_attached(db, &place, &a->database);
    if (code == SQLITE_OK) code = name_database(db, &place, a->database, &a->filename);
    free(place.name);
    if (code != SQLITE_OK) {
        if (a && a->database) shim_leave_database(a->database);
        free(a);
        if (code == SQLITE_CANTOPEN && strcmp(db->message, sqlite3_errstr(code)) == 0)
            (void)shim_failf(db, code, "unable to open database: %s", path);
        if (code != SQLITE_PERM) db->attach_code = code;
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
static struct attached *attached_as(const sqlite3 *db, const sdb_db *handle)
{
    struct attached *a = db->attached;

    while (a && a->database->db != handle) a = a->next;
    return a;
}

static int reads_only(void *context, const sdb_db *handle)
{
    const sqlite3 *db = context;
    const struct attached *a = attached_as(db, handle);

    return a ? a->readonly : db->readonly;
}

static void detach(void *context, sdb_db *of)
{
    struct attached **at = &((sqlite3 *)context)->attached, *a;

    while ((*at)->database->db != of) at = &(*at)->next;
    a = *at;
    *at = a->next;
    shim_txn_leave(context, &a->hold);
    shim_leave_database(a->database);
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
static int find_schema(const sqlite3 *db, const char *schema, struct attached **out)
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

struct database *shim_database_named(const sqlite3 *db, const char *schema)
{
    struct attached *a;
    const int number = find_schema(db, schema, &a);

    if (number < 0 || db->database->is_placeholder) return NULL;
    return a ? a->database : number ? NULL : db->database;
}

static const char *filename_of(const sqlite3 *db, const char *schema)
{
    static const char nameless[2]; /* and without options */
    struct attached *a;
    int number = find_schema(db, schema, &a);

    if (number < 0) return NULL;
    return a ? a->filename : !number && db->filename ? db->filename : nameless;
}

int sqlite3_db_readonly(sqlite3 *db, const char *schema)
{
    struct attached *a;
    int number, answer = -1;

    if (!db || !db->sql) return -1;
    shim_lock(db);
    number = find_schema(db, schema, &a);
    if (number >= 0) answer = a ? a->readonly : !number && (db->readonly || db->database->readonly);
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

int shim_connect(sqlite3 *db, struct database *database)
{
    const sdb_sql_options options = {.size = sizeof options, .attach = attach, .detach = detach,
                                     .reads_only = reads_only, .asks_about_main = true,
                                     .busy_timeout = busy_timeout, .context = db};

    db->database = database;
    shim_txn_join(db, &db->own, database);
    if (shim_note(db, sdb_sql_open(database->db, &options, &db->sql)) != SQLITE_OK) return db->code;
    sdb_sql_use_locks(db->sql);
    sdb__sql_set_write_turn(db->sql, shim_txn_write_turn);
    sdb_sql_on_warning(db->sql, shim_warn, db);
    shim_watch(db, db->sql);
    return SQLITE_OK;
}

static int open_connection(sqlite3 *db, const char *name, int flags, const char *vfs)
{
    struct place place;
    int code = shim_read_place(db, name ? name : "", flags, vfs, &place);

    if (place.backend) db->backend = place.backend;
    if (flags & BRIDGE_OPEN_NO_LOG) place.skips_log = true;
    if (code == SQLITE_OK) code = shim_take_uri_key(db, name, &place);
    if (code == SQLITE_OK) code = shim_open_main(db, &place);
    code = shim_open_locked(db, &place, code);
    if (code == SQLITE_OK) code = name_database(db, &place, db->database, &db->filename);
    db->vfs = place.vfs;
    db->flags = flags | (place.skips_log ? BRIDGE_OPEN_NO_LOG : 0);
    db->readonly = place.readonly;
    shim_place_done(&place);
    if (code == SQLITE_OK) code = shim_connect(db, db->database);
    if (code == SQLITE_OK) code = shim_add_carray(db);
    if (code == SQLITE_OK) code = shim_start_extensions(db);
    if (code == SQLITE_OK && !place.memory) shim_connections_add(db);
    return code;
}

int shim_open_private(sqlite3 *db, const char *schema, sqlite3 **out)
{
    struct database *database = shim_database_named(db, schema);
    sqlite3 *own = database ? shim_new_connection() : NULL;
    int code;

    if (!database) return shim_failf(db, SQLITE_ERROR, "unknown database %s", schema);
    if (!own) return shim_note(db, SDB_NOMEM);
    own->principal = db;
    own->is_private = true;
    own->readonly = db->readonly;
    own->backend = db->backend;
    own->extended = db->extended;
    own->busy_ms = db->busy_ms;
    own->busy = db->busy;
    own->busy_context = db->busy_context;
    database->uses++;
    code = shim_connect(own, database);
    if (code == SQLITE_OK) sdb__file_access_inherit(own->sql, db->sql);
    code = code == SQLITE_OK ? shim_pass_limits(db, own->sql) : shim_fail(db, code, own->message);
    if (code == SQLITE_OK)
        *out = own;
    else
        (void)sqlite3_close(own);
    return code;
}

int bridge_open(const char *name, sqlite3 **out, int flags, const char *vfs, const char *backend)
{
    const int access = flags & (SQLITE_OPEN_READONLY | SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE);
    sqlite3 *db;

    if (!out) return SQLITE_MISUSE;
    *out = db = shim_new_connection();
    if (!db) return SQLITE_NOMEM;
    db->extended = flags & SQLITE_OPEN_EXRESCODE;
    if (access != SQLITE_OPEN_READONLY && (access & ~SQLITE_OPEN_CREATE) != SQLITE_OPEN_READWRITE)
        return shim_fail(db, SQLITE_MISUSE, sqlite3_errstr(SQLITE_MISUSE));
    if (shim_take_backend(db, backend, &db->backend) != SQLITE_OK ||
        open_connection(db, name, flags, vfs) != SQLITE_OK)
        sqlite3_log(db->code, "%s", db->message);
    return shim_code(db);
}

int sqlite3_open_v2(const char *name, sqlite3 **out, int flags, const char *vfs)
{
    return bridge_open(name, out, flags & ~BRIDGE_OPEN_NO_LOG, vfs, "auto");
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
    shim_forget_pending(db);
    free(db->filename);
    db->filename = NULL;
    if (!db->database) return;
    shim_txn_leave(db, &db->own);
    shim_leave_database(db->database);
    db->database = NULL;
}

static void release(sqlite3 *db)
{
    shim_connections_remove(db);
    shim_readers_leave(db);
    if (db->trace && db->trace_mask & SQLITE_TRACE_CLOSE)
        (void)db->trace(SQLITE_TRACE_CLOSE, db->trace_context, db, NULL);
    db->closing = false; /* a virtual table may still finalize a statement */
    leave(db);
    sdb_encryption_key_free(db->key);
    free(db->wal_context);
    shim_free_modules(db);
    shim_free_client_data(db);
    shim_unload_extensions(db);
    sdb__warnings_clear(&db->warnings);
    free(db->long_message);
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

/* ---- replacing a database ----------------------------------------------------------------- */

/* These two take over the caller's use of `d` if they succeed. */
static int replace_main(sqlite3 *db, struct database *d)
{
    const int code = shim_note(db, sdb_sql_replace(db->sql, "main", d->db));

    if (code != SQLITE_OK) return code;
    shim_readers_switch(db, d);
    shim_txn_leave(db, &db->own);
    shim_leave_database(db->database);
    db->database = d;
    shim_txn_join(db, &db->own, d);
    return SQLITE_OK;
}

static int replace_attached(sqlite3 *db, const char *schema, struct database *d)
{
    struct attached *a = shim_new(sizeof *a);
    int code;

    if (!a) return shim_note(db, SDB_NOMEM);
    *a = (struct attached){.next = db->attached, .database = d, .readonly = d->readonly,
                           .filename = shim_uri_name("", NULL)};
    db->attached = a;
    code = shim_note(db, a->filename ? sdb_sql_replace(db->sql, schema, d->db) : SDB_NOMEM);
    if (code == SQLITE_OK) {
        if (!a->readonly) shim_txn_join(db, &a->hold, d);
        return code;
    }
    db->attached = a->next;
    free(a->filename);
    free(a);
    return code;
}

int shim_replace(sqlite3 *db, const char *schema, char *temporary, sdb_slice image, bool readonly)
{
    const sdb_options in_memory = {
        .size = sizeof in_memory,
        .flags = SDB_OPEN_NO_THREADS | (readonly ? SDB_OPEN_READONLY : 0)};
    const bool is_main = shim_database_named(db, schema) == db->database;
    const bool was_readonly = db->readonly;
    struct database *d = new_database();
    int code;

    if (!d) return shim_note(db, SDB_NOMEM);
    d->readonly = readonly;
    if (is_main) db->readonly = false;
    code = shim_note_open(db, temporary ? open_image(temporary, readonly, db->key, &d->db)
                                        : sdb_open_image(image, &in_memory, &d->db));
    if (code == SQLITE_OK) code = is_main ? replace_main(db, d) : replace_attached(db, schema, d);
    if (code != SQLITE_OK) {
        db->readonly = was_readonly;
        free_database(d);
        return code;
    }
    d->temporary = temporary;
    if (!is_main) return SQLITE_OK;
    free(db->filename);
    db->filename = NULL;
    return SQLITE_OK;
}

int shim_reopen(sqlite3 *db, const struct place *place)
{
    struct database *d;
    int code = shim_find_database(db, place, &d);

    if (code == SQLITE_OK && (code = replace_main(db, d)) != SQLITE_OK) shim_leave_database(d);
    return code;
}

int shim_refresh_copy(sqlite3 *db)
{
    const struct place place = {.name = db->database->name, .readonly = true, .must_exist = true,
                                .is_attached = true};

    if (sdb_sql_txn(db->sql) || db->steps || db->blobs || db->backups || shim_is_reading(db) ||
        db->database->copy_stamp == shim_file_stamp(place.name) || access(place.name, F_OK) != 0)
        return SQLITE_OK;
    return db->reader ? shim_needs_main(db) : shim_reopen(db, &place);
}

/* ---- closing ------------------------------------------------------------------------------ */

int sqlite3_close(sqlite3 *db)
{
    if (!db || shim_is_inherited(db)) return SQLITE_OK;
    shim_lock(db);
    shim_disconnect_tables(db);
    shim_unlock(db);
    if (db->stmts || db->blobs || db->backups)
        return shim_fail(db, SQLITE_BUSY,
                         "unable to close due to unfinalized statements or unfinished backups");
    if (bridge_sync_before_close(db) != SQLITE_OK) return sqlite3_errcode(db);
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
