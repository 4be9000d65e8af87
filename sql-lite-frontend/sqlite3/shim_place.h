/* SPDX-License-Identifier: Apache-2.0 */
/* shim_place.h: which database a connection asks for, and how a SQLite file there is treated. */
#ifndef SDB_SQLITE3_SHIM_PLACE_H
#define SDB_SQLITE3_SHIM_PLACE_H

#include "sql-lite-frontend/sqlite3/shim.h"

struct place {
    char *name;          /* with its options (shim_uri.c); free it, also after a failure */
    bool memory, readonly, must_exist;
    bool joined;         /* in memory, and shared by name */
    bool may_skip_locks; /* if the file system has none */
    bool skips_log;      /* SDB_OPEN_NO_LOG */
    bool is_attached;
    bool has_uri_key;    /* among the options of `name` */
    sdb_backend backend; /* SDB_BACKEND_AUTO: the connection's */
    sqlite3_vfs *vfs;    /* NULL: the built-in one */
    const sdb_encryption_key *key; /* NULL: none */
    struct bridge_archive_request *archive; /* NULL: none */
};

/* `vfs` may be NULL. Errors are reported on `db` (shim_place.c). */
int shim_read_place(sqlite3 *db, const char *name, int flags, const char *vfs, struct place *place);
int shim_take_backend(sqlite3 *db, const char *name, sdb_backend *out);
/* Makes sdb_no_log=1 keep the log from now on, as it does in the child of a fork. */
void shim_expect_abrupt_exit(void);
/* The flags of sdb_open that share the file with other processes, or else SDB_OPEN_NO_LOG. */
unsigned shim_sharing_flags(const struct place *place);
/* Before a connection joins an open handle: those that write must agree on having a log. */
int shim_check_log(sqlite3 *db, const struct place *place, const struct database *d);

/* Whether the place is opened through a program's VFS (vfs/vfs_open.c). */
bool shim_vfs_opens(const struct place *place);
/*
 * If only a program's VFS can read the file, copies it to a temporary file, which the caller then
 * owns, like the file's full name in the VFS (vfs/vfs_open.c). Both are NULL if sdb can open the
 * path itself.
 */
int shim_vfs_fetch(sqlite3 *db, const struct place *place, char **out_image, char **out_name);
/* Makes d->temporary the writable copy of the scratch database d->name (vfs/vfs_scratch.c). */
int shim_scratch_begin(sqlite3 *db, sqlite3_vfs *vfs, struct database *d);
/* Writes it back, given the result of sdb_close. False: that failed, and the copy must be kept. */
bool shim_scratch_end(const struct database *d, sdb_status closed);

/* sdb_open for a place that has an archive. It is in ext/shim_archive.c. */
sdb_status shim_open_archived(const struct place *place, const char *path,
                              const sdb_options *options, sdb_db **out);
/* Ends one use of a handle, and closes it after the last (shim_open.c). */
void shim_leave_database(struct database *d);

/* Reports a failure of sdb_open or of a conversion (shim_open.c). */
int shim_note_open(sqlite3 *db, sdb_status status);

/*
 * Handles a SQLite file at `path`, before sdb_open (shim_convert.c): refuses it, converts it, or
 * sets d->db to a read-only copy. Does nothing for any other file.
 */
int shim_open_sqlite_file(sqlite3 *db, const struct place *place, const char *path,
                          struct database *d);
/* Would a connection that opens this place get a copy, if the file is SQLite's? */
bool shim_reads_copy(const struct place *place, const char *path);
/* Fails if a new file of this name would be taken for a GeoPackage or the like. */
int shim_check_new_name(sqlite3 *db, const char *path);
/* Fails a PRAGMA that would mark a file as a GeoPackage or the like. */
int shim_check_application_id(sqlite3_stmt *stmt);
/* Sets the error for a write to the copy of the SQLite file at `path`. */
void shim_explain_copy(sqlite3 *db, const char *path);
/* A number that changes when the SQLite file or its log does. Never 0. */
uint64_t shim_file_stamp(const char *path);

/* Returns a connection without a database, or NULL if there is no memory. */
sqlite3 *shim_new_connection(void);

#endif
