/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_shipper.h: hooks for a higher layer that copies the log elsewhere while it is written.
 *
 * The database must have an archive folder, which then receives only log that has not been shipped
 * when the database is closed or recovered. While it is open, that log stays in place instead.
 */
#ifndef SDB_INDEX_KV_LOG_SHIPPER_H
#define SDB_INDEX_KV_LOG_SHIPPER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>
#include <sdb/db.h>

#define FOLDER_URL_PREFIX "file://"

/* Whether a destination is a local folder, and not in S3. */
static inline bool is_folder_url(const char *url)
{
    return strncmp(url, FOLDER_URL_PREFIX, strlen(FOLDER_URL_PREFIX)) == 0;
}

struct log_shipper {
    _Atomic uint64_t needed_lsn; /* the log is kept from here on; UINT64_MAX keeps none */
    const char *url;             /* of the destination, which the file remembers */
    /* Called before each commit, without the commit lock. It may wait, or refuse the commit. */
    sdb_status (*admit)(struct log_shipper *shipper, sdb_db *db);
    /* Replaces the body of sdb_close. It calls sdb__share_close, and then sdb__db_finish. */
    sdb_status (*close)(struct log_shipper *shipper);
};

/* True if there is a shipper, and it needs none of the log before `lsn`. */
static inline bool log_is_shipped(const struct log_shipper *shipper, uint64_t lsn)
{
    return shipper && atomic_load(&shipper->needed_lsn) >= lsn;
}

/* sdb_open with a shipper, which is borrowed until sdb__db_finish. */
SDB_MUST_USE sdb_status sdb__db_open_shipped(const char *path, const sdb_options *options,
                                             struct log_shipper *shipper, sdb_db **out_db);
/* The second half of sdb_close: stops the threads, writes a checkpoint and frees the handle. */
sdb_status sdb__db_finish(sdb_db *db);

#endif
