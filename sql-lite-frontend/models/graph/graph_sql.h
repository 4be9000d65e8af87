/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_sql.h: how SQL statements reach a graph.
 *
 * A graph is a virtual table: CREATE VIRTUAL TABLE name USING graph. A NULL name stands for the
 * default graph, the table named "graph". Names are resolved as unqualified table names are.
 */
#ifndef SDB_SQL_MODELS_GRAPH_GRAPH_SQL_H
#define SDB_SQL_MODELS_GRAPH_GRAPH_SQL_H

#include "index/graph/store/graph.h"
#include "sql-lite-frontend/method/method.h"

#define GRAPH_DEFAULT_NAME "graph"

/*
 * Returns a graph in the transaction of a running statement, for reading. Nothing needs releasing,
 * but cursors must be closed before the run ends. SDB_NOTFOUND, without a message: there is no such
 * table; treat the default graph as empty then. SDB_INVALID: the table is not a graph.
 * SDB_READONLY: `writes` is set, and the database is read-only. A NULL `schema` means any.
 */
SDB_MUST_USE sdb_status sdb__graph_sql_use(struct run *run, const char *schema, const char *name,
                                           bool writes, struct graph **out);

/* The cancellation, deadline and remaining memory of a statement. */
struct graph_guard sdb__graph_sql_guard(struct run *run);

#endif
