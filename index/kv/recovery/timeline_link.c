/* SPDX-License-Identifier: Apache-2.0 */
/*
 * timeline_link.c: finds the parent of each log.
 *
 * A log normally names its parent, and its first commit number says where it leaves it. The first
 * log after a restore by release 0.3.0 or 0.4.0 names none, and has a new database id. Its origin
 * is inferred: 0.3.0 kept the LSN and the commit number, and 0.4.0 only the commit number. An
 * archive may serve many databases, so the latter counts as exact only if just one log ends there.
 *
 * Invariants: a parent has a lower index than its child, so there is no cycle whatever the headers
 * say. The commits on a path without TIMELINE_GAP are consecutive.
 */
#include <assert.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/recovery/db_history.h"
#include "index/kv/recovery/timeline.h"

static void attach(struct timeline *timeline, struct timeline_log *log, struct timeline_log *parent,
                   enum timeline_link link)
{
    assert(!parent || (parent < log && parent->link != TIMELINE_UNRELATED));
    log->parent = parent;
    log->link = parent && parent->link > link ? parent->link : link;
    if (log->start_lsn > log->archived.first_lsn) return; /* the backup was made in this log */
    log->is_restore = log->archived.skipped != 0;
    if (!parent) return;
    const struct timeline_log *holder =
        parent == timeline->logs ? sdb__timeline_find(timeline, timeline->backup->history) : NULL;

    log->is_restore |= !sdb__timeline_same_database(log, parent) ||
                       timeline_fork_lsn(log) < parent->end_lsn ||
                       (link != TIMELINE_GAP && timeline_fork_lsn(log) != parent->end_lsn) ||
                       (holder && holder != log && holder->first_commit);
}

/* True if the log has the id of the backup, or one that a restore of it was given. */
static bool is_of_family(const struct timeline *timeline, const struct timeline_log *log)
{
    for (const struct timeline_log *other = timeline->logs; other < log; other++)
        if (other->link != TIMELINE_UNRELATED && sdb__timeline_same_database(other, log))
            return true;
    return false;
}

/* ---- logs that name no parent ------------------------------------------------------------- */

enum origin_fit { FIT_NONE, FIT_HAS_COMMIT, FIT_ENDS_WITH_COMMIT, FIT_HAS_LSN };

/* How well `log` continues from `origin`. */
static sdb_status measure_fit(const struct timeline *timeline, const struct timeline_log *origin,
                              const struct timeline_log *log, enum origin_fit *out_fit)
{
    const uint64_t commit = log->first_commit - 1, lsn = timeline_fork_lsn(log);
    const bool is_backup = origin == timeline->logs, is_end = commit == origin->last_commit;
    const bool has_new_id = !sdb__timeline_same_database(origin, log);
    uint64_t found = 0;

    *out_fit = FIT_NONE;
    if (is_backup ? !is_end
                  : !origin->first_commit || commit < origin->first_commit ||
                        commit > origin->last_commit)
        return SDB_OK;
    /* Every new database starts at commit 1, and none was restored before its origin existed. */
    if (has_new_id && (commit == 0 || origin->first_ms > log->first_ms)) return SDB_OK;
    if (!is_end && lsn > origin->start_lsn && lsn < origin->end_lsn)
        TRY(sdb__timeline_commit_at(timeline, origin, lsn, &found));
    if (is_end ? lsn == origin->end_lsn : found == log->first_commit)
        *out_fit = FIT_HAS_LSN;
    else if (has_new_id && !is_backup && !log->archived.skipped &&
             lsn >= origin->start_lsn + HISTORY_SKIP_MIN_BYTES)
        *out_fit = is_end ? FIT_ENDS_WITH_COMMIT : FIT_HAS_COMMIT;
    return SDB_OK;
}

