/* SPDX-License-Identifier: Apache-2.0 */
/*
 * optional_log.h: lets the file of an open database be copied without its log.
 *
 * After sdb_checkpoint, a flag in the superblock says that the file has every user commit, so an
 * open tolerates a missing log. The flag is durably cleared before the next user commit is logged.
 * Maintenance steps leave it set, since losing one changes no data.
 *
 * A commit clears the flag under commit_lock alone. That cannot race with a checkpoint's superblock
 * write, because a checkpoint clears the flag before its cut, and sets it again at its end.
 */
#ifndef SDB_INDEX_KV_OPTIONAL_LOG_H
#define SDB_INDEX_KV_OPTIONAL_LOG_H

#include "index/kv/core/database.h"

/* The caller holds commit_lock, and to set the flag also checkpoint_lock. */
static inline sdb_status db_set_log_optional(sdb_db *db, bool is_optional)
{
    sdb_status status;

    if (db->log_is_optional == is_optional) return SDB_OK;
    status = sdb__pager_set_log_optional(db->pager, is_optional);
    if (status == SDB_OK) db->log_is_optional = is_optional;
    return status == SDB_IO ? sdb__db_kill(db, status) : status;
}

#endif
