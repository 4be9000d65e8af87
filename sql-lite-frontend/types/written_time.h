/* SPDX-License-Identifier: Apache-2.0 */
/*
 * written_time.h: text that becomes a DATE, TIMESTAMP or TIME in the standard dialect.
 *
 * Those types have no time zone. As in DuckDB and PostgreSQL, they take the fields that are
 * written, and ignore an offset: '2024-01-31 23:30-02:00' is on January 31. All other conversions
 * of text go through UTC, so the offset is removed before them.
 */
#ifndef SDB_SQL_TYPES_WRITTEN_TIME_H
#define SDB_SQL_TYPES_WRITTEN_TIME_H

#include "sql-lite-frontend/schema/schema.h"
#include "sql-lite-frontend/types/typing.h"

/* Whether the column takes times so from a standard statement. Those of a series are instants. */
bool sdb__written_time_is_stored(const struct column *column, bool is_series);
/* If `to` is such a type, removes the offset from the text of a time. Other values stay. */
SDB_MUST_USE sdb_status sdb__written_time_value(struct arena *arena, struct strict to,
                                                struct value *v);
/* The same for the values of *at, which is about to be cast to `to`. */
void sdb__written_time_cast(struct parse *p, struct expr **at, struct strict to);
/* Gives the literal times among operands the type of the others, if that has no time zone. */
void sdb__written_time_literals(struct parse *p, struct expr **const *slots, size_t count);

#endif
