/* SPDX-License-Identifier: Apache-2.0 */
/* recent_api.h: what the parts of the program recent_api share. */
#ifndef SDB_TESTS_SQL_SQLITE3_RECENT_API_H
#define SDB_TESTS_SQL_SQLITE3_RECENT_API_H

#include <stdio.h>

#include "sql-lite-frontend/sqlite3/abi.h"

/* Prints a call and its result. */
#define SHOW(call) show_number(#call, (long long)(call))

void show_number(const char *what, long long number);
/* Opens a database in memory and runs a script, which must succeed. */
sqlite3 *open_with(const char *script);
void run_script(sqlite3 *db, const char *script);
/* Prints a script with its rows and its result code. */
void show_rows(sqlite3 *db, const char *script);

void show_sessions(void);
void show_fts5(void);

#endif
