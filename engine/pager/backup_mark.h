/* SPDX-License-Identifier: Apache-2.0 */
/* backup_mark.h: whether a file is a backup, which needs a new history, or is being copied. */
#ifndef SDB_ENGINE_PAGER_BACKUP_MARK_H
#define SDB_ENGINE_PAGER_BACKUP_MARK_H

#include <stdbool.h>

struct pager;

/* True while a backup or a check holds sdb__pager_pin, so that checkpoints free no blocks. */
bool sdb__pager_is_pinned(struct pager *pager);

/* Sets `is_backup` in memory, for the next checkpoint to store. None may be running. */
void sdb__pager_mark_backup(struct pager *pager);
/* The same for a new random `database_id`. That checkpoint must end the log. */
void sdb__pager_renew_id(struct pager *pager);

#endif
