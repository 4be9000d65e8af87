/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compat.h: what the files of compat_tool share (see README.md).
 *
 * The tool uses only the public API, so that it can be compiled against an installed release. Any
 * unexpected status prints a message and exits with status 1.
 */
#ifndef SDB_TESTS_COMPAT_COMPAT_H
#define SDB_TESTS_COMPAT_COMPAT_H

#include <stdio.h>
#include <string.h>
#include <sdb/encryption.h>
#include <sdb/sdb.h>

/* 2200-01-01 in Unix milliseconds. */
#define FAR_EXPIRY_MS UINT64_C(7258118400000)

enum { MERGE_PREPEND = SDB_MERGE_USER, FILTER_KEYS = 200 };

/* The keyspace whose keys are tuples, and their limits. */
#define TUPLE_KEYSPACE "tuples"
enum { TUPLE_FIELDS = 2, TUPLE_BYTES = 64 };

#define MUST(call) compat_must((call), #call)

static inline sdb_slice compat_text(const char *text) { return (sdb_slice){text, strlen(text)}; }

_Noreturn void compat_fail(const char *what, const char *why);
void compat_must(sdb_status status, const char *call);
/* Default options with a small cache and the MERGE_PREPEND operator. */
sdb_options compat_options(void);
/* The key for a database: that of encrypted.key if "encrypted" is in its name, or else NULL. */
const sdb_encryption_key *compat_key(const char *path);
/* Opens an existing keyspace. */
sdb_keyspace *compat_keyspace(sdb_db *db, const char *name);
/* Returns the file's contents, NUL-terminated. The caller frees them. */
char *compat_read_file(const char *path, size_t *out_size);
FILE *compat_create_file(const char *path);
void compat_close_file(FILE *file);

/*
 * Runs a file of SQL. With `out`, prints each row and each constraint violation there,
 * prefixed with `scope`. Any other failure is fatal.
 */
void compat_run_sql(sdb_db *db, const char *path, const char *scope, FILE *out);
/* Prints the contents of the database and of its snapshots. SQL tables are read by queries.sql. */
void compat_list(sdb_db *db, FILE *out);
/* Loads a serialized filter, prints its answers, and adds a key. */
void compat_list_filter(const char *path, FILE *out);

/* Writes the files of one kind (see the usage in compat_tool.c) into ".". */
void compat_generate(const char *kind);

#endif
