/* SPDX-License-Identifier: Apache-2.0 */
/* node_database.c: opening, configuring and copying a database. */
#include <sdb/backup.h>
#include <sdb/connection.h>
#include <sdb/encryption.h>
#include <string.h>

#include "bindings/node/src/node_session.h"
#include "index/kv/core/retry_policy.h"
#include "sql-lite-frontend/schema/read_mark.h"

enum { DBCONFIG_LOAD_EXTENSION = 1005 }; /* enables the C call, but not the SQL function */

/*
 * path, readonly, must exist, file access (0: the default, 1: off, 2: on), timeout, verbose,
 * image and key or NULL, no log, backend
 */
static sdb_status open_database(struct session *s, struct wire_reader *in)
{
    const char *path = take_string(in);
    const bool readonly = take_flag(in), must_exist = take_flag(in);
    const int file_access = (int)take_count(in) - 1;
    const int timeout_ms = (int)take_count(in);
    const int writable = SQLITE_OPEN_READWRITE | (must_exist ? 0 : SQLITE_OPEN_CREATE);
    sdb_slice image, key;

    s->is_verbose = take_flag(in);
    image = take_bytes(in);
    key = take_bytes(in);
    const int flags = (readonly ? SQLITE_OPEN_READONLY : writable) |
                      (take_flag(in) ? BRIDGE_OPEN_NO_LOG : 0);

    PROPAGATE(session_check(s, bridge_open(path, &s->db, flags, NULL, take_string(in))));
    if (key.size) PROPAGATE(session_check(s, sqlite3_key(s->db, key.data, (int)key.size)));
    PROPAGATE(session_check(s, bridge_check_unlocked(s->db)));
    if (image.size)
        PROPAGATE(session_check(
            s, sqlite3_deserialize(s->db, "main", (unsigned char *)image.data, (int64_t)image.size,
                                   0, readonly ? SQLITE_DESERIALIZE_READONLY : 0)));
    session_attach(s);
    (void)sqlite3_busy_timeout(s->db, timeout_ms);
    bridge_set_file_access(s->db, file_access);
    /* The remaining settings are better-sqlite3's defaults. */
    (void)sdb_sql_feature(s->sql, SDB_FEATURE_QUOTED_STRINGS, 0);
    (void)sdb_sql_feature(s->sql, SDB_FEATURE_SCHEMA_WRITES, 0);
    PROPAGATE(session_check(s, sqlite3_db_config(s->db, DBCONFIG_LOAD_EXTENSION, 1, NULL)));
    return sdb_sql_exec(s->sql, "PRAGMA foreign_keys = ON", NULL, NULL);
}

static sdb_status sync_before_close(struct session *s, struct wire_reader *in)
{
    (void)in;
    return session_check(s, bridge_sync_before_close(s->db));
}

/* -> whether the original of this reader has switched to another database */
static sdb_status is_stale(struct session *s, struct wire_reader *in)
{
    (void)in;
    put_int(&s->reply, bridge_reader_is_stale(s->db));
    return SDB_OK;
}

/* -> the mark of the query that has just run or NULL, the number of its snapshot */
static sdb_status get_read_mark(struct session *s, struct wire_reader *in)
{
    const struct read_mark mark =
        s->is_reader && s->pinned_count ? s->pinned_mark : sdb__read_mark_get(s->sql);
    const uint64_t numbers[] = {mark.commits, mark.snapshot};

    (void)in;
    if (mark.is_set) put_blob(&s->reply, (sdb_slice){numbers, sizeof numbers});
    else put_tag(&s->reply, TAG_NULL);
    put_int(&s->reply, (int64_t)mark.snapshot);
    return SDB_OK;
}

/* such a mark, or NULL */
static sdb_status set_read_mark(struct session *s, struct wire_reader *in)
{
    const sdb_slice bytes = take_bytes(in);
    uint64_t numbers[2] = {0};
    const bool is_set = bytes.size == sizeof numbers;

    if (is_set) memcpy(numbers, bytes.data, sizeof numbers);
    sdb__read_mark_set(s->sql, (struct read_mark){is_set, numbers[0], numbers[1]});
    return SDB_OK;
}

/* on */
static sdb_status allow_schema_writes(struct session *s, struct wire_reader *in)
{
    (void)sdb_sql_feature(s->sql, SDB_FEATURE_SCHEMA_WRITES, take_flag(in));
    return SDB_OK;
}

/* Foreign keys, which are on by default, would make it serializable anyway. */
static sdb_status begin_concurrent(struct session *s, struct wire_reader *in)
{
    (void)in;
    return session_check(s, bridge_begin_concurrent(s->db, true));
}

/* conflicts, milliseconds of the longest attempt */
static sdb_status request_priority(struct session *s, struct wire_reader *in)
{
    const unsigned conflicts = (unsigned)take_count(in);

    (void)s;
    bridge_request_priority(conflicts, (uint32_t)take_count(in));
    return SDB_OK;
}

