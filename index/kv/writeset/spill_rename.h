/* SPDX-License-Identifier: Apache-2.0 */
/* spill_rename.h: changes the keyspace ids in a spill's last run, and copies no large value. */
#ifndef SDB_INDEX_KV_WRITESET_SPILL_RENAME_H
#define SDB_INDEX_KV_WRITESET_SPILL_RENAME_H

#include "index/kv/writeset/spill.h"

/* May change *keyspace, which is that of an operation. SDB_END leaves the operation out. */
typedef sdb_status (*spill_rename_fn)(void *context, enum op_code code, uint32_t *keyspace);

/*
 * Writes the last run again. Its operations keep their order, and s->ranges its ids. *out_totals is
 * as for sdb__spill_finish. A failure changes nothing.
 */
SDB_MUST_USE sdb_status sdb__spill_rename(struct spill *s, spill_rename_fn fn, void *context,
                                          struct spill_writer *out_totals);

#endif
