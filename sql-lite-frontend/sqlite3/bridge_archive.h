/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bridge_archive.h: a binding keeps a file open together with its archive (sdb/archive.h).
 *
 * The connections of a process share one handle for each file, and the binding holds that too. If
 * it comes first, the handle is opened with the archive. Otherwise a second handle is, and the
 * first becomes its guest. Both are closed with the last connection or hold.
 */
#ifndef SDB_SQLITE3_BRIDGE_ARCHIVE_H
#define SDB_SQLITE3_BRIDGE_ARCHIVE_H

#include <sdb/archive.h>
#include <sdb/kv.h>

struct database;

struct bridge_archive_request {
    const char *path;
    sdb_slice key; /* as for sqlite3_key; empty if there is none */
    sdb_archive_options archive; /* its URL has no final '/' */
    /* These belong to a higher layer, which a build may lack. */
    sdb_status (*open)(const char *path, const sdb_options *options,
                       const sdb_archive_options *archive, sdb_db **out_db);
    void (*describe)(sdb_db *db, sdb_archive_status *out_status);
    sdb_status status; /* out: what `open` has returned last */
    char error[1024];  /* out */
};

#define BRIDGE_ARCHIVE_REQUEST_INIT                                                                \
    {.archive = {.size = sizeof(sdb_archive_options), .stands_by = 1}, .open = sdb_archive_open,   \
     .describe = sdb_archive_stat}

/* Returns a result code of SQLite. Any thread may call these functions. */
int bridge_archive_hold(struct bridge_archive_request *request, struct database **out_hold);
/* Adds a hold, without waiting. */
void bridge_archive_retain(struct database *hold);
/* NULL is allowed. */
void bridge_archive_release(struct database *hold);
/* The handle that has the archive. */
sdb_db *bridge_archive_handle(const struct database *hold);

/* The result code for a failure of a function of sdb/archive.h. */
int bridge_archive_code(sdb_status status);

#endif
