/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_dependencies.h: detects copies of groups that have only a part of a transaction or a move.
 *
 * Each step of a two-phase commit relies on the step before it in another group, and the source of
 * a move deletes its rows only because the destination has them. A reply therefore names the
 * *position* of its group, and the next request carries that. Its group stores the latest position
 * of each other group that it has relied on. A copy that has not reached it lacks its part.
 *
 * A position is the group, its Raft term and its sequence number.
 */
#ifndef SDB_SERVICES_CLUSTER_SHARD_GROUP_DEPENDENCIES_H
#define SDB_SERVICES_CLUSTER_SHARD_GROUP_DEPENDENCIES_H

#include "services/cluster/shard/group_store.h"

/* After a request has succeeded: stores the positions that it carries, and sets the reply's. */
sdb_status sdb__group_note_dependencies(struct group_store *store,
                                        const struct shard_message *request);

/* A stopped replica, with all of its log applied. */
struct group_copy {
    sdb_db *db;    /* NULL: there is none, and nothing is reported about it */
    uint64_t term; /* of its last entry; 0 if that is unknown */
};

/* Calls `report` for each pair of groups that disagree. The copies are numbered from 1. */
sdb_status sdb__groups_find_incomplete(const struct group_copy *copies, uint32_t group_count,
                                       void (*report)(void *context, uint32_t group,
                                                      const char *message),
                                       void *context);

/* For a replica that is not replicated, before its terms start again. */
sdb_status sdb__group_clear_dependencies(sdb_keyspace *rows);

#endif
