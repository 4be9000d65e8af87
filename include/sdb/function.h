/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/function.h: functions of your own in SQL (sdb/sql.h).
 *
 *     static sdb_status half(sdb_call *call)
 *     {
 *         sdb_give_real(call, sdb_arg_real(call, 0) / 2);
 *         return SDB_OK;
 *     }
 *
 *     sdb_function function = {.size = sizeof function, .name = "half", .args = 1, .each = half};
 *     sdb_sql_define(sql, &function);
 *     sdb_sql_exec(sql, "SELECT half(price) FROM goods", show, NULL);
 *
 * Caveats first.
 *   - A function belongs to its connection, and runs in the thread that steps a statement.
 *   - A call, and what its arguments point to, are good until the function returns.
 *   - It may run statements on its connection, but not replace functions; nor, for a statement that
 *     writes, CREATE INDEX or ALTER TABLE: SDB_BUSY.
 *   - A CHECK, a view or a trigger may use one: then every connection needs it that uses those.
 *
 * A collation of your own is a function of one argument whose name begins with "collate ". What it
 * gives is compared byte by byte instead of the text: with "collate german" there is
 * ORDER BY name COLLATE german. It is asked for texts only. A column may have it, too; a connection
 * without it can read such a column, and fails when it compares texts by it. Keys and indexes
 * may have it as well. If its order ever changes, run REINDEX.
 */
#ifndef SDB_FUNCTION_H
#define SDB_FUNCTION_H

#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_call sdb_call; /* a function at work */

/*
 * Not OK: the statement fails with it. Say why by sdb_call_fail, or hand on what a call of sdb has
 * answered.
 */
typedef sdb_status (*sdb_call_fn)(sdb_call *call);

#define SDB_ARGS_ANY (-1)

enum {
    SDB_FUNCTION_PURE = 1 << 0, /* the same arguments give the same value: it may be called less */
    /*
     * SQL stored in a database may not call it: views, triggers, CHECK, DEFAULT, generated columns,
     * indexes and jobs. A statement that needs such a call fails with SDB_INVALID. TEMP objects are
     * exempt. Set it on functions that an untrusted file must not run.
     */
    SDB_FUNCTION_DIRECT_ONLY = 1 << 1,
    /* It is harmless with any arguments, so stored SQL may call it with trusted_schema off. */
    SDB_FUNCTION_INNOCUOUS = 1 << 2,
    /* Direct-only for SQL stored in a database that has been served, or has server tokens. */
    SDB_FUNCTION_DIRECT_ONLY_IF_SERVED = 1 << 3,
    /*
     * It acts outside the database, for example by reading or writing a file. It is direct-only,
     * and PRAGMA integrity_check and quick_check skip a CHECK that calls it, with a warning.
     * This overrides SDB_FUNCTION_PURE and _INNOCUOUS.
     */
    SDB_FUNCTION_SIDE_EFFECTS = 1 << 4
};

/*
 * One of a value for each row has `each`. One of many rows, as sum() is, has `step`, which is
 * called for each, and `finish`, which gives the outcome: once for each group that was begun, also
 * when the statement is ended before; what it gives is ignored then. To be called OVER a window it
 * needs `value`, which gives the outcome so far; with `inverse`, which takes the row back that came
 * first, frames that move are quick.
 *
 * One that stands in FROM has `rows`. It gives some rows, and is called until it answers SDB_END:
 *
 *     static sdb_status words(sdb_call *call)      SELECT word FROM words('a b c') WHERE at > 1
 *     {
 *         …                                        .rows = words, .columns = "at, word"
 *             sdb_give_int(call, at);
 *             sdb_give_text(call, word, size);
 *             status = sdb_give_row(call);
 *
 * sdb_call_state is the same in all calls for the same rows; `finish`, if there is one, is called
 * once behind them. If its columns depend on its arguments it has `head` instead of `columns`: that
 * gives their names, and the arguments have to be written out.
 */
typedef struct sdb_function {
    size_t size;        /* sizeof(sdb_function) */
    const char *name;   /* copied */
    int args;           /* how many it takes, at most 1000; SDB_ARGS_ANY */
    unsigned flags;     /* SDB_FUNCTION_… */
    sdb_call_fn each;
    sdb_call_fn step, finish;
    sdb_call_fn value, inverse;
    void *context;      /* sdb_call_context */
    void (*done)(void *context); /* it is not needed any more; NULL: nobody has to know */
    sdb_call_fn rows;
    const char *columns;         /* of rows, with commas between them; copied */
    sdb_call_fn head;
} sdb_function;

/*
 * Instead of one that had the same name for as many arguments, the library's, too. With no function
 * in it at all: without that one, from now on. SDB_BUSY: a statement is being read; `done` is
 * called for what could not be defined, too.
 */
SDB_API SDB_MUST_USE sdb_status sdb_sql_define(sdb_sql *sql, const sdb_function *function);

SDB_API void *sdb_call_context(const sdb_call *call);
SDB_API sdb_sql *sdb_call_sql(const sdb_call *call);
/*
 * What a function of many rows has gathered of its group: `size` bytes, zeroed at first, the same
 * in each call for it. 0: NULL if there is nothing yet. Memory that they point to is yours:
 * `finish` is the place to free it. NULL: out of memory, or a function for each row.
 */
SDB_API void *sdb_call_state(sdb_call *call, size_t size);

/* Its arguments, from 0; as sdb_stmt_type and its like have columns. */
SDB_API unsigned sdb_call_args(const sdb_call *call);
SDB_API sdb_type sdb_arg_type(const sdb_call *call, unsigned arg);
SDB_API int64_t sdb_arg_int(const sdb_call *call, unsigned arg);
SDB_API double sdb_arg_real(const sdb_call *call, unsigned arg);
SDB_API sdb_slice sdb_arg_text(sdb_call *call, unsigned arg);

/* What it gives; nothing, if it does not say. Text (UTF-8) and bytes are copied. */
SDB_API void sdb_give_null(sdb_call *call);
SDB_API void sdb_give_int(sdb_call *call, int64_t value);
SDB_API void sdb_give_real(sdb_call *call, double value);
SDB_API void sdb_give_text(sdb_call *call, const char *text, size_t size);
SDB_API void sdb_give_blob(sdb_call *call, const void *data, size_t size);

/* Ends a row; what was not given of it is nothing. Hand on what it answers, unless it is SDB_OK. */
SDB_API SDB_MUST_USE sdb_status sdb_give_row(sdb_call *call);

/*
 * Fails once the statement is cancelled or out of time. A function that can take long calls this
 * every few milliseconds, and returns the failure.
 */
SDB_API SDB_MUST_USE sdb_status sdb_call_check(const sdb_call *call);

/* Leaves a sentence for sdb_errmsg, and returns `status`, for the function to return. */
SDB_API sdb_status sdb_call_fail(sdb_call *call, sdb_status status, const char *sentence);

#ifdef __cplusplus
}
#endif
#endif
