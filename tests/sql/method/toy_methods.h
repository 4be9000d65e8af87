/* SPDX-License-Identifier: Apache-2.0 */
/*
 * toy_methods.h: two small access methods that exercise the whole interface.
 *
 * `bag` is a table (v, scale HIDDEN) of integers. It returns v * scale, sorts by rowid, finds a
 * rowid, and overloads twice(v). `tens` is an index on one integer. It finds the rows whose key has
 * the same tens digit as an equality's operand, so SQL has to check them again, and declares the
 * column `tens`. Both keep their rows in an extra keyspace and buffer TOY_BUFFER writes.
 */
#ifndef SDB_TESTS_SQL_METHOD_TOY_METHODS_H
#define SDB_TESTS_SQL_METHOD_TOY_METHODS_H

#include "sql-lite-frontend/method/method.h"

enum { TOY_BUFFER = 5 };

struct toy_counts {
    int open_instances, open_cursors, flushes;
    uint64_t rows_read, last_limit;
};
extern struct toy_counts toy_counts;

extern const struct method toy_bag, toy_tens;

#endif
