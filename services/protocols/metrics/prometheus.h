/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prometheus.h: what remote write and remote read share.
 *
 * A message is Protocol Buffers in Snappy's block format. The samples are rows of one table, whose
 * tags are the metric's name and its other labels, as a JSON object in the order of their names.
 * SQL has no NaN, and Prometheus marks the end of a series with one, so `nan_bits` keeps those.
 * It also keeps the sign of -0, which a series table stores as 0.
 */
#ifndef SDB_SERVICES_PROTOCOLS_METRICS_PROMETHEUS_H
#define SDB_SERVICES_PROTOCOLS_METRICS_PROMETHEUS_H

#include "engine/text/protobuf_wire.h"
#include "services/protocols/metrics/metrics.h"

#define PROMETHEUS_NAME_LABEL "__name__"
#define PROMETHEUS_MS INT64_C(1000000)

/* The field numbers of prompb. */
enum { PROM_LABEL_NAME = 1, PROM_LABEL_VALUE = 2 };
enum { PROM_SAMPLE_VALUE = 1, PROM_SAMPLE_TIME = 2 };
enum { PROM_SERIES_LABEL = 1, PROM_SERIES_SAMPLE, PROM_SERIES_EXEMPLAR, PROM_SERIES_HISTOGRAM };

struct series_label {
    sdb_slice name, value;
};

struct prometheus_request {
    const char *table;
    sdb_slice message; /* decompressed, in the job's arena */
};

sdb_status sdb__prometheus_open(struct api_job *job, bool writes, struct prometheus_request *out);
sdb_status sdb__prometheus_has_table(struct api_job *job, const char *table, bool *out_has);
/* Sorts by name. */
void sdb__prometheus_sort_labels(struct series_label *labels, size_t count);
/* Returns SDB_INVALID. */
sdb_status sdb__prometheus_malformed(void);

#endif
