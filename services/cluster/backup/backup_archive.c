/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup_archive.c: ships increments and full backups of a cluster to an object store.
 *
 * The log thread uploads one increment for each interval, with a create-only PUT of the next
 * number. It keeps no local state: after a change of leader or any failure, it reads where the last
 * increment ends. Committed entries are the same on every member, so an old leader's late PUT is
 * valid too, and needs no fence.
 *
 * A run is a series of increments without a gap. It can be restored from its first full backup on.
 * The backup thread uploads those, so that a long one does not delay the increments.
 */
#include "services/cluster/backup/backup_archive.h"

#include <inttypes.h>
#include <sdb/archive.h>
#include <stdatomic.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/extras/rekey.h"
#include "services/cluster/backup/backup_bucket.h"
#include "services/cluster/backup/backup_collect.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/settings.h"

#define MIN_LOG_BYTES (UINT64_C(256) << 20)

enum { RETRY_MS = 1000, WATCH_MS = 50 };
enum { OWN_INCREMENTS = 2 }; /* a full backup's marks cause up to this many */

struct archive_thread {
    struct cluster_archive *archive;
    pthread_t thread;
    bool is_started;
    struct cluster_bucket bucket;
    struct backup_collector collector;
    char error[512];   /* under the lock */
    sdb_status status; /* that came with the error */
};

struct cluster_archive {
    sdb_server *server;
    struct backup_link *link;
    struct object_store *store;
    uint64_t interval_ms, backup_interval_ms, backup_log_bytes, retention_ms;
    bool replaces, is_probed;
    struct archive_thread log, backup;
    atomic_bool is_stopping;

    pthread_mutex_t lock; /* for the rest */
    pthread_cond_t changed;
    bool is_resumed;          /* the next three fields are current */
    uint64_t sequence, run;   /* of the next increment; the first of its run */
    uint64_t log_bytes;       /* since the newest backup */
    struct archived_backup newest;
    uint64_t newest_bytes;
    uint64_t begun_rounds, finished_round, wanted_round, current_ns;
    struct cluster_archive_status status;
};

/* ---- Both threads ---- */

static sdb_status check_archiving(void *context)
{
    const struct cluster_archive *archive = ((struct archive_thread *)context)->archive;

    if (atomic_load(&archive->is_stopping) || !sdb__server_is_leader(archive->server))
        return FAIL(SDB_CANCELLED, "this node no longer leads");
    return SDB_OK;
}

static sdb_status pause_archiving(void *context, unsigned ms)
{
    if (ms) sdb__clock_sleep_ns(ms * NET_MS);
    return check_archiving(context);
}

static sdb_status ask_through_link(void *context, const struct shard_message *request,
                                   struct backup_answer *answer)
{
    return sdb__backup_call(((struct archive_thread *)context)->archive->link, request, answer);
}

static void reset_collector(struct archive_thread *thread)
{
    const uint64_t id = thread->collector.id;

    sdb__collector_done(&thread->collector);
    thread->collector = (struct backup_collector){thread->archive->server->db, ask_through_link,
                                                  pause_archiving, thread, .id = id};
}

static sdb_status upload_stream(struct archive_thread *thread, const char *key, uint64_t *out_bytes)
{
    struct object_writer writer = {thread->bucket.store, key, &thread->bucket.cancel,
                                   .mode = OBJECT_CREATE};
    struct text_writer records = {.allocator = thread->archive->server->allocator};
    sdb_status status = SDB_OK;

    *out_bytes = 0;
    for (bool is_last = false; status == SDB_OK && !is_last; writer_reset(&records)) {
        status = sdb__collector_next(&thread->collector, &records);
        is_last = status == SDB_END;
        if (status == SDB_OK || is_last)
            status = sdb__object_writer_write(&writer, records.buffer.data, records.buffer.size);
        *out_bytes += records.buffer.size;
    }
    if (status == SDB_OK) status = sdb__object_writer_commit(&writer);
    sdb__object_writer_done(&writer);
    writer_done(&records);
    return status;
}

