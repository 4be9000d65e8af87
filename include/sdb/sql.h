/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/sql.h: SQL over a database (sdb/db.h), in SQLite's dialect.
 *
 *     sdb_sql_open(db, NULL, &sql);
 *     sdb_sql_exec(sql, "CREATE TABLE users(id INTEGER PRIMARY KEY, name TEXT)", NULL, NULL);
 *     sdb_stmt_prepare(sql, "INSERT INTO users(name) VALUES(?)", SDB_SQL_WHOLE, &stmt, NULL);
 *     sdb_stmt_bind_text(stmt, 1, "ann", 3);
 *     while ((status = sdb_stmt_step(stmt)) == SDB_OK) use(sdb_stmt_int(stmt, 0));
 *
 * Caveats first.
 *   - A connection is for one thread at a time; each thread may have one of its own, on one
 *     database. Writers do not wait for each other: a statement that meets another's change is run
 *     again, and a transaction that does answers SDB_CONFLICT when it is committed. Where one of
 *     them defines something of the table, a statement may answer so before: roll back then.
 *   - Tables are in keyspaces of their own ("sql/…"), and share transactions, backups and snapshots
 *     with all others: sdb_sql_txn is the transaction that BEGIN began. Write to those keyspaces by
 *     SQL only.
 *   - Foreign keys are kept after PRAGMA foreign_keys = ON, which is off at first, as in SQLite.
 *   - Commits are as durable as the database's options say, until PRAGMA synchronous chooses
 *     for a connection: OFF is SDB_DURABILITY_NONE, NORMAL is GROUP, FULL and EXTRA are FULL.
 *   - Temporary tables are in memory. ATTACH adds databases to a connection; a transaction that
 *     changes several is committed in all of them or in none, but for a crash in between.
 *     A write-protected file is attached read-only, and so is a copy of a SQLite file.
 *   - After fork(), the child cannot use a connection whose main or attached database is a file.
 *     Preparing, binding, stepping, blobs and Arrow streams return SDB_INVALID. Resetting, freeing
 *     and closing succeed, change no file and free no memory. See sdb_is_inherited.
 *   - What is not there yet: docs/sql.md has the list.
 */
#ifndef SDB_SQL_H
#define SDB_SQL_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A connection. From sdb_sql_open; ended by sdb_sql_close. */
typedef struct sdb_sql sdb_sql;
/* A prepared statement. From sdb_stmt_prepare; ended by sdb_stmt_free, before its connection is. */
typedef struct sdb_stmt sdb_stmt;

/* Zero in any field means its default. Begin with SDB_SQL_OPTIONS_INIT. */
typedef struct sdb_sql_options {
    size_t size;           /* sizeof(sdb_sql_options) */
    /*
     * That a statement may sort, group and join in; default 1 GiB. Most of what needs more than
     * half of it goes on in free space of the database file (docs/sql.md); the rest may fail:
     * SDB_LIMIT.
     */
    uint64_t memory_bytes;
    uint64_t time_ms;      /* that it may take in all its steps: SDB_TIMEOUT; default: any */
    /*
     * How ATTACH opens a database, and DETACH closes it: for programs that have several handles of
     * their own. `path` is what ATTACH was told. Default: sdb_open, sdb_close. One needs the other.
     * VACUUM INTO opens and closes its file so, too; the copy takes the place of that handle's
     * file, if nothing was ever committed to it and nobody has it open any more.
     */
    sdb_status (*attach)(void *context, const char *path, sdb_db **out_db);
    void (*detach)(void *context, sdb_db *db);
    void *context;
    uint64_t file_bytes; /* of the file that may be taken for that; default 64 GiB */
    /*
     * For queries and changes that were freed, whose texts come again and again: preparing takes
     * them as they are. Default 1 MiB; 1: none is kept.
     */
    uint64_t plan_bytes;
    /*
     * For programs that have their writers wait for each other, as sdb does not: it is told what
     * PRAGMA busy_timeout sets (-1: nothing), with `context`, and answers what holds. Default: 0.
     */
    int (*busy_timeout)(void *context, int ms);
    /*
     * A scan or join that has worked as long as it takes to read so many rows in order is gone on
     * with by scan_threads (sdb/db.h), each of which is given that much at a time; default 4096.
     * Where its reader may stop early, it has to have worked four times as long.
     */
    uint64_t morsel_rows;
    /*
     * Asked, with `context`, of a database that `attach` has just opened. Not 0: this connection
     * may only read it, whatever others do with its handle. Default: as the handle was opened.
     */
    int (*reads_only)(void *context, const sdb_db *db);
    int asks_about_main; /* nonzero: `reads_only` is asked about the main database too */
    const char *compatibility; /* reserved: leave it NULL */
} sdb_sql_options;

