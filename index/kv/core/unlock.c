/* SPDX-License-Identifier: Apache-2.0 */
/* unlock.c: see unlock.h. */
#include "index/kv/core/unlock.h"

#include "engine/base/status.h"
#include "engine/pager/stored.h"
#include "index/kv/core/database.h"

sdb_status sdb__db_unlock(sdb_db *db, bool is_new)
{
    const sdb_encryption_key *key = db->options.encryption_key;

    if (!key || sdb__io_cipher(db->file)) return SDB_OK;
    TRY(is_new ? sdb__io_set_cipher(db->file, key, NULL)
               : sdb__superblock_unlock(db->io, db->file, key));
    db->options.encryption_key = &sdb__io_cipher(db->file)->key;
    return SDB_OK;
}

struct cipher *sdb__db_cipher(const sdb_db *db)
{
    return sdb__io_cipher(db->file);
}
