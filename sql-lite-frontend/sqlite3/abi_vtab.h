/* SPDX-License-Identifier: Apache-2.0 */
/*
 * abi_vtab.h: the structs, numbers and functions of SQLite's virtual table interface
 * (sqlite.org/vtab.html). Programs are compiled with them, so their layout never changes.
 */
#ifndef SDB_SQLITE3_ABI_VTAB_H
#define SDB_SQLITE3_ABI_VTAB_H

#include "sql-lite-frontend/sqlite3/abi.h"

typedef struct sqlite3_module sqlite3_module;

typedef struct sqlite3_vtab {
    const sqlite3_module *pModule;
    int nRef;
    char *zErrMsg;
} sqlite3_vtab;

typedef struct sqlite3_vtab_cursor {
    sqlite3_vtab *pVtab;
} sqlite3_vtab_cursor;

struct sqlite3_index_constraint {
    int iColumn;
    unsigned char op, usable;
    int iTermOffset;
};

struct sqlite3_index_orderby {
    int iColumn;
    unsigned char desc;
};

struct sqlite3_index_constraint_usage {
    int argvIndex;
    unsigned char omit;
};

typedef struct sqlite3_index_info {
    int nConstraint;
    struct sqlite3_index_constraint *aConstraint;
    int nOrderBy;
    struct sqlite3_index_orderby *aOrderBy;
    struct sqlite3_index_constraint_usage *aConstraintUsage;
    int idxNum;
    char *idxStr;
    int needToFreeIdxStr;
    int orderByConsumed;
    double estimatedCost;
    sqlite3_int64 estimatedRows;
    int idxFlags;
    sqlite3_uint64 colUsed;
} sqlite3_index_info;

typedef int (*sqlite3_connect_fn)(sqlite3 *db, void *context, int argc, const char *const *argv,
                                  sqlite3_vtab **out, char **out_error);

struct sqlite3_module {
    int iVersion;
    sqlite3_connect_fn xCreate, xConnect;
    int (*xBestIndex)(sqlite3_vtab *, sqlite3_index_info *);
    int (*xDisconnect)(sqlite3_vtab *);
    int (*xDestroy)(sqlite3_vtab *);
    int (*xOpen)(sqlite3_vtab *, sqlite3_vtab_cursor **);
    int (*xClose)(sqlite3_vtab_cursor *);
    int (*xFilter)(sqlite3_vtab_cursor *, int, const char *, int, sqlite3_value **);
    int (*xNext)(sqlite3_vtab_cursor *);
    int (*xEof)(sqlite3_vtab_cursor *);
    int (*xColumn)(sqlite3_vtab_cursor *, sqlite3_context *, int);
    int (*xRowid)(sqlite3_vtab_cursor *, sqlite3_int64 *);
    int (*xUpdate)(sqlite3_vtab *, int, sqlite3_value **, sqlite3_int64 *);
    int (*xBegin)(sqlite3_vtab *);
    int (*xSync)(sqlite3_vtab *);
    int (*xCommit)(sqlite3_vtab *);
    int (*xRollback)(sqlite3_vtab *);
    int (*xFindFunction)(sqlite3_vtab *, int, const char *, sqlite3_call_fn *, void **);
    int (*xRename)(sqlite3_vtab *, const char *);
    /* From iVersion 2. An older module's struct ends here. */
    int (*xSavepoint)(sqlite3_vtab *, int);
    int (*xRelease)(sqlite3_vtab *, int);
    int (*xRollbackTo)(sqlite3_vtab *, int);
    /* From iVersion 3. */
    int (*xShadowName)(const char *);
};

/* A module with an iVersion of 4 or more. */
struct sqlite3_module_v4 {
    sqlite3_module base;
    int (*xIntegrity)(sqlite3_vtab *, const char *schema, const char *name, int is_quick,
                      char **out_problem);
};

enum {
    SQLITE_INDEX_CONSTRAINT_EQ = 2, SQLITE_INDEX_CONSTRAINT_GT = 4, SQLITE_INDEX_CONSTRAINT_LE = 8,
    SQLITE_INDEX_CONSTRAINT_LT = 16, SQLITE_INDEX_CONSTRAINT_GE = 32,
    SQLITE_INDEX_CONSTRAINT_MATCH = 64, SQLITE_INDEX_CONSTRAINT_LIKE, SQLITE_INDEX_CONSTRAINT_GLOB,
    SQLITE_INDEX_CONSTRAINT_REGEXP, SQLITE_INDEX_CONSTRAINT_NE, SQLITE_INDEX_CONSTRAINT_ISNOT,
    SQLITE_INDEX_CONSTRAINT_ISNOTNULL, SQLITE_INDEX_CONSTRAINT_ISNULL, SQLITE_INDEX_CONSTRAINT_IS,
    SQLITE_INDEX_CONSTRAINT_LIMIT, SQLITE_INDEX_CONSTRAINT_OFFSET,
    SQLITE_INDEX_CONSTRAINT_FUNCTION = 150
};
enum { SQLITE_INDEX_SCAN_UNIQUE = 1 };
enum { SQLITE_VTAB_CONSTRAINT_SUPPORT = 1, SQLITE_VTAB_INNOCUOUS, SQLITE_VTAB_DIRECTONLY,
       SQLITE_VTAB_USES_ALL_SCHEMAS };
/* With SQLITE_ABORT, the results of sqlite3_vtab_on_conflict. */
enum { SQLITE_ROLLBACK = 1, SQLITE_IGNORE = 2, SQLITE_FAIL = 3, SQLITE_REPLACE = 5 };

ABI int sqlite3_create_module(sqlite3 *db, const char *name, const sqlite3_module *module,
                              void *context);
ABI int sqlite3_drop_modules(sqlite3 *db, const char **keep);
ABI int sqlite3_overload_function(sqlite3 *db, const char *name, int args);

ABI int sqlite3_vtab_config(sqlite3 *db, int what, ...);
ABI int sqlite3_vtab_on_conflict(sqlite3 *db);
ABI int sqlite3_vtab_nochange(sqlite3_context *context);
ABI int sqlite3_value_nochange(sqlite3_value *value);

ABI const char *sqlite3_vtab_collation(sqlite3_index_info *info, int constraint);
ABI int sqlite3_vtab_rhs_value(sqlite3_index_info *info, int constraint, sqlite3_value **out);
ABI int sqlite3_vtab_distinct(sqlite3_index_info *info);
ABI int sqlite3_vtab_in(sqlite3_index_info *info, int constraint, int handle);
ABI int sqlite3_vtab_in_first(sqlite3_value *list, sqlite3_value **out);
ABI int sqlite3_vtab_in_next(sqlite3_value *list, sqlite3_value **out);

#endif
