/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/convert.h: reading and converting SQLite 3 database files, without SQLite.
 *
 * All calls include the commits in the file's -wal, and roll back a hot -journal in memory. None
 * writes to a SQLite file. They may be called from any thread.
 *
 * They open and close the file, which on POSIX releases the locks that a real SQLite in the same
 * process holds on it. Close such connections first.
 */
#ifndef SDB_CONVERT_H
#define SDB_CONVERT_H

#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    /*
     * Leave out what sdb does not support, and report it to `skipped`, instead of failing: an
     * index that needs an application's function, for example. A
     * Geopoly table keeps its definition and shadow tables, but cannot be queried.
     */
    SDB_CONVERT_SKIP_UNSUPPORTED = 1 << 0
};

/* Zero in any field means its default. */
typedef struct sdb_convert_options {
    size_t size;              /* sizeof(sdb_convert_options) */
    unsigned flags;           /* SDB_CONVERT_... */
    sdb_progress_fn progress; /* gets pages of the SQLite file; nonzero cancels */
    void (*skipped)(void *context, const char *message);
    void *context;            /* for both callbacks */
} sdb_convert_options;

enum { SDB_CONVERT_SUFFIX_MAX = 16 };

typedef struct sdb_convert_result {
    size_t size; /* set to sizeof(sdb_convert_result) */
    uint64_t tables, rows;
    /* The original's name is the file's resolved path plus this: ".sqlite", ".sqlite.1", ... */
    char original_suffix[SDB_CONVERT_SUFFIX_MAX];
} sdb_convert_result;

/* Nonzero if `path` is a readable regular file that starts with SQLite's header string. */
SDB_API int sdb_convert_is_sqlite(const char *path);

/*
 * Replaces a SQLite file with an sdb database that has the same content, mode, owner and extended
 * attributes. The original stays beside it, with its -wal or -journal. After a failure or a crash,
 * `path` is one of the two, with all its data. Concurrent calls take turns. `options` and `result`
 * may be NULL.
 *
 * SDB_EXISTS: it is an sdb database already. SDB_BUSY: another process has it open.
 * SDB_INVALID: it is not a SQLite file, or has an unsupported object, which the message names.
 * SDB_CORRUPT: it is damaged. Also SDB_NOTFOUND, SDB_READONLY, SDB_FULL, SDB_CANCELLED.
 */
SDB_API SDB_MUST_USE sdb_status sdb_convert(const char *path, const sdb_convert_options *options,
                                            sdb_convert_result *result);

/*
 * Copies one snapshot of a SQLite file into `db`, which should be new: after a failure it holds
 * part of the copy. Other programs may be using the file. In rollback mode their commits wait for
 * the copy. SDB_BUSY: a writer kept it locked for 2 seconds.
 */
SDB_API SDB_MUST_USE sdb_status sdb_convert_into(const char *path, sdb_db *db,
                                                 const sdb_convert_options *options);

/*
 * Returns a read-only handle on such a copy, which is an unlinked file in $TMPDIR or /tmp. It does
 * not follow later changes. If it has skipped an object, a backup or dump of the handle fails with
 * SDB_INVALID, and so does a query of a skipped table. *out_db is owned: sdb_close.
 */
SDB_API SDB_MUST_USE sdb_status sdb_convert_open(const char *path,
                                                 const sdb_convert_options *options,
                                                 sdb_db **out_db);
/* The same, but the copy is encrypted with `key` unless that is NULL (sdb/encryption.h). */
SDB_API SDB_MUST_USE sdb_status sdb_convert_open_with_key(const char *path,
                                                          const sdb_convert_options *options,
                                                          const sdb_encryption_key *key,
                                                          sdb_db **out_db);

/*
 * Registers a module whose tables cannot be read. With it, CREATE VIRTUAL TABLE and DROP TABLE
 * change only the schema, so a table can be copied without its real module (sdb/module.h).
 */
SDB_API SDB_MUST_USE sdb_status sdb_convert_placeholder(sdb_sql *sql, const char *module);

#ifdef __cplusplus
}
#endif
#endif
