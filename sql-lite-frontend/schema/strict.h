/* SPDX-License-Identifier: Apache-2.0 */
/*
 * strict.h: the types of STRICT tables: SQLite's, and those that its users write beside theirs.
 *
 *     BOOLEAN    0 or 1, which TRUE and FALSE are
 *     DATE       text: 2026-12-23
 *     TIMESTAMP  text: 2026-12-23 07:30:00, with a point and digits behind it or without; a T
 *                between date and time becomes a blank, and seconds that are missing are 00;
 *                a date alone is its midnight; with Z or +02:00 behind it, it becomes UTC
 *     TIMESTAMPTZ  text: a TIMESTAMP in UTC without trailing zeros in the fraction, then +00
 *     TIME       text: 07:30:00, with a fraction likewise
 *     INTERVAL   text: 1 year 2 months 3 days 04:05:06, compared by its length (ordered.h)
 *     DECIMAL(p, s)  text: 12.50, a number of up to p digits, exactly s of them behind the point;
 *                without (p, s) as it is written. It is compared as a number (ordered.h), and
 *                never rounded: what has other digits behind those is refused
 *     JSON       text, by which export knows nested values; it is not validated
 *     UUID       text, as sdb_uuid_text writes it; 16 bytes become that
 *
 * What is stored has the order of what is meant: as text, or by its collation.
 */
#ifndef SDB_SQL_STRICT_H
#define SDB_SQL_STRICT_H

#include "engine/text/datetime.h"
#include "engine/value/value.h"
#include "sql-lite-frontend/parse/sql_type.h"

#define STRICT_TYPE_NAMES                                                                          \
    "INT, INTEGER, REAL, TEXT, BLOB, ANY, BOOLEAN, DATE, TIME, TIMESTAMP, TIMESTAMPTZ, INTERVAL, " \
    "DECIMAL, JSON and UUID"

/* False: there is no such type. */
bool sdb__strict_find(const char *name, struct strict *out);
/* Also accepts the names that a cast may use, such as BIGINT and VARCHAR(10). */
bool sdb__strict_find_alias(const char *name, struct strict *out);
const char *sdb__strict_base_name(struct strict type);
/* The name, with the digits of a DECIMAL in `buffer`. It is empty for STRICT_NONE. */
const char *sdb__strict_name(struct strict type, char buffer[STRICT_NAME_MAX]);
enum affinity sdb__strict_affinity(struct strict type);
enum ordered_text sdb__strict_collation(struct strict type);

/* The collation of a stored TIMESTAMP. Those for plain text do not tell its values apart. */
static inline enum ordered_text time_collation(unsigned declared)
{
    return declared <= ORDERED_RTRIM ? ORDERED_TIMESTAMP : (enum ordered_text)declared;
}

/*
 * Has a value, which has met the type's affinity, be as the type stores it. END: it is none of that
 * type. SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__strict_take(struct strict type, struct arena *arena, struct value *v);
/* The canonical text of a DATE, TIME, TIMESTAMP or TIMESTAMPTZ that is in range. SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__strict_write_time(struct arena *arena, enum strict_type type,
                                               struct datetime t, struct value *out);
/* Days from 1970-01-01 to the date with which a DATE or a TIMESTAMP begins. */
int32_t sdb__strict_days(const uint8_t *text);
/* Seconds from midnight to the time of a TIMESTAMP. */
int32_t sdb__strict_seconds(const uint8_t *text);

#endif
