/* SPDX-License-Identifier: Apache-2.0 */
/* secret_file.h: files that hold one secret as a line of ASCII. */
#ifndef SDB_SERVICES_CORE_SECRET_FILE_H
#define SDB_SERVICES_CORE_SECRET_FILE_H

#include <sdb/server.h>

enum { SECRET_FILE_MAX = 1024 };

/*
 * Reads a secret of at least 16 characters, without a terminator, and logs a warning if every user
 * can read it. `name` describes it in messages. Returns SDB_NOTFOUND if the file does not exist.
 */
sdb_status sdb__secret_file_read(sdb_server *server, const char *path, const char *name,
                                 char out_secret[SECRET_FILE_MAX], size_t *out_size);

/* Durably replaces the file with one of mode 0600 that holds the secret and a newline. */
sdb_status sdb__secret_file_write(const char *path, const char *secret);

/* The same, but keeps an existing file and returns SDB_EXISTS. */
sdb_status sdb__secret_file_create(const char *path, const char *secret);

#endif
