/* SPDX-License-Identifier: Apache-2.0 */
/* loop_read.h: reading a database from a thread that must not wait (engine/pager/no_wait.h). */
#ifndef SDB_INDEX_KV_READ_LOOP_READ_H
#define SDB_INDEX_KV_READ_LOOP_READ_H

#include <sdb/changes.h>
#include <sdb/db.h>

#include "engine/pager/held_reads.h"

/* Resets `no_wait` and sets it for this thread. Calls do not nest. */
void sdb__loop_read_begin(sdb_db *db, struct no_wait *no_wait, unsigned max_leaves);
/* Returns true if a read was refused since the call above. */
bool sdb__loop_read_end(void);

/* On another thread: sdb__held_fetch from the database's file. */
void sdb__loop_read_fetch(sdb_db *db, const sdb_allocator *allocator, struct held_read *list);

/* 0 unless a commit waits for the commit lock. Otherwise a number that changes with each commit. */
uint64_t sdb__commit_backlog(const sdb_db *db);

/*
 * sdb_changes_next_part without waiting. It fails with SDB_BUSY, and keeps its position, if it
 * needs the disk, or if more than `max_backlog` bytes of an owner's log are unread.
 */
sdb_status sdb__changes_next_cached(sdb_changes *c, uint64_t max_backlog, sdb_committed *out_part);

#endif
