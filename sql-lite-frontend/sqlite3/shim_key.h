/* SPDX-License-Identifier: Apache-2.0 */
/* shim_key.h: SQLCipher's ways to give a key: in a URI, or after the database has been opened. */
#ifndef SDB_SQLITE3_SHIM_KEY_H
#define SDB_SQLITE3_SHIM_KEY_H

#include <sdb/encryption.h>

#include "sql-lite-frontend/sqlite3/shim_place.h"

/*
 * Moves the key of a URI from place->name to the connection, and sets place->key. If the place has
 * a program's VFS, the parameter is left for that.
 */
int shim_take_uri_key(sqlite3 *db, const char *uri, struct place *place);
/* Wipes and frees place->name. */
void shim_place_done(struct place *place);

/* After an open has failed: if the file is encrypted, gives the connection a placeholder. */
int shim_open_locked(sqlite3 *db, const struct place *place, int code);

/*
 * Before a statement is prepared. If it is one of SQLCipher's pragmas, sets *out_size to its length
 * and *out_substitute to the SQL that stands for it, which does not have the key. Any other
 * statement fails while the connection has a placeholder.
 */
int shim_key_prepare(sqlite3 *db, const char *text, size_t size, const char **out_substitute,
                     size_t *out_size, char **out_new_key);
/* Wipes and frees a string. NULL is allowed. */
void shim_free_secret(char *text);

/* Gives the connection a placeholder, which closes the file unless another connection has it. */
int shim_use_placeholder(sqlite3 *db);
sdb_status shim_rekey_file(const char *path, const sdb_encryption_key *from,
                           const sdb_encryption_key *to, unsigned flags);

/* These five are in shim_new_file.c. A connection may be removed without having been added. */
void shim_connections_add(sqlite3 *db);
void shim_connections_remove(sqlite3 *db);
void shim_connections_after_fork(void);
/* Encrypts the file with db->key, unless it has a key or a commit. `db` must have a placeholder. */
int shim_encrypt_new_file(sqlite3 *db);
/* Sets db->database. If the place has a key, a plain file without a commit is encrypted first. */
int shim_open_main(sqlite3 *db, const struct place *place);

/* Opens the file of an ATTACH, with its KEY or else the connection's (ext/shim_export.c). */
int shim_open_attached(sqlite3 *db, struct place *place, struct database **out);
/* Copies one database of a connection into another, which must be empty (shim_backup.c). */
int shim_export(sqlite3 *db, const char *target, const char *source);

/* These three are in shim_open.c. The second replaces the main database. */
int shim_find_database(sqlite3 *db, const struct place *place, struct database **out);
int shim_reopen(sqlite3 *db, const struct place *place);

#endif
