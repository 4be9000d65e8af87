/* SPDX-License-Identifier: Apache-2.0 */
/*
 * restore.c: a database as of a chosen moment, out of a backup and the log since.
 *
 * Idea: a backup says at which commit it ends and which log that came from, and each log names the
 *   one before it. So restoring is recovery over the logs of one history (timeline.h), stopped
 *   early. The result keeps the database's id and says where it left that history, so the logs
 *   that it writes are a branch which a later restore can follow.
 * Invariants: I1 nothing is at the wanted path before it is whole, durable and verified; what is
 *   there is not touched. I2 commits are applied in order of their numbers, none is left out
 *   (recover.c refuses otherwise).
 * Costs: a pass over the log, a copy of the backup, a replay, a check.
 * Not here: how segments come into the archive (wal/wal_archive.c).
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/status.h"
#include "engine/io/cipher.h"
#include "engine/remote/rados/rados_io.h"
#include "engine/text/timestamp.h"
#include "index/kv/core/database.h"
#include "index/kv/recovery/backup.h"
#include "index/kv/recovery/db_history.h"
#include "index/kv/recovery/restore_plan.h"
#include "index/kv/verify/verify.h"
#include "index/kv/core/log_folder.h"

#define UNDONE_NOTE "a later restore of the database may have undone the commits up to there"

struct restore {
    sdb_restore_options options;
    struct io *io;
    const sdb_allocator *allocator;
    const char *backup;
    char *path, *archive_folder, *log_folder; /* resolved */
    char *part;
    sdb_db *db;                /* the copy */
    struct superblock from;    /* the backup's */
    struct timeline timeline;
    struct restore_plan plan;
    sdb_phase phase;
    sdb_restore_result result;
    struct restore_report *report;
};

/* ---- what there is ------------------------------------------------------------------------ */

static char *joined(struct restore *r, const char *a, const char *b, const char *c)
{
    size_t size = strlen(a) + strlen(b) + strlen(c) + 1;
    char *text = sdb__mem_alloc(r->allocator, size);

    if (text) (void)snprintf(text, size, "%s%s%s", a, b, c);
    return text;
}

