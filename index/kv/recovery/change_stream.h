/* SPDX-License-Identifier: Apache-2.0 */
/* change_stream.h: the state of a change stream (sdb/changes.h). */
#ifndef SDB_INDEX_KV_RECOVERY_CHANGE_STREAM_H
#define SDB_INDEX_KV_RECOVERY_CHANGE_STREAM_H

#include "index/kv/core/sharing.h"
#include "index/kv/recovery/db_history.h"
#include "index/kv/recovery/shared_log.h"
#include "index/kv/writeset/body.h"
#include "wal/wal_stream.h"

struct sdb_changes {
    struct wal_source source; /* first; in a guest, `stream` reads from it */
    struct log_state log;     /* a guest's last news of the log */
    struct range_lock *lock;  /* in a shared file: on the LSNs from `published` on */
    uint64_t published;
    sdb_changes *next; /* in the database's list, under stream_lock */
    sdb_db *db;
    uint64_t keep_bytes;
    enum stream_kind kind;
    _Atomic uint64_t place; /* what was dealt with ends here: the log is wanted from here on */
    uint64_t resume;        /* behind the commit given last */
    struct history_point point; /* at `resume`, unless its LSN is another */
    struct history_point next_point; /* after the commit that is being read */
    struct wal_stream *stream; /* NULL: there was no log yet */
    struct wal_streamed part;  /* the part of the log that is being given */
    struct body body;          /* the operations that are whole in it */
    const uint8_t *at;         /* the next of them; NULL: there is no part, or it was given */
    bool within;               /* a part of a commit was given, and not its last */
    struct buffer whole;       /* a commit in several parts, put together */
    sdb_change *changes;
    size_t capacity;
};

static inline struct history_point log_end_point(const struct log_state *log)
{
    return (struct history_point){log->end_lsn, log->is_replicated != 0, log->sequence,
                                  log->checksum};
}

/* Sets state->internal_ids, in a handle that runs the engine. */
void sdb__log_internal_ids(const sdb_db *db, struct log_state *state);

#endif
