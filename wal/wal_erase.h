/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_erase.h: the log's part of secure delete (index/kv/core/erasure.h).
 *
 * Only the thread that may trim the log calls these.
 */
#ifndef SDB_WAL_WAL_ERASE_H
#define SDB_WAL_WAL_ERASE_H

#include "wal/wal.h"

/*
 * Stops recycling segments: removes the spare ones, and zeroes what earlier records have left after
 * the end of the log. No append may run meanwhile.
 */
SDB_MUST_USE sdb_status sdb__wal_stop_reuse(struct wal *wal);
void sdb__wal_resume_reuse(struct wal *wal);

/* Tries again to remove the segments that a trim could not. A failure does not end the log. */
SDB_MUST_USE sdb_status sdb__wal_remove_trimmed(struct wal *wal);

/*
 * Durably zeroes the records before `lsn`, which is the start of a body or the end of the log. They
 * must be durable, and no superblock may need them. The log must have no archive.
 */
SDB_MUST_USE sdb_status sdb__wal_erase_before(struct wal *wal, uint64_t lsn);

#endif
