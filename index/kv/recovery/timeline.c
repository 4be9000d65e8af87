/* SPDX-License-Identifier: Apache-2.0 */
/*
 * timeline.c: finds the logs for a restore, and the commits that each of them has.
 *
 * Costs: every segment header of the archive, the first commit of each log of the database, and one
 * pass over the logs after the backup. Other databases' logs are read only if one of them may be
 * the result of a restore by an earlier release, which gave the database a new id.
 */
#include "index/kv/recovery/timeline.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/writeset/ops.h"

bool sdb__timeline_same_database(const struct timeline_log *a, const struct timeline_log *b)
{
    return memcmp(a->archived.identity.database_id, b->archived.identity.database_id,
                  sizeof a->archived.identity.database_id) == 0;
}

sdb_status sdb__timeline_folders(const struct timeline *timeline, const struct timeline_log *log,
                                 const char *out_folders[2], char **out_owned)
{
    const char *live = log->is_live ? timeline->log_folder : NULL;
    char *folder = NULL;

    if (log->archived.name[0]) {
        const size_t size = strlen(timeline->archive_folder) + 1 + sizeof log->archived.name;

        folder = sdb__mem_alloc(timeline->allocator, size);
        if (!folder) return SDB_NOMEM;
        (void)snprintf(folder, size, "%s/%s", timeline->archive_folder, log->archived.name);
    }
    out_folders[0] = folder ? folder : live;
    out_folders[1] = folder ? live : NULL;
    *out_owned = folder;
    return SDB_OK;
}

/* ---- reading a log ------------------------------------------------------------------------ */

struct log_scan {
    const struct timeline *timeline;
    struct timeline_log *log;
    uint64_t skips_until; /* a log whose first commit is at most this is not read further */
    timeline_commit_fn fn; /* or NULL */
    void *context;
};

static sdb_status note_commit(void *context, const struct wal_part *part)
{
    struct log_scan *scan = context;
    struct timeline_log *log = scan->log;

    if (!part->first) return SDB_OK;
    if (part->size < BODY_HEAD) return SDB_CORRUPT;
    const uint64_t commit = get_u64(part->bytes), time_ms = get_u64(part->bytes + 8);

    if (commit == 0 || (log->first_commit && commit != log->last_commit + 1)) return SDB_CORRUPT;
    if (!log->first_commit) {
        log->first_commit = commit;
        log->first_ms = time_ms;
    }
    log->last_commit = commit;
    log->last_ms = time_ms;
    if (scan->fn)
        TRY(scan->fn(scan->context, &(struct timeline_commit){commit, time_ms, part->lsn}));
    return log->first_commit <= scan->skips_until ? SDB_END : SDB_OK;
}

static int report_scan(void *context, uint64_t done, uint64_t total)
{
    const struct timeline *timeline = ((struct log_scan *)context)->timeline;

    return timeline->progress(timeline->context, done, total);
}

/* Reads the log from its start_lsn on, and sets the fields that describe its commits. */
static sdb_status read_log(struct log_scan scan)
{
    const struct timeline *timeline = scan.timeline;
    struct timeline_log *log = scan.log;
    struct wal_identity identity = log->archived.identity;
    struct wal_replay replay = {.end_lsn = log->start_lsn};
    const char *folders[2];
    char *owned;

    identity.cipher = timeline->cipher;
    log->first_commit = log->last_commit = 0;
    TRY(sdb__timeline_folders(timeline, log, folders, &owned));
    const sdb_status status =
        sdb__wal_replay_parts(timeline->io, timeline->allocator, folders, &identity, log->start_lsn,
                              WAL_RECORD_MAX, note_commit, report_scan, &scan, &replay);

    sdb__mem_free(timeline->allocator, owned);
    log->end_lsn = replay.end_lsn;
    log->is_damaged = status == SDB_CORRUPT || status == SDB_NOTFOUND || status == SDB_WRONG_KEY;
    return log->is_damaged || status == SDB_END ? SDB_OK : status;
}

