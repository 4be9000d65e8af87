/* SPDX-License-Identifier: Apache-2.0 */
/* commit_request.h: the entry points of the commit pipeline, which txn/commit.c specifies. */
#ifndef SDB_INDEX_KV_COMMIT_REQUEST_H
#define SDB_INDEX_KV_COMMIT_REQUEST_H

#include "index/kv/writeset/readset.h"
#include "index/kv/writeset/writeset.h"

struct commit_waiter;
struct phase_request;
struct session;
struct snapshot;

/* What a caller wants committed, and how. */
struct commit_options {
    struct write_set *writes;
    const struct read_set *reads; /* or NULL */
    struct snapshot *snapshot;    /* to look for conflicts since; NULL for a batch */
    /* Or NULL. Called under commit_lock when only the log can still refuse. It may refuse too. */
    sdb_status (*confirm)(void *context);
    void *context;
    const struct phase_request *phase; /* of a guest's prepared transaction, or NULL */
    struct session *session;           /* for `tells_host` */
    struct commit_waiter *pending;     /* if set, a replicated commit may return SDB_END */
    sdb_durability durability;
    bool tells_host; /* sdb__host_committed is called once it is visible */

    bool is_snapshot_closed;
    bool is_done; /* it is committed, whatever status is returned */
};

/* Commits options->writes. The snapshot is closed in any case. */
SDB_MUST_USE sdb_status sdb__commit_with(sdb_db *db, struct commit_options *options);
/* For a transaction that has only read: calls `confirm` while its reads hold. It stays open. */
SDB_MUST_USE sdb_status sdb__commit_reads(sdb_db *db, const struct commit_options *options);
static inline sdb_status sdb__commit(sdb_db *db, struct write_set *writes,
                                     const struct read_set *reads, struct snapshot *snapshot,
                                     sdb_durability durability)
{
    return sdb__commit_with(db, &(struct commit_options){writes, reads, snapshot,
                                                         .durability = durability});
}

#endif
