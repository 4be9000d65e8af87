/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/engine/sim/workload/unshared.h"

#include "index/kv/share/share_host.h"

bool has_opened_unshared(const sdb_db *db)
{
    return db->host && !db->host->board && !db->host->is_reader;
}
