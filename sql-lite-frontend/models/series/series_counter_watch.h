/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_counter_watch.h: detects that the samples of rate() or increase() may be of several
 * counters, in a source that declares no tags.
 *
 * The call gets the source's other columns. One that varies within a group may be a tag, unless its
 * values are numbers of which one has a fraction. Distinct integers prove nothing: they may be a
 * second counter, or several hosts with one sample each.
 */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_COUNTER_WATCH_H
#define SDB_SQL_MODELS_SERIES_SERIES_COUNTER_WATCH_H

#include "sql-lite-frontend/models/series/series_functions.h"

enum { WATCHED_COLUMNS_MAX = 490 }; /* a call has two arguments for each */

#define COUNTER_SUBQUERY_ADVICE "read from (SELECT DISTINCT tags, time, counter FROM ...)"

/* Adds a sample. `columns` has a name and a value for each of `count`. *watch starts as NULL. */
SDB_MUST_USE sdb_status sdb__counter_watch_add(const struct call *call,
                                               struct counter_watch **watch,
                                               const struct value *const *columns, unsigned count);
/* Fails if a column may be a tag. */
SDB_MUST_USE sdb_status sdb__counter_watch_check(const struct call *call,
                                                 const struct counter_watch *watch);

#endif
