/* SPDX-License-Identifier: Apache-2.0 */
/*
 * use_guard.h: reports each object that SQL uses to a callback, which may refuse it.
 *
 * Unlike the authorizer of sdb/access.h, it also sees the statements that run inside others, such
 * as foreign key actions, and the names that are computed at run time. Of the definition of a table
 * it sees what can reach other data, but not the program's functions.
 *
 * The engine also works for a statement on objects that the statement need not be allowed to read:
 * it maintains materialized views, and migrates tables. The errors and warnings of such *hidden
 * work* can quote values, so their text goes only to the guard's `withhold`.
 */
#ifndef SDB_SQL_API_USE_GUARD_H
#define SDB_SQL_API_USE_GUARD_H

#include <sdb/access.h>
#include <sdb/function.h>
#include <stdbool.h>

/* Materialized views store these numbers. */
enum sql_use_kind {
    SQL_USES_TABLE,    /* or a view */
    SQL_USES_FUNCTION, /* unless it is built in and depends only on its arguments */
    SQL_USES_SOURCE,   /* any other name in FROM, such as a table function or sqlite_schema */
    SQL_USES_KEYS,     /* at run time, of the keyspace `name` */
    SQL_USES_ARGUMENTS, /* at run time, of a function of builtin.h */
    SQL_USES_UNKNOWN    /* any data: the stored rows of the view `name` have no known origin */
};

struct sql_use {
    enum sql_use_kind kind;
    const char *name;
    bool writes;
    bool is_empty;      /* the range of keys, as for key = NULL */
    const char *module; /* of a virtual table, or NULL */
    sdb_slice prefix;   /* that all the keys have */
    sdb_call *call;     /* that has the arguments */
    sdb_slice object;   /* if `call` is NULL: its first argument, with the second in `prefix` */
    bool reads_only_arguments; /* a function or source that reports no use at run time */
};

struct use_guard {
    sdb_access_fn authorize;
    /* Optional. Its error fails the statement. The threads of a parallel query may call it. */
    sdb_status (*check)(void *context, const struct sql_use *use);
    /* Required with `check`. Takes the text of a message, and returns the reason to show. */
    const char *(*withhold)(void *context, const char *text);
    void *context;
    /*
     * While it is set, the plan cache works, and a cached statement is not authorized again. The
     * callbacks must give the same answers whenever it is set.
     */
    bool caches_plans;
};

/* Replaces the authorizer, and keeps the pointer. Call it again when the answers change. */
void sdb__use_guard_install(sdb_sql *sql, struct use_guard *guard);

/* ---- for the engine ----------------------------------------------------------------------- */

struct table;

/* NULL: the connection has no guard with a `check`. */
const struct use_guard *sdb__use_guard_active(const sdb_sql *sql);
/* As sdb__use_guard_install, but prepared statements stay valid. */
void sdb__use_guard_set(sdb_sql *sql, struct use_guard *guard);
struct sql_use sdb__use_of_table(const struct table *table, bool writes);
bool sdb__use_guard_caches_plans(const sdb_sql *sql);
sdb_status sdb__use_check(const sdb_sql *sql, const struct sql_use *use);
sdb_status sdb__use_check_read(const sdb_sql *sql, const struct table *table);
/* The same as a question, which leaves sdb_errmsg() unchanged. */
bool sdb__use_may_read(const sdb_sql *sql, const struct table *table);

/* Begins hidden work on a table or view, if `is_hidden`. Returns the `outer` for its end. */
const struct table *sdb__hidden_work_begin(sdb_sql *sql, const struct table *table, bool is_hidden);
/* Returns `status`, and replaces its message if the work was hidden. */
sdb_status sdb__hidden_work_end(sdb_sql *sql, const struct table *outer, sdb_status status);
/* During hidden work: writes the warning that replaces `text`. */
void sdb__hidden_work_warning(const sdb_sql *sql, const char *text, char *out, size_t size);

#endif