#ifdef __cplusplus
#define SDB_SQL_OPTIONS_INIT                                                                     \
    sdb_sql_options{sizeof(sdb_sql_options), 0, 0, nullptr, nullptr, nullptr, 0, 0, nullptr, 0,  \
                    nullptr, 0, nullptr}
#else
#define SDB_SQL_OPTIONS_INIT ((sdb_sql_options){.size = sizeof(sdb_sql_options)})
#endif

#define SDB_SQL_DIALECT "3.54.1" /* the version of SQLite that it speaks as */
#define SDB_SQL_SOURCE "sdb" /* what sqlite_source_id() gives: none of SQLite's */
#define SDB_SQL_WHOLE SIZE_MAX /* as the size of a text: up to its NUL */

/* options NULL: defaults. *out_sql is owned: sdb_sql_close, before sdb_close. */
SDB_API SDB_MUST_USE sdb_status sdb_sql_open(sdb_db *db, const sdb_sql_options *options,
                                             sdb_sql **out_sql);
/* Rolls back any transaction. Free its statements and close its blobs first. NULL is allowed. */
SDB_API void sdb_sql_close(sdb_sql *sql);

/*
 * Called for each row, with its statement, whose values are good until it returns. Not 0: no more
 * of them, SDB_CANCELLED.
 */
typedef int (*sdb_row_fn)(void *context, sdb_stmt *stmt);
/*
 * Runs all statements of a text, up to the first that fails. fn may be NULL, except for a query
 * that returns the messages it takes. The message of the row at which fn aborts goes back.
 */
SDB_API SDB_MUST_USE sdb_status sdb_sql_exec(sdb_sql *sql, const char *text, sdb_row_fn fn,
                                             void *context);

/*
 * sdb_sql_exec and sdb_stmt_prepare read their text in the dialect that PRAGMA dialect has stored
 * in the main database. These two read it in SQLite's dialect, for a program or library whose SQL
 * must work on every file. A dialect comment in the text overrides both (docs/sql-dialect.md).
 */
SDB_API SDB_MUST_USE sdb_status sdb_sql_exec_sqlite(sdb_sql *sql, const char *text, sdb_row_fn fn,
                                                    void *context);
SDB_API SDB_MUST_USE sdb_status sdb_stmt_prepare_sqlite(sdb_sql *sql, const char *text, size_t size,
                                                        sdb_stmt **out_stmt, size_t *out_size);
/* Returns 1 if the statement was read in the standard dialect, and otherwise 0. */
SDB_API int sdb_stmt_is_standard(const sdb_stmt *stmt);

/*
 * Returns the transaction that BEGIN or SAVEPOINT began, or NULL if none is open. Pass it to calls
 * on keys, queues and other models. The connection owns it. On it, sdb_txn_commit, sdb_txn_prepare,
 * sdb_txn_abort and savepoints act as their SQL statements do, unless one is running (docs/api.md).
 */
