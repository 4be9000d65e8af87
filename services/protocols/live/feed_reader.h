/* SPDX-License-Identifier: Apache-2.0 */
/* feed_reader.h: turns the commits in the log into the messages of one change feed. */
#ifndef SDB_SERVICES_PROTOCOLS_LIVE_FEED_READER_H
#define SDB_SERVICES_PROTOCOLS_LIVE_FEED_READER_H

#include <sdb/changes.h>

#include "engine/text/text_writer.h"
#include "services/core/token_scope.h"
#include "services/protocols/live/feed_position.h"
#include "services/protocols/live/feed_tables.h"

/* The caller sets the fields up to `out`, and zeroes the rest. */
struct feed_reader {
    sdb_db *db;
    const struct feed_marks *marks;
    uint64_t keep_bytes;
    uint64_t from; /* 0 for the commits from now on */
    const char *id; /* JSON to repeat in the first message, or NULL */
    /* Without any names, the feed has every public keyspace. */
    const char *keyspaces[FEED_NAMES_MAX];
    size_t keyspace_count;
    struct feed_tables tables;
    struct token_scope scope; /* filters the changes of keys */
    struct text_writer out; /* messages, each followed by a NUL */

    bool has_failed;  /* the last message is an error, and the feed has ended */
    bool is_behind;   /* the latest read stopped before the end of the log */
    sdb_changes *changes;
    sdb_changes *preview;      /* reads ahead to the snapshot of `tables`; then NULL */
    bool is_subscribed;        /* `changes` has reached `from` */
    uint64_t seek_deadline_ns; /* until which this node may catch up with `from`; 0: not set */
    uint64_t position, reported_position;
    bool is_in_commit;      /* a message of the current commit has been begun */
    bool is_stale;          /* as the client was last told */
};

/*
 * Appends messages for the durable commits, up to a few hundred kilobytes, without waiting. With
 * `reports_position`, a position that moved past filtered commits is sent as well. It may block on
 * the disk, so it is for a worker thread.
 */
void sdb__feed_read(struct feed_reader *reader, bool reports_position);
/*
 * After a read: appends a notice if the server has become stale, or if it no longer is and the feed
 * has caught up. `staleness` is the result of sdb__server_staleness.
 */
void sdb__feed_note_staleness(struct feed_reader *reader, const char *staleness);
void sdb__feed_reader_done(struct feed_reader *reader);

#endif
