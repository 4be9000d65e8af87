/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_origin.h: tells the use guard where the stored rows of an on-demand view came from.
 *
 * Some uses are known only while a query runs, such as the keys that it scans. A refresh stores
 * them with the rows, and each read reports them. Rows from a dump or an earlier release have no
 * such record. If their query can have such uses, a guarded read runs it, and the origin counts as
 * unknown unless that gives the stored rows. The reader may have changed the query's input.
 */
#ifndef SDB_SQL_DML_MATVIEW_ORIGIN_H
#define SDB_SQL_DML_MATVIEW_ORIGIN_H

#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/dml/matview_index.h"

/* Stores the rows of the query, and its uses. */
SDB_MUST_USE sdb_status sdb__matview_fill_recorded(sdb_stmt *host,
                                                   const struct matview_query *query,
                                                   struct matview_writer *store);
/* As sdb__matview_resolve, and has a scan report the origin of the rows. */
struct select *sdb__matview_resolve_guarded(struct resolver *r, const struct source *named,
                                            const struct table *view);

/* In matview_build.c: runs the input query, and passes its rows to the encoder. */
SDB_MUST_USE sdb_status sdb__matview_encode_input(sdb_stmt *host,
                                                  const struct matview_query *query,
                                                  struct matview_encoder encoder);

#endif
