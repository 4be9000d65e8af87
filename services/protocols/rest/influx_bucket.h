/* SPDX-License-Identifier: Apache-2.0 */
/* influx_bucket.h: keeps the measurements of InfluxDB buckets in separate tables. */
#ifndef SDB_SERVICES_PROTOCOLS_REST_INFLUX_BUCKET_H
#define SDB_SERVICES_PROTOCOLS_REST_INFLUX_BUCKET_H

#include "services/core/api_job.h"

#define INFLUX_KEYSPACE "sdb/influx-buckets"

struct influx_bucket {
    struct api_job *job;
    sdb_keyspace *owners; /* NULL if the request names no bucket */
    const char *org, *name;
};

/* Reads the request's `org` and `bucket`. Call it before the transaction begins. */
sdb_status sdb__influx_bucket_open(struct api_job *job, struct influx_bucket *out);
/* The `choose_table` of a line_router. It claims the table in the job's transaction. */
sdb_status sdb__influx_bucket_table(void *bucket, sdb_slice *name);

#endif
