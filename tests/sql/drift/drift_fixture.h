/* SPDX-License-Identifier: Apache-2.0 */
/* drift_fixture.h: stands in for other builds, by replacing the math library's cos(). */
#ifndef SDB_TESTS_SQL_DRIFT_DRIFT_FIXTURE_H
#define SDB_TESTS_SQL_DRIFT_DRIFT_FIXTURE_H

#include "tests/sql/sql_fixture.h"

enum build {
    BUILD_EXACT,
    BUILD_BIT_ABOVE, /* every result is too high by its last bit */
    BUILD_SOME_BELOW, /* about half of them are too low by that bit */
    BUILD_NEGATED,   /* as far off as a result in another time zone or language can be */
    BUILDS
};

/* Which of them computes cos() from now on. */
extern enum build drift_build;
/* How many warnings of drift have been counted. */
extern unsigned drift_warnings;

/* An sdb_warning_fn that counts them. */
void count_drift_warning(void *context, const char *message);
/* Checks as `sdb check` does. Returns the number of drifted indexes and views, or -1 for damage. */
int check_for_drift(sdb_sql *connection);
/* Runs PRAGMA quick_check or integrity_check, which may report only drift. */
void require_no_damage(sdb_sql *connection, const char *pragma);
/* Deletes past SQL, to leave an index or view without the records that release 0.5.0 lacked. */
void delete_records(sdb_db *db, sdb_keyspace *keyspace, const char *prefix);

/* The seed of the next two. */
extern uint64_t drift_random_state;
unsigned drift_below(size_t limit);
/* Runs a statement that may violate a constraint, with a random digit for each #. */
void write_pattern(sdb_sql *connection, const char *pattern);

#endif
