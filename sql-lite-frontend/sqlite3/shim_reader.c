/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_reader.c: readers, which run queries for a main connection on other threads (bridge.h).
 *
 * The two sides share only a *publication*, which holds the main connection's database and latest
 * profile (api/reader_profile.h). A reader compares its version as each statement starts.
 *
 * Invariants: I1 the main connection has a use of the published database, so a new reader can add
 *   one without the lock of the table of databases. I2 a reader is read-only, so what it did before
 *   it found that it needs the main connection has had no effect.
 * Lock order: a connection's mutex, then publications_mutex. Readers are only try-locked under it.
 */
#include "sql-lite-frontend/sqlite3/shim_reader.h"

#include <assert.h>

#include "sql-lite-frontend/api/reader_profile.h"
#include "sql-lite-frontend/sqlite3/bridge.h"
#include "sql-lite-frontend/sqlite3/shim_key.h"

/* Changed under publications_mutex. All but `readers` also needs the main connection's mutex. */
struct publication {
    struct database *database;      /* NULL: the main connection has closed */
    struct reader_profile *profile; /* NULL: everything needs the main connection */
    int busy_ms;
    _Atomic uint64_t version;  /* raised with each change of the above */
    _Atomic uint64_t switches; /* raised with each change of `database` */
    struct list_link readers;
};

struct reader_state {
    sqlite3 *db;
    struct publication *publication;
    struct reader_profile *profile; /* the last that it applied, or NULL */
    uint64_t version, switches;
    bool may_read;                  /* at `version` */
    bool follows_on_request;
    struct list_link link;
};

static pthread_mutex_t publications_mutex = PTHREAD_MUTEX_INITIALIZER;

void shim_readers_after_fork(void)
{
    (void)pthread_mutex_init(&publications_mutex, NULL);
}

/* ---- the main connection ------------------------------------------------------------------ */

/* The caller holds publications_mutex. This takes over its use of `profile`. */
static void set_published(struct publication *p, struct database *database,
                          struct reader_profile *profile)
{
    sdb__reader_profile_release(p->profile);
    p->profile = profile;
    p->switches += p->database != database;
    p->database = database;
    p->version++;
}

/* Any query may call one of these callbacks. The profile knows of the authorizer. */
static bool allows_readers(const sqlite3 *db)
{
    return !db->database->is_placeholder && !(db->trace && db->trace_mask) && !db->told &&
           !db->profile && !db->busy && !db->fts5;
}

static void publish_changes(sqlite3 *db)
{
    struct publication *p = db->publication;
    const bool is_allowed = allows_readers(db);
    struct reader_profile *profile;

    if (is_allowed && p && p->profile && p->busy_ms == db->busy_ms &&
        sdb__reader_profile_is_current(p->profile, db->sql))
        return;
    if (!p) {
        p = shim_new(sizeof *p);
        if (!p) return;
        link_init(&p->readers);
    }
    profile = is_allowed ? sdb__reader_profile_new(db->sql) : NULL;
    if (db->publication && !profile && !p->profile) return;
    (void)pthread_mutex_lock(&publications_mutex);
    db->publication = p;
    p->busy_ms = db->busy_ms;
    set_published(p, db->database, profile);
    (void)pthread_mutex_unlock(&publications_mutex);
}

void bridge_publish(sqlite3 *db)
{
    if (db->reader || !db->sql || shim_is_inherited(db)) return;
    shim_lock(db);
    publish_changes(db);
    shim_unlock(db);
}

void shim_readers_switch(sqlite3 *db, struct database *next)
{
    if (!db->publication) return;
    (void)pthread_mutex_lock(&publications_mutex);
    set_published(db->publication, next, NULL);
    (void)pthread_mutex_unlock(&publications_mutex);
}

void shim_readers_evict(const sqlite3 *db)
{
    if (!db->publication) return;
    const struct list_link *readers = &db->publication->readers;

    (void)pthread_mutex_lock(&publications_mutex);
    for (struct list_link *link = readers->next; link != readers; link = link->next) {
        sqlite3 *reader = CONTAINER_OF(link, struct reader_state, link)->db;

        if (!bridge_reader_is_stale(reader) || pthread_mutex_trylock(&reader->mutex) != 0) continue;
        /* One in a transaction refuses, and then keeps the file busy like any connection. */
        if (reader->sql && !reader->steps) (void)shim_use_placeholder(reader);
        shim_unlock(reader);
    }
    (void)pthread_mutex_unlock(&publications_mutex);
}

/* ---- opening and closing ------------------------------------------------------------------ */

/* Returns a use of the published database, or NULL if nothing could be published. */
static struct database *subscribe_reader(const sqlite3 *db, sqlite3 *reader,
                                         struct reader_state *state)
{
    struct database *database = NULL;

    (void)pthread_mutex_lock(&publications_mutex);
    struct publication *p = db->publication;

    if (p) {
        database = p->database;
        assert(database && database->uses > 0);
        database->uses++;
        *state = (struct reader_state){reader, p, .switches = p->switches};
        reader->reader = state;
        link_append(&p->readers, &state->link);
    }
    (void)pthread_mutex_unlock(&publications_mutex);
    return database;
}

static int connect_reader(const sqlite3 *db, sqlite3 *reader)
{
    struct reader_state *state = shim_new(sizeof *state);
    struct database *database = state ? subscribe_reader(db, reader, state) : NULL;

    if (!database) {
        free(state);
        return SQLITE_NOMEM;
    }
    reader->readonly = reader->extended = true;
    const int code = shim_connect(reader, database);

    return code == SQLITE_OK ? shim_note(reader, sdb__reader_profile_enroll(reader->sql)) : code;
}

