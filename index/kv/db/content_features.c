/* SPDX-License-Identifier: Apache-2.0 */
/* content_features.c: see content_features.h. A feature is stored before any commit needs it. */
#include "index/kv/db/content_features.h"

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/core/sharing.h"

sdb_status sdb__db_content_features(sdb_db *db, uint32_t *out_features)
{
    struct superblock_pair pair = {0};

    if (db_reads_as_guest(db)) { /* its pager only holds spilled data */
        TRY(sdb__superblock_look(db->io, db->file, &pair));
    } else {
        sdb__pager_pin(db->pager, &pair.slot[pair.newest]);
        sdb__pager_unpin(db->pager);
        pair.slot[pair.newest].features |= db->needed_features; /* a leader stores them later */
    }
    *out_features = pair.slot[pair.newest].features & ~(uint32_t)FILE_LOCAL_FEATURES;
    return SDB_OK;
}

sdb_status sdb__db_inherit_features(sdb_db *copy, sdb_db *source)
{
    uint32_t features;

    TRY(sdb__db_content_features(source, &features));
    sdb__pager_need_feature(copy->pager, features);
    return SDB_OK;
}
