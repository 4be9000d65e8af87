/* SPDX-License-Identifier: Apache-2.0 */
/*
 * held_reads.h: refuses a write that may rest on the rows of an outdated, unfinished statement.
 *
 * A *reader* is a statement that has begun and not ended, or an open blob handle. In SQLite, a
 * reader keeps the connection's read transaction open, and a write fails once another connection
 * has committed. In sdb each statement has its own snapshot, so the connection records instead when
 * it first used each database. That database is then *held*, until the connection has neither a
 * reader nor a transaction. It is *stale* if another connection has committed to it since.
 *
 * Two numbers show that. The count of other connections' commits ignores the engine's own commits,
 * but changes with the owner of a shared file. The number of the last commit is the reverse.
 * A database is stale only if both have changed.
 *
 * Invariants: I1 the stale databases are among the held ones.
 * Costs: a query sets two numbers for each database that it reads.
 */
#ifndef SDB_SQL_SCHEMA_HELD_READS_H
#define SDB_SQL_SCHEMA_HELD_READS_H

#include "index/kv/core/txn_base.h"
#include "sql-lite-frontend/schema/connection.h"

/* The connection uses the databases with a bit in `places`, in the snapshots of `txns`. */
static inline void held_reads_add(struct sdb_sql *sql, unsigned places, sdb_txn *const *txns)
{
    for (places &= ~sql->held.databases; places; places &= places - 1) {
        const int place = __builtin_ctz(places);
        struct database *d = &sql->databases[place];

        if (!txns[place]) continue;
        sql->held.databases |= 1u << place;
        d->held_commits = d->seen_commits;
        d->held_snapshot = sdb__txn_snapshot_commit(txns[place]);
    }
}

/* Precedes the transactions of a statement or of BEGIN. */
static inline void held_reads_begin(struct sdb_sql *sql)
{
    if (session_is_open(sql)) return;
    sql->held.precede_txn = sql->held.readers > 0;
    if (!sql->held.precede_txn) sql->held.databases = sql->held.stale = 0;
}

/* Whether the next write has to be compared with earlier reads. */
static inline bool held_reads_apply(const struct sdb_sql *sql)
{
    return sql->held.readers || sql->held.remote.is_set ||
           (sql->held.precede_txn && session_is_open(sql));
}

static inline bool held_reads_may_refuse(const struct sdb_sql *sql)
{
    return sql->held.stale || sql->held.remote.is_set;
}

static inline void held_reads_forget(struct sdb_sql *sql, int place)
{
    sql->held.databases &= ~(1u << place);
    sql->held.stale &= ~(1u << place);
}

/* Call it when `txn`, in which the connection may write, has got a new snapshot. */
void sdb__held_reads_compare(struct sdb_sql *sql, int place, const sdb_txn *txn);
/* The connection has the write lock of a database. SDB_CONFLICT: that is stale. */
SDB_MUST_USE sdb_status sdb__held_reads_admit_writer(struct sdb_sql *sql, int place);
/* SDB_CONFLICT: one of `txns` has changed a stale database. Repeating it would not help. */
SDB_MUST_USE sdb_status sdb__held_reads_admit_commit(const struct sdb_sql *sql,
                                                     sdb_txn *const *txns);

#endif
