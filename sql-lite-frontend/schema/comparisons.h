/* SPDX-License-Identifier: Apache-2.0 */
/*
 * comparisons.h: which expressions SEMANTICS_COMPARISONS has changed (semantics.h).
 *
 * It changed how a TIMESTAMP, BOOLEAN or DECIMAL meets computed text and blobs, and which of two
 * equal timestamps is chosen. A comparison with a literal, or with a column of the same kind, gives
 * what it did. The answer is part of the file format. In doubt, an entry has changed.
 */
#ifndef SDB_SQL_SCHEMA_COMPARISONS_H
#define SDB_SQL_SCHEMA_COMPARISONS_H

#include "sql-lite-frontend/parse/parse.h"

/* For the expressions of an index, or for the table's generated columns if `index_text` is NULL. */
bool sdb__comparisons_changed(const sdb_allocator *allocator, const char *table_text,
                              const char *index_text);
/* For the unresolved expression of one of the table's CHECK constraints. */
bool sdb__comparisons_changed_in_check(const sdb_allocator *allocator, const char *table_text,
                                       const struct expr *check);

#endif
