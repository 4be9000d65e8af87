/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/connection.h: less common calls on an SQL connection (sdb/sql.h), mainly for language
 * bindings. Like all calls on a connection, they are for one thread at a time.
 */
#ifndef SDB_CONNECTION_H
#define SDB_CONNECTION_H

#include <sdb/function.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- features ----------------------------------------------------------------------------- */

typedef enum sdb_feature {
    SDB_FEATURE_TRIGGERS,       /* off: only TEMP triggers fire */
    SDB_FEATURE_VIEWS,          /* off: only TEMP views can be read */
    SDB_FEATURE_SCHEMA_WRITES,  /* off: sqlite_schema is read-only despite PRAGMA writable_schema */
    SDB_FEATURE_TRUSTED_SCHEMA, /* off: stored SQL uses only innocuous functions and modules */
    SDB_FEATURE_QUOTED_STRINGS, /* off: "word" that names no column is an error, not a string */
    SDB_FEATURE_FILES,          /* off: COPY, read_csv and the other file functions are refused */
    SDB_FEATURE_COMMENTS,       /* off: a comment in a statement is a syntax error */
    SDB_FEATURE_FOREIGN_KEY_ACTIONS /* off: every foreign key acts as if it had NO ACTION */
} sdb_feature;

/*
 * Turns a feature on (`on` > 0) or off (0), or leaves it (< 0). Returns whether it is on now. All
 * are on by default, except SDB_FEATURE_FILES on a connection that is read-only or has an `attach`
 * callback. Prepared statements follow the change from their next run. PRAGMA trusted_schema is the
 * same setting as SDB_FEATURE_TRUSTED_SCHEMA.
 *
 * Without SDB_FEATURE_FILES, a read-only connection also refuses VACUUM INTO and ATTACH of a file,
 * unless it leaves those to its `attach` callback by never setting the feature. PRAGMA query_only
 * suspends the feature, unless the program has turned it on.
 */
SDB_API int sdb_sql_feature(sdb_sql *sql, sdb_feature feature, int on);

/* ---- SQL text ----------------------------------------------------------------------------- */

/*
 * sdb_stmt_prepare for text that comes from a database's schema, such as an argument of a virtual
 * table. Like a view, the statement cannot use direct-only functions or tables, and it follows
 * SDB_FEATURE_TRUSTED_SCHEMA.
 */
SDB_API SDB_MUST_USE sdb_status sdb_stmt_prepare_untrusted(sdb_sql *sql, const char *text,
                                                           size_t size, sdb_stmt **out_stmt,
                                                           size_t *out_size);

/* What must follow a text to complete its last statement. */
typedef enum sdb_missing {
    SDB_MISSING_NOTHING,
    SDB_MISSING_SEMICOLON,
    SDB_MISSING_END,              /* "END;", in a trigger */
    SDB_MISSING_SEMICOLON_AND_END /* "; END;" */
} sdb_missing;

typedef struct sdb_text_ending {
    sdb_missing missing;
    int is_blank;        /* it has only white space and comments, before any unterminated token */
    char unterminated;   /* the closing quote or ] that it lacks, / or - in a comment; or 0 */
    int64_t parentheses; /* opening minus closing ones, in the whole text */
} sdb_text_ending;

/* Describes how a text ends, by the rules of sdb_sql_is_whole. It does not check the syntax. */
SDB_API sdb_text_ending sdb_sql_ending(const char *text, size_t size);

/* ---- constraints -------------------------------------------------------------------------- */

typedef enum sdb_violation {
    SDB_VIOLATION_OTHER,       /* the message names the kind of constraint */
    SDB_VIOLATION_PRIMARY_KEY, /* a duplicate in a declared PRIMARY KEY */
    SDB_VIOLATION_ROWID,       /* a duplicate in a rowid that no column declares */
    SDB_VIOLATION_RAISE        /* RAISE in a trigger; the message is the trigger's own */
} sdb_violation;

/* The cause of the SDB_CONSTRAINT that sdb_stmt_step has just returned. Reading clears it. */
SDB_API sdb_violation sdb_sql_violation(sdb_sql *sql);

/* SDB_CONSTRAINT if the open transaction violates a deferred foreign key. Changes nothing. */
SDB_API SDB_MUST_USE sdb_status sdb_sql_check_foreign_keys(sdb_sql *sql);
/* Accepts the violations of deferred foreign keys so far, so that they do not fail the commit. */
SDB_API void sdb_sql_waive_foreign_keys(sdb_sql *sql);

