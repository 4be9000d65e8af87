/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/kinds.h: the kinds of data in a database, and the operations that cover all of them.
 *
 * Tables, keyspaces, queues, objects and the rest each register a kind. A program that copies a
 * database calls sdb_kinds_omitted to learn what its copy lacks.
 *
 * Calls that take a connection follow its rule of one thread at a time. They work in its open
 * transaction, or else in one of their own. `schema` is "main", an attached database, or NULL for
 * "main". Strings that a callback receives are valid until it returns.
 */
#ifndef SDB_KINDS_H
#define SDB_KINDS_H

#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef enum sdb_copy_format {
    SDB_COPY_BACKUP = 1 << 0,  /* sdb_backup, VACUUM INTO and sqlite3_serialize */
    SDB_COPY_LOGICAL = 1 << 1, /* sqlite3_backup, .dump and the binary dump */
    SDB_COPY_SQLITE = 1 << 2,  /* a file or a dump for SQLite */
    SDB_COPY_SYNC = 1 << 3     /* sdb/multileader.h */
} sdb_copy_format;

/* Static, and owned by the library. */
typedef struct sdb_kind {
    const char *name;   /* such as "queues" */
    unsigned formats;   /* each sdb_copy_format that holds all of it */
    const char *advice; /* how to copy it otherwise; NULL if it is part of another kind */
} sdb_kind;

/* Returns the registered kinds from index 0 on, and then NULL. */
SDB_API const sdb_kind *sdb_kind_at(size_t index);

/* The name of the kind that is stored in a keyspace. It is "tables" for all of SQL's. */
SDB_API const char *sdb_kind_of_keyspace(const char *keyspace_name);

/* Nonzero unless the keyspace holds a program's own keys and values. */
SDB_API int sdb_keyspace_is_internal(const char *keyspace_name);

/* The options that would create the keyspace as it is now. Set out_options->size first. */
SDB_API SDB_MUST_USE sdb_status sdb_keyspace_settings(sdb_keyspace *keyspace,
                                                      sdb_keyspace_options *out_options);

/* ---- virtual tables ----------------------------------------------------------------------- */

/* Each row of a query on the source is inserted into the new table. */
typedef struct sdb_copy_step {
    /* NULL for no step. %T is the qualified table; %N and %S are its name and schema as strings. */
    const char *select;
    const char *columns; /* the INSERT's list of columns, in parentheses, or "" */
    unsigned width;      /* the number of columns */
} sdb_copy_step;

/* How to fill a virtual table from one with the same definition. Static. */
typedef struct sdb_table_copy {
    const char *noun;             /* what to call the table */
    sdb_copy_step settings, rows; /* in this order */
    const char *sqlite_columns;   /* defines an ordinary table for `rows`; NULL if there is none */
    const char *sqlite_note;      /* describes that table */
} sdb_table_copy;

/*
 * Sets *out_copy for one of sdb's own modules, or to NULL for a program's. SDB_INVALID: the module
 * belongs to a feature that this build lacks, or has no such steps, as with FTS5 and R*Tree.
 */
SDB_API SDB_MUST_USE sdb_status sdb_kind_table_copy(const char *module,
                                                    const sdb_table_copy **out_copy);

/* ---- listing ------------------------------------------------------------------------------ */

/* Returns SDB_OK to go on, SDB_END to skip the rest of this kind, or an error to stop with. */
typedef sdb_status (*sdb_kind_item_fn)(void *context, const sdb_kind *kind, sdb_slice name);

/*
 * Lists the tables, queues, buckets and so on of one kind, or of all if `kind` is NULL. Finding
 * CRDTs scans the program's keyspaces. SDB_INVALID: there is no such kind or schema.
 */
SDB_API SDB_MUST_USE sdb_status sdb_kinds_list(sdb_sql *sql, const char *schema, const char *kind,
                                               sdb_kind_item_fn fn, void *context);

/* Receives one line for a person, without control characters. */
typedef void (*sdb_omission_fn)(void *context, const char *message);

/* Reports each kind that the database has and `format` cannot hold, and how to copy it. */
SDB_API SDB_MUST_USE sdb_status sdb_kinds_omitted(sdb_db *db, sdb_copy_format format,
                                                  sdb_omission_fn fn, void *context);

