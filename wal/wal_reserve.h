/* SPDX-License-Identifier: Apache-2.0 */
/* wal_reserve.h: room in the log for a large body, made while others go on appending. */
#ifndef SDB_WAL_WAL_RESERVE_H
#define SDB_WAL_WAL_RESERVE_H

#include "wal/wal.h"

/*
 * Creates segments until about `size` bytes fit after the end of the log. Any thread. It fails like
 * sdb__wal_append, which creates whatever is still missing.
 */
SDB_MUST_USE sdb_status sdb__wal_reserve(struct wal *wal, uint64_t size);

#endif
