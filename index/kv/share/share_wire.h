/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_wire.h: the requests that a guest sends to the owner, and their encoding.
 *
 * A request is an operation (u8), a transaction id (u32, 0 for none) and arguments. A reply is a
 * fixed header, then the results if the status is SDB_OK, or else an error message. Numbers are
 * varints, and byte strings have their size in front. Both sides treat the input as untrusted.
 */
#ifndef SDB_INDEX_KV_SHARE_SHARE_WIRE_H
#define SDB_INDEX_KV_SHARE_SHARE_WIRE_H

#include <sdb/kv.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/platform/tunable.h"
#include "index/btree/node.h"

/*
 * A guest states a version in its hello, and the owner accepts it or refuses. A process speaks its
 * release's version and the one before, so raise it with every release: a guest decodes the values
 * that the owner sends, and does not notice when the file gets a new feature.
 */
enum { PROTOCOL_VERSION = 17, PROTOCOL_VERSION_PREVIOUS = PROTOCOL_VERSION - 1 };

/* The comments give the arguments, and after the arrow the results. */
enum request_op {
    REQUEST_PING,
    REQUEST_CATALOG, /* known version -> version, is_full, floor, {id, dropped, ttl, name}... */
    REQUEST_BEGIN,   /* flags, RESUME_ flags, commit, time, [board] -> id, commit, time */
    REQUEST_END,     /* commits */
    REQUEST_GET,     /* keyspace, key, wants value -> expiry, value */
    REQUEST_PART,    /* keyspace, key, offset, size -> size of all, its checksum, bytes;
                        for a value that is stored in its page -> 0, expiry, all bytes.
                        With size 0, the owner may send any value smaller than offset that way. */
    REQUEST_SCAN,    /* see host_read.c */
    REQUEST_COUNT,   /* keyspace, lower, has upper, upper -> count */
    REQUEST_WRITE,   /* log operations, up to the end */
    REQUEST_COMMIT,  /* see host_write.c */
    REQUEST_RECEIPT, /* slot, receipt number -> the nonce that is stored there or 0, is final */
    REQUEST_CLAIM,   /* enum claim_op, keyspace, savepoint */
    REQUEST_NUMBER,  /* keyspace, highest -> rowid */
    REQUEST_COUNTER, /* keyspace, which, enum counter_op, a, b -> value before */
    REQUEST_FENCE,   /* sets -> is fenced */
    REQUEST_FLUSH,   /* puts all commits into a checkpoint */
    REQUEST_ADMIN,   /* enum admin_op, keyspace, has name, name, a, b, durability -> result */
    REQUEST_SIZE,    /* as REQUEST_COUNT -> bytes */
    REQUEST_READERS, /* -> the newest commit, {pid, commit}... */
    REQUEST_OPS
};

/* The id of an unserved transaction (host_latest.c) is its entry on the board, with these. */
enum {
    TXN_READ_COUNT = 1 << 20, /* added for each read, so that the eighth sets the next flag */
    TXN_HANDS_OVER = 1 << 23,
    TXN_MAY_WRITE = 1 << 24,
    TXN_UNSERVED = 1 << 25
};
enum {
    RESUME_WANTED = 1,       /* the transaction began with an earlier owner */
    RESUME_READS_ITSELF = 2, /* which was the guest, and it still reads its own engine */
    RESUME_FENCED = 4,       /* it has a fence */
    RESUME_HAS_ROWIDS = 8,   /* it has taken rowids */
    RESUME_HAS_OWN_IDS = 16, /* it may have taken ids during a bypass, and must not commit */
    RESUME_FLAGS = 31
};
enum {
    COMMIT_PREPARES = 1, /* send REPLY_PREPARED before the commit is logged */
    COMMIT_TRACKS_RANGES = 2,
    COMMIT_TRACKS_KEYS = 4,
    COMMIT_READ_ALL = 8,
    COMMIT_HAS_GUARDS = 16,
    COMMIT_GUARDS_ALL = 32,
    COMMIT_IS_PHASE = 64, /* of a prepared transaction */
    COMMIT_KEEPS_LOCK = 128,
    COMMIT_DELETES_ROWS = 256, /* from version 17 */
    COMMIT_FLAGS = 511
};
enum { SCAN_HAS_KEY = 1, SCAN_HAS_LIMIT = 2, SCAN_WITH_VALUES = 4, SCAN_OMITS_LARGE = 8 };