SDB_API sdb_txn *sdb_sql_txn(const sdb_sql *sql);
/* Rows that the last INSERT, UPDATE or DELETE changed; and all since the connection was opened. */
SDB_API int64_t sdb_sql_changes(const sdb_sql *sql);
SDB_API int64_t sdb_sql_total_changes(const sdb_sql *sql);
/* The number of the row that was inserted last; 0: none was. */
SDB_API int64_t sdb_sql_last_rowid(const sdb_sql *sql);
/* Has that, and last_insert_rowid(), give another number until the next row is inserted. */
SDB_API void sdb_sql_set_last_rowid(sdb_sql *sql, int64_t number);
/*
 * What its databases are called, by numbers from 0: "main", "temp", then those of ATTACH. NULL:
 * there are no more. *out_db (NULL is allowed) is the handle; NULL of temp until that is needed.
 * Both are borrowed until the database is detached.
 */
SDB_API const char *sdb_sql_database(const sdb_sql *sql, unsigned number, sdb_db **out_db);
/*
 * Where in its text the last statement that could not be prepared is wrong, in bytes;
 * SDB_SQL_WHOLE: at no place in particular.
 */
SDB_API size_t sdb_sql_wrong_at(const sdb_sql *sql);
/* Has the statement that runs end with SDB_CANCELLED. Any thread; from signal handlers, too. */
SDB_API void sdb_sql_interrupt(sdb_sql *sql);
/*
 * Has fn called now and then while a statement runs: for each 128 rows or so that are read, sorted,
 * joined … Not 0: it ends with SDB_CANCELLED. fn NULL: nobody is told.
 */
SDB_API void sdb_sql_on_progress(sdb_sql *sql, int (*fn)(void *context), void *context);

/* Does a text end where a statement does: with a semicolon that ends one, or with nothing begun? */
SDB_API int sdb_sql_is_whole(const char *text, size_t size);

/*
 * What holds of sdb, in the words of SQLite's PRAGMA compile_options ("THREADSAFE=1"), by numbers
 * from 0; NULL: there are no more. And whether one does; "SQLITE_" and "=…" may be left out.
 */
SDB_API const char *sdb_sql_trait(int64_t number);
SDB_API int sdb_sql_has_trait(const char *name, size_t size);

/* ---- limits ------------------------------------------------------------------------------- */

/* What a connection limits, and to how much at first. More is answered with SDB_LIMIT. */
typedef enum sdb_limit {
    SDB_LIMIT_VALUE_BYTES = 0,    /* of a text or blob that is written out, bound or made: 1 GiB */
    SDB_LIMIT_SQL_BYTES = 1,      /* of the text of one statement: 1,000,000,000 */
    SDB_LIMIT_COLUMNS = 2,        /* of a new table or index, result, SET, GROUP/ORDER BY: 2000 */
    SDB_LIMIT_EXPR_DEPTH = 3,     /* operations within each other; a SELECT begins anew: 1000 */
    SDB_LIMIT_COMPOUND_TERMS = 4, /* SELECTs that UNION and its like put together: 500 */
    SDB_LIMIT_FUNCTION_ARGS = 5,  /* of a call: 1000 */
    SDB_LIMIT_ATTACHED = 6,       /* databases, beside main and temp: 10 */
    SDB_LIMIT_PATTERN_BYTES = 7,  /* of LIKE and GLOB: 50,000 */
    SDB_LIMIT_PARAM_NUMBER = 8,   /* the highest: 250,000 */
    SDB_LIMIT_TRIGGER_DEPTH = 9,  /* triggers and foreign keys' actions within each other: 1000 */
    SDB_LIMIT_QUERY_DEPTH = 10,   /* views, names of WITH and subqueries within each other: 100 */
    SDB_LIMIT_PARSER_DEPTH = 11,  /* entries on the parser's stack: 300 */
    SDB_LIMIT_SCHEMA_OBJECTS = 12, /* tables, indexes, views and triggers in a database: 2^31 - 1 */
    SDB_LIMIT_TRIGGER_STEPS = 13  /* statements in a new trigger: 2^31 - 1 */
} sdb_limit;

