/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_new_file.c: encrypts a new file that several connections have open.
 *
 * sqlite3_open creates a plain database, and the first key replaces it with an encrypted one. That
 * needs every handle of the file closed. Workers that start together close theirs when they get
 * their own key, so it is enough to wait for them. The other connections of this process may belong
 * to the same thread, as in a pool, so they are evicted: each gets a placeholder, and opens the
 * file again when it is next used. An open with a key in its URI does the same.
 *
 * Lock order: a connection's mutex, then connections_mutex. Other connections are only try-locked.
 */
#include <sdb/share.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "sql-lite-frontend/sqlite3/shim_key.h"

enum { ENCRYPT_PAUSE_NS = 2000000 };

static pthread_mutex_t connections_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct list_link connections = {&connections, &connections};

void shim_connections_after_fork(void)
{
    (void)pthread_mutex_init(&connections_mutex, NULL);
    link_init(&connections);
}

void shim_connections_add(sqlite3 *db)
{
    (void)pthread_mutex_lock(&connections_mutex);
    link_append(&connections, &db->listing);
    db->listed_in = 1 + shim_forks;
    (void)pthread_mutex_unlock(&connections_mutex);
}

void shim_connections_remove(sqlite3 *db)
{
    if (db->listed_in != 1 + shim_forks) return;
    (void)pthread_mutex_lock(&connections_mutex);
    link_remove(&db->listing);
    (void)pthread_mutex_unlock(&connections_mutex);
}

static bool is_idle_on_plain_file(const sqlite3 *db, const char *path)
{
    const struct database *d = db->database;

    return !d->is_placeholder && d->name && strcmp(d->name, path) == 0 &&
           !sdb_is_encrypted(d->db) && !shim_has_moved(d) && !db->closing && !db->steps &&
           !db->backups;
}

/* A connection that is in a call or a transaction keeps the file. */
static void evict_connections(const char *path)
{
    (void)pthread_mutex_lock(&connections_mutex);
    for (struct list_link *link = connections.next; link != &connections; link = link->next) {
        sqlite3 *other = CONTAINER_OF(link, sqlite3, listing);

        if (pthread_mutex_trylock(&other->mutex) != 0) continue;
        if (is_idle_on_plain_file(other, path) && shim_use_placeholder(other) == SQLITE_OK)
            other->database->is_evicted = true;
        shim_unlock(other);
    }
    (void)pthread_mutex_unlock(&connections_mutex);
}

static int64_t monotonic_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* A program cannot set its busy timeout by a pragma before the key, so there is a minimum. */
static int encrypt_when_closed(sqlite3 *db, const char *path)
{
    const int64_t min_ms = SDB_SHARE_TIMEOUT_MS;
    const int64_t deadline_ms = monotonic_ms() + (db->busy_ms > min_ms ? db->busy_ms : min_ms);

    while (!sdb_file_is_encrypted(path)) {
        sdb_status status;

        evict_connections(path);
        status = shim_rekey_file(path, NULL, db->key, SDB_REKEY_IF_UNUSED);
        /* Another connection was first, with a key or with a commit. The open tells which. */
        if (status == SDB_WRONG_KEY || status == SDB_EXISTS) break;
        if (status != SDB_BUSY || monotonic_ms() >= deadline_ms) return shim_note(db, status);
        (void)nanosleep(&(struct timespec){0, ENCRYPT_PAUSE_NS}, NULL);
    }
    return SQLITE_OK;
}

int shim_encrypt_new_file(sqlite3 *db)
{
    db->database->is_evicted = true;
    shim_changed(db);
    return encrypt_when_closed(db, db->filename);
}

/* The handle is read-only, so that a file with data is left as it is. */
static bool is_unused_plain_file(const char *path)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_stats stats = {.size = sizeof stats};
    sdb_db *plain;
    bool is_unused;

    options.flags = SDB_OPEN_READONLY | SDB_OPEN_SHARED | SDB_OPEN_EMPTY_OK;
    options.backend = SDB_BACKEND_POSIX;
    if (sdb_open(path, &options, &plain) != SDB_OK) return false;
    is_unused = sdb_stat(plain, &stats) == SDB_OK && stats.commit_sequence == 0;
    return sdb_close(plain) == SDB_OK && is_unused;
}

int shim_open_main(sqlite3 *db, const struct place *place)
{
    const bool may_be_plain = place->key && !place->memory && !sdb_file_is_encrypted(place->name);
    int code = shim_find_database(db, place, &db->database);
    char *path;

    if (code != SQLITE_NOTADB || !may_be_plain) return code;
    path = shim_resolve_path(place->name);
    if (!path) return shim_note(db, SDB_NOMEM);
    code = !place->readonly && is_unused_plain_file(path) ? encrypt_when_closed(db, path)
                                                          : SQLITE_OK;
    free(path);
    /* Another process may have encrypted the file meanwhile, so the second open decides. */
    return code == SQLITE_OK ? shim_find_database(db, place, &db->database) : code;
}
