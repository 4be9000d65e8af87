/* SPDX-License-Identifier: Apache-2.0 */
/* attach_key.h: ATTACH with a KEY clause (attach.c). */
#ifndef SDB_SQL_API_ATTACH_KEY_H
#define SDB_SQL_API_ATTACH_KEY_H

#include <sdb/attach.h>
#include <sdb/encryption.h>

/* Like sdb__attach, but the database must have this key, or be plain if that is NULL. */
SDB_MUST_USE sdb_status sdb__attach_with_key(sdb_sql *sql, const char *path, const char *name,
                                             const sdb_encryption_key *key);

#endif
