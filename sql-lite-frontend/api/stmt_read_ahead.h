/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_read_ahead.h: whether a query computes rows before they are asked for. */
#ifndef SDB_SQL_API_STMT_READ_AHEAD_H
#define SDB_SQL_API_STMT_READ_AHEAD_H

#include <sdb/sql.h>
#include <stdbool.h>

/*
 * By default a query reads ahead in growing batches. Without that, a step asks its plan for one
 * row, so callbacks run, and fail, when their row is due. Sorts, joins, window functions and a
 * guest process may still read ahead. The setting may change between steps.
 */
void sdb__stmt_set_read_ahead(sdb_stmt *stmt, bool reads_ahead);

#endif
