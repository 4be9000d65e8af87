/* SPDX-License-Identifier: Apache-2.0 */
/*
 * standard_table.h: the type names and the numbered columns of the standard dialect.
 *
 * A SERIAL or identity column is the rowid of an AUTOINCREMENT table, whether or not it is the
 * primary key.
 *
 * A column of any table is standard if it is *marked*: the dialect comment stands between its name
 * and its type. The statement that adds the column writes the mark (ddl/column_types.h), so the
 * same type name in a definition of an earlier release keeps its meaning.
 */
#ifndef SDB_SQL_SCHEMA_STANDARD_TABLE_H
#define SDB_SQL_SCHEMA_STANDARD_TABLE_H

#include "sql-lite-frontend/schema/schema.h"

struct integer_range {
    const char *name;
    int64_t min, max;
};

/*
 * Returns a name of the same type that sdb__strict_find_alias() knows, or else `name`. *out_range
 * is NULL unless the type is an integer that does not have all 64-bit values.
 */
const char *sdb__standard_type_name(const char *name, const struct integer_range **out_range);
/* DuckDB's name of a type, or NULL if it is a BLOB or not known. `declared` may be NULL. */
const char *sdb__standard_name(struct strict type, const char *declared,
                               char buffer[STRICT_NAME_MAX]);
/* Gives a column its declared type. False: the rules of STRICT tables must decide. */
bool sdb__standard_column_define(struct column *column);
bool sdb__type_name_is_geography(const char *name);
/* Whether a declared type is geometry or geography, with or without a modifier. */
bool sdb__type_name_is_spatial(const char *name);
/* `column` was parsed from the text that `p` has. */
bool sdb__column_has_mark(const struct parse *p, const struct column_definition *column);
/* Whether a CREATE TABLE has a marked column, or is STRICT and has a spatial one. */
SDB_MUST_USE sdb_status sdb__has_later_column(const char *text, bool *out_has);
bool sdb__column_is_numbered(const struct column_definition *column);
bool sdb__type_is_serial(const char *type);
/* Makes the numbered column the rowid, if there is one. Call it before the keys are added. */
void sdb__standard_table_number(struct parse *p, struct table *table, const struct definition *d);
/* Refuses an ALTER TABLE that would have another meaning once it is part of the table's text. */
SDB_MUST_USE sdb_status sdb__standard_table_may_alter(const struct table *table,
                                                      const struct definition *alter);

#endif