/*
 * Lowers a limit, or raises it again; more than it was at first means that. It holds for statements
 * that were prepared before, too, from their next run. What is there stays, and can be read:
 * definitions, values, attached databases. SDB_INVALID: there is no such limit.
 */
SDB_API SDB_MUST_USE sdb_status sdb_sql_set_limit(sdb_sql *sql, sdb_limit which, uint64_t most);
/* What it is now; 0 also if there is no such limit. */
SDB_API uint64_t sdb_sql_limit(const sdb_sql *sql, sdb_limit which);

/* ---- statements --------------------------------------------------------------------------- */

/*
 * Prepares the first statement of a text. *out_size (NULL is allowed) is where the next one begins.
 * *out_stmt is owned: sdb_stmt_free; NULL if there was only blank space. SDB_INVALID: there is a
 * mistake in it; the sentence has its line and column.
 */
SDB_API SDB_MUST_USE sdb_status sdb_stmt_prepare(sdb_sql *sql, const char *text, size_t size,
                                                 sdb_stmt **out_stmt, size_t *out_size);
SDB_API void sdb_stmt_free(sdb_stmt *stmt); /* NULL is allowed */

/*
 * Runs it up to its next row. SDB_OK: there is one. SDB_END: it is done, and the next step begins
 * anew. What fails has changed nothing, and has ended. SDB_CONSTRAINT: a row would break a rule of
 * its table.
 * Reset a statement whose remaining rows you do not need. Until then, this connection's writes fail
 * with SDB_CONFLICT once another one has committed, because they may rest on its rows.
 */
SDB_API SDB_MUST_USE sdb_status sdb_stmt_step(sdb_stmt *stmt);
/* Ends it before its last row. Parameters stay. */
SDB_API void sdb_stmt_reset(sdb_stmt *stmt);
/* Does it leave the database as it is, and write no copy of it? */
SDB_API int sdb_stmt_reads_only(const sdb_stmt *stmt);
/*
 * If not: the name of the database that it changes, as it was planned last; borrowed until its next
 * step. NULL: it may be any, or several. What its functions do is not known.
 */
SDB_API const char *sdb_stmt_database(const sdb_stmt *stmt);

/*
 * How many parameters it has; the number of the one with a name (":id"), 0: none has it; and the
 * name of a number, NULL: it has none.
 */
SDB_API unsigned sdb_stmt_params(const sdb_stmt *stmt);
SDB_API unsigned sdb_stmt_param(const sdb_stmt *stmt, const char *name);
SDB_API const char *sdb_stmt_param_name(const sdb_stmt *stmt, unsigned number);
/*
 * Sets parameter `number`, from 1; text (UTF-8) and bytes are copied. They are nothing at first.
 * SDB_INVALID: there is no such parameter, or the statement is running. SDB_LIMIT: it is too long.
 */
SDB_API SDB_MUST_USE sdb_status sdb_stmt_bind_null(sdb_stmt *stmt, unsigned number);
SDB_API SDB_MUST_USE sdb_status sdb_stmt_bind_int(sdb_stmt *stmt, unsigned number, int64_t value);
SDB_API SDB_MUST_USE sdb_status sdb_stmt_bind_real(sdb_stmt *stmt, unsigned number, double value);
SDB_API SDB_MUST_USE sdb_status sdb_stmt_bind_text(sdb_stmt *stmt, unsigned number,
                                                   const char *text, size_t size);
SDB_API SDB_MUST_USE sdb_status sdb_stmt_bind_blob(sdb_stmt *stmt, unsigned number,
                                                   const void *data, size_t size);