/* The same for a copy of one keyspace's entries, which lacks its Redis hashes, for example. */
SDB_API SDB_MUST_USE sdb_status sdb_keyspace_omitted(sdb_db *db, const char *keyspace_name,
                                                     sdb_omission_fn fn, void *context);

/*
 * SDB_INVALID if any copy would lack data: sharded keyspaces, object drives, or what
 * sdb_convert_open skipped.
 */
SDB_API SDB_MUST_USE sdb_status sdb_kinds_require_local(sdb_db *db);

/* Sets the callback that learns what VACUUM INTO left out, after it has passed that test. */
SDB_API void sdb_sql_on_omission(sdb_sql *sql, sdb_omission_fn fn, void *context);

/* ---- copying tables ----------------------------------------------------------------------- */

/*
 * Copies the schema of `from`, with its tables and indexes as they are stored, into the main
 * database of `to`. Both must have an open transaction; after a failure, roll back that of `to`.
 * SDB_EXISTS: `to` has a table other than sqlite_sequence, or a view.
 *
 * SDB_END: nothing was changed, and the caller must copy rows with SQL. That is so if the source is
 * "temp", has uncommitted changes, or stores results that may depend on a function or collation of
 * `to` or on an earlier release; or if `to` has a max_page_count or a lower format version.
 */
SDB_API SDB_MUST_USE sdb_status sdb_kinds_copy_tables(sdb_sql *from, const char *schema,
                                                      sdb_sql *to);

/* ---- copying what is not in tables -------------------------------------------------------- */

/*
 * Replaces all that the main database of `to` stores outside its tables with that of `from`. `to`
 * must have an open transaction; after a failure, roll it back. `omitted` may be NULL.
 * The server tokens of `to` stay if `from` has none.
 *
 * SDB_INVALID: either has sharded keyspaces or object drives. SDB_EXISTS: a keyspace of `to` has
 * the same name but another engine or compression, or is open as a graph or an index.
 */
SDB_API SDB_MUST_USE sdb_status sdb_kinds_copy(sdb_sql *from, const char *schema, sdb_sql *to,
                                               sdb_omission_fn omitted, void *context);

/*
 * Writes the same data as PRAGMA statements (docs/format/dump.md), one for each call of `write`,
 * which returns nonzero to stop with SDB_CANCELLED. A damaged keyspace is reported to `problem`,
 * the others are still written, and the result is SDB_CORRUPT.
 */
SDB_API SDB_MUST_USE sdb_status sdb_kinds_dump(sdb_sql *sql, const char *schema,
                                               int (*write)(void *context, sdb_slice statement),
                                               sdb_problem_fn problem, void *context);

/* ---- maintenance of the main database ----------------------------------------------------- */

/*
 * Verifies what sdb_check cannot: the records of each kind, and that indexes with an access method
 * or with results that may drift agree with their rows. Drift counts as a problem.
 * `skipped` learns of tables that need a function or tokenizer which the connection lacks.
 * SDB_CORRUPT: `problem` was called.
 */
SDB_API SDB_MUST_USE sdb_status sdb_kinds_check(sdb_sql *sql, sdb_problem_fn problem,
                                                sdb_omission_fn skipped, void *context);

/* Lets each kind merge its data, as VACUUM does before sdb_vacuum. Not in a transaction. */
SDB_API SDB_MUST_USE sdb_status sdb_kinds_vacuum(sdb_sql *sql);

/*
 * Erases what has been deleted from the database's files, whatever PRAGMA secure_delete says, and
 * makes a checkpoint. It may read every page. It fails only if the checkpoint does. If the erasure
 * is delayed or fails, the connection gets a warning (sdb/hook.h). Not in a transaction.
 */
SDB_API SDB_MUST_USE sdb_status sdb_kinds_erase(sdb_sql *sql);

/*
 * Deletes all data of one kind, in a transaction of its own. SDB_INVALID: a transaction is open,
 * or the kind must be removed in another way, which the message names.
 */
SDB_API SDB_MUST_USE sdb_status sdb_kind_drop(sdb_sql *sql, const char *kind);

#ifdef __cplusplus
}
#endif
#endif
