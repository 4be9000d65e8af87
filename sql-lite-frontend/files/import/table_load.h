/* SPDX-License-Identifier: Apache-2.0 */
/* table_load.h: the state of one sdb_import_table. */
#ifndef SDB_SQL_FILES_IMPORT_TABLE_LOAD_H
#define SDB_SQL_FILES_IMPORT_TABLE_LOAD_H

#include "sql-lite-frontend/files/import/file_rows.h"
#include "sql-lite-frontend/method/import_hooks.h"

struct loaded_column {
    bool is_varied;        /* its objects differ in their fields, so its type is only their shape */
    const char *code_test; /* of an undecided column: run after the load, if it is not NULL */
};

struct table_load {
    sdb_sql *sql;
    const char *path, *table, *engine;
    bool runs_in_standard;   /* the dialect of the statement, or else of the connection */
    const struct copy *copy; /* COPY FROM, which needs a table and fills it by position */
    sdb_import_options options;
    struct arena arena;
    struct target target; /* the columns that an INSERT can set, if the table exists */
    /* The columns of the file, with their types in a new table. */
    const char **names, **types;
    const char **sources; /* Parquet: the names in the file, which COPY replaces in `names` */
    unsigned count;
    struct loaded_column *columns;
    bool is_positional; /* the file has no names, so `names` are the table's */
    bool is_view;       /* whose triggers do not count rows */
    bool is_standard;   /* the dialect of the table, also of a new one */
    bool is_inferred;   /* an import has created the table, and chosen types that may change */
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
/* *out_number is -1 if there is no such column, or the table is a view or virtual. */
SDB_MUST_USE sdb_status sdb__load_find_column(const struct table_load *load, const char *name,
                                              struct table **out_table, int *out_number);
/* Gives the table's column for one of the file a type. `note` is "", or ends with a blank. */
SDB_MUST_USE sdb_status sdb__load_alter(struct table_load *load, unsigned column, const char *note,
                                        const char *type);
/* Inserts the reader's rows, up to their end or until it must restart (load_rows.c). */
SDB_MUST_USE sdb_status sdb__load_rows(struct table_load *load);

/* ---- load_undecided.c --------------------------------------------------------------------- */

/* Changes the description of a column of the table, if that was empty in the first file. */
SDB_MUST_USE sdb_status sdb__load_mark_undecided(struct table_load *load,
                                                 struct target_column *target);
/* Fits such a column and the file's cells to each other. */
SDB_MUST_USE sdb_status sdb__load_decide_column(struct table_load *load, unsigned column);
/* After the rows: makes a new DECIMAL column TEXT if it has both 1.1 and 1.10, as versions do. */
SDB_MUST_USE sdb_status sdb__load_separate_codes(struct table_load *load);

#endif
