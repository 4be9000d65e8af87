/* SPDX-License-Identifier: Apache-2.0 */
/* metrics.h: counters and gauges, in the text format of Prometheus. */
#ifndef SDB_SERVICES_CORE_METRICS_H
#define SDB_SERVICES_CORE_METRICS_H

#include <stdatomic.h>

#include "services/core/service.h"

enum metric_type { METRIC_COUNTER, METRIC_GAUGE };

/* A value that /metrics reports. The service owns the memory and keeps it until service.free. */
struct metric {
    const char *name; /* "sdb_SERVICE_...", and a counter ends in "_total" */
    const char *help;
    enum metric_type type;
    _Atomic int64_t value;
    struct metric *next; /* private */
};

/* Sets the value to 0. Call it in service.start, once that cannot fail. The strings are static. */
void sdb__metric_register(sdb_server *server, struct metric *metric, enum metric_type type,
                          const char *name, const char *help);

/* Any thread. */
static inline void metric_add(struct metric *metric, int64_t amount)
{
    atomic_fetch_add_explicit(&metric->value, amount, memory_order_relaxed);
}

/* For service.metrics: writes a metric that has one value. */
void sdb__metric_write(struct text_writer *out, enum metric_type type, const char *name,
                       const char *help, uint64_t value);

/* Writes the metrics that the core and the services keep in memory. */
void sdb__metrics_write_loop(sdb_server *server, struct text_writer *out);
/* On a reader: writes the others. */
void sdb__metrics_write_stored(sdb_server *server, struct text_writer *out);

#endif