/* SDB_OK when nothing has the name of `path` with an ending. */
static sdb_status expect_nothing(struct restore *r, const char *ending)
{
    char *name = joined(r, r->path, ending, "");
    struct io_file *file;
    sdb_status status;

    if (!name) return SDB_NOMEM;
    status = sdb__io_open(r->io, name, 0, &file);
    if (status == SDB_OK) {
        sdb__io_close(file);
        status = FAIL(SDB_EXISTS, "%s already exists: choose another name, or remove it", name);
    }
    sdb__mem_free(r->allocator, name);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* ---- the copy ----------------------------------------------------------------------------- */

static int tell(void *context, uint64_t done, uint64_t total)
{
    struct restore *r = context;

    if (!r->options.progress) return 0;
    return r->options.progress(r->options.progress_context, r->phase, done, total);
}

static sdb_status expect_earlier(const struct restore *r)
{
    const sdb_restore_options *o = &r->options;

    if ((o->until_commit && o->until_commit < r->from.commit) ||
        (o->until_lsn && o->until_lsn < r->from.lsn) ||
        (o->until_ms && o->until_ms < r->from.written_ms))
        return FAIL(SDB_NOTFOUND,
                    "the backup %s (commit %" PRIu64 ", LSN %" PRIu64 ", time %" PRIu64
                    " ms) is newer than the restore target: use an older backup",
                    r->backup, r->from.commit, r->from.lsn, r->from.written_ms);
    return SDB_OK;
}

static sdb_status make_plan(struct restore *r, struct cipher *cipher)
{
    r->timeline = (struct timeline){.io = r->io, .allocator = r->allocator,
                                    .archive_folder = r->archive_folder,
                                    .log_folder = r->log_folder, .backup = &r->from,
                                    .cipher = cipher, .progress = tell, .context = r};
    r->phase = SDB_PHASE_REPLAY;
    TRY(sdb__timeline_load(&r->timeline));
    const sdb_status status = sdb__restore_plan(&r->timeline, &r->options, &r->plan);

    if (status == SDB_INVALID && r->report->on_choice)
        sdb__restore_plan_choices(&r->timeline, r->report->on_choice, r->report->context);
    TRY(status);
    if (r->archive_folder && !r->timeline.has_database && r->plan.last == r->timeline.logs)
        return FAIL(SDB_NOTFOUND, "the archive %s has no log for the backup %s" BACKUP_MERGED_HINT,
                    r->archive_folder, r->backup);
    return SDB_OK;
}

static sdb_status copy_backup(struct restore *r, const sdb_options *options)
{
    sdb_options reading = *options;
    sdb_status status;
    sdb_db *db;

    reading.flags = SDB_OPEN_READONLY | SDB_OPEN_MUST_EXIST;
    TRY(sdb__db_open(r->io, r->backup, &reading, &db));
    r->from = *sdb__pager_superblock(db->pager);
    r->from.lsn -= r->from.lsn_skipped;
    status = expect_earlier(r);
    if (status == SDB_OK) status = make_plan(r, sdb__io_cipher(db->file));
    r->timeline.cipher = NULL;
    r->phase = SDB_PHASE_COPY;
    sdb__io_inherit_access(r->io, db->file);
    if (status == SDB_OK) status = sdb__backup(db, r->part, false, tell, r);
    sdb__io_inherit_access(r->io, NULL);
    (void)sdb_close(db);
    return status;
}

/* ---- the log ------------------------------------------------------------------------------ */

static uint64_t or_most(uint64_t until)
{
    return until ? until : UINT64_MAX;
}

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* True when the last commit that is wanted has been applied. */
static bool is_there(const struct restore *r)
{
    return (r->options.until_commit && r->db->last_commit >= r->options.until_commit) ||
           (r->options.until_lsn && r->result.lsn >= r->options.until_lsn);
}

static sdb_status take_features(struct restore *r, const struct timeline_log *log)
{
    const uint32_t features = log->archived.features;

    if (features & ~(uint32_t)SUPERBLOCK_FEATURES)
        return FAIL(SDB_INVALID, "log %016" PRIx64 " needs the features %#" PRIx32
                    ": use a newer sdb", timeline_id(log), features);
    sdb__pager_need_feature(r->db->pager, features & ~(uint32_t)FILE_LOCAL_FEATURES);
    return SDB_OK;
}

/* Replays a log up to the target, or to where the history leaves it. */
static sdb_status replay_log(struct restore *r, const struct timeline_log *log, bool *out_reached)
{
    const uint64_t last_commit = log->next ? log->next->first_commit - 1 : log->last_commit;
    const uint64_t end_lsn = log->next ? UINT64_MAX : r->plan.end_lsn, before = r->db->last_commit;
    struct replay what = {.identity = log->archived.identity, .from_lsn = log->start_lsn,
                          .until_lsn = lesser(or_most(r->options.until_lsn), end_lsn),
                          .until_commit = lesser(or_most(r->options.until_commit), last_commit),
                          .until_ms = or_most(r->options.until_ms)};
    sdb_status status;
    char *owned;

    *out_reached = log->first_ms > what.until_ms;
    if (*out_reached) return SDB_OK;
    TRY(take_features(r, log));
    TRY(sdb__timeline_folders(&r->timeline, log, what.folders, &owned));
    status = sdb__replay(r->db, &what);
    sdb__mem_free(r->allocator, owned);
    if (r->db->last_commit > before) {
        r->result.lsn = what.end_lsn;
        r->result.last_ms = what.last_ms;
        r->db->history = timeline_id(log);
    }
    r->db->lsn = r->result.lsn;
    /* Damage after the last commit that is needed is the plan's to report. */
    if (status != SDB_CORRUPT || what.failed || r->db->last_commit < what.until_commit) TRY(status);
    *out_reached = is_there(r) ||
                   (what.reached && r->db->last_commit < last_commit && what.end_lsn < end_lsn);
    if (!*out_reached && r->db->last_commit < last_commit && what.end_lsn < end_lsn)
        return FAIL(SDB_CORRUPT, "log %016" PRIx64 " changed while it was read", timeline_id(log));
    return SDB_OK;
}

/* True if the archive has the log that the backup was made in, or one after it. */
static bool has_log_of_backup(const struct restore *r)
{
    return r->plan.last != r->timeline.logs || sdb__timeline_find(&r->timeline, r->from.history) ||
           (!r->from.history && r->timeline.has_database);
}

/* The history has ended before a commit past the target. Fails if that leaves commits out. */
static sdb_status check_end(struct restore *r)
{
    const sdb_restore_options *o = &r->options;
    const bool has_log = r->archive_folder || r->log_folder;
    const bool is_time_open = o->until_ms > r->result.last_ms && o->until_ms > r->from.written_ms;
    char time[TIMESTAMP_TEXT_BYTES];

    if (r->plan.gap_is_later || (o->until_ms && o->until_ms == r->from.written_ms && !has_log))
        return SDB_OK;
    TRY(sdb__restore_plan_explain(&r->timeline, &r->plan, r->db->last_commit));
    if (o->until_commit || o->until_lsn)
        return FAIL(SDB_NOTFOUND, "the log ends with commit %" PRIu64 " at LSN %" PRIu64
                    ", before the restore target%s", r->db->last_commit, r->result.lsn,
                    has_log ? "" : ", since no archive was given (--archive)");
    if (is_time_open && !has_log_of_backup(r))
        return FAIL(SDB_NOTFOUND, "the backup is of %s, before the restore target, and %s",
                    sdb__timestamp_format_ms(r->from.written_ms, time),
                    has_log ? "the log does not reach it" : "no archive was given (--archive)");
    TRY(sdb__restore_plan_check_latest(&r->timeline, &r->plan, r->db->last_commit));
    r->result.log_ends_early = is_time_open || (has_log && !has_log_of_backup(r));
    return SDB_OK;
}

/* Adds to the recorded message how to get the commits that there are. */
static sdb_status offer_partial(const struct restore *r, sdb_status status)
{
    char why[300], history[32] = "";

    (void)snprintf(why, sizeof why, "%s", sdb_errmsg());
    if (r->db->last_commit == 0) return FAIL(status, "%s; --partial restores the backup", why);
    if (r->plan.other_histories && r->db->history)
        (void)snprintf(history, sizeof history, " --history %016" PRIx64, r->db->history);
    if (r->plan.may_be_undone)
        return FAIL(status, "%s; %s, and it needs a new backup; to restore them anyway, use "
                    "--until commit:%" PRIu64 "%s, or --partial", why, UNDONE_NOTE,
                    r->db->last_commit, history);
    return FAIL(status, "%s; to restore what there is, use --until commit:%" PRIu64
                "%s, or --partial", why, r->db->last_commit, history);
}

static sdb_status replay_all(struct restore *r)
{
    const struct timeline_log *log = r->timeline.logs->next;
    const uint64_t until_lsn = r->options.until_lsn;
    sdb_status status;
    bool reached;

    r->result.lsn = r->from.lsn;
    reached = is_there(r);
    r->db->options.flags &= ~(unsigned)SDB_OPEN_NO_THREADS; /* the replay may have its thread */
    /* An LSN that a restore has skipped belongs to the history that it abandoned. */
    for (; log && !reached && (!until_lsn || until_lsn >= log->start_lsn); log = log->next) {
        reached = until_lsn && until_lsn == log->start_lsn;
        if (!reached) TRY(replay_log(r, log, &reached));
    }
    status = reached ? SDB_OK : check_end(r);
    if (status != SDB_OK && !r->options.allows_partial) return offer_partial(r, status);
    if (status != SDB_OK && r->plan.may_be_undone)
        (void)snprintf(r->report->warning, RESTORE_WARNING_BYTES, "%.300s; %s", sdb_errmsg(),
                       UNDONE_NOTE);
    r->result.log_ends_early |= status != SDB_OK;
    r->result.commit = r->db->last_commit;
    r->result.commits = r->db->last_commit - r->from.commit;
    r->result.as_of_ms = r->result.commits ? r->result.last_ms : r->from.written_ms;
    r->result.history = r->db->history;
    r->result.other_histories = r->plan.other_histories;
    /* The new history must skip LSNs from the end of the last commit. */
    return r->result.commits ? sdb__db_checkpoint(r->db, false) : SDB_OK;
}

/* ---- all of it ---------------------------------------------------------------------------- */

/* Removes the copy and what may stand beside it. */
static void give_up(struct restore *r)
{
    static const char *const endings[] = {"", "-new"};

    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        char *name = joined(r, r->part, endings[i], "");

        if (name) ASIDE(sdb__io_remove(r->io, name));
        sdb__mem_free(r->allocator, name);
    }
}

