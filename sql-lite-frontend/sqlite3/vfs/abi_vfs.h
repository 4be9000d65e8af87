/* SPDX-License-Identifier: Apache-2.0 */
/* abi_vfs.h: the files of SQLite's VFS interface (sqlite.org/vfs.html). Layouts never change. */
#ifndef SDB_SQLITE3_VFS_ABI_VFS_H
#define SDB_SQLITE3_VFS_ABI_VFS_H

#include "sql-lite-frontend/sqlite3/abi.h"

enum { SQLITE_OPEN_DELETEONCLOSE = 8, SQLITE_OPEN_EXCLUSIVE = 0x10, SQLITE_OPEN_MAIN_DB = 0x100 };
enum { SQLITE_OPEN_SUPER_JOURNAL = 0x4000, SQLITE_SYNC_NORMAL = 2 };
enum { SQLITE_ACCESS_EXISTS, SQLITE_ACCESS_READWRITE, SQLITE_ACCESS_READ };
enum {
    SQLITE_LOCK_NONE, SQLITE_LOCK_SHARED, SQLITE_LOCK_RESERVED, SQLITE_LOCK_PENDING,
    SQLITE_LOCK_EXCLUSIVE
};
enum {
    SQLITE_IOERR_READ = SQLITE_IOERR | 1 << 8, SQLITE_IOERR_SHORT_READ = SQLITE_IOERR | 2 << 8,
    SQLITE_IOERR_WRITE = SQLITE_IOERR | 3 << 8, SQLITE_IOERR_FSYNC = SQLITE_IOERR | 4 << 8,
    SQLITE_IOERR_TRUNCATE = SQLITE_IOERR | 6 << 8, SQLITE_IOERR_FSTAT = SQLITE_IOERR | 7 << 8,
    SQLITE_IOERR_LOCK = SQLITE_IOERR | 15 << 8, SQLITE_IOERR_CLOSE = SQLITE_IOERR | 16 << 8
};

typedef struct sqlite3_io_methods {
    int iVersion;
    int (*xClose)(sqlite3_file *);
    int (*xRead)(sqlite3_file *, void *, int, sqlite3_int64);
    int (*xWrite)(sqlite3_file *, const void *, int, sqlite3_int64);
    int (*xTruncate)(sqlite3_file *, sqlite3_int64);
    int (*xSync)(sqlite3_file *, int);
    int (*xFileSize)(sqlite3_file *, sqlite3_int64 *);
    int (*xLock)(sqlite3_file *, int);
    int (*xUnlock)(sqlite3_file *, int);
    int (*xCheckReservedLock)(sqlite3_file *, int *);
    int (*xFileControl)(sqlite3_file *, int, void *);
    int (*xSectorSize)(sqlite3_file *);
    int (*xDeviceCharacteristics)(sqlite3_file *);
    /* Shared memory and mapping, of versions 2 and 3. Programs copy the struct at this size. */
    void (*later_versions[6])(void);
} sqlite3_io_methods;

struct sqlite3_file {
    const sqlite3_io_methods *pMethods;
};

#endif
