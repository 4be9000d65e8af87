/* SPDX-License-Identifier: Apache-2.0 */
#include "index/kv/read/keyspace_lookup.h"

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/core/sharing.h"

sdb_status sdb__keyspace_lookup(sdb_db *db, const char *name, sdb_keyspace **out_keyspace)
{
    TRY(sdb__db_alive(db));
    if (db_reads_as_guest(db))
        return sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, out_keyspace);
    *out_keyspace = sdb__keyspace_by_name(db, name);
    return *out_keyspace ? SDB_OK : SDB_NOTFOUND;
}
