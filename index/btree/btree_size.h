/* SPDX-License-Identifier: Apache-2.0 */
/* btree_size.h: estimates the bytes in a key range (btree_count.c). */
#ifndef SDB_INDEX_BTREE_BTREE_SIZE_H
#define SDB_INDEX_BTREE_BTREE_SIZE_H

#include "index/btree/btree.h"

/* Like sdb__btree_estimate, but each entry counts with the size of its key and value. */
SDB_MUST_USE sdb_status sdb__btree_estimate_bytes(const struct btree *tree, struct bytes lower,
                                                  const struct bytes *upper, unsigned leaves,
                                                  uint64_t *out_bytes);

#endif
