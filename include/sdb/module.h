/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/module.h: virtual tables implemented by a program.
 *
 * A module is a set of callbacks. Once it is registered on a connection,
 *
 *     CREATE VIRTUAL TABLE t USING name(argument, ...)
 *
 * creates a table whose rows come from those callbacks. The database stores only that statement, so
 * every connection that uses the table must register the module. An eponymous module needs no
 * CREATE: it is queried by its own name, and FROM name(a, b) constrains its first hidden columns to
 * a and b. examples/19-module.c is a complete module.
 *
 * A query calls `open` if the connection has not opened the table yet, and `plan` one or more times
 * while it is prepared. Each scan then calls `start`, and for each row `next`, `rowid` if the
 * query needs it, and `column` for the columns that it reads. Rows are read in batches of up to
 * 128, so a cursor may be ahead of the row that the statement has returned.
 *
 * Values pass through an sdb_call, with the sdb_arg_* and sdb_give_* functions of sdb/function.h.
 * Unless a field says otherwise, a callback's arguments are valid only until it returns.
 *
 * Errors. A callback fails with `return sdb_call_fail(NULL, status, "message")`, or passes on the
 * error of an sdb function. The statement then fails with that status and message.
 *
 * Threads. Callbacks run on the thread that prepares or steps the statement. They may run other
 * statements on the connection, for example to keep rows in ordinary tables, but not BEGIN, COMMIT,
 * ROLLBACK or SAVEPOINT. A statement that a table keeps must be freed by its `close`.
 */
#ifndef SDB_MODULE_H
#define SDB_MODULE_H

#include <sdb/function.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Columns are numbered from 0 in the order of their declaration, including hidden ones. */
#define SDB_COLUMN_ROWID (-1)

/* ---- opening a table ---------------------------------------------------------------------- */

/* The table that `open` is asked for. Only the library creates one. */
typedef struct sdb_vtab_info {
    size_t size;
    sdb_sql *sql;
    const char *module, *database, *name;
    const char *const *args; /* the text of each argument of CREATE, with its quotes */
    unsigned arg_count;
    int is_new;              /* this is CREATE VIRTUAL TABLE */
    /* Output: views and triggers may not use the table, except TEMP ones. */
    int direct_only;
} sdb_vtab_info;

/*
 * Declares the columns. `open` must call it once, with a text such as "CREATE TABLE x(value INT,
 * start HIDDEN)", which is copied. The table's name, constraints and defaults are ignored. HIDDEN
 * in a type omits the column from SELECT * and from INSERT without a column list. A writable
 * WITHOUT ROWID table must have a primary key of one column, which takes the place of the rowid.
 * SDB_INVALID: the text is not such a statement.
 */
SDB_API SDB_MUST_USE sdb_status sdb_vtab_declare(sdb_vtab_info *info, const char *text);

/*
 * `open` may call this to say whether the table is harmless with any arguments. Stored views and
 * triggers can use such a table even with PRAGMA trusted_schema = OFF. By default it is not.
 */
SDB_API void sdb_vtab_set_innocuous(sdb_vtab_info *info, int is_innocuous);

/* ---- planning ----------------------------------------------------------------------------- */

typedef enum sdb_term_op {
    SDB_TERM_EQ, SDB_TERM_NE, SDB_TERM_LT, SDB_TERM_LE, SDB_TERM_GT, SDB_TERM_GE,
    SDB_TERM_IS, SDB_TERM_IS_NOT,
    SDB_TERM_IS_NULL, SDB_TERM_NOT_NULL, /* their operand is NULL */
    /* function(column, operand), or the operator MATCH, LIKE, GLOB or REGEXP */
    SDB_TERM_CALL,
    /*
     * Not a condition: the query reads at most `operand` rows, including those that OFFSET skips.
     * A plan can use it only if all other terms are exact and it is sorted; if not, `plan` is
     * called again without it. The operand is -1 if the limit turns out to be unknown.
     */
    SDB_TERM_LIMIT
} sdb_term_op;

/*
 * A condition `column op operand` of WHERE or ON. The operand does not depend on this table.
 *
 * `column IN (...)`, with a list or a subquery, is an SDB_TERM_EQ for which the plan's `is_list` is
 * set. If the plan uses it, `start` is called once for each value, and SQL sorts and limits the
 * rows. A plan that also sets `wants_list` gets all the values in one call: see sdb_arg_list.
 */
