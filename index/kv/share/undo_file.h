/* SPDX-License-Identifier: Apache-2.0 */
/*
 * undo_file.h: the old versions that guests' snapshots need beyond a checkpoint.
 *
 * A checkpoint that is newer than a published snapshot comes with an undo file, NAME-sdbundo0 or 1.
 * Only running processes need it, so it is not synced. If it cannot be written or read, the
 * snapshots end with this owner.
 *
 * The file is a series of *intervals* of commits, from the oldest snapshot to the checkpoint. One
 * begins at each snapshot, and has the old value of every key that was changed in it. An interval
 * consists of chunks. Each has a head, and then entries as in share_wire.h: keyspace, key, enum
 * undo_kind, a number, value. If the database is encrypted, so are the entries, and their seal ends
 * the chunk. The last chunk before a checkpoint lists the dropped keyspaces that snapshots still
 * read. A *marker* of a fixed size follows it, and is found from the file's end.
 *
 *     snapshots at 5 and 40, checkpoints at 20 and 50:
 *     (5, 20] list marker (20, 40] (40, 50] list marker
 *
 * A checkpoint appends what has changed since the last one. That repeats keys which the snapshots
 * already find in an earlier interval, so it rewrites the other file when the size has doubled.
 * A new owner reads the intervals only when a snapshot is resumed, or before a rewrite. So an
 * idle reader costs each owner about as much as the owner's own changes.
 *
 * A dropped B+tree is still in the checkpoint, and only needs its name back. Of a dropped LSM
 * keyspace only the top tree is, so the file has all its values. After a bulk load it has those
 * that differ, which takes a scan of the load's range of keys at both ends of an interval.
 */
#ifndef SDB_INDEX_KV_SHARE_UNDO_FILE_H
#define SDB_INDEX_KV_SHARE_UNDO_FILE_H

#include "engine/io/cipher.h"
#include "index/kv/share/share_host.h"

enum { /* offsets of the u64s in a chunk's head */
    UNDO_DIGEST = 0, /* of the rest of the chunk */
    UNDO_SIZE = 8,
    UNDO_SNAPSHOT = 16, /* the newest that reads the entries; in a marker, UNDO_UNTIL */
    UNDO_UNTIL = 24,    /* the end of the interval: the next snapshot, or the checkpoint */
    UNDO_HEAD = 32
};

enum { /* offsets of the u64s in a marker */
    UNDO_FIRST_SIZE = UNDO_HEAD, /* of the file, after its last rewrite */
    UNDO_LIST = UNDO_HEAD + 8,   /* the offset of the chunk before it */
    UNDO_MARKER = UNDO_HEAD + 16
};

enum undo_kind {
    UNDO_ABSENT,
    UNDO_VALUE,  /* the number is its expiry */
    UNDO_DROPPED /* the key is the keyspace's name, and the number the commit of the drop */
};

struct undo_file {
    sdb_db *db;
    struct io_file *file;
    struct io_queue *queue;
    uint64_t offset;
    struct wire_out chunk;
};

/* It must be closed in any case. */
SDB_MUST_USE sdb_status sdb__undo_open(struct undo_file *u, sdb_db *db, unsigned which,
                                       unsigned flags);
void sdb__undo_close(struct undo_file *u);
/* Reads the file's last chunk, and moves past it. SDB_CORRUPT unless it is that marker. */
SDB_MUST_USE sdb_status sdb__undo_read_marker(struct undo_file *u, uint64_t checkpoint);

/*
 * The file that may serve a checkpoint, or UNDO_FILES. It was extended to a later one if that has
 * not been completed.
 */
static inline unsigned undo_file_of(const struct board *board, uint64_t checkpoint)
{
    const uint64_t first = board->undo_commits[0], second = board->undo_commits[1];

    if (first >= checkpoint && (first <= second || second < checkpoint)) return 0;
    return second >= checkpoint ? 1 : UNDO_FILES;
}

static inline uint64_t undo_digest(const struct undo_file *u)
{
    return sdb__digest(u->chunk.buffer.data + UNDO_SIZE, u->chunk.buffer.size - UNDO_SIZE,
                       host_board(u->db->host)->id + u->offset);
}

static inline struct cipher_label undo_label(const struct undo_file *u)
{
    const uint8_t *head = u->chunk.buffer.data;

    return (struct cipher_label){CIPHER_UNDO, {host_board(u->db->host)->id, u->offset,
                                               get_u64(head + UNDO_SNAPSHOT),
                                               get_u64(head + UNDO_UNTIL)}};
}

#endif
