/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/multileader.h: reconciles copies of a keyspace that are edited independently
 * (docs/replication/sync.md).
 *
 *     const sdb_endpoint a = {.db = laptop}, b = {.db = phone};
 *
 *     sdb_multileader_enable(&a, "notes", SDB_POLICY_SIBLINGS);
 *     ... sdb_put and sdb_del on either database ...
 *     sdb_multileader_sync(&a, &b, "notes", NULL, NULL);
 *
 * Any thread may call these functions while others use the databases. They block, and run their own
 * transactions. Pointers must not be NULL unless stated.
 *
 * Errors, besides those of a commit and of an endpoint's `call`:
 *     SDB_NOTFOUND  the keyspace does not exist or is not synced
 *     SDB_DENIED    its name starts with sql/ or sdb/
 *     SDB_INVALID   policies differ, a message is malformed, or a CRDT keyspace has another value
 *     SDB_LIMIT     a key or a value is too large; the message names the key
 */
#ifndef SDB_MULTILEADER_H
#define SDB_MULTILEADER_H

#include <sdb/versioned.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { SDB_MULTILEADER_VALUE_MAX = 8 << 20 };

/* A server passes the body of a POST to this route to sdb_multileader_serve. */
#define SDB_MULTILEADER_ROUTE "/v1/sync"

/* One copy: an open database, or if `db` is NULL, a function that reaches a remote one. */
typedef struct sdb_endpoint {
    sdb_db *db;
    /* Delivers a request to sdb_multileader_serve. The reply must last until the next call. */
    sdb_status (*call)(void *context, sdb_slice request, sdb_slice *out_reply);
    void *context;
} sdb_endpoint;

/* Answers one request, and keeps no state between requests. A malformed one changes nothing. */
SDB_API SDB_MUST_USE sdb_status sdb_multileader_serve(sdb_db *db, sdb_slice request,
                                                      sdb_encoded *out_reply);
/* Copies the name of a request's keyspace, for access checks. It is "" for a listing. */
SDB_API SDB_MUST_USE sdb_status
sdb_multileader_request_keyspace(sdb_slice request, char out_name[SDB_KEYSPACE_NAME_MAX + 1]);

/*
 * Starts to track the edits of a keyspace, and creates it if needed. Call it before the file is
 * copied. It may be repeated. SDB_POLICY_UNSET means the current policy, or else siblings.
 */
SDB_API SDB_MUST_USE sdb_status sdb_multileader_enable(const sdb_endpoint *endpoint,
                                                       const char *keyspace,
                                                       sdb_conflict_policy policy);
/* Discards the keyspace's versions, tombstones and hidden siblings. Its visible data stays. */
SDB_API SDB_MUST_USE sdb_status sdb_multileader_disable(const sdb_endpoint *endpoint,
                                                        const char *keyspace);

typedef struct sdb_synced_keyspace {
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_conflict_policy policy;
    uint64_t conflicts; /* keys that have siblings */
} sdb_synced_keyspace;

/* Moves to the synced keyspace after keyspace->name, which is "" at first. SDB_END: no more. */
SDB_API SDB_MUST_USE sdb_status sdb_multileader_next(const sdb_endpoint *endpoint,
                                                     sdb_synced_keyspace *keyspace);

/* Zero in a field selects its default. Set `size` to sizeof(sdb_multileader_options). */
typedef struct sdb_multileader_options {
    size_t size;
    sdb_conflict_policy policy; /* default: that of either copy, or else siblings */
    /* Gets the bytes exchanged so far. A result other than 0 ends the sync with SDB_CANCELLED. */
    sdb_progress_fn progress;
    void *context;
} sdb_multileader_options;

typedef struct sdb_multileader_stats {
    size_t size; /* sizeof(sdb_multileader_stats), set by the caller */
    sdb_conflict_policy policy;
    uint64_t updated_a, updated_b; /* keys whose versions changed in each copy */
    uint64_t conflicts;            /* keys of `a` that have siblings afterwards */
    uint64_t requests, bytes;      /* exchanged with `b`, in both directions */
    bool had_no_history; /* both copies had the keyspace, and at least one was not tracking it */
} sdb_multileader_stats;

/*
 * Gives each copy the edits that the other had when the call began, after enabling sync where
 * needed. It commits in batches: after a failure or a crash nothing is lost, and another call does
 * the rest. `options` and `out_stats` may be NULL.
 */
SDB_API SDB_MUST_USE sdb_status sdb_multileader_sync(const sdb_endpoint *a, const sdb_endpoint *b,
                                                     const char *keyspace,
                                                     const sdb_multileader_options *options,
                                                     sdb_multileader_stats *out_stats);

/* The arguments are valid during the call. A status other than SDB_OK ends the listing. */
typedef sdb_status (*sdb_conflict_fn)(void *context, sdb_slice key, const sdb_siblings *siblings);

/*
 * Visits the keys >= `from` that have siblings, in order, and returns SDB_OK or the status of `fn`,
 * which may resolve them. sdb_get returns the first sibling.
 */
SDB_API SDB_MUST_USE sdb_status sdb_multileader_conflicts(const sdb_endpoint *endpoint,
                                                          const char *keyspace, sdb_slice from,
                                                          sdb_conflict_fn fn, void *context);

/*
 * Replaces all siblings of a key with `choice`, whose timestamp is ignored. SDB_NOTFOUND: the key
 * has none. SDB_CONSTRAINT: `context` is not NULL, and the key has changed since it was listed.
 */
SDB_API SDB_MUST_USE sdb_status sdb_multileader_resolve(const sdb_endpoint *endpoint,
                                                        const char *keyspace, sdb_slice key,
                                                        const char *context,
                                                        const sdb_sibling *choice);

#ifdef __cplusplus
}
#endif
#endif
