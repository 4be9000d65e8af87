/* SPDX-License-Identifier: Apache-2.0 */
/*
 * timeline_copies.c: tells the logs of the backup's database, the *original*, from those of copies.
 *
 * A log is the original's if one of these holds, and otherwise it is a copy's:
 *
 *   - It was written in the original's place (wal_writer.h), unless it follows a restore that the
 *     file in that place is older than.
 *   - It follows a log of the original without a restore, in a copy of the folder that holds both
 *     the file and this archive.
 *   - It follows a log of the original, and its writer found that file gone. The original's place
 *     is the new one from then on.
 *   - It follows a log of the original without a restore, and its writer is not recorded, as in
 *     releases up to 0.5.0. The file at the original's path can disprove this rule and the last.
 *   - That file has its commits, or a log of the original follows it: the copy was moved there.
 *
 * Invariant: every log that follows a copy's log is a copy's log.
 */
#include <assert.h>

#include "engine/base/mutant.h"
#include "index/kv/recovery/timeline.h"

static uint64_t path_of_backup(const struct timeline *timeline)
{
    return sdb__wal_place("", timeline->backup->archive.database, 0).path;
}

static bool follows_without_restore(const struct timeline_log *log, const struct timeline_log *root)
{
    while (log && log != root && !log->is_restore) log = log->parent;
    return log == root;
}

/* The writer of the backup's last commit, or else the first one that is recorded after it. */
static struct wal_place place_of_backup(const struct timeline *timeline,
                                        const struct timeline_log *own)
{
    const struct timeline_log *root = timeline->logs, *end = root + timeline->count;
    const struct timeline_log *holder = sdb__timeline_find(timeline, timeline->backup->history);
    const uint64_t path = path_of_backup(timeline);

    if (own) return own->archived.place;
    if (holder && holder->archived.place.path) return holder->archived.place;
    for (const struct timeline_log *log = root + 1; log < end; log++)
        if (log->archived.place.path &&
            ((!holder && log->parent == root && log->archived.succession == WAL_STARTS_ARCHIVE) ||
             ((!path || log->archived.place.path == path) && follows_without_restore(log, root))))
            return log->archived.place;
    return (struct wal_place){.path = path};
}

static void mark_logs_of_file(const struct timeline *timeline)
{
    const struct superblock *file = timeline->original;
    struct timeline_log *log = file ? sdb__timeline_find(timeline, file->log_id) : NULL;

    if (file && (!log || !log->link)) log = sdb__timeline_find(timeline, file->history);
    for (; log; log = log->parent) log->is_in_original = true;
}

/* True if the file at the original's path ends where the log begins, and so did not write it. */
static bool original_stayed_behind(const struct timeline *timeline, const struct timeline_log *log)
{
    const struct superblock *file = timeline->original;

    return file && !timeline->is_replaced && !file->is_backup && !file->lsn_skipped &&
           log->first_commit && log->archived.previous &&
           log->archived.previous == (file->log_id ? file->log_id : file->history);
}

/* True if a restored file has written the log at the original's path, but an older one is there. */
static bool original_was_not_replaced(const struct timeline *timeline,
                                      const struct timeline_log *log,
                                      const struct timeline_log *parent)
{
    const struct superblock *file = timeline->original;

    return file && !timeline->is_replaced && !file->is_backup && !file->lsn_skipped &&
           (log->is_restore || parent->is_copy) && !log->is_in_original &&
           log->archived.place.path == path_of_backup(timeline) &&
           file->written_ms < log->archived.begun_ms;
}

/* Only on one host, since another one may have mounted the original's archive at that path. */
static bool moved_with_archive(const struct timeline *timeline, const struct timeline_log *log,
                               const struct timeline_log *parent)
{
    const struct wal_place *place = &log->archived.place, *before = &parent->original;

    return place->path && place->path == timeline->moved_path && !log->is_restore &&
           !parent->is_copy && before->path == path_of_backup(timeline) &&
           (!before->host || before->host == place->host);
}

static bool continues_original(const struct timeline *timeline, const struct timeline_log *log,
                               const struct timeline_log *parent)
{
    const struct wal_place *place = &log->archived.place;

    if (log->start_lsn > log->archived.first_lsn) return true; /* the backup was made in it */
    if (place->path && wal_same_place(place, &parent->original))
        return !original_was_not_replaced(timeline, log, parent);
    if (moved_with_archive(timeline, log, parent)) return true;
    if (parent->is_copy || original_stayed_behind(timeline, log)) return false;
    if (place->path && parent->original.path)
        return log->archived.succession == WAL_SUCCEEDS_WRITER;
    return !log->is_restore || (!log->parent && !place->path);
}

static void judge_writer(const struct timeline *timeline, struct timeline_log *log, bool is_own)
{
    const struct timeline_log *parent = log->parent ? log->parent : timeline->logs;
    const struct wal_place *place = &log->archived.place;

    log->original = parent->original;
    if (is_own || continues_original(timeline, log, parent) || MUTANT(copy_history_restored)) {
        if (place->path) log->original = *place;
        return;
    }
    /*
     * The file at the backup's path may itself be a copy, if the original has moved away from there
     * or has that path on another host.
     */
    const uint64_t path = path_of_backup(timeline);

    log->is_copy = !log->is_in_original || parent->original.path != path || place->path == path;
}

void sdb__timeline_find_copies(struct timeline *timeline, const struct timeline_log *own)
{
    struct timeline_log *root = timeline->logs, *end = root + timeline->count, *log;

    root->original = place_of_backup(timeline, own);
    mark_logs_of_file(timeline);
    for (log = root + 1; log < end; log++)
        if (log->link) judge_writer(timeline, log, log == own);
    for (log = end - 1; log > root; log--)
        if (log->parent && !log->is_copy) log->parent->is_copy = false;
    for (log = root + 1; log < end; log++) {
        const struct timeline_log *parent = log->parent;

        assert(log->is_copy || !parent || !parent->is_copy);
        log->starts_copy =
            log->is_copy && (!parent || !parent->is_copy || timeline_changes_place(log, parent));
    }
}
