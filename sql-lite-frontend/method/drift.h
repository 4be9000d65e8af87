/* SPDX-License-Identifier: Apache-2.0 */
/*
 * drift.h: which stored results of functions may differ from what this build computes.
 *
 * Some functions get their result from the math library, GEOS, PROJ, Unicode tables, time zones or
 * the processor's vector unit, and a program's own function from anywhere. A result that one build
 * has stored and another computes differently has *drifted*. A write must still find the row's
 * entries. A check fails, because a search could miss rows. docs/design/drift.md has the design.
 */
#ifndef SDB_SQL_METHOD_DRIFT_H
#define SDB_SQL_METHOD_DRIFT_H

#include "sql-lite-frontend/schema/schema.h"

/* What may drift in an index. */
enum {
    DRIFT_KEYS = 1,
    DRIFT_FILTER = 2, /* its WHERE */
    DRIFT_BOTH = DRIFT_KEYS | DRIFT_FILTER
};

/* A check looks at everything, or only at the indexes that may drift. */
enum drift_check { DRIFT_CHECK_ALL, DRIFT_CHECK_ONLY };

/* `x` may be NULL. If it is not resolved, `sql` has the program's functions. */
bool sdb__expr_may_drift(const struct sdb_sql *sql, struct expr *x);
/* Whether it calls a function of the program, or asks for the current time. */
bool sdb__expr_has_outside_input(const struct sdb_sql *sql, struct expr *x);
/* Whether `x` itself is a call, such as current_date, that always reads the clock. */
bool sdb__call_reads_clock(const struct sdb_sql *sql, const struct expr *x);
/* The DRIFT_ bits of a table's index. */
unsigned sdb__index_drift(const struct sdb_sql *sql, const struct index *index);
/* Programs use PRAGMA integrity_check to learn that their own functions have changed. */
bool sdb__index_calls_program(const struct sdb_sql *sql, const struct index *index);
/*
 * Whether some connection may find that an index has DRIFT_BOTH. A program can replace any
 * function, so that holds if a key and the WHERE each call one.
 */
bool sdb__index_both_may_drift(const struct index *index);
/* SDB_CORRUPT, for a check that has found drift. `kind` is a noun, and `remedy` an imperative. */
sdb_status sdb__drift_fail(const char *kind, const char *name, const char *remedy);
/* The same for an index of a table. One that no query reads hides no row, and so passes. */
sdb_status sdb__drift_fail_index(const struct index *index);

#endif
