/* SPDX-License-Identifier: Apache-2.0 */
/*
 * restore_plan.c: see restore_plan.h.
 *
 * The target first narrows the tree: a named history excludes the others, and a time excludes the
 * branches that began after it. A commit or an LSN then selects the one log that has it. Otherwise
 * the history that was written last is chosen, even if it has a gap, since an older one would lack
 * commits without a word. Times only rank branches: a single history is followed whatever they say.
 * A history that a copy of the database may have written is followed only if it is named.
 */
#include "index/kv/recovery/restore_plan.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/text/timestamp.h"
#include "index/kv/recovery/db_history.h"

struct planner {
    struct timeline *timeline;
    const sdb_restore_options *target;
    struct timeline_log *named; /* the log that the history must include; NULL: any */
    struct timeline_log *end;   /* of the array of logs */
    const struct timeline_log *own; /* see find_own_log */
};

/* When the log was last written. If that is unknown, it counts as the latest. */
static uint64_t last_write_ms(const struct timeline_log *log)
{
    const struct wal_archived *archived = &log->archived;

    if (log->is_incomplete && archived->ended_ms) return archived->ended_ms;
    if (log->last_ms) return log->last_ms;
    if (archived->begun_ms) return archived->begun_ms;
    return log->parent ? UINT64_MAX : 0;
}

static uint64_t first_write_ms(const struct timeline_log *log)
{
    return log->first_commit ? log->first_ms : log->archived.begun_ms;
}

/* When the restore before the log was made. Releases up to 0.4.0 do not record that. */
static uint64_t fork_ms(const struct timeline_log *log)
{
    return log->archived.restored_ms ? log->archived.restored_ms : log->first_ms;
}

/* False if it abandons commits of its parent. */
static bool starts_at_parents_end(const struct timeline_log *log)
{
    return log->first_commit ? log->first_commit > log->parent->last_commit
                             : timeline_fork_lsn(log) >= log->parent->end_lsn;
}

static bool is_leaf(const struct timeline_log *log)
{
    return log->is_allowed && !log->is_continued;
}

/* ---- narrowing the tree ------------------------------------------------------------------- */

static sdb_status find_named_log(struct planner *p)
{
    struct timeline *timeline = p->timeline;
    struct timeline_log *live = timeline->live;
    const uint64_t id = p->target->history;

    if (id) {
        p->named = sdb__timeline_find(timeline, id);
        if (id == timeline->backup->history && (!p->named || !p->named->link))
            p->named = timeline->logs;
        if (!p->named || !p->named->link)
            return FAIL(SDB_NOTFOUND, "no history %016" PRIx64 " descends from the backup", id);
    }
    if (!live || (!live->link && live->first_commit <= timeline->backup->commit)) return SDB_OK;
    if (!id && live->link) p->named = live;
    for (const struct timeline_log *log = p->named; log; log = log->parent)
        if (log == live) return SDB_OK;
    return FAIL(SDB_INVALID, "the log in %s belongs to a different history than the one to "
                "restore: restore without it", timeline->log_folder);
}

/*
 * A backup of a database that was restored, and not written since, ends at the fork. It has the LSN
 * at which that database's first log starts. Returns that log, or NULL.
 */
static const struct timeline_log *find_own_log(const struct timeline *timeline)
{
    const struct superblock *backup = timeline->backup;

    for (size_t i = 1; backup->lsn_skipped && i < timeline->count; i++)
        if (timeline->logs[i].parent == timeline->logs &&
            timeline->logs[i].archived.first_lsn == backup->lsn + backup->lsn_skipped)
            return &timeline->logs[i];
    return NULL;
}

/* True if the log is on the side of such a fork that the restored database has left. */
static bool was_abandoned_before_backup(const struct planner *p, const struct timeline_log *log)
{
    const struct superblock *backup = p->timeline->backup;

    if (!backup->lsn_skipped || log->parent != p->timeline->logs || log == p->own) return false;
    return first_write_ms(log) < backup->restored_ms ||
           (p->own && log->archived.first_lsn <= backup->lsn);
}

