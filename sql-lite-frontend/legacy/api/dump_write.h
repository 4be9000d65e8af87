/* SPDX-License-Identifier: Apache-2.0 */
/* dump_write.h: runs a statement that may belong to a text dump (dml/dump_rows.h). */
#ifndef SDB_SQL_LEGACY_API_DUMP_WRITE_H
#define SDB_SQL_LEGACY_API_DUMP_WRITE_H

#include "sql-lite-frontend/api/session.h"

/* Calls `write`, which undoes a failed statement, and again once a key can hold its row. */
SDB_MUST_USE sdb_status sdb__dump_write(struct sdb_stmt *stmt,
                                        sdb_status (*write)(struct sdb_stmt *stmt));

#endif