enum {
    REQUEST_TXN = 1, /* offset of the transaction id */
    REQUEST_HEAD = 5,
    /* Offsets in a reply. */
    REPLY_STATUS = 0,   /* u8: the status + STATUS_BIAS */
    REPLY_FLAGS = 1,    /* u8 */
    REPLY_ERRNO = 2,    /* u16 */
    REPLY_CATALOG = 4,  /* u64: version of the catalog */
    REPLY_FOREIGN = 12, /* u64: transactions that other handles have committed */
    REPLY_VISIBLE = 20, /* u64: the newest commit */
    REPLY_TXN = 28,     /* u32: the new id after TXN_HANDS_OVER, or 0 */
    REPLY_HEAD = 32,
    STATUS_BIAS = 64
};
enum {
    REPLY_COMMITTED = 1, /* whatever the status says */
    REPLY_PREPARED = 4,  /* an interim reply: the guest answers with one byte, 1 to commit */
    REPLY_HAS_PREPARED = 8, /* these two describe the database, in reply to REQUEST_BEGIN */
    REPLY_IS_REPLICATED = 16
};

enum {
    RECEIPTS_MAX = 64,         /* commits that one guest can have in flight */
    TXNS_MAX = 65536,          /* open transactions of one guest */
    SCAN_ENTRIES_MAX = 4096,   /* in one reply */
    BOUND_MAX = SDB_KEY_MAX + 1, /* a longer bound selects the same keys when it is cut to this */
    ADMIN_NAME_MAX = 1024,
    READER_REQUEST_MAX = 4 * SDB_KEY_MAX
};
/* of a write set in one request, unless an operation is larger */
#define PIECE_BYTES TUNABLE("guest_piece_bytes", 1 << 20, 512)
/* The largest value, with room for a key, a piece of a write set and the read sets. */
#define MESSAGE_MAX ((size_t)SDB_VALUE_MAX + 16 * (size_t)PIECE_BYTES)

/* A message that is being written. After a failure, writes do nothing. */
struct wire_out {
    const sdb_allocator *allocator;
    struct buffer buffer;
    sdb_status status;
};

/* A message that is being read. After a failure, reads return 0 or an empty string. */
struct wire_in {
    const uint8_t *at, *end;
    bool is_bad;
};

/* Starts a new message with a zeroed header. */
void sdb__wire_start(struct wire_out *out, size_t head_size);
void sdb__wire_raw(struct wire_out *out, const void *data, size_t size);
void sdb__wire_put(struct wire_out *out, uint64_t number);
void sdb__wire_put_bytes(struct wire_out *out, struct bytes bytes);

/* Fails if the number is above `max`. */
uint64_t sdb__wire_get(struct wire_in *in, uint64_t max);
/* The result points into the message. */
struct bytes sdb__wire_get_bytes(struct wire_in *in, size_t max_size);
/* SDB_PEER unless everything was read, and was valid. */
SDB_MUST_USE sdb_status sdb__wire_finish(const struct wire_in *in);
SDB_MUST_USE sdb_status sdb__wire_fail(void);

/* Frees a buffer that one large message has blown up. */
void sdb__wire_trim(const sdb_allocator *allocator, struct buffer *buffer);

static inline bool request_only_reads(unsigned op)
{
    return op == REQUEST_GET || op == REQUEST_PART || op == REQUEST_SCAN;
}

static inline void wire_put_bound(struct wire_out *out, struct bytes bound)
{
    if (bound.size > BOUND_MAX) bound.size = BOUND_MAX;
    sdb__wire_put_bytes(out, bound);
}

static inline bool wire_has_more(const struct wire_in *in)
{
    return !in->is_bad && in->at < in->end;
}

#endif