static bool is_allowed(const struct planner *p, const struct timeline_log *log)
{
    const uint64_t until_ms = p->target->until_ms;
    const struct timeline_log *named = p->named;

    if (!log->link || (log->parent && !log->parent->is_allowed)) return false;
    if (log->is_on_path || log == p->timeline->logs) return true;
    if (!p->target->until_commit && !p->target->until_lsn && was_abandoned_before_backup(p, log))
        return false;
    /* A later branch does not count, except as evidence of earlier commits that are missing. */
    if (until_ms && log->is_restore && first_write_ms(log) > until_ms && log->parent &&
        (log->link != TIMELINE_GAP || timeline_fork_lsn(log) <= log->parent->end_lsn))
        return false;
    if (!named) return true;
    if (log <= named || (p->target->history && (log->is_restore || log->starts_copy)))
        return false;
    if (!log->parent) return !log->first_commit || log->first_commit - 1 > named->last_commit;
    return log->parent == named || !log->parent->is_on_path;
}

static void mark_path(const struct planner *p, struct timeline_log *last)
{
    for (struct timeline_log *log = p->timeline->logs; log < p->end; log++) {
        log->is_on_path = false;
        log->next = NULL;
    }
    for (struct timeline_log *log = last; log; log = log->parent) {
        log->is_on_path = true;
        if (log->parent) log->parent->next = log;
    }
}

static void narrow(const struct planner *p)
{
    mark_path(p, p->named);
    for (struct timeline_log *log = p->timeline->logs; log < p->end; log++) {
        log->is_allowed = is_allowed(p, log);
        log->is_continued = log->next != NULL;
        if (log->is_allowed && log->parent && starts_at_parents_end(log))
            log->parent->is_continued = true;
    }
}

/* ---- ambiguous targets -------------------------------------------------------------------- */

static sdb_status fail_ambiguous(const char *why, const struct timeline_log *a,
                                 const struct timeline_log *b)
{
    char a_time[TIMESTAMP_TEXT_BYTES], b_time[TIMESTAMP_TEXT_BYTES];

    return FAIL(SDB_INVALID, "two histories of the database %s: choose --history %016" PRIx64
                " (up to commit %" PRIu64 " of %s) or --history %016" PRIx64 " (up to commit %"
                PRIu64 " of %s)", why, timeline_id(a), a->last_commit,
                sdb__timestamp_format_ms(a->last_ms, a_time), timeline_id(b), b->last_commit,
                sdb__timestamp_format_ms(b->last_ms, b_time));
}

/* The last log of the history that continues `log` without a restore. */
static const struct timeline_log *end_of_branch(const struct planner *p,
                                                const struct timeline_log *log)
{
    for (const struct timeline_log *later = log + 1; later < p->end; later++)
        if (later->parent == log && !later->is_restore && !later->starts_copy &&
            later->link != TIMELINE_GAP)
            log = later;
    return log;
}

/* True if the original had left the place of `other` on its way to `chosen`, and for good. */
static bool has_left_place(const struct timeline_log *chosen, const struct timeline_log *other)
{
    if (wal_same_place(&chosen->original, &other->original)) return true;
    for (const struct timeline_log *log = chosen; log->parent; log = log->parent)
        if (!log->parent->original.path || wal_same_place(&log->parent->original, &other->original))
            return other->last_ms <= first_write_ms(log) &&
                   (log->original.path != other->original.path ||
                    log->archived.succession == WAL_SUCCEEDS_WRITER);
    return false;
}

/* The marked path ends at `chosen`. Fails unless it is clear that it has replaced `other`. */
static sdb_status check_rival(const struct planner *p, const struct timeline_log *chosen,
                              const struct timeline_log *other)
{
    const struct timeline_log *common = other, *restore = NULL;
    bool other_was_restored = false;

    for (; !common->is_on_path; common = common->parent) other_was_restored |= common->is_restore;
    for (const struct timeline_log *log = common->next; log; log = log->next)
        if (log->is_restore && !(log == p->own && other_was_restored)) restore = log;
    if (!restore && !other_was_restored)
        return fail_ambiguous("diverge without a restore, as copies of a file do", chosen, other);
    if (restore ? other->last_ms > fork_ms(restore) : other->last_ms == chosen->last_ms)
        return fail_ambiguous("were written at the same time", chosen, other);
    if (!chosen->is_copy && !other->is_copy && !has_left_place(chosen, other))
        return fail_ambiguous("were written in different places", chosen, other);
    return SDB_OK;
}

