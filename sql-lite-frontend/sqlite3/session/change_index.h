/* SPDX-License-Identifier: Apache-2.0 */
/*
 * change_index.h: at most one change for each row, found by table and primary key.
 *
 * Sessions, changegroups and rebasers keep their state in one. Tables and rows stay in the order of
 * their arrival. Keys are equal if their bytes are; the names of tables ignore case.
 */
#ifndef SDB_SQLITE3_SESSION_CHANGE_INDEX_H
#define SDB_SQLITE3_SESSION_CHANGE_INDEX_H

#include <sdb/table.h>

#include "sql-lite-frontend/sqlite3/session/changeset_iter.h"

struct indexed_row {
    struct indexed_row *next;
    uint8_t *change; /* encoded; NULL: it has none */
};

struct indexed_table {
    struct indexed_table *next;
    struct change_table *header; /* owned; NULL until the caller sets it */
    uint8_t *is_generated;       /* of a session, owned: see struct session_table */
    size_t all_columns;
    bool has_rowid;              /* of a session: see struct session_table */
    uint8_t *defaults;           /* of a changegroup, owned: a record; NULL until it is needed */
    size_t defaults_from;        /* the first column that it has a default for */
    struct indexed_row *rows, **rows_end;
    char name[];
};

/* Zero-initialize it. */
struct change_index {
    struct indexed_table *tables, *last_table;
    sdb_table *lookup;
    struct change_bytes scratch;
    size_t bytes; /* about how many it has allocated */
};

void shim_index_done(struct change_index *index);
/* If what these look for is missing, they add it if `adds`, and otherwise set *out to NULL. */
int shim_index_table(struct change_index *index, const char *name, bool adds,
                     struct indexed_table **out);
int shim_index_row(struct change_index *index, struct indexed_table *table,
                   const change_field *record, bool adds, struct indexed_row **out);
/* Replaces the row's change with one that may point into it, or with none (NULL). */
int shim_index_store(struct change_index *index, const struct indexed_table *table,
                     struct indexed_row *row, const struct row_change *change);

/* Returns what the row's change becomes, or NULL. It may modify both. `first` may be NULL. */
typedef const struct row_change *(*change_merge_fn)(const struct change_table *table,
                                                    struct row_change *first,
                                                    struct row_change *second);
/* Merges one change of a table that has its header. It may modify `change`. */
int shim_index_merge_change(struct change_index *index, struct indexed_table *table,
                            struct row_change *change, change_merge_fn merge);
/*
 * Merges all changes of an input, and ends the iterator. SQLITE_SCHEMA: a table has other columns
 * than before. SQLITE_ERROR: changesets and patchsets are mixed.
 */
int shim_index_merge(struct change_index *index, sqlite3_changeset_iter iter,
                     change_merge_fn merge);

#endif