int bridge_open_reader(sqlite3 *db, sqlite3 **out)
{
    sqlite3 *reader;
    int code;

    *out = NULL;
    if (shim_is_inherited(db)) return SQLITE_MISUSE;
    reader = shim_new_connection();
    if (!reader) return SQLITE_NOMEM;
    reader->backend = db->backend;
    shim_lock(reader);
    code = connect_reader(db, reader);
    shim_unlock(reader);
    if (code == SQLITE_OK) *out = reader;
    else (void)sqlite3_close(reader);
    return code;
}

void shim_readers_leave(sqlite3 *db)
{
    struct reader_state *state = db->reader;
    struct publication *p = state ? state->publication : db->publication;

    if (!p) return;
    (void)pthread_mutex_lock(&publications_mutex);
    if (state) link_remove(&state->link);
    else set_published(p, NULL, NULL);
    if (!p->database && link_is_alone(&p->readers)) free(p);
    (void)pthread_mutex_unlock(&publications_mutex);
    if (state) sdb__reader_profile_release(state->profile);
    free(state);
    db->reader = NULL;
    db->publication = NULL;
}

/* ---- a reader's calls --------------------------------------------------------------------- */

bool bridge_reader_is_stale(sqlite3 *reader)
{
    return reader->reader->switches != reader->reader->publication->switches;
}

int shim_needs_main(sqlite3 *reader)
{
    (void)shim_fail(reader, BRIDGE_NEEDS_MAIN, "the call needs the main connection");
    return BRIDGE_NEEDS_MAIN;
}

static void follow_publication(sqlite3 *reader)
{
    struct reader_state *state = reader->reader;
    const struct publication *p = state->publication;

    (void)pthread_mutex_lock(&publications_mutex);
    state->version = p->version;
    state->may_read = p->profile && !bridge_reader_is_stale(reader);
    if (state->may_read) {
        sdb__reader_profile_retain(p->profile);
        sdb__reader_profile_release(state->profile);
        state->profile = p->profile;
        sdb__reader_profile_apply(state->profile, reader->sql);
        reader->busy_ms = p->busy_ms;
    }
    (void)pthread_mutex_unlock(&publications_mutex);
}

void bridge_reader_follow(sqlite3 *reader)
{
    struct reader_state *state = reader->reader;

    shim_lock(reader);
    state->follows_on_request = true;
    if (state->version != state->publication->version) follow_publication(reader);
    shim_unlock(reader);
}

static void guard_names(const sqlite3 *reader, struct reader_scope *scope)
{
    assert(reader->reader->profile);
    scope->guard = (struct name_guard){.names = sdb__reader_profile_names(reader->reader->profile)};
    scope->outer = sdb__name_guard_set(&scope->guard);
}

int shim_reader_begin(sqlite3 *reader, struct reader_scope *scope)
{
    const struct reader_state *state = reader->reader;

    /* A nested call keeps the profile, whose names the outer one is using. */
    if (state->version != state->publication->version && !reader->steps &&
        (!state->follows_on_request || reader->database->is_placeholder))
        follow_publication(reader);
    if (!state->may_read) return shim_needs_main(reader);
    guard_names(reader, scope);
    return SQLITE_OK;
}

int shim_reader_end(sqlite3 *reader, const struct reader_scope *scope, int code)
{
    (void)sdb__name_guard_set(scope->outer);
    return scope->guard.is_tripped || (code & 0xff) == SQLITE_READONLY ? shim_needs_main(reader)
                                                                       : code;
}

/* A reader can always end its snapshot. */
static bool ends_snapshot(enum shim_kind kind)
{
    return kind == KIND_COMMIT || kind == KIND_ROLLBACK;
}

int shim_reader_prepare(shim_prepare_fn *prepare, sqlite3 *reader, const char *text, size_t size,
                        unsigned flags, sqlite3_stmt **out, const char **tail)
{
    struct reader_scope scope;
    const bool may_read = shim_reader_begin(reader, &scope) == SQLITE_OK;
    int code;

    if (!may_read && sqlite3_get_autocommit(reader)) return BRIDGE_NEEDS_MAIN;
    scope.guard.is_for_statement = true;
    /* The text may be a PRAGMA with a key. */
    code = prepare(reader, text, size, flags | SQLITE_PREPARE_DONT_LOG, out, tail);
    if (may_read) code = shim_reader_end(reader, &scope, code);
    else if (*out && !ends_snapshot((*out)->kind)) code = BRIDGE_NEEDS_MAIN;
    if (code == SQLITE_OK || code == SQLITE_INTERRUPT) return code;
    (void)sqlite3_finalize(*out);
    *out = NULL;
    return shim_needs_main(reader);
}

int shim_reader_step(int (*step)(sqlite3_stmt *), sqlite3_stmt *stmt)
{
    sqlite3 *reader = stmt->db;
    struct reader_scope scope;
    int code;

    if (ends_snapshot(stmt->kind)) return step(stmt);
    if (stmt->has_row)
        guard_names(reader, &scope);
    else if ((stmt->kind != KIND_BEGIN && !sdb__reader_profile_admits(stmt->stmt)) ||
             shim_reader_begin(reader, &scope) != SQLITE_OK)
        return stmt->code = shim_needs_main(reader);
    scope.guard.is_for_statement = !stmt->has_row;
    code = shim_reader_end(reader, &scope, step(stmt));
    if (code != BRIDGE_NEEDS_MAIN) return code;
    sdb_stmt_reset(stmt->stmt);
    stmt->has_row = false;
    return stmt->code = code;
}