typedef struct sdb_term {
    int column;
    sdb_term_op op;
    const char *function;  /* SDB_TERM_CALL: its name, in lower case */
    const char *collation; /* of a comparison, such as "BINARY" */
    int usable;            /* 0: the operand is not available in this join order */
    int is_literal;        /* the operand is known already: see `plan` */
    /* Outputs, 0 at first. */
    unsigned arg; /* pass the operand to `start` as argument arg - 1; number them 1, 2, 3... */
    int exact;    /* with `arg`: all returned rows satisfy the term, so SQL need not check it */
} sdb_term;

typedef struct sdb_order {
    int column;
    int descending;
} sdb_order;

/* A request for the best way to scan a table. Only the library creates one. */
typedef struct sdb_scan_plan {
    size_t size;
    sdb_term *terms;
    unsigned term_count;
    const sdb_order *orders; /* the ORDER BY; NULL values sort as the smallest */
    unsigned order_count;
    const unsigned char *needed; /* by column: not 0 if the query reads it */
    unsigned column_count;
    /* Outputs. */
    int impossible;   /* a term that the table requires is not usable; try another join order */
    int sorted;       /* the scan returns rows in the order of `orders` */
    double rows;      /* estimated for one scan; 1,000,000 at first */
    double cost;      /* estimated, where reading a row in sequence costs 1; 1,000,000 at first */
    int number;       /* passed to `start` */
    const char *text; /* the same, or NULL. It is copied when `plan` returns. */
    size_t text_size; /* if not 0, so many bytes are copied, even beyond the NUL of `text` */
    const unsigned char *is_list; /* input, by term: not 0 if it is IN */
    unsigned char *wants_list;    /* output, by term, 0 at first: pass all values of IN at once */
} sdb_scan_plan;

/*
 * During `start`: the values of an argument for which the plan set `wants_list`, as the arguments
 * of another call. Read them with sdb_call_args and sdb_arg_*. They are distinct and not NULL, and
 * there may be none. The argument itself reads as NULL. Returns NULL for any other argument.
 */
SDB_API sdb_call *sdb_arg_list(const sdb_call *call, unsigned arg);

/* ---- writing ------------------------------------------------------------------------------ */

typedef enum sdb_write_kind { SDB_WRITE_INSERT, SDB_WRITE_UPDATE, SDB_WRITE_DELETE } sdb_write_kind;

typedef enum sdb_on_conflict {
    SDB_OR_ABORT, SDB_OR_ROLLBACK, SDB_OR_FAIL, SDB_OR_IGNORE, SDB_OR_REPLACE
} sdb_on_conflict;

/* A change of one row. Only the library creates one. */
typedef struct sdb_write {
    size_t size;
    sdb_write_kind kind;
    /*
     * The statement's OR clause. The module implements SDB_OR_REPLACE itself. For the others it
     * returns SDB_CONSTRAINT before it changes anything, and SQL applies the clause. A module that
     * cannot do so sets this field to SDB_OR_ABORT.
     */
    sdb_on_conflict on_conflict;
    const unsigned char *assigned; /* of an update, by column: not 0 if SET names it; else NULL */
    int64_t rowid;                 /* output of an insert whose new rowid is NULL: the one chosen */
} sdb_write;

/*
 * During `column`: not 0 if only an UPDATE reads the value, and does not assign it. The module may
 * then return NULL in place of a costly value, if its `write` keeps the unassigned columns.
 */
SDB_API int sdb_call_is_unchanged(const sdb_call *call);

/*
 * A table gets BEGIN before its first write in a transaction, and at the end either SYNC and COMMIT
 * or ROLLBACK. In between, SAVEPOINT saves its state as `level`, ROLLBACK_TO restores that state,
 * and RELEASE discards the levels from `level` up. Statements inside a transaction are savepoints
 * too. A failure of BEGIN, SYNC or SAVEPOINT fails the statement; other results are ignored.
 */
typedef enum sdb_vtab_event {
    SDB_VTAB_BEGIN, SDB_VTAB_SYNC, SDB_VTAB_COMMIT, SDB_VTAB_ROLLBACK,
    SDB_VTAB_SAVEPOINT, SDB_VTAB_RELEASE, SDB_VTAB_ROLLBACK_TO
} sdb_vtab_event;

