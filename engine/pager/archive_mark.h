/* SPDX-License-Identifier: Apache-2.0 */
/* archive_mark.h: changes the log archive that the superblock names. No checkpoint may run. */
#ifndef SDB_ENGINE_PAGER_ARCHIVE_MARK_H
#define SDB_ENGINE_PAGER_ARCHIVE_MARK_H

#include "engine/pager/superblock.h"

struct pager;

/* Sets it in memory, for the next superblock to store. */
void sdb__pager_set_archive(struct pager *pager, const struct archive_link *link);

/* Stores it durably in both slots, and changes nothing else. */
SDB_MUST_USE sdb_status sdb__pager_store_archive(struct pager *pager);

#endif
