/* SPDX-License-Identifier: Apache-2.0 */
/* replica_wire.h: the messages between a replica and its primary (docs/format/replication.md). */
#ifndef SDB_SERVICES_REPLICATION_REPLICA_REPLICA_WIRE_H
#define SDB_SERVICES_REPLICATION_REPLICA_REPLICA_WIRE_H

#include <sdb/replica.h>
#include <sdb/replication.h>

#include "engine/text/text_writer.h"

#define PULL_PATH "/v1/replica/pull"
#define VERSION_PATH "/v1/whoami"
#define FENCE_PATH "/v1/replica/fence"
#define SNAPSHOT_PATH "/v1/replica/snapshot"

enum { DATABASE_ID_BYTES = 16, PULL_WAIT_MS = 1000 };
enum {
    PULL_TRANSIENT = 1, /* the replica keeps nothing across a restart, so it never counts */
    PULL_FEEDS_OLDER = 4, /* the level is that of a replica that follows it */
    PULL_LEVEL_SHIFT = 3  /* the higher bits are its format level, or 0 */
};

/* What a replica has on disk. As a request to fence, `term` is that of the new primary. */
struct pull {
    unsigned flags, wait_ms;
    uint8_t database_id[DATABASE_ID_BYTES]; /* zeros: it has no copy yet */
    uint64_t term, sequence, checksum;
    uint64_t part; /* the checksum of its last entry of an unfinished commit, or 0 */
    char name[SDB_REPLICA_NAME_MAX + 1];
};

static inline unsigned pull_level(const struct pull *pull)
{
    return pull->flags >> PULL_LEVEL_SHIFT;
}

enum batch_kind {
    BATCH_ENTRIES,
    BATCH_SNAPSHOT,      /* the backlog does not reach back to the replica */
    BATCH_DIVERGED,      /* the same, and the replica has commits that the primary lacks */
    BATCH_OTHER_DATABASE
};
enum { BATCH_FENCED = 1 /* the server gets no more commits */ };

/* The head of the reply. Frames follow it. */
struct batch_head {
    enum batch_kind kind;
    unsigned flags;
    uint8_t database_id[DATABASE_ID_BYTES];
    uint64_t term, sequence;              /* of the server */
    uint64_t snapshot_id, snapshot_bytes; /* 0: it is not ready yet */
};

struct entry_frame {
    sdb_position position;
    uint64_t checksum;
    sdb_slice entry;
};

bool sdb__replica_name_is_valid(const char *name);
bool sdb__database_id_is_set(const uint8_t id[DATABASE_ID_BYTES]);

void sdb__pull_write(struct text_writer *out, const struct pull *pull);
/* SDB_INVALID if it is malformed. */
sdb_status sdb__pull_read(sdb_slice message, struct pull *out_pull);

void sdb__batch_head_write(struct text_writer *out, const struct batch_head *head);
void sdb__entry_frame_write(struct text_writer *out, const struct entry_frame *frame);
/* Both move `rest` past what they read. SDB_PEER if it is malformed. SDB_END: no frame is left. */
sdb_status sdb__batch_head_read(sdb_slice *rest, struct batch_head *out_head);
sdb_status sdb__entry_frame_read(sdb_slice *rest, struct entry_frame *out_frame);

#endif
