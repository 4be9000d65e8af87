/* SPDX-License-Identifier: Apache-2.0 */
/* hive_path.h: the partition keys in a path such as sales/year=2024/part-1.csv. */
#ifndef SDB_ENGINE_FORMATS_TABULAR_HIVE_PATH_H
#define SDB_ENGINE_FORMATS_TABULAR_HIVE_PATH_H

#include "engine/formats/tabular/column_type.h"

struct hive_key {
    const char *name;
    const char *value; /* NULL for an SQL NULL */
};

/* Decodes the next folder named key=value into the arena, and moves *at past it; or SDB_END. */
SDB_MUST_USE sdb_status sdb__hive_next(struct arena *arena, const char **at, struct hive_key *out);
/* The sdb_reader_type of a key after one more value. It is TYPE_INFERRED while all are NULL. */
uint8_t sdb__hive_widen(uint8_t type, const char *value);
/* A text key with only such values, like month=01, is compared as a number in SQL. */
bool sdb__hive_is_two_digits(const char *value);

#endif
