/* SPDX-License-Identifier: Apache-2.0 */
/*
 * session_table.h: a table of the database as changesets see it, read and written with SQL.
 *
 * Generated columns are left out. sqlite_stat1 counts as having the primary key (tbl, idx), and its
 * NULL in idx is an empty blob in a changeset. The rowid can be added as a first column.
 */
#ifndef SDB_SQLITE3_SESSION_SESSION_TABLE_H
#define SDB_SQLITE3_SESSION_SESSION_TABLE_H

#include "sql-lite-frontend/sqlite3/session/changeset.h"

enum { SESSION_STATEMENTS_MAX = 16 };

struct session_table {
    sqlite3 *db;
    const char *schema;               /* borrowed */
    struct change_table *header;      /* has no columns if the table does not exist */
    struct change_bytes names;        /* of those columns, each with its NUL */
    struct change_bytes is_generated; /* a byte for each of all columns */
    bool has_rowid;                   /* as its first column, which is_generated omits */
    struct change_bytes row;          /* read last; header->change.new has its fields */
    struct change_bytes shape;
    struct shaped_statement {
        struct change_bytes shape;
        sqlite3_stmt *stmt;
    } statements[SESSION_STATEMENTS_MAX];
    unsigned next_evicted;
};

/* Close it also after a failure. A zeroed one may be closed too. */
int shim_table_open(struct session_table *t, sqlite3 *db, const char *schema, const char *name);
/* Adds the rowid before any row is read, unless columns hide all of its names. */
int shim_table_add_rowid(struct session_table *t, bool is_key);
/* Does that if the table exists and has no primary key, so that the rowid takes its place. */
int shim_table_key_by_rowid(struct session_table *t);
void shim_table_close(struct session_table *t);
bool shim_table_has_key(const struct change_table *header);
/* The type that a value of a column has in a changeset. */
sdb_type shim_table_field_type(const struct change_table *header, size_t column, sdb_type type);

/* Reads the row that has the key of `record`, by the table's collations. */
int shim_table_find(struct session_table *t, const change_field *record, bool *out_found);
/* Reads the defaults of the columns from `first` on as a row. The others are NULL. */
int shim_table_read_defaults(struct session_table *t, size_t first);
/* Reads the first or next of all rows. */
int shim_table_next(struct session_table *t, bool *out_found);
/*
 * Makes a change. An update or delete needs a row with its key, and if `checks_old` with its other
 * old values too. A violated constraint is SQLITE_CONSTRAINT.
 */
int shim_table_write(struct session_table *t, const struct row_change *change, bool checks_old,
                     bool *out_found);

#endif