/* A backup of a snapshot names no log, so it could belong to either side of any fork. */
static sdb_status check_unnamed_backup(const struct planner *p)
{
    const struct timeline_log *before = NULL;

    for (const struct timeline_log *log = p->timeline->logs + 1; log < p->end; log++) {
        if (!log->first_commit || !sdb__timeline_same_database(log, p->timeline->logs)) continue;
        if (before && timeline_fork_lsn(log) < before->end_lsn)
            return fail_ambiguous("may contain this backup of a snapshot", before, log);
        before = log;
    }
    return SDB_OK;
}

/* ---- choosing ----------------------------------------------------------------------------- */

static bool has_target(const struct timeline_log *log, const sdb_restore_options *target)
{
    if (!log->is_allowed || !log->first_commit || log->link == TIMELINE_GAP) return false;
    if (target->until_commit)
        return log->first_commit <= target->until_commit &&
               target->until_commit <= log->last_commit;
    return target->until_lsn > log->start_lsn && target->until_lsn <= log->end_lsn;
}

static sdb_status find_target(const struct planner *p, struct timeline_log **out_log)
{
    *out_log = NULL;
    for (struct timeline_log *log = p->timeline->logs + 1; log < p->end && !p->named; log++) {
        if (!has_target(log, p->target)) continue;
        if (*out_log)
            return fail_ambiguous("have the restore target, with different data",
                                  end_of_branch(p, *out_log), end_of_branch(p, log));
        *out_log = log;
    }
    return SDB_OK;
}

static bool is_later(const struct timeline_log *log, const struct timeline_log *than)
{
    if (than && MUTANT(abandoned_history_restored)) return false;
    return !than || last_write_ms(log) >= last_write_ms(than);
}

/* NULL if the log is cut off from the backup. */
static struct timeline_log *last_before_gap(struct timeline_log *log)
{
    while (log && log->link == TIMELINE_GAP) log = log->parent;
    return log;
}

/* True if a history that is cut off from the backup has replaced or continued `leaf`. */
static bool follows_gap(const struct planner *p, const struct timeline_log *log,
                        const struct timeline_log *leaf)
{
    if (MUTANT(archive_gap_ignored)) return false;
    if (last_write_ms(log) >= last_write_ms(leaf)) return true;
    if (last_write_ms(log) && last_write_ms(log) < p->timeline->backup->written_ms) return false;
    for (const struct timeline_log *step = leaf; step; step = step->parent)
        if (step->is_restore) return false;
    return !log->is_restore && timeline_fork_lsn(log) > leaf->end_lsn;
}

static sdb_status choose_latest(const struct planner *p, struct restore_plan *plan)
{
    struct timeline_log *logs = p->timeline->logs, *leaf = NULL, *log;

    for (log = logs; log < p->end; log++)
        if (is_leaf(log) && last_before_gap(log) && is_later(log, leaf)) leaf = log;
    if (!leaf) leaf = logs; /* the named history is cut off */
    plan->last = last_before_gap(leaf);
    for (log = leaf; log != plan->last; log = log->parent) plan->missing = log;
    if (!plan->missing && leaf->is_incomplete) plan->missing = leaf;
    for (log = logs; log < p->end && !plan->missing; log++)
        if (log->is_allowed && !last_before_gap(log) &&
            (log == p->named || follows_gap(p, log, leaf)))
            plan->missing = log;
    mark_path(p, plan->last);
    for (log = logs; log < p->end; log++)
        if (is_leaf(log) && !log->is_on_path && log->link != TIMELINE_GAP && leaf == plan->last)
            TRY(check_rival(p, leaf, log));
    return SDB_OK;
}

static sdb_status check_guess(const struct planner *p, const struct timeline_log *last)
{
    const struct timeline_log *first = last;
    char time[TIMESTAMP_TEXT_BYTES];

    if (last->link != TIMELINE_GUESSED || p->target->history) return SDB_OK;
    while (first->parent->link == TIMELINE_GUESSED) first = first->parent;
    return FAIL(SDB_INVALID, "a database that was recovered, or restored by an earlier release, to "
                "commit %" PRIu64 " has been archived here since %s, and the archive cannot prove "
                "that it had this one's data: if it had, choose --history %016" PRIx64 ", and "
                "otherwise --history %016" PRIx64, first->first_commit - 1,
                sdb__timestamp_format_ms(first->first_ms, time),
                timeline_id(end_of_branch(p, last)), timeline_id(end_of_branch(p, first->parent)));
}

