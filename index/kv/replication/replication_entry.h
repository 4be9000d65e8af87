/* SPDX-License-Identifier: Apache-2.0 */
/* replication_entry.h: commits as entries. docs/format/replication.md describes the format. */
#ifndef SDB_INDEX_KV_REPLICATION_ENTRY_H
#define SDB_INDEX_KV_REPLICATION_ENTRY_H

#include "index/kv/core/database.h"

enum { ENTRY_VERSION = 1, ENTRY_BYTES_MIN = 1024 };
enum { ENTRY_FIRST = 1, ENTRY_LAST = 2, ENTRY_STEP = 4, ENTRY_PIECE = 8, ENTRY_JOIN = 16 };
enum { ENTRY_FLAGS = 31, ENTRY_OVERHEAD_MAX = 64 /* bytes around the payload */ };

/* In an entry this code gives the next slot to a keyspace. Its value is empty, or NAME_LARGE. */
#define OP_NAME OP_LOAD
enum { NAME_LARGE = 1 }; /* the tree with the large values of that LSM keyspace */

struct entry_head {
    unsigned flags;
    uint64_t term;
    uint64_t previous, checksum; /* of the entry before, and of this one */
    uint64_t sequence, time_ms;  /* these three are stored only with ENTRY_FIRST */
    uint32_t features;
};

/* Checks the head and the checksum. SDB_CORRUPT, or SDB_INVALID for a newer version. */
SDB_MUST_USE sdb_status sdb__entry_parse(sdb_slice entry, struct entry_head *out_head,
                                         struct bytes *out_payload);

/* The caller sets the fields up to `context`, and zeroes the rest. */
struct entry_writer {
    sdb_db *db;
    struct buffer *buffer; /* afterwards it holds the last entry */
    size_t max_bytes;
    struct entry_head head; /* afterwards it is that of the last entry */
    struct bytes prefix;    /* of the payload; may be empty */
    uint64_t encoding;      /* a number that no earlier writer has had */
    sdb_status (*emit)(void *context, const struct entry_head *head, sdb_slice entry);
    void *context;

    uint32_t slots;
    uint32_t made_id; /* of the keyspace that the commit creates, which is in slot 0 */
};

/* Passes the bytes of an operation in an entry to `put`. */
SDB_MUST_USE sdb_status sdb__entry_put_op(sdb_status (*put)(void *context, const uint8_t *data,
                                                            size_t size),
                                          void *context, const struct kv_op *op, uint32_t slot);

/* Encodes a settled write set and the results of its merges, unless NULL. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__entries_write(struct entry_writer *w, const struct write_set *writes,
                                           const struct write_set *merged);

#endif
