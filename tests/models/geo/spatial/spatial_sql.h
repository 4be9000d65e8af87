/* SPDX-License-Identifier: Apache-2.0 */
/* spatial_sql.h: what the files of test_spatial_sql share. */
#ifndef SDB_TESTS_MODELS_GEO_SPATIAL_SPATIAL_SQL_H
#define SDB_TESTS_MODELS_GEO_SPATIAL_SPATIAL_SQL_H

#include "tests/sql/sql_fixture.h"

/* sprintf into one of 16 static buffers, which are used in turn. */
const char *format(const char *pattern, ...);
/* The keyspace of a table or an index. */
sdb_keyspace *keyspace_of(sdb_db *in, const char *name);

void add_rtree_table_cases(Suite *suite);
void add_format_cases(Suite *suite);

#endif
