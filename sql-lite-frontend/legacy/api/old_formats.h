/* SPDX-License-Identifier: Apache-2.0 */
/* old_formats.h: the table of the old formats of SQL tables that a migration ends. */
#ifndef SDB_SQL_LEGACY_API_OLD_FORMATS_H
#define SDB_SQL_LEGACY_API_OLD_FORMATS_H

#include <sdb/sql.h>
#include <stddef.h>

struct old_format {
    const char *name, *title; /* in JSON, and in text */
    const char *releases;     /* that wrote it */
    const char *reading;      /* what a query does until then */
    const char *migration;    /* what ends it */
};

/* The format with a number from 0, or NULL after the last. A set has the bit 1 << number. */
const struct old_format *sdb__old_format(size_t number);

typedef sdb_status (*pending_fn)(void *context, const char *table, unsigned pending);
/* Calls `fn` with the set of each table that has any. It reads only the schema. */
SDB_MUST_USE sdb_status sdb__old_formats_list(sdb_sql *sql, pending_fn fn, void *context);

#endif
