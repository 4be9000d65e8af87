/* SPDX-License-Identifier: Apache-2.0 */
/* point_lookup.h: recognizes a query that reads at most one row, by a unique key. */
#ifndef SDB_PYTHON_POINT_LOOKUP_H
#define SDB_PYTHON_POINT_LOOKUP_H

#include <sdb/sql.h>
#include <stdbool.h>

/* True only if the statement is on that row, so that its next step reads nothing and ends it. */
bool is_point_lookup(const sdb_stmt *stmt);

#endif
