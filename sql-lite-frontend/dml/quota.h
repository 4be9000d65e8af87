/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quota.h: PRAGMA max_page_count: statements that would make a database too large are refused.
 *
 * Idea: changes get their pages only when they are in the log, where nothing can be refused any
 *   more. So a statement is judged while it can be undone: by the pages that the database has, and
 *   the bytes that its transaction has written.
 * Invariants: I1 no commit, checkpoint or recovery fails by it. I2 nor does a DELETE or DROP, with
 *   all that it fires. I3 nor a statement that has written nothing to that database.
 * Costs: a short lock for each row, once there is a limit.
 * Not here: the size of the file, which has old versions of pages, too; the log.
 */
#ifndef SDB_SQL_LITE_FRONTEND_QUOTA_H
#define SDB_SQL_LITE_FRONTEND_QUOTA_H

#include "sql-lite-frontend/exec/stmt_state.h"

struct quota {
    uint64_t before_bytes[DATABASES_MOST]; /* written when the statement began */
};

/* The limit that a database has once `wanted` is asked for; below 1: the one that it has. */
uint32_t sdb__quota_pages(const struct database *d, int64_t wanted);
/* Before a statement writes. Returns `room`, for run.quota; NULL: it is not held to limits. */
const struct quota *sdb__quota_begin(const struct sdb_stmt *stmt, struct quota *room);
/* Of a run that has a quota. SDB_FULL: it has written too much. */
SDB_MUST_USE sdb_status sdb__quota_judge(const struct run *run);

#endif
