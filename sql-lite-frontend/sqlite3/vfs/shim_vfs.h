/* SPDX-License-Identifier: Apache-2.0 */
/* shim_vfs.h: the files of the built-in VFS, on which programs build their own. */
#ifndef SDB_SQLITE3_VFS_SHIM_VFS_H
#define SDB_SQLITE3_VFS_SHIM_VFS_H

#include "sql-lite-frontend/sqlite3/shim.h"
#include "sql-lite-frontend/sqlite3/vfs/abi_vfs.h"

struct unix_file {
    sqlite3_file base;
    int descriptor, lock;
};

/* True if it finds and opens files as the built-in VFS does. */
bool shim_vfs_is_builtin(const sqlite3_vfs *vfs);
/* The xOpen of the built-in VFS. */
int shim_vfs_open(sqlite3_vfs *vfs, const char *name, void *file, int flags, int *out_flags);
/* True if reads and writes of an open file go, unchanged, to the file at `path`. */
bool shim_vfs_is_plain_file(const sqlite3_file *file, const char *path);

/* Whether an open file of a program's VFS is a scratch database (vfs_scratch.c). */
bool shim_scratch_applies(const char *name, sqlite3_file *file);
/* Fails if the file has a writable copy that has not been written back. */
int shim_scratch_refuse_if_open(sqlite3 *db, sqlite3_vfs *vfs, const char *name);

#endif
