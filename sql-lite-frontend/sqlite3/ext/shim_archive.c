/* SPDX-License-Identifier: Apache-2.0 */
/* shim_archive.c: handles that have an archive. See bridge_archive.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "index/kv/core/above.h"
#include "sql-lite-frontend/sqlite3/bridge_archive.h"
#include "sql-lite-frontend/sqlite3/shim_key.h"

sdb_status shim_open_archived(const struct place *place, const char *path,
                              const sdb_options *options, sdb_db **out)
{
    struct bridge_archive_request *request = place->archive;

    request->status = request->open(path, options, &request->archive, out);
    if (request->status != SDB_OK)
        (void)snprintf(request->error, sizeof request->error, "%s", sdb_errmsg());
    return request->status;
}

int bridge_archive_code(sdb_status status)
{
    switch (status) {
    case SDB_OK: return SQLITE_OK;
    case SDB_NOMEM: return SQLITE_NOMEM;
    case SDB_IO:
    case SDB_PEER: return SQLITE_IOERR;
    case SDB_CORRUPT: return SQLITE_CORRUPT;
    case SDB_FULL: return SQLITE_FULL;
    case SDB_BUSY:
    case SDB_TIMEOUT: return SQLITE_BUSY;
    case SDB_READONLY: return SQLITE_READONLY;
    case SDB_CANCELLED: return SQLITE_INTERRUPT;
    case SDB_DENIED: return SQLITE_PERM;
    case SDB_WRONG_KEY: return SQLITE_NOTADB;
    default: return SQLITE_ERROR;
    }
}

sdb_db *bridge_archive_handle(const struct database *hold)
{
    return hold->archiver;
}

/* Of two threads that do this at once, one closes its handle again. */
static int add_archiver(const struct place *place, struct database *d)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *archiver, *none = NULL;

    options.flags = SDB_OPEN_SHARED | SDB_OPEN_SQLITE_NAMES | SDB_OPEN_MUST_EXIST |
                    SDB_OPEN_EMPTY_OK;
    options.encryption_key = place->key;
    options.backend = sdb__db_options(d->db)->backend;
    if (shim_open_archived(place, d->name, &options, &archiver) != SDB_OK) return SQLITE_ERROR;
    if (!atomic_compare_exchange_strong(&d->archiver, &none, archiver)) (void)sdb_close(archiver);
    return SQLITE_OK;
}

static int open_hold(sqlite3 *db, struct bridge_archive_request *request, struct place *place)
{
    int code = shim_read_place(db, request->path, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, NULL,
                               place);

    if (code == SQLITE_OK && (place->memory || place->has_uri_key || shim_vfs_opens(place)))
        return shim_fail(db, SQLITE_ERROR, "only a local file can have an archive");
    if (code == SQLITE_OK && request->key.size)
        code = shim_note(db, sdb_encryption_key_from_text(request->key.data, request->key.size,
                                                          &db->key));
    place->key = db->key;
    place->archive = request;
    if (code == SQLITE_OK) code = shim_open_main(db, place);
    if (code == SQLITE_OK && !db->database->archiver) code = add_archiver(place, db->database);
    if (code != SQLITE_OK) return code;
    sdb_archive_status status = {.size = sizeof status};

    request->describe(db->database->archiver, &status);
    if (strcmp(status.url, request->archive.url) == 0) return SQLITE_OK;
    return shim_failf(db, SQLITE_ERROR, "this process archives %s in %s, until all its connections "
                      "to it are closed", db->database->name, status.url);
}

int bridge_archive_hold(struct bridge_archive_request *request, struct database **out_hold)
{
    sqlite3 *db = shim_new_connection();
    struct place place = {.name = NULL};

    request->status = SDB_OK;
    int code = db ? open_hold(db, request, &place) : SQLITE_NOMEM;

    if (request->status != SDB_OK)
        code = bridge_archive_code(request->status);
    else if (code != SQLITE_OK)
        (void)snprintf(request->error, sizeof request->error, "%s",
                       db ? db->message : sqlite3_errstr(code));
    if (code == SQLITE_OK) *out_hold = db->database;
    else if (db) bridge_archive_release(db->database);
    if (db) db->database = NULL;
    shim_place_done(&place);
    (void)sqlite3_close(db);
    return code;
}

void bridge_archive_retain(struct database *hold)
{
    hold->uses++;
}

/* Only the last use needs the table of databases, which is locked while any file is opened. */
void bridge_archive_release(struct database *hold)
{
    if (!hold) return;
    for (unsigned uses = hold->uses; uses > 1;)
        if (atomic_compare_exchange_weak(&hold->uses, &uses, uses - 1)) return;
    shim_leave_database(hold);
}
