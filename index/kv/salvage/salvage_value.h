/* SPDX-License-Identifier: Apache-2.0 */
/* salvage_value.h: finds and reads the compressed large values of a damaged file. */
#ifndef SDB_INDEX_KV_SALVAGE_SALVAGE_VALUE_H
#define SDB_INDEX_KV_SALVAGE_SALVAGE_VALUE_H

#include "index/kv/salvage/salvage.h"

/* These return SDB_CORRUPT, without a message, if the bytes are no value of `size` bytes. */

/* Reads the length of the stored form at `block`, unverified. The file is not encrypted. */
SDB_MUST_USE sdb_status sdb__salvage_value_length(struct salvage *s, uint64_t block, uint64_t size,
                                                  uint64_t *out_length);
/* Verifies and decompresses an extent. It needs memory for the stored form too. */
SDB_MUST_USE sdb_status sdb__salvage_value(struct salvage *s, struct salvage_id *id, uint64_t size,
                                           struct buffer *to);

#endif
