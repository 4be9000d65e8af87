/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/rados.h: databases whose pages and log live in a Ceph pool. See docs/engine/rados.md.
 *
 *     sdb_open("rados://POOL/NAME", NULL, &db);
 *     sdb_open("rados://POOL/NAME?takeover=1", NULL, &db);    every write of the old owner fails
 *
 * sdb_open, sdb_check_file, and the destinations of sdb_backup and sdb_restore accept such a URL.
 * librados is loaded at first use. Besides their usual errors, these calls return:
 *   SDB_BUSY     another handle has the database open; the message names its host and process
 *   SDB_INVALID  a bad URL or configuration, a missing pool, or a missing library
 *   SDB_DENIED   the cluster rejected the key, or the key does not allow access to the pool
 *   SDB_TIMEOUT  the cluster did not reply in time
 *   SDB_CORRUPT  an object is missing or damaged; the message names it
 */
#ifndef SDB_RADOS_H
#define SDB_RADOS_H

#include <sdb/status.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Returns 1 if `text` begins with "rados://", else 0. */
SDB_API int sdb_rados_is_url(const char *text);

/*
 * Deletes a database and all its objects, even if it is damaged. If the call fails midway, repeat
 * it. Returns SDB_NOTFOUND, with a message, if there is no such database, and SDB_BUSY if it is
 * open and the URL does not have takeover=1. Any thread may call this.
 */
SDB_API SDB_MUST_USE sdb_status sdb_rados_delete(const char *url);

#ifdef __cplusplus
}
#endif
#endif
