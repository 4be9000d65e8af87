/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dump_rows.h: loads the rows of a text dump that an earlier release accepted and this one refuses.
 *
 * Such rows have keys that are equal only now, such as two spellings of a TIMESTAMP, or fail a
 * CHECK whose result has changed. The exceptions apply to plain INSERT and CREATE INDEX, for tables
 * that the dump's transaction has created (dump_mode.h). A key then takes a form that can hold the
 * rows.
 */
#ifndef SDB_SQL_LEGACY_DML_DUMP_ROWS_H
#define SDB_SQL_LEGACY_DML_DUMP_ROWS_H

#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"

/* Notes a top-level statement that is about to write, unless the dump mode is DUMP_NONE. */
void sdb__dump_note_statement(const struct sdb_stmt *stmt);

/* Whether a declared or possible dump has the rows that are being written to a table. */
static inline bool dump_has_rows_of(const struct sdb_sql *sql, const struct table *table)
{
    return sql->dump.has_statement && !sql->trigger_depth && !sql->is_migrating &&
           sdb__table_is_new(sql, table);
}

static inline bool dump_has_row_of(const struct writer *w)
{
    return dump_has_rows_of(w->eval.run->sql, w->table);
}

/*
 * Whether a release can have computed an unresolved expression of a table differently. It is false
 * only for comparisons that convert nothing, and arithmetic and simple functions of plain columns.
 */
bool sdb__expr_may_have_changed(const struct table *table, const struct expr *x);
/* Whether two rows that are equal in an index may have been distinct in the dump's source. */
bool sdb__dump_key_may_have_changed(const struct sdb_sql *sql, const struct index *index);
/* Whether the row may fail this CHECK. If so, it warns. */
bool sdb__dump_excuses_check(const struct writer *w, const struct check *check);
/* The same for a NULL in a column that forbids it. */
bool sdb__dump_excuses_null(const struct writer *w, unsigned column);
/*
 * A row of a dump equals the row w->other_key in an index, or in its own key if that is NULL. If
 * the two may have been distinct, it clears *collides and warns. If the key must first take another
 * form for that, it fails with a request in sql->dump.
 */
SDB_MUST_USE sdb_status sdb__dump_admit_key(struct writer *w, const struct index *index,
                                            bool *collides);
/*
 * A table's ON CONFLICT IGNORE is about to drop a row for a NULL. SDB_CONSTRAINT: the row may be
 * part of a dump, and have had another value in its source. Older dumps lack OR ABORT.
 */
SDB_MUST_USE sdb_status sdb__dump_guard_null(const struct writer *w, unsigned column);
/* The same for a row that REPLACE or IGNORE drops, in an index or in its own key (NULL). */
SDB_MUST_USE sdb_status sdb__dump_guard_key(struct writer *w, const struct index *index);

#endif
