/* SPDX-License-Identifier: Apache-2.0 */
/*
 * change_counters.h: what changes(), total_changes() and last_insert_rowid() return.
 *
 * A statement works on a copy in its run, and publishes that when it ends. Statements that sdb runs
 * within it publish theirs too, so the outer one decides which of those count.
 */
#ifndef SDB_SQL_DML_CHANGE_COUNTERS_H
#define SDB_SQL_DML_CHANGE_COUNTERS_H

#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/dml/references.h"
#include "sql-lite-frontend/dml/writer.h"

struct change_counters {
    int64_t changes, total_changes, last_rowid;
};

static inline struct change_counters counters_of_connection(const struct sdb_sql *sql)
{
    return (struct change_counters){sql->changes, sql->total_changes, sql->last_rowid};
}

static inline struct change_counters counters_of_run(const struct run *run)
{
    return (struct change_counters){run->told, run->total_changes, run->last_rowid};
}

static inline void counters_publish(struct sdb_sql *sql, struct change_counters counters)
{
    sql->changes = counters.changes;
    sql->total_changes = counters.total_changes;
    sql->last_rowid = counters.last_rowid;
}

static inline void counters_restore(struct run *run, struct change_counters counters)
{
    run->told = counters.changes;
    run->total_changes = counters.total_changes;
    run->last_rowid = counters.last_rowid;
}

/* sdb__references_note, whose actions and their triggers see the statement's counters. */
SDB_MUST_USE static inline sdb_status counted_actions(struct writer *w, const struct value *old,
                                                      const struct value *row)
{
    struct sdb_sql *sql = w->eval.run->sql;
    const struct change_counters before = counters_of_connection(sql);
    sdb_status status;

    counters_publish(sql, counters_of_run(w->eval.run));
    status = sdb__references_note(w->references, old, row);
    counters_publish(sql, before);
    return status;
}

/* sdb__references_empty for DROP TABLE. As in SQLite, it counts like a DELETE. */
SDB_MUST_USE static inline sdb_status counted_emptying(struct run *run, const struct table *table)
{
    sdb_status status;

    counters_publish(run->sql, counters_of_run(run));
    status = sdb__references_empty(run, table);
    if (status == SDB_OK) counters_restore(run, counters_of_connection(run->sql));
    return status;
}

#endif
