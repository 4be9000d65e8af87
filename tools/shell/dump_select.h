/* SPDX-License-Identifier: Apache-2.0 */
/* dump_select.h: builds the SELECT list that writes a row's values as the literals of a dump. */
#ifndef SDB_TOOLS_SHELL_DUMP_SELECT_H
#define SDB_TOOLS_SHELL_DUMP_SELECT_H

#include <sdb/sql.h>
#include <stdbool.h>

#include "tools/common/bytebuf.h"

/* Appends the literal of the column `name`, after a comma unless it is the first. */
void dump_select_value(struct bytebuf *select, sdb_slice name, bool is_first);
/* The same. `types` is NULL, or in a dump for SQLite selects all columns of the table. */
void dump_select_column(struct bytebuf *select, sdb_slice name, bool is_first,
                        const sdb_stmt *types);

#endif
