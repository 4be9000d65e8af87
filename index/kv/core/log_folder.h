/* SPDX-License-Identifier: Apache-2.0 */
/* log_folder.h: where a database's log is, including one that release 0.1.0 left beside a link. */
#ifndef SDB_INDEX_KV_CORE_LOG_FOLDER_H
#define SDB_INDEX_KV_CORE_LOG_FOLDER_H

#include "engine/pager/superblock.h"

/*
 * Finds the folder of the log that continues `superblock`. `file` was opened by its resolved path,
 * and `given_path` is the name that the caller used. The result is the resolved path plus "-wal"
 * unless the log is beside another name of the same file. Free *out_folder with `allocator`.
 */
SDB_MUST_USE sdb_status sdb__log_folder_find(struct io *io, const sdb_allocator *allocator,
                                             const struct io_file *file, const char *given_path,
                                             const struct superblock *superblock,
                                             char **out_folder);

#endif
