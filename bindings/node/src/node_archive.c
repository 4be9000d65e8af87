/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_archive.c: sdb/archive.h, for lib/archive.js.
 *
 * These operations do not use the session's database. An open archive is a hold on its file
 * (bridge_archive.h), in the only slot of a session. Several sessions can share it.
 */
#include "bindings/node/src/node_dispatch.h"

#ifdef WITHOUT_ARCHIVE
const struct operation archive_operations[] = {{0}};
#else

#include <assert.h>
#include <sdb/archive.h>
#include <sdb/backup.h>
#include <sdb/encryption.h>

#include "sql-lite-frontend/sqlite3/bridge_archive.h"

enum { HOLD_SLOT = 1 };

static sdb_status check_status(struct session *s, sdb_status status)
{
    if (status == SDB_OK) return SDB_OK;
    return session_fail_with(s, bridge_archive_code(status), sdb_errmsg());
}

static void release_hold(void *hold)
{
    bridge_archive_release(hold);
}

static struct database *hold_of(const struct session *s)
{
    struct database *hold = slot_get(s, HOLD_SLOT, release_hold);

    assert(hold);
    return hold;
}

/* The first arguments of openArchive, restoreArchive and listArchive. Returns the URL. */
static const char *take_store(struct wire_reader *in, sdb_s3_options *s3)
{
    const char *url = take_string(in);

    *s3 = SDB_S3_OPTIONS_INIT;
    s3->endpoint = take_string(in);
    s3->region = take_string(in);
    s3->access_key_id = take_string(in);
    s3->secret_access_key = take_string(in);
    s3->session_token = take_string(in);
    s3->profile = take_string(in);
    s3->ca_bundle = take_string(in);
    return url;
}

/* store, path, key or NULL, replace, interval, close timeout, checkpoints, retention, backlog */
static sdb_status open_archive(struct session *s, struct wire_reader *in)
{
    struct bridge_archive_request request = BRIDGE_ARCHIVE_REQUEST_INIT;
    sdb_archive_options *archive = &request.archive;
    struct database *hold;
    sdb_s3_options s3;

    archive->url = take_store(in, &s3);
    archive->s3 = &s3;
    request.path = take_string(in);
    request.key = take_bytes(in);
    archive->mode = take_flag(in) ? SDB_ARCHIVE_REPLACE : SDB_ARCHIVE_WRITE;
    archive->interval_ms = (unsigned)take_count(in);
    archive->close_timeout_ms = (unsigned)take_count(in);
    archive->checkpoint_interval_ms = take_count(in);
    archive->retention_ms = take_count(in);
    archive->backlog_bytes = take_count(in);
    const int code = bridge_archive_hold(&request, &hold);

    if (code != SQLITE_OK) return session_fail_with(s, code, request.error);
    return slot_set(s, HOLD_SLOT, hold, release_hold);
}

/* the id of an idle link that has an archive */
static sdb_status share_archive(struct session *s, struct wire_reader *in)
{
    const struct link *other = links_find(((struct link *)s)->table, take_count(in));

    assert(!s->is_in_background && other && !other->is_busy);
    struct database *hold = hold_of(&other->session);

    bridge_archive_retain(hold);
    return slot_set(s, HOLD_SLOT, hold, release_hold);
}

/* timeout */
static sdb_status flush_archive(struct session *s, struct wire_reader *in)
{
    sdb_db *db = bridge_archive_handle(hold_of(s));

    return check_status(s, sdb_archive_flush(db, (unsigned)take_count(in)));
}

/* timeout of the flush */
static sdb_status close_archive(struct session *s, struct wire_reader *in)
{
    const sdb_status status = flush_archive(s, in);

    slot_clear(s, HOLD_SLOT);
    return status;
}

static sdb_status checkpoint_archive(struct session *s, struct wire_reader *in)
{
    (void)in;
    return check_status(s, sdb_archive_checkpoint(bridge_archive_handle(hold_of(s))));
}

static void put_counts(struct session *s, const uint64_t *counts, size_t size)
{
    for (size_t i = 0; i < size / sizeof *counts; i++) put_int(&s->reply, (int64_t)counts[i]);
}

