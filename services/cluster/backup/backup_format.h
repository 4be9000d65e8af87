/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup_format.h: the stream of a cluster's backup, or of one increment of its archive.
 * docs/format/cluster-backup.md has the bytes. There is no I/O here.
 */
#ifndef SDB_SERVICES_CLUSTER_BACKUP_BACKUP_FORMAT_H
#define SDB_SERVICES_CLUSTER_BACKUP_BACKUP_FORMAT_H

#include "engine/io/cipher.h"
#include "services/cluster/shard/shard_wire.h"

enum { BACKUP_MAX_RECORD = 72 * 1024 * 1024, BACKUP_TIME_TEXT = 64 };

/* The numbers of these two enums are stored. */
enum backup_record_type {
    RECORD_START = 1, /* a cut: where the stream begins */
    RECORD_COPY,      /* an offset, and bytes of a group's database file */
    RECORD_LOG,       /* entries of a group */
    RECORD_EXTERNAL,  /* a key, and data that the main database refers to */
    RECORD_VERSIONS,  /* keys of a leaderless keyspace */
    RECORD_END,       /* a cut: where it ends */
    RECORD_ERROR,     /* a status and a message: the server could not finish the stream */
    RECORD_KEY        /* a key header; it precedes the start of an encrypted stream */
};
enum backup_kind { BACKUP_FULL, BACKUP_INCREMENT, BACKUP_LEADERLESS };

/* A consistent state of a cluster. Group 0 is the main one, and its Raft id is the cluster's id. */
struct backup_cut {
    enum backup_kind kind;
    uint64_t time_ms;
    uint64_t run; /* in an archive, the first increment since the last gap */
    uint32_t group_count;
    struct {
        uint64_t raft_id, next; /* the first entry that is not part of the state */
    } groups[SDB_SHARD_MAX_GROUPS + 1];
};

struct backup_record {
    enum backup_record_type type;
    uint32_t group;
    sdb_slice payload;
};

/* For each stream, set the first field and zero the rest. */
struct backup_writer {
    struct cipher *cipher; /* borrowed; NULL: the stream is plain */
    uint8_t last_seal[SEAL_BYTES];
    uint64_t digest;
    bool has_begun;
};

/* These append to `out`, which remembers a failure. */
void sdb__backup_write(struct backup_writer *writer, struct text_writer *out,
                       struct backup_record record);
void sdb__backup_write_cut(struct backup_writer *writer, struct text_writer *out,
                           enum backup_record_type type, const struct backup_cut *cut);
/* Ends a stream with `status` and sdb_errmsg(). */
void sdb__backup_write_error(struct backup_writer *writer, struct text_writer *out,
                             sdb_status status);

/* Set the first four fields, zero the rest, and end with sdb__backup_reader_done. */
struct backup_reader {
    const sdb_allocator *allocator;
    /* Optional. Gets each record once its checksum and its place in the stream are verified. */
    sdb_status (*visit)(void *context, const struct backup_reader *reader,
                        const struct backup_record *record);
    void *context;
    /* With a key, a plain stream is refused. An encrypted one needs it only if it is visited. */
    const sdb_encryption_key *key;

    struct backup_cut start, end; /* valid from their records on */
    uint64_t offset, digest;
    bool has_start, has_end, is_encrypted;
    uint8_t key_header[KEY_HEADER_BYTES], last_seal[SEAL_BYTES];
    struct cipher *cipher;
    struct buffer input, payload;
};

/* Takes the next bytes. Errors: SDB_CORRUPT, SDB_INVALID, SDB_WRONG_KEY, or one in the stream. */
sdb_status sdb__backup_read(struct backup_reader *reader, sdb_slice bytes);
/* Fails with SDB_CORRUPT unless the stream is complete. */
sdb_status sdb__backup_reader_finish(const struct backup_reader *reader);
void sdb__backup_reader_done(struct backup_reader *reader);

/* Fails with SDB_CORRUPT for a malformed record. */
sdb_status sdb__backup_malformed(void);
/* Formats a time as --until takes it. */
const char *sdb__backup_format_time(uint64_t time_ms, char out_text[BACKUP_TIME_TEXT]);

#endif
