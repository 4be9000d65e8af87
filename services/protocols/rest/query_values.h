/* SPDX-License-Identifier: Apache-2.0 */
/*
 * query_values.h: SQL and Cypher values as JSON, in both directions.
 *
 * NULL, integers, reals and text are the JSON values of the same kind; a real always has a point or
 * an exponent. The rest is an object with one member:
 *
 *     {"base64":"AAE="}         a blob
 *     {"text_base64":"/w=="}    text that is not UTF-8
 *     {"integer":"123"}         an integer, for clients whose JSON numbers are doubles
 */
#ifndef SDB_SERVICES_PROTOCOLS_REST_QUERY_VALUES_H
#define SDB_SERVICES_PROTOCOLS_REST_QUERY_VALUES_H

#include <sdb/sql.h>

#include "engine/text/json.h"
#include "engine/text/text_writer.h"
#include "engine/value/value.h"

/* Text and bytes are allocated in the arena. true and false are 1 and 0. Fails with SDB_INVALID. */
sdb_status sdb__query_value_read(struct json json, struct arena *arena, struct value *out_value);
/* The bytes are allocated in the arena. Fails with SDB_INVALID. */
sdb_status sdb__query_decode_base64(sdb_slice text, struct arena *arena, sdb_slice *out_bytes);

/* With `tags_integers`, an integer that a double cannot hold exactly becomes an object. */
void sdb__query_integer_write(struct text_writer *out, int64_t value, bool tags_integers);
/* Writes a column of the current row. */
void sdb__query_value_write(struct text_writer *out, sdb_stmt *stmt, unsigned column,
                            bool tags_integers);

#endif
