/* SPDX-License-Identifier: Apache-2.0 */
/*
 * typed_value.h: conversions between SQL values and the contents of sdb's own types.
 *
 * All fail with SDB_INVALID and a message that shows the value, or with SDB_NOMEM. Only
 * sdb__typed_cast accepts NULL. New text is allocated in `arena`.
 */
#ifndef SDB_SQL_TYPES_TYPED_VALUE_H
#define SDB_SQL_TYPES_TYPED_VALUE_H

#include "engine/base/decimal.h"
#include "engine/text/datetime.h"
#include "sql-lite-frontend/schema/strict.h"

/* A date or a timestamp, in the stored form or as people type it. An offset is applied. */
SDB_MUST_USE sdb_status sdb__datetime_from_value(const struct value *v, struct datetime *out);
/* A TIME, or the time of day of a timestamp. */
SDB_MUST_USE sdb_status sdb__time_from_value(const struct value *v, struct datetime *out);
/* `type` is DATE, TIME, TIMESTAMP or TIMESTAMPTZ. The parts that it lacks are dropped. */
SDB_MUST_USE sdb_status sdb__datetime_to_value(struct arena *arena, enum strict_type type,
                                               struct datetime t, struct value *out);
SDB_MUST_USE sdb_status sdb__interval_from_value(const struct value *v, struct interval *out);
SDB_MUST_USE sdb_status sdb__interval_to_value(struct arena *arena, struct interval span,
                                               struct value *out);
/* A real counts with its 15 printed digits. */
SDB_MUST_USE sdb_status sdb__decimal_from_value(struct arena *arena, const struct value *v,
                                                struct decimal *out);
SDB_MUST_USE sdb_status sdb__decimal_to_value(struct arena *arena, const struct decimal *d,
                                              struct value *out);

/*
 * Whether it is text that stands for a missing value, such as '', 'unknown' or '0000-00-00'. It has
 * no digit from 1 to 9, and is no word like 'today' that other databases read as a value.
 */
bool sdb__value_is_placeholder(const struct value *v);

/* Reports that a value does not convert. */
SDB_MUST_USE sdb_status sdb__fail_conversion(const struct value *v, struct strict to);
/* Whether some values of one type can be cast to the other. */
bool sdb__typed_can_cast(struct strict from, struct strict to);
/* The `::` operator. It rounds numbers, and leaves *v unchanged if it fails. */
SDB_MUST_USE sdb_status sdb__typed_cast(struct arena *arena, struct strict from, struct strict to,
                                        struct value *v);

/* ---- time_literal.c ----------------------------------------------------------------------- */

/*
 * Turns a text into the stored form of a STRICT TIMESTAMP. The year comes first, and leading zeros
 * are optional. With `allows_period`, 2024 and 2024-03 mean the start of that year or month.
 * SDB_END: it is not a time, and is unchanged.
 */
SDB_MUST_USE sdb_status sdb__time_literal_parse(struct arena *arena, bool allows_period,
                                                struct value *v);
/* Reads the same forms, without periods. */
bool sdb__time_literal_read(const struct value *v, struct datetime *out);
/* Whether it has such a form with an offset other than 0. If so, returns its fields as written. */
bool sdb__time_literal_has_offset(const struct value *v, struct datetime *out_written);

#endif
