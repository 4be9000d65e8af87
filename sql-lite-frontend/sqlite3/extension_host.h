/* SPDX-License-Identifier: Apache-2.0 */
/*
 * extension_host.h: SQLite extensions on a connection that was opened with sdb's own API.
 *
 * This is private to the sdb program, which finds sdb__extension_host with dlsym. The host steps
 * its statements and takes their locks itself.
 */
#ifndef SDB_SQLITE3_EXTENSION_HOST_H
#define SDB_SQLITE3_EXTENSION_HOST_H

#include <sdb/sql.h>

struct hosted_connection;

struct extension_host {
    /* sdb_version. Its result has the host's address only if both use the same libsdb. */
    const char *(*version)(void);
    /* Takes over `sql`, and borrows `db`. `path` is "" in memory. NULL: out of memory. */
    struct hosted_connection *(*adopt)(sdb_db *db, sdb_sql *sql, const char *path);
    /* These two return NULL, or a message that lasts until the next call. */
    const char *(*load)(struct hosted_connection *hosted, const char *file, const char *entry);
    const char *(*end_statement)(struct hosted_connection *hosted);
    void (*close)(struct hosted_connection *hosted);
};

extern __attribute__((visibility("default"))) const struct extension_host sdb__extension_host;

#endif
