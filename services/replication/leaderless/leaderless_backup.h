/* SPDX-License-Identifier: Apache-2.0 */
/* leaderless_backup.h: a leaderless group's part in `sdb cluster backup` and `restore`. */
#ifndef SDB_SERVICES_REPLICATION_LEADERLESS_LEADERLESS_BACKUP_H
#define SDB_SERVICES_REPLICATION_LEADERLESS_LEADERLESS_BACKUP_H

#include "services/replication/leaderless/leaderless.h"

struct api_job_type;

/* leaderless_backup.c */

extern const struct api_job_type sdb__leaderless_backup_job;

/* After the transport is open. Fails with SDB_NOMEM. */
sdb_status sdb__leaderless_backups_start(struct leaderless *service);
/* These two do nothing if that has not succeeded. */
void sdb__leaderless_backups_stop(struct leaderless *service);
void sdb__leaderless_backups_free(struct leaderless *service);

/* leaderless_merge.c: versioned_data.merge. */
sdb_status sdb__leaderless_merge(sdb_db *db, sdb_slice payload);

#endif
