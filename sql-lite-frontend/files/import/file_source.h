/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_source.h: table functions that read files: read_csv, read_json, read_parquet, FROM 'f.csv'.
 *
 * The columns of such a function depend on its arguments, which must therefore be literals. Each is
 * a built-in `struct method` with is_eponymous_only, and gets a new instance for every call that is
 * resolved. The resolver checks that the statement may read files and keeps its plan out of the
 * cache. An instance outlives its statement, until FILE_INSTANCES_MAX newer ones exist, so it
 * should hold little memory and no descriptor between scans.
 */
#ifndef SDB_SQL_FILES_IMPORT_FILE_SOURCE_H
#define SDB_SQL_FILES_IMPORT_FILE_SOURCE_H

#include "sql-lite-frontend/method/method.h"

enum { FILE_INSTANCES_MAX = 32 };

struct resolver;

/* ---- for the method's `open` -------------------------------------------------------------- */

/* The first argument, unquoted. SDB_INVALID: the instance is not a call in FROM. */
SDB_MUST_USE sdb_status sdb__file_path(const struct instance *instance, const char **out_path);
/*
 * Named argument `number`, from 0, as in read_csv('f', header=false); false after the last. The
 * name is in lower case. The value is unquoted text, with "1" and "0" for TRUE and FALSE.
 */
bool sdb__file_option(const struct instance *instance, unsigned number, const char **out_name,
                      const char **out_value);
/* Fills in a run that carries the interrupt and the time limit while the columns are found. */
void sdb__file_begin_preparation(struct sdb_sql *sql, struct run *out_run);
/*
 * Replaces sdb__method_declare. `text` is a CREATE TABLE ... STRICT, whose types the columns keep.
 * SDB_INVALID: a statement was planned for other columns, because the file has changed since.
 */
SDB_MUST_USE sdb_status sdb__file_declare(struct instance *instance, const char *text);

/* ---- for the resolver --------------------------------------------------------------------- */

/* Is this the name of such a function, which the program has not replaced? */
bool sdb__file_is_function(const struct sdb_sql *sql, const char *name);
extern const struct sql_feature sdb__feature_import;
/* Turns FROM 'f.csv' into a call. False: the name is not that of a data file. */
bool sdb__file_make_call(struct resolver *r, struct source *source);
/* The connected table for a call of such a function. NULL: r->p has failed. */
struct table *sdb__file_resolve(struct resolver *r, struct source *source);

/* ---- COPY --------------------------------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__copy_run(struct sdb_stmt *stmt);

#endif