/* Rolls the copy forward. */
static sdb_status fill(struct restore *r, const sdb_options *options)
{
    sdb_options writing = *options;
    sdb_status status;

    /* Without locks, the open leaves a commit over attached databases for the log to finish. */
    writing.flags = SDB_OPEN_NO_THREADS | SDB_OPEN_MUST_EXIST | SDB_OPEN_NO_LOCKS;
    TRY(sdb__db_open(r->io, r->part, &writing, &r->db));
    status = db_is_deferred(r->db) ? sdb__recover_store(r->db) : SDB_OK;
    if (status == SDB_OK) status = replay_all(r);
    if (status == SDB_OK) status = sdb__history_begin(r->db);
    if (status == SDB_OK) return sdb_close(r->db);
    ASIDE(sdb__db_kill(r->db, status)); /* so that closing writes nothing */
    ASIDE(sdb_close(r->db));
    return status;
}

static sdb_status verify_part(struct restore *r, unsigned flags)
{
    const struct verify what = {.allocator = r->allocator, .io = r->io, .progress = tell,
                                .context = r, .alone = flags & SDB_OPEN_NO_THREADS,
                                .key = r->options.encryption_key};
    sdb_status status;

    r->phase = SDB_PHASE_CHECK;
    status = sdb__check_path(what, r->part, NULL);
    if (status != SDB_CORRUPT) return status;
    return FAIL(status,
                "the database restored from %s failed its integrity check: check the backup and "
                "this machine's memory",
                r->backup);
}

