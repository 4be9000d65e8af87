/* SPDX-License-Identifier: Apache-2.0 */
/* commit_room.h: the disk space that a commit claims before it is logged (core/disk_room.h). */
#ifndef SDB_INDEX_KV_TXN_COMMIT_ROOM_H
#define SDB_INDEX_KV_TXN_COMMIT_ROOM_H

#include "index/kv/core/disk_room.h"
#include "index/kv/txn/commit.h"

enum {
    COMMIT_PAGES = 4,    /* of the catalog, and of the records that validation adds */
    PAGES_PER_OP = 4,    /* a leaf, its parent, and a split of each */
    PAGES_PER_RANGE = 256,
    SPACE_PER_OP_BYTE = 4 /* the log, and leaves that are half full */
};

/* The slow path of commit_claim_room. */
SDB_MUST_USE sdb_status sdb__commit_measure_room(const struct commit *c, struct room_claim *claim);

/* Under commit_lock. SDB_END: the commit does not fit; pass *claim to sdb__disk_room_recover. */
SDB_MUST_USE static inline sdb_status commit_claim_room(const struct commit *c,
                                                        struct room_claim *claim)
{
    const struct write_set *w = c->options->writes;

    if (w && !w->range_ops && !w->spill && !c->catalog &&
        disk_room_spend(c->db, (w->count * PAGES_PER_OP + COMMIT_PAGES) *
                                       sdb__pager_page_size(c->db->pager) +
                                   w->bytes * SPACE_PER_OP_BYTE))
        return SDB_OK;
    return sdb__commit_measure_room(c, claim);
}

#endif
