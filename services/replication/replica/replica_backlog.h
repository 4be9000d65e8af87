/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_backlog.h: the newest entries, in memory, for replicas that have not fetched them yet.
 *
 * It always begins at the start of a commit. Any thread may call these functions.
 */
#ifndef SDB_SERVICES_REPLICATION_REPLICA_REPLICA_BACKLOG_H
#define SDB_SERVICES_REPLICATION_REPLICA_REPLICA_BACKLOG_H

#include <pthread.h>

#include "services/replication/replica/replica_wire.h"

struct backlog_entry;

struct backlog {
    const sdb_allocator *allocator;
    uint64_t max_bytes;
    pthread_mutex_t lock;
    struct backlog_entry **entries; /* those from `first` up to `end` are in use */
    size_t first, end, capacity;
    uint64_t bytes;
    uint64_t base_sequence, base_checksum; /* of the commit before the first entry */
    uint64_t sequence, checksum;           /* of the last whole commit */
    bool is_skipping; /* the commit that is arriving does not fit */
};

void sdb__backlog_init(struct backlog *b, const sdb_allocator *allocator, uint64_t max_bytes);
void sdb__backlog_done(struct backlog *b);
/* Says where it starts, unless a later commit has been added already. */
void sdb__backlog_start(struct backlog *b, uint64_t sequence, uint64_t checksum);
/* Drops the oldest commits to make room. Without memory it drops all of them. */
void sdb__backlog_add(struct backlog *b, const sdb_applied_entry *applied);

/* The last whole commit. */
uint64_t sdb__backlog_sequence(struct backlog *b);
/* The time, of sdb__clock_now_ns, at which a commit was added; 0 if it is not there. */
uint64_t sdb__backlog_time_ns(struct backlog *b, uint64_t sequence);

enum backlog_match {
    BACKLOG_CONTINUES,
    BACKLOG_TOO_OLD, /* the commit is from before the backlog */
    BACKLOG_AHEAD,   /* it is after the last one */
    BACKLOG_DIFFERS
};
enum backlog_match sdb__backlog_match(struct backlog *b, uint64_t sequence, uint64_t checksum);

/* Writes about `max_bytes` of the frames that follow what a replica has, up to commit `last`. */
void sdb__backlog_write(struct backlog *b, const struct pull *pull, uint64_t last, size_t max_bytes,
                        struct text_writer *out);

#endif