static sdb_status scan_log(const struct timeline *timeline, struct timeline_log *log,
                           uint64_t skips_until)
{
    return read_log((struct log_scan){timeline, log, skips_until, NULL, NULL});
}

sdb_status sdb__timeline_each_commit(const struct timeline *timeline,
                                     const struct timeline_log *log, timeline_commit_fn fn,
                                     void *context)
{
    struct timeline_log probe = *log;

    return read_log((struct log_scan){timeline, &probe, 0, fn, context});
}

sdb_status sdb__timeline_commit_at(const struct timeline *timeline, const struct timeline_log *log,
                                   uint64_t lsn, uint64_t *out_commit)
{
    struct timeline_log probe = *log;

    probe.start_lsn = lsn;
    TRY(scan_log(timeline, &probe, UINT64_MAX));
    *out_commit = probe.first_commit;
    return SDB_OK;
}

/* Compares what could be read with what the archive says of the log. */
static void judge_completeness(struct timeline_log *log)
{
    const struct wal_archived *archived = &log->archived;
    /* An old release that recovers a log archives the rest of it, but does not record its end. */
    const bool is_open = archived->begun_ms && !archived->has_old_segment && !log->is_live;

    log->is_incomplete = archived->has_ended ? log->end_lsn < archived->end_lsn
                                             : log->is_damaged || is_open;
}

static sdb_status survey_log(const struct timeline *timeline, struct timeline_log *log,
                             uint64_t skips_until)
{
    const struct superblock *backup = timeline->backup;
    const bool may_hold_backup =
        backup->history ? timeline_id(log) == backup->history
                        : sdb__timeline_same_database(log, timeline->logs) &&
                              log->archived.first_lsn < backup->lsn;

    log->start_lsn = may_hold_backup ? backup->lsn : log->archived.first_lsn;
    TRY(scan_log(timeline, log, skips_until));
    judge_completeness(log);
    return SDB_OK;
}

static sdb_status survey_logs(struct timeline *timeline)
{
    const uint64_t commit = timeline->backup->commit;
    bool has_new_id = false;

    for (size_t i = 1; i < timeline->count; i++) {
        struct timeline_log *log = &timeline->logs[i];

        if (sdb__timeline_same_database(log, timeline->logs)) {
            TRY(survey_log(timeline, log, commit));
        } else if (!log->archived.previous && log->archived.first_lsn) {
            TRY(survey_log(timeline, log, UINT64_MAX));
            has_new_id |= !log->first_commit || log->first_commit > commit;
        }
    }
    for (size_t i = 1; i < timeline->count && has_new_id; i++) {
        struct timeline_log *log = &timeline->logs[i];

        if (!sdb__timeline_same_database(log, timeline->logs) || log->first_commit <= commit)
            TRY(survey_log(timeline, log, 0));
    }
    return SDB_OK;
}

/* ---- the file that was backed up ---------------------------------------------------------- */

/*
 * Reads the file at `path` as the original. One of another database does not displace an earlier
 * find. The original is only evidence, and a restore is most needed when it is lost or unreadable.
 */
static sdb_status read_original(struct timeline *timeline, const char *path)
{
    struct superblock_pair pair;
    struct io_file *file = NULL;
    sdb_status status = sdb__io_open(timeline->io, path, 0, &file);

    if (status == SDB_OK) status = sdb__superblock_look(timeline->io, file, &pair);
    sdb__io_close(file);
    if (status != SDB_OK) return status == SDB_NOMEM ? status : SDB_OK;
    const struct superblock *found = &pair.slot[pair.newest];
    const bool is_other =
        memcmp(found->database_id, timeline->backup->database_id, sizeof found->database_id) != 0;

    if (is_other && timeline->original) return SDB_OK;
    if (!timeline->original)
        timeline->original = sdb__mem_alloc(timeline->allocator, sizeof *timeline->original);
    if (!timeline->original) return SDB_NOMEM;
    *timeline->original = *found;
    timeline->is_replaced = is_other;
    (void)snprintf(timeline->original_path, sizeof timeline->original_path, "%s", path);
    return SDB_OK;
}