/* conflicts, microseconds so far, timeout or NULL. Gives the pause in ms or NULL, and the lock. */
static sdb_status after_conflict(struct session *s, struct wire_reader *in)
{
    const struct contention contention = {.conflicts = (unsigned)take_count(in)};
    const uint64_t elapsed_ns = take_count(in) * 1000;
    const bool is_default = take_tag(in, TAG_NULL);
    const struct retry_limits limits = {is_default ? RETRY_DEFAULT_TIMEOUT_MS : take_count(in),
                                        .attempts = is_default ? 2 : 1, .lock_after = 1};
    const struct retry_decision next = sdb__retry_decide(&limits, &contention, elapsed_ns);

    if (next.action == RETRY_GIVE_UP) put_tag(&s->reply, TAG_NULL);
    else put_real(&s->reply, (double)next.pause_ns / 1e6);
    put_int(&s->reply, next.action == RETRY_LOCK);
    return SDB_OK;
}

/* Unlike exec, it does not call the logger, which could throw. */
static sdb_status roll_back(struct session *s, struct wire_reader *in)
{
    (void)in;
    return session_check(s, sqlite3_exec(s->db, "ROLLBACK", NULL, NULL, NULL));
}

/* slot */
static sdb_status release_slot(struct session *s, struct wire_reader *in)
{
    slot_clear(s, take_count(in));
    return SDB_OK;
}

/* path, entry point or NULL */
static sdb_status load_extension(struct session *s, struct wire_reader *in)
{
    const char *path = take_string(in), *entry = take_string(in);
    sdb_status status = SDB_OK;
    char *message = NULL;

    if (sqlite3_load_extension(s->db, path, entry, &message) != SQLITE_OK)
        status = sdb_call_fail(NULL, SDB_INVALID, message ? message : "cannot load the extension");
    sqlite3_free(message);
    return status;
}

/* schema -> image */
static sdb_status serialize(struct session *s, struct wire_reader *in)
{
    const char *schema = take_string(in);
    unsigned char *image;
    sqlite3_int64 size;

    if (sqlite3_db_readonly(s->db, schema) < 0)
        return sdb_call_fail(NULL, SDB_INVALID, "unknown database");
    (void)bridge_note(s->db, SDB_OK);
    image = sqlite3_serialize(s->db, schema, &size, 0);
    if (!image) {
        PROPAGATE(session_check(s, sqlite3_errcode(s->db)));
        return sdb_call_fail(NULL, SDB_IO, "cannot copy the database");
    }
    put_blob(&s->reply, (sdb_slice){image, (size_t)size});
    sqlite3_free(image);
    return SDB_OK;
}

static int report_progress(void *session, uint64_t done, uint64_t total)
{
    struct wire_writer *out = callback_begin(session, CALLBACK_PROGRESS, 0);

    put_int(out, (int64_t)done);
    put_int(out, (int64_t)total);
    return callback_send(session, NULL) != SDB_OK;
}

/* the path of a new file */
static sdb_status back_up(struct session *s, struct wire_reader *in)
{
    return sdb_backup(session_database(s), take_string(in), report_progress, s);
}

/* path, whether to report progress -> commit, copied bytes, reused bytes */
static sdb_status update_backup(struct session *s, struct wire_reader *in)
{
    const char *path = take_string(in);
    const sdb_progress_fn progress = take_flag(in) ? report_progress : NULL;
    sdb_backup_result result = {.size = sizeof result};

    PROPAGATE(sdb_backup_incremental(session_database(s), path, progress, s, &result));
    put_int(&s->reply, (int64_t)result.commit);
    put_int(&s->reply, (int64_t)result.copied_bytes);
    put_int(&s->reply, (int64_t)result.reused_bytes);
    return SDB_OK;
}

/*
 * path. Fails unless it is a database that no process has open, and leaves it without a log. An
 * encrypted one is locked before its key is missed. It keeps any log, which a backup does not name.
 */
static sdb_status check_replaceable(struct session *s, struct wire_reader *in)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status;
    sdb_db *db;

    options.flags = SDB_OPEN_MUST_EXIST | SDB_OPEN_EMPTY_OK | SDB_OPEN_SQLITE_NAMES;
    options.backend = SDB_BACKEND_POSIX;
    status = sdb_open(take_string(in), &options, &db);
    if (status == SDB_WRONG_KEY && sdb_is_encrypted(session_database(s))) return SDB_OK;
    return status == SDB_OK ? sdb_close(db) : status;
}

const struct operation database_operations[] = {
    {"open", open_database, ACCESS_NONE},
    {"syncBeforeClose", sync_before_close, ACCESS_NONE},
    {"isStale", is_stale, ACCESS_NONE},
    {"getReadMark", get_read_mark, ACCESS_NONE},
    {"setReadMark", set_read_mark, ACCESS_NONE},
    {"allowSchemaWrites", allow_schema_writes, ACCESS_NONE},
    {"beginConcurrent", begin_concurrent, ACCESS_NONE},
    {"afterConflict", after_conflict, ACCESS_NONE},
    {"requestPriority", request_priority, ACCESS_NONE},
    {"rollBack", roll_back, ACCESS_NONE},
    {"release", release_slot, ACCESS_NONE},
    {"loadExtension", load_extension, ACCESS_NONE},
    {"serialize", serialize, ACCESS_NONE},
    {"backup", back_up, ACCESS_NONE},
    {"updateBackup", update_backup, ACCESS_NONE},
    {"checkReplaceable", check_replaceable, ACCESS_NONE},
    {0},
};
