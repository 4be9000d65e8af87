/* SPDX-License-Identifier: Apache-2.0 */
/* archive_restore.h: restoring and listing on any object store. */
#ifndef SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_RESTORE_H
#define SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_RESTORE_H

#include <sdb/archive.h>

#include "services/replication/archive/store/archive_bucket.h"

/*
 * What the superblock of a file that has exactly the commits up to `head` names as its last log.
 * A database without commits has no log, so the object stands in for it.
 */
static inline uint64_t archive_lineage(const struct archive_header *head)
{
    return head->end.log_id ? head->end.log_id : head->checksum;
}

SDB_MUST_USE sdb_status sdb__archive_restore(struct object_store *store, const char *path,
                                             const sdb_restore_options *options,
                                             sdb_restore_result *out_result);

typedef int (*archive_generation_fn)(void *context, const sdb_archive_generation *generation);
SDB_MUST_USE sdb_status sdb__archive_list(struct object_store *store, archive_generation_fn fn,
                                          void *context);

#endif
