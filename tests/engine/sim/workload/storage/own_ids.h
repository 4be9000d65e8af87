/* SPDX-License-Identifier: Apache-2.0 */
/* own_ids.h: a look into a guest, whose headers cannot be included beside world.h. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_STORAGE_OWN_IDS_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_STORAGE_OWN_IDS_H

#include <sdb/db.h>
#include <stdbool.h>

/*
 * Whether the last error ended a transaction with its owner, after the handle had to take ids
 * without that owner. index/kv/share/README.md allows this. `db` may be NULL.
 */
bool was_lost_to_own_ids(const sdb_db *db);

#endif