/*
 * Under the lock. What a change of leader interrupts is not a failure. A failure is logged again
 * when its status changes, but not its text, which may differ for each attempt.
 */
static void note_outcome(struct archive_thread *thread, sdb_status status)
{
    struct cluster_archive *archive = thread->archive;
    char error[sizeof thread->error] = "";

    if (status != SDB_OK)
        (void)snprintf(error, sizeof error, "%s",
                       status == SDB_NOMEM ? "out of memory" : sdb_errmsg());
    if (check_archiving(thread) != SDB_OK) *error = '\0';
    else if (*error && (!*thread->error || status != thread->status))
        SERVER_LOG(archive->server, LEVEL_ERROR, "the archive is failing", LOG_TEXT("error",
                                                                                    error));
    else if (!*error && *thread->error)
        SERVER_LOG(archive->server, LEVEL_INFO, "the archive works again",
                   LOG_TEXT("url", archive->store->url));
    archive->status.errors += *error != '\0';
    memcpy(thread->error, error, sizeof error);
    thread->status = status;
    (void)pthread_cond_broadcast(&archive->changed);
}

/* Under the lock. */
static void rest(struct cluster_archive *archive, uint64_t ms, bool ends_for_flush)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + ms * NET_MS;

    while (!atomic_load(&archive->is_stopping) &&
           !(ends_for_flush && archive->wanted_round > archive->begun_rounds) &&
           sdb__cond_wait_until(&archive->changed, &archive->lock, deadline_ns))
        continue;
}

/* ---- Increments ---- */

static sdb_status read_last_cut(struct archive_thread *thread, uint64_t sequence,
                                bool *out_has_other_key)
{
    const sdb_server *server = thread->archive->server;
    struct backup_reader reader = {.allocator = server->allocator};
    char key[CLUSTER_KEY_MAX];
    sdb_status status = sdb__cluster_bucket_read(
        &thread->bucket, sdb__cluster_increment_key(sequence, key), &reader);

    if (status == SDB_OK) {
        thread->collector.cut = reader.end;
        status = sdb__rekey_check_header(server->db,
                                         reader.is_encrypted ? reader.key_header : NULL);
        *out_has_other_key = status == SDB_WRONG_KEY;
    }
    sdb__backup_reader_done(&reader);
    return *out_has_other_key ? SDB_OK : status;
}

/* Two clusters would each start a new run whenever the other had written. */
static sdb_status check_owner(struct archive_thread *thread)
{
    const struct cluster_archive *archive = thread->archive;
    const uint64_t owner = thread->collector.cut.groups[0].raft_id;
    struct backup_answer answer = {.data.allocator = archive->server->allocator};
    const sdb_status status =
        sdb__backup_call(archive->link, &(struct shard_message){.type = SHARD_MARK}, &answer);

    writer_done(&answer.data);
    if (status != SDB_OK || owner == answer.reply.version || archive->replaces) return status;
    return FAIL(SDB_INVALID, "%s is the archive of cluster %016" PRIx64 "; choose another prefix, "
                "or if this cluster replaces that one, set archive.mode=replace",
                archive->store->url, owner);
}

