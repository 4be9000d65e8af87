/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/access.h: who may do what in SQL (sdb/sql.h): a function that is asked while a statement is
 * prepared, for texts that come from somebody else.
 *
 *     static sdb_verdict read_only(void *context, const sdb_access *access)
 *     {
 *         if (access->action == SDB_READ && strcmp(access->what, "secrets") == 0) return SDB_DENY;
 *         return access->action == SDB_SELECT || access->action == SDB_READ ||
 *                access->action == SDB_CALL ? SDB_ALLOW : SDB_DENY;
 *     }
 *
 *     sdb_sql_on_access(sql, read_only, NULL);
 *
 * Caveats first.
 *   - Allow what you know, and deny the rest: there will be more actions.
 *   - It is asked again whenever a statement is planned anew, as after a change of the schema; what
 *     CREATE TABLE … AS reads is asked when it runs.
 *   - It is not asked for what tables do by themselves: CHECKs, computed columns, the actions of
 *     foreign keys. Triggers and views are asked for, with their names.
 *   - It may neither run statements on its connection nor define functions.
 *   - How long a statement may take, and how much memory, say sdb_sql_options.
 */
#ifndef SDB_ACCESS_H
#define SDB_ACCESS_H

#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

/* With the numbers that SQLite's authorizer has. Behind them what `what` and `detail` are. */
typedef enum sdb_action {
    SDB_CREATE_INDEX = 1,  /* index, table */
    SDB_CREATE_TABLE = 2,  /* table */
    SDB_CREATE_TEMP_INDEX = 3,
    SDB_CREATE_TEMP_TABLE = 4,
    SDB_CREATE_TEMP_TRIGGER = 5,
    SDB_CREATE_TEMP_VIEW = 6,
    SDB_CREATE_TRIGGER = 7, /* trigger, table */
    SDB_CREATE_VIEW = 8,    /* view */
    SDB_DELETE = 9,         /* table */
    SDB_DROP_INDEX = 10,    /* index, table */
    SDB_DROP_TABLE = 11,    /* table */
    SDB_DROP_TEMP_INDEX = 12,
    SDB_DROP_TEMP_TABLE = 13,
    SDB_DROP_TEMP_TRIGGER = 14,
    SDB_DROP_TEMP_VIEW = 15,
    SDB_DROP_TRIGGER = 16, /* trigger, table */
    SDB_DROP_VIEW = 17,    /* view */
    SDB_INSERT = 18,       /* table */
    SDB_PRAGMA = 19,       /* its name, its argument */
    SDB_READ = 20,         /* table or view, column ("": none, but its rows) */
    SDB_SELECT = 21,
    SDB_TRANSACTION = 22,  /* "BEGIN", "COMMIT", "ROLLBACK"; or "PREPARE", "COMMIT PREPARED",
                              "ROLLBACK PREPARED" and the identifier */
    SDB_UPDATE = 23,       /* table, column */
    SDB_ATTACH = 24,       /* path, also of VACUUM INTO; NULL: it is worked out later */
    SDB_DETACH = 25,       /* database; NULL: it is worked out later */
    SDB_ALTER_TABLE = 26,  /* database, table */
    SDB_REINDEX = 27,
    SDB_ANALYZE = 28,      /* table, index or database; NULL: all */
    SDB_CREATE_VTABLE = 29, /* table, module; only with sdb_sql_on_sqlite_access */
    SDB_DROP_VTABLE = 30,
    SDB_CALL = 31,         /* NULL, function */
    SDB_SAVEPOINT = 32,    /* "BEGIN", "RELEASE", "ROLLBACK"; its name */
    SDB_RECURSIVE = 33     /* a WITH that reads itself */
} sdb_action;

typedef struct sdb_access {
    sdb_action action;
    const char *what, *detail; /* NULL: nothing */
    const char *database;      /* "main", "temp", or as it was attached; NULL: it is of none */
    const char *within;        /* the innermost view or trigger that does it; NULL: the statement */
} sdb_access;

typedef enum sdb_verdict {
    SDB_ALLOW = 0,
    SDB_DENY = 1,  /* the statement fails with SDB_DENIED; so with any other number */
    /*
     * A column or function gives NULL, a column is not set, all else is not done; but a DELETE is.
     */
    SDB_IGNORE = 2
} sdb_verdict;

/* Strings are borrowed until it returns. */
typedef sdb_verdict (*sdb_access_fn)(void *context, const sdb_access *access);

/*
 * fn NULL: nobody is asked. Statements that were prepared before are planned anew when they are run
 * again, and ask then.
 */
SDB_API void sdb_sql_on_access(sdb_sql *sql, sdb_access_fn fn, void *context);

/*
 * The same, with the questions and errors of SQLite's authorizer. CREATE and DROP also ask about
 * sqlite_master, and DROP about deleting the rows. ANALYZE asks for each table, REINDEX for each
 * index, and a change for its foreign key actions. A denied function and an unknown verdict are
 * SDB_INVALID.
 */
SDB_API void sdb_sql_on_sqlite_access(sdb_sql *sql, sdb_access_fn fn, void *context);

#ifdef __cplusplus
}
#endif
#endif
