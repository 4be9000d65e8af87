/* SPDX-License-Identifier: Apache-2.0 */
/* matview.h: the entry points of materialized views (docs/design/materialized-views.md). */
#ifndef SDB_SQL_DML_MATVIEW_H
#define SDB_SQL_DML_MATVIEW_H

#include "sql-lite-frontend/dml/writer.h"

/* ---- reading (matview_query.c, matview_scan.c) -------------------------------------------- */

/* Returns a resolved query of the stored rows. r->p has parsed view->text, and gets any error. */
struct select *sdb__matview_resolve(struct resolver *r, const struct table *view);
/* The access method of the table in that query. SQL cannot name it. */
extern const struct method sdb__matview_method;

/* ---- maintenance (matview_delta.c) -------------------------------------------------------- */

/* Sets w->views if views must follow the writer's table. The other calls require that. */
SDB_MUST_USE sdb_status sdb__matviews_plan(struct writer *w);
/* Before a stored row is deleted, or with `is_update` overwritten by w->row. */
SDB_MUST_USE sdb_status sdb__matviews_remove(struct writer *w, sdb_slice key, bool is_update);
/* After w->record was stored under w->key, with its index entries. `is_update` is as before. */
SDB_MUST_USE sdb_status sdb__matviews_add(struct writer *w, bool is_update);
void sdb__matviews_done(struct writer *w);

/* ---- whole views (matview_build.c) -------------------------------------------------------- */

/* Recomputes the maintained views of a table that ALTER TABLE has copied. */
SDB_MUST_USE sdb_status sdb__matviews_rebuild(struct sdb_stmt *stmt, const struct table *table);
/* Stores the rows of the query, or those that the statement has, for CREATE and REFRESH. */
SDB_MUST_USE sdb_status sdb__matview_build(struct sdb_stmt *stmt, const struct table *view);
/* Recomputes a stale view for api/migrate.h. Its tables must not be stale. */
SDB_MUST_USE sdb_status sdb__matview_refill(struct sdb_stmt *stmt, const struct table *view);
/* SDB_CORRUPT: an entry is invalid, or a view that is being maintained differs from its query. */
SDB_MUST_USE sdb_status sdb__matview_check(const struct run *run, const struct table *view);
/* For a stale view. SDB_CORRUPT: its rows may differ from its query. SDB_INVALID: that fails. */
SDB_MUST_USE sdb_status sdb__matview_compare(const struct run *run, const struct table *view);

/* ---- dependencies (matview_depends.c) ----------------------------------------------------- */

/* Lists the maintained views that read a table. Set *position to 0 first. SDB_END at the end. */
SDB_MUST_USE sdb_status sdb__matviews_next(const struct schema *schema, const struct table *table,
                                           size_t *position, const struct table **out);
/* Whether a maintained view names a table in its FROM. */
bool sdb__matview_reads(const struct schema *schema, const struct table *view,
                        const struct table *table);
/* Whether one of the tables of a maintained view is stale, or cannot be parsed. */
bool sdb__matview_reads_stale_table(const struct schema *schema, const struct table *view);
/*
 * SDB_INVALID, naming the view, if a materialized view reads a table or view. With a `column`,
 * which need not exist yet, only if that name could matter to it. `verb` is for the message.
 */
SDB_MUST_USE sdb_status sdb__matviews_allow(const struct schema *schema, const struct table *table,
                                            const char *column, const char *verb);
/* The same if a maintained view reads a column that is to be written without a statement. */
SDB_MUST_USE sdb_status sdb__matviews_allow_blob(const struct schema *schema,
                                                 const struct table *table, int column);

#endif
