/* SPDX-License-Identifier: Apache-2.0 */
/* crdt_key.h: the merge operator of stored CRDTs. sdb/crdt.h declares the rest of crdt_key.c. */
#ifndef SDB_INDEX_KV_EXTRAS_CRDT_KEY_H
#define SDB_INDEX_KV_EXTRAS_CRDT_KEY_H

#include "index/kv/core/merge.h"

extern const struct merge_extension sdb__merge_crdt;

#endif