/* Fails if the restore would replay commits of a copy that the caller has not named. */
static sdb_status check_copy(const struct planner *p, const struct timeline_log *last)
{
    const struct timeline_log *first = last, *original = p->timeline->logs;
    const uint64_t until_ms = p->target->until_ms;

    while (first->is_copy && (!first->starts_copy || (until_ms && first->first_ms > until_ms)))
        first = first->parent;
    if (!first->is_copy || (p->named && first <= p->named)) return SDB_OK;
    for (const struct timeline_log *log = original + 1; log < p->end; log++)
        if (log->link && log->link != TIMELINE_GAP && !log->is_copy && is_later(log, original))
            original = log;
    if (timeline_id(original))
        return fail_ambiguous("may be in use, since the second was written by a copy that is not "
                              "known to have replaced the original", original,
                              end_of_branch(p, last));
    return FAIL(SDB_INVALID, "the commits after the backup were written by a copy that is not "
                "known to have replaced the original: choose --history %016" PRIx64 ", or restore "
                "without the archive", timeline_id(end_of_branch(p, last)));
}

/* ---- signs of later commits --------------------------------------------------------------- */

/* For a file at the original's path that has another id, and no log that follows the backup. */
static bool replacement_has_more(const struct planner *p, const struct timeline_log *last)
{
    const struct superblock *file = p->timeline->original;
    const uint64_t until_ms = p->target->until_ms;

    if (p->target->history || file->written_ms < last->last_ms ||
        (until_ms && (until_ms < file->made_ms || until_ms < file->restored_ms)))
        return false;
    /* A rewrite keeps the commit number, and names no log until its first commit. */
    return file->log_id || file->history || file->commit > last->last_commit;
}

/* True if the database at the original's path began empty, as when a program finds none there. */
static bool original_is_new(const struct planner *p, const struct timeline_log *last)
{
    const struct superblock *file = p->timeline->original;

    return p->timeline->is_replaced && !file->restored_ms && file->made_ms >= last->last_ms;
}

/* A writer that does not archive leaves no trace in the archive, but it does in the file. */
static bool original_has_more(const struct planner *p, const struct timeline_log *last)
{
    const struct superblock *original = p->timeline->original;

    if (!original || MUTANT(unarchived_commits_ignored)) return false;
    const uint64_t id = original->log_id ? original->log_id : original->history;
    const struct timeline_log *log = sdb__timeline_find(p->timeline, id);
    const bool is_unarchived = !log && (original->log_id || id != p->timeline->backup->history);
    const bool was_restored = original->restored_ms > last->last_ms;
    const uint64_t until_ms = p->target->until_ms;

    if (p->timeline->is_replaced && (!log || !log->link)) return replacement_has_more(p, last);
    if (original->is_backup || (log && log != last)) return false;
    if (was_restored && (p->target->history || (until_ms && until_ms < original->restored_ms)))
        return false;
    return original->written_ms >= last->last_ms &&
           (original->commit > last->last_commit ||
            (is_unarchived && (original->log_id || (was_restored && !original->lsn_skipped))));
}

/* True if a later restore has returned to a branch that the backup's database had abandoned. */
static bool resumes_abandoned_branch(const struct planner *p, const struct timeline_log *log)
{
    if (log->is_allowed || log->first_ms <= p->timeline->backup->restored_ms) return false;
    while (log && !was_abandoned_before_backup(p, log)) log = log->parent;
    return log != NULL;
}

/* The newest log of the database that neither follows nor precedes the backup, if it is later. */
static const struct timeline_log *find_rival(const struct planner *p,
                                             const struct timeline_log *last)
{
    const struct timeline *timeline = p->timeline;
    const uint64_t until_ms = p->target->until_ms;
    struct timeline_log *log = sdb__timeline_find(timeline, timeline->backup->history);
    const struct timeline_log *rival = NULL;

    for (; log && !log->precedes_backup; log = sdb__timeline_find(timeline, log->archived.previous))
        log->precedes_backup = true;
    for (log = timeline->logs + 1; log < p->end && !p->named; log++)
        if ((!log->link || resumes_abandoned_branch(p, log)) && !log->precedes_backup &&
            log->first_commit && sdb__timeline_same_database(log, timeline->logs) &&
            log->first_ms > (rival ? rival->first_ms : last->last_ms) &&
            (!until_ms || log->first_ms <= until_ms))
            rival = log;
    return rival;
}

