/* SPDX-License-Identifier: Apache-2.0 */
/* file_rows.h: the rows of an sdb_reader as a table, for read_csv() and for sdb_import_table. */
#ifndef SDB_SQL_FILES_IMPORT_FILE_ROWS_H
#define SDB_SQL_FILES_IMPORT_FILE_ROWS_H

#include "engine/formats/tabular/read_ahead.h"
#include "sql-lite-frontend/batch/vector_source.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/parse/sql_text.h"

/* The `self` of an instance of these functions. */
struct file_table {
    struct instance *instance;
    sdb_reader *reader;     /* with final types, and without buffers */
    struct run preparation; /* which has only a deadline and a watch */
    sdb_status stop;        /* why that was cancelled */
    struct arena arena;
    struct strict *nested;  /* by column: its list or struct type, or STRICT_NONE */
};

/* Connects the readers of a scan to their statement. */
struct file_watch {
    struct run *run;
    sdb_status stop;        /* why reading was cancelled */
    atomic_bool has_failed; /* perhaps because the file has changed */
};

/* The progress callback of a reader on the connection's thread. */
int sdb__file_watch_poll(void *watch, uint64_t done, uint64_t total);
/* Turns a reader's status into the statement's, on any thread. */
SDB_MUST_USE sdb_status sdb__file_watch_status(struct file_watch *watch, sdb_status status);
void sdb__file_watch_done(struct file_watch *watch);

/* Converts a value of the reader to its column's list or struct type. */
SDB_MUST_USE sdb_status sdb__file_nest(const struct file_table *table, unsigned column,
                                       struct arena *arena, struct value *v);

/* A position in the batches of a reader. */
struct file_cursor {
    struct read_ahead *ahead;
    const struct row_batch *batch; /* NULL: none yet */
    unsigned at, width;
};

/* A row's rowid is its reader_position. */
SDB_MUST_USE sdb_status sdb__file_cursor_next(struct file_cursor *cursor, struct method_batch *out);
sdb_status sdb__file_rows_plan(struct instance *instance, struct method_path *path);

/* Whether the connection that reads or writes a file has an encrypted database open. */
bool sdb__file_is_for_encrypted(const sdb_sql *sql);
/* Sends the options' notices to the connection, and gives them its interrupt. */
void sdb__file_route_notices(sdb_sql *sql, sdb_import_options *options);

/* The `open` of these methods. */
sdb_status sdb__file_rows_open(struct instance *instance, bool is_new);
extern const struct method sdb__method_read_csv, sdb__method_read_json, sdb__method_read_geojson,
    sdb__method_read_xlsx, sdb__method_read_csv_auto, sdb__method_read_json_auto;
extern const struct vector_source sdb__file_vectors;

#endif
