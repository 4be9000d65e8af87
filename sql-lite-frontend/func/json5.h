/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json5.h: JSON as people write it (json5.org), as JSON: names without quotes, texts in single
 * ones, comments, a comma behind the last value, +1, .5, 5., 0x1F, Infinity.
 *
 * As in SQLite, Infinity is written 9e999, and NaN null; control characters may stand in texts.
 */
#ifndef SDB_SQL_JSON5_H
#define SDB_SQL_JSON5_H

#include "sql-lite-frontend/expr/function.h"

#define JSON5_GOOD SIZE_MAX

/*
 * Appends the text as JSON, without blanks. *out_wrong: the byte from which on it is none, or
 * JSON5_GOOD. SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__json5_read(const struct call *call, const uint8_t *text, size_t size,
                                        struct grown *out, size_t *out_wrong);

#endif
