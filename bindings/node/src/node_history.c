/* SPDX-License-Identifier: Apache-2.0 */
/* node_history.c: a database's earlier states and commits: named snapshots and change streams. */
#include <assert.h>
#include <sdb/changes.h>
#include <sdb/snapshot.h>

#include "bindings/node/src/node_session.h"

enum { STREAM_SLOT = 1 }; /* a stream has its session to itself */
enum { WAIT_SLICE_MS = 20 }; /* the library's wait cannot be interrupted */

static sdb_status check_no_transaction(const struct session *s)
{
    if (!s->txn) return SDB_OK;
    return sdb_call_fail(NULL, SDB_INVALID, "cannot create or drop a snapshot in a transaction");
}

/* name */
static sdb_status create_snapshot(struct session *s, struct wire_reader *in)
{
    PROPAGATE(check_no_transaction(s));
    return sdb_snapshot_make(session_database(s), take_string(in));
}

/* name */
static sdb_status drop_snapshot(struct session *s, struct wire_reader *in)
{
    PROPAGATE(check_no_transaction(s));
    return sdb_snapshot_drop(session_database(s), take_string(in));
}

/* -> the name, commit and time of each... */
static sdb_status list_snapshots(struct session *s, struct wire_reader *in)
{
    sdb_snapshot_info info = {.size = sizeof info};
    char last[sizeof info.name] = "";
    sdb_status status;

    (void)in;
    while ((status = sdb_snapshot_next(session_database(s), last, &info)) == SDB_OK) {
        put_string(&s->reply, memcpy(last, info.name, sizeof last));
        put_int(&s->reply, (int64_t)info.commit);
        put_int(&s->reply, (int64_t)info.made_ms);
    }
    put_tag(&s->reply, TAG_END);
    return status == SDB_END ? SDB_OK : status;
}

/* name. The session reads that snapshot from now on. */
static sdb_status enter_snapshot(struct session *s, struct wire_reader *in)
{
    assert(!s->snapshot);
    return sdb_snapshot_open(session_database(s), take_string(in), &s->snapshot);
}

static void close_stream(void *stream)
{
    sdb_changes_close(stream);
}

/* position or 0, bytes of log to keep -> position */
static sdb_status open_changes(struct session *s, struct wire_reader *in)
{
    const uint64_t from = take_count(in), keep_bytes = take_count(in);
    sdb_changes *stream;

    PROPAGATE(sdb_changes_open(session_database(s), from, keep_bytes, &stream));
    put_int(&s->reply, (int64_t)sdb_changes_position(stream));
    return slot_set(s, STREAM_SLOT, stream, close_stream);
}

static const char *change_type(sdb_change_kind kind)
{
    switch (kind) {
    case SDB_CHANGE_PUT: return "put";
    case SDB_CHANGE_DEL: return "delete";
    case SDB_CHANGE_MERGE: return "merge";
    case SDB_CHANGE_DEL_RANGE: return "deleteRange";
    case SDB_CHANGE_KEYSPACE_MAKE: return "create";
    case SDB_CHANGE_KEYSPACE_DROP: return "drop";
    case SDB_CHANGE_KEYSPACE_LOAD: return "load";
    case SDB_CHANGE_KEYSPACE_TTL: return "ttl";
    default: return "unknown";
    }
}

static void put_commit(struct wire_writer *out, const sdb_committed *part)
{
    put_int(out, (int64_t)part->commit);
    put_int(out, (int64_t)part->time_ms);
    put_int(out, (int64_t)part->next_lsn);
    put_int(out, part->first);
    put_int(out, part->last);
    for (size_t i = 0; i < part->count; i++) {
        const sdb_change *change = &part->changes[i];

        put_string(out, change->keyspace_name);
        put_int(out, change->keyspace);
        put_string(out, change_type(change->kind));
        put_blob(out, change->key);
        put_blob(out, change->value);
        put_int(out, (int64_t)change->time_ms);
    }
}

/* whether to wait -> a commit and its changes..., or an empty list */
static sdb_status next_changes(struct session *s, struct wire_reader *in)
{
    sdb_changes *stream = slot_get(s, STREAM_SLOT, close_stream);
    const bool waits = take_flag(in);
    sdb_committed part;
    sdb_status status;

    status = sdb_changes_next_part(stream, 0, &part);
    while (status == SDB_TIMEOUT && waits && !s->is_cancelled(s) && session_may_wait(s))
        status = sdb_changes_next_part(stream, WAIT_SLICE_MS, &part);
    if (status == SDB_OK) put_commit(&s->reply, &part);
    put_tag(&s->reply, TAG_END);
    return status == SDB_TIMEOUT ? SDB_OK : status;
}

const struct operation history_operations[] = {
    {"createSnapshot", create_snapshot, ACCESS_SQL_WRITE},
    {"dropSnapshot", drop_snapshot, ACCESS_SQL_WRITE},
    {"listSnapshots", list_snapshots, ACCESS_NONE},
    {"enterSnapshot", enter_snapshot, ACCESS_NONE},
    {"openChanges", open_changes, ACCESS_NONE},
    {"nextChanges", next_changes, ACCESS_NONE},
    {0},
};
