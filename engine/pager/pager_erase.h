/* SPDX-License-Identifier: Apache-2.0 */
/* pager_erase.h: the pager's part of secure delete (index/kv/core/erasure.h). */
#ifndef SDB_ENGINE_PAGER_PAGER_ERASE_H
#define SDB_ENGINE_PAGER_PAGER_ERASE_H

#include "engine/pager/pager.h"

/*
 * While this is on, pages and extents are written with zeros in their unused bytes, and new
 * superblocks have `owes_erasure`.
 */
void sdb__pager_set_erasing(struct pager *pager, bool is_on);
/*
 * True if, since the last call, a page or an extent has entered the map with its unused bytes:
 * memory was short, or it was written before erasing began.
 */
bool sdb__pager_missed_scrub(struct pager *pager);

/* Moves an extent of `size` bytes if the rest of its last block is not zero. Not at a cut. */
SDB_MUST_USE sdb_status sdb__pager_erase_padding(struct pager *pager, uint64_t id, uint64_t size);

/*
 * After an open: if the file was closed with a complete erasure, its free blocks need no other. To
 * keep that true across a crash, they are not used until a superblock without the flag is durable.
 */
SDB_MUST_USE sdb_status sdb__pager_recall_erased(struct pager *pager);
/* True if a checkpoint may release blocks even though no page has changed. */
bool sdb__pager_has_retired_blocks(struct pager *pager);
/* True if, for lack of memory, unused blocks stay allocated until the next open. */
bool sdb__pager_has_leaked_blocks(struct pager *pager);
/* True if free blocks cannot be erased yet, because a mapped reader has them pinned. */
bool sdb__pager_has_pinned_blocks(struct pager *pager);
/* True while a backup, a check or another process may be reading an older checkpoint. */
bool sdb__pager_has_old_readers(struct pager *pager);

/*
 * Writes the newest superblock again with these flags, so that both slots describe the same
 * checkpoint. Conditions and errors are those of sdb__pager_announce_log.
 */
SDB_MUST_USE sdb_status sdb__pager_store_erasure(struct pager *pager, bool owes_erasure,
                                                 bool is_erased);

/*
 * Shortens the file, zeroes its free blocks and syncs it. It reads only those that are not known to
 * be erased. Not during a checkpoint. SDB_IO is final for the pager.
 * It also waits for the writes to allocated blocks, and returns SDB_END if one does not come.
 */
SDB_MUST_USE sdb_status sdb__pager_erase_free(struct pager *pager);

#endif
