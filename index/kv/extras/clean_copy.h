/* SPDX-License-Identifier: Apache-2.0 */
/* clean_copy.h: copies of a database that have no deleted data, and only read their source. */
#ifndef SDB_INDEX_KV_EXTRAS_CLEAN_COPY_H
#define SDB_INDEX_KV_EXTRAS_CLEAN_COPY_H

#include <sdb/backup.h>

#include "index/kv/core/erasure.h"

struct clean_copy_options {
    open_models_fn open_models; /* is called on the copy, so that its models can be purged */
    sdb_progress_fn progress;   /* may be NULL */
    void *context;
};

/* See sdb_backup_clean and sdb_backup_to_memory. */
SDB_MUST_USE sdb_status sdb__clean_copy_to_file(sdb_db *db, const char *path,
                                                const struct clean_copy_options *options);
SDB_MUST_USE sdb_status sdb__clean_copy_to_memory(sdb_db *db, sdb_image_fn allocate, void *context,
                                                  const struct clean_copy_options *options);
/*
 * Opens a temporary copy whose keys and values have no deleted data. It is in the temporary folder
 * as far as that has room, and otherwise in memory. Close it with sdb_close, before `db`.
 */
SDB_MUST_USE sdb_status sdb__clean_copy_open(sdb_db *db, const struct clean_copy_options *options,
                                             sdb_db **out_copy);

#endif
