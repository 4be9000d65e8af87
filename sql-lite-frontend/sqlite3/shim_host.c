/* SPDX-License-Identifier: Apache-2.0 */
/* shim_host.c: an sqlite3 handle around the shell's connection (extension_host.h). */
#include <stdlib.h>
#include <unistd.h>
#include <sdb/sdb.h>

#include "sql-lite-frontend/sqlite3/extension_host.h"
#include "sql-lite-frontend/sqlite3/shim.h"
#include "sql-lite-frontend/sqlite3/shim_place.h"

struct hosted_connection {
    sqlite3 *db;
    struct database database;
    sqlite3_stmt running; /* holds the auxiliary data and pointers of the host's statement */
};

static struct hosted_connection *host_adopt(sdb_db *handle, sdb_sql *sql, const char *path)
{
    struct hosted_connection *hosted = shim_new(sizeof *hosted);
    char *filename = hosted ? shim_uri_name(path, NULL) : NULL;
    sqlite3 *db = filename ? shim_new_connection() : NULL;

    if (!db) {
        free(filename);
        free(hosted);
        return NULL;
    }
    /* The second use is the host's, so closing the connection leaves the database open. */
    hosted->database = (struct database){.db = handle, .uses = 2, .forks = shim_forks,
                                         .readonly = sdb_is_readonly(handle)};
    (void)pthread_mutex_init(&hosted->database.mutex, NULL);
    (void)pthread_cond_init(&hosted->database.freed, NULL);
    hosted->db = hosted->running.db = db;
    db->database = db->own.database = &hosted->database; /* not in db->holds: the host locks */
    db->sql = sql;
    db->filename = filename;
    db->loads_extensions = true;
    db->stepping = &hosted->running;
    db->steps = 1;
    return hosted;
}

static const char *host_end_statement(struct hosted_connection *hosted)
{
    shim_release_results(&hosted->running);
    shim_forget_callback_errors();
    /* The host must see a BEGIN that an extension ran, which would otherwise stay deferred. */
    return shim_txn_enter(hosted->db, false, NULL) == SQLITE_OK ? NULL : hosted->db->message;
}

static const char *host_load(struct hosted_connection *hosted, const char *file, const char *entry)
{
    if (sqlite3_load_extension(hosted->db, file, entry, NULL) != SQLITE_OK)
        return hosted->db->message;
    return host_end_statement(hosted);
}

static void host_close(struct hosted_connection *hosted)
{
    shim_release_results(&hosted->running);
    hosted->db->stepping = NULL;
    hosted->db->steps = 0;
    (void)sqlite3_close_v2(hosted->db);
    if (hosted->database.uses > 1) return; /* an extension has not finalized a statement */
    (void)pthread_mutex_destroy(&hosted->database.mutex);
    (void)pthread_cond_destroy(&hosted->database.freed);
    free(hosted);
}

const struct extension_host sdb__extension_host = {sdb_version, host_adopt, host_load,
                                                   host_end_statement, host_close};
