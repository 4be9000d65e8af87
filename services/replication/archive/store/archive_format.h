/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_format.h: the keys and bytes of archive objects (docs/format/archive.md). No I/O.
 *
 * An object is a header and compressed blocks. The blocks of a checkpoint hold a database file, and
 * those of a log object hold frames: commits, or parts of commits, as the write-ahead log has them.
 * A decoder that fails leaves a message without the object's name, which the caller adds.
 */
#ifndef SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_FORMAT_H
#define SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_FORMAT_H

#include <stdbool.h>

#include "engine/base/mem.h"

enum {
    ARCHIVE_VERSION = 1,
    ARCHIVE_HEADER_BYTES = 128,
    ARCHIVE_BLOCK_HEADER = 16,
    ARCHIVE_BLOCK_MAX = 1 << 20, /* bytes of a block, before or after compression */
    ARCHIVE_LOG_MAX = 8 << 20,   /* bytes of a log object */
    ARCHIVE_FRAME_HEADER_MAX = 10,
    ARCHIVE_KEY_BYTES = 96
};

#define ARCHIVE_LOG_PREFIX        "log/"
#define ARCHIVE_CHECKPOINT_PREFIX "checkpoints/"

enum archive_kind {
    ARCHIVE_COMMITS = 1,
    ARCHIVE_FENCE = 2,   /* a new writer continues the history */
    ARCHIVE_HISTORY = 3, /* a new history starts, and needs a checkpoint of its own */
    ARCHIVE_CHECKPOINT = 4
};

/* A place between two commits in the writer's write-ahead log. */
struct log_position {
    uint64_t commit, commit_ms; /* the commit before it; commit_ms is 0 if unknown */
    uint64_t log_id;            /* the log that has that commit; 0 if none does */
    uint64_t lsn;
};

/* A place between two log objects. */
struct archive_cursor {
    uint64_t sequence; /* of the next object; the first is 1 */
    uint64_t previous; /* the checksum of the header before it; 0 for the first */
};

struct archive_header {
    enum archive_kind kind;
    struct archive_cursor at; /* of a checkpoint: where a reader continues in the log */
    uint64_t archive_id;
    uint64_t writer;  /* random, for each time that a writer starts */
    uint64_t history; /* the sequence number of the last ARCHIVE_HISTORY */
    uint64_t created_ms;
    struct log_position end; /* after the last complete commit */
    uint64_t size;           /* of the blocks; of a checkpoint, the size of the database file */
    uint32_t features;       /* of the writer's superblock */
    uint64_t salt;           /* seeds the checksums of the blocks */
    uint64_t checksum;
};

/* The salt of a new history that a takeover or a replacement began, rather than a gap. */
enum { ARCHIVE_HISTORY_REQUESTED = 1 };

static inline struct archive_cursor archive_cursor_after(const struct archive_header *header)
{
    return (struct archive_cursor){header->at.sequence + 1, header->checksum};
}

/* Also sets header->checksum. */
void sdb__archive_header_encode(struct archive_header *header, uint8_t to[ARCHIVE_HEADER_BYTES]);
/* Reads the first bytes of an object. SDB_CORRUPT, or SDB_INVALID for a newer version. */
SDB_MUST_USE sdb_status sdb__archive_header_decode(const uint8_t *from, size_t size,
                                                   struct archive_header *out_header);

/* ---- blocks ------------------------------------------------------------------------------- */

/*
 * Encodes 1 to ARCHIVE_BLOCK_MAX bytes at `to`, which has room for ARCHIVE_BLOCK_HEADER more than
 * that, and returns the encoded size. `seed` is the header's salt plus the block's number.
 */
size_t sdb__archive_block_encode(const uint8_t *data, size_t size, uint64_t seed, uint8_t *to);
/*
 * Decodes the block at the start of `size` bytes into `to`, which has room for ARCHIVE_BLOCK_MAX.
 * SDB_END, without a message: the block is longer than `size`. SDB_CORRUPT.
 */
SDB_MUST_USE sdb_status sdb__archive_block_decode(const uint8_t *from, size_t size, uint64_t seed,
                                                  uint8_t *to, size_t *out_used, size_t *out_size);

/* ---- frames ------------------------------------------------------------------------------- */

struct archive_frame {
    const uint8_t *bytes;
    size_t size;
    bool first, last; /* of its commit */
};

/* `to` has room for ARCHIVE_FRAME_HEADER_MAX more than the frame. Returns the encoded size. */
size_t sdb__archive_frame_encode(const struct archive_frame *frame, uint8_t *to);

typedef sdb_status (*archive_frame_fn)(void *context, const struct archive_frame *frame);

/*
 * Calls `fn` for each frame of a whole log object, whose header has been decoded. `scratch` has
 * room for ARCHIVE_BLOCK_MAX. Frames before a damaged block are delivered. A result of `fn` other
 * than SDB_OK ends the walk.
 */
SDB_MUST_USE sdb_status sdb__archive_frames_walk(const struct archive_header *header,
                                                 const uint8_t *object, size_t size,
                                                 uint8_t *scratch, archive_frame_fn fn,
                                                 void *context);

/* ---- keys --------------------------------------------------------------------------------- */

/* What a listing tells of a checkpoint. All but `bytes` is in its key. */
struct archive_checkpoint {
    uint64_t sequence, created_ms, commit;
    uint64_t bytes;
};

void sdb__archive_log_key(uint64_t sequence, char out_key[ARCHIVE_KEY_BYTES]);
void sdb__archive_checkpoint_key(const struct archive_checkpoint *checkpoint,
                                 char out_key[ARCHIVE_KEY_BYTES]);
/* These return false for a key of any other form. */
bool sdb__archive_parse_log_key(const char *key, uint64_t *out_sequence);
bool sdb__archive_parse_checkpoint_key(const char *key, struct archive_checkpoint *out_checkpoint);

#endif
