/* SPDX-License-Identifier: Apache-2.0 */
/* sdb/attach.h: ATTACH ... KEY, for a program that has set sdb_sql_options.attach. */
#ifndef SDB_ATTACH_H
#define SDB_ATTACH_H

#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Call it in the `attach` callback, on its thread. Returns nonzero if the statement has a KEY. Then
 * *out_key, which is borrowed until the callback returns, is the key to open the database with, or
 * NULL for KEY '', which asks for a plain one. Otherwise *out_key is unchanged.
 *
 * If the callback returns a database that this key would not open, the statement fails.
 */
SDB_API int sdb_sql_attach_key(const sdb_sql *sql, const sdb_encryption_key **out_key);

#ifdef __cplusplus
}
#endif
#endif
