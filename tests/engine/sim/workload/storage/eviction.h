/* SPDX-License-Identifier: Apache-2.0 */
/* eviction.h: empties a handle's page cache. The engine's headers cannot stand beside world.h. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_STORAGE_EVICTION_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_STORAGE_EVICTION_H

#include <sdb/db.h>

/* Evicts every page that is not in use, also from the frames that a cache always keeps. */
void evict_all_pages(sdb_db *db);

#endif
