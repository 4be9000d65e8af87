/* SPDX-License-Identifier: Apache-2.0 */
/* restore_plan.h: chooses the history that a restore follows, and explains what it lacks. */
#ifndef SDB_INDEX_KV_RECOVERY_RESTORE_PLAN_H
#define SDB_INDEX_KV_RECOVERY_RESTORE_PLAN_H

#include "index/kv/recovery/timeline.h"

enum { RESTORE_WARNING_BYTES = 512 };

struct restore_plan {
    /* The logs to replay are timeline->logs->next and so on, up to this one or the backup. */
    struct timeline_log *last;
    uint64_t end_lsn;                   /* in `last`, where its history leaves it */
    const struct timeline_log *missing; /* the log that has, or follows, commits after that */
    bool original_has_more;             /* the file that was backed up has commits after that */
    bool gap_is_later;                  /* the missing commits were made after until_ms */
    bool may_be_undone;                 /* a restore to an unknown commit precedes those */
    bool has_new_database;              /* one that began empty has the original's path */
    const struct timeline_log *rival;   /* of a later history, which forks before the backup */
    uint64_t other_histories;
};

/* A history that descends from the backup. */
struct restore_choice {
    uint64_t history, last_commit, last_ms;
    bool is_copy;
    struct wal_writer writer; /* of its last log; empty if it cannot be read */
};

typedef void (*restore_choice_fn)(void *context, const struct restore_choice *choice);

/* What a restore says beyond its result. */
struct restore_report {
    restore_choice_fn on_choice; /* gets each history if the target is ambiguous; may be NULL */
    void *context;
    char warning[RESTORE_WARNING_BYTES]; /* why the result may lack commits, or "" */
};

/* SDB_INVALID if the target is ambiguous. SDB_NOTFOUND if the history that it names is unknown. */
SDB_MUST_USE sdb_status sdb__restore_plan(struct timeline *timeline,
                                          const sdb_restore_options *target,
                                          struct restore_plan *out_plan);

/* After SDB_INVALID from that call: reports the histories, and keeps its message. */
void sdb__restore_plan_choices(struct timeline *timeline, restore_choice_fn fn, void *context);

/* Records why commits after `commit` are missing, if they are. Otherwise returns SDB_OK. */
SDB_MUST_USE sdb_status sdb__restore_plan_explain(const struct timeline *timeline,
                                                  const struct restore_plan *plan, uint64_t commit);

/* The same for a restore that has reached the end of its history, if that is not the latest. */
SDB_MUST_USE sdb_status sdb__restore_plan_check_latest(const struct timeline *timeline,
                                                       const struct restore_plan *plan,
                                                       uint64_t commit);

/* restore.c: sdb_restore with a report. */
SDB_MUST_USE sdb_status sdb__restore_with_report(const char *backup, const char *path,
                                                 const sdb_restore_options *options,
                                                 struct restore_report *report,
                                                 sdb_restore_result *out_result);

#endif
