/* SPDX-License-Identifier: Apache-2.0 */
/* series_builtins.c: the access methods and SQL functions for time series. */
#include "sql-lite-frontend/models/series/series_functions.h"

const struct method *const sdb__methods_series[] = {
    &sdb__method_series, &sdb__method_series_rollup, &sdb__method_series_stat, NULL};

#define EDGE(word, step)                                                                           \
    {.name = (word), 2, 2, PURE, NULL, step, sdb__series_edge_finish, sizeof(struct edge_state)}
#define COUNTER(word, finish)                                                                      \
    {.name = (word), 2, 4, PURE, NULL, sdb__series_counter_step, finish,                           \
     sizeof(struct counter_state)}

const struct function sdb__functions_series[] = {
    {.name = "epoch_ns", 1, 1, PURE, sdb__series_epoch_ns},
    EDGE("first", sdb__series_first_step),
    COUNTER("increase", sdb__series_increase_finish),
    {.name = "interpolate", 1, 1, PURE_IN_RUN, sdb__series_fill_misused},
    EDGE("last", sdb__series_last_step),
    {.name = "locf", 1, 1, PURE_IN_RUN, sdb__series_fill_misused},
    COUNTER("rate", sdb__series_rate_finish),
    {.name = "series_compact", 0, 2, IMPURE, sdb__series_compact_table},
    {.name = "time_bucket", 2, 3, PURE, sdb__series_time_bucket},
    {.name = "time_bucket_gapfill", 2, 2, PURE, sdb__series_time_bucket_gapfill},
    {.name = "time_bucket_gapfill", 4, 4, PURE, sdb__series_time_bucket_gapfill},
    {.name = NULL}};
