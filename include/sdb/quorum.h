/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/quorum.h: leaderless replication of one keyspace, as a step function
 * (docs/replication/leaderless.md).
 *
 * Each key lives on N members. Any member coordinates a request, and waits for R replicas to answer
 * a read or for W to store a write. Read repair, hinted handoff and Merkle anti-entropy update the
 * other replicas. R + W > N does not make the keyspace linearizable.
 *
 * For each event, the host:
 *   1. calls sdb_quorum_step in a transaction, and commits only if it returns SDB_OK;
 *   2. sends the messages, those to this member too, unless the commit failed. One that has
 *      `needs_sync` waits until all commits so far are durable. Messages may be lost, repeated or
 *      reordered;
 *   3. reports the results, and schedules SDB_QUORUM_TICK for `tick_ms`.
 *
 * One thread at a time may use a member. Pointers must not be NULL unless stated.
 */
#ifndef SDB_QUORUM_H
#define SDB_QUORUM_H

#include <sdb/versioned.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    SDB_QUORUM_MEMBERS_MAX = 64,
    SDB_QUORUM_REPLICAS_MAX = 7,
    SDB_QUORUM_VALUE_MAX = 1 << 20,
    SDB_QUORUM_SIBLINGS_MAX = 32,        /* a replica refuses a write that would leave it more, */
    SDB_QUORUM_SIBLING_BYTES_MAX = 8 << 20, /* or more bytes in them */
    SDB_QUORUM_PENDING_MAX = 1024,       /* requests that one member coordinates at a time */
    SDB_QUORUM_MESSAGE_MAX = 66 << 20
};

typedef struct sdb_quorum sdb_quorum;

/* Zero in a field selects its default. Members must agree on the names, `n` and `policy`. */
typedef struct sdb_quorum_options {
    size_t size;                /* sizeof(sdb_quorum_options) */
    const char *const *members; /* distinct names, in any order; events use indexes into this */
    unsigned member_count, self;
    unsigned n;                 /* default: 3, or all members if there are fewer */
    unsigned r, w;              /* default: a majority of n */
    sdb_conflict_policy policy; /* default: siblings */
    uint64_t seed;              /* required: random, and different at every start */
    uint32_t timeout_ms;        /* of a request; default 2,000 */
    uint32_t handoff_ms;        /* between attempts to deliver hints; default 1,000 */
    uint32_t anti_entropy_ms;   /* between comparisons with another member; default 10,000 */
    const sdb_allocator *allocator;
} sdb_quorum_options;

/* The options are copied. Errors: SDB_INVALID, SDB_NOMEM. */
SDB_API SDB_MUST_USE sdb_status sdb_quorum_new(const sdb_quorum_options *options,
                                               sdb_quorum **out_quorum);
/* Pending requests get no result. NULL is allowed. */
SDB_API void sdb_quorum_free(sdb_quorum *quorum);

typedef enum sdb_quorum_event_type {
    SDB_QUORUM_TICK = 0,
    SDB_QUORUM_MESSAGE,     /* `data` has arrived from `member` */
    SDB_QUORUM_UNREACHABLE, /* optional: the connection to `member` has failed */
    SDB_QUORUM_GET,         /* this and the following are requests, and get one result each */
    SDB_QUORUM_GET_LOCAL,   /* reads only this member's storage, and repairs nothing */
    SDB_QUORUM_PUT,         /* `data` is the value */
    SDB_QUORUM_DELETE
} sdb_quorum_event_type;

typedef struct sdb_quorum_event {
    sdb_quorum_event_type type;
    uint64_t now_ms, unix_ms; /* a monotonic clock, and the wall clock */
    unsigned member;
    sdb_slice key, data;
    /*
     * From a read of this key, or NULL. Under the siblings policy, a put without one replaces
     * nothing. A delete without one reads the key first.
     */
    const char *context;
    unsigned quorum; /* overrides R or W, unless it is 0 */
    void *request;   /* returned in the result */
} sdb_quorum_event;

typedef struct sdb_quorum_message {
    const struct sdb_quorum_message *next;
    unsigned to;
    bool needs_sync;
    sdb_slice data;
} sdb_quorum_message;

typedef struct sdb_quorum_result {
    const struct sdb_quorum_result *next;
    void *request;
    /*
     * SDB_NOTFOUND: a read found no value. SDB_IN_DOUBT: fewer than W replicas confirmed a write,
     * which may still take effect. SDB_BUSY: too few answered a read, or too many requests are
     * pending. After that, SDB_INVALID, SDB_LIMIT or SDB_NOMEM, nothing was written.
     */
    sdb_status status;
    const char *error;     /* for a negative status */
    sdb_siblings siblings; /* of a read, also with SDB_NOTFOUND; deletes are left out */
} sdb_quorum_result;

/* The lists are valid until the next step. */
typedef struct sdb_quorum_output {
    const sdb_quorum_message *messages;
    const sdb_quorum_result *results;
    uint64_t tick_ms; /* on the monotonic clock */
} sdb_quorum_output;

typedef sdb_status (*sdb_quorum_visit_fn)(void *context, sdb_slice key, sdb_slice value);

/* A transaction on an ordered map that only this member uses. */
typedef struct sdb_quorum_storage {
    /* Returns SDB_NOTFOUND, or a value that is valid until the next call. */
    sdb_status (*get)(void *context, sdb_slice key, sdb_slice *out_value);
    /* A NULL value deletes the key, if it exists. */
    sdb_status (*set)(void *context, sdb_slice key, const sdb_slice *value);
    /* Visits a range in order. SDB_END from `visit` ends the scan with SDB_OK. */
    sdb_status (*scan)(void *context, const sdb_range *range, sdb_quorum_visit_fn visit,
                       void *visit_context);
    void *context;
} sdb_quorum_storage;

/*
 * Handles one event. The output is valid and the member stays usable after a failure too.
 * SDB_INVALID: a malformed message, or one from a member with other options. SDB_PEER: a member has
 * refused a message. Errors of the storage are passed on.
 */
SDB_API SDB_MUST_USE sdb_status sdb_quorum_step(sdb_quorum *quorum,
                                                const sdb_quorum_storage *storage,
                                                const sdb_quorum_event *event,
                                                sdb_quorum_output *out_output);
/*
 * The same, with a keyspace in an SDB_TXN_WRITE transaction as the storage. A host that cannot
 * begin one passes NULL: the storage then fails, and requests still get their results.
 */
SDB_API SDB_MUST_USE sdb_status sdb_quorum_step_txn(sdb_quorum *quorum, sdb_txn *txn,
                                                    sdb_keyspace *keyspace,
                                                    const sdb_quorum_event *event,
                                                    sdb_quorum_output *out_output);

/* Stores the indexes of the members that hold a key, and returns N. */
SDB_API unsigned sdb_quorum_replicas(const sdb_quorum *quorum, sdb_slice key,
                                     unsigned out_members[SDB_QUORUM_REPLICAS_MAX]);

/* The counters start at sdb_quorum_new. */
typedef struct sdb_quorum_stats {
    size_t size; /* sizeof(sdb_quorum_stats), set by the caller */
    unsigned n, r, w;
    sdb_conflict_policy policy;
    uint64_t unreachable; /* bit i: member i has failed to answer, and has been silent since */
    uint64_t requests, failed_requests, read_repairs, hints_stored, hints_delivered;
    uint64_t anti_entropy_rounds, anti_entropy_repairs;
} sdb_quorum_stats;

SDB_API void sdb_quorum_stat(const sdb_quorum *quorum, sdb_quorum_stats *out_stats);

#ifdef __cplusplus
}
#endif
#endif
