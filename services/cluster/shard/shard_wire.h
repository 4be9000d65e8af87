/* SPDX-License-Identifier: Apache-2.0 */
/* shard_wire.h: operations, and the messages to and from groups. See docs/format/sharding.md. */
#ifndef SDB_SERVICES_CLUSTER_SHARD_SHARD_WIRE_H
#define SDB_SERVICES_CLUSTER_SHARD_SHARD_WIRE_H

#include "engine/cluster/shard/shard_table.h"
#include "engine/text/text_writer.h"

enum {
    SHARD_MAX_KEY = 4096,
    SHARD_MAX_VALUE = 1024 * 1024,
    SHARD_MAX_OPS = 1000,
    SHARD_MAX_TXN_BYTES = 4 * 1024 * 1024, /* of the operations, and of one group's results */
    SHARD_MAX_MESSAGE = 2 * SHARD_MAX_TXN_BYTES,
    RECEIPT_ID_BYTES = 16,
    RECEIPT_BYTES = RECEIPT_ID_BYTES + 8 /* the id, and a fingerprint of the request */
};

/* Varints and counted byte strings. After a malformed field, all reads return zeros. */
struct field_reader {
    sdb_slice rest;
    bool failed;
};

uint64_t sdb__shard_read_number(struct field_reader *in, uint64_t max);
sdb_slice sdb__shard_read_bytes(struct field_reader *in, size_t max);
void sdb__shard_write_number(struct text_writer *out, uint64_t number);
void sdb__shard_write_bytes(struct text_writer *out, sdb_slice bytes);

static inline sdb_slice written_bytes(const struct text_writer *out)
{
    return (sdb_slice){out->buffer.size ? (const void *)out->buffer.data : "", out->buffer.size};
}

/* The numbers of the enums in this file are stored and sent. */
enum shard_op_type {
    SHARD_GET,
    SHARD_PUT, /* number: the expiry in Unix milliseconds, or 0 */
    SHARD_DELETE,
    SHARD_ADD, /* adds `number` to a decimal value; the sum must be at least `min` */
    SHARD_IF_EQUAL,
    SHARD_IF_ABSENT,
    SHARD_IF_PRESENT,
    /*
     * A receipt records that the request with an idempotency key has committed. It belongs to
     * `key`, and moves with it. `value` has RECEIPT_BYTES, and `number` is the expiry.
     */
    SHARD_PUT_RECEIPT,
    SHARD_IF_NO_RECEIPT
};

/* Results and copied rows are operations too: a PUT for a value, and a DELETE for its absence. */
struct shard_op {
    enum shard_op_type type;
    uint32_t keyspace;
    sdb_slice key, value;
    int64_t number, min;
};

static inline bool shard_op_writes(const struct shard_op *op)
{
    return (op->type >= SHARD_PUT && op->type <= SHARD_ADD) || op->type == SHARD_PUT_RECEIPT;
}

void sdb__shard_write_op(struct text_writer *out, const struct shard_op *op);
/* Returns false at the end, or after a malformed operation. The slices borrow from the input. */
bool sdb__shard_read_op(struct field_reader *in, struct shard_op *out_op);

/* Each request has the fields in its comment, and its reply those after the arrow. */
enum shard_message_type {
    SHARD_REPLY,
    SHARD_EXECUTE, /* ops -> ops: the results */
    SHARD_PREPARE, /* the same with txn and groups */
    SHARD_DECIDE,  /* the same. The requests after this one may be repeated. */
    SHARD_RESOLVE, /* txn -> number: 1 if it has committed */
    SHARD_COMMIT,  /* txn */
    SHARD_ABORT,   /* txn */
    SHARD_FORGET,  /* txn */
    SHARD_SCAN,    /* keyspace, version, lower, upper, number: the limit -> ops, number, lower */
    /* These name a move by keyspace and version. */
    SHARD_EXPORT,  /* lower: a cursor -> ops, lower: the next cursor */
    SHARD_IMPORT,  /* ops, lower, upper: the cursors before and after them -> lower: the cursor */
    SHARD_CLEAN,   /* lower: a cursor -> lower: the next cursor */
    SHARD_COLLECT, /* deletes the data of dropped keyspaces */
    SHARD_STATUS,  /* -> number: about how many keys; version: the group's Raft cluster id */
    /* These are for a backup, whose id is txn.random. Its data is the values of `ops`, joined. */
    SHARD_MARK, /* number: 1 to commit an entry -> number: the applied index; version: as above */
    SHARD_COPY, /* version: the copy or 0; number: an offset -> ops, version, number: its index */
    SHARD_LOG   /* version: as for STATUS; number: an index; txn.time -> ops, number: the next */
};

enum {
    SHARD_NO_WAIT = 1 << 0, /* fail instead of waiting for a lock */
    SHARD_REVERSE = 1 << 1,
    SHARD_KEYS_ONLY = 1 << 2,
    SHARD_COUNT_ONLY = 1 << 3,
    SHARD_MORE = 1 << 4,   /* a scan, export or clean has not reached the end */
    SHARD_FINAL = 1 << 5,  /* an exported shard is frozen, and has no further changes */
    SHARD_IN_LOG = 1 << 6, /* an export is past the rows, and reads the change log */
    SHARD_SETTLED = 1 << 7, /* a group's members are exactly those in the catalog */
    SHARD_READING = 1 << 8  /* the main group's next entry is being read; it is never sent */
};

struct txn_id {
    uint64_t time, random;
};

/*
 * The sender's hybrid clock is in `node` of a request, and in txn.random of a reply.
 *
 * The steps of a commit and of a clean pass the positions of group_dependencies.h in `upper`.
 *
 * A reply that has failed has the error message in `lower`. Some statuses have a special meaning:
 *   SDB_READONLY    The request has not run. Send it to the leader, which `node` may name.
 *   SDB_BUSY        It has changed nothing. Route it again with a catalog of at least `epoch`.
 *   SDB_CONSTRAINT  The condition of operation `number` is false.
 *   SDB_EXISTS      The receipt exists; SDB_DENIED if it has another fingerprint.
 */
struct shard_message {
    enum shard_message_type type;
    sdb_status status;
    unsigned flags;
    uint32_t group, keyspace;
    uint64_t call, epoch, node, version, number;
    struct txn_id txn;
    sdb_slice groups; /* of a transaction, ascending; one byte each: the group minus 1 */
    sdb_slice lower, upper, ops;
};

void sdb__shard_write_message(struct text_writer *out, const struct shard_message *message);
/* Also checks each operation. The result borrows from `bytes`. Fails with SDB_CORRUPT. */
sdb_status sdb__shard_read_message(sdb_slice bytes, struct shard_message *out_message);
/* Returns the status of a reply, and makes a failure's message the thread's. */
sdb_status sdb__shard_reply_status(const struct shard_message *reply);
/* A reply with this status, which borrows sdb_errmsg(). */
struct shard_message sdb__shard_failure(sdb_status status);

#endif
