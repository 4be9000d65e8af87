/* SPDX-License-Identifier: Apache-2.0 */
/* series_functions.h: the SQL functions for time series, for the table that lists them. */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_FUNCTIONS_H
#define SDB_SQL_MODELS_SERIES_SERIES_FUNCTIONS_H

#include "sql-lite-frontend/models/series/series_table.h"

#define SERIES_SCALAR(name)                                                                        \
    sdb_status name(const struct call *call, const struct value *const *args, unsigned count,      \
                    struct value *out)
#define SERIES_STEP(name)                                                                          \
    sdb_status name(const struct call *call, void *state, const struct value *const *args,         \
                    unsigned count)
#define SERIES_FINISH(name) sdb_status name(const struct call *call, void *state, struct value *out)

/* series_functions.c */
SERIES_SCALAR(sdb__series_time_bucket);
SERIES_SCALAR(sdb__series_time_bucket_gapfill);
SERIES_SCALAR(sdb__series_fill_misused); /* locf() and interpolate(), which are never called */
SERIES_SCALAR(sdb__series_epoch_ns);

/* series_compact.c */
SERIES_SCALAR(sdb__series_compact_table);

/* series_aggregates.c */
struct edge_state {
    struct kept_value value, time;
    int64_t instant; /* of `time`, if it is a timestamp */
    bool has_instant;
};

struct counter_state {
    struct counter_run *runs;
    size_t count, capacity;
    bool is_unsorted, has_window;
    int64_t window_start, window_end;
    struct counter_watch *watch; /* may be NULL */
};

SERIES_STEP(sdb__series_first_step);
SERIES_STEP(sdb__series_last_step);
SERIES_FINISH(sdb__series_edge_finish);
SERIES_STEP(sdb__series_counter_step);
SERIES_FINISH(sdb__series_increase_finish);
SERIES_FINISH(sdb__series_rate_finish);
/* These take the key of the series after the time (series_counter_keys.c). */
extern const struct function sdb__series_keyed_rate, sdb__series_keyed_increase;
/* These fail if the samples may be of several counters (series_counter_watch.h). */
extern const struct function sdb__series_watched_rate, sdb__series_watched_increase;

/* An aggregate that combines the summaries of a scan in place of a function of the rows. */
struct combiner {
    const char *replaces;
    bool of_time;  /* its argument is the time column; otherwise a metric */
    bool has_time; /* its second argument must be the time column */
    uint8_t wants; /* SUMMARY_ flags */
    struct function function;
};

/* Ends with one whose `replaces` is NULL. */
extern const struct combiner sdb__series_combiners[];
/* time_bucket() of a summary. */
extern const struct function sdb__series_summary_bucket;

#endif