static sdb_status resume_archive(struct archive_thread *thread)
{
    struct cluster_archive *archive = thread->archive;
    struct bucket_survey survey;
    bool has_other_key = false;
    uint64_t last, bytes;

    reset_collector(thread);
    if (!archive->is_probed) TRY(sdb__object_store_probe(archive->store, &thread->bucket.cancel));
    archive->is_probed = true;
    TRY(sdb__cluster_bucket_survey(&thread->bucket, UINT64_MAX, &survey));
    const uint64_t first = survey.newest.sequence;

    TRY(sdb__cluster_bucket_tail(&thread->bucket, first ? first - 1 : 0, &last, &bytes));
    if (last) TRY(read_last_cut(thread, last, &has_other_key));
    if (last) TRY(check_owner(thread));
    if (has_other_key) { /* one key must restore a whole run */
        SERVER_LOG(archive->server, LEVEL_WARN, "the archive was written with another encryption "
                   "key, so a full backup starts now", LOG_TEXT("url", archive->store->url));
        reset_collector(thread);
    }
    (void)pthread_mutex_lock(&archive->lock);
    archive->sequence = (last ? last : first) + 1;
    archive->run = last && !has_other_key ? thread->collector.cut.run : archive->sequence;
    archive->log_bytes = bytes;
    archive->newest = survey.newest;
    archive->status.earliest_ms = survey.oldest.time_ms;
    archive->status.latest_ms = thread->collector.cut.time_ms;
    archive->is_resumed = true;
    (void)pthread_mutex_unlock(&archive->lock);
    return SDB_OK;
}

/* Only this thread changes `sequence`, so it reads that without the lock. */
static sdb_status ship_increment(struct archive_thread *thread)
{
    struct cluster_archive *archive = thread->archive;
    struct backup_cut *cut = &thread->collector.cut;
    char key[CLUSTER_KEY_MAX];
    sdb_status status;
    uint64_t bytes;

    if (!cut->time_ms) cut->run = archive->sequence;
    status = sdb__collector_begin(&thread->collector, BACKUP_INCREMENT);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    TRY(upload_stream(thread, sdb__cluster_increment_key(archive->sequence, key), &bytes));
    (void)pthread_mutex_lock(&archive->lock);
    archive->sequence++;
    archive->run = cut->run;
    archive->log_bytes += bytes;
    archive->status.increments++;
    archive->status.latest_ms = cut->time_ms;
    (void)pthread_mutex_unlock(&archive->lock);
    return SDB_OK;
}

static sdb_status run_round(struct archive_thread *thread, bool is_resumed)
{
    sdb_status status;

    if (!is_resumed) TRY(resume_archive(thread));
    status = ship_increment(thread);
    if (status != SDB_CONFLICT) return status;
    SERVER_LOG(thread->archive->server, LEVEL_WARN, "the archive has a gap until its next full "
               "backup, which starts now", LOG_TEXT("reason", sdb_errmsg()));
    reset_collector(thread);
    return ship_increment(thread);
}

static void *ship_increments(void *context)
{
    struct archive_thread *thread = context;
    struct cluster_archive *archive = thread->archive;

    sdb__thread_introduce("sdb-cluster-log", false);
    (void)pthread_mutex_lock(&archive->lock);
    while (!atomic_load(&archive->is_stopping)) {
        const uint64_t begun_ns = sdb__clock_now_ns();
        const bool is_resumed = archive->is_resumed;

        if (!sdb__server_is_leader(archive->server)) {
            archive->is_resumed = false;
            archive->current_ns = begun_ns;
            *thread->error = *archive->backup.error = '\0';
            rest(archive, WATCH_MS, false);
            continue;
        }
        const uint64_t round = ++archive->begun_rounds;

        (void)pthread_mutex_unlock(&archive->lock);
        const sdb_status status = run_round(thread, is_resumed);

        (void)pthread_mutex_lock(&archive->lock);
        archive->is_resumed = status == SDB_OK;
        if (status == SDB_OK) {
            archive->finished_round = round;
            archive->current_ns = begun_ns;
        }
        /* the old leader's last PUT */
        note_outcome(thread, status == SDB_EXISTS ? SDB_OK : status);
        rest(archive, status == SDB_OK ? archive->interval_ms : RETRY_MS, status == SDB_OK);
    }
    (void)pthread_mutex_unlock(&archive->lock);
    return NULL;
}

/* ---- Full backups ---- */

/* Under the lock, like the next function. */
static bool is_restorable(const struct cluster_archive *archive)
{
    return archive->newest.sequence > archive->run;
}

