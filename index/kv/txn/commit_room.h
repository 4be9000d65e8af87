/* SPDX-License-Identifier: Apache-2.0 */
/* commit_room.h: the disk space that a commit claims before it is logged (core/disk_room.h). */
#ifndef SDB_INDEX_KV_TXN_COMMIT_ROOM_H
#define SDB_INDEX_KV_TXN_COMMIT_ROOM_H

#include "index/kv/core/disk_room.h"
#include "index/kv/core/prepared_room.h"
#include "index/kv/txn/commit.h"

enum {
    COMMIT_PAGES = 4,    /* of the catalog, and of the records that validation adds */
    PAGES_PER_OP = 4,    /* a leaf, its parent, and a split of each */
    PAGES_PER_RANGE = 256,
    SPACE_PER_OP_BYTE = 4 /* the log, and leaves that are half full */
};

typedef sdb_status (*op_visit_fn)(void *context, const struct kv_op *op);
typedef sdb_status (*op_source_fn)(void *source, op_visit_fn visit, void *context);

/* All of these are called under commit_lock. */

/* A cheap bound for the page bytes of operations of `bytes`, which touch at most `pages`. */
uint64_t sdb__commit_bound_pages(sdb_db *db, uint64_t pages, uint64_t bytes);
/* Sets the claim's page_bytes for a commit that has not begun, with its large values. */
SDB_MUST_USE sdb_status sdb__commit_count_later_pages(sdb_db *db, op_source_fn each, void *source,
                                                      struct room_claim *claim);

/* A decided commit is never refused, and may use all of the reserve. */
static inline bool commit_is_decided(const struct commit *c)
{
    return c->kind->is_decided || sdb__prepared_is_decided(c->db, c->options->writes);
}

/* The slow path of commit_claim_room. */
SDB_MUST_USE sdb_status sdb__commit_measure_room(const struct commit *c, struct room_claim *claim);

/* SDB_END: the commit does not fit; pass *claim to sdb__disk_room_recover. */
SDB_MUST_USE static inline sdb_status commit_claim_room(const struct commit *c,
                                                        struct room_claim *claim)
{
    const struct write_set *w = c->options->writes;

    if (w && !w->range_ops && !w->spill && !c->catalog && !c->db->prepared.is_active &&
        disk_room_spend(c->db, (w->count * PAGES_PER_OP + COMMIT_PAGES) *
                                       sdb__pager_page_size(c->db->pager) +
                                   w->bytes * SPACE_PER_OP_BYTE))
        return SDB_OK;
    return sdb__commit_measure_room(c, claim);
}

#endif
