/* SPDX-License-Identifier: Apache-2.0 */
/*
 * current_values.h: recomputes a stale table's generated columns while it is read.
 *
 * A scan then returns what it would after a migration (legacy/api/migrate.h), and writes nothing.
 */
#ifndef SDB_SQL_LEGACY_RESOLVE_CURRENT_VALUES_H
#define SDB_SQL_LEGACY_RESOLVE_CURRENT_VALUES_H

#include "sql-lite-frontend/exec/op.h"

struct writer;

/* Only a writer can compute a row's columns, and scans are below it. So they use callbacks. */
struct current_values {
    /* A writer that only computes, for `done`. NULL: none is needed, or planning failed. */
    struct writer *(*plan)(struct planner *planner, const struct source *source);
    /* Computes them for a stored row. `missing` has the values of columns that the record lacks. */
    sdb_status (*of_record)(struct writer *w, sdb_slice key, sdb_slice record,
                            const struct value *missing);
    /* The same for a row of a scan that has all columns. */
    sdb_status (*of_batch)(struct writer *w, const struct op *op, unsigned row);
    /* Copies the values that were computed last into a row of a scan. */
    sdb_status (*put)(const struct writer *w, struct op *op, unsigned row);
    void (*done)(struct writer *w);
};

extern const struct current_values sdb__current_values; /* legacy/dml/current_values.c */

#endif