static bool is_backup_due(const struct cluster_archive *archive)
{
    const uint64_t usual = 2 * archive->newest_bytes;
    uint64_t max_bytes = archive->backup_log_bytes;

    if (!archive->is_resumed || archive->sequence <= archive->run) return false;
    if (!is_restorable(archive)) return true;
    if (!max_bytes) max_bytes = usual > MIN_LOG_BYTES ? usual : MIN_LOG_BYTES;
    return archive->sequence > archive->newest.sequence + OWN_INCREMENTS &&
           (archive->log_bytes >= max_bytes ||
            sdb__clock_unix_ms() >= archive->newest.time_ms + archive->backup_interval_ms);
}

static sdb_status ship_backup(struct archive_thread *thread, uint64_t sequence)
{
    struct cluster_archive *archive = thread->archive;
    struct archived_backup backup = {sequence, sdb__random_seed(), 0};
    struct bucket_survey survey;
    char key[CLUSTER_KEY_MAX];
    uint64_t bytes;

    reset_collector(thread);
    TRY(sdb__collector_begin(&thread->collector, BACKUP_FULL));
    TRY(upload_stream(thread, sdb__cluster_backup_key(&backup, key), &bytes));
    backup.time_ms = thread->collector.cut.time_ms;
    TRY(sdb__cluster_bucket_publish(&thread->bucket, &backup));
    SERVER_LOG(archive->server, LEVEL_INFO, "uploaded a full backup", LOG_TEXT("key", key),
               LOG_NUMBER("bytes", bytes));
    (void)pthread_mutex_lock(&archive->lock);
    archive->newest = backup;
    archive->newest_bytes = bytes;
    archive->log_bytes = 0;
    archive->status.backups++;
    if (!archive->status.earliest_ms) archive->status.earliest_ms = backup.time_ms;
    (void)pthread_mutex_unlock(&archive->lock);
    if (sdb__cluster_bucket_abort_backups(&thread->bucket) != SDB_OK)
        SERVER_LOG(archive->server, LEVEL_WARN, "cannot abort the uploads of earlier leaders",
                   LOG_TEXT("error", sdb_errmsg()));
    if (backup.time_ms <= archive->retention_ms) return SDB_OK;
    TRY(sdb__cluster_bucket_expire(&thread->bucket, backup.time_ms - archive->retention_ms));
    TRY(sdb__cluster_bucket_survey(&thread->bucket, UINT64_MAX, &survey));
    (void)pthread_mutex_lock(&archive->lock);
    archive->status.earliest_ms = survey.oldest.time_ms;
    (void)pthread_mutex_unlock(&archive->lock);
    return SDB_OK;
}

static void *ship_backups(void *context)
{
    struct archive_thread *thread = context;
    struct cluster_archive *archive = thread->archive;

    sdb__thread_introduce("sdb-cluster-all", false);
    (void)pthread_mutex_lock(&archive->lock);
    while (!atomic_load(&archive->is_stopping)) {
        const uint64_t sequence = archive->sequence;

        if (!is_backup_due(archive)) {
            (void)pthread_cond_wait(&archive->changed, &archive->lock); /* for the next round */
            continue;
        }
        (void)pthread_mutex_unlock(&archive->lock);
        const sdb_status status = ship_backup(thread, sequence);

        (void)pthread_mutex_lock(&archive->lock);
        note_outcome(thread, status);
        if (status != SDB_OK) rest(archive, RETRY_MS, false);
    }
    (void)pthread_mutex_unlock(&archive->lock);
    return NULL;
}

/* ---- The interface ---- */

static sdb_status start_thread(struct cluster_archive *archive, struct archive_thread *thread,
                               void *(*body)(void *context))
{
    thread->archive = archive;
    thread->bucket = (struct cluster_bucket){archive->store, {check_archiving, thread}, 0};
    thread->is_started = sdb__thread_start(&thread->thread, body, thread);
    return thread->is_started ? SDB_OK : sdb__thread_fail("the archive");
}

sdb_status sdb__cluster_archive_start(sdb_server *server, struct backup_link *link,
                                      struct cluster_archive **out_archive)
{
    const uint64_t mode = sdb__setting_number(server, "archive.mode");
    struct cluster_archive *archive;
    sdb_status status;

