/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_convert.h: turns the raw values of a leaf into SQL values.
 *
 * A raw value is a struct value of which only `i`, or `data` and `size`, are set. `i` holds the
 * bits of a boolean, an integer or a float; 32 bits are sign-extended.
 */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_CONVERT_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_CONVERT_H

#include "engine/formats/parquet/parquet_file.h"

/* New text goes to `texts`. SDB_CORRUPT: the value is not one of its type. */
SDB_MUST_USE sdb_status sdb__parquet_convert(const struct parquet_type *type, struct arena *texts,
                                             struct value *v);

/* The STRICT type of those values, or for NULL that of a nested column. */
enum { PARQUET_TYPE_NAME_SIZE = sizeof "DECIMAL(100, 100)" };
void sdb__parquet_type_name(const struct parquet_type *type, char out[PARQUET_TYPE_NAME_SIZE]);

/* As RFC 3629 defines it. */
bool sdb__parquet_is_utf8(const void *data, size_t size);

#endif
