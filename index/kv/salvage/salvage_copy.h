/* SPDX-License-Identifier: Apache-2.0 */
/* salvage_copy.h: the new database, as salvage_copy.c and its helpers write it. */
#ifndef SDB_INDEX_KV_SALVAGE_SALVAGE_COPY_H
#define SDB_INDEX_KV_SALVAGE_SALVAGE_COPY_H

#include "index/kv/core/database.h"
#include "index/kv/salvage/salvage.h"

/* An entry that was removed from an LSM keyspace because it may be outdated. */
struct salvage_withdrawn {
    const struct salvage_withdrawn *next;
    uint32_t keyspace;
    struct bytes key, value;
};

struct salvage_copy {
    struct salvage *s;
    sdb_db *db;
    sdb_keyspace *keyspace; /* that is being filled */
    struct bytes lower;     /* keys below it were clipped from the current LSM table */
    struct write_set writes;
    uint64_t log_until;     /* the last commit to replay */
    uint64_t cells;         /* copied so far */
    unsigned filled_trees;  /* of the current keyspace that had cells */
    const struct salvage_withdrawn *withdrawn; /* in the arena, grouped by keyspace */
};

/* salvage_lsm.c: the `lose` callback of a tree. The context is the salvage_copy. */
SDB_MUST_USE sdb_status sdb__salvage_withdraw_older(void *context, const struct salvage_tree *tree,
                                                    const struct salvage_loss *loss,
                                                    bool *out_is_exact);

/* Copies the entries of a tree from `lower` on into c->keyspace. */
SDB_MUST_USE sdb_status sdb__salvage_copy_tree(struct salvage_copy *c, struct salvage_tree tree,
                                               struct bytes lower);

/* SDB_END: a commit was applied in part. Start again, with the lowered c->log_until. */
SDB_MUST_USE sdb_status sdb__salvage_replay(struct salvage_copy *c);

#endif