    if (mode != SDB_ARCHIVE_WRITE && mode != SDB_ARCHIVE_REPLACE)
        return FAIL(SDB_INVALID, "a member of a cluster cannot follow or take over an archive");
    archive = sdb__mem_zalloc(server->allocator, 1, sizeof *archive);
    if (!archive || !sdb__cond_init(&archive->changed)) {
        sdb__mem_free(server->allocator, archive);
        return SDB_NOMEM;
    }
    (void)pthread_mutex_init(&archive->lock, NULL);
    archive->server = server;
    archive->link = link;
    archive->replaces = mode == SDB_ARCHIVE_REPLACE;
    archive->interval_ms = sdb__setting_number(server, "archive.interval");
    archive->backup_interval_ms = sdb__setting_number(server, "archive.checkpoint_interval");
    archive->backup_log_bytes = sdb__setting_number(server, "archive.checkpoint_bytes");
    archive->retention_ms = sdb__setting_number(server, "archive.retention");
    archive->current_ns = sdb__clock_now_ns();
    *out_archive = archive;
    status = sdb__s3_open(sdb__setting_text(server, "archive.url"), NULL, &archive->store);
    if (status != SDB_OK) return sdb__status_add(status, "archive.url");
    TRY(start_thread(archive, &archive->backup, ship_backups));
    return start_thread(archive, &archive->log, ship_increments);
}

void sdb__cluster_archive_stop(struct cluster_archive *archive)
{
    if (!archive) return;
    (void)pthread_mutex_lock(&archive->lock);
    atomic_store(&archive->is_stopping, true);
    (void)pthread_cond_broadcast(&archive->changed);
    (void)pthread_mutex_unlock(&archive->lock);
}

static void join_thread(struct archive_thread *thread)
{
    if (thread->is_started) (void)pthread_join(thread->thread, NULL);
    thread->is_started = false;
    sdb__collector_done(&thread->collector);
}

void sdb__cluster_archive_join(struct cluster_archive *archive)
{
    if (!archive) return;
    join_thread(&archive->log);
    join_thread(&archive->backup);
}

void sdb__cluster_archive_free(struct cluster_archive *archive)
{
    if (!archive) return;
    if (archive->store) archive->store->ops->close(archive->store);
    (void)pthread_cond_destroy(&archive->changed);
    (void)pthread_mutex_destroy(&archive->lock);
    sdb__mem_free(archive->server->allocator, archive);
}

void sdb__cluster_archive_stat(struct cluster_archive *archive,
                               struct cluster_archive_status *out_status)
{
    (void)pthread_mutex_lock(&archive->lock);
    *out_status = archive->status;
    if (!is_restorable(archive)) out_status->latest_ms = 0;
    else if (out_status->latest_ms < archive->newest.time_ms)
        out_status->latest_ms = archive->newest.time_ms;
    if (sdb__server_is_leader(archive->server))
        out_status->lag_ms = (sdb__clock_now_ns() - archive->current_ns) / NET_MS;
    memcpy(out_status->error, *archive->log.error ? archive->log.error : archive->backup.error,
           sizeof out_status->error);
    (void)pthread_mutex_unlock(&archive->lock);
}

bool sdb__cluster_archive_await(struct cluster_archive *archive, uint64_t *ticket)
{
    bool is_done;

    (void)pthread_mutex_lock(&archive->lock);
    if (!*ticket) {
        *ticket = archive->wanted_round = archive->begun_rounds + 1;
        (void)pthread_cond_broadcast(&archive->changed);
    }
    (void)sdb__cond_wait_until(&archive->changed, &archive->lock,
                               sdb__clock_now_ns() + WATCH_MS * NET_MS);
    is_done = archive->finished_round >= *ticket && is_restorable(archive);
    (void)pthread_mutex_unlock(&archive->lock);
    return is_done;
}
