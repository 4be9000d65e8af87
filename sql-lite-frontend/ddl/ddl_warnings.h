/* SPDX-License-Identifier: Apache-2.0 */
/* ddl_warnings.h: warns of definitions that do not mean what their author expects. */
#ifndef SDB_SQL_DDL_DDL_WARNINGS_H
#define SDB_SQL_DDL_DDL_WARNINGS_H

#include "sql-lite-frontend/exec/stmt_state.h"

/* Call it after a definition has succeeded. The schema may still lack a column that it added. */
void sdb__ddl_warn(struct sdb_stmt *stmt);

#endif
