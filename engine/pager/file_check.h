/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_check.h: notices that another program has overwritten, replaced or deleted the file.
 *
 * Locks do not stop `cp backup app.sdb`. A writer that went on would acknowledge commits that no
 * recovery finds, and its next checkpoint would mix two databases in one file.
 */
#ifndef SDB_ENGINE_PAGER_FILE_CHECK_H
#define SDB_ENGINE_PAGER_FILE_CHECK_H

#include "engine/pager/pager.h"

/* The fields that identify a superblock. They are read without verifying its checksum. */
struct superblock_head {
    uint8_t database_id[16];
    uint64_t sequence, commit, log_id, written_ms;
};

/* SDB_OK, SDB_END if the slot has no superblock, or SDB_IO. It records no message. */
SDB_MUST_USE sdb_status sdb__superblock_peek(const struct io_file *file, unsigned slot,
                                             struct superblock_head *out_head);
/* Records that the file has been overwritten, and returns SDB_IO. */
sdb_status sdb__fail_overwritten(const char *path);

/* Turns the checks on, when the pager has become the only writer of its file. */
void sdb__pager_watch_file(struct pager *pager);
/*
 * SDB_IO, from then on, if the file has lost the pager's newest superblock, its last write or its
 * end. Any thread may call it. It takes map_lock, and makes two or three system calls.
 */
SDB_MUST_USE sdb_status sdb__pager_check_file(struct pager *pager);
/* The same at most once a millisecond, or 10 times a second with direct I/O, where it is slow. */
SDB_MUST_USE sdb_status sdb__pager_check_file_if_due(struct pager *pager);
/* Looks for another file at the path. Calls of this and of the next must not overlap. */
void sdb__pager_check_path(struct pager *pager);
/*
 * Looks for a deletion, with one system call, unless the last call was less than 20 us ago. Calls
 * `also` whenever it looks.
 */
void sdb__pager_check_links_after_pause(struct pager *pager, void (*also)(void *), void *context);
/* Whether the last checks have found the file deleted, or another file at its path. */
bool sdb__pager_has_lost_path(const struct pager *pager);

#endif
