/* SPDX-License-Identifier: Apache-2.0 */
/* ddl_replace.h: CREATE OR REPLACE, which is DROP and CREATE in one statement. */
#ifndef SDB_SQL_DDL_DDL_REPLACE_H
#define SDB_SQL_DDL_DDL_REPLACE_H

#include "sql-lite-frontend/exec/stmt_state.h"

SDB_MUST_USE sdb_status sdb__ddl_replace(struct sdb_stmt *stmt);

#endif
