/* SPDX-License-Identifier: Apache-2.0 */
/* keyspace_lookup.h: finds a keyspace that each request looks for, and that is often absent. */
#ifndef SDB_INDEX_KV_READ_KEYSPACE_LOOKUP_H
#define SDB_INDEX_KV_READ_KEYSPACE_LOOKUP_H

#include <sdb/kv.h>

/*
 * sdb_keyspace_open with SDB_KEYSPACE_MUST_EXIST, for a name under "sdb/". It does not validate the
 * name or set a message for SDB_NOTFOUND, which costs as much as reading a key.
 */
sdb_status sdb__keyspace_lookup(sdb_db *db, const char *name, sdb_keyspace **out_keyspace);

#endif
