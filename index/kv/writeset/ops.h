/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ops.h: changes as bytes: what stands in the log, and in a transaction's write set.
 *
 * A log body is: commit number u64, time u64 (Unix ms), then operations. An operation is
 *   code u8, keyspace varint, key size varint, value size varint, key, value
 *   code 1 put · 2 delete (value empty) · 3 make keyspace (key: its name; value: packing u32,
 *   or empty for 0) · 4 drop keyspace (both empty) · 5 merge (value: operator number u8, operand)
 *   6 load (value: index/kv/extras/load.c)
 *   8 delete range (all keys >= key and, unless value is empty, < value)
 *   9 by the form u8 with which the value begins:
 *     0 put with an expiry: then expiry u64 (Unix ms, not 0), and what the value shall be
 *     1 time to live of the keyspace: then u64 (ms; 0: none); key empty
 *     2 remove if it has an expiry <= the u64 that follows
 *     3 how the LSM keyspace merges from now on: then u64 (enum lsm_strategy); key empty
 *   Form 0 is at the same time what stands in a leaf's cell (index/btree/node.h), so that it goes
 *   there from here without being put together.
 *   Bit 0x80 of the code: superseded by a later operation of the same body; not applied.
 */
#ifndef SDB_INDEX_KV_OPS_H
#define SDB_INDEX_KV_OPS_H

#include "engine/base/bytes.h"
#include "index/btree/node.h"

enum op_code {
    OP_PUT = 1, /* also of one with an expiry */
    OP_DEL = 2,
    OP_MAKE = 3,
    OP_DROP = 4,
    OP_MERGE = 5,
    OP_LOAD = 6,
    OP_DELRANGE = 8,
    OP_TTL = 0x11, /* these are not codes of the encoding, but forms of OP_TIMED + 0x10 */
    OP_REAP = 0x12,
    OP_STRATEGY = 0x13
};
enum { OP_TIMED = 9, OP_TIMED_HEAD = 9, OP_FORM_PUT = 0, OP_FORM_REAP = 2, OP_FORM_MOST = 3 };
enum { OP_SUPERSEDED = 0x80, OP_HEAD_MOST = 1 + 3 * VARINT_MAX, BODY_HEAD = 16 };

struct kv_op {
    enum op_code code;
    bool superseded;
    uint32_t keyspace;
    struct bytes key, value; /* borrowed from the encoded bytes; value without a head */
    uint64_t time; /* OP_PUT: its expiry, or 0; OP_TTL: ms; OP_REAP: the time; or the strategy */
};

/*
 * True for operations on one key that mean the same whatever is done to other keys before or after:
 * only these may be applied in the order of their keys.
 */
static inline bool op_is_keyed(enum op_code code)
{
    return code == OP_PUT || code == OP_DEL || code == OP_MERGE || code == OP_REAP;
}

/* True when what the key had before is of no account: earlier operations on it may be left out. */
static inline bool op_replaces(enum op_code code) { return code == OP_PUT || code == OP_DEL; }

/*
 * The merge operator of AUTOINCREMENT. Its operand is a byte, 1 if the key must exist, and a record
 * of a name and an integer. It keeps the record with the greater integer.
 */
enum { MERGE_SEQUENCE = 17 };

/* True for a merge that does not conflict even if its transaction has read the key. */
static inline bool op_is_sequence(const struct kv_op *op)
{
    return op->code == OP_MERGE && op->value.size && op->value.data[0] == MERGE_SEQUENCE;
}

/* For a set of keyspaces in one word, in which several may have the same bit. */
static inline uint64_t keyspace_bit(uint32_t keyspace) { return UINT64_C(1) << (keyspace & 63); }

/* True when an operation leaves its key without a value for whoever reads at `now_ms`. */
static inline bool op_is_gone(const struct kv_op *op, uint64_t now_ms)
{
    return op->code == OP_DEL || (op->code == OP_PUT && op->time && op->time <= now_ms);
}

/* Writes an operation's head at `to` (OP_HEAD_MOST bytes); returns its size. */
size_t sdb__op_head(uint8_t *to, unsigned code, uint32_t keyspace, size_t key_size,
                    size_t value_size);
/*
 * Writes the head of the value of an operation that is encoded as OP_TIMED; returns OP_TIMED_HEAD,
 * or 0 if the operation has none.
 */
size_t sdb__op_timed_head(uint8_t to[OP_TIMED_HEAD], enum op_code code, uint64_t time);
/* True when the value of an OP_PUT stands in the leaf of its key. */
bool sdb__op_is_inline(uint32_t page_size, const struct kv_op *op);

/* The bounds of OP_DELRANGE: lower is op->key; upper, or NULL. Borrowed like the operation's. */
static inline const struct bytes *op_upper(const struct kv_op *op)
{
    return op->value.size ? &op->value : NULL;
}

size_t sdb__op_read_any(const uint8_t *at, const uint8_t *end, struct kv_op *out_op);

/*
 * Reads the operation at `at`; returns its whole size, 0 when it is not one. Each is read several
 * times on its way into a tree, and most are puts or deletions whose numbers take a byte each.
 */
static inline size_t sdb__op_read(const uint8_t *at, const uint8_t *end, struct kv_op *out_op)
{
    enum { HEAD = 4 };
    size_t size;

    if (end - at < HEAD || get_u32(at) & 0x80808000 || !op_replaces((enum op_code)(*at & 0x7f)) ||
        end - at < HEAD + at[2] + at[3]) {
        struct kv_op op = {0}; /* the caller's can stay in registers if no call gets its address */

        size = sdb__op_read_any(at, end, &op);
        *out_op = op;
        return size;
    }
    size = (size_t)HEAD + at[2] + at[3];
    *out_op = (struct kv_op){.code = (enum op_code)(*at & 0x7f),
                          .superseded = (*at & OP_SUPERSEDED) != 0, .keyspace = at[1],
                          .key = {at + HEAD, at[2]}, .value = {at + HEAD + at[2], at[3]}};
    return size;
}

/* True when more bytes could make an operation of these, which are not (yet) one. */
bool sdb__op_is_begun(const uint8_t *at, const uint8_t *end);

#endif
