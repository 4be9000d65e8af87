/* SPDX-License-Identifier: Apache-2.0 */
/*
 * extent_batch.h: writes large values, with one write for those that are adjacent in the file.
 *
 * The kernel's cost for a write, and for each folio that it allocates, far exceeds that of a copy.
 * A value is compressed as `how` says if that saves an eighth of its blocks, and at least one.
 * One thread uses a batch.
 */
#ifndef SDB_ENGINE_PAGER_EXTENT_BATCH_H
#define SDB_ENGINE_PAGER_EXTENT_BATCH_H

#include "engine/base/mem.h"
#include "engine/pager/pager.h"

/* Zero-initialize it, and set `pager`. */
struct extent_batch {
    struct pager *pager;
    struct buffer pending; /* whole blocks that have not been written */
    uint64_t offset;       /* of those, in the file */
    bool has_begun;
};

/* Like sdb__pager_extent_write, but the extent can be used only after the batch has ended well. */
SDB_MUST_USE sdb_status sdb__extent_batch_add(struct extent_batch *batch, struct packing how,
                                              const void *data, uint64_t size,
                                              struct extent *out_extent);
/*
 * Writes the rest if `status` is SDB_OK, and frees the batch. After any failure, the caller
 * discards the extents that it has got.
 */
SDB_MUST_USE sdb_status sdb__extent_batch_end(struct extent_batch *batch, sdb_status status);

/* A batch of one value. */
SDB_MUST_USE sdb_status sdb__extent_write_value(struct pager *pager, struct packing how,
                                                const void *data, uint64_t size,
                                                struct extent *out_extent);
/* SDB_OK if the value would be stored compressed, and SDB_END if not. */
SDB_MUST_USE sdb_status sdb__extent_try_compression(struct pager *pager, struct packing how,
                                                    const void *data, uint64_t size);

#endif
