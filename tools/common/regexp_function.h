/* SPDX-License-Identifier: Apache-2.0 */
/* regexp_function.h: x REGEXP 'pattern'. The library lacks it, because it depends on the locale. */
#ifndef SDB_TOOLS_COMMON_REGEXP_FUNCTION_H
#define SDB_TOOLS_COMMON_REGEXP_FUNCTION_H

#include <sdb/sql.h>

/* Both have the form of a prepare_sql callback, and ignore `context`. */
sdb_status regexp_define(void *context, sdb_sql *sql);
/* For a server, whose clients must not start a match of unbounded cost. */
sdb_status regexp_define_bounded(void *context, sdb_sql *sql);

#endif