/*
 * Where the original is if the folder that holds both it and its archive has been moved, so that
 * the archive is at `archive`. False if that path does not come from such a move.
 */
static bool moved_path(const struct archive_link *link, const char *archive,
                       char out[ARCHIVE_LINK_PATH_BYTES])
{
    size_t shared = 0; /* the length of that folder's old path, with its last slash */

    for (size_t i = 0; link->location[i] && link->location[i] == link->database[i]; i++)
        if (link->location[i] == '/') shared = i + 1;
    if (!shared) return false;
    const char *inner = link->location + shared - 1;

    if (strlen(archive) < strlen(inner)) return false;
    const size_t outer = strlen(archive) - strlen(inner);

    return strcmp(archive + outer, inner) == 0 &&
           snprintf(out, ARCHIVE_LINK_PATH_BYTES, "%.*s/%s", (int)outer, archive,
                    link->database + shared) < ARCHIVE_LINK_PATH_BYTES;
}

static sdb_status find_original(struct timeline *timeline)
{
    const struct archive_link *link = &timeline->backup->archive;
    char moved[ARCHIVE_LINK_PATH_BYTES];

    if (!link->database[0]) return SDB_OK;
    TRY(read_original(timeline, link->database));
    if (!timeline->archive_folder || !moved_path(link, timeline->archive_folder, moved) ||
        strcmp(moved, link->database) == 0)
        return SDB_OK;
    timeline->moved_path = sdb__wal_place("", moved, 0).path;
    return timeline->original && !timeline->is_replaced ? SDB_OK : read_original(timeline, moved);
}

/* The original's current log is complete in the archive if its own folder has nothing more. */
static sdb_status inspect_open_log(const struct timeline *timeline, struct timeline_log *log)
{
    struct timeline beside = *timeline;
    struct timeline_log rest = *log;
    char given[ARCHIVE_LINK_PATH_BYTES + sizeof "-wal"], *folder;

    (void)snprintf(given, sizeof given, "%s-wal", timeline->original_path);
    TRY(sdb__log_folder_resolve(timeline->io, timeline->allocator, given, &folder));
    beside.log_folder = folder;
    rest.archived.name[0] = '\0';
    rest.is_live = true;
    rest.start_lsn = log->end_lsn;
    const sdb_status status = scan_log(&beside, &rest, UINT64_MAX);

    sdb__mem_free(timeline->allocator, folder);
    if (status == SDB_OK && !rest.is_damaged && !rest.first_commit) log->is_incomplete = false;
    return status;
}

static sdb_status compare_with_original(struct timeline *timeline)
{
    const struct superblock *original = timeline->original;
    struct timeline_log *log = original ? sdb__timeline_find(timeline, original->log_id) : NULL;

    if (!log || timeline->is_replaced) return SDB_OK;
    log->archived.features |= original->features & ~(uint32_t)FILE_LOCAL_FEATURES;
    return log->is_incomplete && !log->archived.has_ended && !log->is_live
               ? inspect_open_log(timeline, log)
               : SDB_OK;
}

/* ---- the list ----------------------------------------------------------------------------- */

static int compare_ids(const void *left, const void *right)
{
    const uint64_t a = timeline_id(*(struct timeline_log *const *)left);
    const uint64_t b = timeline_id(*(struct timeline_log *const *)right);

    return (a > b) - (a < b);
}

struct timeline_log *sdb__timeline_find(const struct timeline *timeline, uint64_t log_id)
{
    const struct timeline_log wanted = {.archived.identity.log_id = log_id}, *key = &wanted;
    struct timeline_log **found = (struct timeline_log **)bsearch(
        (const void *)&key, (const void *)timeline->by_id, timeline->count - 1,
        sizeof(struct timeline_log *), compare_ids);

    return found ? *found : NULL;
}

