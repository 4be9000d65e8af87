/* SPDX-License-Identifier: Apache-2.0 */
/* backup_mark.h: marks a file that needs a new history, as a backup does. */
#ifndef SDB_ENGINE_PAGER_BACKUP_MARK_H
#define SDB_ENGINE_PAGER_BACKUP_MARK_H

struct pager;

/* Sets `is_backup` in memory, for the next checkpoint to store. None may be running. */
void sdb__pager_mark_backup(struct pager *pager);

#endif
