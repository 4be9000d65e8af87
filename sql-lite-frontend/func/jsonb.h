/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jsonb.h: JSON as SQLite keeps it in a BLOB (sqlite.org/jsonb.html), to read and to write.
 *
 * A value is a head and a body. The head's low four bits say what it is, the others the size of the
 * body, or, from 12 on, that 1, 2, 4 or 8 bytes with the size follow. Bodies are the text of
 * numbers and strings, and the values of arrays and objects.
 */
#ifndef SDB_SQL_JSONB_H
#define SDB_SQL_JSONB_H

#include "sql-lite-frontend/expr/function.h"

/* Does the first head say that a blob is a value? What is in it may be wrong. */
bool sdb__jsonb_looks_like(const void *data, size_t size);
/* Appends the JSON that a blob is. SDB_CORRUPT: it is none; no message. SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__jsonb_read(const struct call *call, const void *data, size_t size,
                                        struct grown *out);
/* Turns JSON, which has to be some, into a blob. SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__jsonb_write(const struct call *call, struct json piece,
                                         struct value *out);

#endif