/* True if a restore lies in the gap. It reuses commit numbers, and skips LSNs. */
static bool gap_hides_restore(const struct planner *p, const struct restore_plan *plan)
{
    const struct timeline_log *last = plan->last, *missing = plan->missing;
    const struct superblock *original = p->timeline->original;
    const uint64_t skipped_to = last->end_lsn + HISTORY_SKIP_MIN_BYTES;

    if (missing)
        return !missing->parent &&
               (missing->archived.first_lsn >= skipped_to ||
                (missing->first_commit && missing->first_commit <= last->last_commit));
    return plan->original_has_more && !p->timeline->is_replaced &&
           (original->restored_ms > last->last_ms || original->lsn >= skipped_to);
}

/* Sets is_continued for the whole tree. A copy does not continue its original. */
static void mark_continued(struct timeline *timeline)
{
    for (struct timeline_log *log = timeline->logs; log < timeline->logs + timeline->count; log++) {
        log->is_continued = false;
        if (log->parent && starts_at_parents_end(log) && !log->starts_copy)
            log->parent->is_continued = true;
    }
}

static bool ends_history(struct timeline_log *log)
{
    return log->link && last_before_gap(log) && !log->is_continued;
}

/* The leaves of the whole tree, except the one that the path leads to. */
static uint64_t count_other_histories(const struct planner *p)
{
    uint64_t leaves = 0;

    mark_continued(p->timeline);
    for (struct timeline_log *log = p->timeline->logs; log < p->end; log++)
        leaves += ends_history(log);
    assert(leaves > 0);
    return leaves - 1;
}

void sdb__restore_plan_choices(struct timeline *timeline, restore_choice_fn fn, void *context)
{
    mark_continued(timeline);
    for (struct timeline_log *log = timeline->logs; log < timeline->logs + timeline->count; log++) {
        if (!ends_history(log) || !timeline_id(log)) continue;
        const struct timeline_log *last = last_before_gap(log);
        struct restore_choice choice = {.history = timeline_id(log), .is_copy = log->is_copy,
                                        .last_commit = last->last_commit, .last_ms = last->last_ms};

        if (timeline->archive_folder)
            ASIDE(sdb__wal_archive_writer(timeline->io, timeline->allocator,
                                          timeline->archive_folder, choice.history,
                                          timeline->cipher, &choice.writer));
        fn(context, &choice);
    }
}

/* True if the database has gone on from a log whose end is not archived, so that log is gone. */
static bool was_recovered(const struct timeline *timeline, const struct restore_plan *plan)
{
    const struct superblock *original = timeline->original;
    const uint64_t id = timeline_id(plan->missing);

    for (size_t i = 1; i < timeline->count; i++)
        if (timeline->logs[i].archived.previous == id && !timeline->logs[i].archived.skipped)
            return true;
    if (!original || timeline->is_replaced || original->is_backup || original->log_id == id ||
        original->restored_ms >= plan->missing->archived.begun_ms)
        return false;
    return original->history == id || plan->original_has_more;
}

static void describe(const struct planner *p, struct restore_plan *plan)
{
    const struct timeline_log *last = plan->last, *missing = plan->missing;
    const uint64_t until_ms = p->target->until_ms;

    plan->end_lsn = UINT64_MAX;
    if (missing && missing->parent == last && !starts_at_parents_end(missing))
        plan->end_lsn = timeline_fork_lsn(missing);
    if (missing && missing->parent == last && timeline_fork_lsn(missing) == last->end_lsn &&
        until_ms && until_ms < first_write_ms(missing) &&
        missing->start_lsn == missing->archived.first_lsn)
        plan->gap_is_later = true;
    plan->original_has_more = original_has_more(p, last);
    if (plan->original_has_more && original_is_new(p, last)) {
        plan->original_has_more = false;
        plan->has_new_database = true;
    }
    plan->rival = find_rival(p, last);
    plan->may_be_undone = plan->rival || gap_hides_restore(p, plan);
    plan->other_histories = count_other_histories(p);
}

sdb_status sdb__restore_plan(struct timeline *timeline, const sdb_restore_options *target,
                             struct restore_plan *out_plan)
{
    struct planner p = {timeline, target, NULL, timeline->logs + timeline->count,
                        find_own_log(timeline)};
    struct restore_plan plan = {.last = timeline->logs, .end_lsn = UINT64_MAX};

