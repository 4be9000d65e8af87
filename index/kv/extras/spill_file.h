/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spill_file.h: numbered blocks of temporary data in the free space of the database file.
 *
 * A block is an extent that no checkpoint names, so a crash leaves nothing behind. Blocks are
 * checksummed and encrypted like the rest of the file. Several threads may use one spill file.
 */
#ifndef SDB_INDEX_KV_SPILL_FILE_H
#define SDB_INDEX_KV_SPILL_FILE_H

#include <sdb/kv.h>

#include "engine/base/mem.h"

struct spill_file;

/* The database must pass sdb__sorter_has_file. `max_bytes` limits the blocks that exist at once. */
SDB_MUST_USE sdb_status sdb__spill_file_new(sdb_db *db, uint64_t max_bytes,
                                            struct spill_file **out);
/* Discards all blocks. NULL is allowed. */
void sdb__spill_file_free(struct spill_file *file);

/* `size` is at least 1. SDB_LIMIT: the block has over 2 GiB, or the file would exceed its limit. */
SDB_MUST_USE sdb_status sdb__spill_file_write(struct spill_file *file, const void *data,
                                              size_t size, uint64_t *out_id);
/* Replaces the contents of `to`, whose memory comes from `a`, with a block. */
SDB_MUST_USE sdb_status sdb__spill_file_read(struct spill_file *file, uint64_t id,
                                             const sdb_allocator *a, struct buffer *to);
/* Frees the space of a block that will not be read again. */
void sdb__spill_file_discard(struct spill_file *file, uint64_t id);

#endif
