/* SPDX-License-Identifier: Apache-2.0 */
/* column_types.h: the type names in the text of a CREATE TABLE. */
#ifndef SDB_SQL_DDL_COLUMN_TYPES_H
#define SDB_SQL_DDL_COLUMN_TYPES_H

#include "sql-lite-frontend/parse/parse.h"

/* Returns the end of the type that follows `at`; `at` itself if there is none. */
const char *sdb__column_type_end(const char *at, const char *end);

/*
 * Replaces names such as VARCHAR(40) and BIGINT in a STRICT table with those of its own types, so
 * that every reader of a schema meets only these. `p` has parsed *text, and does so again.
 */
SDB_MUST_USE sdb_status sdb__column_types_normalize(struct parse *p, const char **text);
/*
 * The same, and then marks the new columns from `first` to before `end` whose types would lose
 * their meaning otherwise (schema/standard_table.h). `is_standard` is the dialect of the statement.
 */
SDB_MUST_USE sdb_status sdb__column_types_declare(struct parse *p, const char **text,
                                                  unsigned first, unsigned end, bool is_standard);

#endif