/* The backup is resolved when it is opened, which is before the first progress callback. */
static sdb_status resolve_paths(struct restore *r, const char *path)
{
    sdb_restore_options *o = &r->options;

    if (o->archive_folder)
        TRY(sdb__io_resolve(r->io, r->allocator, o->archive_folder, IO_RESOLVE_FOLDER,
                            &r->archive_folder));
    if (o->log_folder)
        TRY(sdb__log_folder_resolve(r->io, r->allocator, o->log_folder, &r->log_folder));
    o->archive_folder = r->archive_folder;
    o->log_folder = r->log_folder;
    return sdb__io_resolve(r->io, r->allocator, path, 0, &r->path);
}

static sdb_status restore(struct restore *r, const sdb_options *options)
{
    sdb_status status;

    r->part = joined(r, r->path, ".part", "");
    if (!r->part) return SDB_NOMEM;
    TRY(expect_nothing(r, ""));
    TRY(expect_nothing(r, "-wal"));
    TRY(sdb__log_folders_expect_none(r->io, r->path));
    TRY(expect_nothing(r, "-new"));
    TRY(expect_nothing(r, ".part"));
    status = copy_backup(r, options);
    if (status == SDB_EXISTS) return status;
    if (status == SDB_OK) status = fill(r, options);
    if (status == SDB_OK) status = verify_part(r, options->flags);
    if (status == SDB_OK) status = expect_nothing(r, "");
    if (status == SDB_OK) status = sdb__io_rename(r->io, r->part, r->path);
    if (status == SDB_OK) return sdb__io_parent_sync(r->io, r->path);
    give_up(r);
    return status;
}

static sdb_status restore_on(struct io *io, const char *backup, const char *path,
                             const sdb_restore_options *given, struct restore_report *report,
                             sdb_restore_result *out_result)
{
    struct restore r = {.io = io, .allocator = &sdb__mem_default, .backup = backup,
                        .timeline.allocator = &sdb__mem_default, .result.size = sizeof r.result};
    sdb_options options = SDB_OPTIONS_INIT, filled;
    sdb_status status;

    r.report = report;
    if (given) {
        if (given->size < sizeof(size_t))
            return FAIL(SDB_INVALID, "sdb_restore: set options->size to "
                        "sizeof(sdb_restore_options) first");
        memcpy(&r.options, given, given->size < sizeof r.options ? given->size : sizeof r.options);
    }
    options.compatibility = r.options.compatibility;
    options.cache_bytes = r.options.cache_bytes;
    options.encryption_key = r.options.encryption_key;
    options.merge_operators = r.options.merge_operators;
    options.merge_operator_count = r.options.merge_operator_count;
    TRY(sdb__options_fill(&options, &filled));
    options.progress = r.options.progress;
    options.progress_context = r.options.progress_context;
    status = resolve_paths(&r, path);
    if (status == SDB_OK) status = restore(&r, &options);
    sdb__mem_free(r.allocator, r.path);
    sdb__mem_free(r.allocator, r.archive_folder);
    sdb__mem_free(r.allocator, r.log_folder);
    sdb__timeline_done(&r.timeline);
    sdb__mem_free(r.allocator, r.part);
    if (status == SDB_OK && out_result && out_result->size >= sizeof(size_t)) {
        r.result.size = out_result->size;
        memcpy(out_result, &r.result,
               out_result->size < sizeof r.result ? out_result->size : sizeof r.result);
    }
    return status;
}

sdb_status sdb__restore(struct io *io, const char *backup, const char *path,
                        const sdb_restore_options *given, sdb_restore_result *out_result)
{
    return restore_on(io, backup, path, given, &(struct restore_report){0}, out_result);
}

sdb_status sdb__restore_with_report(const char *backup, const char *path,
                                    const sdb_restore_options *options,
                                    struct restore_report *report, sdb_restore_result *out_result)
{
    struct io *io;
    sdb_status status;

    if (!backup || !*backup || !path || !*path)
        return FAIL(SDB_INVALID, "sdb_restore: a path is missing");
    if (strcmp(path, ":memory:") == 0 || strcmp(backup, ":memory:") == 0)
        return FAIL(SDB_INVALID, "sdb_restore: the backup and the destination must both be files");
    if (sdb_rados_is_url(backup))
        return FAIL(SDB_INVALID, "a database in Ceph is copied with 'sdb backup' or sdb_backup");
    TRY(sdb__io_new_for_path(path, IO_ACCESS_CREATE, SDB_BACKEND_POSIX, &sdb__mem_default, &io));
    status = restore_on(io, backup, path, options, report, out_result);
    sdb__io_free(io);
    return status;
}

sdb_status sdb_restore(const char *backup, const char *path, const sdb_restore_options *options,
                       sdb_restore_result *out_result)
{
    return sdb__restore_with_report(backup, path, options, &(struct restore_report){0}, out_result);
}
