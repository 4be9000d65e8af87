/* SPDX-License-Identifier: Apache-2.0 */
/*
 * current_values.h: recomputes a stale table's generated columns while it is read.
 *
 * A scan then returns what it would after a migration (api/migrate.h), and writes nothing.
 */
#ifndef SDB_SQL_DML_CURRENT_VALUES_H
#define SDB_SQL_DML_CURRENT_VALUES_H

#include "sql-lite-frontend/dml/writer.h"

/* A writer that only computes, for sdb__writer_done. NULL: none is needed, or planning failed. */
struct writer *sdb__current_values_plan(struct planner *planner, const struct source *source);

/* Computes them for a stored row. `missing` has the values of columns that the record lacks. */
SDB_MUST_USE sdb_status sdb__current_values_of_record(struct writer *w, sdb_slice key,
                                                      sdb_slice record,
                                                      const struct value *missing);
/* The same for a row of a scan that has all columns. */
SDB_MUST_USE sdb_status sdb__current_values_of_batch(struct writer *w, const struct op *op,
                                                     unsigned row);
/* Copies the values that were computed last into a row of a scan. */
SDB_MUST_USE sdb_status sdb__current_values_put(const struct writer *w, struct op *op,
                                                unsigned row);

#endif
