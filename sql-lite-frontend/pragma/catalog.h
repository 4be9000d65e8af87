/* SPDX-License-Identifier: Apache-2.0 */
/* catalog.h: the schema as rows: sqlite_schema, and what PRAGMA says of it. */
#ifndef SDB_SQL_CATALOG_H
#define SDB_SQL_CATALOG_H

#include "sql-lite-frontend/schema/schema.h"

/* VALUES with what a table of that name has, if it is one of a schema's own; otherwise NULL. */
struct select *sdb__catalog_schema(struct parse *p, const struct schema *schema, int database,
                                   const char *name);
/* What EXPLAIN gives: id, parent, notused, detail. */
enum { PLAN_WIDTH = 4 };
extern const char *const sdb__plan_names[PLAN_WIDTH];
struct plan_line;
struct select *sdb__catalog_plan(struct parse *p, const struct plan_line *lines, unsigned count);
/* VALUES with one value, or text. */
struct select *sdb__catalog_value(struct parse *p, const char *name, struct value value);
struct select *sdb__catalog_text(struct parse *p, const char *name, const char *text);
/* VALUES with what a PRAGMA answers; NULL: nothing. */
struct select *sdb__catalog_pragma(struct parse *p, const struct schema *schema,
                                   const struct statement *pragma);
/*
 * Is it pragma_foreign_key_check or another of the checks? In FROM they are queries, so that they
 * read in the statement's transaction. NULL: p has failed.
 */
bool sdb__catalog_is_check(const char *name);
struct select *sdb__catalog_check(struct parse *p, const struct schema *schema,
                                  const struct source *source);

struct row_function;
/* pragma_table_info(table) and the like, in FROM; NULL: there is none of that name. */
const struct row_function *sdb__catalog_function(const char *name);
/* The database that their `schema` argument names, as sdb__schema_database; NULL means any. */
struct run;
SDB_MUST_USE sdb_status sdb__catalog_place(const struct run *run, const struct value *argument,
                                           int *out_database);
/* Those of them that tell one setting: pragma_user_version (settings.c). */
const struct row_function *sdb__setting_function(const char *name);
/* The names of all pragmas, by numbers from 0; NULL: there are no more (settings.c). */
const char *sdb__pragma_name(int64_t number);

/* The argument of a PRAGMA as text; "" if it has none. */
const char *sdb__catalog_argument(const struct statement *pragma);
/* The query for one of the …_check pragmas. `table` "" and `place` NULL mean all. */
struct select *sdb__catalog_check_query(struct parse *p, const struct schema *schema,
                                        const char *pragma, const char *place, const char *table);
/*
 * A query for the rows that refer to nothing, in the table `name` or ("") in all: table, rowid,
 * parent, and the key's number in PRAGMA foreign_key_list. `database` may be DATABASE_ANY.
 */
struct select *sdb__foreign_key_check(struct parse *p, const struct schema *schema, int database,
                                      const char *name);
/* Whether the plan of a PRAGMA reads its answer when it runs, and so can run again (settings.c). */
bool sdb__pragma_plan_is_reusable(const struct statement *pragma);

/* Gives the resolved columns of sdb__catalog_schema their types, and hides the rowid. */
void sdb__catalog_declare(struct fact *columns);

#endif
