/* SPDX-License-Identifier: Apache-2.0 */
/* column_batch.h: rows of text that .import collects, to append them to a column table at once. */
#ifndef SDB_TOOLS_COMMANDS_MODELS_COLUMN_COLUMN_BATCH_H
#define SDB_TOOLS_COMMANDS_MODELS_COLUMN_COLUMN_BATCH_H

#include <stdbool.h>
#include <sdb/column.h>
#include <sdb/import.h>

struct column_batch;

/* Inserts one row the ordinary way, and reports its error. */
typedef void (*column_batch_fn)(void *context, const sdb_reader_row *row);

/*
 * NULL: the rows have to be inserted one by one, because the table is not a column table, a failed
 * INSERT into it could keep some rows, or memory is short. The names must outlive the batch.
 */
struct column_batch *column_batch_new(sdb_sql *sql, const char *schema, const char *table,
                                      unsigned columns, column_batch_fn insert_row, void *context);
/* Takes a row of text and NULLs. If a batch is refused, each of its rows goes to `insert_row`. */
void column_batch_add(struct column_batch *batch, const sdb_reader_row *row);
/* These two accept NULL. Freeing does not flush. */
void column_batch_flush(struct column_batch *batch);
void column_batch_free(struct column_batch *batch);

#endif
