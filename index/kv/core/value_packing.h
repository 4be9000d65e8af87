/* SPDX-License-Identifier: Apache-2.0 */
/*
 * value_packing.h: decides which large values are compressed.
 *
 * They use their keyspace's algorithm. The first one gives the file FEATURE_COMPRESSED_VALUES.
 * A replicated file compresses only once it has that feature, which its leader requests.
 * Any thread may call these functions, without keyspace_lock.
 */
#ifndef SDB_INDEX_KV_CORE_VALUE_PACKING_H
#define SDB_INDEX_KV_CORE_VALUE_PACKING_H

#include "index/kv/core/packing.h"

/* The compression of large values for a keyspace's settings. It uses no dictionary. */
static inline struct packing packing_of_settings(uint32_t settings)
{
    return (struct packing){.algorithm = (uint8_t)settings, .level = (uint8_t)(settings >> 8)};
}

/* The same for a keyspace's id. False, and no compression: the handle has no such keyspace. */
bool sdb__keyspace_value_packing(sdb_db *db, uint32_t id, struct packing *out_how);

bool sdb__values_may_be_packed(sdb_db *db);
/* Combines the two. */
struct packing sdb__value_packing(sdb_db *db, uint32_t id);

#endif
