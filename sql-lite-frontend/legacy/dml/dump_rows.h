/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dump_rows.h: loads the rows of a text dump that an earlier release accepted and this one refuses.
 *
 * Such rows have keys that are equal only now, such as two spellings of a TIMESTAMP, or fail a
 * CHECK whose result has changed. The exceptions apply to plain INSERT and CREATE INDEX, for tables
 * that the dump's transaction has created (dump_mode.h). A key then takes a form that can hold the
 * rows.
 *
 * If the dump is only possible, an INSERT must also be one that dumps have: one whole row of
 * literals, for the newest table of the main database, before its first CREATE INDEX. Any other
 * write to a row table ends the exceptions.
 */
#ifndef SDB_SQL_LEGACY_DML_DUMP_ROWS_H
#define SDB_SQL_LEGACY_DML_DUMP_ROWS_H

#include "engine/legacy/behaviors.h"
#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"

/* Notes a top-level statement that is about to write, unless the dump mode is DUMP_NONE. */
void sdb__dump_note_statement(const struct sdb_stmt *stmt);

/* Whether the exceptions apply to the row that is being written. */
static inline bool dump_has_row_of(const struct writer *w)
{
    const struct sdb_sql *sql = w->eval.run->sql;

    return sql->migration.is_dump_statement && !sql->trigger_depth &&
           sdb__dump_has_table(sql, w->table);
}

/* The same for the exceptions that release 0.4.0 did not make: those for rows of 0.3.0. */
static inline bool dump_relaxes_constraints(const struct writer *w)
{
    const struct sdb_sql *sql = w->eval.run->sql;

    return dump_has_row_of(w) &&
           (sql->migration.dump.mode == DUMP_DECLARED || !legacy(sql, LEGACY_CHECKED_DUMPS));
}

/* Whether the row may equal another in a unique index. NULL: in the primary key. */
bool sdb__dump_relaxes_index(const struct writer *w, const struct index *index);
/* The last semantics version that may have changed the result of a CHECK, or 0. */
int sdb__dump_check_version(const sdb_allocator *allocator, const struct table *table,
                            const struct check *check);
/* Whether the row may fail this CHECK. If so, it warns. */
bool sdb__dump_excuses_check(const struct writer *w, const struct check *check);
/*
 * Warns if the row has passed the check of a unique index only as part of a dump. `index` NULL: of
 * the primary key. It overwrites w->entry.
 */
SDB_MUST_USE sdb_status sdb__dump_warn_of_key(struct writer *w, const struct index *index,
                                              int64_t number);
/*
 * ON CONFLICT IGNORE is about to drop a row whose generated column is NULL. Warns if the row may be
 * part of a dump, since those of SQLite and of earlier releases lack OR ABORT.
 */
void sdb__dump_meets_generated_null(const struct writer *w);
/*
 * The row collides in an index, or in its own key if that is NULL. Fails with a request to restart
 * the statement (legacy/api/migrate.h) if another form of that key could hold it. Otherwise it
 * warns as above if the policy `how` drops a row whose key may have been distinct in the source.
 */
SDB_MUST_USE sdb_status sdb__dump_meets_key(const struct writer *w, const struct index *index,
                                            enum conflict how);

#endif
