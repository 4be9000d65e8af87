/* SPDX-License-Identifier: Apache-2.0 */
/* dump_dates.h: carries definitions that read the clock or the time zone through a text dump. */
#ifndef SDB_SQL_LEGACY_DDL_DUMP_DATES_H
#define SDB_SQL_LEGACY_DDL_DUMP_DATES_H

#include "sql-lite-frontend/exec/nested.h"

/* SDB_CONSTRAINT: a dump of the table or of its indexes loads only under PRAGMA loading_dump. */
SDB_MUST_USE sdb_status sdb__dump_check_dates(struct sdb_sql *sql, const struct table *table);
/* Before a dump's new entry is stored: leaves it without the mark of impure_dates.h if need be. */
SDB_MUST_USE sdb_status sdb__dump_allow_dates(struct sdb_stmt *stmt, int database,
                                              const struct entry *entry);

#endif
