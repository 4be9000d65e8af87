/* SPDX-License-Identifier: Apache-2.0 */
/* ddl.h: the statements that change the schema. */
#ifndef SDB_SQL_DDL_DDL_H
#define SDB_SQL_DDL_DDL_H

#include "sql-lite-frontend/exec/stmt_state.h"

struct resolver;

/* CREATE and DROP, in stmt->run.txns. */
SDB_MUST_USE sdb_status sdb__ddl_run(struct sdb_stmt *stmt);
/* OK: the name is free. END: it is not, and that does not matter. */
SDB_MUST_USE sdb_status sdb__ddl_judge_name(const struct sdb_sql *sql, const struct definition *d);
/*
 * Goes through a table for a statement that has a plan of its own. VERIFY: is each row in its
 * indexes as it should be? SDB_CORRUPT: no. WIDEN: writes each with all of its columns. `schema` is
 * what the transactions of `run` see.
 */
SDB_MUST_USE sdb_status sdb__ddl_pass_apart(const struct run *run, const struct schema *schema,
                                            enum statement_kind kind, const struct table *table);
/*
 * The same for stored results. SDB_CORRUPT: an index, or the generated columns if it is NULL, have
 * other results than the current release computes.
 */
SDB_MUST_USE sdb_status sdb__ddl_compare_results(const struct run *run, const struct table *table,
                                                 const struct index *index);
/* Enters all rows of a table into index `name`, which is new; or SHORTEN: has them without it. */
SDB_MUST_USE sdb_status sdb__ddl_pass(struct sdb_stmt *stmt, enum statement_kind kind,
                                      const char *name, int database, const char *table);
/* Do the rules of a table make sense, such as its CHECKs? SDB_INVALID: no. */
SDB_MUST_USE sdb_status sdb__ddl_judge_rules(struct sdb_stmt *stmt, int database,
                                             const char *table);
/*
 * Of a new column. SDB_INVALID: it is computed by something like random(); or its DEFAULT (…) names
 * a column, where a word alone is a text.
 */
SDB_MUST_USE sdb_status sdb__ddl_judge_column(struct sdb_sql *sql, const struct column *c);
/* Writes the entry of the table or index that `d` defines, with a new keyspace. */
SDB_MUST_USE sdb_status sdb__ddl_put_entry(struct sdb_stmt *stmt, const struct definition *d,
                                           const char *table);
/* Makes a table of the database's own, if it is not there: sqlite_sequence and the like. */
SDB_MUST_USE sdb_status sdb__ddl_own_table(struct sdb_stmt *stmt, int database, const char *name,
                                           const char *text);
/* Removes what such a table, if it is there, has of `name` in a column; NULL: all that it has. */
SDB_MUST_USE sdb_status sdb__ddl_forget(struct sdb_sql *sql, int database, const char *table,
                                        const char *column, const char *name);
/* Makes sqlite_sequence so. */
SDB_MUST_USE sdb_status sdb__ddl_sequences(struct sdb_stmt *stmt, int database);
/* The text that is kept of the CREATE that `p` has read, in its arena. */
SDB_MUST_USE sdb_status sdb__ddl_text(const struct parse *p, const char **out);
/* SDB_INVALID: such a view reads another database; a trigger of this table cannot have its time. */
SDB_MUST_USE sdb_status sdb__ddl_judge_view(const struct schema *schema, const struct parse *p);
SDB_MUST_USE sdb_status sdb__ddl_judge_time(const struct definition *d, const struct table *table);
/* Removes an entry of the schema; its keyspace, which may be NULL, goes behind the commit. */
SDB_MUST_USE sdb_status sdb__ddl_drop_entry(struct sdb_stmt *stmt, int database, uint32_t id,
                                            sdb_keyspace *keyspace);
/* An UPDATE or DELETE of sqlite_schema that is allowed (redefine.c); its `entries`; doing it. */
bool sdb__redefine_is_asked(const struct sdb_stmt *stmt);
struct op *sdb__redefine_plan(struct sdb_stmt *stmt, struct resolver *r);
SDB_MUST_USE sdb_status sdb__redefine_run(struct sdb_stmt *stmt);
/* ANALYZE (analyze.c). */
SDB_MUST_USE sdb_status sdb__analyze_run(struct sdb_stmt *stmt);
/* ALTER TABLE (alter.c). */
SDB_MUST_USE sdb_status sdb__alter_run(struct sdb_stmt *stmt);
/* PRAGMA dialect = … (ddl/dialect_setting.c). */
SDB_MUST_USE sdb_status sdb__dialect_set(struct sdb_sql *sql, int place, bool is_standard);

#endif