    if ((target->until_commit && target->until_commit == timeline->backup->commit) ||
        (target->until_lsn && target->until_lsn == timeline->backup->lsn)) {
        *out_plan = plan;
        return SDB_OK;
    }
    sdb__timeline_find_copies(timeline, p.own);
    TRY(find_named_log(&p));
    if (!timeline->backup->history && timeline->backup->commit && !target->history)
        TRY(check_unnamed_backup(&p));
    narrow(&p);
    TRY(find_target(&p, &plan.last));
    if (plan.last)
        mark_path(&p, plan.last);
    else
        TRY(choose_latest(&p, &plan));
    assert(plan.last && plan.last->link != TIMELINE_GAP && timeline->logs->is_on_path);
    TRY(check_guess(&p, plan.last));
    TRY(check_copy(&p, plan.last));
    describe(&p, &plan);
    *out_plan = plan;
    return SDB_OK;
}

/* ---- what is missing ---------------------------------------------------------------------- */

static sdb_status explain_open_log(const struct timeline *timeline, const struct restore_plan *plan,
                                   uint64_t commit)
{
    const uint64_t id = timeline_id(plan->missing);

    if (was_recovered(timeline, plan))
        return FAIL(SDB_NOTFOUND, "the log has a gap after commit %" PRIu64 " because log %016"
                    PRIx64 " was recovered without the archive, which has lost those commits: make "
                    "a new backup of the database", commit, id);
    return FAIL(SDB_NOTFOUND, "the log has a gap after commit %" PRIu64 " because the writer "
                "of log %016" PRIx64 " is running or has crashed: close or recover the "
                "database, or give its log directory with --log", commit, id);
}

sdb_status sdb__restore_plan_explain(const struct timeline *timeline,
                                     const struct restore_plan *plan, uint64_t commit)
{
    const struct timeline_log *log = plan->missing;

    if (!log && !plan->original_has_more) return SDB_OK;
    if (!log)
        return FAIL(SDB_NOTFOUND, "the log has a gap after commit %" PRIu64 " because %.120s has "
                    "later commits that %s: make a new backup of it", commit,
                    timeline->original_path,
                    timeline->is_replaced
                        ? "this backup cannot reach, since the file was rewritten or replaced"
                        : "were not archived");
    if (log->first_commit > commit + 1)
        return FAIL(SDB_NOTFOUND, "the log has a gap after commit %" PRIu64 " and continues with "
                    "commit %" PRIu64 " in %016" PRIx64 ": the commits between were not archived, "
                    "or were deleted", commit, log->first_commit, timeline_id(log));
    if (!sdb__timeline_same_database(log, plan->last) && !log->first_commit)
        return FAIL(SDB_NOTFOUND, "the log has a gap after commit %" PRIu64 " because log %016"
                    PRIx64 " is damaged or has another encryption key: a database that was "
                    "encrypted, decrypted or given a new data key needs a new backup", commit,
                    timeline_id(log));
    if (timeline_is_open(log)) return explain_open_log(timeline, plan, commit);
    if (log->is_incomplete)
        return FAIL(SDB_CORRUPT, "the log has a gap after commit %" PRIu64 " because a segment of "
                    "log %016" PRIx64 " is missing or corrupt at LSN %" PRIu64, commit,
                    timeline_id(log), log->end_lsn);
    return FAIL(SDB_NOTFOUND, "the log has a gap after commit %" PRIu64 " because the log before "
                "%016" PRIx64 " is missing", commit, timeline_id(log));
}

sdb_status sdb__restore_plan_check_latest(const struct timeline *timeline,
                                          const struct restore_plan *plan, uint64_t commit)
{
    char time[TIMESTAMP_TEXT_BYTES];

    if (plan->rival)
        return FAIL(SDB_NOTFOUND, "this backup leads to commit %" PRIu64 ", and cannot reach the "
                    "archive's later history (log %016" PRIx64 " of %s), unlike one from before "
                    "that forked", commit, timeline_id(plan->rival),
                    sdb__timestamp_format_ms(plan->rival->first_ms, time));
    if (plan->has_new_database)
        return FAIL(SDB_NOTFOUND, "%.200s is another database now, and this backup cannot reach "
                    "its commits", timeline->original_path);
    return SDB_OK;
}
