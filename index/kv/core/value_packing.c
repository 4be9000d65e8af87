/* SPDX-License-Identifier: Apache-2.0 */
/* value_packing.c: see value_packing.h. */
#include "index/kv/core/value_packing.h"

#include "engine/base/mutant.h"
#include "engine/pager/pager_context.h"
#include "index/kv/core/database.h"
#include "index/kv/core/replicating.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/writeset/spill_values.h"

bool sdb__keyspace_value_packing(sdb_db *db, uint32_t id, struct packing *out_how)
{
    (void)pthread_mutex_lock(&db->keyspace_lock);
    const sdb_keyspace *keyspace = sdb__keyspace_by_id(db, id & ~(uint32_t)LSM_LARGE);

    *out_how = packing_of_settings(keyspace ? keyspace->state->packing : 0);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return keyspace != NULL;
}

bool sdb__values_may_be_packed(sdb_db *db)
{
    return !atomic_load(&db->replication_keyspace) || MUTANT(member_compresses_unasked) ||
           sdb__pager_has_feature(db->pager, FEATURE_COMPRESSED_VALUES);
}

struct packing sdb__value_packing(sdb_db *db, uint32_t id)
{
    struct packing how;

    (void)sdb__keyspace_value_packing(db, id, &how);
    return how.algorithm && sdb__values_may_be_packed(db) ? how : packing_of_settings(0);
}

/*
 * A guest's spill file has no database. Replication reads the values several times, and may have to
 * request the format first, so its commit compresses them.
 */
struct packing sdb__spill_value_packing(struct spill *s, uint32_t keyspace)
{
    sdb_db *db = sdb__pager_context(s->pager);
    struct packing how = {0};

    if (db) (void)sdb__keyspace_value_packing(db, keyspace, &how);
    if (!how.algorithm || (!db_is_replicated(db) && sdb__values_may_be_packed(db))) return how;
    s->has_raw_values = true;
    return packing_of_settings(0);
}