/* Adds the log in log_folder, of which the archive may have the beginning. */
static sdb_status add_live_log(struct timeline *timeline)
{
    struct timeline_log *logs = timeline->logs;
    struct wal_archived live;
    size_t at = 1;

    TRY(sdb__wal_archive_look(timeline->io, timeline->allocator, timeline->log_folder,
                              timeline->backup->database_id, &live));
    while (at < timeline->count && timeline_id(&logs[at]) != live.identity.log_id) at++;
    if (at == timeline->count) {
        for (timeline->count++; at > 1 && logs[at - 1].archived.first_lsn > live.first_lsn; at--)
            logs[at] = logs[at - 1];
        logs[at] = (struct timeline_log){.archived = live};
    }
    logs[at].is_live = true;
    timeline->live = &logs[at];
    return SDB_OK;
}

static sdb_status list_logs(struct timeline *timeline)
{
    const struct superblock *backup = timeline->backup;
    struct wal_archived *archived = NULL;
    size_t count = 0;

    if (timeline->archive_folder) {
        const sdb_status status =
            sdb__wal_archive_list_all(timeline->io, timeline->allocator, timeline->archive_folder,
                                      backup->database_id, timeline->cipher, &archived, &count);

        if (status == SDB_NOTFOUND)
            return FAIL(status, "there is no archive %s", timeline->archive_folder);
        TRY(status);
    }
    timeline->logs = sdb__mem_zalloc(timeline->allocator, count + 2, sizeof *timeline->logs);
    for (size_t i = 0; timeline->logs && i < count; i++)
        timeline->logs[i + 1].archived = archived[i];
    sdb__mem_free(timeline->allocator, archived);
    if (!timeline->logs) return SDB_NOMEM;
    timeline->count = count + 1;
    timeline->logs[0] = (struct timeline_log){
        .archived = {.identity.log_id = backup->history, .first_lsn = backup->lsn},
        .start_lsn = backup->lsn, .end_lsn = backup->lsn, .last_commit = backup->commit,
        .last_ms = backup->written_ms, .link = TIMELINE_EXACT};
    memcpy(timeline->logs->archived.identity.database_id, backup->database_id,
           sizeof backup->database_id);
    return timeline->log_folder ? add_live_log(timeline) : SDB_OK;
}

static sdb_status index_logs(struct timeline *timeline)
{
    TRY(list_logs(timeline));
    timeline->by_id = (struct timeline_log **)sdb__mem_zalloc(timeline->allocator, timeline->count,
                                                              sizeof(struct timeline_log *));
    if (!timeline->by_id) return SDB_NOMEM;
    for (size_t i = 1; i < timeline->count; i++) {
        timeline->by_id[i - 1] = &timeline->logs[i];
        timeline->has_database |= sdb__timeline_same_database(&timeline->logs[i], timeline->logs);
    }
    qsort((void *)timeline->by_id, timeline->count - 1, sizeof(struct timeline_log *), compare_ids);
    return SDB_OK;
}

sdb_status sdb__timeline_load_unlinked(struct timeline *timeline)
{
    TRY(index_logs(timeline));
    for (size_t i = 1; i < timeline->count; i++) {
        struct timeline_log *log = &timeline->logs[i];

        TRY(survey_log(timeline, log, 0));
        if (log->is_damaged && !log->first_commit && !timeline->cipher)
            TRY(sdb__wal_archive_is_encrypted(timeline->io, timeline->allocator,
                                              timeline->archive_folder, &log->archived.identity,
                                              &log->needs_key));
    }
    return SDB_OK;
}

sdb_status sdb__timeline_load(struct timeline *timeline)
{
    TRY(index_logs(timeline));
    if (timeline->count > 1) TRY(find_original(timeline));
    TRY(survey_logs(timeline));
    TRY(compare_with_original(timeline));
    return sdb__timeline_link(timeline);
}

void sdb__timeline_done(struct timeline *timeline)
{
    sdb__mem_free(timeline->allocator, timeline->original);
    sdb__mem_free(timeline->allocator, (void *)timeline->by_id);
    sdb__mem_free(timeline->allocator, timeline->logs);
}
