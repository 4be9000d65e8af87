/* SPDX-License-Identifier: Apache-2.0 */
/* metrics.h: the jobs behind the routes of the series service. */
#ifndef SDB_SERVICES_PROTOCOLS_METRICS_METRICS_H
#define SDB_SERVICES_PROTOCOLS_METRICS_METRICS_H

#include "services/core/api_job.h"
#include "services/core/metrics.h"

struct series_service {
    const sdb_allocator *allocator;
    struct metric dropped_exemplars;
};

extern const struct api_job_type sdb__influxql_job;
extern const struct api_job_type sdb__prometheus_write_job, sdb__prometheus_read_job;

/* SDB_DENIED if the request's token has a scope that does not allow this use of a table. */
static inline sdb_status metrics_check_scope(const struct api_job *job, sdb_slice table,
                                             bool writes)
{
    if (!job->request->credential.is_scoped) return SDB_OK;
    return sdb__scope_check(&job->connection->scope,
                            (struct scope_need){SCOPE_TABLE, table, .writes = writes});
}

/* Writes a name in double quotes, for SQL. */
void sdb__metrics_write_name(struct text_writer *sql, const char *name);
/* Prepares the text on the job's connection. */
sdb_status sdb__metrics_prepare(struct api_job *job, const struct text_writer *sql, sdb_stmt **out);
/* Binds a time in nanoseconds, which it limits to the range of a series table. */
sdb_status sdb__metrics_bind_time(sdb_stmt *stmt, unsigned number, int64_t time);

#endif
