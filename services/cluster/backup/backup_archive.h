/* SPDX-License-Identifier: Apache-2.0 */
/* backup_archive.h: the two threads with which the leader of a cluster keeps its S3 archive. */
#ifndef SDB_SERVICES_CLUSTER_BACKUP_BACKUP_ARCHIVE_H
#define SDB_SERVICES_CLUSTER_BACKUP_BACKUP_ARCHIVE_H

#include "services/cluster/backup/backup_link.h"
#include "services/core/service.h"

struct cluster_archive;

/* The times are 0 while they are unknown. */
struct cluster_archive_status {
    uint64_t earliest_ms, latest_ms; /* the range that can be restored */
    uint64_t lag_ms;                 /* since the archive last had all commits; 0 on a follower */
    uint64_t increments, backups, errors; /* since the start */
    char error[512];                      /* why the work is failing now, or "" */
};

/* Reads the settings archive.*, and starts the threads. They send no request on a follower. */
sdb_status sdb__cluster_archive_start(sdb_server *server, struct backup_link *link,
                                      struct cluster_archive **out_archive);
/* Asks the threads to end. This and the next function accept NULL. */
void sdb__cluster_archive_stop(struct cluster_archive *archive);
/* After sdb__backup_link_stop: waits for the threads. */
void sdb__cluster_archive_join(struct cluster_archive *archive);
void sdb__cluster_archive_free(struct cluster_archive *archive);

/* Any thread may call the rest. */

void sdb__cluster_archive_stat(struct cluster_archive *archive,
                               struct cluster_archive_status *out_status);
/*
 * Waits a short while until the archive can restore all commits from before the first call with
 * this ticket, which is 0 at first. Returns whether it can.
 */
bool sdb__cluster_archive_await(struct cluster_archive *archive, uint64_t *ticket);

#endif