/* ---- schema and databases ----------------------------------------------------------------- */

typedef struct sdb_column_facts {
    size_t size;           /* set to sizeof(sdb_column_facts) */
    const char *type;      /* as declared; NULL if there is none */
    const char *collation;
    int not_null, primary_key, autoincrement;
    const char *engine;    /* of the table, such as "column", if that assigns its rowids; or NULL */
} sdb_column_facts;

/*
 * Describes a column, or the rowid, of a table. `database` NULL searches all of them. `column` NULL
 * only tests that the table exists. The strings are valid until the schema changes.
 * SDB_NOTFOUND: there is no such table or column, or it is a view.
 */
SDB_API SDB_MUST_USE sdb_status sdb_sql_describe(sdb_sql *sql, const char *database,
                                                 const char *table, const char *column,
                                                 sdb_column_facts *facts);

/*
 * sdb_stmt_origin and sdb_stmt_declared by SQLite's rules: they see through a scalar subquery, take
 * the last arm of a nested compound, and spell the standard types in capitals.
 */
SDB_API sdb_origin sdb_stmt_sqlite_origin(const sdb_stmt *stmt, unsigned column);
SDB_API const char *sdb_stmt_sqlite_declared(const sdb_stmt *stmt, unsigned column);

/* Nonzero if the statement is PRAGMA application_id = N. Then *out_id is N. */
SDB_API int sdb_stmt_sets_application_id(const sdb_stmt *stmt, int32_t *out_id);

/*
 * Makes "main" or an attached database refer to another handle. The connection keeps its settings,
 * functions, statements and other databases. The old handle is closed as by DETACH, and the new one
 * will be; handles of "main" stay the caller's. If the call fails, nothing has changed.
 * SDB_BUSY: a transaction, a running statement or a blob is open. SDB_INVALID: no such database.
 */
SDB_API SDB_MUST_USE sdb_status sdb_sql_replace(sdb_sql *sql, const char *database, sdb_db *db);

/* ---- pointers and subtypes ---------------------------------------------------------------- */

/*
 * A pointer value carries an object from a binding or a function to another function. SQL sees it
 * as NULL and cannot forge one. It becomes a plain NULL when it is stored, sorted or grouped.
 * The sdb_pointer is borrowed: a bound one until it is rebound or the statement is freed, and a
 * returned one until the statement ends.
 */
typedef struct sdb_pointer {
    void *object;
    const char *type; /* names the type of the object; a receiver must check it */
} sdb_pointer;

SDB_API SDB_MUST_USE sdb_status sdb_stmt_bind_pointer(sdb_stmt *stmt, unsigned number,
                                                      const sdb_pointer *pointer);
SDB_API void sdb_give_pointer(sdb_call *call, const sdb_pointer *pointer);
/* These return NULL for any other value. */
SDB_API const sdb_pointer *sdb_arg_pointer(const sdb_call *call, unsigned arg);
SDB_API const sdb_pointer *sdb_stmt_pointer(const sdb_stmt *stmt, unsigned column);

/*
 * A subtype is a tag from 1 to 255 that a function puts on its result after sdb_give_*, for the
 * function that receives it. It is not stored. JSON text has the subtype 'J'; 0 means none.
 */
SDB_API void sdb_give_subtype(sdb_call *call, unsigned subtype);
SDB_API unsigned sdb_arg_subtype(const sdb_call *call, unsigned arg);
SDB_API unsigned sdb_stmt_subtype(const sdb_stmt *stmt, unsigned column);

/* Nonzero if the argument is a parameter of the statement. */
SDB_API int sdb_arg_is_parameter(const sdb_call *call, unsigned arg);

/* ---- parameters and aggregates ------------------------------------------------------------ */

/* Binds each parameter of `to` to its value in `from`. SDB_INVALID: their counts differ. */
SDB_API SDB_MUST_USE sdb_status sdb_stmt_copy_bindings(const sdb_stmt *from, sdb_stmt *to);
/* How often an aggregate's `step` has been called for this group; 0 for other functions. */
SDB_API uint64_t sdb_call_steps(const sdb_call *call);

#ifdef __cplusplus
}
#endif
#endif
