/* SPDX-License-Identifier: Apache-2.0 */
/* eviction.c: see eviction.h. */
#include "tests/engine/sim/workload/storage/eviction.h"

#include "engine/pager/pool.h"
#include "index/kv/core/database.h"
#include "tests/engine/sim/kernel/calls.h" /* only the engine's own calls are renamed */

void evict_all_pages(sdb_db *db)
{
    (void)sys_pthread_mutex_lock(&db->pager->pool_lock);
    sdb__pool_vacate_locked(db->pager, 0);
    (void)sys_pthread_mutex_unlock(&db->pager->pool_lock);
}
