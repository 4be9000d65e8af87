/* SPDX-License-Identifier: Apache-2.0 */
/* log_folder.h: the names of a database's log folder, and the search for it. */
#ifndef SDB_INDEX_KV_CORE_LOG_FOLDER_H
#define SDB_INDEX_KV_CORE_LOG_FOLDER_H

#include "engine/pager/superblock.h"
#include "wal/wal.h"

/* The longest of the suffixes that a log folder adds to its database's path. */
#define LOG_SUFFIX_LONGEST "-sdblog4"

/*
 * Finds the folder of the log that continues `superblock`. `file` was opened by its resolved path,
 * and `given_path` is the name that the caller used. If there is no such log, the result names a
 * folder without it, which may not exist. Free *out_folder with `allocator`.
 */
SDB_MUST_USE sdb_status sdb__log_folder_find(struct io *io, const sdb_allocator *allocator,
                                             const struct io_file *file, const char *given_path,
                                             const struct superblock *superblock,
                                             char **out_folder);

/* False if a folder that sdb__log_folder_find has returned is a NAME-wal. */
bool sdb__log_folder_is_hidden(const char *folder);

/*
 * Replaces *folder with a name that has no log, unless it is a NAME-wal. A program that replaces
 * the file at `path` deletes only that name, so the others may have outlived their file.
 */
SDB_MUST_USE sdb_status sdb__log_folder_ignore_hidden(struct io *io, const sdb_allocator *allocator,
                                                      const char *path, char **folder);

/* Like sdb__io_resolve of a log folder. A NAME-wal that is no folder stands for the hidden log. */
SDB_MUST_USE sdb_status sdb__log_folder_resolve(struct io *io, const sdb_allocator *allocator,
                                                const char *given, char **out_folder);

/* Calls `fn` with each log folder beside the resolved `path`, until it returns other than OK. */
SDB_MUST_USE sdb_status sdb__log_folders_each(struct io *io, const char *path, io_name_fn fn,
                                              void *context);

/* SDB_EXISTS, with its name, if a log folder is beside `path` in the local file system. */
SDB_MUST_USE sdb_status sdb__log_folders_expect_none(struct io *io, const char *path);

/* SDB_OK if any log folder is beside the resolved `path`; otherwise SDB_NOTFOUND. */
SDB_MUST_USE sdb_status sdb__log_folders_exist(struct io *io, const char *path);

/*
 * Removes the logs beside `path`, whose file needs none. `flags` are those of sdb_open.
 * SDB_BUSY: a deleted file that is still open uses NAME-wal, which this handle would need.
 */
SDB_MUST_USE sdb_status sdb__log_folders_remove(struct io *io, const char *path, unsigned flags);

/* The id of a new log, which says whether it is hidden. `previous` is the last log's, or 0. */
uint64_t sdb__log_folder_new_id(unsigned flags, uint64_t previous);

/*
 * Like sdb__wal_begin, in the first folder that is available. Its name goes to `folder`, which is
 * options->folder and has room for `path` and LOG_SUFFIX_LONGEST.
 */
SDB_MUST_USE sdb_status sdb__log_folder_begin(const struct wal_options *options, const char *path,
                                              char *folder, struct wal **out_wal);

/* The first `kept` bytes of a folder's name, and then `suffix`. */
struct log_name {
    int kept;
    const char *suffix;
};

/* Where a missing log belongs, for a message. `folder` is from sdb__log_folder_find. */
struct log_name sdb__log_folder_expected(const struct io *io, const char *folder, uint64_t log_id);

#endif
