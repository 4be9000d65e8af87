/* SPDX-License-Identifier: Apache-2.0 */
/* table_load.h: the state of one sdb_import_table. */
#ifndef SDB_SQL_FILES_IMPORT_TABLE_LOAD_H
#define SDB_SQL_FILES_IMPORT_TABLE_LOAD_H

#include "sql-lite-frontend/files/import/file_rows.h"
#include "sql-lite-frontend/method/import_hooks.h"

struct table_load {
    sdb_sql *sql;
    const char *path, *table, *engine;
    const struct copy *copy; /* COPY FROM, which needs a table and fills it by position */
    sdb_import_options options;
    struct arena arena;
    struct target target; /* the columns that an INSERT can set, if the table exists */
    /* The columns of the file, with their types in a new table. */
    const char **names, **types;
    unsigned count;
    bool is_positional; /* the file has no names, so `names` are the table's */
    bool is_view;       /* whose triggers do not count rows */
    bool is_standard;   /* the dialect of the table, also of a new one */
    bool may_alter;     /* columns may be added or widened */
    bool uses_vectors;  /* the table has an engine that may take them */
    sdb_reader *reader; /* NULL for Parquet */
    uint64_t rows_read, rows_inserted;
    const struct import_hooks *hooks; /* of the table's engine, if hook_state is set */
    void *hook_state;
};

#define LOAD_SAVEPOINT "sdb_import_table"

/* sdb_import_table, for a load whose members up to `copy` are set. */
SDB_MUST_USE sdb_status sdb__load_table(struct table_load *load, const sdb_import_options *options,
                                        sdb_import_result *out_result);
/* Runs a statement, and frees its text. */
SDB_MUST_USE sdb_status sdb__load_run(struct table_load *load, struct sql_text *text);
/* Starts the text of INSERT INTO table(names) SELECT * FROM. */
struct sql_text sdb__load_insert_text(const struct table_load *load);
/* Creates the table, or checks the file against it, and adds or widens columns (load_schema.c). */
SDB_MUST_USE sdb_status sdb__load_define(struct table_load *load);
/* Inserts the reader's rows, up to their end or until it must restart (load_rows.c). */
SDB_MUST_USE sdb_status sdb__load_rows(struct table_load *load);

#endif
