/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/shard_client.h: transactions on the sharded keyspaces of a cluster, through any node. It is
 * part of libsdb-server. Use sdb_client_call for scans and administration
 * (docs/cluster/sharding.md).
 */
#ifndef SDB_SHARD_CLIENT_H
#define SDB_SHARD_CLIENT_H

#include <sdb/client.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef enum sdb_shard_op_type {
    SDB_SHARD_GET = 0,
    SDB_SHARD_PUT,
    SDB_SHARD_DELETE,
    SDB_SHARD_ADD,          /* adds `by` to a decimal integer; a missing key counts as 0 */
    SDB_SHARD_ADD_AT_LEAST, /* the same, with the condition that the sum is at least `min` */
    SDB_SHARD_IF_EQUAL,     /* the conditions: the key has `value`, */
    SDB_SHARD_IF_PRESENT,   /* has any value, */
    SDB_SHARD_IF_ABSENT     /* or has none */
} sdb_shard_op_type;

/* Zero the fields that an operation does not use. */
typedef struct sdb_shard_op {
    sdb_shard_op_type type;
    const char *keyspace;
    sdb_slice key, value;
    int64_t by, min;
    uint64_t ttl_seconds; /* of a put; 0: it never expires */
    /* Output: the value that was read, or the sum; else NULL. Valid until the next request. */
    sdb_slice result;
} sdb_shard_op;

/*
 * Runs 1 to 1,000 operations in order, atomically and with strict serializability. If
 * `idempotency_key` is not NULL, the same call may be repeated for a day and commits at most once.
 *
 * SDB_EXISTS: an earlier call with this key has committed; there are no results.
 * SDB_CONSTRAINT: nothing has changed. *out_failed is the index of an operation whose condition is
 *   false, or `count` if the idempotency key was used for another request. It may be NULL.
 * SDB_IN_DOUBT, SDB_IO, SDB_PEER, SDB_NOMEM, SDB_CANCELLED: the outcome is unknown.
 * SDB_BUSY, SDB_NOTFOUND (a keyspace), SDB_INVALID, SDB_LIMIT, SDB_DENIED: nothing has changed.
 */
SDB_API SDB_MUST_USE sdb_status sdb_shard_transact(sdb_client *client, sdb_shard_op *ops,
                                                   size_t count, const char *idempotency_key,
                                                   size_t *out_failed);

#ifdef __cplusplus
}
#endif
#endif