/* ---- the module --------------------------------------------------------------------------- */

enum {
    SDB_MODULE_EPONYMOUS = 1 << 0,     /* FROM name works without CREATE */
    SDB_MODULE_EPONYMOUS_ONLY = 1 << 1 /* the same, and CREATE is refused */
};

/* `name`, `open`, `start`, `next` and `column` are required. */
typedef struct sdb_module {
    size_t size;      /* sizeof(sdb_module) */
    const char *name; /* copied */
    unsigned flags;   /* SDB_MODULE_... */
    void *context;    /* for `open` and sdb_call_context */
    void (*done)(void *context); /* the module is not needed any more */

    /* Calls sdb_vtab_declare and sets *out_table, which the other callbacks get. */
    sdb_status (*open)(void *context, sdb_vtab_info *info, void **out_table);
    /* Follows every successful `open`. The table may be opened again later. */
    void (*close)(void *table);
    /*
     * DROP TABLE and ALTER TABLE RENAME TO. If they succeed, `close` follows. To rename tables of
     * its own, `rename` should turn on PRAGMA legacy_alter_table meanwhile.
     */
    sdb_status (*drop)(void *table);
    sdb_status (*rename)(void *table, const char *name);

    /*
     * Chooses the terms and the order that a scan will use. Argument i of `call` is the operand of
     * term i if that is a literal, else NULL. Without this callback every scan is a full scan.
     */
    sdb_status (*plan)(void *table, sdb_call *call, sdb_scan_plan *plan);
    /*
     * Begins a scan, before its first row. `number`, `text` and the arguments of `call` are those
     * that the plan chose. *cursor is NULL, or a cursor of this table to restart. A cursor that is
     * not NULL afterwards goes to `close_cursor` in the end, also if this fails.
     */
    sdb_status (*start)(void *table, sdb_call *call, int number, const char *text, void **cursor);
    /* Moves to the next row. SDB_END: there is none. */
    sdb_status (*next)(void *cursor);
    /* Returns a value of the current row with sdb_give_*. The default is NULL. */
    sdb_status (*column)(void *cursor, sdb_call *call, unsigned column);
    /* Without this callback, a scan numbers its rows from 1. */
    sdb_status (*rowid)(void *cursor, int64_t *out_rowid);
    void (*close_cursor)(void *cursor);

    /*
     * NULL: the table is read-only. Argument 0 of `call` is the old rowid, which is NULL for an
     * insert. A delete has no others. Argument 1 is the new rowid, which is NULL if the module is
     * to choose one or an insert is into a WITHOUT ROWID table. The columns follow. Cursors of the
     * table may be open meanwhile.
     */
    sdb_status (*write)(void *table, sdb_call *call, sdb_write *write);
    sdb_status (*on_txn)(void *table, sdb_vtab_event event, unsigned level);

    /*
     * Overloads a scalar function for calls whose first argument is a column of the table (for
     * MATCH, LIKE, GLOB and REGEXP, the left operand). `name` is in lower case. If `overloads`
     * returns a value other than 0, `call` runs in place of any function of that name.
     */
    int (*overloads)(void *table, const char *name, unsigned arg_count);
    sdb_status (*call)(void *table, sdb_call *call, const char *name);

    /*
     * PRAGMA integrity_check and quick_check. The message of SDB_CORRUPT or SDB_INVALID becomes a
     * line of their report. Any other error fails the pragma.
     */
    sdb_status (*check)(void *table, const char *database, const char *name, int is_quick);
} sdb_module;

/*
 * Registers a module on a connection. It replaces a registered module of the same name, and hides a
 * built-in one. `done` is called once no table needs the module, and also if this call fails.
 * SDB_INVALID: a required field is missing.
 */
SDB_API SDB_MUST_USE sdb_status sdb_module_register(sdb_sql *sql, const sdb_module *module);
/* Removes a registered module, if there is one. Its tables stay in the schema. */
SDB_API void sdb_module_unregister(sdb_sql *sql, const char *name);
/*
 * Closes the connection's virtual tables, except those that a running statement or the transaction
 * uses. They are opened again when needed. sdb_sql_close closes all of them.
 */
SDB_API void sdb_module_close_tables(sdb_sql *sql);

#ifdef __cplusplus
}
#endif
#endif
