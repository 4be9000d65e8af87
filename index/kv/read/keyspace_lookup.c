/* SPDX-License-Identifier: Apache-2.0 */
#include "index/kv/read/keyspace_lookup.h"

#include <string.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/sharing.h"

sdb_status sdb__keyspace_lookup(sdb_db *db, const char *name, sdb_keyspace **out_keyspace)
{
    TRY(sdb__db_alive(db));
    if (db_is_guest(db)) return sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, out_keyspace);
    (void)pthread_mutex_lock(&db->keyspace_lock);
    *out_keyspace = sdb_trie_get(db->names, (sdb_slice){name, strlen(name)});
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return *out_keyspace ? SDB_OK : SDB_NOTFOUND;
}

uint64_t sdb__keyspace_catalog_version(const sdb_db *db)
{
    return atomic_load(&db->catalog_version);
}
