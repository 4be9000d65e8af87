/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sqlite_file.h: the committed pages of a SQLite 3 database (sqlite.org/fileformat2.html).
 *
 * A sidecar is the file's -wal or hot -journal. It holds the committed version of some pages, which
 * are read from there instead of from the main file. Nothing is written to either.
 */
#ifndef SDB_SQL_FILES_CONVERT_SQLITE_FILE_H
#define SDB_SQL_FILES_CONVERT_SQLITE_FILE_H

#include <stdbool.h>
#include <sys/stat.h>

#include "engine/base/mem.h"

enum { SQLITE_HEADER_BYTES = 100, SQLITE_PATH_MAX = 4096 };
enum { SQLITE_PENDING_BYTE = 0x40000000 }; /* the first of the bytes that SQLite locks */
enum sqlite_encoding { SQLITE_TEXT_UTF8 = 1, SQLITE_TEXT_UTF16LE, SQLITE_TEXT_UTF16BE };

struct sidecar_page {
    uint32_t number;
    uint32_t rank;   /* of two versions of a page, the higher rank counts */
    uint64_t offset; /* in the sidecar */
};

struct sqlite_file {
    const sdb_allocator *allocator;
    char path[SQLITE_PATH_MAX]; /* resolved */
    int fd, sidecar_fd, shm_fd; /* -1: not open */
    bool is_writable;           /* `fd` can take exclusive locks */
    bool has_live_writer;       /* another process is using the -journal, so it is not hot */
    struct stat about;          /* when it was locked */
    struct sidecar_page *sidecar; /* sorted by number */
    size_t sidecar_count, sidecar_capacity;
    bool has_sidecar;           /* it sets `page_size` and `page_count` */
    uint32_t page_size, usable_size, page_count;
    uint64_t pages_read;
    uint8_t header[SQLITE_HEADER_BYTES];
    enum sqlite_encoding encoding;
};

static inline uint32_t get_be16(const uint8_t *at)
{
    return (uint32_t)at[0] << 8 | at[1];
}

static inline uint32_t get_be32(const uint8_t *at)
{
    return get_be16(at) << 16 | get_be16(at + 2);
}

static inline bool is_sqlite_page_size(uint32_t size)
{
    return size >= 512 && size <= 65536 && !(size & (size - 1));
}

/* ---- sqlite_file.c ------------------------------------------------------------------------ */

/* Resolves the path and opens nothing. Call sdb__sqlite_close in any case. */
SDB_MUST_USE sdb_status sdb__sqlite_init(struct sqlite_file *file, const char *path);
/* `exclusive`: try to get a descriptor that can take exclusive locks. */
SDB_MUST_USE sdb_status sdb__sqlite_open(struct sqlite_file *file, bool exclusive);
/* Reads the sidecar and the header. The file must be locked. */
SDB_MUST_USE sdb_status sdb__sqlite_load(struct sqlite_file *file);
void sdb__sqlite_close(struct sqlite_file *file);

/* `out` has room for page_size bytes. */
SDB_MUST_USE sdb_status sdb__sqlite_page(struct sqlite_file *file, uint32_t number, uint8_t *out);
/* Returns SDB_CORRUPT with a message. `page` 0: the fault is not in one page. */
SDB_MUST_USE sdb_status sdb__sqlite_damaged(uint32_t page, const char *what);
/* SDB_END: the file ends before that. */
SDB_MUST_USE sdb_status sdb__sqlite_read(const struct sqlite_file *file, int fd, void *to,
                                         size_t size, uint64_t offset);
/* The file's path plus a suffix. sdb__sqlite_init has left room for SQLITE_SUFFIX_MAX bytes. */
enum { SQLITE_SUFFIX_MAX = 64 };
const char *sdb__sqlite_name(const struct sqlite_file *file, const char *suffix,
                             char out[SQLITE_PATH_MAX]);
/* Opens the regular file with that name for reading. *out_fd is -1 if there is none. */
SDB_MUST_USE sdb_status sdb__sqlite_open_beside(const struct sqlite_file *file, const char *suffix,
                                                int *out_fd);

/* ---- sqlite_journal.c --------------------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__sqlite_read_sidecar(struct sqlite_file *file);

/* ---- sqlite_locks.c ----------------------------------------------------------------------- */

/* Takes a reader's locks, which last until the file is closed. */
SDB_MUST_USE sdb_status sdb__sqlite_lock_shared(struct sqlite_file *file);
/* Locks everyone out. SDB_BUSY: another process has the file open. */
SDB_MUST_USE sdb_status sdb__sqlite_lock_exclusive(struct sqlite_file *file);
/* Unlocks and closes a descriptor, unless it is -1. A forked child may have a copy of it. */
void sdb__sqlite_close_locked(int fd);
/* SDB_BUSY if a process has the file open. */
SDB_MUST_USE sdb_status sdb__sqlite_check_unused(const struct sqlite_file *file);
/* SDB_BUSY if the file was written to or replaced since it was locked. */
SDB_MUST_USE sdb_status sdb__sqlite_check_unchanged(const struct sqlite_file *file);

#endif
