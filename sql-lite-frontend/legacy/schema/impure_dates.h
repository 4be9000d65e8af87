/* SPDX-License-Identifier: Apache-2.0 */
/*
 * impure_dates.h: stored definitions in which SQLite's date functions may read the clock or the
 * process's time zone.
 *
 * In an index, a generated column or a CHECK, such a call is an error (dml/date_guard.h). Releases
 * up to 0.6.0 allowed most of them, and their tables must stay writable. So the error applies only
 * to an entry with the mark `has_pure_dates`. Every new entry has it, except in a dump.
 *
 * An unmarked index that may read the zone has `reads_zone`. It is maintained, but never read.
 */
#ifndef SDB_SQL_LEGACY_SCHEMA_IMPURE_DATES_H
#define SDB_SQL_LEGACY_SCHEMA_IMPURE_DATES_H

#include "sql-lite-frontend/schema/schema.h"

/* The position of a date function's time value among its arguments. -1: it is no such function. */
int sdb__date_time_position(const char *name, size_t size);
/* Whether a time value stands for the current time. */
bool sdb__date_is_now(const struct value *time);
/* Whether a modifier is 'localtime' or 'utc'. */
bool sdb__date_is_zone(const struct value *modifier);

/* Whether a table or index calls a date function outside a DEFAULT. Only then is it marked. */
bool sdb__entry_calls_date(const struct entry *entry);
/* Whether a modifier in `x`, which may be NULL or unresolved, is or can become a zone's. */
bool sdb__expr_may_read_zone(struct expr *x);
/* The same for its keys and its WHERE. */
bool sdb__index_may_read_zone(const struct index *index);

#endif