/*
 * Binds a value of a named type: BOOLEAN, DATE, TIME, TIMESTAMP, TIMESTAMPTZ, INTERVAL, DECIMAL or
 * UUID. `text` is converted as by the :: operator; `size` may be SDB_SQL_WHOLE. The parameter then
 * acts like a literal of that type, except in plain tables (docs/sql-types.md). The statement is
 * planned again when the type changes, so its next step can report a type error.
 * SDB_INVALID: also if there is no such type, or the text does not convert.
 */
SDB_API SDB_MUST_USE sdb_status sdb_stmt_bind_typed(sdb_stmt *stmt, unsigned number,
                                                    const char *type, const char *text,
                                                    size_t size);

typedef enum sdb_element {
    SDB_ELEMENT_FLOAT32,
    SDB_ELEMENT_FLOAT64,
    SDB_ELEMENT_FLOAT16,
    SDB_ELEMENT_INT8
} sdb_element;

/*
 * Binds a copy of 1 to 16,000 little-endian elements. Vector columns and vector functions take
 * them as a vector; anywhere else they are a blob of their bytes.
 */
SDB_API SDB_MUST_USE sdb_status sdb_stmt_bind_vector(sdb_stmt *stmt, unsigned number,
                                                     sdb_element element, const void *data,
                                                     size_t count);

/*
 * Its text with values in the place of parameters, for logs; it ends with a NUL that is not
 * counted. Good until the next step. Empty: out of memory.
 */
SDB_API sdb_slice sdb_stmt_show(sdb_stmt *stmt);

typedef enum sdb_type { SDB_NULL, SDB_INTEGER, SDB_REAL, SDB_TEXT, SDB_BLOB } sdb_type;

/* Columns of its rows, from 0; 0 of them: it gives none. */
SDB_API unsigned sdb_stmt_columns(const sdb_stmt *stmt);
SDB_API const char *sdb_stmt_name(const sdb_stmt *stmt, unsigned column);
/* The type that a table's column was declared with; NULL: it is something else. */
SDB_API const char *sdb_stmt_declared(const sdb_stmt *stmt, unsigned column);

/* A column's static type. Its values still have the five types of sdb_stmt_type(). */
typedef struct sdb_result_type {
    const char *name;          /* a constant string; NULL if only the values have a type */
    unsigned precision, scale; /* of a DECIMAL; both are 0 if its scale can vary */
} sdb_result_type;

/*
 * Returns the type of a result column, also of an expression, and before the first step. The name
 * is BOOLEAN, DATE, TIME, TIMESTAMP, TIMESTAMPTZ, INTERVAL, DECIMAL, UUID, JSON, INTEGER, REAL,
 * TEXT or BLOB. A list ends with [], as in INTEGER[], and a struct with a parenthesis, as in
 * STRUCT(a INTEGER); their values are JSON text, and sdb_stmt_bind_typed accepts these names too.
 * They are not constants, and last until the next bind, step or reset. As in SQLite, INTEGER
 * arithmetic that overflows gives a real. The type can depend on parameters, so bind them first.
 */
SDB_API sdb_result_type sdb_stmt_result_type(const sdb_stmt *stmt, unsigned column);
/*
 * The table's column that a column of its rows is, seen through views and selects; NULL: it is
 * something else. Good as long as the statement.
 */
typedef struct sdb_origin {
    const char *database, *table, *column;
    const char *collation;
} sdb_origin;
SDB_API sdb_origin sdb_stmt_origin(const sdb_stmt *stmt, unsigned column);
/*
 * The present row's values; NULL, 0 and empty where there is none. Numbers and text are turned into
 * each other. What they point to is good until the next step or reset.
 */
SDB_API sdb_type sdb_stmt_type(const sdb_stmt *stmt, unsigned column);
SDB_API int64_t sdb_stmt_int(const sdb_stmt *stmt, unsigned column);
SDB_API double sdb_stmt_real(const sdb_stmt *stmt, unsigned column);
SDB_API sdb_slice sdb_stmt_text(sdb_stmt *stmt, unsigned column);

#ifdef __cplusplus
}
#endif
#endif
