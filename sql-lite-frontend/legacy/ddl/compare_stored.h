/* SPDX-License-Identifier: Apache-2.0 */
/* compare_stored.h: whether outdated data is what this release would store. It only reads. */
#ifndef SDB_SQL_LEGACY_DDL_COMPARE_STORED_H
#define SDB_SQL_LEGACY_DDL_COMPARE_STORED_H

#include "sql-lite-frontend/exec/stmt_state.h"

/*
 * Compares an index, or else the generated columns of a table or the rows of a view, in one scan.
 * The file records neither PRAGMA case_sensitive_like, nor the time zone, nor a program's own lower
 * and upper, so a difference that they can explain does not count. The schema must be whole.
 * SDB_CORRUPT: they differ. SDB_INVALID: the connection cannot compute them.
 */
SDB_MUST_USE sdb_status sdb__stored_compare(struct run *run, const struct table *table,
                                            const struct index *index);

#endif