/* -> role, error, and the numbers of ArchiveStatus in index.d.ts */
static sdb_status stat_archive(struct session *s, struct wire_reader *in)
{
    sdb_archive_status a = {.size = sizeof a};

    (void)in;
    sdb_archive_stat(bridge_archive_handle(hold_of(s)), &a);
    const uint64_t counts[] = {a.has_gap != 0,  a.commit, a.commit_ms, a.lag_ms, a.backlog_bytes,
                               a.checkpoint_commit, a.checkpoint_ms, a.errors};

    put_string(&s->reply, sdb_archive_role_name(a.role));
    put_string(&s->reply, a.error);
    put_counts(s, counts, sizeof counts);
    return SDB_OK;
}

static int poll_cancellation(void *session, sdb_phase phase, uint64_t done, uint64_t total)
{
    const struct session *s = session;

    (void)phase;
    (void)done;
    (void)total;
    return s->is_cancelled(session);
}

/* store, path, key or NULL, last commit, last time, partial -> commit, time, ends early */
static sdb_status restore_archive(struct session *s, struct wire_reader *in)
{
    sdb_restore_options options = {
        .size = sizeof options, .progress = poll_cancellation, .progress_context = s};
    sdb_restore_result result = {.size = sizeof result};
    sdb_encryption_key *key = NULL;
    sdb_s3_options s3;
    const char *url = take_store(in, &s3), *path = take_string(in);
    const sdb_slice key_text = take_bytes(in);

    options.until_commit = take_count(in);
    options.until_ms = take_count(in);
    options.allows_partial = take_flag(in);
    if (key_text.size)
        PROPAGATE(
            check_status(s, sdb_encryption_key_from_text(key_text.data, key_text.size, &key)));
    options.encryption_key = key;
    const sdb_status status =
        check_status(s, sdb_archive_restore(url, &s3, path, &options, &result));
    const uint64_t counts[] = {result.commit, result.as_of_ms, result.log_ends_early};

    sdb_encryption_key_free(key);
    if (status == SDB_OK) put_counts(s, counts, sizeof counts);
    return status;
}

/* path, key or NULL */
static sdb_status forget_archive(struct session *s, struct wire_reader *in)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_encryption_key *key = NULL;
    const char *path = take_string(in);
    const sdb_slice key_text = take_bytes(in);

    if (key_text.size)
        PROPAGATE(
            check_status(s, sdb_encryption_key_from_text(key_text.data, key_text.size, &key)));
    options.encryption_key = key;
    const sdb_status status = check_status(s, sdb_log_archive_forget(path, &options));

    sdb_encryption_key_free(key);
    return status;
}

static int put_generation(void *session, const sdb_archive_generation *g)
{
    const uint64_t counts[] = {g->first_commit, g->first_ms,        g->last_commit,
                               g->last_ms,      g->missing_objects, g->starts_history != 0};

    put_counts(session, counts, sizeof counts);
    return 0;
}

/* store -> a list with the 6 numbers of each generation */
static sdb_status list_archive(struct session *s, struct wire_reader *in)
{
    sdb_s3_options s3;
    const char *url = take_store(in, &s3);

    s3.is_cancelled = s->is_cancelled;
    s3.context = s;
    PROPAGATE(check_status(s, sdb_archive_list(url, &s3, put_generation, s)));
    put_tag(&s->reply, TAG_END);
    return SDB_OK;
}

const struct operation archive_operations[] = {
    {"openArchive", open_archive, ACCESS_NONE},
    {"shareArchive", share_archive, ACCESS_NONE},
    {"flushArchive", flush_archive, ACCESS_NONE},
    {"closeArchive", close_archive, ACCESS_NONE},
    {"checkpointArchive", checkpoint_archive, ACCESS_NONE},
    {"statArchive", stat_archive, ACCESS_NONE},
    {"restoreArchive", restore_archive, ACCESS_NONE},
    {"forgetArchive", forget_archive, ACCESS_NONE},
    {"listArchive", list_archive, ACCESS_NONE},
    {0},
};
#endif