static sdb_status infer_parent(struct timeline *timeline, struct timeline_log *log)
{
    const bool has_own_id = sdb__timeline_same_database(log, timeline->logs);
    struct timeline_log *parent = NULL;
    enum origin_fit best = FIT_HAS_COMMIT;
    size_t origins = 0, parents = 0;

    for (struct timeline_log *origin = timeline->logs; origin < log; origin++) {
        const bool is_related = origin->link != TIMELINE_UNRELATED;
        enum origin_fit fit;

        if (has_own_id && !sdb__timeline_same_database(origin, log)) continue;
        /* This is the backup's own past. */
        if (!is_related && log->first_commit - 1 == timeline->backup->commit &&
            sdb__timeline_same_database(origin, timeline->logs))
            continue;
        TRY(measure_fit(timeline, origin, log, &fit));
        if (fit < best) continue;
        if (fit > best) origins = parents = 0;
        best = fit;
        origins++;
        parents += is_related;
        if (is_related) parent = origin;
    }
    /* Since logs record their beginning, a new id comes from sdb_recover, which may lose data. */
    const bool is_exact = best == FIT_HAS_LSN || (best > FIT_HAS_COMMIT && !log->archived.begun_ms);

    if (parents == 1)
        attach(timeline, log, parent, origins == 1 && is_exact ? TIMELINE_EXACT : TIMELINE_GUESSED);
    else if (parents || (has_own_id && timeline_fork_lsn(log) > timeline->backup->lsn))
        attach(timeline, log, NULL, TIMELINE_GAP);
    return SDB_OK;
}

/* A log with a new id that cannot be read: the database was encrypted, decrypted or rekeyed. */
static void infer_parent_by_lsn(struct timeline *timeline, struct timeline_log *log)
{
    const uint64_t lsn = timeline_fork_lsn(log);

    for (struct timeline_log *origin = timeline->logs; lsn && origin < log; origin++)
        if (origin->link != TIMELINE_UNRELATED && origin->end_lsn == lsn) {
            attach(timeline, log, origin, TIMELINE_GAP);
            return;
        }
}

/* ---- all logs ----------------------------------------------------------------------------- */

/* True if the log's first commit would be the one after the backup. */
static bool starts_at_backup(const struct timeline *timeline, const struct timeline_log *log)
{
    const struct superblock *backup = timeline->backup;
    const struct wal_archived *archived = &log->archived;

    if (!sdb__timeline_same_database(log, timeline->logs)) return false;
    if (backup->history && timeline_id(log) == backup->history) return true;
    /* A backup of a snapshot names no log. Any that has the next commit at its LSN may hold it. */
    if (archived->first_lsn < backup->lsn)
        return !backup->history && (log->first_commit || archived->end_lsn > backup->lsn ||
                                    (archived->begun_ms && !archived->has_ended));
    if (archived->skipped && MUTANT(skipped_lsns_break_archive)) return false;
    if (!backup->history || MUTANT(histories_mixed)) return timeline_fork_lsn(log) == backup->lsn;
    /* Release 0.3.0 does not say how many LSNs a restore has skipped. */
    return archived->previous == backup->history &&
           (timeline_fork_lsn(log) == backup->lsn || log->first_commit == backup->commit + 1);
}

static void link_to_named_parent(struct timeline *timeline, struct timeline_log *log)
{
    struct timeline_log *parent = sdb__timeline_find(timeline, log->archived.previous);
    const bool is_later = timeline_fork_lsn(log) > timeline->backup->lsn &&
                          (!log->first_commit || log->first_commit > timeline->backup->commit + 1);

    if (!is_later) return;
    if (parent && parent < log && parent->link != TIMELINE_UNRELATED) {
        const bool continues = log->first_commit > parent->first_commit && parent->first_commit &&
                               log->first_commit - 1 <= parent->last_commit;

        attach(timeline, log, parent, continues ? TIMELINE_EXACT : TIMELINE_GAP);
    } else if (log->archived.previous == timeline->backup->history) {
        attach(timeline, log, timeline->logs, TIMELINE_GAP);
    } else if ((!parent || !parent->first_commit) && is_of_family(timeline, log)) {
        attach(timeline, log, NULL, TIMELINE_GAP);
    }
}

static sdb_status link_log(struct timeline *timeline, struct timeline_log *log)
{
    const uint64_t next_commit = timeline->backup->commit + 1;

    if (log->first_commit ? log->first_commit < next_commit : !log->is_incomplete) return SDB_OK;
    if (starts_at_backup(timeline, log))
        attach(timeline, log, timeline->logs,
               log->first_commit == next_commit ? TIMELINE_EXACT : TIMELINE_GAP);
    else if (log->archived.previous)
        link_to_named_parent(timeline, log);
    else if (log->first_commit)
        return infer_parent(timeline, log);
    else if (!sdb__timeline_same_database(log, timeline->logs))
        infer_parent_by_lsn(timeline, log);
    else if (timeline_fork_lsn(log) > timeline->backup->lsn)
        attach(timeline, log, NULL, TIMELINE_GAP);
    return SDB_OK;
}

sdb_status sdb__timeline_link(struct timeline *timeline)
{
    for (size_t i = 1; i < timeline->count; i++) TRY(link_log(timeline, &timeline->logs[i]));
    return SDB_OK;
}
