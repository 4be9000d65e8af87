/* SPDX-License-Identifier: Apache-2.0 */
/* matview_sources.h: how a view is read, and which tables it reads. */
#ifndef SDB_SQL_DML_MATVIEW_MATVIEW_SOURCES_H
#define SDB_SQL_DML_MATVIEW_MATVIEW_SOURCES_H

#include "sql-lite-frontend/resolve/resolve.h"

/* ---- reading (matview_query.c) ------------------------------------------------------------ */

/* Returns a resolved query of the stored rows. r->p has parsed view->text, and gets any error. */
struct select *sdb__matview_resolve(struct resolver *r, const struct source *named,
                                    const struct table *view);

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
/*
 * The same for a new type of a column. If imports choose that type, only a view that is refreshed
 * on demand can prevent it, because the caller recomputes the others.
 */
SDB_MUST_USE sdb_status sdb__matviews_allow_type(const struct schema *schema,
                                                 const struct table *table, int column,
                                                 const char *verb);
/* The same if a maintained view reads a column that is to be written without a statement. */
SDB_MUST_USE sdb_status sdb__matviews_allow_blob(const struct schema *schema,
                                                 const struct table *table, int column);

#endif
