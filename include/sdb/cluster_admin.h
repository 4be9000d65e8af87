/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/cluster_admin.h: backup, restore and recovery of a whole cluster. It is part of
 * libsdb-server, and docs/cluster/operations.md is the manual.
 *
 *     sdb_cluster_backup(client, "s3://bucket/monday", NULL, NULL);
 *     sdb_cluster_restore("s3://bucket/monday", "new.sdb", NULL, NULL);
 *
 * A restore or a recovery creates the file `path` and the folder PATH-shards, for a server with
 * cluster.bootstrap. They appear only when they are complete and checked.
 *
 * Any thread may call these functions. `options` and `out_result` may be NULL. sdb/s3.h and
 * sdb/client.h list further errors.
 */
#ifndef SDB_CLUSTER_ADMIN_H
#define SDB_CLUSTER_ADMIN_H

#include <sdb/client.h>
#include <sdb/s3.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Zero in a field selects its default. Set `size` to sizeof(sdb_cluster_options). */
typedef struct sdb_cluster_options {
    size_t size;
    const sdb_s3_options *s3; /* default: the AWS_* variables */
    sdb_progress_fn progress; /* gets bytes; the total is 0 if it is unknown */
    void *context;
    uint64_t until_ms; /* to restore an archive: a Unix time; default: its end */
    int accepts_loss;  /* to recover despite lost groups, which become empty, or incomplete ones */
    /*
     * The key of an encrypted cluster. A backup needs none, but is authenticated if it has one. A
     * wrong or missing key, or one for a plain cluster, gives SDB_WRONG_KEY.
     */
    const sdb_encryption_key *encryption_key;
    /* To restore or recover: encrypts the new files with this key, and with a new data key. */
    const sdb_encryption_key *new_encryption_key;
} sdb_cluster_options;

typedef struct sdb_cluster_result {
    size_t size;      /* sizeof(sdb_cluster_result), set by the caller */
    uint64_t time_ms; /* the Unix time of the state; 0 after a recovery */
    uint64_t bytes;   /* of the backup, or read from the archive */
    unsigned groups, lost_groups;
    int is_leaderless; /* copy the restored file to every member, and do not bootstrap it */
    uint64_t incomplete_pairs; /* of groups in which one lacks its part of a transaction or move */
} sdb_cluster_result;

/*
 * Backs up the cluster or leaderless group of the client's server, which keeps serving. `target` is
 * a new file or s3://BUCKET/KEY. A cluster's backup has every write that was acknowledged before
 * the call, and of each transaction all or nothing. The client needs an admin token.
 *
 * SDB_EXISTS: the target exists. SDB_BUSY, SDB_CONFLICT: the cluster has changed, or a part of it
 * is unavailable; try again. After a failure there is no target.
 */
SDB_API SDB_MUST_USE sdb_status sdb_cluster_backup(sdb_client *client, const char *target,
                                                   const sdb_cluster_options *options,
                                                   sdb_cluster_result *out_result);

/*
 * Restores such a backup, or the archive of a cluster at s3://BUCKET/PREFIX. If the archive ends
 * before `until_ms`, the result has its end.
 *
 * SDB_EXISTS: `path` is in use. SDB_NOTFOUND: there is no source, or the archive does not cover the
 * time. SDB_CORRUPT: the source is damaged or incomplete.
 */
SDB_API SDB_MUST_USE sdb_status sdb_cluster_restore(const char *source, const char *path,
                                                    const sdb_cluster_options *options,
                                                    sdb_cluster_result *out_result);

/*
 * Gathers the newest copy of each group from the files of 1 to 32 stopped members, whose data it
 * does not change. The first survivor decides which cluster is meant.
 *
 * SDB_EXISTS: `path` is in use. SDB_BUSY: a survivor is running. SDB_NOTFOUND: none has a copy of
 * some group. SDB_CONFLICT: the copies have only a part of some transaction or move. `accepts_loss`
 * turns the last two into counts in the result. Without it, a survivor of another cluster that has
 * later commits is SDB_CONFLICT too.
 */
SDB_API SDB_MUST_USE sdb_status sdb_cluster_recover(const char *const *survivors, size_t count,
                                                    const char *path,
                                                    const sdb_cluster_options *options,
                                                    sdb_cluster_result *out_result);

/*
 * Makes the file of a cluster's member, or of a read replica, an ordinary database. It first
 * applies the commits that only the Raft log FILE-raft has, as after a crash, and then deletes that
 * folder. *out_commits, which may be NULL, is their number. FILE-shards is not changed.
 *
 * SDB_BUSY: a server has the file open. SDB_INVALID: the log belongs to another file.
 */
SDB_API SDB_MUST_USE sdb_status sdb_cluster_detach(sdb_db *db, uint64_t *out_commits);

#ifdef __cplusplus
}
#endif
#endif
