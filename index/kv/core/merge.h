/* SPDX-License-Identifier: Apache-2.0 */
/*
 * merge.h: operands that are merged into values: what operators make of them, what a transaction
 * sees of its own, and what a commit puts into the trees.
 *
 * The *value* of an OP_MERGE is the operator's number, u8, and the operand. `base` is what the key
 * has before; NULL: nothing.
 */
#ifndef SDB_INDEX_KV_MERGE_H
#define SDB_INDEX_KV_MERGE_H

#include "index/kv/core/database.h"

/* An operator that a higher layer defines. Its number is stored in logs, and never changes. */
struct merge_extension {
    unsigned number; /* above SDB_MERGE_UNION and below SDB_MERGE_USER */
    /* Refuses an operand that no stored value could take. May be NULL. */
    sdb_status (*check)(const sdb_allocator *allocator, struct bytes operand);
    /* Passes the new value to sdb_merge_emit. The operand has not been checked. */
    sdb_status (*evaluate)(const sdb_allocator *allocator, const struct bytes *base,
                           struct bytes operand, sdb_merge_result *result);
};

/* Ends with NULL (extras/merge_extensions.c). */
extern const struct merge_extension *const sdb__merge_extensions[];

/* True if the value of an OP_MERGE is an append. */
static inline bool merge_is_append(struct bytes value)
{
    return value.size && value.data[0] == SDB_MERGE_APPEND;
}

/* The operand in the value of an OP_MERGE, which is not empty. */
static inline struct bytes merge_operand(struct bytes value)
{
    return (struct bytes){value.data + 1, value.size - 1};
}

/* ---- merge_ops.c ---- */
/* SDB_INVALID: there is no such operator, or it can never take such an operand. */
SDB_MUST_USE sdb_status sdb__merge_judge(const sdb_db *db, unsigned number, struct bytes operand);
/* Judges the operators given in options. */
SDB_MUST_USE sdb_status sdb__merge_judge_options(const sdb_options *options);
/*
 * The value that comes of `base` and an operation's value, into `out`, which must not hold either.
 * SDB_INVALID, SDB_LIMIT: they do not fit together, with a sentence.
 */
SDB_MUST_USE sdb_status sdb__merge_evaluate(const sdb_db *db, const struct bytes *base,
                                            struct bytes value, struct buffer *out);
/*
 * The same, but `base` may be the content of `out`, and an append then costs only its operand.
 * `spare` is scratch space.
 */
SDB_MUST_USE sdb_status sdb__merge_accumulate(const sdb_db *db, const struct bytes *base,
                                              struct bytes value, struct buffer *out,
                                              struct buffer *spare);
/* SDB_LIMIT if a value of `size` bytes cannot grow by `added` bytes. */
SDB_MUST_USE sdb_status sdb__merge_check_growth(uint64_t size, uint64_t added);

/* ---- merge.c ---- */
/* Whether what the transaction sees of a key that it merged into needs the committed value. */
SDB_MUST_USE sdb_status sdb__merge_needs_base(const struct write_set *writes, uint32_t keyspace,
                                              struct bytes key, bool *out_needs);
/*
 * What the transaction sees of a key that it merged into, into `value`. `base` is the committed
 * value, if that is needed; it may lie in `value`. *expiry, which may be NULL, is that of the base,
 * and then that of what the transaction sees: a merge keeps it, and one that finds nothing takes
 * the keyspace's time to live.
 */
SDB_MUST_USE sdb_status sdb__merge_own(const sdb_txn *txn, const sdb_keyspace *keyspace,
                                       struct bytes key, const struct bytes *base,
                                       struct buffer *value, uint64_t *expiry);

/* ---- merge_commit.c ---- */
/*
 * Adds to `puts` what the merges of a write set come to, as OP_PUTs, on top of what is committed
 * now and of the other operations. Under commit_lock. Statuses of sdb__merge_evaluate: the commit
 * cannot be. With `keeps_appends`, a large value that is only appended to gets one OP_MERGE of all
 * the operands instead, and is not read.
 */
SDB_MUST_USE sdb_status sdb__merge_resolve(sdb_db *db, const struct write_set *writes,
                                           bool keeps_appends, struct write_set *puts);
/* Creates the extent that applying such an OP_MERGE needs. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__merge_write_append(sdb_db *db, const struct kv_op *op,
                                                struct extent *out_extent);
/*
 * Finds the transaction's merges whose keys it has also read, which validation treats as puts.
 * Call it when the transaction has made its last change, and before its commit takes any lock.
 */
SDB_MUST_USE sdb_status sdb__merge_find_reads(sdb_txn *txn);
/* Marks the merges in a piece as superseded: once the log has them, their outcome is applied. */
void sdb__merge_hide(uint8_t *ops, size_t size);

#endif
