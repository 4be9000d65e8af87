/* SPDX-License-Identifier: Apache-2.0 */
/* shell_serial.h: warns of SERIAL columns, which PostgreSQL numbers and SQLite leaves NULL. */
#ifndef SDB_TOOLS_SHELL_SHELL_SERIAL_H
#define SDB_TOOLS_SHELL_SHELL_SERIAL_H

#include <sdb/sql.h>

struct shell;

/* Runs a query on the shell's database or server. Returns 0 on success. */
typedef int shell_query_fn(struct shell *shell, const char *text, sdb_row_fn fn, void *context);

/* Call it after a statement has succeeded. It prints at most one line, on standard error. */
void shell_warn_of_serial(struct shell *shell, shell_query_fn *query, const char *text,
                          size_t size);

#endif
