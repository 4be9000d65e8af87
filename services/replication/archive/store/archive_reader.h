/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_reader.h: reads the log of an archive in order, for a restore or a replica.
 *
 * It verifies the chain of headers and the commit numbers, and skips commits that the caller has.
 * A large commit is delivered in parts as they arrive, and its end may never come: a new first part
 * then replaces it.
 */
#ifndef SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_READER_H
#define SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_READER_H

#include "services/replication/archive/store/archive_bucket.h"

enum reader_state {
    READER_JOINING, /* it has just started, perhaps in the middle of a commit that it has */
    READER_BETWEEN,
    READER_SKIPPING,
    READER_DELIVERING
};

/* Set the first three fields, zero the rest, and call sdb__log_reader_seek. */
struct log_reader {
    sdb_db *db;               /* gets the feature bits of the writer's file */
    archive_frame_fn deliver; /* SDB_CORRUPT is blamed on the object */
    void *context;

    uint64_t archive_id;
    struct archive_cursor next;
    struct archive_cursor resume; /* reading from here delivers all that is missing */
    uint64_t commit, commit_ms;   /* the last one that was delivered whole */
    uint64_t history;             /* not 0: the sequence number of a new history that was passed */
    struct archive_header last;   /* of the object that was read last */

    enum reader_state state;
    uint64_t open_commit_ms;
    uint32_t features;
    bool was_refused; /* by `deliver` */
    struct buffer object;
    uint8_t *scratch;
};

/* Continues at `cursor`, with the commit after `commit`. */
void sdb__log_reader_seek(struct log_reader *reader, uint64_t archive_id,
                          struct archive_cursor cursor, uint64_t commit);

/*
 * Reads and delivers one object. SDB_END: there is none yet, or `deliver` returned SDB_END.
 * SDB_NOTFOUND: it has commits of a new history, whose checkpoint the caller needs first. After any
 * error the reader repeats what it has not delivered whole.
 */
SDB_MUST_USE sdb_status sdb__log_reader_step(struct log_reader *reader, struct bucket *bucket);

void sdb__log_reader_done(struct log_reader *reader, const sdb_allocator *allocator);

#endif
