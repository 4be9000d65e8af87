/* SPDX-License-Identifier: Apache-2.0 */
/* shell_serial.h: warns of SERIAL columns, which PostgreSQL numbers and SQLite leaves NULL. */
#ifndef SDB_TOOLS_SHELL_SHELL_SERIAL_H
#define SDB_TOOLS_SHELL_SHELL_SERIAL_H

#include <sdb/sql.h>

/* Call it after a statement has succeeded. It prints at most one line, on standard error. */
void shell_warn_of_serial(sdb_sql *sql, const char *text, size_t size);

#endif
