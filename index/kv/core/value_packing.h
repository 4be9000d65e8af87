/* SPDX-License-Identifier: Apache-2.0 */
/*
 * value_packing.h: decides which large values are compressed.
 *
 * They use their keyspace's algorithm. The first one gives the file FEATURE_COMPRESSED_VALUES,
 * which earlier releases refuse. So a replay of the log, and any write to a replicated file,
 * compress only once the file has that feature. A leader requests it as it does any other format.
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

/* Whether a write may compress values. `may_add_feature`: it may also be the first to do so. */
bool sdb__values_may_be_packed(sdb_db *db, bool may_add_feature);
/* Combines the two. */
struct packing sdb__value_packing(sdb_db *db, uint32_t id, bool may_add_feature);

/* Makes a new copy compress its values exactly if these features of its source allow it. */
void sdb__value_packing_inherit(sdb_db *copy, uint32_t source_features);

#endif
