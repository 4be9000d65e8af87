/* SPDX-License-Identifier: Apache-2.0 */
/* replication_join.h: the internals of replication_pieces.h, for the files of this folder. */
#ifndef SDB_INDEX_KV_REPLICATION_JOIN_H
#define SDB_INDEX_KV_REPLICATION_JOIN_H

#include "index/kv/replication/replication_entry.h"
#include "index/kv/replication/replication_stage.h"

enum { PIECE_PREFIX = 's', PIECE_REF_BYTES = 12, PIECE_HEAD_BYTES = PIECE_REF_BYTES + 1 };
enum piece_kind { PIECE_MORE, PIECE_LAST, PIECE_DISCARD };

/* A transaction, and a number of its pieces: all of them, or those before the one in question. */
struct piece_ref {
    uint64_t id;
    uint32_t count;
};

/* ---- replication_split.c: on a leader, without locks ---- */

/* The caller sets the fields up to `ref.id`, and zeroes the rest. */
struct splitter {
    sdb_db *db;
    size_t max_bytes; /* of a payload */
    sdb_status (*send)(void *context, struct bytes payload);
    void *context;
    struct piece_ref ref; /* counts the pieces that were sent */

    struct buffer payload;
    uint32_t *keyspaces; /* by slot */
    size_t slot_count, slot_capacity, last_slot;
};

/* Sends the operations of a settled write set, except for its merges. */
SDB_MUST_USE sdb_status sdb__split_write_set(struct splitter *s, const struct write_set *writes);
/* The first PIECE_REF_BYTES of the result are also what a join begins with. */
void sdb__piece_head_write(uint8_t out_head[PIECE_HEAD_BYTES], struct piece_ref ref,
                           enum piece_kind kind);

/* ---- replication_join.c: on every member, under apply_lock ---- */

/*
 * The operations of one transaction's pieces so far. It is a cache of the stored pieces, which
 * spreads the decoding over their commits, so it may be reset at any time.
 */
struct joined_pieces {
    struct piece_ref ref; /* `count` 0: it is empty */
    struct buffer stream; /* the start of an operation that the next piece continues */
    struct stage stage;   /* sealed after the last piece */
};

void sdb__join_reset(struct joined_pieces *joined);
void sdb__join_done(struct joined_pieces *joined);
/* Takes the reference from the front of a payload. SDB_CORRUPT. */
SDB_MUST_USE sdb_status sdb__piece_ref_read(struct bytes *payload, struct piece_ref *out_ref);

/* Adds to a stage what a piece entry stores or deletes. */
SDB_MUST_USE sdb_status sdb__piece_stage(struct stage *stage, struct bytes payload);
/* Updates the cache after that entry has been committed. */
void sdb__join_note_piece(struct joined_pieces *joined, struct bytes payload);
/*
 * Makes the cache hold all of a transaction, and links the sealed stage of its join to it.
 * SDB_CONFLICT if a piece is missing. After any failure the call may be repeated.
 */
SDB_MUST_USE sdb_status sdb__join_prepare(struct joined_pieces *joined, struct piece_ref ref,
                                          struct stage *stage);

/* Adds the deletion of all stored pieces to a stage, if there are any. */
SDB_MUST_USE sdb_status sdb__pieces_clear(struct stage *stage);
/* Adds the pieces that another database has stored. */
SDB_MUST_USE sdb_status sdb__pieces_copy(struct stage *stage, sdb_db *source);

#endif
