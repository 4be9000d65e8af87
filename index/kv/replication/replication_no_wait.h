/* SPDX-License-Identifier: Apache-2.0 */
/* replication_no_wait.h: replication for a thread that must not wait, such as an event loop. */
#ifndef SDB_INDEX_KV_REPLICATION_NO_WAIT_H
#define SDB_INDEX_KV_REPLICATION_NO_WAIT_H

#include <sdb/replication.h>

/*
 * sdb_replication_apply, unless that would wait for a lock or the disk. It then returns SDB_BUSY,
 * without a message, and has changed nothing. The thread must not have a struct no_wait set.
 */
SDB_MUST_USE sdb_status sdb__replication_try_apply(sdb_replication *replication,
                                                   sdb_position position, sdb_slice entry);

/*
 * Sets only `time_ms` and `label`, as of the last visible commit. Unlike sdb_replication_peek, it
 * is an ordinary read, and takes no lock. Returns SDB_NOTFOUND if the database is not replicated.
 */
SDB_MUST_USE sdb_status sdb__replication_read_stored(sdb_db *db, sdb_replication_info *out_info);

#endif
