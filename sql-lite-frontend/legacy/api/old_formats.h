/* SPDX-License-Identifier: Apache-2.0 */
/*
 * old_formats.h: the table of the old formats of SQL tables that a migration ends.
 *
 * docs/format/versions.md has the same rows, which a test compares, and those below SQL.
 */
#ifndef SDB_SQL_LEGACY_API_OLD_FORMATS_H
#define SDB_SQL_LEGACY_API_OLD_FORMATS_H

#include <stdbool.h>
#include <stddef.h>

struct schema;
struct table;

struct old_format {
    const char *name, *title; /* in JSON, and in text */
    const char *releases;     /* that wrote it */
    const char *reading;      /* what a query does with it */
    const char *migration;    /* what ends it */
    /* Whether a table of a whole schema, or one of its indexes, may have it. It reads no row. */
    bool (*is_in_table)(const struct schema *schema, const struct table *table);
};

/* The format with a number from 0, or NULL after the last. A set has the bit 1 << number. */
const struct old_format *sdb__old_format(size_t number);

#endif
