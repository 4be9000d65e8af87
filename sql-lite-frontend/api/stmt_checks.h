/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stmt_checks.h: what a statement checks before it runs, once for each change of its connection.
 *
 * The connection counts its changes: BEGIN and the end of that transaction, a new schema, settings,
 * hooks, functions, open blobs and ATTACH (session_changed), and those that concern the whole
 * process (process_version.h). If the count differs from the statement's, the checks run: they plan
 * it again if necessary, and record the steps that its executions need as flags. Otherwise one
 * comparison replaces them. SQLite's `expired` flag serves the same purpose.
 *
 * An autocommit statement's own transaction is no change. It only compares the schema's version,
 * which raises the count if another connection has changed that.
 *
 * Invariants: I1 while the counts are equal, the checks would find what they found last. At the
 *   debug level they always run, and that is asserted.
 */
#ifndef SDB_SQL_API_STMT_CHECKS_H
#define SDB_SQL_API_STMT_CHECKS_H

#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/process_version.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/api/stmt_plan.h"
#include "sql-lite-frontend/dml/change_counters.h"
#include "sql-lite-frontend/schema/held_reads.h"

enum stmt_need {
    /* What it runs as. Without one of these it is a query. */
    NEEDS_CHANGE = 1 << 0,        /* INSERT, UPDATE or DELETE with a changer */
    NEEDS_OTHER_WRITE = 1 << 1,   /* DDL, or any other statement that writes */
    NEEDS_COMMAND = 1 << 2,       /* transaction control, PRAGMA, ATTACH, COPY and the like */
    /* Before its transactions. */
    NEEDS_BLOBS = 1 << 3,         /* open blobs may have unstored writes */
    NEEDS_MEASURES = 1 << 4,      /* EXPLAIN ANALYZE */
    NEEDS_MIGRATION = 1 << 5,     /* the schema has outdated entries */
    NEEDS_REFUSAL = 1 << 6,       /* PRAGMA query_only forbids it */
    /* In them. */
    NEEDS_REVIEW = 1 << 7,        /* its plan depends on values or files */
    NEEDS_QUOTA = 1 << 8,         /* PRAGMA max_page_count limits it */
    NEEDS_ALL_DATABASES = 1 << 9  /* the connection has more than the main one */
};

enum { SIZED_EACH = 64 }; /* executions between comparisons of a plan with its tables' sizes */

static inline bool stmt_is_checked(const struct sdb_stmt *s)
{
    return s->checked_version == s->sql->version + process_version();
}

/* Runs the checks that need no transaction, and sets s->needs. It records nothing else. */
SDB_MUST_USE sdb_status sdb__stmt_check_connection(struct sdb_stmt *s);
/* Runs all checks, in the statement's transactions, and records the outcome. */
SDB_MUST_USE sdb_status sdb__stmt_check_plan(struct sdb_stmt *s);
/* For assertions: I1. */
__attribute__((cold)) bool sdb__stmt_checks_agree(const struct sdb_stmt *s);

/* The first call of an execution. */
static INLINE sdb_status stmt_check_connection(struct sdb_stmt *s)
{
    if (SELDOM(!stmt_is_checked(s))) return sdb__stmt_check_connection(s);
    assert(sdb__stmt_checks_agree(s));
    return SDB_OK;
}

/* Makes the plan one for what run.txns see. `are_shared`: they are the open transaction's. */
static INLINE sdb_status stmt_check_plan(struct sdb_stmt *s, bool are_shared)
{
    if (!are_shared) TRY(sdb__session_schema(s->sql, s->run.txns));
    /* Parts of a plan are made while it runs, and may have failed. */
    if (SELDOM(!stmt_is_checked(s) || s->needs & NEEDS_REVIEW || s->has_new_types ||
               s->parse.status != SDB_OK || (s->run.runs + 1) % SIZED_EACH == 0))
        return sdb__stmt_check_plan(s);
    assert(sdb__stmt_checks_agree(s) && !sdb__params_change_plan(s) &&
           (!are_shared || s->sql->schema_stirred));
    return SDB_OK;
}

/* Parses and plans the statement again, in its present memory. */
SDB_MUST_USE sdb_status sdb__stmt_plan_anew(struct sdb_stmt *s);

/* ---- shared by the reading and the writing half of an execution ---------------------------- */

/* Runs a statement that writes to its end, and keeps the rows that it returns (stmt_write.c). */
SDB_MUST_USE sdb_status sdb__stmt_write(struct sdb_stmt *s);

static inline void stmt_take_txns(struct sdb_stmt *s)
{
    memcpy((void *)s->run.txns, (const void *)s->sql->txns, sizeof s->run.txns);
}

/* In halves, because gcc would use a string instruction, which is slow to start. */
static inline void stmt_forget_txns(struct sdb_stmt *s)
{
    static_assert(DATABASES_MOST % 2 == 0, "two halves are all");
    memset((void *)s->run.txns, 0, sizeof s->run.txns / 2);
    memset((void *)(s->run.txns + DATABASES_MOST / 2), 0, sizeof s->run.txns / 2);
}

/* The statement uses these databases in run.txns, and keeps them held until it ends. */
static inline void stmt_become_reader(struct sdb_stmt *s, unsigned places)
{
    if (!places || s->caller || s->sql->depth) return;
    s->sql->held.readers += !s->is_reader;
    s->is_reader = true;
    held_reads_add(s->sql, places, s->run.txns);
}

static inline void stmt_stop_reading(struct sdb_stmt *s)
{
    assert(s->sql->held.readers >= s->is_reader);
    s->sql->held.readers -= s->is_reader;
    s->is_reader = false;
}

static inline void stmt_take_counters(struct sdb_stmt *s)
{
    s->run.changes = 0;
    counters_restore(&s->run, counters_of_connection(s->sql));
}

static inline void stmt_free_returned(struct sdb_stmt *s)
{
    if (SELDOM(s->returned.rows.arena.head || s->returned.rest.run))
        sdb__rowlist_done(&s->returned, &s->run);
}

#endif
