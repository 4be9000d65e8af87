/* SPDX-License-Identifier: Apache-2.0 */
/* write_probe.h: refuses a commit that would change a damaged page, before it is logged. */
#ifndef SDB_INDEX_KV_TXN_WRITE_PROBE_H
#define SDB_INDEX_KV_TXN_WRITE_PROBE_H

#include "engine/pager/change_buffer.h"
#include "index/kv/core/database.h"

/* Reads the leaves that `writes` will change. The caller holds commit_lock. */
SDB_MUST_USE sdb_status sdb__writes_probe(sdb_db *db, const struct write_set *writes);

/* Whether the change buffer is likely to take an operation, which then needs no `missing` page. */
bool sdb__writes_will_buffer(const sdb_keyspace *keyspace, const struct write_set *writes,
                             const struct kv_op *op, uint64_t missing, struct change_plan *plan);

#endif
