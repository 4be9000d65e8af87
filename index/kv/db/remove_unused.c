/* SPDX-License-Identifier: Apache-2.0 */
/* remove_unused.c: removes a database to which nothing has been committed. */
#include "index/kv/db/remove_unused.h"

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/core/replace_lock.h"

/* It stays open for reading meanwhile, so nothing is committed between the test and the removal. */
static sdb_status remove_if_unused(const sdb_allocator *allocator, const char *path,
                                   const sdb_encryption_key *key)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status;
    sdb_db *db;

    options.flags = SDB_OPEN_READONLY | SDB_OPEN_NO_THREADS;
    options.allocator = allocator;
    options.encryption_key = key;
    TRY(sdb_open(path, &options, &db));
    status = sdb__db_is_unused(db)
                 ? sdb__io_remove(db->io, path)
                 : FAIL(SDB_EXISTS, "%s already exists and has been written to", path);
    ASIDE(sdb_close(db));
    return status;
}

sdb_status sdb__db_remove_unused(const sdb_allocator *allocator, const char *path,
                                 const sdb_encryption_key *key)
{
    sdb_replace_lock *lock;
    sdb_status status;

    TRY(sdb__replace_lock_out_sharers(allocator ? allocator : &sdb__mem_default, path, &lock));
    status = remove_if_unused(allocator, path, key);
    sdb_replace_lock_free(lock);
    return status;
}
