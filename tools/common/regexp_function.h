/* SPDX-License-Identifier: Apache-2.0 */
/* regexp_function.h: x REGEXP 'pattern'. As in SQLite, the library leaves it to the program. */
#ifndef SDB_TOOLS_COMMON_REGEXP_FUNCTION_H
#define SDB_TOOLS_COMMON_REGEXP_FUNCTION_H

#include <sdb/sql.h>

/* Has the form of a prepare_sql callback, and ignores `context`. */
sdb_status regexp_define(void *context, sdb_sql *sql);

#endif
