/* SPDX-License-Identifier: Apache-2.0 */
/* influx_bucket.h: keeps the measurements of InfluxDB buckets in separate tables. */
#ifndef SDB_SERVICES_PROTOCOLS_METRICS_INFLUX_BUCKET_H
#define SDB_SERVICES_PROTOCOLS_METRICS_INFLUX_BUCKET_H

#include "services/core/api_job.h"

#define INFLUX_KEYSPACE "sdb/influx-buckets"

struct influx_bucket {
    struct api_job *job;
    sdb_keyspace *owners; /* NULL if the request names no bucket */
    const char *org, *name;
    const char *database; /* of version 1: the name without the retention policy */
};

/* Reads `org` and `bucket`, or of version 1 `db` and `rp`. Call it before the transaction. */
sdb_status sdb__influx_bucket_open(struct api_job *job, bool is_version_1,
                                   struct influx_bucket *out);
/* A database of version 1 is a bucket, and DATABASE/POLICY with another policy than the default. */
sdb_status sdb__influx_bucket_name(struct arena *arena, const char *database, const char *policy,
                                   const char **out_name);
/* Reads a precision or an epoch. Version 1 has more names. */
sdb_status sdb__influx_time_unit(const char *parameter, const char *name, bool is_version_1,
                                 int64_t *out_unit_ns);
/* The `choose_table` of a line_router. It claims the table in the job's transaction. */
sdb_status sdb__influx_bucket_table(void *bucket, sdb_slice *name);

/* A claim. For a bucket that was only created, `table` and `measurement` are empty. */
struct influx_owner {
    const char *table, *bucket, *measurement, *org;
};

/* Calls `fn` for each claim, whose strings last during the call. `owners` may be NULL. */
sdb_status sdb__influx_each_owner(sdb_txn *txn, sdb_keyspace *owners,
                                  sdb_status (*fn)(void *context, const struct influx_owner *owner),
                                  void *context);
/* SDB_NOTFOUND unless the bucket's database was created, or the bucket has a table. */
sdb_status sdb__influx_require_database(const struct influx_bucket *bucket);
sdb_status sdb__influx_create_bucket(sdb_txn *txn, sdb_keyspace *owners, const char *name);
/* Removes the bucket's claims. The caller drops its tables. */
sdb_status sdb__influx_drop_bucket(sdb_txn *txn, sdb_keyspace *owners, const char *name);

#endif
