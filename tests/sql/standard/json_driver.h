/* SPDX-License-Identifier: Apache-2.0 */
/* json_driver.h: for programs that read statements from a generator, and answer in JSON. */
#ifndef SDB_TESTS_SQL_JSON_DRIVER_H
#define SDB_TESTS_SQL_JSON_DRIVER_H

#include <sdb/sql.h>

/* Prints the last error of sdb, and exits with 2. */
_Noreturn void driver_fail(const char *what);
void driver_print_string(const char *text, size_t size);
/* A blob is an array with one string of hexadecimal digits, so that it differs from any text. */
void driver_print_value(sdb_stmt *stmt, unsigned column);
/* A parameter is TYPE=VALUE, and is overwritten. A blob is in hexadecimal. */
sdb_status driver_bind(sdb_stmt *stmt, unsigned number, char *value);

#endif
